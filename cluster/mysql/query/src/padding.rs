//! The orders that no index has.
//!
//! Under PAD SPACE `'a\t'` comes before `'a'`. Indexes have it behind, and reads follow them (ADR 332). An index of a `_cs`
//! collation has code points, and serves only equalities.

use tidegate_mysql_functions::collation::{CASED, Collation as Weights};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::UNEXPECTED;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::pads;
use tidegate_mysql_values::strings::Strings;
use tidegate_sql::{forms, names};

use super::derivation::Rank;
use super::order::Sorted;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Typed};
use super::value_type::Collation;
use super::{Translator, Variant, Within};

/// The alias of the rows that follow one in an index.
const NEXT: &str = "mysql_next";

/// A call of `mysql_order_key` or one of its relatives.
pub(super) fn call(function: &str, text: &Typed, mark: &str) -> Sql {
    compose(
        "mysql_order_{}({}, '{}')",
        &[&function, &text.text(), &mark],
    )
}

/// What the index of a column holds.
pub(super) fn stored(column: &Typed) -> Sql {
    column.own_key().unwrap_or_else(|| column.sql.clone())
}

/// A condition that is true, or fails at a text that an index may hold in the wrong place.
pub(super) fn expectation(column: &Typed, mark: &str) -> Typed {
    let sql = compose("typeof({}) <> ''", &[&call("expect", column, mark)]);
    Typed::new(sql, Class::Integer).bound(Bond::Operator)
}

