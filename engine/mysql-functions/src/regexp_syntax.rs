//! Spells a regular expression of MySQL for the `regex` crate.

use crate::errors;

/// Begins the names of the groups that stand for `$` before a final line feed.
pub(super) const LINE_END: &str = "mysql_end";

/// The crate's own POSIX classes have only ASCII.
const CLASSES: [(&str, &str); 10] = [
    ("alpha", r"\p{L}"),
    ("alnum", r"\p{L}\d"),
    ("lower", r"\p{Ll}"),
    ("upper", r"\p{Lu}"),
    ("digit", r"\d"),
    ("space", r"\s"),
    ("word", r"\w"),
    ("punct", r"[:punct:]\p{P}"),
    ("print", r"\P{C}"),
    ("graph", r"[^\p{C}\s]"),
];
/// What needs backtracking.
const UNSUPPORTED: [&str; 6] = ["(?=", "(?!", "(?<=", "(?<!", "(?>", r"\k"];

const SHARP_S: &str = "(?:ß|ss)";

/// How a pattern is matched, and against what.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Options {
    pub counts_case: bool,
    pub is_multiline: bool,
    pub dot_is_any: bool,
    /// Each character stands for a byte.
    pub is_binary: bool,
    /// The text needs the large classes of Unicode.
    pub is_unicode: bool,
    /// The text ends with a line feed, before which `$` matches too.
    pub ends_line: bool,
}

pub(super) fn respelled(pattern: &str, options: Options) -> Result<String, String> {
    let (mut made, mut rest) = (String::new(), pattern);
    let (mut depth, mut is_multiline) = (0_usize, options.is_multiline);
    // ICU folds `ß` to `ss` in literal text. Flags and the names of groups or properties are not such text.
    let folds_sharp_s = !options.counts_case
        && !options.is_binary
        && !["(?", r"\p", r"\P"].iter().any(|it| pattern.contains(it));
    while let Some(first) = rest.chars().next() {
        let is_reference = matches!(rest.as_bytes(), [b'\\', b'1'..=b'9', ..]);
        if depth == 0 && (is_reference || UNSUPPORTED.iter().any(|it| rest.starts_with(it))) {
            return Err(errors::NOT_SUPPORTED_YET.text(
                "This version of MySQL doesn't yet support 'back references, lookaround and atomic groups in REGEXP'",
            ));
        }
        if let Some(flags) = rest.strip_prefix("(?") {
            is_multiline |= flags
                .chars()
                .take_while(char::is_ascii_lowercase)
                .any(|flag| flag == 'm');
        }
        let (length, piece) = match first {
            '\\' => escape(rest, options),
            '[' if rest.starts_with("[[:<:]]") => (7, r"\b{start}".into()),
            '[' if rest.starts_with("[[:>:]]") => (7, r"\b{end}".into()),
            '[' if depth > 0
                && let Some(class) = class(rest, options) =>
            {
                class
            }
            '[' => {
                depth += 1;
                let opening = ["[^]", "[]"]
                    .into_iter()
                    .find(|it| rest.starts_with(it))
                    .unwrap_or("[");
                (opening.len(), opening.into())
            }
            ']' => {
                depth = depth.saturating_sub(1);
                (1, first.into())
            }
            '$' if depth == 0 && options.ends_line && !is_multiline => {
                (1, format!(r"(?:(?<{LINE_END}{}>\n)?\z)", rest.len()))
            }
            'ß' if folds_sharp_s && depth == 0 => (first.len_utf8(), SHARP_S.into()),
            's' | 'S' if folds_sharp_s && depth == 0 && options.is_unicode && is_double_s(rest) => {
                (2, SHARP_S.into())
            }
            '~' => (1, r"\~".into()),
            _ => (first.len_utf8(), first.into()),
        };
        made += &piece;
        rest = &rest[length..];
    }
    Ok(made)
}

/// Returns true if the letter `s` at the start is followed by another one that has no quantifier.
fn is_double_s(rest: &str) -> bool {
    let behind = rest[1..].strip_prefix(['s', 'S']);
    behind.is_some_and(|it| !it.starts_with(['*', '+', '?', '{']))
}

/// The length of the `[:name:]` that `rest` begins with, and its spelling.
fn class(rest: &str, options: Options) -> Option<(usize, String)> {
    let behind = rest.strip_prefix("[:").filter(|_| options.is_unicode)?;
    let (name, class) = CLASSES.iter().find(|(name, _)| {
        behind
            .strip_prefix(name)
            .is_some_and(|end| end.starts_with(":]"))
    })?;
    Some((name.len() + 4, (*class).into()))
}

/// The same for what begins with a backslash.
fn escape(rest: &str, options: Options) -> (usize, String) {
    let Some(letter) = rest[1..].chars().next() else {
        return (1, rest.into());
    };
    let piece = match letter {
        'Q' => {
            let quoted = rest[2..].split(r"\E").next().unwrap_or_default();
            return (rest.len().min(quoted.len() + 4), regex::escape(quoted));
        }
        'h' => r"[\t\p{Zs}]".into(),
        'v' => r"[\n-\r\x{85}\x{2028}\x{2029}]".into(),
        'R' => r"(?:\r\n|[\n-\r\x{85}\x{2028}\x{2029}])".into(),
        'w' if !options.is_unicode => "[[:word:]]".into(),
        'W' if !options.is_unicode => "[[:^word:]]".into(),
        'b' if options.is_binary => r"(?-u:\b)".into(),
        // The crate takes `\<` and `\>` for the ends of a word.
        '<' | '>' | '\u{80}'.. => letter.into(),
        _ => rest[..2].into(),
    };
    (1 + letter.len_utf8(), piece)
}
