//! Foreign keys without an action, which InnoDB checks at each row and the engine only when the statement ends (ADR 457).
//!
//! By then another row may have taken the parent's key, or a cascade may have removed the child. So a write asks for the
//! children of each parent that it changes, wherever the engine's check could miss them.

use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_schema::definition::Table;
use tidegate_sql::names;

use super::Writer;
use super::references::{CASCADES_MAX, DEPTH_MAX, Fate, Link};

/// A table whose rows an action deletes or changes.
type Hit<'t> = (&'t Table, Fate<'t>);

/// The keys that a walk along cascades leaves to the engine.
struct Walk<'t> {
    /// What the actions so far do. InnoDB may find no child there any more.
    earlier: Vec<Hit<'t>>,
    /// What all actions of a deletion do. No other child can go, so the engine finds it.
    all: Vec<Hit<'t>>,
    followed: usize,
}

impl Link<'_> {
    fn restricts(&self, fate: Fate<'_>) -> bool {
        matches!(self.action(fate), None | Some("NO ACTION" | "RESTRICT"))
            && self.child.name != self.parent.name
            && self.child.has_foreign_keys_in_mysql()
            && self.parent.has_foreign_keys_in_mysql()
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
    /// Returns tests that give 1, or fail at a row with a child that InnoDB protects from this fate. `is_replaced` says
    /// that the statement can give the row's key to another row.
    pub(super) fn restrictions<'t>(
        &'t self,
        (table, alias): (&'t Table, &str),
        fate: Fate<'t>,
        is_replaced: bool,
    ) -> Vec<Sql> {
        let mut links = self.links_to(table, fate);
        // InnoDB takes the parent's keys in their order, and the foreign keys of each by name.
        links.sort_by_key(|link| {
            let mut keys = table.keys.iter();
            let key = keys.position(|key| key.begins_with(&link.key.parent_columns));
            (key, link.key.name.clone())
        });
        let mut walk = Walk {
            earlier: Vec::new(),
            all: Vec::new(),
            followed: 0,
        };
        for link in &links {
            self.add_hits(link, fate, &mut walk.all);
        }
        let mut tests = Vec::new();
        for link in &links {
            self.add_hits(link, fate, &mut walk.earlier);
            tests.extend(self.restriction((link, alias), fate, (0, is_replaced), &mut walk));
        }
        tests
    }

    /// Adds what the action of a key does, to the end of its cascades.
    fn add_hits<'t>(&'t self, link: &Link<'t>, fate: Fate<'_>, hits: &mut Vec<Hit<'t>>) {
        let mut open = Vec::from_iter(link.passed_on(fate).map(|next| (link.child, next)));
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
    }

    /// Returns the test for one key of the parent that goes by `alias`, or for the keys that its action reaches.
    fn restriction<'t>(
        &'t self,
        (link, alias): (&Link<'t>, &str),
        fate: Fate<'_>,
        (depth, is_replaced): (usize, bool),
        walk: &mut Walk<'t>,
    ) -> Option<Sql> {
        if link.restricts(fate) {
            // Another client may have declared the key DEFERRABLE.
            let may_be_deferred = link.child.columns.iter().any(|it| it.is_of_other_client)
                && self.context.definitions.unsaid(&link.child.name).is_some();
            let is_needed = !may_be_deferred
                && !link.is_hit(&walk.earlier)
                && (is_replaced || link.is_hit(&walk.all));
            return is_needed.then(|| link.forbid(&link.exists(0, alias, true), None, ""));
        }
        let next = link.passed_on(fate)?;
        walk.followed += 1;
        if depth == DEPTH_MAX || walk.followed > CASCADES_MAX {
            return None;
        }
        // Only a cascade of new values can give a child's key to another child.
        let below = (
            depth + 1,
            fate.is_some() && link.action(fate) == Some("CASCADE"),
        );
        let child = format!("mysql_reached_{depth}");
        let links = self.links_to(link.child, next);
        let tests = links
            .iter()
            .filter_map(|it| self.restriction((it, &child), next, below, walk));
        let tests = Vec::from_iter(tests);
        tests.first()?;
        let fails = compose("NOT ({})", &[&tests.joined(" AND ")]);
        Some(compose(
            "NOT {}",
            &[&link.any_child((&child, alias), fails)],
        ))
    }
}
