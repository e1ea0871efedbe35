//! The translator, and what it knows for the length of a statement.

use std::cell::Cell;
use std::collections::HashMap;

use sqlparser::ast::ObjectName;
use tidegate_mysql_functions::stored::calls_in;
use tidegate_mysql_schema::declared::RESULTS;
use tidegate_mysql_schema::definition::{Table, bare};
use tidegate_mysql_schema::grammar::INTO_VARIABLES;
use tidegate_mysql_schema::titles::Titles;
use tidegate_mysql_schema::types::{
    Answers, Content, Context, MysqlError, Parameter, Place, Step, unknown_database, unknown_table,
};
use tidegate_sql::statement_options::{Hint, StatementOptions};
use tidegate_sql::value::Value;

use super::scope::{Pushed, Scope, Variables, WithTable};
use super::site::{QuerySite, Site};
use super::sql::Sql;
use super::typed::Typed;
use super::{Lookups, Variant, places};

/// Translates the expressions and queries of one statement.
pub struct Translator<'a> {
    /// The session and the tables.
    pub context: &'a Context<'a>,
    /// Holds for the whole statement.
    pub statement: StatementState<'a>,
    /// The names of each SELECT around this place. The innermost comes last.
    pub scopes: Vec<Scope>,
    /// The WITH tables that can be seen here.
    pub(super) with: Vec<WithTable>,
    /// Holds for one query. Only [`Self::in_query`] changes it.
    pub(super) query: QuerySite<'a>,
    /// Holds for one expression. Only [`Scoped::at`](super::Scoped::at) changes it.
    pub(super) site: Site,
}

/// Converts a value to the stored form of a table's first column, strictly or not.
pub type Fitter = fn(&mut Translator<'_>, &Table, &Typed, bool) -> Result<Sql, MysqlError>;

/// What a statement was given, and what its translation has gathered.
pub struct StatementState<'a> {
    /// Which of its plans this is.
    pub(super) asked: Variant,
    /// This is the plan that `asked` refines, `Usual` or `Exact`.
    pub variant: Variant,
    /// What its parameters hold; a missing one is plain.
    pub contents: &'a [Content],
    /// See [`Input::lookups`].
    pub(super) lookups: Option<&'a Lookups>,
    /// The select lists of its text and of its views, by the address of each text that was needed.
    pub(super) titles: HashMap<usize, Titles>,
    /// The innermost function reads these columns as dates.
    pub(super) date_columns: Vec<Sql>,
    /// What the text binds, in order.
    pub parameters: Vec<Parameter>,
    /// The index hints of the tables that it has named so far.
    pub(super) hints: Vec<Hint>,
    /// The variables that it assigns with `:=`.
    pub variables: Option<Variables>,
    /// Its row goes to user variables, which keep all digits.
    pub(super) is_for_variables: bool,
    /// The text of x in `LAST_INSERT_ID(x)`.
    pub chosen_id: Option<Sql>,
    /// The address of the one such call that may be translated.
    pub(super) id_call: Option<usize>,
    /// The addresses of the calls of lock functions, in the order of their steps.
    pub(super) lock_calls: Vec<usize>,
    /// For the next SELECT. Only [`Translator::pushing`] changes it.
    pub(super) pushed: Option<std::sync::Arc<Pushed>>,
    /// How many lists of terms its sums over windows keep.
    pub(super) term_lists: Cell<usize>,
    /// It is present where the statement may call stored functions.
    pub fit: Option<Fitter>,
    /// Its text declares the type of a value, so a type does not prove that a value fits a column.
    pub has_unchecked_types: bool,
    /// Each call of a stored function is evaluated at most once, and has a result of its own.
    pub has_single_calls: bool,
    /// The numbers of those calls, in the order of their translation.
    pub(super) call_places: HashMap<String, usize>,
    /// The last values of the assigned variables, by number, once no assignment can follow.
    pub settled_variables: Vec<(usize, Typed)>,
    /// How many calls of `UUID_SHORT()` have been translated.
    pub(super) short_ids: usize,
    /// Done so far: see [`super::budget`].
    pub(super) work: Cell<usize>,
}

