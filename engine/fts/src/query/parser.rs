//! Recursive descent over the grammar in [`crate::query`].

use super::lexer::{Kind, Token, syntax_error};
use super::tree::{Expression, Group, Phrase, Term};
use crate::declaration::{Declaration, Detail};
use crate::error::{Error, Result, invalid};

/// Nested parentheses. This bounds the recursion of parsing and searching; SQLite allows fewer.
const DEPTH_MAX: usize = 100;
const DEFAULT_DISTANCE: u32 = 10;

/// Returns the query and its number of terms.
pub(super) fn parse(
    declaration: &Declaration,
    text: &str,
    column: Option<usize>,
    terms_max: usize,
) -> Result<(Expression, usize)> {
    // SQLite reads a query as a C string.
    let mut rest = text.split('\0').next().unwrap_or_default();
    let token = Token::take(&mut rest)?;
    let mut parser = Parser {
        declaration,
        token,
        rest,
        depth: 0,
        terms: 0,
        terms_max,
    };
    let mut root = parser.query()?;
    if parser.token.kind != Kind::End {
        return Err(syntax_error(parser.token.source));
    }
    if let Some(column) = column {
        let columns: Vec<_> = (0..declaration.columns.len())
            .map(|number| number == column)
            .collect();
        parser.restrict(&mut root, Some(columns))?;
    }
    Ok((root, parser.terms))
}

pub(super) fn too_many_terms(terms_max: usize) -> Error {
    Error::Limit(format!("fts5: the query has more than {terms_max} terms"))
}

struct Parser<'a> {
    declaration: &'a Declaration,
    token: Token<'a>,
    /// The text after `token`.
    rest: &'a str,
    depth: usize,
    terms: usize,
    terms_max: usize,
}

