//! An index or a generated column must give every node the same value for a row, at any time (ADR 436).
//!
//! The engine admits only functions of their arguments there, with two exceptions. A date function reads the clock or
//! the time zone for some arguments. And some functions tell JSON from text by a mark that a value has while it is
//! written, and loses when it is stored. The guards of this module fail a write in which either would count.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::calls::{call, is_among};
use super::generated::{generated_column, is_date_function, unconverted};
use super::object_traits::{Guards, Unsteady};
use super::schema_facts::{SchemaFacts, TableFacts, inputs, key};
use super::syntax::shorten;
use super::walk::{self, Reach};
use super::workarounds::parsed::expr_of;
use super::workarounds::{rare_forms, unchecked_rows};
use crate::builtins::FAIL;
use crate::error::{Error, Result};
use crate::names::{literal, quote};

/// `unless_among(value, words, message)` returns the value, or fails with the message if it is one of the words.
pub const UNLESS_AMONG: &str = "_tidegate_unless_among";

const CLOCK_WORDS: &str = "now subsec subsecond";
const ZONE_WORDS: &str = "localtime utc";

/// Says whether a date function reads this text as one of the words.
pub fn is_one_of(words: &str, text: &str) -> bool {
    is_among(words, text.split('\0').next().unwrap_or(text))
}

impl Guards {
    /// Notes the expressions of a CREATE INDEX.
    pub(super) fn note_index(&mut self, terms: &[SortedColumn], rows: Option<&Expr>) {
        for term in terms {
            self.binding_names.extend(inputs(&term.expr));
            self.note(&term.expr, rows, None);
        }
        if let Some(rows) = rows {
            self.binding_names.extend(inputs(rows));
            self.note(rows, None, None);
            self.names_the_time = walk::any(rows, Reach::Own, |it| {
                use Literal::{CurrentDate, CurrentTime, CurrentTimestamp};
                matches!(
                    it,
                    Expr::Literal(CurrentDate | CurrentTime | CurrentTimestamp)
                )
            });
        }
    }

    /// Notes the expression of a column, if it is generated.
    pub(super) fn note_column(&mut self, column: &ColumnDefinition) {
        for named in &column.constraints {
            if let ColumnConstraint::Generated { expr, .. } = &named.constraint {
                let type_name = column.col_type.as_ref().map_or("", |it| &it.name);
                self.note(unconverted(expr, type_name), None, Some(&column.col_name));
                let mut constraints = column.constraints.iter();
                if constraints.any(|it| {
                    matches!(
                        it.constraint,
                        ColumnConstraint::NotNull {
                            nullable: false,
                            ..
                        }
                    )
                }) {
                    self.binding_names.push(key(column.col_name.as_str()));
                }
            }
        }
    }

    fn note(&mut self, value: &Expr, rows: Option<&Expr>, column: Option<&Name>) {
        let is_suspect = |it: &Expr| matches!(it, Expr::FunctionCall { name, .. } if is_date_function(name) || reads_marks(name));
        if walk::any(value, Reach::Own, is_suspect) {
            self.unsteady.push(Unsteady {
                value: value.clone(),
                rows: rows.cloned(),
                column: column.map(|it| key(it.as_str())),
            });
        }
    }
}

impl SchemaFacts {
    /// Returns the conditions that each new version of a table's row must pass.
    pub(super) fn steady_guards(&self, name: &str) -> Vec<Expr> {
        let all = Vec::from_iter(self.guards_of(name).flat_map(|it| &it.unsteady));
        let Some(table) = all.first().and_then(|_| self.table(name)) else {
            return Vec::new();
        };
        // An UPDATE tests only the CHECKs that name a changed column, but a replica computes the whole row anew.
        let columns = Vec::from_iter(table.columns.iter().map(|it| quote(it))).join(", ");
        let always = |test| format!("CASE WHEN {test} THEN 1 ELSE 0 IN (rowid, {columns}) END");
        let of_clock = all.iter().filter_map(|it| it.clock_test()).map(always);
        let binding = self.binding_names(table);
        let of_marks = all.iter().filter_map(|it| {
            let is_binding = it.column.as_ref().is_none_or(|it| binding.contains(it));
            it.mark_test(table, is_binding || table.is_strict)
        });
        let tests = of_clock.chain(of_marks);
        tests.filter_map(|it| expr_of(&it).ok()).collect()
    }

