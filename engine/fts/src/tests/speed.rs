//! A measurement beside FTS5, with both indexes stored in SQLite. `docs/testing.md` says how to run it.

use tidegate_testing::sizes::sized;

use super::generate::Random;
use super::table::Table;

const WORDS_PER_DOCUMENT: usize = 60;
const DOCUMENTS_PER_COMMIT: i64 = 10_000;

/// Word `n` of 65,536 occurs with a frequency of about 1/n.
fn document(random: &mut Random) -> String {
    let mut word = || {
        let magnitude = 1 << random.below(16);
        format!("w{:x} ", magnitude + random.below(magnitude))
    };
    (0..WORDS_PER_DOCUMENT).map(|_| word()).collect()
}

/// The CPU time of this thread, which other load on the machine does not change. It advances in clock ticks.
fn now() -> f64 {
    let statistics = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    statistics
        .split(' ')
        .next()
        .unwrap()
        .parse::<f64>()
        .unwrap()
        / 1e9
}

fn seconds<T>(work: impl FnOnce() -> T) -> (f64, T) {
    let start = now();
    let result = work();
    (now() - start, result)
}

/// Repeats the work for a tenth of a second.
fn average_ms<T>(mut work: impl FnMut() -> T) -> (f64, T) {
    let (start, mut runs) = (now(), 0.0);
    loop {
        let result = work();
        runs += 1.0;
        let elapsed = now() - start;
        if elapsed > 0.1 {
            return (elapsed * 1e3 / runs, result);
        }
    }
}

fn best_ten(table: &mut Table, query: &str) -> Vec<i64> {
    table.db.execute_batch("BEGIN").unwrap();
    let (mut search, mut rows) = (table.search(query).unwrap(), Vec::new());
    while let Some(rowid) = search.next(table).unwrap() {
        let score = search.bm25(table, &[]).unwrap();
        rows.insert(
            rows.partition_point(|(better, _)| *better <= score),
            (score, rowid),
        );
        rows.truncate(10);
    }
    table.db.execute_batch("COMMIT").unwrap();
    rows.iter().map(|(_, rowid)| *rowid).collect()
}

#[test]
#[ignore = "a measurement"]
fn loading_and_ranking_beside_fts5() {
    let documents = sized(10_000, 100_000, 1_000_000);
    let [mut ours, theirs] = [(); 2].map(|()| Table::create(&["a", "content=''"]));
    let (mut random, mut load) = (Random(5), [0.0; 2]);
    for first in (0..documents).step_by(DOCUMENTS_PER_COMMIT as usize) {
        let rows: Vec<_> = (first..first + DOCUMENTS_PER_COMMIT)
            .map(|rowid| (rowid, document(&mut random)))
            .collect();
        let (time, written) = seconds(|| {
            ours.write(|writer, table| {
                rows.iter()
                    .try_for_each(|(rowid, text)| writer.insert(table, *rowid, &[text]))
            })
        });
        written.unwrap();
        load[0] += time;
        let (time, ()) = seconds(|| {
            let transaction = theirs.db.unchecked_transaction().unwrap();
            let mut insert = theirs
                .db
                .prepare("INSERT INTO f(rowid, a) VALUES (?, ?)")
                .unwrap();
            rows.iter()
                .for_each(|(rowid, text)| _ = insert.execute((rowid, text)).unwrap());
            transaction.commit().unwrap();
        });
        load[1] += time;
    }
    println!("load {documents}: {:.2} s, FTS5 {:.2} s", load[0], load[1]);
    for query in [
        "wf123",
        "w123",
        "w1",
        "w1 wf123",
        "w12 OR w34",
        "\"w1 w2\"",
        "NEAR(w4 w20)",
        "w12*",
        "w2*",
    ] {
        let sql = format!("SELECT rowid FROM f('{query}') ORDER BY bm25(f), rowid LIMIT 10");
        let (here, found) = average_ms(|| best_ten(&mut ours, query));
        let (there, expected) = average_ms(|| theirs.column::<i64>(&sql));
        assert_eq!(found, expected, "{query}");
        println!("{query}: {here:.2} ms, FTS5 {there:.2} ms");
    }
    ours.check_in_sqlite().unwrap();
}
