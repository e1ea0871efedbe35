//! Reads the statement that a PREPARE names, and binds the variables of its EXECUTE.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::{Rules, Slot, Statement};
use tidegate_mysql_wire::session_commands::syntax_error;
use tidegate_mysql_wire::tokens::{Kind, Token, Tokens};
use tidegate_mysql_wire::variables::text_of;
use tidegate_mysql_wire::{bulk, literals};

use super::prepared::given;
use super::session::Session;

const NAME_BYTES_MAX: usize = 256;

pub(crate) fn scan_prepared(session: &Session, text: Value) -> Result<Statement, MysqlError> {
    let text = match text {
        Value::Blob(bytes) => bytes,
        Value::Text(text) => text.into_bytes(),
        other => return Err(syntax_error(&text_of(&other))),
    };
    // A variable holds no more either.
    if text.len() > 1 << 20 {
        return Err(MysqlError::unsupported(
            "PREPARE of a statement of over 1 MiB",
        ));
    }
    let (mut at, rules) = (
        0,
        Rules {
            latin1: false,
            ..session.rules()
        },
    );
    let statement = literals::next(&text, &mut at, rules)?
        .ok_or_else(|| MysqlError::of(errors::EMPTY_QUERY, "Query was empty"))?;
    if !literals::is_over(&text, at) {
        return Err(syntax_error(&String::from_utf8_lossy(&text[at..])));
    }
    if begins_with(
        &statement,
        "PREPARE EXECUTE DEALLOCATE USE LOCK UNLOCK LOAD",
    ) {
        return Err(MysqlError::of(
            errors::UNSUPPORTED_PS,
            "This command is not supported in the prepared statement protocol yet",
        ));
    }
    bulk::check_size(&statement, || session.server().sql_bytes_max())?;
    Ok(statement)
}

/// Returns the statement that an EXECUTE runs, with the variables of USING in it, and the database of its PREPARE.
pub(crate) fn executed_statement(
    session: &Session,
    shape: &str,
) -> Result<(Statement, Option<String>), MysqlError> {
    let mut rest = tokens(shape);
    let name = rest.nth(1).ok_or_else(|| syntax_error(""))?;
    let Some((statement, home)) = session.prepared().named(&key(&name)?) else {
        return Err(match name.is("IMMEDIATE") {
            true => MysqlError::unsupported("EXECUTE IMMEDIATE: use PREPARE and EXECUTE"),
            false => unknown(&name, "EXECUTE"),
        });
    };
    let (mut variables, count) = (Vec::new(), given(statement));
    while variables.len() <= count
        && let Some(separator) = rest.next()
    {
        let expected = if variables.is_empty() { "USING" } else { "," };
        let variable = rest
            .next()
            .filter(|it| it.kind == Kind::Variable && separator.is(expected));
        variables.push(
            variable
                .ok_or_else(|| syntax_error(&shape[separator.at..]))?
                .name(),
        );
    }
    if variables.len() != count {
        return Err(MysqlError::of(
            errors::WRONG_ARGUMENTS,
            "Incorrect arguments to EXECUTE",
        ));
    }
    // The shapes of these statements keep their variables, and a CALL may assign to them.
    if count > 0 && begins_with(statement, "SET CALL SIGNAL KILL") {
        let mut names = variables.into_iter();
        let mut bound = statement
            .respelled(|_, _| names.next().map(|it| format!(" {it} ")))
            .ok_or_else(|| syntax_error(shape))?;
        bound.slots.clear();
        return Ok((bound, home));
    }
    let mut bound = statement.clone();
    for (slot, name) in bound
        .slots
        .iter_mut()
        .filter(|it| **it == Slot::Given)
        .zip(variables)
    {
        *slot = Slot::Variable(name);
    }
    Ok((bound, home))
}

pub(crate) fn tokens(shape: &str) -> Tokens<'_> {
    Tokens::new(shape.as_bytes(), 0, Rules::default())
}

fn begins_with(statement: &Statement, any: &str) -> bool {
    tokens(&statement.shape).next().is_some_and(|it| it.is(any))
}

pub(crate) fn key(name: &Token<'_>) -> Result<String, MysqlError> {
    match name.is_name() && name.text.len() <= NAME_BYTES_MAX {
        true => Ok(name.name().to_lowercase()),
        false => Err(syntax_error(&name.name())),
    }
}

pub(crate) fn unknown(name: &Token<'_>, verb: &str) -> MysqlError {
    MysqlError::of(
        errors::UNKNOWN_STMT_HANDLER,
        format!(
            "Unknown prepared statement handler ({}) given to {verb}",
            name.name()
        ),
    )
}
