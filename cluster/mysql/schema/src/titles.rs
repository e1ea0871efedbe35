//! The text of the items of select lists.
//!
//! MySQL calls the column of `SELECT COUNT( 1 )` just that, and programs find a column by its name. The parser's tree
//! has no such text, so it is cut out of the statement between the commas of each select list.

use std::collections::HashMap;
use std::ops::Range;

use sqlparser::tokenizer::{Location, Token, TokenWithSpan};

use crate::introducer::Introducer;
use crate::parsing::{self, is};
use crate::wording::Wording;

/// MariaDB cuts a longer name.
pub const NAME_BYTES_MAX: usize = 255;
/// The words that can stand between SELECT and its first item.
const MODIFIERS: &str = "ALL DISTINCT DISTINCTROW HIGH_PRIORITY STRAIGHT_JOIN SQL_SMALL_RESULT SQL_BIG_RESULT \
    SQL_BUFFER_RESULT SQL_CACHE SQL_NO_CACHE SQL_CALC_FOUND_ROWS";
/// The words that end a select list.
const ENDS: &str = "FROM WHERE GROUP HAVING ORDER LIMIT UNION EXCEPT INTERSECT FOR LOCK INTO ON";

/// The items of each select list, by the location of its SELECT.
pub type Titles = HashMap<Location, Vec<Title>>;

/// What an item is named by, unless it is a column or has an alias.
#[derive(Debug, Clone)]
pub struct Title {
    /// The item's place in the shape.
    text: Range<usize>,
    constant: Option<Constant>,
}

/// An item that is one value, inside any parentheses and plus signs.
#[derive(Debug, Clone)]
enum Constant {
    Named(String),
    /// The parameter that begins at this place of the shape may stand for a string.
    Parameter(usize),
}

impl Title {
    /// Returns the value of a constant, and otherwise the item's text.
    pub fn name(&self, shape: &str, wording: Option<&Wording>) -> String {
        match (&self.constant, wording) {
            (Some(Constant::Named(name)), _) => name.clone(),
            (Some(Constant::Parameter(at)), Some(wording))
                if let Some(value) = wording.string_at(*at) =>
            {
                as_name(value)
            }
            (_, Some(wording)) => as_name(&wording.written(shape, &self.text)),
            (_, None) => as_name(shape.get(self.text.clone()).unwrap_or_default()),
        }
    }

    /// `places` has the bytes of each token.
    fn read(tokens: &[TokenWithSpan], places: &[Range<usize>]) -> Option<Self> {
        let text = places.first()?.start..places.last()?.end;
        let first = tokens
            .iter()
            .position(|it| !matches!(it.token, Token::LParen | Token::Plus))?;
        let last = tokens.iter().rposition(|it| it.token != Token::RParen)?;
        let is_introduced = matches!(&tokens[first].token, Token::Word(word)
            if word.value.strip_prefix('_').is_some_and(|name| Introducer::of(name.as_bytes()).is_some()));
        let inner = tokens
            .get(first + usize::from(is_introduced)..=last)
            .unwrap_or_default();
        let constant = match inner {
            [only] if let Token::Number(digits, _) = &only.token => {
                Some(Constant::Named(as_name(digits)))
            }
            [only] if matches!(only.token, Token::Placeholder(_)) => {
                Some(Constant::Parameter(places[first].start))
            }
            [_] if is(inner, 0, "NULL") => Some(Constant::Named("NULL".into())),
            _ => string_of(inner).map(|value| Constant::Named(as_name(&value))),
        };
        Some(Self { text, constant })
    }
}

/// Reads every select list of a statement.
pub fn of(shape: &str) -> Titles {
    let (tokens, mut cursor) = (
        parsing::tokens(shape).unwrap_or_default(),
        Cursor::new(shape),
    );
    let places = Vec::from_iter(
        tokens
            .iter()
            .map(|it| cursor.to(it.span.start)..cursor.to(it.span.end)),
    );
    let mut titles = Titles::new();
    // The open list has the location of its SELECT and the first token of its current item. Each parenthesis has its own.
    let (mut open, mut outer) = (None::<(Location, usize)>, Vec::new());
    for at in 0..=tokens.len() {
        let token = tokens.get(at).map_or(&Token::SemiColon, |it| &it.token);
        let is_any = |words: &str| {
            words.split(' ').any(|word| is(&tokens, at, word))
                && (at == 0 || tokens[at - 1].token != Token::Period)
        };
        if let Some((select, first)) = open {
            if matches!(token, Token::Comma | Token::RParen | Token::SemiColon) || is_any(ENDS) {
                let title = Title::read(&tokens[first..at], &places[first..at]);
                titles.entry(select).or_default().extend(title);
                open = (*token == Token::Comma).then_some((select, at + 1));
            } else if at == first && is_any(MODIFIERS) {
                open = Some((select, at + 1));
            }
        }
        match token {
            Token::LParen => outer.push(open.take()),
            Token::RParen => open = outer.pop().flatten(),
            _ if is_any("SELECT") => open = Some((tokens[at].span.start, at + 1)),
            _ => {}
        }
    }
    titles
}

/// Returns as much of a text as a name keeps.
pub fn as_name(text: &str) -> String {
    let text = text.trim_start_matches(|it: char| it <= ' ');
    let text = &text[..text.floor_char_boundary(NAME_BYTES_MAX)];
    text.replace('\0', "\\x00")
}

/// Returns the value of strings that stand side by side.
fn string_of(tokens: &[TokenWithSpan]) -> Option<String> {
    let parts = tokens.iter().map(|it| match &it.token {
        Token::SingleQuotedString(text) | Token::DoubleQuotedString(text) => Some(text.as_str()),
        _ => None,
    });
    parts.collect()
}

/// Returns the bytes from the first of these tokens to the last.
pub fn place_of(sql: &str, tokens: &[TokenWithSpan]) -> Range<usize> {
    let (Some(first), Some(last)) = (tokens.first(), tokens.last()) else {
        return 0..0;
    };
    let mut cursor = Cursor::new(sql);
    cursor.to(first.span.start)..cursor.to(last.span.end)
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
