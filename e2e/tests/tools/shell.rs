//! `tidegate sql` as people use it: scripts, files, pipes, and a terminal.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use tidegate_e2e::dump;
use tidegate_e2e::listed::LIMIT;
use tidegate_e2e::node::{binary, tidegate};
use tidegate_e2e::pair::READY_LIMIT;
use tidegate_e2e::waiting::in_time;
use tidegate_e2e::{Node, NodeOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

/// What a dump must carry: every storage class, values longer than a statement may be, row ids that
/// no column holds, names that need quotes, counters, and everything that hangs on a table.
const SCHEMA: &str = "
    CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE);
    INSERT INTO parent VALUES (7, 'it''s'), (9, 'a' || char(0) || 'b'), (12, 'x;\ny');
    DELETE FROM parent WHERE id = 12;
    CREATE TABLE \"odd name\" (\"a \"\"b\"\"\", rowid TEXT, parent REFERENCES parent (id) ON DELETE CASCADE);
    INSERT INTO \"odd name\" (_rowid_, rowid, parent) VALUES (5, 'own', 7), (-3, 'below', NULL);
    CREATE TABLE v (x);
    INSERT INTO v VALUES (NULL), (9223372036854775807), (0.1), (-0.0), (9e999), (-9e999), (''), (x''),
        (zeroblob(1500000)), (replace(hex(zeroblob(400000)), '0', 'é')), ('😀');
    DELETE FROM v WHERE rowid = 2;
    CREATE TABLE many (id INTEGER PRIMARY KEY, body);
    INSERT INTO many SELECT value * 3, 'row ' || value FROM generate_series(1, 3000);
    CREATE INDEX by_body ON many (lower(body)) WHERE id > 10;
    CREATE VIEW names AS SELECT name FROM parent;
    CREATE TRIGGER kept AFTER DELETE ON many BEGIN INSERT INTO v VALUES (old.id); END;
    PRAGMA user_version = 42;
";

async fn node(dir: &Path, name: &str) -> Result<Node> {
    let mut node = Node::start(NodeOptions::primary(name, &dir.join(name))?)?;
    node.wait_ready(READY_LIMIT).await?;
    Ok(node)
}

/// Runs statements and commands in the shell: exit code and everything it wrote.
async fn sql(node: &Node, text: &str) -> Result<(i32, String)> {
    tidegate(
        &["sql", &node.client().url(), "--mode", "list", "-c", text],
        LIMIT,
    )
    .await
}

/// The same for what must succeed.
async fn ok(node: &Node, text: &str) -> Result<String> {
    let (code, output) = sql(node, text).await?;
    ensure!(code == 0, "{text}\n{output}");
    Ok(output)
}

#[tokio::test]
async fn what_is_dumped_and_read_into_an_empty_node_is_equal() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (mut from, mut to) = (node(dir.path(), "a").await?, node(dir.path(), "b").await?);
    ok(&from, SCHEMA).await?;
    let file = dir.path().join("a dump.sql");
    let dumped = ok(&from, ".dump").await?;
    std::fs::write(&file, &dumped)?;
    ok(&to, &format!(".read '{}'", file.display())).await?;
    ensure!(ok(&to, ".dump").await? == dumped, "another dump");
    let one = ok(&from, ".dump parent").await?;
    ensure!(
        one.contains("'it''s'") && !one.contains("odd name"),
        "{one}"
    );
    from.stop()?;
    to.stop()?;
    let compared = dump::compare(&from.database(), &to.database())?;
    ensure!(
        compared.is_equal() && compared.rows > 3_000,
        "{compared:#?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_script_tells_the_file_the_line_and_the_place_of_its_error() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let file = dir.path().join("bad.sql");
    std::fs::write(
        &file,
        "-- a table\nCREATE TABLE t (x);\nINSERT INTO t VALUES (1);\n\nSELECT x,\n  y FRM t;\nDROP TABLE t;\n",
    )?;
    let (code, output) = sql(&node, &format!(".read {}", file.display())).await?;
    ensure!(code == 1, "{output}");
    let expected = format!(
        "tidegate: {}:6: near \"t\": syntax error [SQLITE_ERROR]\n    y FRM t;\n          ^\n",
        file.display()
    );
    ensure!(output == expected, "{output}");
    let (_, output) = sql(&node, "SELECT count(*) FROM t WHERE missing = 1").await?;
    ensure!(
        output.ends_with(
            "  SELECT count(*) FROM t WHERE missing = 1\n                               ^\n"
        ),
        "{output}"
    );
    ensure!(ok(&node, "SELECT count(*) FROM t").await? == "1\n");
    std::fs::write(&file, format!(".read {}", file.display()))?;
    let (code, output) = sql(&node, &format!(".read {}", file.display())).await?;
    ensure!(
        code == 3 && output.contains("include each other"),
        "{code} {output}"
    );
    Ok(())
}

