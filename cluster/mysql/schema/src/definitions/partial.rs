//! The definitions of some tables, so that a statement about one table does not pay for all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tidegate_mysql_functions::patterns::matches_like;
use tidegate_sql::value::Value;

use super::{DATABASE_ROW, Definitions, TABLE};

type Rows = Vec<Vec<Value>>;

/// The rows of [`Definitions::QUERIES`].
#[derive(Debug, Clone, Default)]
pub struct Texts {
    /// By the name of their table, as the engine folds it.
    objects: BTreeMap<String, Arc<Rows>>,
    definitions: Arc<Rows>,
}

impl Texts {
    /// The first query for one table.
    pub const OF_TABLE: &'static str =
        "SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE tbl_name = ? ORDER BY rowid";

    /// Adds rows of the first query.
    pub fn add_objects(&mut self, rows: Rows) {
        for row in rows {
            let table = text_at(&row, 2).to_ascii_lowercase();
            Arc::make_mut(self.objects.entry(table).or_default()).push(row);
        }
    }

    /// Removes those of a table.
    pub fn remove_objects(&mut self, table: &str) {
        self.objects.remove(&table.to_ascii_lowercase());
    }

    /// Takes the rows of the second.
    pub fn set_definitions(&mut self, rows: Rows) {
        self.definitions = Arc::new(rows);
    }

    /// The names, in lower case, of the tables and views whose rows differ.
    pub fn differences(&self, other: &Self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for (one, other) in [(self, other), (other, self)] {
            for (name, rows) in &one.objects {
                if !other
                    .objects
                    .get(name)
                    .is_some_and(|it| Arc::ptr_eq(it, rows) || it == rows)
                {
                    names.insert(name.to_lowercase());
                }
            }
            let known =
                BTreeMap::from_iter(other.definitions.iter().map(|row| (text_at(row, 0), row)));
            let changed = one
                .definitions
                .iter()
                .filter(|row| known.get(text_at(row, 0)) != Some(row));
            names.extend(changed.map(|row| text_at(row, 0).to_lowercase()));
        }
        names
    }

    fn read(&self, is_wanted: impl Fn(&str) -> bool) -> Definitions {
        let objects = self.objects.iter().filter(|(name, _)| is_wanted(name));
        let objects = Vec::from_iter(objects.flat_map(|(_, rows)| rows.iter().cloned()));
        let definitions = self
            .definitions
            .iter()
            .filter(|row| is_wanted(text_at(row, 0)));
        Definitions::read([&objects, &Vec::from_iter(definitions.cloned())])
    }
}

impl Definitions {
    /// Those of `texts`, which have these [`Texts::differences`] from the texts that `self` was read from.
    pub fn read_again(&self, texts: &Texts, changed: &BTreeSet<String>) -> Self {
        let is_changed = |name: &str| changed.contains(&name.to_lowercase());
        let concerns_all = self.is_entangled || is_changed(DATABASE_ROW);
        let part = (!concerns_all).then(|| texts.read(is_changed));
        let Some(part) = part.filter(|part| !part.is_entangled) else {
            return texts.read(|_| true);
        };
        let stays = |name: &String| !changed.contains(name);
        let triggers = self.triggers.iter().filter(|(table, _)| !is_changed(table));
        Self {
            tables: merged(&self.tables, part.tables, |(name, _)| stays(name)),
            triggers: triggers.cloned().chain(part.triggers).collect(),
            indexes: merged(&self.indexes, part.indexes, |index| {
                !is_changed(&index.table)
            }),
            index_names: merged(&self.index_names, part.index_names, |(_, table)| {
                stays(table)
            }),
            default_markers: merged(
                &self.default_markers,
                part.default_markers,
                |([table, _], _)| stays(table),
            ),
            unsaid: merged(&self.unsaid, part.unsaid, |(table, _)| stays(table)),
            views: merged(&self.views, part.views, |(name, _)| stays(name)),
            is_kept: part.is_kept || (self.is_kept && !is_changed(TABLE)),
            charset: self.charset.clone(),
            temporary: Vec::new(),
            renamed: Vec::new(),
            is_entangled: false,
            has_older_member: false,
        }
    }

    /// For the catalogue: the same without the tables and views of other names.
    pub fn only<'n>(&self, names: impl IntoIterator<Item = &'n String>) -> Self {
        let (mut tables, mut views) = (BTreeMap::new(), BTreeMap::new());
        for name in names.into_iter().map(|name| name.to_lowercase()) {
            tables.extend(self.tables.get(&name).map(|it| (name.clone(), it.clone())));
            views.extend(self.views.get(&name).map(|it| (name, it.clone())));
        }
        Self {
            tables: Arc::new(tables),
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
            .range(start.clone()..)
            .take_while(|(name, _)| name.starts_with(&start));
        let names = tables
            .map(|(_, table)| &table.name)
            .chain(self.views().map(|view| &view.table.name));
        self.only(names.filter(|name| matches_like(name, pattern)))
    }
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
