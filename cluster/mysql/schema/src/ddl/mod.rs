//! Reads the statements that define tables, keys and the database. A token that is left over is an error.
//!
//! The parser's own statements lack many of MySQL's clauses, and accept those of other dialects in fields that nothing
//! here would look at. So it is asked only for names, columns, keys and queries.

mod alter;
mod clauses;
mod create;
mod expression_keys;
mod options;
mod type_names;

use sqlparser::ast::{CreateTable, ObjectName};
use sqlparser::tokenizer::TokenWithSpan;

use crate::parsing::is;
use crate::reader::{Read, Reader};
use crate::types::{Modes, MysqlError};
pub use alter::{Alteration, Clause, DatabaseChange};
pub use options::Options;

/// A statement that was read to its end.
pub enum Ddl {
    /// CREATE TABLE.
    CreateTable(Box<CreateTable>),
    /// ALTER TABLE, CREATE INDEX and DROP INDEX.
    AlterTable(Box<Alteration>),
    /// ALTER DATABASE.
    AlterDatabase(DatabaseChange),
    /// DROP TABLE.
    DropTables {
        /// The tables.
        names: Vec<ObjectName>,
        /// A missing one is no error.
        if_exists: bool,
        /// DROP TEMPORARY TABLE.
        only_temporary: bool,
    },
    /// DROP VIEW.
    DropViews {
        /// The views.
        names: Vec<ObjectName>,
        /// A missing one is no error.
        if_exists: bool,
    },
    /// Old and new names, in order.
    RenameTables(Vec<(ObjectName, ObjectName)>),
}

/// `None` for another statement.
pub fn read(tokens: &[TokenWithSpan], modes: Modes) -> Result<Option<Ddl>, MysqlError> {
    let verbs = ["CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE"];
    if !verbs.iter().any(|verb| is(tokens, 0, verb)) {
        return Ok(None);
    }
    let mut reader = Reader::new(tokens.to_vec(), modes);
    let ddl = if reader.take("CREATE") {
        reader.create()?
    } else if reader.take("ALTER") {
        reader.alter()?
    } else if reader.take("DROP") {
        reader.drop()?
    } else if reader.take("RENAME TABLE") || reader.take("RENAME TABLES") {
        Some(Ddl::RenameTables(reader.list(Reader::renaming)?))
    } else {
        if reader.take("TRUNCATE TABLE") || reader.take("TRUNCATE") {
            reader.table_name()?;
            reader.end()?;
        }
        None
    };
    if ddl.is_some() {
        reader.end()?;
    }
    Ok(ddl)
}

impl Reader {
    fn drop(&mut self) -> Read<Option<Ddl>> {
        if self.take("INDEX") {
            return Ok(Some(Ddl::AlterTable(Box::new(self.drop_index()?))));
        }
        let is_view = self.take("VIEW");
        let only_temporary = !is_view && self.take("TEMPORARY");
        if !is_view && !self.take_one(&["TABLE", "TABLES"]) {
            return Ok(None);
        }
        let if_exists = self.take("IF EXISTS");
        let names = self.list(Self::table_name)?;
        // They have no effect in MySQL.
        self.take_one(&["RESTRICT", "CASCADE"]);
        Ok(Some(match is_view {
            true => Ddl::DropViews { names, if_exists },
            false => Ddl::DropTables {
                names,
                if_exists,
                only_temporary,
            },
        }))
    }

    fn renaming(&mut self) -> Read<(ObjectName, ObjectName)> {
        let from = self.table_name()?;
        self.expect("TO")?;
        Ok((from, self.table_name()?))
    }
}
