//! The characters beyond ASCII of the character sets other than Unicode.
//!
//! `code_pages.txt` has a paragraph for each, as MariaDB 10.11 answers `HEX(CONVERT(c USING name))` for every character.
//! It begins with the name and the label of a similar WHATWG encoding, or `-`. Ranges of codes follow: `A1-DF=FF61` stands
//! for consecutive characters, and a range without `=` for those of that encoding.

use std::collections::HashMap;
use std::sync::{LazyLock, OnceLock};

use encoding_rs::Encoding;

/// The most bytes of a character.
const WIDTH_MAX: usize = 3;

#[derive(Default)]
pub(crate) struct CodePage {
    codes: HashMap<char, u32>,
    characters: HashMap<u32, char>,
    /// Then user-defined characters, and second codes of a character, are not listed.
    is_multibyte: bool,
}

impl CodePage {
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        static ALL: LazyLock<HashMap<&str, (&str, OnceLock<CodePage>)>> = LazyLock::new(|| {
            let all = include_str!("code_pages.txt").split("\n\n");
            let all = all.filter_map(|paragraph| paragraph.split_once(' '));
            all.map(|(name, rest)| (name, (rest, OnceLock::new())))
                .collect()
        });
        let (listed, page) = ALL.get(name)?;
        Some(page.get_or_init(|| Self::read(listed)))
    }

    fn read(listed: &str) -> Self {
        let mut words = listed.split_whitespace();
        let similar = words
            .next()
            .and_then(|label| Encoding::for_label(label.as_bytes()));
        let mut page = Self {
            is_multibyte: similar.is_some(),
            ..Self::default()
        };
        let number = |digits| u32::from_str_radix(digits, 16).ok();
        for word in words {
            let (range, start) = word.split_once('=').unwrap_or((word, ""));
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let [first, last] = [first, last].map(|code| number(code).unwrap_or(0));
            for code in first..=last {
                let found = match number(start) {
                    Some(start) => char::from_u32(start + code - first),
                    None => similar.and_then(|similar| character_in(similar, code)),
                };
                if let Some(character) = found.filter(|it| page.knows(*it)) {
                    page.codes.insert(character, code);
                    page.characters.entry(code).or_insert(character);
                }
            }
        }
        page
    }

    /// True if [`Self::has`] can tell.
    pub(crate) fn knows(&self, character: char) -> bool {
        !self.is_multibyte || !('\u{E000}'..'\u{F900}').contains(&character)
    }

    pub(crate) fn has(&self, character: char) -> bool {
        character.is_ascii() || self.codes.contains_key(&character)
    }

    /// For a text of characters that it has.
    pub(crate) fn encode(&self, text: &str) -> Vec<u8> {
        let code = |c| self.codes.get(&c).copied().unwrap_or(u32::from(c));
        text.chars().map(code).flat_map(bytes_of).collect()
    }

    /// `None` for bytes that may be a character which is not listed.
    pub(crate) fn decode(&self, mut bytes: &[u8]) -> Option<String> {
        let mut text = String::with_capacity(bytes.len());
        while let Some(&first) = bytes.first() {
            let of_width = |width| {
                let code = bytes
                    .get(..width)?
                    .iter()
                    .fold(0, |code, byte| code << 8 | u32::from(*byte));
                Some((*self.characters.get(&code)?, width))
            };
            let (character, width) = match first.is_ascii() {
                true => (first.into(), 1),
                false => (1..=WIDTH_MAX)
                    .find_map(of_width)
                    .or((!self.is_multibyte).then_some(('?', 1)))?,
            };
            text.push(character);
            bytes = &bytes[width..];
        }
        Some(text)
    }
}

fn bytes_of(code: u32) -> impl Iterator<Item = u8> {
    code.to_be_bytes()
        .into_iter()
        .skip((code | 1).leading_zeros() as usize / 8)
}

fn character_in(encoding: &'static Encoding, code: u32) -> Option<char> {
    let bytes = Vec::from_iter(bytes_of(code));
    encoding
        .decode_without_bom_handling_and_without_replacement(&bytes)?
        .parse()
        .ok()
}
