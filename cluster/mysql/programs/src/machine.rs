//! The state of one run of a body.

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::variables::text_of;
use tidegate_sql::Value;

use crate::body::{Body, Handler, Operation, Signal};
use crate::condition::{Condition, RESERVED};
use crate::leaf::{Expression, Leaf, Local, Simple};

/// MariaDB's limit for MESSAGE_TEXT, which is above MySQL's.
const MESSAGE_CHARS_MAX: usize = 512;

/// Hands out the operations of a body in the order in which they run.
#[derive(Debug)]
pub struct Machine<'a> {
    /// What it runs.
    pub body: &'a Body,
    /// The value of each variable, as it is stored.
    pub values: Vec<Value>,
    /// What the last statement has raised.
    pub conditions: Vec<Condition>,
    current: usize,
    next: usize,
    /// The handlers that are running, the innermost last.
    active: Vec<Active<'a>>,
}

#[derive(Debug)]
struct Active<'a> {
    handler: &'a Handler,
    caught: Condition,
    resume_at: usize,
}

impl<'a> Machine<'a> {
    /// Begins with these values of the first variables. The others are NULL.
    pub fn new(body: &'a Body, mut values: Vec<Value>) -> Self {
        values.resize(values.len().max(body.locals.len()), Value::Null);
        Self {
            body,
            values,
            conditions: Vec::new(),
            current: 0,
            next: 0,
            active: Vec::new(),
        }
    }

    /// Returns the next operation, unless the body has ended.
    pub fn advance(&mut self) -> Option<&'a Operation> {
        (self.current, self.next) = (self.next, self.next + 1);
        self.body.operations.get(self.current)
    }

    /// Makes this operation the next.
    pub fn jump(&mut self, to: usize) {
        self.next = to;
    }

    /// Ends the running handler, and those that an EXIT leaves with it.
    pub fn resume(&mut self) {
        let Some(Active { resume_at, .. }) = self.active.pop() else {
            return;
        };
        while self
            .active
            .pop_if(|it| !it.handler.own.contains(&resume_at))
            .is_some()
        {}
        self.conditions.clear();
        self.next = resume_at;
    }

    /// Returns the values of a leaf's parameters.
    pub fn given(&self, leaf: &Leaf) -> Vec<Value> {
        Vec::from_iter(
            leaf.inputs
                .iter()
                .filter_map(|at| self.values.get(*at).cloned()),
        )
    }

    /// Returns the value of an expression if that is certain without the engine.
    pub fn certain(&self, expression: &Expression) -> Option<Value> {
        expression
            .simple
            .as_ref()?
            .value(&self.body.locals, &self.values)
    }

    /// Does the same for the value that this variable would store.
    pub fn certain_for(&self, expression: &Expression, to: &Local) -> Option<Value> {
        if let Some(Simple::Local(at)) = expression.simple {
            let from = &self.body.locals[at];
            // A date may be valid in the mode of one program only.
            let is_alike = !from.is_field
                && !to.is_field
                && !to.column.kind.class().is_time()
                && from.column.kind == to.column.kind
                && from.column.collation == to.column.collation;
            if is_alike {
                return Some(self.values[at].clone());
            }
        }
        self.certain(expression).filter(|it| to.keeps(it))
    }

    /// Takes what the current operation has raised, with any error last. Returns true if a handler runs next.
    pub fn raise(&mut self, conditions: Vec<Condition>) -> bool {
        let has_failed = conditions.last().is_some_and(|it| it.level.is_none());
        let mut candidates = conditions
            .iter()
            .rev()
            .filter(|it| !has_failed || it.level.is_none());
        let found = candidates.find_map(|it| Some((self.handler_for(it)?, it.clone())));
        self.conditions = conditions;
        let Some((handler, caught)) = found else {
            return false;
        };
        let resume_at = match self.body.operations[self.current] {
            _ if handler.exits => handler.covers.end,
            Operation::Branch { end, .. } => end,
            _ => self.next,
        };
        self.active.push(Active {
            handler,
            caught,
            resume_at,
        });
        self.next = handler.own.start;
        true
    }

    /// The innermost block with a matching handler decides, and there the most specific pattern.
    fn handler_for(&self, condition: &Condition) -> Option<&'a Handler> {
        if condition.is_fatal() {
            return None;
        }
        let around = self
            .body
            .handlers
            .iter()
            .filter(|it| it.covers.contains(&self.current));
        let matching = around.filter_map(|handler| {
            let pattern = handler
                .patterns
                .iter()
                .filter(|it| it.matches(condition))
                .min()?;
            Some(((handler.covers.len(), pattern), handler))
        });
        matching.min_by_key(|it| it.0).map(|it| it.1)
    }

    /// Returns what the running handler has caught.
    pub fn caught(&self) -> Option<&Condition> {
        self.active.last().map(|it| &it.caught)
    }

    /// Returns what a SIGNAL or RESIGNAL raises with these values of its items.
    pub fn signalled(
        &self,
        signal: &Signal,
        number: Option<Value>,
        message: Option<Value>,
    ) -> Result<Condition, MysqlError> {
        let caught = self.caught().filter(|_| signal.is_again);
        let mut raised = match (signal.state, caught) {
            (Some(state), None) if !signal.is_again => user_defined(state),
            (None, Some(caught)) => caught.clone(),
            (Some(state), Some(caught)) => {
                let mut raised = user_defined(state);
                raised.error.message.clone_from(&caught.error.message);
                raised
            }
            _ => {
                return Err(MysqlError::of(
                    errors::RESIGNAL_WITHOUT_ACTIVE_HANDLER,
                    "RESIGNAL when handler not active",
                ));
            }
        };
        if let Some(value) = number {
            let number = text_of(&value)
                .parse::<u16>()
                .ok()
                .filter(|it| (1..u16::MAX).contains(it));
            raised.error.number = number.ok_or_else(|| wrong_value("MYSQL_ERRNO", &value))?;
            if RESERVED.iter().any(|it| raised.error.is(*it)) {
                return Err(MysqlError::unsupported(&format!(
                    "SIGNAL with MYSQL_ERRNO {}: choose another number",
                    raised.error.number
                )));
            }
        }
        match message {
            Some(Value::Null) => return Err(wrong_value("MESSAGE_TEXT", &Value::Null)),
            Some(value) => {
                raised.error.message = text_of(&value).chars().take(MESSAGE_CHARS_MAX).collect()
            }
            None => {}
        }
        Ok(raised)
    }
}

fn user_defined(state: &'static str) -> Condition {
    let (code, what, level) = match &state[..2] {
        "01" => (errors::SIGNAL_WARN, "warning", Some(Level::Warning)),
        "02" => (errors::SIGNAL_NOT_FOUND, "not found", None),
        _ => (errors::SIGNAL_EXCEPTION, "exception", None),
    };
    let error = MysqlError::new(
        code.number(),
        state,
        format!("Unhandled user-defined {what} condition"),
    );
    Condition { error, level }
}

fn wrong_value(item: &str, value: &Value) -> MysqlError {
    let message = format!(
        "Variable '{item}' can't be set to the value of '{:.200}'",
        text_of(value)
    );
    MysqlError::of(errors::WRONG_VALUE_FOR_VAR, message)
}
