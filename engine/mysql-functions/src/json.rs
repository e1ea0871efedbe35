//! JSON as MySQL keeps it: keys in the order of their length, one blank behind `:` and `,`.
//!
//! Numbers stay the text that they were, so none loses a digit.

mod edit;
pub(crate) mod lenient;
pub(crate) mod path;
pub(crate) mod scalars;
pub(crate) mod search;
pub(crate) mod table;

use std::fmt::Write;

use crate::TEXT_MAX;
use crate::exact::Exact;
use crate::memory::may_expand;
use path::Leg;

/// How deep documents may be, as in MySQL.
pub(crate) const DEPTH_MAX: usize = 100;

/// A JSON value.
#[derive(Debug, Clone, PartialEq)]
pub enum Json {
    /// `null`
    Null,
    /// `true` and `false`
    Bool(bool),
    /// As it was written.
    Number(String),
    /// Without quotes and escapes.
    Text(String),
    /// `[…]`
    Array(Vec<Json>),
    /// `{…}`, in MySQL's order of keys.
    Object(Vec<(String, Json)>),
}

/// A step of a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// `.name`
    Key(String),
    /// `[3]`
    Index(usize),
    /// `[last-1]`
    FromEnd(usize),
    /// `.*`
    AnyKey,
    /// `[*]`
    AnyIndex,
}

impl Json {
    /// Reads a document. `None` where it is none, or where the node has no memory for it.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if !may_expand(text, || tree_bytes(text)) {
            return None;
        }
        let mut reader = Reader { rest: text };
        let value = reader.value(0)?;
        reader.rest.trim_start().is_empty().then_some(value)
    }

    /// An object of pairs: the last of equal keys stays.
    pub fn object(mut pairs: Vec<(String, Self)>) -> Self {
        pairs.reverse();
        pairs.sort_by(|(a, _), (b, _)| (a.len(), a).cmp(&(b.len(), b)));
        pairs.dedup_by(|(a, _), (b, _)| a == b);
        Self::Object(pairs)
    }

    fn pairs(&self) -> &[(String, Self)] {
        match self {
            Self::Object(pairs) => pairs,
            _ => &[],
        }
    }

    fn member(&self, key: &str) -> Option<&Self> {
        Some(&self.pairs()[place_of(self.pairs(), key).ok()?].1)
    }

    fn children(&self) -> impl Iterator<Item = &Self> {
        let elements = match self {
            Self::Array(all) => all.as_slice(),
            _ => &[],
        };
        elements
            .iter()
            .chain(self.pairs().iter().map(|(_, value)| value))
    }

    pub(crate) fn depth(&self) -> usize {
        1 + self.children().map(Self::depth).max().unwrap_or(0)
    }

    /// What MySQL's `JSON_TYPE` says.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Null => "NULL",
            Self::Bool(_) => "BOOLEAN",
            Self::Number(number) if number.contains(['.', 'e', 'E']) => "DOUBLE",
            Self::Number(_) => "INTEGER",
            Self::Text(_) => "STRING",
            Self::Array(_) => "ARRAY",
            Self::Object(_) => "OBJECT",
        }
    }

    /// True when all of the other one is in this one.
    pub fn contains(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Array(all), Self::Array(wanted)) => wanted
                .iter()
                .all(|wanted| all.iter().any(|one| one.contains(wanted))),
            (Self::Array(all), wanted) => all.iter().any(|one| one.contains(wanted)),
            (Self::Object(all), Self::Object(wanted)) => wanted.iter().all(|(key, wanted)| {
                all.iter()
                    .any(|(known, one)| known == key && one.contains(wanted))
            }),
            (a, b) => a.is_same(b),
        }
    }

    /// Equal; numbers by what they count.
    pub fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Number(a), Self::Number(b)) => a == b || Exact::read(a) == Exact::read(b),
            (Self::Array(a), Self::Array(b)) => {
                a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.is_same(b))
            }
            (Self::Object(a), Self::Object(b)) => {
                a.len() == b.len()
                    && a.iter()
                        .zip(b)
                        .all(|((ka, a), (kb, b))| ka == kb && a.is_same(b))
            }
            (a, b) => a == b,
        }
    }

    /// How ORDER BY has them: NULL first, numbers by what they count, texts without case.
    pub fn sorted_against(&self, other: &Self) -> std::cmp::Ordering {
        match (self, other) {
            (Self::Null, Self::Null) => std::cmp::Ordering::Equal,
            (Self::Null, _) => std::cmp::Ordering::Less,
            (_, Self::Null) => std::cmp::Ordering::Greater,
            (Self::Number(a), Self::Number(b)) => {
                let count = |text: &str| text.parse::<f64>().unwrap_or(0.0);
                count(a).total_cmp(&count(b))
            }
            (Self::Text(a), Self::Text(b)) => a.to_lowercase().cmp(&b.to_lowercase()),
            (a, b) => a.to_string().cmp(&b.to_string()),
        }
    }

    /// Everything that the path leads to.
    pub fn find<'j>(&'j self, path: &[Step]) -> Vec<&'j Self> {
        self.along(&Vec::from_iter(path.iter().map(Leg::of_step)), true)
    }

    /// One value on each line. It stops once the text is longer than a result may be.
    pub fn print_indented(&self, level: usize, out: &mut String) -> Option<()> {
        let (open, close) = match self {
            Self::Array(all) if !all.is_empty() => ('[', ']'),
            Self::Object(pairs) if !pairs.is_empty() => ('{', '}'),
            _ => {
                self.print(out);
                return (out.len() <= TEXT_MAX).then_some(());
            }
        };
        let indent = "  ".repeat(level);
        for (at, child) in self.children().enumerate() {
            out.push(if at == 0 { open } else { ',' });
            out.extend(["\n  ", &indent]);
            if let Some((key, _)) = self.pairs().get(at) {
                quote(key, out);
                out.push_str(": ");
            }
            child.print_indented(level + 1, out)?;
        }
        out.extend(["\n", &indent]);
        out.push(close);
        Some(())
    }

    pub(crate) fn print(&self, out: &mut String) {
        match self {
            Self::Null => out.push_str("null"),
            Self::Bool(on) => out.push_str(if *on { "true" } else { "false" }),
            Self::Number(number) => out.push_str(number),
            Self::Text(text) => quote(text, out),
            Self::Array(all) => {
                out.push('[');
                for (at, value) in all.iter().enumerate() {
                    out.push_str(if at > 0 { ", " } else { "" });
                    value.print(out);
                }
                out.push(']');
            }
            Self::Object(pairs) => {
                out.push('{');
                for (at, (key, value)) in pairs.iter().enumerate() {
                    out.push_str(if at > 0 { ", " } else { "" });
                    quote(key, out);
                    out.push_str(": ");
                    value.print(out);
                }
                out.push('}');
            }
        }
    }
}

