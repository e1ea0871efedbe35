//! A column's type: as MySQL writes it, as the wire says it, and as the engine stores it.
//!
//! The text must come back as it was written. Applications compare it with their own and send an ALTER
//! for every difference, so `bigint(20) unsigned` stays that, width and all.

use sqlparser::ast::{
    BinaryLength, CharacterLength, DataType, EnumMember, ExactNumberInfo, TypeModifier,
};

use tidegate_mysql_functions::{errors, geometry};

use super::types::{ColumnKind, MysqlError, flags, wire};

/// What a value is, for the rules of comparing and storing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Class {
    /// Whole numbers; booleans too.
    Integer,
    /// Numbers with a fixed count of digits behind the point.
    Decimal,
    /// Floating point.
    Double,
    /// Text.
    Text,
    /// Bytes.
    Bytes,
    /// `YYYY-MM-DD`
    Date,
    /// `HH:MM:SS`
    Time,
    /// `YYYY-MM-DD HH:MM:SS`, timestamps too.
    Moment,
    /// JSON text.
    Json,
    /// NULL without a type.
    Null,
}

/// A type as a definition has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ColumnType {
    /// The first word, in lower case: `bigint`.
    pub word: &'static str,
    /// In parentheses.
    pub size: Option<u64>,
    /// Behind the comma there.
    pub scale: Option<u64>,
    /// `unsigned`
    pub unsigned: bool,
    /// `zerofill`
    pub zerofill: bool,
    /// Of ENUM and SET.
    pub members: Vec<String>,
    /// The reference system that all values of a spatial type must have.
    pub srid: Option<u32>,
}

impl Class {
    /// True for what computes as a number.
    pub fn is_number(self) -> bool {
        matches!(self, Self::Integer | Self::Decimal | Self::Double)
    }

    /// True for days and times.
    pub fn is_time(self) -> bool {
        matches!(self, Self::Date | Self::Time | Self::Moment)
    }
}

impl ColumnType {
    /// Reads the parser's type; refuses those that are not stored here.
    pub fn read(data: &DataType) -> Result<Self, MysqlError> {
        use DataType as T;
        let plain = |word| Ok(Self::new(word));
        match data {
            T::Zerofill(inner) => Ok(Self {
                zerofill: true,
                unsigned: true,
                ..Self::read(inner)?
            }),
            T::Bool | T::Boolean => Ok(Self::new("tinyint").sized(Some(1))),
            T::Char(n) | T::Character(n) => Ok(Self::new("char").sized(Some(length(n, 1)?))),
            T::Varchar(n) | T::CharVarying(n) | T::CharacterVarying(n) | T::Nvarchar(n) => {
                Ok(Self::new("varchar").sized(Some(length(n, 255)?)))
            }
            T::Binary(n) => Ok(Self::new("binary").sized(Some(n.unwrap_or(1)))),
            T::Varbinary(Some(BinaryLength::IntegerLength { length })) => {
                Ok(Self::new("varbinary").sized(Some(*length)))
            }
            T::TinyText => plain("tinytext"),
            T::Text => plain("text"),
            T::MediumText => plain("mediumtext"),
            T::LongText => plain("longtext"),
            T::TinyBlob => plain("tinyblob"),
            T::Blob(_) => plain("blob"),
            T::MediumBlob => plain("mediumblob"),
            T::LongBlob => plain("longblob"),
            T::JSON => plain("json"),
            T::Date => plain("date"),
            T::Time(n, _) => Ok(Self::new("time").sized(*n)),
            T::Datetime(n) => Ok(Self::new("datetime").sized(*n)),
            T::Timestamp(n, _) => Ok(Self::new("timestamp").sized(*n)),
            T::Bit(n) => Ok(Self::new("bit").sized(Some(n.unwrap_or(1)))),
            T::Enum(members, _) => Ok(Self::new("enum").with(enum_members(members)?)),
            T::Set(members) => Ok(Self::new("set").with(members.clone())),
            T::Custom(name, modifiers) => Self::custom(&name.to_string(), modifiers),
            other => Self::number(other),
        }
    }

