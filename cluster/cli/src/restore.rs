//! `tidegate restore`: a database as it was at a position, or in a second.

mod named;
mod table;

use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_replica::dial;
use tidegate_replica::ids::ClusterId;
use tidegate_replica::settings::Settings;
use tidegate_replica::wire::Asking;

use super::interrupt::Interrupt;
use super::store::StoreArgs;
use super::{Exit, Failure, Output, clusters, counted};
use named::Named;
use tidegate_backup::at::Topic;
use tidegate_backup::at::{At, described};
use tidegate_backup::destination::GLIMPSE;
use tidegate_backup::folder::{self, Folder};
use tidegate_backup::found::{BASE, Found};
use tidegate_backup::gaps;
use tidegate_backup::plan::{Plan, Target};
use tidegate_backup::restore::{self, Becomes, Proven};
use tidegate_backup::scratch::Scratch;
use tidegate_databases::archived::{Archived, Catalogs, resolve};
use tidegate_databases::shards::map::FIRST;
use tidegate_databases::{DEFAULT, Id, Name};
use tidegate_front::guards::Guards;
use tidegate_node::config::{Config, ConfigFlags};
use tidegate_node::seen::leads;
use tidegate_node::unfinished::Unfinished;
use tidegate_shell::sql::transfer::Arrived;

/// What to bring back, and where to.
#[derive(Args)]
pub struct RestoreArgs {
    /// Backup destination, or one backup in it: a directory, or s3://bucket/prefix
    #[arg(value_name = "DESTINATION", env = "TIDEGATE_BACKUP_TO")]
    from: String,
    /// Data directory to restore into; must not contain a database
    #[arg(long, default_value = "./tidegate-data", env = "TIDEGATE_DATA_DIR")]
    data_dir: PathBuf,
    /// Restores into a plain SQLite file instead of a data directory
    #[arg(long, value_name = "FILE", conflicts_with = "config")]
    file: Option<PathBuf>,
    /// Restores the latest state as a replica of the original cluster, instead of as a new cluster
    #[arg(long, conflicts_with_all = ["file", "at"])]
    as_replica: bool,
    /// Restores only this database, which may be `default`. In a data directory it becomes `default`. Default: all
    /// databases, or `default` with --table; --file needs it after `db enable`
    #[arg(long, value_name = "NAME", value_parser = super::db::name, conflicts_with_all = ["as_replica", "config"])]
    database: Option<Name>,
    /// Recovery target: a time such as 2026-12-17T18:00:05Z, '5m ago' or @1797530405, or a position (a bare number).
    /// The last state at or before it is restored. Default: the latest state
    #[arg(long, value_name = "TIME|POSITION", value_parser = At::parse)]
    at: Option<At>,
    /// Ignores what later epochs wrote, to reach the states of this epoch that a failover or recovery has abandoned
    #[arg(long, value_name = "N", conflicts_with = "as_replica")]
    epoch: Option<u64>,
    /// Stops at the last state, at or before the target, that the archive has digests to verify
    #[arg(long)]
    prove: bool,
    /// Id of the cluster to restore, if the destination holds backups of several and --at does not decide
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
    /// Shard to restore, if the destination holds backups of shards. --database finds its shard by itself
    #[arg(long, value_name = "NAME", value_parser = super::db::name, conflicts_with_all = ["cluster", "database", "file", "table"])]
    shard: Option<Name>,
    /// Configuration file of the node to restore. Supplies the data directory; the restore is refused while one of
    /// its peers is the primary of the original cluster
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Shows what would be restored, and changes nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    tables: table::TableArgs,
    // Last, because its heading in the help applies to all that follows.
    #[command(flatten)]
    store: StoreArgs,
}

impl RestoreArgs {
    fn named(&self) -> Option<&Name> {
        self.database
            .as_ref()
            .filter(|name| name.as_str() != DEFAULT)
    }
}

