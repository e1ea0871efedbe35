//! Who is answered by a node, call by call: strangers of every kind against the table in `docs/security.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore};
use serde_json::{Value, json};
use tidegate_access::tls::material::provider;
use tidegate_e2e::certs::certificates;
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions};
use tidegate_engine::change::Touched;
use tidegate_engine::codec;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::control_client::ControlClient;
use tidegate_proto::peer::v1::dashboard_client::DashboardClient;
use tidegate_replica::dial;
use tidegate_replica::link::{Connect, Link};
use tidegate_replica::settings::Settings;
use tokio_rustls::TlsConnector;
use tokio_stream::StreamExt;
use tonic::codegen::http::Uri;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::flags;

/// Shows whatever certificate it was given, which a node would not do.
#[derive(Debug)]
struct Stranger(Arc<ClientConfig>);

impl Connect for Stranger {
    fn connect(&'static self, to: Uri) -> Pin<Box<dyn Future<Output = io::Result<Link>> + Send>> {
        Box::pin(async move {
            let name = ServerName::try_from("tidegate.tidegate.internal");
            let connector = TlsConnector::from(self.0.clone());
            let stream = dial::tcp(&to).await?;
            let stream = connector.connect(name.map_err(io::Error::other)?, stream);
            Ok(Box::new(stream.await?) as Link)
        })
    }
}

/// With the certificate of one folder, and a CA of another that knows the nodes.
pub fn stranger(shown: &Path, trusted: &Path) -> Result<&'static dyn Connect> {
    let mut authorities = RootCertStore::empty();
    authorities.add(CertificateDer::from_pem_file(trusted.join("ca.crt"))?)?;
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .with_root_certificates(authorities)
        .with_client_auth_cert(
            vec![CertificateDer::from_pem_file(shown.join("tls.crt"))?],
            PrivateKeyDer::from_pem_file(shown.join("tls.key"))?,
        )?;
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Box::leak(Box::new(Stranger(Arc::new(config)))))
}

pub fn settings(connect: Option<&'static dyn Connect>) -> Settings {
    Settings {
        connect,
        ..Settings::default()
    }
}

pub fn asking(node: &str) -> pb::DescribeRequest {
    pb::DescribeRequest {
        node_id: node.to_owned(),
        ..pb::DescribeRequest::default()
    }
}

/// What a stream begins with.
async fn first<T: std::fmt::Debug>(mut answers: Streaming<T>) -> Result<String, Status> {
    Ok(format!("{:?}", answers.message().await?))
}

/// Makes one call in the name of `node`: the first word of the answer.
async fn call(name: &str, node: &str, url: &str, settings: &Settings) -> Result<String, Status> {
    let unreached = |error: tidegate_replica::Error| Status::from_error(Box::new(error));
    let mut rows = dial::dial(url, settings).await.map_err(unreached)?;
    let endpoint = dial::endpoint(url, settings).map_err(unreached)?;
    let mut control = ControlClient::new(dial::connect_lazy(&endpoint, settings));
    let mut databases =
        pb::databases_client::DatabasesClient::new(dial::connect_lazy(&endpoint, settings));
    let mut dashboard = DashboardClient::new(dial::connect_lazy(&endpoint, settings));
    let (node_id, cluster_id) = (node.to_owned(), "0".repeat(32));
    let hello = pb::Hello {
        protocol_version: 1,
        node_id: node_id.clone(),
        boot_id: vec![7; 16],
        ..pb::Hello::default()
    };
    let question = pb::ControlMessage {
        node: node_id.clone(),
        ..pb::ControlMessage::default()
    };
    match name {
        "Replication/Follow" => {
            let kind = pb::follower_message::Kind::Hello(hello);
            let said = pb::FollowerMessage { kind: Some(kind) };
            // Nothing ends the stream before it is answered.
            let said = tokio_stream::once(said).chain(tokio_stream::pending());
            first(rows.follow(dial::request(said)).await?.into_inner()).await
        }
        "Replication/Snapshot" => {
            let said = pb::SnapshotRequest {
                protocol_version: 1,
                cluster_id,
                node_id,
            };
            first(rows.snapshot(dial::request(said)).await?.into_inner()).await
        }
        "Replication/Rejoin" => {
            let ask = pb::RejoinAsk {
                hello: Some(hello),
                keys: codec::encode_keys(&Touched::default()),
                ..pb::RejoinAsk::default()
            };
            let kind = pb::rejoin_request::Kind::Ask(ask);
            let said = tokio_stream::once(pb::RejoinRequest { kind: Some(kind) });
            first(rows.rejoin(dial::request(said)).await?.into_inner()).await
        }
        "Replication/Session" => {
            let open = pb::SessionOpen {
                cluster_id,
                node_id,
            };
            let said = pb::SessionRequest {
                kind: Some(pb::session_request::Kind::Open(open)),
                ..pb::SessionRequest::default()
            };
            let said = tokio_stream::once(said).chain(tokio_stream::pending());
            first(rows.session(dial::request(said)).await?.into_inner()).await
        }
        "Replication/Describe" => {
            let answer = rows.describe(dial::request(asking(node))).await?;
            Ok(format!("{answer:?}"))
        }
        "Control/Consensus" => Ok(format!("{:?}", control.consensus(question).await?)),
        "Control/Lease" => Ok(format!("{:?}", control.lease(question).await?)),
        "Dashboard/Relay" => {
            let said = pb::RelayRequest {
                node: node_id,
                ..pb::RelayRequest::default()
            };
            Ok(format!("{:?}", dashboard.relay(said).await?))
        }
        "Tunnel/Open" => {
            let opening = pb::TunnelOpening {
                node: node_id,
                ..Default::default()
            };
            let said = pb::TunnelFrame {
                opening: Some(opening),
                ..Default::default()
            };
            let channel = dial::connect_lazy(&endpoint, settings);
            let mut tunnels = pb::tunnel_client::TunnelClient::new(channel);
            first(tunnels.open(tokio_stream::once(said)).await?.into_inner()).await
        }
        "Databases/Ask" => Ok(format!("{:?}", databases.ask(question).await?)),
        "Control/Ask" => Ok(format!("{:?}", control.ask(question).await?)),
        "Repairs/Ask" => {
            let mut repairs =
                pb::repairs_client::RepairsClient::new(dial::connect_lazy(&endpoint, settings));
            Ok(format!("{:?}", repairs.ask(question).await?))
        }
        _ => Err(Status::internal(
            "this test does not know how to make the call",
        )),
    }
}

