//! Configuration, certificate, key and token files as editors and shells save them.

use std::io::{self, Read};

const BOM: &[u8] = "\u{feff}".as_bytes();

/// Reads a file's text; see [`normalize`].
pub fn read(mut from: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    from.read_to_end(&mut bytes)?;
    String::from_utf8(normalize(bytes)).map_err(|_| {
        let why = "it is not UTF-8 text: save it as UTF-8";
        io::Error::new(io::ErrorKind::InvalidData, why)
    })
}

/// Converts UTF-16 with a byte order mark, which `>` writes in Windows PowerShell, and lines that end with CR alone.
/// Removes byte order marks from the start of every line, because `cat` leaves one for each file.
pub fn normalize(bytes: Vec<u8>) -> Vec<u8> {
    let mut bytes = from_utf_16(&bytes).map_or(bytes, String::into_bytes);
    if !bytes.contains(&b'\n') {
        let ends = bytes.iter_mut().filter(|byte| **byte == b'\r');
        ends.for_each(|byte| *byte = b'\n');
    }
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let lines = lines.map(|line| line.strip_prefix(BOM).unwrap_or(line));
    lines.collect::<Vec<_>>().concat()
}

fn from_utf_16(bytes: &[u8]) -> Option<String> {
    let (pairs, []) = bytes.as_chunks::<2>() else {
        return None;
    };
    let unit = match pairs.first()? {
        [0xff, 0xfe] => u16::from_le_bytes,
        [0xfe, 0xff] => u16::from_be_bytes,
        _ => return None,
    };
    let units = pairs.iter().copied().map(unit);
    char::decode_utf16(units).collect::<Result<_, _>>().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_text_is_read_however_it_was_saved() {
        let utf_16 = |bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            let units = "\u{feff}# ü\nb\n".encode_utf16();
            units.flat_map(bytes).collect()
        };
        for saved in [
            Vec::from("# ü\nb\n"),
            Vec::from("\u{feff}# ü\n\u{feff}b\n"),
            Vec::from("# ü\rb\r"),
            utf_16(u16::to_le_bytes),
            utf_16(u16::to_be_bytes),
        ] {
            assert_eq!(read(&*saved).expect("text"), "# ü\nb\n", "{saved:?}");
        }
        assert_eq!(read(&b"# a\rb\r\n"[..]).expect("text"), "# a\rb\r\n");
        let error = read(&b"Z\xfcrich"[..]).expect_err("Latin-1");
        assert!(error.to_string().contains("save it as UTF-8"));
    }
}
