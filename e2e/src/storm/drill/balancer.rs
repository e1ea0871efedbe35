//! nginx or HAProxy before the members, with the configuration of `docs/proxies.md`.

use std::fs::File;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::path::Path;
use std::process::{Child, Command};

use anyhow::{Context, Result, ensure};

use crate::paths::text;
use crate::waiting::Wait;

/// The proxy listens on the lab's own loopback.
pub(super) const HOST: &str = "127.0.0.1";
pub(super) const PORT: u16 = 8000;
const MANUAL: &str = include_str!("../../../../docs/proxies.md");
const NGINX_HEAD: &str = "daemon off; master_process off; user root; pid nginx.pid; error_log stderr; events {} \
    http { access_log off; client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; \
    uwsgi_temp_path tmp; scgi_temp_path tmp;";
/// These commands of the procedures go through the proxy. Others may concern a machine that is no member.
const RELAYED: [&str; 3] = ["compact", "drain", "switchover"];

#[derive(Default)]
pub(super) struct Balancer {
    process: Option<Child>,
    addresses: Vec<SocketAddr>,
}

impl Balancer {
    /// Starts the proxy, and does so again whenever the members or their addresses have changed.
    pub fn follow(&mut self, program: &str, dir: &Path, members: &[String]) -> Result<()> {
        let mut addresses = Vec::new();
        for member in members {
            addresses.extend((member.as_str(), 8080_u16).to_socket_addrs()?.next());
        }
        if addresses == self.addresses || addresses.is_empty() {
            return Ok(());
        }
        self.stop();
        let (file, log) = (dir.join("proxy.conf"), dir.join("proxy.log"));
        std::fs::write(&file, configuration(program, &addresses)?)?;
        let mut command = Command::new(program);
        match program {
            "nginx" => command.args(["-e", "stderr", "-p", text(dir)?, "-c"]),
            _ => command.args(["-db", "-n", "400", "-f"]),
        };
        command.arg(file).stderr(File::create(&log)?);
        let process = self.process.insert(command.spawn()?);
        let wait = Wait::new(format!("{program} to listen"));
        while TcpStream::connect((HOST, PORT)).is_err() {
            let has_ended = process.try_wait()?.is_some();
            ensure!(!has_ended, "{}", std::fs::read_to_string(&log)?);
            wait.pause_thread()?;
        }
        self.addresses = addresses;
        Ok(())
    }

    /// Makes a command reach its node through the proxy, if one runs.
    pub fn relay(&self, command: &mut [String]) {
        if self.process.is_none() || !RELAYED.contains(&command[0].as_str()) {
            return;
        }
        for word in command {
            let address = word.strip_prefix("http://");
            if let Some(node) = address.and_then(|it| it.strip_suffix(":8080")) {
                *word = format!("http://{HOST}:{PORT}/node/{node}");
            }
        }
    }

    fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().ok();
            process.wait().ok();
        }
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The manual's line for its first node is repeated for each address.
fn configuration(program: &str, addresses: &[SocketAddr]) -> Result<String> {
    let block = MANUAL.split("```").find_map(|it| it.strip_prefix(program));
    let mut lines = Vec::new();
    for line in block.context("the manual lacks this proxy")?.lines() {
        let line = line.replace("10.0.0.9:8080", &format!("{HOST}:{PORT}"));
        if line.contains("10.0.0.1:8080") {
            for address in addresses {
                let named = line.replace(" n1 ", &format!(" {} ", address.ip()));
                lines.push(named.replace("10.0.0.1:8080", &address.to_string()));
            }
        } else if !line.contains("10.0.0.") {
            lines.push(line);
        }
    }
    let body = lines.join("\n");
    Ok(match program {
        "nginx" => format!("{NGINX_HEAD}{body}\n}}\n"),
        _ => format!("{body}\n"),
    })
}
