//! Writing with the log's rules: what every transaction on a capturing connection must do so
//! that its effect can be shipped.
//!
//! Capture alone is not enough. Schema statements leave no usable trace, so each one becomes
//! a row of `_tidegate_ddl` in the same transaction. Sequences, `user_version`,
//! `application_id` and triggers leave none at all; they travel as final values, but only if
//! the log's head moves, so a transaction that changed nothing else touches the tick row.
//! And if the engine ever changes rows without capturing them, no replica could know: that is
//! looked for before every COMMIT, and the transaction is refused.
//!
//! The writer, interactive transactions, promotion and the tests all go through here, inside
//! a transaction that they opened themselves:
//!
//! ```text
//! BEGIN IMMEDIATE
//!   Ledger::begin            the head before
//!   … statements …           ledger.wrote(changes, quiet) for each that succeeded
//!   run_ddl                  for each schema statement
//!   ROLLBACK TO …            ledger.undone(), when what was counted is taken back
//!   ledger.seal              tick if needed; refuses an uncaptured write
//! COMMIT                     the engine adds its own record, so the head is read afterwards
//! ```

use turso_parser::ast::{CreateTableBody, Expr, Limit, Literal, OneSelect, Select, Stmt};
use turso_parser::lexer::Lexer;
use turso_parser::token::TokenType;

use crate::adapter::journal::{IN_RANGES, too_large};
use crate::adapter::{Connection, Watermark};
use crate::bulk::{self, Excess};
use crate::change::Seq;
use crate::ddl::{self, DdlEffect};
use crate::error::{Error, Result};
use crate::log::{DELETE_RECORD, INSERT_RECORD, column_origins};
use crate::names;
use crate::schema::texts::Change;
use crate::stored_text::print;

/// The savepoint in which a CREATE TABLE AS is tried. Clients cannot name it.
const SHAPE_SAVEPOINT: &str = "\"_tidegate_shape\"";

/// How the logged statement of a cleared table begins. Its quoted name follows.
pub(crate) const CLEARED: &str = "DELETE FROM ";
/// A table with fewer rows is not cleared, but has each of them deleted and logged.
pub(crate) const CLEARED_ROWS_MIN: u32 = 1_000;

/// What an open transaction owes the log. Made right after BEGIN, used up by [`Self::seal`].
#[derive(Debug, Clone)]
pub struct Ledger {
    before: Seq,
    begun: Watermark,
    /// Head since which `changed` counts.
    counted_from: Seq,
    changed: u64,
    quiet: bool,
    has_reindexed: bool,
    /// A statement has set a sequence or a number in the header, which the log does not show.
    pub(crate) has_unlogged: bool,
}

/// A transaction that may now be committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sealed {
    /// The head before the transaction.
    pub before: Seq,
    /// The head at this moment. COMMIT adds one record of the engine's own when it moved.
    pub head: Seq,
}

impl Sealed {
    /// True when the transaction changes something that is replicated.
    pub fn moved(&self) -> bool {
        self.head > self.before
    }

    /// True when the open transaction deletes more rows and schema objects than it adds. Our own rows do not count.
    pub(crate) fn is_deletion(&self, connection: &mut Connection) -> Result<bool> {
        let sql = "SELECT change_type, table_name FROM turso_cdc WHERE change_id > ? AND table_name IS NOT NULL";
        let mut added = 0_i64;
        connection.query(sql, &[self.before.to_sql().into()], |row| {
            let table = row.text(1)?;
            if ![
                names::DDL_TABLE,
                names::ANSWERS_TABLE,
                names::FORMER_KEYS_TABLE,
            ]
            .contains(&table)
            {
                let kind = row.integer(0)?;
                added += i64::from(kind == INSERT_RECORD) - i64::from(kind == DELETE_RECORD);
            }
            Ok(())
        })?;
        let sql = format!("SELECT sql FROM {} WHERE id > ?", names::DDL_TABLE);
        connection.query(&sql, &[self.before.to_sql().into()], |row| {
            added -= i64::from(rows_cleared_by(row.text(0)?));
            Ok(())
        })?;
        Ok(added < 0)
    }
}

impl Ledger {
    /// Starts counting. Call it inside the transaction, before its first write.
    pub fn begin(connection: &mut Connection) -> Result<Self> {
        let before = head(connection)?;
        Ok(Self {
            before,
            begun: connection.watermark()?,
            counted_from: before,
            changed: 0,
            quiet: false,
            has_reindexed: false,
            has_unlogged: false,
        })
    }

    /// The same for a client's transaction, which has these savepoints, and is stopped when it exceeds `bytes_max`.
    pub(crate) fn begin_limited(
        connection: &mut Connection,
        bytes_max: u64,
        size_limit: Option<u64>,
        savepoints: &[String],
    ) -> Result<Self> {
        let ledger = Self::begin(connection)?;
        // A database that is above its limit must still be able to rewrite or delete all that it has.
        let log_bytes = match size_limit {
            Some(limit) => Some(limit.max(connection.database_bytes()?)),
            None => None,
        };
        connection.limit_transaction(ledger.begun, bytes_max, log_bytes, savepoints);
        Ok(ledger)
    }

