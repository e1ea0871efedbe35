//! The look at the text before the parser sees it.
//!
//! The parser and the engine recurse: 1,000 nested subqueries or a UNION of 5,000 terms end
//! in a stack overflow, which no handler can catch. So the tokens are counted first, in one
//! pass without recursion, and a text that is too large, too deep or too wide never reaches
//! either of them. (Parentheses are what is counted for depth: the parser itself bounds
//! the depth of expressions, but not that of subqueries in FROM.)
//!
//! The tokens come from the engine's own lexer, so that both always agree on where a string
//! or a comment ends. One thing that lexer leaves to its parser: after `[` comes either a
//! quoted name or a subscript. Where only a name can stand, this pass skips to the `]` as
//! the parser does; where both can, the text between the brackets must be free of whatever
//! would make the two readings differ.

use turso_parser::token::TokenType as T;

use super::parameters::Parameters;
use super::refusals::{self, Refusal};
use super::{Limits, syntax, tokens};
use crate::error::{Error, Result};

/// The first tokens of a statement that are kept: enough for `EXPLAIN QUERY PLAN CREATE
/// TEMP TRIGGER` and for every form of BEGIN.
const LEAD_TOKENS: usize = 6;
/// Commas in one pair of parentheses of a CREATE statement. The parser compares the columns
/// of a view with each other, so their number must be bounded before it runs.
const CREATE_COMMAS_MAX: usize = 10_000;

/// Signs and words that only ever open or join clauses, so no operand ends with one.
const NO_OPERANDS: &[T] = {
    use T::*;
    &[
        TK_LP,
        TK_COMMA,
        TK_DOT,
        TK_SEMI,
        TK_EQ,
        TK_NE,
        TK_LT,
        TK_GT,
        TK_LE,
        TK_GE,
        TK_PLUS,
        TK_MINUS,
        TK_STAR,
        TK_SLASH,
        TK_REM,
        TK_CONCAT,
        TK_BITAND,
        TK_BITOR,
        TK_SELECT,
        TK_DISTINCT,
        TK_FROM,
        TK_JOIN,
        TK_AS,
        TK_TABLE,
        TK_INTO,
        TK_UPDATE,
        TK_ON,
        TK_WHERE,
        TK_AND,
        TK_OR,
        TK_NOT,
        TK_SET,
        TK_INDEX,
        TK_REFERENCES,
        TK_USING,
        TK_HAVING,
        TK_THEN,
        TK_ELSE,
        TK_WHEN,
        TK_CONSTRAINT,
        TK_COLLATE,
        TK_ADD,
        TK_TO,
        TK_EXISTS,
        TK_IN,
        TK_CASE,
        TK_BETWEEN,
    ]
};

/// One statement of a text, scanned and not parsed.
#[derive(Debug)]
pub(super) struct Piece<'a> {
    /// From the first token to the last, without the semicolon.
    pub text: &'a str,
    /// What stands before it.
    pub before: &'a str,
    /// Line of its first token, from 1.
    pub line: usize,
    /// Its first tokens, upper case.
    pub lead: Vec<String>,
    pub parameters: Parameters,
    /// One of them is of a form that the engine cannot read.
    pub has_foreign_parameter: bool,
    counts: Counts,
    /// The token that the lexer could not read; the piece ends there.
    broken: Option<Error>,
}

/// What grows with a statement, counted.
#[derive(Debug, Default)]
struct Counts {
    depth: usize,
    depth_max: usize,
    compounds: usize,
    selects: usize,
    ctes: usize,
    upserts: usize,
    variables: usize,
    variable_max: usize,
    brackets: usize,
    commas: usize,
}

/// Splits a text at its top-level semicolons; trigger bodies stay whole, empty pieces are
/// left out.
pub(super) fn pieces<'a>(sql: &'a str, limits: &Limits) -> Result<Vec<Piece<'a>>> {
    let mut scan = Scan::new(sql);
    let mut done: Vec<Piece<'a>> = Vec::new();
    while let Some(piece) = scan.next_piece() {
        if done.len() == limits.script_statements_max {
            return Err(Error::TooLarge(format!(
                "a script may hold {} statements; send it in parts",
                limits.script_statements_max
            )));
        }
        done.push(piece);
    }
    Ok(done)
}

