//! The crate `libsql` with its feature `remote` (Hrana over HTTP, /v3) against the node at
//! TIDEGATE_URL.
//!
//! Every test uses a table of its own, so that a node may be used again.

use std::sync::atomic::{AtomicU32, Ordering};

use libsql::{Builder, Connection, Result, TransactionBehavior, Value, named_params, params};

async fn connect() -> Connection {
    let url = std::env::var("TIDEGATE_URL").unwrap_or("http://127.0.0.1:8080".into());
    let http = hyper::client::HttpConnector::new();
    let database = Builder::new_remote(url, String::new()).connector(http);
    let database = database.build().await.expect("a client");
    database.connect().expect("a connection")
}

fn table() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let serial = NEXT.fetch_add(1, Ordering::Relaxed);
    format!("r_{}_{serial}", std::process::id())
}

async fn all(db: &Connection, sql: &str) -> Result<Vec<Value>> {
    let mut rows = db.query(sql, ()).await?;
    let mut values = Vec::new();
    while let Some(row) = rows.next().await? {
        values.push(row.get_value(0)?);
    }
    Ok(values)
}

async fn count(db: &Connection, table: &str) -> Value {
    let counted = all(db, &format!("SELECT count(*) FROM {table}")).await;
    counted.expect("a count").remove(0)
}

#[tokio::test]
async fn rows_are_created_read_changed_and_deleted() -> Result<()> {
    let (db, t) = (connect().await, table());
    db.execute(
        &format!("CREATE TABLE {t} (id INTEGER PRIMARY KEY, v TEXT)"),
        (),
    )
    .await?;
    let insert = format!("INSERT INTO {t} (v) VALUES (?), (?)");
    assert_eq!(db.execute(&insert, params!["a", "b"]).await?, 2);
    assert_eq!((db.last_insert_rowid(), db.changes()), (2, 2));
    db.execute(
        &format!("UPDATE {t} SET v = v || '!' WHERE id = :id"),
        named_params! {":id": 1},
    )
    .await?;
    let read = all(&db, &format!("SELECT v FROM {t} ORDER BY id")).await?;
    assert_eq!(read, [Value::from("a!"), Value::from("b")]);
    let returned = all(&db, &format!("DELETE FROM {t} WHERE id = 2 RETURNING v")).await?;
    assert_eq!(returned, [Value::from("b")]);
    assert_eq!(count(&db, &t).await, Value::Integer(1));
    Ok(())
}

#[tokio::test]
async fn a_prepared_statement_tells_its_columns_and_is_used_again() -> Result<()> {
    let (db, t) = (connect().await, table());
    db.execute(
        &format!("CREATE TABLE {t} (id INTEGER PRIMARY KEY, v TEXT)"),
        (),
    )
    .await?;
    let insert = db
        .prepare(&format!("INSERT INTO {t} (v) VALUES (?)"))
        .await?;
    for v in ["a", "b", "c"] {
        insert.execute([v]).await?;
        insert.reset();
    }
    let select = db.prepare(&format!("SELECT id, v FROM {t}")).await?;
    let names: Vec<_> = select
        .columns()
        .iter()
        .map(|c| c.name().to_owned())
        .collect();
    assert_eq!(names, ["id", "v"]);
    assert_eq!(count(&db, &t).await, Value::Integer(3));
    Ok(())
}

#[tokio::test]
async fn values_come_back_exactly() -> Result<()> {
    let (db, t) = (connect().await, table());
    db.execute(&format!("CREATE TABLE {t} (id INTEGER PRIMARY KEY, v)"), ())
        .await?;
    let values = [
        Value::Null,
        Value::Integer(i64::MAX),
        Value::Integer(i64::MIN),
        Value::Integer((1 << 53) + 1),
        Value::Real(0.1),
        Value::Real(5e-324),
        Value::Real(f64::MAX),
        Value::Text(String::new()),
        Value::from("nul \0, four bytes 😀, \u{2028} \u{85} \" \\ \u{1}"),
        Value::Blob(vec![]),
        Value::Blob((0..=255).collect()),
    ];
    for value in &values {
        db.execute(&format!("INSERT INTO {t} (v) VALUES (?)"), [value.clone()])
            .await?;
    }
    assert_eq!(
        all(&db, &format!("SELECT v FROM {t} ORDER BY id")).await?,
        values
    );
    let mut rows = db.query("SELECT ?", [-0.0]).await?;
    let zero = rows.next().await?.expect("a row").get::<f64>(0)?;
    assert!(zero == 0.0 && zero.is_sign_negative());
    Ok(())
}

#[tokio::test]
async fn the_clients_own_limits_an_infinity_is_neither_sent_nor_read() -> Result<()> {
    let db = connect().await;
    let sent = db.query("SELECT ?", [f64::INFINITY]).await;
    let error = sent.err().expect("null is no number").to_string();
    assert!(error.contains("TIDEGATE_MALFORMED"), "{error}");
    assert!(all(&db, "SELECT 9e999").await.is_err());
    assert_eq!(
        all(&db, "SELECT typeof(9e999)").await?,
        [Value::from("real")]
    );
    Ok(())
}

