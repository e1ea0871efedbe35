//! ALTER DATABASE.

use tidegate_mysql_schema::definitions::DATABASE_ROW;
use tidegate_mysql_schema::types::{MysqlError, Plan, unknown_database};

use super::Writer;
use super::create::row_steps;
use crate::ddl::DatabaseChange;

impl Writer<'_> {
    /// The database's only setting is the default collation of new tables.
    pub(super) fn alter_database(&self, change: &DatabaseChange) -> Result<Plan, MysqlError> {
        let context = self.context;
        if let Some(name) = &change.name
            && !name.eq_ignore_ascii_case(context.database)
        {
            return Err(unknown_database(name));
        }
        change.charset.check()?;
        let wanted = change.charset.resolved();
        if !change.charset.is_given() || wanted == context.definitions.charset().resolved() {
            return Ok(Plan::Nothing);
        }
        Ok(Plan::Run(row_steps(
            DATABASE_ROW,
            Some(format!("{} {}", wanted.0, wanted.1)),
        )))
    }
}
