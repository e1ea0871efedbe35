//! `tidegate backup`: a copy now, and the subcommands for backups that are there.

mod expire;
mod look;

use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;

use super::address::{Address, CLIENT_DEFAULT, Chunks};
use super::interrupt::Interrupt;
use super::store::StoreArgs;
use super::{Exit, Failure, Output, compact, counted, restore, terminal};
use crate::backup::base::Base;
use crate::backup::copy::told as told_of;
use crate::backup::destination::Destination;
use crate::backup::folder::COPIES;
use crate::backup::found::Writer;
use crate::backup::restore::{Becomes, Export};
use crate::backup::scratch::Scratch;
use look::{ALL, Closely, Looked, RECENT, look};

/// The first line of a copy is shorter than this: some 100,000 tables.
const HEAD_BYTES_MAX: usize = 16 << 20;

/// What to copy, and where to; or what to look at.
#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BackupArgs {
    #[command(subcommand)]
    command: Option<BackupCommand>,
    #[command(flatten)]
    address: Address,
    /// Backup destination: a directory, or s3://bucket/prefix. Each backup gets its own subdirectory. Default: the
    /// node's own destination (backup.to)
    #[arg(long, value_name = "DESTINATION", env = "TIDEGATE_BACKUP_TO")]
    to: Option<String>,
    /// Writes the database into a plain SQLite file instead, which `tidegate import` accepts; `-` is standard output
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
}

/// What to do with backups that are there.
#[derive(Subcommand)]
enum BackupCommand {
    /// Takes a new base backup for the archive now, and waits for it; works through any ready node
    Base(Address),
    /// Lists the backups of each cluster, the time ranges that can be restored, and the latest schema changes
    List {
        #[command(flatten)]
        at: Looked,
        /// Lists all schema changes, for which it downloads every log segment
        #[arg(long, help_heading = None)]
        all_changes: bool,
    },
    /// Removes the backups of earlier clusters, which retention never does
    Expire(expire::ExpireArgs),
    /// Reads all backups, and reports missing or damaged objects
    Verify {
        #[command(flatten)]
        at: Looked,
        /// Also restores each base backup up to the next one, and compares the result with the live database's
        /// digests
        #[arg(long, help_heading = None)]
        deep: bool,
    },
}

/// Makes a backup, or looks at those that are there. Exit code 1 when it could not be made, or something is wrong.
pub async fn backup(args: BackupArgs, output: Output) -> Result<Exit, Failure> {
    match args.command {
        Some(BackupCommand::Base(address)) => order(&address, "base-backup", output).await,
        Some(BackupCommand::Expire(args)) => expire::run(&args, output),
        Some(BackupCommand::List { at, all_changes }) => look(
            &at,
            Closely::Heads,
            Some(if all_changes { ALL } else { RECENT }),
            output,
        ),
        Some(BackupCommand::Verify { at, deep: false }) => {
            look(&at, Closely::Everything, None, output)
        }
        Some(BackupCommand::Verify { at, deep: true }) => look(&at, Closely::Rows, None, output),
        None => match (args.to.filter(|to| !to.is_empty()), args.file) {
            (Some(to), Some(_)) if std::env::var("TIDEGATE_BACKUP_TO").as_ref() != Ok(&to) => {
                Err(Failure::usage("use either --to or --file"))
            }
            (_, Some(file)) => export(&args.address, &file, output).await,
            (Some(to), None) => copy(&args.address, &args.store.open(&to)?, output).await,
            (None, None) => order(&args.address, "backup", output).await,
        },
    }
}

async fn order(address: &Address, what: &str, output: Output) -> Result<Exit, Failure> {
    let node = address.node(CLIENT_DEFAULT)?;
    let (status, told) = node.order(what, &json!({})).await?;
    let message = told["message"].as_str().unwrap_or_default();
    if status != 200 && status != 202 {
        return Err(Failure::failed(format!("{}: {message}", node.base())));
    }
    match output {
        Output::Text => println!("{message}"),
        Output::Json => println!("{told}"),
    }
    Ok(match status {
        200 => Exit::Success,
        _ => Exit::Inconclusive,
    })
}

/// A node's answer to the request for a backup, behind its first line.
struct Download {
    base: Base,
    /// Of a node that is not ready.
    warning: Option<String>,
    first: Vec<u8>,
    rest: Chunks,
}

