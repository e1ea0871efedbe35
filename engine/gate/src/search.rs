//! FTS5 tables (ADR 220).
//!
//! The engine has no FTS5, and would not capture what a virtual table stores. So an FTS5 table is stored as FTS5's own
//! shadow tables, and statements that name it are rewritten.
//!
//! | file | what |
//! |---|---|
//! | `table` | the objects that an FTS5 table is stored as |
//! | `reads` | a table in FROM becomes its content table, or a call of the search function |
//! | `sources` | one such table while its SELECT is rewritten |
//! | `joins` | `*`, USING and NATURAL, which depend on the names of columns |
//! | `derived` | MATCH through a view, a subquery or a WITH table |
//! | `stray` | MATCH and `bm25()` without an FTS5 table |
//! | `order` | ORDER BY rank, done by the search |
//! | `writes` | INSERT, UPDATE and DELETE go to the content table or to the queue |
//! | `words` | the indexes behind MySQL's FULLTEXT keys |
//! | `plan` | what the search function is asked for |

mod derived;
mod joins;
mod order;
mod plan;
mod reads;
mod sources;
pub(crate) mod stray;
mod table;
mod words;
mod writes;

use turso_parser::ast::*;

use crate::error::{Error, Result};
use crate::schema_facts::{SchemaFacts, key};
use crate::steps::{self, Step};
use crate::{names, objects, refusals, walk};

pub use plan::{FUNCTION, Output, Plan, ROW_ID, SLOTS, Term, slot_name};
pub(crate) use stray::is_auxiliary_function;
pub use table::{Entry, MARK, QUEUE_PREFIX, SearchTable, Shadow, from_library};
pub(crate) use table::{INTEGER_IDS, ONLY_INSERTS};
pub(crate) use words::is_match;
pub use words::{WORDS_PREFIX, words_declaration};

/// Refuses schema statements that would break an FTS5 table, and turns its creation into that of its stand-in.
/// Gives the text of that.
pub(crate) fn settle(
    statement: &mut Stmt,
    text: &str,
    facts: &SchemaFacts,
) -> Result<Option<String>> {
    let (table, refusal) = match &*statement {
        Stmt::CreateVirtualTable(create) if names::same(create.module_name.as_str(), "fts5") => {
            objects::check_new_object(&create.tbl_name)?;
            let stand_in = SearchTable::stand_in(text)?;
            *statement = crate::parse(&stand_in)?;
            if let Some(table) = SearchTable::of_stand_in(statement) {
                check_content(&table?, facts)?;
            }
            return Ok(Some(stand_in));
        }
        Stmt::CreateTable { .. } if SearchTable::of_stand_in(statement).is_some() => {
            return Err(refusals::INTERNAL_TABLE.refuse(MARK));
        }
        Stmt::DropTable { tbl_name, .. } => (&tbl_name.name, None),
        Stmt::AlterTable(AlterTable { name, body }) => match body {
            AlterTableBody::RenameTo(_) => (&name.name, None),
            _ => (&name.name, Some("virtual tables may not be altered")),
        },
        Stmt::CreateIndex { tbl_name, .. } => (tbl_name, Some("virtual tables may not be indexed")),
        Stmt::CreateTrigger { tbl_name, .. } => (
            &tbl_name.name,
            Some("cannot create triggers on virtual tables"),
        ),
        _ => return Ok(None),
    };
    if facts.shadow_table(table.as_str()).is_some() {
        return Err(refusals::SHADOW_TABLE.refuse(table.as_str()));
    }
    match refusal.filter(|_| facts.search_table(table.as_str()).is_some()) {
        Some(message) => Err(Error::sql(message.to_owned())),
        None => Ok(None),
    }
}

/// Rows of a content table are read without the gate, which would find the empty stand-in of an FTS5 table.
fn check_content(table: &SearchTable, facts: &SchemaFacts) -> Result<()> {
    match table.content() {
        Some((content, _)) if facts.is_searched(&content) || names::same(&content, &table.name) => {
            Err(Error::sql(format!(
                "the content of {} cannot be {content}, which is or reads an FTS5 table; use an ordinary table",
                table.name
            )))
        }
        _ => Ok(()),
    }
}

/// The folded names of the functions that a view of content calls, and of the tables that it reads.
pub fn names_in(view: &Select) -> (Vec<String>, Vec<String>) {
    let (mut functions, mut tables) = (Vec::new(), Vec::new());
    walk::each_node(view, walk::Reach::Subqueries, |node| match node {
        walk::Node::Expr(Expr::FunctionCall { name, .. }) => functions.push(key(name.as_str())),
        walk::Node::Source(SelectTable::Table(name, ..)) => tables.push(key(name.name.as_str())),
        _ => {}
    });
    (functions, tables)
}

/// Refuses a client's write to a shadow table. A table without its own content can only be loaded from the blocks of its
/// index, so a dump may replace those.
pub(crate) fn check_write(table: &str, replaces: bool, facts: &SchemaFacts) -> Result<()> {
    match facts.shadow_table(table) {
        Some((owner, _)) if !replaces || owner.has_content() => {
            Err(refusals::SHADOW_TABLE.refuse(table))
        }
        _ => Ok(()),
    }
}

