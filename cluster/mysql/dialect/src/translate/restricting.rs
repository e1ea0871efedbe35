//! Foreign keys without an action, which InnoDB checks at each row and the engine only when the statement ends (ADR 457).
//!
//! By then another row may have taken the parent's key, or a cascade may have removed the child. So a write asks for the
//! children of each parent that it changes, wherever the engine's check could miss them. It leaves out the children
//! that InnoDB has removed by an earlier action.
//!
//! The same questions find the children of a key that MySQL would have discarded, whose action must not run.

use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::references::{CASCADES_MAX, DEPTH_MAX, Fate, Link, any_row, fail_if, stop_if};
use super::{Variant, Writer};

/// The alias of a child that may protect its parent.
const PROTECTING: &str = "mysql_protecting";
/// A key whose children earlier actions reach in more ways than this is left to the engine.
const WAYS_MAX: usize = 16;
/// A plan asks for the children of so many keys only to name the one that an error is about.
const NAMED_MAX: usize = 50;

/// A table whose rows an action deletes or changes.
type Hit<'t> = (&'t Table, Fate<'t>);

/// A key, and the condition that it has a protected child.
type Protection<'t> = (Link<'t>, Sql);

/// The keys without an action for whose children a write asks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Asked {
    /// It asks for the children that an action of the statement can remove.
    Reached,
    /// It also asks for the row's own, because it can give the row's key to another row.
    Own,
    /// It asks for all, because the engine's error names no key.
    All,
}

/// What a test does at a protected child.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// It fails with error 1451.
    Final,
    /// It has the statement planned again row by row, because the cascades of an earlier row may remove the child.
    Tentative,
}

/// An action that InnoDB has begun for the row that goes by `alias`.
struct Begun<'t> {
    link: Link<'t>,
    alias: String,
    fate: Fate<'t>,
    /// What the action does, to the end of its cascades. `None` while those are being followed.
    hits: Option<Vec<Hit<'t>>>,
}

/// The state of a walk along cascades, in InnoDB's order.
struct Walk<'t> {
    begun: Vec<Begun<'t>>,
    /// What all actions do. No other child can go, so the engine finds it.
    all: Vec<Hit<'t>>,
    followed: usize,
    asks_all: bool,
}

impl Link<'_> {
    fn restricts(&self, fate: Fate<'_>) -> bool {
        matches!(self.action(fate), None | Some("NO ACTION" | "RESTRICT"))
            && self.child.name != self.parent.name
            && self.child.has_foreign_keys_in_mysql()
            && self.parent.has_foreign_keys_in_mysql()
    }

    /// Returns true for the action of a key that MySQL would have discarded.
    fn acts_unlike_mysql(&self, fate: Fate<'_>) -> bool {
        self.passed_on(fate).is_some() && !self.child.has_foreign_keys_in_mysql()
    }

    fn refusal_of_action(&self) -> MysqlError {
        let [table, key] = [&self.child.name, &self.key.name].map(|it| quote_name(it));
        MysqlError::unsupported(&format!(
            "the action of a foreign key that MySQL discards in a {} table (run ALTER TABLE {table} DROP FOREIGN KEY \
             {key} to keep the children, or ALTER TABLE {table} ENGINE = InnoDB to have the action)",
            self.child.engine
        ))
    }

    /// Returns true if one of these actions can take a child from its parent.
    fn is_hit(&self, hits: &[Hit<'_>]) -> bool {
        let is_own = |name: &String| self.key.columns.iter().any(|it| names::same(it, name));
        hits.iter().any(|(table, fate)| {
            table.name == self.child.name && fate.is_none_or(|all| all.iter().any(is_own))
        })
    }
}

