//! What connections keep between statements counts against `http.request_memory`.

use anyhow::{Result, bail, ensure};
use tidegate_e2e::client::text;
use tidegate_e2e::waiting::Wait;

use super::sessions::STRING;
use super::{Server, Wire, error};

const LIMITS: [&str; 4] = ["--request-memory", "8MiB", "--request-bytes-max", "2MiB"];
const OUT_OF_MEMORY: u16 = 1041;
const MEGABYTE: usize = 1_000_000;

/// Sets variables of a megabyte until one is refused; how many were taken.
async fn fill(client: &mut Wire) -> Result<usize> {
    for taken in 0..20 {
        let sql = format!("SET @v{taken} = REPEAT('x', {MEGABYTE})");
        let answer = client.ask(&sql).await?;
        if answer[0] != 0 {
            ensure!(error(&answer)? == OUT_OF_MEMORY);
            return Ok(taken);
        }
    }
    bail!("20 MB of variables were taken")
}

/// Sends so many megabytes of a statement's parameter in advance.
async fn send_long(client: &mut Wire, id: [u8; 4], megabytes: usize) -> Result<()> {
    let piece = [&id[..], &[0, 0], &vec![b'x'; MEGABYTE]].concat();
    for _ in 0..megabytes {
        client.send(24, &piece).await?;
    }
    client.run("SET @arrived = 1").await
}

#[tokio::test]
async fn variables_share_a_limit_leave_memory_for_requests_and_are_given_back() -> Result<()> {
    let server = Server::start(&LIMITS).await?;
    let (mut first, mut second) = (server.login().await?, server.login().await?);
    ensure!(fill(&mut first).await? == 6);
    ensure!(fill(&mut second).await? == 0);
    second.run("SET @small = 'works'").await?;
    let (client, large) = (server.node.client(), [text(&"x".repeat(MEGABYTE))]);
    client.execute("SELECT length(?)", &large).await.rows()?;
    first.run("SET @v0 = NULL").await?;
    ensure!(fill(&mut second).await? == 1);
    // COM_RESET_CONNECTION
    first.send(31, &[]).await?;
    ensure!(first.read().await?[0] == 0);
    ensure!(fill(&mut second).await? == 6);
    drop(second);
    let wait = Wait::new("a closed connection to free its memory");
    while fill(&mut first).await? == 0 {
        wait.pause().await?;
    }
    let long = "SET optimizer_switch = REPEAT('x', 100000)";
    ensure!(error(&first.ask(long).await?)? == 1231);
    Ok(())
}

#[tokio::test]
async fn long_data_and_prepared_statements_share_it_too() -> Result<()> {
    let server = Server::start(&LIMITS).await?;
    let mut client = server.login().await?;
    let first = client.prepared("SET @a = LENGTH(?)").await?;
    let second = client.prepared("SET @b = LENGTH(?)").await?;
    // Run, reset, close: each gives back what the first statement holds.
    for command in [23, 26, 25] {
        send_long(&mut client, first, 4).await?;
        send_long(&mut client, second, 4).await?;
        ensure!(error(&client.execute(second, STRING, &[]).await?)? == OUT_OF_MEMORY);
        match command {
            23 => ensure!(client.execute(first, STRING, &[]).await?[0] == 0),
            _ => client.send(command, &first).await?,
        }
        ensure!(command != 26 || client.read().await?[0] == 0);
        send_long(&mut client, second, 4).await?;
        ensure!(client.execute(second, STRING, &[]).await?[0] == 0);
    }
    let sql = format!("SELECT LENGTH('{}') AS n", "x".repeat(MEGABYTE));
    let mut answers = Vec::new();
    for _ in 0..7 {
        answers.push(client.prepare(&sql).await?);
    }
    ensure!(
        answers[0].is_ok() && answers[6] == Err(OUT_OF_MEMORY),
        "{answers:?}"
    );
    Ok(())
}
