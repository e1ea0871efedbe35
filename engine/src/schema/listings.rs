//! What clients see of the schema.
//!
//! The gate puts these table functions in the place of `sqlite_schema`, `sqlite_sequence` and some PRAGMAs.
//! They answer as SQLite does, and alike on every node of a cluster: names and texts as they were declared, no
//! object of ours, and the triggers, which sleep in a table of ours on a replica. Triggers come last, because
//! a replica does not know what was made between them.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use std::sync::Arc;

use tidegate_sql::builtins;

use crate::adapter::copy::Pages;
use crate::adapter::{Database, Inside, Listing, Reads};
use crate::ddl::fold;
use crate::error::Result;
use crate::functions::rules;
use crate::known_names::Names;
use crate::names;
use crate::schema::table_info;
use crate::schema::texts::Texts;
use crate::schema::triggers::{self, Trigger};
use crate::statement_gate::is_without_rowid;
use crate::statement_gate::search::SearchTable;
use crate::stored_text::{self, carried, print};
use crate::value::Value;

impl Database {
    /// Opens the file, creating it when absent. Statements can read the listings.
    pub fn open(path: &Path) -> Result<Self> {
        Self::open_with(path, ALL.iter().copied())?.with_search()
    }

    /// Opens a private copy that reads pages of this size, and has the same functions.
    pub(crate) fn copy(&self, pages: (Arc<dyn Pages>, usize)) -> Result<Self> {
        self.copy_with(pages, ALL.iter().copied())?.with_search()
    }

    fn with_search(self) -> Result<Self> {
        self.add_function(crate::search::function::SEARCH)?;
        Ok(self)
    }
}

type Rows = Result<Vec<Vec<Value>>>;

const ALL: &[Listing] = &[
    SCHEMA,
    TEMP_SCHEMA,
    SEQUENCE,
    TABLE_LIST,
    TABLE_INFO,
    TABLE_XINFO,
    INDEX_LIST,
    INDEX_INFO,
    INDEX_XINFO,
    FOREIGN_KEY_LIST,
    crate::search::pragmas::INTEGRITY_CHECK,
    crate::search::pragmas::QUICK_CHECK,
];

const SCHEMA: Listing = Listing {
    name: builtins::SCHEMA,
    columns: &[
        "type TEXT",
        "name TEXT",
        "tbl_name TEXT",
        "rootpage INT",
        "sql TEXT",
        // Of a trigger: the statement as the engine runs it, for `renewal`.
        "_tidegate_stored HIDDEN",
    ],
    // The MySQL listener asks for the triggers alone.
    rows: |inside, kind| {
        let mut rows = match kind {
            Some("trigger") => Vec::new(),
            _ => schema(inside)?,
        };
        let triggers = triggers::trigger_set(inside)?;
        let visible = triggers.iter().filter(|t| !names::is_auxiliary(&t.name));
        rows.extend(visible.map(trigger_row));
        Ok(rows)
    },
};

const TEMP_SCHEMA: Listing = Listing {
    name: builtins::TEMP_SCHEMA,
    columns: &[
        "type TEXT",
        "name TEXT",
        "tbl_name TEXT",
        "rootpage INT",
        "sql TEXT",
    ],
    rows: |inside, prefix| about(inside, prefix, temporary),
};

const SEQUENCE: Listing = Listing {
    name: builtins::SEQUENCE,
    columns: &["name", "seq"],
    rows: |inside, _| sequence(inside),
};

const TABLE_LIST: Listing = Listing {
    name: builtins::TABLE_LIST,
    columns: &["schema", "name", "type", "ncol", "wr", "strict"],
    rows: table_list,
};

const TABLE_INFO: Listing = Listing {
    name: builtins::TABLE_INFO,
    columns: &[
        "cid",
        "name",
        "type",
        "\"notnull\"",
        "dflt_value",
        "pk",
        "arg HIDDEN",
        "schema HIDDEN",
    ],
    rows: |inside, table| {
        about(inside, table, |inside, table| {
            table_columns(inside, "table_info", table)
        })
    },
};

const TABLE_XINFO: Listing = Listing {
    name: builtins::TABLE_XINFO,
    columns: &[
        "cid",
        "name",
        "type",
        "\"notnull\"",
        "dflt_value",
        "pk",
        "\"hidden\"",
        "arg HIDDEN",
        "schema HIDDEN",
    ],
    rows: |inside, table| {
        about(inside, table, |inside, table| {
            table_columns(inside, "table_xinfo", table)
        })
    },
};

