//! The local listener: a socket in the data directory.
//!
//! Only the node's own user opens it, who can read the rows anyway. So a command on the same machine, before a pod
//! stops for instance, needs neither certificate nor token.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use axum::{Extension, Router};
use tidegate_access::sockets::accept;
use tidegate_node::tasks::Tasks;
use tokio::net::UnixListener;

use super::authentication::Local;
use super::listener::{self, Limits, Places};

/// Its name.
pub const SOCKET: &str = "local.sock";

/// The listener, open.
pub struct LocalListener {
    listener: UnixListener,
    path: PathBuf,
}

impl LocalListener {
    /// Opens it; one that a killed process left is replaced.
    pub fn open(data_dir: &Path) -> io::Result<Self> {
        let path = data_dir.join(SOCKET);
        // Closed to others before it has its name.
        let new = data_dir.join("local.new");
        std::fs::remove_file(&new).ok();
        let listener = UnixListener::bind(&new)?;
        std::fs::set_permissions(&new, std::fs::Permissions::from_mode(0o600))?;
        std::fs::rename(&new, &path)?;
        Ok(Self { listener, path })
    }

    /// Serves until shutdown begins.
    pub async fn serve(self, router: Router, limits: Limits, tasks: Tasks) -> io::Result<()> {
        let router = router.layer(Extension(Local));
        let places = Places::new(limits.connections_max, tasks.clone());
        let stopping = tasks.stopping();
        loop {
            let accepted = async { (places.take().await, accept(|| self.listener.accept()).await) };
            let (place, (socket, _)) = tokio::select! {
                accepted = accepted => accepted,
                () = stopping.cancelled() => return Ok(()),
            };
            let served = listener::converse(socket, router.clone().into(), limits, place);
            tasks.spawn_short(served);
        }
    }
}

impl Drop for LocalListener {
    fn drop(&mut self) {
        std::fs::remove_file(&self.path).ok();
    }
}
