//! The oldest release that can open a database and serve it (ADR 433).

use std::path::Path;

use crate::disk::DATABASE_FILE;
use crate::engine::Engine;
use crate::log::meta::{self, Format};
use crate::names::META_TABLE;
use crate::protocol::Protocol;
use crate::sqlite_file::{Pages, Record, tree};
use crate::sums::guard::Guard;

impl Engine {
    /// Returns the protocol that this database needs, which is at least the floor. This touches no file.
    pub fn needed_protocol(&self) -> Protocol {
        self.shared().facts.needed_protocol()
    }
}

/// Returns the protocol that a closed database needs, without the cost of opening it. The answer is `None` if the
/// database is still open or cannot be read. Blocks.
pub fn needed_protocol(dir: &Path) -> Option<Protocol> {
    let path = dir.join(DATABASE_FILE);
    if Guard::of(&path).is_some() {
        return None;
    }
    let pages = Pages::open(&path).ok()?;
    let rows = tree::rows(&pages, tree::root_of(&pages, META_TABLE).ok()??).ok()?;
    let mut records = rows.iter().filter_map(|(_, it)| Record::parse(it).ok());
    let format = records.find(|it| it.text(0).as_deref() == Some(meta::FORMAT))?;
    Some(Format::parse(format.integer(1)?)?.needs)
}
