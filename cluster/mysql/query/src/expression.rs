//! Expressions: names, constants, conditions.

use sqlparser::ast::{BinaryOperator, Expr, Ident, InTarget, Value as Literal};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::exact::Exact;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::check_collation;
use tidegate_mysql_schema::types::{Content, MysqlError, Parameter, flags, wire};
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::budget::{EXPRESSION, NESTING_MAX, too_complex};
use super::decoding::in_latin1;
use super::derivation::{Derivation, Rank};
use super::rows::as_operand;
use super::scope::NewRow;
use super::sql::{Sql, compose};
use super::typed::{Bond, Shape, Typed, not_as_wide};
use super::value_type::Collation;
use super::{Scoped, Site, Translator, Within};

impl Translator<'_> {
    /// Any expression.
    pub fn expression(&mut self, expr: &Expr) -> Result<Typed, MysqlError> {
        let mut bare = expr;
        while let Expr::Nested(inner) = bare {
            bare = inner;
        }
        let reads = self.reads_of_groups();
        let mut typed = self
            .nested_once_more(|this| this.node(bare))?
            .with_form_of_digits()
            .with_magnitude_of(bare);
        self.note_for_json(bare, &mut typed);
        let typed = self.noted_operand(bare, typed);
        self.spend(EXPRESSION + typed.size())?;
        self.note_reads_within(reads, Some(&typed.sql));
        Ok(self.key_of_rollup(&typed).unwrap_or(typed))
    }

    pub(super) fn nested_once_more<T>(
        &mut self,
        bind: impl FnOnce(&mut Self) -> Result<T, MysqlError>,
    ) -> Result<T, MysqlError> {
        if self.site.depth >= NESTING_MAX {
            return Err(too_complex(&format!(
                "it is more than {NESTING_MAX} expressions deep"
            )));
        }
        self.at(
            Site {
                depth: self.site.depth + 1,
                ..self.site
            },
            bind,
        )
    }

    /// Several, in their order.
    pub(super) fn expressions<'e>(
        &mut self,
        list: impl IntoIterator<Item = &'e Expr>,
    ) -> Result<Vec<Typed>, MysqlError> {
        list.into_iter().map(|expr| self.expression(expr)).collect()
    }

    fn node(&mut self, expr: &Expr) -> Result<Typed, MysqlError> {
        match expr {
            _ if super::variables::is_variable(expr) => self.assigned_variable(expr),
            Expr::Identifier(name) => self.name(name),
            Expr::CompoundIdentifier(parts) => self.qualified(parts),
            Expr::Value(value) => self.literal(&value.value),
            Expr::BinaryOp {
                left,
                op: BinaryOperator::Custom(name),
                right,
            } if name == "SOUNDS LIKE" => self.sounds_like(left, right),
            Expr::BinaryOp { left, op, right } => self.binary(left, op, right),
            Expr::UnaryOp { op, expr } => self.unary(*op, expr),
            Expr::Function(function) => self.call(function),
            Expr::IsNull(inner) | Expr::IsUnknown(inner) => self.is_null(inner, true),
            Expr::IsNotNull(inner) | Expr::IsNotUnknown(inner) => self.is_null(inner, false),
            Expr::IsTrue(inner) => self.is_truth(inner, "<> 0", false),
            Expr::IsNotTrue(inner) => self.is_truth(inner, "<> 0", true),
            Expr::IsFalse(inner) => self.is_truth(inner, "= 0", false),
            Expr::IsNotFalse(inner) => self.is_truth(inner, "= 0", true),
            Expr::Between {
                expr,
                negated,
                low,
                high,
            } => self.between(expr, *negated, low, high),
            Expr::In {
                expr,
                target,
                negated,
                global: false,
            } => match target {
                InTarget::List(list) => self.in_list(expr, list, *negated),
                InTarget::Subquery(query) => self.in_subquery(expr, query, *negated),
                _ => Err(MysqlError::unsupported("this IN")),
            },
            Expr::Like {
                negated,
                any: false,
                expr,
                pattern,
                escape_char,
            } => self.like(expr, pattern, escape_char.as_deref(), *negated),
            Expr::RLike {
                negated,
                expr,
                pattern,
                ..
            } => self.matches(expr, pattern, *negated),
            Expr::Case {
                operand,
                conditions,
                else_result,
                ..
            } => self.case(operand.as_deref(), conditions, else_result.as_deref()),
            Expr::Exists { subquery, negated } => {
                let sql = as_operand(subquery, self.subquery(subquery)?.0);
                let not = if *negated { "NOT " } else { "" };
                let bond = if *negated {
                    Bond::Operator
                } else {
                    Bond::Whole
                };
                Ok(Typed::new(
                    compose("{not}EXISTS ({sql})", &[&not, &sql]),
                    Class::Integer,
                )
                .bound(bond))
            }
            Expr::Subquery(query) => <[Typed; 1]>::try_from(self.first_row(query)?)
                .map(|[only]| only)
                .map_err(|_| not_as_wide(1)),
            Expr::Collate { expr, collation } => {
                let inner = self.expression(expr)?;
                let name = collation.to_string().to_lowercase();
                let name = name.trim_matches(['`', '\'', '"']);
                // An earlier release may have stored a definition with any name.
                if !self.site.is_in_definition() && self.query.view.is_none() {
                    check_collation(name)?;
                }
                Ok(collated(inner, name))
            }
            other => self.special(other),
        }
    }

    /// A condition: a subquery in brackets is one, a list is not.
    pub fn condition(&mut self, expr: &Expr) -> Result<Typed, MysqlError> {
        let mut bare = expr;
        while let Expr::Nested(inner) = bare {
            bare = inner;
        }
        if let Expr::MatchAgainst {
            columns,
            match_value,
            opt_search_modifier,
        } = bare
        {
            return self.found(columns, &match_value.value, opt_search_modifier.as_ref());
        }
        let condition = self.expression(expr)?;
        if condition.is_tested_as_number() {
            // A text is true when the number that it begins with is.
            let mut number = Typed::new(self.checked_number(&condition), Class::Double);
            number.numeric_string = condition.deciding_string();
            return Ok(self.noted_conversion(number.over([&condition])));
        }
        Ok(condition)
    }

    pub(super) fn name(&mut self, name: &Ident) -> Result<Typed, MysqlError> {
        if name.quote_style == Some('"') && !self.context.modes.ansi_quotes {
            return Ok(self.text_constant(&name.value));
        }
        if name.quote_style.is_none()
            && let Some(typed) = self.bare_word(&name.value)?
        {
            return Ok(typed);
        }
        self.spend_on_search()?;
        for (passed, scope) in self.scopes.iter().rev().enumerate() {
            // A subquery also sees the aliases that stand before it in the select list.
            let alias = || {
                let mut aliases = scope
                    .aliases
                    .iter()
                    .filter(|(_, typed)| passed > 0 && !typed.aggregate && typed.is_repeatable());
                Some(
                    aliases
                        .find(|(alias, _)| names::same(alias, &name.value))?
                        .1
                        .clone(),
                )
            };
            let Some(typed) = scope.find(&name.value, self.site.clause)?.or_else(alias) else {
                continue;
            };
            let mut inner = self
                .scopes
                .iter()
                .rev()
                .take(passed)
                .flat_map(|scope| &scope.sources);
            if typed
                .sql
                .as_column()
                .is_none_or(|id| !names::same(&id.name, &name.value))
                && inner.any(|source| typed.sql.reads_column_of(&source.alias))
            {
                return Err(MysqlError::unsupported(
                    "an alias in a subquery whose table goes by the same name as the outer one",
                ));
            }
            return self.read_in(self.scopes.len() - 1 - passed, typed);
        }
        Err(self.unknown_column(&name.value))
    }

    pub(super) fn qualified(&mut self, parts: &[Ident]) -> Result<Typed, MysqlError> {
        let (table, name) = match parts {
            [table, name] => (&table.value, &name.value),
            [database, table, name]
                if database.value.eq_ignore_ascii_case(self.context.database)
                    || names::same(&database.value, "information_schema") =>
            {
                (&table.value, &name.value)
            }
            _ => return Err(MysqlError::unsupported("this name")),
        };
        if let Some((alias, columns)) = self.new_row().and_then(|row| row.alias.as_ref())
            && alias.eq_ignore_ascii_case(table)
        {
            let named = columns
                .iter()
                .any(|column| column.eq_ignore_ascii_case(name));
            if named || columns.is_empty() {
                return self.excluded_column(name);
            }
        }
        self.spend_on_search()?;
        let mut scopes = self.scopes.iter().enumerate().rev();
        match scopes.find_map(|(level, scope)| Some((level, scope.find_in(table, name)?))) {
            Some((level, typed)) => self.read_in(level, typed),
            None => Err(self.unknown_column(&format!("{table}.{name}"))),
        }
    }

    /// Within ON DUPLICATE KEY UPDATE.
    pub(super) fn new_row(&self) -> Option<&NewRow> {
        self.scopes.iter().find_map(|scope| scope.new_row.as_ref())
    }

    /// A column of the row that an INSERT could not add.
    pub(super) fn excluded_column(&mut self, name: &str) -> Result<Typed, MysqlError> {
        self.spend_on_search()?;
        let scope = self.scopes.last();
        let known = scope.and_then(|scope| scope.find(name, self.site.clause).ok().flatten());
        let column = known.ok_or_else(|| self.unknown_column(name))?;
        let own = column
            .origin
            .as_ref()
            .map_or(name, |origin| origin.column.as_str());
        Ok(Typed {
            sql: (column.sql).with_stored(crate::scope::offered(own)),
            ..column
        })
    }

    /// The error for a name that means nothing here.
    pub fn unknown_column(&self, name: &str) -> MysqlError {
        let message = format!("Unknown column '{name}' in '{}'", self.site.clause);
        MysqlError::of(errors::BAD_FIELD, message)
    }

    pub(super) fn literal(&mut self, value: &Literal) -> Result<Typed, MysqlError> {
        Ok(match value {
            Literal::Number(text, _) if let Some(double) = self.extreme_double(text)? => double,
            Literal::Number(text, _) => {
                self.wide_constant(text).map_or_else(|| number(text), Ok)?
            }
            Literal::Placeholder(place) => return self.placeholder(place),
            Literal::Null => Typed::new(Sql::null(), Class::Null).shaped(Shape::Constant),
            Literal::Boolean(on) => {
                let sql = Sql::number(u8::from(*on));
                Typed::new(sql, Class::Integer).shaped(Shape::Truth(*on))
            }
            Literal::SingleQuotedString(text)
            | Literal::DoubleQuotedString(text)
            | Literal::NationalStringLiteral(text) => self.text_constant(text),
            Literal::HexStringLiteral(_) => {
                let bytes = tidegate_mysql_schema::definition::hex_bytes(value);
                let bytes = bytes.ok_or_else(|| MysqlError::unsupported("this constant"))?;
                let mut typed = self.bytes_constant(bytes);
                typed.is_hex = true;
                typed
            }
            // Neither these nor none at all are the bits of a signed number.
            Literal::SingleQuotedByteStringLiteral(bits) if bits.is_empty() || bits.len() == 64 => {
                let bytes =
                    u64::from_str_radix(bits, 2).map(|number| number.to_be_bytes().to_vec());
                let mut typed = self.bytes_constant(bytes.unwrap_or_default());
                typed.is_hex = true;
                typed
            }
            Literal::SingleQuotedByteStringLiteral(bits) => {
                let number = i64::from_str_radix(bits, 2);
                let number = number.map_err(|_| MysqlError::unsupported("this constant"))?;
                let mut typed = Typed::new(Sql::number(number), Class::Integer);
                typed.kind.wire = wire::BIT;
                typed.kind.length = bits.len().min(64) as u32;
                typed.shaped(Shape::Constant)
            }
            _ => return Err(MysqlError::unsupported("this constant")),
        })
    }

    fn placeholder(&mut self, place: &str) -> Result<Typed, MysqlError> {
        let number = place
            .strip_prefix('?')
            .and_then(|n| n.parse::<usize>().ok());
        let given = number.ok_or_else(|| MysqlError::unsupported("named parameters"))?;
        let is_number = self.context.numbers.get(given).copied().unwrap_or(false);
        if let Some(decimal) = self.written_decimal(given) {
            return Ok(decimal);
        }
        let sql = self.bind(Parameter::Given(given));
        if is_number {
            let number = match self.statement.contents.get(given) {
                Some(Content::Integer | Content::Positive) => {
                    Typed::new(sql, Class::Integer).with_magnitude(15)
                }
                Some(Content::Number { whole, .. }) => {
                    Typed::new(sql, Class::Integer).with_magnitude(*whole)
                }
                Some(Content::LongInteger) => Typed::new(sql, Class::Integer),
                _ => Typed::new(sql, Class::Double),
            };
            return Ok(number.shaped(Shape::Number(given)));
        }
        let content = self.statement.contents.get(given).copied();
        let content = (content.filter(|it| {
            !matches!(
                it,
                Content::Unanchored
                    | Content::Fraction(_)
                    | Content::Format(_)
                    | Content::WithOffset(_)
            )
        }))
        .unwrap_or(Content::Plain);
        if content == Content::Latin1 {
            return Ok(in_latin1(sql));
        }
        let class = if content == Content::Bytes {
            Class::Bytes
        } else {
            Class::Text
        };
        Ok(Typed {
            content: Some(content),
            ..Typed::new(sql, class).shaped(Shape::Given(given))
        })
    }

    /// Returns a DECIMAL constant that the general form of a statement has as this parameter.
    fn written_decimal(&mut self, given: usize) -> Option<Typed> {
        let (whole, scale) = match *self.statement.contents.get(given)? {
            Content::Number { whole, scale } if scale > 0 => (whole, scale),
            // A column takes its digits, so that nothing is computed with this type.
            Content::Digits => (30, 30),
            _ => return None,
        };
        let made = Typed::new(self.bind(Parameter::Number(given)), Class::Decimal);
        Some(
            made.shaped(Shape::Constant)
                .with_decimals(scale)
                .with_magnitude(whole),
        )
    }

    /// Returns the place of the parameter that has the digits of such a constant.
    pub fn digits_given_for(&self, value: &Typed) -> Option<usize> {
        let bound = self.statement.parameters.get(value.sql.as_parameter()?)?;
        let Parameter::Number(given) = *bound else {
            return None;
        };
        let content = self.statement.contents.get(given)?;
        matches!(
            content,
            Content::Digits | Content::Number { scale: 1.., .. }
        )
        .then_some(given)
    }

    fn text_constant(&mut self, text: &str) -> Typed {
        let value = Value::from(text);
        Typed {
            content: Some(Content::of(&value)),
            ..Typed::new(self.bind_value(value), Class::Text).shaped(Shape::Constant)
        }
    }

    fn is_null(&mut self, inner: &Expr, wanted: bool) -> Result<Typed, MysqlError> {
        let inner = self.expression(inner)?;
        let test = if wanted { "IS NULL" } else { "IS NOT NULL" };
        let mut sql = compose("{} {test}", &[inner.operand().bare(), &test]);
        // In WHERE a zero date counts as NULL in a NOT NULL column: old MySQL code asks so.
        let has_zeros = inner.is_day()
            && inner.shape == Shape::Column
            && inner.kind.flags & flags::NOT_NULL != 0;
        if wanted && has_zeros && self.site.clause == Within::Where {
            let zero = Typed::new(Sql::number(0), Class::Integer).shaped(Shape::Constant);
            sql = compose(
                "({} OR {})",
                &[&sql, &self.compare(&inner, "=", &zero)?.sql],
            );
        }
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&inner]))
    }

    fn is_truth(&mut self, inner: &Expr, test: &str, negated: bool) -> Result<Typed, MysqlError> {
        let inner = self.condition(inner)?;
        let not = if negated { "NOT " } else { "" };
        let sql = compose(
            "({not}coalesce({} {test}, 0))",
            &[&not, &inner.operand(), &test],
        );
        Ok(Typed::new(sql, Class::Integer).over([&inner]))
    }

    fn case(
        &mut self,
        operand: Option<&Expr>,
        conditions: &[sqlparser::ast::CaseWhen],
        otherwise: Option<&Expr>,
    ) -> Result<Typed, MysqlError> {
        let operand = operand
            .map(|operand| self.expression(operand))
            .transpose()?;
        let mut tests = Vec::new();
        let mut results = Vec::new();
        for when in conditions {
            tests.push(match operand {
                None => self.condition(&when.condition)?,
                Some(_) => self.expression(&when.condition)?,
            });
            results.push(self.expression(&when.result)?);
        }
        if let Some(otherwise) = otherwise {
            results.push(self.expression(otherwise)?);
        }
        let parts: Vec<&Typed> = results.iter().collect();

        let (mut sql, whens) = match &operand {
            None => (
                Sql::fixed("CASE"),
                tests.iter().map(|test| test.sql.clone()).collect(),
            ),
            Some(operand) => self.case_of(operand, &tests)?,
        };
        let write = |values: Vec<Sql>| {
            let mut values = values.into_iter();
            for (when, value) in whens.iter().zip(&mut values) {
                sql += compose(" WHEN {when} THEN {value}", &[&when, &value]);
            }
            if let Some(last) = values.next() {
                sql += compose(" ELSE {last}", &[&last]);
            }
            sql + " END"
        };
        Ok(self
            .one_of(&parts, write)
            .chosen_by(if operand.is_none() { &tests } else { &[] }, &parts)
            .over(&operand)
            .over(&tests)
            .over(&results))
    }

    /// The value of a constant, where one is needed: LIMIT, the digits of ROUND.
    pub(super) fn constant_number(expr: &Expr) -> Option<i64> {
        tidegate_mysql_schema::definition::constant_of(super::naming::operand(expr))?
            .parse()
            .ok()
    }

    /// A constant text that the client wrote where no parameter can stand.
    pub fn bind_text(&mut self, text: &str) -> Sql {
        self.bind(Parameter::Value(Value::from(text)))
    }
}

/// `x COLLATE name`
fn collated(mut inner: Typed, name: &str) -> Typed {
    inner.ty = inner.computed();
    let keeps_order = inner.lacks_rtrim();
    inner.derivation = Derivation::new(Rank::Collate, name);
    inner.derivation.trims &= !keeps_order;
    inner.origin = None;
    inner
        .shaped(Shape::Made)
        .with_collation(Collation::named(name))
}

fn number(text: &str) -> Result<Typed, MysqlError> {
    let text = text.trim_start_matches('+');
    let constant = |text: &str, class| Typed::new(Sql::number(text), class).shaped(Shape::Constant);
    if text.contains(['e', 'E']) {
        return Ok(constant(text, Class::Double));
    }
    if let Some((_, fraction)) = text.split_once('.') {
        let digits = u8::try_from(fraction.len().min(30)).unwrap_or(30);
        let whole = Exact::read(text).print(fraction.len() as u32);
        return Ok(constant(&whole, Class::Decimal).with_decimals(digits));
    }
    if text.parse::<i64>().is_err() {
        let message = format!("BIGINT value is out of range in '{text}'");
        return Err(MysqlError::of(errors::DATA_OUT_OF_RANGE, message));
    }
    Ok(constant(text, Class::Integer))
}
