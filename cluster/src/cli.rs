//! The command line. The crate `tidegate-cli` has every command but `tidegate serve`, which needs the daemon.

use std::process::ExitCode;
use std::time::Duration;

pub use tidegate_cli::{Exit, Failure, Output};
use tidegate_cli::{ServeArgs, fit_into};
use tidegate_node::config::Config;
use tidegate_node::options::to_usize;
use tidegate_node::{capacity, deadlines, privacy, stderr};

use crate::daemon::{self, Error};
use crate::{preflight, telemetry};
use tidegate_node::autosize::{Limits, Sizes};

/// For the runtime's threads to end.
const THREADS_TIME: Duration = Duration::from_millis(500);

/// Parses the command line and runs it.
pub fn main() -> ExitCode {
    let _flush = stderr::FlushOnDrop;
    tidegate_cli::main(serve, preflight::problems, env!("LONG_VERSION"))
}

/// Runs a node until it is told to stop.
fn serve(args: ServeArgs) -> Result<Exit, Failure> {
    // A pipe could not be read a second time.
    let may_begin_again = args.flags.file.as_ref().is_none_or(|file| file.is_file());
    let (mut config, warnings) = args.flags.resolve().map_err(Failure::usage)?;
    require_meant_authentication(&config)?;
    let limits = Limits::read();
    let sizes = Sizes::derive(&config, &limits);
    if may_begin_again {
        let memory = config.node.memory.unwrap_or(limits.memory);
        let cpus = config.node.cpus.unwrap_or(limits.cpus.ceil() as u64);
        fit_into(memory, cpus, sizes.result_bytes_max.value);
    }
    let threads = to_usize(sizes.workers.value).saturating_add(deadlines::THREADS_MIN);
    capacity::require_threads(threads).map_err(Failure::usage)?;
    stderr::start().map_err(Failure::usage)?;
    telemetry::init(&config.log).map_err(Failure::usage)?;
    tidegate_cli::govern_memory(config.node.memory).map_err(Failure::usage)?;
    privacy::establish(&mut config);
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(to_usize(sizes.workers.value))
        .thread_name(deadlines::WORKER_NAME)
        // The blocking ones open the database and promote it, which parses its schema.
        .thread_stack_size(tidegate_engine::STACK_BYTES)
        .enable_all()
        .build()
        .map_err(Failure::failed)?;
    let others = deadlines::start(runtime.handle().clone()).map_err(Failure::failed)?;
    let outcome = runtime.block_on(daemon::run(config, args.until_stdin_closes));
    // What is left was given its time; threads that still block end with the process. Those that are just
    // ending must be waited for: `pthread_detach` of glibc 2.36 may read a thread's stack after the thread has
    // freed it, and the process would end with a fault.
    runtime.shutdown_timeout(THREADS_TIME);
    for other in others {
        other.shutdown_timeout(THREADS_TIME);
    }
    match outcome {
        Ok(()) => Ok(Exit::Success),
        Err(error) => Err(Failure {
            exit: exit_of(&error),
            message: error.to_string(),
        }),
    }
}

fn exit_of(error: &Error) -> Exit {
    match error {
        Error::Fatal(_) => Exit::Fatal,
        Error::Engine(error) if error.is_fatal() => Exit::Fatal,
        Error::Engine(_) | Error::Task(..) | Error::Signals(_) => Exit::Failure,
        Error::Listen(..) | Error::Scratch(..) | Error::Unsupported(_) => Exit::Usage,
    }
}

/// The variable that gives a command its token differs by one letter from the one that makes a node ask for tokens.
fn require_meant_authentication(config: &Config) -> Result<(), Failure> {
    let mut given = tidegate_cli::TOKEN_VARIABLES.into_iter();
    match given.find(|name| std::env::var_os(name).is_some_and(|it| !it.is_empty())) {
        Some(name) if config.auth.sources.is_none() => Err(Failure::usage(format!(
            "{name} is for clients, and this node would ask for no token: set TIDEGATE_TOKENS_FILE to enable \
             authentication, or unset {name}"
        ))),
        _ => Ok(()),
    }
}
