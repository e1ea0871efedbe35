//! `tidegate restore --table`: tables of a restored state, copied into a running cluster.

use std::path::Path;
use std::time::Duration;

use clap::Args;
use tidegate_databases::Name;
use tidegate_engine::{Engine, Options, names};
use tidegate_shell::sql::transfer::{Arrived, Transfer};

use crate::Failure;
use crate::address::{Access, Node};
use crate::figures::quantity;
use crate::interrupt::Interrupt;

/// The copy is read at the pace of the cluster's writes.
const READ_MAX: Duration = Duration::from_secs(7 * 86_400);

/// Which tables, and into which cluster.
#[derive(Args)]
pub struct TableArgs {
    /// Restores only this table, with its indexes, triggers and counter, into a running cluster; can be repeated, or be a list such as a,b
    #[arg(long, value_name = "NAME", requires = "into", conflicts_with_all = ["file", "config", "as_replica"])]
    table: Vec<String>,
    /// Client address of any node of the cluster that receives the tables. They go into the database of --database, unless it ends in /db/NAME/
    #[arg(long, value_name = "URL", requires = "table")]
    into: Option<String>,
    /// Drops a table of the same name first, with its current rows and any columns, indexes and triggers added since the backup; a warning lists their SQL
    #[arg(long, requires = "table")]
    replace: bool,
    /// Commits after each megabyte, for tables that are too large for one transaction; clients see them fill, and must not write to them until the command ends
    #[arg(long, requires = "table")]
    in_steps: bool,
    #[command(flatten)]
    access: Access,
}

impl TableArgs {
    /// True if only tables are restored.
    pub(super) fn is_asked(&self) -> bool {
        !self.table.is_empty()
    }

    /// What they ask for, if anything, once the cluster has been found to allow it.
    pub async fn transfer(&self, database: Option<&Name>) -> Result<Option<Transfer>, Failure> {
        let Some(url) = &self.into else {
            return Ok(None);
        };
        let node = Node::open(url, &self.access)?;
        let transfer = Transfer {
            node: match database
                .filter(|_| !url.replacen("//", "", 1).contains("/db/") || url.starts_with("unix:"))
            {
                Some(name) => node.in_database(name.as_str())?,
                None => node,
            },
            tables: self.table.clone(),
            replaces: self.replace,
            in_steps: self.in_steps,
        };
        transfer.check().await?;
        Ok(Some(transfer))
    }
}

/// Copies the tables from a data directory that was just restored.
pub async fn run(
    transfer: &Transfer,
    restored: &Path,
    interrupt: &Interrupt,
) -> Result<Vec<Arrived>, Failure> {
    let mut options = Options::new(restored);
    (options.transaction_idle_max, options.transaction_time_max) = (READ_MAX, READ_MAX);
    options.statement_time_max = READ_MAX;
    let engine = Engine::open(options).map_err(Failure::failed)?;
    engine
        .start_primary("restore", "restore --table")
        .map_err(Failure::failed)?;
    let arrived = transfer.run(&engine, &interrupt.subscribe()).await;
    engine.shutdown();
    arrived
}

/// What has arrived, for people.
pub fn describe(arrived: &Arrived) -> String {
    let counter = arrived
        .counter
        .map(|counter| format!(", AUTOINCREMENT counter {counter}"));
    format!(
        "table {} is back: {}, {}, {}{}",
        arrived.table,
        quantity(arrived.rows, "row", "rows"),
        quantity(arrived.indexes, "index", "indexes"),
        quantity(arrived.triggers, "trigger", "triggers"),
        counter.unwrap_or_default()
    )
}

/// The definitions that were dropped with the replaced table, and what is wrong with it.
pub fn warnings(arrived: &Arrived) -> Vec<String> {
    let table = &arrived.table;
    let dropped = arrived.dropped.iter().map(|sql| {
        format!("the restored table {table} lacks this definition, or has a different one: {sql}")
    });
    let others = arrived.warnings.iter().cloned();
    dropped
        .chain(foreign_key_warning(arrived))
        .chain(others)
        .collect()
}

fn foreign_key_warning(arrived: &Arrived) -> Option<String> {
    let table = &arrived.table;
    let found = match arrived.orphans {
        Some(0) => return None,
        Some(orphans) => format!(
            "rows of {table} refer to rows that the cluster does not have ({orphans} in all)"
        ),
        None => format!("the foreign keys of {table} could not be checked"),
    };
    Some(format!(
        "{found}; see `PRAGMA foreign_key_check({})`",
        names::quote(table)
    ))
}
