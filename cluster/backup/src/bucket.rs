//! A bucket of an S3-compatible store.
//!
//! Requests run on a thread of their own, and a caller that wants something waits for it: so the archive has one way to
//! work, whether it lies in a folder or far away. Each request has a time-out and is tried some times, and after that
//! its error is told in the store's own words.
//!
//! Something is created only if nothing has its name, which the store decides. Not every store does: some answer that
//! all is well and have overwritten, and some refuse the condition. So the first thing that a writer creates is a
//! probe, whose name is always the same: where it can be created twice, one node alone may write.

mod download;
mod resolver;

use std::error::Error as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::path::Path;
use object_store::{
    BackoffConfig, Certificate, ClientOptions, Error, ObjectStore, ObjectStoreExt, PutMode,
    PutPayload, RetryConfig,
};
use tokio::runtime::Runtime;
use tokio_stream::StreamExt;

pub use tidegate_node::config::backup::check_bucket as check;
use tidegate_node::config::backup::host;

use super::credentials;
use super::destination::{Access, BUCKET, GLIMPSE, Objects, Part};
use super::pieces::PIECE_BYTES;

/// A store may say nothing for this long.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The client does not show the progress of an upload, so it gets a second more for so many bytes.
const UPLOAD_BYTES_PER_SECOND: u64 = 100_000;
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// So often a request is repeated, in this time. Who asked tries again later.
const RETRIES_MAX: usize = 3;
const RETRYING_MAX: Duration = Duration::from_secs(30);
/// Where there is none AWS has this one, and others do not care.
const REGION_DEFAULT: &str = "us-east-1";
/// How a store refuses a conditional write.
const NOT_IMPLEMENTED: [&str; 2] = ["status code: 501 ", "<Code>NotImplemented</Code>"];
/// Before an upload that met a conflict is repeated.
const CONFLICT_PAUSE: Duration = Duration::from_millis(100);
/// What is created to see whether it can be created twice.
const PROBE: &str = "probe";

/// See the module's head.
pub struct Bucket {
    store: Arc<AmazonS3>,
    /// Taken when this ends.
    runtime: Option<Runtime>,
    bucket: String,
    prefix: String,
    /// It has created something that was there. A caller that writes looks first.
    overwrites: AtomicBool,
    /// It refuses conditional writes.
    is_unconditional: AtomicBool,
    /// Other nodes write here too, so no write may be unconditional.
    is_shared: AtomicBool,
    piece_bytes: usize,
}

impl Bucket {
    /// `to`: its name, and what stands before all names in it.
    pub fn open(to: &str, access: &Access) -> Result<Self, String> {
        let (bucket, prefix) = to.split_once('/').unwrap_or((to, ""));
        let variable = |name: &str| std::env::var(name).ok();
        let builder = builder(bucket, access, &variable)?;
        let store = builder.build().map_err(|error| told(&error))?;
        // The runtime needs a worker, and a thread for its blocking calls.
        tidegate_node::threads::require(2).map_err(|error| error.to_string())?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("backup-store")
            .enable_all()
            .build();
        Ok(Self {
            store: Arc::new(store),
            runtime: Some(runtime.map_err(|error| error.to_string())?),
            bucket: bucket.to_owned(),
            prefix: prefix.trim_matches('/').to_owned(),
            overwrites: AtomicBool::new(false),
            is_unconditional: AtomicBool::new(false),
            is_shared: AtomicBool::new(false),
            piece_bytes: PIECE_BYTES,
        })
    }

    /// Writes shorter pieces than [`PIECE_BYTES`]. Readers need not know.
    pub fn with_piece_bytes(mut self, bytes: usize) -> Self {
        self.piece_bytes = bytes.clamp(1, PIECE_BYTES);
        self
    }

    fn path(&self, name: &str) -> Path {
        Path::from_iter(
            self.prefix
                .split('/')
                .chain(name.split('/'))
                .filter(|part| !part.is_empty()),
        )
    }

