//! The weights of ASCII text, without a call of ICU for each text.

use std::sync::{LazyLock, OnceLock};

use super::{LANGUAGES, uca_key};

/// The key of an ASCII text under the root collation without accents, where no character changes the weight of another.
pub(super) fn root_key(text: &str) -> Vec<u8> {
    static KEYS: LazyLock<[Vec<u8>; 128]> = LazyLock::new(|| {
        std::array::from_fn(|code| uca_key(0, false, &char::from(code as u8).to_string()))
    });
    let (keys, mut key) = (&*KEYS, Vec::with_capacity(text.len() + text.len() / 4 + 4));
    for byte in text.bytes() {
        for weight in &keys[usize::from(byte & 0x7F)] {
            key.push(*weight);
        }
    }
    key
}

/// True for a language in which the case of ASCII letters can count: Turkish `I`, or Danish `aA`, which is no `å`.
pub(super) fn can_count_case(language: u8) -> bool {
    static KNOWN: [OnceLock<bool>; LANGUAGES.len()] = [const { OnceLock::new() }; LANGUAGES.len()];
    *KNOWN[usize::from(language)].get_or_init(|| {
        let letters = || ('a'..='z').chain('A'..='Z');
        let pairs = letters().flat_map(|a| letters().flat_map(move |b| [a, b, ' ']));
        let pairs = String::from_iter(pairs);
        uca_key(language, false, &pairs) != uca_key(language, false, &pairs.to_ascii_lowercase())
    })
}

#[cfg(test)]
mod tests {
    use super::super::Collation;
    use super::*;

    #[test]
    fn the_table_gives_the_keys_of_icu() {
        let all = || '\0'..='\x7F';
        let pairs = all().flat_map(|a| all().map(move |b| format!("{a}{b}")));
        let mut seed = 1_u32;
        let mut next = || {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            char::from((seed >> 25) as u8)
        };
        let longer = (0..1_000).map(|at| String::from_iter((0..at % 100).map(|_| next())));
        let runs = all().flat_map(|c| [1, 300].map(|times| c.to_string().repeat(times)));
        let padded = Collation::named("utf8mb4_unicode_ci");
        for text in runs.chain(pairs).chain(longer) {
            let trimmed = text.trim_end_matches(' ');
            assert_eq!(
                Collation::DEFAULT.key(&text),
                uca_key(0, false, &text),
                "{text:?}"
            );
            assert_eq!(padded.key(&text), uca_key(0, false, trimmed), "{text:?}");
        }
    }
}
