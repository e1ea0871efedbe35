//! SET, of ON DUPLICATE KEY UPDATE and of UPDATE.
//!
//! MySQL counts the rows that change, not those that are found, and stamps `ON UPDATE CURRENT_TIMESTAMP` only
//! on them. So the statement asks for a difference itself: the count is right, and no row is written, logged
//! and sent to the other nodes for nothing.
//!
//! An upsert counts a changed row twice and a new one once. `mysql_note` and `mysql_noted` tell which it was within
//! the one statement: several would need a transaction, which shares its fsync with no other client.

use sqlparser::ast::Assignment;
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::chosen_id::is_choice;
use tidegate_mysql_query::scope::NewRow;
use tidegate_mysql_query::scope::{Field, Scope, Source, id_of, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_query::typed::{Output, Shape};
use tidegate_mysql_query::value_type::Family;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table};
use tidegate_mysql_schema::keys::{Key, KeyKind};
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::counting::for_each_row;
use super::generated::Given;
use super::insert::{is_default, target};
use super::stored::{Manner, warn_without_default};
use super::{Scoped, Writer};

/// The clause of an upsert that can change no row.
pub(super) const DO_NOTHING: &str = " ON CONFLICT DO NOTHING";
/// The statement gate takes 32 clauses, and the last one names no key.
const TARGETS_MAX: usize = 31;

/// A column with its new value.
pub(super) struct Set {
    /// The column.
    pub column: ColumnDefinition,
    /// The value; `None` for `a = a`, which keeps the column from being stamped.
    pub value: Option<Sql>,
}

/// What SET becomes.
pub(super) struct Assignments {
    /// `"a" = 1, "b" = 2`
    pub list: Sql,
    /// True for a row that they change; `None` where they change none.
    pub changed: Option<Sql>,
    /// Then a condition of that form which no row meets.
    pub unchanged: Sql,
}

