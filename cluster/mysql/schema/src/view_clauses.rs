//! The clauses of a view that have no effect here, and are kept for the server that loads its dump.
//!
//! They are stored behind the records of [`View::freeze`], as a record without a NUL. Earlier releases skip it.

use crate::column_type::quote_name;
use crate::definitions::{Definitions, View};
use crate::reader::Reader;
use crate::types::MysqlError;

/// What stands between CREATE and the query.
#[derive(Debug, Clone)]
pub struct ViewClauses {
    algorithm: String,
    pub(crate) security: String,
    /// It is empty unless the client named an account, because a token is no account of another server.
    pub(crate) definer: String,
    /// When the column list is printed.
    pub list: ColumnList,
}

/// When a view's query alone would not give its columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColumnList {
    /// The query names the columns.
    Never,
    /// The query has `*`, whose meaning changes with its tables.
    AfterChange,
    /// The columns have names of their own.
    Always,
}

impl ViewClauses {
    /// Reads a statement up to VIEW. ALTER VIEW keeps the clauses that it omits.
    pub fn read(mut reader: Reader, altered: Option<&View>) -> Result<Self, MysqlError> {
        let mut clauses = altered.map_or_else(|| Self::with_security("DEFINER"), View::clauses);
        reader.take_one(&["CREATE OR REPLACE", "CREATE", "ALTER"]);
        if reader.take("ALGORITHM =") {
            clauses.algorithm = choice(&mut reader, &["UNDEFINED", "MERGE", "TEMPTABLE"])?;
        }
        if reader.is_at("DEFINER") {
            clauses.definer = reader.definer()?.unwrap_or_default();
        }
        if clauses.definer.contains('\0') {
            return reader.expected("an account behind DEFINER");
        }
        if reader.take("SQL SECURITY") {
            clauses.security = choice(&mut reader, &["DEFINER", "INVOKER"])?;
        }
        reader.expect("VIEW").map(|()| clauses)
    }

    /// Returns their stored form.
    pub fn record(&self) -> String {
        let list = match self.list {
            ColumnList::Never => "never",
            ColumnList::AfterChange => "changed",
            ColumnList::Always => "always",
        };
        format!(
            "{} {} {list} {}",
            self.algorithm, self.security, self.definer
        )
    }

    fn with_security(security: &str) -> Self {
        Self {
            algorithm: "UNDEFINED".into(),
            security: security.into(),
            definer: String::new(),
            list: ColumnList::Always,
        }
    }
}

impl View {
    /// A view of an earlier release has no record, and was always printed as INVOKER.
    pub(crate) fn clauses(&self) -> ViewClauses {
        let record = self.table.comment.rsplit('\0').next().unwrap_or_default();
        let words = Vec::from_iter(record.splitn(4, ' '));
        let [algorithm, security, list, definer] = words[..] else {
            return ViewClauses::with_security("INVOKER");
        };
        ViewClauses {
            algorithm: algorithm.into(),
            security: security.into(),
            definer: definer.into(),
            list: match list {
                "never" => ColumnList::Never,
                "changed" => ColumnList::AfterChange,
                _ => ColumnList::Always,
            },
        }
    }

    /// Returns the text of SHOW CREATE VIEW.
    pub(crate) fn shown(&self, definitions: &Definitions) -> String {
        let clauses = self.clauses();
        let mut text = format!("CREATE ALGORITHM={}", clauses.algorithm);
        if let Some((user, host)) = clauses.definer.rsplit_once('@') {
            text += &format!(" DEFINER={}@{}", quote_name(user), quote_name(host));
        }
        text += &format!(
            " SQL SECURITY {} VIEW {}",
            clauses.security,
            quote_name(&self.table.name)
        );
        if clauses.list == ColumnList::Always
            || (clauses.list == ColumnList::AfterChange && self.has_changed_tables(definitions))
        {
            let columns = self.table.columns.iter().map(|it| quote_name(&it.name));
            text += &format!(" ({})", Vec::from_iter(columns).join(","));
        }
        format!("{text} AS {}", self.query)
    }

    fn has_changed_tables(&self, definitions: &Definitions) -> bool {
        let records = self.table.comment.split("\0\0");
        records
            .filter_map(|it| it.split_once('\0'))
            .any(|(name, columns)| {
                definitions.lasting(name).is_none_or(|table| {
                    table
                        .columns
                        .iter()
                        .map(|it| it.name.as_str())
                        .ne(columns.split('\0'))
                })
            })
    }
}

fn choice(reader: &mut Reader, words: &[&str]) -> Result<String, MysqlError> {
    let word = reader.peek();
    match reader.take_one(words) {
        true => Ok(word),
        false => reader.expected(&words.join(" or ")),
    }
}
