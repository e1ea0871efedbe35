//! Views. The catalogue keeps their queries in MySQL's SQL, and each is translated where a statement names it.

use sqlparser::ast::ObjectName;
use sqlparser::ast::{Query, SelectItem, SetExpr, Statement};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{IsOptional, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::definition::{Charset, Table};
use tidegate_mysql_schema::definitions::{Definitions, View};
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::limits;
use tidegate_mysql_schema::spelling::names as texts;
use tidegate_mysql_schema::types::{Context, Modes, MysqlError, Plan, unknown_table};
use tidegate_sql::names;

use super::Translator;
use super::budget::too_complex;
use super::create::{check_name, check_names, row_steps};
use super::sets::{column_at, numbered};
use super::sql::{Joined, Sql, compose};
use super::typed::Output;
use crate::{parsing, titles};

/// Views within each other. A view that names itself ends here too.
const NESTING_MAX: usize = 16;
/// A SHOW names its view among its first words.
const NAMED_MAX: usize = 8;
/// What expanding a view costs beside its text: it takes a thread for its stack.
const EXPANSION: usize = 64 << 10;

/// `[IF NOT EXISTS] name [(columns)] AS`
struct Head {
    if_not_exists: bool,
    name: ObjectName,
    columns: Vec<String>,
    /// In tokens.
    length: usize,
}

/// CREATE VIEW and ALTER VIEW. `tokens` are those behind VIEW.
pub fn define_view(
    shape: &str,
    tokens: &[TokenWithSpan],
    (alters, replaces): (bool, bool),
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let head = Head::read(tokens).map_err(|error| syntax(&error))?;
    let mut translator = Translator::new(context, Vec::new());
    let name = translator.table_name(&head.name)?;
    check_name(&name)?;
    let known = context.definitions.view(&name);
    match context.definitions.is_taken(&name) {
        true if head.if_not_exists => return Ok(Plan::Nothing),
        true if !alters && !replaces => {
            return Err(MysqlError::of(
                errors::TABLE_EXISTS,
                format!("Table '{name}' already exists"),
            ));
        }
        true if known.is_none() => return Err(not_a_view(context, &name)),
        false if alters => return Err(unknown_table(context.database, &name)),
        _ => {}
    }
    let tokens = &tokens[head.length..];
    check_storable(tokens)?;
    let query = titles::text_of(shape, tokens);
    let (_, outputs, has_star) = translator.query_of_view(query)?;
    let mut columns = translator.columns_of_result(outputs, Vec::new());
    if has_star && !head.columns.is_empty() && head.columns.len() < columns.len() {
        // A dump of a view whose table has gained columns since.
        let all = std::mem::take(&mut columns);
        for name in &head.columns {
            columns.extend(
                all.iter()
                    .filter(|column| names::same(&column.name, name))
                    .cloned(),
            );
        }
    }
    if !head.columns.is_empty() && head.columns.len() != columns.len() {
        let message = "View's SELECT and view's field list have different column counts";
        return Err(MysqlError::of(errors::VIEW_WRONG_LIST, message));
    }
    for (column, name) in columns.iter_mut().zip(head.columns) {
        if has_star && !names::same(&column.name, &name) {
            return Err(MysqlError::unsupported(
                "a view that renames the columns of SELECT *",
            ));
        }
        column.name = name;
    }
    let (charset, collation) = Charset::default().resolved();
    let name = known.map_or(name, |known| known.table.name.clone());
    let mut table = Table {
        name,
        charset,
        collation,
        engine: "InnoDB".into(),
        ..Table::default()
    };
    table.add_selected(columns)?;
    let mut read: Vec<&Table> = Vec::new();
    for token in tokens {
        if let Token::Word(word) = &token.token
            && let Some(named) = context.definitions.lasting(&word.value)
            && read.iter().all(|known| known.name != named.name)
        {
            read.push(named);
        }
    }
    table.comment = View::freeze(&read);
    check_names(&table)?;
    let view = View {
        table,
        query: query.to_owned(),
    };
    Ok(Plan::Run(row_steps(
        &view.table.name,
        Some(view.stored_text()),
    )))
}

/// The definitions, in which the views among `words` have the types that their queries give now: the tables and views
/// that they read may have changed.
pub fn with_current_views(context: &Context<'_>, words: &[Token]) -> Definitions {
    let named = words.iter().filter_map(|word| match word {
        Token::Word(word) => context.definitions.view(&word.value),
        _ => None,
    });
    let named = named.take(NAMED_MAX);
    (context.definitions).with_views(named.filter_map(|view| current(view, context)))
}

/// `None` for a view that has become invalid.
pub(super) fn current(view: &View, context: &Context<'_>) -> Option<View> {
    let mut translator = Translator::new(context, Vec::new());
    let (_, outputs) = translator.expand(view).ok()?;
    let mut current = view.clone();
    current.table.columns.clear();
    let columns = translator.columns_of_result(outputs, Vec::new());
    current.table.add_selected(columns).ok()?;
    Some(current)
}

impl Head {
    fn read(tokens: &[TokenWithSpan]) -> Result<Self, ParserError> {
        let mut parser = parsing::parser(tokens.to_vec(), Modes::DEFAULT);
        let if_not_exists = parser.parse_keywords(&[Keyword::IF, Keyword::NOT, Keyword::EXISTS]);
        let name = parser.parse_object_name(false)?;
        let columns = parser.parse_parenthesized_column_list(IsOptional::Optional, false)?;
        parser.expect_keyword_is(Keyword::AS)?;
        Ok(Self {
            if_not_exists,
            name,
            columns: texts(&columns),
            length: parser.index(),
        })
    }
}

/// The query must mean the same in every session.
fn check_storable(tokens: &[TokenWithSpan]) -> Result<(), MysqlError> {
    let has = |is_it: fn(&Token) -> bool| tokens.iter().any(|token| is_it(&token.token));
    if has(|token| matches!(token, Token::Placeholder(_))) {
        return Err(MysqlError::of(
            errors::VIEW_SELECT_VARIABLE,
            "View's SELECT contains a variable or parameter",
        ));
    }
    if has(|token| *token == Token::StringConcat) {
        return Err(MysqlError::unsupported("|| in a view (use CONCAT)"));
    }
    let before_last = tokens.len().saturating_sub(2);
    match parsing::is(tokens, before_last, "CHECK") {
        true => Err(MysqlError::unsupported("WITH CHECK OPTION")),
        false => Ok(()),
    }
}

fn not_a_view(context: &Context<'_>, name: &str) -> MysqlError {
    MysqlError::of(
        errors::WRONG_OBJECT,
        format!("'{}.{name}' is not VIEW", context.database),
    )
}

impl<'a> Translator<'a> {
    pub(super) fn drop_views(
        &self,
        dropped: &[ObjectName],
        if_exists: bool,
    ) -> Result<Plan, MysqlError> {
        let mut steps = Vec::new();
        for name in dropped {
            let name = self.table_name(name)?;
            match self.context.definitions.view(&name) {
                Some(view) => steps.extend(row_steps(&view.table.name, None)),
                None if if_exists => {}
                None if self.context.definitions.is_taken(&name) => {
                    return Err(not_a_view(self.context, &name));
                }
                None => {
                    let message = format!("Unknown table '{}.{name}'", self.context.database);
                    return Err(MysqlError::of(errors::BAD_TABLE, message));
                }
            }
        }
        Ok(if steps.is_empty() {
            Plan::Nothing
        } else {
            Plan::Run(steps)
        })
    }

    /// The SELECT that stands for a view, with its columns.
    pub(super) fn expand(&mut self, view: &'a View) -> Result<(Sql, Vec<Output>), MysqlError> {
        let name = &view.table.name;
        let invalid = || {
            let name = quote_name(name);
            let message =
                format!("View {name} references invalid table(s) or column(s) or function(s)");
            MysqlError::of(errors::VIEW_INVALID, message)
        };
        let outer = self.view.replace(view);
        let done = self.query_of_view(&view.query);
        self.view = outer;
        let (query, outputs, has_star) = done.map_err(|error| match error.code() {
            errors::BAD_FIELD | errors::NO_SUCH_TABLE => invalid(),
            _ => error,
        })?;
        if !has_star && outputs.len() != view.table.columns.len() {
            return Err(invalid());
        }
        let (mut items, mut own) = (Vec::new(), Vec::new());
        for (at, column) in view.table.columns.iter().enumerate() {
            // `*` means the columns that there were when the view was made.
            let at = match has_star {
                true => outputs
                    .iter()
                    .position(|(name, _)| names::same(name, &column.name))
                    .ok_or_else(invalid)?,
                false => at,
            };
            items.push(compose(
                "{} AS {}",
                &[&column_at(at), &names::quote(&column.name)],
            ));
            own.push((column.name.clone(), outputs[at].1.clone()));
        }
        let rows = numbered(&query, outputs.len());
        Ok((
            compose("SELECT {} FROM ({})", &[&items.joined(", "), &rows]),
            own,
        ))
    }

    /// Translates a query that sees nothing of the statement around it. The flag says that its columns go by name.
    fn query_of_view(&mut self, text: &'a str) -> Result<(Sql, Vec<Output>, bool), MysqlError> {
        if self.views >= NESTING_MAX {
            return Err(too_complex(&format!(
                "it has more than {NESTING_MAX} views in each other, or one that names itself"
            )));
        }
        self.spend(EXPANSION + 32 * text.len())?;
        let tokens = parsing::tokens(text)?;
        // The engine would read the WITH table in the place of the view's table.
        let is_hidden = |token: &TokenWithSpan| matches!(&token.token, Token::Word(word) if self.with.iter().any(|(name, _)| names::same(name, &word.value)));
        if tokens.iter().any(is_hidden) {
            return Err(MysqlError::unsupported(
                "a WITH table with a name that a view of the statement uses",
            ));
        }
        let around = (
            std::mem::take(&mut self.scopes),
            std::mem::replace(&mut self.shape, text),
            std::mem::replace(&mut self.clause, "field list"),
            self.row_alias.take(),
        );
        self.views += 1;
        let done = limits::depth(&tokens).and_then(|depth| {
            limits::with_new_stack(depth, || {
                let titles = titles::of(text, &tokens);
                let Statement::Query(query) = parsing::parse(tokens, Modes::DEFAULT)? else {
                    return Err(MysqlError::of(
                        errors::PARSE_ERROR,
                        "You have an error in your SQL syntax: a view needs a SELECT",
                    ));
                };
                let (sql, mut outputs) = self.query(&query, true)?;
                for (at, title) in titles::placed(titles, outputs.len()) {
                    outputs[at].0 = title;
                }
                Ok((sql, outputs, has_star(&query)))
            })
        });
        self.views -= 1;
        (self.scopes, self.shape, self.clause, self.row_alias) = around;
        done
    }
}

/// True for a SELECT with `*` whose rows stay the same when a table gains a column.
fn has_star(query: &Query) -> bool {
    let is_star = |item: &SelectItem| {
        matches!(
            item,
            SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..)
        )
    };
    match query.body.as_ref() {
        SetExpr::Select(select) => {
            select.distinct.is_none() && select.projection.iter().any(is_star)
        }
        SetExpr::Query(inner) => has_star(inner),
        _ => false,
    }
}
