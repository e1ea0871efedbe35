//! The shadow tables of one FTS5 table, as the storage that the library reads and writes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use tidegate_fts::{self as fts, Setting, Settings, Store, StoreMut};
use tidegate_sql::ErrorCode;

use crate::adapter::Reads;
use crate::error::{Error, Result};
use crate::names;
use crate::statement_gate::search::{SearchTable, Shadow, from_library};
use crate::supervision;
use crate::value::Value;

/// A table with the texts of its most frequent queries.
pub(super) struct Index {
    pub table: SearchTable,
    block: String,
    term_page: String,
    docsize: String,
    put_docsize: String,
    /// The id and the columns of all rows of the content table.
    rows: Option<String>,
    row: Option<String>,
}

/// The shadow tables as one connection or statement sees them.
pub(super) struct Shadows<'a, R> {
    pub index: &'a Index,
    pub source: &'a mut R,
    /// Takes the writes, if they must not reach the tables.
    pub overlay: Option<&'a mut Overlay>,
}

/// Writes that are kept in memory. With them a search sees the queue, although it cannot write.
#[derive(Default)]
pub(super) struct Overlay {
    is_cleared: bool,
    blocks: BTreeMap<i64, Vec<u8>>,
    deleted_blocks: Vec<RangeInclusive<i64>>,
    term_pages: BTreeMap<(i64, Vec<u8>), i64>,
    deleted_segments: BTreeSet<i64>,
    docsizes: BTreeMap<i64, Option<Vec<u8>>>,
}

impl Index {
    pub fn new(table: SearchTable) -> Self {
        let name = |shadow| names::quote(&table.shadow(shadow));
        let content = table.content().map(|(content, id)| {
            let (content, id) = (names::quote(&content), format!("t.{}", names::quote(id)));
            let columns = (0..table.declaration.columns.len())
                .map(|at| format!(", t.{}", names::quote(&table.content_column(at))));
            let columns: String = columns.collect();
            (format!("SELECT {id}{columns} FROM {content} AS t"), id)
        });
        Self {
            block: format!("SELECT block FROM {} WHERE id = ?", name(Shadow::Data)),
            term_page: format!(
                "SELECT pgno FROM {} WHERE segid = ? AND term <= ? ORDER BY term DESC LIMIT 1",
                name(Shadow::Idx)
            ),
            docsize: format!("SELECT sz FROM {} WHERE id = ?", name(Shadow::Docsize)),
            put_docsize: format!("REPLACE INTO {} VALUES (?, ?)", name(Shadow::Docsize)),
            row: (content.as_ref()).map(|(rows, id)| format!("{rows} WHERE {id} = ? LIMIT 1")),
            rows: content.map(|(rows, _)| rows),
            table,
        }
    }

    /// What is indexed of a row.
    pub fn texts<'v>(&self, row: &'v [Value]) -> Vec<Cow<'v, [u8]>> {
        let mark = self.table.words_stamp().map_or("", |(_, mark)| mark);
        let words = |value| {
            crate::functions::words::tokens(value, mark)
                .into_bytes()
                .into()
        };
        match self.table.is_words() {
            true => row.iter().map(words).collect(),
            false => row.iter().map(text_of).collect(),
        }
    }

    /// The quoted name of a shadow table.
    pub fn name(&self, shadow: Shadow) -> String {
        names::quote(&self.table.shadow(shadow))
    }
}

