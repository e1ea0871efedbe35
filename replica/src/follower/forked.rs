//! A follower with changes that a promotion cut off: nobody else has them, and nobody will.
//!
//! First they go to the quarantine, durably. Then this node gives them up, which is done by the
//! rows that it and the others have touched since the histories parted, and by a snapshot only
//! where those cannot be told. Until the exchange is committed everything is as it was, so a crash
//! or a lost connection begins again from the top, and the quarantine file is written once more
//! under its name.
//!
//! A node that was found different is repaired in the same way, when an operator wants it.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::batch::rejoin;
use tidegate_engine::change::Touched;
use tidegate_engine::checks::integrity;
use tidegate_engine::exits::Purpose;
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::{Engine, Error as EngineError, ReadView, Seq, Spool};
use tokio_util::sync::CancellationToken;

use super::{Follower, Next, Open, Request, blocking, moved, overwritten, random};
use crate::error::{Error, Result};
use crate::follower::state::Phase;
use crate::history::{Standing, shared_up_to};
use crate::proof::repair::{self, Repair};
use crate::source::{rejoining, stalls};
use crate::wire::RejoinAsk;
use crate::{dial, standing};

/// The batch of a rejoin or a repair does not resume. After so many breaks a snapshot is taken, which does.
const BROKEN_FETCHES_MAX: u32 = 3;
/// A follower waits so long for its member to compare the source's history, and then dials again.
const COMPARISON_MAX: Duration = Duration::from_secs(2);

impl Follower {
    /// Returns whether this node may give up changes for its source. See [`crate::promise`].
    pub(super) fn may_discard(&self) -> impl Future<Output = bool> + use<> {
        let (config, url) = (self.config.clone(), self.url.clone());
        async move {
            if !config.promise.needs_comparison() {
                return true;
            }
            // Members compare the epochs of their node. A database that has moved counts its own.
            let node = url.split(dial::DATABASES_PATH).next().unwrap_or(&url);
            match dial::describe(node, config.node.as_str(), &config.settings).await {
                Ok(source) if source.is_open => {
                    let compared = config.promise.compared(source.history.epoch());
                    tokio::time::timeout(COMPARISON_MAX, compared).await.is_ok()
                }
                _ => false,
            }
        }
    }

    /// Keeps the changes that the source lacks, and dials again.
    pub(super) fn keep_own(&mut self, text: &str) -> Next {
        self.prover.void("changes that the source lacks");
        let detail =
            format!("{text}; they are kept until the members have compared their histories");
        self.publish(Phase::Connecting, &detail);
        Next::Wait
    }

    /// Writes down what was changed after `fork`. If that cannot be done nothing is given up.
    pub(super) async fn set_aside(&mut self, engine: Arc<Engine>, fork: Seq, text: &str) -> Next {
        // Known to differ, and so not ready, from here on.
        self.prover.void("changes that only this node has");
        self.publish(Phase::Connecting, text);
        let about = vec![
            format!(
                "node {}, which had seen epoch {} and follows {}",
                self.config.node, self.draft.epoch, self.url
            ),
            text.to_owned(),
        ];
        let written = blocking(move || {
            let mut connection = engine.store().reader_for(Purpose::Local)?;
            let mut view = ReadView::begin(&mut connection, engine.store().gate())?;
            quarantine::write(&mut view, engine.store().dir(), fork, &about)
        });
        match written.await {
            Ok(Some(file)) => {
                let counts = file.counts;
                tracing::error!(
                    file = %file.path.display(),
                    transactions = counts.transactions,
                    statements = counts.statements,
                    rows = counts.rows,
                    deleted = counts.deleted,
                    "changes that only this node held were quarantined and removed from its database"
                );
                Next::Rejoin(fork)
            }
            Ok(None) => {
                tracing::info!(%fork, "no client write is discarded");
                Next::Rejoin(fork)
            }
            Err(EngineError::SnapshotRequired(why)) => {
                tracing::error!(%fork, why, "the changes that only this node holds cannot be identified");
                let detail = format!("{text}, and they cannot be quarantined: {why}");
                self.publish(Phase::Forked, &detail);
                Next::Wait
            }
            Err(error) => self.failed(error),
        }
    }

