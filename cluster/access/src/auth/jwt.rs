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
use serde::de::IgnoredAny;

use super::{Role, Scope, Unknown};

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
    /// Turso limits a token to tables and actions with this.
    perm: Option<IgnoredAny>,
    /// Turso names a group of databases with this.
    gid: Option<IgnoredAny>,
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
    fn includes(&self, audience: &str) -> bool {
        match self {
            Self::One(one) => one == audience,
            Self::Several(all) => all.iter().any(|one| one == audience),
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

    /// Returns what a token says, if one of these keys signed it and it is good at this moment. The role is the highest
    /// that it has in a database.
    pub fn check(
        &self,
        token: &str,
        audience: Option<&str>,
        now: i64,
    ) -> Result<(Claims, Scope), Unknown> {
        let payload = self.signed_payload(token).ok_or(Unknown::Wrong)?;
        let ends = payload
            .exp
            .map(|exp| (exp as i64).saturating_add(GRACE_SECONDS));
        let begins = payload
            .nbf
            .map(|nbf| (nbf as i64).saturating_sub(GRACE_SECONDS));
        if ends.is_some_and(|ends| ends <= now) || begins.is_some_and(|begins| now < begins) {
            return Err(Unknown::Wrong);
        }
        if let Some(why) = payload.unmet_claim(audience) {
            return Err(Unknown::Unmet(why));
        }
        let (role, scope) = payload.rights().ok_or(Unknown::Wrong)?;
        let freshness = payload.tidegate_freshness.as_deref().unwrap_or("auto");
        let scope = scope.with_freshness(freshness.parse().map_err(|_| Unknown::Wrong)?);
        let name = match payload.sub {
            Some(subject) => format!("jwt:{subject}"),
            None => "jwt".to_owned(),
        };
        Ok((Claims { name, role, ends }, scope))
    }

    fn signed_payload(&self, token: &str) -> Option<Payload> {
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
        is_signed.then(|| json(payload))?
    }
}

impl Payload {
    /// Names a claim that restricts the token in a way that this node cannot honour.
    fn unmet_claim(&self, audience: Option<&str>) -> Option<&'static str> {
        Some(match (&self.aud, audience) {
            (Some(_), None) => {
                "the JWT has the claim `aud`, so it may be meant for another service: set auth.jwt_audience to accept it"
            }
            (named, Some(ours)) if !named.as_ref().is_some_and(|it| it.includes(ours)) => {
                "the JWT's claim `aud` does not name auth.jwt_audience"
            }
            _ if self.perm.is_some() => {
                "the JWT has the claim `perm`, and Tidegate cannot limit a token to tables: issue it without that claim"
            }
            _ if self.gid.is_some() && self.id.is_none() && self.p.is_none() => {
                "the JWT has the claim `gid`, and Tidegate has no groups: name its databases with `id` or `p`"
            }
            _ => return None,
        })
    }

    /// `None` when it is for no database, or says what nobody knows.
    fn rights(&self) -> Option<(Role, Scope)> {
        let highest = match self.a.as_deref() {
            None | Some("rw") => Role::Schema,
            Some("ro") => Role::Read,
            Some(_) => return None,
        };
        let Some(Databases { ro, rw, roa, rwa }) = &self.p else {
            let only = |name| Scope::of_names([(name, highest)]);
            return Some((highest, self.id.clone().map_or(Scope::DEFAULT, only)));
        };
        let mut grants = Vec::new();
        for (lists, role) in [([ro, roa], Role::Read), ([rw, rwa], highest)] {
            let names = lists
                .into_iter()
                .flatten()
                .flat_map(|list| list.ns.iter().flatten());
            grants.extend(names.map(|name| (name.clone(), role)));
        }
        Some((grants.last()?.1, Scope::of_names(grants)))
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
        let (claims, scope) = signer.keys().check(&token, None, NOW).ok()?;
        scope.role_in("default", claims.role)
    }

    #[test]
    fn a_claim_that_restricts_is_enforced_or_named() {
        let signer = Signer::new(1);
        for (payload, claim) in [
            (json!({"aud": "billing"}), "`aud`"),
            (json!({"aud": []}), "`aud`"),
            (json!({"a": "rw", "perm": [{"t": ["notes"]}]}), "`perm`"),
            (json!({"perm": []}), "`perm`"),
            (json!({"gid": "g"}), "`gid`"),
        ] {
            let token = signer.sign(&json!({"alg": "EdDSA"}), &payload);
            let refusal = signer.keys().check(&token, None, NOW);
            assert!(matches!(refusal, Err(Unknown::Unmet(why)) if why.contains(claim)));
        }
        let both = json!({"a": "ro", "p": {"rw": {"ns": ["default"]}}});
        assert_eq!(role(both), Some(Role::Read));
        let ordinary = json!({"iat": NOW, "iss": "x", "jti": "1", "gid": "g", "id": "default"});
        assert_eq!(role(ordinary), Some(Role::Schema));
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
        let check = |token: &str| ours.keys().check(token, None, NOW).is_ok();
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
            signer.keys().check(&token, Some("shop"), NOW).is_ok()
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
