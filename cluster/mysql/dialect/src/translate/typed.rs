//! An expression on its way: SQLite's text, and what MySQL would say of its type.

use tidegate_mysql_schema::column_type::{Class, kind_of};
use tidegate_mysql_schema::types::{ColumnKind, Content, flags, wire};
use tidegate_sql::value::Value;

use super::decimals::shortened;

/// The longest text that is written twice where there is another way. Nested, it would double with each level.
const REPEATED_BYTES_MAX: usize = 2 << 10;

/// How tightly the text holds together, so that brackets stand only where they are needed. A chain of a
/// thousand ORs must not become a thousand brackets deep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bond {
    /// `a OR b`
    Or,
    /// `a AND b`
    And,
    /// Any other operator.
    Operator,
    /// A name, a call, a parameter, something in brackets.
    Whole,
}

/// What an expression is, beside its type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Shape {
    /// A column of a table: it has a collation of its own, and perhaps an index.
    Column,
    /// The n-th parameter of the statement, which is a text.
    Given(usize),
    /// The n-th parameter, which is a number.
    Number(usize),
    /// `TRUE` or `FALSE`
    Truth(bool),
    /// A constant of the translation's own or of the text.
    Constant,
    /// Anything else.
    Made,
}

/// An expression.
#[derive(Debug, Clone)]
pub struct Typed {
    /// SQLite's text.
    pub sql: String,
    /// What its values are.
    pub class: Class,
    /// Its type on the wire.
    pub kind: ColumnKind,
    /// What it is.
    pub shape: Shape,
    /// Its text counts case.
    pub binary: bool,
    /// How tightly the text holds together.
    pub bond: Bond,
    /// It holds an aggregate.
    pub aggregate: bool,
    /// For a column: the table's alias, its own name and the column's own name.
    pub origin: Option<[String; 3]>,
    /// For an ENUM or a SET: its members as arguments of `mysql_index`, which gives its number.
    pub members: Option<String>,
    /// What a string is known to hold.
    pub content: Option<Content>,
    /// The client said its collation with COLLATE.
    pub is_collated: bool,
    /// A hexadecimal literal: bytes, and where a number is wanted the number that they are.
    pub is_hex: bool,
}

impl Typed {
    /// A call or something else that needs no brackets.
    pub fn new(sql: impl Into<String>, class: Class) -> Self {
        Self {
            sql: sql.into(),
            class,
            kind: kind_of(class),
            shape: Shape::Made,
            binary: false,
            bond: Bond::Whole,
            aggregate: false,
            origin: None,
            members: None,
            content: None,
            is_collated: false,
            is_hex: false,
        }
    }

    /// The same with this bond.
    pub fn bound(self, bond: Bond) -> Self {
        Self { bond, ..self }
    }

    /// The same, as this.
    pub fn shaped(self, shape: Shape) -> Self {
        Self { shape, ..self }
    }

    /// The same with so many digits behind the point or the second.
    pub fn with_decimals(mut self, decimals: u8) -> Self {
        self.kind.decimals = decimals;
        self
    }

    /// The same, holding an aggregate if one of these does.
    pub fn over<'t>(mut self, parts: impl IntoIterator<Item = &'t Self>) -> Self {
        self.aggregate |= parts.into_iter().any(|part| part.aggregate);
        self
    }

    /// The text as a part of something that holds so tightly.
    pub fn within(&self, bond: Bond) -> String {
        if self.bond < bond {
            format!("({})", self.sql)
        } else {
            self.sql.clone()
        }
    }

    /// The text as an operand.
    pub fn operand(&self) -> String {
        self.within(Bond::Whole)
    }

    /// What it is where a number is asked for.
    pub fn class_as_number(&self) -> Class {
        match self.members.is_some() || self.is_hex {
            true => Class::Integer,
            false => self.class,
        }
    }

    /// True for a date or a datetime.
    pub fn is_day(&self) -> bool {
        matches!(self.class, Class::Date | Class::Moment)
    }

    /// True for a column of the type YEAR.
    pub fn is_year(&self) -> bool {
        self.kind.wire == wire::YEAR && self.origin.is_some()
    }

    /// True for a column of a subquery in FROM, or of a WITH table.
    pub fn is_derived(&self) -> bool {
        self.origin
            .as_ref()
            .is_some_and(|[_, table, _]| table.is_empty())
    }

    /// True when it may be written twice: it is short, and has the same value each time.
    pub fn is_repeatable(&self) -> bool {
        self.sql.len() <= REPEATED_BYTES_MAX && !is_random(&self.sql)
    }

    /// The bytes that a copy of it takes.
    pub fn size(&self) -> usize {
        self.sql.len() + self.members.as_ref().map_or(0, String::len)
    }

    /// A sum or a product of decimals as the decimal that it is: a double may be a little off.
    pub fn exact(self) -> Self {
        if self.class != Class::Decimal {
            return self;
        }
        let sql = format!("mysql_exact({}, {})", self.sql, self.kind.decimals);
        Self {
            sql,
            bond: Bond::Whole,
            ..self
        }
    }

    /// As a time of day: a day alone has none.
    pub fn clock(&self) -> String {
        match self.class {
            Class::Date => format!("({} || ' 00:00:00')", self.operand()),
            _ => self.sql.clone(),
        }
    }

    /// As a number: what its text begins with, or the digits of a moment.
    pub fn number(&self) -> String {
        if let Some(members) = &self.members {
            return format!("mysql_index({}, {members})", self.sql);
        }
        match self.class {
            _ if self.is_hex => format!(
                "CAST(mysql_conv(mysql_hex({}), 16, 10) AS INTEGER)",
                self.sql
            ),
            Class::Text | Class::Bytes | Class::Json => format!("mysql_number({})", self.sql),
            class if class.is_time() => format!("mysql_as_number({})", self.sql),
            _ => self.operand(),
        }
    }

    /// As text: numbers as MySQL prints them.
    pub fn text(&self) -> String {
        if let Some(rounded) = shortened("round", self, &self.kind.decimals.to_string()) {
            return rounded;
        }
        match self.class {
            Class::Decimal => format!("mysql_fixed({}, {})", self.sql, self.kind.decimals),
            Class::Double if self.kind.decimals < 31 => {
                format!("mysql_fixed({}, {})", self.sql, self.kind.decimals)
            }
            Class::Double => format!("mysql_text({})", self.sql),
            Class::Integer
                if self.is_year()
                    || (self.origin.is_some() && self.kind.flags & flags::ZEROFILL != 0) =>
            {
                let (value, width) = (&self.sql, self.kind.length);
                format!("(CASE WHEN {value} IS NOT NULL THEN printf('%0{width}d', {value}) END)")
            }
            _ => self.operand(),
        }
    }

    /// True for an operand whose collation the engine knows.
    pub fn has_collation(&self) -> bool {
        self.shape == Shape::Column
    }
}

