//! Brings a stored definition up to date with what other clients have done to its table (ADR 210).
//!
//! The engine's schema says which columns and indexes exist. The definition adds what only MySQL can say, for each
//! column that it still describes.

use sqlparser::parser::Parser;
use tidegate_sql::builtins::FULLTEXT_CONDITION;
use tidegate_sql::columns::DeclaredIndex;
use tidegate_sql::{markers, names};

use super::column_type::ColumnType;
use super::definition::{ColumnDefinition, Form, Table};
use super::engine_text::default_sql;
use super::grammar::GRAMMAR;
use super::keys::{Key, KeyKind};

/// What the engine's schema has of a table beside its description.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    /// The declared type of each column.
    pub types: Vec<String>,
    /// The names of its indexes, and what those hold that could be a key's.
    pub indexes: Vec<(String, Option<DeclaredIndex>)>,
}

/// The type that a column was declared with. Ours say it behind a word for the engine.
pub(crate) fn written_type(declared: &str) -> Option<ColumnType> {
    let lower = declared.to_ascii_lowercase();
    let mut parser = Parser::new(GRAMMAR)
        .try_with_sql(without_affinity(&lower))
        .ok()?;
    ColumnType::read(&parser.parse_data_type().ok()?).ok()
}

/// `lower` is a declared type in lower case.
pub(crate) fn without_affinity(lower: &str) -> &str {
    let words = ["text ", "numeric ", "real ", "blob ", "integer "];
    let inner = words.iter().find_map(|word| lower.strip_prefix(word));
    inner.unwrap_or(lower)
}

impl Stored {
    /// The table that `described` says in the engine's words, with all that still holds of `defined`.
    pub fn follow(&self, described: &Table, mut defined: Table) -> Table {
        self.follow_renames(described, &mut defined);
        let (mut columns, mut kept) = (Vec::new(), Vec::new());
        for mut column in std::mem::take(&mut defined.columns) {
            let mut all = self.columns(described);
            let Some((now, declared)) = all.find(|(now, _)| names::same(&now.name, &column.name))
            else {
                continue;
            };
            if describes(&column, now, declared) {
                column.nullable = now.nullable;
                column.lacks_default = now.lacks_default;
                column.is_of_other_client = !is_ours(&column, now, declared);
                // Only a copy changes the default of such a column, and that writes the type in our way.
                if column.is_of_other_client {
                    column.default.clone_from(&now.default);
                }
                kept.push(column.name.clone());
                columns.push(column);
            } else {
                columns.push(now.clone());
            }
        }
        if kept.is_empty() {
            return described.clone();
        }
        defined.columns = columns;
        for column in &described.columns {
            if defined.find(&column.name).is_none() {
                defined.columns.push(column.clone());
            }
        }
        defined.columns.sort_by_key(ColumnDefinition::is_hidden);
        self.follow_keys(described, &mut defined);
        self.find_markers(&mut defined);
        defined.compare_as(described);
        defined.name.clone_from(&described.name);
        defined
    }

