//! The affinity and the collation of the columns of `excluded`.
//!
//! SQLite 3.55 compares such a column as it compares the column of the table. The engine forgets the declaration, so
//! `excluded.n = '1'` is false for the integer 1. Wherever that changes a comparison, the other side is converted and
//! the collation is written out. The column then gets a `+`, so that a second pass finds nothing to do.

use turso_parser::ast::*;

use super::columns::Column;
use super::comparisons::{between, call, case, class_of, conversion, untype};
use super::forms::{bare, excluded, is_volatile, pair};
use super::in_tables;
use super::parsed::{expr_of, select_of};
use super::scope::{self, InScope, Scope, Source};
use crate::builtins::{AS_NUMBER, AS_TEXT};
use crate::calls::is_among;
use crate::error::Result;
use crate::generated;
use crate::names;
use crate::place::Place;
use crate::refusals::EXCLUDED_TYPE;
use crate::schema_facts::{SchemaFacts, key};
use crate::types::{Affinity, Collation};
use crate::walk::{self, Reach, Tree, Visitor};
use crate::weights::count_copy;

/// The functions that compare their arguments by the collation of the first column among them.
const COMPARING: &str = "max min nullif";

/// Rewrites the upserts of an INSERT or of a trigger.
pub(super) fn fix(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    match statement {
        Stmt::Insert {
            with,
            tbl_name,
            body: InsertBody::Select(_, upsert),
            ..
        } if may_compare(upsert) => {
            let mut pass = Pass::new(facts, Place::Statement);
            let target = pass.target(&tbl_name.name, tbl_name.alias.as_ref());
            pass.scope.add_with_tables(with.as_ref());
            pass.upsert(target, upsert)?;
            Ok(pass.changed)
        }
        Stmt::CreateTrigger {
            tbl_name: table,
            commands,
            ..
        } => {
            let mut pass = Pass::new(facts, Place::Schema);
            pass.scope.push_trigger_rows(&table.name);
            for command in commands {
                if let TriggerCmd::Insert {
                    tbl_name, upsert, ..
                } = command
                    && may_compare(upsert)
                {
                    let target = pass.target(tbl_name, None);
                    pass.upsert(target, upsert)?;
                }
            }
            Ok(pass.changed)
        }
        _ => Ok(false),
    }
}

/// Most upserts only assign the columns of `excluded`, or compute with them.
fn may_compare(upsert: &Option<Box<Upsert>>) -> bool {
    walk::any(upsert, Reach::Subqueries, |expr| {
        let compares = match expr {
            Expr::Binary(_, operator, _) => operator.is_comparison(),
            Expr::FunctionCall { name, .. } => is_among(COMPARING, name.as_str()),
            Expr::Case { base, .. } => base.is_some(),
            Expr::Between { .. } | Expr::InList { .. } => true,
            other => walk::is_subquery(other),
        };
        compares && names_excluded(expr)
    })
}

fn names_excluded(tree: &impl Tree) -> bool {
    walk::any(tree, Reach::Subqueries, |it| excluded(it).is_some())
}

struct Pass<'f> {
    scope: Scope<'f>,
    place: Place,
    changed: bool,
    copied: usize,
}

/// What decides how a value is compared.
#[derive(Clone, Copy)]
struct Side {
    affinity: Affinity,
    /// The affinity that the engine sees.
    seen: Affinity,
    /// The collation of the column that the value is.
    collation: Option<Collation>,
    /// The engine does not know that collation.
    is_forgotten: bool,
}

impl<'f> Pass<'f> {
    fn new(facts: &'f SchemaFacts, place: Place) -> Self {
        Self {
            scope: Scope::new(facts),
            place,
            changed: false,
            copied: 0,
        }
    }

    fn upsert(&mut self, target: Source, upsert: &mut Option<Box<Upsert>>) -> Result<()> {
        let forgotten = |column: &Column| Column {
            is_forgotten: true,
            ..column.clone()
        };
        let row = Source {
            name: "excluded".into(),
            columns: (target.columns.as_ref()).map(|it| it.iter().map(forgotten).collect()),
            ..target.clone()
        };
        // The table comes first, because it owns the names that stand alone.
        self.scope.push(vec![target, row]);
        walk::upsert(upsert, self)?;
        self.scope.pop();
        Ok(())
    }

