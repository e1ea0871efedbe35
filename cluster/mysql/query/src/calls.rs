//! Calls: most are a row of a table, some need to look at their arguments.

use std::collections::HashSet;
use std::sync::LazyLock;

use Class::{Decimal, Integer, Json, Text};
use sqlparser::ast::{
    DuplicateTreatment, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArgumentClause,
    FunctionArgumentList, FunctionArguments,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Form, bare};
use tidegate_mysql_schema::types::{MysqlError, Parameter, wire};

use super::Translator;
use super::aggregates::is_aggregate;
use super::call_table::CALLS;
use super::declared::is_declared_call;
use super::derivation::{Derivation, Rank};
use super::mixed_collations::has_collate;
use super::sql::{Joined, Sql, Trait, compose};
use super::strings::{
    bits_as_bytes, char_length, concatenated, replaced, string_arguments, unites_strings,
};
use super::typed::{Shape, Typed, not_as_wide};
use super::value_type::Collation;

impl Translator<'_> {
    pub(super) fn call(&mut self, function: &Function) -> Result<Typed, MysqlError> {
        let name = bare(&function.name).to_ascii_lowercase();
        let is_plain = matches!(function.parameters, FunctionArguments::None)
            && function.within_group.is_empty()
            && function.filter.is_none()
            && function.null_treatment.is_none();
        if function.name.0.len() > 1 || !is_listed(&name) {
            return match plain_arguments(function).filter(|_| is_plain) {
                Some(args) if is_declared_call(&name) => self.declared_call(&name, &args),
                args => self.stored_call(function, args),
            };
        }
        if !is_plain {
            return Err(MysqlError::unsupported(&format!("this form of {name}()")));
        }
        if let Some(result) = self.lock_result(&name, function)? {
            return Ok(result);
        }
        let none = FunctionArgumentList {
            duplicate_treatment: None,
            args: Vec::new(),
            clauses: Vec::new(),
        };
        let list = match &function.args {
            FunctionArguments::List(list) => list,
            FunctionArguments::None => &none,
            FunctionArguments::Subquery(_) => {
                return Err(MysqlError::unsupported("a subquery as argument"));
            }
        };
        if let Some(over) = &function.over {
            return self.window(&name, list, over);
        }
        if is_aggregate(&name) {
            return self.aggregate_of_its_query(&name, list);
        }
        if name == "json_value" {
            return self.json_value(list);
        }
        if !list.clauses.is_empty() || list.duplicate_treatment.is_some() {
            return Err(MysqlError::unsupported(&format!("this form of {name}()")));
        }
        let args = arguments(list)?;
        if let ("last_insert_id", [x]) = (name.as_str(), args.as_slice()) {
            return self.choose_id(function, x);
        }
        if name == "grouping" {
            return self.grouping_call(&args);
        }
        if let Some(typed) = self.call_by_argument(&name, &args)? {
            return Ok(typed);
        }
        let mut typed = self.expressions(args)?;
        self.table_beside_aggregates(&mut typed);
        self.counts_alike(counts_of(&name, &mut typed));
        let made = self.call_of_values(&name, &typed)?;
        Ok(self.with_json_collation(&name, made))
    }

    /// Calls whose arguments are no plain values.
    fn call_by_argument(
        &mut self,
        name: &str,
        args: &[&Expr],
    ) -> Result<Option<Typed>, MysqlError> {
        let digits = |at: usize| args.get(at).and_then(|arg| Self::constant_number(arg));
        let few = u8::try_from(digits(0).unwrap_or(0)).unwrap_or(0).min(6);
        if args.len() <= 1
            && let Some(typed) = self.moment_call(name, few)
        {
            return Ok(Some(typed));
        }
        if let Some(typed) = self.call_with_unit(name, args)? {
            return Ok(Some(typed));
        }
        let found = match (name, args) {
            ("values", [Expr::Identifier(column)]) if self.new_row().is_some() => {
                self.excluded_column(&column.value)?
            }
            ("values", [Expr::CompoundIdentifier(parts)])
                if self.new_row().is_some() && !parts.is_empty() =>
            {
                self.excluded_column(&parts[parts.len() - 1].value)?
            }
            ("rand", [seed]) => self.seeded_random(seed)?,
            ("default", [column]) => self.default_call(column)?,
            ("any_value", [value]) => {
                let reads = self.reads_of_groups();
                let value = self.expression(value)?;
                self.note_reads_within(reads, None);
                self.call_of_values("coalesce", &[value])?
            }
            ("row", _) => return Err(not_as_wide(1)),
            ("values", _) => {
                return Err(MysqlError::unsupported(
                    "VALUES() outside of ON DUPLICATE KEY UPDATE",
                ));
            }
            _ => return Ok(None),
        };
        Ok(Some(found))
    }

    /// Calls of plain values.
    pub(super) fn call_of_values(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Typed, MysqlError> {
        if let Some(made) = self.date_call(name, args)? {
            return Ok(made.over(args));
        }
        if let Some(made) = self.call_of_documents(name, args)? {
            return Ok(made.over(args));
        }
        let texts = (has_collate(args) && unites_strings(name))
            .then(|| Vec::from_iter(args.iter().map(|it| self.beside_collate(it.clone(), true))));
        let args = texts.as_deref().unwrap_or(args);
        let checked = self.beside_conflict(name, args);
        let args = checked.as_deref().unwrap_or(args);
        let converted = bits_as_bytes(name, args);
        let args = converted.as_deref().unwrap_or(args);
        let Some((strings, args)) = string_arguments(name, args) else {
            return self.plain_call(name, args);
        };
        let made = self.plain_call(name, &args)?;
        Ok(match made.class {
            Text => strings.result(made.sql).over(&args),
            _ => made.over(&args),
        })
    }

    pub(super) fn plain_call(&mut self, name: &str, args: &[Typed]) -> Result<Typed, MysqlError> {
        if let Some(made) = self.string_call(name, args)? {
            return Ok(self.with_bad_input(name, args, made).over(args));
        }
        let made = match (name, args) {
            ("concat", [_, ..]) => concatenated(args),
            ("replace", [text, old, new]) => replaced([text, old, new]),
            // C SQLite has `octet_length` only since 3.43.
            ("length" | "octet_length", [a]) if self.site.is_in_schema => {
                Typed::new(compose("length({})", &[&a.blob()]), Integer)
            }
            ("char_length" | "character_length", [a]) => char_length(a),
            ("char", [_, ..]) | ("chr", [_]) => self.char_call(args),
            ("hex", [a]) if a.class == Decimal && a.may_be_digits() => {
                Typed::new(compose("mysql_hex({})", &[&a.number()]), Text)
            }
            (
                "replace" | "char_length" | "character_length" | "locate" | "instr" | "find_in_set"
                | "strcmp" | "elt" | "conv" | "bin" | "oct" | "field" | "format" | "make_set"
                | "export_set" | "regexp_like" | "regexp_instr" | "regexp_substr"
                | "regexp_replace",
                _,
            ) => return Err(wrong_count(name)),
            ("if", [test, yes, no]) => self
                .one_of(&[yes, no], |both| {
                    compose(
                        "CASE WHEN {} THEN {} ELSE {} END",
                        &[&truth(test), &both[0], &both[1]],
                    )
                })
                .chosen_by(&args[..1], &[yes, no]),
            ("ifnull", [_, _]) | ("coalesce", [_, ..]) => self.first_known(args),
            ("nullif", [a, b]) => {
                let sql = self.null_if(&a.with_closed_scale(), b)?;
                let mut made = self.one_of(&[a], |value| match a.with_closed_scale().digits() {
                    Some(_) => compose(
                        "CASE WHEN {sql} IS NOT NULL THEN {} END",
                        &[&sql, &value[0]],
                    ),
                    None => sql,
                });
                made.is_stored_as_text = a.class == Json;
                made
            }
            _ if let Some(made) = self.number_call(name, args) => made,
            ("isnull", [a]) => Typed::new(compose("({} IS NULL)", &[&a.operand()]), Integer),
            ("greatest" | "least", [_, _, ..]) => self.extreme(name, args),
            ("hex", [a]) if a.form == Form::Unsigned => {
                Typed::new(compose("mysql_conv({}, 10, 16)", &[&a.text()]), Text)
            }
            _ if let Some(typed) = self.json_call(name, args)? => typed,
            _ if let Some(typed) = self.other_call(name, args)? => typed,
            _ => {
                let made = self.by_table(name, args)?;
                self.with_bad_input(name, args, made)
            }
        };
        Ok(made.over(args))
    }

    /// COALESCE and IFNULL. Of BIT columns they give the digits, and not the bytes.
    fn first_known(&mut self, args: &[Typed]) -> Typed {
        let mut made = self.one_of(&Vec::from_iter(args), |all| match &all[..] {
            [only] => only.clone(),
            _ => compose("coalesce({})", &[&all.joined(", ")]),
        });
        made.is_stored_as_text |= made.class == Json;
        if made.kind.wire == wire::BIT
            && args
                .iter()
                .all(|arg| arg.origin.is_some() || arg.class == Class::Null)
        {
            made.kind.wire = wire::LONGLONG;
        }
        made
    }

    fn by_table(&mut self, name: &str, args: &[Typed]) -> Result<Typed, MysqlError> {
        if let Some(typed) = self.session_call(name, args) {
            return Ok(typed);
        }
        let mut rows = CALLS.iter().filter(|row| row.0 == name).peekable();
        if rows.peek().is_none() {
            return Err(MysqlError::unsupported(&format!(
                "the function {}()",
                name.to_uppercase()
            )));
        }
        let row = rows.find(|row| (row.1..=row.2).contains(&args.len()));
        let Some((_, _, _, template, class)) = row else {
            return Err(wrong_count(name));
        };
        let sql = match name {
            "unhex" | "from_base64" => fill(template, args).marked(Trait::Decodes),
            _ => fill(template, args),
        };
        let made = Typed::new(sql, *class);
        // The one double with a fixed count of digits.
        if name == "pi" {
            return Ok(made.with_decimals(6));
        }
        // Bytes that are made of a constant yield to the collation of a column.
        let is_binary = *class == Class::Bytes && args.first().is_some_and(Typed::has_collation);
        Ok(made.with_collation(Collation::counting_case(is_binary)))
    }

    fn session_call(&mut self, name: &str, args: &[Typed]) -> Option<Typed> {
        if !args.is_empty() {
            return None;
        }
        if let Some(typed) = self.random_call(name) {
            return Some(typed);
        }
        let (parameter, class) = match name {
            "last_insert_id" => (Parameter::LastId, Integer),
            "connection_id" => (Parameter::ConnectionId, Integer),
            "row_count" => (Parameter::RowCount, Integer),
            "found_rows" => (Parameter::FoundRows, Integer),
            "database" | "schema" => (Parameter::Value(self.context.database.into()), Text),
            "version" => {
                let version = self
                    .context
                    .variables
                    .iter()
                    .find(|(name, _)| name == "version");
                let version = version.map_or("8.0.36-tidegate", |(_, value)| value.as_str());
                (Parameter::Value(version.into()), Text)
            }
            _ => return None,
        };
        let sql = self.bind(parameter);
        let mut made = Typed::new(sql, class).shaped(Shape::Constant);
        if class == Text {
            made.derivation = Derivation::of_charset(Rank::System, "utf8mb3");
        }
        Some(made)
    }
}

