//! What was typed, and where.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use super::keys::{KEYS, Key, Kind};
use super::{Problem, Problems};

/// Where a value came from, weakest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// Nobody set it.
    Default,
    /// A configuration file.
    File(PathBuf),
    /// An environment variable.
    Variable(String),
    /// A command-line flag.
    Flag(String),
}

/// A value as text, not yet parsed. A list has one text per element.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Typed {
    /// The text or texts.
    pub texts: Vec<String>,
    /// Where it came from.
    pub origin: Origin,
}

/// All values that the user typed, by path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Low {
    values: BTreeMap<&'static str, Typed>,
}

impl Low {
    /// Reads a file. Every unknown key and every value of a wrong type is a problem.
    pub fn from_file(path: &Path) -> Result<Self, Problems> {
        let text = std::fs::File::open(path).and_then(tidegate_access::text::read);
        let text = text.map_err(|e| {
            let place = path.display().to_string();
            Problems(vec![Problem::new(place, format!("cannot be read: {e}"))])
        })?;
        Self::from_toml(path, &text)
    }

    /// The same from text; `path` only names it.
    pub fn from_toml(path: &Path, text: &str) -> Result<Self, Problems> {
        let table: toml::Table = text.parse().map_err(|e: toml::de::Error| {
            let place = path.display().to_string();
            Problems(vec![Problem::new(place, e.to_string().trim_end())])
        })?;
        let mut low = Self::default();
        let mut problems = Vec::new();
        for (section, entry) in &table {
            match entry {
                toml::Value::Table(entries) => {
                    for (name, value) in entries {
                        let key = format!("{section}.{name}");
                        low.take_toml(path, &key, value, &mut problems);
                    }
                }
                value => low.take_toml(path, section, value, &mut problems),
            }
        }
        if problems.is_empty() {
            Ok(low)
        } else {
            Err(Problems(problems))
        }
    }

    /// Reads variables. A name that starts with `TIDEGATE_` but is no key is a problem, as it would be in a file.
    pub fn from_variables(vars: impl Iterator<Item = (String, String)>) -> Result<Self, Problems> {
        let mut low = Self::default();
        let mut problems = Vec::new();
        for (name, value) in vars.filter(|(name, _)| name.starts_with("TIDEGATE_")) {
            match KEYS.iter().find(|key| key.variable() == name) {
                Some(key) => low.set(key, split(key, &value), Origin::Variable(name)),
                None if is_foreign(&name) => {}
                None => {
                    let near = nearest(&name, KEYS.iter().map(Key::variable));
                    let why = format!("unknown variable; the nearest known one is {near}");
                    problems.push(Problem::new(name, why));
                }
            }
        }
        if problems.is_empty() {
            Ok(low)
        } else {
            Err(Problems(problems))
        }
    }

    /// Sets a value.
    pub fn set(&mut self, key: &Key, texts: Vec<String>, origin: Origin) {
        let path = Key::find(key.path).expect("keys come from the table").path;
        self.values.insert(path, Typed { texts, origin });
    }

    /// Lets `stronger` override this.
    pub fn overridden_by(mut self, stronger: Self) -> Self {
        self.values.extend(stronger.values);
        self
    }

    /// What was typed for a key.
    pub fn get(&self, path: &str) -> Option<&Typed> {
        self.values.get(path)
    }

    fn take_toml(
        &mut self,
        file: &Path,
        path: &str,
        value: &toml::Value,
        problems: &mut Vec<Problem>,
    ) {
        let place = || format!("{path} ({})", file.display());
        let Some(key) = Key::find(path) else {
            let near = nearest(path, KEYS.iter().map(|key| key.path.to_owned()));
            problems.push(Problem::new(
                place(),
                format!("unknown key; the nearest known one is `{near}`"),
            ));
            return;
        };
        if let Some(alias) = key.alias().filter(|_| self.get(key.path).is_some()) {
            let why = format!(
                "`{}` is an alias of `{}`: set only one of them",
                alias.path, key.path
            );
            problems.push(Problem::new(place(), why));
            return;
        }
        match toml_texts(key.kind, value) {
            Some(texts) => self.set(key, texts, Origin::File(file.to_owned())),
            None => problems.push(Problem::new(
                place(),
                format!(
                    "`{value}` has the wrong type; write it like {}",
                    key.default
                ),
            )),
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File(path) => path.display().fmt(f),
            Self::Variable(name) => f.write_str(name),
            Self::Flag(name) => write!(f, "--{name}"),
        }
    }
}

/// A variable holds a list as one text with commas.
fn split(key: &Key, value: &str) -> Vec<String> {
    match key.kind {
        Kind::List => value
            .split(',')
            .map(|part| part.trim().to_owned())
            .filter(|part| !part.is_empty())
            .collect(),
        _ => vec![value.to_owned()],
    }
}

