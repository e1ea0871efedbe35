//! Tables that a transaction drops and replaces while foreign keys are on (ADR 364).
//!
//! libSQL's native client loses a `PRAGMA foreign_keys = OFF` that precedes BEGIN, so its rebuild of a parent would set
//! off the ON DELETE actions. Two rules keep the children:
//!
//! - After that PRAGMA inside the transaction, DROP TABLE **spares** them. If no table takes the name, COMMIT applies the
//!   actions, as SQLite would have.
//! - Otherwise the actions run at once, and COMMIT is refused if a rebuild has lost rows or values by them.

use std::path::Path;

use turso_parser::token::TokenType as T;

use super::children::{self, Child};
use super::{lone_drops, recent};
use crate::adapter::Connection;
use crate::change::Seq;
use crate::ddl::{DdlEffect, fold};
use crate::error::{Error, Result};
use crate::log::logged;
use crate::names::quote;
use crate::schema::texts;
use crate::statement_gate::{Kind, SchemaFacts};
use crate::stored_text::{unquoted, words};
use crate::threads::keys;
use crate::threads::known::Known;

/// What a transaction has done to whole tables.
#[derive(Debug, Default)]
pub(super) struct History {
    /// The last value that it has given `PRAGMA foreign_keys`, from the first OFF on. Drizzle says ON after the first of
    /// several rebuilds, so that does not end the sparing.
    pragma: Option<bool>,
    /// Each with the head of the log behind it.
    events: Vec<(Seq, Event)>,
}

/// Names are folded.
#[derive(Debug)]
pub(super) enum Event {
    Created(String),
    Renamed {
        from: String,
        to: String,
    },
    /// Rows were copied from this table, or into it.
    Copied(String),
    Dropped(String, Fate),
}

/// What became of the children of a dropped table.
#[derive(Debug)]
pub(super) enum Fate {
    /// The actions have changed these.
    Changed(Vec<Child>),
    /// With the stored texts of the table and its indexes. There are none if it had orphans, which late actions could not
    /// tell from its children.
    Spared(Vec<String>),
}

/// The actions of the spared tables that were not replaced.
#[derive(Default)]
pub(crate) struct LateActions {
    /// The names and texts of those tables. The engine writes no child while its parent is missing.
    pub(crate) parents: Vec<(String, Vec<String>)>,
    pub(crate) writes: Vec<String>,
}

impl History {
    pub(super) fn note_pragma(&mut self, on: bool) {
        if !on || self.pragma.is_some() {
            self.pragma = Some(on);
        }
    }

    /// What a statement is about to do. Without `has_actions`, DROP TABLE leaves other tables alone anyway.
    pub(super) fn events_of(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        known: &Known,
        has_actions: bool,
    ) -> Result<Vec<Event>> {
        let effect = match known.kind {
            Kind::Ddl(_) => DdlEffect::of(&known.sql)?,
            _ if !self.events.is_empty() && known.outline.inserts() => {
                return Ok(copied_by(&known.sql, facts));
            }
            _ => return Ok(Vec::new()),
        };
        let exists = |name: &str| facts.table(name).is_some();
        Ok(match effect {
            DdlEffect::CreateTable(name) if !exists(&name) => vec![Event::Created(name)],
            DdlEffect::CreateTableAs(name) if !exists(&name) => {
                let copied = copied_by(&known.sql, facts).into_iter();
                copied.chain([Event::Created(name)]).collect()
            }
            DdlEffect::RenameTable { from, to } => vec![Event::Renamed { from, to }],
            DdlEffect::DropTable(name) if exists(&name) => {
                let fate = match has_actions && facts.children_of(&name).next().is_some() {
                    false => Fate::Changed(Vec::new()),
                    true if self.pragma.is_some() => {
                        Fate::Spared(texts_of(connection, facts, &name)?)
                    }
                    true => Fate::Changed(Child::all_of(connection, facts, &name)?),
                };
                vec![Event::Dropped(name, fate)]
            }
            _ => Vec::new(),
        })
    }

