//! One round of the property test.

use std::path::Path;

use anyhow::{Context, Result, bail};
use tidegate_e2e::served::Served;
use tidegate_engine::error::Error;
use tidegate_engine::log::view::read_head;
use tidegate_engine::result::ResultSet;
use tidegate_engine::testing::{Replica, differences, rejoin};
use tidegate_engine::{Store, Value};

use crate::generator::{Column, Generator, Schema, Table, quote};
use crate::oracle::{Oracle, Tally};

/// Statements before the promotion.
const STATEMENTS: usize = 160;
/// Statements after it.
const STATEMENTS_PROMOTED: usize = 30;
/// Statements of the former primary that nobody else hears of.
const STATEMENTS_LOST: usize = 12;

/// Runs the round of a seed. An error says what differed, after the statements that ran.
pub fn run(seed: u64) -> Result<Tally> {
    let dir = tempfile::tempdir()?;
    let mut round = Round::new(seed, dir.path())?;
    match round.play(dir.path()) {
        Ok(()) => {
            round.oracle.tally.rejoined = u64::from(round.rejoined);
            Ok(round.oracle.tally)
        }
        Err(error) => bail!("{}\nseed {seed}: {error:#}", round.told.join("\n")),
    }
}

struct Round {
    generator: Generator,
    primary: Option<Served>,
    replica: Option<Replica>,
    second: Replica,
    oracle: Oracle,
    schema: Schema,
    /// Compares with the oracle after each statement, to find the one that differed.
    asks_always: bool,
    /// The session says `PRAGMA foreign_keys = ON`, so DROP TABLE may change other tables.
    drops_cascade: bool,
    /// The former primary went on without a snapshot.
    rejoined: bool,
    /// What ran and what came of it, for the reader of a failure.
    told: Vec<String>,
}

impl Round {
    fn new(seed: u64, dir: &Path) -> Result<Self> {
        Ok(Self {
            generator: Generator::new(seed),
            primary: Some(Served::open_clearing(&dir.join("primary"))?),
            replica: Some(Replica::open(&dir.join("replica"))?),
            second: Replica::open(&dir.join("second"))?,
            oracle: Oracle::new()?,
            schema: Schema::default(),
            asks_always: std::env::var_os("TIDEGATE_TEST_TRACE").is_some(),
            drops_cascade: seed.is_multiple_of(2),
            rejoined: false,
            told: Vec::new(),
        })
    }

    fn play(&mut self, dir: &Path) -> Result<()> {
        if self.drops_cascade {
            self.primary().run("PRAGMA foreign_keys = ON")?;
        }
        for sql in self.generator.beginning() {
            self.step(&sql, dir)?;
        }
        for _ in 0..STATEMENTS {
            let is_open = self.primary().is_in_transaction();
            let sql = self.generator.statement(&self.schema, is_open);
            self.step(&sql, dir)?;
            self.follow_by_chance()?;
        }
        if self.primary().is_in_transaction() {
            self.step("COMMIT", dir)?;
        }
        if self.primary().is_in_transaction() {
            self.step("ROLLBACK", dir)?;
        }
        self.compare_all(dir)?;
        self.promote(dir)
    }

    fn step(&mut self, sql: &str, dir: &Path) -> Result<()> {
        let survivors = self.survivors_of(sql)?;
        let outcome = self.primary().run(sql);
        let is_open = self.primary().is_in_transaction();
        self.told.push(match &outcome {
            Ok(result) => format!("{sql};  -- {} changed", result.changes),
            Err(error) => format!("{sql};  -- {error:?}"),
        });
        if let Err(error @ (Error::Fatal(_) | Error::Corrupt(_) | Error::Overloaded(_))) = &outcome
        {
            bail!("the primary: {error}");
        }
        if self.survivors_of(sql)? != survivors {
            bail!("DROP TABLE has changed another table");
        }
        self.oracle.run(sql, &outcome, is_open);
        if may_change_schema(sql, &outcome) {
            self.schema = read_schema(&mut |sql| Ok(self.primary_rows(sql)?))?;
        }
        if self.oracle.is_lost() && !is_open {
            self.told.push("-- the oracle begins anew".to_owned());
            let primary = self.primary.as_ref().context("the primary serves")?;
            self.oracle.begin_anew(primary.store(), dir)?;
        }
        if self.generator.percent(15) || self.asks_always {
            self.ask_oracle()?;
        }
        Ok(())
    }

