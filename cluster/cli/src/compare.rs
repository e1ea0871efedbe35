//! `tidegate compare`: proves that two servers of MySQL's protocol hold the same rows, and warns of what else differs.
//!
//! Each server is read in one snapshot. No step depends on the order of rows, because the two servers may sort text
//! differently. A first reading sums digests into buckets, and a second one names the rows of buckets that differ.

mod buckets;
mod facts;
mod json;
mod layout;
mod report;
mod rights;
mod scan;
mod server;
mod tables;
mod wording;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use tidegate_shell::meter::Meter;

use super::{Exit, Failure, Output};
use buckets::{Buckets, Rows};
use facts::{Facts, Settings};
use layout::{Layout, Object, objects};
use report::{Report, TableReport, Warning};
use scan::Scan;
use server::Server;

const ADDRESSES: &str = "\
An address is mysql://USER@HOST[:PORT]/DATABASE[?ssl-mode=MODE&ssl-ca=FILE]. MODE is disabled, preferred (the default),
required or verify_identity (the default with ssl-ca). A password comes from its file, or from
TIDEGATE_SOURCE_PASSWORD and TIDEGATE_COPY_PASSWORD.

Exit codes: 0 equal; 1 different; 2 something could not be read or judged, such as a body that is worded differently;
3 invalid usage, or no connection.";

/// The two databases, and what to compare of them.
#[derive(Args)]
#[command(after_help = ADDRESSES)]
pub struct CompareArgs {
    /// Address of the original database
    source: String,
    /// Address of its copy
    copy: String,
    /// File with the password for the source
    #[arg(long, value_name = "FILE")]
    source_password_file: Option<PathBuf>,
    /// File with the password for the copy
    #[arg(long, value_name = "FILE")]
    copy_password_file: Option<PathBuf>,
    /// Compares only this table; may be repeated
    #[arg(long = "table", value_name = "NAME")]
    tables: Vec<String>,
    /// Compares only the six digits of a FLOAT that mysqldump writes
    #[arg(long)]
    round_floats: bool,
    /// Settings, definitions and bodies count for the exit code; with --strict=false only rows, keys and names do
    #[arg(
        long,
        default_value_t = true,
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "true",
        action = clap::ArgAction::Set,
        value_name = "BOOL"
    )]
    strict: bool,
}

/// Compares the databases, and prints what differs.
pub async fn run(args: CompareArgs, output: Output) -> Result<Exit, Failure> {
    let source = Server::open("source", &args.source, args.source_password_file.as_deref()).await?;
    let copy = Server::open("copy", &args.copy, args.copy_password_file.as_deref()).await?;
    if source.place == copy.place {
        return Err(Failure::usage(
            "both addresses name the same database; give that of the copy second",
        ));
    }
    let mut pair = Pair {
        source,
        copy,
        round_floats: args.round_floats,
        meter: Meter::new(output),
    };
    let report = Box::pin(pair.compare(&args.tables)).await?;
    drop(pair.meter);
    tokio::join!(pair.source.close(), pair.copy.close());
    report.print(output);
    Ok(match () {
        () if !report.is_equal() => Exit::Failure,
        () if !args.strict || report.warnings.is_empty() => Exit::Success,
        () if report.warnings.iter().all(|it| it.is_doubt) => Exit::Inconclusive,
        () => Exit::Failure,
    })
}

struct Pair {
    source: Server,
    copy: Server,
    round_floats: bool,
    meter: Meter,
}

impl Pair {
    async fn compare(&mut self, chosen: &[String]) -> Result<Report, Failure> {
        let is_one_database = self.source.shares_database(&mut self.copy).await;
        let mut warnings = match chosen {
            [] => self.differing_settings().await,
            _ => Vec::new(),
        };
        tokio::try_join!(self.source.begin(), self.copy.begin())?;
        let (mut ours, mut theirs) =
            tokio::try_join!(objects(&mut self.source), objects(&mut self.copy))?;
        if !chosen.is_empty() {
            ours.retain(|it| it.is_table() && chosen.contains(&it.name));
            theirs.retain(|it| it.is_table() && chosen.contains(&it.name));
        }
        let found = BTreeSet::from_iter(ours.union(&theirs).map(|it| &it.name));
        if let Some(name) = chosen.iter().find(|name| !found.contains(name)) {
            return Err(Failure::usage(format!(
                "neither database has a table named {name}"
            )));
        }
        if found.is_empty() {
            return Err(self.source.failure(
                "neither database shows a table; check their names and the users' rights",
            ));
        }
        let common = Vec::from_iter(ours.intersection(&theirs).filter(|it| it.is_table()));
        let mut tables = Vec::new();
        for (done, table) in common.iter().enumerate() {
            let place = format!("table {} of {}", done + 1, common.len());
            tables.push(self.compare_table(&table.name, &place).await?);
        }
        for object in ours.intersection(&theirs) {
            self.meter
                .show(&format!("Comparing the {} {}", object.kind, object.name));
            let both = tokio::join!(
                facts_of(&mut self.source, object),
                facts_of(&mut self.copy, object)
            );
            warnings.extend(differences(
                &format!("{} {}", object.kind, object.name),
                both,
                Facts::differences,
            ));
        }
        if chosen.is_empty() {
            let both = tokio::join!(
                facts::of_headers(&mut self.source),
                facts::of_headers(&mut self.copy)
            );
            warnings.extend(differences(
                "headers of stored programs",
                both,
                Facts::differences,
            ));
            let unseen = rights::warnings(&mut self.source).await?;
            warnings.extend(unseen.into_iter().map(Warning::doubt));
        }
        if is_one_database {
            let why = "Both addresses lead to one database, so the comparison proves nothing about a move.";
            warnings.push(Warning::doubt(why.to_owned()));
        }
        Ok(Report {
            is_whole: chosen.is_empty(),
            rounds_floats: self.round_floats,
            warnings,
            tables,
            missing: ours.difference(&theirs).cloned().collect(),
            extra: theirs.difference(&ours).cloned().collect(),
        })
    }

