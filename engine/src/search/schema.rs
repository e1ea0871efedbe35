//! CREATE, DROP and RENAME of an FTS5 table, as several logged statements on ordinary tables.
//!
//! A trigger that names an FTS5 table is stored rewritten for that table's declaration. So it is rewritten anew
//! whenever a name may have changed its meaning, and has its declared form while the engine renames something in it.

use turso_parser::ast::{AlterTable, AlterTableBody, Stmt, TriggerTime};

use super::queue;
use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names;
use crate::schema::{texts, triggers};
use crate::statement_gate::search::{
    FUNCTION, QUEUE_PREFIX, SearchTable, Shadow, words_declaration,
};
use crate::statement_gate::{self, Limits, SchemaFacts};
use crate::stored_text::{carried, print, splice, unquoted, words};
use crate::threads::members;

/// Runs one schema statement: a logged one, or one of an import.
pub(crate) type Run = fn(&mut Connection, &str) -> Result<()>;

pub(crate) const LOGGED: Run = |connection, sql| logged::run_ddl(connection, sql).map(drop);

/// Has `run` run a client's schema statement, and does what FTS5 tables need around it. After an error, roll back.
pub(crate) fn around(
    connection: &mut Connection,
    facts: &SchemaFacts,
    limits: &Limits,
    sql: &str,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    let statement = parse_one(sql)?;
    let has_words = facts.search_tables().any(SearchTable::is_words);
    let concerns_words = match &statement {
        Stmt::DropTable { .. } | Stmt::DropIndex { .. } | Stmt::AlterTable(_) => has_words,
        other => words_declaration(other, facts).is_some(),
    };
    if let Stmt::AlterTable(alter) = &statement
        && matches!(
            alter.body,
            AlterTableBody::DropColumn(_) | AlterTableBody::AlterColumn { .. }
        )
    {
        // It may copy the table, and would not make their triggers again.
        super::words::drop_of(connection, facts, alter.name.name.as_str(), LOGGED)?;
    }
    with_parts(connection, facts, limits, &statement, run)?;
    if concerns_words {
        let making = members::making(connection)?;
        super::words::settle(connection, facts, LOGGED, making)?;
    }
    Ok(())
}

fn with_parts(
    connection: &mut Connection,
    facts: &SchemaFacts,
    limits: &Limits,
    statement: &Stmt,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    let created = SearchTable::of_stand_in(statement).transpose()?;
    if created.is_none() && facts.search_tables().next().is_none() {
        return run(connection);
    }
    let version = connection.schema_version()?;
    let mut triggers = Triggers {
        before: facts,
        run: LOGGED,
    };
    match statement {
        Stmt::CreateTable { tbl_name, .. } => {
            run(connection)?;
            match created {
                Some(table) if connection.schema_version()? != version => {
                    create_parts(connection, &table, tbl_name.name.as_str(), LOGGED)?;
                }
                _ => return Ok(()),
            }
        }
        Stmt::DropTable { tbl_name, .. } => {
            run(connection)?;
            let Some(table) = facts.search_table(tbl_name.name.as_str()) else {
                return Ok(());
            };
            drop_parts(connection, table, LOGGED)?;
        }
        Stmt::AlterTable(alter)
            if !matches!(
                alter.body,
                AlterTableBody::AddColumn(_) | AlterTableBody::AlterColumn { .. }
            ) =>
        {
            let form = |declared: &str, stored: &str| during(alter, declared, stored);
            let has_changed = triggers.store(connection, facts, form)?;
            match alter.body {
                AlterTableBody::DropColumn(_) => without_views(connection, facts, limits, run)?,
                _ => run(connection)?,
            }
            rename(connection, facts, alter)?;
            if !has_changed && facts.search_table(alter.name.name.as_str()).is_none() {
                return Ok(());
            }
        }
        Stmt::CreateView { .. } | Stmt::DropView { .. } => run(connection)?,
        _ => return run(connection),
    }
    triggers.rewrite(connection, limits)
}

