//! Generated histories for the shortcuts of the apply: rows that are changed in place, and the kept list of counters.

use std::hash::{DefaultHasher, Hash, Hasher};

use tidegate_engine::testing::{Copies, Primary, Replica, differences};
use tidegate_testing::sizes::{seeds, sized};

use crate::Bench;

struct Draw(DefaultHasher);

impl Draw {
    fn new(seed: u64) -> Self {
        let mut hasher = DefaultHasher::new();
        seed.hash(&mut hasher);
        Self(hasher)
    }

    fn below(&mut self, end: usize) -> usize {
        end.hash(&mut self.0);
        (self.0.finish() % end as u64) as usize
    }

    fn among<'a>(&mut self, all: &[&'a str]) -> &'a str {
        all[self.below(all.len())]
    }
}

const COLUMNS: [&str; 5] = ["a", "b", "c", "d", "\"E e\""];

fn index(draw: &mut Draw, number: usize) -> String {
    let [x, y] = [(); 2].map(|()| draw.among(&COLUMNS));
    let (unique, terms) = match draw.below(9) {
        0 => ("", format!("({x}, {y} DESC)")),
        1 => ("", format!("(lower({x}))")),
        2 => ("", format!("({x}) WHERE {y} % 3 = 0")),
        3 => ("", format!("(made, {x})")),
        4 => ("", format!("({x} COLLATE NOCASE)")),
        5 => ("UNIQUE", format!("({x})")),
        6 => ("UNIQUE", format!("(upper({x}))")),
        7 => ("UNIQUE", format!("({x}) WHERE t.{y} % 2 = 0")),
        _ => ("UNIQUE", "(made)".to_owned()),
    };
    format!("CREATE {unique} INDEX i{number} ON t {terms}")
}

/// Returns the statements of one transaction. The first form swaps values, which no UPDATE of single rows can repeat.
fn change(draw: &mut Draw) -> Vec<String> {
    let [x, y] = [(); 2].map(|()| draw.among(&COLUMNS));
    let (first, count) = (draw.below(200), [1, 2, 5, 120][draw.below(4)]);
    let rows = format!("id BETWEEN {first} AND {}", first + count);
    match draw.below(6) {
        0 | 1 => vec![
            format!("UPDATE t SET {x} = -{x} WHERE {rows}"),
            format!("UPDATE t SET {x} = {} - id WHERE {rows}", 2 * first + count),
        ],
        2 => vec![format!(
            "UPDATE t SET {x} = {x} + 1001, {y} = {y} WHERE {rows}"
        )],
        3 => vec![format!(
            "UPDATE t SET {x} = 'Text ' || id, {y} = NULL WHERE {rows}"
        )],
        4 => vec![format!("UPDATE t SET {x} = id + 0.0 WHERE {rows}")],
        _ => vec![
            format!("DELETE FROM t WHERE id = {first}"),
            format!(
                "INSERT INTO t(id, {x}) VALUES ({}, {first})",
                first + 300 * draw.below(2)
            ),
        ],
    }
}

#[test]
fn every_index_fits_its_table_after_changes_in_place() {
    let mut committed = 0;
    for seed in seeds(98, sized(12, 40, 400)) {
        let mut draw = Draw::new(seed);
        let made = draw.among(&COLUMNS);
        let mut bench = Bench::with(&format!(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a, made AS ({made} || 'x'), b INT, c TEXT, d REAL, \"E e\")
             INSERT INTO t SELECT value, value, value, value, value, value FROM generate_series(1, 250)"
        ));
        for number in 0..1 + draw.below(4) {
            bench.run(&index(&mut draw, number));
        }
        let primary = &mut bench.pair.primary;
        let mut copies = Copies::of(&primary.store, bench.dir.path()).unwrap();
        for _ in 0..25 {
            let statements = change(&mut draw);
            let all =
                |it: &mut Primary| statements.iter().try_for_each(|sql| it.run(sql).map(drop));
            match primary.transaction(all) {
                Ok(()) => committed += 1,
                Err(error) => assert!(error.to_string().contains("UNIQUE"), "{error}"),
            }
            if draw.below(3) > 0 {
                copies.compare(&primary.store).unwrap();
            }
        }
        copies.check(&primary.store).unwrap();
    }
    assert!(committed > 200, "{committed}");
}

/// Enough tables for several pages of counters.
const TABLES: usize = 90;

fn table(number: usize) -> String {
    format!(
        "a_table_whose_name_fills_the_pages_of_sqlite_sequence_{}",
        number * 37 % 101
    )
}

