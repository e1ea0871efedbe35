//! Quarantine: what only this copy holds, written down before it is given up.
//!
//! A former primary may hold commits that nobody else has. They are never merged, because nobody
//! knows what they would mean after what was written elsewhere, and never dropped in silence.
//! Before such a copy is replaced, its tail is written into a file that people can read: the
//! schema statements in it, and each row it touched as this copy has it at its head, or that
//! the row is gone. It is SQL that [cannot run](super::inert) unedited, because what the
//! rows meant may have changed.
//!
//! ```text
//! -- Tidegate quarantine 2
//! (a warning, and a statement that fails)
//! -- (who, where, why: lines of the caller)
//! -- after 1042 up to 1077
//! -- > ALTER TABLE t ADD COLUMN b;
//! -- > INSERT OR REPLACE INTO "t"("rowid", "a") VALUES (7, 'x');
//! -- > DELETE FROM "t" WHERE "rowid" = 8;
//! -- user_version 3, application_id 0, and all triggers:
//! -- CREATE TRIGGER …
//! -- counts transactions=3 statements=1 rows=1 deleted=1
//! -- xxh3-128 0123456789abcdef0123456789abcdef
//! ```
//!
//! The hash is of all bytes before its line. The file is written beside its place, synced and
//! renamed, so there is a whole file or none; writing the same tail again gives the same name.

use std::fs::{File, OpenOptions};
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::inert;
use crate::adapter::Connection;
use crate::batch::finals;
use crate::batch::plan;
use crate::batch::rows::json_list;
use crate::change::{LogItem, Seq};
use crate::disk::create_dir;
use crate::error::{Error, Result};
use crate::log::column_origins;
use crate::log::meta;
use crate::log::view::ReadView;
use crate::log::{self, COMMIT_RECORD};
use crate::names;
use crate::schema::row_statements::list_query;
use crate::schema::triggers;
use crate::schema::{TableShape, table_shape};
use crate::value::ValueRef;

/// Name of the folder inside a data directory.
pub const QUARANTINE_DIR: &str = "quarantine";

/// Keys looked up at a time.
const KEYS_AT_ONCE: usize = 1024;

/// How much a tail holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Counts {
    /// Commits. One may hold statements of several clients; of a tail that was itself applied
    /// from elsewhere, batches, which may hold several commits.
    pub transactions: u64,
    /// Schema statements.
    pub statements: u64,
    /// Rows written.
    pub rows: u64,
    /// Rows deleted.
    pub deleted: u64,
}

/// A file of the quarantine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantined {
    /// Where it is.
    pub path: PathBuf,
    /// What it holds.
    pub counts: Counts,
}

/// Writes down everything after `from` in this view, durably. `about` are lines for people, who
/// this is and why. `None` if nothing after `from` is a client's.
///
/// [`Error::SnapshotRequired`] when the log does not reach back to `from`: then it is not known
/// what the tail touched.
pub fn write(
    view: &mut ReadView<'_>,
    data_dir: &Path,
    from: Seq,
    about: &[String],
) -> Result<Option<Quarantined>> {
    let to = view.head();
    let (items, transactions) = view.with(|connection| {
        let items = read_tail(connection, from, to)?;
        Ok((items, count_transactions(connection, from)?))
    })?;
    if transactions == 0 {
        return Ok(None);
    }
    let dir = data_dir.join(QUARANTINE_DIR);
    create_dir(&dir)?;
    let path = dir.join(format!("after-{from}-up-to-{to}.sql"));
    let mut file = Writing::begin(&path)?;
    file.line(inert::HEAD)?;
    for line in about {
        file.line(&format!("-- {}", line.replace(['\n', '\r'], " ")))?;
    }
    file.line(&format!("-- after {from} up to {to}"))?;
    file.counts.transactions = transactions;
    view.with(|connection| write_items(connection, &mut file, &items))?;
    let counts = file.finish(data_dir)?;
    Ok(Some(Quarantined { path, counts }))
}

/// Returns whether the log after `from` has a schema statement, or a row other than an epoch record.
///
/// # Errors
///
/// [`Error::SnapshotRequired`] when the log does not reach back to `from`.
pub fn has_writes(view: &mut ReadView<'_>, from: Seq) -> Result<bool> {
    let to = view.head();
    let items = view.with(|connection| read_tail(connection, from, to))?;
    Ok(items.iter().any(|item| match item {
        LogItem::Ddl(_) => true,
        LogItem::Interval(it) => it.touched.keys().any(|table| table != names::HISTORY_TABLE),
    }))
}