/// Editors put one at the start of a file, and SQLite takes it for white space.
pub fn without_byte_order_mark(sql: &str) -> &str {
    sql.trim_start_matches('\u{feff}')
}

impl Piece<'_> {
    /// Fails when the statement is unreadable, or more than the parser or the engine bear.
    pub fn check(&self, limits: &Limits) -> Result<()> {
        if self.text.len() > limits.sql_bytes_max {
            return Err(Error::TooLarge(format!(
                "a statement may have {} bytes and this one has {}; pass large values as parameters, or raise sql.sql_bytes_max",
                limits.sql_bytes_max,
                self.text.len()
            )));
        }
        if let Some(broken) = &self.broken {
            return Err(broken.clone());
        }
        let counts = &self.counts;
        let too_many: [(usize, usize, &Refusal); 5] = [
            (counts.depth_max, limits.nesting_max, &refusals::NESTING),
            (
                counts.compounds,
                limits.compound_terms_max,
                &refusals::COMPOUND_TERMS,
            ),
            (counts.selects, limits.selects_max, &refusals::SELECTS),
            (counts.ctes, limits.with_tables_max, &refusals::WITH_TABLES),
            (
                counts.upserts,
                limits.upsert_clauses_max,
                &refusals::UPSERT_CLAUSES,
            ),
        ];
        for (count, max, reason) in too_many {
            if count > max {
                return Err(reason.refuse(&format!("{count} where {max} are allowed")));
            }
        }
        if counts.brackets > 0 {
            return Err(refusals::BRACKETS.refuse(""));
        }
        if self.lead.iter().any(|w| w == "CREATE") && counts.commas > CREATE_COMMAS_MAX {
            return Err(refusals::COLUMNS.refuse(""));
        }
        self.check_variables(limits)
    }

    fn check_variables(&self, limits: &Limits) -> Result<()> {
        let max = limits.params_max;
        if self.counts.variable_max > max {
            let message = format!("variable number must be between ?1 and ?{max}");
            return Err(Error::sql(message));
        }
        if self.counts.variables.max(self.parameters.count()) > max {
            return Err(Error::sql("too many SQL variables"));
        }
        Ok(())
    }
}

struct Scan<'a> {
    sql: &'a str,
    at: usize,
    line: usize,
    line_at: usize,
}

impl<'a> Scan<'a> {
    fn new(sql: &'a str) -> Self {
        Self {
            sql,
            at: sql.len() - without_byte_order_mark(sql).len(),
            line: 1,
            line_at: 0,
        }
    }

    fn next_piece(&mut self) -> Option<Piece<'a>> {
        let mut draft = Draft::default();
        loop {
            let start = self.at;
            match self.next_token() {
                None => break,
                Some(Err(broken)) => {
                    draft.begin(start);
                    draft.broken = Some(broken);
                    self.at = self.sql.len();
                    draft.end = self.at;
                    break;
                }
                // White space and comments.
                Some(Ok(T::TK_NONE)) => {}
                Some(Ok(T::TK_SEMI)) if draft.ends_here() => {
                    if !draft.is_empty() {
                        break;
                    }
                }
                Some(Ok(kind)) => {
                    draft.begin(start);
                    let text = self.sql.get(start..self.at).unwrap_or_default();
                    if kind == T::TK_LBRACKET {
                        self.skip_bracket(&mut draft);
                    }
                    draft.take(kind, text);
                    draft.end = self.at;
                }
            }
        }
        let start = draft.start?;
        let line = self.line_of(start);
        Some(draft.finish(self.sql, start, line))
    }

    fn next_token(&mut self) -> Option<Result<T>> {
        let (before, rest) = self.sql.split_at(self.at);
        Some(match tokens::first(rest)? {
            Ok((kind, length)) => {
                self.at += length;
                Ok(kind)
            }
            Err(error) => Err(syntax::parser_error(before, rest, &error)),
        })
    }

    /// Moves behind the `]` where a name is quoted. Where a subscript could be meant as
    /// well, the brackets may hold only what both readings pass over alike.
    fn skip_bracket(&mut self, draft: &mut Draft) {
        let rest = &self.sql[self.at..];
        let Some(length) = rest.find(']') else {
            self.at = self.sql.len();
            return;
        };
        let plain = |c: char| c.is_alphanumeric() || matches!(c, '_' | ' ' | '.' | ',' | '$');
        if draft.may_end_operand() && !rest[..length].chars().all(plain) {
            draft.counts.brackets += 1;
        }
        self.at += length + 1;
    }

    fn line_of(&mut self, at: usize) -> usize {
        let passed = &self.sql.as_bytes()[self.line_at..at];
        self.line += passed.iter().filter(|b| **b == b'\n').count();
        self.line_at = at;
        self.line
    }
}

