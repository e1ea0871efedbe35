//! What a name stands for: tables with their columns, aliases, and what surrounds a subquery.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::Within;
use super::sql::{ColumnId, Sql, Trait, compose};
use super::typed::{Bond, Origin, Shape, Typed};
use super::value_type::Type;

/// A column of a table, a subquery or a WITH table.
#[derive(Debug, Clone)]
pub struct Field {
    /// Its name.
    pub name: String,
    /// Its type.
    pub ty: Type,
    /// The table's own name and the column's, for a table's column.
    pub origin: Option<[String; 2]>,
    /// What stands before and behind a column whose stored value has to be converted.
    pub decoding: Option<[Sql; 2]>,
    /// USING has made one of it and another, which the name means.
    pub merged: bool,
    /// `*` omits the column.
    pub is_invisible: bool,
    /// A result names it as it is declared, and not as the query writes it.
    pub keeps_name: bool,
    /// See [`Typed::is_deferred`].
    pub is_deferred: bool,
    /// See [`Typed::gives_digits`].
    pub gives_digits: bool,
    /// What stands for it, where its table is not in the engine's FROM.
    pub value: Option<Sql>,
    /// Set once it is read, for a column that is only computed then.
    pub demand: Option<Demand>,
}

/// See [`Field::demand`].
pub type Demand = std::sync::Arc<std::sync::OnceLock<()>>;

/// Something in FROM.
#[derive(Debug, Clone)]
pub struct Source {
    /// The name that it goes by.
    pub alias: String,
    /// The table's own name; empty for subqueries.
    pub table: String,
    /// Its columns.
    pub fields: Vec<Field>,
}

/// The names that one SELECT sees.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    /// In the order of FROM.
    pub sources: Vec<Source>,
    /// The columns of `*`, in its order.
    pub star: Vec<Place>,
    /// In an ON: the first of the sources that it joins. Their columns come before those of earlier ones.
    pub joined_from: usize,
    /// Of the select list, as far as it has been read.
    pub aliases: Vec<(String, Typed)>,
    /// Who sees the names of its columns.
    pub naming: Naming,
    /// Aliases may be used where this stands: HAVING, GROUP BY, ORDER BY.
    pub uses_aliases: bool,
    /// They come before columns of that name: in HAVING, and as a whole term of ORDER BY.
    pub aliases_first: bool,
    /// Except for these: in HAVING, the columns of GROUP BY.
    pub grouped: Vec<String>,
    /// It has a GROUP BY.
    pub has_group_by: bool,
    /// How MySQL would make those groups, where that shows in a value.
    pub group_plan: GroupPlan,
    /// The arguments of one of its aggregates are being read.
    pub is_in_aggregate: bool,
    /// Its FROM and WHERE are read, so an aggregate may belong to it.
    pub takes_aggregates: bool,
    /// How many names have meant something of it.
    pub reads: usize,
    /// The sum of that count over the scopes around it, when it began.
    pub outer_reads: usize,
    /// It has WITH ROLLUP, or a subquery reads one of its aggregates.
    pub needs_groups: bool,
    /// Its groups, once they are a subquery that its other clauses read.
    pub groups: Option<Groups>,
    /// By the alias of a table of `information_schema`: the only tables whose rows its conditions let pass.
    pub looked_up: Vec<(String, Vec<String>)>,
    /// Present while the sizes of tables are left out, in case that nothing reads them.
    pub sizes: Option<Demand>,
    /// Its WINDOW clause.
    pub windows: Vec<sqlparser::ast::NamedWindowDefinition>,
    /// Columns that SET has given a new value.
    pub replaced: Vec<(ColumnId, Sql)>,
    /// In a write: the text that tells its rows apart, and how many random values were asked for.
    pub draws: Option<(Sql, usize)>,
    /// What its conditions say is equal, for `ONLY_FULL_GROUP_BY`.
    pub equalities: Vec<Equality>,
    /// For the same.
    pub ungrouped: Ungrouped,
    /// The addresses of the left sides of those IN which its WHERE requires.
    pub required: Vec<usize>,
    /// The columns of the recursive WITH table that it reads and adds to.
    pub recursion: Vec<Field>,
    /// Its WHERE, and how many of its first sources may apply it themselves: no outer join adds rows for those.
    pub pushable: Option<(std::sync::Arc<sqlparser::ast::Expr>, usize)>,
    /// That of the SELECT which reads this one.
    pub pushed: Option<std::sync::Arc<Pushed>>,
    /// In ON DUPLICATE KEY UPDATE.
    pub new_row: Option<NewRow>,
}

