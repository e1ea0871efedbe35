//! What a mirror, the file that embedded replicas download, needs of its database. `tidegate-sync` writes that file.

mod generations;
mod objects;
mod portable;

pub use generations::Generations;
pub use objects::{Contents, Schema, Table};
pub use portable::Definition;

use crate::batch::finals::{self, HeaderValues, Sequence};
use crate::change::Seq;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::view::ReadView;

impl Engine {
    /// True if the newest schema has an FTS5 table that a mirror can show.
    pub fn has_search_tables(&self) -> bool {
        let facts = self.shared().facts.get();
        facts
            .of_gate()
            .search_tables()
            .any(|it| objects::is_shared(&it.name))
    }

    /// Waits until this position is acknowledged. An error unless this node is still the primary then.
    pub async fn confirm_as_primary(&self, position: Seq) -> Result<()> {
        self.shared().check_writable()?;
        if !self.wait_held(position).await {
            let why = "the newest changes are not yet on as many replicas as cluster.ack requires; try again";
            return Err(Error::NotEnoughReplicas(why.to_owned()));
        }
        self.shared().check_writable()
    }
}

impl ReadView<'_> {
    /// The counters of AUTOINCREMENT, and the user's numbers in the header.
    pub fn counters(&mut self) -> Result<(Vec<Sequence>, HeaderValues)> {
        self.with(|it| Ok((finals::read_sequences(it)?, finals::read_header(it)?)))
    }

    /// Changes with the schema.
    pub fn schema_version(&mut self) -> Result<i64> {
        self.with(|it| it.schema_version())
    }
}
