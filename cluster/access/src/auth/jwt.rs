//! Tokens that another issuer signs: JSON Web Tokens as libSQL's server takes them.
//!
//! EdDSA only. Without a claim about rights a token may change the schema too, as there: its clients run
//! migrations. `id` and `p` name databases; without them a token has only `default`.

use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use base64::Engine as _;
use base64::engine::general_purpose::{URL_SAFE, URL_SAFE_NO_PAD};
use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::pki_types::pem::PemObject;
use serde::Deserialize;

use super::scope::DEFAULT;
use super::{Role, Scope};
use crate::log_throttle::LogThrottle;

/// Before the 32 bytes of an Ed25519 key in the form that PEM files hold.
const SPKI_HEAD: [u8; 12] = [
    0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00,
];
/// Clocks may differ by this much.
const GRACE_SECONDS: i64 = 60;

/// Whose signatures are good.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Keys(Vec<[u8; 32]>);

/// What a good token says.
#[derive(Debug, PartialEq, Eq)]
pub struct Claims {
    /// Whose it is, for the log.
    pub name: String,
    /// What it may do.
    pub role: Role,
    /// When it ends, in seconds since 1970.
    pub ends: Option<i64>,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    /// Extensions that must be understood.
    crit: Option<serde_json::Value>,
}

#[derive(Deserialize)]
struct Payload {
    sub: Option<String>,
    exp: Option<f64>,
    nbf: Option<f64>,
    aud: Option<Audience>,
    a: Option<String>,
    id: Option<String>,
    p: Option<Databases>,
    tidegate_freshness: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audience {
    One(String),
    Several(Vec<String>),
}

/// What may be done with which databases.
#[derive(Deserialize)]
struct Databases {
    ro: Option<Names>,
    rw: Option<Names>,
    /// The same with the right to ATTACH, which has no meaning here.
    roa: Option<Names>,
    rwa: Option<Names>,
}

#[derive(Deserialize)]
struct Names {
    ns: Option<Vec<String>>,
}

impl Audience {
    /// RFC 7519, 4.1.3, would refuse such a token. Released versions accept it, so it stays accepted.
    fn warn_unchecked(&self) {
        static TOLD: LogThrottle = LogThrottle::new();
        let named = match self {
            Self::One(one) => one.clone(),
            Self::Several(all) => all.join(", "),
        };
        if TOLD.is(None, &named) {
            tracing::warn!(
                aud = ?named,
                "accepted a JWT that may be meant for another service: set auth.jwt_audience to have `aud` checked"
            );
        }
    }
}

impl Keys {
    /// Reads a file: keys in PEM form, or one a line as libSQL's server has them, in URL-safe base64.
    pub fn parse(text: &str) -> Result<Self, String> {
        let keys: Result<Vec<_>, String> = match text.contains("-----BEGIN") {
            true => SubjectPublicKeyInfoDer::pem_slice_iter(text.as_bytes())
                .map(|key| key.map_err(|error| error.to_string()))
                .map(|key| of_spki(&key?))
                .collect(),
            false => text
                .lines()
                .map(str::trim)
                .filter(|line| !line.is_empty() && !line.starts_with('#'))
                .map(of_base64)
                .collect(),
        };
        match keys? {
            keys if keys.is_empty() => Err("contains no public key".to_owned()),
            keys => Ok(Self(keys)),
        }
    }

    /// What a token says, if one of these keys signed it and it is good at this moment.
    pub fn check(&self, token: &str, audience: Option<&str>, now: i64) -> Option<Claims> {
        let (claims, scope) = self.check_scoped(token, audience, now)?;
        let role = scope.role_in(DEFAULT, claims.role)?;
        Some(Claims { role, ..claims })
    }

