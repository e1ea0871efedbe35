//! Each test brings a node into a condition, and asks for a row at every exit.
//!
//! The expectations are written down here, and not taken from the daemon's table. A replica is asked while its primary is
//! down, so that nothing is forwarded.

use std::time::Duration;

use serde_json::json;
use tidegate_e2e::listed::promote_offline;
use tidegate_e2e::node::tidegate;
use tidegate_replica::history::Standing;
use tidegate_replica::ids::{BootId, Epoch, NodeId};
use tidegate_replica::sessions::remote_session::RemoteSession;
use tidegate_replica::source::rejoining;
use tidegate_replica::wire::{FromSource, Hello, RejoinAsk};
use tokio_stream::StreamExt;

use super::*;

const MARK: &str = "the-row-that-may-leave";
const EDIT: &str = "UPDATE t SET a = 'edited' WHERE rowid = 1";
/// `export` is a file without a warning, and `warned` is one with it.
const EXITS: &str =
    "sql forwarded feed mirror fork stream rejoin snapshot archive backup download export warned";
/// An exit that must give nothing may also stay silent.
const SILENCE: Duration = Duration::from_secs(3);

struct Scene {
    nodes: Vec<Node>,
    /// A follower that stands here lacks the row.
    before: Standing,
    dir: tempfile::TempDir,
}

impl Scene {
    /// Leaves a static cluster that has the row, and is stopped.
    async fn of(ids: &[&str]) -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let mut nodes = started(dir.path(), ids).await?;
        fill(&mut nodes).await?;
        Self::with(nodes, dir).await
    }

    async fn with(mut nodes: Vec<Node>, dir: tempfile::TempDir) -> Result<Self> {
        let url = nodes[0].client().url();
        let (code, said) = tidegate(&["db", "enable", "--url", &url], LIMIT).await?;
        ensure!(code == 0, "{said}");
        run_soon(&nodes[0], "CREATE TABLE shown (a)").await?;
        let told = dial::describe(
            &nodes[0].options().peer_url(),
            "probe",
            &Settings::default(),
        )
        .await?;
        let before = Standing {
            cluster: told.cluster,
            history: told.history,
            seq: told.head,
        };
        run_soon(&nodes[0], &format!("INSERT INTO shown VALUES ('{MARK}')")).await?;
        run_soon(&nodes[0], "INSERT INTO t VALUES ('last')").await?;
        for node in &mut nodes {
            wait_count(node, ROWS + 1).await?;
        }
        for node in nodes.iter_mut().rev() {
            node.stop()?;
        }
        Ok(Self { nodes, before, dir })
    }

    /// Starts the node that will be asked. Only this one may write the archive, which is empty so far.
    async fn start(&mut self, at: usize, state: &str) -> Result<()> {
        let flags = [
            "--sync-enabled".to_owned(),
            format!("--backup-to={}", self.dir.path().join("archive").display()),
            format!("--backup-uploader={}", self.nodes[at].options().id),
        ];
        for node in &mut self.nodes {
            node.options_mut().extra.extend(flags.clone());
        }
        self.nodes[at].spawn()?;
        wait_state(&mut self.nodes[at], state).await
    }

    fn edit(&self, at: usize, sql: &str) -> Result<()> {
        Ok(rusqlite::Connection::open(self.nodes[at].database())?.execute_batch(sql)?)
    }

    /// Requires that exactly these exits give the row.
    async fn expect(&self, at: usize, open: &str) -> Result<()> {
        let node = &self.nodes[at];
        for exit in open.split_whitespace() {
            self.wait_open(at, exit).await?;
        }
        let closed = EXITS
            .split(' ')
            .filter(|exit| !open.split(' ').any(|it| it == *exit));
        let asked = closed.map(|exit| async move {
            let answer = tokio::time::timeout(SILENCE, self.ask(node, exit)).await;
            matches!(answer, Ok(Ok(()))).then_some(exit)
        });
        let leaks = Vec::from_iter(
            futures_util::future::join_all(asked)
                .await
                .into_iter()
                .flatten(),
        );
        ensure!(leaks.is_empty(), "rows leave by {leaks:?}");
        Ok(())
    }

    async fn wait_open(&self, at: usize, exit: &str) -> Result<()> {
        let wait = Wait::new(format!("the row at the exit `{exit}`"));
        while let Err(why) = self.ask(&self.nodes[at], exit).await {
            wait.pause().await.context(why)?;
        }
        Ok(())
    }

    /// Succeeds if the exit gives the row.
    async fn ask(&self, node: &Node, exit: &str) -> Result<()> {
        let client = node.client();
        let shown = match exit {
            "sql" => format!("{:?}", run(node, "SELECT a FROM shown").await?),
            "feed" => feed(node).await?,
            "mirror" => {
                let info: serde_json::Value = serde_json::from_str(&client.get("/info").await?.1)?;
                let generation = info["current_generation"]
                    .as_u64()
                    .with_context(|| info.to_string())?;
                client.get(&format!("/export/{generation}")).await?.1
            }
            "fork" => fork(node).await?,
            "archive" => return archive(node).await,
            "backup" => {
                let (code, said) = client.post("/admin/v1/backup", &json!({})).await?;
                ensure!(code == 200, "{said}");
                return Ok(());
            }
            "download" => client.get("/admin/v1/copy").await?.1,
            "export" | "warned" => {
                let (_, file) = client.get("/admin/v1/copy?unready").await?;
                let head = file.lines().next().unwrap_or_default();
                ensure!(
                    head.contains(r#""warning""#) == (exit == "warned"),
                    "{head}"
                );
                file
            }
            _ => return self.ask_as_peer(&node.options().peer_url(), exit).await,
        };
        ensure!(shown.contains(MARK), "{shown:.300}");
        Ok(())
    }

    async fn ask_as_peer(&self, url: &str, exit: &str) -> Result<()> {
        let settings = Settings::default();
        let cluster_id = self.before.cluster.context("an id")?.to_string();
        let mut peer = dial::dial(url, &settings).await?;
        let hello = Hello {
            node: NodeId::new("probe")?,
            boot: BootId::new([7; 16]),
            standing: self.before.clone(),
            promised: Epoch::new(0),
            member: 0,
            differs: false,
        };
        match exit {
            "forwarded" => {
                let opened = RemoteSession::open(&mut peer, &cluster_id, "probe", &settings).await;
                ensure!(opened.is_ok(), "no session was opened");
            }
            "stream" => {
                let said = tokio_stream::once(hello.encode()).chain(tokio_stream::pending());
                let mut request = dial::request(said);
                request
                    .metadata_mut()
                    .insert("tidegate-databases", "1".parse()?);
                let mut heard = peer.follow(request).await?.into_inner();
                let greeting = FromSource::decode(heard.message().await?.context("a greeting")?)?;
                ensure!(matches!(greeting, FromSource::Accepted(_)), "{greeting:?}");
            }
            "rejoin" => {
                let (fork, keys) = (self.before.seq, [("t".to_owned(), vec![1])].into());
                rejoining::fetch(
                    url,
                    RejoinAsk { hello, fork, keys },
                    &settings,
                    self.dir.path(),
                )
                .await?;
            }
            "snapshot" => {
                let request = SnapshotRequest {
                    protocol_version: tidegate_replica::previous_release::PROTOCOL_VERSION,
                    cluster_id,
                    node_id: "probe".to_owned(),
                };
                let mut chunks = peer.snapshot(dial::request(request)).await?.into_inner();
                chunks.message().await?.context("a chunk")?;
            }
            _ => panic!("there is no exit `{exit}`"),
        }
        Ok(())
    }
}

