//! The named databases in a restore of a whole cluster.

use std::path::Path;

use serde_json::{Value, json};
use tidegate_backup::at::{At, described};
use tidegate_backup::plan::Target;
use tidegate_databases::Name;
use tidegate_databases::archived::{Archived, Planned, Provisional};
use tidegate_shell::Failure;

/// All that were live at the target.
pub(super) struct Named {
    archived: Archived,
    planned: Vec<Planned>,
    /// Those that had no backup yet.
    pub missing: Vec<Name>,
}

impl Named {
    pub fn plan(
        archived: Archived,
        at: Option<&At>,
        (epoch, proves): (u64, bool),
        warnings: &mut Vec<String>,
    ) -> Result<Self, Failure> {
        if at.is_some_and(|at| matches!(at.target, Target::Position(_))) {
            return Err(Failure::usage(
                "this cluster has named databases, and a position belongs to one: pass a time, or add --database default or --database NAME",
            ));
        }
        let (mut planned, missing) = archived.plan(at, epoch, warnings).map_err(|error| {
            Failure::failed(format!(
                "{error}. Nothing was restored; --database restores one database at a time"
            ))
        })?;
        if proves {
            for one in &mut planned {
                one.plan.end_proven();
            }
        }
        Ok(Self {
            archived,
            planned,
            missing,
        })
    }

    pub async fn restore(
        &self,
        data_dir: &Path,
        warnings: &mut Vec<String>,
    ) -> Result<Provisional, Failure> {
        let shown = crate::progress::Shown::begin();
        self.archived
            .restore(&self.planned, data_dir, warnings, &shown.progress)
            .await
            .map_err(Failure::failed)
    }

    pub fn add_to(&self, report: &mut Value) {
        let one = |it: &Planned| {
            let reached = it.plan.reached();
            json!({"name": it.row.name, "position": reached.position, "committed_ms": reached.committed_ms})
        };
        report["databases"] = self.planned.iter().map(one).collect();
        report["databases_missing"] = json!(self.missing);
    }

    pub fn print(&self, did: &str) {
        for Planned { row, plan } in &self.planned {
            println!(
                "{did} database `{}` at {}",
                row.name,
                described(plan.reached())
            );
        }
    }
}
