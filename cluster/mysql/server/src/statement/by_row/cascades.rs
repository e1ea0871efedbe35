//! Foreign keys whose actions come back to the table that a statement writes.
//!
//! Depending on its plan, MySQL tests a row of a DELETE before or after the actions of earlier rows have set its columns
//! to NULL. A DELETE whose result depends on that is refused.

use tidegate_engine::{Value, names};
use tidegate_mysql_dialect::row_plan::Work;
use tidegate_mysql_dialect::{MysqlError, Step, row_id};

use super::state::{Job, Row, RowWriter, Tally};

/// How the actions of a DELETE can change what its source finds.
pub(super) struct Feedback {
    /// The query for those columns of one row that the source reads and an action can set to NULL.
    nulled: Option<String>,
    /// A cascade can remove chosen rows, which then do not count towards the statement's LIMIT.
    refills: bool,
}

impl Feedback {
    pub(super) fn of(job: Job<'_>) -> Option<Self> {
        let (table, used) = (&job.plan.table, &job.plan.used);
        let Work::Delete(removing) = &job.plan.work else {
            return None;
        };
        if table.foreign_keys.is_empty() {
            return None;
        }
        // The target is listed twice. If a statement reads it once more, MySQL too chooses all rows first.
        if used.iter().filter(|it| **it == table.name).count() > 2 {
            return None;
        }
        let (mut reached, mut at) = (vec![table.name.as_str()], 0);
        let (mut columns, mut cascades) = (Vec::new(), false);
        while let Some(&parent) = reached.get(at) {
            at += 1;
            for (child, key) in job.definitions.references_to(parent) {
                let is_target = child.name == table.name;
                match key.on_delete {
                    Some("CASCADE") if is_target => cascades = true,
                    Some("CASCADE") if !reached.contains(&child.name.as_str()) => {
                        reached.push(child.name.as_str());
                    }
                    Some("SET NULL") if is_target => {
                        let deciding = key
                            .columns
                            .iter()
                            .filter(|it| removing.deciding_columns.contains(it));
                        columns.extend(deciding.map(|it| names::quote(it)));
                    }
                    _ => {}
                }
            }
        }
        let id = row_id(table);
        let nulled = (!columns.is_empty()).then(|| {
            let (list, name) = (columns.join(", "), names::quote(&table.name));
            format!("SELECT {list} FROM {name} WHERE {id} = ?1")
        });
        let refills = cascades && job.plan.is_limited_delete;
        (nulled.is_some() || refills).then_some(Self { nulled, refills })
    }
}

impl RowWriter<'_> {
    /// Deletes the `rows` that `source` has found.
    pub(super) async fn remove_with_feedback(
        &mut self,
        job: Job<'_>,
        source: &Step,
        feedback: &Feedback,
        mut rows: Vec<Row>,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        let wanted = rows.len() as u64;
        while !rows.is_empty() {
            let removed = tally.removed;
            let mut at_first = Vec::new();
            for row in &rows {
                at_first.push(self.nulls_of(feedback, row).await?);
            }
            for (row, before) in rows.into_iter().zip(at_first) {
                if tally.removed == wanted {
                    break;
                }
                if self.nulls_of(feedback, &row).await? > before
                    && !self.found_again(job, source).await?.contains(&row)
                {
                    return Err(refusal());
                }
                self.take_row(job, row, tally).await?;
            }
            rows = self.found_again(job, source).await?;
            for row in &rows {
                if self.nulls_of(feedback, row).await? > 0 {
                    return Err(refusal());
                }
            }
            if !feedback.refills || tally.removed == wanted || tally.removed == removed {
                break;
            }
        }
        Ok(())
    }

    /// Runs the source without repeating its warnings.
    async fn found_again(&mut self, job: Job<'_>, source: &Step) -> Result<Vec<Row>, MysqlError> {
        let mut unused = Tally::default();
        self.read_for_row(job, source, Vec::new(), &mut unused)
            .await
    }

    /// Counts the watched columns of a row that are NULL. A row that is gone has none.
    async fn nulls_of(&mut self, feedback: &Feedback, row: &[Value]) -> Result<usize, MysqlError> {
        tokio::task::coop::consume_budget().await;
        self.statement
            .environment
            .check_stop(self.statement.session)?;
        drop(self.statement.transaction.take_result_memory());
        let Some(sql) = &feedback.nulled else {
            return Ok(0);
        };
        let found = self
            .statement
            .transaction
            .query(self.statement.session, sql, vec![row[0].clone()])
            .await?;
        Ok(found
            .rows
            .iter()
            .flatten()
            .filter(|it| **it == Value::Null)
            .count())
    }

    /// As in InnoDB, an ON UPDATE action that would change the key's own table acts as RESTRICT.
    pub(super) async fn check_own_children(
        &mut self,
        job: Job<'_>,
        old: &[Value],
        new: &[Value],
    ) -> Result<(), MysqlError> {
        let table = &job.plan.table;
        for key in &table.foreign_keys {
            if !matches!(key.on_update, Some("CASCADE" | "SET NULL"))
                || !names::same(&key.parent, &table.name)
                || !self
                    .statement
                    .session
                    .variables()
                    .usual()
                    .foreign_key_checks
            {
                continue;
            }
            let (mut tests, mut values, mut changes) = (Vec::new(), Vec::new(), false);
            for (child, parent) in key.columns.iter().zip(&key.parent_columns) {
                if let Some(at) = table
                    .columns
                    .iter()
                    .position(|it| names::same(&it.name, parent))
                {
                    changes |= old[at + 1] != new[at + 1];
                    values.push(old[at + 1].clone());
                    tests.push(format!("{} = ?{}", names::quote(child), values.len()));
                }
            }
            if !changes {
                continue;
            }
            let (name, tests) = (names::quote(&table.name), tests.join(" AND "));
            let sql = format!("SELECT 1 FROM {name} WHERE {tests} LIMIT 1");
            if !Box::pin(
                self.statement
                    .transaction
                    .query(self.statement.session, &sql, values),
            )
            .await?
            .rows
            .is_empty()
            {
                let database = &self.statement.session.server().config.database;
                let error = key.protects_parent(database, &table.name);
                return Err(match job.outline.ignores {
                    true => MysqlError::unsupported(&format!(
                        "IGNORE for this error: {}",
                        error.message
                    )),
                    false => error,
                });
            }
        }
        Ok(())
    }
}

fn refusal() -> MysqlError {
    MysqlError::unsupported(
        "a DELETE that takes its rows one by one, as for triggers, while ON DELETE SET NULL changes which rows match \
         (select the primary keys first, and delete by them)",
    )
}
