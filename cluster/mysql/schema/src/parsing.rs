//! From a shape to the parser's tree. Forms that the parser does not know are respelled as forms that it does.

use sqlparser::ast::{Delete, Expr, Statement};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer, Whitespace};

use tidegate_mysql_functions::errors;

use crate::catalogue::query_plan::Format;
use crate::grammar::{GRAMMAR, GRAMMAR_WITH_PIPES, syntax};
use crate::parentheses::Depth;
use crate::types::{Modes, MysqlError};
use crate::{limits, rare_forms, with_writes};

/// The function that stands for DESC in GROUP BY.
pub const DESCENDING: &str = "_descending";

/// The statement's tokens without blanks, with the parameters numbered: the tree has them in another order.
pub fn tokens(shape: &str) -> Result<Vec<TokenWithSpan>, MysqlError> {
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

/// A parser of these tokens.
pub fn parser(tokens: Vec<TokenWithSpan>, modes: Modes) -> Parser<'static> {
    let grammar = match modes.pipes_as_concat {
        true => GRAMMAR_WITH_PIPES,
        false => GRAMMAR,
    };
    Parser::new(grammar)
        .with_recursion_limit(limits::DEPTH_MAX)
        .with_tokens_with_locations(tokens)
}

/// An expression that takes all of these tokens.
pub fn expression(tokens: Vec<Token>, modes: Modes) -> Result<Expr, MysqlError> {
    let mut tokens = Vec::from_iter(tokens.into_iter().map(TokenWithSpan::wrap));
    casts_with_charset(&mut tokens);
    let mut parser = parser(tokens, modes);
    let expression = parser.parse_expr()?;
    parser.expect_token(&Token::EOF)?;
    Ok(expression)
}

/// The one statement that these tokens are.
pub fn parse(mut tokens: Vec<TokenWithSpan>, modes: Modes) -> Result<Statement, MysqlError> {
    if let Some(verb) = with_writes::verb_of(&tokens) {
        let write = tokens.split_off(verb);
        return with_writes::inlined(&tokens, write, modes);
    }
    respell_locks(&mut tokens);
    casts_with_charset(&mut tokens);
    joined_in_brackets(&mut tokens);
    without_modifiers(&mut tokens)?;
    joined_update(&mut tokens);
    directions_of_groups(&mut tokens);
    let mut usual = parser(tokens, modes);
    let statements = usual.parse_statements().or_else(|error| {
        let tokens = rare_forms::respelled(&usual.into_tokens())?;
        (parser(tokens, modes).parse_statements()).map_err(|_| syntax(&error))
    })?;
    match <[Statement; 1]>::try_from(statements) {
        Ok([statement]) => Ok(statement),
        Err(several) if several.is_empty() => {
            Err(MysqlError::of(errors::EMPTY_QUERY, "Query was empty"))
        }
        Err(_) => Err(MysqlError::unsupported("several statements in one")),
    }
}

/// The parser takes the modifiers of UPDATE and DELETE for tables. It knows IGNORE as SQLite's `OR IGNORE`.
/// That of a DELETE becomes a hint: see [`ignores_errors`].
fn without_modifiers(tokens: &mut Vec<TokenWithSpan>) -> Result<(), MysqlError> {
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
    // `DELETE t.* FROM …`
    while is_delete && let Some(at) = starred_target(tokens) {
        tokens.drain(at..at + 2);
    }
    match (is(tokens, 1, "IGNORE"), is_delete) {
        (true, true) => {
            tokens[1].token = Token::Whitespace(Whitespace::MultiLineComment("+".into()))
        }
        (true, false) => tokens.insert(1, TokenWithSpan::wrap(Token::make_keyword("OR"))),
        _ if is(tokens, 1, "OR") => return Err(MysqlError::unsupported("this form of UPDATE")),
        _ => {}
    }
    Ok(())
}

