//! Seeded tables, changes and queries.

use std::collections::BTreeMap;

use rusqlite::params_from_iter;

use super::table::Table;
use crate::{Content, Detail};

#[rustfmt::skip]
const WORDS: [&str; 32] = [
    "the", "a", "run", "Running", "runs", "cat", "cats", "catalog", "Café", "cafe", "naïve", "of",
    "connection", "connected", "über", "Übung", "x1", "42", "東京", "東京都庁", "dog", "doggy", "the",
    "relational", "relate", "happy", "happiness", "ab", "abc", "abcd", "e\u{301}cole", "z",
];

/// SplitMix64.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % bound as u64) as usize
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    /// Early words are common, and numbered ones rare.
    fn word(&mut self) -> String {
        let bound = 1 + self.below(WORDS.len());
        match self.below(12) {
            0 => format!("w{}", self.below(300)),
            _ => self.pick(&WORDS[..bound]).to_owned(),
        }
    }

    fn text(&mut self) -> String {
        let bound = self.pick(&[1, 4, 12, 12, 12, 12, 30, 100]);
        let gaps = [
            " ", " ", " ", " ", " ", " ", ", ", ". ", ":\n", "-", ".", " — ",
        ];
        (0..self.below(bound))
            .map(|_| self.word() + self.pick(&gaps))
            .collect()
    }

    fn rowid(&mut self, is_small: bool) -> i64 {
        match self.below(30) {
            _ if is_small => self.below(200) as i64,
            0 => self.pick(&[
                i64::MIN,
                i64::MIN + 1,
                -1,
                0,
                1 << 40,
                1 << 60,
                i64::MAX - 1,
                i64::MAX,
            ]),
            _ => self.below(200) as i64 - 20,
        }
    }

    pub(super) fn query(&mut self, detail: Detail, depth: usize) -> String {
        let filter = match self.below(6) {
            0 if detail != Detail::None => {
                self.pick(&["a:", "B : ", "{a c}:", "-a:", "-{b c}:", "\"c\":"])
            }
            _ => "",
        };
        match self.below(if depth == 0 { 4 } else { 9 }) {
            0 if detail == Detail::Full => {
                let phrases: Vec<_> = (0..1 + self.below(3))
                    .map(|_| self.phrase(detail))
                    .collect();
                format!(
                    "{filter}NEAR({}{})",
                    phrases.join(" "),
                    self.pick(&["", ", 0", ", 1", ",3"])
                )
            }
            1 if detail == Detail::Full && self.below(3) == 0 => {
                format!("{filter}^{}", self.phrase(detail))
            }
            0..4 => format!("{filter}{}", self.phrase(detail)),
            4 => format!("{} {}", self.query(detail, 0), self.query(detail, 0)),
            5 => format!("{filter}({})", self.query(detail, depth - 1)),
            _ => {
                let operator = self.pick(&["AND", "OR", "OR", "NOT"]);
                format!(
                    "{} {operator} {}",
                    self.query(detail, depth - 1),
                    self.query(detail, depth - 1)
                )
            }
        }
    }

    fn phrase(&mut self, detail: Detail) -> String {
        let word = self.word();
        match self.below(16) {
            0..3 => format!(
                "{}*",
                word.chars().take(1 + self.below(4)).collect::<String>()
            ),
            3 | 4 if detail == Detail::Full => format!("\"{word} {}\"", self.word()),
            5 if detail == Detail::Full => format!("{word} + {}", self.phrase(detail)),
            6 if self.below(4) == 0 => "\"\"".to_owned(),
            _ => word,
        }
    }
}

/// A table with the columns `a`, `b` and `c`, and the rows that it should have.
pub(super) struct Scenario {
    pub(super) table: Table,
    pub(super) random: Random,
    pub(super) rows: BTreeMap<i64, Vec<String>>,
    pub(super) name: String,
    has_small_rowids: bool,
}

/// A rowid with its old and new values.
type Change = (i64, Option<Vec<String>>, Option<Vec<String>>);

