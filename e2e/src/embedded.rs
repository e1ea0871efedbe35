//! An embedded replica of either protocol. Like the published clients, it trusts the pages that it gets.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use prost::Message;
use reqwest::RequestBuilder;
use rusqlite::Connection;
use serde_json::Value;
use tempfile::NamedTempFile;

const PAGE_BYTES: usize = 4096;
const FRAME_HEADER_BYTES: usize = 24;
const PATIENCE: Duration = Duration::from_secs(20);

/// Parts of the names of internal tables, and of texts that they hold.
const INTERNAL: [&str; 6] = [
    "_tidegate_aux",
    "_tidegate_meta",
    "turso_cdc",
    "__turso_",
    "tidegate_temp_",
    "elected by",
];

/// See the module's head.
#[derive(Clone)]
pub struct Embedded {
    http: reqwest::Client,
    place: Place,
    /// The local file.
    pub file: Vec<u8>,
    /// Bytes that the last sync has received.
    pub received: usize,
}

#[derive(Clone)]
enum Place {
    Frames { generation: u64, held: usize },
    Revision(String),
}

#[derive(Message)]
struct Question {
    #[prost(string, tag = "3")]
    revision: String,
    #[prost(uint32, tag = "4")]
    poll_ms: u32,
}

#[derive(Message)]
struct Header {
    #[prost(string, tag = "1")]
    revision: String,
    #[prost(uint32, tag = "2")]
    pages: u32,
}

#[derive(Message)]
struct Page {
    #[prost(uint32, tag = "1")]
    index: u32,
    #[prost(bytes, tag = "2")]
    bytes: Vec<u8>,
}

impl Embedded {
    /// One of libSQL's kind and one of Turso's, without files.
    pub fn both() -> Result<[Self; 2]> {
        let http = crate::client::plain_http().timeout(PATIENCE).build()?;
        let places = [
            Place::Frames {
                generation: 0,
                held: 0,
            },
            Place::Revision(String::new()),
        ];
        Ok(places.map(|place| Self {
            http: http.clone(),
            place,
            file: Vec::new(),
            received: 0,
        }))
    }

    /// An error from the node begins with its status.
    pub async fn sync(&mut self, url: &str) -> Result<()> {
        self.received = 0;
        match self.place.clone() {
            Place::Frames { generation, held } => self.pull_frames(url, generation, held).await,
            Place::Revision(revision) => self.pull_updates(url, revision).await,
        }
    }

    /// True for libSQL's protocol, in which a sync takes several requests.
    pub fn pulls_frames(&self) -> bool {
        matches!(self.place, Place::Frames { .. })
    }

    /// Has C SQLite read the file. An error unless that finds it sound, and it has nothing internal.
    pub fn read<T>(&self, read: impl FnOnce(&Connection) -> Result<T>) -> Result<T> {
        let text = String::from_utf8_lossy(&self.file);
        if let Some(word) = INTERNAL.iter().find(|word| text.contains(**word)) {
            bail!("the local file holds `{word}`");
        }
        let file = NamedTempFile::new()?;
        std::fs::write(&file, &self.file)?;
        let database = Connection::open(&file)?;
        let found: String = database.query_row("PRAGMA integrity_check", [], |row| row.get(0))?;
        ensure!(found == "ok", "the local file is damaged: {found}");
        read(&database)
    }

    async fn pull_frames(&mut self, url: &str, mut generation: u64, mut held: usize) -> Result<()> {
        let field =
            |body: &[u8], name: &str| serde_json::from_slice::<Value>(body).ok()?[name].as_u64();
        if generation == 0 {
            let info = accepted(self.ask(self.http.get(format!("{url}/info"))).await?)?;
            generation = field(&info, "current_generation").context("a generation")?;
            self.file = accepted(
                self.ask(self.http.get(format!("{url}/export/{generation}")))
                    .await?,
            )?;
        }
        loop {
            self.place = Place::Frames { generation, held };
            let answer = self
                .ask(self.http.get(format!(
                    "{url}/sync/{generation}/{}/{}",
                    held + 1,
                    held + 129
                )))
                .await?;
            match field(&answer.1, "generation") {
                Some(current) if current <= generation => return Ok(()),
                Some(_) => (generation, held) = (generation + 1, 0),
                None => {
                    let mut pages = 0;
                    for frame in accepted(answer)?.chunks(FRAME_HEADER_BYTES + PAGE_BYTES) {
                        let fields = frame.as_chunks().0;
                        self.put(
                            u32::from_be_bytes(fields[0]) - 1,
                            &frame[FRAME_HEADER_BYTES..],
                        );
                        (pages, held) = (u32::from_be_bytes(fields[1]), held + 1);
                    }
                    // A response that does not end at a commit leaves nothing.
                    self.file.resize(pages as usize * PAGE_BYTES, 0);
                }
            }
        }
    }

    async fn pull_updates(&mut self, url: &str, revision: String) -> Result<()> {
        let request = self.http.post(format!("{url}/pull-updates")).body(
            Question {
                revision,
                poll_ms: 0,
            }
            .encode_to_vec(),
        );
        let mut rest = &accepted(self.ask(request).await?)?[..];
        let header = Header::decode_length_delimited(&mut rest)?;
        while !rest.is_empty() {
            let page = Page::decode_length_delimited(&mut rest)?;
            self.put(page.index, &page.bytes);
        }
        self.file.resize(header.pages as usize * PAGE_BYTES, 0);
        self.place = Place::Revision(header.revision);
        Ok(())
    }

    fn put(&mut self, index: u32, page: &[u8]) {
        let start = index as usize * PAGE_BYTES;
        self.file.resize(self.file.len().max(start + page.len()), 0);
        self.file[start..][..page.len()].copy_from_slice(page);
    }

    async fn ask(&mut self, request: RequestBuilder) -> Result<(u16, Vec<u8>)> {
        let response = request.send().await?;
        let (status, body) = (response.status().as_u16(), response.bytes().await?);
        self.received += body.len();
        Ok((status, body.into()))
    }
}

/// A request to `/pull-updates` that waits for a change behind this answer, for as long as the primary allows.
pub fn long_poll_behind(answer: &[u8]) -> Result<Vec<u8>> {
    let (revision, poll_ms) = (Header::decode_length_delimited(answer)?.revision, u32::MAX);
    Ok(Question { revision, poll_ms }.encode_to_vec())
}

fn accepted((status, body): (u16, Vec<u8>)) -> Result<Vec<u8>> {
    ensure!(status == 200, "{status} {}", String::from_utf8_lossy(&body));
    Ok(body)
}