/// True for DELETE IGNORE. The client's own hints are comments, which [`tokens`] drops.
pub fn ignores_errors(delete: &Delete) -> bool {
    !delete.optimizer_hints.is_empty()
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
    let mut depth = Depth::default();
    for token in tokens {
        match &token.token {
            inner if depth.before(inner) > 0 => {}
            Token::Comma => token.token = Token::make_keyword("JOIN"),
            word if is_word(word, Keyword::SET) => break,
            _ => {}
        }
    }
}

fn starred_target(tokens: &[TokenWithSpan]) -> Option<usize> {
    /// MySQL joins 61 tables at most.
    const TARGET_TOKENS_MAX: usize = 400;
    let is_name = |at: &usize| {
        matches!(
            tokens[*at].token,
            Token::Word(_) | Token::Period | Token::Comma | Token::Mul
        )
    };
    let mut head = (1..tokens.len().min(TARGET_TOKENS_MAX)).take_while(is_name);
    head.find(|at| tokens[at - 1].token == Token::Period && tokens[*at].token == Token::Mul)
        .map(|at| at - 1)
}

/// True when this word stands there, without quotes.
pub fn is(tokens: &[TokenWithSpan], at: usize, text: &str) -> bool {
    let token = tokens.get(at).map(|token| &token.token);
    matches!(token, Some(Token::Word(word)) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(text))
}

pub(crate) fn keyword(text: &str) -> TokenWithSpan {
    TokenWithSpan::wrap(Token::make_keyword(text))
}

/// The parser knows `LOCK IN SHARE MODE` only as `FOR SHARE`, and takes one table behind OF. Nothing reads that list.
fn respell_locks(tokens: &mut Vec<TokenWithSpan>) {
    let mut kept: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    let mut all = std::mem::take(tokens).into_iter().peekable();
    while let Some(token) = all.next() {
        kept.push(token);
        let at = kept.len().saturating_sub(4);
        if is(&kept, at, "FOR") && is(&kept, at + 2, "OF") {
            while all
                .next_if(|it| matches!(it.token, Token::Comma | Token::Period))
                .is_some()
            {
                all.next_if(|it| matches!(it.token, Token::Word(_) | Token::Mul));
            }
        }
        if (at..)
            .zip(["LOCK", "IN", "SHARE", "MODE"])
            .all(|(at, word)| is(&kept, at, word))
        {
            kept.truncate(at);
            kept.extend(["FOR", "SHARE"].map(keyword));
        }
    }
    *tokens = kept;
}

/// The parser knows `CAST(x AS CHAR CHARSET latin1)` only as `CONVERT(x, CHAR CHARACTER SET latin1)`.
fn casts_with_charset(tokens: &mut Vec<TokenWithSpan>) {
    let (mut open, mut short) = (Vec::new(), Vec::new());
    for at in 1..tokens.len() {
        match tokens[at].token {
            Token::LParen => open.push(at - 1),
            Token::RParen => drop(open.pop()),
            _ => {}
        }
        let is_cast = |call: &&usize| is(tokens, **call, "CAST") || is(tokens, **call, "CONVERT");
        let Some(&call) = open
            .last()
            .filter(|_| is(tokens, at, "CHAR"))
            .filter(is_cast)
        else {
            continue;
        };
        let has_size = tokens
            .get(at + 1)
            .is_some_and(|next| next.token == Token::LParen);
        let clause = at + if has_size { 4 } else { 1 };
        if is(tokens, clause, "CHARSET") {
            short.push(clause);
            tokens[clause] = keyword("SET");
        } else if !is(tokens, clause, "CHARACTER") {
            continue;
        }
        tokens[call].token = Token::make_keyword("CONVERT");
        tokens[at - 1].token = Token::Comma;
    }
    if !short.is_empty() {
        for (at, token) in std::mem::take(tokens).into_iter().enumerate() {
            tokens.extend(short.binary_search(&at).map(|_| keyword("CHARACTER")));
            tokens.push(token);
        }
    }
}

