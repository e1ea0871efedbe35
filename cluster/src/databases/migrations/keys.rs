//! Runs the statements of a SQLite file under their foreign key settings, and finds out whether those matter (ADR 411).

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use tidegate_databases::migration_text::tokens::first_words;
use tidegate_engine::names::quote;
use tidegate_engine::sentences::Mistake;
use tidegate_engine::{Value, request_cost};
use tidegate_front::error::WireError;
use tidegate_front::session::Session;

use super::file::{Plan, is_rollback, pragma_set_by, verb};
use super::history::{query, text, texts};
use super::{Result, about, refused};

const PAGE_ROWS: usize = 10_000;
const ADVICE: &str =
    "choose with --foreign-keys on|off (most tools leave them off, and Prisma has them on)";
const TABLES: &str = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite!_%' ESCAPE '!' \
    AND sql NOT LIKE 'CREATE VIRTUAL%'";

/// A description of the rows of each table.
type Tables = BTreeMap<String, Vec<Value>>;

/// The number of rows in each table that refer to a missing row.
pub(super) type Orphans = BTreeMap<String, i64>;

/// Tells whether foreign keys can refuse a statement, or add to its effect.
fn heeds_keys(sql: &str) -> bool {
    match verb(sql).as_str() {
        "drop" => first_words(sql).get(1).is_some_and(|it| it == "table"),
        verb => matches!(verb, "insert" | "replace" | "update" | "delete" | "with"),
    }
}

/// Runs a statement of a file. A check of foreign keys reports its failures as rows.
pub(super) async fn execute(session: &mut Session, sql: &str) -> Result<()> {
    let may_hold_locks = !session.is_autocommit();
    let _memory = request_cost::admit(request_cost::of_sql(sql), may_hold_locks).await?;
    if verb(sql) != "pragma" || !first_words(sql).iter().any(|it| it == "foreign_key_check") {
        return Box::pin(session.execute_script(sql)).await;
    }
    let rows = query(session, sql).await?;
    let Some(row) = rows.first() else {
        return Ok(());
    };
    Err(refused(format!(
        "foreign_key_check found a row of `{}` without its parent: correct the file or the data",
        text(&row[0])
    )))
}

/// The statements of a plan from `start` on, in a session with an open transaction.
pub(super) struct Trial<'a> {
    pub session: &'a mut Session,
    pub plan: &'a Plan,
    pub start: usize,
}

impl Trial<'_> {
    /// Tells whether the other setting could give other rows. It needs no transaction.
    pub async fn is_doubtful(&mut self) -> Result<bool> {
        let plan = self.plan;
        let differs =
            |at: usize| plan.keys[at] != plan.other_keys[at] && heeds_keys(&plan.statements[at]);
        if !(self.start..plan.statements.len()).any(differs) {
            return Ok(false);
        }
        let children = "SELECT 1 FROM sqlite_schema WHERE sql LIKE '%references%' LIMIT 1";
        Ok(plan.mentions("references") || !query(self.session, children).await?.is_empty())
    }

    /// Runs the statements. It fails unless the other setting gives the same rows.
    pub async fn run(&mut self) -> Result<()> {
        let plan = self.plan;
        if !self.is_doubtful().await? {
            return self.run_with(&plan.keys).await.map(drop);
        }
        query(self.session, "SAVEPOINT tidegate_trial").await?;
        let their_changes = self.run_with(&plan.other_keys).await.map_err(advised)?;
        let their_counts = self.counts().await?;
        let our_changes = self.run_again(&plan.keys).await?;
        compare(&self.counts().await?, &their_counts)?;
        // Values are compared only if an action has run, because times and random numbers differ between any two runs.
        if our_changes != their_changes {
            self.run_again(&plan.other_keys).await?;
            let theirs = self.digests().await.map_err(unproven)?;
            self.run_again(&plan.keys).await?;
            compare(&self.digests().await.map_err(unproven)?, &theirs)?;
        }
        Ok(())
    }

    async fn run_again(&mut self, keys: &[bool]) -> Result<Vec<i64>> {
        execute(self.session, "ROLLBACK TO tidegate_trial").await?;
        for pragma in [
            "defer_foreign_keys",
            "legacy_alter_table",
            "recursive_triggers",
            "case_sensitive_like",
        ] {
            if self.plan.mentions(pragma) {
                execute(self.session, &format!("PRAGMA {pragma} = OFF")).await?;
            }
        }
        self.run_with(keys).await.map_err(advised)
    }

    /// Returns how many rows each statement has changed, including those of its triggers and actions.
    async fn run_with(&mut self, keys: &[bool]) -> Result<Vec<i64>> {
        let mut changes = Vec::new();
        for (index, sql) in self.plan.statements.iter().enumerate().skip(self.start) {
            let before = self.session.state().values.total_changes;
            let outcome = self.run_one(sql, keys[index]).await;
            outcome.map_err(|error| about(&format!("statement {}", index + 1), error))?;
            changes.push(self.session.state().values.total_changes - before);
        }
        Ok(changes)
    }

    async fn run_one(&mut self, sql: &str, keys: bool) -> Result<()> {
        // A file without a transaction is only tried here, and its own transactions must not end the trial.
        if !self.plan.is_atomic {
            match verb(sql).as_str() {
                "begin" => return execute(self.session, "SAVEPOINT tidegate_begin").await,
                "commit" | "end" | "vacuum" => return Ok(()),
                // The plan has each statement's setting. Inside the trial, this would also reach the next run.
                _ if pragma_set_by("foreign_keys", sql).is_some() => return Ok(()),
                _ if is_rollback(sql) => {
                    return execute(self.session, "ROLLBACK TO tidegate_begin").await;
                }
                _ => {}
            }
        }
        if keys == self.plan.begins_with_keys || !heeds_keys(sql) {
            return execute(self.session, sql).await;
        }
        Box::pin(self.session.execute_with_foreign_keys(sql, keys)).await
    }

    /// Counts the rows of each table, and the values in its foreign keys.
    async fn counts(&mut self) -> Result<Tables> {
        let mut all = Tables::new();
        for table in texts(self.session, TABLES).await? {
            let (name, mut counts) = (quote(&table), "count(*)".to_owned());
            for key in query(self.session, &format!("PRAGMA foreign_key_list({name})")).await? {
                counts += &format!(", count({})", quote(&text(&key[3])));
            }
            let rows = query(self.session, &format!("SELECT {counts} FROM {name}")).await?;
            all.insert(table, rows.concat());
        }
        Ok(all)
    }

    async fn digests(&mut self) -> Result<Tables> {
        let mut all = Tables::new();
        for table in texts(self.session, TABLES).await? {
            let mut hasher = DefaultHasher::new();
            for offset in (0_usize..).step_by(PAGE_ROWS) {
                let sql = format!(
                    "SELECT * FROM {} LIMIT {PAGE_ROWS} OFFSET {offset}",
                    quote(&table)
                );
                let rows = query(self.session, &sql).await?;
                for value in rows.iter().flatten() {
                    match value {
                        Value::Text(text) => text.hash(&mut hasher),
                        Value::Blob(bytes) => bytes.hash(&mut hasher),
                        other => format!("{other:?}").hash(&mut hasher),
                    }
                }
                if rows.len() < PAGE_ROWS {
                    break;
                }
            }
            all.insert(table, vec![Value::Integer(hasher.finish() as i64)]);
        }
        Ok(all)
    }
}

