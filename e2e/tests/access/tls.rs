//! TLS with clients.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tidegate_e2e::certs::certificates;
use tidegate_e2e::listed::run;
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions};

use super::command;

#[tokio::test]
async fn clients_speak_tls_and_plaintext_clients_are_told() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let certs = dir.path().join("certs");
    let at = certs.to_str().context("UTF-8")?;
    command(&[
        "certs",
        "init",
        at,
        "--cluster",
        "tidegate",
        "--client-host",
        "127.0.0.1",
    ])
    .await?;
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    let file = |name: &str| certs.join("client").join(name).display().to_string();
    let flags = [
        "--tls-client-cert".to_owned(),
        file("tls.crt"),
        "--tls-client-key".to_owned(),
        file("tls.key"),
    ];
    let plain = options.extra.clone();
    options.extra.extend(flags.clone());
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let url = node.client().url();
    let secure = url.replace("http://", "https://");
    let ca = certs.join("ca.crt").display().to_string();
    let said = command(&["sql", "--url", &secure, "--ca", &ca, "-c", "SELECT 40 + 2"]).await?;
    ensure!(said.contains("42"), "{said}");
    let (code, said) = tidegate(&["sql", "--url", &secure, "-c", "SELECT 1"], DEADLINE).await?;
    ensure!(code == 3 && said.contains("--ca"), "{code}: {said}");
    let (status, told) = node
        .client()
        .post("/v3/pipeline", &json!({"requests": []}))
        .await?;
    ensure!(
        status == 400 && told.to_string().contains("https://"),
        "{status}: {told}"
    );

    // Both, for the time of the change.
    node.options_mut()
        .extra
        .extend(["--tls-client-mode".to_owned(), "prefer".to_owned()]);
    node.stop_in_order()?;
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    run(&node, "SELECT 1").await?;
    command(&["sql", "--url", &secure, "--ca", &ca, "-c", "SELECT 1"]).await?;

    // A node without a certificate says in its log what it heard.
    node.options_mut().extra = plain;
    node.stop_in_order()?;
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    let words = ["sql", "--url", &secure, "--ca", &ca, "-c", "SELECT 1"];
    ensure!(tidegate(&words, DEADLINE).await?.0 == 3);
    ensure!(
        node.log()
            .contains("tried TLS, but this port has no certificate")
    );
    run(&node, "SELECT 1").await?;
    Ok(())
}

#[tokio::test]
async fn a_node_that_wants_certificates_of_clients_lets_commands_in_that_show_one() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let certs = certificates(dir.path(), &[]).await?;
    let other = certificates(&dir.path().join("other"), &[]).await?;
    for folder in [&certs, &other] {
        let folder = folder.to_str().context("UTF-8")?;
        command(&["certs", "issue", folder, "--user", "ops"]).await?;
        command(&["certs", "renew", folder]).await?;
    }
    let file = |name: &str| certs.join(name).display().to_string();
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    for (flag, name) in [
        ("--tls-client-cert", "client/tls.crt"),
        ("--tls-client-key", "client/tls.key"),
        ("--tls-client-ca", "ca.crt"),
    ] {
        options.extra.extend([flag.to_owned(), file(name)]);
    }
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let url = node.client().url().replace("http://", "https://");
    let ca = file("ca.crt");
    let ask = async |more: &[&str]| {
        let words = ["sql", "--url", &url, "--ca", &ca, "-c", "SELECT 40 + 2"];
        tidegate(&[&words[..], more].concat(), DEADLINE).await
    };
    let (cert, key) = (file("ops.user/tls.crt"), file("ops.user/tls.key"));
    let (code, said) = ask(&["--cert", &cert, "--key", &key]).await?;
    ensure!(code == 0 && said.contains("42"), "{code}: {said}");
    let foreign = |name: &str| other.join("ops.user").join(name).display().to_string();
    let (foreign_cert, foreign_key) = (foreign("tls.crt"), foreign("tls.key"));
    for (more, told) in [
        (&[][..], "--cert and --key"),
        (
            &["--cert", &foreign_cert, "--key", &foreign_key],
            "refused the certificate",
        ),
        (
            &["--cert", &cert, "--key", &foreign_key],
            "is not the key of",
        ),
        (&["--cert", &cert], "--key"),
        (
            &["--cert", "missing", "--key", &key],
            "missing cannot be read",
        ),
    ] {
        let (code, said) = ask(more).await?;
        ensure!(code == 3 && said.contains(told), "{more:?}: {code}: {said}");
    }
    Ok(())
}