    /// The head before the transaction.
    pub fn before(&self) -> Seq {
        self.before
    }

    /// Returns the state of the pages before the transaction.
    pub(crate) fn begun(&self) -> Watermark {
        self.begun
    }

    /// An error if the transaction has changed more than a COMMIT has memory for.
    pub fn check_size(&self, connection: &mut Connection, bytes_max: u64) -> Result<()> {
        match bulk::fit_commit(connection, (self.begun, self.before), (bytes_max, 0))? {
            None => Ok(()),
            Some(Excess::Bytes(_)) => Err(too_large(bytes_max)),
            Some(Excess::Rows(rows_max)) => Err(Error::TooLarge(format!(
                "the transaction changes more than the {rows_max} rows that this node has memory for (node.memory); \
                 nothing was changed. {IN_RANGES}"
            ))),
        }
    }

    /// Notes a statement that succeeded and reported so many changed rows. `quiet` says that
    /// it may have changed something that leaves no log row: every INSERT (an ignored one
    /// moves an AUTOINCREMENT sequence), and `user_version` and `application_id`.
    /// Schema statements are not noted here; [`run_ddl`] does what they need.
    pub fn wrote(&mut self, changes: i64, quiet: bool) {
        self.changed += u64::try_from(changes).unwrap_or(0);
        self.quiet |= quiet;
    }

    /// Notes a REINDEX, which changes nothing that the log describes.
    pub(crate) fn reindexed(&mut self) {
        self.has_reindexed = true;
    }

    /// Returns true if the transaction may have changed something other than the trees of indexes.
    pub(crate) fn has_changes(&self, connection: &mut Connection) -> Result<bool> {
        Ok(self.quiet || head(connection)? > self.before)
    }

    /// Notes a ROLLBACK TO that may have taken counted changes back.
    pub fn undone(&mut self, connection: &mut Connection) -> Result<()> {
        self.counted_from = head(connection)?;
        self.changed = 0;
        Ok(())
    }

    /// The last step before COMMIT. Every changed row leaves at least one log row, so fewer
    /// log rows than changes is a write that no replica would see: the caller must roll back.
    pub fn seal(self, connection: &mut Connection) -> Result<Sealed> {
        let mut head = head(connection)?;
        let logged = head.get().saturating_sub(self.counted_from.get());
        if head < self.before || logged < self.changed {
            return Err(Error::Fatal(format!(
                "a transaction changed {} rows but left {logged} rows in the log: the engine \
                 did not capture a write",
                self.changed
            )));
        }
        if (self.quiet || self.has_reindexed) && head == self.before {
            head = tick(connection)?;
        }
        Ok(Sealed {
            before: self.before,
            head,
        })
    }
}

/// The head inside an open transaction on a capturing connection, its own writes included.
pub fn head(connection: &mut Connection) -> Result<Seq> {
    let head = connection.query_integer("SELECT max(change_id) FROM turso_cdc", &[])?;
    Seq::from_sql(head.unwrap_or(0))
        .ok_or_else(|| Error::Corrupt(format!("negative position {head:?} in the log")))
}

/// Runs one schema statement with what it owes the log. Returns whether the schema changed;
/// `IF NOT EXISTS` that found something changes and logs nothing.
///
/// On an error the transaction holds a part of the work: roll back to a savepoint set before.
pub fn run_ddl(connection: &mut Connection, sql: &str) -> Result<bool> {
    let statement = ddl::parse_one(sql)?;
    let effect = DdlEffect::of_statement(&statement);
    if let DdlEffect::CreateTableAs(name) = &effect {
        let insert = create_empty(connection, sql, statement, name)?;
        return insert.map_or(Ok(false), |sql| connection.execute(&sql, &[]).map(|_| true));
    }
    let before = connection.schema_version()?;
    let change = Change::before(connection, sql, &statement)?;
    connection.execute(sql, &[])?;
    if connection.schema_version()? == before {
        return Ok(false);
    }
    change.note(connection)?;
    super::meta::note_marker(connection, sql)?;
    if effect == DdlEffect::Trigger {
        tick(connection)?;
    } else {
        let at = log_ddl(connection, sql)?;
        column_origins::note(connection, &statement, at, run_ddl)?;
    }
    Ok(true)
}

/// Logs a schema statement that has just run, with its exact text. The row's id is the
/// position of its own capture record; that is asserted, because batches rely on it.
pub fn log_ddl(connection: &mut Connection, sql: &str) -> Result<Seq> {
    let at = head(connection)?.next();
    let insert = format!("INSERT INTO {}(id, sql) VALUES (?, ?)", names::DDL_TABLE);
    connection.execute(&insert, &[at.to_sql().into(), sql.into()])?;
    let captured = connection.query_all(
        "SELECT table_name, id FROM turso_cdc WHERE change_id = ?",
        &[at.to_sql().into()],
    )?;
    let expected = [vec![names::DDL_TABLE.into(), at.to_sql().into()]];
    if head(connection)? != at || captured != expected {
        return Err(Error::Fatal(format!(
            "the log row of a schema statement was captured as {captured:?} instead of at {at}"
        )));
    }
    Ok(at)
}