#[tokio::test]
async fn the_import_commands_of_sqlite3_load_a_csv_file() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let file = dir.path().join("tags.csv");
    let import = |options: &str| format!(".import {options} {} tags", file.display());
    // Without the option, either separator could be meant.
    std::fs::write(&file, "id,tag;tag\n1,a;b\n")?;
    ok(&node, &import("--csv")).await?;
    std::fs::write(&file, "number,words\n2,c\n")?;
    ok(&node, &import("--csv --skip 1")).await?;
    std::fs::write(&file, "3;d\n")?;
    ok(&node, &import("--csv")).await?;

    let rows = ok(&node, ".mode list\nSELECT * FROM tags;").await?;
    ensure!(rows.ends_with("1|a;b\n2|c\n3|d\n"), "{rows}");
    Ok(())
}

#[tokio::test]
async fn a_csv_file_is_imported_whole_or_not_at_all() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let file = dir.path().join("people.csv");
    let import = |table: &str| format!(".import {} {table}", file.display());
    std::fs::write(
        &file,
        "id,name,zip,score\r\n1,\"Ada, L.\",007,1.5\r\n2,,08,2\r\n3,\"\",9,\r\n",
    )?;
    let told = ok(&node, &import("people")).await?;
    ensure!(told == "3 rows imported\n", "{told}");
    let schema = ok(&node, ".schema people").await?;
    ensure!(
        schema
            == "CREATE TABLE \"people\" (\"id\" INTEGER, \"name\" TEXT, \"zip\" TEXT, \"score\" REAL);\n",
        "{schema}"
    );
    let rows = ok(
        &node,
        "SELECT id, name, zip, typeof(name), score FROM people",
    )
    .await?;
    ensure!(
        rows == "1|Ada, L.|007|text|1.5\n2||08|null|2.0\n3||9|text|\n",
        "{rows}"
    );

    // Some columns of a table that is there, in another order; then an error in the third row.
    std::fs::write(&file, "name,id\nBob,4\n")?;
    ok(&node, "CREATE UNIQUE INDEX ids ON people (id)").await?;
    ok(&node, &import("people")).await?;
    std::fs::write(&file, "id,name\n5,\"two\nlines\"\n6,c\n4,again\n7,d\n")?;
    let (code, output) = sql(&node, &import("people")).await?;
    let place = format!("{}:5: UNIQUE constraint failed", file.display());
    ensure!(code == 1 && output.contains(&place), "{output}");
    std::fs::write(&file, "8,a,b,1\n9,a\n")?;
    let (_, output) = sql(&node, &import("people")).await?;
    ensure!(output.contains(":2: 2 fields instead of 4"), "{output}");
    ensure!(ok(&node, "SELECT group_concat(id) FROM people").await? == "1,2,3,4\n");

    // A header that does not fit is no row.
    std::fs::write(&file, "name,id,mobile\nEve,9,123\n")?;
    let (code, output) = sql(&node, &import("people")).await?;
    ensure!(code == 1 && output.contains("`mobile`"), "{code} {output}");
    ensure!(output.contains("id, name, zip, score"), "{output}");
    ensure!(ok(&node, "SELECT count(*) FROM people").await? == "4\n");

    // Inside a transaction only the import is undone.
    let script = format!(
        "BEGIN; INSERT INTO people (id) VALUES (50);\n{}\nCOMMIT;",
        import("people")
    );
    let (code, _) = sql(&node, &script).await?;
    ensure!(code == 1 && ok(&node, "SELECT max(id) FROM people").await? == "4\n");
    Ok(())
}