/// Who sees the names of a query's columns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Naming {
    /// Only its own clauses see them.
    #[default]
    Unseen,
    /// The client receives them.
    Result,
    /// Another query reads the columns by name.
    Subquery,
    /// A table or a view stores them.
    Stored,
}

/// How MySQL makes groups.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum GroupPlan {
    /// One after the other, of sorted rows.
    #[default]
    InOrder,
    /// The same, and then a temporary table takes them for another order.
    ThenTable,
    /// Each row updates its group in a temporary table.
    InTable,
}

/// A WHERE, and a subquery in FROM as it sees it.
#[derive(Debug)]
pub struct Pushed {
    pub(super) condition: std::sync::Arc<sqlparser::ast::Expr>,
    pub(super) alias: String,
    pub(super) fields: Vec<Field>,
}

/// The columns that a SELECT reads behind WHERE, outside of aggregates.
#[derive(Debug, Clone, Default)]
pub struct Ungrouped {
    pub(super) columns: Vec<ColumnId>,
    /// The expressions that they stand in, any of which may be a term of GROUP BY. `None` is ANY_VALUE.
    pub(super) expressions: Vec<(Option<Sql>, std::ops::Range<usize>)>,
}

/// The row that an INSERT could not add, which `VALUES(column)` reads.
#[derive(Debug, Clone, Default)]
pub struct NewRow {
    /// `AS new (columns)` behind VALUES.
    pub alias: Option<(String, Vec<String>)>,
}

/// Returns the stored value of a column of that row.
pub fn offered(column: &str) -> Sql {
    compose("excluded.{}", &[&Sql::column("", column)])
}

/// The groups of a SELECT as a subquery in its FROM.
#[derive(Debug, Clone, Default)]
pub struct Groups {
    /// The name that it goes by.
    pub alias: String,
    /// What it selects: columns and aggregates, after the keys of a ROLLUP.
    pub values: Vec<Typed>,
    /// The keys of a ROLLUP as its columns.
    pub keys: Vec<Typed>,
    /// Those of them that are expressions: how they read when computed from its other columns, and their places.
    pub computed_keys: Vec<(Sql, usize)>,
}

/// The assigned variables of the query that is being written.
pub struct Variables {
    /// What each call begins with: the name of the run, and `random()`.
    pub head: Sql,
    /// By their numbers: the value before the query, and the type that each has by now.
    pub known: Vec<Option<(Sql, Type)>>,
    /// The assignments that read their own variable. The engine must compute each once for a row.
    pub carrying: Vec<Sql>,
    /// The numbers of the variables that were read so far.
    pub reads: Vec<usize>,
    /// In a write: the values that use them, which a query computes in their order.
    pub stored: Vec<Sql>,
    /// The statement calls RAND() or UUID().
    pub is_random: bool,
}

impl Field {
    /// One that belongs to no table.
    pub fn new(name: &str, ty: Type) -> Self {
        Self {
            name: name.to_owned(),
            ty,
            origin: None,
            decoding: None,
            merged: false,
            keeps_name: false,
            is_invisible: false,
            is_deferred: false,
            gives_digits: false,
            value: None,
            demand: None,
        }
    }

    /// As a query around its own reads it, without a table's name.
    pub fn unqualified(&self) -> Typed {
        Typed::of(
            settled(Sql::column("", &self.name), self.is_deferred),
            self.ty.clone(),
        )
    }
}

impl Source {
    /// A table by its definition.
    pub fn of_table(table: &Table, alias: &str) -> Self {
        let fields = table.visible().map(|column| Field {
            origin: Some([called(&table.name).to_owned(), column.name.clone()]),
            is_invisible: column.is_invisible,
            ..Field::new(&column.name, Type::of_column(table, column))
        });
        Self {
            alias: alias.to_owned(),
            table: called(&table.name).to_owned(),
            fields: fields.collect(),
        }
    }

    /// A column of it.
    pub fn typed(&self, field: &Field) -> Typed {
        if let Some(demand) = &field.demand {
            demand.get_or_init(|| ());
        }
        let [table, column] = field.origin.clone().unwrap_or_default();
        let alias = self.alias.clone();
        let mut sql = field
            .value
            .clone()
            .unwrap_or_else(|| Sql::column(&alias, &field.name));
        sql = settled(sql, field.is_deferred);
        if field.gives_digits {
            sql = Sql::of_quotient(sql);
        }
        if let Some(around) = &field.decoding {
            sql = Sql::decoded(around, sql);
        }
        Typed {
            origin: Some(Origin {
                alias,
                table,
                column,
            }),
            ..Typed::of(sql, field.ty.clone()).shaped(if field.origin.is_some() {
                Shape::Column
            } else {
                Shape::Made
            })
        }
    }
}

