//! Tables as their own text describes them.
//!
//! Columns come from the CREATE TABLE text through the parser of the engine's own version,
//! not from `pragma_table_info`, which fails on names that hold a quote. The text is also
//! what decides which alias of the rowid a query may use: `SELECT rowid` gives the user's
//! column when a table has one of that name.

use turso_parser::ast;
use turso_parser::parser::Parser;

use crate::error::{Error, Result};
use crate::names;

/// What reading and writing the rows of a table takes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableShape {
    /// The name, spelled as the schema spells it.
    pub name: String,
    /// Names of the stored columns, in order.
    pub columns: Vec<String>,
    /// A name that means the rowid in this table. Not quoted: quote it like a column.
    pub rowid_alias: String,
    /// The column that is itself the rowid (`INTEGER PRIMARY KEY`), by index.
    pub integer_primary_key: Option<usize>,
    /// The columns of the primary key, in its order; none where there is no key.
    pub primary_key: Vec<String>,
}

impl TableShape {
    /// The stored columns, quoted and joined by commas.
    pub fn column_list(&self) -> String {
        let quoted: Vec<String> = self.columns.iter().map(|c| names::quote(c)).collect();
        quoted.join(", ")
    }

    /// The quoted name.
    pub fn quoted_name(&self) -> String {
        names::quote(&self.name)
    }

    /// True for a name of its row id.
    pub fn is_row_id(&self, name: &str) -> bool {
        match self.columns.iter().position(|c| names::same(c, name)) {
            Some(at) => self.integer_primary_key == Some(at),
            None => names::is_rowid_alias(name),
        }
    }

    /// From the text of a CREATE TABLE statement.
    pub fn parse(sql: &str) -> Result<Self> {
        match parse_one(sql)? {
            ast::Stmt::CreateTable { tbl_name, body, .. } => {
                shape_of(tbl_name.name.as_str(), &body)
            }
            _ => Err(not_a_table(sql)),
        }
    }
}

/// Parses a text of exactly one statement, as the schema table holds it.
pub fn parse_one(sql: &str) -> Result<ast::Stmt> {
    let unreadable = |why: String| Error::Corrupt(format!("the schema holds {sql:?}: {why}"));
    match Parser::new(sql.as_bytes()).next() {
        Some(Ok(ast::Cmd::Stmt(statement))) => Ok(statement),
        Some(Ok(_)) => Err(unreadable("an EXPLAIN is no object".into())),
        Some(Err(error)) => Err(unreadable(error.to_string())),
        None => Err(unreadable("no statement".into())),
    }
}

/// True for a statement that cannot succeed without moving the version of the schema.
pub fn must_change_schema(sql: &str) -> bool {
    match parse_one(sql) {
        Ok(
            ast::Stmt::CreateTable { if_not_exists, .. }
            | ast::Stmt::CreateIndex { if_not_exists, .. },
        ) => !if_not_exists,
        Ok(ast::Stmt::AlterTable(alter)) => matches!(
            alter.body,
            ast::AlterTableBody::AddColumn(_) | ast::AlterTableBody::DropColumn(_)
        ),
        _ => false,
    }
}

/// True for a table whose key is a single column of type `INTEGER(n)`. The engine takes it
/// for the rowid; SQLite does not, so the two read such a file differently.
pub fn has_sized_integer_key(sql: &str) -> bool {
    key_type(sql).is_some_and(|it| it.size.is_some() && names::same(&it.name, "INTEGER"))
}

/// True for a table whose key is a single column of type `"INTEGER"`. Only SQLite takes it for the rowid.
pub fn has_quoted_integer_key(sql: &str) -> bool {
    key_type(sql).is_some_and(|it| it.size.is_none() && is_quoted_integer(&it.name))
}

/// True for INTEGER in quotes other than brackets.
pub fn is_quoted_integer(type_name: &str) -> bool {
    ["\"INTEGER\"", "'INTEGER'", "`INTEGER`"]
        .iter()
        .any(|it| names::same(it, type_name))
}

