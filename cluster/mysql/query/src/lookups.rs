//! Queries of the catalogue about named tables.
//!
//! The rows of `information_schema` are made while a statement is planned. Where a condition admits only some values of
//! `TABLE_NAME`, the rows of other tables are left out. The condition itself stays.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use sqlparser::ast::{
    BinaryOperator as Op, Expr, InTarget, JoinConstraint, JoinOperator, Select, TableFactor,
    Value as Literal,
};
use tidegate_mysql_schema::catalogue::schema::is_by_table;
use tidegate_mysql_schema::program::Authorship;
use tidegate_mysql_schema::spelling::listed_name;
use tidegate_mysql_schema::time_contents::Questions;
use tidegate_mysql_schema::titles::Title;
use tidegate_mysql_schema::wording::Wording;
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::Translator;
use super::sizes::Measures;

/// Later parameters, and longer ones, narrow nothing.
const NAMES_MAX: usize = 1_000;
const NAME_BYTES_MAX: usize = 256;
/// Nor are further tables of one FROM narrowed: each takes a pass over the conditions.
const SOURCES_MAX: usize = 16;

/// The rows that several databases have in tables of `information_schema`, by the names of those in upper case.
pub type Gathered = HashMap<String, Vec<Vec<Value>>>;

/// What one statement asks of the catalogue.
#[derive(Debug, Default)]
pub struct Lookups {
    /// Those of its parameters that can be names.
    names: Vec<Option<String>>,
    has_read_names: OnceLock<()>,
    /// The steps that its plan needs for the sizes of tables.
    pub measures: Measures,
    /// The parameters on whose contents its plan depends.
    pub time_contents: Questions,
    /// It is set if the engine draws random values for the statement.
    pub is_random: OnceLock<()>,
    /// The rows that it reads instead of those of its own database.
    pub gathered: Option<Arc<Gathered>>,
    /// What it takes from its session, if it defines a stored program.
    pub authorship: Option<Box<Authorship>>,
    /// It is a write that must take its rows one by one, as if it called stored functions.
    pub is_by_row: bool,
    /// How the client wrote its select lists.
    pub wording: Option<Arc<Wording>>,
    /// The columns of its result that are named by their text.
    pub titles: OnceLock<Vec<(usize, Title)>>,
}

impl Lookups {
    /// For a statement with these parameters.
    pub fn of(given: &[Value]) -> Self {
        let name = |value: &Value| {
            value
                .as_text()
                .filter(|text| text.len() <= NAME_BYTES_MAX)
                .map(str::to_owned)
        };
        Self {
            names: given.iter().take(NAMES_MAX).map(name).collect(),
            ..Self::default()
        }
    }

    /// Returns the name of a select item as the client wrote it.
    pub(super) fn name_of(&self, title: &Title, shape: &str) -> String {
        let name = title.name(shape, self.wording.as_deref());
        if name.contains('?') || name != title.name(shape, None) {
            self.has_read_names.get_or_init(|| ());
        }
        name
    }

    /// Returns true if a parameter names `information_schema`. The plan then serves only these values, also if none does.
    pub(super) fn names_catalogue(&self) -> bool {
        self.has_read_names.get_or_init(|| ());
        (self.names.iter().flatten()).any(|it| names::same(it, "information_schema"))
    }

    /// False if the plan serves only these values.
    pub fn is_reusable(&self) -> bool {
        self.has_read_names.get().is_none() && self.authorship.is_none()
    }
}

/// The operands of a condition's ANDs, in their order.
pub fn conjuncts(condition: &Expr) -> Vec<&Expr> {
    let (mut open, mut all) = (vec![condition], Vec::new());
    while let Some(next) = open.pop() {
        match next {
            Expr::Nested(inner) => open.push(inner),
            Expr::BinaryOp {
                left,
                op: Op::And,
                right,
            } => open.extend([&**right, &**left]),
            other => all.push(other),
        }
    }
    all
}

/// Aliases, each with the tables that its rows are narrowed to.
type LookedUp = Vec<(String, Vec<String>)>;

