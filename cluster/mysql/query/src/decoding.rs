//! Columns whose stored value is not the one that expressions work with: a TIMESTAMP in a session outside UTC, and
//! bytes, which are stored as blobs (ADR 205).
//!
//! Such a column is read through a function, and [`Sql::as_stored`] gives it back bare. A comparison converts the other
//! side instead, so that the column's index serves.

use tidegate_mysql_functions::zones::Zone;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table};
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::Parameter;
use tidegate_sql::names;

use super::Translator;
use super::convert::Purpose;
use super::moments::are_moments;
use super::scope::Source;
use super::sql::{Sql, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;

impl Translator<'_> {
    /// The session's time zone, unless its times are those of UTC.
    pub(super) fn zone(&self) -> Option<(Sql, Zone)> {
        let name = self.variable("time_zone")?;
        let zone = Zone::named(name).filter(|zone| !zone.is_utc())?;
        Some((names::literal(name).into(), zone))
    }

    /// A table as this statement reads it.
    pub fn source_of(&self, table: &Table, alias: &str) -> Source {
        let mut source = Source::of_table(table, alias);
        let around = |before, after| Some([Sql::fixed(before), Sql::fixed(after)]);
        for (field, column) in source.fields.iter_mut().zip(&table.columns) {
            field.decoding = match (column.form, self.site.is_in_schema) {
                (Form::Bytes, false) => around("mysql_text(", ")"),
                (Form::Bytes, true) => around("CAST(", " AS TEXT)"),
                (Form::Decimal, true) => around("(", " + 0)"),
                (Form::Utc, _) => (self.zone())
                    .map(|(zone, _)| ["mysql_from_utc(".into(), compose(", {})", &[&zone])]),
                _ => None,
            };
            if field.ty.class == Class::Text && self.site.is_in_schema {
                field.ty.kind.charset = Introducer::Utf8.number();
            }
            // A CHECK has only SQLite's functions.
            if self.site.is_in_schema {
                field.ty.form = Form::Plain;
                field.ty.collation = Collation::counting_case(field.ty.is_binary());
            }
        }
        source
    }

    /// A value of the column's type as the column stores it. `strict` refuses a time that the session's zone skips.
    pub fn encoded(&mut self, column: &ColumnDefinition, value: Sql, strict: bool) -> Sql {
        match (column.form, self.zone()) {
            _ if value.is_null() => value,
            (Form::Bytes, _) => compose("CAST({} AS BLOB)", &[&value]),
            (Form::Utc, Some((zone, _))) => self.in_utc(&value).unwrap_or_else(|| {
                let strictly = if strict { ", 1" } else { "" };
                compose("mysql_to_utc({}, {}{})", &[&value, &zone, &strictly])
            }),
            _ => value,
        }
    }

    /// A TIMESTAMP or the time of the statement in UTC. Its local time would be ambiguous in an hour that is repeated.
    pub fn in_utc(&mut self, moment: &Sql) -> Option<Sql> {
        match moment
            .as_parameter()
            .and_then(|at| self.statement.parameters.get(at))
        {
            Some(&Parameter::Now(digits)) => Some(self.bind(Parameter::UtcNow(digits))),
            _ => moment.as_stored().cloned(),
        }
    }

    /// Both sides of a comparison in UTC, if one is a TIMESTAMP that is read in another zone.
    pub(super) fn both_in_utc(&mut self, left: &Typed, right: &Typed) -> Option<(Typed, Typed)> {
        if !(is_zoned(left) || is_zoned(right)) || !are_moments(left, right) {
            return None;
        }
        let (zone, _) = self.zone()?;
        let mut moved = |side: &Typed| match self.in_utc(&side.sql).filter(|_| side.is_day()) {
            Some(sql) => Typed {
                sql,
                bond: Bond::Whole,
                ..side.clone()
            },
            None => {
                let any = Typed::new(Sql::EMPTY, Class::Moment).with_decimals(6);
                let local = self.convert(
                    side,
                    &any,
                    Purpose::Compare(&any.clone().shaped(Shape::Column)),
                );
                Typed::new(
                    compose("mysql_to_utc({}, {})", &[&local, &zone]),
                    Class::Moment,
                )
                .over([side])
            }
        };
        Some((moved(left), moved(right)))
    }
}

/// True for a TIMESTAMP that is read in another zone than UTC.
pub(super) fn is_zoned(value: &Typed) -> bool {
    value.class == Class::Moment && value.sql.as_stored().is_some()
}

/// A parameter of a session in latin1: text, and the bytes that were sent where bytes are wanted.
pub(super) fn in_latin1(parameter: Sql) -> Typed {
    let around = ["mysql_from_latin1(".into(), ")".into()];
    Typed::new(Sql::decoded(&around, parameter), Class::Text).shaped(Shape::Constant)
}