    /// True for a step of a rebuild that has asked to run without foreign keys. COMMIT checks them instead.
    pub(super) fn exempts(&self, events: &[Event], known: &Known, facts: &SchemaFacts) -> bool {
        let Some(is_on) = self.pragma else {
            return false;
        };
        match (&known.kind, events) {
            (Kind::Write(info), _) => {
                let fills_copy = !events.is_empty() && self.gives_name(0, &fold(&info.table));
                fills_copy
                    || self.spared().any(|(at, name, _)| {
                        facts.table(name).is_none() && !self.is_replaced(at, name)
                    })
            }
            (_, [Event::Dropped(_, Fate::Spared(_))]) => true,
            _ => !is_on && known.outline.is_legacy_rename,
        }
    }

    /// The statement of these events has succeeded. `facts` are those from before it.
    pub(super) fn note(
        &mut self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        events: Vec<Event>,
    ) -> Result<()> {
        for mut event in events {
            match &mut event {
                Event::Copied(name) if self.is_copied(self.events.len(), name) => continue,
                // A child that cannot be read counts as changed.
                Event::Dropped(_, Fate::Changed(children)) => children.retain(|child| {
                    let now = facts
                        .table(&child.table)
                        .map(|it| child.now(connection, it));
                    !matches!(now, Some(Ok(Some(now))) if now.rows >= child.before.rows)
                }),
                _ => {}
            }
            self.events.push((logged::head(connection)?, event));
        }
        Ok(())
    }

    /// Forgets what a ROLLBACK TO has taken back.
    pub(super) fn undone(&mut self, connection: &mut Connection) -> Result<()> {
        if !self.events.is_empty() {
            let head = logged::head(connection)?;
            self.events.retain(|(at, _)| *at <= head);
        }
        Ok(())
    }

    pub(super) fn late_actions(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
    ) -> Result<LateActions> {
        let mut late = LateActions::default();
        for (at, name, texts) in self.spared() {
            if !texts.is_empty()
                && !self.is_replaced(at, name)
                && facts.children_of(name).next().is_some()
            {
                late.writes
                    .extend(children::actions(connection, facts, name)?);
                late.parents.push((name.to_owned(), texts.to_vec()));
            }
        }
        Ok(late)
    }

    /// True for the name that a spared table was moved to before it was replaced. Its children keep referring to that
    /// name, as in SQLite without foreign keys.
    pub(super) fn was_set_aside(&self, table: &str) -> bool {
        self.spared()
            .any(|(at, name, _)| name == table && self.is_set_aside(at, name))
    }

    fn is_set_aside(&self, dropped: usize, table: &str) -> bool {
        self.is_replaced(dropped, table) && !self.gives_name(dropped, table)
    }

    /// Fails if a rebuild has lost rows or values to the actions of a dropped table.
    pub(super) fn check(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        database: &Path,
    ) -> Result<()> {
        for (at, parent, _) in self.spared() {
            if !self.is_replaced(at, parent) {
                lone_drops::check_recent(connection, facts, database, parent)?;
            }
        }
        for (at, event) in self.since(0).enumerate() {
            let Event::Dropped(parent, Fate::Changed(children)) = event else {
                continue;
            };
            // The other steps of the rebuild may lie outside this transaction.
            let is_own = |name: &str| self.gives_name(0, name) && self.is_copied(at, parent);
            let has_copy = recent::copy_of(database, facts, parent, is_own).is_some();
            if children.is_empty() || !has_copy && self.is_reset(connection, facts, at, parent)? {
                continue;
            }
            for child in children {
                let (name, dropped) = self.follow(at, &child.table);
                let names = [name, child.table.as_str()];
                let is_rebuild = match dropped {
                    Some(dropped) => names.iter().any(|it| self.is_copied(dropped, it)),
                    None => has_copy || self.is_replaced(at, parent),
                };
                let table = names.into_iter().find_map(|it| facts.table(it));
                let Some(table) = table.filter(|_| is_rebuild) else {
                    continue;
                };
                // A migration may save the children, and put them back in another form.
                let was_saved = self.is_copied(at, &child.table);
                let is_kept = child.now(connection, table)?.is_none_or(|now| {
                    now == child.before || was_saved && now.rows >= child.before.rows
                });
                if !is_kept {
                    return Err(loss(parent, &table.name, self.is_set_aside(at, parent)));
                }
            }
        }
        Ok(())
    }

