//! EXPLAIN's estimates, which take further reads.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{Column, MysqlError, estimated_rows, query_plan};

use super::Execution;

impl Execution<'_> {
    /// The client's rows for the engine's plan of this statement.
    pub(super) async fn explanation(
        &mut self,
        sql: &str,
        plan: &[Vec<Value>],
        columns: &[Column],
    ) -> Result<Vec<Vec<Value>>, MysqlError> {
        let definitions = self.session.server().plans.known();
        let mut explanation = query_plan::Explanation::read(plan, columns);
        for (query, rows) in explanation.estimate(sql, &definitions, estimated_rows) {
            let found = self
                .transaction
                .query(self.session, &query, Vec::new())
                .await?;
            *rows = found.rows.concat().first().and_then(Value::as_integer);
        }
        Ok(explanation.rows())
    }
}
