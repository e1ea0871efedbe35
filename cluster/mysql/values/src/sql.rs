//! The engine's SQL as a tree, which is printed when its statement is complete.
//!
//! Columns, tables and constants are leaves of their own, and a node knows the [`Trait`]s of all that is below it. So
//! no decision has to read text, in which a name or a string could look like anything. A part that is used twice is
//! shared, not copied.

use std::fmt;
use std::ops::{Add, AddAssign};
use std::sync::Arc;

use tidegate_sql::names;

/// An expression, a query, or a part of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sql(Piece);

/// What holds for a tree if it holds for any part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trait {
    /// It reads a column.
    Column,
    /// It has a SELECT.
    Query,
    /// Its value may differ each time it is computed.
    Random,
    /// It has a window function.
    Window,
    /// It has a COLLATE, which the engine applies to a whole comparison.
    Collate,
    /// It has a BETWEEN, whose operand the engine copies.
    Between,
    /// It converts a value, or divides, which can warn or fail.
    Warns,
    /// It decodes numbers or text to bytes, which may be NUL.
    Decodes,
    /// It makes a time that may have a fraction of a second, although its type has none.
    Fraction,
    /// It computes with a number that may have more digits than a double.
    Wide,
    /// It reads `x'…'` as a number or an ENUM as a double, which MariaDB does not. So a column takes it by MySQL 8's rules.
    HexNumber,
    /// It reads a DECIMAL user variable.
    Variable,
    /// It divides exact numbers, which gives more places than the type has.
    Quotient,
    /// It calls a function with an effect, so the engine does not merge its copies.
    Effect,
    /// It calls a stored function.
    StoredCall,
}