/// Brings it back. Exit code 1 when it does not hold what it should; nothing is restored then. 2 when nothing was read
/// from live rows at the very state that was reached, or when that state may not be the requested one.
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
    let transfer = args.tables.transfer(args.named()).await?;
    let interrupt = (transfer.is_some() || args.file.is_some()).then(Interrupt::listen);
    let interrupt = interrupt.transpose()?;
    let scratch = transfer.as_ref().map(|_| Scratch::temporary());
    let scratch = scratch.transpose().map_err(Failure::failed)?;
    let data_dir = match (&scratch, &config) {
        (Some(scratch), _) => &scratch.dir().to_owned(),
        (None, Some(config)) => &config.node.data_dir,
        (None, None) => &args.data_dir,
    };
    let into = target(&args, data_dir)?;
    require_room(&into)?;
    let fills = args.file.is_none() && !args.dry_run && transfer.is_none();
    let _unfinished = fills.then(|| Unfinished::mark(data_dir));
    let mut warnings = Vec::new();
    let (folder, mut plan) = plan(&args, &mut warnings)?;
    let reaches_target = check(&args, &folder, &mut plan, &mut warnings)?;
    let is_whole = args.database.is_none() && transfer.is_none();
    if is_whole && args.file.is_some() && has_catalog(&args, folder.cluster()) {
        return Err(Failure::usage(crate::backup::ONE_DATABASE));
    }
    let named = match into {
        Becomes::Node(_) if is_whole => plan_all(&args, folder.cluster(), &mut warnings)?,
        _ => None,
    };
    if let Some(config) = config.as_ref().filter(|_| !args.as_replica) {
        require_no_original(config, folder.cluster()).await?;
    }
    if args.dry_run {
        tell(
            &args,
            &into,
            (&folder, &plan, named.as_ref()),
            (None, &warnings),
            transfer.as_ref().map(|_| &[][..]),
            output,
        );
        return Ok(Exit::Success);
    }
    let restored = match &named {
        Some(named) => Some(named.restore(data_dir, &mut warnings).await?),
        None => None,
    };
    let (proven, has_databases) = crate::progress::shown(|it| {
        restore::with_detours(&folder.shown_by(it), &plan, &into, &mut warnings)
    })
    .map_err(Failure::failed)?;
    let mut is_proven =
        proven.at == plan.reached() && named.as_ref().is_none_or(|it| it.missing.is_empty());
    if let Some(restored) = restored {
        is_proven &= restored.is_proven;
        restored.keep().map_err(Failure::failed)?;
    } else if is_whole && (has_databases || has_catalog(&args, folder.cluster())) {
        is_proven &= matches!(into, Becomes::Replica(_));
        warnings.push(omission(&into).to_owned());
    }
    let mut tables = None;
    if let Some((transfer, interrupt)) = transfer.as_ref().zip(interrupt) {
        let arrived = tables.insert(table::run(transfer, data_dir, &interrupt).await?);
        warnings.extend(arrived.iter().flat_map(table::warnings));
    }
    tell(
        &args,
        &into,
        (&folder, &plan, named.as_ref()),
        (Some(&proven), &warnings),
        tables.as_deref(),
        output,
    );
    Ok(match is_proven && reaches_target && !proven.is_doubted {
        true => Exit::Success,
        false => Exit::Inconclusive,
    })
}

fn target(args: &RestoreArgs, data_dir: &Path) -> Result<Becomes, Failure> {
    let into = match &args.file {
        Some(file) if file.as_os_str() == "-" => {
            return Err(Failure::usage(
                "restore cannot write to standard output: pass a file name, such as ./- for a file named -",
            ));
        }
        Some(file) => Becomes::File(file.clone()),
        None if args.as_replica => Becomes::Replica(data_dir.to_owned()),
        None => Becomes::Node(data_dir.to_owned()),
    };
    Ok(into)
}

