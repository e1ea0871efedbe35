//! A bound expression: its tree of the engine's SQL, and what MySQL would say of its type.

use std::ops::{Deref, DerefMut};

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::fit::Fit;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::types::{Content, MysqlError, wire};
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::sql::{Sql, Trait, compose};
use super::value_type::{Collation, Family, Type};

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

/// Where a column comes from.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    /// The name that its table goes by.
    pub alias: String,
    /// The table's own name; empty for a subquery.
    pub table: String,
    /// The column's own name there.
    pub column: String,
}

/// An expression. It dereferences to its type.
#[derive(Debug, Clone)]
pub struct Typed {
    /// What the engine computes.
    pub sql: Sql,
    /// Its type.
    pub ty: Type,
    /// What it is.
    pub shape: Shape,
    /// How tightly the text holds together.
    pub bond: Bond,
    /// It holds an aggregate.
    pub aggregate: bool,
    /// For a column of a result: its warning is raised where it is read.
    pub is_deferred: bool,
    /// For a quotient that a subquery in FROM selects: the column holds its [digits](Self::digits).
    pub gives_digits: bool,
    /// For a column.
    pub origin: Option<Origin>,
    /// What a string is known to hold.
    pub content: Option<Content>,
}

/// A column of a result: its name and what it is.
pub type Output = (String, Typed);

impl Typed {
    /// A call or something else that needs no brackets.
    pub fn new(sql: impl Into<Sql>, class: Class) -> Self {
        Self::of(sql, Type::of(class))
    }

