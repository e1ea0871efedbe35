//! Which columns are indexed and which are NOT NULL, for the rewrites that depend on that.

use tidegate_sql::{forms, names};
use turso_parser::ast::*;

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
}

/// A column of the hidden index of the keys of MySQL's columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Part {
    pub column: String,
    /// The mark of its key, in quotes. Without one the index has the column itself.
    pub mark: Option<String>,
}

/// The column and the mark, if this is a key as an index has it.
pub(super) fn keyed_column(expr: &Expr) -> Option<(&Expr, &Expr)> {
    match expr {
        Expr::FunctionCall { name, args, .. } if name.as_str() == forms::KEY_FUNCTION => {
            match args.as_slice() {
                [column, mark] => Some((column, mark)),
                _ => None,
            }
        }
        _ => None,
    }
}

/// The parts of an index, if it is such a one.
pub(super) fn key_parts(index: &str, columns: &[SortedColumn]) -> Option<Vec<Part>> {
    names::is_auxiliary(index).then(|| columns.iter().map(part).collect())?
}

fn part(sorted: &SortedColumn) -> Option<Part> {
    let keyed = keyed_column(&sorted.expr);
    let (Expr::Id(name) | Expr::Name(name)) = keyed.map_or(&*sorted.expr, |(column, _)| column)
    else {
        return None;
    };
    Some(Part {
        column: key(name.as_str()),
        mark: keyed.map(|(_, mark)| mark.to_string()),
    })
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

    /// The leading columns of each index of a table, and which of them descend.
    pub(super) fn index_orders(
        &self,
        table: &str,
    ) -> impl Iterator<Item = (&Vec<String>, &Vec<bool>)> {
        let indexed = self.indexed.get(&key(table)).into_iter();
        indexed.flat_map(|table| table.indexes.iter().zip(&table.descending))
    }

    /// The folded columns of each unique key that holds all rows and has only plain columns.
    pub(super) fn unique_keys(&self, table: &str) -> Vec<Vec<String>> {
        let declared = self.table(table).into_iter().flat_map(|it| &it.keys);
        let created = self
            .indexes_of(table)
            .filter(|it| !it.has_expression && matches!(it.unique_terms, Some((_, None))))
            .map(|it| &it.unique_inputs);
        let is_plain = |names: &&Vec<String>| {
            self.index_orders(table).any(|(index, _)| {
                index.len() == names.len() && index.iter().all(|it| names.contains(it))
            })
        };
        declared.chain(created).filter(is_plain).cloned().collect()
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

    /// The indexes that a table has of the keys of MySQL's columns.
    pub(super) fn key_indexes(&self, table: &str) -> Vec<(&String, &Vec<Part>)> {
        let own = self.named_indexes_of(table);
        own.filter_map(|(name, index)| Some((name, index.key_parts.as_ref()?)))
            .collect()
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