impl<R: Reads> Shadows<'_, R> {
    /// What `_config` says.
    pub fn settings(&mut self) -> Result<Settings> {
        let mut settings = Settings::default();
        let sql = format!("SELECT k, v FROM {}", self.index.name(Shadow::Config));
        self.source.read(&sql, &[], |row| {
            let (key, value) = (row.get(0).as_text().unwrap_or_default(), row.value(1)?);
            match settings.set(key, setting(&value)) {
                // SQLite passes over what it does not know.
                Ok(()) | Err(fts::Error::Invalid(_)) => Ok(()),
                Err(error) => Err(from_library(error)),
            }
        })?;
        Ok(settings)
    }

    /// The columns of a row of the content table.
    pub fn row(&mut self, id: i64) -> Result<Option<Vec<Value>>> {
        let mut found = None;
        if let Some(sql) = &self.index.row {
            self.source.read_computed(sql, &[id.into()], |row| {
                found = Some(row.to_values()?.split_off(1));
                Ok(())
            })?;
        }
        Ok(found)
    }

    /// Hands on all rows of the content table. They are read in parts, so that `each` can run statements.
    /// The parts grow, because each costs a scan where the content is a view, or its id has no index.
    pub fn each_row(
        &mut self,
        mut each: impl FnMut(&mut Self, i64, &[Value]) -> Result<()>,
    ) -> Result<()> {
        const FIRST_ROWS: usize = 128;
        const PART_BYTES: usize = 8 << 20;
        let (Some(rows), Some((_, id))) = (&self.index.rows, self.index.table.content()) else {
            return Ok(());
        };
        let id = format!("t.{}", names::quote(id));
        let (mut filter, mut after, mut limit) = (String::new(), Vec::new(), FIRST_ROWS);
        loop {
            let sql = format!("{rows} {filter} ORDER BY {id} LIMIT {limit}");
            let (mut part, mut bytes, mut count) = (Vec::new(), 0, 0);
            self.source.read_computed(&sql, &after, |row| {
                count += 1;
                if count <= FIRST_ROWS || bytes < 2 * PART_BYTES {
                    let values = row.to_values()?;
                    bytes += size_of_val(&values[..])
                        + values.iter().map(Value::size_bytes).sum::<usize>();
                    part.push(values);
                }
                Ok(())
            })?;
            for row in &part {
                each(self, row[0].as_integer().ok_or_else(mismatch)?, &row[1..])?;
            }
            match part.last().filter(|_| count == limit || count > part.len()) {
                Some(last) => after = vec![last[0].clone()],
                None => return Ok(()),
            }
            filter = format!("WHERE {id} > ?");
            let fitting = (part.len() * PART_BYTES / bytes).next_power_of_two();
            limit = fitting.clamp(FIRST_ROWS, limit * 8);
        }
    }

    /// The ids of the indexed rows, ascending: all, or the one that is asked for.
    pub fn ids(&mut self, only: Option<i64>) -> Result<Vec<i64>> {
        let range = only.map_or(i64::MIN..=i64::MAX, |id| id..=id);
        let mut ids = BTreeSet::new();
        if !self.is_cleared() {
            let docsize = self.index.name(Shadow::Docsize);
            let sql = format!("SELECT id FROM {docsize} WHERE id BETWEEN ? AND ?");
            let bounds = [(*range.start()).into(), (*range.end()).into()];
            self.source.read(&sql, &bounds, |row| {
                ids.insert(row.integer(0)?);
                Ok(())
            })?;
        }
        for (id, sizes) in (self.overlay.iter()).flat_map(|o| o.docsizes.range(range.clone())) {
            match sizes {
                Some(_) => ids.insert(*id),
                None => ids.remove(id),
            };
        }
        Ok(ids.into_iter().collect())
    }

    /// The id for a row that comes without one.
    pub fn next_id(&mut self) -> Result<i64> {
        if !self.index.table.declaration.columnsize {
            return Err(mismatch());
        }
        let last = match self.overlay {
            Some(_) => self.ids(None)?.pop(),
            None => {
                let sql = format!("SELECT max(id) FROM {}", self.index.name(Shadow::Docsize));
                value(self.source, &sql, &[])?.and_then(|last| last.as_integer())
            }
        };
        last.unwrap_or(0).checked_add(1).ok_or_else(mismatch)
    }

    fn is_cleared(&self) -> bool {
        self.overlay.as_ref().is_some_and(|o| o.is_cleared)
    }

    fn blob(&mut self, sql: &str, id: i64) -> fts::Result<Option<Vec<u8>>> {
        if self.is_cleared() {
            return Ok(None);
        }
        let found = value(self.source, sql, &[id.into()]).map_err(to_library)?;
        Ok(found.map(|found| match found {
            Value::Blob(bytes) => bytes,
            other => text_of(&other).into_owned(),
        }))
    }

    fn write(&mut self, sql: &str, params: &[Value]) -> fts::Result<()> {
        (self.source.read(sql, params, |_| Ok(()))).map_err(to_library)
    }
}

impl<R: Reads> Store for Shadows<'_, R> {
    fn block(&mut self, id: i64) -> fts::Result<Option<Vec<u8>>> {
        // A query this short never asks by itself.
        if supervision::should_stop() {
            return Err(to_library(Error::Interrupted));
        }
        if let Some(overlay) = &self.overlay {
            let own = overlay.blocks.get(&id);
            if own.is_some() || overlay.deleted_blocks.iter().any(|ids| ids.contains(&id)) {
                return Ok(own.cloned());
            }
        }
        self.blob(&self.index.block, id)
    }

    fn term_page(&mut self, segment: i64, term: &[u8]) -> fts::Result<Option<i64>> {
        if let Some(overlay) = &self.overlay {
            let terms = (segment, Vec::new())..=(segment, term.to_vec());
            let own = overlay.term_pages.range(terms).next_back();
            if own.is_some() || overlay.is_cleared || overlay.deleted_segments.contains(&segment) {
                return Ok(own.map(|(_, page)| *page));
            }
        }
        let key = [segment.into(), term.to_vec().into()];
        let found = value(self.source, &self.index.term_page, &key).map_err(to_library)?;
        Ok(found.and_then(|page| page.as_integer()))
    }

    fn docsize(&mut self, rowid: i64) -> fts::Result<Option<Vec<u8>>> {
        match self.overlay.as_ref().and_then(|o| o.docsizes.get(&rowid)) {
            Some(own) => Ok(own.clone()),
            None => self.blob(&self.index.docsize, rowid),
        }
    }

    fn document(&mut self, rowid: i64) -> fts::Result<Option<Vec<Vec<u8>>>> {
        let row = self.row(rowid).map_err(to_library)?;
        Ok(row.map(|row| row.iter().map(|value| text_of(value).into()).collect()))
    }
}

