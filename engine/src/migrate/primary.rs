//! The work of the migrations that a primary runs beside its clients.

use std::sync::Arc;

pub use super::corrections::Corrected;
use super::{Migration, triggers};
use crate::engine::Engine;
use crate::error::Result;
use crate::log::meta;

/// This blocks.
pub type Work<T> = fn(&Engine) -> Result<T>;

/// A rebuild of indexes, during which writes wait.
pub struct Rebuild {
    /// Returns the names that it is due for.
    pub due: Work<Vec<String>>,
    /// It waits until every member has this node's collation data.
    pub awaits_members: bool,
    pub take: Work<Corrected>,
}

/// Runs a migration of the stage `InTerm`.
pub async fn run(migration: Migration, engine: &Arc<Engine>) -> Result<()> {
    match migration {
        Migration::ForeignWords => engine.off_thread(Engine::drop_foreign_words).await,
        Migration::Triggers => triggers::renew(engine).await,
        Migration::Tables => engine.off_thread(Engine::renew_tables).await.map(drop),
        other => unreachable!("{other:?} is of another stage"),
    }
}

/// Returns the work of a migration of the stage `WhenDue`.
pub fn rebuild(migration: Migration) -> Rebuild {
    match migration {
        Migration::Functions => Rebuild {
            due: Engine::held_functions,
            awaits_members: false,
            take: Engine::correct_functions,
        },
        Migration::Keys => Rebuild {
            due: Engine::outdated_keys,
            awaits_members: true,
            take: Engine::renew_keys,
        },
        other => unreachable!("{other:?} is of another stage"),
    }
}

impl Engine {
    /// Returns whether this node has tried to convert the MySQL tables of early releases. Blocks.
    pub fn has_tried_mysql_tables(&self) -> Result<bool> {
        let _pass = self.store().gate().enter();
        meta::has_tried_mysql_tables(&mut *self.store().kept_reader()?)
    }

    /// Notes on a primary that it has. A conversion that fails then holds up the writes only once, and a table that a
    /// dump makes loose later stays so. Blocks.
    pub fn note_mysql_tables_tried(&self) -> Result<()> {
        self.with_own_connection(|_, shared| {
            shared
                .store
                .internal()?
                .in_transaction(meta::note_mysql_tables_tried)
        })
    }
}
