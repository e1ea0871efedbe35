//! What becomes of the schema's [rare forms](rare_forms) while one write is compiled. Nothing of it is stored.
//!
//! Those of triggers, of the views that they read and of defaults are mended. Those of indexes get guards, as CHECKs,
//! and so do [keys that replace](replaced_nulls). Triggers and their views also get the workarounds for indexes on
//! expressions here, because such an index may be created after them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use turso_parser::ast::*;

use super::replaced_nulls;
use super::schema_facts::{Event, SchemaFacts, key};
use super::steps::Step;
use super::walk::{self, Reach};
use super::workarounds::indexed_forms::Mender;
use super::workarounds::{moved_indexes, rare_forms};
use crate::error::Result;

/// See the module's head. All names are folded.
#[derive(Debug, Clone, Default)]
pub struct Mending {
    /// The tables with a rare form, a guard or a CHECK of an indexed expression that it can write, with their guards.
    pub tables: BTreeMap<String, Vec<Expr>>,
    /// The views to mend.
    pub views: BTreeSet<String>,
    pub(super) triggers: BTreeSet<String>,
    /// Of the tables and their indexes.
    facts: Arc<SchemaFacts>,
}

impl Mending {
    pub(super) fn of(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Self {
        let mut mending = Self::default();
        for step in steps.iter().filter(|it| it.event != Event::Delete) {
            let mut guards = facts.steady_guards(&step.table);
            if !guards.is_empty() || facts.guards_of(&step.table).any(|it| it.are_needed) {
                let rare = facts.guards_of(&step.table).flat_map(|it| &it.conditions);
                guards.extend(rare.cloned());
                mending.tables.insert(step.table.clone(), guards);
            }
        }
        for step in steps {
            if step.event == Event::Update && checks_indexed_expression(&step.table, facts) {
                mending.tables.entry(step.table.clone()).or_default();
            }
            for guard in replaced_nulls::guards(step, facts) {
                let guards = mending.tables.entry(step.table.clone()).or_default();
                guards.push(guard);
            }
        }
        let (mut open, mut seen) = (Vec::new(), BTreeSet::new());
        for trigger in steps.iter().flat_map(|step| step.triggers(facts)) {
            open.extend(trigger.reads.iter().map(String::as_str));
            if trigger.body.has_rare_form
                || trigger.body.minds_indexes
                    && (trigger.reads.iter())
                        .chain(trigger.commands.iter().map(|it| &it.table))
                        .any(|it| facts.has_expression_index(it))
            {
                mending.triggers.insert(key(&trigger.name));
                open.extend(trigger.commands.iter().map(|it| it.table.as_str()));
            }
        }
        while let Some(name) = open.pop() {
            if !seen.insert(name) {
                continue;
            }
            // A view that was right when the trigger was stored may need a workaround beside a later index.
            let signs = facts.signs_of_view(name);
            if signs.is_some_and(|it| it.has_rare_form) || facts.is_written_out(name) {
                mending.views.insert(key(name));
                open.extend(facts.read_by_view(name));
            }
        }
        if !mending.is_empty() {
            mending.facts = Arc::new(tables_of(facts));
        }
        mending
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tables.is_empty() && self.views.is_empty() && self.triggers.is_empty()
    }

    /// Mends the default of a column.
    pub fn mend_default(value: &mut Expr) {
        walk::each_mut(value, Reach::Own, rare_forms::mend);
    }

    /// Mends a CHECK or a guard of a table.
    pub fn mend_check(&self, table: &str, condition: &mut Expr) -> Result<()> {
        moved_indexes::fix_check(condition, table, &self.facts).map(drop)
    }

    /// Mends the SELECT of a view.
    pub fn mend_view(&self, select: &mut Select) -> Result<()> {
        walk::select(select, &mut Mender::new(&self.facts))
    }

    pub(super) fn mend_trigger(
        &self,
        when: &mut Option<Expr>,
        commands: &mut [TriggerCmd],
    ) -> Result<()> {
        let mut mender = Mender::new(&self.facts);
        if let Some(when) = when {
            walk::expr(when, &mut mender)?;
        }
        commands.iter_mut().try_for_each(|it| mender.command(it))
    }
}

fn checks_indexed_expression(table: &str, facts: &SchemaFacts) -> bool {
    let mut checks = facts.table(table).into_iter().flat_map(|it| &it.checks);
    let is_indexed = |it: &Expr| moved_indexes::fix_check(&mut it.clone(), table, facts);
    facts.has_expression_index(table) && checks.any(|it| is_indexed(it).unwrap_or(true))
}

/// These maps are shared, not copied.
fn tables_of(facts: &SchemaFacts) -> SchemaFacts {
    SchemaFacts {
        tables: facts.tables.clone(),
        indexes: facts.indexes.clone(),
        index_names: facts.index_names.clone(),
        has_guards: facts.has_guards,
        ..SchemaFacts::default()
    }
}
