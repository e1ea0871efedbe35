//! The type of a value, and the type that several values make together.

use tidegate_mysql_functions::collation::Collation as Weights;
use tidegate_mysql_schema::column_type::{Class, ColumnType, kind_of};
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table};
use tidegate_mysql_schema::types::{ColumnKind, flags, wire};
use tidegate_sql::names;

use super::derivation::{Derivation, Rank};
use super::sql::{Sql, Trait};

/// What MySQL knows of a value before it runs the statement.
#[derive(Debug, Clone)]
pub struct Type {
    /// What its values are.
    pub class: Class,
    /// Its type on the wire, with its sign and its digits.
    pub kind: ColumnKind,
    /// How its text compares.
    pub collation: Collation,
    /// Where that comes from.
    pub derivation: Derivation,
    /// For an ENUM or a SET: its members as arguments of `mysql_index`, which gives its number.
    pub members: Option<Sql>,
    /// A hexadecimal literal: bytes, and where a number is wanted the number that they are.
    pub is_hex: bool,
    /// For a number that may be a blob of its digits, which kind it is. Otherwise plain.
    pub form: Form,
    /// For an exact number: no value has more digits in front of the point. `None` if that is not known.
    pub magnitude: Option<u8>,
    /// A DECIMAL whose scale depends on a parameter or is beyond 30, so that only its digits tell it.
    pub has_own_scale: bool,
    /// A DECIMAL that `%` made of plain numbers.
    pub is_remainder: bool,
    /// Of a column that is part of an index.
    pub is_in_key: bool,
    /// The result of a test, which is `true` or `false` in JSON.
    pub is_truth: bool,
    /// The primary has the newest functions, such as those that order JSON and read it as a number.
    pub has_json_functions: bool,
    /// For a document that was made of one value, its class: the text does not tell a date from a string.
    pub cast_from: Option<Class>,
    /// A document, a date or a time that a column of another type reads as its text.
    pub is_stored_as_text: bool,
    /// A time that MariaDB may lack, so an integer column rounds its fraction as in MySQL.
    pub is_rounded: bool,
    /// STR_TO_DATE by a computed constant: a text that compares as the date or the time that it is.
    pub is_parsed_time: bool,
    /// A text that a date function made. As a number it has the digits of all its parts.
    pub holds_time: bool,
    /// A string parameter that is read as a number: a factor of this double, or the test that chose this time.
    pub numeric_string: Option<Sql>,
}

/// How text compares. Among equals in rank, the later one wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Collation {
    /// Without the case of ASCII letters. Also for bytes that yield to the collation of a column.
    Nocase,
    /// By the weights of a collation that ignores case.
    Unicode(Weights),
    /// By its bytes.
    Binary,
}

/// Types that convert alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Family {
    Integer,
    Year,
    Bit,
    Decimal,
    Float,
    Double,
    Text,
    Bytes,
    /// A hexadecimal literal.
    Hex,
    /// ENUM and SET.
    Members,
    Json,
    Date,
    Time,
    /// DATETIME and TIMESTAMP.
    Moment,
    /// NULL without a type.
    Null,
}

impl Collation {
    /// One of the two.
    pub fn counting_case(counts: bool) -> Self {
        if counts { Self::Binary } else { Self::Nocase }
    }

    /// What to write behind a value for the engine to compare it so.
    pub fn clause(self, trims: bool) -> Sql {
        let clause = match self {
            Self::Nocase | Self::Unicode(_) => " COLLATE NOCASE",
            Self::Binary if trims => " COLLATE RTRIM",
            Self::Binary => " COLLATE BINARY",
        };
        Sql::fixed(clause).marked(Trait::Collate)
    }
}

impl Type {
    /// That of a computed value.
    pub fn of(class: Class) -> Self {
        Self {
            class,
            kind: kind_of(class),
            collation: Collation::Nocase,
            derivation: Derivation::default(),
            members: None,
            is_hex: false,
            form: Form::Plain,
            magnitude: None,
            has_own_scale: false,
            is_remainder: false,
            is_in_key: false,
            is_truth: false,
            has_json_functions: false,
            cast_from: None,
            is_stored_as_text: false,
            is_rounded: false,
            is_parsed_time: false,
            holds_time: false,
            numeric_string: None,
        }
    }

