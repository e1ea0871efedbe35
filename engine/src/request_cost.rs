//! Estimates the memory that a request takes beyond its own bytes, and claims it.
//!
//! A request claims twice, and never holds both claims: while it is decoded, and while it runs. The constants are fitted
//! to the peak memory of a fresh node.

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::error::Result;
use crate::memory::claims::{self, Claim, UNCLAIMED_BYTES};
use crate::memory::{self, usage};
use crate::parsing::aside;
use crate::value::Value;

/// A text of at most this size is not scanned, and costs nothing.
pub const UNSCANNED_BYTES: usize = 4 << 10;
/// Bytes that arrive ask for room in steps of this size.
pub const STEP_BYTES: usize = 256 << 10;
/// A scan, or the decoding of JSON, is about so many times as fast as the parsing of SQL.
pub const SCAN_SPEEDUP: usize = 16;

/// The syntax trees and the program take this much for a name, a keyword or a constant.
const WORD_BYTES: usize = 350;
/// An item of a list takes this much more, and most in an IN list.
const ITEM_BYTES: usize = 300;
const IN_ITEM_BYTES: usize = 900;
const TEXT_COPIES: usize = 8;
/// A parameter is copied into the statement, the row, the pages and the log.
const VALUE_COPIES: usize = 4;
/// An object or array of JSON takes this much while it is decoded.
const OBJECT_BYTES: usize = 160;
/// A string without escapes is copied twice only if it is SQL, and a script is no longer than this.
const SCRIPT_BYTES: usize = 16 << 20;

static OVERTAKING: Semaphore = Semaphore::const_new(1);

/// The right to run a request. It ends when it is dropped.
#[derive(Debug, Default)]
pub struct Admission {
    _claim: Option<Claim>,
    _overtaking: Option<SemaphorePermit<'static>>,
}

impl From<Claim> for Admission {
    fn from(claim: Claim) -> Self {
        Self {
            _claim: Some(claim),
            _overtaking: None,
        }
    }
}

/// Waits until work of this cost may run. A session that may hold locks tries [`admit_now`] first.
pub async fn admit(bytes: usize, may_hold_locks: bool) -> Result<Admission> {
    admit_beside(0, bytes, may_hold_locks).await
}

/// Does the same for a request that holds `present` bytes already, which decide with its cost whether it can ever run.
pub async fn admit_beside(present: usize, bytes: usize, may_hold_locks: bool) -> Result<Admission> {
    if bytes <= UNCLAIMED_BYTES {
        return Ok(Admission::default());
    }
    if may_hold_locks && let Ok(admission) = admit_now(bytes) {
        return Ok(admission);
    }
    Ok(Box::pin(claims::claim_beside(present, bytes)).await?.into())
}

/// Admits work for which the holders of claims may be waiting. One such piece of work at a time may use the eighth of
/// the memory that claims leave free.
pub fn admit_now(bytes: usize) -> Result<Admission> {
    claims::try_claim(bytes)
        .map(Admission::from)
        .or_else(|error| {
            let turn = OVERTAKING
                .try_acquire()
                .ok()
                .filter(|_| may_overtake(bytes))
                .ok_or(error)?;
            Ok(Admission {
                _claim: None,
                _overtaking: Some(turn),
            })
        })
}

/// Waits until so many more bytes of a request may be buffered. Its sender may hold locks, so it overtakes if it can.
pub async fn room_for(bytes: usize) -> Result<()> {
    if bytes <= UNCLAIMED_BYTES || may_overtake(bytes) {
        return Ok(());
    }
    Box::pin(claims::room_for(bytes)).await
}

fn may_overtake(bytes: usize) -> bool {
    memory::limit()
        .is_none_or(|limit| bytes <= limit / 8 && usage::resident_bytes() + bytes <= limit / 4 * 3)
}

/// Returns the bytes that incomplete messages may hold together, so that complete ones can still run.
pub fn arriving_bytes_max() -> usize {
    memory::limit().unwrap_or(usize::MAX) / 8 * 3
}

/// Returns the cost of running a statement with these parameters, without that of its text.
pub fn of_values(positional: &[Value], named: &[(String, Value)]) -> usize {
    size_of_values(positional, named) * VALUE_COPIES
}

/// Returns the bytes of the parameters themselves.
pub fn size_of_values(positional: &[Value], named: &[(String, Value)]) -> usize {
    let values = positional
        .iter()
        .chain(named.iter().map(|(_, value)| value));
    values.map(Value::size_bytes).sum()
}

/// Guesses the cost of a text from its length, as if it were an INSERT of a dump. The guess always fits an idle node.
pub fn of_unscanned(bytes: usize) -> usize {
    (48 * bytes.min(1 << 20)).min(memory::limit().unwrap_or(usize::MAX) / 6)
}

/// Returns the cost of running a text. A script costs a copy of itself, and its largest statement.
#[inline]
pub fn of_sql(sql: &str) -> usize {
    of_translated(sql, 0)
}

