//! What the text of a trigger means for the statements that fire it.

use turso_parser::ast::*;

use super::buffers::Buffers;
use super::calls::calls;
use super::object_traits::TriggerBody;
use super::upsert_names;
use super::walk::{self, Reach};
use super::workarounds::{exact_like, indexed_json, minds_indexes, rare_forms, stored_listings};
use crate::names;

impl TriggerBody {
    pub(super) fn of(trigger: &Stmt, commands: &[TriggerCmd]) -> Self {
        let has = |test: fn(&Expr) -> bool| walk::any(trigger, Reach::Subqueries, test);
        let fails = |command: &TriggerCmd| {
            matches!(command, TriggerCmd::Insert { or_conflict, .. } | TriggerCmd::Update { or_conflict, .. }
                if *or_conflict == Some(ResolveType::Fail))
        };
        let mut from_first_write = commands
            .iter()
            .skip_while(|c| matches!(c, TriggerCmd::Select(_)));
        let skips = |expr: &Expr| matches!(expr, Expr::Raise(ResolveType::Ignore, _));
        Self {
            upsert_names: upsert_names::of(trigger),
            names_read: super::mentions::names_read(trigger),
            skips: walk::any(trigger, Reach::Subqueries, skips),
            skips_late: from_first_write.any(|c| walk::any(c, Reach::Subqueries, skips)),
            buffers: Buffers::without_views(trigger, &mut Vec::new()),
            asks_total: has(|expr| calls(expr, "total_changes")),
            says_fail: commands.iter().any(fails)
                || has(|expr| matches!(expr, Expr::Raise(ResolveType::Fail, _))),
            depends_on_case: exact_like::depends_on_case(trigger),
            has_rare_form: has(rare_forms::is_rare_form)
                || has(indexed_json::is_suspect)
                || stored_listings::are_read(trigger),
            minds_indexes: minds_indexes(trigger)
                || (commands.iter())
                    .any(|it| matches!(it, TriggerCmd::Update { from: Some(_), .. })),
            gives_commands: commands.iter().any(gives_command),
        }
    }
}

fn gives_command(command: &TriggerCmd) -> bool {
    let TriggerCmd::Insert {
        tbl_name,
        col_names,
        select,
        ..
    } = command
    else {
        return false;
    };
    // Of our tables, only queues have this column.
    let at = col_names.iter().position(|c| c.as_str() == "command");
    let Some(at) = at.filter(|_| names::is_internal(tbl_name.as_str())) else {
        return false;
    };
    let deletes =
        |value: &Expr| matches!(value, Expr::Literal(Literal::String(text)) if text == "'delete'");
    let only_deletes = match &select.body.select {
        OneSelect::Values(rows) => (rows.iter()).all(|row| row.get(at).is_some_and(|v| deletes(v))),
        OneSelect::Select { columns, .. } => {
            matches!(columns.get(at), Some(ResultColumn::Expr(value, _)) if deletes(value))
        }
    };
    !only_deletes || !select.body.compounds.is_empty()
}
