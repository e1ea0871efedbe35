//! The choice of indexes follows the rows of a table, and a change of plan disturbs nothing that is under way.

use tidegate_engine::locking::Isolation;
use tidegate_engine::{Params, Session};

use crate::locks::{begun, node};
use crate::support::{Node, integer, ok};

/// `a` and `b` each have an index, which orders the rows of one value in its own way.
const TABLE: &str = "CREATE TABLE post(id INTEGER PRIMARY KEY, a INT, b INT, up INT, down INT); \
                     CREATE INDEX by_a ON post(a, up); CREATE INDEX by_b ON post(b, down)";
const SEARCH: &str = "SELECT id FROM post WHERE a = 1 AND b = 1";

async fn with_posts() -> (Node, Session) {
    add_posts(node().await).await
}

async fn add_posts(node: Node) -> (Node, Session) {
    let mut session = node.session();
    session.execute_script(TABLE).await.unwrap();
    let found = "INSERT INTO post SELECT value, 1, 1, value, -value FROM generate_series(1, 3)";
    ok(&mut session, found).await;
    (node, session)
}

/// Replaces all rows but those that [`SEARCH`] finds by some in which one column is a flag.
async fn fill(session: &mut Session, flag: &str) {
    let [a, b] = ["a", "b"].map(|it| if it == flag { "value % 2" } else { "value" });
    let rows = format!("SELECT value, {a}, {b}, 0, 0 FROM generate_series(10, 20000)");
    ok(session, "DELETE FROM post WHERE id > 3").await;
    ok(session, &format!("INSERT INTO post {rows}")).await;
}

async fn scanned(session: &mut Session, sql: &str) -> u64 {
    let before = session.rows_scanned();
    ok(session, sql).await;
    session.rows_scanned() - before
}

#[tokio::test]
async fn a_flag_is_told_from_a_selective_column_at_the_first_run() {
    for flag in ["a", "b"] {
        let (_node, mut session) = with_posts().await;
        fill(&mut session, flag).await;
        let join = "SELECT p.id FROM t JOIN post p ON p.a = t.id AND p.b = t.id WHERE t.id = 1";
        for sql in [SEARCH, join, "UPDATE post SET up = 0 WHERE a = 1 AND b = 1"] {
            assert!(scanned(&mut session, sql).await < 30, "{flag}: {sql}");
        }
    }
}

#[tokio::test]
async fn a_plan_that_has_become_bad_is_corrected_after_one_run() {
    let (_node, mut session) = with_posts().await;
    ok(&mut session, SEARCH).await;
    for flag in ["a", "b", "a"] {
        fill(&mut session, flag).await;
        ok(&mut session, SEARCH).await;
        assert!(scanned(&mut session, SEARCH).await < 30, "{flag}");
    }
}

#[tokio::test]
async fn the_value_that_is_sought_decides_between_two_skewed_columns() {
    let (_node, mut session) = with_posts().await;
    // In each column, half of the rows have the value 0, and each other value has two.
    let rows = "INSERT INTO post SELECT value, value % 2 * (value / 4), (value + 1) % 2 * (value / 4), 0, 0 \
                FROM generate_series(10, 60000)";
    ok(&mut session, rows).await;
    let (mut slow, sql) = (0, "SELECT id FROM post WHERE a = ? AND b = ?");
    for pair in [[0, 77], [77, 0]].repeat(5) {
        let (before, values) = (session.rows_scanned(), pair.map(Into::into).to_vec());
        let found = session.execute(sql, Params::positional(values), true).await;
        assert_eq!(found.unwrap().rows.len(), 2);
        slow += usize::from(session.rows_scanned() - before > 30);
    }
    assert!(slow <= 4, "{slow} runs were slow");
    for sql in ["a = 0 AND b = 77", "a = 77 AND b = 0"] {
        let sql = format!("SELECT id FROM post WHERE {sql}");
        assert!(scanned(&mut session, &sql).await < 30, "{sql}");
    }
}

#[tokio::test]
async fn a_page_keeps_its_best_rows_unless_its_limit_is_large() {
    let (_node, mut session) = with_posts().await;
    fill(&mut session, "a").await;
    let extremes = "INSERT INTO post VALUES (-9223372036854775808, 0, 999, 0, 0), (9223372036854775807, 0, 999, 0, 0)";
    ok(&mut session, extremes).await;
    let sql = "SELECT id FROM post ORDER BY b = 999 DESC, b % 1000 DESC, -b LIMIT ?";
    let mut all = Vec::new();
    for (limit, is_kept) in [(-1, false), (5, true), (20_000, false), (0, true)] {
        let params = || Params::positional(vec![limit.into()]);
        let rows = session.execute(sql, params(), true).await.unwrap().rows;
        if limit < 0 {
            all.clone_from(&rows);
        }
        let count = usize::try_from(limit).map_or(all.len(), |it| it.min(all.len()));
        assert_eq!(rows, all[..count], "{limit}");
        let explain = format!("EXPLAIN QUERY PLAN {sql}");
        let plan = session.execute(&explain, params(), true).await.unwrap();
        assert_eq!(format!("{plan:?}").contains("~best"), is_kept, "{limit}");
    }
}

