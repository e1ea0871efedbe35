//! The meters of resident databases get their access from the view, and give their counts to the book of usage. The
//! order of locks is the file, the tenants, and then the view.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use tidegate_engine::tenant::Tenant;
use tidegate_node::blocking::blocking;

use super::Host;
use super::usage_file::UsageFile;
use crate::model::account::Access;
use crate::model::error::Result;
use crate::model::name::{Id, Name};
use crate::model::usage::{Book, Counts, Cursor};
use crate::model::view::View;

#[derive(Default)]
pub(super) struct Meters {
    tenants: Mutex<Vec<(Id, Arc<Tenant>)>>,
    /// The file is read at its first use.
    file: Mutex<Option<UsageFile>>,
    gathering: tokio::sync::Mutex<Gathering>,
}

/// This says how far the books of other nodes have been read.
#[derive(Default)]
pub(crate) struct Gathering {
    /// The keys are peer addresses and names of shards.
    pub cursors: HashMap<String, Cursor>,
    /// The last round began then, and reached everyone or not.
    pub last: Option<(Instant, bool)>,
}

impl Host {
    /// Keeps a tenant until its last counts have been taken.
    pub(crate) fn meter(&self, id: Id, tenant: &Arc<Tenant>) {
        let mut tenants = self.meters.tenants.lock();
        restrict(&self.view(), id, tenant);
        tenants.push((id, tenant.clone()));
    }

    /// Call it after each change of the view.
    pub(crate) fn apply_access(&self) {
        let tenants = self.meters.tenants.lock();
        let view = self.view();
        for (id, tenant) in tenants.iter() {
            restrict(&view, *id, tenant);
        }
    }

    pub(crate) fn gathering(&self) -> &tokio::sync::Mutex<Gathering> {
        &self.meters.gathering
    }

    /// Lends out the book with this node's newest counts, and saves it before anybody learns of them.
    pub(crate) async fn with_usage<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self, &mut Book) -> T + Send + 'static,
    ) -> Result<T> {
        let host = self.clone();
        let done = blocking(move || {
            let mut slot = host.meters.file.lock();
            let file = match slot.take() {
                Some(file) => file,
                None => {
                    let path = host.parts.config.node.data_dir.join("databases.usage");
                    UsageFile::read(path, host.parts.node.to_string())?
                }
            };
            let file = slot.insert(file);
            for (name, id, counts) in host.take_counts() {
                file.book.add(&name, (file.source, id), counts);
            }
            file.omit_erased(&host.view());
            let answer = work(&host, &mut file.book);
            file.save().map(|()| answer)
        });
        Ok(done.await?)
    }

    fn take_counts(&self) -> Vec<(Name, Id, Counts)> {
        let mut tenants = self.meters.tenants.lock();
        let (view, mut taken) = (self.view(), Vec::new());
        tenants.retain(|(id, tenant)| {
            let is_used = Arc::strong_count(tenant) > 1;
            let counts = tenant.meter().take();
            if let Some(row) = view.rows.get(id).filter(|_| counts != [0; 4]) {
                taken.push((row.name.clone(), *id, counts));
            }
            is_used
        });
        taken
    }
}

/// Returns what the clients of a name may do.
pub(crate) fn access_of(view: &View, name: &Name) -> Access {
    view.accounts.get(name).map_or(Access::Full, |it| it.access)
}

fn restrict(view: &View, id: Id, tenant: &Tenant) {
    if let Some(row) = view.rows.get(&id) {
        let access = access_of(view, &row.name);
        tenant
            .meter()
            .allow(access != Access::None, access == Access::Full);
        tenant
            .quotes()
            .set(view.accounts.get(&row.name).and_then(|it| it.strict_quotes));
    }
}
