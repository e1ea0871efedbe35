//! `tidegate sql`: a shell on a terminal, a runner of statements otherwise.

pub mod backfill;
mod client;
mod columns;
mod comparison;
mod completion;
mod csv;
mod dependents;
mod dot;
mod dump;
mod dump_search;
mod format;
mod header;
mod import;
mod interactive;
mod literals;
mod place;
mod separator;
mod sheet;
mod split;
mod spreadsheet;
pub mod sqlite_dump;
pub mod transfer;
mod values;

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use clap::Args;
use encoding_rs::Encoding;

use super::address::CLIENT_DEFAULT;
use super::database::DatabaseAddress;
use super::{Exit, Failure, Output, text, write_out};
use client::{Answer, Call, Client, Refusal};
use format::Mode;
use split::Item;
use tidegate_engine::ErrorCode;

/// Statements of a script that are sent in one request. Their answers wait for each other.
const STATEMENTS_MAX: usize = 200;
/// Bytes of them.
const STATEMENTS_BYTES_MAX: usize = 1 << 20;
/// Scripts that read each other.
const SCRIPTS_MAX: usize = 16;
/// Bytes printed before the shell listens for Ctrl-C.
const PRINTED_BYTES: usize = 64 << 10;

/// Statements that change rows.
const CHANGES: [&str; 4] = ["INSERT", "REPLACE", "UPDATE", "DELETE"];

/// Where, what and in which form.
#[derive(Args)]
pub struct SqlArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// Runs these statements and exits
    #[arg(short, long, value_name = "SQL")]
    command: Option<String>,
    /// Output format for rows; `--output json` implies json
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Character encoding of standard input, such as `windows-1252`; not needed for UTF-8 or with a byte order mark
    #[arg(long, value_parser = text::encoding, value_name = "NAME")]
    encoding: Option<&'static Encoding>,
}

/// What the shell remembers.
pub struct Shell {
    client: Client,
    mode: Mode,
    /// The table that `.mode insert` names.
    insert_into: String,
    timing: bool,
    /// Scripts that are being read.
    scripts: usize,
}

/// What to do after a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    Continue,
    Quit,
}

/// Runs the shell. Exit code 1 when a statement failed; a script stops there.
pub async fn run(args: SqlArgs, output: Output) -> Result<Exit, Failure> {
    let terminal = std::io::stdin().is_terminal();
    let mode = args.mode.unwrap_or(match output {
        Output::Json => Mode::Json,
        Output::Text => Mode::Table,
    });
    let mut shell = Shell {
        client: Client::new(args.address.node(CLIENT_DEFAULT)?),
        mode,
        insert_into: "table".to_owned(),
        timing: terminal && args.command.is_none(),
        scripts: 0,
    };
    let outcome = match args.command {
        // A file's text in the place of a command brings its byte order mark along.
        Some(text) => shell
            .script(text.trim_start_matches('\u{feff}'), "")
            .await
            .map(drop),
        None if terminal => interactive::run(&mut shell).await,
        None => {
            let text = text::read_shell_script("-", args.encoding, "line ")?;
            shell.script(&text, "line ").await.map(drop)
        }
    };
    shell.client.close().await;
    outcome.map(|()| Exit::Success)
}

impl Shell {
    /// Runs statements and dot commands from a text, to the first failure. `name` stands before
    /// the line's number in what is said of a failure; without it neither does.
    async fn script(&mut self, text: &str, name: &str) -> Result<Next, Failure> {
        if self.scripts == SCRIPTS_MAX {
            let message =
                format!("{SCRIPTS_MAX} scripts are open: do they include each other with .read?");
            return Err(Failure::usage(message));
        }
        if tidegate_engine::snapshot::inert::is_runnable_quarantine(text) {
            return Err(Failure::failed(
                "nothing was run: this is a quarantine file, whose row ids may belong to newer rows. Copy the rows \
                 that you need from it into statements of your own",
            ));
        }
        let items = understood(text, name)?;
        self.scripts += 1;
        let outcome = match sqlite_dump::is_dump(&items) {
            true => self.dump_items(&items, name).await,
            false => self.items(&items, name).await,
        };
        self.scripts -= 1;
        outcome
    }

