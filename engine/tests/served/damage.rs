//! A copy knows whether its bytes are those that it wrote.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tidegate_engine::ErrorCode;
use tidegate_engine::damage::{self, Depth, Kind, Schedule, Scrub, Scrubbed};
use tidegate_engine::snapshot::{Installer, Snapshot};
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Result};
use tidegate_testing::sizes::{seeds, sized};

use crate::support::{integer, ok, run};

const PAGE: usize = 4096;
const ROWS: &str =
    "SELECT count(*) FROM t NOT INDEXED WHERE v = printf('value-%04d-%.300c', id, 'x')";

/// A data directory.
struct Site(tempfile::TempDir);

impl Site {
    /// The database is closed, and has a table with an index, long rows and free pages.
    async fn new() -> Self {
        let site = Self(tempfile::tempdir().unwrap());
        let engine = site.open().unwrap();
        for sql in [
            "CREATE TABLE t (id INTEGER PRIMARY KEY, login TEXT UNIQUE, v TEXT, n DEFAULT 0)",
            "INSERT INTO t (id, login, v) SELECT value, printf('user-%04d-%.60c', value, 'x'),
             printf('value-%04d-%.300c', value, 'x') FROM generate_series(1, 100)",
            "CREATE TABLE other (v)",
            "INSERT INTO other VALUES (randomblob(9000)), (randomblob(9000))",
            "DELETE FROM other WHERE rowid = 2",
        ] {
            ok(&mut engine.session(), sql).await;
        }
        site
    }

    fn dir(&self) -> &Path {
        self.0.path()
    }

    fn file(&self) -> PathBuf {
        self.dir().join("tidegate.db")
    }

    fn open(&self) -> Result<Arc<Engine>> {
        let engine = Engine::open(patient_options(self.dir()))?;
        engine.start_primary("n1", "test").map(|()| engine)
    }

    /// A copy of an open directory is what a kill leaves.
    fn copy(&self) -> Self {
        let copy = Self(tempfile::tempdir().unwrap());
        std::fs::create_dir(copy.dir().join("incoming-sums")).unwrap();
        for name in ["incoming-sums/pages", "tidegate.db-wal", "tidegate.db"] {
            std::fs::copy(self.dir().join(name), copy.dir().join(name)).unwrap();
        }
        copy
    }

    fn kind(&self) -> Option<Kind> {
        damage::recorded(self.dir()).map(|damage| damage.kind)
    }
}

fn writable(path: &Path) -> File {
    File::options().read(true).write(true).open(path).unwrap()
}

fn flip(path: &Path, at: usize) {
    let (file, mut byte) = (writable(path), [0]);
    file.read_exact_at(&mut byte, at as u64).unwrap();
    file.write_all_at(&[byte[0] ^ 1], at as u64).unwrap();
}

/// The end of the last occurrence of a text.
fn place(path: &Path, text: &str) -> usize {
    let bytes = std::fs::read(path).unwrap();
    let found = bytes
        .windows(text.len())
        .rposition(|it| it == text.as_bytes());
    found.unwrap() + text.len() - 1
}

fn scrub(engine: &Engine) -> Scrubbed {
    engine.scrub(&Scrub::new(Depth::Indexes, None)).unwrap()
}

