//! What a statement uses, read from its syntax tree: tables, functions and locking clauses.
//!
//! A plan carries this for its statement. A statement that has no plan yet, as in the body of a stored program, is parsed
//! for it.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::ops::ControlFlow;

use sqlparser::ast::{
    AlterTableOperation, Assignment, AssignmentTarget, ColumnOption, Expr, FromTable, LockType,
    NonBlock, ObjectName, OnInsert, Query, Select, SetExpr, Statement, TableConstraint,
    TableFactor, TableObject, TableWithJoins, Value, Visit, Visitor,
};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_schema::ddl::{self, Clause, Ddl};
use tidegate_mysql_schema::spelling::{bare, listed_name};
use tidegate_mysql_schema::types::{Modes, MysqlError};
use tidegate_mysql_schema::{limits, parsing};

use crate::literals;
use crate::session_commands::SessionCommand;

/// See the module's head. No name has its database.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Uses {
    /// The tables and views that it names.
    pub tables: BTreeSet<String>,
    /// One of those is outside `information_schema`.
    pub names_stored_table: bool,
    /// The aliases of those and of its derived tables.
    pub aliases: BTreeSet<String>,
    /// The tables that a write joins, the first being its target, or the existing ones that a definition changes.
    pub targets: Vec<String>,
    /// The aliases in the join of a write.
    pub target_aliases: BTreeSet<String>,
    /// The functions that it calls, in lower case.
    pub functions: BTreeSet<String>,
    /// A query of it reads a table.
    pub reads_tables: bool,
    /// It changes rows or tables.
    pub writes: bool,
    /// Its strongest locking clause.
    pub locking: Option<Locking>,
    /// Present for an UPDATE or a DELETE.
    pub filter: Option<Filter>,
    /// A query of it has WHERE or HAVING.
    pub has_condition: bool,
    /// The number of parameters that it reads before its first call or subquery ends.
    pub leading_parameters: usize,
}

/// `FOR UPDATE` or `FOR SHARE`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Locking {
    /// It is FOR UPDATE.
    pub is_exclusive: bool,
    /// One stands in brackets.
    pub is_nested: bool,
    /// It has NOWAIT.
    pub fails: bool,
    /// It has SKIP LOCKED.
    pub skips: bool,
}

/// The clauses by which an UPDATE or a DELETE chooses its rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Filter {
    /// It has WHERE.
    pub has_where: bool,
    /// It has LIMIT.
    pub has_limit: bool,
}

impl Uses {
    /// Reads the tree of a query or a write.
    pub fn of(statement: &Statement) -> Self {
        let mut walk = Walk::default();
        let filter = |selection: &Option<Expr>, limit: &Option<Expr>| Filter {
            has_where: selection.is_some(),
            has_limit: limit.is_some(),
        };
        match statement {
            Statement::Insert(insert) => {
                if let TableObject::TableName(name) = &insert.table {
                    walk.uses.targets.push(bare(name));
                }
            }
            Statement::Update(update) => {
                walk.join(std::slice::from_ref(&update.table));
                walk.uses.filter = Some(filter(&update.selection, &update.limit));
            }
            Statement::Delete(delete) => {
                let (FromTable::WithFromKeyword(from) | FromTable::WithoutKeyword(from)) =
                    &delete.from;
                walk.join(delete.using.as_ref().unwrap_or(from));
                walk.uses.filter = Some(filter(&delete.selection, &delete.limit));
            }
            Statement::Truncate(truncate) => {
                walk.uses.targets = truncate
                    .table_names
                    .iter()
                    .map(|it| bare(&it.name))
                    .collect();
            }
            _ => {}
        }
        walk.uses.writes = !walk.uses.targets.is_empty() || walk.uses.filter.is_some();
        walk.over(statement)
    }

    /// Reads the tree of a definition.
    pub fn of_definition(ddl: &Ddl) -> Self {
        let mut walk = Walk::default();
        walk.uses.writes = true;
        walk.uses.targets = match ddl {
            Ddl::CreateTable(create) => return walk.over(&create.query),
            Ddl::AlterTable(alteration) => {
                let parents = alteration.clauses.iter().flat_map(|(it, _)| parents_in(it));
                let all = std::iter::once(&alteration.table).chain(parents);
                all.map(bare).collect()
            }
            Ddl::DropTables { names, .. } => names.iter().map(bare).collect(),
            Ddl::RenameTables(all) => (all.iter())
                .flat_map(|(old, new)| [bare(old), bare(new)])
                .collect(),
            Ddl::AlterDatabase(_) | Ddl::DropViews { .. } => Vec::new(),
        };
        walk.uses
    }