async fn download(address: &Address, path: &str) -> Result<Download, Failure> {
    let node = address.node(CLIENT_DEFAULT)?;
    let mut copy = node.stream(path).await?;
    let mut head = Vec::new();
    let rest = loop {
        let Some(chunk) = copy.next().await? else {
            return Err(Failure::failed("the backup stream ended before its header"));
        };
        match chunk.iter().position(|&byte| byte == b'\n') {
            Some(end) => {
                head.extend_from_slice(&chunk[..end]);
                break chunk.slice(end + 1..);
            }
            None if head.len() < HEAD_BYTES_MAX => head.extend_from_slice(&chunk),
            None => return Err(Failure::failed("unexpected response from the node")),
        }
    };
    let told: serde_json::Value = serde_json::from_slice(&head).map_err(Failure::failed)?;
    Ok(Download {
        warning: told["warning"].as_str().map(str::to_owned),
        base: serde_json::from_slice(&head).map_err(Failure::failed)?,
        first: rest.to_vec(),
        rest: copy,
    })
}

impl Download {
    /// Hands on all pages.
    async fn pour(
        mut self,
        mut append: impl FnMut(&[u8]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let (mut arrived, bytes) = (self.first.len() as u64, self.base.bytes);
        append(&self.first)?;
        while let Some(chunk) = self.rest.next().await? {
            arrived += chunk.len() as u64;
            append(&chunk)?;
        }
        match arrived == bytes {
            true => Ok(()),
            false => Err(Failure::failed(format!(
                "the backup was interrupted after {arrived} of {bytes} bytes; run it again"
            ))),
        }
    }
}

async fn export(address: &Address, file: &Path, output: Output) -> Result<Exit, Failure> {
    Interrupt::listen()?;
    if file.as_os_str() == "-" {
        return export_to_standard_output(address, output).await;
    }
    restore::require_room(&Becomes::File(file.to_owned()))?;
    let report = write_file(address, file, &file.display().to_string(), output).await?;
    println!("{report}");
    Ok(Exit::Success)
}

/// Nothing is written before the whole file is verified.
async fn export_to_standard_output(address: &Address, output: Output) -> Result<Exit, Failure> {
    if std::io::stdout().is_terminal() {
        return Err(Failure::usage(
            "--file - writes a database to standard output: redirect it to a file or a pipe",
        ));
    }
    let scratch = Scratch::temporary().map_err(Failure::failed)?;
    let file = scratch.dir().join("plain.db");
    let report = write_file(address, &file, "standard output", output).await?;
    let mut out = std::io::stdout().lock();
    let copied = std::fs::File::open(&file).and_then(|mut file| std::io::copy(&mut file, &mut out));
    copied
        .and_then(|_| out.flush())
        .map_err(|error| Failure::failed(format!("standard output: {error}")))?;
    eprintln!("{report}");
    Ok(Exit::Success)
}

/// Downloads and verifies the database. Gives the report, which calls the file `place`.
async fn write_file(
    address: &Address,
    file: &Path,
    place: &str,
    output: Output,
) -> Result<String, Failure> {
    let download = download(address, "/admin/v1/copy?unready").await?;
    let (base, warning) = (download.base.clone(), download.warning.clone());
    let mut export = Export::begin(&base, file).map_err(Failure::failed)?;
    download
        .pour(|chunk| export.append(chunk).map_err(Failure::failed))
        .await?;
    export.finish(&base).map_err(Failure::failed)?;
    if output == Output::Json {
        let mut report = told_of(&base, Some(place.to_owned()));
        report["warnings"] = json!(warning.as_slice());
        return Ok(report.to_string());
    }
    if let Some(warning) = &warning {
        eprintln!(
            "tidegate: warning: {}",
            terminal::inert(warning, &std::io::stderr())
        );
    }
    Ok(format!(
        "wrote {place} ({}), proven equal to the {} database at position {}: {}",
        compact::size(std::fs::metadata(file).map_err(Failure::failed)?.len()),
        if warning.is_some() { "node's" } else { "live" },
        base.position,
        counted(base.holds.tables.len(), base.holds.rows()),
    ))
}

async fn copy(address: &Address, to: &Destination, output: Output) -> Result<Exit, Failure> {
    let download = download(address, "/admin/v1/copy").await?;
    let base = download.base.clone();
    let begun = Writer::start(to, COPIES, base.clone()).map_err(Failure::failed)?;
    let Some(mut writer) = begun else {
        let found = format!(
            "an intact backup of position {} exists there already",
            base.position
        );
        tell(output, &base, None, &found);
        return Ok(Exit::Success);
    };
    download
        .pour(|chunk| writer.append(chunk).map_err(Failure::failed))
        .await?;
    let found = writer.complete().map_err(Failure::failed)?;
    let text = format!(
        "backed up {}, position {}, into {}",
        counted(found.base.holds.tables.len(), found.base.holds.rows()),
        found.base.position,
        found.dir()
    );
    tell(output, &found.base, Some(found.dir()), &text);
    Ok(Exit::Success)
}

fn tell(output: Output, base: &Base, place: Option<String>, text: &str) {
    match output {
        Output::Text => println!("{text}"),
        Output::Json => println!("{}", told_of(base, place)),
    }
}