/// The form that a trigger has while a table is altered.
fn during(alter: &AlterTable, declared: &str, stored: &str) -> Result<String> {
    let names_table = splice::has_name(declared, &alter.name.name);
    // The engine cannot store an INSTEAD OF trigger in its declared form.
    let as_declared = || match parse_one(declared) {
        Ok(Stmt::CreateTrigger {
            trigger_name,
            time: Some(TriggerTime::InsteadOf),
            ..
        }) => Err(Error::sql(format!(
            "in a database with FTS5 tables, INSTEAD OF trigger {trigger_name} cannot follow this ALTER TABLE; \
                 nothing was changed. Drop the trigger, alter the table, and create the trigger again"
        ))),
        _ => Ok(declared.to_owned()),
    };
    match &alter.body {
        AlterTableBody::RenameTo(_) if names_table => as_declared(),
        AlterTableBody::RenameColumn { old, .. } if splice::has_name(declared, old) => {
            as_declared()
        }
        // The engine checks every trigger, and does not know the columns of a table function. One that cannot read the
        // dropped column needs no check.
        AlterTableBody::DropColumn(column)
            if stored.contains(FUNCTION)
                && !(names_table && splice::has_name(declared, column)) =>
        {
            let Stmt::CreateTrigger {
                trigger_name,
                tbl_name,
                ..
            } = parse_one(stored)?
            else {
                return Ok(stored.to_owned());
            };
            let empty =
                format!("CREATE TRIGGER {trigger_name} INSERT ON {tbl_name} BEGIN SELECT 1; END");
            Ok(carried::with_declared(&empty, declared))
        }
        _ => Ok(stored.to_owned()),
    }
}

/// The engine drops a column only if it can plan every view, and it cannot plan those that read FTS5 tables. So they
/// are away meanwhile, and are checked here.
fn without_views(
    connection: &mut Connection,
    facts: &SchemaFacts,
    limits: &Limits,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    let mut views = Vec::new();
    for view in texts::dependents(connection)? {
        if view.kind == "view" && facts.is_searched(&view.name) {
            let declared = texts::shown(connection, &view.kind, &view.name, &view.sql)?;
            let name = names::quote(&view.name);
            LOGGED(connection, &format!("DROP VIEW {name}"))?;
            views.push((name, declared));
        }
    }
    run(connection)?;
    (views.iter()).try_for_each(|(_, declared)| LOGGED(connection, declared))?;
    let facts = facts.read_again(connection)?;
    views.iter().try_for_each(|(name, _)| {
        let read = statement_gate::inspect(&format!("SELECT * FROM {name}"), &facts, limits);
        let planned = read.and_then(|read| connection.describe(&read.sql));
        let in_view = |error| format!("error in view {name} after drop column: {error}");
        planned
            .map(drop)
            .map_err(|error| queue::failed(in_view(error)))
    })
}

/// Gives the FTS5 tables of an imported file their queues, and rewrites its triggers.
pub(crate) fn adopt(connection: &mut Connection, facts: &SchemaFacts, run: Run) -> Result<()> {
    for sql in facts.search_tables().flat_map(SearchTable::create_queue) {
        run(connection, &sql)?;
    }
    Triggers { before: facts, run }.rewrite(connection, &Limits::default())
}

/// Drops all objects of an FTS5 table but its stand-in.
pub(super) fn drop_parts(connection: &mut Connection, table: &SearchTable, run: Run) -> Result<()> {
    let shadows = table.shadows().map(|shadow| table.shadow(shadow));
    let shadows = shadows.map(|name| format!("DROP TABLE IF EXISTS {}", names::quote(&name)));
    let mut all = table.drop_queue().into_iter().chain(shadows);
    all.try_for_each(|sql| run(connection, &sql))
}

