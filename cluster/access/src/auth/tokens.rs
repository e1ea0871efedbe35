//! The file that lists tokens.
//!
//! ```text
//! # name role sha256 [last day] [db=shop,blog_*] [fresh=500ms]
//! app write 5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8 2027-03-19
//! ```
//!
//! A file and no table: it works before the first start and on a witness, and no backup that is restored brings a
//! revoked token back. A token cannot be found from its hash, but the hash is enough for a MySQL login without TLS.

use std::collections::HashSet;
use std::fmt;
use std::str::FromStr;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use clap::ValueEnum;
use tidegate_engine::Freshness;
use time::{Date, Month, OffsetDateTime};

use super::{Role, Scope};
use crate::reload::FILE_BYTES_MAX;

/// Begins every token, so that one that lies around is recognised.
const PREFIX: &str = "tgt_";
const SECRET_BYTES: usize = 32;
const NAME_MAX: usize = 64;

/// Of a token.
pub type Hash = [u8; 32];

/// A line of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Who has it, for people and for the log.
    pub name: String,
    /// The client's rights.
    pub role: Role,
    /// Of the token.
    pub hash: Hash,
    /// The last day, in UTC, on which it is good.
    pub until: Option<Date>,
}

/// A token that nobody has seen yet.
pub fn fresh() -> Result<String, String> {
    Ok(format!("{PREFIX}{}", secret()?))
}

pub(super) fn secret() -> Result<String, String> {
    let mut secret = [0; SECRET_BYTES];
    getrandom::fill(&mut secret).map_err(|error| error.to_string())?;
    Ok(URL_SAFE_NO_PAD.encode(secret))
}

/// What the file holds of a token.
pub fn hash(token: &str) -> Hash {
    let digest = digest(&SHA256, token.as_bytes());
    digest.as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// The entries of a file that are valid for `default`. An error names the line.
pub fn parse(text: &str) -> Result<Vec<Entry>, String> {
    let all = parse_scoped(text)?.into_iter();
    Ok(all
        .filter(|(_, scope)| scope.allows(super::scope::DEFAULT))
        .map(|(entry, _)| entry)
        .collect())
}

/// All entries of a file, each with its databases.
pub fn parse_scoped(text: &str) -> Result<Vec<(Entry, Scope)>, String> {
    let (mut entries, mut names, mut hashes) = (Vec::new(), HashSet::new(), HashSet::new());
    for (index, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let wrong = |why: String| format!("line {}: {why}", index + 1);
        let (entry, scope) = parse_line(line).map_err(wrong)?;
        if !names.insert(entry.name.clone()) {
            return Err(wrong(format!("`{}` has a token already", entry.name)));
        }
        if !hashes.insert(entry.hash) {
            return Err(wrong(format!(
                "`{}` has the same token as another entry",
                entry.name
            )));
        }
        entries.push((entry, scope));
    }
    Ok(entries)
}

/// Fails if a node would refuse a file of this text for its size.
pub fn check_size(text: &str) -> Result<(), String> {
    match text.len() as u64 {
        ..=FILE_BYTES_MAX => Ok(()),
        size => Err(format!(
            "nodes refuse a file of {size} bytes, because their limit is {FILE_BYTES_MAX}: remove comments and unused \
             tokens, or use JWTs"
        )),
    }
}

fn parse_line(line: &str) -> Result<(Entry, Scope), String> {
    let (lists, words): (Vec<_>, Vec<_>) = line
        .split_whitespace()
        .partition(|word| word.starts_with("db="));
    let (levels, words): (Vec<_>, Vec<_>) = words
        .into_iter()
        .partition(|word| word.starts_with("fresh="));
    let level = match *levels {
        [] => Freshness::Auto,
        [level] => level["fresh=".len()..].parse()?,
        _ => return Err("has `fresh=` twice".to_owned()),
    };
    let entry: Entry = words.join(" ").parse()?;
    let scope = match *lists {
        [] => Scope::implied_by(entry.role),
        [list] => limit(entry.role, &list["db=".len()..])?,
        _ => return Err("has `db=` twice: separate the names with commas".to_owned()),
    };
    Ok((entry, scope.with_freshness(level)))
}

/// The scope of a token of this role that is limited to a list such as `shop,blog_*`.
pub fn limit(role: Role, list: &str) -> Result<Scope, String> {
    match role {
        Role::Admin => {
            Err("the role `admin` has every database: use `schema` for a limited token".to_owned())
        }
        _ => list.parse(),
    }
}

/// Why nobody can be called so.
pub fn objection(name: &str) -> Option<String> {
    let allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.' | b'@');
    let is_good = (1..=NAME_MAX).contains(&name.len()) && name.bytes().all(allowed);
    (!is_good).then(|| {
        format!(
            "`{name}` is not a valid name: use 1 to {NAME_MAX} letters, digits, `-`, `_`, `.` or `@`"
        )
    })
}

impl Entry {
    /// When it ends, in seconds since 1970.
    pub fn ends(&self) -> Option<i64> {
        let next = self.until?.next_day()?;
        Some(next.midnight().assume_utc().unix_timestamp())
    }
}

/// The day so many days from now.
pub fn days_from_now(days: u32) -> Date {
    let now = OffsetDateTime::now_utc().date();
    now.checked_add(time::Duration::days(i64::from(days)))
        .unwrap_or(Date::MAX)
}

impl FromStr for Entry {
    type Err = String;

    fn from_str(line: &str) -> Result<Self, String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (name, role, hash, until) = match *words {
            [name, role, hash] => (name, role, hash, None),
            [name, role, hash, until] => (name, role, hash, Some(until)),
            _ => return Err("must have the form `NAME ROLE SHA256 [YYYY-MM-DD]`".to_owned()),
        };
        if let Some(why) = objection(name) {
            return Err(why);
        }
        let role = Role::from_str(role, false)
            .map_err(|_| format!("`{role}` is not a role: use read, write, schema or admin"))?;
        let hash = from_hex(hash)
            .ok_or("the third field must be the SHA-256 of the token, 64 hexadecimal digits")?;
        let until = until.map(date).transpose()?;
        Ok(Self {
            name: name.to_owned(),
            role,
            hash,
            until,
        })
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ", self.name, self.role.as_str())?;
        f.write_str(&hex::encode(self.hash))?;
        match self.until {
            Some(until) => write!(f, " {until}"),
            None => Ok(()),
        }
    }
}

