//! Porter's stemming algorithm (1980), with its author's later rules for `-bli` and `-logi`.
//!
//! As in SQLite, a suffix counts only if something precedes it, and every byte but a vowel is a consonant.

/// Longer words are left as they are.
pub(super) const WORD_BYTES_MAX: usize = 64;
const WORD_BYTES_MIN: usize = 3;

/// Suffixes and their replacements. Only the first suffix that fits is considered.
type Rules = [(&'static str, &'static str)];

const PLURALS: &Rules = &[("sses", "ss"), ("ies", "i"), ("ss", "ss"), ("s", "")];
const RESTORED: &Rules = &[("at", "ate"), ("bl", "ble"), ("iz", "ize")];
#[rustfmt::skip]
const STEP_2: &Rules = &[
    ("ational", "ate"), ("tional", "tion"), ("enci", "ence"), ("anci", "ance"), ("izer", "ize"),
    ("logi", "log"), ("bli", "ble"), ("alli", "al"), ("entli", "ent"), ("eli", "e"),
    ("ousli", "ous"), ("ization", "ize"), ("ation", "ate"), ("ator", "ate"), ("alism", "al"),
    ("iveness", "ive"), ("fulness", "ful"), ("ousness", "ous"), ("aliti", "al"), ("iviti", "ive"),
    ("biliti", "ble"),
];
#[rustfmt::skip]
const STEP_3: &Rules = &[
    ("icate", "ic"), ("ative", ""), ("alize", "al"), ("iciti", "ic"), ("ical", "ic"), ("ful", ""),
    ("ness", ""),
];
#[rustfmt::skip]
const STEP_4: &Rules = &[
    ("al", ""), ("ance", ""), ("ence", ""), ("er", ""), ("ic", ""), ("able", ""), ("ible", ""),
    ("ant", ""), ("ement", ""), ("ment", ""), ("ent", ""), ("ou", ""), ("ism", ""), ("ate", ""),
    ("iti", ""), ("ous", ""), ("ive", ""), ("ize", ""),
];

/// Reduces a word to its stem.
pub(super) fn stem(word: &mut Vec<u8>) {
    if word.len() < WORD_BYTES_MIN {
        return;
    }
    replace(word, PLURALS, |_| true);
    remove_participle(word);
    replace(word, &[("y", "i")], has_vowel);
    replace(word, STEP_2, |stem| measure(stem) > 0);
    replace(word, STEP_3, |stem| measure(stem) > 0);
    if !replace(word, STEP_4, |stem| measure(stem) > 1) {
        replace(word, &[("ion", "")], |stem| {
            matches!(stem, [.., b's' | b't']) && measure(stem) > 1
        });
    }
    replace(word, &[("e", "")], |stem| match measure(stem) {
        0 => false,
        1 => !ends_in_short_syllable(stem),
        _ => true,
    });
    replace(word, &[("l", "")], |stem| {
        stem.ends_with(b"l") && measure(stem) > 1
    });
}

fn remove_participle(word: &mut Vec<u8>) {
    if word.len() > 3 && word.ends_with(b"eed") {
        replace(word, &[("eed", "ee")], |stem| measure(stem) > 0);
        return;
    }
    if !replace(word, &[("ed", ""), ("ing", "")], has_vowel) || replace(word, RESTORED, |_| true) {
        return;
    }
    if matches!(word[..], [.., a, b] if a == b && !b"aeioulsz".contains(&b)) {
        word.pop();
    } else if measure(word) == 1 && ends_in_short_syllable(word) {
        word.push(b'e');
    }
}

/// Applies the first rule whose suffix fits, if the rest of the word meets the condition.
fn replace(word: &mut Vec<u8>, rules: &Rules, condition: impl Fn(&[u8]) -> bool) -> bool {
    let fits = |suffix: &[u8]| {
        word.last() == suffix.last() && word.len() > suffix.len() && word.ends_with(suffix)
    };
    let Some((suffix, replacement)) = rules.iter().find(|(suffix, _)| fits(suffix.as_bytes()))
    else {
        return false;
    };
    let stem = word.len() - suffix.len();
    let applies = condition(&word[..stem]);
    if applies {
        word.truncate(stem);
        word.extend_from_slice(replacement.as_bytes());
    }
    applies
}

/// For each letter, whether it is a vowel. `y` is one after a consonant.
fn vowels(word: &[u8]) -> impl Iterator<Item = bool> {
    word.iter().scan(true, |vowel, letter| {
        *vowel = matches!(letter, b'a' | b'e' | b'i' | b'o' | b'u') || (*letter == b'y' && !*vowel);
        Some(*vowel)
    })
}

fn has_vowel(word: &[u8]) -> bool {
    vowels(word).any(|vowel| vowel)
}

/// How often a consonant follows a vowel.
fn measure(word: &[u8]) -> usize {
    let mut previous = false;
    vowels(word)
        .filter(|&vowel| std::mem::replace(&mut previous, vowel) && !vowel)
        .count()
}

/// Consonant, vowel, and a consonant other than `w`, `x` and `y`.
fn ends_in_short_syllable(word: &[u8]) -> bool {
    !matches!(word, [.., b'w' | b'x' | b'y'])
        && vowels(word)
            .skip(word.len().saturating_sub(3))
            .eq([false, true, false])
}
