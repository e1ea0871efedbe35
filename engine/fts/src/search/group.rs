//! The rows that match a phrase, or several phrases near each other.

use super::term::{Context, TermRows};
use crate::declaration::Detail;
use crate::error::Result;
use crate::index::positions::{self, Position};
use crate::query::tree::{Group, Phrase};
use crate::store::Store;

/// Moves forward through the rows of a group.
pub(super) struct GroupRows {
    pub(super) group: Group,
    /// The number of the group's first phrase within the query.
    pub(super) first_phrase: usize,
    /// For each phrase, where it begins in the current row. See [`GroupRows::locate`].
    pub(super) starts: Vec<Vec<Position>>,
    /// The terms of all phrases, in order.
    terms: Vec<TermRows>,
    /// Whether every row that has the only term matches.
    is_plain: bool,
    is_located: bool,
    buffer: Vec<Position>,
}

impl GroupRows {
    pub(super) fn open(
        context: &Context,
        store: &mut dyn Store,
        group: Group,
        first_phrase: usize,
    ) -> Result<Self> {
        let terms: Vec<_> = (group.phrases.iter().flat_map(|phrase| &phrase.terms))
            .map(|term| TermRows::open(context, store, term))
            .collect::<Result<_>>()?;
        Ok(Self {
            first_phrase,
            starts: vec![Vec::new(); group.phrases.len()],
            is_plain: terms.len() == 1 && group.columns.is_none() && !group.phrases[0].anchored,
            is_located: false,
            buffer: Vec::new(),
            terms,
            group,
        })
    }

    /// Moves to the first match from `rowid` on, which must be past the current row.
    pub(super) fn seek(
        &mut self,
        context: &Context,
        store: &mut dyn Store,
        mut rowid: i64,
    ) -> Result<Option<i64>> {
        self.is_located = false;
        if self.is_plain {
            return self.terms[0].seek(context, store, rowid);
        }
        while let Some(found) = align(&mut self.terms, rowid, |term, rowid| {
            term.seek(context, store, rowid)
        })? {
            if self.compare_positions(context, store)? {
                self.is_located = true;
                return Ok(Some(found));
            }
            let Some(next) = found.checked_add(1) else {
                break;
            };
            rowid = next;
        }
        Ok(None)
    }

    /// The number of matches. The cursor must not have moved.
    pub(super) fn count(mut self, context: &Context, store: &mut dyn Store) -> Result<u64> {
        if self.is_plain
            && let Some(count) = self.terms[0].count_quickly(context, store)?
        {
            return Ok(count);
        }
        let (mut from, mut count) = (Some(i64::MIN), 0);
        while let Some(rowid) = from
            && let Some(found) = self.seek(context, store, rowid)?
        {
            (from, count) = (found.checked_add(1), count + 1);
        }
        Ok(count)
    }

    /// Makes `starts` valid for the current row, in an index with full detail.
    pub(super) fn locate(&mut self, context: &Context, store: &mut dyn Store) -> Result<()> {
        if !std::mem::replace(&mut self.is_located, true) {
            self.compare_positions(context, store)?;
        }
        Ok(())
    }

    /// Whether the row that all terms are on matches.
    fn compare_positions(&mut self, context: &Context, store: &mut dyn Store) -> Result<bool> {
        let mut rest = &mut self.terms[..];
        for (phrase, starts) in self.group.phrases.iter().zip(&mut self.starts) {
            let (terms, later) = rest.split_at_mut(phrase.terms.len());
            rest = later;
            terms[0].read_positions(context, store, starts)?;
            if let Some(columns) = &self.group.columns {
                let column = match context.declaration.detail {
                    Detail::Full => positions::column,
                    _ => |position| positions::offset(position) as usize,
                };
                starts.retain(|start| columns.get(column(*start)) == Some(&true));
            }
            if phrase.anchored {
                starts.retain(|start| positions::offset(*start) == 0);
            }
            for (distance, term) in terms.iter_mut().enumerate().skip(1) {
                term.read_positions(context, store, &mut self.buffer)?;
                starts.retain(|start| {
                    self.buffer
                        .binary_search(&(start + distance as u64))
                        .is_ok()
                });
            }
            if starts.is_empty() {
                return Ok(false);
            }
        }
        if self.starts.len() > 1 {
            self.starts = near(&self.group.phrases, &self.starts, self.group.distance);
        }
        Ok(!self.starts[0].is_empty())
    }
}

/// Moves all members to the first row from `rowid` on that they have in common.
pub(super) fn align<T>(
    members: &mut [T],
    mut rowid: i64,
    mut seek: impl FnMut(&mut T, i64) -> Result<Option<i64>>,
) -> Result<Option<i64>> {
    let mut agreeing = 0;
    for number in (0..members.len()).cycle() {
        let Some(found) = seek(&mut members[number], rowid)? else {
            break;
        };
        agreeing = if found == rowid { agreeing + 1 } else { 1 };
        rowid = found;
        if agreeing == members.len() {
            return Ok(Some(rowid));
        }
    }
    Ok(None)
}

/// The occurrences that form clusters: one of each phrase, with at most `distance` tokens between the end of any and
/// the start of the last. Each phrase has at least one occurrence.
fn near(phrases: &[Phrase], starts: &[Vec<Position>], distance: u32) -> Vec<Vec<Position>> {
    let mut kept = vec![Vec::new(); starts.len()];
    let mut rests: Vec<&[Position]> = starts.iter().map(Vec::as_slice).collect();
    while let Some(last) = rests
        .iter()
        .try_fold(0, |last, rest| Some(*rest.first()?.max(&last)))
    {
        let mut is_cluster = true;
        for (rest, phrase) in rests.iter_mut().zip(phrases) {
            let earliest = last.saturating_sub(phrase.terms.len() as u64 + u64::from(distance));
            let too_early = rest.iter().take_while(|start| **start < earliest).count();
            *rest = &rest[too_early..];
            is_cluster &= too_early == 0;
        }
        if !is_cluster {
            continue;
        }
        for (kept, rest) in kept.iter_mut().zip(&rests) {
            if kept.last() != Some(&rest[0]) {
                kept.push(rest[0]);
            }
        }
        // The phrase that occurs again soonest moves on.
        if let Some(rest) = rests
            .iter_mut()
            .min_by_key(|rest| rest.get(1).copied().unwrap_or(u64::MAX))
        {
            *rest = &rest[1..];
        }
    }
    kept
}
