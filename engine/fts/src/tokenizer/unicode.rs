//! Characters as SQLite sees them: Unicode 6.1, and a lenient reading of UTF-8.

use super::tables::{CATEGORIES, FOLDS, MARKS, RUNS};

const REPLACEMENT: u32 = 0xfffd;
/// The class of code points that Unicode 6.1 does not assign. They belong to tokens.
const UNASSIGNED: usize = CATEGORIES.len();

/// The option `remove_diacritics`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Diacritics {
    Keep,
    /// Letters with more than one diacritic keep them.
    RemoveSingle,
    RemoveAll,
}

impl Diacritics {
    pub(super) fn parse(value: &str) -> Option<Self> {
        match value {
            "0" => Some(Self::Keep),
            "1" => Some(Self::RemoveSingle),
            "2" => Some(Self::RemoveAll),
            _ => None,
        }
    }
}

/// A set of general categories, one bit for each class.
#[derive(Clone, Copy, Debug)]
pub(super) struct Categories(u32);

impl Categories {
    /// Reads a list such as `L* N* Co`.
    pub(super) fn parse(list: &str) -> Option<Self> {
        let mut set = 0;
        for word in list.split_ascii_whitespace() {
            let start = word.get(..2)?.trim_end_matches('*');
            let classes = (CATEGORIES.iter().enumerate())
                .filter(|(_, name)| !start.is_empty() && name.starts_with(start))
                .fold(0, |classes, (class, _)| classes | 1 << class);
            if classes == 0 {
                return None;
            }
            set |= classes | 1 << UNASSIGNED;
        }
        Some(Self(set))
    }

    pub(super) fn contains(self, code: u32) -> bool {
        let run = RUNS.partition_point(|(first, _)| *first <= code) - 1;
        self.0 >> RUNS[run].1 & 1 == 1
    }
}

/// Whether a character is a combining mark that continues a token.
pub(super) fn is_mark(code: u32) -> bool {
    MARKS.binary_search(&code).is_ok()
}

/// The lower-case form of a character, or `None` if it is dropped.
pub(super) fn fold(code: u32, diacritics: Diacritics) -> Option<u32> {
    if code < 0x80 {
        return Some((code as u8).to_ascii_lowercase().into());
    }
    match FOLDS.binary_search_by_key(&code, |(from, _)| *from) {
        Ok(found) => Some(FOLDS[found].1[diacritics as usize]).filter(|folded| *folded != 0),
        Err(_) => Some(code),
    }
}

/// Reads the character at `at`, which must lie in the text. A leading byte takes all continuation bytes after it,
/// and a stray continuation byte stands for itself.
pub(super) fn read(text: &[u8], at: &mut usize) -> u32 {
    let lead = text[*at];
    *at += 1;
    if lead < 0xc0 {
        return lead.into();
    }
    let mut code = u32::from(lead) & (0x7f >> lead.leading_ones());
    while let Some(&byte @ 0x80..0xc0) = text.get(*at) {
        code = code << 6 | u32::from(byte & 0x3f);
        *at += 1;
    }
    match code {
        ..0x80 | 0xd800..0xe000 | 0xfffe | 0xffff => REPLACEMENT,
        _ => code,
    }
}

/// Appends a character as UTF-8, also one beyond Unicode's range.
pub(super) fn write(code: u32, out: &mut Vec<u8>) {
    let tail = |shift: u32| 0x80 | (code >> shift & 0x3f) as u8;
    match code {
        ..0x80 => out.push(code as u8),
        0x80..0x800 => out.extend([0xc0 | (code >> 6) as u8, tail(0)]),
        0x800..0x1_0000 => out.extend([0xe0 | (code >> 12) as u8, tail(6), tail(0)]),
        _ => out.extend([0xf0 | (code >> 18 & 7) as u8, tail(12), tail(6), tail(0)]),
    }
}