    /// The rows of the tables that this statement must not change, if it is a DROP TABLE outside a transaction.
    fn survivors_of(&mut self, sql: &str) -> Result<Vec<String>> {
        let is_guarded = !self.drops_cascade && !self.primary().is_in_transaction();
        let Some(dropped) = sql.strip_prefix("DROP TABLE ").filter(|_| is_guarded) else {
            return Ok(Vec::new());
        };
        let tables = Vec::from_iter(self.schema.tables.iter().map(|it| quote(&it.name)));
        let mut all = Vec::new();
        for table in tables.iter().filter(|it| *it != dropped) {
            let rows = self.primary_rows(&format!("SELECT rowid, * FROM {table}"))?;
            all.push(format!("{rows:?}"));
        }
        Ok(all)
    }

    fn ask_oracle(&mut self) -> Result<()> {
        let primary = self.primary.as_mut().context("the primary serves")?;
        let found = self
            .oracle
            .differences(&mut |sql| Ok(primary.run(sql)?.rows))?;
        if !found.is_empty() && self.asks_always {
            let last = self.told.last().cloned().unwrap_or_default();
            println!("{last}\n{}", found.join("\n"));
        }
        Ok(())
    }

    /// Batches are cut wherever the head happens to be, also while a transaction is open.
    fn follow_by_chance(&mut self) -> Result<()> {
        let primary = self.primary.as_ref().context("the primary serves")?;
        let replica = self.replica.as_mut().context("not yet promoted")?;
        if self.generator.percent(18) {
            self.told.push("-- the replica follows".to_owned());
            replica.follow(primary.store()).context("replica")?;
        }
        if self.generator.percent(9) {
            self.told
                .push("-- the second follows the replica".to_owned());
            self.second.follow(&replica.store).context("second")?;
        }
        Ok(())
    }

    /// Everybody catches up; two more join from position 0.
    fn compare_all(&mut self, dir: &Path) -> Result<()> {
        let primary = self.primary.as_ref().context("the primary serves")?;
        let replica = self.replica.as_mut().context("not yet promoted")?;
        replica.follow(primary.store()).context("replica")?;
        self.second.follow(&replica.store).context("second")?;
        let mut late = Replica::open(&dir.join("late"))?;
        late.follow(primary.store()).context("late")?;
        let mut later = Replica::open(&dir.join("later"))?;
        later.follow(&replica.store).context("later")?;
        for (name, store) in [
            ("replica", &replica.store),
            ("second", &self.second.store),
            ("late, from the primary", &late.store),
            ("late, from the replica", &later.store),
        ] {
            must_be_equal(name, primary.store(), store)?;
        }
        let cleared = "SELECT id FROM _tidegate_ddl WHERE sql LIKE 'DELETE %'";
        self.oracle.tally.cleared = later.store.reader()?.query_all(cleared, &[])?.len() as u64;
        if primary.uncaptured_writes() > 0 {
            bail!("{} writes were not captured", primary.uncaptured_writes());
        }
        self.ask_oracle()
    }

