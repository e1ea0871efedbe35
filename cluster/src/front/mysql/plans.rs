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

#[derive(Default)]
struct Current {
    version: Option<i64>,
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
        let mut session = engine.session();
        let [schema, own] = Definitions::QUERIES;
        let schema = session.execute(schema, Params::default(), true).await?;
        let own = session.execute(own, Params::default(), true).await;
        let own = own.map(|answer| answer.rows).unwrap_or_default();
        let read = Arc::new(Definitions::read([&schema.rows, &own]));
        *self.lock() = Current {
            version: Some(version),
            definitions: read.clone(),
            plans: HashMap::new(),
        };
        Ok(read)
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
