//! How the clauses of one ALTER TABLE bear on each other.
//!
//! MySQL applies them all at once: a clause names the column that it changes or drops as it was called before the
//! statement, and a new key names its columns as they are called afterwards.

use sqlparser::ast::AlterTableOperation as Op;
use tidegate_sql::names;

use super::{Alteration, Clause};
use crate::definition::Table;
use crate::keys::Key;

impl Alteration {
    /// Its clauses in an order in which they can be applied one by one.
    pub fn ordered(&self, old: &Table) -> Vec<&(Clause, bool)> {
        let mut clauses = Vec::from_iter(&self.clauses);
        clauses.sort_by_key(|(clause, _)| match (clause, clause.operation()) {
            (_, Some(Op::AddConstraint { .. })) => 3,
            _ if clause.is_needless(old) => 2,
            (_, Some(Op::DropColumn { .. })) => 1,
            (Clause::DropCheck(_), _)
            | (
                _,
                Some(
                    Op::DropIndex { .. }
                    | Op::DropPrimaryKey { .. }
                    | Op::DropForeignKey { .. }
                    | Op::DropConstraint { .. },
                ),
            ) => 0,
            _ => 2,
        });
        clauses
    }

    /// The columns that it renames, and whose names it gives to others.
    pub fn displaced(&self, old: &Table) -> Vec<&str> {
        let all = Vec::from_iter(self.column_names());
        let renamed = all
            .iter()
            .filter_map(|(from, to)| from.filter(|from| !names::same(from, to)));
        let is_wanted = |name: &&str| all.iter().any(|(_, to)| names::same(name, to));
        renamed
            .filter(|name| old.find(name).is_some())
            .filter(is_wanted)
            .collect()
    }

    /// True when it adds a column of this name.
    pub fn adds(&self, name: &str) -> bool {
        self.column_names()
            .any(|(from, to)| from.is_none() && names::same(name, to))
    }

    /// The old and the new name of each column that is sure to be added or renamed.
    fn column_names(&self) -> impl Iterator<Item = (Option<&str>, &str)> {
        let sure = self
            .clauses
            .iter()
            .filter(|(_, is_conditional)| !is_conditional);
        sure.filter_map(|(clause, _)| match clause.operation()? {
            Op::AddColumn { column_def, .. } => Some((None, column_def.name.value.as_str())),
            Op::ChangeColumn {
                old_name: from,
                new_name: to,
                ..
            }
            | Op::RenameColumn {
                old_column_name: from,
                new_column_name: to,
            } => Some((Some(from.value.as_str()), to.value.as_str())),
            _ => None,
        })
    }
}

impl Clause {
    /// The parser's form of it, if it has one.
    pub fn operation(&self) -> Option<&Op> {
        match self {
            Self::Operation(operation) => Some(operation),
            _ => None,
        }
    }

    /// True when what it adds exists already, or what it changes does not.
    pub fn is_needless(&self, table: &Table) -> bool {
        let has_key = |name: &str| table.keys.iter().any(|key| names::same(&key.name, name));
        let has_check = |name: &str| table.checks().any(|check| names::same(&check.name, name));
        let has_reference =
            |name: &str| (table.foreign_keys.iter()).any(|key| names::same(&key.name, name));
        let operation = match self {
            Self::Operation(operation) => &**operation,
            Self::RenameKey(name, _) => return !has_key(name),
            Self::DropCheck(name) => return !has_check(name),
            Self::Visibility(name, _) => return table.find(name).is_none(),
            Self::Order(_) => return false,
        };
        match operation {
            Op::AddColumn { column_def, .. } => table.find(&column_def.name.value).is_some(),
            Op::DropColumn { column_names, .. } => {
                (column_names.iter()).all(|name| table.find(&name.value).is_none())
            }
            Op::ModifyColumn { col_name: name, .. }
            | Op::ChangeColumn { old_name: name, .. }
            | Op::AlterColumn {
                column_name: name, ..
            }
            | Op::RenameColumn {
                old_column_name: name,
                ..
            } => table.find(&name.value).is_none(),
            Op::DropIndex { name } => !has_key(&name.value),
            Op::DropForeignKey { name, .. } => !has_reference(&name.value),
            Op::DropConstraint { name, .. } => {
                !has_key(&name.value) && !has_check(&name.value) && !has_reference(&name.value)
            }
            Op::AddConstraint { constraint, .. } => {
                let mut added = Table {
                    columns: table.columns.clone(),
                    ..Table::default()
                };
                added.retain_checks(|_| false);
                // A key without a name is called after its first column.
                let is_known = |key: &Key| match key.name.as_str() {
                    "" => has_key(&key.parts[0].0),
                    name => has_key(name),
                };
                added.constraint(constraint).is_ok()
                    && (added.keys.iter().any(is_known)
                        || added.checks().any(|check| has_check(&check.name))
                        || (added.foreign_keys.iter()).any(|key| has_reference(&key.name)))
            }
            _ => false,
        }
    }
}
