//! `sql_safe_updates` and `max_join_size`, which `mysql --safe-updates` sets. Both judge a statement by its EXPLAIN.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::uses::Uses;
use tidegate_mysql_wire::words::{Word, each_word};

use super::Execution;

// These are the places of EXPLAIN's columns.
const ID: usize = 0;
const TABLE: usize = 2;
const TYPE: usize = 4;
const ROWS: usize = 9;

impl Execution<'_> {
    /// Refuses a statement that one of the two variables forbids.
    pub(super) async fn check_safety(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<(), MysqlError> {
        let usual = self.session.variables().usual();
        let is_judged = |verb: Word<'_>| {
            ["SELECT", "WITH", "UPDATE", "DELETE"]
                .iter()
                .any(|it| verb.is(it))
        };
        if !each_word(shape).next().is_some_and(is_judged) {
            return Ok(());
        }
        let made = self.plan(shape, given).await?;
        let uses = &made.outline.uses;
        if let Some(filter) = uses.filter.filter(|_| usual.has_safe_updates) {
            let is_safe = filter.has_limit
                || (filter.has_where && !scans_target(uses, &self.explained(shape, given).await?));
            if !is_safe {
                let message = "You are using safe update mode and you tried to update a table without a WHERE that \
                               uses a KEY column (add one or a LIMIT, or SET sql_safe_updates = 0)";
                return Err(MysqlError::of(
                    errors::UPDATE_WITHOUT_KEY_IN_SAFE_MODE,
                    message,
                ));
            }
        }
        if let Some(max) = usual.examined_rows_max
            && (uses.reads_tables && !uses.writes)
        {
            let plan = match self.explained(shape, given).await {
                // The query reports such an error itself, unless only its EXPLAIN has it.
                Err(error)
                    if error.is(errors::NOT_SUPPORTED_YET) || error.is(errors::PARSE_ERROR) =>
                {
                    return Ok(());
                }
                plan => plan?,
            };
            if examined_rows(&plan) > max {
                let message = "The SELECT would examine more than MAX_JOIN_SIZE rows (check its WHERE, or SET \
                               sql_big_selects = 1)";
                return Err(MysqlError::of(errors::TOO_BIG_SELECT, message));
            }
        }
        Ok(())
    }

    async fn explained(
        &mut self,
        shape: &str,
        given: &[Value],
    ) -> Result<Vec<Vec<Value>>, MysqlError> {
        let before = (
            self.session.history().found_rows,
            self.session.history().diagnostics.raised.clone(),
        );
        let answer = self.planned(&format!("EXPLAIN {shape}"), given).await;
        let history = self.session.history_mut();
        (history.found_rows, history.diagnostics.raised) = before;
        Ok(match answer? {
            Answer::Rows { rows, .. } => rows,
            Answer::Done { .. } => Vec::new(),
        })
    }
}

/// Tells whether a write reads all of a table, other than one that only its subqueries name.
fn scans_target(uses: &Uses, plan: &[Vec<Value>]) -> bool {
    let mut scans = plan
        .iter()
        .filter(|row| matches!(row[TYPE].as_text(), Some("ALL" | "index")));
    scans.any(|row| {
        let table = row[TABLE].as_text().unwrap_or_default();
        let names_it = |name: &String| name.eq_ignore_ascii_case(table);
        let is_named = uses.tables.iter().chain(&uses.aliases).any(names_it);
        // A stored table has an estimate, also under a name that the translation gave it.
        uses.targets
            .iter()
            .chain(&uses.target_aliases)
            .any(names_it)
            || (row[ROWS].as_integer().is_some() && !is_named)
    })
}

/// Estimates the combinations of rows in the largest join.
fn examined_rows(plan: &[Vec<Value>]) -> i64 {
    let joins = plan.chunk_by(|a, b| a[ID] == b[ID]);
    let sizes = joins.map(|join| {
        join.iter()
            .filter_map(|row| row[ROWS].as_integer())
            .fold(1, i64::saturating_mul)
    });
    sizes.max().unwrap_or_default()
}
