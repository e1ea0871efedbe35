//! A certificate with its issuers: their order, and the period in which all of them are valid.
//!
//! Issuers are found by name and key identifier. Signatures are checked by the other end of a connection.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

use crate::expiry::{self, utc};

/// The validity periods of a certificate and its issuers, the certificate's own first.
pub(super) struct Validity(Vec<Period>);

struct Period {
    /// Names the certificate in messages.
    what: String,
    not_before: i64,
    not_after: i64,
    /// The other end uses its own copy of a root, so the dates of ours do not decide.
    is_root: bool,
}

impl Validity {
    /// Of the first certificate in `chain`. The path ends at one of `anchors`, if it reaches one. Certificates that are
    /// not on the path do not count.
    pub(super) fn of(
        file: &Path,
        chain: &[CertificateDer<'_>],
        anchors: &[CertificateDer<'_>],
    ) -> Result<Self, Unusable> {
        let (leaf, others) = chain.split_first().ok_or(Unusable::Damaged)?;
        let mut last = parse(leaf).ok_or(Unusable::Damaged)?;
        if last.version() != X509Version::V3 {
            return Err(Unusable::OldVersion);
        }
        let mut periods = vec![Period::of(file.display().to_string(), &last, false)];
        let issuer_of = |certificate: &X509Certificate<'_>, is_root| {
            let what = format!("the CA `{}` of {}", certificate.subject(), file.display());
            Period::of(what, certificate, is_root)
        };
        let anchors: Vec<_> = anchors.iter().filter_map(parse).collect();
        let mut others: Vec<_> = others.iter().filter_map(parse).collect();
        while !is_self_signed(&last) {
            if let Some(at) = best_issuer(&last, &anchors) {
                periods.push(issuer_of(&anchors[at], true));
                break;
            }
            let Some(at) = best_issuer(&last, &others) else {
                break;
            };
            last = others.remove(at);
            periods.push(issuer_of(&last, is_self_signed(&last)));
        }
        Ok(Self(periods))
    }

    /// The earliest expiry, as a Unix time.
    pub(super) fn not_after(&self) -> i64 {
        self.first_to_expire().not_after
    }

    /// True when the certificate itself has expired, whatever its issuers say.
    pub(super) fn is_leaf_expired(&self, now: i64) -> bool {
        self.0[0].not_after < now
    }

    /// Why the other end refuses the chain at this time.
    pub(super) fn problem(&self, now: i64) -> Option<String> {
        let mut checked = self.0.iter().filter(|period| !period.is_root);
        checked.find_map(|period| match &period.what {
            what if period.not_after < now => Some(format!("{what} has expired")),
            what if now < period.not_before => Some(format!(
                "{what} is not valid until {}",
                utc(period.not_before)
            )),
            _ => None,
        })
    }

    /// Names the certificate that expires first, once that is near.
    pub(super) fn warning(&self, now: i64) -> Option<String> {
        let Period {
            what, not_after, ..
        } = self.first_to_expire();
        let verb = if *not_after < now {
            "expired"
        } else {
            "expires"
        };
        expiry::is_near(*not_after, now)
            .then(|| format!("{what} {verb} at {}: renew it", utc(*not_after)))
    }

    fn first_to_expire(&self) -> &Period {
        let first = self.0.iter().min_by_key(|period| period.not_after);
        first.expect("the certificate itself has a period")
    }
}

/// Why a certificate cannot be presented at any time.
pub(super) enum Unusable {
    Damaged,
    OldVersion,
}

impl Unusable {
    pub(super) fn message(&self, file: &Path) -> String {
        let why = match self {
            Self::Damaged => "is damaged: it contains no valid X.509 certificate",
            Self::OldVersion => {
                "is an X.509 version 1 certificate, which has no subjectAltName: issue it again with that extension \
                 (`openssl x509 -req -extfile`), or with `tidegate certs`"
            }
        };
        format!("{} {why}", file.display())
    }
}

impl Period {
    fn of(what: String, certificate: &X509Certificate<'_>, is_root: bool) -> Self {
        Self {
            what,
            not_before: certificate.validity().not_before.timestamp(),
            not_after: certificate.validity().not_after.timestamp(),
            is_root,
        }
    }
}

/// Puts the certificate of `public_key` first, then each one's issuer, then the rest as they were.
pub(super) fn sort(chain: &mut [CertificateDer<'static>], public_key: &[u8]) {
    let position = |all: &[CertificateDer<'_>], is: &dyn Fn(&X509Certificate<'_>) -> bool| {
        all.iter()
            .position(|der| parse(der).is_some_and(|one| is(&one)))
    };
    let has_key = |one: &X509Certificate<'_>| one.public_key().raw == public_key;
    // A CA is never moved to the front: its key was named by mistake.
    let leaf = position(chain, &has_key).filter(|at| *at == 0);
    let leaf = leaf.or_else(|| position(chain, &|one| has_key(one) && !one.is_ca()));
    // With the wrong key, so that the error is about the key.
    let leaf = leaf.or_else(|| position(chain, &|one| !one.is_ca()));
    let Some(leaf) = leaf else { return };
    chain[..=leaf].rotate_right(1);
    for sorted in 1..chain.len() {
        let (done, rest) = chain.split_at_mut(sorted);
        let Some(last) = parse(&done[sorted - 1]) else {
            return;
        };
        match position(rest, &|one| has_issued(one, &last)) {
            Some(issuer) => rest[..=issuer].rotate_right(1),
            None => return,
        }
    }
}

/// False when the certificate's extended key usage leaves out servers.
pub(super) fn is_for_servers(certificate: &CertificateDer<'_>) -> bool {
    parse(certificate).is_none_or(|parsed| match parsed.extended_key_usage() {
        Ok(Some(usage)) => usage.value.server_auth || usage.value.any,
        _ => true,
    })
}

fn parse<'a>(der: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    Some(X509Certificate::from_der(der).ok()?.1)
}

/// A CA that was renewed may be there twice.
fn best_issuer(of: &X509Certificate<'_>, all: &[X509Certificate<'_>]) -> Option<usize> {
    let issuers = all
        .iter()
        .enumerate()
        .filter(|(_, one)| has_issued(one, of));
    let best = issuers.max_by_key(|(_, one)| {
        (
            one.validity().is_valid(),
            one.validity().not_after.timestamp(),
        )
    });
    best.map(|(at, _)| at)
}

fn is_self_signed(certificate: &X509Certificate<'_>) -> bool {
    has_issued(certificate, certificate)
}

fn has_issued(issuer: &X509Certificate<'_>, of: &X509Certificate<'_>) -> bool {
    let wanted = of
        .iter_extensions()
        .find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::AuthorityKeyIdentifier(id) => {
                id.key_identifier.as_ref().map(|id| id.0)
            }
            _ => None,
        });
    let own = issuer
        .iter_extensions()
        .find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0),
            _ => None,
        });
    issuer.subject().as_raw() == of.issuer().as_raw()
        && wanted.zip(own).is_none_or(|(wanted, own)| wanted == own)
}
