//! The daemon and the commands against stores that lose answers, or lack features.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use tidegate_e2e::listed::run;
use tidegate_e2e::node::{binary, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::DEADLINE;
use tidegate_e2e::{Node, NodeOptions};

use super::repairs::{restored_rows, wait_alarm};
use super::{text, wait_archived};
use tidegate_e2e::s3::{Fault, PLACE, Request, Store};

async fn start(dir: &Path, store: &Store, more: &[&str]) -> Result<Node> {
    let mut options = NodeOptions::primary("n1", &dir.join("n1"))?;
    let flags = ["--backup-to", PLACE, "--backup-every", "1s"];
    options
        .extra
        .extend(flags.iter().chain(more).map(|flag| (*flag).to_owned()));
    options.extra.extend(store.flags()?);
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(node)
}

/// Archives one row, and restores it through the same store.
async fn round_trip(
    value: &str,
    more: &[&str],
    rule: impl FnMut(&Request) -> Option<Fault> + Send + 'static,
) -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let store = Store::start(dir.path(), rule)?;
    let mut node = start(dir.path(), &store, more).await?;
    wait_archived(&mut node).await?;
    run(&node, &format!("CREATE TABLE t AS SELECT {value} AS a")).await?;
    wait_archived(&mut node).await?;
    node.kill()?;
    let flags = store.flags()?;
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    ensure!(restored_rows(PLACE, &flags).await? == 1);
    ensure!(store.faults() > 0, "the store has not misbehaved");
    ensure!(!node.log().contains("is damaged"), "{}", node.log());
    Ok(())
}

/// The fault, for the first upload that `is_it`.
fn once(
    fault: Fault,
    mut is_it: impl FnMut(&str) -> bool + Send,
) -> impl FnMut(&Request) -> Option<Fault> + Send {
    let mut left = Some(fault);
    move |request| left.take_if(|_| request.method == "PUT" && is_it(&request.key))
}

#[tokio::test]
async fn a_base_backup_whose_last_answer_is_lost_keeps_its_pieces() -> Result<()> {
    // A restore alone would not show it: the next attempt replaces a base backup that lacks pieces.
    let is_removed = Arc::new(AtomicBool::new(false));
    let (mut first, seen) = (None, is_removed.clone());
    let mut loses = once(Fault::Garbled, |key| key.ends_with("base.json"));
    let rule = move |request: &Request| {
        if request.key.contains("/base/") && request.key.ends_with("-0000") {
            let is_first = *first.get_or_insert_with(|| request.key.clone()) == request.key;
            seen.fetch_or(is_first && request.method == "DELETE", Ordering::SeqCst);
        }
        loses(request)
    };
    round_trip("1", &[], rule).await?;
    ensure!(!is_removed.load(Ordering::SeqCst), "a piece was removed");
    Ok(())
}

#[tokio::test]
async fn a_long_log_segment_that_is_stored_and_answered_with_500_keeps_its_pieces() -> Result<()> {
    let mut has_pieces = false;
    let is_its_head = move |key: &str| {
        has_pieces |= key.contains("/log/") && key.contains('.');
        has_pieces && key.contains("/log/") && !key.contains('.')
    };
    round_trip(
        "zeroblob(17000000)",
        &[],
        once(Fault::KeptBut(500), is_its_head),
    )
    .await
}

#[tokio::test]
async fn a_piece_that_meets_a_conflict_is_uploaded_again() -> Result<()> {
    round_trip(
        "1",
        &[],
        once(Fault::Refused(409), |key| key.ends_with("-0000")),
    )
    .await
}

#[tokio::test]
async fn a_store_without_conditional_writes_serves_one_uploader_only() -> Result<()> {
    let rule = |request: &Request| request.is_conditional.then_some(Fault::Refused(501));
    let dir = tidegate_e2e::scratch()?;
    let store = Store::start(dir.path(), rule)?;
    wait_alarm(
        &mut start(dir.path(), &store, &[]).await?,
        "backup.uploader",
    )
    .await?;
    round_trip("1", &["--backup-uploader", "n1"], rule).await
}

#[tokio::test]
async fn a_download_that_breaks_off_again_and_again_resumes() -> Result<()> {
    let rule = |request: &Request| {
        let is_log = request.method == "GET" && request.key.contains("/log/");
        is_log.then_some(Fault::CutAfter(70_000))
    };
    round_trip("randomblob(400000)", &[], rule).await
}

#[tokio::test]
async fn a_store_that_answers_a_range_with_the_whole_object_can_be_restored_from() -> Result<()> {
    round_trip("randomblob(200000)", &[], |_| Some(Fault::RangeIgnored)).await
}

#[tokio::test]
async fn the_host_name_of_a_store_is_resolved_without_the_c_library() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let store = Store::start(dir.path(), |_| None)?;
    let (trace, mut flags) = (dir.path().join("trace"), store.flags()?);
    flags[1] = flags[1].replace("127.0.0.1", "localhost");
    let mut command = tokio::process::Command::new("strace");
    command
        .args(["-f", "-e", "trace=file", "-o", text(&trace)?])
        .arg(binary()?);
    let output = command
        .args(["backup", "list", PLACE])
        .args(flags)
        .output()
        .await;
    let output = output.context("this test needs strace")?;
    ensure!(
        output.status.success() && store.requests() > 0,
        "{output:?}"
    );
    let opened = std::fs::read_to_string(trace)?;
    ensure!(
        opened.contains("credentials") && !opened.contains("nsswitch.conf"),
        "{opened}"
    );
    Ok(())
}

#[tokio::test]
async fn a_bucket_without_its_scheme_is_refused() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let data = format!("--data-dir={}", dir.path().join("n1").display());
    for command in [&["serve", &data, "--backup-to"][..], &["backup", "list"]] {
        let words = [
            command,
            &["bkt/shop", "--backup-endpoint=http://127.0.0.1:1"],
        ]
        .concat();
        let (code, said) = tidegate(&words, DEADLINE).await?;
        ensure!(code == 3 && said.contains("is a local directory"), "{said}");
    }
    Ok(())
}
