//! `tidegate db migrate` sends a folder's files to each database. The databases keep all of the state.

mod folder;
mod names;
mod squash;
mod summary;

use std::path::PathBuf;
use std::time::Instant;

use clap::Args;
use encoding_rs::Encoding;
use serde_json::{Value, json};
use tidegate_databases::bodies::{Migrated, Migrations};

use tidegate_engine::ErrorCode;

use super::sweep::{PATIENCE, PAUSE, Sweep};
use super::{Via, judge};
use crate::address::Node;
use crate::answers::{get, read};
use crate::{Exit, Failure, Output};
use folder::Folder;
use summary::Summary;

/// The arguments of `db migrate`.
#[derive(Args)]
pub struct MigrateArgs {
    /// Folder of .sql files, or one that is written for dbmate, Drizzle, Prisma or npm's sqlite
    dir: PathBuf,
    #[command(flatten)]
    sweep: Sweep,
    /// SQL dialect of the files
    #[arg(long, default_value = "sqlite", value_parser = ["sqlite", "mysql"])]
    dialect: String,
    /// Tool whose choice of files, order and markers apply. Default: recognised from the folder
    #[arg(long, value_parser = ["plain", "dbmate", "drizzle", "prisma", "npm-sqlite"])]
    format: Option<String>,
    /// Setting with which each file begins. Default: a file is refused if the two settings give different rows
    #[arg(long, value_parser = ["on", "off"])]
    foreign_keys: Option<String>,
    /// Records this file and the earlier ones without running them, and applies the later ones
    #[arg(long, value_name = "FILE")]
    baseline: Option<String>,
    /// Runs the pending files although the history is missing, or does not fit the folder
    #[arg(long)]
    accept_history: bool,
    /// File that runs as it is, although its name or a comment was refused; may be repeated
    #[arg(long, value_name = "FILE")]
    plain_file: Vec<String>,
    /// Encoding of files without a byte order mark. Default: UTF-8
    #[arg(long, value_parser = crate::text::encoding)]
    encoding: Option<&'static Encoding>,
    /// Counts the databases by their last file, and changes nothing; exit code 1 if any is behind
    #[arg(long, conflicts_with = "dry_run")]
    status: bool,
    /// Lists the files that each database lacks and their statements that drop or delete, and changes nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    via: Via,
}

pub(super) async fn run(mut args: MigrateArgs, output: Output) -> Result<Exit, Failure> {
    let (folder, node) = (args.folder()?, args.via.node()?);
    if !folder.passed_over.is_empty() {
        eprintln!("passed over: {}", folder.passed_over.join(", "));
    }
    (args.sweep.skips_suspended, args.sweep.may_repeat) = (true, true);
    if args.status || args.dry_run {
        args.sweep.failures_max = 0;
    }
    if let Some(baseline) = &args.baseline {
        let look = async |name: String| {
            let path = format!("/admin/v1/databases/migrations?name={name}");
            let history: Migrations = get(&node, &path).await?;
            Ok(squash::position(&folder, baseline, history.files))
        };
        squash::check(&args.sweep.run(&node, output, &look).await?)?;
    }
    let visit = async |name: String| args.visit(&node, &folder, &name).await;
    let report = args.sweep.run(&node, output, &visit).await?;
    let summary = Summary::of(&report);
    if output == Output::Json {
        println!("{}", summary.json(&report, &folder));
    } else {
        summary.print(&report, args.status);
    }
    Ok(match report.exit() {
        Exit::Success if args.status && !summary.pending.is_empty() => Exit::Failure,
        exit => exit,
    })
}

impl MigrateArgs {
    /// Reads the folder, and resolves the flags that name its files.
    fn folder(&mut self) -> Result<Folder, Failure> {
        let format = serde_json::from_value(json!(self.format))
            .map_err(|it| Failure::usage(it.to_string()))?;
        let mut folder = Folder::read(&self.dir, self.encoding, format)?;
        for given in &self.plain_file {
            folder.find("--plain-file", given)?.plain = true;
        }
        if let Some(given) = &mut self.baseline {
            *given = folder.find("--baseline", given)?.name.clone();
        }
        Ok(folder)
    }

    async fn visit(&self, node: &Node, folder: &Folder, name: &str) -> Result<Migrated, Failure> {
        let body = json!({
            "name": name,
            "files": folder.files,
            "dialect": self.dialect,
            "dry_run": self.status || self.dry_run,
            "format": folder.format,
            "foreign_keys": self.foreign_keys.as_ref().map(|it| it == "on"),
            "baseline": self.baseline,
            "accept_history": self.accept_history,
        });
        read(&send(node, name, &body).await?)
    }
}

/// Repeats the request while its outcome is open. That is safe, because the node reads the record first.
async fn send(node: &Node, name: &str, body: &Value) -> Result<Value, Failure> {
    let mut first_failure = None;
    loop {
        let message = match node.try_order("databases/migrate", body).await {
            Ok((_, answer))
                if answer["retryable"] == true
                    || matches!(
                        answer["code"].as_str().and_then(ErrorCode::named),
                        Some(ErrorCode::Indeterminate | ErrorCode::StreamLost)
                    ) =>
            {
                answer["message"].as_str().unwrap_or_default().to_owned()
            }
            Ok(answer) => return judge(answer),
            Err(denied) if denied.is_from_node && matches!(denied.status, Some(401 | 403)) => {
                return Err(denied.failure);
            }
            Err(other) => other.failure.message,
        };
        if first_failure.is_none() {
            eprintln!("{name}: {message} (retrying)");
        }
        if first_failure.get_or_insert_with(Instant::now).elapsed() > PATIENCE {
            return Err(Failure {
                exit: Exit::Inconclusive,
                message,
            });
        }
        tokio::time::sleep(PAUSE).await;
    }
}
