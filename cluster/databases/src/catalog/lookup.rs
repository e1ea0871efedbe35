//! These methods find databases by name or id, and tell which shard this is.

use std::sync::Arc;

use super::Catalog;
use crate::local::database::Database;
use crate::model::error::{Result, not_enabled, not_ready, refused, unknown};
use crate::model::map::FIRST;
use crate::model::name::{DEFAULT, Id, Name};
use crate::model::records::Row;
use crate::model::rules::check_home;
use crate::peers::retry::WAIT_MAX;

impl Catalog {
    /// True for `default`, and for its alias `mysql.database` unless a named database had that name first.
    pub(crate) fn is_default(&self, name: &str) -> bool {
        let is_taken = || self.host.view().has_alias;
        name.eq_ignore_ascii_case(DEFAULT)
            || name.eq_ignore_ascii_case(&self.host.parts().config.mysql.database) && !is_taken()
    }

    /// The live database of this name. It is not opened. Check the caller's rights first.
    pub(crate) async fn find(&self, name: &Name) -> Result<Arc<Database>> {
        if !self.host.is_enabled() {
            return Err(not_enabled());
        }
        let front = &self.host.parts().frontend;
        if front.status.borrow().cluster_id.is_empty() {
            return Err(not_ready("this node has not joined its cluster yet").into());
        }
        self.read_applied().await;
        let id = || self.host.view().live.get(name).copied();
        if id().is_none() {
            self.refresh().await?;
        }
        // A restore may be moving the name, or a move the database.
        let mut view = self.host.watch_view();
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
            check_home(&view, name)?;
            *view.live.get(name).ok_or_else(|| unknown(name))?
        };
        let database = self.local.get(id);
        database.tenant().set_name(name.as_str());
        Ok(database)
    }

    /// The row of a live database, as far as this node knows.
    pub(crate) fn row(&self, name: &Name) -> Option<Row> {
        self.host.view().named(name).cloned()
    }

    /// The row of any database.
    pub(crate) fn row_of(&self, id: Id) -> Option<Row> {
        self.host.view().rows.get(&id).cloned()
    }

    /// The names of the live databases, in order.
    pub(crate) fn names(&self) -> Vec<Name> {
        self.host.view().live.keys().cloned().collect()
    }

    pub(crate) fn check_named(&self, name: &Name) -> Result<()> {
        match self.is_default(name.as_str()) {
            true => Err(refused(format!(
                "`{name}` is the default database, which cannot be dropped, replaced, limited or moved"
            ))),
            false => Ok(()),
        }
    }

    /// This node's shard; `None` in a cluster without shards.
    pub(crate) fn shard(&self) -> Option<Name> {
        self.host
            .view()
            .map
            .own
            .as_ref()
            .map(|own| own.name.clone())
    }

    /// False if this node knows that its cluster has no shards.
    pub(crate) fn may_have_shards(&self) -> bool {
        let is_shard = || self.host.view().map.own.is_some();
        self.host.is_enabled() && (!self.knows_shard() || is_shard())
    }

    /// Ends when a database is not on this shard; `None` stands for `default`.
    pub(crate) async fn departure(&self, name: Option<&Name>) {
        let mut view = self.host.watch_view();
        let gone = view.wait_for(|view| match name {
            Some(name) => !view.map.holds(name),
            None => *view.map.name() != *FIRST,
        });
        gone.await.ok();
    }

    /// False if `default` is this cluster's own.
    pub(crate) fn is_later_shard(&self) -> bool {
        self.host.is_enabled() && *self.host.view().map.name() != *FIRST
    }

    /// False on a new member that has not copied the catalog, and so cannot tell whose `default` it has.
    pub(crate) fn knows_shard(&self) -> bool {
        self.host.parts().member == 0 || !self.host.is_enabled() || self.host.view().position > 0
    }

    /// The name of any database, for messages.
    pub(crate) fn label(&self, id: Id) -> String {
        self.host.view().label(id)
    }
}
