//! What all connections know together: the tables as MySQL sees them, and plans made before.
//!
//! A plan depends on the shape of a statement, on the session's modes and on the tables. It is found again
//! by the first two, and all of them go when the schema moves: on a replica too, where another node's
//! client may have moved it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use lru::LruCache;
use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::functions::fit::{ColumnLimit, Fit};
use tidegate_engine::schema::SchemaState;
use tidegate_engine::sentences::Mistake;
use tidegate_engine::{Engine, Params, PlanShare, Value};
use tidegate_front::error::WireError;
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::{
    Answers, Column, Content, DEFINITIONS_TABLE, Definitions, Modes, Parameter, Plan, Step,
    Surroundings, Texts, Translation, Variant,
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::counts::COUNTS;

/// So many plans are kept. The least recently used one leaves first.
const PLANS_MAX: usize = 2_048;
/// The same for their bytes, and the most of one.
const BYTES_MAX: usize = 16 << 20;
const PLAN_BYTES_MAX: usize = 512 << 10;
/// Long statements that are planned at the same time: each takes a processor, and many times its length in memory.
const PLANNERS: usize = 2;
/// Longer shapes are planned each time.
const SHAPE_BYTES_MAX: usize = 16 << 10;

/// With more changed tables, the whole schema is read at once.
const CHANGED_MAX: usize = 16;
/// The log is read by another session, for which one that holds the write lock waits no longer.
const LOG_WAIT_MAX: Duration = Duration::from_millis(50);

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
    /// Its `default_storage_engine`, unless that is InnoDB.
    pub engine: Option<String>,
    /// `group_concat_max_len`.
    pub concat_bytes_max: Option<i64>,
    /// `character_set_client` is binary.
    pub sends_bytes: bool,
    /// `sql_mode` has NO_UNSIGNED_SUBTRACTION.
    pub subtracts_signed: bool,
    /// Its row goes to user variables.
    pub is_for_variables: bool,
    /// It takes its rows one by one, also without programs.
    pub is_by_row: bool,
    /// Which of its plans.
    pub variant: Variant,
    /// Which parameters are numbers.
    pub numbers: Vec<bool>,
    /// What the others hold.
    pub contents: Vec<Content>,
    /// The session's temporary tables, as they are stored.
    pub temporary: Vec<String>,
    /// What it learns of other databases.
    pub surroundings: Option<Arc<Surroundings>>,
}

/// Definitions and plans of one version of the schema.
pub struct Plans {
    current: Mutex<Current>,
    /// The last that a transaction saw and this node did not have: a replica that is behind meets them often.
    ahead: Mutex<Reading>,
    planners: Arc<Semaphore>,
    /// The plans of each version are counted by a sibling of this.
    share: PlanShare,
}

impl Default for Plans {
    fn default() -> Self {
        Self {
            current: Mutex::default(),
            ahead: Mutex::default(),
            planners: Arc::new(Semaphore::new(PLANNERS)),
            share: PlanShare::default(),
        }
    }
}

/// Definitions, and what they were made of.
#[derive(Clone, Default)]
struct Reading {
    texts: Arc<Texts>,
    definitions: Arc<Definitions>,
}

/// Texts that were read after `state` was taken, with the tables that the engine has changed since.
struct Earlier {
    state: SchemaState,
    texts: Arc<Texts>,
    changed: Vec<String>,
    /// The state of a replica does not tell whether triggers have changed.
    rereads_triggers: bool,
}

#[derive(Default)]
struct Current {
    version: Option<i64>,
    /// Of that version, unless the schema moved while it was read.
    state: Option<SchemaState>,
    texts: Arc<Texts>,
    definitions: Arc<Definitions>,
    plans: Kept,
    bytes: usize,
    share: PlanShare,
}

/// Each plan stands with its size in bytes.
struct Kept(LruCache<Key, (Arc<Translation>, usize)>);

impl Default for Kept {
    fn default() -> Self {
        Self(LruCache::unbounded())
    }
}

impl Plans {
    /// Those of another database, which takes turns with this one.
    pub fn sibling(&self) -> Self {
        Self {
            planners: self.planners.clone(),
            share: PlanShare::named(),
            ..Self::default()
        }
    }

    /// Frees the memory of a database that has closed.
    pub fn forget(&self) {
        *self.lock() = Current::default();
        *self.ahead.lock() = Reading::default();
    }

    /// The tables as they are now.
    pub async fn definitions(&self, engine: &Arc<Engine>) -> Result<Arc<Definitions>, WireError> {
        let version = engine.schema_version();
        {
            let current = self.lock();
            if current.version == Some(version) {
                return Ok(current.definitions.clone());
            }
        }
        Box::pin(self.read_again(engine)).await
    }

