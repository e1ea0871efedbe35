//! A consistency check outlasts a closing, unless something has touched either file.

use super::*;

/// Returns the number of checks that the replica has ended over streams.
async fn checks(pair: &Pair) -> Result<u64> {
    let (_, text) = pair.replica.client().health("/metrics").await?;
    let counts = text
        .lines()
        .filter(|it| it.starts_with("tidegate_convergence_checks_total{"));
    counts
        .map(|it| Ok(it.rsplit(' ').next().context("a count")?.parse::<u64>()?))
        .sum()
}

async fn write_and_close(pair: &Pair, id: i64) -> Result<()> {
    write(&pair.primary, "shop", id).await?;
    let copy = pair.replica.client().in_database("shop");
    eventually(async || {
        ensure!(number(&copy, "SELECT min(id) FROM t").await? == id);
        Ok(())
    })
    .await?;
    wait_closed(&pair.primary.client(), "shop").await?;
    wait_closed(&pair.replica.client(), "shop").await
}

/// Asks for no check itself.
async fn wait_diverged(pair: &Pair) -> Result<()> {
    eventually(async || {
        let (code, text) = pair.replica.client().get("/db/shop/convergence").await?;
        ensure!(code == 409 && text.contains("t row 4711"), "{code} {text}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_write_to_a_closed_database_brings_a_check_only_if_a_file_was_touched() -> Result<()> {
    for is_on_primary in [true, false] {
        let pair = closed_pair(&[]).await?;
        converges(&pair.primary, &[], 0, &["found equal: 2"]).await?;
        let before = checks(&pair).await?;
        for id in [3, 2, 1] {
            write_and_close(&pair, id).await?;
        }
        assert!(before > 0);
        assert_eq!(checks(&pair).await?, before);

        let node = if is_on_primary {
            &pair.primary
        } else {
            &pair.replica
        };
        falsify(node, "UPDATE t SET v = 2 WHERE id = 4711").await?;
        write(&pair.primary, "shop", 0).await?;
        wait_diverged(&pair).await?;
    }
    Ok(())
}

/// Has a closing cut short the check that follows these edits of the primary's file.
async fn diverges_after_a_closing(edits: &str) -> Result<()> {
    let pair = closed_pair(&[]).await?;
    // Comparing `b` takes longer than the database stays open. `a` comes before it, and `t` after it.
    let shop = pair.primary.client().in_database("shop");
    run(&shop, "CREATE TABLE a AS SELECT 1 AS v").await?;
    let fill =
        "CREATE TABLE b AS SELECT value, 'row ' || value AS name FROM generate_series(1, 300000)";
    run(&shop, fill).await?;
    write_and_close(&pair, 1).await?;
    converges(&pair.primary, &[], 0, &["found equal: 2"]).await?;
    wait_closed(&pair.primary.client(), "shop").await?;
    wait_closed(&pair.replica.client(), "shop").await?;
    falsify(&pair.primary, edits).await?;
    write(&pair.primary, "shop", 0).await?;
    wait_diverged(&pair).await
}

#[tokio::test]
async fn a_check_that_a_closing_cuts_short_is_repeated() -> Result<()> {
    diverges_after_a_closing("UPDATE t SET v = 2 WHERE id = 4711").await
}

#[tokio::test]
async fn a_check_that_is_cut_short_after_a_first_difference_names_the_others() -> Result<()> {
    diverges_after_a_closing("UPDATE a SET v = 2; UPDATE t SET v = 2 WHERE id = 4711").await
}

#[tokio::test]
async fn the_first_write_after_a_restart_of_the_primary_brings_a_check() -> Result<()> {
    let mut pair = closed_pair(&[]).await?;
    converges(&pair.primary, &[], 0, &["found equal: 2"]).await?;
    let dir = dir_of(&pair.primary, "shop").await?;
    pair.primary.stop_in_order()?;
    tamper(&dir, "UPDATE t SET v = 2").await?;
    std::fs::remove_dir_all(dir.join("incoming-sums"))?;
    pair.primary.spawn()?;
    write(&pair.primary, "shop", 0).await?;
    wait_diverged(&pair).await
}

#[tokio::test]
async fn a_replica_answers_nothing_from_an_edit_that_has_kept_the_files_time() -> Result<()> {
    let pair = closed_pair(&[]).await?;
    converges(&pair.primary, &[], 0, &["found equal: 2"]).await?;
    let dir = dir_of(&pair.replica, "shop").await?;
    let path = dir.join(DATABASE_FILE);
    let modified = path.metadata()?.modified()?;
    tamper(&dir, "UPDATE t SET v = 2").await?;
    std::fs::File::open(path)?.set_modified(modified)?;
    let copy = pair.replica.client().in_database("shop");
    assert_eq!(number(&copy, "SELECT v FROM t").await?, 1);
    wait_diverged(&pair).await
}
