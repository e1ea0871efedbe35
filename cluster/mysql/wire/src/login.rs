//! How a connection begins: a greeting, who the client is, and the proof that it has the password.
//!
//! The only way to prove it is `caching_sha2_password`, which PHP has had since 7.4 and which needs
//! nothing but the SHA-256 of the password: that is what the file of tokens holds. The older
//! `mysql_native_password` would need another digest beside it. A client that begins with another way is
//! asked to change.
//!
//! Where TLS hides it, the password itself is asked for. So a token that another issuer has signed works
//! too, and a user who has read the file of tokens has no token yet. Without TLS the proof is a digest over
//! twenty random bytes, which could be made from the file: keep that file as secret as the tokens.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};

use super::packet::Fields;

/// The one way to prove who one is.
pub const PLUGIN: &str = "caching_sha2_password";
/// What clients take this server for. Below 8.0.11 Laravel asks for a mode that is gone.
pub const VERSION: &str = concat!("8.0.36-tidegate-", env!("CARGO_PKG_VERSION"));
/// Number of `utf8mb4_general_ci`, which every client knows.
const CHARSET: u8 = 45;
/// Random bytes of a greeting.
pub const NONCE: usize = 20;

/// Said behind the proof: it was right, and the client has to prove nothing more.
pub const PROVEN: [u8; 2] = [1, 3];
/// Said behind the proof: the password itself is wanted.
pub const SAY_IT: [u8; 2] = [1, 4];

/// What client and server agree on, as bits.
pub mod can {
    pub const LONG_PASSWORD: u32 = 1;
    pub const FOUND_ROWS: u32 = 1 << 1;
    pub const LONG_FLAG: u32 = 1 << 2;
    pub const CONNECT_WITH_DB: u32 = 1 << 3;
    pub const COMPRESS: u32 = 1 << 5;
    pub const LOCAL_FILES: u32 = 1 << 7;
    pub const IGNORE_SPACE: u32 = 1 << 8;
    pub const PROTOCOL_41: u32 = 1 << 9;
    pub const INTERACTIVE: u32 = 1 << 10;
    pub const SSL: u32 = 1 << 11;
    pub const TRANSACTIONS: u32 = 1 << 13;
    pub const SECURE_CONNECTION: u32 = 1 << 15;
    pub const MULTI_STATEMENTS: u32 = 1 << 16;
    pub const MULTI_RESULTS: u32 = 1 << 17;
    pub const PS_MULTI_RESULTS: u32 = 1 << 18;
    pub const PLUGIN_AUTH: u32 = 1 << 19;
    pub const CONNECT_ATTRS: u32 = 1 << 20;
    pub const SIZED_PROOF: u32 = 1 << 21;
    pub const DEPRECATE_EOF: u32 = 1 << 24;

    /// What this server can do; SSL where it has a certificate. Compression is not among it.
    pub const ALL: u32 = LONG_PASSWORD
        | FOUND_ROWS
        | LONG_FLAG
        | CONNECT_WITH_DB
        | LOCAL_FILES
        | IGNORE_SPACE
        | PROTOCOL_41
        | INTERACTIVE
        | TRANSACTIONS
        | SECURE_CONNECTION
        | MULTI_STATEMENTS
        | MULTI_RESULTS
        | PS_MULTI_RESULTS
        | PLUGIN_AUTH
        | CONNECT_ATTRS
        | SIZED_PROOF
        | DEPRECATE_EOF;
}

/// What a client says first.
#[derive(Debug, PartialEq, Eq)]
pub enum Hello {
    /// It wants to speak TLS from here on, and says the rest then.
    WantsTls,
    /// Everything.
    Login(Login),
}

