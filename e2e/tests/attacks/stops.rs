//! What a statement leaves in its thread does not spoil the end of the process.

use anyhow::{Result, ensure};
use tidegate_e2e::listed::{run, started};

#[tokio::test]
async fn a_node_stops_with_exit_0_after_statements_that_keep_state_in_their_thread() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = started(dir.path(), &["n1"]).await?.remove(0);
    for sql in [
        "SELECT json_pretty('[1]')",
        "INSERT INTO t VALUES (json_pretty('[2]')), (random())",
        "CREATE VIRTUAL TABLE f USING fts5(a)",
        "INSERT INTO f VALUES ('one word')",
        "SELECT highlight(f, 0, '[', ']') FROM f('word') ORDER BY rank",
        // Long enough for a reader thread.
        "SELECT max(json_pretty(json_array(value))) FROM generate_series(1, 200)",
    ] {
        run(&node, sql).await?;
    }
    let code = node.stop()?;
    ensure!(code == Some(0), "{code:?}: {}", node.log_tail());
    Ok(())
}
