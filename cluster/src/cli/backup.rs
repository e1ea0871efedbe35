//! `tidegate backup`: a copy now, and what an archive has.

use clap::{Args, Subcommand};
use serde_json::json;

use super::address::{Address, CLIENT_DEFAULT};
use super::store::StoreArgs;
use super::{Exit, Failure, Output, counted};
use crate::backup::base::Base;
use crate::backup::clock::utc;
use crate::backup::copy::told as told_of;
use crate::backup::destination::Destination;
use crate::backup::folder::{BASES, COPIES, Folder};
use crate::backup::found::Writer;
use crate::backup::survey::{Survey, inspect};
use crate::backup::verification;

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
    #[command(flatten)]
    store: StoreArgs,
}

/// What to do with backups that are there.
#[derive(Subcommand)]
enum BackupCommand {
    /// Takes a new base backup for the archive now, and waits for it; works through any ready node
    Base(Address),
    /// Lists the backups of each cluster and the time ranges that can be restored
    List(Looked),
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

/// Backups that are there.
#[derive(Args)]
struct Looked {
    /// Backup destination: a directory, or s3://bucket/prefix
    #[arg(value_name = "DESTINATION", env = "TIDEGATE_BACKUP_TO")]
    at: String,
    #[command(flatten)]
    store: StoreArgs,
}

/// How closely backups are looked at.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd)]
enum Closely {
    /// What each part says of itself.
    Heads,
    /// Every byte.
    Everything,
    /// What comes out of them.
    Rows,
}

/// Makes a backup, or looks at those that are there. Exit code 1 when it could not be made, or something is wrong.
pub async fn backup(args: BackupArgs, output: Output) -> Result<Exit, Failure> {
    match args.command {
        Some(BackupCommand::Base(address)) => order(&address, "base-backup", output).await,
        Some(BackupCommand::List(at)) => look(&at, Closely::Heads, output),
        Some(BackupCommand::Verify { at, deep: false }) => look(&at, Closely::Everything, output),
        Some(BackupCommand::Verify { at, deep: true }) => look(&at, Closely::Rows, output),
        None => match args.to.filter(|to| !to.is_empty()) {
            Some(to) => copy(&args.address, &args.store.open(&to)?, output).await,
            None => order(&args.address, "backup", output).await,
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

async fn copy(address: &Address, to: &Destination, output: Output) -> Result<Exit, Failure> {
    let node = address.node(CLIENT_DEFAULT)?;
    let mut copy = node.stream("/admin/v1/copy").await?;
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
    let base: Base = serde_json::from_slice(&head).map_err(Failure::failed)?;
    let bytes = base.bytes;
    let begun = Writer::start(to, COPIES, base.clone()).map_err(Failure::failed)?;
    let Some(mut writer) = begun else {
        let found = format!(
            "an intact backup of position {} exists there already",
            base.position
        );
        tell(output, &base, None, &found);
        return Ok(Exit::Success);
    };
    let mut arrived = rest.len() as u64;
    writer.append(&rest).map_err(Failure::failed)?;
    while let Some(chunk) = copy.next().await? {
        arrived += chunk.len() as u64;
        writer.append(&chunk).map_err(Failure::failed)?;
    }
    if arrived != bytes {
        return Err(Failure::failed(format!(
            "the backup was interrupted after {arrived} of {bytes} bytes; run it again"
        )));
    }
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

fn look(at: &Looked, closely: Closely, output: Output) -> Result<Exit, Failure> {
    let destination = at.store.open(&at.at)?;
    let temporary = std::env::temp_dir();
    let scratch = (closely >= Closely::Everything).then_some(temporary.as_path());
    let clusters = Folder::find_all(&destination).map_err(Failure::usage)?;
    let surveys = clusters.iter().map(|cluster| inspect(cluster, scratch));
    let surveys: Result<Vec<Survey>, _> = surveys.collect();
    let mut surveys = surveys.map_err(Failure::failed)?;
    if closely == Closely::Rows {
        for (cluster, survey) in clusters.iter().zip(&mut surveys) {
            for base in cluster.list_bases(BASES).map_err(Failure::failed)? {
                survey.problems.extend(
                    verification::verify_base(cluster, base, &temporary)
                        .err()
                        .map(String::from),
                );
            }
            let end = verification::verify_latest(cluster, &temporary).map_err(String::from);
            survey.problems.extend(end.err());
        }
    }
    match output {
        Output::Json => println!("{}", json!(surveys)),
        Output::Text if surveys.is_empty() => println!("{} holds no backup", at.at),
        Output::Text => surveys
            .iter()
            .for_each(|survey| print!("{}", told(survey, closely))),
    }
    Ok(
        match surveys.iter().all(|survey| survey.problems.is_empty()) {
            true => Exit::Success,
            false => Exit::Failure,
        },
    )
}

fn told(survey: &Survey, closely: Closely) -> String {
    let mut text = format!("{} ({})\n", survey.name, survey.cluster);
    for stretch in &survey.stretches {
        text += &format!(
            "  point-in-time recovery from {} UTC to {} UTC, positions {} to {}\n",
            utc(stretch.from.committed_ms),
            utc(stretch.to.committed_ms),
            stretch.from.position,
            stretch.to.position,
        );
    }
    for copy in &survey.copies {
        text += &format!(
            "  on-demand backup of {} UTC, position {}\n",
            utc(copy.committed_ms),
            copy.position
        );
    }
    let (bases, segments) = survey.parts;
    text += &format!(
        "  {bases} base backups, {segments} log segments, {} digests, {:.1} MB uncompressed\n",
        survey.proofs,
        survey.bytes as f64 / 1e6
    );
    for problem in &survey.problems {
        text += &format!("  {problem}\n");
    }
    if survey.problems.is_empty() {
        text += match closely {
            Closely::Heads => "",
            Closely::Everything => "  all objects are present and intact\n",
            Closely::Rows => {
                "  all objects are present and intact, and the restored rows match the live database's digests\n"
            }
        };
    }
    text
}
