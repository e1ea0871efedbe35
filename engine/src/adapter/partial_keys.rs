//! UPDATE of a row outside a partial index whose key cannot be computed for it.
//!
//! The engine computes the new key whatever the index's condition says. So while such a statement is compiled, the key
//! is `CASE WHEN condition THEN key END`, which gives the same entries. The engine cannot search by that key, so a
//! statement that does keeps its program.

use std::collections::BTreeSet;
use std::sync::Arc;

use tc::schema::{EXPR_INDEX_SENTINEL, Index, IndexColumn, Schema};
use turso_core as tc;
use turso_parser::ast::Expr;

use super::Connection;
use super::edited_schema::Edit;
use super::held::{RARE_FORM, called_by_index};
use super::instructions::{access_paths, has_instruction};
use super::program::Program;
use crate::error::{Error, Result};

/// The statement that takes the place of `plain`, if one does.
pub(super) fn prepare(
    connection: &mut Connection,
    sql: &str,
    plain: &tc::Program,
) -> Result<Option<tc::Statement>> {
    if !plain.change_cnt_on || !has_instruction(plain, &["IdxDelete", "Program"]) {
        return Ok(None);
    }
    let edits = edits(&connection.inner.current_schema(), plain);
    if edits.is_empty() {
        return Ok(None);
    }
    let statement = connection.run_under(edits, |it| Ok(it.compile_bounded(sql).map(|it| it.0)))?;
    match statement {
        Ok(it) => Ok((access_paths(it.get_program()) == access_paths(plain)).then_some(it)),
        Err(error @ (Error::TooLarge(_) | Error::Overloaded(_))) => Err(error),
        // It fails if the index is the target of an upsert.
        Err(_) => Ok(None),
    }
}

/// Gives each such index that a program changes its other form.
fn edits(schema: &Schema, plain: &tc::Program) -> Vec<Edit> {
    // Reading a program takes longer than compiling it, and few schemas have such an index.
    if !(schema.all_indexes())
        .any(|it| it.where_clause.is_some() && it.columns.iter().any(may_fail))
    {
        return Vec::new();
    }
    let program = Program::of(plain);
    let written = BTreeSet::from_iter(program.written.iter().filter(|_| program.deletes_entries));
    let tables = written
        .iter()
        .filter_map(|root| schema.table_name_for_root_page(**root));
    tables
        .flat_map(|table| schema.get_indices(tc::NamespaceId::ROOT, table))
        .filter(|index| written.contains(&index.root_page))
        .filter_map(|index| conditional(index).map(Edit::Index))
        .collect()
}

fn conditional(index: &Index) -> Option<Arc<Index>> {
    let condition = index.where_clause.as_ref()?;
    let mut index = index.columns.iter().any(may_fail).then(|| index.clone())?;
    for key in index.columns.iter_mut().filter(|key| may_fail(key)) {
        key.expr = Some(Box::new(Expr::Case {
            base: None,
            when_then_pairs: vec![(condition.clone(), key.expr.take()?)],
            else_expr: None,
        }));
    }
    Some(Arc::new(index))
}

fn may_fail(key: &IndexColumn) -> bool {
    let starts = [RARE_FORM, "abs", "json", "unistr", "vector"];
    let value = key
        .expr
        .as_deref()
        .filter(|_| key.pos_in_table == EXPR_INDEX_SENTINEL);
    called_by_index(value.into_iter())
        .iter()
        .any(|name| starts.iter().any(|it| name.starts_with(it)))
}
