//! A write that can be restricted to a range of its table's keys.
//!
//! The parsed statement says what it does. Its tokens only give the places at which its text is cut.

use std::ops::Range;

use tidegate_engine::ddl;
use tidegate_engine::statement_gate::{calls_window_function, names_read};
use turso_parser::ast::{
    Distinctness, FromClause, InsertBody, JoinOperator, JoinType, OneSelect, QualifiedName,
    ResolveType, Select, SelectTable, Stmt,
};
use turso_parser::lexer::Lexer;
use turso_parser::token::TokenType;

/// The parser recurses, so a longer statement is refused before it is parsed.
const TOKENS_MAX: usize = 5_000;
const FORMS: &str = "give one UPDATE, DELETE or INSERT … SELECT … FROM a table";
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
    /// It is a REPLACE or an upsert.
    pub resolves_conflicts: bool,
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
    /// It stands outside of all parentheses and brackets.
    is_outer: bool,
}

impl<'a> Ranged<'a> {
    /// Gives the reason if the statement cannot run in ranges.
    pub fn parse(sql: &'a str) -> Result<Self, String> {
        let tokens = tokens(sql)?;
        let statement = ddl::parse_one(sql).map_err(|error| format!("{error}: {FORMS}"))?;
        let (written, walked) = tables(&statement).ok_or(FORMS)?;
        if let Some(clause) = whole_clause(&statement) {
            return Err(format!("its {clause} would apply to each range by itself"));
        }
        let find = |word| {
            tokens
                .iter()
                .find(|it| it.is_outer && it.is(word))
                .map(|it| it.at)
        };
        let length = tokens.last().map_or(0, |last| last.at + last.text.len());
        let end = place_of_upsert(&tokens).unwrap_or(length);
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
            joins: from_clause(&statement)
                .is_some_and(|from| matches!(statement, Stmt::Update(_)) || !from.joins.is_empty()),
            resolves_conflicts: resolves_conflicts(&statement),
            condition: find("WHERE").map_or(end, |at| at.min(end))..end,
        })
    }

    /// The statement without comments and layout, which identifies its backfill.
    pub fn identity(&self) -> String {
        let tokens = tokens(self.sql).unwrap_or_default();
        Vec::from_iter(tokens.iter().map(|it| it.text)).join(" ")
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
    // The lexer takes a name in brackets apart.
    let (mut at, mut is_in_name) = (0, false);
    while let Some(token) = lexer.next() {
        let kind = token.map_err(|error| error.to_string())?.token_type;
        let end = sql.len() - lexer.remaining().len();
        match kind {
            TokenType::TK_LBRACKET => is_in_name = true,
            TokenType::TK_RBRACKET => is_in_name = false,
            _ if is_in_name => {}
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
                is_outer: depth == 0 && !is_in_name,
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

/// Finds the first ON CONFLICT clause. The condition of a join can also begin with these two words.
fn place_of_upsert(tokens: &[Token<'_>]) -> Option<usize> {
    let found = tokens.windows(3).find(|it| {
        it[0].is_outer
            && it[0].is("ON")
            && it[1].is("CONFLICT")
            && (it[2].is("(") || it[2].is("DO"))
    });
    found.map(|it| it[0].at)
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
        .find(|it| it.is_outer && AFTER_TABLE.split(' ').any(|word| it.is(word)))?;
    (!end.is("INDEXED")).then_some(end.at)
}

/// The table that is written, and the one that is walked.
fn tables(statement: &Stmt) -> Option<(&QualifiedName, QualifiedName)> {
    match statement {
        Stmt::Update(update) => Some((&update.tbl_name, update.tbl_name.clone())),
        Stmt::Delete { tbl_name, .. } => Some((tbl_name, tbl_name.clone())),
        Stmt::Insert { tbl_name, .. } => {
            let SelectTable::Table(name, alias, _) = &*from_clause(statement)?.select else {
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

fn query(statement: &Stmt) -> Option<&Select> {
    match statement {
        Stmt::Insert {
            body: InsertBody::Select(query, _),
            ..
        } => Some(query),
        _ => None,
    }
}

fn from_clause(statement: &Stmt) -> Option<&FromClause> {
    if let Stmt::Update(update) = statement {
        return update.from.as_ref();
    }
    match &query(statement)?.body.select {
        OneSelect::Select { from, .. } => from.as_ref(),
        OneSelect::Values(_) => None,
    }
}

fn resolves_conflicts(statement: &Stmt) -> bool {
    match statement {
        Stmt::Update(update) => update.or_conflict == Some(ResolveType::Replace),
        Stmt::Insert {
            or_conflict, body, ..
        } => {
            *or_conflict == Some(ResolveType::Replace)
                || matches!(body, InsertBody::Select(_, Some(_)))
        }
        _ => false,
    }
}

/// Names a clause with which the ranges together would not do what the statement does.
fn whole_clause(statement: &Stmt) -> Option<&'static str> {
    let (with, returning) = match statement {
        Stmt::Update(update) => (&update.with, &update.returning),
        Stmt::Insert {
            with, returning, ..
        }
        | Stmt::Delete {
            with, returning, ..
        } => (with, returning),
        _ => return None,
    };
    let mut joins = from_clause(statement).into_iter().flat_map(|it| &it.joins);
    let keeps_right = joins.any(|it| matches!(it.operator, JoinOperator::TypedJoin(Some(kind)) if kind.contains(JoinType::RIGHT)));
    let mut clauses = vec![
        ("WITH", with.is_some()),
        ("RETURNING", !returning.is_empty()),
        ("OVER", calls_window_function(statement)),
        ("RIGHT or FULL JOIN", keeps_right),
    ];
    if let Some(query) = query(statement)
        && let OneSelect::Select {
            distinctness,
            group_by,
            ..
        } = &query.body.select
    {
        clauses.extend([
            ("WITH", query.with.is_some()),
            (
                "DISTINCT",
                matches!(distinctness, Some(Distinctness::Distinct)),
            ),
            ("GROUP BY or HAVING", group_by.is_some()),
            (
                "UNION, EXCEPT or INTERSECT",
                !query.body.compounds.is_empty(),
            ),
            ("ORDER BY", !query.order_by.is_empty()),
            ("LIMIT", query.limit.is_some()),
        ]);
    }
    clauses
        .into_iter()
        .find_map(|(name, is_there)| is_there.then_some(name))
}

/// Lists the folded names that a write or a view reads. A table is not read by being written.
pub(super) fn sources(sql: &str) -> Result<Vec<String>, String> {
    // This bounds the parser's recursion.
    tokens(sql)?;
    let statement = ddl::parse_one(sql).map_err(|error| error.to_string())?;
    Ok(names_read(&statement))
}
