//! Statements that clients send, and what the session is told by them.

use super::super::literals::{Rules, next};
use super::*;

fn read(sql: &str) -> Result<Option<SessionCommand>, MysqlError> {
    let statement = next(sql.as_bytes(), &mut 0, Rules::default());
    SessionCommand::read(&statement.expect("readable").expect("one"))
}

#[test]
fn transactions_begin_and_end_in_many_words() {
    let end = |keeps, chain| SessionCommand::End {
        keeps,
        chain,
        release: false,
    };
    let begin = |read_only, snapshot| SessionCommand::Begin {
        read_only,
        snapshot,
    };
    for (sql, order) in [
        ("BEGIN", begin(None, false)),
        ("start transaction", begin(None, false)),
        ("START TRANSACTION READ ONLY", begin(Some(true), false)),
        (
            "START TRANSACTION /*!40100 WITH CONSISTENT SNAPSHOT */",
            begin(None, true),
        ),
        ("COMMIT", end(true, false)),
        ("COMMIT AND NO CHAIN", end(true, false)),
        ("ROLLBACK AND CHAIN", end(false, true)),
        (
            "ROLLBACK TO SAVEPOINT `a b`",
            SessionCommand::RollbackTo("a b".into()),
        ),
        ("ROLLBACK WORK TO x", SessionCommand::RollbackTo("x".into())),
        (
            "SAVEPOINT trans2",
            SessionCommand::Savepoint("trans2".into()),
        ),
        ("RELEASE SAVEPOINT x", SessionCommand::Release("x".into())),
        ("USE `shop`", SessionCommand::Use("shop".into())),
        (
            "LOCK TABLES `t` WRITE",
            SessionCommand::Lock {
                wait_s: None,
                tables: vec![("`t`".into(), true)],
            },
        ),
        (
            "LOCK TABLES t a READ /*!32311 LOCAL */, `d`.`u` AS b READ",
            SessionCommand::Lock {
                wait_s: None,
                tables: vec![("t".into(), false), ("`d`.`u`".into(), false)],
            },
        ),
        ("UNLOCK TABLES", SessionCommand::Unlock),
        (
            "SHOW WARNINGS",
            SessionCommand::Warnings {
                only_errors: false,
                offset: 0,
                limit: usize::MAX,
            },
        ),
    ] {
        assert_eq!(read(sql), Ok(Some(order)), "{sql}");
    }
    for sql in [
        "SHOW TABLES",
        "INSERT INTO t VALUES (1)",
        "SELECT 1",
        "SELECT @@a + 1",
        "SELECT a FROM t",
    ] {
        assert_eq!(read(sql), Ok(None), "{sql}");
    }
}

#[test]
fn a_set_names_its_variables_and_their_values() {
    let set = |sql: &str| match read(sql) {
        Ok(Some(SessionCommand::Set(set))) => {
            let set = set.into_iter();
            let texts = set.map(|one| {
                format!(
                    "{}{}={}",
                    if one.is_global { "!" } else { "" },
                    one.name,
                    one.value
                )
            });
            texts.collect::<Vec<_>>().join(" | ")
        }
        other => format!("{other:?}"),
    };
    for (sql, expected) in [
        ("SET NAMES utf8mb4", "names=utf8mb4"),
        (
            "SET NAMES 'utf8mb4' COLLATE 'utf8mb4_bin'",
            "names='utf8mb4' | collation_connection='utf8mb4_bin'",
        ),
        ("SET SESSION sql_mode='A,B'", "sql_mode='A,B'"),
        (
            "SET @OLD=@@SQL_MODE, SQL_MODE='X'",
            "@OLD=@@SQL_MODE | SQL_MODE='X'",
        ),
        (
            "set @@session.a := (SELECT CONCAT(@@a, ',b')), c=1",
            "@@session.a=(SELECT CONCAT(@@a, ',b')) | c=1",
        ),
        ("SET GLOBAL x = 1", "!x=1"),
        (
            "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
            "transaction_isolation='READ-COMMITTED'",
        ),
        ("SET autocommit=0", "autocommit=0"),
    ] {
        assert_eq!(set(sql), expected, "{sql}");
    }
    for sql in ["SET", "SET a", "SET a b", "SET PASSWORD = 'x'"] {
        assert!(read(sql).is_err(), "{sql}");
    }
}

#[test]
fn a_question_names_its_columns_as_they_are_written() {
    let Ok(Some(SessionCommand::Ask(items))) =
        read("SELECT @@version, database() , @a AS b, @@x `y` LIMIT 1")
    else {
        panic!("a question");
    };
    let names: Vec<&str> = items.iter().map(|item| item.name.as_str()).collect();
    assert_eq!(names, ["@@version", "database()", "b", "y"]);
    assert_eq!(items[1].asks, Asked::Function("DATABASE".into()));
    assert_eq!(items[3].asks, Asked::Variable("@@x".into()));
}