    /// Among definitions without a table, the one that this table had under its former name.
    pub fn former<'d>(&self, described: &Table, orphans: &'d [Table]) -> Option<&'d Table> {
        let known = orphans
            .iter()
            .filter_map(|old| Some((self.distance(described, old)?, old)));
        let mut known = Vec::from_iter(known);
        known.sort_by_key(|(distance, _)| *distance);
        match known[..] {
            [(first, _), (second, _), ..] if first == second => None,
            [(_, nearest), ..] => Some(nearest),
            [] => None,
        }
    }

    /// How many columns have changed, if `defined` can be a definition of this table.
    fn distance(&self, described: &Table, defined: &Table) -> Option<usize> {
        let same_in = |defined: &Table| {
            let same = self.columns(described).filter(|(now, declared)| {
                (defined.find(&now.name)).is_some_and(|column| is_same(column, now, declared))
            });
            same.count()
        };
        let all = described.columns.len().max(defined.columns.len());
        let same = same_in(defined);
        // Only a table that a MySQL client made may have changed in more than its name.
        let is_marked = (described.columns.iter()).any(|column| column.form != Form::Plain)
            || (self.indexes.iter()).any(|(name, _)| is_named_after(name, &defined.name));
        if same == all || same == 0 || !is_marked {
            return (same == all).then_some(0);
        }
        let mut renamed = defined.clone();
        self.follow_renames(described, &mut renamed);
        (same_in(&renamed) * 2 > all).then_some(all - same)
    }

    fn columns<'t>(
        &'t self,
        described: &'t Table,
    ) -> impl Iterator<Item = (&'t ColumnDefinition, &'t str)> {
        (described.columns.iter()).zip(self.types.iter().map(String::as_str))
    }

    /// Columns that are gone were renamed, in their order, if new ones are the same but for their names. Unless there are
    /// as many of each, they have to follow the same column too.
    fn follow_renames(&self, described: &Table, defined: &mut Table) {
        let is_gone = |column: &&ColumnDefinition| described.find(&column.name).is_none();
        let gone = Vec::from_iter(defined.columns.iter().filter(is_gone).cloned());
        if gone.is_empty() {
            return;
        }
        let is_new = |(now, _): &(&ColumnDefinition, &str)| defined.find(&now.name).is_none();
        let new = Vec::from_iter(self.columns(described).filter(is_new));
        let before = defined.clone();
        let place = |table: &Table, name: &str| {
            let earlier = table.columns.iter().take_while(|it| it.name != name);
            let stays = |it: &&ColumnDefinition| {
                described
                    .find(&it.name)
                    .and(before.find(&it.name))
                    .is_some()
            };
            earlier
                .filter(stays)
                .last()
                .map(|it| it.name.to_lowercase())
        };
        for column in &gone {
            defined.retain_checks(|check| !check.uses(&column.name));
            let like = new
                .iter()
                .filter(|(now, declared)| is_same(column, now, declared));
            let mut like = Vec::from_iter(like);
            let Some((first, declared)) = like.first() else {
                continue;
            };
            let mut rivals =
                Vec::from_iter(gone.iter().filter(|old| is_same(old, first, declared)));
            if rivals.len() != like.len() {
                let own = place(&before, &column.name);
                rivals.retain(|old| place(&before, &old.name) == own);
                like.retain(|(now, _)| place(described, &now.name) == own);
            }
            if rivals.len() == like.len()
                && let Some(at) = rivals.iter().position(|old| old.name == column.name)
                && defined.find(&like[at].0.name).is_none()
            {
                defined.rename_column(&column.name, &like[at].0.name);
            }
        }
    }

    fn follow_keys(&self, described: &Table, table: &mut Table) {
        let has_columns =
            |key: &Key| (key.parts.iter()).all(|part| described.find(&part.0).is_some());
        let is_primary = |key: &Key| key.kind == KeyKind::Primary;
        let numbered = table.auto_increment().map(|column| column.name.clone());
        self.find_indexes(described, table);
        let taken = Vec::from_iter(table.keys.iter().filter_map(|key| key.index.clone()));
        let has_index = |key: &Key| {
            let mut others = self
                .indexes
                .iter()
                .filter(|(name, _)| !taken.contains(name));
            key.index.is_some()
                || others.any(|(name, _)| names::same(last_part(name), last_part(&key.name)))
        };
        let references = &table.foreign_keys;
        table.keys.retain(|key| {
            let leads_with = |column: &String| names::same(column, &key.parts[0].0);
            let needs_no_index = !key.is_index()
                || (key.parts.len() == 1 && numbered.as_ref().is_some_and(leads_with))
                || (key.kind == KeyKind::Plain
                    && (references.iter()).any(|to| to.columns.first().is_some_and(leads_with)));
            let is_table_key = is_primary(key)
                && (described.keys.iter()).any(|now| is_primary(now) && has_same_parts(now, key));
            has_columns(key) && (needs_no_index || is_table_key || has_index(key))
        });
        for key in described.keys.iter().filter(|key| has_columns(key)) {
            let is_known = |known: &Key| names::same(last_part(&known.name), &key.name);
            // The engine's primary key is the numbered column, whatever key MySQL has on it.
            let is_number = is_primary(key)
                && (table.keys.iter()).any(|known| names::same(&known.parts[0].0, &key.parts[0].0));
            let is_taken =
                !is_primary(key) && (taken.iter()).any(|index| last_part(index) == key.name);
            if !is_number && !is_taken && !table.keys.iter().any(is_known) {
                table.keys.push(key.clone());
            }
        }
        table.keys.sort_by_key(|key| !is_primary(key));
    }

    /// A unique key on a prefix is loose unless an index marks it.
    fn find_markers(&self, table: &mut Table) {
        let mut free = Vec::from_iter(
            self.indexes
                .iter()
                .filter_map(|(name, it)| Some((name, it.as_ref()?))),
        );
        for at in 0..table.keys.len() {
            let Some(lengths) = table.unique_prefixes(&table.keys[at]) else {
                continue;
            };
            let (key, condition) = (
                &mut table.keys[at],
                Some(markers::prefix_condition(&lengths)),
            );
            let found = (free.iter())
                .position(|(_, it)| it.condition == condition && key.begins_with(&it.columns));
            key.marker = found.map(|at| free.remove(at).0.clone());
            key.is_loose = key.marker.is_none();
        }
    }

    /// Gives each key the index with its columns that a MySQL client made. After a rename the two have different names.
    fn find_indexes(&self, described: &Table, table: &mut Table) {
        type Test<'t> = &'t dyn Fn(&Key, &str, Option<&DeclaredIndex>) -> bool;
        let mut free = Vec::from_iter(self.indexes.iter().filter(|(name, _)| name.contains('.')));
        let tests: [Test<'_>; 3] = [
            &|key, name, index| {
                holds(index, key) && names::same(last_part(name), last_part(&key.name))
            },
            &|key, _, index| holds(index, key) && key.kind != KeyKind::Primary,
            &|key, name, _| names::same(name, &format!("{}.{}", described.name, key.name)),
        ];
        for is_its in tests {
            for key in table.keys.iter_mut().filter(|key| key.index.is_none()) {
                let found = free
                    .iter()
                    .position(|(name, index)| is_its(key, name, index.as_ref()));
                key.index = found.map(|at| free.remove(at).0.clone());
            }
        }
    }
}

