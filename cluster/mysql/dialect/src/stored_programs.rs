//! Statements about views, routines, triggers and events. They share a header that the parser reads only in part.

use sqlparser::tokenizer::TokenWithSpan;
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::Input;
use tidegate_mysql_schema::program::{Authorship, Kind};
use tidegate_mysql_schema::reader::Reader;
use tidegate_mysql_schema::types::{Context, Modes, MysqlError, Plan};

use super::conditional::excused;
use super::translate;
use super::translation::Outline;

const OBJECTS: [&str; 5] = ["VIEW", "PROCEDURE", "FUNCTION", "TRIGGER", "EVENT"];
/// How the options in front of those words begin.
const OPTIONS: [&str; 4] = ["ALGORITHM", "DEFINER", "SQL", "AGGREGATE"];
const OPTION_TOKENS_MAX: usize = 20;

/// `None` for another statement.
pub(super) fn plan(
    input: Input<'_>,
    tokens: &[TokenWithSpan],
    context: &Context<'_>,
    outline: &mut Outline,
) -> Option<Result<Plan, MysqlError>> {
    let Header {
        verb,
        object,
        name,
        at,
        replaces,
        is_conditional,
    } = header(tokens)?;
    if let Some(kind) = Kind::of(object) {
        let reader = Reader::beginning(tokens, &[verb], context.modes)?;
        let nobody = Authorship::default();
        let author = input
            .lookups
            .and_then(|it| it.authorship.as_deref())
            .unwrap_or(&nobody);
        return Some(translate::define_program(
            reader,
            kind,
            author,
            context,
            &mut outline.uses.targets,
        ));
    }
    Some(match (verb, object) {
        ("DROP", "VIEW") => return None,
        (_, "VIEW") => {
            let options = Reader::beginning(&tokens[..at], &[verb], context.modes)?;
            translate::define_view(
                input,
                options,
                &tokens[at..],
                (verb == "ALTER", replaces),
                context,
            )
        }
        ("DROP", "EVENT") => excused(
            is_conditional,
            MysqlError::of(
                errors::EVENT_DOES_NOT_EXIST,
                format!("Unknown event '{name}'"),
            ),
        ),
        _ => Err(MysqlError::unsupported(&format!(
            "EVENT {name:.64} (run its statements from a scheduler such as cron)"
        ))),
    })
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
