//! Compaction returns space and changes nothing else (G43).

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;
use serde_json::json;
use tempfile::TempDir;
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::listed::{LIMIT, run};
use tidegate_e2e::node::{converge, tidegate};
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions, Pair};
use tidegate_engine::compaction::{Limits, Step};
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Params, Session, Store};

use super::{DATABASE, answer, archiving, files, restore, text, wait_archived};

/// A loaded machine must not make a compaction give up.
const PATIENT: Limits = Limits {
    pause_max: Duration::from_secs(600),
    wait_max: Duration::from_secs(600),
    wal_bytes_max: None,
};

/// Long rows, long and short index entries, and trees whose roots lie behind the free pages.
const FRAGMENTED: [&str; 11] = [
    "CREATE TABLE Item (id INTEGER PRIMARY KEY AUTOINCREMENT, k TEXT COLLATE NOCASE, v)",
    "CREATE INDEX item_k ON Item (k DESC)",
    "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) \
     INSERT INTO Item SELECT i, (i * 7919 % 3001) || hex(zeroblob(iif(i % 50, 4, 900))), \
     'value ' || i || hex(zeroblob(iif(i % 40, 200, 5000))) FROM n",
    "CREATE TABLE late (a UNIQUE)",
    "CREATE TABLE empty (a)",
    "CREATE VIEW Keys AS SELECT k FROM Item",
    "CREATE TRIGGER noted AFTER INSERT ON Item BEGIN INSERT INTO late VALUES (new.id); END",
    "INSERT INTO late (rowid, a) VALUES (-5, 0), (1, 1), (900, -0.5)",
    "DELETE FROM Item WHERE id % 10 <> 0 OR id = 3000",
    "PRAGMA user_version = 7",
    "PRAGMA application_id = 9",
];

/// An engine, and C SQLite as its model.
struct Bed {
    engine: Arc<Engine>,
    session: RefCell<Session>,
    runtime: tokio::runtime::Runtime,
    model: Connection,
}

impl Bed {
    fn fragmented(dir: &Path, page_bytes: u32) -> Result<Self> {
        std::fs::create_dir(dir)?;
        let form = format!("PRAGMA page_size = {page_bytes}; PRAGMA journal_mode = WAL");
        Connection::open(dir.join(DATABASE))?.execute_batch(&form)?;
        let engine = Engine::open(patient_options(dir))?;
        engine.start_primary("n1", "test")?;
        let bed = Self {
            session: RefCell::new(engine.session()),
            engine,
            runtime: tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?,
            model: Connection::open_in_memory()?,
        };
        FRAGMENTED.iter().try_for_each(|sql| bed.both(sql))?;
        Ok(bed)
    }

    fn ask(&self, session: &mut Session, sql: &str) -> Result<String> {
        let answer = self
            .runtime
            .block_on(session.execute(sql, Params::default(), true));
        Ok(format!("{:?}", answer.context(sql.to_owned())?.rows))
    }

    fn both(&self, sql: &str) -> Result<()> {
        self.ask(&mut self.session.borrow_mut(), sql)?;
        Ok(self.model.execute_batch(sql)?)
    }

    /// Splits, merges and frees pages, overwrites long values in place, and changes the schema.
    fn churn(&self, round: usize) -> Result<()> {
        let statements = [
            format!(
                "UPDATE Item SET v = substr(v, 1, length(v) - 1) || '{}' WHERE id % 40 = 0",
                round % 10
            ),
            format!(
                "INSERT INTO Item (k, v) SELECT k || {round}, v FROM Item WHERE id % 7 = {} ORDER BY id",
                round % 7
            ),
            format!("DELETE FROM Item WHERE id % 9 = {}", round % 9),
            format!("DROP TABLE IF EXISTS round{}", round - 1),
            format!("CREATE TABLE round{round} (a UNIQUE)"),
            format!("INSERT INTO round{round} SELECT id || k FROM Item ORDER BY id"),
            // Each round writes more than the one before, which calls for another pass.
            format!(
                "INSERT INTO round{round} VALUES (zeroblob({}))",
                50_000 << round
            ),
        ];
        statements.iter().try_for_each(|sql| self.both(sql))
    }
}

/// A hash of the rows of each table whose name passes the filter, with their row ids, and the header's numbers.
fn contents(sqlite: &Connection, filter: &str) -> Result<Vec<(String, u64)>> {
    let names = format!(
        "SELECT lower(name) FROM sqlite_schema WHERE type = 'table' AND {filter} ORDER BY 1"
    );
    let mut names = sqlite.prepare(&names)?;
    let tables = names.query_map([], |row| row.get::<_, String>(0))?;
    let mut queries = vec![
        "PRAGMA user_version".to_owned(),
        "PRAGMA application_id".to_owned(),
    ];
    for table in tables {
        queries.push(format!("SELECT rowid, * FROM {} ORDER BY rowid", table?));
    }
    queries
        .into_iter()
        .map(|sql| Ok((sql.clone(), hash(sqlite, &sql)?)))
        .collect()
}

