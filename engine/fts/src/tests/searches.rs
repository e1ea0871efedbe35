//! Generated searches: rows, scores, highlights and snippets.

use tidegate_testing::cases::Cases;
use tidegate_testing::sizes::{expects_rare_cases, repeat, seeds, sized};

use super::generate::Scenario;
use super::table::{Table, bytes};
use crate::{Content, Declaration, Detail, Hits, Query, Result, Search, Store};

const SEARCHES_PER_TABLE: usize = 250;

/// A rowid, its score, and a highlight and a snippet.
type Row = (i64, f64, String, String);

struct Case {
    query: String,
    weights: &'static [f64],
    column: i64,
    tokens: i64,
    /// Texts are compared for one row in four.
    sample: i64,
    compares_scores: bool,
    compares_texts: bool,
}

#[test]
fn searches_give_sqlites_rows_scores_and_snippets() {
    let (mut searches, mut scored, mut whole, mut rows, mut differences) = (0, 0, 0, 0, Vec::new());
    for seed in seeds(0, sized(1, 10, 200)) {
        let mut scenario = Scenario::new(seed);
        // Written by SQLite, by this crate, or by both.
        for step in 0..8 {
            scenario.step([true, false, step % 2 == 0][seed as usize / 4 % 3]);
        }
        let Scenario {
            table,
            random,
            name,
            ..
        } = &mut scenario;
        table.reconnect();
        table.db.execute_batch("BEGIN").unwrap();
        for _ in 0..SEARCHES_PER_TABLE {
            let depth = random.below(4);
            let Declaration {
                detail,
                columns,
                content,
                ..
            } = &*table.declaration;
            let query = random.query(*detail, depth);
            // Where two of these meet, SQLite can count phrases that are no part of the match (ADR 220).
            let operators = ["NEAR", " OR ", " NOT "].map(|word| usize::from(query.contains(word)));
            // It can also lose a phrase of an OR within an AND within an OR.
            let is_nested =
                query.matches(" OR ").count() > 1 && query.contains(" AND ") && query.contains('(');
            let compares_scores = operators.iter().sum::<usize>() < 2 && !is_nested;
            // Without stored positions, its snippet() fails when a term also occurs in an UNINDEXED column.
            let compares_texts = compares_scores
                && *content != Content::None
                && (*detail == Detail::Full || columns[1].indexed);
            scored += usize::from(compares_scores);
            whole += usize::from(compares_texts);
            let case = Case {
                query,
                compares_scores,
                compares_texts,
                weights: random.pick(&[&[][..], &[10.0], &[0.1, 0.0, 2.5]]),
                column: random.pick(&[-1, -1, 0, 1, 2]),
                tokens: random.pick(&[1, 2, 5, 8, 15, 64]),
                sample: random.below(4) as i64,
            };
            let expected = in_sqlite(table, &case).map_err(|error| error.to_string());
            let found = here(table, &case).map_err(|error| error.to_string());
            searches += 1;
            rows += expected.as_ref().map_or(0, Vec::len);
            if found != expected {
                let first = found
                    .iter()
                    .flatten()
                    .zip(expected.iter().flatten())
                    .find(|(a, b)| a != b);
                let counts = (
                    found.as_ref().map(Vec::len),
                    expected.as_ref().map(Vec::len),
                );
                differences.push(format!(
                    "{name}: {}: {counts:?} {first:?}, {}",
                    case.query,
                    repeat(seed)
                ));
            }
        }
    }
    println!(
        "{searches} searches, {scored} with scores, {whole} with texts too, {rows} rows, {} differences",
        differences.len()
    );
    differences.sort_by_key(String::len);
    assert!(
        differences.is_empty(),
        "{}",
        differences[..differences.len().min(20)].join("\n")
    );
    assert!(!expects_rare_cases() || rows > 10 * searches);
    // The rows of every search are compared. A search counts as skipped if its scores are not.
    Cases {
        compared: scored as u64,
        skipped: (searches - scored) as u64,
        excused: 0,
    }
    .require(35, 0);
}

#[test]
fn only_phrases_that_make_a_row_match_are_hits() {
    let mut table = Table::create(&["a"]);
    table
        .db
        .execute_batch("INSERT INTO f VALUES ('a b c d')")
        .unwrap();
    for (query, expected) in [
        ("a OR x NOT b", "[a] b c d"),
        ("a OR c NOT b", "[a] b c d"),
        ("(a OR c) AND ^a AND d OR x", "[a] b [c] [d]"),
        ("a OR c NOT x", "[a] b [c] d"),
        ("a OR NEAR(b + c d + a)", "[a] b c d"),
        ("a OR NEAR(b + c d)", "[a] [b c] [d]"),
    ] {
        let mut search = table.search(query).unwrap();
        search.next(&mut table).unwrap();
        let hits = search.hits(&mut table).unwrap();
        let marked = hits.highlight(&table.declaration.tokenizer, 0, b"a b c d", b"[", b"]");
        assert_eq!(text(marked), expected, "{query}");
    }
}

