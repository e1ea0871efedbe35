//! One key after the other: from what was typed, or its default, to a value.

use std::net::SocketAddr;
use std::time::Duration;

use tidegate_replica::ids::NodeId;
use tidegate_replica::resolver;

use crate::config::keys::{Key, Kind};
use crate::config::low::{Low, Origin, Typed};
use crate::config::{Problem, units};

/// Reads typed values and collects problems; a bad value reads as its default.
pub(super) struct Reader<'a> {
    pub(super) low: &'a Low,
    pub(super) problems: Vec<Problem>,
}

impl Reader<'_> {
    pub(super) fn text(&mut self, path: &'static str) -> String {
        let key = key(path);
        let text = self.typed(path).texts.pop().unwrap_or_default();
        if let Kind::Choice(words) = key.kind
            && !words.contains(&text.as_str())
        {
            self.problem(path, format!("`{text}` is not one of {}", words.join(", ")));
            return default(key);
        }
        text
    }

    pub(super) fn flag(&mut self, path: &'static str) -> bool {
        self.parse(path, |text| match text {
            "true" | "1" | "yes" | "on" => Ok(true),
            "false" | "0" | "no" | "off" => Ok(false),
            _ => Err(format!("`{text}` is not `true` or `false`")),
        })
    }

    /// A count or a size in bytes.
    pub(super) fn count(&mut self, path: &'static str) -> u64 {
        self.parse(path, units::bytes)
    }

    /// A limit: at least one.
    pub(super) fn size(&mut self, path: &'static str) -> usize {
        self.parse(path, |text| {
            let number = units::bytes(text)?;
            match usize::try_from(number) {
                Ok(size) if size > 0 => Ok(size),
                _ => Err("must be at least 1".to_owned()),
            }
        })
    }

    /// Returns a count, which may be zero, or `None` for `auto`.
    pub(super) fn count_or_auto(&mut self, path: &'static str) -> Option<u64> {
        self.parse(path, |text| match text {
            "auto" => Ok(None),
            text => units::bytes(text).map(Some),
        })
    }

    /// A positive number, or `None` for `auto`.
    pub(super) fn auto(&mut self, path: &'static str) -> Option<u64> {
        self.parse(path, |text| match text {
            "auto" => Ok(None),
            text => match units::bytes(text)? {
                0 => Err("must be at least 1, or `auto`".to_owned()),
                number => Ok(Some(number)),
            },
        })
    }

    pub(super) fn duration(&mut self, path: &'static str) -> Duration {
        self.parse(path, units::duration)
    }

    pub(super) fn address(&mut self, path: &'static str) -> SocketAddr {
        self.parse(path, |text| {
            resolver::look_up_blocking(text)
                .map_err(|e| format!("`{text}` is not an address to listen on: {e}"))
        })
    }

    pub(super) fn peers(&mut self) -> Vec<(String, String)> {
        let path = "cluster.peers";
        let mut peers = Vec::new();
        for text in self.typed(path).texts {
            match text.split_once('=') {
                Some((id, url)) if valid_id(id) && is_http_url(url) => {
                    peers.push((id.to_owned(), url.to_owned()));
                }
                _ => self.problem(
                    path,
                    format!("`{text}` does not have the form `n2=http://host:9070`"),
                ),
            }
        }
        peers
    }

    /// The address of the node to follow at first, if there is one.
    pub(super) fn primary(&mut self) -> Option<String> {
        let path = "cluster.primary";
        let url = self.text(path);
        if !url.is_empty() && !is_http_url(&url) {
            self.problem(path, "must be a URL such as http://host:9070");
        }
        Some(url).filter(|url| !url.is_empty())
    }

    fn parse<T>(&mut self, path: &'static str, parse: impl Fn(&str) -> Result<T, String>) -> T {
        let text = self.typed(path).texts.pop().unwrap_or_default();
        parse(&text).unwrap_or_else(|message| {
            self.problem(path, message);
            parse(&default(key(path))).expect("defaults parse")
        })
    }

    pub(super) fn typed(&self, path: &'static str) -> Typed {
        self.low.get(path).cloned().unwrap_or_else(|| Typed {
            texts: match key(path).kind {
                Kind::List => default_list(key(path)),
                _ => vec![default(key(path))],
            },
            origin: Origin::Default,
        })
    }

    pub(super) fn problem(&mut self, path: &'static str, message: impl Into<String>) {
        let place = match self.low.get(path) {
            Some(typed) => format!("{path} ({})", typed.origin),
            None => path.to_owned(),
        };
        self.problems.push(Problem::new(place, message));
    }
}

fn key(path: &str) -> &'static Key {
    Key::find(path).expect("the table holds every key that is read")
}

/// The default without the quotes it has in TOML.
fn default(key: &Key) -> String {
    key.default.trim_matches('"').to_owned()
}

/// `["a", "b"]` without its brackets and quotes.
fn default_list(key: &Key) -> Vec<String> {
    let inner = key.default.trim_matches(['[', ']']);
    inner
        .split(',')
        .map(|item| item.trim().trim_matches('"').to_owned())
        .filter(|item| !item.is_empty())
        .collect()
}

pub(super) fn valid_id(id: &str) -> bool {
    NodeId::new(id).is_ok()
}

pub(super) fn is_http_url(text: &str) -> bool {
    let scheme = text.split_once("://").filter(|(_, rest)| !rest.is_empty());
    scheme.is_some_and(|(scheme, _)| {
        ["http", "https"]
            .iter()
            .any(|known| scheme.eq_ignore_ascii_case(known))
    })
}

/// The host's name, or `node` where it has none.
pub(super) fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname")
        .map(|name| name.trim().to_ascii_lowercase())
        .ok()
        .filter(|name| valid_id(name))
        .unwrap_or_else(|| "node".to_owned())
}
