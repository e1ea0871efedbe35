//! The tokenizers, against the terms that SQLite indexes.

use tidegate_testing::sizes::{first_seed, sized};

use super::generate::Random;
use super::table::{Table, bytes};

fn assert_same_tokens(tokenizer: &str, text: &[u8]) {
    let table = Table::create(&["a", "content=''", &format!("tokenize=\"{tokenizer}\"")]);
    table
        .db
        .execute_batch("CREATE VIRTUAL TABLE v USING fts5vocab(f, instance)")
        .unwrap();
    table
        .db
        .execute("INSERT INTO f VALUES (CAST(? AS TEXT))", [text])
        .unwrap();
    let mut statement = table
        .db
        .prepare("SELECT term FROM v ORDER BY offset")
        .unwrap();
    let mut expected = statement
        .query_map([], |row| Ok(bytes(row.get_ref(0)?)))
        .unwrap()
        .map(Result::unwrap);
    let mut count = 0;
    table
        .declaration
        .tokenizer
        .tokenize(text, &mut |token, source| {
            assert_eq!(
                Some(token),
                expected.next().as_deref(),
                "{tokenizer}: {}",
                text[source].escape_ascii()
            );
            count += 1;
        });
    assert_eq!(expected.next(), None, "{tokenizer}");
    assert!(count > 0, "{tokenizer}");
}

#[test]
fn characters_are_classified_and_folded_as_in_sqlite() {
    // The scripts with most case and diacritics, and a sample of the rest unless the size is large.
    let step = sized(101, 101, 1);
    let codes = (0..0x600)
        .chain(0x1e00..0x2200)
        .chain((0x600..0x11_0000).step_by(step));
    let text: String = codes
        .filter_map(char::from_u32)
        .map(|c| format!("{c}a{c} "))
        .collect();
    for tokenizer in [
        "unicode61",
        "unicode61 remove_diacritics 0 categories 'Lu Mn S* Nd Ll'",
        "unicode61 remove_diacritics 2 tokenchars '-_§' separators 'xé'",
        "ascii tokenchars '.' separators '0é'",
        "trigram remove_diacritics 1",
    ] {
        assert_same_tokens(tokenizer, text.as_bytes());
    }
}

#[test]
fn invalid_utf8_gives_sqlites_tokens() {
    let mut random = Random(first_seed(1));
    let pieces = b"\0  aZ\x80\x81\xa9\xbf\xc0\xc3\xcc\xe0\xed\xef\xf0\xf8\xff";
    let text: Vec<u8> = (0..20_000).map(|_| random.pick(pieces)).collect();
    for tokenizer in [
        "unicode61",
        "ascii",
        "porter",
        "trigram",
        "trigram case_sensitive 1",
    ] {
        assert_same_tokens(tokenizer, &text);
    }
}

#[test]
fn words_are_stemmed_as_in_sqlite() {
    let parts: Vec<_> = "a e i o u y y b c l l s t w x z é tr ss sses ies eed ed ing at bl iz ational tional enci \
        anci izer logi bli alli entli eli ousli ization ation ator alism iveness fulness ousness aliti iviti biliti \
        icate ative alize iciti ical ful ness al ance ence er ic able ible ant ement ment ent sion tion ion ou ism \
        ate iti ous ive ize"
        .split(' ')
        .collect();
    let mut random = Random(first_seed(2));
    let mut text = format!("{0}ing {0}sing ", "ab".repeat(30) + "c");
    for _ in 0..sized(20_000, 20_000, 1_000_000) {
        (0..random.below(5)).for_each(|_| text += random.pick(&parts[..18]));
        (0..random.below(3)).for_each(|_| text += random.pick(&parts));
        text.push(' ');
    }
    assert_same_tokens("porter ascii", text.as_bytes());
}
