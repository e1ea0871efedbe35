//! Compiles a statement with its triggers in the form that a [`Tracing`] gives them.
//!
//! The connection's schema has that form only meanwhile, so a statement that is sent again costs nothing more.

use std::collections::BTreeSet;

use tc::schema::Trigger;
use turso_core as tc;
use turso_parser::ast::ResolveType;

use super::edited_schema::Edit;
use super::watch::parse_trigger;
use super::{Connection, mended, undo};
use crate::ddl::fold;
use crate::error::Result;
use crate::statement_gate::Tracing;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

impl Connection {
    /// Within `run`, the statement with this text has its triggers in that form.
    pub fn with_tracing<T>(
        &mut self,
        sql: &str,
        tracing: &Tracing,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.cache.clear();
        let statement = self.take_traced(sql, tracing)?;
        self.cache.put(sql, statement);
        let outcome = run(self);
        self.cache.clear();
        outcome
    }

    /// Takes the statement from the cache, or compiles it. Its text must never be prepared in another way.
    pub(super) fn take_traced(
        &mut self,
        sql: &str,
        tracing: &Tracing,
    ) -> Result<Box<tc::Statement>> {
        if let Some(statement) = self.take_current(sql) {
            self.cache.put(sql, statement);
            return self.take_statement(sql);
        }
        let schema = self.inner.current_schema();
        let concerned = schema.triggers(ROOT).filter(|t| tracing.concerns(&t.name));
        let tables = BTreeSet::from_iter(concerned.map(|t| fold(&t.table_name)));
        let stored = tables
            .iter()
            .flat_map(|table| schema.get_triggers_for_table(ROOT, table));
        let stored = Vec::from_iter(stored.map(|trigger| &**trigger));
        let version = schema.schema_version;
        self.marked_under = Some(version);
        let mut edits = mended::edits(tracing, &schema)?;
        let traced = traced(stored, tracing)?;
        edits.extend(tables.into_iter().map(|it| Edit::Triggers(it, Vec::new())));
        edits.extend(traced.into_iter().rev().map(Edit::add_trigger));
        // A schema that is shared would be copied.
        drop(schema);
        let mut statement = match self.run_strictly_under(edits, |it| it.take_statement(sql)) {
            // Another connection has committed a schema statement, and the new schema has displaced the edits.
            Err(_) if !self.broken && self.inner.current_schema().schema_version != version => {
                return self.take_traced(sql, tracing);
            }
            compiled => compiled?,
        };
        // The caller rolls back, if the tallies show that the clause applies to the error.
        if !tracing.tallies.is_empty()
            && statement.get_program().resolve_type == ResolveType::Rollback
        {
            *statement = self.marked_as_abort(&statement);
            undo::keep_journal(&statement);
        }
        Ok(statement)
    }
}

/// What takes the place of the stored triggers, in the order of firing.
fn traced(mut stored: Vec<&Trigger>, tracing: &Tracing) -> Result<Vec<Trigger>> {
    let added = tracing.tallies.iter().chain(&tracing.sentries);
    let mut traced = added
        .map(|sql| parse_trigger(sql))
        .collect::<Result<Vec<_>>>()?;
    stored.sort_by_key(|trigger| !tracing.fires_first(&trigger.name));
    let idle = parse_trigger("CREATE TRIGGER idle DELETE ON t BEGIN SELECT 1; END")?.commands;
    for trigger in stored {
        let twin = tracing.has_twin(&trigger.name).then_some(true);
        for is_twin in twin.into_iter().chain([false]) {
            let mut it = trigger.clone();
            tracing.apply(&it.name, is_twin, &mut it.when_clause, &mut it.commands)?;
            if is_twin {
                it.name.insert_str(0, "_tidegate_twin_");
            }
            let [before, after] = tracing.escorts(&trigger.name)?;
            let escort = |side: &str, when| Trigger {
                name: format!("_tidegate_{side}_{}", it.name),
                when_clause: Some(when),
                commands: idle.clone(),
                ..trigger.clone()
            };
            let (before, after) = (
                before.map(|when| escort("call", when)),
                after.map(|when| escort("return", when)),
            );
            traced.extend(before.into_iter().chain([it]).chain(after));
        }
    }
    Ok(traced)
}
