//! Which columns are indexed and which are NOT NULL, for the rewrites that depend on that.

use turso_parser::ast::*;

use super::schema_facts::{SchemaFacts, key};

/// Of one table, with folded names.
#[derive(Debug, Clone, Default)]
pub(super) struct Indexed {
    not_null: Vec<String>,
    /// The leading plain columns of each index that holds all rows.
    indexes: Vec<Vec<String>>,
}

impl Indexed {
    /// By the constraints of a CREATE TABLE.
    pub(super) fn of(body: &CreateTableBody) -> Self {
        let mut table = Self::default();
        let CreateTableBody::ColumnsAndConstraints {
            columns,
            constraints,
            ..
        } = body
        else {
            return table;
        };
        for column in columns {
            let name = key(column.col_name.as_str());
            for constraint in &column.constraints {
                match constraint.constraint {
                    ColumnConstraint::NotNull {
                        nullable: false, ..
                    } => table.not_null.push(name.clone()),
                    ColumnConstraint::PrimaryKey { .. } | ColumnConstraint::Unique(_) => {
                        table.add_index(vec![name.clone()]);
                    }
                    _ => {}
                }
            }
        }
        for constraint in constraints {
            if let TableConstraint::PrimaryKey { columns, .. }
            | TableConstraint::Unique { columns, .. } = &constraint.constraint
            {
                table.add_index(leading(columns));
            }
        }
        table
    }

    /// One more index that holds all rows, by its [`leading`] columns.
    pub(super) fn add_index(&mut self, columns: Vec<String>) {
        self.indexes.push(columns);
    }
}

impl SchemaFacts {
    /// True when an index, or the table itself, is ordered by these columns first.
    pub(super) fn is_ordered_by(&self, table: &str, columns: &[&str]) -> bool {
        let is_row_id = |name: &&str| self.table(table).is_some_and(|table| table.is_row_id(name));
        // Each index ends in the row id, after which no column matters.
        let keyed = columns.iter().position(is_row_id);
        let wanted: Vec<String> = columns[..keyed.unwrap_or(columns.len())]
            .iter()
            .map(|name| key(name))
            .collect();
        let mut indexes = self
            .indexed
            .get(&key(table))
            .into_iter()
            .flat_map(|table| &table.indexes);
        wanted.is_empty()
            || indexes
                .any(|index| index.starts_with(&wanted) && (keyed.is_none() || *index == wanted))
    }

    /// True when the column cannot hold NULL.
    pub(super) fn is_not_null(&self, table: &str, column: &str) -> bool {
        self.indexed
            .get(&key(table))
            .is_some_and(|table| table.not_null.contains(&key(column)))
    }
}

/// The folded names of the columns before the first expression.
pub(super) fn leading(columns: &[SortedColumn]) -> Vec<String> {
    let name = |column: &SortedColumn| match column.expr.as_ref() {
        Expr::Id(name) | Expr::Name(name) => Some(key(name.as_str())),
        _ => None,
    };
    columns.iter().map_while(name).collect()
}
