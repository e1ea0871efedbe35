//! Delays what some machines of an IPv4 lab send to the others.
//!
//! Their packets take a detour through the test's own network, and keep their addresses. Open connections therefore
//! survive, and partitions still apply.

use std::io::Read;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result};

use super::tool::tool;
use super::{BRIDGE, Family, OWN_NUMBER};

/// The delay lasts until this is dropped. A lab has one at a time.
pub(crate) struct DelayLine {
    process: Child,
    senders: Vec<String>,
}

impl DelayLine {
    /// Fails where Python or `/dev/net/tun` is not available. A sender that gets a new address loses its delay.
    pub(crate) fn start(senders: &[String], delay: Duration) -> Result<Self> {
        let mut command = Command::new("python3");
        command.args(["-c", include_str!("delay_line.py")]);
        command.arg(delay.as_secs_f64().to_string());
        let mut line = Self {
            process: command.stdout(Stdio::piped()).spawn().context("python3")?,
            senders: senders.to_vec(),
        };
        let said = line.process.stdout.as_mut().context("a pipe")?;
        said.read_exact(&mut [0]).context("no TUN device")?;
        for (setting, value) in [
            ("ip_forward", "1"),
            ("conf/all/rp_filter", "0"),
            ("conf/line/rp_filter", "0"),
        ] {
            std::fs::write(format!("/proc/sys/net/ipv4/{setting}"), value)?;
        }
        let lines = format!(
            "link set line txqueuelen 10000 up\nroute add default dev line table 7\nrule add iif {BRIDGE} table 7\n"
        );
        tool("ip", &["-batch", "-"], &lines)?;
        for sender in senders {
            detour(sender, "add")?;
        }
        Ok(line)
    }
}

impl Drop for DelayLine {
    fn drop(&mut self) {
        for sender in &self.senders {
            detour(sender, "del").ok();
        }
        tool("ip", &["rule", "del", "iif", BRIDGE, "table", "7"], "").ok();
        self.process.kill().ok();
        self.process.wait().ok();
    }
}

/// The machines are in the lower half of the network, and the test is in the upper one.
fn detour(sender: &str, verb: &str) -> Result<()> {
    let [network, own] = [0, OWN_NUMBER].map(|it| Family::V4.address(it));
    let line = format!("route {verb} {network}/25 via {own}\n");
    tool("ip", &["-n", sender, "-batch", "-"], &line).map(drop)
}
