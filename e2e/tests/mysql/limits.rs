//! Statements that are too long or too deep are refused before they are parsed, and large ordinary ones run.

use anyhow::{Result, ensure};

use super::{Server, error};

fn list(count: usize, between: &str, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(between)
}

#[tokio::test]
async fn no_chain_or_nesting_overflows_the_stack() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    let chain = |head: &str, link: &str, count| format!("{head}{}", link.repeat(count));
    let ors = chain("1", " OR 1", 90_000);
    for (sql, number) in [
        (chain("", ";", 500_000), 1065),
        (chain("SELECT 1", "+1", 99_000), 1064),
        (chain("SELECT 1", "+1", 150_000), 3170),
        (chain("SELECT 1", " DIV 1", 5_000), 1064),
        (chain("SELECT 1", " IS NULL", 90_000), 1064),
        (chain("SET @a = 1", " XOR 1", 1_000), 1064),
        (chain("SHOW TABLES WHERE 1", "*1", 90_000), 1064),
        (chain("SELECT ", "(", 100_000), 1064),
        (chain("SELECT ", "- ", 100_000), 1064),
        (chain("SELECT 1, 1", " UNION SELECT 1, 1", 50_000), 3170),
        (chain("SELECT 1 FROM t", " JOIN t", 50_000), 3170),
        (format!("SELECT ({ors}){}", " DIV 1".repeat(90)), 3170),
        (chain("CREATE TABLE t (", "a INT, ", 50_000), 3170),
        // Trees that are copied, and dropped half made.
        (format!("SELECT ({ors}) DIV nothing"), 1054),
        (format!("SELECT {ors} OR"), 1064),
    ] {
        let answer = client.ask(&sql).await?;
        let said = answer.escape_ascii();
        ensure!(error(&answer)? == number, "{sql:.40}: {said}");
    }
    client
        .run(&format!("{0}DO 1{0}", "; ".repeat(100_000)))
        .await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn a_list_too_long_for_the_engine_is_refused_before_it_takes_memory() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client.run("CREATE TABLE t (id INT)").await?;
    let ids = list(1_000_000, ",", |id| id.to_string());
    for sql in [
        format!("SELECT 1 FROM t WHERE id IN ({ids})"),
        format!("INSERT INTO t VALUES (1), (COALESCE({ids}))"),
    ] {
        // As a query, and to be prepared.
        for code in [3, 22] {
            ensure!(error(&client.command(code, sql.as_bytes()).await?)? == 3170);
        }
    }
    let peak_kib = server.node.memory_peak_kib();
    ensure!(peak_kib.is_some_and(|kib| kib < 300 << 10), "{peak_kib:?}");
    server.node.stop_in_order()
}

#[tokio::test]
async fn the_values_of_a_statement_count_against_the_memory_for_requests() -> Result<()> {
    let limits = ["--request-memory", "4MiB", "--request-bytes-max", "1MiB"];
    let mut server = Server::start(&limits).await?;
    let mut client = server.login().await?;
    client.run("CREATE TABLE t (s TEXT)").await?;
    let insert = |rows: usize| format!("INSERT INTO t VALUES (''){}", ",('')".repeat(rows));
    ensure!(error(&client.ask(&insert(200_000)).await?)? == 1041);
    client.run(&insert(20_000)).await?;
    server.node.stop_in_order()
}

#[tokio::test]
async fn long_lists_conditions_and_inserts_still_run() -> Result<()> {
    let mut server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client.run("CREATE TABLE t (id INT, s TEXT)").await?;
    let rows = list(9_000, ",", |id| format!("({id},'a')"));
    let odd = r"(-1, TRIM(TRAILING '?' FROM 'why?')), (-2, (SELECT 'b' AS '?\')'))";
    let insert = format!("INSERT INTO t VALUES {odd}, {rows}, (-3, 'last')");
    client.run(&insert).await?;
    let texts = b"SELECT GROUP_CONCAT(s ORDER BY id) FROM t WHERE id < 1";
    ensure!(client.values(texts).await? == [b"last,b,why,a"]);

    // An error in a later piece takes back the earlier ones, and no more than these.
    let failing = format!("INSERT INTO t VALUES {rows}, (1, nothing)");
    ensure!(error(&client.ask(&failing).await?)? == 1054);
    client.run("BEGIN").await?;
    client.run("UPDATE t SET s = 'kept' WHERE id = 0").await?;
    ensure!(error(&client.ask(&failing).await?)? == 1054);
    client.run("COMMIT").await?;
    ensure!(client.values(texts).await? == [b"last,b,why,kept"]);

    let cases = list(2_000, " ", |id| format!("WHEN id = {id} THEN 1"));
    for (condition, count) in [
        (
            format!("id IN ({})", list(140_000, ",", |id| id.to_string())),
            100,
        ),
        (
            format!(
                "id IN ({})",
                list(50, &format!(",{}", " ".repeat(99_000)), |id| id.to_string())
            ),
            50,
        ),
        (list(3_000, " AND ", |id| format!("id <> {}", id + 1)), 4),
        (list(1_000, " OR ", |id| format!("id MOD 9000 = {id}")), 100),
        (format!("CASE {cases} END"), 100),
    ] {
        let sql = format!("SELECT COUNT(*) FROM t WHERE id < 100 AND ({condition})");
        let found = client.values(sql.as_bytes()).await?;
        ensure!(
            found == [count.to_string().as_bytes()],
            "{sql:.80}: {found:?}"
        );
    }

    // Its values stand in front of a VALUES that begins no rows.
    let names = list(9_000, ",", |id| format!("'n{id}'"));
    let select = format!("SELECT -4, 'copy' FROM t WHERE id = -3 AND s IN ('last', {names})");
    let upsert = format!("INSERT INTO t {select} ON DUPLICATE KEY UPDATE s = VALUES(s)");
    client.run(&upsert).await?;
    ensure!(client.values(b"SELECT s FROM t WHERE id = -4").await? == [b"copy"]);
    server.node.stop_in_order()
}

#[tokio::test]
async fn a_write_that_would_not_fit_into_the_memory_is_refused_before_it_runs() -> Result<()> {
    let limits = ["--memory", "128MiB", "--request-memory", "64MiB"];
    let mut server = Server::start(&limits).await?;
    let mut client = server.login().await?;
    client.run("CREATE TABLE t (s LONGTEXT)").await?;
    let insert = |mib: usize| format!("INSERT INTO t VALUES ('{}')", "x".repeat(mib << 20));
    ensure!(error(&client.ask(&insert(15)).await?)? == 1041);
    // Each gives its memory back.
    for _ in 0..4 {
        client.run(&insert(4)).await?;
    }
    server.node.stop_in_order()
}
