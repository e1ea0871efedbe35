//! Turns the bytes of a file into text: by its byte order mark, or else by the named encoding, or else as UTF-8.

use std::io::{self, Read};

use encoding_rs::{Encoding, UTF_8};

/// A text cannot be read from this line on, for this reason.
pub type Unreadable = (usize, String);

/// Returns the text without its mark.
pub fn decode(bytes: &[u8], named: Option<&'static Encoding>) -> Result<String, Unreadable> {
    let (encoding, mark) = Encoding::for_bom(bytes).unwrap_or((named.unwrap_or(UTF_8), 0));
    let bytes = &bytes[mark..];
    let Some(text) = encoding.decode_without_bom_handling_and_without_replacement(bytes) else {
        let valid = if encoding == UTF_8 {
            Encoding::utf8_valid_up_to(bytes)
        } else {
            0
        };
        let line = bytes[..valid].split(|byte| *byte == b'\n').count();
        return Err((line, format!("the text is not {}", encoding.name())));
    };
    // UTF-16 without a mark, and UTF-32, can pass for valid text. Their first line, with its end, has a zero byte.
    let head = text
        .find('\n')
        .map_or(text.len(), |at| text.len().min(at + 2));
    match text.as_bytes()[..head].contains(&0) && (named.is_none() || mark > 0) {
        true => Err((
            1,
            "the text has a zero byte, as UTF-32 and unmarked UTF-16 have".to_owned(),
        )),
        false => Ok(text.into_owned()),
    }
}

/// Reads a file for which no encoding can be named, such as a configuration or a key.
pub fn read(mut from: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    from.read_to_end(&mut bytes)?;
    decode(&bytes, None).map_err(|(line, why)| {
        let why = format!("line {line}: {why}; save it as UTF-8");
        io::Error::new(io::ErrorKind::InvalidData, why)
    })
}

/// Returns a file of PEM blocks for its parser, which ignores what stands between them.
///
/// `cat` leaves one byte order mark for each file of a chain, and the parser would skip the block behind it. The suite
/// `e2e/clients/operating` has such a chain.
pub fn pem(bytes: &[u8]) -> Vec<u8> {
    UTF_8.decode(bytes).0.replace('\u{feff}', "").into_bytes()
}

#[cfg(test)]
mod tests {
    use encoding_rs::{UTF_16BE, WINDOWS_1252};

    use super::*;

    const TEXT: &str = "id,name\r\n1,Zürich\r\n";

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_mark_or_a_name_says_how_a_text_was_saved() {
        let marked = format!("\u{feff}{TEXT}");
        for (bytes, named) in [
            (TEXT.into(), None),
            (marked.clone().into(), None),
            (utf_16(&marked, u16::to_le_bytes), None),
            (utf_16(&marked, u16::to_be_bytes), None),
            (utf_16(TEXT, u16::to_be_bytes), Some(UTF_16BE)),
            (WINDOWS_1252.encode(TEXT).0.into_owned(), Some(WINDOWS_1252)),
            (marked.into(), Some(WINDOWS_1252)),
        ] {
            assert_eq!(decode(&bytes, named).as_deref(), Ok(TEXT), "{named:?}");
        }
    }

    #[test]
    fn a_text_in_an_encoding_that_nothing_names_is_refused() {
        for (bytes, line, says) in [
            (b"a\nZ\xfcrich".to_vec(), 2, "not UTF-8"),
            (
                utf_16("id,name\n1,Bern\n", u16::to_le_bytes),
                1,
                "zero byte",
            ),
            (
                utf_16("id,name\n1,Bern\n", u16::to_be_bytes),
                1,
                "zero byte",
            ),
            (utf_16("имя\nдом\n", u16::to_le_bytes), 1, "zero byte"),
            (b"\xff\xfe\0\0a\0\0\0".to_vec(), 1, "zero byte"),
            (b"\xff\xfea\0b".to_vec(), 1, "not UTF-16LE"),
        ] {
            let (found, what) = decode(&bytes, None).expect_err(says);
            assert!(found == line && what.contains(says), "{found}: {what}");
        }
        assert_eq!(decode(b"a\nb\0", None).as_deref(), Ok("a\nb\0"));
    }
}
