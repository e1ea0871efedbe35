//! What MySQL definitions leave in the schema: C SQLite reads it, and tables of an earlier release keep working.

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::listed::{count, run};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::released::unpack_case;
use tidegate_e2e::waiting::DEADLINE;

use super::{Server, error};

/// A backup of the node, restored as a plain file in `dir` and opened by C SQLite.
async fn restored(server: &Server, dir: &TempDir) -> Result<rusqlite::Connection> {
    let dir = dir.path().to_str().context("UTF-8")?;
    let (folder, file) = (format!("{dir}/backups"), format!("{dir}/plain.db"));
    let url = server.node.client().url();
    for words in [
        ["backup", &url, "--to", &folder],
        ["restore", &folder, "--file", &file],
    ] {
        let (code, said) = tidegate(&words, DEADLINE).await?;
        ensure!(code == 0, "{words:?}: {said}");
    }
    Ok(rusqlite::Connection::open(file)?)
}

#[tokio::test]
async fn sqlite_opens_a_schema_whose_definitions_hold_a_nul() -> Result<()> {
    let (server, dir) = (Server::start(&[]).await?, tidegate_e2e::scratch()?);
    let mut client = server.login().await?;
    for sql in [
        r"CREATE TABLE t (id INT, b BINARY(2) DEFAULT '\0\0', e ENUM('a\0','b') DEFAULT 'a\0' COMMENT '\0') COMMENT '\0'",
        r"ALTER TABLE t ADD v VARCHAR(3) DEFAULT 'é\0'",
        r"ALTER TABLE t ALTER b SET DEFAULT 'x'",
    ] {
        client.run(sql).await?;
    }
    let file = restored(&server, &dir).await?;
    let insert = "INSERT INTO t (id) VALUES (1) RETURNING hex(b) || ' ' || hex(e) || ' ' || hex(v)";
    let defaults: String = file.query_row(insert, [], |row| row.get(0))?;
    ensure!(defaults == "7800 6100 C3A900", "{defaults}");
    for sql in [
        "CREATE TABLE `a\0` (id INT)",
        "CREATE TABLE a (`id\0` INT)",
        "ALTER TABLE t RENAME COLUMN id TO `id\0`",
        "CREATE INDEX `k\0` ON t (id)",
        "RENAME TABLE t TO `t\0`",
    ] {
        error(&client.ask(sql).await?).with_context(|| format!("{sql:?}"))?;
    }
    Ok(())
}

#[tokio::test]
async fn other_clients_and_restored_files_keep_to_new_defaults_and_generated_columns() -> Result<()>
{
    let (server, dir) = (Server::start(&[]).await?, tidegate_e2e::scratch()?);
    let mut client = server.login().await?;
    for sql in [
        "CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(9), g VARCHAR(9) AS (UPPER(a)) UNIQUE)",
        "INSERT INTO t (id, a) VALUES (1, 'é')",
        "ALTER TABLE t ADD n INT DEFAULT 5, ADD gone INT",
        "ALTER TABLE t ALTER n SET DEFAULT 6, ALTER gone SET DEFAULT 7",
    ] {
        client.run(sql).await?;
    }
    for sql in ["INSERT INTO t (id) VALUES (2)", "UPDATE t SET a = 'x'"] {
        ensure!(run(&server.node, sql).await.is_err(), "{sql}");
    }
    for sql in [
        "ALTER TABLE t RENAME a TO b",
        "ALTER TABLE t DROP gone",
        "INSERT INTO t (id, g) VALUES (2, NULL)",
    ] {
        run(&server.node, sql).await?;
    }
    client.run("UPDATE t SET b = 'ü' WHERE id = 2").await?;
    let file = restored(&server, &dir).await?;
    file.execute("INSERT INTO t (id, g) VALUES (3, 'x')", [])?;
    let all = "SELECT group_concat(g || n) FROM (SELECT * FROM t ORDER BY id)";
    let rows: String = file.query_row(all, [], |row| row.get(0))?;
    ensure!(rows == "É5,Ü6,x6", "{rows}");
    Ok(())
}

#[tokio::test]
async fn a_table_of_an_earlier_release_compares_as_its_index_until_it_is_converted() -> Result<()> {
    let server = Server::start_in(unpack_case("first-collation")?, &[]).await?;
    let (mut client, dir) = (server.login().await?, tidegate_e2e::scratch()?);
    // This copies the table, which also rewrites the default with NUL.
    client
        .run(r"ALTER TABLE t ALTER b SET DEFAULT '\0\0'")
        .await?;
    ensure!(error(&client.ask("INSERT INTO t (a) VALUES ('A')").await?)? == 1062);
    client
        .run("DELETE FROM t WHERE a = 'B' OR CONCAT(a) LIKE 'C'")
        .await?;
    ensure!(count(&server.node).await? == 1);

    client
        .run("ALTER TABLE t CONVERT TO CHARACTER SET latin1 COLLATE latin1_general_cs")
        .await?;
    client.run("INSERT INTO t (a) VALUES ('A')").await?;
    let file = restored(&server, &dir).await?;
    let default: String = file.query_row("SELECT d FROM t WHERE a = 'A'", [], |row| row.get(0))?;
    ensure!(default == "2020-01-01 00:00:00", "{default}");
    Ok(())
}

