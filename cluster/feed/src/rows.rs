//! The events of one table in one view.

use std::ops::ControlFlow;

use axum::body::Bytes;
use tidegate_engine::adapter::Row;
use tidegate_engine::log::former_keys::Record;
use tidegate_engine::memory::{Reservation, UNCOUNTED_BYTES};
use tidegate_engine::schema::TableShape;
use tidegate_engine::statement_gate::search::SearchTable;
use tidegate_engine::{Error, ReadView, Result, names};

use crate::columns;
use crate::events::{self, RowEvents};
use crate::filter::{Filter, Form};

/// Keys at most so far apart are read by one query, with the rows between them.
const GAP_MAX: u64 = 8;

/// Events of one table, in each form that a subscriber wants.
pub(crate) struct Section {
    /// The folded name.
    pub(crate) table: String,
    forms: Vec<(Form, Bytes)>,
}

/// Reads rows into a [`Section`], until it has passed a size.
pub(crate) struct Rows {
    table: String,
    shape: TableShape,
    query: String,
    forms: Vec<RowEvents>,
    bytes_max: usize,
}

impl Section {
    /// Says that the table does not exist.
    pub(crate) fn absent(table: &str, filter: &Filter) -> Self {
        let event = Bytes::from(events::no_schema(table));
        Self {
            table: table.to_owned(),
            forms: filter
                .forms(table)
                .map(|form| (form, event.clone()))
                .collect(),
        }
    }

    /// `None` if this form has none.
    pub(crate) fn events(&self, form: Form) -> Option<Bytes> {
        let (_, events) = self.forms.iter().find(|(own, _)| *own == form)?;
        (!events.is_empty()).then(|| events.clone())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.forms.iter().map(|(_, events)| events.len()).sum()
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
        let wants = |part: fn(Form) -> bool| filter.forms(table).any(part);
        let mut read = match wants(|form| form.generated || form.decimals) {
            true => columns::declared(view, table, &shape)?,
            false => columns::stored(&shape),
        };
        let is_key = |name: &str| shape.primary_key.iter().any(|it| names::same(it, name));
        read.retain(|column| match column.is_generated {
            true => wants(|form| form.generated),
            false => wants(|form| form.rows) || wants(|form| form.keys) && is_key(&column.name),
        });
        let quoted = read.iter().map(|column| names::quote(&column.name));
        let columns = Vec::from_iter([rowid.clone()].into_iter().chain(quoted)).join(", ");
        // It walks the rowids in ascending order; ORDER BY would make the engine sort whole rows.
        let query = format!(
            "SELECT {columns} FROM {} NOT INDEXED WHERE {rowid} BETWEEN ? AND ?",
            shape.quoted_name()
        );
        Ok(Some(Self {
            table: table.to_owned(),
            forms: filter
                .forms(table)
                .map(|form| RowEvents::of(&shape, &read, form))
                .collect(),
            shape,
            query,
            bytes_max,
        }))
    }

    /// Writes the `schema` event.
    pub(crate) fn define(&mut self, view: &mut ReadView<'_>) -> Result<()> {
        let sql = view.declared_text(&self.table)?.unwrap_or_default();
        let sql = SearchTable::declared(&sql).unwrap_or(sql);
        let columns = columns::typed(view, &self.table, &self.shape)?;
        for events in &mut self.forms {
            events.schema(&self.shape, &columns, &sql);
        }
        Ok(())
    }

    /// Writes `gone` for former keys, in the forms with keys.
    pub(crate) fn remove(&mut self, record: &Record) -> Result<()> {
        record.for_each(|rowid, key| {
            for events in &mut self.forms {
                events.key_gone(rowid, key);
            }
        })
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
                        true => self.put(rowid, row),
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
            self.put(rowid, row);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(next)
    }

    pub(crate) fn finish(self) -> Result<Section> {
        let forms = self.forms.into_iter();
        let forms = forms.map(|events| Ok((events.form, counted(events.out)?)));
        Ok(Section {
            table: self.table,
            forms: forms.collect::<Result<_>>()?,
        })
    }

    fn is_full(&self) -> bool {
        self.forms.iter().map(|it| it.out.len()).sum::<usize>() >= self.bytes_max
    }

    fn put(&mut self, rowid: i64, row: &Row<'_>) {
        for events in &mut self.forms {
            events.put(rowid, |at| row.get(at + 1));
        }
    }

    fn gone(&mut self, rowid: i64) {
        for events in &mut self.forms {
            events.rowid_gone(rowid);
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
