//! Changes of the primary.

use std::process::Command;

use super::*;

const INSERT: &str = "INSERT INTO t (v) VALUES (1)";
const COUNT: &str = "SELECT count(*) FROM t";

async fn is_in_sync(asked: &Node, member: &Node) -> Result<bool> {
    let status = asked.client().health_json("/status").await?;
    let mut members = status["control"]["members"]
        .as_array()
        .into_iter()
        .flatten();
    Ok(members.any(|it| it["node"] == member.options().id.as_str() && it["in_sync"] == true))
}

#[tokio::test]
async fn a_replica_that_lacks_an_acknowledged_write_is_never_elected() -> Result<()> {
    let (mut cluster, _dir) = trio(&["--ack", "1", "--ack-timeout", "30s"]).await?;
    let primary = cluster.primary().await?;
    // An election among equals takes the first by name.
    let away = usize::from(primary == 0);
    let shop = create(&cluster.nodes[primary].client(), "shop").await?;
    cluster.nodes[away].kill()?;
    run(&shop, INSERT).await?;
    cluster.nodes[primary].kill()?;
    cluster.nodes[away].spawn()?;
    let next = cluster.successor(Some(primary)).await?;
    let shop = cluster.nodes[next].client().in_database("shop");
    assert_eq!(eventually(async || number(&shop, COUNT).await).await?, 1);
    eventually(async || run(&shop, "REPLACE INTO t VALUES (2, 2)").await).await?;
    cluster.nodes[primary].spawn()?;
    cluster.wait_ready().await?;
    for node in &cluster.nodes {
        wait_rows(&node.client().in_database("shop"), 2).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_switchover_carries_every_database_also_without_acknowledgements() -> Result<()> {
    let (cluster, _dir) = trio(&["--ack", "0"]).await?;
    let names = ["a", "b", "c"];
    for name in names {
        create(&cluster.nodes[0].client(), name).await?;
    }
    for round in 1..=3 {
        let old = cluster.primary().await?;
        cluster.wait_in_sync(old, 3).await?;
        let (old, new) = (cluster.nodes[old].client(), &cluster.nodes[(old + 1) % 3]);
        for name in names {
            run(&old.in_database(name), INSERT).await?;
        }
        let (status, told) = old
            .post("/admin/v1/switchover", &json!({"to": new.options().id}))
            .await?;
        assert_eq!(status, 200, "{told}");
        for name in names {
            assert_eq!(number(&new.client().in_database(name), COUNT).await?, round);
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_primary_that_has_lost_a_database_makes_way_and_copies_it() -> Result<()> {
    let (mut cluster, _dir) = trio(&["--ack", "1"]).await?;
    let old = cluster.primary().await?;
    run(&create(&cluster.nodes[old].client(), "shop").await?, INSERT).await?;
    let dir = dir_of(&cluster.nodes[old], "shop").await?;
    std::fs::rename(&dir, dir.with_file_name("elsewhere"))?;
    let next = cluster.successor(Some(old)).await?;
    wait_rows(&cluster.nodes[old].client().in_database("shop"), 1).await?;
    cluster.wait_ready().await?;
    eventually(async || {
        ensure!(is_in_sync(&cluster.nodes[next], &cluster.nodes[old]).await?);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_promotion_names_the_databases_that_it_would_lose() -> Result<()> {
    let mut pair = pair(&[]).await?;
    let shop = create(&pair.primary.client(), "shop").await?;
    run(&shop, INSERT).await?;
    wait_rows(&pair.replica.client().in_database("shop"), 1).await?;
    let dir = dir_of(&pair.replica, "shop").await?;
    pair.replica.stop_in_order()?;
    watch::tamper(&dir, "INSERT INTO t VALUES (7, 7)").await?;
    pair.replica.spawn()?;
    pair.replica.wait_ready(LIMIT).await?;
    create(&pair.primary.client(), "blog").await?;
    wait_rows(&pair.replica.client().in_database("blog"), 0).await?;
    pair.primary.kill()?;
    let client = pair.replica.client();
    let (status, told) = client
        .post(
            "/admin/v1/promote",
            &json!({"accept": {"transactions": 100}}),
        )
        .await?;
    assert!(
        status == 409
            && told["message"]
                .as_str()
                .unwrap()
                .contains("shop: everything"),
        "{told}"
    );
    assert_eq!(
        client
            .post("/admin/v1/promote", &json!({"accept": "any"}))
            .await?
            .0,
        200
    );
    run(&client.in_database("blog"), INSERT).await.map(drop)
}

#[tokio::test]
async fn a_static_primary_whose_disk_was_restored_does_not_overwrite_its_replica() -> Result<()> {
    let mut pair = pair(&["--ack", "1", "--databases-idle", "200ms"]).await?;
    let shop = create(&pair.primary.client(), "shop").await?;
    wait_closed(&pair.primary.client(), "shop").await?;
    let (dir, copy) = (
        pair.primary.options().data_dir.join("databases"),
        pair.dir.path().join("copy"),
    );
    let mark = dir_of(&pair.primary, "shop").await?.with_extension("mark");
    eventually(async || Ok(std::fs::metadata(&mark)?)).await?;
    assert!(
        Command::new("cp")
            .arg("-a")
            .args([&dir, &copy])
            .status()?
            .success()
    );
    run(&shop, INSERT).await?;
    pair.primary.stop_in_order()?;
    std::fs::remove_dir_all(&dir)?;
    std::fs::rename(&copy, &dir)?;
    pair.primary.spawn()?;
    let client = pair.primary.client();
    eventually(async || {
        ensure!(listed(&client, "shop").await?["fault"].is_object());
        Ok(())
    })
    .await?;
    assert!(run(&client.in_database("shop"), INSERT).await.is_err());
    pair.primary.kill()?;
    assert_eq!(
        pair.replica
            .client()
            .post("/admin/v1/promote", &json!({"accept": "any"}))
            .await?
            .0,
        200
    );
    wait_rows(&pair.replica.client().in_database("shop"), 1).await
}

#[tokio::test]
async fn a_primary_whose_disk_was_restored_is_not_elected_again() -> Result<()> {
    let (mut cluster, scratch) = trio(&["--ack", "1"]).await?;
    let old = cluster.primary().await?;
    let shop = create(&cluster.nodes[old].client(), "shop").await?;
    let (dir, copy) = (
        cluster.nodes[old].options().data_dir.join("databases"),
        scratch.path().join("copy"),
    );
    cluster.freeze(old, true)?;
    assert!(
        Command::new("cp")
            .arg("-a")
            .args([&dir, &copy])
            .status()?
            .success()
    );
    cluster.freeze(old, false)?;
    eventually(async || run(&shop, "REPLACE INTO t VALUES (1, 1)").await).await?;
    for node in &mut cluster.nodes {
        node.kill()?;
    }
    std::fs::remove_dir_all(&dir)?;
    std::fs::rename(&copy, &dir)?;
    // With two, no election is possible without its answer.
    for node in [old, (old + 1) % 3] {
        cluster.nodes[node].spawn()?;
    }
    // The one that is left out may be needed, if load has changed the in-sync set.
    cluster.primary().await.ok();
    cluster.nodes[(old + 2) % 3].spawn()?;
    cluster.wait_ready().await?;
    for node in &cluster.nodes {
        wait_rows(&node.client().in_database("shop"), 1).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_pair_that_goes_on_alone_takes_its_replica_back() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(
        dir.path(),
        &["n1", "n2", "w"],
        &["--ack", "1", "--ack-when-alone", "go_on"],
    )
    .await?;
    cluster.wait_ready().await?;
    let primary = cluster.primary().await?;
    let (client, replica) = (cluster.nodes[primary].client(), 1 - primary);
    eventually(async || order(&client, "enable", json!({})).await).await?;
    cluster.wait_in_sync(primary, 2).await?;
    // The catalog's stream may attach later than that of `default`.
    let shop = eventually(async || create(&client, "shop").await).await?;
    cluster.nodes[replica].kill()?;
    eventually(async || run(&shop, "REPLACE INTO t VALUES (1, 1)").await).await?;
    cluster.nodes[replica].spawn()?;
    cluster.wait_in_sync(primary, 2).await?;
    cluster.nodes[primary].kill()?;
    cluster.successor(Some(primary)).await?;
    wait_rows(&cluster.nodes[replica].client().in_database("shop"), 1).await
}

#[tokio::test]
async fn a_lone_survivor_in_doubt_exports_a_named_database() -> Result<()> {
    let (mut cluster, dir) = trio(&["--ack=1", "--overlap-syncs"]).await?;
    let primary = cluster.primary().await?;
    let shop = create(&cluster.nodes[primary].client(), "shop").await?;
    run(&shop, INSERT).await?;
    let survivor = (primary + 1) % 3;
    let client = cluster.nodes[survivor].client();
    wait_rows(&client.in_database("shop"), 1).await?;
    let copy = dir_of(&cluster.nodes[survivor], "shop").await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    // A power cut may leave this record without its position.
    std::fs::write(copy.join("unconfirmed"), "")?;
    cluster.nodes[survivor].spawn()?;
    let file = format!("--file={}/shop.db", dir.path().display());
    let said = eventually(async || {
        let words = ["backup", &client.url(), "--database=shop", &file];
        let (code, said) = tidegate_e2e::node::tidegate(&words, LIMIT).await?;
        ensure!(code == 0, "{said}");
        Ok(said)
    })
    .await?;
    ensure!(
        said.contains(", 1 row") && said.contains("its primary lacks"),
        "{said}"
    );
    Ok(())
}

#[tokio::test]
async fn a_recovery_passes_over_a_survivor_that_lacks_a_database() -> Result<()> {
    let (mut cluster, _dir) = trio(&["--ack", "1"]).await?;
    let shop = create(&cluster.nodes[0].client(), "shop").await?;
    run(&shop, INSERT).await?;
    let lost = dir_of(&cluster.nodes[0], "shop").await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    std::fs::remove_dir_all(lost)?;
    for node in &mut cluster.nodes {
        std::fs::remove_dir_all(node.options().data_dir.join("control"))?;
        node.spawn()?;
    }
    cluster.wait_ready().await?;
    assert_ne!(cluster.primary().await?, 0);
    assert_eq!(eventually(async || number(&shop, COUNT).await).await?, 1);
    Ok(())
}

#[tokio::test]
async fn a_database_that_every_survivor_lacks_stops_no_join_and_no_election() -> Result<()> {
    let (mut cluster, _dir) = trio(&["--ack", "1"]).await?;
    create(&cluster.nodes[0].client(), "shop").await?;
    create(&cluster.nodes[0].client(), "lost").await?;
    let id = listed(&cluster.nodes[0].client(), "lost").await?["id"].clone();
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    for node in &mut cluster.nodes {
        let dir = &node.options().data_dir;
        std::fs::remove_dir_all(dir.join("databases").join(id.as_str().context("an id")?))?;
        std::fs::remove_dir_all(dir.join("control"))?;
        node.spawn()?;
    }
    let first = cluster.primary().await?;
    cluster.wait_in_sync(first, 3).await?;
    cluster.nodes[first].kill()?;
    let next = cluster.nodes[cluster.successor(Some(first)).await?].client();
    eventually(async || run(&next.in_database("shop"), INSERT).await).await?;
    assert!(run(&next.in_database("lost"), "SELECT 1").await.is_err());
    Ok(())
}
