//! `CREATE TABLE … SELECT`.

use sqlparser::ast::{CreateTable, Query};
use tidegate_mysql_query::scope::Naming;
use tidegate_mysql_query::sql::compose;
use tidegate_mysql_schema::definition::session_zone;
use tidegate_mysql_schema::types::{MysqlError, Plan, Step};
use tidegate_sql::names;

use super::Writer;
use super::create::{check_names, create_steps};
use super::insert_ids::Insertion;

impl Writer<'_> {
    pub(super) fn plan_create_select(
        &mut self,
        create: &CreateTable,
        query: &Query,
    ) -> Result<Plan, MysqlError> {
        let (_, outputs) = self.naming(Naming::Stored, |this| this.query(query, true))?;
        let selected = self.columns_of_result(&outputs);
        let wanted = Vec::from_iter(selected.iter().map(|column| column.name.clone()));
        let mut table = self.declared_table(create, selected)?;
        check_names(&table)?;
        super::upgrade::set_forms(&mut table, self.context.definitions);
        for column in &mut table.columns {
            // The default of a column that is copied is in UTC already.
            match create
                .columns
                .iter()
                .any(|own| names::same(&own.name.value, &column.name))
            {
                true => column.settle_default_in(&session_zone(self.context))?,
                false => column.settle_default()?,
            }
        }
        self.type_hidden(&mut table)?;
        self.check_generated(&table, None)?;
        table.discard_foreign_keys(None);
        super::create::warn_of_charsets(&table, None);
        self.context.definitions.name_indexes(&mut table);
        let columns = Vec::from_iter(wanted.iter().filter_map(|name| table.find(name).cloned()));
        self.store_into(&table);
        if self.statement.fit.is_some() {
            self.filling = Some(self.fill_by_row(&table, &columns, query)?);
            return Ok(Plan::Run(create_steps(&table)?));
        }
        let (rows, ids) = self.selected(&table, &columns, query, false)?;
        let sql = compose(
            "INSERT INTO {} ({}) {}",
            &[
                &names::quote(&table.name),
                &rows.names.join(", "),
                &rows.source,
            ],
        );
        let fill = self.insert_steps(
            &table,
            Insertion {
                sql,
                ids,
                updates: false,
                skips: false,
            },
        );
        let mut steps = create_steps(&table)?;
        steps.extend(fill.into_iter().map(|step| Step {
            is_ddl: true,
            ..step
        }));
        Ok(Plan::Run(steps))
    }
}