    fn number(data: &DataType) -> Result<Self, MysqlError> {
        use DataType as T;
        let (word, unsigned, size) = match data {
            T::TinyInt(n) => ("tinyint", false, *n),
            T::TinyIntUnsigned(n) => ("tinyint", true, *n),
            T::SmallInt(n) | T::Int2(n) => ("smallint", false, *n),
            T::SmallIntUnsigned(n) | T::Int2Unsigned(n) => ("smallint", true, *n),
            T::MediumInt(n) => ("mediumint", false, *n),
            T::MediumIntUnsigned(n) => ("mediumint", true, *n),
            T::Int(n) | T::Integer(n) | T::Int4(n) => ("int", false, *n),
            T::IntUnsigned(n) | T::IntegerUnsigned(n) | T::Int4Unsigned(n) => ("int", true, *n),
            T::BigInt(n) | T::Int8(n) => ("bigint", false, *n),
            T::BigIntUnsigned(n) | T::Int8Unsigned(n) => ("bigint", true, *n),
            T::Real | T::DoublePrecision => ("double", false, None),
            T::RealUnsigned | T::DoublePrecisionUnsigned => ("double", true, None),
            T::Numeric(n) | T::Decimal(n) | T::Dec(n) => return Self::decimal(n, false),
            T::DecimalUnsigned(n) | T::DecUnsigned(n) => return Self::decimal(n, true),
            T::Double(n) => return Ok(Self::floating("double", n, false)),
            T::DoubleUnsigned(n) => return Ok(Self::floating("double", n, true)),
            T::Float(n) => return Ok(Self::floating("float", n, false)),
            T::FloatUnsigned(n) => return Ok(Self::floating("float", n, true)),
            other => return Err(MysqlError::unsupported(&format!("the type {other}"))),
        };
        Ok(Self {
            unsigned,
            ..Self::new(word).sized(size)
        })
    }

    fn custom(name: &str, modifiers: &[TypeModifier]) -> Result<Self, MysqlError> {
        let word = match name.to_ascii_lowercase().as_str() {
            "text" => "text",
            "year" => "year",
            other if let Some(word) = geometry::TYPES.into_iter().find(|it| *it == other) => word,
            other => return Err(MysqlError::unsupported(&format!("the type {other}"))),
        };
        let size = match modifiers {
            [TypeModifier::Number(n, _)] if word == "year" => n.parse().ok(),
            _ => None,
        };
        Ok(Self::new(word).sized(size))
    }

    fn decimal(info: &ExactNumberInfo, unsigned: bool) -> Result<Self, MysqlError> {
        let (size, scale) = match info {
            ExactNumberInfo::None => (10, 0),
            ExactNumberInfo::Precision(n) => (*n, 0),
            ExactNumberInfo::PrecisionAndScale(n, s) => (*n, u64::try_from(*s).unwrap_or(0)),
        };
        if size > 65 || scale > 30 || scale > size {
            let message = format!("Too-big precision {size} specified. Maximum is 65.");
            return Err(MysqlError::of(errors::TOO_BIG_PRECISION, message));
        }
        Ok(Self {
            unsigned,
            scale: Some(scale),
            ..Self::new("decimal").sized(Some(size))
        })
    }

    fn floating(word: &'static str, info: &ExactNumberInfo, unsigned: bool) -> Self {
        let (size, scale) = match info {
            ExactNumberInfo::PrecisionAndScale(n, s) => (Some(*n), u64::try_from(*s).ok()),
            // Bits of precision, of which a FLOAT has 24.
            ExactNumberInfo::Precision(25..) => {
                return Self::floating("double", &ExactNumberInfo::None, unsigned);
            }
            _ => (None, None),
        };
        Self {
            unsigned,
            scale,
            ..Self::new(word).sized(size)
        }
    }