/// True for a text whose value may differ each time it is computed.
pub fn is_random(sql: &str) -> bool {
    let has = |call| sql.contains(call);
    ["random(", "uuid4", "uuid("].into_iter().any(has)
}

/// What CASE, IF, COALESCE and UNION make of several types.
pub fn merged(parts: &[&Typed]) -> (Class, ColumnKind, bool) {
    let typed = parts.iter().filter(|part| part.class != Class::Null);
    let mut found: Option<(Class, ColumnKind)> = None;
    for part in typed {
        found = Some(match found {
            None => (part.class, part.kind),
            Some((class, kind)) => merge((class, kind), (part.class, part.kind)),
        });
    }
    let (class, mut kind) = found.unwrap_or((Class::Null, kind_of(Class::Null)));
    kind.flags &=
        !(flags::NOT_NULL | flags::PRIMARY_KEY | flags::UNIQUE_KEY | flags::AUTO_INCREMENT);
    let is_signed =
        |part: &&&Typed| part.class != Class::Null && part.kind.flags & flags::UNSIGNED == 0;
    if parts.iter().any(|part| is_signed(&part)) {
        kind.flags &= !flags::UNSIGNED;
    }
    let binary = parts.iter().any(|part| part.binary && part.is_string());
    (class, kind, binary)
}

/// One of several parts, as the type that they make together.
pub fn as_merged(part: &Typed, class: Class, kind: &ColumnKind) -> String {
    let has_form = part.class == Class::Moment && part.kind.decimals == kind.decimals;
    match class {
        Class::Text | Class::Bytes if part.class.is_number() => {
            format!("mysql_text({})", part.text())
        }
        Class::Moment if part.is_day() && !has_form => {
            format!("mysql_moment({}, {})", part.sql, kind.decimals.min(6))
        }
        _ => part.operand(),
    }
}

fn merge(a: (Class, ColumnKind), b: (Class, ColumnKind)) -> (Class, ColumnKind) {
    use Class as C;
    let class = match (a.0, b.0) {
        (x, y) if x == y => x,
        (C::Integer, C::Decimal) | (C::Decimal, C::Integer) => C::Decimal,
        (x, y) if x.is_number() && y.is_number() => C::Double,
        (C::Date, C::Moment) | (C::Moment, C::Date) => C::Moment,
        (C::Bytes, _) | (_, C::Bytes) => C::Bytes,
        _ => C::Text,
    };
    let mut kind = if a.0 == class {
        a.1
    } else if b.0 == class {
        b.1
    } else {
        kind_of(class)
    };
    kind.length = a.1.length.max(b.1.length);
    if matches!(class, C::Decimal | C::Double) || class.is_time() {
        let digits = |(class, kind): (Class, ColumnKind)| match class {
            C::Decimal | C::Double | C::Moment | C::Time => kind.decimals,
            _ => 0,
        };
        kind.decimals = digits(a).max(digits(b));
    }
    if class == C::Integer && a.1.wire != b.1.wire {
        kind.wire = wire::LONGLONG;
    }
    (class, kind)
}

/// A column of a result: its name and what it is.
pub(super) type Output = (String, Typed);

/// The value of a number that the text holds.
pub(super) fn number_value(sql: &str) -> Option<Value> {
    let digits = sql.strip_prefix('-').unwrap_or(sql);
    if !digits.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    match (sql.parse::<i64>(), sql.parse::<f64>()) {
        (Ok(integer), _) => Some(Value::Integer(integer)),
        (_, Ok(real)) => Some(Value::Real(real)),
        _ => None,
    }
}
