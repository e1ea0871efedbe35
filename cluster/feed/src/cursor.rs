//! What a consumer still lacks, and one step towards the head.
//!
//! A consumer that has applied all events so far differs from the database only in
//!
//! 1. tables that were redefined after `schema_at`,
//! 2. rows that the log names after `log_at`, or that wait in `keys`,
//! 3. the part of each table in `copies` that was not sent yet.
//!
//! A step reads one view and shrinks these sets. When it leaves all of them empty, the consumer holds the state of
//! that view. Earlier steps may have sent rows of older views: whatever changed them since is in the log.
//!
//! Keys are logged under the name that their table had then. They need no mapping across renames, because both names
//! of a rename are sent anew, and an event for any key of an existing table is true.
//!
//! A consumer by primary key also has the former keys that were recorded after `former_at`. They are sent before the
//! log of their transactions is read, so a key that a row has again gets its `put` after its `gone`.

use std::collections::BTreeMap;
use std::sync::Arc;

use tidegate_engine::ddl::fold;
use tidegate_engine::log::former_keys::{self, Coverage};
use tidegate_engine::log::meta;
use tidegate_engine::{Error, ReadView, Result, Seq};

use crate::blocks::Blocks;
use crate::events::Reset;
use crate::filter::Filter;
use crate::rows::{Rows, Section};

/// A step ends with the first event past this size.
const STEP_BYTES: usize = 256 << 10;
/// Most positions of the log that a step reads, and most keys that a cursor holds.
const PAGE: usize = 16_384;
/// A step reads about so many bytes of former keys. Their events are several times as large.
const FORMER_BYTES: usize = 16 << 10;

/// See the module's head.
#[derive(Clone, Default)]
pub(crate) struct Cursor {
    reset: Option<Reset>,
    schema_at: Seq,
    former_at: Seq,
    log_at: Seq,
    /// The page after `log_at`, if it has more keys than a cursor holds.
    long_page: Option<LongPage>,
    keys: Arc<[(String, Vec<i64>)]>,
    /// The next of `keys`: its table, and its index there.
    next_key: (usize, usize),
    /// The next rowid of each table that is being sent whole; `None` before its `schema` event.
    copies: BTreeMap<String, Option<i64>>,
}

#[derive(Clone)]
struct LongPage {
    end: Seq,
    /// The first table and key that are still to be taken.
    next: (String, i64),
}

/// What a step has read.
pub(crate) struct Step {
    /// The cursor after it.
    pub(crate) cursor: Cursor,
    /// Comes before the sections.
    pub(crate) reset: Option<Reset>,
    pub(crate) sections: Vec<Section>,
    /// After these events the consumer holds the state of the view.
    pub(crate) is_complete: bool,
    bytes_left: usize,
}

impl Cursor {
    /// For a consumer that holds the state at `at`.
    pub(crate) fn after(at: Seq) -> Self {
        Self {
            schema_at: at,
            former_at: at,
            log_at: at,
            ..Self::default()
        }
    }

    /// For a consumer that must begin again.
    pub(crate) fn reset(reset: Reset) -> Self {
        Self {
            reset: Some(reset),
            ..Self::default()
        }
    }

    pub(crate) fn is_reset(&self) -> bool {
        self.reset.is_some()
    }

    /// Sends the definition and the rows of this table anew.
    pub(crate) fn copy(&mut self, table: &str) {
        self.copies.insert(table.to_owned(), None);
    }

    pub(crate) fn step(
        &self,
        view: &mut ReadView<'_>,
        blocks: &Blocks,
        filter: &Filter,
    ) -> Result<Step> {
        let is_trimmed = self.log_at < meta::floor(view)?;
        let reset = self.reset.or(is_trimmed.then_some(Reset::Trimmed));
        let reset = reset.or(lacks_keys(view, filter, self.former_at)?.then_some(Reset::Keys));
        let mut step = Step {
            cursor: match reset {
                Some(_) => Self::everything(view, filter)?,
                None => self.clone(),
            },
            reset,
            sections: Vec::new(),
            is_complete: false,
            bytes_left: STEP_BYTES,
        };
        step.cursor.note_schema_changes(view, filter)?;
        step.send_former_keys(view, filter)?;
        if step.cursor.former_at < view.head() {
            return Ok(step);
        }
        step.send_keys(view, filter)?;
        if !step.cursor.has_keys() && step.cursor.log_at < view.head() {
            step.cursor.read_page(view, blocks, filter)?;
            step.send_keys(view, filter)?;
        }
        // The log goes first, so that it need not be retained for as long as a large table takes.
        if !step.cursor.has_keys() && step.cursor.log_at == view.head() {
            step.send_copies(view, filter)?;
            step.is_complete = step.cursor.copies.is_empty();
        }
        Ok(step)
    }

    fn everything(view: &mut ReadView<'_>, filter: &Filter) -> Result<Self> {
        let mut cursor = Self::after(view.head());
        filter.named().for_each(|table| cursor.copy(table));
        if filter.has_all() {
            let sql = "SELECT name FROM sqlite_schema WHERE type = 'table'";
            view.query(sql, &[], |row| {
                cursor.copy(&fold(row.text(0)?));
                Ok(())
            })?;
        }
        Ok(cursor)
    }

