//! What all connections know together: the tables as MySQL sees them, and plans made before.
//!
//! A plan depends on the shape of a statement, on the session's modes and on the tables. It is found again
//! by the first two, and all of them go when the schema moves: on a replica too, where another node's
//! client may have moved it.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tidegate_engine::{Engine, Params, Value};

use super::counts::COUNTS;
use super::sql::{Definitions, Modes, Plan, Step};
use crate::front::error::WireError;
use crate::front::session::Session as RowSession;

/// Plans that are kept; then all are forgotten, which is rare and cheaper than an order.
const PLANS_MAX: usize = 2_048;
/// Longer shapes are planned each time.
const SHAPE_BYTES_MAX: usize = 16 << 10;

/// By what a plan is found.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Key {
    /// The statement without its values.
    pub shape: String,
    /// Of the session.
    pub modes: Modes,
    /// The client counts matched rows.
    pub found_rows: bool,
    /// Foreign keys are checked.
    pub foreign_key_checks: bool,
    /// Which parameters are numbers.
    pub numbers: Vec<bool>,
    /// The session's temporary tables, as they are stored.
    pub temporary: Vec<String>,
}

/// Definitions and plans of one version of the schema.
#[derive(Default)]
pub struct Plans {
    current: Mutex<Current>,
}

/// The rows of [`Definitions::QUERIES`].
type Stored = [Vec<Vec<Value>>; 2];

#[derive(Default)]
struct Current {
    version: Option<i64>,
    stored: Stored,
    definitions: Arc<Definitions>,
    plans: HashMap<Key, Arc<Plan>>,
}

impl Plans {
    /// The tables as they are now.
    pub async fn definitions(&self, engine: &Arc<Engine>) -> Result<Arc<Definitions>, WireError> {
        // Asked before the tables are read: if they change meanwhile, the next statement reads them again.
        let version = engine.schema_version();
        {
            let current = self.lock();
            if current.version == Some(version) {
                return Ok(current.definitions.clone());
            }
        }
        let stored = read_stored(&mut RowSession::new(engine.session(), None)).await?;
        let read = self.made_of(&stored);
        *self.lock() = Current {
            version: Some(version),
            stored,
            definitions: read.clone(),
            plans: HashMap::new(),
        };
        Ok(read)
    }

    /// The tables as the transaction of this session sees them, which may be open at another node.
    pub async fn seen_by(&self, session: &mut RowSession) -> Result<Arc<Definitions>, WireError> {
        Ok(self.made_of(&read_stored(session).await?))
    }

    fn made_of(&self, stored: &Stored) -> Arc<Definitions> {
        let current = self.lock();
        let known = (current.stored == *stored).then(|| current.definitions.clone());
        drop(current);
        known.unwrap_or_else(|| Arc::new(Definitions::read([&stored[0], &stored[1]])))
    }

    /// The tables as they were read last.
    pub fn known(&self) -> Arc<Definitions> {
        self.lock().definitions.clone()
    }

    /// A plan that was made for these tables.
    pub fn find(&self, key: &Key, definitions: &Arc<Definitions>) -> Option<Arc<Plan>> {
        let current = self.lock();
        let is_same = Arc::ptr_eq(&current.definitions, definitions);
        let found = current.plans.get(key).filter(|_| is_same).cloned();
        let counter = if found.is_some() {
            &COUNTS.plans_found
        } else {
            &COUNTS.plans_made
        };
        counter.fetch_add(1, Ordering::Relaxed);
        found
    }

    /// Keeps a plan, if it may be used again.
    pub fn keep(&self, key: Key, plan: &Arc<Plan>, definitions: &Arc<Definitions>) {
        // What shows variables or was refused is made anew.
        let Plan::Run(steps) = &**plan else {
            return;
        };
        if key.shape.len() > SHAPE_BYTES_MAX || steps.iter().any(is_large) {
            return;
        }
        let mut current = self.lock();
        if Arc::ptr_eq(&current.definitions, definitions) {
            if current.plans.len() >= PLANS_MAX {
                current.plans.clear();
            }
            current.plans.insert(key, plan.clone());
        }
    }

    fn lock(&self) -> MutexGuard<'_, Current> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `information_schema` may carry all tables as a value.
fn is_large(step: &Step) -> bool {
    let values = step
        .parameters
        .iter()
        .filter_map(|parameter| match parameter {
            super::sql::Parameter::Value(value) => Some(Value::size_bytes(value)),
            _ => None,
        });
    step.sql.len() + values.sum::<usize>() > 4 * SHAPE_BYTES_MAX
}

async fn read_stored(session: &mut RowSession) -> Result<Stored, WireError> {
    let [schema, own] = Definitions::QUERIES;
    let schema = session.execute(schema, Params::default(), true).await?;
    match session.execute(own, Params::default(), true).await {
        Ok(own) => Ok([schema.rows, own.rows]),
        Err(error) if error.message.contains("no such") => Ok([schema.rows, Vec::new()]),
        // A node that is overloaded or hands over has them all the same.
        Err(error) => Err(error),
    }
}