    /// A type as a definition or a CAST writes it.
    pub fn declared(declared: &ColumnType) -> Self {
        let members = (!declared.members.is_empty()).then(|| {
            let all = Vec::from_iter(declared.members.iter().map(|one| names::literal(one)));
            format!("{}, {}", u8::from(declared.word == "set"), all.join(", ")).into()
        });
        Self {
            kind: declared.kind(false),
            magnitude: super::precision::declared(declared),
            collation: Collation::counting_case(declared.class() == Class::Bytes),
            members,
            ..Self::of(declared.class())
        }
    }

    /// That of a table's column.
    pub fn of_column(table: &Table, column: &ColumnDefinition) -> Self {
        let mut own = Self::declared(&column.kind);
        own.collation = Collation::counting_case(table.is_binary(column));
        if own.class == Class::Text {
            own.kind.charset = table.encoding_of(column).number();
            own.derivation = Derivation::of_column(table, column);
        }
        match column.form {
            Form::Collated(weights) => own.collation = Collation::Unicode(weights),
            Form::Decimal | Form::Year => own.form = column.form,
            Form::Unsigned if column.kind.has_64_bits() => own.form = Form::Unsigned,
            Form::Unsigned | Form::Plain | Form::Utc | Form::Bytes => {}
        }
        let mut parts = table
            .keys
            .iter()
            .filter(|key| key.is_index())
            .flat_map(|key| &key.parts);
        own.is_in_key = parts.any(|(name, _)| names::same(name, &column.name));
        let is_binary_text = own.is_binary() && own.class == Class::Text;
        let key = table.key_word(&column.name);
        let mut set = |flag, on| own.kind.flags |= if on { flag } else { 0 };
        set(flags::BINARY, is_binary_text);
        set(flags::NOT_NULL, !column.nullable);
        set(flags::AUTO_INCREMENT, column.auto_increment);
        set(
            flags::NO_DEFAULT,
            !column.nullable && column.default.is_none(),
        );
        set(flags::PRIMARY_KEY, key == "PRI");
        set(flags::UNIQUE_KEY, key == "UNI");
        set(flags::MULTIPLE_KEY, key == "MUL");
        own
    }

    /// The same behind a function or a scalar subquery, where an ENUM is text and a literal is none any more.
    pub fn computed(&self) -> Self {
        Self {
            collation: self.collation_as_text(),
            members: None,
            is_hex: false,
            ..self.clone()
        }
    }

    /// How it converts.
    pub fn family(&self) -> Family {
        match self.class {
            Class::Integer if self.kind.wire == wire::YEAR => Family::Year,
            Class::Integer if self.kind.wire == wire::BIT => Family::Bit,
            Class::Integer => Family::Integer,
            Class::Decimal => Family::Decimal,
            Class::Double if self.kind.wire == wire::FLOAT => Family::Float,
            Class::Double => Family::Double,
            Class::Text | Class::Bytes if self.members.is_some() => Family::Members,
            Class::Text | Class::Bytes if self.is_hex => Family::Hex,
            Class::Text => Family::Text,
            Class::Bytes => Family::Bytes,
            Class::Json => Family::Json,
            Class::Date => Family::Date,
            Class::Time => Family::Time,
            Class::Moment => Family::Moment,
            Class::Null => Family::Null,
        }
    }

    /// True if its text compares by bytes.
    pub fn is_binary(&self) -> bool {
        self.collation == Collation::Binary
    }

    /// True for a number that may be a blob of its digits.
    pub fn may_be_digits(&self) -> bool {
        matches!(self.form, Form::Decimal | Form::Unsigned)
    }

    /// True for UNSIGNED.
    pub fn is_unsigned(&self) -> bool {
        self.kind.flags & flags::UNSIGNED != 0
    }

    /// True for text and bytes.
    pub fn is_string(&self) -> bool {
        matches!(self.class, Class::Text | Class::Bytes)
    }

    /// True for a date or a datetime.
    pub fn is_day(&self) -> bool {
        matches!(self.class, Class::Date | Class::Moment)
    }

