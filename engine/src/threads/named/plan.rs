//! Derives from a statement the queries for the rows that it names.

use std::ops::Range;
use std::sync::Arc;

use turso_parser::ast::{
    Expr, FromClause, InsertBody, JoinConstraint, OneSelect, Operator, QualifiedName, ResolveType,
    ResultColumn, Select, SelectTable, Stmt, Update, UpsertDo, With,
};
use turso_parser::token::TokenType;

use crate::adapter::Connection;
use crate::ddl::{fold, parse_one};
use crate::error::Result;
use crate::locking::table::Name;
use crate::locking::terms::{Equality, Term, asks_for_change, operands};
use crate::names;
use crate::statement_gate::{Inspected, Kind};
use crate::stored_text::words;
use crate::threads::access::Table;
use crate::threads::facts::Facts;
use crate::threads::known::Known;
use crate::threads::touched::ROWS_MAX;

/// The rows that a write offers to its table.
const NEW: &str = "\"_tidegate_new\"";
/// Functions of MySQL's variables, which must not be called more often than the statement calls them.
const STATEFUL: [&str; 2] = ["mysql_assign", "mysql_variable"];

/// The queries of one text under one schema.
#[derive(Debug, Default)]
pub(crate) struct Naming {
    pub(super) sought: Vec<Sought>,
    pub(super) offered: Option<Offered>,
    pub(super) on_duplicate: OnDuplicate,
    /// An UPDATE or DELETE with a join, or a text that was not looked into. InnoDB locks the rows that such a statement
    /// joins at every isolation level, so it must not outlast a change to them.
    pub(crate) may_join: bool,
    /// The conditions by which it searches its tables.
    pub(crate) searches: Vec<Arc<Search>>,
    /// The tables that a write searches without naming a key, each with the query for those rows unless it reads all.
    pub(super) scanned: Vec<(Name, Option<Probe>)>,
    /// It finds nothing but the rows of so many values of a key.
    pub(super) only_keys: Option<u64>,
    /// It reaches this table only through those rows, and through the keys of the rows that it writes.
    pub(super) keyed: Option<Name>,
}

/// The condition by which a statement searches one table.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) table: Name,
    /// It gives the rows that meet the condition, among those whose ids lie between its last two parameters.
    pub(super) test: Probe,
    /// No further row can matter to a statement that has changed or returned so many.
    pub(super) rows_max: Count,
}

/// A number of rows.
#[derive(Debug, Clone, Copy)]
pub(super) enum Count {
    Fixed(u64),
    /// It is the value of the parameter at this index.
    Parameter(usize),
}

/// A query with the first so many parameters of the statement.
#[derive(Debug)]
pub(super) struct Probe {
    pub(super) known: Arc<Known>,
    pub(super) parameters: usize,
}

/// What a condition looks for in a table.
#[derive(Debug)]
pub(super) struct Sought {
    pub(super) table: Arc<Table>,
    /// A write only reads it.
    pub(super) is_source: bool,
    /// The ids of the rows.
    pub(super) rows: Probe,
    /// The statement itself locks all of them, if it succeeds.
    pub(super) is_covered: bool,
    /// It is the statement's one row, which is locked if the statement has changed or returned any.
    pub(super) is_single: bool,
    /// The number of the key that it names, and each of its values.
    pub(super) keys: Option<(usize, Probe)>,
}

/// The keys of new and changed rows.
#[derive(Debug)]
pub(super) struct Offered {
    pub(super) probe: Probe,
    pub(super) keys: Vec<OfferedKey>,
}

/// A key of a table, and the columns of the probe that hold its value.
#[derive(Debug)]
pub(super) struct OfferedKey {
    pub(super) table: Arc<Table>,
    pub(super) number: usize,
    pub(super) columns: Range<usize>,
    pub(super) role: Role,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// A unique key of the written table.
    Own,
    Parent,
}

/// What a write does about a row that has its key already.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum OnDuplicate {
    #[default]
    Fails,
    Skips,
    Updates,
    Replaces,
}

