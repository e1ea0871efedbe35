//! CREATE, ALTER and DROP of triggers and routines, and what becomes of the triggers of a table that changes.

use std::sync::Arc;

use tidegate_mysql_functions::dates::Moment;
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::engine_text::ddl;
use tidegate_mysql_schema::mark::is_temporary;
use tidegate_mysql_schema::program::header::Neighbour;
use tidegate_mysql_schema::program::{Authorship, BODY_BYTES_MAX, Event, Kind, Program, unknown};
use tidegate_mysql_schema::reader::Reader;
use tidegate_mysql_schema::types::{
    Context, Definitions, MysqlError, Plan, Step, unknown_database, unknown_table,
};
use tidegate_sql::duties::{Duty, marker_sql, programs_sql};
use tidegate_sql::names;

use super::create::{definitions_step, forget, row_step, row_steps, schema_moving_steps};
use crate::conditional::excused;

/// Plans a statement about a program of this kind. The reader stands at its first word. The table of a trigger is
/// added to `targets`.
pub fn define_program(
    mut reader: Reader,
    kind: Kind,
    author: &Authorship,
    context: &Context<'_>,
    targets: &mut Vec<String>,
) -> Result<Plan, MysqlError> {
    if reader.take("CREATE") {
        return create(reader, kind, author, context, targets);
    }
    let drops = reader.take("DROP");
    let is_known = drops || (kind != Kind::Trigger && reader.take("ALTER"));
    if !is_known || !reader.take(kind.word()) {
        return reader.expected("PROCEDURE or FUNCTION");
    }
    let if_exists = drops && reader.take("IF EXISTS");
    let name = own_name(&mut reader, context)?;
    if drops && !reader.rest().is_empty() {
        return reader.expected("nothing behind the name");
    }
    let definitions = context.definitions;
    let Some(known) = definitions.program(kind, &name) else {
        check_not_sqlite(kind, &name, definitions)?;
        return excused(if_exists, unknown(kind, context.database, &name));
    };
    if drops {
        targets.extend(known.trigger.iter().map(|it| it.table.clone()));
        let steps = [
            removal(known),
            numbered(siblings(known, definitions)),
            schema_moving_steps().to_vec(),
        ];
        return Ok(Plan::Run(steps.concat()));
    }
    let mut program = Program {
        altered: time_of(author, kind),
        ..Program::clone(known)
    };
    reader.routine_changes(&mut program)?;
    Ok(Plan::Run(row_steps(
        &program.row_name(),
        Some(program.stored_text()),
    )))
}

fn create(
    mut reader: Reader,
    kind: Kind,
    author: &Authorship,
    context: &Context<'_>,
    targets: &mut Vec<String>,
) -> Result<Plan, MysqlError> {
    let definitions = context.definitions;
    let replaces = reader.take("OR REPLACE");
    let definer = reader.definer()?;
    reader.refuse(&["AGGREGATE FUNCTION"])?;
    if !reader.take(kind.word()) {
        return reader.expected(kind.word());
    }
    let if_not_exists = !replaces && reader.take("IF NOT EXISTS");
    if author.body.len() > BODY_BYTES_MAX {
        let message = format!("The body of a stored program may have {BODY_BYTES_MAX} bytes");
        return Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message));
    }
    let mut program = Program {
        body: author.body.clone(),
        sql_mode: author.sql_mode.clone(),
        collation: author.collation.clone(),
        database_collation: definitions.charset().resolved().1,
        definer: definer.unwrap_or_else(|| author.user.clone()),
        created: time_of(author, kind),
        altered: time_of(author, kind),
        ..Program::new(kind, &own_name(&mut reader, context)?)
    };
    let neighbour = reader.program_header(&mut program, context.database)?;
    let table = table_of(&mut program, context)?;
    targets.extend(table.map(|it| it.name.clone()));
    tidegate_mysql_programs::check(&program, table)?;
    check_not_sqlite(kind, &program.name, definitions)?;
    let mut steps = vec![definitions_step(), ddl(programs_sql())];
    if let Some(known) = definitions.program(kind, &program.name) {
        let is_elsewhere = known.trigger.as_ref().map(|it| &it.table) != table.map(|it| &it.name);
        if !replaces || is_elsewhere {
            return excused(if_not_exists && !is_elsewhere, exists(&program));
        }
        steps.extend(removal(known));
        steps.extend(numbered(siblings(known, definitions)));
    }
    let mut all = siblings(&program, definitions);
    all.insert(place_among(&all, neighbour)?, &program);
    steps.extend(numbered(all));
    steps.extend(marker(&program));
    steps.extend(schema_moving_steps());
    Ok(Plan::Run(steps))
}

fn own_name(reader: &mut Reader, context: &Context<'_>) -> Result<String, MysqlError> {
    match reader.qualified()? {
        (Some(other), _) if !names::same(&other, context.database) => Err(unknown_database(&other)),
        (_, name) => Ok(name),
    }
}

fn time_of(author: &Authorship, kind: Kind) -> String {
    let now = Moment::from_micros(author.now_us).unwrap_or_default();
    now.whole(if kind == Kind::Trigger { 2 } else { 0 })
}

