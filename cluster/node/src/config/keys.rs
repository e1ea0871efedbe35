//! What a configuration key is. All of them stand in one table, [`KEYS`].

mod table;

pub use table::KEYS;

/// How a key's value is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Free text.
    Text,
    /// `true` or `false`.
    Flag,
    /// A whole number.
    Count,
    /// A whole number, or `"auto"`.
    AutoCount,
    /// A size: a number of bytes, or `"64MiB"`.
    Bytes,
    /// A size, or `"auto"`.
    AutoBytes,
    /// `"250ms"`, `"5s"`, `"2m"`.
    Duration,
    /// `host:port` to listen on.
    Address,
    /// A path.
    Path,
    /// A list of texts; repeat the flag, or separate with commas in the variable.
    List,
    /// One of these words.
    Choice(&'static [&'static str]),
}

/// Whether the nodes of a cluster must agree on a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Each node has its own.
    Node,
    /// Must be the same on every node; compared when nodes meet.
    Cluster,
}

/// One key.
#[derive(Debug, Clone, Copy)]
pub struct Key {
    /// Section and name in the file: `listen.client`.
    pub path: &'static str,
    /// The flag without its dashes; the variable has the same words.
    pub flag: &'static str,
    /// How it is written.
    pub kind: Kind,
    /// The default as TOML; `"auto"` is derived from the machine at start.
    pub default: &'static str,
    /// Who must agree.
    pub scope: Scope,
    /// What it does, with its unit and what happens at the limit.
    pub meaning: &'static str,
}

/// A second name of a key, accepted in the file and as a flag.
#[derive(Debug, Clone, Copy)]
pub(super) struct Alias {
    /// The path of the key.
    of: &'static str,
    pub(super) path: &'static str,
    pub(super) flag: &'static str,
}

/// The usual terms for keys that were released under other names.
const ALIASES: [Alias; 4] = [
    Alias {
        of: "backup.keep",
        path: "backup.retention",
        flag: "backup-retention",
    },
    Alias {
        of: "sql.permit_wait",
        path: "sql.write_lock_wait",
        flag: "write-lock-wait",
    },
    Alias {
        of: "sql.transaction_permit_idle",
        path: "sql.write_lock_idle",
        flag: "write-lock-idle",
    },
    Alias {
        of: "backup.exam_every",
        path: "backup.verify_every",
        flag: "backup-verify-every",
    },
];

impl Key {
    /// The environment variable that sets it.
    pub fn variable(&self) -> String {
        format!("TIDEGATE_{}", self.flag.replace('-', "_").to_uppercase())
    }

    pub(super) fn alias(&self) -> Option<Alias> {
        ALIASES.into_iter().find(|alias| alias.of == self.path)
    }

    /// Finds a key by its path, or by the path of its alias.
    pub fn find(path: &str) -> Option<&'static Self> {
        let alias = ALIASES.iter().find(|alias| alias.path == path);
        let path = alias.map_or(path, |alias| alias.of);
        KEYS.iter().find(|key| key.path == path)
    }
}

/// A key that each node has for itself.
const fn node(
    path: &'static str,
    flag: &'static str,
    kind: Kind,
    default: &'static str,
    meaning: &'static str,
) -> Key {
    Key {
        path,
        flag,
        kind,
        default,
        scope: Scope::Node,
        meaning,
    }
}

/// A key on which the nodes of a cluster must agree.
const fn cluster(
    path: &'static str,
    flag: &'static str,
    kind: Kind,
    default: &'static str,
    meaning: &'static str,
) -> Key {
    Key {
        path,
        flag,
        kind,
        default,
        scope: Scope::Cluster,
        meaning,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn paths_and_flags_are_unique_and_every_key_says_what_it_means() {
        let paths: HashSet<_> = KEYS.iter().map(|key| key.path).collect();
        let flags: HashSet<_> = KEYS.iter().map(|key| key.flag).collect();
        assert_eq!((paths.len(), flags.len()), (KEYS.len(), KEYS.len()));
        assert!(KEYS.iter().all(|key| key.meaning.ends_with('.')));
    }

    #[test]
    fn the_variable_has_the_words_of_the_flag() {
        let key = Key::find("listen.client").expect("a known key");
        assert_eq!(key.variable(), "TIDEGATE_CLIENT_ADDR");
    }
}