/// As the page says it.
fn verdict(answer: &Result<String, Status>) -> &'static str {
    let told = match answer {
        Ok(answer) => answer.as_str(),
        // The other end has said nothing.
        Err(status) if status.source().is_some() => return "not let in",
        Err(status) => status.message(),
    };
    match told.contains("your certificate is for") {
        true => "refused",
        false => "answered",
    }
}

/// Every call that the definition of the protocol has.
fn defined_calls() -> Result<BTreeSet<String>> {
    let file = "../proto/proto/tidegate/peer/v1/peer.proto";
    let text = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file))?;
    let (mut service, mut calls) = ("", BTreeSet::new());
    for line in text.lines().map(str::trim_start) {
        if let Some(name) = line.strip_prefix("service ") {
            service = name.trim_end_matches(" {");
        } else if let Some((name, _)) = line.strip_prefix("rpc ").and_then(|l| l.split_once('(')) {
            calls.insert(format!("{service}/{name}"));
        }
    }
    Ok(calls)
}

/// What the page says of each call, by column.
type Told = BTreeMap<String, Vec<String>>;

/// The page's table, with the names of its columns.
fn told_calls() -> Result<(Vec<String>, Told)> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/security.md");
    let page = std::fs::read_to_string(file)?;
    let cells = |row: &str| -> Vec<String> {
        let cells = row.trim_matches('|').split('|').skip(1);
        cells.map(|cell| cell.trim().to_owned()).collect()
    };
    let mut rows = page
        .lines()
        .skip_while(|line| !line.starts_with("| call |"));
    let columns = cells(rows.next().context("the table")?);
    let mut told = BTreeMap::new();
    for row in rows.skip(1).take_while(|line| line.starts_with('|')) {
        let first = row.trim_matches('|').split('|').next().unwrap_or_default();
        for call in first.split('`').skip(1).step_by(2) {
            told.insert(call.to_owned(), cells(row));
        }
    }
    Ok((columns, told))
}

#[tokio::test]
async fn every_call_between_nodes_is_answered_as_the_page_says() -> Result<()> {
    let (columns, told) = told_calls()?;
    let defined = defined_calls()?;
    ensure!(told.keys().eq(&defined), "{told:#?}\n{defined:#?}");
    let dir = tidegate_e2e::scratch()?;
    let certs = certificates(dir.path(), &["n1", "n2", "n3"]).await?;
    let foreign = certificates(&dir.path().join("foreign"), &["n2"]).await?;
    // Another cluster, whose CA the node trusts as well.
    let shed = dir.path().join("shed");
    let words = ["certs", "init", shed.to_str().context("UTF-8")?];
    let words = [&words[..], &["--cluster", "shed", "--node", "n2"]].concat();
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(code == 0, "{said}");
    let both = [&certs, &shed].map(|dir| std::fs::read(dir.join("ca.crt")));
    let [ours, theirs] = both;
    std::fs::write(certs.join("n1/ca.crt"), [ours?, theirs?].concat())?;

    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra.extend(flags(&certs, "n1", "require"));
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let url = node.options().peer_url();
    let callers = [
        ("no TLS", None),
        (
            "another authority",
            Some(stranger(&foreign.join("n2"), &certs)?),
        ),
        ("another cluster", Some(stranger(&shed.join("n2"), &certs)?)),
        ("another node", Some(stranger(&certs.join("n3"), &certs)?)),
        ("the right one", Some(stranger(&certs.join("n2"), &certs)?)),
    ];
    ensure!(columns == callers.map(|(who, _)| who), "{columns:?}");
    let mut wrong = Vec::new();
    for (name, cells) in &told {
        for ((who, connect), cell) in callers.iter().zip(cells) {
            let answer = call(name, "n2", &url, &settings(*connect)).await;
            if verdict(&answer) != cell {
                wrong.push(format!("{name}, {who}: {answer:?}, not {cell}"));
            }
        }
    }
    ensure!(wrong.is_empty(), "{wrong:#?}");
    Ok(())
}

