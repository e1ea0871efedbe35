//! Vector indexes: searches are exact, and writes are checked.

use tidegate_engine::snapshot::adopt;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Params, Session, Value};

use crate::support::{Node, integer, ok, run};

async fn ids(session: &mut Session, sql: &str) -> Vec<i64> {
    let rows = ok(session, sql).await.rows;
    rows.iter()
        .map(|row| row[0].as_integer().unwrap())
        .collect()
}

/// Distinct angles and distances, so that there are no ties.
fn point(id: i64) -> [f64; 2] {
    let (angle, length) = (id as f64 * 0.031, (id * 37 % 101 + 1) as f64);
    [angle.cos() * length, angle.sin() * length]
}

#[tokio::test]
async fn a_search_returns_exactly_the_nearest_rows_by_its_metric() {
    let node = Node::start();
    let mut session = node.session();
    let schema = "CREATE TABLE Doc (e F64_BLOB(2), odd); CREATE INDEX by_angle ON Doc (libsql_vector_idx(e));
        CREATE INDEX Odd_L2 ON doc (libsql_vector_idx(\"e\", 'metric=l2', 'max_neighbors=20')) WHERE odd";
    session.execute_script(schema).await.unwrap();
    for id in 1..=90 {
        let sql = format!(
            "INSERT INTO doc VALUES (vector64('{:?}'), {id} % 2)",
            point(id)
        );
        ok(&mut session, &sql).await;
    }
    ok(&mut session, "INSERT INTO doc VALUES (NULL, 1)").await;

    let by_angle =
        "SELECT k.rowid FROM vector_top_k('by_angle', ?, ?) AS k JOIN doc ON doc.rowid = k.id";
    let params = Params::positional(vec!["[1, 0]".into(), 3.into()]);
    let found = session.execute(by_angle, params, true).await.unwrap();
    assert_eq!(found.rows, [1, 2, 3].map(|id| [Value::Integer(id)]));

    let distance = |id: &i64| (point(*id)[0] - 5.0).hypot(point(*id)[1] - 30.0);
    let mut nearest: Vec<i64> = (1..=90).step_by(2).collect();
    nearest.sort_by(|a, b| distance(a).total_cmp(&distance(b)));
    let sql = "WITH doc AS (SELECT 1) SELECT * FROM vector_top_k('odd_l2', '[5, 30]', 1000)";
    assert_eq!(ids(&mut session, sql).await, nearest);

    let keyed = "CREATE TABLE keyed (k INTEGER PRIMARY KEY, e F32_BLOB(1)) WITHOUT ROWID;
        CREATE INDEX by_key ON keyed (libsql_vector_idx(e, 'metric=l2'));
        INSERT INTO keyed VALUES (70, vector('[1]')), (80, vector('[2]'))";
    session.execute_script(keyed).await.unwrap();
    let sql = "SELECT id FROM vector_top_k('by_key', '[3]', 2)";
    assert_eq!(ids(&mut session, sql).await, [80, 70]);
}

#[tokio::test]
async fn what_does_not_fit_the_index_is_an_error() {
    let node = Node::start();
    let mut session = node.session();
    let schema = "CREATE TABLE t (e F32_BLOB(2), other F32_BLOB(2), plain); CREATE INDEX i ON t (libsql_vector_idx(e));
        INSERT INTO t VALUES (vector('[1,2]'), vector('[1,2,3]'), 1)";
    session.execute_script(schema).await.unwrap();
    for (sql, word) in [
        (
            "INSERT INTO t (e) VALUES (vector('[3,4]')), (vector('[1,2,3]'))",
            "dimensions",
        ),
        ("UPDATE t SET e = vector64('[1,2]')", "same type"),
        (
            "CREATE INDEX j ON t (libsql_vector_idx(other))",
            "dimensions",
        ),
        ("CREATE INDEX j ON t (libsql_vector_idx(plain))", "F32_BLOB"),
        (
            "CREATE INDEX j ON t (libsql_vector_idx(e, 'metric=dot'))",
            "invalid option",
        ),
        ("SELECT * FROM vector_top_k('i', '[1]', 1)", "dimensions"),
        ("SELECT * FROM vector_top_k('i', '[1,2]', -1)", "mismatch"),
        (
            "SELECT * FROM vector_top_k('j', '[1,2]', 1)",
            "no such vector index",
        ),
        (
            "SELECT * FROM vector_top_k(?, '[1,2]', 1)",
            "string literal",
        ),
        ("SELECT * FROM t, vector_top_k('i', t.e, 1)", "no such"),
    ] {
        let error = run(&mut session, sql).await.unwrap_err().to_string();
        assert!(error.contains(word), "{sql}: {error}");
    }
    let kept = "SELECT count(*) FROM t WHERE e = vector('[1,2]')";
    assert_eq!(integer(&mut session, kept).await, 1);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn a_rejected_vector_leaves_nothing_of_its_statement() {
    let node = Node::start();
    let mut session = node.session();
    let script = "CREATE TABLE t (n, e F32_BLOB(2)); CREATE INDEX i ON t (libsql_vector_idx(e));
        CREATE INDEX by_n ON t (n); INSERT INTO t VALUES (1, vector('[1,2]')), (2, vector('[3,4]'))";
    session.execute_script(script).await.unwrap();
    for sql in [
        "INSERT INTO t VALUES (3, vector('[1]'))",
        "INSERT INTO t VALUES (3, vector('[5,6]')), (4, 'no vector')",
        "UPDATE t SET n = n + 10, e = iif(n = 2, vector('[1]'), e)",
        "UPDATE t SET n = 20, e = vector('[1]') WHERE rowid = 1",
        "REPLACE INTO t (rowid, n, e) VALUES (1, 30, vector('[1]'))",
    ] {
        ok(&mut session, "BEGIN").await;
        ok(&mut session, "INSERT INTO t VALUES (9, NULL)").await;
        let error = run(&mut session, sql).await.unwrap_err().to_string();
        let is_open = !error.contains("whole transaction");
        if !is_open {
            // Only an error that ends the transaction in SQLite too leaves none to roll back.
            run(&mut session, "ROLLBACK").await.ok();
        }
        let expected: &[i64] = if is_open { &[1, 2, 9] } else { &[1, 2] };
        for table in ["t NOT INDEXED", "t INDEXED BY by_n"] {
            let all = format!("SELECT n FROM {table} WHERE n > 0");
            assert_eq!(ids(&mut session, &all).await, expected, "{sql}");
        }
        if is_open {
            ok(&mut session, "ROLLBACK").await;
        }
    }
}

#[tokio::test]
async fn an_index_of_libsql_is_imported_without_its_shadow_tables() {
    let dir = tempfile::tempdir().unwrap();
    let (file, data) = (dir.path().join("file.db"), dir.path().join("data"));
    let declared = "CREATE INDEX Near ON Doc (libsql_vector_idx(e))";
    // What libSQL leaves in a file.
    let sql = format!(
        "CREATE TABLE Doc (e F32_BLOB(1)); INSERT INTO Doc VALUES (x'000080bf'), (x'0000803f');
         CREATE TABLE libsql_vector_meta_shadow (name TEXT PRIMARY KEY, metadata BLOB) WITHOUT ROWID;
         CREATE TABLE Near_shadow (index_key INTEGER, data BLOB, PRIMARY KEY (index_key));
         CREATE INDEX Near_shadow_idx ON Near_shadow (index_key); CREATE TABLE own_shadow (a);
         INSERT INTO libsql_vector_meta_shadow VALUES ('Near', x'00');
         INSERT INTO Near_shadow VALUES (1, zeroblob(9000));
         CREATE INDEX Near ON Doc (e) WHERE 0; PRAGMA writable_schema = 1;
         UPDATE sqlite_schema SET sql = '{declared}' WHERE name = 'Near'"
    );
    let sqlite = rusqlite::Connection::open(&file).unwrap();
    sqlite.execute_batch(&sql).unwrap();
    drop(sqlite);
    let report = adopt::import(&file, &data).unwrap();
    assert!(report.is_acceptable(), "{report:?}");
    let engine = Engine::open(patient_options(data)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    let mut session = engine.session();
    let objects = ok(
        &mut session,
        "SELECT sql FROM sqlite_schema WHERE name <> 'Doc'",
    )
    .await;
    let expected = ["CREATE TABLE own_shadow (a)", declared].map(|sql| [Value::from(sql)]);
    assert_eq!(objects.rows, expected);
    let search = "SELECT id FROM vector_top_k('Near', '[3]', 5)";
    assert_eq!(ids(&mut session, search).await, [2, 1]);
}
