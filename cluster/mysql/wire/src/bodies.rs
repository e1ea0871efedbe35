//! Finds the body in the definition of a stored program, whose semicolons do not end the statement.
//!
//! The shape of such a statement is its header and a `?`, which stands for the exact text of the body.

use std::ops::Range;

use tidegate_mysql_functions::latin1;
use tidegate_mysql_schema::introducer::not_utf8;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::Value;

use super::literals::{Rules, Slot, Statement};
use super::scanner::Scanner;
use super::tokens::{Token, Tokens};

const PROGRAMS: &str = "TRIGGER PROCEDURE FUNCTION EVENT";
/// These words of a result's type and of a routine's characteristics stand alone.
const OPTIONS: &str = "UNSIGNED SIGNED ZEROFILL BINARY ASCII UNICODE BYTE PRECISION VARYING VARCHAR VARBINARY NOT \
    DETERMINISTIC CONTAINS NO READS MODIFIES SQL DATA";
/// These are followed by one more token.
const VALUED_OPTIONS: &str = "RETURNS CHARSET COLLATE COMMENT LANGUAGE SECURITY";

/// Reads the statement at `at` if it defines a stored program, and then moves `at` past it.
pub fn definition(
    text: &[u8],
    at: &mut usize,
    rules: Rules,
) -> Result<Option<Statement>, MysqlError> {
    let mut finder = Finder {
        tokens: Tokens::new(text, *at, rules),
        end: *at,
    };
    if finder.is_at(0, "BEGIN") && finder.is_at(1, "NOT") {
        return Err(MysqlError::unsupported(
            "BEGIN NOT ATOMIC: create a procedure and call it",
        ));
    }
    let Some(place) = finder.header().and_then(|()| finder.body()) else {
        return Ok(None);
    };
    let mut scanner = Scanner::new(&text[..place.start], *at, rules);
    while scanner.step()? {}
    let mut statement = scanner.finish()?.unwrap_or_default();
    let body = match rules.latin1 {
        true => latin1::decode(&text[place]),
        false => String::from_utf8(text[place].to_vec()).map_err(|_| not_utf8())?,
    };
    statement.shape += " ?";
    let end = statement.shape.len();
    statement
        .slots
        .push(Slot::Literal(Value::Text(body), end - 1..end));
    *at = finder.tokens.next().map_or(text.len(), |it| it.end());
    Ok(Some(statement))
}

struct Finder<'a> {
    tokens: Tokens<'a>,
    /// The end of the last token that was taken.
    end: usize,
}

impl<'a> Finder<'a> {
    fn is_at(&self, ahead: usize, any: &str) -> bool {
        self.tokens.clone().nth(ahead).is_some_and(|it| it.is(any))
    }

    fn take_if(&mut self, wanted: impl FnOnce(&Token<'a>) -> bool) -> Option<Token<'a>> {
        let mut rest = self.tokens.clone();
        let token = rest.next().filter(wanted)?;
        (self.tokens, self.end) = (rest, token.end());
        Some(token)
    }

    fn take(&mut self, any: &str) -> bool {
        self.take_if(|it| it.is(any)).is_some()
    }

    /// Takes any token but a semicolon.
    fn advance(&mut self) -> Option<Token<'a>> {
        self.take_if(|it| !it.is(";"))
    }

    /// Goes past one of these words outside brackets and CASE expressions, or else up to a semicolon.
    fn pass(&mut self, any: &str) -> Option<Token<'a>> {
        let mut nesting = Nesting::default();
        loop {
            let token = self.advance()?;
            if nesting.is_outside(&token) && token.is(any) {
                return Some(token);
            }
        }
    }

    fn header(&mut self) -> Option<()> {
        while self.take(";") {}
        self.take_if(|it| it.is("CREATE"))?;
        while self.take("OR REPLACE") {}
        if self.take("DEFINER") {
            self.take("=");
            self.advance()?;
            while !self.is_at(0, PROGRAMS) && !self.is_at(0, "VIEW") {
                self.advance()?;
            }
        }
        self.take("AGGREGATE");
        let kind = self.take_if(|it| it.is(PROGRAMS))?;
        if kind.is("EVENT") {
            return self.pass("DO").map(drop);
        }
        if kind.is("TRIGGER") {
            self.pass("EACH")?;
            self.advance()?;
            if self.take("FOLLOWS PRECEDES") {
                self.advance()?;
            }
            return Some(());
        }
        self.pass("(")?;
        self.pass(")")?;
        while !self.is_at(1, ":") {
            if kind.is("FUNCTION") && self.take("(") {
                self.pass(")")?;
            } else if self.take("CHARACTER CHAR") {
                if self.take("SET") {
                    self.advance()?;
                }
            } else if self.take(VALUED_OPTIONS) {
                self.advance()?;
            } else if !self.take(OPTIONS) {
                break;
            }
        }
        Some(())
    }

    /// Only the first word of a statement opens or closes a block, so `IF()` and `IF EXISTS` do not count.
    fn body(&mut self) -> Option<Range<usize>> {
        let start = self.tokens.clone().next().filter(|it| !it.is(";"))?.at;
        let mut depth = 0_i64;
        loop {
            let Some(first) = self.advance() else {
                if depth > 0 && self.take(";") {
                    continue;
                }
                return Some(start..self.end);
            };
            if self.take(":") {
                continue;
            }
            depth += i64::from(first.is("BEGIN LOOP REPEAT IF CASE WHILE FOR"))
                - i64::from(first.is("END UNTIL"));
            if first.is("IF ELSEIF CASE WHEN") {
                self.pass("THEN");
            } else if first.is("WHILE FOR") {
                self.pass("DO");
            } else if first.is("DECLARE") && self.is_at(1, "HANDLER") {
                self.pass("FOR");
                self.conditions();
            } else if !first.is("BEGIN LOOP REPEAT ELSE NOT ATOMIC") {
                self.pass(";");
            }
        }
    }

    fn conditions(&mut self) {
        loop {
            if self.take("SQLSTATE NOT") {
                self.take("VALUE");
            }
            self.advance();
            if !self.take(",") {
                return;
            }
        }
    }
}

/// Counts the brackets and CASE expressions that are open.
#[derive(Debug, Default)]
pub struct Nesting {
    brackets: usize,
    cases: usize,
}

impl Nesting {
    /// Takes the next token, and returns true if nothing was open before it.
    pub fn is_outside(&mut self, token: &Token<'_>) -> bool {
        let is_outside = self.brackets + self.cases == 0;
        if self.brackets == 0 {
            self.cases =
                (self.cases + usize::from(token.is("CASE"))).saturating_sub(token.is("END").into());
        }
        self.brackets =
            (self.brackets + usize::from(token.is("("))).saturating_sub(token.is(")").into());
        is_outside
    }
}
