//! The primary receives an SQLite file, and makes a database of it.

use std::path::PathBuf;
use std::sync::Arc;

use tidegate_engine::progress::Progress;
use tidegate_engine::snapshot::adopt::{self, Report};
use tidegate_node::blocking::blocking;

use super::Lifecycle;
use super::creation::New;
use super::forks::COPYING;
use crate::model::error::{Result, refused};
use crate::model::name::{Id, Name};
use crate::model::term::Term;
use crate::peers::messages::{Done, done};

/// So many problems of a file are named.
const OBJECTIONS_MAX: usize = 10;

impl Lifecycle {
    pub(crate) async fn adopt(
        &self,
        term: &Term,
        name: Name,
        upload: Id,
        bytes: u64,
    ) -> Result<Done> {
        let (upload, mut what) = (self.uploads.take(upload, bytes)?, String::new());
        let build = |dir: PathBuf, progress: Arc<Progress>| async {
            let (_turn, path) = (COPYING.acquire().await, upload.path().display().to_string());
            let report =
                blocking(move || adopt::import_shown(&upload.path(), &dir, &progress)).await;
            let unusable = |error| {
                refused(format!("the file cannot be imported: {error}").replace(&path, "it"))
            };
            what = judge(&report.map_err(unusable)?)?;
            Ok(())
        };
        let row = self
            .create(
                term,
                New {
                    name,
                    size_limit: None,
                    replaces: None,
                },
                build,
            )
            .await?;
        Ok(done(row, &what))
    }

    /// Adds a piece to a file that is being uploaded.
    pub(crate) async fn append_upload(
        self: &Arc<Self>,
        id: Id,
        offset: u64,
        bytes: Vec<u8>,
    ) -> Result<()> {
        let this = self.clone();
        blocking(move || Ok(this.uploads.append(this.host.files(), id, offset, &bytes))).await?
    }

    pub(crate) fn expire_uploads(&self) {
        self.uploads.expire();
        self.end_loans(None);
    }
}

fn judge(report: &Report) -> Result<String> {
    if !report.is_acceptable() {
        let some = report.objections.iter().take(OBJECTIONS_MAX);
        let some: Vec<_> = some
            .map(|it| format!("{:.200}: {:.500} [{}]", it.object, it.message, it.reason))
            .collect();
        return Err(refused(format!(
            "the file cannot be imported: {}. `tidegate import --dry-run` lists all problems",
            some.join("; ")
        )));
    }
    let warning = match report.broken_references.is_empty() {
        true => "",
        false => {
            "; warning: some rows refer to rows that do not exist: see `PRAGMA foreign_key_check`"
        }
    };
    Ok(format!(
        "was imported: {} tables, {} rows{warning}",
        report.tables.len(),
        report.rows()
    ))
}
