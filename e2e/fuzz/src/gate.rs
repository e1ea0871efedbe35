//! The statement gate: any text is judged, and what passes keeps its promises.

use std::sync::OnceLock;

use tidegate_engine::preflight::check_script;
use tidegate_engine::statement_gate::{
    Inspected, Limits, SchemaFacts, SessionValues, bind_session_values, inspect, split,
};

/// Words behind which a table's name stands.
const BEFORE_A_TABLE: [&str; 5] = ["FROM", "JOIN", "INTO", "UPDATE", "TABLE"];
/// How the names of internal tables begin.
const INTERNAL: [&str; 3] = ["_tidegate_", "turso_cdc", "__turso_"];

/// Judges a text in every way in which a text from outside is judged.
pub fn run(data: &[u8]) {
    let Ok(sql) = std::str::from_utf8(data) else {
        return;
    };
    let limits = Limits::default();
    if let Ok(inspected) = inspect(sql, facts(), &limits) {
        passes_again(sql, &inspected, &limits);
        names_no_internal_table(sql);
    }
    if let Ok(pieces) = split(sql, &limits) {
        for piece in pieces {
            let again = split(&piece, &limits).expect("a piece is a script");
            assert_eq!(again, [piece], "a piece of {sql:?} is split further");
        }
    }
    check_script(sql).ok();
    SchemaFacts::from_texts([("x".to_owned(), sql.to_owned())]);
}

/// What passed once passes again in the words that it was given, as the same kind of thing,
/// with the session's values put in too.
///
/// It may be refused only for an internal name that the gate itself has put in. A node sends on the text that it was given.
fn passes_again(sql: &str, first: &Inspected, limits: &Limits) {
    let again = match inspect(&first.sql, facts(), limits) {
        Ok(again) => again,
        Err(error) if has_added_name(&error.to_string(), sql) => return,
        Err(error) => panic!("{sql:?} became {:?}: {error:?}", first.sql),
    };
    assert_eq!(
        std::mem::discriminant(&first.kind),
        std::mem::discriminant(&again.kind),
        "{sql:?} became {:?}",
        first.sql
    );
    if first.uses_session_values {
        let bound = bind_session_values(&first.sql, &SessionValues::default());
        let bound = bound.unwrap_or_else(|error| panic!("{sql:?}: {error}"));
        assert!(
            inspect(&bound, facts(), limits).is_ok(),
            "{sql:?} became {bound:?}"
        );
    }
}

/// Returns whether a message has an internal name that the client's text lacks.
fn has_added_name(message: &str, sql: &str) -> bool {
    let mut names = message.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    names.any(|name| name.starts_with("_tidegate_") && !sql.contains(name))
}

/// Looks at words, not at the parser's tree, so that it errs in other places than the gate.
fn names_no_internal_table(sql: &str) {
    let words = words(sql);
    for (at, pair) in words.windows(2).enumerate() {
        let [Word::Bare(before), name] = pair else {
            continue;
        };
        let is_operator = at > 0 && words[at - 1].is("DISTINCT");
        let expects_table = BEFORE_A_TABLE
            .iter()
            .any(|w| before.eq_ignore_ascii_case(w));
        if expects_table && !is_operator {
            let name = name.name().to_ascii_lowercase();
            let internal = INTERNAL.iter().any(|prefix| name.starts_with(prefix));
            assert!(!internal, "{sql:?} passed and names {name}");
        }
    }
}

/// A piece of a text: a word, a quoted name, or one other character.
#[derive(Debug, PartialEq)]
enum Word {
    Bare(String),
    Quoted(String),
    Other(char),
}

impl Word {
    fn name(&self) -> &str {
        match self {
            Self::Bare(name) | Self::Quoted(name) => name,
            Self::Other(_) => "",
        }
    }

    fn is(&self, word: &str) -> bool {
        matches!(self, Self::Bare(bare) if bare.eq_ignore_ascii_case(word))
    }
}

fn words(sql: &str) -> Vec<Word> {
    let mut words = Vec::new();
    let mut chars = sql.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '-' if chars.peek() == Some(&'-') => {
                chars.by_ref().find(|c| *c == '\n');
            }
            '/' if chars.peek() == Some(&'*') => {
                chars.next();
                skip_comment(&mut chars);
            }
            '\'' | '"' | '`' => words.push(Word::Quoted(quoted(&mut chars, c))),
            '[' => words.push(Word::Quoted(
                chars.by_ref().take_while(|c| *c != ']').collect(),
            )),
            c if is_word(c) => {
                let mut word = c.to_string();
                while let Some(next) = chars.next_if(|c| is_word(*c)) {
                    word.push(next);
                }
                words.push(Word::Bare(word));
            }
            c if c.is_ascii_whitespace() => {}
            c => words.push(Word::Other(c)),
        }
    }
    words
}

fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '$' | '@' | ':' | '#' | '?') || !c.is_ascii()
}

fn skip_comment(chars: &mut std::iter::Peekable<std::str::Chars<'_>>) {
    let mut before = ' ';
    for c in chars.by_ref() {
        if (before, c) == ('*', '/') {
            return;
        }
        before = c;
    }
}

/// Up to the closing quote; a doubled one stands for itself.
fn quoted(chars: &mut std::iter::Peekable<std::str::Chars<'_>>, quote: char) -> String {
    let mut text = String::new();
    while let Some(c) = chars.next() {
        if c == quote && chars.next_if_eq(&quote).is_none() {
            break;
        }
        text.push(c);
    }
    text
}

fn facts() -> &'static SchemaFacts {
    static FACTS: OnceLock<SchemaFacts> = OnceLock::new();
    FACTS.get_or_init(|| {
        let schema = [
            "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE, c REFERENCES u ON DELETE CASCADE)",
            "CREATE TABLE u(id INTEGER PRIMARY KEY)",
            "CREATE VIEW v AS SELECT a, b FROM t",
            "CREATE TRIGGER r AFTER INSERT ON u BEGIN UPDATE t SET b = changes(); END",
        ];
        SchemaFacts::from_texts(schema.map(|sql| (sql.to_owned(), sql.to_owned())))
    })
}