fn exists(program: &Program) -> MysqlError {
    let code = match program.kind {
        Kind::Trigger => errors::TRG_ALREADY_EXISTS,
        _ => errors::SP_ALREADY_EXISTS,
    };
    MysqlError::of(
        code,
        format!("{} {} already exists", program.kind.word(), program.name),
    )
}

fn check_not_sqlite(kind: Kind, name: &str, definitions: &Definitions) -> Result<(), MysqlError> {
    if kind == Kind::Trigger && definitions.has_sqlite_trigger(name) {
        return Err(MysqlError::unsupported(&format!(
            "changing the trigger {name}, which is in SQLite's language: drop it with `tidegate sql`"
        )));
    }
    Ok(())
}

/// Finds the table of a trigger, and gives the trigger that table's stored name.
fn table_of<'c>(
    program: &mut Program,
    context: &Context<'c>,
) -> Result<Option<&'c Table>, MysqlError> {
    let Some(trigger) = &mut program.trigger else {
        return Ok(None);
    };
    let (database, name) = (context.database, &trigger.table);
    let table = context.definitions.table_or_view(name);
    let table = table.ok_or_else(|| unknown_table(database, name))?;
    if table.is_view {
        let message = format!("'{database}.{name}' is not BASE TABLE");
        return Err(MysqlError::of(errors::WRONG_OBJECT, message));
    }
    if is_temporary(&table.name) {
        let message = format!("Trigger's '{name}' is view or temporary table");
        return Err(MysqlError::of(errors::TRG_ON_VIEW_OR_TEMP_TABLE, message));
    }
    trigger.table.clone_from(&table.name);
    Ok(Some(table))
}

/// Returns the other triggers that fire with this one, in their order. A routine has none.
fn siblings<'d>(program: &Program, definitions: &'d Definitions) -> Vec<&'d Program> {
    let Some(own) = &program.trigger else {
        return Vec::new();
    };
    let all = definitions.fired(&own.table, own.timing, own.event);
    let others = all.filter(|it| it.row_name() != program.row_name());
    others.map(Arc::as_ref).collect()
}

fn place_among(siblings: &[&Program], neighbour: Option<Neighbour>) -> Result<usize, MysqlError> {
    let Some(Neighbour { name, is_followed }) = neighbour else {
        return Ok(siblings.len());
    };
    let at = siblings.iter().position(|it| names::same(&it.name, &name));
    at.map(|at| at + usize::from(is_followed)).ok_or_else(|| {
        let message = format!("Referenced trigger '{name:.64}' for the given action time and event type does not exist.");
        MysqlError::of(errors::REFERENCED_TRG_DOES_NOT_EXIST, message)
    })
}

/// Returns the steps that store these programs. Triggers fire in the order of the list.
fn numbered(programs: Vec<&Program>) -> Vec<Step> {
    let steps = programs
        .into_iter()
        .cloned()
        .zip(1..)
        .map(|(mut program, order)| {
            if let Some(trigger) = &mut program.trigger {
                trigger.order = order;
            }
            row_step(&program.row_name(), program.stored_text())
        });
    steps.collect()
}

fn marker_name(program: &Program) -> String {
    format!("mysql_trigger.{}", program.name)
}

/// Returns the step that keeps other clients from the writes that would fire a trigger.
fn marker(program: &Program) -> Option<Step> {
    let trigger = program.trigger.as_ref()?;
    let duty = match trigger.event {
        Event::Insert => Duty::InsertTrigger,
        Event::Update => Duty::UpdateTrigger,
        Event::Delete => Duty::DeleteTrigger,
    };
    Some(ddl(marker_sql(
        &marker_name(program),
        &trigger.table,
        duty,
        &program.name,
    )))
}

fn removal(program: &Program) -> Vec<Step> {
    let mut steps = vec![forget(&program.row_name())];
    if program.kind == Kind::Trigger {
        let index = names::quote(&marker_name(program));
        steps.push(ddl(format!("DROP INDEX IF EXISTS {index}")));
    }
    steps
}

/// Returns the steps that mark the triggers of a table that was made again.
pub(super) fn trigger_markers(table: &str, definitions: &Definitions) -> Vec<Step> {
    let triggers = definitions.triggers_on(table).iter().map(Arc::as_ref);
    triggers.filter_map(marker).collect()
}

/// Returns the steps that delete the triggers of a dropped table. Their markers go with the table.
pub(super) fn forget_triggers(table: &str, definitions: &Definitions) -> Vec<Step> {
    let triggers = definitions.triggers_on(table).iter();
    triggers.map(|it| forget(&it.row_name())).collect()
}

/// Returns the steps that keep triggers with their renamed table. The engine moves their markers.
pub(super) fn carry_triggers(from: &str, to: &str, definitions: &Definitions) -> Vec<Step> {
    let steps = definitions.triggers_on(from).iter().map(|program| {
        let mut program = Program::clone(program);
        if let Some(trigger) = &mut program.trigger {
            to.clone_into(&mut trigger.table);
        }
        row_step(&program.row_name(), program.stored_text())
    });
    steps.collect()
}
