//! Named databases through MySQL's protocol, and their running statements.

pub mod connection;

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_e2e::client::Client;
use tidegate_e2e::node::{Node, NodeOptions, signal, tidegate};
use tidegate_e2e::tokens;

use super::{LIMIT, eventually, order, wait_closed};
use connection::Connection;

/// Clients talk to the last node. `default`, `a` and `b` each have a table `t` with their name in it.
struct Cluster {
    nodes: Vec<Node>,
    socket: PathBuf,
    admin: String,
    _dir: TempDir,
}

impl Cluster {
    async fn start(has_replica: bool, extra: &[&str], admin: &str) -> Result<Self> {
        let dir = tidegate_e2e::scratch()?;
        let mut all = vec![NodeOptions::primary("n1", &dir.path().join("n1"))?];
        if has_replica {
            all = tidegate_e2e::listed::listed(dir.path(), &["n1", "n2"])?;
        }
        let (mut nodes, mut socket) = (Vec::new(), PathBuf::new());
        for mut options in all {
            socket = options.data_dir.with_extension("sock");
            options
                .extra
                .extend(extra.iter().map(|&word| word.to_owned()));
            options
                .extra
                .push(format!("--mysql-socket={}", socket.display()));
            nodes.push(Node::start(options)?);
        }
        let mut this = Self {
            nodes,
            socket,
            admin: admin.to_owned(),
            _dir: dir,
        };
        for node in &mut this.nodes {
            node.wait_ready(LIMIT).await?;
        }
        order(&this.client(0), "enable", json!({})).await?;
        eventually(async || {
            this.connect("")
                .await?
                .check("CREATE DATABASE IF NOT EXISTS a")
                .await
        })
        .await?;
        let mut wire = this.connect("").await?;
        wire.check("CREATE SCHEMA `B`").await?;
        for name in ["tidegate", "a", "b"] {
            wire.check(&format!(
                "CREATE TABLE {name}.t (v TEXT)\nINSERT INTO {name}.t VALUES ('{name}')"
            ))
            .await?;
        }
        Ok(this)
    }

    fn client(&self, node: usize) -> Client {
        match &*self.admin {
            "" => self.nodes[node].client(),
            token => self.nodes[node].client().with_token(token),
        }
    }

    async fn connect(&self, database: &str) -> Result<Connection> {
        Connection::open(&self.socket, ("root", &self.admin), database).await
    }
}

fn check_refused(login: Result<Connection>, number: &str) -> Result<()> {
    let error = login.err().context("the login was accepted")?;
    ensure!(error.to_string().starts_with(number), "{error}");
    Ok(())
}

