//! Converts the tables that an early release has stored, and names those that need an operator (ADR 205).
//!
//! A conversion is a client's `ALTER TABLE … FORCE`. It is one transaction, so a crash or an error changes nothing.
//!
//! A fork or an import can bring such a table into a named database. There it is only named, because a conversion would
//! set the schema of one tenant apart from those of the others.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_access::auth::{Scope, Who};
use tidegate_engine::builtins::DEFINITIONS_TABLE;
use tidegate_engine::protocol::Protocol;
use tidegate_engine::{Engine, Error, Role, disk};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::upgrade::{EarlyTable, early_table, early_tables};

use crate::{MysqlServer, Script};

/// The members and the disk are asked so often while a conversion waits for them, and the schema is read no more often.
const PERIOD: Duration = Duration::from_millis(500);
/// A pause is so many times as long as the work before it, which may have held the write lock or read a large schema.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// After so many errors that may or may not pass, the next one is final.
const SETBACKS_MAX: u32 = 2;
/// The copy of a table, its new indexes and the log of both take at most so many times the size of the database.
const SPACE_FACTOR: u64 = 4;

/// The tables that remain, by the names of the databases that have any.
pub type EarlyTables = BTreeMap<String, Vec<EarlyTable>>;

#[derive(Default)]
struct Setbacks {
    errors: u32,
    has_lacked_space: bool,
    /// The conversion of each of these tables has failed for the given reason.
    failures: BTreeMap<String, &'static str>,
}

/// Takes the tables of a named database out of the alarm when it is dropped.
struct Named<'a>(&'a MysqlServer);

impl Drop for Named<'_> {
    fn drop(&mut self) {
        publish(self.0, Vec::new());
    }
}

/// Attends to `default` until shutdown begins.
pub async fn convert_early_tables(server: Arc<MysqlServer>) -> Result<(), Infallible> {
    let mut slot = server.front.engine.clone();
    let converting = async {
        loop {
            let engine = slot.opened().await;
            tokio::select! {
                () = attend_patiently(&server, &engine) => {}
                () = slot.closed() => {}
            }
        }
    };
    server.front.stopping.run_until_cancelled(converting).await;
    Ok(())
}

/// Names the tables of a named database, and never returns. The caller must drop it when the database closes.
pub(crate) async fn name_while_open(server: &Arc<MysqlServer>) {
    // The client that has opened the database reads its definitions meanwhile, so they are not read twice.
    tokio::time::sleep(PERIOD).await;
    let _named = Named(server);
    let engine = server.front.engine.clone().opened().await;
    attend_patiently(server, &engine).await;
}

/// Refuses a conversion that nobody has ordered, unless the table is early and has no obstacle in these definitions.
pub(crate) fn require_convertible(name: &str, seen: &Definitions) -> Result<(), MysqlError> {
    let why = match seen.stored(name).and_then(|it| early_table(it, seen)) {
        Some(table) => table.obstacle,
        None => Some("another client has converted or dropped it"),
    };
    why.map_or(Ok(()), |why| {
        Err(MysqlError::of(errors::UNKNOWN_ERROR, why))
    })
}

/// Never returns.
async fn attend_patiently(server: &Arc<MysqlServer>, engine: &Arc<Engine>) {
    while let Err(error) = attend(server, engine).await {
        tracing::debug!(
            error = error.message,
            "early MySQL tables could not be examined"
        );
        tokio::time::sleep(PERIOD).await;
    }
    std::future::pending().await
}

