//! Plans that are right for ordinary values, and stop at others.
//!
//! The engine's NOCASE, and so an index, takes two texts for equal that differ only behind a NUL. Earlier releases
//! stored some datetimes without their fraction. Such values are rare, and to compare them exactly gives up the index.
//! So a statement first runs with the index and passes the values that it relies on through `mysql_expect`. If that
//! fails, the statement has changed nothing, and the server runs it again as [`Variant::Exact`].

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::UNEXPECTED;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::keys::{ForeignKey, KeyKind};
use tidegate_mysql_schema::types::{Answers, Content, MysqlError, Plan, Step};
use tidegate_sql::{forms, names};

use super::Translator;
use super::moments::may_lack_fraction;
use super::sql::{Sql, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;

/// The length of a datetime with one digit behind the second.
const WITH_FRACTION_BYTES: usize = 21;

/// How the names of functions begin that an earlier primary lacks, and that a plan can do without.
const NEWER_FUNCTIONS: [&str; 5] = [
    "mysql_decimal",
    "mysql_expect",
    "mysql_key",
    "mysql_to_latin1",
    "mysql_wide",
];

/// Which of a statement's plans to make.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Variant {
    /// It uses indexes, and fails at a value that they hold in the wrong order.
    Usual,
    /// For such values.
    Exact,
    /// For a primary of an earlier release, which has neither exact decimals nor `mysql_expect`. Tables get the stored
    /// forms of that release, so it also serves while a replica runs it.
    EarlierPrimary,
}

impl Variant {
    /// The plan to try after this one has failed with that error, if there is one.
    pub fn after(self, error: &MysqlError) -> Option<Self> {
        let names = |function| error.message.contains(function);
        match error.code() {
            _ if self != Self::Usual => None,
            errors::NOT_SUPPORTED_YET if error.message == UNEXPECTED => Some(Self::Exact),
            errors::NOT_SUPPORTED_YET if names(forms::FEATURE) => Some(Self::EarlierPrimary),
            errors::SP_DOES_NOT_EXIST if NEWER_FUNCTIONS.into_iter().any(names) => {
                Some(Self::EarlierPrimary)
            }
            _ => None,
        }
    }
}

/// The keys of the table that a statement writes, as far as a NUL misleads them.
#[derive(Default)]
pub(super) struct WrittenKeys {
    /// Case-insensitive columns on either side of a foreign key.
    linked: Vec<String>,
    /// Those of unique keys in an UPDATE IGNORE, which would skip a row that is no duplicate.
    unique: Vec<String>,
    /// A query for the false references of each such foreign key.
    checks: Vec<String>,
    /// A linked column is given a value that may hold a NUL.
    is_at_risk: bool,
}

