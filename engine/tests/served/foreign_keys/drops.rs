//! Made-up families of tables, of which some are dropped. SQLite shows which tables each DROP TABLE changes.

use std::collections::BTreeMap;

use tidegate_engine::ErrorCode;
use tidegate_engine::Value;
use tidegate_engine::locking::Isolation;
use tidegate_testing::sizes::{expects_rare_cases, seeds, sized};

use super::Twins;
use super::rng::Rng;
use crate::support::{Node, code, integer, ok, run};

const TABLES: [&str; 5] = ["t0", "t1", "t2", "t3", "audit"];
const ACTIONS: [&str; 4] = ["CASCADE", "CASCADE", "SET NULL", "SET DEFAULT"];

/// The rows of each table that exists.
type Rows = BTreeMap<&'static str, Vec<Vec<Value>>>;

struct Case {
    /// The session has said `PRAGMA foreign_keys = ON`.
    has_asked: bool,
    /// The statements that begin and end the transaction. Without them, one table is dropped.
    frame: Option<(&'static str, &'static str)>,
    /// The transaction says `PRAGMA foreign_keys = OFF`.
    spares: bool,
    /// Each dropped table, and whether it is created again.
    drops: Vec<(&'static str, bool)>,
}

impl Case {
    fn new(rng: &mut Rng) -> Self {
        let frames = [
            None,
            None,
            Some(("BEGIN", "COMMIT")),
            Some(("SAVEPOINT whole", "RELEASE whole")),
            Some((Isolation::Serializable.begin_sql(), "COMMIT")),
            Some((Isolation::ReadCommitted.begin_sql(), "COMMIT")),
        ];
        let frame = frames[rng.below(frames.len())];
        let spares = frame.is_some() && rng.chance(25);
        let mut tables = TABLES[..4 + usize::from(rng.chance(30))].to_vec();
        if rng.chance(60) {
            rng.shuffle(&mut tables);
        }
        tables.truncate(frame.map_or(1, |_| 1 + rng.below(5)));
        let is_replaced = |table: &str| table != "audit" && frame.is_some() && !spares;
        let drops = tables
            .into_iter()
            .map(|table| (table, is_replaced(table) && rng.chance(25)));
        Self {
            drops: drops.collect(),
            has_asked: rng.chance(35),
            frame,
            spares,
        }
    }

    /// Each table refers to an earlier one, and some also to themselves. Triggers write to `audit`.
    fn setup(&self, rng: &mut Rng) -> Vec<String> {
        let mut all = vec!["CREATE TABLE audit(id)".to_owned()];
        for (at, table) in TABLES[..4].iter().enumerate() {
            let key = |parent, action| format!(" REFERENCES {parent} ON DELETE {action}");
            let (mut up, mut own) = (String::new(), String::new());
            if at > 0 {
                up = key(TABLES[rng.below(at)], rng.pick(&ACTIONS));
            }
            if rng.chance(20) {
                own = key(*table, rng.pick(&ACTIONS));
            }
            all.push(format!(
                "CREATE TABLE {table}(id INTEGER PRIMARY KEY, up INT{up}, own INT{own})"
            ));
            let is_detached = rng.chance(25);
            for id in 1..=3 {
                let up = match is_detached || rng.chance(30) {
                    true => "NULL".to_owned(),
                    false => (1 + rng.below(3)).to_string(),
                };
                all.push(format!("INSERT INTO {table} VALUES ({id}, {up}, NULL)"));
            }
            if !own.is_empty() {
                all.push(format!("UPDATE {table} SET own = 1 WHERE id = 3"));
            }
            // A spared table that is dropped too never sees the actions, and a trigger fails without its table.
            let (_, earlier) = self.drops.split_last().unwrap();
            let keeps_audit = earlier.iter().all(|(table, _)| *table != "audit");
            if !self.spares && keeps_audit && rng.chance(25) {
                let event = rng.pick(&["DELETE", "UPDATE"]);
                all.push(format!(
                    "CREATE TRIGGER {table}_seen AFTER {event} ON {table} BEGIN INSERT INTO audit VALUES (old.id); END"
                ));
            }
        }
        all
    }

