//! Keeps the auxiliary tables of views with INSTEAD OF triggers in step with the schema (ADR 229).

use tidegate_sql::affinity::Affinity;
use turso_parser::ast::{AlterTableBody, Stmt};

use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::texts::{self, Texts};
use crate::statement_gate::{SchemaFacts, uses_view_tables};
use crate::stored_text::splice;

/// Runs a schema statement of ours: with the log on a primary, without it in an import.
pub(crate) type Run = fn(&mut Connection, &str) -> Result<()>;

/// Has `run` run a client's schema statement. After an error the caller must roll back.
pub(crate) fn around(
    connection: &mut Connection,
    (facts, statement): (&SchemaFacts, &Stmt),
    run_own: Run,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    if !facts.has_view_triggers() && !uses_view_tables(statement) {
        return run(connection);
    }
    change(connection, facts, Some(statement), run_own)?;
    check_triggers(connection, statement)?;
    run(connection)?;
    check_triggers(connection, statement)?;
    let after = facts.read_again(connection)?;
    change(connection, &after, None, run_own)
}

fn change(
    connection: &mut Connection,
    facts: &SchemaFacts,
    coming: Option<&Stmt>,
    run: Run,
) -> Result<()> {
    let changes = facts.view_table_changes(coming, &mut |view, at| {
        let columns =
            connection.query_all(&format!("PRAGMA table_info({})", names::quote(view)), &[])?;
        let declared = columns.get(at).and_then(|column| column.get(2)?.as_text());
        Ok(declared.map(Affinity::of) == Some(Affinity::Real))
    })?;
    changes.iter().try_for_each(|sql| run(connection, sql))
}

/// Refuses an ALTER TABLE that the declared text of such a trigger cannot follow. Its stored text is of no use in a dump.
fn check_triggers(connection: &mut Connection, statement: &Stmt) -> Result<()> {
    let Stmt::AlterTable(alter) = statement else {
        return Ok(());
    };
    let declared = Texts::of_triggers(connection)?;
    let objects = texts::dependents(connection)?;
    let names_table = |sql: &str| splice::has_name(sql, &alter.name.name);
    let is_in_view = (objects.iter()).any(|o| o.kind == "view" && names_table(&o.sql));
    for trigger in &objects {
        let is_declared = trigger.kind == "trigger" && !names::is_auxiliary(&trigger.name);
        if !is_declared || !uses_view_tables(&parse_one(&trigger.sql)?) {
            continue;
        }
        let is_safe = match (
            declared.declared("trigger", &trigger.name, &trigger.sql),
            &alter.body,
        ) {
            (Some(text), AlterTableBody::RenameColumn { old, .. }) => {
                !(splice::has_name(text, old) && (is_in_view || names_table(text)))
            }
            (text, _) => text.is_some(),
        };
        if !is_safe {
            return Err(Error::sql(format!(
                "trigger {} is on a view or writes to one, and cannot follow this ALTER TABLE; nothing was \
                     changed. Drop the trigger, alter the table, and create the trigger again",
                trigger.name
            )));
        }
    }
    Ok(())
}