#[tokio::test]
async fn a_file_that_a_spreadsheet_saved_is_the_same_table_or_says_which_option_makes_it_one()
-> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let file = dir.path().join("Büro 1.csv");
    let import = |options: &str| format!(".import '{}' city {options}", file.display());
    let expected = "1|Zürich|434335\n2|Genf|\n";
    let marked: Vec<u16> = "\u{feff}id\tname\tpeople\r\n1\tZürich\t434335\r\n2\tGenf\t\r\n"
        .encode_utf16()
        .collect();
    let windows = b"sep=;\r\nid;name;people\r\n1;Z\xfcrich;434335\r\n2;Genf;\r\n";
    for (bytes, options, says) in [
        (
            marked.iter().flat_map(|unit| unit.to_le_bytes()).collect(),
            "",
            "",
        ),
        (
            windows.to_vec(),
            "--encoding windows-1252",
            "--encoding windows-1252",
        ),
        (
            "Cities;;\n;;\nid;name;people\n1;Zürich;434335\n2;Genf;\n".into(),
            "--skip 2",
            "--skip 2",
        ),
        (
            "id,name,people\n1,Zürich,434335\n2,Genf\n".into(),
            "--fill",
            "--fill",
        ),
    ] {
        std::fs::write(&file, bytes)?;
        if !says.is_empty() {
            let (code, output) = sql(&node, &import("")).await?;
            ensure!(code != 0 && output.contains(says), "{code} {output}");
        }
        ok(&node, &import(options)).await?;
        let rows = ok(&node, "SELECT * FROM city ORDER BY id; DROP TABLE city").await?;
        ensure!(rows == expected, "{rows}");
    }

    ok(&node, "CREATE TABLE city (id INTEGER, name TEXT NOT NULL)").await?;
    std::fs::write(&file, "id,name\n1,\n")?;
    let (code, output) = sql(&node, &import("")).await?;
    ensure!(code == 1 && output.contains("--null NULL"), "{output}");
    ok(&node, &import("--null NULL")).await?;
    ensure!(ok(&node, "SELECT id, typeof(name) FROM city").await? == "1|text\n");
    let (code, output) = sql(&node, &import("--sheet 2")).await?;
    ensure!(code == 3 && output.contains("see .help"), "{output}");
    Ok(())
}

#[tokio::test]
async fn scripts_and_dumps_of_other_programs_are_read_or_refused_by_name() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let file = dir.path().join("dump.sql");
    let path = file.to_str().context("UTF-8")?;
    let read = format!(".read {path}");
    let dump = "CREATE TABLE t (a);\nINSERT INTO t VALUES ('é');\nANALYZE sqlite_schema;\n\
                INSERT INTO sqlite_stat1 VALUES('t','i','2 1');\n";
    let marked = format!("\u{feff}{dump}").encode_utf16().collect::<Vec<_>>();
    std::fs::write(
        &file,
        marked
            .iter()
            .flat_map(|unit| unit.to_be_bytes())
            .collect::<Vec<_>>(),
    )?;
    let told = ok(&node, &read).await?;
    ensure!(
        told.lines().count() == 1 && told.contains("2 statements"),
        "{told}"
    );
    ensure!(ok(&node, "SELECT a FROM t").await? == "é\n");
    let (code, told) = tidegate(&["check", path], LIMIT).await?;
    ensure!(
        code == 0 && told.contains("2 of 2 statements pass"),
        "{told}"
    );

    std::fs::write(&file, b"SELECT 1;\nSELECT '\xe9';")?;
    for refused in [
        sql(&node, &read).await?,
        tidegate(&["check", path], LIMIT).await?,
    ] {
        let place = format!("{path}:2: the text is not UTF-8");
        ensure!(refused.0 == 3 && refused.1.contains(&place), "{refused:?}");
    }
    let read_so = format!("{read} --encoding latin1");
    ensure!(ok(&node, &read_so).await? == "1\né\n");

    let schema = "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)";
    let table = "VALUES('table','notes','notes',0,'CREATE VIRTUAL TABLE notes USING fts5(body)');";
    std::fs::write(
        &file,
        format!("PRAGMA writable_schema=ON;\n{schema}{table}\n"),
    )?;
    for (code, told) in [
        sql(&node, &read).await?,
        tidegate(&["check", path], LIMIT).await?,
    ] {
        let names_it = told.contains("`notes`") && !told.contains("writable_schema");
        ensure!(code == 1 && names_it, "{told}");
    }
    Ok(())
}

