//! What a committed state holds, in a few numbers: a copy that has the same holds the same rows.
//!
//! The numbers are those that nodes compare: a digest of each table, read from its rows and not from an index, one of
//! the schema, and one of the final values.

mod proof;

use crate::change::Seq;
use crate::checks::catalogue::catalogue;
use crate::checks::digest::{RangeDigest, RangeLimits, digest_next, last_rowid};
use crate::error::{Error, Result};
use crate::log::view::ReadView;

pub use proof::Proof;

/// Of one position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fingerprint {
    /// The position.
    pub position: Seq,
    /// When it was committed; see [`ReadView::committed_ms`].
    pub committed_ms: i64,
    /// Hash of every object in its normal form.
    pub schema: u128,
    /// Hash of counters and of the two numbers in the header.
    pub finals: u128,
    /// Every user table with its rows, by name.
    pub tables: Vec<(String, RangeDigest)>,
}

impl Fingerprint {
    /// Reads every row of a view's snapshot. Given up between two ranges when `stop` says so.
    pub fn read(view: &mut ReadView<'_>, stop: &dyn Fn() -> bool) -> Result<Self> {
        Self::read_with(view, |view, table| digest_table(view, table, stop))
    }

    fn read_with(
        view: &mut ReadView<'_>,
        mut digest: impl FnMut(&mut ReadView<'_>, &str) -> Result<RangeDigest>,
    ) -> Result<Self> {
        let catalogue = catalogue(view)?;
        let mut tables = Vec::with_capacity(catalogue.tables.len());
        for table in &catalogue.tables {
            let name = &table.shape.name;
            tables.push((name.clone(), digest(view, name)?));
        }
        Ok(Self {
            position: view.head(),
            committed_ms: view.committed_ms()?,
            schema: catalogue.schema_hash,
            finals: catalogue.finals_hash,
            tables,
        })
    }

    /// Rows of all tables.
    pub fn rows(&self) -> u64 {
        self.tables.iter().map(|(_, digest)| digest.rows).sum()
    }

    /// What another state has otherwise; `None` when it holds the same.
    pub fn difference(&self, other: &Self) -> Option<String> {
        if self.position != other.position {
            return Some(format!(
                "it is at position {}, not at {}",
                other.position, self.position
            ));
        }
        if self.schema != other.schema {
            return Some("its schema differs".to_owned());
        }
        if let Some((mine, theirs)) = self.tables.iter().zip(&other.tables).find(|(a, b)| a != b) {
            let how = match (theirs.1.rows, mine.1.rows) {
                (found, expected) if found == expected => "some have other values".to_owned(),
                (found, expected) => format!("{found} instead of {expected}"),
            };
            return Some(format!("the rows of {} differ: {how}", mine.0));
        }
        let same = self.finals == other.finals && self.tables.len() == other.tables.len();
        (!same).then(|| "its counters differ".to_owned())
    }
}

fn digest_table(
    view: &mut ReadView<'_>,
    table: &str,
    stop: &dyn Fn() -> bool,
) -> Result<RangeDigest> {
    let (mut digest, mut after) = (RangeDigest::default(), None);
    let last = last_rowid(view, table)?;
    while after < last {
        if stop() {
            return Err(Error::Closed);
        }
        let end = last.unwrap_or(i64::MAX);
        let (range, more) = digest_next(view, table, after, end, RangeLimits::default())?;
        (digest, after) = (digest.plus(more), range.up_to);
    }
    Ok(digest)
}