impl Scope {
    /// The result column of this name. One that was given the name comes before a table's column that has it.
    fn alias(&self, name: &str) -> Option<&Typed> {
        let is_field = |typed: &Typed| {
            self.sources.iter().any(|source| {
                let mut fields = source
                    .fields
                    .iter()
                    .filter(|it| names::same(&it.name, name));
                fields.any(|field| source.typed(field).sql == typed.sql)
            })
        };
        let named = self
            .aliases
            .iter()
            .filter(|it| self.uses_aliases && names::same(&it.0, name));
        named
            .map(|it| &it.1)
            .reduce(|first, next| if is_field(first) { next } else { first })
    }

    /// A name without a table.
    pub fn find(&self, name: &str, clause: Within) -> Result<Option<Typed>, MysqlError> {
        let alias = || self.alias(name).cloned();
        if self.aliases_first
            && !self.is_in_aggregate
            && !self.grouped.iter().any(|column| names::same(column, name))
            && let Some(typed) = alias()
        {
            return Ok(Some(typed));
        }
        let has_it = |source: &Source| {
            source
                .fields
                .iter()
                .any(|field| names::same(&field.name, name))
        };
        let first = Some(self.joined_from)
            .filter(|first| *first > 0 && self.sources[*first..].iter().any(has_it));
        let mut found = self.sources[first.unwrap_or(0)..]
            .iter()
            .flat_map(|source| {
                let fields = source.fields.iter().filter(|field| !field.merged);
                let fields = fields.filter(|field| names::same(&field.name, name));
                fields.map(move |field| source.typed(field))
            });
        match (found.next(), found.next()) {
            (Some(_), Some(_)) if alias().is_some() => Ok(alias()),
            (Some(_), Some(_)) => {
                let message = format!("Column '{name}' in {clause} is ambiguous");
                Err(MysqlError::of(errors::NON_UNIQ, message))
            }
            (Some(typed), None) => Ok(Some(self.as_set(typed))),
            (None, _) => Ok(alias()),
        }
    }

    /// A column of the table that goes by this name.
    pub fn find_in(&self, table: &str, name: &str) -> Option<Typed> {
        let source = self
            .sources
            .iter()
            .find(|source| names::same(&source.alias, table))?;
        let mut fields = source.fields.iter();
        let field = fields.find(|field| names::same(&field.name, name))?;
        Some(self.as_set(source.typed(field)))
    }

    /// From here on this column of the table that goes by `alias` means `value`.
    pub fn replace(&mut self, alias: &str, column: &str, value: Sql) {
        let (alias, name) = (alias.to_owned(), column.to_owned());
        self.replaced.push((ColumnId { alias, name }, value));
    }

    fn as_set(&self, typed: Typed) -> Typed {
        let is_it = |id: &ColumnId| {
            typed.sql.as_column().is_some_and(|own| {
                names::same(&own.alias, &id.alias) && names::same(&own.name, &id.name)
            })
        };
        match self.replaced.iter().rev().find(|(id, _)| is_it(id)) {
            Some((_, value)) => Typed {
                sql: typed.sql.with_stored(value.clone()),
                ..typed
            }
            .bound(Bond::Operator)
            .shaped(Shape::Made),
            None => typed,
        }
    }
}

/// The name that means a table's row number.
pub fn row_id(table: &Table) -> &'static str {
    let is_free = |name: &&&str| table.find(name).is_none();
    // A WITHOUT ROWID table has only the second name. No MySQL client makes one.
    let may_lack_first =
        table.columns.iter().any(|it| it.is_of_other_client) && is_free(&&"_rowid_");
    ["rowid", "_rowid_", "oid"]
        .iter()
        .skip(may_lack_first.into())
        .find(is_free)
        .copied()
        .unwrap_or("rowid")
}

/// The row id of the table that goes by `alias`.
pub fn id_of(table: &Table, alias: &str) -> Sql {
    compose("{}.{}", &[&names::quote(alias), &row_id(table)])
}

/// A column, and the one that it equals; `None` for any other value.
pub(super) type Equality = (ColumnId, Option<ColumnId>);

/// The place of a column: that of its table among the sources, and its own there.
pub(super) type Place = (usize, usize);

/// Reads a column of a subquery.
pub(super) fn settled(column: Sql, is_deferred: bool) -> Sql {
    match is_deferred {
        true => compose("mysql_settle({})", &[&column]).marked(Trait::Effect),
        false => column,
    }
}

/// A WITH table that can be seen.
#[derive(Clone)]
pub(super) struct WithTable {
    pub name: String,
    pub fields: Vec<Field>,
    /// What stands for it in FROM.
    pub sql: Sql,
    /// Its own query is being translated.
    pub is_open: bool,
}
