//! A replica's exchange of inventories with its primary.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tidegate_node::status::{Role, State};
use tidegate_replica::backoff::Backoff;

use super::Replication;
use crate::local::demand::{Hold, Purpose};
use crate::model::error::{Result, not_ready};
use crate::model::ledger::{Report, Upstream};
use crate::model::name::{Id, random};
use crate::peers::messages::{ANSWER_MAX, Bulletin, Question, Receipt};

const REPORT_EVERY: Duration = Duration::from_millis(500);
const RETRY_MIN: Duration = Duration::from_millis(10);
const RETRY_MAX: Duration = Duration::from_millis(200);

impl Replication {
    /// Runs until the databases stop.
    pub(crate) async fn keep_link(self: Arc<Self>) {
        let (boot, mut primary) = (random(), self.host.parts().primary.clone());
        loop {
            let term = self.host.term();
            let url = primary
                .borrow_and_update()
                .clone()
                .filter(|_| term.leading.is_none());
            let linked = async {
                let Some(url) = &url else {
                    return std::future::pending().await;
                };
                let mut backoff = Backoff::between(RETRY_MIN, RETRY_MAX);
                loop {
                    let Err(error) = self.exchange(url, boot).await;
                    self.unlink(error.message);
                    tokio::time::sleep(backoff.pause()).await;
                }
            };
            tokio::select! {
                () = linked => {}
                Ok(()) = primary.changed() => {}
                () = self.host.ended(&term) => tokio::task::yield_now().await,
            }
            self.unlink("no primary is known".to_owned());
            self.host.stir().raise();
        }
    }

    fn unlink(&self, why: String) {
        self.host.trunk().clear();
        let upstream = &mut self.host.ledger().upstream;
        (upstream.problem, upstream.could_leave) = (Some(why), false);
        if upstream.url.take().is_some() {
            self.host.stir().raise();
            self.host.progress().raise();
        }
    }

    /// With one term of the primary.
    async fn exchange(self: &Arc<Self>, url: &str, boot: u64) -> Result<Infallible> {
        let watch = |term, after| {
            self.host
                .peers()
                .ask::<Bulletin>(url, Question::Watch { term, after }, ANSWER_MAX)
        };
        let mut bulletin = watch(0, 0).await?;
        let (term, epoch) = (bulletin.term, bulletin.epoch);
        self.check_source(epoch)?;
        {
            let mut ledger = self.host.ledger();
            if ledger.upstream.term != term {
                let before = ledger.checks.reference.replace(url.to_owned());
                if before.as_deref() != Some(url) && !bulletin.is_proven {
                    ledger.checks.void(Instant::now());
                }
            }
            ledger.upstream = Upstream {
                term,
                epoch,
                url: Some(url.to_owned()),
                ..Upstream::default()
            };
        }
        let listen = async {
            let mut active = HashMap::new();
            while bulletin.term == term {
                let after = bulletin.page.version;
                let inspections = std::mem::take(&mut bulletin.inspections);
                self.read(bulletin, &mut active);
                for asked in inspections {
                    self.take_on(asked, Some(url));
                }
                bulletin = watch(term, after).await?;
            }
            Err(not_ready("the primary has begun another epoch").into())
        };
        tokio::select! {
            failed = listen => failed,
            failed = self.report_to(url, boot, term, epoch) => failed,
        }
    }

    /// Named databases follow only a node that `default` may follow.
    pub(super) fn check_source(&self, epoch: u64) -> Result<()> {
        let status = self.host.parts().frontend.status.borrow();
        if status.role != Role::Replica || status.state == State::ConfigConflict {
            return Err(not_ready("this node does not replicate `default`").into());
        }
        match self.host.parts().promise.epoch().get().max(status.epoch) > epoch {
            true => Err(not_ready(format!("the primary of epoch {epoch} was replaced")).into()),
            false => Ok(()),
        }
    }

    /// Enters a bulletin, and holds a stream for each database that is active.
    fn read(&self, bulletin: Bulletin, active: &mut HashMap<Id, Hold>) {
        self.has_bulletin.store(true, Ordering::Release);
        let mut guard = self.host.ledger();
        let (ledger, now) = (&mut *guard, Instant::now());
        let since = &mut ledger.upstream.trusted_at;
        *since = bulletin.trusted_at.map(|at| since.unwrap_or(at));
        let ids = ledger.upstream.apply(bulletin.page, &ledger.own, now);
        let mirror = &ledger.upstream.mirror;
        if ids.iter().any(|id| mirror.get(*id).mark.is_none()) {
            self.local.suspect_leftovers();
        }
        let (begun, ended): (Vec<Id>, Vec<Id>) =
            ids.iter().partition(|id| mirror.get(**id).is_active);
        drop(guard);
        for id in ended {
            active.remove(&id);
        }
        for id in begun {
            let database = self.local.get(id);
            database.note_fed();
            active
                .entry(id)
                .or_insert_with(|| database.hold(Purpose::Following));
        }
        if !ids.is_empty() {
            self.local.wake(&ids);
            self.host.chores().notify_waiters();
            self.host.progress().raise();
        }
    }

    async fn report_to(&self, url: &str, boot: u64, term: u64, epoch: u64) -> Result<Infallible> {
        let (mut after, mut news) = (0, self.host.news().subscribe());
        loop {
            news.mark_unchanged();
            // Before the page, which then has every difference that the checks have found.
            let verification = self.verification();
            let (notes, page) = {
                let own = &self.host.ledger().own;
                let page = own.page(after);
                (own.notes_of(&page), page)
            };
            let sent = page.is_last.then_some(page.version);
            // A report counts as an acknowledgement, so the promise is looked at last.
            self.check_source(epoch)?;
            let report = Report {
                boot,
                page,
                is_leaving: self.host.is_leaving(),
                verification,
            };
            let receipt: Receipt = self
                .host
                .peers()
                .ask(
                    url,
                    Question::Report {
                        term,
                        member: self.host.parts().member,
                        report,
                        notes,
                    },
                    ANSWER_MAX,
                )
                .await?;
            self.host.ledger().upstream.could_leave = receipt.could_leave;
            self.check_source(epoch)?;
            self.obey(receipt.ruling, epoch).await;
            after = receipt.version;
            if sent == Some(after) {
                tokio::time::timeout(REPORT_EVERY, news.changed())
                    .await
                    .ok();
            }
        }
    }
}
