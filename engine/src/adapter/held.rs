//! Functions that keep the engine's results for as long as stored data depends on them (ADR 300).
//!
//! An index entry is found again only by the function that computed it. So until a database has the table
//! [`CORRECTED_TABLE`], each function that an index, a generated column or the content of an FTS5 table calls is
//! **held**: its name means what it meant in release 0.2.0. The schema that a statement is compiled for decides, so
//! snapshots, replicas and restores need no state of their own.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use tc::schema::{EXPR_INDEX_SENTINEL, Index, Schema};
use turso_core as tc;
use turso_parser::ast::{AlterTableBody, Cmd, ColumnConstraint, CreateTableBody, Expr, Stmt};

use crate::names::{CORRECTED_TABLE, META_TABLE};
use crate::statement_gate::arrow_paths::is_respelled;
use crate::statement_gate::loaded;
use crate::statement_gate::search::{MARK, SearchTable, names_in};

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// Stands among the names for an operand that an earlier release has stored, and that the engine misreads.
pub(super) const MISREAD_OPERAND: &str = "-> '[n]'";

/// Stands among them for an expression that the engine gets wrong for rare values (ADR 320).
pub(super) const RARE_FORM: &str = "->, CAST and date functions";

/// Names of functions, in lower case.
pub(super) type Called = BTreeSet<String>;

/// The statement that this thread compiles. The engine tells its dialect nothing of the connection.
#[derive(Default)]
struct Compiling {
    connection: Weak<tc::Connection>,
    /// What the statement itself puts into an index or a generated column.
    own: Called,
    /// Found at the first question, when the engine has chosen the schema.
    held: Option<Called>,
    has_held: bool,
}

thread_local! {
    static COMPILING: RefCell<Compiling> = RefCell::default();
}

/// Statements that this thread compiles from now on are those of this connection.
pub(super) fn note_connection(connection: &Arc<tc::Connection>) {
    COMPILING.with_borrow_mut(|compiling| {
        if compiling.connection.as_ptr() != Arc::as_ptr(connection) {
            compiling.connection = Arc::downgrade(connection);
        }
    });
}

/// The engine has parsed a statement, and compiles it next.
pub(super) fn note_statement(command: Option<&Cmd>) {
    let own = match command {
        Some(Cmd::Stmt(statement)) => stored_by(statement),
        _ => Called::new(),
    };
    COMPILING.with_borrow_mut(|compiling| {
        (compiling.own, compiling.held, compiling.has_held) = (own, None, false);
    });
}

/// Whether the statement that is being compiled must call the engine's function of this name.
pub(super) fn is_held(name: &str) -> bool {
    COMPILING.with_borrow_mut(|compiling| {
        let held = compiling.held.get_or_insert_with(|| {
            let schema = compiling.connection.upgrade().map(|it| it.current_schema());
            let schema = schema.filter(|schema| holds(schema));
            schema.map_or_else(Called::new, |schema| &stored_in(&schema) | &compiling.own)
        });
        let is_held = held.iter().any(|held| held.eq_ignore_ascii_case(name));
        compiling.has_held |= is_held;
        is_held
    })
}

/// True when the last statement was compiled with a held function.
pub(super) fn was_any_held() -> bool {
    COMPILING.with_borrow(|compiling| compiling.has_held)
}

/// A file without our tables is SQLite's, and has SQLite's results.
pub(super) fn holds(schema: &Schema) -> bool {
    let has = |table| schema.get_table(ROOT, table).is_some();
    has(META_TABLE) && !has(CORRECTED_TABLE)
}

/// What the indexes, the generated columns and the content of the FTS5 tables of a schema call.
pub(super) fn stored_in(schema: &Schema) -> Called {
    let columns = schema.all_tables().flat_map(|table| table.columns());
    let generated = columns.filter_map(|column| column.generated_expr());
    let indexed = schema.all_indexes().flat_map(|index| expressions(index));
    let mut called = &called(generated) | &called_by_index(indexed);
    called.extend(searched_in(schema).flat_map(|(_, called)| called));
    called
}

