//! Runs the next statement of a suspended transaction on its private copy.
//!
//! A quick statement runs on its session's thread if the `stage` is open, and any other on the writer. A statement that
//! pins the transaction, its COMMIT, and any statement for which there is no copy go on to the real database.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::changes::Base;
use super::moments::Moment;
use super::pool::{Private, Purpose};
use crate::activity::Phase;
use crate::adapter::copy_failure::CopyFailure;
use crate::adapter::{Connection, at_disk};
use crate::error::Result;
use crate::locking::{Isolation, OnLocked};
use crate::statement_gate::{Kind, Verb};
use crate::threads::journal::CHEAP_REPLAY;
use crate::threads::known::Known;
use crate::threads::shared::{Shared, UNLIMITED};
use crate::threads::statement::Reply;
use crate::threads::step::{Request, RunStep, Step, StepReply};
use crate::threads::suspendable::{OnCopy, Suspendable};
use crate::threads::transaction::Transaction;
use crate::threads::transaction_link::Start;
use crate::threads::writing_loan::{may_run_here, on_this_thread};

/// A text that has taken longer, together with its rebase, is left to the writer the next time.
const QUICK_MAX: Duration = Duration::from_millis(2);
/// A transaction is alone if every other one has been silent for this time. It then runs on the real database.
const SILENCE: Duration = Duration::from_millis(100);

/// The thread on which a statement runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Session,
    Writer,
}

/// For a session: runs the next step, or gives the transaction back for the writer.
pub(crate) fn on_session(shared: &Arc<Shared>, start: Box<Start>) -> Option<Box<Start>> {
    let Some((known, request)) = statement_for_copy(shared, &start, Place::Session) else {
        return Some(start);
    };
    if shared.options.reads_here == 0
        || skips(request)
        || !known.was_quick()
        || !may_run_here(&start.journal, request)
    {
        return Some(start);
    }
    at_disk(shared.options.reads_here, || {
        let Some(_stage) = (shared.stage.enter(inserts(&known, &start)))
            .filter(|_| shared.check_writable().is_ok())
        else {
            return Some(start);
        };
        on_this_thread(shared, || serve(shared, start, &known, Place::Session))
    })
}

/// For the writer: runs the next step, or gives the transaction back for the real database.
pub(crate) fn on_writer(shared: &Arc<Shared>, start: Box<Start>) -> Option<Box<Start>> {
    let start = match statement_for_copy(shared, &start, Place::Writer) {
        Some((known, request)) => {
            let _alone = skips(request).then(|| shared.stage.close());
            let _inserting = inserts(&known, &start).then(|| shared.stage.insert());
            serve(shared, start, &known, Place::Writer)?
        }
        None => start,
    };
    shared.copies.release(start.inbox.holder.id, false);
    Some(start)
}

/// SKIP LOCKED must not run beside other statements, because it would wait for a row that one of them locks meanwhile.
fn skips(request: &Request) -> bool {
    request.options.on_locked() == OnLocked::Skip
}

/// Returns whether a statement may give ids to new rows.
fn inserts(known: &Known, start: &Start) -> bool {
    let access = known.access[usize::from(start.inbox.foreign_keys)].get();
    let only_changes = matches!(known.outline.verb, Verb::Update | Verb::Delete)
        && access.is_some_and(|it| !it.has_hidden_effects);
    matches!(known.kind, Kind::Write(_)) && !only_changes
}

/// Returns the next statement, if it should run on a copy.
fn statement_for_copy<'s>(
    shared: &Shared,
    start: &'s Start,
    place: Place,
) -> Option<(Arc<Known>, &'s Request)> {
    let (Some(Step::Run(step)), journal) = (&start.next, &start.journal) else {
        return None;
    };
    if step.may_join {
        // Another transaction can use the copy while this one commits.
        shared.copies.release(start.inbox.holder.id, true);
        return None;
    }
    let has_company = !journal.entries.is_empty()
        || (shared.locks).has_active_others(start.inbox.holder.owner, SILENCE);
    if journal.isolation == Isolation::Serial || !has_company {
        return None;
    }
    let (facts, Request { sql, options, .. }) = (shared.facts.get(), &step.request);
    let known = match place {
        Place::Session => facts.remembered(sql, &options.plan)?,
        Place::Writer => (facts.inspect_with(sql, &options.plan, &shared.options.limits)).ok()?,
    };
    let access = known.access[usize::from(start.inbox.foreign_keys)].get();
    let fits = matches!(
        known.kind,
        Kind::Read | Kind::Write(_) | Kind::Savepoint(_) | Kind::Release(_) | Kind::RollbackTo(_)
    ) && access.is_none_or(|it| it.pin.is_none());
    fits.then_some((known, &step.request))
}

