//! Where an expression or a query stands. Each value holds for the length of one closure, and is then restored.

use std::fmt;
use std::mem::replace;

use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::definitions::View;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::scope::{Naming, Scope};

/// A part of a statement. It prints as MySQL's errors name it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Within {
    FieldList,
    Where,
    On,
    GroupBy,
    Having,
    OrderBy,
    Check,
    GeneratedColumn,
}

impl fmt::Display for Within {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::FieldList => "field list",
            Self::Where => "where clause",
            Self::On => "on clause",
            Self::GroupBy => "group statement",
            Self::Having => "having clause",
            Self::OrderBy => "order clause",
            Self::Check => "CHECK",
            Self::GeneratedColumn => "generated column function",
        })
    }
}

/// Where an expression stands.
#[derive(Debug, Clone, Copy)]
pub struct Site {
    /// Its clause.
    pub clause: Within,
    /// Expressions around it.
    pub depth: usize,
    /// In a WHERE or an ON, or in a subquery of one.
    pub is_in_condition: bool,
    /// An earlier term of an OR may decide the result.
    pub is_behind_or: bool,
    /// In a statement that stores rows or deletes them.
    pub is_write: bool,
    /// A division by zero is an error.
    pub refuses_zero: bool,
    /// A string that is no number is an error where one is wanted.
    pub refuses_words: bool,
    /// The text goes into the engine's schema, where it has only SQLite's functions.
    pub is_in_schema: bool,
    /// The expression is that of a key, and is read for its type.
    pub is_key: bool,
}

impl Site {
    /// The select list of a query.
    pub const READ: Self = Self {
        clause: Within::FieldList,
        depth: 0,
        is_in_condition: false,
        is_behind_or: false,
        is_write: false,
        refuses_zero: false,
        refuses_words: false,
        is_in_schema: false,
        is_key: false,
    };

    /// Returns true in a CHECK, a generated column or a key. Stored rows depend on what such an expression has meant.
    pub(super) fn is_in_definition(&self) -> bool {
        self.is_in_schema || matches!(self.clause, Within::Check | Within::GeneratedColumn)
    }
}

/// Where a query stands.
#[derive(Clone, Copy, Default)]
pub(super) struct QuerySite<'a> {
    /// The text that it is part of: the statement, or a view's query.
    pub shape: &'a str,
    /// The innermost view around it.
    pub view: Option<&'a View>,
    /// Who sees the names of its columns.
    pub naming: Naming,
    /// Its items are named by printing their trees, as releases up to 0.3.0 did in subqueries.
    pub prints_names: bool,
    /// Nothing depends on the order in which its rows are found.
    pub is_unordered: bool,
    /// Its rows are only searched, so equal ones may stay.
    pub is_searched: bool,
    /// Views around it.
    pub views: usize,
    /// Inside of a recursive WITH table, whose UNION the engine has to see as it is.
    pub is_recursive: bool,
    /// Inside of such a UNION, unless it is UNION ALL.
    pub is_recursive_set: bool,
}

type Done<T> = Result<T, MysqlError>;

impl<'a> Translator<'a> {
    /// Where the next expression stands.
    pub fn site(&self) -> Site {
        self.site
    }

    pub(super) fn in_query<T>(
        &mut self,
        site: QuerySite<'a>,
        run: impl FnOnce(&mut Self) -> Done<T>,
    ) -> Done<T> {
        let outer = replace(&mut self.query, site);
        let done = run(self);
        self.query = outer;
        done
    }
}

/// A translator, or what is built around one.
pub trait Scoped<'a>: Sized {
    /// That translator.
    fn translator(&mut self) -> &mut Translator<'a>;

    /// Runs at another site.
    fn at<T>(&mut self, site: Site, run: impl FnOnce(&mut Self) -> Done<T>) -> Done<T> {
        let outer = replace(&mut self.translator().site, site);
        let done = run(self);
        self.translator().site = outer;
        done
    }

    /// Runs in another clause.
    fn in_clause<T>(&mut self, clause: Within, run: impl FnOnce(&mut Self) -> Done<T>) -> Done<T> {
        let outer = self.translator().site;
        let is_in_condition = outer.is_in_condition || matches!(clause, Within::Where | Within::On);
        self.at(
            Site {
                clause,
                is_in_condition,
                ..outer
            },
            run,
        )
    }

    /// Runs with the columns of one more table.
    fn seeing<T>(
        &mut self,
        table: &Table,
        alias: &str,
        run: impl FnOnce(&mut Self) -> Done<T>,
    ) -> Done<T> {
        let translator = self.translator();
        let source = translator.source_of(table, alias);
        translator.spend_on_columns(&source)?;
        translator.scopes.push(Scope {
            sources: vec![source],
            ..Scope::default()
        });
        let done = run(self);
        self.translator().scopes.pop();
        done
    }

    /// Runs with these names and no others.
    fn seeing_only<T>(
        &mut self,
        scopes: Vec<Scope>,
        run: impl FnOnce(&mut Self) -> Done<T>,
    ) -> Done<T> {
        let outer = replace(&mut self.translator().scopes, scopes);
        let done = run(self);
        self.translator().scopes = outer;
        done
    }
}

impl<'a> Scoped<'a> for Translator<'a> {
    fn translator(&mut self) -> &mut Self {
        self
    }
}
