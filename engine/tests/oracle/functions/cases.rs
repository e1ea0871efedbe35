//! What generated calls do not show: failures inside writes, plans, and values that earlier releases stored.

use super::chains::Given;
use super::pair::{Pair, Trial};

/// Runs each line on both sides. They must give the same rows, or both fail.
pub fn agree(pair: &mut Pair, script: &str) {
    for sql in script.lines() {
        let (ours, theirs) = (pair.ours(sql, &[]), pair.theirs(sql, &[]));
        assert!(
            ours.as_ref().ok() == theirs.as_ref().ok(),
            "{sql}: {ours:?}, not {theirs:?}"
        );
    }
}

pub fn told(pair: &mut Pair, sql: &str) -> String {
    match pair.ours(sql, &[]) {
        Ok(rows) => rows
            .concat()
            .iter()
            .map(Given::literal)
            .collect::<Vec<_>>()
            .join(" "),
        Err(message) => message,
    }
}

#[test]
fn queries_views_and_triggers_give_sqlites_answers() {
    let mut pair = Pair::new();
    agree(
        &mut pair,
        r#"CREATE TABLE t (part, n, doc, step)
        CREATE TABLE seen (v)
        INSERT INTO t VALUES (1, 1, '[7,[8]]', '[1]'), (1, 4, '[]', 0), (2, 5, '{"caf\u00e9":1,"a\/b":2}', 'café'), (2, 9, '[1]', '[#-1]')"#,
    );
    for query in [
        "json_insert(doc, '$[#]', NULL, '$[#]', 2, '$[#]', '') FROM t",
        "jsonb_insert(doc, '$[#]', 2) FROM t",
        "json_group_object(key, value) FROM t, json_each(doc)",
        "json_group_array(value) FROM (SELECT value FROM t, json_each(doc))",
        "json_array(coalesce(v, 0)) FROM (SELECT * FROM (SELECT n, value AS v FROM t, json_tree(doc)) WHERE n > 1)",
        "json || root FROM t, json_tree(doc, '$[1]')",
        "json_array(doc -> '[1]', doc ->> '[1]', doc -> step, doc ->> step) FROM t",
        "json_group_array(doc -> step) FROM t GROUP BY part",
        "json_object('all', (SELECT json_group_array(n) FROM t u WHERE u.part = t.part)) FROM t GROUP BY part",
        "json_group_array(coalesce((SELECT json_extract(doc, '$[1]')), n)) FROM t GROUP BY part",
        "json_array((SELECT json(doc) FROM t u WHERE u.n <= t.n ORDER BY rowid DESC), row_number() OVER ()) FROM t",
        "doc LIKE '[11%' ESCAPE part FROM t",
        "percentile(n, 25) FROM t GROUP BY part",
        "percentile_cont(n + 1, 0.3) + percentile_disc(abs(n), 0.9) FROM t",
        "length(printf('%.*c', 2000000, 'x'))",
    ] {
        agree(
            &mut pair,
            &format!(
                "BEGIN
                SELECT {query}
                CREATE VIEW shown (v) AS SELECT {query}
                SELECT * FROM shown
                CREATE TRIGGER fill AFTER INSERT ON args BEGIN INSERT INTO seen SELECT {query}; END
                INSERT INTO args (id) VALUES (1)
                SELECT * FROM seen
                ROLLBACK"
            ),
        );
    }
}