/// Returns when this node is the primary, and the database has no early table. A replica may yet receive some.
async fn attend(server: &Arc<MysqlServer>, engine: &Arc<Engine>) -> Result<(), WireError> {
    let (mut schemas, mut roles) = (engine.schema_changes(), engine.role_changes());
    let (mut has_tried, mut setbacks) = (server.id().is_some(), Setbacks::default());
    loop {
        schemas.mark_unchanged();
        roles.mark_unchanged();
        let (leads, began) = (engine.role() == Role::Primary, Instant::now());
        let tables = remaining(server, engine, &setbacks).await?;
        let mut pause = PERIOD.max(began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
        publish(server, tables.clone());
        let is_due = leads && !has_tried && engine.has_name(DEFINITIONS_TABLE);
        if is_due {
            let began = Instant::now();
            has_tried = engine.off_thread(Engine::has_tried_mysql_tables).await?
                || convert(server, engine, &tables, &mut setbacks).await?;
            if !has_tried {
                pause = pause.max(began.elapsed() * PAUSE_FACTOR);
            }
        }
        if leads && tables.is_empty() {
            return Ok(());
        }
        if !is_due {
            tokio::select! {
                _ = schemas.changed() => {}
                _ = roles.changed() => {}
            }
        }
        tokio::time::sleep(pause).await;
    }
}

async fn remaining(
    server: &MysqlServer,
    engine: &Arc<Engine>,
    setbacks: &Setbacks,
) -> Result<Vec<EarlyTable>, WireError> {
    if !engine.has_name(DEFINITIONS_TABLE) {
        return Ok(Vec::new());
    }
    let mut tables = early_tables(&*server.plans.definitions(engine).await?);
    for table in &mut tables {
        table.obstacle = table
            .obstacle
            .or(setbacks.failures.get(&table.name).copied());
    }
    Ok(tables)
}

fn publish(server: &MysqlServer, tables: Vec<EarlyTable>) {
    let database = server.name().unwrap_or_default();
    server.early_tables.send_modify(|all| {
        match tables.is_empty() {
            true => all.remove(database),
            false => all.insert(database.to_owned(), tables),
        };
    });
}

/// Returns false if the attempt must be repeated, because the cluster or the disk could not take it at the moment.
async fn convert(
    server: &Arc<MysqlServer>,
    engine: &Arc<Engine>,
    tables: &[EarlyTable],
    setbacks: &mut Setbacks,
) -> Result<bool, WireError> {
    let is_upgraded = |it: &Engine| it.require_members(Protocol::V6, "a conversion");
    if !tables.is_empty() && engine.off_thread(is_upgraded).await.is_err() {
        return Ok(false);
    }
    for EarlyTable { name, .. } in tables.iter().filter(|it| it.obstacle.is_none()) {
        if !engine.off_thread(has_space).await? {
            if !std::mem::replace(&mut setbacks.has_lacked_space, true) {
                tracing::warn!(
                    "early MySQL tables are converted once the free disk space is {SPACE_FACTOR} times the database's size"
                );
            }
            return Ok(false);
        }
        match force(server, name).await {
            Ok(()) => tracing::info!(table = name, "converted a MySQL table of an early release"),
            Err(error) if is_passing(&error) => return Ok(false),
            Err(error) if may_pass(&error) && setbacks.errors < SETBACKS_MAX => {
                setbacks.errors += 1;
                return Ok(false);
            }
            Err(error) => {
                tracing::warn!(
                    table = name,
                    error = error.message,
                    "a MySQL table of an early release stays as it is"
                );
                setbacks.failures.insert(name.clone(), reason(&error));
            }
        }
    }
    engine.off_thread(Engine::note_mysql_tables_tried).await?;
    Ok(true)
}

async fn force(server: &Arc<MysqlServer>, table: &str) -> Result<(), MysqlError> {
    let mut script = Box::pin(Script::open(
        server.clone(),
        Who::ANYBODY,
        Scope::ALL,
        server.default_name(),
    ))
    .await?;
    let outcome = Box::pin(script.convert(table)).await;
    script.close().await;
    outcome
}

/// Returns whether the error comes from a change of roles, from absent replicas or from a client's locks.
fn is_passing(error: &MysqlError) -> bool {
    error.is(errors::LOCK_WAIT_TIMEOUT) || error.is(errors::SERVER_SHUTDOWN)
}

/// Returns whether the error may come from a lapsed lease, but also from a table that is too large.
fn may_pass(error: &MysqlError) -> bool {
    error.is(errors::LOCK_DEADLOCK) || error.is(errors::RECORD_FILE_FULL)
}

/// Describes a failure for the alarm, which must not show the values of rows.
fn reason(error: &MysqlError) -> &'static str {
    match error.code() {
        errors::DUP_ENTRY => {
            "rows would collide in a key, and CHECK TABLE … FOR UPGRADE lists them"
        }
        errors::CHECK_CONSTRAINT_VIOLATED => "rows break a CHECK, and CHECK TABLE lists them",
        errors::NO_REFERENCED_ROW => {
            "rows lack their parent, and PRAGMA foreign_key_check lists them"
        }
        _ => "its conversion has failed, and the log of the primary says why",
    }
}

fn has_space(engine: &Engine) -> Result<bool, Error> {
    let store = engine.store();
    let bytes = std::fs::metadata(store.database_path())?.len() + store.log_bytes();
    match disk::require_space(store.dir(), bytes.saturating_mul(SPACE_FACTOR)) {
        Err(Error::NoSpace(_)) => Ok(false),
        checked => checked.map(|()| true),
    }
}
