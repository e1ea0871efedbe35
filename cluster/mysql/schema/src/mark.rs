//! Under which name a temporary table is stored: a mark, then what its client calls it.

use std::fmt;

use tidegate_sql::names::MYSQL_TEMPORARY as PREFIX;

/// Sets one temporary table apart from all others, and says who has to drop it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Mark {
    /// Hash of the name of the node that its client is connected to.
    pub node: u64,
    /// When it was made, in seconds since 1970.
    pub made_s: u64,
    /// Random, so that a node that starts again takes no name twice.
    pub nonce: u64,
}

impl Mark {
    /// The mark of a stored name and what stands behind it; `None` for a table that lasts.
    pub fn read(stored: &str) -> Option<(Self, &str)> {
        let mut parts = stored.strip_prefix(PREFIX)?.splitn(4, '_');
        let mut number = || {
            let digits = parts.next().filter(|digits| digits.len() == 16)?;
            u64::from_str_radix(digits, 16).ok()
        };
        let mark = Self {
            node: number()?,
            made_s: number()?,
            nonce: number()?,
        };
        Some((mark, parts.next()?))
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{PREFIX}{:016x}_{:016x}_{:016x}_",
            self.node, self.made_s, self.nonce
        )
    }
}

/// What a client calls the table that is stored under this name.
pub fn called(stored: &str) -> &str {
    Mark::read(stored).map_or(stored, |(_, name)| name)
}

/// True for the stored name of a temporary table.
pub fn is_temporary(stored: &str) -> bool {
    Mark::read(stored).is_some()
}
