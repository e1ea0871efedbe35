//! `tidegate check --mysql`: loads a dump into a private node, and lists what that node refuses, then or later.

mod bodies;
mod findings;
mod node;
mod outline;
mod parts;
mod programs;
mod script;
mod warnings;

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::time::{Duration, Instant};

use mysql_async::Error;
use tidegate_shell::meter::Meter;

use crate::interrupt::Interrupt;
use crate::{Exit, Failure, Output};
use findings::{Cause, Findings};
use node::PrivateNode;
use outline::Outline;
use programs::Defined;
use script::{Script, Statement};
use warnings::Warning;

const SHOW_EVERY: Duration = Duration::from_millis(200);

/// `mysqldump` writes these around all else. A dump that was interrupted lacks the second, and loads without an error.
const DUMP_BEGINS: &[u8] = b"/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE";
const DUMP_ENDS: &[u8] = b"/*!40101 SET SQL_MODE=";

/// Returns true if the comments with which a dump begins say that its server was MariaDB.
fn names_mariadb(head: &[u8]) -> bool {
    let head = String::from_utf8_lossy(head);
    let version = head.lines().find(|it| it.starts_with("-- Server version"));
    version.is_some_and(|it| it.contains("MariaDB"))
}

/// Checks the file with this name, or standard input for `-`.
pub async fn run(name: &str, is_strict: bool, output: Output) -> Result<Exit, Failure> {
    let unreadable = |error: std::io::Error| Failure::usage(format!("{name}: {error}"));
    let (mut input, size): (Box<dyn BufRead>, u64) = if name == "-" {
        (Box::new(std::io::stdin().lock()), 0)
    } else {
        let file = File::open(name).map_err(unreadable)?;
        let size = file.metadata().map_err(unreadable)?.len();
        (Box::new(BufReader::new(file)), size)
    };
    let is_of_mariadb = names_mariadb(input.fill_buf().map_err(unreadable)?);
    let mut script = Script::open(input).map_err(unreadable)?;
    let _interrupt = Interrupt::listen()?;
    let mut node = Box::pin(PrivateNode::start()).await?;
    let (mut meter, mut shown) = (Meter::new(output), Instant::now());
    let (mut findings, mut defined) = (Findings::default(), Defined::default());
    let mut awaits_end = false;
    let stop = loop {
        let statement = match script.next_statement() {
            Ok(Some(statement)) => statement,
            Ok(None) if awaits_end || findings.statements == 0 => {
                break Some("the file ends before the dump does; take the dump again".to_owned());
            }
            Ok(None) => break None,
            Err(error) => break Some(error.to_string()),
        };
        awaits_end |= statement.text.starts_with(DUMP_BEGINS);
        awaits_end &= !statement.text.starts_with(DUMP_ENDS);
        if findings.is_full() {
            break Some("the list of problems is full".to_owned());
        }
        if let Err(error) = rehearse(&mut node, &statement, &mut findings, &mut defined).await {
            break Some(format!("the temporary node failed: {error}{}", node.log()));
        }
        if shown.elapsed() >= SHOW_EVERY {
            shown = Instant::now();
            let share = (script.bytes * 100).checked_div(size);
            let share = share.map(|share| format!(": {share}%")).unwrap_or_default();
            meter.show(&format!("Checking line {}{share}", script.line));
        }
    };
    // The dump's session may hold locks.
    node.leave().await;
    findings.stopped = stop.map(|why| format!("The check stopped at line {}: {why}", script.line));
    // A program would fail for each object that is missing.
    if findings.load_exit() == Exit::Success {
        defined
            .try_all(&node, is_of_mariadb, &mut meter, &mut findings)
            .await;
    }
    drop((meter, node));
    findings.print(name, output);
    Ok(findings.exit(is_strict))
}

async fn rehearse(
    node: &mut PrivateNode,
    statement: &Statement,
    findings: &mut Findings,
    defined: &mut Defined,
) -> Result<(), Error> {
    findings.statements += 1;
    let outline = Outline::of(&statement.text);
    findings.needs_named_databases |= outline.creates("DATABASE") || outline.creates("SCHEMA");
    if statement.is_command || outline.reads_local_file {
        findings.skip(statement);
        return Ok(());
    }
    match node.refusal(&statement.text).await? {
        None if outline.defines_table() => {
            let object = format!("table {}", outline.name);
            for (code, message) in node.warnings().await? {
                findings.warn(Warning::of_definition(
                    statement.line,
                    &object,
                    code,
                    message,
                ));
            }
        }
        None => defined.note(node, statement, &outline).await?,
        Some(error) if findings.fold(&outline, &error) => {}
        Some(error) => {
            let mut causes = Vec::new();
            if outline.creates("TABLE") {
                causes = parts::refused(node, statement).await?;
            }
            if causes.iter().all(|cause| cause.code != error.code) {
                causes.insert(0, Cause::new(statement.line, b"", error));
            }
            findings.add(statement, outline, causes);
        }
    }
    Ok(())
}
