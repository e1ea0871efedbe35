//! Indexes of keys, for columns that MySQL clients compare by a key (ADR 205).
//!
//! Every index of such a column has a companion with the column's key in its place. It is an auxiliary object: it
//! replicates and enforces UNIQUE for all clients, who see only the index of the columns. So a dump or a restored file
//! is plain SQLite, and loading or importing it makes the companions again.
//!
//! A unique key on a prefix is such a companion too, of the index that marks it (ADR 310).

use tidegate_sql::{columns, forms, markers};
use turso_parser::ast::{CreateTableBody, Expr, SortOrder, SortedColumn, Stmt};

use super::{parse_one, texts};
use crate::adapter::Connection;
use crate::ddl::fold;
use crate::error::Result;
use crate::names;

/// An index, by what it holds.
#[derive(Clone, PartialEq, Eq)]
struct Content {
    is_unique: bool,
    parts: Vec<Part>,
}

#[derive(Clone, PartialEq, Eq)]
struct Part {
    /// In lower case.
    column: String,
    is_descending: bool,
    /// Of its prefix; 0 for the whole value.
    length: u64,
}

impl Content {
    fn has_prefix(&self) -> bool {
        self.parts.iter().any(|part| part.length > 0)
    }

    /// True for the unique index of whole values that a marker of prefixes belongs to.
    fn is_marked_by(&self, marker: &Self) -> bool {
        let [own, marked] = [self, marker].map(|it| it.parts.iter().map(|part| &part.column));
        self.is_unique && !self.has_prefix() && own.eq(marked)
    }
}

/// The table whose indexes a statement may change. Ask before it runs.
pub(crate) fn table_of(connection: &mut Connection, statement: &Stmt) -> Result<Option<String>> {
    let name = match statement {
        Stmt::CreateTable { tbl_name, .. } => &tbl_name.name,
        Stmt::CreateIndex { tbl_name, .. } => tbl_name,
        Stmt::AlterTable(alter) => &alter.name.name,
        Stmt::DropIndex { idx_name, .. } => {
            let sql = "SELECT tbl_name FROM sqlite_schema WHERE type = 'index' AND name = ? COLLATE NOCASE";
            let rows = connection.query_all(sql, &[idx_name.name.as_str().into()])?;
            let table = rows.first().and_then(|row| row[0].as_text());
            return Ok(table.map(str::to_owned));
        }
        _ => return Ok(None),
    };
    Ok(Some(name.as_str().to_owned()))
}

/// Makes the companions of all tables, in a file that has no log yet.
pub(crate) fn make_all(connection: &mut Connection) -> Result<()> {
    for object in texts::objects(connection, None)? {
        let is_marked = match object.kind.as_str() {
            "table" => object.sql.contains(forms::PREFIX),
            "index" => parse_one(&object.sql).is_ok_and(|it| markers::prefixes(&it).is_some()),
            _ => false,
        };
        if is_marked {
            for sql in changes(connection, &object.table)? {
                connection.execute(&sql, &[])?;
            }
        }
    }
    Ok(())
}

/// The statements that give a table the companions of its indexes, and no others.
pub(crate) fn changes(connection: &mut Connection, table: &str) -> Result<Vec<String>> {
    let marks = marks(connection, table)?;

    let mark_of = |part: &Part| marks.iter().find(|(column, _)| *column == part.column);
    let has_key = |part: &Part| mark_of(part).is_some_and(|(_, mark)| forms::has_key(mark));
    let all = indexes(connection, table)?.into_iter();
    let (existing, declared): (Vec<_>, Vec<_>) = all.partition(|it| it.0.starts_with(&prefix()));
    let (mut outdated, mut wanted) = (Vec::new(), Vec::<(String, Content)>::new());
    for index @ (_, content) in &declared {
        if content.has_prefix() && !declared.iter().any(|(_, it)| it.is_marked_by(content)) {
            outdated.push(index);
        } else if (content.has_prefix() || content.parts.iter().any(has_key))
            && wanted.iter().all(|(_, known)| known != content)
        {
            wanted.push(index.clone());
        }
    }
    let is_in = |all: &[(String, Content)], one| all.iter().any(|(_, known)| known == one);
    let unwanted = existing.iter().filter(|(_, one)| !is_in(&wanted, one));
    let unwanted = unwanted
        .chain(outdated)
        .map(|(name, _)| format!("DROP INDEX {}", names::quote(name)));
    let mut statements = Vec::from_iter(unwanted);
    if wanted.iter().all(|(_, one)| is_in(&existing, one)) {
        return Ok(statements);
    }
    let missing = wanted.iter().filter(|(_, one)| !is_in(&existing, one));
    for (number, (name, content)) in (last_number(connection)? + 1..).zip(missing) {
        let parts = content.parts.iter().map(|part| {
            let mark = mark_of(part).map(|(_, mark)| mark.as_str());
            let value = forms::part_sql(&part.column, part.length, mark);
            value + if part.is_descending { " DESC" } else { "" }
        });
        statements.push(format!(
            "CREATE {}INDEX {} ON {} ({})",
            if content.is_unique { "UNIQUE " } else { "" },
            names::quote(&format!("{}{number}.{name}", prefix())),
            names::quote(table),
            Vec::from_iter(parts).join(", ")
        ));
    }
    Ok(statements)
}

