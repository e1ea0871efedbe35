//! Customers' databases have the same schema, so the facts of the last few schemas are kept for the next opening.
//!
//! What is kept follows from the texts alone. Samples of rows, and the names as declared, belong to each database.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;

use super::readings::texts;
use super::schema_facts::SchemaFacts;
use super::schema_source::SchemaSource;
use crate::error::Result;

const SCHEMAS_MAX: usize = 8;
/// A schema with more text is not kept.
const TEXT_BYTES_MAX: usize = 128 << 10;

/// The schema that was used last comes first.
#[derive(Default)]
pub struct Alike(Mutex<VecDeque<Arc<Kept>>>);

struct Kept {
    /// The name and the text of each object, in order.
    texts: Vec<(String, String)>,
    facts: SchemaFacts,
}

impl Alike {
    /// Makes an empty list.
    pub const fn new() -> Self {
        Self(Mutex::new(VecDeque::new()))
    }

    /// Gives the same as [`SchemaFacts::read`], and parses nothing if a kept schema has the same texts.
    pub fn read(&self, connection: &mut impl SchemaSource) -> Result<SchemaFacts> {
        let Some(rows) = connection.shared_rows()? else {
            return SchemaFacts::read(connection);
        };
        let own = Vec::from_iter(texts(Vec::from_iter(rows.backwards()).into_iter().rev()));
        if own.iter().map(|(_, sql)| sql.len()).sum::<usize>() > TEXT_BYTES_MAX {
            return SchemaFacts::read(connection);
        }
        let kept = self.find(&own).unwrap_or_else(|| {
            let texts = Vec::from_iter(own.iter().map(|&(name, sql)| (name.into(), sql.into())));
            let facts = SchemaFacts::default().followed_by(own.into_iter());
            Arc::new(Kept { texts, facts })
        });
        let facts = SchemaFacts {
            samples: Default::default(),
            ..kept.facts.clone()
        };
        let mut all = self.0.lock();
        all.retain(|it| !Arc::ptr_eq(it, &kept));
        all.truncate(SCHEMAS_MAX - 1);
        all.push_front(kept);
        drop(all);
        let tables = facts.tables.keys().cloned().collect();
        facts.of_database(connection, rows, &tables)
    }

    fn find(&self, own: &[(&str, &str)]) -> Option<Arc<Kept>> {
        let is_same = |kept: &&Arc<Kept>| {
            let texts = kept.texts.iter().map(|(name, sql)| (&**name, &**sql));
            texts.eq(own.iter().copied())
        };
        self.0.lock().iter().find(is_same).cloned()
    }
}
