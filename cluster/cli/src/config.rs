//! `tidegate config`

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::PathBuf;

use clap::Subcommand;
use serde_json::json;

use crate::{Exit, Failure, Output};
use tidegate_backup::credentials::INSTANCE;
use tidegate_node::config::{Config, KEYS, Kind, Low, Problem, Problems, default_toml};

/// What to do.
#[derive(Subcommand)]
pub enum ConfigCommand {
    /// Validates a configuration file; exits with 1 if it is invalid, and warns about files that cannot be opened
    Check {
        /// Configuration file, in TOML
        file: PathBuf,
    },
    /// Prints a complete configuration file: every key with its default and description
    Default,
}

/// Runs it.
pub fn run(command: &ConfigCommand, output: Output) -> Result<Exit, Failure> {
    match command {
        ConfigCommand::Check { file } => {
            let low = Low::from_file(file);
            let warnings = low.as_ref().map(unreadable_files).unwrap_or_default();
            let checked = low.and_then(|low| Config::resolve(&low));
            Ok(tell(&checked.err().unwrap_or_default(), &warnings, output))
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

/// Only warnings, because the configuration may be for another machine or user.
fn unreadable_files(low: &Low) -> Vec<Problem> {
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
        Some(Problem {
            place: key.path.to_owned(),
            message: format!("cannot open {file}: {error}"),
        })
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
