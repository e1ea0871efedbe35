//! How far events were delivered, and the file that keeps it.
//!
//! A batch is noted before it is delivered as well as afterwards. If the command is killed in between and a failover
//! discards that batch, the next run must get `reset`, although its last complete position is still valid.

use std::fs::File;
use std::io::ErrorKind;
use std::ops::Not;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::{Deserialize, Serialize};
use tidegate_access::files;
use tidegate_engine::clock;
use tidegate_feed::START;
use tidegate_shell::Failure;

use super::stream::Batch;

/// Sequence numbers are reserved in the position file, this many at a time.
const SEQUENCES_RESERVED: u64 = 1_000;

pub(super) struct Checkpoint {
    state: State,
    /// The number of the last request to a webhook.
    sequence: u64,
    /// The position file, and the lock that keeps a second command away from it.
    file: Option<(PathBuf, File)>,
}

#[derive(Args, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Form {
    /// Include the values of each row, not only its rowid
    #[arg(long)]
    rows: bool,
    /// Include the primary key of each row, also of a deleted one. Requires PRAGMA change_feed_keys = ON
    #[arg(long)]
    #[serde(default, skip_serializing_if = "Not::not")]
    keys: bool,
    /// Include generated columns in each row
    #[arg(long, requires = "rows")]
    #[serde(default, skip_serializing_if = "Not::not")]
    generated: bool,
    /// Send each DECIMAL as a string of its exact digits
    #[arg(long)]
    #[serde(default, skip_serializing_if = "Not::not")]
    decimals: bool,
}

/// The contents of the position file.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct State {
    tables: Option<String>,
    #[serde(flatten)]
    form: Form,
    /// Everything up to here was delivered.
    since: Option<String>,
    /// Events up to here may have been.
    seen: Option<String>,
    /// No request to a webhook had a higher number.
    #[serde(skip_serializing_if = "Option::is_none")]
    sequence: Option<u64>,
}

impl Checkpoint {
    pub(super) fn open(
        path: Option<PathBuf>,
        tables: Option<String>,
        form: Form,
        since: Option<String>,
    ) -> Result<Self, Failure> {
        let state = State {
            tables,
            form,
            since,
            seen: None,
            sequence: None,
        };
        // In microseconds, so that the numbers also rise when the file was removed.
        let now = clock::unsigned(clock::now_ms()) * 1_000;
        let Some(path) = path else {
            return Ok(Self {
                state,
                sequence: now,
                file: None,
            });
        };
        let lock = lock(&path)?;
        let kept = read(&path)?.unwrap_or_else(|| state.clone());
        if (&kept.tables, kept.form) != (&state.tables, state.form) {
            let why = "it was written for other --tables or --rows, --keys, --generated or --decimals. Use the same, or remove the file to begin again";
            return Err(wrong(&path, why));
        }
        Ok(Self {
            sequence: kept.sequence.unwrap_or(0).max(now),
            state: kept,
            file: Some((path, lock)),
        })
    }

    /// The request that continues from here.
    pub(super) fn path(&self) -> String {
        let state = &self.state;
        let mut path = format!("/v1/changes?rows={}", state.form.rows);
        for (name, is_on) in [
            ("keys", state.form.keys),
            ("generated", state.form.generated),
            ("decimals", state.form.decimals),
        ] {
            if is_on {
                path += &format!("&{name}=true");
            }
        }
        for (name, value) in [
            ("tables", &state.tables),
            ("since", &state.since),
            ("seen", &state.seen),
        ] {
            if let Some(value) = value {
                path += &format!("&{name}={}", escaped(value));
            }
        }
        path
    }

    /// Before a batch is delivered.
    pub(super) fn begin(&mut self, batch: &Batch) -> Result<(), Failure> {
        let mut state = self.state.clone();
        if batch.has_reset {
            (state.since, state.seen) = (Some(START.to_owned()), None);
        } else {
            // Without --since the feed begins at its first position, and so must the next run.
            state.since = state.since.or_else(|| batch.first_position.clone());
            state.seen = Some(batch.position.clone());
        }
        self.store(state)
    }

    /// After they were delivered.
    pub(super) fn finish(&mut self, position: &str) -> Result<(), Failure> {
        self.store(State {
            since: Some(position.to_owned()),
            seen: None,
            ..self.state.clone()
        })
    }

    /// A number for a request to a webhook, higher than any before it, also in earlier runs.
    pub(super) fn next_sequence(&mut self) -> Result<u64, Failure> {
        self.sequence += 1;
        if self.state.sequence < Some(self.sequence) {
            self.store(State {
                sequence: Some(self.sequence + SEQUENCES_RESERVED),
                ..self.state.clone()
            })?;
        }
        Ok(self.sequence)
    }

    fn store(&mut self, state: State) -> Result<(), Failure> {
        if let Some((path, _)) = self.file.as_ref().filter(|_| state != self.state) {
            let text = serde_json::to_string(&state).map_err(Failure::failed)? + "\n";
            files::replace(path, &text, 0o644).map_err(|error| {
                Failure::failed(format!("cannot write {}: {error}", path.display()))
            })?;
        }
        self.state = state;
        Ok(())
    }
}

/// The position file itself is replaced at each write, so a file beside it is locked.
fn lock(path: &Path) -> Result<File, Failure> {
    let file = File::create(files::link_target(path).with_added_extension("lock"));
    let file = file.map_err(|error| wrong(path, error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(std::fs::TryLockError::WouldBlock) => {
            Err(wrong(path, "another `tidegate changes` is using it"))
        }
        Err(error) => Err(wrong(path, error)),
    }
}

fn read(path: &Path) -> Result<Option<State>, Failure> {
    let text = match std::fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.map_err(|error| wrong(path, error))?,
    };
    let why =
        "it is not a position file. Name one that does not exist yet, or that this command wrote";
    serde_json::from_str(&text).map_or_else(|_| Err(wrong(path, why)), |state| Ok(Some(state)))
}

fn wrong(path: &Path, why: impl std::fmt::Display) -> Failure {
    Failure::usage(format!("{}: {why}", path.display()))
}

fn escaped(value: &str) -> String {
    let escape = |byte: u8| match byte.is_ascii_alphanumeric() || b"_:,".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    value.bytes().map(escape).collect()
}
