//! What a batch does to a copy, in this order:
//!
//! 1. every touched row is deleted, under the table names valid at the start; those that
//!    both copies have may be changed in place instead (`in_place`), if the schema stays;
//! 2. the schema statements are run again (triggers are not among them);
//! 3. the rows are put, under the names valid at the end;
//! 4. sequences, `user_version`, `application_id` and the dormant triggers are set;
//! 5. the stretch of the log is stored, so that this copy knows its position by its own log
//!    and can feed another.
//!
//! Deleting all before putting any lets unique values be swapped. A put is a plain INSERT: a
//! conflict would mean that this copy holds a row that its source does not, and is an alarm,
//! not something to replace.

use std::sync::Arc;

use crate::adapter::{Connection, INSERT_LOG_ROW};
use crate::batch::deferred::Deferred;
use crate::batch::finals::{self, HeaderValues};
use crate::batch::in_place::{self, Settled};
use crate::batch::page_limit::{PageLimit, STEP_ROWS};
use crate::batch::plan::{self, Plan};
use crate::batch::rows::{self, Puts};
use crate::batch::spool::Spool;
use crate::batch::{BatchReader, Header, Part, Record, counters};
use crate::change::{LogItem, Seq, Touched};
use crate::codec;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::log::logged::CLEARED;
use crate::log::tail;
use crate::log::{COMMIT_RECORD, INSERT_RECORD};
use crate::names;
use crate::schema::objects::Objects;
use crate::schema::row_statements::RowStatements;
use crate::schema::texts::Change;
use crate::schema::triggers::{self, Trigger};
use crate::value::Value;

/// Some errors end the transaction and leave the connection in autocommit, where each later
/// statement would be a commit of its own.
pub(super) fn check_open(connection: &Connection) -> Result<()> {
    if connection.is_autocommit() {
        Err(Error::Diverging(
            "the transaction of a batch was ended by a statement in it".into(),
        ))
    } else {
        Ok(())
    }
}

/// The final values that a batch carried.
#[derive(Default)]
struct Final {
    /// They are encoded as in the batch.
    sequences: Option<Vec<u8>>,
    header: Option<HeaderValues>,
    triggers: Option<Vec<Trigger>>,
}

impl Final {
    fn is_complete(&self) -> bool {
        self.sequences.is_some() && self.header.is_some() && self.triggers.is_some()
    }
}

/// What a batch did.
pub(super) struct Counts {
    /// Rows put.
    pub rows: u64,
    /// Rows that it names: those that were put, and those that are gone.
    keys: u64,
    /// Those of `rows` that hold former keys. They belong to the log, and are not among `keys`.
    former: u64,
}

impl Counts {
    /// True when it deletes more rows than it puts, or puts none, as a DROP.
    pub(super) fn is_deletion(&self) -> bool {
        let rows = self.rows.saturating_sub(self.former);
        rows == 0 || self.keys > 2 * rows
    }
}

pub(super) struct Apply<'c> {
    connection: &'c mut Connection,
    /// Read again behind the schema statements.
    objects: Arc<Objects>,
    header: Header,
    items: Vec<LogItem>,
    plan: Plan,
    puts: Option<Puts>,
    settled: Settled,
    limit: PageLimit,
    /// `None` if neither its rows nor its statements can move one.
    sequences_before: Option<Vec<u8>>,
    /// What this copy alone has touched since the batch's start, if it is to be given up.
    pub(super) tail: Option<Touched>,
    pub(super) deferred: Option<&'c mut Deferred>,
}

impl<'c> Apply<'c> {
    pub(super) fn new(
        connection: &'c mut Connection,
        header: Header,
        bytes_max: u64,
    ) -> Result<Self> {
        Ok(Self {
            objects: Objects::of(connection)?,
            connection,
            header,
            items: Vec::new(),
            plan: Plan::default(),
            puts: None,
            settled: Settled::new(),
            limit: PageLimit::new(bytes_max),
            sequences_before: None,
            tail: None,
            deferred: None,
        })
    }