/// Creates them. `spelled` is the table's name as it was declared.
pub(super) fn create_parts(
    connection: &mut Connection,
    table: &SearchTable,
    spelled: &str,
    run: Run,
) -> Result<()> {
    let shadows = table.shadows().map(|s| table.create_shadow(spelled, s));
    for sql in shadows.chain(table.create_queue()) {
        run(connection, &sql)?;
    }
    let into = |shadow| {
        format!(
            "INSERT INTO {} VALUES (?, ?)",
            names::quote(&table.shadow(shadow))
        )
    };
    for (id, block) in tidegate_fts::initial_blocks() {
        connection.execute(&into(Shadow::Data), &[id.into(), block.into()])?;
    }
    let version = ["version".into(), tidegate_fts::FORMAT_VERSION.into()];
    connection
        .execute(&into(Shadow::Config), &version)
        .map(drop)
}

/// Lets the other objects of an FTS5 table follow its stand-in, if that is what was renamed.
fn rename(connection: &mut Connection, facts: &SchemaFacts, alter: &AlterTable) -> Result<()> {
    let (Some(old), AlterTableBody::RenameTo(name)) =
        (facts.search_table(alter.name.name.as_str()), &alter.body)
    else {
        return Ok(());
    };
    let new = SearchTable::new(name.as_str(), &old.using)?;
    if queue::length(connection, old)? > 0 {
        queue::index(connection, old)?;
    }
    let shadows = old.shadows().map(|shadow| {
        let to = names::quote(&format!("{}_{}", name.as_str(), shadow.suffix()));
        format!(
            "ALTER TABLE {} RENAME TO {to}",
            names::quote(&old.shadow(shadow))
        )
    });
    let mut all = (old.drop_queue().into_iter().chain(shadows)).chain(new.create_queue());
    all.try_for_each(|sql| LOGGED(connection, &sql))
}

/// The triggers that name an FTS5 table, or a view that reads one.
struct Triggers<'f> {
    /// From before the statement.
    before: &'f SchemaFacts,
    run: Run,
}

impl Triggers<'_> {
    /// Stores each as it would be stored if it were created now.
    fn rewrite(&mut self, connection: &mut Connection, limits: &Limits) -> Result<()> {
        let facts = self.before.read_again(connection)?;
        self.store(connection, &facts, |declared, _| {
            statement_gate::inspect(declared, &facts, limits).map(|inspected| inspected.sql)
        })
        .map(drop)
    }

    /// Stores each in the form that `form` gives for its declared and stored texts. Triggers fire in the order of their
    /// creation, so all behind one that changes are created again too. Says whether any changed.
    fn store(
        &mut self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        form: impl Fn(&str, &str) -> Result<String>,
    ) -> Result<bool> {
        let mut again = Vec::new();
        for trigger in triggers::live_triggers(connection)? {
            let declared = carried::declared(&trigger.sql);
            let mut all_names = words(&declared).map(|(_, place)| unquoted(&declared[place]));
            let is_affected = !names::is_auxiliary(&trigger.name)
                && (all_names
                    .any(|name| facts.is_searched(&name) || self.before.is_searched(&name))
                    || [FUNCTION, QUEUE_PREFIX]
                        .iter()
                        .any(|ours| trigger.sql.contains(ours)));
            let sql = match is_affected {
                true => form(&declared, &trigger.sql)
                    .map_err(|error| in_trigger(&trigger.name, &error))?,
                false => trigger.sql.clone(),
            };
            if !again.is_empty() || print::normal_form(&sql) != print::normal_form(&trigger.sql) {
                again.push((trigger.name, sql));
            }
        }
        for (name, _) in &again {
            (self.run)(connection, &format!("DROP TRIGGER {}", names::quote(name)))?;
        }
        (again.iter()).try_for_each(|(_, sql)| (self.run)(connection, sql))?;
        Ok(!again.is_empty())
    }
}

fn in_trigger(trigger: &str, error: &Error) -> Error {
    queue::failed(format!(
        "error in trigger {trigger}: {error}; nothing was changed. Drop the trigger first, and create it again afterwards"
    ))
}
