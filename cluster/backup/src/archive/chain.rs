//! From a state of the archive over the log segments that go on from it, for as long as they are on the history of a
//! node.

use tidegate_replica::archive::line::{Mark, Place};
use tidegate_replica::history::Standing;
use tidegate_replica::ids::Epoch;

use super::tip::{Tip, nonce};
use crate::Error;
use crate::heads::Heads;
use crate::segment::{LogSegment, State};

/// What was found behind a state.
pub(super) enum Step {
    /// After so many log segments nothing: the next one can be written.
    Free(usize),
    /// More than this node has.
    Further,
    /// Something that is not on the way, under the name of the next log segment.
    Taken(String),
    /// The next log segment is there, and cannot be read.
    Damaged(String),
}

/// What has the name of the next log segment.
enum Next {
    Free,
    /// With how many of its states this node has, and where the one behind them lies.
    LogSegment(Box<LogSegment>, usize, Place),
    Taken(String),
}

/// Goes on over the log segments that are there.
pub(super) fn follow(
    mut segments: Heads<'_>,
    tip: &mut Tip,
    own: &Standing,
) -> Result<Step, Error> {
    let mut steps = 0;
    loop {
        let (segment, states, rest) =
            match next(&mut segments, tip, own).map_err(Error::with_right_keys) {
                Ok(Next::LogSegment(segment, states, rest)) => (segment, states, rest),
                Ok(Next::Free) => return Ok(Step::Free(steps)),
                Ok(Next::Taken(why)) => return Ok(Step::Taken(why)),
                Err(Error::Damaged(why) | Error::TooNew(why)) => return Ok(Step::Damaged(why)),
                Err(error) => return Err(error),
            };
        if rest == Place::Ahead {
            return Ok(Step::Further);
        }
        tip.take(&segment, states);
        steps += 1;
        match rest {
            Place::Here | Place::Ahead => {}
            Place::Apart if segment.epoch < own.history.epoch().get() => {}
            Place::Apart => {
                let why = format!("{} is partly lost", segment.mark());
                return Ok(Step::Taken(why));
            }
        }
    }
}

/// The log segment that goes on from there.
fn next(segments: &mut Heads<'_>, tip: &Tip, own: &Standing) -> Result<Next, Error> {
    let openings = own.history.openings().iter().rev();
    let mut epochs: Vec<Epoch> = openings.map(|opening| opening.epoch).collect();
    epochs.dedup();
    for epoch in epochs.into_iter().filter(|epoch| *epoch >= tip.mark.epoch) {
        let mark = Mark { epoch, ..tip.mark };
        let Some(segment) = segments.header(mark)? else {
            continue;
        };
        let (states, rest) = held(&segment, own)?;
        if segment.follows == tip.way && (states > 0 || rest == Place::Ahead) {
            return Ok(Next::LogSegment(Box::new(segment), states, rest));
        }
        if epoch == own.history.epoch() {
            let why = format!("log segment {mark} belongs to another history");
            return Ok(Next::Taken(why));
        }
    }
    Ok(Next::Free)
}

/// How many of its states are on the history of a node, and where the one behind them lies.
fn held(segment: &LogSegment, own: &Standing) -> Result<(usize, Place), Error> {
    let opening = nonce(&segment.opening)?;
    let place = |state: &State| Mark::new(state.position, segment.epoch).place(opening, own);
    let held = segment
        .states
        .iter()
        .take_while(|state| place(state) == Place::Here);
    let held = held.count();
    // Under an opening that the node has not heard of yet all of it is ahead.
    let is_ahead = segment.end().is_some_and(|end| place(end) == Place::Ahead);
    Ok(match is_ahead {
        true => (held, Place::Ahead),
        false => (held, segment.states.get(held).map_or(Place::Here, place)),
    })
}
