//! Subqueries in the DO UPDATE of a trigger, which can call no [function of ours](super::upsert_subqueries).
//!
//! An upsert of one row becomes an UPDATE of the row with that key, and an upsert that updates nothing. At most one of
//! them writes, as long as the UPDATE leaves the key alone.

use turso_parser::ast::*;

use super::forms::{excluded, is_volatile, query_of};
use super::keys;
use super::parsed::expr_of;
use super::planner::{prepend, summarizes, values};
use super::upsert_subqueries::{KeepNames, check_names, is_one_row, reads_any};
use crate::error::{Error, Result};
use crate::facts_of::trigger_facts;
use crate::names::{self, quote};
use crate::refusals::UPSERT_SUBQUERY;
use crate::schema_facts::{Action, Command, Event, SchemaFacts, TableFacts, inputs, key};
use crate::steps::Cause;
use crate::walk::{self, Reach};
use crate::{check, generated, steps};

/// Rewrites the body of a trigger.
pub(super) fn fix(commands: &mut Vec<TriggerCmd>, facts: &SchemaFacts) -> Result<bool> {
    let count = commands.len();
    let asks_session = walk::any(commands, Reach::Subqueries, check::is_session_value);
    for mut command in std::mem::take(commands) {
        if let TriggerCmd::Insert {
            tbl_name,
            col_names,
            select,
            upsert: Some(upsert),
            ..
        } = &mut command
            && walk::any(upsert, Reach::Own, walk::is_subquery)
        {
            check_names(upsert)?;
            require(!asks_session, "beside changes() or last_insert_rowid()")?;
            let table = facts.table(tbl_name.as_str());
            let table = table.ok_or_else(|| refuse("before its table exists"))?;
            let row = Row::of(table, col_names, select)?;
            commands.push(row.take_update(tbl_name, upsert, facts)?);
        }
        commands.push(command);
    }
    Ok(commands.len() > count)
}

/// Refuses a trigger with which the two statements, in it or in another one, would no longer be one upsert.
pub(super) fn check_beside(trigger: &Stmt, facts: &SchemaFacts) -> Result<()> {
    let own = trigger_facts(trigger);
    let all = facts.triggers().chain(&own);
    let pairs = all.flat_map(|trigger| trigger.commands.windows(2));
    let mut after = None;
    for pair in pairs.filter(|pair| is_split(&pair[0], &pair[1])) {
        let after = &*after.get_or_insert_with(|| {
            let mut after = facts.clone();
            after.apply(trigger);
            after
        });
        let Some(table) = after.table(&pair[0].table) else {
            continue;
        };
        let name = &table.name;
        let is_preceded = after
            .triggers_of(name, Event::Insert)
            .any(|it| it.is_before);
        require(
            !is_preceded,
            &format!("into {name}, beside a BEFORE INSERT trigger"),
        )?;
        // The INSERT would then find no conflict.
        let frees_key = steps::of(after, &pair[..1]).iter().any(|step| {
            step.table == key(name)
                && match step.event {
                    Event::Insert => false,
                    Event::Update => {
                        step.cause != Cause::ForeignKey && step.changes_key(table, after)
                    }
                    Event::Delete => true,
                }
        });
        require(
            !frees_key,
            &format!("into {name}, that leads to a deletion there or changes a unique column"),
        )?;
    }
    Ok(())
}

pub(crate) fn is_split(update: &Command, insert: &Command) -> bool {
    update.action == Action::Update
        && update.resolution == Some(ResolveType::Abort)
        && insert.is_idle_upsert
        && names::same(&update.table, &insert.table)
        && update.sets.get(..1) == Some(insert.sets.as_slice())
}

/// The row that is to be inserted.
struct Row<'a> {
    table: &'a TableFacts,
    /// By the folded names of their columns.
    values: Vec<(String, &'a Expr)>,
    condition: Option<&'a Expr>,
}

impl<'a> Row<'a> {
    fn of(table: &'a TableFacts, named: &[Name], rows: &'a Select) -> Result<Self> {
        let (given, condition): (Vec<&Expr>, _) = match &rows.body.select {
            OneSelect::Values(rows) => (rows.iter().flatten().map(AsRef::as_ref).collect(), None),
            OneSelect::Select {
                columns,
                where_clause,
                ..
            } => (values(columns).collect(), where_clause.as_deref()),
        };
        let is_plain =
            rows.with.is_none() && rows.limit.is_none() && !given.iter().any(|it| summarizes(it));
        require(is_one_row(rows) && is_plain, "of several rows")?;
        let is_stored = |name: &String| table.generated.iter().all(|it| it.name != *name);
        let columns: Vec<String> = match named {
            [] => table
                .columns
                .iter()
                .map(|it| key(it))
                .filter(is_stored)
                .collect(),
            named => named.iter().map(|it| key(it.as_str())).collect(),
        };
        let values = columns.into_iter().zip(given).collect();
        Ok(Self {
            table,
            values,
            condition,
        })
    }

