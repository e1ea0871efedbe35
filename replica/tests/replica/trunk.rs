//! Streams that share a connection.

use tidegate_replica::dial;
use tidegate_replica::follower::trunk::Trunk;
use tidegate_replica::source::service::STALLED_STREAMS_MAX;
use tidegate_replica::wire::Asking;
use tidegate_testing::waiting::in_time;
use tokio_stream::StreamExt;

use crate::admission::hello;
use crate::common::{Primary, settings};

#[tokio::test(flavor = "multi_thread")]
async fn followers_that_read_nothing_hold_up_no_other_call() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start(dir.path()).await;
    // This nearly fills the window of each stream.
    let fill = "INSERT INTO t SELECT randomblob(100000) FROM generate_series(1, 40)";
    primary.run(&["CREATE TABLE t (v)", fill]).await;
    let (trunk, mut stalled) = (Trunk::default(), Vec::new());
    for number in 1..STALLED_STREAMS_MAX {
        let hello = hello(&format!("stalled{number}"));
        let node = hello.node.clone();
        let (mut client, seat) = trunk.client(&primary.url(), &settings()).unwrap();
        let said = tokio_stream::once(hello.encode()).chain(tokio_stream::pending());
        stalled.push((client.follow(dial::request(said)).await.unwrap(), seat));
        let mut register = primary.followers.status();
        let sent =
            register.wait_for(|all| all.get(&node).is_some_and(|it| it.bytes_sent > 4_000_000));
        drop(in_time("the batch to leave", sent).await.unwrap().unwrap());
    }
    let (mut client, _seat) = trunk.client(&primary.url(), &settings()).unwrap();
    let asked = client.describe(dial::request(Asking::named("n2").encode()));
    in_time("an answer", asked).await.unwrap().unwrap();
    drop(stalled);
    primary.stop().await;
}
