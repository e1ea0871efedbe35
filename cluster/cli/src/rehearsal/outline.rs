//! Reads from the first words of a statement what it does, and to which object.

use super::script::Quotes;

const HEAD_BYTES: usize = 512;

/// The name of the object follows the first of these words.
const KINDS: [&str; 9] = [
    "TABLE",
    "VIEW",
    "TRIGGER",
    "PROCEDURE",
    "FUNCTION",
    "EVENT",
    "DATABASE",
    "SCHEMA",
    "INTO",
];

pub(super) struct Outline {
    pub verb: String,
    kind: String,
    /// The name has no quotes and no database. It is empty if the statement names no object.
    pub name: String,
    /// The database, if the name has one.
    pub database: Option<String>,
    pub reads_local_file: bool,
}

impl Outline {
    pub fn of(text: &[u8]) -> Self {
        let mut quotes = Quotes::default();
        let words: Vec<String> = text[..text.len().min(HEAD_BYTES)]
            .split(|byte| !quotes.covers(*byte) && b" \t\n(*/".contains(byte))
            .filter(|word| !matches!(word, [] | [b'!', ..] | [b'M', b'!', ..]))
            .map(|word| String::from_utf8_lossy(word).into_owned())
            .collect();
        let verb = words
            .first()
            .map(|word| word.to_uppercase())
            .unwrap_or_default();
        let mut rest = words.iter().skip_while(|word| !is_among(word, &KINDS));
        let kind = rest
            .next()
            .map(|word| word.to_uppercase())
            .unwrap_or_default();
        let name = rest.find(|word| !is_among(word, &["IF", "NOT", "EXISTS"]));
        let parts = name.into_iter().flat_map(|name| name.rsplit('.'));
        let mut parts = parts.map(|part| part.trim_matches(['`', '"']).to_owned());
        Self {
            reads_local_file: verb == "LOAD" && words.iter().any(|word| is_among(word, &["LOCAL"])),
            name: parts.next().unwrap_or_default(),
            database: parts.next(),
            verb,
            kind,
        }
    }

    pub fn creates(&self, kind: &str) -> bool {
        self.verb == "CREATE" && self.kind == kind
    }

    pub fn defines_table(&self) -> bool {
        matches!(&*self.verb, "CREATE" | "ALTER") && self.kind == "TABLE"
    }

    pub fn is_named_in(&self, message: &str) -> bool {
        let name = &self.name;
        let forms = [
            format!("'{name}'"),
            format!(".{name}'"),
            format!(".{name} "),
        ];
        !name.is_empty() && forms.iter().any(|form| message.contains(form.as_str()))
    }
}

fn is_among(word: &str, all: &[&str]) -> bool {
    all.iter().any(|it| it.eq_ignore_ascii_case(word))
}