impl Scenario {
    pub(super) fn new(seed: u64) -> Self {
        let mut random = Random(seed);
        let tokenizers = [
            "unicode61",
            "porter",
            "trigram",
            "ascii",
            "'unicode61 remove_diacritics 0'",
        ];
        let tokenizer = format!("tokenize={}", tokenizers[seed as usize % 5]);
        let details = [
            "detail=full",
            "detail=column",
            "detail=full",
            "detail=none",
            "detail=full",
            "detail=full",
        ];
        let mut arguments = vec![
            "a",
            random.pick(&["b", "b", "b UNINDEXED"]),
            "c",
            &tokenizer,
        ];
        arguments.push(details[seed as usize % 6]);
        arguments.extend(random.pick(&[None, Some("prefix='1 3'"), Some("prefix=2")]));
        arguments.extend(random.pick(&[None, None, Some("columnsize=0")]));
        arguments.extend(random.pick(&[
            &[][..],
            &[],
            &["content=''"],
            &["content=docs", "content_rowid=id"],
        ]));
        let mut table = Table::create(&arguments);
        table.set("pgsz", random.pick(&[32, 32, 64, 200, 4050]));
        table.set("automerge", random.pick(&[0, 2, 4, 4]));
        table.set("crisismerge", random.pick(&[3, 16, 16]));
        table.set("hashsize", random.pick(&[8000, 1 << 20]));
        table.set("usermerge", 2);
        Self {
            table,
            random,
            rows: BTreeMap::new(),
            has_small_rowids: seed % 7 >= 4,
            name: format!("seed {seed}, {}", arguments.join(", ")),
        }
    }

    /// One transaction of random changes or merging, by SQLite or by this crate.
    pub(super) fn step(&mut self, in_sqlite: bool) {
        let count = self.random.pick(&[0, 1, 1, 5, 20, 40]);
        let changes: Vec<_> = (0..count).map(|_| self.change()).collect();
        let pages = self.random.pick(&[
            None,
            None,
            None,
            None,
            Some(1),
            Some(7),
            Some(-3),
            Some(-40),
        ]);
        let optimize = self.random.below(25) == 0;
        if in_sqlite {
            return self.step_in_sqlite(&changes, pages, optimize);
        }
        let written = self.table.write(|writer, table| {
            for (rowid, old, new) in &changes {
                store_content(table, *rowid, new.as_deref());
                old.iter()
                    .try_for_each(|old| writer.delete(table, *rowid, old))?;
                new.iter()
                    .try_for_each(|new| writer.insert(table, *rowid, new))?;
            }
            pages
                .into_iter()
                .try_for_each(|pages| writer.merge(table, pages))?;
            if optimize {
                writer.optimize(table)
            } else {
                Ok(())
            }
        });
        written.unwrap_or_else(|error| panic!("{}: {error}", self.name));
    }

    fn change(&mut self) -> Change {
        let rowid = self.random.rowid(self.has_small_rowids);
        let old = self.rows.remove(&rowid);
        let new = (old.is_none() || self.random.below(2) == 0)
            .then(|| (0..3).map(|_| self.random.text()).collect());
        self.rows.extend(new.clone().map(|new| (rowid, new)));
        (rowid, old, new)
    }

    fn step_in_sqlite(&mut self, changes: &[Change], pages: Option<i64>, optimize: bool) {
        self.table.reconnect();
        let table = &self.table;
        let run = |sql: &str, values: &[String]| {
            table
                .db
                .execute(sql, params_from_iter(values))
                .unwrap_or_else(|error| panic!("{}: {error}", self.name));
        };
        let is_stored = table.declaration.content == Content::Stored;
        run("BEGIN", &[]);
        for (rowid, old, new) in changes {
            match old {
                Some(_) if is_stored => run(&format!("DELETE FROM f WHERE rowid = {rowid}"), &[]),
                Some(old) => run(
                    &format!(
                        "INSERT INTO f(f, rowid, a, b, c) VALUES ('delete', {rowid}, ?, ?, ?)"
                    ),
                    old,
                ),
                None => {}
            }
            if let Some(new) = new {
                run(
                    &format!("INSERT INTO f(rowid, a, b, c) VALUES ({rowid}, ?, ?, ?)"),
                    new,
                );
            }
            store_content(table, *rowid, new.as_deref());
        }
        run("COMMIT", &[]);
        if let Some(pages) = pages {
            run(
                &format!("INSERT INTO f(f, rank) VALUES ('merge', {pages})"),
                &[],
            );
        }
        if optimize {
            run("INSERT INTO f(f) VALUES ('optimize')", &[]);
        }
    }
}

fn store_content(table: &Table, rowid: i64, texts: Option<&[String]>) {
    match texts {
        Some(texts) => table.put_content(rowid, texts),
        None => {
            _ = table
                .db
                .execute(
                    &format!("DELETE FROM {} WHERE id = ?", table.content()),
                    [rowid],
                )
                .unwrap()
        }
    }
}
