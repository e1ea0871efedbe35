//! A consumer of the change feed that keeps the keys of a table, and resumes on any node.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;

use super::site::Targets;
use crate::checker::guarantees::Keys;
use crate::rng::Rng;

/// It moves to another node after this time, so that it resumes often and never stays with a silent one.
const STAY: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(100);

/// See the module's head. Clones are the same.
#[derive(Clone, Default)]
pub(super) struct Consumer(Arc<Mutex<Copy>>);

#[derive(Default)]
struct Copy {
    /// It keeps the first value of each primary key, and ignores rowids.
    is_keyed: bool,
    keys: Keys,
    position: Option<String>,
    resets: Vec<String>,
}

impl Consumer {
    /// One that subscribes with `keys=true`.
    pub fn keyed() -> Self {
        let this = Self::default();
        this.lock().is_keyed = true;
        this
    }

    /// The table as of the last position.
    pub fn keys(&self) -> Keys {
        self.lock().keys.clone()
    }

    /// Has it subscribe with `since=start`. No node may be running.
    pub fn start_anew(&self) {
        self.lock().position = None;
    }

    /// Those since the last call that it has not asked for.
    pub fn take_resets(&self) -> Vec<String> {
        std::mem::take(&mut self.lock().resets)
    }

    /// `path` selects the database.
    pub async fn follow(self, path: String, table: &str, targets: Targets, seed: u64) {
        let mut rng = Rng::new(seed);
        let http = crate::client::plain_http().build().expect("a client");
        loop {
            let urls: Vec<String> = targets
                .borrow()
                .values()
                .map(|client| client.url())
                .collect();
            if let Some(url) = rng.choose(&urls) {
                tokio::time::timeout(STAY, self.read(&http, &format!("{url}{path}"), table))
                    .await
                    .ok();
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn read(&self, http: &reqwest::Client, url: &str, table: &str) -> Result<()> {
        let since = self.lock().position.clone().unwrap_or("start".to_owned());
        let keys = if self.lock().is_keyed {
            "&keys=true"
        } else {
            ""
        };
        let request = http.get(format!(
            "{url}/v1/changes?tables={table}&since={since}{keys}"
        ));
        let mut response = request.send().await?.error_for_status()?;
        let (mut text, mut unit) = (String::new(), Vec::new());
        while let Some(chunk) = response.chunk().await? {
            text += &String::from_utf8_lossy(&chunk);
            while let Some(end) = text.find('\n') {
                let line: String = text.drain(..=end).collect();
                let Some(data) = line.strip_prefix("data:") else {
                    continue;
                };
                let event: Value = serde_json::from_str(data)?;
                match event["position"].as_str() {
                    Some(position) => self.commit(&std::mem::take(&mut unit), position)?,
                    None => unit.push(event),
                }
            }
        }
        Ok(())
    }

    fn commit(&self, unit: &[Value], position: &str) -> Result<()> {
        let mut copy = self.lock();
        for event in unit {
            if event["type"] == "reset" && event["reason"] != "start" {
                let reset = format!("{event} from {:?} to {position}", copy.position);
                copy.resets.push(reset);
            }
            let id = if copy.is_keyed {
                &event["key"][0]
            } else {
                &event["rowid"]
            };
            let id = || id.as_i64().context("a rowid or key");
            match event["type"].as_str() {
                Some("put") => drop(copy.keys.insert(id()?)),
                Some("gone") => drop(copy.keys.remove(&id()?)),
                Some("schema" | "reset") => copy.keys.clear(),
                _ => {}
            }
        }
        copy.position = Some(position.to_owned());
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Copy> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
