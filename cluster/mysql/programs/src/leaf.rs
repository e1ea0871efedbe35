//! Statements and expressions with variables in them, and the values that are certain without the engine.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::declared::{Declared, Fitting};
use tidegate_mysql_schema::definition::ColumnDefinition;
use tidegate_mysql_schema::types::{Modes, MysqlError};
use tidegate_mysql_schema::{limits, parsing};
use tidegate_mysql_wire::literals::{Slot, Statement};
use tidegate_sql::Value;

/// The statement of every expression begins so.
pub(crate) const SELECT: &str = "SELECT ";

/// MySQL's statements that have readers of their own, or none.
const OTHER_VERBS: &str = "\
    ALTER ANALYZE BINLOG CACHE CHANGE CHECK CHECKSUM CLONE COMMIT CREATE DEALLOCATE DESC DESCRIBE DO DROP EXECUTE \
    EXPLAIN FLUSH GRANT HANDLER HELP IMPORT INSTALL KILL LOAD OPTIMIZE PREPARE PURGE RELEASE RENAME REPAIR RESET \
    RESTART REVOKE ROLLBACK SAVEPOINT SET SHOW SHUTDOWN START STOP TABLE TRUNCATE UNINSTALL XA";

/// A local variable, a parameter, a function's result, or a column of NEW or OLD.
#[derive(Debug, Clone)]
pub struct Local {
    /// Its name and its type as they were declared.
    pub column: ColumnDefinition,
    /// Its type for the translator.
    pub declared: Declared,
    pub(crate) is_field: bool,
}

impl Local {
    pub(crate) fn variable(column: ColumnDefinition) -> Self {
        Self {
            declared: Declared::of_variable(&column),
            column,
            is_field: false,
        }
    }

    pub(crate) fn is_integer(&self) -> bool {
        matches!(
            self.column.kind.word,
            "tinyint" | "smallint" | "mediumint" | "int" | "bigint"
        )
    }

    fn is_text(&self) -> bool {
        matches!(
            self.column.kind.word,
            "varchar" | "text" | "mediumtext" | "longtext"
        ) && self
            .column
            .charset
            .as_deref()
            .is_some_and(|it| it.starts_with("utf8"))
            && !self.is_field
    }

    /// Returns true if an assignment certainly stores this integer, string or NULL as it is.
    pub fn keeps(&self, value: &Value) -> bool {
        let kind = &self.column.kind;
        match value {
            Value::Null => true,
            Value::Integer(number) => {
                self.is_integer()
                    && kind
                        .range()
                        .is_some_and(|(min, max)| (min..=max).contains(number))
            }
            Value::Text(text) => {
                self.is_text()
                    && kind
                        .length_max()
                        .is_some_and(|max| text.len() as u64 <= max)
                    && text.is_ascii()
                    && !text.contains('\0')
            }
            _ => false,
        }
    }
}

/// A statement of a body.
#[derive(Debug)]
pub struct Leaf {
    /// It has a parameter in the place of each variable.
    pub statement: Box<Statement>,
    /// The variable of each parameter.
    pub(crate) inputs: Vec<usize>,
}

/// Fails for a syntax error in a query, an expression or a write. What is only unsupported fails when it runs.
pub(crate) fn check_syntax(statement: &Statement) -> Result<(), MysqlError> {
    let tokens = parsing::tokens(&statement.shape)?;
    let mut others = OTHER_VERBS.split_whitespace();
    if others.any(|verb| parsing::is(&tokens, 0, verb)) {
        return Ok(());
    }
    // A long INSERT runs in pieces, which are within the limits.
    let Ok(depth) = limits::depth(&tokens) else {
        return Ok(());
    };
    match limits::with_stack(depth, || parsing::parse(tokens, Modes::DEFAULT).map(drop)) {
        Err(error) if error.is(errors::PARSE_ERROR) => Err(error),
        _ => Ok(()),
    }
}

/// An expression of a body.
#[derive(Debug)]
pub struct Expression {
    /// The query for its value.
    pub leaf: Leaf,
    pub(crate) simple: Option<Simple>,
}

impl Expression {
    /// Returns the expression that reads the variable with this number.
    pub fn of_local(at: usize, local: &Local) -> Self {
        let statement = Box::new(Statement {
            shape: format!("{SELECT}{}", local.declared.parameter()),
            slots: vec![Slot::Given],
            ..Statement::default()
        });
        Self {
            leaf: Leaf {
                statement,
                inputs: vec![at],
            },
            simple: Some(Simple::Local(at)),
        }
    }

    /// Returns the query for its value as this variable stores it.
    pub fn fitted(&self, to: &Local, how: Fitting) -> Statement {
        let mut statement = Statement::clone(&self.leaf.statement);
        statement.shape = format!(
            "{SELECT}{}",
            to.declared.fitted(&statement.shape[SELECT.len()..], how)
        );
        statement
    }
}

/// The operators that [`Simple`] computes.
pub(crate) const OPERATORS: [&str; 9] = ["=", "<>", "!=", "<", "<=", ">", ">=", "+", "-"];

/// An expression whose value may be certain without the engine.
#[derive(Debug)]
pub(crate) enum Simple {
    Constant(Value),
    Local(usize),
    Binary(&'static str, Box<[Simple; 2]>),
    /// It is 1 if its operand is true, and otherwise 0.
    Truth(Box<Simple>),
}

impl Simple {
    /// Returns an integer, a string or NULL.
    pub fn value(&self, locals: &[Local], values: &[Value]) -> Option<Value> {
        let integer = |operand: &Self| match operand.value(locals, values) {
            Some(Value::Integer(number)) => Some(number),
            _ => None,
        };
        match self {
            Self::Constant(value) => Some(value.clone()),
            Self::Local(at) => locals[*at].keeps(&values[*at]).then(|| values[*at].clone()),
            Self::Truth(operand) => Some(Value::Integer((integer(operand)? != 0).into())),
            Self::Binary(operator, operands) => {
                let (left, right) = (integer(&operands[0])?, integer(&operands[1])?);
                let result: i64 = match *operator {
                    "+" => left.checked_add(right)?,
                    "-" => left.checked_sub(right)?,
                    "=" => (left == right).into(),
                    "<" => (left < right).into(),
                    "<=" => (left <= right).into(),
                    ">" => (left > right).into(),
                    ">=" => (left >= right).into(),
                    _ => (left != right).into(),
                };
                // A negative result of unsigned operands is an error.
                (result >= 0).then_some(Value::Integer(result))
            }
        }
    }
}
