//! How deep a statement may be, checked before its tree exists.
//!
//! The parser bounds its own recursion, but it builds `a OR b OR c …` in a loop, and the tree is as deep as the
//! chain is long. Translating, copying, printing and dropping that tree all recurse. Applications do write
//! thousands of ORs, so such a statement is not refused: it gets a stack that is large enough.

use sqlparser::ast::{BinaryOperator, Expr};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_sql::STACK_BYTES;

use super::types::MysqlError;

/// Most steps of a tree's depth: the same as the gate's.
pub const DEPTH_MAX: usize = 100;
/// Most tokens of one expression, without those of the lists in it.
const TOKENS_MAX: usize = 200_000;
/// Up to so many it fits the stack of any thread of a node.
const SHALLOW_MAX: usize = 2_000;
/// Stack for each token of a deeper one. Only the part that is used takes memory. Without optimization the parser takes
/// 9 KiB to print one level of a tree, which has two tokens.
const STACK_PER_TOKEN: usize = if cfg!(debug_assertions) { 6 } else { 2 } << 10;
/// Most JOINs, UNIONs and their like in one statement.
const JOINS_MAX: usize = 2_000;
/// As how many tokens each of these counts: their frames are large.
const JOIN_TOKENS: usize = 16;
/// The parser copies all that stands in front of a DIV or a MOD. Most tokens that are copied so.
const COPIES_MAX: usize = 3_000_000;

/// Most commas of a CREATE or an ALTER: columns, keys and members are compared with each other. The engine has the
/// same limit for a CREATE.
const DEFINITION_COMMAS_MAX: usize = 10_000;

/// What stands in one pair of brackets, since the last comma.
#[derive(Debug, Default)]
struct Item {
    /// Tokens outside of further brackets. Each level of a tree needs one.
    own: usize,
    /// The deepest of those brackets.
    inner: usize,
    /// The deepest of the items in front of this one.
    before: usize,
    /// The place of its first token.
    start: usize,
    /// DIV and MOD.
    divisions: usize,
}

impl Item {
    fn depth(&self) -> usize {
        self.before.max(self.own + self.inner)
    }

    fn copies(&self, end: usize) -> usize {
        self.divisions.min(DEPTH_MAX) * (end - self.start)
    }
}

/// A bound on the depth of the tree that these tokens make.
pub fn depth(tokens: &[TokenWithSpan]) -> Result<usize, MysqlError> {
    let (mut item, mut outer) = (Item::default(), Vec::new());
    let (mut joins, mut copies) = (0, 0);
    for (at, token) in tokens.iter().enumerate() {
        item.own += 1;
        match &token.token {
            Token::Comma => {
                copies += item.copies(at);
                item = Item {
                    before: item.depth(),
                    start: at,
                    ..Item::default()
                };
            }
            Token::LParen | Token::LBracket | Token::LBrace => {
                if outer.len() > DEPTH_MAX {
                    return Err(too_deep());
                }
                outer.push(std::mem::take(&mut item));
                item.start = at;
            }
            Token::RParen | Token::RBracket | Token::RBrace => {
                if let Some(mut around) = outer.pop() {
                    copies += item.copies(at);
                    around.inner = around.inner.max(item.depth());
                    item = around;
                }
            }
            Token::Word(word) => {
                use Keyword as K;
                match word.keyword {
                    K::DIV | K::MOD => item.divisions += 1,
                    K::JOIN | K::STRAIGHT_JOIN | K::UNION | K::EXCEPT | K::INTERSECT | K::MINUS => {
                        joins += 1;
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }
    // Brackets that stay open are an error, but the parser finds that at the end.
    outer.push(item);
    let depth: usize = outer.iter().map(Item::depth).sum();
    copies += outer.iter().map(|i| i.copies(tokens.len())).sum::<usize>();
    let what = match () {
        () if depth > TOKENS_MAX => format!("{TOKENS_MAX} tokens in one expression; use IN (…)"),
        () if joins > JOINS_MAX => format!("{JOINS_MAX} JOINs and UNIONs"),
        () if is_long_definition(tokens) => format!("{DEFINITION_COMMAS_MAX} commas"),
        () if copies > COPIES_MAX => "a few DIVs and MODs in so long an expression".to_owned(),
        () => return Ok(depth + joins * JOIN_TOKENS),
    };
    let message = format!("Statement is too complex: it may have {what}");
    Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message))
}

fn is_long_definition(tokens: &[TokenWithSpan]) -> bool {
    let first = tokens.first().map(|first| &first.token);
    let commas = tokens.iter().filter(|token| token.token == Token::Comma);
    matches!(first, Some(Token::Word(word)) if matches!(word.keyword, Keyword::CREATE | Keyword::ALTER))
        && commas.count() > DEFINITION_COMMAS_MAX
}

/// Runs what makes, reads and drops a tree of this [`depth`].
pub fn with_stack<T: Send>(
    depth: usize,
    run: impl FnOnce() -> Result<T, MysqlError> + Send,
) -> Result<T, MysqlError> {
    match depth <= SHALLOW_MAX {
        true => run(),
        false => with_new_stack(depth, run),
    }
}

/// The same where an unknown part of this thread's stack is in use.
pub fn with_new_stack<T: Send>(
    depth: usize,
    run: impl FnOnce() -> Result<T, MysqlError> + Send,
) -> Result<T, MysqlError> {
    let thread = std::thread::Builder::new().name("mysql-deep".into());
    let thread = thread.stack_size(STACK_BYTES + depth * STACK_PER_TOKEN);
    std::thread::scope(|scope| {
        let running = thread.spawn_scoped(scope, run).map_err(|error| {
            let message = format!("Out of memory; no stack for so long an expression ({error})");
            MysqlError::of(errors::OUT_OF_RESOURCES, message)
        })?;
        let ran = running.join();
        ran.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// True when an operand ends a chain of more operators than the engine takes. AND and OR do not count: it takes any
/// number of those.
pub fn is_chain_too_long(operand: &Expr) -> bool {
    use BinaryOperator as Op;
    let mut rest = operand;
    for _ in 0..DEPTH_MAX {
        rest = match rest {
            Expr::BinaryOp {
                op: Op::And | Op::Or | Op::PGOverlap,
                ..
            } => return false,
            Expr::BinaryOp { left, .. } | Expr::AnyOp { left, .. } | Expr::AllOp { left, .. } => {
                left
            }
            Expr::In { expr, .. }
            | Expr::Between { expr, .. }
            | Expr::Like { expr, .. }
            | Expr::RLike { expr, .. }
            | Expr::Cast { expr, .. }
            | Expr::IsNull(expr)
            | Expr::IsNotNull(expr)
            | Expr::IsUnknown(expr)
            | Expr::IsNotUnknown(expr)
            | Expr::IsTrue(expr)
            | Expr::IsNotTrue(expr)
            | Expr::IsFalse(expr)
            | Expr::IsNotFalse(expr) => expr,
            Expr::MemberOf(member) => &member.value,
            _ => return false,
        };
    }
    true
}

/// Of brackets, operators or both.
pub fn too_deep() -> MysqlError {
    let message = format!(
        "You have an error in your SQL syntax: the statement is too deep (it may nest {DEPTH_MAX} brackets, and \
         chain {DEPTH_MAX} operators other than AND and OR)"
    );
    MysqlError::of(errors::PARSE_ERROR, message)
}