impl Translator<'_> {
    /// True for a column that is sorted or grouped as it is stored, so that its index serves.
    pub(super) fn trusts_index(&self, typed: &Typed) -> bool {
        self.variant != Variant::Exact && typed.members.is_none() && self.is_indexed(typed)
    }

    /// A condition that is true, or fails at a row whose value such a column holds in the wrong order.
    pub(super) fn expectation(&self, column: &Typed) -> Option<Typed> {
        let least = match may_lack_fraction(column) {
            true => WITH_FRACTION_BYTES,
            false => column.needs_folding().then_some(0)?,
        };
        let sql = compose("typeof(mysql_expect({}, {})) <> ''", &[&column.sql, &least]);
        let condition = Typed::new(sql, Class::Integer).bound(Bond::Operator);
        (self.variant == Variant::Usual).then_some(condition)
    }

    /// The same text, which fails if it holds a NUL.
    pub(super) fn without_nul(&self, text: &Typed) -> Typed {
        if self.variant == Variant::EarlierPrimary {
            return text.clone();
        }
        Typed {
            sql: compose("mysql_expect({}, 0)", &[&text.sql]),
            shape: Shape::Made,
            bond: Bond::Whole,
            origin: None,
            ..text.clone()
        }
    }

    /// MIN or MAX of case-insensitive text. NOCASE is right unless what it finds holds a NUL.
    pub(super) fn extreme_text(&self, text: &Typed, of: impl Fn(Sql) -> Sql) -> Sql {
        if self.variant != Variant::Exact {
            let found = Typed::new(of(text.collated()), Class::Text);
            return self.without_nul(&found).sql;
        }
        // Two pairs that sort as these characters do take their place.
        let replace = |text: &Sql, old: &str, new: &str| {
            compose("mysql_replace({}, char({}), char({}))", &[text, &old, &new])
        };
        let escaped = replace(&replace(&text.sql, "1", "1, 2"), "0", "1, 1");
        let found = of(escaped + Collation::Nocase.clause());
        replace(&replace(&found, "1, 1", "0"), "1, 2", "1")
    }

    /// Call it before the values of a write to this table are translated.
    pub(super) fn watch_keys(&mut self, table: &Table) {
        self.store_into(table);
        let mut keys = WrittenKeys::default();
        if self.context.foreign_key_checks {
            let own = table.foreign_keys.iter().map(|key| (table, key));
            for (child, key) in own.chain(self.context.definitions.references_to(&table.name)) {
                let Some(check) = self.false_references(child, key) else {
                    continue;
                };
                self.note_work(check.len());
                keys.checks.push(check);
                for (name, columns) in [
                    (&child.name, &key.columns),
                    (&key.parent, &key.parent_columns),
                ] {
                    if names::same(name, &table.name) {
                        keys.linked.extend(columns.iter().cloned());
                    }
                }
            }
        }
        let unique = table.keys.iter().filter(|key| {
            self.is_update_ignore && matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
        });
        let unique = unique.flat_map(|key| &key.parts).map(|(name, _)| name);
        keys.unique = Vec::from_iter(unique.filter(|name| ignores_case(table, name)).cloned());
        keys.is_at_risk = self.written_keys.is_at_risk;
        self.written_keys = keys;
    }

    /// The value for a column, stopped at a NUL that would mislead a key. `sql` is `value` as the column takes it.
    pub(super) fn for_keys(&mut self, column: &ColumnDefinition, value: &Typed, sql: Sql) -> Sql {
        if !value.is_string() || value.content == Some(Content::Plain) {
            return sql;
        }
        let is_in = |all: &[String]| all.iter().any(|name| names::same(name, &column.name));
        let is_linked = is_in(&self.written_keys.linked);
        self.written_keys.is_at_risk |= is_linked;
        match is_in(&self.written_keys.unique) || (is_linked && self.variant == Variant::Usual) {
            true => self.without_nul(&Typed::new(sql, Class::Text)).sql,
            false => sql,
        }
    }

    /// The exact plan of a write ends by looking for rows that it has left without their parent.
    pub(super) fn with_key_checks(&mut self, mut plan: Plan) -> Plan {
        let keys = std::mem::take(&mut self.written_keys);
        if let Plan::Run(steps) = &mut plan
            && keys.is_at_risk
            && self.variant == Variant::Exact
        {
            steps.extend(keys.checks.into_iter().map(|sql| Step {
                must_be_empty: true,
                ..self.step(sql, Answers::Nothing)
            }));
        }
        plan
    }

    /// A query that gives an error's text if a row has a parent only for NOCASE. `None` for a key without such columns.
    pub(super) fn false_references(&self, child: &Table, key: &ForeignKey) -> Option<String> {
        let parent = match names::same(&key.parent, &child.name) {
            true => child,
            false => self.context.definitions.table(&key.parent)?,
        };
        let (mut with_nul, mut equal, mut differs) = (Vec::new(), Vec::new(), Vec::new());
        for (own, other) in key.columns.iter().zip(&key.parent_columns) {
            let is_at_risk = ignores_case(parent, other);
            let own = Typed::new(format!("c.{}", names::quote(own)), Class::Text);
            let other = Typed::new(format!("p.{}", names::quote(other)), Class::Text);
            equal.push(format!("{} = {}", other.sql, own.sql));
            if is_at_risk {
                with_nul.push(format!("instr({}, x'00')", own.blob()));
                differs.push(format!("{} <> {}", other.folded(), own.folded()));
            }
        }
        if differs.is_empty() {
            return None;
        }
        let error = MysqlError::unsupported(
            "texts that differ only behind a NUL in a case-insensitive foreign key (give the columns a _bin collation)",
        );
        let error = error.text();
        Some(format!(
            "SELECT {} FROM {} AS c CROSS JOIN {} AS p WHERE ({}) AND {} AND ({}) LIMIT 1",
            names::literal(&error),
            names::quote(&child.name),
            names::quote(&parent.name),
            with_nul.join(" OR "),
            equal.join(" AND "),
            differs.join(" OR ")
        ))
    }
}

fn ignores_case(table: &Table, name: &str) -> bool {
    let column = table.find(name);
    column.is_some_and(|column| column.kind.class() == Class::Text && !table.is_binary(column))
}
