//! Features that wait until every replica supports them (ADR 225).

use tidegate_sql::duties::Marker;
use tidegate_sql::shape::parse_one;
use tidegate_sql::{columns, forms};
use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::corrections;
use crate::error::Result;
use crate::log::logged;
use crate::log::meta::{self, Level};
use crate::log::slots::{self, SlotState};
use crate::names::FORMER_KEYS_TABLE;
use crate::schema::texts;
use crate::search::words::Making;
use crate::statement_gate::search::SearchTable;
use crate::statement_gate::{SchemaFacts, unsupported_by};

/// The replicas with an active replication slot that may run version 0.1.0.
pub(crate) fn older(connection: &mut Connection) -> Result<Vec<String>> {
    below(connection, Level::SchemaFeatures)
}

/// Those that may lack a level.
pub(crate) fn below(connection: &mut Connection, level: Level) -> Result<Vec<String>> {
    let mut older = Vec::new();
    for slot in slots::slots(connection)? {
        if slot.state == SlotState::Active && meta::level(connection, &slot.node)? < level {
            older.push(slot.node);
        }
    }
    Ok(older)
}

/// Those that may compute other keys than this build.
pub(crate) fn with_other_keys(connection: &mut Connection) -> Result<Vec<String>> {
    let (own, mut others) = (Some(forms::fingerprint()), Vec::new());
    for slot in slots::slots(connection)? {
        if slot.state == SlotState::Active && meta::fingerprint(connection, &slot.node)? != own {
            others.push(slot.node);
        }
    }
    Ok(others)
}

/// The index that a new FULLTEXT key gets.
pub(crate) fn making(connection: &mut Connection) -> Result<Making> {
    Ok(if with_other_keys(connection)?.is_empty() {
        Making::Stamped
    } else if older(connection)?.is_empty()
        && !below(connection, Level::CorrectedFunctions)?.is_empty()
    {
        Making::Unstamped
    } else {
        Making::Nothing
    })
}

/// Refuses a feature while there is such a replica.
pub(crate) fn check(connection: &mut Connection, feature: &str) -> Result<()> {
    match older(connection)?.as_slice() {
        [] => Ok(()),
        older => Err(unsupported_by(feature, older)),
    }
}

/// The same for the first schema statement with such a feature. After it, those replicas cannot connect.
pub(crate) fn check_statement(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Stmt,
) -> Result<()> {
    check_collations(connection, statement)?;
    check_duties(connection, statement)?;
    check_former_keys(connection, facts, statement)?;
    if facts.new_form().is_some() || older(connection)?.is_empty() {
        return Ok(());
    }
    (facts.new_form_after(statement)).map_or(Ok(()), |feature| check(connection, feature))
}

/// Refuses the first duty of the MySQL listener while a replica may run version 0.3.0, which would write without it.
fn check_duties(connection: &mut Connection, statement: &Stmt) -> Result<()> {
    let Some(marker) = Marker::of(statement) else {
        return Ok(());
    };
    if meta::has_mysql_duties(connection)? {
        return Ok(());
    }
    match below(connection, Level::MysqlDuties)?.as_slice() {
        [] => Ok(()),
        older => Err(unsupported_by(&marker.subject(), older)),
    }
}

/// Refuses to begin recording former keys while a replica may run version 0.2.0, which records none as a primary.
fn check_former_keys(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Stmt,
) -> Result<()> {
    let creates = matches!(statement, Stmt::CreateTable { tbl_name, .. } if tbl_name.name.as_str() == FORMER_KEYS_TABLE);
    if !creates || facts.table(FORMER_KEYS_TABLE).is_some() {
        return Ok(());
    }
    match below(connection, Level::CorrectedFunctions)?.as_slice() {
        [] => Ok(()),
        older => Err(unsupported_by("change_feed_keys", older)),
    }
}

/// Refuses the first column with an exact collation while a replica may run version 0.2.0.
fn check_collations(connection: &mut Connection, statement: &Stmt) -> Result<()> {
    let has_one = |it: &Stmt| columns::added_by(it).iter().any(forms::has_exact_collation);
    if !has_one(statement) {
        return Ok(());
    }
    let older = below(connection, Level::CorrectedFunctions)?;
    if older.is_empty() {
        return Ok(());
    }
    let mut objects = texts::objects(connection, None)?.into_iter();
    match objects.any(|it| it.kind == "table" && parse_one(&it.sql).is_ok_and(|it| has_one(&it))) {
        true => Ok(()),
        false => Err(unsupported_by(forms::COLLATIONS_FEATURE, &older)),
    }
}

/// Has `run` run a schema statement. The first index, generated column or FTS5 content with a corrected function uses it
/// from the start, if every replica has it.
pub(crate) fn with_corrected_functions(
    connection: &mut Connection,
    statement: &Stmt,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    if connection.begins_to_hold(statement) {
        end_holding(connection)?;
    }
    // A view and the FTS5 table over it can come in either order, and neither statement computes anything.
    let may_begin = (matches!(statement, Stmt::CreateView { .. })
        || SearchTable::of_stand_in(statement).is_some())
        && connection.held_functions().is_empty();
    run(connection)?;
    if may_begin && !connection.held_functions().is_empty() {
        end_holding(connection)?;
    }
    Ok(())
}

fn end_holding(connection: &mut Connection) -> Result<()> {
    if below(connection, Level::CorrectedFunctions)?.is_empty() {
        logged::run_ddl(connection, &corrections::marker())?;
    }
    Ok(())
}