    /// In a STRICT table, the type ANY has no affinity.
    fn target(&mut self, name: &Name, alias: Option<&Name>) -> Source {
        let mut source = self.scope.target(name, alias);
        let table = self.scope.facts.table(name.as_str());
        if let (Some(table), Some(columns)) = (table.filter(|it| it.is_strict), &mut source.columns)
        {
            for column in std::rc::Rc::make_mut(columns) {
                let declared = table.declared_types.get(&key(&column.name));
                if declared.is_some_and(|it| names::same(&it.name, "ANY")) {
                    column.kind.affinity = Affinity::Blob;
                }
            }
        }
        source
    }

    fn side(&mut self, expr: &Expr) -> Side {
        let affinity = self.scope.kind_of(expr).affinity;
        let column = self.scope.column(collated(expr)).map(|it| it.column);
        let is_forgotten = excluded(collated(expr)).is_some() && column.is_some()
            || column.as_ref().is_some_and(|it| it.is_forgotten);
        let is_untyped = match bare(expr) {
            Expr::Subquery(query) => names_excluded(query),
            Expr::Cast { .. } => false,
            _ => is_forgotten,
        };
        Side {
            affinity,
            seen: if is_untyped { Affinity::None } else { affinity },
            collation: column.map(|it| it.kind.collation),
            is_forgotten,
        }
    }

    /// Rewrites the two sides of a comparison, which may be row values.
    fn sides(&mut self, left: &mut Expr, right: &mut Expr) -> Result<bool> {
        match (&mut *left, &mut *right) {
            (Expr::Parenthesized(lefts), Expr::Parenthesized(rights)) if lefts.len() > 1 => {
                let mut members = lefts.iter_mut().zip(rights);
                return members.try_fold(false, |it, (l, r)| Ok(self.sides(l, r)? | it));
            }
            (row, Expr::Subquery(query)) | (Expr::Subquery(query), row) if pair(row).is_some() => {
                return self.rows(row, query);
            }
            _ => {}
        }
        let (l, r) = (self.side(left), self.side(right));
        let is_converted = self.convert([(&mut *left, l), (&mut *right, r)])?;
        let is_collated = !is_collated(right) && collate(left, &[l, r], is_converted);
        Ok(is_converted | is_collated)
    }

    /// In `x IN (a, b)`, only the declaration of `x` counts.
    fn list(&mut self, left: &mut Expr, mut values: Vec<&mut Expr>) -> Result<bool> {
        if let Expr::Parenthesized(members) = left
            && members.len() > 1
        {
            let mut changed = false;
            for (at, member) in members.iter_mut().enumerate() {
                let column = values.iter_mut().filter_map(|row| match row {
                    Expr::Parenthesized(row) => row.get_mut(at).map(AsMut::as_mut),
                    _ => None,
                });
                changed |= self.list(member, column.collect())?;
            }
            return Ok(changed);
        }
        let l = self.side(left);
        let mut is_converted = false;
        if l.seen != l.affinity {
            for value in values {
                is_converted |= self.convert_to(l.affinity, value)?;
            }
        }
        if is_converted {
            untype(left);
        }
        Ok(is_converted | collate(left, &[l], false))
    }

    /// Compares a value or a row value with the rows of a SELECT.
    fn rows(&mut self, left: &mut Expr, query: &mut Select) -> Result<bool> {
        let Some(columns) = self.scope.columns_of(query) else {
            return Ok(false);
        };
        let members = match left {
            Expr::Parenthesized(members) => Vec::from_iter(members.iter_mut().map(AsMut::as_mut)),
            value => vec![value],
        };
        let mut changed = false;
        for (at, (member, column)) in members.into_iter().zip(columns.iter()).enumerate() {
            let (l, affinity) = (self.side(member), column.kind.affinity);
            let is_forgotten = column.is_forgotten && names_excluded(query);
            let r = Side {
                affinity,
                seen: if is_forgotten {
                    Affinity::None
                } else {
                    affinity
                },
                collation: Some(column.kind.collation),
                is_forgotten,
            };
            // A COLLATE in the result overrides the collation of a column on the left.
            let is_explicit = matches!(&query.body.select, OneSelect::Select { columns, .. }
                if matches!(columns.get(at), Some(ResultColumn::Expr(it, _)) if is_collated(it)));
            let mut is_converted = false;
            if is_mistaken(l, r) {
                let typed = member.clone();
                for result in results(query, at, columns.len())? {
                    let mut copy = typed.clone();
                    if self.convert([(&mut copy, l), (result, r)])? {
                        (*member, is_converted) = (copy, true);
                    }
                }
            }
            changed |=
                is_converted | collate(member, &[l, r][usize::from(is_explicit)..], is_converted);
        }
        Ok(changed)
    }