#[test]
fn a_write_in_which_a_function_fails_leaves_nothing() {
    let mut pair = Pair::new();
    agree(
        &mut pair,
        "CREATE TABLE docs (id INTEGER PRIMARY KEY, doc)
        CREATE TABLE plain (v)
        CREATE TABLE keyed (id INTEGER PRIMARY KEY, doc)
        CREATE INDEX one ON keyed (doc)
        CREATE INDEX two ON keyed (json_extract(doc, '$[0]'))
        CREATE INDEX three ON keyed (doc, id)
        CREATE TRIGGER copy AFTER INSERT ON items BEGIN INSERT INTO plain SELECT json_array(iif(id = 1, 1, x'ff')) FROM docs; END
        INSERT INTO docs VALUES (1, '[1, 2]'), (2, '{bad')
        INSERT INTO keyed VALUES (1, '[1]')",
    );
    let check = "SELECT * FROM docs\nSELECT * FROM plain\nSELECT * FROM keyed\nSELECT * FROM items\nPRAGMA integrity_check";
    for (write, may_end_transaction) in [
        ("INSERT INTO plain VALUES (json_array(x'ff'))", false),
        (
            "INSERT INTO plain SELECT json_array(iif(json_valid(doc), 1, x'ff')) FROM docs",
            false,
        ),
        (
            "UPDATE OR IGNORE docs SET doc = json_array(iif(json_valid(doc), 1, x'ff'))",
            false,
        ),
        ("INSERT INTO items (id) VALUES (1)", false),
        ("INSERT OR IGNORE INTO items (id) VALUES (1)", false),
        (
            "INSERT OR FAIL INTO plain SELECT json_array(iif(json_valid(doc), 1, x'ff')) FROM docs",
            false,
        ),
        (
            "INSERT INTO plain VALUES ('{bad') RETURNING json_array(CAST(v AS BLOB))",
            false,
        ),
        (
            "INSERT INTO plain VALUES ('ab') RETURNING v LIKE v ESCAPE v",
            false,
        ),
        (
            "UPDATE docs SET doc = '{' WHERE id = 1 RETURNING json_array(iif(json_valid(doc), 1, x'ff'))",
            false,
        ),
        (
            "DELETE FROM docs WHERE id = 2 RETURNING json_array(iif(json_valid(doc), 1, x'ff'))",
            false,
        ),
        (
            "INSERT INTO plain SELECT value FROM docs, json_each(doc)",
            true,
        ),
        (
            "INSERT INTO plain SELECT median(CASE id WHEN 1 THEN 1 ELSE doc END) FROM docs GROUP BY id",
            true,
        ),
        ("INSERT INTO keyed VALUES (2, '{bad')", true),
        ("UPDATE keyed SET doc = '{bad' WHERE id = 1", true),
        ("INSERT OR FAIL INTO plain SELECT json(doc) FROM docs", true),
        ("UPDATE OR IGNORE docs SET doc = json(doc)", true),
        ("INSERT INTO plain VALUES ('{bad') RETURNING json(v)", true),
    ] {
        // The second is the next statement of the writer, whose commit would take along what was left.
        agree(
            &mut pair,
            &format!("{write}\nREPLACE INTO args (id) VALUES (1)\n{check}"),
        );
        pair.ours("BEGIN", &[]).unwrap();
        assert!(pair.ours(write, &[]).is_err(), "{write}");
        let is_committed = pair.ours("COMMIT", &[]).is_ok();
        assert!(is_committed || may_end_transaction, "{write}");
        pair.ours("ROLLBACK", &[]).ok();
        agree(&mut pair, check);
    }
}

#[test]
fn indexes_on_replaced_functions_are_used() {
    let mut pair = Pair::new();
    let keys = [
        "json_extract(c0, '$.a')",
        "c0 ->> '$.a[0]'",
        "c0 ->> 'a'",
        "c0 -> -1",
        "printf('%5s', c0)",
        "round(c0, 2)",
        "c0 || c1",
        "hex(c0 || 'a')",
        "c0 -> 'a' ->> '[1]'",
        "CAST(c0 AS NUMERIC)",
    ];
    for key in keys {
        agree(
            &mut pair,
            &format!("DROP INDEX IF EXISTS found\nCREATE INDEX found ON items ({key})"),
        );
        let plan = told(
            &mut pair,
            &format!("EXPLAIN QUERY PLAN SELECT * FROM items WHERE {key} = char(65)"),
        );
        assert!(
            plan.contains("SEARCH items USING INDEX found"),
            "{key}: {plan}"
        );
    }
}

#[test]
fn a_replaced_function_of_constants_is_called_once() {
    let program = told(
        &mut Pair::new(),
        "EXPLAIN SELECT id FROM items WHERE c0 = printf('%d', json_extract('1', '$'))",
    );
    assert!(
        program.find("'Function'") > program.find("'Halt'"),
        "{program}"
    );
}

