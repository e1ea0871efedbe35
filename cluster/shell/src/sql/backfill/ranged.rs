//! A write that can be restricted to a range of its table's keys.

use std::ops::Range;

use tidegate_engine::ddl;
use turso_parser::ast::{InsertBody, Name, OneSelect, QualifiedName, SelectTable, Stmt};
use turso_parser::lexer::Lexer;
use turso_parser::token::TokenType;

/// The parser recurses, so a longer statement is refused before it is parsed.
const TOKENS_MAX: usize = 5_000;
const FORMS: &str = "give one UPDATE, DELETE or INSERT … SELECT … FROM a table";
/// With these clauses, the ranges together would not do what the statement does.
const WHOLE_CLAUSES: &str =
    "DISTINCT EXCEPT FULL GROUP HAVING INTERSECT LIMIT ORDER RETURNING RIGHT UNION WITH";
/// These words can follow the first table of a join.
const AFTER_TABLE: &str = ", CROSS INDEXED INNER JOIN LEFT NATURAL SET";

/// A statement, cut where the condition on the key belongs.
pub(super) struct Ranged<'a> {
    pub sql: &'a str,
    /// The table that is changed.
    pub written: String,
    /// The table whose keys are walked.
    pub table: String,
    /// The name by which the statement knows that table.
    pub alias: String,
    /// The columns that an UPDATE sets.
    pub assigned: Vec<String>,
    /// Where the query of an INSERT begins.
    query: Option<usize>,
    /// The WHERE clause with its keyword, or the place for one.
    condition: Range<usize>,
    /// The condition may join tables, which needs their indexes.
    pub joins: bool,
    /// The table is walked by its rowid, and so needs none of its indexes.
    pub has_rowid: bool,
    /// The place for that table's NOT INDEXED, unless the statement chooses an index itself.
    hint: Option<usize>,
}

struct Token<'a> {
    text: &'a str,
    at: usize,
    /// It stands outside of all parentheses.
    is_outer: bool,
}

impl<'a> Ranged<'a> {
    /// Gives the reason if the statement cannot run in ranges.
    pub fn parse(sql: &'a str) -> Result<Self, String> {
        let tokens = tokens(sql)?;
        let statement = ddl::parse_one(sql).map_err(|error| format!("{error}: {FORMS}"))?;
        let (written, walked) = tables(&statement).ok_or(FORMS)?;
        check_clauses(&tokens)?;
        let find = |word| {
            tokens
                .iter()
                .find(|it| it.is_outer && it.is(word))
                .map(|it| it.at)
        };
        let length = tokens.last().map_or(0, |last| last.at + last.text.len());
        let upsert = tokens
            .windows(2)
            .find(|it| it[0].is_outer && it[0].is("ON") && it[1].is("CONFLICT"));
        let end = upsert.map_or(length, |it| it[0].at);
        let assigned = match &statement {
            Stmt::Update(update) => update.sets.iter().flat_map(|set| &set.col_names).collect(),
            _ => Vec::new(),
        };
        Ok(Self {
            sql: &sql[..length],
            written: written.name.as_str().to_owned(),
            table: walked.name.as_str().to_owned(),
            alias: walked
                .alias
                .as_ref()
                .unwrap_or(&walked.name)
                .as_str()
                .to_owned(),
            assigned: assigned
                .iter()
                .map(|name| name.as_str().to_owned())
                .collect(),
            query: find("SELECT"),
            has_rowid: false,
            hint: place_of_hint(&tokens),
            joins: match &statement {
                Stmt::Update(update) => update.from.is_some(),
                Stmt::Insert {
                    body: InsertBody::Select(select, _),
                    ..
                } => {
                    matches!(&select.body.select, OneSelect::Select { from: Some(from), .. } if !from.joins.is_empty())
                }
                _ => false,
            },
            condition: find("WHERE").map_or(end, |at| at.min(end))..end,
        })
    }

    /// The statement without comments and layout, which identifies its backfill.
    pub fn identity(&self) -> String {
        let tokens = tokens(self.sql).unwrap_or_default();
        Vec::from_iter(tokens.iter().map(|it| it.text)).join(" ")
    }

    /// True for a REPLACE or an upsert.
    pub fn resolves_conflicts(&self) -> bool {
        let tokens = tokens(self.sql).unwrap_or_default();
        self.condition.end < self.sql.len() || tokens.iter().take(3).any(|it| it.is("REPLACE"))
    }

    /// True for a DELETE.
    pub fn deletes(&self) -> bool {
        self.query.is_none() && self.assigned.is_empty()
    }

    /// The statement for the rows that also meet `range`.
    pub fn within(&self, range: &str) -> String {
        let mut before = self.sql[..self.condition.start].to_owned();
        let after = &self.sql[self.condition.end..];
        if let Some(at) = self
            .hint
            .filter(|at| self.joins && self.has_rowid && *at < before.len())
        {
            before.insert_str(at, " NOT INDEXED ");
        }
        match self.sql[self.condition.clone()].get("WHERE".len()..) {
            // Of two bounds on a key, the engine searches by the later one.
            Some(own) if self.joins => format!("{before} WHERE ({own}) AND {range} {after}"),
            // The engine would otherwise search by the statement's own condition, anew for each range.
            Some(own) => format!("{before} WHERE {range} AND ({own}) IS TRUE {after}"),
            None => format!("{before} WHERE {range} {after}"),
        }
    }