/// Only the functions of this list can be called. The manual shows it, and the oracle needs a form for each.
fn is_listed(name: &str) -> bool {
    static NAMES: LazyLock<HashSet<String>> = LazyLock::new(|| {
        let words = include_str!("functions.txt").split_whitespace();
        words
            .filter_map(|word| word.strip_suffix([',', '.']))
            .map(str::to_lowercase)
            .collect()
    });
    NAMES.contains(name)
}

/// The arguments that are integers, of a call that has two.
fn counts_of<'t>(name: &str, args: &'t mut [Typed]) -> &'t mut [Typed] {
    let places = match name {
        "mid" | "insert" => 1..3,
        "maketime" | "makedate" => 0..2,
        _ => 0..0,
    };
    args.get_mut(places).unwrap_or_default()
}

/// 1582
pub(super) fn wrong_count(name: &str) -> MysqlError {
    let message = format!("Incorrect parameter count in the call to native function '{name}'");
    MysqlError::of(errors::WRONG_PARAMCOUNT_TO_NATIVE_FCT, message)
}

fn truth(test: &Typed) -> Sql {
    if test.is_tested_as_number() {
        test.number()
    } else {
        test.with_closed_scale().sql
    }
}

fn fill(template: &'static str, args: &[Typed]) -> Sql {
    if let Some(name) = template.strip_suffix("(*)") {
        return compose(
            "{name}({})",
            &[
                &name,
                &Vec::from_iter(args.iter().map(Typed::text)).joined(", "),
            ],
        );
    }
    let (mut parts, mut rest) = (Vec::new(), template);
    while let Some(at) = rest.find(['$', '#', '^', '&']) {
        let [letter, digit] = [rest.as_bytes()[at], rest.as_bytes()[at + 1]];
        let arg = &args[usize::from(digit - b'1')];
        parts.push(Sql::fixed(&rest[..at]));
        parts.push(match letter {
            b'$' => arg.argument(),
            b'^' => arg.count(),
            b'#' => arg.number(),
            _ => arg.text(),
        });
        rest = &rest[at + 2..];
    }
    parts.into_iter().chain([Sql::fixed(rest)]).collect()
}

