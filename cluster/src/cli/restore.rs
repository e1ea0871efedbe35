//! `tidegate restore`: a database as it was at a position, or in a second.

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_replica::dial;
use tidegate_replica::ids::ClusterId;
use tidegate_replica::settings::Settings;
use tidegate_replica::wire::Asking;
use time::{Date, Month, PrimitiveDateTime, Time, UtcOffset};

use super::history::utc;
use super::store::StoreArgs;
use super::{Exit, Failure, Output, counted};
use crate::backup::folder::{self, Folder};
use crate::backup::found::{BASE, Found};
use crate::backup::plan::{Plan, Target};
use crate::backup::restore::{self, Becomes, Proven};
use crate::backup::site::GLIMPSE;
use crate::config::{Config, ConfigFlags};
use crate::guards::Guards;
use crate::roles::seen::leads;
use crate::unfinished::Unfinished;

/// What to bring back, and where to.
#[derive(Args)]
pub struct RestoreArgs {
    /// Folder of backups, or of one of them; or s3://bucket/prefix
    #[arg(value_name = "WHERE", env = "TIDEGATE_BACKUP_TO")]
    from: String,
    #[command(flatten)]
    store: StoreArgs,
    /// Data directory of the node that is to serve it; must hold no database yet
    #[arg(long, default_value = "./tidegate-data", env = "TIDEGATE_DATA_DIR")]
    data_dir: PathBuf,
    /// Makes a plain SQLite file instead
    #[arg(long, value_name = "FILE", conflicts_with = "config")]
    file: Option<PathBuf>,
    /// Leaves it in its cluster: a replica that follows the primary from the newest state, instead of a cluster of its own
    #[arg(long, conflicts_with_all = ["file", "at"])]
    as_replica: bool,
    /// The last state that is not later: a second such as 2026-12-17T18:00:05Z, or a position; without it the newest
    #[arg(long, value_name = "SECOND|POSITION", value_parser = target)]
    at: Option<Target>,
    /// Ends at the last state before that whose rows can be proven
    #[arg(long)]
    prove: bool,
    /// The cluster's id, where there are backups of several
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
    /// Configuration of the node that is to serve it: gives the data directory, and nothing is restored while one of
    /// its peers leads the original
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Only says what would be restored
    #[arg(long)]
    dry_run: bool,
}

/// Brings it back. Exit code 1 when it does not hold what it should; nothing is restored then. 2 when nothing was read
/// from live rows at the very state that was reached.
pub async fn run(args: RestoreArgs, output: Output) -> Result<Exit, Failure> {
    let config = args.config.as_ref().map(|file| {
        let flags = ConfigFlags {
            file: Some(file.clone()),
            ..ConfigFlags::default()
        };
        flags
            .resolve()
            .map(|(config, _)| config)
            .map_err(Failure::usage)
    });
    let config = config.transpose()?;
    let data_dir = config
        .as_ref()
        .map_or(&args.data_dir, |config| &config.node.data_dir);
    let into = match &args.file {
        Some(file) => Becomes::File(file.clone()),
        None if args.as_replica => Becomes::Replica(data_dir.clone()),
        None => Becomes::Node(data_dir.clone()),
    };
    require_room(&into)?;
    let fills = args.file.is_none() && !args.dry_run;
    let _unfinished = fills.then(|| Unfinished::mark(data_dir));
    let (folder, mut plan) = plan(&args)?;
    if args.prove {
        plan.end_proven();
    }
    if let Some(config) = config.as_ref().filter(|_| !args.as_replica) {
        require_no_original(config, folder.cluster()).await?;
    }
    if args.dry_run {
        tell(&args, &into, (&folder, &plan), None, output);
        return Ok(Exit::Success);
    }
    let proven = restore::run(&folder, &plan, &into).map_err(Failure::failed)?;
    let is_proven = proven.at == plan.reached();
    tell(&args, &into, (&folder, &plan), Some(&proven), output);
    Ok(match is_proven {
        true => Exit::Success,
        false => Exit::Inconclusive,
    })
}