    fn note_schema_changes(&mut self, view: &mut ReadView<'_>, filter: &Filter) -> Result<()> {
        if self.schema_at < view.head() {
            for table in view.redefined(self.schema_at)? {
                self.copy(&table);
            }
            self.schema_at = view.head();
        }
        self.copies.retain(|table, _| filter.has(table));
        Ok(())
    }

    fn has_keys(&self) -> bool {
        self.next_key.0 < self.keys.len()
    }

    fn read_page(
        &mut self,
        view: &mut ReadView<'_>,
        blocks: &Blocks,
        filter: &Filter,
    ) -> Result<()> {
        let (end, first) = match self.long_page.take() {
            Some(page) => (page.end, page.next),
            None => {
                let end = Seq::new(self.log_at.get() + PAGE as u64);
                (end.min(view.head()), (String::new(), i64::MIN))
            }
        };
        let mut touched = blocks.touched(view, self.log_at, end, filter)?;
        let (mut taken, mut room) = (Vec::new(), PAGE);
        for (table, keys) in touched.split_off(&first.0) {
            let keys = match table == first.0 {
                true => &keys[keys.partition_point(|key| *key < first.1)..],
                false => &keys[..],
            };
            let (now, later) = keys.split_at(room.min(keys.len()));
            room -= now.len();
            taken.push((table.clone(), now.to_vec()));
            if let Some(key) = later.first() {
                let next = (table, *key);
                self.long_page = Some(LongPage { end, next });
                break;
            }
        }
        if self.long_page.is_none() {
            self.log_at = end;
        }
        (self.keys, self.next_key) = (taken.into(), (0, 0));
        Ok(())
    }
}

/// True if the filter wants former keys, and some after `from` are unknown. An error if the next ones will be too.
pub(crate) fn lacks_keys(view: &mut ReadView<'_>, filter: &Filter, from: Seq) -> Result<bool> {
    if !filter.wants_keys() {
        return Ok(false);
    }
    let why = match former_keys::coverage(view, from)? {
        Coverage::Complete => return Ok(false),
        Coverage::Partial => return Ok(true),
        Coverage::Off => {
            "this database does not record the keys of deleted rows: run `PRAGMA change_feed_keys = ON`"
        }
        Coverage::OlderPrimary => {
            "the primary runs a version that does not record the keys of deleted rows: upgrade it"
        }
    };
    Err(Error::refused("change_feed_keys", why))
}

impl Step {
    fn send_former_keys(&mut self, view: &mut ReadView<'_>, filter: &Filter) -> Result<()> {
        let from = std::mem::replace(&mut self.cursor.former_at, view.head());
        if from == view.head() || !filter.wants_keys() {
            return Ok(());
        }
        let (mut records, are_all) = former_keys::read(view, from, FORMER_BYTES)?;
        if let Some(last) = records.last().filter(|_| !are_all) {
            self.cursor.former_at = last.seq;
        }
        records.sort_by(|a, b| a.table.cmp(&b.table));
        for records in records.chunk_by(|a, b| a.table == b.table) {
            let table = &records[0].table;
            // Before a `schema` event, the keys may be those of another table of this name.
            if filter.has(table)
                && self.cursor.copies.get(table) != Some(&None)
                && let Some(mut rows) = Rows::open(view, table, filter, self.bytes_left)?
            {
                records.iter().try_for_each(|record| rows.remove(record))?;
                self.add(rows.finish()?);
            }
        }
        Ok(())
    }

    fn send_keys(&mut self, view: &mut ReadView<'_>, filter: &Filter) -> Result<()> {
        let all = self.cursor.keys.clone();
        while self.cursor.has_keys() && self.bytes_left > 0 {
            let (index, first) = self.cursor.next_key;
            let (table, keys) = (&all[index].0, &all[index].1[first..]);
            // Rows that a copy has not reached yet will come with it.
            let due = match self.cursor.copies.get(table) {
                _ if !filter.has(table) => 0,
                Some(None) => 0,
                Some(Some(next)) => keys.partition_point(|key| key < next),
                None => keys.len(),
            };
            self.cursor.next_key = (index + 1, 0);
            if due > 0
                && let Some(mut rows) = Rows::open(view, table, filter, self.bytes_left)?
            {
                let done = rows.read_keys(view, &keys[..due])?;
                self.add(rows.finish()?);
                if done < due {
                    self.cursor.next_key = (index, first + done);
                }
            }
        }
        Ok(())
    }

    fn send_copies(&mut self, view: &mut ReadView<'_>, filter: &Filter) -> Result<()> {
        while self.bytes_left > 0
            && let Some((table, next)) = self.cursor.copies.pop_first()
        {
            let Some(mut rows) = Rows::open(view, &table, filter, self.bytes_left)? else {
                self.add(Section::absent(&table, filter));
                continue;
            };
            if next.is_none() {
                rows.define(view)?;
            }
            if let Some(next) = rows.read_from(view, next.unwrap_or(i64::MIN))? {
                self.cursor.copies.insert(table, Some(next));
            }
            self.add(rows.finish()?);
        }
        Ok(())
    }

    fn add(&mut self, section: Section) {
        self.bytes_left = self.bytes_left.saturating_sub(section.bytes());
        self.sections.push(section);
    }
}