/// What a table is to the statement that names a key of it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Its only table, of which it locks the rows that meet its conditions.
    Alone,
    /// The same, but it may pass over some of those.
    Filtered,
    /// One of a join or of a subquery.
    Among,
}

struct Planner<'a> {
    connection: &'a mut Connection,
    facts: &'a Facts,
    naming: Naming,
    /// The table of an UPDATE or DELETE.
    target: Option<String>,
    is_write: bool,
    /// The LIMIT of the present SELECT, or of one around it. One that cannot be told counts as 1.
    limit: Option<Count>,
}

/// A table with the name that it goes by.
struct Source {
    table: Arc<Table>,
    alias: String,
}

impl Naming {
    /// Of a write or a locking read. It lasts as long as the schema.
    pub(crate) fn of<'k>(
        connection: &mut Connection,
        facts: &Facts,
        known: &'k Known,
    ) -> Result<&'k Self> {
        if let Some(naming) = known.naming.get() {
            return Ok(naming);
        }
        let mut planner = Planner {
            connection,
            facts,
            naming: Self::default(),
            target: None,
            is_write: known.kind != Kind::Read,
            limit: None,
        };
        if !known.uses_session_values
            && !STATEFUL.iter().any(|name| known.sql.contains(name))
            && !(known.parameters.as_ref()).is_some_and(|written| written.any_named())
            && let Ok(statement) = parse_one(&known.sql)
        {
            planner.statement(&statement)?;
            let is_simple = selects_in(&known.sql) == usize::from(!planner.is_write)
                && matches!(planner.naming.on_duplicate, OnDuplicate::Fails);
            if !is_simple {
                (planner.naming.only_keys, planner.naming.keyed) = (None, None);
            }
        } else {
            planner.naming.may_join = true;
        }
        Ok(known.naming.get_or_init(|| planner.naming))
    }
}

impl Source {
    fn sql(&self) -> String {
        format!(
            "{} AS {}",
            self.table.shape.quoted_name(),
            names::quote(&self.alias)
        )
    }

    /// The query for the ids of its rows, up to the end of its name.
    fn ids(&self) -> String {
        self.ids_in(&self.sql())
    }

    /// Returns the same for a FROM clause that it is a part of.
    fn ids_in(&self, from: &str) -> String {
        let (alias, id) = (names::quote(&self.alias), &self.table.shape.rowid_alias);
        format!("SELECT {alias}.{} FROM {from}", names::quote(id))
    }
}

