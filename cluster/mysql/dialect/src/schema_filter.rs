//! Which schemas a condition on `information_schema` lets pass, as far as their names decide it.

use sqlparser::ast::{
    BinaryOperator as Op, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, InTarget,
    SelectItem, SetExpr, UnaryOperator, Value as Literal,
};
use tidegate_mysql_functions::patterns::matches_like;
use tidegate_mysql_schema::definition::bare;
use tidegate_sql::{Value, names};

/// The columns that hold the name of a row's schema. No key references another database.
pub(crate) const COLUMNS: [&str; 6] = [
    "TABLE_SCHEMA",
    "SCHEMA_NAME",
    "CONSTRAINT_SCHEMA",
    "INDEX_SCHEMA",
    "REFERENCED_TABLE_SCHEMA",
    "UNIQUE_CONSTRAINT_SCHEMA",
];
/// A longer constant narrows nothing.
const CONSTANT_BYTES_MAX: usize = 256;

/// A set of schemas that includes all whose rows can pass. A flag is false for the complement.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Filter {
    Named(String, bool),
    Like(String, bool),
    Each(Vec<Filter>),
    Either(Vec<Filter>),
}

/// Reads the conditions of one SELECT.
#[derive(Clone, Copy)]
pub(crate) struct Conditions<'a> {
    /// The statement's parameters.
    pub given: &'a [Value],
    /// The value of `DATABASE()`.
    pub selected: Option<&'a str>,
    /// The tables whose schema is in question. An empty name stands for any.
    pub aliases: &'a [&'a str],
}

impl Filter {
    pub const ALL: Self = Self::Each(Vec::new());
    const NONE: Self = Self::Either(Vec::new());

    pub fn admits(&self, name: &str) -> bool {
        match self {
            // Under a case-sensitive collation, another spelling excludes nothing.
            Self::Named(own, false) => own != name,
            Self::Named(own, true) => names::same(own, name),
            Self::Like(pattern, holds) => matches_like(name, pattern) == *holds,
            Self::Each(all) => all.iter().all(|it| it.admits(name)),
            Self::Either(all) => all.iter().any(|it| it.admits(name)),
        }
    }

    /// Returns the only names that it can admit, if it lists them.
    pub fn names(&self) -> Option<Vec<&str>> {
        match self {
            Self::Named(name, true) => Some(vec![name]),
            Self::Each(all) => all.iter().filter_map(Self::names).min_by_key(Vec::len),
            Self::Either(all) => Some(
                all.iter()
                    .map(Self::names)
                    .collect::<Option<Vec<_>>>()?
                    .concat(),
            ),
            _ => None,
        }
    }

    /// A chain of operators becomes one list, in which a repeated term counts once.
    fn joined(parts: impl Iterator<Item = Self>, is_each: bool) -> Self {
        let mut all = Vec::from_iter(parts.flat_map(|part| match (part, is_each) {
            (Self::Each(inner), true) | (Self::Either(inner), false) => inner,
            (other, _) => vec![other],
        }));
        all.dedup();
        if is_each {
            Self::Each(all)
        } else {
            Self::Either(all)
        }
    }
}