    /// Gives up what was quarantined: by rows, or else by a snapshot.
    pub(super) async fn rejoin(
        &mut self,
        open: &mut Option<Open>,
        fork: Seq,
        stop: &CancellationToken,
    ) -> Result<()> {
        match self.rejoin_by_rows(open, fork, stop).await {
            Err(Error::Engine(error)) if !may_pass(&error) => {
                tracing::info!(%fork, %error, "rejoining requires a snapshot");
                self.take_snapshot(open, stop).await
            }
            other => other,
        }
    }

    async fn rejoin_by_rows(
        &mut self,
        open: &mut Option<Open>,
        fork: Seq,
        stop: &CancellationToken,
    ) -> Result<()> {
        let Some((batch, _)) = self.fetch_rows(open, Rows::Since(fork), stop).await? else {
            return Ok(());
        };
        self.check_files(open).await?;
        self.close(open).await;
        let mount = self.mount.clone();
        let applied = blocking(move || mount.rejoin(&batch, fork)).await?;
        // A divergence stays one: only what both sides have logged was exchanged.
        self.prover
            .void("changes that only this node had were discarded");
        self.draft.rejoins += 1;
        self.stands_at(applied.to);
        tracing::info!(%fork, position = %applied.to, rows = applied.rows, "this node rejoined by copying the rows that differed");
        Ok(())
    }

    /// Takes over the source's side: the rows that differ, if all of them are known, or else
    /// everything.
    pub(super) async fn repair_fork(
        &mut self,
        open: &mut Option<Open>,
        stop: &CancellationToken,
    ) -> Result<()> {
        if let Err(error) = self.check_files(open).await {
            tracing::error!(%error, "not repaired: restart this node");
            self.repair = None;
            return Ok(());
        }
        let opened = self.ensure_open(open).await;
        let own = match opened.map(|node| node.engine.clone()) {
            Ok(engine) => self.quarantine_own(engine, stop).await?,
            // It holds nothing that could be quarantined, or repaired by rows.
            Err(error) => {
                tracing::warn!(%error, "the database to repair cannot be opened");
                None
            }
        };
        match own {
            None => {}
            Some(Next::Rejoin(_)) => return self.take_snapshot(open, stop).await,
            // Its change log cannot be decoded. The repair keeps the whole file.
            Some(_) if self.draft.phase == Phase::Stalled => {
                return self.take_snapshot(open, stop).await;
            }
            Some(_) => {
                tracing::error!(
                    "not repaired: the changes that only this node holds cannot be quarantined"
                );
                self.repair = None;
                return Ok(());
            }
        }
        let proof = self.prover.proof();
        let rows = match (&proof.diverged, &proof.void) {
            (Some(report), None) if open.is_some() => repair::plan(report),
            // It was repaired or failed before, and was not equal since.
            _ => Repair::Everything("the differences are not known"),
        };
        if let Repair::Rows(rows) = rows {
            match self.repair_rows(open, rows, stop).await {
                Ok(()) => return Ok(()),
                Err(error @ Error::Network(_)) => return Err(error),
                Err(error) => tracing::info!(%error, "copying the differing rows is not enough"),
            }
        }
        self.take_snapshot(open, stop).await
    }

    /// Changes that only this node holds are not overwritten by it.
    pub(super) fn begin_repair(&mut self, why: String) {
        if self.draft.phase == Phase::Forked {
            tracing::error!(why, "not repaired: this node holds changes of its own");
            return;
        }
        tracing::warn!(why, "the source's rows will overwrite this node's");
        self.repair = Some(why);
    }

