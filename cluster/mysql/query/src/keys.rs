//! Values that are compared, sorted and grouped by a key: text with a collation, wide decimals, and bytes (ADR 205).

use sqlparser::ast::Expr;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::pads;
use tidegate_mysql_schema::keys::Key;
use tidegate_mysql_schema::types::flags;
use tidegate_mysql_values::strings::Strings;
use tidegate_sql::forms::DECIMAL;
use tidegate_sql::names;

use super::Translator;
use super::lookups::conjuncts;
use super::scope::row_id;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;

/// The longest IN list that is written again as equalities. The engine seeks those in an index of keys, and no list.
const EQUALITIES_MAX: usize = 32;

/// The least or the greatest of some values by their keys. `of` writes MIN or MAX of them.
pub(super) fn extreme(values: &[Typed], mark: &str, of: impl FnOnce(Sql) -> Sql) -> Sql {
    let keyed = values.iter().map(|value| {
        let value = match mark == DECIMAL {
            true => value.operand(),
            false => value.text(),
        };
        compose("mysql_keyed({}, '{}')", &[&value, &mark])
    });
    let found = of(Vec::from_iter(keyed).joined(", "));
    compose("mysql_unkeyed({})", &[&found])
}

impl Translator<'_> {
    /// The collation that holds between strings. Without a column it is that of the connection.
    pub(super) fn collation_between(&self, parts: &[&Typed]) -> Collation {
        let strings = Strings::of(parts.iter().copied());
        match strings.of_result() {
            _ if strings.counts_case => Collation::Binary,
            _ if self.site.is_in_schema => Collation::Nocase,
            Collation::Nocase if !strings.derivation.is_earlier => {
                Collation::named(&self.collation_name(&strings.derivation).to_lowercase())
            }
            collation => collation,
        }
    }

    /// A variable of the session. The key of a cached plan has to hold it.
    pub fn variable(&self, name: &str) -> Option<&str> {
        let mut all = self.context.variables.iter();
        Some(&all.find(|(known, _)| known == name)?.1)
    }

    /// Both sides of a comparison, if they are compared by keys.
    pub(super) fn keys_between(&self, left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
        if !left.is_string() || !right.is_string() {
            return self
                .json_keys([left, right], false)
                .or_else(|| self.wide_between(left, right));
        }
        if let Some(times) = self.beside_parsed_time(left, right) {
            return Some(times);
        }
        let is_stored = |side: &Typed| side.sql.as_stored().is_some();
        let strings = Strings::of([left, right]);
        let trimmed = || {
            (
                left.operand() + Collation::Binary.clause(true),
                right.operand(),
            )
        };
        match self.collation_between(&[left, right]) {
            Collation::Unicode(weights) => {
                let mark = weights.to_string();
                Some((left.key(&mark), right.key(&mark)))
            }
            Collation::Binary if !strings.counts_case => {
                match pads(self.collation_name(&strings.derivation))
                    && !strings.are_bytes
                    && !strings.may_be_blob
                {
                    true => Some(trimmed()),
                    false => Some((left.blob(), right.blob())),
                }
            }
            Collation::Binary if strings.are_bytes && (is_stored(left) || is_stored(right)) => {
                Some((left.stored_bytes(), right.stored_bytes()))
            }
            // A column compares as it was declared to the engine.
            Collation::Binary
                if strings.pads()
                    && !strings.may_be_blob
                    && ![left, right].iter().any(|side| side.origin.is_some()) =>
            {
                Some(trimmed())
            }
            Collation::Binary | Collation::Nocase => None,
        }
    }

    /// Remembers the left sides of those IN which a condition requires: there, false and NULL mean the same.
    pub(super) fn note_required(&mut self, condition: &Expr) {
        for one in conjuncts(condition) {
            if let Expr::In {
                expr,
                negated: false,
                ..
            } = one
            {
                self.scope().required.push(address(expr));
            }
        }
    }

    /// True for such a left side.
    pub(super) fn is_required(&self, left: &Expr) -> bool {
        (self.scopes.last()).is_some_and(|scope| scope.required.contains(&address(left)))
    }

    /// `value [NOT] IN (list)`, if the value is compared with all of them by its own key.
    pub(super) fn keys_in_list(
        &self,
        (value, is_required): (&Typed, bool),
        list: &[Typed],
        not: &str,
    ) -> Option<Typed> {
        let mark = value.mark().filter(|_| !self.site.is_in_schema)?;
        let key = value.key(&mark);
        let is_compared_so = |member: &Typed| {
            let keys = self.keys_between(value, member);
            member.is_constant() && keys.is_some_and(|(own, _)| own == key)
        };
        // A key does not warn of a string that is no number.
        let may_warn = mark == DECIMAL
            && self.site.clause == super::Within::FieldList
            && list.iter().any(|it| it.is_string());
        if may_warn || !list.iter().all(is_compared_so) {
            return None;
        }
        // A constraint can have no subquery.
        let is_of_row = matches!(
            self.site.clause,
            super::Within::Check | super::Within::GeneratedColumn
        );
        let sql = if list.len() > EQUALITIES_MAX && (!is_of_row || leads_index(value)) {
            let rows = list.iter().map(|member| match mark == DECIMAL {
                true => compose("({})", &[&member.exact_number()]),
                false => compose("({})", &[&member.sql]),
            });
            let rows = Vec::from_iter(rows).joined(", ");
            let keys = compose(
                "SELECT mysql_key(column1, '{}') AS \"k\" FROM (VALUES {})",
                &[&mark, &rows],
            );
            let sought = self.rows_with_keys(value, &keys).filter(|_| is_required);
            sought.unwrap_or_else(|| compose("{} {}IN ({})", &[&key, &not, &keys]))
        } else {
            let keys = Vec::from_iter(list.iter().map(|member| member.key(&mark)));
            let among = compose("{} {}IN ({})", &[&key, &not, &keys.joined(", ")]);
            let equal = Vec::from_iter(keys.iter().map(|one| compose("{} = {}", &[&key, one])));
            match equal.as_slice() {
                _ if !not.is_empty() => among,
                [only] => only.clone(),
                _ if leads_index(value) => {
                    compose("({} AND ({}))", &[&among, &equal.joined(" OR ")])
                }
                _ => among,
            }
        };
        let made = Typed::new(sql, Class::Integer).bound(Bond::Operator);
        Some(made.over([value]))
    }

    /// For an indexed column: true if its key is among those that a query gives as `k`, and never NULL.
    pub(super) fn rows_with_keys(&self, column: &Typed, keys: &Sql) -> Option<Sql> {
        let origin = column.origin.as_ref().filter(|_| leads_index(column))?;
        let table = self.context.definitions.table(&origin.table);
        let table = table.filter(|_| self.query.views == 0 && column.sql.as_column().is_some())?;
        // The primary's choice of indexes searches a later column, together with those before it.
        let leads = |key: &&Key| names::same(&key.parts[0].0, &origin.column);
        table.keys.iter().find(leads)?;
        let other = Typed {
            sql: Sql::column("mysql_sought", &origin.column),
            ..column.clone()
        };
        Some(compose(
            "{}.{id} IN (SELECT \"mysql_sought\".{id} FROM ({}) AS \"mysql_keys\" CROSS JOIN {} \
             WHERE {} = \"mysql_keys\".\"k\")",
            &[
                &names::quote(&origin.alias),
                &row_id(table),
                keys,
                &Sql::table(&table.name, "mysql_sought").marked(Trait::Query),
                &other.key(&column.mark()?),
            ],
        ))
    }
}

fn leads_index(column: &Typed) -> bool {
    let keys = flags::PRIMARY_KEY | flags::UNIQUE_KEY | flags::MULTIPLE_KEY;
    column.shape == Shape::Column && column.kind.flags & keys != 0
}

fn address(expr: &Expr) -> usize {
    std::ptr::from_ref(expr).addr()
}
