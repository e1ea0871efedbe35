//! Texts, types and defaults come back as they were declared: migration tools compare them with their own.

mod altered;
mod generated;

use crate::inspected::Bench;

const SCHEMA: [&str; 10] = [
    "create table if not exists main.Shop(id integer primary key autoincrement, code varchar(10) unique, note)",
    "CREATE TABLE `Item` (
        `price` DECIMAL(10,2) DEFAULT -1, -- in euros, net
        made text DEFAULT ( strftime('%Y-%m-%dT%H:%M:%fZ', 'now') ) NOT NULL,
        vector F32_BLOB(3), sold integer default false, said default \"nothing\",
        [odd, name] \"text varchar(20)\" collate nocase constraint filled not null default '',
        shop REFERENCES Shop(id) ON DELETE SET DEFAULT ON UPDATE CASCADE, key int DEFAULT +5,
        at timestamp without time zone default current_timestamp, bytes blob default x'0A',
        CONSTRAINT cheap CHECK(Item.price<100 AND key<>7),
        FOREIGN KEY (made) REFERENCES Shop (code) /* by code */
    )",
    "CREATE TABLE tight(a any,b Int, PRIMARY KEY(a DESC)) strict",
    "create unique index if not exists byPrice on Item(price desc, lower(made)) where sold<>1",
    "create view if not exists Offers as select price, Item.made AS made, code, note, 1+1 AS two\n from Item join Shop on Shop.id==shop",
    "create trigger if not exists Priced after update of price on item\nbegin\n  update Shop set note=new.price/2 where id==old.shop; -- half\nend",
    // The gate runs these three in other words.
    "CREATE TABLE state(name CHECK (name IN (\"open\",\"50%/done\")))",
    "ALTER TABLE state ADD weight NUMERIC(4,1) DEFAULT 0.0",
    "CREATE TRIGGER sweeps AFTER INSERT ON state BEGIN
        DELETE FROM tight WHERE a = new.name->new.name; /* sweep */ END",
    "CREATE TABLE Copy AS SELECT id, code, note, 1+1 FROM Shop",
];

const ALTERS: [&str; 10] = [
    "ALTER TABLE Item ADD COLUMN owner VARCHAR( 12 ) REFERENCES Shop(code) DEFAULT NULL",
    "ALTER TABLE main.item RENAME TO Article",
    "ALTER TABLE state RENAME name TO \"open\"",
    "ALTER TABLE Article DROP COLUMN vector",
    "ALTER TABLE Article DROP COLUMN bytes",
    "ALTER TABLE Article RENAME COLUMN price TO netPrice",
    "ALTER TABLE Article RENAME COLUMN key TO [the key]",
    "ALTER TABLE Shop RENAME COLUMN id TO number",
    "ALTER TABLE Shop RENAME TO `a \"store\"`",
    "ALTER TABLE state DROP weight",
];

async fn declared() -> Bench {
    let mut bench = Bench::new().await;
    // One CHECK has strings in double quotes, as that of a dump may.
    let beginning = ["BEGIN", "PRAGMA tidegate_strict_definitions = OFF"];
    for sql in beginning.into_iter().chain(SCHEMA).chain(["COMMIT"]) {
        bench.run(sql).await;
    }
    bench
}

#[tokio::test]
async fn texts_are_those_of_sqlite_after_every_kind_of_alter() {
    let mut bench = declared().await;
    bench.as_declared("the schema").await;
    for sql in [
        "PRAGMA table_info(item)",
        "PRAGMA main.table_xinfo('Offers')",
        "PRAGMA table_info(sqlite_schema)",
        "PRAGMA table_info(absent)",
        "SELECT name, arg FROM pragma_table_info WHERE arg = 'Shop'",
        "SELECT name FROM pragma_table_info('Shop', 'temp')",
    ] {
        bench.same(sql).await;
    }
    for sql in ALTERS {
        bench.run(sql).await;
        bench.as_declared(sql).await;
    }
}

#[tokio::test]
async fn texts_outlive_a_rollback_a_restart_a_snapshot_and_a_promotion() {
    let mut bench = declared().await;
    for sql in [
        "BEGIN",
        ALTERS[0],
        ALTERS[1],
        "DROP TABLE state",
        "ROLLBACK",
    ] {
        bench.run(sql).await;
    }
    let events: [fn(&mut Bench); 4] = [
        Bench::restart,
        Bench::replace_replica,
        Bench::promote_replica,
        Bench::restart,
    ];
    for (event, sql) in events.into_iter().zip(ALTERS) {
        event(&mut bench);
        bench.as_declared(&format!("the event before {sql}")).await;
        bench.run(sql).await;
        bench.as_declared(sql).await;
    }
}

