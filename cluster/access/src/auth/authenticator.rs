//! Maps a credential to a name and a role.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use lru::LruCache;
use parking_lot::Mutex;
use serde_json::{Value, json};
use time::OffsetDateTime;

use super::jwt::{Claims, Keys, issued_at};
use super::keyrings::Keyrings;
use super::scope::DEFAULT;
use super::tenants::{Key, database_of_token, database_of_user};
use super::tokens::{self, Hash};
use super::{Role, Scope};
use crate::enforcement::Enforcement;
use crate::expiry;
use crate::reload::{Reloadable, Renew, read_text};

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
    /// It is a JWT with a good signature, and with a claim that this node cannot honour. Its holder is told which.
    Unmet(&'static str),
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
    known: Reloadable<String, Known>,
    /// The keys are reloaded separately, so that a fault in their file delays no revocation.
    signers: Reloadable<String, Signers>,
    keyrings: Keyrings,
    accepted: AtomicU64,
    missing: AtomicU64,
    refused: AtomicU64,
    forbidden: AtomicU64,
}

/// The tokens of the tokens file. No request scans them, because there may be 100,000.
#[derive(Default)]
struct Known {
    own: HashMap<Hash, Holder>,
    named: HashMap<Arc<str>, Hash>,
    /// The times at which tokens expire, in ascending order.
    ends: Vec<i64>,
}

/// The keys that sign JWTs.
struct Signers {
    keys: Keys,
    /// Signed tokens that were found good, each with its `iat`.
    remembered: Mutex<LruCache<Hash, (Holder, Option<i64>)>>,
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

    /// Returns whether the client has a token that the catalog keeps.
    pub fn is_tenant(&self) -> bool {
        self.name.as_deref().and_then(database_of_user).is_some()
    }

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
    fn parse(text: &str) -> Result<Self, String> {
        let mut known = Self::default();
        for (entry, scope) in tokens::parse_scoped(text)? {
            let (ends, name) = (entry.ends(), Arc::<str>::from(entry.name));
            known.named.insert(name.clone(), entry.hash);
            known.ends.extend(ends);
            let who = Who {
                name: Some(name),
                role: entry.role,
            };
            known.own.insert(entry.hash, Holder { who, scope, ends });
        }
        known.ends.sort_unstable();
        Ok(known)
    }
}

impl Default for Signers {
    fn default() -> Self {
        Self {
            keys: Keys::default(),
            remembered: Mutex::new(LruCache::unbounded()),
        }
    }
}

impl Signers {
    fn parse(text: &str) -> Result<Self, String> {
        Ok(Self {
            keys: Keys::parse(text)?,
            ..Self::default()
        })
    }

    fn find(
        &self,
        credential: &str,
        hash: Hash,
        audience: Option<&str>,
    ) -> Result<(Who, Scope, Option<i64>), Unknown> {
        let now = now();
        let mut remembered = self.remembered.lock();
        if let Some((signed, issued)) = remembered.get(&hash) {
            return Ok((signed.if_good()?, signed.scope.clone(), *issued));
        }
        drop(remembered);
        let (Claims { name, role, ends }, scope) = self.keys.check(credential, audience, now)?;
        let who = Who {
            name: Some(name.into()),
            role,
        };
        remembered = self.remembered.lock();
        if remembered.len() >= REMEMBERED_MAX {
            remembered.pop_lru();
        }
        let holder = Holder {
            who: who.clone(),
            scope: scope.clone(),
            ends,
        };
        let issued = issued_at(credential);
        remembered.put(hash, (holder, issued));
        Ok((who, scope, issued))
    }
}

