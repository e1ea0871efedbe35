//! JSON_TABLE. One call gives all rows as an array, and each column is a JSON_VALUE of its cell.

use sqlparser::ast::{
    Expr, JsonTableColumn, JsonTableColumnErrorHandling as Response, JsonTableNamedColumn,
    TableAlias, Value,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_limits::fit_for;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::Translator;
use super::derivation::{Derivation, Rank};
use super::json::{column_of, returned_kind};
use super::scope::{Field, Source};
use super::sql::{Joined, Sql, compose};
use super::value_type::{Collation, Type};

/// The arguments of `mysql_json_table`, and the columns that read its result.
struct Layout<'t> {
    alias: &'t str,
    letters: String,
    paths: Vec<Sql>,
    fields: Vec<Field>,
}

impl Translator<'_> {
    /// Its document can read the tables before it in FROM.
    pub(super) fn json_table(
        &mut self,
        (document, path): (&Expr, &Value),
        columns: &[JsonTableColumn],
        alias: Option<&TableAlias>,
    ) -> Result<Sql, MysqlError> {
        let Some(alias) = alias.filter(|it| it.columns.is_empty()) else {
            let message = "Every table function must have an alias";
            return Err(MysqlError::of(errors::TF_MUST_HAVE_ALIAS, message));
        };
        let document = self.expression(document)?;
        let document = self.container("json_table", &document)?;
        let mut layout = Layout {
            alias: &alias.name.value,
            letters: String::new(),
            paths: Vec::new(),
            fields: Vec::new(),
        };
        self.add_rows(&mut layout, path, columns)?;
        self.see(Source {
            alias: layout.alias.to_owned(),
            table: String::new(),
            fields: layout.fields,
        })?;
        Ok(compose(
            "json_each(mysql_json_table({}, '{}', {})) AS {}",
            &[
                &document.text(),
                &layout.letters,
                &layout.paths.joined(", "),
                &names::quote(layout.alias),
            ],
        ))
    }

    fn add_rows(
        &mut self,
        layout: &mut Layout<'_>,
        path: &Value,
        columns: &[JsonTableColumn],
    ) -> Result<(), MysqlError> {
        layout.letters.push('(');
        layout.paths.push(self.literal(path)?.text());
        for column in columns {
            let cell = compose(
                "json_extract({}, '$[{}]')",
                &[&Sql::column(layout.alias, "value"), &layout.fields.len()],
            );
            let field = match column {
                JsonTableColumn::Nested(nested) => {
                    self.add_rows(layout, &nested.path.value, &nested.columns)?;
                    continue;
                }
                JsonTableColumn::ForOrdinality(name) => {
                    layout.letters.push('o');
                    Field {
                        value: Some(cell),
                        ..Field::new(&name.value, Type::of(Class::Integer))
                    }
                }
                JsonTableColumn::Named(named) => {
                    let field = self.typed_cell(named, &cell)?;
                    layout.letters.push(if field.ty.class == Class::Json {
                        'j'
                    } else {
                        'v'
                    });
                    layout.paths.push(self.literal(&named.path.value)?.text());
                    field
                }
            };
            self.spend(layout.fields.len())?;
            if layout
                .fields
                .iter()
                .any(|it| names::same(&it.name, &field.name))
            {
                let message = format!("Duplicate column name '{}'", field.name);
                return Err(MysqlError::of(errors::DUP_FIELDNAME, message));
            }
            layout.fields.push(field);
        }
        layout.letters.push(')');
        Ok(())
    }

    fn typed_cell(
        &mut self,
        named: &JsonTableNamedColumn,
        cell: &Sql,
    ) -> Result<Field, MysqlError> {
        let mut column = column_of(&named.r#type)?;
        column.name.clone_from(&named.name.value);
        let class = column.kind.class();
        let rule = self.bind_text(&fit_for(&column, &self.context.modes, true).print());
        let kind = match returned_kind(Some(class)) {
            "'text'" => "'scalar'",
            kind => kind,
        };
        let found = match named.exists {
            true => compose("{} <> '[]'", &[cell]),
            false => {
                let on_empty = self.response(named.on_empty.as_ref(), class)?;
                let on_error = self.response(named.on_error.as_ref(), class)?;
                compose(
                    "mysql_json_value({}, '$[*]', {}, {}, {}, {})",
                    &[cell, &kind, &rule, &on_empty, &on_error],
                )
            }
        };
        let mut ty = Type::declared(&column.kind);
        ty.form = column.form;
        ty.has_json_functions = true;
        if class == Class::Text && column.kind.members.is_empty() {
            let name = self.collation_name(&Derivation::default()).to_lowercase();
            (ty.collation, ty.derivation) = (
                Collation::named(&name),
                Derivation::new(Rank::Implicit, &name),
            );
        }
        Ok(Field {
            value: Some(compose("mysql_fit({}, {})", &[&found, &rule])),
            ..Field::new(&named.name.value, ty)
        })
    }

    /// Returns the two arguments of `mysql_json_value` that say what happens without a usable value.
    fn response(&mut self, response: Option<&Response>, class: Class) -> Result<Sql, MysqlError> {
        Ok(match response {
            None | Some(Response::Null) => "0, NULL".into(),
            Some(Response::Error) => "1, NULL".into(),
            Some(Response::Default(value)) => compose(
                match class {
                    Class::Json => "0, {}",
                    _ => "0, mysql_json_unquote({})",
                },
                &[&self.literal(&value.value)?.text()],
            ),
        })
    }
}
