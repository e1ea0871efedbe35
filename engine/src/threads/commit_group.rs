//! Group commit for suspended concurrent transactions: their journals are replayed one after another, and share one
//! COMMIT and one fsync.
//!
//! The group succeeds as a whole or not at all. If a replay differs or the COMMIT is refused, everything is rolled back
//! and each member commits alone, which tells whose fault it was. A COMMIT that failed is indeterminate for all, and
//! is never run again.

use std::sync::Arc;
use std::time::Duration;

use crate::activity::Phase;
use crate::adapter::Connection;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::Isolation;
use crate::locking::table::{LockTable, WRITING, YieldsTo};
use crate::result::ResultSet;
use crate::threads::jobs::WriterJob;
use crate::threads::replay::Replay;
use crate::threads::shared::Shared;
use crate::threads::statement::Reply;
use crate::threads::step::{RunStep, Step, StepReply};
use crate::threads::transaction::Transaction;
use crate::threads::transaction_link::Start;

/// The transactions of one group. The next step of each is its COMMIT.
struct Group<'a> {
    shared: &'a Arc<Shared>,
    members: Vec<Start>,
}

/// True when the next step of a suspended transaction is a COMMIT that may be shared. Not while a deferred foreign key
/// is enforced: one member's orphan would be excused by another's parent.
pub(crate) fn may_join(shared: &Shared, start: &Start) -> bool {
    let (journal, options) = (&start.journal, &shared.options);
    let may_write =
        |table: &mut LockTable| table.check(start.inbox.holder.owner, &[WRITING], YieldsTo::All);
    commit_of(start).is_some_and(|step| step.may_join)
        && journal.isolation != Isolation::Serial
        && journal.has_written
        && journal.cost <= options.group_time_max
        && journal.began.elapsed() < options.transaction_time_max
        && shared.locks.with_table(may_write).is_ok()
        && !(start.inbox.foreign_keys && shared.facts.get().of_gate().has_deferred_keys())
}

/// Commits a transaction together with all in the writer's queue that may join it, and gives the connection back.
pub(crate) fn run(shared: &Arc<Shared>, connection: Connection, first: Start) -> Connection {
    let (id, foreign_keys) = (first.inbox.holder.id, first.inbox.foreign_keys);
    let mut transaction = Transaction::new(shared, connection, id, foreign_keys);
    let mut group = Group {
        shared,
        members: vec![first],
    };
    let outcome = group.commit(&mut transaction);
    transaction.roll_back();
    transaction.let_go();
    match outcome {
        Ok(Some(position)) => group.answer(&Ok(position)),
        Err(error @ Error::Indeterminate(_)) => group.answer(&Err(error)),
        Ok(None) | Err(_) => group.dissolve(),
    }
    transaction.into_connection()
}

impl Group<'_> {
    /// The position of the commit; `None` when a replay differed, or a member may have to wait for a range.
    fn commit(&mut self, transaction: &mut Transaction<'_>) -> Result<Option<Seq>> {
        let time_left = self.shared.options.transaction_time_max;
        let mut at = 0;
        while let Some(member) = self.members.get_mut(at) {
            let cancel = commit_of(member)
                .ok_or(Error::Closed)?
                .request
                .cancel
                .clone();
            self.shared.locks.resume(member.inbox.holder)?;
            let suspects = self.shared.locks.take_suspects(member.inbox.holder.owner);
            member.journal.suspects.merge(suspects);
            let from = match at {
                0 => transaction.resume(&cancel, false).map(|()| None)?,
                _ => Some(transaction.begin_next_member(&cancel)?),
            };
            let replay = Replay {
                cancel: &cancel,
                time_left,
                from,
                checks_reads: false,
            };
            if !member.journal.replay(transaction, replay)? {
                return Ok(None);
            }
            let (holder, limits) = (member.inbox.holder, transaction.limits(time_left));
            let since = from.or(transaction.head_before()).ok_or(Error::Closed)?;
            let asker = (holder.owner, &cancel, limits);
            let connection = transaction.parts().0;
            if !(self.shared.ranges.entered_since(since, connection, asker)?).is_empty() {
                return Ok(None);
            }
            self.shared.locks.tell_watchers(member.inbox.holder.owner);
            cancel.note(Phase::Committing);
            at += 1;
            if at == self.members.len() {
                self.admit_more();
            }
        }
        let step = commit_of(&self.members[0]).ok_or(Error::Closed)?;
        transaction.run(&step.request, time_left)?;
        Ok(transaction.committed())
    }

    /// Takes the COMMITs that wait. They pass the jobs in front of them, none of which has been answered.
    fn admit_more(&mut self) {
        let (shared, foreign_keys) = (self.shared, self.members[0].inbox.foreign_keys);
        let mut cost: Duration = self.members.iter().map(|member| member.journal.cost).sum();
        let mut count = self.members.len();
        let taken = shared.writes.take_all(|job| {
            let WriterJob::Resume(start) = job else {
                return false;
            };
            let joins = count < shared.options.group_statements_max
                && cost + start.journal.cost <= shared.options.group_time_max
                && start.inbox.foreign_keys == foreign_keys
                && may_join(shared, start);
            if joins {
                (count, cost) = (count + 1, cost + start.journal.cost);
            }
            joins
        });
        for job in taken {
            if let WriterJob::Resume(start) = job {
                self.members.push(*start);
            }
        }
    }

    fn answer(self, outcome: &Result<Seq>) {
        let committed = outcome.as_ref().ok().copied();
        let is_shared = committed.is_some() && self.members.len() > 1;
        for mut member in self.members {
            self.shared.locks.count("resume");
            if is_shared {
                self.shared.locks.count("group_commit");
            }
            // The locks are free, and the register right, before the client hears of it.
            member.inbox.finish();
            let Some(Step::Run(step)) = member.next.take() else {
                continue;
            };
            let reply = Reply {
                result: ResultSet {
                    position: committed,
                    ..ResultSet::default()
                },
                values: step.request.values,
            };
            let reply = StepReply {
                outcome: outcome.clone().map(|_| reply),
                open: false,
                committed,
            };
            step.respond.send(reply).ok();
        }
    }

    /// Queues each member again, to commit alone.
    fn dissolve(self) {
        for mut member in self.members {
            if let Some(Step::Run(step)) = &mut member.next {
                step.may_join = false;
            }
            self.shared.push_resume(Box::new(member));
        }
    }
}

fn commit_of(start: &Start) -> Option<&RunStep> {
    match &start.next {
        Some(Step::Run(step)) => Some(step),
        _ => None,
    }
}
