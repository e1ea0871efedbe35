//! `PRAGMA case_sensitive_like`, which the engine lacks.
//!
//! Each LIKE of a statement becomes a GLOB, and views that have one are written out. What the engine runs alone keeps
//! ignoring case, so a statement that reaches such a LIKE is refused.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::scope::{self, InScope, Scope};
use super::{in_tables, views};
use crate::builtins::AS_GLOB;
use crate::calls::call;
use crate::error::Result;
use crate::refusals::{CASE_SENSITIVE_LIKE, VIEW_BESIDE_WITH};
use crate::schema_facts::{Command, Event, SchemaFacts, key};
use crate::walk::{self, Reach, Tree, Visitor};
use crate::{names, steps};

/// True when the setting can change the value of one of its parts.
pub(crate) fn depends_on_case(tree: &(impl Tree + ?Sized)) -> bool {
    walk::any(tree, Reach::Subqueries, compares_letters)
}

/// Rewrites a statement that has passed the gate as it is, so that its views are within the limits. Says whether it changed.
pub(crate) fn lower(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let mut pass = Pass {
        scope: Scope::new(facts),
        changed: false,
    };
    match statement {
        Stmt::Update(Update { tbl_name, .. }) | Stmt::Delete { tbl_name, .. }
            if is_behind(tbl_name.name.as_str(), facts) =>
        {
            return Err(CASE_SENSITIVE_LIKE.refuse(tbl_name.name.as_str()));
        }
        Stmt::Select(_)
        | Stmt::Insert { .. }
        | Stmt::Update(_)
        | Stmt::Delete { .. }
        | Stmt::CreateTable {
            body: CreateTableBody::AsSelect(_),
            ..
        } => walk::statement(statement, &mut pass)?,
        _ => {}
    }
    Ok(pass.changed)
}

/// Refuses a write, in the form in which it runs, by what it can set off.
pub(crate) fn check(statement: &Stmt, facts: &SchemaFacts) -> Result<()> {
    let write = Command::of(statement);
    for step in steps::of(facts, write.as_slice()) {
        // The triggers of a dropped table do not fire.
        if matches!(statement, Stmt::DropTable { tbl_name, .. } if names::same(tbl_name.name.as_str(), &step.table))
        {
            continue;
        }
        for trigger in step.triggers(facts) {
            if trigger.body.depends_on_case || trigger.reads.iter().any(|it| is_behind(it, facts)) {
                return Err(CASE_SENSITIVE_LIKE.refuse(&trigger.name));
            }
        }
        let mut keys = facts
            .indexes_of(&step.table)
            .filter_map(|it| it.unique_terms.as_ref());
        let has_like = facts
            .table(&step.table)
            .is_some_and(|it| it.depends_on_case)
            || keys.any(|(terms, condition)| depends_on_case(terms) || depends_on_case(condition));
        if has_like && step.event != Event::Delete {
            return Err(CASE_SENSITIVE_LIKE.refuse(&step.table));
        }
    }
    Ok(())
}

fn compares_letters(expr: &Expr) -> bool {
    let pattern = match expr {
        Expr::Like {
            op: LikeOperator::Like,
            rhs,
            ..
        } => rhs,
        Expr::FunctionCall { name, args, .. }
            if names::same(name.as_str(), "like") && matches!(args.len(), 2 | 3) =>
        {
            &args[0]
        }
        _ => return false,
    };
    !matches!(&**pattern, Expr::Literal(Literal::String(text)) if !text.bytes().any(|it| it.is_ascii_alphabetic()))
}

/// True when such a LIKE computes the rows of a view or a table.
fn is_behind(name: &str, facts: &SchemaFacts) -> bool {
    let (mut open, mut seen) = (vec![name], BTreeSet::new());
    while let Some(name) = open.pop() {
        let mut generated = facts.table(name).into_iter().flat_map(|it| &it.generated);
        if generated.any(|it| depends_on_case(&it.value))
            || facts
                .view(name)
                .is_some_and(|(select, _)| depends_on_case(select))
        {
            return true;
        }
        open.extend(facts.read_by_view(name).filter(|it| seen.insert(key(it))));
    }
    false
}

struct Pass<'f> {
    scope: Scope<'f>,
    changed: bool,
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        in_tables::fix(expr)?;
        if !compares_letters(expr) {
            return Ok(());
        }
        let (pattern, escape) = match expr {
            Expr::Like {
                op, rhs, escape, ..
            } => {
                *op = LikeOperator::Glob;
                (rhs, escape.take())
            }
            Expr::FunctionCall { name, args, .. } => {
                *name = Name::exact("glob".to_owned());
                let escape = args.split_off(2).pop();
                (&mut args[0], escape)
            }
            _ => return Ok(()),
        };
        let args = [std::mem::take(pattern)].into_iter().chain(escape);
        (**pattern, self.changed) = (call(AS_GLOB, args.map(|it| *it)), true);
        Ok(())
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        let scope = &self.scope;
        views::replace_each(clause, |name| {
            let text = name.name.as_str();
            if name.namespace.is_none() && scope.is_with_table(text)
                || !is_behind(text, scope.facts)
            {
                return Ok(None);
            }
            match views::definition(text, scope, true)? {
                None if scope.facts.is_view(text) => Err(VIEW_BESIDE_WITH.refuse(text)),
                None => Err(CASE_SENSITIVE_LIKE.refuse(text)),
                select => Ok(select),
            }
        })
        .map(drop)
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }
}

impl<'f> InScope<'f> for Pass<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }
}
