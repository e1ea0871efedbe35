//! `tidegate import`: takes over an existing SQLite file, or says why not.

use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use tidegate_engine::snapshot::adopt::{self, Report};
use tidegate_node::unfinished::Unfinished;

use super::progress::shown;
use super::{Exit, Failure, Output, counted};

/// What to take over, and where to.
#[derive(Args)]
pub struct ImportArgs {
    /// SQLite database file to import; it is not modified
    file: PathBuf,
    /// Data directory to import into; must not contain a database
    #[arg(long, default_value = "./tidegate-data", env = "TIDEGATE_DATA_DIR")]
    data_dir: PathBuf,
    /// Reports what would be imported and any problems, and changes nothing
    #[arg(long)]
    dry_run: bool,
}

impl ImportArgs {
    /// Those of `import --dry-run`.
    pub fn dry_run(file: PathBuf) -> Self {
        Self {
            file,
            data_dir: PathBuf::new(),
            dry_run: true,
        }
    }
}

/// Imports; exit code 1 when something in the file would not replicate.
pub fn run(args: &ImportArgs, output: Output) -> Result<Exit, Failure> {
    let _unfinished = (!args.dry_run).then(|| Unfinished::mark(&args.data_dir));
    let report = shown(|progress| match args.dry_run {
        true => adopt::inspect_shown(&args.file, progress),
        false => adopt::import_shown(&args.file, &args.data_dir, progress),
    });
    let report = report.map_err(|error| {
        let (file, elsewhere) = (args.file.display(), elsewhere(&args.file));
        Failure::failed(format!("{file}: {error}{elsewhere}"))
    })?;
    match output {
        Output::Json => println!("{}", to_json(&report)),
        Output::Text => tell(&report, args),
    }
    Ok(match report.is_acceptable() {
        true => Exit::Success,
        false => Exit::Failure,
    })
}

/// Where files of other kinds are read, as far as their names tell.
fn elsewhere(file: &Path) -> &'static str {
    let extension = file.extension().and_then(|extension| extension.to_str());
    match extension.map(str::to_ascii_lowercase).as_deref() {
        Some("csv" | "tsv" | "tab") => {
            "; to load it into a running node, use `.import` in `tidegate sql`"
        }
        Some("sql") => "; to load it into a running node, use `.read` in `tidegate sql`",
        _ => "",
    }
}

fn tell(report: &Report, args: &ImportArgs) {
    for objection in &report.objections {
        println!(
            "{}: {} [{}]",
            objection.object, objection.message, objection.reason
        );
    }
    for broken in &report.broken_references {
        eprintln!(
            "kept as they are: {} rows of {} refer to rows of {} that do not exist",
            broken.rows, broken.table, broken.parent
        );
    }
    let found = counted(report.tables.len(), report.rows());
    match (report.is_acceptable(), args.dry_run) {
        (false, _) => eprintln!(
            "Not imported: {} problems. {} was not changed.",
            report.objections.len(),
            args.file.display()
        ),
        (true, true) => eprintln!("It can be imported: {found}."),
        (true, false) => eprintln!(
            "Imported {found} into {dir}. Now: tidegate serve --data-dir {dir}",
            dir = args.data_dir.display()
        ),
    }
}

fn to_json(report: &Report) -> serde_json::Value {
    let objections: Vec<_> = report
        .objections
        .iter()
        .map(|o| json!({"object": o.object, "reason": o.reason, "message": o.message}))
        .collect();
    let tables: Vec<_> = report
        .tables
        .iter()
        .map(|table| json!({"name": table.name, "rows": table.rows}))
        .collect();
    json!({
        "acceptable": report.is_acceptable(),
        "bytes": report.bytes,
        "tables": tables,
        "objections": objections,
        "broken_references": report.broken_references.len(),
    })
}
