//! What leases and probes must know of this member's databases.
//!
//! Finding it out takes locks that clients' work holds. So a runtime worker does it, and the control thread goes on
//! with the last report if the next one is late.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::Control;
use super::data_report::Report;
use super::floor::Raising;

/// The longest wait for a report.
const REPORT_MAX: Duration = Duration::from_millis(20);

impl Control {
    /// Reports on request, until this node stops.
    pub(super) async fn keep_reporting(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let mut raising = Raising::default();
        while !stop.is_cancelled() {
            stop.run_until_cancelled(self.report_wanted.notified())
                .await;
            self.report_now(&mut raising);
        }
        Ok(())
    }

    pub(super) fn report_now(&self, raising: &mut Raising) {
        let epoch = self.local_voter.holds();
        let engine = epoch.and_then(|_| self.parts.engine.get());
        self.data_report.send_replace(Report {
            candidacy: self.candidacy(),
            next_wanted: None,
            epoch,
            floor: self.raise_floor(raising),
            cannot_write: engine
                .and_then(|it| it.lost_files().or_else(|| self.named()?.cannot_write())),
        });
    }

    /// Asks for a new report, and waits a moment for it.
    pub(super) async fn refresh_report(&self) {
        let mut reports = self.data_report.subscribe();
        self.data_report.send_if_modified(|report| {
            report.next_wanted.get_or_insert_with(Instant::now);
            false
        });
        self.report_wanted.notify_one();
        let patience = REPORT_MAX.min(self.terms.renewal() / 10);
        tokio::time::timeout(patience, reports.changed()).await.ok();
    }

    /// Reads from the last report, if that is of the epoch in which this member leads.
    pub(super) fn reported<T>(&self, read: impl FnOnce(&Report) -> Option<T>) -> Option<T> {
        let (epoch, report) = (self.local_voter.holds(), self.data_report.borrow());
        read(&report).filter(|_| report.epoch == epoch)
    }

    /// Runs a step that reads the databases.
    pub(super) async fn on_workers<T: Send + 'static>(
        &self,
        step: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, String> {
        let done = AbortOnDropHandle::new(self.workers.spawn(step)).await;
        done.map_err(|error| error.to_string())
    }
}
