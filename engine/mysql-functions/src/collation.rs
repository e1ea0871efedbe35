//! The weights of case-insensitive collations.
//!
//! Indexes store these weights. A change, here or through an update of ICU, needs another `forms::WEIGHTS`, and has
//! every node rebuild those indexes (ADR 312).

mod ascii;

use std::collections::HashMap;
use std::fmt;
use std::sync::{LazyLock, OnceLock};

use icu_collator::CollatorBorrowed;
use icu_collator::options::{CollatorOptions, Strength};
use icu_locale_core::Locale;
use tidegate_sql::forms::TEXT_PREFIX;

/// Characters that weigh the same under `general_ci`. The first of each group is the weight.
const GENERAL: &str = include_str!("collation/general.txt");
/// The same for the letters of Latin-1 under `latin1_swedish_ci`.
const SWEDISH: &str =
    "AÀÁÂÃàáâã CÇç DÐð EÈÉÊËèéêë IÌÍÎÏìíîï NÑñ OÒÓÔÕòóôõ UÙÚÛùúû YÜÝüý [Åå \\ÄÆäæ ]Öö Øø Þþ";

/// The word of a language in a mark, its locale, and the words for it in the names of MySQL's collations.
const LANGUAGES: [(&str, &str, &[&str]); 20] = [
    ("root", "und", &[]),
    ("cs", "cs", &["czech", "cs"]),
    ("da", "da", &["danish", "da", "nb", "nn"]),
    ("depb", "de-u-co-phonebk", &["german2", "de_pb"]),
    ("eo", "eo", &["esperanto", "eo"]),
    ("es", "es", &["spanish", "es", "gl"]),
    ("estrad", "es-u-co-trad", &["spanish2", "es_trad"]),
    ("et", "et", &["estonian", "et"]),
    ("hr", "hr", &["croatian", "hr", "bs", "sr_latn"]),
    ("hu", "hu", &["hungarian", "hu"]),
    ("is", "is", &["icelandic", "is"]),
    ("lt", "lt", &["lithuanian", "lt"]),
    ("lv", "lv", &["latvian", "lv"]),
    ("pl", "pl", &["polish", "pl"]),
    ("ro", "ro", &["romanian", "ro"]),
    ("sk", "sk", &["slovak", "sk"]),
    ("sl", "sl", &["slovenian", "sl"]),
    ("sv", "sv", &["swedish", "sv"]),
    ("tr", "tr", &["turkish", "tr"]),
    ("vi", "vi", &["vietnamese", "vi"]),
];

/// A mark that begins so orders by the [variant](Collation::cased_key) of the rest that counts case. No index has it.
pub const CASED: &str = "cased_";

/// Characters whose weights one [`Matcher`] remembers.
const REMEMBERED_MAX: usize = 4_096;

/// A collation that ignores case. Of two that meet, the greater one holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Collation {
    weights: Weights,
    /// PAD SPACE: trailing spaces do not count.
    pads: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Weights {
    Swedish,
    General,
    /// The Unicode Collation Algorithm, for an entry of [`LANGUAGES`].
    Uca {
        language: u8,
        counts_accents: bool,
    },
}

impl Collation {
    /// `utf8mb4_0900_ai_ci`
    pub const DEFAULT: Self = Self {
        weights: Weights::Uca {
            language: 0,
            counts_accents: false,
        },
        pads: false,
    };

    /// For the name, in lower case, of a collation of MySQL that ignores case. Where its weights are not known,
    /// accents count: a unique key then rejects nothing that MySQL accepts for differing in them.
    pub fn named(name: &str) -> Self {
        let has = |word: &str| name.split('_').any(|part| part == word);
        let (charset, rest) = match name.starts_with("uca1400") {
            true => ("utf8mb4", name),
            false => name.split_once('_').unwrap_or((name, "")),
        };
        let mut words = rest
            .split('_')
            .filter(|word| !matches!(*word, "uca1400" | "nopad" | "520" | "mysql500" | "mysql561"));
        let language = words
            .by_ref()
            .take_while(|word| !matches!(*word, "0900" | "ai" | "as" | "ci"));
        let language = Vec::from_iter(language).join("_");
        let is_unicode = charset.starts_with("utf") || charset == "ucs2";
        let known = LANGUAGES
            .iter()
            .position(|(.., words)| words.contains(&language.as_str()));
        let weights = match language.as_str() {
            "general" if is_unicode || charset == "ascii" => Weights::General,
            "german1" => Weights::General,
            "swedish" if charset == "latin1" => Weights::Swedish,
            _ => Weights::Uca {
                language: known.unwrap_or(0) as u8,
                counts_accents: has("as") || !(has("ai") || known.is_some() || has("unicode")),
            },
        };
        let pads = !has("0900") && !has("nopad");
        Self { weights, pads }
    }