impl<R: Reads> StoreMut for Shadows<'_, R> {
    fn put_block(&mut self, id: i64, block: &[u8]) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            overlay.blocks.insert(id, block.to_vec());
            return Ok(());
        }
        let sql = format!(
            "REPLACE INTO {} VALUES (?, ?)",
            self.index.name(Shadow::Data)
        );
        self.write(&sql, &[id.into(), block.to_vec().into()])
    }

    fn delete_blocks(&mut self, first: i64, last: i64) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            overlay.blocks.retain(|id, _| !(first..=last).contains(id));
            overlay.deleted_blocks.push(first..=last);
            return Ok(());
        }
        let data = self.index.name(Shadow::Data);
        let sql = format!("DELETE FROM {data} WHERE id >= ? AND id <= ?");
        self.write(&sql, &[first.into(), last.into()])
    }

    fn put_term_page(&mut self, segment: i64, term: &[u8], page: i64) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            overlay.term_pages.insert((segment, term.to_vec()), page);
            return Ok(());
        }
        let sql = format!(
            "INSERT INTO {} VALUES (?, ?, ?)",
            self.index.name(Shadow::Idx)
        );
        self.write(&sql, &[segment.into(), term.to_vec().into(), page.into()])
    }

    fn delete_term_pages(&mut self, segment: i64) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            overlay.term_pages.retain(|(of, _), _| *of != segment);
            overlay.deleted_segments.insert(segment);
            return Ok(());
        }
        let sql = format!(
            "DELETE FROM {} WHERE segid = ?",
            self.index.name(Shadow::Idx)
        );
        self.write(&sql, &[segment.into()])
    }

    fn put_docsize(&mut self, rowid: i64, sizes: &[u8]) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            overlay.docsizes.insert(rowid, Some(sizes.to_vec()));
            return Ok(());
        }
        self.write(
            &self.index.put_docsize,
            &[rowid.into(), sizes.to_vec().into()],
        )
    }

    fn delete_docsize(&mut self, rowid: i64) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            overlay.docsizes.insert(rowid, None);
            return Ok(());
        }
        let sql = format!(
            "DELETE FROM {} WHERE id = ?",
            self.index.name(Shadow::Docsize)
        );
        self.write(&sql, &[rowid.into()])
    }

    fn clear(&mut self) -> fts::Result<()> {
        if let Some(overlay) = &mut self.overlay {
            **overlay = Overlay {
                is_cleared: true,
                ..Overlay::default()
            };
            return Ok(());
        }
        let shadows = self.index.table.shadows();
        let mut shadows = shadows.filter(|s| !matches!(s, Shadow::Content | Shadow::Config));
        shadows.try_for_each(|s| self.write(&format!("DELETE FROM {}", self.index.name(s)), &[]))
    }
}

/// The first value of a query's row, if it has one.
pub(super) fn value(source: &mut impl Reads, sql: &str, params: &[Value]) -> Result<Option<Value>> {
    let mut found = None;
    source.read(sql, params, |row| {
        found = Some(row.value(0)?);
        Ok(())
    })?;
    Ok(found)
}

/// A value as the bytes of its text. NULL has none.
pub(super) fn text_of(value: &Value) -> Cow<'_, [u8]> {
    match value {
        Value::Null => Cow::Borrowed(&[]),
        Value::Integer(integer) => integer.to_string().into_bytes().into(),
        Value::Real(real) => crate::adapter::real_as_text(*real).into_bytes().into(),
        Value::Text(text) => text.as_bytes().into(),
        Value::Blob(blob) => blob.into(),
    }
}

/// A value of `_config`.
pub(super) fn setting(value: &Value) -> Setting<'_> {
    let text = value.as_text().unwrap_or_default();
    let integer = value.as_integer().or_else(|| text.parse().ok());
    integer.map_or(Setting::Text(text), Setting::Integer)
}

pub(super) fn to_library(error: Error) -> fts::Error {
    fts::Error::Store(Box::new(error))
}

fn mismatch() -> Error {
    Error::Sql {
        code: ErrorCode::Mismatch,
        message: "datatype mismatch: a row of this FTS5 table needs an integer as its rowid".into(),
    }
}
