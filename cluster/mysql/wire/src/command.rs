//! What a client asks for, read from the bytes of one packet.
//!
//! A command that is not known is answered as such. Servers that say OK to it seem to work until a client
//! relies on what it did not do.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::{MysqlError, wire};
use tidegate_sql::Value;

use super::packet::Fields;

/// Flag of a parameter's type: it has no sign.
const UNSIGNED: u8 = 0x80;

/// MySQL heeds no other flag of an execution.
const READ_ONLY_CURSOR: u8 = 1;

/// One command.
#[derive(Debug, PartialEq)]
pub enum Command<'a> {
    /// The client goes.
    Quit,
    /// Another database.
    InitDb(&'a [u8]),
    /// Statements as text.
    Query(&'a [u8]),
    /// The columns of a table.
    Fields(&'a [u8]),
    /// A line about the server.
    Statistics,
    /// Ends the connection with this number.
    Kill(u32),
    /// Is anybody there?
    Ping,
    /// Another user, and a fresh session.
    ChangeUser(&'a [u8]),
    /// A statement that is run later.
    Prepare(&'a [u8]),
    /// Runs it. What follows is read once the statement is known.
    Execute {
        /// Which.
        id: u32,
        /// The rows are to wait for [`Self::Fetch`].
        opens_cursor: bool,
        /// Its parameters.
        parameters: &'a [u8],
    },
    /// Sends rows of a statement's cursor.
    Fetch {
        /// The statement has this number.
        id: u32,
        /// At most so many rows are sent.
        rows: u64,
    },
    /// A part of a long parameter. It is not answered.
    LongData {
        /// Of which statement.
        id: u32,
        /// Of which parameter.
        parameter: u16,
        /// What is added to it.
        bytes: &'a [u8],
    },
    /// Forgets a statement. It is not answered.
    Close(u32),
    /// Forgets the long parameters and the cursor of a statement.
    Reset(u32),
    /// Whether a text may hold several statements.
    SeveralStatements(bool),
    /// A fresh session for the same user.
    ResetConnection,
    /// Something else, or a packet that is too short.
    Unknown(u8),
}

impl<'a> Command<'a> {
    /// Reads a packet.
    pub fn read(packet: &'a [u8]) -> Self {
        let mut fields = Fields::new(packet);
        let code = fields.byte().unwrap_or(0);
        Self::read_as(code, &mut fields).unwrap_or(Self::Unknown(code))
    }

    fn read_as(code: u8, fields: &mut Fields<'a>) -> Option<Self> {
        let id = |fields: &mut Fields<'a>| fields.number(4).and_then(|id| u32::try_from(id).ok());
        Some(match code {
            1 => Self::Quit,
            2 => Self::InitDb(fields.rest()),
            3 => Self::Query(fields.rest()),
            4 => Self::Fields(fields.until_zero()),
            9 => Self::Statistics,
            12 => Self::Kill(id(fields)?),
            14 => Self::Ping,
            17 => Self::ChangeUser(fields.rest()),
            22 => Self::Prepare(fields.rest()),
            23 => {
                let id = id(fields)?;
                let opens_cursor = fields.byte()? & READ_ONLY_CURSOR != 0;
                // The number of runs is always 1.
                fields.take(4)?;
                Self::Execute {
                    id,
                    opens_cursor,
                    parameters: fields.rest(),
                }
            }
            24 => Self::LongData {
                id: id(fields)?,
                parameter: u16::try_from(fields.number(2)?).ok()?,
                bytes: fields.rest(),
            },
            25 => Self::Close(id(fields)?),
            26 => Self::Reset(id(fields)?),
            27 => Self::SeveralStatements(fields.number(2)? == 0),
            28 => Self::Fetch {
                id: id(fields)?,
                rows: fields.number(4)?,
            },
            31 => Self::ResetConnection,
            _ => return None,
        })
    }

    /// A word for it, for counters.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Query(_) => "query",
            Self::Prepare(_) => "prepare",
            Self::Execute { .. } => "execute",
            Self::Ping | Self::Statistics => "ping",
            Self::ChangeUser(_) | Self::ResetConnection => "reset",
            Self::Unknown(_) => "unknown",
            _ => "other",
        }
    }
}

/// Type and sign of each parameter, which a client sends with the first run only.
pub type Types = Vec<(u8, u8)>;

/// Reads the parameters of an Execute. `long` holds those that came in advance.
pub fn parameters(
    body: &[u8],
    types: &mut Types,
    long: &[Option<Vec<u8>>],
) -> Result<Vec<Value>, MysqlError> {
    if long.is_empty() {
        return Ok(Vec::new());
    }
    let mut fields = Fields::new(body);
    let nulls = fields.take(long.len().div_ceil(8)).ok_or_else(malformed)?;
    if fields.byte().ok_or_else(malformed)? == 1 {
        let sent = fields.take(2 * long.len()).ok_or_else(malformed)?;
        *types = sent
            .as_chunks()
            .0
            .iter()
            .map(|&[kind, flags]| (kind, flags))
            .collect();
    }
    if types.len() != long.len() {
        return Err(malformed());
    }
    let values = long.iter().zip(types.iter()).enumerate();
    let values = values.map(|(at, (long, (kind, sign)))| match long {
        Some(bytes) => Ok(text_or_bytes(bytes)),
        None if nulls[at / 8] >> (at % 8) & 1 == 1 => Ok(Value::Null),
        None => parameter(&mut fields, *kind, sign & UNSIGNED != 0),
    });
    values.collect()
}

/// Text where the bytes can be such.
pub fn text_or_bytes(bytes: &[u8]) -> Value {
    match std::str::from_utf8(bytes) {
        Ok(text) => Value::from(text),
        Err(_) => Value::Blob(bytes.to_vec()),
    }
}

fn parameter(fields: &mut Fields<'_>, kind: u8, is_unsigned: bool) -> Result<Value, MysqlError> {
    let whole = |fields: &mut Fields<'_>, bytes: usize| -> Result<Value, MysqlError> {
        let number = fields.number(bytes).ok_or_else(malformed)?;
        let shift = 64 - 8 * bytes as u32;
        match is_unsigned {
            // Beyond 2^63 its digits stand for it.
            true => Ok(
                i64::try_from(number).map_or_else(|_| number.to_string().into(), Value::Integer)
            ),
            // The sign is in the highest bit of what was sent.
            false => Ok(Value::Integer((number << shift).cast_signed() >> shift)),
        }
    };
    Ok(match kind {
        wire::NULL => Value::Null,
        wire::TINY => whole(fields, 1)?,
        wire::SHORT | wire::YEAR => whole(fields, 2)?,
        wire::LONG | wire::INT24 => whole(fields, 4)?,
        wire::LONGLONG => whole(fields, 8)?,
        wire::FLOAT => {
            let bits = fields.number(4).ok_or_else(malformed)? as u32;
            // As people write it: 1.1, and not the double next to it.
            let text = f32::from_bits(bits).to_string();
            text.parse().map_or(Value::Null, real)
        }
        wire::DOUBLE => real(f64::from_bits(fields.number(8).ok_or_else(malformed)?)),
        wire::DATE | wire::DATETIME | wire::TIMESTAMP => date(fields).ok_or_else(malformed)?,
        wire::TIME => time(fields).ok_or_else(malformed)?,
        _ => text_or_bytes(fields.sized().ok_or_else(malformed)?),
    })
}

fn real(number: f64) -> Value {
    match number.is_nan() {
        true => Value::Null,
        false => Value::Real(number),
    }
}

/// A moment as text: what is missing at its end is zero.
fn date(fields: &mut Fields<'_>) -> Option<Value> {
    let length = fields.byte()?;
    let mut sent = Fields::new(fields.take(usize::from(length))?);
    let mut next = |bytes| sent.number(bytes).unwrap_or_default();
    let (year, month, day) = (next(2), next(1), next(1));
    let (hour, minute, second, micros) = (next(1), next(1), next(1), next(4));
    let mut text = format!("{year:04}-{month:02}-{day:02}");
    if length > 4 {
        text += &format!(" {hour:02}:{minute:02}:{second:02}");
    }
    if length > 7 {
        text += &format!(".{micros:06}");
    }
    Some(Value::from(text))
}

fn time(fields: &mut Fields<'_>) -> Option<Value> {
    let length = fields.byte()?;
    let mut sent = Fields::new(fields.take(usize::from(length))?);
    let mut next = |bytes| sent.number(bytes).unwrap_or_default();
    let sign = if next(1) == 1 { "-" } else { "" };
    let (days, hour, minute, second, micros) = (next(4), next(1), next(1), next(1), next(4));
    let hours = days * 24 + hour;
    let mut text = format!("{sign}{hours:02}:{minute:02}:{second:02}");
    if length > 8 {
        text += &format!(".{micros:06}");
    }
    Some(Value::from(text))
}

fn malformed() -> MysqlError {
    MysqlError::of(errors::MALFORMED_PACKET, "Malformed communication packet.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_has_its_bytes_and_a_short_one_is_unknown() {
        for (packet, command) in [
            (&[1][..], Command::Quit),
            (b"\x02shop", Command::InitDb(b"shop")),
            (b"\x03SELECT 1", Command::Query(b"SELECT 1")),
            (b"\x16SELECT ?", Command::Prepare(b"SELECT ?")),
            (
                &[23, 1, 0, 0, 0, 0, 1, 0, 0, 0, 7],
                Command::Execute {
                    id: 1,
                    opens_cursor: false,
                    parameters: &[7],
                },
            ),
            (
                &[24, 1, 0, 0, 0, 2, 0, 9],
                Command::LongData {
                    id: 1,
                    parameter: 2,
                    bytes: &[9],
                },
            ),
            (&[25, 3, 0, 0, 0], Command::Close(3)),
            (&[27, 1, 0], Command::SeveralStatements(false)),
            (&[23, 1, 0], Command::Unknown(23)),
            (&[200], Command::Unknown(200)),
            (&[], Command::Unknown(0)),
        ] {
            assert_eq!(Command::read(packet), command);
        }
    }

    #[test]
    fn parameters_of_each_type_are_read_with_their_sign() {
        let real = 2.5_f64.to_le_bytes();
        let eight = (-5_i64).to_le_bytes();
        for (kind, sign, bytes, value) in [
            (wire::TINY, 0, &[0xff][..], Value::Integer(-1)),
            (wire::TINY, UNSIGNED, &[0xff], Value::Integer(255)),
            (wire::SHORT, 0, &[0xfe, 0xff], Value::Integer(-2)),
            (
                wire::LONG,
                0,
                &[1, 0, 0, 0x80],
                Value::Integer(-2_147_483_647),
            ),
            (wire::LONGLONG, 0, &eight, Value::Integer(-5)),
            (wire::DOUBLE, 0, &real, Value::Real(2.5)),
            (wire::FLOAT, 0, &1.1_f32.to_le_bytes(), Value::Real(1.1)),
            (wire::VAR_STRING, 0, &[2, b'a', b'b'], Value::from("ab")),
            (wire::BLOB, 0, &[1, 0xff], Value::Blob(vec![0xff])),
            (
                wire::DATE,
                0,
                &[4, 0xe8, 7, 2, 3],
                Value::from("2024-02-03"),
            ),
            (
                wire::DATETIME,
                0,
                &[7, 0xe8, 7, 2, 3, 4, 5, 6],
                Value::from("2024-02-03 04:05:06"),
            ),
            (
                wire::TIME,
                0,
                &[8, 1, 1, 0, 0, 0, 2, 3, 4],
                Value::from("-26:03:04"),
            ),
        ] {
            let body = [&[0, 1, kind, sign], bytes].concat();
            let found = parameters(&body, &mut Vec::new(), &[None]);
            assert_eq!(found, Ok(vec![value]), "{kind}");
            for end in 0..body.len() {
                assert!(parameters(&body[..end], &mut Vec::new(), &[None]).is_err());
            }
        }
    }

    #[test]
    fn types_are_sent_once_and_what_came_in_advance_is_in_its_place() {
        let mut types = Vec::new();
        let long = [None, Some(b"long".to_vec()), None];
        let first = [0b100, 1, 8, 0, 252, 0, 8, 0, 5, 0, 0, 0, 0, 0, 0, 0];
        let found = parameters(&first, &mut types, &long).expect("three");
        assert_eq!(found, [Value::Integer(5), Value::from("long"), Value::Null]);
        let second = [0b101, 0];
        let found = parameters(&second, &mut types, &long).expect("three again");
        assert_eq!(found, [Value::Null, Value::from("long"), Value::Null]);
        let huge = [&[0, 1, 8, UNSIGNED][..], &u64::MAX.to_le_bytes()].concat();
        let found = parameters(&huge, &mut Vec::new(), &[None]).expect("its digits");
        assert_eq!(found, [Value::from("18446744073709551615")]);
    }
}
