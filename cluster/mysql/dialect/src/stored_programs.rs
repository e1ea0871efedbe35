//! Statements about views, routines, triggers and events. They share a header that the parser reads only in part.

use sqlparser::tokenizer::TokenWithSpan;
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::Input;
use tidegate_mysql_schema::reader::Reader;
use tidegate_mysql_schema::types::{Context, Modes, MysqlError, Plan};

use super::conditional::excused;
use super::parsing::is;
use super::translate;

const OBJECTS: [&str; 5] = ["VIEW", "PROCEDURE", "FUNCTION", "TRIGGER", "EVENT"];
/// How the options in front of those words begin.
const OPTIONS: [&str; 4] = ["ALGORITHM", "DEFINER", "SQL", "AGGREGATE"];
const OPTION_TOKENS_MAX: usize = 20;

/// `None` for another statement.
pub(super) fn plan(
    input: Input<'_>,
    tokens: &[TokenWithSpan],
    context: &Context<'_>,
) -> Option<Result<Plan, MysqlError>> {
    if let Some(mut reader) = Reader::beginning(tokens, &["CALL"], context.modes) {
        reader.skip();
        return Some(Err(unsupported("PROCEDURE", &reader.qualified().ok()?.1)));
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
        (_, "VIEW") => {
            translate::define_view(input, &tokens[at..], (verb == "ALTER", replaces), context)
        }
        // A trigger in SQLite's language may have this name.
        ("DROP", "TRIGGER") if context.definitions.has_triggers() => {
            Err(unsupported(object, &name))
        }
        ("DROP", "TRIGGER") => excused(
            is_conditional,
            MysqlError::of(errors::TRG_DOES_NOT_EXIST, "Trigger does not exist"),
        ),
        ("DROP", "EVENT") => excused(
            is_conditional,
            MysqlError::of(
                errors::EVENT_DOES_NOT_EXIST,
                format!("Unknown event '{name}'"),
            ),
        ),
        ("DROP", _) => {
            let message = format!("{object} {}.{name} does not exist", context.database);
            excused(
                is_conditional,
                MysqlError::of(errors::SP_DOES_NOT_EXIST, message),
            )
        }
        _ => Err(unsupported(object, &name)),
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
    Some(unsupported(header.object, &header.name))
}

struct Header {
    verb: &'static str,
    object: &'static str,
    name: String,
    /// The place behind the word for the object.
    at: usize,
    replaces: bool,
    is_conditional: bool,
}

fn header(tokens: &[TokenWithSpan]) -> Option<Header> {
    const VERBS: [&str; 3] = ["CREATE", "ALTER", "DROP"];
    let head = &tokens[..tokens.len().min(2 * OPTION_TOKENS_MAX)];
    let mut reader = Reader::beginning(head, &VERBS, Modes::DEFAULT)?;
    let verb = VERBS.into_iter().find(|verb| reader.take(verb))?;
    let replaces = reader.take("OR REPLACE");
    let end = reader.place() + OPTION_TOKENS_MAX;
    if reader.take_one(&OPTIONS) {
        while reader.place() < end && !OBJECTS.iter().any(|object| reader.is_at(object)) {
            reader.skip();
        }
    }
    let object = OBJECTS.into_iter().find(|object| reader.take(object))?;
    let at = reader.place();
    let is_conditional = reader.take_one(&["IF EXISTS", "IF NOT EXISTS"]);
    let (_, name) = reader.qualified().unwrap_or_default();
    Some(Header {
        verb,
        object,
        name,
        at,
        replaces,
        is_conditional,
    })
}

fn unsupported(object: &str, name: &str) -> MysqlError {
    MysqlError::unsupported(&format!(
        "stored programs in MySQL's language: {object} {name:.64}"
    ))
}