fn count_somewhere(draw: &mut Draw, primary: &mut Primary) {
    let name = table(TABLES - 1 - [draw.below(2), draw.below(TABLES)][draw.below(4) / 3]);
    let large = 1_i64 << draw.below(40);
    let script = match draw.below(16) {
        0 => format!("INSERT OR IGNORE INTO {name}(v) VALUES (0), (0)"),
        1 => format!(
            "INSERT INTO {name} VALUES ({large} + (SELECT coalesce(max(id), 0) FROM {name}), NULL)"
        ),
        2 => format!("INSERT INTO {name}(v) VALUES (NULL)\nDELETE FROM {name}"),
        3 => format!("UPDATE {name} SET id = id + {large} WHERE id = (SELECT max(id) FROM {name})"),
        4 => format!("BEGIN\nINSERT INTO {name}(v) VALUES (NULL)\nROLLBACK"),
        5 => format!(
            "DROP TABLE {name}\nCREATE TABLE {name}(id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE)"
        ),
        // A counter moves without a row in the log, so a row of another table follows.
        6 => {
            let value = draw.among(&["seq + 500", "seq + 500", "CAST(seq AS TEXT)", "0 + seq"]);
            format!(
                "UPDATE sqlite_sequence SET seq = {value} WHERE name = '{name}'\nINSERT INTO plain VALUES (1)"
            )
        }
        _ => format!("INSERT INTO {name}(v) VALUES (NULL)"),
    };
    primary.script(&script).unwrap();
    // A counter that is a text leaves all of them to a query, until it is a number again.
    if draw.below(4) == 0 {
        primary.run(AS_NUMBERS).unwrap();
    }
    primary.run("INSERT INTO plain VALUES (2)").unwrap();
}

const AS_NUMBERS: &str = "UPDATE sqlite_sequence SET seq = 0 + seq WHERE typeof(seq) = 'text'";

/// A replica moves a counter only after many rows, between which its list of counters must stay.
fn count_calmly(primary: &mut Primary) {
    let insert = format!("INSERT INTO {}(v) VALUES (NULL)", table(TABLES - 1));
    primary.script(&format!("{AS_NUMBERS}\n{insert}")).unwrap();
}

#[test]
fn counters_are_equal_after_each_batch_a_failover_and_a_restore() {
    for seed in seeds(98, sized(1, 2, 20)) {
        let mut draw = Draw::new(seed);
        let Bench { pair, dir } = Bench::with("CREATE TABLE plain(v)");
        let (mut primary, mut replica) = (pair.primary, pair.replica);
        let create = |it: &mut Primary| {
            (0..TABLES).map(table).try_for_each(|name| {
                it.script(&format!(
                    "CREATE TABLE {name}(id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE)
                     INSERT INTO {name}(v) VALUES (0)"
                ))
            })
        };
        primary.transaction(create).unwrap();
        let mut copies = Copies::of(&primary.store, dir.path()).unwrap();
        let mut has_moved = false;
        for term in 0..2 {
            for step in 0..150 {
                match step {
                    30..70 | 110.. => count_calmly(&mut primary),
                    _ => count_somewhere(&mut draw, &mut primary),
                }
                if draw.below(4) > 0 {
                    replica.follow(&primary.store).unwrap();
                    assert_eq!(counters(&replica), counters_of(&mut primary));
                }
            }
            replica.follow(&primary.store).unwrap();
            assert_eq!(
                differences(&primary.store, &replica.store).unwrap(),
                [""; 0]
            );
            if term == 0 {
                copies.check(&primary.store).unwrap();
            }
            let former = primary.into_store();
            primary = replica.promote(&format!("primary-{term}")).unwrap();
            replica = Replica::of_store(former).unwrap();
            let moved = primary.rows("SELECT 1 FROM sqlite_sequence WHERE rowid < 1");
            has_moved |= !moved.unwrap().is_empty();
        }
        assert!(has_moved, "no counter was moved to the front");
    }
}

const COUNTERS: &str =
    "SELECT name, seq FROM sqlite_sequence WHERE name LIKE 'a_table%' ORDER BY name";

fn counters(replica: &Replica) -> Vec<Vec<tidegate_engine::Value>> {
    (replica.store.reader().unwrap().query_all(COUNTERS, &[])).unwrap()
}

fn counters_of(primary: &mut Primary) -> Vec<Vec<tidegate_engine::Value>> {
    primary.rows(COUNTERS).unwrap()
}
