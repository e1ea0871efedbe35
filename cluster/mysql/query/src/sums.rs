//! SUM, AVG and the other aggregates that compute with numbers.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_functions::DoubleSum;
use tidegate_mysql_functions::running_sums::HASH_MASK;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_values::numbers;
use tidegate_mysql_values::numbers::operation;

use super::Translator;
use super::arithmetic::{FREE, QUOTIENT_DIGITS};
use super::precision::{COUNT_DIGITS, INT_DIGITS};
use super::scope::GroupPlan;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::Typed;

/// The digits that `mysql_decimal_word` gives.
const WORD_DIGITS: u8 = 9;

/// Writes an aggregate of the engine over the rows of the call.
type Of<'o> = &'o dyn Fn(&str, Sql) -> Sql;

/// The window of a call.
pub(super) struct Window {
    /// ` OVER (…)`
    pub clause: Sql,
    pub partition: Vec<Sql>,
    /// Rows leave its frame.
    pub slides: bool,
}

impl Translator<'_> {
    /// SUM or AVG.
    pub(super) fn summed(
        &self,
        name: &str,
        arg: &Typed,
        window: Option<&Window>,
        of: Of<'_>,
    ) -> Typed {
        let is_window = window.is_some();
        let (arg, is_mean) = (self.numeric(arg), name == "avg");
        if let Some((only, scale)) = self.opened(&[&arg], is_mean.then_some(&Op::Divide)) {
            return self.reopened(self.summed(name, &only[0], window, of), scale);
        }
        let scale = arg.kind.decimals + if is_mean { QUOTIENT_DIGITS } else { 0 };
        if !matches!(arg.class, Class::Integer | Class::Decimal) {
            // The engine's own sum compensates for rounding, which MySQL's does not.
            let sql = match window {
                _ if self.site.is_in_schema => of(name, arg.operand()),
                // DISTINCT must see only doubles, and one zero.
                None => of(
                    DoubleSum::NAMES[usize::from(is_mean)],
                    arg.number() + " + 0.0",
                ),
                Some(window) if self.site.is_write => {
                    self.doubles_of_window(&arg, is_mean, window, of)
                }
                Some(_) => of(name, arg.operand()),
            };
            return Typed::new(sql, Class::Double).with_decimals(scale.min(FREE));
        }
        let in_engine =
            |name| Typed::new(of(name, arg.number()), Class::Decimal).with_decimals(scale.min(30));
        // The engine's sum of integers is exact, and these overflow it only after billions of rows.
        let is_small = arg.class == Class::Integer && arg.whole_digits() <= INT_DIGITS;
        let is_in_table = self.group_plan() == GroupPlan::InTable
            && !self.site.is_in_schema
            && !arg.has_own_scale;
        let least_scale = if is_in_table {
            arg.scale()
        } else {
            arg.least_scale()
        };
        let sum = match is_window {
            _ if self.site.is_in_schema => None,
            _ if is_small => is_mean.then(|| in_engine("sum").sql),
            true => self.sum_of_window(&arg, of),
            false if is_in_table && let Some(digits) = arg.quotient_digits() => Some(of(
                "mysql_sum",
                compose("({}) || '~{}'", &[digits, &arg.scale()]),
            )),
            false => Some(of("mysql_sum", arg.with_all_digits())),
        };
        let digits = |sum, sign, by| {
            Typed::of_digits(
                operation(&sum, least_scale, sign, &by, 0).marked(Trait::Wide),
                scale.min(30),
            )
        };
        let made = match sum {
            None if is_mean || is_small => in_engine(name),
            None => in_engine(name).exact(),
            Some(sum) if is_mean => digits(sum, "/", of("count", arg.with_all_digits())),
            Some(sum) if self.site.is_write => {
                let scaled = digits(sum.clone(), "same", Sql::number(0));
                match !is_window && arg.is_repeatable() {
                    true => self.bare_if_cancelled(&sum, scaled),
                    false => scaled,
                }
            }
            Some(sum) => Typed::wide(compose("mysql_wide({})", &[&sum]), scale),
        };
        made.with_magnitude(arg.whole_digits() + if is_mean { 0 } else { COUNT_DIGITS })
    }

    /// See [`tidegate_mysql_functions::running_sums`]. A frame that slides is added anew for each row, as in MySQL.
    fn doubles_of_window(&self, arg: &Typed, is_mean: bool, window: &Window, of: Of<'_>) -> Sql {
        let (term, is_mean) = (arg.number(), u8::from(is_mean));
        if term.has(Trait::Random) || window.clause.has(Trait::Random) {
            return of(["sum", "avg"][usize::from(is_mean)], term);
        }
        // A list would grow with each row of the outer query.
        let is_correlated =
            (self.scopes.last()).is_some_and(|own| own.outer_reads != self.outer_reads());
        // The engine must compute the term once for each row, and takes no subquery as an argument.
        let cannot_list = arg.is_constant()
            || [&term, &window.clause]
                .iter()
                .any(|sql| sql.has(Trait::Query) || sql.has(Trait::Effect));
        if window.slides || is_correlated || cannot_list {
            let terms = of("group_concat", compose("mysql_text({})", &[&term]));
            return compose("mysql_window_sum({}, {})", &[&is_mean, &terms]);
        }
        let lists = &self.statement.term_lists;
        let list = lists.replace(lists.get() + 1);
        let row = [&[term], &window.partition[..]].concat().joined(", ");
        let hash = compose("mysql_window_hash({})", &[&row]);
        let hashes = of("sum", compose("{} & {}", &[&hash, &HASH_MASK]));
        compose(
            "mysql_window_sum({is_mean}, {list}, first_value({hash}){over}, {hashes}, count(*){over}, \
             json_group_array(mysql_window_term({list}, {row})) FILTER (WHERE 0){over})",
            &[&is_mean, &list, &hash, &window.clause, &hashes, &row],
        )
    }

    /// How many names have meant something of the queries around this one.
    pub(super) fn outer_reads(&self) -> usize {
        self.scopes.iter().rev().skip(1).map(|it| it.reads).sum()
    }

    /// A text column gets `0` for terms that cancel. Groups keep their scale, as where MySQL sums them in a table.
    fn bare_if_cancelled(&self, sum: &Sql, scaled: Typed) -> Typed {
        if self.scopes.last().is_none_or(|scope| scope.has_group_by) {
            return scaled;
        }
        let choice = "CASE typeof({}) WHEN 'integer' THEN '0' ELSE {} END";
        let digits = compose(choice, &[sum, &scaled.as_digits()]);
        Typed::of_digits(digits.marked(Trait::Wide), scaled.scale())
    }

    /// The engine runs no aggregate of ours over a window, so it sums each nine digits as an integer.
    fn sum_of_window(&self, arg: &Typed, of: Of<'_>) -> Option<Sql> {
        if self.site.is_in_schema {
            return None;
        }
        if !arg.is_repeatable() {
            let terms = of("group_concat", arg.text());
            return Some(compose("mysql_decimal_sum({})", &[&terms]));
        }
        let (value, scale) = (arg.with_all_digits(), arg.scale());
        // Rounding a quotient can carry into one more digit.
        let count = (arg.whole_digits() + scale + 1).div_ceil(WORD_DIGITS);
        let word = |at| compose("mysql_decimal_word({}, {}, {})", &[&value, &scale, &at]);
        let sums = Vec::from_iter((0..count).map(|at| of("sum", word(at))));
        Some(compose(
            "mysql_decimal_words({}, {})",
            &[&scale, &sums.joined(", ")],
        ))
    }

    /// BIT_AND, BIT_OR or BIT_XOR.
    pub(super) fn bits_of_all(name: &str, arg: &Typed, of: Of<'_>) -> Typed {
        let bits = match arg.class {
            Class::Integer => arg.argument(),
            Class::Time | Class::Moment => compose("CAST({} AS INTEGER)", &[&arg.time_digits()]),
            Class::Decimal => compose("mysql_wide_cast({}, 2)", &[&numbers::whole(arg)]),
            Class::Double if arg.origin.is_some() => arg.count(),
            _ => compose("mysql_wide_cast({}, 0)", &[&numbers::whole(arg)]),
        };
        Typed::unsigned(compose(
            "mysql_bits({}, '{}')",
            &[&of("group_concat", bits), &name],
        ))
        .with_sign(true)
    }

    /// A variance or a standard deviation.
    pub(super) fn spread(&self, name: &str, arg: &Typed, of: Of<'_>) -> Typed {
        if name == "stddev_samp" && self.site.is_in_schema {
            return Typed::new(of("stddev", arg.number()), Class::Double);
        }
        // The engine prints only 15 digits of a double.
        let numbers = of("group_concat", compose("mysql_text({})", &[&arg.number()]));
        let variance = compose(
            "mysql_variance({}, {})",
            &[&numbers, &u8::from(name.ends_with("samp"))],
        );
        let root = if name.starts_with("std") { "sqrt" } else { "" };
        Typed::new(compose("{}({})", &[&root, &variance]), Class::Double)
    }
}
