//! Short read views of one open database.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::adapter::Connection;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::{Engine, Error, ReadView, Result, ValueRef, names};
use tidegate_node::blocking::blocking;
use tokio::sync::Semaphore;

use crate::blocks::Blocks;
use crate::outbox::WAITING;
use crate::position::{Position, short_nonce};

/// Reads at a time for subscribers that start or catch up, however many there are.
const OWN_READS_MAX: usize = 1;
/// A read that lacks memory is repeated for longer than a client that has stopped reading may keep it.
const RETRY_MAX: Duration = Duration::from_secs(15);
const MEMORY_WAIT: Duration = Duration::from_millis(250);
const NO_ROOM: &str = "this node has no memory for more events while other subscribers have not read theirs: subscribe \
                       again, or raise the node's memory (node.memory)";

/// Keeps the database open: drop it when the engine closes.
pub(crate) struct Reader {
    idle: Mutex<Vec<Connection>>,
    own_reads: Semaphore,
    pub(crate) blocks: Arc<Blocks>,
    pub(crate) engine: Arc<Engine>,
}

impl Reader {
    pub(crate) fn new(engine: Arc<Engine>) -> Self {
        Self {
            idle: Mutex::default(),
            own_reads: Semaphore::new(OWN_READS_MAX),
            blocks: Arc::default(),
            engine,
        }
    }

    /// [`Self::read`] for a single subscriber, when it is its turn. While it waits for memory, others take theirs.
    pub(crate) async fn read_in_turn<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl Fn(&mut ReadView<'_>, Position) -> Result<T> + Send + Sync + 'static,
    ) -> Result<(T, Position)> {
        let (work, began) = (Arc::new(work), Instant::now());
        loop {
            let work = work.clone();
            let turn = self.own_reads.acquire().await;
            let outcome = match WAITING.has_room(0) {
                true => (self.read(move |view, position| (*work)(view, position))).await,
                false => Err(Error::Overloaded(NO_ROOM.to_owned())),
            };
            drop(turn);
            let lacks_memory = matches!(outcome, Err(Error::Overloaded(_)));
            if !lacks_memory || began.elapsed() > RETRY_MAX {
                return outcome;
            }
            tokio::time::sleep(MEMORY_WAIT).await;
        }
    }

    /// Runs `work` in a view, and returns the view's position as well. It is repeated when a schema change spoils
    /// the view.
    pub(crate) async fn read<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl Fn(&mut ReadView<'_>, Position) -> Result<T> + Send + Sync + 'static,
    ) -> Result<(T, Position)> {
        let (work, began) = (Arc::new(work), Instant::now());
        loop {
            let (reader, work) = (self.clone(), work.clone());
            match blocking(move || reader.read_here(&*work)).await {
                Err(error) if began.elapsed() > RETRY_MAX => return Err(error),
                Err(error) if error.is_schema_change() => {}
                outcome => return outcome,
            }
        }
    }

    fn read_here<T>(
        &self,
        work: impl Fn(&mut ReadView<'_>, Position) -> Result<T>,
    ) -> Result<(T, Position)> {
        let store = self.engine.store();
        store.permit(Purpose::Feed)?;
        let kept = self.idle.lock().pop();
        let mut connection = kept.map_or_else(|| store.reader_for(Purpose::Feed), Ok)?;
        let mut view = ReadView::begin(&mut connection, store.gate())?;
        let position = position_of(&mut view)?;
        let found = work(&mut view, position)?;
        drop(view);
        self.idle.lock().push(connection);
        Ok((found, position))
    }
}

fn position_of(view: &mut ReadView<'_>) -> Result<Position> {
    let sql = format!(
        "SELECT epoch, nonce FROM {} ORDER BY id DESC LIMIT 1",
        names::HISTORY_TABLE
    );
    let mut newest = None;
    view.query(&sql, &[], |row| {
        if let ValueRef::Blob(nonce) = row.get(1) {
            newest = u64::try_from(row.integer(0)?).ok().zip(short_nonce(nonce));
        }
        Ok(())
    })?;
    // A replica that has received nothing yet.
    let (cluster, (epoch, nonce)) = meta::cluster_id(view)?.zip(newest).ok_or(Error::Closed)?;
    Ok(Position {
        cluster,
        epoch,
        seq: view.head(),
        nonce,
    })
}
