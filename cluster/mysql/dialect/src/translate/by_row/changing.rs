//! The steps that change one row, for an UPDATE or an upsert.

use tidegate_mysql_query::scope::offered;
use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::program::Event;
use tidegate_mysql_schema::types::{Answers, MysqlError, Step};
use tidegate_sql::names;

use super::parts::{returned, row_in, with_nulls};
use crate::row_plan::Changing;
use crate::translate::Writer;
use crate::translate::generated::Given;
use crate::translate::upsert::Set;

impl Writer<'_> {
    /// The select list of [`Changing::read`], and the places of the columns that it computes.
    pub(super) fn old_and_new(
        &mut self,
        table: &Table,
        alias: &str,
        sets: &[Set],
    ) -> Result<(Sql, Vec<usize>), MysqlError> {
        let given = sets
            .iter()
            .filter_map(|set| Some((set.column.name.clone(), set.value.clone()?)));
        let mut given: Vec<Given> = given.collect();
        // A BEFORE trigger sees what the write would otherwise add by itself.
        if self.fires_before(table, Event::Update) && !given.is_empty() {
            let tests = given.iter().map(|(name, value)| {
                compose(
                    "{} COLLATE BINARY IS NOT {}",
                    &[&Sql::column(alias, name), value],
                )
            });
            let changed = Vec::from_iter(tests).joined(" OR ");
            for column in table
                .columns
                .iter()
                .filter(|it| it.on_update_now && !is_set(sets, it))
            {
                self.spend(changed.len())?;
                let (now, old) = (self.now(column), Sql::column(alias, &column.name));
                let value = compose("CASE WHEN {} THEN {} ELSE {} END", &[&changed, &now, &old]);
                given.push((column.name.clone(), value));
            }
            let generated =
                self.generated_values((&with_nulls(table), alias), given.clone(), false, false)?;
            given.extend(generated);
        }
        let (mut list, mut computed) = (vec![row_in(table, alias)], Vec::new());
        for (name, value) in given {
            computed.extend(table.columns.iter().position(|it| it.name == name));
            list.push(value);
        }
        list.extend(self.statement.chosen_id.take());
        Ok((list.joined(", "), computed))
    }

    /// A BEFORE trigger may set any column. Keys are written only if they have to be, because that checks them again.
    pub(super) fn changing(
        &mut self,
        table: &Table,
        read: Sql,
        computed: Vec<usize>,
        sets: &[Set],
    ) -> Result<Changing, MysqlError> {
        let reads_offered_id = table
            .auto_increment()
            .is_some_and(|id| read.count(&offered(&id.name)) > 0);
        let read = self.reading_step(read);
        let is_open = self.fires_before(table, Event::Update);
        let mut writes: Vec<(Vec<bool>, Step)> = Vec::new();
        for (plain, keys) in [(false, false), (is_open, false), (is_open, is_open)] {
            for stamps in [false, is_open] {
                let is_written = |column: &ColumnDefinition| match () {
                    () if column.generated.is_some() => false,
                    () if is_set(sets, column) => true,
                    () if column.on_update_now => stamps,
                    () if is_constrained(table, column) => keys,
                    () => plain,
                };
                let columns = Vec::from_iter(table.columns.iter().map(is_written));
                if columns.contains(&true) && writes.iter().all(|(known, _)| *known != columns) {
                    let step = self.write_columns(table, &columns)?;
                    writes.push((columns, step));
                }
            }
        }
        Ok(Changing {
            read,
            is_read_by_source: false,
            reads_offered_id,
            computed,
            writes,
        })
    }

    fn write_columns(&mut self, table: &Table, columns: &[bool]) -> Result<Step, MysqlError> {
        let mut sets = Vec::new();
        for (at, column) in table
            .columns
            .iter()
            .enumerate()
            .filter(|(at, _)| columns[*at])
        {
            sets.push(Set {
                column: column.clone(),
                value: Some(self.kept_column(at)),
            });
        }
        self.guard_sets(table, &table.name, &mut sets);
        let sets = self.assignments(table, &table.name, &sets)?;
        let (is_it, changed) = (
            self.is_kept_row(table, &table.name),
            sets.changed.unwrap_or(sets.unchanged),
        );
        let sql = compose(
            "UPDATE {} SET {} WHERE {} AND {} RETURNING {}",
            &[
                &names::quote(&table.name),
                &sets.list,
                &is_it,
                &changed,
                &returned(table),
            ],
        );
        Ok(self.step(sql, Answers::Count))
    }
}

fn is_set(sets: &[Set], column: &ColumnDefinition) -> bool {
    sets.iter().any(|set| set.column.name == column.name)
}

/// True for a part of a unique key or of a foreign key.
pub(super) fn is_constrained(table: &Table, column: &ColumnDefinition) -> bool {
    let unique = table
        .keys
        .iter()
        .filter(|key| matches!(key.kind, KeyKind::Primary | KeyKind::Unique));
    let parts = unique.flat_map(|key| &key.parts).map(|(name, _)| name);
    parts
        .chain(table.foreign_keys.iter().flat_map(|key| &key.columns))
        .any(|name| names::same(name, &column.name))
}
