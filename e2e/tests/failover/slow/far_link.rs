//! A link that is long but not narrow. Unlike `Proxy`, it lets no piece wait for an earlier one, and delays TCP's handshake.

use std::time::Duration;

use anyhow::Result;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

type RoundTrip = watch::Receiver<Duration>;

/// Gives the address of a link to a loopback port. The link lasts as long as the runtime.
pub async fn start(port: u16, round_trip: RoundTrip) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(serve(client, port, round_trip.clone()));
        }
    });
    Ok(url)
}

async fn serve(client: TcpStream, port: u16, round_trip: RoundTrip) -> Result<()> {
    let handshake = *round_trip.borrow();
    tokio::time::sleep(handshake).await;
    let server = TcpStream::connect(("127.0.0.1", port)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (client, server) = (client.into_split(), server.into_split());
    tokio::join!(
        forward(client.0, server.1, &round_trip),
        forward(server.0, client.1, &round_trip)
    );
    Ok(())
}

async fn forward(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, round_trip: &RoundTrip) {
    let (sender, mut pieces) = mpsc::unbounded_channel::<(Instant, Vec<u8>)>();
    tokio::spawn(async move {
        while let Some((due, piece)) = pieces.recv().await {
            tokio::time::sleep_until(due).await;
            to.write_all(&piece).await.ok();
        }
    });
    let mut buffer = vec![0; 64 << 10];
    while let Ok(length @ 1..) = from.read(&mut buffer).await {
        let due = Instant::now() + *round_trip.borrow() / 2;
        sender.send((due, buffer[..length].to_vec())).ok();
    }
}
