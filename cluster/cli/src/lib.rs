//! The command line.
//!
//! Results go to standard output, messages for people to standard error. Exit codes are the
//! same for every command: see [`Exit`].

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

#[macro_use]
mod printing;

mod allocator;
mod answers;
mod backup;
mod certs;
mod changes;
mod check;
mod clusters;
mod compact;
mod compare;
mod config;
mod converge;
mod db;
mod dev;
mod doctor;
mod figures;
mod forget;
mod health;
mod history;
mod import;
mod interrupt;
mod kill;
mod members;
mod moving;
mod pages;
mod progress;
mod recover;
mod rehearsal;
mod restore;
mod roles;
mod scrub;
mod shard;
mod status;
mod store;
mod tasks;
mod token;

use std::process::ExitCode;

use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tidegate_node::config::ConfigFlags;
pub use tidegate_shell::{Failure, Output};
use tidegate_shell::{address, database, sql, terminal, text, top, write_out};

pub use allocator::fit_into;
pub use allocator::govern_memory;
pub use config::Preflight;
pub use tidegate_node::error::Exit;

/// A replicated SQL database server for libSQL and MySQL clients, built on the Turso engine.
#[derive(Parser)]
#[command(name = "tidegate", version, after_help = EXIT_CODES)]
struct Cli {
    /// Output format
    #[arg(long, global = true, value_enum, default_value_t)]
    output: Output,
    #[command(subcommand)]
    command: Command,
}

const EXIT_CODES: &str = "\
Exit codes: 0 success, or the answer is yes; 1 failure, or the answer is no; 2 inconclusive;
3 invalid usage or configuration, or the node is unreachable; 4 storage failure in `serve`;
130 a second signal interrupted the shutdown.";

#[derive(Subcommand)]
enum Command {
    /// Runs a node
    Serve(Box<ServeArgs>),
    /// Runs a primary and a replica on this machine, for development
    Dev(dev::DevArgs),
    /// Opens an interactive SQL shell, or runs statements
    Sql(sql::SqlArgs),
    /// Runs a large UPDATE, DELETE or INSERT … SELECT in key ranges, and resumes where it stopped
    Backfill(sql::backfill::BackfillArgs),
    /// Enables, lists, creates, moves and drops named databases
    #[command(subcommand)]
    Db(Box<db::DbCommand>),
    /// Adds, lists, drains and removes shards: clusters among which named databases are spread
    #[command(subcommand)]
    Shard(Box<shard::ShardCommand>),
    /// Follows the change feed: prints changed rows as JSON lines, or posts them to a webhook
    Changes(Box<changes::ChangesArgs>),
    /// Shows the role, state, replication lag and version of each node
    Status(status::StatusArgs),
    /// Reviews a running cluster for production, and lists its risks with their remedies, worst first
    Doctor(doctor::DoctorArgs),
    /// Shows a node's running statements, open transactions and costliest statements, live
    Top(top::TopArgs),
    /// Stops a running statement, or ends a session and rolls back its transaction
    Kill(kill::KillArgs),
    /// Runs a full consistency check: proves that the replicas hold the primary's rows, or reports differences
    Converge(converge::ConvergeArgs),
    /// Promotes a replica to primary (manual failover), after reporting what would be lost
    Promote(roles::PromoteArgs),
    /// Demotes a primary, or a former primary, to a replica
    Demote(roles::RoleArgs),
    /// Moves the primary role to another node without losing writes
    Switchover(roles::SwitchoverArgs),
    /// Lists, adds, promotes and removes the members of a managed cluster, and pauses automatic failover
    Members(members::MembersArgs),
    /// Brings a managed cluster back after a majority of its members is lost for good
    Recover(recover::RecoverArgs),
    /// Marks a node as not ready, so that load balancers stop using it; it keeps serving
    Drain(roles::DrainArgs),
    /// Lists the epochs: each primary, when and why it took over, and what was lost
    History(history::HistoryArgs),
    /// Removes a node permanently: drops its replication slot, or its membership in a managed cluster
    Forget(forget::ForgetArgs),
    /// Checks whether a node is ready; for container health checks
    Health(health::HealthArgs),
    /// Takes an on-demand backup of a running node, or lists and verifies backups
    Backup(Box<backup::BackupArgs>),
    /// Restores a backup, to the latest state or to a point in time, and verifies the result
    Restore(Box<restore::RestoreArgs>),
    /// Returns the space of deleted data to the file system while the node keeps serving
    Compact(compact::CompactArgs),
    /// Verifies every page of a node's files against its checksum, and every index against its table
    Scrub(scrub::ScrubArgs),
    /// Imports an existing SQLite database file into a new data directory
    Import(import::ImportArgs),
    /// Reports which statements of an SQL script or a MySQL dump would be refused, and why
    Check(check::CheckArgs),
    /// Proves that two MySQL, MariaDB or Tidegate databases hold the same rows, or names those that differ
    Compare(compare::CompareArgs),
    /// Creates, renews and checks TLS certificates
    #[command(subcommand)]
    Certs(certs::CertsCommand),
    /// Creates, lists and revokes authentication tokens
    #[command(subcommand)]
    Token(token::TokenCommand),
    /// Validates a configuration file, or prints the default configuration
    #[command(subcommand)]
    Config(config::ConfigCommand),
    /// Prints a shell completion script
    Completions(pages::CompletionsArgs),
    /// Prints the manual page, or writes one for each command
    Man(pages::ManArgs),
}