#[test]
fn jsonb_that_the_engine_wrote_is_read_as_it_was_meant() {
    let sql =
        "SELECT json(x'2b1431'), json_extract(x'4b34313233', '$[0]'), json(x'6c376122621331')";
    assert_eq!(told(&mut Pair::new(), sql), r#"'[1]' (123) '{"a\"b":1}'"#);
}

#[test]
fn a_time_beyond_the_calendar_is_null_or_an_error() {
    let mut pair = Pair::new();
    for (call, expected) in [
        (
            "time_fmt_iso(time_date(2024, 14, 0, 25, -1, 3, 4, 3600))",
            "'2025-01-31T23:59:03.000000004Z'",
        ),
        (
            "time_fmt_iso(time_add_date(make_date(2024, 2, 29), 1, -1, 2))",
            "'2025-01-30T00:00:00Z'",
        ),
        ("time_to_nano(time_add(time_unix(1), -5))", "(999999995)"),
        ("make_date(2024, 1, 2147483647)", "NULL"),
        ("make_timestamp(2024, 1, 1, 4294967296, 0, 0)", "NULL"),
        (
            "time_add(time_date(262142, 12, 31), 1 << 62)",
            "out of range",
        ),
        (
            "time_add_date(time_unix(0), 0, 0, 2147483647)",
            "out of range",
        ),
    ] {
        let answer = told(&mut pair, &format!("SELECT {call}"));
        assert!(answer.ends_with(expected), "{call}: {answer}");
    }
}

#[test]
fn a_call_that_cannot_run_is_not_stored() {
    let mut pair = Pair::new();
    for (call, expected) in [
        ("missing(1)", "no such function: missing"),
        ("abs(1, 2)", "wrong number of arguments to function abs()"),
        ("median(1) OVER ()", "aggregate_window"),
        ("bm25(1)", "needs an FTS5 table"),
        ("('a' MATCH 'b')", "needs an FTS5 table"),
    ] {
        for object in [
            "VIEW v AS SELECT @",
            "TRIGGER r AFTER INSERT ON items BEGIN SELECT @; END",
            "TABLE t (a CHECK (@))",
            "TABLE t (a DEFAULT (@))",
            "INDEX i ON items (c0 + @)",
        ] {
            let answer = told(&mut pair, &format!("CREATE {}", object.replace('@', call)));
            assert!(answer.contains(expected), "{object}, {call}: {answer}");
        }
    }
    assert!(
        told(&mut pair, "CREATE TABLE t (a CHECK (median(a)))").contains("misuse of aggregate")
    );
}

#[test]
fn a_view_takes_the_numbers_of_arguments_that_sqlite_takes() {
    let mut pair = Pair::new();
    let functions = super::signatures::all(&mut pair);
    let is_wrong = |outcome: super::chains::Outcome| {
        outcome.is_err_and(|error| error.contains("wrong number"))
    };
    for function in functions
        .iter()
        .filter(|it| it.is_compared && !it.name.contains('{'))
    {
        for count in 0..5 {
            let over = if function.role == super::Role::Window {
                "OVER ()"
            } else {
                ""
            };
            let query = format!(
                "SELECT {} {over}",
                function.sql(&vec!["0.5".to_owned(); count])
            );
            // The name is taken, so that nothing is written.
            let ours = pair.ours(&format!("CREATE VIEW items AS {query}"), &[]);
            assert_eq!(
                is_wrong(ours),
                is_wrong(pair.theirs(&query, &[])),
                "{query}"
            );
        }
    }
}

#[test]
fn a_json_number_becomes_the_nearest_real() {
    let mut pair = Pair::new();
    let sql = "SELECT atom FROM json_tree('2.06996666666667e204')";
    assert_eq!(
        pair.ours(sql, &[]),
        Ok(vec![vec![Given::Real(2.069_966_666_666_67e204)]])
    );
    pair.run(&Trial {
        is_compared: true,
        statements: vec![(sql.to_owned(), Vec::new())],
        ..Trial::default()
    });
    assert_eq!(pair.report(), 0);
}

#[test]
fn json_keeps_exact_digits_and_long_indexes_where_sqlite_does_not() {
    let mut pair = Pair::new();
    let sql = "SELECT json_quote(9.176466666666667e204), '[5,6]' -> 4294967297";
    assert_eq!(told(&mut pair, sql), "'9.17646666666667e+204' NULL");
    assert_ne!(pair.ours(sql, &[]), pair.theirs(sql, &[]));
}

#[test]
#[rustfmt::skip]
fn differences_at_the_ends_of_ranges_have_known_causes() {
    let (mut pair, text) = (Pair::new(), |it: &str| Given::Text(it.to_owned()));
    for (name, query, args) in [
        ("{} -> {}", "? -> ?", vec![text("[5,6]"), Given::Integer((1 << 53) + 1)]),
        ("sum", "sum(column1) FROM (VALUES (?), (6), (?))", vec![Given::Integer(i64::MAX), text("5.")]),
        ("unixepoch", "unixepoch(?, ?, ?, ?)", vec![Given::Real(5_373_484.4), text("weekday 0"), text("utc"), text("-7000 hours")]),
    ] {
        let statements = vec![(format!("SELECT {query}"), args.clone())];
        pair.run(&Trial { name: name.to_owned(), is_compared: true, args, statements, cleanup: None });
    }
    assert_eq!(pair.report(), 0);
}
