//! Numbers in the file's header. Within a snapshot they are read from its first page, without a statement.

use tc::IOExt;
use tc::storage::sqlite3_ondisk::DatabaseHeader;
use turso_core as tc;

use super::Connection;
use super::translate::contain;
use crate::error::{Error, Result};

impl Connection {
    /// The version of the schema as this connection sees it.
    pub(crate) fn schema_version(&mut self) -> Result<i64> {
        self.of_header("PRAGMA schema_version", |it| it.schema_cookie.get().into())
    }

    /// Size of the database as this connection sees it.
    pub(crate) fn database_bytes(&mut self) -> Result<u64> {
        let pages = self.of_header("PRAGMA page_count", |it| it.database_size.get().into())?;
        Ok(pages.unsigned_abs() * self.page_bytes())
    }

    /// The same without free pages.
    pub(crate) fn used_bytes(&mut self) -> Result<u64> {
        let free = self.of_header("PRAGMA freelist_count", |it| it.freelist_pages.get().into())?;
        Ok(self
            .database_bytes()?
            .saturating_sub(free.unsigned_abs() * self.page_bytes()))
    }

    pub(crate) fn user_version(&mut self) -> Result<i64> {
        self.of_header("PRAGMA user_version", |it| it.user_version.get().into())
    }

    pub(crate) fn application_id(&mut self) -> Result<i64> {
        self.of_header("PRAGMA application_id", |it| it.application_id.get().into())
    }

    fn of_header(&mut self, pragma: &str, field: fn(&DatabaseHeader) -> i64) -> Result<i64> {
        let pager = self.inner.get_pager();
        if !self.broken && !self.is_autocommit() && pager.holds_read_lock() {
            let read = |it: &DatabaseHeader| (it.schema_cookie.get(), field(it));
            let (version, value) = contain(|| pager.io.block(|| pager.with_header(read)))
                .map_err(|error| self.note(error))?;
            // A statement reports a snapshot that has another schema than its connection.
            if version == self.inner.current_schema().schema_version {
                return Ok(value);
            }
        }
        let value = self.query_integer(pragma, &[])?;
        value.ok_or_else(|| Error::Corrupt(format!("no value from {pragma}")))
    }
}

#[cfg(test)]
mod tests {
    use crate::store::Store;

    #[test]
    fn the_first_page_tells_what_the_pragmas_do() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (mut writer, mut reader) = (store.internal().unwrap(), store.reader().unwrap());
        reader.execute("BEGIN", &[]).unwrap();
        let script = "BEGIN IMMEDIATE; PRAGMA user_version = -7; SAVEPOINT s; CREATE TABLE t (a); \
            PRAGMA application_id = -2147483648; INSERT INTO t VALUES (zeroblob(50000)); ROLLBACK TO s; COMMIT";
        for sql in script.split(';') {
            writer.execute(sql, &[]).unwrap();
            for it in [&mut writer, &mut reader] {
                let pages = it
                    .database_bytes()
                    .map(|bytes| (bytes / it.page_bytes()).cast_signed());
                let read = [
                    pages,
                    it.schema_version(),
                    it.user_version(),
                    it.application_id(),
                ];
                let asked = [
                    "page_count",
                    "schema_version",
                    "user_version",
                    "application_id",
                ]
                .map(|name| it.query_integer(&format!("PRAGMA {name}"), &[]).unwrap());
                assert_eq!(read.map(Result::ok), asked, "{sql}");
            }
        }
    }
}
