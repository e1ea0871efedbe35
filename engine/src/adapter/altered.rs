//! The [loaded form](super::loaded) of a table after ALTER TABLE.

use std::sync::Arc;

use tc::schema::{Schema, Table};
use turso_core as tc;
use turso_parser::ast::{AlterTableBody, Stmt};

use super::loaded::settle;
use super::{Connection, contain};
use crate::ddl::{fold, parse_one};
use crate::error::Result;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

impl Connection {
    /// ALTER TABLE does not load its table again: a new column lacks its form, and a rename prints the forms as texts.
    pub(super) fn settle_altered(&mut self, sql: &str) -> Result<()> {
        let Stmt::AlterTable(alter) = parse_one(sql)? else {
            return Ok(());
        };
        let name = fold(match &alter.body {
            AlterTableBody::RenameTo(name) => name.as_str(),
            _ => alter.name.name.as_str(),
        });
        let Some(table) = self.inner.current_schema().get_btree_table(ROOT, &name) else {
            return Ok(());
        };
        let mut table = Arc::unwrap_or_clone(table);
        if !contain(|| settle(&mut table))? {
            return Ok(());
        }
        // Other connections take this one's schema when it commits.
        if self.is_autocommit() {
            return self.reload_schema();
        }
        let replace = |schema: &mut Schema| {
            if let Some(place) = schema.table_mut(ROOT, &name) {
                *place = Arc::new(Table::BTree(Arc::new(table)));
            }
            Ok(())
        };
        self.change_schema_for_good(replace)
    }
}
