//! Writes to `sqlite_sequence`, which holds folded names, and also a row of the engine's log.

use turso_parser::ast::*;

use super::workarounds::parsed::select_of;
use super::{objects, refusals, rewrite};
use crate::builtins::FAIL;
use crate::error::Result;
use crate::names;

/// Migration tools and dumps write to `sqlite_sequence`. The row of the engine's own log is
/// kept out of it.
pub(super) fn lower(statement: &mut Stmt) -> Result<()> {
    let refused = || Err(refusals::SEQUENCE_TABLE_WRITE.refuse(""));
    match statement {
        Stmt::Update(update) => {
            let mut columns = update.sets.iter().flat_map(|set| &set.col_names);
            let only_seq = columns.all(|column| names::same(column.as_str(), "seq"));
            if !only_seq || update.from.is_some() || update.tbl_name.alias.is_some() {
                return refused();
            }
            rewrite::check_sequence_rows(&mut update.where_clause)
        }
        Stmt::Delete {
            tbl_name,
            where_clause,
            ..
        } => {
            if tbl_name.alias.is_some() {
                return refused();
            }
            rewrite::check_sequence_rows(where_clause)
        }
        Stmt::Insert {
            columns,
            body: InsertBody::Select(select, None),
            ..
        } => lower_rows(columns, select),
        _ => refused(),
    }
}

fn lower_rows(columns: &[Name], select: &mut Select) -> Result<()> {
    let columns = match columns {
        [] => vec!["name", "seq"],
        named => named.iter().map(Name::as_str).collect(),
    };
    let at = columns.iter().position(|it| names::same(it, "name"));
    let at = at.ok_or_else(|| refusals::SEQUENCE_TABLE_WRITE.refuse(""))?;
    if fold_literals(&mut select.body, at)? {
        return Ok(());
    }
    if columns.iter().any(|it| names::is_rowid_alias(it)) {
        return Err(refusals::SEQUENCE_TABLE_WRITE.refuse(""));
    }
    let mut values = Vec::from_iter(columns.into_iter().map(names::quote));
    let columns = values.join(", ");
    values[at] = format!(
        "CASE WHEN {} THEN lower(name) ELSE {FAIL}('a name in sqlite_sequence cannot be NULL or reserved') END",
        rewrite::IS_CLIENTS_SEQUENCE
    );
    *select = select_of(&format!(
        "WITH \"~rows\"({columns}) AS MATERIALIZED ({select}) SELECT {} FROM \"~rows\"",
        values.join(", ")
    ))?;
    Ok(())
}

/// Says whether each name is a literal in VALUES.
fn fold_literals(body: &mut SelectBody, at: usize) -> Result<bool> {
    let OneSelect::Values(rows) = &mut body.select else {
        return Ok(false);
    };
    for row in rows {
        let Some(Expr::Literal(Literal::String(text))) = row.get_mut(at).map(AsMut::as_mut) else {
            return Ok(false);
        };
        objects::check_name(text.trim_matches('\''))?;
        text.make_ascii_lowercase();
    }
    Ok(body.compounds.is_empty())
}