fn hash(sqlite: &Connection, sql: &str) -> Result<u64> {
    let (mut query, mut hash) = (sqlite.prepare(sql)?, xxhash_rust::xxh3::Xxh3::new());
    let (columns, mut rows) = (query.column_count(), query.query([])?);
    while let Some(row) = rows.next()? {
        for column in 0..columns {
            let value = row.get_ref(column)?;
            match value.as_bytes() {
                Ok(bytes) => hash.update(bytes),
                Err(_) => hash.update(format!("{value:?}").as_bytes()),
            }
        }
    }
    Ok(hash.digest())
}

const USER_TABLES: &str =
    "name NOT GLOB '_tidegate*' AND name NOT GLOB '*turso*' AND name NOT GLOB 'sqlite_*'";

/// What the next start makes of the directory if the process is killed now, opened by C SQLite.
fn after_a_kill(data: &Path) -> Result<(Connection, TempDir)> {
    let left = tidegate_e2e::scratch()?;
    for file in files(data)? {
        let copy = left.path().join(file.strip_prefix(data)?);
        std::fs::create_dir_all(copy.parent().context("a directory")?)?;
        // The high-water mark is renamed at any time, and the reserve holds nothing.
        if !text(&file)?.contains("high-water") && !file.ends_with("tidegate.db.reserve") {
            std::fs::copy(file, copy)?;
        }
    }
    Store::open(left.path())?.close()?;
    ensure!(!has_staged_copy(left.path())?);
    let sqlite = Connection::open(left.path().join(DATABASE))?;
    let check: String = sqlite.query_row("PRAGMA integrity_check", [], |row| row.get(0))?;
    ensure!(check == "ok", "{check}");
    Ok((sqlite, left))
}

#[test]
fn a_kill_at_any_step_of_a_compaction_leaves_every_commit() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let data = dir.path().join("data");
    let bed = Bed::fragmented(&data, 512)?;
    let (steps, round) = (RefCell::new(Vec::new()), Cell::new(0));
    let at_step = |step: Step| -> Result<()> {
        steps.borrow_mut().push(step.word());
        let may_write = matches!(step, Step::Verifying | Step::CatchingUp | Step::Releasing);
        if may_write && (round.get() < 4 || step == Step::Releasing) {
            round.set(round.get() + 1);
            bed.churn(round.get())?;
        }
        // No checkpoint may run while the files are copied. During the swap none does.
        let _no_checkpoint =
            (step != Step::Swapping).then(|| bed.engine.store().gate().enter_long());
        let (left, _dir) = after_a_kill(&data)?;
        ensure!(contents(&left, USER_TABLES)? == contents(&bed.model, USER_TABLES)?);
        Ok(())
    };
    let report = bed.engine.compact(PATIENT, &|report| {
        if report.bytes == 0 || report.step == Step::Done {
            at_step(report.step).unwrap_or_else(|error| panic!("{:?}: {error:#}", report.step));
        }
    })?;
    let steps = steps.into_inner();
    let seen: BTreeSet<&str> = steps.iter().copied().collect();
    let all = [
        "copying",
        "verifying",
        "checking",
        "catching_up",
        "swapping",
        "releasing",
        "done",
    ];
    ensure!(all.iter().all(|step| seen.contains(step)), "{steps:?}");
    ensure!(
        steps.iter().filter(|step| **step == "swapping").count() == 3 && report.passes >= 3,
        "{steps:?}"
    );
    Ok(())
}

