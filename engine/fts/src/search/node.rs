//! The rows that match AND, OR and NOT.

use super::group::{GroupRows, align};
use super::term::Context;
use crate::error::Result;
use crate::query::tree::{Expression, Group};
use crate::store::Store;

/// Moves forward through the rows of an expression.
pub(super) struct Node {
    operator: Operator,
    state: State,
}

enum Operator {
    Group(Box<GroupRows>),
    And(Vec<Node>),
    Or(Vec<Node>),
    Not(Vec<Node>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Unstarted,
    On(i64),
    Ended,
}

impl Node {
    /// Appends each phrase of the expression to `phrases`, as a group of its own with its column filter.
    pub(super) fn open(
        context: &Context,
        store: &mut dyn Store,
        expression: &Expression,
        phrases: &mut Vec<Group>,
    ) -> Result<Self> {
        let mut open_all = |operands: &[Expression]| {
            let mut nodes = Vec::new();
            for operand in operands {
                nodes.push(Self::open(context, store, operand, phrases)?);
            }
            Result::Ok(nodes)
        };
        let operator = match expression {
            Expression::And(operands) => Operator::And(open_all(operands)?),
            Expression::Or(operands) => Operator::Or(open_all(operands)?),
            Expression::Not(operands) => Operator::Not(open_all(operands)?),
            Expression::Group(group) => {
                let rows = GroupRows::open(context, store, group.clone(), phrases.len())?;
                phrases.extend(group.phrases.iter().map(|phrase| Group {
                    phrases: vec![phrase.clone()],
                    distance: 0,
                    columns: group.columns.clone(),
                }));
                Operator::Group(Box::new(rows))
            }
        };
        Ok(Self {
            operator,
            state: State::Unstarted,
        })
    }

    /// Moves to the first match from `rowid` on. A node that is already there or beyond stays.
    pub(super) fn seek(
        &mut self,
        context: &Context,
        store: &mut dyn Store,
        rowid: i64,
    ) -> Result<Option<i64>> {
        match self.state {
            State::Ended => return Ok(None),
            State::On(current) if current >= rowid => return Ok(Some(current)),
            _ => {}
        }
        let found = match &mut self.operator {
            Operator::Group(rows) => rows.seek(context, store, rowid)?,
            Operator::And(nodes) => {
                align(nodes, rowid, |node, rowid| node.seek(context, store, rowid))?
            }
            Operator::Or(nodes) => least(nodes, context, store, rowid)?,
            Operator::Not(nodes) => except(nodes, context, store, rowid)?,
        };
        self.state = found.map_or(State::Ended, State::On);
        Ok(found)
    }

    /// Visits, in the order of the query, the groups that make the current row match.
    pub(super) fn each_match(
        &mut self,
        rowid: i64,
        visit: &mut dyn FnMut(&mut GroupRows) -> Result<()>,
    ) -> Result<()> {
        if self.state != State::On(rowid) {
            return Ok(());
        }
        match &mut self.operator {
            Operator::Group(rows) => visit(rows),
            Operator::And(nodes) | Operator::Or(nodes) => nodes
                .iter_mut()
                .try_for_each(|node| node.each_match(rowid, visit)),
            Operator::Not(nodes) => nodes[0].each_match(rowid, visit),
        }
    }
}

fn least(
    nodes: &mut [Node],
    context: &Context,
    store: &mut dyn Store,
    rowid: i64,
) -> Result<Option<i64>> {
    let mut least = None;
    for node in nodes {
        if let Some(found) = node.seek(context, store, rowid)? {
            least = Some(found.min(least.unwrap_or(found)));
        }
    }
    Ok(least)
}

fn except(
    nodes: &mut [Node],
    context: &Context,
    store: &mut dyn Store,
    mut rowid: i64,
) -> Result<Option<i64>> {
    while let Some(found) = nodes[0].seek(context, store, rowid)? {
        if least(&mut nodes[1..], context, store, found)? != Some(found) {
            return Ok(Some(found));
        }
        let Some(next) = found.checked_add(1) else {
            break;
        };
        rowid = next;
    }
    Ok(None)
}