    /// Waits for it on this thread, which may be one that must not wait for tasks of its own.
    fn wait<T: Send + 'static>(
        &self,
        name: &str,
        task: impl Future<Output = object_store::Result<T>> + Send + 'static,
    ) -> Result<object_store::Result<T>, String> {
        let (done, outcome) = sync_channel(1);
        if let Some(runtime) = &self.runtime {
            runtime.spawn(async move { done.send(task.await).ok() });
        }
        outcome
            .recv()
            .map_err(|_| format!("{}: the request was interrupted", self.place(name)))
    }

    fn refused(&self, name: &str, error: &Error) -> String {
        format!("store_refused: {}: {}", self.place(name), told(error))
    }

    fn is_there(&self, name: &str) -> Result<bool, String> {
        Ok(self.read(name, 0, GLIMPSE)?.is_some())
    }

    /// False only when an object of that name was seen: the client also says "exists" for a conflict (409), after
    /// which nothing may be there.
    fn put(&self, name: &str, content: Vec<u8>) -> Result<bool, String> {
        let (content, mut conflicts) = (PutPayload::from(content), 0);
        loop {
            let is_unconditional = self.is_unconditional.load(Ordering::Relaxed);
            if self.overwrites.load(Ordering::Relaxed) && self.is_there(name)? {
                return Ok(false);
            }
            match self.upload(name, content.clone(), is_unconditional)? {
                Ok(()) => return Ok(true),
                Err(Error::AlreadyExists { .. }) if self.is_there(name)? => return Ok(false),
                Err(Error::AlreadyExists { .. }) if conflicts < RETRIES_MAX => {
                    conflicts += 1;
                    std::thread::sleep(CONFLICT_PAUSE);
                }
                Err(error) if !is_unconditional && is_not_implemented(&error) => {
                    if self.is_shared.load(Ordering::Relaxed) {
                        return Err(self.needs_uploader());
                    }
                    self.is_unconditional.store(true, Ordering::Relaxed);
                    self.overwrites.store(true, Ordering::Relaxed);
                }
                Err(error) => return Err(self.refused(name, &error)),
            }
        }
    }

    fn upload(
        &self,
        name: &str,
        content: PutPayload,
        is_unconditional: bool,
    ) -> Result<object_store::Result<()>, String> {
        let (store, path) = (self.store.clone(), self.path(name));
        let sending = content.content_length() as u64 / UPLOAD_BYTES_PER_SECOND;
        let limit = SILENCE_MAX + Duration::from_secs(sending);
        let mode = match is_unconditional {
            true => PutMode::Overwrite,
            false => PutMode::Create,
        };
        self.wait(name, async move {
            let put = store.put_opts(&path, content, mode.into());
            within(limit, put).await.map(drop)
        })
    }

    fn needs_uploader(&self) -> String {
        format!(
            "store_overwrites: {BUCKET}{} does not support conditional writes, so two nodes could overwrite each \
             other's archive: set backup.uploader on all nodes to the one node that may write",
            self.bucket
        )
    }
}

impl Objects for Bucket {
    fn place(&self, name: &str) -> String {
        format!("{BUCKET}{}/{}", self.bucket, self.path(name))
    }

    fn names(&self, below: &str) -> Result<Vec<String>, String> {
        let (store, path) = (self.store.clone(), self.path(below));
        let list = async move { within(SILENCE_MAX, store.list_with_delimiter(Some(&path))).await };
        let list = self
            .wait(below, list)?
            .map_err(|error| self.refused(below, &error))?;
        let things = list.objects.iter().map(|object| &object.location);
        let all = things.chain(&list.common_prefixes);
        Ok(all
            .filter_map(|path| path.filename().map(str::to_owned))
            .collect())
    }

