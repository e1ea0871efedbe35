//! The settings of a new connection. They are made without their PRAGMAs, which would each have to be compiled.

use tc::IOExt;
use tc::storage::sqlite3_ondisk::{CacheSize, DatabaseHeader, Version};
use turso_core as tc;

use super::translate::contain;
use super::{CaptureSetting, Connection};
use crate::error::Result;
use crate::names;

impl CaptureSetting {
    /// Returns what the PRAGMA sets for the mode `id`, if the log exists and passes [`crate::log::check_version`].
    pub(crate) fn of_keys() -> Self {
        Self {
            inner: tc::CaptureDataChangesInfo {
                mode: tc::CaptureDataChangesMode::Id,
                table: names::CAPTURE_TABLE.to_owned(),
                version: Some(tc::CdcVersion::V2),
            },
        }
    }
}

impl Connection {
    /// Tells whether `PRAGMA journal_mode` answers `wal`.
    pub(crate) fn is_in_wal_mode(&mut self) -> Result<bool> {
        let is_wal =
            self.of_format(|it| matches!(it.read_version.to_version(), Ok(Version::Wal)))?;
        Ok(is_wal && !self.inner.mvcc_enabled())
    }

    /// Has the effect of `PRAGMA cache_size = -kib`.
    pub(crate) fn size_new_cache(&mut self, kib: usize) -> Result<()> {
        let page_bytes = i64::from(self.of_format(|it| it.page_size.get())?);
        let kib = i32::try_from(kib).unwrap_or(i32::MAX);
        let (setting, pages) = match i64::from(kib) * 1024 / page_bytes.max(1) {
            pages if pages < CacheSize::MIN => (CacheSize::MIN as i32, CacheSize::MIN),
            pages => (-kib, pages),
        };
        self.inner.set_cache_size(setting);
        let pager = self.inner.get_pager();
        contain(|| pager.change_page_cache_size(pages.unsigned_abs() as usize)).map(drop)
    }

    /// Has the effect of `PRAGMA ignore_check_constraints = 1`.
    pub(crate) fn ignore_check_constraints(&mut self) {
        self.inner.set_check_constraints_ignored(true);
    }

    /// Reads a field of the header that no transaction changes.
    fn of_format<T>(&mut self, field: fn(&DatabaseHeader) -> T) -> Result<T> {
        let pager = self.inner.get_pager();
        contain(|| pager.io.block(|| pager.with_header(field))).map_err(|error| self.note(error))
    }
}

#[cfg(test)]
mod tests {
    use super::CaptureSetting;
    use crate::store::Store;

    #[test]
    fn settings_equal_those_of_the_pragmas() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        // The first connection of a new database makes the log with the PRAGMA.
        let mut connection = store.capturing(false).unwrap();
        assert_eq!(
            connection.capture_setting().unwrap().inner,
            CaptureSetting::of_keys().inner
        );
        for kib in [0, 799, 800, 8192] {
            connection.size_new_cache(kib).unwrap();
            let own = connection.inner.get_cache_size();
            connection
                .execute(&format!("PRAGMA cache_size = -{kib}"), &[])
                .unwrap();
            assert_eq!(own, connection.inner.get_cache_size(), "{kib}");
        }
    }
}
