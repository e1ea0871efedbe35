//! FROM: tables and subqueries.

use sqlparser::ast::{Expr, ObjectName, TableAlias, TableFactor};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::{MysqlError, unknown_table};
use tidegate_sql::names;

use super::naming::{column_list, engine_names, renamed};
use super::scope::{Field, Naming, Scope, Source, WithTable};
use super::sql::{Sql, compose};
use super::{Scoped, Translator, Within};

impl Translator<'_> {
    pub(super) fn sources(&self) -> &[Source] {
        self.scopes
            .last()
            .map_or(&[], |scope| scope.sources.as_slice())
    }

    pub(super) fn factor(&mut self, factor: &TableFactor) -> Result<Sql, MysqlError> {
        match factor {
            TableFactor::Table {
                name,
                alias,
                args: None,
                with_hints,
                version: None,
                with_ordinality: false,
                partitions,
                json_path: None,
                sample: None,
                ..
            } if with_hints.is_empty() && partitions.is_empty() => {
                self.named(factor, name, alias.as_ref())
            }
            TableFactor::Derived {
                lateral: false,
                subquery,
                alias: Some(alias),
                sample: None,
            } => {
                let (sql, outputs) = self.narrowed(&alias.name.value, |this| {
                    let (sql, outputs) =
                        this.outside(|this| this.table_query(subquery, Naming::Subquery))?;
                    Ok((sql, renamed(outputs, alias)?))
                })?;
                let fields = Vec::from_iter(outputs.into_iter().map(super::select::field));
                let columns = engine_names(fields.iter().map(|field| &field.name));
                let is_named =
                    alias.columns.is_empty() && fields.iter().map(|field| &field.name).eq(&columns);
                let sql = match is_named {
                    true => sql,
                    false => super::sets::with_columns(&sql, &column_list(&columns)),
                };
                let name = &alias.name.value;
                self.see_subquery(name, fields)?;
                Ok(compose("({sql}) AS {}", &[&sql, &names::quote(name)]))
            }
            TableFactor::JsonTable {
                json_expr,
                json_path,
                columns,
                alias,
            } => self.json_table((json_expr, &json_path.value), columns, alias.as_ref()),
            TableFactor::Derived { lateral: true, .. } => Err(MysqlError::unsupported(
                "LATERAL, except in LEFT JOIN … ON TRUE of a query with one row at most",
            )),
            TableFactor::Derived { alias: None, .. } => {
                let message = "Every derived table must have its own alias";
                Err(MysqlError::of(errors::DERIVED_MUST_HAVE_ALIAS, message))
            }
            _ => Err(MysqlError::unsupported("this in FROM")),
        }
    }

    /// A subquery in FROM does not see its neighbours.
    fn outside<T>(
        &mut self,
        run: impl FnOnce(&mut Self) -> Result<T, MysqlError>,
    ) -> Result<T, MysqlError> {
        let scope = self.scopes.pop();
        // An empty one in its place: it is not run for each row of an outer query either.
        self.scopes.push(Scope::default());
        let done = run(self);
        self.scopes.pop();
        self.scopes.extend(scope);
        done
    }

    fn named(
        &mut self,
        factor: &TableFactor,
        name: &ObjectName,
        alias: Option<&TableAlias>,
    ) -> Result<Sql, MysqlError> {
        let own = bare(name);
        let alias = alias.map_or(own.as_str(), |alias| alias.name.value.as_str());
        if let Some((sql, fields)) = self.information_schema(name, alias)? {
            self.see(Source {
                alias: alias.into(),
                table: own.to_lowercase(),
                fields,
            })?;
            return Ok(compose("({sql}) AS {}", &[&sql, &names::quote(alias)]));
        }
        let with = self
            .with
            .iter()
            .rev()
            .find(|with| name.0.len() == 1 && names::same(&with.name, &own));
        if let Some(WithTable {
            fields,
            sql,
            is_open,
            ..
        }) = with.cloned()
        {
            if is_open {
                self.scope().recursion.clone_from(&fields);
            }
            self.see_subquery(alias, fields)?;
            return Ok(compose("{} AS {}", &[&sql, &names::quote(alias)]));
        }
        if own.eq_ignore_ascii_case("dual") && name.0.len() == 1 {
            return Ok("(SELECT 1) AS dual".into());
        }
        let (definitions, own) = (self.context.definitions, self.table_name(name)?);
        // A view sees no temporary table.
        let table = match self.query.views {
            0 => definitions.table(&own),
            _ => definitions.lasting(&own),
        };
        if let Some(view) = definitions.view(&own).filter(|_| table.is_none()) {
            let (sql, outputs) = self.narrowed(alias, |this| this.expand(view))?;
            self.see(Source {
                alias: alias.into(),
                table: String::new(),
                fields: outputs.into_iter().map(super::select::field).collect(),
            })?;
            return Ok(compose("({sql}) AS {}", &[&sql, &names::quote(alias)]));
        }
        let table = table.ok_or_else(|| unknown_table(self.context.database, &own))?;
        self.note_hints(factor, table, alias);
        let sql = Sql::table(&table.name, alias);
        let mut source = self.source_of(table, alias);
        if let Some(known) = self
            .query
            .view
            .and_then(|view| view.columns_of(&table.name))
        {
            let fields = std::mem::take(&mut source.fields);
            for name in known {
                let field = fields.iter().find(|field| names::same(&field.name, name));
                source.fields.extend(field.cloned());
            }
        }
        self.see(source)?;
        Ok(sql)
    }

    /// Adds a source whose columns have their [`engine_names`].
    fn see_subquery(&mut self, alias: &str, mut fields: Vec<Field>) -> Result<(), MysqlError> {
        let columns = engine_names(fields.iter().map(|field| &field.name));
        for (field, column) in fields.iter_mut().zip(columns) {
            field.value = (field.name != column).then(|| Sql::column(alias, &column));
        }
        self.see(Source {
            alias: alias.into(),
            table: String::new(),
            fields,
        })
    }

    pub(super) fn see(&mut self, source: Source) -> Result<(), MysqlError> {
        self.spend_on_columns(&source)?;
        self.spend(self.sources().len() + self.with.len())?;
        let scope = self
            .scopes
            .last_mut()
            .expect("FROM is read inside of a SELECT");
        if scope
            .sources
            .iter()
            .any(|known| names::same(&known.alias, &source.alias))
        {
            let message = format!("Not unique table/alias: '{}'", source.alias);
            return Err(MysqlError::of(errors::NONUNIQ_TABLE, message));
        }
        scope.sources.push(source);
        Ok(())
    }

    /// The condition of WHERE or HAVING, if it is one.
    pub fn filter(
        &mut self,
        clause: Within,
        filter: Option<&Expr>,
    ) -> Result<Option<super::typed::Typed>, MysqlError> {
        let Some(filter) = filter else {
            return Ok(None);
        };
        if clause == Within::Where {
            self.note_required(filter);
        }
        let condition = self.in_clause(clause, |this| this.whole_condition(filter));
        self.scope().required.clear();
        condition.map(Some)
    }
}
