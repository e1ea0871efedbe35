//! Splits a script into statements as the `mysql` client does, and holds one at a time.
//!
//! The client's rules are not the server's: it has commands and delimiters, and passes MariaDB's versioned comments on. The
//! server's tokens also need a whole text, and would fail `test_statements_end_where_the_client_ends_them`.

use std::io::{self, BufRead, Read};

use tidegate_mysql_wire::delimiters;

/// This is the default of `mysql.packet_max`.
const BYTES_MAX: usize = 64 << 20;

/// The first bytes of files that the client cannot read.
const ENCODINGS: [(&[u8], &str, &str); 8] = [
    (b"\x1f\x8b", "gzip", "gzip -dc"),
    (b"\x28\xb5\x2f\xfd", "Zstandard", "zstd -dc"),
    (b"\xfd7zXZ", "xz", "xz -dc"),
    (b"BZh", "bzip2", "bzip2 -dc"),
    (b"PK\x03\x04", "ZIP", "unzip -p"),
    (b"\xff\xfe", "UTF-16", "iconv -f UTF-16 -t UTF-8"),
    (b"\xfe\xff", "UTF-16", "iconv -f UTF-16 -t UTF-8"),
    (b"-\0-\0", "UTF-16", "iconv -f UTF-16LE -t UTF-8"),
];

#[derive(Default)]
pub(super) struct Statement {
    pub line: usize,
    /// The text keeps its line breaks and versioned comments, and has no other comments.
    pub text: Vec<u8>,
    /// The client would run this line itself.
    pub is_command: bool,
}

/// Follows strings and quoted names, byte by byte.
#[derive(Default)]
pub(super) struct Quotes {
    open: Option<u8>,
    is_escaped: bool,
}

impl Quotes {
    /// Returns true if this next byte is a quote or stands in quotes.
    pub fn covers(&mut self, byte: u8) -> bool {
        match self.open {
            None if matches!(byte, b'\'' | b'"' | b'`') => self.open = Some(byte),
            None => return false,
            Some(_) if self.is_escaped => self.is_escaped = false,
            Some(quote) if quote == byte => self.open = None,
            Some(quote) => self.is_escaped = byte == b'\\' && quote != b'`',
        }
        true
    }
}

pub(super) struct Script {
    /// So many lines have been read.
    pub line: usize,
    pub bytes: u64,
    input: Box<dyn BufRead>,
    buffer: Vec<u8>,
    at: usize,
    delimiter: Vec<u8>,
}

impl Script {
    pub fn open(input: Box<dyn BufRead>) -> io::Result<Self> {
        let mut script = Self {
            line: 0,
            bytes: 0,
            input,
            buffer: Vec::new(),
            at: 0,
            delimiter: vec![b';'],
        };
        if !script.read_line(0)? {
            return Err(io::Error::other("the dump is empty"));
        }
        if let Some((_, name, command)) =
            ENCODINGS.iter().find(|it| script.buffer.starts_with(it.0))
        {
            return Err(io::Error::other(format!(
                "the mysql client cannot load {name}; use `{command} FILE | tidegate check --mysql -`"
            )));
        }
        if script.buffer.starts_with(b"\xef\xbb\xbf") {
            script.buffer.drain(..3);
        }
        Ok(script)
    }

    /// Returns false at the end of the input. The present statement has `held` bytes.
    fn read_line(&mut self, held: usize) -> io::Result<bool> {
        self.buffer.clear();
        self.at = 0;
        let length =
            Read::take(&mut self.input, BYTES_MAX as u64).read_until(b'\n', &mut self.buffer)?;
        self.line += usize::from(length > 0);
        self.bytes += length as u64;
        if held + length >= BYTES_MAX {
            return Err(io::Error::other(
                "a statement or a line exceeds 64 MiB; dump with a smaller --net-buffer-length",
            ));
        }
        if self.buffer.ends_with(b"\r\n") {
            self.buffer.remove(length - 2);
        }
        Ok(length > 0)
    }

