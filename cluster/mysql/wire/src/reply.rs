//! What the server says: done, failed, or columns and rows.
//!
//! Two forms of rows exist: text for a query, the bytes of each column's type for a prepared statement.
//! Newer clients want an OK at the end of the rows where older ones want an EOF; both are served.

use tidegate_mysql_functions::latin1;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::{Column, MysqlError, wire};
use tidegate_sql::Value;

use super::login::can;
use super::packet::{Packets, put_length, put_sized};
use super::value::{BYTES, LATIN1, put_binary, put_text};

/// Bits that each answer tells of the session.
pub mod status {
    pub const IN_TRANSACTION: u16 = 1;
    pub const AUTOCOMMIT: u16 = 1 << 1;
    pub const MORE_RESULTS: u16 = 1 << 3;
    pub const CURSOR_EXISTS: u16 = 1 << 6;
    pub const LAST_ROW_SENT: u16 = 1 << 7;
    pub const NO_BACKSLASH_ESCAPES: u16 = 1 << 9;
    pub const OUT_PARAMETERS: u16 = 1 << 12;
}

/// The answer to one statement.
#[derive(Debug, Clone, PartialEq)]
pub enum Answer {
    /// It was done.
    Done {
        /// Rows that it changed.
        changes: u64,
        /// The first id that it made.
        last_id: u64,
    },
    /// It gave rows.
    Rows {
        /// Their columns, [settled](super::value::settle).
        columns: Vec<Column>,
        /// The rows.
        rows: Vec<Vec<Value>>,
    },
}

/// How rows are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// As text.
    Text,
    /// As bytes of their types.
    Binary,
}

/// How to speak with one client.
#[derive(Debug, Clone, Copy)]
pub struct Manner<'a> {
    /// `character_set_results` is latin1.
    pub is_latin1: bool,
    /// What it can do.
    pub can: u32,
    /// The database's name, which stands beside each column.
    pub database: &'a str,
}

impl Answer {
    /// Nothing was changed.
    pub const NOTHING: Self = Self::Done {
        changes: 0,
        last_id: 0,
    };
}

/// Nothing went wrong, and there is nothing to show.
pub fn ok(packets: &mut Packets, changes: u64, last_id: u64, status: u16) {
    done(packets, (changes, last_id), status, 0, "");
}

/// The same for a statement, with its changes and last id, its warnings, and a text such as `Rows matched: …`.
pub fn done(packets: &mut Packets, written: (u64, u64), status: u16, warnings: u16, info: &str) {
    packets.add(|out| {
        write_ok(out, 0, written, status, warnings);
        if !info.is_empty() {
            put_sized(out, info.as_bytes());
        }
    });
}

/// An error.
pub fn failed(packets: &mut Packets, refusal: &MysqlError) {
    packets.add(|out| {
        out.push(0xff);
        out.extend_from_slice(&refusal.number.to_le_bytes());
        out.push(b'#');
        out.extend_from_slice(refusal.state.as_bytes());
        out.extend_from_slice(refusal.message.as_bytes());
    });
}

impl Manner<'_> {
    fn has_no_eof(&self) -> bool {
        self.can & can::DEPRECATE_EOF != 0
    }

    /// The columns of a result, before its rows.
    pub fn columns(&self, packets: &mut Packets, columns: &[Column], status: u16) {
        packets.add(|out| put_length(out, columns.len() as u64));
        self.definitions(packets, columns, status);
    }

    /// The columns of a result whose rows wait in a cursor. One packet ends them, whichever kind the client wants.
    pub fn cursor(&self, packets: &mut Packets, columns: &[Column], status: u16, warnings: u16) {
        let without_eof = Self {
            can: self.can | can::DEPRECATE_EOF,
            ..*self
        };
        without_eof.columns(packets, columns, status);
        self.end(packets, status | status::CURSOR_EXISTS, warnings);
    }

    /// Each column by itself; nothing for none.
    fn definitions(&self, packets: &mut Packets, columns: &[Column], status: u16) {
        for column in columns {
            packets.add(|out| self.definition(out, column));
        }
        if !columns.is_empty() && !self.has_no_eof() {
            packets.add(|out| eof(out, status, 0));
        }
    }

    fn definition(&self, out: &mut Vec<u8>, column: &Column) {
        let has_table = !column.original_table.is_empty();
        put_sized(out, b"def");
        put_sized(
            out,
            if has_table {
                self.database.as_bytes()
            } else {
                b""
            },
        );
        for text in [
            &column.table,
            &column.original_table,
            &column.name,
            &column.original_name,
        ] {
            match self.is_latin1 {
                true => put_sized(out, &latin1::encode(text)),
                false => put_sized(out, text.as_bytes()),
            }
        }
        let mut kind = column.kind;
        if kind.charset != BYTES {
            kind.charset = Introducer::Utf8.number();
        }
        if self.is_latin1 && kind.charset != BYTES {
            kind.charset = LATIN1;
            if kind.wire != wire::BLOB {
                kind.length = kind.length.div_ceil(4);
            }
        }
        out.push(12);
        out.extend_from_slice(&kind.charset.to_le_bytes());
        out.extend_from_slice(&kind.length.to_le_bytes());
        out.push(kind.wire);
        out.extend_from_slice(&kind.flags.to_le_bytes());
        out.extend_from_slice(&[kind.decimals, 0, 0]);
    }

    /// The columns of a table, each with its default, which nobody asks for.
    pub fn fields(&self, packets: &mut Packets, columns: &[Column], status: u16) {
        for column in columns {
            packets.add(|out| {
                self.definition(out, column);
                out.push(0xfb);
            });
        }
        self.end(packets, status, 0);
    }

    /// The end of a result.
    pub fn end(&self, packets: &mut Packets, status: u16, warnings: u16) {
        packets.add(|out| match self.has_no_eof() {
            true => write_ok(out, 0xfe, (0, 0), status, warnings),
            false => eof(out, status, warnings),
        });
    }

    /// A statement was prepared under this number.
    pub fn prepared(
        &self,
        packets: &mut Packets,
        id: u32,
        (parameters, columns): (&[Column], &[Column]),
        status: u16,
    ) {
        packets.add(|out| {
            out.push(0);
            out.extend_from_slice(&id.to_le_bytes());
            // The statement was refused where there are more: see `session`.
            out.extend_from_slice(&(columns.len() as u16).to_le_bytes());
            out.extend_from_slice(&(parameters.len() as u16).to_le_bytes());
            out.extend_from_slice(&[0; 3]);
        });
        self.definitions(packets, parameters, status);
        self.definitions(packets, columns, status);
    }
}

