//! Dates and datetimes in comparisons.
//!
//! They are stored as text, with as many digits behind the second as the column declares. Texts of one form compare
//! as their instants do. So one side keeps its form, a column if there is one, and the other side is brought into it.
//! Earlier releases left two exceptions: a default that rows hold [`Unconverted`], and values that lack their fraction.

use tidegate_mysql_functions::dates::print_span;
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::read_date::{self, COMPARED};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Unconverted;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_mysql_values::moments::{Form, may_lack_fraction, padded};
use tidegate_sql::names;

use super::Translator;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Origin, Shape, Typed};

/// What follows the date in the longest form, at midnight.
const MIDNIGHT: &str = " 00:00:00.000000";

/// True for two sides that MySQL compares as datetimes.
pub(super) fn are_moments(a: &Typed, b: &Typed) -> bool {
    let can_be_one = |side: &Typed| side.is_day() || side.is_string() || side.class.is_number();
    (a.is_day() || b.is_day()) && can_be_one(a) && can_be_one(b)
}

/// True if such a column is compared with its fraction added. Two columns of one form stay bare, for joins.
fn is_padded(side: &Typed, other: &Typed) -> bool {
    may_lack_fraction(side) && (other.shape != Shape::Column || Form::of(other) != Form::of(side))
}

/// A datetime without its fraction, which sorts before every text of that second.
pub(super) fn whole_seconds(value: &Sql) -> Sql {
    compose("substr({value}, 1, 19)", &[&value])
}

/// `value`, with one text in the place of another.
fn exchanged(value: &Sql, from: &str, to: &str) -> Sql {
    let (from, to) = (names::literal(from), names::literal(to));
    compose(
        "(CASE WHEN {value} = {from} THEN {to} ELSE {value} END)",
        &[&value, &from, &to],
    )
}