#[test]
fn seeking_in_either_direction_finds_the_rows_of_a_scan() {
    let mut scenario = Scenario::new(0);
    (0..10).for_each(|_| scenario.step(false));
    let Scenario { table, random, .. } = &mut scenario;
    table.reconnect();
    for query in ["the", "c*", "\"the a\" OR dog", "run NOT cat"] {
        let all: Vec<i64> = table.column(&format!("SELECT rowid FROM f('{query}')"));
        let mut search = table.search(query).unwrap();
        for _ in 0..50 {
            let from = random.below(220) as i64 - 30;
            let mut expected = all.iter().copied().filter(|rowid| *rowid >= from);
            assert_eq!(
                search.seek(table, from).unwrap(),
                expected.next(),
                "{query} from {from}"
            );
            assert_eq!(
                search.next(table).unwrap(),
                expected.next(),
                "{query} after {from}"
            );
        }
    }
}

fn in_sqlite(table: &Table, case: &Case) -> rusqlite::Result<Vec<Row>> {
    let Case {
        column,
        tokens,
        compares_scores,
        ..
    } = case;
    let sample = if case.compares_texts { case.sample } else { -1 };
    let weights: String = case
        .weights
        .iter()
        .map(|weight| format!(", {weight:?}"))
        .collect();
    let sql = format!(
        "SELECT rowid, iif({compares_scores}, bm25(f{weights}), 0.0),
                iif(rowid & 3 = {sample}, highlight(f, max({column}, 0), '[', ']'), ''),
                iif(rowid & 3 = {sample}, snippet(f, {column}, '[', ']', '…', {tokens}), '')
         FROM f WHERE f MATCH ?"
    );
    let mut statement = table.db.prepare(&sql)?;
    let rows = statement.query_map([&case.query], |row| {
        Ok((
            row.get(0)?,
            row.get(1)?,
            text(bytes(row.get_ref(2)?)),
            text(bytes(row.get_ref(3)?)),
        ))
    })?;
    rows.collect()
}

fn here(table: &mut Table, case: &Case) -> Result<Vec<Row>> {
    let declaration = table.declaration.clone();
    let tokenizer = &declaration.tokenizer;
    let mut query = Query::parse(&declaration, &case.query, None)?;
    if case.sample == 0 && case.column == -1 {
        // Each term then gets so little memory that prefix searches need many windows.
        query.terms = 20_000;
    }
    let mut search = Search::new(declaration.clone(), query, table)?;
    let mut rows = Vec::new();
    while let Some(rowid) = search.next(table)? {
        let mut row = (
            rowid,
            search.bm25(table, case.weights)?,
            String::new(),
            String::new(),
        );
        if !case.compares_scores {
            row.1 = 0.0;
        }
        if case.compares_texts && rowid & 3 == case.sample {
            let hits = Hits::from_bytes(&search.hits(table)?.to_bytes())?;
            let document = table.document(rowid)?.unwrap();
            let texts: Vec<_> = document.iter().map(|text| Some(&text[..])).collect();
            let column = case.column.max(0) as usize;
            row.2 = text(hits.highlight(tokenizer, column, &document[column], b"[", b"]"));
            let snippet = hits.snippet(
                tokenizer,
                case.column,
                &texts,
                b"[",
                b"]",
                "…".as_bytes(),
                case.tokens,
            )?;
            row.3 = text(snippet.unwrap());
        }
        rows.push(row);
    }
    Ok(rows)
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap()
}

#[test]
fn ranking_and_going_back_do_not_look_a_term_up_again() {
    let mut table = Table::create(&["a"]);
    let segment = "INSERT INTO f VALUES ('one two'), ('two'), ('two');";
    table.db.execute_batch(&segment.repeat(3)).unwrap();
    let mut search = table.search("one").unwrap();
    table.blocks_read = 0;
    for rowid in [7, 1, 4] {
        assert_eq!(search.seek(&mut table, rowid).unwrap(), Some(rowid));
        search.bm25(&mut table, &[]).unwrap();
    }
    // Only the totals: for the average length, and for the number of rows.
    assert_eq!(table.blocks_read, 2);
}