/// Refuses a change whose trigger writes to a queue and then fires one that asks for `last_insert_rowid()`, which would
/// be the id of the queue's row.
pub(crate) fn check_beside_session_values(step: &Step<'_>, facts: &SchemaFacts) -> Result<()> {
    for trigger in step.triggers(facts) {
        let mut commands = trigger.commands.iter();
        let Some(at) = commands.position(|c| c.table.starts_with(QUEUE_PREFIX)) else {
            continue;
        };
        for later in steps::of(facts, &trigger.commands[at..]) {
            if let Some(asking) = later.triggers(facts).find(|t| t.uses_session_values) {
                return Err(Error::sql(format!(
                    "trigger {} cannot call last_insert_rowid(), changes() or total_changes(), because trigger {} \
                     fires it after a write to an FTS5 table; move that write to the end",
                    asking.name, trigger.name
                )));
            }
        }
    }
    Ok(())
}

/// Rewrites a statement or trigger that names FTS5 tables. Says whether it changed anything.
pub(crate) fn rewrite(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    if facts.searches.is_empty() {
        return Ok(false);
    }
    let mut pass = reads::Pass::new(facts);
    writes::statement(statement, &mut pass)?;
    Ok(pass.changed)
}

/// The same for the SELECT of a CREATE TABLE AS.
pub(crate) fn rewrite_select(select: &mut Select, facts: &SchemaFacts) -> Result<bool> {
    let mut pass = reads::Pass::new(facts);
    if !facts.searches.is_empty() {
        walk::select(select, &mut pass)?;
    }
    Ok(pass.changed)
}

/// The content table that a rewritten write goes to.
pub(crate) fn written_table(statement: &Stmt) -> Option<&str> {
    let name = match statement {
        Stmt::Insert { tbl_name, .. } | Stmt::Delete { tbl_name, .. } => tbl_name,
        Stmt::Update(update) => &update.tbl_name,
        _ => return None,
    };
    Some(name.name.as_str()).filter(|name| !names::is_internal(name))
}

/// True for a stored trigger that [`rewrite`] gave names which clients may not use. It was checked before that.
pub(crate) fn has_internal_names(statement: &Stmt) -> bool {
    let is_ours = |word: &str| word.starts_with(QUEUE_PREFIX) || word == FUNCTION;
    matches!(statement, Stmt::CreateTrigger { .. }) && {
        let text = statement.to_string();
        let mut words = crate::stored_text::words(&text);
        words.any(|(_, place)| is_ours(text[place].trim_matches('"')))
    }
}

impl SchemaFacts {
    /// The FTS5 table of this name.
    pub fn search_table(&self, name: &str) -> Option<&SearchTable> {
        match self.searches.is_empty() {
            true => None,
            false => self.searches.get(&key(name)),
        }
    }

    /// All FTS5 tables.
    pub fn search_tables(&self) -> impl Iterator<Item = &SearchTable> {
        self.searches.values()
    }

    /// The FTS5 table that this one is a shadow table of.
    pub fn shadow_table(&self, name: &str) -> Option<(&SearchTable, Shadow)> {
        let (owner, suffix) = name.rsplit_once('_')?;
        let owner = self.search_table(owner)?;
        let mut shadows = owner.shadows();
        let shadow = shadows.find(|shadow| names::same(shadow.suffix(), suffix))?;
        Some((owner, shadow))
    }

    /// True for an FTS5 table, and for a view that reads one.
    pub fn is_searched(&self, name: &str) -> bool {
        !self.searches.is_empty()
            && (self.search_table(name).is_some() || self.search_views.contains(&key(name)))
    }

    /// Follows a statement that drops or renames a table.
    pub(crate) fn note_search(&mut self, statement: &Stmt) {
        match statement {
            Stmt::DropTable { tbl_name, .. } => {
                self.searches.remove(&key(tbl_name.name.as_str()));
            }
            Stmt::AlterTable(AlterTable {
                name,
                body: AlterTableBody::RenameTo(new),
            }) => {
                let old = self.searches.remove(&key(name.name.as_str()));
                let table = old.and_then(|old| SearchTable::new(new.as_str(), &old.using).ok());
                (self.searches).extend(table.map(|table| (table.name.clone(), table)));
            }
            _ => {}
        }
    }

    /// Finds the views that read FTS5 tables. Statements hold their SELECT in place of their name.
    pub(crate) fn settle_search_views(&mut self) {
        while !self.searches.is_empty() {
            let is_new = |view: &&String| {
                !self.search_views.contains(*view)
                    && self.read_by_view(view).any(|read| self.is_searched(read))
            };
            let found: Vec<String> = self.views.keys().filter(is_new).cloned().collect();
            if found.is_empty() {
                return;
            }
            self.writes_out = true;
            for name in found {
                (self.views.entry(name.clone())).and_modify(|view| view.is_written_out = true);
                self.search_views.insert(name);
            }
        }
    }
}
