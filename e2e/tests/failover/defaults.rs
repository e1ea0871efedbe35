//! What clusters without any option of safety acknowledge, and what their nodes answer.

use std::time::Duration;

use anyhow::{Result, ensure};
use tidegate_e2e::client::{Client, Outcome, as_integer};
use tidegate_e2e::listed::{LIMIT, count, order, promote, run, run_soon, started, wait_state};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{Node, NodeOptions, free_port, signal, tidegate};
use tidegate_e2e::pair::Pair;
use tidegate_e2e::plant::Plant;
use tidegate_e2e::waiting::Wait;
use tidegate_e2e::wire::Wire;

const TABLE: &str = "CREATE TABLE t (a)";
const INSERT: &str = "INSERT INTO t VALUES (1)";
const COUNT: &str = "SELECT count(*) FROM t";
const TRIO: [&str; 3] = ["n1", "n2", "n3"];

/// Starts a managed cluster with the table `t`. Returns it with its primary and the MySQL port of each member.
async fn managed(
    dir: &std::path::Path,
    names: &[&str],
    extra: &[&str],
) -> Result<(Managed, usize, Vec<u16>)> {
    let (mut all, mut ports) = (Vec::new(), Vec::new());
    for name in names {
        let (mut options, port) = (NodeOptions::primary(name, &dir.join(name))?, free_port()?);
        options.extra.push(format!("--mysql-addr=127.0.0.1:{port}"));
        all.push(options);
        ports.push(port);
    }
    let mut cluster = Managed::of(all, extra).await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    cluster.wait_in_sync(primary, cluster.with_rows).await?;
    run_soon(&cluster.nodes[primary], TABLE).await?;
    Ok((cluster, primary, ports))
}

async fn rows(client: &Client) -> Result<Option<i64>> {
    Ok(as_integer(&client.execute(COUNT, &[]).await.rows()?[0][0]))
}

async fn mysql(port: u16) -> Result<Wire> {
    let mut wire = Wire::connect("127.0.0.1", port).await?;
    wire.log_in().await?;
    Ok(wire)
}

fn require_refusal(outcome: &Outcome, words: &str) -> Result<()> {
    let is_refused = matches!(outcome, Outcome::Failed(_, message) if message.contains(words));
    ensure!(is_refused, "{outcome:?} is no refusal that says {words}");
    Ok(())
}

/// Waits until the alarm `copies` is raised, or has ended.
async fn wait_alarm(node: &Node, is_raised: bool) -> Result<()> {
    let line = if is_raised { "[-]copies" } else { "[+]copies" };
    let says_so = async || node.client().readyz_verbose().await.contains(line);
    Ok(Wait::new(line).until(says_so).await?)
}

async fn wait_ack(node: &Node, ack: u64) -> Result<()> {
    let agrees = async || {
        let status = node.client().health_json("/status").await;
        status.is_ok_and(|it| it["control"]["ack"] == ack)
    };
    Ok(Wait::new(format!("ack {ack}")).until(agrees).await?)
}

#[tokio::test]
async fn a_trio_without_flags_acknowledges_no_write_that_only_its_primary_holds() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary, _) = managed(dir.path(), &TRIO, &[]).await?;
    run_soon(&cluster.nodes[primary], INSERT).await?;
    let others = [(primary + 1) % 3, (primary + 2) % 3];
    others.iter().try_for_each(|it| cluster.freeze(*it, true))?;
    let alone = cluster.nodes[primary].client().execute(INSERT, &[]).await;
    ensure!(!alone.is_acknowledged(), "{alone:?}");
    cluster.nodes[primary].kill()?;
    others
        .iter()
        .try_for_each(|it| cluster.freeze(*it, false))?;
    let successor = cluster.successor(Some(primary)).await?;
    ensure!(count(&cluster.nodes[successor]).await? >= 1);
    Ok(())
}

