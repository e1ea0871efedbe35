//! `tidegate backup`: a copy now, and the subcommands for backups that are there.

mod base;
mod chosen;
mod expire;
mod look;
mod shards;
mod take_back;

use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tidegate_backup::named;
use tidegate_databases::bodies::DatabaseList;
use tidegate_databases::catalog::{Row, State};
use tidegate_databases::{DEFAULT, Id, Name};
use tidegate_engine::progress::Step;
use tidegate_node::bodies::status::Status;

use super::address::{Address, CLIENT_DEFAULT, Chunks, Node};
use super::interrupt::Interrupt;
use super::progress::{Shown, shown, watched};
use super::store::StoreArgs;
use super::{Exit, Failure, Output, compact, counted, restore, terminal};
use look::{ALL, Closely, Looked, RECENT, look};
use tidegate_backup::base::Base;
use tidegate_backup::copy::told as told_of;
use tidegate_backup::destination::Destination;
use tidegate_backup::folder::COPIES;
use tidegate_backup::found::Writer;
use tidegate_backup::restore::{Becomes, Export};
use tidegate_backup::scratch::Scratch;

/// A command that writes a file says this unless it was told which database to take.
pub(crate) const ONE_DATABASE: &str = "the cluster has named databases, and a file holds only one: pass --database NAME, or --database default";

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
    /// Backs up only this database, with --to or --file. Default: all databases; --file needs it after `db enable`
    #[arg(long, value_name = "NAME", value_parser = super::db::name)]
    database: Option<Name>,
    #[command(flatten)]
    store: StoreArgs,
}

/// What to do with backups that are there.
#[derive(Subcommand)]
enum BackupCommand {
    /// Takes a new base backup for the archive now, and waits for it; works through any ready node
    Base(base::BaseArgs),
    /// Lists the backups of each cluster, the time ranges that can be restored, and the latest schema changes
    List {
        #[command(flatten)]
        at: Looked,
        /// Lists all schema changes, for which it downloads every log segment
        #[arg(long, help_heading = None)]
        all_changes: bool,
        /// Lists the backups of this database, also of dropped ones of its name. Default: `default`
        #[arg(long, value_name = "NAME", value_parser = super::db::name, help_heading = None)]
        database: Option<Name>,
    },
    /// Removes the backups of earlier clusters, which retention never does
    Expire(expire::ExpireArgs),
    /// Ends the alarm archive_ahead after all disks were rolled back or cloned: sets the other history aside, so that a
    /// restore gives this cluster's rows; works through the primary
    TakeBack {
        #[command(flatten)]
        address: Address,
    },
    /// Reads all backups, and reports missing or damaged objects
    Verify {
        #[command(flatten)]
        at: Looked,
        /// Also restores each base backup up to the next one, and compares the result with the live database's
        /// digests
        #[arg(long, help_heading = None)]
        deep: bool,
        /// Verifies only this database. Default: all
        #[arg(long, value_name = "NAME", value_parser = super::db::name, help_heading = None)]
        database: Option<Name>,
    },
}

