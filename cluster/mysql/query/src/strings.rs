//! Strings: which collation holds between them, and calls on binary ones.
//!
//! Two things of the engine are worked around here. A binary string is stored as text if it is UTF-8 and as a blob
//! if it is not, and all text sorts before all blobs: so it is cast to a blob to be ordered or counted. And NOCASE
//! ignores what follows a NUL: so text that may hold one is compared by its bytes in lower case.

use tidegate_mysql_functions::convert::from_bytes;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::Content;
use tidegate_mysql_values::strings::Strings;
use tidegate_sql::names;

use super::Translator;
use super::sql::{Joined, Sql, Trait, compose};
use super::string_calls::bits_of;
use super::typed::{Origin, Shape, Typed};
use super::value_type::Family;

/// True if the argument at this place is a string that has a say in the collation, and in whether bytes are counted.
fn has_say(name: &str, at: usize) -> bool {
    match name {
        "lower" | "lcase" | "upper" | "ucase" | "ltrim" | "rtrim" | "left" | "right" | "mid"
        | "repeat" | "reverse" | "quote" | "soundex" => at == 0,
        "substring_index" | "locate" | "instr" | "find_in_set" | "strcmp" | "regexp_like"
        | "regexp_instr" | "regexp_substr" => at < 2,
        "regexp_replace" => at < 3,
        "lpad" | "rpad" => at != 1,
        "insert" => matches!(at, 0 | 3),
        "elt" | "make_set" => at > 0,
        "export_set" => matches!(at, 1..=3),
        _ => name == "concat_ws",
    }
}

/// True for a call that converts several strings to one character set.
pub(super) fn unites_strings(name: &str) -> bool {
    (1..4).any(|at| has_say(name, at))
        || matches!(
            name,
            "nullif"
                | "concat"
                | "replace"
                | "field"
                | "greatest"
                | "least"
                | "ifnull"
                | "coalesce"
        )
}

/// Other calls whose arguments are strings.
const OF_BYTES: &str = "concat replace length octet_length bit_length char_length character_length ord ascii md5 sha \
    sha1 sha2 crc32 to_base64 lengthb unhex from_base64 inet_aton";

impl Translator<'_> {
    /// True for a column that is part of an index.
    pub(super) fn is_indexed(&self, typed: &Typed) -> bool {
        let (Shape::Column, Some(Origin { table, column, .. })) = (&typed.shape, &typed.origin)
        else {
            return false;
        };
        let table = self.context.definitions.table(table);
        let keys = table.iter().flat_map(|table| &table.keys);
        let mut parts = keys.flat_map(|key| &key.parts);
        parts.any(|(name, _)| names::same(name, column))
    }

    /// True for a column that is a unique key by itself.
    pub fn is_unique(&self, typed: &Typed) -> bool {
        let (Shape::Column, Some(Origin { table, column, .. })) = (&typed.shape, &typed.origin)
        else {
            return false;
        };
        let table = self.context.definitions.table(table);
        table.iter().flat_map(|table| &table.keys).any(|key| {
            matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
                && matches!(key.parts.as_slice(), [(name, _)] if names::same(name, column))
        })
    }

    /// Bytes that the statement holds.
    pub(super) fn bytes_constant(&mut self, bytes: Vec<u8>) -> Typed {
        let value = from_bytes(bytes);
        Typed {
            content: Some(Content::of(&value)),
            ..Typed::new(self.bind_value(value), Class::Bytes).shaped(Shape::Constant)
        }
    }

    /// `CHAR(…)`. Line breaks and tabs are constants, so that they need no function that earlier versions lack.
    pub(super) fn char_call(&mut self, codes: &[Typed]) -> Typed {
        let bytes: Option<Vec<u8>> = codes
            .iter()
            .map(|code| code.sql.as_number()?.parse().ok())
            .collect();
        if let Some(bytes) = bytes {
            return self.bytes_constant(bytes);
        }
        let codes: Vec<Sql> = codes.iter().map(bits_of).collect();
        Typed::new(
            compose("mysql_char({})", &[&codes.joined(", ")]).marked(Trait::Decodes),
            Class::Bytes,
        )
    }
}

/// The arguments of a call with each BIT as bytes where the call takes a string. `None` if none is a BIT.
pub(super) fn bits_as_bytes(name: &str, args: &[Typed]) -> Option<Vec<Typed>> {
    args.iter().find(|arg| arg.family() == Family::Bit)?;
    let takes_bytes = OF_BYTES.split(' ').any(|known| known == name);
    let converted = args.iter().cloned().enumerate().map(|(at, arg)| {
        let is_checksum = name == "crc32" && at + 1 < args.len();
        if (takes_bytes && !is_checksum) || has_say(name, at) {
            arg.with_bits_as_bytes()
        } else {
            arg
        }
    });
    Some(converted.collect())
}

/// For a call of strings: what they make together, and its arguments as it takes them.
pub(super) fn string_arguments(name: &str, args: &[Typed]) -> Option<(Strings, Vec<Typed>)> {
    let is_string = |at: &usize| has_say(name, *at);
    (0..args.len()).find(is_string)?;
    let strings = Strings::of((0..args.len()).filter(is_string).map(|at| &args[at]));
    let mut args = args.to_vec();
    for (at, arg) in args.iter_mut().enumerate() {
        if is_string(&at)
            && (arg.class == Class::Bytes
                || strings.are_bytes && arg.sql.as_stored().is_some() && arg.is_string())
        {
            arg.sql = strings.argument(arg);
        }
    }
    Some((strings, args))
}

/// The strings one behind the other. The engine's `||` keeps bytes only between two blobs.
pub(super) fn concatenated(args: &[Typed]) -> Typed {
    let strings = Strings::of(args);
    let part = if strings.may_be_blob {
        Typed::blob
    } else {
        Typed::text
    };
    let all = args.iter().map(part).collect::<Vec<_>>().joined(" || ");
    // One number alone is a text, too.
    let sql = match strings.may_be_blob || args.len() == 1 {
        true => compose("mysql_text({all})", &[&all]),
        false => compose("({all})", &[&all]),
    };
    let content = match args
        .iter()
        .map(|arg| arg.content)
        .collect::<Option<Vec<_>>>()
    {
        _ if strings.may_be_blob => Some(Content::Bytes),
        Some(all) if all.contains(&Content::WithNul) => Some(Content::WithNul),
        Some(_) => Some(Content::Plain),
        None => None,
    };
    Typed {
        content,
        ..strings.result(sql).over(args)
    }
}

/// `REPLACE(text, old, new)`, by the engine's function where that is right: earlier versions lack ours.
pub(super) fn replaced(args: [&Typed; 3]) -> Typed {
    let strings = Strings::of(args);
    let function = match strings.may_be_blob || args[1].content == Some(Content::WithNul) {
        true => "mysql_replace",
        false => "replace",
    };
    let all = args.map(Typed::text).joined(", ");
    strings.result(compose("{function}({all})", &[&function, &all]))
}

/// `CHAR_LENGTH(x)`
pub(super) fn char_length(of: &Typed) -> Typed {
    let sql = match of.class {
        Class::Bytes => compose("octet_length({})", &[of.sql.bare()]),
        // The engine's length() stops at NUL. Its instr() does not, and there is no capital in lower case.
        Class::Text => compose("(instr(lower({}) || 'A', 'A') - 1)", &[&of.sql]),
        _ => compose("length({})", &[&of.text()]),
    };
    Typed::new(sql, Class::Integer)
}
