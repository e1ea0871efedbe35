//! Commits that are offered during their sync, and a replica's undo of one that is not confirmed.

use std::path::Path;
use std::sync::Arc;

use tidegate_engine::testing::differences;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Applier, Batch, BatchLimits, Engine, FinalsKnown, Head, ReadView, Seq};

use crate::support::{Node, ok};

struct Replica {
    applier: Applier,
    engine: Arc<Engine>,
    dir: tempfile::TempDir,
}

impl Replica {
    fn open(dir: tempfile::TempDir) -> Self {
        let engine = Engine::open(patient_options(dir.path())).unwrap();
        let applier = engine.start_replica().unwrap();
        Self {
            applier,
            engine,
            dir,
        }
    }

    fn next(&self, primary: &Node) -> Batch {
        let store = primary.engine.store();
        let mut reader = store.reader().unwrap();
        let mut view = ReadView::begin(&mut reader, store.gate()).unwrap();
        let batch = view.read_batch(
            self.applier.position(),
            &mut FinalsKnown::default(),
            store.dir(),
            &BatchLimits::default(),
        );
        batch.unwrap().unwrap()
    }

    fn catch_up(&mut self, primary: &Node) {
        self.applier
            .apply_run(&[&self.next(primary).spool])
            .unwrap();
        let head = Head {
            seq: self.applier.position(),
            committed_ms: 0,
        };
        self.engine
            .note_applied_by(&mut self.applier, head)
            .unwrap();
    }

    fn assert_equals(&self, primary: &Node, after: &str) {
        let found = differences(primary.engine.store(), self.engine.store()).unwrap();
        assert!(found.is_empty(), "{after}: {found:?}");
        assert_eq!(visible(&self.engine), visible(&primary.engine), "{after}");
        assert_eq!(self.engine.damage(), None);
    }
}

/// Opens what a kill would leave of a directory.
fn killed(dir: &Path) -> Replica {
    let copy = tempfile::tempdir().unwrap();
    for entry in std::fs::read_dir(dir).unwrap().map(Result::unwrap) {
        if entry.path().is_file() && !entry.path().ends_with("tidegate.db.reserve") {
            std::fs::copy(entry.path(), copy.path().join(entry.file_name())).unwrap();
        }
    }
    Replica::open(copy)
}

fn visible(engine: &Engine) -> Seq {
    let mut reader = engine.store().reader().unwrap();
    ReadView::begin(&mut reader, engine.store().gate())
        .unwrap()
        .head()
}

#[tokio::test]
async fn an_offer_holds_all_that_its_commit_leaves() {
    let (node, mut replica) = (Node::start(), Replica::open(tempfile::tempdir().unwrap()));
    tidegate_engine::overlap::pause(false);
    let (mut session, mut offers) = (node.session(), node.engine.offers());
    for (is_offered, sql) in [
        (
            false,
            "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE)",
        ),
        (
            false,
            "CREATE TABLE c (k TEXT PRIMARY KEY, t REFERENCES t ON DELETE CASCADE) WITHOUT ROWID",
        ),
        (false, "CREATE VIRTUAL TABLE f USING fts5(v)"),
        (
            true,
            "INSERT INTO t (v) VALUES (1), ('two'), (x'03'), (4.5)",
        ),
        (true, "INSERT OR IGNORE INTO t (v) VALUES (1)"),
        (
            false,
            "CREATE TRIGGER a AFTER INSERT ON t BEGIN INSERT INTO c VALUES (new.v, new.id); END",
        ),
        (true, "REPLACE INTO t (v) VALUES ('two')"),
        (true, "UPDATE t SET id = id + 1000 WHERE v = 1"),
        (true, "UPDATE sqlite_sequence SET seq = 5000"),
        (true, "PRAGMA user_version = 7"),
        (true, "INSERT INTO f VALUES ('some words')"),
        (
            true,
            "BEGIN; INSERT INTO t (v) VALUES (8); SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; COMMIT",
        ),
        (
            false,
            "INSERT INTO t (v) SELECT value FROM generate_series(100, 1200)",
        ),
        (false, "UPDATE t SET v = zeroblob(300000) WHERE v = 1"),
        (true, "DELETE FROM t WHERE v = 'two'"),
    ] {
        session.execute_script(sql).await.unwrap();
        assert_eq!(offers.has_changed().unwrap(), is_offered, "{sql}");
        match offers.borrow_and_update().as_ref().filter(|_| is_offered) {
            Some(offer) => drop(
                replica
                    .applier
                    .apply_offered(&replica.engine, &[&offer.batch.spool], || true)
                    .unwrap(),
            ),
            None => replica.catch_up(&node),
        }
        replica.assert_equals(&node, sql);
    }
}

