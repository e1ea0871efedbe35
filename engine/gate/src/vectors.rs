//! libSQL's vector indexes and `vector_top_k`, answered by an exact scan (ADR 216).
//!
//! A vector index is stored as a partial index that never has an entry:
//!
//! ```sql
//! CREATE INDEX i ON t (e) WHERE
//!     CASE WHEN e IS NOT NULL THEN vector_distance_cos(e, vector32(zeroblob(12))) IS 'vector index' END
//! ```
//!
//! The condition fails for a vector of another type or length, and tells searches the metric. It follows ALTER TABLE
//! and DROP TABLE like any index.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::parsing::parse;
use super::refusals;
use super::schema_facts::{SchemaFacts, VectorIndex, key};
use super::walk::{self, Visitor};
use crate::error::{Error, Result};
use crate::names;

/// The table function that searches.
pub(super) const TOP_K: &str = "vector_top_k";
const DECLARATION: &str = "libsql_vector_idx";
const MARK: &str = "'vector index'";
/// As in libSQL.
const DIMENSIONS_MAX: usize = 65_536;
/// They tune libSQL's approximate search, and mean nothing for an exact one.
const TUNING: [&str; 6] = [
    "alpha",
    "compress_neighbors",
    "insert_l",
    "max_neighbors",
    "search_l",
    "type",
];

/// Turns a CREATE INDEX in libSQL's form into the stored one. Says whether it was one.
pub(super) fn declare(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let Stmt::CreateIndex {
        unique,
        idx_name,
        tbl_name,
        columns,
        where_clause,
        ..
    } = statement
    else {
        return Ok(false);
    };
    let Some(arguments) = columns.iter().find_map(|c| call(&c.expr, DECLARATION)) else {
        return Ok(false);
    };
    let invalid = |why: &str| Error::sql(format!("vector index {}: {why}", idx_name.name.as_str()));
    let (Some(Expr::Id(column) | Expr::Name(column)), 1, false) =
        (arguments.first().map(AsRef::as_ref), columns.len(), *unique)
    else {
        return Err(invalid("it takes exactly one column, and cannot be UNIQUE"));
    };
    let Some(table) = facts.table(tbl_name.as_str()) else {
        return Err(Error::sql(format!("no such table: {}", tbl_name.as_str())));
    };
    if table.is_without_rowid && table.primary_key.len() > 1 {
        return Err(invalid(
            "a WITHOUT ROWID table needs a primary key of one column",
        ));
    }
    let declared = table.declared_types.get(&key(column.as_str()));
    let Some((convert, dimensions)) = declared.and_then(vector_type) else {
        return Err(invalid(&format!(
            "its column must be an F32_BLOB, F64_BLOB, F8_BLOB or F1BIT_BLOB of 1 to {DIMENSIONS_MAX} dimensions, \
             such as F32_BLOB(384)"
        )));
    };
    let mut distance = "vector_distance_cos";
    for option in &arguments[1..] {
        let text = option.to_string().to_ascii_lowercase();
        match text.trim_matches('\'').split_once('=') {
            Some(("metric", "cosine")) => distance = "vector_distance_cos",
            Some(("metric", "l2")) if convert != "vector1bit" => distance = "vector_distance_l2",
            Some((name, _)) if TUNING.contains(&name) => {}
            _ => return Err(invalid(&format!("invalid option {option}"))),
        }
    }
    let condition = (where_clause.as_ref()).map_or(String::new(), |own| format!(" AND ({own})"));
    let text = format!(
        "CREATE INDEX i ON t ({column}) WHERE CASE WHEN {column} IS NOT NULL{condition} \
         THEN {distance}({column}, {convert}(zeroblob({}))) IS {MARK} END",
        4 * dimensions
    );
    if let Stmt::CreateIndex {
        columns: plain,
        where_clause: guard,
        ..
    } = parse(&text)?
    {
        (*columns, *where_clause) = (plain, guard);
    }
    Ok(true)
}

impl SchemaFacts {
    /// Whether a text is a CREATE INDEX in libSQL's form for vectors, valid or not.
    pub fn is_vector_index(sql: &str) -> bool {
        let is_declaration = |column: &SortedColumn| call(&column.expr, DECLARATION).is_some();
        matches!(parse(sql), Ok(Stmt::CreateIndex { columns, .. }) if columns.iter().any(is_declaration))
    }

    /// Whether the condition of a stored index makes it a vector index.
    pub fn is_vector_condition(condition: &Expr) -> bool {
        stored(condition).is_some()
    }

    /// The stored form of a CREATE INDEX, if it is a vector index in libSQL's form.
    pub fn stored_vector_index(&self, sql: &str) -> Result<Option<String>> {
        let mut statement = parse(sql)?;
        Ok(declare(&mut statement, self)?.then(|| statement.to_string()))
    }

    /// The folded names of the vector indexes.
    pub fn vector_indexes(&self) -> impl Iterator<Item = &str> {
        let indexes = self.indexes.iter();
        indexes.filter_map(|(name, index)| index.vector.as_ref().map(|_| name.as_str()))
    }
}

/// What the condition of an index says, if it is that of a vector index.
pub(super) fn stored(condition: &Expr) -> Option<VectorIndex> {
    let Expr::Case {
        when_then_pairs, ..
    } = condition
    else {
        return None;
    };
    let (rows, check) = when_then_pairs.first()?;
    let Expr::Binary(measure, Operator::Is, mark) = check.as_ref() else {
        return None;
    };
    let Expr::FunctionCall { name, args, .. } = measure.as_ref() else {
        return None;
    };
    let Expr::FunctionCall { name: convert, .. } = args.get(1)?.as_ref() else {
        return None;
    };
    (mark.to_string() == MARK).then(|| VectorIndex {
        column: args[0].to_string(),
        rows: rows.to_string(),
        distance: name.as_str().to_owned(),
        convert: convert.as_str().to_owned(),
    })
}