    /// The replica becomes the primary, and the second goes on with it. So does the former
    /// primary, although it went on for a while by itself.
    fn promote(&mut self, dir: &Path) -> Result<()> {
        let fork = read_head(&mut self.primary().store().reader()?)?;
        self.go_on_alone()?;
        drop(self.replica.take());
        self.told.push("-- the replica is promoted".to_owned());
        let mut promoted = Served::promote(&dir.join("replica"))?;
        for _ in 0..STATEMENTS_PROMOTED {
            let is_open = promoted.is_in_transaction();
            let sql = self.generator.statement(&self.schema, is_open);
            let outcome = promoted.run(&sql);
            let changed = may_change_schema(&sql, &outcome);
            self.told
                .push(format!("{sql};  -- {:?}", outcome.map(|r| r.changes)));
            if changed {
                self.schema = read_schema(&mut |sql| Ok(promoted.run(sql)?.rows))?;
            }
            if self.generator.percent(20) {
                self.second.follow(promoted.store()).context("second")?;
            }
        }
        if promoted.is_in_transaction() && promoted.run("COMMIT").is_err() {
            promoted.run("ROLLBACK")?;
        }
        self.second.follow(promoted.store()).context("second")?;
        must_be_equal("after the promotion", promoted.store(), &self.second.store)?;
        let former = dir.join("primary");
        match rejoin(&former, promoted.store(), fork) {
            Ok(_) => {
                self.rejoined = true;
                let former = Replica::open(&former)?;
                must_be_equal("the former primary", promoted.store(), &former.store)?;
            }
            // It has changed the schema, or cleared a table.
            Err(Error::SnapshotRequired(why)) => self.told.push(format!("-- {why}")),
            Err(error) => bail!("the former primary: {error}"),
        }
        promoted.stop();
        Ok(())
    }

    fn go_on_alone(&mut self) -> Result<()> {
        let mut primary = self.primary.take().context("the primary serves")?;
        self.told.push("-- the primary goes on alone".to_owned());
        // With a schema statement among them only a snapshot would help.
        let is_free = self.generator.percent(20);
        for _ in 0..STATEMENTS_LOST {
            let is_open = primary.is_in_transaction();
            let sql = self.generator.statement(&self.schema, is_open);
            let is_logged = ["CREATE", "DROP", "ALTER"].contains(&first_word(&sql));
            if is_logged && !is_free && !sql.contains("TRIGGER") {
                continue;
            }
            let outcome = primary.run(&sql).map(|r| r.changes);
            self.told.push(format!("{sql};  -- {outcome:?}"));
        }
        primary.stop();
        Ok(())
    }

    fn primary(&mut self) -> &mut Served {
        self.primary.as_mut().expect("the primary serves")
    }

    fn primary_rows(&mut self, sql: &str) -> Result<Vec<Vec<Value>>, Error> {
        self.primary().run(sql).map(|result| result.rows)
    }
}

fn must_be_equal(name: &str, a: &Store, b: &Store) -> Result<()> {
    let found = differences(a, b)?;
    if found.is_empty() {
        return Ok(());
    }
    bail!("{name}:\n{}", found.join("\n"))
}

pub fn may_change_schema(sql: &str, outcome: &Result<ResultSet, Error>) -> bool {
    match outcome {
        Ok(_) => ["CREATE", "DROP", "ALTER", "ROLLBACK"].contains(&first_word(sql)),
        Err(error) => matches!(error, Error::TransactionGone { .. } | Error::Panicked(_)),
    }
}

fn first_word(sql: &str) -> &str {
    sql.split(' ').next().unwrap_or_default()
}

pub fn read_schema(rows: &mut dyn FnMut(&str) -> Result<Vec<Vec<Value>>>) -> Result<Schema> {
    let mut schema = Schema::default();
    for row in rows("SELECT type, name FROM sqlite_schema ORDER BY name")? {
        let (Some(kind), Some(name)) = (row[0].as_text(), row[1].as_text()) else {
            continue;
        };
        if !tidegate_engine::names::is_user(name) {
            continue;
        }
        let name = name.to_owned();
        match kind {
            "table" => schema.tables.push(Table {
                columns: read_columns(rows, &name)?,
                name,
            }),
            "index" => schema.indexes.push(name),
            "trigger" => schema.triggers.push(name),
            _ => schema.views.push(name),
        }
    }
    Ok(schema)
}

fn read_columns(
    rows: &mut dyn FnMut(&str) -> Result<Vec<Vec<Value>>>,
    table: &str,
) -> Result<Vec<Column>> {
    let sql = format!(
        "PRAGMA table_info({})",
        tidegate_engine::names::quote(table)
    );
    Ok(rows(&sql)?
        .iter()
        .map(|row| Column {
            name: row[1].as_text().unwrap_or_default().to_owned(),
            decltype: row[2].as_text().unwrap_or_default().to_owned(),
            in_key: row[5] != Value::Integer(0),
        })
        .collect())
}