const INDEX_LIST: Listing = Listing {
    name: builtins::INDEX_LIST,
    columns: &["seq", "name", "\"unique\"", "origin", "partial"],
    rows: |inside, table| about(inside, table, index_list),
};

const INDEX_INFO: Listing = Listing {
    name: builtins::INDEX_INFO,
    columns: &["seqno", "cid", "name"],
    rows: |inside, index| {
        about(inside, index, |inside, index| {
            index_columns(inside, "index_info", index)
        })
    },
};

const INDEX_XINFO: Listing = Listing {
    name: builtins::INDEX_XINFO,
    columns: &["seqno", "cid", "name", "\"desc\"", "coll", "\"key\""],
    rows: |inside, index| {
        about(inside, index, |inside, index| {
            index_columns(inside, "index_xinfo", index)
        })
    },
};

const FOREIGN_KEY_LIST: Listing = Listing {
    name: builtins::FOREIGN_KEY_LIST,
    columns: &[
        "id",
        "seq",
        "\"table\"",
        "\"from\"",
        "\"to\"",
        "on_update",
        "on_delete",
        "\"match\"",
    ],
    rows: |inside, table| about(inside, table, table_info::foreign_keys),
};

fn schema(inside: &mut Inside) -> Rows {
    let stored = visible_objects(inside)?;
    let (texts, names) = declared(inside, &stored)?;
    let shown = stored.iter().map(|row| {
        let (kind, name, table) = (text_at(row, 0), text_at(row, 1), text_at(row, 2));
        let text = row[4]
            .as_text()
            .map(|sql| texts.shown(kind, name, sql, &names));
        let name = match kind {
            "index" => names.index(name, table),
            _ => names.table(name).to_owned(),
        };
        let declared = text.as_deref().and_then(SearchTable::declared);
        let root = match declared {
            Some(_) => Value::Integer(0),
            None => row[3].clone(),
        };
        vec![
            kind.into(),
            name.into(),
            names.table(table).into(),
            root,
            declared.or(text).map_or(Value::Null, Value::from),
        ]
    });
    let mut rows = shown.collect();
    remove_keys_without_rowid(inside, &stored, &mut rows)?;
    Ok(rows)
}

/// The declared texts and names that these rows need.
fn declared(inside: &mut Inside, stored: &[Vec<Value>]) -> Result<(Texts, Arc<Names>)> {
    if inside.wanted().is_none() {
        return Ok((Texts::read(inside)?, inside.names()?));
    }
    let objects = stored.iter().map(|row| (text_at(row, 0), text_at(row, 1)));
    let texts = Texts::of(inside, objects.clone())?;
    // The engine's print may speak of any table.
    let is_printed = |row: &Vec<Value>| {
        row[4].as_text().is_some_and(|sql| {
            texts
                .declared(text_at(row, 0), text_at(row, 1), sql)
                .is_none()
        })
    };
    let tables = stored.iter().map(|row| ("table", text_at(row, 2)));
    let names = match stored.iter().any(is_printed) {
        true => inside.names()?,
        false => Arc::new(Names::of(
            inside,
            BTreeSet::from_iter(objects.chain(tables)),
        )?),
    };
    Ok((texts, names))
}

/// The wanted rows of the schema table, without triggers.
fn visible_objects(inside: &mut Inside) -> Rows {
    let wanted = inside.wanted();
    let is_counting = wanted.as_ref().is_none_or(|is| is("sqlite_sequence")) && is_counting(inside);
    let is_shown =
        |name: &str, table: &str| is_visible(table, is_counting) && !names::is_auxiliary(name);
    if let Some(rows) = inside.known_schema()?
        && let Some(mut rows) = inside.wanted_of(&rows)
    {
        rows.retain(|row| row.kind != "trigger" && is_shown(&row.name, &row.table));
        return Ok(rows.iter().map(|row| row.values()).collect());
    }
    let mut stored = Vec::new();
    let sql =
        "SELECT type, name, tbl_name, rootpage, sql FROM sqlite_schema WHERE type <> 'trigger'";
    inside.read(sql, &[], |row| {
        let (name, table) = (row.text(1)?, row.text(2)?);
        let is_wanted = wanted.as_ref().is_none_or(|is| is(name) || is(table));
        if is_wanted && is_shown(name, table) {
            stored.push(row.to_values()?);
        }
        Ok(())
    })?;
    Ok(stored)
}