/// A column of something in FROM.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ColumnId {
    /// The name that its table goes by. Empty where the statement names none, as in a CHECK.
    pub alias: String,
    /// Its name there.
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Piece {
    Fixed(&'static str),
    Node(Arc<Node>),
}

#[derive(Debug, PartialEq, Eq)]
struct Node {
    bytes: usize,
    traits: u16,
    meaning: Meaning,
    text: String,
    /// They follow the text.
    parts: Vec<Sql>,
}

#[derive(Debug, PartialEq, Eq)]
enum Meaning {
    Syntax,
    Null,
    Number,
    /// With its place among those of the step, from zero.
    Parameter(usize),
    Column(Box<ColumnId>),
    /// With its name in the engine.
    Table(Box<str>),
    /// A double, whose second part gives its digits, and whose fourth its scale.
    OpenScale,
    /// A DECIMAL, whose second part gives its digits.
    Digits,
    /// A value that is read through a function, whose second part is the value as it is stored.
    Decoded,
}

/// What can stand in a template.
pub trait Part {
    /// As a tree.
    fn to_sql(&self) -> Sql;
}

/// `join` for trees.
pub trait Joined {
    /// The parts with a separator between them.
    fn joined(&self, separator: &'static str) -> Sql;
}

/// Fills a template. Each `{}` takes the next part. So does a `{name}` where it first appears, and then stands for
/// that part again.
pub fn compose(template: &'static str, parts: &[&dyn Part]) -> Sql {
    let mut given = parts.iter();
    let mut named: Vec<(&str, Sql)> = Vec::new();
    let (mut all, mut rest) = (Vec::with_capacity(2 * parts.len() + 1), template);
    while let Some((before, behind)) = rest.split_once('{') {
        let name;
        (name, rest) = behind
            .split_once('}')
            .expect("a template closes its braces");
        let part = match named.iter().find(|(known, _)| *known == name) {
            Some((_, part)) => part.clone(),
            None => given.next().expect("a part for each place").to_sql(),
        };
        if !name.is_empty() {
            named.push((name, part.clone()));
        }
        all.extend([Sql::fixed(before), part]);
    }
    assert!(given.next().is_none(), "a place for each part: {template}");
    all.push(Sql::fixed(rest));
    all.into_iter().collect()
}

impl Sql {
    /// Nothing.
    pub const EMPTY: Self = Self::fixed("");

    /// Words of the translation's own.
    pub const fn fixed(text: &'static str) -> Self {
        Self(Piece::Fixed(text))
    }

    /// The constant NULL.
    pub fn null() -> Self {
        Self::node(Meaning::Null, "NULL".into(), Vec::new(), 0)
    }

    /// A numeric constant, as it is written.
    pub fn number(digits: impl ToString) -> Self {
        Self::node(Meaning::Number, digits.to_string(), Vec::new(), 0)
    }

    /// The parameter at this place, counted from zero.
    pub fn parameter(at: usize) -> Self {
        Self::node(
            Meaning::Parameter(at),
            format!("?{}", at + 1),
            Vec::new(),
            0,
        )
    }

    /// A column of the table that goes by `alias`.
    pub fn column(alias: &str, name: &str) -> Self {
        let text = match alias {
            "" => names::quote(name),
            _ => format!("{}.{}", names::quote(alias), names::quote(name)),
        };
        let (alias, name) = (alias.to_owned(), name.to_owned());
        let meaning = Meaning::Column(Box::new(ColumnId { alias, name }));
        Self::node(meaning, text, Vec::new(), Trait::Column.bit())
    }

    /// A table in FROM.
    pub fn table(name: &str, alias: &str) -> Self {
        let text = format!("{} AS {}", names::quote(name), names::quote(alias));
        Self::node(Meaning::Table(name.into()), text, Vec::new(), 0)
    }

    /// The number for an expression that gives the digits of a DECIMAL.
    pub fn of_digits(digits: Self) -> Self {
        let call = match digits.has(Trait::Wide) {
            true => "mysql_wide(",
            false => "mysql_decimal_number(",
        };
        let parts = vec![Self::fixed(call), digits, Self::fixed(")")];
        Self::node(Meaning::Digits, String::new(), parts, 0)
    }

    /// The same for the digits of a quotient.
    pub fn of_quotient(digits: Self) -> Self {
        Self::of_digits(digits.marked(Trait::Wide).marked(Trait::Quotient))
    }

    /// A double for a DECIMAL whose scale is computed. One that `is_stored` fails unless that scale is zero.
    pub fn of_open_scale(digits: Self, scale: Self, is_stored: bool) -> Self {
        let call = match is_stored {
            true => "mysql_expect_whole(mysql_decimal(",
            false => "mysql_number(mysql_decimal(",
        };
        let [call, round, end] = [call, ", 0, 'round', ", ", 0))"].map(Self::fixed);
        let parts = vec![call, digits, round, scale, end];
        Self::node(Meaning::OpenScale, String::new(), parts, 0)
    }

    /// The digits and the scale that [`Self::of_open_scale`] was given.
    pub fn as_open_scale(&self) -> Option<(&Self, &Self)> {
        let node = self
            .root()
            .filter(|node| node.meaning == Meaning::OpenScale)?;
        node.parts.get(1).zip(node.parts.get(3))
    }

    /// A stored value between the two halves of the call that reads it.
    pub fn decoded([before, after]: &[Self; 2], stored: Self) -> Self {
        let parts = vec![before.clone(), stored, after.clone()];
        Self::node(Meaning::Decoded, String::new(), parts, 0)
    }

    /// What [`Self::decoded`] was given.
    pub fn as_stored(&self) -> Option<&Self> {
        let node = self
            .root()
            .filter(|node| node.meaning == Meaning::Decoded)?;
        node.parts.get(1)
    }

    /// Without the call that reads it, if it has one.
    pub fn bare(&self) -> &Self {
        self.as_stored().unwrap_or(self)
    }

    /// Another stored value, read in the same way as this one.
    pub fn with_stored(&self, stored: Self) -> Self {
        match self.root().filter(|node| node.meaning == Meaning::Decoded) {
            Some(Node { parts, .. }) => {
                Self::decoded(&[parts[0].clone(), parts[2].clone()], stored)
            }
            None => stored,
        }
    }

    /// The same with one more trait.
    pub fn marked(self, with: Trait) -> Self {
        Self::node(Meaning::Syntax, String::new(), vec![self], with.bit())
    }

    /// True if any part has this trait.
    pub fn has(&self, wanted: Trait) -> bool {
        self.traits() & wanted.bit() != 0
    }

    /// The bytes that it prints as.
    pub fn len(&self) -> usize {
        match &self.0 {
            Piece::Fixed(text) => text.len(),
            Piece::Node(node) => node.bytes,
        }
    }

    /// True if it prints nothing.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// True for the constant NULL.
    pub fn is_null(&self) -> bool {
        self.root()
            .is_some_and(|node| node.meaning == Meaning::Null)
    }

    /// The digits of a numeric constant.
    pub fn as_number(&self) -> Option<&str> {
        let node = self.root()?;
        (node.meaning == Meaning::Number).then_some(&node.text)
    }

    /// The place of a parameter.
    pub fn as_parameter(&self) -> Option<usize> {
        match self.root()?.meaning {
            Meaning::Parameter(at) => Some(at),
            _ => None,
        }
    }

    /// The column that it is.
    pub fn as_column(&self) -> Option<&ColumnId> {
        match &self.bare().root()?.meaning {
            Meaning::Column(id) => Some(id),
            _ => None,
        }
    }

    /// What [`Self::of_digits`] was given.
    pub fn as_digits(&self) -> Option<&Self> {
        let node = self.root().filter(|node| node.meaning == Meaning::Digits)?;
        node.parts.get(1)
    }

    /// True if it reads a column of the table that goes by `alias`.
    pub fn reads_column_of(&self, alias: &str) -> bool {
        self.any(|meaning| matches!(meaning, Meaning::Column(id) if names::same(&id.alias, alias)))
    }

    /// True if it reads a column of this name, in any table.
    pub fn reads_column(&self, name: &str) -> bool {
        self.any(|meaning| matches!(meaning, Meaning::Column(id) if names::same(&id.name, name)))
    }

    /// True if a query in it reads this table, under any alias.
    pub fn reads_table(&self, name: &str) -> bool {
        self.any(|meaning| matches!(meaning, Meaning::Table(own) if names::same(own, name)))
    }

    /// True if they differ in parameters at most. Each string of a statement is a parameter of its own.
    pub fn is_like(&self, other: &Self) -> bool {
        fn text(part: &Sql) -> &str {
            match &part.0 {
                Piece::Fixed(text) => text,
                Piece::Node(node) if matches!(node.meaning, Meaning::Parameter(_)) => "?",
                Piece::Node(node) => &node.text,
            }
        }
        self.in_order().map(text).eq(other.in_order().map(text))
    }

    /// How often it has this part.
    pub fn count(&self, part: &Self) -> usize {
        self.in_order().filter(|own| *own == part).count()
    }

    fn node(meaning: Meaning, text: String, parts: Vec<Self>, traits: u16) -> Self {
        let sizes = parts.iter().map(Self::len);
        Self(Piece::Node(Arc::new(Node {
            bytes: sizes.fold(text.len(), usize::saturating_add),
            traits: parts.iter().fold(traits, |all, part| all | part.traits()),
            meaning,
            text,
            parts,
        })))
    }

    fn root(&self) -> Option<&Node> {
        match &self.0 {
            Piece::Fixed(_) => None,
            Piece::Node(node) => Some(node),
        }
    }

    fn traits(&self) -> u16 {
        self.root().map_or(0, |node| node.traits)
    }

    fn any(&self, is_wanted: impl Fn(&Meaning) -> bool) -> bool {
        let mut nodes = self.in_order().filter_map(Self::root);
        nodes.any(|node| is_wanted(&node.meaning))
    }

    /// Without recursion: a chain of UNIONs or of assignments is thousands of levels deep.
    fn in_order(&self) -> impl Iterator<Item = &Self> {
        let mut open = vec![self];
        std::iter::from_fn(move || {
            let next = open.pop()?;
            open.extend(next.root().iter().flat_map(|node| node.parts.iter().rev()));
            Some(next)
        })
    }
}

impl Trait {
    fn bit(self) -> u16 {
        1 << self as u16
    }
}

impl fmt::Display for Sql {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.in_order().try_for_each(|part| match &part.0 {
            Piece::Fixed(text) => f.write_str(text),
            Piece::Node(node) => f.write_str(&node.text),
        })
    }
}

impl Drop for Node {
    /// Without recursion, too.
    fn drop(&mut self) {
        while let Some(Sql(piece)) = self.parts.pop() {
            if let Piece::Node(node) = piece
                && let Some(mut node) = Arc::into_inner(node)
            {
                self.parts.append(&mut node.parts);
            }
        }
    }
}

impl Default for Sql {
    fn default() -> Self {
        Self::EMPTY
    }
}

impl FromIterator<Sql> for Sql {
    fn from_iter<I: IntoIterator<Item = Sql>>(parts: I) -> Self {
        let mut parts = Vec::from_iter(parts);
        parts.retain(|part| !part.is_empty());
        match parts.len() {
            0 | 1 => parts.pop().unwrap_or_default(),
            _ => Self::node(Meaning::Syntax, String::new(), parts, 0),
        }
    }
}

impl From<&'static str> for Sql {
    fn from(text: &'static str) -> Self {
        Self::fixed(text)
    }
}