/// Makes a backup, or looks at those that are there. Exit code 1 when it could not be made, or something is wrong.
pub async fn backup(args: BackupArgs, output: Output) -> Result<Exit, Failure> {
    match args.command {
        Some(BackupCommand::Base(args)) => base::run(&args, output).await,
        Some(BackupCommand::TakeBack { address }) => {
            let report = take_back::run(&address.node(CLIENT_DEFAULT)?, output).await?;
            Ok(finish(Exit::Success, &report, output))
        }
        Some(BackupCommand::Expire(args)) => expire::run(&args, output),
        Some(BackupCommand::List {
            at,
            all_changes,
            database,
        }) => look(
            &at,
            database.as_ref(),
            Closely::Heads,
            Some(if all_changes { ALL } else { RECENT }),
            output,
        ),
        Some(BackupCommand::Verify { at, deep, database }) => look(
            &at,
            database.as_ref(),
            if deep {
                Closely::Rows
            } else {
                Closely::Everything
            },
            None,
            output,
        ),
        None => match (args.to.filter(|to| !to.is_empty()), args.file) {
            (Some(to), Some(_)) if std::env::var("TIDEGATE_BACKUP_TO").as_ref() != Ok(&to) => {
                Err(Failure::usage("use either --to or --file"))
            }
            (_, Some(file)) => {
                let node =
                    exported(args.address.node(CLIENT_DEFAULT)?, args.database.as_ref()).await?;
                export(&node, &file, output).await
            }
            (Some(to), None) => {
                let (node, only) = (args.address.node(CLIENT_DEFAULT)?, args.database.as_ref());
                let copy =
                    async |node: &Node| copy_all(node, only, (&args.store, &to), output).await;
                let report = match only {
                    Some(_) => copy(&shards::owner(node, only).await?).await?,
                    None => shards::each(&node, output, copy).await?,
                };
                Ok(finish(Exit::Success, &report, output))
            }
            (None, None) if args.database.is_some() => {
                Err(Failure::usage("--database needs --to or --file"))
            }
            (None, None) => {
                let put = async |node: &Node| Ok(order(node, "backup", output).await?.1);
                let report = shards::each(&args.address.node(CLIENT_DEFAULT)?, output, put).await?;
                Ok(finish(Exit::Success, &report, output))
            }
        },
    }
}

fn finish(exit: Exit, report: &Value, output: Output) -> Exit {
    if output == Output::Json {
        println!("{report}");
    }
    exit
}

async fn order(node: &Node, what: &str, output: Output) -> Result<(Exit, Value), Failure> {
    let answer = watched(node, None, node.order(what, &json!({}))).await?;
    tell(node, answer, output)
}

