//! Makes a script as small as it can be while it still shows its difference.
//!
//! No grammar is needed: any run of words is tried without, and SQLite, which is asked first, throws
//! out in microseconds what is no SQL any more. Tables lose rows and columns whole, which words alone
//! could not do, because a column stands in several places.

use std::time::{Duration, Instant};

use crate::script::{Question, Script};
use crate::words::{join, words};

/// Tries to make it smaller, at most for this long. `shows` says whether a script still differs.
pub fn shrink(script: Script, time: Duration, shows: &mut dyn FnMut(&Script) -> bool) -> Script {
    let mut shrinker = Shrinker {
        best: script,
        until: Instant::now() + time,
        shows,
    };
    loop {
        let before = shrinker.best.clone();
        shrinker.question();
        shrinker.drop_objects();
        shrinker.drop_rows();
        shrinker.drop_columns();
        shrinker.shorten_objects();
        shrinker.plain_values();
        if shrinker.best == before || shrinker.is_late() {
            return shrinker.best;
        }
    }
}

struct Shrinker<'s> {
    best: Script,
    until: Instant,
    shows: &'s mut dyn FnMut(&Script) -> bool,
}

impl Shrinker<'_> {
    fn is_late(&self) -> bool {
        Instant::now() > self.until
    }

    /// Keeps the changed script if it still differs.
    fn try_with(&mut self, change: impl FnOnce(&mut Script)) -> bool {
        if self.is_late() {
            return false;
        }
        let mut smaller = self.best.clone();
        change(&mut smaller);
        let is_good =
            smaller != self.best && !smaller.question.sql.is_empty() && (self.shows)(&smaller);
        if is_good {
            self.best = smaller;
        }
        is_good
    }

    fn question(&mut self) {
        self.try_with(|script| script.question.is_bound = false);
        self.shorten(|script| &mut script.question.sql);
    }

    /// Leaves out runs of words, long ones first, then puts simple words for groups.
    fn shorten(&mut self, text: impl Fn(&mut Script) -> &mut String) {
        let mut present = words(text(&mut self.best.clone()));
        let mut len = present.len();
        while len > 0 {
            let mut at = 0;
            while at + len <= present.len() {
                let is_whole = is_balanced(&present[at..at + len]);
                let shorter = || [&present[..at], &present[at + len..]].concat();
                if is_whole && self.try_with(|script| *text(script) = join(&shorter())) {
                    present = shorter();
                } else {
                    at += 1;
                }
            }
            // Every length would be tried of a long statement for minutes.
            let next = if len > 12 { len * 3 / 4 } else { len - 1 };
            len = next.min(present.len());
        }
        self.simplify(&mut present, &text);
    }

    fn simplify(&mut self, present: &mut Vec<String>, text: &impl Fn(&mut Script) -> &mut String) {
        let mut at = 0;
        while at < present.len() {
            let longest = (present.len() - at).min(40);
            for len in (2..=longest).rev() {
                if !is_balanced(&present[at..at + len]) {
                    continue;
                }
                let simple = ["1", "NULL"].iter().find_map(|word| {
                    let word = [(*word).to_owned()];
                    let next = [&present[..at], &word, &present[at + len..]].concat();
                    let is_good = self.try_with(|script| *text(script) = join(&next));
                    is_good.then_some(next)
                });
                if let Some(next) = simple {
                    *present = next;
                    break;
                }
            }
            at += 1;
        }
    }

    fn drop_objects(&mut self) {
        for at in (0..self.best.setup.after.len()).rev() {
            self.try_with(|script| drop(script.setup.after.remove(at)));
        }
        for at in (0..self.best.setup.tables.len()).rev() {
            self.try_with(|script| drop(script.setup.tables.remove(at)));
        }
    }

    fn drop_rows(&mut self) {
        for table in 0..self.best.setup.tables.len() {
            let mut len = self.best.setup.tables[table].rows.len();
            while len > 0 {
                let mut end = self.best.setup.tables[table].rows.len();
                while end >= len {
                    self.try_with(|script| {
                        script.setup.tables[table].rows.drain(end - len..end);
                    });
                    end -= len;
                }
                len /= 2;
            }
        }
    }

    fn drop_columns(&mut self) {
        for table in 0..self.best.setup.tables.len() {
            self.try_with(|script| script.setup.tables[table].rules.clear());
            for column in (0..self.best.setup.tables[table].columns.len()).rev() {
                self.try_with(|script| {
                    let table = &mut script.setup.tables[table];
                    table.columns.remove(column);
                    for row in &mut table.rows {
                        row.remove(column);
                    }
                });
            }
            for column in 0..self.best.setup.tables[table].columns.len() {
                self.shorten(|script| &mut script.setup.tables[table].columns[column].1);
            }
        }
    }

    fn shorten_objects(&mut self) {
        for at in 0..self.best.setup.after.len() {
            self.try_with(|script| script.setup.after[at].is_bound = false);
            self.shorten(|script| {
                let Question { sql, .. } = &mut script.setup.after[at];
                sql
            });
        }
    }

    fn plain_values(&mut self) {
        for table in 0..self.best.setup.tables.len() {
            for row in 0..self.best.setup.tables[table].rows.len() {
                for at in 0..self.best.setup.tables[table].columns.len() {
                    for plain in ["NULL", "1"] {
                        let present = &self.best.setup.tables[table].rows[row][at];
                        if present == "NULL" || present == plain {
                            break;
                        }
                        let set = |script: &mut Script| {
                            script.setup.tables[table].rows[row][at] = plain.to_owned();
                        };
                        if self.try_with(set) {
                            break;
                        }
                    }
                }
            }
        }
    }
}

/// No bracket and no CASE is opened or closed by half.
fn is_balanced(words: &[String]) -> bool {
    let mut open = Vec::new();
    for word in words {
        match &**word {
            "(" => open.push(")"),
            "CASE" => open.push("END"),
            ")" | "END" if open.pop() != Some(&**word) => return false,
            _ => {}
        }
    }
    open.is_empty()
}
