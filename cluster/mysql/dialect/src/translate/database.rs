//! ALTER DATABASE.

use tidegate_mysql_schema::definitions::{DATABASE_ROW, DEFAULT_PREFIX};
use tidegate_mysql_schema::types::{MysqlError, Plan, unknown_database};
use tidegate_mysql_wire::defaults;

use super::Writer;
use super::create::row_steps;
use crate::ddl::DatabaseChange;

impl Writer<'_> {
    /// A database's settings are the default collation of new tables, and the defaults of its sessions.
    pub(super) fn alter_database(&self, change: &DatabaseChange) -> Result<Plan, MysqlError> {
        let context = self.context;
        if let Some(name) = &change.name
            && !name.eq_ignore_ascii_case(context.database)
        {
            return Err(unknown_database(name));
        }
        change.charset.check()?;
        let wanted = change.charset.resolved();
        let mut steps = Vec::new();
        if change.charset.is_given() && wanted != context.definitions.charset().resolved() {
            let text = format!("{} {}", wanted.0, wanted.1);
            steps.extend(row_steps(DATABASE_ROW, Some(text)));
        }
        for (name, value) in &change.variables {
            defaults::check_name(name)?;
            let value = value.as_ref().map(|it| defaults::checked(name, it));
            steps.extend(row_steps(
                &format!("{DEFAULT_PREFIX}{name}"),
                value.transpose()?,
            ));
        }
        Ok(match steps.is_empty() {
            true => Plan::Nothing,
            false => Plan::Run(steps),
        })
    }
}
