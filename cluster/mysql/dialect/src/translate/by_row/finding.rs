//! The rows that an UPDATE or a DELETE takes one by one.

use sqlparser::ast::{Delete, Expr, FromTable, OrderByExpr, TableFactor, TableWithJoins, Update};
use tidegate_mysql_query::Within;
use tidegate_mysql_query::scope::{Scope, id_of};
use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_query::ties::sought_columns;
use tidegate_mysql_query::typed::{Bond, Typed};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Table, bare};
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::program::Event;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_sql::names;

use super::parts::{Made, has_subquery, unsupported, with_nulls};
use crate::row_plan::Work;
use crate::translate::Writer;
use crate::translate::delete::factor_name;

/// The clauses that choose rows.
struct Choice<'s> {
    from: Sql,
    is_joined: bool,
    condition: Option<&'s Expr>,
    order: &'s [OrderByExpr],
    limit: Option<&'s Expr>,
}

impl Writer<'_> {
    pub(super) fn update_by_row(&mut self, update: &Update, calls: bool) -> Made {
        let condition = update.selection.as_ref();
        let (from, only) = self.enter_tables(std::slice::from_ref(&update.table), condition)?;
        let is_joined = only.is_none();
        let aliases = match only {
            Some(alias) => vec![alias],
            None => Vec::from_iter(
                self.targets(&update.assignments)?
                    .into_iter()
                    .map(|it| it.0),
            ),
        };
        let mut tables = aliases.iter().filter_map(|alias| self.table_behind(alias));
        let Some(table) = tables.find(|it| calls || self.goes_by_row(it, Event::Update)) else {
            return Ok(None);
        };
        let Ok([alias]) = <[String; 1]>::try_from(aliases) else {
            return Err(unsupported("UPDATE of several tables"));
        };
        if update.from.is_some()
            || update.returning.is_some()
            || update.output.is_some()
            || update.settings.is_some()
        {
            return Err(unsupported("this form of UPDATE"));
        }
        self.written.is_update_ignore = update.or.is_some();
        let choice = Choice {
            from,
            is_joined,
            condition,
            order: &update.order_by,
            limit: update.limit.as_ref(),
        };
        let rest = self.chosen_rows(&table, &alias, &choice)?;
        self.allow_chosen_id(update.assignments.iter().map(|set| &set.value));
        // The source computes such values, so they read other rows as those were before the statement.
        let reads_others = is_joined
            || update
                .assignments
                .iter()
                .any(|set| has_subquery(&set.value));
        self.statement.has_single_calls = calls && !reads_others;
        // Without a BEFORE trigger, a later assignment reads the zero that has replaced a forbidden NULL.
        let keeps_null = update.assignments.len() == 1 || self.fires_before(&table, Event::Update);
        let open = keeps_null.then(|| with_nulls(&table));
        let mut sets = self.sets(open.as_ref().unwrap_or(&table), &alias, &update.assignments)?;
        self.statement.has_single_calls = false;

        let mut found = vec![id_of(&table, &alias)];
        if reads_others {
            let mut chosen = self.statement.chosen_id.take();
            for value in sets
                .iter_mut()
                .filter_map(|set| set.value.as_mut())
                .chain(&mut chosen)
            {
                let kept = self.bind(Parameter::Kept(found.len()));
                found.push(std::mem::replace(value, kept));
            }
            self.statement.chosen_id = chosen;
        }
        let (list, computed) = self.old_and_new(&table, &alias, &sets)?;
        let is_read_by_source = !reads_others && !calls && names_one_row(&table, condition);
        if is_read_by_source {
            found = vec![list.clone()];
        }
        let parameters = self.statement.parameters.clone();
        let source = self.reading_step(compose("SELECT {}{}", &[&found.joined(", "), &rest]));
        self.statement.parameters = parameters;
        let is_it = self.is_kept_row(&table, &alias);
        let read = compose(
            "SELECT {} FROM {} WHERE {}",
            &[&list, &Sql::table(&table.name, &alias), &is_it],
        );
        let mut changing = self.changing(&table, read, computed, &sets)?;
        changing.is_read_by_source = is_read_by_source;
        Ok(Some((
            table,
            vec![source],
            Work::Update(Box::new(changing)),
        )))
    }

    pub(super) fn delete_by_row(&mut self, delete: &Delete, calls: bool) -> Made {
        let (FromTable::WithFromKeyword(from) | FromTable::WithoutKeyword(from)) = &delete.from;
        let (mut targets, tables): (Vec<String>, _) = match &delete.using {
            Some(using) => (from.iter().filter_map(factor_name).collect(), using),
            None => (delete.tables.iter().map(bare).collect(), from),
        };
        let condition = delete.selection.as_ref();
        let (from, only) = self.enter_tables(tables, condition)?;
        let is_joined = only.is_none();
        if targets.is_empty() {
            targets.extend(only);
        }
        let found = targets
            .iter()
            .filter_map(|alias| self.table_behind(alias))
            .find(|it| calls || self.goes_by_row(it, Event::Delete));
        let Some(table) = found else {
            return Ok(None);
        };
        let [alias] = targets.as_slice() else {
            return Err(unsupported("DELETE from several tables"));
        };
        if delete.returning.is_some() || delete.output.is_some() || delete.settings.is_some() {
            return Err(unsupported("this form of DELETE"));
        }
        let choice = Choice {
            from,
            is_joined,
            condition,
            order: &delete.order_by,
            limit: delete.limit.as_ref(),
        };
        let rest = self.chosen_rows(&table, alias, &choice)?;
        let source = self.reading_step(compose("SELECT {}{}", &[&id_of(&table, alias), &rest]));
        let mut removing = self.removing(&table);
        let keyed = table.foreign_keys.iter().flat_map(|key| &key.columns);
        removing.deciding_columns = keyed.filter(|it| rest.reads_column(it)).cloned().collect();
        let work = Work::Delete(Box::new(removing));
        Ok(Some((table, vec![source], work)))
    }

    /// Opens the statement's scope. Returns its FROM, and the alias of the table if there is only one.
    fn enter_tables(
        &mut self,
        tables: &[TableWithJoins],
        condition: Option<&Expr>,
    ) -> Result<(Sql, Option<String>), MysqlError> {
        if let [only] = tables
            && only.joins.is_empty()
            && let TableFactor::Table { name, alias, .. } = &only.relation
        {
            let table = self.table(name)?;
            let alias = alias
                .as_ref()
                .map_or(called(&table.name), |alias| &alias.name.value)
                .to_owned();
            let (from, source) = (
                Sql::table(&table.name, &alias),
                self.source_of(table, &alias),
            );
            self.spend_on_columns(&source)?;
            self.scopes.push(Scope {
                sources: vec![source],
                ..Scope::default()
            });
            return Ok((from, Some(alias)));
        }
        self.scopes.push(Scope::default());
        Ok((self.tables_under(tables, condition)?, None))
    }

    pub(in crate::translate) fn table_behind(&self, alias: &str) -> Option<Table> {
        let source = self
            .scopes
            .last()?
            .sources
            .iter()
            .find(|it| names::same(&it.alias, alias))?;
        self.context.definitions.table(&source.table).cloned()
    }

    /// The query for the rows, from its FROM on. The primary key decides where ORDER BY does not.
    fn chosen_rows(
        &mut self,
        table: &Table,
        alias: &str,
        choice: &Choice<'_>,
    ) -> Result<Sql, MysqlError> {
        if choice.is_joined && (choice.limit.is_some() || !choice.order.is_empty()) {
            return Err(unsupported("a join with ORDER BY or LIMIT"));
        }
        let condition = self.filter(Within::Where, choice.condition)?;
        let condition = match choice.limit {
            Some(limit) => self.limited(
                table,
                alias,
                (condition, choice.condition),
                choice.order,
                limit,
            )?,
            None => condition.map_or(Sql::number(1), |it| it.within(Bond::And)),
        };
        let mut terms = self.order_of_rows(choice.order)?;
        if !names_one_row(table, choice.condition) {
            let key = primary_key(table).map(|name| Sql::column(alias, name));
            // The sign keeps the engine from reading the table in this order instead of using an index.
            let term = |column: Sql| {
                (
                    Typed::new(compose("+{}", &[&column]), Class::Integer),
                    false,
                )
            };
            terms.extend(key.chain([id_of(table, alias)]).map(term));
        }
        let (order, expected) = match terms.is_empty() {
            true => (Sql::EMPTY, Vec::new()),
            false => self.order_clause(&terms),
        };
        let mut conditions = vec![condition];
        conditions.extend(expected.into_iter().map(|it| it.sql));
        Ok(compose(
            " FROM {} WHERE {}{}",
            &[&choice.from, &conditions.joined(" AND "), &order],
        ))
    }
}

fn primary_key(table: &Table) -> impl Iterator<Item = &str> {
    let keys = table.keys.iter().filter(|key| key.kind == KeyKind::Primary);
    keys.flat_map(|key| &key.parts)
        .map(|(name, _)| name.as_str())
}

/// True for a condition that most likely finds one row at most. The plan is right for more rows too.
pub(in crate::translate) fn names_one_row(table: &Table, condition: Option<&Expr>) -> bool {
    let named = sought_columns(condition);
    primary_key(table).next().is_some()
        && primary_key(table).all(|part| named.iter().any(|it| names::same(it, part)))
}
