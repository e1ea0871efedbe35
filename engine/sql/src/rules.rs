//! What a table's text says beside its [columns](super::columns) and its primary key, for protocols that write it
//! again.

use turso_parser::ast::{
    ColumnConstraint, CreateTableBody, DeferSubclause, Expr, ForeignKeyClause, IndexedColumn,
    Literal, RefAct, RefArg, Stmt, TableConstraint,
};

use super::columns::constant;
use crate::error::Result;
use crate::names;
use crate::shape::parse_one;

/// Of one table.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rules {
    /// Its foreign keys.
    pub references: Vec<Reference>,
    /// Each [column that the MySQL listener computes](crate::markers::generated), followed by those that it reads.
    pub generated: Vec<Vec<String>>,
    /// A word for something that is neither among them nor told of its columns.
    pub other: Option<&'static str>,
}

/// A foreign key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reference {
    /// Columns here.
    pub columns: Vec<String>,
    /// The other table.
    pub parent: String,
    /// Columns there; none means its primary key.
    pub parent_columns: Vec<String>,
    /// Words behind ON DELETE.
    pub on_delete: Option<&'static str>,
    /// Words behind ON UPDATE.
    pub on_update: Option<&'static str>,
}

impl Rules {
    /// Returns those of a CREATE TABLE, without the named CHECK constraints for which `is_known` is true. It is called for
    /// each. Other statements have none.
    pub fn read_beside(sql: &str, mut is_known: impl FnMut(&str) -> bool) -> Result<Self> {
        let mut rules = Self::default();
        let Stmt::CreateTable {
            body:
                CreateTableBody::ColumnsAndConstraints {
                    columns,
                    constraints,
                    options,
                },
            ..
        } = parse_one(sql)?
        else {
            return Ok(rules);
        };
        let mut other = options.strict_text.map(|_| "STRICT");
        for column in &columns {
            other = other.or(column
                .col_type
                .is_none()
                .then_some("a column without a type"));
            let bare = column.col_type.as_ref().filter(|kind| kind.size.is_none());
            if bare.is_some_and(|kind| {
                ["NUMERIC", "DECIMAL", "DEC"]
                    .iter()
                    .any(|word| names::same(&kind.name, word))
            }) {
                other = Some("NUMERIC without a size");
            }
            let is_marked = crate::forms::mark_of(column).is_some();
            for named in &column.constraints {
                if let ColumnConstraint::Default(value) = &named.constraint
                    && matches!(**value, Expr::Literal(Literal::Blob(_)) if is_marked)
                {
                    continue;
                }
                other = other.or(rules.of_column(column.col_name.as_str(), &named.constraint));
            }
        }
        for named in &constraints {
            if let Some(columns) = crate::markers::generated(named) {
                rules.generated.push(columns);
                continue;
            }
            let is_check = matches!(named.constraint, TableConstraint::Check { .. });
            if !(is_check
                && named
                    .name
                    .as_ref()
                    .is_some_and(|name| is_known(name.as_str())))
            {
                other = other.or(rules.of_table(&named.constraint));
            }
        }
        Ok(Self { other, ..rules })
    }

    fn of_column(&mut self, name: &str, constraint: &ColumnConstraint) -> Option<&'static str> {
        use ColumnConstraint as C;
        match constraint {
            C::PrimaryKey {
                conflict_clause, ..
            }
            | C::NotNull {
                conflict_clause, ..
            } => conflict_clause.map(|_| "ON CONFLICT"),
            C::Unique(_) => Some("UNIQUE"),
            C::Check { .. } => Some("CHECK"),
            C::Generated { .. } => Some("a generated column"),
            C::Default(value) if matches!(**value, Expr::Literal(Literal::Null)) => None,
            C::Default(value) => constant(value).is_none().then_some("a computed DEFAULT"),
            C::Collate { .. } => None,
            C::ForeignKey {
                clause,
                defer_clause,
            } => self.refer(vec![name.to_owned()], clause, defer_clause.as_ref()),
        }
    }

    fn of_table(&mut self, constraint: &TableConstraint) -> Option<&'static str> {
        use TableConstraint as C;
        match constraint {
            C::PrimaryKey { columns, .. }
                if columns
                    .iter()
                    .any(|part| matches!(*part.expr, Expr::Collate(..))) =>
            {
                Some("a primary key with COLLATE")
            }
            C::PrimaryKey {
                conflict_clause, ..
            } => conflict_clause.map(|_| "ON CONFLICT"),
            C::Unique { .. } => Some("UNIQUE"),
            C::Check { .. } => Some("CHECK"),
            C::ForeignKey {
                columns,
                clause,
                defer_clause,
            } => self.refer(names_of(columns), clause, defer_clause.as_ref()),
        }
    }

    fn refer(
        &mut self,
        columns: Vec<String>,
        clause: &ForeignKeyClause,
        defer: Option<&DeferSubclause>,
    ) -> Option<&'static str> {
        let mut reference = Reference {
            columns,
            parent: clause.tbl_name.as_str().to_owned(),
            parent_columns: names_of(&clause.columns),
            ..Reference::default()
        };
        for said in &clause.args {
            match said {
                RefArg::OnDelete(action) => reference.on_delete = Some(words(*action)),
                RefArg::OnUpdate(action) => reference.on_update = Some(words(*action)),
                RefArg::OnInsert(_) | RefArg::Match(_) => {}
            }
        }
        self.references.push(reference);
        defer.filter(|defer| defer.deferrable).map(|_| "DEFERRABLE")
    }
}

fn names_of(columns: &[IndexedColumn]) -> Vec<String> {
    let names = columns.iter().map(|column| column.col_name.as_str());
    names.map(str::to_owned).collect()
}

/// The action of a foreign key as SQL writes it.
pub fn words(action: RefAct) -> &'static str {
    match action {
        RefAct::SetNull => "SET NULL",
        RefAct::SetDefault => "SET DEFAULT",
        RefAct::Cascade => "CASCADE",
        RefAct::Restrict => "RESTRICT",
        RefAct::NoAction => "NO ACTION",
    }
}