fn require_room(into: &Becomes) -> Result<(), Failure> {
    match into {
        Becomes::Node(dir) | Becomes::Replica(dir) if dir.join(DATABASE_FILE).exists() => {
            Err(Failure::usage(format!(
                "{} holds a database already: restore into an empty directory",
                dir.display()
            )))
        }
        Becomes::File(file) if file.exists() => Err(Failure::usage(format!(
            "{} is there already",
            file.display()
        ))),
        _ => Ok(()),
    }
}

fn plan(args: &RestoreArgs) -> Result<(Folder, Plan), Failure> {
    let (root, name) = folder::single(&args.from).unwrap_or((&args.from, BASE.to_owned()));
    let site = args.store.open(root)?;
    if site
        .read(&name, 0, GLIMPSE)
        .map_err(Failure::usage)?
        .is_some()
    {
        let found = Found::read(&site, &name);
        let found = found.map_err(|trouble| Failure::failed(String::from(trouble)))?;
        let folder = Folder::new(&site, &found.base.cluster);
        return Ok((folder, Plan::of_base(found)));
    }
    let mut all = Folder::all(&site).map_err(Failure::usage)?;
    let is_wanted = |folder: &Folder| {
        args.cluster
            .as_ref()
            .is_none_or(|id| id == folder.cluster())
    };
    all.retain(is_wanted);
    let folder = match (all.len(), all.pop()) {
        (1, Some(folder)) => folder,
        (_, None) => {
            return Err(Failure::usage(format!("{} holds no backup", args.from)));
        }
        (_, Some(last)) => {
            let ids = all.iter().map(Folder::cluster).chain([last.cluster()]);
            return Err(Failure::usage(format!(
                "there are backups of several clusters: choose one with --cluster: {}",
                ids.collect::<Vec<_>>().join(", ")
            )));
        }
    };
    let plan = Plan::new(&folder, args.at.unwrap_or(Target::End)).map_err(Failure::failed)?;
    Ok((folder, plan))
}

/// Two that hold the same data side by side are two truths for whoever asks the wrong one.
async fn require_no_original(config: &Config, origin: &str) -> Result<(), Failure> {
    let guards = Guards::open(config).map_err(Failure::usage)?;
    let settings = Settings {
        connect: guards.peers.map(|tls| tls as _),
        ..Settings::default()
    };
    let origin = ClusterId::parse(origin);
    for (name, url) in &config.cluster.peers {
        let asking = Asking::named(&config.node.id);
        let answer =
            tokio::time::timeout(settings.dial_deadline, dial::ask(url, &asking, &settings)).await;
        let Ok(Ok(peer)) = answer else { continue };
        if peer.cluster == origin && leads(&peer.role, &peer.state) {
            return Err(Failure::failed(format!(
                "{name} at {url} leads the cluster that this is a backup of. To go back with it, stop all of its \
                 nodes first; to look into the backup beside it, restore without --config"
            )));
        }
    }
    Ok(())
}

fn tell(
    args: &RestoreArgs,
    into: &Becomes,
    (folder, plan): (&Folder, &Plan),
    proven: Option<&Proven>,
    output: Output,
) {
    let (reached, base) = (plan.reached(), &plan.base.base);
    let place = match into {
        Becomes::Node(dir) | Becomes::Replica(dir) => dir,
        Becomes::File(file) => file,
    };
    if output == Output::Json {
        let body = json!({
            "cluster": folder.cluster(),
            "position": reached.position,
            "epoch": plan.stages.last().map_or(base.epoch, |stage| stage.link.epoch),
            "committed_ms": reached.committed_ms,
            "next": plan.next,
            "proven": proven.is_some_and(|proven| proven.at == reached),
            "proven_at": proven.map(|proven| proven.at),
            "rows": proven.map(|proven| proven.holds.rows()),
            "place": place,
        });
        println!("{body}");
        return;
    }
    let did = match proven {
        Some(_) => "restored",
        None => "would restore",
    };
    let at = |position: u64, ms| format!("position {position}, committed at {} UTC", utc(ms));
    println!("{did} {}", at(reached.position, reached.committed_ms));
    if let Some(next) = plan.next.filter(|_| args.at.is_some() || args.prove) {
        println!(
            "the next state in the archive is {}",
            at(next.position, next.committed_ms)
        );
    }
    let Some(proven) = proven else { return };
    let held = counted(proven.holds.tables.len(), proven.holds.rows());
    match proven.at == reached {
        true => println!("proven equal to what was live then: {held}"),
        false => println!(
            "complete, but unproven: it was equal to what was live at {} ({held}), and digests of live rows are \
             not there for what came after",
            at(proven.at.position, proven.at.committed_ms)
        ),
    }
    tell_next(into);
}

