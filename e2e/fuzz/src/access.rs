//! Who a client says it is: lists of tokens, keys, and signed tokens. Nobody gets in by changing one.

use tidegate_access::auth::jwt::Keys;
use tidegate_access::auth::tokens;

/// Of a pair that was made for this; nobody else has its private half.
pub const KEY: &str = "6kpsY-KcUgq-9VB7Ey7F-ZVHdq6-vnuSQh7qaRRG0iw";

/// What was signed with it, and the signature.
pub const SIGNED: [(&str, &str); 3] = [
    (
        "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCJ9.eyJhIjoicncifQ",
        "gb8_q0Blv_XpH2yJPiyJHDzpmAEENAX1SBuq-1DUiuKxzpF0upkD005rD66uS9mdCMHZqWsRick1i8YI7hEHBg",
    ),
    (
        "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCJ9.eyJhIjoicm8iLCJzdWIiOiJhcHAiLCJleHAiOjQxMDI0NDQ4MDAsIm5iZiI6MX0",
        "aMlIK3cpCT_1wj7yNjPMZT1rIIs16do2-2W2igqXh3RkXK_XczP7_Wqn4O8X14zvCSJs5j5mE0PN3CcXfb_OCQ",
    ),
    (
        "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCJ9.eyJhdWQiOlsic2hvcCJdLCJwIjp7InJvIjp7Im5zIjpbImRlZmF1bHQiXX19fQ",
        "7mhqeCVx-uWRTyyUsnO508qqLHY23uQBHgnVZBQykeinyDc71cDtn71MbY7P7rROT7sBrpDUySMw6DNzd0jhDQ",
    ),
];

/// Some time at which all of them are good.
const NOW: i64 = 1_800_000_000;

/// Reads the bytes as each kind of text.
pub fn run(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    if let Ok(entries) = tokens::parse(text) {
        let again: String = entries.iter().map(|entry| format!("{entry}\n")).collect();
        assert_eq!(tokens::parse(&again).as_ref(), Ok(&entries));
        let mut names: Vec<_> = entries.iter().map(|entry| &entry.name).collect();
        names.sort();
        names.dedup();
        assert_eq!(names.len(), entries.len(), "a name has two tokens");
    }
    // Keys that a text gives let nobody in who did not sign with them.
    if let Ok(keys) = Keys::parse(text) {
        let (signed, signature) = SIGNED[0];
        let token = format!("{signed}.{signature}");
        assert!(keys.check(&token, None, NOW).is_err() || text.contains(KEY) || is_pem(text));
    }
    let keys = Keys::parse(KEY).expect("a key");
    if keys.check(text, None, NOW).is_ok() {
        let signed = text.rsplit_once('.').map(|(signed, _)| signed);
        assert!(
            SIGNED.iter().any(|(known, _)| Some(*known) == signed),
            "nobody signed that"
        );
    }
}

fn is_pem(text: &str) -> bool {
    text.contains("-----BEGIN")
}
