//! Aggregates and window functions may stand only in some clauses, and not within each other.

use std::mem::replace;

use turso_parser::ast::*;

use super::{Check, Clause};
use crate::error::{Error, Result};
use crate::functions::{is_aggregate, needs_window};
use crate::walk;
use crate::workarounds::aggregates::calls_aggregate;
use crate::workarounds::forms::is_extreme;

impl Check<'_, '_> {
    /// Walks a call of any function.
    pub(super) fn call(&mut self, expr: &mut Expr) -> Result<()> {
        if let Err(Error::Sql { message, .. }) = crate::calls::check_arguments(expr) {
            self.report(message);
        }
        let (name, count, tail) = match &*expr {
            Expr::FunctionCall {
                name,
                args,
                filter_over,
                ..
            } => (name, args.len(), filter_over),
            Expr::FunctionCallStar { name, filter_over } => (name, 0, filter_over),
            _ => return Ok(()),
        };
        let summarizes = is_extreme(name, count) || is_aggregate(name.as_str());
        let (has_window, has_filter) = (tail.over_clause.is_some(), tail.filter_clause.is_some());
        let name = name.as_str().to_owned();
        if has_window {
            if !summarizes && !needs_window(&name) {
                self.report(format!("{name}() may not be used as a window function"));
            }
            self.use_window(self.levels.len() - 1, &format!("window function {name}()"));
            let was_in_window = replace(&mut self.level().is_in_window, true);
            walk::parts(expr, self)?;
            self.level().is_in_window = was_in_window;
            return Ok(());
        }
        if calls_aggregate(expr) {
            return self.aggregate(expr, &name);
        }
        if needs_window(&name) {
            self.report(format!("misuse of window function {name}()"));
        } else if has_filter {
            self.report(format!(
                "FILTER may not be used with non-aggregate {name}()"
            ));
        }
        walk::parts(expr, self)
    }

    /// An aggregate belongs to the innermost SELECT whose columns it reads, and must be allowed there.
    fn aggregate(&mut self, expr: &mut Expr, name: &str) -> Result<()> {
        let here = self.levels.len() - 1;
        let was_in_aggregate = replace(&mut self.level().is_in_aggregate, true);
        self.owners.push((here, None));
        walk::parts(expr, self)?;
        let owner = self.owners.pop().and_then(|it| it.1).unwrap_or(here);
        self.level().is_in_aggregate = was_in_aggregate;
        let subject = format!("aggregate function {name}()");
        self.use_aggregate(owner, &subject);
        let level = self.level();
        let may_call =
            level.has_groups || matches!(level.clause, Clause::Results | Clause::OrderBy);
        if owner != here && (was_in_aggregate || !may_call) {
            self.report_for_sqlite(format!("misuse of {subject}"));
        }
        Ok(())
    }

    /// Notes that the aggregates around the place read a column of this level.
    pub(super) fn read_from(&mut self, level: usize) {
        for (_, owner) in self.owners.iter_mut().filter(|it| level <= it.0) {
            *owner = (*owner).max(Some(level));
        }
    }

    /// A result that is named by its alias or position must be allowed where it is named.
    pub(super) fn use_result(&mut self, level: usize, result: usize) {
        let Some(result) = self.levels[level].results.get(result) else {
            return;
        };
        let (has_aggregate, has_window) = (result.has_aggregate, result.has_window);
        let name = result.alias.clone().unwrap_or_else(|| "in GROUP BY".into());
        if has_aggregate {
            self.use_aggregate(level, &format!("aliased aggregate {name}"));
        }
        if has_window {
            self.use_window(level, &format!("aliased window function {name}"));
        }
    }

    fn use_aggregate(&mut self, level: usize, subject: &str) {
        let level = &mut self.levels[level];
        level.has_plain_aggregate |= !level.is_in_window;
        let advice = match level.clause {
            _ if self.has_stray_aggregate => {
                level.has_groups = true;
                return;
            }
            _ if level.is_in_aggregate => "it stands within another aggregate",
            Clause::Results => {
                level.has_groups = true;
                level
                    .results
                    .last_mut()
                    .into_iter()
                    .for_each(|it| it.has_aggregate = true);
                return;
            }
            Clause::Having | Clause::OrderBy if level.has_groups => return,
            Clause::Having | Clause::OrderBy => {
                "the query has no GROUP BY, and no aggregate among its results"
            }
            Clause::GroupBy | Clause::Rows => {
                "only the results, HAVING and ORDER BY of a query can have one"
            }
        };
        self.report(format!("misuse of {subject}: {advice}"));
    }

    fn use_window(&mut self, level: usize, subject: &str) {
        let is_innermost = level + 1 == self.levels.len();
        let level = &mut self.levels[level];
        match level.clause {
            _ if level.is_in_aggregate || level.is_in_window || !is_innermost => {}
            Clause::Results => {
                return level
                    .results
                    .last_mut()
                    .into_iter()
                    .for_each(|it| it.has_window = true);
            }
            Clause::OrderBy => return,
            Clause::Having | Clause::GroupBy | Clause::Rows => {}
        }
        self.report(format!("misuse of {subject}"));
    }
}
