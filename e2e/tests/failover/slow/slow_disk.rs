//! Starts a daemon with some of its system calls delayed. An attached `Tracer` would also stop it at all the others.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use anyhow::Result;
use tidegate_e2e::NodeOptions;
use tidegate_e2e::node::binary;
use tidegate_e2e::skipped::skip;

/// Lists the test as skipped if not.
pub fn is_available() -> bool {
    let tried = Command::new("strace")
        .args(["-D", "-o/dev/null", "true"])
        .status();
    let works = tried.is_ok_and(|it| it.success());
    if !works {
        skip("it takes strace");
    }
    works
}

pub fn delay_syncs(options: &mut NodeOptions, ms: u64) -> Result<()> {
    delay(options, "", "fsync,fdatasync", ms)
}

pub fn delay_database_writes(options: &mut NodeOptions, ms: u64) -> Result<()> {
    let only = format!("-P '{}/tidegate.db'", options.data_dir.display());
    delay(options, &only, "pwrite64,pwritev", ms)
}

fn delay(options: &mut NodeOptions, only: &str, calls: &str, ms: u64) -> Result<()> {
    // strace stops a thread at every call until its first traced one, and each thread begins with `set_robust_list`.
    let script = format!(
        "#!/bin/sh\nexec strace -Df --seccomp-bpf -o/dev/null {only} --trace=set_robust_list,{calls} \
         --inject={calls}:delay_enter={ms}ms '{}' \"$@\"\n",
        binary()?.display()
    );
    let path = options
        .program
        .insert(options.data_dir.with_extension("sh"));
    fs::write(&*path, script)?;
    Ok(fs::set_permissions(path, Permissions::from_mode(0o700))?)
}