    pub(super) fn run(mut self, reader: &mut BatchReader<'_>) -> Result<Counts> {
        let mut last = Final::default();
        let (mut in_log, mut keys) = (true, 0);
        let (mut is_former, mut former) = (false, 0);
        let batch = reader.spool();
        loop {
            let part = reader.read_part()?;
            if in_log && !matches!(part, Part::Record(Record::Item(_))) {
                in_log = false;
                keys = self.begin_rows(batch)?;
            }
            let record = match part {
                Part::Record(record) => record,
                Part::Counters(list) => {
                    last.sequences = Some(list.to_vec());
                    continue;
                }
            };
            match record {
                Record::Item(item) => self.items.push(item),
                Record::Table { name, columns } => {
                    is_former = name == names::FORMER_KEYS_TABLE;
                    self.begin_table(name, &columns)?;
                }
                Record::Row { rowid, values } => {
                    let puts = self.puts.as_mut().expect("a row follows its table");
                    puts.put(self.connection, rowid, &values)?;
                    self.limit.note(self.connection, 1)?;
                    former += u64::from(is_former);
                }
                Record::Sequences(_) => unreachable!("they are a part of their own"),
                Record::Pragmas(header) => last.header = Some(header),
                Record::Triggers(triggers) => last.triggers = Some(triggers),
                Record::End { rows } => {
                    self.end(last)?;
                    return Ok(Counts { rows, keys, former });
                }
            }
        }
    }

    fn end(mut self, last: Final) -> Result<()> {
        self.flush()?;
        if self.tail.is_some() && !last.is_complete() {
            return Err(Error::Format(
                "a batch for a copy with changes of its own lacks final values".into(),
            ));
        }
        self.set_finals(last)?;
        self.store_log()?;
        check_open(self.connection)
    }

    /// The log is read: delete the touched rows and change the schema. Gives the number of those rows.
    fn begin_rows(&mut self, batch: &Spool) -> Result<u64> {
        check_items(&self.items, self.header)?;
        self.plan = plan::plan(&self.items)?;
        if let Some(tail) = &self.tail {
            tail::check_covered(tail, &self.plan.deletes)?;
        }
        let mut tables = self.plan.puts.keys();
        if self.plan.has_ddl || tables.any(|table| self.connection.may_have_sequence(table)) {
            self.sequences_before = Some(counters::with_list(self.connection, <[u8]>::to_vec)?);
            for table in self.plan.puts.keys() {
                if self.connection.may_have_sequence(table) {
                    counters::bring_near(self.connection, table)?;
                }
            }
        }
        let changes_schema =
            |item: &LogItem| matches!(item, LogItem::Ddl(ddl) if !ddl.sql.starts_with(CLEARED));
        if !self.plan.has_ddl {
            self.settled = in_place::settle(self.connection, batch, &self.plan, &mut self.limit)?;
        } else if self.items.iter().any(changes_schema) {
            // A schema statement may change any number of pages.
            self.limit = PageLimit::new(u64::MAX);
        }
        let mut touched = 0;
        for (table, mut keys) in std::mem::take(&mut self.plan.deletes) {
            if table != names::FORMER_KEYS_TABLE {
                touched += keys.len() as u64;
            }
            if let Some(settled) = self.settled.get(&table) {
                keys.retain(|key| settled.binary_search(key).is_err());
            }
            let table = self.table(&table)?;
            for keys in keys.chunks(STEP_ROWS) {
                rows::delete_rows(self.connection, &table, keys)?;
                self.limit.note(self.connection, keys.len())?;
            }
        }
        if self.plan.has_ddl {
            touched += self.run_statements()?;
        }
        Ok(touched)
    }

    /// Prepared statements do not outlive a change of what they refer to. Gives the number of rows in cleared tables.
    fn run_statements(&mut self) -> Result<u64> {
        let mut cleared = 0;
        self.connection.clear_statements();
        for item in &self.items {
            if let LogItem::Ddl(ddl) = item {
                let statement = parse_one(&ddl.sql)?;
                if let Some(deferred) = &mut self.deferred
                    && deferred.run(self.connection, &ddl.sql, &statement)?
                {
                    continue;
                }
                let change = Change::before(self.connection, &ddl.sql, &statement)?;
                // Any error rolls the whole batch back.
                let rows = self
                    .connection
                    .without_journal(|c| rows::run(c, &ddl.sql, std::iter::empty()))?;
                change.note(self.connection)?;
                crate::log::meta::note_marker(self.connection, &ddl.sql)?;
                if ddl.sql.starts_with(CLEARED) {
                    cleared += rows.unsigned_abs();
                }
            }
        }
        self.connection.clear_statements();
        self.objects = Objects::of(self.connection)?;
        Ok(cleared)
    }