    /// Returns the queries that must succeed after a CREATE INDEX or an ADD COLUMN on this table.
    pub fn queries_after(&self, statement: &Stmt, table: &str) -> Result<Vec<String>> {
        let new = Guards::of(statement);
        if new.names_the_time && tidegate_sql::markers::default(statement).is_none() {
            let message = "non-deterministic functions prohibited in partial index WHERE clauses";
            return Err(Error::sql(message.to_owned()));
        }
        // An earlier release may have admitted such a row to a generated column.
        let old = self.table(table).filter(|_| !new.binding_names.is_empty());
        let old = old.into_iter().flat_map(|it| &it.guards.unsteady);
        let tests = (new.unsteady.iter().chain(old)).filter_map(Unsteady::clock_test);
        let query = |test| format!("SELECT count({test}) FROM {} NOT INDEXED", quote(table));
        let of_type = self.type_test(statement, table);
        Ok(tests.chain(of_type).map(query).collect())
    }

    /// Returns a test of the type of a generated column that is added to a STRICT table, as a replica's INSERT makes it.
    fn type_test(&self, statement: &Stmt, table: &str) -> Option<String> {
        let column = generated_column(statement)?;
        let mut after = self.table(table)?.is_strict.then(|| self.clone())?;
        after.apply(statement);
        let arm = unchecked_rows::wrong_type(after.table(table)?, "", column)?;
        Some(format!("CASE {arm}END"))
    }