#[tokio::test]
async fn an_imported_file_keeps_its_texts_and_they_follow_every_alter() {
    // The last is laid out as the engine would print it.
    let script = SCHEMA[..6].join(";\n") + "; CREATE TABLE spaced (a VARCHAR (3) DEFAULT - 1)";
    let mut bench = Bench::imported(&script);
    bench.as_declared("the import").await;
    for sql in ALTERS.into_iter().filter(|sql| !sql.contains("state")) {
        bench.run(sql).await;
        bench.as_declared(sql).await;
    }
}

#[tokio::test]
async fn an_imported_table_with_strings_in_double_quotes_takes_rows() {
    let mut bench = Bench::imported(
        r#"CREATE TABLE "Job"(state TEXT UNIQUE CHECK(state IN ("open","done")), n);
           CREATE UNIQUE INDEX one ON Job(n) WHERE state="open"; INSERT INTO Job VALUES ('open', 1)"#,
    );
    bench.as_declared("the import").await;
    bench.run("INSERT INTO Job VALUES ('done', 1)").await;
    bench
        .fails_alike("INSERT INTO Job VALUES ('open', 2)")
        .await;
    bench.same("SELECT * FROM Job ORDER BY state").await;
    bench.same("PRAGMA integrity_check").await;
}

#[tokio::test]
async fn a_primary_starts_again_with_a_default_that_is_a_whole_fraction() {
    let mut bench = Bench::new().await;
    bench
        .run("CREATE TABLE t(price DECIMAL(10,2) DEFAULT 0.00)")
        .await;
    bench.run("INSERT INTO t DEFAULT VALUES").await;
    bench.restart();
    bench.same("SELECT price, typeof(price) FROM t").await;
}

#[tokio::test]
async fn result_columns_have_their_declared_types() {
    let mut bench = declared().await;
    for sql in [
        "SELECT price, made, vector, sold, [odd, name], at, price + 1 FROM Item",
        "SELECT rowid, id, (code) FROM Shop",
        "SELECT price, code, two FROM Offers",
        "WITH w AS (SELECT * FROM (SELECT vector, 1 AS one FROM Item)) SELECT * FROM w",
        "SELECT price, count(*) FROM Item GROUP BY price",
        "SELECT price, row_number() OVER (ORDER BY made) FROM Item",
    ] {
        bench.same_types(sql).await;
    }
    for spelling in ["DECIMAL(8,3)", "DECIMAL ( 8, 3 )", "decimal(-8, +3)"] {
        bench
            .run(&format!("CREATE TABLE again (a {spelling})"))
            .await;
        bench.same_types("SELECT a FROM again").await;
        bench.run("DROP TABLE again").await;
    }
}

#[tokio::test]
async fn what_an_older_version_made_or_changed_is_printed_without_added_spaces() {
    let mut bench = Bench::new().await;
    bench.run("CREATE TABLE t(a CHAR(1) DEFAULT 'a')").await;
    let text = "SELECT sql FROM sqlite_schema";
    let columns = "SELECT type || ' ' || dflt_value FROM pragma_table_info('t')";
    bench.run_unrecorded("DROP TABLE t");
    bench.run_unrecorded(
        "CREATE TABLE t(a DECIMAL(10,2) DEFAULT -1, b text DEFAULT (date('now', -2 - -1)), c INT DEFAULT false)",
    );
    assert_eq!(
        bench.answer(text).await,
        [
            "'CREATE TABLE t (a DECIMAL(10, 2) DEFAULT -1, b text DEFAULT (date('now', -2 - -1)), c INT DEFAULT false)'"
        ]
    );
    let add = "ALTER TABLE t ADD d NUMERIC(3,1) DEFAULT (1+2)";
    assert!(bench.try_run(add).await);
    assert_eq!(bench.answer(columns).await[3], "'NUMERIC(3,1) 1+2'");
    bench.run_unrecorded("ALTER TABLE t DROP COLUMN c");
    assert_eq!(
        bench.answer(columns).await,
        [
            "'DECIMAL(10, 2) -1'",
            "'TEXT date('now', -2 - -1)'",
            "'NUMERIC(3, 1) 1 + 2'"
        ]
    );
}

#[tokio::test]
async fn no_text_is_left_of_what_was_dropped() {
    let mut bench = declared().await;
    bench.run(ALTERS[1]).await;
    assert!(bench.recorded_texts() > 0);
    for object in [
        "VIEW Offers",
        "TRIGGER sweeps",
        "TABLE Article",
        "TABLE Shop",
        "TABLE tight",
        "TABLE state",
        "TABLE copy",
    ] {
        bench.run(&format!("DROP {object}")).await;
    }
    assert_eq!(bench.recorded_texts(), 0);
}