/// True for an index that a MySQL client could have made for this key.
fn holds(index: Option<&DeclaredIndex>, key: &Key) -> bool {
    let wanted = match key.kind {
        KeyKind::Primary | KeyKind::Unique => (true, None),
        KeyKind::Plain => (false, None),
        KeyKind::Fulltext => (false, Some(FULLTEXT_CONDITION)),
        KeyKind::Spatial => return false,
    };
    index.is_some_and(|index| {
        (index.is_unique, index.condition.as_deref()) == wanted
            && index.columns.len() == key.parts.len()
            && (index.columns.iter().zip(&key.parts)).all(|(a, b)| names::same(a, &b.0))
    })
}

/// True for `table.key`.
pub(crate) fn is_named_after(index: &str, table: &str) -> bool {
    index
        .to_lowercase()
        .starts_with(&(table.to_lowercase() + "."))
}

/// The name of the key that an index stands for.
pub(crate) fn last_part(index: &str) -> &str {
    index.rsplit('.').next().unwrap_or(index)
}

/// True when a MySQL client could have left the engine's column `now` with this definition.
fn describes(column: &ColumnDefinition, now: &ColumnDefinition, declared: &str) -> bool {
    column.auto_increment == now.auto_increment
        && (column.auto_increment
            || is_spelled(&column.kind, declared)
            || now.kind.widens_to(&column.kind)
            || written_type(declared).is_some_and(|kind| kind.widens_to(&column.kind)))
}

fn is_ours(column: &ColumnDefinition, now: &ColumnDefinition, declared: &str) -> bool {
    now.auto_increment
        || is_spelled(&column.kind, declared)
        || without_affinity(&declared.to_ascii_lowercase()).len() < declared.len()
        || written_type(declared).is_some_and(|kind| is_spelled(&kind, declared))
}

fn is_spelled(kind: &ColumnType, declared: &str) -> bool {
    kind.declared().trim_matches('"') == declared
}

/// True when nothing but the name tells the two apart.
fn is_same(column: &ColumnDefinition, now: &ColumnDefinition, declared: &str) -> bool {
    describes(column, now, declared)
        && is_ours(column, now, declared)
        && column.nullable == now.nullable
        && (column.default == now.default || (column.default.is_none() && !column.nullable)
            // The description has no blob.
            || (now.default.is_none() && (now.form == Form::Bytes || default_sql(column).is_none())))
}

fn has_same_parts(a: &Key, b: &Key) -> bool {
    a.parts.len() == b.parts.len()
        && (a.parts.iter().zip(&b.parts)).all(|(a, b)| names::same(&a.0, &b.0))
}
