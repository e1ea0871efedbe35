//! The keys of a written table that text with a NUL would mislead (ADR 112).

use tidegate_mysql_query::sql::Sql;
use tidegate_mysql_query::typed::Typed;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::keys::{ForeignKey, KeyKind};
use tidegate_mysql_schema::types::{Answers, Content, MysqlError, Plan, Step};
use tidegate_sql::names;

use super::Variant;
use super::Writer;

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

impl Writer<'_> {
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
            self.written.is_update_ignore && matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
        });
        let unique = unique.flat_map(|key| &key.parts).map(|(name, _)| name);
        keys.unique = Vec::from_iter(unique.filter(|name| ignores_case(table, name)).cloned());
        keys.is_at_risk = self.written.keys.is_at_risk;
        self.written.keys = keys;
    }

    /// The value for a column, stopped at a NUL that would mislead a key. `sql` is `value` as the column takes it.
    pub(super) fn for_keys(&mut self, column: &ColumnDefinition, value: &Typed, sql: Sql) -> Sql {
        if !value.is_string() || value.content == Some(Content::Plain) {
            return sql;
        }
        let is_in = |all: &[String]| all.iter().any(|name| names::same(name, &column.name));
        let is_linked = is_in(&self.written.keys.linked);
        self.written.keys.is_at_risk |= is_linked;
        match is_in(&self.written.keys.unique)
            || (is_linked && self.statement.variant == Variant::Usual)
        {
            true => self.without_nul(&Typed::new(sql, Class::Text)).sql,
            false => sql,
        }
    }

    /// The exact plan of a write ends by looking for rows that it has left without their parent.
    pub(super) fn with_key_checks(&mut self, mut plan: Plan) -> Plan {
        let keys = std::mem::take(&mut self.written.keys);
        if let Plan::Run(steps) = &mut plan
            && keys.is_at_risk
            && self.statement.variant == Variant::Exact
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