fn read_tail(connection: &mut Connection, from: Seq, to: Seq) -> Result<Vec<LogItem>> {
    if from < meta::floor(connection)? {
        return Err(Error::SnapshotRequired(format!(
            "the log does not reach back to {from}"
        )));
    }
    log::read_slice(connection, from, to)
}

/// The files of a data directory's quarantine. One that cannot be read counts as nothing.
pub fn list(data_dir: &Path) -> Result<Vec<Quarantined>> {
    let entries = match std::fs::read_dir(data_dir.join(QUARANTINE_DIR)) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error.into()),
    };
    let mut files = Vec::new();
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "sql") {
            let counts = read_counts(&path).unwrap_or_default();
            files.push(Quarantined { path, counts });
        }
    }
    files.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(files)
}

/// True if the file is whole: its last line is the hash of everything before.
pub fn is_whole(path: &Path) -> Result<bool> {
    let bytes = std::fs::read(path)?;
    let body_len = bytes.strip_suffix(b"\n").and_then(|bytes| {
        let last = bytes.iter().rposition(|b| *b == b'\n')?;
        Some(last + 1)
    });
    let Some(at) = body_len else {
        return Ok(false);
    };
    let (body, last) = bytes.split_at(at);
    Ok(last == hash_line(xxh3_128(body)).as_bytes())
}

fn hash_line(hash: u128) -> String {
    format!("-- xxh3-128 {hash:032x}\n")
}

/// The counts near the end of a file.
fn read_counts(path: &Path) -> Option<Counts> {
    use std::io::{Read, Seek, SeekFrom};
    /// The last two lines take less.
    const TAIL: u64 = 512;
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL)))
        .ok()?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let line = text
        .lines()
        .rev()
        .find(|line| line.starts_with("-- counts "))?;
    let number = |name: &str| {
        let word = line.split(' ').find_map(|word| word.strip_prefix(name))?;
        word.strip_prefix('=')?.parse().ok()
    };
    Some(Counts {
        transactions: number("transactions")?,
        statements: number("statements")?,
        rows: number("rows")?,
        deleted: number("deleted")?,
    })
}

/// Commits after `from` that touched more than the history. Every write runs in a transaction of
/// ours, for which the engine writes exactly one COMMIT record.
fn count_transactions(connection: &mut Connection, from: Seq) -> Result<u64> {
    let (mut count, mut is_clients) = (0, false);
    let sql =
        "SELECT change_type, table_name FROM turso_cdc WHERE change_id > ? ORDER BY change_id";
    connection.query(sql, &[from.to_sql().into()], |row| {
        if row.integer(0)? == COMMIT_RECORD {
            count += u64::from(is_clients);
            is_clients = false;
        } else if row.get(1).as_text() != Some(names::HISTORY_TABLE) {
            is_clients = true;
        }
        Ok(())
    })?;
    count += u64::from(is_clients);
    let sql = format!(
        "SELECT count(*) FROM {} WHERE to_seq > ?",
        names::KEYS_TABLE
    );
    let packed = connection.query_integer(&sql, &[from.to_sql().into()])?;
    Ok(count + packed.and_then(|n| u64::try_from(n).ok()).unwrap_or(0))
}

fn write_items(connection: &mut Connection, file: &mut Writing, items: &[LogItem]) -> Result<()> {
    for item in items {
        if let LogItem::Ddl(ddl) = item {
            file.counts.statements += 1;
            file.statement(&format!("{};", ddl.sql.trim_end().trim_end_matches(';')))?;
        }
    }
    for (table, keys) in plan::plan(items)?.puts {
        if names::is_user(&table)
            && ![
                names::FORMER_KEYS_TABLE,
                column_origins::GENERATIONS_TABLE,
                column_origins::TABLE,
            ]
            .contains(&table.as_str())
        {
            let shape = table_shape(connection, &table)?.ok_or_else(|| {
                Error::Corrupt(format!("the log names table {table}, which does not exist"))
            })?;
            for keys in keys.chunks(KEYS_AT_ONCE) {
                write_rows(connection, file, &shape, keys)?;
            }
        }
    }
    write_finals(connection, file)
}

