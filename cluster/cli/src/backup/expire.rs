//! `tidegate backup expire`: removes the backups of clusters that later ones have replaced.

use std::time::Duration;

use clap::{ArgGroup, Args};
use serde_json::json;
use tidegate_databases::archived::Catalogs;
use tidegate_databases::shards::map::FIRST;
use tidegate_engine::Seq;
use tidegate_engine::clock::now_ms;

use super::look::Looked;
use crate::clusters::{self, Dated};
use crate::{Exit, Failure, Output};
use tidegate_backup::folder::{BASES, COPIES, EXAMS, Folder};
use tidegate_backup::{Error, removal};
use tidegate_node::config::units;

/// Which clusters.
#[derive(Args)]
#[command(group(ArgGroup::new("which").required(true)))]
pub(super) struct ExpireArgs {
    /// Id of a cluster whose backups are removed; may be repeated
    #[arg(long, value_name = "ID", group = "which")]
    cluster: Vec<String>,
    /// Removes the backups of every earlier cluster whose last commit and last restore verification are older than this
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
    let place = args.at.store.open_named(&args.at.at)?;
    let mut catalogs = Catalogs::read(&destination, &place).map_err(Failure::failed)?;
    for one in chosen(args, &all, &catalogs)? {
        let copies = one
            .folder
            .list_bases(COPIES)
            .map_err(Failure::failed)?
            .len();
        let kept = if args.on_demand { 0 } else { copies };
        let mut objects = None;
        if !args.dry_run {
            // Its named databases go first: they are found only through it.
            let named = catalogs
                .remove(one.folder.cluster(), args.on_demand)
                .map_err(Failure::failed)?;
            objects = Some(
                named + removal::remove(&one.folder, args.on_demand).map_err(Failure::failed)?,
            );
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

fn chosen<'a>(
    args: &ExpireArgs,
    all: &'a [Dated],
    catalogs: &Catalogs,
) -> Result<Vec<&'a Dated>, Failure> {
    let known = all
        .iter()
        .map(Known::of)
        .collect::<Result<Vec<_>, _>>()
        .map_err(Failure::failed)?;
    // Times and positions of different shards say nothing about each other.
    let shard = |one: &Known| {
        catalogs
            .shard_of(one.dated.folder.cluster())
            .unwrap_or(&FIRST)
    };
    let rivals = |of| known.iter().filter(move |it| shard(it) == of);
    let latest = |one: &Known| rivals(shard(one)).filter_map(|it| it.last_ms).max();
    // A cluster that was started empty by mistake has the latest commit, and not the data.
    let furthest = |one: &Known| rivals(shard(one)).filter_map(|it| it.position).max();
    if let Some(age) = args.older_than {
        let before = now_ms().saturating_sub(i64::try_from(age.as_millis()).unwrap_or(i64::MAX));
        // An idle cluster commits nothing, but goes on verifying its archive.
        let is_old = |one: &&Known| {
            one.last_ms
                .is_some_and(|ms| ms.max(one.verified_ms) < before && Some(ms) < latest(one))
        };
        let earlier = known
            .iter()
            .filter(is_old)
            .filter(|one| one.position < furthest(one))
            .filter(|one| catalogs.serving(one.dated.folder.cluster()).is_none());
        return Ok(earlier.map(|one| one.dated).collect());
    }
    let named = |id: &String| {
        let one = known.iter().find(|one| one.dated.folder.cluster() == id);
        let one = one.ok_or_else(|| {
            Failure::usage(format!("{} holds no backup of cluster {id}", args.at.at))
        })?;
        if let Some(shard) = catalogs.serving(id) {
            return Err(Failure::failed(format!(
                "{id} is shard {shard}, which was neither replaced nor removed: nothing was removed"
            )));
        }
        // If its times are damaged, it may be the latest.
        let is_latest = one.last_ms.is_none_or(|ms| Some(ms) == latest(one));
        match is_latest
            && one.position.is_some()
            && one.position == furthest(one)
            && catalogs.shard_of(id).is_none()
        {
            false => Ok(one.dated),
            true => Err(Failure::failed(format!(
                "{id} has the latest commit and the highest position, so it is no earlier cluster: nothing was removed"
            ))),
        }
    };
    args.cluster.iter().map(named).collect()
}

/// What decides whether a cluster is an earlier one.
struct Known<'a> {
    dated: &'a Dated,
    /// The time of its last commit; `None` if it has no state, or a damaged one.
    last_ms: Option<i64>,
    /// The time of its last restore verification.
    verified_ms: i64,
    /// The highest position that an object is named after, which damage does not hide.
    position: Option<Seq>,
}

impl<'a> Known<'a> {
    /// A destination that fails to answer is an error: a cluster must not look old for that.
    fn of(dated: &'a Dated) -> Result<Self, Error> {
        let folder = &dated.folder;
        let marks = [
            folder.list_segments(Seq::ZERO)?,
            folder.list_bases(BASES)?,
            folder.list_bases(COPIES)?,
        ];
        let last_ms = match dated.last_ms() {
            Err(error) if !error.is_unreadable() => return Err(error),
            last_ms => last_ms.ok().flatten(),
        };
        let verifications = folder.site().names(&folder.below(EXAMS))?;
        Ok(Self {
            verified_ms: verifications
                .iter()
                .filter_map(|name| name.parse().ok())
                .max()
                .unwrap_or(0),
            dated,
            last_ms,
            position: marks.iter().flatten().map(|mark| mark.at).max(),
        })
    }
}
