//! What each index of a table can search and sort, for the choice among them.

use tidegate_sql::forms;
use turso_parser::ast::*;

use crate::names;
use crate::schema_facts::{SchemaFacts, TableFacts, inputs, key};
use crate::types::Collation;

/// A column, or the key by which MySQL clients compare it (ADR 205).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Part {
    /// The folded name. It is empty for the row id, under any of its names.
    pub column: String,
    /// The mark of the key, in quotes.
    pub mark: Option<String>,
}

/// A part with the collation by which it is compared or sorted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Key {
    pub part: Part,
    pub collation: Collation,
}

/// An index as its definition has it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Shape {
    /// The terms before the first other expression, as they are spelled, with their own collations and whether they descend.
    terms: Vec<(Part, Option<Collation>, bool)>,
    /// The words of that expression.
    expression: Option<Vec<String>>,
    /// The words of the condition of a partial index.
    condition: Option<Vec<String>>,
    is_unique: bool,
    is_primary: bool,
}

/// An index that holds all rows of its table, or the table itself.
#[derive(Debug, Clone)]
pub(crate) struct Index {
    /// The table itself has none.
    pub name: Option<String>,
    pub keys: Vec<Key>,
    pub descends: Vec<bool>,
    /// It has no terms beyond `keys`.
    pub is_whole: bool,
    pub is_unique: bool,
}

/// The indexes of a table.
pub(crate) struct Indexes {
    /// The table itself comes first.
    pub known: Vec<Index>,
    /// For each partial index or expression, the columns that a statement must name to use it.
    pub others: Vec<Vec<String>>,
}

/// Returns the column and the mark, if this is a key as an index has it.
pub(crate) fn keyed_column(expr: &Expr) -> Option<(&Expr, &Expr)> {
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

impl Part {
    pub const ROW_ID: Self = Self {
        column: String::new(),
        mark: None,
    };

    pub fn new(table: &TableFacts, column: &str, mark: Option<String>) -> Self {
        match mark.is_none() && table.is_row_id(column) {
            true => Self::ROW_ID,
            false => Self {
                column: key(column),
                mark,
            },
        }
    }

    /// Returns its expression for the table that a statement calls `alias`.
    pub fn sql(&self, table: &TableFacts, alias: &str) -> String {
        let column = match self.column.is_empty() {
            true => table.rowid_name(),
            false => &self.column,
        };
        let column = format!("{}.{}", names::quote(alias), names::quote(column));
        match &self.mark {
            Some(mark) => format!("{}({column}, {mark})", forms::KEY_FUNCTION),
            None => column,
        }
    }
}

impl Shape {
    pub fn of_index(columns: &[SortedColumn], condition: Option<&Expr>, is_unique: bool) -> Self {
        let terms = Vec::from_iter(columns.iter().map_while(term));
        Self {
            expression: columns.get(terms.len()).map(|it| inputs(&it.expr)),
            condition: condition.map(inputs),
            terms,
            is_unique,
            is_primary: false,
        }
    }

    /// Returns those of the PRIMARY KEY and UNIQUE constraints, in the order in which the engine numbers them.
    pub fn of_constraints(
        columns: &[ColumnDefinition],
        constraints: &[NamedTableConstraint],
    ) -> Vec<Self> {
        let of = |terms: &[SortedColumn], is_primary| Self {
            is_primary,
            ..Self::of_index(terms, None, true)
        };
        let mut shapes = Vec::new();
        for column in columns {
            for named in &column.constraints {
                let (order, is_primary) = match named.constraint {
                    ColumnConstraint::PrimaryKey { order, .. } => (order, true),
                    ColumnConstraint::Unique(_) => (None, false),
                    _ => continue,
                };
                let expr = Box::new(Expr::Id(column.col_name.clone()));
                let nulls = None;
                shapes.push(of(&[SortedColumn { expr, order, nulls }], is_primary));
            }
        }
        shapes.extend(constraints.iter().filter_map(|it| match &it.constraint {
            TableConstraint::PrimaryKey { columns, .. } => Some(of(columns, true)),
            TableConstraint::Unique { columns, .. } => Some(of(columns, false)),
            _ => None,
        }));
        shapes
    }

    fn has_columns_of(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|it| it.terms.iter().map(|term| key(&term.0.column)));
        own.eq(others)
    }

    fn index(&self, name: String, table: &TableFacts) -> Index {
        let key = |(part, collation, _): &(Part, Option<Collation>, bool)| {
            let mut columns = table.columns.iter().zip(&table.types);
            let declared = columns.find(|(name, _)| names::same(name, &part.column));
            let declared = declared.filter(|_| part.mark.is_none());
            Key {
                part: Part::new(table, &part.column, part.mark.clone()),
                collation: collation
                    .unwrap_or(declared.map_or(Collation::Binary, |it| it.1.collation)),
            }
        };
        // The engine does not recognize a key whose column is spelled otherwise than in the table.
        let terms = self.terms.iter();
        let terms = terms
            .take_while(|(part, ..)| part.mark.is_none() || table.columns.contains(&part.column));
        let is_whole = self.expression.is_none() && terms.clone().count() == self.terms.len();
        Index {
            name: Some(name),
            keys: terms.clone().map(key).collect(),
            descends: terms.map(|term| term.2).collect(),
            is_whole,
            is_unique: self.is_unique && is_whole,
        }
    }
}

