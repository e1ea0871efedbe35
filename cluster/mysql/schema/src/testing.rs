//! A fixed session, for the tests of the dialect and of the server.

use crate::types::{Context, Definitions, Modes, Moment};

/// Without the strict modes.
pub const MODES: Modes = Modes {
    strict: false,
    no_zero_date: false,
    no_zero_in_date: false,
    only_full_group_by: false,
    ..Modes::DEFAULT
};

/// Midnight UTC on 1 January 2024.
pub const MOMENT: Moment<'static> = Moment {
    now_us: 1_704_067_200_000_000,
    zone_s: 0,
    last_id: 0,
    row_count: 0,
    found_rows: 0,
    connection: 1,
    user: "root@localhost",
    kept: &[],
};

/// A session in the database `app`.
pub fn context(definitions: &Definitions) -> Context<'_> {
    Context {
        database: "app",
        modes: MODES,
        found_rows: false,
        foreign_key_checks: true,
        numbers: &[],
        variables: &[],
        definitions,
    }
}
