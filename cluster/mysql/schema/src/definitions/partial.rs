//! The definitions of some tables, so that a statement about one table does not pay for all.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::sync::Arc;

use tidegate_mysql_functions::patterns::matches_like;
use tidegate_sql::names;
use tidegate_sql::shared_map::SharedMap;
use tidegate_sql::value::Value;

use super::{DATABASE_ROW, DEFAULT_PREFIX, Definitions, TABLE, links_of};

type Rows = Vec<Vec<Value>>;

/// The rows of [`Definitions::QUERIES`].
#[derive(Debug, Clone, Default)]
pub struct Texts {
    /// By the name of their table, in lower case.
    objects: SharedMap<String, Arc<Rows>>,
    triggers: SharedMap<String, Arc<Rows>>,
    definitions: SharedMap<String, Arc<Rows>>,
    /// The keys of `definitions` by row id.
    defined: SharedMap<i64, String>,
}

impl Texts {
    /// The first query for one table.
    pub const OF_TABLE: &'static str =
        "SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE tbl_name = ? ORDER BY rowid";

    /// The same for all triggers.
    pub const TRIGGERS: &'static str = "SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE argument = 'trigger' ORDER BY rowid";

    /// The second, with row ids.
    pub const DEFINITIONS: &'static str = "SELECT name, definition, rowid FROM mysql_schema";

    /// Adds rows of the first query.
    pub fn add_objects(&mut self, rows: Rows) {
        for row in rows {
            let table = text_at(&row, 2).to_lowercase();
            let all = match text_at(&row, 0) {
                // No definition comes of these.
                "view" => continue,
                _ if names::is_reserved(&table) => continue,
                "trigger" => &mut self.triggers,
                _ => &mut self.objects,
            };
            all.change(table, |rows| Arc::make_mut(rows).push(row));
        }
    }

    /// Takes the rows of [`Self::TRIGGERS`] in place of all triggers.
    pub fn set_triggers(&mut self, rows: Rows) {
        self.triggers = SharedMap::default();
        self.add_objects(rows);
    }

    /// Removes those of a table and its indexes.
    pub fn remove_objects(&mut self, table: &str) {
        remove(&mut self.objects, table.to_lowercase(), |row| {
            names::same(text_at(row, 2), table)
        });
    }

    /// Takes the rows of [`Self::DEFINITIONS`] in place of those with these ids, or of all.
    pub fn set_definitions(&mut self, ids: Option<&BTreeSet<i64>>, rows: Rows) {
        let id_of = |row: &[Value]| row.get(2).and_then(Value::as_integer);
        if ids.is_none() {
            (self.definitions, self.defined) = Default::default();
        }
        for id in ids.into_iter().flatten() {
            if let Some(name) = self.defined.remove(id) {
                remove(&mut self.definitions, name, |row| id_of(row) == Some(*id));
            }
        }
        for row in rows {
            let name = text_at(&row, 0).to_lowercase();
            self.defined
                .extend(id_of(&row).map(|id| (id, name.clone())));
            self.definitions.change(name, |rows| {
                let at = rows.partition_point(|it| text_at(it, 0) < text_at(&row, 0));
                Arc::make_mut(rows).insert(at, row);
            });
        }
    }

    /// The names, in lower case, of the tables and views whose rows differ.
    pub fn differences(&self, other: &Self) -> BTreeSet<String> {
        let is_same = |one: &Arc<Rows>, other: &Arc<Rows>| Arc::ptr_eq(one, other) || one == other;
        let objects = self.objects.differences(&other.objects, is_same);
        let definitions = self.definitions.differences(&other.definitions, is_same);
        let triggers = self.triggers.differences(&other.triggers, is_same);
        objects
            .into_iter()
            .chain(triggers)
            .chain(definitions)
            .collect()
    }

    fn read(&self, names: &BTreeSet<String>) -> Definitions {
        let [mut objects, triggers, definitions] =
            [&self.objects, &self.triggers, &self.definitions]
                .map(|all| Vec::from_iter(rows_of(all, names).cloned()));
        objects.extend(triggers);
        Definitions::read([&objects, &definitions])
    }
}

