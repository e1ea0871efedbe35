//! Maps a credential to a name and a role.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use serde_json::{Value, json};
use time::OffsetDateTime;

use super::jwt::{Claims, Keys};
use super::scope::DEFAULT;
use super::tokens::{self, Hash};
use super::{Role, Scope};
use crate::enforcement::Enforcement;
use crate::expiry;
use crate::reload::{Reloadable, Renew, read};

/// Signatures that are not checked again; then all are forgotten.
const REMEMBERED_MAX: usize = 10_000;
/// No credential is longer.
const CREDENTIAL_BYTES_MAX: usize = 8 << 10;

/// Where it is written who is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sources {
    /// This cluster's own tokens.
    pub tokens: Option<PathBuf>,
    /// Whose signatures are good.
    pub keys: Option<PathBuf>,
    /// For whom signed tokens must have been made.
    pub audience: Option<String>,
}

/// The client that sends requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Who {
    /// `None` for a client that did not have to say.
    pub name: Option<Arc<str>>,
    /// What it may do.
    pub role: Role,
}

/// Why a client is not known. A client that sent a credential is not told what is wrong with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unknown {
    /// It sent none.
    Missing,
    /// It is wrong, or was revoked.
    Wrong,
    /// It was this one's, and has ended.
    Ended(Arc<str>),
}

