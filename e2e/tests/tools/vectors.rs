//! A vector index from a file through a cluster back into a file.

use anyhow::{Result, ensure};
use rusqlite::Connection;
use tidegate_e2e::listed::{promote, started};
use tidegate_e2e::pair::READY_LIMIT;

use crate::commands::{are_equal, ask, command, restored_file, sql, text};

/// The vectors 1 and 2, and the index as libSQL declares it.
const FILE: &str = "
    CREATE TABLE points (id INTEGER PRIMARY KEY, v F32_BLOB(1));
    INSERT INTO points VALUES (1, x'0000803F'), (2, x'00000040');
    CREATE INDEX near ON points (v) WHERE 0;
    PRAGMA writable_schema = ON;
    UPDATE sqlite_schema SET sql = 'CREATE INDEX near ON points (libsql_vector_idx(v, ''metric=l2''))'
        WHERE name = 'near'";
const NEAREST: &str = "SELECT group_concat(id) FROM vector_top_k('near', '[2.2]', 3)";

#[tokio::test]
async fn a_vector_index_survives_import_kill_promotion_dump_and_restore() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (file, data) = (dir.path().join("original.db"), dir.path().join("n1"));
    Connection::open(&file)?.execute_batch(FILE)?;
    command(&["import", text(&file)?, "--data-dir", text(&data)?]).await?;
    let mut nodes = started(dir.path(), &["n1", "n2"]).await?;
    sql(&nodes[0], "INSERT INTO points VALUES (3, vector('[3]'))").await?;
    are_equal(&nodes[0], &[]).await?;
    nodes[1].kill()?;
    nodes[1].spawn()?;
    nodes[1].wait_ready(READY_LIMIT).await?;
    assert_eq!(sql(&nodes[1], NEAREST).await?.trim(), "2,3,1");

    nodes[0].kill()?;
    promote(&nodes[1], &["--accept-loss", "any"]).await?;
    sql(&nodes[1], "INSERT INTO points VALUES (4, vector('[2.1]'))").await?;
    let too_long = "INSERT INTO points VALUES (5, vector('[1, 2]'))";
    ensure!(sql(&nodes[1], too_long).await.is_err());
    let dump = sql(&nodes[1], ".dump").await?;
    sql(&nodes[1], "DROP TABLE points; DROP TABLE t").await?;
    sql(&nodes[1], &dump).await?;
    assert_eq!(sql(&nodes[1], NEAREST).await?.trim(), "4,2,3");

    let restored = Connection::open(restored_file(&nodes[1], dir.path()).await?)?;
    assert_eq!(ask(&restored, "PRAGMA integrity_check")?, "ok");
    let vectors = ask(&restored, "SELECT group_concat(hex(v)) FROM points")?;
    assert_eq!(vectors, "0000803F,00000040,00004040,66660640");
    Ok(())
}
