//! Posts events to a URL until it accepts them.

use std::path::PathBuf;
use std::time::Duration;

use axum::http::Uri;
use clap::Args;
use tidegate_shell::Failure;
use tidegate_shell::address::read_token;
use tidegate_shell::http::{Certificates, Failed, Http};
use tokio::time::{sleep, timeout};

/// A request that takes longer has failed.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// The wait after a failure doubles from the first to the longest.
const RETRY: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(30);

#[derive(Args)]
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
}

pub(super) struct Webhook {
    http: Http,
    path: String,
    /// For messages: the rest of the URL may be a secret.
    host: String,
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
        let trusted = Certificates::trusting(args.post_ca.clone());
        let http = Http::at(&format!("{scheme}://{authority}"), &trusted);
        let mut http = http.map_err(|why| Failure::usage(why.replace("--ca", "--post-ca")))?;
        if let Some(file) = &args.post_token_file {
            let token = read_token(file)?;
            http = http.with_token(&token).map_err(Failure::usage)?;
        }
        let query = uri.query().map(|query| format!("?{query}"));
        Ok(Some(Self {
            http: http.without_challenge(),
            path: uri.path().to_owned() + &query.unwrap_or_default(),
            host: authority.host().to_owned(),
        }))
    }

    /// Returns when the receiver has answered with a 2xx status. Nothing is skipped, so every failure is retried.
    pub(super) async fn post(&self, body: &str, warn: impl Fn(&str)) {
        let mut wait = RETRY;
        loop {
            let answer = self.http.ask(&self.path, Some(body.to_owned()));
            let why = match timeout(ANSWER_MAX, answer).await {
                Ok(Ok((200..=299, _))) => return,
                Ok(Ok((status, _))) => format!("it answered {status}"),
                Ok(Err(Failed::Unreached(why) | Failed::BrokeOff(why))) => why,
                Ok(Err(Failed::Misunderstood(why))) => why.replace("--ca", "--post-ca"),
                Err(_) => format!("it did not answer within {ANSWER_MAX:?}"),
            };
            let host = &self.host;
            warn(&format!(
                "cannot post to {host}: {why}; retrying in {wait:?}"
            ));
            sleep(wait).await;
            wait = RETRY_MAX.min(wait * 2);
        }
    }
}