/// Who a client is.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Login {
    /// What it can do, of what this server can.
    pub can: u32,
    /// The number of the collation whose character set it writes in; 0 where it names none.
    pub collation: u16,
    /// Its name.
    pub user: String,
    /// Its proof; empty where it has no password.
    pub proof: Vec<u8>,
    /// The database that it names.
    pub database: Option<String>,
    /// How it made the proof.
    pub plugin: Option<String>,
}

/// The first packet of a connection.
pub fn greeting(out: &mut Vec<u8>, connection: u32, nonce: &[u8; NONCE], has_tls: bool) {
    let can = can::ALL | if has_tls { can::SSL } else { 0 };
    let [can_a, can_b, can_c, can_d] = can.to_le_bytes();
    out.push(10);
    out.extend_from_slice(VERSION.as_bytes());
    out.push(0);
    out.extend_from_slice(&connection.to_le_bytes());
    out.extend_from_slice(&nonce[..8]);
    out.extend_from_slice(&[0, can_a, can_b, CHARSET, 2, 0, can_c, can_d]);
    out.push(NONCE as u8 + 1);
    out.extend_from_slice(&[0; 10]);
    out.extend_from_slice(&nonce[8..]);
    out.push(0);
    out.extend_from_slice(PLUGIN.as_bytes());
    out.push(0);
}

/// Asks a client to prove it in our way.
pub fn change_plugin(out: &mut Vec<u8>, nonce: &[u8; NONCE]) {
    out.push(0xfe);
    out.extend_from_slice(PLUGIN.as_bytes());
    out.push(0);
    out.extend_from_slice(nonce);
    out.push(0);
}

/// Reads what a client says first; `None` for what is no login of this protocol.
pub fn read_hello(packet: &[u8]) -> Option<Hello> {
    let mut fields = Fields::new(packet);
    let can = u32::try_from(fields.number(4)?).ok()?;
    if can & can::PROTOCOL_41 == 0 {
        return None;
    }
    // The longest packet. The collation has one byte, but some clients write larger numbers into the filler behind it.
    fields.take(4)?;
    let collation = u16::try_from(fields.number(2)?).ok()?;
    fields.take(22)?;
    if fields.is_over() && can & can::SSL != 0 {
        return Some(Hello::WantsTls);
    }
    let user = text(fields.until_zero())?;
    let proof = match can & can::SIZED_PROOF != 0 {
        true => fields.sized()?,
        false => {
            let length = fields.byte()?;
            fields.take(usize::from(length))?
        }
    };
    let proof = proof.to_vec();
    let database = match can & can::CONNECT_WITH_DB != 0 {
        true => Some(text(fields.until_zero())?).filter(|name| !name.is_empty()),
        false => None,
    };
    let plugin = match can & can::PLUGIN_AUTH != 0 {
        true => Some(text(fields.until_zero())?),
        false => None,
    };
    Some(Hello::Login(Login {
        can: can & (can::ALL | can::COMPRESS),
        collation,
        user,
        proof,
        database,
        plugin,
    }))
}

/// Reads the body of CHANGE_USER, which is a login on a connection that stands.
pub fn read_change(body: &[u8], can: u32) -> Option<Login> {
    let mut fields = Fields::new(body);
    let user = text(fields.until_zero())?;
    let length = fields.byte()?;
    let proof = fields.take(usize::from(length))?.to_vec();
    let database = Some(text(fields.until_zero())?).filter(|name| !name.is_empty());
    // The collation and what follows may be missing.
    let collation = fields.number(2);
    let plugin = match collation {
        Some(_) if can & can::PLUGIN_AUTH != 0 => Some(text(fields.until_zero())?),
        _ => None,
    };
    Some(Login {
        can,
        collation: u16::try_from(collation.unwrap_or_default()).ok()?,
        user,
        proof,
        database,
        plugin: plugin.filter(|plugin| !plugin.is_empty()),
    })
}

