//! What migration tools ask for within one transaction, to rebuild tables.
//!
//! Rails copies a table into a TEMP one, makes it again and copies back. Connections are shared here, so a
//! TEMP table could not be found again; but one that is dropped before COMMIT is no different from any
//! other table, and so it becomes one.
//!
//! Rails and Prisma also ask with `PRAGMA defer_foreign_keys` for foreign keys to be checked at COMMIT, which
//! the engine cannot do. Until then its checks are off, and at COMMIT the transaction may not leave more
//! orphans than there were. Statements that set off more than their own change keep the actions (ON DELETE
//! CASCADE). DROP TABLE does not: the rebuild of a parent would delete its children, which every release has kept.
//!
//! Without that PRAGMA, [`replaced`] and [`lone_drops`] keep DROP TABLE from changing the tables that survive it.

mod children;
pub(crate) mod lone_drops;
mod refusals;
mod replaced;

use std::borrow::Cow;
use std::collections::HashMap;

use tidegate_sql::ErrorCode;
use turso_parser::ast::{PragmaBody, RefAct, Stmt};
use turso_parser::token::TokenType as T;

use crate::adapter::{Connection, table_exists};
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::names;
use crate::statement_gate::{self, Kind, Limits, SchemaFacts, is_on};
use crate::store::set_foreign_keys;
use crate::stored_text::words;
use crate::threads::facts::Facts;
use crate::threads::keys;
use crate::threads::known::Known;
use replaced::History;

pub(crate) use children::check_restricted;
pub(crate) use replaced::LateActions;

/// The words of such statements stand within their first bytes.
const LOOKED_AT_BYTES: usize = 256;

/// A statement that means something else here.
pub(crate) enum Wish {
    /// A TEMP table, and the statement that makes an ordinary one. That fails where there is one already.
    Temporary {
        name: String,
        if_not_exists: bool,
        sql: String,
    },
    /// `PRAGMA defer_foreign_keys`, with the value to set.
    DeferKeys(Option<bool>),
}

/// What a transaction owes at its COMMIT.
#[derive(Debug, Default)]
pub(crate) struct Rebuild {
    temporary: Vec<String>,
    is_deferring: bool,
    /// Something has run without the engine's checks.
    has_gone_unchecked: bool,
    was_exempted: bool,
    history: History,
}

impl Wish {
    /// Reads a statement, if it can be one.
    pub(crate) fn of(sql: &str, limits: &Limits) -> Option<Self> {
        words(statement_gate::without_byte_order_mark(sql))
            .next()
            .filter(|(kind, _)| matches!(kind, T::TK_CREATE | T::TK_PRAGMA | T::TK_SEMI))?;
        let head = &sql.as_bytes()[..sql.len().min(LOOKED_AT_BYTES)];
        let has = |word: &[u8]| {
            head.windows(word.len())
                .any(|at| at.eq_ignore_ascii_case(word))
        };
        if !has(b"temp") && !has(b"defer_foreign_keys") {
            return None;
        }
        match statement_gate::parse_checked(sql, limits)? {
            Stmt::CreateTable {
                temporary: true,
                if_not_exists,
                tbl_name,
                body,
            } if tbl_name.namespace.is_none() => Some(Self::Temporary {
                name: tbl_name.name.as_str().to_owned(),
                if_not_exists,
                sql: Stmt::CreateTable {
                    temporary: false,
                    if_not_exists: false,
                    tbl_name,
                    body,
                }
                .to_string(),
            }),
            Stmt::Pragma { name, body }
                if names::same(name.name.as_str(), "defer_foreign_keys") =>
            {
                Some(Self::DeferKeys(body.map(|body| match body {
                    PragmaBody::Equals(value) | PragmaBody::Call(value) => is_on(&value),
                })))
            }
            _ => None,
        }
    }

    /// What runs instead of a statement.
    pub(crate) fn sql_for<'s>(sql: &'s str, limits: &Limits) -> Cow<'s, str> {
        match Self::of(sql, limits) {
            Some(Self::Temporary { sql, .. }) => Cow::Owned(sql),
            _ => Cow::Borrowed(sql),
        }
    }
}

impl Rebuild {
    /// A TEMP table was made.
    pub(crate) fn made(&mut self, name: String) {
        self.temporary.push(name);
    }

    /// True for a TEMP table of this transaction.
    pub(crate) fn has_made(&self, name: &str) -> bool {
        self.temporary.iter().any(|made| names::same(made, name))
    }

    pub(crate) fn is_deferring(&self) -> bool {
        self.is_deferring
    }

    pub(crate) fn defer(&mut self, on: bool) {
        self.is_deferring = on;
    }

    /// The transaction has set `PRAGMA foreign_keys`.
    pub(crate) fn note_pragma(&mut self, on: bool) {
        self.history.note_pragma(on);
    }

    /// The transaction has gone back to a savepoint.
    pub(crate) fn undone(&mut self, connection: &mut Connection) -> Result<()> {
        self.history.undone(connection)
    }

    /// What must run before COMMIT.
    pub(crate) fn late_actions(
        &self,
        connection: &mut Connection,
        facts: &Facts,
    ) -> Result<LateActions> {
        self.history.late_actions(connection, facts.of_gate())
    }

    /// The transaction is about to run this read.
    pub(crate) fn note_reads(&mut self, connection: &mut Connection, known: &Known) -> Result<()> {
        self.history.note_reads(connection, known)
    }