/// What came of credentials, and whether their files are well.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthStatus {
    /// `prefer` or `require`.
    pub mode: &'static str,
    /// Why newer files are not in use.
    pub problem: Option<String>,
    /// Requests by what came of their credentials.
    pub requests: [(&'static str, u64); 4],
}

/// The one place where credentials are looked at. One for the life of the process.
pub struct Authenticator {
    /// Whether those without a credential are served.
    mode: Enforcement,
    sources: Sources,
    known: Reloadable<Contents, Known>,
    accepted: AtomicU64,
    missing: AtomicU64,
    refused: AtomicU64,
    forbidden: AtomicU64,
}

#[derive(PartialEq, Eq)]
struct Contents {
    tokens: Option<String>,
    keys: Option<String>,
}

struct Known {
    own: HashMap<Hash, Holder>,
    keys: Keys,
    /// Signed tokens that were found good.
    remembered: Mutex<HashMap<Hash, Holder>>,
}

struct Holder {
    who: Who,
    scope: Scope,
    ends: Option<i64>,
}

impl Who {
    /// Nobody was asked.
    pub const ANYBODY: Self = Self {
        name: None,
        role: Role::Admin,
    };

    /// A user who can read the data directory.
    pub fn local() -> Self {
        Self {
            name: Some("local".into()),
            role: Role::Admin,
        }
    }
}

impl AuthStatus {
    /// As `/status` shows it.
    pub fn json(&self) -> Value {
        let requests = self.requests.iter();
        let requests: Value = requests
            .map(|(word, count)| ((*word).to_owned(), Value::from(*count)))
            .collect();
        json!({"mode": self.mode, "problem": self.problem, "requests": requests})
    }
}

impl Sources {
    fn read(&self) -> Result<Contents, String> {
        Ok(Contents {
            tokens: self.tokens.as_deref().map(text).transpose()?,
            keys: self.keys.as_deref().map(text).transpose()?,
        })
    }

    fn known(&self, contents: &Contents) -> Result<Known, String> {
        let at = |path: &Option<PathBuf>, why: String| match path {
            Some(path) => format!("{}: {why}", path.display()),
            None => why,
        };
        let entries = tokens::parse_scoped(contents.tokens.as_deref().unwrap_or_default())
            .map_err(|why| at(&self.tokens, why))?;
        let own = entries.into_iter().map(|(entry, scope)| {
            let ends = entry.ends();
            let who = Who {
                name: Some(entry.name.into()),
                role: entry.role,
            };
            (entry.hash, Holder { who, scope, ends })
        });
        let keys = contents.keys.as_deref().map(Keys::parse).transpose();
        Ok(Known {
            own: own.collect(),
            keys: keys.map_err(|why| at(&self.keys, why))?.unwrap_or_default(),
            remembered: Mutex::default(),
        })
    }
}

impl Holder {
    fn if_good(&self) -> Result<Who, Unknown> {
        match self.ends {
            Some(ends) if ends <= now() => {
                Err(Unknown::Ended(self.who.name.clone().unwrap_or_default()))
            }
            _ => Ok(self.who.clone()),
        }
    }

    fn scoped(&self) -> Result<(Who, Scope), Unknown> {
        Ok((self.if_good()?, self.scope.clone()))
    }
}

fn now() -> i64 {
    OffsetDateTime::now_utc().unix_timestamp()
}

impl Known {
    fn find(&self, credential: &str, audience: Option<&str>) -> Result<(Who, Scope), Unknown> {
        let hash = tokens::hash(credential);
        if let Some(own) = self.own.get(&hash) {
            return own.scoped();
        }
        let now = now();
        let mut remembered = self
            .remembered
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some(signed) = remembered.get(&hash) {
            return signed.scoped();
        }
        drop(remembered);
        let claims = self.keys.check_scoped(credential, audience, now);
        let (Claims { name, role, ends }, scope) = claims.ok_or(Unknown::Wrong)?;
        let who = Who {
            name: Some(name.into()),
            role,
        };
        remembered = self
            .remembered
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if remembered.len() >= REMEMBERED_MAX {
            remembered.clear();
        }
        remembered.insert(
            hash,
            Holder {
                who: who.clone(),
                scope: scope.clone(),
                ends,
            },
        );
        Ok((who, scope))
    }
}

impl Authenticator {
    /// Reads the files.
    pub fn open(mode: Enforcement, sources: Sources) -> Result<Self, String> {
        let contents = sources.read()?;
        let known = sources.known(&contents)?;
        if mode == Enforcement::Require && known.own.is_empty() && contents.keys.is_none() {
            tracing::warn!("no tokens exist yet: create one with `tidegate token create`");
        }
        Ok(Self {
            mode,
            sources,
            known: Reloadable::new(contents, known),
            accepted: AtomicU64::default(),
            missing: AtomicU64::default(),
            refused: AtomicU64::default(),
            forbidden: AtomicU64::default(),
        })
    }

    /// Who sends this credential to `default`. One for other databases only is wrong.
    pub fn identify(&self, credential: Option<&str>) -> Result<Who, Unknown> {
        Ok(self.identify_in_default(credential)?.0)
    }

    /// The same, with its scope in a cluster that has no other database.
    pub fn identify_in_default(&self, credential: Option<&str>) -> Result<(Who, Scope), Unknown> {
        self.identify_with(credential, |(who, scope)| {
            let role = scope.role_in(DEFAULT, who.role).ok_or(Unknown::Wrong)?;
            Ok((
                Who { role, ..who },
                Scope::implied_by(role).with_freshness(scope.freshness()),
            ))
        })
    }

    /// Who sends this credential, with the highest role that it has in a database. See [`Scope::role_in`].
    pub fn identify_scoped(&self, credential: Option<&str>) -> Result<(Who, Scope), Unknown> {
        self.identify_with(credential, Ok)
    }

    /// The databases of the own token with this hash; none once it is revoked.
    pub fn scope_of_hash(&self, hash: &Hash) -> Scope {
        let known = self.known.get();
        known
            .own
            .get(hash)
            .map_or_else(|| Scope::of_names([]), |own| own.scope.clone())
    }

    fn identify_with<T>(
        &self,
        credential: Option<&str>,
        accept: impl FnOnce((Who, Scope)) -> Result<T, Unknown>,
    ) -> Result<T, Unknown> {
        let Some(credential) = credential else {
            self.missing.fetch_add(1, Ordering::Relaxed);
            return match self.mode {
                Enforcement::Prefer => accept((Who::ANYBODY, Scope::ALL)),
                Enforcement::Require => Err(Unknown::Missing),
            };
        };
        let audience = self.sources.audience.as_deref();
        let found = match credential.len() <= CREDENTIAL_BYTES_MAX {
            true => self.known.get().find(credential, audience).and_then(accept),
            false => Err(Unknown::Wrong),
        };
        self.count(&found);
        found
    }

    /// Whose own token has this name, if `proves` finds it proven: it is given the token's hash. For protocols in
    /// which the token itself is not sent.
    pub fn identify_by(
        &self,
        name: &str,
        proves: impl Fn(&Hash) -> bool,
    ) -> Result<(Who, Hash), Unknown> {
        let known = self.known.get();
        let mut own = known.own.iter();
        let found = own.find(|(_, own)| own.who.name.as_deref() == Some(name));
        let found = match found {
            Some((hash, own)) if proves(hash) => own.if_good().map(|who| (who, *hash)),
            _ => Err(Unknown::Wrong),
        };
        self.count(&found);
        found
    }

    /// Who has the own token with this hash, as long as it has it.
    pub fn identify_hash(&self, hash: &Hash) -> Result<Who, Unknown> {
        let known = self.known.get();
        let own = known.own.get(hash);
        let found = own.map_or(Err(Unknown::Wrong), Holder::if_good);
        self.count(&found);
        found
    }

    fn count<T>(&self, found: &Result<T, Unknown>) {
        let counter = match found {
            Ok(_) => &self.accepted,
            Err(_) => &self.refused,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// A client asked for more than it may.
    pub fn note_forbidden(&self) {
        self.forbidden.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts the tokens that are still valid but expire soon. It names none, because `/readyz` needs no token.
    pub fn expiry_warning(&self) -> Option<String> {
        let (known, now) = (self.known.get(), now());
        let ends = known.own.values().filter_map(|own| own.ends);
        let soon: Vec<i64> = ends
            .filter(|ends| now < *ends && expiry::is_near(*ends, now))
            .collect();
        let first = expiry::utc(*soon.iter().min()?);
        let which = match soon.len() {
            1 => format!("a token expires at {first}"),
            count => format!("{count} tokens expire soon, the first at {first}"),
        };
        Some(format!("{which}: see `tidegate token list`"))
    }

    /// What is to be told of it.
    pub fn status(&self) -> AuthStatus {
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        AuthStatus {
            mode: self.mode.as_str(),
            problem: self.known.problem(),
            requests: [
                ("accepted", count(&self.accepted)),
                ("missing", count(&self.missing)),
                ("refused", count(&self.refused)),
                ("forbidden", count(&self.forbidden)),
            ],
        }
    }
}

impl Renew for Authenticator {
    fn renew(&self) {
        let read = || self.sources.read();
        let make = |contents: &Contents| self.sources.known(contents);
        self.known.renew("tokens", read, make);
    }
}

fn text(path: &Path) -> Result<String, String> {
    String::from_utf8(read(path)?).map_err(|_| format!("{} is not UTF-8 text", path.display()))
}
