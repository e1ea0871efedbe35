//! A small S3 server that misbehaves when it is told to.
//!
//! Objects are files below a directory, so a test can read the archive as a folder, or damage it, without a request.

use std::io::{BufRead, BufReader, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};

use crate::paths::{files, text};

/// The archive, as commands name it. Its objects are [`Store::folder`].
pub const PLACE: &str = "s3://shop";
/// Names in one answer to a listing: few, so that listings have several pages.
const PAGE: usize = 8;
const SLOW: Duration = Duration::from_millis(200);
const MODIFIED: &str = "Thu, 01 Jan 2026 00:00:00 GMT";

/// What happens to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The connection closes before it is carried out.
    Lost,
    /// It is carried out, and the connection closes: the client repeats it.
    Unanswered,
    /// It is carried out, and the answer is no HTTP: the client does not repeat it.
    Garbled,
    /// It is refused with this status.
    Refused(u16),
    /// It is carried out, and answered with this status all the same.
    KeptBut(u16),
    /// It is answered late.
    Slow,
    /// The connection closes after so many bytes of the body.
    CutAfter(usize),
    /// A range is answered with the whole object.
    RangeIgnored,
}

/// A request as a rule sees it.
pub struct Request {
    /// How many came before it.
    pub number: usize,
    /// Its HTTP method.
    pub method: String,
    /// Empty for a listing.
    pub key: String,
    /// It must not overwrite an object.
    pub is_conditional: bool,
    query: Vec<(String, String)>,
    range: Option<(usize, usize)>,
    body: Vec<u8>,
}

type Rule = Box<dyn FnMut(&Request) -> Option<Fault> + Send>;

struct Shared {
    root: PathBuf,
    rule: Mutex<Rule>,
    requests: AtomicUsize,
    faults: AtomicUsize,
    is_stopped: AtomicBool,
    /// Objects change one at a time.
    objects: Mutex<()>,
}

/// Serves until it is dropped.
pub struct Store {
    shared: Arc<Shared>,
    address: SocketAddr,
    /// A credentials file, so that no client looks for keys elsewhere.
    pub credentials: PathBuf,
}

struct Answer {
    status: u16,
    headers: String,
    body: Vec<u8>,
}

impl Store {
    /// On loopback. `rule` decides what happens to each request.
    pub fn start(
        dir: &Path,
        rule: impl FnMut(&Request) -> Option<Fault> + Send + 'static,
    ) -> Result<Self> {
        Self::start_at(Ipv4Addr::LOCALHOST.into(), dir, rule)
    }

    /// The same at another address of this machine.
    pub fn start_at(
        address: IpAddr,
        dir: &Path,
        rule: impl FnMut(&Request) -> Option<Fault> + Send + 'static,
    ) -> Result<Self> {
        let (root, credentials) = (dir.join("bucket"), dir.join("credentials"));
        std::fs::create_dir_all(&root)?;
        std::fs::write(
            &credentials,
            "aws_access_key_id = test\naws_secret_access_key = test\n",
        )?;
        let listener = TcpListener::bind((address, 0))?;
        let shared = Arc::new(Shared {
            root,
            rule: Mutex::new(Box::new(rule)),
            requests: AtomicUsize::new(0),
            faults: AtomicUsize::new(0),
            is_stopped: AtomicBool::new(false),
            objects: Mutex::new(()),
        });
        let (address, serving) = (listener.local_addr()?, shared.clone());
        std::thread::spawn(move || {
            let connections = listener.incoming().flatten();
            for connection in connections.take_while(|_| !serving.is_stopped.load(Ordering::SeqCst))
            {
                let shared = serving.clone();
                std::thread::spawn(move || shared.serve(connection).ok());
            }
        });
        Ok(Self {
            shared,
            address,
            credentials,
        })
    }

    /// Its URL.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// What nodes and commands need to reach it.
    pub fn flags(&self) -> Result<[String; 4]> {
        let credentials = text(&self.credentials)?;
        Ok([
            "--backup-endpoint",
            &self.endpoint(),
            "--backup-credentials-file",
            credentials,
        ]
        .map(str::to_owned))
    }

    /// Where its objects are files.
    pub fn folder(&self) -> &Path {
        &self.shared.root
    }

    /// How many it has received.
    pub fn requests(&self) -> usize {
        self.shared.requests.load(Ordering::SeqCst)
    }

    /// How often it has misbehaved.
    pub fn faults(&self) -> usize {
        self.shared.faults.load(Ordering::SeqCst)
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
        TcpStream::connect(self.address).ok();
    }
}

impl Shared {
    fn serve(&self, mut connection: TcpStream) -> Result<()> {
        connection.set_nodelay(true)?;
        let mut reader = BufReader::new(connection.try_clone()?);
        loop {
            let mut request = Request::read(&mut reader)?;
            request.number = self.requests.fetch_add(1, Ordering::SeqCst);
            let fault = self.rule.lock().expect("no rule panics")(&request);
            self.faults
                .fetch_add(usize::from(fault.is_some()), Ordering::SeqCst);
            let mut answer = match fault {
                Some(Fault::Lost) => return Ok(()),
                Some(Fault::Refused(status)) => Answer::error(status),
                Some(Fault::RangeIgnored) => self.carry_out(&request, None)?,
                _ => self.carry_out(&request, request.range)?,
            };
            let mut sent = usize::MAX;
            match fault {
                Some(Fault::Unanswered) => return Ok(()),
                Some(Fault::Garbled) => return Ok(connection.write_all(b"?\r\n\r\n")?),
                Some(Fault::KeptBut(status)) => answer = Answer::error(status),
                Some(Fault::Slow) => std::thread::sleep(SLOW),
                Some(Fault::CutAfter(bytes)) => sent = bytes,
                _ => {}
            }
            let Answer {
                status,
                headers,
                body,
            } = answer;
            let head = format!(
                "HTTP/1.1 {status} -\r\nContent-Length: {}\r\nETag: \"1\"\r\nLast-Modified: {MODIFIED}\r\n{headers}\r\n",
                body.len()
            );
            let length = if request.method == "HEAD" {
                0
            } else {
                body.len()
            };
            connection.write_all(&[head.as_bytes(), &body[..length.min(sent)]].concat())?;
            if sent < length {
                return Ok(());
            }
        }
    }

