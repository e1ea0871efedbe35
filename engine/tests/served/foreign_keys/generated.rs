//! Made-up schemas and writes.
//!
//! SQLite leaves open in which order the actions of several keys run. So RESTRICT and SET DEFAULT, whose outcome
//! depends on that order, are not made up.

use tidegate_engine::{Error, Value};
use tidegate_testing::cases::Cases;
use tidegate_testing::sizes::{expects_rare_cases, seeds, sized};

use super::Twins;
use super::rng::Rng;
use crate::support::{ok, run};

const WRITES: usize = 14;
const COLUMNS: &str = "id INTEGER PRIMARY KEY, k TEXT UNIQUE, a INT, b INT, \
                       r INT, s TEXT, x INT, y INT, UNIQUE (a, b)";
const ACTIONS: [&str; 4] = ["NO ACTION", "NO ACTION", "CASCADE", "SET NULL"];
const CHANGES: [&str; 9] = [
    "id = id + 10",
    "id = id + 10, r = r + 10",
    "k = k + 10",
    "k = k + 10, s = s + 10",
    "a = a + 10",
    "a = a + 10, x = x + 10",
    "r = NULL, s = NULL, x = NULL",
    "r = r + 1",
    "s = s + 1",
];

/// Tables that refer to each other by row id, by a text and by a pair, with five rows each and no orphan.
fn setup(rng: &mut Rng, tables: &[&str]) -> Vec<String> {
    let (mut creates, mut later) = (Vec::new(), Vec::new());
    for table in tables {
        let pair = rng.pick(&[("x, y", "(a, b)"), ("y, x", "(b, a)")]);
        let mut keys = String::new();
        for (columns, parent_columns) in [("r", ""), ("s", "(k)"), pair] {
            if rng.chance(45) {
                continue;
            }
            let parent = rng.pick(tables);
            let (on_delete, on_update) = (rng.pick(&ACTIONS), rng.pick(&ACTIONS));
            keys += &format!(
                ", FOREIGN KEY ({columns}) REFERENCES {parent}{parent_columns} \
                 ON DELETE {on_delete} ON UPDATE {on_update}"
            );
            if rng.chance(20) {
                keys += " DEFERRABLE INITIALLY DEFERRED";
            }
            if rng.chance(50) {
                later.push(format!(
                    "CREATE INDEX \"{table} {columns}\" ON {table}({columns})"
                ));
            }
            if columns == "r" && rng.chance(25) {
                later.push(format!(
                    "CREATE TRIGGER {table}_gone AFTER DELETE ON {parent} \
                     BEGIN DELETE FROM {table} WHERE r = old.id; END"
                ));
            }
            if columns == "s" && on_delete == "CASCADE" && rng.chance(50) {
                later.push(format!(
                    "CREATE TRIGGER {table}_next AFTER DELETE ON {table} \
                     BEGIN DELETE FROM {parent} WHERE id = old.id + 1; END"
                ));
            }
        }
        creates.push(format!("CREATE TABLE {table}({COLUMNS}{keys})"));
        let rows: Vec<String> = (1..=5).map(|id| row(rng, id, 5)).collect();
        later.push(format!("INSERT INTO {table} VALUES {}", rows.join(", ")));
    }
    rng.shuffle(&mut later);
    creates.append(&mut later);
    creates
}

/// A row that refers to ids up to `last`.
fn row(rng: &mut Rng, id: usize, last: usize) -> String {
    let [r, s, x] = [(); 3].map(|()| match rng.chance(30) {
        true => "NULL".to_owned(),
        false => (1 + rng.below(last)).to_string(),
    });
    format!("({id}, {id}, {id}, {id} + 20, {r}, {s}, {x}, {x} + 20)")
}

fn write(rng: &mut Rng, tables: &[&str]) -> String {
    let table = rng.pick(tables);
    let rows = rng.pick(&["id > 0 *", "id =", "id >", "id <", "id % 2 = 1 &"]);
    let rows = format!("WHERE {rows} {}", 1 + rng.below(5));
    let mut values = Vec::new();
    for _ in 0..=rng.below(3) {
        let id = 1 + rng.below(8);
        values.push(row(rng, id, 7));
    }
    let values = format!("INTO {table} VALUES {}", values.join(", "));
    match rng.below(9) {
        0..3 => format!("DELETE FROM {table} {rows}"),
        3..6 => format!("UPDATE {table} SET {} {rows}", rng.pick(&CHANGES)),
        6 => format!("INSERT {values} ON CONFLICT DO NOTHING"),
        7 => format!("INSERT {values} ON CONFLICT (id) DO UPDATE SET r = excluded.r, k = k + 10"),
        _ => format!("REPLACE {values}"),
    }
}

/// An update that gives one row the key of another, which is often its parent.
struct Takeover {
    update: String,
    /// Deletes the other row.
    eviction: String,
    /// Reads the references of the updated row, unless it refers to itself.
    references: String,
}

impl Takeover {
    fn new(rng: &mut Rng, tables: &[&str]) -> Self {
        let (table, id) = (rng.pick(tables), 1 + rng.below(5));
        let key = rng.pick(&["k", "k", "id"]);
        let value = format!("coalesce({}, 1)", rng.pick(&["r", "s", "x"]));
        let row = format!("FROM {table} WHERE id = {id}");
        Self {
            update: format!("UPDATE OR REPLACE {table} SET {key} = {value} WHERE id = {id}"),
            eviction: format!("DELETE FROM {table} WHERE {key} = (SELECT {value} {row})"),
            references: format!("SELECT r, s, x, y {row} AND r IS NOT id AND s IS NOT k"),
        }
    }

