//! The bodies for sessions, kills and statement statistics. `docs/activity.md` explains their fields.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Activity {
    pub node: String,
    pub primary: Option<String>,
    /// The caller sees the sessions of all tokens.
    pub sees_all: bool,
    pub omitted: usize,
    pub sessions: Vec<Session>,
    pub write_lock: Option<WriteLock>,
    pub blocker: Option<Blocker>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Session {
    pub id: u32,
    /// A session of `default` has no such field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
    pub protocol: String,
    pub client: Option<String>,
    pub token: Option<String>,
    pub via: Option<String>,
    pub state: String,
    pub statement: u64,
    pub statement_ms: Option<f64>,
    pub idle_ms: Option<f64>,
    pub transaction_ms: Option<f64>,
    pub write_lock_ms: Option<f64>,
    pub blocked_by: Option<u32>,
    pub waits_for: Option<String>,
    pub session_locks: bool,
    pub killed: bool,
    pub text: Option<String>,
    pub truncated: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WriteLock {
    pub session: u32,
    pub held_ms: f64,
}

/// This session keeps others waiting.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Blocker {
    pub session: u32,
    pub state: String,
    pub waiting: usize,
    pub longest_ms: f64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Kill {
    pub id: u32,
    #[serde(default)]
    pub scope: KillScope,
    /// With this number, no later statement of the session is stopped.
    pub statement: Option<u64>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum KillScope {
    #[default]
    Statement,
    Session,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Killed {
    pub outcome: KillOutcome,
    pub message: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum KillOutcome {
    /// The statement was interrupted.
    Stopped,
    /// The statement ended by itself first.
    Completed,
    /// No statement was running, or another one than was meant.
    Idle,
    /// The session has no statement, transaction or lock any more.
    Ended,
    /// The kill has not taken effect yet.
    Pending,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Statistics {
    pub node: String,
    pub since_ms: f64,
    pub shapes: usize,
    pub calls: u64,
    pub total_ms: f64,
    pub evicted: u64,
    pub slow_ms: Option<f64>,
    pub statements: Vec<Shape>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Shape {
    pub id: String,
    /// A shape of `default` has no such field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
    pub source: String,
    pub shape: String,
    pub calls: u64,
    pub errors: u64,
    pub rows: u64,
    pub rows_scanned: u64,
    pub total_ms: f64,
    pub mean_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
}