#[tokio::test]
async fn an_unconfirmed_commit_is_never_visible_and_stays_undone() {
    let node = Node::start();
    let mut replica = Replica::open(tempfile::tempdir().unwrap());
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t (v)").await;
    replica.catch_up(&node);
    replica.engine.expect_offers().unwrap();
    // The log is empty or not before the commit, and is checkpointed or not after it. The largest commit spills.
    for (round, bytes) in [10, 100_000, 10, 100_000, 12_000_000]
        .into_iter()
        .enumerate()
    {
        ok(
            &mut session,
            &format!("INSERT INTO t VALUES (randomblob({bytes}))"),
        )
        .await;
        replica.engine.maintain(round & 1 == 1);
        let (batch, engine) = (replica.next(&node), replica.engine.clone());
        let (from, to) = (batch.from, batch.to);
        let look = move || {
            assert_eq!(visible(&engine), from);
            let restarted = killed(engine.store().dir());
            assert!(restarted.applier.position() == to && restarted.engine.is_in_doubt());
        };
        let refuse = || std::thread::spawn(look).join().is_err();
        let applied = replica
            .applier
            .apply_offered(&replica.engine, &[&batch.spool], refuse);
        assert_eq!(applied.unwrap(), []);
        replica.engine.maintain(round & 2 == 2);
        let mut restarted = killed(replica.dir.path());
        assert_eq!(
            [visible(&replica.engine), visible(&restarted.engine)],
            [from; 2]
        );
        assert!(!restarted.engine.is_in_doubt());
        ok(&mut session, "UPDATE t SET v = 1").await;
        for copy in [&mut replica, &mut restarted] {
            copy.catch_up(&node);
            copy.assert_equals(&node, "the next commit");
            killed(copy.dir.path()).assert_equals(&node, "a kill");
        }
    }
    drop((replica.applier, replica.engine));
    assert!(!Replica::open(replica.dir).engine.is_in_doubt());
}

#[tokio::test]
async fn a_copy_in_doubt_answers_no_client() {
    let dir = tempfile::tempdir().unwrap();
    let (node, mut replica) = (Node::start(), Replica::open(dir));
    ok(&mut node.session(), "CREATE TABLE t (v)").await;
    replica.catch_up(&node);
    replica.engine.expect_offers().unwrap();
    std::fs::write(replica.dir.path().join("unconfirmed"), "").unwrap();
    let restarted = killed(replica.dir.path());
    let mut session = restarted.engine.session();
    for sql in ["SELECT v FROM t", "BEGIN", "SAVEPOINT a"] {
        let error = session.execute_script(sql).await.unwrap_err();
        assert!(error.to_string().contains("tidegate recover"), "{error}");
    }
    ok(&mut restarted.engine.internal_session(), "SELECT 1").await;
    restarted.engine.end_doubt();
    ok(&mut session, "SELECT v FROM t").await;
}

#[tokio::test]
async fn only_the_record_of_its_own_position_spares_a_copy_the_doubt() {
    let (node, mut replica) = (Node::start(), Replica::open(tempfile::tempdir().unwrap()));
    ok(&mut node.session(), "CREATE TABLE t (v)").await;
    replica.engine.expect_offers().unwrap();
    replica.catch_up(&node);
    let is_in_doubt = |it: &Replica| killed(it.dir.path()).engine.is_in_doubt();
    assert!(!is_in_doubt(&replica));
    let at = replica.applier.position().get();
    for record in [
        format!("{:020}\n", at - 1),
        format!("{:020}\n", at + 1),
        "\0".repeat(21),
    ] {
        std::fs::write(replica.dir.path().join("unconfirmed"), record).unwrap();
        let restarted = killed(replica.dir.path());
        restarted.engine.expect_offers().unwrap();
        assert!(is_in_doubt(&restarted), "dialing confirms nothing");
        restarted.engine.end_doubt();
        assert!(!is_in_doubt(&restarted));
    }
    drop(replica.applier);
    replica.engine.start_primary("n2", "promotion").unwrap();
    ok(&mut replica.engine.session(), "INSERT INTO t VALUES (1)").await;
    assert!(!killed(replica.dir.path()).engine.is_in_doubt());
}