impl Writer<'_> {
    /// Returns tests that give 1, or fail at a row with a child that MySQL protects from this fate.
    pub(super) fn restrictions<'t>(
        &'t self,
        row: (&'t Table, &str),
        fate: Fate<'t>,
        asked: Asked,
        verdict: Verdict,
    ) -> Vec<Sql> {
        let all = (self.statement.variant == Variant::Exact)
            .then(|| self.protections_of(row, fate, Asked::All))
            .filter(|all| all.len() <= NAMED_MAX);
        // The engine runs a subquery even in a branch of CASE that it does not take, so no subquery may fail.
        let test = |(link, protects): Protection<'_>| match verdict {
            _ if !link.child.has_foreign_keys_in_mysql() => {
                fail_if(&protects, &link.refusal_of_action())
            }
            Verdict::Final => self.forbid(&link, &protects, None, ""),
            Verdict::Tentative => stop_if(&protects),
        };
        let found = all.unwrap_or_else(|| self.protections_of(row, fate, asked));
        found.into_iter().map(test).collect()
    }

    /// Returns true if the cascades of one deleted row can remove a child that protects another.
    pub(super) fn may_free_protected(&self, table: &Table) -> bool {
        let found = self.protections_of((table, &table.name), None, Asked::Reached);
        (found.iter()).any(|(link, _)| link.child.has_foreign_keys_in_mysql())
    }

    fn protections_of<'t>(
        &'t self,
        row: (&'t Table, &str),
        fate: Fate<'t>,
        asked: Asked,
    ) -> Vec<Protection<'t>> {
        let mut walk = Walk {
            begun: Vec::new(),
            all: self.hits_of(&self.links_to(row.0, fate), fate),
            followed: 0,
            asks_all: asked == Asked::All,
        };
        self.protections(row, fate, (0, asked == Asked::Own), &mut walk)
    }

    /// Returns what the actions of these keys do, to the end of their cascades.
    fn hits_of<'t>(&'t self, links: &[Link<'t>], fate: Fate<'_>) -> Vec<Hit<'t>> {
        let first = |it: &Link<'t>| Some((it.child, it.passed_on(fate)?));
        let mut open = Vec::from_iter(links.iter().filter_map(first));
        let mut hits: Vec<Hit<'t>> = Vec::new();
        while let Some((table, fate)) = open.pop() {
            if !hits
                .iter()
                .any(|it| it.0.name == table.name && it.1 == fate)
            {
                hits.push((table, fate));
                let links = self.links_to(table, fate).into_iter();
                open.extend(links.filter_map(|it| Some((it.child, it.passed_on(fate)?))));
            }
        }
        hits
    }

    /// Returns those of the keys that reference one row, and of the keys that their actions reach.
    fn protections<'t>(
        &'t self,
        (table, alias): (&'t Table, &str),
        fate: Fate<'t>,
        (depth, is_replaced): (usize, bool),
        walk: &mut Walk<'t>,
    ) -> Vec<Protection<'t>> {
        let mut links = self.links_to(table, fate);
        // InnoDB takes the parent's keys in their order, and the foreign keys of each by name.
        links.sort_by_key(|link| {
            let mut keys = table.keys.iter();
            let key = keys.position(|key| key.begins_with(&link.key.parent_columns));
            (key, link.key.name.clone())
        });
        let (outer, mut found) = (walk.begun.len(), Vec::new());
        for link in links {
            if link.restricts(fate) {
                if is_replaced || walk.asks_all || link.is_hit(&walk.all) {
                    found.extend(self.protects(&link, alias, walk).map(|it| (link, it)));
                }
            } else if link.acts_unlike_mysql(fate) {
                let has_child = link.joins(0, [PROTECTING, alias]);
                let has_child = any_row(link.child, PROTECTING, &has_child);
                found.push((link, has_child));
            } else if link.passed_on(fate).is_some() {
                let at = walk.begun.len();
                walk.begun.push(Begun {
                    link: link.clone(),
                    alias: alias.to_owned(),
                    fate,
                    hits: None,
                });
                found.extend(self.protections_below((&link, alias), fate, depth, walk));
                walk.begun[at].hits = Some(self.hits_of(&[link], fate));
            }
        }
        walk.begun.truncate(outer);
        found
    }

    /// Returns those of the children that the action of a key changes.
    fn protections_below<'t>(
        &'t self,
        (link, alias): (&Link<'t>, &str),
        fate: Fate<'_>,
        depth: usize,
        walk: &mut Walk<'t>,
    ) -> Vec<Protection<'t>> {
        walk.followed += 1;
        let is_near = depth < DEPTH_MAX && walk.followed <= CASCADES_MAX;
        let Some(next) = link.passed_on(fate).filter(|_| is_near) else {
            return Vec::new();
        };
        // Only a cascade of new values can give a child's key to another child.
        let is_replaced = fate.is_some() && link.action(fate) == Some("CASCADE");
        let child = format!("mysql_reached_{depth}");
        let below = self.protections((link.child, &child), next, (depth + 1, is_replaced), walk);
        let lifted = |(key, protects)| (key, link.any_child((&child, alias), protects));
        below.into_iter().map(lifted).collect()
    }

    /// Returns the condition for a key without an action, unless the key is left to the engine.
    fn protects<'t>(&'t self, link: &Link<'t>, parent: &str, walk: &Walk<'t>) -> Option<Sql> {
        // Another client may have declared the key DEFERRABLE.
        if link.child.columns.iter().any(|it| it.is_of_other_client)
            && self.context.definitions.unsaid(&link.child.name).is_some()
        {
            return None;
        }
        let mut terms = vec![link.joins(0, [PROTECTING, parent])];
        for begun in &walk.begun {
            for way in self.ways_to(link, begun)? {
                let is_gone = is_reached(&way, [PROTECTING, &begun.alias]);
                terms.push(compose("NOT coalesce({}, 0)", &[&is_gone]));
            }
        }
        Some(any_row(link.child, PROTECTING, &terms.joined(" AND ")))
    }

    /// Returns the chains of keys by which an action has taken children of `goal`, unless they are too many or too long.
    fn ways_to<'t>(&'t self, goal: &Link<'t>, begun: &Begun<'t>) -> Option<Vec<Vec<Link<'t>>>> {
        if begun.hits.as_ref().is_some_and(|hits| !goal.is_hit(hits)) {
            return Some(Vec::new());
        }
        let (mut open, mut ways) = (vec![(vec![begun.link.clone()], begun.fate)], Vec::new());
        while let Some((way, fate)) = open.pop() {
            let last = way.last()?;
            let (table, next) = (last.child, last.passed_on(fate)?);
            if begun.hits.is_some() {
                for link in self.links_to(table, next) {
                    if goal.is_hit(&self.hits_of(std::slice::from_ref(&link), next)) {
                        open.push(([way.clone(), vec![link]].concat(), next));
                    }
                }
            }
            if way.len() > DEPTH_MAX || ways.len() + open.len() > WAYS_MAX {
                return None;
            }
            if goal.is_hit(&[(table, next)]) {
                ways.push(way);
            }
        }
        Some(ways)
    }
}

/// Returns the test that the row `last` descends from the row `first` along these keys.
fn is_reached(way: &[Link<'_>], [last, first]: [&str; 2]) -> Sql {
    match way {
        [] => Sql::number(0),
        [only] => only.joins(0, [last, first]),
        [before @ .., link] => {
            let parent = format!("mysql_way_{}", before.len());
            let terms = [
                link.joins(1, [&parent, last]),
                is_reached(before, [&parent, first]),
            ];
            any_row(link.parent, &parent, &terms.joined(" AND "))
        }
    }
}
