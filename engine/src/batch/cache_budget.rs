//! Enlarges the page cache to hold all pages that a batch changes.
//!
//! A connection's cache is small. When it is full of dirty pages the engine searches all of it for each page that it
//! reads, spills pages to the write-ahead log, and at COMMIT reads all of them back (`adapter::spilled`). They end up
//! in memory anyway, so a cache that holds them from the start costs little more and takes a fraction of the time.
//!
//! A large cache that still fills up is slower than a small one, so it is enlarged only if a generous estimate fits.

use crate::adapter::Connection;
use crate::batch::spool::Spool;
use crate::batch::{BatchReader, Record};
use crate::change::LogItem;
use crate::error::Result;
use crate::log::logged::CLEARED;

/// What batches may bring into memory, in bytes.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Need {
    /// Pages that are there already, if no two rows or entries shared one.
    touched: u64,
    /// All pages that are there.
    database: u64,
    /// New ones.
    added: u64,
}

/// What a connection has beyond its usual cache.
pub(super) struct CacheBudget {
    pub bytes_max: u64,
    bytes: u64,
    usual: u64,
}

impl Need {
    /// `None` where nobody can tell: a schema statement may write a whole table again.
    pub fn of(connection: &mut Connection, batch: &Spool) -> Result<Option<Self>> {
        let database = connection.database_bytes()?;
        Self::within(database, connection, batch)
    }

    fn within(database: u64, connection: &Connection, batch: &Spool) -> Result<Option<Self>> {
        let (mut reader, _) = BatchReader::open(batch)?;
        let (mut pages, mut trees_max) = (0, 1);
        while let Record::Item(item) = reader.read()? {
            let interval = match item {
                LogItem::Interval(interval) => interval,
                LogItem::Ddl(ddl) if ddl.sql.starts_with(CLEARED) => continue,
                LogItem::Ddl(_) => return Ok(None),
            };
            for (table, keys) in &interval.touched {
                // An entry of an index leaves one page and goes into another.
                let indexes = connection.index_count(table) as u64;
                pages += keys.len() as u64 * (1 + 2 * indexes);
                trees_max = trees_max.max(1 + indexes);
            }
        }
        Ok(Some(Self {
            // A page that overflows shares with its neighbours, and a new one may stay half empty.
            touched: 3 * pages * connection.page_bytes(),
            database,
            added: 2 * trees_max * batch.len(),
        }))
    }

    /// With one that follows in the same transaction. What the earlier ones have added is known by then.
    pub fn and(self, next: Self) -> Self {
        Self {
            touched: self.touched + self.added + next.touched,
            ..next
        }
    }

    /// The engine begins to give pages up when nine tenths of a cache are full.
    fn bytes(self) -> u64 {
        (self.touched.min(self.database) + self.added) / 8 * 9
    }
}

impl CacheBudget {
    /// None, until `bytes_max` allows some.
    pub fn of(connection: &Connection) -> Self {
        Self {
            bytes_max: 0,
            bytes: 0,
            usual: connection.cache_bytes(),
        }
    }

    /// How much there is now.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// How many of these batches, from the first, have no schema statement and fit into the usual cache together.
    pub fn count_small(&self, connection: &Connection, batches: &[&Spool]) -> usize {
        let mut all = Need::default();
        let needs = batches.iter().map_while(|batch| {
            let batch = Some(batch).filter(|it| it.len() <= self.usual)?;
            all = all.and(Need::within(u64::MAX, connection, batch).ok()??);
            (all.bytes() <= self.usual).then_some(())
        });
        needs.count()
    }

    /// True when so much may be made.
    pub fn fits(&self, need: Need) -> bool {
        need.bytes() <= self.bytes_max && !crate::memory::pressure::is_tight()
    }

    /// Memory is taken only as pages come.
    pub fn make(&mut self, connection: &mut Connection, need: Need) {
        if need.bytes() > self.usual.max(self.bytes) {
            self.bytes = need.bytes();
            connection.resize_cache(self.usual + self.bytes);
        }
    }

    /// When the transaction has ended.
    pub fn give_back(&mut self, connection: &mut Connection) {
        if std::mem::take(&mut self.bytes) > 0 {
            connection.resize_cache(self.usual);
        }
    }
}
