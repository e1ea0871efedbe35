//! The part of a schema that a mirror shows, in texts for SQLite.

use std::collections::HashMap;

use tidegate_sql::duties::Marker;
use tidegate_sql::markers;

use super::portable::{self, Definition, is_portable};
use crate::ddl::{fold, parse_one};
use crate::error::Result;
use crate::known_names::Names;
use crate::log::column_origins::{self, Origins};
use crate::log::view::ReadView;
use crate::names;
use crate::schema::TableShape;
use crate::schema::texts::{self, Texts};
use crate::statement_gate::{SchemaFacts, is_without_rowid};
use crate::stored_text::{layout, print};

/// Everything but the rows from which a mirror is built. The mirror is replaced when this changes.
#[derive(Debug, PartialEq, Eq)]
pub struct Contents {
    /// Its tables include the shadow tables of `searches`.
    pub schema: Schema,
    /// The name and the CREATE VIRTUAL TABLE of each FTS5 table.
    pub searches: Vec<(String, String)>,
    origins: Origins,
}

/// Without triggers, search tables, vector indexes, TEMP tables and auxiliary objects.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Schema {
    /// Ordered by name.
    pub tables: Vec<Table>,
    /// The statements that create indexes and views.
    pub others: Vec<String>,
}

/// A table. It always has row ids.
#[derive(Debug, PartialEq, Eq)]
pub struct Table {
    /// As it was declared.
    pub name: String,
    /// A name for its row id.
    pub rowid: String,
    /// As clients can read it, and then without any expression, in case SQLite objects to one.
    pub definitions: [Definition; 2],
}

impl Contents {
    /// Those of a view's snapshot, with or without its FTS5 tables.
    pub fn read(view: &mut ReadView<'_>, shows_searches: bool) -> Result<Self> {
        let (names, facts) = (Names::read(view)?, view.with(SchemaFacts::read)?);
        let shown = facts
            .search_tables()
            .filter(|it| shows_searches && is_shared(&it.name));
        let mut searches = Vec::from_iter(shown.map(|it| {
            let name = names.table(&it.name).to_owned();
            let sql = format!("CREATE VIRTUAL TABLE {}{}", names::quote(&name), it.using);
            (name, sql)
        }));
        searches.sort_unstable();
        Ok(Self {
            schema: Schema::of(view, &names, &facts, shows_searches)?,
            searches,
            origins: view.with(column_origins::read)?,
        })
    }

    /// An identity of a column within its table, which outlasts a rename and ends with a drop.
    pub fn origin(&self, table: &str, column: &str) -> String {
        let names = (fold(table), fold(column));
        self.origins.get(&names).cloned().unwrap_or(names.1)
    }
}

impl Schema {
    fn of(
        view: &mut ReadView<'_>,
        names: &Names,
        facts: &SchemaFacts,
        shows_shadows: bool,
    ) -> Result<Self> {
        let texts = Texts::read(view)?;
        let is_hidden = |name: &str| {
            !is_shared(name)
                || facts.search_table(name).is_some()
                || (!shows_shadows && facts.shadow_table(name).is_some())
        };
        let mut objects = texts::objects(view, None)?;
        // Indexes come before tables.
        objects.sort_by(|a, b| (&a.kind, &a.name).cmp(&(&b.kind, &b.name)));
        let (mut schema, mut defaults) = (Self::default(), HashMap::<&str, Vec<&str>>::new());
        for object in objects.iter().filter(|it| !is_hidden(&it.table)) {
            let shown = texts.shown(&object.kind, &object.name, &object.sql, names);
            match object.kind.as_str() {
                "index" if markers::default(&parse_one(&object.sql)?).is_some() => {
                    defaults.entry(&object.table).or_default().push(&object.sql)
                }
                "index"
                    if is_hidden(&object.name)
                        || Marker::of_sql(&object.sql).is_some()
                        || facts.vector_indexes().any(|it| it == object.name) => {}
                "index" | "view" => schema.others.extend(portable::other(&shown)),
                "table" => {
                    let stored = names.spell(&print::as_kept(&object.sql));
                    let marks = defaults.remove(object.name.as_str()).unwrap_or_default();
                    let text = |sql: &str| {
                        markers::with_defaults(&layout::as_virtual(sql), marks.iter().copied())
                    };
                    let is_usable = !is_without_rowid(&object.sql) && parse_one(&shown).is_ok();
                    let sql = text(if is_usable { &shown } else { &stored })?;
                    schema.tables.push(Table {
                        name: names.table(&object.name).to_owned(),
                        rowid: TableShape::parse(&object.sql)?.rowid_alias,
                        definitions: [
                            portable::table(&sql, is_portable)?,
                            portable::table(&text(&stored)?, |_| false)?,
                        ],
                    });
                }
                _ => {}
            }
        }
        Ok(schema)
    }
}

/// True for the name of an object that embedded replicas get.
pub(super) fn is_shared(name: &str) -> bool {
    !names::is_auxiliary(name)
        && !names::is_temporary(name)
        && name != crate::builtins::DROPPED_CHANGES_TABLE
}
