//! The objects that an FTS5 table `f` is stored as.
//!
//! - The **stand-in** `f` is an ordinary table that stays empty. It has the declared columns, so the engine and the gate
//!   resolve names as SQLite does, and a CHECK that holds the declaration and rejects every row.
//! - The **shadow tables** `f_data`, `f_idx`, `f_content`, `f_docsize` and `f_config` are FTS5's.
//! - The **queue** lists the changes that the index does not have yet. It is empty at each commit, and not replicated.
//! - Auxiliary triggers on `f_content` fill the queue. Writes to a table without its own content go there directly.

use std::sync::Arc;

use tidegate_fts::{Content, Declaration};
use tidegate_sql::ErrorCode;
use turso_parser::ast::*;

use crate::error::{Error, Result};
use crate::schema_facts::key;
use crate::stored_text::{self, unquoted};
use crate::{names, refusals};

/// The name of the stand-in's CHECK.
pub const MARK: &str = "_tidegate_fts5";
/// The name of a queue is this and the name of its table.
pub const QUEUE_PREFIX: &str = "_tidegate_queue_";
/// The names of a queue's constraints.
pub(crate) const ONLY_INSERTS: &str = "cannot UPDATE or DELETE rows of a contentless fts5 table";
pub(crate) const INTEGER_IDS: &str = "the rowid of an fts5 table is an integer";
/// The queue has two columns for each, and a table at most 2,000.
const COLUMNS_MAX: usize = 990;

/// An FTS5 table.
#[derive(Debug, Clone)]
pub struct SearchTable {
    /// In lower case.
    pub name: String,
    /// What follows the name in its CREATE VIRTUAL TABLE, as it was written.
    pub using: String,
    /// What that declares.
    pub declaration: Arc<Declaration>,
}

/// A shadow table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shadow {
    /// The blocks of the index.
    Data,
    /// The first term of each block.
    Idx,
    /// The rows.
    Content,
    /// The number of tokens in each row.
    Docsize,
    /// The settings.
    Config,
}

/// What a row of the queue says, in its column `kind`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// A client's INSERT: a new row, or a command.
    Insert = 0,
    /// The old row was deleted, and replaced by the new one if that has an id.
    Change = 1,
    /// The content table had the old row, and may have another or none under its id now.
    Had = 2,
    /// The content table had no row with the old id, unless an earlier entry says so.
    HadNone = 3,
}

impl Shadow {
    /// What follows the table's name and an underscore.
    pub fn suffix(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::Idx => "idx",
            Self::Content => "content",
            Self::Docsize => "docsize",
            Self::Config => "config",
        }
    }
}

impl SearchTable {
    /// By its name and the text behind that.
    pub fn new(name: &str, using: &str) -> Result<Self> {
        let text = format!("CREATE VIRTUAL TABLE t {using}");
        let Stmt::CreateVirtualTable(mut create) = crate::parse(&text)? else {
            return Err(Error::sql("not a virtual table"));
        };
        if !names::same(create.module_name.as_str(), "fts5") {
            create.tbl_name.name = Name::exact(name.to_owned());
            return Err(crate::unsupported::virtual_table(&create));
        }
        let arguments: Vec<&str> = (create.args.iter())
            .map(|argument| between_tokens(argument))
            .collect();
        let declaration = Declaration::parse(name, &arguments).map_err(from_library)?;
        if declaration.columns.len() > COLUMNS_MAX {
            return Err(Error::sql(format!(
                "too many columns on {name}: an FTS5 table may have {COLUMNS_MAX}"
            )));
        }
        if let Content::External(table) = &declaration.content
            && (names::is_internal(table) || names::is_reserved(table))
        {
            return Err(refusals::INTERNAL_TABLE.refuse(table));
        }
        Ok(Self {
            name: key(name),
            using: using.to_owned(),
            declaration: Arc::new(declaration),
        })
    }

    /// The CREATE TABLE of the stand-in for a CREATE VIRTUAL TABLE.
    pub fn stand_in(text: &str) -> Result<String> {
        let (Stmt::CreateVirtualTable(create), Some(name)) =
            (crate::parse(text)?, stored_text::own_name_place(text))
        else {
            return Err(Error::sql("not a virtual table"));
        };
        let table = Self::new(create.tbl_name.name.as_str(), &text[name.end..])?;
        let columns = table.declaration.columns.iter();
        let columns = columns.map(|column| names::quote(&column.name) + ", ");
        Ok(format!(
            "CREATE TABLE {}{} ({}CONSTRAINT {MARK} CHECK ({} IS NULL))",
            if create.if_not_exists {
                "IF NOT EXISTS "
            } else {
                ""
            },
            &text[name],
            columns.collect::<String>(),
            names::literal(&table.using)
        ))
    }

