//! What the released binaries stored opens whole: data directories, backups, certificates and tokens.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tidegate_e2e::client::text;
use tidegate_e2e::lab::{self, Entered};
use tidegate_e2e::listed::{LIMIT, run, run_soon, stop_and_compare};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::node::{binary, converge, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::released::{ALL, FIRST, SECOND, Stored};
use tidegate_e2e::{Node, NodeOptions, certs, skipped};
use tidegate_engine::clock;

/// A moment at which the release's certificates are valid.
const CERTIFICATES_VALID_MS: i64 = 1_800_000_000_000;

/// The lines of a dump in one order. Schema texts lose their spaces, of which the released versions added some.
fn lines(dump: &str) -> Vec<String> {
    let plain = |line: &str| match line.starts_with("CREATE ") {
        true => line.replace(' ', ""),
        false => line.to_owned(),
    };
    let mut lines: Vec<String> = dump.lines().map(plain).collect();
    lines.sort();
    lines
}

async fn holds_what_was_stored(node: &Node, dir: &Path) -> Result<()> {
    let (code, dump) = tidegate(&["sql", &node.client().url(), "-c", ".dump"], LIMIT).await?;
    ensure!(code == 0, "{dump:.500}");
    let expected = lines(&std::fs::read_to_string(dir.join("expected.sql"))?);
    let found = lines(&dump);
    let first = expected.iter().zip(&found).find(|(a, b)| a != b);
    ensure!(
        found == expected,
        "{}: {first:?}",
        node.database().display()
    );
    Ok(())
}

#[tokio::test]
async fn stopped_and_killed_pairs_of_every_release_hold_every_row() -> Result<()> {
    for release in Stored::of(&ALL) {
        let dir = release.unpack()?;
        for pair in ["pair-stopped", "pair-killed"] {
            let data = dir.path().join(pair);
            let first = NodeOptions::primary("n1", &data.join("n1"))?;
            let second = NodeOptions::replica_of(&first, "n2", &data.join("n2"))?;
            let (mut primary, mut replica) = (Node::start(first)?, Node::start(second)?);
            for node in [&mut primary, &mut replica] {
                node.wait_well(READY_LIMIT).await?;
                holds_what_was_stored(node, dir.path()).await?;
            }
            run(&replica, "INSERT INTO note (body) VALUES ('new')").await?;
            let (code, said) = converge(&primary, &[]).await?;
            ensure!(code == 0, "{} {pair}: {said}", release.commit);
            match release.commit {
                FIRST | SECOND => stop_and_compare(&mut [&mut replica, &mut primary])?,
                // C SQLite lacks the function in the indexes of later MySQL tables, so it cannot check these files.
                _ => replica.stop_in_order().and(primary.stop_in_order())?,
            }
        }
    }
    Ok(())
}

#[test]
fn managed_trios_of_every_release_elect_a_primary_and_take_writes() -> Result<()> {
    on_their_own_ports(&Stored::of(&ALL), trio_goes_on)
}

/// The members remember each other's ports, which are free in a network namespace of the test's own.
pub(super) fn on_their_own_ports(
    releases: &[Stored],
    test: impl AsyncFn(&Stored) -> Result<()>,
) -> Result<()> {
    let entered = lab::enter(|_| {
        let up = std::process::Command::new("ip")
            .args(["link", "set", "lo", "up"])
            .status()?;
        ensure!(up.success());
        let runtime = tokio::runtime::Runtime::new()?;
        releases
            .iter()
            .try_for_each(|release| runtime.block_on(test(release)))
    })?;
    if let Entered::Skipped(why) = entered {
        skipped::skip(&why);
    }
    Ok(())
}

async fn trio_goes_on(release: &Stored) -> Result<()> {
    let dir = release.unpack()?;
    let ports: [[u16; 3]; 3] =
        serde_json::from_slice(&std::fs::read(dir.path().join("ports.json"))?)?;
    let mut all = Vec::new();
    for (name, ports) in ["n1", "n2", "n3"].into_iter().zip(ports) {
        let mut options = NodeOptions::primary(name, &dir.path().join("trio-stopped").join(name))?;
        options.ports = ports;
        all.push(options);
    }
    all[2].role = "witness".to_owned();
    let mut cluster = Managed::of(all, &["--ack", "1"]).await?;
    cluster.wait_ready().await?;
    let primary = &cluster.nodes[cluster.primary().await?];
    run_soon(primary, "INSERT INTO t (v) VALUES ('three')").await?;
    for node in &cluster.nodes[..cluster.with_rows] {
        let rows = run(node, "SELECT v FROM t ORDER BY rowid").await?;
        ensure!(
            rows == ["one", "two", "three"].map(|v| [text(v)]),
            "{rows:?}"
        );
    }
    let (code, said) = converge(primary, &[]).await?;
    ensure!(code == 0, "{}: {said}", release.commit);
    Ok(())
}

#[tokio::test]
async fn the_copies_and_the_encrypted_archives_of_the_releases_are_restored() -> Result<()> {
    for release in Stored::of(&ALL[1..]) {
        backups_are_restored(&release)
            .await
            .context(release.commit)?;
    }
    Ok(())
}

async fn backups_are_restored(release: &Stored) -> Result<()> {
    let dir = release.unpack()?;
    let path = |name: &str| dir.path().join(name).display().to_string();
    let key = ["--backup-key-file", &path("backup.key")];
    for (backup, key) in [("copy", &key[..0]), ("archive", &key[..])] {
        let (from, to) = (path(backup), path(&format!("from-{backup}")));
        let restore = [&["restore", &from, "--data-dir", &to], key].concat();
        let (code, said) = tidegate(&restore, LIMIT).await?;
        ensure!(code == 0, "{backup}: {said}");
        let mut node = Node::start(NodeOptions::primary("n1", Path::new(&to))?)?;
        node.wait_ready(READY_LIMIT).await?;
        holds_what_was_stored(&node, dir.path()).await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_certificates_and_tokens_of_the_releases_serve() -> Result<()> {
    for release in Stored::of(&ALL[1..]) {
        credentials_serve(&release).await.context(release.commit)?;
    }
    Ok(())
}

async fn credentials_serve(release: &Stored) -> Result<()> {
    let dir = release.unpack()?;
    let path = |name: &str| dir.path().join(name).display().to_string();
    let offset = (CERTIFICATES_VALID_MS - clock::now_ms()).to_string();
    let mut options = NodeOptions::primary("n1", &dir.path().join("new"))?;
    options.env = vec![(clock::OFFSET_VARIABLE.to_owned(), offset.clone())];
    options.extra = certs::flags(&dir.path().join("certs/n1"));
    for (flag, value) in [
        ("--cluster-name", "shop".to_owned()),
        ("--tls-client-cert", path("certs/client/tls.crt")),
        ("--tls-client-key", path("certs/client/tls.key")),
        ("--tokens-file", path("tokens")),
    ] {
        options.extra.extend([flag.to_owned(), value]);
    }
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    let url = node.client().url().replace("http://", "https://");
    for (sql, answer) in [
        ("SELECT 40 + 2", "42"),
        ("CREATE TABLE t (a)", "TIDEGATE_FORBIDDEN"),
    ] {
        let output = tokio::process::Command::new(binary()?)
            .args(["sql", &url, "--ca", &path("certs/ca.crt"), "-c", sql])
            .args(["--token-file", &path("reader.token")])
            .env(clock::OFFSET_VARIABLE, &offset)
            .output()
            .await
            .context("running the shell")?;
        let said = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(said.contains(answer), "{sql}: {said}");
    }
    Ok(())
}