fn serve(
    shared: &Arc<Shared>,
    mut start: Box<Start>,
    known: &Known,
    place: Place,
) -> Option<Box<Start>> {
    let Some(Step::Run(step)) = start.next.take() else {
        unreachable!("the step is a statement");
    };
    let (id, started) = (start.inbox.holder.id, Instant::now());
    (shared.transactions).set_running(id, Some(step.request.cancel.clone()));
    let outcome = run(shared, &mut start, step.request, place);
    shared.transactions.set_running(id, None);
    let outcome = match outcome {
        Ok(outcome) => outcome,
        Err(request) => {
            request.cancel.note(Phase::WaitingForLock);
            start.next = Some(Step::Run(RunStep { request, ..step }));
            return Some(start);
        }
    };
    known.note_quick(started.elapsed() < QUICK_MAX);
    shared.locks.count("statement_on_copy");
    start.steps_served += 1;
    let open = start.journal.is_suspended;
    match open {
        true => shared.park(start),
        // The locks are free, and the register is right, before the client hears of it.
        false => drop(start),
    }
    let reply = StepReply {
        outcome,
        open,
        committed: None,
    };
    step.respond.send(reply).ok();
    None
}

/// Gives the request back if it has to run elsewhere.
#[allow(clippy::result_large_err, reason = "a reply is as large")]
fn run(
    shared: &Arc<Shared>,
    start: &mut Start,
    mut request: Request,
    place: Place,
) -> Result<Result<Reply>, Request> {
    let (holder, options) = (start.inbox.holder, &shared.options);
    let time_left = match start.journal.is_untimed || request.options.is_untimed {
        true => UNLIMITED,
        false => (options.transaction_time_max).max(options.statement_time_max),
    };
    loop {
        let Some((mut private, is_rebased)) = copy_for(shared, start, place) else {
            return Err(request);
        };
        request.cancel.note(Phase::Running);
        let transaction = Transaction::of(shared, private.transaction);
        let mut running = Suspendable::new(shared, holder, transaction, &mut start.journal);
        let outcome = running.run_on_copy(private.copy.base, request, time_left);
        private.transaction = running.detach();
        let failure = private.transaction.connection().copy_failure();
        start.journal.has_outgrown_copy |= failure == Some(CopyFailure::Outgrown);
        shared.copies.put_back(holder.id, private);
        request = match outcome {
            OnCopy::Answered(outcome) => return Ok(outcome),
            OnCopy::Behind(request) if !is_rebased => request,
            OnCopy::Behind(request) | OnCopy::Unfit(request) => return Err(request),
        };
    }
}

/// Returns the transaction's copy, and whether that has a new base on which its journal must be replayed.
fn copy_for(shared: &Arc<Shared>, start: &mut Start, place: Place) -> Option<(Private, bool)> {
    let (copies, id, journal) = (&shared.copies, start.inbox.holder.id, &mut start.journal);
    let foreign_keys = start.inbox.foreign_keys;
    let purpose = Purpose::Writes { foreign_keys };
    let own = match copies.take_own(id, purpose) {
        Some(own) if own.transaction.is_writing() => return Some((own, false)),
        own => own,
    };
    if !journal.suits_copy() || (place == Place::Session && journal.cost > CHEAP_REPLAY) {
        own.into_iter().for_each(|own| copies.put_back(id, own));
        return None;
    }
    let (base, moment) = newest(shared).ok()?;
    let kept = own.or_else(|| copies.take_free(shared.facts.get(), id, purpose));
    let mut private = match kept.and_then(|mut it| it.move_to(moment.clone()).then_some(it)) {
        Some(kept) => kept,
        None if place == Place::Session => return None,
        None => {
            let opened = copies.open((&shared.store, shared.facts.get()), (id, purpose), moment);
            journal.lacks_copy = opened.is_none();
            opened.inspect(|_| shared.locks.count("copy_opened"))?
        }
    };
    private.copy.base = base;
    journal.rebasing += journal.cost;
    Some((private, true))
}

/// Returns the newest commit as a base for a copy.
fn newest(shared: &Shared) -> Result<(Base, Arc<Moment>)> {
    let head = shared.head.borrow().seq;
    let (base, under_way) = shared.changes.at(head).newest();
    let (position, watermark) = match under_way {
        Some(found) => found,
        None => (
            head,
            (shared.copies).with_real(&shared.store, Connection::newest_watermark)?,
        ),
    };
    Ok((base, shared.moments.at(position, watermark)))
}
