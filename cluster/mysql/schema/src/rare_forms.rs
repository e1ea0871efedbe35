//! Valid MySQL that the parser has just rejected: it is respelled, or refused by its name instead of as a syntax error.

use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::parsing::{begins_table, is, keyword};
use crate::types::MysqlError;

/// Statements, by their first word.
const STATEMENTS: [&str; 13] = [
    "BINLOG",
    "CACHE",
    "CHANGE",
    "CLONE",
    "HELP",
    "IMPORT",
    "INSTALL",
    "PURGE",
    "RESET",
    "RESTART",
    "SHUTDOWN",
    "STOP",
    "UNINSTALL",
];
/// Parts of statements.
const PARTS: [[&str; 2]; 3] = [
    ["FROM", "FIRST"],
    ["FROM", "LAST"],
    ["PROCEDURE", "ANALYSE"],
];
const QUERIES: [&str; 3] = ["SELECT", "WITH", "VALUES"];
const SETS: [&str; 3] = ["UNION", "EXCEPT", "INTERSECT"];
/// What ends a list of tables.
const CLAUSES: [&str; 11] = [
    "WHERE", "GROUP", "HAVING", "WINDOW", "ORDER", "LIMIT", "SELECT", "SET", "UPDATE", "FOR",
    "INTO",
];

/// What stands between a pair of parentheses.
#[derive(Default)]
struct Level {
    /// Where its own tokens begin in the result.
    start: usize,
    /// A list of tables is being read.
    is_in_from: bool,
    /// It is such a list itself.
    is_tables: bool,
    /// It is `((SELECT …) UNION …)`.
    is_set: bool,
    /// It is `CHAR(… USING …)`.
    has_charset: bool,
    /// It is `GROUP_CONCAT(… LIMIT …)`, whose offset and count become a row. Its SEPARATOR has to follow them.
    behind_limit: Option<Vec<TokenWithSpan>>,
}

/// The same statement in forms that the parser knows.
pub fn respelled(tokens: &[TokenWithSpan]) -> Result<Vec<TokenWithSpan>, MysqlError> {
    if let Some(name) = (0..tokens.len()).find_map(|at| unsupported(tokens, at)) {
        return Err(MysqlError::unsupported(&name));
    }
    // MySQL 8 ends the CREATE DATABASE of a dump with `DEFAULT ENCRYPTION='N'`.
    let end = tokens.len().saturating_sub(4);
    if is(tokens, 0, "CREATE") && is(tokens, end, "DEFAULT") && is(tokens, end + 1, "ENCRYPTION") {
        return match &tokens[end + 3].token {
            Token::SingleQuotedString(value) if value.eq_ignore_ascii_case("N") => {
                Ok(tokens[..end].to_vec())
            }
            _ => Err(MysqlError::unsupported("ENCRYPTION (encrypt the disk)")),
        };
    }
    let (mut all, mut outer, mut level) = (Vec::new(), Vec::new(), Level::default());
    let mark = TokenWithSpan::wrap;
    let select_all = || [keyword("SELECT"), mark(Token::Mul), keyword("FROM")];
    for (at, token) in tokens.iter().enumerate() {
        let is_any = |at: usize, words: &[&str]| words.iter().any(|word| is(tokens, at, word));
        let before = at.wrapping_sub(1);
        let follows = |mark: Token| tokens.get(before).is_some_and(|token| token.token == mark);
        match &token.token {
            Token::LParen => {
                let is_table =
                    begins_table(tokens, at) || follows(Token::Comma) || follows(Token::LParen);
                let is_tables = level.is_in_from && is_table && !is_any(at + 1, &QUERIES);
                all.push(token.clone());
                let inner = Level {
                    start: all.len(),
                    is_in_from: is_tables,
                    is_tables,
                    ..Level::default()
                };
                outer.push(std::mem::replace(&mut level, inner));
            }
            Token::RParen => {
                let inner = std::mem::replace(&mut level, outer.pop().unwrap_or_default());
                all.push(token.clone());
                if inner.is_set {
                    let head = select_all().into_iter().chain([mark(Token::LParen)]);
                    all.splice(inner.start..inner.start, head);
                    all.extend([
                        keyword("AS"),
                        mark(Token::make_word("_", Some('`'))),
                        token.clone(),
                    ]);
                } else if ends_binary_char(tokens, before) {
                    all.extend([keyword("COLLATE"), keyword("utf8mb4_bin")]);
                } else if let Some(separator) = inner.behind_limit {
                    all.extend(separator);
                    all.push(token.clone());
                } else if inner.has_charset {
                    all.splice(
                        inner.start - 2..inner.start - 2,
                        [keyword("CONVERT"), mark(Token::LParen)],
                    );
                }
            }
            Token::Comma if level.is_tables && level.is_in_from => all.push(keyword("JOIN")),
            // The scanner has made a parameter of each variable.
            Token::Assignment if before < at && matches!(tokens[before].token, Token::Word(_)) => {
                all.push(mark(Token::Eq));
            }
            _ if at == 0 && is(tokens, at, "TABLE") => all.extend(select_all()),
            _ if is(tokens, at, "INT") && is_any(before, &["SIGNED", "UNSIGNED"]) => {}
            _ if is(tokens, at, "LIMIT")
                && is(&all, level.start.wrapping_sub(2), "GROUP_CONCAT") =>
            {
                let has_separator =
                    all.len() >= level.start + 2 && is(&all, all.len() - 2, "SEPARATOR");
                level.behind_limit =
                    Some(all.split_off(all.len() - 2 * usize::from(has_separator)));
                all.extend([token.clone(), mark(Token::LParen)]);
            }
            _ if ends_binary_char(tokens, at) => {}
            _ if is(tokens, at, "MID") && opens(tokens, at + 1) => all.push(keyword("SUBSTRING")),
            _ if is(tokens, at, "FROM") && is_any(before, &["BOTH", "LEADING", "TRAILING"]) => {
                all.extend([mark(Token::SingleQuotedString(" ".into())), token.clone()]);
            }
            _ if is(tokens, at, "USING") && is(&all, level.start.wrapping_sub(2), "CHAR") => {
                level.has_charset = true;
                all.extend([mark(Token::RParen), token.clone()]);
            }
            _ => {
                level.is_set |= is_any(at, &SETS) && level.start > 0 && opens(&all, level.start);
                level.is_in_from &= !is_any(at, &CLAUSES) && !is_any(at, &SETS);
                level.is_in_from |=
                    is(tokens, at, "FROM") && (level.start == 0 || is_query(&all, level.start));
                all.push(token.clone());
            }
        }
    }
    Ok(all)
}