impl Translator<'_> {
    /// See [`Scope::looked_up`](super::scope::Scope::looked_up).
    pub(super) fn looked_up(&self, select: &Select) -> LookedUp {
        let sources = select.from.iter().flat_map(|tables| {
            let joined = tables
                .joins
                .iter()
                .map(|join| (&join.relation, own_condition(&join.join_operator)));
            std::iter::once((&tables.relation, None)).chain(joined)
        });
        let sources = sources.filter_map(|(factor, on)| Some((listed_alias(factor)?, on)));
        let sources = Vec::from_iter(sources.take(SOURCES_MAX));
        let mut found = LookedUp::new();
        // Twice, because one may be compared with a later one.
        for (alias, on) in sources.iter().chain(&sources) {
            let mut conditions = select.selection.iter().chain(*on);
            if found.iter().all(|(known, _)| known != alias)
                && let Some(tables) =
                    conditions.find_map(|it| self.admitted(it, [alias, "TABLE_NAME"], &found))
            {
                found.push((alias.clone(), tables));
            }
        }
        found
    }

    /// The only values that a condition admits for a column, which is given with its table's alias.
    pub(super) fn admitted(
        &self,
        condition: &Expr,
        column: [&str; 2],
        known: &LookedUp,
    ) -> Option<Vec<String>> {
        let values = |other: &Expr| {
            let is_its = |alias: &str| {
                matches!(plain(other), Expr::CompoundIdentifier(_))
                    && is_column(other, [alias, column[1]])
            };
            match known.iter().find(|(alias, _)| is_its(alias)) {
                Some((_, tables)) => Some(tables.clone()),
                None => Some(vec![self.name_in(other)?]),
            }
        };
        conjuncts(condition).into_iter().find_map(|one| match one {
            Expr::BinaryOp {
                left,
                op: Op::Eq,
                right,
            } if is_column(left, column) => values(right),
            Expr::BinaryOp {
                left,
                op: Op::Eq,
                right,
            } if is_column(right, column) => values(left),
            Expr::In {
                expr,
                target: InTarget::List(list),
                negated: false,
                ..
            } if is_column(expr, column) => list.iter().map(|item| self.name_in(item)).collect(),
            _ => None,
        })
    }

    fn name_in(&self, constant: &Expr) -> Option<String> {
        let Expr::Value(literal) = plain(constant) else {
            return None;
        };
        let name = match &literal.value {
            Literal::SingleQuotedString(text) | Literal::DoubleQuotedString(text) => text,
            Literal::Placeholder(place) => {
                let lookups = self.statement.lookups?;
                lookups.has_read_names.get_or_init(|| ());
                lookups
                    .names
                    .get(place.strip_prefix('?')?.parse::<usize>().ok()?)?
                    .as_ref()?
            }
            _ => return None,
        };
        // The collation says whether a blank counts there.
        (!name.ends_with(' ')).then(|| name.clone())
    }
}

fn listed_alias(factor: &TableFactor) -> Option<String> {
    let TableFactor::Table { name, alias, .. } = factor else {
        return None;
    };
    let own = listed_name(name).filter(|own| is_by_table(own))?;
    Some(alias.as_ref().map_or(own, |alias| alias.name.value.clone()))
}

/// An ON without which no row of the joined table appears.
fn own_condition(join: &JoinOperator) -> Option<&Expr> {
    use JoinConstraint::On;
    use JoinOperator as J;
    match join {
        J::Join(On(on)) | J::Inner(On(on)) | J::Left(On(on)) | J::LeftOuter(On(on)) => Some(on),
        _ => None,
    }
}

/// A name without an alias is ambiguous, unless it means this column or one that USING has made equal to it.
fn is_column(expr: &Expr, [alias, column]: [&str; 2]) -> bool {
    match plain(expr) {
        Expr::Identifier(name) => names::same(&name.value, column),
        Expr::CompoundIdentifier(parts) => {
            matches!(&parts[..], [.., table, name] if names::same(&table.value, alias) && names::same(&name.value, column))
        }
        _ => false,
    }
}

fn plain(mut expr: &Expr) -> &Expr {
    while let Expr::Nested(inner) = expr {
        expr = inner;
    }
    expr
}
