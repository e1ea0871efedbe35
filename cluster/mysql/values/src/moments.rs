//! The forms in which dates and datetimes are stored as text.

use tidegate_mysql_schema::column_type::Class;

use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};

/// How a value is written; the later, the more it can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Form {
    /// Without a time.
    Date,
    /// With so many digits behind the second.
    Moment(u8),
}

impl Form {
    /// Holds every value.
    pub const LONGEST: Self = Self::Moment(6);

    /// `None` where it is not certain: functions write a fraction when there is one.
    pub fn of(typed: &Typed) -> Option<Self> {
        match (typed.class, &typed.shape) {
            (Class::Date, _) => Some(Self::Date),
            (Class::Moment, Shape::Column | Shape::Constant) => {
                Some(Self::Moment(typed.kind.decimals.min(6)))
            }
            _ => None,
        }
    }

    /// The form in which two sides are compared.
    pub fn between(a: &Typed, b: &Typed) -> Self {
        let ranked = [a, b].map(|side| Some((side.shape == Shape::Column, Self::of(side)?)));
        let best = ranked.into_iter().flatten().max();
        best.map_or(Self::LONGEST, |(_, form)| form)
    }

    /// The characters that follow the date.
    pub fn length(self) -> usize {
        match self {
            Self::Date => 0,
            Self::Moment(0) => 9,
            Self::Moment(digits) => 10 + usize::from(digits),
        }
    }
}

/// True for a column with a fraction: earlier releases stored computed values without it.
pub fn may_lack_fraction(side: &Typed) -> bool {
    side.shape == Shape::Column && side.origin.is_some() && Form::of(side) > Some(Form::Moment(0))
}

/// A datetime of a column with its fraction, whether or not it was stored.
pub fn padded(column: &Typed, value: &Sql) -> Sql {
    let length = Form::of(column).unwrap_or(Form::LONGEST).length();
    compose(
        "substr({value} || '.000000', 1, {})",
        &[&value, &(10 + length)],
    )
}