    fn carry_out(&self, request: &Request, range: Option<(usize, usize)>) -> Result<Answer> {
        let _alone = self.objects.lock().expect("nothing panics");
        let path = self.root.join(&request.key);
        Ok(match request.method.as_str() {
            "GET" if request.key.is_empty() => self.list(request)?,
            "PUT" if request.is_conditional && path.is_file() => Answer::error(412),
            "PUT" => {
                std::fs::create_dir_all(path.parent().context("a folder")?)?;
                let new = self.root.with_extension("new");
                std::fs::write(&new, &request.body)?;
                std::fs::rename(new, path)?;
                Answer::of(200, Vec::new())
            }
            "DELETE" => {
                std::fs::remove_file(&path).ok();
                Answer::of(204, Vec::new())
            }
            _ => match (std::fs::read(path), range) {
                (Err(_), _) => Answer::error(404),
                (Ok(all), None) => Answer::of(200, all),
                (Ok(all), Some((first, _))) if first >= all.len() => Answer::error(416),
                (Ok(all), Some((first, last))) => {
                    let last = last.min(all.len() - 1);
                    Answer {
                        headers: format!("Content-Range: bytes {first}-{last}/{}\r\n", all.len()),
                        ..Answer::of(206, all[first..=last].to_vec())
                    }
                }
            },
        })
    }

    fn list(&self, request: &Request) -> Result<Answer> {
        let prefix = request.parameter("prefix");
        let after = request
            .parameter("continuation-token")
            .max(request.parameter("start-after"));
        let mut names = std::collections::BTreeSet::new();
        for path in files(&self.root)? {
            let key = text(path.strip_prefix(&self.root)?)?;
            let Some(rest) = key.strip_prefix(prefix) else {
                continue;
            };
            let folder = rest
                .find('/')
                .filter(|_| !request.parameter("delimiter").is_empty());
            names.insert(
                folder
                    .map_or(key, |end| &key[..=prefix.len() + end])
                    .to_owned(),
            );
        }
        let names: Vec<&String> = names.iter().filter(|name| name.as_str() > after).collect();
        let (folders, objects): (Vec<&String>, Vec<&String>) = names
            .iter()
            .take(PAGE)
            .partition(|name| name.ends_with('/'));
        let mut xml = "<ListBucketResult>".to_owned();
        for key in objects {
            let rest = "<Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified>";
            xml += &format!("<Contents><Key>{key}</Key>{rest}</Contents>");
        }
        for folder in folders {
            xml += &format!("<CommonPrefixes><Prefix>{folder}</Prefix></CommonPrefixes>");
        }
        if names.len() > PAGE {
            xml += &format!(
                "<NextContinuationToken>{}</NextContinuationToken>",
                names[PAGE - 1]
            );
        }
        Ok(Answer::of(200, (xml + "</ListBucketResult>").into_bytes()))
    }
}

impl Request {
    fn read(reader: &mut impl BufRead) -> Result<Self> {
        let mut lines = reader.by_ref().lines().map_while(Result::ok);
        let first = lines.next().context("the connection is closed")?;
        let headers: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let header = |name: &str| {
            let mut all = headers.iter().filter_map(|line| line.split_once(": "));
            all.find(|(found, _)| found.eq_ignore_ascii_case(name))
                .map(|(_, value)| value)
        };
        let (method, rest) = first.split_once(' ').context("a method")?;
        let (target, _) = rest.split_once(' ').context("a target")?;
        let url = reqwest::Url::parse(&format!("http://store{target}"))?;
        let range = header("range").and_then(|range| {
            let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
            first.parse().ok().zip(last.parse().ok())
        });
        let mut body = vec![0; header("content-length").map_or(Ok(0), str::parse)?];
        reader.read_exact(&mut body)?;
        Ok(Self {
            number: 0,
            method: method.to_owned(),
            key: url
                .path()
                .splitn(3, '/')
                .nth(2)
                .unwrap_or_default()
                .to_owned(),
            is_conditional: header("if-none-match").is_some(),
            query: url.query_pairs().into_owned().collect(),
            range,
            body,
        })
    }

    fn parameter(&self, name: &str) -> &str {
        let found = self.query.iter().find(|(found, _)| found == name);
        found.map_or("", |(_, value)| value)
    }
}

impl Answer {
    fn of(status: u16, body: Vec<u8>) -> Self {
        Self {
            status,
            headers: String::new(),
            body,
        }
    }

    fn error(status: u16) -> Self {
        Self::of(
            status,
            format!("<Error><Code>Status{status}</Code></Error>").into_bytes(),
        )
    }
}