impl Writer<'_> {
    /// The clauses of an upsert; `None` if it can change no row.
    pub(super) fn on_duplicate(
        &mut self,
        table: &Table,
        sets: &[Assignment],
    ) -> Result<Option<Sql>, MysqlError> {
        let name = called(&table.name);
        let mut sets = self.sets_of_duplicate(table, sets)?;
        if sets
            .iter()
            .flat_map(|set| &set.value)
            .any(|it| it.has(Trait::Query))
        {
            return Err(MysqlError::unsupported(
                "a subquery in this ON DUPLICATE KEY UPDATE (select the value in INSERT … SELECT)",
            ));
        }
        self.guard_sets(table, name, &mut sets);
        let Assignments { list, changed, .. } = self.assignments(table, name, &sets)?;
        let note = match (changed, self.context.found_rows) {
            // 3 is a row that stays as it is, and is returned for its value only.
            (Some(changed), false) if self.upsert.id_column.is_some() => {
                compose("3 - 2 * {changed}", &[&changed])
            }
            (None, false) if self.upsert.id_column.is_some() => compose(
                "3 + ({}.{} IS NULL)",
                &[&names::quote(name), &row_id(table)],
            ),
            (None, false) => return Ok(None),
            (Some(changed), false) => changed,
            // 2 is a row that is found and stays as it is. The argument has to read the row.
            (Some(changed), true) => compose("2 - {changed}", &[&changed]),
            (None, true) => compose(
                "2 + ({}.{} IS NULL)",
                &[&names::quote(name), &row_id(table)],
            ),
        };
        let is_lax = !self.context.modes.strict || self.upsert.ignores;
        let note = match is_lax && !self.site().is_in_schema {
            true => compose("mysql_mark(), {}", &[&note]),
            false => note,
        };
        let mut sql = Sql::EMPTY;
        for target in self.conflict_targets(table).iter().chain([&Sql::EMPTY]) {
            self.spend(list.len() + note.len())?;
            sql += compose(
                " ON CONFLICT{target} DO UPDATE SET {list} WHERE mysql_note({note})",
                &[&target, &list, &note],
            );
        }
        Ok(Some(sql))
    }

    /// Reads the assignments behind ON DUPLICATE KEY UPDATE.
    pub(super) fn sets_of_duplicate(
        &mut self,
        table: &Table,
        sets: &[Assignment],
    ) -> Result<Vec<Set>, MysqlError> {
        let name = called(&table.name);
        let new_row = NewRow {
            alias: self.upsert.row_alias.take(),
        };
        self.allow_chosen_id_in_upsert(table, sets);
        self.upsert.is_updating = true;
        let is_selected = self.upsert.selected.is_some();
        let selected = self.upsert.selected.take();
        self.scopes.extend(selected);
        let sets = self.seeing(table, name, |this| {
            this.scope().new_row = Some(new_row);
            this.sets(table, name, sets)
        });
        self.scopes.clear();
        sets.map_err(|error| match error.code() {
            errors::BAD_FIELD if is_selected => MysqlError::unsupported(&format!(
                "in ON DUPLICATE KEY UPDATE, a column that the SELECT does not insert unchanged: {}",
                error.message
            )),
            _ => error,
        })
    }

    /// Lets the update of an INSERT … SELECT name the SELECT's columns, where `VALUES(column)` has the same value.
    pub(super) fn see_selected(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        outputs: &[Output],
        strict: bool,
    ) {
        let (own, mut scope) = (self.source_of(table, ""), Scope::default());
        for (column, (_, output)) in columns.iter().zip(outputs) {
            let field = own.fields.iter().find(|field| field.name == column.name);
            let Some((id, field)) = output.sql.as_column().zip(field) else {
                continue;
            };
            let (from, to) = (&output.kind, &field.ty.kind);
            // An integer column keeps a SUM of integers, which still computes as a DECIMAL.
            let is_whole = strict
                && output.class == Class::Decimal
                && from.decimals == 0
                && !output.has_own_scale
                && field.ty.family() == Family::Integer;
            let mut ty = if is_whole { &output.ty } else { &field.ty }.clone();
            if is_whole && field.ty.may_be_digits() {
                ty.form = Form::Decimal;
            }
            let is_kept = output.class == ty.class
                && (from.decimals <= to.decimals || output.is_string())
                && (from.wire == to.wire || output.class != Class::Double)
                && (strict || from.length <= to.length);
            let known = scope
                .sources
                .iter()
                .position(|source| source.alias == id.alias);
            let at = known.unwrap_or(scope.sources.len());
            if known.is_none() {
                scope.sources.push(Source {
                    alias: id.alias.clone(),
                    table: String::new(),
                    fields: Vec::new(),
                });
            }
            let fields = &mut scope.sources[at].fields;
            if is_kept && !column.auto_increment && fields.iter().all(|field| field.name != id.name)
            {
                fields.push(Field {
                    name: id.name.clone(),
                    ty,
                    origin: None,
                    value: Some(tidegate_mysql_query::scope::offered(&column.name)),
                    ..field.clone()
                });
            }
        }
        self.upsert.selected = Some(scope);
    }

    /// A row may meet different rows in different keys. MySQL changes that of the first key in its order; the
    /// engine asks the row id and then the newest index, unless the statement names them.
    pub(super) fn conflict_targets(&self, table: &Table) -> Vec<Sql> {
        let is_unique = |key: &&Key| match key.kind {
            KeyKind::Primary => true,
            // The index of another client may be partial or over an expression.
            KeyKind::Unique => {
                let mut others = self.context.definitions.indexes_of_others(&table.name);
                others.all(|index| index.key_in(table) != Some(*key))
            }
            _ => false,
        };
        let mut keys: Vec<&Key> = table.keys.iter().filter(is_unique).collect();
        keys.sort_by_key(|key| {
            let mut columns = key.parts.iter().filter_map(|(name, _)| table.find(name));
            let has_prefix = key.parts.iter().any(|(_, prefix)| prefix.is_some());
            (
                key.kind != KeyKind::Primary,
                columns.any(|column| column.nullable),
                has_prefix,
            )
        });
        let is_row_id = |key: &Key| matches!(key.parts.as_slice(), [(name, _)] if table.find(name).is_some_and(|id| id.auto_increment));
        let unique = table
            .keys
            .iter()
            .filter(|key| matches!(key.kind, KeyKind::Primary | KeyKind::Unique));
        // The last key needs no name, nor does the row id in front of it.
        keys.truncate(unique.count().saturating_sub(1).min(TARGETS_MAX));
        if matches!(keys.as_slice(), [only] if is_row_id(only)) {
            keys.clear();
        }
        let targets = keys
            .iter()
            .map(|key| compose(" ({})", &[&target_of(table, key)]));
        targets.collect()
    }

    /// Reads assignments in their order: each sees what those before it have set.
    pub(super) fn sets(
        &mut self,
        table: &Table,
        alias: &str,
        assignments: &[Assignment],
    ) -> Result<Vec<Set>, MysqlError> {
        let strict =
            self.context.modes.strict && !self.written.is_update_ignore && !self.upsert.ignores;
        let manner = Manner {
            strict,
            forgives_null: !strict && !self.upsert.refuses_null,
        };
        let id = id_of(table, alias);
        self.draw_by_row(id.clone().marked(Trait::Column));
        self.written.may_go_unused = true;
        self.watch_keys(table);
        let mut sets: Vec<Set> = Vec::with_capacity(assignments.len());
        for assignment in assignments {
            let name = target(assignment)?;
            let column = table
                .find(&name)
                .ok_or_else(|| self.unknown_column(&name))?;
            let value = if column.generated.is_some() {
                Self::check_generated_target(table, column, Some(&assignment.value), strict)?;
                None
            } else if is_default(&assignment.value) && column.auto_increment {
                Some(Sql::number(0))
            } else if is_default(&assignment.value)
                && let Some(computed) = column.computed_default()
            {
                let typed = self.expression(&computed.parsed()?)?;
                Some(self.fitted(column, &typed, manner)?)
            } else if is_default(&assignment.value) {
                warn_without_default(column);
                Some(self.default_of(column, manner.strict)?)
            } else {
                let typed = self.value_to_store(&assignment.value, true)?;
                match typed.shape == Shape::Column && *typed.sql.bare() == current(alias, column) {
                    true => None,
                    false => Some(self.fitted(column, &typed, manner)?),
                }
            };
            if let Some((scope, value)) = self.scopes.last_mut().zip(value.clone()) {
                scope.replace(alias, &column.name, value);
            }
            sets.retain(|set| set.column.name != column.name);
            sets.push(Set {
                column: column.clone(),
                value: value.map(|value| for_each_row(value, &id)),
            });
        }
        Ok(sets)
    }

    /// Writes `sets` for the table that goes by `alias`, with what `ON UPDATE CURRENT_TIMESTAMP` adds.
    pub(super) fn assignments(
        &mut self,
        table: &Table,
        alias: &str,
        sets: &[Set],
    ) -> Result<Assignments, MysqlError> {
        let listed = |list: &[Given]| {
            let each = list
                .iter()
                .map(|(name, value)| compose("{} = {}", &[&names::quote(name), value]));
            Vec::from_iter(each).joined(", ")
        };
        let (mut list, mut tests) = (Vec::new(), Vec::new());
        for Set { column, value } in sets {
            let Some(value) = value else { continue };
            // Texts are compared by their bytes.
            let is_text = column.kind.class() == Class::Text;
            let collation = if is_text { " COLLATE BINARY" } else { "" };
            tests.push(compose(
                "{}{collation} IS NOT {value}",
                &[&current(alias, column), &collation, &value],
            ));
            list.push((column.name.clone(), value.clone()));
        }
        if tests.is_empty() {
            // The statement gate wants a generated column set beside its inputs.
            let first = sets
                .first()
                .map(|set| &set.column)
                .filter(|it| it.generated.is_none());
            let same = first
                .into_iter()
                .chain(table.generated().map(|(column, _)| column));
            list.extend(same.map(|column| (column.name.clone(), current(alias, column))));
            let same = list.first().map_or(Sql::null(), |(_, value)| value.clone());
            return Ok(Assignments {
                list: listed(&list),
                changed: None,
                unchanged: compose("{same} IS NOT {same}", &[&same]),
            });
        }
        let changed = compose("({})", &[&tests.joined(" OR ")]);
        for column in table.columns.iter().filter(|column| column.on_update_now) {
            if sets.iter().all(|set| set.column.name != column.name) {
                let mut now = self.now(column);
                if self.context.found_rows || self.upsert.id_column.is_some() {
                    self.spend(changed.len())?;
                    // Rows that stay as they are have to be counted, so they are written too.
                    now = compose(
                        "CASE WHEN {changed} THEN {now} ELSE {} END",
                        &[&changed, &now, &current(alias, column)],
                    );
                }
                list.push((column.name.clone(), now));
            }
        }
        let strict =
            self.context.modes.strict && !self.written.is_update_ignore && !self.upsert.ignores;
        list.extend(self.generated_values((table, alias), list.clone(), false, strict)?);
        Ok(Assignments {
            list: listed(&list),
            changed: Some(changed),
            unchanged: Sql::EMPTY,
        })
    }

    /// Allows a call of `LAST_INSERT_ID(x)` that is the whole and only value of an integer column.
    fn allow_chosen_id_in_upsert(&mut self, table: &Table, sets: &[Assignment]) {
        let column_of = |set| table.find(&target(set).ok()?);
        let found = sets.iter().find_map(|set| match &set.value {
            sqlparser::ast::Expr::Function(call) if is_choice(call) => {
                Some((&set.value, column_of(set)?))
            }
            _ => None,
        });
        let found = found.filter(|(_, column)| {
            let assignments = sets.iter().filter(|set| column_of(set) == Some(*column));
            column.kind.class() == Class::Integer && assignments.count() == 1
        });
        self.allow_chosen_id(found.map(|(call, _)| call));
        self.upsert.id_column = found.map(|(_, column)| names::quote(&column.name));
    }
}

/// What the column holds before the statement.
fn current(alias: &str, column: &ColumnDefinition) -> Sql {
    Sql::column(alias, &column.name)
}

/// A unique key as the index has it that finds all of its duplicates.
fn target_of(table: &Table, key: &Key) -> String {
    table.compared_parts(key, table.held_prefixes(key).as_deref())
}