    /// Loads a dump, whose definitions keep the meaning that they had in their database.
    async fn dump_items(&mut self, items: &[Item<'_>], name: &str) -> Result<Next, Failure> {
        let (beginning, rest) = items.split_at(2);
        self.items(beginning, name).await?;
        keep_strings(&mut self.client).await?;
        self.items(rest, name).await
    }

    async fn items(&mut self, items: &[Item<'_>], name: &str) -> Result<Next, Failure> {
        let mut rest = items;
        while let Some(first) = rest.first() {
            let count = if first.text.starts_with('.') {
                if Box::pin(self.dot(first.text)).await? == Next::Quit {
                    return Ok(Next::Quit);
                }
                1
            } else {
                let count = if self.timing { 1 } else { together(rest) };
                self.statements(&rest[..count], name).await?;
                count
            };
            rest = &rest[count..];
        }
        Ok(Next::Continue)
    }

    /// Runs statements in one request and shows what came of them.
    async fn statements(&mut self, items: &[Item<'_>], name: &str) -> Result<(), Failure> {
        let calls: Vec<Call> = items.iter().map(|item| Call::from(item.text)).collect();
        let started = Instant::now();
        let answers = self.client.execute_all(&calls).await;
        let took = started.elapsed();
        for (answer, item) in answers.answers.iter().zip(items) {
            self.show(answer, item.text, took).await?;
        }
        let Some(refusal) = answers.failure else {
            return Ok(());
        };
        let failed = items.get(answers.answers.len()).unwrap_or(&items[0]);
        Err(match refusal {
            Refusal::Sql { code, message } => {
                let place = place::find(&message, failed.text);
                let line = failed.line + place.as_ref().map_or(0, |place| place.line - 1);
                let (message, shown) = match &place {
                    Some(place) => (place.message, format!("\n{}", place.shown)),
                    None => (message.as_str(), String::new()),
                };
                let place = at(name, line);
                let help = match split::has_no_break_space(failed.text) {
                    true => "; it contains a no-break space, which is not whitespace in SQL",
                    false => "",
                };
                Failure::failed(format!("{place}{message} [{code}]{help}{shown}"))
            }
            refusal => failure(refusal),
        })
    }

    async fn show(&self, answer: &Answer, sql: &str, took: Duration) -> Result<(), Failure> {
        print(&format::rows(answer, self.mode, &self.insert_into)).await?;
        if self.timing {
            let what = match answer.rows.len() {
                1 => "1 row".to_owned(),
                rows if !answer.columns.is_empty() => format!("{rows} rows"),
                _ if begins_with(sql, &CHANGES) => format!("{} changed", answer.changes),
                _ => "done".to_owned(),
            };
            eprintln!("{what}, {:.1} ms", took.as_secs_f64() * 1e3);
        }
        Ok(())
    }

    /// Runs a statement of the shell's own.
    async fn ask(&mut self, sql: &str) -> Result<Answer, Failure> {
        ask(&mut self.client, sql).await
    }
}

/// The items of a script without what only SQLite needs; an error if there is something else that a
/// node cannot take.
fn understood<'a>(text: &'a str, name: &str) -> Result<Vec<Item<'a>>, Failure> {
    let mut items = split::items(text);
    let virtual_tables = items.iter().filter_map(|item| {
        let table = sqlite_dump::virtual_table(item.text)?;
        Some((item.line, table))
    });
    let (lines, tables): (Vec<usize>, Vec<String>) = virtual_tables.unzip();
    if let Some(line) = lines.first() {
        let message = sqlite_dump::without(&tables);
        let place = at(name, *line);
        return Err(Failure::failed(format!(
            "{place}{message}. Nothing was run"
        )));
    }
    let all = items.len();
    items.retain(|item| !sqlite_dump::is_statistics(item.text));
    if items.len() < all {
        let count = all - items.len();
        eprintln!("{}", sqlite_dump::passed_over(count));
    }
    Ok(items)
}

/// A script's name and a line, if it has a name.
fn at(name: &str, line: usize) -> String {
    match name {
        "" => String::new(),
        name => format!("{name}{line}: "),
    }
}

/// How many statements from the first on can share a request. Queries go alone: a reply has its
/// limit, and people want to see the first answer first.
fn together(items: &[Item<'_>]) -> usize {
    const OTHERS: [&str; 7] = [
        "CREATE", "DROP", "ALTER", "BEGIN", "COMMIT", "END", "ROLLBACK",
    ];
    let mut bytes = 0;
    let group = items.iter().take(STATEMENTS_MAX).take_while(|item| {
        bytes += item.text.len();
        let is_quiet = begins_with(item.text, &CHANGES) || begins_with(item.text, &OTHERS);
        bytes <= STATEMENTS_BYTES_MAX && is_quiet
    });
    group.count().max(1)
}

/// True when the first word of a statement is one of these.
fn begins_with(sql: &str, words: &[&str]) -> bool {
    let first = sql.split(|c| !split::is_word(c)).next().unwrap_or_default();
    words.iter().any(|word| first.eq_ignore_ascii_case(word))
}

async fn ask(client: &mut Client, sql: &str) -> Result<Answer, Failure> {
    client.execute(sql).await.map_err(failure)
}

/// Lets the definitions of the open transaction have strings in double quotes.
async fn keep_strings(client: &mut Client) -> Result<(), Failure> {
    match client
        .execute("PRAGMA tidegate_strict_definitions = OFF")
        .await
    {
        // A primary of release 0.5.0 does not know the PRAGMA, and takes such strings by default.
        Err(Refusal::Sql { code, .. }) if code == ErrorCode::Refused.as_str() => Ok(()),
        outcome => outcome.map(drop).map_err(failure),
    }
}

/// A statement's failure for people.
fn failure(refusal: Refusal) -> Failure {
    match refusal {
        Refusal::Sql { code, message } => Failure::failed(format!("{message} [{code}]")),
        Refusal::Node(failure) => failure,
    }
}

tokio::task_local! {
    /// Takes the results of what runs in its scope, in the place of standard output.
    static REDIRECTED: tokio::sync::mpsc::Sender<String>;
}

/// Writes results.
async fn print(text: &str) -> Result<(), Failure> {
    if let Ok(sender) = REDIRECTED.try_with(Clone::clone) {
        return sender.send(text.to_owned()).await.map_err(Failure::failed);
    }
    let text = super::terminal::inert(text, &std::io::stdout());
    for piece in text.as_bytes().chunks(PRINTED_BYTES) {
        write_out(piece)?;
        tokio::task::yield_now().await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_share_a_request_and_queries_go_alone() {
        let count = |text: &str| together(&split::items(text));
        assert_eq!(
            count("begin; INSERT INTO t VALUES (1); COMMIT; SELECT 1"),
            3
        );
        assert_eq!(count("SELECT 1; SELECT 2"), 1);
        assert_eq!(count(&"DELETE FROM t;".repeat(500)), STATEMENTS_MAX);
    }
}
