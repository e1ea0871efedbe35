//! Foreign keys on text with a collation.
//!
//! The engine joins a child to its parent by NOCASE or by bytes. It does not see a child that only the collation takes for
//! equal, which `foreign_key_checks = 0` admits, nor that a parent changes the case or the trailing spaces of its key.
//! Such a write is refused.

use std::collections::HashSet;

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::UNEXPECTED;
use tidegate_mysql_query::scope::{id_of, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table};
use tidegate_mysql_schema::keys::ForeignKey;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::{forms, names};

use super::restricting::{Asked, Verdict};
use super::upsert::Set;
use super::{Variant, Writer};

/// The alias of the table on the other side.
const OTHER: &str = "mysql_linked";

/// Cascades are followed row by row through so many tables in a line, and so many in all.
pub(super) const DEPTH_MAX: usize = 4;
pub(super) const CASCADES_MAX: usize = 100;
/// The tests of those cascades may have so many subqueries, which is less than half of what the gate allows.
const SELECTS_MAX: usize = 400;

/// What happens to a row: these columns change, or else it is deleted.
pub(super) type Fate<'t> = Option<&'t [String]>;

/// A foreign key.
#[derive(Clone)]
pub(super) struct Link<'t> {
    pub child: &'t Table,
    pub key: &'t ForeignKey,
    pub parent: &'t Table,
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
    fn new(child: &'t Table, key: &'t ForeignKey, parent: &'t Table) -> Option<Self> {
        let pairs = key.columns.iter().zip(&key.parent_columns);
        let pairs = pairs.map(|(own, other)| Some([child.find(own)?, parent.find(other)?]));
        let pairs = pairs.collect::<Option<_>>()?;
        Some(Self {
            child,
            key,
            parent,
            pairs,
        })
    }

    /// `None` for a key all of whose children the engine sees.
    pub fn collated(child: &'t Table, key: &'t ForeignKey, parent: &'t Table) -> Option<Self> {
        Self::new(child, key, parent).filter(Self::is_collated)
    }

    fn is_collated(&self) -> bool {
        (self.pairs.iter())
            .any(|[own, other]| matches!(own.form, Form::Collated(_)) && own.form == other.form)
    }

    pub fn action(&self, fate: Fate<'_>) -> Option<&'static str> {
        fate.map_or(self.key.on_delete, |_| self.key.on_update)
    }

    /// What happens to the children of such a parent, if anything.
    pub fn passed_on(&self, fate: Fate<'_>) -> Option<Fate<'t>> {
        match self.action(fate)? {
            "CASCADE" if fate.is_none() => Some(None),
            "CASCADE" | "SET NULL" => Some(Some(&self.key.columns)),
            _ => None,
        }
    }

    /// True for a child that has its parent only by the collation.
    pub fn has_other_spelling(&self, child: &str) -> String {
        self.exists(1, child, false).to_string()
    }

    /// Returns the condition that finds the row `other`, which is a child (`side` 0) or a parent (1) of the row `own`.
    pub fn joins(&self, side: usize, [other, own]: [&str; 2]) -> Sql {
        let equal = self.pairs.iter().map(|pair| {
            let other = Sql::column(other, &pair[side].name);
            equal_in(pair[side], &other, &Sql::column(own, &pair[1 - side].name))
        });
        Vec::from_iter(equal).joined(" AND ")
    }

    /// True if a row has a child (`side` 0) or a parent (1): `any`, or one that the engine does not see.
    pub fn exists(&self, side: usize, alias: &str, any: bool) -> Sql {
        let (mut equal, mut unseen) = (vec![self.joins(side, [OTHER, alias])], Vec::new());
        for pair in &self.pairs {
            let other = Sql::column(OTHER, &pair[side].name);
            let own = Sql::column(alias, &pair[1 - side].name);
            // The collation of the parent holds, as that of the left side does.
            let [parent, child] = if side == 0 {
                [&own, &other]
            } else {
                [&other, &own]
            };
            unseen.push(compose("{} <> {}", &[parent, child]));
        }
        equal.extend((!any).then(|| compose("({})", &[&unseen.joined(" OR ")])));
        any_row(
            [self.child, self.parent][side],
            OTHER,
            &equal.joined(" AND "),
        )
    }

    /// Returns true if the engine joins the row `parent` to a row `alias` that passes the test.
    pub fn any_child(&self, (alias, parent): (&str, &str), test: Sql) -> Sql {
        let equal = self.pairs.iter().map(|[own, other]| {
            compose(
                "{} = {} AND ",
                &[
                    &Sql::column(alias, &own.name),
                    &Sql::column(parent, &other.name),
                ],
            )
        });
        any_row(self.child, alias, &(Sql::from_iter(equal) + test))
    }
}

const UNSEEN: &str = "on a row that is spelled otherwise than its parent (CHECK TABLE names it)";
const ONLY_CASE: &str = "when only the case or the trailing spaces of the key change (change it to another value first)";

/// Gives 1, or fails if a write would reach a parent with an unseen child.
pub(super) fn forbid_unseen(condition: &Sql) -> Sql {
    let what = format!("the action of a foreign key {UNSEEN}");
    fail_if(condition, &MysqlError::unsupported(&what))
}

/// Gives 1, or fails with this error if the condition is true.
pub(super) fn fail_if(condition: &Sql, error: &MysqlError) -> Sql {
    compose(
        "mysql_forbid({}, {})",
        &[condition, &names::literal(&error.text())],
    )
}

/// Has the statement planned again as [`Variant::Exact`] when it comes to this row.
fn stop_at(table: &Table, alias: &str) -> Sql {
    stop_if(&compose("{} NOTNULL", &[&id_of(table, alias)]))
}

/// Gives 1, or has the statement planned again as [`Variant::Exact`] if the condition is true.
pub(super) fn stop_if(condition: &Sql) -> Sql {
    let error = MysqlError::of(errors::NOT_SUPPORTED_YET, UNEXPECTED);
    fail_if(condition, &error)
}

fn selects_in(test: &Sql) -> usize {
    test.to_string().matches("(SELECT ").count()
}

pub(super) fn any_row(table: &Table, alias: &str, condition: &Sql) -> Sql {
    compose(
        "EXISTS (SELECT 1 FROM {} WHERE {})",
        &[&Sql::table(&table.name, alias), condition],
    )
}

impl Writer<'_> {
    /// Gives 1, or fails if the condition is true: as MySQL does, unless that would apply an action.
    pub(super) fn forbid(
        &self,
        link: &Link<'_>,
        condition: &Sql,
        action: Option<&str>,
        what: &str,
    ) -> Sql {
        let (child, key) = (&link.child.name, &link.key.name);
        let error = match action {
            Some("CASCADE" | "SET NULL") => MysqlError::unsupported(&format!(
                "the action of the foreign key {key} of {child} {what}"
            )),
            _ => link.key.protects_parent(self.context.database, child),
        };
        fail_if(condition, &error)
    }

    /// The foreign keys that mind this fate of a parent.
    pub(super) fn links_to<'t>(&'t self, parent: &'t Table, fate: Fate<'_>) -> Vec<Link<'t>> {
        if !self.context.foreign_key_checks || self.site().is_in_schema {
            return Vec::new();
        }
        let changes =
            |name: &String| fate.is_none_or(|all| all.iter().any(|it| names::same(it, name)));
        let all = self.context.definitions.references_to(&parent.name);
        all.filter(|(_, key)| key.parent_columns.iter().any(changes))
            .filter_map(|(child, key)| Link::new(child, key, parent))
            .collect()
    }

    /// Those with a collation among them, and among the keys that their cascades reach.
    fn links_below<'t>(&'t self, parent: &'t Table, fate: Fate<'t>) -> Vec<Link<'t>> {
        let (mut open, mut found) = (vec![(parent, fate)], Vec::new());
        let mut seen = HashSet::new();
        while let Some((table, fate)) = open.pop() {
            if seen.insert((&table.name, fate)) {
                for link in self.links_to(table, fate) {
                    open.extend(link.passed_on(fate).map(|next| (link.child, next)));
                    found.extend(Some(link).filter(Link::is_collated));
                }
            }
        }
        found
    }

    /// True for a row that has an unseen child, or whose cascades reach one that has. `None` if there can be none.
    fn reaches_unseen(
        &self,
        (table, alias): (&Table, &str),
        fate: Fate<'_>,
        depth: usize,
        followed: &mut usize,
    ) -> Option<Sql> {
        let below = self.links_below(table, fate);
        below.first()?;
        *followed += 1;
        let mut tests = Vec::new();
        if depth <= DEPTH_MAX && *followed <= CASCADES_MAX {
            for link in self.links_to(table, fate) {
                tests.extend(link.is_collated().then(|| link.exists(0, alias, false)));
                tests.extend(self.cascades_to_unseen((&link, alias), fate, depth, followed));
            }
        } else if self.statement.variant == Variant::Exact {
            // Any unseen child counts. The engine reads these tables whether or not a row comes so far.
            let alias = "mysql_child";
            tests.extend(
                below
                    .iter()
                    .map(|it| any_row(it.child, alias, &it.exists(1, alias, false))),
            );
        } else {
            tests.push(stop_at(table, alias));
        }
        Some(compose("({})", &[&tests.joined(" OR ")]))
    }

    /// The same for any child that the engine changes with this parent.
    fn cascades_to_unseen(
        &self,
        (link, parent): (&Link<'_>, &str),
        fate: Fate<'_>,
        depth: usize,
        followed: &mut usize,
    ) -> Option<Sql> {
        let alias = format!("{OTHER}_{depth}");
        let test = self.reaches_unseen(
            (link.child, &alias),
            link.passed_on(fate)?,
            depth + 1,
            followed,
        )?;
        Some(link.any_child((&alias, parent), test))
    }

    /// True for a row whose deletion would miss a child.
    pub(super) fn misses_child(&self, table: &Table, alias: &str) -> Option<Sql> {
        match self.reaches_unseen((table, alias), None, 0, &mut 0)? {
            test if selects_in(&test) <= SELECTS_MAX => Some(test),
            _ => self.may_reach_unseen((table, alias), None),
        }
    }

    /// Gives the test that follows no cascade row by row.
    fn may_reach_unseen(&self, row: (&Table, &str), fate: Fate<'_>) -> Option<Sql> {
        self.reaches_unseen(row, fate, DEPTH_MAX + 1, &mut 0)
    }

    /// Tests that give 1, or fail at a parent whose fate would miss a child.
    fn guards(&self, links: &[Link<'_>], alias: &str, fate: Fate<'_>) -> Vec<Sql> {
        let mut followed = 0;
        let below = |link| self.cascades_to_unseen((link, alias), fate, 0, &mut followed);
        let mut further = Vec::from_iter(links.iter().map(below));
        if further.iter().flatten().map(selects_in).sum::<usize>() > SELECTS_MAX {
            further.fill(None);
            further[links.len() - 1] = self.may_reach_unseen((links[0].parent, alias), fate);
        }
        let mut tests = Vec::new();
        for (link, further) in links.iter().zip(further) {
            if link.is_collated() {
                let unseen = link.exists(0, alias, false);
                // A child in the same table may be deleted too, so MySQL need not fail.
                tests.push(
                    match fate.is_none() && link.child.name == link.parent.name {
                        true => forbid_unseen(&unseen),
                        false => self.forbid(link, &unseen, link.action(fate), UNSEEN),
                    },
                );
            }
            tests.extend(further.as_ref().map(forbid_unseen));
        }
        tests
    }

    /// The condition of a DELETE, which fails at a row with an unseen or a protected child.
    pub(super) fn guard_delete(
        &self,
        (table, alias): (&Table, &str),
        condition: Option<Sql>,
        verdict: Verdict,
    ) -> Option<Sql> {
        let mut links = self.links_to(table, None);
        links.retain(|link| condition.is_some() || link.child.name != table.name);
        let mut tests = self.restrictions((table, alias), None, Asked::Reached, verdict);
        tests.extend(self.guards(&links, alias, None));
        if tests.is_empty() {
            return condition;
        }
        let (condition, tests) = (
            condition.unwrap_or_else(|| Sql::number(1)),
            tests.joined(" AND "),
        );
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
        for Set { column, value } in sets {
            let Some(new) = value else { continue };
            let (old, fate) = (
                Sql::column(alias, &column.name),
                Some(std::slice::from_ref(&column.name)),
            );
            let (links, is_random) = (self.links_to(table, fate), new.has(Trait::Random));
            let mut tests = self.restrictions((table, alias), fate, Asked::Own, Verdict::Final);
            tests.extend(self.guards(&links, alias, fate));
            for link in links
                .iter()
                .filter(|it| !is_random && (it.is_collated() || table.trims(column)))
            {
                let keeps_key =
                    compose("{} = {} AND {}", &[&old, new, &link.exists(0, alias, true)]);
                tests.push(self.forbid(link, &keeps_key, link.key.on_update, ONLY_CASE));
            }
            if tests.is_empty() {
                continue;
            }
            // A subquery costs an upsert a statement for each row, and most assign the key that the row has.
            let tests = match self.upsert.is_updating && self.statement.variant != Variant::Exact {
                true => stop_at(table, alias),
                false => tests.joined(" AND "),
            };
            *new = match is_random {
                true => compose("CASE WHEN {} THEN {} END", &[&tests, new]),
                false => compose(
                    "CASE WHEN {old} COLLATE BINARY IS {new} THEN {old} WHEN {} THEN {new} END",
                    &[&old, new, &tests],
                ),
            };
        }
    }
}