    /// Compares the update and rolls it back. It may be refused only if an action reaches its own row.
    async fn compare(&self, twins: &mut Twins) {
        twins.same("BEGIN").await;
        let ours = run(&mut twins.session, &self.update).await;
        let story = format!("{};\n{}", twins.said.join(";\n"), self.update);
        assert_sound(twins, &story).await;
        if matches!(&ours, Err(Error::Refused { reason, .. }) if *reason == "replace_cycle") {
            twins.same_tables().await;
            let ask = |sql: &str| twins.ask_sqlite(sql).unwrap();
            let before = ask(&self.references);
            ask("PRAGMA defer_foreign_keys = ON");
            ask(&self.eviction);
            assert!(
                before.is_empty() || ask(&self.references) != before,
                "{story}"
            );
        } else {
            // SQLite can count a violation that the new key removes, so its count is used only if an orphan is due.
            let orphans = ok(&mut twins.session, "PRAGMA foreign_key_check")
                .await
                .rows;
            let defers = |orphan: &Vec<Value>| {
                let create = format!("CREATE TABLE {}(", orphan[0].as_text().unwrap());
                twins
                    .said
                    .iter()
                    .any(|it| it.starts_with(&create) && it.contains("DEFERRED"))
            };
            if ours.is_ok() && orphans.iter().all(defers) {
                twins.ask_sqlite("PRAGMA defer_foreign_keys = ON").unwrap();
            }
            // After an eviction with actions, SQLite can take the row for its own duplicate. No action here writes a key.
            let theirs = twins.ask_sqlite(&self.update);
            let errs = theirs
                .as_ref()
                .is_err_and(|it| it.to_string().starts_with("UNIQUE"));
            if !errs
                && twins
                    .compare(&self.update, ours.map(|it| it.rows), theirs)
                    .is_some()
            {
                twins.same_tables().await;
            }
        }
        twins.same("ROLLBACK").await;
    }
}

async fn assert_sound(twins: &mut Twins, story: &str) {
    let found = ok(&mut twins.session, "PRAGMA integrity_check").await.rows;
    assert_eq!(found[0][0].as_text(), Some("ok"), "{story}");
}

/// `None` where SQLite has lost count, after which nothing can be compared.
async fn run_writes(twins: &mut Twins, rng: &mut Rng, tables: &[&str]) -> Option<()> {
    let mut left = WRITES;
    while left > 0 {
        let writes = left.min(1 + rng.below(3));
        let is_transaction = writes > 1 && twins.same("BEGIN").await;
        for _ in 0..writes {
            twins.same_unless_sqlite_errs(&write(rng, tables)).await?;
            twins.same_tables().await;
        }
        if is_transaction && !twins.same_unless_sqlite_errs("COMMIT").await? {
            twins.same("ROLLBACK").await;
        }
        left -= writes;
    }
    Some(())
}

/// True when all of it was compared.
async fn run_case(twins: &mut Twins, seed: u64) -> bool {
    let rng = &mut Rng::new(seed);
    let tables = &["t0", "t1", "t2"][..=rng.below(3)];
    twins.said = vec![format!("-- seed {seed}")];
    for sql in setup(rng, tables) {
        assert!(twins.same(&sql).await, "{sql}");
    }
    twins.same("PRAGMA foreign_keys = ON").await;
    let takeovers = &mut Rng::new(!seed);
    for _ in 0..2 {
        Takeover::new(takeovers, tables).compare(twins).await;
    }
    let is_whole = run_writes(twins, rng, tables).await.is_some();
    // Either may still be in a transaction.
    run(&mut twins.session, "ROLLBACK").await.ok();
    twins.ask_sqlite("ROLLBACK").ok();
    // The replica gets one too, unless it is refused or violates a key.
    let last = Takeover::new(takeovers, tables).update;
    run(&mut twins.session, &last).await.ok();
    twins.said.push(last);
    let story = twins.said.join(";\n");
    assert_sound(twins, &story).await;
    let orphans = ok(&mut twins.session, "PRAGMA foreign_key_check")
        .await
        .rows;
    assert!(
        orphans.is_empty(),
        "{orphans:?}\n{}",
        twins.said.join(";\n")
    );
    let found = twins.copies.check(twins.node.engine.store());
    assert!(found.is_ok(), "{found:?}\n{}", twins.said.join(";\n"));
    twins.same("PRAGMA foreign_keys = OFF").await;
    for table in tables {
        assert!(twins.same(&format!("DROP TABLE {table}")).await);
    }
    is_whole
}

#[tokio::test]
async fn any_write_ends_as_in_sqlite_and_arrives_equal() {
    let count = sized(8, 80, 1_000);
    let mut twins = Twins::new();
    twins.same("PRAGMA foreign_keys = OFF").await;
    let mut whole = 0;
    for seed in seeds(0, count) {
        whole += u64::from(run_case(&mut twins, seed).await);
    }
    assert!(
        !expects_rare_cases() || whole >= count * 3 / 4,
        "{whole} of {count} were compared"
    );
    Cases {
        compared: whole,
        skipped: 0,
        excused: count - whole,
    }
    .require(0, 25);
}
