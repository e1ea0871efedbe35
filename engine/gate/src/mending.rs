//! What becomes of the schema's [rare forms](rare_forms) while one write is compiled. Nothing of it is stored.
//!
//! Those of triggers, of the views that they read and of defaults are mended. The others get [`guards`], as CHECKs.

use std::collections::{BTreeMap, BTreeSet};

use turso_parser::ast::*;

use super::object_traits::Shape;
use super::schema_facts::{Event, SchemaFacts, key};
use super::steps::Step;
use super::walk::{self, Reach};
use super::workarounds::rare_forms;
use super::workarounds::{arrow_operands, guards};

/// See the module's head. All names are folded.
#[derive(Debug, Clone, Default)]
pub struct Mending {
    /// The tables with a rare form that it can write, with the guards of their indexes and generated columns.
    pub tables: BTreeMap<String, Vec<Expr>>,
    /// The views to mend.
    pub views: BTreeSet<String>,
    pub(super) triggers: BTreeSet<String>,
    /// What is indexed in the tables that the triggers name.
    indexed: Vec<Shape>,
}

impl Mending {
    pub(super) fn of(steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Self {
        let mut mending = Self::default();
        for step in steps.iter().filter(|it| it.event != Event::Delete) {
            if facts.guards_of(&step.table).any(|it| it.are_needed) {
                let guards = facts.guards_of(&step.table).flat_map(|it| &it.conditions);
                mending
                    .tables
                    .insert(step.table.clone(), guards.cloned().collect());
            }
        }
        let (mut open, mut seen) = (Vec::new(), BTreeSet::new());
        for trigger in steps.iter().flat_map(|step| step.triggers(facts)) {
            open.extend(trigger.reads.iter().map(String::as_str));
            if trigger.body.has_rare_form {
                mending.triggers.insert(key(&trigger.name));
                open.extend(trigger.commands.iter().map(|it| it.table.as_str()));
            }
        }
        while let Some(name) = open.pop() {
            if !seen.insert(name) {
                continue;
            }
            let shapes = facts.guards_of(name).flat_map(|it| &it.shapes);
            mending.indexed.extend(shapes.cloned());
            if facts.signs_of_view(name).is_some_and(|it| it.has_rare_form) {
                mending.views.insert(key(name));
                open.extend(facts.read_by_view(name));
            }
        }
        mending
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tables.is_empty() && self.views.is_empty() && self.triggers.is_empty()
    }

    /// The guard that must come before a CHECK.
    pub fn guard_of(check: &Expr) -> Option<Expr> {
        guards::guard(check, Vec::new())
    }

    /// Mends the default of a column.
    pub fn mend_default(value: &mut Expr) {
        walk::each_mut(value, Reach::Own, rare_forms::mend);
    }

    /// Mends the SELECT of a view.
    pub fn mend_view(&self, select: &mut Select) {
        walk::each_mut(select, Reach::Subqueries, |it| self.mend(it));
    }

    pub(super) fn mend_trigger(&self, when: &mut Option<Expr>, commands: &mut [TriggerCmd]) {
        if let Some(when) = when {
            walk::each_mut(when, Reach::Subqueries, |it| self.mend(it));
        }
        for command in commands {
            walk::each_mut(command, Reach::Subqueries, |it| self.mend(it));
        }
    }

    fn mend(&self, expr: &mut Expr) {
        if arrow_operands::is_raw(expr)
            || rare_forms::is_rare_form(expr) && !self.indexed.contains(&Shape::of(expr))
        {
            rare_forms::mend(expr);
        }
    }
}