impl std::fmt::Display for Json {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut text = String::new();
        self.print(&mut text);
        f.write_str(&text)
    }
}

/// Returns the memory of a document's tree, with that of one copy and of its printed text.
fn tree_bytes(text: &str) -> usize {
    let (mut bytes, mut is_quoted, mut rest) = (4 * text.len(), false, text.bytes());
    while let Some(byte) = rest.next() {
        match (byte, is_quoted) {
            (b'"', _) => is_quoted = !is_quoted,
            (b'\\', true) => drop(rest.next()),
            (b'[' | b'{', false) => bytes += 200,
            (b',', false) => bytes += 112,
            (b':', false) => bytes += 80,
            _ => {}
        }
    }
    bytes
}

/// Where an object has this key, or would have it.
fn place_of(pairs: &[(String, Json)], key: &str) -> Result<usize, usize> {
    pairs.binary_search_by(|(known, _)| (known.len(), known.as_str()).cmp(&(key.len(), key)))
}

/// Reads `$.a."b c"[0]`. A [`Step`] cannot be a range or `**`.
pub fn parse_path(text: &str) -> Option<Vec<Step>> {
    path::read(text)?.into_iter().map(Leg::into_step).collect()
}

/// A text with quotes and escapes.
pub fn quote(text: &str, out: &mut String) {
    out.push('"');
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            '\u{8}' => out.push_str("\\b"),
            '\u{c}' => out.push_str("\\f"),
            c if (c as u32) < 0x20 => {
                let _ = write!(out, "\\u{:04x}", c as u32);
            }
            c => out.push(c),
        }
    }
    out.push('"');
}

struct Reader<'t> {
    rest: &'t str,
}