#[tokio::test]
async fn no_kind_of_damage_is_served_copied_or_spread() {
    let old = Site::new().await;
    let site = old.copy();
    ok(&mut site.open().unwrap().session(), "UPDATE t SET n = 1").await;
    let (before, present) = (
        std::fs::read(old.file()).unwrap(),
        std::fs::read(site.file()).unwrap(),
    );
    let at = place(&site.file(), "value-0070");
    let start = at - at % PAGE;
    for kind in ["bit", "zeroed", "misplaced", "lost", "short"] {
        for is_running in [true, false] {
            let site = site.copy();
            let running = is_running.then(|| site.open().unwrap());
            let put =
                |page: &[u8]| writable(&site.file()).write_all_at(&page[..PAGE], start as u64);
            match kind {
                "bit" => flip(&site.file(), at),
                "zeroed" => put(&[0; PAGE]).unwrap(),
                "misplaced" => put(&present[start - PAGE..]).unwrap(),
                "lost" => put(&before[start..]).unwrap(),
                _ => writable(&site.file()).set_len(start as u64).unwrap(),
            }
            if let Ok(engine) = running.map_or_else(|| site.open(), Ok) {
                for sql in [ROWS, "UPDATE t SET n = 2 WHERE id = 70"] {
                    let error = run(&mut engine.session(), sql).await.unwrap_err();
                    assert_eq!(error.code(), ErrorCode::Corrupt, "{kind}: {error}");
                }
                assert!(Snapshot::take(engine.store()).is_err(), "{kind}");
                assert!(scrub(&engine).damaged_pages > 0, "{kind}");
            }
            let found = damage::recorded(site.dir()).expect(kind);
            assert_eq!(
                (found.kind, found.at_startup),
                (Kind::Page, !is_running),
                "{kind}"
            );
        }
    }
}

/// A read can fail in the middle of any write. Once the page is put right, the file must hold exactly what was answered.
#[tokio::test]
async fn a_write_that_meets_a_damaged_page_leaves_nothing_of_itself() {
    let first = Site::new().await;
    let (pages, mut failures) = (std::fs::read(first.file()).unwrap().len() / PAGE, 0);
    for page in 0..pages {
        let site = first.copy();
        let engine = site.open().unwrap();
        let read = || std::fs::read(site.file()).unwrap()[page * PAGE..][..PAGE].to_vec();
        flip(&site.file(), page * PAGE + 2000);
        let (damaged, mut rows) = (read(), 100);
        for step in 0..12 {
            let (mut session, id) = (engine.session(), step * 8 + 1);
            let (sql, change) = match step % 3 {
                0 => (
                    format!("INSERT INTO t (login, v) VALUES ('user-{id:04}', zeroblob(5000))"),
                    1,
                ),
                1 => (
                    format!("DELETE FROM t WHERE id BETWEEN {id} AND {id} + 6"),
                    -7,
                ),
                _ => (
                    format!("UPDATE t SET login = id, v = zeroblob(3000) WHERE id = {id}"),
                    0,
                ),
            };
            let is_open = step % 2 == 0 && run(&mut session, "BEGIN").await.is_ok();
            let is_done = run(&mut session, &sql).await.is_ok();
            let is_committed = !is_open || run(&mut session, "COMMIT").await.is_ok();
            rows += change * i64::from(is_done && is_committed);
            failures += u32::from(!is_done);
        }
        assert_eq!(*engine.fatal().borrow(), None, "page {page}");
        drop(engine);
        if read() == damaged {
            flip(&site.file(), page * PAGE + 2000);
        }
        let engine = site.open().unwrap();
        assert_eq!(scrub(&engine).damage, None, "page {page}");
        let found = integer(&mut engine.session(), "SELECT count(*) FROM t").await;
        assert_eq!(found, rows, "page {page}");
    }
    assert!(failures > 12, "{failures}");
}

/// Inserts rows while a read transaction keeps them in the write-ahead log.
async fn log_rows(engine: &Arc<Engine>) -> impl Sized + use<> {
    let pass = engine.store().gate().enter_long();
    for row in 0..25 {
        let sql = format!("INSERT INTO other VALUES ('logged-{row:02}')");
        ok(&mut engine.session(), &sql).await;
    }
    pass
}

