//! INSERT and REPLACE.

use sqlparser::ast::{Expr, Insert, OnInsert, Query, SetExpr, TableObject};
use tidegate_mysql_functions::{errors, report};
use tidegate_mysql_query::any_expression;
use tidegate_mysql_query::scope::{Scope, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_query::typed::{Bond, Shape, Typed};
use tidegate_mysql_query::variables::uses;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table, bare};
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::types::{MysqlError, Plan, flags};
use tidegate_sql::names;

use super::Writer;
use super::change::aliased;
use super::computed_defaults::flag_of;
use super::insert_checks::Rows;
use super::insert_ids::{Ids, Insertion};
use super::stored::{Manner, warn_without_default};
use super::upsert::DO_NOTHING;

impl Writer<'_> {
    pub(super) fn plan_insert(&mut self, insert: &Insert) -> Result<Plan, MysqlError> {
        let TableObject::TableName(name) = &insert.table else {
            return Err(MysqlError::unsupported("this INSERT"));
        };
        check_form(insert)?;
        let table = self.table(name)?.clone();
        self.watch_keys(&table);
        self.written.replaces = insert.replace_into;
        self.upsert.reads_new_id = reads_new_id(&table, insert);
        let columns = self.insert_columns(&table, insert)?;
        let carried = self.with_carried_sums(insert, &bare(name), &columns);
        let insert = carried.as_ref().unwrap_or(insert);
        let (rows, ids) = match insert.source.as_deref() {
            None => {
                let row = insert.assignments.iter().map(|set| set.value.clone());
                self.rows(&table, &columns, &[&Vec::from_iter(row)], insert)?
            }
            Some(source) => match source.body.as_ref() {
                SetExpr::Values(values) => {
                    let rows = values.rows.iter().map(|row| row.content.as_slice());
                    self.rows(&table, &columns, &Vec::from_iter(rows), insert)?
                }
                _ => {
                    let arranged = self.with_variables(source)?;
                    self.selected(
                        &table,
                        &columns,
                        arranged.as_ref().unwrap_or(source),
                        insert.ignore,
                    )?
                }
            },
        };
        self.plan_rows(&table, insert, rows, ids)
    }

    /// The step that adds these rows, or does what the statement wants for those that are there.
    fn plan_rows(
        &mut self,
        table: &Table,
        insert: &Insert,
        rows: Rows,
        ids: Ids,
    ) -> Result<Plan, MysqlError> {
        let chosen = self.chosen_id_step(&Sql::EMPTY)?;
        let rows = match insert.ignore && insert.on.is_none() && self.context.foreign_key_checks {
            true => self.without_orphans(table, rows)?,
            false if insert.replace_into => self.guard_replaced(table, rows)?,
            false => rows,
        };
        let check = match insert.ignore || insert.replace_into || insert.on.is_some() {
            true => self.false_duplicates(table, &rows)?,
            false => None,
        };
        let update = match &insert.on {
            None => None,
            Some(OnInsert::DuplicateKeyUpdate(sets)) => {
                self.note_upsert(table, insert)?;
                self.upsert.refuses_null =
                    !insert.ignore && !matches!(&ids, Ids::Listed(rows) if rows.len() > 1);
                self.on_duplicate(table, sets)?
            }
            Some(_) => return Err(MysqlError::unsupported("ON CONFLICT")),
        };
        let updates = update.is_some();
        let upsert = update.unwrap_or(Sql::fixed(if insert.on.is_some() {
            DO_NOTHING
        } else {
            ""
        }));
        // Behind OR IGNORE the engine would drop the update.
        let verb = match (insert.replace_into, insert.ignore && !updates) {
            (true, _) => "INSERT OR REPLACE",
            (false, true) => "INSERT OR IGNORE",
            (false, false) => "INSERT",
        };
        let into = aliased(&table.name, called(&table.name));
        let insertion = Insertion {
            sql: compose(
                "{verb} INTO {into} ({}) {}{upsert}",
                &[&verb, &into, &rows.names.join(", "), &rows.source, &upsert],
            ),
            ids,
            updates,
            skips: insert.ignore || insert.on.is_some(),
        };
        let steps = match self.upsert.id_column.take() {
            Some(column) => vec![self.upsert_with_chosen_id(table, &insertion, &column)?],
            None => self.insert_steps(table, insertion),
        };
        Ok(Plan::Run(
            check.into_iter().chain(chosen).chain(steps).collect(),
        ))
    }

    /// Call it before ON DUPLICATE KEY UPDATE is translated.
    pub(super) fn note_upsert(&mut self, table: &Table, insert: &Insert) -> Result<(), MysqlError> {
        self.upsert.row_alias = insert.insert_alias.as_ref().map(|alias| {
            let columns = alias.col_aliases.iter().flatten();
            (
                bare(&alias.row_alias),
                columns.map(|column| column.value.clone()).collect(),
            )
        });
        self.upsert.ignores = insert.ignore;
        if let Some((_, aliases)) = &self.upsert.row_alias {
            let columns = self.insert_columns(table, insert)?;
            if aliases
                .iter()
                .zip(&columns)
                .any(|(alias, column)| !alias.eq_ignore_ascii_case(&column.name))
            {
                return Err(MysqlError::unsupported(
                    "a row alias that renames columns (omit its list of columns)",
                ));
            }
        }
        Ok(())
    }

    /// The columns that are named, in their order; all of them where none is.
    pub(super) fn insert_columns(
        &self,
        table: &Table,
        insert: &Insert,
    ) -> Result<Vec<ColumnDefinition>, MysqlError> {
        let mut wanted: Vec<String> = insert.columns.iter().map(bare).collect();
        for set in &insert.assignments {
            wanted.push(target(set)?);
        }
        if wanted.is_empty() {
            let is_empty_row = match insert.source.as_deref().map(|source| source.body.as_ref()) {
                Some(SetExpr::Values(values)) => {
                    values.rows.iter().all(|row| row.content.is_empty())
                }
                None => true,
                Some(_) => false,
            };
            return Ok(if is_empty_row {
                Vec::new()
            } else {
                table.listed().cloned().collect()
            });
        }
        let mut columns: Vec<ColumnDefinition> = Vec::with_capacity(wanted.len());
        for name in &wanted {
            let column = table.find(name).ok_or_else(|| self.unknown_column(name))?;
            if columns.iter().any(|known| known.name == column.name) {
                let message = format!("Column '{name}' specified twice");
                return Err(MysqlError::of(errors::FIELD_SPECIFIED_TWICE, message));
            }
            columns.push(column.clone());
        }
        Ok(columns)
    }

    /// What is stored in columns that the statement leaves out, where the engine's default is not it.
    fn left_out(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        strict: bool,
    ) -> Result<Vec<(String, Sql)>, MysqlError> {
        let mut more = Vec::new();
        for column in table.columns.iter().filter(|it| it.generated.is_none()) {
            if column.computed_default().is_some() {
                continue;
            }
            let is_named = columns.iter().any(|known| known.name == column.name);
            if !is_named {
                warn_without_default(column);
            }
            let is_read = column.auto_increment && self.upsert.reads_new_id;
            if !is_named
                && (is_read || !column.has_plain_default() || (strict && column.needs_value()))
            {
                more.push((names::quote(&column.name), self.default_of(column, strict)?));
            }
        }
        Ok(more)
    }

    pub(super) fn rows(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        rows: &[&[Expr]],
        insert: &Insert,
    ) -> Result<(Rows, Ids), MysqlError> {
        let strict = self.context.modes.strict && !insert.ignore;
        let manner = Manner {
            strict,
            forgives_null: insert.ignore || (!strict && rows.len() > 1),
        };
        let mut more = self.left_out(table, columns, strict)?;
        let is_given = |column: &&ColumnDefinition| column.generated.is_none();
        if !columns.iter().any(|it| is_given(&it)) && more.is_empty() {
            // DEFAULT VALUES is one row, and takes no ON CONFLICT.
            more.push((row_id(table).into(), Sql::null()));
        }
        let names = columns
            .iter()
            .filter(is_given)
            .map(|column| names::quote(&column.name));
        let flagged = Vec::from_iter((0..columns.len()).filter(|at| {
            columns[*at].computed_default().is_some()
                && rows.iter().any(|row| row.get(*at).is_some_and(is_default))
        }));
        let names: Vec<String> = names
            .chain(more.iter().map(|(name, _)| name.clone()))
            .chain(flagged.iter().map(|at| flag_of(&columns[*at])))
            .collect();
        let id_at = columns.iter().position(|column| column.auto_increment);
        let (mut texts, mut ids) = (
            Vec::with_capacity(rows.len()),
            Vec::with_capacity(rows.len()),
        );
        self.scopes.push(Scope::default());
        self.draw_by_row("0".into());
        if rows.iter().copied().flatten().any(uses) {
            self.begin_variables(Vec::new())?;
        }

        for (at, row) in rows.iter().enumerate() {
            report::set_row(at as u64 + 1);
            self.allow_chosen_id(*row);
            if row.len() != columns.len() {
                let message = format!("Column count doesn't match value count at row {}", at + 1);
                return Err(MysqlError::of(errors::WRONG_VALUE_COUNT_ON_ROW, message));
            }
            let mut values = self.row(table, columns, row, manner)?;
            if self.written.replaces && !manner.forgives_null {
                for (column, value) in columns.iter().zip(&mut values) {
                    self.refuse_null(column, value);
                }
            }
            ids.push(id_at.map_or(Sql::null(), |at| values[at].clone()));
            let mut named = columns.iter();
            values.retain(|_| named.next().filter(is_given).is_some());
            values.extend(more.iter().map(|(_, value)| value.clone()));
            values.extend(
                flagged
                    .iter()
                    .map(|at| Sql::number(i64::from(is_default(&row[*at])))),
            );
            let text = compose("({})", &[&values.joined(", ")]);
            self.spend(text.len())?;
            texts.push(text);
        }
        if let ([_], Some(update)) = (rows, &insert.on) {
            self.settle_variables(update)?;
        }
        self.scopes.pop();
        self.assign_in_values()?;
        let source = compose("VALUES {}", &[&texts.joined(", ")]);
        let rows = self.with_generated(table, Rows { names, source }, strict)?;
        Ok((rows, Ids::Listed(ids)))
    }

    /// Makes a value of a REPLACE fail if it is NULL and must not be. The engine would store the column's default.
    fn refuse_null(&mut self, column: &ColumnDefinition, value: &mut Sql) {
        let is_known = value.is_null() || value.as_number().is_some();
        if !(is_known || column.nullable || column.auto_increment || self.site().is_in_schema) {
            let error = errors::BAD_NULL.text(&format!("Column '{}' cannot be null", column.name));
            let error = self.bind_value(error);
            *value = compose("coalesce({}, mysql_warn(NULL, {}, 1))", &[value, &error]);
        }
    }

    fn row(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        row: &[Expr],
        manner: Manner,
    ) -> Result<Vec<Sql>, MysqlError> {
        let mut values = Vec::with_capacity(table.columns.len());
        for (column, value) in columns.iter().zip(row) {
            if column.generated.is_some() {
                Self::check_generated_target(table, column, Some(value), manner.strict)?;
                values.push(Sql::null());
                continue;
            }
            if column.computed_default().is_some() && is_default(value) {
                values.push(Sql::null());
                continue;
            }
            let value = match self.value_for(column, value, manner) {
                // It may name a column, which few do.
                Err(refusal) if refusal.is(errors::BAD_FIELD) => {
                    let before = self.row_so_far(table, columns, &values)?;
                    self.scopes.insert(0, before);
                    let value = self.value_for(column, value, manner);
                    self.scopes.remove(0);
                    value?
                }
                value => value?,
            };
            values.push(value);
        }
        Ok(values)
    }

    /// What a column's name means among the values of a row: what it was given before, or its default.
    fn row_so_far(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        values: &[Sql],
    ) -> Result<Scope, MysqlError> {
        let name = called(&table.name);
        let mut scope = Scope {
            sources: vec![self.source_of(table, name)],
            ..Scope::default()
        };
        self.spend_on_columns(&scope.sources[0])?;
        self.spend(values.iter().map(Sql::len).sum())?;
        for column in &table.columns {
            if column.computed_default().is_some() {
                // Its default is computed after these values, so they can read only one that was given.
                let mut given = columns.iter().zip(values);
                if !given.any(|(it, value)| it.name == column.name && !value.is_null()) {
                    scope.sources[0].fields.retain(|it| it.name != column.name);
                }
                continue;
            }
            let value = match column.auto_increment {
                true => Sql::number(0),
                false => self.default_of(column, false)?,
            };
            scope.replace(name, &column.name, value);
        }
        for (column, value) in columns.iter().zip(values) {
            scope.replace(name, &column.name, value.clone());
        }
        Ok(scope)
    }

    fn value_for(
        &mut self,
        column: &ColumnDefinition,
        value: &Expr,
        manner: Manner,
    ) -> Result<Sql, MysqlError> {
        if is_default(value) {
            warn_without_default(column);
            return self.default_of(column, manner.strict);
        }
        let typed = self.value_to_store(value, false)?;
        let may_be_null = column.nullable || column.auto_increment || manner.forgives_null;
        if typed.sql.is_null() && !may_be_null {
            let message = format!("Column '{}' cannot be null", column.name);
            return Err(MysqlError::of(errors::BAD_NULL, message));
        }
        self.note_nul(column, &typed, false);
        self.fitted(column, &typed, manner)
    }

    /// INSERT … SELECT
    pub(super) fn selected(
        &mut self,
        table: &Table,
        columns: &[ColumnDefinition],
        source: &Query,
        ignores: bool,
    ) -> Result<(Rows, Ids), MysqlError> {
        let strict = self.context.modes.strict && !ignores;
        let manner = Manner {
            strict,
            forgives_null: !strict,
        };
        let more = self.left_out(table, columns, strict)?;
        let assigns_ids = table.auto_increment().is_some();
        let (sql, outputs, has_digits) = self.query_with_digits(source, assigns_ids)?;
        if outputs.len() != columns.len() {
            let message = "Column count doesn't match value count at row 1";
            return Err(MysqlError::of(errors::WRONG_VALUE_COUNT_ON_ROW, message));
        }
        let sql = self.assign_in_rows(sql, outputs.len())?;
        self.see_selected(table, columns, &outputs, strict);
        let renamed: Vec<String> = (0..outputs.len()).map(|at| format!("\"c{at}\"")).collect();
        let with = compose(
            "WITH \"mysql_rows\"({}) AS ({sql})",
            &[&renamed.join(", "), &sql],
        );
        let (mut ids, mut pairs) = (Ids::Made, Vec::with_capacity(table.columns.len()));
        for ((column, (_, output)), name) in columns.iter().zip(outputs).zip(renamed) {
            let (is_null, kind) = (output.class == Class::Null, output.kind);
            if column.generated.is_some() {
                Self::check_generated_target(table, column, None, strict && !is_null)?;
                continue;
            }
            let typed = Typed {
                sql: output.read_from(name.into(), has_digits),
                shape: Shape::Made,
                bond: Bond::Whole,
                ..output
            };
            self.note_nul(column, &typed, true);
            let mut value = self.fitted(column, &typed, manner)?;
            if self.written.replaces && strict {
                self.refuse_null(column, &mut value);
            }
            if column.auto_increment && !is_null {
                ids = match kind.flags & flags::AUTO_INCREMENT {
                    0 => Ids::Selected(compose(
                        "{with} SELECT {value} AS \"id\" FROM \"mysql_rows\"",
                        &[&with, &value],
                    )),
                    _ => Ids::Copied,
                };
            }
            pairs.push((names::quote(&column.name), value));
        }
        if pairs.is_empty() && more.is_empty() {
            pairs.push((row_id(table).into(), Sql::null()));
        }
        let (names, mut values): (Vec<_>, Vec<_>) = pairs.into_iter().chain(more).unzip();
        self.count_rows(&mut values);
        // WHERE keeps SQLite from taking ON CONFLICT for a join's condition.
        let source = compose(
            "{with} SELECT {} FROM \"mysql_rows\" WHERE 1",
            &[&with, &values.joined(", ")],
        );
        Ok((
            self.with_generated(table, Rows { names, source }, strict)?,
            ids,
        ))
    }
}