/// For what has no meaning to the translation: a quoted name or a string.
impl From<String> for Sql {
    fn from(text: String) -> Self {
        Self::node(Meaning::Syntax, text, Vec::new(), 0)
    }
}

impl<T: Into<Sql>> Add<T> for Sql {
    type Output = Self;

    fn add(self, next: T) -> Self {
        [self, next.into()].into_iter().collect()
    }
}

impl<T: Into<Sql>> AddAssign<T> for Sql {
    fn add_assign(&mut self, next: T) {
        *self = std::mem::take(self) + next;
    }
}

impl Joined for [Sql] {
    fn joined(&self, separator: &'static str) -> Sql {
        let all = self
            .iter()
            .flat_map(|part| [Sql::fixed(separator), part.clone()]);
        all.skip(1).collect()
    }
}

impl Part for Sql {
    fn to_sql(&self) -> Sql {
        self.clone()
    }
}

impl<T: Part + ?Sized> Part for &T {
    fn to_sql(&self) -> Sql {
        (**self).to_sql()
    }
}

impl Part for str {
    fn to_sql(&self) -> Sql {
        self.to_owned().into()
    }
}

impl Part for String {
    fn to_sql(&self) -> Sql {
        self.clone().into()
    }
}

impl Part for u8 {
    fn to_sql(&self) -> Sql {
        Sql::number(self)
    }
}

impl Part for i64 {
    fn to_sql(&self) -> Sql {
        Sql::number(self)
    }
}

impl Part for usize {
    fn to_sql(&self) -> Sql {
        Sql::number(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_looks_like_sql_is_only_a_name() {
        let column = Sql::column("t", "random() \"u\".x");
        let query = compose(
            "SELECT {a} + {a} FROM {}",
            &[&column, &Sql::table("u", "t")],
        );
        assert_eq!(query.to_string().len(), query.len());
        assert!(query.reads_table("u") && !query.reads_table("t"));
        assert!(query.reads_column_of("t") && !query.reads_column_of("u"));
        assert!(!query.has(Trait::Random));
        assert!((query + Sql::fixed("random()").marked(Trait::Random)).has(Trait::Random));
    }

    #[test]
    fn a_deep_tree_takes_no_stack() {
        let deep = (0..200_000).fold(Sql::number(1), |all, _| all + "+1");
        assert_eq!(deep.to_string().len(), 400_001);
    }
}
