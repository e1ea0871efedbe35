//! The calls of the peer protocol that carry JSON in one message each way.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::control_client::ControlClient;
use tidegate_proto::peer::v1::databases_client::DatabasesClient;
use tidegate_proto::peer::v1::repairs_client::RepairsClient;
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::channels::{Cached, Channels};
use crate::dial;
use crate::error::{Error, Result};

/// One of those calls.
#[derive(Debug, Clone, Copy)]
pub enum Method {
    Consensus,
    Lease,
    Control,
    Databases,
    Repairs,
}

/// The body of a request.
pub trait Body: Serialize {
    const METHOD: Method;
}

impl Channels {
    /// Asks once in the name of `node`, and waits so long. After an error the other node may still have acted.
    pub async fn ask<B: Body, A: DeserializeOwned>(
        &self,
        cached: &Cached,
        node: &str,
        body: &B,
        deadline: Duration,
    ) -> Result<A> {
        let message = ControlMessage {
            body: serde_json::to_vec(body).map_err(Error::network)?,
            node: node.to_owned(),
        };
        let answer = self.exchange(cached, B::METHOD, message, deadline).await?;
        serde_json::from_slice(&answer.body).map_err(|error| {
            Error::protocol(format!(
                "unexpected response from {}: {error}",
                cached.url()
            ))
        })
    }

    async fn exchange(
        &self,
        cached: &Cached,
        method: Method,
        message: ControlMessage,
        deadline: Duration,
    ) -> Result<ControlMessage> {
        let url = cached.url();
        let why =
            match tokio::time::timeout(deadline, send(cached.channel(), method, message)).await {
                Ok(Ok(answer)) => return Ok(answer.into_inner()),
                // The other node has sent this status, so the connection works.
                Ok(Err(status)) if std::error::Error::source(&status).is_none() => {
                    return Err(status.into());
                }
                Ok(Err(status)) => status.into(),
                Err(_) => Error::network(format!("{url} did not answer in time")),
            };
        self.forget(cached);
        Err(why)
    }
}

async fn send(
    channel: Channel,
    method: Method,
    message: ControlMessage,
) -> Result<Response<ControlMessage>, Status> {
    let request = dial::request(message);
    match method {
        Method::Consensus => ControlClient::new(channel).consensus(request).await,
        Method::Lease => ControlClient::new(channel).lease(request).await,
        Method::Control => ControlClient::new(channel).ask(request).await,
        Method::Databases => DatabasesClient::new(channel).ask(request).await,
        Method::Repairs => RepairsClient::new(channel).ask(request).await,
    }
}
