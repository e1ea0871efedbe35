//! `tidegate backfill`: runs a write in ranges of keys, each in a transaction of its own.
//!
//! That transaction also reads and advances a row of the table `tidegate_backfill`. So each range takes effect once,
//! whatever interrupts the command, and however many copies of it run.

mod feedback;
mod pace;
mod plan;
mod ranged;

use std::time::{Duration, Instant};

use clap::Args;
use serde_json::json;
use tidegate_engine::activity::TIME_LIMIT;
use tidegate_engine::{Value, names};

use super::client::{Answer, Call, Client, Refusal};
use crate::address::CLIENT_DEFAULT;
use crate::database::DatabaseAddress;
use crate::meter::Meter;
use crate::{Exit, Failure, Output};
use pace::Pace;
use ranged::Ranged;

/// `next_key` is NULL once the backfill has ended. `definition` is that of a table whose rowids a rebuild would renumber.
const CREATE: &str = "CREATE TABLE IF NOT EXISTS tidegate_backfill \
                      (statement TEXT PRIMARY KEY, first_key, next_key, last_key, changed_rows INTEGER NOT NULL, definition)";
/// Other writes wait for about this long.
const RANGE_TIME: Duration = Duration::from_millis(200);
const FIRST_ROWS: u32 = 100;
const REDEFINED: &str = "the table's definition has changed since this backfill began. If the table was rebuilt, its rowids are \
                         others now: backfill a statement whose WHERE selects the remaining rows. If it was only altered, set \
                         `definition` to NULL in this backfill's row of tidegate_backfill";

/// The statement, and where it runs.
#[derive(Args)]
pub struct BackfillArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// An UPDATE, a DELETE or an INSERT … SELECT, in SQLite's dialect
    #[arg(short, long, value_name = "SQL")]
    command: String,
    /// The most rows of a range. Ranges are sized to take about 0.2 s
    #[arg(long, value_name = "N", default_value_t = 50_000, value_parser = clap::value_parser!(u32).range(1..))]
    rows: u32,
    /// Runs a statement once more that has already been backfilled to its end
    #[arg(long)]
    again: bool,
    /// Runs a join although each range reads a whole table, which is harmless if that table is small
    #[arg(long)]
    allow_scans: bool,
}

struct Backfill<'a> {
    client: &'a mut Client,
    statement: Ranged<'a>,
    identity: Value,
    /// The quoted name of the column that is walked.
    key: String,
    /// An expression that changes when the keys may have been renumbered.
    definition: String,
}

/// The state after a range.
struct Progress {
    /// The first, the next and the last key.
    keys: [Value; 3],
    changed_rows: u64,
}

/// Runs or resumes the backfill.
pub async fn run(args: BackfillArgs, output: Output) -> Result<Exit, Failure> {
    let statement = Ranged::parse(&args.command).map_err(|why| unsuitable(&why))?;
    let node = args.address.node(CLIENT_DEFAULT)?;
    let mut client = Client::new(node.clone());
    let outcome = async {
        let mut backfill = Backfill::of(&mut client, statement, args.allow_scans).await?;
        let had_ended = backfill.register(args.again).await.map_err(failure)?;
        let changed_rows = backfill
            .run_ranges(args.rows, Pace::new(node), output)
            .await
            .map_err(|refusal| {
                let why = failure(refusal).message;
                Failure::failed(format!(
                    "{why}\nEarlier ranges stay committed; the same command, without --again, resumes behind them"
                ))
            })?;
        Ok::<_, Failure>((had_ended, changed_rows))
    };
    let outcome = outcome.await;
    client.close().await;
    let (had_ended, changed_rows) = outcome?;
    match output {
        Output::Json => println!(
            "{}",
            json!({"changed_rows": changed_rows, "had_ended": had_ended})
        ),
        Output::Text if had_ended => {
            println!(
                "nothing to do: this backfill has ended before, with {changed_rows} rows changed; --again repeats it"
            );
        }
        Output::Text => println!("done: {changed_rows} rows changed"),
    }
    Ok(Exit::Success)
}

