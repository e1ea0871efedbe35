//! The function to which the triggers of a statement with a [`Tracing`] report.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use tc::native_ext::{FunctionArity, ScalarCall, ScalarFunction};
use tc::types::IOResultOr;
use tidegate_sql::ErrorCode;
use turso_core as tc;

use super::translate::{from_core, to_aborting_error};
use crate::statement_gate::{SessionValues, Tracing};

thread_local! {
    static TRACE: RefCell<Trace> = RefCell::default();
}

#[derive(Default)]
struct Trace {
    running: Frame,
    /// As deep as triggers are nested.
    callers: Vec<Frame>,
    total_changes: i64,
}

/// The statement, or a trigger.
#[derive(Default)]
struct Frame {
    trigger: String,
    /// The trigger that it is firing.
    called: String,
    /// That of the statement which is running, and its rows so far.
    target: String,
    rows: i64,
    /// It has begun DO UPDATE for a row.
    is_updating: bool,
    changes: i64,
    last_insert_rowid: i64,
    /// The actions of foreign keys that its statement has begun, from the outermost.
    actions: Vec<Action>,
    /// The rows whose actions may be running, by target and id, with the count of that target before them.
    open: BTreeMap<(String, Option<i64>), Vec<i64>>,
    /// The values that one statement of a trigger leaves for the next.
    kept: BTreeMap<String, tc::Value>,
}

/// Its rows count for the total when it ends.
struct Action {
    target: String,
    rows: i64,
    /// It is changing a row, so further actions run inside it.
    is_in_row: bool,
    /// For each foreign key, the parent that all its rows have had.
    parents: Vec<Option<String>>,
}

impl Frame {
    /// Before or after a row of this target. Gives the rows of the actions that must have ended.
    fn turn_to(&mut self, target: &str, is_before: bool) -> i64 {
        let known = self.actions.iter().position(|it| it.target == target);
        let last = known.or_else(|| self.actions.iter().rposition(|it| it.is_in_row));
        let is_own = self.target == target;
        let open = last.filter(|_| !is_own).map_or(0, |at| at + 1);
        let ended = self.actions.drain(open..).map(|it| it.rows).sum();
        if !is_own && known.is_none() {
            self.actions.push(Action {
                target: target.to_owned(),
                rows: 0,
                is_in_row: false,
                parents: Vec::new(),
            });
        }
        if let Some(action) = self.actions.last_mut() {
            action.rows += i64::from(!is_before);
            action.is_in_row = is_before;
        }
        ended
    }

    /// The same before a row with these parents. If it shares none with the rows so far, it begins another action.
    fn turn_to_child(&mut self, target: &str, parents: &str) -> i64 {
        let ended = self.turn_to(target, true);
        let Some(action) = self.actions.last_mut() else {
            return ended;
        };
        for (shared, parent) in action.parents.iter_mut().zip(parents.split(' ')) {
            shared.take_if(|it| it != parent);
        }
        if action.parents.iter().any(Option::is_some) {
            return ended;
        }
        action.parents = parents.split(' ').map(|it| Some(it.to_owned())).collect();
        ended + std::mem::take(&mut action.rows)
    }

    fn rows_of(&mut self, target: &str) -> Option<&mut i64> {
        let action = self.actions.iter_mut().find(|it| it.target == target);
        (self.target == target)
            .then_some(&mut self.rows)
            .or(action.map(|it| &mut it.rows))
    }

    fn open(&mut self, target: &str, id: Option<i64>) {
        let rows = self.rows_of(target).map_or(0, |rows| *rows);
        self.open
            .entry((target.to_owned(), id))
            .or_default()
            .push(rows);
    }

    /// Takes back the rows that were counted for this target since the row was opened, and gives their number.
    fn close(&mut self, target: &str, id: Option<i64>) -> Option<i64> {
        let (row, mut counts) = self.open.remove_entry(&(target.to_owned(), id))?;
        let before = counts.pop()?;
        // An action can change the very row that has started it.
        if !counts.is_empty() {
            self.open.insert(row, counts);
        }
        Some(std::mem::replace(self.rows_of(target)?, before) - before)
    }

    fn rows_of_actions(&self) -> i64 {
        self.actions.iter().map(|it| it.rows).sum()
    }
}

/// Before a statement runs on this thread.
pub(crate) fn begin(tracing: &Tracing, values: SessionValues) {
    TRACE.set(Trace {
        running: Frame {
            target: tracing.target.clone(),
            changes: values.changes,
            last_insert_rowid: values.last_insert_rowid,
            ..Frame::default()
        },
        callers: Vec::new(),
        total_changes: values.total_changes,
    });
}

