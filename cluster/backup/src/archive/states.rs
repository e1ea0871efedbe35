//! Reads the next state of the database, with its digests or its pages when those are due.

use std::time::{Duration, Instant};

use tidegate_engine::{Error as EngineError, Seq, Store};
use tidegate_replica::archive::reading::{self, Also};

use super::capture::Database;
use super::tip::Tip;
use super::{Archive, Course};
use crate::soundness::COPY_DAMAGED;

/// Of its time a node spends one part in so many on reading digests.
const PROOF_SHARE: u32 = 100;
/// For what digests take in the archive: a table more makes them rarer by this.
const PROOF_PAUSE_EACH: Duration = Duration::from_millis(20);

impl Archive {
    /// Reads the next state, if there is one, with what is due beside it. `head`: the newest position. What is
    /// written next is synced here first: an archive must not know of more than the disks do.
    pub fn read(
        &mut self,
        store: &Store,
        head: Seq,
        now: Instant,
        stop: &dyn Fn() -> bool,
    ) -> Result<(), String> {
        self.unreadable = None;
        self.note_soundness(store)?;
        let (is_due, is_sound) = (self.is_due(now), self.copy_damage.is_none());
        let proof_due = is_sound && self.proof_due.is_none_or(|due| now >= due);
        let may_make = is_sound && is_due && self.making.is_free(now);
        let shared = self.shared.clone();
        let database = Database {
            store,
            stop,
            shared: shared.as_ref(),
        };
        let work = match &mut self.course {
            Course::GoOn(work) => work,
            Course::Begin(None) => return self.read_first(database),
            Course::Begin(_) | Course::Look | Course::Wait(_) => return Ok(()),
        };
        let is_wanted = self.repair.is_wanted() || self.is_renewing;
        let is_wanted = is_wanted && may_make;
        if is_wanted && work.is_level(head) {
            self.repair.begun(&work.tip, self.pace.every, now);
            let tip = work.tip.clone();
            return self.renew_at(&tip, database);
        }
        let makes = may_make && self.is_well && (is_wanted || work.wants_base(self.pace));
        let also = match (makes, proof_due) {
            (true, _) => Also::Copy,
            (false, true) => Also::Digests,
            (false, false) => Also::Nothing,
        };
        let began = Instant::now();
        let outcome = work.read(database, head, also, is_due);
        if matches!(outcome, Ok(true)) && also != Also::Nothing {
            let tables = u32::try_from(work.tip.base.holds.tables.len()).unwrap_or(u32::MAX);
            let pause = began.elapsed() * PROOF_SHARE + PROOF_PAUSE_EACH * tables;
            self.proof_due = Some(now + pause);
            if also == Also::Copy {
                self.repair.begun(&work.tip, self.pace.every, now);
            }
        }
        let read_up_to = work.read_up_to();
        self.after_reading(
            store,
            outcome,
            also,
            (read_up_to < head).then_some(read_up_to),
        )
    }

    /// `left_at` is the position of the last state, if that is not the newest.
    fn after_reading(
        &mut self,
        store: &Store,
        outcome: Result<bool, EngineError>,
        also: Also,
        left_at: Option<Seq>,
    ) -> Result<(), String> {
        match outcome {
            // So much waits for the destination that nothing more was read.
            Ok(false) if let Some(position) = left_at => {
                self.recall_end(position.get());
                self.foresee(store);
                Ok(())
            }
            Ok(_) => {
                store.note_archive_progress();
                Ok(())
            }
            Err(error @ (EngineError::Corrupt(_) | EngineError::Io(_))) if store.is_damaged() => {
                // Digests and pages include rows that the archive has. The next turn reads without them.
                if also == Also::Nothing {
                    store.note_archive_stall();
                    self.unreadable = Some(error.to_string());
                }
                // The states that were read before are still written, because they could not be read again.
                self.make_ready(store.dir())
            }
            Err(error) => self.after_failure(error),
        }
    }

    /// Fails if damage has kept the last [`Self::read`] from the newest state.
    pub(crate) fn check_readable(&self) -> Result<(), String> {
        self.unreadable.as_ref().map_or(Ok(()), |why| {
            Err(format!(
                "{COPY_DAMAGED}: the latest changes cannot be read ({why}), so this node refuses writes unless a \
                 replica holds them: see `tidegate status`"
            ))
        })
    }

    fn read_first(&mut self, database: Database<'_>) -> Result<(), String> {
        if let Some(why) = &self.copy_damage {
            // There is no base backup to which changes could be added.
            database.store.note_archive_stall();
            return Err(why.clone());
        }
        database.store.note_archive_progress();
        let first = database.whole().map_err(|error| error.to_string())?;
        reading::sync(database.store.dir()).map_err(|error| error.to_string())?;
        self.course = Course::Begin(Some(Box::new(first)));
        Ok(())
    }

    fn after_failure(&mut self, error: EngineError) -> Result<(), String> {
        match error {
            // It closes, or its schema was changed that moment: the next turn reads.
            _ if matches!(error, EngineError::Closed) || error.is_schema_change() => Ok(()),
            EngineError::SnapshotRequired(why) => {
                self.course = self.begin_anew(&why);
                Ok(())
            }
            error => {
                // This node may have given up what it had: the archive says what is on its history.
                (self.course, self.looked) = (Course::Look, None);
                Err(error.to_string())
            }
        }
    }

    /// Begins a base backup of the state where the archive ends, without waiting for a commit.
    fn renew_at(&mut self, tip: &Tip, database: Database<'_>) -> Result<(), String> {
        let mut capture = match database.whole() {
            Ok(capture) => capture,
            Err(error) if matches!(error, EngineError::Closed) || error.is_schema_change() => {
                return Ok(());
            }
            Err(error) => return Err(error.to_string()),
        };
        // After a commit in between it is taken with the next log segment instead.
        let reading = &mut capture.reading;
        if reading.mark == tip.mark && reading.opening == tip.opening {
            reading.committed_ms = tip.committed_ms;
            self.making.begin(
                &self.folder,
                &self.maker,
                capture,
                &tip.way,
                self.doubts.clone(),
            );
        }
        Ok(())
    }
}
