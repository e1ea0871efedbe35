//! Aggregates.
//!
//! The engine has no ORDER BY inside of `group_concat`, so the rows of a group are gathered as JSON, each
//! with what it is sorted by, and one of our functions sorts and joins them.

use sqlparser::ast::{
    Expr, FunctionArg, FunctionArgExpr, FunctionArgumentClause, FunctionArgumentList, OrderByExpr,
    Value as Literal,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{MysqlError, wire};
use tidegate_mysql_values::strings::Strings;
use tidegate_sql::forms::DECIMAL;

use super::calls::{arguments, clauses, is_distinct};
use super::sql::{Joined, Sql, compose};
use super::strings::concatenated;
use super::sums::Window;
use super::typed::Typed;
use super::value_type::{Collation, Family, Type};
use super::{Translator, keys, padding};

const NAMES: [&str; 18] = [
    "count",
    "group_concat",
    "sum",
    "avg",
    "min",
    "max",
    "std",
    "stddev",
    "stddev_pop",
    "stddev_samp",
    "variance",
    "var_pop",
    "var_samp",
    "bit_or",
    "bit_and",
    "bit_xor",
    "json_arrayagg",
    "json_objectagg",
];

pub(super) fn is_aggregate(name: &str) -> bool {
    NAMES.contains(&name)
}

impl Translator<'_> {
    pub(super) fn aggregate(
        &mut self,
        name: &str,
        list: &FunctionArgumentList,
        window: Option<&Window>,
    ) -> Result<Typed, MysqlError> {
        let over = &window.map_or(Sql::EMPTY, |window| window.clause.clone());
        if name == "count" {
            return self.count(list, over);
        }
        if name == "group_concat" {
            return self.group_concat(list);
        }
        let args = arguments(list)?;
        if let ("json_objectagg", [key, value]) = (name, args.as_slice()) {
            let (key, value) = (self.expression(key)?, self.expression(value)?);
            let object = compose(
                "json_group_object({}, {}){}",
                &[&key.text(), &self.for_document(&value).in_json(), over],
            );
            let sql = compose("mysql_json(nullif({}, '{}'))", &[&object, &"{}"]);
            return Ok(Typed {
                aggregate: true,
                ..Typed::new(sql, Class::Json)
            });
        }
        let is_plain = clauses(list).is_empty() && name != "json_objectagg";
        let ([arg], true) = (args.as_slice(), is_plain) else {
            return Err(MysqlError::unsupported(&format!("this form of {name}()")));
        };
        let mut arg = self.expression(arg)?;
        // These compare the members of an ENUM as text.
        if matches!(name, "min" | "max") && !self.stores_members_in_order(&arg) {
            arg.collation = arg.collation_as_text();
        }
        // Quotients that look alike are alike.
        let arg = if is_distinct(list) {
            arg.exact_if_computed()
        } else {
            arg
        };
        let distinct = if is_distinct(list) { "DISTINCT " } else { "" };
        let of = |function: &str, value: Sql| {
            compose(
                "{function}({distinct}{value}){over}",
                &[&function, &distinct, &value, &over],
            )
        };
        let made = match name {
            // As texts, 101 hours would come before 12.
            "min" | "max" if arg.class == Class::Time => {
                let number = of(name, arg.number());
                self.timed("time", &[number], Class::Time, self.time_digits(&arg))
            }
            "min" | "max" => {
                let function = if name == "max" { name } else { "min" };
                let (ty, arg) = (Type::merged([&arg.ty]), self.among_rows(&arg).into_owned());
                let sql = match arg.class {
                    Class::Bytes => compose("mysql_text({})", &[&of(function, arg.blob())]),
                    // The last digits carry the stored value, which a key may have to match.
                    _ if arg.is_short_year() && arg.is_repeatable() => {
                        let computed = Typed::of(arg.operand(), arg.computed());
                        let both =
                            compose("{} * 10000 + {}", &[&computed.full_year(), &arg.operand()]);
                        compose("({} % 10000)", &[&of(function, both)])
                    }
                    _ if let Some(digits) = arg.digits().filter(|_| self.keeps_scales()) => {
                        let digits = [Typed::new(digits.clone(), Class::Text)];
                        Sql::of_digits(keys::extreme(&digits, DECIMAL, |value| of(name, value)))
                    }
                    _ if let Some(sql) =
                        self.padded_extreme(&arg, name == "max", |it| of(name, it)) =>
                    {
                        sql
                    }
                    _ if let Some(mark) = arg.mark() => {
                        keys::extreme(std::slice::from_ref(&arg), &mark, |value| {
                            of(function, value)
                        })
                    }
                    _ if arg.needs_folding() => self.extreme_text(&arg, |text| of(function, text)),
                    _ => of(function, arg.collated()),
                };
                Typed::of(sql, ty)
            }
            "sum" | "avg" => self.summed(name, &arg, window, &of),
            "json_arrayagg" => {
                let array = of("json_group_array", self.for_document(&arg).in_json());
                Typed::new(
                    compose("mysql_json(nullif({}, '[]'))", &[&array]),
                    Class::Json,
                )
            }
            "bit_and" | "bit_or" | "bit_xor" if self.has_byte_bits(&arg) => {
                return Err(MysqlError::unsupported(
                    "BIT_AND, BIT_OR or BIT_XOR of binary strings (CAST digits to UNSIGNED)",
                ));
            }
            "bit_and" | "bit_or" | "bit_xor" => Self::bits_of_all(name, &arg, &of),
            _ => self.spread(name, &arg, &of),
        };
        Ok(Typed {
            aggregate: true,
            ..self.tabled_aggregate(name, made)
        })
    }

    fn count(&mut self, list: &FunctionArgumentList, over: &Sql) -> Result<Typed, MysqlError> {
        let sql = match list.args.as_slice() {
            [
                FunctionArg::Unnamed(
                    FunctionArgExpr::Wildcard | FunctionArgExpr::WildcardWithOptions(_),
                ),
            ] => Sql::fixed("count(*)"),
            _ => {
                let args = self.expressions(arguments(list)?)?;
                match args.as_slice() {
                    [only] if !is_distinct(list) => compose("count({})", &[&only.sql]),
                    [only] => compose("count(DISTINCT {})", &[&self.among_rows(only).identity()]),
                    several if is_distinct(list) => {
                        let set: Vec<Sql> = several
                            .iter()
                            .map(|arg| compose("{} IS NOT NULL", &[&arg.operand()]))
                            .collect();
                        let all: Vec<Sql> = several
                            .iter()
                            .map(|arg| as_json_key(&self.among_rows(arg)))
                            .collect();
                        let (set, all) = (set.joined(" AND "), all.joined(", "));
                        compose(
                            "count(DISTINCT CASE WHEN {set} THEN json_array({all}) END)",
                            &[&set, &all],
                        )
                    }
                    _ => {
                        return Err(MysqlError::of(
                            errors::PARSE_ERROR,
                            "COUNT takes one argument",
                        ));
                    }
                }
            }
        };
        Ok(Typed {
            aggregate: true,
            ..Typed::new(sql + over.clone(), Class::Integer)
        })
    }

    /// The LIMIT of a GROUP_CONCAT as further arguments.
    fn offset_and_count(&mut self, limit: &Expr) -> Result<Sql, MysqlError> {
        let both = match limit {
            Expr::Tuple(both) => self.expressions(both)?,
            count => vec![
                Typed::new(Sql::number(0), Class::Integer),
                self.expression(count)?,
            ],
        };
        match both.as_slice() {
            [offset, count]
                if both
                    .iter()
                    .all(|it| it.is_constant() && it.class.is_number()) =>
            {
                Ok(compose(", {}, {}", &[&offset.count(), &count.count()]))
            }
            _ => Err(MysqlError::unsupported("this LIMIT in GROUP_CONCAT()")),
        }
    }

    fn json_sort_key(&self, typed: &Typed) -> Sql {
        let typed = &*self.among_rows(typed);
        match self.sorted_mark(typed) {
            Some(mark) => compose("mysql_hex({})", &[&padding::call("key", typed, &mark)]),
            None => as_json_key(typed),
        }
    }

    fn group_concat(&mut self, list: &FunctionArgumentList) -> Result<Typed, MysqlError> {
        let mut separator = Sql::fixed("','");
        let mut order: &[OrderByExpr] = &[];
        let mut limit = Sql::EMPTY;
        for clause in clauses(list) {
            match clause {
                FunctionArgumentClause::OrderBy(by) => order = by,
                FunctionArgumentClause::Limit(rows) => limit = self.offset_and_count(rows)?,
                FunctionArgumentClause::Separator(value) => {
                    separator = match &value.value {
                        Literal::SingleQuotedString(text) | Literal::DoubleQuotedString(text) => {
                            self.bind_text(text)
                        }
                        _ => self.expression(&Expr::Value(value.clone()))?.sql,
                    };
                }
                _ => return Err(MysqlError::unsupported("this form of GROUP_CONCAT()")),
            }
        }
        let args = self.expressions(arguments(list)?)?;
        // MySQL sorts the values in a table, from which it reads a BIT column as a number.
        let is_sorted = is_distinct(list) || !order.is_empty();
        let args = Vec::from_iter(args.into_iter().map(|mut arg| {
            if is_sorted && arg.origin.is_some() && arg.family() == Family::Bit {
                arg.kind.wire = wire::LONGLONG;
            }
            arg.with_bits_as_bytes()
        }));
        let strings = Strings::of(&args);
        let mut value = concatenated(&args).sql;
        let text = self.among_rows(&strings.result(value.clone())).into_owned();
        // Neither the engine's aggregate nor JSON takes bytes, and `mysql_joined` ignores case.
        let in_hex =
            strings.may_be_blob || ((strings.counts_case || text.is_binary()) && is_distinct(list));
        if in_hex {
            value = compose("mysql_hex({value})", &[&value]);
            separator = compose("mysql_hex({separator})", &[&separator]);
        }
        let ties = match is_distinct(list) || args.iter().all(Typed::is_constant) {
            true => Vec::new(),
            false => self.keys_of_rows(&args, !order.is_empty()),
        };
        let sql = if order.is_empty() && ties.is_empty() && !is_distinct(list) && limit.is_empty() {
            compose("group_concat({value}, {separator})", &[&value, &separator])
        } else {
            let mut row = vec![value];
            let mut directions = String::from(if is_distinct(list) { "d" } else { "a" });
            for by in order {
                let position = Self::constant_number(&by.expr);
                let named =
                    position.and_then(|at| args.get(usize::try_from(at).ok()?.checked_sub(1)?));
                let key = match named {
                    Some(arg) => arg.clone(),
                    None => self.expression(&by.expr)?,
                };
                let key = self.json_sort_key(&key);
                self.spend(key.len())?;
                row.push(key);
                directions.push(if is_descending(by) { '-' } else { '+' });
            }
            for column in &ties {
                row.push(self.json_sort_key(column));
                // Under ORDER BY, MySQL puts each row before the equal ones that it has read.
                directions.push(if order.is_empty() { '+' } else { '-' });
            }
            if order.is_empty() && is_distinct(list) {
                // DISTINCT sorts in MySQL.
                row.extend(args.iter().map(|arg| self.json_sort_key(arg)));
                directions.push_str(&"+".repeat(args.len()));
            }
            let key = match text.collation {
                Collation::Unicode(weights) => Some(text.key(&weights.to_string())),
                _ => text.derivation.trims.then(|| text.counted_bytes()),
            };
            if let Some(key) = key.filter(|_| is_distinct(list)) {
                // Its key follows, for telling equal ones.
                row.push(compose("hex({})", &[&key]));
                directions.replace_range(..1, "k");
            }
            let rows = compose("json_group_array(json_array({}))", &[&row.joined(", ")]);
            compose(
                "mysql_joined({rows}, {separator}, '{directions}'{limit})",
                &[&rows, &separator, &directions, &limit],
            )
        };
        let sql = if in_hex {
            compose("mysql_unhex({sql})", &[&sql])
        } else {
            sql
        };
        let mut variables = self.context.variables.iter();
        let most = variables.find(|(name, _)| name == "group_concat_max_len");
        let sql = match most.and_then(|(_, most)| most.parse::<i64>().ok()) {
            // MySQL takes no limit below 4.
            Some(most) => compose("mysql_cut({sql}, {})", &[&sql, &most.max(4)]),
            None => sql,
        };
        Ok(Typed {
            aggregate: true,
            ..strings.result(sql)
        })
    }
}

/// A value that JSON can hold, and that is equal and ordered as this one.
fn as_json_key(typed: &Typed) -> Sql {
    match typed.class {
        _ if typed.members.is_some() => typed.number(),
        Class::Time => typed.number(),
        _ if typed.is_document() => compose("mysql_hex({})", &[&typed.json_key()]),
        _ if let Some(mark) = typed.mark() => compose("mysql_hex({})", &[&typed.key(&mark)]),
        _ if typed.may_be_digits() => compose("mysql_hex({})", &[&typed.key(DECIMAL)]),
        _ if Strings::of([typed]).counts_case => {
            compose("mysql_hex({})", &[&typed.counted_bytes()])
        }
        Class::Text => compose("lower({})", &[&typed.sql]),
        _ => typed.identity(),
    }
}

/// `DESC`
pub fn is_descending(by: &OrderByExpr) -> bool {
    matches!(by.options.sort, Some(sqlparser::ast::OrderBySort::Desc))
}