    /// Without a size.
    pub fn new(word: &'static str) -> Self {
        Self {
            word,
            size: None,
            scale: None,
            unsigned: false,
            zerofill: false,
            members: Vec::new(),
            srid: None,
        }
    }

    fn sized(self, size: Option<u64>) -> Self {
        Self { size, ..self }
    }

    fn with(self, members: Vec<String>) -> Self {
        Self { members, ..self }
    }

    /// As `SHOW CREATE TABLE` writes it.
    pub fn text(&self) -> String {
        let mut text = self.word.to_owned();
        if !self.members.is_empty() {
            let members: Vec<String> = self.members.iter().map(|m| quote_text(m)).collect();
            text = format!("{text}({})", members.join(","));
        }
        match (self.size, self.scale) {
            (Some(size), Some(scale)) => text = format!("{text}({size},{scale})"),
            (Some(size), None) => text = format!("{text}({size})"),
            _ => {}
        }
        if self.unsigned {
            text.push_str(" unsigned");
        }
        if self.zerofill {
            text.push_str(" zerofill");
        }
        text
    }

    /// The type for the engine. Its letters decide how values are stored, and the members of an ENUM could
    /// hold any, so they stay away.
    pub fn declared(&self) -> String {
        let text = Self {
            members: Vec::new(),
            ..self.clone()
        }
        .text();
        let text = match self.class() {
            Class::Integer if !self.word.contains("int") => format!("INTEGER {text}"),
            Class::Decimal => format!("NUMERIC {text}"),
            Class::Double => format!("REAL {text}"),
            // The letters of `point` would make it an integer.
            Class::Bytes if self.is_spatial() => "BLOB geometry".to_owned(),
            Class::Bytes if !self.word.contains("blob") => format!("BLOB {text}"),
            Class::Text if self.word.contains("text") || self.word.contains("char") => text,
            Class::Text | Class::Json | Class::Date | Class::Time | Class::Moment => {
                format!("TEXT {text}")
            }
            _ => text,
        };
        format!("\"{text}\"")
    }

    /// What its values are.
    pub fn class(&self) -> Class {
        match self.word {
            "decimal" => Class::Decimal,
            "double" | "float" => Class::Double,
            "date" => Class::Date,
            "time" => Class::Time,
            "datetime" | "timestamp" => Class::Moment,
            "json" => Class::Json,
            "binary" | "varbinary" | "tinyblob" | "blob" | "mediumblob" | "longblob" => {
                Class::Bytes
            }
            "char" | "varchar" | "tinytext" | "text" | "mediumtext" | "longtext" | "enum"
            | "set" => Class::Text,
            "int" | "bigint" => Class::Integer,
            _ if self.is_spatial() => Class::Bytes,
            _ => Class::Integer,
        }
    }

    /// Characters or bytes that fit; `None` where any do.
    pub fn length_max(&self) -> Option<u64> {
        match self.word {
            "char" | "varchar" | "binary" | "varbinary" => self.size,
            "tinytext" | "tinyblob" => Some(255),
            "text" | "blob" => Some(65_535),
            "mediumtext" | "mediumblob" => Some(16_777_215),
            _ => None,
        }
    }

    /// True when `wider` takes all values of this type, and stores them in the same way.
    pub fn widens_to(&self, wider: &Self) -> bool {
        if let (Some(own), Some(other)) = (self.range(), wider.range()) {
            // 24 becomes the year 2024, and the YEAR(2) of 2024 becomes 24.
            let converts = match wider.word {
                "year" => self.word != "year" || (self.is_short_year() && !wider.is_short_year()),
                _ => self.is_short_year(),
            };
            return !converts && other.0 <= own.0 && other.1 >= own.1;
        }
        let most = |kind: &Self| kind.length_max().unwrap_or(u64::MAX);
        let both = |end: &str| self.word.ends_with(end) && wider.word.ends_with(end);
        let is_same_word = self.word == wider.word;
        let has_length = both("text")
            || both("blob")
            || (is_same_word && matches!(self.word, "varchar" | "char" | "varbinary"));
        self == wider
            || (has_length && most(wider) >= most(self))
            || (is_same_word
                && !self.members.is_empty()
                && !self.gains_empty_member(wider)
                && wider.members.starts_with(&self.members))
    }

