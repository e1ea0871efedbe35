//! Watches moves between shards. The primaries do the work, so nothing here changes anything.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use serde_json::{Value, json};
use tidegate_shell::terminal;

use super::address::Node;
use super::figures::{items, note, word};
use super::{Exit, Failure, Output};

pub(super) const SEE_LIST: &str = "`tidegate db list` shows the progress.";

const PERIOD: Duration = Duration::from_millis(250);
/// Without a terminal, progress is printed this often.
const PRINT_EVERY: Duration = Duration::from_secs(5);
/// The node that is asked may be away so long.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// Shards answer at different moments, so work counts as given up only after so many looks in a row.
const LOOKS_TO_GIVE_UP: usize = 12;

/// What one look has found.
enum Seen {
    Done(Value),
    /// The step, and what holds it up.
    Going(String, Option<String>),
    GivenUp(String),
}

/// Waits until a database is live on a shard.
pub(super) async fn await_move(
    node: &Node,
    name: &str,
    to: &str,
    output: Output,
) -> Result<Value, Failure> {
    let look = async || {
        let list = node
            .get_json(&format!("/admin/v1/databases?name={name}"))
            .await?;
        Ok(of_move(&list, name, to))
    };
    watch(look, &format!("db move {name}"), output).await
}

fn of_move(list: &Value, name: &str, to: &str) -> Seen {
    let rows = items(&list["databases"]);
    let live = || rows.iter().filter(|it| it["state"] == "live");
    if let Some(row) = live().find(|it| it["shard"] == to) {
        let message = format!("database `{name}` is on shard {to}");
        return Seen::Done(json!({"message": message, "database": row}));
    }
    let stays = live().any(|it| it["travel"]["to"] != to);
    match (
        moves(rows).into_iter().next(),
        items(&list["silent_shards"]),
    ) {
        (Some((step, problem)), _) if !stays => Seen::Going(step, problem),
        (_, [silent, ..]) if !stays => Seen::Going(
            format!("{name}: waiting"),
            Some(format!("shard {} does not answer", word(silent))),
        ),
        _ => Seen::GivenUp(format!(
            "`{name}` is no longer moving to shard {to}: the move was cancelled, or the database was dropped or moved on"
        )),
    }
}

/// Waits until a shard has no named database.
pub(super) async fn await_drain(node: &Node, name: &str, output: Output) -> Result<Value, Failure> {
    let primary = node.in_shard(name);
    let look = async || {
        let list = node.get_json("/admin/v1/shards").await?;
        let mut all = items(&list["shards"]).iter();
        let Some(shard) = all.find(|it| it["name"] == name && it["standing"] == "draining") else {
            return Ok(Seen::GivenUp(format!(
                "shard {name} is no longer being drained"
            )));
        };
        let (left, leaving) = (
            &shard["capacity"]["databases"],
            &shard["capacity"]["leaving"],
        );
        Ok(match shard["problem"].as_str() {
            Some(problem) => Seen::Going("waiting".to_owned(), Some(problem.to_owned())),
            None if *leaving != 0 => {
                let own = primary
                    .get_json("/admin/v1/databases?local")
                    .await
                    .unwrap_or_default();
                let shown = moves(items(&own["databases"])).into_iter().next();
                let (step, problem) = shown.unwrap_or(("handing over".to_owned(), None));
                Seen::Going(format!("{leaving} left; {step}"), problem)
            }
            None if *left == 0 => {
                Seen::Done(json!({"message": format!("shard {name} is drained")}))
            }
            None => Seen::GivenUp(format!(
                "shard {name} has databases that are not moving ({left}): run the command again"
            )),
        })
    };
    watch(look, &format!("shard drain {name}"), output).await
}

/// The progress of listed databases: first those that are held up, last those that wait.
pub(super) fn moves(rows: &[Value]) -> Vec<(String, Option<String>)> {
    let mut all: Vec<_> = rows.iter().filter_map(progress).collect();
    all.sort_by_key(|(step, problem)| (problem.is_none(), step.contains(": waiting")));
    all
}

/// The step of a listed database's move, and what holds it up.
fn progress(row: &Value) -> Option<(String, Option<String>)> {
    let (name, progress) = (word(&row["name"]), &row["progress"]);
    let (way, usual) = match row["state"].as_str()? {
        "live" => (format!("to {}", row["travel"]["to"].as_str()?), "waiting"),
        "incoming" => (format!("to {}", word(&row["shard"])), "opening"),
        "moved" if progress.is_object() => (format!("from {}", word(&row["shard"])), "handed over"),
        _ => return None,
    };
    let step = progress["step"]
        .as_str()
        .filter(|it| !it.is_empty())
        .unwrap_or(usual);
    let problem = progress["problem"]
        .as_str()
        .map(|why| format!("{name}: {why}"));
    Some((format!("{name} {way}: {step}"), problem))
}

async fn watch(
    look: impl AsyncFn() -> Result<Seen, Failure>,
    command: &str,
    output: Output,
) -> Result<Value, Failure> {
    let bar = spinner(output);
    let say = |text: &str| {
        if output == Output::Text {
            bar.suspend(|| {
                eprintln!(
                    "{}",
                    terminal::inert(note(text).trim_start(), &std::io::stderr())
                )
            });
        }
    };
    say(&format!(
        "The work goes on if this command is interrupted.\n`tidegate {command} --cancel` ends it."
    ));
    let (mut heard, mut print_at, mut doubts, mut told) = (Instant::now(), Instant::now(), 0, None);
    loop {
        let seen = match look().await.inspect(|_| heard = Instant::now()) {
            Ok(seen) => seen,
            Err(failure) if heard.elapsed() < SILENCE_MAX => Seen::Going(failure.message, None),
            Err(failure) => {
                let message = format!(
                    "{}. The work goes on: run the command again with another node",
                    failure.message
                );
                return Err(Failure {
                    exit: Exit::Inconclusive,
                    message,
                });
            }
        };
        match seen {
            Seen::Done(done) => return Ok(done),
            Seen::GivenUp(why) if doubts == LOOKS_TO_GIVE_UP => return Err(Failure::failed(why)),
            Seen::GivenUp(_) => doubts += 1,
            Seen::Going(step, problem) => {
                if bar.is_hidden() && Instant::now() >= print_at {
                    say(&step);
                    print_at = Instant::now() + PRINT_EVERY;
                }
                if let Some(why) = problem.as_ref().filter(|_| problem != told) {
                    say(&format!("held up: {why}"));
                }
                bar.set_message(step.chars().map(terminal::picture).collect::<String>());
                (doubts, told) = (0, problem);
            }
        }
        tokio::time::sleep(PERIOD).await;
    }
}

/// Shown only on a terminal, until it is dropped.
pub(super) fn spinner(output: Output) -> ProgressBar {
    if output == Output::Json {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{spinner:.green} {elapsed:>3.dim} {wide_msg}");
    let bar = ProgressBar::new_spinner().with_style(style.expect("the template is a constant"));
    bar.enable_steady_tick(PERIOD / 2);
    bar
}
