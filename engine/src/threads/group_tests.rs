//! Groups of statements that no gate has seen.

use tidegate_sql::ErrorCode;
use tokio::sync::oneshot;

use super::*;
use crate::engine::Engine;
use crate::options::Options;
use crate::result::Params;
use crate::statement_gate::{Inspected, SessionValues, WriteInfo};
use crate::threads::known::Known;
use crate::threads::statement::Statement;

/// A write that no gate has seen.
fn job(engine: &Engine, sql: &str) -> (WriteJob, oneshot::Receiver<Result<Reply>>) {
    let (respond, answer) = oneshot::channel();
    let info = WriteInfo {
        table: String::new(),
        returning: false,
        deferred_keys: false,
        sets_off_more: false,
    };
    let inspected = Inspected {
        kind: Kind::Write(info),
        sql: sql.to_owned(),
        uses_session_values: false,
        touches_session_triggers: false,
    };
    let mut known = Known::new(inspected);
    known.outline.verb = crate::statement_gate::Verb::Insert;
    let job = WriteJob {
        schema_read_at: None,
        statement: Statement {
            inspected: Arc::new(known),
            rewritten: None,
            report: None,
            params: Params::default(),
            want_rows: false,
            values: SessionValues::default(),
            cancel: Arc::default(),
        },
        owner: 0,
        once: None,
        whole: None,
        foreign_keys: true,
        facts: engine.shared().facts.get(),
        original_sql: sql.to_owned(),
        queued: Instant::now(),
        respond,
        runtime: None,
    };
    (job, answer)
}

fn answers(engine: &Engine, groups: &mut Groups, statements: &[&str]) -> Vec<Result<Reply>> {
    let (jobs, answers): (Vec<_>, Vec<_>) = statements.iter().map(|s| job(engine, s)).unzip();
    groups.run(jobs);
    let answers = answers.into_iter();
    answers.map(|a| a.blocking_recv().unwrap()).collect()
}

#[test]
fn those_who_come_late_share_the_commit_and_keep_their_errors() {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::open(Options {
        group_time_max: std::time::Duration::from_secs(60),
        ..Options::new(dir.path())
    });
    let engine = engine.unwrap();
    let mut groups = Groups::open(engine.shared(), None).unwrap();
    let mut writer = engine.store().capturing(true).unwrap();
    writer.execute("CREATE TABLE t(a UNIQUE)", &[]).unwrap();
    let values = ["1", "1", "2", "abs(-9223372036854775808)"];
    let jobs = values.map(|value| job(&engine, &format!("INSERT INTO t VALUES ({value})")));
    let (jobs, answers): (Vec<_>, Vec<_>) = jobs.into_iter().unzip();
    let mut jobs = jobs.into_iter();
    let mut next = || Vec::from_iter(jobs.next());
    groups.run_open(next(), Some(&mut next));
    let position =
        |mut answer: oneshot::Receiver<Outcome>| answer.try_recv().unwrap().ok()?.result.position;
    let positions: Vec<_> = answers.into_iter().map(position).collect();
    let head = Some(engine.head().borrow().seq);
    assert_eq!(positions, [head, None, head, None]);
    let sum = writer.query_integer("SELECT sum(a) FROM t", &[]);
    assert_eq!(sum.unwrap(), Some(3));
}

#[test]
fn a_panic_and_an_uncaptured_write_fail_alone() {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::open(Options::new(dir.path())).unwrap();
    let mut groups = Groups::open(engine.shared(), None).unwrap();
    let good = "INSERT INTO t VALUES (1)";
    let mut writer = engine.store().capturing(true).unwrap();
    writer.execute("CREATE TABLE t(a)", &[]).unwrap();
    writer.close().unwrap();
    let panics = "INSERT INTO t VALUES (7) RETURNING 'panic here'";
    let outcomes = answers(&engine, &mut groups, &[good, panics, good]);
    assert!(outcomes[0].is_ok() && outcomes[2].is_ok(), "{outcomes:?}");
    assert!(matches!(outcomes[1], Err(Error::Panicked(_))));
    assert_eq!(engine.stats().engine_panics, 1);
    // Rows of the log itself are not captured, so this changes rows and logs nothing.
    let uncaptured = "DELETE FROM turso_cdc WHERE change_id = 1";
    let outcomes = answers(&engine, &mut groups, &[good, uncaptured, good]);
    assert!(outcomes[0].is_ok() && outcomes[2].is_ok(), "{outcomes:?}");
    assert_eq!(outcomes[1].as_ref().unwrap_err().code(), ErrorCode::Refused);
    assert!(engine.stats().uncaptured_writes > 0);
    groups.close();
    let mut reader = engine.store().reader().unwrap();
    let count = reader.query_integer("SELECT count(*) FROM t", &[]);
    assert_eq!(count.unwrap(), Some(4));
    let integrity = reader.query_value("PRAGMA integrity_check", &[]);
    assert_eq!(integrity.unwrap().as_text(), Some("ok"));
}

#[test]
fn a_group_is_answered_though_a_runtime_has_ended_or_that_of_another_stands_still() {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::open(Options {
        group_time_max: std::time::Duration::from_secs(60),
        ..Options::new(dir.path())
    });
    let engine = engine.unwrap();
    engine.start_primary("n1", "test").unwrap();
    let made = engine.with_permit(|connection| connection.execute("CREATE TABLE t (v)", &[]));
    made.unwrap();
    let mut groups = Groups::open(engine.shared(), None).unwrap();
    let ended = tokio::runtime::Runtime::new().unwrap().handle().clone();
    let still = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    for runtimes in [[&ended, &ended], [still.handle(), &ended]] {
        let asked = runtimes.map(|runtime| {
            let (mut job, answer) = job(&engine, "INSERT INTO t VALUES (1)");
            job.runtime = Some(runtime.clone());
            (job, answer)
        });
        let (jobs, answers): (Vec<_>, Vec<_>) = asked.into_iter().unzip();
        groups.run(jobs);
        for mut answer in answers {
            assert!(answer.try_recv().unwrap().is_ok());
        }
    }
}
