//! Starting a test again in namespaces of its own.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::tool::tool;

/// Where the test that runs inside may keep files. Set only there.
const INSIDE: &str = "TIDEGATE_TEST_LAB";
/// Written by the test that runs inside, so that a name that fits no test is no success.
const BEGUN: &str = "begun";
/// What a lab needs, tried before a test counts on it.
const TRIAL: &str = "set -e; mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /tmp; \
    ip link add trial type bridge; ip netns add trial; \
    ip link add one type veth peer name two netns trial; \
    tc qdisc add dev one root tbf rate 1mbit burst 16kb latency 400ms; \
    echo 'table inet trial { chain c { numgen random mod 100 < 1 drop; }; }' | nft -f -";

/// How a test ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entered {
    /// It ran, inside, and succeeded.
    Done,
    /// It cannot run on this machine, for this reason.
    Skipped(String),
}

/// Runs a test as the first process of new namespaces. Outside it starts this very test again
/// and waits for it; inside it runs `test` with a directory for its files.
pub fn enter(test: impl FnOnce(&Path) -> Result<()>) -> Result<Entered> {
    let thread = std::thread::current();
    let name = thread
        .name()
        .context("a test runs in a thread of its name")?;
    enter_with(&["--exact", name, "--nocapture"], test)
}

/// The same for a test that is listed as skipped where it cannot run, with a runtime.
pub fn run(test: impl AsyncFnOnce(&Path) -> Result<()>) -> Result<()> {
    let entered = enter(|dir| {
        // The test itself may wait for a process; its clients go on meanwhile.
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        runtime
            .worker_threads(2)
            .enable_all()
            .build()?
            .block_on(test(dir))
    })?;
    if let Entered::Skipped(why) = entered {
        crate::skipped::skip(&why);
    }
    Ok(())
}

/// The same as [`enter`] for any program, which must get here again when it is started with these arguments.
pub fn enter_with(arguments: &[&str], test: impl FnOnce(&Path) -> Result<()>) -> Result<Entered> {
    if let Some(dir) = std::env::var_os(INSIDE) {
        let dir = PathBuf::from(dir);
        std::fs::write(dir.join(BEGUN), "")?;
        // `ip netns` keeps its names there. Only this test sees this one.
        tool("mount", &["-t", "tmpfs", "tmpfs", "/run"], "")?;
        return test(&dir).map(|()| Entered::Done);
    }
    let trial = unshare()?.args(["sh", "-c", TRIAL]).output();
    match trial {
        Err(error) => return Ok(Entered::Skipped(format!("no unshare: {error}"))),
        Ok(output) if !output.status.success() => {
            let said = String::from_utf8_lossy(&output.stderr);
            return Ok(Entered::Skipped(said.trim().replace('\n', "; ")));
        }
        Ok(_) => {}
    }
    let dir = crate::scratch()?;
    let name = arguments.join(" ");
    let status = unshare()?
        .arg(std::env::current_exe()?)
        .args(arguments)
        .env(INSIDE, dir.path())
        .status()?;
    ensure!(dir.path().join(BEGUN).exists(), "there is no test {name}");
    ensure!(status.success(), "{name} failed in its lab; see above");
    Ok(Entered::Done)
}

/// A command in namespaces that end with it.
fn unshare() -> Result<Command> {
    let mut command = Command::new("unshare");
    if std::fs::metadata("/proc/self")?.uid() != 0 {
        command.args(["--user", "--map-root-user"]);
    }
    command.args(["--mount", "--net", "--pid", "--uts", "--ipc"]);
    command.args(["--fork", "--kill-child", "--mount-proc", "--"]);
    // Where `ip`, `nft` and `tc` are, also for those whose PATH does not say so.
    let path = std::env::var("PATH").unwrap_or_default();
    command.env("PATH", format!("{path}:/usr/sbin:/sbin"));
    Ok(command)
}
