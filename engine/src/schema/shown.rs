//! Reads the [declared names](super::declared) and [texts](super::texts), which clients see in place of the stored ones.

use std::collections::HashMap;

use xxhash_rust::xxh3::xxh3_64;

use crate::adapter::Reads;
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::known_names::Names;
use crate::names::{META_TABLE, NAMES_TABLE};
use crate::sentences::Mistake;
use crate::stored_text::{layout, print};
use crate::value::Value;

/// Keys of `_tidegate_meta`: this, the kind, a colon, the folded name. Their values are the mark of the stored
/// text and the declared one.
const KEY: &str = "text:";

/// Declared texts by their keys.
pub(crate) struct Texts(HashMap<String, String>);

impl Texts {
    /// Those of all objects.
    pub(crate) fn read(source: &mut impl Reads) -> Result<Self> {
        Self::between(source, KEY, "text;")
    }

    /// Those of a few objects, by kind and name.
    pub(crate) fn of<'o>(
        source: &mut impl Reads,
        objects: impl IntoIterator<Item = (&'o str, &'o str)>,
    ) -> Result<Self> {
        let mut texts = HashMap::new();
        for (kind, name) in objects {
            let key = key(kind, name);
            texts.extend(Self::between(source, &key, &key)?.0);
        }
        Ok(Self(texts))
    }

    /// Those of triggers.
    pub(crate) fn of_triggers(source: &mut impl Reads) -> Result<Self> {
        Self::between(source, "text:trigger:", "text:trigger;")
    }

    /// The declared text of an object that is stored as `stored`, if it is known.
    pub(crate) fn declared(&self, kind: &str, name: &str, stored: &str) -> Option<&str> {
        self.0.get(&key(kind, name))?.strip_prefix(&mark(stored))
    }

    /// The text that clients see.
    pub(crate) fn shown(&self, kind: &str, name: &str, stored: &str, names: &Names) -> String {
        match self.declared(kind, name, stored) {
            Some(declared) => declared.to_owned(),
            None => printed(kind, stored, names),
        }
    }

    /// With both ends.
    fn between(source: &mut impl Reads, first: &str, last: &str) -> Result<Self> {
        let sql = format!("SELECT key, value FROM {META_TABLE} WHERE key >= ? AND key <= ?");
        let mut texts = HashMap::new();
        source.read(&sql, &[first.into(), last.into()], |row| {
            texts.insert(row.text(0)?.to_owned(), row.text(1)?.to_owned());
            Ok(())
        })?;
        Ok(Self(texts))
    }
}

/// The text that clients see of one object.
pub(crate) fn shown(
    source: &mut impl Reads,
    kind: &str,
    name: &str,
    stored: &str,
) -> Result<String> {
    match Texts::of(source, [(kind, name)])?.declared(kind, name, stored) {
        Some(declared) => Ok(declared.to_owned()),
        None => Ok(printed(kind, stored, &Names::read(source)?)),
    }
}

/// The written types of a table's columns, in order.
#[derive(Debug, Default)]
pub(crate) struct WrittenTypes(pub Vec<String>);

impl WrittenTypes {
    /// Those of a table; none where there is no such table.
    pub(crate) fn read(source: &mut impl Reads, table: &str) -> Result<Self> {
        let Some(stored) = stored(source, "table", table)? else {
            return Ok(Self::default());
        };
        let text = shown(source, "table", table, &stored)?;
        let columns = layout::columns(&text).into_iter();
        Ok(Self(columns.map(|c| c.written_type.to_owned()).collect()))
    }
}

/// The engine's text of an object. It looks from the end, where a new one is.
pub(crate) fn stored(source: &mut impl Reads, kind: &str, name: &str) -> Result<Option<String>> {
    if let Some(rows) = source.known_schema()? {
        return Ok(rows.object(kind, name).and_then(|row| row.sql.clone()));
    }
    let sql = "SELECT sql FROM sqlite_schema WHERE name = ? COLLATE NOCASE AND type = ? \
               ORDER BY rowid DESC LIMIT 1";
    let mut found = None;
    source.read(sql, &[name.into(), kind.into()], |row| {
        found = row.get(0).as_text().map(str::to_owned);
        Ok(())
    })?;
    Ok(found)
}

/// What stands in for a declared text that is not known.
fn printed(kind: &str, stored: &str, names: &Names) -> String {
    let kept = print::as_kept(stored);
    match kind {
        "table" | "index" => names.spell(&print::tidied(&kept)),
        // The spaces in a view's print are in the names of its columns.
        "view" => names.spell(&kept),
        // A replica has this text from its primary, and cannot tell it from a declared one.
        _ => kept,
    }
}

pub(super) fn key(kind: &str, name: &str) -> String {
    format!("{KEY}{kind}:{}", fold(name))
}

pub(super) fn mark(stored: &str) -> String {
    format!("{:016x} ", xxh3_64(stored.as_bytes()))
}

/// What a name belongs to. Tables and views share theirs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    /// A table or a view.
    Table,
    /// An index.
    Index,
}

impl Kind {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Table => "table",
            Self::Index => "index",
        }
    }
}

impl Names {
    /// Reads them all.
    pub(crate) fn read(source: &mut impl Reads) -> Result<Self> {
        let mut found = Self::default();
        found.add(source, "", &[]).map(|()| found)
    }

    /// Those of a few objects, by kind and stored name.
    pub(crate) fn of<'o>(
        source: &mut impl Reads,
        objects: impl IntoIterator<Item = (&'o str, &'o str)>,
    ) -> Result<Self> {
        let mut found = Self::default();
        for (kind, name) in objects {
            let kind = if kind == "index" {
                Kind::Index
            } else {
                Kind::Table
            };
            found.add(
                source,
                " WHERE kind = ? AND name = ?",
                &[kind.as_str().into(), name.into()],
            )?;
        }
        Ok(found)
    }

    fn add(&mut self, source: &mut impl Reads, condition: &str, values: &[Value]) -> Result<()> {
        let sql = format!("SELECT kind, name, declared FROM {NAMES_TABLE}{condition}");
        unless_absent(source.read(&sql, values, |row| {
            let names = match row.text(0)? {
                "index" => &mut self.indexes,
                _ => &mut self.tables,
            };
            names.insert(row.text(1)?.to_owned(), row.text(2)?.to_owned());
            Ok(())
        }))
    }
}

/// A node that started on a full disk could not make the table. It goes on without, and the next start
/// takes the names from the texts.
pub(super) fn unless_absent(outcome: Result<()>) -> Result<()> {
    match outcome {
        Err(Error::Sql { message, .. }) if matches!(Mistake::of(&message), Mistake::NoTable(it) if it.ends_with(NAMES_TABLE)) => {
            Ok(())
        }
        outcome => outcome,
    }
}