impl<'a> Backfill<'a> {
    async fn of(
        client: &'a mut Client,
        mut statement: Ranged<'a>,
        allows_scans: bool,
    ) -> Result<Self, Failure> {
        let key = key_of(client, &mut statement).await?;
        if let Some(query) = statement.empty_query()
            && !client
                .execute(&query)
                .await
                .map_err(failure)?
                .rows
                .is_empty()
        {
            return Err(unsuitable(
                "its aggregate would apply to each range by itself",
            ));
        }
        feedback::check(client, &statement).await?;
        if !allows_scans {
            plan::check(client, &statement, &key).await?;
        }
        // A faulty statement leaves no record. With a constant condition, UPDATE … FROM would read all pairs of rows.
        let walked = format!("{}.{key}", names::quote(&statement.alias));
        client
            .execute(&statement.within(&format!("{walked} >= 1 AND {walked} < 1")))
            .await
            .map_err(failure)?;
        let table = names::literal(&statement.table);
        let is_declared = format!(
            "SELECT count(*) FROM pragma_table_xinfo({table}) WHERE pk HAVING count(*) = 1 AND max(upper(type)) = 'INTEGER'"
        );
        let is_declared = !client
            .execute(&is_declared)
            .await
            .map_err(failure)?
            .rows
            .is_empty();
        let definition = match statement.has_rowid && !is_declared {
            true => format!(
                "(SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = {table} COLLATE NOCASE)"
            ),
            false => "NULL".to_owned(),
        };
        Ok(Self {
            client,
            definition,
            identity: statement.identity().into(),
            statement,
            key,
        })
    }

    /// Records the keys that exist now, unless it has begun before. True if it has ended before.
    async fn register(&mut self, again: bool) -> Result<bool, Refusal> {
        let (key, table) = (&self.key, names::quote(&self.statement.table));
        let [first, last] = ["min", "max"].map(|end| format!("(SELECT {end}({key}) FROM {table})"));
        let ended = "FROM tidegate_backfill WHERE statement = ?1 AND next_key IS NULL";
        let calls = [
            CREATE.into(),
            "BEGIN IMMEDIATE".into(),
            self.call(&format!("DELETE {ended} AND {again}"), &[]),
            self.call(&format!("SELECT 1 {ended}"), &[]),
            self.call(&format!("INSERT OR IGNORE INTO tidegate_backfill VALUES (?1, {first}, {first}, {last}, 0, {})", self.definition), &[]),
            "COMMIT".into(),
        ];
        Ok(self
            .send(&calls)
            .await?
            .iter()
            .any(|it| !it.rows.is_empty()))
    }

    /// Gives the number of rows that all ranges have changed.
    async fn run_ranges(
        &mut self,
        rows_max: u32,
        mut pace: Pace,
        output: Output,
    ) -> Result<u64, Refusal> {
        let (mut rows, mut meter) = (FIRST_ROWS.min(rows_max), Meter::new(output));
        loop {
            let begun = Instant::now();
            match self.run_range(rows).await {
                Ok(progress) if progress.keys[1] == Value::Null => return Ok(progress.changed_rows),
                Ok(progress) => {
                    progress.show(&mut meter);
                    let factor = RANGE_TIME
                        .div_duration_f64(begun.elapsed())
                        .clamp(0.25, 2.0);
                    // A slow link or disk must not shrink the ranges to nothing.
                    let least = FIRST_ROWS.min(rows.saturating_mul(2)).min(rows_max);
                    rows = ((f64::from(rows) * factor) as u32).clamp(least, rows_max);
                    // The stream might expire during a wait.
                    let fresh = self.client.beside();
                    std::mem::replace(self.client, fresh).close().await;
                    pace.keep(&mut meter).await;
                }
                Err(refusal) if rows > 1 && was_too_much(&refusal) => {
                    self.client.execute("ROLLBACK").await.ok();
                    rows = rows.div_ceil(4);
                }
                Err(refusal) => return Err(refusal),
            }
        }
    }