    /// The same for any database. The role is the highest that it has in one.
    pub(super) fn check_scoped(
        &self,
        token: &str,
        audience: Option<&str>,
        now: i64,
    ) -> Option<(Claims, Scope)> {
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, payload) = signed.split_once('.')?;
        let header: Header = json(header)?;
        if !matches!(&*header.alg, "EdDSA" | "Ed25519") || header.crit.is_some() {
            return None;
        }
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        let is_signed = self.0.iter().any(|key| {
            let key = UnparsedPublicKey::new(&ED25519, key);
            key.verify(signed.as_bytes(), &signature).is_ok()
        });
        if !is_signed {
            return None;
        }
        let payload: Payload = json(payload)?;
        let ends = payload
            .exp
            .map(|exp| (exp as i64).saturating_add(GRACE_SECONDS));
        let begins = payload
            .nbf
            .map(|nbf| (nbf as i64).saturating_sub(GRACE_SECONDS));
        let is_good_now = ends.is_none_or(|ends| now < ends) && begins.is_none_or(|b| b <= now);
        let is_for_us = audience.is_none_or(|audience| match &payload.aud {
            None => false,
            Some(Audience::One(one)) => one == audience,
            Some(Audience::Several(all)) => all.iter().any(|one| one == audience),
        });
        if !is_good_now || !is_for_us {
            return None;
        }
        let (role, scope) = payload.rights()?;
        let scope = scope.with_freshness(
            payload
                .tidegate_freshness
                .as_deref()
                .unwrap_or("auto")
                .parse()
                .ok()?,
        );
        if let (None, Some(named)) = (audience, &payload.aud) {
            named.warn_unchecked();
        }
        let claims = Claims {
            role,
            name: match payload.sub {
                Some(subject) => format!("jwt:{subject}"),
                None => "jwt".to_owned(),
            },
            ends,
        };
        Some((claims, scope))
    }
}

impl Payload {
    /// `None` when it is for no database, or says what nobody knows.
    fn rights(&self) -> Option<(Role, Scope)> {
        if let Some(Databases { ro, rw, roa, rwa }) = &self.p {
            let mut grants = Vec::new();
            for (lists, role) in [([ro, roa], Role::Read), ([rw, rwa], Role::Schema)] {
                let names = lists
                    .into_iter()
                    .flatten()
                    .flat_map(|list| list.ns.iter().flatten());
                grants.extend(names.map(|name| (name.clone(), role)));
            }
            return Some((grants.last()?.1, Scope::of_names(grants)));
        }
        let role = match self.a.as_deref() {
            None | Some("rw") => Role::Schema,
            Some("ro") => Role::Read,
            Some(_) => return None,
        };
        let only = |name| Scope::of_names([(name, role)]);
        Some((role, self.id.clone().map_or(Scope::DEFAULT, only)))
    }
}

/// Returns the `iat` of a token whose signature has been checked.
pub(super) fn issued_at(token: &str) -> Option<i64> {
    let payload: serde_json::Value = json(token.split('.').nth(1)?)?;
    payload["iat"].as_f64().map(|iat| iat as i64)
}

fn json<T: serde::de::DeserializeOwned>(part: &str) -> Option<T> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).ok()?).ok()
}

fn of_spki(key: &SubjectPublicKeyInfoDer<'_>) -> Result<[u8; 32], String> {
    let key = key
        .strip_prefix(&SPKI_HEAD)
        .and_then(|key| key.try_into().ok());
    key.ok_or_else(|| "contains a key that is not an Ed25519 key".to_owned())
}

