//! The files of tokens, keys and certificates: how commands write them, and what a node warns of.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::process::Command;

use anyhow::{Result, ensure};
use tempfile::TempDir;
use tidegate_e2e::certs::certificates;
use tidegate_e2e::node::{binary, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::{Node, NodeOptions, tokens};

use super::{command, signal};

/// The public half of a key that was made for tests, and a JWT that it signed for the audience `shop`.
const KEY: &str = "6kpsY-KcUgq-9VB7Ey7F-ZVHdq6-vnuSQh7qaRRG0iw";
const JWT: &str = "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCJ9.\
    eyJhdWQiOlsic2hvcCJdLCJwIjp7InJvIjp7Im5zIjpbImRlZmF1bHQiXX19fQ.\
    7mhqeCVx-uWRTyyUsnO508qqLHY23uQBHgnVZBQykeinyDc71cDtn71MbY7P7rROT7sBrpDUySMw6DNzd0jhDQ";

async fn started(dir: &TempDir, flags: &[&str]) -> Result<Node> {
    let mut options = NodeOptions::primary("n1", &dir.path().join("n1"))?;
    options.extra = flags.iter().map(|flag| (*flag).to_owned()).collect();
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(node)
}

#[tokio::test]
async fn tokens_are_created_and_revoked_in_the_file_behind_a_link() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let [real, link] = ["etc/tokens", "link"].map(|name| dir.path().join(name));
    fs::create_dir(dir.path().join("etc"))?;
    symlink("tokens", dir.path().join("etc/current"))?;
    symlink("etc/current", &link)?;
    let through = link.display().to_string();
    tokens::create(&through, "app", "write").await?;
    tokens::create(&through, "other", "read").await?;
    // As an editor on Windows saves it.
    let saved = fs::read_to_string(&real)?.replace('\n', "\r\n");
    fs::write(&real, format!("\u{feff}{saved}"))?;
    command(&["token", "revoke", "app", "--file", &through]).await?;
    let left = fs::read_to_string(&real)?;
    ensure!(
        left.starts_with("other ") && left.lines().count() == 1,
        "{left}"
    );
    ensure!(link.is_symlink());
    Ok(())
}

#[tokio::test]
async fn one_of_a_hundred_thousand_tokens_is_revoked_beside_a_broken_key_file() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let [file, keys] = ["tokens", "keys"].map(|name| dir.path().join(name).display().to_string());
    let token = tokens::create(&file, "app", "write").await?;
    let mut text = fs::read_to_string(&file)?;
    text.extend((1..100_000).map(|n| format!("t{n:035} write {n:064x} 2099-01-01 db=d{n:035}\n")));
    fs::write(&file, text)?;
    fs::write(&keys, KEY)?;
    let mut node = started(&dir, &["--tokens-file", &file, "--jwt-key-file", &keys]).await?;
    let client = node.client().with_token(&token);
    ensure!(client.execute("SELECT 1", &[]).await.is_acknowledged());

    fs::write(&keys, "half a key")?;
    command(&["token", "revoke", "app", "--file", &file]).await?;
    signal(node.pid().expect("it runs"), "HUP")?;
    let is_out = async || matches!(client.get("/status").await, Ok((401, _)));
    node.wait_for("to refuse the token", READY_LIMIT, is_out)
        .await
}

#[tokio::test]
async fn no_command_reports_success_for_a_tokens_file_that_nodes_refuse() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tokens").display().to_string();
    tokens::create(&file, "app", "write").await?;
    let text = fs::read_to_string(&file)? + &"#".repeat(32 << 20);
    fs::write(&file, &text)?;
    for change in [&["revoke", "app"][..], &["create", "new", "--role=read"]] {
        let words = [&["token"], change, &["--file", &file]].concat();
        let (code, said) = tidegate(&words, READY_LIMIT).await?;
        ensure!(code == 1 && said.contains("nodes refuse"), "{said}");
        ensure!(fs::read_to_string(&file)? == text);
    }
    Ok(())
}