    /// Reads what [`fmt::Display`] wrote.
    pub fn of_mark(mark: &str) -> Option<Self> {
        let rest = mark.strip_prefix(TEXT_PREFIX)?;
        let padded = rest.strip_suffix("_pad");
        let weights = match padded.unwrap_or(rest) {
            "general" => Weights::General,
            "swedish" => Weights::Swedish,
            other => {
                let (language, accents) = other.strip_prefix("uca_")?.split_once('_')?;
                let language = LANGUAGES.iter().position(|(word, ..)| *word == language)?;
                Weights::Uca {
                    language: language as u8,
                    counts_accents: ["ai", "as"].iter().position(|word| *word == accents)? == 1,
                }
            }
        };
        let pads = padded.is_some();
        Some(Self { weights, pads })
    }

    /// True if trailing spaces do not count.
    pub fn pads(self) -> bool {
        self.pads
    }

    /// True if it tells texts apart that NOCASE takes for equal.
    pub fn contradicts_nocase(self) -> bool {
        matches!(self.weights, Weights::Uca { language: language @ 1.., .. } if ascii::can_count_case(language))
    }

    /// True for the Unicode Collation Algorithm.
    pub(crate) fn is_uca(self) -> bool {
        matches!(self.weights, Weights::Uca { .. })
    }

    /// False for the rules of a language, in which two letters may sort as one.
    pub fn has_prefixes(self) -> bool {
        self.weights.folds_ascii()
    }

    /// Bytes with which the key of each text begins that LIKE finds for this prefix.
    pub(crate) fn prefix_key(self, prefix: &str) -> Vec<u8> {
        if !self.is_uca() {
            return self.key(prefix);
        }
        // In other scripts a character can change the weight of its neighbour. So can a middle dot, and a breve
        // behind a Cyrillic I.
        let stands_alone = |c: &char| {
            matches!(c, ' '..='\u{2FF}' | '\u{391}'..='\u{52F}' | '\u{4E00}'..='\u{9FFF}')
                && *c != '·'
        };
        let prefix = String::from_iter(prefix.chars().take_while(stands_alone));
        let primary = |text: &str| {
            let mut key = self.weights.of(text);
            key.truncate(key.iter().position(|byte| *byte <= 1).unwrap_or(key.len()));
            key
        };
        let cyrillic_i = primary("и");
        primary(prefix.trim_end_matches(|c: char| {
            let own = primary(c.encode_utf8(&mut [0; 4]));
            own.is_empty() || own == cyrillic_i || (self.pads && own == primary(" "))
        }))
    }

    /// False where [`Self::folded`] alone tells whether two words are equal.
    pub(crate) fn counts_accents(self) -> bool {
        matches!(
            self.weights,
            Weights::Uca {
                counts_accents: true,
                ..
            }
        )
    }

    /// Returns true if a word of ASCII letters is [folded](Self::folded) by making them small.
    pub(crate) fn folds_plain_letters(self) -> bool {
        self.weights.folds_ascii()
    }

    /// The weights of a word's letters, without accents, as one token of an FTS5 index. That of its beginning is the
    /// beginning of this. Plain letters stand for their own weights, so `Café` gives `cafe`.
    pub(crate) fn folded(self, word: &str) -> String {
        /// Where the characters begin that stand for the other bytes of a key.
        const OTHERS: u32 = 0x100;
        static SPELLINGS: LazyLock<Vec<char>> = LazyLock::new(|| {
            let mut all = Vec::from_iter((OTHERS..OTHERS + 256).filter_map(char::from_u32));
            for plain in ('0'..='9').chain('a'..='z') {
                if let [weight] = Collation::DEFAULT.key(&plain.to_string())[..] {
                    all[usize::from(weight)] = plain;
                }
            }
            all
        });
        let spelled = |weight: char| match weight {
            '['..=']' => char::from_u32(0xE000 + u32::from(weight)).unwrap_or(weight),
            _ => weight.to_ascii_lowercase(),
        };
        match self.weights {
            weights if weights.folds_ascii() && word.bytes().all(|b| b.is_ascii_alphabetic()) => {
                word.to_ascii_lowercase()
            }
            Weights::General => word.chars().map(general).map(spelled).collect(),
            Weights::Swedish => word.chars().map(swedish).map(spelled).collect(),
            weights => {
                let primary = weights.of(word).into_iter().take_while(|byte| *byte > 1);
                primary.map(|byte| SPELLINGS[usize::from(byte)]).collect()
            }
        }
    }

