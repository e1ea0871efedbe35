//! The limit on the work of translating, over queries and writes.

use crate::{Definitions, Plan, plan};
use tidegate_mysql_schema::limits::with_new_stack;
use tidegate_mysql_schema::testing::context;

/// The bytes of a statement's translation, or the number of its refusal.
fn translated(sql: &str) -> Result<usize, u16> {
    let definitions = Definitions::of(&["CREATE TABLE t (a int, s varchar(9), d date)"]);
    // A test's thread has a smaller stack than those of a node.
    match with_new_stack(0, || Ok(plan(sql, &context(&definitions)))).unwrap() {
        Plan::Run(steps) => Ok(steps.iter().map(|step| step.sql.len()).sum()),
        Plan::Refuse(refusal) => Err(refusal.number),
        other => panic!("{sql}: {other:?}"),
    }
}

/// `form` so many times around itself, in the place of `@`.
fn nested(form: &str, innermost: &str, levels: usize) -> String {
    (0..levels).fold(innermost.to_owned(), |inner, _| form.replace('@', &inner))
}

#[test]
fn nested_operands_do_not_double() {
    for (form, innermost) in [
        ("@ ^ 1", "a"),
        ("NULLIF(@, 1)", "a"),
        ("NULLIF(@, 'x')", "s"),
        ("CASE @ WHEN 1 THEN 2 WHEN 2 THEN 1 END", "a"),
        ("FIELD(BINARY @, 'a', 'b')", "s"),
        ("IF(s = @, 'a', 'b')", "s"),
    ] {
        let sql = format!("SELECT {} AS x FROM t", nested(form, innermost, 25));
        let bytes = translated(&sql);
        assert!(bytes.is_ok_and(|bytes| bytes < 10_000), "{form}: {bytes:?}");
    }
}

#[test]
fn what_multiplies_is_refused() {
    let long = format!("CONCAT({}s)", "s, ".repeat(5_000));
    let stars = nested("SELECT *, *, *, * FROM (@) x", "SELECT * FROM t", 15);
    let recursive = "SELECT (WITH RECURSIVE r AS (@ UNION SELECT 1) SELECT 1) AS x";
    for sql in [
        format!("SELECT {} FROM t", nested("(@ BETWEEN 0 AND 1)", "a", 25)),
        format!(
            "SELECT {} FROM t",
            nested("IF(@ IN (1, s, d), s, s)", "s", 20)
        ),
        format!("SELECT {long} IN ({}1) FROM t", "1, ".repeat(5_000)),
        format!(
            "SELECT {long} AS x FROM t ORDER BY {}x",
            "x, 1, ".repeat(1_000)
        ),
        format!(
            "SELECT {long} AS x FROM t GROUP BY {}1",
            "1, ".repeat(1_000)
        ),
        format!("UPDATE t SET {}a = 1", "a = a + a, ".repeat(40)),
        nested(recursive, "SELECT 1", 17),
        stars,
    ] {
        assert_eq!(translated(&sql), Err(3170), "{sql:.80}");
    }
}
