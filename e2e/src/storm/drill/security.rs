//! The certificates and the token of a seed that uses them.
//!
//! Peers require TLS. The client listener only prefers TLS and tokens, because some of the drill's clients speak plaintext.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::tls::Tls;
use crate::node::tidegate;
use crate::paths::text;
use crate::{certs, tokens};

/// The certificate for clients names so many machines.
const MACHINES_MAX: usize = 64;

pub(super) struct Security {
    certs: String,
    pub token: String,
    pub tls: Arc<Tls>,
    /// The flag that names the key of an encrypted archive.
    pub key_flag: Option<String>,
}

impl Security {
    pub async fn new(dir: &Path, tokens_file: &Path, encrypts: bool) -> Result<Self> {
        let certs = text(&dir.join("certs"))?.to_owned();
        let hosts = Vec::from_iter((1..=MACHINES_MAX).map(|it| format!("--client-host=n{it}")));
        let mut command = vec!["certs", "init", &certs, "--cluster=tidegate", "--node=*"];
        command.extend(hosts.iter().map(String::as_str));
        let (code, said) = tidegate(&command, Duration::from_secs(30)).await?;
        ensure!(code == 0, "{said}");
        let token = tokens::create(text(tokens_file)?, "operator", "admin").await?;
        std::fs::write(format!("{certs}/token"), &token)?;
        let key = format!("{certs}/backup.key");
        std::fs::write(&key, hex::encode(crate::rng::Rng::new(0).bytes(32)))?;
        std::fs::set_permissions(&key, Permissions::from_mode(0o600))?;
        Ok(Self {
            tls: Tls::new(&Path::new(&certs).join("ca.crt"), &token)?,
            key_flag: encrypts.then(|| format!("--backup-key-file={key}")),
            certs,
            token,
        })
    }

    /// The flags of a node.
    pub fn settings(&self) -> Vec<String> {
        let mut flags = certs::flags(&Path::new(&self.certs).join("all"));
        flags.extend([
            format!("--tls-client-cert={}/client/tls.crt", self.certs),
            format!("--tls-client-key={}/client/tls.key", self.certs),
            "--tls-client-mode=prefer".to_owned(),
        ]);
        flags.extend(self.key_flag.clone());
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
