//! The oldest release that can open a database and serve it (ADR 433).

use std::path::Path;

use crate::disk::DATABASE_FILE;
use crate::engine::Engine;
use crate::log::meta;
use crate::names::META_TABLE;
use crate::sqlite_file::{Pages, Record, tree};
use crate::sums::guard::Guard;

/// What data needs of a release. Each need includes those before it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Need {
    /// Every release can open the data.
    Nothing,
    /// The schema has this feature (ADR 225).
    SchemaFeature(&'static str),
    /// Named databases are enabled.
    Databases,
    /// The catalog has an account or an erasure (ADR 385).
    Accounts,
    /// The database has had a duty of the MySQL listener (ADR 390). This is its subject, if that is known.
    Duty(Option<String>),
}

impl Need {
    /// Returns the version of the oldest release that meets it.
    pub fn release(&self) -> &'static str {
        match self {
            Self::Nothing => "0.1.0",
            Self::SchemaFeature(_) => "0.2.0",
            Self::Databases => "0.3.0",
            Self::Accounts | Self::Duty(_) => "0.4.0",
        }
    }

    /// Says what excludes the releases before that one. It names nothing of the user's, because probes need no token.
    pub fn reason(&self) -> Option<&'static str> {
        Some(match self {
            Self::Nothing => return None,
            Self::SchemaFeature(feature) => feature,
            Self::Databases => "named databases",
            Self::Accounts => "tokens, settings, a suspension or an erasure of a named database",
            Self::Duty(_) => {
                "a stored program, computed default, invisible or spatial column, or CHECK of MySQL"
            }
        })
    }
}

impl Engine {
    /// Returns what this database needs. This touches no file.
    #[doc(hidden)]
    pub fn need(&self) -> Need {
        match self.shared().facts.duty() {
            Some(subject) => Need::Duty(subject.clone()),
            None if *self.has_databases().borrow() => Need::Databases,
            None => (self.new_schema_feature()).map_or(Need::Nothing, Need::SchemaFeature),
        }
    }
}

/// Tells whether a closed database has had a duty, without the cost of opening it. The answer is `None` if the database is
/// still open or cannot be read. Blocks.
pub fn has_duties(dir: &Path) -> Option<bool> {
    let path = dir.join(DATABASE_FILE);
    if Guard::of(&path).is_some() {
        return None;
    }
    let pages = Pages::open(&path).ok()?;
    let rows = tree::rows(&pages, tree::root_of(&pages, META_TABLE).ok()??).ok()?;
    let mut records = rows.iter().filter_map(|(_, it)| Record::parse(it).ok());
    let format = records.find(|it| it.text(0).as_deref() == Some(meta::FORMAT))?;
    Some(format.integer(1)? >= meta::FORMAT_WITH_DUTIES)
}
