//! The named databases of one node: finding them by name or id.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use tidegate_node::blocking::blocking;
use tidegate_node::status::Role;
use tokio::sync::Notify;

use crate::catalog::Row;
use crate::database::Database;
use crate::error::{Result, not_enabled, not_ready, unknown};
use crate::host::{Host, Parts, WAIT_MAX, lock};
use crate::name::{DEFAULT, Id, Name};
use crate::wire::{ANSWER_MAX, Question};

/// Every node has one. Until named databases are enabled, it touches no file and calls no other node.
pub struct Databases {
    pub(crate) host: Arc<Host>,
    /// Those that are open, or that a connection refers to.
    pub(crate) resident: Mutex<HashMap<Id, Arc<Database>>>,
    is_enabled: AtomicBool,
    /// `tidegate db enable` has begun, and may have succeeded.
    pub(crate) is_announced: AtomicBool,
    /// The attempt that may take the announcement back, because no other has shared it.
    pub(crate) announcer: tokio::sync::Mutex<Option<u64>>,
    /// This node is shutting down.
    pub(crate) is_leaving: AtomicBool,
    /// Held for one change of the catalog, until that is acknowledged.
    pub(crate) changing: tokio::sync::Mutex<()>,
    /// Held while the catalog is founded.
    pub(crate) founding: tokio::sync::Mutex<()>,
    /// The databases that this process is creating.
    pub(crate) building: Mutex<Vec<Id>>,
    /// There may be directories to delete or to quarantine.
    pub(crate) has_leftovers: AtomicBool,
    /// There may be a database to copy or to verify.
    pub(crate) chores: Notify,
    /// A replica has reported.
    pub(crate) reported: Notify,
}

impl Databases {
    /// Reads the inventory. Only databases that were not closed in order are opened for that.
    pub async fn open(parts: Parts) -> tidegate_engine::Result<Arc<Self>> {
        let host = Arc::new(Host::new(parts));
        blocking(move || {
            let is_enabled = host.files.dir(Id::CATALOG).exists();
            for id in host.files.list()? {
                host.tally.note_found(id);
                host.survey(id);
            }
            Ok(Arc::new(Self {
                is_announced: host.files.announcement().exists().into(),
                host,
                resident: Mutex::default(),
                is_enabled: is_enabled.into(),
                announcer: tokio::sync::Mutex::default(),
                is_leaving: false.into(),
                changing: tokio::sync::Mutex::default(),
                founding: tokio::sync::Mutex::default(),
                building: Mutex::default(),
                has_leftovers: true.into(),
                chores: Notify::new(),
                reported: Notify::new(),
            }))
        })
        .await
    }

    /// What they have of their node.
    pub fn parts(&self) -> &Parts {
        &self.host.parts
    }

    /// False until `tidegate db enable` has reached this node.
    pub fn is_enabled(&self) -> bool {
        if self.is_enabled.load(Ordering::Acquire) {
            return true;
        }
        let is_enabled = self
            .parts()
            .frontend
            .engine
            .get()
            .is_some_and(|engine| *engine.has_databases().borrow());
        if is_enabled {
            self.is_enabled.store(true, Ordering::Release);
        }
        is_enabled
    }

    /// True for `default`, and for its alias `mysql.database` unless a named database had that name first.
    pub fn is_default(&self, name: &str) -> bool {
        let is_taken = || self.host.view.borrow().has_alias;
        name.eq_ignore_ascii_case(DEFAULT)
            || name.eq_ignore_ascii_case(&self.parts().config.mysql.database) && !is_taken()
    }

    /// The live database of this name. It is not opened. Check the caller's rights first.
    pub async fn find(&self, name: &Name) -> Result<Arc<Database>> {
        if !self.is_enabled() {
            return Err(not_enabled());
        }
        let front = &self.parts().frontend;
        if front.status.borrow().cluster_id.is_empty() {
            return Err(not_ready("this node has not joined its cluster yet").into());
        }
        let id = || self.host.view.borrow().live.get(name).copied();
        if id().is_none() {
            self.refresh().await?;
        }
        // A restore may be moving the name, or a move the database.
        let mut view = self.host.view.subscribe();
        let steady = view.wait_for(|view| {
            (view.barred.is_none() || view.barred != view.live.get(name).copied())
                && view.incoming(name).is_none()
                && !view.is_new
        });
        if tokio::time::timeout(WAIT_MAX, steady).await.is_err() {
            return Err(not_ready(format!(
                "database `{name}` is being dropped, replaced or moved"
            ))
            .into());
        }
        let id = {
            let view = view.borrow();
            crate::shards::rules::check_home(&view, name)?;
            *view.live.get(name).ok_or_else(|| unknown(name))?
        };
        let database = self.get(id);
        database.tenant.set_name(name.as_str());
        Ok(database)
    }

    /// The row of a live database, as far as this node knows.
    pub fn row(&self, name: &Name) -> Option<Row> {
        self.host.view.borrow().named(name).cloned()
    }

    /// The row of any database.
    pub fn row_of(&self, id: Id) -> Option<Row> {
        self.host.view.borrow().rows.get(&id).cloned()
    }

    /// The names of the live databases, in order.
    pub fn names(&self) -> Vec<Name> {
        self.host.view.borrow().live.keys().cloned().collect()
    }

    /// Those that are open, or that a connection refers to. The catalog is among them.
    pub fn resident(&self) -> Vec<Arc<Database>> {
        lock(&self.resident).values().cloned().collect()
    }

    /// Waits until this node's catalog is as new as the primary's is now.
    pub async fn refresh(&self) -> Result<()> {
        let term = self.host.term();
        let revision = match term.leading {
            Some(_) if self.parts().mount.options().lease.is_valid() => 0,
            Some(_) => return Err(not_ready("this node has lost contact with the majority").into()),
            None => {
                self.host
                    .peers
                    .ask(&self.primary_url()?, Question::Revision, ANSWER_MAX)
                    .await?
            }
        };
        let mut view = self.host.view.subscribe();
        let current =
            view.wait_for(|view| view.term == Some(term.number) && view.revision >= revision);
        match tokio::time::timeout(WAIT_MAX, current).await {
            Ok(_) => Ok(()),
            Err(_) => {
                Err(not_ready("this node does not have the current list of databases yet").into())
            }
        }
    }

    /// Waits while a shard's new primary greets the others. An error if this shard's names are in doubt.
    pub(crate) async fn await_trust(&self) -> Result<()> {
        let mut view = self.host.view.subscribe();
        drop(tokio::time::timeout(WAIT_MAX, view.wait_for(|view| !view.is_new)).await);
        Ok(view.borrow().check_trusted()?)
    }

    pub(crate) fn primary_url(&self) -> Result<String> {
        let status = self.parts().frontend.status.borrow().clone();
        let url = match (status.role, status.control) {
            (Role::Witness, Some(control)) => control
                .members
                .into_iter()
                .find(|it| it.leads)
                .map(|it| it.url),
            _ => self.parts().primary.borrow().clone(),
        };
        Ok(url.ok_or_else(|| not_ready("no primary is known to this node at the moment"))?)
    }

    /// The database of this id, whether or not it exists.
    pub(crate) fn get(&self, id: Id) -> Arc<Database> {
        lock(&self.resident)
            .entry(id)
            .or_insert_with(|| Database::new(self.host.clone(), id))
            .clone()
    }

    /// Something has changed for these.
    pub(crate) fn wake(&self, ids: &[Id]) {
        let resident = lock(&self.resident);
        for database in ids.iter().filter_map(|id| resident.get(id)) {
            database.demand.wake.notify_one();
        }
    }
}
