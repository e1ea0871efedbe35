//! Quotes and escapes: how clients write strings and names, and how a shape has them.

/// True for a byte of a word or a number.
pub fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$' | 0x80..)
}

/// True for what MySQL takes for white space.
pub fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

/// What a text that begins with a quote holds up to the closing one, and how long it is with both.
pub fn unquoted(text: &[u8], has_escapes: bool) -> Option<(Vec<u8>, usize)> {
    let quote = *text.first()?;
    let (mut bytes, mut at) = (Vec::new(), 1);
    loop {
        let rest = &text[at..];
        let is_special = |byte: &u8| *byte == quote || (*byte == b'\\' && has_escapes);
        let plain = rest.iter().position(is_special)?;
        bytes.extend_from_slice(&rest[..plain]);
        at += plain + 2;
        match (rest[plain], rest.get(plain + 1).copied()) {
            (b'\\', escaped) => {
                // These two keep theirs: LIKE reads it.
                if matches!(escaped, Some(b'%' | b'_')) {
                    bytes.push(b'\\');
                }
                bytes.push(meant(escaped?));
            }
            (_, Some(again)) if again == quote => bytes.push(quote),
            _ => return Some((bytes, at - 1)),
        }
    }
}

/// Returns the length that [`unquoted`] gives, without copying the text.
pub fn quoted_length(text: &[u8], has_escapes: bool) -> Option<usize> {
    let (quote, mut at) = (*text.first()?, 1);
    loop {
        let is_special = |byte: &u8| *byte == quote || (*byte == b'\\' && has_escapes);
        at += text.get(at..)?.iter().position(is_special)?;
        if text[at] == quote && text.get(at + 1) != Some(&quote) {
            return Some(at + 1);
        }
        at += 2;
    }
}

/// What a backslash makes of the character behind it.
pub fn meant(escaped: u8) -> u8 {
    match escaped {
        b'0' => 0,
        b'b' => 8,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'Z' => 0x1a,
        other => other,
    }
}

/// Writes a string as a shape has it, with only those escapes that every reader of shapes knows.
pub fn put_string(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'\'');
    for byte in bytes {
        match byte {
            b'\'' => out.extend_from_slice(b"''"),
            b'\\' => out.extend_from_slice(b"\\\\"),
            0 => out.extend_from_slice(b"\\0"),
            other => out.push(*other),
        }
    }
    out.push(b'\'');
}

/// Writes a name as a shape has it.
pub fn put_name(out: &mut Vec<u8>, name: &[u8]) {
    out.push(b'`');
    for byte in name {
        out.extend(std::iter::repeat_n(*byte, 1 + usize::from(*byte == b'`')));
    }
    out.push(b'`');
}

/// The bytes of a shape with their places, without what stands in quotes. An opening quote is among them.
pub fn outside_quotes(shape: &str) -> impl Iterator<Item = (usize, u8)> {
    let mut bytes = shape.bytes().enumerate();
    std::iter::from_fn(move || {
        let (at, first) = bytes.next()?;
        if matches!(first, b'\'' | b'`') {
            while let Some((_, byte)) = bytes.next().filter(|(_, byte)| *byte != first) {
                if byte == b'\\' && first == b'\'' {
                    bytes.next();
                }
            }
        }
        Some((at, first))
    })
}

/// A text in the dialect of shapes with its names in double quotes, as ANSI_QUOTES prints them.
pub fn with_ansi_quotes(sql: &str) -> String {
    let (mut out, mut at) = (String::with_capacity(sql.len()), 0);
    while let Some(plain) = sql[at..].find(['`', '\'']) {
        out += &sql[at..at + plain];
        at += plain;
        let is_string = sql[at..].starts_with('\'');
        let Some((inner, length)) = unquoted(&sql.as_bytes()[at..], is_string) else {
            break;
        };
        match is_string {
            true => out += &sql[at..at + length],
            false => out += &tidegate_sql::names::quote(&String::from_utf8_lossy(&inner)),
        }
        at += length;
    }
    out + &sql[at..]
}