fn opens(tokens: &[TokenWithSpan], at: usize) -> bool {
    tokens
        .get(at)
        .is_some_and(|token| token.token == Token::LParen)
}

/// True at the last word of `CAST(x AS CHAR[(n)] BINARY)`.
fn ends_binary_char(tokens: &[TokenWithSpan], at: usize) -> bool {
    let begins = |back: usize| {
        at >= back && is(tokens, at - back, "AS") && is(tokens, at - back + 1, "CHAR")
    };
    is(tokens, at, "BINARY")
        && tokens
            .get(at + 1)
            .is_some_and(|next| next.token == Token::RParen)
        && (begins(2) || (begins(5) && opens(tokens, at - 3)))
}

fn is_query(tokens: &[TokenWithSpan], at: usize) -> bool {
    QUERIES.iter().any(|word| is(tokens, at, word))
}

/// The name of the form that begins here.
fn unsupported(tokens: &[TokenWithSpan], at: usize) -> Option<String> {
    let next = || tokens.get(at + 1).map(|token| &token.token);
    if let Some(name) = STATEMENTS
        .iter()
        .find(|name| at == 0 && is(tokens, 0, name))
    {
        return Some(format!("{name} statements"));
    }
    if let Some(words) = PARTS
        .iter()
        .find(|[a, b]| is(tokens, at, a) && is(tokens, at + 1, b))
    {
        return Some(words.join(" "));
    }
    let name = match () {
        () if tokens[at].token == Token::LBrace && is(tokens, at + 1, "OJ") => "{ OJ … }",
        () if is(tokens, at, "WEIGHT_STRING") && opens(tokens, at + 1) => {
            "the function WEIGHT_STRING()"
        }
        () if is(tokens, at, "AS") && is(tokens, at + 1, "CHAR") => {
            let end = at + if opens(tokens, at + 2) { 5 } else { 2 };
            let attributes = ["BINARY", "ASCII", "UNICODE"];
            let attribute = attributes.iter().find(|word| is(tokens, end, word))?;
            return (!ends_binary_char(tokens, end)).then(|| format!("CHAR {attribute}"));
        }
        () if is(tokens, at, "MATCH") && matches!(next(), Some(Token::Word(_))) => {
            "MATCH without parentheses"
        }
        () => return None,
    };
    Some(name.to_owned())
}
