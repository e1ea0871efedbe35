//! Statements about views, routines, triggers and events. They share a header that the parser reads only in part.

use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan};

use super::parsing::is;
use super::translate;

const OBJECTS: [&str; 5] = ["VIEW", "PROCEDURE", "FUNCTION", "TRIGGER", "EVENT"];
/// How the options in front of those words begin.
const OPTIONS: [&str; 4] = ["ALGORITHM", "DEFINER", "SQL", "AGGREGATE"];
const OPTION_TOKENS_MAX: usize = 20;

/// `None` for another statement.
pub(super) fn plan(
    shape: &str,
    tokens: &[TokenWithSpan],
    context: &Context<'_>,
) -> Option<Result<Plan, MysqlError>> {
    if is(tokens, 0, "CALL") {
        return Some(Err(unsupported("PROCEDURE", name_at(tokens, 1))));
    }
    let Header {
        verb,
        object,
        name,
        at,
        replaces,
        is_conditional,
    } = header(tokens)?;
    Some(match (verb, object) {
        ("DROP", "VIEW") => return None,
        (_, "VIEW") => translate::define_view(
            shape,
            &tokens[at + 1..],
            (verb == "ALTER", replaces),
            context,
        ),
        // A trigger in SQLite's language may have this name.
        ("DROP", "TRIGGER") if context.definitions.has_triggers() => Err(unsupported(object, name)),
        ("DROP", _) if is_conditional => Ok(Plan::Nothing),
        ("DROP", "TRIGGER") => Err(MysqlError::of(
            errors::TRG_DOES_NOT_EXIST,
            "Trigger does not exist",
        )),
        ("DROP", "EVENT") => Err(MysqlError::of(
            errors::EVENT_DOES_NOT_EXIST,
            format!("Unknown event '{name}'"),
        )),
        ("DROP", _) => {
            let message = format!("{object} {}.{name} does not exist", context.database);
            Err(MysqlError::of(errors::SP_DOES_NOT_EXIST, message))
        }
        _ => Err(unsupported(object, name)),
    })
}

/// The error for a statement that is cut off at the first `;` of a stored program's body.
pub fn refusal_of_body(shape: &str) -> Option<MysqlError> {
    let tokens = super::parsing::tokens(shape).ok()?;
    if is(&tokens, 0, "BEGIN") && is(&tokens, 1, "NOT") {
        return Some(unsupported("BEGIN", "NOT ATOMIC"));
    }
    let header =
        header(&tokens).filter(|header| header.verb != "DROP" && header.object != "VIEW")?;
    Some(unsupported(header.object, header.name))
}

struct Header<'t> {
    verb: &'static str,
    object: &'static str,
    name: &'t str,
    /// Where the word for the object stands.
    at: usize,
    replaces: bool,
    is_conditional: bool,
}

fn header(tokens: &[TokenWithSpan]) -> Option<Header<'_>> {
    let verb = ["CREATE", "ALTER", "DROP"]
        .into_iter()
        .find(|verb| is(tokens, 0, verb))?;
    let replaces = is(tokens, 1, "OR") && is(tokens, 2, "REPLACE");
    let first = if replaces { 3 } else { 1 };
    let has_options = OPTIONS.iter().any(|option| is(tokens, first, option));
    let last = first + if has_options { OPTION_TOKENS_MAX } else { 0 };
    let object_at = |at| {
        Some((
            at,
            OBJECTS.into_iter().find(|object| is(tokens, at, object))?,
        ))
    };
    let (at, object) = (first..=last).find_map(object_at)?;
    let is_conditional = is(tokens, at + 1, "IF");
    let name = name_at(
        tokens,
        at + match (is_conditional, verb) {
            (false, _) => 1,
            (true, "CREATE") => 4,
            (true, _) => 3,
        },
    );
    Some(Header {
        verb,
        object,
        name,
        at,
        replaces,
        is_conditional,
    })
}

/// Without its database.
fn name_at(tokens: &[TokenWithSpan], at: usize) -> &str {
    let token = |at: usize| tokens.get(at).map(|token| &token.token);
    match token(if token(at + 1) == Some(&Token::Period) {
        at + 2
    } else {
        at
    }) {
        Some(Token::Word(name)) => &name.value,
        _ => "",
    }
}

fn unsupported(object: &str, name: &str) -> MysqlError {
    MysqlError::unsupported(&format!(
        "stored programs in MySQL's language: {object} {name:.64}"
    ))
}
