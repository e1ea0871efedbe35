//! `tidegate backup expire`: removes the backups of clusters that later ones have replaced.

use std::time::Duration;

use clap::{ArgGroup, Args};
use serde_json::json;
use tidegate_engine::clock::now_ms;

use super::look::Looked;
use crate::backup::folder::{COPIES, Folder};
use crate::backup::plan::{Plan, Target};
use crate::backup::removal;
use crate::cli::clusters::{self, Dated};
use crate::cli::{Exit, Failure, Output};
use crate::config::units;

/// Which clusters.
#[derive(Args)]
#[command(group(ArgGroup::new("which").required(true)))]
pub(super) struct ExpireArgs {
    /// Id of a cluster whose backups are removed; may be repeated
    #[arg(long, value_name = "ID", group = "which")]
    cluster: Vec<String>,
    /// Removes the backups of every earlier cluster whose last commit is older than this
    #[arg(long, value_name = "DURATION", group = "which", value_parser = units::duration)]
    older_than: Option<Duration>,
    /// Removes their on-demand backups too
    #[arg(long)]
    on_demand: bool,
    /// Shows what would be removed, and changes nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    at: Looked,
}

/// Exit code 1 when a named cluster must stay, and nothing is removed then.
pub(super) fn run(args: &ExpireArgs, output: Output) -> Result<Exit, Failure> {
    let destination = args.at.store.open(&args.at.at)?;
    let all = clusters::by_time(Folder::find_all(&destination).map_err(Failure::usage)?);
    let mut done = Vec::new();
    for one in chosen(args, &all)? {
        let copies = one
            .folder
            .list_bases(COPIES)
            .map_err(Failure::failed)?
            .len();
        let kept = if args.on_demand { 0 } else { copies };
        let mut objects = None;
        if !args.dry_run {
            objects = Some(removal::remove(&one.folder, args.on_demand).map_err(Failure::failed)?);
        }
        if output == Output::Text {
            let did = if args.dry_run {
                "would remove"
            } else {
                "removed"
            };
            println!("{did} the backups of {}", one.described());
            if kept > 0 {
                println!("  its {kept} on-demand backups stay; --on-demand removes them");
            }
        }
        done.push(
            json!({"cluster": one.folder.cluster(), "objects": objects, "on_demand_kept": kept}),
        );
    }
    match output {
        Output::Json => println!("{}", json!(done)),
        Output::Text if done.is_empty() => println!("no earlier cluster is that old"),
        Output::Text => {}
    }
    Ok(Exit::Success)
}

fn chosen<'a>(args: &ExpireArgs, all: &'a [Dated]) -> Result<Vec<&'a Dated>, Failure> {
    let latest = all.iter().filter_map(Dated::last_ms).max();
    // A cluster that was started empty by mistake has the latest commit, and not the data.
    let position = |one: &Dated| Some(Plan::to(&one.folder, Target::End).ok()?.reached().position);
    let furthest = all
        .iter()
        .filter_map(|one| Some((position(one)?, one.folder.cluster())))
        .max();
    let is_furthest = |one: &Dated| furthest.is_some_and(|(_, id)| id == one.folder.cluster());
    if let Some(age) = args.older_than {
        let before = now_ms().saturating_sub(i64::try_from(age.as_millis()).unwrap_or(i64::MAX));
        let is_old = |one: &&Dated| {
            one.last_ms()
                .is_some_and(|ms| ms < before && Some(ms) < latest)
        };
        return Ok(all
            .iter()
            .filter(is_old)
            .filter(|one| !is_furthest(one))
            .collect());
    }
    let named = |id: &String| {
        let one = all.iter().find(|one| one.folder.cluster() == id);
        let one = one.ok_or_else(|| {
            Failure::usage(format!("{} holds no backup of cluster {id}", args.at.at))
        })?;
        let has_latest = latest.is_some() && one.last_ms() == latest;
        match has_latest && (is_furthest(one) || furthest.is_none()) {
            false => Ok(one),
            true => Err(Failure::failed(format!(
                "{id} has the latest commit and the highest position, so it is no earlier cluster: nothing was removed"
            ))),
        }
    };
    args.cluster.iter().map(named).collect()
}