/// One row.
pub fn row(packets: &mut Packets, columns: &[Column], row: &[Value], form: Form) {
    packets.add(|out| put_row(out, columns, row, form));
}

/// The payload of a row's packet.
pub fn put_row(out: &mut Vec<u8>, columns: &[Column], row: &[Value], form: Form) {
    let cells = || columns.iter().zip(row);
    match form {
        Form::Text => cells().for_each(|(column, value)| put_text(out, value, &column.kind)),
        Form::Binary => {
            out.push(0);
            let nulls = out.len();
            // Two bits are left free.
            out.resize(nulls + (columns.len() + 2).div_ceil(8), 0);
            for (at, (column, value)) in cells().enumerate() {
                match value {
                    Value::Null => out[nulls + (at + 2) / 8] |= 1 << ((at + 2) % 8),
                    value => put_binary(out, value, &column.kind),
                }
            }
        }
    }
}

fn write_ok(
    out: &mut Vec<u8>,
    head: u8,
    (changes, last_id): (u64, u64),
    status: u16,
    warnings: u16,
) {
    out.push(head);
    put_length(out, changes);
    put_length(out, last_id);
    out.extend_from_slice(&status.to_le_bytes());
    out.extend_from_slice(&warnings.to_le_bytes());
}

fn eof(out: &mut Vec<u8>, status: u16, warnings: u16) {
    out.push(0xfe);
    out.extend_from_slice(&warnings.to_le_bytes());
    out.extend_from_slice(&status.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::super::value::{ANY_TEXT, WHOLE, column};
    use super::*;

    fn written(write: impl FnOnce(&mut Packets)) -> Vec<u8> {
        let mut packets = Packets::from(1);
        write(&mut packets);
        packets.leave()
    }

    #[test]
    fn short_answers_have_their_golden_bytes() {
        assert_eq!(
            written(|packets| ok(packets, 1, 300, status::AUTOCOMMIT)),
            [9, 0, 0, 1, 0, 1, 0xfc, 44, 1, 2, 0, 0, 0]
        );
        let refusal = MysqlError::new(1062, "23000", "twice");
        assert_eq!(
            written(|packets| failed(packets, &refusal)),
            b"\x0e\0\0\x01\xff\x26\x04#23000twice"
        );
    }

    #[test]
    fn rows_have_two_forms_and_nulls_in_both() {
        let columns = [
            column("a", WHOLE),
            column("b", ANY_TEXT),
            column("c", WHOLE),
        ];
        let values = [Value::Integer(-2), Value::Null, Value::Integer(1)];
        let text = written(|packets| row(packets, &columns, &values, Form::Text));
        assert_eq!(text, b"\x06\0\0\x01\x02-2\xfb\x011");
        let binary = written(|packets| row(packets, &columns, &values, Form::Binary));
        let mut expected = vec![18, 0, 0, 1, 0, 0b1000];
        expected.extend((-2_i64).to_le_bytes());
        expected.extend(1_i64.to_le_bytes());
        assert_eq!(binary, expected);
    }

    #[test]
    fn older_clients_get_an_eof_and_newer_ones_an_ok_in_its_place() {
        let old = Manner {
            is_latin1: false,
            can: 0,
            database: "shop",
        };
        let new = Manner {
            can: can::DEPRECATE_EOF,
            ..old
        };
        let end = |manner: Manner<'_>| written(|packets| manner.end(packets, 2, 0));
        assert_eq!(end(old), [5, 0, 0, 1, 0xfe, 0, 0, 2, 0]);
        assert_eq!(end(new), [7, 0, 0, 1, 0xfe, 0, 0, 2, 0, 0, 0]);
        let columns = [column("a", WHOLE)];
        let length =
            |manner: Manner<'_>| written(|packets| manner.columns(packets, &columns, 2)).len();
        assert_eq!(length(old), length(new) + 9);
    }
}