    async fn read_again(&self, engine: &Arc<Engine>) -> Result<Arc<Definitions>, WireError> {
        // Asked before the tables are read: if they change meanwhile, the next statement reads them again.
        let state = engine.schema_state();
        let session = &mut RowSession::new(engine.internal_session(), None);
        session.act_as_listener();
        let known = self.exact().and_then(|(earlier, texts)| {
            Some(Earlier {
                changed: state.tables_changed_since(&earlier)?,
                rereads_triggers: true,
                state: earlier,
                texts,
            })
        });
        let known = known.filter(|it| it.changed.len() <= CHANGED_MAX);
        let is_partial = known.is_some();
        let mut texts = read_texts(session, known, |it| state.has_table(it)).await?;
        let is_exact = sees(session, &state).await?;
        if is_partial && !is_exact {
            texts = read_texts(session, None, |_| true).await?;
        }
        let Reading { texts, definitions } = self.made_of(texts);
        *self.lock() = Current {
            version: Some(state.version()),
            state: is_exact.then_some(state),
            texts,
            definitions: definitions.clone(),
            plans: Kept::default(),
            bytes: 0,
            share: self.share.sibling(),
        };
        Ok(definitions)
    }

    /// The tables as the transaction of this session sees them, which may be open at another node.
    pub async fn seen_by(&self, session: &mut RowSession) -> Result<Arc<Definitions>, WireError> {
        let mut known = None;
        // Another node counts the versions of its schema differently.
        if let Some((state, texts)) = self.exact().filter(|_| session.has_local_transaction())
            && Box::pin(sees(session, &state)).await?
        {
            known = Some(Earlier {
                state,
                texts,
                changed: Vec::new(),
                rereads_triggers: false,
            });
        }
        let reading = self.made_of(Box::pin(read_texts(session, known, |_| true)).await?);
        *self.ahead.lock() = reading.clone();
        Ok(reading.definitions)
    }

    /// Waits until a long statement may be planned.
    pub async fn turn(&self) -> Option<OwnedSemaphorePermit> {
        self.planners.clone().acquire_owned().await.ok()
    }

    fn exact(&self) -> Option<(SchemaState, Arc<Texts>)> {
        let current = self.lock();
        Some((current.state.clone()?, current.texts.clone()))
    }

    fn made_of(&self, texts: Texts) -> Reading {
        let current = self.lock();
        let known = Reading {
            texts: current.texts.clone(),
            definitions: current.definitions.clone(),
        };
        drop(current);
        if texts.differences(&known.texts).is_empty() {
            return known;
        }
        let ahead = self.ahead.lock().clone();
        if !Arc::ptr_eq(&ahead.texts, &known.texts) && texts.differences(&ahead.texts).is_empty() {
            return ahead;
        }
        Reading {
            definitions: Arc::new(known.definitions.read_again(&known.texts, &texts)),
            texts: Arc::new(texts),
        }
    }

    /// The tables as they were read last.
    pub fn known(&self) -> Arc<Definitions> {
        self.lock().definitions.clone()
    }