fn text_at(row: &[Value], column: usize) -> &str {
    row[column].as_text().unwrap_or_default()
}

/// In SQLite the index of such a key is the table itself, and has no row in the schema table.
fn remove_keys_without_rowid(
    inside: &mut Inside,
    stored: &[Vec<Value>],
    rows: &mut Vec<Vec<Value>>,
) -> Result<()> {
    let mut keys = Vec::new();
    let automatic = rows.iter().filter(|row| row[4] == Value::Null);
    let tables = stored.iter().filter(|row| text_at(row, 0) == "table");
    let tables: HashMap<_, _> = tables
        .map(|row| (fold(text_at(row, 1)), text_at(row, 4)))
        .collect();
    for table in automatic.map(|row| text_at(row, 2)) {
        let has_no_rowid = match tables.get(&fold(table)) {
            Some(sql) => is_without_rowid(sql),
            None => inside
                .stored_table(table)?
                .is_some_and(|sql| is_without_rowid(&sql)),
        };
        if has_no_rowid {
            let indexes = index_list(inside, table)?.into_iter();
            keys.extend(
                indexes
                    .filter(|index| index[3].as_text() == Some("pk"))
                    .map(|index| index[1].clone()),
            );
        }
    }
    rows.retain(|row| row[4] != Value::Null || !keys.contains(&row[1]));
    Ok(())
}

/// The TEMP objects with this prefix, under the names that their session knows.
fn temporary(inside: &mut Inside, prefix: &str) -> Rows {
    let (names, texts) = (inside.names()?, Texts::read(inside)?);
    let mut rows = Vec::new();
    inside.read(
        "SELECT type, name, tbl_name, rootpage, sql FROM sqlite_schema",
        &[],
        |row| {
            let (kind, name, table) = (row.text(0)?, row.text(1)?, row.text(2)?);
            if names::temporary_prefix(table) == Some(prefix) {
                let text = row
                    .get(4)
                    .as_text()
                    .map(|stored| texts.shown(kind, name, stored, &names));
                let name = match kind {
                    "index" => names.index(name, table),
                    _ => names.table(name).to_owned(),
                };
                let bare = |text: &str| Value::from(text.replace(prefix, ""));
                let text = text.as_deref().map_or(Value::Null, bare);
                rows.push(vec![
                    kind.into(),
                    bare(&name),
                    bare(names.table(table)),
                    row.value(3)?,
                    text,
                ]);
            }
            Ok(())
        },
    )?;
    Ok(rows)
}

fn trigger_row(trigger: &Trigger) -> Vec<Value> {
    let text = print::as_kept(&carried::declared(&trigger.sql));
    let name = stored_text::own_name(&text).unwrap_or_else(|| trigger.name.clone());
    vec![
        "trigger".into(),
        name.into(),
        stored_text::trigger_table(&text).unwrap_or_default().into(),
        Value::Integer(0),
        text.into(),
        trigger.sql.as_str().into(),
    ]
}

fn sequence(inside: &mut Inside) -> Rows {
    // A look-up compiles a query, and so costs as much as many rows.
    const LOOKUPS_MAX: usize = 4;
    let mut rows = Vec::new();
    inside.read("SELECT name, seq FROM sqlite_sequence", &[], |row| {
        if is_visible(row.text(0)?, false) {
            rows.push(row.to_values()?);
        }
        Ok(())
    })?;
    let names = match rows.len() <= LOOKUPS_MAX {
        true => Arc::new(Names::of(
            inside,
            rows.iter().map(|row| ("table", text_at(row, 0))),
        )?),
        false => inside.names()?,
    };
    for row in &mut rows {
        row[0] = names.table(text_at(row, 0)).into();
    }
    Ok(rows)
}