/// Holds a plan against `--at` and `--prove`. Returns false if it may end before the target.
fn check(
    args: &RestoreArgs,
    folder: &Folder,
    plan: &mut Plan,
    warnings: &mut Vec<String>,
) -> Result<bool, Failure> {
    let unreadable = plan.unreadable().iter();
    warnings.extend(unreadable.map(|why| format!("a backup was skipped: {why}")));
    let mut doubts = Vec::new();
    if let Some(at) = &args.at {
        at.require_no_time(plan).map_err(Failure::usage)?;
        for (topic, text) in at.warnings_by_topic(plan) {
            match topic {
                Topic::TimeZone => warnings.push(text),
                Topic::EndOfArchive | Topic::Other => doubts.push(text),
            }
        }
        if args.named().is_some() {
            doubts.extend(gaps::warning(folder, plan, at.target).map_err(Failure::failed)?);
        }
    }
    if args.prove {
        plan.end_proven();
    }
    let is_certain = doubts.is_empty();
    warnings.append(&mut doubts);
    Ok(is_certain)
}

/// The catalog that `--at` and `--epoch` ask for.
fn catalog(args: &RestoreArgs, cluster: &str) -> Result<Option<Archived>, Failure> {
    Archived::read(&args.store.open_named(&args.from)?, cluster)
        .map_err(Failure::failed)?
        .map(|it| it.rewind(args.at.as_ref(), args.epoch))
        .transpose()
        .map_err(Failure::failed)
}

/// `None` if the destination has no catalog of this cluster.
fn plan_all(
    args: &RestoreArgs,
    cluster: &str,
    warnings: &mut Vec<String>,
) -> Result<Option<Named>, Failure> {
    let archived = catalog(args, cluster)?;
    let how = (args.epoch.unwrap_or(u64::MAX), args.prove);
    archived
        .map(|it| Named::plan(it, args.at.as_ref(), how, warnings))
        .transpose()
}

/// The archive of the database that had this name at the target.
fn folder_of(
    args: &RestoreArgs,
    name: &Name,
    warnings: &mut Vec<String>,
) -> Result<Folder, Failure> {
    let (root, named) = (
        args.store.open(&args.from)?,
        args.store.open_named(&args.from)?,
    );
    let all = tidegate_backup::named::clusters(&root, &named).map_err(Failure::usage)?;
    let archived = catalog(args, cluster(args, all, warnings)?.cluster())?;
    let found =
        archived.and_then(|it| Some(it.folder(resolve(it.rows.iter(), name, args.at.as_ref())?)));
    let when = if args.at.is_some() {
        " at that time or position"
    } else {
        ""
    };
    found.ok_or_else(|| {
        Failure::failed(format!(
            "{} holds no database named `{name}`{when}: see `tidegate backup list`",
            args.from
        ))
    })
}

/// A base backup from before `db enable` does not tell that by itself.
fn has_catalog(args: &RestoreArgs, cluster: &str) -> bool {
    let root = folder::single(&args.from).map_or(args.from.as_str(), |(root, _)| root);
    let id = Id::CATALOG.cluster_id(cluster).to_string();
    args.store
        .open_named(root)
        .is_ok_and(|place| Folder::new(&place, &id).is_unfinished() == Ok(false))
}

/// For a restore of only the `default` of a cluster with named databases.
fn omission(into: &Becomes) -> &'static str {
    match into {
        Becomes::Node(_) => {
            "the named databases are NOT restored: their catalog is not here. Pass the whole destination"
        }
        Becomes::Replica(_) => {
            "only `default` is restored: the replica copies the named databases from its primary"
        }
        Becomes::File(_) => {
            "the file holds only `default`: --database NAME restores a named database"
        }
    }
}

/// SQLite would apply the journal that another database of this name has left to the restored file.
fn require_no_journal(file: &Path) -> Result<(), Failure> {
    for suffix in ["-wal", "-journal"] {
        let mut journal = file.as_os_str().to_owned();
        journal.push(suffix);
        if std::fs::metadata(&journal).is_ok_and(|found| found.len() > 0) {
            return Err(Failure::usage(format!(
                "{} is left over from another database, and SQLite would apply it to the restored one: move it \
                 away, or choose another name",
                Path::new(&journal).display()
            )));
        }
    }
    Ok(())
}

/// Fails if the target is taken.
pub(super) fn require_room(into: &Becomes) -> Result<(), Failure> {
    match into {
        Becomes::Node(dir) | Becomes::Replica(dir) if dir.join(DATABASE_FILE).exists() => {
            Err(Failure::usage(format!(
                "{} holds a database already: restore into an empty directory",
                dir.display()
            )))
        }
        Becomes::File(file) if file.exists() => {
            Err(Failure::usage(format!("{} already exists", file.display())))
        }
        Becomes::File(file) => require_no_journal(file),
        _ => Ok(()),
    }
}

