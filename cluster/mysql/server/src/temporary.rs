//! Temporary tables: ordinary ones, under names that only their connection is led to.
//!
//! The engine's own would live in one of its connections, which sessions share, and on one node, while a client
//! reads here and writes on the primary. So a temporary table is logged, copied and compared like any other.
//!
//! A session holds a [`Claim`] for each. However the session ends, its claims go with it, and [`sweep`] drops
//! what this node has made and nobody claims. A node that starts has no claims, so the same clears up after a crash.
//!
//! In MySQL a rollback takes the rows of a temporary table, and leaves the table. Here one that is made in a transaction
//! is a part of it, and is made again after a rollback, before the session can miss it.

use std::collections::HashSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::{Mutex, MutexGuard};
use tidegate_access::auth::Who;
use tidegate_engine::activity::{Activity, Protocol};
use tidegate_engine::{Params, activity};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{
    DEFINITIONS_TABLE, Definitions, Mark, MysqlError, Step, Table, create_steps, drop_steps,
};
use tidegate_mysql_functions::errors;
use tokio::sync::Notify;
use xxhash_rust::xxh3::xxh3_64;

use super::MysqlServer;

/// Of one connection; one more is refused.
const TABLES_MAX: usize = 64;
/// An older table is dropped by any node, claimed or not: its own may never come back.
const AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// Dropped in one transaction, during which nobody else writes.
const SWEPT_AT_ONCE: usize = 64;
/// Between two sweeps that no session has asked for.
const SWEEP_EVERY: Duration = Duration::from_secs(30);
/// After a sweep that failed, mostly for want of a primary.
const AGAIN_AFTER: Duration = Duration::from_secs(1);

/// The temporary tables that this node's sessions use.
#[derive(Default)]
pub struct Claims {
    marks: Mutex<HashSet<Mark>>,
    released: Notify,
}

/// Keeps one table from being swept.
pub struct Claim {
    server: Arc<MysqlServer>,
    mark: Mark,
    /// The table's name in the engine.
    stored: String,
    /// Its definition, while a rollback may have taken it.
    unsettled: Option<Table>,
}

/// The temporary tables of one session.
#[derive(Default)]
pub(crate) struct TemporaryTables {
    /// Those in its present database.
    here: Vec<Claim>,
    elsewhere: Vec<Claim>,
    /// The last one that the open transaction has made and dropped. A sweep can see it only after the commit.
    uncommitted: Option<Claim>,
}

impl TemporaryTables {
    pub fn here(&self) -> &[Claim] {
        &self.here
    }

    pub fn all(&self) -> impl Iterator<Item = &Claim> {
        self.here.iter().chain(&self.elsewhere)
    }

    /// Returns the engine's names of those in its present database.
    pub fn names(&self) -> Vec<String> {
        self.here.iter().map(|own| own.stored.clone()).collect()
    }

    pub fn claim(&mut self, server: &Arc<MysqlServer>, name: &str) -> Result<(), MysqlError> {
        if self.all().count() >= TABLES_MAX {
            let what = format!("more than {TABLES_MAX} temporary tables in a connection");
            return Err(MysqlError::unsupported(&what));
        }
        self.here.push(Claim::new(server, name)?);
        Ok(())
    }

    /// Gives up the newest claim.
    pub fn drop_newest(&mut self) {
        self.here.pop();
    }

    /// Gives up the claims in its present database whose stored names are meant.
    pub fn drop_where(&mut self, is_meant: impl Fn(&String) -> bool) {
        for claim in self.here.extract_if(.., |claim| is_meant(&claim.stored)) {
            if claim.unsettled.is_some() {
                self.uncommitted = Some(claim);
            }
        }
    }

    /// Asks for a sweep of the tables that the last transaction has made and dropped.
    pub fn release_uncommitted(&mut self) {
        self.uncommitted = None;
    }

    /// Returns false if it had tables in an earlier database of this name. Those hid tables of the same names, which
    /// its next statement would now change.
    pub fn change_database(&mut self, server: &Arc<MysqlServer>) -> bool {
        self.elsewhere.append(&mut self.here);
        self.here = self
            .elsewhere
            .extract_if(.., |claim| claim.is_of(server))
            .collect();
        self.elsewhere
            .iter()
            .all(|claim| claim.database() != server.name())
    }

    /// Keeps the definition of the newest table, which a rollback may take.
    pub fn note_unsettled(&mut self, seen: &Definitions, next_id: Option<i64>) {
        if let Some(claim) = self.here.last_mut() {
            let table = seen.stored(&claim.stored).cloned();
            claim.unsettled = table.map(|table| Table { next_id, ..table });
        }
    }