fn compare(ours: &Tables, theirs: &Tables) -> Result<()> {
    match ours
        .iter()
        .find(|(table, rows)| theirs.get(*table) != Some(*rows))
    {
        Some((table, _)) => Err(refused(format!(
            "the rows of `{table}` depend on whether foreign keys are on, so the file was rolled back: {ADVICE}"
        ))),
        None => Ok(()),
    }
}

/// Names the flag in an error that the setting may have caused.
pub(super) fn advised(error: WireError) -> WireError {
    match error.code.is_constraint() || Mistake::of(&error.message) == Mistake::UnfitParentKey {
        true => unproven(error),
        false => error,
    }
}

pub(super) fn unproven(mut error: WireError) -> WireError {
    if !error.message.contains(ADVICE) {
        error.message +=
            &format!(". The file was being tried with and without foreign keys: {ADVICE}");
    }
    error
}

pub(super) fn may_leave_orphans(plan: &Plan) -> bool {
    let is_unchecked = |(sql, on): (&String, &bool)| {
        !on && (plan.is_mysql || heeds_keys(sql) || verb(sql) == "alter")
    };
    let switches =
        |sql: &String| plan.is_mysql && sql.to_ascii_lowercase().contains("foreign_key_checks");
    plan.statements.iter().zip(&plan.keys).any(is_unchecked) || plan.statements.iter().any(switches)
}

pub(super) async fn orphans(session: &mut Session) -> Result<Orphans> {
    let rows = query(
        session,
        "SELECT \"table\", count(*) FROM pragma_foreign_key_check GROUP BY 1",
    )
    .await?;
    Ok(rows
        .iter()
        .map(|it| (text(&it[0]), it[1].as_integer().unwrap_or(0)))
        .collect())
}

/// Returns a warning for each table that has gained orphans.
pub(super) fn new_orphans(before: Result<Orphans>, after: Result<Orphans>) -> Vec<String> {
    match (before, after) {
        (_, Err(error)) => vec![format!("orphans could not be counted: {}", error.message)],
        (before, Ok(mut after)) => {
            let before = before.unwrap_or_default();
            after.retain(|table, count| *count > *before.get(table).unwrap_or(&0));
            let warning = |table| {
                format!(
                    "foreign keys were off, and `{table}` has new orphans: see PRAGMA foreign_key_check"
                )
            };
            after.into_keys().map(warning).collect()
        }
    }
}