fn term(sorted: &SortedColumn) -> Option<(Part, Option<Collation>, bool)> {
    let (value, collation) = match &*sorted.expr {
        Expr::Collate(inner, name) => (&**inner, Some(Collation::of(name.as_str()))),
        other => (other, None),
    };
    let keyed = keyed_column(value);
    let (Expr::Id(name) | Expr::Name(name)) = keyed.map_or(value, |(column, _)| column) else {
        return None;
    };
    let part = Part {
        column: name.as_str().to_owned(),
        mark: keyed.map(|(_, mark)| mark.to_string()),
    };
    let is_usual = sorted.nulls.is_none() && collation != Some(Collation::Other);
    is_usual.then_some((part, collation, sorted.order == Some(SortOrder::Desc)))
}

impl SchemaFacts {
    /// Returns `None` unless the name of every index is certain.
    pub(crate) fn indexes_to_choose(&self, table: &TableFacts) -> Option<Indexes> {
        let folded = key(&table.name);
        let mut automatic: Vec<&Shape> = Vec::new();
        for shape in &self.indexed.get(&folded)?.constraints {
            let twin = automatic.iter().find(|it| it.has_columns_of(shape));
            match twin {
                _ if shape.is_primary && table.row_id.is_some() => {}
                None => automatic.push(shape),
                // The engine gives them one index.
                Some(twin)
                    if twin
                        .terms
                        .iter()
                        .map(|it| (it.1, it.2))
                        .eq(shape.terms.iter().map(|it| (it.1, it.2))) => {}
                Some(_) => return None,
            }
        }
        let automatic = (automatic.into_iter().zip(1..))
            .map(|(shape, number)| (format!("sqlite_autoindex_{folded}_{number}"), shape));
        let created = self.named_indexes_of(&folded);
        // A vector index has no entries.
        let created = created.filter(|(_, index)| index.vector.is_none());
        let created = created.map(|(name, index)| (name.clone(), &index.shape));
        let mut indexes = Indexes {
            known: vec![Index {
                name: None,
                keys: vec![Key {
                    part: Part::ROW_ID,
                    collation: Collation::Binary,
                }],
                descends: vec![false],
                is_whole: true,
                is_unique: true,
            }],
            others: Vec::new(),
        };
        for (name, shape) in automatic.chain(created) {
            let is_column = |word: &&String| table.columns.iter().any(|it| names::same(it, word));
            if let Some(words) = shape.condition.as_ref().or(shape.expression.as_ref()) {
                // A marker's condition names no column, and no statement can use an auxiliary expression.
                let columns = Vec::from_iter(words.iter().filter(is_column).cloned());
                if !columns.is_empty() && !names::is_auxiliary(&name) {
                    indexes.others.push(columns);
                }
            }
            let index = shape.index(name, table);
            if shape.condition.is_none() && !index.keys.is_empty() {
                indexes.known.push(index);
            }
        }
        Some(indexes)
    }
}
