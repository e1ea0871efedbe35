//! A node without data becomes a primary only if nothing shows that the cluster had data before.
//!
//! Both modes pass this point: a static node after it has heard its peers, and a member after an election in which no
//! member had data. The keeper does not know the archive, so it sends an [`Inquiry`] to the daemon.

use std::sync::Arc;

use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings;
use tidegate_engine::{Engine, Seq};
use tidegate_node::blocking::blocking;
use tidegate_node::error::Error;
use tokio::sync::{mpsc, oneshot};

use super::RoleKeeper;

/// Asks whether a cluster may be founded. An error is the refusal, and says what the operator can do.
pub type Inquiry = oneshot::Sender<Result<(), Error>>;

impl RoleKeeper {
    /// Makes the keeper wait for every peer, and for the answer to an inquiry, before it founds a cluster.
    pub fn ask_before_founding(&mut self) -> mpsc::Receiver<Inquiry> {
        // The keeper waits for each answer, so there is never a second inquiry.
        let (sender, inquiries) = mpsc::channel(1);
        self.inquiries = Some(sender);
        inquiries
    }

    /// Fails if this node must not found a cluster. The answer takes as long as the archive is unreachable.
    pub(super) async fn check_founding(&self) -> Result<(), Error> {
        let Some(inquiries) = &self.inquiries else {
            return Ok(());
        };
        let (inquiry, answer) = oneshot::channel();
        inquiries.send(inquiry).await.ok();
        let stopping = |_| Error::Unsupported("this node is stopping".to_owned());
        answer.await.map_err(stopping)?
    }

    /// Does the same for an elected member, whose election has found no position on any member.
    pub(super) async fn check_elected_founder(&self) -> Result<(), Error> {
        match self.parts.slot.get() {
            Some(engine) if !is_blank(engine.clone()).await? => return Ok(()),
            _ => {}
        }
        self.check_founding().await
    }
}

/// Returns true for a database that has no history, and that neither a restore nor an import has filled.
pub(super) async fn is_blank(engine: Arc<Engine>) -> Result<bool, Error> {
    let look = move || {
        let has_position = engine.head().borrow().seq > Seq::ZERO;
        let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
        Ok(!has_position && !openings::has_user_objects(connection)?)
    };
    Ok(blocking(look).await?)
}
