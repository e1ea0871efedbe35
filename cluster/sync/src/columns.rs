//! Where the columns of a mirror stand.
//!
//! After a pull, a Turso client repeats its unsent changes by the positions that their columns had. If a column has moved
//! meanwhile, they silently land in another one, and are pushed so. Its revision therefore remembers the positions.

use std::collections::{HashMap, HashSet};
use std::fmt::Write;

use tidegate_engine::ddl::fold;
use xxhash_rust::xxh3::xxh3_64;

/// Hexadecimal digits of the hash that stands for a column of a table.
const DIGITS: usize = 8;

#[derive(Default)]
pub(crate) struct Columns {
    /// For a revision: the hashes in their order, with a comma behind each table.
    pub text: String,
    places: HashSet<(u32, usize)>,
    names: HashMap<u32, String>,
}

impl Columns {
    pub fn add_table(&mut self, table: &str, columns: &[String]) {
        for (position, column) in columns.iter().enumerate() {
            let name = format!("{table}.{column}");
            let hash = xxh3_64(fold(&name).as_bytes()) as u32;
            write!(self.text, "{hash:0DIGITS$x}").ok();
            self.places.insert((hash, position));
            self.names.insert(hash, name);
        }
        self.text.push(',');
    }

    /// A column that stood elsewhere in an earlier [`Self::text`].
    pub fn moved_since(&self, earlier: &str) -> Option<&str> {
        let tables = earlier.split(',');
        let mut columns = tables.flat_map(|it| it.as_bytes().chunks(DIGITS).enumerate());
        columns.find_map(|(position, digits)| {
            let hash = u32::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()?;
            let name = self.names.get(&hash)?;
            (!self.places.contains(&(hash, position))).then_some(name.as_str())
        })
    }
}
