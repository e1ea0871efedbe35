//! What remains of a statement that fails inside a trigger or a function.
//!
//! MySQL undoes only the outermost statement. If a handler catches the error, the rows before the failure stay written.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{Action, MysqlError, Outline, Plan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::reply::Answer;

use crate::error::{ends_transaction, is_interrupted, is_schema_changed};
use crate::plans::Schema;
use crate::statement::Execution;

impl Execution<'_> {
    /// Returns true if the calling statement decides whether the effects before this error are undone.
    pub(in crate::statement) fn leaves_undoing_to_caller(&self, error: &MysqlError) -> bool {
        self.environment.within().is_some()
            && !self.transaction.is_lost()
            && !ends_transaction(error)
            && !is_interrupted(error)
            && !is_schema_changed(error)
            && self.variant.after(error).is_none()
    }

    /// Returns true if a handler may catch this error, and keep the effects before it.
    pub(super) fn may_be_handled(&self, error: &MysqlError) -> bool {
        self.environment.handles_errors() && self.leaves_undoing_to_caller(error)
    }

    /// Returns true if the engine may have undone rows of this write that a handler would keep.
    pub(in crate::statement) fn misses_earlier_rows(
        &self,
        outline: &Outline,
        error: &MysqlError,
    ) -> bool {
        let is_about_row = error.state.starts_with("22")
            || error.state.starts_with("23")
            || error.is(errors::CHECK_CONSTRAINT_VIOLATED);
        is_about_row
            && !matches!(
                outline.action,
                Action::Insert {
                    listed: Some(1),
                    ..
                }
            )
            && self.may_be_handled(error)
    }

    /// Runs such a write once more, up to the row that fails.
    pub(in crate::statement) async fn again_by_row(
        &mut self,
        schema: &Schema,
        shape: &str,
        given: &[Value],
        error: MysqlError,
    ) -> Result<Answer, MysqlError> {
        self.plans_by_row = true;
        let made = self.plan_for(&schema.definitions, shape, given).await;
        self.plans_by_row = false;
        match &made.plan {
            _ if made.outline.by_row.is_some() => {
                Box::pin(self.write_by_row(schema, &made, &[], given)).await
            }
            Plan::Refuse(refusal) => Err(refusal.clone()),
            _ => Err(error),
        }
    }
}
