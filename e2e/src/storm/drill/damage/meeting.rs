//! The ways in which clients, peers, the archive and the operator meet a damaged copy.

use anyhow::{Result, ensure};
use rusqlite::Connection;

use super::choice::Meeting;
use super::{COMMAND_MAX, Case, PERIOD};
use crate::paths::text;
use crate::storm::drill::Drill;
use crate::storm::drill::canaries::{self, Database};
use crate::storm::drill::plan::Offer;
use crate::storm::drill::tenants::LASTING;

/// A change of role interrupts a scrub, and a node that is starting refuses one.
const SCRUB_ATTEMPTS: u32 = 6;

impl Drill {
    /// Each of these may fail, but must not pass a wrong value on.
    pub(super) async fn meet(&mut self, case: &mut Case, meeting: Meeting) -> Result<()> {
        let (node, database) = (case.node.as_str(), case.choice.database);
        let url = self.site.url(node);
        let mut command = match meeting {
            Meeting::Query => return self.query_canary(node, database).await,
            Meeting::Feed => return self.follow_canary(node, database).await,
            Meeting::Sync => return self.sync_canary(node, database).await,
            Meeting::Update => {
                case.updates += self.update_canary(node, database).await;
                return Ok(());
            }
            Meeting::Repair if case.is_primary => vec!["converge", "--repair", "--url", &url],
            // A replica must heal without a repair.
            Meeting::Converge | Meeting::Repair => vec!["converge", "--url", &url],
            Meeting::Switchover => vec!["switchover", "--to", node, "--url", &url],
            Meeting::Compact => vec!["compact", &url],
            Meeting::Base => vec!["backup", "base", &url],
        };
        if database == Database::Named && matches!(meeting, Meeting::Compact | Meeting::Base) {
            command.extend(["--database", LASTING]);
        }
        self.try_command(&command).await;
        match (meeting, database) {
            (Meeting::Base, Database::Named) => self.restore_named_canary().await,
            (Meeting::Base, _) => self.inspect_archive().await,
            _ => Ok(()),
        }
    }

    pub(in crate::storm::drill) async fn restore_named_canary(&mut self) -> Result<()> {
        let (cluster, _) = self.archived_position().await?;
        let (archive, file) = (
            self.site.store.folder().to_owned(),
            self.site.dir.join("canary.db"),
        );
        std::fs::remove_file(&file).ok();
        let state = ["restore", text(&archive)?, "--cluster", &cluster];
        let target = ["--database", LASTING, "--file", text(&file)?];
        let (code, said) = self.command(&[state, target].concat()).await?;
        ensure!(
            matches!(code, 0 | 2),
            "{LASTING} cannot be restored: {said}"
        );
        let rows = canaries::stored(&Connection::open(&file)?)?;
        if !rows.is_empty() {
            self.checker.saw("a restore", &rows);
        }
        Ok(())
    }

    /// The command stands in for the daily scrub. A node that has found damage needs none. The result is false if no
    /// scrub came to its end.
    pub(in crate::storm::drill) async fn scrub(&mut self, node: &str, is_of_all: bool) -> bool {
        let command = ["scrub", "--url", &self.site.url(node), "--all"];
        for attempt in 0..SCRUB_ATTEMPTS {
            tokio::time::sleep(PERIOD * attempt).await;
            if self.newest < Offer::Scrub
                || self.alarm_of(node).is_some()
                || self
                    .try_command(&command[..3 + usize::from(is_of_all)])
                    .await
            {
                return true;
            }
        }
        false
    }

    async fn try_command(&mut self, command: &[&str]) -> bool {
        let ran = self.site.run(command, COMMAND_MAX).await;
        let ran = ran.unwrap_or_else(|it| (-1, it.to_string()));
        self.note_command(command, &ran);
        ran.0 == 0
    }
}