/// What to do with it.
fn tell_next(into: &Becomes) {
    match into {
        Becomes::Node(dir) => println!("Now: tidegate serve --data-dir {}", dir.display()),
        Becomes::Replica(dir) => println!(
            "Now: tidegate serve --role replica --primary http://PRIMARY:9070 --data-dir {}",
            dir.display()
        ),
        Becomes::File(_) => {}
    }
}

fn target(text: &str) -> Result<Target, String> {
    match text.parse() {
        Ok(position) => Ok(Target::Position(position)),
        Err(_) => second(text).map(Target::Second),
    }
}

/// Seconds since 1970. Without a zone a time would mean another moment on each machine.
fn second(text: &str) -> Result<i64, String> {
    let wrong = || "write a position, or a time with its zone: 2026-12-17T18:00:05Z".to_owned();
    let (date, rest) = text.split_once(['T', ' ']).ok_or_else(wrong)?;
    let zone = rest.find(['Z', '+', '-']).ok_or_else(wrong)?;
    let (time, zone) = rest.split_at(zone);
    let whole = time.split('.').next().unwrap_or_default();
    let [year, month, day] = numbers(date, '-').ok_or_else(wrong)?;
    let [hour, minute, second] = numbers(whole, ':').ok_or_else(wrong)?;
    let small = |number: i32| u8::try_from(number).map_err(|_| wrong());
    let out = |error: &dyn std::fmt::Display| format!("{text}: {error}");
    let month = Month::try_from(small(month)?).map_err(|e| out(&e))?;
    let date = Date::from_calendar_date(year, month, small(day)?).map_err(|e| out(&e))?;
    let time = Time::from_hms(small(hour)?, small(minute)?, small(second)?).map_err(|e| out(&e))?;
    let seconds = match zone.split_at(1) {
        ("Z", "") => 0,
        (sign, shift) => {
            let [hours, minutes] = numbers(shift, ':').ok_or_else(wrong)?;
            let seconds = hours * 3600 + minutes * 60;
            if sign == "-" { -seconds } else { seconds }
        }
    };
    let zone = UtcOffset::from_whole_seconds(seconds).map_err(|e| out(&e))?;
    Ok(PrimitiveDateTime::new(date, time)
        .assume_offset(zone)
        .unix_timestamp())
}

fn numbers<const N: usize>(text: &str, between: char) -> Option<[i32; N]> {
    let parts = text
        .split(between)
        .map(|part| part.parse().ok().filter(|n| *n >= 0));
    let parts: Vec<i32> = parts.collect::<Option<_>>()?;
    parts.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_needs_its_zone_and_a_number_is_a_position() {
        assert_eq!(target("918240"), Ok(Target::Position(918_240)));
        let second = Ok(Target::Second(1_797_530_405));
        for text in [
            "2026-12-17T18:00:05Z",
            "2026-12-17 18:00:05.999Z",
            "2026-12-17T20:00:05+02:00",
            "2026-12-17T12:30:05-05:30",
        ] {
            assert_eq!(target(text), second, "{text}");
        }
        for wrong in [
            "",
            "yesterday",
            "2026-12-17T18:00:05",
            "2026-02-30T00:00:00Z",
            "2026-12-17Z",
            "-5",
        ] {
            assert!(target(wrong).is_err(), "{wrong}");
        }
    }
}