#[tokio::test]
async fn a_large_blob_is_written_and_read() -> Result<()> {
    // This crate is outside the workspace, so it does not use `tidegate-testing`.
    let is_large = std::env::var("TIDEGATE_SIZE").is_ok_and(|size| size == "large");
    let bytes: usize = if is_large { 50_000_000 } else { 3_000_000 };
    let blob: Vec<u8> = (0..bytes).map(|i| (i * 31) as u8).collect();
    let (db, t) = (connect().await, table());
    db.execute(&format!("CREATE TABLE {t} (v)"), ()).await?;
    db.execute(&format!("INSERT INTO {t} VALUES (?)"), [blob.clone()])
        .await?;
    assert!(all(&db, &format!("SELECT v FROM {t}")).await? == [Value::Blob(blob)]);
    db.execute(&format!("DROP TABLE {t}"), ()).await?;
    Ok(())
}

#[tokio::test]
async fn errors_name_what_was_violated_and_the_connection_goes_on() -> Result<()> {
    let (db, t) = (connect().await, table());
    db.execute(
        &format!("CREATE TABLE {t} (id INTEGER PRIMARY KEY, n NOT NULL)"),
        (),
    )
    .await?;
    db.execute(&format!("INSERT INTO {t} VALUES (1, 1)"), ())
        .await?;
    for (sql, told) in [
        (
            format!("INSERT INTO {t} VALUES (1, 1)"),
            "UNIQUE constraint failed",
        ),
        (
            format!("INSERT INTO {t} VALUES (2, NULL)"),
            "NOT NULL constraint failed",
        ),
        ("SELECT * FROM no_such_table".into(), "no such table"),
    ] {
        let error = db.execute(&sql, ()).await.expect_err(&sql);
        assert!(format!("{error:?}").contains(told), "{error:?}");
    }
    assert_eq!(count(&db, &t).await, Value::Integer(1));
    Ok(())
}

#[tokio::test]
async fn a_transaction_is_isolated_and_ends_as_told() -> Result<()> {
    let (db, other, t) = (connect().await, connect().await, table());
    db.execute(&format!("CREATE TABLE {t} (id INTEGER PRIMARY KEY)"), ())
        .await?;
    let insert = format!("INSERT INTO {t} DEFAULT VALUES");
    for (behavior, commits) in [
        (TransactionBehavior::Deferred, false),
        (TransactionBehavior::Immediate, true),
    ] {
        let transaction = db.transaction_with_behavior(behavior).await?;
        transaction.execute(&insert, ()).await?;
        assert_eq!(count(&transaction, &t).await, Value::Integer(1));
        assert_eq!(count(&other, &t).await, Value::Integer(0));
        match commits {
            true => transaction.commit().await?,
            false => transaction.rollback().await?,
        }
    }
    assert_eq!(count(&other, &t).await, Value::Integer(1));
    // One that is only dropped is rolled back, or the next writer would wait for ever.
    let transaction = db
        .transaction_with_behavior(TransactionBehavior::Immediate)
        .await?;
    transaction.execute(&insert, ()).await?;
    drop(transaction);
    other.execute(&insert, ()).await?;
    assert_eq!(count(&other, &t).await, Value::Integer(2));
    Ok(())
}

#[tokio::test]
async fn a_batch_of_statements_runs_to_its_end_or_not_at_all() -> Result<()> {
    let (db, t) = (connect().await, table());
    db.execute_batch(&format!(
        "CREATE TABLE {t} (id INTEGER PRIMARY KEY); INSERT INTO {t} VALUES (1); INSERT INTO {t} VALUES (2);"
    ))
    .await?;
    let twice = format!("INSERT INTO {t} VALUES (3); INSERT INTO {t} VALUES (1);");
    assert!(db.execute_transactional_batch(&twice).await.is_err());
    assert_eq!(count(&db, &t).await, Value::Integer(2));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn sixteen_writers_at_once_read_what_they_wrote() -> Result<()> {
    let t = table();
    connect()
        .await
        .execute(&format!("CREATE TABLE {t} (id INTEGER PRIMARY KEY, w)"), ())
        .await?;
    let writers = (0..16).map(|w| {
        let t = t.clone();
        tokio::spawn(async move {
            let (writer, reader) = (connect().await, connect().await);
            for i in 1..=10 {
                writer
                    .execute(&format!("INSERT INTO {t} (w) VALUES (?)"), [w])
                    .await?;
                let own = all(&reader, &format!("SELECT count(*) FROM {t} WHERE w = {w}")).await?;
                assert_eq!(own, [Value::Integer(i)]);
            }
            Result::Ok(())
        })
    });
    for writer in writers.collect::<Vec<_>>() {
        writer.await.expect("no panic")?;
    }
    Ok(())
}

/// Streams end after 30 s without a request. By hand: `cargo test --test remote -- --ignored`.
#[tokio::test]
#[ignore = "waits for 36 seconds"]
async fn a_connection_that_was_quiet_goes_on() -> Result<()> {
    let (db, t) = (connect().await, table());
    db.execute(&format!("CREATE TABLE {t} (v)"), ()).await?;
    db.execute(&format!("INSERT INTO {t} VALUES (1)"), ())
        .await?;
    tokio::time::sleep(std::time::Duration::from_secs(36)).await;
    db.execute(&format!("INSERT INTO {t} VALUES (2)"), ())
        .await?;
    assert_eq!(count(&db, &t).await, Value::Integer(2));
    Ok(())
}