    /// The table whose stand-in a statement creates.
    pub fn of_stand_in(statement: &Stmt) -> Option<Result<Self>> {
        let Stmt::CreateTable {
            tbl_name,
            body: CreateTableBody::ColumnsAndConstraints { constraints, .. },
            ..
        } = statement
        else {
            return None;
        };
        let is_mark = |name: &Name| names::same(name.as_str(), MARK);
        let mut constraints = constraints.iter();
        let mark = constraints.find(|named| named.name.as_ref().is_some_and(is_mark))?;
        let TableConstraint::Check { expr, .. } = &mark.constraint else {
            return None;
        };
        Self::of_mark(tbl_name.name.as_str(), expr)
    }

    /// The same by the stand-in's name and the condition of its [`MARK`].
    pub fn of_mark(name: &str, condition: &Expr) -> Option<Result<Self>> {
        let text = condition.to_string();
        let (_, literal) = stored_text::words(&text).next()?;
        Some(Self::new(name, &unquoted(&text[literal])))
    }

    /// The same for a text of the schema table.
    pub fn of_text(text: &str) -> Option<Self> {
        let statement = text.contains(MARK).then(|| crate::parse(text))?;
        Self::of_stand_in(&statement.ok()?)?.ok()
    }

    /// The CREATE VIRTUAL TABLE that a stand-in with this text was made for.
    pub fn declared(stand_in: &str) -> Option<String> {
        let using = Self::of_text(stand_in)?.using;
        let name = &stand_in[stored_text::own_name_place(stand_in)?];
        Some(format!("CREATE VIRTUAL TABLE {name}{using}"))
    }

    /// True when it has a content table of its own.
    pub fn has_content(&self) -> bool {
        matches!(self.declaration.content, Content::Stored)
    }

    /// True when it was declared with `content=''`.
    pub fn is_contentless(&self) -> bool {
        matches!(self.declaration.content, Content::None)
    }

    /// Those that it has, in the order in which SQLite creates them.
    pub fn shadows(&self) -> impl Iterator<Item = Shadow> + use<> {
        let all = [
            Some(Shadow::Data),
            Some(Shadow::Idx),
            self.has_content().then_some(Shadow::Content),
            self.declaration.columnsize.then_some(Shadow::Docsize),
            Some(Shadow::Config),
        ];
        all.into_iter().flatten()
    }

    /// The name of a shadow table.
    pub fn shadow(&self, shadow: Shadow) -> String {
        format!("{}_{}", self.name, shadow.suffix())
    }

    /// The name of its queue.
    pub fn queue(&self) -> String {
        format!("{QUEUE_PREFIX}{}", self.name)
    }

    /// The table that has its rows, and that table's name for the row id.
    pub fn content(&self) -> Option<(String, &str)> {
        match &self.declaration.content {
            Content::Stored => Some((self.shadow(Shadow::Content), "id")),
            Content::External(table) => Some((table.clone(), &self.declaration.content_rowid)),
            Content::None => None,
        }
    }

    /// The name of a column in that table.
    pub fn content_column(&self, column: usize) -> String {
        match self.has_content() {
            true => format!("c{column}"),
            false => self.declaration.columns[column].name.clone(),
        }
    }

    /// `, c0, c1` and so on for each column, with another prefix.
    pub fn numbered(&self, prefix: &str) -> String {
        let columns = 0..self.declaration.columns.len();
        columns.map(|at| format!(", {prefix}{at}")).collect()
    }

    /// The CREATE TABLE of a shadow table. `spelled` is this table's name as it was declared.
    pub fn create_shadow(&self, spelled: &str, shadow: Shadow) -> String {
        let columns = match shadow {
            Shadow::Data => "id INTEGER PRIMARY KEY, block BLOB",
            Shadow::Idx => "segid, term, pgno, PRIMARY KEY(segid, term)",
            Shadow::Content => &format!("id INTEGER PRIMARY KEY{}", self.numbered("c")),
            Shadow::Docsize => "id INTEGER PRIMARY KEY, sz BLOB",
            Shadow::Config => "k PRIMARY KEY, v",
        };
        let name = names::quote(&format!("{spelled}_{}", shadow.suffix()));
        format!("CREATE TABLE {name}({columns})")
    }