    /// Parses a shape. One that cannot be parsed uses nothing, because it fails when it runs.
    pub fn of_shape(shape: &str) -> Self {
        let parsed = parsing::tokens(shape).and_then(|tokens| {
            let depth = limits::depth(&tokens)?;
            limits::with_stack(depth, || Self::of_tokens(tokens))
        });
        parsed.unwrap_or_default()
    }

    /// Parses a statement, or the values of a SET.
    pub fn of_scanned(statement: &literals::Statement) -> Self {
        let mut all = Self::default();
        match SessionCommand::read(statement) {
            Ok(Some(SessionCommand::Set(assignments))) => {
                for assignment in assignments {
                    let query = format!("SELECT ({})", assignment.value);
                    let scanned = literals::next(query.as_bytes(), &mut 0, Default::default());
                    if let Ok(Some(query)) = scanned {
                        all.add(Self::of_shape(&query.shape));
                    }
                }
            }
            _ => all = Self::of_shape(&statement.shape),
        }
        all
    }

    /// Adds the tables, functions and locks of another statement.
    pub fn add(&mut self, other: Self) {
        self.tables.extend(other.tables);
        self.functions.extend(other.functions);
        self.names_stored_table |= other.names_stored_table;
        self.writes |= other.writes;
        self.locking = self.locking.or(other.locking);
    }

    fn of_tokens(mut tokens: Vec<TokenWithSpan>) -> Result<Self, MysqlError> {
        if parsing::is(&tokens, 0, "DO") {
            tokens[0].token = Token::make_keyword("SELECT");
        }
        Ok(match ddl::read(&tokens, Modes::DEFAULT)? {
            Some(ddl) => Self::of_definition(&ddl),
            None => Self::of(&parsing::parse(tokens, Modes::DEFAULT)?),
        })
    }
}

/// Returns the table of an INSERT or an UPDATE, and each column that it gives the value of a bare name, with that name.
pub fn copied_names(shape: &str) -> Option<(String, Vec<(String, String)>)> {
    let tokens = parsing::tokens(shape).ok()?;
    let read = |tokens| {
        let statement = parsing::parse(tokens, Modes::DEFAULT)?;
        let mut pairs = Vec::new();
        let sets: Vec<&Assignment> = match &statement {
            Statement::Insert(insert) => {
                if let Some(SetExpr::Values(values)) = insert.source.as_ref().map(|it| &*it.body) {
                    let rows = values.rows.iter();
                    pairs.extend(rows.flat_map(|row| insert.columns.iter().zip(&row.content)));
                }
                let updates = match &insert.on {
                    Some(OnInsert::DuplicateKeyUpdate(sets)) => sets.as_slice(),
                    _ => &[],
                };
                insert.assignments.iter().chain(updates).collect()
            }
            Statement::Update(update) => update.assignments.iter().collect(),
            _ => Vec::new(),
        };
        pairs.extend(sets.into_iter().filter_map(|set| match &set.target {
            AssignmentTarget::ColumnName(column) => Some((column, &set.value)),
            AssignmentTarget::Tuple(_) => None,
        }));
        let copied = pairs.into_iter().filter_map(|(column, value)| match value {
            Expr::Identifier(name) => Some((bare(column), name.value.clone())),
            _ => None,
        });
        let table = Uses::of(&statement).targets.into_iter().next();
        Ok(table.zip(Some(copied.collect())))
    };
    limits::with_stack(limits::depth(&tokens).ok()?, || read(tokens)).ok()?
}

/// Returns the tables to which a clause adds foreign keys.
fn parents_in(clause: &Clause) -> Vec<&ObjectName> {
    let Clause::Operation(operation) = clause else {
        return Vec::new();
    };
    match &**operation {
        AlterTableOperation::AddConstraint {
            constraint: TableConstraint::ForeignKey(key),
            ..
        } => vec![&key.foreign_table],
        AlterTableOperation::AddColumn { column_def, .. } => (column_def.options.iter())
            .filter_map(|it| match &it.option {
                ColumnOption::ForeignKey(key) => Some(&key.foreign_table),
                _ => None,
            })
            .collect(),
        _ => Vec::new(),
    }
}

#[derive(Default)]
struct Walk {
    uses: Uses,
    /// The number of queries that have begun and not ended.
    depth: usize,
    /// The tables that it meets are those of a write's join.
    is_in_join: bool,
    has_ended_call: bool,
}

impl Walk {
    fn over(mut self, tree: &impl Visit) -> Uses {
        let ControlFlow::Continue(()) = tree.visit(&mut self);
        self.uses
    }

    fn join(&mut self, tables: &[TableWithJoins]) {
        let mut join = Self {
            is_in_join: true,
            ..Self::default()
        };
        for table in tables {
            let ControlFlow::Continue(()) = table.visit(&mut join);
        }
        (self.uses.targets, self.uses.target_aliases) = (join.uses.targets, join.uses.aliases);
    }
}

