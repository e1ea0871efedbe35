//! Text stays text, in every character set and `sql_mode` that is accepted.

use anyhow::{Result, ensure};
use tidegate_e2e::node::tidegate;
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::first_seed;

use super::{Server, Wire, error, login};

/// utf8mb4 twice, utf8mb3, latin1, binary, ascii, cp1251, cp850 and euckr.
const ACCEPTED: [u8; 9] = [45, 255, 33, 8, 63, 11, 51, 4, 19];
/// big5, sjis, gbk, cp932 and gb18030.
const REFUSED: [u8; 11] = [1, 84, 13, 88, 28, 87, 95, 96, 248, 249, 250];
const MODES: [&str; 6] = [
    "",
    "TRADITIONAL",
    "ANSI",
    "NO_BACKSLASH_ESCAPES",
    "ANSI_QUOTES,NO_BACKSLASH_ESCAPES",
    "HIGH_NOT_PRECEDENCE,IGNORE_SPACE,ALLOW_INVALID_DATES",
];
/// What values are made of, between blanks.
const PIECES: &str =
    "' \" ` \\ \\\\ \0 \n \r \t \x1a % _ ? ; -- # /* */ /*! @a || a f n 0 Z é 表 😀 ), x'";
/// The bit of an OK packet's status by which clients know how to escape.
const NO_BACKSLASH_ESCAPES: u8 = 2;

impl Server {
    /// A connection, and the answer to its login.
    async fn login_in(&self, collation: u8) -> Result<(Wire, Vec<u8>)> {
        let mut wire = self.connect().await?;
        wire.read().await?;
        let mut packet = login();
        packet[8] = collation;
        wire.write(&packet).await?;
        let answer = wire.read().await?;
        Ok((wire, answer))
    }
}

impl Wire {
    pub(super) async fn command(&mut self, code: u8, body: &[u8]) -> Result<Vec<u8>> {
        self.sequence = 0;
        self.write(&[&[code][..], body].concat()).await?;
        self.read().await
    }

    /// The packets up to the next EOF.
    pub(super) async fn until_eof(&mut self) -> Result<Vec<Vec<u8>>> {
        let mut packets = Vec::new();
        loop {
            match self.read().await? {
                packet if packet[0] == 0xfe => return Ok(packets),
                packet => packets.push(packet),
            }
        }
    }

    /// The definitions of the columns and the only row of what a command answers.
    async fn result(&mut self, code: u8, body: &[u8]) -> Result<(Vec<Vec<u8>>, Vec<u8>)> {
        let first = self.command(code, body).await?;
        let (sent, said) = (
            body[..body.len().min(300)].escape_ascii(),
            first.escape_ascii(),
        );
        ensure!(first.len() == 1, "{sent}: {said}");
        let columns = self.until_eof().await?;
        let mut rows = self.until_eof().await?;
        ensure!(rows.len() == 1, "{sent}: {} rows", rows.len());
        Ok((columns, rows.remove(0)))
    }

    /// The short values of a query's only row.
    pub(super) async fn values(&mut self, sql: &[u8]) -> Result<Vec<Vec<u8>>> {
        Ok(fields(&self.result(3, sql).await?.1))
    }
}

/// Short fields, each behind its length, for as long as they fit.
fn fields(mut packet: &[u8]) -> Vec<Vec<u8>> {
    let mut fields = Vec::new();
    while let Some((length, rest)) = packet.split_first()
        && let Some((field, rest)) = rest.split_at_checked(usize::from(*length))
    {
        fields.push(field.to_vec());
        packet = rest;
    }
    fields
}