#[tokio::test]
async fn each_voter_reads_every_acknowledged_write_over_both_protocols() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (cluster, primary, ports) = managed(dir.path(), &TRIO, &["--lease=3s"]).await?;
    let url = cluster.nodes[primary].client().url();
    for order in [&["db", "enable"][..], &["db", "create", "shop"]] {
        let command = [order, &["--url", &url]].concat();
        let is_done = async || tidegate(&command, LIMIT).await.is_ok_and(|it| it.0 == 0);
        Wait::new("named databases").until(is_done).await?;
    }
    let in_shop = |node: usize| cluster.nodes[node].client().in_database("shop");
    in_shop(primary).execute(TABLE, &[]).await.rows()?;
    let mut writer = mysql(ports[primary]).await?;
    let mut readers = [
        mysql(ports[(primary + 1) % 3]).await?,
        mysql(ports[(primary + 2) % 3]).await?,
    ];
    for written in 1..=150 {
        let (turn, node) = (
            written as usize % 2,
            (primary + 1 + written as usize % 2) % 3,
        );
        run(&cluster.nodes[primary], INSERT).await?;
        assert_eq!(rows(&cluster.nodes[node].client()).await?, Some(written));
        in_shop(primary).execute(INSERT, &[]).await.rows()?;
        assert_eq!(rows(&in_shop(node)).await?, Some(written));
        if written % 10 < 2 {
            writer
                .run(&format!("CREATE TABLE m{written} (a INT)"))
                .await?;
            let read = format!("SELECT count(*) FROM m{written}");
            assert_eq!(readers[turn].value(&read).await?, "0");
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_voter_that_has_slept_through_a_drop_shows_no_row_of_the_dropped_database() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let (cluster, primary, ports) = managed(dir.path(), &TRIO, &[]).await?;
    let (voter, client) = ((primary + 1) % 3, cluster.nodes[primary].client());
    let (url, shop) = (client.url(), client.in_database("shop"));
    let insist = async |order: &[&str]| {
        let command = [order, &["--url", &url]].concat();
        let is_done = async || tidegate(&command, LIMIT).await.is_ok_and(|it| it.0 == 0);
        Wait::new(order.join(" ")).until(is_done).await
    };
    let create = async |table: &str| {
        insist(&["db", "create", "shop"]).await?;
        let is_done = async || shop.execute(table, &[]).await.is_acknowledged();
        Wait::new(table).until(is_done).await
    };
    insist(&["db", "enable"]).await?;
    create("CREATE TABLE IF NOT EXISTS t AS SELECT 1 AS a").await?;
    let (sleeper, mut wire) = (
        cluster.nodes[voter].client().in_database("shop"),
        mysql(ports[voter]).await?,
    );
    Wait::new("the row")
        .until(async || matches!(rows(&sleeper).await, Ok(Some(1))))
        .await?;
    wire.run("USE shop").await?;
    assert_eq!(wire.value(COUNT).await?, "1");

    cluster.freeze(voter, true)?;
    insist(&["db", "drop", "shop"]).await?;
    create("CREATE TABLE IF NOT EXISTS t (a)").await?;
    let thaw = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        cluster.freeze(voter, false)
    };
    let (over_http, over_mysql, thawed) = tokio::join!(rows(&sleeper), wire.value(COUNT), thaw);
    ensure!(!matches!(over_http, Ok(Some(1))), "an old row over HTTP");
    ensure!(
        !over_mysql.is_ok_and(|it| it == "1"),
        "an old row over MySQL"
    );
    thawed
}

#[tokio::test]
async fn a_voter_reads_its_own_copy_and_a_write_waits_for_it_while_its_lease_lasts() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let flags = ["--lease=4s", "--ack-timeout=30s"];
    let (cluster, primary, _) = managed(dir.path(), &TRIO, &flags).await?;
    let voter = (primary + 1) % 3;
    let impatient = |node: usize| {
        cluster.nodes[node]
            .client()
            .with_patience(Duration::from_millis(500))
    };
    let reads_without_the_primary = async || {
        let frozen = cluster.freeze(primary, true);
        let read = rows(&impatient(voter)).await;
        frozen.and(cluster.freeze(primary, false)).and(read).is_ok()
    };
    Wait::new("a read lease")
        .until(reads_without_the_primary)
        .await?;

    cluster.freeze(voter, true)?;
    let early = impatient(primary).execute(INSERT, &[]).await;
    ensure!(!early.is_acknowledged(), "{early:?}");
    run(&cluster.nodes[primary], INSERT).await?;
    cluster.freeze(voter, false)?;
    assert_eq!(rows(&cluster.nodes[voter].client()).await?, Some(2));
    Ok(())
}

