//! These functions copy the files of a directory from a node of another shard, and compare their digests.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Component, Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_engine::disk::{create_dir, require_space, sync_dir};
use tidegate_node::blocking::blocking;
use xxhash_rust::xxh3::Xxh3;

use super::Host;
use super::files::names_below;
use crate::model::error::{Result, not_ready, refused};
use crate::peers::messages::Question;
use crate::peers::parcels::{FileCall, Packed, Parcel, Shelf};
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::Call;

/// A piece fits into a message between nodes, in base64.
const PIECE_BYTES: usize = 512 << 10;

impl Host {
    /// Describes the files below `dir`.
    pub(crate) async fn pack(&self, dir: PathBuf) -> Result<Parcel> {
        let own = self
            .own_nodes()
            .into_iter()
            .find(|(node, _)| node == self.parts().node.as_str());
        let (_, url) = own.ok_or_else(|| not_ready("this node is no member"))?;
        let files: Vec<Packed> = blocking(move || {
            let names = names_below(&dir)?;
            names.iter().map(|name| describe(&dir, name)).collect()
        })
        .await?;
        Ok(Parcel {
            cluster: self.cluster_id(),
            url,
            files,
        })
    }

    /// Copies the files into an empty directory, durably.
    pub(crate) async fn fetch_parcel(
        &self,
        shelf: Shelf,
        parcel: &Parcel,
        dir: &Path,
    ) -> Result<()> {
        for packed in &parcel.files {
            let path = within(dir, &packed.name)?;
            let folder = path.with_file_name("");
            let (into, bytes) = (folder.clone(), packed.bytes);
            let mut file = blocking(move || {
                create_dir(&into)?;
                require_space(&into, bytes)?;
                Ok(File::options()
                    .write(true)
                    .create_new(true)
                    .mode(0o600)
                    .open(path)?)
            })
            .await?;
            for offset in (0..bytes).step_by(PIECE_BYTES) {
                let question = Question::Shards(Call::Files(FileCall::Read(
                    shelf,
                    packed.name.clone(),
                    offset,
                )));
                let answer = self.peers().call_in::<String>(
                    parcel.cluster.clone(),
                    &parcel.url,
                    question,
                    6 * WAIT_MAX,
                );
                let text = answer.await.map_err(not_ready)??;
                let piece = STANDARD.decode(text).map_err(not_ready)?;
                file = blocking(move || {
                    file.write_all(&piece)?;
                    Ok(file)
                })
                .await?;
            }
            let (into, name) = (dir.to_owned(), packed.name.clone());
            let copy = blocking(move || {
                file.sync_all()?;
                sync_dir(&folder)?;
                describe(&into, &name)
            })
            .await?;
            if copy != *packed {
                return Err(not_ready(format!(
                    "the copy of {} from {} differs from its original",
                    packed.name, parcel.url
                ))
                .into());
            }
        }
        Ok(())
    }
}

/// Answers [`FileCall::Read`].
pub(crate) async fn read_piece(dir: &Path, name: &str, offset: u64) -> Result<String> {
    let path = within(dir, name)?;
    Ok(blocking(move || {
        let (mut file, mut piece) = (File::open(path)?, Vec::new());
        file.seek(SeekFrom::Start(offset))?;
        file.take(PIECE_BYTES as u64).read_to_end(&mut piece)?;
        Ok(STANDARD.encode(piece))
    })
    .await?)
}

/// Reads a whole file for its length and digest. It blocks.
pub(crate) fn describe(dir: &Path, name: &str) -> tidegate_engine::Result<Packed> {
    let (mut file, mut hasher) = (File::open(dir.join(name))?, Xxh3::new());
    let (mut piece, mut bytes) = (vec![0; PIECE_BYTES], 0);
    while let length @ 1.. = file.read(&mut piece)? {
        hasher.update(&piece[..length]);
        bytes += length as u64;
    }
    Ok(Packed {
        name: name.to_owned(),
        bytes,
        digest: format!("{:032x}", hasher.digest128()),
    })
}

fn within(dir: &Path, name: &str) -> Result<PathBuf> {
    match Path::new(name)
        .components()
        .all(|it| matches!(it, Component::Normal(_)))
    {
        true => Ok(dir.join(name)),
        false => Err(refused(format!("`{name}` is not the name of a file"))),
    }
}
