//! A name must mean exactly one column, or a result.

use turso_parser::ast::*;

use super::{Check, Clause};
use crate::names::{is_rowid_alias, literal, same};
use crate::schema_facts::key;
use crate::workarounds::forms::alias_of;
use crate::workarounds::scope::Source;

impl Check<'_, '_> {
    /// Looks a name up as SQLite does: in each SELECT from the innermost, first among the columns and then the aliases.
    pub(super) fn name(&mut self, expr: &mut Expr) {
        let (table, name) = match &*expr {
            Expr::Id(name) => (None, name),
            Expr::Qualified(table, name) | Expr::DoublyQualified(_, table, name) => {
                (Some(table.as_str()), name)
            }
            _ => return,
        };
        let text = name.as_str();
        let shown = || table.map_or(text.to_owned(), |table| format!("{table}.{text}"));
        for at in (0..self.levels.len()).rev() {
            let sources = self.scope.sources_in(at).iter();
            let sources =
                sources.filter(|source| table.is_none_or(|table| same(&source.name, table)));
            let having = sources.clone().filter(|source| has(source, text));
            let is_found = having.clone().next().is_some();
            let is_ambiguous = having
                .filter(|source| !source.merged.contains(&key(text)))
                .count()
                > 1;
            let may_hide =
                |source: &Source| !self.knows_columns || !is_listed(source) || is_rowid_alias(text);
            if is_found || sources.clone().any(may_hide) {
                if is_ambiguous && self.knows_columns {
                    // MySQL prefers the result or the grouped column of that name.
                    let follows_results =
                        !matches!(self.levels[at].clause, Clause::Results | Clause::Rows);
                    self.note(
                        format!("ambiguous column name: {}", shown()),
                        follows_results,
                    );
                }
                self.has_stray_aggregate |= !is_found && at > 0 && !self.owners.is_empty();
                return self.read_from(at);
            }
            let level = &self.levels[at];
            let is_it = |alias: &Option<String>| alias.as_deref().is_some_and(|it| same(it, text));
            let result = level.results.iter().position(|it| is_it(&it.alias));
            if let Some(result) =
                result.filter(|_| table.is_none() && level.clause != Clause::Results)
            {
                self.read_from(at);
                return self.use_result(at, result);
            }
        }
        if !self.knows_columns || self.has_unseen_columns {
            return;
        }
        // Whether a word in double quotes may be a string is a setting of the database.
        if table.is_none() && name.quoted_with('"') {
            if let Some(strings) = &mut self.strings {
                strings.push(text.to_owned());
                *expr = Expr::Literal(Literal::String(literal(text)));
            }
        } else if table.is_some() || !(same(text, "true") || same(text, "false")) {
            self.report(format!("no such column: {}", shown()));
        }
    }

    /// True for a term of ORDER BY that is the name of a result, whichever columns have that name too.
    pub(super) fn names_result(&self, term: &Expr, results: &[ResultColumn]) -> bool {
        let Expr::Id(name) = term else {
            return false;
        };
        let (name, sources) = (name.as_str(), self.scope.sources());
        results.iter().any(|result| match result {
            ResultColumn::Expr(..) => alias_of(result).is_some_and(|it| same(it.as_str(), name)),
            ResultColumn::Star => sources.iter().any(|it| has(it, name)),
            ResultColumn::TableStar(table) => sources
                .iter()
                .any(|it| same(&it.name, table.as_str()) && has(it, name)),
        })
    }

    pub(super) fn check_star(&mut self, star: &ResultColumn) {
        let sources = self.scope.sources();
        match star {
            ResultColumn::Star if sources.is_empty() => self.report("no tables specified".into()),
            ResultColumn::TableStar(table)
                if self.knows_columns
                    && !sources.iter().any(|it| same(&it.name, table.as_str())) =>
            {
                self.report(format!("no such table: {}", table.as_str()));
            }
            _ => {}
        }
    }
}

fn has(source: &Source, name: &str) -> bool {
    let mut columns = source.columns.iter().flat_map(|it| it.iter());
    columns.any(|column| same(&column.name, name))
}

/// True when a source has no other names than those of its list. A column that is named by its text may have another one.
fn is_listed(source: &Source) -> bool {
    let is_word = |name: &str| name.chars().all(|it| it.is_alphanumeric() || it == '_');
    let Some(columns) = source.columns.as_deref().filter(|_| !source.is_function) else {
        return false;
    };
    if source.table.is_some() {
        return true;
    }
    // SQLite numbers the columns that have the same name.
    let distinct = std::collections::BTreeSet::from_iter(columns.iter().map(|it| key(&it.name)));
    distinct.len() == columns.len() && distinct.iter().all(|it| is_word(it))
}