impl Translator<'_> {
    /// The mark of the collation between texts, if it pads them. That of a `_bin` collation is empty.
    pub(super) fn padded_mark(&self, all: &[&Typed]) -> Option<String> {
        let is_text =
            |it: &&Typed| it.class == Class::Text && !it.may_be_blob() && !it.is_parsed_time;
        if self.site.is_in_schema || !all.iter().all(is_text) {
            return None;
        }
        let derivation = Strings::of(all.iter().copied()).derivation;
        match self.collation_between(all) {
            Collation::Unicode(weights) if weights.pads() => Some(weights.to_string()),
            Collation::Binary if let Some(mark) = self.cased_mark(all) => Some(mark),
            Collation::Binary if pads(self.collation_name(&derivation)) => Some(String::new()),
            _ => None,
        }
    }

    /// Returns the mark for texts under a collation of the Unicode Collation Algorithm that counts case. A table's
    /// definition keeps the order by which its rows were stored.
    pub(super) fn cased_mark(&self, all: &[&Typed]) -> Option<String> {
        let derivation = Strings::of(all.iter().copied()).derivation;
        let name = self.collation_name(&derivation);
        let is_cased = (name.ends_with("_cs") || name.ends_with("_cs_ks"))
            && (name.contains("_0900_") || name.contains("uca1400_"))
            && all
                .iter()
                .all(|it| it.class == Class::Text && !it.may_be_blob())
            && !derivation.is_earlier
            && !self.is_in_definition()
            && self.collation_between(all) == Collation::Binary;
        is_cased.then(|| format!("{CASED}{}", Weights::named(name)))
    }

    /// Returns the mark where an index's order will not do: for a `_cs` collation, and where the order can decide what is
    /// stored. A loose `_bin` column pads nothing.
    pub(super) fn written_mark(&self, all: &[&Typed]) -> Option<String> {
        if let Some(mark) = self.cased_mark(all) {
            return Some(mark);
        }
        let is_written = self.site.is_write || self.site.clause == Within::Check;
        let mark = is_written.then(|| self.padded_mark(all))??;
        (!mark.is_empty() || Strings::of(all.iter().copied()).derivation.trims).then_some(mark)
    }

    /// The same for a value to sort by. An ENUM is sorted by its numbers.
    pub(super) fn sorted_mark(&self, typed: &Typed) -> Option<String> {
        self.written_mark(&[typed])
            .filter(|_| typed.members.is_none())
    }

    /// Keys for two texts: between constants, or if their order `is_asked` for a value or in a write.
    pub(super) fn padded_keys(&self, both: [&Typed; 2], is_asked: bool) -> Option<[Sql; 2]> {
        let is_value = is_asked
            && self.site.clause == Within::FieldList
            && !self.site.is_in_condition
            && Strings::of(both).pads()
            && !both.iter().any(|side| side.lacks_rtrim());
        let is_free = |side: &&Typed| {
            (is_value || side.is_constant() && side.rank() != Rank::Implicit)
                && !side.sql.has(Trait::Query)
        };
        let mark = match both.iter().all(is_free) {
            true => self.padded_mark(&both)?,
            false => is_asked.then(|| self.written_mark(&both))??,
        };
        Some(both.map(|side| call("key", side, &mark)))
    }

    /// For such keys in a write: the ranges that `left operator right` implies for indexed columns.
    pub(super) fn padded_ranges(&self, left: &Typed, operator: &str, right: &Typed) -> Vec<Sql> {
        let (low, high) = match operator {
            "<" | "<=" => (left, right),
            ">" | ">=" => (right, left),
            _ => return Vec::new(),
        };
        let range = |(column, sign, bound, other): (&Typed, &str, &str, &Typed)| {
            let mark = self.written_mark(&[left, right])?;
            let own = column.mark().or_else(|| column.trims().then(String::new))?;
            // A COLLATE within the bound must not decide.
            let clause =
                (mark.is_empty() && other.sql.has(Trait::Collate)).then(|| column.clause());
            let bound = call(bound, other, &mark) + clause.unwrap_or_default();
            (own == mark
                && self.site.is_in_condition
                && self.is_indexed(column)
                && other.is_repeatable())
            .then(|| compose("{} {} {}", &[&stored(column), &sign, &bound]))
        };
        let both = [(low, "<", "ceiling", high), (high, ">=", "floor", low)];
        both.into_iter().filter_map(range).collect()
    }

    /// True if a write sorts such a column as its index does, under an [`expectation`].
    pub(super) fn follows_index(&self, column: &Typed) -> bool {
        self.trusts_index(column)
            && self.query.views == 0
            && column.sql.as_column().is_some()
            && self.cased_mark(&[column]).is_none()
    }

    /// For an order with a LIMIT, which may end at `'a'` and never read `'a\t'`: conditions that fail at such a row.
    pub fn expectations_of_limit(&self, order: &[Sorted]) -> Vec<Typed> {
        // To sort by an aggregate takes all rows, each of which meets its `expectation`.
        let indexed = order.iter().take_while(|(value, _)| !value.aggregate);
        let ascending = indexed.filter(|(_, is_descending)| !is_descending);
        let tests = ascending.filter_map(|(column, _)| self.continuations(column));
        let forbid = |test| {
            let error = names::literal(&errors::NOT_SUPPORTED_YET.text(UNEXPECTED));
            Typed::new(
                compose("mysql_forbid({}, {})", &[&test, &error]),
                Class::Integer,
            )
        };
        tests.flatten().map(forbid).collect()
    }

    /// For each index of a column: true if an entry behind that of this row may belong before it.
    fn continuations(&self, column: &Typed) -> Option<Vec<Sql>> {
        let mark = self
            .sorted_mark(column)
            .filter(|_| self.follows_index(column))?;
        let origin = column.origin.as_ref()?;
        let table = self.context.definitions.table(&origin.table)?;
        let entry = |function: &str, alias: &str, name: &str| {
            let mark = table.find(name).and_then(|it| it.form.mark());
            match mark.filter(|mark| forms::has_key(mark)) {
                Some(mark) => compose(
                    "{}({}, '{}')",
                    &[&function, &Sql::column(alias, name), &mark],
                ),
                None => Sql::column(alias, name),
            }
        };
        let next = |name: &str| entry(forms::KEY_FUNCTION, NEXT, name);
        let compared = |name: &str, sign: &str| {
            compose(
                "{} {} {}",
                &[&next(name), &sign, &entry("mysql_key", &origin.alias, name)],
            )
        };
        let tests = table
            .keys
            .iter()
            .filter(|key| key.is_index())
            .filter_map(|key| {
                let at = key
                    .parts
                    .iter()
                    .position(|it| names::same(&it.0, &origin.column))?;
                let mut all =
                    Vec::from_iter(key.parts[..at].iter().map(|it| compared(&it.0, "IS")));
                all.push(compared(&origin.column, ">"));
                all.push(compose(
                    "{} < {}",
                    &[&next(&origin.column), &call("ceiling", column, &mark)],
                ));
                let rows = Sql::table(&table.name, NEXT).marked(Trait::Query);
                Some(compose(
                    "EXISTS (SELECT 1 FROM {} WHERE {})",
                    &[&rows, &all.joined(" AND ")],
                ))
            });
        Some(tests.collect())
    }

    /// MIN or MAX in a write, which `of` writes.
    pub(super) fn padded_extreme(
        &self,
        text: &Typed,
        is_max: bool,
        of: impl Fn(Sql) -> Sql,
    ) -> Option<Sql> {
        // The engine finds these in an index.
        let is_native = text.mark().is_none();
        let mark = self
            .written_mark(&[text])
            .filter(|_| !is_native || text.members.is_none())?;
        Some(
            match is_native && mark.is_empty() && is_max && self.statement.variant == Variant::Usual
            {
                true => call(
                    "expect",
                    &Typed::new(of(text.collated()), Class::Text),
                    &mark,
                ),
                false => compose("mysql_unkeyed({})", &[&of(call("keyed", text, &mark))]),
            },
        )
    }
}
