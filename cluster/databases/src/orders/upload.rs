//! Any node takes a file to import, and passes it piece by piece to the primary of its name's shard.

use std::sync::Arc;

use axum::body::{Body, HttpBody};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::StreamExt;
use tidegate_engine::ErrorCode;
use tidegate_engine::disk::require_space;
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;

use super::Orders;
use crate::model::error::{Result, not_enabled, not_ready, refused};
use crate::model::name::{Id, Name};
use crate::peers::messages::{Done, Order, Question};
use crate::peers::retry::{Patience, WAIT_MAX};
use crate::peers::shard_messages::ShardOrder;

/// Fits into a message between nodes, in base64.
const PIECE_BYTES: usize = 512 << 10;

impl Orders {
    /// Creates a database of the file in `body`. Check the caller's rights first.
    pub(crate) async fn import(self: &Arc<Self>, name: Name, body: Body) -> Result<Done> {
        let malformed =
            |why: &str| WireError::new(ErrorCode::Malformed, format!("{why}. Nothing was changed"));
        self.await_primary(&mut Patience::default()).await?;
        if self.catalog.shard().is_some() || self.host.parts().config.cluster.is_witness {
            self.order(Order::Shards(ShardOrder::Place(name.clone())))
                .await?;
        } else {
            self.check_space(HttpBody::size_hint(&body).lower()).await?;
        }
        let (upload, mut body) = (Id::random()?, body.into_data_stream());
        let (mut bytes, mut piece, mut is_over) = (0, Vec::new(), false);
        while !is_over {
            let deadline =
                tokio::time::Instant::now() + self.host.parts().frontend.config.body_timeout;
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

    /// Refuses a file before it is sent. The primary holds both the upload and the database, and a replica one copy.
    async fn check_space(&self, bytes: u64) -> Result<()> {
        let copies = 1 + u64::from(self.host.term().leading.is_some());
        let dir = self.host.parts().config.node.data_dir.clone();
        Ok(blocking(move || require_space(&dir, bytes.saturating_mul(copies))).await?)
    }

    async fn upload(&self, name: Name, id: Id, offset: u64, piece: String) -> Result<()> {
        if self.host.term().leading.is_some() {
            return self.receive(name, id, offset, piece).await;
        }
        self.host
            .peers()
            .ask(
                &self.host.primary_url()?,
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
        if !self.host.is_enabled() {
            return Err(not_enabled());
        }
        if let Some(route) = self.routing.route_to_home(&name).await? {
            return self
                .routing
                .send(
                    &route,
                    Question::Upload(name, id, offset, piece),
                    6 * WAIT_MAX,
                )
                .await
                .map_err(not_ready)?;
        }
        let bytes = STANDARD
            .decode(piece)
            .map_err(|error| refused(error.to_string()))?;
        self.lifecycle.append_upload(id, offset, bytes).await
    }
}
