//! Indexes that SQLite and this crate write in turns.

use tidegate_testing::sizes::{expects_rare_cases, seeds, sized};

use super::generate::Scenario;
use super::table::Table;
use crate::index::structure::Structure;
use crate::{Error, Store, initial_blocks};

#[test]
fn both_sides_accept_what_either_wrote_and_resume_its_merges() {
    // Unfinished merges that were handed over, by who left them.
    let mut handed_over = [0, 0];
    for seed in seeds(0, sized(1, 6, 100)) {
        let mut scenario = Scenario::new(seed);
        let mut previous = false;
        for step in 0..24 {
            let in_sqlite = scenario.random.below(3) == 0;
            let structure = Structure::load(&mut scenario.table).unwrap();
            if in_sqlite != previous && structure.levels.iter().any(|level| level.merging > 0) {
                handed_over[usize::from(previous)] += 1;
            }
            previous = in_sqlite;
            scenario.step(in_sqlite);
            let Scenario { table, name, .. } = &mut scenario;
            if step % 4 == 3 {
                table
                    .check_in_sqlite()
                    .unwrap_or_else(|error| panic!("{name}, step {step}: {error}"));
                table
                    .check()
                    .unwrap_or_else(|error| panic!("{name}, step {step}: {error}"));
            }
        }
    }
    println!("unfinished merges handed to SQLite and taken from it: {handed_over:?}");
    assert!(!expects_rare_cases() || handed_over.iter().all(|count| *count > 0));
}

fn load(table: &mut Table, rowids: std::ops::Range<i64>, text: impl Fn(i64) -> String) {
    let loaded = table.write(|writer, table| {
        rowids.into_iter().try_for_each(|rowid| {
            table.put_content(rowid, &[text(rowid)]);
            writer.insert(table, rowid, &[text(rowid)])
        })
    });
    loaded.unwrap();
}

#[test]
fn a_new_table_has_the_blocks_that_sqlite_gives_it() {
    let mut table = Table::create(&["a"]);
    for (id, block) in initial_blocks() {
        assert_eq!(table.block(id).unwrap(), Some(block));
    }
}

#[test]
fn small_commits_keep_the_segments_few_and_never_rewrite_a_large_one() {
    let mut table = Table::create(&["a"]);
    table.set("pgsz", 100);
    load(&mut table, 0..6000, |rowid| {
        format!("common w{rowid} v{rowid}")
    });
    let large = table.blocks_written;
    for rowid in 6000..6600 {
        table.blocks_written = 0;
        load(&mut table, rowid..rowid + 1, |rowid| {
            format!("common w{rowid}")
        });
        assert!(
            table.blocks_written < large / 8,
            "{} of {large}",
            table.blocks_written
        );
        assert!(Structure::load(&mut table).unwrap().segments().count() < 32);
    }
    table.check_in_sqlite().unwrap();
}

#[test]
fn a_rare_term_skips_the_leaves_of_a_common_one() {
    let mut table = Table::create(&["a"]);
    table.set("pgsz", 32);
    load(&mut table, 0..8000, |rowid| {
        if rowid == 7900 {
            "common rare"
        } else {
            "common"
        }
        .to_owned()
    });
    table.check_in_sqlite().unwrap();
    let leaves = table.blocks_written;
    table.blocks_read = 0;
    assert_eq!(
        table
            .search("common rare")
            .unwrap()
            .next(&mut table)
            .unwrap(),
        Some(7900)
    );
    assert!(
        table.blocks_read < leaves / 10,
        "{} of {leaves}",
        table.blocks_read
    );
    // SQLite descends through all heights of the doclist index.
    for rowid in (0..8000).step_by(97) {
        for order in ["", "DESC"] {
            let sql = format!(
                "SELECT rowid FROM f('common') WHERE rowid = {rowid} ORDER BY rowid {order}"
            );
            assert_eq!(table.column::<i64>(&sql), [rowid]);
        }
    }
}

#[test]
fn optimize_leaves_nothing_of_deleted_rows() {
    let mut table = Table::create(&["a", "content=''"]);
    load(&mut table, 0..100, |rowid| format!("w{rowid}"));
    let deleted = table.write(|writer, table| {
        (0..100).try_for_each(|rowid| writer.delete(table, rowid, &[format!("w{rowid}")]))?;
        writer.optimize(table)
    });
    deleted.unwrap();
    assert_eq!(
        table.column::<i64>("SELECT id FROM f_data UNION ALL SELECT segid FROM f_idx"),
        [1, 10]
    );
    let again = table.write(|writer, table| writer.delete(table, 1, &["w1"]));
    assert!(matches!(again, Err(Error::Corrupt(_))));
}

#[test]
fn the_longest_terms_fit_the_largest_pages() {
    let mut table = Table::create(&["a"]);
    table.set("pgsz", 65_536);
    load(&mut table, 0..8, |rowid| {
        format!("{rowid}{}", "x".repeat(15_000 + 4000 * rowid as usize))
    });
    table.check_in_sqlite().unwrap();
    table.check().unwrap();
}

#[test]
fn the_check_finds_changed_content_and_a_rebuild_repairs_even_a_damaged_index() {
    let mut table = Table::create(&["a"]);
    load(&mut table, 0..10, |_| "one two".to_owned());
    table.put_content(3, &["two one".to_owned()]);
    assert!(matches!(table.check(), Err(Error::Corrupt(_))));
    table
        .db
        .execute_batch("UPDATE f_data SET block = x'ff'")
        .unwrap();
    let rebuilt = table.write(|writer, table| {
        writer.delete_all(table)?;
        (0..10).try_for_each(|rowid| {
            let texts = table.document(rowid)?.unwrap();
            writer.insert(table, rowid, &texts)
        })
    });
    rebuilt.unwrap();
    table.check().unwrap();
    table.check_in_sqlite().unwrap();
}
