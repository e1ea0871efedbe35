//! Names of unnamed columns.
//!
//! MySQL calls `SELECT COUNT( 1 )` just that, and PHP finds a column by its name. The parser's tree has no
//! such text, so it is cut out of the statement between the commas of the select list.

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan};

use crate::parsing::Depth;

/// Stands for an item that is any number of columns.
const STAR: &str = "*";

/// Which of so many columns each title belongs to. Behind the last star they count from the end; between two stars
/// that is not known.
pub fn placed(titles: Vec<String>, columns: usize) -> impl Iterator<Item = (usize, String)> {
    let count = titles.len();
    let first = titles.iter().position(|title| title == STAR);
    let last = titles.iter().rposition(|title| title == STAR);
    let titles = titles.into_iter().enumerate();
    titles.filter_map(move |(at, title)| {
        let column = match first.zip(last) {
            Some((_, last)) if at > last => (columns + at).checked_sub(count)?,
            Some((first, _)) if at >= first => return None,
            _ => at,
        };
        (!title.is_empty() && column < columns).then_some((column, title))
    })
}

/// The text of each item of the outermost select list; empty for those that have a name of their own.
pub fn of(sql: &str, tokens: &[TokenWithSpan]) -> Vec<String> {
    let mut titles = Vec::new();
    let mut rest = tokens.iter().peekable();
    if rest.next().and_then(|first| keyword(&first.token)) != Some(Keyword::SELECT) {
        return titles;
    }
    while rest.peek().is_some_and(|token| is_modifier(&token.token)) {
        rest.next();
    }
    let (mut depth, mut item, mut cursor) = (Depth::default(), Vec::new(), Cursor::new(sql));
    for token in rest {
        match &token.token {
            inner if depth.before(inner) > 0 => {}
            Token::Comma => {
                titles.push(title(&mut cursor, &std::mem::take(&mut item)));
                continue;
            }
            other if ends_list(other) => break,
            _ => {}
        }
        item.push(token);
    }
    titles.push(title(&mut cursor, &item));
    titles
}

fn keyword(token: &Token) -> Option<Keyword> {
    match token {
        Token::Word(word) if word.quote_style.is_none() => Some(word.keyword),
        _ => None,
    }
}

fn is_modifier(token: &Token) -> bool {
    let Token::Word(word) = token else {
        return false;
    };
    let upper = word.value.to_ascii_uppercase();
    matches!(
        upper.as_str(),
        "ALL" | "DISTINCT" | "DISTINCTROW" | "HIGH_PRIORITY" | "STRAIGHT_JOIN"
    ) || upper.starts_with("SQL_")
}

fn ends_list(token: &Token) -> bool {
    use Keyword as K;
    *token == Token::SemiColon
        || matches!(
            keyword(token),
            Some(
                K::FROM | K::WHERE | K::GROUP | K::HAVING | K::ORDER | K::LIMIT | K::UNION | K::FOR
            )
        )
}

/// Nothing for names and items with AS.
fn title(cursor: &mut Cursor<'_>, item: &[&TokenWithSpan]) -> String {
    // An OR may have been written as `||`.
    let is_name = |token: &&TokenWithSpan| {
        matches!(token.token, Token::Word(_) | Token::Period | Token::Mul)
            && keyword(&token.token) != Some(Keyword::OR)
    };
    let (Some(first), Some(last)) = (item.first(), item.last()) else {
        return String::new();
    };
    if last.token == Token::Mul {
        return STAR.to_owned();
    }
    let ends_with_alias = match item {
        [.., before, _] if keyword(&before.token) == Some(Keyword::AS) => true,
        [.., before, last] => {
            let is_word = matches!(last.token, Token::Word(_) | Token::SingleQuotedString(_));
            let closes = keyword(&last.token) == Some(Keyword::END);
            let joins = matches!(
                before.token,
                Token::Word(_)
                    | Token::RParen
                    | Token::Number(..)
                    | Token::Placeholder(_)
                    | Token::HexStringLiteral(_)
                    | Token::SingleQuotedByteStringLiteral(_)
                    | Token::SingleQuotedString(_)
            );
            let is_operand = keyword(&before.token).is_some_and(|word| {
                matches!(
                    word,
                    Keyword::AND
                        | Keyword::OR
                        | Keyword::NOT
                        | Keyword::IS
                        | Keyword::LIKE
                        | Keyword::DIV
                        | Keyword::REGEXP
                        | Keyword::BINARY
                        | Keyword::COLLATE
                        | Keyword::ESCAPE
                        | Keyword::XOR
                        | Keyword::MOD
                )
            });
            is_word
                && joins
                && !closes
                && !is_operand
                && keyword(&last.token) != Some(Keyword::NULL)
        }
        _ => false,
    };
    if ends_with_alias || item.iter().all(is_name) {
        return String::new();
    }
    let (from, to) = (cursor.to(first.span.start), cursor.to(last.span.end));
    cursor.sql[from..to].trim().to_owned()
}

/// The text from the first of these tokens to the last.
pub fn text_of<'s>(sql: &'s str, tokens: &[TokenWithSpan]) -> &'s str {
    let (Some(first), Some(last)) = (tokens.first(), tokens.last()) else {
        return "";
    };
    let mut cursor = Cursor::new(sql);
    &sql[cursor.to(first.span.start)..cursor.to(last.span.end)]
}

/// Finds the bytes of the parser's locations. It only moves on, so that a long list is read once.
struct Cursor<'a> {
    sql: &'a str,
    at: usize,
    /// Lines and columns count from one, columns in characters.
    location: (u64, u64),
}

impl<'a> Cursor<'a> {
    fn new(sql: &'a str) -> Self {
        Self {
            sql,
            at: 0,
            location: (1, 1),
        }
    }

    fn to(&mut self, wanted: Location) -> usize {
        while self.location < (wanted.line, wanted.column)
            && let Some(next) = self.sql[self.at..].chars().next()
        {
            self.at += next.len_utf8();
            self.location = match (next, self.location) {
                ('\n', (line, _)) => (line + 1, 1),
                (_, (line, column)) => (line, column + 1),
            };
        }
        self.at
    }
}