    /// The same of a given type.
    pub fn of(sql: impl Into<Sql>, ty: Type) -> Self {
        Self {
            sql: sql.into(),
            ty,
            shape: Shape::Made,
            bond: Bond::Whole,
            aggregate: false,
            is_deferred: false,
            gives_digits: false,
            origin: None,
            content: None,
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

    /// The same with this collation.
    pub fn with_collation(mut self, collation: Collation) -> Self {
        self.collation = collation;
        self
    }

    /// The same, holding an aggregate if one of these does.
    pub fn over<'t>(mut self, parts: impl IntoIterator<Item = &'t Self>) -> Self {
        self.aggregate |= parts.into_iter().any(|part| part.aggregate);
        self
    }

    /// The result of IF or CASE with these tests. Only MySQL takes `x'…'` for true, and it stores a chosen time as text.
    /// Among its `choices`, a FLOAT stays one beside a BIGINT.
    pub fn chosen_by(mut self, tests: &[Self], choices: &[&Self]) -> Self {
        let is_hex =
            |test: &Self| test.is_hex || (test.is_constant() && test.sql.has(Trait::HexNumber));
        self.is_stored_as_text |= self.class.is_time() && tests.iter().any(is_hex);
        let keeps_float = |it: &&Self| matches!(it.kind.wire, wire::FLOAT | wire::LONGLONG);
        if self.class == Class::Double
            && tests.iter().any(is_hex)
            && choices.iter().all(keeps_float)
        {
            self.kind.wire = wire::FLOAT;
        }
        self.numeric_string = tests
            .first()
            .filter(|_| self.class.is_time())
            .and_then(Self::deciding_string);
        self
    }

    /// The parameter that it is, if that is a string, or else [`Type::numeric_string`].
    pub fn deciding_string(&self) -> Option<Sql> {
        match self.family() == Family::Text && self.sql.as_parameter().is_some() {
            true => Some(self.sql.clone()),
            false => self.numeric_string.clone(),
        }
    }

    /// As a part of something that holds so tightly.
    pub fn within(&self, bond: Bond) -> Sql {
        if self.bond < bond {
            compose("({})", &[&self.sql])
        } else {
            self.sql.clone()
        }
    }

    /// As an operand.
    pub fn operand(&self) -> Sql {
        self.within(Bond::Whole)
    }

    /// The value of a numeric constant.
    pub fn constant(&self) -> Option<Value> {
        let digits = self.sql.as_number()?;
        let integer = digits.parse().map(Value::Integer);
        integer.or_else(|_| digits.parse().map(Value::Real)).ok()
    }

    /// True for a value that is the same for all rows.
    pub fn is_constant(&self) -> bool {
        self.is_repeatable() && !self.sql.has(Trait::Column) && !self.aggregate
    }

    /// True for a column of the type YEAR.
    pub fn is_year(&self) -> bool {
        self.family() == Family::Year && self.origin.is_some()
    }

    /// True for a YEAR(2).
    pub fn is_short_year(&self) -> bool {
        self.class == Class::Integer && self.kind.is_short_year()
    }

    /// True for a YEAR(2) of an earlier release, which stores 2000 also as 0.
    pub fn is_loose_year(&self) -> bool {
        self.is_short_year() && self.form != Form::Year
    }

    /// A YEAR with its century. A computed YEAR(2) has two digits, and a [loose](Self::is_loose_year) one may be 0.
    pub fn full_year(&self) -> Sql {
        match self.is_loose_year() || (self.is_short_year() && !self.is_year()) {
            true if self.sql.has(Trait::Random) => compose(
                "mysql_fit(CAST({} AS TEXT), {})",
                &[
                    &self.sql,
                    &Sql::from(names::literal(&Fit::of_year().print())),
                ],
            ),
            true => compose(
                "({year} + CASE WHEN {year} < 70 THEN 2000 WHEN {year} < 100 THEN 1900 ELSE 0 END)",
                &[&self.operand()],
            ),
            false => self.operand(),
        }
    }

    /// True when a condition must test its [number](Self::number), and not the value.
    pub fn is_tested_as_number(&self) -> bool {
        self.is_string() || matches!(self.class, Class::Json | Class::Time) || self.is_short_year()
    }

    /// A YEAR(2) as the number below 100 that expressions read. It stores its century too.
    pub fn short_year(&self) -> Option<Self> {
        self.is_short_year().then(|| {
            Self::new(compose("({} % 100)", &[&self.operand()]), Class::Integer)
                .with_sign(true)
                .over([self])
        })
    }

    /// A YEAR as an integer, beside which 99 is not 1999.
    pub fn without_year(mut self) -> Self {
        if self.is_year() {
            self.kind.wire = wire::SHORT;
        }
        self
    }

    /// True for a column of a subquery in FROM, or of a WITH table.
    pub fn is_derived(&self) -> bool {
        (self.origin.as_ref()).is_some_and(|origin| origin.table.is_empty())
    }

    /// True when it may be written twice: it is short, and has the same value each time.
    pub fn is_repeatable(&self) -> bool {
        self.sql.len() <= REPEATED_BYTES_MAX && !self.sql.has(Trait::Random)
    }

    /// The bytes that it may print as.
    pub fn size(&self) -> usize {
        self.sql.len() + self.members.as_ref().map_or(0, Sql::len)
    }

    /// A DECIMAL rounded to its scale: a double may be a little off, and a quotient has more digits.
    pub fn exact(self) -> Self {
        if self.class != Class::Decimal {
            return self;
        }
        let call = match self.may_be_digits() {
            true => "mysql_wide({}, {})",
            false => "mysql_exact({}, {})",
        };
        Self {
            sql: compose(
                call,
                &[
                    self.digits()
                        .filter(|_| self.may_be_digits())
                        .unwrap_or(&self.sql),
                    &self.kind.decimals,
                ],
            ),
            bond: Bond::Whole,
            ..self
        }
    }

    /// True for an operand whose collation the engine knows.
    pub fn has_collation(&self) -> bool {
        self.shape == Shape::Column
    }
}

impl Deref for Typed {
    type Target = Type;

    fn deref(&self) -> &Type {
        &self.ty
    }
}

impl DerefMut for Typed {
    fn deref_mut(&mut self) -> &mut Type {
        &mut self.ty
    }
}

/// 1241
pub fn not_as_wide(columns: usize) -> MysqlError {
    let message = format!("Operand should contain {columns} column(s)");
    MysqlError::of(errors::OPERAND_COLUMNS, message)
}