/// The session's values after it, if its rows were reported.
pub(crate) fn values() -> SessionValues {
    TRACE.with_borrow(|trace| {
        let own = trace.callers.first().unwrap_or(&trace.running);
        SessionValues {
            last_insert_rowid: own.last_insert_rowid,
            changes: own.rows,
            total_changes: trace.total_changes + own.rows + own.rows_of_actions(),
        }
    })
}

/// True when it has stopped in a trigger or in DO UPDATE.
pub(crate) fn is_nested() -> bool {
    TRACE.with_borrow(|trace| trace.running.is_updating || !trace.callers.is_empty())
}

/// True when it has stopped in DO UPDATE.
pub(crate) fn is_updating() -> bool {
    TRACE.with_borrow(|trace| trace.running.is_updating)
}

/// The function, if this is its name.
pub(super) fn resolve(name: &str) -> tc::Result<Option<tc::Func>> {
    if name != Tracing::FUNCTION {
        return Ok(None);
    }
    let function =
        tc::ExternalFunc::new_native_scalar(name.into(), FunctionArity::Exact(3), false, Call)?;
    Ok(Some(tc::Func::External(Arc::new(function))))
}

impl Trace {
    fn call(&mut self, what: &str, name: &str, id: Option<i64>) -> tc::Result<i64> {
        let running = &mut self.running;
        match what {
            "row" if running.target == name => {
                self.total_changes += running.turn_to(name, false);
                (running.rows, running.is_updating) = (running.rows + 1, false);
                running.last_insert_rowid = id.unwrap_or(running.last_insert_rowid);
            }
            "row" => self.total_changes += running.turn_to(name, false),
            "open" => running.open(name, id),
            "close" => self.total_changes += running.close(name, id).unwrap_or(0),
            "is_target" => return Ok((running.target == name).into()),
            "is_idle" => {
                let mut frames = self.callers.iter().chain([&*running]);
                return Ok(frames.all(|it| it.trigger != name).into());
            }
            "update" => running.is_updating = true,
            "enter" => {
                let called = Frame {
                    trigger: name.to_owned(),
                    is_updating: running.is_updating,
                    changes: running.changes,
                    last_insert_rowid: running.last_insert_rowid,
                    ..Frame::default()
                };
                self.callers.push(std::mem::replace(running, called));
            }
            "call" => name.clone_into(&mut running.called),
            "return" if running.called == name => running.called.clear(),
            "outside" if running.trigger != name => {}
            "leave" if running.trigger == name => *running = self.callers.pop().unwrap_or_default(),
            "return" | "outside" | "leave" => return Err(dropped_error(&running.trigger)),
            "begin" => name.clone_into(&mut running.target),
            "end" => {
                running.changes = std::mem::take(&mut running.rows);
                self.total_changes += running.changes + running.rows_of_actions();
                running.actions.clear();
                running.open.clear();
            }
            "changes" => return Ok(running.changes),
            "total_changes" => return Ok(self.total_changes),
            "last_insert_rowid" => return Ok(running.last_insert_rowid),
            _ => return Err(tc::LimboError::InvalidArgument(what.to_owned())),
        }
        Ok(1)
    }
}

/// The engine has kept nothing of the error itself.
fn dropped_error(trigger: &str) -> tc::LimboError {
    let message = format!("constraint failed or datatype mismatch in trigger {trigger}");
    to_aborting_error(ErrorCode::Constraint, &message)
}

#[derive(Debug, Clone, Copy)]
struct Call;

impl ScalarFunction for Call {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(Self)
    }
}

impl ScalarCall for Call {
    fn step(&mut self, _: &Arc<tc::Connection>, args: &[tc::Register]) -> IOResultOr<tc::Value> {
        let value = |at: usize| args.get(at).map(|arg| from_core(arg.get_value()));
        let text = |at| value(at).and_then(|v| v.as_text()).unwrap_or_default();
        let id = value(2).and_then(|id| id.as_integer());
        let answer = TRACE.with_borrow_mut(|trace| match (text(0), args.get(2)) {
            ("keep", Some(value)) => {
                trace
                    .running
                    .kept
                    .insert(text(1).to_owned(), value.get_value().clone());
                Ok(tc::Value::Null)
            }
            ("next", _) => {
                trace.total_changes += trace.running.turn_to_child(text(1), text(2));
                Ok(tc::Value::Null)
            }
            ("kept", _) => Ok(trace
                .running
                .kept
                .get(text(1))
                .cloned()
                .unwrap_or(tc::Value::Null)),
            (what, _) => trace.call(what, text(1), id).map(tc::Value::from_i64),
        })?;
        Ok(tc::IOResult::Done(answer))
    }
}
