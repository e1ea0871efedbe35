//! Selecting a database, tokens, and the routes and commands that manage databases. WebSockets and JWTs are tested with
//! published clients, in `e2e/clients/database-tokens`.

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::{Value, json};
use tidegate_e2e::client::Client;
use tidegate_e2e::node::{Node, NodeOptions, tidegate};
use tidegate_e2e::pair::Pair;
use tidegate_e2e::proxy::{Conditions, Proxy};

use super::{
    LIMIT, create, eventually, listed, lone, number, order, pair, run, trio, wait_closed, wait_rows,
};

type Headers<'a> = &'a [(&'a str, &'a str)];

async fn send(
    method: Method,
    url: String,
    headers: Headers<'_>,
    body: &Value,
) -> Result<(u16, String)> {
    let mut request = tidegate_e2e::client::plain_http()
        .build()?
        .request(method, url);
    for &(name, value) in headers {
        request = request.header(name, value);
    }
    let response = request.body(body.to_string()).send().await?;
    Ok((response.status().as_u16(), response.text().await?))
}

/// A body that each of Hrana's routes takes.
fn hrana(sql: &str) -> Value {
    let stmt = json!({"sql": sql});
    json!({"requests": [{"type": "execute", "stmt": stmt}], "stmt": stmt, "batch": {"steps": [{"stmt": stmt}]}})
}

/// Gives `default` and these databases one row each, such as `in shop`.
async fn populate(client: &Client, names: &[&str]) -> Result<()> {
    run(client, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)").await?;
    run(client, "INSERT INTO t VALUES (1, 'in default')").await?;
    for name in names {
        run(
            &create(client, name).await?,
            &format!("INSERT INTO t VALUES (1, 'in {name}')"),
        )
        .await?;
    }
    Ok(())
}

/// Runs a command whose words are separated by blanks, and checks its exit code and a part of its output.
async fn command(line: &str, exit: i32, part: &str) -> Result<String> {
    let (code, said) = tidegate(&Vec::from_iter(line.split(' ')), LIMIT).await?;
    ensure!(
        code == exit && said.contains(part),
        "{line}: {code}: {said}"
    );
    Ok(said)
}