#[tokio::test]
async fn a_successor_waits_until_a_silent_voter_has_lost_its_read_lease() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (cluster, primary, _) = managed(dir.path(), &TRIO, &["--lease=4s"]).await?;
    let members = cluster.nodes[primary]
        .client()
        .health_json("/status")
        .await?;
    let coordinates = |node: &usize| members["control"]["members"][*node]["coordinates"] == true;
    let mut others = [(primary + 1) % 3, (primary + 2) % 3];
    others.sort_by_key(coordinates);
    let [silent, heir] = others;
    let impatient = cluster.nodes[silent]
        .client()
        .with_patience(Duration::from_millis(300));
    let has_lease = async || {
        let frozen = cluster.freeze(primary, true);
        let read = rows(&impatient).await;
        frozen.and(cluster.freeze(primary, false)).and(read).is_ok()
    };
    Wait::new("a read lease").until(has_lease).await?;

    cluster.freeze(silent, true)?;
    let (code, said) = order(&cluster.nodes[primary], "switchover", &["--to", TRIO[heir]]).await?;
    ensure!(code == 0, "{said}");
    run_soon(&cluster.nodes[heir], INSERT).await?;
    [primary, heir]
        .iter()
        .try_for_each(|it| cluster.freeze(*it, true))?;
    cluster.freeze(silent, false)?;
    let read = rows(&impatient).await;
    ensure!(
        !matches!(read, Ok(Some(0))),
        "the voter has answered with old rows"
    );
    Ok(())
}

#[tokio::test]
async fn a_voter_without_a_primary_shows_its_rows_only_to_a_client_that_asks_for_any() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary, ports) = managed(dir.path(), &TRIO, &[]).await?;
    run_soon(&cluster.nodes[primary], INSERT).await?;
    let voter = (primary + 1) % 3;
    let client = cluster.nodes[voter].client();
    tidegate_e2e::listed::wait_count(&mut cluster.nodes[voter], 1).await?;
    cluster.nodes[(primary + 2) % 3].kill()?;
    cluster.nodes[primary].kill()?;
    let has_lost_lease = async || rows(&client).await.is_err();
    Wait::new("the end of the lease")
        .until(has_lost_lease)
        .await?;
    require_refusal(&client.execute(COUNT, &[]).await, "freshness `any`")?;
    assert_eq!(rows(&client.with_freshness("any")).await?, Some(1));
    let asked = [("PRAGMA tidegate_freshness = 'any'", &[][..]), (COUNT, &[])];
    ensure!(client.pipeline(&asked).await[1].is_acknowledged());

    let mut wire = mysql(ports[voter]).await?;
    assert_eq!(wire.value("SELECT @@tidegate_freshness").await?, "auto");
    let refusal = wire.value(COUNT).await.expect_err("it has no lease");
    ensure!(format!("{refusal:#}").contains("`any`"), "{refusal:#}");
    // That error closes the connection, so that a client goes to another node.
    let mut wire = mysql(ports[voter]).await?;
    wire.run("SET tidegate_freshness = 'any'").await?;
    assert_eq!(wire.value(COUNT).await?, "1");
    Ok(())
}

#[tokio::test]
async fn an_empty_member_without_a_primary_calls_no_database_unknown() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, _, ports) = managed(dir.path(), &TRIO, &[]).await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    std::fs::remove_dir_all(&cluster.nodes[0].options().data_dir)?;
    cluster.nodes[0].spawn()?;
    let listens = async || Wire::connect("127.0.0.1", ports[0]).await.is_ok();
    Wait::new("the MySQL listener").until(listens).await?;
    let refusal = mysql(ports[0]).await?.run("USE shop").await;
    let refusal = format!("{:#}", refusal.expect_err("it has no data"));
    ensure!(refusal.contains("has not joined"), "{refusal}");
    Ok(())
}

#[tokio::test]
async fn a_majority_holds_each_write_as_the_members_change() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let names = ["n1", "n2", "n3", "n4", "n5"];
    let (mut cluster, primary, _) = managed(dir.path(), &names, &["--lease=3s"]).await?;
    let url = cluster.nodes[primary].client().url();
    let change = async |action: &str, node: usize| {
        let (code, said) =
            tidegate(&["members", action, names[node % 5], "--url", &url], LIMIT).await?;
        ensure!(code == 0, "{said}");
        Ok(())
    };
    wait_ack(&cluster.nodes[primary], 2).await?;
    change("demote", primary + 1).await?;
    change("demote", primary + 2).await?;
    wait_ack(&cluster.nodes[primary], 1).await?;
    change("promote", primary + 1).await?;
    wait_ack(&cluster.nodes[primary], 2).await?;
    run_soon(&cluster.nodes[primary], INSERT).await?;

    // The read replica promises nothing, so it answers without a primary.
    let reader = (primary + 2) % 5;
    cluster.nodes[reader].wait_ready(LIMIT).await?;
    tidegate_e2e::listed::wait_count(&mut cluster.nodes[reader], 1).await?;
    for node in (0..5).filter(|it| *it != reader) {
        cluster.nodes[node].kill()?;
    }
    cluster.nodes[reader].wait_unready(LIMIT).await?;
    assert_eq!(rows(&cluster.nodes[reader].client()).await?, Some(1));
    Ok(())
}

