//! Finds every refused part of a CREATE TABLE, whose error names only the first.
//!
//! A trial table gains the columns, keys and options one by one. A refused column stays in it without its options.

use mysql_async::{Error, ServerError};

use super::findings::Cause;
use super::node::PrivateNode;
use super::script::{Quotes, Statement};

const CREATE: &[u8] = b"CREATE TABLE tidegate_trial (tidegate_trial INT";
const DROP: &[u8] = b"DROP TABLE tidegate_trial";
const PARTS_MAX: usize = 1000;

/// These errors concern a part itself. Others can result from a part that the trial table lacks.
const REFUSALS: [u16; 6] = [1064, 1067, 1115, 1235, 1273, 1426];

pub(super) async fn refused(
    node: &mut PrivateNode,
    statement: &Statement,
) -> Result<Vec<Cause>, Error> {
    let text = statement.text.as_slice();
    let mut causes = Vec::new();
    let Some(bounds) = bounds(text) else {
        return Ok(causes);
    };
    let mut note = |start: usize, part: &[u8], error: ServerError| {
        let start = start + part.len() - part.trim_ascii_start().len();
        let line = statement.line + text[..start].split(|byte| *byte == b'\n').count() - 1;
        if REFUSALS.contains(&error.code) {
            causes.push(Cause::new(line, part, error));
        }
    };
    let mut accepted = CREATE.to_vec();
    for pair in bounds.windows(2).take(PARTS_MAX) {
        let part = &text[pair[0]..pair[1] - 1];
        if let Some(error) = extend(node, &mut accepted, part).await? {
            note(pair[0], part, error);
            let words = part
                .split(u8::is_ascii_whitespace)
                .filter(|word| !word.is_empty());
            let bare: Vec<u8> = Vec::from_iter(words.take(2)).join(&b' ');
            extend(node, &mut accepted, &bare).await?;
        }
    }
    let end = bounds[bounds.len() - 1];
    if let Some(error) = attempt(node, &accepted, &text[end..]).await? {
        note(end, &text[end..], error);
    }
    Ok(causes)
}

async fn extend(
    node: &mut PrivateNode,
    accepted: &mut Vec<u8>,
    part: &[u8],
) -> Result<Option<ServerError>, Error> {
    let longer = [accepted.as_slice(), part].join(&b',');
    let refusal = attempt(node, &longer, b"").await?;
    if refusal.is_none() {
        *accepted = longer;
    }
    Ok(refusal)
}

async fn attempt(
    node: &mut PrivateNode,
    head: &[u8],
    options: &[u8],
) -> Result<Option<ServerError>, Error> {
    let sql = [head, options].join(&b')');
    let refusal = node.refusal(&sql).await?;
    if refusal.is_none() {
        node.refusal(DROP).await?;
    }
    Ok(refusal)
}

/// Returns the offsets after the opening parenthesis, each comma and the closing parenthesis of the list of columns.
fn bounds(text: &[u8]) -> Option<Vec<usize>> {
    let (mut quotes, mut bounds) = (Quotes::default(), Vec::new());
    let (mut depth, mut is_versioned) = (0_i32, false);
    for (at, byte) in text.iter().enumerate() {
        if quotes.covers(*byte) {
            continue;
        }
        match &text[at..] {
            [b'/', b'*', ..] => is_versioned = true,
            [b'*', b'/', ..] => is_versioned = false,
            _ if is_versioned => {}
            // The parentheses of a query hold no columns.
            _ if depth == 0 && text.get(at..at + 7)?.eq_ignore_ascii_case(b"SELECT ") => {
                return None;
            }
            [b'(', ..] => {
                bounds.extend((depth == 0).then_some(at + 1));
                depth += 1;
            }
            [b',', ..] if depth == 1 => bounds.push(at + 1),
            [b')', ..] if depth == 1 => {
                bounds.push(at + 1);
                return Some(bounds);
            }
            [b')', ..] => depth -= 1,
            _ => {}
        }
    }
    None
}
