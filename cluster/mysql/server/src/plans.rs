//! What all connections know together: the tables as MySQL sees them, and plans made before.
//!
//! A plan depends on the shape of a statement, on the session's modes and on the tables. It is found again
//! by the first two, and all of them go when the schema moves: on a replica too, where another node's
//! client may have moved it.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tidegate_engine::functions::fit::{ColumnLimit, Fit};
use tidegate_engine::{Engine, Params, Value};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::counts::COUNTS;
use tidegate_front::error::WireError;
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::{
    Answers, Column, Content, Definitions, Modes, Parameter, Plan, Step, Translation, Variant,
};

/// Plans that are kept; then all are forgotten, which is rare and cheaper than an order.
const PLANS_MAX: usize = 2_048;
/// The same for their bytes, and the most of one.
const BYTES_MAX: usize = 16 << 20;
const PLAN_BYTES_MAX: usize = 512 << 10;
/// Long statements that are planned at the same time: each takes a processor, and many times its length in memory.
const PLANNERS: usize = 2;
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
    /// The session's `time_zone`, unless that is UTC.
    pub zone: Option<String>,
    /// Its `collation_connection`, unless that is the default.
    pub collation: Option<String>,
    /// `group_concat_max_len`.
    pub concat_bytes_max: Option<i64>,
    /// `character_set_client` is binary.
    pub sends_bytes: bool,
    /// `sql_mode` has NO_UNSIGNED_SUBTRACTION.
    pub subtracts_signed: bool,
    /// Which of its plans.
    pub variant: Variant,
    /// Which parameters are numbers.
    pub numbers: Vec<bool>,
    /// What the others hold.
    pub contents: Vec<Content>,
    /// The session's temporary tables, as they are stored.
    pub temporary: Vec<String>,
}

/// Definitions and plans of one version of the schema.
pub struct Plans {
    current: Mutex<Current>,
    /// The last that a transaction saw and this node did not have: a replica that is behind meets them often.
    ahead: Mutex<(Stored, Arc<Definitions>)>,
    planners: Arc<Semaphore>,
}

impl Default for Plans {
    fn default() -> Self {
        Self {
            current: Mutex::default(),
            ahead: Mutex::default(),
            planners: Arc::new(Semaphore::new(PLANNERS)),
        }
    }
}

/// The rows of [`Definitions::QUERIES`].
type Stored = [Vec<Vec<Value>>; 2];

