//! FTS5 tables in a `.dump`.
//!
//! A table with its own content is dumped as its rows. What another one has indexed cannot be read back as rows, so
//! the blocks of its index are dumped instead.

use tidegate_engine::names::{quote, same};

use super::client::Client;
use super::values::literals;
use super::{Failure, ask, print};

/// Rows read at a time. A block has at most 64 KiB.
const PAGE_ROWS: usize = 100;

/// The shadow tables of an index, with the columns of their keys, which come first.
const INDEX: [(&str, &[&str]); 3] = [
    ("data", &["id"]),
    ("idx", &["segid", "term"]),
    ("docsize", &["id"]),
];

/// The names of all shadow tables, which their FTS5 tables create.
pub struct Shadows(Vec<String>);

impl Shadows {
    pub async fn read(client: &mut Client) -> Result<Self, Failure> {
        let sql = "SELECT name FROM pragma_table_list WHERE type = 'shadow'";
        let found = ask(client, sql).await?.rows;
        let names = found.iter().filter_map(|row| row[0].as_text());
        Ok(Self(names.map(str::to_owned).collect()))
    }

    pub fn has(&self, table: &str) -> bool {
        self.0.iter().any(|shadow| same(shadow, table))
    }

    /// The table whose rows a dump has for this one: itself, or the blocks of its index.
    pub fn dumped_for(&self, table: &str) -> String {
        let blocks = format!("{table}_data");
        match self.has(&blocks) && !self.has(&format!("{table}_content")) {
            true => blocks,
            false => table.to_owned(),
        }
    }

    /// Prints the settings of an FTS5 table, and its index unless its rows rebuild that. True if they do.
    pub async fn dump(&self, client: &mut Client, table: &str) -> Result<bool, Failure> {
        let (quoted, config) = (quote(table), quote(&format!("{table}_config")));
        let sql = format!("SELECT k, v FROM {config} WHERE k <> 'version' ORDER BY k");
        for row in &ask(client, &sql).await?.rows {
            let values = literals(row);
            print(&format!(
                "INSERT INTO {quoted}({quoted},rank) VALUES({values});\n"
            ))
            .await?;
        }
        if self.has(&format!("{table}_content")) {
            return Ok(true);
        }
        for (suffix, key) in INDEX {
            let shadow = format!("{table}_{suffix}");
            if self.has(&shadow) {
                replace_rows(client, &quote(&shadow), key).await?;
            }
        }
        Ok(false)
    }
}

async fn replace_rows(client: &mut Client, table: &str, key: &[&str]) -> Result<(), Failure> {
    let (order, mut after) = (key.join(", "), String::new());
    loop {
        let sql = format!("SELECT * FROM {table}{after} ORDER BY {order} LIMIT {PAGE_ROWS}");
        let page = ask(client, &sql).await?.rows;
        let statement = |row: &Vec<_>| format!("REPLACE INTO {table} VALUES({});\n", literals(row));
        print(&page.iter().map(statement).collect::<String>()).await?;
        let Some(last) = page.get(PAGE_ROWS - 1) else {
            return Ok(());
        };
        // The first condition lets the engine seek.
        let (first, all) = (literals(&last[..1]), literals(&last[..key.len()]));
        after = format!(" WHERE {} >= {first} AND ({order}) > ({all})", key[0]);
    }
}
