//! Comparisons, with MySQL's rules for two sides of different types.
//!
//! A text compared with a number counts as one; a text compared with a day is read as one. Where a side is
//! a parameter it is converted before it is bound, and the column stays bare, so that its index serves.

use sqlparser::ast::Expr;
use tidegate_mysql_functions::fit::Fit;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{Content, MysqlError, Parameter};

use super::budget::too_complex;
use super::moments::{TimeChecks, are_moments, may_lack_fraction, whole_seconds};
use super::sets::{column_at, with_further_columns};
use super::strings::Strings;
use super::typed::{Bond, Shape, Typed, is_random};
use super::{Translator, Variant};

/// The longest operand of BETWEEN that holds another one. The engine's work doubles with each such level.
const NESTED_BETWEEN_BYTES_MAX: usize = 32 << 10;

/// The longest list of datetimes that is written again for an index.
const SOUGHT_MOMENTS_MAX: usize = 1_000;

/// The longest list of computed texts that is compared one by one, which tells them apart behind a NUL.
const EXACT_TEXTS_MAX: usize = 32;

/// The longest subquery that is written again for an index.
const SOUGHT_QUERY_BYTES_MAX: usize = 16 << 10;

impl Translator<'_> {
    /// `left operator right`
    pub(super) fn compare(
        &mut self,
        left: &Typed,
        operator: &str,
        right: &Typed,
    ) -> Result<Typed, MysqlError> {
        let is_equality = matches!(operator, "=" | "IS");
        let is_repeatable = left.is_repeatable() && right.is_repeatable();
        if is_equality {
            self.note_equality(left, right);
        }
        let is_column = |side: &Typed| side.has_collation() || side.is_derived();
        let (a, b) = match is_equality || operator == "<>" {
            true => self.harmonized(left, right)?,
            false => self.ordered(left, right)?,
        };
        let mirrored = match operator {
            "<" | "<=" => ">=",
            ">" | ">=" => "<=",
            other => other,
        };
        let before = [
            self.time_check(left, operator, right),
            self.time_check(right, operator, left),
            self.range_of_moments(left, operator, (right, &b)),
            self.range_of_moments(right, mirrored, (left, &a)),
        ];
        let before: Vec<String> = before.into_iter().flatten().collect();
        let sql = if !before.is_empty() {
            format!("({} AND {a} {operator} {b})", before.join(" AND "))
        } else if let Some(near) = within_scale(left, operator, right) {
            near
        } else if may_differ_behind_nul(left, right) && (is_equality || operator == "<>") {
            let exact = format!("{} {operator} {}", left.folded(), right.folded());
            if is_equality && is_repeatable && (is_column(left) || is_column(right)) {
                // The first test is for an index, also one that the engine builds for a join.
                let (a, b) = collated(left, right);
                format!("({a} {operator} {b} AND {exact})")
            } else {
                exact
            }
        } else if operator.starts_with(['<', '>']) && operator != "<>" && is_repeatable {
            let sought = self.range_of_bytes(left, operator, right);
            sought.unwrap_or_else(|| format!("{a} {operator} {b}"))
        } else {
            format!("{a} {operator} {b}")
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([left, right]))
    }

    /// Both sides as one kind of value, with the collation that holds between them.
    fn harmonized(&mut self, left: &Typed, right: &Typed) -> Result<(String, String), MysqlError> {
        self.spend(left.size() + right.size())?;
        if (left.is_year() && right.is_day()) || (left.is_day() && right.is_year()) {
            return Err(MysqlError::unsupported("comparing a YEAR with a date"));
        }
        if are_moments(left, right) {
            return Ok((
                self.moment_beside(left, right),
                self.moment_beside(right, left),
            ));
        }
        if !left.is_string() || !right.is_string() {
            return Ok((self.beside(left, right)?, self.beside(right, left)?));
        }
        if !may_differ_behind_nul(left, right) {
            return Ok(collated(left, right));
        }
        // An index is given up only for a NUL that is known to be there. NOCASE is right if one side has none.
        let has_nul = self.variant == Variant::Exact
            || [left.content, right.content].contains(&Some(Content::WithNul));
        Ok(match (self.is_indexed(left), self.is_indexed(right)) {
            (true, _) if !has_nul => collated(left, &self.without_nul(right)),
            (_, true) if !has_nul => collated(&self.without_nul(left), right),
            _ => (left.folded(), right.folded()),
        })
    }

    /// The same for `<` and its like.
    pub(super) fn ordered(
        &mut self,
        left: &Typed,
        right: &Typed,
    ) -> Result<(String, String), MysqlError> {
        let harmonized = self.harmonized(left, right)?;
        Ok(match are_ordered_as_blobs(left, right) {
            true => (left.blob(), right.blob()),
            false => harmonized,
        })
    }

    /// A binary column with an index below or above a value, as two ranges: one of its texts, one of its blobs.
    fn range_of_bytes(&self, left: &Typed, operator: &str, right: &Typed) -> Option<String> {
        if left.class != Class::Bytes
            || !are_ordered_as_blobs(left, right)
            || !self.is_indexed(left)
        {
            return None;
        }
        let (column, bound) = (&left.sql, right.blob());
        let texts = match right.may_be_blob() {
            true => format!("{} {operator} {bound}", left.blob()),
            false => format!("{column} {operator} {}", collated(left, right).1),
        };
        Some(match operator.starts_with('<') {
            true if !right.may_be_blob() => {
                format!("({texts} OR {column} >= x'' AND {column} {operator} {bound})")
            }
            true => format!("({column} {operator} {bound} AND {texts})"),
            false => format!("({column} < x'' AND {texts} OR {column} {operator} {bound})"),
        })
    }

    /// One operand and the values that it is compared with, if it is converted in the same way for all.
    fn against_all(
        &mut self,
        operand: &Typed,
        values: &[Typed],
    ) -> Result<Option<(String, Vec<String>)>, MysqlError> {
        let mut left: Option<String> = None;
        let mut texts = Vec::with_capacity(values.len());
        for value in values {
            let (side, text) = self.harmonized(operand, value)?;
            if value.class != Class::Null && *left.get_or_insert_with(|| side.clone()) != side {
                return Ok(None);
            }
            texts.push(text);
        }
        Ok(Some((left.unwrap_or_else(|| operand.operand()), texts)))
    }

    fn equal_to_each(
        &mut self,
        operand: &Typed,
        values: &[Typed],
    ) -> Result<Vec<String>, MysqlError> {
        let tests = values
            .iter()
            .map(|value| Ok(self.compare(operand, "=", value)?.sql));
        tests.collect()
    }

    /// `CASE operand WHEN value …`: how it begins, and what follows each WHEN.
    pub(super) fn case_of(
        &mut self,
        operand: &Typed,
        values: &[Typed],
    ) -> Result<(String, Vec<String>), MysqlError> {
        if !operand.is_repeatable()
            && let Some((operand, values)) = self.against_all(operand, values)?
        {
            return Ok((format!("CASE {operand}"), values));
        }
        Ok(("CASE".into(), self.equal_to_each(operand, values)?))
    }

    /// `NULLIF(value, other)`
    pub(super) fn null_if(&mut self, value: &Typed, other: &Typed) -> Result<String, MysqlError> {
        if !value.is_repeatable() {
            let (a, b) = self.harmonized(value, other)?;
            if a.strip_suffix(Strings::of([value, other]).collation())
                .unwrap_or(&a)
                == value.operand()
            {
                return Ok(format!("nullif({a}, {b})"));
            }
        }
        let same = self.compare(value, "=", other)?;
        Ok(format!(
            "CASE WHEN {} THEN NULL ELSE {} END",
            same.sql, value.sql
        ))
    }

    /// A constant beside a YEAR: one or two digits are the year that would be stored for them.
    fn with_century(&mut self, constant: &Typed) -> String {
        let (number, rule) = (constant.number(), self.bind_text(&Fit::of_year().print()));
        format!(
            "(CASE WHEN {number} >= 0 AND {number} < 99.5 THEN mysql_fit({}, {rule}) ELSE {number} END)",
            constant.sql
        )
    }

    /// One side, as the other one asks for it.
    fn beside(&mut self, side: &Typed, other: &Typed) -> Result<String, MysqlError> {
        use Class as C;
        Ok(match (side.class, other.class) {
            // Names are in quotes, so this side is a constant.
            (class, _)
                if other.is_year()
                    && (class.is_number() || side.is_string())
                    && side.is_repeatable()
                    && !side.sql.contains('"') =>
            {
                self.with_century(side)
            }
            (C::Text | C::Bytes, class) if class.is_number() => match side.shape {
                Shape::Given(given) if !side.is_hex => self.bind(Parameter::Number(given)),
                _ => side.number(),
            },
            (C::Json, C::Integer) if matches!(other.shape, Shape::Truth(_)) => side.operand(),
            (C::Integer, C::Json) => match side.shape {
                Shape::Truth(on) => format!("'{on}'"),
                _ => side.operand(),
            },
            (C::Json, class) if class.is_number() => side.number(),
            (C::Json, C::Text | C::Bytes) => format!("mysql_json_unquote({})", side.sql),
            // As texts, 101 hours would come before 12.
            (C::Time, C::Time | C::Text | C::Bytes) => side.number(),
            (C::Text | C::Bytes, C::Time) => match side.shape {
                Shape::Given(given) => {
                    format!("mysql_as_number({})", self.bind(Parameter::Span(given)))
                }
                _ => format!("mysql_as_number(mysql_time({}))", side.sql),
            },
            (C::Time, C::Date | C::Moment) | (C::Date | C::Moment, C::Time) => {
                return Err(MysqlError::unsupported(
                    "comparing a time of day with a day",
                ));
            }
            (C::Time, other) if other.is_number() => side.number(),
            _ => side.operand(),
        })
    }

    pub(super) fn between(
        &mut self,
        expr: &Expr,
        negated: bool,
        low: &Expr,
        high: &Expr,
    ) -> Result<Typed, MysqlError> {
        let (expr, low, high) = (
            self.expression(expr)?,
            self.expression(low)?,
            self.expression(high)?,
        );
        let is_nested = expr.sql.contains(" BETWEEN ");
        if is_nested && expr.sql.len() > NESTED_BETWEEN_BYTES_MAX {
            return Err(too_complex("BETWEEN is nested too deeply"));
        }
        let (left, from) = self.ordered(&expr, &low)?;
        let (again, to) = self.ordered(&expr, &high)?;
        let not = if negated { "NOT " } else { "" };
        let has_ranges = (expr.class == Class::Bytes || self.unconverted(&expr).is_some())
            && self.is_indexed(&expr)
            || may_lack_fraction(&expr)
            || (self.time_checks != TimeChecks::None && expr.class.is_time());
        let sql = if left == again && !is_nested && !has_ranges {
            format!("{left} {not}BETWEEN {from} AND {to}")
        } else {
            let (from, to) = (
                self.compare(&expr, ">=", &low)?,
                self.compare(&expr, "<=", &high)?,
            );
            format!("{not}({} AND {})", from.sql, to.sql)
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&expr, &low, &high]))
    }

    pub(super) fn in_list(
        &mut self,
        expr: &Expr,
        list: &[Expr],
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        if let Expr::Tuple(parts) = expr {
            return self.rows_in_list(parts, list, negated);
        }
        let expr = self.expression(expr)?;
        let all = self.expressions(list)?;
        let not = if negated { "NOT " } else { "" };
        let is_sought = !negated
            && may_lack_fraction(&expr)
            && self.unconverted(&expr).is_none()
            && all.len() <= SOUGHT_MOMENTS_MAX
            && all
                .iter()
                .all(|value| matches!(value.shape, Shape::Given(_)));
        if let [only] = all.as_slice() {
            self.note_equality(&expr, only);
            if expr.class == Class::Double {
                return self.compare(&expr, if negated { "<>" } else { "=" }, only);
            }
        }
        let is_unknown =
            |value: &Typed| value.content.is_none() && may_differ_behind_nul(&expr, value);
        let together = match self.is_indexed(&expr)
            && all.iter().any(is_unknown)
            && all.len() <= EXACT_TEXTS_MAX
        {
            true => None,
            false => self.against_all(&expr, &all)?,
        };
        let sql = match together {
            // The first test is for an index.
            Some((left, members)) if is_sought => {
                let short: Vec<String> = members.iter().map(|text| whole_seconds(text)).collect();
                let (short, long) = (short.join(", "), members.join(", "));
                format!("({} IN ({short}, {long}) AND {left} IN ({long}))", expr.sql)
            }
            Some((left, members)) => format!("{left} {not}IN ({})", members.join(", ")),
            None => format!("{not}({})", self.equal_to_each(&expr, &all)?.join(" OR ")),
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&expr])
            .over(&all))
    }

    /// `(a, b) IN ((1, 2), (3, 4))`
    fn rows_in_list(
        &mut self,
        parts: &[Expr],
        list: &[Expr],
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        let mut rows = Vec::with_capacity(list.len());
        for row in list {
            let Expr::Tuple(values) = row else {
                return Err(MysqlError::new(
                    1241,
                    "21000",
                    format!("Operand should contain {} column(s)", parts.len()),
                ));
            };
            rows.push(format!("({})", self.rows_equal(parts, values)?));
        }
        let not = if negated { "NOT " } else { "" };
        let sql = format!("{not}({})", rows.join(" OR "));
        Ok(Typed::new(sql, Class::Integer).bound(Bond::Operator))
    }

    /// `a = 1 AND b = 2`
    pub(super) fn rows_equal(
        &mut self,
        left: &[Expr],
        right: &[Expr],
    ) -> Result<String, MysqlError> {
        if left.len() != right.len() {
            let message = format!("Operand should contain {} column(s)", left.len());
            return Err(MysqlError::new(1241, "21000", message));
        }
        let mut tests = Vec::with_capacity(left.len());
        for (a, b) in left.iter().zip(right) {
            let (a, b) = (self.expression(a)?, self.expression(b)?);
            tests.push(self.compare(&a, "=", &b)?.sql);
        }
        Ok(tests.join(" AND "))
    }

    pub(super) fn in_subquery(
        &mut self,
        expr: &Expr,
        query: &sqlparser::ast::Query,
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        let not = if negated { "NOT " } else { "" };
        if let Expr::Tuple(parts) = expr {
            return self.row_in_subquery(parts, query, not);
        }
        let mut left = self.expression(expr)?;
        let (sql, field) = self.subquery_of_one(query)?;
        if left.binary && left.is_string() && field.class == Class::Text && !field.binary {
            // A COLLATE in the subquery would override that of a column.
            left.shape = Shape::Made;
        }
        let column = tidegate_sql::names::quote(&field.name);
        let right = Typed {
            kind: field.kind,
            binary: field.binary,
            ..Typed::new(column.clone(), field.class)
        };
        let (a, b) = self.harmonized(&left, &right)?;
        let among = |a: &str, b: &str| match b == column {
            true => format!("{a} {not}IN ({sql})"),
            false => format!("{a} {not}IN (SELECT {b} FROM ({sql}))"),
        };
        let both_forms = self.in_both_forms(&left, &b, &sql);
        let sql = if let Some(query) = both_forms.filter(|_| are_moments(&left, &right)) {
            format!("{} {not}IN ({query})", left.sql)
        } else if may_differ_behind_nul(&left, &right) {
            let exact = among(&left.folded(), &right.folded());
            // The first test is for an index.
            match !negated && self.is_indexed(&left) && can_repeat(&sql) {
                true => {
                    let (a, b) = collated(&left, &right);
                    format!("({} AND {exact})", among(&a, &b))
                }
                false => exact,
            }
        } else {
            among(&a, &b)
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&left]))
    }

    /// `(a, b) IN (SELECT …)`, where no column has to be converted.
    fn row_in_subquery(
        &mut self,
        parts: &[Expr],
        query: &sqlparser::ast::Query,
        not: &str,
    ) -> Result<Typed, MysqlError> {
        let (sql, fields) = self.subquery(query)?;
        if fields.len() != parts.len() {
            let message = format!("Operand should contain {} column(s)", parts.len());
            return Err(MysqlError::new(1241, "21000", message));
        }
        let mut row = Vec::with_capacity(parts.len());
        // Texts again by their bytes, on both sides.
        let (mut exact, mut further) = (Vec::new(), Vec::new());
        for (at, (part, field)) in parts.iter().zip(&fields).enumerate() {
            let mut left = self.expression(part)?;
            if left.class == field.class && left.is_day() {
                // The subquery's rows may hold the same unconverted default, and cannot be converted here.
                left.origin = None;
            }
            let right = Typed::new("v", field.class).shaped(Shape::Column);
            let right = Typed {
                kind: field.kind,
                binary: field.binary,
                ..right
            };
            if left.is_string() && right.is_string() {
                row.push(collated(&left, &right).0);
                if may_differ_behind_nul(&left, &right) && left.is_repeatable() {
                    exact.push(left.folded());
                    further.push(Typed::new(column_at(at), Class::Text).folded());
                }
                continue;
            }
            let (a, b) = self.harmonized(&left, &right)?;
            if b != right.sql {
                return Err(MysqlError::unsupported(
                    "columns of other types IN a subquery",
                ));
            }
            row.push(a);
        }
        let sql = with_further_columns(sql, fields.len(), &further);
        row.append(&mut exact);
        let sql = format!("({}) {not}IN ({sql})", row.join(", "));
        Ok(Typed::new(sql, Class::Integer).bound(Bond::Operator))
    }
}