#[test]
fn the_log_of_a_long_pass_is_checkpointed_in_steps_between_which_writes_continue() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let data = dir.path().join("data");
    let bed = Bed::fragmented(&data, 4096)?;
    let between = Cell::new(0);
    let at_step = |step: Step, bytes: u64| -> Result<()> {
        if step == Step::Verifying && bytes == 0 {
            bed.both("CREATE TABLE big (a)")?;
            for round in 1..=4 {
                bed.churn(round)?;
                bed.both("INSERT INTO big VALUES (zeroblob(4000000))")?;
            }
        } else if step == Step::Checkpointing && bytes > 0 {
            between.set(between.get() + 1);
            bed.both("UPDATE Item SET k = k || 'x' WHERE id % 3 = 0")?;
            let (left, _dir) = after_a_kill(&data)?;
            ensure!(contents(&left, USER_TABLES)? == contents(&bed.model, USER_TABLES)?);
        } else if step == Step::Checking {
            ensure!(bed.engine.stats().wal_bytes < 1 << 20, "the log is left");
        }
        Ok(())
    };
    bed.engine.compact(PATIENT, &|report| {
        at_step(report.step, report.bytes).unwrap_or_else(|error| panic!("{report:?}: {error:#}"));
    })?;
    ensure!(between.get() >= 2, "{between:?}");
    let _no_checkpoint = bed.engine.store().gate().enter_long();
    let (left, _dir) = after_a_kill(&data)?;
    ensure!(contents(&left, USER_TABLES)? == contents(&bed.model, USER_TABLES)?);
    Ok(())
}

#[test]
fn a_compaction_gives_up_when_the_log_outgrows_its_limit() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let data = dir.path().join("data");
    let bed = Bed::fragmented(&data, 4096)?;
    let limits = Limits {
        wal_bytes_max: Some(8 << 20),
        ..PATIENT
    };
    let refused = bed.engine.compact(limits, &|report| {
        if report.step == Step::Verifying && report.bytes == 0 {
            let written = bed.both("INSERT INTO empty VALUES (zeroblob(9000000))");
            written.unwrap_or_else(|error| panic!("{error:#}"));
        }
    });
    ensure!(format!("{refused:?}").contains("--max-wal"), "{refused:?}");
    ensure!(bed.engine.stats().wal_bytes < 1 << 20, "the log is left");
    ensure!(!has_staged_copy(&data)?);
    bed.engine.compact(limits, &|_| ())?;
    let (left, _dir) = after_a_kill(&data)?;
    ensure!(contents(&left, USER_TABLES)? == contents(&bed.model, USER_TABLES)?);
    Ok(())
}

#[test]
fn a_replica_that_is_promoted_at_any_step_of_a_compaction_keeps_its_writes() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let data = dir.path().join("data");
    let bed = Bed::fragmented(&data, 4096)?;
    bed.engine.shutdown();
    let Bed {
        runtime,
        model,
        engine,
        session,
    } = bed;
    drop((session, engine));
    let steps = [
        Step::Copying,
        Step::Checking,
        Step::CatchingUp,
        Step::Swapping,
        Step::Releasing,
    ];
    // The swap is reported three times.
    let points = steps
        .map(|step| (step, 0))
        .into_iter()
        .chain([(Step::Swapping, 1), (Step::Swapping, 2)]);
    for (round, (step, skipped)) in points.enumerate() {
        let engine = Engine::open(patient_options(&data))?;
        drop(engine.start_replica()?);
        let write = format!("INSERT INTO late VALUES ('promoted {round}')");
        let promote = || {
            engine.start_primary("n1", "test")?;
            let mut session = engine.session();
            runtime.block_on(session.execute(&write, Params::default(), true))?;
            anyhow::Ok(())
        };
        let (promotion, seen) = (Cell::new(None), Cell::new(0));
        std::thread::scope(|scope| {
            engine.compact(PATIENT, &|report| {
                let is_step = report.step == step && report.bytes == 0;
                if is_step && seen.replace(seen.get() + 1) == skipped {
                    let (sender, outcome) = std::sync::mpsc::channel();
                    scope.spawn(move || sender.send(promote()).ok());
                    // During the swap it cannot finish.
                    let early = outcome.recv_timeout(Duration::from_millis(200));
                    promotion.set(Some((early, outcome)));
                }
            })
        })
        .map(drop)
        .or_else(|error| match error {
            tidegate_engine::Error::Closed => Ok(()),
            error => Err(error),
        })?;
        let (early, outcome) = promotion.take().context("the step was not reached")?;
        early.or_else(|_| outcome.recv())?.context(step.word())?;
        model.execute_batch(&write)?;
        engine.shutdown();
        let (left, _dir) = after_a_kill(&data)?;
        ensure!(
            contents(&left, USER_TABLES)? == contents(&model, USER_TABLES)?,
            "{step:?}"
        );
    }
    Ok(())
}

