//! The cause of a forwarded call's failure reaches the replica, whatever the message says.

use tidegate_engine::log::meta;
use tidegate_engine::{Cause, Params};
use tidegate_proto::peer::v1::SessionClient;
use tidegate_replica::dial;
use tidegate_replica::sessions::remote_session::RemoteSession;
use tidegate_replica::wire::{Answer, Call, Terms};
use tidegate_testing::waiting::DEADLINE;

use crate::common::{Primary, settings};

const WRITE: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY)";

async fn open(primary: &Primary) -> RemoteSession {
    let cluster = meta::cluster_id(&mut primary.engine.store().reader().unwrap());
    let cluster = cluster.unwrap().unwrap().to_string();
    let mut client = dial::dial(&primary.url(), &settings()).await.unwrap();
    RemoteSession::open(&mut client, &cluster, "n2", &settings())
        .await
        .unwrap()
}

async fn failure(
    session: &mut RemoteSession,
    client: Option<SessionClient>,
) -> (Option<Cause>, String) {
    let call = Call::Execute {
        sql: WRITE.to_owned(),
        options: Default::default(),
        params: Params::default(),
        wants_rows: false,
        key: None,
    };
    let terms = Terms {
        client,
        ..Terms::default()
    };
    let answer = session
        .ask(None, call, terms, DEADLINE)
        .await
        .unwrap()
        .answer;
    let Answer::Failed(failure) = &answer else {
        panic!("{answer:?}");
    };
    (failure.cause, failure.message.clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handover_is_known_by_its_cause_and_not_by_its_words() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(dir.path()).await;
    let mut session = open(&primary).await;
    for words in ["other words", "n2 takes over; try again in a moment"] {
        let handover = (Some(Cause::Handover), words.to_owned());
        primary.engine.wind_down(words, DEADLINE);
        assert_eq!(failure(&mut session, None).await, handover);
        primary.engine.lift_fence();
        primary.engine.fence_for_handover(words);
        assert_eq!(failure(&mut session, None).await, handover);
        primary.engine.fence(words);
        assert_eq!(failure(&mut session, None).await, (None, words.to_owned()));
        primary.engine.lift_fence();
    }
    drop(session);
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_and_a_time_limit_arrive_as_values() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(dir.path()).await;
    let mut session = open(&primary).await;
    for (killed_by, time_limit_us, cause) in
        [(Some("ann"), 0, Cause::Killed), (None, 1, Cause::TimeLimit)]
    {
        let client = Some(SessionClient {
            session: 1,
            killed_by: killed_by.map(str::to_owned),
            time_limit_us,
            ..SessionClient::default()
        });
        assert_eq!(failure(&mut session, client).await.0, Some(cause));
    }
    drop(session);
    primary.stop().await;
}
