//! Converts the tables that an early release has stored, and names those that need an operator (ADR 205).
//!
//! A conversion is a client's `ALTER TABLE … FORCE`. It is one transaction, so a crash or an error changes nothing.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_access::auth::{Scope, Who};
use tidegate_engine::builtins::DEFINITIONS_TABLE;
use tidegate_engine::protocol::Protocol;
use tidegate_engine::{Engine, Error, Role, disk};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::upgrade::{EarlyTable, early_tables};
use tokio::sync::watch;

use crate::{MysqlServer, Script};

/// The role, the members and the schema are looked at so often.
const PERIOD: Duration = Duration::from_millis(500);
/// A pause is so many times as long as the work before it, which may have held the write lock or read a large schema.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// After so many errors that may or may not pass, the next one is final.
const SETBACKS_MAX: u32 = 2;
/// The copy of a table, its new indexes and the log of both take at most so many times the size of the database.
const SPACE_FACTOR: u64 = 4;

#[derive(Default)]
struct Setbacks {
    errors: u32,
    has_lacked_space: bool,
}

/// Runs until shutdown begins. `left` holds the tables that this node does not convert by itself.
pub async fn convert_early_tables(
    server: Arc<MysqlServer>,
    left: watch::Sender<Vec<EarlyTable>>,
) -> Result<(), Infallible> {
    let mut slot = server.front.engine.clone();
    let converting = async {
        loop {
            let engine = slot.opened().await;
            let attending = async {
                while let Err(error) = attend(&server, &engine, &left).await {
                    tracing::debug!(
                        error = error.message,
                        "early MySQL tables could not be examined"
                    );
                    tokio::time::sleep(PERIOD).await;
                }
                std::future::pending().await
            };
            tokio::select! {
                () = attending => {}
                () = slot.closed() => {}
            }
        }
    };
    server.front.stopping.run_until_cancelled(converting).await;
    Ok(())
}

/// Returns when this node is the primary, and the database has no early table. A replica may yet receive some.
async fn attend(
    server: &Arc<MysqlServer>,
    engine: &Arc<Engine>,
    left: &watch::Sender<Vec<EarlyTable>>,
) -> Result<(), WireError> {
    let (mut has_tried, mut setbacks) = (false, Setbacks::default());
    let (mut examined, mut next) = (None, Instant::now());
    loop {
        let (leads, version) = (engine.role() == Role::Primary, engine.schema_version());
        let began = Instant::now();
        if examined != Some(version) {
            let tables = match engine.has_name(DEFINITIONS_TABLE) {
                true => early_tables(&*server.plans.definitions(engine).await?),
                false => Vec::new(),
            };
            left.send_replace(tables);
            examined = Some(version);
        }
        let pause = PERIOD.max(began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
        if leads && left.borrow().is_empty() {
            let has_tables = engine.has_name(DEFINITIONS_TABLE);
            if has_tables && !engine.off_thread(Engine::has_tried_mysql_tables).await? {
                engine.off_thread(Engine::note_mysql_tables_tried).await?;
            }
            return Ok(());
        }
        if leads && !has_tried && next <= Instant::now() {
            has_tried = engine.off_thread(Engine::has_tried_mysql_tables).await?;
            let is_upgraded = |it: &Engine| it.require_members(Protocol::V6, "a conversion");
            if !has_tried && engine.off_thread(is_upgraded).await.is_ok() {
                let (tables, began) = (left.borrow().clone(), Instant::now());
                has_tried = convert(server, engine, &tables, &mut setbacks).await?;
                next = Instant::now() + began.elapsed() * PAUSE_FACTOR;
            }
        }
        tokio::time::sleep(pause).await;
    }
}

/// Returns false if the attempt must be repeated, because the cluster or the disk could not take it at the moment.
async fn convert(
    server: &Arc<MysqlServer>,
    engine: &Arc<Engine>,
    tables: &[EarlyTable],
    setbacks: &mut Setbacks,
) -> Result<bool, WireError> {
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
    let outcome = Box::pin(script.run(&format!("ALTER TABLE {} FORCE", quote_name(table)))).await;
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

fn has_space(engine: &Engine) -> Result<bool, Error> {
    let store = engine.store();
    let bytes = std::fs::metadata(store.database_path())?.len() + store.log_bytes();
    Ok(disk::space(store.dir())?.free_bytes / SPACE_FACTOR > bytes)
}