    /// True if `''`, the invalid value of this ENUM, is a member of the other.
    pub fn gains_empty_member(&self, other: &Self) -> bool {
        let has_empty = |kind: &Self| kind.members.iter().any(String::is_empty);
        self.word == "enum" && other.word == "enum" && !has_empty(self) && has_empty(other)
    }

    /// The smallest and the largest whole number.
    pub fn range(&self) -> Option<(i64, i64)> {
        let bits = match self.word {
            "tinyint" => 8,
            "smallint" => 16,
            "mediumint" => 24,
            "int" => 32,
            "bigint" if self.unsigned => return Some((0, i64::MAX)),
            "bigint" => return Some((i64::MIN, i64::MAX)),
            "year" => return Some((0, 2155)),
            "bit" => {
                let bits = self.size.unwrap_or(1).clamp(1, 63);
                return Some((0, i64::MAX >> (63 - bits)));
            }
            _ => return None,
        };
        Some(if self.unsigned {
            (0, (1_i64 << bits) - 1)
        } else {
            (-(1_i64 << (bits - 1)), (1_i64 << (bits - 1)) - 1)
        })
    }

    /// True for GEOMETRY and its subtypes.
    pub fn is_spatial(&self) -> bool {
        geometry::TYPES.contains(&self.word)
    }

    /// True for YEAR(2).
    pub fn is_short_year(&self) -> bool {
        self.kind(false).is_short_year()
    }

    /// True for BIGINT and BIT(64).
    pub fn has_64_bits(&self) -> bool {
        self.word == "bigint" || (self.word, self.size) == ("bit", Some(64))
    }

    /// As the wire says it.
    pub fn kind(&self, binary_collation: bool) -> ColumnKind {
        let (wire, length) = match self.word {
            "tinyint" => (wire::TINY, 4),
            "smallint" => (wire::SHORT, 6),
            "mediumint" => (wire::INT24, 9),
            "int" => (wire::LONG, 11),
            "bigint" => (wire::LONGLONG, 20),
            "year" => (wire::YEAR, 4),
            "bit" => (wire::BIT, 1),
            "decimal" => (wire::DECIMAL, 12),
            "float" => (wire::FLOAT, 12),
            "double" => (wire::DOUBLE, 22),
            "date" => (wire::DATE, 10),
            "time" => (wire::TIME, 10),
            "datetime" => (wire::DATETIME, 19),
            "timestamp" => (wire::TIMESTAMP, 19),
            "json" => (wire::JSON, u32::MAX),
            "char" | "binary" | "enum" | "set" => (wire::STRING, 255),
            "varchar" | "varbinary" => (wire::VAR_STRING, 255),
            "tinytext" | "tinyblob" => (wire::BLOB, 255),
            "text" | "blob" => (wire::BLOB, 65_535),
            "mediumtext" | "mediumblob" => (wire::BLOB, 16_777_215),
            _ if self.is_spatial() => (wire::GEOMETRY, u32::MAX),
            _ => (wire::BLOB, u32::MAX),
        };
        let class = self.class();
        let is_text = class == Class::Text;
        let lengths = self
            .members
            .iter()
            .map(|member| member.chars().count() as u64);
        let size = match self.word {
            "enum" => lengths.max(),
            "set" => lengths.reduce(|sum, next| sum + 1 + next),
            "tinytext" | "text" | "mediumtext" => self.length_max(),
            _ => self.size,
        };
        let size = size.and_then(|size| u32::try_from(size).ok());
        let length = match (size, is_text) {
            (Some(size), true) => size.saturating_mul(4),
            (Some(size), false) if class.is_time() => length + size + u32::from(size > 0),
            (Some(size), false) if class == Class::Decimal => size + 2,
            (Some(size), false) => size,
            (None, _) => length,
        };
        ColumnKind {
            wire,
            length,
            decimals: self.decimals(),
            flags: self.flags(class, binary_collation),
            charset: if is_text { 255 } else { 63 },
        }
    }

