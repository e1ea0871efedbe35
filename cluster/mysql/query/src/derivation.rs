//! Where the collation of a string comes from, which decides between strings that meet.

use std::cmp::Reverse;
use std::sync::Arc;

use tidegate_mysql_functions::collation::Collation as Weights;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table, counts_case, pads};

use super::Translator;
use super::sql::{Sql, compose};
use super::typed::Typed;
use super::value_type::{Collation, Family, Type};

/// MySQL's coercibility. The lowest decides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    Collate = 0,
    /// A column or a cast.
    Implicit = 2,
    /// `USER()` and its like.
    System = 3,
    #[default]
    Constant = 4,
    Number = 5,
    Null = 6,
}

/// The collation of a string as MySQL names it.
#[derive(Debug, Clone, Default)]
pub struct Derivation {
    pub rank: Rank,
    /// `None` for that of the connection.
    pub name: Option<Arc<str>>,
    /// From a table of version 1, which compares as it always has.
    pub is_earlier: bool,
    /// Where case counts, the engine compares it by RTRIM.
    pub trims: bool,
    /// It was made of strings with these collations, of which neither yields.
    pub conflict: Option<[Arc<str>; 2]>,
}

impl Derivation {
    /// For a name in lower case.
    pub fn new(rank: Rank, name: &str) -> Self {
        let trims = counts_case(name) && pads(name);
        let name = match name.split_once('_') {
            Some(("utf8", rest)) => format!("utf8mb3_{rest}").into(),
            Some(("uca1400", _)) => format!("utf8mb4_{name}").into(),
            _ => name.into(),
        };
        Self {
            rank,
            name: Some(name),
            is_earlier: false,
            trims,
            conflict: None,
        }
    }

    /// With the default collation of a character set.
    pub fn of_charset(rank: Rank, charset: &str) -> Self {
        let language = match charset {
            "utf8mb4" => "0900_ai",
            "latin1" | "dec8" | "swe7" => "swedish",
            "big5" | "gb2312" | "gbk" | "gb18030" => "chinese",
            "ujis" | "sjis" | "cp932" | "eucjpms" => "japanese",
            "euckr" => "korean",
            "hp8" => "english",
            "latin5" => "turkish",
            "tis620" => "thai",
            _ => "general",
        };
        Self::new(rank, &format!("{charset}_{language}_ci"))
    }

    /// That of `information_schema`. Names of tables and columns ignore only the case of ASCII letters.
    pub fn of_catalogue() -> Self {
        Self {
            is_earlier: true,
            ..Self::new(Rank::Implicit, "utf8mb3_general_ci")
        }
    }

    /// That of a column of text.
    pub fn of_column(table: &Table, column: &ColumnDefinition) -> Self {
        let (name, charset) = (
            table.collation_of(column),
            column.charset.as_ref().unwrap_or(&table.charset),
        );
        // A definition has this collation for each character set whose own default it does not know.
        let is_stand_in =
            name == "utf8mb4_0900_ai_ci" && column.collation.is_none() && charset != "utf8mb4";
        let own = if is_stand_in {
            Self::of_charset(Rank::Implicit, charset)
        } else {
            Self::new(Rank::Implicit, name)
        };
        let is_earlier = column.form == Form::Plain
            && (column.stored_binary.is_some()
                || table.current_form(column) != Form::Plain
                || !table.has_current_forms());
        Self {
            is_earlier,
            trims: table.trims(column),
            ..own
        }
    }

    /// Two collations of which neither yields, unless COLLATE decides. MySQL takes the strings from left to right.
    pub(super) fn conflict_of<'t>(
        parts: impl IntoIterator<Item = &'t Type>,
    ) -> Option<[Arc<str>; 2]> {
        let mut strings = Vec::from_iter(
            parts
                .into_iter()
                .filter(|part| part.is_string() || part.class == Class::Json),
        );
        let rank = strings
            .iter()
            .map(|part| part.rank())
            .min()
            .filter(|rank| *rank <= Rank::Implicit)?;
        strings.retain(|part| part.rank() == rank);
        if strings
            .iter()
            .any(|part| part.class == Class::Bytes || part.derivation.is_earlier)
        {
            return None;
        }
        let inherited = strings
            .iter()
            .find_map(|part| part.derivation.conflict.clone());
        let yielding = strings.iter().take_while(|part| {
            rank == Rank::Collate || !(part.is_binary() || part.class == Class::Json)
        });
        let mut named = yielding
            .map(|part| &part.derivation)
            .filter(|it| it.name.is_some());
        inherited.or_else(|| {
            let first = named.next()?;
            let other =
                named.find(|it| it.name != first.name && it.charset() == first.charset())?;
            Some([first.name.clone()?, other.name.clone()?])
        })
    }

    /// Its character set, unless that is the connection's.
    pub fn charset(&self) -> Option<&str> {
        self.name.as_deref()?.split('_').next()
    }

    /// True if it is known to ignore trailing spaces.
    pub fn pads(&self) -> bool {
        !self.is_earlier && self.name.as_deref().is_some_and(pads)
    }
}

