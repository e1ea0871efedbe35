//! The events of one table in one view.

use std::ops::ControlFlow;

use axum::body::Bytes;
use tidegate_engine::memory::{Reservation, UNCOUNTED_BYTES};
use tidegate_engine::schema::TableShape;
use tidegate_engine::statement_gate::search::SearchTable;
use tidegate_engine::{Error, ReadView, Result, names};

use crate::events::{self, RowEvents};
use crate::filter::Filter;

/// Keys at most so far apart are read by one query, with the rows between them.
const GAP_MAX: u64 = 8;

/// Events of one table, in the two forms. A form that no subscriber wants is empty.
pub(crate) struct Section {
    /// The folded name.
    pub(crate) table: String,
    pub(crate) rowids: Bytes,
    pub(crate) rows: Bytes,
}

/// Reads rows into a [`Section`], until it has passed a size.
pub(crate) struct Rows {
    table: String,
    shape: TableShape,
    query: String,
    events: RowEvents,
    rowids: Option<String>,
    rows: Option<String>,
    bytes_max: usize,
}

impl Section {
    /// Says that the table does not exist.
    pub(crate) fn absent(table: &str) -> Self {
        let event = Bytes::from(events::no_schema(table));
        Self {
            table: table.to_owned(),
            rowids: event.clone(),
            rows: event,
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.rowids.len() + self.rows.len()
    }
}

impl Rows {
    /// `None` when the view has no such table.
    pub(crate) fn open(
        view: &mut ReadView<'_>,
        table: &str,
        filter: &Filter,
        bytes_max: usize,
    ) -> Result<Option<Self>> {
        let Some(shape) = view.declared_shape(table)? else {
            return Ok(None);
        };
        let rowid = names::quote(&shape.rowid_alias);
        let columns = match filter.rows.has(table) {
            true => format!("{rowid}, {}", shape.column_list()),
            false => rowid.clone(),
        };
        // It walks the rowids in ascending order; ORDER BY would make the engine sort whole rows.
        let query = format!(
            "SELECT {columns} FROM {} NOT INDEXED WHERE {rowid} BETWEEN ? AND ?",
            shape.quoted_name()
        );
        Ok(Some(Self {
            table: table.to_owned(),
            events: RowEvents::of(&shape),
            shape,
            query,
            rowids: filter.rowids.has(table).then(String::new),
            rows: filter.rows.has(table).then(String::new),
            bytes_max,
        }))
    }

    /// Writes the `schema` event.
    pub(crate) fn define(&mut self, view: &mut ReadView<'_>) -> Result<()> {
        let sql = view.declared_text(&self.table)?.unwrap_or_default();
        let sql = SearchTable::declared(&sql).unwrap_or(sql);
        let event = events::schema(&self.shape, &sql);
        for out in [&mut self.rowids, &mut self.rows].into_iter().flatten() {
            out.push_str(&event);
        }
        Ok(())
    }

    /// Writes `put` or `gone` for ascending keys. Returns how many of them are done.
    pub(crate) fn read_keys(&mut self, view: &mut ReadView<'_>, keys: &[i64]) -> Result<usize> {
        let query = self.query.clone();
        let mut done = 0;
        for run in keys.chunk_by(|a, b| a.abs_diff(*b) <= GAP_MAX) {
            let end = done + run.len();
            let ends = [run[0].into(), run[run.len() - 1].into()];
            view.query_until(&query, &ends, |row| {
                let rowid = row.integer(0)?;
                while done < end && keys[done] <= rowid {
                    if self.is_full() {
                        return Ok(ControlFlow::Break(()));
                    }
                    match keys[done] == rowid {
                        true => self.put(rowid, row.values().skip(1)),
                        false => self.gone(keys[done]),
                    }
                    done += 1;
                }
                Ok(ControlFlow::Continue(()))
            })?;
            while done < end && !self.is_full() {
                self.gone(keys[done]);
                done += 1;
            }
            if self.is_full() {
                break;
            }
        }
        Ok(done)
    }

    /// Writes `put` for the rows from `first` on. Returns where to go on, unless the table has ended.
    pub(crate) fn read_from(&mut self, view: &mut ReadView<'_>, first: i64) -> Result<Option<i64>> {
        let query = self.query.clone();
        let mut next = None;
        view.query_until(&query, &[first.into(), i64::MAX.into()], |row| {
            let rowid = row.integer(0)?;
            if self.is_full() {
                next = Some(rowid);
                return Ok(ControlFlow::Break(()));
            }
            self.put(rowid, row.values().skip(1));
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(next)
    }

    pub(crate) fn finish(self) -> Result<Section> {
        Ok(Section {
            table: self.table,
            rowids: counted(self.rowids.unwrap_or_default())?,
            rows: counted(self.rows.unwrap_or_default())?,
        })
    }

    fn is_full(&self) -> bool {
        let forms = [&self.rowids, &self.rows].into_iter().flatten();
        forms.map(String::len).sum::<usize>() >= self.bytes_max
    }

    fn put<'v>(&mut self, rowid: i64, values: impl Iterator<Item = tidegate_engine::ValueRef<'v>>) {
        if let Some(out) = &mut self.rowids {
            self.events.put(out, rowid);
        }
        if let Some(out) = &mut self.rows {
            self.events.put_row(out, rowid, values);
        }
    }

    fn gone(&mut self, rowid: i64) {
        for out in [&mut self.rowids, &mut self.rows].into_iter().flatten() {
            self.events.gone(out, rowid);
        }
    }
}

/// Events count against the node's memory, like results, until the last subscriber has been sent them.
fn counted(mut events: String) -> Result<Bytes> {
    struct Counted {
        events: String,
        _memory: Reservation,
    }
    impl AsRef<[u8]> for Counted {
        fn as_ref(&self) -> &[u8] {
            self.events.as_bytes()
        }
    }
    if events.len() <= UNCOUNTED_BYTES {
        return Ok(events.into());
    }
    events.shrink_to_fit();
    let mut memory = Reservation::default();
    if !memory.try_resize(events.len()) {
        return Err(Error::Overloaded(format!(
            "{} bytes of events do not fit into this node's memory (node.memory) beside what other clients have \
             not read yet",
            events.len()
        )));
    }
    Ok(Bytes::from_owner(Counted {
        events,
        _memory: memory,
    }))
}
