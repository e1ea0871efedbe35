//! Creating, dropping, closing and opening.

use tidegate_e2e::client::Outcome;

use super::*;

const INSERT: &str = "INSERT INTO t (v) VALUES (1)";

#[tokio::test]
async fn a_name_that_is_recreated_while_the_replica_is_away_is_another_database() -> Result<()> {
    let mut pair = pair(&[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    run(
        &create(&replica, "shop").await?,
        "INSERT INTO t (v) VALUES (1), (2)",
    )
    .await?;
    pair.replica.stop_in_order()?;
    order(&primary, "drop", json!({"name": "shop"})).await?;
    run(
        &create(&primary, "shop").await?,
        "INSERT INTO t (v) VALUES (70)",
    )
    .await?;
    pair.replica.spawn()?;
    pair.replica.wait_ready(LIMIT).await?;
    pair.primary.kill()?;
    assert_eq!(
        number(&replica.in_database("shop"), "SELECT sum(v) FROM t").await?,
        70
    );
    Ok(())
}

#[tokio::test]
async fn more_databases_than_places_take_turns_and_keep_their_rows() -> Result<()> {
    let pair = pair(&[
        "--ack",
        "1",
        "--databases-open-max",
        "2",
        "--databases-idle",
        "300ms",
    ])
    .await?;
    let nodes = [pair.primary.client(), pair.replica.client()];
    let mut writers = tokio::task::JoinSet::new();
    for index in 0..6 {
        let client = create(&nodes[index % 2], &format!("d{index}")).await?;
        writers.spawn(async move {
            for count in 1..=8 {
                eventually_written(&client).await?;
                check_rows_if_answered(&client, count).await?;
            }
            anyhow::Ok(())
        });
    }
    writers
        .join_all()
        .await
        .into_iter()
        .collect::<Result<()>>()?;
    for (node, index) in nodes
        .iter()
        .flat_map(|node| (0..6).map(move |index| (node, index)))
    {
        wait_closed(node, &format!("d{index}")).await?;
        assert_eq!(
            number(
                &node.in_database(&format!("d{index}")),
                "SELECT count(*) FROM t"
            )
            .await?,
            8
        );
    }
    Ok(())
}

/// Sends it again only after a refusal: an eviction must leave no write in doubt.
async fn eventually_written(client: &Client) -> Result<()> {
    for _ in 0..20 {
        match client.execute(INSERT, &[]).await {
            Outcome::Failed(..) => {}
            outcome => return outcome.rows().map(drop),
        }
    }
    run(client, INSERT).await.map(drop)
}

async fn check_rows_if_answered(client: &Client, rows: i64) -> Result<()> {
    if let Ok(found) = number(client, "SELECT count(*) FROM t").await {
        assert_eq!(found, rows);
    }
    Ok(())
}

#[tokio::test]
async fn a_kill_during_a_create_or_a_drop_leaves_a_whole_database_or_none() -> Result<()> {
    const STEPS: u32 = 12;
    let (mut node, _dir) = lone(&[]).await?;
    let began = Instant::now();
    create(&node.client(), "first").await?;
    let span = began.elapsed();
    for step in 0..=STEPS {
        let (client, old, new) = (node.client(), format!("old{step}"), format!("new{step}"));
        run(&create(&client, &old).await?, INSERT).await?;
        let kill = async {
            tokio::time::sleep(span * step / STEPS).await;
            node.kill()
        };
        let (created, dropped, killed) = tokio::join!(
            order(&client, "create", json!({"name": new})),
            order(&client, "drop", json!({"name": old})),
            kill
        );
        killed?;
        node.spawn()?;
        node.wait_ready(LIMIT).await?;
        let client = node.client();
        if listed(&client, &new).await.is_ok() {
            run(&client.in_database(&new), "CREATE TABLE t (v)").await?;
        } else {
            assert!(created.is_err(), "{new} was acknowledged");
            create(&client, &new).await?;
        }
        if listed(&client, &old).await.is_ok() {
            assert!(dropped.is_err(), "the drop of {old} was acknowledged");
        } else {
            order(&client, "restore", json!({"name": old})).await?;
        }
        assert_eq!(
            number(&client.in_database(&old), "SELECT count(*) FROM t").await?,
            1
        );
    }
    Ok(())
}

#[tokio::test]
async fn only_an_expired_drop_deletes_files_and_an_unknown_directory_is_quarantined() -> Result<()>
{
    let mut pair = pair(&["--databases-keep-dropped", "1s"]).await?;
    let client = pair.primary.client();
    create(&client, "shop").await?;
    let dirs = [
        dir_of(&pair.primary, "shop").await?,
        dir_of(&pair.replica, "shop").await?,
    ];
    pair.replica.stop_in_order()?;
    let stranger = dirs[1].with_file_name("7".repeat(32));
    std::fs::create_dir(&stranger)?;
    std::fs::copy(dirs[1].join("tidegate.db"), stranger.join("tidegate.db"))?;
    order(&client, "drop", json!({"name": "shop"})).await?;
    pair.replica.spawn()?;
    eventually(async || {
        ensure!(
            dirs.iter().chain([&stranger]).all(|dir| !dir.exists()),
            "{}",
            pair.replica.log_tail()
        );
        Ok(())
    })
    .await?;
    let kept =
        std::fs::read_dir(stranger.with_file_name("quarantine"))?.collect::<Result<Vec<_>, _>>()?;
    assert!(kept.len() == 1 && kept[0].path().join("tidegate.db").exists());
    Ok(())
}

#[tokio::test]
async fn a_database_whose_files_are_gone_is_lost_and_not_empty() -> Result<()> {
    let (mut node, _dir) = lone(&[]).await?;
    for name in ["shop", "blog"] {
        run(&create(&node.client(), name).await?, INSERT).await?;
    }
    let dir = dir_of(&node, "shop").await?;
    node.stop_in_order()?;
    std::fs::remove_dir_all(&dir)?;
    node.spawn()?;
    node.wait_ready(LIMIT).await?;
    let error = run(&node.client().in_database("shop"), "SELECT 1")
        .await
        .unwrap_err();
    assert!(
        format!("{error:#}").contains("its files are gone"),
        "{error:#}"
    );
    assert!(!dir.exists());
    run(&node.client().in_database("blog"), INSERT).await?;
    order(&node.client(), "drop", json!({"name": "shop"}))
        .await
        .map(drop)
}

#[tokio::test]
async fn a_name_keeps_its_size_limit_across_a_drop() -> Result<()> {
    let (node, _dir) = lone(&[]).await?;
    let client = node.client();
    order(
        &client,
        "create",
        json!({"name": "shop", "size_limit": 500_000}),
    )
    .await?;
    order(&client, "drop", json!({"name": "shop"})).await?;
    let larger = order(
        &client,
        "create",
        json!({"name": "shop", "size_limit": 900_000}),
    )
    .await;
    assert!(
        larger
            .unwrap_err()
            .to_string()
            .contains("keeps its size limit")
    );
    create(&client, "shop").await?;
    assert_eq!(listed(&client, "shop").await?["size_limit"], 500_000);
    Ok(())
}
