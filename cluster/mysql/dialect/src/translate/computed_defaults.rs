//! The values of defaults that are expressions (ADR 391).

use tidegate_mysql_query::scope::Scope;
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_schema::definition::{ColumnDefinition, Generated, Table};
use tidegate_mysql_schema::types::{Context, Definitions, MysqlError, Parameter};
use tidegate_sql::names;

use super::insert_checks::Rows;
use super::stored::Manner;
use super::{Input, Scoped, Site, Writer};

/// Returns the name, among those of [`Rows`], of a flag that is true where a row gives DEFAULT for this column.
pub(super) fn flag_of(column: &ColumnDefinition) -> String {
    format!("DEFAULT {}", column.name)
}

impl Writer<'_> {
    /// Refuses a default that a write could not compute.
    pub(super) fn check_computed_defaults(
        &self,
        table: &Table,
        old: Option<&Table>,
    ) -> Result<(), MysqlError> {
        use Parameter as P;
        table.check_computed_defaults(old)?;
        for (column, computed) in table.computed_defaults() {
            // A default cannot call a stored function.
            let context = Context {
                definitions: &Definitions::default(),
                ..*self.context
            };
            let mut alone = Writer::new(&context, Input::NONE, Site::READ);
            alone.generated_value((table, "t"), (column, computed), &[], true)?;
            let is_of_last = |it: &Parameter| matches!(it, P::LastId | P::RowCount | P::FoundRows);
            if alone.statement.parameters.iter().any(is_of_last) {
                return Err(MysqlError::unsupported(
                    "a DEFAULT that depends on the previous statement",
                ));
            }
        }
        Ok(())
    }

    /// Computes a default where no row is at hand.
    pub(super) fn default_without_row(
        &mut self,
        column: &ColumnDefinition,
        computed: &Generated,
        strict: bool,
    ) -> Result<Sql, MysqlError> {
        if !computed.inputs().is_empty() {
            return Err(MysqlError::unsupported(&format!(
                "the default of '{}' in this statement (give the column a value)",
                column.name
            )));
        }
        let expression = computed.parsed()?;
        let typed =
            self.seeing_only(vec![Scope::default()], |this| this.expression(&expression))?;
        self.fitted(
            column,
            &typed,
            Manner {
                strict,
                forgives_null: !strict,
            },
        )
    }

    /// Gives new rows the computed defaults that they lack or [ask for](flag_of).
    pub(super) fn with_computed_defaults(
        &mut self,
        table: &Table,
        mut rows: Rows,
        strict: bool,
    ) -> Result<Rows, MysqlError> {
        let mut batch: Vec<(&ColumnDefinition, &Generated)> = Vec::new();
        for (column, computed) in table.computed_defaults() {
            if rows.names.contains(&names::quote(&column.name))
                && !rows.names.contains(&flag_of(column))
            {
                continue;
            }
            // A random value must be computed once, so a default that reads another is a query around it.
            let is_pending =
                |input: &String| batch.iter().any(|(it, _)| names::same(&it.name, input));
            if computed.inputs().iter().any(is_pending) {
                rows = self.with_batch(table, rows, &std::mem::take(&mut batch), strict)?;
            }
            batch.push((column, computed));
        }
        self.with_batch(table, rows, &batch, strict)
    }

    /// Adds defaults of which none reads another.
    fn with_batch(
        &mut self,
        table: &Table,
        mut rows: Rows,
        batch: &[(&ColumnDefinition, &Generated)],
        strict: bool,
    ) -> Result<Rows, MysqlError> {
        let Some((first, _)) = batch.first() else {
            return Ok(rows);
        };
        let places = Vec::from_iter((0..rows.names.len()).map(|at| format!("\"c{at}\"")));
        let mut values = Vec::from_iter(places.iter().map(|at| Sql::from(at.clone())));
        for &(column, computed) in batch {
            let place = |name: String| rows.names.iter().position(|known| *known == name);
            let mut given = Vec::new();
            for input in computed.inputs().iter().filter_map(|name| table.find(name)) {
                let value = match place(names::quote(&input.name)) {
                    Some(at) => values[at].clone().marked(Trait::Column),
                    None => self.default_of(input, false)?,
                };
                given.push((input.name.clone(), value));
            }
            let value = self.generated_value((table, "t"), (column, computed), &given, strict)?;
            match place(names::quote(&column.name)).zip(place(flag_of(column))) {
                Some((at, flag)) => {
                    let chosen = compose(
                        "CASE WHEN {} THEN {} ELSE {} END",
                        &[&values[flag], &value, &values[at]],
                    );
                    values[at] = chosen;
                    values.remove(flag);
                    rows.names.remove(flag);
                }
                None => {
                    values.push(value);
                    rows.names.push(names::quote(&column.name));
                }
            }
        }
        let name = names::quote(&format!("mysql_before_{}", first.name));
        // WHERE keeps SQLite from taking ON CONFLICT for a join's condition.
        rows.source = compose(
            "WITH {}({}) AS ({}) SELECT {} FROM {} WHERE 1",
            &[
                &name,
                &places.join(", "),
                &rows.source,
                &values.joined(", "),
                &name,
            ],
        );
        Ok(rows)
    }
}