impl Definitions {
    /// Those of `texts`, where `self` was read from `earlier`.
    pub fn read_again(&self, earlier: &Texts, texts: &Texts) -> Self {
        let changed = texts.differences(earlier);
        let is_changed = |name: &str| changed.contains(&name.to_lowercase());
        let concerns_all = self.is_entangled
            || is_changed(DATABASE_ROW)
            || changed.iter().any(|it| it.starts_with(DEFAULT_PREFIX));
        let part = (!concerns_all).then(|| texts.read(&changed));
        let Some(part) = part.filter(|part| !part.is_entangled) else {
            return texts.read(&texts.differences(&Texts::default()));
        };
        let stays = |name: &String| !changed.contains(name);
        let triggers = self
            .triggers
            .iter()
            .filter(|(table, ..)| !is_changed(table));
        let links = changed
            .iter()
            .filter_map(|name| self.stored(name))
            .flat_map(links_of);
        let indexes = rows_of(&earlier.objects, &changed).filter(|row| text_at(row, 0) == "index");
        let indexes = indexes.map(|row| text_at(row, 1).to_lowercase());
        Self {
            tables: replaced(&self.tables, changed.iter().cloned(), &part.tables),
            children: replaced(&self.children, links, &part.children),
            index_names: replaced(&self.index_names, indexes, &part.index_names),
            triggers: triggers.cloned().chain(part.triggers).collect(),
            indexes: merged(&self.indexes, part.indexes, |index| {
                !is_changed(&index.table)
            }),
            default_markers: merged(
                &self.default_markers,
                part.default_markers,
                |([table, _], _)| stays(table),
            ),
            unsaid: merged(&self.unsaid, part.unsaid, |(table, _)| stays(table)),
            views: merged(&self.views, part.views, |(name, _)| stays(name)),
            programs: self.programs.updated(&changed, &part.programs),
            is_kept: part.is_kept || (self.is_kept && !is_changed(TABLE)),
            charset: self.charset.clone(),
            variables: self.variables.clone(),
            ..Self::default()
        }
    }

    /// For the catalogue: the same without the tables and views of other names.
    pub fn only<'n>(&self, names: impl IntoIterator<Item = &'n String>) -> Self {
        let (mut tables, mut views) = (SharedMap::default(), BTreeMap::new());
        for name in names.into_iter().map(|name| name.to_lowercase()) {
            tables.extend(self.tables.get(&name).map(|it| (name.clone(), it.clone())));
            views.extend(self.views.get(&name).map(|it| (name, it.clone())));
        }
        Self {
            tables,
            views: Arc::new(views),
            ..self.clone()
        }
    }

    /// The same by a pattern of LIKE.
    pub fn only_like(&self, pattern: &str) -> Self {
        let start = String::from_iter(pattern.chars().take_while(char::is_ascii_alphanumeric))
            .to_lowercase();
        let tables = self
            .tables
            .iter_from(|name| *name < start)
            .take_while(|(name, _)| name.starts_with(&start));
        let names = tables
            .map(|(_, table)| &table.name)
            .chain(self.views().map(|view| &view.table.name));
        self.only(names.filter(|name| matches_like(name, pattern)))
    }
}

fn rows_of<'t>(
    all: &'t SharedMap<String, Arc<Rows>>,
    names: &BTreeSet<String>,
) -> impl Iterator<Item = &'t Vec<Value>> {
    names
        .iter()
        .filter_map(|name| all.get(name))
        .flat_map(|rows| rows.iter())
}

fn remove(all: &mut SharedMap<String, Arc<Rows>>, name: String, is_it: impl Fn(&[Value]) -> bool) {
    let rows = all.remove(&name).unwrap_or_default();
    let others = Vec::from_iter(rows.iter().filter(|row| !is_it(row)).cloned());
    if !others.is_empty() {
        all.insert(name, Arc::new(others));
    }
}

fn replaced<K: Ord + Hash + Clone, V: Clone>(
    old: &SharedMap<K, V>,
    gone: impl Iterator<Item = K>,
    new: &SharedMap<K, V>,
) -> SharedMap<K, V> {
    let mut all = old.clone();
    for key in gone {
        all.remove(&key);
    }
    all.extend(new.iter().map(|(key, value)| (key.clone(), value.clone())));
    all
}

fn merged<C>(old: &Arc<C>, new: Arc<C>, stays: impl Fn(&C::Item) -> bool) -> Arc<C>
where
    C: Clone + IntoIterator + FromIterator<<C as IntoIterator>::Item>,
{
    let old = C::clone(old).into_iter().filter(stays);
    Arc::new(old.chain(Arc::unwrap_or_clone(new)).collect())
}

fn text_at(row: &[Value], at: usize) -> &str {
    row.get(at).and_then(Value::as_text).unwrap_or_default()
}
