//! An INSERT or a REPLACE that adds its rows one by one.

use sqlparser::ast::{Assignment, Expr, Insert, OnInsert, Query, SetExpr, TableObject};
use tidegate_mysql_query::scope::{id_of, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::program::Event;
use tidegate_mysql_schema::types::{Answers, MysqlError, Step};
use tidegate_sql::names;

use super::changing::is_constrained;
use super::parts::{Made, has_subquery, returned, unsupported, with_nulls};
use crate::row_plan::{Adding, Changing, Work};
use crate::translate::Writer;
use crate::translate::change::aliased;
use crate::translate::insert::{check_form, is_default};
use crate::translate::insert_checks::Rows;
use crate::translate::insert_ids::Ids;
use crate::translate::upsert::Set;

impl Writer<'_> {
    pub(super) fn insert_by_row(&mut self, insert: &Insert, calls: bool) -> Made {
        let TableObject::TableName(name) = &insert.table else {
            return Ok(None);
        };
        let table = self.table(name)?;
        let replaces = insert.replace_into && self.fires(table, Event::Delete);
        let updates = insert.on.is_some() && self.fires(table, Event::Update);
        if !(calls || replaces || updates || self.goes_by_row(table, Event::Insert)) {
            return Ok(None);
        }
        let table = table.clone();
        check_form(insert)?;
        self.watch_keys(&table);
        let assigned = Vec::from_iter(insert.assignments.iter().map(|set| set.value.clone()));
        let listed: Vec<&[Expr]> = match insert.source.as_deref().map(|source| source.body.as_ref())
        {
            None => vec![assigned.as_slice()],
            Some(SetExpr::Values(values)) => values
                .rows
                .iter()
                .map(|row| row.content.as_slice())
                .collect(),
            Some(_) => Vec::new(),
        };
        let columns = self.insert_columns(&table, insert)?;
        let needs_row = calls
            || insert.replace_into
            || insert.on.is_some()
            || self.fires_before(&table, Event::Insert);
        let (sources, mut adding) = if !needs_row && is_one_plain_row(&columns, &listed) {
            (
                Vec::new(),
                self.adding_directly(&table, &columns, &listed, insert)?,
            )
        } else {
            let sources = self.new_rows(&with_nulls(&table), &listed, insert, calls)?;
            let rows = self.kept_row(&table, insert.ignore)?;
            (sources, self.adding(&table, rows, insert, replaces)?)
        };
        if self.statement.chosen_id.is_some() {
            return Err(unsupported("LAST_INSERT_ID(x) behind VALUES"));
        }
        adding.omitted = omitted(&table, &columns, &listed);
        adding.replace = replaces.then(|| self.removing(&table));
        adding.update = match &insert.on {
            Some(OnInsert::DuplicateKeyUpdate(sets)) => {
                Some(self.changing_duplicate(&table, insert, sets)?)
            }
            Some(_) => return Err(MysqlError::unsupported("ON CONFLICT")),
            None => None,
        };
        Ok(Some((table, sources, Work::Insert(Box::new(adding)))))
    }

    /// Returns the source and the work for the rows of a query, which fill these columns of a new table.
    pub(super) fn adding_selected(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        query: &Query,
    ) -> Result<(Step, Adding), MysqlError> {
        let loose = with_nulls(table);
        let filled = columns
            .iter()
            .filter_map(|it| loose.find(&it.name).cloned());
        let (rows, _) = self.selected(&loose, &Vec::from_iter(filled), query, false)?;
        let source = self.whole_rows(&loose, &rows)?;
        let rows = self.kept_row(table, false)?;
        let adding = Adding {
            omitted: omitted(table, columns, &[]),
            ..self.adding_by("INSERT", table, &rows, [Sql::EMPTY, Sql::number(0)])
        };
        Ok((source, adding))
    }

    fn adding_directly(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        listed: &[&[Expr]],
        insert: &Insert,
    ) -> Result<Adding, MysqlError> {
        let (rows, ids) = self.rows(table, columns, listed, insert)?;
        let id = match ids {
            Ids::Listed(mut ids) => ids.pop(),
            _ => None,
        };
        let direct = Some(self.by_first_id(&id.unwrap_or_else(Sql::null)));
        Ok(Adding {
            direct,
            ..self.adding(table, rows, insert, false)?
        })
    }

    /// With `calls`, each listed row has its own query: a function sees the rows before it.
    fn new_rows(
        &mut self,
        table: &Table,
        listed: &[&[Expr]],
        insert: &Insert,
        calls: bool,
    ) -> Result<Vec<Step>, MysqlError> {
        let columns = self.insert_columns(table, insert)?;
        if let Some(query) = insert.source.as_deref().filter(|_| listed.is_empty()) {
            let (rows, _) = self.selected(table, &columns, query, insert.ignore)?;
            return Ok(vec![self.whole_rows(table, &rows)?]);
        }
        let mut steps = Vec::new();
        for some in listed.chunks(if calls { 1 } else { usize::MAX }) {
            self.statement.has_single_calls =
                calls && !some.iter().copied().flatten().any(has_subquery);
            let (rows, _) = self.rows(table, &columns, some, insert)?;
            steps.push(self.whole_rows(table, &rows)?);
        }
        self.statement.has_single_calls = false;
        Ok(steps)
    }

    /// The query for these rows with their defaults. They have no row id yet.
    fn whole_rows(&mut self, table: &Table, rows: &Rows) -> Result<Step, MysqlError> {
        let mut list = vec![Sql::null()];
        for column in &table.columns {
            list.push(match rows.names.contains(&names::quote(&column.name)) {
                true => Sql::column("mysql_added", &column.name),
                false => self.default_of(column, false)?,
            });
        }
        Ok(self.reading_step(compose(
            "WITH \"mysql_added\"({}) AS ({}) SELECT {} FROM \"mysql_added\"",
            &[&rows.names.join(", "), &rows.source, &list.joined(", ")],
        )))
    }

    /// The row that a step is given, with its generated columns computed anew.
    fn kept_row(&mut self, table: &Table, ignores: bool) -> Result<Rows, MysqlError> {
        let (mut quoted, mut values) = (Vec::new(), Vec::new());
        for (at, column) in table
            .columns
            .iter()
            .enumerate()
            .filter(|(_, it)| it.generated.is_none())
        {
            quoted.push(names::quote(&column.name));
            values.push(self.kept_column(at));
            self.written.given_nul.push(column.name.clone());
        }
        let rows = Rows {
            names: quoted,
            source: compose("VALUES ({})", &[&values.joined(", ")]),
        };
        let strict = self.context.modes.strict && !ignores;
        self.with_generated(table, rows, strict)
    }

    fn adding(
        &mut self,
        table: &Table,
        mut rows: Rows,
        insert: &Insert,
        replaces: bool,
    ) -> Result<Adding, MysqlError> {
        let check = match insert.ignore || insert.replace_into || insert.on.is_some() {
            true => self.false_duplicates(table, &rows)?,
            false => None,
        };
        let (mut verb, mut clauses, mut noted) = ("INSERT", Sql::EMPTY, Sql::number(0));
        if replaces || insert.on.is_some() {
            clauses = self.locking_duplicate(table)?;
            noted = compose("mysql_noted({})", &[&row_id(table)]);
        } else if insert.replace_into {
            verb = "INSERT OR REPLACE";
            rows = self.guard_replaced(table, rows)?;
        }
        Ok(Adding {
            check,
            ..self.adding_by(verb, table, &rows, [clauses, noted])
        })
    }

    /// `clauses` deal with a duplicate, and `noted` tells whether they have met one.
    fn adding_by(
        &mut self,
        verb: &'static str,
        table: &Table,
        rows: &Rows,
        [clauses, noted]: [Sql; 2],
    ) -> Adding {
        let into = aliased(&table.name, called(&table.name));
        let sql = compose(
            "{} INTO {} ({}) {}{} RETURNING {}, {}",
            &[
                &verb,
                &into,
                &rows.names.join(", "),
                &rows.source,
                &clauses,
                &returned(table),
                &noted,
            ],
        );
        let write = self.step(sql, Answers::Count);
        Adding {
            check: None,
            write,
            direct: None,
            omitted: Vec::new(),
            update: None,
            replace: None,
        }
    }

    /// The clauses of an upsert that changes nothing. A read before the INSERT would race with other writers of the key.
    fn locking_duplicate(&mut self, table: &Table) -> Result<Sql, MysqlError> {
        let name = called(&table.name);
        let cheapest = table
            .columns
            .iter()
            .min_by_key(|it| (it.generated.is_some(), is_constrained(table, it)));
        let same = cheapest.map(|column| Set {
            column: column.clone(),
            value: None,
        });
        let list = self.assignments(table, name, same.as_slice())?.list;
        let mut targets = self.conflict_targets(table);
        targets.push(Sql::EMPTY);
        let clause = |target: &Sql| {
            compose(
                " ON CONFLICT{} DO UPDATE SET {} WHERE mysql_note(2 + ({} IS NULL))",
                &[target, &list, &id_of(table, name)],
            )
        };
        Ok(targets.iter().map(clause).collect())
    }

    /// Its `read` is given the new row with the id of the duplicate.
    fn changing_duplicate(
        &mut self,
        table: &Table,
        insert: &Insert,
        sets: &[Assignment],
    ) -> Result<Changing, MysqlError> {
        self.note_upsert(table, insert)?;
        self.statement.has_single_calls = self.statement.fit.is_some();
        let sets = self.sets_of_duplicate(&with_nulls(table), sets)?;
        self.upsert.is_updating = false;
        self.statement.has_single_calls = false;
        let name = called(&table.name);
        let (list, computed) = self.old_and_new(table, name, &sets)?;
        let new = self.offered_row(table)?;
        let read = compose(
            "SELECT {} FROM {}, (SELECT {}) AS excluded WHERE {}",
            &[
                &list,
                &Sql::table(&table.name, name),
                &new,
                &self.is_kept_row(table, name),
            ],
        );
        self.changing(table, read, computed, &sets)
    }

    /// The select list that `VALUES(column)` reads. A BEFORE trigger may have outdated the generated columns.
    fn offered_row(&mut self, table: &Table) -> Result<Sql, MysqlError> {
        let is_outdated = self.fires_before(table, Event::Insert);
        let mut given = Vec::new();
        for (at, column) in table.columns.iter().enumerate() {
            if !is_outdated || column.generated.is_none() {
                given.push((column.name.clone(), self.kept_column(at)));
            }
        }
        if is_outdated {
            let generated = self.generated_values((table, "t"), given.clone(), true, false)?;
            given.extend(generated);
        }
        let named = given
            .iter()
            .map(|(name, value)| compose("{} AS {}", &[value, &names::quote(name)]));
        Ok(Vec::from_iter(named).joined(", "))
    }
}

/// True for a single row whose id is not computed.
fn is_one_plain_row(columns: &[ColumnDefinition], listed: &[&[Expr]]) -> bool {
    let [row] = listed else {
        return false;
    };
    let mut pairs = columns.iter().zip(row.iter());
    pairs.all(|(column, value)| {
        !column.auto_increment || matches!(value, Expr::Value(_)) || is_default(value)
    })
}

fn omitted(table: &Table, columns: &[ColumnDefinition], listed: &[&[Expr]]) -> Vec<usize> {
    let is_omitted = |at: &usize| {
        let column = &table.columns[*at];
        let place = columns.iter().position(|it| it.name == column.name);
        column.needs_value()
            && place.is_none_or(|place| {
                listed
                    .iter()
                    .any(|row| row.get(place).is_some_and(is_default))
            })
    };
    (0..table.columns.len()).filter(is_omitted).collect()
}