/// The shell on a terminal of its own.
struct Terminal {
    child: Child,
    keys: ChildStdin,
    screen: ChildStdout,
    seen: String,
}

impl Terminal {
    /// `script` gives the shell a terminal and us its two ends.
    fn open(node: &Node, home: &Path) -> Result<Self> {
        let shell = format!("{} sql {}", binary()?.display(), node.client().url());
        let mut command = Command::new("script");
        command.args(["--quiet", "--flush", "--command", &shell, "/dev/null"]);
        command.env("HOME", home).env("TERM", "xterm");
        command.env_remove("TIDEGATE_URL").kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().context("`script` of util-linux")?;
        Ok(Self {
            keys: child.stdin.take().context("piped")?,
            screen: child.stdout.take().context("piped")?,
            seen: String::new(),
            child,
        })
    }

    /// Waits until the screen shows a text, and forgets what stood before its end.
    async fn expect(&mut self, text: &str) -> Result<()> {
        let arrives = async {
            let mut piece = [0; 4_096];
            loop {
                if let Some(at) = self.seen.find(text) {
                    self.seen.drain(..at + text.len());
                    return anyhow::Ok(());
                }
                let length = self.screen.read(&mut piece).await?;
                ensure!(length > 0, "the shell ended");
                self.seen += &String::from_utf8_lossy(&piece[..length]);
            }
        };
        match in_time("the text", arrives).await {
            Ok(arrived) => arrived.with_context(|| format!("before {text:?}: {:?}", self.seen)),
            Err(expired) => bail!("{expired} {text:?}: {:?}", self.seen),
        }
    }

    async fn press(&mut self, keys: &str) -> Result<()> {
        self.keys.write_all(keys.as_bytes()).await?;
        Ok(self.keys.flush().await?)
    }

    /// Types a line, and waits for what it shows and for the next prompt: keys that come earlier
    /// are not read by the line editor.
    async fn enter(&mut self, line: &str, shows: &str, prompt: &str) -> Result<()> {
        self.press(line).await?;
        self.press("\r").await?;
        self.expect(shows).await?;
        self.expect(prompt).await
    }

    /// Presses Ctrl-C until a text appears: it counts only while the statement runs.
    async fn interrupt(&mut self, shows: &str) -> Result<()> {
        for _ in 0..LIMIT.as_secs() {
            self.press("\x03").await?;
            let shown = tokio::time::timeout(Duration::from_secs(1), self.expect(shows)).await;
            if let Ok(shown) = shown {
                return shown;
            }
        }
        bail!("nothing was stopped: {:?}", self.seen)
    }

    async fn ended(mut self) -> Result<()> {
        let ended = in_time("the shell to end", self.child.wait()).await;
        ensure!(ended.context("it goes on")??.success());
        Ok(())
    }
}

