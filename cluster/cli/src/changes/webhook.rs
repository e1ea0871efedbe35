//! Posts events to a URL until it accepts them.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use axum::http::header::RETRY_AFTER;
use axum::http::{HeaderMap, Uri};
use clap::Args;
use tidegate_replica::backoff::Backoff;
use tidegate_shell::Failure;
use tidegate_shell::address::read_token;
use tidegate_shell::http::{Certificates, Failed, Http};
use tokio::time::{sleep, timeout};

use super::PIECE_BYTES;
use tidegate_node::config::units;

/// A request that takes longer has failed.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// The wait after a failure doubles from the first to the longest.
const RETRY: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(30);
/// A receiver may ask for a longer wait, up to this.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(900);
/// A request that has timed out may still be applied, after later ones. By this header a receiver can drop it.
const SEQUENCE: &str = "tidegate-sequence";

#[derive(Args, Clone)]
pub(super) struct WebhookArgs {
    /// Post the events to this URL as JSON arrays, at least once and in order, instead of printing them
    #[arg(long, value_name = "URL", requires = "position_file")]
    post: Option<String>,
    /// File that contains a bearer token for the URL of --post
    #[arg(long, value_name = "FILE", requires = "post")]
    post_token_file: Option<PathBuf>,
    /// CA certificate for verifying the URL of --post, in PEM format. Default: the system's trusted CAs
    #[arg(long, value_name = "FILE", requires = "post")]
    post_ca: Option<PathBuf>,
    /// Largest request of --post, such as 100kB; a larger event goes alone. Default and maximum: 1MiB
    #[arg(long, value_name = "SIZE", requires = "post", value_parser = size)]
    post_size: Option<usize>,
}

pub(super) struct Webhook {
    args: WebhookArgs,
    /// Scheme and authority.
    origin: String,
    http: Http,
    path: String,
    /// For messages: the rest of the URL may be a secret.
    host: String,
    /// The largest request that the receiver is expected to take.
    bytes_max: usize,
}

/// Why a request was not accepted.
struct Rejection {
    why: String,
    status: Option<u16>,
    /// The wait that the receiver asked for.
    retry_after: Option<Duration>,
}

impl Webhook {
    pub(super) fn open(args: &WebhookArgs) -> Result<Option<Self>, Failure> {
        let Some(url) = &args.post else {
            return Ok(None);
        };
        let uri: Uri = url.parse().unwrap_or_default();
        let (Some(scheme @ ("http" | "https")), Some(authority)) =
            (uri.scheme_str(), uri.authority())
        else {
            return Err(Failure::usage(
                "--post takes a URL that begins with http:// or https://",
            ));
        };
        let origin = format!("{scheme}://{authority}");
        let query = uri.query().map(|query| format!("?{query}"));
        Ok(Some(Self {
            args: args.clone(),
            http: client(&origin, args)?,
            origin,
            path: uri.path().to_owned() + &query.unwrap_or_default(),
            host: authority.host().to_owned(),
            bytes_max: args.post_size.unwrap_or(PIECE_BYTES),
        }))
    }

    /// Posts JSON lines, and returns when the receiver has accepted all of them. `sequence` numbers the requests.
    pub(super) async fn post(
        &mut self,
        mut lines: &str,
        mut sequence: impl FnMut() -> Result<u64, Failure>,
        warn: impl Fn(&str),
    ) -> Result<(), Failure> {
        while !lines.is_empty() {
            let (first, rest) = lines.split_at(fitting(lines, self.bytes_max));
            if self.deliver(first, sequence()?, &warn).await {
                lines = rest;
            }
        }
        Ok(())
    }

    /// Nothing is skipped, so every failure is retried. False: the lines are to be posted in smaller requests.
    async fn deliver(&mut self, lines: &str, sequence: u64, warn: impl Fn(&str)) -> bool {
        let lines = lines.trim_end();
        let body = format!("[{}]", lines.replace('\n', ","));
        let mut backoff = Backoff::between(RETRY, RETRY_MAX);
        while let Err(mut rejection) = self.attempt(&body, sequence).await {
            let (host, bytes) = (&self.host, body.len());
            match rejection.status {
                Some(413) if lines.contains('\n') => {
                    self.bytes_max = bytes / 2;
                    warn(&format!(
                        "{host} does not take {bytes} bytes; posting at most {} at a time",
                        self.bytes_max
                    ));
                    return false;
                }
                Some(413) => {
                    rejection.why += &format!(" to one event of {bytes} bytes: raise its limit");
                }
                // Mounted tokens are renewed in place.
                Some(401 | 403) => match client(&self.origin, &self.args) {
                    Ok(http) => self.http = http,
                    Err(failure) => warn(&failure.message),
                },
                _ => {}
            }
            let wait = backoff
                .pause()
                .max(rejection.retry_after.unwrap_or_default());
            warn(&format!(
                "cannot post to {host}: {}; retrying in {wait:?}",
                rejection.why
            ));
            sleep(wait).await;
        }
        true
    }