#[test]
fn a_compaction_keeps_every_table_and_packs_as_well_as_sqlite() -> Result<()> {
    for page_bytes in [512, 4096, 65_536] {
        let dir = tidegate_e2e::scratch()?;
        let data = dir.path().join("data");
        let bed = Bed::fragmented(&data, page_bytes)?;
        let everything = || {
            let _no_checkpoint = bed.engine.store().gate().enter_long();
            let (left, _dir) = after_a_kill(&data)?;
            let schema = hash(
                &left,
                "SELECT rowid, type, name, tbl_name, sql FROM sqlite_schema",
            )?;
            let all = (contents(&left, "true")?, schema);
            left.execute_batch("VACUUM")?;
            let pages: u32 = left.query_row("PRAGMA page_count", [], |row| row.get(0))?;
            anyhow::Ok((all, u64::from(pages * page_bytes)))
        };
        let (before, vacuumed) = everything()?;
        let report = bed.engine.compact(PATIENT, &|_| ())?;
        ensure!(everything()?.0 == before, "{page_bytes}");
        let bytes = std::fs::metadata(data.join(DATABASE))?.len();
        ensure!(
            bytes == report.bytes_after && bytes * 10 <= vacuumed * 11,
            "{bytes} {vacuumed}"
        );
        // The counter goes on behind the deleted last row, and the trigger fires.
        bed.both("INSERT INTO Item (k) VALUES ('next')")?;
        let newest = bed.ask(&mut bed.engine.session(), "SELECT max(a) FROM late")?;
        ensure!(
            newest.contains("3001") && bed.engine.check_files().is_ok(),
            "{newest}"
        );
    }
    Ok(())
}

#[test]
fn a_compaction_waits_for_a_read_transaction_and_passes_an_idle_writing_one() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let data = dir.path().join("data");
    let bed = Bed::fragmented(&data, 4096)?;
    let (mut reading, mut writing) = (bed.engine.session(), bed.engine.session());
    let count = "SELECT count(*) FROM Item";
    bed.ask(&mut reading, "BEGIN TRANSACTION READONLY")?;
    let seen = bed.ask(&mut reading, count)?;
    bed.both("DELETE FROM Item WHERE id < 100")?;
    let hasty = Limits {
        wait_max: Duration::ZERO,
        ..PATIENT
    };
    let second = RefCell::new(None);
    let refused = bed.engine.compact(hasty, &|report| {
        if report.step == Step::Copying {
            *second.borrow_mut() = bed.engine.start_compaction(hasty).err();
        }
    });
    ensure!(
        format!("{second:?}").contains("already running"),
        "{second:?}"
    );
    ensure!(format!("{refused:?}").contains("--wait"), "{refused:?}");
    ensure!(!has_staged_copy(&data)?);
    ensure!(bed.ask(&mut reading, count)? == seen);
    bed.ask(&mut reading, "COMMIT")?;

    // This one passes no gate, as the reads of a handshake do.
    let mut ungated = bed.engine.store().reader()?;
    ungated.execute("BEGIN", &[])?;
    let rows = ungated.query_all("SELECT * FROM Item", &[])?;
    ensure!(bed.engine.compact(hasty, &|_| ()).is_err());
    ensure!(ungated.query_all("SELECT * FROM Item", &[])? == rows);
    ungated.execute("COMMIT", &[])?;

    bed.ask(&mut writing, "BEGIN")?;
    bed.ask(&mut writing, "INSERT INTO late VALUES ('open')")?;
    bed.engine.compact(PATIENT, &|_| ())?;
    bed.ask(&mut writing, "COMMIT")?;
    ensure!(
        bed.ask(&mut reading, "SELECT a FROM late")?
            .contains("open")
    );
    ensure!(ungated.query_all("SELECT * FROM Item", &[])? == rows);
    Ok(())
}

async fn compact(node: &Node) -> Result<serde_json::Value> {
    answer(&["compact", &node.client().url(), "--max-pause", "1m"]).await
}

