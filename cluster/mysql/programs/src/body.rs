//! The compiled form of a body.

use std::ops::Range;
use std::sync::OnceLock;

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::program::Kind;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::uses::Uses;

use crate::condition::Pattern;
use crate::leaf::{Expression, Leaf, Local};

/// A body that is ready to run.
#[derive(Debug, Default)]
pub struct Body {
    /// The variables of all blocks. A routine's parameters come first.
    pub locals: Vec<Local>,
    /// The variables that stand for columns of NEW and OLD.
    pub fields: Vec<Field>,
    /// The query of each cursor.
    pub cursors: Vec<Leaf>,
    pub(crate) operations: Vec<Operation>,
    pub(crate) handlers: Vec<Handler>,
    pub(crate) has_effects: bool,
    pub(crate) has_results: bool,
    /// The error for the first statement that a trigger or a function must not run.
    pub(crate) restriction: Option<MysqlError>,
    pub(crate) uses: OnceLock<Vec<Uses>>,
}

/// A column of NEW or OLD.
#[derive(Debug, Clone, Copy)]
pub struct Field {
    /// It belongs to NEW.
    pub is_new: bool,
    /// Its place among the table's visible columns.
    pub column: usize,
    /// Its variable.
    pub local: usize,
}

/// One step of a body.
#[derive(Debug)]
pub enum Operation {
    /// Runs a statement, whose rows go to the client.
    Run(Leaf),
    /// Assigns a value.
    Set(Target, Expression),
    /// `SELECT … INTO`.
    Select(Leaf, Vec<Target>),
    /// Continues at this operation.
    Jump(usize),
    /// Chooses among operations.
    Branch {
        /// Its value is a place in `ways`.
        test: Expression,
        /// The operations at which the run can continue.
        ways: Vec<usize>,
        /// A CONTINUE handler resumes here if the test fails.
        end: usize,
    },
    /// Declares a cursor, which an earlier pass through its block may have left open.
    Declare(usize),
    /// OPEN.
    Open(usize),
    /// FETCH.
    Fetch(usize, Vec<Target>),
    /// CLOSE.
    Close(usize),
    /// SIGNAL or RESIGNAL.
    Signal(Box<Signal>),
    /// GET DIAGNOSTICS.
    Diagnostics {
        /// It reads the condition of the running handler.
        is_stacked: bool,
        /// The number after CONDITION.
        number: Option<Expression>,
        /// What it assigns.
        items: Vec<(Target, Item)>,
    },
    /// CALL.
    Call(Call),
    /// Ends a function with a value of this variable's type.
    Return(usize, Expression),
    /// Ends a handler.
    Resume,
    /// Raises an error.
    Fail(MysqlError),
}

/// What a value is assigned to.
#[derive(Debug, Clone)]
pub enum Target {
    /// A local variable, a parameter or a column of NEW.
    Local(usize),
    /// A user variable, as it is written.
    User(String),
}

/// SIGNAL or RESIGNAL.
#[derive(Debug)]
pub struct Signal {
    pub(crate) is_again: bool,
    pub(crate) state: Option<&'static str>,
    /// MYSQL_ERRNO.
    pub number: Option<Expression>,
    /// MESSAGE_TEXT.
    pub message: Option<Expression>,
}

/// What GET DIAGNOSTICS can read.
#[derive(Debug, Clone, Copy)]
pub enum Item {
    /// NUMBER.
    Count,
    /// ROW_COUNT.
    Rows,
    /// MYSQL_ERRNO.
    Number,
    /// RETURNED_SQLSTATE.
    State,
    /// MESSAGE_TEXT.
    Message,
}

/// CALL.
#[derive(Debug)]
pub struct Call {
    /// The database, if the statement names one.
    pub database: Option<String>,
    /// The procedure.
    pub name: String,
    /// Its arguments.
    pub arguments: Vec<Argument>,
}

/// An argument of CALL.
#[derive(Debug)]
pub struct Argument {
    /// What an IN parameter gets.
    pub value: Expression,
    /// What an OUT parameter sets.
    pub target: Option<Target>,
    /// It is a `?`, so the value of an OUT parameter is sent to the client.
    pub is_bound: bool,
}

#[derive(Debug)]
pub(crate) struct Handler {
    pub patterns: Vec<Pattern>,
    pub exits: bool,
    /// Its own operations.
    pub own: Range<usize>,
    /// The operations of its block, without the declarations.
    pub covers: Range<usize>,
}

impl Body {
    /// Returns true if it has a handler for more than warnings and missing rows.
    pub fn handles_errors(&self) -> bool {
        let mut patterns = self.handlers.iter().flat_map(|it| &it.patterns);
        patterns.any(|it| !matches!(it, Pattern::NotFound | Pattern::Warning))
    }

    /// Returns every leaf that can read or write a table. An expression is a SELECT.
    pub fn statements(&self) -> impl Iterator<Item = &Statement> {
        let mut leaves = Vec::from_iter(&self.cursors);
        for operation in &self.operations {
            match operation {
                Operation::Run(leaf) | Operation::Select(leaf, _) => leaves.push(leaf),
                Operation::Set(_, value)
                | Operation::Return(_, value)
                | Operation::Branch { test: value, .. } => leaves.push(&value.leaf),
                Operation::Call(call) => {
                    leaves.extend(call.arguments.iter().map(|it| &it.value.leaf))
                }
                _ => {}
            }
        }
        leaves.into_iter().map(|leaf| &*leaf.statement)
    }

    /// Returns what each of its [statements](Self::statements) uses.
    pub fn uses(&self) -> &[Uses] {
        let read = || self.statements().map(Uses::of_scanned).collect();
        self.uses.get_or_init(read)
    }

    /// Returns its CALL statements.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.operations.iter().filter_map(|it| match it {
            Operation::Call(call) => Some(call),
            _ => None,
        })
    }

    /// Returns the names of the procedures that it calls.
    pub fn procedures(&self) -> impl Iterator<Item = &str> {
        self.calls().map(|call| call.name.as_str())
    }

    /// Returns true if it writes, sets a variable of the session or calls a procedure.
    pub fn has_effects(&self) -> bool {
        self.has_effects
    }

    /// Fails unless it may run as a part of a program of this kind.
    pub fn check_within(&self, kind: Kind) -> Result<(), MysqlError> {
        match &self.restriction {
            _ if kind == Kind::Procedure => Ok(()),
            Some(error) => Err(error.clone()),
            None if self.has_results => {
                let message = format!(
                    "Not allowed to return a result set from a {}",
                    kind.word().to_lowercase()
                );
                Err(MysqlError::of(errors::SP_NO_RETSET, message))
            }
            None => Ok(()),
        }
    }
}
