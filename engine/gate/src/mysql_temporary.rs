//! Keeps the temporary tables of MySQL connections from other clients (ADR 229).
//!
//! The listener translates a connection's statements, and leads it only to its own tables. A statement from anywhere else
//! can neither read such a table nor find its definition.

use turso_parser::ast::{
    As, CreateTableBody, Expr, FromClause, InsertBody, Name, OneSelect, QualifiedName, SelectTable,
    Stmt,
};

use super::mentions::{Named, names_read, through_views};
use super::rewrite::{add_condition, parse_expr};
use super::schema_facts::SchemaFacts;
use super::walk;
use super::workarounds::validity::Mistake;
use crate::builtins::DEFINITIONS_TABLE;
use crate::names;
use crate::stored_text::{unquoted, words};

/// Leaves the definitions of temporary tables out of a query. Returns whether the clause reads the definitions.
pub(super) fn hide_definitions(
    clause: &mut FromClause,
    filter: &mut Option<Box<Expr>>,
    facts: &SchemaFacts,
) -> bool {
    let mut reads = false;
    for source in walk::sources(clause) {
        if let SelectTable::Table(table, alias, _) = source {
            reads |= hide(table, alias.as_ref().map(As::name), filter, facts);
        }
    }
    reads
}

/// Leaves them out of the rows that an UPDATE or DELETE finds. Returns whether the statement changes the definitions.
pub(super) fn hide_from_write(statement: &mut Stmt, facts: &SchemaFacts) -> bool {
    let (table, filter) = match statement {
        Stmt::Update(update) => (&update.tbl_name, &mut update.where_clause),
        Stmt::Delete {
            tbl_name,
            where_clause,
            ..
        } => (&*tbl_name, where_clause),
        _ => return false,
    };
    hide(table, table.alias.as_ref(), filter, facts)
}

fn hide(
    table: &QualifiedName,
    alias: Option<&Name>,
    filter: &mut Option<Box<Expr>>,
    facts: &SchemaFacts,
) -> bool {
    let has_definitions = names::same(table.name.as_str(), DEFINITIONS_TABLE)
        && (facts.table(DEFINITIONS_TABLE))
            .is_some_and(|it| it.columns.iter().any(|it| it == "name"));
    if has_definitions {
        let called = names::quote(alias.unwrap_or(&table.name).as_str());
        let is_lasting = names::is_lasting_sql(&format!("{called}.name"));
        let condition = format!("{is_lasting} OR NOT mysql_other_client()");
        add_condition(filter, parse_expr(&condition));
    }
    has_definitions
}

/// Returns the error for a statement that reaches the definitions where no condition can hide a row: through a view, in a
/// trigger, or by a conflict.
pub(super) fn unfiltered_read(
    statement: &Stmt,
    named: &Named,
    facts: &SchemaFacts,
) -> Option<Mistake> {
    facts.table(DEFINITIONS_TABLE)?;
    let is_it = |table: &QualifiedName| names::same(table.name.as_str(), DEFINITIONS_TABLE);
    let reaches = match statement {
        Stmt::CreateTrigger {
            trigger_name,
            tbl_name,
            ..
        } => {
            let reads = || through_views(names_read(statement), facts).contains(DEFINITIONS_TABLE);
            !names::is_auxiliary(trigger_name.name.as_str()) && (is_it(tbl_name) || reads())
        }
        Stmt::CreateView { .. } => false,
        Stmt::Insert {
            tbl_name,
            body: InsertBody::Select(_, Some(_)),
            ..
        } if is_it(tbl_name) => true,
        _ => named.has_indirect_definitions,
    };
    reaches.then(|| {
        Mistake::outside_mysql(format!(
            "a view, trigger or upsert cannot use {DEFINITIONS_TABLE}, which also describes the temporary tables of \
             other sessions; name the table in a plain statement"
        ))
    })
}

/// Returns the error for another client's statement that names such a table.
pub(super) fn mistake_in(statement: &Stmt, sql: &str) -> Option<Mistake> {
    let start = &names::MYSQL_TEMPORARY.as_bytes()[..names::MYSQL_TEMPORARY.len() - 1];
    let may_name = sql
        .as_bytes()
        .windows(start.len())
        .any(|it| it[0] | 0x20 == b'm' && it.eq_ignore_ascii_case(start));
    if !may_name || is_of_dump(statement) {
        return None;
    }
    let mut all = words(sql).map(|(_, place)| unquoted(&sql[place]));
    let name = all.find(|it| names::is_mysql_temporary(it))?;
    Some(Mistake::outside_mysql(format!("no such table: {name}")))
}

/// A dump of release 0.5.0 can hold such a table, and still loads. These statements read nothing of it.
fn is_of_dump(statement: &Stmt) -> bool {
    let has_subquery = || {
        walk::any(statement, walk::Reach::Subqueries, |it| {
            matches!(
                it,
                Expr::Exists(_) | Expr::Subquery(_) | Expr::InSelect { .. } | Expr::InTable { .. }
            )
        })
    };
    match statement {
        Stmt::CreateTable { body, .. } => !matches!(body, CreateTableBody::AsSelect(_)),
        Stmt::CreateIndex { .. } | Stmt::DropTable { .. } => true,
        Stmt::Delete { tbl_name, .. } => {
            names::is_reserved(tbl_name.name.as_str()) && !has_subquery()
        }
        Stmt::Insert {
            body: InsertBody::Select(rows, None),
            returning,
            ..
        } => {
            let is_list =
                matches!(rows.body.select, OneSelect::Values(_)) && rows.body.compounds.is_empty();
            is_list && returning.is_empty() && !has_subquery()
        }
        _ => false,
    }
}