impl Conditions<'_> {
    /// Returns the schemas for which a condition can have the value `holds`.
    pub fn filter(&self, condition: &Expr, holds: bool) -> Filter {
        match plain(condition) {
            Expr::UnaryOp {
                op: UnaryOperator::Not,
                expr,
            } => self.filter(expr, !holds),
            Expr::BinaryOp {
                left,
                op: op @ (Op::And | Op::Or),
                right,
            } => {
                let sides = [left, right].map(|side| self.filter(side, holds));
                Filter::joined(sides.into_iter(), (*op == Op::And) == holds)
            }
            Expr::BinaryOp {
                left,
                op: op @ (Op::Eq | Op::NotEq),
                right,
            } => self.compared(left, right, (*op == Op::Eq) == holds),
            Expr::BinaryOp {
                left,
                op: Op::Spaceship,
                right,
            } if holds => self.compared(left, right, true),
            Expr::In {
                expr,
                target: InTarget::List(list),
                negated,
                ..
            } => {
                let each = list
                    .iter()
                    .map(|item| self.compared(expr, item, holds != *negated));
                Filter::joined(each, holds == *negated)
            }
            Expr::In {
                expr,
                target: InTarget::Subquery(query),
                negated,
                ..
            } if let Some(item) = only_item(&query.body) => {
                self.compared(expr, item, holds != *negated)
            }
            Expr::Like {
                expr,
                pattern,
                negated,
                escape_char: None,
                ..
            } if self.is_schema(expr)
                && let Some(Some(pattern)) = self.constant(pattern) =>
            {
                Filter::Like(pattern, holds != *negated)
            }
            Expr::IsNull(value) => self.null(value, holds),
            other
                if let Some(("isnull", [value])) = call(other)
                    .as_ref()
                    .map(|(name, all)| (name.as_str(), &all[..])) =>
            {
                self.null(value, holds)
            }
            _ => Filter::ALL,
        }
    }

    fn compared(&self, left: &Expr, right: &Expr, is_equal: bool) -> Filter {
        let other = match (left, right) {
            (Expr::Tuple(left), Expr::Tuple(right)) if is_equal => {
                return Filter::joined(
                    left.iter()
                        .zip(right)
                        .map(|(a, b)| self.compared(a, b, true)),
                    true,
                );
            }
            _ if self.is_schema(left) => right,
            _ if self.is_schema(right) => left,
            _ => return Filter::ALL,
        };
        match self.constant(other) {
            Some(Some(name)) => Filter::Named(name, is_equal),
            Some(None) => Filter::NONE,
            None => Filter::ALL,
        }
    }

    /// Drivers write `? IS NULL OR TABLE_SCHEMA = ?`.
    fn null(&self, value: &Expr, holds: bool) -> Filter {
        match self.constant(value) {
            Some(value) if value.is_none() != holds => Filter::NONE,
            _ => Filter::ALL,
        }
    }

    fn is_schema(&self, expr: &Expr) -> bool {
        table_of_schema(expr).is_some_and(|table| is_among(table, self.aliases))
    }

    /// Returns the value of a constant, which is a string or NULL.
    fn constant(&self, expr: &Expr) -> Option<Option<String>> {
        let text = |text: &str| (text.len() <= CONSTANT_BYTES_MAX).then(|| Some(text.to_owned()));
        match plain(expr) {
            Expr::Value(literal) => match &literal.value {
                Literal::Null => Some(None),
                Literal::SingleQuotedString(own) => text(own),
                Literal::Placeholder(at) => {
                    match self.given.get(at.get(1..)?.parse::<usize>().ok()?)? {
                        Value::Null => Some(None),
                        Value::Blob(bytes) => text(std::str::from_utf8(bytes).ok()?),
                        other => text(other.as_text()?),
                    }
                }
                _ => None,
            },
            Expr::Subquery(query) => self.constant(only_item(&query.body)?),
            other => {
                let (name, arguments) = call(other)?;
                let mut values = arguments.iter().map(|it| self.constant(it));
                match name.as_str() {
                    "database" | "schema" => Some(self.selected.map(str::to_owned)),
                    "coalesce" | "ifnull" => values.find(|it| *it != Some(None))?,
                    _ => None,
                }
            }
        }
    }
}

/// For a column that holds a schema's name, returns its qualifier, which can be empty.
pub(crate) fn table_of_schema(expr: &Expr) -> Option<&str> {
    let (table, column) = match plain(expr) {
        Expr::Identifier(column) => ("", column),
        Expr::CompoundIdentifier(parts) if let [.., table, column] = &parts[..] => {
            (table.value.as_str(), column)
        }
        _ => return None,
    };
    is_among(&column.value, &COLUMNS).then_some(table)
}

/// An empty name matches any other.
pub(crate) fn is_among(name: &str, all: &[&str]) -> bool {
    name.is_empty() || all.iter().any(|it| it.is_empty() || names::same(it, name))
}

/// Returns a name without what changes only its case, collation or character set.
fn plain(expr: &Expr) -> &Expr {
    match expr {
        Expr::Nested(inner)
        | Expr::Collate { expr: inner, .. }
        | Expr::Cast {
            expr: inner,
            data_type: sqlparser::ast::DataType::Binary(None),
            ..
        }
        | Expr::Convert {
            expr: inner,
            data_type: None,
            ..
        }
        | Expr::Prefixed { value: inner, .. } => plain(inner),
        _ if let Some((name, all)) = call(expr)
            && let ("lower" | "upper", [inner]) = (name.as_str(), &all[..]) =>
        {
            plain(inner)
        }
        _ => expr,
    }
}

/// Returns the value of a query such as `SELECT DATABASE()`.
fn only_item(query: &SetExpr) -> Option<&Expr> {
    let select = query
        .as_select()
        .filter(|it| it.from.is_empty() && it.selection.is_none())?;
    match &select.projection[..] {
        [SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }] => Some(expr),
        _ => None,
    }
}

/// Returns a function's name in lower case, and its arguments.
fn call(expr: &Expr) -> Option<(String, Vec<&Expr>)> {
    let Expr::Function(function) = expr else {
        return None;
    };
    let FunctionArguments::List(list) = &function.args else {
        return None;
    };
    let arguments = list.args.iter().map(|argument| match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
        _ => None,
    });
    Some((
        bare(&function.name).to_lowercase(),
        arguments.collect::<Option<_>>()?,
    ))
}
