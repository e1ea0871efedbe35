//! CONVERT … USING. Text stays UTF-8, and loses the characters that the character set lacks.

use super::code_pages::CodePage;
use super::convert::{bytes, from_bytes, integer, text};
use super::{Function, Outcome, errors, function, unless_null, warnings};
use crate::value::Value;

/// The character sets that have all characters.
const COMPLETE: [&str; 5] = ["utf8mb4", "utf16", "utf16le", "utf32", "gb18030"];

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_in_charset(text, charset)
    function("mysql_in_charset", (2, 2), |a| with_charset(a, narrowed)),
    // mysql_to_charset(text, charset): its bytes.
    function("mysql_to_charset", (2, 2), |a| with_charset(a, encoded)),
    // mysql_from_charset(bytes, charset, 'mark' | 'cut' | 'null' | 'refuse' | 'fail'): the last says what becomes of an invalid string.
    function("mysql_from_charset", (3, 3), |a| unless_null(a, decoded)),
    // mysql_only_ascii(text, error)
    function("mysql_only_ascii", (2, 2), |a| {
        match bytes(&a[0]).is_none_or(|all| all.is_ascii()) {
            true => Ok(a[0].clone()),
            false => Err(a[1].as_text().unwrap_or_default().to_owned()),
        }
    }),
    // mysql_cast_length(string, length): CHAR(length) of a text, and the cut of BINARY(length) of a blob.
    function("mysql_cast_length", (2, 2), |a| {
        let most = integer(&a[1])
            .and_then(|most| usize::try_from(most).ok())
            .unwrap_or(usize::MAX);
        let (kind, cut) = match &a[0] {
            Value::Blob(all) if all.len() > most => ("BINARY", from_bytes(all[..most].to_vec())),
            Value::Text(all) if let Some((end, _)) = all.char_indices().nth(most) => {
                ("CHAR", all[..end].into())
            }
            short => return Ok(short.clone()),
        };
        let given = text(&a[0]).unwrap_or_default();
        warnings::warn(errors::TRUNCATED_WRONG_VALUE, || {
            format!("Truncated incorrect {kind}({most}) value: '{given:.128}'")
        });
        Ok(cut)
    }),
];

fn with_charset(args: &[Value], run: fn(&str, &str) -> Outcome) -> Outcome {
    text(&args[0])
        .zip(args[1].as_text())
        .map_or(Ok(Value::Null), |(given, charset)| run(&given, charset))
}

fn unknown(charset: &str) -> String {
    errors::NOT_SUPPORTED_YET.text(&format!(
        "This version of MySQL doesn't yet support 'this string in {charset:.20} (use utf8mb4)'"
    ))
}

fn page_for(given: &str, charset: &str) -> Result<&'static CodePage, String> {
    CodePage::named(charset)
        .filter(|page| given.chars().all(|c| page.knows(c)))
        .ok_or_else(|| unknown(charset))
}

fn narrowed(given: &str, charset: &str) -> Outcome {
    let keeping = |has: &dyn Fn(char) -> bool| {
        if let Some(lost) = given.chars().find(|c| !has(*c)) {
            warnings::warn(errors::CANNOT_CONVERT_CHARACTER, || {
                format!("Cannot convert the character '{lost}' to '{charset}'")
            });
        }
        Value::Text(given.replace(|c| !has(c), "?"))
    };
    Ok(match charset {
        _ if given.is_ascii() || COMPLETE.contains(&charset) => given.into(),
        "utf8mb3" | "ucs2" => keeping(&|c| c.len_utf8() < 4),
        "ascii" => keeping(&|c| c.is_ascii()),
        _ => {
            let page = page_for(given, charset)?;
            keeping(&|c| page.has(c))
        }
    })
}

fn encoded(given: &str, charset: &str) -> Outcome {
    Ok(from_bytes(match charset {
        "utf16" | "ucs2" => given.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        "utf16le" => given.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        "utf32" => given
            .chars()
            .flat_map(|c| u32::from(c).to_be_bytes())
            .collect(),
        _ if given.is_ascii() => given.into(),
        _ => {
            let known = narrowed(given, charset)?;
            page_for(given, charset)?.encode(known.as_text().unwrap_or_default())
        }
    }))
}

fn decoded(args: &[Value]) -> Outcome {
    let given = bytes(&args[0]).unwrap_or_default();
    let charset = args[1].as_text().unwrap_or_default();
    let widest = match charset {
        "utf8mb4" => 4,
        "utf8mb3" => 3,
        "ascii" => 1,
        _ if given.is_ascii() && !charset.starts_with("utf") && charset != "ucs2" => 1,
        _ => {
            let text = CodePage::named(charset).and_then(|page| page.decode(&given));
            return text.map(Value::Text).ok_or_else(|| unknown(charset));
        }
    };
    // Each invalid byte becomes one question mark, so places stay the same.
    let mut marked = String::with_capacity(given.len());
    for chunk in given.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c.len_utf8() {
                width if width > widest => marked.push_str(&"????"[..width]),
                _ => marked.push(c),
            }
        }
        marked.extend(chunk.invalid().iter().map(|_| '?'));
    }
    let Some(first) = marked
        .bytes()
        .zip(&*given)
        .position(|(new, old)| new != *old)
    else {
        return Ok(Value::Text(marked));
    };
    if args[2].as_text() == Some("refuse") {
        return Err(unknown(charset));
    }
    if args[2].as_text() == Some("fail") {
        let message = format!("Cannot convert string '{marked:.20}' from binary to {charset}");
        return Err(errors::CANNOT_CONVERT_STRING.text(&message));
    }
    warnings::warn(errors::INVALID_CHARACTER_STRING, || {
        format!(
            "Invalid {charset} character string: '{}'",
            hex::encode_upper(&given[first..given.len().min(first + 3)])
        )
    });
    Ok(match args[2].as_text() {
        Some("null") if widest > 1 => Value::Null,
        Some("cut") if widest > 1 => marked[..first].into(),
        _ => Value::Text(marked),
    })
}