/// Like [`of_sql`], for a dialect in which each call and arithmetic operator costs `operation_bytes` more.
#[inline]
pub fn of_translated(sql: &str, operation_bytes: usize) -> usize {
    if sql.len() <= UNSCANNED_BYTES {
        return 0;
    }
    sql.len()
        + aside(sql.len() / SCAN_SPEEDUP, || {
            largest_statement(sql.as_bytes(), operation_bytes)
        })
}

fn largest_statement(mut rest: &[u8], operation_bytes: usize) -> usize {
    let (mut largest, mut cost, mut item, mut follows_operand) = (0, 0, ITEM_BYTES, false);
    // The body of a trigger is parsed whole, and ends with `; END`.
    let (mut previous, mut is_in_trigger) = (&b""[..], false);
    while !rest.is_empty() {
        let token;
        (token, rest) = rest.split_at(token_length(rest));
        cost += token.len() * TEXT_COPIES;
        let is_operand = is_word(token[0]) || matches!(token[0], b'\'' | b'"' | b'`' | b'[');
        let is = |word: &[u8], token: &[u8]| token.eq_ignore_ascii_case(word);
        is_in_trigger |= is(b"trigger", token) && is(b"create", previous);
        is_in_trigger &= !(is(b"end", token) && previous == b";");
        match token {
            b";" if is_in_trigger => {}
            b";" => (largest, cost, item) = (usize::max(largest, cost), 0, ITEM_BYTES),
            b"," => cost += item,
            b"(" | b"+" | b"-" | b"*" | b"/" | b"%" if follows_operand => cost += operation_bytes,
            _ if is(b"in", token) => item = IN_ITEM_BYTES,
            // The two halves of a string around a doubled quote are one constant.
            _ if is_operand && rest.first() != Some(&b'\'') => cost += WORD_BYTES,
            _ => {}
        }
        let is_comment = token.len() > 1 && matches!(token[0], b'-' | b'/');
        if !token[0].is_ascii_whitespace() && !is_comment {
            previous = token;
            follows_operand = is_operand || token == b")";
        }
    }
    usize::max(largest, cost)
}

fn token_length(text: &[u8]) -> usize {
    let through = |from: usize, end: u8| {
        let found = text[from..].iter().position(|byte| *byte == end);
        found.map(|at| from + at + 1)
    };
    let length = match text {
        [quote @ (b'\'' | b'"' | b'`'), ..] => through(1, *quote),
        [b'[', ..] => through(1, b']'),
        [b'-', b'-', ..] => through(2, b'\n'),
        [b'/', b'*', rest @ ..] => rest.windows(2).position(|it| it == b"*/").map(|at| at + 4),
        [first, ..] if is_word(*first) => text.iter().position(|byte| !is_word(*byte)),
        _ => Some(1),
    };
    length.unwrap_or(text.len())
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'?' | 0x80..)
}

/// Returns the cost of decoding JSON: its strings, its objects, and a second copy of one string.
pub fn of_json(json: &[u8]) -> usize {
    let (mut objects, mut copied, mut at) = (0, 0, 0_usize);
    while let Some(byte) = json.get(at) {
        at += 1;
        objects += usize::from(matches!(byte, b'{' | b'['));
        if *byte == b'"' {
            let (start, mut copied_max) = (at, SCRIPT_BYTES);
            while let Some(byte) = json.get(at).filter(|byte| **byte != b'"') {
                at += 1;
                if *byte == b'\\' {
                    (at, copied_max) = (at + 1, usize::MAX);
                }
            }
            copied = usize::max(copied, copied_max.min(at - start));
            at += 1;
        }
    }
    json.len() + objects * OBJECT_BYTES + copied
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_cost_what_was_measured() {
        let rows = format!(
            "INSERT INTO t VALUES {}(1,2)",
            "(12345,12345),".repeat(40_000)
        );
        assert!((50..60).contains(&(of_sql(&rows) >> 20)));
        let list = format!(
            "SELECT /* ' */ 1 -- \"\n IN ({}1)",
            "12345,".repeat(100_000)
        );
        assert!((120..135).contains(&(of_sql(&list) >> 20)));
    }

    #[test]
    fn strings_cost_their_bytes_and_a_script_its_largest_statement() {
        let string = format!("SELECT '{}'", "1,'';".repeat(10_000));
        assert_eq!(of_sql(&string) / string.len(), TEXT_COPIES + 1);
        let script = "INSERT INTO t VALUES (1,2);".repeat(10_000);
        assert_eq!(of_sql(&script) / script.len(), 1);
        let trigger = format!("CREATE TRIGGER g AFTER DELETE ON t BEGIN {script} /**/ END;");
        assert!(of_sql(&trigger) / trigger.len() > 50);
        let dump =
            format!("CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; -- a\n END; {script}");
        assert_eq!(of_sql(&dump) / dump.len(), 1);
        assert_eq!(of_json(br#"["{\"{"]"#), 8 + OBJECT_BYTES + 4);
    }
}