async fn feed(node: &Node) -> Result<String> {
    let url = format!(
        "{}/v1/changes?tables=shown&rows=true&since=start",
        node.client().url()
    );
    let http = tidegate_e2e::client::plain_http().timeout(LIMIT).build()?;
    let (mut response, mut events) = (http.get(url).send().await?, String::new());
    while !events.contains(MARK)
        && let Some(chunk) = response.chunk().await?
    {
        events += &String::from_utf8_lossy(&chunk);
    }
    Ok(events)
}

async fn fork(node: &Node) -> Result<String> {
    let (client, url) = (node.client(), node.client().url());
    let (code, said) = tidegate(&["db", "fork", "default", "twin", "--url", &url], LIMIT).await?;
    ensure!(code == 0, "{said}");
    let twin = client.in_database("twin");
    Ok(format!(
        "{:?}",
        twin.execute("SELECT a FROM shown", &[]).await
    ))
}

/// Succeeds if the archive has reached the node's position.
async fn archive(node: &Node) -> Result<()> {
    let head = dial::describe(&node.options().peer_url(), "probe", &Settings::default())
        .await?
        .head;
    let told = node.client().health_json("/status").await?;
    ensure!(
        told["backup"]["position"].as_u64() >= Some(head.get().max(1)),
        "{}",
        told["backup"]
    );
    Ok(())
}

#[tokio::test]
async fn a_sound_primary_opens_every_exit() -> Result<()> {
    let mut scene = Scene::of(&["n1"]).await?;
    scene.start(0, "ready").await?;
    scene.expect(0, EXITS.trim_end_matches(" warned")).await
}

#[tokio::test]
async fn an_edited_lone_primary_opens_every_exit() -> Result<()> {
    let mut scene = Scene::of(&["n1"]).await?;
    scene.edit(0, EDIT)?;
    scene.start(0, "ready").await?;
    scene.expect(0, EXITS.trim_end_matches(" warned")).await
}

