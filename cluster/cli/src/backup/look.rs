//! `tidegate backup list` and `verify`: what a destination holds, and whether it is whole.

use clap::Args;
use serde_json::json;
use tidegate_databases::Name;

use super::chosen::Chosen;
use crate::figures::quantity;
use crate::interrupt::Interrupt;
use crate::store::StoreArgs;
use crate::{Exit, Failure, Output, compact, terminal};
use tidegate_backup::clock::utc;
use tidegate_backup::schema_changes::{self, Budget, SchemaChanges};
use tidegate_backup::scratch::Scratch;
use tidegate_backup::survey::{Abandoned, Survey, inspect_all};
use tidegate_backup::verification;

/// What `list` reads for schema changes: about a day of a database that is written all the time, or less if it is large.
pub(super) const RECENT: Budget = Budget {
    changes: 20,
    segments: 10_000,
    bytes: 256 << 20,
};
pub(super) const ALL: Budget = Budget {
    changes: usize::MAX,
    segments: usize::MAX,
    bytes: u64::MAX,
};
/// Characters of a statement in the list.
const STATEMENT_CHARS_MAX: usize = 60;

/// Backups that are there.
#[derive(Args)]
pub(super) struct Looked {
    /// Backup destination: a directory, or s3://bucket/prefix
    #[arg(value_name = "DESTINATION", env = "TIDEGATE_BACKUP_TO")]
    pub at: String,
    #[command(flatten)]
    pub store: StoreArgs,
}

/// How closely backups are looked at.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd)]
pub(super) enum Closely {
    /// What each part says of itself.
    Heads,
    /// Every byte.
    Everything,
    /// What comes out of them.
    Rows,
}

pub(super) fn look(
    at: &Looked,
    database: Option<&Name>,
    closely: Closely,
    budget: Option<Budget>,
    output: Output,
) -> Result<Exit, Failure> {
    let destination = at.store.open(&at.at)?;
    let restored = (closely == Closely::Rows).then(|| {
        Interrupt::listen()?;
        Scratch::temporary().map_err(Failure::failed)
    });
    let restored = restored.transpose()?;
    let temporary =
        (restored.as_ref()).map_or_else(std::env::temp_dir, |scratch| scratch.dir().to_owned());
    let scratch = (closely >= Closely::Everything).then_some(temporary.as_path());
    let named = at.store.open_named(&at.at)?;
    let chosen = Chosen::find(&destination, &named, database, closely > Closely::Heads)?;
    let clusters = &chosen.folders;
    let shown = crate::progress::Shown::begin();
    let watched = clusters.iter().map(|it| it.shown_by(&shown.progress));
    let watched = Vec::from_iter(watched);
    let surveys = watched.iter().map(|cluster| inspect_all(cluster, scratch));
    let surveys: Result<(Vec<Survey>, Vec<_>), _> = surveys.collect();
    let (mut surveys, abandoned) = surveys.map_err(Failure::failed)?;
    if closely == Closely::Rows {
        for (cluster, survey) in watched.iter().zip(&mut surveys) {
            let failed = verification::verify_all(cluster, survey, &temporary);
            let failed = failed.map_err(Failure::failed)?;
            survey.problems.extend(failed.into_iter().map(String::from));
        }
    }
    drop(shown);
    let (mut text, mut listed) = (String::new(), Vec::new());
    for ((cluster, survey), abandoned) in clusters.iter().zip(&surveys).zip(&abandoned) {
        let mut one = json!(survey);
        one["abandoned"] = json!(abandoned);
        if let Some(label) = chosen.labels.get(cluster.cluster()) {
            one["database"] = json!(label);
            text += &format!("database `{label}` of ");
        }
        if let Some(shard) = chosen.catalogs.shard_of(cluster.cluster()) {
            let serves = chosen.catalogs.serving(cluster.cluster()).is_some();
            (one["shard"], one["in_service"]) = (json!(shard), json!(serves));
            text += &format!(
                "shard {shard}{} of ",
                if serves { "" } else { " (not in service)" }
            );
        }
        if let Some(names) = chosen.names.get(cluster.cluster()) {
            one["databases"] = json!(names);
        }
        text += &told(survey, abandoned, closely);
        if let Some(budget) = budget {
            let found =
                schema_changes::read(cluster, budget, &temporary).map_err(Failure::failed)?;
            text += &changes_text(&found);
            one["schema_changes"] = json!(found.changes);
            one["schema_changes_complete"] = json!(!found.is_partial && found.unreadable.is_none());
        }
        listed.push(one);
    }
    for (cluster, names) in &chosen.names {
        text += &format!(
            "named databases of {cluster} (see --database): {}\n",
            Vec::from_iter(names.iter().map(Name::as_str)).join(", ")
        );
    }
    for problem in &chosen.problems {
        eprintln!("tidegate: {problem}");
    }
    text += &earlier_text(&chosen, &surveys);
    match output {
        Output::Json => println!("{}", json!(listed)),
        Output::Text if text.is_empty() => println!("{} holds no backup", at.at),
        Output::Text => print!("{text}"),
    }
    Ok(
        match chosen.problems.is_empty() && surveys.iter().all(|survey| survey.problems.is_empty())
        {
            true => Exit::Success,
            false => Exit::Failure,
        },
    )
}