/// The least number of rows that a logged statement has deleted by clearing their table.
fn rows_cleared_by(sql: &str) -> u32 {
    match sql.starts_with(CLEARED) {
        true => CLEARED_ROWS_MIN,
        false => 0,
    }
}

/// Moves the head by touching the tick row.
pub fn tick(connection: &mut Connection) -> Result<Seq> {
    let before = head(connection)?;
    let update = format!("UPDATE {} SET n = n + 1 WHERE id = 1", names::TICK_TABLE);
    connection.execute(&update, &[])?;
    let after = head(connection)?;
    if after <= before {
        return Err(Error::Fatal(
            "a write to the tick row was not captured".into(),
        ));
    }
    Ok(after)
}

/// CREATE TABLE AS captures the schema row but none of the data. It becomes two statements:
/// a CREATE TABLE with the engine's columns, which is logged, and an INSERT, which is captured.
/// This runs the first and gives the second, unless the table exists and the statement allows that.
pub(crate) fn create_empty(
    connection: &mut Connection,
    sql: &str,
    statement: Stmt,
    name: &str,
) -> Result<Option<String>> {
    let Some(text) = shape_of_create_table_as(connection, statement, name)? else {
        return Ok(None);
    };
    run_ddl(connection, &print::as_selected(&text))?;
    let (table, select) = (names::quote(name), select_of(sql)?);
    Ok(Some(format!("INSERT INTO {table} {select}")))
}

/// The text that the engine stores for the table, found by making it empty and taking that
/// back. `None` when the table exists and the statement allows that.
fn shape_of_create_table_as(
    connection: &mut Connection,
    mut statement: Stmt,
    name: &str,
) -> Result<Option<String>> {
    if let Stmt::CreateTable {
        body: CreateTableBody::AsSelect(select),
        ..
    } = &mut statement
    {
        *select = without_rows(select)?;
    }
    let before = connection.schema_version()?;
    connection.execute(&format!("SAVEPOINT {SHAPE_SAVEPOINT}"), &[])?;
    let made = connection.execute(&statement.to_string(), &[]);
    let text = match made {
        Ok(_) if connection.schema_version()? == before => Ok(None),
        Ok(_) => table_text(connection, name).map(Some),
        Err(error) => Err(error),
    };
    if !connection.is_autocommit() {
        connection.execute(&format!("ROLLBACK TO {SHAPE_SAVEPOINT}"), &[])?;
        connection.execute(&format!("RELEASE {SHAPE_SAVEPOINT}"), &[])?;
    }
    text
}

/// The same SELECT, giving no rows. VALUES takes no LIMIT and is wrapped.
fn without_rows(select: &Select) -> Result<Select> {
    let mut parts = select
        .body
        .compounds
        .iter()
        .map(|compound| &compound.select);
    let has_values = std::iter::once(&select.body.select)
        .chain(&mut parts)
        .any(|part| matches!(part, OneSelect::Values(_)));
    if has_values {
        let wrapped = format!("SELECT * FROM ({select}) LIMIT 0");
        return match ddl::parse_one(&wrapped)? {
            Stmt::Select(select) => Ok(select),
            other => Err(Error::Corrupt(format!("not a SELECT any more: {other}"))),
        };
    }
    Ok(Select {
        limit: Some(Limit {
            expr: Box::new(Expr::Literal(Literal::Numeric("0".into()))),
            offset: None,
        }),
        ..select.clone()
    })
}

fn table_text(connection: &mut Connection, name: &str) -> Result<String> {
    let found = connection.query_value(
        "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE",
        &[name.into()],
    )?;
    match found.as_text() {
        Some(text) => Ok(text.to_owned()),
        None => Err(Error::Corrupt(format!("table {name} has no text"))),
    }
}

/// The SELECT of a CREATE TABLE AS, as it was written: what follows the first AS, which is a
/// word of the statement's head and cannot stand in front of it.
fn select_of(sql: &str) -> Result<&str> {
    let mut end_of_as = None;
    for token in Lexer::new(sql.as_bytes()) {
        let token = token.map_err(|e| Error::Corrupt(format!("parsed, but not lexed: {e}")))?;
        if token.token_type == TokenType::TK_AS {
            let start = token.value.as_ptr().addr() - sql.as_ptr().addr();
            end_of_as = Some(start + token.value.len());
            break;
        }
    }
    let select = end_of_as.and_then(|end| sql.get(end..));
    select.ok_or_else(|| Error::Corrupt("CREATE TABLE AS without AS".into()))
}