fn plan(args: &RestoreArgs, warnings: &mut Vec<String>) -> Result<(Folder, Plan), Failure> {
    let target = args.at.as_ref().map_or(Target::End, |at| at.target);
    let within = |folder| {
        let plan = Plan::within(&folder, target, args.epoch.unwrap_or(u64::MAX));
        Ok((folder, plan.map_err(Failure::failed)?))
    };
    if let Some(name) = args.named() {
        return within(folder_of(args, name, warnings)?);
    }
    let (root, name) = folder::single(&args.from).unwrap_or((&args.from, BASE.to_owned()));
    let destination = args.store.open(root)?;
    let single = destination
        .read(&name, 0, GLIMPSE)
        .map_err(Failure::usage)?;
    if single.is_some() {
        let found = Found::open(&destination, &name).map_err(Failure::failed)?;
        let folder = cluster(
            args,
            vec![Folder::new(&destination, &found.base.cluster)],
            warnings,
        )?;
        let plan = Plan::of_base(found);
        if args
            .epoch
            .is_some_and(|epoch| epoch < plan.end().epoch.get())
        {
            let why = format!(
                "this backup is of epoch {}, later than --epoch: pass the whole archive",
                plan.end().epoch
            );
            return Err(Failure::failed(why));
        }
        if let Some(at) = &args.at {
            at.require_not_before(plan.reached())
                .map_err(Failure::failed)?;
        }
        return Ok((folder, plan));
    }
    let mut all = Folder::find_all(&destination).map_err(Failure::usage)?;
    // The only cluster there may be a later shard, whose `default` is empty.
    if all.len() == 1 && args.cluster.is_none() && args.shard.is_none() {
        choose_shard(args, &mut all, warnings)?;
    }
    within(cluster(args, all, warnings)?)
}

/// Leaves only one of the clusters that are or were shards.
fn choose_shard(
    args: &RestoreArgs,
    all: &mut Vec<Folder>,
    warnings: &mut Vec<String>,
) -> Result<(), Failure> {
    let Some(first) = all.first() else {
        return Ok(());
    };
    let catalogs = Catalogs::read(first.site(), &args.store.open_named(&args.from)?)
        .map_err(Failure::failed)?;
    let (at, names) = (
        args.at.as_ref(),
        Vec::from_iter(catalogs.shards().map(|it| it.name.as_str())),
    );
    let is_whole = args.database.is_none() && args.file.is_none() && !args.tables.is_asked();
    let chosen = match (&args.shard, args.named()) {
        (Some(shard), _) => catalogs.cluster_of(shard, at),
        (_, Some(name)) => catalogs
            .owner(name, at)
            .map_err(Failure::failed)?
            .or(catalogs.cluster_of(&FIRST, at)),
        _ if is_whole && names.len() > 1 => {
            return Err(Failure::usage(format!(
                "there are backups of several shards: choose one with --shard: {}",
                names.join(", ")
            )));
        }

        _ => catalogs.cluster_of(&FIRST, at),
    };
    if let Some(shard) = args
        .shard
        .as_ref()
        .filter(|it| catalogs.cluster_of(it, None) != chosen)
    {
        warnings.push(format!("shard {shard} was replaced after that time: databases that have moved to it since are NOT restored, and need --database"));
    }
    all.retain(|it| {
        chosen == Some(it.cluster())
            || args.shard.is_none() && catalogs.shard_of(it.cluster()).is_none()
    });
    match all.is_empty() {
        true => Err(Failure::usage(format!(
            "{} holds no backup of shard {}: see `tidegate backup list`",
            args.from,
            args.shard.as_ref().unwrap_or(&FIRST)
        ))),
        false => Ok(()),
    }
}

