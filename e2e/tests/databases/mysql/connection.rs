//! A MySQL client on a Unix socket, where a token is sent as it is.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

pub struct Connection {
    socket: UnixStream,
    sequence: u8,
}

impl Connection {
    /// An empty token or database stands for none. A refusal is an error that begins with `!` and its number.
    pub async fn open(path: &Path, (user, token): (&str, &str), database: &str) -> Result<Self> {
        let mut this = Self {
            socket: UnixStream::connect(path).await?,
            sequence: 0,
        };
        this.read().await?;
        let proof = if token.is_empty() { "\0" } else { "\x01x" };
        let rest = format!("{user}\0{proof}{database}\0caching_sha2_password\0");
        this.write(&[&0x8_8208_u32.to_le_bytes()[..], &[0; 28], rest.as_bytes()].concat())
            .await?;
        if !token.is_empty() {
            this.read().await?;
            this.write(format!("{token}\0").as_bytes()).await?;
        }
        let answer = this.answer().await?;
        ensure!(answer.is_empty(), "{answer}");
        Ok(this)
    }

    /// Runs each line. It must succeed without rows, or give what stands behind ` => `.
    pub async fn check(&mut self, script: &str) -> Result<()> {
        for line in script.lines().map(str::trim) {
            let (sql, wanted) = line.split_once(" => ").unwrap_or((line, ""));
            let got = self.ask(sql).await.with_context(|| sql.to_owned())?;
            ensure!(
                got == wanted || (wanted.starts_with('!') && got.starts_with(wanted)),
                "{line}: got {got}"
            );
        }
        Ok(())
    }

    /// All values with commas between them, or `!`, the error's number and its message.
    pub async fn ask(&mut self, sql: &str) -> Result<String> {
        self.command(3, sql.as_bytes()).await
    }

    pub async fn command(&mut self, kind: u8, body: &[u8]) -> Result<String> {
        self.send(kind, body).await?;
        self.answer().await
    }

    /// A command that is not answered.
    pub async fn send(&mut self, kind: u8, body: &[u8]) -> Result<()> {
        self.sequence = 0;
        self.write(&[&[kind], body].concat()).await
    }

    /// Of a statement with parameters and without columns.
    pub async fn prepare(&mut self, sql: &str) -> Result<()> {
        let answer = self.command(22, sql.as_bytes()).await?;
        ensure!(answer.is_empty(), "{sql}: {answer}");
        while self.read().await?[0] != 0xfe {}
        Ok(())
    }

    async fn answer(&mut self) -> Result<String> {
        match self.read().await?[..] {
            [0, ..] => return Ok(String::new()),
            [0xff, low, high, ref text @ ..] => {
                return Ok(format!(
                    "!{} {}",
                    u16::from_le_bytes([low, high]),
                    String::from_utf8_lossy(text)
                ));
            }
            _ => while self.read().await?[0] != 0xfe {},
        }
        let mut values = Vec::new();
        loop {
            let mut row = self.read().await?.into_iter();
            while let Some(length) = row.next() {
                values.push(match length {
                    0xfe => return Ok(values.join(",")),
                    0xfb => "NULL".to_owned(),
                    _ => String::from_utf8(row.by_ref().take(length.into()).collect())?,
                });
            }
        }
    }

    async fn read(&mut self) -> Result<Vec<u8>> {
        let head = self.socket.read_u32_le().await?;
        self.sequence = head.to_le_bytes()[3].wrapping_add(1);
        let mut packet = vec![0; head as usize & 0xff_ffff];
        self.socket.read_exact(&mut packet).await?;
        Ok(packet)
    }

    async fn write(&mut self, packet: &[u8]) -> Result<()> {
        self.socket
            .write_u32_le(packet.len() as u32 | u32::from(self.sequence) << 24)
            .await?;
        Ok(self.socket.write_all(packet).await?)
    }
}