fn of_base64(line: &str) -> Result<[u8; 32], String> {
    let bytes = URL_SAFE_NO_PAD
        .decode(line)
        .or_else(|_| URL_SAFE.decode(line));
    let key = bytes.ok().and_then(|bytes| bytes.try_into().ok());
    key.ok_or_else(|| {
        "must contain Ed25519 public keys, in PEM format or as 32 bytes in URL-safe base64"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
    use serde_json::{Value, json};

    use super::*;

    const NOW: i64 = 1_800_000_000;

    struct Signer(Ed25519KeyPair);

    impl Signer {
        fn new(seed: u8) -> Self {
            Self(Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).expect("a seed"))
        }

        fn keys(&self) -> Keys {
            Keys(vec![
                self.0.public_key().as_ref().try_into().expect("32 bytes"),
            ])
        }

        fn sign(&self, header: &Value, payload: &Value) -> String {
            let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
            let signed = format!("{}.{}", part(header), part(payload));
            let signature = URL_SAFE_NO_PAD.encode(self.0.sign(signed.as_bytes()));
            format!("{signed}.{signature}")
        }
    }

    fn role(payload: Value) -> Option<Role> {
        let signer = Signer::new(1);
        let token = signer.sign(&json!({"alg": "EdDSA", "typ": "JWT"}), &payload);
        signer
            .keys()
            .check(&token, None, NOW)
            .map(|claims| claims.role)
    }

    #[test]
    fn rights_are_those_that_libsql_reads_from_the_same_token() {
        assert_eq!(role(json!({})), Some(Role::Schema));
        assert_eq!(role(json!({"a": "rw", "exp": NOW + 9})), Some(Role::Schema));
        assert_eq!(role(json!({"a": "ro"})), Some(Role::Read));
        assert_eq!(role(json!({"id": "default", "a": "ro"})), Some(Role::Read));
        assert_eq!(
            role(json!({"p": {"ro": {"ns": ["x", "default"]}}})),
            Some(Role::Read)
        );
        assert_eq!(
            role(json!({"p": {"rw": {"ns": ["default"]}}})),
            Some(Role::Schema)
        );
        for (claim, granted) in [("roa", Role::Read), ("rwa", Role::Schema)] {
            let payload = json!({"p": {claim: {"ns": ["default"]}}, "exp": i64::MAX});
            assert_eq!(role(payload), Some(granted));
        }
        for other in [
            json!({"a": "admin"}),
            json!({"id": "other"}),
            json!({"p": {"rw": {"ns": ["other"]}}}),
            json!({"p": {}, "a": "rw"}),
        ] {
            assert_eq!(role(other.clone()), None, "{other}");
        }
    }

    #[test]
    fn a_token_is_good_in_its_time_with_a_minute_of_grace() {
        assert!(role(json!({"exp": NOW - 59})).is_some());
        assert!(role(json!({"exp": NOW - 60})).is_none());
        assert!(role(json!({"nbf": NOW + 60})).is_some());
        assert!(role(json!({"nbf": NOW + 61})).is_none());
        assert!(role(json!({"exp": "soon"})).is_none());
    }

    #[test]
    fn what_another_key_signed_or_nobody_is_not_taken() {
        let (ours, theirs) = (Signer::new(1), Signer::new(2));
        let header = json!({"alg": "EdDSA"});
        let check = |token: &str| ours.keys().check(token, None, NOW).is_some();
        let good = ours.sign(&header, &json!({"a": "ro"}));
        assert!(check(&good));
        assert!(!check(&theirs.sign(&header, &json!({}))));
        assert!(!check(&ours.sign(&json!({"alg": "none"}), &json!({}))));
        assert!(!check(&ours.sign(&json!({"alg": "HS256"}), &json!({}))));
        let crit = json!({"alg": "EdDSA", "crit": ["b64"]});
        assert!(!check(&ours.sign(&crit, &json!({}))));
        let (head, rest) = good.split_once('.').expect("three parts");
        let (_, signature) = rest.split_once('.').expect("three parts");
        let more = URL_SAFE_NO_PAD.encode(json!({"a": "rw"}).to_string());
        assert!(!check(&format!("{head}.{more}.{signature}")));
        for garbage in ["", ".", "..", "a.b.c", &good[..good.len() - 1]] {
            assert!(!check(garbage), "{garbage}");
        }
    }

    #[test]
    fn an_audience_is_asked_for_when_there_is_one() {
        let signer = Signer::new(1);
        let check = |payload: Value| {
            let token = signer.sign(&json!({"alg": "EdDSA"}), &payload);
            signer.keys().check(&token, Some("shop"), NOW).is_some()
        };
        assert!(check(json!({"aud": "shop"})) && check(json!({"aud": ["x", "shop"]})));
        assert!(!check(json!({"aud": "x"})) && !check(json!({})));
    }

    #[test]
    fn keys_are_read_in_both_forms() {
        let signer = Signer::new(1);
        let raw = signer.0.public_key().as_ref();
        let base64 = URL_SAFE_NO_PAD.encode(raw);
        assert_eq!(
            Keys::parse(&format!("# ours\n{base64}\n")),
            Ok(signer.keys())
        );
        let der = base64::engine::general_purpose::STANDARD.encode([&SPKI_HEAD[..], raw].concat());
        let pem = format!("-----BEGIN PUBLIC KEY-----\n{der}\n-----END PUBLIC KEY-----\n");
        assert_eq!(Keys::parse(&pem), Ok(signer.keys()));
        for wrong in ["", "abc", &base64[1..], "-----BEGIN PUBLIC KEY-----\n"] {
            assert!(Keys::parse(wrong).is_err(), "{wrong}");
        }
    }
}