/// A number, a dot and the name that the index of the columns had follow it.
fn prefix() -> String {
    format!("{}key", names::AUXILIARY)
}

fn last_number(connection: &mut Connection) -> Result<i64> {
    let sql = "SELECT coalesce(max(CAST(substr(name, length(?1) + 1) AS INTEGER)), 0) FROM sqlite_schema \
               WHERE substr(name, 1, length(?1)) = ?1";
    Ok(connection
        .query_integer(sql, &[prefix().into()])?
        .unwrap_or(0))
}

/// The columns that have a key or ignore trailing spaces, in lower case, with their marks.
fn marks(connection: &mut Connection, table: &str) -> Result<Vec<(String, String)>> {
    let text = texts::stored(connection, "table", table)?;
    let text =
        text.filter(|text| text.contains(forms::PREFIX) || fold(text).contains(forms::TRIMMED));
    let Some(Stmt::CreateTable {
        body: CreateTableBody::ColumnsAndConstraints { columns, .. },
        ..
    }) = text.as_deref().map(parse_one).transpose()?
    else {
        return Ok(Vec::new());
    };
    let marks = columns.iter().filter_map(|column| {
        let mark = forms::mark_of(column).filter(|mark| forms::has_key(mark));
        let mark = mark.or_else(|| columns::trims(column).then_some(forms::TRIMMED))?;
        Some((fold(column.col_name.as_str()), mark.to_owned()))
    });
    Ok(marks.collect())
}

/// Companions and the indexes that can have one. An index with a condition, another expression or a collation of its
/// own means something else than a key of MySQL.
fn indexes(connection: &mut Connection, table: &str) -> Result<Vec<(String, Content)>> {
    let sql =
        "SELECT name, sql FROM sqlite_schema WHERE type = 'index' AND tbl_name = ? COLLATE NOCASE";
    let mut found = Vec::new();
    for row in connection.query_all(sql, &[table.into()])? {
        let name = row[0].as_text().unwrap_or_default();
        match row[1].as_text().map(parse_one).transpose()? {
            Some(statement) => {
                found.extend(content(name, &statement).map(|it| (name.to_owned(), it)))
            }
            None => found.push(("PRIMARY".to_owned(), of_constraint(connection, name)?)),
        }
    }
    Ok(found)
}

fn content(name: &str, statement: &Stmt) -> Option<Content> {
    let Stmt::CreateIndex {
        unique,
        columns,
        where_clause,
        ..
    } = statement
    else {
        return None;
    };
    let part = |sorted: &SortedColumn| {
        let is_column = matches!(*sorted.expr, Expr::Id(_) | Expr::Name(_));
        let (column, length) = forms::part_of(&sorted.expr)?;
        (is_column || names::is_auxiliary(name)).then(|| Part {
            column: fold(&column),
            is_descending: sorted.order == Some(SortOrder::Desc),
            length,
        })
    };
    let mut parts: Vec<Part> = columns.iter().map(part).collect::<Option<_>>()?;
    if where_clause.is_some() && name.starts_with(&prefix()) {
        // It has stood in for a companion in which rows collided (ADR 312), and is never among the wanted ones.
        parts.clear();
    } else if where_clause.is_some() {
        for (part, length) in parts.iter_mut().zip(markers::prefixes(statement)?) {
            part.length = length;
        }
    }
    let is_unique = *unique || where_clause.is_some();
    Some(Content { is_unique, parts })
}

fn of_constraint(connection: &mut Connection, index: &str) -> Result<Content> {
    let mut parts = Vec::new();
    let sql = format!("PRAGMA index_info({})", names::quote(index));
    connection.query(&sql, &[], |row| {
        parts.push(Part {
            column: fold(row.text(2)?),
            is_descending: false,
            length: 0,
        });
        Ok(())
    })?;
    let is_unique = true;
    Ok(Content { is_unique, parts })
}
