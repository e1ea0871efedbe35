//! Which numbers of a statement are values.
//!
//! Applications write ids into their texts. One that is compared, set, listed or a limit may be taken out like
//! a string; elsewhere a number may be the place of a column, or a count of digits on which a type depends.

use tidegate_mysql_schema::quoting::is_word;

/// Behind an operand that ends there.
const BEHIND: [&str; 18] = [
    "AND", "AS", "FOR", "GROUP", "HAVING", "INNER", "JOIN", "LEFT", "LIMIT", "LOCK", "OFFSET",
    "ON", "OR", "ORDER", "THEN", "UNION", "WHERE", "XOR",
];

/// True when nothing is computed with the number that stands in front of this.
pub fn ends(rest: &[u8]) -> bool {
    let rest = rest.trim_ascii_start();
    let word = rest.iter().position(|byte| !is_word(*byte));
    let word = &rest[..word.unwrap_or(rest.len())];
    matches!(rest.first(), None | Some(b',' | b')' | b';'))
        || BEHIND
            .iter()
            .any(|known| word.eq_ignore_ascii_case(known.as_bytes()))
}

/// True when a value is wanted behind this: of a comparison or an assignment, in a list, as a limit.
pub fn is_wanted(shape: &[u8], is_listed: bool) -> bool {
    match shape.trim_ascii_end() {
        [.., b'<', b'<'] | [.., b'>', b'>'] => false,
        [.., b'(' | b','] => is_listed,
        compared @ [.., b'=' | b'<' | b'>'] => !compares_number(compared),
        _ => follows(shape, "LIMIT") || follows(shape, "OFFSET"),
    }
}

/// `1=1` is a constant, and the engine had better know it.
pub fn compares_number(shape: &[u8]) -> bool {
    let is_operator = |byte: &u8| matches!(byte, b'=' | b'<' | b'>' | b'!');
    let end = shape.iter().rposition(|byte| !is_operator(byte));
    let left = shape[..end.map_or(0, |end| end + 1)].trim_ascii_end();
    let start = left.iter().rposition(|byte| !is_word(*byte));
    let word = &left[start.map_or(0, |start| start + 1)..];
    !word.is_empty() && word.iter().all(u8::is_ascii_digit)
}

/// True when the text ends with this word.
pub fn follows(shape: &[u8], word: &str) -> bool {
    let shape = shape.trim_ascii_end();
    let Some(start) = shape.len().checked_sub(word.len()) else {
        return false;
    };
    let is_alone = start == 0 || !is_word(shape[start - 1]);
    is_alone && shape[start..].eq_ignore_ascii_case(word.as_bytes())
}
