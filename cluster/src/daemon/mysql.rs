//! The sockets for MySQL clients, and the server behind them.

use std::fs::Permissions;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::sync::Arc;

use tidegate_mysql_server::{MysqlServer, NodeDefaults, convert_early_tables, serve};
use tidegate_node::config::MysqlConfig;
use tokio::net::{TcpListener, UnixListener, UnixSocket};

use super::{Error, Node, bind};

/// The kernel lowers it to `net.core.somaxconn`.
const BACKLOG: u32 = 65_535;

/// Bound before anything is touched.
pub(super) struct Sockets {
    port: Option<TcpListener>,
    socket: Option<UnixListener>,
    defaults: NodeDefaults,
}

impl Sockets {
    pub(super) fn bind(config: &MysqlConfig) -> Result<Self, Error> {
        let (socket, mode) = (config.socket.as_deref(), config.socket_mode);
        Ok(Self {
            defaults: NodeDefaults::of(config)
                .map_err(|(key, why)| Error::Unsupported(format!("{key}: {why}")))?,
            port: config.address.map(bind).transpose()?,
            socket: socket.map(|path| bind_socket(path, mode)).transpose()?,
        })
    }
}

/// What a killed process has left there is replaced; nothing else is.
fn bind_socket(path: &std::path::Path, mode: Option<u32>) -> Result<UnixListener, Error> {
    let is_socket = std::fs::metadata(path).is_ok_and(|file| file.file_type().is_socket());
    if is_socket && std::os::unix::net::UnixStream::connect(path).is_err() {
        std::fs::remove_file(path).ok();
    }
    let bound = UnixSocket::new_stream().and_then(|socket| {
        socket.bind(path)?;
        if let Some(mode) = mode {
            std::fs::set_permissions(path, Permissions::from_mode(mode))?;
        }
        socket.listen(BACKLOG)
    });
    bound.map_err(|error| {
        Error::Unsupported(format!("listen.mysql_socket {}: {error}", path.display()))
    })
}

impl Node {
    /// Behind the client listener, whose state it shares.
    pub(super) fn serve_mysql(&self, sockets: Sockets) {
        let Some(front) = self.frontend.get() else {
            return;
        };
        let server = MysqlServer::new(front.clone(), self.guards, self.config.mysql.clone())
            .with_defaults(sockets.defaults.clone())
            .with_early_tables(self.early_tables.clone());
        let server = Arc::new(match self.databases.get() {
            Some(databases) => server.with_databases(databases.clone(), self.tunnels.clone()),
            None => server,
        });
        self.mysql.set(Arc::downgrade(&server)).ok();
        server.serve_tunnels();
        let converting = convert_early_tables(server.clone());
        self.tasks.spawn("early MySQL tables", converting);
        if sockets.port.is_none() && sockets.socket.is_none() {
            return;
        }
        let serve = serve(server, sockets.port, sockets.socket, self.tasks.clone());
        self.tasks.spawn("MySQL listener", serve);
    }
}