    /// Digits behind the point, or behind the second.
    pub fn decimals(&self) -> u8 {
        let digits = match self.class() {
            Class::Decimal => self.scale,
            Class::Double => {
                return self
                    .scale
                    .map_or(31, |scale| u8::try_from(scale).unwrap_or(31));
            }
            Class::Time | Class::Moment => self.size,
            _ => None,
        };
        digits.map_or(0, |digits| u8::try_from(digits).unwrap_or(0))
    }

    fn flags(&self, class: Class, binary_collation: bool) -> u16 {
        let mut all = 0;
        let mut set = |flag, on| all |= if on { flag } else { 0 };
        set(flags::UNSIGNED, self.unsigned || self.word == "year");
        set(flags::ZEROFILL, self.zerofill);
        // Clients write what is NUMERIC without quotes, and a BIT comes as bytes.
        set(flags::NUMERIC, class.is_number() && self.word != "bit");
        set(
            flags::BLOB,
            self.word.ends_with("text") || self.word.ends_with("blob") || self.is_spatial(),
        );
        set(flags::ENUM, self.word == "enum");
        set(flags::SET, self.word == "set");
        set(flags::TIMESTAMP, self.word == "timestamp");
        let binary = !matches!(
            class,
            Class::Text | Class::Integer | Class::Decimal | Class::Double
        );
        set(flags::BINARY, binary || binary_collation);
        all
    }
}

fn length(length: &Option<CharacterLength>, default: u64) -> Result<u64, MysqlError> {
    match length {
        None => Ok(default),
        Some(CharacterLength::IntegerLength { length, .. }) => Ok(*length),
        Some(CharacterLength::Max) => Err(MysqlError::unsupported("VARCHAR(MAX)")),
    }
}

fn enum_members(members: &[EnumMember]) -> Result<Vec<String>, MysqlError> {
    members
        .iter()
        .map(|member| match member {
            EnumMember::Name(name) => Ok(name.clone()),
            EnumMember::NamedValue(..) => Err(MysqlError::unsupported("ENUM with numbers")),
        })
        .collect()
}

/// A text as MySQL writes it.
pub fn quote_text(text: &str) -> String {
    let mut quoted = String::from("'");
    for c in text.chars() {
        match c {
            '\'' => quoted.push_str("''"),
            '\\' => quoted.push_str("\\\\"),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\0' => quoted.push_str("\\0"),
            other => quoted.push(other),
        }
    }
    quoted.push('\'');
    quoted
}

/// A name as MySQL writes it.
pub fn quote_name(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// The type of an expression.
pub fn kind_of(class: Class) -> ColumnKind {
    let (wire, length, decimals) = match class {
        Class::Integer => (wire::LONGLONG, 21, 0),
        Class::Decimal => (wire::DECIMAL, 33, 4),
        Class::Double => (wire::DOUBLE, 23, 31),
        Class::Text => (wire::VAR_STRING, 1_020, 31),
        Class::Bytes => (wire::VAR_STRING, 255, 31),
        Class::Date => (wire::DATE, 10, 0),
        Class::Time => (wire::TIME, 10, 0),
        Class::Moment => (wire::DATETIME, 19, 0),
        Class::Json => (wire::JSON, u32::MAX, 31),
        Class::Null => (wire::NULL, 0, 0),
    };
    let is_text = class == Class::Text;
    ColumnKind {
        wire,
        length,
        decimals,
        flags: if is_text {
            0
        } else if class.is_number() {
            flags::BINARY | flags::NUMERIC
        } else {
            flags::BINARY
        },
        charset: if is_text { 255 } else { 63 },
    }
}