    async fn attempt(&self, body: &str, sequence: u64) -> Result<(), Rejection> {
        let mut headers = HeaderMap::new();
        headers.insert(SEQUENCE, sequence.into());
        let answer = self
            .http
            .exchange(&self.path, Some(body.to_owned().into()), &headers);
        let why = match timeout(ANSWER_MAX, answer).await {
            Ok(Ok(answer)) if answer.status().is_success() => {
                // The connection is used again only after the body.
                timeout(ANSWER_MAX, answer.bytes()).await.ok();
                return Ok(());
            }
            Ok(Ok(answer)) => {
                let status = answer.status().as_u16();
                let asked = answer
                    .headers()
                    .get(RETRY_AFTER)
                    .and_then(|value| value.to_str().ok());
                return Err(Rejection {
                    why: format!("it answered {status}"),
                    status: Some(status),
                    retry_after: asked.and_then(|value| retry_after(value, SystemTime::now())),
                });
            }
            Ok(Err(Failed::Unreached(why) | Failed::BrokeOff(why))) => why,
            Ok(Err(Failed::Misunderstood(why))) => why.replace("--ca", "--post-ca"),
            Err(_) => format!("it did not answer within {ANSWER_MAX:?}"),
        };
        Err(Rejection {
            why,
            status: None,
            retry_after: None,
        })
    }
}

/// Reads the files of the CA and the token.
fn client(origin: &str, args: &WebhookArgs) -> Result<Http, Failure> {
    let http = Http::at(origin, &Certificates::trusting(args.post_ca.clone()));
    let mut http = http.map_err(|why| Failure::usage(why.replace("--ca", "--post-ca")))?;
    if let Some(file) = &args.post_token_file {
        http = http
            .with_token(&read_token(file)?)
            .map_err(Failure::usage)?;
    }
    Ok(http.without_challenge())
}

fn size(text: &str) -> Result<usize, String> {
    let bytes = units::bytes(text)
        .ok()
        .and_then(|bytes| usize::try_from(bytes).ok());
    let bytes = bytes.filter(|bytes| (1..=PIECE_BYTES).contains(bytes));
    bytes.ok_or_else(|| "give a size of up to 1MiB, such as 100kB".to_owned())
}

/// The length of the first lines that fit into an array of this size, and at least of one.
fn fitting(lines: &str, bytes_max: usize) -> usize {
    let mut length = 0;
    for line in lines.split_inclusive('\n') {
        // Commas and the closing bracket take the place of the line ends.
        if length > 0 && 1 + length + line.len() > bytes_max {
            break;
        }
        length += line.len();
    }
    length
}

/// Seconds or a date (RFC 9110, 10.2.3).
fn retry_after(value: &str, now: SystemTime) -> Option<Duration> {
    let wait = match !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit()) {
        true => value.parse().map_or(RETRY_AFTER_MAX, Duration::from_secs),
        false => httpdate::parse_http_date(value)
            .ok()?
            .duration_since(now)
            .ok()?,
    };
    Some(wait.min(RETRY_AFTER_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_takes_the_lines_that_fit_and_at_least_one() {
        let lines = "{}\n{}\n{}\n";
        let taken = [0, 6, 7, 9, 10].map(|bytes_max| fitting(lines, bytes_max) / 3);
        assert_eq!(taken, [1, 1, 2, 2, 3]);
    }

    #[test]
    fn retry_after_is_seconds_or_a_date_and_has_a_limit() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(60);
        for (value, seconds) in [
            ("7", Some(7)),
            ("99999999999999999999999", Some(900)),
            ("Thu, 01 Jan 1970 00:02:00 GMT", Some(60)),
            ("Thu, 01 Jan 1970 00:00:00 GMT", None),
            ("-1", None),
            ("", None),
        ] {
            assert_eq!(
                retry_after(value, now),
                seconds.map(Duration::from_secs),
                "{value}"
            );
        }
    }
}