/// True if ON DUPLICATE KEY UPDATE reads the AUTO_INCREMENT column through `VALUES()` or the row alias.
fn reads_new_id(table: &Table, insert: &Insert) -> bool {
    let Some(OnInsert::DuplicateKeyUpdate(sets)) = &insert.on else {
        return false;
    };
    let Some(id) = table.auto_increment() else {
        return false;
    };
    let is_id = |expr: &Expr| match expr {
        Expr::Identifier(name) => names::same(&name.value, &id.name),
        Expr::CompoundIdentifier(parts) => parts
            .last()
            .is_some_and(|name| names::same(&name.value, &id.name)),
        _ => false,
    };
    let is_new_id = |expr: &Expr, _: usize| match (expr, &insert.insert_alias) {
        (Expr::Function(call), _) => {
            names::same(&bare(&call.name), "values") && any_expression(expr, &|it, _| is_id(it))
        }
        (Expr::CompoundIdentifier(parts), Some(alias)) => {
            is_id(expr) && names::same(&parts[0].value, &bare(&alias.row_alias))
        }
        _ => false,
    };
    sets.iter()
        .any(|set| any_expression(&set.value, &is_new_id))
}

/// Refuses the clauses of other dialects.
pub(super) fn check_form(insert: &Insert) -> Result<(), MysqlError> {
    let is_plain = insert.or.is_none()
        && insert.partitioned.is_none()
        && insert.returning.is_none()
        && insert.output.is_none()
        && insert.settings.is_none()
        && insert.multi_table_insert_type.is_none();
    if !is_plain {
        return Err(MysqlError::unsupported("this form of INSERT"));
    }
    Ok(())
}

/// The column that an assignment names.
pub(super) fn target(set: &sqlparser::ast::Assignment) -> Result<String, MysqlError> {
    match &set.target {
        sqlparser::ast::AssignmentTarget::ColumnName(name) => Ok(bare(name)),
        sqlparser::ast::AssignmentTarget::Tuple(_) => {
            Err(MysqlError::unsupported("SET of several columns"))
        }
    }
}

pub(super) fn is_default(value: &Expr) -> bool {
    matches!(value, Expr::Identifier(name) if name.quote_style.is_none() && name.value.eq_ignore_ascii_case("DEFAULT"))
}
