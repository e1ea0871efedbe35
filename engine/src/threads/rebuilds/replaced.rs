//! Tables that a transaction drops while foreign keys are on (ADR 364).
//!
//! libSQL's native client loses a `PRAGMA foreign_keys = OFF` that precedes BEGIN, so its rebuild of a parent would set
//! off the ON DELETE actions. Two rules keep the children:
//!
//! - After that PRAGMA inside the transaction, DROP TABLE **spares** them. If no table takes the name, the actions are due
//!   at COMMIT.
//! - Otherwise the actions run at once.
//!
//! Either way, COMMIT is refused if the actions change a table that survives. A session that has asked for the cascade gets
//! it, unless the transaction replaces the parent or rebuilds the child.

use super::children::{self, Child};
use super::refusals;
use crate::adapter::Connection;
use crate::change::Seq;
use crate::ddl::{DdlEffect, fold};
use crate::error::Result;
use crate::log::logged;
use crate::schema::texts;
use crate::statement_gate::{DdlInfo, Kind, SchemaFacts, TableFacts};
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
    /// A statement has read this table after actions had changed some table.
    Read(String, Reader),
    Dropped {
        table: String,
        fate: Fate,
        /// Its session had asked for the actions.
        cascades: bool,
    },
}

/// Where the rows of a read go.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reader {
    Client,
    Table,
}

/// What became of a table after actions had changed it.
struct Sequel<'a> {
    /// Its last name, or that of its replacement.
    name: &'a str,
    is_dropped: bool,
    /// The farthest that its changed rows have got.
    reader: Option<Reader>,
}

/// What became of the children of a dropped table.
#[derive(Debug)]
pub(super) enum Fate {
    /// No action has run.
    Untouched,
    /// The actions, which began behind this head of the log, have changed these.
    Changed(Seq, Vec<Child>),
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

    pub(super) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// What a statement is about to do. Without `has_actions`, DROP TABLE leaves other tables alone anyway.
    pub(super) fn event_of(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        known: &Known,
        has_actions: bool,
        cascades: bool,
    ) -> Result<Option<Event>> {
        if !matches!(known.kind, Kind::Ddl(_)) {
            return Ok(None);
        }
        let exists = |name: &str| facts.table(name).is_some();
        Ok(match DdlEffect::of(&known.sql)? {
            DdlEffect::CreateTable(name) | DdlEffect::CreateTableAs(name) if !exists(&name) => {
                Some(Event::Created(name))
            }
            DdlEffect::RenameTable { from, to } => Some(Event::Renamed { from, to }),
            DdlEffect::DropTable(table) if exists(&table) => {
                let fate = match has_actions && facts.children_of(&table).next().is_some() {
                    true if self.pragma.is_some() => {
                        Fate::Spared(texts_of(connection, facts, &table)?)
                    }
                    true if children::has_actions(facts, &table) => Fate::Changed(
                        logged::head(connection)?,
                        Child::all_of(connection, facts, &table)?,
                    ),
                    _ => Fate::Untouched,
                };
                Some(Event::Dropped {
                    table,
                    fate,
                    cascades,
                })
            }
            _ => None,
        })
    }

    /// True for a step of a rebuild that has asked to run without foreign keys. COMMIT checks them instead.
    pub(super) fn exempts(
        &self,
        event: Option<&Event>,
        known: &Known,
        facts: &SchemaFacts,
    ) -> bool {
        let Some(is_on) = self.pragma else {
            return false;
        };
        match (&known.kind, event) {
            (Kind::Write(info), _) => {
                let copies = known.outline.inserts() && !known.outline.named.sources.is_empty();
                copies && self.gives_name(0, &fold(&info.table))
                    || self.spared().any(|(at, name, ..)| {
                        facts.table(name).is_none() && !self.is_replaced(at, name)
                    })
            }
            (_, Some(Event::Dropped { fate, .. })) => matches!(fate, Fate::Spared(_)),
            _ => !is_on && known.outline.is_legacy_rename,
        }
    }

    /// The statement of this event has succeeded. `facts` are those from before it.
    pub(super) fn note(
        &mut self,
        connection: &mut Connection,
        facts: &SchemaFacts,
        mut event: Event,
    ) -> Result<()> {
        if let Event::Dropped {
            table,
            fate: Fate::Changed(head, children),
            ..
        } = &mut event
        {
            let changed = children::changed_since(connection, facts, *head, table)?;
            Child::keep_changed(children, changed);
        }
        self.events.push((logged::head(connection)?, event));
        Ok(())
    }

