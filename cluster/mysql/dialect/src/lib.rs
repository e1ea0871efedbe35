//! Translates MySQL's SQL into the engine's.
//!
//! The input is a statement with its string literals extracted. The output is a [`Plan`]: text for the engine,
//! parameters to bind, and the columns that the client sees. There is no I/O, clock or connection here, so tests are
//! tables of text.
//!
//! What is not known to mean the same as in MySQL is refused with an error that names it. The parser's tree is
//! matched and printed node by node; the parser's own printer is never used, because it prints MySQL's syntax.
//!
//! Table definitions, the catalogue and the types of a plan are in `tidegate-mysql-schema`.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

mod titles;
mod translate;
mod upkeep;

use sqlparser::ast::Statement;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer};

pub use tidegate_mysql_schema::catalogue::processes::ProcessList;
use tidegate_mysql_schema::catalogue::show::{self, Shown};
pub use tidegate_mysql_schema::definition::Table;
pub use tidegate_mysql_schema::definitions::TABLE as DEFINITIONS_TABLE;
use tidegate_mysql_schema::grammar::{GRAMMAR, GRAMMAR_WITH_PIPES, syntax};
use tidegate_mysql_schema::limits;
pub use tidegate_mysql_schema::mark::{Mark, called};
pub use tidegate_mysql_schema::types::{
    Answers, Column, ColumnKind, Content, Context, Definitions, Modes, Moment, MysqlError,
    Parameter, Place, Plan, Step, Temporary, flags, wire,
};
pub use tidegate_mysql_schema::{introducer, quoting};
pub use translate::{Variant, create_steps, drop_steps};

/// What to do for one statement. `shape` is the statement with its string literals taken out as `?`;
/// they stand among the client's own parameters in the order of the text.
pub fn plan(shape: &str, context: &Context<'_>) -> Plan {
    plan_for_values(shape, context, &[])
}

/// The same for parameters that are not all plain; `contents` are in their order.
pub fn plan_for_values(shape: &str, context: &Context<'_>, contents: &[Content]) -> Plan {
    plan_variant(shape, context, contents, Variant::Usual)
}

/// The same, or the plan that [`Variant::after`] asks for when that one has failed.
pub fn plan_variant(
    shape: &str,
    context: &Context<'_>,
    contents: &[Content],
    variant: Variant,
) -> Plan {
    try_plan(shape, context, contents, variant).unwrap_or_else(Plan::Refuse)
}

fn try_plan(
    shape: &str,
    context: &Context<'_>,
    contents: &[Content],
    variant: Variant,
) -> Result<Plan, MysqlError> {
    let tokens = tokens(shape)?;
    let depth = limits::depth(&tokens)?;
    limits::with_stack(depth, || {
        plan_tokens(shape, tokens, context, contents, variant)
    })
}

fn plan_tokens(
    shape: &str,
    tokens: Vec<TokenWithSpan>,
    context: &Context<'_>,
    contents: &[Content],
    variant: Variant,
) -> Result<Plan, MysqlError> {
    let words: Vec<Token> = tokens.iter().map(|token| token.token.clone()).collect();
    if let Some(plan) = upkeep::plan(&words, context) {
        return plan;
    }
    match show::read(&words, context) {
        None => {}
        Some(Ok(Shown::Plan(plan))) => return Ok(plan),
        Some(Ok(Shown::Where(listing, condition))) => {
            let mut parser = parser(without_locations(condition), context.modes);
            let condition = parser.parse_expr().map_err(|error| syntax(&error))?;
            return translate::filtered(&listing, &condition, context);
        }
        Some(Err(refusal)) => return Err(refusal),
    }
    drop(words);
    let titles = titles::of(shape, &tokens);
    let statement = parse(tokens, context.modes)?;
    translate::translate(&statement, context, titles, contents, variant)
}

/// The statement's tokens without blanks, with the parameters numbered: the tree has them in another order.
fn tokens(shape: &str) -> Result<Vec<TokenWithSpan>, MysqlError> {
    let mut tokens = Vec::new();
    let mut given = 0_usize;
    Tokenizer::new(GRAMMAR, shape)
        .tokenize_with_location_into_buf_with_mapper(&mut tokens, |mut token| {
            if matches!(token.token, Token::Placeholder(_)) {
                token.token = Token::Placeholder(format!("?{given}"));
                given += 1;
            }
            token
        })
        .map_err(|error| syntax(&ParserError::TokenizerError(error.to_string())))?;
    tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
    tokens.shrink_to_fit();
    Ok(tokens)
}

