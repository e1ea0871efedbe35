//! Strings: which collation holds between them, and calls on binary ones.
//!
//! Two things of the engine are worked around here. A binary string is stored as text if it is UTF-8 and as a blob
//! if it is not, and all text sorts before all blobs: so it is cast to a blob to be ordered or counted. And NOCASE
//! ignores what follows a NUL: so text that may hold one is compared by its bytes in lower case.

use std::borrow::Cow;
use std::cmp::Reverse;

use tidegate_mysql_functions::convert::from_bytes;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::pads;
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::Content;
use tidegate_sql::names;

use super::Translator;
use super::derivation::{Derivation, Rank};
use super::moments::{may_lack_fraction, padded};
use super::sql::{Joined, Sql, Trait, compose};
use super::string_calls::bits_of;
use super::typed::{Origin, Shape, Typed};
use super::value_type::{Collation, Family};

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
            "concat" | "replace" | "field" | "greatest" | "least" | "ifnull" | "coalesce"
        )
}

/// Other calls whose arguments are strings.
const OF_BYTES: &str = "concat replace length octet_length bit_length char_length character_length ord ascii md5 sha \
    sha1 sha2 crc32 to_base64 lengthb unhex from_base64 inet_aton";

/// What several strings make together.
#[derive(Debug, Clone)]
pub(super) struct Strings {
    /// They are bytes, not characters.
    pub are_bytes: bool,
    /// Their case counts.
    pub counts_case: bool,
    /// That of a string which is made of them.
    collation: Collation,
    /// One of them may be a blob.
    pub may_be_blob: bool,
    /// Of the one that decides.
    pub derivation: Derivation,
    charset: Option<u16>,
}

impl Strings {
    /// By MySQL's order: COLLATE, then columns and what is made of them, then constants. Among equals binary wins.
    pub fn of<'t>(parts: impl IntoIterator<Item = &'t Typed>) -> Self {
        let mut parts = Vec::from_iter(parts.into_iter().map(Typed::with_json_as_text));
        let rank = match parts.iter().all(|part| part.class == Class::Null) {
            true => Rank::Null,
            false => Rank::Constant,
        };
        parts.retain(|part| part.is_string());
        // A column of version 1 compares as it always has, and keeps its index.
        let is_earlier = |part: &Typed| part.has_collation() && part.derivation.is_earlier;
        // A constant such as `CAST(? AS CHAR)` leaves a column its index.
        let leads =
            |part: &Typed| part.is_binary() || !part.is_constant() || part.rank() != Rank::Implicit;
        let deciding = parts.iter().rev().max_by_key(|part| {
            (
                Reverse(part.rank()),
                leads(part),
                part.is_binary() || is_earlier(part),
                part.precedence(),
                part.has_collation(),
                part.collation_as_text(),
                part.derivation.name.is_some(),
            )
        });
        let are_bytes = deciding.is_some_and(|part| part.class == Class::Bytes);
        let collation = deciding.map_or(Collation::Nocase, |part| part.collation_as_text());
        // A column that was made without RTRIM keeps its index too.
        let counts_spaces = |part: &Typed| {
            part.has_collation()
                && part.is_binary()
                && !part.trims()
                && part.derivation.name.as_deref().is_none_or(pads)
        };
        Self {
            are_bytes,
            counts_case: are_bytes || collation == Collation::Binary,
            collation,
            derivation: Derivation {
                rank: deciding.map_or(rank, |part| part.rank()),
                trims: deciding.is_some_and(|part| part.trims())
                    && !parts.iter().any(|part| counts_spaces(part)),
                conflict: Derivation::conflict_of(parts.iter().map(|part| &part.ty)),
                ..deciding
                    .map(|part| part.derivation.clone())
                    .unwrap_or_default()
            },
            charset: deciding
                .filter(|_| !are_bytes)
                .map(|part| part.kind.charset),
            may_be_blob: parts.iter().any(|part| part.may_be_blob()),
        }
    }

    /// The collation of a string that is made of them.
    pub fn of_result(&self) -> Collation {
        self.collation
    }

    /// One of them as an argument: a blob makes our functions count in bytes.
    pub fn argument(&self, part: &Typed) -> Sql {
        match self.are_bytes && part.as_sent().class == Class::Bytes {
            true => part.blob(),
            false => part.text(),
        }
    }

    /// A string that was made of them.
    pub fn result(&self, sql: Sql) -> Typed {
        let class = if self.are_bytes {
            Class::Bytes
        } else {
            Class::Text
        };
        let mut made = Typed::new(sql, class).with_collation(self.collation);
        made.content = self.may_be_blob.then_some(Content::Bytes);
        made.derivation = self.derivation.clone();
        made.kind.charset = self.charset.unwrap_or(made.kind.charset);
        made
    }

    /// True if trailing spaces do not count.
    pub fn pads(&self) -> bool {
        self.derivation.trims || !self.are_bytes && self.derivation.pads()
    }

    /// What to write behind one of them for the engine to compare as MySQL does.
    pub fn collation(&self) -> Sql {
        Collation::counting_case(self.counts_case).clause(self.derivation.trims)
    }
}

