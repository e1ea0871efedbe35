//! The indexes behind MySQL's FULLTEXT keys (ADR 221).
//!
//! The MySQL listener declares such a key as an index that holds no row. For each of those the engine keeps an auxiliary
//! FTS5 table with the words of its columns. That table proposes rows, and `mysql_match` decides, so a search has the
//! same result with and without it.

use tidegate_sql::forms;
use turso_parser::ast::*;

use super::table::{Entry, SearchTable};
use crate::builtins::FULLTEXT_CONDITION;
use crate::error::Result;
use crate::names;
use crate::schema_facts::SchemaFacts;
use crate::workarounds::parsed::expr_of;
use crate::workarounds::scope::Scope;

/// The name of such a table is this and a number. The fingerprint of the build that made it and the mark of its
/// columns follow, each behind an underscore, unless it was made for release 0.2.0.
pub const WORDS_PREFIX: &str = "_tidegate_aux_words_";

/// True for a function that is false for a row unless that has one of the wanted words.
pub(crate) fn is_match(function: &str) -> bool {
    names::same(function, "mysql_match") || names::same(function, "mysql_match_any")
}

/// The declaration of the FTS5 table for a statement, if that creates the index of a FULLTEXT key.
pub fn words_declaration(statement: &Stmt, facts: &SchemaFacts) -> Option<String> {
    let Stmt::CreateIndex {
        tbl_name,
        columns,
        where_clause: Some(condition),
        ..
    } = statement
    else {
        return None;
    };
    let table = facts.table(tbl_name.as_str());
    let table = table.filter(|_| condition.to_string() == FULLTEXT_CONDITION)?;
    let columns = columns.iter().map(|column| match &*column.expr {
        Expr::Id(name) | Expr::Name(name) => Some(names::quote(name.as_str()) + ", "),
        _ => None,
    });
    let text = format!(
        " USING fts5({}content = {}, content_rowid = {}, detail = none, tokenize = \"ascii tokenchars '_'\")",
        columns.collect::<Option<String>>()?,
        names::literal(&table.name),
        names::literal(table.rowid_name())
    );
    Some(text.to_ascii_lowercase())
}

impl SearchTable {
    /// True for the index of a FULLTEXT key. It is given MySQL's words of a text, between spaces.
    pub fn is_words(&self) -> bool {
        self.name.starts_with(WORDS_PREFIX)
    }

    /// The fingerprint and the mark in the name of such an index.
    pub fn words_stamp(&self) -> Option<(&str, &str)> {
        let (_, stamp) = self.name.strip_prefix(WORDS_PREFIX)?.split_once('_')?;
        stamp.split_once('_')
    }

    /// True for one that lacks words which this build would ask it for.
    pub fn has_foreign_words(&self) -> bool {
        self.words_stamp()
            .is_some_and(|(made_by, _)| made_by != forms::fingerprint())
    }

    /// The mark that all its columns have, if it is that of a collation.
    pub fn mark_of_content<'f>(&self, facts: &'f SchemaFacts) -> Option<&'f str> {
        let types = &facts.table(&self.content()?.0)?.declared_types;
        let mut marks = (self.declaration.columns.iter())
            .map(|column| forms::mark(&types.get(&column.name)?.name));
        let first = marks.next()??;
        (first.starts_with(forms::TEXT_PREFIX) && marks.all(|mark| mark == Some(first)))
            .then_some(first)
    }

    /// The triggers that fill the queue of such an index: short name, event with its condition, and body. A row that
    /// REPLACE deletes stays in the index, where it is proposed in vain.
    pub(super) fn words_triggers(&self) -> Vec<(&'static str, String, String)> {
        let Some((table, id)) = self.content() else {
            return Vec::new();
        };
        let (table, id) = (names::quote(&table), names::quote(id));
        let columns = self.declaration.columns.iter();
        let columns: Vec<String> = columns.map(|c| names::quote(&c.name)).collect();
        let queue = names::quote(&self.queue());
        let had = format!(
            "INSERT INTO {queue} (kind, old_id{}) VALUES ({}, old.{id}, old.{});",
            self.numbered("o"),
            Entry::Had as i64,
            columns.join(", old.")
        );
        let had_none = format!(
            "INSERT INTO {queue} (kind, old_id) VALUES ({}, new.{id});",
            Entry::HadNone as i64
        );
        let differs = |column| format!("old.{column} IS NOT new.{column} COLLATE BINARY");
        let differs: Vec<String> = columns.iter().chain([&id]).map(differs).collect();
        let update = format!("AFTER UPDATE ON {table} WHEN {}", differs.join(" OR "));
        vec![
            ("au", update, format!("{had} {had_none}")),
            ("ai", format!("AFTER INSERT ON {table}"), had_none),
            ("ad", format!("AFTER DELETE ON {table}"), had),
        ]
    }
}

/// Puts the rows that an index proposes before each `mysql_match` that all rows must meet.
pub(super) fn propose(condition: &mut Expr, scope: &Scope<'_>) -> Result<()> {
    match condition {
        Expr::Binary(left, Operator::And, right) => {
            propose(left, scope)?;
            propose(right, scope)
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => propose(&mut inner[0], scope),
        Expr::FunctionCall { name, args, .. } if is_match(name.as_str()) => {
            if let Some(proposed) = proposed(name.as_str(), args, scope) {
                let call = std::mem::take(condition);
                *condition = Expr::binary(expr_of(&proposed)?, Operator::And, call);
            }
            Ok(())
        }
        _ => Ok(()),
    }
}

fn proposed(function: &str, arguments: &[Box<Expr>], scope: &Scope<'_>) -> Option<String> {
    let [wanted, manner, columns @ ..] = arguments else {
        return None;
    };
    // Anything else might read the row, or differ when it is computed again.
    let is_fixed = |value: &Expr| matches!(value, Expr::Literal(_) | Expr::Variable(_));
    let columns = columns.iter().map(|column| scope.column(column));
    let columns = columns.collect::<Option<Vec<_>>>()?;
    let first = columns
        .first()
        .filter(|_| is_fixed(wanted) && is_fixed(manner))?;
    let source = scope.source_of(first)?;
    let table = source.table.as_deref()?;
    let covers = |index: &&SearchTable| {
        index.is_words()
            && !index.has_foreign_words()
            && index.declaration.columns.len() == columns.len()
            && index.content().is_some_and(|(of, _)| of == table)
            && columns.iter().all(|found| {
                (found.frame, found.source) == (first.frame, first.source)
                    && index.declaration.column(&found.column.name).is_some()
            })
    };
    let index = scope.facts.search_tables().find(covers)?;
    Some(format!(
        "{}.{} IN (SELECT rowid FROM {}(mysql_match_query({wanted}, {manner}, {})))",
        names::quote(&source.name),
        names::quote(&index.declaration.content_rowid),
        index.name,
        u8::from(names::same(function, "mysql_match_any"))
    ))
}
