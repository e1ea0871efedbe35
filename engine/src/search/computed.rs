//! External content that a view or a generated column computes, while an upgrade changes how it is computed.
//!
//! A row is taken out of an index by the words that it was put in with, so the index has to follow.

use std::hash::Hash;

use tidegate_fts::{Store, Writer};
use xxhash_rust::xxh3::Xxh3;

use super::shadows::{Index, Shadows};
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::statement_gate::search::{SearchTable, from_library};

/// The content of an FTS5 table before the change.
pub(crate) struct Content {
    index: Index,
    digest: u128,
    /// The ids of the rows that the application has not indexed, ascending.
    left_out: Vec<i64>,
}

impl Content {
    /// That of each of these tables whose content can be read: it need not exist.
    pub(crate) fn of(connection: &mut Connection, tables: Vec<SearchTable>) -> Result<Vec<Self>> {
        let all = tables
            .into_iter()
            .map(|table| Self::read(connection, table));
        all.filter(|read| !matches!(read, Err(Error::Sql { .. })))
            .collect()
    }

    pub(crate) fn name(&self) -> &str {
        &self.index.table.name
    }

    /// Rebuilds the index if the content has changed, and says whether it has.
    pub(crate) fn follow(&self, connection: &mut Connection) -> Result<bool> {
        if Self::read(connection, self.index.table.clone())?.digest == self.digest {
            return Ok(false);
        }
        let shadows = &mut shadows(&self.index, connection);
        let (declaration, settings) = (&self.index.table.declaration, shadows.settings()?);
        let mut writer = Writer::open(declaration, &settings);
        writer.delete_all(shadows).map_err(from_library)?;
        shadows.each_row(
            |shadows, id, values| match self.left_out.binary_search(&id) {
                Ok(_) => Ok(()),
                Err(_) => {
                    (writer.insert(shadows, id, &self.index.texts(values))).map_err(from_library)
                }
            },
        )?;
        writer.finish(shadows).map_err(from_library)?;
        Ok(true)
    }

    fn read(connection: &mut Connection, table: SearchTable) -> Result<Self> {
        let lists_rows = table.declaration.columnsize;
        let (index, mut hasher, mut left_out) = (Index::new(table), Xxh3::new(), Vec::new());
        shadows(&index, connection).each_row(|shadows, id, values| {
            (id, index.texts(values)).hash(&mut hasher);
            if lists_rows && shadows.docsize(id).map_err(from_library)?.is_none() {
                left_out.push(id);
            }
            Ok(())
        })?;
        Ok(Self {
            index,
            digest: hasher.digest128(),
            left_out,
        })
    }
}

fn shadows<'a>(index: &'a Index, source: &'a mut Connection) -> Shadows<'a, Connection> {
    Shadows {
        index,
        source,
        overlay: None,
    }
}
