//! `tidegate changes`: follows the change feed, to standard output or to a webhook.
//!
//! Events are passed on only when their `position` has arrived, so the receiver gets nothing of a batch that a broken
//! connection cut short. Until then they wait in a spool.

mod checkpoint;
mod stream;
mod webhook;

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use tidegate_replica::backoff::Backoff;
use tidegate_shell::address::{Access, CLIENT_DEFAULT, Node};
use tidegate_shell::database::Selection;
use tidegate_shell::{Failure, terminal, write_out};

use super::Exit;
use checkpoint::{Checkpoint, Form};
use stream::{Batch, Broken, Stream};
use webhook::{Webhook, WebhookArgs};

/// The wait after each round in which no node delivered anything: the first, and the longest.
const RECONNECT: Duration = Duration::from_millis(100);
const RECONNECT_MAX: Duration = Duration::from_secs(2);
/// Events are passed on in pieces of at most this size; a larger event goes alone.
const PIECE_BYTES: usize = 1 << 20;

/// What to follow, and where the events go.
#[derive(Args)]
pub struct ChangesArgs {
    /// Client addresses of nodes; when one fails, the next is used
    #[arg(value_name = "URL")]
    positional: Vec<String>,
    /// Client address of a node, if none is given as an argument; may be repeated
    #[arg(long, value_name = "URL", env = "TIDEGATE_URL")]
    url: Vec<String>,
    /// Tables to follow, separated by commas. Default: all
    #[arg(long, value_name = "NAMES")]
    tables: Option<String>,
    #[command(flatten)]
    form: Form,
    /// Position to begin after, or `start` to begin with the current rows. Default: the next change. A position in
    /// --position-file takes precedence
    #[arg(long, value_name = "POSITION")]
    since: Option<String>,
    /// File that keeps the position between runs; it is created if it does not exist
    #[arg(long, value_name = "FILE")]
    position_file: Option<PathBuf>,
    /// Exit after the first position, which is the node's current state
    #[arg(long)]
    once: bool,
    #[command(flatten)]
    webhook: WebhookArgs,
    #[command(flatten)]
    access: Access,
    #[command(flatten)]
    database: Selection,
}

/// Where the events go, and how far they have come.
struct Consumer {
    checkpoint: Checkpoint,
    webhook: Option<Webhook>,
    once: bool,
    /// It waits for nodes and proxies that are down.
    is_service: bool,
    batches: u64,
}

/// Runs until it is interrupted, or until no node will ever accept the request.
pub async fn run(args: ChangesArgs) -> Result<Exit, Failure> {
    let nodes = nodes(&args)?;
    let is_service = args.position_file.is_some() && !args.once;
    let mut consumer = Consumer {
        webhook: Webhook::open(&args.webhook)?,
        checkpoint: Checkpoint::open(args.position_file, args.tables, args.form, args.since)?,
        once: args.once,
        is_service,
        batches: 0,
    };
    let mut reported = vec![String::new(); nodes.len()];
    let mut backoff = Backoff::between(RECONNECT, RECONNECT_MAX);
    loop {
        let (before, mut refusals) = (consumer.batches, 0);
        for (index, node) in nodes.iter().enumerate() {
            let earlier = consumer.batches;
            let Some(broken) = consumer.follow(node).await? else {
                return Ok(Exit::Success);
            };
            refusals += usize::from(broken.is_permanent);
            let never_started = !is_service && consumer.batches == 0 && index + 1 == nodes.len();
            if refusals == nodes.len() || never_started {
                return Err(Failure::usage(broken.message));
            }
            if consumer.batches > earlier || reported[index] != broken.message {
                warn(&format!("{}; reconnecting", broken.message));
                reported[index] = broken.message;
            }
        }
        if consumer.batches > before {
            backoff.reset();
        }
        tokio::time::sleep(backoff.pause()).await;
    }
}

fn nodes(args: &ChangesArgs) -> Result<Vec<Node>, Failure> {
    let urls = match args.positional.is_empty() {
        true => &args.url,
        false => &args.positional,
    };
    if urls.is_empty() {
        return Ok(vec![
            args.database.on(args.access.node(None, CLIENT_DEFAULT)?)?,
        ]);
    }
    let open = |url: &String| args.database.on(Node::open(url, &args.access)?);
    urls.iter().map(open).collect()
}

impl Consumer {
    /// Follows one node. Returns why its stream ended, or `None` when the work is done.
    async fn follow(&mut self, node: &Node) -> Result<Option<Broken>, Failure> {
        let mut stream = match Stream::open(node, &self.checkpoint.path(), self.is_service).await {
            Ok(stream) => stream,
            Err(broken) => return Ok(Some(broken)),
        };
        loop {
            let batch = match stream.next_batch().await? {
                Ok(batch) => batch,
                Err(broken) => return Ok(Some(broken)),
            };
            self.deliver(&batch).await?;
            self.batches += 1;
            if self.once && batch.position != tidegate_feed::START {
                return Ok(None);
            }
        }
    }

    async fn deliver(&mut self, batch: &Batch) -> Result<(), Failure> {
        if batch.has_changes {
            self.checkpoint.begin(batch)?;
        }
        if batch.has_changes || self.webhook.is_none() {
            let mut piece = String::new();
            for line in BufReader::new(batch.lines.reader()).lines() {
                let line = line.map_err(Failure::failed)?;
                if !piece.is_empty() && piece.len() + line.len() + 2 > PIECE_BYTES {
                    self.send(&std::mem::take(&mut piece)).await?;
                }
                piece.extend([line.as_str(), "\n"]);
            }
            self.send(&piece).await?;
        }
        self.checkpoint.finish(&batch.position)
    }

    async fn send(&mut self, lines: &str) -> Result<(), Failure> {
        let Some(webhook) = &mut self.webhook else {
            return write_out(lines.as_bytes());
        };
        let sequence = || self.checkpoint.next_sequence();
        webhook.post(lines, sequence, warn).await
    }
}

fn warn(message: &str) {
    eprintln!("tidegate: {}", terminal::inert(message, &std::io::stderr()));
}
