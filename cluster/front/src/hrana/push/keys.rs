//! The foreign keys of a database. A push reads them in its transaction, because its node may have an older schema.

use std::collections::{HashMap, HashSet};

use tidegate_engine::Value;
use tidegate_engine::ddl::fold;
use tidegate_sql::names::{quote, same};
use tidegate_sql::stored_text::words;

use super::change::{Change, ROW_ID, Row, Shape, Target, list, run};
use crate::error::WireError;
use crate::session::Session;

const REFERENCES: &str = r#"SELECT t.name, k.id, k."table", k."from",
    coalesce(k."to", (SELECT c.name FROM pragma_table_info(k."table") AS c WHERE c.pk = k.seq + 1)), k.on_delete
    FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS k WHERE t.type = 'table' ORDER BY 1, 2"#;
/// Each table has a row here, even without a primary key.
const PRIMARY_KEYS: &str = "SELECT t.name, CASE WHEN c.pk > 0 THEN c.name END FROM sqlite_schema AS t, pragma_table_info(t.name) AS c
    WHERE t.type = 'table' AND (c.pk > 0 OR c.cid = 0) ORDER BY 1";
const CLAUSES: &str =
    "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND instr(lower(sql), 'conflict')";

/// Names are folded.
#[derive(Default)]
pub(super) struct Keys {
    by_child: HashMap<String, Vec<Reference>>,
    by_parent: HashMap<String, Vec<Reference>>,
    /// The columns by which a DELETE names a row of each table.
    identities: HashMap<String, Vec<String>>,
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
        let found = run(session, PRIMARY_KEYS, &[]).await?;
        for rows in found.rows.chunk_by(|a, b| a[0] == b[0]) {
            let mut columns =
                Vec::from_iter(rows.iter().filter_map(|row| row[1].as_text()).map(fold));
            if columns.is_empty() {
                columns.push(ROW_ID.to_owned());
            }
            keys.identities.insert(name(&rows[0][0]), columns);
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

    /// The rows to which the values of a change refer.
    pub fn parents(&self, change: &Change) -> Vec<Row> {
        let parent = |key: &Reference| {
            let values: Option<Vec<_>> = key.from.iter().map(|it| change.value(it)).collect();
            Row::new(&key.parent, key.to.iter().zip(values?))
        };
        self.set_by(change).filter_map(parent).collect()
    }

    /// Returns whether a change of a parent gives up the unique value by which a change of a child names it.
    pub fn is_renamed(&self, child: &Change, parent: &Change) -> bool {
        let keys = self
            .set_by(child)
            .filter(|it| it.parent == parent.shape.table);
        keys.flat_map(|it| it.from.iter().zip(&it.to))
            .filter(|(_, to)| !parent.shape.key.contains(to))
            .filter_map(|(from, to)| child.value(from).zip(parent.value(to)))
            .any(|(named, new)| named != new)
    }

    /// Returns the stored rows of these tables to which a change would make its row refer.
    pub async fn stored_parents(
        &self,
        session: &mut Session,
        change: &Change,
        tables: &HashSet<String>,
    ) -> Result<Vec<Row>, WireError> {
        let mut found = Vec::new();
        for key in Vec::from_iter(self.set_by(change).filter(|it| tables.contains(&it.parent))) {
            let mut stored = Vec::new();
            if key.from.iter().any(|it| change.value(it).is_none())
                && let Some((names, values)) = change.target()
            {
                stored = select(session, &key.from, &key.child, &names, &values).await?;
            }
            let value = |at: usize| change.value(&key.from[at]).or(stored.get(at)).cloned();
            let values =
                Vec::from_iter((0..key.from.len()).map(|at| value(at).unwrap_or(Value::Null)));
            found.extend(self.find(session, key, &values).await?);
        }
        Ok(found)
    }

    /// Returns the rows whose deletion would cascade to the stored row of a change, by way of a parent that the change replaces.
    pub async fn left_by(
        &self,
        session: &mut Session,
        change: &Change,
        target: Option<Target>,
    ) -> Result<HashSet<Row>, WireError> {
        let (mut found, new_parents) = (HashSet::new(), self.parents(change));
        let Some((names, values)) = target else {
            return Ok(found);
        };
        let mut open = Vec::from_iter(self.set_by(change).map(|key| (key, &names, values.clone())));
        while let Some((key, names, values)) = open.pop() {
            if !key.cascades {
                continue;
            }
            let values = select(session, &key.from, &key.child, names, &values).await?;
            if Row::new(&key.parent, key.to.iter().zip(&values))
                .is_some_and(|it| !new_parents.contains(&it))
                && let Some(parent) = self.find(session, key, &values).await?
                && found.insert(parent)
            {
                open.extend(
                    self.of(&key.parent)
                        .iter()
                        .map(|next| (next, &key.to, values.clone())),
                );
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

    /// Returns whether a stored row refers to the row of a change. A row that is missing counts as having children.
    pub async fn has_children(
        &self,
        session: &mut Session,
        change: &Change,
    ) -> Result<bool, WireError> {
        let (table, condition) = (&change.shape.table, change.shape.condition(""));
        let sql = format!(
            "SELECT 1 FROM {} WHERE {condition}{}",
            quote(table),
            self.and_is_childless(table)
        );
        Ok(run(session, &sql, &change.key()).await?.rows.is_empty())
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

    fn of(&self, child: &str) -> &[Reference] {
        self.by_child.get(child).map_or(&[], Vec::as_slice)
    }

    /// Returns the foreign keys of which a change sets a column.
    fn set_by(&self, change: &Change) -> impl Iterator<Item = &Reference> {
        let all = self.of(&change.shape.table).iter();
        all.filter(|key| key.from.iter().any(|it| change.value(it).is_some()))
    }

    /// Returns the parent with these values as a DELETE names it. The key may be another unique one, or have a collation.
    async fn find(
        &self,
        session: &mut Session,
        key: &Reference,
        values: &[Value],
    ) -> Result<Option<Row>, WireError> {
        let Some(identity) = self.identities.get(&key.parent) else {
            return Ok(None);
        };
        let found = select(session, identity, &key.parent, &key.to, values).await?;
        Ok(Row::new(&key.parent, identity.iter().zip(&found)))
    }
}

/// Returns some columns of the row that has these values in a key, or nothing if there is no such row.
async fn select(
    session: &mut Session,
    columns: &[String],
    table: &str,
    key: &[String],
    values: &[Value],
) -> Result<Vec<Value>, WireError> {
    if values.contains(&Value::Null) {
        return Ok(Vec::new());
    }
    let sql = format!(
        "SELECT {} FROM {} WHERE {} LIMIT 1",
        list(columns, ", ", |it| it),
        quote(table),
        list(key, " AND ", |it| it + " = ?")
    );
    Ok(run(session, &sql, values)
        .await?
        .rows
        .pop()
        .unwrap_or_default())
}
