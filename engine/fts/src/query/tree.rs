//! The parts of a parsed query.

#[derive(Clone, Debug)]
pub(crate) enum Expression {
    Group(Group),
    And(Vec<Expression>),
    Or(Vec<Expression>),
    /// The rows of the first operand that match none of the others.
    Not(Vec<Expression>),
}

/// One phrase, or several within `NEAR`. A group without phrases matches nothing.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) phrases: Vec<Phrase>,
    /// How many tokens may lie between the phrases.
    pub(crate) distance: u32,
    /// For each column, whether it is searched. `None` for all.
    pub(crate) columns: Option<Vec<bool>>,
}

/// At least one term, in consecutive positions.
#[derive(Clone, Debug)]
pub(crate) struct Phrase {
    pub(crate) terms: Vec<Term>,
    /// Whether it must begin its column.
    pub(crate) anchored: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Term {
    pub(crate) text: Vec<u8>,
    pub(crate) is_prefix: bool,
}

impl Expression {
    /// Narrows every group to these columns.
    pub(crate) fn restrict(&mut self, allowed: &[bool]) {
        match self {
            Self::Group(group) => {
                let columns = group.columns.get_or_insert_with(|| allowed.to_vec());
                columns
                    .iter_mut()
                    .zip(allowed)
                    .for_each(|(column, allowed)| *column &= allowed);
            }
            Self::And(operands) | Self::Or(operands) | Self::Not(operands) => {
                operands
                    .iter_mut()
                    .for_each(|operand| operand.restrict(allowed));
            }
        }
    }
}
