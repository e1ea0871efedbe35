//! Named databases and earlier releases.

use tidegate_e2e::released::{FIRST, Release, SECOND, THIRD};

use super::*;

#[tokio::test]
async fn enabling_waits_for_the_rolling_update_and_then_shuts_earlier_releases_out() -> Result<()> {
    for release in Release::of(&[FIRST, SECOND, THIRD])? {
        let dir = tidegate_e2e::scratch()?;
        let first = NodeOptions {
            program: Some(release.program.clone()),
            ..NodeOptions::primary("n1", &dir.path().join("n1"))?
        };
        let second = NodeOptions {
            program: first.program.clone(),
            ..NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?
        };
        let (mut primary, mut replica) = (Node::start(first)?, Node::start(second)?);
        replica.wait_ready(LIMIT).await?;
        run(&primary.client(), "CREATE TABLE t (v)").await?;

        restart(&mut primary, None)?;
        primary.wait_ready(LIMIT).await?;
        run(&primary.client(), "INSERT INTO t VALUES (1)").await?;
        wait_rows(&replica.client(), 1).await?;
        let refusal = order(&primary.client(), "enable", json!({}))
            .await
            .unwrap_err();
        assert!(
            refusal.to_string().contains("upgrade"),
            "{}: {refusal}",
            release.commit
        );
        assert!(!primary.options().data_dir.join("databases").exists());

        restart(&mut replica, None)?;
        replica.wait_ready(LIMIT).await?;
        order(&replica.client(), "enable", json!({})).await?;
        wait_rows(&create(&replica.client(), "shop").await?, 0).await?;
        wait_rows(&replica.client(), 1).await?;

        for node in [&mut replica, &mut primary] {
            restart(node, Some(release.program.clone()))?;
            eventually(async || {
                ensure!(
                    node.log().contains("have format Some(2)"),
                    "{}",
                    node.log_tail()
                );
                Ok(())
            })
            .await?;
            assert!(!node.client().is_ready().await);
        }
    }
    Ok(())
}

pub(crate) fn restart(node: &mut Node, program: Option<PathBuf>) -> Result<()> {
    node.stop_in_order()?;
    node.options_mut().program = program;
    node.spawn()
}
