//! What the name of a function means.
//!
//! The engine asks its dialect, also in views, triggers, indexes and generated columns. Ours answers with a function of
//! `json` or `corrected`, else with one of `sized`, else with the engine's own.

use std::cell::Cell;
use std::sync::Arc;

use tc::native_ext::FunctionArity;
use tc::schema::{BTreeTable, Schema};
use tc::{Dialect, SqliteDialect, Value};
use tidegate_sql::forms::KEY_FUNCTION;
use turso_core as tc;
use turso_parser::ast;

use super::replacement::Replacement;
use super::{corrected, held, json, json_tables, loaded, sized};

thread_local! {
    /// The statement being prepared defines a table. The engine checks the types in a STRICT table's
    /// CHECK, and knows those of its own functions only.
    static DEFINES_TABLE: Cell<bool> = const { Cell::new(false) };
}

/// True for a function whose results differ from the engine's, which earlier releases put into indexes.
pub(crate) fn is_corrected(name: &str) -> bool {
    let json = tidegate_json::FUNCTIONS.iter().map(|known| known.name);
    let mut names = json.chain(corrected::ALL.iter().map(|known| known.0));
    names.any(|known| known.eq_ignore_ascii_case(name))
}

/// Returns the statement that this thread is about to compile, and where its text ends.
pub(super) fn parse(sql: &str) -> tc::Result<(Option<ast::Cmd>, usize)> {
    let parsed = SqliteDialect.parse(sql)?;
    held::note_statement(parsed.0.as_ref());
    DEFINES_TABLE.set(matches!(
        parsed.0,
        Some(ast::Cmd::Stmt(
            ast::Stmt::CreateTable { .. } | ast::Stmt::AlterTable(_)
        ))
    ));
    Ok(parsed)
}

/// SQLite's dialect with our functions.
pub(super) struct OwnDialect {
    corrected: Functions,
    /// What a name means where it is not corrected, before the engine's own function.
    sized: Functions,
}

/// A list of replacements, in the form that the engine calls.
struct Functions(Vec<(Replacement, Arc<tc::ExternalFunc>)>);

impl Functions {
    fn new(lists: &[&[Replacement]]) -> tc::Result<Self> {
        let function = |replacement: Replacement| {
            let (name, _, _, checked) = replacement;
            let (arity, is_deterministic) = (FunctionArity::Variadic, name != "randomblob");
            let made =
                tc::ExternalFunc::new_native_scalar(name.into(), arity, is_deterministic, checked);
            made.map(|function| (replacement, Arc::new(function)))
        };
        let functions = lists.concat().into_iter().map(function);
        functions.collect::<tc::Result<_>>().map(Self)
    }

    fn find(&self, name: &str, arg_count: usize) -> Option<tc::Func> {
        let (_, function) = self.0.iter().find(|((known, least, most, _), _)| {
            known.eq_ignore_ascii_case(name) && (*least..=*most).contains(&arg_count)
        })?;
        Some(tc::Func::External(function.clone()))
    }
}

impl OwnDialect {
    pub(super) fn new() -> tc::Result<Self> {
        Ok(Self {
            corrected: Functions::new(&[corrected::ALL])?,
            sized: Functions::new(&[sized::ALL, corrected::FORMER])?,
        })
    }
}

impl Dialect for OwnDialect {
    fn resolve_function(&self, name: &str, arg_count: usize) -> tc::Result<Option<tc::Func>> {
        if name == crate::statement_gate::RUNNING_ROW_ID {
            return SqliteDialect.resolve_function("last_insert_rowid", arg_count);
        }
        if let Some(function) = super::trace::resolve(name)? {
            return Ok(Some(function));
        }
        if let Some(function) = loaded::resolve(name)? {
            return Ok(Some(function));
        }
        if DEFINES_TABLE.get() && !name.eq_ignore_ascii_case(KEY_FUNCTION) {
            return SqliteDialect.resolve_function(name, arg_count);
        }
        let corrected = json::resolve(name, arg_count)?;
        let corrected = corrected.or_else(|| self.corrected.find(name, arg_count));
        let corrected = corrected.filter(|_| !held::is_held(name));
        match corrected.or_else(|| self.sized.find(name, arg_count)) {
            Some(function) => Ok(Some(function)),
            None => SqliteDialect.resolve_function(name, arg_count),
        }
    }

    fn parse(&self, sql: &str) -> tc::Result<(Option<ast::Cmd>, usize)> {
        parse(sql)
    }

    fn random_value(&self, bits: i64) -> Value {
        SqliteDialect.random_value(super::recording::random_number(bits))
    }

    fn name(&self) -> &'static str {
        SqliteDialect.name()
    }

    fn parse_table_sql(&self, sql: &str, root_page: i64) -> tc::Result<BTreeTable> {
        let mut table = SqliteDialect.parse_table_sql(sql, root_page)?;
        loaded::settle(&mut table)?;
        Ok(table)
    }

    fn parse_table_sql_ast(&self, sql: &str) -> tc::Result<ast::Stmt> {
        SqliteDialect.parse_table_sql_ast(sql)
    }

    fn table_sql_for_replay(&self, sql: &str) -> tc::Result<String> {
        SqliteDialect.table_sql_for_replay(sql)
    }

    fn format_table_sql(
        &self,
        input: &str,
        name: &ast::QualifiedName,
        body: &ast::CreateTableBody,
    ) -> tc::Result<String> {
        SqliteDialect.format_table_sql(input, name, body)
    }

    fn register_catalog(&self, schema: &mut Schema, custom_types: bool) -> tc::Result<()> {
        SqliteDialect.register_catalog(schema, custom_types)?;
        json_tables::register(schema)
    }
}
