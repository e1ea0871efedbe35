//! `tidegate config`

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;

use crate::{Exit, Failure, Output};
use tidegate_backup::credentials::INSTANCE;
use tidegate_node::config::{Config, KEYS, Kind, Low, Problem, Problems, default_toml};

/// Finds what the daemon would refuse in a resolved configuration. The third argument is `--strict`.
pub type Preflight = fn(&Config, bool) -> Vec<Problem>;

/// What to do.
#[derive(Subcommand)]
pub enum ConfigCommand {
    /// Validates a configuration file; exits with 1 if it is invalid, and warns about files that cannot be opened
    Check(FileArgs),
    /// Prints a complete configuration file: every key with its default and description
    Default,
}

/// The file to check, and how strictly.
#[derive(Args)]
pub struct FileArgs {
    /// Configuration file, in TOML
    file: PathBuf,
    /// Exits with 1 if this user cannot use a file, certificate or address here; --strict=false is for another machine's file
    #[arg(
        long,
        env = "TIDEGATE_CHECK_STRICT",
        default_value_t = true,
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "true",
        action = clap::ArgAction::Set,
        value_name = "BOOL"
    )]
    strict: bool,
    /// A file or directory that will be provided later, so that the check only warns if it cannot be opened
    #[arg(
        long,
        value_name = "PATH",
        env = "TIDEGATE_CHECK_PENDING",
        value_delimiter = ','
    )]
    pending: Vec<PathBuf>,
}

/// Runs it.
pub fn run(command: &ConfigCommand, preflight: Preflight, output: Output) -> Result<Exit, Failure> {
    match command {
        ConfigCommand::Check(args) => {
            let (problems, warnings) = match Low::from_file(&args.file) {
                Ok(low) => check(&low, args, preflight),
                Err(problems) => (problems, Vec::new()),
            };
            Ok(tell(&problems, &warnings, output))
        }
        ConfigCommand::Default => {
            match output {
                Output::Text => print!("{}", default_toml()),
                Output::Json => println!("{}", keys_json()),
            }
            Ok(Exit::Success)
        }
    }
}

/// Returns the problems and the warnings. With `--strict=false`, the configuration may be for another machine or user.
fn check(low: &Low, args: &FileArgs, preflight: Preflight) -> (Problems, Vec<Problem>) {
    let unreadable = unreadable_files(low);
    let mut problems = match Config::resolve(low) {
        Ok(mut config) => {
            for (_, problem) in &unreadable {
                leave_out(&mut config, &problem.place);
            }
            Problems(preflight(&config, args.strict))
        }
        Err(problems) => problems,
    };
    let mut warnings = Vec::new();
    for (file, problem) in unreadable {
        if args.strict && !args.pending.iter().any(|it| file.starts_with(it)) {
            problems.0.push(problem);
        } else {
            warnings.push(problem);
        }
    }
    (problems, warnings)
}

/// Turns off the part that needs the file of this key, so that the other parts can still be loaded.
fn leave_out(config: &mut Config, key: &str) {
    if key.starts_with("tls.peer_") {
        config.tls.peers = None;
    } else if key.starts_with("tls.client_") {
        config.tls.clients = None;
    } else if key.starts_with("auth.") {
        config.auth.sources = None;
    }
}

fn unreadable_files(low: &Low) -> Vec<(&Path, Problem)> {
    const CREATED: [&str; 2] = ["node.data_dir", "listen.mysql_socket"];
    let keys = KEYS
        .iter()
        .filter(|key| key.kind == Kind::Path && !CREATED.contains(&key.path));
    keys.filter_map(|key| {
        let file = low.get(key.path)?.texts.last()?;
        if file.is_empty() || (key.path == "backup.credentials_file" && file == INSTANCE) {
            return None;
        }
        let error = try_to_open(file).err()?;
        let problem = Problem {
            place: key.path.to_owned(),
            message: format!("cannot open {file}: {error}"),
        };
        Some((Path::new(file), problem))
    })
    .collect()
}

fn try_to_open(file: &str) -> io::Result<()> {
    match fs::metadata(file)? {
        found if found.is_dir() => Err(ErrorKind::IsADirectory.into()),
        found if found.is_file() => File::open(file).map(drop),
        // Opening a pipe would wait for its writer.
        _ => Ok(()),
    }
}

fn tell(problems: &Problems, warnings: &[Problem], output: Output) -> Exit {
    let valid = problems.0.is_empty();
    if output == Output::Text {
        warnings
            .iter()
            .for_each(|warning| eprintln!("tidegate: warning: {warning}"));
    }
    match output {
        Output::Json => {
            let list = |all: &[Problem]| -> Vec<_> {
                let each = all.iter();
                each.map(|problem| json!({"place": problem.place, "message": problem.message}))
                    .collect()
            };
            let (problems, warnings) = (list(&problems.0), list(warnings));
            println!(
                "{}",
                json!({"valid": valid, "problems": problems, "warnings": warnings})
            );
        }
        Output::Text if valid => eprintln!("The configuration is valid."),
        Output::Text => eprintln!("{problems}"),
    }
    if valid { Exit::Success } else { Exit::Failure }
}

fn keys_json() -> serde_json::Value {
    KEYS.iter()
        .map(|key| {
            json!({
                "key": key.path,
                "flag": format!("--{}", key.flag),
                "variable": key.variable(),
                "default": key.default,
                "meaning": key.meaning,
            })
        })
        .collect()
}
