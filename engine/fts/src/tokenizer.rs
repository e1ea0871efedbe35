//! FTS5's four tokenizers.
//!
//! A row is removed from the index by tokenizing it again. Any difference from SQLite would therefore leave
//! entries behind in an imported index, so even invalid UTF-8 is treated as SQLite treats it.

mod porter;
mod tables;
mod unicode;

use std::collections::BTreeSet;
use std::ops::Range;

use crate::error::{Error, Result, invalid};
use unicode::{Categories, Diacritics};

/// Longer tokens are cut, in documents and in queries.
const TOKEN_BYTES_MAX: usize = 32_768;
/// `porter` wraps another tokenizer, which may be `porter` again.
const STEMMERS_MAX: usize = 8;

/// Receives a token and the bytes of the text that it came from.
type Each<'a> = &'a mut dyn FnMut(&[u8], Range<usize>);

/// Splits text into terms.
#[derive(Clone, Debug)]
pub struct Tokenizer {
    base: Base,
    /// How often the Porter stemmer is applied.
    stemmers: usize,
}

#[derive(Clone, Debug)]
enum Base {
    /// Which ASCII characters belong to tokens. All other bytes do.
    Ascii([bool; 128]),
    Unicode(Unicode61),
    /// How characters are folded, if they are.
    Trigram(Option<Diacritics>),
}

#[derive(Clone, Debug)]
struct Unicode61 {
    ascii: [bool; 128],
    categories: Categories,
    /// Characters beyond ASCII for which the opposite of their category holds.
    exceptions: BTreeSet<u32>,
    diacritics: Diacritics,
}

impl Tokenizer {
    /// Reads the words of the option `tokenize`: a name, then pairs of option and value.
    pub fn parse(words: &[impl AsRef<str>]) -> Result<Self> {
        let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
        let stemmers = (words.iter())
            .take_while(|word| word.eq_ignore_ascii_case("porter"))
            .count();
        if stemmers > STEMMERS_MAX {
            return Err(Error::Limit(format!(
                "porter may be nested at most {STEMMERS_MAX} times"
            )));
        }
        let (name, options) = words[stemmers..]
            .split_first()
            .unwrap_or((&"unicode61", &[]));
        let build = match name.to_ascii_lowercase().as_str() {
            "ascii" => ascii_options,
            "unicode61" => unicode_options,
            "trigram" => trigram_options,
            _ => {
                return Err(invalid(format!(
                    "no such tokenizer: {name} (available: unicode61, ascii, porter, trigram)"
                )));
            }
        };
        let (pairs, odd) = options.as_chunks::<2>();
        let pairs: Vec<_> = pairs
            .iter()
            .map(|[key, value]| (key.to_ascii_lowercase(), *value))
            .collect();
        let base = build(&pairs).filter(|_| odd.is_empty()).ok_or_else(|| {
            invalid(format!(
                "error in tokenizer constructor: {name} does not take \"{}\"",
                options.join(" ")
            ))
        })?;
        Ok(Self { base, stemmers })
    }

    /// Calls `each` with every token in order, and with the bytes of `text` that it came from.
    pub fn tokenize(&self, text: &[u8], each: &mut dyn FnMut(&[u8], Range<usize>)) {
        let mut stem = Vec::new();
        let finish = |token: &[u8], source| {
            if self.stemmers == 0 || token.len() > porter::WORD_BYTES_MAX {
                return each(&token[..token.len().min(TOKEN_BYTES_MAX)], source);
            }
            token.clone_into(&mut stem);
            (0..self.stemmers).for_each(|_| porter::stem(&mut stem));
            each(&stem, source);
        };
        self.base.tokenize(text, &mut { finish });
    }

    /// The number of tokens in a text.
    pub(crate) fn count(&self, text: &[u8]) -> i64 {
        let mut count = 0;
        self.base.tokenize(text, &mut |_, _| count += 1);
        count
    }
}

impl Base {
    fn tokenize(&self, text: &[u8], each: Each) {
        match self {
            Base::Ascii(members) => ascii_tokens(members, text, each),
            Base::Unicode(unicode) => unicode.tokenize(text, each),
            Base::Trigram(folding) => trigrams(*folding, text, each),
        }
    }
}

impl Unicode61 {
    fn is_member(&self, code: u32) -> bool {
        self.categories.contains(code) != self.exceptions.contains(&code)
    }