    /// The statements that create the queue and the triggers which fill it.
    pub fn create_queue(&self) -> Vec<String> {
        let only_inserts = match self.is_contentless() {
            true => format!(", CONSTRAINT \"{ONLY_INSERTS}\" CHECK (kind = 0)"),
            false => String::new(),
        };
        let mut statements = vec![format!(
            "CREATE TABLE {} (n INTEGER PRIMARY KEY, kind DEFAULT 0, command, argument, old_id, new_id INTEGER{}{}, \
             CONSTRAINT \"{INTEGER_IDS}\" \
             CHECK (new_id IS NULL OR typeof(new_id) = 'integer'){only_inserts})",
            names::quote(&self.queue()),
            self.numbered("o"),
            self.numbered("c"),
        )];
        statements.extend(
            self.triggers().map(|(name, event, body)| {
                format!("CREATE TRIGGER {name} {event} BEGIN {body} END")
            }),
        );
        statements
    }

    /// The statements that drop them.
    pub fn drop_queue(&self) -> Vec<String> {
        let triggers = self.triggers();
        let triggers = triggers.map(|(name, ..)| format!("DROP TRIGGER IF EXISTS {name}"));
        let queue = format!("DROP TABLE IF EXISTS {}", names::quote(&self.queue()));
        triggers.chain([queue]).collect()
    }

    /// Quoted name, event and body of each.
    fn triggers(&self) -> impl Iterator<Item = (String, String, String)> {
        let all = match self.is_words() {
            true => self.words_triggers(),
            false => self.content_triggers(),
        };
        all.into_iter().map(|(short, event, body)| {
            let name = format!("{}fts5_{short}_{}", names::AUXILIARY, self.name);
            (names::quote(&name), event, body)
        })
    }

    /// Only the first entry for an id counts, so one too many is harmless. REPLACE fires no trigger for the row that
    /// it deletes, so that row is noted before every write of its id.
    fn content_triggers(&self) -> Vec<(&'static str, String, String)> {
        let queue = names::quote(&self.queue());
        let had = |id: &str| {
            format!(
                "INSERT INTO {queue} (kind, old_id{}) SELECT {}, id{} FROM {} WHERE id = {id};",
                self.numbered("o"),
                Entry::Had as i64,
                self.numbered("c"),
                names::quote(&self.shadow(Shadow::Content))
            )
        };
        let had_none = format!(
            "INSERT INTO {queue} (kind, old_id) VALUES ({}, new.id);",
            Entry::HadNone as i64
        );
        let all = [
            ("bi", "BEFORE INSERT", had("new.id")),
            ("ai", "AFTER INSERT", had_none.clone()),
            ("bu", "BEFORE UPDATE", had("old.id")),
            ("bk", "BEFORE UPDATE OF id", had("new.id")),
            ("ak", "AFTER UPDATE OF id", had_none),
            ("bd", "BEFORE DELETE", had("old.id")),
        ];
        let all = all.into_iter().filter(|_| self.has_content());
        let content = names::quote(&self.shadow(Shadow::Content));
        all.map(|(short, event, body)| (short, format!("{event} ON {content}"), body))
            .collect()
    }
}

/// An error of the FTS5 library as a statement's error.
pub fn from_library(error: tidegate_fts::Error) -> Error {
    use tidegate_fts::Error as E;
    let (code, message) = (ErrorCode::Error, error.to_string());
    match error {
        E::Store(inner) => match inner.downcast::<Error>() {
            Ok(ours) => *ours,
            Err(_) => Error::Sql { code, message },
        },
        E::Unsupported(_) => Error::refused(refusals::VIRTUAL_TABLE.reason, message),
        E::Corrupt(_) => Error::Sql {
            code: ErrorCode::CorruptVirtualTable,
            message,
        },
        E::Invalid(_) | E::Limit(_) => Error::Sql { code, message },
    }
}

/// From the first token to the last, as SQLite passes an argument to a module.
fn between_tokens(text: &str) -> &str {
    let mut places = stored_text::words(text).map(|(_, place)| place);
    let first = places.next().unwrap_or(0..0);
    &text[first.start..places.last().map_or(first.end, |last| last.end)]
}
