//! Watches moves between shards. The primaries do the work, so nothing here changes anything.

use std::collections::HashMap;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use serde_json::{Value, json};
use tidegate_databases::Name;
use tidegate_databases::bodies::DatabaseList;
use tidegate_databases::catalog::State;
use tidegate_databases::report::Listed;
use tidegate_databases::shards::PlannedMove;
use tidegate_databases::shards::map::Standing;
use tidegate_engine::progress::Moment;
use tidegate_shell::terminal;

use super::address::Node;
use super::answers::{self, read};
use super::figures::{note, or_dash};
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
    name: &Name,
    to: &Name,
    output: Output,
) -> Result<Value, Failure> {
    let look = async || {
        let list = node
            .get_json(&format!("/admin/v1/databases?name={name}"))
            .await?;
        of_move(&list, name, to)
    };
    watch(look, &format!("db move {name}"), output).await
}

fn of_move(answer: &Value, name: &Name, to: &Name) -> Result<Seen, Failure> {
    let list: DatabaseList = read(answer)?;
    let (rows, is_live) = (&list.databases, |it: &Listed| it.row.state == State::Live);
    if let Some(at) = rows
        .iter()
        .position(|it| is_live(it) && it.shard.as_ref() == Some(to))
    {
        let message = format!("database `{name}` is on shard {to}");
        return Ok(Seen::Done(
            json!({"message": message, "database": answer["databases"][at]}),
        ));
    }
    let stays = rows
        .iter()
        .any(|it| is_live(it) && it.row.travel.to.as_ref() != Some(to));
    Ok(match (moves(rows).into_iter().next(), list.silent()) {
        (Some((step, problem)), _) if !stays => Seen::Going(step, problem),
        (_, [silent, ..]) if !stays => Seen::Going(
            format!("{name}: waiting"),
            Some(format!("shard {silent} does not answer")),
        ),
        _ => Seen::GivenUp(format!(
            "`{name}` is no longer moving to shard {to}: the move was cancelled, or the database was dropped or moved on"
        )),
    })
}

/// Waits until a shard has no named database.
pub(super) async fn await_drain(node: &Node, name: &str, output: Output) -> Result<Value, Failure> {
    let primary = node.in_shard(name);
    let first = OnceLock::new();
    let look = async || {
        let list = answers::shards(node).await?;
        let mut all = list.shards.into_iter();
        let Some(shard) =
            all.find(|it| it.name.as_str() == name && it.standing == Standing::Draining)
        else {
            return Ok(Seen::GivenUp(format!(
                "shard {name} is no longer being drained"
            )));
        };
        let counts = shard
            .capacity
            .filter(|_| shard.problem.is_none())
            .map(|it| (it.databases, it.leaving));
        Ok(match counts {
            None => Seen::Going("waiting".to_owned(), shard.problem),
            Some((_, leaving @ 1..)) => {
                let own = answers::databases(&primary, "?local")
                    .await
                    .unwrap_or_default();
                let shown = moves(&own.databases).into_iter().next();
                let (step, problem) = shown.unwrap_or(("handing over".to_owned(), None));
                let live = own
                    .databases
                    .iter()
                    .filter(|it| it.row.state == State::Live);
                let bytes: u64 = live.map(|it| it.bytes).sum();
                let time = match bytes {
                    0 => String::new(),
                    _ => {
                        let (before, since) = *first.get_or_init(|| (bytes, Instant::now()));
                        time_left(before, bytes, since.elapsed())
                    }
                };
                Seen::Going(format!("{leaving} left{time}; {step}"), problem)
            }
            Some((0, _)) => Seen::Done(json!({"message": format!("shard {name} is drained")})),
            Some((left, _)) => Seen::GivenUp(format!(
                "shard {name} has databases that are not moving ({left}): run the command again"
            )),
        })
    };
    watch(look, &format!("shard drain {name}"), output).await
}

/// Waits until the moves of a plan have ended, and returns a message.
pub(super) async fn await_plan(
    node: &Node,
    plan: &[PlannedMove],
    output: Output,
) -> Result<Value, Failure> {
    let targets: HashMap<_, _> = plan.iter().map(|it| (&it.name, &it.to)).collect();
    let look = async || {
        let mut list = answers::databases(node, "").await?;
        list.databases
            .retain(|it| targets.contains_key(&it.row.name));
        let arrived = list.databases.iter().filter(|it| {
            it.row.state == State::Live && it.shard.as_ref() == targets.get(&it.row.name).copied()
        });
        let left = targets.len().saturating_sub(arrived.count());
        let shown = moves(&list.databases).into_iter().next();
        Ok(match (shown, list.silent()) {
            _ if left == 0 => Seen::Done(json!(format!("databases moved: {}", plan.len()))),
            (Some((step, problem)), _) => Seen::Going(format!("{left} left; {step}"), problem),
            (None, [silent, ..]) => Seen::Going(
                format!("{left} left"),
                Some(format!("shard {silent} does not answer")),
            ),
            (None, []) => Seen::GivenUp(format!(
                "moves were cancelled, or their databases dropped ({left}): run the command again"
            )),
        })
    };
    watch(look, "db move NAME", output).await
}

/// Estimates the rest of a drain from the bytes that the shard had `before`, and has `now`.
fn time_left(before: u64, now: u64, took: Duration) -> String {
    let moment = Moment {
        bytes: before.saturating_sub(now),
        expected: before,
        took,
        ..Moment::default()
    };
    moment.rate().map_or_else(String::new, |(_, left)| {
        format!(", about {} s in all", left.ceil())
    })
}

/// The progress of listed databases: first those that are held up, last those that wait.
pub(super) fn moves(rows: &[Listed]) -> Vec<(String, Option<String>)> {
    let mut all: Vec<_> = rows.iter().filter_map(progress).collect();
    all.sort_by_key(|(step, problem)| (problem.is_none(), step.contains(": waiting")));
    all
}

/// The step of a listed database's move, and what holds it up.
fn progress(listed: &Listed) -> Option<(String, Option<String>)> {
    let (name, progress) = (&listed.row.name, listed.progress.as_ref());
    let shard = or_dash(listed.shard.as_ref());
    let (way, usual) = match listed.row.state {
        State::Live => (format!("to {}", listed.row.travel.to.as_ref()?), "waiting"),
        State::Incoming => (format!("to {shard}"), "opening"),
        State::Moved if progress.is_some() => (format!("from {shard}"), "handed over"),
        _ => return None,
    };
    let step = progress
        .map(|it| it.step.as_str())
        .filter(|it| !it.is_empty())
        .unwrap_or(usual);
    let problem = progress
        .and_then(|it| it.problem.as_ref())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drain_has_a_time_left_once_the_shard_has_shrunk() {
        let took = Duration::from_secs(10);
        assert_eq!(time_left(400, 300, took), ", about 30 s in all");
        assert_eq!(time_left(400, 400, took), "");
        assert_eq!(time_left(400, 500, took), "");
    }
}
