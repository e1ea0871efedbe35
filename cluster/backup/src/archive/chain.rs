//! From a state of the archive over the links that go on from it, for as long as they are on the history of a node.

use tidegate_replica::archive::line::{Mark, Place};
use tidegate_replica::history::Standing;
use tidegate_replica::ids::Epoch;

use super::tip::{Tip, nonce};
use crate::Error;
use crate::heads::Heads;
use crate::segment::{LogSegment, State};

/// What was found behind a state.
pub(super) enum Step {
    /// After so many links nothing: the next one can be written.
    Free(usize),
    /// More than this node has.
    Further,
    /// Something that is not on the way, under the name of the next link.
    Taken(String),
    /// The next link is there, and cannot be read.
    Damaged(String),
}

/// What has the name of the next link.
enum Next {
    Free,
    /// With how many of its states this node has, and where the one behind them lies.
    LogSegment(Box<LogSegment>, usize, Place),
    Taken(String),
}

/// Goes on over the links that are there.
pub(super) fn follow(mut links: Heads<'_>, tip: &mut Tip, own: &Standing) -> Result<Step, Error> {
    let mut steps = 0;
    loop {
        let (link, states, rest) = match next(&mut links, tip, own).map_err(Error::with_right_keys)
        {
            Ok(Next::LogSegment(link, states, rest)) => (link, states, rest),
            Ok(Next::Free) => return Ok(Step::Free(steps)),
            Ok(Next::Taken(why)) => return Ok(Step::Taken(why)),
            Err(Error::Damaged(why) | Error::TooNew(why)) => return Ok(Step::Damaged(why)),
            Err(error) => return Err(error),
        };
        if rest == Place::Ahead {
            return Ok(Step::Further);
        }
        tip.take(&link, states);
        steps += 1;
        match rest {
            Place::Here | Place::Ahead => {}
            Place::Apart if link.epoch < own.history.epoch().get() => {}
            Place::Apart => {
                let why = format!("{} is partly lost", link.mark());
                return Ok(Step::Taken(why));
            }
        }
    }
}

/// The link that goes on from there.
fn next(links: &mut Heads<'_>, tip: &Tip, own: &Standing) -> Result<Next, Error> {
    let openings = own.history.openings().iter().rev();
    let mut epochs: Vec<Epoch> = openings.map(|opening| opening.epoch).collect();
    epochs.dedup();
    for epoch in epochs.into_iter().filter(|epoch| *epoch >= tip.mark.epoch) {
        let mark = Mark { epoch, ..tip.mark };
        let Some(link) = links.header(mark)? else {
            continue;
        };
        let (states, rest) = held(&link, own)?;
        if link.follows == tip.way && (states > 0 || rest == Place::Ahead) {
            return Ok(Next::LogSegment(Box::new(link), states, rest));
        }
        if epoch == own.history.epoch() {
            let why = format!("log segment {mark} belongs to another history");
            return Ok(Next::Taken(why));
        }
    }
    Ok(Next::Free)
}

/// How many of its states are on the history of a node, and where the one behind them lies.
fn held(link: &LogSegment, own: &Standing) -> Result<(usize, Place), Error> {
    let opening = nonce(&link.opening)?;
    let place = |state: &State| Mark::new(state.position, link.epoch).place(opening, own);
    let held = link
        .states
        .iter()
        .take_while(|state| place(state) == Place::Here);
    let held = held.count();
    // Under an opening that the node has not heard of yet all of it is ahead.
    let is_ahead = link.end().is_some_and(|end| place(end) == Place::Ahead);
    Ok(match is_ahead {
        true => (held, Place::Ahead),
        false => (held, link.states.get(held).map_or(Place::Here, place)),
    })
}
