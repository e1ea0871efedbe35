//! `sql_select_limit`: the LIMIT of a query that has none.

use super::words::{verb_of, words};

/// Cuts the rows of a SHOW or DESCRIBE that MySQL runs as a query of its catalogue.
pub fn limit_listing<T>(shape: &str, limit: i64, rows: &mut Vec<T>) {
    let is_listing = match &words(shape, 5)[..] {
        [verb, what, ..] if verb.is("SHOW") => !["CREATE", "GRANTS", "PRIVILEGES"]
            .iter()
            .any(|word| what.is(word)),
        [verb, _] | [verb, _, _] => verb.is("DESCRIBE") || verb.is("DESC"),
        _ => false,
    };
    if is_listing {
        rows.truncate(limit.try_into().unwrap_or(usize::MAX));
    }
}

/// The shape with this LIMIT. `None` for a query with its own, and for any other statement.
pub fn with_select_limit(shape: &str, limit: i64) -> Option<String> {
    let verb = verb_of(shape)?;
    if !["SELECT", "WITH", "("].iter().any(|it| verb.is(it)) {
        return None;
    }
    let (mut depth, mut end) = (0_i32, shape.len());
    let all = words(shape, usize::MAX);
    // `(SELECT … LIMIT 3)` has its own.
    let (mut has_inner_limit, mut is_bracketed) = (false, true);
    for (at, word) in all.iter().enumerate() {
        depth += i32::from(word.is("(")) - i32::from(word.is(")"));
        let is_next = |text| all.get(at + 1).is_some_and(|next| next.is(text));
        let locks = (word.is("FOR") && (is_next("UPDATE") || is_next("SHARE")))
            || (word.is("LOCK") && is_next("IN"));
        has_inner_limit |= depth == 1 && word.is("LIMIT");
        is_bracketed &= depth > 0 || word.is(")");
        match depth {
            0 if word.is("LIMIT") => return None,
            0 if locks => end = end.min(word.at),
            _ => {}
        }
    }
    if is_bracketed && has_inner_limit {
        return None;
    }
    Some(format!("{} LIMIT {limit} {}", &shape[..end], &shape[end..]))
}