    fn names_from(&self, below: &str, first: &str) -> Result<Vec<String>, String> {
        let (store, path) = (self.store.clone(), self.path(below));
        // A store lists what comes behind a name: this one comes before all that begin with it.
        let before = first.strip_suffix("0").unwrap_or(first);
        let before = self.path(&format!("{below}/{before}"));
        let list = async move {
            let mut all = store.list_with_offset(Some(&path), &before);
            let mut names = Vec::new();
            while let Some(object) =
                within(SILENCE_MAX, async { all.next().await.transpose() }).await?
            {
                names.extend(object.location.filename().map(str::to_owned));
            }
            Ok(names)
        };
        self.wait(below, list)?
            .map_err(|error| self.refused(below, &error))
    }

    fn read(&self, name: &str, from: u64, most: usize) -> Result<Option<Part>, String> {
        let (store, path) = (self.store.clone(), self.path(name));
        let read = async move { download::read(&store, &path, from, most).await };
        match self.wait(name, read)? {
            Ok(part) => Ok(Some(part)),
            Err(Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(self.refused(name, &error)),
        }
    }

    fn create(&self, name: &str, content: Vec<u8>) -> Result<bool, String> {
        self.put(name, content)
    }

    fn remove(&self, name: &str) -> Result<(), String> {
        let (store, path) = (self.store.clone(), self.path(name));
        let remove = async move { within(SILENCE_MAX, store.delete(&path)).await };
        match self.wait(name, remove)? {
            Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.refused(name, &error)),
        }
    }

    fn prepare(&self, cluster: &str, is_alone: bool) -> Result<(), String> {
        let name = format!("{cluster}/{PROBE}");
        self.is_shared.store(!is_alone, Ordering::Relaxed);
        let probe = || self.put(&name, b"probe\n".to_vec());
        // The first may be the first of all.
        if !self.overwrites.load(Ordering::Relaxed) && probe()? && probe()? {
            self.overwrites.store(true, Ordering::Relaxed);
        }
        match self.overwrites.load(Ordering::Relaxed) && !is_alone {
            // It is probed again: the store may be upgraded meanwhile.
            true => {
                self.overwrites.store(false, Ordering::Relaxed);
                self.is_unconditional.store(false, Ordering::Relaxed);
                Err(self.needs_uploader())
            }
            false => Ok(()),
        }
    }

    fn is_versioned(&self, name: &str) -> Result<bool, String> {
        let (store, path) = (self.store.clone(), self.path(name));
        let version = async move {
            let found = within(SILENCE_MAX, store.get(&path)).await;
            found.map(|it| it.meta.version)
        };
        match self.wait(name, version)? {
            // S3 gives this id to an object that was written without versioning.
            Ok(version) => Ok(version.is_some_and(|id| id != "null")),
            Err(Error::NotFound { .. }) => Ok(false),
            Err(error) => Err(self.refused(name, &error)),
        }
    }

    fn piece_bytes(&self) -> usize {
        self.piece_bytes
    }
}

