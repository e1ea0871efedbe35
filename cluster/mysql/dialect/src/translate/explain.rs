//! EXPLAIN of a statement.

use tidegate_mysql_schema::catalogue::query_plan;
use tidegate_mysql_schema::types::{Answers, EXPLAIN, MysqlError, Plan, Step};

/// The plan that explains the main step of another one, and runs none.
pub fn explained(plan: Plan, as_tree: bool) -> Result<Plan, MysqlError> {
    let columns = query_plan::columns(as_tree);
    let Plan::Run(steps) = plan else {
        let rows = query_plan::rows(&[], &columns);
        return Ok(Plan::Rows { columns, rows });
    };
    let mut steps = steps.into_iter();
    let main = steps.find(|step| !matches!(step.answers, Answers::Keep | Answers::Nothing));
    let main = main.ok_or_else(|| MysqlError::unsupported("EXPLAIN of this statement"))?;
    Ok(Plan::Run(vec![Step {
        sql: format!("{EXPLAIN}{}", main.sql),
        answers: Answers::Rows(columns),
        ..main
    }]))
}
