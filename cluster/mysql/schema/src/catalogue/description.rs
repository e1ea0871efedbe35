//! Reads `description.txt`, the table of variables, status values, catalogue tables and collations.

use std::sync::LazyLock;

static LINES: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
    include_str!("description.txt")
        .lines()
        .map(first_word)
        .collect()
});

/// Returns the name of each entry of a kind, with the rest of its line.
pub fn entries(kind: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    LINES
        .iter()
        .filter(move |line| line.0 == kind)
        .map(|line| first_word(line.1))
}

/// Splits a text behind its first word.
pub fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}