/// The type of the column that would be the rowid if it were INTEGER.
fn key_type(sql: &str) -> Option<ast::Type> {
    let Ok(ast::Stmt::CreateTable {
        body:
            ast::CreateTableBody::ColumnsAndConstraints {
                mut columns,
                constraints,
                options,
            },
        ..
    }) = parse_one(sql)
    else {
        return None;
    };
    let mut types = Vec::from_iter(columns.iter().map(|it| it.col_type.clone()));
    for declared in columns.iter_mut().filter_map(|it| it.col_type.as_mut()) {
        declared.name = "INTEGER".into();
    }
    let key = integer_primary_key(&Vec::from_iter(&columns), &constraints)?;
    types
        .swap_remove(key)
        .filter(|_| !options.contains_without_rowid())
}

/// What a table's own text asks of its rows.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// Columns without NULL, by their index among the stored ones.
    pub not_null: Vec<usize>,
    /// There are others, which only the engine can judge.
    pub are_more: bool,
}

impl Rules {
    /// From the text of a CREATE TABLE statement.
    pub fn parse(sql: &str) -> Result<Self> {
        let ast::Stmt::CreateTable {
            body:
                ast::CreateTableBody::ColumnsAndConstraints {
                    columns,
                    constraints,
                    options,
                },
            ..
        } = parse_one(sql)?
        else {
            return Err(not_a_table(sql));
        };
        let mut rules = Self {
            not_null: Vec::new(),
            are_more: options.strict_text.is_some(),
        };
        let is_check = |c: &ast::NamedTableConstraint| {
            matches!(c.constraint, ast::TableConstraint::Check { .. })
        };
        rules.are_more |= constraints.iter().any(is_check);
        rules.are_more |= columns.iter().any(is_generated);
        for (index, column) in columns.iter().filter(|c| !is_generated(c)).enumerate() {
            for named in &column.constraints {
                match named.constraint {
                    ast::ColumnConstraint::NotNull {
                        nullable: false, ..
                    } => rules.not_null.push(index),
                    ast::ColumnConstraint::Check { .. } => rules.are_more = true,
                    _ => {}
                }
            }
        }
        Ok(rules)
    }
}

pub(crate) fn shape_of(name: &str, body: &ast::CreateTableBody) -> Result<TableShape> {
    let ast::CreateTableBody::ColumnsAndConstraints {
        columns,
        constraints,
        ..
    } = body
    else {
        return Err(not_a_table(name));
    };
    let stored: Vec<&ast::ColumnDefinition> = columns.iter().filter(|c| !is_generated(c)).collect();
    let integer_primary_key = integer_primary_key(&stored, constraints);
    let name_of = |column: &ast::ColumnDefinition| column.col_name.as_str().to_owned();
    let key = integer_primary_key.map(|at| name_of(stored[at]));
    let rowid_alias = free_rowid_alias(columns).or(key).ok_or_else(|| {
        Error::refused(
            "rowid_shadowed",
            format!(
                "table {name}: columns named rowid, _rowid_ and oid leave no name for the rowid"
            ),
        )
    })?;
    Ok(TableShape {
        name: name.to_owned(),
        columns: stored.iter().copied().map(name_of).collect(),
        rowid_alias,
        integer_primary_key,
        primary_key: primary_key(&stored, constraints),
    })
}

fn primary_key(
    columns: &[&ast::ColumnDefinition],
    constraints: &[ast::NamedTableConstraint],
) -> Vec<String> {
    let by_table = constraints.iter().find_map(|c| match &c.constraint {
        ast::TableConstraint::PrimaryKey { columns, .. } => Some(columns),
        _ => None,
    });
    if let Some(key) = by_table {
        return key
            .iter()
            .filter_map(|c| key_column_name(&c.expr))
            .collect();
    }
    let is_key = |c: &&&ast::ColumnDefinition| {
        c.constraints
            .iter()
            .any(|c| matches!(c.constraint, ast::ColumnConstraint::PrimaryKey { .. }))
    };
    let names = columns.iter().filter(is_key);
    names.map(|c| c.col_name.as_str().to_owned()).collect()
}

fn free_rowid_alias(columns: &[ast::ColumnDefinition]) -> Option<String> {
    let taken = |alias: &str| {
        columns
            .iter()
            .any(|c| names::same(c.col_name.as_str(), alias))
    };
    names::ROWID_ALIASES
        .into_iter()
        .find(|alias| !taken(alias))
        .map(str::to_owned)
}

