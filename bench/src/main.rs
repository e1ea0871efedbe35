//! The load program. `tidegate-bench run --port 8080 --shape insert --clients 16` measures a
//! running node; `tidegate-bench suite` starts all lanes itself and writes `report.md`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Parser, Subcommand};
use tidegate_bench::http::{Connection, Endpoint};
use tidegate_bench::load::{self, Plan};
use tidegate_bench::shape::{self, Shape};
use tidegate_bench::{client_latency, lag, results, suite, turns};

#[derive(Parser)]
#[command(about = "Measures nodes over HTTP; prints JSON")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Args)]
struct Node {
    /// Port of the client listener.
    #[arg(long)]
    port: u16,
    /// Speak TLS, and trust certificates that this authority signed.
    #[arg(long)]
    ca: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Command {
    /// Makes the tables and the rows that reads choose from.
    Prepare {
        #[command(flatten)]
        node: Node,
    },
    /// Puts a node under load.
    Run {
        #[command(flatten)]
        node: Node,
        /// What is asked.
        #[arg(long, value_enum)]
        shape: Shape,
        /// Clients, each with a connection of its own.
        #[arg(long, default_value_t = 16)]
        clients: u64,
        /// Length of the measured part.
        #[arg(long, default_value_t = 5.0)]
        seconds: f64,
        /// Seconds of load before that.
        #[arg(long, default_value_t = 0.5)]
        warmup: f64,
        /// Requests per second over all clients (open loop).
        #[arg(long)]
        rate: Option<f64>,
        /// Number of the run; rows carry it.
        #[arg(long, default_value_t = 1)]
        run: u64,
    },
    /// Lets running nodes, of two builds for example, take short turns under one load; prints the rate of each.
    Compare {
        /// Ports of their client listeners.
        #[arg(required = true)]
        ports: Vec<u16>,
        /// Each of them once more, over TLS with this authority.
        #[arg(long)]
        ca: Option<PathBuf>,
        /// What is asked.
        #[arg(long, value_enum)]
        shape: Shape,
        /// Clients, each with a connection of its own.
        #[arg(long, default_value_t = 16)]
        clients: u64,
        /// Turns of each.
        #[arg(long, default_value_t = 30)]
        turns: usize,
    },
    /// Counts the rows of a run.
    Verify {
        #[command(flatten)]
        node: Node,
        /// Number of the run.
        #[arg(long, default_value_t = 1)]
        run: u64,
        /// How many rows there must be.
        #[arg(long)]
        rows: u64,
    },
    /// Measures how long commits take to show on the replica.
    Lag {
        /// Client port of the primary.
        #[arg(long)]
        primary: u16,
        /// Client port of the replica.
        #[arg(long)]
        replica: u16,
        /// For how long.
        #[arg(long, default_value_t = 5.0)]
        seconds: f64,
    },
    /// Measures what a client of either node of a pair sees, and prints it as Markdown.
    Doors {
        /// Length of each measurement of latency.
        #[arg(long, default_value_t = 5.0)]
        seconds: f64,
        /// Clients that connect to each node and leave.
        #[arg(long, default_value_t = 100_000)]
        visits: u64,
        /// Where data goes.
        #[arg(long, default_value = "target/bench-data")]
        data_dir: PathBuf,
    },
    /// Runs all lanes and writes the results.
    Suite {
        /// Where results go.
        #[arg(long)]
        out: PathBuf,
        #[command(flatten)]
        options: suite::Options,
    },
    /// Writes `report.md` and the charts again from `results.json`.
    Report {
        /// Where the results are.
        #[arg(long)]
        out: PathBuf,
    },
}

#[tokio::main]
async fn main() -> Result<()> {
    match Arguments::parse().command {
        Command::Prepare { node } => {
            shape::prepare(&mut Connection::open(node.endpoint()?).await?).await
        }
        Command::Run {
            node,
            shape,
            clients,
            seconds,
            warmup,
            rate,
            run,
        } => {
            let plan = Plan {
                door: node.endpoint()?,
                shape,
                clients,
                seconds,
                warmup_seconds: warmup,
                rate,
                run,
            };
            print(&load::run(plan).await?)
        }
        Command::Compare {
            ports,
            ca,
            shape,
            clients,
            turns,
        } => {
            let mut endpoints = Vec::new();
            for port in ports {
                endpoints.push(port.into());
                endpoints.extend(
                    ca.as_ref()
                        .map(|ca| Endpoint::secured(port, ca))
                        .transpose()?,
                );
            }
            print(&turns::take(&endpoints, (shape, clients), turns, |_, _| Ok(())).await?)
        }
        Command::Verify { node, run, rows } => {
            let stored =
                shape::stored_rows(&mut Connection::open(node.endpoint()?).await?, run).await?;
            ensure!(stored == rows, "{stored} rows are stored, not {rows}");
            Ok(())
        }
        Command::Lag {
            primary,
            replica,
            seconds,
        } => {
            lag::prepare(primary).await?;
            print(&lag::probe(primary, replica, seconds, Duration::from_millis(5)).await?)
        }
        Command::Doors {
            seconds,
            visits,
            data_dir,
        } => {
            print!("{}", client_latency::run(&data_dir, seconds, visits).await?);
            Ok(())
        }
        Command::Suite { out, options } if options.only.is_empty() => {
            let all = suite::run(&options).await?;
            results::write(&all, &out)?;
            ensure!(all.failures.is_empty(), "{}", all.failures.join("\n"));
            Ok(())
        }
        Command::Suite { out, options } => renew(&options, &out).await,
        Command::Report { out } => results::write(&results::read(&out)?, &out),
    }
}

/// Each part is written when it is measured. One that fails ends the run, and leaves the report as it was.
async fn renew(options: &suite::Options, out: &Path) -> Result<()> {
    let mut all = match out.join("results.json").exists() {
        true => results::read(out)?,
        false => suite::Results::default(),
    };
    for part in &options.only {
        suite::run_part(*part, options, &mut all).await?;
        results::write(&all, out)?;
    }
    Ok(())
}

impl Node {
    fn endpoint(&self) -> Result<Endpoint> {
        match &self.ca {
            Some(authority) => Endpoint::secured(self.port, authority),
            None => Ok(self.port.into()),
        }
    }
}

fn print(value: &impl serde::Serialize) -> Result<()> {
    println!("{}", serde_json::to_string_pretty(value)?);
    Ok(())
}
