//! The foreign keys of a database. A push reads them in its transaction, because its node may have an older schema.

use std::collections::{HashMap, HashSet};

use tidegate_engine::Value;
use tidegate_engine::ddl::fold;
use tidegate_sql::names::{quote, same};
use tidegate_sql::stored_text::words;

use super::change::{Change, Row, Shape, list, run};
use crate::error::WireError;
use crate::session::Session;

const REFERENCES: &str = r#"SELECT t.name, k.id, k."table", k."from",
    coalesce(k."to", (SELECT c.name FROM pragma_table_info(k."table") AS c WHERE c.pk = k.seq + 1)), k.on_delete
    FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS k WHERE t.type = 'table' ORDER BY 1, 2"#;
const CLAUSES: &str =
    "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND instr(lower(sql), 'conflict')";

/// Names are folded.
#[derive(Default)]
pub(super) struct Keys {
    by_child: HashMap<String, Vec<Reference>>,
    by_parent: HashMap<String, Vec<Reference>>,
    /// The tables with an ON CONFLICT clause, in which a change that comes too early need not simply fail.
    pub resolving: HashSet<String>,
}

#[derive(Clone)]
pub(super) struct Reference {
    pub child: String,
    parent: String,
    from: Vec<String>,
    to: Vec<String>,
    cascades: bool,
}

impl Keys {
    pub async fn read(session: &mut Session) -> Result<Self, WireError> {
        let name = |value: &Value| fold(value.as_text().unwrap_or_default());
        let mut keys = Self::default();
        let found = run(session, REFERENCES, &[]).await?;
        for rows in found.rows.chunk_by(|a, b| a[..2] == b[..2]) {
            let [from, to] = [3, 4].map(|at| rows.iter().map(|row| name(&row[at])).collect());
            let key = Reference {
                child: name(&rows[0][0]),
                parent: name(&rows[0][2]),
                from,
                to,
                cascades: name(&rows[0][5]) == "cascade",
            };
            keys.by_child
                .entry(key.child.clone())
                .or_default()
                .push(key.clone());
            keys.by_parent
                .entry(key.parent.clone())
                .or_default()
                .push(key);
        }
        for row in run(session, CLAUSES, &[]).await?.rows {
            let sql = row[1].as_text().unwrap_or_default();
            if words(sql).any(|(_, place)| same(&sql[place], "conflict")) {
                keys.resolving.insert(name(&row[0]));
            }
        }
        Ok(keys)
    }

    pub fn to(&self, parent: &str) -> &[Reference] {
        self.by_parent.get(parent).map_or(&[], Vec::as_slice)
    }

    pub fn is_child(&self, table: &str) -> bool {
        self.by_child.contains_key(table)
    }

    /// True if the table has children, and all refer to the key by which this shape names its row.
    pub fn all_refer_to(&self, shape: &Shape) -> bool {
        let is_key = |it: &Reference| {
            it.to.len() == shape.key.len() && it.to.iter().all(|name| shape.key.contains(name))
        };
        let all = self.to(&shape.table);
        !all.is_empty() && all.iter().all(is_key)
    }

    /// The rows to which the values of a change refer.
    pub fn parents(&self, change: &Change) -> Vec<Row> {
        let parent = |key: &Reference| {
            let values: Option<Vec<_>> = key.from.iter().map(|it| change.value(it)).collect();
            Row::new(&key.parent, key.to.iter().zip(values?))
        };
        self.by_child
            .get(&change.shape.table)
            .into_iter()
            .flatten()
            .filter_map(parent)
            .collect()
    }

    /// Returns the rows whose deletion would cascade to the stored row of a change, by way of a parent that the change replaces.
    pub async fn left_by(
        &self,
        session: &mut Session,
        change: &Change,
    ) -> Result<HashSet<Row>, WireError> {
        let (shape, new_parents) = (&change.shape, self.parents(change));
        let cascading = |table: &String| {
            self.by_child
                .get(table)
                .into_iter()
                .flatten()
                .filter(|it| it.cascades)
        };
        let set = cascading(&shape.table)
            .filter(|key| key.from.iter().any(|it| shape.columns.contains(it)));
        let mut open = Vec::from_iter(set.map(|key| (key, &shape.key, change.key())));
        let mut found = HashSet::new();
        while let Some((key, names, values)) = open.pop() {
            let sql = format!(
                "SELECT {} FROM {} WHERE {}",
                list(&key.from, ", ", |it| it),
                quote(&key.child),
                list(names, " AND ", |it| it + " = ?")
            );
            for values in run(session, &sql, &values).await?.rows {
                let parent = Row::new(&key.parent, key.to.iter().zip(&values));
                if parent.is_some_and(|it| !new_parents.contains(&it) && found.insert(it)) {
                    open.extend(cascading(&key.parent).map(|next| (next, &key.to, values.clone())));
                }
            }
        }
        Ok(found)
    }

    /// The UPDATE that a DELETE by row id and an INSERT amount to, if the row keeps the values to which children refer. Its
    /// arguments are those of the INSERT, and then the row id.
    pub fn as_update(&self, insert: &Shape) -> Option<String> {
        let numbered = || insert.columns.iter().zip(1_usize..);
        let is_referenced =
            |name: &String| self.to(&insert.table).iter().any(|it| it.to.contains(name));
        let equal = |(name, number): (&String, usize)| format!("{} = ?{number}", quote(name));
        let kept =
            Vec::from_iter(numbered().filter(|it| is_referenced(it.0)).map(equal)).join(" OR ");
        let (table, all) = (
            quote(&insert.table),
            Vec::from_iter(numbered().map(equal)).join(", "),
        );
        let last = insert.columns.len() + 1;
        (!kept.is_empty())
            .then(|| format!("UPDATE {table} SET {all} WHERE rowid = ?{last} AND ({kept})"))
    }

    /// Further terms for a condition, which only a row without children meets.
    pub fn and_is_childless(&self, table: &str) -> String {
        let (parent, child) = (quote(table), quote(&format!("child of {table}")));
        let term = |key: &Reference| {
            let pairs = key.to.iter().zip(&key.from);
            let equal =
                pairs.map(|(to, from)| format!("{parent}.{} = {child}.{}", quote(to), quote(from)));
            let (name, equal) = (quote(&key.child), Vec::from_iter(equal).join(" AND "));
            format!(" AND NOT EXISTS (SELECT 1 FROM {name} AS {child} WHERE {equal})")
        };
        self.to(table).iter().map(term).collect()
    }
}
