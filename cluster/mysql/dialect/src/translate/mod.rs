//! A statement's syntax tree, bound to typed trees of the engine's SQL and then printed.
//!
//! Each node is matched by name and the last arm of each match refuses: a node that nobody thought of
//! must not reach the engine, where it could mean something else. What MySQL would make of types (a text
//! compared with a number counts as one) is worked out here from the definitions, so that the engine gets
//! a plain statement that can use its indexes.

mod aggregates;
mod alter;
mod budget;
mod calls;
mod casts;
mod change;
mod charsets;
mod checks;
mod chosen_id;
mod compare;
mod convert;
mod create;
mod create_select;
mod database;
mod decimals;
mod decoding;
mod delete;
mod distinct;
mod expectations;
mod expression;
mod from;
mod generated;
mod grouping;
mod groups;
mod insert;
mod insert_checks;
mod insert_ids;
mod joins;
mod keys;
mod listed;
mod moments;
mod named_locks;
mod operators;
mod options;
mod order;
mod outer_joins;
mod patterns;

mod quantified;
mod random;
mod ranges;
mod rebuild;
mod rename;
mod rows;
mod scope;
mod search;
mod select;
mod sets;
mod sizes;
mod special_calls;

mod stored;
mod strings;
mod typed;
mod upsert;
mod value_calls;
mod variables;
mod variables_in_writes;
mod views;
mod wide;
mod windows;

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::Arc;

use sqlparser::ast::{ObjectName, Statement};
use tidegate_mysql_functions::fit::{ColumnLimit, Fit, TRIMMED};
use tidegate_mysql_schema::column_limits;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table, bare};
use tidegate_mysql_schema::definitions::View;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::{
    Answers, Content, Context, MysqlError, Parameter, Place, Plan, Step, unknown_database,
    unknown_table,
};
use tidegate_mysql_schema::{places, sql, upgrade, value_type};
use tidegate_sql::value::Value;

pub use create::{create_steps, drop_steps};
pub use expectations::Variant;
use expectations::WrittenKeys;
pub use listed::filtered;
use moments::TimeChecks;
use scope::{Field, Scope, Variables};
use sql::Sql;
pub use views::{define_view, with_current_views};

use crate::ddl::Ddl;
use tidegate_mysql_schema::engine_text::ddl;

/// Writes one statement.
pub struct Translator<'a> {
    context: &'a Context<'a>,
    /// What the text binds, in order.
    parameters: Vec<Parameter>,
    /// The innermost SELECT comes last.
    scopes: Vec<Scope>,
    /// WITH tables that can be seen here.
    with: Vec<(String, Vec<Field>)>,
    /// Where a name stands, as MySQL's errors say it.
    clause: &'static str,
    /// What `VALUES(column)` means: the row that an INSERT could not add.
    excluded: bool,
    /// `AS new` behind VALUES: another name for that row.
    row_alias: Option<(String, Vec<String>)>,
    /// In INSERT … SELECT: the columns of the SELECT that become values of that row unchanged.
    selected: Option<Scope>,
    /// Names of the unnamed columns of the outermost SELECT: the client's own text.
    titles: Vec<String>,
    /// A division by zero is an error here: a strict write.
    refuses_zero: bool,
    /// An INSERT, an UPDATE or a DELETE.
    is_write: bool,
    /// Which comparisons fail for a value that is no date or time.
    time_checks: TimeChecks,
    /// UPDATE IGNORE.
    is_update_ignore: bool,
    /// Which of its plans this is.
    variant: Variant,
    /// A parameter holds a NUL.
    binds_nul: bool,
    /// The columns that may be given text with a NUL.
    given_nul: Vec<String>,
    /// Inside of a recursive WITH table, whose UNION the engine has to see as it is.
    is_recursive: bool,
    /// Inside of such a UNION, unless it is UNION ALL.
    is_recursive_set: bool,
    /// The next SELECT gives the digits of its DECIMAL values, not the numbers.
    selects_digits: bool,
    /// Of the table that is written.
    written_keys: WrittenKeys,
    /// Its columns in another character set than UTF-8.
    written_charsets: Vec<(String, Introducer)>,
    /// It has version 1, in which a CHAR keeps its trailing spaces.
    keeps_spaces: bool,
    /// A string that is no number is an error where one is wanted: a strict write.
    refuses_words: bool,
    /// By the column's name, strictness and whether NULL becomes zero.
    fits: HashMap<(String, bool, bool), (ColumnDefinition, Arc<Fit>)>,
    /// What the statement's parameters hold; a missing one is plain.
    contents: &'a [Content],
    /// The addresses of the calls in [`named_locks`], in the order of their steps.
    lock_calls: Vec<usize>,
    /// The address of the call of `LAST_INSERT_ID(x)` that may be translated now: see [`chosen_id`].
    id_call: Option<usize>,
    /// The text of its x.
    chosen_id: Option<Sql>,
    /// The column, in quotes, to which an upsert assigns such a call.
    id_column: Option<String>,
    /// Those that the query assigns with `:=`.
    variables: Option<Variables>,
    /// The first step of a write that does so, and how many values it keeps.
    assigning: Option<(Step, usize)>,
    /// The statement, or the query of the view that is being expanded.
    shape: &'a str,
    /// The innermost view that is being expanded.
    view: Option<&'a View>,
    /// The addresses of the left sides of those IN which a WHERE requires: see [`keys`].
    required: Vec<usize>,
    /// Views around what is being written.
    views: usize,
    /// The text goes into the engine's schema, where it has only SQLite's functions.
    is_in_schema: bool,
    /// Done so far: see [`budget`].
    work: Cell<usize>,
    /// Expressions around the one that is being written.
    depth: usize,
}