/// The text with the value for each `$`, escaped as `mysql_real_escape_string` does it.
fn filled(sql: &str, value: &[u8], has_escapes: bool) -> Vec<u8> {
    let mut quoted = vec![b'\''];
    for byte in value {
        match (byte, has_escapes) {
            (b'\'', false) => quoted.extend(b"''"),
            (b'\'' | b'"' | b'\\', true) => quoted.extend([b'\\', *byte]),
            (0, true) => quoted.extend(b"\\0"),
            (b'\n', true) => quoted.extend(b"\\n"),
            (b'\r', true) => quoted.extend(b"\\r"),
            (0x1a, true) => quoted.extend(b"\\Z"),
            _ => quoted.push(*byte),
        }
    }
    quoted.push(b'\'');
    let parts: Vec<&[u8]> = sql.split('$').map(str::as_bytes).collect();
    parts.join(&quoted[..])
}

/// A text and some bytes go through each place that takes a string.
async fn come_back(client: &mut Wire, text: &[u8], bytes: &[u8], has_escapes: bool) -> Result<()> {
    let sql = "SELECT $, TRIM('~' FROM $), SUBSTRING($ FROM 1), 42";
    let found = client.values(&filled(sql, text, has_escapes)).await?;
    ensure!(found == [text, text, text, &b"42"[..]], "{found:?}");
    for (sql, value) in [
        ("SET @a = $, @c = 42", text),
        ("SET @b = $", bytes),
        ("UPDATE t SET s = $", text),
        ("UPDATE t SET b = $, c = _binary$", bytes),
    ] {
        let answer = client.command(3, &filled(sql, value, has_escapes)).await?;
        ensure!(answer[0] == 0, "{sql}: {}", answer.escape_ascii());
    }
    let found = client.values(b"SELECT @a, @b, @c, s, b, c FROM t").await?;
    let wanted = [text, bytes, &b"42"[..], text, bytes, bytes];
    ensure!(found == wanted, "{found:?}");
    Ok(())
}

/// The same through a string that stays in its statement.
async fn comes_back_as_default(client: &mut Wire, text: &[u8], has_escapes: bool) -> Result<()> {
    let sql = "CREATE TABLE d (s VARCHAR(99) DEFAULT $ COMMENT $, n INT DEFAULT 42)";
    let answer = client.command(3, &filled(sql, text, has_escapes)).await?;
    ensure!(answer[0] == 0, "{}", answer.escape_ascii());
    client.run("INSERT INTO d VALUES ()").await?;
    let found = client.values(b"SELECT s, n FROM d").await?;
    ensure!(found == [text, &b"42"[..]], "{found:?}");
    client.run("DROP TABLE d").await
}

