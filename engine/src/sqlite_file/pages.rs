//! The pages of a database as its write-ahead log has them, and changes to them.
//!
//! Changes stay in memory until [`Pages::commit`] writes them, as a log that the engine recovers like
//! any other: a crash finds all of them or none.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::log::{self, Log};
use super::scrub::FreePages;
use super::{HEADER_BYTES, Header, be_u32, malformed};
use crate::error::{Error, Result};

pub(crate) const PAGE_COUNT_AT: usize = 28;
pub(crate) const FREE_TRUNK_AT: usize = 32;
pub(crate) const FREE_COUNT_AT: usize = 36;
/// SQLite locks the bytes of this page, and so nothing is ever stored in it.
pub(crate) const LOCK_BYTES_AT: u64 = 1 << 30;

type ReadPage = dyn Fn(u32) -> Result<Vec<u8>> + Send + Sync;

/// Where the pages come from.
enum Source {
    File(File),
    /// A read transaction of an open database.
    View(Box<ReadPage>),
}

/// See the module's head.
pub(crate) struct Pages {
    source: Source,
    log_path: Option<PathBuf>,
    log: Option<Log>,
    page_bytes: usize,
    usable_bytes: usize,
    page_count: u32,
    changed: BTreeMap<u32, Vec<u8>>,
}

impl Pages {
    /// The pages of a closed database with its log.
    pub fn open(database: &Path) -> Result<Self> {
        let mut log_path = database.as_os_str().to_owned();
        log_path.push("-wal");
        let log_path = PathBuf::from(log_path);
        let log = Log::read(&log_path)?;
        let file = OpenOptions::new().read(true).write(true).open(database)?;
        let mut first = vec![0; HEADER_BYTES];
        match log.as_ref().and_then(|log| Some((log, log.pages.get(&1)?))) {
            Some((log, place)) => log.file.read_exact_at(&mut first, *place)?,
            None => file.read_exact_at(&mut first, 0).map_err(|_| malformed())?,
        }
        let mut pages = Self::of_file(file, &Header::parse(&first)?)?;
        pages.log_path = Some(log_path);
        if let Some(log) = &log {
            if log.page_bytes as usize != pages.page_bytes {
                return Err(Error::Corrupt(
                    "the log has pages of another size than the database".into(),
                ));
            }
            pages.page_count = log.page_count;
        }
        pages.log = log;
        Ok(pages)
    }

    /// The pages of a file alone.
    pub fn of_file(file: File, header: &Header) -> Result<Self> {
        let bytes = file.metadata()?.len();
        Self::of(Source::File(file), bytes, header)
    }

    /// The pages of an open database of this size, as `read` gives them. They cannot be written.
    pub fn of_view(
        bytes: u64,
        read: impl Fn(u32) -> Result<Vec<u8>> + Send + Sync + 'static,
    ) -> Result<Self> {
        let header = Header::parse(&read(1)?)?;
        Self::of(Source::View(Box::new(read)), bytes, &header)
    }

    fn of(source: Source, bytes: u64, header: &Header) -> Result<Self> {
        let page_bytes = header.page_bytes as usize;
        let page_count = bytes / u64::from(header.page_bytes);
        Ok(Self {
            source,
            log_path: None,
            log: None,
            page_bytes,
            usable_bytes: header.usable_bytes(),
            page_count: u32::try_from(page_count).map_err(|_| malformed())?,
            changed: BTreeMap::new(),
        })
    }

    /// Bytes of a page that hold rows.
    pub fn usable_bytes(&self) -> usize {
        self.usable_bytes
    }

    /// Bytes of a page.
    pub fn page_bytes(&self) -> usize {
        self.page_bytes
    }

    /// The page in which nothing is ever stored, whether the file reaches to it or not.
    pub fn lock_page(&self) -> u32 {
        let before = LOCK_BYTES_AT / self.page_bytes as u64;
        u32::try_from(before).expect("pages are not small") + 1
    }

    /// How many pages hold nothing, as the header has it.
    pub fn free_count(&self) -> Result<u32> {
        self.read_header(FREE_COUNT_AT)
    }

    /// How many pages there are.
    pub fn page_count(&self) -> u32 {
        self.page_count
    }

    /// A page as it is now.
    pub fn read(&self, number: u32) -> Result<Vec<u8>> {
        if let Some(changed) = self.changed.get(&number) {
            return Ok(changed.clone());
        }
        if number == 0 || number > self.page_count {
            return Err(malformed());
        }
        if let Source::View(read) = &self.source {
            return read(number);
        }
        let mut page = vec![0; self.page_bytes];
        let logged = self.log.as_ref().and_then(|log| {
            let place = log.pages.get(&number)?;
            Some((&log.file, *place))
        });
        let (file, place) = match logged {
            Some(logged) => logged,
            None => (self.file()?, self.place(number)),
        };
        file.read_exact_at(&mut page, place)
            .map_err(|_| malformed())?;
        Ok(page)
    }

    /// Changes a page, in memory.
    pub fn write(&mut self, number: u32, page: Vec<u8>) {
        assert_eq!(page.len(), self.page_bytes, "a page has one size");
        self.changed.insert(number, page);
    }

