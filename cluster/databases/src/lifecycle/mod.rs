//! [`Lifecycle`] creates, changes and drops the databases of this shard. It owns the uploads, the images, the turns of creations
//! and the announcement of `tidegate db enable`. It may call `host`, `local`, `catalog`, `replication` and `archive`.
//! Its rule is that a database becomes live only when every replica that writes wait for has a whole copy.

mod announcement;
mod compaction;
mod creation;
mod drops;
mod erasure;
mod expiry;
mod forgetting;
mod forks;
mod founding;
mod images;
mod import;
mod loans;
mod reservations;
mod settings;
mod suspension;
mod templates;
mod tokens;
pub(crate) mod uploads;

pub(crate) use creation::Extras;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use tokio::sync::Semaphore;

use self::reservations::Reservations;
use self::uploads::Uploads;
use crate::archive::Archives;
use crate::catalog::Catalog;
use crate::host::Host;
use crate::local::LocalCopies;
use crate::replication::Replication;

pub(crate) struct Lifecycle {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    replication: Arc<Replication>,
    archives: Arc<Archives>,
    uploads: Uploads,
    loans: loans::Loans,
    images: Arc<images::Images>,
    reservations: Reservations,
    /// This bounds the creations of empty databases, each of which is open on every node meanwhile.
    creations: Semaphore,
    /// Creations that must outwait a former owner's tokens take these turns instead, and so delay no others.
    reuses: Semaphore,
    /// `tidegate db enable` has begun, and may have succeeded.
    is_announced: AtomicBool,
    /// The attempt that may take the announcement back, because no other has shared it.
    announcer: tokio::sync::Mutex<Option<u64>>,
    /// Held while the catalog is founded.
    founding: tokio::sync::Mutex<()>,
}

impl Lifecycle {
    pub(crate) fn new(
        host: &Arc<Host>,
        local: &Arc<LocalCopies>,
        catalog: &Arc<Catalog>,
        replication: &Arc<Replication>,
        archives: &Arc<Archives>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            local: local.clone(),
            catalog: catalog.clone(),
            replication: replication.clone(),
            archives: archives.clone(),
            uploads: Uploads::default(),
            loans: loans::Loans::default(),
            images: Arc::default(),
            reservations: Reservations::new(),
            reuses: Semaphore::new(8),
            creations: Semaphore::new(8),
            is_announced: host.files().announcement().exists().into(),
            announcer: tokio::sync::Mutex::default(),
            founding: tokio::sync::Mutex::default(),
        })
    }
}