/// Prints a node's answer to an order, or turns it into a failure.
fn tell(
    node: &Node,
    (status, told): (u16, Value),
    output: Output,
) -> Result<(Exit, Value), Failure> {
    let message = told["message"].as_str().unwrap_or_default();
    if status != 200 && status != 202 {
        return Err(Failure::failed(format!("{}: {message}", node.base())));
    }
    if output == Output::Text {
        println!("{message}");
    }
    Ok(match status {
        200 => (Exit::Success, told),
        _ => (Exit::Inconclusive, told),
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

async fn download(node: &Node, path: &str) -> Result<Download, Failure> {
    let waiting = Shown::begin();
    let mut copy = node.stream(path).await?;
    drop(waiting);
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
        let shown = Shown::begin();
        shown.progress.begin(Step::Copying, bytes);
        shown.progress.add(arrived);
        append(&self.first)?;
        while let Some(chunk) = self.rest.next().await? {
            arrived += chunk.len() as u64;
            shown.progress.add(chunk.len() as u64);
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

async fn export(node: &Node, file: &Path, output: Output) -> Result<Exit, Failure> {
    Interrupt::listen()?;
    if file.as_os_str() == "-" {
        return export_to_standard_output(node, output).await;
    }
    restore::require_room(&Becomes::File(file.to_owned()))?;
    let report = write_file(node, file, &file.display().to_string(), output).await?;
    println!("{report}");
    Ok(Exit::Success)
}

/// Nothing is written before the whole file is verified.
async fn export_to_standard_output(node: &Node, output: Output) -> Result<Exit, Failure> {
    if std::io::stdout().is_terminal() {
        return Err(Failure::usage(
            "--file - writes a database to standard output: redirect it to a file or a pipe",
        ));
    }
    let scratch = Scratch::temporary().map_err(Failure::failed)?;
    let file = scratch.dir().join("plain.db");
    let report = write_file(node, &file, "standard output", output).await?;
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
    node: &Node,
    file: &Path,
    place: &str,
    output: Output,
) -> Result<String, Failure> {
    let download = download(node, "/admin/v1/copy?unready").await?;
    let (base, warning) = (download.base.clone(), download.warning.clone());
    let mut export = Export::begin(&base, file).map_err(Failure::failed)?;
    download
        .pour(|chunk| export.append(chunk).map_err(Failure::failed))
        .await?;
    let ignored = shown(|it| export.shown_by(it.clone()).finish(&base)).map_err(Failure::failed)?;
    let warnings = Vec::from_iter(warning.as_deref().into_iter().chain(ignored));
    if output == Output::Json {
        let mut report = json!(told_of(&base, Some(place.to_owned())));
        report["warnings"] = json!(warnings);
        return Ok(report.to_string());
    }
    for warning in warnings {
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

/// The live named databases of a node's own shard; `None` if the cluster cannot have any.
async fn live(node: &Node) -> Result<Option<Vec<Row>>, Failure> {
    let (status, text) = node.of_node(node.get("/admin/v1/databases?local").await?)?;
    let list: Value = serde_json::from_str(&text).unwrap_or_default();
    if status == 404 {
        return Ok(None);
    }
    if status != 200 || !list.is_object() {
        return Err(Failure::failed(format!(
            "{}: {}",
            node.base(),
            list["message"].as_str().unwrap_or(&text)
        )));
    }
    let list: DatabaseList = crate::answers::read(&list)?;
    let rows = list.databases.into_iter().map(|it| it.row);
    Ok(list
        .enabled
        .then(|| rows.filter(|row| row.state == State::Live).collect()))
}

/// The node, with the database that goes into a file.
async fn exported(node: Node, only: Option<&Name>) -> Result<Node, Failure> {
    if only.is_none() && matches!(live(&node).await, Ok(Some(_))) {
        return Err(Failure::usage(ONE_DATABASE));
    }
    match only.filter(|name| name.as_str() != DEFAULT) {
        Some(name) => node.in_database(name.as_str()),
        None => shards::owner(node, None).await,
    }
}

/// `default` goes last, so that an interrupted first backup does not look whole.
async fn copy_all(
    node: &Node,
    only: Option<&Name>,
    (store, to): (&StoreArgs, &str),
    output: Output,
) -> Result<Value, Failure> {
    let (root, mut report, mut reports) = (store.open(to)?, json!({}), Vec::new());
    let one = only.filter(|name| name.as_str() != DEFAULT);
    let mut rows = if only == one { live(node).await? } else { None };
    if let Some(name) = one {
        let row = rows.into_iter().flatten().find(|row| row.name == *name);
        let unknown = || {
            Failure::failed(format!(
                "database `{name}` does not exist: see `tidegate db list`"
            ))
        };
        rows = Some(vec![row.ok_or_else(unknown)?]);
    }
    if let Some(rows) = &rows {
        let (place, path) = (store.open_named(to)?, |id: Id| {
            format!("/admin/v1/databases/copy?id={id}")
        });
        for row in rows {
            let (mut told, text) = copy(node, &path(row.id), &place).await?;
            told["name"] = json!(row.name);
            reports.push(told);
            if output == Output::Text {
                println!("database `{}`: {text}", row.name);
            }
        }
        copy(node, &path(Id::CATALOG), &place).await?;
        let status: Status = crate::answers::get(node, "/status").await?;
        let cluster = Id::parse(&status.cluster_id)
            .ok_or_else(|| Failure::failed("unexpected response from the node"))?;
        named::note_cluster(&place, &cluster.to_string()).map_err(Failure::failed)?;
    }
    if one.is_none() {
        let text;
        (report, text) = copy(node, "/admin/v1/copy", &root).await?;
        if output == Output::Text {
            println!("{text}");
        }
    }
    if rows.is_some() {
        report["databases"] = reports.into();
    }
    Ok(report)
}

/// Gives the report for programs, and that for people.
async fn copy(node: &Node, path: &str, to: &Destination) -> Result<(Value, String), Failure> {
    let download = download(node, path).await?;
    let base = download.base.clone();
    let begun = Writer::start(to, COPIES, base.clone()).map_err(Failure::failed)?;
    let Some(mut writer) = begun else {
        let found = format!(
            "an intact backup of position {} exists there already",
            base.position
        );
        return Ok((json!(told_of(&base, None)), found));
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
    Ok((json!(told_of(&found.base, Some(found.dir()))), text))
}
