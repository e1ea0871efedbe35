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
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tidegate_engine::activity::{self, Activity, Protocol};
use tidegate_engine::{Params, Value};
use tidegate_mysql_functions::errors;
use tokio::sync::Notify;
use xxhash_rust::xxh3::xxh3_64;

use super::MysqlServer;
use super::planning::Schema;
use super::session::Session;
use tidegate_access::auth::Who;
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{
    DEFINITIONS_TABLE, Mark, MysqlError, Plan, Table, Temporary, create_steps, drop_steps,
};
use tidegate_mysql_wire::reply::Answer;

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
    pub stored: String,
    /// Its definition, while a rollback may have taken it.
    unsettled: Option<Table>,
}

impl Claims {
    fn lock(&self) -> MutexGuard<'_, HashSet<Mark>> {
        self.marks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Claim {
    /// The name of its database.
    pub fn database(&self) -> Option<&str> {
        self.server.name()
    }

    /// True for a table in this server's database.
    pub fn is_of(&self, server: &Arc<MysqlServer>) -> bool {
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

impl Session {
    /// Makes or drops temporary tables.
    pub(super) async fn change_temporary(
        &mut self,
        change: &Temporary,
        (schema, shape, given): (&Schema, &str, &[Value]),
    ) -> Result<Answer, MysqlError> {
        match change {
            Temporary::Create(table) => {
                // Claimed before it exists: no sweep finds it without a claim. With the claim, the plan makes it.
                self.temporary.push(self.claim(&table.name)?);
                let mut made = Box::pin(self.planned_for(schema, shape, given)).await;
                if made.is_ok() && self.is_in_transaction() {
                    made = Box::pin(self.note_unsettled(table.next_id)).await.and(made);
                }
                if made.is_err() {
                    self.temporary.pop();
                }
                return made;
            }
            Temporary::Drop { stored, steps } => {
                if !steps.is_empty() {
                    self.take(&Plan::Run(steps.clone()).into(), &[], None)
                        .await?;
                }
                self.temporary
                    .retain(|claim| !stored.contains(&claim.stored));
            }
        }
        Ok(Answer::NOTHING)
    }

    /// The open transaction has made the newest one, which only it sees. It keeps the write lock from now on.
    async fn note_unsettled(&mut self, next_id: Option<i64>) -> Result<(), MysqlError> {
        let seen = self.definitions_seen().await?;
        if let Some(claim) = self.temporary.last_mut() {
            let table = seen.stored(&claim.stored).cloned();
            claim.unsettled = table.map(|table| Table { next_id, ..table });
        }
        self.transaction.definitions = Some(seen);
        Ok(())
    }

    fn has_unsettled(&self) -> bool {
        self.temporary.iter().any(|it| it.unsettled.is_some())
    }

    /// Between transactions: makes sure of the tables that the last one has made, however it has ended.
    pub(super) async fn settle_temporary(&mut self) -> Result<(), MysqlError> {
        if !self.has_unsettled()
            || self.is_in_transaction()
            || self.lost.is_some()
            || self.read_lock.is_some()
        {
            return Ok(());
        }
        Box::pin(async {
            self.begin_frame().await?;
            let mut settled = self.restore_temporary().await;
            if settled.is_ok() {
                settled = self.run("COMMIT").await;
            }
            self.forget_transaction().await;
            settled
        })
        .await?;
        self.temporary.iter_mut().for_each(|it| it.unsettled = None);
        Ok(())
    }

    /// Makes those again that a rollback has taken, in the open transaction.
    pub(super) async fn restore_temporary(&mut self) -> Result<(), MysqlError> {
        if !self.has_unsettled() {
            return Ok(());
        }
        let (mut seen, mut steps) = (self.definitions_seen().await?, Vec::new());
        for table in self.temporary.iter().filter_map(|it| it.unsettled.as_ref()) {
            if seen.stored(&table.name).is_none() {
                steps.extend(create_steps(table)?);
            }
        }
        if !steps.is_empty() {
            self.run_inside(steps).await?;
            seen = self.definitions_seen().await?;
        }
        self.transaction.definitions = Some(seen);
        Ok(())
    }

    /// The names of its temporary tables in the engine.
    pub(super) fn temporary_names(&self) -> Vec<String> {
        self.temporary
            .iter()
            .map(|own| own.stored.clone())
            .collect()
    }

    fn claim(&self, name: &str) -> Result<Claim, MysqlError> {
        // It would have to write while its lock keeps everybody from that, or in a snapshot.
        if self.is_in_transaction() && (self.read_lock.is_some() || self.is_locked) {
            let what = "CREATE TEMPORARY TABLE under a read lock";
            return Err(MysqlError::unsupported(what));
        }
        if self.temporary.len() + self.temporary_elsewhere.len() >= TABLES_MAX {
            let what = format!("more than {TABLES_MAX} temporary tables in a connection");
            return Err(MysqlError::unsupported(&what));
        }
        Claim::new(&self.server, name)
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
