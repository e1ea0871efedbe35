//! Text as people save it, for every command that reads a file or standard input.
//!
//! A byte order mark says what a text is, and so does the person with `--encoding`. Without either it
//! must be UTF-8: a code page that was guessed wrongly would store other letters without a word.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use super::Failure;

/// Beginning of a text that is searched for UTF-16.
const LOOKED_AT_BYTES: usize = 4 << 10;

/// Begins texts in UTF-32 (little-endian), and with it looks like the mark of UTF-16.
const UTF_32_MARK: &[u8] = &[0xff, 0xfe, 0, 0];

/// Reads a file, `-` for standard input. What is said of a line begins with `name`.
pub fn read(
    file: &str,
    encoding: Option<&'static Encoding>,
    name: &str,
) -> Result<String, Failure> {
    let bytes = match file {
        "-" => {
            let mut bytes = Vec::new();
            std::io::Read::read_to_end(&mut std::io::stdin(), &mut bytes).map(|_| bytes)
        }
        file => std::fs::read(file),
    };
    let bytes = bytes.map_err(|e| Failure::usage(format!("{file}: {e}")))?;
    decode(bytes, encoding).map_err(|(line, what)| Failure::usage(format!("{name}{line}: {what}")))
}

/// Reads SQL. Lines that end with CR alone would make one comment of everything after `--`.
pub fn read_script(
    file: &str,
    encoding: Option<&'static Encoding>,
    name: &str,
) -> Result<String, Failure> {
    let text = read(file, encoding, name)?;
    match has_old_line_ends(&text) {
        true => Err(Failure::usage(format!(
            "{name}1: the lines end with CR alone, which does not end a comment or a command; save the file with \
             LF or CRLF"
        ))),
        false => Ok(text),
    }
}

/// Reads a script of the shell. If its lines end with CRLF, so that the first does, each CR before an LF is dropped, as
/// `sqlite3` drops it. A string over several lines then has the same value wherever the file was saved.
pub(crate) fn read_shell_script(
    file: &str,
    encoding: Option<&'static Encoding>,
    name: &str,
) -> Result<String, Failure> {
    let text = read_script(file, encoding, name)?;
    Ok(match text.split_once('\n') {
        Some((first, _)) if first.ends_with('\r') => text.replace("\r\n", "\n"),
        _ => text,
    })
}

/// The encoding that the user names, for the command line.
pub fn encoding(name: &str) -> Result<&'static Encoding, String> {
    Encoding::for_label_no_replacement(name.as_bytes()).ok_or_else(|| {
        "unknown encoding; examples are utf-8, utf-16le, windows-1252, macintosh, shift_jis"
            .to_owned()
    })
}

/// The text without its mark; otherwise the line where it cannot be read, and why.
fn decode(mut bytes: Vec<u8>, named: Option<&'static Encoding>) -> Result<String, (usize, String)> {
    if bytes.starts_with(UTF_32_MARK) {
        return Err((1, "the text is UTF-32; save it as UTF-8".to_owned()));
    }
    let marked = Encoding::for_bom(&bytes);
    if let Some((_, length)) = marked {
        bytes.drain(..length);
    }
    let known = marked.map(|(encoding, _)| encoding).or(named);
    if known.is_none()
        && let Some(encoding) = unmarked_utf_16(&bytes)
    {
        let name = encoding.name().to_ascii_lowercase();
        let what =
            format!("the text looks like UTF-16 without a byte order mark; use --encoding {name}");
        return Err((1, what));
    }
    let encoding = known.unwrap_or(UTF_8);
    if encoding != UTF_8 {
        let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes);
        let text = text.map(std::borrow::Cow::into_owned);
        return text.ok_or_else(|| (1, format!("the text is not {}", encoding.name())));
    }
    String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        let bytes = error.as_bytes();
        let line = bytes[..at].iter().filter(|byte| **byte == b'\n').count() + 1;
        let what = format!(
            "the text is not UTF-8 (byte {:#04x}); specify its encoding, such as --encoding windows-1252 for \
             western Europe on Windows",
            bytes[at]
        );
        (line, what)
    })
}

fn has_old_line_ends(text: &str) -> bool {
    let hides = text.contains("--") || text.trim_start().starts_with('.');
    hides && !text.contains('\n') && text.trim_end().contains('\r')
}

/// In UTF-16 each Latin letter, digit and line end has a zero byte, always on the same side.
fn unmarked_utf_16(bytes: &[u8]) -> Option<&'static Encoding> {
    let bytes = &bytes[..bytes.len().min(LOOKED_AT_BYTES)];
    let zeros = |side: usize| {
        let bytes = bytes.iter().skip(side).step_by(2);
        bytes.filter(|byte| **byte == 0).count()
    };
    let is_many = |zeros: usize| zeros > 2 && zeros * 32 > bytes.len();
    match (zeros(0), zeros(1)) {
        (0, zeros) if is_many(zeros) => Some(UTF_16LE),
        (zeros, 0) if is_many(zeros) => Some(UTF_16BE),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "id,name\r\n1,Zürich\r\n";

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_mark_or_a_name_says_how_a_text_was_saved() {
        let marked = format!("\u{feff}{TEXT}");
        let windows = encoding_rs::WINDOWS_1252.encode(TEXT).0.into_owned();
        for (bytes, named) in [
            (TEXT.into(), None),
            (marked.clone().into(), None),
            (utf_16(&marked, u16::to_le_bytes), None),
            (utf_16(&marked, u16::to_be_bytes), None),
            (utf_16(TEXT, u16::to_be_bytes), Some("utf-16be")),
            (windows, Some("cp1252")),
            (marked.into(), Some("latin1")),
        ] {
            let named = named.map(|name| encoding(name).expect("known"));
            assert_eq!(decode(bytes, named).as_deref(), Ok(TEXT), "{named:?}");
        }
    }

    #[test]
    fn what_nothing_tells_is_refused_with_the_option() {
        for (bytes, line, says) in [
            (b"a\nZ\xfcrich".to_vec(), 2, "--encoding windows-1252"),
            (utf_16(TEXT, u16::to_le_bytes), 1, "--encoding utf-16le"),
            (utf_16(TEXT, u16::to_be_bytes), 1, "--encoding utf-16be"),
            (b"\xff\xfe\0\0a\0\0\0".to_vec(), 1, "UTF-32"),
            (b"\xff\xfea\0b".to_vec(), 1, "not UTF-16LE"),
        ] {
            let (found, what) = decode(bytes, None).expect_err(says);
            assert!(found == line && what.contains(says), "{found}: {what}");
        }
        // A zero byte alone is part of a text.
        assert_eq!(decode(b"a\0,b".to_vec(), None).as_deref(), Ok("a\0,b"));
        encoding("windows").expect_err("no such encoding");
    }

    #[test]
    fn lines_that_end_a_comment_are_told_from_others() {
        assert!(has_old_line_ends("-- a table\rCREATE TABLE t (a);\r"));
        for text in [
            "CREATE TABLE t (a);\rSELECT 1;",
            "-- a\r\nSELECT 1;",
            "SELECT 1; -- a\r",
        ] {
            assert!(!has_old_line_ends(text), "{text:?}");
        }
    }
}
