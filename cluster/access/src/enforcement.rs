//! Whether TLS or a token is required, or only preferred during a migration.

/// A running cluster comes to TLS and to tokens in two steps: first everybody may, then everybody must.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Enforcement {
    /// A peer that cannot yet is served all the same.
    Prefer,
    /// Nobody else is served.
    Require,
}

impl Enforcement {
    /// The word of the configuration.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Prefer => "prefer",
            Self::Require => "require",
        }
    }
}
