//! Capital and small letters, as Unicode 17 pairs them.
//!
//! Generated columns and keys store the results of UPPER and LOWER, so these must not follow the compiler's version of Unicode.

/// Returns true if a later version of Unicode has given the letter another case.
fn is_paired_later(letter: char) -> bool {
    matches!(
        letter,
        '\u{277}'
            | '\u{27c}'
            | '\u{a7dd}'
            | '\u{a7e2}'
            | '\u{ab4b}'
            | '\u{ab4c}'
            | '\u{ab6c}'
            | '\u{ab6d}'
            | '\u{1df40}'..='\u{1df95}'
    )
}

/// The result is always one character, so `ß` stays.
pub(crate) fn capital(letter: char) -> char {
    let mut all = letter.to_uppercase();
    match (all.next(), all.next(), letter) {
        (Some(only), None, _) if !is_paired_later(letter) => only,
        (.., 'ᾀ'..='ᾯ') => char::from_u32(u32::from(letter) | 8).unwrap_or(letter),
        (.., 'ᾳ' | 'ῃ' | 'ῳ') => char::from_u32(u32::from(letter) + 9).unwrap_or(letter),
        _ => letter,
    }
}

/// The result is always one character, so `İ` loses its dot.
pub(crate) fn small(letter: char) -> char {
    match letter.to_lowercase().next() {
        Some(first) if !is_paired_later(letter) => first,
        _ => letter,
    }
}

/// Returns a text in small letters, by Unicode's full rules.
pub(crate) fn lowercase(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut lowered = String::with_capacity(text.len());
    for piece in text.split_inclusive(is_paired_later) {
        let (paired, later) = piece.split_at(piece.trim_end_matches(is_paired_later).len());
        lowered.extend([&paired.to_lowercase(), later]);
    }
    lowered
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If this fails with a newer compiler, add the letters that it has paired to `is_paired_later`.
    #[test]
    fn every_letter_has_the_cases_that_release_0_5_0_stored() {
        let mut digest = 0_u64;
        for letter in '\0'..=char::MAX {
            let whole = lowercase(letter.encode_utf8(&mut [0; 4]));
            for it in [capital(letter), small(letter)]
                .into_iter()
                .chain(whole.chars())
            {
                digest = digest.wrapping_mul(1_000_003).wrapping_add(it.into());
            }
        }
        assert_eq!(digest, 0xc281_7c71_a08f_261d);
        assert_eq!(lowercase("É\u{a7dd}\u{a7e2}ΟΣ"), "é\u{a7dd}\u{a7e2}ος");
    }
}
