//! The command `db migrate` and the node read the names and texts of migration files with these functions.

pub mod directives;
pub mod markers;
pub mod tokens;
pub mod undoing;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The tool whose rules a folder follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum Format {
    Plain,
    Dbmate,
    Drizzle,
    Prisma,
    NpmSqlite,
}

pub const UNDO_WORDS: [&str; 5] = ["down", "downgrade", "undo", "rollback", "revert"];

/// Returns the digits with which a name begins.
pub fn digits_of(name: &str) -> &str {
    let rest = name.trim_start_matches(|it: char| it.is_ascii_digit());
    &name[..name.len() - rest.len()]
}

/// Returns the leading numbers of a name, such as 1 and 2 for `V1.2__a`.
pub fn version_of(name: &str) -> Vec<u64> {
    name.trim_start_matches(['V', 'v'])
        .split(['_', '.', '-', ' ', '('])
        .map_while(|it| it.parse().ok())
        .collect()
}

/// Pads each number, so that 2 sorts before 10. An underscore sorts first, so that `1_a` precedes `1.1_a`.
pub fn padded(name: &str) -> Vec<u8> {
    let (name, mut key) = (name.replace('_', " "), Vec::new());
    for run in name
        .as_bytes()
        .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit())
    {
        if run[0].is_ascii_digit() {
            key.resize(key.len() + 32_usize.saturating_sub(run.len()), b'0');
        }
        key.extend_from_slice(run);
    }
    key
}