impl Visitor for Walk {
    type Break = Infallible;

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<Infallible> {
        for clause in &query.locks {
            let locking = self.uses.locking.get_or_insert_default();
            locking.is_exclusive |= clause.lock_type == LockType::Update;
            locking.is_nested |= self.depth > 0;
            if let Some(how) = clause.nonblock {
                (locking.fails, locking.skips) =
                    (how == NonBlock::Nowait, how == NonBlock::SkipLocked);
            }
        }
        self.depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<Infallible> {
        self.depth -= 1;
        self.has_ended_call = true;
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<Infallible> {
        self.uses.has_condition |= select.selection.is_some() || select.having.is_some();
        ControlFlow::Continue(())
    }

    fn pre_visit_relation(&mut self, name: &ObjectName) -> ControlFlow<Infallible> {
        let is_dual = matches!(&name.0[..], [only] if only.as_ident().is_some_and(|it| {
            it.quote_style.is_none() && it.value.eq_ignore_ascii_case("DUAL")
        }));
        if !is_dual {
            (self.uses.targets).extend(self.is_in_join.then(|| bare(name)));
            self.uses.tables.insert(bare(name));
            self.uses.names_stored_table |= listed_name(name).is_none();
            self.uses.reads_tables |= self.depth > 0;
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<Infallible> {
        if let TableFactor::Table { alias, .. }
        | TableFactor::Derived { alias, .. }
        | TableFactor::JsonTable { alias, .. } = factor
        {
            (self.uses.aliases).extend(alias.iter().map(|it| it.name.value.clone()));
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &Expr) -> ControlFlow<Infallible> {
        match expr {
            Expr::Function(call) => {
                self.uses.functions.insert(bare(&call.name).to_lowercase());
                self.has_ended_call = true;
            }
            Expr::Value(it) if matches!(it.value, Value::Placeholder(_)) => {
                self.uses.leading_parameters += usize::from(!self.has_ended_call);
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn uses(sql: &str) -> Uses {
        let scanned = literals::next(sql.as_bytes(), &mut 0, Default::default());
        Uses::of_scanned(&scanned.unwrap().unwrap())
    }

    fn listed<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
        Vec::from_iter(names.into_iter().map(String::as_str)).join(" ")
    }

    #[test]
    fn a_column_is_no_table_and_no_function() {
        for (sql, tables, targets, functions) in [
            ("SELECT u, f, EXTRACT(DAY FROM d) FROM DUAL", "", "", ""),
            ("SELECT db.F(u) FROM db.t AS v", "t", "", "f"),
            ("DO g((SELECT a FROM t))", "t", "", "g"),
            ("SET @a = f(@b), @c = (SELECT 1 FROM t)", "t", "", "f"),
            ("INSERT INTO t (u) SELECT f(1) FROM s", "s t", "t", "f"),
            (
                "UPDATE t a, s SET u = (SELECT 1 FROM r)",
                "r s t",
                "t s",
                "",
            ),
            ("DELETE FROM a USING t a JOIN s WHERE u", "a s t", "t s", ""),
            ("CREATE TEMPORARY TABLE n SELECT f(1) FROM t", "t", "", "f"),
            (
                "ALTER TABLE t ADD FOREIGN KEY (u) REFERENCES p (s)",
                "",
                "t p",
                "",
            ),
            ("CREATE INDEX u ON t (s)", "", "t", ""),
        ] {
            let found = uses(sql);
            let found = [
                listed(&found.tables),
                listed(&found.targets),
                listed(&found.functions),
            ];
            assert_eq!(found, [tables, targets, functions], "{sql}");
        }
    }

    #[test]
    fn only_a_clause_locks() {
        for (sql, expected) in [
            ("SELECT nowait, skip locked FROM t", None),
            (
                "SELECT a FROM t LOCK IN SHARE MODE",
                Some([false, false, false, false]),
            ),
            (
                "SELECT a FROM t FOR UPDATE OF t, s NOWAIT",
                Some([true, false, true, false]),
            ),
            (
                "SELECT (SELECT a FROM t FOR UPDATE), nowait FROM s",
                Some([true, true, false, false]),
            ),
            (
                "SELECT a FROM t FOR SHARE SKIP LOCKED",
                Some([false, false, false, true]),
            ),
            (
                "INSERT INTO s SELECT a FROM t FOR UPDATE",
                Some([true, false, false, false]),
            ),
        ] {
            let found = uses(sql).locking;
            let found = found.map(|it| [it.is_exclusive, it.is_nested, it.fails, it.skips]);
            assert_eq!(found, expected, "{sql}");
        }
    }
}