/// True when the proof was made from the password with this SHA-256, for this greeting.
pub fn proves(proof: &[u8], hash: &[u8; 32], nonce: &[u8; NONCE]) -> bool {
    let twice = digest(&SHA256, hash);
    let mut salted = twice.as_ref().to_vec();
    salted.extend_from_slice(nonce);
    let mask = digest(&SHA256, &salted);
    let shown: Vec<u8> = proof
        .iter()
        .zip(mask.as_ref())
        .map(|(a, b)| a ^ b)
        .collect();
    proof.len() == hash.len() && verify_slices_are_equal(&shown, hash).is_ok()
}

/// The password as it comes through TLS: with a NUL behind it.
pub fn said(packet: &[u8]) -> Option<String> {
    text(Fields::new(packet).until_zero())
}

/// Attributes of the connection and the like are read past.
fn text(bytes: &[u8]) -> Option<String> {
    String::from_utf8(bytes.to_vec()).ok()
}

/// Behind the greeting, as a client would write it. For tests.
#[cfg(test)]
pub fn write_login(login: &Login) -> Vec<u8> {
    let mut out = login.can.to_le_bytes().to_vec();
    out.extend_from_slice(&(1_u32 << 30).to_le_bytes());
    out.extend_from_slice(&login.collation.to_le_bytes());
    out.extend_from_slice(&[0; 22]);
    out.extend_from_slice(login.user.as_bytes());
    out.push(0);
    super::packet::put_sized(&mut out, &login.proof);
    for text in [&login.database, &login.plugin].into_iter().flatten() {
        out.extend_from_slice(text.as_bytes());
        out.push(0);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: u32 = can::PROTOCOL_41 | can::SIZED_PROOF | can::CONNECT_WITH_DB | can::PLUGIN_AUTH;

    #[test]
    fn a_login_is_read_as_it_was_written_and_a_part_of_it_is_none() {
        let login = Login {
            can: ALL,
            collation: 45,
            user: "app".into(),
            proof: vec![7; 32],
            database: Some("shop".into()),
            plugin: Some(PLUGIN.into()),
        };
        let packet = write_login(&login);
        let whole = Some(Hello::Login(login));
        assert_eq!(read_hello(&packet), whole);
        for end in 0..packet.len() - 1 {
            assert_ne!(read_hello(&packet[..end]), whole);
        }
        assert_eq!(
            read_hello(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n..........."),
            None
        );
    }

    #[test]
    fn a_short_login_that_wants_tls_says_the_rest_later() {
        let mut packet = (can::PROTOCOL_41 | can::SSL).to_le_bytes().to_vec();
        packet.extend_from_slice(&[0; 28]);
        assert_eq!(read_hello(&packet), Some(Hello::WantsTls));
    }

    #[test]
    fn only_the_password_proves_itself_and_only_for_this_greeting() {
        let sha = |bytes: &[u8]| -> [u8; 32] {
            let found = digest(&SHA256, bytes);
            found.as_ref().try_into().expect("32 bytes")
        };
        let (hash, nonce) = (sha(b"secret"), [9; NONCE]);
        // The client's side: SHA(p) xor SHA(SHA(SHA(p)) + nonce).
        let mask = sha(&[&sha(&hash)[..], &nonce].concat());
        let proof: Vec<u8> = hash.iter().zip(mask).map(|(a, b)| a ^ b).collect();
        assert!(proves(&proof, &hash, &nonce));
        assert!(!proves(&proof, &hash, &[8; NONCE]));
        assert!(!proves(&proof, &sha(b"other"), &nonce));
        assert!(!proves(&proof[..31], &hash, &nonce));
        assert!(!proves(&[], &hash, &nonce));
    }

    #[test]
    fn a_change_of_user_may_omit_its_last_fields() {
        let body = b"app\0\x02ab\0";
        let login = read_change(body, can::PLUGIN_AUTH).expect("a login");
        assert_eq!((login.user.as_str(), login.proof.len()), ("app", 2));
        assert_eq!((login.database, login.plugin), (None, None));
    }
}
