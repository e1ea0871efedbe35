//! Where the columns of a mirror stand.
//!
//! After a pull, a Turso client repeats its unsent changes by the positions that their columns had. If a position has
//! another column by then, a value silently lands in that. If it has none, the value is taken for the row's key. The
//! client's revision therefore remembers which column had each position (ADR 368).

use std::collections::HashMap;
use std::fmt::Write;

use tidegate_engine::ddl::fold;
use xxhash_rust::xxh3::xxh3_64;

/// Hexadecimal digits of the hash that stands for a table or a column.
const DIGITS: usize = 8;

#[derive(Default)]
pub(crate) struct Columns {
    /// For a revision. Each table has the hashes of its columns in their order, `=`, its own hash, and a comma.
    pub text: String,
    tables: Vec<Table>,
    /// Places in `tables`, by the hash of a table and by those of its columns.
    by_table: HashMap<u32, usize>,
    by_column: HashMap<u32, usize>,
}

struct Table {
    name: String,
    /// The hash and the name of each column.
    columns: Vec<(u32, String)>,
}

impl Columns {
    /// `origin` gives the identity of a column.
    pub fn add_table(
        &mut self,
        table: &str,
        columns: Vec<String>,
        origin: impl Fn(&str) -> String,
    ) {
        let hash = |name: &str| xxh3_64(fold(name).as_bytes()) as u32;
        let with_hash = |name: String| (hash(&format!("{table}.{}", origin(&name))), name);
        let columns = Vec::from_iter(columns.into_iter().map(with_hash));
        for (hash, _) in &columns {
            write!(self.text, "{hash:0DIGITS$x}").ok();
            self.by_column.insert(*hash, self.tables.len());
        }
        write!(self.text, "={:0DIGITS$x},", hash(table)).ok();
        self.by_table.insert(hash(table), self.tables.len());
        self.tables.push(Table {
            name: table.to_owned(),
            columns,
        });
    }

    /// Says which column has left the position that it had in an earlier [`Self::text`].
    pub fn change_since(&self, earlier: &str) -> Option<String> {
        let parse = |digits: &[u8]| u32::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
        earlier.split(',').find_map(|text| {
            let (columns, table) = text.split_once('=').unwrap_or((text, ""));
            let hashes = Vec::from_iter(columns.as_bytes().chunks(DIGITS).filter_map(parse));
            let at = match parse(table.as_bytes()) {
                Some(hash) => self.by_table.get(&hash),
                // The revisions of version 0.3 have no hash for the table.
                None => hashes.iter().find_map(|it| self.by_column.get(it)),
            };
            self.tables[*at?].change_since(&hashes)
        })
    }
}

impl Table {
    fn change_since(&self, earlier: &[u32]) -> Option<String> {
        let now = |at: usize| self.columns.get(at);
        let (at, table) = (
            (0..earlier.len()).find(|&at| now(at).is_none_or(|it| it.0 != earlier[at]))?,
            &self.name,
        );
        Some(match now(at) {
            Some((hash, name)) if earlier.contains(hash) => {
                format!("the column {table}.{name} has moved within its table")
            }
            Some((_, name)) => format!("the column {table}.{name} has taken the place of another"),
            None => format!("the last column of {table} has been dropped"),
        })
    }
}