    async fn differing_settings(&mut self) -> Vec<Warning> {
        let both = tokio::join!(
            Settings::read(&mut self.source),
            Settings::read(&mut self.copy)
        );
        differences("settings", both, Settings::differences)
    }

    async fn compare_table(&mut self, name: &str, place: &str) -> Result<TableReport, Failure> {
        let (ours, theirs) = tokio::try_join!(
            Layout::read(&mut self.source, name),
            Layout::read(&mut self.copy, name)
        )?;
        let (columns, key) = ours.common_with(&theirs);
        let read = Cell::new(0);
        let scan = |layout, other| Scan::new(layout, other, &columns, self.round_floats, &read);
        let (source, copy) = (scan(&ours, &theirs), scan(&theirs, &ours));
        let all = 2 * ours.rows.max(theirs.rows).unwrap_or_default();

        let (mut our_sums, mut their_sums) = (Buckets::new(key), Buckets::new(key));
        let summing = async {
            tokio::try_join!(
                source.run(&mut self.source, |row| our_sums.add(row)),
                copy.run(&mut self.copy, |row| their_sums.add(row)),
            )
        };
        let (source_rows, copy_rows) = watched(
            &mut self.meter,
            &format!("Reading {place}"),
            &read,
            all,
            summing,
        )
        .await?;

        let suspects = our_sums.suspects(&their_sums, columns.len());
        let (mut our_rows, mut their_rows) = (Rows::new(&suspects), Rows::new(&suspects));
        if !suspects.is_empty() {
            let naming = async {
                tokio::try_join!(
                    source.run(&mut self.source, |row| our_rows.add(row)),
                    copy.run(&mut self.copy, |row| their_rows.add(row)),
                )
            };
            watched(
                &mut self.meter,
                &format!("Finding the differences of {place}"),
                &read,
                source_rows + copy_rows,
                naming,
            )
            .await?;
        }
        let (missing_columns, extra_columns) =
            (ours.columns_beyond(&theirs), theirs.columns_beyond(&ours));
        let differences = our_rows.differences(&their_rows, &columns);
        // A row whose key has changed is both missing and extra.
        let moved = if differences.missing.min(differences.extra) > 0 {
            key
        } else {
            0
        };
        let mut changed = differences
            .rows
            .iter()
            .flat_map(|row| &row.columns)
            .chain(&columns[..moved]);
        Ok(TableReport {
            table: name.to_owned(),
            equal: suspects.is_empty() && missing_columns.is_empty() && extra_columns.is_empty(),
            source_rows,
            copy_rows,
            key: columns[..key].to_vec(),
            missing_columns,
            extra_columns,
            may_be_rounded: !self.round_floats && changed.any(|name| ours.kind_of(name) == "float"),
            differences,
        })
    }
}

async fn facts_of(server: &mut Server, object: &Object) -> Result<Facts, Failure> {
    match object.kind.as_str() {
        "table" => tables::read(server, &object.name).await,
        "view" | "trigger" | "procedure" | "function" => facts::of_program(server, object).await,
        _ => Ok(Facts::default()),
    }
}

/// Returns the warnings about something that was read from both servers. A failed reading is only a warning too.
fn differences<T>(
    what: &str,
    both: (Result<T, Failure>, Result<T, Failure>),
    between: fn(&T, &T) -> Vec<Warning>,
) -> Vec<Warning> {
    match both {
        (Ok(ours), Ok(theirs)) => between(&ours, &theirs),
        (Err(failure), _) | (_, Err(failure)) => {
            let why = format!("The {what} could not be compared: {}.", failure.message);
            vec![Warning::doubt(why)]
        }
    }
}

/// Waits for a reading of about `all` rows, and shows how far it is.
async fn watched<T>(
    meter: &mut Meter,
    step: &str,
    read: &Cell<u64>,
    all: u64,
    work: impl Future<Output = T>,
) -> T {
    let mut work = Box::pin(work);
    read.set(0);
    loop {
        meter.show(&match (read.get() * 100).checked_div(all) {
            Some(percent @ ..=100) => format!("{step}: {percent}%"),
            _ => format!("{step}: {} rows", read.get()),
        });
        if let Ok(done) = tokio::time::timeout(Duration::from_millis(500), &mut work).await {
            return done;
        }
    }
}
