//! What the conditions of a statement say about the parts of keys. Pure.

use turso_parser::ast::{Expr, OneSelect, Operator, ResultColumn, Stmt};

use crate::ddl::{fold, parse_one};
use crate::functions::report::DIFFERS;

/// A column, or a function of one, as an index may hold it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Term {
    /// In lower case.
    pub(crate) column: String,
    /// The name of the function and its further arguments.
    pub(crate) call: Option<String>,
}

/// A condition that a term equals one of some constants.
pub(crate) struct Equality<'e> {
    pub(crate) condition: &'e Expr,
    /// The name in front of the column, in lower case.
    pub(crate) source: Option<String>,
    pub(crate) term: Term,
    pub(crate) values: Vec<&'e Expr>,
}

impl Term {
    /// Of a part of an index.
    pub(crate) fn parse(sql: &str) -> Option<Self> {
        let Ok(Stmt::Select(select)) = parse_one(&format!("SELECT {sql}")) else {
            return None;
        };
        let OneSelect::Select { columns, .. } = &select.body.select else {
            return None;
        };
        match columns.as_slice() {
            [ResultColumn::Expr(expr, _)] => Self::of(expr).map(|(_, term)| term),
            _ => None,
        }
    }

    /// With the name in front of its column.
    pub(crate) fn of(expr: &Expr) -> Option<(Option<String>, Self)> {
        let column = |name: &str| Self {
            column: fold(name),
            call: None,
        };
        match bare(expr) {
            Expr::Id(name) | Expr::Name(name) => Some((None, column(name.as_str()))),
            Expr::Qualified(source, name) => {
                Some((Some(fold(source.as_str())), column(name.as_str())))
            }
            Expr::FunctionCall { name, args, .. } => {
                let (first, rest) = args.split_first()?;
                let (source, inner) = Self::of(first).filter(|(_, term)| term.call.is_none())?;
                let literal = |arg: &Expr| matches!(arg, Expr::Literal(_)).then(|| arg.to_string());
                let rest: Vec<String> =
                    rest.iter().map(|arg| literal(arg)).collect::<Option<_>>()?;
                let call = Some(format!("{} {}", fold(name.as_str()), rest.join(" ")));
                Some((source, Self { call, ..inner }))
            }
            _ => None,
        }
    }
}

impl<'e> Equality<'e> {
    pub(crate) fn of(condition: &'e Expr) -> Option<Self> {
        let (left, values): (&Expr, Vec<&Expr>) = match condition {
            Expr::Binary(left, Operator::Equals | Operator::Is, right) => match is_constant(left) {
                true => (right, vec![left]),
                false => (left, vec![right]),
            },
            Expr::InList {
                lhs,
                not: false,
                rhs,
            } => (lhs, rhs.iter().map(AsRef::as_ref).collect()),
            _ => return None,
        };
        let (source, term) = Term::of(left)?;
        let is_null = |value: &&Expr| value.to_string() == "NULL";
        let names_values = !values.is_empty()
            && values.iter().all(|value| is_constant(value))
            && !values.iter().all(is_null);
        names_values.then_some(Self {
            condition,
            source,
            term,
            values,
        })
    }
}

/// The operands of a chain of this operator, without their parentheses.
pub(crate) fn operands(expr: &Expr, operator: Operator) -> Vec<&Expr> {
    let (mut open, mut found) = (vec![expr], Vec::new());
    while let Some(next) = open.pop() {
        match next {
            Expr::Binary(left, own, right) if *own == operator => open.extend([&**right, left]),
            Expr::Parenthesized(inner) if inner.len() == 1 => open.push(&inner[0]),
            other => found.push(other),
        }
    }
    found
}

/// True for a condition that one of these columns differs from some value. An UPDATE with it finds more rows than it
/// changes.
pub(crate) fn asks_for_change(condition: &Expr, is_set: impl Fn(&str) -> bool) -> bool {
    if let Expr::FunctionCall { name, args, .. } = condition
        && name.as_str() == DIFFERS
    {
        return args
            .last()
            .is_some_and(|writes_all| writes_all.to_string() == "0");
    }
    operands(condition, Operator::Or).into_iter().all(|test| {
        let (Expr::Binary(column, Operator::IsNot, _) | Expr::NotNull(column)) = test else {
            return false;
        };
        Term::of(column).is_some_and(|(_, term)| term.call.is_none() && is_set(&term.column))
    })
}

fn bare(expr: &Expr) -> &Expr {
    match expr {
        Expr::Collate(inner, _) => bare(inner),
        Expr::Parenthesized(inner) if inner.len() == 1 => bare(&inner[0]),
        other => other,
    }
}

/// True for an expression that reads no row.
fn is_constant(expr: &Expr) -> bool {
    match expr {
        Expr::Literal(_) | Expr::Variable(_) => true,
        Expr::Unary(_, inner)
        | Expr::Collate(inner, _)
        | Expr::IsNull(inner)
        | Expr::NotNull(inner)
        | Expr::Cast { expr: inner, .. } => is_constant(inner),
        Expr::Binary(left, _, right) => is_constant(left) && is_constant(right),
        Expr::Parenthesized(all) | Expr::FunctionCall { args: all, .. } => {
            all.iter().all(|one| is_constant(one))
        }
        Expr::Case {
            base,
            when_then_pairs,
            else_expr,
        } => {
            let pairs = when_then_pairs.iter().flat_map(|(when, then)| [when, then]);
            (base.iter().chain(else_expr).chain(pairs)).all(|one| is_constant(one))
        }
        _ => false,
    }
}