fn earlier_text(chosen: &Chosen, surveys: &[Survey]) -> String {
    let mut earlier = Vec::from_iter(&surveys[..surveys.len() - chosen.labels.len()]);
    earlier.retain(|it| chosen.catalogs.serving(&it.cluster).is_none());
    earlier.pop_if(|_| chosen.catalogs.shards().next().is_none());
    if earlier.is_empty() {
        return String::new();
    }
    format!(
        "Retention leaves the backups of the {} earlier {} ({} uncompressed); if none runs any more, \
         `tidegate backup expire` removes them\n",
        earlier.len(),
        if earlier.len() == 1 {
            "cluster"
        } else {
            "clusters"
        },
        compact::size(earlier.iter().map(|survey| survey.bytes).sum())
    )
}

fn changes_text(found: &SchemaChanges) -> String {
    let mut text = String::new();
    if !found.changes.is_empty() {
        text += "  schema changes (`restore --at POSITION` gives the state before each):\n";
    }
    let width = found
        .changes
        .last()
        .map_or(0, |last| last.before.to_string().len());
    for change in &found.changes {
        let mut sql = change.sql.split_whitespace().collect::<Vec<_>>().join(" ");
        if let Some((end, _)) = sql.char_indices().nth(STATEMENT_CHARS_MAX) {
            sql.replace_range(end.., "…");
        }
        let sql = terminal::inert(&sql, &std::io::stdout());
        text += &format!(
            "    {} UTC  --at {:<width$}  {sql}\n",
            utc(change.committed_ms),
            change.before
        );
    }
    if found.is_partial {
        text += "  for earlier schema changes, add --all-changes\n";
    }
    if let Some(why) = &found.unreadable {
        text += &format!("  schema changes may be missing: {why}\n");
    }
    text
}

fn told(survey: &Survey, abandoned: &[Abandoned], closely: Closely) -> String {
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
    for Abandoned {
        epoch, from, to, ..
    } in abandoned
    {
        text += &format!(
            "  abandoned by a failover or recovery: {} UTC to {} UTC, positions {} to {}; restore with --at TIME or \
             --epoch {epoch}\n",
            utc(from.committed_ms),
            utc(to.committed_ms),
            from.position,
            to.position,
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
        "  {}, {}, {}, {:.1} MB uncompressed\n",
        quantity(bases, "base backup", "base backups"),
        quantity(segments, "log segment", "log segments"),
        quantity(survey.proofs, "digest", "digests"),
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