    /// Runs the case in SQLite. Returns its statements, and true if they must be refused. SQLite cannot run an action on a
    /// table whose other parent is gone, and then there is nothing to compare with.
    fn in_sqlite(&self, twins: &Twins) -> Option<(Vec<String>, bool)> {
        let (mut steps, mut is_refused) = (Vec::new(), false);
        let mut tell = |sql: String| {
            if let Err(error) = twins.ask_sqlite(&sql) {
                assert!(
                    error.to_string().contains("no such table"),
                    "{sql}: {error}"
                );
                return None;
            }
            steps.push(sql);
            Some(())
        };
        for (at, &(table, is_replaced)) in self.drops.iter().enumerate() {
            let before = rows_in_sqlite(twins);
            tell(format!("DROP TABLE {table}"))?;
            let survives = |other: &str| self.drops[at..].iter().all(|it| it.0 != other);
            let harms = (rows_in_sqlite(twins).iter())
                .any(|(other, rows)| survives(other) && before[other] != *rows);
            is_refused |= harms && (is_replaced || !self.has_asked);
            if is_replaced {
                tell(format!("CREATE TABLE {table}(id INTEGER PRIMARY KEY)"))?;
            }
        }
        Some((steps, is_refused))
    }
}

fn rows_in_sqlite(twins: &Twins) -> Rows {
    let read = |table| {
        let rows = twins.ask_sqlite(&format!("SELECT * FROM {table} ORDER BY rowid"));
        Some((table, rows.ok()?))
    };
    TABLES.into_iter().filter_map(read).collect()
}

/// Begins the transaction, and has it suspended and replayed after a DROP TABLE was taken back or before any.
async fn begin(twins: &mut Twins, rng: &mut Rng, case: &Case, begin: &str) {
    ok(&mut twins.session, begin).await;
    if case.spares {
        ok(&mut twins.session, "PRAGMA foreign_keys = OFF").await;
    }
    // Inside a transaction, this asks for nothing.
    if rng.chance(20) {
        ok(&mut twins.session, "PRAGMA foreign_keys = ON").await;
    }
    if rng.chance(30) {
        ok(&mut twins.session, "UPDATE mine SET n = n").await;
        ok(&mut twins.node.session(), "UPDATE theirs SET n = n").await;
    }
    if rng.chance(30) {
        let undone = rng.pick(&TABLES[..4]);
        let script = format!("SAVEPOINT s; DROP TABLE {undone}; ROLLBACK TO s");
        twins.session.execute_script(&script).await.unwrap();
    }
}

/// True if the case was refused.
async fn run_case(twins: &mut Twins, seed: u64) -> bool {
    let rng = &mut Rng::new(seed);
    let case = Case::new(rng);
    twins.session = twins.node.session();
    twins.said = vec![format!("-- seed {seed}")];
    twins.ask_sqlite("PRAGMA foreign_keys = ON").unwrap();
    if case.has_asked {
        twins.same("PRAGMA foreign_keys = ON").await;
    }
    for sql in case.setup(rng) {
        assert!(twins.same(&sql).await, "{sql}");
    }
    twins.ask_sqlite("BEGIN").unwrap();
    let Some((mut steps, is_refused)) = case.in_sqlite(twins) else {
        twins.ask_sqlite("ROLLBACK").unwrap();
        clear(twins).await;
        return false;
    };
    let end = if is_refused { "ROLLBACK" } else { "COMMIT" };
    twins.ask_sqlite(end).unwrap();
    if let Some((first, last)) = case.frame {
        begin(twins, rng, &case, first).await;
        twins
            .said
            .push(format!("{first} -- spares: {}", case.spares));
        steps.push(last.to_owned());
    }
    twins.said.extend(steps.clone());
    let story = twins.said.join(";\n");
    let (last, earlier) = steps.split_last().unwrap();
    for sql in earlier {
        run(&mut twins.session, sql).await.expect(&story);
    }
    match run(&mut twins.session, last).await {
        Ok(_) => assert!(!is_refused, "{story}"),
        Err(error) => {
            let is_told =
                error.code() == ErrorCode::ForeignKey && error.to_string().contains("lose data");
            assert!(is_refused && is_told, "{story}\n{error}");
        }
    }
    assert!(twins.session.is_autocommit(), "{story}");
    twins.same_tables().await;
    let found = twins.copies.check(twins.node.engine.store());
    assert!(found.is_ok(), "{found:?}\n{story}");
    clear(twins).await;
    is_refused
}

async fn clear(twins: &mut Twins) {
    twins.same("PRAGMA foreign_keys = OFF").await;
    for table in TABLES {
        assert!(twins.same(&format!("DROP TABLE IF EXISTS {table}")).await);
    }
}

#[tokio::test]
async fn a_drop_is_refused_exactly_if_it_changes_a_surviving_table_unasked() {
    let count = sized(40, 300, 3_000);
    let mut twins = Twins::new();
    for table in ["mine", "theirs"] {
        let script = format!("CREATE TABLE {table}(n)\nINSERT INTO {table} VALUES (1)");
        twins.script(&script).await;
    }
    let mut refused = 0;
    for seed in seeds(0, count) {
        refused += u64::from(run_case(&mut twins, seed).await);
    }
    assert!(
        !expects_rare_cases() || (count / 8..count * 7 / 8).contains(&refused),
        "{refused} of {count} were refused"
    );
}

#[tokio::test]
async fn a_cascade_that_was_asked_for_spares_the_rows_under_restrict() {
    let node = Node::start();
    let mut session = node.session();
    for sql in [
        "PRAGMA foreign_keys = ON",
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(b REFERENCES p ON DELETE CASCADE, a REFERENCES p ON DELETE RESTRICT)",
        "INSERT INTO p VALUES (1)",
        "INSERT INTO c VALUES (1, 1)",
    ] {
        ok(&mut session, sql).await;
    }
    assert_eq!(
        code(&run(&mut session, "DROP TABLE p").await),
        ErrorCode::ForeignKey
    );
    ok(&mut session, "UPDATE c SET a = NULL").await;
    ok(&mut session, "DROP TABLE p").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM c").await, 0);
}