/// A statement as the session hands it over.
#[derive(Debug, Clone, Copy)]
pub struct Input<'a> {
    /// Its text, with `?` for the string literals.
    pub shape: &'a str,
    /// What its parameters hold.
    pub contents: &'a [Content],
    /// What it asks of the catalogue, if it is going to run.
    pub lookups: Option<&'a Lookups>,
    /// Which of its plans to make.
    pub variant: Variant,
}

impl Input<'_> {
    /// For an expression or a query that the schema holds.
    pub const NONE: Self = Self {
        shape: "",
        contents: &[],
        lookups: None,
        variant: Variant::Usual,
    };
}

impl<'a> Translator<'a> {
    /// Begins a statement, whose expressions stand at `site`.
    pub fn new(context: &'a Context<'a>, input: Input<'a>, site: Site) -> Self {
        Self {
            context,
            statement: StatementState {
                asked: input.variant,
                variant: match input.variant {
                    Variant::Deferring => Variant::Usual,
                    Variant::ExactDeferring | Variant::WholeSeconds => Variant::Exact,
                    other => other,
                },
                contents: input.contents,
                lookups: input.lookups,
                date_columns: Vec::new(),
                titles: HashMap::new(),
                parameters: Vec::new(),
                hints: Vec::new(),
                variables: None,
                is_for_variables: context
                    .variables
                    .last()
                    .is_some_and(|(name, _)| name == INTO_VARIABLES),
                chosen_id: None,
                id_call: None,
                pushed: None,
                lock_calls: Vec::new(),
                term_lists: Cell::new(0),
                fit: None,
                has_unchecked_types: false,
                has_single_calls: false,
                call_places: HashMap::new(),
                settled_variables: Vec::new(),
                short_ids: 0,
                work: Cell::new(0),
            },
            scopes: Vec::new(),
            with: Vec::new(),
            query: QuerySite {
                shape: input.shape,
                ..QuerySite::default()
            },
            site,
        }
    }

    /// What it was begun with.
    pub fn input(&self) -> Input<'a> {
        Input {
            shape: self.query.shape,
            contents: self.statement.contents,
            lookups: self.statement.lookups,
            variant: self.statement.asked,
        }
    }

    /// Binds a value and gives its place in the text. One that was bound just before is not bound again:
    /// it may be large. An INSERT can have tens of thousands, so only the last ones are looked at.
    pub fn bind(&mut self, parameter: Parameter) -> Sql {
        const LOOKED_AT: usize = 32;
        if let Parameter::Value(value) = &parameter {
            self.note_work(value.size_bytes());
        }
        let count = self.statement.parameters.len();
        let last = self
            .statement
            .parameters
            .iter()
            .enumerate()
            .rev()
            .take(LOOKED_AT);
        let known = last.into_iter().find(|(_, known)| **known == parameter);
        let at = known.map_or(count, |(at, _)| at);
        if at == count {
            self.statement.parameters.push(parameter);
        }
        Sql::parameter(at)
    }

    /// The same for a constant.
    pub fn bind_value(&mut self, value: impl Into<Value>) -> Sql {
        self.bind(Parameter::Value(value.into()))
    }

    /// A step with all that was bound so far.
    pub fn step(&mut self, sql: impl ToString, answers: Answers) -> Step {
        let (sql, all) = (
            sql.to_string(),
            std::mem::take(&mut self.statement.parameters),
        );
        let (sql, parameters) = match all.iter().position(|it| *it == RESULTS) {
            Some(at) if calls_in(&sql).next().is_some() => {
                places::compact_with_first(&sql, all, at)
            }
            _ => places::compact(&sql, all),
        };
        let mut options = StatementOptions::default();
        options.plan.set_hints(self.statement.hints.iter().cloned());
        Step {
            sql,
            parameters,
            answers,
            ignores_errors: false,
            is_ddl: false,
            must_be_empty: false,
            place: Place::Inside,
            role: None,
            options,
        }
    }

    /// Refuses names of other databases, and gives the table's own name.
    pub fn table_name(&self, name: &ObjectName) -> Result<String, MysqlError> {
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
    pub fn table(&self, name: &ObjectName) -> Result<&Table, MysqlError> {
        let name = self.table_name(name)?;
        match self.context.definitions.table_or_view(&name) {
            Some(view) if view.is_view => Err(MysqlError::unsupported(&format!(
                "writing to or altering the view {name} as a table"
            ))),
            Some(table) => Ok(table),
            None => Err(unknown_table(self.context.database, &name)),
        }
    }
}