    /// Adds a page behind the last one.
    pub fn append(&mut self) -> Result<u32> {
        self.page_count += 1;
        if self.place(self.page_count) == LOCK_BYTES_AT {
            self.page_count += 1;
        }
        self.changed
            .insert(self.page_count, vec![0; self.page_bytes]);
        self.write_header(PAGE_COUNT_AT, self.page_count)?;
        Ok(self.page_count)
    }

    /// The pages that hold nothing.
    pub fn free_pages(&self) -> Result<Vec<u32>> {
        let mut free = Vec::new();
        let mut trunk = self.read_header(FREE_TRUNK_AT)?;
        while trunk != 0 {
            let page = self.read(trunk)?;
            free.push(trunk);
            let leaves = be_u32(&page, 4)? as usize;
            for leaf in 0..leaves {
                free.push(be_u32(&page, 8 + 4 * leaf)?);
            }
            if free.len() > self.page_count as usize {
                return Err(malformed());
            }
            trunk = be_u32(&page, 0)?;
        }
        Ok(free)
    }

    /// Gives a page back.
    pub fn free(&mut self, number: u32) -> Result<()> {
        let trunk = self.read_header(FREE_TRUNK_AT)?;
        let count = self.read_header(FREE_COUNT_AT)?;
        self.write_header(FREE_COUNT_AT, count + 1)?;
        if trunk != 0 {
            let mut page = self.read(trunk)?;
            let leaves = be_u32(&page, 4)?;
            // Old versions of SQLite take a fuller page for damaged.
            if (leaves as usize) < self.usable_bytes / 4 - 8 {
                put_u32(&mut page, 4, leaves + 1)?;
                put_u32(&mut page, 8 + 4 * leaves as usize, number)?;
                self.write(trunk, page);
                return Ok(());
            }
        }
        let mut page = vec![0; self.page_bytes];
        put_u32(&mut page, 0, trunk)?;
        self.write(number, page);
        self.write_header(FREE_TRUNK_AT, number)
    }

    /// Moves what the log has committed into the file, and empties the log. A crash in between
    /// leaves the log, from which the same is done again.
    pub fn settle(&mut self) -> Result<()> {
        let Some(log) = self.log.take() else {
            return Ok(());
        };
        let mut page = vec![0; self.page_bytes];
        for (number, place) in &log.pages {
            log.file.read_exact_at(&mut page, *place)?;
            self.file()?.write_all_at(&page, self.place(*number))?;
        }
        let bytes = u64::from(log.page_count) * self.page_bytes as u64;
        self.file()?.set_len(bytes)?;
        self.file()?.sync_all()?;
        if let Some(path) = &self.log_path {
            let log = OpenOptions::new().write(true).open(path)?;
            log.set_len(0)?;
            log.sync_all()?;
        }
        Ok(())
    }

    /// Makes all changes at once, durably.
    pub fn commit(mut self) -> Result<()> {
        self.settle()?;
        let path = self.log_path.as_ref().ok_or_else(malformed)?;
        let page_bytes = u32::try_from(self.page_bytes).expect("at most 64 KiB");
        log::write(path, page_bytes, &self.changed, self.page_count)
    }

    /// Writes all changes into the file itself and syncs it. For a file that a crash makes garbage anyway.
    pub fn write_in_place(self) -> Result<()> {
        for (number, page) in &self.changed {
            self.file()?.write_all_at(page, self.place(*number))?;
        }
        Ok(self.file()?.sync_all()?)
    }

    /// Zeroes the free pages and the unused bytes of all others, in the file itself, and syncs it. For a file that a crash
    /// makes garbage anyway.
    pub fn scrub(mut self) -> Result<()> {
        self.settle()?;
        let free = FreePages::read(|number| self.read(number))?;
        for number in 1..=self.page_count {
            let page = self.read(number)?;
            let mut clean = page.clone();
            match free.is_leaf(number) {
                true => clean.fill(0),
                false => free.scrub(number, &mut clean),
            }
            if clean != page {
                self.file()?.write_all_at(&clean, self.place(number))?;
            }
        }
        Ok(self.file()?.sync_all()?)
    }

    /// The pages that were changed in memory.
    pub fn changed(&self) -> &BTreeMap<u32, Vec<u8>> {
        &self.changed
    }

    fn file(&self) -> Result<&File> {
        match &self.source {
            Source::File(file) => Ok(file),
            Source::View(_) => Err(Error::Io(
                "the pages of an open database are only read".into(),
            )),
        }
    }

    fn place(&self, number: u32) -> u64 {
        u64::from(number - 1) * self.page_bytes as u64
    }

    fn read_header(&self, at: usize) -> Result<u32> {
        be_u32(&self.read(1)?, at)
    }

    fn write_header(&mut self, at: usize, value: u32) -> Result<()> {
        let mut first = self.read(1)?;
        put_u32(&mut first, at, value)?;
        self.write(1, first);
        Ok(())
    }
}

/// Writes a number, high byte first.
pub(crate) fn put_u32(bytes: &mut [u8], at: usize, value: u32) -> Result<()> {
    let field = bytes.get_mut(at..at + 4).ok_or_else(malformed)?;
    field.copy_from_slice(&value.to_be_bytes());
    Ok(())
}
