//! A client of Hrana over a WebSocket.

use anyhow::{Context, Result, ensure};
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::waiting::in_time;
use tokio::net::TcpStream;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream};

/// A WebSocket with one stream.
pub struct Socket(pub WebSocketStream<MaybeTlsStream<TcpStream>>);

impl Socket {
    pub async fn open(client: &Client, token: Option<&str>) -> Result<Self> {
        let url = format!("{}/", client.url().trim_end_matches('/')).replace("http:", "ws:");
        let mut socket = Self(tokio_tungstenite::connect_async(url).await?.0);
        socket.say(json!({"type": "hello", "jwt": token})).await?;
        socket
            .ask(json!({"type": "open_stream", "stream_id": 1}))
            .await?;
        Ok(socket)
    }

    pub async fn run(&mut self, sql: &str) -> Result<String> {
        self.ask(json!({"type": "execute", "stream_id": 1, "stmt": {"sql": sql}}))
            .await
    }

    pub async fn ask(&mut self, request: Value) -> Result<String> {
        self.say(json!({"type": "request", "request_id": 7, "request": request}))
            .await
    }

    pub async fn say(&mut self, message: Value) -> Result<String> {
        self.0.send(message.to_string().into()).await?;
        self.hear().await
    }

    pub async fn hear(&mut self) -> Result<String> {
        let text = in_time("a message", self.0.next())
            .await?
            .context("closed")??
            .to_string();
        ensure!(text.contains("_ok\""), "{text}");
        Ok(text)
    }
}
