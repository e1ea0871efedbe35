//! `--database`, for the commands that concern one database.

use clap::Args;

use crate::Failure;
use crate::address::{Address, CLIENT_DEFAULT, Node};

/// The flag.
#[derive(Debug, Clone, Default, Args)]
pub struct Selection {
    /// Named database to use; the address must be the node's client address. Default: `default`
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
}

/// A node's address with that flag.
#[derive(Debug, Clone, Args)]
pub struct DatabaseAddress {
    #[command(flatten)]
    address: Address,
    #[command(flatten)]
    selection: Selection,
}

impl Selection {
    /// A client of the selected database on that node.
    pub fn on(&self, node: Node) -> Result<Node, Failure> {
        match &self.database {
            Some(name) => node.in_database(name),
            None => Ok(node),
        }
    }
}

impl DatabaseAddress {
    /// See [`Address::node`]. Only the client listener serves named databases.
    pub fn node(&self, default: &str) -> Result<Node, Failure> {
        let default = self.database().map_or(default, |_| CLIENT_DEFAULT);
        self.selection.on(self.address.node(default)?)
    }

    /// A client of the node itself, whatever is selected.
    pub fn entry(&self) -> Result<Node, Failure> {
        self.address.node(CLIENT_DEFAULT)
    }

    /// A client of the selected database, which stays with the same node as `entry`.
    pub fn through(&self, entry: &Node) -> Result<Node, Failure> {
        self.selection.on(entry.clone())
    }

    /// The name that was given.
    pub fn database(&self) -> Option<&str> {
        self.selection.database.as_deref()
    }
}