#[tokio::test]
async fn a_certificate_is_renewed_in_the_file_behind_a_link_and_files_keep_their_mode() -> Result<()>
{
    let dir = tidegate_e2e::scratch()?;
    let certs = certificates(dir.path(), &["n1"]).await?;
    let (real, link) = (dir.path().join("served.crt"), certs.join("n1/tls.crt"));
    fs::rename(&link, &real)?;
    symlink(&real, &link)?;
    let before = fs::read(&real)?;
    let key = certs.join("n1/tls.key");
    fs::set_permissions(&key, fs::Permissions::from_mode(0o640))?;
    command(&["certs", "renew", &certs.display().to_string()]).await?;
    ensure!(link.is_symlink() && fs::read(&real)? != before);
    let mode = fs::metadata(&key)?.permissions().mode() & 0o777;
    ensure!(
        mode == 0o640,
        "the node's group can no longer read the key: {mode:o}"
    );
    Ok(())
}

#[test]
fn a_new_token_file_is_private_and_an_existing_one_is_closed_to_others() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let public = dir.path().join("public");
    fs::write(&public, "")?;
    fs::set_permissions(&public, fs::Permissions::from_mode(0o644))?;
    for (umask, file, mode) in [
        ("022", "private", 0o600),
        ("077", "private", 0o600),
        ("022", "public", 0o640),
        ("077", "public", 0o640),
    ] {
        let line = format!("umask {umask}; \"$0\" token create t{umask} --role read --file {file}");
        let mut shell = Command::new("sh");
        shell.args(["-c", &line]).arg(binary()?);
        let output = shell.current_dir(&dir).output()?;
        ensure!(output.status.success(), "{output:?}");
        let found = fs::metadata(dir.path().join(file))?.permissions().mode() & 0o777;
        ensure!(found == mode, "{file} under umask {umask}: {found:o}");
    }
    Ok(())
}

#[tokio::test]
async fn a_node_closes_the_files_that_an_earlier_release_has_left_open() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let tokens = dir.path().join("tokens");
    let file = tokens.display().to_string();
    command(&["token", "create", "app", "--role=read", "--file", &file]).await?;
    let mut node = started(&dir, &["--tokens-file", &file]).await?;
    let files = ["tidegate.db", "tidegate.db-wal"].map(|it| node.database().with_file_name(it));
    let open_bits =
        |path: &std::path::PathBuf| fs::metadata(path).map(|it| it.permissions().mode() & 0o007);
    ensure!(files.iter().all(|it| open_bits(it).is_ok_and(|it| it == 0)));
    node.kill()?;
    for path in files.iter().chain([&tokens]) {
        fs::set_permissions(path, fs::Permissions::from_mode(0o644))?;
    }
    node.spawn()?;
    node.wait_ready(READY_LIMIT).await?;
    for path in files.iter().chain([&tokens]) {
        ensure!(open_bits(path)? == 0, "{}", path.display());
    }
    Ok(())
}

#[tokio::test]
async fn a_jwt_with_an_audience_is_accepted_only_if_that_is_configured() -> Result<()> {
    for (audience, is_accepted) in [("", false), ("billing", false), ("shop", true)] {
        let dir = tidegate_e2e::scratch()?;
        let keys = dir.path().join("keys").display().to_string();
        fs::write(&keys, KEY)?;
        let node = started(&dir, &["--jwt-key-file", &keys, "--jwt-audience", audience]).await?;
        let (status, said) = node.client().with_token(JWT).get("/status").await?;
        let is_named = status == 401 && said.contains("auth.jwt_audience");
        ensure!(if is_accepted { status == 200 } else { is_named }, "{said}");
    }
    Ok(())
}