    fn tokenize(&self, text: &[u8], each: Each) {
        let mut token = Vec::new();
        let mut start = None;
        let mut at = 0;
        while let Some(&byte) = text.get(at) {
            let here = at;
            let belongs = if byte.is_ascii() {
                at += 1;
                let belongs = self.ascii[usize::from(byte)];
                if belongs {
                    token.push(byte.to_ascii_lowercase());
                }
                belongs
            } else {
                let code = unicode::read(text, &mut at);
                let belongs = self.is_member(code) || (start.is_some() && unicode::is_mark(code));
                if belongs && let Some(folded) = unicode::fold(code, self.diacritics) {
                    unicode::write(folded, &mut token);
                }
                belongs
            };
            if belongs {
                start.get_or_insert(here);
            } else if let Some(start) = start.take() {
                each(&token, start..here);
                token.clear();
            }
        }
        if let Some(start) = start {
            each(&token, start..text.len());
        }
    }
}

fn ascii_tokens(members: &[bool; 128], text: &[u8], each: Each) {
    let mut token = Vec::new();
    let mut start = 0;
    for word in text.split(|&byte| byte.is_ascii() && !members[usize::from(byte)]) {
        if !word.is_empty() {
            word.clone_into(&mut token);
            token.make_ascii_lowercase();
            each(&token, start..start + word.len());
        }
        start += word.len() + 1;
    }
}

fn trigrams(folding: Option<Diacritics>, text: &[u8], each: Each) {
    let mut at = 0;
    let mut characters = std::iter::from_fn(|| {
        while at < text.len() {
            let start = at;
            let code = unicode::read(text, &mut at);
            let folded = folding.map_or(Some(code), |diacritics| unicode::fold(code, diacritics));
            if let Some(code @ 1..) = folded {
                return Some((start, code));
            }
        }
        None
    });
    let (Some(mut first), Some(mut second), mut third) =
        (characters.next(), characters.next(), characters.next())
    else {
        return;
    };
    let mut token = Vec::new();
    while let Some(last) = third {
        third = characters.next();
        token.clear();
        [first, second, last]
            .iter()
            .for_each(|(_, code)| unicode::write(*code, &mut token));
        // Dropped marks count towards the character before them.
        each(
            &token,
            first.0..third.map_or(text.len(), |(start, _)| start),
        );
        (first, second) = (second, last);
    }
}

fn ascii_options(options: &[(String, &str)]) -> Option<Base> {
    let mut members = std::array::from_fn(|byte| (byte as u8).is_ascii_alphanumeric());
    for (key, value) in options {
        let belongs = membership(key)?;
        for byte in value.bytes().filter(u8::is_ascii) {
            members[usize::from(byte)] = belongs;
        }
    }
    Some(Base::Ascii(members))
}

fn unicode_options(options: &[(String, &str)]) -> Option<Base> {
    let chosen = options.iter().rfind(|(key, _)| key == "categories");
    let categories = Categories::parse(chosen.map_or("L* N* Co", |(_, value)| value))?;
    let mut tokenizer = Unicode61 {
        ascii: std::array::from_fn(|code| code != 0 && categories.contains(code as u32)),
        categories,
        exceptions: BTreeSet::new(),
        diacritics: Diacritics::RemoveSingle,
    };
    for (key, value) in options {
        match key.as_str() {
            "categories" => {}
            "remove_diacritics" => tokenizer.diacritics = Diacritics::parse(value)?,
            _ => {
                let belongs = membership(key)?;
                for code in value.chars().map(u32::from) {
                    if let Some(member) = tokenizer.ascii.get_mut(code as usize) {
                        *member = belongs;
                    } else if categories.contains(code) != belongs && !unicode::is_mark(code) {
                        tokenizer.exceptions.insert(code);
                    }
                }
            }
        }
    }
    Some(Base::Unicode(tokenizer))
}

fn trigram_options(options: &[(String, &str)]) -> Option<Base> {
    let (mut case_sensitive, mut diacritics) = (false, Diacritics::Keep);
    for (key, value) in options {
        match (key.as_str(), *value) {
            ("case_sensitive", "0" | "1") => case_sensitive = *value == "1",
            ("remove_diacritics", "0") => diacritics = Diacritics::Keep,
            ("remove_diacritics", "1" | "2") => diacritics = Diacritics::RemoveAll,
            _ => return None,
        }
    }
    match (case_sensitive, diacritics) {
        (false, _) => Some(Base::Trigram(Some(diacritics))),
        (true, Diacritics::Keep) => Some(Base::Trigram(None)),
        (true, _) => None,
    }
}

fn membership(option: &str) -> Option<bool> {
    match option {
        "tokenchars" => Some(true),
        "separators" => Some(false),
        _ => None,
    }
}
