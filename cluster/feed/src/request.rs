//! The parameters of `GET /v1/changes`.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::Query;
use axum::http::{HeaderMap, HeaderValue, Uri};
use tidegate_engine::ErrorCode;
use tidegate_engine::ddl::fold;
use tidegate_front::error::WireError;

use crate::filter::{Filter, Form, Tables, is_public};
use crate::position::{Position, START};

/// Most names in `tables`.
const TABLES_MAX: usize = 1_000;
const PARAMETERS: [&str; 7] = [
    "tables",
    "rows",
    "since",
    "seen",
    "keys",
    "generated",
    "decimals",
];

/// A checked request.
pub(crate) struct Request {
    pub(crate) filter: Filter,
    pub(crate) since: Since,
}

/// Where a stream begins.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Since {
    /// With the next change.
    Now,
    /// With the current rows.
    Start,
    /// After `at`. The consumer may hold events up to `seen`.
    Position { at: Position, seen: Position },
}

impl Request {
    pub(crate) fn parse(uri: &Uri, headers: &HeaderMap) -> Result<Self, WireError> {
        let given = parameters(uri)?;
        let get = |name: &str| given.get(name).map(String::as_str);
        let tables = Tables {
            all: get("tables").is_none(),
            named: get("tables").map(names).transpose()?.unwrap_or_default(),
        };
        let flag = |name: &str| match get(name) {
            Some("true") => Ok(true),
            Some("false") | None => Ok(false),
            Some(_) => Err(malformed(format!("`{name}` must be true or false"))),
        };
        let form = Form {
            rows: flag("rows")?,
            keys: flag("keys")?,
            generated: flag("generated")?,
            decimals: flag("decimals")?,
        };
        if form.generated && !form.rows {
            return Err(malformed("`generated` requires `rows`"));
        }
        if form.decimals && !form.rows && !form.keys {
            return Err(malformed("`decimals` requires `rows` or `keys`"));
        }
        // An EventSource reconnects to its first URL, so the header is the newer of the two.
        let since = match last_event_id(headers) {
            Some(id) => since(Some(id.to_str().unwrap_or_default()), None)?,
            None => since(get("since"), get("seen"))?,
        };
        let filter = Filter::new(form, tables);
        Ok(Self { filter, since })
    }
}

/// Where an EventSource resumes.
pub(crate) fn last_event_id(headers: &HeaderMap) -> Option<&HeaderValue> {
    headers.get("last-event-id").filter(|id| !id.is_empty())
}

fn parameters(uri: &Uri) -> Result<BTreeMap<String, String>, WireError> {
    let pairs = Query::<Vec<(String, String)>>::try_from_uri(uri);
    let Query(pairs) = pairs.map_err(|error| malformed(error.body_text()))?;
    let mut given = BTreeMap::new();
    for (name, value) in pairs {
        if !PARAMETERS.contains(&name.as_str()) {
            let known = PARAMETERS.join(", ");
            return Err(malformed(format!(
                "unknown parameter `{name:.100}`; the parameters are {known}"
            )));
        }
        if given.insert(name.clone(), value).is_some() {
            return Err(malformed(format!(
                "`{name}` is given twice; separate the names of tables with commas"
            )));
        }
    }
    Ok(given)
}

fn since(since: Option<&str>, seen: Option<&str>) -> Result<Since, WireError> {
    let parse = |text| {
        Position::parse(text).ok_or_else(|| {
            malformed(format!(
                "`{text:.100}` is not a position of the change feed: pass that of a `position` event, or \
                 `{START}` to begin with the current rows"
            ))
        })
    };
    let seen = seen.map(parse).transpose()?;
    match since {
        None if seen.is_some() => Err(malformed("`seen` requires `since`")),
        None => Ok(Since::Now),
        Some(START) => Ok(Since::Start),
        Some(text) => parse(text).map(|at| Since::Position {
            at,
            seen: seen.unwrap_or(at),
        }),
    }
}

/// `a,"b,c"`: names are separated by commas, and may be quoted as in SQL.
fn names(list: &str) -> Result<BTreeSet<String>, WireError> {
    let mut is_quoted = false;
    let is_separator = |c: char| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    };
    let mut names = BTreeSet::new();
    for written in list.split(is_separator).map(str::trim) {
        let quoted = written.strip_prefix('"').and_then(|w| w.strip_suffix('"'));
        let name = match quoted {
            Some(inner) => fold(&inner.replace("\"\"", "\"")),
            None if written.is_empty() || written.contains('"') => {
                return Err(malformed(
                    "`tables` must be names separated by commas; put a name that contains a comma or a \
                     quote in double quotes, as in SQL. Omit `tables` to get all tables",
                ));
            }
            None => fold(written),
        };
        if !is_public(&name) {
            return Err(malformed(format!(
                "`{name:.100}` is an internal table, which the change feed does not carry"
            )));
        }
        names.insert(name);
    }
    match names.len() <= TABLES_MAX {
        true => Ok(names),
        false => Err(malformed(format!(
            "`tables` may have {TABLES_MAX} names; omit it to get all tables"
        ))),
    }
}

pub(crate) fn malformed(message: impl Into<String>) -> WireError {
    WireError::new(ErrorCode::Malformed, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_folded_and_may_be_quoted() {
        let found = names(r#"Users, "a,""b""",order items"#).unwrap();
        assert_eq!(Vec::from_iter(found), [r#"a,"b""#, "order items", "users"]);
        for wrong in ["", "a,", "\"a", "a\"b", "TURSO_CDC", "sqlite_sequence"] {
            assert!(names(wrong).is_err(), "{wrong}");
        }
    }
}
