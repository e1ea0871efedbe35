//! What a call of the search function is asked for.
//!
//! The function is called as `FUNCTION(table, declaration, plan, arguments…)`. The plan is a text, because the engine
//! passes only values. The arguments are one for each term, then those of each output in turn.

use std::fmt;

/// The table function that searches an FTS5 table.
pub const FUNCTION: &str = "_tidegate_search";
/// Its column with the row id.
pub const ROW_ID: &str = "_tidegate_id";
/// The most outputs of one call, and the most arguments.
pub const SLOTS: usize = 100;

/// The column of the function that has an output.
pub fn slot_name(output: usize) -> String {
    format!("_tidegate_{output}")
}

/// See the module's head.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    /// Conditions. Without a MATCH, all rows are found.
    pub terms: Vec<Term>,
    /// What is read of each row.
    pub outputs: Vec<Output>,
    /// Without one, rows come by ascending id.
    pub order: Option<Order>,
}

/// An order of rows by a score.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Order {
    /// The output that has the score.
    pub output: usize,
    /// The highest comes first.
    pub descends: bool,
}

/// A condition on an FTS5 table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Term {
    /// A query, for all columns or for one.
    Match(Option<usize>),
    /// The function that `rank` stands for.
    Rank,
}

/// A value of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// A declared column.
    Column(usize),
    /// `rank`
    Rank,
    /// `bm25()` with so many weights.
    Bm25(usize),
    /// `highlight()`
    Highlight,
    /// `snippet()`
    Snippet,
}

impl Output {
    /// How many arguments of the call belong to it.
    pub fn arguments(self) -> usize {
        match self {
            Self::Column(_) | Self::Rank => 0,
            Self::Bm25(weights) => weights,
            Self::Highlight => 3,
            Self::Snippet => 5,
        }
    }
}

impl Plan {
    /// From its printed form.
    pub fn parse(text: &str) -> Option<Self> {
        let mut plan = Self::default();
        for item in text.split_whitespace() {
            let (word, number) = match item.split_once(':') {
                Some((word, number)) => (word, Some(number.parse().ok()?)),
                None => (item, None),
            };
            match word {
                "match" => plan.terms.push(Term::Match(number)),
                "ranking" => plan.terms.push(Term::Rank),
                "ascending" | "descending" => {
                    plan.order = Some(Order {
                        output: number?,
                        descends: word == "descending",
                    });
                }
                "column" => plan.outputs.push(Output::Column(number?)),
                "rank" => plan.outputs.push(Output::Rank),
                "bm25" => plan.outputs.push(Output::Bm25(number?)),
                "highlight" => plan.outputs.push(Output::Highlight),
                "snippet" => plan.outputs.push(Output::Snippet),
                _ => return None,
            }
        }
        Some(plan)
    }

    /// How many arguments follow the plan.
    pub fn arguments(&self) -> usize {
        let of_outputs = self.outputs.iter().map(|output| output.arguments());
        self.terms.len() + of_outputs.sum::<usize>()
    }

    /// True when it has a query.
    pub fn has_match(&self) -> bool {
        self.terms.iter().any(|term| *term != Term::Rank)
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Order { output, descends }) = self.order {
            let word = if descends { "descending" } else { "ascending" };
            write!(f, "{word}:{output} ")?;
        }
        for term in &self.terms {
            match term {
                Term::Match(None) => write!(f, "match "),
                Term::Match(Some(column)) => write!(f, "match:{column} "),
                Term::Rank => write!(f, "ranking "),
            }?;
        }
        self.outputs.iter().try_for_each(|output| match output {
            Output::Column(column) => write!(f, "column:{column} "),
            Output::Rank => write!(f, "rank "),
            Output::Bm25(weights) => write!(f, "bm25:{weights} "),
            Output::Highlight => write!(f, "highlight "),
            Output::Snippet => write!(f, "snippet "),
        })
    }
}
