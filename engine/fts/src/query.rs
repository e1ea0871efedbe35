//! The right side of `MATCH`.
//!
//! ```text
//! query    = all {"OR" all}
//! all      = except {"AND" except}
//! except   = operand {"NOT" operand}
//! operand  = [columns ":"] "(" query ")" | group {group}
//! group    = [columns ":"] (["^"] phrase | "NEAR" "(" phrase {phrase} ["," number] ")")
//! phrase   = string ["*"] {"+" string ["*"]}
//! columns  = ["-"] (string | "{" string {string} "}")
//! ```

mod lexer;
mod parser;
pub(crate) mod tree;

use crate::declaration::Declaration;
use crate::error::{Error, Result, invalid};
use tree::Expression;

/// The length of a query.
const QUERY_BYTES_MAX: usize = 1 << 20;
/// The terms of a query. A search holds one leaf for each term and segment.
const TERMS_MAX: usize = 1000;

/// A parsed query, for the table whose declaration it was parsed with.
#[derive(Clone, Debug)]
pub struct Query {
    pub(crate) root: Expression,
    pub(crate) terms: usize,
}

impl Query {
    /// Parses a query. `column` is the left side of `MATCH`, unless that is the table.
    pub fn parse(declaration: &Declaration, text: &str, column: Option<usize>) -> Result<Self> {
        if text.len() > QUERY_BYTES_MAX {
            return Err(Error::Limit(format!(
                "fts5: the query is longer than {QUERY_BYTES_MAX} bytes"
            )));
        }
        if let Some(name) = text.strip_prefix('*') {
            let name = name.split_ascii_whitespace().next().unwrap_or_default();
            return Err(invalid(format!("unknown special query: {name}")));
        }
        let (root, terms) = parser::parse(declaration, text, column, TERMS_MAX)?;
        Self::within_limit(root, terms)
    }

    /// The query for rows that match both.
    pub fn and(self, other: Query) -> Result<Query> {
        let mut operands = match self.root {
            Expression::And(operands) => operands,
            single => vec![single],
        };
        operands.push(other.root);
        Self::within_limit(Expression::And(operands), self.terms + other.terms)
    }

    fn within_limit(root: Expression, terms: usize) -> Result<Self> {
        if terms > TERMS_MAX {
            return Err(parser::too_many_terms(TERMS_MAX));
        }
        Ok(Self { root, terms })
    }
}
