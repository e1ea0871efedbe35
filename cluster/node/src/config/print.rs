//! The table for people: as a TOML file of defaults, and as a page of documentation.

use std::fmt::Write as _;

use super::keys::{KEYS, Key, Kind, Scope};

/// Setting one of these keys, even to its default, also limits streamed results or the holders of MySQL's locks.
const LIMIT_MORE_IF_SET: [&str; 3] = [
    "sql.wal_bytes_max",
    "sql.transaction_idle",
    "sql.transaction_total",
];

/// A complete file: every key with its default and its meaning as a comment.
pub fn default_toml() -> String {
    let mut out = String::from("# All configuration keys of Tidegate, with their defaults.\n");
    for (section, keys) in sections() {
        write!(out, "\n[{section}]\n").expect("a String takes everything");
        for key in keys {
            for line in wrap(key.meaning, 96) {
                writeln!(out, "# {line}").expect("a String takes everything");
            }
            if LIMIT_MORE_IF_SET.contains(&key.path) {
                out.push_str("# ");
            }
            writeln!(out, "{} = {}", name(key), key.default).expect("a String takes everything");
        }
    }
    out
}

/// `docs/configuration.md`.
pub fn markdown() -> String {
    let mut out = String::from(HEAD);
    for (section, keys) in sections() {
        write!(out, "\n## [{section}]\n\n").expect("a String takes everything");
        out.push_str("| key | flag, variable | default | meaning |\n|---|---|---|---|\n");
        for key in keys {
            let agree = match key.scope {
                Scope::Node => "",
                Scope::Cluster => " *Must agree on all nodes.*",
            };
            let alias = key.alias().map_or_else(String::new, |alias| {
                format!(" Alias: `{}`, `--{}`.", alias.path, alias.flag)
            });
            let words = match key.kind {
                Kind::Choice(words) => format!(" One of `{}`.", words.join("`, `")),
                _ => String::new(),
            };
            writeln!(
                out,
                "| `{}` | `--{}`<br>`{}` | `{}` | {}{words}{alias}{agree} |",
                name(key),
                key.flag,
                key.variable(),
                key.default,
                key.meaning,
            )
            .expect("a String takes everything");
        }
    }
    out
}

const HEAD: &str = "\
# Configuration

<!-- Generated from cluster/node/src/config/keys/table.rs: UPDATE_DOCS=1 bash e2e/test -E 'binary(docs)' -->

Keys are set in a TOML file (`tidegate serve --config FILE`), by `TIDEGATE_…` variables, which override
the file, and by flags, which override both. Every key has a default, so a first try needs no file. An
unknown key is an error that names the nearest known one; so is an unknown `TIDEGATE_` variable, except those
of commands, and those with `_SERVICE_` or `_PORT`, which Kubernetes sets. The file is UTF-8, or UTF-16 with a byte order mark.

| Value | Examples | Notes |
|---|---|---|
| Size | `1048576`, `\"64MiB\"`, `\"1Gi\"`, `\"2GB\"`, `\"512M\"` | As in Kubernetes, `Ki`, `Mi`, `Gi` and `Ti` are powers of 1024, and `k`, `M`, `G` and `T` powers of 1000, with or without `B`. `512m` is rejected as ambiguous |
| Duration | `\"250ms\"`, `\"1.5s\"`, `\"1h30m\"`, `\"30d\"`, `\"2 weeks\"` | `m` is a minute, a `month` 30.44 days and `y` 365.25 days. At most 10 years. `5M` and `5` are rejected as ambiguous |

`\"auto\"` is derived at startup from the CPU and memory limits of the cgroup (v1 and v2) or the
machine. Each derived value is logged with its origin; a value that you set is always used.

A node starts even if a setting marked *Must agree on all nodes* differs; `tidegate doctor` and an alert report it.

`tidegate config check FILE` validates a file, and fails if this user cannot use its certificates, keys, tokens file or
addresses; `--strict=false` checks a file for another machine. `tidegate config default` prints a complete file.
";

fn sections() -> Vec<(&'static str, Vec<&'static Key>)> {
    let mut sections: Vec<(&str, Vec<&Key>)> = Vec::new();
    for key in KEYS {
        let section = key.path.split('.').next().unwrap_or_default();
        match sections.last_mut() {
            Some((last, keys)) if *last == section => keys.push(key),
            _ => sections.push((section, vec![key])),
        }
    }
    sections
}

fn name(key: &Key) -> &'static str {
    key.path.rsplit('.').next().unwrap_or(key.path)
}

fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is a first line");
        if !line.is_empty() && line.len() + 1 + word.len() > width {
            lines.push(word.to_owned());
        } else {
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::super::{Config, Low};
    use super::*;
    use std::path::Path;

    #[test]
    fn the_printed_defaults_are_a_valid_file_that_changes_nothing() {
        let low = Low::from_toml(Path::new("default"), &default_toml()).expect("valid");
        let printed = Config::resolve(&low).expect("resolves");
        let nothing = Config::resolve(&Low::default()).expect("resolves");
        assert_eq!(printed, nothing);
    }
}