/// Writes a statement; `titles` are the texts of its select list.
pub fn translate(
    shape: &str,
    statement: &Statement,
    context: &Context<'_>,
    titles: Vec<String>,
    contents: &[Content],
    variant: Variant,
) -> Result<Plan, MysqlError> {
    let mut translator = Translator::new(context, titles);
    translator.shape = shape;
    translator.contents = contents;
    translator.binds_nul = contents.contains(&Content::WithNul);
    translator.variant = variant;
    let mut plan = translator.statement(statement)?;
    if let (Plan::Run(steps), Some((first, _))) = (&mut plan, translator.assigning.take()) {
        steps.insert(0, first);
    }
    Ok(translator.with_key_checks(plan))
}

/// Writes a statement that defines tables or the database.
pub fn define(
    shape: &str,
    ddl: &Ddl,
    context: &Context<'_>,
    variant: Variant,
) -> Result<Plan, MysqlError> {
    let mut translator = Translator::new(context, Vec::new());
    (translator.shape, translator.variant) = (shape, variant);
    translator.is_write = matches!(ddl, Ddl::CreateTable(_));
    let plan = match ddl {
        Ddl::CreateTable(create) => {
            let plan = translator.plan_create_table(create)?;
            Ok(translator.with_key_checks(plan))
        }
        Ddl::AlterTable(alteration) => translator.plan_alter(alteration),
        Ddl::AlterDatabase(change) => translator.alter_database(change),
        Ddl::DropTables {
            names,
            if_exists,
            only_temporary,
        } => translator.drop_tables(names, *if_exists, *only_temporary),
        Ddl::DropViews { names, if_exists } => translator.drop_views(names, *if_exists),
        Ddl::RenameTables(renames) => translator.plan_renames(renames),
    };
    Ok(translator.with_renamed_rows(plan?))
}

impl<'a> Translator<'a> {
    fn new(context: &'a Context<'a>, titles: Vec<String>) -> Self {
        Self {
            context,
            parameters: Vec::new(),
            scopes: Vec::new(),
            with: Vec::new(),
            clause: "field list",
            excluded: false,
            row_alias: None,
            selected: None,
            titles,
            refuses_zero: false,
            is_write: false,
            time_checks: TimeChecks::None,
            is_update_ignore: false,
            variant: Variant::Usual,
            binds_nul: false,
            given_nul: Vec::new(),
            is_recursive: false,
            is_recursive_set: false,
            selects_digits: false,
            written_keys: WrittenKeys::default(),
            written_charsets: Vec::new(),
            keeps_spaces: false,
            refuses_words: false,
            fits: HashMap::new(),
            contents: &[],
            lock_calls: Vec::new(),
            id_call: None,
            chosen_id: None,
            id_column: None,
            variables: None,
            assigning: None,
            shape: "",
            view: None,
            required: Vec::new(),
            views: 0,
            is_in_schema: false,
            work: Cell::new(0),
            depth: 0,
        }
    }

