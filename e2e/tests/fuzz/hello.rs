//! A WebSocket's first words, from anybody: a running node answers or closes, and lets in a client that has a token and
//! nobody else.
//!
//! The bytes go to a real node, because much of what reads them is not ours: HTTP, frames, and JSON.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tidegate_access::auth::Role;
use tidegate_access::auth::tokens::{self, Entry};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::first_seed;
use tidegate_e2e::{Node, NodeOptions};

use crate::targets::access::{KEY, SIGNED};
use crate::{mutate, mutations};

/// Fewer than for the others: each is a connection.
const SHARE: u64 = 10;
/// A client that says nothing more is answered, or hears that it has to go, within this time.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
const TOKEN: &str = "tgt_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";
const UPGRADE: &str = "GET / HTTP/1.1\r\nhost: node\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                       sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
                       sec-websocket-protocol: hrana3\r\n\r\n";
/// Pieces of JSON, of tokens, and of what else a message may have.
const DICTIONARY: [&str; 24] = [
    "\"jwt\":",
    "\"type\":",
    "\"hello\"",
    "\"request\"",
    "\"request_id\":",
    "null",
    "true",
    "{}",
    "[]",
    "{",
    "}",
    "[",
    "]",
    "\"",
    ",",
    ":",
    "\\u0000",
    "\\u0074",
    "\\ud800",
    "1e999",
    "-0",
    ".",
    TOKEN,
    "eyJhbGciOiJub25lIn0",
];

/// Returns the signed JWTs: those that may come in, and the last, which is for an audience that the node does not have.
fn jwts() -> (Vec<String>, String) {
    let [good @ .., foreign] = SIGNED.map(|(signed, signature)| format!("{signed}.{signature}"));
    (good.to_vec(), foreign)
}

/// Everybody who may come in.
fn known() -> Vec<String> {
    [jwts().0, vec![TOKEN.to_owned()]].concat()
}

/// Good words, and wrong ones of each shape.
fn corpus() -> Vec<Vec<u8>> {
    let hello = |jwt: Value| json!({"type": "hello", "jwt": jwt}).to_string();
    let good = known().into_iter().map(|token| hello(json!(token)));
    let wrong = [
        json!(jwts().1),
        json!(null),
        json!(7),
        json!([TOKEN]),
        json!({"jwt": TOKEN}),
        json!(""),
    ]
    .map(hello);
    let others = [
        r#"{"type":"hello"}"#.to_owned(),
        format!(r#"{{"type":"hello","jwt":"{TOKEN}","jwt":null}}"#),
        format!(r#"{{"type":"request","jwt":"{TOKEN}"}}"#),
        format!("{}{}", "[".repeat(2_000), "]".repeat(2_000)),
    ];
    good.chain(wrong)
        .chain(others)
        .map(String::into_bytes)
        .collect()
}

#[tokio::test]
async fn no_first_message_gets_past_authentication() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut node = start(dir.path()).await?;
    let address = node.client().url().replace("http://", "");
    let (corpus, dictionary) = (corpus(), DICTIONARY.map(|word| word.as_bytes().to_vec()));
    for words in &corpus {
        let is_let_in = say(&address, words)?;
        ensure!(is_let_in == is_known(words), "{}", words.escape_ascii());
    }
    let mut rng = Rng::new(first_seed(1));
    for _ in 0..mutations() / SHARE {
        let words = mutate::mutated(&mut rng, &corpus, &dictionary);
        let told = || format!("b\"{}\"", words.escape_ascii());
        let is_let_in = say(&address, &words).with_context(told)?;
        ensure!(!is_let_in || is_known(&words), "let in: {}", told());
    }
    let client = node.client().with_token(TOKEN);
    client.execute("SELECT 1", &[]).await.rows()?;
    ensure!(!node.log().contains("panicked"), "{}", node.log_tail());
    node.stop_in_order()
}

async fn start(dir: &Path) -> Result<Node> {
    let entry = Entry {
        name: "app".to_owned(),
        role: Role::Read,
        hash: tokens::hash(TOKEN),
        until: None,
    };
    let mut options = NodeOptions::primary("n1", &dir.join("n1"))?;
    for (flag, text) in [
        ("--tokens-file", entry.to_string()),
        ("--jwt-key-file", KEY.to_owned()),
    ] {
        let file = dir.join(&flag[2..]);
        std::fs::write(&file, text)?;
        options
            .extra
            .extend([flag.to_owned(), file.display().to_string()]);
    }
    let mut node = Node::start(options)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(node)
}

/// True for a `hello` with a token of a client that may come in.
fn is_known(words: &[u8]) -> bool {
    let said: Value = serde_json::from_slice(words).unwrap_or_default();
    let token = said["jwt"].as_str().unwrap_or_default();
    said["type"] == "hello" && known().iter().any(|known| known == token)
}

/// Says this and asks for a stream behind it. True when the node gives one; an error when it neither answers nor closes.
fn say(address: &str, words: &[u8]) -> Result<bool> {
    let mut socket = TcpStream::connect(address)?;
    socket.set_read_timeout(Some(ANSWER_LIMIT))?;
    socket.write_all(UPGRADE.as_bytes())?;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        socket.read_exact(&mut byte)?;
        head.extend(byte);
    }
    let open = json!({"type": "open_stream", "stream_id": 1});
    let open = json!({"type": "request", "request_id": 1, "request": open}).to_string();
    // The node may have closed behind the first.
    socket
        .write_all(&[frame(words), frame(open.as_bytes())].concat())
        .ok();
    socket.shutdown(std::net::Shutdown::Write).ok();
    let mut answer = Vec::new();
    match socket.read_to_end(&mut answer) {
        Err(error) if error.kind() != std::io::ErrorKind::ConnectionReset => {
            return Err(error.into());
        }
        _ => {}
    }
    Ok(String::from_utf8_lossy(&answer).contains("response_ok"))
}

/// A whole text, masked with zeros.
fn frame(text: &[u8]) -> Vec<u8> {
    let length = u16::try_from(text.len()).expect("a short message");
    let head = [&[0x81, 0x80 | 126][..], &length.to_be_bytes(), &[0; 4]];
    [&head.concat(), text].concat()
}
