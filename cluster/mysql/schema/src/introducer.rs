//! Character set introducers of string constants.

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::latin1;

use crate::types::MysqlError;

/// The warning for columns in a narrower character set than `utf8mb4` ends with these words.
pub const STORED_WIDER: &str = "are stored as utf8mb4, and accept any character";

/// The character set that a constant says it is in: `_latin1'x'`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Introducer {
    /// It is no text.
    Binary,
    /// Nothing has to be converted.
    Utf8,
    /// Windows-1252, as in MySQL.
    Latin1,
    /// One that agrees with ASCII; more is not known of it here.
    Ascii,
    /// One that does not.
    Foreign,
}

const LIKE_ASCII: &str = "armscii8 ascii big5 cp1250 cp1251 cp1256 cp1257 cp850 cp852 cp866 cp932 dec8 eucjpms euckr \
                          gb18030 gb2312 gbk geostd8 greek hebrew hp8 keybcs2 koi8r koi8u latin2 latin5 latin7 \
                          macce macroman sjis tis620 ujis";

impl Introducer {
    /// By its name without the underscore; `None` for an ordinary word.
    pub fn of(name: &[u8]) -> Option<Self> {
        let is = |names: &str| {
            let mut names = names.split(' ');
            names.any(|known| name.eq_ignore_ascii_case(known.as_bytes()))
        };
        match () {
            () if is("binary") => Some(Self::Binary),
            () if is("utf8mb4 utf8mb3 utf8") => Some(Self::Utf8),
            () if is("latin1") => Some(Self::Latin1),
            () if is(LIKE_ASCII) => Some(Self::Ascii),
            () if is("swe7 ucs2 utf16 utf16le utf32") => Some(Self::Foreign),
            () => None,
        }
    }

    /// The number of a collation that stands for it in the type of a result.
    pub const fn number(self) -> u16 {
        match self {
            Self::Binary => 63,
            Self::Utf8 => 255,
            Self::Latin1 => 8,
            Self::Ascii => 11,
            Self::Foreign => 54,
        }
    }

    /// The one with such a number.
    pub fn numbered(number: u16) -> Self {
        let mut others = [Self::Binary, Self::Latin1, Self::Ascii, Self::Foreign].into_iter();
        others
            .find(|one| one.number() == number)
            .unwrap_or(Self::Utf8)
    }

    /// The text that these bytes are in it.
    pub fn text(self, bytes: Vec<u8>) -> Result<String, MysqlError> {
        match self {
            Self::Binary | Self::Utf8 => String::from_utf8(bytes).map_err(|_| not_utf8()),
            Self::Latin1 => Ok(latin1::decode(&bytes)),
            Self::Ascii if bytes.is_ascii() => Self::Utf8.text(bytes),
            Self::Ascii | Self::Foreign => Err(MysqlError::unsupported(
                "constants in other character sets than utf8mb4, latin1 and binary",
            )),
        }
    }
}

/// The error for bytes that are not UTF-8.
pub fn not_utf8() -> MysqlError {
    MysqlError::of(
        errors::INVALID_CHARACTER_STRING,
        "Invalid utf8mb4 character string",
    )
}