/// The FTS5 tables with external content, and what that may depend on.
pub(super) fn searched_in(schema: &Schema) -> impl Iterator<Item = (SearchTable, Called)> {
    schema.all_tables().filter_map(|table| {
        let table = table.btree()?;
        let mark = table
            .check_constraints
            .first()
            .filter(|it| it.name.as_deref() == Some(MARK))?;
        let search = SearchTable::of_mark(&table.name, &mark.expr)?.ok()?;
        let (content, _) = search.content().filter(|_| !search.has_content())?;
        Some((search, computing(schema, content)))
    })
}

/// What computes the rows of a table or a view.
fn computing(schema: &Schema, source: String) -> Called {
    let (mut found, mut seen, mut open) = (Called::new(), BTreeSet::new(), vec![source]);
    while let Some(name) = open.pop() {
        if let Some(view) = schema.get_view(ROOT, &name) {
            let (functions, tables) = names_in(&view.select_stmt);
            found.extend(functions);
            open.extend(tables.into_iter().filter(|it| seen.insert(it.clone())));
        } else if let Some(table) = schema.get_table(ROOT, &name) {
            found.extend(called(
                table.columns().iter().filter_map(|it| it.generated_expr()),
            ));
        }
    }
    found
}

/// What the entries of an index may depend on.
pub(super) fn indexed_by(schema: &Schema, index: &Index) -> Called {
    let table = schema.get_table(ROOT, &index.table_name);
    let columns = table.as_ref().map_or(&[][..], |table| table.columns());
    let is_generated = |at: usize| columns.get(at).is_some_and(|it| it.is_generated());
    let is_computed = expressions(index).next().is_some()
        || (index.columns.iter()).any(|key| is_generated(key.pos_in_table));
    let generated = columns.iter().filter_map(|column| column.generated_expr());
    &called_by_index(expressions(index)) | &called(generated.filter(|_| is_computed))
}

/// What the index or the generated columns call that a statement declares.
pub(super) fn stored_by(statement: &Stmt) -> Called {
    let columns = match statement {
        Stmt::CreateIndex {
            columns,
            where_clause,
            ..
        } => {
            let keys = columns.iter().map(|key| &*key.expr);
            return called_by_index(keys.chain(where_clause.as_deref()));
        }
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => columns,
        Stmt::AlterTable(alter) => match &alter.body {
            AlterTableBody::AddColumn(column) => std::slice::from_ref(column),
            _ => &[],
        },
        _ => &[],
    };
    let mut values = Vec::new();
    for column in columns {
        let type_name = column.col_type.as_ref().map_or("", |it| &it.name);
        for named in &column.constraints {
            if let ColumnConstraint::Generated { expr, .. } = &named.constraint {
                values.push(
                    loaded::generated(&expr.to_string(), type_name)
                        .unwrap_or_else(|| Expr::clone(expr)),
                );
            }
        }
    }
    called(values.iter())
}

/// Without those of generated columns.
fn expressions(index: &Index) -> impl Iterator<Item = &Expr> {
    let keys = index
        .columns
        .iter()
        .filter(|key| key.pos_in_table == EXPR_INDEX_SENTINEL);
    let keys = keys.filter_map(|key| key.expr.as_deref());
    keys.chain(index.where_clause.as_deref())
}

pub(super) fn called_by_index<'e>(expressions: impl Iterator<Item = &'e Expr>) -> Called {
    let mut is_rare = false;
    let mut called = called(expressions.inspect(|it| is_rare |= loaded::has_rare_form(it)));
    called.extend(is_rare.then(|| RARE_FORM.to_owned()));
    called
}

fn called<'e>(expressions: impl Iterator<Item = &'e Expr>) -> Called {
    let mut called = Called::new();
    let mut note = |part: &mut Expr| {
        match part {
            Expr::FunctionCall { name, .. } => called.insert(name.as_str().to_ascii_lowercase()),
            _ => is_respelled(part) && called.insert(MISREAD_OPERAND.to_owned()),
        };
        Ok(tc::WalkControl::Continue)
    };
    let mut is_mended = false;
    for expression in expressions {
        let stored = loaded::stored(expression);
        is_mended |= stored.is_some();
        // The engine's only public walk needs a mutable tree. It fails only if the closure does.
        tc::walk_expr_mut(&mut stored.unwrap_or_else(|| expression.clone()), &mut note).ok();
    }
    called.extend(is_mended.then(|| RARE_FORM.to_owned()));
    called
}
