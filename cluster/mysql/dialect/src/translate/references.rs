//! Foreign keys on text with a collation.
//!
//! The engine joins a child to its parent by NOCASE. It does not see a child that only the collation takes for equal, which
//! `foreign_key_checks = 0` admits, nor that a parent changes the case of its key. Such a write is refused.

use tidegate_mysql_functions::errors;
use tidegate_mysql_query::scope::row_id;
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table};
use tidegate_mysql_schema::keys::ForeignKey;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::{forms, names};

use super::Writer;
use super::upsert::Set;

/// The alias of the table on the other side.
const OTHER: &str = "mysql_linked";

/// Such a foreign key.
pub(super) struct Link<'t> {
    child: &'t Table,
    key: &'t ForeignKey,
    parent: &'t Table,
    /// The child's column and the parent's.
    pairs: Vec<[&'t ColumnDefinition; 2]>,
}

/// Compares two values of a column as its hidden index does.
pub(super) fn equal_in(column: &ColumnDefinition, indexed: &Sql, value: &Sql) -> Sql {
    match column.form {
        Form::Collated(collation) => compose(
            "{}({}, '{mark}') = mysql_key({}, '{mark}')",
            &[&forms::KEY_FUNCTION, indexed, &collation.to_string(), value],
        ),
        _ => compose("{} = {}", &[indexed, value]),
    }
}

impl<'t> Link<'t> {
    /// `None` for a key on other types.
    pub fn collated(child: &'t Table, key: &'t ForeignKey, parent: &'t Table) -> Option<Self> {
        let pairs = key.columns.iter().zip(&key.parent_columns);
        let pairs = pairs.map(|(own, other)| Some([child.find(own)?, parent.find(other)?]));
        let pairs: Vec<_> = pairs.collect::<Option<_>>()?;
        let is_collated = (pairs.iter())
            .any(|[own, other]| matches!(own.form, Form::Collated(_)) && own.form == other.form);
        is_collated.then_some(Self {
            child,
            key,
            parent,
            pairs,
        })
    }

    /// True for a child that has its parent only by the collation.
    pub fn has_other_spelling(&self, child: &str) -> String {
        self.exists(1, child, false).to_string()
    }

    /// True if a row has a child (`side` 0) or a parent (1): `any`, or one that the engine does not see.
    fn exists(&self, side: usize, alias: &str, any: bool) -> Sql {
        let (mut equal, mut unseen) = (Vec::new(), Vec::new());
        for pair in &self.pairs {
            let other = Sql::column(OTHER, &pair[side].name);
            let own = Sql::column(alias, &pair[1 - side].name);
            equal.push(equal_in(pair[side], &other, &own));
            unseen.push(compose("{} <> {}", &[&other, &own]));
        }
        equal.extend((!any).then(|| compose("({})", &[&unseen.joined(" OR ")])));
        let table = Sql::table(&[self.child, self.parent][side].name, OTHER);
        compose(
            "EXISTS (SELECT 1 FROM {} WHERE {})",
            &[&table, &equal.joined(" AND ")],
        )
    }

    /// Gives 1, or fails if the condition is true: as MySQL does, unless that would apply an action.
    fn forbid(&self, condition: &Sql, action: Option<&str>, what: &str) -> Sql {
        let (child, key) = (&self.child.name, &self.key.name);
        let error = match action {
            Some("CASCADE" | "SET NULL") => MysqlError::unsupported(&format!(
                "the action of the foreign key {key} of {child} {what}"
            )),
            _ => MysqlError::of(
                errors::ROW_IS_REFERENCED,
                format!(
                    "Cannot delete or update a parent row: a foreign key constraint fails (`{child}`, CONSTRAINT `{key}`)"
                ),
            ),
        };
        compose(
            "mysql_forbid({}, {})",
            &[condition, &names::literal(&error.text())],
        )
    }
}

const UNSEEN: &str = "on a row that is spelled otherwise than its parent (CHECK TABLE names it)";
const ONLY_CASE: &str = "when only the case of the key changes (change it to another value first)";

impl<'a> Writer<'a> {
    fn links_to<'t>(&self, parent: &'t Table) -> Vec<Link<'t>>
    where
        'a: 't,
    {
        if !self.context.foreign_key_checks || !self.has_newest_functions() {
            return Vec::new();
        }
        let all = self.context.definitions.references_to(&parent.name);
        all.filter_map(|(child, key)| Link::collated(child, key, parent))
            .collect()
    }

    /// The condition of a DELETE, which fails at a row with an unseen child.
    pub(super) fn guard_delete(
        &self,
        table: &Table,
        alias: &str,
        condition: Option<Sql>,
    ) -> Option<Sql> {
        let mut links = self.links_to(table);
        // A child in the same table may be deleted too.
        links.retain(|link| link.child.name != table.name);
        if links.is_empty() {
            return condition;
        }
        let condition = condition.unwrap_or_else(|| Sql::number(1));
        let tests = links
            .iter()
            .map(|link| link.forbid(&link.exists(0, alias, false), link.key.on_delete, UNSEEN));
        let tests = Vec::from_iter(tests).joined(" AND ");
        // The engine tests terms with a subquery after the others, but among themselves in any order.
        Some(match condition.has(Trait::Query) {
            true => compose(
                "{id} IN (SELECT CASE WHEN {} THEN {id} END FROM {} WHERE {})",
                &[
                    &row_id(table),
                    &tests,
                    &Sql::table(&table.name, alias),
                    &condition,
                ],
            ),
            false => compose("({}) AND {}", &[&condition, &tests]),
        })
    }

    /// Makes the new value of a referenced column fail where the engine would miss a child.
    pub(super) fn guard_sets(&self, table: &Table, alias: &str, sets: &mut [Set]) {
        let links = self.links_to(table);
        for Set { column, value } in sets {
            let Some(new) = value.as_mut().filter(|it| !it.has(Trait::Random)) else {
                continue;
            };
            let (old, mut tests) = (Sql::column(alias, &column.name), Vec::new());
            for link in links
                .iter()
                .filter(|it| it.pairs.iter().any(|[_, it]| it.name == column.name))
            {
                let keeps_key =
                    compose("{} = {} AND {}", &[&old, new, &link.exists(0, alias, true)]);
                tests.push(link.forbid(&keeps_key, link.key.on_update, ONLY_CASE));
                tests.push(link.forbid(&link.exists(0, alias, false), link.key.on_update, UNSEEN));
            }
            if !tests.is_empty() {
                *new = compose(
                    "CASE WHEN {old} COLLATE BINARY IS {new} THEN {old} WHEN {} THEN {new} END",
                    &[&old, new, &tests.joined(" AND ")],
                );
            }
        }
    }
}