#[tokio::test]
async fn two_data_members_and_a_witness_go_on_alone_with_an_alarm() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut cluster, primary, _) = managed(dir.path(), &["n1", "n2", "w"], &[]).await?;
    wait_ack(&cluster.nodes[primary], 1).await?;
    cluster.nodes[1 - primary].kill()?;
    wait_alarm(&cluster.nodes[primary], true).await?;
    run_soon(&cluster.nodes[primary], INSERT).await?;
    cluster.nodes[1 - primary].spawn()?;
    wait_ack(&cluster.nodes[primary], 1).await?;
    wait_alarm(&cluster.nodes[primary], false).await
}

#[tokio::test]
async fn a_static_primary_waits_for_its_replicas_and_then_goes_on_with_an_alarm() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let nodes = started(dir.path(), &TRIO).await?;
    wait_alarm(&nodes[0], false).await?;
    for written in 1..=100 {
        run(&nodes[0], INSERT).await?;
        assert_eq!(count(&nodes[1 + written as usize % 2]).await?, written);
    }
    let freeze = |name| {
        nodes[1..]
            .iter()
            .try_for_each(|it| signal(it.pid().expect("it runs"), name))
    };
    freeze("STOP")?;
    let impatient = nodes[0].client().with_patience(Duration::from_millis(500));
    ensure!(!impatient.execute(INSERT, &[]).await.is_acknowledged());
    run(&nodes[0], INSERT).await?;
    wait_alarm(&nodes[0], true).await?;
    freeze("CONT")?;
    wait_alarm(&nodes[0], false).await
}

#[tokio::test]
async fn a_pair_promotes_only_with_the_loss_accepted_unless_the_old_primary_answers() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    let (code, said) = order(&nodes[0], "demote", &[]).await?;
    ensure!(code == 0, "{said}");
    ensure!(promote(&nodes[1], &[]).await?.contains("No known loss"));
    nodes[0].wait_ready(LIMIT).await?;

    nodes[1].kill()?;
    for accepted in [&[][..], &["--accept-loss", "1000"]] {
        let (code, said) = order(&nodes[0], "promote", accepted).await?;
        ensure!(
            code != 0 && said.contains("has acknowledged since 20"),
            "{said}"
        );
    }
    promote(&nodes[0], &["--accept-loss", "any"]).await?;
    run(&nodes[0], INSERT).await?;
    wait_alarm(&nodes[0], true).await
}

#[tokio::test]
async fn a_diverged_or_unverified_copy_answers_no_client_and_can_be_saved() -> Result<()> {
    let mut pair = Pair::start(&Plant::garden(), &[]).await?;
    let all = "SELECT * FROM plants ORDER BY id";
    pair.wait_same(all, LIMIT).await?;
    let right = pair.primary.client().execute(all, &[]).await.rows()?;
    pair.replica.stop_in_order()?;
    Plant::Value.plant(&pair.replica.options().data_dir)?;
    tidegate_engine::damage::write_sums(&pair.replica.options().data_dir)?;
    pair.replica.spawn()?;
    wait_state(&mut pair.replica, "diverged").await?;
    let clients = ["auto", "any", "0ms", "1h"].map(|it| pair.replica.client().with_freshness(it));
    for client in &clients {
        assert_eq!(client.execute(all, &[]).await.rows()?, right);
    }
    let own = pair
        .replica
        .client()
        .inspecting()
        .execute(all, &[])
        .await
        .rows()?;
    ensure!(own.len() == right.len() && own != right);
    pair.primary.kill()?;
    for client in &clients {
        require_refusal(&client.execute(all, &[]).await, "backup --file")?;
    }
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("saved").display().to_string();
    let (code, said) = order(&pair.replica, "backup", &["--file", &file]).await?;
    ensure!(code == 0 && said.contains("may differ"), "{said}");

    pair.replica.kill()?;
    pair.replica.spawn()?;
    wait_state(&mut pair.replica, "catching_up").await?;
    require_refusal(&clients[1].execute(all, &[]).await, "backup --file")
}