/// A piece being read.
#[derive(Default)]
struct Draft {
    start: Option<usize>,
    end: usize,
    lead: Vec<String>,
    parameters: Parameters,
    has_foreign_parameter: bool,
    counts: Counts,
    broken: Option<Error>,
    /// The last two tokens: `; END` closes a trigger body.
    last: [Option<T>; 2],
    commas: Vec<usize>,
}

impl Draft {
    fn begin(&mut self, at: usize) {
        self.start.get_or_insert(at);
    }

    fn is_empty(&self) -> bool {
        self.start.is_none()
    }

    /// True when a semicolon ends the statement: always, but inside a trigger's body.
    fn ends_here(&self) -> bool {
        !self.is_trigger() || self.last == [Some(T::TK_SEMI), Some(T::TK_END)]
    }

    fn is_trigger(&self) -> bool {
        let words = self.lead.iter().map(String::as_str);
        let mut words = words.skip_while(|w| matches!(*w, "EXPLAIN" | "QUERY" | "PLAN"));
        words.next() == Some("CREATE")
            && match words.next() {
                Some("TEMP" | "TEMPORARY") => words.next() == Some("TRIGGER"),
                second => second == Some("TRIGGER"),
            }
    }

    /// True when the last token could be the end of an operand, after which `[` may begin a
    /// subscript.
    fn may_end_operand(&self) -> bool {
        self.last[1].is_some_and(|last| !NO_OPERANDS.contains(&last))
    }

    fn take(&mut self, kind: T, text: &str) {
        if self.lead.len() < LEAD_TOKENS {
            self.lead.push(text.to_ascii_uppercase());
        }
        let counts = &mut self.counts;
        match kind {
            T::TK_LP => {
                counts.depth += 1;
                counts.depth_max = counts.depth_max.max(counts.depth);
                self.commas.push(0);
                match self.last[1] {
                    Some(T::TK_CONFLICT) => counts.upserts += 1,
                    Some(T::TK_AS | T::TK_MATERIALIZED) => counts.ctes += 1,
                    _ => {}
                }
            }
            T::TK_RP => {
                counts.depth = counts.depth.saturating_sub(1);
                self.commas.pop();
            }
            T::TK_COMMA => {
                if let Some(count) = self.commas.last_mut() {
                    *count += 1;
                    counts.commas = counts.commas.max(*count);
                }
            }
            T::TK_UNION | T::TK_EXCEPT | T::TK_INTERSECT => counts.compounds += 1,
            T::TK_SELECT => counts.selects += 1,
            T::TK_VARIABLE => {
                counts.variables += 1;
                self.parameters.add(text);
                self.has_foreign_parameter |= tokens::is_foreign(text);
                if let Some(number) = text.strip_prefix('?')
                    && !number.is_empty()
                {
                    let number = number.parse().unwrap_or(usize::MAX);
                    counts.variable_max = counts.variable_max.max(number);
                }
            }
            _ => {}
        }
        self.last = [self.last[1], Some(kind)];
    }

    fn finish<'a>(self, sql: &'a str, start: usize, line: usize) -> Piece<'a> {
        // What the lexer skips and nothing else: a character that only Unicode takes for white
        // space is an error, and must not become an empty statement.
        let (before, from_start) = sql.split_at(start);
        let text = &from_start[..self.end - start];
        Piece {
            before,
            text: text.trim_end_matches(|c: char| c.is_ascii_whitespace()),
            line,
            lead: self.lead,
            parameters: self.parameters,
            has_foreign_parameter: self.has_foreign_parameter,
            counts: self.counts,
            broken: self.broken,
        }
    }
}