#[tokio::test]
async fn escaped_values_come_back_unchanged_in_each_charset_and_mode() -> Result<()> {
    let server = Server::start(&[]).await?;
    let mut first = server.login().await?;
    first.run("CREATE TABLE t (s TEXT, b BLOB, c BLOB)").await?;
    first.run("INSERT INTO t VALUES ('', '', '')").await?;
    let (mut rng, pieces) = (
        Rng::new(first_seed(31)),
        PIECES.split(' ').collect::<Vec<_>>(),
    );
    for collation in ACCEPTED {
        let (mut client, answer) = server.login_in(collation).await?;
        ensure!(answer[0] == 0, "{collation}: {}", answer.escape_ascii());
        for mode in MODES {
            let ok = client.ask(&format!("SET sql_mode = '{mode}'")).await?;
            let has_escapes = ok[4] & NO_BACKSLASH_ESCAPES == 0;
            ensure!(has_escapes != mode.contains("BACKSLASH"), "{mode}: {ok:?}");
            for round in 0..6 {
                let text = (0..=rng.below(8)).filter_map(|_| rng.choose(&pieces).copied());
                let text = text.collect::<String>().into_bytes();
                let bytes = [rng.bytes(3), text.clone()].concat();
                let mut came = come_back(&mut client, &text, &bytes, has_escapes).await;
                if round == 0 && came.is_ok() {
                    came = comes_back_as_default(&mut client, &text, has_escapes).await;
                }
                let bytes = bytes.escape_ascii();
                came.map_err(|error| error.context(format!("{collation}, {mode}: {bytes}")))?;
            }
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_charset_whose_characters_can_end_in_a_backslash_cannot_log_in() -> Result<()> {
    let server = Server::start(&[]).await?;
    for collation in REFUSED {
        let (mut client, answer) = server.login_in(collation).await?;
        ensure!(error(&answer)? == 1115, "{collation}");
        client.is_closed().await?;

        let mut client = server.login().await?;
        ensure!(client.command(17, b"app\0\0\0\x08\0").await?[0] == 0);
        let change = [&b"app\0\0\0"[..], &[collation, 0]].concat();
        ensure!(error(&client.command(17, &change).await?)? == 1115);
        client.is_closed().await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_latin1_login_stores_utf8_as_it_is_and_no_other_bytes_as_text() -> Result<()> {
    let server = Server::start(&[]).await?;
    let (mut client, _) = server.login_in(8).await?;
    client.run("SET sql_mode = ''").await?;
    client.run("CREATE TABLE t (s VARCHAR(9))").await?;
    client.run("INSERT INTO t VALUES ('ü')").await?;
    let latin1 = b"INSERT INTO t VALUES ('\xfc')";
    ensure!(error(&client.command(3, latin1).await?)? == 1366);
    ensure!(client.values(b"SELECT HEX(s) FROM t").await? == [b"C3BC"]);
    Ok(())
}

#[tokio::test]
async fn a_prepared_statement_keeps_the_mode_and_the_names_that_it_was_written_with() -> Result<()>
{
    let server = Server::start(&[]).await?;
    let mut client = server.login().await?;
    client.run("SET sql_mode = 'ANSI'").await?;
    let sql = br#"SELECT "s" || 'b' FROM (SELECT 'a' AS s) t"#;
    let prepared = client.command(22, sql).await?;
    ensure!(prepared[0] == 0, "{}", prepared.escape_ascii());
    client.until_eof().await?;
    client.run("SET sql_mode = ''").await?;
    let execute = [&prepared[1..5], &[0, 1, 0, 0, 0]].concat();
    let (columns, row) = client.result(23, &execute).await?;
    ensure!(row == b"\0\0\x02ab", "{row:?}");
    ensure!(fields(&columns[0])[4] == br#""s" || 'b'"#, "{columns:?}");

    let sql = br#"SELECT "a" "b", 0x41 c, 1||0, NOT/**/_binary'1', CONCAT("x", @v) AS "it's",
        w.*, 1+1 FROM (SELECT 1 AS d, 2 AS e) w"#;
    let (columns, _) = client.result(3, sql).await?;
    let names: Vec<Vec<u8>> = columns.iter().map(|c| fields(c).remove(4)).collect();
    let wanted = [
        "ab",
        "c",
        "1||0",
        "NOT/**/_binary'1'",
        "it's",
        "d",
        "e",
        "1+1",
    ];
    ensure!(names == wanted.map(str::as_bytes), "{names:?}");
    Ok(())
}

#[tokio::test]
async fn a_user_name_cannot_begin_a_line_of_the_log() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let tokens = dir.path().join("tokens").display().to_string();
    let create = [
        "token", "create", "app", "--role", "read", "--file", &tokens,
    ];
    ensure!(tidegate(&create, READY_LIMIT).await?.0 == 0);
    let server = Server::start(&["--tokens-file", &tokens, "--log-format", "text"]).await?;
    let mut client = server.connect().await?;
    client.read().await?;
    let packet = [&login()[..32], b"app\nFORGED\0\0"].concat();
    client.write(&packet).await?;
    ensure!(error(&client.read().await?)? == 1045);
    let mut node = server.node;
    node.stop_in_order()?;
    let log = node.log();
    ensure!(log.contains("FORGED") && !log.contains("\nFORGED"), "{log}");
    Ok(())
}