#[derive(Default)]
struct Current {
    version: Option<i64>,
    stored: Stored,
    definitions: Arc<Definitions>,
    plans: HashMap<Key, Arc<Translation>>,
    bytes: usize,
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
        let stored =
            Box::pin(async { read_stored(&mut RowSession::new(engine.session(), None)).await });
        let stored = stored.await?;
        let read = self.made_of(&stored);
        *self.lock() = Current {
            version: Some(version),
            stored,
            definitions: read.clone(),
            plans: HashMap::new(),
            bytes: 0,
        };
        Ok(read)
    }

    /// The tables as the transaction of this session sees them, which may be open at another node.
    pub async fn seen_by(&self, session: &mut RowSession) -> Result<Arc<Definitions>, WireError> {
        let stored = Box::pin(read_stored(session)).await?;
        let definitions = self.made_of(&stored);
        *self.lock_ahead() = (stored, definitions.clone());
        Ok(definitions)
    }

    /// Waits until a long statement may be planned.
    pub async fn turn(&self) -> Option<OwnedSemaphorePermit> {
        self.planners.clone().acquire_owned().await.ok()
    }

    fn made_of(&self, stored: &Stored) -> Arc<Definitions> {
        let current = self.lock();
        let known = (current.stored == *stored).then(|| current.definitions.clone());
        drop(current);
        let known = known.or_else(|| {
            let ahead = self.lock_ahead();
            (ahead.0 == *stored).then(|| ahead.1.clone())
        });
        known.unwrap_or_else(|| Arc::new(Definitions::read([&stored[0], &stored[1]])))
    }

    /// The tables as they were read last.
    pub fn known(&self) -> Arc<Definitions> {
        self.lock().definitions.clone()
    }

    /// A plan that was made for these tables.
    pub fn find(&self, key: &Key, definitions: &Arc<Definitions>) -> Option<Arc<Translation>> {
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
    pub fn keep(&self, key: Key, plan: &Arc<Translation>, definitions: &Arc<Definitions>) {
        // What shows variables or was refused is made anew.
        let Plan::Run(steps) = &plan.plan else {
            return;
        };
        let warnings: usize = plan.warnings.kept.iter().map(|(.., text)| text.len()).sum();
        let bytes = key.bytes() + warnings + steps.iter().map(bytes_of).sum::<usize>();
        if key.shape.len() > SHAPE_BYTES_MAX || bytes > PLAN_BYTES_MAX {
            return;
        }
        let mut current = self.lock();
        if Arc::ptr_eq(&current.definitions, definitions) {
            if current.plans.len() >= PLANS_MAX || current.bytes + bytes > BYTES_MAX {
                current.plans.clear();
                current.bytes = 0;
            }
            current.bytes += bytes;
            current.plans.insert(key, plan.clone());
        }
    }

    fn lock_ahead(&self) -> MutexGuard<'_, (Stored, Arc<Definitions>)> {
        self.ahead.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, Current> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Key {
    fn bytes(&self) -> usize {
        self.shape.len() + self.numbers.len() + self.contents.len() + texts_bytes(&self.temporary)
    }
}

/// What a step takes in memory. `information_schema` may carry all tables as a value, and `*` a thousand columns.
fn bytes_of(step: &Step) -> usize {
    let parameter = |parameter: &Parameter| match parameter {
        Parameter::Value(value) => value.size_bytes(),
        Parameter::Fitted(_, fit) => match &fit.room {
            ColumnLimit::Enum(members) | ColumnLimit::Set(members) => {
                size_of::<Fit>() + texts_bytes(members)
            }
            _ => size_of::<Fit>() + fit.column.len(),
        },
        _ => 0,
    };
    let column = |column: &Column| {
        let origin = column.original_table.len() + column.original_name.len();
        size_of::<Column>() + column.name.len() + column.table.len() + origin
    };
    let columns = match &step.answers {
        Answers::Rows(columns) => columns.iter().map(column).sum(),
        _ => 0,
    };
    let parameters: usize = step.parameters.iter().map(parameter).sum();
    step.sql.len() + size_of_val(step.parameters.as_slice()) + parameters + columns
}

fn texts_bytes(texts: &[String]) -> usize {
    size_of_val(texts) + texts.iter().map(String::len).sum::<usize>()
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

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_mysql_dialect::Place;

    fn key(number: usize) -> Key {
        Key {
            shape: format!("SELECT {number}"),
            modes: Modes::DEFAULT,
            found_rows: false,
            foreign_key_checks: true,
            zone: None,
            collation: None,
            concat_bytes_max: None,
            sends_bytes: false,
            subtracts_signed: false,
            variant: Variant::Usual,
            numbers: Vec::new(),
            contents: Vec::new(),
            temporary: Vec::new(),
        }
    }

    /// A short text that binds so many bytes.
    fn plan(bytes: usize) -> Arc<Translation> {
        Arc::new(
            Plan::Run(vec![Step {
                sql: "SELECT ?1".into(),
                parameters: vec![Parameter::Value(Value::Blob(vec![0; bytes]))],
                answers: Answers::RowsAsTheyCome,
                ignores_errors: false,
                is_ddl: false,
                must_be_empty: false,
                place: Place::Inside,
            }])
            .into(),
        )
    }

    #[test]
    fn cached_plans_are_bounded_by_their_bytes() {
        let plans = Plans::default();
        let definitions = plans.known();
        plans.keep(key(0), &plan(PLAN_BYTES_MAX), &definitions);
        assert!(plans.find(&key(0), &definitions).is_none());
        let bytes = PLAN_BYTES_MAX / 2;
        for number in 0..3 * BYTES_MAX / bytes {
            plans.keep(key(number), &plan(bytes), &definitions);
            assert!(plans.find(&key(number), &definitions).is_some());
            assert!(plans.lock().plans.len() * bytes <= BYTES_MAX);
        }
    }
}