    async fn run_range(&mut self, rows: u32) -> Result<Progress, Refusal> {
        let (key, table) = (&self.key, names::quote(&self.statement.table));
        let own = |column| format!("(SELECT {column} FROM tidegate_backfill WHERE statement = ?1)");
        let (next, last) = (own("next_key"), own("last_key"));
        let read = format!(
            "SELECT first_key, next_key, last_key, changed_rows, (SELECT {key} FROM {table} WHERE {key} > {next} \
             AND {key} <= {last} ORDER BY {key} LIMIT 1 OFFSET ?2), \
             next_key NOTNULL AND definition NOTNULL AND definition IS NOT {} FROM tidegate_backfill WHERE statement = ?1",
            self.definition
        );
        let key = format!("{}.{key}", names::quote(&self.statement.alias));
        let calls = [
            "BEGIN IMMEDIATE".into(),
            self.call(&read, &[i64::from(rows - 1).into()]),
        ];
        let row = self
            .send(&calls)
            .await?
            .pop()
            .and_then(|mut it| it.rows.pop())
            .unwrap_or_default();
        let Ok(
            [
                first,
                from,
                last,
                Value::Integer(changed),
                next,
                is_redefined,
            ],
        ) = <[Value; 6]>::try_from(row)
        else {
            return Err(Refusal::Node(Failure::failed(
                "its row in tidegate_backfill was deleted or changed",
            )));
        };
        if is_redefined == Value::Integer(1) {
            return Err(Refusal::Node(Failure::failed(REDEFINED)));
        }
        let (below, end) = if next == Value::Null {
            ("<=", &last)
        } else {
            ("<", &next)
        };
        let advance = "UPDATE tidegate_backfill SET next_key = ?2, changed_rows = changed_rows + changes() WHERE statement = ?1";
        let sql = self
            .statement
            .within(&format!("{key} >= ?1 AND {key} {below} ?2"));
        let calls = [
            Call {
                sql,
                args: vec![from, end.clone()],
            },
            self.call(advance, std::slice::from_ref(&next)),
            "COMMIT".into(),
        ];
        let changes = self.send(&calls).await?.first().map_or(0, |it| it.changes);
        Ok(Progress {
            keys: [first, next, last],
            changed_rows: changed.unsigned_abs() + changes,
        })
    }

    /// A statement whose first parameter names this backfill.
    fn call(&self, sql: &str, more: &[Value]) -> Call {
        let args = [std::slice::from_ref(&self.identity), more].concat();
        Call {
            sql: sql.to_owned(),
            args,
        }
    }

    async fn send(&mut self, calls: &[Call]) -> Result<Vec<Answer>, Refusal> {
        let answers = self.client.execute_all(calls).await;
        answers.failure.map_or(Ok(answers.answers), Err)
    }
}

/// The rowid, or the first column of the primary key of a table WITHOUT ROWID.
async fn key_of(client: &mut Client, statement: &mut Ranged<'_>) -> Result<String, Failure> {
    let table = names::literal(&statement.table);
    let kind = format!(
        "SELECT wr FROM pragma_table_list WHERE name = {table} COLLATE NOCASE AND type = 'table'"
    );
    let Some(kind) = client.execute(&kind).await.map_err(failure)?.rows.pop() else {
        return Err(unsuitable(&format!("there is no ordinary table {table}")));
    };
    let columns = format!("SELECT name, pk FROM pragma_table_xinfo({table})");
    let columns = client.execute(&columns).await.map_err(failure)?.rows;
    let named = |row: &[Value]| row[0].as_ref().as_text().unwrap_or_default().to_owned();
    let first = columns
        .iter()
        .find(|row| row[1] == Value::Integer(1))
        .map(|row| named(row));
    let is_key = |name: &&String| {
        names::is_rowid_alias(name) || first.iter().any(|key| names::same(key, name))
    };
    if let Some(name) = statement.assigned.iter().find(is_key) {
        return Err(unsuitable(&format!(
            "it sets the key {name}, so a later range could meet a row again"
        )));
    }
    statement.has_rowid = kind[0] == Value::Integer(0);
    let is_free = |alias: &&str| !columns.iter().any(|row| names::same(&named(row), alias));
    let key = match kind[0] {
        Value::Integer(0) => ["rowid", "_rowid_", "oid"].into_iter().find(is_free),
        _ => first.as_deref(),
    };
    key.map(names::quote)
        .ok_or_else(|| unsuitable("the table's columns hide its rowid"))
}

impl Progress {
    fn show(&self, meter: &mut Meter) {
        let mut line = format!("{} rows changed", self.changed_rows);
        if let [
            Value::Integer(first),
            Value::Integer(next),
            Value::Integer(last),
        ] = self.keys
        {
            let (done, all) = (next.abs_diff(first), last.abs_diff(first).saturating_add(1));
            if let Some(left) = meter.seconds_left(done, all, Instant::now()) {
                let percent = done as f64 / all as f64 * 100.0;
                line = format!("{percent:3.0} %  {line}, {left} s left");
            }
        }
        meter.show(&line);
    }
}

/// Hrana gives a kill and a time limit the same code.
fn was_too_much(refusal: &Refusal) -> bool {
    refusal.is_too_large()
        || matches!(refusal, Refusal::Sql { message, .. } if message.contains(TIME_LIMIT))
}

fn unsuitable(why: &str) -> Failure {
    Failure::usage(format!("this statement cannot run in key ranges: {why}"))
}

fn failure(refusal: Refusal) -> Failure {
    match refusal {
        Refusal::Sql { code, message } => Failure::failed(format!("{code}: {message}")),
        Refusal::Node(failure) => failure,
    }
}
