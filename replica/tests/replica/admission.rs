//! Who may follow, what a snapshot brings, and what ends a stream.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::Seq;
use tidegate_engine::protocol::Protocol;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tidegate_proto::peer::v1::replication_server::{Replication, ReplicationServer};
use tidegate_proto::peer::v1::snapshot_chunk::Kind;
use tidegate_replica::dial;
use tidegate_replica::follower::fixed_source;
use tidegate_replica::follower::state::{FollowerState, Phase};
use tidegate_replica::history::{History, Refusal, SnapshotReason, Standing};
use tidegate_replica::ids::Epoch;
use tidegate_replica::intake::{BatchEnd, PartHead};
use tidegate_replica::promise::Promise;
use tidegate_replica::wire::{self, Accepted, Greeting, Hello};
use tidegate_testing::waiting::in_time;
use tokio::sync::mpsc;
use tokio_stream::wrappers::{ReceiverStream, TcpListenerStream};
use tonic::{Request, Response, Status, Streaming};

use crate::common::{Primary, Replica, assert_equal, boot_id, node_id, settings};

#[tokio::test(flavor = "multi_thread")]
async fn a_node_of_another_cluster_is_refused_before_any_data() {
    let dir = tidegate_testing::scratch().unwrap();
    let ours = Primary::start(&dir.path().join("n1")).await;
    let other = Primary::start(&dir.path().join("other")).await;
    other.run(&["CREATE TABLE t (v)"]).await;
    let replica = Replica::start(&dir.path().join("n2"), &ours.url());
    replica.until_level(&ours).await;
    replica.stop().await;
    let replica = Replica::start(&dir.path().join("n2"), &other.url());
    let wrong = Phase::Refused(Refusal::WrongCluster);
    let state = replica.until("refused", |s| s.phase == wrong).await;
    let later = replica
        .until("two more dials", |s| {
            s.phase != wrong || s.failures > state.failures + 1
        })
        .await;
    assert_eq!(later.phase, wrong, "the refusal stands while it dials");
    assert_eq!((later.connects, later.taken.batches), (0, 0));
    replica.stop().await;
    ours.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_has_promised_acknowledges_nothing_to_an_older_primary() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    primary.run(&["CREATE TABLE t (v)"]).await;
    let promise = Promise::default();
    let source = fixed_source(primary.url());
    let replica = Replica::promising(&dir.path().join("n2"), source, promise.clone());
    replica.until_level(&primary).await;
    promise.raise(Epoch::new(2));
    let held = replica.engine().head().borrow().seq;
    primary.run(&["INSERT INTO t VALUES (1)"]).await;
    let fenced = Phase::Refused(Refusal::Fenced);
    replica.until("refused", |s| s.phase == fenced).await;
    let status = primary.followers.status();
    let acknowledged = status.borrow()[&node_id("n2")].applied;
    assert!(
        acknowledged <= held,
        "{acknowledged} after the promise at {held}"
    );
    replica.stop().await;
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn promises_go_by_the_epoch_of_the_shard_and_not_of_a_moved_database() {
    // The database is in epoch 2.
    for of_shard in [1, 7] {
        let dir = tidegate_testing::scratch().unwrap();
        Primary::start(&dir.path().join("n1")).await.stop().await;
        let primary = Primary::promoted(&dir.path().join("n1")).await;
        assert_eq!(primary.engine.epoch(), 2);
        primary.followers.serve_in(of_shard);
        let promise = Promise::default();
        promise.raise(Epoch::new(of_shard));
        let source = fixed_source(primary.url());
        let replica = Replica::promising(&dir.path().join("n2"), source, promise.clone());
        replica.until_level(&primary).await;
        primary.run(&["CREATE TABLE t (v)"]).await;
        let held = primary.head();
        primary.until("acknowledged", |s| s.applied >= held).await;

        promise.raise(Epoch::new(of_shard + 1));
        primary.run(&["INSERT INTO t VALUES (1)"]).await;
        let fenced = Phase::Refused(Refusal::Fenced);
        replica.until("refused", |s| s.phase == fenced).await;
        assert!(primary.followers.status().borrow()[&node_id("n2")].applied < primary.head());
        replica.stop().await;
        primary.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_dials_its_own_name_is_refused() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    let replica = Replica::start_as(&dir.path().join("n2"), &primary.url(), "n1", settings());
    let itself = Phase::Refused(Refusal::Itself);
    replica.until("refused", |s| s.phase == itself).await;
    replica.stop().await;
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_below_the_floor_receives_a_snapshot_and_follows() {
    let dir = tidegate_testing::scratch().unwrap();
    let before = [
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v)",
        "INSERT INTO t VALUES (1, 'from before'), (900, zeroblob(3000000))",
        "CREATE TRIGGER tr AFTER INSERT ON t BEGIN UPDATE t SET v = 'seen' WHERE id = new.id; END",
    ];
    let primary = Primary::adopt(&dir.path().join("n1"), &before).await;
    primary.run(&["INSERT INTO t VALUES (2, 'after')"]).await;
    let replica = Replica::start(&dir.path().join("n2"), &primary.url());
    let state = replica.until_level(&primary).await;
    assert_eq!(state.snapshots, 1);
    primary.run(&["INSERT INTO t VALUES (3, 'live')"]).await;
    replica.until("proven", |s| s.proof.equal.is_some()).await;
    replica.until_level(&primary).await;
    assert_equal(&primary, &replica);

    // Once is enough: after a restart it goes on from the log.
    replica.stop().await;
    let replica = Replica::start(&dir.path().join("n2"), &primary.url());
    assert_eq!(replica.until_level(&primary).await.snapshots, 0);
    assert_equal(&primary, &replica);
    replica.stop().await;
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_on_its_way_keeps_nobody_from_closing_the_database() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    // More than the connection takes by itself, so that the sender waits for its receiver.
    let rows = "INSERT INTO t VALUES (zeroblob(12000000)), (zeroblob(12000000))";
    primary.run(&["CREATE TABLE t (v)", rows]).await;
    let mut client = dial::dial(&primary.url(), &settings()).await.unwrap();
    let request = dial::request(pb::SnapshotRequest {
        protocol_version: tidegate_replica::previous_release::PROTOCOL_VERSION,
        cluster_id: String::new(),
        node_id: "n2".into(),
    });
    let mut chunks = client.snapshot(request).await.unwrap().into_inner();
    let first = chunks.message().await.unwrap().unwrap();
    assert!(matches!(first.kind, Some(Kind::Begin(_))));
    primary.current.send_replace(None);
    let let_go = async {
        while Arc::strong_count(&primary.engine) > 1 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    in_time("the database to be released", let_go)
        .await
        .expect("nobody holds the database");
    // And what was copied arrives.
    let mut last = first;
    while let Some(chunk) = chunks.message().await.unwrap() {
        last = chunk;
    }
    assert!(matches!(last.kind, Some(Kind::End(_))));
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_claims_more_than_it_was_sent_is_cut_off() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    primary.run(&["CREATE TABLE t (v)"]).await;
    let mut client = dial::dial(&primary.url(), &settings()).await.unwrap();
    let (out, outgoing) = mpsc::channel(8);
    out.send(hello("n2").encode()).await.unwrap();
    let far = Seq::new(1_000_000);
    out.send(wire::ack(far, far)).await.unwrap();
    let stream = client.follow(ReceiverStream::new(outgoing)).await.unwrap();
    let status = last_word(stream.into_inner()).await;
    assert_eq!(status.code(), tonic::Code::InvalidArgument, "{status:?}");
    let known = primary.until("cut off", |f| !f.connected).await;
    assert_eq!(known.applied, Seq::ZERO);
    assert!(known.ended.contains("1000000"), "{}", known.ended);
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_beyond_the_limit_is_not_even_read() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    let channel = tonic::transport::Endpoint::from_shared(primary.url()).unwrap();
    let mut client = ReplicationClient::new(channel.connect().await.unwrap());
    let mut message = hello("n2").encode();
    if let Some(pb::follower_message::Kind::Hello(hello)) = &mut message.kind {
        hello.capabilities = vec!["x".repeat(1 << 20)];
    }
    let (out, outgoing) = mpsc::channel(8);
    out.send(message).await.unwrap();
    let stream = client.follow(ReceiverStream::new(outgoing)).await.unwrap();
    let status = last_word(stream.into_inner()).await;
    assert!(status.message().contains("too large"), "{status:?}");
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_describes_itself_and_its_followers() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    let replica = Replica::start(&dir.path().join("n2"), &primary.url());
    replica.until("proven", |s| s.proof.equal.is_some()).await;
    primary.until("known", |f| f.report.is_some()).await;
    let described = dial::describe(&primary.url(), "test", &settings())
        .await
        .unwrap();
    assert_eq!(
        (described.node, described.role.as_str()),
        (node_id("n1"), "primary")
    );
    assert_eq!(described.history.openings().len(), 1);
    assert_eq!(described.followers.len(), 1);
    assert!(described.followers[0].proof.as_ref().unwrap().valid);
    replica.stop().await;
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_batch_ends_the_stream_and_nothing_of_it_is_applied() {
    for damage in [Damage::Crc, Damage::Hash, Damage::Gap] {
        let dir = tidegate_testing::scratch().unwrap();
        let address = serve_damaged(damage).await;
        let replica = Replica::start(&dir.path().join("n2"), &format!("http://{address}"));
        let state = replica.until("noticed", |s| s.failures > 0).await;
        assert_eq!((state.applied, state.taken.batches), (Seq::ZERO, 0));
        assert!(state.connects > 0);
        replica.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_cannot_be_applied_stalls_the_node_where_it_is() {
    let dir = tidegate_testing::scratch().unwrap();
    let address = serve_damaged(Damage::NotABatch).await;
    let replica = Replica::start(&dir.path().join("n2"), &format!("http://{address}"));
    let state = replica
        .until("stalled", |s| s.phase == Phase::Stalled)
        .await;
    assert_eq!(state.applied, Seq::ZERO);
    assert!(!state.detail.is_empty());
    replica.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_hears_of_changes_of_its_own_is_proven_no_longer() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    let rows = ["CREATE TABLE t (v)", "INSERT INTO t VALUES (1)"];
    primary.run(&rows).await;
    let source = tokio::sync::watch::Sender::new(Some(primary.url()));
    let data_dir = dir.path().join("n2");
    let replica = Replica::start_at(&data_dir, source.subscribe(), "n2", settings());
    replica.until_level(&primary).await;
    let proven = replica.until("proven", |s| s.proof.equal.is_some()).await;
    // From here on its source knows better, and helps it no further.
    let fork = Seq::new(proven.applied.get() - 1);
    let address = serve_damaged(Damage::Fork(fork)).await;
    source.send_replace(Some(format!("http://{address}")));
    let failed = |s: &FollowerState| s.failures > proven.failures;
    let state = replica.until("left alone", failed).await;
    assert!(state.proof.equal.is_none(), "{state:?}");
    replica.stop().await;
    primary.stop().await;
}

/// Opens a stream as the previous release does, which announces no protocol. Its first message comes with it.
async fn follow_unannounced(
    primary: &Primary,
    hello: pb::FollowerMessage,
) -> (String, Streaming<pb::SourceMessage>, impl Sized + use<>) {
    let mut client = dial::dial(&primary.url(), &settings()).await.unwrap();
    let (out, outgoing) = mpsc::channel(8);
    out.send(hello).await.unwrap();
    let stream = client.follow(ReceiverStream::new(outgoing)).await.unwrap();
    let mut stream = stream.into_inner();
    let first = stream.message().await.unwrap();
    (format!("{first:?}"), stream, out)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_without_the_capabilities_of_the_previous_release_is_told_both_ways_to_upgrade()
{
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    let mut message = hello("n2").encode();
    if let Some(pb::follower_message::Kind::Hello(hello)) = &mut message.kind {
        hello.capabilities.retain(|it| it != "mysql-duties");
    }
    let (greeting, ..) = follow_unannounced(&primary, message).await;
    for words in ["Refused", "every node to 0.5.0 first", "stop all nodes"] {
        assert!(greeting.contains(words), "{greeting}");
    }
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_stored_form_and_a_follower_of_the_previous_release_exclude_each_other() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(&dir.path().join("n1")).await;
    let (greeting, stream, _out) = follow_unannounced(&primary, hello("n2").encode()).await;
    assert!(greeting.contains("Accepted"), "{greeting}");
    let known = primary.until("attached", |it| it.connected).await;
    assert_eq!(known.protocol, Protocol::FLOOR);

    let engine = &primary.engine;
    let begin = || tokio::task::block_in_place(|| engine.begin_storing(Protocol::CURRENT, "it"));
    engine.members().set([("n2".into(), known.protocol)].into());
    let refused = begin().unwrap_err().to_string();
    assert!(refused.starts_with("it on n2: "), "{refused}");
    assert_eq!(engine.needed_protocol(), Protocol::FLOOR);

    // A replica that only its slot names counts as one of the previous release.
    engine.members().set([].into());
    begin().unwrap_err();

    // A follower that the primary takes for a later one loses its stream, and gets no other.
    engine
        .members()
        .set([("n2".into(), Protocol::CURRENT)].into());
    begin().unwrap();
    assert_eq!(engine.needed_protocol(), Protocol::CURRENT);
    let ended = last_word(stream).await;
    assert!(ended.message().contains("would misread"), "{ended:?}");
    let (greeting, ..) = follow_unannounced(&primary, hello("n2").encode()).await;
    assert!(greeting.contains("would misread"), "{greeting}");

    let replica = Replica::start_as(&dir.path().join("n3"), &primary.url(), "n3", settings());
    replica.until_level(&primary).await;
    let copy = replica.mount.current().borrow().clone().unwrap();
    assert_eq!(copy.needed_protocol(), Protocol::CURRENT);
    drop(copy);
    replica.stop().await;
    primary.stop().await;
}

pub fn hello(name: &str) -> Hello {
    Hello {
        node: node_id(name),
        boot: boot_id(),
        standing: Standing {
            cluster: None,
            history: History::default(),
            seq: Seq::ZERO,
        },
        promised: Epoch::default(),
        member: 0,
        differs: false,
    }
}

/// Reads a stream to its end; the end must say why.
async fn last_word(mut stream: Streaming<pb::SourceMessage>) -> Status {
    let reading = async {
        loop {
            match stream.message().await {
                Ok(Some(_)) => {}
                Ok(None) => panic!("the stream ended without a reason"),
                Err(status) => return status,
            }
        }
    };
    in_time("the end of the stream", reading)
        .await
        .expect("it ends")
}

/// What is wrong with the batch of a source that does not keep the rules.
#[derive(Debug, Clone, Copy)]
enum Damage {
    Crc,
    Hash,
    Gap,
    NotABatch,
    /// Nothing is sent: the follower is told that it has changes of its own after this position.
    Fork(Seq),
}

struct Damaged(Damage);

type Chunks<T> = Pin<Box<dyn tokio_stream::Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl Replication for Damaged {
    type FollowStream = Chunks<pb::SourceMessage>;
    type SnapshotStream = Chunks<pb::SnapshotChunk>;
    type RejoinStream = Chunks<pb::SourceMessage>;
    type SessionStream = tokio_stream::Empty<Result<pb::SessionReply, Status>>;

    async fn rejoin(
        &self,
        _: Request<Streaming<pb::RejoinRequest>>,
    ) -> Result<Response<Self::RejoinStream>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn session(
        &self,
        _: tonic::Request<Streaming<pb::SessionRequest>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        Err(Status::unimplemented("a damaged source has no sessions"))
    }

    async fn follow(
        &self,
        _: Request<Streaming<pb::FollowerMessage>>,
    ) -> Result<Response<Self::FollowStream>, Status> {
        let (out, messages) = mpsc::channel(8);
        if let Damage::Fork(fork) = self.0 {
            let reason = SnapshotReason::Forked { fork: Some(fork) };
            let greeting = Greeting::SnapshotRequired(reason, "for a test".into());
            out.send(Ok(greeting.encode())).await.ok();
            return Ok(Response::new(Box::pin(ReceiverStream::new(messages))));
        }
        let accepted = Greeting::Accepted(Accepted {
            cluster: tidegate_replica::ids::ClusterId::from_bytes([3; 16]),
            node: node_id("n1"),
            history: History::default(),
            head: Seq::new(5),
            floor: Seq::ZERO,
            heartbeat_interval_ms: 100,
            source_is_proven: true,
        });
        out.send(Ok(accepted.encode())).await.ok();
        out.send(Ok(damaged_part(self.0))).await.ok();
        // Held open: the follower has to end it.
        tokio::spawn(async move { out.closed().await });
        Ok(Response::new(Box::pin(ReceiverStream::new(messages))))
    }

    async fn snapshot(
        &self,
        _: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn describe(
        &self,
        _: Request<pb::DescribeRequest>,
    ) -> Result<Response<pb::DescribeReply>, Status> {
        Err(Status::unimplemented("not here"))
    }
}

fn damaged_part(damage: Damage) -> pb::SourceMessage {
    let data: &'static [u8] = b"this is not a batch";
    let mut head = PartHead {
        from: Seq::ZERO,
        to: Seq::new(5),
        offset: 0,
        crc32c: crc32c::crc32c(data),
        end: Some(BatchEnd {
            total_bytes: data.len() as u64,
            hash: xxhash_rust::xxh3::xxh3_128(data),
            committed_ms: 0,
        }),
    };
    match damage {
        Damage::Crc => head.crc32c ^= 1,
        Damage::Hash => head.end.as_mut().unwrap().hash ^= 1,
        Damage::Gap => head.from = Seq::new(2),
        Damage::NotABatch | Damage::Fork(_) => {}
    }
    wire::batch_part(&head, data.into())
}

async fn serve_damaged(damage: Damage) -> std::net::SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let service = ReplicationServer::new(Damaged(damage));
    let serving = tonic::transport::Server::builder()
        .add_service(service)
        .serve_with_incoming(TcpListenerStream::new(listener));
    tokio::spawn(serving);
    address
}
