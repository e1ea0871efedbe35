//! An FTS5 table named `f` in a SQLite file, which both SQLite and this crate work on.

use std::sync::Arc;

use rusqlite::types::{FromSql, ValueRef};
use rusqlite::{Connection, OptionalExtension, Params, params};
use tempfile::TempDir;

use crate::{
    Check, Content, Declaration, Error, Query, Result, Search, Setting, Settings, Store, StoreMut,
    Writer,
};

pub(super) struct Table {
    pub(super) db: Connection,
    pub(super) declaration: Arc<Declaration>,
    pub(super) settings: Settings,
    pub(super) blocks_read: usize,
    pub(super) blocks_written: usize,
    directory: TempDir,
}

impl Table {
    /// The texts are in `f_content`, or in `docs` if the content is external or absent.
    pub(super) fn create(arguments: &[&str]) -> Self {
        let declaration = Arc::new(Declaration::parse("f", arguments).unwrap());
        let directory = TempDir::new().unwrap();
        let db = connect(&directory);
        db.execute_batch(&format!(
            "CREATE VIRTUAL TABLE f USING fts5({})",
            arguments.join(", ")
        ))
        .unwrap();
        if declaration.content != Content::Stored {
            let names: Vec<_> = declaration
                .columns
                .iter()
                .map(|column| &column.name[..])
                .collect();
            db.execute_batch(&format!(
                "CREATE TABLE docs(id INTEGER PRIMARY KEY, {})",
                names.join(", ")
            ))
            .unwrap();
        }
        Self {
            db,
            declaration,
            settings: Settings::default(),
            blocks_read: 0,
            blocks_written: 0,
            directory,
        }
    }

    pub(super) fn content(&self) -> &'static str {
        if self.declaration.content == Content::Stored {
            "f_content"
        } else {
            "docs"
        }
    }

    /// SQLite caches the structure record, so it needs a new connection after this crate has written.
    pub(super) fn reconnect(&mut self) {
        self.db = connect(&self.directory);
    }

    pub(super) fn set(&mut self, key: &str, value: i64) {
        self.db
            .execute("INSERT INTO f(f, rank) VALUES (?, ?)", params![key, value])
            .unwrap();
        self.settings.set(key, Setting::Integer(value)).unwrap();
    }

    /// Runs one transaction with this crate's writer.
    pub(super) fn write(
        &mut self,
        work: impl FnOnce(&mut Writer, &mut Self) -> Result<()>,
    ) -> Result<()> {
        let (declaration, settings) = (self.declaration.clone(), self.settings.clone());
        self.run("SAVEPOINT w", [])?;
        let mut writer = Writer::open(&declaration, &settings);
        let result = work(&mut writer, self).and_then(|()| writer.finish(self));
        self.run("RELEASE w", [])?;
        result
    }

    pub(super) fn put_content(&self, rowid: i64, texts: &[String]) {
        let sql = format!(
            "REPLACE INTO {} VALUES ({rowid}{})",
            self.content(),
            ", ?".repeat(texts.len())
        );
        self.db
            .execute(&sql, rusqlite::params_from_iter(texts))
            .unwrap();
    }

    pub(super) fn search(&mut self, query: &str) -> Result<Search> {
        Search::new(
            self.declaration.clone(),
            Query::parse(&self.declaration, query, None)?,
            self,
        )
    }

    pub(super) fn column<T: FromSql>(&self, sql: &str) -> Vec<T> {
        let mut statement = self.db.prepare(sql).unwrap();
        statement
            .query_map([], |row| row.get(0))
            .unwrap()
            .map(|value| value.unwrap())
            .collect()
    }

    pub(super) fn check(&mut self) -> Result<()> {
        let declaration = self.declaration.clone();
        let mut check = Check::new(&declaration);
        for rowid in self.column(&format!("SELECT id FROM {}", self.content())) {
            let texts = self.document(rowid)?.unwrap();
            check.document(self, rowid, &texts)?;
        }
        check.finish(self, true)
    }

    pub(super) fn check_in_sqlite(&mut self) -> rusqlite::Result<()> {
        self.reconnect();
        self.db
            .execute_batch("INSERT INTO f(f, rank) VALUES ('integrity-check', 1)")
    }

    fn run(&self, sql: &str, parameters: impl Params) -> Result<()> {
        self.db
            .prepare_cached(sql)
            .and_then(|mut statement| statement.execute(parameters))
            .map(drop)
            .map_err(failed)
    }

    fn value<T: FromSql>(&self, sql: &str, parameters: impl Params) -> Result<Option<T>> {
        let mut statement = self.db.prepare_cached(sql).map_err(failed)?;
        statement
            .query_row(parameters, |row| row.get(0))
            .optional()
            .map_err(failed)
    }
}

