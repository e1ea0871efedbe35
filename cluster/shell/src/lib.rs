//! The SQL shell, `tidegate top`, and what all commands share: addresses, the HTTP client, output and failures.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod address;
pub mod database;
pub mod http;
pub mod meter;
pub mod payload;
pub mod proxy;
pub mod scale;
pub mod signals;
pub mod sql;
pub mod terminal;
pub mod text;
pub mod top;

use std::io::{ErrorKind, Write};

use clap::ValueEnum;
use tidegate_node::error::Exit;

/// A message for people, and the exit code.
#[derive(Debug)]
pub struct Failure {
    /// The code.
    pub exit: Exit,
    /// What went wrong and what to do next.
    pub message: String,
}

impl Failure {
    /// Wrong usage, or nobody answers.
    pub fn usage(message: impl std::fmt::Display) -> Self {
        Self {
            exit: Exit::Usage,
            message: message.to_string(),
        }
    }

    /// It failed.
    pub fn failed(message: impl std::fmt::Display) -> Self {
        Self {
            exit: Exit::Failure,
            message: message.to_string(),
        }
    }
}

/// The form of results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Output {
    /// Human-readable text
    #[default]
    Text,
    /// JSON, for scripts
    Json,
}

/// Writes to standard output; a reader that has gone away (`| head`) ends the program quietly.
pub fn write_out(bytes: &[u8]) -> Result<(), Failure> {
    let mut out = std::io::stdout().lock();
    match out.write_all(bytes).and_then(|()| out.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => std::process::exit(0),
        result => result.map_err(Failure::failed),
    }
}
