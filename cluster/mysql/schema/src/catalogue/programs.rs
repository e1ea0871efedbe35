//! Triggers and routines, as SHOW and `information_schema` list them.

use tidegate_sql::value::Value;

use super::{Listing, columns, number, some};
use crate::column_type::{quote_name, quote_text};
use crate::definition::ColumnDefinition;
use crate::program::{Kind, Program, Trigger, type_text};
use crate::types::Context;

const TYPE_COLUMNS: &str = "DATA_TYPE #CHARACTER_MAXIMUM_LENGTH #CHARACTER_OCTET_LENGTH #NUMERIC_PRECISION \
    #NUMERIC_SCALE #DATETIME_PRECISION CHARACTER_SET_NAME COLLATION_NAME DTD_IDENTIFIER";

/// Dumps make triggers in the order of this list, which must therefore be that in which they fire.
fn each_trigger<'c>(context: &Context<'c>) -> Vec<(&'c Program, &'c Trigger)> {
    let definitions = context.definitions;
    let all = definitions
        .programs()
        .filter_map(|it| Some((&**it, it.trigger.as_ref()?)));
    let mut all = Vec::from_iter(all);
    all.sort_by_cached_key(|(_, it)| (it.table.to_lowercase(), it.event, it.timing, it.order));
    all
}

fn texts(all: &[&str]) -> Vec<Value> {
    all.iter().copied().map(Value::from).collect()
}

/// A body is stored and shown as UTF-8, whatever its client sent.
fn charsets(program: &Program) -> Vec<Value> {
    texts(&["utf8mb4", &program.collation, &program.database_collation])
}

/// Returns a listing of SHOW, with the columns of [`charsets`] behind `names`. A `+` stands for a blank.
fn shown(names: &str, last: &str) -> Listing {
    let mut listing = Listing::new(&format!(
        "{names} character_set_client collation_connection Database+Collation {last}"
    ));
    for (name, _) in &mut listing.columns {
        *name = name.replace('+', " ");
    }
    listing
}

fn type_values(column: &ColumnDefinition) -> Vec<Value> {
    columns::type_values(&column.kind, column.collation.as_deref())
}

/// `information_schema.TRIGGERS`
pub fn triggers(context: &Context<'_>) -> Listing {
    let mut listing = Listing::new(
        "TRIGGER_CATALOG TRIGGER_SCHEMA TRIGGER_NAME EVENT_MANIPULATION EVENT_OBJECT_CATALOG \
         EVENT_OBJECT_SCHEMA EVENT_OBJECT_TABLE #ACTION_ORDER ACTION_CONDITION ACTION_STATEMENT \
         ACTION_ORIENTATION ACTION_TIMING ACTION_REFERENCE_OLD_TABLE ACTION_REFERENCE_NEW_TABLE \
         ACTION_REFERENCE_OLD_ROW ACTION_REFERENCE_NEW_ROW CREATED SQL_MODE DEFINER CHARACTER_SET_CLIENT \
         COLLATION_CONNECTION DATABASE_COLLATION",
    );
    for (it, trigger) in each_trigger(context) {
        let row = [
            texts(&["def", context.database, &it.name, trigger.event.word()]),
            texts(&["def", context.database, &trigger.table]),
            vec![Value::Integer(trigger.order.into()), Value::Null],
            texts(&[&it.body, "ROW", trigger.timing.word()]),
            vec![Value::Null; 2],
            texts(&["OLD", "NEW", &it.created, &it.sql_mode, &it.definer]),
            charsets(it),
        ];
        listing.push(row.concat());
    }
    listing
}

/// `information_schema.ROUTINES`
pub fn routines(context: &Context<'_>) -> Listing {
    let mut listing = Listing::new(&format!(
        "SPECIFIC_NAME ROUTINE_CATALOG ROUTINE_SCHEMA ROUTINE_NAME ROUTINE_TYPE {TYPE_COLUMNS} ROUTINE_BODY \
         ROUTINE_DEFINITION EXTERNAL_NAME EXTERNAL_LANGUAGE PARAMETER_STYLE IS_DETERMINISTIC SQL_DATA_ACCESS SQL_PATH \
         SECURITY_TYPE CREATED LAST_ALTERED SQL_MODE ROUTINE_COMMENT DEFINER CHARACTER_SET_CLIENT \
         COLLATION_CONNECTION DATABASE_COLLATION"
    ));
    for it in context
        .definitions
        .programs()
        .filter(|it| it.kind != Kind::Trigger)
    {
        let deterministic = if it.is_deterministic { "YES" } else { "NO" };
        let no_type = || [texts(&[""]), vec![Value::Null; 8]].concat();
        let row = [
            texts(&[&it.name, "def", context.database, &it.name, it.kind.word()]),
            it.returns.as_ref().map_or_else(no_type, type_values),
            texts(&["SQL", &it.body]),
            vec![Value::Null],
            texts(&["SQL", "SQL", deterministic, &it.data_access]),
            vec![Value::Null],
            texts(&[&it.security, &it.created, &it.altered]),
            texts(&[&it.sql_mode, &it.comment, &it.definer]),
            charsets(it),
        ];
        listing.push(row.concat());
    }
    listing
}