#[tokio::test]
async fn a_left_join_by_a_unique_key_runs_only_for_the_rows_that_need_it() {
    let (_node, mut session) = with_posts().await;
    fill(&mut session, "a").await;
    let alone = scanned(&mut session, "SELECT sum(up) FROM post").await;
    let from = "FROM post p LEFT JOIN post q ON q.id = p.b + 1 LEFT JOIN post r ON r.id = q.b + 1";
    let page = format!("SELECT p.id, r.id {from} ORDER BY p.b % 19990 DESC LIMIT 2");
    for sql in [&format!("SELECT sum(p.up) {from}"), &page] {
        assert!(scanned(&mut session, sql).await < alone + 100, "{sql}");
    }
    let rows = ok(&mut session, &page).await.rows;
    assert_eq!(rows[0], [19989.into(), 19991.into()]);
    // Three rows have b = 1, so this join adds rows.
    let many = "SELECT count(*) FROM post p LEFT JOIN post q ON q.b = p.b WHERE p.id = 1";
    assert_eq!(integer(&mut session, many).await, 3);
}

#[tokio::test]
async fn a_transaction_is_replayed_under_the_plans_of_its_first_run() {
    let (node, mut session) = with_posts().await;
    fill(&mut session, "a").await;
    let first = ok(&mut session, SEARCH).await.rows;
    let mut suspended = begun(
        &node,
        Isolation::Serializable,
        "INSERT INTO other VALUES (1)",
    )
    .await;
    assert_eq!(ok(&mut suspended, SEARCH).await.rows, first);
    fill(&mut session, "b").await;
    ok(&mut session, SEARCH).await;
    assert_ne!(ok(&mut session, SEARCH).await.rows, first);
    ok(&mut suspended, "COMMIT").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM other").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_outlasts_the_index_that_its_plan_names() {
    let (node, mut session) = with_posts().await;
    fill(&mut session, "a").await;
    ok(&mut session, "DELETE FROM post WHERE id > 300").await;
    let changes = tokio::spawn(async move {
        for _ in 0..30 {
            let script = "DROP INDEX by_b; CREATE INDEX by_b ON post(b, down)";
            session.execute_script(script).await.unwrap();
        }
    });
    let mut reader = node.session();
    while !changes.is_finished() {
        assert_eq!(ok(&mut reader, SEARCH).await.rows.len(), 3);
    }
    changes.await.unwrap();
}

#[tokio::test]
async fn each_constraint_is_searched_under_the_name_that_the_engine_gave_it() {
    let (_node, mut session) = with_posts().await;
    for keys in [
        "k INTEGER PRIMARY KEY, x, y, UNIQUE (x, k), UNIQUE (x, y)",
        "k UNIQUE, x, y, UNIQUE (k), PRIMARY KEY (x, y), UNIQUE (x, k)",
        "k INTEGER UNIQUE, x, y, UNIQUE (x, y), PRIMARY KEY (k), UNIQUE (x, k)",
    ] {
        let script = format!(
            "DROP TABLE IF EXISTS renamed; CREATE TABLE keyed({keys}); CREATE INDEX by_x ON keyed(x); \
             INSERT INTO keyed SELECT value, 1, value FROM generate_series(1, 500); \
             ALTER TABLE keyed RENAME TO renamed"
        );
        session.execute_script(&script).await.unwrap();
        let sql = "SELECT * FROM renamed WHERE x = 1 AND y IN (7, 9)";
        assert!(scanned(&mut session, sql).await < 30, "{keys}");
    }
}

#[tokio::test]
async fn without_rewrites_the_engine_chooses_alone() {
    let node = crate::locks::node_with(|options| options.limits.query_rewrites = false).await;
    let (_node, mut session) = add_posts(node).await;
    let mut rows = 0;
    for flag in ["a", "b"] {
        fill(&mut session, flag).await;
        rows += scanned(&mut session, SEARCH).await;
    }
    assert!(rows > 5_000, "{rows}");
}
