//! Indexes of keys, for columns that MySQL clients compare by a key (ADR 205).
//!
//! Every index of such a column has a companion with the column's key in its place. It is an auxiliary object: it
//! replicates and enforces UNIQUE for all clients, who see only the index of the columns. So a dump or a restored file
//! is plain SQLite, and loading or importing it makes the companions again.
//!
//! A unique key on a prefix is such a companion too, of the index that marks it (ADR 310).

use tidegate_sql::schema_rows::SchemaRow;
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
                super::rows::run(connection, &sql)?;
            }
        }
    }
    Ok(())
}

/// The statements that give a table the companions of its indexes, and no others.
pub(crate) fn changes(connection: &mut Connection, table: &str) -> Result<Vec<String>> {
    let schema = connection.schema_rows()?;
    let rows = Vec::from_iter(schema.of_table(table));
    let marks = marks(&rows)?;
    let mark_of = |part: &Part| marks.iter().find(|(column, _)| fold(column) == part.column);
    let has_key = |part: &Part| mark_of(part).is_some_and(|(_, mark)| forms::has_key(mark));
    let all = indexes(connection, &rows)?.into_iter();
    let (existing, declared): (Vec<_>, Vec<_>) =
        all.partition(|it| it.0.starts_with(names::COMPANION));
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
    for (number, (name, content)) in
        (schema.last_companion().map_or(0, u64::from) + 1..).zip(missing)
    {
        let parts = content.parts.iter().map(|part| {
            // The engine uses the index of a key only if that spells its column as the table does.
            let (column, mark) = mark_of(part)
                .map(|(column, mark)| (column, mark.as_str()))
                .unzip();
            let value = forms::part_sql(column.unwrap_or(&part.column), part.length, mark);
            value + if part.is_descending { " DESC" } else { "" }
        });
        statements.push(format!(
            "CREATE {}INDEX {} ON {} ({})",
            if content.is_unique { "UNIQUE " } else { "" },
            names::quote(&format!("{}{number}.{name}", names::COMPANION)),
            names::quote(table),
            Vec::from_iter(parts).join(", ")
        ));
    }
    Ok(statements)
}

/// The columns that have a key or ignore trailing spaces, with their marks.
fn marks(rows: &[&SchemaRow]) -> Result<Vec<(String, String)>> {
    let table = rows.iter().find(|row| row.kind == "table");
    let text = table.and_then(|row| row.sql.as_deref());
    let text =
        text.filter(|text| text.contains(forms::PREFIX) || fold(text).contains(forms::TRIMMED));
    let Some(Stmt::CreateTable {
        body: CreateTableBody::ColumnsAndConstraints { columns, .. },
        ..
    }) = text.map(parse_one).transpose()?
    else {
        return Ok(Vec::new());
    };
    let marks = columns.iter().filter_map(|column| {
        let mark = forms::mark_of(column).filter(|mark| forms::has_key(mark));
        let mark = mark.or_else(|| columns::trims(column).then_some(forms::TRIMMED))?;
        Some((column.col_name.as_str().to_owned(), mark.to_owned()))
    });
    Ok(marks.collect())
}

/// Companions and the indexes that can have one. An index with a condition, another expression or a collation of its
/// own means something else than a key of MySQL.
fn indexes(connection: &mut Connection, rows: &[&SchemaRow]) -> Result<Vec<(String, Content)>> {
    let mut found = Vec::new();
    for row in rows.iter().filter(|row| row.kind == "index") {
        let name = row.name.as_str();
        match row.sql.as_deref().map(parse_one).transpose()? {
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
    if where_clause.is_some() && name.starts_with(names::COMPANION) {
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
