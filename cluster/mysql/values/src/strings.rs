//! Strings: their bytes, and the collation that several have together.

use std::borrow::Cow;
use std::cmp::Reverse;

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::pads;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::Content;

use super::derivation::{Derivation, Rank};
use super::moments::{may_lack_fraction, padded};
use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::{Collation, Family, Type};

/// What several strings make together.
#[derive(Debug, Clone)]
pub struct Strings {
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
        Self {
            are_bytes,
            counts_case: are_bytes || collation == Collation::Binary,
            collation,
            derivation: Derivation {
                rank: deciding.map_or(rank, |part| part.rank()),
                trims: deciding.is_some_and(|it| {
                    it.trims() && !parts.iter().any(|part| part.lacks_rtrim())
                        || parts
                            .iter()
                            .any(|part| !part.is_constant() && it.trims_beside(part))
                }),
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

impl Type {
    /// Text with this collation.
    pub fn in_charset(derivation: Derivation) -> Self {
        let mut text = Self::of(Class::Text);
        let charset = derivation
            .charset()
            .and_then(|name| Introducer::of(name.as_bytes()));
        text.kind.charset = charset.map_or(text.kind.charset, Introducer::number);
        Self { derivation, ..text }
    }
}

impl Typed {
    /// Beside strings, a JSON document is text in `utf8mb4_bin`.
    pub fn with_json_as_text(&self) -> Cow<'_, Self> {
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

    /// True for a binary column that counts trailing spaces under any `_bin` collation, so that its index serves.
    pub fn lacks_rtrim(&self) -> bool {
        self.has_collation()
            && self.is_binary()
            && !self.trims()
            && self.derivation.name.as_deref().is_none_or(pads)
    }

    /// Those of its bytes that count, for a string whose case does.
    pub fn counted_bytes(&self) -> Sql {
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

    /// The character set in which MySQL would store it.
    pub fn charset(&self) -> Introducer {
        Introducer::numbered(self.kind.charset)
    }

    /// The bytes of a column in latin1.
    pub fn encoded(&self) -> Option<Self> {
        let bytes = || compose("mysql_to_latin1({})", &[&self.sql]);
        (self.class == Class::Text && self.charset() == Introducer::Latin1)
            .then(|| Self::new(bytes(), Class::Bytes).over([self]))
    }

    /// The same where a string is wanted, in which a BIT is its bytes.
    pub fn with_bits_as_bytes(self) -> Self {
        if self.family() != Family::Bit {
            return self;
        }
        let sql = compose(
            "mysql_unhex(mysql_pad(mysql_conv({}, 10, 16), {}, '0', 1))",
            &[
                &self.argument(),
                &i64::from(2 * self.kind.length.div_ceil(8)),
            ],
        );
        Self::new(sql, Class::Bytes)
            .over([&self])
            .with_collation(Collation::counting_case(!self.is_constant()))
    }

    /// The same, as the bytes that the client sent if it is such a parameter, or as those of a column in latin1.
    pub fn as_sent(&self) -> Self {
        match self.sql.as_stored().filter(|_| self.class == Class::Text) {
            Some(sent) => Self::new(sent.clone(), Class::Bytes).shaped(Shape::Constant),
            None => self.encoded().unwrap_or_else(|| self.clone()),
        }
    }
}
