//! Which columns are indexed and which are NOT NULL, for the rewrites that depend on that.

use turso_parser::ast::*;

use super::index_shapes::Shape;
use super::schema_facts::{SchemaFacts, TableFacts, key};
use super::walk::{self, Reach};

/// Of one table, with folded names.
#[derive(Debug, Clone, Default)]
pub(super) struct Indexed {
    not_null: Vec<String>,
    /// The leading plain columns of each index that holds all rows.
    indexes: Vec<Vec<String>>,
    /// Which of these columns descend.
    descending: Vec<Vec<bool>>,
    /// The indexes of its PRIMARY KEY and UNIQUE constraints.
    pub(super) constraints: Vec<Shape>,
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
        table.constraints = Shape::of_constraints(columns, constraints);
        for column in columns {
            let name = key(column.col_name.as_str());
            for constraint in &column.constraints {
                match constraint.constraint {
                    ColumnConstraint::NotNull {
                        nullable: false, ..
                    } => table.not_null.push(name.clone()),
                    ColumnConstraint::PrimaryKey { .. } | ColumnConstraint::Unique(_) => {
                        table.add_index(vec![(name.clone(), false)]);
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
    pub(super) fn add_index(&mut self, columns: Vec<(String, bool)>) {
        let (names, descending) = columns.into_iter().unzip();
        self.indexes.push(names);
        self.descending.push(descending);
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

    /// True when an index has this column behind some of the `equal` ones, or in front.
    pub(super) fn is_ordered_behind(&self, table: &str, equal: &[String], column: &str) -> bool {
        let follows = |(index, _): (&Vec<String>, _)| {
            index.iter().find(|it| !equal.contains(it)) == Some(&key(column))
        };
        self.is_ordered_by(table, &[column]) || self.index_orders(table).any(follows)
    }

    /// The leading columns of each index of a table, and which of them descend.
    pub(super) fn index_orders(
        &self,
        table: &str,
    ) -> impl Iterator<Item = (&Vec<String>, &Vec<bool>)> {
        let indexed = self.indexed.get(&key(table)).into_iter();
        indexed.flat_map(|table| table.indexes.iter().zip(&table.descending))
    }

    /// The first column of each index. `None` unless all indexes hold all rows and begin with a plain column.
    pub(super) fn leading_columns(&self, table: &TableFacts) -> Option<Vec<String>> {
        let known = &self.indexed.get(&key(&table.name))?.indexes;
        let count = table.keys.len() + self.indexes_of(&table.name).count();
        let first = |(at, index): (usize, &Vec<String>)| {
            let collated = table
                .primary_key
                .first()
                .filter(|_| at == table.primary_key_at);
            index.first().or(collated).map(|name| key(name))
        };
        (known.len() == count).then(|| known.iter().enumerate().map(first).collect())?
    }

    /// The folded names of the columns that a table's generated columns and the expressions of its indexes read.
    pub(super) fn computed_from<'a>(&'a self, table: &'a str) -> impl Iterator<Item = &'a String> {
        let generated = self.table(table).into_iter().flat_map(|it| &it.generated);
        let indexes = self.indexes_of(table);
        (generated.flat_map(|it| &it.inputs)).chain(indexes.flat_map(|it| &it.computed_from))
    }

    /// True when the column cannot hold NULL.
    pub(super) fn is_not_null(&self, table: &str, column: &str) -> bool {
        self.indexed
            .get(&key(table))
            .is_some_and(|table| table.not_null.contains(&key(column)))
    }
}

/// The folded names of the columns before the first expression.
pub(super) fn leading(columns: &[SortedColumn]) -> Vec<(String, bool)> {
    let name = |column: &SortedColumn| match column.expr.as_ref() {
        Expr::Id(name) | Expr::Name(name) => {
            Some((key(name.as_str()), column.order == Some(SortOrder::Desc)))
        }
        _ => None,
    };
    columns.iter().map_while(name).collect()
}

/// The [`leading`] columns of an index for which its condition says IS NOT NULL.
pub(super) fn without_nulls(
    columns: &[SortedColumn],
    condition: &Option<Box<Expr>>,
) -> Vec<String> {
    let mut tested = Vec::new();
    walk::each(condition, Reach::Own, |term| {
        if let Expr::Binary(left, Operator::IsNot, right) = term
            && let Expr::Id(name) | Expr::Name(name) | Expr::Qualified(_, name) = &**left
            && matches!(**right, Expr::Literal(Literal::Null))
        {
            tested.push(key(name.as_str()));
        }
    });
    tested.retain(|name| leading(columns).iter().any(|(it, _)| it == name));
    tested
}