/// `information_schema.PARAMETERS`
pub fn parameters(context: &Context<'_>) -> Listing {
    let mut listing = Listing::new(&format!(
        "SPECIFIC_CATALOG SPECIFIC_SCHEMA SPECIFIC_NAME #ORDINAL_POSITION PARAMETER_MODE PARAMETER_NAME \
         {TYPE_COLUMNS} ROUTINE_TYPE"
    ));
    for program in context.definitions.programs() {
        let mut push = |at: usize, mode: Option<&str>, column: &ColumnDefinition| {
            let name = mode.and(Some(column.name.as_str()));
            let row = [
                texts(&["def", context.database, &program.name]),
                vec![number(at), some(mode), some(name)],
                type_values(column),
                texts(&[program.kind.word()]),
            ];
            listing.push(row.concat());
        };
        if let Some(column) = &program.returns {
            push(0, None, column);
        }
        for (at, parameter) in program.parameters.iter().enumerate() {
            push(at + 1, Some(parameter.mode.word()), &parameter.column);
        }
    }
    listing
}

/// `SHOW TRIGGERS`
pub fn shown_triggers(context: &Context<'_>) -> Listing {
    let mut listing = shown(
        "Trigger Event Table Statement Timing Created sql_mode Definer",
        "",
    );
    for (it, trigger) in each_trigger(context) {
        let row = [
            texts(&[&it.name, trigger.event.word(), &trigger.table, &it.body]),
            texts(&[
                trigger.timing.word(),
                &it.created,
                &it.sql_mode,
                &it.definer,
            ]),
            charsets(it),
        ];
        listing.push(row.concat());
    }
    listing
}

/// `SHOW PROCEDURE STATUS` and `SHOW FUNCTION STATUS`
pub fn status(kind: Kind, context: &Context<'_>) -> Listing {
    let mut listing = shown(
        "Db Name Type Definer Modified Created Security_type Comment",
        "",
    );
    for it in context.definitions.programs().filter(|it| it.kind == kind) {
        let row = [
            texts(&[context.database, &it.name, kind.word(), &it.definer]),
            texts(&[&it.altered, &it.created, &it.security, &it.comment]),
            charsets(it),
        ];
        listing.push(row.concat());
    }
    listing
}

/// `SHOW CREATE TRIGGER`, `PROCEDURE` and `FUNCTION`
pub fn create(program: &Program) -> Listing {
    let mut listing = match program.kind {
        Kind::Trigger => shown("Trigger sql_mode SQL+Original+Statement", "Created"),
        Kind::Procedure => shown("Procedure sql_mode Create+Procedure", ""),
        Kind::Function => shown("Function sql_mode Create+Function", ""),
    };
    let header = match &program.trigger {
        Some(it) => format!(
            " {} {} ON {} FOR EACH ROW ",
            it.timing.word(),
            it.event.word(),
            quote_name(&it.table)
        ),
        None => routine_header(program),
    };
    let (user, host) = program.definer.rsplit_once('@').unwrap_or_default();
    let [user, host, name] = [user, host, program.name.as_str()].map(quote_name);
    let (kind, body) = (program.kind.word(), &program.body);
    let text = format!("CREATE DEFINER={user}@{host} {kind} {name}{header}{body}");
    let mut row = texts(&[&program.name, &program.sql_mode, &text]);
    row.extend(charsets(program));
    if program.kind == Kind::Trigger {
        row.push(program.created.as_str().into());
    }
    listing.push(row);
    listing
}

/// Returns what stands between a routine's name and its body. A dump loads it in the routine's `sql_mode`.
fn routine_header(program: &Program) -> String {
    let parameters = program.parameters.iter().map(|it| {
        let name = quote_name(&it.column.name);
        let kind = type_text(&it.column, &program.database_collation);
        match program.kind {
            Kind::Procedure => format!("{} {name} {kind}", it.mode.word()),
            _ => format!("{name} {kind}"),
        }
    });
    let mut first = format!("({})", Vec::from_iter(parameters).join(", "));
    if let Some(column) = &program.returns {
        first += " RETURNS ";
        first += &type_text(column, &program.database_collation);
    }
    let mut lines = vec![first];
    if program.data_access != "CONTAINS SQL" {
        lines.push(program.data_access.clone());
    }
    if program.is_deterministic {
        lines.push("DETERMINISTIC".into());
    }
    if program.security != "DEFINER" {
        lines.push(format!("SQL SECURITY {}", program.security));
    }
    if !program.comment.is_empty() {
        let quoted = match program.sql_mode.contains("NO_BACKSLASH_ESCAPES") {
            true => tidegate_sql::names::literal(&program.comment),
            false => quote_text(&program.comment),
        };
        lines.push(format!("COMMENT {quoted}"));
    }
    lines.join("\n    ") + "\n"
}
