//! The certificates and the token of a seed that uses them.
//!
//! Peers require TLS. The client listener only prefers TLS and tokens, because the drill's own clients speak plaintext.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};

use crate::node::tidegate;
use crate::paths::text;
use crate::{certs, tokens};

/// The certificate for clients names so many machines.
const MACHINES_MAX: usize = 64;

pub(super) struct Security {
    certs: String,
    pub token: String,
}

impl Security {
    pub async fn new(dir: &Path, tokens_file: &Path) -> Result<Self> {
        let certs = text(&dir.join("certs"))?.to_owned();
        let hosts = Vec::from_iter((1..=MACHINES_MAX).map(|it| format!("--client-host=n{it}")));
        let mut command = vec!["certs", "init", &certs, "--cluster=tidegate", "--node=*"];
        command.extend(hosts.iter().map(String::as_str));
        let (code, said) = tidegate(&command, Duration::from_secs(30)).await?;
        ensure!(code == 0, "{said}");
        let token = tokens::create(text(tokens_file)?, "operator", "admin").await?;
        std::fs::write(format!("{certs}/token"), &token)?;
        Ok(Self { certs, token })
    }

    /// The flags of a node.
    pub fn settings(&self) -> Vec<String> {
        let mut flags = certs::flags(&Path::new(&self.certs).join("all"));
        flags.extend([
            format!("--tls-client-cert={}/client/tls.crt", self.certs),
            format!("--tls-client-key={}/client/tls.key", self.certs),
            "--tls-client-mode=prefer".to_owned(),
        ]);
        flags
    }

    /// Makes a command use TLS and the token, if it calls a node.
    pub fn secure(&self, command: &mut Vec<String>) {
        if let Some(url) = command.iter_mut().find(|word| word.ends_with(":8080")) {
            *url = url.replace("http:", "https:");
            command.push(format!("--ca={}/ca.crt", self.certs));
            command.push(format!("--token-file={}/token", self.certs));
        }
    }
}
