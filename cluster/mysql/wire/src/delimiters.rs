//! DELIMITER, by which a file for the `mysql` program chooses what ends its statements.

use super::literals::Rules;
use super::tokens::{Kind, Tokens};

/// Returns the delimiter that the rest of a line names after the word DELIMITER.
pub fn named(line: &[u8]) -> Option<&[u8]> {
    /// The `mysql` program takes no longer one either.
    const BYTES_MAX: usize = 16;
    let mut words = line.split(u8::is_ascii_whitespace);
    let word = match words.find(|it| !it.is_empty())? {
        [b'\'' | b'"' | b'`', inner @ .., _] if !inner.is_empty() => inner,
        word => word,
    };
    (word.len() <= BYTES_MAX).then_some(word)
}

/// Cuts a file at its delimiters, and leaves out the lines that set them. Semicolons are left to the scanner.
pub fn parts(text: &[u8]) -> Vec<&[u8]> {
    let (mut all, mut delimiter) = (Vec::new(), &b";"[..]);
    let (mut start, mut at, mut is_first) = (0, 0, true);
    while let Some(token) = Tokens::new(text, at, Rules::default()).next() {
        at = token.end();
        if is_first && token.is("DELIMITER") {
            let line = text[at..]
                .split(|it| *it == b'\n')
                .next()
                .unwrap_or_default();
            at += line.len();
            if let Some(word) = named(line) {
                all.push(&text[start..token.at]);
                (delimiter, start) = (word, at);
            }
            continue;
        }
        // `END$$` is one word.
        let is_quoted =
            token.kind == Kind::Unfinished || matches!(token.text, [.., b'\'' | b'"' | b'`']);
        let found = (token.at..at).find(|it| !is_quoted && text[*it..].starts_with(delimiter));
        is_first = found.is_some();
        if let Some(end) = found.filter(|_| delimiter != b";") {
            all.push(&text[start..end]);
            at = end + delimiter.len();
            start = at;
        }
    }
    all.push(&text[start..]);
    all
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_delimiter_counts_outside_quotes_and_comments() {
        let file = b"DO 1;\nDELIMITER '$$'\nBEGIN DO '$$'; /* $$ */ END$$\ndelimiter ;\nSELECT\ndelimiter FROM t;";
        let parts = Vec::from_iter(
            super::parts(file)
                .into_iter()
                .map(|it| String::from_utf8_lossy(it.trim_ascii())),
        );
        assert_eq!(
            parts,
            [
                "DO 1;",
                "BEGIN DO '$$'; /* $$ */ END",
                "",
                "SELECT\ndelimiter FROM t;"
            ]
        );
    }
}