impl Drop for Bucket {
    fn drop(&mut self) {
        // Also where waiting for its thread is not allowed.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn builder(
    bucket: &str,
    access: &Access,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<AmazonS3Builder, String> {
    let region = access.region.clone();
    let region =
        region.or_else(|| variable("AWS_REGION").or_else(|| variable("AWS_DEFAULT_REGION")));
    let is_plain = access
        .endpoint
        .as_ref()
        .is_some_and(|url| url.to_ascii_lowercase().starts_with("http://"));
    let options = client(access, is_plain)?;
    let builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_region(region.unwrap_or_else(|| REGION_DEFAULT.to_owned()))
        .with_virtual_hosted_style_request(!access.path_style)
        .with_client_options(options.clone())
        // Not every store can remove several at once.
        .with_disable_bulk_delete(true)
        .with_retry(RetryConfig {
            backoff: BackoffConfig::default(),
            max_retries: RETRIES_MAX,
            retry_timeout: RETRYING_MAX,
        });
    let builder = match &access.endpoint {
        Some(endpoint) => builder.with_endpoint(host(endpoint, bucket, access.path_style)?),
        None => builder,
    };
    let builder = match access.checksum {
        true => builder.with_checksum_algorithm(Checksum::SHA256),
        false => builder,
    };
    let builder = credentials::add(builder, access.credentials.as_deref(), variable)?;
    match builder.get_config_value(&AmazonS3ConfigKey::WebIdentityTokenFile) {
        Some(_) => with_system_cas_for_sts(builder, options),
        None => Ok(builder),
    }
}

/// STS is usually public, also where the store has a CA of its own or no TLS. The store's client trusts no more than before.
fn with_system_cas_for_sts(
    builder: AmazonS3Builder,
    options: ClientOptions,
) -> Result<AmazonS3Builder, String> {
    let options = options.with_no_system_certificates(false);
    let for_sts = builder.clone().with_client_options(options).build();
    let for_sts = for_sts.map_err(|error| error.to_string())?;
    Ok(builder.with_credentials(for_sts.credentials().clone()))
}

fn client(access: &Access, is_plain: bool) -> Result<ClientOptions, String> {
    let options = ClientOptions::new()
        // Its own limit would cover the body of a download, however steadily that arrives.
        .with_timeout_disabled()
        .with_dns_resolver(Arc::new(resolver::Resolver))
        .with_connect_timeout(CONNECT_MAX)
        .with_allow_http(is_plain)
        // A machine may trust nobody, and a client that wants to ask it is not even made then.
        .with_no_system_certificates(is_plain || access.ca.is_some());
    let Some(file) = &access.ca else {
        return Ok(options);
    };
    let own = certificates(file)?;
    Ok(own
        .into_iter()
        .fold(options, ClientOptions::with_root_certificate))
}

fn certificates(file: &std::path::Path) -> Result<Vec<Certificate>, String> {
    let wrong = |why: &dyn std::fmt::Display| format!("{}: {why}", file.display());
    let text = std::fs::read(file).map_err(|error| wrong(&error))?;
    let text = tidegate_access::text::pem(&text);
    let own = Certificate::from_pem_bundle(&text).map_err(|error| wrong(&error))?;
    match own.is_empty() {
        true => Err(wrong(&"contains no certificate")),
        false => Ok(own),
    }
}

/// Gives up on a request, or on the next part of its answer.
async fn within<T>(
    limit: Duration,
    request: impl Future<Output = object_store::Result<T>>,
) -> object_store::Result<T> {
    let late = |_| Error::Generic {
        store: "S3",
        source: format!("timed out after {} s", limit.as_secs()).into(),
    };
    tokio::time::timeout(limit, request).await.map_err(late)?
}

fn is_not_implemented(error: &Error) -> bool {
    let text = told(error);
    NOT_IMPLEMENTED.iter().any(|words| text.contains(words))
}

/// The innermost cause is what the store, or the network, has said.
fn told(error: &Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        let more = inner.to_string();
        if !text.contains(&more) {
            text += &format!(": {more}");
        }
        cause = inner.source();
    }
    if text.contains("CaUsedAsEndEntity") {
        text += &format!(": the store {}", tidegate_access::tls::explain::CA_AS_LEAF);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buckets_are_hosts_or_stand_in_the_path() {
        let at = |path_style| host("https://store.example:9000/", "shop", path_style);
        assert_eq!(at(true).as_deref(), Ok("https://store.example:9000"));
        assert_eq!(at(false).as_deref(), Ok("https://shop.store.example:9000"));
        for wrong in [
            "store.example",
            "ftp://x",
            "https://",
            "https://key:secret@x",
        ] {
            assert!(host(wrong, "shop", true).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_secret_in_the_name_of_a_bucket_is_refused() {
        let refused = check("key:secret@shop/db", &Access::default());
        let why = refused.expect_err("no bucket");
        assert!(why.contains("in a file or in environment variables") && !why.contains("secret"));
    }
}
