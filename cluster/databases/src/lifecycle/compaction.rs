//! What automatic compaction needs of a node's databases.

use std::sync::Arc;

use tidegate_control::compaction::{Opened, usage_of_closed};
use tidegate_control::named::Later;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_node::blocking::blocking;

use super::Lifecycle;
use crate::local::database::Database;
use crate::model::name::{DEFAULT, Name};

impl Lifecycle {
    fn live_named(&self, name: &str) -> Option<Arc<Database>> {
        Some(
            self.local
                .get(self.catalog.row(&Name::parse(name).ok()?)?.id),
        )
    }

    pub(crate) fn some_names(&self, from: usize, count: usize) -> Vec<String> {
        let live = &self.host.view().live;
        let names = live.keys().cycle().skip(from % live.len().max(1));
        let names = names.take(count.min(live.len())).map(Name::as_str);
        names.chain([DEFAULT]).map(str::to_owned).collect()
    }

    pub(crate) fn usage<'a>(&'a self, name: &'a str) -> Later<'a, Option<(u64, u64)>> {
        Box::pin(async move {
            let engine = if name == DEFAULT {
                self.host.parts().frontend.engine.get()?
            } else {
                let database = self.live_named(name)?;
                // Closing the file would drop the locks of an engine that had opened it meanwhile.
                if let Ok(closed) = database.file_lock().clone().try_lock_owned() {
                    let path = self.host.files().dir(database.id).join(DATABASE_FILE);
                    let read = move || {
                        let _closed = closed;
                        Ok(usage_of_closed(&path)?)
                    };
                    return blocking(read).await.ok();
                }
                database.frontend.engine.get()?
            };
            let usage = blocking(move || engine.usage()).await.ok()?;
            Some((usage.bytes, usage.free_bytes))
        })
    }

    pub(crate) fn keep_open<'a>(&'a self, name: &'a str) -> Later<'a, Option<Opened>> {
        Box::pin(async move {
            if name == DEFAULT {
                return Some::<Opened>((self.host.parts().frontend.engine.clone(), Box::new(())));
            }
            let database = self.live_named(name)?;
            let hold = database.open().await.ok()?;
            Some::<Opened>((database.frontend.engine.clone(), Box::new(hold)))
        })
    }
}
