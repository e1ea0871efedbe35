//! The TEMP tables of a Hrana stream, and the claims and the sweep that MySQL's temporary tables share with them (ADR 229).
//!
//! They are ordinary, replicated tables, because a client of a replica reads there and writes on the primary. Their
//! names begin with a prefix that only their session knows. It holds a claim on that prefix until it ends, however it
//! ends, and [`sweep_temporary`] drops the tables of this node that have no claim. That also clears up after a crash.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tidegate_engine::ErrorCode;
use tidegate_engine::activity::Protocol;
use tidegate_engine::builtins::DEFINITIONS_TABLE;
use tidegate_engine::result::{Params, ResultSet};
use tidegate_engine::session::SessionState;
use tidegate_engine::statement_gate::Kind;
use tidegate_engine::statement_gate::temporary::{Temporary, creates_table};
use tidegate_engine::{Engine, StatementOptions, Value, clock, names, parsing};
use tidegate_node::mounted::EngineSlot;
use xxhash_rust::xxh3::xxh3_64;

use super::{Forwarder, Session};
use crate::error::WireError;

/// Tables and indexes of one stream.
const OBJECTS_MAX: usize = 256;
/// An older table is dropped by any node, claimed or not: its own may never come back.
const AGE_MAX: Duration = Duration::from_secs(24 * 60 * 60);
const SWEEP_EVERY: Duration = Duration::from_secs(1);
/// So many tables are dropped in one transaction, during which nobody else writes.
const SWEPT_AT_ONCE: usize = 64;
/// Hexadecimal digits of each number in a prefix: the hash of the node's name, the time in seconds, a nonce.
const DIGITS: usize = 16;

/// The prefixes of this process's sessions, each with the id of its named database. A fork has the tables but no claim.
static CLAIMS: Mutex<BTreeSet<(Option<String>, String)>> = Mutex::new(BTreeSet::new());

/// The tables whose names begin with its prefix are not swept while this exists.
pub struct Claim {
    database: Option<String>,
    prefix: String,
}

impl Claim {
    pub(crate) fn new(way: Option<&Forwarder>, protocol: Protocol) -> Result<Self, WireError> {
        let nonce = getrandom::u64().map_err(|error| {
            WireError::new(
                ErrorCode::Error,
                format!("cannot generate random numbers: {error}"),
            )
        })?;
        let (node, made) = (prefix_of_node(way, protocol), now_s());
        let prefix = match protocol {
            Protocol::Mysql => format!("{node}_{made:016x}_{nonce:016x}_"),
            _ => format!("{node}{made:016x}{nonce:016x}_"),
        };
        let database = database_of(way);
        CLAIMS.lock().insert((database.clone(), prefix.clone()));
        Ok(Self { database, prefix })
    }

    pub fn prefix(&self) -> &str {
        &self.prefix
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let own = (self.database.take(), std::mem::take(&mut self.prefix));
        CLAIMS.lock().remove(&own);
    }
}

/// The TEMP objects of a session, and its claim on them.
pub(super) struct Tables {
    own: Temporary,
    _claim: Claim,
    /// The open transaction has changed them, and may be rolled back.
    is_tentative: bool,
    /// They must be listed again before the next statement.
    is_stale: bool,
}

impl Tables {
    fn claim(way: Option<&Forwarder>) -> Result<Self, WireError> {
        let claim = Claim::new(way, Protocol::Hrana)?;
        let own = Temporary {
            prefix: claim.prefix.clone(),
            objects: BTreeSet::new(),
        };
        Ok(Self {
            own,
            _claim: claim,
            is_tentative: false,
            is_stale: false,
        })
    }
}

impl Session {
    /// True when this statement must go through [`Self::execute_with_temporary`].
    pub(super) fn may_name_temporary(&self, sql: &str) -> bool {
        self.temporary.is_some() || creates_table(sql)
    }

