//! `JSON_VALUE(document, path [RETURNING type] [… ON EMPTY] [… ON ERROR])`, which the parser lacks.

use sqlparser::ast::{
    CastKind, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArgumentClause,
    FunctionArgumentList, FunctionArguments, JsonReturningClause, ObjectName, Value,
};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

/// A call of `(document, path, fails_on_empty, default, fails_on_error, default)`, within a CAST if it has a type.
pub(crate) fn parse(parser: &mut Parser<'_>) -> Result<Expr, ParserError> {
    let name = ObjectName::from(vec![parser.parse_identifier()?]);
    parser.expect_token(&Token::LParen)?;
    let mut args = vec![parser.parse_expr()?];
    parser.expect_token(&Token::Comma)?;
    args.push(parser.parse_expr()?);
    let has_type = parser.parse_keyword(Keyword::RETURNING);
    let returned = has_type.then(|| parser.parse_data_type()).transpose()?;
    for case in [Keyword::EMPTY, Keyword::ERROR] {
        let (fails, default) = parser
            .maybe_parse(|parser| response(parser, case))?
            .unwrap_or_default();
        args.extend([
            Expr::value(Value::Boolean(fails)),
            default.unwrap_or(Expr::value(Value::Null)),
        ]);
    }
    parser.expect_token(&Token::RParen)?;
    let clause =
        |data_type| FunctionArgumentClause::JsonReturningClause(JsonReturningClause { data_type });
    let call = Expr::Function(Function {
        name,
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args: FunctionArguments::List(FunctionArgumentList {
            duplicate_treatment: None,
            args: args
                .into_iter()
                .map(FunctionArgExpr::Expr)
                .map(FunctionArg::Unnamed)
                .collect(),
            clauses: Vec::from_iter(returned.clone().map(clause)),
        }),
        within_group: Vec::new(),
        filter: None,
        null_treatment: None,
        over: None,
    });
    Ok(match returned {
        Some(data_type) => Expr::Cast {
            kind: CastKind::Cast,
            expr: Box::new(call),
            data_type,
            format: None,
        },
        None => call,
    })
}

/// `{NULL | ERROR | DEFAULT literal} ON case`
fn response(parser: &mut Parser<'_>, case: Keyword) -> Result<(bool, Option<Expr>), ParserError> {
    let word = parser.expect_one_of_keywords(&[Keyword::NULL, Keyword::ERROR, Keyword::DEFAULT])?;
    // A literal has two tokens at most. Nested calls would be read twice at each level.
    let is_on = |at| matches!(&parser.peek_nth_token_ref(at).token, Token::Word(word) if word.keyword == Keyword::ON);
    let has_literal = word == Keyword::DEFAULT && (is_on(1) || is_on(2));
    let default = has_literal.then(|| parser.parse_expr()).transpose()?;
    parser.expect_keywords(&[Keyword::ON, case])?;
    Ok((word == Keyword::ERROR, default))
}