    /// Returns bytes that are ordered as the text is under the variant of this collation that counts accents and case.
    /// They end with the text, because such a column takes only the same code points for equal.
    pub(crate) fn cased_key(self, text: &str) -> Vec<u8> {
        let text = if self.pads {
            text.trim_end_matches(' ')
        } else {
            text
        };
        let mut key = Vec::with_capacity(3 * text.len() + 4);
        if let Weights::Uca { language, .. } = self.weights {
            let Ok(()) = collator(language, Strength::Tertiary).write_sort_key_to(text, &mut key);
        }
        key.push(0);
        key.extend(text.bytes());
        key
    }

    /// Bytes that are equal and ordered as the text is.
    pub fn key(self, text: &str) -> Vec<u8> {
        self.weights.of(match self.pads {
            true => text.trim_end_matches(' '),
            false => text,
        })
    }
}

/// The mark.
impl fmt::Display for Collation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pad = if self.pads { "_pad" } else { "" };
        match self.weights {
            Weights::General => write!(f, "{TEXT_PREFIX}general{pad}"),
            Weights::Swedish => write!(f, "{TEXT_PREFIX}swedish{pad}"),
            Weights::Uca {
                language,
                counts_accents,
            } => {
                let language = LANGUAGES[usize::from(language)].0;
                let accents = if counts_accents { "as" } else { "ai" };
                write!(f, "{TEXT_PREFIX}uca_{language}_{accents}{pad}")
            }
        }
    }
}

impl Weights {
    fn of(self, text: &str) -> Vec<u8> {
        match self {
            Self::General => String::from_iter(text.chars().map(general)).into_bytes(),
            Self::Swedish => String::from_iter(text.chars().map(swedish)).into_bytes(),
            Self::Uca {
                language: 0,
                counts_accents: false,
            } if text.is_ascii() => ascii::root_key(text),
            Self::Uca {
                language,
                counts_accents,
            } => uca_key(language, counts_accents, text),
        }
    }

    /// True when two ASCII characters weigh the same only if they are the cases of one letter.
    fn folds_ascii(self) -> bool {
        !matches!(self, Self::Uca { language: 1.., .. })
    }
}

/// For LIKE, which compares character by character: spells a text with the characters of a pattern that weigh the same.
pub(crate) struct Matcher {
    weights: Weights,
    /// By weight, the first character of the pattern that has it.
    wanted: HashMap<Vec<u8>, char>,
    remembered: HashMap<char, char>,
}

impl Matcher {
    /// `pieces` are the pattern without its wildcards. They are spelled anew too.
    pub(crate) fn align(collation: Collation, pieces: &mut [&mut String], text: &str) -> String {
        let weights = collation.weights;
        let folds = weights.folds_ascii() && pieces.iter().all(|piece| piece.is_ascii());
        if folds {
            pieces
                .iter_mut()
                .for_each(|piece| piece.make_ascii_lowercase());
            if text.is_ascii() {
                return text.to_ascii_lowercase();
            }
        }
        let mut matcher = Self {
            weights,
            wanted: HashMap::new(),
            remembered: HashMap::new(),
        };
        for piece in pieces {
            **piece = piece.chars().map(|c| matcher.spell(c, true)).collect();
        }
        let mut ascii = [None; 128];
        let spelled = text.chars().map(|c| match ascii.get_mut(c as usize) {
            Some(_) if folds => c.to_ascii_lowercase(),
            Some(known) => *known.get_or_insert_with(|| matcher.spell(c, false)),
            None => matcher.spell(c, false),
        });
        spelled.collect()
    }

    fn spell(&mut self, c: char, is_wanted: bool) -> char {
        if let Some(known) = self.remembered.get(&c) {
            return *known;
        }
        let key = self.weights.of(c.encode_utf8(&mut [0; 4]));
        let spelled = match is_wanted {
            _ if c.is_control() || key.is_empty() => c,
            true => *self.wanted.entry(key).or_insert(c),
            false => self.wanted.get(&key).copied().unwrap_or(c),
        };
        if self.remembered.len() < REMEMBERED_MAX {
            self.remembered.insert(c, spelled);
        }
        spelled
    }
}

fn general(c: char) -> char {
    static WEIGHTS: LazyLock<Vec<(char, char)>> = LazyLock::new(|| groups(GENERAL));
    weight_in(&WEIGHTS, c)
}

/// MySQL has no other characters in such a column. Here it holds any.
fn swedish(c: char) -> char {
    static WEIGHTS: LazyLock<Vec<(char, char)>> = LazyLock::new(|| groups(SWEDISH));
    match c {
        '\u{180}'.. => general(c),
        _ => weight_in(&WEIGHTS, c),
    }
}

fn weight_in(weights: &[(char, char)], c: char) -> char {
    if c.is_ascii() {
        return c.to_ascii_uppercase();
    }
    let found = weights.binary_search_by_key(&c, |(member, _)| *member);
    found.map_or(c, |at| weights[at].1)
}