    /// Has `run` run a statement, and leaves its foreign keys to COMMIT if that was asked for. `cascades` says that the
    /// client has asked for the ON DELETE actions of a DROP TABLE.
    pub(crate) fn run<T>(
        &mut self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        known: &Known,
        cascades: bool,
        mut run: impl FnMut(&mut Connection) -> Result<T>,
    ) -> Result<T> {
        let has_keys = connection.has_foreign_keys();
        if !has_keys && self.history.is_empty() {
            return run(connection);
        }
        self.history.note_reads(connection, known)?;
        let is_checked = has_keys && !self.is_deferring;
        let event = (self.history).event_of(connection, facts, known, is_checked, cascades)?;
        let is_exempt = is_checked && self.history.exempts(event.as_ref(), known, facts);
        self.was_exempted |= is_exempt;
        let done = match has_keys && self.is_deferring || is_exempt {
            true => self.run_deferred(connection, known, run)?,
            false => run(connection)?,
        };
        if let Some(event) = event {
            self.history.note(connection, facts, event)?;
        }
        Ok(done)
    }

    fn run_deferred<T>(
        &mut self,
        connection: &mut Connection,
        known: &Known,
        mut run: impl FnMut(&mut Connection) -> Result<T>,
    ) -> Result<T> {
        let has_actions = match known.kind {
            Kind::Write(_) => known.outline.changes_more,
            Kind::Ddl(_) => self.is_deferring && known.outline.is_legacy_rename,
            _ => return run(connection),
        };
        if !has_actions {
            return self.without_checks(connection, run);
        }
        match run(connection) {
            Err(error) if error.code() == ErrorCode::ForeignKey && !connection.is_autocommit() => {
                self.has_gone_unchecked = true;
                connection.spoil();
                connection.with_actions_only(run)
            }
            outcome => outcome,
        }
    }

    /// True once it has a say in how foreign keys are checked.
    pub(crate) fn concerns_keys(&self) -> bool {
        self.is_deferring || self.has_gone_unchecked
    }

    pub(crate) fn has_gone_unchecked(&self) -> bool {
        self.has_gone_unchecked
    }

    /// Runs something without the checks, which are on again afterwards. The engine may miscount violated keys on
    /// the connection from then on.
    fn without_checks<T>(
        &mut self,
        connection: &mut Connection,
        run: impl FnOnce(&mut Connection) -> Result<T>,
    ) -> Result<T> {
        self.has_gone_unchecked = true;
        connection.spoil();
        set_foreign_keys(connection, false)?;
        let outcome = run(connection);
        if !connection.is_broken() {
            let has_kept_rows = connection.has_kept_rows();
            set_foreign_keys(connection, true)?;
            connection.set_kept_rows(has_kept_rows);
        }
        outcome
    }

    /// Refuses a COMMIT after a DROP TABLE that has changed other tables, unless it may.
    pub(crate) fn check_children(&self, connection: &mut Connection, facts: &Facts) -> Result<()> {
        self.history.check(connection, facts.of_gate())
    }

    /// True when checks were left to COMMIT without `PRAGMA defer_foreign_keys`.
    pub(crate) fn was_exempted(&self) -> bool {
        self.was_exempted
    }

    /// Refuses a COMMIT that would leave a TEMP table, or orphans that were not there before. `before` reads the
    /// committed state.
    pub(crate) fn check(
        &self,
        connection: &mut Connection,
        facts: &Facts,
        before: impl FnOnce() -> Result<(Connection, std::sync::Arc<Facts>)>,
    ) -> Result<()> {
        for name in &self.temporary {
            if table_exists(connection, &fold(name))? {
                return Err(statement_gate::TEMP.refuse(name));
            }
        }
        if !self.has_gone_unchecked {
            return Ok(());
        }
        let mut left = orphans(connection, facts)?;
        left.retain(|parent, _| !self.history.was_set_aside(parent));
        if left.is_empty() {
            return Ok(());
        }
        let (mut committed, earlier) = before()?;
        let known = orphans(&mut committed, &earlier)?;
        let mut grown =
            (left.iter()).filter(|(parent, count)| **count > *known.get(*parent).unwrap_or(&0));
        match grown.next() {
            Some((parent, _)) if self.was_exempted => Err(left_behind(parent)),
            Some((parent, _)) => Err(violation(parent, facts)),
            None => Ok(()),
        }
    }
}

fn left_behind(parent: &str) -> Error {
    Error::Sql {
        code: ErrorCode::ForeignKey,
        message: format!(
            "FOREIGN KEY constraint failed: rows would refer to rows of {parent} that do not exist. Delete or correct \
             them first. To keep them, send the migration as one script with PRAGMA foreign_keys = OFF before BEGIN"
        ),
    }
}

/// Names the way around, where SQLite would have applied an action to the children of a dropped table.
fn violation(parent: &str, facts: &Facts) -> Error {
    let acts = facts.of_gate().references().any(|it| {
        names::same(&it.key.parent, parent)
            && !matches!(it.key.on_delete, RefAct::NoAction | RefAct::Restrict)
    });
    if !acts || facts.of_gate().table(parent).is_some() {
        return keys::violation();
    }
    Error::Sql {
        code: ErrorCode::ForeignKey,
        message: format!(
            "FOREIGN KEY constraint failed: under defer_foreign_keys, DROP TABLE applies no ON DELETE action; \
             delete the rows of {parent} before dropping it"
        ),
    }
}

/// How many rows refer to nothing, by the table that they refer to. The referring one may have been renamed.
fn orphans(connection: &mut Connection, facts: &Facts) -> Result<HashMap<String, i64>> {
    let check = facts.of_gate().orphans_query();
    let sql = format!("SELECT parent, count(*) FROM ({check}) GROUP BY 1");
    let mut found = HashMap::new();
    connection.query(&sql, &[], |row| {
        *found.entry(fold(row.text(0)?)).or_default() += row.integer(1)?;
        Ok(())
    })?;
    Ok(found)
}
