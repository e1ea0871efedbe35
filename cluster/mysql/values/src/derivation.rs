//! Where the collation of a string comes from, which decides between strings that meet.

use std::cmp::Reverse;
use std::sync::Arc;

use tidegate_mysql_functions::collation::Collation as Weights;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, Table, counts_case, pads};

use super::sql::Sql;
use super::value_type::{Collation, Type};

/// MySQL's coercibility. The lowest decides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// A COLLATE clause.
    Collate = 0,
    /// A column or a cast.
    Implicit = 2,
    /// `USER()` and its like.
    System = 3,
    /// A literal or a parameter.
    #[default]
    Constant = 4,
    /// A number or a time.
    Number = 5,
    /// NULL.
    Null = 6,
}

/// The collation of a string as MySQL names it.
#[derive(Debug, Clone, Default)]
pub struct Derivation {
    /// How readily it yields.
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
    pub fn conflict_of<'t>(parts: impl IntoIterator<Item = &'t Type>) -> Option<[Arc<str>; 2]> {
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
        if strings.iter().any(|part| part.derivation.is_earlier) {
            return None;
        }
        let are_texts = strings.iter().all(|part| part.class != Class::Bytes);
        let inherited = strings
            .iter()
            .find_map(|part| part.derivation.conflict.clone())
            .filter(|_| are_texts);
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

    /// True for a `_bin` text, loose or not, that meets a column with RTRIM: their foreign key ignores trailing spaces.
    pub fn trims_beside(&self, other: &Self) -> bool {
        self.class == Class::Text
            && self.is_binary()
            && self.derivation.name.as_deref().is_none_or(pads)
            && other.trims()
            && other.rank() == Rank::Implicit
    }

    /// What to write behind a string for the engine to compare it so.
    pub fn clause(&self) -> Sql {
        self.collation.clause(self.trims())
    }

    /// How readily its collation yields.
    pub fn rank(&self) -> Rank {
        match self.class {
            Class::Null => Rank::Null,
            Class::Json => Rank::Implicit,
            _ if !self.is_string() => Rank::Number,
            _ if self.is_binary() => self.derivation.rank.min(Rank::Implicit),
            _ => self.derivation.rank,
        }
    }

    /// Of strings that meet, the one for which this is greatest gives its collation to all.
    pub fn precedence(&self) -> impl Ord + use<> {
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
