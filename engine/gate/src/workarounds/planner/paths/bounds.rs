//! What a term lets an index search.

use turso_parser::ast::*;

use super::lists::{self, List};
use super::prefixes::{self, Prefix};
use crate::error::Result;
use crate::index_shapes::{Key, Part, keyed_column};
use crate::types::{Affinity, Collation, ColumnType};
use crate::walk::{self, Visitor};
use crate::workarounds::forms::{bare, is_column};
use crate::workarounds::planner::terms::{
    Own, calls_volatile, contains, is_subquery, operands, unbracketed,
};
use crate::workarounds::scope::{self, InScope, Scope};

/// An OR with more alternatives is not looked into, unless it is a list.
const ALTERNATIVES_MAX: usize = 64;

/// A set of the sources of one FROM clause.
pub(super) type Sources = u32;

pub(super) const fn bit(source: usize) -> Sources {
    1 << source
}

/// A way in which a term confines the rows of one source.
pub(super) struct Bound {
    /// The number of the term.
    pub term: usize,
    pub source: usize,
    /// Only a list can have several, and alternatives have none.
    pub keys: Vec<Key>,
    pub test: Test,
    /// These sources give its values.
    pub needs: Sources,
    /// It is an equality with a value from another source, or from an outer query.
    pub is_link: bool,
    /// Whether the value is the right side, if it is a column of another source whose type decides nothing.
    pub plain_value: Option<bool>,
}

pub(super) enum Test {
    /// The text is that of the value, if that can be computed twice.
    Equal(Option<String>),
    /// `IS`, which also finds NULL. It is true if that is all that it finds.
    Is(bool),
    Above,
    Below,
    Prefix(Prefix),
    List(List),
    /// The bounds of each operand of an OR.
    Alternatives(Vec<Vec<Bound>>),
}

/// A column of a table of the innermost FROM clause, or its key.
#[derive(Clone, PartialEq)]
pub(super) struct Operand {
    pub source: usize,
    pub part: Part,
    pub kind: ColumnType,
    pub own: Own,
}

/// The FROM clauses whose columns an expression reads.
#[derive(Default)]
pub(super) struct Reach {
    pub sources: Sources,
    pub is_outer: bool,
}

impl Bound {
    pub fn rejects_null(&self) -> bool {
        !matches!(self.test, Test::Is(_) | Test::Alternatives(_))
    }

    /// The engine runs the subquery of an IN once, but would run a joined one for each row of an outer query.
    pub fn forget_subquery(&mut self) {
        if let Test::List(list) = &mut self.test
            && list.is_subquery
        {
            list.query = None;
        }
    }
}

impl Operand {
    /// The engine searches by no column that stands in brackets.
    pub fn of(expr: &Expr, scope: &Scope<'_>) -> Option<Self> {
        let keyed = keyed_column(expr);
        let column = Some(keyed.map_or(expr, |(column, _)| column)).filter(|it| is_column(it))?;
        let own = Own::of(column, scope)?;
        let table = scope.facts.table(own.table.as_deref()?)?;
        Some(Self {
            source: own.source,
            part: Part::new(table, &own.name, keyed.map(|(_, mark)| mark.to_string())),
            kind: keyed.map_or(own.kind, |_| ColumnType::default()),
            own,
        })
    }

    pub fn key(&self) -> Key {
        Key {
            part: self.part.clone(),
            collation: self.kind.collation,
        }
    }

    /// Returns false if a comparison with such a value converts the column, so that its index does not serve.
    pub fn takes(&self, value: Affinity) -> bool {
        match self.kind.affinity {
            Affinity::Number => true,
            Affinity::None => matches!(value, Affinity::None | Affinity::Blob),
            Affinity::Text | Affinity::Blob => value != Affinity::Number,
        }
    }
}

pub(super) fn of_term(term: &Expr, number: usize, scope: &mut Scope<'_>) -> Vec<Bound> {
    let mut finder = Finder {
        term: number,
        scope,
        found: Vec::new(),
    };
    finder.term(unbracketed(term));
    finder.found
}

struct Finder<'a, 'f> {
    term: usize,
    scope: &'a mut Scope<'f>,
    found: Vec<Bound>,
}

impl Finder<'_, '_> {
    fn term(&mut self, term: &Expr) {
        if let Some((operands, list, needs)) = lists::of_term(term, self.scope) {
            let keys = operands.iter().map(Operand::key).collect();
            return self.add(operands[0].source, keys, Test::List(list), needs);
        }
        match term {
            Expr::Binary(_, Operator::Or, _) => self.alternatives(term),
            Expr::Binary(left, operator, right) => self.comparison(left, *operator, right),
            Expr::Between {
                lhs,
                not: false,
                start,
                end,
            } => {
                self.comparison(lhs, Operator::GreaterEquals, start);
                self.comparison(lhs, Operator::LessEquals, end);
            }
            _ => {
                if let Some((source, key, prefix)) = prefixes::of_term(term, self.scope) {
                    self.add(source, vec![key], Test::Prefix(prefix), 0);
                }
            }
        }
    }