    /// What CASE, IF, COALESCE and UNION make of several types.
    pub fn merged<'t>(parts: impl IntoIterator<Item = &'t Self>) -> Self {
        let typed = parts.into_iter().filter(|part| part.class != Class::Null);
        let own = |part: &Self| Self {
            collation: match part.is_string() {
                true => part.collation_as_text(),
                false => Collation::Nocase,
            },
            ..part.computed()
        };
        let all = typed
            .map(own)
            .reduce(|a, b| a.beside(&b).merged_with(&b.beside(&a)));
        let mut all = all.unwrap_or_else(|| Self::of(Class::Null));
        all.kind.flags &= !(flags::ZEROFILL
            | flags::NOT_NULL
            | flags::PRIMARY_KEY
            | flags::UNIQUE_KEY
            | flags::AUTO_INCREMENT);
        all
    }

    /// Beside a text, a document is one in `utf8mb4_bin`, and a BIT is a binary string.
    fn beside(&self, other: &Self) -> Self {
        match self.class == Class::Json && self.has_json_functions && other.class == Class::Text {
            true => Self {
                collation: Collation::Binary,
                derivation: Derivation::new(Rank::Implicit, "utf8mb4_bin"),
                kind: ColumnKind {
                    length: self.kind.length,
                    ..kind_of(Class::Text)
                },
                ..Self::of(Class::Text)
            },
            false if self.family() == Family::Bit && other.class == Class::Text => Self {
                collation: Collation::Binary,
                ..Self::of(Class::Bytes)
            },
            false => self.clone(),
        }
    }

    fn merged_with(&self, other: &Self) -> Self {
        use Class as C;
        let deciding = std::cmp::max_by_key(other, self, |part| {
            (part.is_string(), part.precedence(), part.collation)
        });
        let class = match (self.class, other.class) {
            (x, y) if x == y => x,
            (C::Integer, C::Decimal) | (C::Decimal, C::Integer) => C::Decimal,
            (x, y) if x.is_number() && y.is_number() => C::Double,
            (x, y) if x.is_time() && y.is_time() => C::Moment,
            _ if deciding.class == C::Bytes => C::Bytes,
            _ => C::Text,
        };
        let alike = [self, other].into_iter().find(|part| part.class == class);
        let mut kind = alike.map_or(kind_of(class), |part| part.kind);
        kind.length = self.kind.length.max(other.kind.length);
        if matches!(class, C::Decimal | C::Double) || class.is_time() {
            let digits = |part: &Self| match part.class {
                C::Decimal | C::Double | C::Moment | C::Time => part.kind.decimals,
                _ => 0,
            };
            kind.decimals = digits(self).max(digits(other));
        }
        if class == C::Text && self.kind.charset != other.kind.charset {
            kind.charset = if deciding.class == class {
                deciding.kind
            } else {
                kind_of(class)
            }
            .charset;
        }
        if class == C::Integer && self.kind.wire != other.kind.wire {
            kind.wire = wire::LONGLONG;
        }
        if class == C::Double
            && self.kind.wire != other.kind.wire
            && ![self, other].iter().any(|part| {
                matches!(part.family(), Family::Integer | Family::Year) && part.kind.length < 10
            })
        {
            kind.wire = wire::DOUBLE;
        }
        if !self.is_unsigned() || !other.is_unsigned() {
            kind.flags &= !flags::UNSIGNED;
        }
        Self {
            kind,
            collation: deciding.collation,
            derivation: Derivation {
                trims: deciding.derivation.trims
                    || deciding.trims_beside(self)
                    || deciding.trims_beside(other),
                conflict: Derivation::conflict_of([self, other]),
                ..deciding.derivation.clone()
            },
            magnitude: self.magnitude.zip(other.magnitude).map(|(a, b)| a.max(b)),
            form: match (class, self.may_be_digits() || other.may_be_digits()) {
                (C::Integer, true) => Form::Unsigned,
                (C::Decimal, true) => Form::Decimal,
                _ if kind.is_short_year() && [self.form, other.form].contains(&Form::Year) => {
                    Form::Year
                }
                _ => Form::Plain,
            },
            ..Self::of(class)
        }
    }
}