/// The engine's own rule: one key column, declared INTEGER, and not `PRIMARY KEY DESC` in
/// the column's own constraint (in a table constraint DESC makes no difference).
fn integer_primary_key(
    columns: &[&ast::ColumnDefinition],
    constraints: &[ast::NamedTableConstraint],
) -> Option<usize> {
    let key_by_table = constraints.iter().find_map(|c| match &c.constraint {
        ast::TableConstraint::PrimaryKey { columns, .. } => Some(columns),
        _ => None,
    });
    if let Some(key) = key_by_table {
        let [only] = key.as_slice() else {
            return None;
        };
        let name = key_column_name(&only.expr)?;
        return columns
            .iter()
            .position(|c| names::same(c.col_name.as_str(), &name) && is_integer(c));
    }
    columns.iter().position(|column| {
        is_integer(column)
            && column.constraints.iter().any(|c| {
                matches!(
                    c.constraint,
                    ast::ColumnConstraint::PrimaryKey {
                        order: None | Some(ast::SortOrder::Asc),
                        ..
                    }
                )
            })
    })
}

/// The column that a term of a PRIMARY KEY names.
pub fn key_column_name(expr: &ast::Expr) -> Option<String> {
    match expr {
        ast::Expr::Id(name) | ast::Expr::Name(name) => Some(name.as_str().to_owned()),
        ast::Expr::Literal(ast::Literal::String(text)) => Some(text.trim_matches('\'').to_owned()),
        ast::Expr::Collate(inner, _) => key_column_name(inner),
        _ => None,
    }
}

fn is_integer(column: &ast::ColumnDefinition) -> bool {
    column
        .col_type
        .as_ref()
        .is_some_and(|t| t.name.eq_ignore_ascii_case("INTEGER"))
}

/// True for a generated column, whose value no row holds.
pub fn is_generated(column: &ast::ColumnDefinition) -> bool {
    column
        .constraints
        .iter()
        .any(|c| matches!(c.constraint, ast::ColumnConstraint::Generated { .. }))
}

fn not_a_table(sql: &str) -> Error {
    Error::Corrupt(format!("not a CREATE TABLE with columns: {sql}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(sql: &str) -> TableShape {
        TableShape::parse(sql).expect("a table")
    }

    #[test]
    fn columns_keep_their_odd_names() {
        let odd = shape(r#"CREATE TABLE "a""b" ("x y" INT, [it's], `q``r` TEXT, "Ünï" BLOB)"#);
        assert_eq!(odd.name, "a\"b");
        assert_eq!(odd.columns, ["x y", "it's", "q`r", "Ünï"]);
        assert_eq!(odd.column_list(), r#""x y", "it's", "q`r", "Ünï""#);
    }

    #[test]
    fn the_alias_of_the_rowid_avoids_columns_of_that_name() {
        assert_eq!(shape("CREATE TABLE t (a)").rowid_alias, "rowid");
        assert_eq!(shape("CREATE TABLE t (ROWID, b)").rowid_alias, "_rowid_");
        let two = shape("CREATE TABLE t (rowid, _rowid_ TEXT)");
        assert_eq!(two.rowid_alias, "oid");
        assert_eq!(
            shape("CREATE TABLE t (a, rowid AS (a))").rowid_alias,
            "_rowid_"
        );
        let all = TableShape::parse("CREATE TABLE t (rowid, _rowid_, oid)");
        assert!(matches!(
            all,
            Err(Error::Refused {
                reason: "rowid_shadowed",
                ..
            })
        ));
        let keyed = shape("CREATE TABLE t (rowid, _rowid_, oid, k INTEGER PRIMARY KEY)");
        assert_eq!(keyed.rowid_alias, "k");
    }

    #[test]
    fn an_integer_primary_key_is_told_from_other_keys() {
        let key = |sql: &str| shape(sql).integer_primary_key;
        assert_eq!(key("CREATE TABLE t (a, id INTEGER PRIMARY KEY)"), Some(1));
        assert_eq!(
            key("CREATE TABLE t (id integer, a, PRIMARY KEY (ID))"),
            Some(0)
        );
        assert_eq!(
            key("CREATE TABLE t (id INTEGER, PRIMARY KEY (id DESC))"),
            Some(0)
        );
        assert_eq!(key("CREATE TABLE t (id INTEGER PRIMARY KEY DESC)"), None);
        assert_eq!(key("CREATE TABLE t (id INT PRIMARY KEY)"), None);
        assert_eq!(
            key("CREATE TABLE t (a INTEGER, b INTEGER, PRIMARY KEY (a, b))"),
            None
        );
    }
}