impl Authenticator {
    /// Reads the files.
    pub fn open(mode: Enforcement, sources: Sources) -> Result<Self, String> {
        let known = load(sources.tokens.as_deref(), Known::parse)?;
        let signers = load(sources.keys.as_deref(), Signers::parse)?;
        if mode == Enforcement::Require && known.get().own.is_empty() && sources.keys.is_none() {
            tracing::warn!("no tokens exist yet: create one with `tidegate token create`");
        }
        Ok(Self {
            mode,
            sources,
            known,
            signers,
            keyrings: Keyrings::new(),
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
        let found = match credential.len() <= CREDENTIAL_BYTES_MAX {
            true => self.find(credential).and_then(accept),
            false => Err(Unknown::Wrong),
        };
        self.count(&found);
        found
    }

    fn find(&self, credential: &str) -> Result<(Who, Scope), Unknown> {
        let hash = tokens::hash(credential);
        if let Some(own) = self.known.get().own.get(&hash) {
            return own.scoped();
        }
        if let Some(database) = database_of_token(credential) {
            let (who, scope, _) = self.keyrings.find(database, |key| key.hash == hash)?;
            return Ok((who, scope));
        }
        let (who, scope, issued) = self.find_signed(credential, hash)?;
        let scope = scope.retaining(|name| self.keyrings.admits_jwt(name, issued) == Some(true));
        Ok((who, scope.ok_or(Unknown::Wrong)?))
    }

    fn find_signed(
        &self,
        credential: &str,
        hash: Hash,
    ) -> Result<(Who, Scope, Option<i64>), Unknown> {
        self.signers
            .get()
            .find(credential, hash, self.sources.audience.as_deref())
    }

    /// Returns what this node has heard of tenants' tokens.
    pub fn keyrings(&self) -> &Keyrings {
        &self.keyrings
    }

    /// Returns the databases whose keyrings a JWT waits for, and whether it is useless without them.
    fn awaited_by_jwt(&self, credential: &str, selected: Option<&str>) -> (Vec<String>, bool) {
        if credential.len() <= CREDENTIAL_BYTES_MAX
            && credential.contains('.')
            && let Ok((_, scope, _)) = self.find_signed(credential, tokens::hash(credential))
        {
            let selected = selected.filter(|it| *it != DEFAULT);
            let names = scope.names().filter(|name| {
                selected.is_none_or(|it| it == *name) && self.keyrings.jwt_waits(name)
            });
            let names = names.map(str::to_owned).collect();
            return (names, selected.is_some() || scope.names().count() == 1);
        }
        (Vec::new(), false)
    }

    /// Waits for the keyrings that judge a credential. Returns false if a needed one does not come.
    pub async fn prepare(&self, credential: &str, selected: Option<&str>) -> bool {
        if let Some(database) = database_of_token(credential) {
            return self
                .keyrings
                .prepare(database, Some(tokens::hash(credential)))
                .await;
        }
        let (names, is_needed) = self.awaited_by_jwt(credential, selected);
        for name in names {
            if !self.keyrings.prepare_jwt(&name, is_needed).await {
                return false;
            }
        }
        true
    }

    /// Returns whether [`Self::prepare`] has nothing to wait for.
    pub fn is_prepared(&self, credential: &str, selected: Option<&str>) -> bool {
        match database_of_token(credential) {
            Some(database) => self.keyrings.has_token(database, tokens::hash(credential)),
            None => self.awaited_by_jwt(credential, selected).0.is_empty(),
        }
    }

    /// Returns whether a refusal may be due only to a missing keyring.
    pub fn is_in_doubt(&self, credential: &str, selected: Option<&str>) -> bool {
        if let Some(database) = database_of_token(credential) {
            return !self.keyrings.is_believed(database);
        }
        let (names, _) = self.awaited_by_jwt(credential, selected);
        names
            .iter()
            .any(|name| self.keyrings.admits_jwt(name, None).is_none())
    }

    /// Identifies the holder of a tenant's token, in a protocol that does not send the token itself.
    pub fn identify_tenant(
        &self,
        database: &str,
        is_proven: impl Fn(&Key) -> bool,
    ) -> Result<(Who, Scope, Hash), Unknown> {
        let found = self.keyrings.find(database, is_proven);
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
        let found = known.named.get(name).map(|hash| (hash, &known.own[hash]));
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
        let valid = &known.ends[known.ends.partition_point(|ends| *ends <= now)..];
        let soon = &valid[..valid.partition_point(|ends| expiry::is_near(*ends, now))];
        let first = expiry::utc(*soon.first()?);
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
            problem: self.known.problem().or_else(|| self.signers.problem()),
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
        reload(&self.known, self.sources.tokens.as_deref(), Known::parse);
        reload(&self.signers, self.sources.keys.as_deref(), Signers::parse);
    }
}

type Parser<T> = fn(&str) -> Result<T, String>;

fn load<T: Default>(
    path: Option<&Path>,
    parse: Parser<T>,
) -> Result<Reloadable<String, T>, String> {
    let Some(path) = path else {
        return Ok(Reloadable::new(String::new(), T::default()));
    };
    let text = read_text(path)?;
    let made = parse(&text).map_err(|why| format!("{}: {why}", path.display()))?;
    Ok(Reloadable::new(text, made))
}

fn reload<T>(loaded: &Reloadable<String, T>, path: Option<&Path>, parse: Parser<T>) {
    if let Some(path) = path {
        let make = |text: &String| parse(text).map_err(|why| format!("{}: {why}", path.display()));
        loaded.renew("tokens", || read_text(path), make);
    }
}