#[tokio::test]
async fn path_header_and_host_select_alike_on_every_route() -> Result<()> {
    let (node, _dir) = lone(&[
        "--databases-host-suffix",
        "db.test",
        "--databases-idle",
        "1s",
    ])
    .await?;
    let client = node.client();
    populate(&client, &["shop", "blog"]).await?;
    let cases: &[(&str, Headers<'_>, u16, &str)] = &[
        ("/db/shop", &[], 200, "in shop"),
        ("//db//SHOP/", &[], 200, "in shop"),
        (
            "/db/shop",
            &[("origin", "http://localhost")],
            200,
            "in shop",
        ),
        (
            "/db/shop",
            &[("origin", "http://other.test")],
            403,
            "origin",
        ),
        ("", &[], 200, "in default"),
        (
            "/db/default",
            &[("x-namespace", "tidegate")],
            200,
            "in default",
        ),
        ("", &[("x-namespace", "blog")], 200, "in blog"),
        ("", &[("x-namespace-bin", "YmxvZw")], 200, "in default"),
        ("", &[("host", "Blog.DB.test.:8080")], 200, "in blog"),
        ("", &[("host", "blogdb.test")], 200, "in default"),
        (
            "",
            &[("host", "a.blog.db.test")],
            400,
            "not a database name",
        ),
        (
            "/db/shop",
            &[("x-namespace", "shop"), ("host", "shop.db.test")],
            200,
            "in shop",
        ),
        ("/db/shop", &[("x-namespace", "default")], 400, "only one"),
        ("/db/default", &[("host", "blog.db.test")], 400, "only one"),
        (
            "",
            &[("x-namespace", "shop"), ("x-namespace", "blog")],
            400,
            "only one",
        ),
        ("", &[("x-namespace", "")], 400, "not a database name"),
        ("/db/a%2Fb", &[], 400, "not a database name"),
        ("/db/shop/db/blog", &[], 400, "no route"),
        ("/db/none", &[], 404, "TIDEGATE_UNKNOWN_DATABASE"),
        ("/db", &[], 400, "add a slash"),
    ];
    for route in ["v2/pipeline", "v3/cursor", "v1/execute", "v1/batch"] {
        wait_closed(&client, "shop").await?;
        for &(prefix, headers, status, part) in cases {
            let url = format!("{}{prefix}/{route}", client.url());
            let answer = send(Method::POST, url, headers, &hrana("SELECT v FROM t")).await?;
            ensure!(
                answer.0 == status && answer.1.contains(part),
                "{prefix}/{route} {headers:?}: {answer:?}"
            );
        }
    }
    for action in ["drain", "demote", "forget", "databases/enable"] {
        let answer = client
            .in_database("shop")
            .post(&format!("/admin/v1/{action}"), &json!({}))
            .await?;
        ensure!(
            answer.0 == 400 && answer.1.to_string().contains("no route"),
            "{action}: {answer:?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_request_that_names_a_database_never_gets_default() -> Result<()> {
    let mut pair = Pair::start(&[], &[]).await?;
    let (primary, replica) = (pair.primary.client(), pair.replica.client());
    populate(&primary, &[]).await?;
    wait_rows(&replica, 1).await?;
    let write = async || {
        let (url, body) = (
            format!("{}/v2/pipeline", replica.url()),
            hrana("INSERT INTO t (v) VALUES (2)"),
        );
        let answer = send(Method::POST, url, &[("x-namespace", "shop")], &body).await?;
        ensure!(answer.0 == 200 && !answer.1.contains("error"), "{answer:?}");
        Ok(())
    };
    ensure!(
        write()
            .await
            .is_err_and(|it: anyhow::Error| it.to_string().contains("404"))
    );
    for (header, value, status) in [
        ("x-namespace", "default", 200),
        ("x-namespace-bin", "MTI3", 200),
        ("x-turso-encryption-key", "a2V5", 400),
    ] {
        let url = format!("{}/v2/pipeline", replica.url());
        let answer = send(Method::POST, url, &[(header, value)], &hrana("SELECT 1")).await?;
        ensure!(
            answer.0 == status && answer.1.contains(header) == (status == 400),
            "{answer:?}"
        );
    }
    ensure!(replica.get("/db/shop/v2").await?.0 == 404);

    pair.replica.stop_in_order()?;
    let absent = order(&primary, "enable", json!({})).await;
    ensure!(absent.is_err_and(|it| it.to_string().contains("every node must be running")));
    pair.replica.spawn()?;
    pair.replica.wait_ready(LIMIT).await?;
    order(&primary, "enable", json!({})).await?;
    let shop = create(&primary, "shop").await?;
    eventually(write).await?;
    wait_rows(&shop, 1).await?;
    ensure!(number(&primary, "SELECT count(*) FROM t").await? == 1);
    Ok(())
}

#[tokio::test]
async fn a_baton_belongs_to_its_database() -> Result<()> {
    let (node, _dir) = lone(&["--base-url", "http://n1.test"]).await?;
    let client = node.client();
    populate(&client, &["shop", "blog"]).await?;
    let next = async |name: &str, before: &Value, sql: &str| {
        let mut body = hrana(sql);
        body["baton"] = before["baton"].clone();
        client.in_database(name).post("/v2/pipeline", &body).await
    };
    let (_, begun) = next("shop", &Value::Null, "BEGIN IMMEDIATE").await?;
    ensure!(begun["base_url"] == "http://n1.test/db/shop/", "{begun}");
    for other in ["blog", "default"] {
        let answer = next(other, &begun, "DELETE FROM t").await?;
        ensure!(answer.0 >= 400, "{other}: {answer:?}");
    }
    let (_, deleted) = next("shop", &begun, "DELETE FROM t").await?;
    next("shop", &deleted, "COMMIT").await?;
    wait_rows(&client.in_database("shop"), 0).await?;
    wait_rows(&client.in_database("blog"), 1).await
}

#[tokio::test]
async fn a_token_learns_nothing_of_other_databases() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra = vec!["--tokens-file".to_owned(), file.clone()];
    let mut tokens = Vec::new();
    for words in [
        "root --role admin",
        "plain --role schema",
        "tenant --role schema --database shop,d*",
        "all --role write --database *",
    ] {
        let said = command(&format!("token create {words} --file {file}"), 0, "tgt_").await?;
        tokens.push(said.lines().next().context("a token")?.to_owned());
    }
    for words in [
        "admin --database shop",
        "read --database a*b",
        "read --database a,",
    ] {
        command(
            &format!("token create bad --file {file} --role {words}"),
            3,
            "use ",
        )
        .await?;
    }
    command(&format!("token list --file {file}"), 0, "shop,d*").await?;
    let mut node = Node::start(options)?;
    node.wait_ready(LIMIT).await?;
    let [root, plain, tenant, all] = [0, 1, 2, 3].map(|at| node.client().with_token(&tokens[at]));
    let read = hrana("SELECT v FROM t");
    ensure!(tenant.post("/v2/pipeline", &read).await?.0 == 401);
    order(&root, "enable", json!({})).await?;
    populate(&root, &["shop", "secret"]).await?;
    wait_rows(&tenant.in_database("shop"), 1).await?;
    wait_rows(&all.in_database("secret"), 1).await?;

    let reports = ["/status", "/lag", "/convergence", "/admin/v1/activity"];
    let others = [
        "/db/secret",
        "/db/none",
        "/db/shop2",
        "",
        "/db/default",
        "/db/tidegate",
    ];
    for (client, prefixes, status) in [
        (&tenant, &others[..], 403),
        (&plain, &others[..3], 403),
        (&node.client(), &others[..], 401),
    ] {
        for prefix in prefixes {
            for path in [
                "/v2/pipeline",
                "/v3/cursor",
                "/v1/execute",
                "/admin/v1/kill",
            ] {
                ensure!(
                    client.post(&format!("{prefix}{path}"), &read).await?.0 == status,
                    "{prefix}{path}"
                );
            }
            for path in reports.iter().chain(&["/v1/changes", "/admin/v1/copy"]) {
                ensure!(
                    client.get(&format!("{prefix}{path}")).await?.0 == status,
                    "{prefix}{path}"
                );
            }
            ensure!(client.get(&format!("{prefix}/v2")).await?.0 == 200);
        }
    }
    ensure!(tenant.post("/ui/api/nodes/n1/read", &read).await?.0 == 403);
    let own = tenant.post("/db/shop/ui/api/nodes/n1/read", &read).await?;
    ensure!(own.1.to_string().contains("in shop"), "{own:?}");
    ensure!(
        tenant
            .post("/db/secret/ui/api/nodes/n1/read", &read)
            .await?
            .0
            == 403
    );
    ensure!(plain.post("/ui/api/nodes/n1/secret%2Fread", &read).await?.0 == 404);
    ensure!(
        root.get("/db/secret/admin/v1/copy")
            .await?
            .1
            .contains("in secret")
    );
    ensure!(tenant.get("/v1/namespaces/secret/stats").await?.0 == 403);
    ensure!(
        tenant
            .post("/v1/namespaces/secret/fork/d2", &json!({}))
            .await?
            .0
            == 403
    );
    // The past of a name may be another tenant's.
    for (path, body) in [
        (
            "/v1/namespaces/shop/fork/d2",
            json!({"timestamp": "2026-01-01T00:00:00"}),
        ),
        (
            "/admin/v1/databases/fork",
            json!({"from": "shop", "name": "d2", "at": "1m ago"}),
        ),
        ("/admin/v1/databases/restore", json!({"name": "shop"})),
    ] {
        let answer = tenant.post(path, &body).await?;
        ensure!(answer.0 == 403, "{path}: {answer:?}");
    }
    let mut seen =
        tenant.get("/admin/v1/databases").await?.1 + &plain.get("/admin/v1/databases").await?.1;
    for path in reports {
        seen += &plain.get(path).await?.1;
        seen += &tenant.in_database("shop").get(path).await?.1;
    }
    seen += &tenant
        .post("/db/shop/ui/api/nodes/n1/report", &json!({}))
        .await?
        .1
        .to_string();
    seen += &plain
        .post("/ui/api/nodes/n1/report", &json!({}))
        .await?
        .1
        .to_string();
    ensure!(seen.contains("shop") && !seen.contains("secret"), "{seen}");

    for (client, action, name, status) in [
        (&tenant, "create", "d1", 200),
        (&tenant, "set", "d1", 403),
        (&all, "drop", "d1", 403),
        (&tenant, "drop", "d1", 200),
        (&tenant, "create", "secret", 403),
        (&tenant, "drop", "secret", 403),
        (&tenant, "drop", "none", 403),
        (&plain, "create", "new", 403),
    ] {
        let answer = client
            .post(
                &format!("/admin/v1/databases/{action}"),
                &json!({"name": name}),
            )
            .await?;
        ensure!(answer.0 == status, "{action} {name}: {answer:?}");
    }
    let socket = node.options().data_dir.join("local.sock");
    command(
        &format!(
            "sql unix:{} --database secret -c SELECT*FROM\tt",
            socket.display()
        ),
        0,
        "in secret",
    )
    .await?;
    Ok(())
}

#[tokio::test]
async fn libsql_routes_create_fork_and_delete() -> Result<()> {
    let (node, _dir) = lone(&[]).await?;
    let client = node.client();
    populate(&client, &["shop"]).await?;
    for (method, path, body, status) in [
        (
            Method::POST,
            "a/create",
            json!({"max_db_size": "2 MB", "dump_url": null, "allow_attach": false}),
            200,
        ),
        (Method::POST, "a/create", json!({}), 409),
        (Method::POST, "b/create", json!({"jwt_key": "key"}), 400),
        (
            Method::POST,
            "shop/fork/b",
            json!({"timestamp": "soon"}),
            400,
        ),
        (Method::POST, "shop/fork/b", json!({}), 200),
        (Method::GET, "shop/stats", json!({}), 200),
        (Method::GET, "default/stats", json!({}), 200),
        (Method::DELETE, "shop", json!({"keep_backup": false}), 400),
        (Method::DELETE, "shop", json!({}), 200),
        (Method::GET, "shop/stats", json!({}), 404),
    ] {
        let answer = send(
            method,
            format!("{}/v1/namespaces/{path}", client.url()),
            &[],
            &body,
        )
        .await?;
        ensure!(answer.0 == status, "{path} {body}: {answer:?}");
    }
    ensure!(listed(&client, "a").await?["size_limit"] == 2_000_000);
    wait_rows(&client.in_database("b"), 1).await
}

#[tokio::test]
async fn commands_manage_and_select_databases_through_a_replica() -> Result<()> {
    let pair = pair(&[]).await?;
    for (line, exit, part) in [
        ("db enable", 0, "already"),
        ("db list", 0, "no named databases"),
        ("db create Shop --size-limit 50MB", 0, "/db/shop/"),
        ("db create shop", 1, "already exists"),
        ("db create a/b", 3, "not a database name"),
        ("db list --output json", 0, "50000000"),
        ("db set shop --size-limit 1", 3, "at least"),
        ("db set shop --size-limit none", 0, "no size limit"),
        (
            "sql --database shop -c CREATE\tTABLE\tt(v);INSERT\tINTO\tt\tVALUES(42)",
            0,
            "",
        ),
        ("sql -c SELECT*FROM\tt", 1, "no such table"),
        ("history --database shop", 0, "n1"),
        ("history --database none", 3, "does not exist"),
        ("history --database ../v2", 3, "not a database name"),
        ("top --database shop", 0, "n2"),
        ("kill 99999 --database shop", 1, "99999"),
        (
            "changes --database shop --since start --rows --once",
            0,
            "42",
        ),
        ("status --database shop", 0, "n2"),
        ("converge --database shop", 0, ""),
        ("compact --database shop", 0, ""),
        ("db drop default", 1, "cannot be dropped"),
        ("db drop shop", 0, "db restore shop"),
        ("db list", 0, "dropped"),
    ] {
        command(
            &format!("{line} --url {}", pair.replica.client().url()),
            exit,
            part,
        )
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_replica_that_missed_the_enabling_does_not_ignore_the_header() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut first = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let mut second = NodeOptions::replica_of(&first, "n2", &dir.path().join("n2"))?;
    first.know(&[&second]);
    let link = Proxy::start(first.ports[1]).await?;
    second.primary = Some(link.url());
    let (mut primary, mut replica) = (Node::start(first)?, Node::start(second)?);
    primary.wait_ready(LIMIT).await?;
    populate(&primary.client(), &[]).await?;
    wait_rows(&replica.client(), 1).await?;
    let (url, body) = (
        format!("{}/v2/pipeline", replica.client().url()),
        hrana("SELECT v FROM t"),
    );
    let read = async || send(Method::POST, url.clone(), &[("x-namespace", "shop")], &body).await;
    link.set(Conditions::loud());
    ensure!(read().await?.0 == 404);

    order(&primary.client(), "enable", json!({})).await?;
    let answer = read().await?;
    ensure!(!answer.1.contains("in default"), "{answer:?}");
    primary.kill()?;
    replica.kill()?;
    replica.spawn()?;
    wait_rows(&replica.client().inspecting(), 1).await?;
    let answer = read().await?;
    ensure!(answer.0 == 503, "{answer:?}");
    Ok(())
}

#[tokio::test]
async fn members_that_lost_their_disks_call_no_database_unknown() -> Result<()> {
    let (mut cluster, _dir) = trio(&[]).await?;
    let client = cluster.nodes[0].client();
    create(&client, "shop").await?;
    // The coordinator survives, and tells the others that one of them is the primary.
    let status = client.health_json("/status").await?;
    let members = status["control"]["members"].as_array().context("members")?;
    let coordinator = members.iter().find(|it| it["coordinates"] == true);
    let coordinator = &coordinator.context("a coordinator")?["node"];
    let wiped = Vec::from_iter((0..3).filter(|at| *coordinator != format!("n{}", at + 1)));
    if !wiped.contains(&cluster.primary().await?) {
        let (code, said) = tidegate(&["switchover", "--url", &client.url()], LIMIT).await?;
        ensure!(code == 0, "{said}");
    }
    for &at in &wiped {
        cluster.nodes[at].kill()?;
    }
    for &at in &wiped {
        std::fs::remove_dir_all(&cluster.nodes[at].options().data_dir)?;
        cluster.nodes[at].spawn()?;
    }
    let body = hrana("SELECT v FROM t");
    for at in wiped.repeat(20) {
        let url = format!("{}/db/shop/v2/pipeline", cluster.nodes[at].client().url());
        let answer = eventually(async || send(Method::POST, url.clone(), &[], &body).await).await?;
        ensure!(answer.0 == 503, "{answer:?}");
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    }
    Ok(())
}
