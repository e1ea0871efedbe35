//! Texts as clients send them, with what is left of them.

use super::*;

fn read(text: &[u8]) -> (String, Vec<Value>) {
    let statement = next(text, &mut 0, Rules::default());
    let statement = statement.expect("readable").expect("one");
    let values = statement.slots.into_iter().map(|slot| match slot {
        Slot::Literal(value, _) => value,
        Slot::Variable(name) => Value::Text(name),
        Slot::Given => Value::Null,
    });
    (statement.shape, values.collect())
}

#[test]
fn strings_become_parameters_with_their_escapes_undone() {
    let text = |text: &str| Value::from(text);
    for (sql, shape, values) in [
        (
            &b"SELECT 'O''Re\\'il\\\\ly'"[..],
            "SELECT ?",
            vec![text("O'Re'il\\ly")],
        ),
        (
            b"SELECT \"it's\", 'a\\nb\\0\\Z'",
            "SELECT ?, ?",
            vec![text("it's"), text("a\nb\0\x1a")],
        ),
        (
            b"SELECT 1 WHERE a LIKE '5\\%\\_x'",
            "SELECT 1 WHERE a LIKE ?",
            vec![text("5\\%\\_x")],
        ),
        (b"SELECT 'a' 'b'", "SELECT ?", vec![text("ab")]),
        (
            b"INSERT INTO t VALUES ('\xff\\0')",
            "INSERT INTO t VALUES (?)",
            vec![Value::Blob(vec![255, 0])],
        ),
        (
            b"SELECT x'0aFF', 0x1f2, 0b10, 0x10203040506070809",
            "SELECT x'0aFF', 0x1f2, b'10', _hex ?",
            vec![Value::Blob(vec![1, 2, 3, 4, 5, 6, 7, 8, 9])],
        ),
        (
            b"SELECT _binary 'ab', _utf8mb4'c'",
            "SELECT _binary ?, _utf8mb4 ?",
            vec![Value::Blob(b"ab".to_vec()), text("c")],
        ),
        (
            b"SELECT a FROM `it's` WHERE b = ? AND c = 'd'",
            "SELECT a FROM `it's` WHERE b = ? AND c = ?",
            vec![Value::Null, text("d")],
        ),
        (
            b"SELECT @@session.sql_mode, @a",
            "SELECT ?, ?",
            vec![text("@@session.sql_mode"), text("@a")],
        ),
    ] {
        assert_eq!(read(sql), (shape.to_owned(), values));
    }
}

#[test]
fn strings_that_are_names_or_options_stay() {
    for sql in [
        "SELECT a AS 'b', count(*) 'n', a 'c' FROM t",
        "SELECT GROUP_CONCAT(a SEPARATOR ', ') FROM t",
        "SELECT a->>'$.b' FROM t",
        "SET NAMES 'utf8mb4'",
        "CREATE TABLE t (a ENUM('x','y') DEFAULT 'x')",
        r"SHOW TABLES LIKE 'wp\\_%'",
    ] {
        assert_eq!(read(sql.as_bytes()), (sql.to_owned(), vec![]));
    }
}

#[test]
fn comments_go_and_conditional_ones_hold_statements() {
    for (sql, shape) in [
        ("SELECT 1 -- it's\n, 2 # no\n, 3", "SELECT 1 \n, 2 \n, 3"),
        ("SELECT 1--1", "SELECT 1- -1"),
        ("SELECT /* it's */ 1", "SELECT   1"),
        ("/*!40101 SET NAMES utf8 */;", "SET NAMES utf8"),
        ("/*!99999 SET NAMES utf8 */ SELECT 1", "SELECT 1"),
        ("/*M!100616 SET x */ SELECT 1", "SELECT 1"),
        (
            "SELECT /*!40001 SQL_NO_CACHE */ * FROM t",
            "SELECT   SQL_NO_CACHE   * FROM t",
        ),
    ] {
        assert_eq!(read(sql.as_bytes()).0, shape);
    }
}

#[test]
fn statements_are_taken_one_by_one() {
    let text = b" ;SELECT ';'; \n SELECT 2;-- end";
    let (mut at, mut shapes) = (0, Vec::new());
    while let Some(statement) = next(text, &mut at, Rules::default()).expect("readable") {
        shapes.push(statement.shape);
    }
    assert_eq!(shapes, ["SELECT ?", "SELECT 2"]);
    assert_eq!(at, text.len());
}

#[test]
fn what_does_not_end_is_refused() {
    for sql in [
        "SELECT 'a",
        "SELECT 'a\\",
        "SELECT `a",
        "SELECT /* a",
        "SELECT x'0g'",
    ] {
        assert!(
            next(sql.as_bytes(), &mut 0, Rules::default()).is_err(),
            "{sql}"
        );
    }
}

#[test]
fn modes_change_what_quotes_and_backslashes_are() {
    let rules = Rules {
        ansi_quotes: true,
        no_escapes: true,
        ..Rules::default()
    };
    let statement = next(br#"SELECT "a", 'b\'"#, &mut 0, rules);
    let statement = statement.expect("readable").expect("one");
    assert_eq!(statement.shape, "SELECT `a`, ?");
    assert!(matches!(&statement.slots[..], [Slot::Literal(Value::Text(b), _)] if b == "b\\"));
}

#[test]
fn a_number_becomes_a_parameter_where_any_other_could_stand() {
    for (sql, shape) in [
        (
            "SELECT * FROM t WHERE id = 5 AND n<>7",
            "SELECT * FROM t WHERE id = ? AND n<>?",
        ),
        (
            "SELECT a FROM t WHERE 1=1 AND b1=1",
            "SELECT a FROM t WHERE 1=1 AND b1=?",
        ),
        (
            "SELECT a FROM t WHERE a IN (1, 2, f(3))",
            "SELECT a FROM t WHERE a IN (?, ?, f(3))",
        ),
        (
            "SELECT ROUND(a, 2) FROM t ORDER BY 1 LIMIT 5, 10",
            "SELECT ROUND(a, 2) FROM t ORDER BY 1 LIMIT ?, 10",
        ),
        (
            "INSERT INTO t (a) VALUES (1, ROUND(2, 3)), (4, 5 + 6)",
            "INSERT INTO t (a) VALUES (?, ROUND(2, 3)), (?, 5 + 6)",
        ),
        (
            "UPDATE t SET a = 1, b = b + 1, c = 2 * 3, d = 1.5",
            "UPDATE t SET a = ?, b = b + 1, c = 2 * 3, d = 1.5",
        ),
        (
            "SELECT 1 << 2, a = 99999999999999999999",
            "SELECT 1 << 2, a = 99999999999999999999",
        ),
    ] {
        let statement = next(sql.as_bytes(), &mut 0, Rules::default());
        let statement = statement.expect("readable").expect("one");
        assert_eq!(statement.shape, shape);
    }
}
