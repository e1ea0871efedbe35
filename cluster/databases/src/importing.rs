//! Imports an SQLite file into a running cluster. Any node takes it, and passes it to the primary piece by piece.

use std::path::PathBuf;
use std::sync::Arc;

use axum::body::Body;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::StreamExt;
use tidegate_engine::snapshot::adopt::{self, Report};
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;

use crate::copies::{COPYING, done};
use crate::databases::Databases;
use crate::error::{Result, not_enabled, refused};
use crate::host::{Term, WAIT_MAX};
use crate::name::{Id, Name};
use crate::orders::New;
use crate::wire::{Done, Order, Question};

/// Fits into a message between nodes, in base64.
const PIECE_BYTES: usize = 512 << 10;
/// So many problems of a file are named.
const OBJECTIONS_MAX: usize = 10;

impl Databases {
    /// Creates a database of the file in `body`. Check the caller's rights first.
    pub async fn import(self: &Arc<Self>, name: Name, body: Body) -> Result<Done> {
        let malformed =
            |why: &str| WireError::new("TIDEGATE_MALFORMED", format!("{why}. Nothing was changed"));
        self.await_primary(&mut crate::patience::Patience::default())
            .await?;
        if self.shard().is_some() || self.parts().config.cluster.is_witness {
            self.order(Order::Shards(crate::shards::calls::ShardOrder::Place(
                name.clone(),
            )))
            .await?;
        }
        let (upload, mut body) = (Id::random()?, body.into_data_stream());
        let (mut bytes, mut piece, mut is_over) = (0, Vec::new(), false);
        while !is_over {
            let deadline = tokio::time::Instant::now() + self.parts().frontend.config.body_timeout;
            while piece.len() < PIECE_BYTES && !is_over {
                match tokio::time::timeout_at(deadline, body.next()).await {
                    Ok(Some(Ok(chunk))) => piece.extend_from_slice(&chunk),
                    Ok(None) => is_over = true,
                    _ => return Err(malformed("the upload broke off, or was too slow")),
                }
            }
            for part in std::mem::take(&mut piece).chunks(PIECE_BYTES) {
                self.upload(name.clone(), upload, bytes, STANDARD.encode(part))
                    .await?;
                bytes += part.len() as u64;
            }
        }
        if bytes == 0 {
            return Err(malformed("the file is empty"));
        }
        self.order(Order::Import {
            name,
            upload,
            bytes,
        })
        .await
    }

    async fn upload(&self, name: Name, id: Id, offset: u64, piece: String) -> Result<()> {
        if self.host.term().leading.is_some() {
            return self.receive(name, id, offset, piece).await;
        }
        self.host
            .peers
            .ask(
                &self.primary_url()?,
                Question::Upload(name, id, offset, piece),
                6 * WAIT_MAX,
            )
            .await
    }

    pub(crate) async fn receive(
        &self,
        name: Name,
        id: Id,
        offset: u64,
        piece: String,
    ) -> Result<()> {
        if !self.is_enabled() {
            return Err(not_enabled());
        }
        if let Some(route) = self.route_to_home(&name).await? {
            return self
                .send(
                    &route,
                    Question::Upload(name, id, offset, piece),
                    6 * WAIT_MAX,
                )
                .await
                .map_err(crate::error::not_ready)?;
        }
        let (host, bytes) = (
            self.host.clone(),
            STANDARD
                .decode(piece)
                .map_err(|error| refused(error.to_string()))?,
        );
        blocking(move || Ok(host.uploads.append(&host.files, id, offset, &bytes))).await?
    }

    pub(crate) async fn adopt(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        upload: Id,
        bytes: u64,
    ) -> Result<Done> {
        let (upload, mut what) = (self.host.uploads.take(upload, bytes)?, String::new());
        let build = |dir: PathBuf| async {
            let (_turn, path) = (COPYING.acquire().await, upload.path().display().to_string());
            let report = blocking(move || adopt::import(&upload.path(), &dir)).await;
            let unusable = |error| {
                refused(format!("the file cannot be imported: {error}").replace(&path, "it"))
            };
            what = judge(&report.map_err(unusable)?)?;
            Ok(())
        };
        let row = self
            .create(
                term,
                New {
                    name,
                    size_limit: None,
                    replaces: None,
                },
                build,
            )
            .await?;
        Ok(done(row, &what))
    }
}

fn judge(report: &Report) -> Result<String> {
    if !report.is_acceptable() {
        let some = report.objections.iter().take(OBJECTIONS_MAX);
        let some: Vec<_> = some
            .map(|it| format!("{:.200}: {:.500} [{}]", it.object, it.message, it.reason))
            .collect();
        return Err(refused(format!(
            "the file cannot be imported: {}. `tidegate import --dry-run` lists all problems",
            some.join("; ")
        )));
    }
    let warning = match report.broken_references.is_empty() {
        true => "",
        false => {
            "; warning: some rows refer to rows that do not exist: see `PRAGMA foreign_key_check`"
        }
    };
    Ok(format!(
        "was imported: {} tables, {} rows{warning}",
        report.tables.len(),
        report.rows()
    ))
}
