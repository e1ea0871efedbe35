//! UNION, EXCEPT and INTERSECT.

use sqlparser::ast::{Expr, OrderBy, SetExpr, SetOperator, SetQuantifier};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{Content, MysqlError};
use tidegate_sql::names;

use super::Translator;
use super::aggregates::is_descending;
use super::budget::EXPRESSION;
use super::convert::Purpose;
use super::order::order_terms;
use super::scope::{Naming, Scope};
use super::select::Reader;
use super::site::QuerySite;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Output, Shape, Typed};
use super::value_type::{Collation, Type};

impl Translator<'_> {
    pub(super) fn set(&mut self, body: &SetExpr) -> Result<(Sql, Vec<Output>), MysqlError> {
        // The tree leans to the left, and may do so hundreds of times.
        let mut others = Vec::new();
        let is_recursive = self.query.is_recursive;
        let bare = |part| {
            if is_recursive {
                without_parentheses(part)
            } else {
                part
            }
        };
        let mut first = bare(body);
        while let SetExpr::SetOperation {
            left,
            op,
            set_quantifier,
            right,
        } = first
        {
            others.push((word_of(op, set_quantifier)?, bare(right)));
            first = bare(left);
        }
        let is_distinct = others.iter().any(|(word, _)| *word != "UNION ALL");
        let site = QuerySite {
            is_recursive_set: self.query.is_recursive_set || self.query.is_recursive && is_distinct,
            ..self.query
        };
        others.reverse();
        self.in_query(site, |this| this.set_of_parts(first, &others))
    }

    fn set_of_parts(
        &mut self,
        first: &SetExpr,
        others: &[(&'static str, &SetExpr)],
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        let (mut sql, mut outputs) = match first {
            SetExpr::Select(select) => self.select(select, None, Reader::QUERY)?,
            SetExpr::Query(query) => {
                // SQLite has no brackets here, and its parts no ORDER BY of their own.
                let (sql, outputs) = self.query(query, true)?;
                (compose("SELECT * FROM ({sql})", &[&sql]), outputs)
            }
            _ => return Err(MysqlError::unsupported("this form of SELECT")),
        };
        let parts = others
            .iter()
            .map(|(_, other)| self.later_part(other, outputs.len()));
        let parts: Vec<_> = parts.collect::<Result<_, _>>()?;
        let whole = Vec::from_iter(outputs.iter().enumerate().map(|(at, (_, first))| {
            let later = parts.iter().map(|(_, values)| &values[at].1.ty);
            Type::merged(std::iter::once(&first.ty).chain(later))
        }));
        for (at, (&(word, _), (right, values))) in others.iter().zip(parts).enumerate() {
            let both = outputs.iter().zip(&values).map(|((name, a), (_, b))| {
                (
                    name.clone(),
                    Typed {
                        content: (is_plain(a) && is_plain(b)).then_some(Content::Plain),
                        ..Typed::of("", Type::merged([&a.ty, &b.ty]))
                    },
                )
            });
            let both: Vec<Output> = both.collect();
            self.spend(both.iter().map(|(name, _)| EXPRESSION + name.len()).sum())?;
            let left = self.converted(sql, &outputs, &both, true)?;
            let right = self.converted(right, &values, &both, false)?;
            let mut later = others[at + 1..].iter().map(|(word, _)| *word);
            let is_repeated = later.find(|word| *word != "UNION ALL") == Some("UNION");
            sql = self.combined(left, word, &right, &collated_as(&both, &whole), is_repeated)?;
            outputs = both;
        }
        Ok((sql, outputs))
    }

    /// Translates a part behind the first, which has `width` columns.
    fn later_part(
        &mut self,
        part: &SetExpr,
        width: usize,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        let (mut sql, values) = self.naming(Naming::Unseen, |this| this.set(part))?;
        if matches!(part, SetExpr::SetOperation { .. }) {
            // INTERSECT binds more tightly than UNION, which it does not in SQLite.
            sql = compose("SELECT * FROM ({sql})", &[&sql]);
        }
        if values.len() != width {
            let message = "The used SELECT statements have a different number of columns";
            return Err(MysqlError::of(
                errors::WRONG_NUMBER_OF_COLUMNS_IN_SELECT,
                message,
            ));
        }
        Ok((sql, values))
    }

    /// `left word right`. The engine's own operators take texts for equal that differ behind a NUL, and tell an
    /// instant with its fraction from the same without. `is_repeated` says that a later UNION sees these rows too.
    fn combined(
        &self,
        left: Sql,
        word: &str,
        right: &Sql,
        outputs: &[Output],
        is_repeated: bool,
    ) -> Result<Sql, MysqlError> {
        let columns = outputs.iter().enumerate().map(|(at, (_, typed))| Typed {
            sql: column_at(at),
            ..typed.clone()
        });
        let columns: Vec<Typed> = columns.collect();
        let has_fraction = |typed: &Typed| typed.class == Class::Moment && typed.kind.decimals > 0;
        // Of texts that differ in case or trailing spaces, the engine's UNION keeps the last, and MySQL's the first.
        let has_spellings =
            |typed: &Typed| typed.class == Class::Text && (!typed.is_binary() || typed.trims());
        let is_exact =
            |typed: &Typed| !typed.needs_folding() && !has_spellings(typed) && !has_fraction(typed);
        let needs_keys = columns.iter().any(|it| self.needs_key(it));
        // The engine's UNION sorts its rows, and MySQL's returns them as it finds them.
        let may_sort = word != "UNION" || self.query.is_unordered;
        if word == "UNION ALL"
            || self.query.is_recursive
            || (may_sort && !needs_keys && columns.iter().all(is_exact))
        {
            return Ok(left + compose(" {word} {right}", &[&word, &right]));
        }
        // A column that is sought among constants compares them by its own collation, under which they may differ.
        let is_sought = self.query.is_searched
            && columns
                .iter()
                .any(|it| self.implied_collation(it).is_some());
        if word == "UNION" && (is_repeated || is_sought) {
            return Ok(left + compose(" UNION ALL {right}", &[&right]));
        }
        self.spend(left.len() + right.len())?;
        if needs_keys {
            return Ok(self.combined_by_keys(&left, word, right, outputs));
        }
        let values = columns.iter().map(|column| match has_fraction(column) {
            true => compose(
                "mysql_moment({name}, {}) AS {name}",
                &[&column.sql, &column.kind.decimals.min(6)],
            ),
            false => compose("{} AS {}", &[&column.collated(), &column.sql]),
        });
        let folded = columns.iter().filter(|column| column.needs_folding());
        let keys = Vec::from_iter(values.chain(folded.map(Typed::folded))).joined(", ");
        let rows = |sql: &Sql| numbered(sql, columns.len());
        let sql = match word {
            "UNION" => {
                let all = rows(&compose("{left} UNION ALL {right}", &[&left, &right]));
                compose("SELECT DISTINCT {keys} FROM ({all})", &[&keys, &all])
            }
            _ => compose(
                "SELECT {keys} FROM ({}) {word} SELECT {keys} FROM ({})",
                &[&keys, &rows(&left), &word, &rows(right)],
            ),
        };
        Ok(named_again(&sql, outputs, &[]))
    }

    /// One side with the datetimes of both. The left one also gives the engine the collation of both.
    fn converted(
        &mut self,
        sql: Sql,
        own: &[Output],
        both: &[Output],
        is_left: bool,
    ) -> Result<Sql, MysqlError> {
        let changes = own
            .iter()
            .zip(both)
            .enumerate()
            .map(|(at, ((_, own), (_, both)))| {
                let column = Typed::of(column_at(at), own.computed());
                let counts_case = both.is_binary()
                    && (own.class == Class::Text && !own.is_binary()
                        || own.trims() != both.trims());
                // Parts that are merged already have no text.
                let is_stored_year = !own.is_loose_year() && (own.is_year() || own.sql.is_empty());
                let value = match both.class {
                    Class::Moment | Class::Time => self.convert(&column, both, Purpose::Merge),
                    Class::Text | Class::Bytes if own.class.is_number() => {
                        self.convert(&column, both, Purpose::Merge) + both.clause()
                    }
                    _ if own.is_short_year() && both.class.is_number() && !both.is_loose_year() => {
                        match both.kind.wire == own.kind.wire {
                            true if is_stored_year => return None,
                            true => column.full_year(),
                            false => column.number(),
                        }
                    }
                    Class::Double
                        if own.may_be_digits()
                            || (own.class != Class::Double
                                && own.class.is_number()
                                && own.whole_digits() > 15) =>
                    {
                        self.convert(&column, both, Purpose::Merge)
                    }
                    // A quotient is rounded to the scale of the result. Parts that are merged already have no text.
                    Class::Decimal
                        if own.may_be_digits()
                            && own.shape == Shape::Made
                            && !own.sql.is_empty()
                            && !self.query.is_recursive =>
                    {
                        Typed::wide(column_at(at), both.scale()).exact().sql
                    }
                    _ if is_left && counts_case => column.sql.clone() + both.clause(),
                    _ => return None,
                };
                (value != column.sql).then_some(value)
            });
        let changes: Vec<Option<Sql>> = changes.collect();
        if changes.iter().all(Option::is_none) {
            return Ok(sql);
        }
        self.spend(sql.len())?;
        Ok(named_again(&numbered(&sql, own.len()), own, &changes))
    }

    /// ORDER BY behind a UNION.
    pub(super) fn ordered_set(
        &mut self,
        sql: Sql,
        order: &OrderBy,
        outputs: &[Output],
    ) -> Result<Sql, MysqlError> {
        let mut terms = Vec::new();
        for term in order_terms(order)? {
            self.spend(EXPRESSION + outputs.len())?;
            let at = match &term.expr {
                Expr::Identifier(name) => outputs
                    .iter()
                    .position(|(known, _)| names::same(&name.value, known)),
                other => Self::constant_number(other)
                    .and_then(|at| usize::try_from(at).ok()?.checked_sub(1)),
            };
            let Some(at) = at.filter(|at| {
                outputs
                    .get(*at)
                    .is_some_and(|(_, it)| it.class != Class::Json)
            }) else {
                return self.ordered_by_expressions(&sql, order, outputs);
            };
            terms.push((at, if is_descending(term) { " DESC" } else { "" }));
        }
        // The engine sorts a set by its columns only, and these are not in order as they are.
        let needs_keys = terms.iter().map(|(at, _)| &outputs[*at].1).any(|typed| {
            matches!(typed.class, Class::Bytes | Class::Time)
                || ((typed.needs_folding()
                    || typed.mark().is_some()
                    || self.needs_key(typed)
                    || self.sorted_mark(typed).is_some())
                    && !self.query.is_recursive)
        });
        let terms = terms.iter().map(|(at, way)| {
            let output = &outputs[*at].1;
            let column = compose("\"_\".{}", &[&column_at(*at)]);
            match needs_keys {
                true => self.sort_key(&Typed::of(column, output.computed())) + *way,
                false => compose("{}{way}", &[&(at + 1), &way]),
            }
        });
        let terms = terms.collect::<Vec<_>>().joined(", ");
        let sql = match needs_keys {
            true => named_again(&numbered(&sql, outputs.len()), outputs, &[]),
            false => sql,
        };
        Ok(compose("{sql} ORDER BY {terms}", &[&sql, &terms]))
    }

    /// The expressions see the result's columns.
    fn ordered_by_expressions(
        &mut self,
        sql: &Sql,
        order: &OrderBy,
        outputs: &[Output],
    ) -> Result<Sql, MysqlError> {
        let columns = outputs.iter().enumerate().map(|(at, (name, typed))| {
            let column = compose("\"_\".{}", &[&column_at(at)]);
            (name.clone(), Typed::of(column, typed.computed()))
        });
        let aliases = Vec::from_iter(columns);
        self.scopes.push(Scope {
            aliases: aliases.clone(),
            uses_aliases: true,
            ..Scope::default()
        });
        let terms = self.order_by(order, &aliases);
        self.scopes.pop();
        let terms = terms?;
        if terms
            .iter()
            .any(|(term, _)| term.aggregate || term.sql.has(Trait::Query))
        {
            return Err(MysqlError::unsupported(
                "ORDER BY an aggregate or a subquery behind UNION",
            ));
        }
        Ok(named_again(&numbered(sql, outputs.len()), outputs, &[]) + self.order_clause(&terms).0)
    }
}

/// Parentheses stay only around a query with clauses of its own: a recursive part must not become a subquery.
pub(super) fn without_parentheses(mut part: &SetExpr) -> &SetExpr {
    while let SetExpr::Query(query) = part
        && query.with.is_none()
        && query.order_by.is_none()
        && query.limit_clause.is_none()
        && query.fetch.is_none()
    {
        part = &query.body;
    }
    part
}

/// Returns the columns of the first parts of a set under the collations of the `whole`, by which MySQL merges their rows.
fn collated_as(outputs: &[Output], whole: &[Type]) -> Vec<Output> {
    let mut outputs = outputs.to_vec();
    for ((_, own), whole) in outputs.iter_mut().zip(whole) {
        if own.class == Class::Text && whole.class == Class::Text && !own.is_binary() {
            // The engine has no binary collation for these rows yet, so they need the key that its name implies.
            own.collation = match whole.collation {
                Collation::Binary => Collation::Nocase,
                other => other,
            };
            own.derivation = whole.derivation.clone();
        }
    }
    outputs
}

/// True for a value whose text is known to be UTF-8 without NUL.
fn is_plain(typed: &Typed) -> bool {
    !typed.is_string() || typed.content == Some(Content::Plain)
}

fn word_of(op: &SetOperator, quantifier: &SetQuantifier) -> Result<&'static str, MysqlError> {
    let is_distinct = matches!(quantifier, SetQuantifier::None | SetQuantifier::Distinct);
    Ok(match op {
        SetOperator::Union if *quantifier == SetQuantifier::All => "UNION ALL",
        SetOperator::Union if is_distinct => "UNION",
        SetOperator::Except if is_distinct => "EXCEPT",
        SetOperator::Intersect if is_distinct => "INTERSECT",
        _ => return Err(MysqlError::unsupported("this set operation")),
    })
}

