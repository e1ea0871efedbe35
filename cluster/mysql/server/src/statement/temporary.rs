//! CREATE and DROP TEMPORARY TABLE.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Plan, Temporary};
use tidegate_mysql_wire::reply::Answer;

use super::Execution;
use crate::plans::Schema;

impl Execution<'_> {
    /// Makes or drops temporary tables.
    pub(super) async fn change_temporary(
        &mut self,
        change: &Temporary,
        (schema, shape, given): (&Schema, &str, &[Value]),
    ) -> Result<Answer, MysqlError> {
        match change {
            Temporary::Create(table) => {
                // Claimed before it exists: no sweep finds it without a claim. With the claim, the plan makes it.
                self.transaction
                    .claim_temporary(self.session, &table.name)?;
                let mut made = Box::pin(self.planned_for(schema, shape, given)).await;
                if made.is_ok() && self.transaction.is_in_transaction() {
                    made = Box::pin(self.transaction.note_unsettled(self.session, table.next_id))
                        .await
                        .and(made);
                }
                if made.is_err() {
                    self.transaction.temporary_mut().drop_newest();
                }
                return made;
            }
            Temporary::Drop { stored, steps } => {
                if !steps.is_empty() {
                    self.take(&Plan::Run(steps.clone()).into(), &[], None)
                        .await?;
                }
                self.transaction
                    .temporary_mut()
                    .drop_where(|name| stored.contains(name));
            }
        }
        Ok(Answer::NOTHING)
    }
}