    fn take_update(
        &self,
        name: &Name,
        upsert: &mut Upsert,
        facts: &SchemaFacts,
    ) -> Result<TriggerCmd> {
        let target = self
            .target(upsert, facts)
            .ok_or_else(|| refuse("whose target is not one key of plain columns"))?;
        let UpsertDo::Set { sets, where_clause } = &mut upsert.do_clause else {
            return Err(refuse("with a subquery in its target"));
        };
        // It stays a DO UPDATE, so that it is still refused under an OR IGNORE, which the UPDATE would inherit.
        let column = sets[0].col_names[0].clone();
        let idle = Set {
            expr: Expr::Id(column.clone()).into(),
            col_names: vec![column],
        };
        let sets = std::mem::replace(sets, vec![idle]);
        let mut where_clause = where_clause.replace(expr_of("0")?.into());
        let mut terms = Vec::from_iter(self.condition.cloned());
        for column in target {
            let value = self.value(&column)?;
            terms.push(expr_of(&format!("{} = +({value})", quote(&column)))?);
        }
        let own = [key(&self.table.name)];
        let varies = |expr| query_of(expr).is_some_and(|it| reads_any(it, &own, facts));
        require(
            !is_volatile(&terms) && !walk::any(&terms, Reach::Own, varies),
            "whose key depends on its own table",
        )?;
        terms
            .into_iter()
            .for_each(|term| prepend(&mut where_clause, term));
        let mut update = TriggerCmd::Update {
            or_conflict: Some(ResolveType::Abort),
            tbl_name: name.clone(),
            sets,
            from: None,
            where_clause,
        };
        walk::command(&mut update, &mut KeepNames)?;
        walk::try_each_mut(&mut update, Reach::Subqueries, |expr| {
            self.replace_excluded(expr)
        })?;
        Ok(update)
    }

    /// The columns of the only key that the upsert is about.
    fn target(&self, upsert: &Upsert, facts: &SchemaFacts) -> Option<Vec<String>> {
        let keys = Vec::from_iter(keys::unique(self.table, facts));
        let columns: Vec<String> = match (&upsert.index, keys.as_slice()) {
            (None, [only]) => only.to_vec(),
            (
                Some(UpsertIndex {
                    targets,
                    where_clause: None,
                }),
                _,
            ) => targets.iter().flat_map(|it| inputs(&it.expr)).collect(),
            _ => return None,
        };
        let is_it = |words: &&Vec<String>| {
            words.len() == columns.len() && words.iter().all(|it| columns.contains(it))
        };
        let is_plain = columns.iter().all(|it| keys::has_column(self.table, it));
        (upsert.next.is_none() && is_plain && keys.iter().any(is_it)).then_some(columns)
    }

    fn value(&self, column: &str) -> Result<&'a Expr> {
        let found = self
            .values
            .iter()
            .find(|(name, _)| names::same(name, column));
        let (_, value) = found.ok_or_else(|| refuse(&format!("that gives {column} no value")))?;
        let is_collated = walk::any(*value, Reach::Own, |it| matches!(it, Expr::Collate(..)));
        require(
            !is_volatile(*value) && !is_collated,
            &format!("with random() or COLLATE in the value of {column}"),
        )?;
        Ok(value)
    }

    /// A column of `excluded` is converted as it would be stored. Its comparisons already state its affinity and collation.
    fn replace_excluded(&self, expr: &mut Expr) -> Result<()> {
        let Some(column) = excluded(expr).map(Name::as_str) else {
            return Ok(());
        };
        let value = expr_of(&format!("coalesce({}, NULL)", self.value(column)?))?;
        let declared = self.table.declared_types.get(&key(column));
        *expr = match generated::with_affinity(&value, declared) {
            Some(converted) => expr_of(&converted)?,
            None => value,
        };
        Ok(())
    }
}

fn require(holds: bool, otherwise: &str) -> Result<()> {
    if holds {
        Ok(())
    } else {
        Err(refuse(otherwise))
    }
}

fn refuse(which: &str) -> Error {
    UPSERT_SUBQUERY.refuse(&format!("in a trigger, an upsert {which}"))
}