    /// Nothing can be done until an operator asks for a repair.
    pub(super) async fn rest(&mut self, stop: &CancellationToken) {
        // The inventory reports the stall of a named database.
        let reports = self.draft.phase == Phase::Stalled && !self.mount.is_named();
        let (config, number) = (self.config.clone(), random());
        let source = || config.source.borrow().clone();
        while self.repair.is_none() {
            let ordered = Box::pin(stalls::report(
                source,
                &config.node,
                &config.settings,
                number,
            ));
            tokio::select! {
                () = stop.cancelled() => return,
                () = ordered, if reports => self.begin_repair("requested at the source".to_owned()),
                request = self.requests.recv() => match request {
                    Some(Request::Repair { why }) => self.begin_repair(why),
                    Some(Request::Pass { .. }) => {}
                    None => {
                        stop.cancelled().await;
                        return;
                    }
                },
            }
        }
    }

    /// An operator may want the source's side before this node has heard that changes of its own are
    /// cut off: they are quarantined all the same. `None` if it holds nothing alone.
    async fn quarantine_own(
        &mut self,
        engine: Arc<Engine>,
        stop: &CancellationToken,
    ) -> Result<Option<Next>> {
        let url = self.find_source()?;
        let node = self.config.node.as_str();
        let source = tokio::select! {
            () = stop.cancelled() => Err(Error::network("this node is stopping")),
            source = dial::describe(&url, node, &self.config.settings) => source,
        }?;
        if !source.is_open {
            return Err(Error::network("the source has no database open"));
        }
        let source = Standing {
            cluster: source.cluster,
            history: source.history,
            seq: source.head,
        };
        let reading = engine.clone();
        let ours = blocking(move || {
            let mut connection = reading.store().reader_for(Purpose::Local)?;
            standing::read(&reading, &mut connection).map(|(standing, _)| standing)
        });
        let ours = match ours.await {
            Err(Error::Engine(error)) if !may_pass(&error) => return Ok(Some(self.failed(error))),
            ours => ours?,
        };
        let shared = shared_up_to(&source, &ours);
        if shared == ours.seq {
            return Ok(None);
        }
        let text = format!("changes after {shared} are not at the source of a repair");
        Ok(Some(self.set_aside(engine, shared, &text).await))
    }

    async fn repair_rows(
        &mut self,
        open: &mut Option<Open>,
        rows: Touched,
        stop: &CancellationToken,
    ) -> Result<()> {
        if let Some(node) = open {
            check_indexes(node.engine.clone()).await?;
        }
        let wanted = Rows::These(rows.clone());
        let Some((batch, at)) = self.fetch_rows(open, wanted, stop).await? else {
            return Ok(());
        };
        self.check_files(open).await?;
        let engine = open.as_ref().ok_or(EngineError::Closed)?.engine.clone();
        blocking(move || overwritten::keep_rows(&engine, &rows)).await?;
        self.close(open).await;
        let mount = self.mount.clone();
        let applied = blocking(move || mount.rejoin(&batch, at)).await?;
        let why = self.repair.take().unwrap_or_default();
        self.prover.forget(&format!("the repair ({why})"));
        self.draft.repairs += 1;
        self.stands_at(applied.to);
        tracing::info!(rows = applied.rows, "the rows that differed were replaced");
        Ok(())
    }

    /// A batch with these rows, and where it starts. `None` when this node stops.
    async fn fetch_rows(
        &mut self,
        open: &mut Option<Open>,
        rows: Rows,
        stop: &CancellationToken,
    ) -> Result<Option<(Spool, Seq)>> {
        if self.broken_fetches >= BROKEN_FETCHES_MAX {
            let why = "the connection keeps breaking".to_owned();
            return Err(EngineError::SnapshotRequired(why).into());
        }
        self.publish(Phase::Connecting, "fetching the rows that differ");
        let node = open.as_mut().ok_or(EngineError::Closed)?;
        let applied = node.applying.settle().await?;
        let hello = self.hello(&node.engine, applied).await?;
        let (from, keys) = match rows {
            Rows::These(keys) => (applied, keys),
            Rows::Since(fork) => (fork, tail(node.engine.clone(), fork).await?),
        };
        let ask = RejoinAsk {
            hello,
            fork: from,
            keys,
        };
        let url = self.find_source()?;
        let mut source = self.config.source.clone();
        let dir = &self.mount.options().data_dir;
        let mut batch = Spool::new(dir, self.config.settings.spool_memory_bytes);
        let fetched = tokio::select! {
            () = stop.cancelled() => return Ok(None),
            () = moved(&mut source) => return Err(Error::network("the replication source changed")),
            fetched = rejoining::fetch_into(&mut batch, &url, ask, &self.config.settings) => fetched,
        };
        let is_broken = matches!(fetched, Err(Error::Network(_))) && !batch.is_empty();
        self.broken_fetches += u32::from(is_broken);
        fetched.map(|()| Some((batch, from)))
    }
}

