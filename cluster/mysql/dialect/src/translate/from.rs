//! FROM: tables, subqueries and how they are joined.

use sqlparser::ast::{
    Expr, Join, JoinConstraint, JoinOperator, ObjectName, TableAlias, TableFactor, TableWithJoins,
};
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::flags;
use tidegate_mysql_schema::types::{MysqlError, unknown_table};
use tidegate_sql::names;

use super::Translator;
use super::scope::{Field, Scope, Source};
use super::sql::{Joined, Sql, compose};
use super::typed::Bond;

impl Translator<'_> {
    /// Writes FROM, and lets the innermost scope see what is in it.
    pub(super) fn from(&mut self, from: &[TableWithJoins]) -> Result<Sql, MysqlError> {
        let mut sql = Sql::EMPTY;
        for (at, tables) in from.iter().enumerate() {
            // A comma binds as a join does here, and MySQL's binds less: ON cannot see what is before it,
            // so all is well as long as MySQL takes the statement at all.
            sql += if at > 0 { ", " } else { "" };
            sql += self.joined(tables)?;
        }
        Ok(sql)
    }

    fn joined(&mut self, tables: &TableWithJoins) -> Result<Sql, MysqlError> {
        let mut sql = match &tables.relation {
            // What stands first in brackets needs none.
            TableFactor::NestedJoin {
                table_with_joins,
                alias: None,
            } => self.joined(table_with_joins)?,
            other => self.factor(other)?,
        };
        for join in &tables.joins {
            sql += self.join(join)?;
        }
        Ok(sql)
    }

    fn join(&mut self, join: &Join) -> Result<Sql, MysqlError> {
        use JoinOperator as J;
        let (word, constraint) = match &join.join_operator {
            J::Join(on) | J::Inner(on) | J::StraightJoin(on) | J::CrossJoin(on) => ("JOIN", on),
            J::Left(on) | J::LeftOuter(on) => ("LEFT JOIN", on),
            J::Right(on) | J::RightOuter(on) => ("RIGHT JOIN", on),
            _ => return Err(MysqlError::unsupported("this join")),
        };
        if let TableFactor::NestedJoin {
            table_with_joins,
            alias: None,
        } = &join.relation
        {
            return self.nested(word, table_with_joins, constraint);
        }
        let table = self.factor(&join.relation)?;
        self.note_outer(word);
        Ok(match self.constraint(word, constraint)? {
            Some(on) => compose(" {word} {table} ON {on}", &[&word, &table, &on]),
            None => compose(" {word} {table}", &[&word, &table]),
        })
    }

    /// The columns on the optional side of an outer join may be NULL. Its right table is the last one.
    pub(super) fn note_outer(&mut self, word: &str) {
        let sources = self.scopes.last_mut().map(|scope| &mut scope.sources);
        let optional = match (word, sources.and_then(|sources| sources.split_last_mut())) {
            ("LEFT JOIN", Some((last, _))) => std::slice::from_mut(last),
            ("RIGHT JOIN", Some((_, before))) => before,
            _ => return,
        };
        for field in optional.iter_mut().flat_map(|source| &mut source.fields) {
            field.ty.kind.flags &= !flags::NOT_NULL;
        }
    }

    /// `a JOIN (b JOIN c ON …) ON …`: brackets mean nothing among inner joins.
    fn nested(
        &mut self,
        word: &str,
        inner: &TableWithJoins,
        constraint: &JoinConstraint,
    ) -> Result<Sql, MysqlError> {
        let is_inner = |join: &Join| {
            matches!(
                join.join_operator,
                JoinOperator::Join(_) | JoinOperator::Inner(_) | JoinOperator::CrossJoin(_)
            )
        };
        if word == "RIGHT JOIN" || !inner.joins.iter().all(is_inner) {
            return Err(MysqlError::unsupported(
                "an outer join inside of brackets, or RIGHT JOIN with brackets",
            ));
        }
        if word == "LEFT JOIN" {
            return self.left_join_of_several(inner, constraint);
        }
        let tables = self.joined(inner)?;
        // The last ON may name all of them, so it goes to the end.
        Ok(match self.constraint(word, constraint)? {
            None => compose(" JOIN {tables}", &[&tables]),
            Some(on) if ends_with_condition(inner) => {
                compose(" JOIN {tables} AND {on}", &[&tables, &on])
            }
            Some(on) => compose(" JOIN {tables} ON {on}", &[&tables, &on]),
        })
    }

    fn constraint(
        &mut self,
        word: &str,
        constraint: &JoinConstraint,
    ) -> Result<Option<Sql>, MysqlError> {
        match constraint {
            JoinConstraint::None => Ok(None),
            JoinConstraint::On(condition) => {
                let condition = self.in_clause("on clause", |this| this.condition(condition))?;
                Ok(Some(condition.within(Bond::And)))
            }
            JoinConstraint::Using(columns) => {
                let columns: Vec<String> = columns.iter().map(bare).collect();
                self.using(word, &columns).map(Some)
            }
            JoinConstraint::Natural => {
                let own = self.sources().last().map_or(0, |last| last.fields.len());
                self.spend(self.spend_on_search()?.saturating_mul(own))?;
                let columns = self.common_columns();
                self.using(word, &columns).map(Some)
            }
            JoinConstraint::UsingAlias(..) => Err(MysqlError::unsupported("USING … AS")),
        }
    }

    /// USING as ON; the column is then shown once.
    fn using(&mut self, word: &str, columns: &[String]) -> Result<Sql, MysqlError> {
        if word == "RIGHT JOIN" {
            return Err(MysqlError::unsupported("RIGHT JOIN with USING"));
        }
        let mut tests = Vec::with_capacity(columns.len());
        for column in columns {
            self.spend_on_search()?;
            let unknown = self.unknown_column(column);
            let Some((last, before)) = self.sources().split_last() else {
                return Err(unknown);
            };
            let find = |source: &Source| {
                let mut fields = source.fields.iter();
                let field = fields.find(|f| !f.merged && names::same(&f.name, column))?;
                Some(source.typed(field))
            };
            let (left, right) = (before.iter().find_map(find), find(last));
            let (Some(left), Some(right)) = (left, right) else {
                return Err(unknown);
            };
            tests.push(self.compare(&left, "=", &right)?.sql);
            let sources = self.scopes.last_mut().map(|scope| &mut scope.sources);
            if let Some((last, before)) = sources.and_then(|sources| sources.split_last_mut()) {
                let is_it = |field: &&mut Field| names::same(&field.name, column);
                let mut earlier = before.iter_mut().flat_map(|source| &mut source.fields);
                if let Some(field) = earlier.find(|field| !field.merged && is_it(field)) {
                    field.shared = true;
                }
                for field in last.fields.iter_mut().filter(is_it) {
                    field.merged = true;
                }
            }
        }
        if tests.is_empty() {
            return Ok(Sql::number(1));
        }
        Ok(tests.joined(" AND "))
    }

    fn common_columns(&self) -> Vec<String> {
        let Some((last, before)) = self.sources().split_last() else {
            return Vec::new();
        };
        let is_before = |field: &&Field| {
            let mut fields = before.iter().flat_map(|source| &source.fields);
            fields.any(|other| names::same(&other.name, &field.name))
        };
        last.fields
            .iter()
            .filter(is_before)
            .map(|field| field.name.clone())
            .collect()
    }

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
                // Hints choose an index; the engine chooses its own.
                index_directives: _,
                ..
            } if with_hints.is_empty() && partitions.is_empty() => self.named(name, alias.as_ref()),
            TableFactor::Derived {
                lateral: false,
                subquery,
                alias: Some(alias),
                sample: None,
            } => {
                let (sql, mut fields) = self.outside(|this| this.subquery(subquery))?;
                rename(&mut fields, alias);
                let sql = if alias.columns.is_empty() {
                    sql
                } else {
                    let names: Vec<Sql> = fields
                        .iter()
                        .map(|f| names::quote(&f.name).into())
                        .collect();
                    compose(
                        "WITH \"_\"({}) AS ({sql}) SELECT * FROM \"_\"",
                        &[&names.joined(", "), &sql],
                    )
                };
                let name = &alias.name.value;
                self.see(Source {
                    alias: name.clone(),
                    table: String::new(),
                    fields,
                })?;
                Ok(compose("({sql}) AS {}", &[&sql, &names::quote(name)]))
            }
            TableFactor::Derived { lateral: true, .. } => Err(MysqlError::unsupported("LATERAL")),
            TableFactor::Derived { alias: None, .. } => {
                let message = "Every derived table must have its own alias";
                Err(MysqlError::new(1248, "42000", message))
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

    fn named(&mut self, name: &ObjectName, alias: Option<&TableAlias>) -> Result<Sql, MysqlError> {
        let own = bare(name);
        let alias = alias.map_or(own.as_str(), |alias| alias.name.value.as_str());
        if let Some((sql, fields)) = self.information_schema(name)? {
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
            .find(|(with, _)| name.0.len() == 1 && names::same(with, &own));
        if let Some((with, fields)) = with.cloned() {
            self.see(Source {
                alias: alias.into(),
                table: String::new(),
                fields,
            })?;
            return Ok(compose(
                "{} AS {}",
                &[&names::quote(&with), &names::quote(alias)],
            ));
        }
        if own.eq_ignore_ascii_case("dual") && name.0.len() == 1 {
            return Ok("(SELECT 1) AS dual".into());
        }
        let (definitions, own) = (self.context.definitions, self.table_name(name)?);
        // A view sees no temporary table.
        let table = match self.views {
            0 => definitions.table(&own),
            _ => definitions.lasting(&own),
        };
        if let Some(view) = definitions.view(&own).filter(|_| table.is_none()) {
            let (sql, fields) = self.expand(view)?;
            self.see(Source {
                alias: alias.into(),
                table: String::new(),
                fields,
            })?;
            return Ok(compose("({sql}) AS {}", &[&sql, &names::quote(alias)]));
        }
        let table = table.ok_or_else(|| unknown_table(self.context.database, &own))?;
        let sql = Sql::table(&table.name, alias);
        let mut source = self.source_of(table, alias);
        if let Some(known) = self.view.and_then(|view| view.columns_of(&table.name)) {
            let fields = std::mem::take(&mut source.fields);
            for name in known {
                let field = fields.iter().find(|field| names::same(&field.name, name));
                source.fields.extend(field.cloned());
            }
        }
        self.see(source)?;
        Ok(sql)
    }

    fn see(&mut self, source: Source) -> Result<(), MysqlError> {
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
            return Err(MysqlError::new(1066, "42000", message));
        }
        scope.sources.push(source);
        Ok(())
    }

    /// The condition of WHERE or HAVING, if it is one.
    pub(super) fn filter(
        &mut self,
        clause: &'static str,
        filter: Option<&Expr>,
    ) -> Result<Option<super::typed::Typed>, MysqlError> {
        let Some(filter) = filter else {
            return Ok(None);
        };
        let known = self.required.len();
        if clause == "where clause" {
            self.note_required(filter);
        }
        let condition = self.in_clause(clause, |this| this.condition(filter));
        self.required.truncate(known);
        condition.map(Some)
    }
}

/// `AS t (a, b)`
fn rename(fields: &mut [Field], alias: &TableAlias) {
    for (field, name) in fields.iter_mut().zip(&alias.columns) {
        field.name.clone_from(&name.name.value);
    }
}

/// True if the last thing written for these tables is the condition of a join.
fn ends_with_condition(tables: &TableWithJoins) -> bool {
    use JoinOperator as J;
    let is_nested = |factor: &TableFactor| matches!(factor, TableFactor::NestedJoin { table_with_joins, .. } if ends_with_condition(table_with_joins));
    match tables.joins.last() {
        None => is_nested(&tables.relation),
        Some(join) => match &join.join_operator {
            J::Join(JoinConstraint::None)
            | J::Inner(JoinConstraint::None)
            | J::CrossJoin(JoinConstraint::None)
            | J::StraightJoin(JoinConstraint::None) => is_nested(&join.relation),
            _ => true,
        },
    }
}