impl Planner<'_> {
    fn probe(&self, sql: &str) -> Probe {
        let mut known = Known::new(Inspected {
            kind: Kind::Read,
            sql: format!("{sql} LIMIT {}", ROWS_MAX + 1),
            uses_session_values: false,
            touches_session_triggers: false,
        });
        known.plans = Some(self.facts.plans(Vec::new()));
        Probe {
            parameters: parameters_of(sql),
            known: Arc::new(known),
        }
    }

    fn statement(&mut self, statement: &Stmt) -> Result<()> {
        match statement {
            Stmt::Select(select) => self.select(select),
            Stmt::Update(update) => self.update(update),
            Stmt::Delete {
                tbl_name,
                where_clause,
                ..
            } => {
                let conditions = conjuncts(where_clause.as_deref());
                if let Some(source) = self.written(tbl_name)? {
                    self.target = Some(fold(&source.table.name));
                    let keys = self.seek(&source, &conditions, Place::Alone);
                    self.note_keys(&source.table, keys);
                    self.search(&source, None, &conditions, keys);
                }
                self.subqueries(&conditions)
            }
            Stmt::Insert {
                with,
                or_conflict,
                tbl_name,
                columns,
                body: InsertBody::Select(select, upsert),
                ..
            } => {
                let Some(Source { table, .. }) = self.written(tbl_name)? else {
                    return Ok(());
                };
                self.naming.on_duplicate = match upsert.as_ref().map(|upsert| &upsert.do_clause) {
                    // MySQL's `ON DUPLICATE KEY UPDATE v = v` is DO NOTHING.
                    Some(UpsertDo::Set { .. } | UpsertDo::Nothing) => OnDuplicate::Updates,
                    None => on_duplicate(*or_conflict),
                };
                self.naming.keyed = self.if_keyed(&table);
                let columns: Vec<String> = match columns.is_empty() {
                    true => table.shape.columns.iter().map(|name| fold(name)).collect(),
                    false => columns.iter().map(|name| fold(name.as_str())).collect(),
                };
                self.offer(
                    &table,
                    &columns,
                    (with.as_ref(), &unfiltered(select, *or_conflict)),
                    None,
                )?;
                self.select(select)
            }
            _ => Ok(()),
        }
    }

    fn update(&mut self, update: &Update) -> Result<()> {
        let Some(source) = self.written(&update.tbl_name)? else {
            return Ok(());
        };
        self.target = Some(fold(&source.table.name));
        self.naming.on_duplicate = on_duplicate(update.or_conflict);
        let sets = update.sets.iter().filter(|set| set.col_names.len() == 1);
        let sets = Vec::from_iter(sets.map(|set| (fold(set.col_names[0].as_str()), &set.expr)));
        let is_set = |column: &str| sets.iter().any(|(name, _)| name == column);
        let all = conjuncts(update.where_clause.as_deref());
        let found = match all.split_last() {
            Some((last, others)) if asks_for_change(last, is_set) => others,
            _ => &all[..],
        };
        let from = (update.from.as_ref()).map_or_else(String::new, |from| format!(", {from}"));
        let (with, finds_more) = (update.with.as_ref(), found.len() < all.len());
        let place = if finds_more || update.from.is_some() {
            Place::Filtered
        } else {
            Place::Alone
        };
        let keys = self.seek(&source, found, place);
        if update.from.is_none() {
            self.note_keys(&source.table, keys);
            self.search(&source, None, found, keys);
        } else {
            self.search(
                &source,
                Some(&format!("{}{from}", source.sql())),
                found,
                None,
            );
        }
        if keys.is_none() && finds_more {
            let with = with.map_or_else(String::new, ToString::to_string);
            let sql = format!("{with} {}{from} WHERE {}", source.ids(), all_of(found));
            self.naming.sought.push(Sought {
                table: source.table.clone(),
                is_source: false,
                rows: self.probe(&sql),
                is_covered: false,
                is_single: false,
                keys: None,
            });
        }
        // Each column with its new value, and then whether that differs.
        let (alias, table) = (names::quote(&source.alias), &source.table);
        let columns = self.columns_of_keys(table, &is_set);
        let (mut values, mut differ) = (Vec::new(), Vec::new());
        for column in &columns {
            let old = format!("{alias}.{}", names::quote(column));
            let set = sets.iter().rfind(|(name, _)| name == column);
            let new = set.map_or_else(|| old.clone(), |(_, value)| format!("({value})"));
            differ.push(format!("{old} IS NOT {new}"));
            values.push(new);
        }
        let list = [values, differ].concat().join(", ");
        let rows = format!(
            "SELECT {list} FROM {}{from} WHERE {}",
            source.sql(),
            all_of(&all)
        );
        self.offer(table, &columns, (with, &rows), Some(&is_set))?;
        if let Some(from) = &update.from {
            self.naming.may_join = true;
            self.from(from, found, Some(&source))?;
        }
        self.subqueries(&all)
    }

    /// The columns of those keys and foreign keys of which one is set.
    fn columns_of_keys(&self, table: &Table, is_set: &dyn Fn(&str) -> bool) -> Vec<String> {
        let facts = self.facts.of_gate().table(&table.name);
        let foreign = facts.into_iter().flat_map(|facts| &facts.foreign_keys);
        let foreign = foreign.map(|key| Vec::from_iter(key.columns.iter().map(|name| fold(name))));
        let own = table.keys.iter().filter_map(|key| key.terms.as_ref());
        let own = own.map(|terms| Vec::from_iter(terms.iter().map(|term| term.column.clone())));
        let set = own.chain(foreign);
        let mut columns = Vec::from_iter(set.filter(|key| key.iter().any(|c| is_set(c))).flatten());
        columns.sort();
        columns.dedup();
        columns
    }

    /// `rows` has these columns. Those of an UPDATE, which has `is_set`, are followed by a flag for each that differs.
    fn offer(
        &mut self,
        table: &Arc<Table>,
        columns: &[String],
        (with, rows): (Option<&With>, &str),
        is_set: Option<&dyn Fn(&str) -> bool>,
    ) -> Result<()> {
        let (mut list, mut keys) = (Vec::new(), Vec::new());
        let mut add = |table: &Arc<Table>, number, role, values: Vec<String>| {
            keys.push(OfferedKey {
                table: table.clone(),
                number,
                columns: list.len()..list.len() + values.len(),
                role,
            });
            list.extend(values);
        };
        let is_offered = |names: &[String]| {
            names.iter().all(|name| columns.contains(name))
                && is_set.is_none_or(|is_set| names.iter().any(|name| is_set(name)))
        };
        for (number, key) in table.keys.iter().enumerate() {
            let inputs = key.terms.iter().flatten().map(|term| term.column.clone());
            if key.terms.is_some() && is_offered(&Vec::from_iter(inputs)) {
                add(table, number, Role::Own, key.parts.clone());
            }
        }
        let flag = |name: &String| names::quote(&format!("differs {name}"));
        let facts = self.facts.of_gate().table(&table.name);
        for foreign in facts.into_iter().flat_map(|facts| &facts.foreign_keys) {
            let own = Vec::from_iter(foreign.columns.iter().map(|name| fold(name)));
            let parent = Table::named(self.connection, self.facts, &foreign.parent)?;
            let Some(parent) = parent.filter(|_| is_offered(&own)) else {
                continue;
            };
            let Some((number, order)) = parent.key_of_columns(&foreign.parent_columns) else {
                continue;
            };
            let differs = Vec::from_iter(own.iter().map(flag)).join(" OR ");
            let value = |at: usize| {
                let column = names::quote(own.get(at)?);
                Some(match is_set {
                    Some(_) => format!("CASE WHEN {differs} THEN {column} END"),
                    None => column,
                })
            };
            if let Some(values) = order.into_iter().map(value).collect() {
                add(&parent, number, Role::Parent, values);
            }
        }
        if keys.is_empty() {
            return Ok(());
        }
        let flags = columns.iter().filter(|_| is_set.is_some()).map(flag);
        let names = Vec::from_iter(columns.iter().map(|name| names::quote(name)).chain(flags));
        let with = with.map_or_else(|| "WITH".to_owned(), |with| format!("{with},"));
        let (names, list) = (names.join(", "), list.join(", "));
        let probe = self.probe(&format!(
            "{with} {NEW}({names}) AS ({rows}) SELECT {list} FROM {NEW}"
        ));
        self.naming.offered = Some(Offered { probe, keys });
        Ok(())
    }

    fn select(&mut self, select: &Select) -> Result<()> {
        let outer = self.limit;
        self.limit = match (outer, select.limit.as_ref().map(|it| &*it.expr)) {
            (None, None) => None,
            (None, Some(Expr::Variable(it))) => Some(Count::Parameter(it.index.get() as usize - 1)),
            (None, Some(count)) => Some(Count::Fixed(count.to_string().parse().unwrap_or(1))),
            (Some(_), _) => Some(Count::Fixed(1)),
        };
        let tables = select.with.iter().flat_map(|with| &with.ctes);
        for table in tables.filter(|_| self.is_write).collect::<Vec<_>>() {
            self.select(&table.select)?;
        }
        let compounds = select.body.compounds.iter().map(|part| &part.select);
        for core in std::iter::once(&select.body.select).chain(compounds) {
            if let OneSelect::Select {
                from: Some(from),
                where_clause,
                ..
            } = core
            {
                self.from(from, &conjuncts(where_clause.as_deref()), None)?;
            }
        }
        self.limit = outer;
        Ok(())
    }

    /// The FROM of an UPDATE is joined with its `target`.
    fn from(&mut self, from: &FromClause, filter: &[&Expr], target: Option<&Source>) -> Result<()> {
        let join = match target {
            Some(target) => Some(format!("{}, {from}", target.sql())),
            None => (!from.joins.is_empty()).then(|| from.to_string()),
        };
        self.naming.may_join |= self.target.is_some() && !from.joins.is_empty();
        let mut conditions = filter.to_vec();
        for join in &from.joins {
            if let Some(JoinConstraint::On(on)) = &join.constraint {
                conditions.extend(operands(on, Operator::And));
            }
        }
        let place = if self.is_write || !from.joins.is_empty() {
            Place::Among
        } else {
            Place::Alone
        };
        let joined = from.joins.iter().map(|join| &join.table);
        for source in std::iter::once(&from.select).chain(joined) {
            match &**source {
                SelectTable::Table(name, alias, _) => {
                    let alias = alias.as_ref().map_or(&name.name, |alias| alias.name());
                    if let Some(source) = self.source(name, alias.as_str())? {
                        let keys = self.seek(&source, &conditions, place);
                        let keys = keys.filter(|_| join.is_none());
                        self.note_keys(&source.table, keys);
                        self.search(&source, join.as_deref(), filter, keys);
                    }
                }
                SelectTable::Select { select, .. } if self.is_write => self.select(select)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn subqueries(&mut self, conditions: &[&Expr]) -> Result<()> {
        for condition in conditions {
            if let Expr::InSelect { rhs, .. } = condition {
                self.select(rhs)?;
            }
        }
        Ok(())
    }

    /// Notes how many `keys` the statement names of its only table.
    fn note_keys(&mut self, table: &Table, keys: Option<u64>) {
        self.naming.only_keys = keys;
        self.naming.keyed = keys.and_then(|_| self.if_keyed(table));
    }

    /// A write to a table on a cycle of foreign keys may search that table, or its parents, for children.
    fn if_keyed(&self, table: &Table) -> Option<Name> {
        let (mut reached, mut at) = (vec![table.name.to_string()], 0);
        while let Some(name) = reached.get(at).filter(|_| self.is_write) {
            let facts = self.facts.of_gate().table(name);
            for key in facts.into_iter().flat_map(|facts| &facts.foreign_keys) {
                let parent = fold(&key.parent);
                match reached.iter().position(|it| *it == parent) {
                    Some(0) => return None,
                    Some(_) => {}
                    None => reached.push(parent),
                }
            }
            at += 1;
        }
        Some(table.name.clone())
    }

    /// Notes the search of a table, alone or in the text of a `join`. It names so many `keys`, if it names any.
    fn search(
        &mut self,
        source: &Source,
        join: Option<&str>,
        conditions: &[&Expr],
        keys: Option<u64>,
    ) {
        let (table, condition) = (&source.table, all_of(conditions));
        let select = join.map_or_else(|| source.ids(), |join| source.ids_in(join));
        let rows = format!("{select} WHERE {condition}");
        let is_source = self.is_write && self.target.as_deref() != Some(&table.name);
        if is_source && keys.is_none() && self.limit.is_none() {
            let probe = (join.is_some() || !conditions.is_empty()).then(|| self.probe(&rows));
            self.naming.scanned.push((table.name.clone(), probe));
        }
        let (alias, id) = (names::quote(&source.alias), &table.shape.rowid_alias);
        let (id, first) = (names::quote(id), parameters_of(&rows) + 1);
        let ids = format!("{alias}.{id} BETWEEN ?{first} AND ?{}", first + 1);
        let test = format!("{select} WHERE {ids} AND {condition}");
        self.naming.searches.push(Arc::new(Search {
            table: table.name.clone(),
            test: self.probe(&test),
            // InnoDB locks no gap behind the last row of a LIMIT, and the condition cannot tell where that is.
            rows_max: match (self.limit, is_source) {
                (Some(limit), false) => limit,
                (Some(_), true) => Count::Fixed(1),
                (None, false) => Count::Fixed(keys.unwrap_or(u64::MAX)),
                (None, true) => Count::Fixed(u64::MAX),
            },
        }));
    }

    /// Notes the key that these conditions name, and returns the number of its values.
    fn seek(&mut self, source: &Source, conditions: &[&Expr], place: Place) -> Option<u64> {
        let table = &source.table;
        let all = conditions
            .iter()
            .filter_map(|condition| Equality::of(condition));
        let own = all.filter(|it| it.source.as_ref().is_none_or(|name| *name == source.alias));
        let own = Vec::from_iter(own);
        let of_term = |term: &Term| own.iter().find(|it| table.is_same(&it.term, term));
        let mut keys = table.keys.iter().enumerate();
        let named = keys.find_map(|(number, key)| {
            let named: Option<Vec<&Equality<'_>>> =
                key.terms.as_ref()?.iter().map(of_term).collect();
            Some((number, named?))
        });
        let (number, named) = named?;
        let of_key = Vec::from_iter(named.iter().map(|it| it.condition));
        let rows = self.probe(&format!("{} WHERE {}", source.ids(), all_of(&of_key)));
        let values = named.iter().map(|it| {
            let rows = Vec::from_iter(it.values.iter().map(|value| format!("({value})")));
            format!("(VALUES {})", rows.join(", "))
        });
        let has_one = named.iter().all(|it| it.values.len() == 1);
        let keys = match has_one {
            true => {
                let values = Vec::from_iter(named.iter().map(|it| it.values[0].to_string()));
                format!("SELECT {}", values.join(", "))
            }
            false => format!("SELECT * FROM {}", Vec::from_iter(values).join(", ")),
        };
        self.naming.sought.push(Sought {
            table: table.clone(),
            is_source: self.is_write && self.target.as_deref() != Some(&table.name),
            rows,
            is_single: place != Place::Among && has_one,
            is_covered: place == Place::Alone && of_key.len() == conditions.len(),
            keys: Some((number, self.probe(&keys))),
        });
        let counts = named.iter().map(|it| it.values.len() as u64);
        Some(counts.fold(1, u64::saturating_mul))
    }

    fn written(&mut self, name: &QualifiedName) -> Result<Option<Source>> {
        self.source(name, name.alias.as_ref().unwrap_or(&name.name).as_str())
    }

    fn source(&mut self, name: &QualifiedName, alias: &str) -> Result<Option<Source>> {
        let table = Table::named(self.connection, self.facts, name.name.as_str())?;
        let table = table.filter(|table| names::is_user(&table.name));
        Ok(table.map(|table| Source {
            table,
            alias: fold(alias),
        }))
    }
}

/// The rows of an INSERT. MySQL's IGNORE drops those without a parent by a condition on a WITH table, and they count.
fn unfiltered(rows: &Select, resolution: Option<ResolveType>) -> String {
    if resolution == Some(ResolveType::Ignore)
        && let Some([table]) = rows.with.as_ref().map(|with| with.ctes.as_slice())
        && let OneSelect::Select {
            columns,
            from: Some(from),
            ..
        } = &rows.body.select
        && matches!(columns.as_slice(), [ResultColumn::Star])
        && from.to_string() == table.tbl_name.to_string()
    {
        return table.select.to_string();
    }
    rows.to_string()
}

/// Returns the highest number of a parameter in a text.
fn parameters_of(sql: &str) -> usize {
    let number = |(kind, place): (TokenType, Range<usize>)| {
        (kind == TokenType::TK_VARIABLE).then(|| sql[place][1..].parse().ok())?
    };
    words(sql).filter_map(number).max().unwrap_or(0)
}

fn selects_in(sql: &str) -> usize {
    (words(sql).filter(|(kind, _)| *kind == TokenType::TK_SELECT)).count()
}

fn on_duplicate(resolution: Option<ResolveType>) -> OnDuplicate {
    match resolution {
        Some(ResolveType::Ignore) => OnDuplicate::Skips,
        Some(ResolveType::Replace) => OnDuplicate::Replaces,
        _ => OnDuplicate::Fails,
    }
}

fn conjuncts(condition: Option<&Expr>) -> Vec<&Expr> {
    condition.map_or_else(Vec::new, |condition| operands(condition, Operator::And))
}

fn all_of(conditions: &[&Expr]) -> String {
    match conditions {
        [] => "1".to_owned(),
        _ => Vec::from_iter(conditions.iter().map(|one| format!("({one})"))).join(" AND "),
    }
}
