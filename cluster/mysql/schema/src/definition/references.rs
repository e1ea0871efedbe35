//! The names and the indexes of foreign keys.

use sqlparser::ast::{IndexOption, TableConstraint};
use tidegate_mysql_functions::{errors, warnings};

use super::{Table, same};
use crate::keys::{ForeignKey, Key, KeyKind, KeyOrigin};
use crate::types::MysqlError;

/// The comment of such an index in a stored definition. Those of clients' keys are not kept.
const MADE: &str = "foreign key";

pub(super) fn origin(constraint: &TableConstraint) -> KeyOrigin {
    let is_mark = |it: &IndexOption| matches!(it, IndexOption::Comment(text) if text == MADE);
    match constraint {
        TableConstraint::Index(key) if key.index_options.iter().any(is_mark) => {
            KeyOrigin::ForeignKey
        }
        _ => KeyOrigin::Declared,
    }
}

/// The storage engines for which MySQL and MariaDB discard a foreign key.
const WITHOUT_FOREIGN_KEYS: &str = "MyISAM MEMORY HEAP Aria MERGE MRG_MyISAM CSV ARCHIVE BLACKHOLE";

impl Table {
    /// Returns false if the table's storage engine has no foreign keys in MySQL.
    pub fn has_foreign_keys_in_mysql(&self) -> bool {
        !WITHOUT_FOREIGN_KEYS
            .split(' ')
            .any(|it| same(it, &self.engine))
    }

    /// Drops the foreign keys that its storage engine lacks, and leaves their indexes. Those of `old` stay, because an
    /// earlier release has enforced them.
    pub fn discard_foreign_keys(&mut self, old: Option<&Self>) {
        if !self.has_foreign_keys_in_mysql() {
            let known = old.map_or(&[][..], |old| &old.foreign_keys);
            let is_new = |key: &mut ForeignKey| !known.iter().any(|it| same(&it.name, &key.name));
            for key in self.foreign_keys.extract_if(.., is_new) {
                warnings::warn_only(errors::UNKNOWN_ERROR, || {
                    format!(
                        "The foreign key '{}' is discarded, as MySQL does in a {} table",
                        key.name, self.engine
                    )
                });
            }
        }
    }

    /// The text of `SHOW CREATE TABLE`, which also says what made each key.
    pub fn with_origins(&self) -> String {
        self.text(None, |key| match key.origin {
            KeyOrigin::ForeignKey => format!("{} COMMENT '{MADE}'", key.show()),
            _ => key.show(),
        })
    }

    pub(super) fn name_references(&mut self) {
        for (number, key) in (1..).zip(&mut self.foreign_keys) {
            if key.name.is_empty() {
                key.name = format!("{}_ibfk_{number}", self.name);
            }
        }
    }

    /// A foreign key has an index: where none begins with its columns, one is made.
    pub(super) fn index_references(&mut self) {
        for reference in &self.foreign_keys {
            if self.index_for(&reference.columns).is_none() {
                let parts = reference.columns.iter().map(|name| (name.clone(), None));
                self.keys.push(Key {
                    origin: KeyOrigin::ForeignKey,
                    ..Key::new(reference.name.clone(), KeyKind::Plain, parts.collect())
                });
            }
        }
    }

    /// Takes out the indexes that foreign keys made, and that another key now begins with. As in MySQL, the parts
    /// must be whole and ascending.
    pub fn take_superseded_keys(&mut self) -> Vec<Key> {
        let all = self.keys.clone();
        let is_superseded = |made: &mut Key| {
            let serves = |key: &Key| {
                key != made
                    && key.begins_with(&made.columns())
                    && key.descending.iter().all(|at| *at >= made.parts.len())
                    && key.parts[..made.parts.len()]
                        .iter()
                        .all(|part| part.1.is_none())
            };
            made.origin == KeyOrigin::ForeignKey && all.iter().any(serves)
        };
        self.keys.extract_if(.., is_superseded).collect()
    }

    /// Refuses an ALTER TABLE that has taken the last index of a foreign key.
    pub fn check_references_indexed(&self, old: &Self) -> Result<(), MysqlError> {
        let kept = self.foreign_keys.iter().filter(|key| {
            let mut before = old.foreign_keys.iter();
            before.any(|it| same(&it.name, &key.name)) && self.index_for(&key.columns).is_none()
        });
        match kept.into_iter().find_map(|key| old.index_for(&key.columns)) {
            Some(Key { name, .. }) => {
                let message =
                    format!("Cannot drop index '{name}': needed in a foreign key constraint");
                Err(MysqlError::of(errors::DROP_INDEX_FK, message))
            }
            None => Ok(()),
        }
    }

    fn index_for(&self, columns: &[String]) -> Option<&Key> {
        self.keys.iter().find(|key| key.begins_with(columns))
    }
}