fn can_repeat(query: &str) -> bool {
    query.len() <= SOUGHT_QUERY_BYTES_MAX && !is_random(query)
}

/// Two numbers with declared scales, of which one is a FLOAT or a DOUBLE, are equal within half of the last digit.
fn within_scale(left: &Typed, operator: &str, right: &Typed) -> Option<String> {
    let scale = |side: &Typed| match side.class {
        Class::Integer => Some(0),
        Class::Decimal | Class::Double => Some(side.kind.decimals).filter(|scale| *scale < 31),
        _ => None,
    };
    let half = format!("5e-{}", scale(left)?.max(scale(right)?) + 1);
    let are_alike = left.has_collation()
        && right.has_collation()
        && (left.kind.wire, left.kind.decimals) == (right.kind.wire, right.kind.decimals);
    let has_double = left.class == Class::Double || right.class == Class::Double;
    if !has_double || are_alike || !left.is_repeatable() || !right.is_repeatable() {
        return None;
    }
    let (a, b) = (left.operand(), right.operand());
    // The ranges are for an index. The differences decide: added to a large number, the half is lost.
    let (low, high) = (format!("{b} - {half}"), format!("{b} + {half}"));
    let equal = format!("{a} >= {low} AND {a} <= {high} AND abs({a} - {b}) < {half}");
    Some(match operator {
        "=" => format!("({equal})"),
        "<>" => format!("(NOT ({equal}))"),
        "<" => format!("({a} <= {b} AND {a} - {b} <= -{half})"),
        "<=" => format!("({a} <= {high} AND {a} - {b} < {half})"),
        ">" => format!("({a} >= {b} AND {a} - {b} >= {half})"),
        ">=" => format!("({a} >= {low} AND {a} - {b} > -{half})"),
        _ => format!("coalesce({equal}, {a} IS {b})"),
    })
}

/// True for two texts that NOCASE may take for equal though they are not.
fn may_differ_behind_nul(left: &Typed, right: &Typed) -> bool {
    left.may_hold_nul() && right.may_hold_nul() && !Strings::of([left, right]).counts_case
}

/// True for two strings that are compared by their bytes, when one may be stored as a blob.
fn are_ordered_as_blobs(left: &Typed, right: &Typed) -> bool {
    let strings = Strings::of([left, right]);
    left.is_string() && right.is_string() && strings.counts_case && strings.may_be_blob
}

/// Two strings with their collation. The engine takes that of the left column, unless COLLATE stands anywhere in a
/// side. A column with COLLATE behind it is not sought in its index.
fn collated(left: &Typed, right: &Typed) -> (String, String) {
    let strings = Strings::of([left, right]);
    let has_it = |side: &Typed| side.has_collation() && side.binary == strings.counts_case;
    let (mut a, mut b) = (left.operand(), right.operand());
    // A derived column has the collation of what it was made of.
    let is_known =
        has_it(left) || (left.is_derived() && has_it(right) && left.binary == right.binary);
    if !is_known {
        a.push_str(strings.collation());
    } else if b.contains(" COLLATE ") {
        b.push_str(strings.collation());
    }
    (a, b)
}