fn table_list(inside: &mut Inside, table: Option<&str>) -> Rows {
    let names = inside.names()?;
    let is_counting = is_counting(inside);
    let mut rows = pragma(inside, "table_list", table)?;
    rows.retain(|row| {
        row[1]
            .as_text()
            .is_some_and(|name| is_visible(name, is_counting))
    });
    for row in &mut rows {
        let name = row[1].as_text().unwrap_or_default();
        let kind = search_kind(inside, name)?;
        let has_no_rowid = inside
            .stored_table(name)?
            .is_some_and(|sql| is_without_rowid(&sql));
        row[1] = names.table(name).into();
        row[4] = i64::from(has_no_rowid).into();
        if let Some(kind) = kind {
            row[2] = kind.into();
        }
        if kind == Some("virtual") {
            // With its two hidden columns.
            row[3] = (row[3].as_integer().unwrap_or(0) + 2).into();
        }
    }
    Ok(rows)
}

/// What SQLite calls an FTS5 table and its shadow tables.
fn search_kind(inside: &mut Inside, name: &str) -> Result<Option<&'static str>> {
    let mut search_table = |name: &str| -> Result<_> {
        Ok((inside.stored_table(name)?).and_then(|text| SearchTable::of_text(&text)))
    };
    if search_table(name)?.is_some() {
        return Ok(Some("virtual"));
    }
    let owner = search_table(name.rsplit_once('_').unwrap_or_default().0)?;
    let owns = |owner: &SearchTable| owner.shadows().any(|shadow| owner.shadow(shadow) == name);
    Ok(owner.filter(owns).map(|_| "shadow"))
}

fn table_columns(inside: &mut Inside, which: &str, table: &str) -> Rows {
    let mut rows = pragma(inside, which, Some(table))?;
    table_info::as_declared(inside, table, &mut rows)?;
    if which == "table_xinfo" && search_kind(inside, table)? == Some("virtual") {
        for name in [inside.names()?.table(&fold(table)), "rank"] {
            let (at, no) = (Value::Integer(rows.len() as i64), Value::Integer(0));
            rows.push(vec![
                at,
                name.into(),
                "".into(),
                no.clone(),
                Value::Null,
                no,
                Value::Integer(1),
            ]);
        }
    }
    for row in &mut rows {
        row.extend([table.into(), "main".into()]);
    }
    Ok(rows)
}

fn index_list(inside: &mut Inside, table: &str) -> Rows {
    let (names, table) = (inside.names()?, fold(table));
    let mut rows = pragma(inside, "index_list", Some(&table))?;
    rows.retain(|row| !row[1].as_text().is_some_and(names::is_auxiliary));
    for row in &mut rows {
        row[1] = names
            .index(row[1].as_text().unwrap_or_default(), &table)
            .into();
    }
    Ok(rows)
}

/// The engine knows the columns of an index by folded names.
fn index_columns(inside: &mut Inside, which: &str, index: &str) -> Rows {
    let table = inside
        .table_of_index(index)
        .filter(|table| !names::is_internal(table));
    let Some(table) = table else {
        return Ok(Vec::new());
    };
    let mut rows = pragma(inside, which, Some(index))?;
    let columns = inside.columns_of(&table);
    for row in &mut rows {
        let at = row[1].as_integer().and_then(|at| usize::try_from(at).ok());
        if let Some(column) = at.and_then(|at| columns.get(at)) {
            row[2] = column.as_str().into();
        }
    }
    Ok(rows)
}

/// Without an object there is nothing to tell, and of ours nothing is told: an argument may be a value.
fn about(inside: &mut Inside, object: Option<&str>, rows: fn(&mut Inside, &str) -> Rows) -> Rows {
    match object {
        Some(object) if !names::is_internal(object) => rows(inside, object),
        _ => Ok(Vec::new()),
    }
}

fn pragma(inside: &mut Inside, pragma: &str, object: Option<&str>) -> Rows {
    let object = object.map_or_else(String::new, |name| format!("({})", names::quote(name)));
    let mut rows = Vec::new();
    inside.read(&format!("PRAGMA {pragma}{object}"), &[], |row| {
        rows.push(row.to_values()?);
        Ok(())
    })?;
    Ok(rows)
}

/// The engine makes `sqlite_sequence` for its log; clients see it when a table of theirs counts, as in
/// SQLite.
fn is_visible(table: &str, is_counting: bool) -> bool {
    !names::is_internal(table)
        && (!names::is_temporary(table)
            || names::is_mysql_temporary(table) && rules::is_translated())
        && (is_counting || table != "sqlite_sequence")
}

fn is_counting(inside: &Inside) -> bool {
    let tables = inside.counting_tables();
    tables.iter().any(|table| names::is_user(table))
}
