//! Damaged indexes give errors or wrong rows, but no panic and no endless loop.

use rusqlite::params;
use tidegate_testing::sizes::{expects_rare_cases, first_seed, seeds, sized};

use super::generate::{Random, Scenario};
use super::table::Table;
use crate::{Check, Error, Hits, Result, Store, Tokenizer};

fn mutate(random: &mut Random, block: &mut Vec<u8>) {
    let at = random.below(block.len() + 1);
    match random.below(6) {
        0 => block.truncate(at),
        1 => drop(block.splice(at..at, vec![0xff; 1 + random.below(10)])),
        2 => drop(block.splice(at..at, [0x87, 0xff, 0xff, 0xff, 0x7f])),
        _ if at == block.len() => block.push(random.below(256) as u8),
        3 => block[at] = random.pick(&[0, 1, 2, 4, 0x7f, 0x80]),
        _ => block[at] ^= 1 << random.below(8),
    }
}

fn damage(table: &mut Table, random: &mut Random) {
    let ids: Vec<i64> = table.column("SELECT id FROM f_data");
    let id = match random.below(8) {
        0 => random.pick(&[1, 10, 10]),
        _ => random.pick(&ids),
    };
    let mut block = table.block(id).unwrap().unwrap_or_default();
    mutate(random, &mut block);
    let change = random.pick(&[-2, 1, 2, 1 << 31, i64::MIN]);
    match random.below(12) {
        0 => table.db.execute("DELETE FROM f_data WHERE id = ?", [id]),
        1 => table.db.execute(
            "UPDATE f_idx SET pgno = pgno + ? WHERE pgno % 5 = 1",
            [change],
        ),
        _ => table
            .db
            .execute("REPLACE INTO f_data VALUES (?, ?)", params![id, block]),
    }
    .unwrap();
}

fn read_everything(table: &mut Table, query: &str) -> Result<()> {
    let tokenizer = table.declaration.tokenizer.clone();
    let mut search = table.search(query)?;
    while search.next(table)?.is_some() {
        search.bm25(table, &[])?;
        search.hits(table)?.snippet(
            &tokenizer,
            -1,
            &[Some(&b"a b. c"[..]); 3],
            b"[",
            b"]",
            b"",
            2,
        )?;
    }
    Ok(())
}

#[test]
fn no_damage_makes_reading_checking_or_merging_panic() {
    let (mut trials, mut detected) = (0, 0);
    for seed in seeds(0, sized(1, 6, 100)) {
        let mut scenario = Scenario::new(seed);
        while scenario.rows.len() < 6 {
            scenario.step(false);
        }
        let Scenario { table, random, .. } = &mut scenario;
        let declaration = table.declaration.clone();
        for _ in 0..30 {
            table.db.execute_batch("BEGIN").unwrap();
            (0..1 + random.below(3)).for_each(|_| damage(table, random));
            for query in [
                "the OR a* OR c* OR r* OR w*",
                &random.query(declaration.detail, 2),
            ] {
                _ = read_everything(table, query);
            }
            trials += 1;
            detected += usize::from(matches!(
                Check::new(&declaration).finish(table, false),
                Err(Error::Corrupt(_))
            ));
            _ = table.write(|writer, table| {
                writer.insert(table, 1, &["the", "a", "cat"])?;
                writer.merge(table, -2)?;
                writer.optimize(table)
            });
            table.db.execute_batch("ROLLBACK").unwrap();
        }
    }
    println!("{detected} of {trials} damaged indexes detected without their content");
    assert!(!expects_rare_cases() || detected > trials / 2);
}

#[test]
fn arbitrary_hits_and_arguments_never_panic() {
    let tokenizers = ["unicode61", "trigram"].map(|name| Tokenizer::parse(&[name]).unwrap());
    let (mut random, text) = (
        Random(first_seed(4)),
        "One two. Three: four five é".as_bytes(),
    );
    let numbers = [i64::MIN, -1, 0, 1, 3, i64::MAX];
    let mut decoded = 0;
    for _ in 0..sized(300, 3_000, 300_000) {
        let mut bytes = vec![0, 1, 0, 2, 2, 1, 1, 4, 0, 3];
        (0..random.below(3)).for_each(|_| mutate(&mut random, &mut bytes));
        let Ok(hits) = Hits::from_bytes(&bytes) else {
            continue;
        };
        let tokenizer = &tokenizers[random.below(2)];
        assert_eq!(hits.highlight(tokenizer, 0, text, b"", b""), text);
        _ = hits.snippet(
            tokenizer,
            random.pick(&numbers),
            &[Some(text), None],
            b"[",
            b"]",
            b"",
            random.pick(&numbers),
        );
        decoded += 1;
    }
    assert!(decoded > 100);
}
