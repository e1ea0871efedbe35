//! Reads a range of an object, however slowly it arrives: only silence is limited, and a download that breaks off
//! resumes where it stopped.

use object_store::aws::AmazonS3;
use object_store::path::Path;
use object_store::{GetOptions, GetRange, ObjectStore, ObjectStoreExt, Result};
use tokio_stream::StreamExt;

use super::{SILENCE_MAX, told, within};
use crate::destination::Part;

/// How a store refuses to read from behind the end.
const NOT_SATISFIABLE: &str = " 416 ";
/// How the client refuses status 200 for a range, which HTTP allows.
const NOT_PARTIAL: &str = "non-partial response";

/// At most `most` bytes, beginning at `from`.
pub(super) async fn read(store: &AmazonS3, path: &Path, from: u64, most: usize) -> Result<Part> {
    let mut part = Part {
        bytes: Vec::new(),
        total: 0,
    };
    loop {
        let had = part.bytes.len();
        match resume(store, path, (from, most), &mut part).await {
            Err(_) if had < part.bytes.len() && part.bytes.len() < most => {}
            outcome => return outcome.map(|()| part),
        }
    }
}

/// One request for what `part` still lacks.
async fn resume(
    store: &AmazonS3,
    path: &Path,
    (from, most): (u64, usize),
    part: &mut Part,
) -> Result<()> {
    let at = from + part.bytes.len() as u64;
    let options = GetOptions {
        range: Some(GetRange::Bounded(at..from + most as u64)),
        ..GetOptions::default()
    };
    let found = match within(SILENCE_MAX, store.get_opts(path, options)).await {
        Err(error) if told(&error).contains(NOT_SATISFIABLE) => {
            // Something empty begins there.
            let head = within(SILENCE_MAX, store.head(path)).await;
            part.total = head.map_or(u64::MAX, |meta| meta.size);
            return if part.total <= at { Ok(()) } else { Err(error) };
        }
        Err(error) if told(&error).contains(NOT_PARTIAL) => {
            within(SILENCE_MAX, store.get(path)).await?
        }
        found => found?,
    };
    part.total = found.meta.size;
    let mut unwanted = usize::try_from(at - found.range.start).unwrap_or(usize::MAX);
    let mut body = found.into_stream();
    while let Some(chunk) = within(SILENCE_MAX, async { body.next().await.transpose() }).await? {
        let skipped = unwanted.min(chunk.len());
        unwanted -= skipped;
        let (chunk, lacking) = (&chunk[skipped..], most - part.bytes.len());
        part.bytes
            .extend_from_slice(&chunk[..chunk.len().min(lacking)]);
        if chunk.len() > lacking {
            break;
        }
    }
    Ok(())
}