    /// A plan that was made for these tables.
    pub fn find(&self, key: &Key, definitions: &Arc<Definitions>) -> Option<Arc<Translation>> {
        let mut current = self.lock();
        let is_same = Arc::ptr_eq(&current.definitions, definitions);
        let found = current
            .plans
            .0
            .get(key)
            .filter(|_| is_same)
            .map(|it| it.0.clone());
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
        let steps: usize = match (&plan.plan, &plan.outline.by_row) {
            (Plan::Run(steps), _) => steps.iter().map(bytes_of).sum(),
            (_, Some(by_row)) => {
                size_of_val(by_row.table.columns.as_slice())
                    + by_row.steps().into_iter().map(bytes_of).sum::<usize>()
            }
            _ => return,
        };
        let warnings: usize = plan.warnings.kept.iter().map(|(.., text)| text.len()).sum();
        let bytes = key.bytes() + warnings + steps;
        if key.shape.len() > SHAPE_BYTES_MAX || bytes > PLAN_BYTES_MAX {
            return;
        }
        let mut current = self.lock();
        if Arc::ptr_eq(&current.definitions, definitions) {
            let replaced = current.plans.0.put(key, (plan.clone(), bytes));
            current.bytes = current.bytes + bytes - replaced.map_or(0, |it| it.1);
            while let count @ 2.. = current.plans.0.len()
                && (count > PLANS_MAX
                    || current.bytes > BYTES_MAX
                    || !current.share.allows(current.bytes))
            {
                current.bytes -= current.plans.0.pop_lru().map_or(0, |(_, it)| it.1);
            }
            let held = current.bytes;
            current.share.set(held);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Current> {
        self.current.lock()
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
        // The cells of a column share their rule.
        Parameter::Fitted(_, fit) => {
            let texts = match &fit.room {
                ColumnLimit::Enum(members) | ColumnLimit::Set(members) => texts_bytes(members),
                _ => fit.column.len(),
            };
            (size_of::<Fit>() + texts).div_ceil(Arc::strong_count(fit))
        }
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
    step.sql.len()
        + step.options.plan.size_bytes()
        + size_of_val(step.parameters.as_slice())
        + parameters
        + columns
}

fn texts_bytes(texts: &[String]) -> usize {
    size_of_val(texts) + texts.iter().map(String::len).sum::<usize>()
}

async fn sees(session: &mut RowSession, state: &SchemaState) -> Result<bool, WireError> {
    let seen = session
        .execute("PRAGMA schema_version", Params::default(), true)
        .await?;
    Ok(seen.rows == [[Value::Integer(state.version())]])
}

async fn read_texts(
    session: &mut RowSession,
    known: Option<Earlier>,
    exists: impl Fn(&str) -> bool,
) -> Result<Texts, WireError> {
    let (mut texts, mut written) = (Texts::default(), None);
    if let Some(earlier) = known {
        texts = Arc::unwrap_or_clone(earlier.texts);
        // A definition can change alone.
        if !earlier
            .changed
            .iter()
            .any(|it| it.eq_ignore_ascii_case(DEFINITIONS_TABLE))
        {
            let rows = earlier.state.rows_written_since(DEFINITIONS_TABLE);
            written = tokio::time::timeout(LOG_WAIT_MAX, rows)
                .await
                .ok()
                .flatten();
        }
        for table in earlier.changed {
            texts.remove_objects(&table);
            if !exists(&table) {
                continue;
            }
            let name = Params::positional(vec![Value::Text(table)]);
            texts.add_objects(session.execute(Texts::OF_TABLE, name, true).await?.rows);
        }
        if earlier.rereads_triggers {
            texts.set_triggers(
                session
                    .execute(Texts::TRIGGERS, Params::default(), true)
                    .await?
                    .rows,
            );
        }
    } else {
        let [schema, _] = Definitions::QUERIES;
        texts.add_objects(session.execute(schema, Params::default(), true).await?.rows);
    }
    let rows = read_definitions(session, written.as_ref()).await?;
    texts.set_definitions(written.as_ref(), rows);
    Ok(texts)
}

/// The rows with these ids, or all.
async fn read_definitions(
    session: &mut RowSession,
    ids: Option<&BTreeSet<i64>>,
) -> Result<Vec<Vec<Value>>, WireError> {
    let sql = match ids {
        None => Texts::DEFINITIONS.to_owned(),
        Some(ids) if ids.is_empty() => return Ok(Vec::new()),
        Some(ids) => {
            let ids = Vec::from_iter(ids.iter().map(i64::to_string));
            format!("{} WHERE rowid IN ({})", Texts::DEFINITIONS, ids.join(", "))
        }
    };
    match session.execute(&sql, Params::default(), true).await {
        Ok(own) => Ok(own.rows),
        Err(error)
            if matches!(
                Mistake::of(&error.message),
                Mistake::NoTable(_) | Mistake::NoColumn(_)
            ) =>
        {
            Ok(Vec::new())
        }
        // A node that is overloaded or hands over has them all the same.
        Err(error) => Err(error),
    }
}

/// The tables that a statement is translated for.
pub(crate) struct Schema {
    pub(crate) definitions: Arc<Definitions>,
    /// The position at which they were read; `None` for those of the session that runs it.
    pub(crate) read_at: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_mysql_dialect::Place;

    fn key(number: usize) -> Key {
        Key {
            surroundings: None,
            shape: format!("SELECT {number}"),
            modes: Modes::DEFAULT,
            found_rows: false,
            foreign_key_checks: true,
            zone: None,
            collation: None,
            engine: None,
            concat_bytes_max: None,
            sends_bytes: false,
            subtracts_signed: false,
            is_for_variables: false,
            is_by_row: false,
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
                role: None,
                options: Default::default(),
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
        plans.keep(key(0), &plan(bytes), &definitions);
        for number in 1..3 * BYTES_MAX / bytes {
            assert!(
                plans.find(&key(0), &definitions).is_some(),
                "a plan in use stays"
            );
            plans.keep(key(number), &plan(bytes), &definitions);
            assert!(plans.find(&key(number), &definitions).is_some());
            assert!(plans.lock().plans.0.len() * bytes <= BYTES_MAX);
        }
    }
}
