//! The functions that can give another value for the same arguments, or have an effect.

use crate::names;

/// Why two calls of a function are not the same as one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Volatility {
    /// It draws random values, which are recorded so that its statement can run again.
    Recorded,
    /// It reads the clock or draws random values where they cannot be recorded.
    Unrecorded,
    /// It reads or changes the state of a MySQL client's statement.
    Stateful,
}

const FUNCTIONS: [(Volatility, &str); 3] = [
    (Volatility::Recorded, "random randomblob"),
    (
        Volatility::Unrecorded,
        "gen_random_uuid uuid4 uuid4_str uuid7 uuid7_str time_now time_since time_until",
    ),
    (
        Volatility::Stateful,
        "mysql_expect mysql_note mysql_noted mysql_assign mysql_variable mysql_variables mysql_try mysql_broken",
    ),
];

impl Volatility {
    /// `None` for a function that gives one value throughout a statement.
    pub fn of(function: &str) -> Option<Self> {
        let lists = |list: &str| list.split(' ').any(|known| names::same(known, function));
        let found = FUNCTIONS.into_iter().find(|(_, list)| lists(list));
        found.map(|(volatility, _)| volatility)
    }
}