#[tokio::test]
async fn databases_are_created_selected_listed_and_dropped() -> Result<()> {
    let cluster = Cluster::start(true, &[], "").await?;
    check_refused(cluster.connect("none").await, "!1049")?;
    let mut wire = cluster.connect("A").await?;
    wire.check("SELECT DATABASE(), v FROM t => a,a
        SHOW DATABASES => information_schema,a,b,tidegate
        SHOW DATABASES LIKE 'b%' => b
        SHOW SCHEMAS WHERE `Database` < 'c' => a,b
        SELECT schema_name FROM information_schema.schemata => information_schema,a,b,tidegate
        USE none => !1049
        USE `default`
        SELECT DATABASE(), v FROM t => default,tidegate
        CREATE DATABASE a => !1007
        CREATE DATABASE tidegate => !1007
        CREATE DATABASE `a b` => !1102
        CREATE DATABASE mysql => !1102
        CREATE DATABASE c ENCRYPTION='Y' => !1235
        CREATE DATABASE c COLLATE nonsense => !1273
        DROP DATABASE c => !1008
        DROP DATABASE IF EXISTS c
        DROP DATABASE a, b => !1064
        DROP DATABASE tidegate => !1235
        CREATE DATABASE /*!32312 IF NOT EXISTS*/ `c` /*!40100 DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin */ /*!80016 DEFAULT ENCRYPTION='N' */
        SELECT default_collation_name FROM information_schema.schemata WHERE schema_name = 'c' => utf8mb4_bin
        USE c
        SELECT @@collation_database => utf8mb4_bin
        /*!40000 DROP DATABASE IF EXISTS `c`*/
        SELECT DATABASE() => NULL
        SELECT v FROM t => !1046").await?;
    // INIT_DB, PREPARE, EXECUTE, RESET_CONNECTION and CHANGE_USER.
    for (kind, body, then) in [
        (2, "a", "SELECT v FROM t => a"),
        (22, "UPDATE t SET v = 'prepared'", "USE b"),
        (
            23,
            "\x01\0\0\0\0\x01\0\0\0",
            "SELECT v FROM a.t => prepared",
        ),
        (31, "", "SELECT v FROM t => b"),
        (
            17,
            "root\0\0a\0\x2d\0caching_sha2_password\0",
            "SELECT v FROM t => prepared",
        ),
    ] {
        assert_eq!(wire.command(kind, body.as_bytes()).await?, "");
        wire.check(then).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_catalogue_query_that_shows_the_schema_covers_every_database() -> Result<()> {
    let cluster = Cluster::start(true, &[], "").await?;
    let script = "CREATE TABLE b.u (id INT PRIMARY KEY)
        SELECT table_schema, count(*), sum(table_rows) FROM $tables GROUP BY 1 => a,1,1,b,2,1,tidegate,1,1
        SELECT count(*) FROM $columns GROUP BY table_schema => 1,2,1
        SELECT schema_name FROM $schemata WHERE schema_name NOT IN (SELECT table_schema FROM $tables WHERE table_name = 'u') => information_schema,a,tidegate
        SELECT s.schema_name FROM $schemata s LEFT JOIN $tables t ON t.table_schema = s.schema_name AND t.table_schema = 'b' WHERE t.table_name = 'u' => b
        SELECT table_schema FROM (SELECT * FROM $statistics) x => b
        SELECT table_schema FROM $tables WHERE table_schema IN ('a', 'b', 'none') => a,b,b
        SELECT table_schema FROM $tables WHERE table_schema = DATABASE() OR table_name = 'u' => a,b
        SELECT table_schema FROM $tables WHERE NOT table_schema = 'b' => a,tidegate
        SELECT table_schema FROM $tables WHERE table_schema LIKE 't%' => tidegate
        SELECT table_name FROM $tables => t
        BEGIN
        INSERT INTO t SELECT table_schema FROM $tables WHERE table_name = 'u'
        COMMIT
        SELECT v FROM t => a,b
        DROP DATABASE b
        SELECT count(*) FROM $columns GROUP BY table_schema => 1,1";
    let mut wire = cluster.connect("a").await?;
    wire.check(&script.replace('$', "information_schema."))
        .await
}

#[tokio::test]
async fn a_statement_or_transaction_uses_one_database() -> Result<()> {
    let cluster = Cluster::start(false, &[], "").await?;
    let mut wire = cluster.connect("a").await?;
    wire.check("SELECT DATABASE(), b.t.v FROM `b`.`t` => a,b
        SELECT b.v FROM t b => a
        SELECT TRIM('x' FROM b.v) FROM t AS b ORDER BY 1, b.v => a
        WITH w AS (SELECT v FROM b . t), u (v) AS (SELECT v FROM w) SELECT v FROM u FOR UPDATE => b
        SET @v = (SELECT v FROM b.t)
        SELECT @v => b
        CREATE TABLE IF NOT EXISTS b.u (id INT PRIMARY KEY, at TIMESTAMP NULL ON UPDATE CURRENT_TIMESTAMP)
        INSERT INTO b.u (id) SELECT 1 FROM b.t ON DUPLICATE KEY UPDATE id = 2, at = NULL
        ALTER TABLE b.u ADD x INT, RENAME COLUMN at TO y
        CREATE INDEX i ON b.u (x, y)
        UPDATE b.u SET x = 1, y = NULL
        SHOW TABLES FROM b => t,u
        SHOW TABLES FROM information_schema LIKE 'VIEWS' => VIEWS
        SHOW COLUMNS FROM u FROM b LIKE 'none'
        DESCRIBE b.u none
        SELECT table_name FROM information_schema.tables WHERE table_schema = 'b' => t,u
        TRUNCATE b.u
        SELECT * FROM none.t => !1049
        SELECT * FROM b.t x, t => !1235
        SELECT * FROM b.t x JOIN b.u ON 1, (t) => !1235
        SELECT * FROM b.t x JOIN tidegate.t => !1235
        WITH t AS (SELECT v FROM t) SELECT * FROM t, b.u => !1235
        INSERT b.t SELECT * FROM t => !1235
        INSERT INTO t SELECT * FROM b.t => !1235
        UPDATE b.u, t SET v = 1 => !1235
        DELETE FROM t WHERE v IN (SELECT v FROM b.t) => !1235
        CREATE TABLE b.w LIKE t => !1235
        CREATE VIEW w AS SELECT * FROM b.t => !1235
        RENAME TABLE b.u TO w => !1235
        ALTER TABLE b.u RENAME TO w => !1235
        DROP TABLE IF EXISTS b.u, t => !1235
        LOCK TABLES b.u READ, t WRITE => !1235
        BEGIN
        DELETE FROM b.t
        SELECT v FROM t => !1235
        SELECT 1, DATABASE() => 1,a
        ROLLBACK
        START TRANSACTION READ ONLY
        USE b
        SAVEPOINT s
        DELETE FROM t => !1792
        SELECT v FROM t => b
        ROLLBACK TO s
        COMMIT
        SET autocommit = 0
        DELETE FROM t
        USE a => !1235
        DELETE FROM a.t => !1235
        ROLLBACK
        USE a
        SET autocommit = 1
        SELECT GET_LOCK('x', 0) => 1
        USE b => !1235
        SELECT v FROM b.t => !1235").await?;
    cluster
        .connect("b")
        .await?
        .check("SELECT GET_LOCK('x', 0) => 1\nSELECT v FROM t => b")
        .await
}

#[tokio::test]
async fn a_session_outlasts_the_closing_and_the_replacement_of_its_database() -> Result<()> {
    let cluster = Cluster::start(
        true,
        &[
            "--databases-idle=1s",
            "--transaction-idle=5m",
            "--transaction-total=5m",
            "--transaction-permit-idle=5m",
        ],
        "",
    )
    .await?;
    let (mut idle, mut busy) = (cluster.connect("a").await?, cluster.connect("b").await?);
    busy.check("BEGIN\nUPDATE t SET v = 'kept'").await?;
    idle.check("SET @x = 7\nCREATE TEMPORARY TABLE own SELECT 8 AS x\nSELECT x FROM tidegate.own => !1146\nSELECT x FROM own => 8").await?;
    for node in [0, 1] {
        wait_closed(&cluster.client(node), "a").await?;
    }
    idle.check("SELECT @x, x FROM own => 7,8").await?;
    drop(idle);
    eventually(async || {
        // The query keeps the database open, as the sweep needs it.
        let client = cluster.client(1).in_database("a");
        client.execute("SELECT * FROM t", &[]).await.rows()?;
        let left = client.mysql_temporary_tables().await?;
        ensure!(left.is_empty(), "{left:?}");
        Ok(())
    })
    .await?;
    busy.check("COMMIT\nSELECT * FROM t => kept\nBEGIN\nDELETE FROM t")
        .await?;
    let (mut other, mut idle) = (cluster.connect("").await?, cluster.connect("b").await?);
    let mut hiding = cluster.connect("a").await?;
    hiding.check("CREATE TEMPORARY TABLE t (x INT)").await?;
    other
        .check("DROP DATABASE a\nCREATE DATABASE a\nCREATE TABLE a.t SELECT 5 AS x")
        .await?;
    assert!(hiding.check("DELETE FROM t").await.is_err());
    other.check("SELECT x FROM a.t => 5").await?;
    other.check("DROP DATABASE b").await?;
    idle.check("SELECT * FROM t => !1049\nSELECT 1 => 1")
        .await?;
    other
        .check("CREATE DATABASE b\nCREATE TABLE b.t SELECT 1 AS x, 2 AS y")
        .await?;
    idle.check("SELECT * FROM t => 1,2").await?;
    busy.check("DELETE FROM t => !1213\nROLLBACK\nSELECT * FROM t => 1,2")
        .await
}

#[tokio::test]
async fn a_token_reaches_only_its_databases() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let admin = tokens::create(&file, "root", "admin").await?;
    let plain = tokens::create(&file, "plain", "write").await?;
    let words = [
        "token",
        "create",
        "app",
        "--role=schema",
        "--database=a,new_*",
        "--file",
        &file,
    ];
    let said = tidegate(&words, LIMIT).await?.1;
    let app = (
        "app",
        said.lines()
            .find(|it| it.starts_with("tgt_"))
            .context("a token")?,
    );
    let cluster = Cluster::start(false, &["--tokens-file", &file], &admin).await?;
    for name in ["b", "none", "tidegate", "default"] {
        check_refused(Connection::open(&cluster.socket, app, name).await, "!1044")?;
    }
    Connection::open(&cluster.socket, ("plain", &plain), "")
        .await?
        .check(
            "SELECT v FROM t => tidegate
        CREATE DATABASE IF NOT EXISTS tidegate
        CREATE DATABASE c => !1044
        SHOW DATABASES => information_schema,tidegate",
        )
        .await?;
    let mut wire = Connection::open(&cluster.socket, app, "").await?;
    wire.check(
        "SELECT 1 + 1, DATABASE() => 2,NULL
        SELECT v FROM t => !1046
        SET @v = (SELECT v FROM t) => !1046
        SHOW TABLES => !1046
        CREATE TABLE u (v INT) => !1046
        SELECT GET_LOCK('x', 0) => !1046
        FLUSH TABLES WITH READ LOCK => !1046
        SELECT v FROM tidegate.t => !1044
        SELECT count(*) FROM information_schema.tables WHERE table_schema = 'tidegate' OR 1 => 0
        SELECT user, db FROM information_schema.processlist => app,NULL
        CREATE DATABASE new_1
        CREATE DATABASE b => !1044
        DROP DATABASE IF EXISTS b => !1044
        SHOW DATABASES => information_schema,a,new_1
        SELECT table_schema FROM information_schema.tables => a
        SELECT table_schema FROM information_schema.tables WHERE table_schema IN ('a', 'b', 'tidegate') => a
        DROP DATABASE new_1
        BEGIN
        USE a
        UPDATE t SET v = 'secret'",
    )
    .await?;
    let id = wire.ask("SELECT CONNECTION_ID()").await?;

    // The same name now stands for another database, as with two signed tokens.
    std::fs::write(
        &file,
        std::fs::read_to_string(&file)?.replace("db=a,", "db=b,default,"),
    )?;
    signal(cluster.nodes[0].pid().context("it runs")?, "HUP")?;
    let mut other = eventually(async || Connection::open(&cluster.socket, app, "b").await).await?;
    other
        .check(&format!(
            "SELECT db FROM information_schema.processlist => b\nKILL {id} => !1094"
        ))
        .await?;
    let client = cluster.nodes[0].client().with_token(app.1);
    for client in [client.in_database("b"), client] {
        let (status, listed) = client.get("/admin/v1/activity").await?;
        ensure!(
            status == 200 && !listed.contains("idle in transaction"),
            "{listed}"
        );
        ensure!(
            client
                .post("/admin/v1/kill", &json!({"id": id.parse::<u32>()?}))
                .await?
                .0
                == 404
        );
    }
    wire.check("COMMIT => !1213\nSELECT v FROM t => !1044\nSELECT v FROM b.t => b")
        .await?;
    cluster
        .connect("a")
        .await?
        .check("SELECT v FROM t => a")
        .await
}

#[tokio::test]
async fn a_forwarded_statement_is_listed_counted_and_killed_in_its_database() -> Result<()> {
    const ENDLESS: &str =
        "INSERT INTO t SELECT count(*) FROM n a, n b, n c, n d WHERE a.x + b.x + c.x + d.x < 0";
    let cluster =
        Cluster::start(true, &["--write-timeout=5m", "--statement-timeout=5m"], "").await?;
    let get = async |node, name, what: &str| -> Result<Value> {
        let (_, body) = cluster
            .client(node)
            .in_database(name)
            .get(&format!("/admin/v1/{what}"))
            .await?;
        Ok(serde_json::from_str(&body)?)
    };
    let mut wire = cluster.connect("a").await?;
    wire.check(&format!(
        "CREATE TABLE n (x INT)\nINSERT INTO n VALUES {}",
        ["(1)"; 1000].join(",")
    ))
    .await?;
    let id: u32 = wire.ask("SELECT CONNECTION_ID()").await?.parse()?;
    for over_http in [true, false] {
        let kill = async {
            eventually(async || {
                let listed = get(0, "a", "activity").await?;
                let first = &listed["sessions"][0];
                ensure!(
                    first["database"] == "a" && first["statement_ms"].as_f64() > Some(100.0),
                    "{listed}"
                );
                Ok(())
            })
            .await?;
            let other = get(0, "b", "activity").await?;
            ensure!(
                other["sessions"] == json!([]) && other["write_lock"].is_null(),
                "{other}"
            );
            ensure!(cluster.client(0).health_json("/status").await?["write_lock"].is_null());
            match over_http {
                true => cluster
                    .client(1)
                    .in_database("a")
                    .post("/admin/v1/kill", &json!({"id": id}))
                    .await
                    .map(drop),
                false => {
                    cluster
                        .connect("")
                        .await?
                        .check(&format!("KILL QUERY {id}"))
                        .await
                }
            }
        };
        let (answer, ()) = tokio::try_join!(wire.ask(ENDLESS), kill)?;
        ensure!(answer.starts_with("!1317"), "{answer}");
    }
    ensure!(
        !get(1, "b", "statements")
            .await?
            .to_string()
            .contains("FROM n")
    );
    cluster
        .client(1)
        .in_database("b")
        .post("/admin/v1/statements/reset", &json!({}))
        .await?;
    ensure!(get(1, "b", "statements").await?["shapes"] == 0);
    ensure!(
        get(1, "a", "statements")
            .await?
            .to_string()
            .contains("FROM n")
    );
    Ok(())
}

#[tokio::test]
async fn a_database_gets_half_of_the_mysql_connections() -> Result<()> {
    let cluster = Cluster::start(false, &["--mysql-connections-max=8"], "").await?;
    let mut idle = Vec::new();
    for _ in 0..4 {
        idle.push(eventually(async || cluster.connect("a").await).await?);
    }
    check_refused(cluster.connect("a").await, "!1040")?;
    cluster
        .connect("b")
        .await?
        .check("SELECT v FROM t => b")
        .await?;
    idle[0].check("USE b").await?;
    cluster.connect("a").await.map(drop)
}