impl Collation {
    /// For a name in lower case.
    pub fn named(name: &str) -> Self {
        if counts_case(name) {
            Self::Binary
        } else {
            Self::Unicode(Weights::named(name))
        }
    }
}

impl Type {
    /// True for text that counts case, but not trailing spaces.
    pub fn trims(&self) -> bool {
        self.class == Class::Text && self.is_binary() && self.derivation.trims
    }

    /// What to write behind a string for the engine to compare it so.
    pub(super) fn clause(&self) -> Sql {
        self.collation.clause(self.trims())
    }

    pub(super) fn rank(&self) -> Rank {
        match self.class {
            Class::Null => Rank::Null,
            Class::Json => Rank::Implicit,
            _ if !self.is_string() => Rank::Number,
            _ if self.is_binary() => self.derivation.rank.min(Rank::Implicit),
            _ => self.derivation.rank,
        }
    }

    /// Of strings that meet, the one for which this is greatest gives its collation to all.
    pub(super) fn precedence(&self) -> impl Ord + use<> {
        (
            Reverse(self.rank()),
            self.class == Class::Bytes,
            self.is_binary(),
            self.derivation
                .charset()
                .is_none_or(|name| name.starts_with("utf")),
        )
    }

    /// How it compares with other strings. Among themselves, the values of an ENUM or a SET need no weights.
    pub fn collation_as_text(&self) -> Collation {
        match &self.derivation.name {
            Some(name) if self.members.is_some() && !self.derivation.is_earlier => {
                Collation::named(name)
            }
            _ => self.collation,
        }
    }
}

impl Translator<'_> {
    pub(super) fn collation_name<'n>(&'n self, of: &'n Derivation) -> &'n str {
        let name = of
            .name
            .as_deref()
            .or_else(|| self.variable("collation_connection"));
        name.unwrap_or("utf8mb4_0900_ai_ci")
    }

    /// The same, sorted and grouped by its collation also where no column gave it one.
    pub(super) fn weighed(&self, value: Typed) -> Typed {
        match self.collation_between(&[&value]) {
            weights @ Collation::Unicode(_) if value.family() == Family::Text => {
                value.with_collation(weights)
            }
            _ => value,
        }
    }

    /// CHARSET, COLLATION and COERCIBILITY.
    pub(super) fn described(&mut self, function: &str, value: &Typed) -> Typed {
        let is_mixed = value.derivation.conflict.is_some();
        let name = match value.class {
            Class::Text if is_mixed => {
                format!("{}_bin", value.derivation.charset().unwrap_or("utf8mb4"))
            }
            Class::Text if value.rank() != Rank::Null => {
                self.collation_name(&value.derivation).to_lowercase()
            }
            Class::Json => "utf8mb4_bin".into(),
            _ => "binary".into(),
        };
        let mut made = match function {
            "coercibility" if value.family() == Family::Bit && value.origin.is_some() => {
                Typed::new(Sql::number(Rank::Implicit as u8), Class::Integer)
            }
            "coercibility" if is_mixed => Typed::new(Sql::number(1), Class::Integer),
            "coercibility" => Typed::new(Sql::number(value.rank() as u8), Class::Integer),
            "charset" => Typed::new(
                self.bind_text(name.split('_').next().unwrap_or(&name)),
                Class::Text,
            ),
            _ => Typed::new(self.bind_text(&name), Class::Text),
        };
        // An aggregate still makes one row, and a bare number would be a place in ORDER BY.
        let unused = if value.aggregate {
            value.sql.clone()
        } else {
            Sql::null()
        };
        made.sql = compose("coalesce({}, {})", &[&made.sql, &unused]);
        made
    }
}
