//! What ships beside the server: the shell, dump, import and the deployment files.

mod commands;
mod deploy;
mod dump;
mod import;
mod names;
mod search;
mod shell;
mod table_kinds;
mod vectors;