/// What a member answers to a question of the control plane that `node` asks.
async fn asked(
    client: &mut ControlClient<Channel>,
    node: &str,
    what: &str,
    question: Value,
) -> Result<Value, Status> {
    let message = pb::ControlMessage {
        body: question.to_string().into_bytes(),
        node: node.to_owned(),
    };
    let answer = match what {
        "Consensus" => client.consensus(message).await?,
        "Lease" => client.lease(message).await?,
        _ => client.ask(message).await?,
    };
    serde_json::from_slice(&answer.into_inner().body)
        .map_err(|error| Status::internal(error.to_string()))
}

/// A question for the lease of an epoch, by a peer that knows the members by this entry of the log.
fn renewal(to: &Value, epoch: u64, listed: &Value) -> Value {
    json!({"to": to, "call": {"Renew": {"epoch": epoch, "listed": listed}}})
}

#[tokio::test]
async fn a_member_renews_no_lease_and_asks_for_no_vote_for_another() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let names = ["n1", "n2", "n3"];
    let certs = certificates(dir.path(), &names).await?;
    let mut all = Vec::new();
    for name in names {
        let mut options = NodeOptions::primary(name, &dir.path().join(name))?;
        options.extra.extend(flags(&certs, name, "require"));
        all.push(options);
    }
    let mut cluster = Managed::of(all, &["--ack", "1"]).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    let (voter, liar) = ((primary + 1) % 3, names[(primary + 2) % 3]);
    let mut ids = Vec::new();
    let mut clients = Vec::new();
    for node in &cluster.nodes {
        let settings = settings(Some(stranger(&certs.join(liar), &certs)?));
        let endpoint = dial::endpoint(&node.options().peer_url(), &settings)?;
        let mut client = ControlClient::new(dial::connect_lazy(&endpoint, &settings));
        let who = asked(&mut client, liar, "Ask", json!({"Meet": {"name": liar}})).await?;
        ids.push(who["id"].clone());
        clients.push(client);
    }
    let status = cluster.nodes[primary]
        .client()
        .health_json("/status")
        .await?;
    let epoch = status["epoch"].as_u64().context("an epoch")?;
    let renew = json!({"Renew": {"epoch": epoch, "listed": null}});
    let candidate = json!({"term": 1_000_000, "node_id": ids[primary]});
    let vote = json!({"leader_id": candidate, "committed": false});
    let vote = json!({"Vote": {"vote": vote, "last_log_id": null}});
    for (what, call) in [("Lease", renew), ("Consensus", vote)] {
        let question = json!({"to": ids[voter], "call": call});
        // In its own name, and in that of the primary.
        for node in [liar, names[primary]] {
            let answer = asked(&mut clients[voter], node, what, question.clone()).await;
            let refused = answer.as_ref().is_err_and(|status| {
                let told = format!("not for the node {}", names[primary]);
                status.message().contains(&told)
            });
            ensure!(refused, "{what} as {node}: {answer:?}");
        }
    }
    // Nobody leads in an epoch that the voter has not heard of: to hold others off for it would
    // end the lease of the one who leads.
    let settings = settings(Some(stranger(&certs.join(names[primary]), &certs)?));
    let url = cluster.nodes[voter].options().peer_url();
    let endpoint = dial::endpoint(&url, &settings)?;
    let mut speaker = ControlClient::new(dial::connect_lazy(&endpoint, &settings));
    // Members know each other by the first entry of their log, as they were founded.
    let listed = json!({"leader_id": {"term": 0, "node_id": 0}, "index": 0});
    let question = renewal(&ids[voter], epoch + 1_000, &listed);
    let answer = asked(&mut clients[voter], liar, "Lease", question).await?;
    ensure!(answer.is_null(), "{answer}");
    let question = renewal(&ids[voter], epoch, &listed);
    let answer = asked(&mut speaker, names[primary], "Lease", question).await?;
    ensure!(!answer.is_null(), "the primary lost its lease");
    Ok(())
}