    pub fn next_statement(&mut self) -> io::Result<Option<Statement>> {
        let (mut statement, mut quotes) = (Statement::default(), Quotes::default());
        let mut is_in_comment = false;
        while self.at < self.buffer.len() || self.read_line(statement.text.len())? {
            if statement.text.is_empty() {
                statement.line = self.line;
                if self.at == 0 && !is_in_comment && self.take_command(&mut statement) {
                    if statement.text.is_empty() {
                        continue;
                    }
                    break;
                }
            }
            let rest = &self.buffer[self.at..];
            let (length, kept) = match rest {
                [b'*', b'/', ..] if is_in_comment => {
                    is_in_comment = false;
                    (2, b' ')
                }
                _ if is_in_comment => (1, if rest[0] == b'\n' { b'\n' } else { b' ' }),
                _ if quotes.covers(rest[0]) => (1, rest[0]),
                _ if let Some(length) = self.end_in(rest) => {
                    self.at += length;
                    if statement.text.is_empty() {
                        continue;
                    }
                    break;
                }
                [b'#', ..] | [b'-', b'-'] | [b'-', b'-', 0..=b' ', ..] => (rest.len(), b'\n'),
                [b'-', b'-', ..] if statement.text.is_empty() => (rest.len(), b'\n'),
                [b'/', b'*', b'!', ..] | [b'/', b'*', b'M', b'!', ..] => (1, b'/'),
                [b'/', b'*', ..] => {
                    is_in_comment = true;
                    (2, b' ')
                }
                _ => (1, rest[0]),
            };
            self.at += length;
            if !statement.text.is_empty() || !kept.is_ascii_whitespace() {
                statement.text.push(kept);
            }
        }
        Ok((!statement.text.is_empty()).then_some(statement))
    }

    /// Returns the length of the delimiter with which these bytes begin.
    fn end_in(&self, rest: &[u8]) -> Option<usize> {
        match rest {
            [b'\\', b'g' | b'G', ..] => Some(2),
            _ => rest
                .starts_with(&self.delimiter)
                .then_some(self.delimiter.len()),
        }
    }

    /// Takes the whole line if it is a command of the client, which needs no delimiter.
    fn take_command(&mut self, statement: &mut Statement) -> bool {
        let line = self.buffer.trim_ascii();
        let mut words = line
            .split(u8::is_ascii_whitespace)
            .filter(|word| !word.is_empty());
        let first = words.next().unwrap_or_default().to_ascii_lowercase();
        match (&*String::from_utf8_lossy(&first), words.next()) {
            ("delimiter" | "\\d", Some(word)) => match delimiters::named(word) {
                Some(named) => self.delimiter = named.to_vec(),
                None => return false,
            },
            // MariaDB begins its dumps by forbidding commands.
            ("/*m!999999\\-" | "/*!999999\\-", _) => {}
            ("use", Some(_))
                if !line
                    .windows(self.delimiter.len())
                    .any(|it| it == self.delimiter) =>
            {
                statement.text = line.to_vec();
            }
            (word, _)
                if word.starts_with('\\')
                    || ["source", "system", "connect", "charset", "tee"].contains(&word) =>
            {
                (statement.text, statement.is_command) = (line.to_vec(), true);
            }
            _ => return false,
        }
        self.at = self.buffer.len();
        true
    }
}

/// Returns the beginning of a statement on one line.
pub(super) fn shown(text: &[u8]) -> String {
    const SHOWN_BYTES: usize = 80;
    let text = text.trim_ascii();
    let head = String::from_utf8_lossy(&text[..text.len().min(SHOWN_BYTES)]);
    let dots = if text.len() > SHOWN_BYTES { "…" } else { "" };
    Vec::from_iter(head.split_whitespace()).join(" ") + dots
}
