//! The parameters of a statement, numbered and named as SQLite does it.
//!
//! Numbers follow the order of the client's text, which a rewrite does not keep: it moves, copies and drops
//! expressions. So a rewritten statement has only the form `?N`, and values are bound by a table that is made from the
//! client's text.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use turso_parser::ast::{Expr, Stmt};

use super::tokens;
use super::walk::{self, Reach};
use crate::error::Result;

/// What a client may leave out before a name.
const PREFIXES: [char; 5] = [':', '@', '$', '#', '?'];

/// The names and numbers of a statement's parameters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Parameters {
    count: usize,
    numbers: HashMap<String, usize>,
    /// The first name that each number was written with.
    names: HashMap<usize, String>,
    /// The numbers that a `?N` has skipped. A later `?N` may use some.
    skipped: Vec<Range<usize>>,
}

impl Parameters {
    /// Those of a text that [`inspect`](crate::inspect) has accepted.
    pub fn of(sql: &str) -> Self {
        let mut parameters = Self::default();
        if sql.contains(PREFIXES) {
            tokens::parameters(sql).for_each(|place| parameters.add(&sql[place]));
        }
        parameters
    }

    /// The largest number.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The number of a parameter, from 1, by its name with or without the prefix.
    pub fn number(&self, name: &str) -> Option<usize> {
        let with = |prefix: &char| self.numbers.get(&format!("{prefix}{name}"));
        let found = self.numbers.get(name);
        found.or_else(|| PREFIXES.iter().find_map(with)).copied()
    }

    /// The name of each number: `None` for `?`, and for a number that the text skips.
    pub fn names(&self) -> Vec<Option<String>> {
        let name = |number| self.names.get(&number).cloned();
        (1..=self.count).map(name).collect()
    }

    /// Returns the first parameter that gets no value from so many positional values and these named ones. A number
    /// that the text skips needs none.
    pub fn first_without_value<'n>(
        &self,
        positional: usize,
        named: impl Iterator<Item = &'n str>,
    ) -> Option<String> {
        if positional >= self.count {
            return None;
        }
        let given: HashSet<usize> = named.filter_map(|name| self.number(name)).collect();
        // The ranges ascend.
        let is_skipped = |number: &usize| {
            let at = self.skipped.partition_point(|it| it.end <= *number);
            self.skipped.get(at).is_some_and(|it| it.contains(number))
        };
        (positional + 1..=self.count)
            .filter(|number| !given.contains(number))
            .find_map(|number| match self.names.get(&number) {
                Some(name) => Some(name.clone()),
                None => (!is_skipped(&number)).then(|| format!("?{number}")),
            })
    }

    /// True when one is neither `?` nor `?N`.
    pub fn any_named(&self) -> bool {
        self.numbers.keys().any(|name| !name.starts_with('?'))
    }

    /// Takes the next parameter of the text.
    pub(super) fn add(&mut self, token: &str) {
        let number = match token.strip_prefix('?') {
            Some("") => return self.count = self.count.saturating_add(1),
            Some(digits) => digits.parse().unwrap_or(usize::MAX),
            None if self.numbers.contains_key(token) => return,
            None => self.count.saturating_add(1),
        };
        if number > self.count.saturating_add(1) {
            self.skipped.push(self.count + 1..number);
        }
        self.count = self.count.max(number);
        self.names.entry(number).or_insert_with(|| {
            self.numbers.insert(token.to_owned(), number);
            token.to_owned()
        });
    }
}

/// Makes each parameter print as its number.
pub(super) fn drop_names(statement: &mut Stmt) -> Result<()> {
    walk::try_each_mut(statement, Reach::Subqueries, |expr| {
        if let Expr::Variable(parameter) = expr {
            parameter.name = None;
        }
        Ok(())
    })
}