    /// The query of an INSERT over no rows. It gives a row only if it aggregates.
    pub fn empty_query(&self) -> Option<String> {
        Some(format!(
            "{} WHERE 0",
            &self.sql[self.query?..self.condition.start]
        ))
    }
}

impl Token<'_> {
    fn is(&self, word: &str) -> bool {
        self.text.eq_ignore_ascii_case(word)
    }
}

fn tokens(sql: &str) -> Result<Vec<Token<'_>>, String> {
    let (mut tokens, mut depth) = (Vec::new(), 0);
    let mut lexer = Lexer::new(sql.as_bytes());
    let mut at = 0;
    while let Some(token) = lexer.next() {
        let kind = token.map_err(|error| error.to_string())?.token_type;
        let end = sql.len() - lexer.remaining().len();
        match kind {
            TokenType::TK_VARIABLE => {
                return Err("write values in the place of the parameters".into());
            }
            TokenType::TK_LP => depth += 1,
            TokenType::TK_RP => depth -= 1,
            _ => {}
        }
        if !matches!(kind, TokenType::TK_NONE | TokenType::TK_SEMI) {
            tokens.push(Token {
                text: &sql[at..end],
                at,
                is_outer: depth == 0,
            });
        }
        if tokens.len() > TOKENS_MAX {
            return Err(format!(
                "it has more than {TOKENS_MAX} tokens: put long lists into a table"
            ));
        }
        at = end;
    }
    Ok(tokens)
}

/// Finds the end of the walked table's name and alias in a join.
fn place_of_hint(tokens: &[Token<'_>]) -> Option<usize> {
    let is_from = |it: &[Token<'_>]| it[1].is_outer && it[1].is("FROM") && !it[0].is("DISTINCT");
    let start = match tokens.first()?.is("UPDATE") {
        true => 2,
        false => tokens.windows(2).position(is_from)? + 3,
    };
    let end = tokens
        .iter()
        .skip(start)
        .find(|it| AFTER_TABLE.split(' ').any(|word| it.is(word)))?;
    (!end.is("INDEXED")).then_some(end.at)
}

/// The table that is written, and the one that is walked.
fn tables(statement: &Stmt) -> Option<(&QualifiedName, QualifiedName)> {
    match statement {
        Stmt::Update(update) => Some((&update.tbl_name, update.tbl_name.clone())),
        Stmt::Delete { tbl_name, .. } => Some((tbl_name, tbl_name.clone())),
        Stmt::Insert {
            tbl_name,
            body: InsertBody::Select(select, _),
            ..
        } => {
            let OneSelect::Select {
                from: Some(from), ..
            } = &select.body.select
            else {
                return None;
            };
            let SelectTable::Table(name, alias, _) = &*from.select else {
                return None;
            };
            let alias = alias.as_ref().map(|it| it.name().clone());
            Some((
                tbl_name,
                QualifiedName {
                    alias,
                    ..name.clone()
                },
            ))
        }
        _ => None,
    }
}

fn check_clauses(tokens: &[Token<'_>]) -> Result<(), String> {
    for (index, token) in tokens.iter().enumerate() {
        let is_before = |word| tokens.get(index + 1).is_some_and(|next| next.is(word));
        let is_after = |word| tokens[..index].last().is_some_and(|last| last.is(word));
        let is_clause = WHOLE_CLAUSES.split(' ').any(|it| token.is(it))
            && !is_before("FROM")
            && !is_before("=");
        if token.is_outer && is_clause || token.is("OVER") && is_after(")") {
            return Err(format!(
                "its {} would apply to each range by itself",
                token.text.to_uppercase()
            ));
        }
    }
    Ok(())
}

/// Lists the words of a statement that stand where a table may stand.
pub(super) fn sources(sql: &str) -> Result<Vec<String>, String> {
    let mut tokens = tokens(sql)?;
    tokens.retain(|it| !it.is("("));
    // The written table is not read by being named.
    let start = match &tokens[..] {
        [first, _, _, dot, ..] if first.is("DELETE") && dot.is(".") => 5,
        [first, ..] if first.is("DELETE") => 3,
        all => all
            .iter()
            .position(|it| it.is("FROM") || it.is("IN"))
            .unwrap_or(all.len()),
    };
    let is_source = |at: &usize| {
        let is_after = |words: &[&str]| words.iter().any(|it| tokens[at - 1].is(it));
        let is_text = tokens[*at].text.starts_with('\'');
        (is_after(&["FROM", "JOIN", "."]) || is_after(&["IN", ","]) && !is_text)
            && !tokens
                .get(at + 1)
                .is_some_and(|it| it.is(".") || it.is("="))
    };
    let name = |at: usize| Name::from_string(tokens[at].text).as_str().to_owned();
    Ok((start.max(1)..tokens.len())
        .filter(is_source)
        .map(name)
        .collect())
}