#[tokio::test]
async fn a_damaged_log_is_told_and_kept_and_a_torn_one_is_no_damage() {
    let first = Site::new().await;
    let engine = first.open().unwrap();
    let _pass = log_rows(&engine).await;
    let bytes = engine.store().log_bytes() as usize;
    for at in [3, 20, 40, bytes / 2, bytes - 1] {
        let site = first.copy();
        let log = site.dir().join("tidegate.db-wal");
        flip(&log, at);
        let damaged = std::fs::read(&log).unwrap();
        let engine = site.open().unwrap();
        assert_eq!(
            scrub(&engine).damage.unwrap().kind,
            Kind::LostCommits,
            "{at}"
        );
        let kept = damage::kept(site.dir())[0].join("cut-short.wal");
        assert!(std::fs::read(kept).unwrap() == damaged);
        engine.accept_damage().unwrap();
        drop(engine);
        assert_eq!(scrub(&site.open().unwrap()).damage, None);
    }
    let site = first.copy();
    let log = writable(&site.dir().join("tidegate.db-wal"));
    log.write_all_at(&[7; 5000], bytes as u64).unwrap();
    assert_eq!(scrub(&site.open().unwrap()).damage, None);
}

#[tokio::test]
async fn a_frame_that_changes_is_neither_served_nor_checkpointed_nor_built_upon() {
    let site = Site::new().await;
    let engine = site.open().unwrap();
    let pass = log_rows(&engine).await;
    let log = site.dir().join("tidegate.db-wal");
    flip(&log, place(&log, "logged-24"));
    for sql in ["SELECT * FROM other", "UPDATE t SET n = 1"] {
        let error = run(&mut engine.session(), sql).await.unwrap_err();
        assert_eq!(error.code(), ErrorCode::Corrupt);
    }
    assert_eq!(scrub(&engine).damage.unwrap().kind, Kind::Frame);
    assert_eq!(integer(&mut engine.session(), ROWS).await, 100);
    drop((pass, engine));
    let engine = site.open().unwrap();
    assert_eq!(site.kind(), Some(Kind::LostCommits));
    let sql = "SELECT count(*) FROM other WHERE typeof(v) = 'text'";
    assert_eq!(integer(&mut engine.session(), sql).await, 24);
}

#[tokio::test]
async fn damage_in_a_log_that_was_checkpointed_brings_no_old_page_back() {
    let first = Site::new().await;
    let engine = first.open().unwrap();
    let _pass = log_rows(&engine).await;
    let (store, bytes) = (engine.store(), engine.store().log_bytes() as usize);
    assert!(store.checkpoint(&mut store.internal().unwrap()).unwrap());
    let site = first.copy();
    flip(&site.dir().join("tidegate.db-wal"), bytes / 2);
    let engine = site.open().unwrap();
    assert_eq!(
        integer(&mut engine.session(), "SELECT count(*) FROM other").await,
        26
    );
    assert_eq!(scrub(&engine).damage, None);
}

/// A power cut within a checkpoint leaves any mix of old and new sectors in the database and in the sums.
#[tokio::test]
async fn a_torn_checkpoint_is_no_damage() {
    let first = Site::new().await;
    let engine = first.open().unwrap();
    let _pass = log_rows(&engine).await;
    ok(&mut engine.session(), "UPDATE t SET n = zeroblob(3000)").await;
    let (before, store) = (first.copy(), engine.store());
    assert!(store.checkpoint(&mut store.internal().unwrap()).unwrap());
    for seed in seeds(0, sized(16, 16, 500)) {
        let site = before.copy();
        for name in ["tidegate.db", "incoming-sums/pages"] {
            let after = std::fs::read(first.dir().join(name)).unwrap();
            for (sector, bytes) in (0_u64..).zip(after.chunks(512)) {
                if xxhash_rust::xxh3::xxh3_64_with_seed(&sector.to_le_bytes(), seed) & 1 == 0 {
                    let file = writable(&site.dir().join(name));
                    file.write_all_at(bytes, sector * 512).unwrap();
                }
            }
        }
        let engine = site.open().unwrap();
        let found = scrub(&engine);
        assert_eq!(
            (found.damage, engine.edit(), found.new_checksums),
            (None, None, 0),
            "{seed}"
        );
        assert_eq!(integer(&mut engine.session(), ROWS).await, 100);
    }
}