/// Triggers and the numbers of the header leave no rows in the log: it is not known whether the tail
/// changed them, so they are told as they are.
fn write_finals(connection: &mut Connection, file: &mut Writing) -> Result<()> {
    let header = finals::read_header(connection)?;
    file.line(&format!(
        "-- user_version {}, application_id {}, and all triggers:",
        header.user_version, header.application_id
    ))?;
    for trigger in triggers::trigger_set(connection)? {
        for line in trigger.sql.lines() {
            file.line(&format!("-- {line}"))?;
        }
    }
    Ok(())
}

/// Each key is put or deleted: rows come in the order of the keys.
fn write_rows(
    connection: &mut Connection,
    file: &mut Writing,
    shape: &TableShape,
    keys: &[i64],
) -> Result<()> {
    let mut wanted = keys.iter().copied().peekable();
    let rowid = names::quote(&shape.rowid_alias);
    let (table, columns) = (shape.quoted_name(), shape.column_list());
    let gone = |file: &mut Writing, key: i64| {
        file.counts.deleted += 1;
        file.statement(&format!("DELETE FROM {table} WHERE {rowid} = {key};"))
    };
    connection.query(&list_query(shape), &[json_list(keys).into()], |row| {
        let key = row.integer(0)?;
        while let Some(absent) = wanted.next_if(|wanted| *wanted < key) {
            gone(file, absent)?;
        }
        wanted.next_if_eq(&key);
        file.counts.rows += 1;
        let mut line = format!("INSERT OR REPLACE INTO {table}({rowid}, {columns}) VALUES ({key}");
        for value in row.values().skip(1) {
            line.push_str(", ");
            push_literal(&mut line, value);
        }
        line.push_str(");");
        file.statement(&line)
    })?;
    for absent in wanted {
        gone(file, absent)?;
    }
    Ok(())
}

/// A value as SQL that gives exactly it.
fn push_literal(line: &mut String, value: ValueRef<'_>) {
    match value {
        ValueRef::Null => line.push_str("NULL"),
        ValueRef::Integer(i64::MIN) => line.push_str("(-9223372036854775807 - 1)"),
        ValueRef::Integer(number) => line.push_str(&number.to_string()),
        ValueRef::Real(number) => line.push_str(&crate::reals::exact_sql(number)),
        ValueRef::Text(bytes) => match std::str::from_utf8(bytes) {
            // One line for each row, whatever is in it.
            Ok(text) if !text.contains(['\0', '\n', '\r']) => line.push_str(&names::literal(text)),
            _ => {
                line.push_str("CAST(");
                push_hex(line, bytes);
                line.push_str(" AS TEXT)");
            }
        },
        ValueRef::Blob(bytes) => push_hex(line, bytes),
    }
}

fn push_hex(line: &mut String, bytes: &[u8]) {
    line.push_str("X'");
    line.push_str(&hex::encode(bytes));
    line.push('\'');
}

/// A file on its way into its place.
struct Writing {
    path: PathBuf,
    temporary: PathBuf,
    file: BufWriter<File>,
    hasher: Box<Xxh3>,
    counts: Counts,
}

impl Writing {
    fn begin(path: &Path) -> Result<Self> {
        let temporary = path.with_extension("new");
        let file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&temporary)?;
        Ok(Self {
            path: path.to_owned(),
            temporary,
            file: BufWriter::new(file),
            hasher: Box::new(Xxh3::new()),
            counts: Counts::default(),
        })
    }

    fn line(&mut self, line: &str) -> Result<()> {
        for bytes in [line.as_bytes(), b"\n"] {
            self.hasher.update(bytes);
            self.file.write_all(bytes)?;
        }
        Ok(())
    }

    fn statement(&mut self, sql: &str) -> Result<()> {
        self.line(&inert::comment_out(sql))
    }

    fn finish(mut self, data_dir: &Path) -> Result<Counts> {
        let Counts {
            transactions,
            statements,
            rows,
            deleted,
        } = self.counts;
        self.line(&format!(
            "-- counts transactions={transactions} statements={statements} rows={rows} \
             deleted={deleted}"
        ))?;
        let hash = hash_line(self.hasher.digest128());
        self.file.write_all(hash.as_bytes())?;
        self.file.flush()?;
        self.file.get_ref().sync_all()?;
        std::fs::rename(&self.temporary, &self.path)?;
        // The folder may be new, and so is the name in it.
        for dir in [data_dir.join(QUARANTINE_DIR), data_dir.to_owned()] {
            File::open(dir)?.sync_all()?;
        }
        Ok(self.counts)
    }
}