    /// Converts the sides as SQLite does, if the engine would not. Neither has an affinity afterwards.
    fn convert(&mut self, sides: [(&mut Expr, Side); 2]) -> Result<bool> {
        let (l, r) = (sides[0].1, sides[1].1);
        let wanted = conversion(l.affinity, r.affinity);
        let is_ready = |(value, side): &(&mut Expr, Side)| {
            wanted != Affinity::Blob && (side.affinity == wanted || is_kept(wanted, value))
        };
        if !is_mistaken(l, r) || sides.iter().all(is_ready) {
            return Ok(false);
        }
        for (value, side) in sides {
            if side.affinity != Affinity::None {
                untype(value);
            }
            if side.affinity != wanted {
                self.convert_to(wanted, value)?;
            }
        }
        Ok(true)
    }

    /// A trigger cannot call our functions, so it computes the value several times.
    fn convert_to(&mut self, affinity: Affinity, value: &mut Expr) -> Result<bool> {
        let (function, type_name) = match affinity {
            _ if is_kept(affinity, value) => return Ok(false),
            Affinity::Number => (AS_NUMBER, "NUMERIC"),
            Affinity::Text => (AS_TEXT, "TEXT"),
            Affinity::None | Affinity::Blob => return Ok(false),
        };
        if let Expr::Collate(inner, _) = value {
            return self.convert_to(affinity, inner);
        }
        if self.place == Place::Statement {
            call(function, value, Collation::Binary);
        } else if is_volatile(&*value) {
            return Err(EXCLUDED_TYPE.refuse("random() or the like"));
        } else if let Some(text) = generated::converted(value, type_name) {
            count_copy(&mut self.copied, text.len())?;
            *value = expr_of(&text)?;
        }
        Ok(true)
    }

    /// Rewrites BETWEEN or CASE, which become separate comparisons if one of those must change.
    fn split(&mut self, expr: &mut Expr) -> Result<bool> {
        let (changed, is_volatile) = match &*expr {
            Expr::Between { lhs, .. } => {
                let is_volatile = is_volatile(lhs);
                (between(expr, |l, r| self.sides(l, r))?, is_volatile)
            }
            Expr::Case { base, .. } => {
                let is_volatile = is_volatile(base);
                (case(expr, |l, r| self.sides(l, r))?, is_volatile)
            }
            _ => return Ok(false),
        };
        if changed {
            count_copy(&mut self.copied, expr.to_string().len())?;
        }
        match changed && is_volatile {
            true => Err(EXCLUDED_TYPE.refuse("random() or the like")),
            false => Ok(changed),
        }
    }