#[tokio::test]
async fn damaged_or_missing_sums_are_computed_again() {
    let first = Site::new().await;
    for at in [Some(30), Some(PAGE + 30), None] {
        let site = first.copy();
        let sums = site.dir().join("incoming-sums/pages");
        at.map_or_else(
            || std::fs::remove_file(&sums).unwrap(),
            |at| flip(&sums, at),
        );
        let engine = site.open().unwrap();
        assert_eq!(engine.scrub_due(&Schedule::default()), Some(Depth::Indexes));
        assert_eq!(scrub(&engine).damage, None);
        assert_eq!(engine.scrub_due(&Schedule::default()), None);
        flip(&site.file(), place(&site.file(), "value-0070"));
        assert_eq!(scrub(&engine).damaged_pages, 1);
    }
}

#[tokio::test]
async fn an_edit_with_sqlite_is_noted_and_a_look_is_not() {
    let site = Site::new().await;
    for (sql, is_edit) in [
        ("PRAGMA user_version", false),
        ("UPDATE t SET n = 1 WHERE id = 7", true),
    ] {
        rusqlite::Connection::open(site.file())
            .unwrap()
            .execute_batch(sql)
            .unwrap();
        drop(site.open().unwrap());
        let engine = site.open().unwrap();
        assert_eq!(
            (scrub(&engine).damage, engine.edit().is_some()),
            (None, is_edit)
        );
    }
}

#[tokio::test]
async fn more_damage_is_no_sign_of_an_edit() {
    let first = Site::new().await;
    for (count, is_killed) in [(2, false), (3, false), (3, true), (7, false), (7, true)] {
        let running = is_killed.then(|| first.open().unwrap());
        let site = first.copy();
        drop(running);
        let mut pages = Vec::new();
        for row in 0..count {
            let at = place(&site.file(), &format!("value-{:04}", 20 + row * 12));
            flip(&site.file(), at);
            pages.push((at / PAGE + 1) as u64);
        }
        pages.sort_unstable();
        let engine = site.open().unwrap();
        assert_eq!((site.kind(), engine.edit()), (Some(Kind::Page), None));
        assert_eq!(scrub(&engine).pages, pages);
    }
}

#[tokio::test]
async fn another_version_of_the_file_is_an_edit_unless_the_disk_has_lost_the_writes() {
    let old = Site::new().await;
    let (new, edited) = (old.copy(), old.copy());
    ok(&mut new.open().unwrap().session(), "UPDATE t SET n = 1").await;
    let sqlite = rusqlite::Connection::open(edited.file()).unwrap();
    sqlite.execute_batch("DELETE FROM t WHERE id > 40").unwrap();
    drop(sqlite);
    for (case, (own, other)) in [(&old, &new), (&new, &old), (&old, &edited)]
        .iter()
        .enumerate()
    {
        let site = own.copy();
        std::fs::copy(other.file(), site.file()).unwrap();
        assert!(site.open().unwrap().edit().is_some(), "{case}");
        assert_eq!(site.kind(), None, "{case}");
    }
    let (site, modified) = (new.copy(), new.file().metadata().unwrap().modified());
    let file = writable(&site.file());
    file.write_all_at(&std::fs::read(old.file()).unwrap(), 0)
        .unwrap();
    file.set_modified(modified.unwrap()).unwrap();
    drop(site.open());
    assert_eq!(site.kind(), Some(Kind::Page));
}

#[tokio::test]
async fn the_trace_of_a_reader_is_no_sign_of_an_edit() {
    let first = Site::new().await;
    let (site, modified) = (first.copy(), first.file().metadata().unwrap().modified());
    flip(&site.file(), place(&site.file(), "value-0070"));
    writable(&site.file())
        .set_modified(modified.unwrap())
        .unwrap();
    std::fs::write(site.dir().join("tidegate.db-shm"), "").unwrap();
    drop(site.open());
    assert_eq!(site.kind(), Some(Kind::Page));
}

