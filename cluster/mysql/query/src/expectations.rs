//! Plans that are right for ordinary values, and stop at others.
//!
//! The engine's NOCASE, and so an index, takes two texts for equal that differ only behind a NUL. Earlier releases
//! stored some datetimes without their fraction. Such values are rare, and to compare them exactly gives up the index.
//! So a statement first runs with the index and passes the values that it relies on through `mysql_expect`. If that
//! fails, the statement has changed nothing, and the server runs it again as [`Variant::Exact`].

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::{OPEN_SCALE, UNEXPECTED};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_values::moments::may_lack_fraction;

use super::Translator;
use super::sql::{Sql, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;

/// The length of a datetime with one digit behind the second.
const WITH_FRACTION_BYTES: usize = 21;

/// Which of a statement's plans to make.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Variant {
    /// It uses indexes, and fails at a value that they hold in the wrong order.
    Usual,
    /// For such values.
    Exact,
    /// [`Self::Usual`] for a strict write that has failed for a warning, perhaps about a value that it does not use.
    Deferring,
    /// [`Self::Exact`] for such a write.
    ExactDeferring,
    /// [`Self::Exact`] for a write that would lose an open scale. It takes the seconds of computed strings for integers,
    /// and fails at a fraction.
    WholeSeconds,
}

impl Variant {
    /// The plan to try after this one has failed with that error, if there is one.
    pub fn after(self, error: &MysqlError) -> Option<Self> {
        let is_refused = error.is(errors::NOT_SUPPORTED_YET);
        let is_unexpected = is_refused && error.message == UNEXPECTED;
        let loses_scale = is_refused && error.message == OPEN_SCALE;
        match self {
            Self::Usual | Self::Exact if loses_scale => Some(Self::WholeSeconds),
            Self::Usual if is_unexpected => Some(Self::Exact),
            Self::Deferring if is_unexpected => Some(Self::ExactDeferring),
            _ => None,
        }
    }
}

impl Translator<'_> {
    /// True for a column that is sorted or grouped as it is stored, so that its index serves.
    pub(super) fn trusts_index(&self, typed: &Typed) -> bool {
        self.statement.variant != Variant::Exact
            && typed.members.is_none()
            && self.is_indexed(typed)
    }

    /// A condition that is true, or fails at a row whose value such a column holds in the wrong order.
    pub(super) fn expectation(&self, column: &Typed) -> Option<Typed> {
        let least = match may_lack_fraction(column) {
            true => WITH_FRACTION_BYTES,
            false => column.needs_folding().then_some(0)?,
        };
        let sql = compose("typeof(mysql_expect({}, {})) <> ''", &[&column.sql, &least]);
        let condition = Typed::new(sql, Class::Integer).bound(Bond::Operator);
        (self.statement.variant == Variant::Usual).then_some(condition)
    }

    /// The same text, which fails if it holds a NUL.
    pub fn without_nul(&self, text: &Typed) -> Typed {
        Typed {
            sql: compose("mysql_expect({}, 0)", &[&text.sql]),
            shape: Shape::Made,
            bond: Bond::Whole,
            origin: None,
            ..text.clone()
        }
    }

    /// MIN or MAX of case-insensitive text. NOCASE is right unless what it finds holds a NUL.
    pub(super) fn extreme_text(&self, text: &Typed, of: impl Fn(Sql) -> Sql) -> Sql {
        if self.statement.variant != Variant::Exact {
            let found = Typed::new(of(text.collated()), Class::Text);
            return self.without_nul(&found).sql;
        }
        // Two pairs that sort as these characters do take their place.
        let replace = |text: &Sql, old: &str, new: &str| {
            compose("mysql_replace({}, char({}), char({}))", &[text, &old, &new])
        };
        let escaped = replace(&replace(&text.sql, "1", "1, 2"), "0", "1, 1");
        let found = of(escaped + Collation::Nocase.clause(false));
        replace(&replace(&found, "1, 1", "0"), "1, 2", "1")
    }
}
