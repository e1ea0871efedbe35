//! What is wrong with a certificate or a handshake, in words that say what to do.

use rustls::{AlertDescription, CertificateError, Error, InvalidMessage};

/// The rest of a sentence about a server that presents what `openssl req -x509` creates by default.
pub const CA_AS_LEAF: &str = "has a CA certificate (CA:TRUE) as its own: issue a certificate from that CA, or create a \
    self-signed one with `openssl req -x509 -addext basicConstraints=critical,CA:FALSE`";

/// What the one at the other end does, or has: the rest of a sentence about it.
pub fn explain(error: &Error) -> String {
    use CertificateError as C;
    match error {
        Error::InvalidCertificate(certificate) => match certificate {
            C::Expired | C::ExpiredContext { .. } => {
                "has a certificate that has expired: renew it".to_owned()
            }
            C::NotValidYet | C::NotValidYetContext { .. } => {
                "has a certificate that is not valid yet: compare the clocks".to_owned()
            }
            C::UnknownIssuer => {
                "has a certificate from a CA that this node does not trust".to_owned()
            }
            C::InvalidPurpose | C::InvalidPurposeContext { .. } => {
                "has a certificate that lacks an extended key usage: a node needs both serverAuth and clientAuth"
                    .to_owned()
            }
            C::NotValidForNameContext { presented, .. } => {
                format!("has a certificate for {}", presented.join(", "))
            }
            C::NotValidForName => "has a certificate for another node".to_owned(),
            C::Other(other) if matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity)) => {
                CA_AS_LEAF.to_owned()
            }
            other => format!("has a certificate that is not accepted: {other}"),
        },
        Error::NoCertificatesPresented => "presented no certificate".to_owned(),
        Error::AlertReceived(alert) => {
            format!("refused this node's certificate ({})", word(*alert))
        }
        other => format!("failed the TLS handshake: {other}"),
    }
}

/// True when the same certificate is accepted at another time.
pub fn is_about_time(error: &Error) -> bool {
    use CertificateError as C;
    matches!(
        error,
        Error::InvalidCertificate(
            C::Expired | C::ExpiredContext { .. } | C::NotValidYet | C::NotValidYetContext { .. }
        )
    )
}

/// True when the other end answered with something that is no TLS at all, as a node without it does.
pub fn speaks_no_tls(error: &std::io::Error) -> bool {
    matches!(
        of(error),
        Some(Error::InvalidMessage(InvalidMessage::InvalidContentType))
    )
}

/// The error of TLS inside one of the network.
pub fn of(error: &std::io::Error) -> Option<&Error> {
    error.get_ref().and_then(|inner| inner.downcast_ref())
}

/// What the one at the other end says of a certificate that it was shown.
pub fn word(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::DecryptError => "its signature does not match the CA's key".to_owned(),
        AlertDescription::UnknownCA => "signed by a CA that it does not trust".to_owned(),
        AlertDescription::CertificateRequired => "it requires a certificate".to_owned(),
        AlertDescription::CertificateExpired => "expired".to_owned(),
        alert => format!("{alert:?}"),
    }
}
