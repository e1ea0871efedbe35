//! What a statement weighs when its views and WITH tables are written out.
//!
//! The engine plans a view or a WITH table anew wherever it is read, and one inside the
//! other. So a short text can stand for a million reads (`b` reads `a` twice, `c` reads `b`
//! twice, and so on) or for a nest far deeper than its own parentheses. Both are summed up
//! here without writing anything out.

use std::collections::BTreeMap;

use tidegate_sql::ddl::fold;
use turso_parser::ast::*;

use super::refusals;
use super::walk::{self, SELECT_DEPTH, Visitor};
use super::workarounds::many_aggregates::may_become_join;
use crate::error::Result;

/// Tables that one statement may read.
pub(super) const TABLE_READS_MAX: u64 = 1_000;
/// SQL text that copies of WITH tables may add to one statement. Each can need further ones of the tables that it reads.
pub(super) const COPIED_BYTES_MAX: usize = 4 << 20;
/// How deep its tree may be: a hundred subqueries in each other, or some less and
/// expressions as deep as the parser allows. A thread with a stack of 2 MiB bears it.
pub(super) const DEPTH_MAX: usize = 120 * SELECT_DEPTH;
/// Stands for the read of a WITH table that reads no table itself; no table has this name.
const NO_TABLE: &str = "\0";

/// A SELECT without its WITH tables: what it reads, and how deep it goes.
#[derive(Debug, Clone, Default)]
pub(super) struct Weight {
    /// By lower-case name.
    pub reads: BTreeMap<String, Reads>,
    /// The deepest place of its own.
    pub deepest: usize,
    /// Subqueries with an aggregate that the engine may turn into joins.
    pub aggregates: u64,
}

/// How a table is read.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Reads {
    /// How often.
    pub count: u64,
    /// In how deep a place, at most.
    pub depth: usize,
}

/// What a view's SELECT weighs.
pub(super) fn weight_of(select: &Select) -> Weight {
    let mut weigher = Weigher::default();
    walk::select(&mut select.clone(), &mut weigher).expect("weighing refuses nothing");
    weigher.weight
}

/// The tables and views that a stored text reads, when its WITH tables are written out.
#[derive(Debug)]
pub struct TableReads {
    /// Each folded name has the number of its reads.
    pub counts: Vec<(String, usize)>,
    /// No part of the text is planned more often than this.
    pub copies: usize,
}

impl TableReads {
    pub fn of_view(select: &Select) -> Self {
        Self::of(|weigher| walk::select(&mut select.clone(), weigher))
    }

    pub fn of_trigger(when: Option<&Expr>, commands: &[TriggerCmd]) -> Self {
        Self::of(|weigher| {
            walk::optional(&mut when.cloned().map(Box::new), weigher)?;
            (commands.iter()).try_for_each(|it| walk::command(&mut it.clone(), weigher))
        })
    }

    fn of(walk: impl FnOnce(&mut Weigher) -> Result<()>) -> Self {
        let mut weigher = Weigher::default();
        walk(&mut weigher).expect("weighing refuses nothing");
        let reads = weigher.weight.reads.into_iter();
        let counts = Vec::from_iter(reads.map(|(name, it)| (name, it.count as usize)));
        let most = counts.iter().map(|it| it.1).max();
        let copies = most
            .filter(|_| !weigher.with_tables.is_empty())
            .unwrap_or(1);
        Self { counts, copies }
    }
}

/// Sums up during a walk. A WITH table counts as what it reads itself.
#[derive(Debug, Default)]
pub(super) struct Weigher {
    weight: Weight,
    depth: usize,
    /// What encloses the WITH table being read.
    enclosing: Vec<(Weight, usize)>,
    with_tables: BTreeMap<String, Weight>,
}

/// Adds to the bytes that rewrites have copied within one statement. Copies of copies grow without bound.
pub(super) fn count_copy(copied: &mut usize, bytes: usize) -> Result<()> {
    *copied += bytes;
    if *copied > COPIED_BYTES_MAX {
        let subject = format!("more than {} MiB of copies", COPIED_BYTES_MAX >> 20);
        return Err(refusals::EXPANSION.refuse(&subject));
    }
    Ok(())
}

impl Weigher {
    pub fn weight(&self) -> &Weight {
        &self.weight
    }

    /// An expression stands here.
    pub fn count(&mut self, expr: &Expr) {
        let aggregates = &mut self.weight.aggregates;
        *aggregates = aggregates.saturating_add(may_become_join(expr).into());
    }

    /// A table is read here.
    pub fn add(&mut self, name: &str) {
        let name = fold(name);
        match self.with_tables.get(&name) {
            None => self.weight.add(&name, 1, self.depth),
            Some(table) => {
                if table.reads.is_empty() {
                    self.weight.add(NO_TABLE, 1, self.depth);
                }
                for (read, reads) in &table.reads {
                    let depth = self.depth + reads.depth;
                    self.weight.add(read, reads.count, depth);
                }
                let deepest = self.depth + table.deepest;
                self.weight.deepest = self.weight.deepest.max(deepest);
                self.weight.aggregates = self.weight.aggregates.saturating_add(table.aggregates);
            }
        }
    }
}

impl Weight {
    fn add(&mut self, name: &str, count: u64, depth: usize) {
        let reads = self.reads.entry(name.to_owned()).or_default();
        reads.count = reads.count.saturating_add(count);
        reads.depth = reads.depth.max(depth);
        self.deepest = self.deepest.max(depth);
    }

    fn total(&self) -> u64 {
        let counts = self.reads.values().map(|reads| reads.count);
        counts.fold(0, u64::saturating_add)
    }
}

impl Visitor for Weigher {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.count(expr);
        if let Expr::InTable { rhs, .. } = expr {
            self.add(rhs.name.as_str());
        }
        Ok(())
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        for source in walk::sources(clause) {
            if let SelectTable::Table(name, ..) | SelectTable::TableCall(name, ..) = source {
                self.add(name.name.as_str());
            }
        }
        Ok(())
    }

    fn enter_with_table(&mut self, _: &CommonTableExpr) -> Result<()> {
        let enclosing = std::mem::take(&mut self.weight);
        let depth = std::mem::take(&mut self.depth);
        self.enclosing.push((enclosing, depth));
        Ok(())
    }

    /// Two WITH tables of one name in different places: the heavier one counts for both.
    fn leave_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        let (enclosing, depth) = self.enclosing.pop().expect("entered before it is left");
        let weight = std::mem::replace(&mut self.weight, enclosing);
        self.depth = depth;
        let known = self.with_tables.entry(fold(table.tbl_name.as_str()));
        let known = known.or_default();
        known.deepest = known.deepest.max(weight.deepest);
        known.aggregates = known.aggregates.max(weight.aggregates);
        if weight.total() >= known.total() {
            known.reads = weight.reads;
        }
        Ok(())
    }

    fn deeper(&mut self, units: usize) {
        self.depth += units;
        self.weight.deepest = self.weight.deepest.max(self.depth);
    }

    fn shallower(&mut self, units: usize) {
        self.depth -= units;
    }
}
