//! The backup destination and schedule, and the checks that need no access to the destination.

use std::path::PathBuf;
use std::time::Duration;

/// Before the name of a bucket.
pub const BUCKET: &str = "s3://";

/// When what is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pace {
    /// Between two links.
    pub every: Duration,
    /// Between two bases, if there were changes.
    pub base_every: Duration,
    /// How far back every second is kept; zero keeps everything.
    pub keep: Duration,
    /// Between two restore verifications; zero disables them.
    pub exam_every: Duration,
}

/// How a place is reached. A folder needs none of it but keys, if it has some.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Access {
    /// Address of a store that is not AWS.
    pub endpoint: Option<String>,
    /// Its region.
    pub region: Option<String>,
    /// The bucket's name stands in the path, and not before the host.
    pub path_style: bool,
    /// A SHA-256 goes with each object.
    pub checksum: bool,
    /// Keys, as AWS's tools write them; or `instance` for those of the machine.
    pub credentials: Option<PathBuf>,
    /// Who signed the store's certificate, instead of those whom this machine trusts.
    pub ca: Option<PathBuf>,
    /// Keys that encrypt everything, in a folder as well.
    pub keys: Option<PathBuf>,
}

/// An error when no place is written like this. Nothing is looked up.
pub fn check(to: &str, access: &Access) -> Result<(), String> {
    match to.strip_prefix(BUCKET) {
        Some(bucket) => check_bucket(bucket, access),
        None if directory(to).contains("://") => Err(format!(
            "`{to}` is neither a directory nor of the form s3://bucket/prefix"
        )),
        None => Ok(()),
    }
}

/// The path that `to` names if it is no bucket: itself, or that of a `file:///path` URL without escapes.
pub fn directory(to: &str) -> &str {
    let path = to.strip_prefix("file://");
    path.filter(|path| path.starts_with('/') && !path.contains('%'))
        .unwrap_or(to)
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Returns a warning if AWS's tools would use another profile.
pub fn ignored_profile(to: &str) -> Option<&'static str> {
    (to.starts_with(BUCKET) && variable("AWS_PROFILE")? != "default").then_some(
        "AWS_PROFILE is ignored: only the [default] profile of backup.credentials_file is read",
    )
}

/// Returns an error if AWS's tools would use another store, while backups would go to AWS.
pub fn diverting_variable(to: &str, access: &Access) -> Option<String> {
    let mut names = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"].into_iter();
    let name = names.find(|it| variable(it).is_some())?;
    (to.starts_with(BUCKET) && access.endpoint.is_none()).then(|| {
        format!(
            "{name} is not read, so requests would go to AWS: set backup.endpoint or TIDEGATE_BACKUP_ENDPOINT, or unset \
             that variable"
        )
    })
}

/// Returns an error when `to` names a local folder, but a bucket seems to be meant.
pub fn doubt(to: &str, access: &Access) -> Option<String> {
    let why = match &access.endpoint {
        _ if to.starts_with(BUCKET) => return None,
        _ if to.to_ascii_lowercase().starts_with("s3:") => "it looks like a bucket URL",
        Some(_) => "backup.endpoint is set",
        None => return None,
    };
    Some(format!(
        "`{to}` is a local directory, although {why}: write s3://bucket/prefix for a bucket, or a path without an \
         endpoint for a directory"
    ))
}

/// An error when no bucket and no store is written like this.
pub fn check_bucket(to: &str, access: &Access) -> Result<(), String> {
    let bucket = to.split('/').next().unwrap_or_default();
    let is_name = |b: u8| b.is_ascii_alphanumeric() || b"-._".contains(&b);
    if bucket.is_empty() || !bucket.bytes().all(is_name) {
        // Not repeated: it may hold a secret.
        return Err(
            "expected s3://bucket/prefix; credentials belong in a file or in environment variables"
                .to_owned(),
        );
    }
    let endpoint = access.endpoint.as_ref();
    endpoint.map_or(Ok(()), |url| host(url, bucket, access.path_style).map(drop))
}

/// Of a store that has its buckets as hosts, the bucket's own.
pub fn host(endpoint: &str, bucket: &str, path_style: bool) -> Result<String, String> {
    let wrong = || "the endpoint is not a URL such as https://host:9000".to_owned();
    let (scheme, host) = endpoint.split_once("://").ok_or_else(wrong)?;
    let is_known = ["http", "https"]
        .iter()
        .any(|known| scheme.eq_ignore_ascii_case(known));
    let host = host.trim_end_matches('/');
    match is_known && !host.is_empty() && !host.contains(['@', '?', '#']) {
        true if path_style => Ok(format!("{scheme}://{host}")),
        true => Ok(format!("{scheme}://{bucket}.{host}")),
        false => Err(wrong()),
    }
}