#[tokio::test]
async fn a_drained_primary_takes_no_backup_on_demand() -> Result<()> {
    let mut scene = Scene::of(&["n1"]).await?;
    scene.start(0, "ready").await?;
    order(&scene.nodes[0], "drain", &[]).await?;
    wait_state(&mut scene.nodes[0], "draining").await?;
    run(&scene.nodes[0], "INSERT INTO shown VALUES (1)").await?;
    scene
        .expect(
            0,
            "sql forwarded feed mirror stream rejoin snapshot archive warned fork",
        )
        .await
}

#[tokio::test]
async fn a_damaged_primary_gives_rows_but_no_whole_copy() -> Result<()> {
    let mut scene = Scene::of(&["n1"]).await?;
    scene.start(0, "ready").await?;
    scene.wait_open(0, "archive").await?;
    let node = &mut scene.nodes[0];
    strike_running(node, Harm::Bit).await?;
    run(node, "INSERT INTO shown VALUES (1)").await?;
    scene
        .expect(0, "sql forwarded feed stream rejoin archive")
        .await
}

#[tokio::test]
async fn a_primary_that_starts_damaged_gives_no_feed_or_archive() -> Result<()> {
    let mut scene = Scene::of(&["n1"]).await?;
    Harm::Bit.strike(&scene.nodes[0].database())?;
    scene.start(0, "io_error").await?;
    // A rejoin is permitted, but a node that refuses writes cannot record the slot for it.
    scene.expect(0, "sql forwarded stream").await
}

#[tokio::test]
async fn an_edited_primary_with_a_replica_opens_no_exit() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    scene.edit(0, EDIT)?;
    scene.nodes[0].options_mut().extra.clear();
    scene.start(0, "io_error").await?;
    scene.expect(0, "").await
}

#[tokio::test]
async fn an_unverified_replica_serves_peers_but_no_client() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    scene.start(1, "catching_up").await?;
    scene.expect(1, "stream rejoin snapshot warned").await
}

#[tokio::test]
async fn an_edited_replica_gives_nothing_to_peers() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    scene.edit(1, EDIT)?;
    scene.start(1, "catching_up").await?;
    scene.expect(1, "warned").await
}

#[tokio::test]
async fn an_edited_member_gives_only_a_file_until_it_is_judged() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (cluster, _) = trio(dir.path()).await?;
    let mut scene = Scene::with(cluster.nodes, dir).await?;
    scene.edit(1, EDIT)?;
    scene.start(1, "catching_up").await?;
    scene.expect(1, "warned").await
}

#[tokio::test]
async fn a_replica_in_doubt_gives_only_a_file_with_a_warning() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    // A crash of release 0.4.0 leaves this.
    std::fs::write(scene.nodes[1].database().with_file_name("unconfirmed"), "")?;
    scene.start(1, "catching_up").await?;
    scene.expect(1, "warned").await
}

#[tokio::test]
async fn a_diverged_replica_gives_clients_only_a_file_with_a_warning() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    scene.edit(1, EDIT)?;
    tidegate_engine::damage::write_sums(&scene.nodes[1].options().data_dir)?;
    scene.start(1, "catching_up").await?;
    scene.nodes[0].spawn()?;
    wait_state(&mut scene.nodes[1], "diverged").await?;
    scene.nodes[0].kill()?;
    scene.expect(1, "stream rejoin snapshot warned").await
}

#[tokio::test]
async fn an_empty_replica_opens_no_exit() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    std::fs::remove_dir_all(&scene.nodes[1].options().data_dir)?;
    scene.start(1, "catching_up").await?;
    scene.expect(1, "").await?;
    let node = &scene.nodes[1];
    ensure!(node.client().get("/admin/v1/copy?unready").await?.0 == 503);
    Ok(())
}

#[tokio::test]
async fn a_stalled_replica_gives_clients_only_a_file_with_a_warning() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    scene.edit(1, "CREATE UNIQUE INDEX only_here ON t (a)")?;
    tidegate_engine::damage::write_sums(&scene.nodes[1].options().data_dir)?;
    scene.nodes[0].spawn()?;
    scene.nodes[0].wait_ready(LIMIT).await?;
    run_soon(&scene.nodes[0], "INSERT INTO t VALUES ('last')").await?;
    scene.start(1, "stalled").await?;
    scene.nodes[0].kill()?;
    scene.expect(1, "stream rejoin snapshot warned").await
}

#[tokio::test]
async fn a_fenced_primary_gives_no_default_read_no_feed_and_no_backup_but_a_file() -> Result<()> {
    let mut scene = Scene::of(&["n1", "n2"]).await?;
    scene.start(0, "ready").await?;
    // It commits nothing once it is fenced, so the archive has the row from before.
    scene.wait_open(0, "archive").await?;
    promote_offline(scene.nodes[1].options()).await?;
    scene.nodes[1].spawn()?;
    wait_state(&mut scene.nodes[0], "fenced").await?;
    scene.nodes[1].kill()?;
    // It cannot record a slot for a new peer either.
    scene.expect(0, "forwarded archive warned").await
}
