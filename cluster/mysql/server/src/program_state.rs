//! What a session keeps of its running stored programs, and a server of their compiled bodies.

use std::cell::LazyCell;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use tidegate_engine::Value;
use tidegate_engine::memory::Reservation;
use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_functions::errors;
use tidegate_mysql_programs::{Body, Field, compile};
use tidegate_mysql_schema::declared::Declared;
use tidegate_mysql_schema::program::{Kind, Program};
use tidegate_mysql_wire::literals::{Slot, Statement, variable_key};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::words::each_word;

use super::user_variables::is_user_variable;

/// The cache is emptied when the texts of its bodies and leaves exceed this size.
const CACHED_BYTES_MAX: usize = 4 << 20;

#[derive(Default)]
pub(crate) struct Programs {
    /// The programs that are running, the innermost last.
    pub running: Vec<Arc<Program>>,
    /// The result sets of a CALL, each with its status flags and its memory. They are sent when it ends.
    pub results: Vec<(Answer, u16, Reservation)>,
    /// The rows of the next statement go to variables.
    pub evaluates: bool,
    /// A running trigger or function, or a procedure inside one, has a handler for errors.
    pub handles_errors: bool,
    /// The write that is being planned takes its rows one by one, also without programs.
    pub plans_by_row: bool,
    /// The time at which `sql.statement_timeout` ends the running program.
    pub deadline: Option<Instant>,
    /// `NOW()` of the query whose functions are running.
    pub now_us: i64,
    pub variables: UsedVariables,
    pub span: Span,
    pub load: Option<RunningLoad>,
}

/// The frame around a statement that runs as several.
#[derive(Default, PartialEq, Eq)]
pub(crate) enum Span {
    #[default]
    Nothing,
    /// It opens before the first function that writes.
    Wanted,
    Transaction,
    Savepoint,
}

/// What holds for all INSERTs of a LOAD DATA.
pub(crate) struct RunningLoad {
    pub now_us: i64,
    /// The user variables of its column list, which have their values only in its SET.
    pub variables: BTreeSet<String>,
}

impl RunningLoad {
    /// Fails for a body that reads one of those variables.
    pub fn check(&self, body: &Body) -> Result<(), MysqlError> {
        for slot in body.statements().flat_map(|it| &it.slots) {
            if let Slot::Variable(name) = slot
                && is_user_variable(name)
                && self.variables.contains(&variable_key(name))
            {
                return Err(MysqlError::unsupported(&format!(
                    "a trigger or function that reads {name:.64} of LOAD DATA (pass the field in SET)"
                )));
            }
        }
        Ok(())
    }
}

/// The user variables of the running statement, which reads them before its functions run and assigns them afterwards.
#[derive(Default)]
pub(crate) struct UsedVariables {
    /// MySQL may read these after a function has run.
    pub read_late: BTreeSet<String>,
    pub assigned: BTreeSet<String>,
}

impl UsedVariables {
    pub fn of(statement: &Statement) -> Self {
        let shape = statement.shape.as_str();
        // In a bare select list, no call has run before the first bracket closes.
        let early = LazyCell::new(|| {
            let is_list = each_word(shape)
                .next()
                .is_some_and(|it| it.is("SELECT") || it.is("DO"))
                && !each_word(shape).any(|it| it.is("WHERE") || it.is("HAVING"));
            each_word(shape)
                .take_while(|it| is_list && !it.is(")"))
                .filter(|it| it.is("?"))
                .count()
        });
        let late = statement
            .slots
            .iter()
            .enumerate()
            .filter_map(|(at, slot)| match slot {
                Slot::Variable(name) if is_user_variable(name) && at >= *early => {
                    Some(variable_key(name))
                }
                _ => None,
            });
        Self {
            read_late: late.collect(),
            assigned: statement
                .assigned
                .iter()
                .map(|it| variable_key(it))
                .collect(),
        }
    }
}

impl Programs {
    /// Returns the kind of the innermost trigger or function, which runs as a part of a statement.
    pub fn within(&self) -> Option<Kind> {
        self.running
            .iter()
            .map(|it| it.kind)
            .rfind(|it| *it != Kind::Procedure)
    }
}

/// The compiled bodies of one database.
#[derive(Default)]
pub(crate) struct Bodies(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    /// The key is the address of the program, which its entry keeps alive.
    bodies: HashMap<usize, (Arc<Program>, Arc<Body>)>,
    bytes: usize,
}

impl Bodies {
    pub fn get(
        &self,
        program: &Arc<Program>,
        table: Option<&Table>,
    ) -> Result<Arc<Body>, MysqlError> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let key = Arc::as_ptr(program).addr();
        let known = lock().bodies.get(&key).map(|it| it.1.clone());
        if let Some(body) = known.filter(|body| table.is_none_or(|table| is_current(body, table))) {
            return Ok(body);
        }
        let body = Arc::new(compile(program, table)?);
        let leaves = body.statements().map(|it| size_of_val(it) + it.shape.len());
        let bytes = size_of::<Program>() + program.body.len() + leaves.sum::<usize>();
        let mut cache = lock();
        if cache.bytes > CACHED_BYTES_MAX {
            *cache = Cache::default();
        }
        cache.bytes += bytes;
        cache.bodies.insert(key, (program.clone(), body.clone()));
        Ok(body)
    }
}

/// Returns false if an ALTER has moved or changed a column that a trigger uses.
fn is_current(body: &Body, table: &Table) -> bool {
    body.fields.iter().all(|&Field { column, local, .. }| {
        let known = &body.locals[local];
        table.visible().nth(column).is_some_and(|it| {
            *it == known.column && Declared::of_column(table, it) == known.declared
        })
    })
}

/// Makes a reservation cover these values. A few small ones are not counted.
pub(crate) fn cover<'a>(
    memory: &mut Reservation,
    values: impl Iterator<Item = &'a Value>,
) -> Result<(), MysqlError> {
    const UNCOUNTED_BYTES: usize = 4 << 10;
    let bytes: usize = values
        .map(|it| 2 * size_of::<Value>() + it.size_bytes())
        .sum();
    if bytes <= UNCOUNTED_BYTES.max(memory.bytes()) || memory.try_resize(bytes) {
        return Ok(());
    }
    let message = "Out of memory; the cursors, results or variables of this stored program do not fit at the moment: select fewer rows";
    Err(MysqlError::of(errors::OUT_OF_RESOURCES, message))
}