#[tokio::test]
async fn on_a_terminal_lines_are_completed_continued_dropped_stopped_and_remembered() -> Result<()>
{
    const PROMPT: &str = "tidegate> ";
    const INSIDE: &str = "tidegate*> ";
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let mut shell = Terminal::open(&node, dir.path())?;
    shell.expect(PROMPT).await?;
    let create = "CREATE TABLE measurement (place, degrees);";
    shell.enter(create, "done", PROMPT).await?;
    // Tab completes a keyword, the new table, and its column.
    shell.enter("INS\t INTO mea\t(deg\t)", "", "...> ").await?;
    shell.enter("VALUES (40 + 2);", "1 changed", PROMPT).await?;
    shell.enter("SELECT 'never sent',", "", "...> ").await?;
    shell.press("\x03").await?;
    shell.expect(PROMPT).await?;
    shell.enter("BEGIN;", "done", INSIDE).await?;
    let delete = "DELETE FROM measurement;";
    shell.enter(delete, "1 changed", INSIDE).await?;
    let endless =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n;\r";
    shell.press(endless).await?;
    let stopped = "stopped; the transaction was rolled back";
    shell.interrupt(stopped).await?;
    shell.expect(PROMPT).await?;
    let select = "SELECT degrees FROM measurement;";
    shell.enter(select, "42", PROMPT).await?;
    shell.press("\x04").await?;
    shell.ended().await?;

    // Another day: the newest statement comes back with the arrow.
    let mut shell = Terminal::open(&node, dir.path())?;
    shell.expect(PROMPT).await?;
    shell.enter("\x1b[A", "42", PROMPT).await?;
    shell.press("quit\r").await?;
    shell.ended().await
}

#[tokio::test]
async fn stored_control_characters_never_reach_the_terminal() -> Result<()> {
    const PROMPT: &str = "tidegate> ";
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    let title = "char(27) || ']0;title' || char(7)";
    let create = format!(
        "CREATE TABLE t (a); INSERT INTO t VALUES ({title});
         CREATE TRIGGER no BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT, '\x1b]0;title\x07'); END"
    );
    ok(&node, &create).await?;
    ensure!(ok(&node, "SELECT a FROM t").await? == "\x1b]0;title\x07\n");
    let mut shell = Terminal::open(&node, dir.path())?;
    shell.expect(PROMPT).await?;
    let too_wide = format!("SELECT {}a FROM t;", "1,".repeat(40));
    for line in [&too_wide, ".schema", "DELETE FROM t;"] {
        shell.enter(line, "␛]0;title␇", PROMPT).await?;
    }
    for mode in ["line", "list", "csv", "insert"] {
        shell.enter(&format!(".mode {mode}"), "\n", PROMPT).await?;
        shell
            .enter("SELECT a FROM t;", "␛]0;title␇", PROMPT)
            .await?;
    }
    shell.press("\x04").await?;
    shell.ended().await
}

#[tokio::test]
async fn a_string_over_two_lines_has_no_cr_of_a_script_that_was_saved_with_crlf() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let node = node(dir.path(), "a").await?;
    ok(&node, "CREATE TABLE t (a)").await?;
    let file = dir.path().join("script.sql");
    for first_line in ["-- Windows\r\n", "-- Unix\n"] {
        let insert = "INSERT INTO t VALUES ('a\r\nb');\r\n";
        std::fs::write(&file, [first_line, insert].concat())?;
        ok(&node, &format!(".read '{}'", file.display())).await?;
    }
    let stored = ok(&node, "SELECT group_concat(hex(a)) FROM t").await?;
    ensure!(stored.trim() == "610A62,610D0A62", "{stored}");
    Ok(())
}

#[tokio::test]
async fn a_dump_keeps_line_ends_when_the_shell_of_sqlite_reads_it() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let (from, to) = (node(dir.path(), "a").await?, node(dir.path(), "b").await?);
    let texts = ["a\r\nb", "\r", "it's\\\r\n", "\\r\r\n", "\\r", "a\nb"];
    ok(&from, "CREATE TABLE t (a)").await?;
    for value in texts.map(tidegate_e2e::client::text) {
        let insert = "INSERT INTO t VALUES (?)";
        from.client().execute(insert, &[value]).await.rows()?;
    }
    let query = "SELECT typeof(a), hex(a) FROM t";
    let stored = ok(&from, query).await?;
    let file = dir.path().join("dump.sql");
    std::fs::write(&file, ok(&from, ".dump").await?)?;
    let read = format!(".read '{}'", file.display());
    ok(&to, &read).await?;
    ensure!(ok(&to, query).await? == stored);
    let mut sqlite = Command::new("sqlite3");
    match sqlite.args([":memory:", &read, query]).output().await {
        Ok(output) => ensure!(output.stdout == stored.as_bytes(), "{output:?}"),
        Err(error) => tidegate_e2e::skipped::skip(&format!("sqlite3: {error}")),
    }
    Ok(())
}