/// Characters in order, each with its weight.
fn groups(text: &str) -> Vec<(char, char)> {
    let mut weights = Vec::new();
    for group in text.split_ascii_whitespace() {
        let mut members = group.chars();
        let weight = members.next().unwrap_or_default();
        weights.extend(members.map(|member| (member, weight)));
    }
    weights.sort_unstable();
    weights
}

fn uca_key(language: u8, counts_accents: bool, text: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(text.len() + 4);
    let strength = match counts_accents {
        true => Strength::Secondary,
        false => Strength::Primary,
    };
    let Ok(()) = collator(language, strength).write_sort_key_to(text, &mut key);
    key
}

/// The strength is one of the first three.
fn collator(language: u8, strength: Strength) -> &'static CollatorBorrowed<'static> {
    static MADE: [[OnceLock<CollatorBorrowed<'static>>; 3]; LANGUAGES.len()] =
        [const { [const { OnceLock::new() }; 3] }; LANGUAGES.len()];
    let language = usize::from(language);
    MADE[language][strength as usize].get_or_init(|| {
        let locale: Locale = LANGUAGES[language].1.parse().expect("a valid locale");
        let mut options = CollatorOptions::default();
        options.strength = Some(strength);
        CollatorBorrowed::try_new(locale.into(), options).expect("ICU's data is compiled in")
    })
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    fn digest(hasher: &mut Sha256, mark: &str, texts: impl Iterator<Item = String>) {
        let collation = Collation::of_mark(&format!("{TEXT_PREFIX}{mark}")).expect("a mark");
        for text in texts {
            let key = collation.key(&text);
            hasher.update((key.len() as u32).to_le_bytes());
            hasher.update(key);
        }
    }

    /// If this fails after an update of ICU, set `forms::WEIGHTS` to the new digest, and tell operators of the rebuild.
    #[test]
    fn the_weights_are_those_that_indexes_have_stored() {
        let assigned = Vec::from_iter(('\0'..'\u{34000}').chain('\u{E0000}'..'\u{E0200}'));
        let all = || assigned.chunks(64).map(String::from_iter);
        let latin = || {
            let letters = || ('a'..='z').chain("ACDHILNSZ\u{17E}\u{301}\u{308}".chars());
            let pairs = letters().flat_map(move |a| letters().map(move |b| format!("{a}{b}")));
            let singles = ('\0'..'\u{250}').chain('\u{1E00}'..'\u{1F00}');
            pairs.chain(singles.map(String::from))
        };
        let mut digests = Vec::new();
        for mark in ["general_pad", "swedish", "uca_root_ai", "uca_root_as_pad"] {
            let mut hasher = Sha256::new();
            digest(&mut hasher, mark, all().chain(latin()));
            digests.push(hex::encode(&hasher.finalize()[..8]));
        }
        let mut hasher = Sha256::new();
        for (language, ..) in &LANGUAGES[1..] {
            for accents in ["ai", "as"] {
                digest(&mut hasher, &format!("uca_{language}_{accents}"), latin());
            }
        }
        digests.push(hex::encode(&hasher.finalize()[..8]));
        let all = hex::encode(&Sha256::digest(digests.join(" "))[..4]);
        assert_eq!(all, tidegate_sql::forms::WEIGHTS);
    }

    #[test]
    fn plain_letters_fold_alike_beside_others() {
        let letters = String::from_iter('a'..='z');
        assert_eq!(
            Collation::DEFAULT.folded(&format!("É{letters}")),
            format!("e{letters}")
        );
    }

    #[test]
    fn each_name_has_its_mark() {
        for (name, mark) in [
            ("utf8mb4_0900_ai_ci", "uca_root_ai"),
            ("utf8mb4_0900_as_ci", "uca_root_as"),
            ("utf8mb4_unicode_520_ci", "uca_root_ai_pad"),
            ("utf8mb3_general_ci", "general_pad"),
            ("utf8mb4_general_nopad_ci", "general"),
            ("latin1_swedish_ci", "swedish_pad"),
            ("latin1_general_ci", "uca_root_as_pad"),
            ("utf8mb4_swedish_ci", "uca_sv_ai_pad"),
            ("utf8mb4_cs_0900_ai_ci", "uca_cs_ai"),
            ("utf8mb4_de_pb_0900_ai_ci", "uca_depb_ai"),
            ("uca1400_turkish_nopad_as_ci", "uca_tr_as"),
            ("utf8mb4_uca1400_ai_ci", "uca_root_ai_pad"),
        ] {
            let (collation, mark) = (Collation::named(name), format!("{TEXT_PREFIX}{mark}"));
            assert_eq!(collation.to_string(), mark, "{name}");
            assert_eq!(Collation::of_mark(&mark), Some(collation));
        }
    }
}