    /// The first argument that has a collation decides.
    fn arguments(&mut self, args: &mut [Box<Expr>]) -> bool {
        let sides = Vec::from_iter(args.iter().map(|it| self.side(it)));
        let has_one = |(arg, side): (&Expr, &Side)| side.collation.is_some() || is_collated(arg);
        let first = args.iter().map(AsRef::as_ref).zip(&sides).position(has_one);
        let is_decided_later = walk::any(args, Reach::Own, |it| matches!(it, Expr::Collate(..)));
        first.is_some_and(|at| {
            let others = sides[at..].iter().map(|it| it.collation);
            let is_binary = others.flatten().all(|it| it == Collation::Binary);
            sides[at].is_forgotten
                && (is_decided_later || !is_binary)
                && say(&mut args[at], sides[at].collation)
        })
    }
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if matches!(expr, Expr::InTable { .. }) && names_excluded(expr) {
            self.changed |= in_tables::fix(expr)?;
        }
        let changed = match expr {
            // It asks for the truth of the left side, and compares nothing.
            Expr::Binary(_, Operator::Is | Operator::IsNot, right)
                if matches!(**right, Expr::Literal(Literal::True | Literal::False)) =>
            {
                false
            }
            Expr::Binary(left, operator, right) if operator.is_comparison() => {
                self.sides(left, right)?
            }
            Expr::InList { lhs, rhs, .. } => {
                self.list(lhs, rhs.iter_mut().map(AsMut::as_mut).collect())?
            }
            Expr::InSelect { lhs, rhs, .. } => self.rows(lhs, rhs)?,
            Expr::FunctionCall { name, args, .. }
                if args.len() > 1 && is_among(COMPARING, name.as_str()) =>
            {
                self.arguments(args)
            }
            Expr::Between { .. } | Expr::Case { .. } if names_excluded(expr) => self.split(expr)?,
            _ => false,
        };
        self.changed |= changed;
        Ok(())
    }

    fn conflict_target(&mut self, _: &mut UpsertIndex) -> Result<()> {
        Ok(())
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

fn is_mistaken(left: Side, right: Side) -> bool {
    let are_texts = left.affinity == Affinity::Text && right.affinity == Affinity::Text;
    !are_texts && conversion(left.affinity, right.affinity) != conversion(left.seen, right.seen)
}

/// Returns true for a value that the affinity cannot change.
fn is_kept(affinity: Affinity, value: &Expr) -> bool {
    matches!(bare(value), Expr::Literal(Literal::Null | Literal::Blob(_)))
        || class_of(bare(value)) == Some(affinity)
}

/// Returns what gives an expression its collation: a column keeps it behind `+` and in a CAST.
fn collated(expr: &Expr) -> &Expr {
    match bare(expr) {
        Expr::Unary(UnaryOperator::Positive, inner) | Expr::Cast { expr: inner, .. } => {
            collated(inner)
        }
        other => other,
    }
}

fn is_collated(expr: &Expr) -> bool {
    walk::any(expr, Reach::Own, |it| matches!(it, Expr::Collate(..)))
}

/// Writes the collation of the first column among the sides behind the left one, unless the engine finds it. A
/// conversion hides the collation of its column.
fn collate(left: &mut Expr, sides: &[Side], is_converted: bool) -> bool {
    let wanted = sides.iter().find_map(|it| it.collation).unwrap_or_default();
    let mut known = sides.iter().filter(|it| !it.is_forgotten);
    let found = known.find_map(|it| it.collation).unwrap_or_default();
    let is_hidden = is_converted || sides.iter().any(|it| it.is_forgotten);
    (wanted != found || is_hidden && wanted != Collation::Binary) && say(left, Some(wanted))
}

fn say(value: &mut Expr, collation: Option<Collation>) -> bool {
    let Some(name) = collation.and_then(Collation::name) else {
        return false;
    };
    if is_collated(value) {
        return false;
    }
    let enclosed = Expr::Parenthesized(vec![Box::new(std::mem::take(value))]);
    *value = Expr::collate(enclosed, Name::exact(name.to_owned()));
    true
}

/// Returns the expressions of one result column. A query whose rows would change with them becomes a subquery first.
fn results(query: &mut Select, at: usize, width: usize) -> Result<Vec<&mut Expr>> {
    let subtracts = |it: &CompoundSelect| {
        matches!(
            it.operator,
            CompoundOperator::Except | CompoundOperator::Intersect
        )
    };
    let is_plain = |core: &OneSelect| match core {
        OneSelect::Values(_) => true,
        OneSelect::Select {
            columns, group_by, ..
        } => {
            group_by.is_none()
                && columns
                    .iter()
                    .all(|it| matches!(it, ResultColumn::Expr(..)))
        }
    };
    if query.body.compounds.iter().any(subtracts)
        || query.limit.is_some()
        || !walk::cores_of(&query.body).all(is_plain)
    {
        let names = Vec::from_iter((0..width).map(|at| format!("\"~{at}\""))).join(", ");
        *query = select_of(&format!(
            "WITH \"~compared\"({names}) AS ({query}) SELECT {names} FROM \"~compared\""
        ))?;
    }
    let mut found = Vec::new();
    for core in walk::cores(&mut query.body) {
        match core {
            OneSelect::Values(rows) => {
                let values = rows.iter_mut().filter_map(|row| row.get_mut(at));
                found.extend(values.map(AsMut::as_mut));
            }
            OneSelect::Select { columns, .. } => {
                if let Some(ResultColumn::Expr(value, _)) = columns.get_mut(at) {
                    found.push(value.as_mut());
                }
            }
        }
    }
    Ok(found)
}
