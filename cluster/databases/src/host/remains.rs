//! An erased database may have quarantined and incoming copies outside its own directory.

use std::io::ErrorKind;
use std::path::PathBuf;

use tidegate_engine::Result;
use tidegate_engine::disk::sync_dir;
use tidegate_node::blocking::blocking;

use super::Host;
use super::files::Files;
use crate::model::name::Id;
use crate::model::records::ROWS_MAX;
use crate::peers::messages::{ANSWER_MAX, Question};

impl Host {
    /// Returns whether this node has a directory of any of these databases.
    pub(crate) async fn has_remains(&self, ids: Vec<Id>) -> Result<bool> {
        let files = self.files().clone();
        // The keeper of a mirror deletes it soon after the drop.
        let mirrors = self.parts().config.node.data_dir.join("mirrors");
        blocking(move || {
            for id in &ids {
                let dir = files.dir(*id);
                if dir.try_exists()? || dir.with_extension("staged").try_exists()? {
                    return Ok(true);
                }
            }
            let found = [strays(&files)?, copies_in(&[mirrors])?].concat();
            Ok(found.iter().any(|(id, _)| ids.contains(id)))
        })
        .await
    }

    /// Returns the ids whose erasure no failover takes back. Only a primary with an acknowledged catalog can tell.
    pub(crate) fn acknowledged_erasures(&self, mut ids: Vec<Id>) -> Option<Vec<Id>> {
        let (term, leads) = (self.term(), self.leads());
        let view = self.view();
        ids.retain(|id| view.is_erased(*id));
        (leads && view.term == Some(term.number) && view.is_settled).then_some(ids)
    }

    async fn confirm_erasures(&self, ids: Vec<Id>) -> Option<Vec<Id>> {
        if self.leads() {
            return self.acknowledged_erasures(ids);
        }
        let url = self.primary_url().ok()?;
        self.peers()
            .ask::<Option<Vec<Id>>>(&url, Question::Erased(ids), ANSWER_MAX)
            .await
            .ok()?
    }

    /// Deletes the quarantined and incoming copies of erased databases.
    pub(crate) async fn delete_erased_strays(&self) -> Result<()> {
        if self.view().erasures.is_empty() {
            return Ok(());
        }
        let files = self.files().clone();
        let mut found = blocking(move || strays(&files)).await?;
        found.retain(|(id, _)| self.view().is_erased(*id));
        if found.is_empty() {
            return Ok(());
        }
        let ids = found.iter().take(ROWS_MAX).map(|(id, _)| *id).collect();
        let Some(erased) = self.confirm_erasures(ids).await else {
            tracing::info!(
                "copies of an erased database are kept until the primary confirms the erasure"
            );
            return Ok(());
        };
        found.retain(|(id, _)| erased.contains(id));
        blocking(move || {
            for (_, dir) in found {
                std::fs::remove_dir_all(&dir)?;
                sync_dir(&dir.with_file_name(""))?;
            }
            Ok(())
        })
        .await
    }
}

fn strays(files: &Files) -> Result<Vec<(Id, PathBuf)>> {
    copies_in(&["quarantine", "incoming"].map(|it| files.dir(Id::CATALOG).with_file_name(it)))
}

/// Lists the entries that are named `ID` or `ID-SUFFIX`.
fn copies_in(folders: &[PathBuf]) -> Result<Vec<(Id, PathBuf)>> {
    let mut found = Vec::new();
    for folder in folders {
        let entries = match std::fs::read_dir(folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            entries => entries?,
        };
        for entry in entries {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let id = Id::parse(&name).or_else(|| Id::parse(name.rsplit_once('-')?.0));
            found.extend(id.map(|id| (id, entry.path())));
        }
    }
    Ok(found)
}