#[tokio::test]
async fn a_default_that_an_earlier_release_did_not_convert_compares_as_an_instant() -> Result<()> {
    let server = Server::start_in(unpack_case("first-defaults")?, &[]).await?;
    // Each column was added to the row 1 with a default that equals this value.
    let columns = [
        ("a", "0"),
        ("b", "'0000-00-00 00:00:00'"),
        ("c", "0"),
        ("d", "0"),
        ("e", "0"),
        ("f", "20000101"),
        ("g", "'2000-01-01'"),
        // Its default is the empty string, which a strict write refuses as a constant.
        ("h", "0"),
    ];
    let mut client = server.login().await?;
    // MODIFY takes no zero date in the default mode.
    client.run("SET sql_mode = 'STRICT_TRANS_TABLES'").await?;
    for change in [
        "INSERT INTO t (id, e) VALUES (2, '2020-01-01')",
        "ALTER TABLE t ADD KEY (a), ADD KEY (e), ADD KEY (f), ADD KEY (g)",
        "ALTER TABLE t MODIFY id BIGINT DEFAULT 7",
        "ALTER TABLE t ALTER a SET DEFAULT '2020-01-01', ALTER g DROP DEFAULT, ALTER h DROP DEFAULT,
         MODIFY b DATETIME(2), MODIFY f DATETIME",
    ] {
        client.run(change).await?;
        for (c, v) in columns {
            let sql = format!(
                "DELETE FROM t WHERE id = 1 AND ({c} <> {v} OR {c} < {v} OR {v} < {c} OR {c} NOT IN ({v})
                 OR NOT ({c} = {v} AND {c} >= {v} AND {v} >= {c}) OR {c} NOT BETWEEN {v} AND {v}
                 OR {c} NOT IN (SELECT {c} FROM t) OR (id, {c}) NOT IN (SELECT id, {c} FROM t))"
            );
            client.run(&sql).await?;
            ensure!(count(&server.node).await? == 2, "{change}: {sql}");
        }
    }
    client.run("DELETE FROM t WHERE a = 0").await?;
    ensure!(count(&server.node).await? == 0);
    Ok(())
}

#[tokio::test]
async fn a_value_that_an_earlier_release_stored_without_its_fraction_compares_as_an_instant()
-> Result<()> {
    let server = Server::start_in(unpack_case("first-fractions")?, &[]).await?;
    let mut client = server.login().await?;
    for test in [
        "@ IN (SELECT @ FROM t)",
        "(id, @) IN (SELECT id, MAX(@) FROM t GROUP BY id)",
        "@ = (SELECT MIN(@) FROM t)",
        "id IN (SELECT id FROM t JOIN (SELECT MAX(@) AS last FROM t) x ON t.@ = x.last)",
        "@ = s AND m = u",
        "@ = '2024-06-02' AND @ >= '2024-06-02' AND '2024-06-02' <= @ AND @ <= 20240602",
        "NOT (@ < '2024-06-02' OR @ > '2024-06-02' OR @ <> '2024-06-02')",
        "@ BETWEEN '2024-06-02' AND '2024-06-02' AND @ IN ('2024-06-02', '2024-06-03')",
        "@ < '2024-06-02 00:00:00.001' AND NOT (@ IN ('2024-06-02 00:00:00.001'))",
    ] {
        for column in ["m", "u"] {
            let sql = format!(
                "DELETE FROM t WHERE ({}) IS NOT TRUE",
                test.replace('@', column)
            );
            client.run(&sql).await?;
            ensure!(count(&server.node).await? == 1, "{sql}");
        }
    }
    client
        .run("INSERT INTO t VALUES (0, '2024-06-02', '2024-06-02', '2024-06-02')")
        .await?;
    for test in [
        "(SELECT COUNT(DISTINCT @) FROM t) = 1",
        "(SELECT COUNT(*) FROM (SELECT @ FROM t GROUP BY @) x) = 1",
        "(SELECT COUNT(*) FROM (SELECT DISTINCT @ FROM t) x) = 1",
        "(SELECT COUNT(*) FROM (SELECT @ FROM t UNION SELECT @ FROM t) x) = 1",
        "(SELECT GROUP_CONCAT(id) FROM (SELECT id FROM t ORDER BY @, id) x) = '0,1'",
        "(SELECT COUNT(*) FROM t WHERE @ IN (SELECT @ FROM t WHERE id = 0)) = 2",
        "(SELECT COUNT(*) FROM t WHERE @ NOT IN (SELECT s FROM t)) = 0",
    ] {
        for column in ["m", "u"] {
            let test = test.replace('@', column);
            let sql = format!("DELETE FROM t WHERE ({test}) IS NOT TRUE");
            client.run(&sql).await?;
            ensure!(count(&server.node).await? == 2, "{sql}");
        }
    }
    client.run("DELETE FROM t WHERE u = '2024-06-02'").await?;
    ensure!(count(&server.node).await? == 0);
    Ok(())
}

#[tokio::test]
async fn the_default_of_a_bit_column_is_shown_as_bits() -> Result<()> {
    let server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client
        .run("CREATE TABLE t (id INT, b BIT(10) DEFAULT b'101')")
        .await?;
    client.run("INSERT INTO t (id) VALUES (1)").await?;
    client.run("DELETE FROM t WHERE b <> 5").await?;
    ensure!(count(&server.node).await? == 1);
    ensure!(client.ask("SHOW CREATE TABLE t").await? == [2]);
    // The row begins with the name of the table.
    let mut packet = Vec::new();
    while !packet.starts_with(b"\x01t") {
        packet = client.read().await?;
    }
    let shown = String::from_utf8_lossy(&packet);
    ensure!(shown.contains("bit(10) DEFAULT b'101'"), "{shown}");
    Ok(())
}
