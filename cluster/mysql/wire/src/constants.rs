//! The scanner's part for strings, hexadecimal and binary constants, and the character sets in front of them.
//!
//! A constant keeps its type. One of a few bytes in hexadecimal may be a number, so it stays in the shape. Other
//! bytes become `_hex ?` or `_binary ?`, and text becomes `?`.

use tidegate_mysql_functions::latin1;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::quoting::{is_word, put_string};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::Value;

use super::charsets::sent_in_latin1;
use super::literals::Slot;
use super::numbers::follows;
use super::scanner::{Last, Scanner, Verb};

/// Most bytes of a constant that can be read as a number.
const NUMBER_BYTES_MAX: usize = 8;

impl Scanner<'_> {
    /// A string in quotes.
    pub fn string(&mut self) -> Result<(), MysqlError> {
        let start = self.at;
        let bytes = self.quoted("string", !self.rules.no_escapes)?;
        match (self.verb, self.last) {
            (Verb::Rows, Last::Literal) => self.append(start, bytes),
            (Verb::Rows, Last::Other) if self.rules.latin1 => {
                self.take(start, sent_in_latin1(text_or_bytes(bytes)), b"?");
            }
            (Verb::Rows, Last::Other) => self.take(start, text_or_bytes(bytes), b"?"),
            _ if self.rules.latin1 && !self.is_introduced() => {
                self.keep(start, latin1::decode(&bytes).as_bytes());
            }
            _ => self.keep(start, &bytes),
        }
        Ok(())
    }

    /// True when the shape ends with the character set of a string.
    fn is_introduced(&self) -> bool {
        let mut words = self.shape.trim_ascii_end().rsplit(|byte| !is_word(*byte));
        let name = words.next().and_then(|word| word.strip_prefix(b"_"));
        name.and_then(Introducer::of).is_some()
    }

    /// Reads a constant that begins with this word. False when none does.
    pub fn constant(&mut self, word: &[u8]) -> Result<bool, MysqlError> {
        let start = self.at;
        if let Some(bytes) = self.digits(word)? {
            let written = &self.text[start..self.at];
            if self.verb == Verb::Rows && bytes.len() > NUMBER_BYTES_MAX {
                self.take(start, Value::Blob(bytes), b"_hex ?");
                return Ok(true);
            }
            // The parser knows bits in quotes only.
            match written.strip_prefix(b"0b") {
                Some(bits) => self.write(start, &[&b"b'"[..], bits, b"'"].concat()),
                None => self.write(start, written),
            };
            self.last = Last::Named;
            return Ok(true);
        }
        if word.starts_with(b"0x") {
            // A name, which the parser would cut in two.
            self.at += word.len();
            self.write_name(start, word);
            return Ok(true);
        }
        match word {
            [b'n' | b'N'] if self.peek(1) == b'\'' => self.introduced(word, Introducer::Utf8),
            [b'_', name @ ..] => match Introducer::of(name) {
                Some(introducer) => self.introduced(word, introducer),
                None => Ok(false),
            },
            _ => Ok(false),
        }
    }

    /// The bytes of `0x41`, `x'41'`, `0b1` or `b'1'`, if that begins with this word.
    fn digits(&mut self, word: &[u8]) -> Result<Option<Vec<u8>>, MysqlError> {
        let bits = |letter: &u8| if letter | 0x20 == b'x' { 4 } else { 1 };
        match word {
            [b'0', letter @ (b'x' | b'b'), digits @ ..] if !digits.is_empty() => {
                let bytes = bytes_of(digits, bits(letter));
                self.at += bytes.as_ref().map_or(0, |_| word.len());
                Ok(bytes)
            }
            [letter @ (b'x' | b'X' | b'b' | b'B')] if self.peek(1) == b'\'' => {
                self.at += 1;
                let digits = self.quoted("number", false)?;
                let bytes = bytes_of(&digits, bits(letter));
                bytes.map(Some).ok_or_else(|| self.unfinished("number"))
            }
            _ => Ok(None),
        }
    }

    /// `_binary 'x'`, `_latin1 0xE9`, `N'x'`. False when no constant follows the word.
    fn introduced(&mut self, word: &[u8], introducer: Introducer) -> Result<bool, MysqlError> {
        // SET scans its values again, and bytes cannot be written as a string.
        let is_value = self.verb == Verb::Rows && self.last != Last::Option;
        if self.verb == Verb::Set || (!is_value && introducer == Introducer::Binary) {
            return Ok(false);
        }
        let start = self.at;
        self.at = self.past_blanks(start + word.len());
        let bytes = match self.peek(0) {
            b'"' if self.rules.ansi_quotes => None,
            b'\'' | b'"' => Some(self.quoted("string", !self.rules.no_escapes)?),
            _ => self.digits(self.word_at(self.at))?,
        };
        match bytes {
            None => {
                self.at = start;
                return Ok(false);
            }
            Some(bytes) if introducer == Introducer::Binary => self.take_bytes(start, bytes),
            Some(bytes) if is_value => {
                // The name stays wherever an expression may ask for it.
                let before = self
                    .shape
                    .trim_ascii_end()
                    .strip_suffix(b"(")
                    .unwrap_or_default();
                let is_bare = self.is_cell() || follows(before, "AGAINST");
                let name = if word.len() == 1 { b"_utf8mb3" } else { word };
                let instead = if is_bare {
                    b"?".to_vec()
                } else {
                    [name, b" ?"].concat()
                };
                self.take(start, Value::Text(introducer.text(bytes)?), &instead);
            }
            Some(bytes) => self.keep(start, introducer.text(bytes)?.as_bytes()),
        }
        Ok(true)
    }

    /// Writes a string into the shape.
    fn keep(&mut self, start: usize, bytes: &[u8]) {
        // Neither `x'…'` nor one string of two may come of it. In SET an `N'…'` is left for the second scan.
        let before = self.shape.last().copied().unwrap_or_default();
        let is_national = matches!(before, b'n' | b'N') && self.text[start] == b'\'';
        if before == b'\'' || (is_word(before) && !(is_national && self.verb == Verb::Set)) {
            self.separate();
        }
        let mut written = Vec::with_capacity(bytes.len() + 2);
        let is_default = ["DEFAULT", "DEFAULT _binary"]
            .iter()
            .any(|words| follows(&self.shape, words));
        if (self.verb == Verb::Set || is_default) && std::str::from_utf8(bytes).is_err() {
            // A shape is UTF-8.
            self.separate();
            written.extend_from_slice(b"x'");
            written.extend_from_slice(hex::encode_upper(bytes).as_bytes());
            written.push(b'\'');
        } else {
            put_string(&mut written, bytes);
        }
        self.write(start, &written);
        self.last = Last::Named;
    }

    /// Makes a parameter of a value.
    fn take(&mut self, start: usize, value: Value, instead: &[u8]) {
        let place = self.write(start, instead);
        self.slots.push(Slot::Literal(value, place));
        self.last = Last::Literal;
    }

    /// The same for bytes. In a row of an INSERT the column decides what they are, and a dump's shape stays short.
    fn take_bytes(&mut self, start: usize, bytes: Vec<u8>) {
        let instead = if self.is_cell() && !self.rules.latin1 {
            &b"?"[..]
        } else {
            b"_binary ?"
        };
        self.take(start, Value::Blob(bytes), instead);
    }

    /// Strings side by side are one.
    fn append(&mut self, start: usize, more: Vec<u8>) {
        self.write(start, b"");
        let Some(Slot::Literal(value, _)) = self.slots.last_mut() else {
            return;
        };
        let is_text = |more: &&str| more.is_ascii() || !self.rules.latin1;
        match (&mut *value, std::str::from_utf8(&more).ok().filter(is_text)) {
            (Value::Text(text), Some(more)) => text.push_str(more),
            (Value::Text(text), None) => *value = Value::Blob([text.as_bytes(), &more].concat()),
            (Value::Blob(bytes), _) => bytes.extend_from_slice(&more),
            _ => {}
        }
    }
}

fn text_or_bytes(bytes: Vec<u8>) -> Value {
    String::from_utf8(bytes).map_or_else(|error| Value::Blob(error.into_bytes()), Value::Text)
}

/// What digits of so many bits each stand for. The first byte may have fewer than the others.
fn bytes_of(digits: &[u8], bits: u32) -> Option<Vec<u8>> {
    let byte = |digits: &[u8]| {
        digits.iter().try_fold(0_u8, |byte, digit| {
            Some(byte << bits | char::from(*digit).to_digit(1 << bits)? as u8)
        })
    };
    digits.rchunks(8 / bits as usize).rev().map(byte).collect()
}