    /// Fails if an earlier release gave the table an index whose rows depend on the time.
    pub fn check_index_conditions(&self, table: &str) -> Result<()> {
        let mut indexes = self.named_indexes_of(table);
        match indexes.find(|(_, it)| it.guards.names_the_time && it.default.is_none()) {
            Some((name, _)) => Err(Error::sql(format!(
                "the condition of index {name} reads the clock, so replicas could not apply this write: drop the index"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the folded names on which a table's indexes and NOT NULL constraints depend.
    fn binding_names<'a>(&'a self, table: &'a TableFacts) -> BTreeSet<&'a String> {
        let named = self.guards_of(&table.name).flat_map(|it| &it.binding_names);
        let mut open = Vec::from_iter(named.chain(&table.unique_inputs));
        let mut found = BTreeSet::new();
        while let Some(name) = open.pop() {
            if found.insert(name) {
                let generated = table.generated.iter().filter(|it| it.name == *name);
                open.extend(generated.flat_map(|it| &it.inputs));
            }
        }
        found
    }
}

impl Unsteady {
    /// Returns a condition that is true or fails. It computes the whole value, so a call that a row skips does not count.
    fn clock_test(&self) -> Option<String> {
        let place = match self.column {
            Some(_) => "a generated column",
            None => "an index",
        };
        let mut value = self.value.clone();
        walk::each_mut(&mut value, Reach::Own, |it| guard_arguments(it, place));
        (value != self.value).then(|| format!("typeof({}) <> ''", self.computed(value)))
    }

    /// Returns a condition that fails if the stored row would give an error, or another value where the two must agree.
    fn mark_test(&self, table: &TableFacts, must_agree: bool) -> Option<String> {
        let (mut stored, mut marks) = (self.value.clone(), BTreeSet::new());
        walk::each_mut(&mut stored, Reach::Own, |part| {
            if matches!(&*part, Expr::FunctionCall { name, .. } if reads_marks(name)) {
                for operand in passed_on(part) {
                    unmark(operand, table, &mut marks);
                }
            }
        });
        marks.first()?;
        let message = literal(&format!(
            "the schema cannot compute {} correctly for this row: append || '' to the JSON that is written",
            shorten(&self.value.to_string())
        ));
        let otherwise = if must_agree {
            format!("{FAIL}({message})")
        } else {
            "1".to_owned()
        };
        Some(format!(
            "CASE WHEN NOT ({}) THEN 1 WHEN +({}) COLLATE BINARY IS +({}) THEN 1 ELSE {otherwise} END",
            Vec::from_iter(marks).join(" OR "),
            self.computed(self.value.clone()),
            self.computed(stored)
        ))
    }

    /// Spells a form of the value so that the engine takes no part of it from an index entry of the old row.
    fn computed(&self, mut value: Expr) -> Expr {
        use Operator::{ArrowRight, ArrowRightShift, Concat};
        if let Some(rows) = &self.rows {
            value = Expr::Case {
                base: None,
                when_then_pairs: vec![(rows.clone().into(), value.into())],
                else_expr: None,
            };
        }
        walk::each_mut(&mut value, Reach::Own, |part| {
            // A generated column has our arrows, and an index has the engine's.
            if self.column.is_some() && matches!(part, Expr::Binary(..)) {
                rare_forms::mend(part);
            }
            let operand = match &mut *part {
                Expr::Binary(it, ArrowRight | ArrowRightShift | Concat, _) => Some(&mut **it),
                other => passed_on(other).into_iter().next(),
            };
            if let Some(operand) = operand {
                let inner = Expr::Parenthesized(vec![std::mem::take(operand).into()]);
                *operand = Expr::unary(UnaryOperator::Positive, inner);
            }
        });
        value
    }
}

/// Makes a call of a date function fail where it would read the clock or the time zone.
fn guard_arguments(expr: &mut Expr, place: &str) {
    let Expr::FunctionCall { name, args, .. } = expr else {
        return;
    };
    let function = key(name.as_str());
    let times = match function.as_str() {
        _ if !is_date_function(name) => return,
        "strftime" => 1..2,
        "timediff" => 0..2,
        _ => 0..1,
    };
    let message = format!("non-deterministic use of {function}() in {place}");
    let string = |text: &str| Expr::Literal(Literal::String(literal(text)));
    for (at, arg) in args.iter_mut().enumerate().skip(times.start) {
        let words = if at < times.end {
            CLOCK_WORDS
        } else {
            ZONE_WORDS
        };
        if !matches!(&**arg, Expr::Literal(Literal::String(it)) if !is_one_of(words, it.trim_matches('\'')))
        {
            let value = std::mem::take(&mut **arg);
            **arg = call(UNLESS_AMONG, [value, string(words), string(&message)]);
        }
    }
}

/// Says whether a function tells JSON from text.
fn reads_marks(function: &Name) -> bool {
    match function.as_str().split_once('_') {
        Some((family, word)) => {
            is_among("json jsonb", family)
                && is_among("array insert object quote replace set", word)
        }
        None => is_among("subtype", function.as_str()),
    }
}

/// Removes the mark of each stored column that can be the value of an expression, and collects a test of that mark.
fn unmark(expr: &mut Expr, table: &TableFacts, marks: &mut BTreeSet<String>) {
    match expr {
        Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name) => {
            let name = key(name.as_str());
            let generated = table.generated.iter().find(|it| it.name == name);
            if let Some(value) = generated.and_then(|it| it.value.clone()) {
                *expr = Expr::Parenthesized(vec![value]);
                unmark(expr, table, marks);
            } else if let Ok(plain) =
                expr_of(&format!("iif(subtype({expr}), {expr} || '', {expr})"))
            {
                marks.insert(format!("subtype({expr})"));
                *expr = plain;
            }
        }
        // Such a call has a test of its own.
        Expr::FunctionCall { name, .. } if reads_marks(name) => {}
        Expr::Collate(inner, _) | Expr::Unary(_, inner) => unmark(inner, table, marks),
        Expr::Parenthesized(parts) => parts.iter_mut().for_each(|it| unmark(it, table, marks)),
        _ => passed_on(expr)
            .into_iter()
            .for_each(|it| unmark(it, table, marks)),
    }
}

/// Returns the operands of a call, a CAST or a CASE that can become its value.
fn passed_on(expr: &mut Expr) -> Vec<&mut Expr> {
    match expr {
        Expr::FunctionCall { args, .. } => args.iter_mut().map(|it| &mut **it).collect(),
        Expr::Cast { expr: operand, .. } => vec![&mut **operand],
        Expr::Case {
            when_then_pairs,
            else_expr,
            ..
        } => {
            let results = when_then_pairs.iter_mut().map(|(_, then)| &mut **then);
            results.chain(else_expr.as_deref_mut()).collect()
        }
        _ => Vec::new(),
    }
}
