//! `tidegate certs`

use std::path::PathBuf;

use clap::{Args, Subcommand};
use rustls::pki_types::ServerName;
use serde_json::json;

use crate::{Exit, Failure, Output};
use tidegate_access::tls::issue::{self, Authority};
use tidegate_access::tls::{ClientTls, clock, names};
use tidegate_node::config::{Config, Low};

/// What to do.
#[derive(Subcommand)]
pub enum CertsCommand {
    /// Creates a CA for a cluster, and a certificate for each of its nodes
    Init(InitArgs),
    /// Issues more certificates from an existing CA
    Issue(IssueArgs),
    /// Renews every certificate in the directory for another year
    Renew {
        /// Directory created by `tidegate certs init`
        dir: PathBuf,
    },
    /// Checks the certificates that a configuration names, and shows when they expire
    Check {
        /// Configuration file of the node
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
}

/// Whom certificates are for.
#[derive(Args)]
pub struct IssueArgs {
    /// Directory of the CA
    dir: PathBuf,
    /// Issues a certificate for this node (node.id); `*` issues one that all nodes can share
    #[arg(long = "node", value_name = "NAME")]
    nodes: Vec<String>,
    /// Host name or IP address that clients connect to
    #[arg(long = "client-host", value_name = "HOST")]
    hosts: Vec<String>,
    /// Issues a client certificate for this user, for nodes that require one (tls.client_ca)
    #[arg(long = "user", value_name = "NAME")]
    users: Vec<String>,
}

/// A new cluster.
#[derive(Args)]
pub struct InitArgs {
    /// Name of the cluster (cluster.name)
    #[arg(long)]
    cluster: String,
    #[command(flatten)]
    whom: IssueArgs,
}

/// Runs it.
pub fn run(command: &CertsCommand, output: Output) -> Result<Exit, Failure> {
    let made = match command {
        CertsCommand::Init(args) => {
            check(&args.cluster)?;
            check_all(&args.whom)?;
            let authority = Authority::make(&args.whom.dir, &args.cluster);
            issue_all(&authority.map_err(Failure::failed)?, &args.whom)?
        }
        CertsCommand::Issue(args) => {
            check_all(args)?;
            let authority = Authority::open(&args.dir).map_err(Failure::failed)?;
            issue_all(&authority, args)?
        }
        CertsCommand::Renew { dir } => Authority::open(dir)
            .and_then(|authority| authority.renew())
            .map_err(Failure::failed)?,
        CertsCommand::Check { config } => return check_files(config, output),
    };
    match output {
        Output::Json => println!("{}", json!({ "made": made })),
        Output::Text => made
            .iter()
            .for_each(|folder| println!("{}", folder.display())),
    }
    Ok(Exit::Success)
}

fn issue_all(authority: &Authority, whom: &IssueArgs) -> Result<Vec<PathBuf>, Failure> {
    let mut made = Vec::new();
    for node in &whom.nodes {
        made.push(authority.issue_node(node).map_err(Failure::failed)?);
    }
    if !whom.hosts.is_empty() {
        made.push(
            authority
                .issue_client(&whom.hosts)
                .map_err(Failure::failed)?,
        );
    }
    for user in &whom.users {
        made.push(authority.issue_user(user).map_err(Failure::failed)?);
    }
    Ok(made)
}

fn check_all(whom: &IssueArgs) -> Result<(), Failure> {
    if whom.nodes.is_empty() && whom.hosts.is_empty() && whom.users.is_empty() {
        return Err(Failure::usage(
            "nothing to issue: name nodes with --node, the hosts that clients connect to with --client-host, or \
             clients with --user",
        ));
    }
    for names in [&whom.nodes, &whom.users] {
        for (at, name) in names.iter().enumerate() {
            if names[..at].contains(name) {
                return Err(Failure::usage(format!("`{name}` is named twice")));
            }
        }
    }
    whom.users.iter().try_for_each(|user| check(user))?;
    for host in &whom.hosts {
        let name = host.strip_prefix("*.").unwrap_or(host);
        if ServerName::try_from(name).is_err() {
            return Err(Failure::usage(format!(
                "`{host}` is not a host: write a name or an IP address, without https:// and port"
            )));
        }
    }
    for node in whom.nodes.iter().filter(|node| *node != "*") {
        if [issue::CLIENT, issue::ALL].contains(&node.as_str()) {
            return Err(Failure::usage(format!(
                "`{node}` is a reserved directory name: give that node another node.id"
            )));
        }
        check(node)?;
    }
    Ok(())
}

fn check(name: &str) -> Result<(), Failure> {
    names::objection(name).map_or(Ok(()), |why| Err(Failure::usage(why)))
}

/// What was found out about one certificate.
struct Found {
    purpose: &'static str,
    file: PathBuf,
    problem: Option<String>,
    /// Does not change the exit code.
    warning: Option<String>,
    ends: Option<String>,
}

fn check_files(file: &std::path::Path, output: Output) -> Result<Exit, Failure> {
    let config = Low::from_file(file).and_then(|low| Config::resolve(&low));
    let config = config.map_err(Failure::usage)?;
    let found: Vec<Found> = of_nodes(&config)
        .into_iter()
        .chain(of_clients(&config))
        .collect();
    if found.is_empty() {
        return Err(Failure::usage(format!(
            "{} configures no certificates: set tls.peer_cert, tls.peer_key and tls.peer_ca for nodes, \
             tls.client_cert and tls.client_key for clients",
            file.display()
        )));
    }
    let problem = found.iter().find_map(|found| found.problem.clone());
    match output {
        Output::Json => {
            let each = found.iter().map(|found| {
                json!({
                    "purpose": found.purpose,
                    "file": found.file,
                    "problem": found.problem,
                    "warning": found.warning,
                    "ends": found.ends,
                })
            });
            let each: Vec<_> = each.collect();
            let ends = found.iter().filter_map(|found| found.ends.as_ref()).min();
            println!(
                "{}",
                json!({"valid": problem.is_none(), "problem": problem, "ends": ends, "certificates": each})
            );
        }
        Output::Text => {
            for found in &found {
                match (&found.problem, &found.ends) {
                    (None, Some(ends)) => {
                        println!("{} is valid until {ends}", found.file.display())
                    }
                    (problem, _) => println!("{}", problem.as_deref().unwrap_or("no certificate")),
                }
                if let (None, Some(warning)) = (&found.problem, &found.warning) {
                    eprintln!("tidegate: warning: {warning}");
                }
            }
        }
    }
    Ok(match problem {
        None => Exit::Success,
        Some(_) => Exit::Failure,
    })
}

fn of_nodes(config: &Config) -> Option<Found> {
    let files = &config.tls.peers.as_ref()?.files;
    let names = names::Names::new(&config.cluster.name);
    let material = files
        .read()
        .and_then(|contents| files.material(&contents, &names, &config.node.id, &clock::of_node()));
    Some(Found {
        purpose: "peer",
        file: files.cert.clone(),
        problem: material
            .as_ref()
            .map_or_else(|why| Some(why.clone()), |material| material.complaint()),
        warning: material
            .as_ref()
            .ok()
            .and_then(|material| material.expiry_warning()),
        ends: material.ok().and_then(|material| day(material.not_after)),
    })
}

fn of_clients(config: &Config) -> Option<Found> {
    let tls = config.tls.clients.as_ref()?;
    let (problem, warning, ends) = match ClientTls::open(tls.mode, tls.files.clone()) {
        Err(why) => (Some(why), None, None),
        Ok(listener) => {
            let status = listener.status();
            // Scripts rely on the exit code, which for clients has only ever covered the certificate's own expiry.
            match listener.is_expired() {
                true => (status.problem, None, day(status.ends)),
                false => (
                    None,
                    status.problem.or_else(|| listener.expiry_warning()),
                    day(status.ends),
                ),
            }
        }
    };
    Some(Found {
        purpose: "client",
        file: tls.files.cert.clone(),
        problem,
        warning,
        ends,
    })
}

fn day(seconds: i64) -> Option<String> {
    let at = time::OffsetDateTime::from_unix_timestamp(seconds).ok()?;
    Some(at.date().to_string())
}