/// Puts a scan in the place of each `vector_top_k`. Says whether there was one.
pub(super) fn expand(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    if !facts.has_vector_indexes {
        return Ok(false);
    }
    let mut row_ids = RowIds::default();
    walk::statement(statement, &mut row_ids)?;
    let mut searches = Searches {
        facts,
        row_ids,
        found: false,
    };
    walk::statement(statement, &mut searches)?;
    Ok(searches.found)
}

/// The error for a `vector_top_k` that [`expand`] has not replaced.
pub(super) fn misplaced() -> Error {
    refusals::VECTOR_SEARCH.refuse(TOP_K)
}

/// The function that makes a vector of a declared type, and its dimensions.
fn vector_type(Type { name, size, .. }: &Type) -> Option<(&'static str, usize)> {
    let Some(TypeSize::MaxSize(size)) = size else {
        return None;
    };
    let size = size.to_string().parse().ok()?;
    let convert = match name.to_ascii_uppercase().as_str() {
        "F32_BLOB" | "FLOAT32" => "vector32",
        "F64_BLOB" | "FLOAT64" => "vector64",
        "F8_BLOB" | "FLOAT8" => "vector8",
        "F1BIT_BLOB" | "FLOAT1BIT" => "vector1bit",
        _ => return None,
    };
    (1..=DIMENSIONS_MAX)
        .contains(&size)
        .then_some((convert, size))
}

/// The arguments of a call of this function.
fn call<'e>(expr: &'e Expr, function: &str) -> Option<&'e [Box<Expr>]> {
    match expr {
        Expr::FunctionCall { name, args, .. } if names::same(name.as_str(), function) => Some(args),
        _ => None,
    }
}

/// The row ids that a statement names. A subquery has none, so the scan gets a column for each that may mean it.
#[derive(Default)]
struct RowIds {
    /// The folded names of the table, empty where it is left out, and of the row id.
    named: BTreeSet<(String, String)>,
}

impl Visitor for RowIds {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        let (table, column) = match &*expr {
            Expr::Qualified(table, column) => (table.as_str(), column.as_str()),
            Expr::Id(column) => ("", column.as_str()),
            _ => return Ok(()),
        };
        if names::is_rowid_alias(column) {
            self.named.insert((key(table), key(column)));
        }
        Ok(())
    }
}

struct Searches<'f> {
    facts: &'f SchemaFacts,
    row_ids: RowIds,
    found: bool,
}

impl Visitor for Searches<'_> {
    fn leave_from(&mut self, clause: &mut FromClause) -> Result<()> {
        let is_alone = clause.joins.is_empty();
        for source in walk::sources(clause) {
            if let SelectTable::TableCall(name, arguments, alias) = source
                && names::same(name.name.as_str(), TOP_K)
            {
                let alias = alias.as_ref().map_or(&name.name, As::name).clone();
                let row_ids: BTreeSet<&str> = (self.row_ids.named.iter())
                    .filter(|(table, _)| {
                        names::same(table, alias.as_str()) || (table.is_empty() && is_alone)
                    })
                    .map(|(_, name)| name.as_str())
                    .collect();
                *source = SelectTable::Select {
                    select: scan(arguments, &row_ids, self.facts)?,
                    alias: Some(As::As(alias)),
                    lateral: false,
                };
                self.found = true;
            }
        }
        Ok(())
    }
}

/// The vector has a subquery of its own, so that it is computed once and cannot name a column of the scanned table.
/// A negative count becomes NULL, which LIMIT rejects.
fn scan(arguments: &[Box<Expr>], row_ids: &BTreeSet<&str>, facts: &SchemaFacts) -> Result<Select> {
    let [name, vector, count] = arguments else {
        return Err(misplaced());
    };
    let name = match name.as_ref() {
        Expr::Literal(Literal::String(name)) => key(Name::from_string(name).as_str()),
        Expr::Id(name) if name.quoted_with('"') => key(name.as_str()),
        _ => return Err(misplaced()),
    };
    let index = facts
        .indexes
        .get(name.strip_prefix("main.").unwrap_or(&name));
    let found = index.and_then(|index| Some((facts.table(&index.table)?, index.vector.as_ref()?)));
    let Some((table, index)) = found else {
        return Err(Error::sql(format!("no such vector index: {name}")));
    };
    let VectorIndex {
        column,
        rows,
        distance,
        convert,
    } = index;
    let quoted = names::quote(&table.name);
    let id = match table.primary_key.first().filter(|_| table.is_without_rowid) {
        Some(key) => format!("{quoted}.{}", names::quote(key)),
        None => format!("{quoted}.{}", names::quote(table.rowid_name())),
    };
    let more: String = row_ids
        .iter()
        .map(|name| format!(", {id} AS {name}"))
        .collect();
    let text = format!(
        "SELECT {id} AS id{more} \
         FROM (SELECT {convert}({vector}) AS \"query vector\") CROSS JOIN main.{quoted} WHERE {rows} \
         ORDER BY {distance}({quoted}.{column}, \"query vector\") NULLS LAST, {id} \
         LIMIT nullif(max({count}, -1), -1)"
    );
    match parse(&text)? {
        Stmt::Select(select) => Ok(select),
        _ => Err(misplaced()),
    }
}