    fn statement(&mut self, statement: &Statement) -> Result<Plan, MysqlError> {
        let modes = &self.context.modes;
        let is_strict_write = modes.strict
            && match statement {
                Statement::Insert(insert) => !insert.ignore,
                Statement::Update(update) => update.or.is_none(),
                Statement::Delete(delete) => {
                    !tidegate_mysql_schema::parsing::ignores_errors(delete)
                }
                _ => false,
            };
        self.refuses_zero = is_strict_write && modes.division_errors;
        self.refuses_words = is_strict_write;
        self.is_write = !matches!(statement, Statement::Query(_));
        self.time_checks = match statement {
            _ if !is_strict_write => TimeChecks::None,
            Statement::Delete(_) => TimeChecks::Ranges,
            _ => TimeChecks::All,
        };
        match statement {
            Statement::Query(query) => self.plan_query(query),
            Statement::Insert(insert) => self.plan_insert(insert),
            Statement::Update(update) => self.plan_update(update),
            Statement::Delete(delete) => self.plan_delete(delete),
            Statement::Truncate(truncate) => self.plan_truncate(truncate),
            Statement::CreateDatabase { .. } | Statement::CreateSchema { .. } => {
                options::create_database(statement, self.context)
            }
            other => options::without_effect(other),
        }
    }

    /// Binds a value and gives its place in the text. One that was bound just before is not bound again:
    /// it may be large. An INSERT can have tens of thousands, so only the last ones are looked at.
    fn bind(&mut self, parameter: Parameter) -> Sql {
        const LOOKED_AT: usize = 32;
        if let Parameter::Value(value) = &parameter {
            self.note_work(value.size_bytes());
        }
        let count = self.parameters.len();
        let last = self.parameters.iter().enumerate().rev().take(LOOKED_AT);
        let known = last.into_iter().find(|(_, known)| **known == parameter);
        let at = known.map_or(count, |(at, _)| at);
        if at == count {
            self.parameters.push(parameter);
        }
        Sql::parameter(at)
    }

    /// The rule for values of a column, made once a statement.
    fn fit_of(&mut self, column: &ColumnDefinition, strict: bool, forgives: bool) -> Arc<Fit> {
        self.note_work(column.kind.members.len());
        let key = (column.name.clone(), strict, forgives);
        if let Some((_, fit)) = self.fits.get(&key).filter(|(of, _)| of == column) {
            return fit.clone();
        }
        let for_null = forgives.then(|| column.implicit_default());
        let mut fit = column_limits::fit_for(column, &self.context.modes, strict);
        if let (ColumnLimit::Letters(most), true) = (&mut fit.room, self.keeps_spaces) {
            *most %= TRIMMED;
        }
        let fit = Arc::new(Fit { for_null, ..fit });
        self.fits.insert(key, (column.clone(), fit.clone()));
        fit
    }

    fn bind_value(&mut self, value: impl Into<Value>) -> Sql {
        self.bind(Parameter::Value(value.into()))
    }

    /// A step with all that was bound so far.
    fn step(&mut self, sql: impl ToString, answers: Answers) -> Step {
        let (sql, parameters) =
            places::compact(&sql.to_string(), std::mem::take(&mut self.parameters));
        Step {
            sql,
            parameters,
            answers,
            ignores_errors: false,
            is_ddl: false,
            must_be_empty: false,
            place: Place::Inside,
        }
    }

    /// Refuses names of other databases, and gives the table's own name.
    fn table_name(&self, name: &ObjectName) -> Result<String, MysqlError> {
        let parts: Vec<&str> = name
            .0
            .iter()
            .filter_map(|part| part.as_ident())
            .map(|ident| ident.value.as_str())
            .collect();
        match parts.as_slice() {
            [_] => Ok(bare(name)),
            [database, _] if database.eq_ignore_ascii_case(self.context.database) => Ok(bare(name)),
            [database, _] => Err(unknown_database(database)),
            _ => Err(MysqlError::unsupported("this name")),
        }
    }

    /// A table that must exist.
    fn table(&self, name: &ObjectName) -> Result<&Table, MysqlError> {
        let name = self.table_name(name)?;
        match self.context.definitions.table_or_view(&name) {
            Some(view) if view.is_view => Err(MysqlError::unsupported(&format!(
                "writing to or altering the view {name} as a table"
            ))),
            Some(table) => Ok(table),
            None => Err(unknown_table(self.context.database, &name)),
        }
    }

    /// Runs with another clause in errors.
    fn in_clause<T>(
        &mut self,
        clause: &'static str,
        run: impl FnOnce(&mut Self) -> Result<T, MysqlError>,
    ) -> Result<T, MysqlError> {
        let before = std::mem::replace(&mut self.clause, clause);
        let done = run(self);
        self.clause = before;
        done
    }
}