#[tokio::test]
async fn the_sums_from_before_an_edit_are_kept_until_it_is_accepted() {
    let site = Site::new().await;
    let sums = std::fs::read(site.dir().join("incoming-sums/pages")).unwrap();
    let kept = site.dir().join("tidegate.db-unaccepted-sums");
    let page = place(&site.file(), "value-0070") / PAGE + 1;
    for text in ["value-0070", "value-0030"] {
        flip(&site.file(), place(&site.file(), text));
        std::fs::remove_file(site.dir().join("tidegate.db-wal")).unwrap();
        drop(site.open().unwrap());
        let edit = damage::unaccepted_edit(site.dir()).unwrap();
        assert!(edit.detail.ends_with(&format!("(page {page})")), "{edit}");
        assert!(std::fs::read(&kept).unwrap() == sums);
    }
    site.open().unwrap().accept_damage().unwrap();
    assert!(damage::unaccepted_edit(site.dir()).is_none() && !kept.exists());
}

#[tokio::test]
async fn a_copy_whose_sums_are_later_than_its_log_is_rolled_back() {
    let first = Site::new().await;
    let engine = first.open().unwrap();
    let _pass = log_rows(&engine).await;
    let (sound, damaged) = (first.copy(), first.copy());
    ok(&mut engine.session(), "UPDATE t SET n = 1").await;
    for site in [&sound, &damaged] {
        let name = "incoming-sums/pages";
        std::fs::copy(first.dir().join(name), site.dir().join(name)).unwrap();
    }
    for _ in 0..2 {
        let engine = Engine::open(patient_options(sound.dir())).unwrap();
        assert!(engine.rolled_back().is_some() && engine.damage().is_none());
    }
    let sql = "SELECT count(*) FROM other";
    assert_eq!(integer(&mut sound.open().unwrap().session(), sql).await, 26);
    flip(&damaged.file(), place(&damaged.file(), "value-0070"));
    drop(damaged.open());
    assert_eq!(damaged.kind(), Some(Kind::LostCommits));
}

#[tokio::test]
async fn an_index_that_was_written_wrongly_is_found_and_reindex_cures_it() {
    let site = Site::new().await;
    flip(&site.file(), place(&site.file(), "user-0070-xxx"));
    damage::write_sums(site.dir()).unwrap();
    let engine = site.open().unwrap();
    let found = scrub(&engine);
    assert_eq!((found.damaged_pages, site.kind()), (0, Some(Kind::Index)));
    ok(&mut engine.session(), "REINDEX").await;
    assert_eq!(scrub(&engine).damage, None);
}

#[tokio::test]
async fn a_snapshot_brings_its_sums_and_the_damaged_file_is_kept() {
    let source = Site::new().await;
    let site = source.copy();
    flip(&site.file(), 17);
    assert!(site.open().is_err());
    let damaged = std::fs::read(site.file()).unwrap();
    let snapshot = Snapshot::take(source.open().unwrap().store()).unwrap();
    let mut bytes = vec![0; snapshot.content().bytes as usize];
    snapshot.read_at(0, &mut bytes).unwrap();
    let mut installer = Installer::begin(site.dir(), 0).unwrap();
    installer.write(&bytes).unwrap();
    installer
        .finish(snapshot.content())
        .unwrap()
        .install()
        .unwrap();
    assert_eq!(
        (
            site.kind(),
            damage::scrub_due(site.dir(), &Schedule::default())
        ),
        (None, None)
    );
    assert!(std::fs::read(damage::kept(site.dir())[0].join("tidegate.db")).unwrap() == damaged);
    let found = scrub(&site.open().unwrap());
    assert_eq!((found.damage, found.new_checksums), (None, 0));
}

#[tokio::test]
async fn known_damage_outlasts_the_loss_of_the_sums() {
    let site = Site::new().await;
    flip(&site.file(), place(&site.file(), "value-0070"));
    drop(site.open().unwrap());
    std::fs::remove_dir_all(site.dir().join("incoming-sums")).unwrap();
    let engine = site.open().unwrap();
    for _ in 0..2 {
        assert_eq!(scrub(&engine).damage.unwrap().kind, Kind::Page);
    }
}
