//! CREATE, ALTER and DROP VIEW.

use sqlparser::ast::ObjectName;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{IsOptional, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::Lookups;
use tidegate_mysql_query::naming::can_stand_for;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::definition::{Charset, ColumnDefinition, Table};
use tidegate_mysql_schema::definitions::View;
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::reader::Reader;
use tidegate_mysql_schema::spelling::names as texts;
use tidegate_mysql_schema::types::{Context, Modes, MysqlError, Plan, unknown_table};
use tidegate_mysql_schema::view_clauses::{ColumnList, ViewClauses};
use tidegate_mysql_schema::{parsing, titles};
use tidegate_sql::names;

use super::create::{check_name, check_names, row_steps};
use super::{Input, Site, Writer};
use crate::conditional::excused;

/// `[IF NOT EXISTS] name [(columns)] AS`
struct Head {
    if_not_exists: bool,
    name: ObjectName,
    columns: Vec<String>,
    /// In tokens.
    length: usize,
}

/// CREATE VIEW and ALTER VIEW. `options` reads the statement up to VIEW, and `tokens` are those behind it.
pub fn define_view(
    input: Input<'_>,
    options: Reader,
    tokens: &[TokenWithSpan],
    (alters, replaces): (bool, bool),
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let head = Head::read(tokens).map_err(|error| syntax(&error))?;
    let tokens = &tokens[head.length..];
    let (place, mut lookups) = (titles::place_of(input.shape, tokens), Lookups::default());
    let wording = input.lookups.and_then(|it| it.wording.as_ref());
    lookups.wording = wording.map(|it| it.of_query_at(place.start).into());
    let own = Input {
        lookups: Some(&lookups),
        ..Input::NONE
    };
    let mut writer = Writer::new(context, own, Site::READ);
    let name = writer.table_name(&head.name)?;
    check_name(&name)?;
    let known = context.definitions.view(&name);
    match context.definitions.is_taken(&name) {
        true if head.if_not_exists || (!alters && !replaces) => {
            return excused(
                head.if_not_exists,
                MysqlError::of(
                    errors::TABLE_EXISTS,
                    format!("Table '{name}' already exists"),
                ),
            );
        }
        true if known.is_none() => return Err(not_a_view(context, &name)),
        false if alters => return Err(unknown_table(context.database, &name)),
        _ => {}
    }
    check_storable(tokens)?;
    let query = &input.shape[place];
    let (_, outputs, mut has_star) = writer.query_of_view(query)?;
    let has_list = !head.columns.is_empty();
    let (columns, is_renamed) =
        listed_columns(writer.columns_of_result(&outputs), head.columns, has_star)?;
    // The columns of `*` are found by name, so the stored query has to give them their new ones.
    let renamed = (has_star && is_renamed).then(|| renaming(query, &name, &columns));
    has_star &= renamed.is_none();
    let query = renamed.as_deref().unwrap_or(query);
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
    let mut clauses = ViewClauses::read(options, known.filter(|_| alters))?;
    clauses.list = match has_star {
        _ if has_list || has_respelled_name(&table, query) => ColumnList::Always,
        true if names_view(tokens, context) => ColumnList::Always,
        true => ColumnList::AfterChange,
        false => ColumnList::Never,
    };
    table.comment = View::freeze(&read) + clauses.record().as_str();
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

/// Tells whether a column is named by an expression that the stored query spells otherwise than the client did.
fn has_respelled_name(table: &Table, query: &str) -> bool {
    table.columns.iter().any(|column| {
        column
            .name
            .contains(|c: char| !c.is_alphanumeric() && c != '_')
            && !query.contains(&column.name)
    })
}

fn names_view(tokens: &[TokenWithSpan], context: &Context<'_>) -> bool {
    tokens.iter().any(|it| match &it.token {
        Token::Word(word) => context.definitions.view(&word.value).is_some(),
        _ => false,
    })
}

/// Returns a query that has the rows of this one, and the names of these columns.
fn renaming(query: &str, view: &str, columns: &[ColumnDefinition]) -> String {
    let list = Vec::from_iter(columns.iter().map(|it| quote_name(&it.name))).join(", ");
    let rows = quote_name(&format!("{view:.50}_listed"));
    format!("WITH {rows} ({list}) AS ({query}) SELECT {list} FROM {rows}")
}

/// Gives the columns of a view's query the names of its column list, if it has one. The flag says that one has changed.
fn listed_columns(
    mut columns: Vec<ColumnDefinition>,
    list: Vec<String>,
    has_star: bool,
) -> Result<(Vec<ColumnDefinition>, bool), MysqlError> {
    if has_star && !list.is_empty() && list.len() < columns.len() {
        // A dump of a view whose table has gained columns since.
        let all = std::mem::take(&mut columns);
        for name in &list {
            columns.extend(
                all.iter()
                    .filter(|column| names::same(&column.name, name))
                    .cloned(),
            );
        }
    }
    if !list.is_empty() && list.len() != columns.len() {
        let message = "View's SELECT and view's field list have different column counts";
        return Err(MysqlError::of(errors::VIEW_WRONG_LIST, message));
    }
    let mut is_renamed = false;
    for (column, name) in columns.iter_mut().zip(list) {
        is_renamed |= !can_stand_for(&name, &column.name);
        column.name = name;
    }
    Ok((columns, is_renamed))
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

impl Writer<'_> {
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

                None if self.context.definitions.is_taken(&name) => {
                    excused(if_exists, not_a_view(self.context, &name))?;
                }
                None => {
                    let message = format!("Unknown table '{}.{name}'", self.context.database);
                    excused(if_exists, MysqlError::of(errors::BAD_TABLE, message))?;
                }
            }
        }
        Ok(if steps.is_empty() {
            Plan::Nothing
        } else {
            Plan::Run(steps)
        })
    }
}
