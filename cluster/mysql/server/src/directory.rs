//! One [`MysqlServer`] for each database, so that plans, temporary tables and snapshots belong to an id.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tidegate_databases::{DEFAULT, Database, Databases, Id};
use tidegate_engine::log::meta::ClusterId;
use tidegate_engine::tenant::Tenant;
use tidegate_tunnel::Tunnels;

use super::{MysqlServer, Serves, early_tables};

impl MysqlServer {
    /// It serves named databases too, once they are enabled.
    pub fn with_databases(self, databases: Arc<Databases>, tunnels: Arc<Tunnels>) -> Self {
        Self {
            databases: Some(databases),
            tunnels: Some(tunnels),
            ..self
        }
    }

    pub(super) fn enabled(&self) -> Option<&Arc<Databases>> {
        self.databases.as_ref().filter(|it| it.is_enabled())
    }

    /// The name by which tokens know the database that a client calls so.
    pub(super) fn proper_name<'a>(&self, name: &'a str) -> &'a str {
        let is_default = match self.enabled() {
            Some(databases) => databases.is_default(name),
            None => name.eq_ignore_ascii_case(&self.config.database),
        };
        if is_default { DEFAULT } else { name }
    }

    /// The name under which `default` is listed.
    pub(super) fn default_name(&self) -> &str {
        match self.proper_name(&self.config.database) {
            DEFAULT => &self.config.database,
            _ => DEFAULT,
        }
    }

    /// The proper name of its database.
    pub(super) fn name(&self) -> Option<&str> {
        match self.serves {
            Serves::Default => Some(DEFAULT),
            Serves::Named(_) => Some(&self.config.database),
            Serves::Nothing(_) => None,
        }
    }

    pub(super) fn id(&self) -> Option<Id> {
        match &self.serves {
            Serves::Named(database) => Some(database.id),
            _ => None,
        }
    }

    /// Where its sessions are listed.
    pub(super) fn tenant(&self) -> Option<Arc<Tenant>> {
        match &self.serves {
            Serves::Nothing(nobody) => Some(nobody.clone()),
            _ => self.front.engine.tenant().cloned(),
        }
    }

    /// See [`Serves::Nothing`].
    pub(super) fn without_database(&self) -> Arc<Self> {
        let nobody = || Tenant::new(ClusterId::from_bytes([0; 16]), Default::default());
        self.empty
            .get_or_init(|| self.sibling("information_schema", Serves::Nothing(nobody().into())))
            .clone()
    }

    /// That of a named database. It lasts while a connection refers to it, or the database is open.
    pub(super) fn of(&self, name: &str, database: Arc<Database>) -> Arc<Self> {
        let (id, mut all) = (database.id, self.named.lock());
        if let Some(known) = all.get(&id).and_then(|it| it.upgrade()) {
            return known;
        }
        all.retain(|_, it| it.strong_count() > 0);
        let server = self.sibling(name, Serves::Named(database));
        all.insert(id, Arc::downgrade(&server));
        server
    }

    fn sibling(&self, name: &str, serves: Serves) -> Arc<Self> {
        let front = match &serves {
            Serves::Named(database) => database.frontend.clone(),
            _ => self.front.clone(),
        };
        let mut config = self.config.clone();
        name.clone_into(&mut config.database);
        Arc::new(Self {
            serves,
            databases: self.databases.clone(),
            plans: self.plans.sibling(),
            started: self.started,
            early_tables: self.early_tables.clone(),
            ..Self::new(front, self.guards, config)
        })
    }

    /// Its named database is open. Early tables are named until that closes, and the plans go then.
    pub(super) fn note_open(self: &Arc<Self>) {
        let Some(databases) = &self.databases else {
            return;
        };
        if self.is_watched.swap(true, Ordering::AcqRel) {
            return;
        }
        let (server, mut engine) = (self.clone(), self.front.engine.clone());
        databases.parts().tasks.spawn_short(async move {
            tokio::select! {
                () = early_tables::name_while_open(&server) => {}
                () = engine.closed() => {}
            }
            server.plans.forget();
            server.bodies.forget();
            server.is_watched.store(false, Ordering::Release);
        });
    }
}