/// The configuration's flags, and how to stop.
#[derive(Args)]
pub struct ServeArgs {
    /// The flags that override the configuration file.
    #[command(flatten)]
    pub flags: ConfigFlags,
    /// Stops when standard input closes: how `tidegate dev` stops its nodes, and how they notice
    /// that it has died
    #[arg(long, hide = true)]
    pub until_stdin_closes: bool,
}

/// What a database holds, for people.
fn counted(tables: usize, rows: u64) -> String {
    format!(
        "{}, {}",
        figures::quantity(tables, "table", "tables"),
        figures::quantity(rows, "row", "rows")
    )
}

/// Parses the command line and runs it. The caller supplies `serve` and `preflight`, so that this crate compiles beside
/// the daemon, and the text of `--version`, so that a new commit does not recompile this crate.
pub fn main(
    serve: fn(ServeArgs) -> Result<Exit, Failure>,
    preflight: Preflight,
    version: &'static str,
) -> ExitCode {
    leave_no_core_file();
    let matches = tasks::group(Cli::command().long_version(version)).try_get_matches();
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(mut error) => {
            tasks::suggest_nested(&Cli::command(), &mut error);
            error.print().ok();
            // --help and --version come as errors too.
            let exit = if error.use_stderr() {
                Exit::Usage
            } else {
                Exit::Success
            };
            return exit.into();
        }
    };
    if matches!(
        cli.command,
        Command::Dev(_)
            | Command::Backup(_)
            | Command::Restore(_)
            | Command::Import(_)
            | Command::Sql(_)
    ) {
        tidegate_node::privacy::create_private_files();
    }
    let outcome = match cli.command {
        Command::Serve(args) => serve(*args),
        Command::Dev(args) => block_on(dev::run(args)),
        Command::Backup(args) => block_on(backup::backup(*args, cli.output)),
        Command::Restore(args) => {
            allocator::fit_restore();
            block_on(restore::run(*args, cli.output))
        }
        Command::Scrub(args) => block_on(scrub::run(args, cli.output)),
        Command::Compact(args) => block_on(compact::run(args, cli.output)),
        Command::Import(args) => import::run(&args, cli.output),
        Command::Check(args) => check::run(&args, cli.output),
        Command::Compare(args) => block_on(compare::run(args, cli.output)),
        Command::Certs(command) => certs::run(&command, cli.output),
        Command::Token(command) => token::run(&command, cli.output),
        Command::Config(command) => config::run(&command, preflight, cli.output),
        Command::Completions(args) => pages::completions(&args),
        Command::Man(args) => pages::man(&args),
        Command::Backfill(args) => block_on(sql::backfill::run(args, cli.output)),
        Command::Sql(args) => block_on(sql::run(args, cli.output)),
        Command::Db(command) => block_on(db::run(*command, cli.output)),
        Command::Shard(command) => block_on(shard::run(*command, cli.output)),
        Command::Changes(args) => block_on(changes::run(*args)),
        Command::Status(args) => block_on(status::run(args, cli.output)),
        Command::Doctor(args) => block_on(doctor::run(args, cli.output)),
        Command::Top(args) => block_on(top::run(args, cli.output)),
        Command::Kill(args) => block_on(kill::run(args, cli.output)),
        Command::Converge(args) => block_on(converge::run(args, cli.output)),
        Command::Promote(args) => block_on(roles::promote(args, cli.output)),
        Command::Demote(args) => block_on(roles::demote(args, cli.output)),
        Command::Switchover(args) => block_on(roles::switchover(args, cli.output)),
        Command::Members(args) => block_on(members::run(args, cli.output)),
        Command::Recover(args) => block_on(recover::run(args, cli.output)),
        Command::Drain(args) => block_on(roles::drain(args, cli.output)),
        Command::History(args) => block_on(history::run(args, cli.output)),
        Command::Forget(args) => block_on(forget::run(args, cli.output)),
        Command::Health(args) => block_on(health::run(args, cli.output)),
    };
    match outcome {
        Ok(exit) => exit.into(),
        Err(failure) => {
            let message = terminal::inert(&failure.message, &std::io::stderr());
            tidegate_node::stderr::say(&format!("tidegate: {message}"));
            interrupt::exit_if_interrupted();
            failure.exit.into()
        }
    }
}

/// These variables give a client its token.
pub const TOKEN_VARIABLES: [&str; 2] = ["TIDEGATE_TOKEN_FILE", "TIDEGATE_TOKEN"];

/// The memory of a node holds rows and keys, and that of a command a token or the key of an authority: a crash must
/// not write them to a disk. To get a core file, raise the limit of the running process.
fn leave_no_core_file() {
    let limits = getrlimit(Resource::RLIMIT_CORE);
    if let Err(error) = limits.and_then(|(_, hard)| setrlimit(Resource::RLIMIT_CORE, 0, hard)) {
        eprintln!("tidegate: a crash may leave a core file with secrets: {error}");
    }
}

/// Clients need one thread.
fn block_on<T>(task: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(Failure::failed)?
        .block_on(task)
}
