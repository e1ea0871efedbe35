//! The primary remembers for each database the last order that had nothing left to do. While the database's mark stays,
//! that order gets the same answer, and opens nothing.

use std::collections::HashMap;

use parking_lot::Mutex;
use serde_json::json;
use tidegate_databases::bodies::Migrated;
use tidegate_databases::ledger::Mark;
use tidegate_databases::{Database, Id};

/// With so many entries the memory starts anew, because those of dropped databases stay.
const DATABASES_MAX: usize = 100_000;
const ANSWER_BYTES_MAX: usize = 512;

#[derive(Default)]
pub(super) struct Finished(Mutex<HashMap<Id, Entry>>);

struct Entry {
    /// This is the hash of the order's bytes.
    order: u128,
    at: Mark,
    answer: Box<str>,
}

impl Finished {
    /// Returns the answer to this order, if it is still true.
    pub async fn answer(&self, database: &Database, order: u128) -> Option<Migrated> {
        let (at, answer) = {
            let all = self.0.lock();
            let entry = all.get(&database.id).filter(|it| it.order == order)?;
            (entry.at, serde_json::from_str(&entry.answer).ok()?)
        };
        (database.readable_mark().await? == at).then_some(answer)
    }

    /// Keeps an answer that follows from a history which was read at this mark or later.
    pub fn keep(&self, database: Id, order: u128, at: Mark, answer: &Migrated) {
        let (answer, mut all) = (json!(answer).to_string().into_boxed_str(), self.0.lock());
        if all.len() >= DATABASES_MAX {
            all.clear();
        }
        if answer.len() <= ANSWER_BYTES_MAX {
            all.insert(database, Entry { order, at, answer });
        }
    }
}
