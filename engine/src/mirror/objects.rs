//! The part of a schema that a mirror shows, in texts for SQLite.

use std::collections::HashMap;

use tidegate_sql::markers;
use turso_parser::ast::{ColumnConstraint, CreateTableBody, Stmt, TableConstraint};

use crate::ddl::parse_one;
use crate::error::Result;
use crate::known_names::Names;
use crate::log::view::ReadView;
use crate::names;
use crate::schema::TableShape;
use crate::schema::texts::{self, Texts};
use crate::statement_gate::{SchemaFacts, is_without_rowid};
use crate::stored_text::{layout, print};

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
    /// As it was declared, and then without expressions, which may call functions that SQLite lacks.
    pub definitions: [Definition; 2],
}

/// One way to create a table.
#[derive(Debug, PartialEq, Eq)]
pub struct Definition {
    /// The statement.
    pub sql: String,
    /// The columns whose values it stores.
    pub columns: Vec<String>,
}

impl Schema {
    /// That of a view's snapshot.
    pub fn read(view: &mut ReadView<'_>) -> Result<Self> {
        let (names, texts, facts) = (
            Names::read(view)?,
            Texts::read(view)?,
            view.with(SchemaFacts::read)?,
        );
        let is_hidden = |name: &str| {
            names::is_auxiliary(name)
                || names::is_temporary(name)
                || facts.search_table(name).is_some()
                || facts.shadow_table(name).is_some()
        };
        let mut objects = texts::objects(view, None)?;
        // Indexes come before tables.
        objects.sort_by(|a, b| (&a.kind, &a.name).cmp(&(&b.kind, &b.name)));
        let (mut schema, mut defaults) = (Self::default(), HashMap::<&str, Vec<&str>>::new());
        for object in objects.iter().filter(|it| !is_hidden(&it.table)) {
            let shown = texts.shown(&object.kind, &object.name, &object.sql, &names);
            match object.kind.as_str() {
                "index" if markers::default(&parse_one(&object.sql)?).is_some() => {
                    defaults.entry(&object.table).or_default().push(&object.sql)
                }
                "index"
                    if is_hidden(&object.name)
                        || facts.vector_indexes().any(|it| it == object.name) => {}
                "index" | "view" => schema.others.push(shown),
                "table" => {
                    let stored = names.spell(&print::as_kept(&object.sql));
                    let marks = defaults.remove(object.name.as_str()).unwrap_or_default();
                    let text = |sql: &str| {
                        markers::with_defaults(&layout::as_virtual(sql), marks.iter().copied())
                    };
                    let sql = text(if is_without_rowid(&object.sql) {
                        &stored
                    } else {
                        &shown
                    })?;
                    let TableShape {
                        columns,
                        rowid_alias,
                        ..
                    } = TableShape::parse(&object.sql)?;
                    schema.tables.push(Table {
                        name: names.table(&object.name).to_owned(),
                        rowid: rowid_alias,
                        definitions: [
                            Definition { sql, columns },
                            without_expressions(&text(&stored)?)?,
                        ],
                    });
                }
                _ => {}
            }
        }
        Ok(schema)
    }
}

/// It has no CHECK, and its generated columns are ordinary ones.
fn without_expressions(sql: &str) -> Result<Definition> {
    let (mut statement, mut names) = (parse_one(sql)?, Vec::new());
    if let Stmt::CreateTable {
        body:
            CreateTableBody::ColumnsAndConstraints {
                columns,
                constraints,
                ..
            },
        ..
    } = &mut statement
    {
        constraints.retain(|it| !matches!(it.constraint, TableConstraint::Check { .. }));
        for column in columns {
            column.constraints.retain(|it| {
                !matches!(
                    it.constraint,
                    ColumnConstraint::Check { .. } | ColumnConstraint::Generated { .. }
                )
            });
            names.push(column.col_name.as_str().to_owned());
        }
    }
    Ok(Definition {
        sql: statement.to_string(),
        columns: names,
    })
}