/// `GROUP BY a DESC, b ASC` becomes `GROUP BY _descending(a), b`.
fn directions_of_groups(tokens: &mut Vec<TokenWithSpan>) {
    const ENDS: [&str; 7] = [
        "HAVING",
        "WINDOW",
        "ORDER",
        "LIMIT",
        "UNION",
        "EXCEPT",
        "INTERSECT",
    ];
    let mut kept: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    // Where the current term of a GROUP BY begins, and the same outside each open parenthesis.
    let (mut term, mut outer) = (None, Vec::new());
    for token in tokens.drain(..) {
        kept.push(token);
        let at = kept.len() - 1;
        let follows = |token: Token| at > 0 && kept[at - 1].token == token;
        match (&kept[at].token, term) {
            (Token::LParen, _) => outer.push(term.take()),
            (Token::RParen, _) => term = outer.pop().flatten(),
            _ if at > 0 && is(&kept, at, "BY") && is(&kept, at - 1, "GROUP") => term = Some(at + 1),
            (_, None) => {}
            (Token::Comma, _) => term = Some(at + 1),
            _ if follows(Token::Period) => {}
            _ if is(&kept, at, "ASC") => drop(kept.pop()),
            (_, Some(start)) if is(&kept, at, "DESC") => {
                kept[at].token = Token::RParen;
                let call = [Token::make_word(DESCENDING, None), Token::LParen];
                kept.splice(start..start, call.map(TokenWithSpan::wrap));
                term = Some(kept.len());
            }
            _ if ENDS.iter().any(|word| is(&kept, at, word)) => term = None,
            _ => {}
        }
    }
    *tokens = kept;
}

/// Returns true if the token before this place is a word that a table follows.
pub(crate) fn begins_table(tokens: &[TokenWithSpan], at: usize) -> bool {
    let follows =
        |back: usize, words: &[&str]| words.iter().any(|it| is(tokens, at.wrapping_sub(back), it));
    // STRAIGHT_JOIN is also an option of SELECT.
    follows(1, &["FROM", "JOIN"])
        || (follows(1, &["STRAIGHT_JOIN"]) && !follows(2, &["SELECT", "ALL", "DISTINCT"]))
}

/// `FROM (a, b)` is a join.
fn joined_in_brackets(tokens: &mut [TokenWithSpan]) {
    let mut are_tables = Vec::new();
    for at in 1..tokens.len() {
        match tokens[at].token {
            Token::LParen => are_tables.push(
                begins_table(tokens, at)
                    && matches!(
                        tokens.get(at + 1).map(|next| &next.token),
                        Some(Token::Word(_))
                    )
                    && !["SELECT", "WITH", "VALUES"]
                        .iter()
                        .any(|query| is(tokens, at + 1, query)),
            ),
            Token::RParen => drop(are_tables.pop()),
            Token::Comma if are_tables.last() == Some(&true) => tokens[at] = keyword("JOIN"),
            _ => {}
        }
    }
}

/// For an EXPLAIN of a statement: where that begins, and its format.
pub fn explained_statement(tokens: &[TokenWithSpan]) -> Option<(usize, Format)> {
    let is_any = |at: usize, words: &[&str]| words.iter().any(|word| is(tokens, at, word));
    let has_format = is(tokens, 1, "FORMAT") && is_any(3, &["TRADITIONAL", "TREE", "JSON"]);
    let start = if has_format { 4 } else { 1 };
    let is_explained = is_any(0, &["EXPLAIN", "DESCRIBE", "DESC"])
        && (tokens
            .get(start)
            .is_some_and(|it| it.token == Token::LParen)
            || is_any(
                start,
                &["SELECT", "WITH", "INSERT", "REPLACE", "UPDATE", "DELETE"],
            ));
    let format = match has_format {
        true if is(tokens, 3, "TREE") => Format::Tree,
        true if is(tokens, 3, "JSON") => Format::Json,
        _ => Format::Table,
    };
    is_explained.then_some((start, format))
}