    /// Notes the tables that a statement is about to read, because rows that actions have changed can outlive their table.
    pub(super) fn note_reads(&mut self, connection: &mut Connection, known: &Known) -> Result<()> {
        let sources = &known.outline.named.sources;
        if sources.is_empty() || self.changes().next().is_none() {
            return Ok(());
        }
        let reader = match known.kind {
            Kind::Read => Reader::Client,
            Kind::Write(_) | Kind::Ddl(DdlInfo::CreateTableAs { .. }) => Reader::Table,
            _ => return Ok(()),
        };
        for table in sources {
            // A loop of statements leaves one event for each table.
            let mut latest = self
                .events
                .iter()
                .rev()
                .map_while(|(_, event)| match event {
                    Event::Read(table, reader) => Some((table, *reader)),
                    _ => None,
                });
            if !latest.any(|it| it == (table, reader)) {
                let event = Event::Read(table.clone(), reader);
                self.events.push((logged::head(connection)?, event));
            }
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

    /// Fails if any are due for which the session has not asked.
    pub(super) fn late_actions(
        &self,
        connection: &mut Connection,
        facts: &SchemaFacts,
    ) -> Result<LateActions> {
        let mut late = LateActions::default();
        for (at, name, texts, cascades) in self.spared() {
            if texts.is_empty()
                || self.is_replaced(at, name)
                || facts.children_of(name).next().is_none()
            {
                continue;
            }
            for (child, write) in children::actions(connection, facts, name)? {
                if !cascades {
                    return Err(refusals::unasked(name, &child));
                }
                late.writes.push(write);
            }
            late.parents.push((name.to_owned(), texts.to_vec()));
        }
        Ok(late)
    }

    /// True for the name that a spared table was moved to before it was replaced. Its children keep referring to that
    /// name, as in SQLite without foreign keys.
    pub(super) fn was_set_aside(&self, table: &str) -> bool {
        self.spared()
            .any(|(at, name, ..)| name == table && self.is_set_aside(at, name))
    }

    fn is_set_aside(&self, dropped: usize, table: &str) -> bool {
        self.is_replaced(dropped, table) && !self.gives_name(dropped, table)
    }

    /// Fails if the actions of a dropped table have changed one that survives, unless they may.
    pub(super) fn check(&self, connection: &mut Connection, facts: &SchemaFacts) -> Result<()> {
        for (at, parent, child, cascades) in self.changes() {
            let sequel = self.follow(at, &child.table);
            let table = (facts.table(sequel.name)).or_else(|| facts.table(&child.table));
            // A table that is dropped survives in a copy. The client can only have made one if the name is in use again.
            let survives = match sequel.reader {
                _ if !sequel.is_dropped => true,
                Some(Reader::Table) => true,
                Some(Reader::Client) => table.is_some(),
                None => false,
            };
            let is_rebuild = self.is_replaced(at, parent) || sequel.is_dropped && table.is_some();
            if !survives || cascades && !is_rebuild {
                continue;
            }
            if let Some(table) = table {
                let is_uncopied = sequel.is_dropped || sequel.reader != Some(Reader::Table);
                if is_uncopied && child.has_shed_changes(table)
                    || self.is_restored(connection, at, child, table)?
                {
                    continue;
                }
            }
            let name = table.map_or(&child.table, |it| &it.name);
            return Err(match is_rebuild {
                true => refusals::rebuild(parent, name, self.is_set_aside(at, parent)),
                false => refusals::unasked(parent, name),
            });
        }
        Ok(())
    }

    /// True if a migration has put back the rows that a table had before this DROP TABLE, or before an earlier one.
    fn is_restored(
        &self,
        connection: &mut Connection,
        dropped: usize,
        child: &Child,
        table: &TableFacts,
    ) -> Result<bool> {
        for (at, _, earlier, _) in self.changes() {
            if at <= dropped
                && earlier.table == child.table
                && earlier.is_restored(connection, table)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn since(&self, at: usize) -> impl Iterator<Item = &Event> {
        self.events[at..].iter().map(|(_, event)| event)
    }

    /// Each DROP TABLE with its place, its table, its fate, and whether its session had asked for the actions.
    fn drops(&self) -> impl Iterator<Item = (usize, &str, &Fate, bool)> {
        self.since(0)
            .enumerate()
            .filter_map(|(at, event)| match event {
                Event::Dropped {
                    table,
                    fate,
                    cascades,
                } => Some((at, table.as_str(), fate, *cascades)),
                _ => None,
            })
    }

    fn spared(&self) -> impl Iterator<Item = (usize, &str, &[String], bool)> {
        self.drops()
            .filter_map(|(at, table, fate, cascades)| match fate {
                Fate::Spared(texts) => Some((at, table, texts.as_slice(), cascades)),
                _ => None,
            })
    }

    fn changes(&self) -> impl Iterator<Item = (usize, &str, &Child, bool)> {
        self.drops().flat_map(|(at, table, fate, cascades)| {
            let children = match fate {
                Fate::Changed(_, children) => children.as_slice(),
                _ => &[],
            };
            children.iter().map(move |it| (at, table, it, cascades))
        })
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

    fn follow<'a>(&'a self, since: usize, table: &'a str) -> Sequel<'a> {
        let mut sequel = Sequel {
            name: table,
            is_dropped: false,
            reader: None,
        };
        for event in self.since(since) {
            match event {
                Event::Renamed { from, to } if from == sequel.name => sequel.name = to,
                Event::Dropped { table, .. } if table == sequel.name => sequel.is_dropped = true,
                Event::Read(table, reader) if table == sequel.name && !sequel.is_dropped => {
                    sequel.reader = sequel.reader.max(Some(*reader));
                }
                _ => {}
            }
        }
        sequel
    }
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