impl Translator<'_> {
    /// One of two sides that are compared as datetimes.
    pub(super) fn moment_beside(&mut self, side: &Typed, other: &Typed) -> Sql {
        let form = Form::between(side, other);
        // A computed date may come from the other side's column, as in `d IN (SELECT d …)`.
        let is_like_other =
            side.shape == Shape::Made && side.class == other.class && side.is_repeatable();
        let of_other = self.unconverted(other).filter(|_| is_like_other);
        let converted = (self.unconverted(side).or(of_other)).map(|default| Typed {
            sql: exchanged(&side.operand(), &default.written, &default.meant),
            ..side.clone()
        });
        let value = (converted.as_ref()).map_or_else(|| side.operand(), |it| it.sql.clone());
        let read = converted.as_ref().unwrap_or(side);
        let value = match is_padded(side, other) {
            true => padded(side, &value),
            false => value,
        };
        match (Form::of(side), &side.shape) {
            (Some(own), _) if own == form => value,
            (Some(own), _) if own < form => {
                let zeros = &MIDNIGHT[own.length()..form.length()];
                compose("({value} || '{zeros}')", &[&value, &zeros])
            }
            (_, Shape::Given(given) | Shape::Number(given)) => {
                let digits = match form {
                    Form::Date => None,
                    Form::Moment(digits) => Some(digits),
                };
                let is_checked = self.site.is_write && !self.is_in_definition();
                self.bind(Parameter::Moment {
                    given: *given,
                    digits,
                    zero_modes: is_checked.then(|| self.zero_modes()),
                })
            }
            _ if form == Form::LONGEST => self.longest_moment(read),
            // What the form lacks goes if it is all zeros. If not, the text sorts between those of its neighbours.
            _ => compose(
                "rtrim(replace({} || 'Z', '{}Z', ''), 'Z')",
                &[&self.longest_moment(read), &&MIDNIGHT[form.length()..]],
            ),
        }
    }

    /// For a TIME with an index that is one of `values`, by `=` or `IS`: the same with the values in the column's form,
    /// so that it serves.
    pub(super) fn sought_time(
        &mut self,
        column: &Typed,
        operator: &str,
        values: &[Typed],
    ) -> Option<Sql> {
        let is_time = |it: &Typed| it.is_repeatable() && !it.is_day() && it.class != Class::Json;
        if column.class != Class::Time
            || !matches!(operator, "=" | "IS")
            || !self.is_indexed(column)
            || !values.iter().all(is_time)
        {
            return None;
        }
        // Rows may hold a default as an earlier release stored it.
        let origin = column.origin.as_ref()?;
        let declared = self
            .context
            .definitions
            .table(&origin.table)?
            .find(&origin.column)?;
        if !declared.has_plain_default() {
            return None;
        }
        let mut forms = Vec::new();
        for value in values {
            let whole = self.limited_to(value.operand(), column);
            // Earlier releases stored computed values without a fraction of zeros, or with six digits.
            forms.extend((column.kind.decimals > 0).then(|| compose("mysql_time({})", &[&whole])));
            forms.push(whole);
        }
        let is = |form: &Sql| compose("{} {} {}", &[&column.sql, &operator, form]);
        Some(match (operator, forms.as_slice()) {
            (_, [only]) => is(only),
            ("IS", _) => compose(
                "({})",
                &[&Vec::from_iter(forms.iter().map(is)).joined(" OR ")],
            ),
            _ => compose("{} IN ({})", &[&column.sql, &forms.joined(", ")]),
        })
    }

    /// The result of STR_TO_DATE and another string. The format, which is computed later, makes them dates or times.
    pub(super) fn beside_parsed_time(&self, left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
        let parsed = [left, right].into_iter().find(|side| side.is_parsed_time)?;
        let read = |side: &Typed| {
            compose(
                "(CASE WHEN instr({}, '-') THEN {} ELSE mysql_time({}) END)",
                &[&parsed.sql, &self.longest_moment(side), &side.sql],
            )
        };
        [left, right]
            .iter()
            .all(|side| side.is_string() && side.is_repeatable())
            .then(|| (read(left), read(right)))
    }

    /// For a write that is not strict: a condition that is true, or fails if a date meets a string of the statement that is
    /// none. In a strict write the warning of that comparison is the error.
    pub(super) fn expected_date(&mut self, left: &Typed, right: &Typed) -> Option<Sql> {
        let is_lax = self.site.is_write && !self.site.refuses_words && !self.is_in_definition();
        let (day, other) = if left.is_day() {
            (left, right)
        } else {
            (right, left)
        };
        match other.shape {
            _ if !is_lax || !day.is_day() || !other.is_string() => None,
            Shape::Given(given) => Some(self.bind(Parameter::IsDate(given, self.zero_modes()))),
            _ if other.is_constant() && !other.sql.has(Trait::Query) => Some(compose(
                "mysql_expect_time({}, 1) IS NOT x''",
                &[&other.sql],
            )),
            _ => None,
        }
    }

    /// The operand of a BETWEEN as the type of a bound.
    pub(super) fn as_time_like(&mut self, value: &Typed, bound: &Typed) -> Typed {
        let read = match value.class {
            Class::Time => Typed::new(self.date_argument(value), Class::Moment),
            _ => value.clone(),
        };
        let made = match bound.is_day() {
            true => Typed::new(self.longest_moment(&read), Class::Moment),
            false => Typed::new(
                compose(
                    "mysql_time({}{})",
                    &[&read.sql, &self.optional(COMPARED as u8)],
                ),
                Class::Time,
            ),
        };
        made.with_decimals(6).over([value])
    }

    /// `column IN (query)` for a column that may lack its fraction, so that its index serves: each `value` of the query
    /// is sought as it is, and without a fraction of zeros.
    pub(super) fn in_both_forms(&self, column: &Typed, value: &Sql, query: &Sql) -> Option<Sql> {
        if !may_lack_fraction(column) || self.unconverted(column).is_some() {
            return None;
        }
        let zeros = &MIDNIGHT[Form::Moment(0).length()..Form::of(column)?.length()];
        Some(compose(
            "SELECT rtrim(replace({value} || 'Z', \"mysql_cut\", ''), 'Z') FROM ({query}) \
             CROSS JOIN (SELECT 'Z' AS \"mysql_cut\" UNION ALL SELECT '{zeros}Z')",
            &[&value, &query, &zeros],
        ))
    }

    /// Any value as a datetime with six digits behind the second.
    pub(super) fn longest_moment(&self, value: &Typed) -> Sql {
        match (value.class, &value.shape) {
            // A double cannot hold a datetime with its fraction.
            (Class::Decimal, _) if value.is_long_constant() => compose(
                "mysql_moment({}, {COMPARED})",
                &[&self.time_operand(value), &COMPARED],
            ),
            (Class::Text, _) if value.sql.has(Trait::Column) => {
                compose("mysql_moment({}, {})", &[&value.sql, &COMPARED]).marked(Trait::Warns)
            }
            _ => compose("mysql_moment({}, {COMPARED})", &[&value.sql, &COMPARED]),
        }
    }

    /// The default that the value's column may hold in another form than its own.
    pub fn unconverted(&self, value: &Typed) -> Option<&Unconverted> {
        let Origin { table, column, .. } = value
            .origin
            .as_ref()
            .filter(|_| value.is_day() && value.is_repeatable())?;
        let column = self.context.definitions.table(table)?.find(column)?;
        let is_its_type =
            column.kind.class() == value.class && column.kind.decimals() == value.kind.decimals;
        column.unconverted.as_ref().filter(|_| is_its_type)
    }

    /// Any value as an operand, with such a default converted.
    pub fn in_its_form(&self, value: &Typed) -> Sql {
        match self.unconverted(value) {
            Some(default) => exchanged(&value.operand(), &default.written, &default.meant),
            None => value.operand(),
        }
    }

    /// What `column operator bound` implies for the bare column, so that its index serves though it is converted.
    /// `bound` is `other` in the form of the column.
    pub(super) fn range_of_moments(
        &self,
        column: &Typed,
        operator: &str,
        (other, bound): (&Typed, &Sql),
    ) -> Option<Sql> {
        let is_padded = is_padded(column, other);
        let lowest = match self.unconverted(column) {
            Some(Unconverted { written, meant }) => {
                // Without its last zeros a text sorts right before the whole one.
                let rest = meant.strip_prefix(written.as_str())?;
                let is_zeros = rest.chars().all(|c| "0-:. ".contains(c));
                is_zeros.then(|| exchanged(bound, meant, written))?
            }
            None => is_padded.then(|| bound.to_owned())?,
        };
        if !(is_padded || self.is_indexed(column))
            || !other.is_repeatable()
            || !are_moments(column, other)
            || Form::of(column) != Some(Form::between(column, other))
        {
            return None;
        }
        let from = match is_padded {
            true => compose("{} >= {}", &[&column.sql, &whole_seconds(&lowest)]),
            false => compose("{} >= {lowest}", &[&column.sql, &lowest]),
        };
        let to = compose("{} <= {bound}", &[&column.sql, &bound]);
        match operator {
            "=" => Some(compose("{from} AND {to}", &[&from, &to])),
            ">" | ">=" => Some(from),
            "<" | "<=" => Some(to),
            _ => None,
        }
    }

    /// `DATE '…'`, `TIME '…'` and `TIMESTAMP '…'`, in the form of their type.
    pub(super) fn time_constant(&mut self, text: &str, class: Class) -> Result<Typed, MysqlError> {
        let digits = usize::from(read_date::fraction_digits(text));
        let local = self.zone().and_then(|(_, zone)| zone.without_offset(text));
        let read =
            read_date::from_text(local.as_deref().unwrap_or(text)).filter(|read| read.is_whole);
        let (written, name) = match class {
            Class::Date => (read.map(|read| read.moment.date()), "DATE"),
            Class::Moment => (read.map(|read| read.moment.whole(digits)), "DATETIME"),
            Class::Time => (
                read_date::literal_span(text).map(|span| print_span(span, digits)),
                "TIME",
            ),
            _ => (Some(text.to_owned()), ""),
        };
        let incorrect = || {
            MysqlError::of(
                errors::WRONG_VALUE,
                format!("Incorrect {name} value: '{text}'"),
            )
        };
        let sql = self.bind_text(&written.ok_or_else(incorrect)?);
        let constant = Typed::new(sql, class).shaped(Shape::Constant);
        Ok(match class {
            Class::Moment | Class::Time => {
                constant.with_decimals(u8::try_from(digits).unwrap_or(6))
            }
            _ => constant,
        })
    }
}