    fn begin_table(&mut self, name: &str, columns: &[&str]) -> Result<()> {
        let table = self.table(name)?;
        if table.shape.columns != columns {
            return Err(Error::Diverging(format!(
                "table {name} has columns {:?} here and {columns:?} in the batch",
                table.shape.columns
            )));
        }
        let keys = self.plan.puts.remove(&crate::ddl::fold(name));
        let keys = keys.ok_or_else(|| {
            Error::Diverging(format!("rows of table {name}, which the log does not name"))
        })?;
        self.flush()?;
        let settled = self.settled.remove(&crate::ddl::fold(name));
        self.puts = Some(Puts::new(table, keys, settled.unwrap_or_default()));
        Ok(())
    }

    fn flush(&mut self) -> Result<()> {
        match self.puts.take() {
            Some(mut puts) => puts.flush(self.connection),
            None => Ok(()),
        }
    }

    /// Sequences are set even when the batch has none: a put moves them, where on the source
    /// an UPDATE of the key did not.
    fn set_finals(&mut self, last: Final) -> Result<()> {
        if let Some(sequences) = last.sequences.or(self.sequences_before.take()) {
            finals::write_counters(self.connection, &sequences)?;
        }
        if let Some(header) = last.header {
            finals::write_header(self.connection, header)?;
        }
        if let Some(triggers) = last.triggers {
            triggers::replace_dormant(self.connection, &triggers)?;
        }
        check_open(self.connection)
    }

    fn store_log(&mut self) -> Result<()> {
        let items = std::mem::take(&mut self.items);
        let mut last = self.header.from;
        for item in &items {
            match item {
                LogItem::Interval(interval) => self.store_row(
                    &format!(
                        "INSERT INTO {}(to_seq, from_seq, keys) VALUES (?, ?, ?)",
                        names::KEYS_TABLE
                    ),
                    &[
                        interval.to.to_sql().into(),
                        interval.from.to_sql().into(),
                        codec::encode_keys(&interval.touched).into(),
                    ],
                )?,
                LogItem::Ddl(ddl) => {
                    let at = ddl.seq.to_sql();
                    let sql = format!("INSERT INTO {}(id, sql) VALUES (?, ?)", names::DDL_TABLE);
                    self.store_row(&sql, &[at.into(), ddl.sql.as_str().into()])?;
                    let touched = [names::DDL_TABLE.into(), at.into()];
                    self.store_captured(ddl.seq, INSERT_RECORD, touched)?;
                    last = ddl.seq;
                }
            }
        }
        if last < self.header.to {
            let nothing = [Value::Null, Value::Null];
            self.store_captured(self.header.to, COMMIT_RECORD, nothing)?;
        }
        Ok(())
    }

    /// A row of the engine's own log, as the primary has it.
    fn store_captured(&mut self, seq: Seq, change: i64, touched: [Value; 2]) -> Result<()> {
        let [table, key] = touched;
        let time = self.header.committed_ms / 1000;
        let transaction = self.header.from.next().to_sql();
        let row = [
            seq.to_sql().into(),
            time.into(),
            transaction.into(),
            change.into(),
            table,
            key,
        ];
        self.store_row(INSERT_LOG_ROW, &row)
    }

    fn store_row(&mut self, sql: &str, row: &[Value]) -> Result<()> {
        rows::run(self.connection, sql, row.iter().map(Value::as_ref))?;
        Ok(())
    }

    fn table(&self, table: &str) -> Result<Arc<RowStatements>> {
        self.objects.statements(table)?.ok_or_else(|| {
            Error::Diverging(format!("the batch names table {table}, which is not here"))
        })
    }
}

/// Items ascend, lie in the batch, and name only tables that are replicated as rows.
fn check_items(items: &[LogItem], header: Header) -> Result<()> {
    let mut last = header.from;
    for item in items {
        let ascends = match item {
            LogItem::Interval(interval) => {
                tail::check_tables(interval.touched.keys())?;
                interval.from >= last && interval.to > interval.from
            }
            LogItem::Ddl(ddl) => ddl.seq > last,
        };
        if !ascends || item.end() > header.to {
            return Err(Error::Format(format!(
                "an item ends at {} in a batch from {} to {}, after {last}",
                item.end(),
                header.from,
                header.to
            )));
        }
        last = item.end();
    }
    Ok(())
}
