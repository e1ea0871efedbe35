//! Vector indexes of a file that libSQL made (ADR 216).
//!
//! libSQL keeps a graph in shadow tables, and leaves the index's own b-tree empty. The shadow tables are dropped, and
//! the index gets the text in which a node stores one. The engine cannot open the file before that.

use std::path::Path;

use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::names;
use crate::progress::Progress;
use crate::schema::texts;
use crate::sqlite_file::walk::{Seen, each_cell};
use crate::sqlite_file::{
    Pages, Record, SCHEMA_ROOT, SchemaRow, malformed, rewrite, schema_row, tree,
};
use crate::statement_gate::SchemaFacts;
use crate::store::Store;

/// It stays when the last index is dropped.
const META_TABLE: &str = "libsql_vector_meta_shadow";
/// Columns of the schema table.
const ROOT: usize = 3;
const SQL: usize = 4;

/// The name and the declared text of each index that was converted.
#[derive(Debug, Default)]
pub(super) struct VectorIndexes(Vec<(String, String)>);

impl VectorIndexes {
    /// Converts the vector indexes of a closed database. Damage and invalid indexes are left as they are, and become
    /// objections later.
    pub fn convert(path: &Path) -> Result<Self> {
        match rewrite_schema(path) {
            Ok(Some((pages, indexes))) => {
                pages.commit()?;
                Pages::open(path)?.settle()?;
                Ok(indexes)
            }
            Err(error @ Error::Io(_)) => Err(error),
            Ok(None) | Err(_) => Ok(Self::default()),
        }
    }

    /// Records the declared texts in the database in `dir`.
    pub fn declare(&self, dir: &Path) -> Result<()> {
        if self.0.is_empty() {
            return Ok(());
        }
        let store = Store::open(dir)?;
        let mut connection = store.internal()?;
        for (name, declared) in &self.0 {
            let stored = texts::stored(&mut connection, "index", name)?.ok_or_else(malformed)?;
            texts::declare(&mut connection, "index", name, &stored, declared)?;
        }
        drop(connection);
        store.close()
    }
}

/// The changed pages, not yet committed, unless there is nothing to change.
fn rewrite_schema(path: &Path) -> Result<Option<(Pages, VectorIndexes)>> {
    let mut pages = Pages::open(path)?;
    let records = tree::rows(&pages, SCHEMA_ROOT)?;
    let schema = records.iter().map(|(_, record)| schema_row(record));
    let schema = schema.collect::<Result<Vec<_>>>()?;
    let indexes = schema.iter().filter(|row| declared_text(row).is_some());
    let mut shadows: Vec<_> = indexes.map(|row| format!("{}_shadow", row.name)).collect();
    if shadows.is_empty() && !schema.iter().any(|row| row.name == META_TABLE) {
        return Ok(None);
    }
    shadows.push(META_TABLE.to_owned());
    let tables = schema.iter().filter(|row| row.kind == "table");
    let facts = SchemaFacts::from_texts(
        tables.filter_map(|row| Some((row.name.clone(), row.sql.clone()?))),
    );

    let (mut kept, mut dropped, mut converted) = (Vec::new(), Vec::new(), Vec::new());
    for (row, (rowid, mut record)) in schema.iter().zip(records) {
        if shadows.iter().any(|shadow| names::same(shadow, &row.table)) {
            let root = Record::parse(&record)?.integer(ROOT).unwrap_or(0);
            dropped.extend(u32::try_from(root).ok().filter(|root| *root > SCHEMA_ROOT));
            continue;
        }
        if let Some(declared) = declared_text(row)
            && let Ok(Some(stored)) = facts.stored_vector_index(declared)
        {
            record = Record::parse(&record)?.with_texts(&[(SQL, &stored)]);
            converted.push((row.name.clone(), declared.to_owned()));
        }
        kept.push((rowid, record));
    }
    free_trees(&mut pages, &dropped)?;
    rewrite::replace(&mut pages, SCHEMA_ROOT, &kept)?;
    Ok(Some((pages, VectorIndexes(converted))))
}

fn free_trees(pages: &mut Pages, roots: &[u32]) -> Result<()> {
    let progress = Progress::default();
    let seen = Seen::new(pages, &progress);
    for &root in roots {
        let is_index = tree::is_index(pages, root)?;
        each_cell(pages, &seen, (root, is_index), |_| Ok(()))?;
    }
    let lock_page = pages.lock_page();
    // A page that cannot be claimed belongs to one of the trees.
    (1..=pages.page_count())
        .filter(|page| *page != lock_page && seen.claim(*page).is_err())
        .try_for_each(|page| pages.free(page))
}

/// The text of a row of the schema table, if it is that of a vector index in libSQL's form.
fn declared_text(row: &SchemaRow) -> Option<&str> {
    let sql = row.sql.as_deref().filter(|_| row.kind == "index")?;
    (fold(sql).contains("libsql_vector_idx") && SchemaFacts::is_vector_index(sql)).then_some(sql)
}