fn parser(tokens: Vec<TokenWithSpan>, modes: Modes) -> Parser<'static> {
    let grammar = match modes.pipes_as_concat {
        true => GRAMMAR_WITH_PIPES,
        false => GRAMMAR,
    };
    Parser::new(grammar)
        .with_recursion_limit(limits::DEPTH_MAX)
        .with_tokens_with_locations(tokens)
}

fn without_locations(tokens: Vec<Token>) -> Vec<TokenWithSpan> {
    tokens.into_iter().map(TokenWithSpan::wrap).collect()
}

fn parse(mut tokens: Vec<TokenWithSpan>, modes: Modes) -> Result<Statement, MysqlError> {
    respell_share_locks(&mut tokens);
    without_modifiers(&mut tokens)?;
    joined_update(&mut tokens);
    let statements = parser(tokens, modes)
        .parse_statements()
        .map_err(|error| syntax(&error))?;
    match <[Statement; 1]>::try_from(statements) {
        Ok([statement]) => Ok(statement),
        Err(several) if several.is_empty() => {
            Err(MysqlError::new(1065, "42000", "Query was empty"))
        }
        Err(_) => Err(MysqlError::unsupported("several statements in one")),
    }
}

/// The parser takes the modifiers of UPDATE and DELETE for tables. It knows IGNORE as SQLite's `OR IGNORE`.
fn without_modifiers(tokens: &mut Vec<TokenWithSpan>) -> Result<(), MysqlError> {
    let is = |tokens: &[TokenWithSpan], at: usize, text: &str| {
        let token = tokens.get(at).map(|token| &token.token);
        matches!(token, Some(Token::Word(word)) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(text))
    };
    let is_delete = is(tokens, 0, "DELETE");
    if !is_delete && !is(tokens, 0, "UPDATE") {
        return Ok(());
    }
    if is(tokens, 1, "LOW_PRIORITY") {
        tokens.remove(1);
    }
    if is_delete && is(tokens, 1, "QUICK") {
        tokens.remove(1);
    }
    match (is(tokens, 1, "IGNORE"), is_delete) {
        (true, true) => return Err(MysqlError::unsupported("DELETE IGNORE")),
        (true, false) => tokens.insert(1, TokenWithSpan::wrap(Token::make_keyword("OR"))),
        _ if is(tokens, 1, "OR") => return Err(MysqlError::unsupported("this form of UPDATE")),
        _ => {}
    }
    Ok(())
}

/// `UPDATE a, b SET …` is a join, which the parser takes with its own word only.
fn joined_update(tokens: &mut [TokenWithSpan]) {
    let is_word =
        |token: &Token, keyword| matches!(token, Token::Word(word) if word.keyword == keyword);
    if !tokens
        .first()
        .is_some_and(|first| is_word(&first.token, Keyword::UPDATE))
    {
        return;
    }
    let mut depth = 0_usize;
    for token in tokens {
        match &token.token {
            Token::LParen => depth += 1,
            Token::RParen => depth = depth.saturating_sub(1),
            Token::Comma if depth == 0 => token.token = Token::make_keyword("JOIN"),
            word if depth == 0 && is_word(word, Keyword::SET) => break,
            _ => {}
        }
    }
}

/// The parser knows `LOCK IN SHARE MODE` only as `FOR SHARE`.
fn respell_share_locks(tokens: &mut Vec<TokenWithSpan>) {
    let is_word = |(token, word): (&TokenWithSpan, &str)| matches!(&token.token, Token::Word(found) if found.quote_style.is_none() && found.value.eq_ignore_ascii_case(word));
    let mut kept: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    for token in tokens.drain(..) {
        kept.push(token);
        if let Some(at) = kept.len().checked_sub(4)
            && kept[at..]
                .iter()
                .zip(["LOCK", "IN", "SHARE", "MODE"])
                .all(is_word)
        {
            kept.truncate(at);
            kept.extend(
                ["FOR", "SHARE"].map(|word| TokenWithSpan::wrap(Token::make_keyword(word))),
            );
        }
    }
    *tokens = kept;
}

// Released name.
#[doc(hidden)]
pub use MysqlError as Refusal;

#[cfg(test)]
mod tests;
