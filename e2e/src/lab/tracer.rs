//! Makes the system calls of a running process fail or wait, or end it, with `strace`.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::node::signal;

const DETACH_MAX: Duration = Duration::from_secs(1);

/// The injection lasts until this is dropped.
pub struct Tracer(Child);

impl Tracer {
    /// Gives these calls on one file an effect, such as `error=EIO`. The result is `None` where `strace` is missing or
    /// may not attach.
    pub fn attach(pid: u32, file: &Path, calls: &str, effect: &str) -> Option<Self> {
        Self::inject(pid, Some(file), calls, effect)
    }

    /// Holds each sync of one file before it begins.
    pub(crate) fn hold_syncs(pid: u32, file: &Path) -> Option<Self> {
        Self::attach(pid, file, "fsync,fdatasync", "delay_enter=600s")
    }

    /// Delays the syncs of all files.
    pub(crate) fn delay_syncs(pid: u32, delay: Duration) -> Option<Self> {
        let effect = format!("delay_enter={}ms", delay.as_millis());
        Self::inject(pid, None, "fsync,fdatasync", &effect)
    }

    fn inject(pid: u32, file: Option<&Path>, calls: &str, effect: &str) -> Option<Self> {
        let mut command = Command::new("strace");
        command.args(["-f", "-o", "/dev/null", "-p", &pid.to_string()]);
        if let Some(file) = file {
            command.arg("-P").arg(file);
        }
        command.arg(format!("--trace={calls}"));
        command.arg(format!("--inject={calls}:{effect}"));
        let mut tracer = Self(command.stderr(Stdio::piped()).spawn().ok()?);
        let lines = BufReader::new(tracer.0.stderr.as_mut()?).lines();
        let is_attached = (lines.map_while(Result::ok)).any(|line| line.contains("attached"));
        is_attached.then_some(tracer)
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        signal(self.0.id(), "TERM").ok();
        // It cannot detach from a process that was killed in a delayed call, and would wait for ever.
        let end = Instant::now() + DETACH_MAX;
        while matches!(self.0.try_wait(), Ok(None)) && Instant::now() < end {
            std::thread::sleep(Duration::from_millis(2));
        }
        self.0.kill().ok();
        self.0.wait().ok();
    }
}
