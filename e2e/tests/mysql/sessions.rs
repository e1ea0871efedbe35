//! What scripts of statements cannot show: prepared statements, the end of a connection, a busy node.

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{count, run};
use tidegate_e2e::waiting::Wait;

use super::{Server, Wire, error};

/// Types of parameters.
pub const DOUBLE: u8 = 5;
pub const STRING: u8 = 254;

impl Wire {
    /// Sends a command, and does not wait for an answer.
    pub async fn send(&mut self, command: u8, body: &[u8]) -> Result<()> {
        self.sequence = 0;
        self.write(&[&[command], body].concat()).await
    }

    /// The number of a prepared statement, or that of the error.
    pub async fn prepare(&mut self, sql: &str) -> Result<Result<[u8; 4], u16>> {
        self.send(22, sql.as_bytes()).await?;
        let answer = self.read().await?;
        if answer[0] != 0 {
            return Ok(Err(error(&answer)?));
        }
        for at in [7, 5] {
            let described = u16::from_le_bytes([answer[at], answer[at + 1]]);
            // With an end behind them.
            for _ in 0..usize::from(described) + usize::from(described > 0) {
                self.read().await?;
            }
        }
        Ok(Ok(answer[1..5].try_into()?))
    }

    /// The number of a statement that has to be prepared.
    pub async fn prepared(&mut self, sql: &str) -> Result<[u8; 4]> {
        let prepared = self.prepare(sql).await?;
        prepared.map_err(|number| anyhow::anyhow!("{sql:.80}: error {number}"))
    }

    /// The answer of a statement with one parameter and no rows.
    pub async fn execute(&mut self, id: [u8; 4], kind: u8, value: &[u8]) -> Result<Vec<u8>> {
        let head = [0, 1, 0, 0, 0, 0, 1, kind, 0];
        self.send(23, &[&id[..], &head, value].concat()).await?;
        self.read().await
    }
}

/// A short text as a parameter.
pub fn sized(text: &str) -> Vec<u8> {
    [&[text.len() as u8], text.as_bytes()].concat()
}

#[tokio::test]
async fn release_commits_and_ends_the_connection() -> Result<()> {
    let server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    for sql in [
        "CREATE TABLE t (a INT)",
        "BEGIN",
        "INSERT INTO t VALUES (1)",
        "COMMIT RELEASE",
    ] {
        client.run(sql).await?;
    }
    ensure!(client.ask("DELETE FROM t").await.is_err(), "it stays open");
    ensure!(count(&server.node).await? == 1);
    Ok(())
}

#[tokio::test]
async fn a_bound_number_is_stored_exactly() -> Result<()> {
    let server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client.run("SET sql_mode = ''").await?;
    let table = "CREATE TABLE t (u BIGINT UNSIGNED, d DECIMAL(65, 30))";
    client.run(table).await?;
    let double = |number: f64| (DOUBLE, number.to_le_bytes().to_vec());
    let string = |text: &str| (STRING, sized(text));
    for (column, (kind, value), stored) in [
        ("u", string("17000000000000000002"), "17000000000000000002"),
        ("u", double(1e19), "10000000000000000000"),
        ("u", string("9007199254740993.0"), "9007199254740993"),
        ("u", double(2.5), "2"),
        (
            "d",
            string("7000000001.0000000007"),
            "7000000001.0000000007",
        ),
        ("d", string("19.99"), "19.99"),
        ("d", double(19.99), "19.99"),
    ] {
        let sql = format!("INSERT INTO t ({column}) VALUES (?)");
        let id = client.prepared(&sql).await?;
        ensure!(client.execute(id, kind, &value).await?[0] == 0);
        let sql = format!("DELETE FROM t RETURNING CAST({column} AS TEXT)");
        let rows = run(&server.node, &sql).await?;
        let found = rows.first().and_then(|row| row[0]["value"].as_str());
        ensure!(found == Some(stored), "{found:?} for {stored:?}");
    }
    let id = client.prepared("SET @x = ?").await?;
    ensure!(client.execute(id, STRING, &sized("7")).await?[0] == 0);
    client.run("INSERT INTO t (u) VALUES (@x)").await?;
    ensure!(run(&server.node, "SELECT u FROM t").await?[0][0]["value"] == "7");
    Ok(())
}

#[tokio::test]
async fn health_checks_are_answered_while_long_statements_are_planned() -> Result<()> {
    const CLIENTS: usize = 16;
    let server = Server::start(&["--cpus", "1"]).await?;
    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        clients.push(server.login().await?);
    }
    clients[0].run("CREATE TABLE t (a INT)").await?;
    // All of it is parsed and translated before its last word is refused.
    let list = vec!["a + 1"; 5_000].join(",");
    let sql = format!("SELECT a FROM t WHERE a IN ({list}) AND NO_SUCH_FUNCTION()");
    for client in &mut clients {
        client.send(3, sql.as_bytes()).await?;
    }
    let (wait, mut checks) = (Wait::new("the answers"), 0);
    let is_waiting = |client: &Wire| client.socket.try_read(&mut [0]).is_err();
    // Counted and not timed: with the runtime's threads taken, each check would wait for a whole statement.
    while !clients.is_empty() {
        ensure!(server.node.client().health("/livez").await?.0 == 200);
        checks += 1;
        clients.retain(is_waiting);
        wait.check()?;
    }
    ensure!(checks > 4 * CLIENTS, "only {checks} checks were answered");
    Ok(())
}
