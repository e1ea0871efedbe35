//! Changes to the parsed statement, and printing it again.
//!
//! Three things must not run as they are written:
//!
//! - `sqlite_schema` and some PRAGMAs know objects that are Tidegate's own, and names in lower case;
//!   so `listings` stand in for them.
//! - `last_insert_rowid()` and its kin would answer for the connection that happens to run the
//!   statement; so they become the session's values.
//! - The engine finds the table that is being changed from a subquery, and the keys that refer to it at
//!   COMMIT or DROP TABLE, only by its name in lower case; names are the same in any case, so it is named
//!   like that.
//!
//! Printing keeps the meaning but not the spacing, and the text of an expression is the name
//! of its column. So before printing, such columns get that text as an explicit alias.

use turso_parser::ast::*;

use super::functions::{FunctionRule, SessionFunction, function_rule};
use super::schema_facts::SchemaFacts;
use super::walk::{Node, Reach, Visitor};
use super::{SessionValues, Settings, objects, parameters, parse_command, pragmas, walk};
use crate::builtins;
use crate::error::Result;
use crate::names;

/// The schema table of a session without TEMP objects.
const NO_TEMP_OBJECTS: &str =
    "SELECT type, name, tbl_name, rootpage, sql FROM sqlite_schema WHERE 0";

/// The condition for the rows of `sqlite_sequence` that clients can write.
pub(super) const IS_CLIENTS_SEQUENCE: &str = "lower(substr(name, 1, 9)) <> 'turso_cdc' \
        AND lower(substr(name, 1, 10)) <> '_tidegate_'";

/// Replaces the functions that answer for a session by that session's values.
pub(super) fn bind_session(
    sql: &str,
    values: &SessionValues,
    settings: &Settings,
) -> Result<String> {
    let mut command = parse_command(sql)?;
    let is_term = has_session_term(statement_of(&mut command));
    let mut binder = Binder {
        values,
        settings,
        is_term,
    };
    parameters::drop_names(statement_of(&mut command))?;
    // Names first: the names of columns come from the text before the change.
    name_columns(&mut command)?;
    walk::statement(statement_of(&mut command), &mut binder)?;
    Ok(printed(&command))
}

/// Prints a changed statement.
pub(super) fn print(command: &mut Cmd) -> Result<String> {
    name_columns(command)?;
    Ok(printed(command))
}

/// The statement in an EXPLAIN, or the statement itself.
pub(super) fn statement_of(command: &mut Cmd) -> &mut Stmt {
    match command {
        Cmd::Explain(statement)
        | Cmd::Stmt(statement)
        | Cmd::ExplainQueryPlan {
            stmt: statement, ..
        } => statement,
    }
}

/// Gives the columns of a SELECT the names that they would have unprinted.
pub(super) fn name_columns_of(select: &mut Select) -> Result<()> {
    walk::select(select, &mut Namer)
}

/// The same for a statement.
pub(super) fn name_columns_in(statement: &mut Stmt) -> Result<()> {
    walk::statement(statement, &mut Namer)
}

/// Puts a listing in the place of each table of the catalogue. Says whether there was one.
pub(super) fn list_catalogue(clause: &mut FromClause, facts: &SchemaFacts) -> bool {
    let mut changed = false;
    for source in walk::sources(clause) {
        changed |= stand_in(source, facts);
    }
    changed
}

/// Keeps the log's own row out of a statement that changes `sqlite_sequence`, and finds the others by
/// their declared names.
pub(super) fn check_sequence_rows(filter: &mut Option<Box<Expr>>) -> Result<()> {
    walk::optional(filter, &mut SequenceNames::default())?;
    add_condition(filter, parse_expr(IS_CLIENTS_SEQUENCE));
    Ok(())
}

/// Names the table that a statement changes or drops, and its alias, in lower case. Says whether that
/// changed anything.
pub(super) fn fold_target(statement: &mut Stmt) -> bool {
    let target = match statement {
        Stmt::Update(update) => &mut update.tbl_name,
        Stmt::Insert { tbl_name, .. }
        | Stmt::Delete { tbl_name, .. }
        | Stmt::DropTable { tbl_name, .. } => tbl_name,
        _ => return false,
    };
    let mut changed = false;
    for name in std::iter::once(&mut target.name).chain(&mut target.alias) {
        if name.as_str().bytes().any(|byte| byte.is_ascii_uppercase()) {
            let folded = name.as_str().to_ascii_lowercase();
            *name = Name::from_string(names::quote(&folded));
            changed = true;
        }
    }
    changed
}

fn stand_in(source: &mut SelectTable, facts: &SchemaFacts) -> bool {
    if let SelectTable::TableCall(name, _, alias) = source
        && objects::is_temp_schema_table(name.name.as_str())
    {
        alias.get_or_insert_with(|| As::As(name.name.clone()));
        *name = QualifiedName::single(Name::exact(builtins::TEMP_SCHEMA.to_owned()));
        return true;
    }
    let (SelectTable::Table(name, alias, _) | SelectTable::TableCall(name, _, alias)) = source
    else {
        return false;
    };
    let called = name.name.clone();
    let alias_or_name = alias.as_ref().map_or(&name.name, As::name).clone();
    let answer = match objects::is_temp_schema_table(called.as_str()) {
        true => Some(NO_TEMP_OBJECTS.to_owned()),
        false => pragmas::as_select(called.as_str(), facts),
    };
    if let Some(answer) = answer {
        *source = SelectTable::Select {
            select: parse_select(&answer),
            alias: Some(As::As(alias_or_name)),
            lateral: false,
        };
        return true;
    }
    let Some(listing) = builtins::listing(called.as_str()) else {
        return false;
    };
    *name = QualifiedName::single(Name::exact(listing.to_owned()));
    *alias = Some(As::As(alias_or_name));
    true
}

