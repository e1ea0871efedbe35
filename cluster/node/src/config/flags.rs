//! The flags of `tidegate serve`, made from the table of keys.

use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};

use super::keys::{KEYS, Kind};
use super::low::{Low, Origin};
use super::{Config, Problem, Problems};
use crate::config::backup::{diverting_variable, ignored_profile};

/// Everything the command line says about the configuration.
#[derive(Debug, Clone, Default)]
pub struct ConfigFlags {
    /// `--config`.
    pub file: Option<PathBuf>,
    /// The other flags.
    pub low: Low,
}

impl ConfigFlags {
    /// Reads the file and the environment as well, and resolves everything. The second value
    /// holds warnings.
    pub fn resolve(self) -> Result<(Config, Vec<String>), Problems> {
        let file = match &self.file {
            Some(path) => Low::from_file(path)?,
            None => Low::default(),
        };
        let variables = Low::from_variables(std::env::vars())?;
        let low = file.overridden_by(variables).overridden_by(self.low);
        let config = Config::resolve(&low)?;
        let mut warnings = Vec::new();
        if let Some(backup) = &config.backup {
            if let Some(why) = diverting_variable(&backup.to, &backup.access) {
                return Err(Problems(vec![Problem::new("backup.endpoint", why)]));
            }
            warnings.extend(ignored_profile(&backup.to).map(str::to_owned));
        }
        Ok((config, warnings))
    }
}

impl FromArgMatches for ConfigFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut low = Low::default();
        let typed = |flag| matches.value_source(flag) == Some(ValueSource::CommandLine);
        for key in KEYS.iter().filter(|key| typed(key.flag)) {
            let texts = matches.get_many::<String>(key.flag).into_iter().flatten();
            low.set(
                key,
                texts.cloned().collect(),
                Origin::Flag(key.flag.to_owned()),
            );
        }
        Ok(Self {
            file: matches.get_one::<PathBuf>("config").cloned(),
            low,
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for ConfigFlags {
    fn augment_args(command: Command) -> Command {
        let config = Arg::new("config")
            .long("config")
            .value_name("FILE")
            .env("TIDEGATE_CONFIG")
            .value_parser(clap::value_parser!(PathBuf))
            .help("Configuration file, in TOML");
        KEYS.iter().fold(command.arg(config), |command, key| {
            let arg = Arg::new(key.flag)
                .long(key.flag)
                .value_name(value_name(key.kind))
                .visible_aliases(key.alias().map(|alias| alias.flag))
                .help_heading(heading(key.path))
                .help(key.meaning);
            command.arg(match key.kind {
                Kind::List => arg.action(ArgAction::Append),
                Kind::Flag => arg.num_args(0..=1).default_missing_value("true"),
                _ => arg,
            })
        })
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

/// The heading in `--help` of a key's section.
fn heading(path: &str) -> &'static str {
    match path.split('.').next().unwrap_or_default() {
        "node" => "Node",
        "cluster" => "Cluster and replication",
        "listen" => "Listeners",
        "sql" => "SQL limits and transactions",
        "http" => "HTTP and Hrana",
        "mysql" => "MySQL protocol",
        "log" => "Logging",
        "tls" => "TLS",
        "auth" => "Authentication",
        "backup" => "Backup",
        "sync" => "Embedded replicas",
        _ => "Options",
    }
}

fn value_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Text => "TEXT",
        Kind::Flag => "BOOL",
        Kind::Count => "N",
        Kind::AutoCount => "N|auto",
        Kind::Bytes => "SIZE",
        Kind::AutoBytes => "SIZE|auto",
        Kind::Duration => "DURATION",
        Kind::Address => "HOST:PORT",
        Kind::Path => "PATH",
        Kind::List => "VALUE",
        Kind::Choice(_) => "WORD",
    }
}
