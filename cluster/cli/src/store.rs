//! Options for reaching a backup destination. Commands take the same ones as a node.

use std::path::{Path, PathBuf};

use clap::Args;

use super::Failure;
use tidegate_backup::destination::{self, Access, Destination};

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "S3 and encryption options")]
pub struct StoreArgs {
    /// Endpoint URL of an S3-compatible store other than AWS, such as https://host:9000
    #[arg(long, value_name = "URL", env = "TIDEGATE_BACKUP_ENDPOINT")]
    backup_endpoint: Option<String>,
    /// S3 region
    #[arg(long, value_name = "TEXT", env = "TIDEGATE_BACKUP_REGION")]
    backup_region: Option<String>,
    /// Uses path-style S3 URLs (host/bucket); `false`: virtual-hosted style (bucket.host)
    #[arg(
        long,
        value_name = "BOOL",
        env = "TIDEGATE_BACKUP_PATH_STYLE",
        default_value = "true",
        action = clap::ArgAction::Set
    )]
    backup_path_style: bool,
    /// Checksum sent with each uploaded object
    #[arg(
        long,
        value_name = "none|sha256",
        env = "TIDEGATE_BACKUP_CHECKSUM",
        default_value = "none",
        value_parser = ["none", "sha256"]
    )]
    backup_checksum: String,
    /// AWS credentials file, or `instance` for the IAM role of this machine
    #[arg(long, value_name = "FILE", env = "TIDEGATE_BACKUP_CREDENTIALS_FILE")]
    backup_credentials_file: Option<PathBuf>,
    /// CA certificates for verifying the S3 endpoint, in PEM format. Default: the system's trusted CAs
    #[arg(long, value_name = "FILE", env = "TIDEGATE_BACKUP_CA")]
    backup_ca: Option<PathBuf>,
    /// File of keys that encrypt and decrypt backups
    #[arg(long, value_name = "FILE", env = "TIDEGATE_BACKUP_KEY_FILE")]
    backup_key_file: Option<PathBuf>,
}

impl StoreArgs {
    /// The place that was named.
    pub fn open(&self, to: &str) -> Result<Destination, Failure> {
        let access = self.access();
        // A command inherits the endpoint of its node, and may still be given a directory.
        let is_directory =
            to.starts_with(['/', '.']) || Path::new(destination::directory(to)).is_dir();
        let doubt = destination::doubt(to, &access).filter(|_| !is_directory);
        if let Some(why) = doubt.or_else(|| destination::diverting_variable(to, &access)) {
            return Err(Failure::usage(why));
        }
        if let Some(warning) = destination::ignored_profile(to) {
            eprintln!("tidegate: warning: {warning}");
        }
        destination::connect(to, &access).map_err(Failure::usage)
    }

    /// The part of it that holds named databases.
    pub fn open_named(&self, to: &str) -> Result<Destination, Failure> {
        destination::connect(&tidegate_backup::named::place(to), &self.access())
            .map_err(Failure::usage)
    }

    fn access(&self) -> Access {
        // Variables of a configuration may be there and empty.
        let text = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        let path =
            |path: &Option<PathBuf>| path.clone().filter(|path| !path.as_os_str().is_empty());
        Access {
            endpoint: text(&self.backup_endpoint),
            region: text(&self.backup_region),
            path_style: self.backup_path_style,
            checksum: self.backup_checksum == "sha256",
            credentials: path(&self.backup_credentials_file),
            ca: path(&self.backup_ca),
            keys: path(&self.backup_key_file),
        }
    }
}
