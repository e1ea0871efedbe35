//! The range of an index that holds all matches of a LIKE pattern.

use super::collation::Collation;
use super::patterns::prefix;
use crate::value::Value;

/// What an index holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// The keys of a collation for which [`Collation::has_prefixes`] is true.
    Keys(Collation),
    /// Texts, by their bytes.
    Text,
    /// The same without the case of ASCII letters.
    Nocase,
    /// Blobs.
    Bytes,
}

impl Order {
    /// No match sorts before the first value, and all sort before the second.
    pub fn range(self, pattern: &str, escape: Option<char>) -> [Value; 2] {
        let mut start = prefix(pattern, escape);
        let bytes = match self {
            Self::Keys(collation) => collation.prefix_key(&start),
            Self::Bytes => start.into_bytes(),
            Self::Text | Self::Nocase => {
                start.truncate(start.find('\0').unwrap_or(start.len()));
                if self == Self::Nocase {
                    start.make_ascii_lowercase();
                }
                let end = after_text(&start);
                return [Value::Text(start), end];
            }
        };
        let end = after_bytes(&bytes);
        [Value::Blob(bytes), Value::Blob(end)]
    }
}

fn after_text(start: &str) -> Value {
    let mut end = start.to_owned();
    while let Some(last) = end.pop() {
        if let Some(next) = char::from_u32(u32::from(last) + 1) {
            // RTRIM would not see a space there.
            end.push(if next == ' ' { '!' } else { next });
            return Value::Text(end);
        }
    }
    // Blobs sort after all texts.
    Value::Blob(Vec::new())
}

fn after_bytes(start: &[u8]) -> Vec<u8> {
    match start.iter().rposition(|byte| *byte < u8::MAX) {
        Some(last) => [&start[..last], &[start[last] + 1]].concat(),
        // Longer than the key of any text that begins with these bytes, short of 32 times U+FFFF.
        None => vec![u8::MAX; 64],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_of_each_match_is_in_the_range() {
        let like = crate::all().find(|it| it.name == "mysql_like").unwrap();
        let letters = "aAéßlŀ·иЙ\u{306}\u{301} \0เก中_";
        let pairs = letters
            .chars()
            .flat_map(|a| letters.chars().map(move |b| format!("{a}{b}")));
        let texts = Vec::from_iter(letters.chars().map(String::from).chain(pairs));
        for name in [
            "utf8mb4_general_ci",
            "utf8mb4_0900_ai_ci",
            "utf8mb4_uca1400_as_ci",
        ] {
            let collation = Collation::named(name);
            for (pattern, text) in texts.iter().flat_map(|a| texts.iter().map(move |b| (a, b))) {
                let (pattern, text) = (format!("м{pattern}%"), format!("М{text}z"));
                let given = [&text, &pattern, "\\", &collation.to_string()].map(Value::from);
                if like.call(&given) == Ok(Value::Integer(1)) {
                    let [Value::Blob(start), Value::Blob(end)] =
                        Order::Keys(collation).range(&pattern, None)
                    else {
                        panic!("keys are blobs");
                    };
                    assert!(
                        (start..end).contains(&collation.key(&text)),
                        "{name} {text:?} {pattern:?}"
                    );
                }
            }
        }
    }
}