/// The one of these that `--cluster`, `--shard` and `--at` leave.
fn cluster(
    args: &RestoreArgs,
    mut all: Vec<Folder>,
    warnings: &mut Vec<String>,
) -> Result<Folder, Failure> {
    let of_position = args
        .at
        .as_ref()
        .and_then(At::cluster)
        .filter(|_| args.named().is_none());
    let named: Vec<&str> = args
        .cluster
        .as_deref()
        .into_iter()
        .chain(of_position)
        .collect();
    if args.shard.is_some() || named.is_empty() && all.len() > 1 {
        choose_shard(args, &mut all, warnings)?;
    }
    let is_named = |id: &str, whole: &str| {
        id.starts_with(crate::status::short_id(whole)) && whole.starts_with(id)
    };
    all.retain(|folder| named.iter().all(|id| is_named(id, folder.cluster())));
    let why = match (all.len(), named.is_empty()) {
        (1, _) => return Ok(all.swap_remove(0)),
        (0, true) => format!("{} holds no backup", args.from),
        (0, false) => format!(
            "{} holds no backup of cluster {}",
            args.from,
            named.join(" and ")
        ),
        _ => {
            let all = clusters::by_time(all);
            if let Some(Target::Second(second)) = args.at.as_ref().map(|at| at.target)
                && let Some(live) = clusters::live_at(&all, second)
            {
                warnings.push(format!(
                    "there are backups of several clusters, and only those of {} cover the requested time; --cluster chooses another",
                    live.described()
                ));
                return Ok(live.folder.clone());
            }
            let all: Vec<String> = all.iter().map(clusters::Dated::described).collect();
            format!(
                "there are backups of several clusters: choose one with --cluster: {}",
                all.join(", ")
            )
        }
    };
    Err(Failure::usage(why))
}

/// Two that hold the same data side by side are two truths for a client that asks the wrong one.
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
                "{name} at {url} is the primary of the cluster that this backup comes from. To roll that cluster \
                 back, stop all of its nodes first; to inspect the backup separately, restore without --config"
            )));
        }
    }
    Ok(())
}

fn tell(
    args: &RestoreArgs,
    into: &Becomes,
    (folder, plan, named): (&Folder, &Plan, Option<&Named>),
    (proven, warnings): (Option<&Proven>, &[String]),
    tables: Option<&[Arrived]>,
    output: Output,
) {
    let reached = plan.reached();
    let place = match into {
        Becomes::Node(dir) | Becomes::Replica(dir) => dir,
        Becomes::File(file) => file,
    };
    if output == Output::Json {
        let mut body = json!({
            "cluster": folder.cluster(),
            "position": reached.position,
            "epoch": plan.end().epoch.get(),
            "committed_ms": reached.committed_ms,
            "next": plan.next,
            "proven": proven.is_some_and(|proven| proven.at == reached),
            "proven_at": proven.map(|proven| proven.at),
            "rows": proven.map(|proven| proven.holds.rows()),
            "place": tables.is_none().then_some(place),
            "tables": tables,
            "warnings": warnings,
        });
        if let Some(named) = named {
            named.add_to(&mut body);
        }
        println!("{body}");
        return;
    }
    let did = match proven {
        Some(_) => "restored",
        None => "would restore",
    };
    if let Some(named) = named {
        named.print(did);
    }
    println!("{did} {}", described(reached));
    for warning in warnings {
        eprintln!("tidegate: warning: {warning}");
    }
    if let Some(next) = plan.next.filter(|_| args.at.is_some() || args.prove) {
        println!("the next state in the archive is {}", described(next));
    }
    let Some(proven) = proven else { return };
    let held = counted(proven.holds.tables.len(), proven.holds.rows());
    match proven.at == reached {
        true => println!("proven equal to the live database at that position: {held}"),
        false => println!(
            "complete, but unproven: equal to the live database at {} ({held}); the archive has no digests for \
             later changes",
            described(proven.at)
        ),
    }
    match tables {
        Some(tables) => {
            for arrived in tables {
                println!("{}", table::describe(arrived));
            }
            if proven.at != reached {
                println!(
                    "the restore is committed and need not be repeated; exit code 2 only means that this state has no digests"
                );
            }
        }
        None => tell_next(into),
    }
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
