//! `tidegate db migrate` sends a folder's files to each database. The databases keep all of the state.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Instant;

use clap::Args;
use encoding_rs::Encoding;
use serde_json::{Value, json};

use super::sweep::{PATIENCE, PAUSE, Sweep};
use super::{Via, folder, judge};
use crate::address::Node;
use crate::{Exit, Failure, Output};

/// The arguments of `db migrate`.
#[derive(Args)]
pub struct MigrateArgs {
    /// Folder of .sql files, or one that Drizzle or dbmate has written
    dir: PathBuf,
    #[command(flatten)]
    sweep: Sweep,
    /// SQL dialect of the files
    #[arg(long, default_value = "sqlite", value_parser = ["sqlite", "mysql"])]
    dialect: String,
    /// Encoding of files without a byte order mark. Default: UTF-8
    #[arg(long, value_parser = crate::text::encoding)]
    encoding: Option<&'static Encoding>,
    /// Counts the databases by their last file, and changes nothing; exit code 1 if any is behind
    #[arg(long, conflicts_with = "dry_run")]
    status: bool,
    /// Lists the files that each database lacks, and changes nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    via: Via,
}

pub(super) async fn run(mut args: MigrateArgs, output: Output) -> Result<Exit, Failure> {
    let (files, node) = (folder::read(&args.dir, args.encoding)?, args.via.node()?);
    args.sweep.skips_suspended = true;
    let only_looks = args.status || args.dry_run;
    if only_looks {
        args.sweep.failures_max = 0;
    }
    let visit = async |name: String| {
        let body =
            json!({"name": name, "files": files, "dialect": args.dialect, "dry_run": only_looks});
        send(&node, &body).await
    };
    let report = args.sweep.run(&node, output, &visit).await?;
    let (mut versions, mut pending) = (BTreeMap::<&str, usize>::new(), BTreeMap::new());
    let mut migrated = 0;
    for (name, answer) in &report.done {
        *versions
            .entry(answer["version"].as_str().unwrap_or("(none)"))
            .or_default() += 1;
        migrated += usize::from(answer["applied"][0].is_string());
        if answer["pending"][0].is_string() {
            pending.insert(name, &answer["pending"]);
        }
    }
    let current = report.done.len() - migrated - pending.len();
    if output == Output::Json {
        let all = json!({
            "migrated": migrated, "current": current, "pending": pending, "versions": versions,
            "failed": report.failed, "remaining": report.remaining, "complete": report.is_complete,
            "suspended": report.suspended,
        });
        println!("{all}");
    } else {
        for name in &report.suspended {
            println!("{name} is suspended and was skipped: migrate it after `tidegate db resume`");
        }
        if args.status {
            for (version, count) in &versions {
                println!("{count:>7}  {version}");
            }
        } else {
            for (name, files) in &pending {
                println!("{name} lacks {files}");
            }
        }
        println!(
            "{migrated} migrated, {current} already current, {} behind, {} failed, {} not tried",
            pending.len(),
            report.failed.len(),
            report.remaining
        );
    }
    Ok(match report.exit() {
        Exit::Success if args.status && !pending.is_empty() => Exit::Failure,
        exit => exit,
    })
}

/// Repeats the request while its outcome is open. That is safe, because the node reads the record first.
async fn send(node: &Node, body: &Value) -> Result<Value, Failure> {
    let mut first_failure = None;
    loop {
        let message = match node.order("databases/migrate", body).await {
            Ok((_, answer))
                if answer["retryable"] == true
                    || matches!(
                        answer["code"].as_str(),
                        Some("TIDEGATE_INDETERMINATE" | "STREAM_LOST")
                    ) =>
            {
                answer["message"].as_str().unwrap_or_default().to_owned()
            }
            Ok(answer) => return judge(answer),
            Err(failure) if failure.message.contains("--token-file") => return Err(failure),
            Err(failure) => failure.message,
        };
        if first_failure.is_none() {
            eprintln!(
                "{}: {message} (retrying)",
                body["name"].as_str().unwrap_or_default()
            );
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