/// Which rows to exchange.
enum Rows {
    /// What this node has touched since.
    Since(Seq),
    /// These.
    These(Touched),
}

/// Errors of the machine and of the moment. Any other comes back however often the rows are asked
/// for, and a snapshot helps.
fn may_pass(error: &EngineError) -> bool {
    error.is_retryable() || matches!(error, EngineError::Io(_) | EngineError::Interrupted)
}

/// Whatever changed the rows may have spoiled an index, which no exchange of rows repairs.
async fn check_indexes(engine: Arc<Engine>) -> Result<(), EngineError> {
    blocking(move || {
        let mut connection = engine.store().reader_for(Purpose::Local)?;
        let mut view = ReadView::begin_long(&mut connection, engine.store().gate())?;
        let found = integrity::check(&mut view)?;
        match found.is_ok() {
            true => Ok(()),
            false => Err(EngineError::Corrupt(found.summary())),
        }
    })
    .await
}

async fn tail(engine: Arc<Engine>, fork: Seq) -> Result<Touched, EngineError> {
    blocking(move || {
        let mut connection = engine.store().reader_for(Purpose::Local)?;
        let mut view = ReadView::begin(&mut connection, engine.store().gate())?;
        rejoin::tail(&mut view, fork)
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use tidegate_engine::Options;
    use tidegate_engine::checks::digest::KeyRange;

    use super::*;
    use crate::follower::mount::Mount;
    use crate::follower::{FollowerConfig, fixed_source};
    use crate::ids::{BootId, NodeId};
    use crate::promise::Promise;
    use crate::proof::check::{DifferenceKind, Outcome, RowDifference};
    use crate::proof::{Compared, Prover};
    use crate::settings::Settings;

    /// A pass finds one row that differs, and names it.
    fn find_difference(prover: &mut Prover) {
        let now = Instant::now();
        prover.begin(1, Seq::ZERO, Outcome::Equal, "", now);
        let row = RowDifference {
            rowid: 7,
            kind: DifferenceKind::Changed,
        };
        for (number, differences) in [(1, Vec::new()), (2, vec![row])] {
            let compared = prover.compared(Compared {
                pass: 1,
                number,
                table: "t".into(),
                restart: false,
                range: KeyRange::ALL,
                seq: Seq::ZERO,
                bisecting: number == 2,
                outcome: Outcome::Unequal,
                rows: (1, 1),
                text: String::new(),
                differences,
            });
            compared.expect("in order");
        }
        prover.interrupt("the test has seen enough", Seq::ZERO, now);
    }

    #[tokio::test]
    async fn a_repair_that_finds_the_database_closed_is_not_taken_for_done() {
        let dir = tempfile::tempdir().expect("a directory");
        let mount = Arc::new(Mount::new(Options::new(dir.path())));
        let config = FollowerConfig {
            node: NodeId::new("n2").expect("a name"),
            boot: BootId::new([1; 16]),
            // Nobody listens there.
            source: fixed_source("http://127.0.0.1:1".into()),
            settings: Settings::default(),
            member: 0,
            promise: Promise::default(),
        };
        let (mut follower, _handle) = Follower::new(config, mount);
        find_difference(&mut follower.prover);
        let diverged = follower.prover.proof().diverged.as_ref();
        assert!(matches!(diverged.map(repair::plan), Some(Repair::Rows(_))));
        // As an exchange leaves it that failed after the database was closed.
        let mut open = None;
        let stop = CancellationToken::new();
        let repaired = follower.repair_fork(&mut open, &stop).await;
        assert!(matches!(repaired, Err(Error::Network(_))), "{repaired:?}");
        follower.close(&mut open).await;
    }
}