impl Reader<'_> {
    fn take(&mut self, word: &str) -> bool {
        self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r']);
        match self.rest.strip_prefix(word) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn value(&mut self, depth: usize) -> Option<Json> {
        if depth > DEPTH_MAX {
            return None;
        }
        if self.take("{") {
            let mut pairs = Vec::new();
            while !self.take("}") {
                if !pairs.is_empty() && !self.take(",") {
                    return None;
                }
                let key = self.take("").then(|| self.text()).flatten()?;
                if !self.take(":") {
                    return None;
                }
                pairs.push((key, self.value(depth + 1)?));
            }
            return Some(Json::object(pairs));
        }
        if self.take("[") {
            let mut all = Vec::new();
            while !self.take("]") {
                if !all.is_empty() && !self.take(",") {
                    return None;
                }
                all.push(self.value(depth + 1)?);
            }
            return Some(Json::Array(all));
        }
        for (word, value) in [
            ("null", Json::Null),
            ("true", Json::Bool(true)),
            ("false", Json::Bool(false)),
        ] {
            if self.take(word) {
                return Some(value);
            }
        }
        if self.rest.starts_with('"') {
            return self.text().map(Json::Text);
        }
        self.number()
    }

    fn number(&mut self) -> Option<Json> {
        let is_part = |c: char| c.is_ascii_digit() || matches!(c, '-' | '+' | '.' | 'e' | 'E');
        let end = self.rest.find(|c| !is_part(c)).unwrap_or(self.rest.len());
        let (number, rest) = self.rest.split_at(end);
        let digits = number.strip_prefix('-').unwrap_or(number);
        let has_zero =
            digits.len() > 1 && digits.starts_with('0') && digits.as_bytes()[1].is_ascii_digit();
        let is_number = digits.starts_with(|c: char| c.is_ascii_digit())
            && !has_zero
            && !number.ends_with('.')
            && number.parse::<f64>().is_ok();
        self.rest = rest;
        is_number.then(|| Json::Number(number.to_owned()))
    }

    fn text(&mut self) -> Option<String> {
        let mut letters = self.rest.strip_prefix('"')?.chars();
        let mut text = String::new();
        loop {
            match letters.next()? {
                '"' => break,
                '\\' => match letters.next()? {
                    'n' => text.push('\n'),
                    'r' => text.push('\r'),
                    't' => text.push('\t'),
                    'b' => text.push('\u{8}'),
                    'f' => text.push('\u{c}'),
                    'u' => text.push(unicode(&mut letters)?),
                    c @ ('"' | '\\' | '/') => text.push(c),
                    _ => return None,
                },
                c if (c as u32) < 0x20 => return None,
                c => text.push(c),
            }
        }
        self.rest = letters.as_str();
        Some(text)
    }
}

/// `\uD83D\uDE00` is one letter.
fn unicode(letters: &mut std::str::Chars<'_>) -> Option<char> {
    let mut four = || {
        let digits: String = letters.by_ref().take(4).collect();
        u32::from_str_radix(&digits, 16)
            .ok()
            .filter(|_| digits.len() == 4 && !digits.starts_with('+'))
    };
    let first = four()?;
    if !(0xD800..0xDC00).contains(&first) {
        return char::from_u32(first);
    }
    let mut after = letters.clone();
    if (after.next(), after.next()) != (Some('\\'), Some('u')) {
        return None;
    }
    *letters = after;
    let digits: String = letters.by_ref().take(4).collect();
    let second = u32::from_str_radix(&digits, 16).ok()?.checked_sub(0xDC00)?;
    char::from_u32(0x1_0000 + ((first - 0xD800) << 10) + second).filter(|_| second < 0x400)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_is_printed_as_mysql_prints_it() {
        let print = |text: &str| Json::parse(text).map(|json| json.to_string());
        assert_eq!(
            print(r#" {"bb":1.50,"a":[true,null,"x\u00e9\ud83d\ude00\n"],"c":{}} "#).as_deref(),
            Some(r#"{"a": [true, null, "xé😀\n"], "c": {}, "bb": 1.50}"#)
        );
        for text in [
            "",
            "{",
            "[1,]",
            "{'a':1}",
            "01",
            "[1] 2",
            "\"a",
            "nul",
            "{\"a\" 1}",
        ] {
            assert_eq!(print(text), None, "{text}");
        }
        assert_eq!(print(&"[".repeat(200)), None);
    }

    #[test]
    fn a_path_leads_through_keys_and_places() {
        let json = Json::parse(r#"{"a": [1, {"b c": 2}, 3]}"#).unwrap();
        let find = |path: &str| {
            let found = json.find(&parse_path(path).unwrap());
            found
                .iter()
                .map(|value| value.to_string())
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(find("$.a[1].\"b c\""), "2");
        assert_eq!(find("$.a[last]"), "3");
        assert_eq!(find("$.a[*]"), r#"1 {"b c": 2} 3"#);
        assert_eq!(find("$.none"), "");
        assert_eq!(parse_path("a.b"), None);
    }
}