/// A name for the column at this place: those of a select list need not differ.
pub fn column_at(at: usize) -> Sql {
    Sql::column("", &format!("_{at}"))
}

/// A query with the names of [`column_at`].
pub fn numbered(sql: &Sql, count: usize) -> Sql {
    let columns: Vec<Sql> = (0..count).map(column_at).collect();
    with_columns(sql, &columns.joined(", "))
}

/// Returns a query under this list of column names.
pub(super) fn with_columns(sql: &Sql, columns: &Sql) -> Sql {
    // The statement gate counts the readers of a WITH table by its name, so nested ones need different names.
    compose(
        "WITH \"_{name}\"({}) AS ({sql}) SELECT * FROM \"_{name}\" AS \"_\"",
        &[&sql.len(), columns, sql],
    )
}

/// A query of `count` columns with more behind them, which are computed from [`column_at`].
pub(super) fn with_further_columns(sql: Sql, count: usize, further: &[Sql]) -> Sql {
    match further.is_empty() {
        true => sql,
        false => compose(
            "SELECT *, {} FROM ({})",
            &[&further.joined(", "), &numbered(&sql, count)],
        ),
    }
}

/// A query with the names of [`column_at`], under those of its outputs; `changes` are values to give instead.
pub(super) fn named_again(sql: &Sql, outputs: &[Output], changes: &[Option<Sql>]) -> Sql {
    let items = outputs.iter().enumerate().map(|(at, (name, _))| {
        let value = changes
            .get(at)
            .cloned()
            .flatten()
            .unwrap_or_else(|| column_at(at));
        compose("{value} AS {}", &[&value, &names::quote(name)])
    });
    compose(
        "SELECT {} FROM ({sql}) AS \"_\"",
        &[&items.collect::<Vec<_>>().joined(", "), &sql],
    )
}
