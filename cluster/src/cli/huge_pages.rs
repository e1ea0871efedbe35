//! A restore changes hundreds of megabytes of pages at random, which is a fifth faster in huge pages. glibc asks the kernel
//! for them only if it is told so before the process begins.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

const TUNABLES: &str = "GLIBC_TUNABLES";
/// glibc hides its own variable from a program that has capabilities.
const BEGUN_AGAIN: &str = "_TIDEGATE_BEGUN_AGAIN";

/// Begins this process again with them. Returns where the user has chosen, or it cannot be done.
pub fn ask_for_them() {
    let is_told = [TUNABLES, BEGUN_AGAIN]
        .iter()
        .any(|name| env::var_os(name).is_some());
    if let (false, Ok(program)) = (is_told, env::current_exe()) {
        let mut again = Command::new(program);
        again.args(env::args_os().skip(1)).env(BEGUN_AGAIN, "1");
        drop(again.env(TUNABLES, "glibc.malloc.hugetlb=1").exec());
    }
}