    /// True for a table that was dropped without a copy, and created again without rows. That is no rebuild.
    fn is_reset(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        dropped: usize,
        table: &str,
    ) -> Result<bool> {
        let is_created = self
            .since(dropped)
            .any(|event| matches!(event, Event::Created(name) if name == table));
        if !is_created || self.is_copied(dropped, table) || facts.table(table).is_none() {
            return Ok(false);
        }
        Ok(!children::has_rows(
            connection,
            &format!("SELECT 1 FROM {}", quote(table)),
        )?)
    }

    fn since(&self, at: usize) -> impl Iterator<Item = &Event> {
        self.events[at..].iter().map(|(_, event)| event)
    }

    fn spared(&self) -> impl Iterator<Item = (usize, &str, &[String])> {
        self.since(0)
            .enumerate()
            .filter_map(|(at, event)| match event {
                Event::Dropped(name, Fate::Spared(texts)) => {
                    Some((at, name.as_str(), texts.as_slice()))
                }
                _ => None,
            })
    }

    fn is_copied(&self, before: usize, table: &str) -> bool {
        (self.since(0).take(before))
            .any(|event| matches!(event, Event::Copied(name) if name == table))
    }

    fn gives_name(&self, since: usize, name: &str) -> bool {
        self.since(since).any(
            |event| matches!(event, Event::Created(to) | Event::Renamed { to, .. } if to == name),
        )
    }

    /// True when another table has taken a name that the table dropped by this event has had.
    fn is_replaced(&self, dropped: usize, table: &str) -> bool {
        let mut name = table;
        for (at, (_, event)) in self.events[..dropped].iter().enumerate().rev() {
            match event {
                Event::Renamed { from, to } if to == name => {
                    if self.gives_name(at + 1, from) {
                        return true;
                    }
                    name = from;
                }
                Event::Created(created) if created == name => break,
                _ => {}
            }
        }
        self.gives_name(dropped, table)
    }

    /// The last name of a table or of its replacement, and the event that has dropped it on the way.
    fn follow<'a>(&'a self, since: usize, table: &'a str) -> (&'a str, Option<usize>) {
        let (mut name, mut dropped) = (table, None);
        for (at, event) in self.since(0).enumerate().skip(since) {
            match event {
                Event::Renamed { from, to } if from == name => name = to.as_str(),
                Event::Dropped(gone, _) if gone == name => dropped = dropped.or(Some(at)),
                _ => {}
            }
        }
        (name, dropped)
    }
}

/// The tables that an INSERT or a CREATE TABLE AS names, if it has a FROM clause.
fn copied_by(sql: &str, facts: &SchemaFacts) -> Vec<Event> {
    if !words(sql).any(|(kind, _)| kind == T::TK_FROM) {
        return Vec::new();
    }
    let pairs = words(sql).zip(words(sql).skip(1));
    pairs
        .filter(|(first, _)| matches!(first.0, T::TK_FROM | T::TK_JOIN | T::TK_INTO | T::TK_DOT))
        .map(|(_, (_, place))| fold(&unquoted(&sql[place])))
        .filter(|name| facts.table(name).is_some())
        .map(Event::Copied)
        .collect()
}

/// See [`Fate::Spared`].
fn texts_of(connection: &mut Connection, facts: &SchemaFacts, table: &str) -> Result<Vec<String>> {
    if children::has_orphans(connection, facts, table)? {
        return Ok(Vec::new());
    }
    let mut objects = texts::objects(connection, Some(table))?;
    objects.retain(|it| it.kind == "table" || it.sql.starts_with("CREATE UNIQUE"));
    objects.sort_by_key(|it| it.kind != "table");
    Ok(objects.into_iter().map(|it| it.sql).collect())
}

fn loss(parent: &str, child: &str, is_set_aside: bool) -> Error {
    let order = match is_set_aside {
        true => {
            ". Rename the new table instead of the old one, because foreign keys follow a rename"
        }
        false => "",
    };
    Error::Sql {
        code: keys::VIOLATION,
        message: format!(
            "this rebuild would lose data: foreign keys are on, so DROP TABLE {parent} has \
             deleted or changed rows of {child}. Run it again with PRAGMA foreign_keys = OFF as the first \
             statement inside the transaction or the migration{order}. If the loss is intended, delete the rows of \
             {parent} before dropping it"
        ),
    }
}