    fn comparison(&mut self, left: &Expr, operator: Operator, right: &Expr) {
        for (column, value, is_left) in [(left, right, true), (right, left, false)] {
            let Some(operand) = Operand::of(column, self.scope) else {
                continue;
            };
            let test = match (operator, bare(value)) {
                (Operator::Equals, _) => {
                    let is_repeatable =
                        !contains(value, |it| is_subquery(it) || calls_volatile(it));
                    Test::Equal(is_repeatable.then(|| value.to_string()))
                }
                (Operator::Is, Expr::Literal(Literal::True | Literal::False)) => continue,
                (Operator::Is, value) => Test::Is(*value == Expr::Literal(Literal::Null)),
                (Operator::Greater | Operator::GreaterEquals, _) if is_left => Test::Above,
                (Operator::Less | Operator::LessEquals, _) if !is_left => Test::Above,
                (
                    Operator::Greater
                    | Operator::GreaterEquals
                    | Operator::Less
                    | Operator::LessEquals,
                    _,
                ) => Test::Below,
                _ => continue,
            };
            let kind = self.scope.kind_of(value);
            // A COLLATE decides, and otherwise the first of the sides that is a column.
            let value_decides = contains(value, |it| matches!(it, Expr::Collate(..)))
                || (!is_left || operand.part.mark.is_some()) && is_column(bare(value));
            let key = Key {
                collation: match value_decides && operand.part != Part::ROW_ID {
                    true => kind.collation,
                    false => operand.kind.collation,
                },
                part: operand.part.clone(),
            };
            if let Some(reach) = reach_of(value, self.scope)
                && operand.takes(kind.affinity)
                && key.collation != Collation::Other
            {
                let (is_equal, count) = (operator == Operator::Equals, self.found.len());
                let is_plain =
                    is_column(value) && (operand.kind == kind || operand.part == Part::ROW_ID);
                self.add(operand.source, vec![key], test, reach.sources);
                if let Some(bound) = self.found.get_mut(count).filter(|_| is_equal) {
                    bound.is_link = reach.sources != 0 || reach.is_outer;
                    bound.plain_value = (is_plain && reach.sources != 0).then_some(is_left);
                }
            }
        }
    }

    fn alternatives(&mut self, term: &Expr) {
        let alternatives = operands(term, Operator::Or);
        let Some(reach) =
            reach_of(term, self.scope).filter(|_| alternatives.len() <= ALTERNATIVES_MAX)
        else {
            return;
        };
        let mut all = Vec::from_iter(alternatives.into_iter().map(|alternative| {
            let terms = operands(alternative, Operator::And).into_iter();
            Vec::from_iter(terms.flat_map(|it| of_term(it, self.term, self.scope)))
        }));
        for source in (0..self.scope.sources().len()).filter(|it| reach.sources & bit(*it) != 0) {
            let is_searched =
                |it: &mut Bound| it.source == source && !matches!(it.test, Test::Prefix(_));
            let own = Vec::from_iter(
                all.iter_mut()
                    .map(|it| Vec::from_iter(it.extract_if(.., is_searched))),
            );
            if own.iter().all(|it| !it.is_empty()) {
                self.add(
                    source,
                    Vec::new(),
                    Test::Alternatives(own),
                    reach.sources & !bit(source),
                );
            }
        }
    }

    fn add(&mut self, source: usize, keys: Vec<Key>, test: Test, needs: Sources) {
        if needs & bit(source) == 0 {
            self.found.push(Bound {
                term: self.term,
                source,
                keys,
                test,
                needs,
                is_link: false,
                plain_value: None,
            });
        }
    }
}

/// Returns `None` if a name may be a column of a source whose columns are not known.
pub(super) fn reach_of(expr: &Expr, scope: &mut Scope<'_>) -> Option<Reach> {
    let mut search = Search {
        depth: scope.depth(),
        scope,
        reach: Some(Reach::default()),
    };
    if contains(expr, is_subquery) {
        walk::expr(&mut expr.clone(), &mut search).ok()?;
    } else {
        walk::each(expr, walk::Reach::Own, |it| search.note(it));
    }
    search.reach
}

struct Search<'a, 'f> {
    scope: &'a mut Scope<'f>,
    depth: usize,
    reach: Option<Reach>,
}

impl Search<'_, '_> {
    fn note(&mut self, expr: &Expr) {
        let Some(reach) = self.reach.as_mut().filter(|_| is_column(expr)) else {
            return;
        };
        match self.scope.column(expr) {
            Some(found) if found.frame + 1 == self.depth => reach.sources |= bit(found.source),
            Some(found) => reach.is_outer |= found.frame < self.depth,
            None if (0..self.scope.depth()).any(|frame| self.scope.has_unknown(frame)) => {
                self.reach = None
            }
            None => {}
        }
    }
}

impl Visitor for Search<'_, '_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.note(expr);
        Ok(())
    }

    fn select(&mut self, query: &mut Select) -> Result<()> {
        scope::select(query, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.scope)
    }
}

impl<'f> InScope<'f> for Search<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }
}