impl Store for Table {
    fn block(&mut self, id: i64) -> Result<Option<Vec<u8>>> {
        self.blocks_read += 1;
        self.value("SELECT block FROM f_data WHERE id = ?", [id])
    }

    fn term_page(&mut self, segment: i64, term: &[u8]) -> Result<Option<i64>> {
        let sql = "SELECT pgno FROM f_idx WHERE segid = ? AND term <= ? ORDER BY term DESC LIMIT 1";
        self.value(sql, params![segment, term])
    }

    fn docsize(&mut self, rowid: i64) -> Result<Option<Vec<u8>>> {
        self.value("SELECT sz FROM f_docsize WHERE id = ?", [rowid])
    }

    fn document(&mut self, rowid: i64) -> Result<Option<Vec<Vec<u8>>>> {
        let sql = format!("SELECT * FROM {} WHERE id = ?", self.content());
        let mut statement = self.db.prepare_cached(&sql).map_err(failed)?;
        let columns = 1..=self.declaration.columns.len();
        let texts = statement.query_row([rowid], |row| {
            Ok(columns.map(|n| bytes(row.get_ref_unwrap(n))).collect())
        });
        texts.optional().map_err(failed)
    }
}

impl StoreMut for Table {
    fn put_block(&mut self, id: i64, block: &[u8]) -> Result<()> {
        self.blocks_written += 1;
        self.run("REPLACE INTO f_data VALUES (?, ?)", params![id, block])
    }

    fn delete_blocks(&mut self, first: i64, last: i64) -> Result<()> {
        self.run("DELETE FROM f_data WHERE id BETWEEN ? AND ?", [first, last])
    }

    fn put_term_page(&mut self, segment: i64, term: &[u8], page: i64) -> Result<()> {
        self.run(
            "INSERT INTO f_idx VALUES (?, ?, ?)",
            params![segment, term, page],
        )
    }

    fn delete_term_pages(&mut self, segment: i64) -> Result<()> {
        self.run("DELETE FROM f_idx WHERE segid = ?", [segment])
    }

    fn put_docsize(&mut self, rowid: i64, sizes: &[u8]) -> Result<()> {
        self.run(
            "REPLACE INTO f_docsize VALUES (?, ?)",
            params![rowid, sizes],
        )
    }

    fn delete_docsize(&mut self, rowid: i64) -> Result<()> {
        self.run("DELETE FROM f_docsize WHERE id = ?", [rowid])
    }

    fn clear(&mut self) -> Result<()> {
        self.run("DELETE FROM f_data", [])?;
        self.run("DELETE FROM f_idx", [])?;
        if self.declaration.columnsize {
            self.run("DELETE FROM f_docsize", [])
        } else {
            Ok(())
        }
    }
}

pub(super) fn bytes(value: ValueRef) -> Vec<u8> {
    value
        .as_bytes_or_null()
        .unwrap()
        .unwrap_or_default()
        .to_vec()
}

fn connect(directory: &TempDir) -> Connection {
    let db = Connection::open(directory.path().join("fts.db")).unwrap();
    db.execute_batch("PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY")
        .unwrap();
    db
}

fn failed(error: rusqlite::Error) -> Error {
    Error::Store(error.into())
}