pub(super) fn add_condition(filter: &mut Option<Box<Expr>>, condition: Box<Expr>) {
    let condition = match filter.take() {
        Some(existing) => Box::new(Expr::Binary(
            Box::new(Expr::Parenthesized(vec![existing])),
            Operator::And,
            condition,
        )),
        None => condition,
    };
    *filter = Some(condition);
}

fn parse_select(sql: &str) -> Select {
    match parse_command(sql) {
        Ok(Cmd::Stmt(Stmt::Select(select))) => select,
        other => unreachable!("the gate's own text is a SELECT: {sql}: {other:?}"),
    }
}

pub(super) fn parse_expr(text: &str) -> Box<Expr> {
    let select = parse_select(&format!("SELECT 1 WHERE {text}"));
    match select.body.select {
        OneSelect::Select {
            where_clause: Some(condition),
            ..
        } => Box::new(Expr::Parenthesized(vec![condition])),
        _ => unreachable!("the gate's own text has a WHERE clause: {text}"),
    }
}

/// A command prints itself with a semicolon.
fn printed(command: &Cmd) -> String {
    let mut text = command.to_string();
    text.truncate(text.trim_end_matches([';', ' ']).len());
    text
}

fn name_columns(command: &mut Cmd) -> Result<()> {
    name_columns_in(statement_of(command))
}

struct Namer;

impl Visitor for Namer {
    /// A bare column is named after the column, whatever its text.
    fn columns(&mut self, columns: &mut [ResultColumn]) -> Result<()> {
        for column in columns {
            let ResultColumn::Expr(value, alias) = column else {
                continue;
            };
            let bare = matches!(
                value.as_ref(),
                Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
            );
            if let (false, Some(As::ImplicitColumnName(name))) = (bare, &*alias) {
                *alias = Some(As::As(Name::exact(name.as_str().to_owned())));
            }
        }
        Ok(())
    }
}

/// `sqlite_sequence` holds folded names, and clients know declared ones.
#[derive(Default)]
struct SequenceNames {
    /// The walk comes to the column that was just given its collation.
    is_inside: bool,
}

impl Visitor for SequenceNames {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if std::mem::take(&mut self.is_inside) {
            return Ok(());
        }
        let is_name = match expr {
            Expr::Id(column) | Expr::Qualified(_, column) => names::same(column.as_str(), "name"),
            _ => false,
        };
        if is_name {
            let column = std::mem::replace(expr, Expr::Literal(Literal::Null));
            *expr = Expr::Collate(Box::new(column), Name::exact("NOCASE".to_owned()));
            self.is_inside = true;
        }
        Ok(())
    }
}

struct Binder<'v> {
    values: &'v SessionValues,
    settings: &'v Settings,
    /// A literal could be taken for the number of a column.
    is_term: bool,
}

/// True when ORDER BY or GROUP BY asks for a value of the session.
fn has_session_term(statement: &Stmt) -> bool {
    let asks = |expr: &Expr| {
        matches!(expr, Expr::FunctionCall { name, .. } | Expr::FunctionCallStar { name, .. }
            if matches!(function_rule(name.as_str()), FunctionRule::SessionValue(_)))
    };
    let groups = |core: &OneSelect| matches!(core, OneSelect::Select { group_by: Some(group), .. } if walk::any(&group.exprs, Reach::Own, asks));
    walk::any_node(statement, Reach::Subqueries, |node| {
        matches!(node, Node::Select(select)
            if walk::any(&select.order_by, Reach::Own, asks) || walk::cores_of(&select.body).any(groups))
    })
}

impl Visitor for Binder<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::FunctionCall { name, .. } | Expr::FunctionCallStar { name, .. } = expr
            && let FunctionRule::SessionValue(function) = function_rule(name.as_str())
        {
            *expr = integer(match function {
                SessionFunction::LastInsertRowid => self.values.last_insert_rowid,
                SessionFunction::Changes => self.values.changes,
                SessionFunction::TotalChanges => self.values.total_changes,
            });
            if self.is_term {
                let sum = Expr::binary(std::mem::take(expr), Operator::Add, integer(0));
                *expr = Expr::Parenthesized(vec![sum.into()]);
            }
        } else if let Some(answer) = self.settings.answer(expr) {
            *expr = integer(answer);
        }
        Ok(())
    }
}

/// An integer literal. A negative one is in parentheses; the smallest has no literal.
fn integer(value: i64) -> Expr {
    let number = |n: u64| Expr::Literal(Literal::Numeric(n.to_string()));
    if value >= 0 {
        return number(value.unsigned_abs());
    }
    let inner = if value == i64::MIN {
        let almost = Expr::unary(UnaryOperator::Negative, number(i64::MAX.unsigned_abs()));
        Expr::binary(almost, Operator::Subtract, number(1))
    } else {
        Expr::unary(UnaryOperator::Negative, number(value.unsigned_abs()))
    };
    Expr::Parenthesized(vec![Box::new(inner)])
}
