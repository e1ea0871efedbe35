//! A slow client of a result that is too large to be held whole, whose rows change while it reads.
//!
//! The rows that arrive must be of one snapshot, and a result that ends without an error must have them all.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::{Drill, load};
use crate::checker::guarantees::Rule;
use crate::client::{Client, as_integer};

pub(super) const SETUP: [&str; 2] = [
    "CREATE TABLE IF NOT EXISTS streamed (id INTEGER PRIMARY KEY, turn INTEGER, pad TEXT)",
    "INSERT OR IGNORE INTO streamed SELECT value, 0, hex(zeroblob(125)) FROM generate_series(1, 64)",
];
/// Five pages give a result of 4 MB.
const QUERY: &str = "SELECT id, turn, replace(pad, '0', pad) FROM streamed ORDER BY id";
const UPDATE: &str = "UPDATE streamed SET turn = turn + 1";
const ROWS: usize = 64;
const WIDTH: usize = 250 * 250;
const ROWS_PER_UPDATE: usize = 16;
const ROW_PAUSE: Duration = Duration::from_millis(40);
/// The client gives up after this time.
const PATIENCE: Duration = Duration::from_secs(20);
/// A calm cluster must give the result in one of so many attempts.
const ATTEMPTS: usize = 5;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(2);

/// A result that has not been checked.
pub(super) type Streaming = JoinHandle<(Reader, Result<End>)>;

/// A client, and what it has received.
pub(super) struct Reader {
    protocol: Protocol,
    node: String,
    client: Client,
    /// The client disconnects after so many rows.
    leaves_after: Option<usize>,
    /// The id, the turn and the width of each row.
    rows: Vec<(i64, i64, usize)>,
}

#[derive(Debug, Clone, Copy)]
enum Protocol {
    Cursor,
    ResultSet,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Complete,
    Abandoned,
}

impl Drill {
    /// Begins one in most episodes, through any node.
    pub(super) fn maybe_begin_stream(&mut self) {
        let (mut rng, nodes) = (self.side_choices(), self.site.with_rows());
        if rng.percent(30) || self.streaming.is_some() {
            return;
        }
        let protocol = [Protocol::Cursor, Protocol::ResultSet][rng.below(2) as usize];
        let node = &nodes[rng.below(nodes.len() as u64) as usize];
        let mut reader = self.stream_reader(protocol, node);
        if rng.percent(25) {
            reader.leaves_after = Some(1 + rng.below(ROWS as u64 / 2) as usize);
        }
        self.step(format!("a {protocol:?} is read from {node}"));
        self.streaming = Some(tokio::spawn(reader.run()));
    }

    /// Judges the result. One that has failed must succeed now that the faults have ended.
    pub(super) async fn check_stream(&mut self) -> Result<()> {
        let Some(streaming) = self.streaming.take() else {
            return Ok(());
        };
        let (mut reader, mut end) = streaming.await?;
        self.judge_stream(&reader, &end);
        for attempt in 0..ATTEMPTS {
            if end.is_ok() {
                break;
            }
            tokio::time::sleep(ATTEMPT_PAUSE * attempt as u32).await;
            let primary = self.wait_until_well().await?;
            (reader, end) = self.stream_reader(reader.protocol, &primary).run().await;
            self.judge_stream(&reader, &end);
        }
        end.map(drop).context("a calm cluster streams no result")
    }

    fn stream_reader(&self, protocol: Protocol, node: &str) -> Reader {
        Reader {
            protocol,
            node: node.to_owned(),
            client: self.site.client(node),
            leaves_after: None,
            rows: Vec::new(),
        }
    }