/// Variables of our name that others set or that are no configuration.
fn is_foreign(name: &str) -> bool {
    /// Commands, the manual's examples and the build read these.
    const OURS: [&str; 12] = [
        "TIDEGATE_CONFIG",
        "TIDEGATE_URL",
        "TIDEGATE_CA_FILE",
        "TIDEGATE_CERT_FILE",
        "TIDEGATE_KEY_FILE",
        "TIDEGATE_TOKEN",
        "TIDEGATE_TOKEN_FILE",
        "TIDEGATE_CHECK_STRICT",
        "TIDEGATE_CHECK_PENDING",
        "TIDEGATE_SOURCE_PASSWORD",
        "TIDEGATE_COPY_PASSWORD",
        "TIDEGATE_COMMIT",
    ];
    /// The tests set these variables, and the nodes that they start inherit them.
    const OF_TESTS: [&str; 3] = ["TIDEGATE_BIN", "TIDEGATE_SEED", "TIDEGATE_SIZE"];
    // Kubernetes adds these for each Service whose name begins with ours.
    let is_of_service = name.contains("_SERVICE_") || name.contains("_PORT");
    OURS.contains(&name)
        || OF_TESTS.contains(&name)
        || name.starts_with("TIDEGATE_TEST_")
        || is_of_service
}

fn toml_texts(kind: Kind, value: &toml::Value) -> Option<Vec<String>> {
    use toml::Value as V;
    let one = match (kind, value) {
        (Kind::Flag, V::Boolean(b)) => b.to_string(),
        (Kind::Count | Kind::AutoCount | Kind::Bytes | Kind::AutoBytes, V::Integer(i)) => {
            i.to_string()
        }
        (Kind::Bytes | Kind::AutoBytes | Kind::Duration, V::String(s)) => s.clone(),
        (Kind::AutoCount, V::String(s)) if s == "auto" => s.clone(),
        (Kind::Text | Kind::Address | Kind::Path | Kind::Choice(_), V::String(s)) => s.clone(),
        (Kind::List, V::Array(items)) => {
            return items
                .iter()
                .map(|item| item.as_str().map(str::to_owned))
                .collect();
        }
        _ => return None,
    };
    Some(vec![one])
}

/// The candidate with the smallest edit distance; a missing section costs little.
fn nearest(word: &str, candidates: impl Iterator<Item = String>) -> String {
    let last = |path: &str| path.rsplit('.').next().unwrap_or(path).to_owned();
    candidates
        .min_by_key(|candidate| {
            let whole = strsim::levenshtein(word, candidate);
            whole.min(strsim::levenshtein(&last(word), &last(candidate)) + 1)
        })
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alias_sets_its_key_and_both_names_together_are_refused() {
        let read = |text| Low::from_toml(Path::new("t.toml"), text);
        let by_alias = read("[backup]\nverify_every = \"1h\"").expect("an alias");
        assert_eq!(
            by_alias,
            read("[backup]\nexam_every = \"1h\"").expect("a key")
        );
        let both = read("[backup]\nexam_every = \"1h\"\nverify_every = \"2h\"");
        let problems = both.expect_err("two values").to_string();
        assert!(problems.contains("set only one"), "{problems}");
    }

    fn toml(text: &str) -> Result<Low, Problems> {
        Low::from_toml(Path::new("t.toml"), text)
    }

    #[test]
    fn an_unknown_key_names_the_nearest_known_one() {
        let problems = toml("[listen]\ncleint = \"127.0.0.1:1\"").expect_err("unknown");
        assert_eq!(
            problems.to_string(),
            "listen.cleint (t.toml): unknown key; the nearest known one is `listen.client`"
        );
        let problems = toml("[sql]\ndata_dir = \"x\"").expect_err("wrong section");
        assert!(problems.to_string().contains("`node.data_dir`"));
    }

    #[test]
    fn a_value_of_a_wrong_type_says_how_to_write_it() {
        let problems =
            toml("[cluster]\nack = \"two\"\n[sql]\nforeign_keys = 1").expect_err("types");
        assert_eq!(problems.0.len(), 2);
        assert!(problems.to_string().contains("write it like true"));
    }

    #[test]
    fn variables_override_the_file_and_flags_override_variables() {
        let file = toml("[node]\nid = \"file\"\n[cluster]\nack = 1\nname = \"c\"").expect("fine");
        let vars = [("TIDEGATE_NODE_ID", "var"), ("TIDEGATE_ACK", "2")];
        let vars = vars.map(|(k, v)| (k.to_owned(), v.to_owned()));
        let vars = Low::from_variables(vars.into_iter()).expect("known variables");
        let mut flags = Low::default();
        let key = Key::find("node.id").expect("known");
        flags.set(key, vec!["flag".into()], Origin::Flag("node-id".into()));
        let low = file.overridden_by(vars).overridden_by(flags);
        let text = |path| low.get(path).map(|typed| typed.texts[0].as_str());
        assert_eq!(text("node.id"), Some("flag"));
        assert_eq!(text("cluster.ack"), Some("2"));
        assert_eq!(text("cluster.name"), Some("c"));
    }

    #[test]
    fn unknown_variables_are_refused_but_those_of_kubernetes_and_of_commands_are_not() {
        let vars = [
            "TIDEGATE_PORT",
            "TIDEGATE_SERVICE_HOST",
            "TIDEGATE_SHOP_PRIMARY_SERVICE_PORT_CLIENT",
            "TIDEGATE_SHOP_PORT_8080_TCP_ADDR",
            "TIDEGATE_CERT_FILE",
            "TIDEGATE_NODE_IDD",
        ];
        let vars = vars.map(|name| (name.to_owned(), "x".to_owned()));
        let Problems(unknown) = Low::from_variables(vars.into_iter()).expect_err("one is unknown");
        let why = "unknown variable; the nearest known one is TIDEGATE_NODE_ID";
        assert_eq!(unknown, [Problem::new("TIDEGATE_NODE_IDD", why)]);
    }
}
