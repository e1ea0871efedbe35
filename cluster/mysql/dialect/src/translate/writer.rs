//! The translator of statements that change rows or tables.

use std::collections::HashMap;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use tidegate_mysql_functions::fit::Fit;
use tidegate_mysql_query::scope::Scope;
use tidegate_mysql_query::{Input, Scoped, Site, Translator};
use tidegate_mysql_schema::definition::ColumnDefinition;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::{Content, Context, Step};

use super::written_keys::WrittenKeys;
use crate::row_plan::RowPlan;

/// A [`Translator`], with what a write knows and its expressions do not.
pub(super) struct Writer<'a> {
    translator: Translator<'a>,
    pub written: Written,
    pub upsert: Upsert,
    /// The first step of a write that assigns variables, and how many values it keeps.
    pub assigning: Option<(Step, usize)>,
    /// The stored name of the table that an ALTER TABLE copies.
    pub copied: Option<String>,
    /// The rows of a CREATE TABLE … SELECT that calls stored functions.
    pub filling: Option<RowPlan>,
}

/// Of the table that is written.
#[derive(Default)]
pub(super) struct Written {
    /// The values are those of a SET, which no row may take.
    pub may_go_unused: bool,
    /// A query converts the values, and may not reach them.
    pub is_in_query: bool,
    /// The statement is UPDATE IGNORE.
    pub is_update_ignore: bool,
    /// The statement takes its rows one by one even if it runs no stored program.
    pub takes_rows: bool,
    /// It is a REPLACE that writes all of its rows at once.
    pub replaces: bool,
    /// A parameter holds a NUL.
    pub binds_nul: bool,
    /// The columns that may be given text with a NUL.
    pub given_nul: Vec<String>,
    pub keys: WrittenKeys,
    /// Its columns in another character set than UTF-8.
    pub charsets: Vec<(String, Introducer)>,
    /// The marks of the collations of its ENUM and SET columns; empty where case counts.
    pub member_marks: HashMap<String, String>,
    /// It has version 1, in which a CHAR keeps its trailing spaces.
    pub keeps_spaces: bool,
    /// By the column's name, strictness and whether NULL becomes zero.
    pub fits: HashMap<(String, bool, bool), (ColumnDefinition, Arc<Fit>)>,
}

/// What an INSERT and its ON DUPLICATE KEY UPDATE tell each other.
#[derive(Default)]
pub(super) struct Upsert {
    /// The values are those of its update.
    pub is_updating: bool,
    /// `AS new` behind VALUES.
    pub row_alias: Option<(String, Vec<String>)>,
    /// In INSERT … SELECT: the columns of the SELECT that become values of the new row unchanged.
    pub selected: Option<Scope>,
    /// The column, in quotes, that is assigned a call of `LAST_INSERT_ID(x)`.
    pub id_column: Option<String>,
    /// The update reads the new row's id, which the engine gives it only if the INSERT names that column.
    pub reads_new_id: bool,
    /// The statement has IGNORE.
    pub ignores: bool,
    /// NULL for a NOT NULL column is an error in every mode.
    pub refuses_null: bool,
}

impl<'a> Writer<'a> {
    pub fn new(context: &'a Context<'a>, input: Input<'a>, site: Site) -> Self {
        Self {
            translator: Translator::new(context, input, site),
            written: Written {
                binds_nul: input.contents.contains(&Content::WithNul),
                ..Written::default()
            },
            upsert: Upsert::default(),
            assigning: None,
            copied: None,
            filling: None,
        }
    }
}

impl<'a> Scoped<'a> for Writer<'a> {
    fn translator(&mut self) -> &mut Translator<'a> {
        &mut self.translator
    }
}

impl<'a> Deref for Writer<'a> {
    type Target = Translator<'a>;

    fn deref(&self) -> &Self::Target {
        &self.translator
    }
}

impl DerefMut for Writer<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.translator
    }
}
