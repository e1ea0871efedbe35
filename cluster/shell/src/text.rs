//! Text as people save it, for every command that reads a file or standard input.
//!
//! A byte order mark says what a text is, and so does the person with `--encoding`. Without either it
//! must be UTF-8: a code page that was guessed wrongly would store other letters without a word.

use encoding_rs::Encoding;
use tidegate_access::text::decode;

use super::Failure;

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
    decode(&bytes, encoding).map_err(|(line, what)| {
        Failure::usage(format!(
            "{name}{line}: {what}; specify its encoding, such as --encoding windows-1252 for western Europe on \
             Windows, or --encoding utf-16le"
        ))
    })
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

fn has_old_line_ends(text: &str) -> bool {
    let hides = text.contains("--") || text.trim_start().starts_with('.');
    hides && !text.contains('\n') && text.trim_end().contains('\r')
}

#[cfg(test)]
mod tests {
    use super::*;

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