    pub fn has_unsettled(&self) -> bool {
        self.here.iter().any(|it| it.unsettled.is_some())
    }

    pub fn note_settled(&mut self) {
        for claim in &mut self.here {
            claim.unsettled = None;
        }
    }

    /// Returns the steps that make the unsettled tables which these definitions lack.
    pub fn restoring_steps(&self, seen: &Definitions) -> Result<Vec<Step>, MysqlError> {
        let mut steps = Vec::new();
        for table in self.here.iter().filter_map(|it| it.unsettled.as_ref()) {
            if seen.stored(&table.name).is_none() {
                steps.extend(create_steps(table)?);
            }
        }
        Ok(steps)
    }
}

impl Claims {
    fn lock(&self) -> MutexGuard<'_, HashSet<Mark>> {
        self.marks.lock()
    }
}

impl Claim {
    /// The name of its database.
    pub fn database(&self) -> Option<&str> {
        self.server.name()
    }

    /// True for a table in this server's database.
    fn is_of(&self, server: &Arc<MysqlServer>) -> bool {
        Arc::ptr_eq(&self.server, server)
    }

    fn new(server: &Arc<MysqlServer>, name: &str) -> Result<Self, MysqlError> {
        let nonce = getrandom::u64().map_err(|error| {
            MysqlError::of(
                errors::UNKNOWN_ERROR,
                format!("cannot generate random numbers: {error}"),
            )
        })?;
        let mark = Mark {
            node: node_of(server),
            made_s: now_s(),
            nonce,
        };
        server.claims.lock().insert(mark);
        Ok(Self {
            server: server.clone(),
            mark,
            stored: format!("{mark}{name}"),
            unsettled: None,
        })
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.server.claims.lock().remove(&self.mark);
        self.server.claims.released.notify_one();
    }
}

/// Drops temporary tables that were left, until shutdown begins.
pub async fn sweep(server: Arc<MysqlServer>) -> Result<(), Infallible> {
    let mut engine = server.front.engine.clone();
    let sweeping = async {
        loop {
            drop(engine.opened().await);
            let swept = tokio::select! {
                swept = sweep_once(&server) => swept,
                () = engine.closed() => continue,
            };
            match swept {
                Ok(()) => {
                    tokio::time::timeout(SWEEP_EVERY, server.claims.released.notified())
                        .await
                        .ok();
                }
                Err(error) => {
                    tracing::debug!(
                        error = error.message,
                        "leftover temporary tables could not be removed"
                    );
                    tokio::time::sleep(AGAIN_AFTER).await;
                }
            }
        }
    };
    tokio::select! {
        never = sweeping => never,
        () = server.front.stopping.cancelled() => Ok(()),
    }
}

async fn sweep_once(server: &MysqlServer) -> Result<(), WireError> {
    let mut session = server.front.open_session(&Who::ANYBODY)?;
    let sql = "SELECT name FROM sqlite_schema WHERE type = 'table'";
    let tables = session.execute(sql, Params::default(), true).await?;
    let names = tables.rows.iter().filter_map(|row| row.first()?.as_text());
    let is_kept = names.clone().any(|name| name == DEFINITIONS_TABLE);
    let left: Vec<&str> = names.filter(|name| is_left(server, name)).collect();
    for names in left.chunks(SWEPT_AT_ONCE) {
        let drops: Vec<String> = drop_steps(names, is_kept)
            .into_iter()
            .map(|step| step.sql)
            .collect();
        let script = format!("BEGIN IMMEDIATE; {}; COMMIT", drops.join("; "));
        // Beside stored programs, only a session of this protocol may delete definitions.
        session.set_activity(Activity::new(activity::Client {
            protocol: Protocol::Mysql,
            ..activity::Client::default()
        }));
        session.execute_script(&script).await?;
    }
    Ok(())
}

fn is_left(server: &MysqlServer, stored: &str) -> bool {
    Mark::read(stored).is_some_and(|(mark, _)| {
        let is_old = now_s().saturating_sub(mark.made_s) > AGE_MAX.as_secs();
        is_old || (mark.node == node_of(server) && !server.claims.lock().contains(&mark))
    })
}

fn node_of(server: &MysqlServer) -> u64 {
    xxh3_64(server.front.status.borrow().node.as_bytes())
}

fn now_s() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.unwrap_or_default().as_secs()
}