#[tokio::test]
async fn a_token_that_expires_soon_is_a_warning_that_fails_no_check() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let certs = certificates(dir.path(), &["n1"]).await?;
    let [list, own] = ["tokens", "token"].map(|name| certs.join(name).display().to_string());
    for (name, period) in [("payroll", "48h"), ("later", "1y"), ("sooner", "1w")] {
        command(&[
            "token",
            "create",
            name,
            "--role",
            "read",
            "--expires",
            period,
            "--file",
            &list,
        ])
        .await?;
    }
    // As `tidegate token create > token` saves it in Windows PowerShell.
    let token = format!(
        "\u{feff}{}\r\n",
        tokens::create(&list, "ops", "read").await?
    );
    fs::write(
        &own,
        Vec::from_iter(token.encode_utf16().flat_map(u16::to_le_bytes)),
    )?;
    let tls = tidegate_e2e::certs::flags(&certs.join("n1"));
    let flags: Vec<&str> = tls
        .iter()
        .map(String::as_str)
        .chain(["--tokens-file", &list])
        .collect();
    let node = started(&dir, &flags).await?;
    let (code, checks) = node.client().health("/readyz/tokens").await?;
    ensure!(
        code == 200 && checks.contains("warning: 2 tokens expire soon"),
        "{checks}"
    );
    ensure!(
        !checks.contains("payroll"),
        "the health listener needs no token: {checks}"
    );
    let checks = node.client().readyz_verbose().await;
    ensure!(checks.contains("tls_cert ok: valid until 2"), "{checks}");
    let status = command(&[
        "status",
        "--url",
        &node.client().url(),
        "--token-file",
        &own,
    ])
    .await?;
    ensure!(
        status.contains("warning: tokens: 2 tokens expire soon"),
        "{status}"
    );
    Ok(())
}

#[tokio::test]
async fn config_check_fails_for_files_that_it_cannot_open() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let file = dir.path().join("tidegate.toml").display().to_string();
    let text = format!(
        "[node]\nmemory = '1Gi'\ndata_dir = '{file}.new'\n[auth]\ntokens_file = '{file}.missing'\n\
         jwt_key_file = '{file}'\n[backup]\nretention = '30d'\ncredentials_file = 'instance'\n"
    );
    fs::write(&file, text)?;
    ensure!(command(&["config", "check", &file]).await.is_err());
    let said = command(&["config", "check", "--strict=false", &file]).await?;
    let is_named = said.contains("warning: auth.tokens_file: cannot open");
    ensure!(is_named && said.matches("warning").count() == 1, "{said}");
    Ok(())
}

#[tokio::test]
async fn the_mysql_socket_gets_the_configured_mode() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let socket = dir.path().join("mysql.sock").display().to_string();
    let _node = started(
        &dir,
        &["--mysql-socket", &socket, "--mysql-socket-mode", "0660"],
    )
    .await?;
    ensure!(fs::metadata(&socket)?.mode() & 0o777 == 0o660);
    std::os::unix::net::UnixStream::connect(&socket)?;
    Ok(())
}

#[tokio::test]
async fn what_root_creates_in_the_directory_of_another_user_belongs_to_that_user() -> Result<()> {
    const OWNER: (u32, u32) = (4_242, 4_343);
    let (dir, home) = (tidegate_e2e::scratch()?, tidegate_e2e::scratch()?);
    if let Err(error) = chown(&home, Some(OWNER.0), Some(OWNER.1)) {
        tidegate_e2e::skipped::skip(&format!("chown needs root: {error}"));
        return Ok(());
    }
    let at = |name: &str| home.path().join(name).display().to_string();
    let (node, backups) = (
        started(&dir, &[]).await?,
        dir.path().join("b").display().to_string(),
    );
    command(&["backup", &node.client().url(), "--to", &backups]).await?;
    fs::write(at("roots-own"), "")?;
    command(&["restore", &backups, "--data-dir", &at("")]).await?;
    command(&["restore", &backups, "--data-dir", &at("new/data")]).await?;
    command(&[
        "certs",
        "init",
        &at("certs"),
        "--cluster",
        "c",
        "--node",
        "n1",
    ])
    .await?;
    command(&["certs", "renew", &at("certs")]).await?;
    tokens::create(&at("tokens"), "app", "read").await?;
    let (mut left, mut seen) = (vec![home.path().to_owned()], 0);
    while let Some(path) = left.pop() {
        let found = fs::metadata(&path)?;
        let is_given = (found.uid(), found.gid()) == OWNER;
        ensure!(
            is_given != path.ends_with("roots-own"),
            "{}",
            path.display()
        );
        left.extend(
            fs::read_dir(&path)
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| entry.path()),
        );
        seen += 1;
    }
    ensure!(seen >= 15, "{seen}");
    Ok(())
}
