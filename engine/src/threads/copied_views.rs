//! A trigger can be stored with the SELECT of a view in the place of its name, and would keep that of a replaced view.

use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::texts;
use crate::statement_gate::{SchemaFacts, has_copy_of_view};

/// Refuses to drop a view of which a surviving trigger has a copy.
pub(super) fn check_drop(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Stmt,
) -> Result<()> {
    let Stmt::DropView { view_name, .. } = statement else {
        return Ok(());
    };
    let view = view_name.name.as_str();
    for trigger in texts::dependents(connection)? {
        if trigger.kind != "trigger" || names::is_auxiliary(&trigger.name) {
            continue;
        }
        let declared = texts::shown(connection, "trigger", &trigger.name, &trigger.sql)?;
        if declared == trigger.sql {
            continue;
        }
        let (stored, declared) = (parse_one(&trigger.sql)?, parse_one(&declared)?);
        let is_on_view = matches!(&declared, Stmt::CreateTrigger { tbl_name, .. }
            if names::same(tbl_name.name.as_str(), view));
        if !is_on_view && has_copy_of_view(&stored, &declared, view, facts) {
            return Err(Error::sql(format!(
                "trigger {} reads view {view}, and would keep its present definition; nothing was changed. Drop the \
                 trigger first, and create it again after the view",
                trigger.name
            )));
        }
    }
    Ok(())
}