    fn judge_stream(&mut self, reader: &Reader, end: &Result<End>) {
        let (protocol, node, rows) = (reader.protocol, &reader.node, &reader.rows);
        let outcome = match end {
            Ok(End::Complete) => "complete",
            Ok(End::Abandoned) => "abandoned",
            Err(_) if rows.is_empty() => "refused",
            Err(_) => "broken",
        };
        self.count(format!("{protocol:?}: {outcome}"));
        if let Err(error) = end {
            self.step(format!(
                "the {protocol:?} failed after {} rows: {error:.160}",
                rows.len()
            ));
        }
        let is_snapshot = (1_i64..)
            .zip(rows)
            .all(|(id, row)| *row == (id, rows[0].1, WIDTH));
        if !is_snapshot || (matches!(end, Ok(End::Complete)) && rows.len() != ROWS) {
            let what = format!("a {protocol:?} of {node} is {outcome}, with the rows {rows:?}");
            self.checker.violated(Rule::CommittedState, what);
        }
    }
}

impl Reader {
    async fn run(mut self) -> (Self, Result<End>) {
        let end = match self.protocol {
            Protocol::Cursor => tokio::time::timeout(PATIENCE, self.read_cursor()).await,
            Protocol::ResultSet => tokio::time::timeout(PATIENCE, self.read_result_set()).await,
        };
        (self, end.unwrap_or_else(|late| Err(late.into())))
    }

    async fn read_cursor(&mut self) -> Result<End> {
        let body = json!({"baton": null, "batch": {"steps": [{"stmt": {"sql": QUERY}}]}});
        let http = crate::client::plain_http().build()?;
        let request = http.post(format!("{}/v3/cursor", self.client.url()));
        let mut response = request.json(&body).send().await?.error_for_status()?;
        let mut text = String::new();
        while let Some(chunk) = response.chunk().await? {
            text.push_str(&String::from_utf8_lossy(&chunk));
            while let Some(end) = text.find('\n') {
                let entry: Value = serde_json::from_str(&text[..end])?;
                text = text.split_off(end + 1);
                ensure!(entry["error"].is_null(), "{entry}");
                let row = &entry["row"];
                let [id, turn] = [&row[0], &row[1]].map(|it| as_integer(it).unwrap_or(-1));
                let width = row[2]["value"].as_str().map_or(0, str::len);
                if row.is_array() && !self.receive((id, turn, width)).await {
                    return Ok(End::Abandoned);
                }
            }
        }
        Ok(End::Complete)
    }

    async fn read_result_set(&mut self) -> Result<End> {
        let mut wire = load::connect(&self.node).await?;
        let (mut packet, mut has_columns) = (wire.ask(QUERY).await?, false);
        loop {
            // The same kind of packet ends the columns and the rows.
            match (packet[0], has_columns) {
                (0xff, _) => bail!("{}", String::from_utf8_lossy(&packet[3..])),
                (0xfe, true) => return Ok(End::Complete),
                (kind, false) => has_columns = kind == 0xfe,
                (_, true) => {
                    let goes_on = self.receive(row_of(&packet).unwrap_or_default()).await;
                    if !goes_on {
                        return Ok(End::Abandoned);
                    }
                }
            }
            packet = wire.read().await?;
        }
    }

    /// Tells whether the client wants another row. An update may fail.
    async fn receive(&mut self, row: (i64, i64, usize)) -> bool {
        if self.rows.len().is_multiple_of(ROWS_PER_UPDATE) {
            self.client.execute(UPDATE, &[]).await;
        }
        self.rows.push(row);
        tokio::time::sleep(ROW_PAUSE).await;
        self.leaves_after != Some(self.rows.len())
    }
}

fn row_of(packet: &[u8]) -> Option<(i64, i64, usize)> {
    let (id, rest) = split_number(packet)?;
    let (turn, rest) = split_number(rest)?;
    // The length of the text takes three bytes.
    Some((id, turn, rest.len().checked_sub(3)?))
}

fn split_number(bytes: &[u8]) -> Option<(i64, &[u8])> {
    let (length, rest) = bytes.split_first()?;
    let (digits, rest) = rest.split_at_checked(usize::from(*length))?;
    Some((std::str::from_utf8(digits).ok()?.parse().ok()?, rest))
}
