//! `tidegate check`: would this schema and these statements replicate?

use std::fs::File;
use std::path::Path;

use clap::Args;
use encoding_rs::Encoding;
use serde_json::json;
use tidegate_engine::preflight::{Finding, Verdict, check_script};
use tidegate_engine::sqlite_file::Header;

use super::import::{self, ImportArgs};
use super::sql::sqlite_dump;
use super::{Exit, Failure, Output, text};

/// Most characters of a statement that are shown.
const SHOWN_MAX: usize = 60;

/// What to check.
#[derive(Args)]
pub struct CheckArgs {
    /// File of SQL statements, or an SQLite database; `-` reads standard input
    file: String,
    /// Character encoding of the file, such as `windows-1252`; not needed for UTF-8 or with a byte order mark
    #[arg(long, value_parser = text::encoding, value_name = "NAME")]
    encoding: Option<&'static Encoding>,
    /// Checks a dump of MySQL or MariaDB by loading it into a temporary node, which needs room in TMPDIR
    #[arg(long, conflicts_with = "encoding")]
    mysql: bool,
    /// With --mysql, exits with 1 if the loaded database has a warning, and with 2 if a part of it was not tried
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

/// Judges without a cluster; exit code 1 when a statement would be refused.
pub fn run(args: &CheckArgs, output: Output) -> Result<Exit, Failure> {
    let name = &args.file;
    if args.mysql {
        return super::block_on(super::rehearsal::run(name, args.strict, output));
    }
    if is_database(Path::new(name)) {
        return import::run(&ImportArgs::dry_run(name.into()), output);
    }
    let text = text::read_script(name, args.encoding, &format!("{name}:"))?;
    let findings = check_script(&text).map_err(|e| Failure::failed(format!("{name}: {e}")))?;
    let findings = as_dumped(findings);
    let refused = findings
        .iter()
        .filter(|finding| !matches!(finding.verdict, Verdict::Passes(_)));
    let refused: Vec<&Finding> = refused.collect();
    match output {
        Output::Json => {
            let list: Vec<_> = refused.iter().map(|finding| to_json(finding)).collect();
            println!("{}", json!({"statements": findings.len(), "refused": list}));
        }
        Output::Text => {
            for finding in &refused {
                println!("{name}:{}", to_text(finding));
            }
            eprintln!(
                "{} of {} statements pass.",
                findings.len() - refused.len(),
                findings.len()
            );
        }
    }
    Ok(match refused.is_empty() {
        true => Exit::Success,
        false => Exit::Failure,
    })
}

/// A pipe is not looked at: what is read from it would be missing from the script.
fn is_database(path: &Path) -> bool {
    let has_header = |file: File| matches!(Header::read(&file), Ok(Some(_)));
    path.is_file() && File::open(path).is_ok_and(has_header)
}

/// Judges what only dumps of SQLite have as the shell takes it: statistics are passed over, and a
/// virtual table is refused by its name instead of the pragma before it and the tables behind it.
fn as_dumped(mut findings: Vec<Finding>) -> Vec<Finding> {
    let all = findings.len();
    findings.retain(|finding| !sqlite_dump::is_statistics(&finding.statement));
    if findings.len() < all {
        eprintln!("{}", sqlite_dump::passed_over(all - findings.len()));
    }
    let mut tables = Vec::new();
    for finding in &mut findings {
        if let Some(table) = sqlite_dump::virtual_table(&finding.statement) {
            finding.verdict = Verdict::Refused {
                reason: "virtual_table",
                message: sqlite_dump::without(std::slice::from_ref(&table)),
            };
            tables.push(table);
        }
    }
    if !tables.is_empty() {
        findings.retain(|Finding { statement, .. }| {
            let is_part = |table: &String| sqlite_dump::makes_part_of(statement, table);
            !sqlite_dump::is_writable_schema(statement) && !tables.iter().any(is_part)
        });
    }
    findings
}

fn parts(finding: &Finding) -> (&'static str, &str) {
    match &finding.verdict {
        Verdict::Passes(_) => ("passes", ""),
        Verdict::Refused { reason, message } => (reason, message),
        Verdict::Fails { message } => ("error", message),
    }
}

fn to_json(finding: &Finding) -> serde_json::Value {
    let (reason, message) = parts(finding);
    json!({
        "line": finding.line,
        "statement": finding.statement,
        "reason": reason,
        "message": message,
    })
}

fn to_text(finding: &Finding) -> String {
    let (reason, message) = parts(finding);
    let statement = finding
        .statement
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    let shown: String = statement.chars().take(SHOWN_MAX).collect();
    let dots = if shown.len() < statement.len() {
        "…"
    } else {
        ""
    };
    format!("{}: {shown}{dots}\n    {reason}: {message}", finding.line)
}
