//! DELETE, from one table or from several at once, and TRUNCATE.

use sqlparser::ast::{Delete, FromTable, TableFactor, TableWithJoins, Truncate};
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::scope::{Scope, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_query::typed::Bond;
use tidegate_mysql_schema::definition::{Table, bare};
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::parsing;
use tidegate_mysql_schema::types::{Answers, MysqlError, Parameter, Plan, Step};
use tidegate_sql::names;

use super::change::aliased;
use super::restricting::Verdict;
use super::{Scoped, Variant, Within, Writer, ddl};

impl Writer<'_> {
    pub(super) fn plan_delete(&mut self, delete: &Delete) -> Result<Plan, MysqlError> {
        if delete.returning.is_some() || delete.output.is_some() || delete.settings.is_some() {
            return Err(MysqlError::unsupported("this form of DELETE"));
        }
        let (FromTable::WithFromKeyword(from) | FromTable::WithoutKeyword(from)) = &delete.from;
        match (from.as_slice(), &delete.using) {
            (
                [
                    TableWithJoins {
                        relation: TableFactor::Table { name, alias, .. },
                        joins,
                    },
                ],
                None,
            ) if joins.is_empty() && delete.tables.is_empty() => {
                let table = self.table(name)?.clone();
                let alias = alias
                    .as_ref()
                    .map_or(called(&table.name), |alias| &alias.name.value);
                self.delete_from_one(&table, alias, delete)
            }
            // DELETE FROM a, b USING …: what stands behind FROM are the names.
            (targets, Some(using)) => {
                let targets: Vec<String> = targets.iter().filter_map(factor_name).collect();
                self.delete_joined(&targets, using, delete)
            }
            (from, None) => {
                let targets: Vec<String> = delete.tables.iter().map(bare).collect();
                self.delete_joined(&targets, from, delete)
            }
        }
    }

    /// IGNORE would skip each row that a foreign key keeps, directly or at the end of a cascade.
    fn check_ignore(&self, table: &Table, delete: &Delete) -> Result<(), MysqlError> {
        let mut keys = self.context.definitions.references_to(&table.name);
        if parsing::ignores_errors(delete)
            && self.context.foreign_key_checks
            && keys.next().is_some()
        {
            return Err(MysqlError::unsupported(
                "DELETE IGNORE from a table that a foreign key references",
            ));
        }
        Ok(())
    }

    fn delete_from_one(
        &mut self,
        table: &Table,
        alias: &str,
        delete: &Delete,
    ) -> Result<Plan, MysqlError> {
        self.check_ignore(table, delete)?;
        let condition = self.seeing(table, alias, |this| {
            let condition = this.filter(Within::Where, delete.selection.as_ref())?;
            match delete.limit.as_ref() {
                None => Ok(condition.map(|condition| condition.sql)),
                Some(limit) => this
                    .limited(
                        table,
                        alias,
                        (condition, delete.selection.as_ref()),
                        &delete.order_by,
                        limit,
                    )
                    .map(|it| Some(it.marked(Trait::Query))),
            }
        })?;
        let condition = self.guard_delete((table, alias), condition, self.verdict());
        let filter = condition.map_or(Sql::EMPTY, |condition| {
            compose(" WHERE {condition}", &[&condition])
        });
        let sql = compose(
            "DELETE FROM {}{filter}",
            &[&aliased(&table.name, alias), &filter],
        );
        Ok(Plan::Run(vec![self.counted(sql)]))
    }

    /// Row numbers first: the second table's rows could not be found any more when the first one's are gone.
    fn delete_joined(
        &mut self,
        targets: &[String],
        from: &[TableWithJoins],
        delete: &Delete,
    ) -> Result<Plan, MysqlError> {
        if delete.limit.is_some() || !delete.order_by.is_empty() {
            return Err(MysqlError::unsupported(
                "DELETE from several tables with LIMIT",
            ));
        }
        if targets.is_empty() {
            return Err(MysqlError::unsupported(
                "DELETE from a subquery, a WITH table or a join without a target",
            ));
        }
        self.scopes.push(Scope::default());
        let done = self.joined_rows(from, delete);
        let scope = self.scopes.pop().unwrap_or_default();
        let (from, condition) = done?;
        // The same table may be there twice.
        let mut by_table: Vec<(Table, Vec<Sql>)> = Vec::new();
        for target in targets {
            let source = scope
                .sources
                .iter()
                .find(|source| names::same(&source.alias, target));
            let table = source.and_then(|source| self.context.definitions.table(&source.table));
            let (Some(source), Some(table)) = (source, table) else {
                let message = format!("Unknown table '{target}' in MULTI DELETE");
                return Err(MysqlError::of(errors::UNKNOWN_TABLE, message));
            };
            self.check_ignore(table, delete)?;
            let id = row_id(table);
            let rows = compose(
                "SELECT {}.{id} AS \"id\" FROM {from}{condition}",
                &[&names::quote(&source.alias), &id, &from, &condition],
            );
            match by_table
                .iter_mut()
                .find(|(known, _)| known.name == table.name)
            {
                Some((_, all)) => all.push(rows),
                None => by_table.push((table.clone(), vec![rows])),
            }
        }
        let parameters = std::mem::take(&mut self.statement.parameters);
        if let [(table, rows)] = by_table.as_slice() {
            self.statement.parameters = parameters;
            let sql = self.delete_rows(table, &rows.joined(" UNION "));
            return Ok(Plan::Run(vec![self.counted(sql)]));
        }
        let mut steps: Vec<Step> = Vec::new();
        for (_, rows) in &by_table {
            self.statement.parameters.clone_from(&parameters);
            let sql = compose(
                "SELECT json_group_array(\"id\") FROM ({})",
                &[&rows.joined(" UNION ")],
            );
            steps.push(self.step(sql, Answers::Keep));
        }
        for (at, (table, _)) in by_table.iter().enumerate() {
            let kept = self.bind(Parameter::Kept(at));
            let sql = self.delete_rows(
                table,
                &compose("SELECT value FROM json_each({kept})", &[&kept]),
            );
            steps.push(self.step(sql, Answers::Count));
        }
        Ok(Plan::Run(steps))
    }

    fn joined_rows(
        &mut self,
        from: &[TableWithJoins],
        delete: &Delete,
    ) -> Result<(Sql, Sql), MysqlError> {
        let from = self.tables_under(from, delete.selection.as_ref())?;
        let condition = self.filter(Within::Where, delete.selection.as_ref())?;
        let condition =
            condition.map_or(Sql::EMPTY, |c| compose(" WHERE {}", &[&c.within(Bond::Or)]));
        Ok((from, condition))
    }

    pub(super) fn plan_truncate(&mut self, truncate: &Truncate) -> Result<Plan, MysqlError> {
        let mut steps = Vec::new();
        for target in &truncate.table_names {
            let table = self.table(&target.name)?;
            // A DELETE would go on in the tables that refer to it.
            let mut keys = self.context.definitions.references_to(&table.name);
            if self.context.foreign_key_checks
                && let Some((child, key)) = keys.find(|(child, _)| child.name != table.name)
            {
                let message = format!(
                    "Cannot truncate a table referenced in a foreign key constraint (`{}`, CONSTRAINT `{}`)",
                    child.name, key.name
                );
                return Err(MysqlError::of(errors::TRUNCATE_ILLEGAL_FK, message));
            }
            let mut delete = ddl(format!("DELETE FROM {}", names::quote(&table.name)));
            delete.answers = Answers::Nothing;
            steps.push(delete);
            if table.auto_increment().is_some() {
                let name = names::literal(&table.name);
                steps.push(ddl(format!(
                    "DELETE FROM sqlite_sequence WHERE name = {name}"
                )));
            }
        }
        Ok(Plan::Run(steps))
    }

    /// Only the usual plan has a successor, which takes the rows one by one.
    fn verdict(&self) -> Verdict {
        match self.statement.variant {
            Variant::Usual => Verdict::Tentative,
            _ => Verdict::Final,
        }
    }

    fn delete_rows(&self, table: &Table, rows: &Sql) -> Sql {
        let condition = compose("{} IN ({})", &[&row_id(table), rows]).marked(Trait::Query);
        let condition = self.guard_delete((table, &table.name), Some(condition), self.verdict());
        compose(
            "DELETE FROM {} WHERE {}",
            &[&names::quote(&table.name), &condition.unwrap_or_default()],
        )
    }
}

pub(super) fn factor_name(tables: &TableWithJoins) -> Option<String> {
    match &tables.relation {
        TableFactor::Table { name, .. } => Some(bare(name)),
        _ => None,
    }
}