fn from_hex(text: &str) -> Option<Hash> {
    hex::FromHex::from_hex(text).ok()
}

fn date(text: &str) -> Result<Date, String> {
    let read = || {
        let mut parts = text.splitn(3, '-');
        let mut next = || parts.next()?.parse::<u16>().ok();
        let (year, month, day) = (next()?, next()?, next()?);
        let month = Month::try_from(u8::try_from(month).ok()?).ok()?;
        Date::from_calendar_date(i32::from(year), month, u8::try_from(day).ok()?).ok()
    };
    read().ok_or_else(|| format!("`{text}` is not a date such as 2027-03-19"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_read_as_it_was_written() {
        let token = fresh().expect("random bytes");
        assert!(token.starts_with(PREFIX) && token.len() == 47, "{token}");
        for role in Role::value_variants() {
            for until in [None, Some(days_from_now(90))] {
                let entry = Entry {
                    name: "app-1".into(),
                    role: *role,
                    hash: hash(&token),
                    until,
                };
                let file = format!("# people\n\n  {entry}  \r\n");
                assert_eq!(parse(&file), Ok(vec![entry]));
            }
        }
    }

    #[test]
    fn a_wrong_line_is_named_and_nothing_of_the_file_is_taken() {
        let good = |name: &str, token: &str| format!("{name} read {}", "0".repeat(63) + token);
        for (text, part) in [
            (
                format!("{}\napp", good("a", "1")),
                "line 2: must have the form",
            ),
            (
                good("a", "1").replace("read", "root"),
                "`root` is not a role",
            ),
            (good("a", "g"), "hexadecimal"),
            (good("a", "1") + " 2027-02-30", "is not a date"),
            (good("ä", "1"), "is not a valid name"),
            (format!("{}\n{}", good("a", "1"), good("a", "2")), "already"),
            (
                format!("{}\n{}", good("a", "1"), good("b", "1")),
                "same token",
            ),
        ] {
            let why = parse(&text).expect_err(&text);
            assert!(why.contains(part), "{text}: {why}");
        }
    }
}