    /// Runs a write of a transaction with its own foreign key setting. The write may name TEMP tables.
    pub async fn execute_with_foreign_keys(
        &mut self,
        write: &str,
        on: bool,
    ) -> Result<(), WireError> {
        let options = StatementOptions::default().with_foreign_keys(Some(on));
        self.execute_of_stream(write, &options, Params::default(), false)
            .await
            .map(drop)
    }

    /// Runs a statement in which the names of TEMP objects hide others.
    pub(super) async fn execute_with_temporary(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet, WireError> {
        if self.temporary.is_none() {
            self.temporary = Some(Box::new(Tables::claim(self.forwarder.as_deref())?));
        }
        let outcome = self
            .execute_resolved(sql, options, params, wants_rows)
            .await;
        self.refresh_temporary().await.ok();
        outcome
    }

    /// The text to describe for a statement.
    pub(super) fn resolved(&self, sql: &str) -> Option<String> {
        let unclaimed = Temporary {
            prefix: names::TEMPORARY.to_owned(),
            objects: BTreeSet::new(),
        };
        let own = self
            .temporary
            .as_ref()
            .map_or(&unclaimed, |tables| &tables.own);
        let resolved = parsing::aside(sql.len(), || own.resolve(sql));
        Some(resolved.ok()??.sql)
    }

    async fn execute_resolved(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet, WireError> {
        if self
            .temporary
            .as_ref()
            .is_some_and(|tables| tables.is_stale)
        {
            // A transaction that was lost takes only its ROLLBACK, which names nothing.
            let is_end = matches!(self.local.classify(sql), Ok(Kind::Rollback | Kind::Commit));
            if !is_end {
                self.list_temporary().await?;
            }
        }
        let Some(tables) = &self.temporary else {
            return self.execute_with(sql, options, params, wants_rows).await;
        };
        if tables.own.objects.len() >= OBJECTS_MAX && creates_table(sql) {
            let message = format!(
                "a stream has at most {OBJECTS_MAX} TEMP tables and indexes: drop some first"
            );
            return Err(WireError::new(ErrorCode::TooLarge, message));
        }
        let resolved = parsing::aside(sql.len(), || tables.own.resolve(sql))?;
        let prefix = tables.own.prefix.clone();
        let text = resolved.as_ref().map_or(sql, |resolved| &resolved.sql);
        let kind = self.local.classify(text);
        let mut outcome = self.execute_with(text, options, params, wants_rows).await;
        let is_open = !self.is_autocommit();
        if let Some(tables) = &mut self.temporary {
            let changes = resolved
                .as_ref()
                .is_some_and(|resolved| resolved.changes_objects);
            let may_undo = outcome.is_err() || !is_open || matches!(kind, Ok(Kind::RollbackTo(_)));
            tables.is_stale |= changes || (tables.is_tentative && may_undo);
            tables.is_tentative = is_open && (tables.is_tentative || changes);
        }
        match &mut outcome {
            Err(error) => error.message = error.message.replace(&prefix, ""),
            Ok(result) if text.contains("PRAGMA") || text.contains("pragma_") => {
                remove_prefix(result, &prefix)
            }
            Ok(_) => {}
        }
        outcome
    }

    /// Lists them now if they have changed, so that a stream without any is stateless again.
    async fn refresh_temporary(&mut self) -> Result<(), WireError> {
        if self
            .temporary
            .as_ref()
            .is_some_and(|tables| tables.is_stale)
        {
            self.list_temporary().await?;
        }
        self.temporary
            .take_if(|tables| !tables.is_tentative && tables.own.objects.is_empty());
        Ok(())
    }

    async fn list_temporary(&mut self) -> Result<(), WireError> {
        let Some(query) = self.temporary.as_ref().map(|tables| tables.own.query()) else {
            return Ok(());
        };
        let key = self.key.take();
        let listed = self.execute(&query, Params::default(), true).await;
        self.key = key;
        let names = listed?
            .rows
            .into_iter()
            .filter_map(|row| Some(row.first()?.as_text()?.to_owned()));
        if let Some(tables) = &mut self.temporary {
            (tables.own.objects, tables.is_stale) = (names.collect(), false);
        }
        Ok(())
    }
}

/// Listings name indexes and the parents of foreign keys.
fn remove_prefix(result: &mut ResultSet, prefix: &str) {
    for value in result.rows.iter_mut().flatten() {
        if let Some(text) = value.as_text().filter(|text| text.contains(prefix)) {
            *value = Value::from(text.replace(prefix, ""));
        }
    }
}

/// Drops the TEMP tables that were left behind. Never ends.
pub async fn sweep_temporary(mut slot: EngineSlot, way: Option<Arc<Forwarder>>) -> Infallible {
    loop {
        await_temporary(&mut slot).await;
        tokio::time::sleep(SWEEP_EVERY).await;
        let Some(engine) = slot.get() else {
            continue;
        };
        // The database cannot close while a session waits for the primary.
        tokio::select! {
            swept = sweep(engine, way.clone()) => {
                if let Err(error) = swept {
                    tracing::debug!(error = error.message, "leftover TEMP tables could not be dropped");
                }
            }
            () = slot.closed() => {}
        }
    }
}

/// Waits until the open database has a TEMP table.
async fn await_temporary(slot: &mut EngineSlot) {
    loop {
        let engine = slot.opened().await;
        let mut changes = engine.schema_changes();
        if !engine.temporary_tables().is_empty() {
            return;
        }
        drop(engine);
        // This also ends when the engine has closed.
        changes.changed().await.ok();
    }
}

async fn sweep(engine: Arc<Engine>, way: Option<Arc<Forwarder>>) -> Result<(), WireError> {
    let mut left = engine.temporary_tables();
    left.retain(|table| is_left(table, way.as_deref()));
    for tables in left.chunks(SWEPT_AT_ONCE) {
        let mut session = Session::new(engine.session(), way.clone());
        session.restore(SessionState::default());
        session.act_as_listener();
        let mut script = "PRAGMA foreign_keys = OFF; BEGIN IMMEDIATE;".to_owned();
        for table in tables {
            script += &format!("DROP TABLE IF EXISTS {};", names::quote(table));
            if names::is_mysql_temporary(table) && engine.has_name(DEFINITIONS_TABLE) {
                let name = names::literal(table);
                script +=
                    &format!("DELETE FROM {DEFINITIONS_TABLE} WHERE name = {name} COLLATE NOCASE;");
            }
        }
        session.execute_script(&(script + "COMMIT")).await?;
    }
    Ok(())
}

fn is_left(table: &str, way: Option<&Forwarder>) -> bool {
    let (protocol, gap) = match names::is_mysql_temporary(table) {
        true => (Protocol::Mysql, 1),
        false => (Protocol::Hrana, 0),
    };
    let node = prefix_of_node(way, protocol);
    let made = &table[node.len() + gap..][..DIGITS];
    let prefix = &table[..node.len() + 2 * (gap + DIGITS) + 1];
    let age_s = now_s().saturating_sub(u64::from_str_radix(made, 16).unwrap_or(0));
    age_s > AGE_MAX.as_secs()
        || (prefix.starts_with(&node)
            && !CLAIMS
                .lock()
                .contains(&(database_of(way), prefix.to_owned())))
}

/// Stored tables have these hashes, so neither may change.
fn prefix_of_node(way: Option<&Forwarder>, protocol: Protocol) -> String {
    let node = way.map(|way| way.status.borrow().node.to_string());
    if protocol == Protocol::Mysql {
        let hash = xxh3_64(node.unwrap_or_default().as_bytes());
        return format!("{}{hash:016x}", names::MYSQL_TEMPORARY);
    }
    let mut hasher = DefaultHasher::new();
    if let Some(node) = node {
        node.hash(&mut hasher);
    }
    format!("{}{:016x}", names::TEMPORARY, hasher.finish())
}

fn database_of(way: Option<&Forwarder>) -> Option<String> {
    Some(way?.engine.tenant()?.id().to_string())
}

fn now_s() -> u64 {
    u64::try_from(clock::now_ms() / 1000).unwrap_or(0)
}
