//! The values of generated columns, which each INSERT, UPDATE and copy of a table computes (ADR 260).

use sqlparser::ast::{Expr, Value as Literal};
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::scope::Scope;
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_query::typed::Shape;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{
    ColumnDefinition, Generated, Table, bare, counts_case, pads,
};
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_sql::names;

use super::insert::is_default;
use super::insert_checks::Rows;
use super::stored::Manner;
use super::{Input, Scoped, Site, Within, Writer};

/// The name of a column, and what a write gives it.
pub(super) type Given = (String, Sql);

impl Writer<'_> {
    /// Refuses a definition whose columns cannot be computed, or are all invisible.
    pub(super) fn check_generated(
        &self,
        table: &Table,
        old: Option<&Table>,
    ) -> Result<(), MysqlError> {
        table.check_generated(old)?;
        self.check_computed_defaults(table, old)?;
        if table.listed().next().is_none() {
            let message = "A table must have at least one visible column.";
            return Err(MysqlError::of(
                errors::TABLE_MUST_HAVE_A_VISIBLE_COLUMN,
                message,
            ));
        }
        for (column, generated) in table.generated() {
            let mut alone = Writer::new(self.context, Input::NONE, Site::READ);
            let value = alone.generated_value((table, "t"), (column, generated), &[], true)?;
            let is_constant = |it: &Parameter| matches!(it, Parameter::Value(_));
            if value.has(Trait::Random) || !alone.statement.parameters.iter().all(is_constant) {
                return Err(column.disallowed_function());
            }
        }
        Ok(())
    }

    /// Gives the hidden columns of keys the types of their expressions. True if one has changed.
    pub(super) fn type_hidden(&self, table: &mut Table) -> Result<bool, MysqlError> {
        let mut has_changed = false;
        for at in table.visible().count()..table.columns.len() {
            let old = &table.columns[at];
            let Some(generated) = &old.generated else {
                continue;
            };
            let expression = generated.parsed()?;
            let site = Site {
                is_key: true,
                ..Site::READ
            };
            let mut alone = Writer::new(self.context, Input::NONE, site);
            let typed = alone.seeing(table, "t", |this| this.expression(&expression))?;
            let mark = typed.mark();
            let unpadded = (typed.derivation.name.as_deref())
                .filter(|name| counts_case(name) && !pads(name) && typed.class == Class::Text)
                .map(str::to_owned);
            let output = (old.name.clone(), typed.shaped(Shape::Made));
            let made = alone.columns_of_result(&[output]).remove(0);
            let mut column = ColumnDefinition {
                kind: made.kind,
                collation: made.collation,
                ..old.clone()
            };
            // The type of an expression has the weights of its collation, but not the name.
            let given = match &expression {
                Expr::Collate { collation, .. } => Some(bare(collation).to_lowercase()),
                _ => None,
            };
            let like = table
                .visible()
                .find(|it| mark.is_some() && it.form.mark() == mark);
            let like = like.map(|it| table.collation_of(it).to_owned());
            if let Some(name) = given.or(like).or(unpadded) {
                column.collation = column.collation.and(Some(name));
            }
            column.form = match column.kind.is_short_year() {
                true => Default::default(),
                false => table.current_form(&column),
            };
            has_changed |= column != *old;
            table.columns[at] = column;
        }
        Ok(has_changed)
    }

    /// A statement may give a generated column only DEFAULT or NULL. Without strict mode any value is ignored, as in
    /// MariaDB, whose dumps have them.
    pub(super) fn check_generated_target(
        table: &Table,
        column: &ColumnDefinition,
        value: Option<&Expr>,
        strict: bool,
    ) -> Result<(), MysqlError> {
        let is_null = |value: &Expr| matches!(value, Expr::Value(it) if it.value == Literal::Null);
        if !strict || value.is_some_and(|value| is_default(value) || is_null(value)) {
            return Ok(());
        }
        let message = format!(
            "The value specified for generated column '{}' in table '{}' is not allowed.",
            column.name,
            called(&table.name)
        );
        Err(MysqlError::of(errors::VALUE_FOR_GENERATED_COLUMN, message))
    }

    /// New rows with their computed defaults and generated columns, which they lack.
    pub(super) fn with_generated(
        &mut self,
        table: &Table,
        mut rows: Rows,
        strict: bool,
    ) -> Result<Rows, MysqlError> {
        rows = self.with_computed_defaults(table, rows, strict)?;
        if table.generated().next().is_none() {
            return Ok(rows);
        }
        let places = Vec::from_iter((0..rows.names.len()).map(|at| format!("\"c{at}\"")));
        let mut values = Vec::from_iter(places.iter().map(|at| Sql::from(at.clone())));
        let mut given = Vec::new();
        for column in table.columns.iter().filter(|it| it.generated.is_none()) {
            let name = names::quote(&column.name);
            let value = match rows.names.iter().position(|known| *known == name) {
                Some(at) => values[at].clone().marked(Trait::Column),
                None => self.default_of(column, false)?,
            };
            given.push((column.name.clone(), value));
        }
        for (name, value) in self.generated_values((table, "t"), given, true, strict)? {
            rows.names.push(names::quote(&name));
            values.push(value);
        }
        // WHERE keeps SQLite from taking ON CONFLICT for a join's condition.
        rows.source = compose(
            "WITH \"mysql_given\"({}) AS ({}) SELECT {} FROM \"mysql_given\" WHERE 1",
            &[&places.join(", "), &rows.source, &values.joined(", ")],
        );
        Ok(rows)
    }

    /// The generated columns that depend on those that are `given`, or all, with their values. Other columns are read
    /// from the table that goes by the alias.
    pub(super) fn generated_values(
        &mut self,
        (table, alias): (&Table, &str),
        mut given: Vec<Given>,
        all: bool,
        strict: bool,
    ) -> Result<Vec<Given>, MysqlError> {
        let first = given.len();
        for (column, generated) in table.generated() {
            let inputs = generated.inputs();
            let is_input = |(name, _): &&Given| inputs.iter().any(|it| names::same(it, name));
            let read = Vec::from_iter(given.iter().filter(is_input).cloned());
            if read.iter().any(|(_, value)| value.has(Trait::Random)) {
                return Err(MysqlError::unsupported(
                    "a subquery with a random value as the input of a generated column",
                ));
            }
            if all || !read.is_empty() {
                let value =
                    self.generated_value((table, alias), (column, generated), &read, strict)?;
                given.push((column.name.clone(), value));
            }
        }
        Ok(given.split_off(first))
    }

    pub(super) fn generated_value(
        &mut self,
        (table, alias): (&Table, &str),
        (column, generated): (&ColumnDefinition, &Generated),
        given: &[Given],
        strict: bool,
    ) -> Result<Sql, MysqlError> {
        let (expression, inputs) = (generated.parsed()?, generated.inputs());
        let mut source = self.source_of(table, alias);
        self.spend_on_columns(&source)?;
        // So it cannot read a column whose change would go unnoticed.
        (source.fields).retain(|field| inputs.iter().any(|it| names::same(it, &field.name)));
        let mut scope = Scope {
            sources: vec![source],
            ..Scope::default()
        };
        for (name, value) in given {
            scope.replace(alias, name, value.clone());
        }
        let site = Site {
            clause: Within::GeneratedColumn,
            is_write: true,
            refuses_zero: strict && self.context.modes.division_errors,
            ..self.site()
        };
        let typed = self.seeing_only(vec![scope], |this| {
            this.at(site, |this| this.expression(&expression))
        })?;
        if typed.aggregate || typed.sql.has(Trait::Window) {
            return Err(column.disallowed_function());
        }
        self.note_nul(column, &typed, !self.written.given_nul.is_empty());
        let manner = Manner {
            strict,
            forgives_null: !strict,
        };
        self.fitted(column, &typed, manner)
    }
}