#[tokio::test]
async fn both_nodes_are_compacted_under_writes_and_stay_equal() -> Result<()> {
    let mut pair = Pair::start(&FRAGMENTED.map(str::to_owned), &[]).await?;
    let (client, url) = (pair.primary.client(), pair.primary.client().url());
    let advises = async || {
        let said = tidegate(&["status", &url], DEADLINE).await;
        said.is_ok_and(|(_, said)| said.contains("`tidegate compact` would return"))
    };
    pair.primary
        .wait_for("to advise it", LIMIT, advises)
        .await?;
    let is_over = AtomicBool::new(false);
    let writing = async {
        let mut written = 0;
        while !is_over.load(Ordering::Relaxed) {
            client
                .execute("INSERT INTO Item (k) VALUES ('new')", &[])
                .await
                .rows()?;
            written += 1;
        }
        anyhow::Ok(written)
    };
    let compacting = async {
        let reports = (compact(&pair.replica).await, compact(&pair.primary).await);
        is_over.store(true, Ordering::Relaxed);
        reports
    };
    let (written, reports) = tokio::join!(writing, compacting);
    let (written, _, report) = (written?, reports.0?, reports.1?);
    ensure!(
        report["bytes_after"].as_u64() < report["bytes_before"].as_u64(),
        "{report}"
    );
    let (_, metrics) = client.health("/metrics").await?;
    let pauses = "tidegate_compaction_pause_seconds_count ";
    ensure!(metrics.contains(pauses) && !metrics.contains(&format!("{pauses}0")));
    let (code, said) = converge(&pair.primary, &[]).await?;
    ensure!(code == 0, "{said}");
    for body in [
        json!({"max_pause_ms": 0}),
        json!({"wait_ms": u64::MAX}),
        json!({"max_wal_bytes": 1}),
        json!({"fast": true}),
    ] {
        ensure!(
            client.post("/admin/v1/compact", &body).await?.0 == 400,
            "{body}"
        );
    }
    ensure!(client.post("/admin/v1/compact", &json!({})).await?.0 == 202);
    pair.primary.kill()?;
    pair.primary.spawn()?;
    pair.primary.wait_ready(LIMIT).await?;
    let count = "SELECT count(*) FROM Item WHERE k = 'new'";
    ensure!(run(&pair.primary, count).await?[0][0]["value"] == written.to_string());
    pair.wait_same(count, LIMIT).await?;
    pair.stop_and_compare()
}

#[tokio::test]
async fn deleted_values_are_in_no_later_backup_and_the_archive_continues_across_a_compaction()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut nodes, folder) = archiving(dir.path(), &["n1"], &[]).await?;
    for sql in [
        "CREATE INDEX t_a ON t (a)",
        "INSERT INTO t SELECT iif(value % 3 = 0 AND value < 1500, 'kept', 'gone') || value || \
         replace(hex(zeroblob(iif(value % 100 = 1, 2000, 9))), '00', iif(value % 3, 'gone', '')) \
         FROM generate_series(1, 3000)",
        "DELETE FROM t WHERE a LIKE 'gone%'",
    ] {
        run(&nodes[0], sql).await?;
    }
    let copy = nodes[0].client().get("/admin/v1/copy").await?.1;
    ensure!(
        copy.contains("kept") && !copy.contains("gone"),
        "{}",
        copy.matches("gone").count()
    );
    compact(&nodes[0]).await?;
    ensure!(!String::from_utf8_lossy(&std::fs::read(nodes[0].database())?).contains("gone"));
    run(&nodes[0], "INSERT INTO t VALUES ('later')").await?;
    wait_archived(&mut nodes[0]).await?;
    let file = dir.path().join("plain.db");
    restore(&["restore", text(&folder)?, "--file", text(&file)?]).await?;
    let rows: i64 =
        Connection::open(file)?.query_row("SELECT count(*) FROM t", [], |row| row.get(0))?;
    ensure!(rows == 500, "{rows}");
    Ok(())
}

#[test]
fn a_full_disk_is_ready_after_a_drop_and_gets_its_space_back() -> Result<()> {
    let play = async |dir: &Path| {
        let disk = lab::Disk::mount(&dir.join("disk"), 150)?;
        let mut node = Node::start(NodeOptions::primary("n1", &dir.join("disk/data"))?)?;
        node.wait_ready(LIMIT).await?;
        run(&node, "CREATE TABLE t (a)").await?;
        for _ in 0..24 {
            run(
                &node,
                "INSERT INTO t SELECT zeroblob(100000) FROM generate_series(1, 40)",
            )
            .await?;
        }
        node.wait_unready(LIMIT).await?;
        let (code, said) = tidegate(&["compact", &node.client().url()], DEADLINE).await?;
        ensure!(code == 1 && said.contains("enlarge the volume"), "{said}");
        run(&node, "DROP TABLE t").await?;
        disk.fill()?;
        node.wait_ready(LIMIT).await?;
        compact(&node).await?;
        let space = tidegate_engine::disk::space(&dir.join("disk"))?;
        ensure!(space.free_bytes > 90_000_000, "{space:?}");
        run(&node, "CREATE TABLE u (a)").await.map(drop)
    };
    let entered = lab::enter(|dir| {
        let _loopback = lab::Lab::new(dir, lab::Family::V4)?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        runtime.block_on(play(dir))
    })?;
    if let Entered::Skipped(why) = entered {
        tidegate_e2e::skipped::skip(&why);
    }
    Ok(())
}

fn has_staged_copy(dir: &Path) -> Result<bool> {
    let names = format!("{:?}", files(dir)?);
    Ok(names.replace("incoming-sums", "").contains("incoming"))
}