impl Parser<'_> {
    fn query(&mut self) -> Result<Expression> {
        self.series("OR", Expression::Or, |parser| {
            parser.series("AND", Expression::And, |parser| {
                parser.series("NOT", Expression::Not, Self::operand)
            })
        })
    }

    fn series(
        &mut self,
        operator: &str,
        combine: fn(Vec<Expression>) -> Expression,
        operand: fn(&mut Self) -> Result<Expression>,
    ) -> Result<Expression> {
        let mut operands = vec![operand(self)?];
        while self.accept(operator)? {
            operands.push(operand(self)?);
        }
        Ok(if operands.len() == 1 {
            operands.remove(0)
        } else {
            combine(operands)
        })
    }

    fn operand(&mut self) -> Result<Expression> {
        let columns = self.columns()?;
        if !self.accept("(")? {
            return self.groups(columns);
        }
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Error::Limit(format!(
                "fts5: the query nests more than {DEPTH_MAX} parentheses"
            )));
        }
        let mut inner = self.query()?;
        self.depth -= 1;
        self.expect(")")?;
        self.restrict(&mut inner, columns)?;
        Ok(inner)
    }

    /// Groups side by side must all match. Unlike with AND, those without terms are ignored.
    fn groups(&mut self, mut columns: Option<Vec<bool>>) -> Result<Expression> {
        let mut operands = Vec::new();
        loop {
            let group = self.group()?;
            let is_ignored = group.phrases.is_empty();
            let mut operand = Expression::Group(group);
            self.restrict(&mut operand, columns)?;
            if !is_ignored {
                operands.push(operand);
            }
            if !self.token.is_string()
                && !["^", "-", "{"].iter().any(|symbol| self.token.is(symbol))
            {
                break;
            }
            columns = self.columns()?;
        }
        Ok(match operands.len() {
            0 => Expression::Group(Group {
                phrases: Vec::new(),
                distance: 0,
                columns: None,
            }),
            1 => operands.remove(0),
            _ => Expression::And(operands),
        })
    }

    fn group(&mut self) -> Result<Group> {
        let mut group = Group {
            phrases: Vec::new(),
            distance: DEFAULT_DISTANCE,
            columns: None,
        };
        if self.is_string_before("(")? {
            self.near(&mut group)?;
        } else {
            let anchored = self.accept("^")?;
            group.phrases.extend(self.phrase(anchored)?);
        }
        let unsupported = match &group.phrases[..] {
            _ if self.declaration.detail == Detail::Full => None,
            [phrase] if phrase.terms.len() > 1 || phrase.anchored => Some("phrase"),
            [_, _, ..] => Some("NEAR"),
            _ => None,
        };
        match unsupported {
            Some(kind) => Err(invalid(format!(
                "fts5: {kind} queries are not supported (detail!=full)"
            ))),
            None => Ok(group),
        }
    }

    fn near(&mut self, group: &mut Group) -> Result<()> {
        let name = self.token.source;
        self.string()?;
        self.expect("(")?;
        group.phrases.extend(self.phrase(false)?);
        while self.token.is_string() {
            group.phrases.extend(self.phrase(false)?);
        }
        let mut distance = None;
        if self.accept(",")? {
            distance = Some(self.token.source);
            self.string()?;
        }
        self.expect(")")?;
        if name != "NEAR" {
            return Err(syntax_error(name));
        }
        if let Some(digits) = distance {
            if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
                return Err(invalid(format!("expected integer, got \"{digits}\"")));
            }
            // A greater distance would reach into the next column.
            group.distance = digits.parse::<i32>().unwrap_or(i32::MAX).unsigned_abs();
        }
        Ok(())
    }

    /// `None` for a phrase in which the tokenizer finds nothing.
    fn phrase(&mut self, anchored: bool) -> Result<Option<Phrase>> {
        let mut terms = Vec::new();
        loop {
            let (string, before) = (self.string()?, terms.len());
            self.declaration
                .tokenizer
                .tokenize(string.as_bytes(), &mut |token, _| {
                    if terms.len() <= self.terms_max {
                        terms.push(Term {
                            text: token.to_vec(),
                            is_prefix: false,
                        });
                    }
                });
            // An empty string counts too, so that the size of the tree is bounded.
            self.terms += (terms.len() - before).max(1);
            if self.terms > self.terms_max {
                return Err(too_many_terms(self.terms_max));
            }
            let is_prefix = self.accept("*")?;
            if let Some(last) = terms.last_mut() {
                last.is_prefix = is_prefix;
            }
            if !self.accept("+")? {
                return Ok((!terms.is_empty()).then_some(Phrase { terms, anchored }));
            }
        }
    }

    /// A column filter with its colon, if one comes next.
    fn columns(&mut self) -> Result<Option<Vec<bool>>> {
        let inverted = self.accept("-")?;
        let is_list = self.accept("{")?;
        if !inverted && !is_list && !self.is_string_before(":")? {
            return Ok(None);
        }
        let mut columns = vec![inverted; self.declaration.columns.len()];
        loop {
            let name = self.string()?;
            let number = self.declaration.column(&name);
            columns[number.ok_or_else(|| invalid(format!("no such column: {name}")))?] = !inverted;
            if !is_list || self.accept("}")? {
                break;
            }
        }
        self.expect(":")?;
        Ok(Some(columns))
    }

    fn restrict(&self, expression: &mut Expression, columns: Option<Vec<bool>>) -> Result<()> {
        let Some(columns) = columns else {
            return Ok(());
        };
        if self.declaration.detail == Detail::None {
            return Err(invalid(
                "fts5: column queries are not supported (detail=none)",
            ));
        }
        expression.restrict(&columns);
        Ok(())
    }

    fn is_string_before(&self, symbol: &str) -> Result<bool> {
        Ok(self.token.is_string() && Token::take(&mut { self.rest })?.is(symbol))
    }

    fn string(&mut self) -> Result<String> {
        let Kind::String(string) = &mut self.token.kind else {
            return Err(syntax_error(self.token.source));
        };
        let string = std::mem::take(string);
        self.token = Token::take(&mut self.rest)?;
        Ok(string)
    }

    fn accept(&mut self, symbol: &str) -> Result<bool> {
        let is_next = self.token.is(symbol);
        if is_next {
            self.token = Token::take(&mut self.rest)?;
        }
        Ok(is_next)
    }

    fn expect(&mut self, symbol: &str) -> Result<()> {
        if self.accept(symbol)? {
            Ok(())
        } else {
            Err(syntax_error(self.token.source))
        }
    }
}
