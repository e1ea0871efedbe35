//! What the gate must know of views.
//!
//! The engine writes a view out wherever it is read, so a statement weighs what its views weigh. And
//! a view that the engine would answer wrongly has to be rewritten in the statements that read it,
//! which takes its SELECT.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use turso_parser::ast::*;

use super::refusals;
use super::schema_facts::{SchemaFacts, key};
use super::weights::{DEPTH_MAX, TABLE_READS_MAX, Weight};
use crate::error::Result;

/// Views in views in views: the engine writes them out recursively.
pub(super) const VIEW_DEPTH_MAX: usize = 50;

/// A view.
#[derive(Debug, Clone)]
pub(super) struct ViewFacts {
    pub(super) weight: Weight,
    pub(super) size: ViewSize,
    pub(super) definition: Arc<ViewDefinition>,
    /// Its own, and those of the views that it reads.
    pub(super) signs: ViewSigns,
    /// The engine would answer it wrongly: a statement that reads it holds its SELECT instead.
    pub(super) is_written_out: bool,
    /// Where it cannot be written out, it is read as it is.
    pub(super) may_stand: bool,
}

#[derive(Debug)]
pub(super) struct ViewDefinition {
    pub select: Select,
    pub columns: Vec<IndexedColumn>,
}

/// The expressions of a view, with those of the views that it reads.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ViewSize {
    pub written: u64,
    /// What the planner adds at each read: see `copies`.
    pub copied: u64,
}

/// What in a view can matter to a statement that reads it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ViewSigns {
    /// Aliases that it names outside its results, and its strings in double quotes. Where a column of the reading
    /// statement has such a name, the view is written out.
    pub aliases: BTreeSet<String>,
    /// A column of it may be made by a subquery or a CAST to NUMERIC, whose types the engine mistakes.
    pub has_odd_type: bool,
    /// It has an expression that the engine gets wrong for rare values or beside an index on JSON, or it reads the catalogue.
    pub has_rare_form: bool,
    /// One of its expressions has a subquery.
    pub has_subquery: bool,
    pub joins: bool,
}

/// What a SELECT weighs with its views.
#[derive(Debug, Clone, Copy, Default)]
struct Total {
    reads: u64,
    deepest: usize,
    aggregates: u64,
}

impl ViewSigns {
    /// True when statements that read the view must be looked at.
    pub fn any(&self) -> bool {
        self.has_odd_type || self.has_rare_form || !self.aliases.is_empty()
    }

    /// Takes over those of a view that this one reads. True if there were new ones.
    pub fn add(&mut self, read: &Self) -> bool {
        let before = self.clone();
        self.aliases.extend(read.aliases.iter().cloned());
        self.has_odd_type |= read.has_odd_type;
        self.has_subquery |= read.has_subquery;
        self.has_rare_form |= read.has_rare_form;
        self.joins |= read.joins;
        before != *self
    }
}

impl SchemaFacts {
    pub(super) fn is_view(&self, name: &str) -> bool {
        self.views.contains_key(&key(name))
    }

    /// True for a view whose SELECT has to stand in the statements that read it.
    pub(super) fn is_written_out(&self, name: &str) -> bool {
        self.writes_out
            && self
                .views
                .get(&key(name))
                .is_some_and(|view| view.is_written_out)
    }

    /// True for a view that makes a statement worth a second look.
    pub(super) fn is_suspect_view(&self, name: &str) -> bool {
        self.writes_out && {
            let view = self.views.get(&key(name));
            view.is_some_and(|view| view.is_written_out || view.signs.any())
        }
    }

    /// True for a view that is written out only for rare operands.
    pub(super) fn may_stand(&self, name: &str) -> bool {
        self.views
            .get(&key(name))
            .is_some_and(|view| view.may_stand)
    }

    /// What in a view can matter to those who read it.
    pub(super) fn signs_of_view(&self, name: &str) -> Option<&ViewSigns> {
        self.views.get(&key(name)).map(|view| &view.signs)
    }

    /// By its lower-case name.
    pub(super) fn size_of_view(&self, key: &str) -> Option<ViewSize> {
        self.views.get(key).map(|view| view.size)
    }

    /// The SELECT of a view and the names that were given to its columns.
    pub(super) fn view(&self, name: &str) -> Option<(&Select, &[IndexedColumn])> {
        let view = self.views.get(&key(name))?;
        Some((&view.definition.select, &view.definition.columns))
    }

    /// The tables and views that a view names.
    pub(super) fn read_by_view(&self, name: &str) -> impl Iterator<Item = &str> {
        let view = self.views.get(&key(name));
        view.into_iter()
            .flat_map(|view| view.weight.reads.keys().map(String::as_str))
    }

    /// Refuses what reads too many tables, or in too deep a nest, when its views are
    /// written out.
    pub(super) fn check_weight(&self, weight: &Weight) -> Result<()> {
        let total = self.written_out(weight, &mut BTreeMap::new(), 0);
        if total.deepest > DEPTH_MAX {
            return Err(refusals::NESTING.refuse(""));
        }
        if total.reads > TABLE_READS_MAX {
            let subject = format!("more than {TABLE_READS_MAX} table reads");
            return Err(refusals::EXPANSION.refuse(&subject));
        }
        Ok(())
    }

    /// The subqueries of a SELECT and its views that the engine may turn into joins.
    pub(super) fn aggregates_in(&self, weight: &Weight) -> u64 {
        self.written_out(weight, &mut BTreeMap::new(), 0).aggregates
    }

    /// True for a view that has such a subquery, or reads one that has.
    pub(super) fn has_aggregates(&self, view: &str) -> bool {
        let view = self.views.get(&key(view));
        view.is_some_and(|view| self.aggregates_in(&view.weight) > 0)
    }

    /// A view is summed up once.
    fn written_out(
        &self,
        weight: &Weight,
        known: &mut BTreeMap<String, Total>,
        views: usize,
    ) -> Total {
        let mut total = Total {
            reads: 0,
            deepest: weight.deepest,
            aggregates: weight.aggregates,
        };
        if views > VIEW_DEPTH_MAX {
            total.deepest = usize::MAX;
            return total;
        }
        for (name, reads) in &weight.reads {
            let each = match (known.get(name), self.views.get(name)) {
                (Some(seen), _) => *seen,
                (None, Some(view)) => {
                    let each = self.written_out(&view.weight, known, views + 1);
                    known.insert(name.clone(), each);
                    each
                }
                (None, None) => Total::default(),
            };
            let add = |sum: u64, each: u64| sum.saturating_add(reads.count.saturating_mul(each));
            // A view that reads no table is planned each time all the same.
            total.reads = add(total.reads, each.reads.max(1));
            total.aggregates = add(total.aggregates, each.aggregates);
            total.deepest = total.deepest.max(reads.depth.saturating_add(each.deepest));
        }
        total
    }
}
