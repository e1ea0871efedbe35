//! The repairs of what earlier releases have stored, in the order in which they run.
//!
//! Several of them also serve imported files and restored archives, so none can be deleted. A crash at any point
//! leaves a database that opens, and the migration then runs again.

pub(crate) mod corrections;
mod short_rows;
mod triggers;

use std::pin::Pin;
use std::sync::Arc;

pub use corrections::Corrected;

use crate::adapter::Connection;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::logged::Ledger;
use crate::log::meta;
use crate::schema::declared;
use crate::store::Store;
use crate::threads::commit::{CommitFailure, commit};

/// This blocks, and runs on a primary.
pub type Work<T> = fn(&Engine) -> Result<T>;
type Statements = fn(Arc<Engine>) -> Pin<Box<dyn Future<Output = Result<()>> + Send>>;

pub struct Migration {
    /// The log calls what is repaired by these words.
    pub name: &'static str,
    pub run: Run,
}

/// Who runs a migration, and when.
pub enum Run {
    /// Every node, as it opens the file. [`Store`] calls it, because the engine must not have the file open.
    OnFile,
    /// Every node, on its own copy, before it serves. The result is false if the repair must wait for disk space.
    AtOpening(fn(&mut Connection) -> Result<bool>),
    /// A primary, before it takes writes. The result is the number of rows that it has written, which replicate.
    BeforeWrites(fn(&mut Connection) -> Result<u64>),
    /// A primary, once in its term, beside its clients. It replicates.
    InTerm(Work<()>),
    /// Likewise, by statements of a session. It is repeated after a [`Rebuild`], since an upsert names its index.
    ByStatements(Statements),
    /// A primary, whenever the schema has changed. It replicates.
    WhenDue(Rebuild),
    /// The MySQL server of a primary, once every member runs 0.6.0. It replicates.
    ByMysqlServer,
}

/// A rebuild of indexes, during which writes wait.
pub struct Rebuild {
    /// Returns the names that it is due for.
    pub due: Work<Vec<String>>,
    /// It waits until every member has this node's collation data.
    pub awaits_members: bool,
    pub take: Work<Corrected>,
}

/// The comment on each row names the mark that says it is done.
pub static MIGRATIONS: [Migration; 12] = [
    // The schema table has no name with capitals, and no trigger under another name. See `schema::spelling`.
    Migration {
        name: "the names in the schema table",
        run: Run::OnFile,
    },
    // The internal tables exist.
    Migration {
        name: "the internal tables",
        run: Run::AtOpening(|connection| Store::prepare_internal_tables(connection).map(|()| true)),
    },
    // `_tidegate_names` has a row for each name that was declared with a capital.
    Migration {
        name: "the declared names",
        run: Run::AtOpening(complete_names),
    },
    // The row `weights` of `_tidegate_meta` names this build's collation data.
    Migration {
        name: "this copy's indexes of collation keys",
        run: Run::AtOpening(|connection| {
            corrections::weights::adopt_weights(connection).map(|()| true)
        }),
    },
    // The row `indexes_checked` names the previous opening. See `corrections::recheck`.
    Migration {
        name: "the indexes that another build has written",
        run: Run::OnFile,
    },
    // The row `defaults_filled` holds a digest of the tables' texts.
    Migration {
        name: "the rows that lack added columns",
        run: Run::BeforeWrites(short_rows::fill),
    },
    // No FULLTEXT index has the words of another build.
    Migration {
        name: "the FULLTEXT indexes of another build",
        run: Run::InTerm(Engine::drop_foreign_words),
    },
    // Each trigger is stored as the gate would store it today.
    Migration {
        name: "the triggers of an earlier release",
        run: Run::ByStatements(|engine| Box::pin(triggers::renew(engine))),
    },
    // No definition has an arrow that the engine misreads, or the former name of its table.
    Migration {
        name: "the tables of an earlier release",
        run: Run::InTerm(|engine| engine.renew_tables().map(drop)),
    },
    // The table `names::CORRECTED_TABLE` exists (ADR 300).
    Migration {
        name: "the indexes on functions with the results of release 0.2.0",
        run: Run::WhenDue(Rebuild {
            due: Engine::held_functions,
            awaits_members: false,
            take: Engine::correct_functions,
        }),
    },
    // The name of each such index has this build's fingerprint (ADR 312).
    Migration {
        name: "the indexes with outdated collation keys",
        run: Run::WhenDue(Rebuild {
            due: Engine::outdated_keys,
            awaits_members: true,
            take: Engine::renew_keys,
        }),
    },
    // Each column has the mark of its form (ADR 205), or else the row `mysql_tables_tried` exists.
    Migration {
        name: "the MySQL tables of an early release",
        run: Run::ByMysqlServer,
    },
];

/// Runs the migrations of an opening. Returns false if one must run again at the next.
pub(crate) fn at_opening(connection: &mut Connection) -> Result<bool> {
    let mut is_complete = true;
    for migration in &MIGRATIONS {
        if let Run::AtOpening(run) = migration.run {
            is_complete &= run(connection)?;
        }
    }
    Ok(is_complete)
}

/// Runs the migrations of a node that is about to take writes, on a capturing connection. Returns the rows written.
pub(crate) fn before_writes(connection: &mut Connection) -> Result<u64> {
    let mut all = 0;
    for Migration { name, run } in &MIGRATIONS {
        if let Run::BeforeWrites(run) = run
            && let rows @ 1.. = run(connection)?
        {
            tracing::info!(rows, "repaired {name}");
            all += rows;
        }
    }
    Ok(all)
}

/// Reads go on after a restart on a full disk. The names are then completed at the next.
fn complete_names(connection: &mut Connection) -> Result<bool> {
    match declared::complete(connection) {
        Err(Error::NoSpace(message)) => {
            tracing::warn!(%message, "no disk space to record declared names: some are shown in lower case");
            Ok(false)
        }
        outcome => outcome.map(|()| true),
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
