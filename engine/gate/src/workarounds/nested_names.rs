//! A WITH table within the reach of another WITH clause, whose name also means something else there.
//!
//! The engine plans a WITH table where it is read, and prefers the outermost table of a name. It then reads the wrong
//! table, reports a circular reference, or recurses until its stack overflows. So the inner table gets a name of its own.
//! Rewrites can therefore give fixed names to the tables that they add.

use std::collections::{HashMap, HashSet};

use turso_parser::ast::*;

use super::read_twice::Reader;
use super::renaming::Renaming;
use crate::error::Result;
use crate::schema_facts::key;
use crate::walk::{self, Node, Reach, Visitor};

/// Renames such tables in a whole statement or SELECT.
pub(super) fn fix(mut reader: Reader<'_>) -> Result<bool> {
    let (mut names, mut tables) = (Names::default(), 0);
    let note = |node: Node<'_>| {
        if let Node::WithTable(table) = node {
            names.declared.insert(key(table.tbl_name.as_str()));
            tables += 1;
        }
    };
    match &reader {
        Reader::Select(select) => walk::each_node(&**select, Reach::Subqueries, note),
        Reader::Change(statement) => walk::each_node(&**statement, Reach::Subqueries, note),
    }
    if tables < 2 {
        return Ok(false);
    }
    // The first walk only finds the tables that are read from outside.
    names.walk(&mut reader)?;
    names.renames = true;
    names.walk(&mut reader)?;
    Ok(names.last_number > 0)
}

/// All names are folded.
#[derive(Default)]
struct Names {
    declared: HashSet<String>,
    /// The names that are read where no WITH clause has them.
    outside: HashSet<String>,
    /// The names that have been declared since the outermost of `clauses` began.
    taken: HashSet<String>,
    /// The WITH clauses around this place, with the new name of each table that has one.
    clauses: Vec<HashMap<String, Option<Name>>>,
    renames: bool,
    last_number: usize,
}

impl Names {
    fn walk(&mut self, reader: &mut Reader<'_>) -> Result<()> {
        let Some(Some(with)) = reader.clause() else {
            return reader.walk(self);
        };
        if self.clauses.is_empty() {
            self.taken.clear();
        }
        let mut clause = HashMap::new();
        for table in &mut with.ctes {
            // Two tables of one name in one clause stay an error.
            let entry = clause.entry(key(table.tbl_name.as_str()));
            if let Some(name) = entry.or_insert_with_key(|name| self.declare(name)) {
                table.tbl_name = name.clone();
            }
        }
        self.clauses.push(clause);
        reader.walk(self)?;
        self.clauses.pop();
        Ok(())
    }

    /// Returns another name for a table, if it needs one.
    fn declare(&mut self, name: &str) -> Option<Name> {
        let is_free = self.taken.insert(name.to_owned()) && !self.outside.contains(name);
        if is_free || self.clauses.is_empty() || !self.renames {
            return None;
        }
        loop {
            self.last_number += 1;
            let other = format!("{name}~{}", self.last_number);
            if !self.declared.contains(&other) && !self.outside.contains(&other) {
                return Some(Name::exact(other));
            }
        }
    }

    /// Returns the new name of the table that a name means here.
    fn read(&mut self, name: &Name) -> Option<Name> {
        let name = key(name.as_str());
        let found = self.clauses.iter().rev().find_map(|it| it.get(&name));
        if found.is_none() {
            self.outside.insert(name);
        }
        found?.clone()
    }
}

impl Visitor for Names {
    fn select(&mut self, select: &mut Select) -> Result<()> {
        self.walk(&mut Reader::Select(select))
    }

    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        Renaming(|name: &Name| self.read(name)).expr(expr)
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        Renaming(|name: &Name| self.read(name)).from(clause, None)
    }
}