/// The arguments of a call that has no clause.
fn plain_arguments(call: &Function) -> Option<Vec<&Expr>> {
    let FunctionArguments::List(list) = &call.args else {
        return None;
    };
    let is_plain =
        call.over.is_none() && list.clauses.is_empty() && list.duplicate_treatment.is_none();
    arguments(list).ok().filter(|_| is_plain)
}

/// The arguments as expressions.
pub(super) fn arguments(list: &FunctionArgumentList) -> Result<Vec<&Expr>, MysqlError> {
    let expression =
        |arg: &FunctionArg| matches!(arg, FunctionArg::Unnamed(FunctionArgExpr::Expr(_)));
    if !list.args.iter().all(expression) {
        return Err(MysqlError::unsupported("this argument"));
    }
    Ok(list
        .args
        .iter()
        .filter_map(|arg| match arg {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
            _ => None,
        })
        .collect())
}

/// `DISTINCT`, and the clauses of GROUP_CONCAT.
pub(super) fn is_distinct(list: &FunctionArgumentList) -> bool {
    list.duplicate_treatment == Some(DuplicateTreatment::Distinct)
}

/// ORDER BY and SEPARATOR.
pub(super) fn clauses(list: &FunctionArgumentList) -> &[FunctionArgumentClause] {
    &list.clauses
}
