//! Gives `tidegate --version` its text, which names the commit if that is known.
//!
//! `TIDEGATE_COMMIT` overrides git, as for a source archive. An unoptimized build in a clone names no commit, because
//! each commit would otherwise recompile the daemon and its tests. Uncommitted changes are not noticed.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=TIDEGATE_COMMIT");
    let given = env::var("TIDEGATE_COMMIT").ok().filter(|it| !it.is_empty());
    let version = env!("CARGO_PKG_VERSION");
    // `cargo run` passes this variable on to the program, which warns of unknown ones that begin with `TIDEGATE_`.
    match given.or_else(commit) {
        Some(commit) => println!("cargo::rustc-env=LONG_VERSION={version} ({commit})"),
        None => println!("cargo::rustc-env=LONG_VERSION={version}"),
    }
}

fn commit() -> Option<String> {
    // Sources that were unpacked inside another repository must not take its commit.
    if !Path::new("../.git").exists() {
        return None;
    }
    let head = || git(&["rev-parse", "--short=12", "HEAD"]);
    // Cargo's own checkout never changes. It is named after its commit, which serves where git is not installed.
    if Path::new("../.cargo-ok").exists() {
        let root = Path::new("..").canonicalize().ok()?;
        return head().or_else(|| root.file_name()?.to_str().map(str::to_owned));
    }
    if env::var("OPT_LEVEL").ok()? == "0" {
        return None;
    }
    for name in ["HEAD", "refs/heads", "reftable"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        // Cargo takes a missing path as changed in every build.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    head()
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    output.status.success().then(|| text.trim().to_owned())
}