impl Typed {
    /// Beside strings, a JSON document is text in `utf8mb4_bin`.
    pub(super) fn with_json_as_text(&self) -> Cow<'_, Self> {
        if self.class != Class::Json || !(self.is_binary() || self.is_document()) {
            return Cow::Borrowed(self);
        }
        let mut text = Self::new(self.sql.clone(), Class::Text).with_collation(Collation::Binary);
        text.derivation = Derivation::new(Rank::Implicit, "utf8mb4_bin");
        Cow::Owned(text)
    }

    /// True for a string that is not known to be UTF-8.
    pub fn may_be_blob(&self) -> bool {
        match self.content {
            Some(content) => content == Content::Bytes,
            None => self.class == Class::Bytes,
        }
    }

    /// True for text that NOCASE may compare wrongly.
    pub fn may_hold_nul(&self) -> bool {
        let is_free = self.members.is_none() && self.content != Some(Content::Plain);
        self.is_string() && is_free && !self.may_be_blob()
    }

    /// Its bytes as a blob.
    pub fn blob(&self) -> Sql {
        match self.sql.as_stored().filter(|_| self.is_string()) {
            Some(stored) => compose("CAST({} AS BLOB)", &[stored]),
            None => compose("CAST({} AS BLOB)", &[&self.text()]),
        }
    }

    /// Those of its bytes that count, for a string whose case does.
    pub(super) fn counted_bytes(&self) -> Sql {
        match self.trims() {
            true => compose("CAST(rtrim({}) AS BLOB)", &[&self.text()]),
            false => self.blob(),
        }
    }

    /// A value that is equal and ordered as the text is when case does not count.
    pub fn folded(&self) -> Sql {
        compose("CAST(lower({}) AS BLOB)", &[&self.sql])
    }

    /// With its own collation, which the engine knows of columns only.
    pub fn collated(&self) -> Sql {
        match self.is_string() && !self.has_collation() {
            true => self.operand() + Strings::of([self]).collation(),
            false => self.sql.clone(),
        }
    }

    /// True for text of which [`Self::folded`] tells more than its collation.
    pub fn needs_folding(&self) -> bool {
        self.may_hold_nul() && !Strings::of([self]).counts_case && self.mark().is_none()
    }

    /// A value that is equal where MySQL takes this one for equal.
    pub fn identity(&self) -> Sql {
        if let Some(key) = self.own_key() {
            return key;
        }
        match self.needs_folding() {
            true => self.folded(),
            false if may_lack_fraction(self) => padded(self, &self.sql),
            false => self.collated(),
        }
    }

    /// `BINARY x`
    pub fn into_binary(self) -> Self {
        if self.family() == Family::Bit {
            return self.with_bits_as_bytes().into_binary();
        }
        let made = match self.is_string() {
            true => Self::new(self.as_sent().operand(), Class::Bytes),
            false => Self::new(compose("mysql_text({})", &[&self.text()]), Class::Bytes),
        };
        Self {
            content: self.content,
            ..made.over([&self]).with_collation(Collation::Binary)
        }
    }
}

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
        if takes_bytes || has_say(name, at) {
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
