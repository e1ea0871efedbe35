//! Plans that the gate's rewrites for speed replace. Each test shows the engine's plan for a statement as it is written,
//! and for what the gate makes of it. When the first changes, the rule may be obsolete.

use tidegate_engine::Value;
use tidegate_engine::adapter::Connection;
use tidegate_engine::statement_gate::{Limits, Plan, SchemaFacts, inspect};

use crate::bed::{Bed, rows, run_all};

const SCHEMA: [&str; 13] = [
    "CREATE TABLE ship(id INTEGER PRIMARY KEY, name TEXT COLLATE NOCASE, built TEXT NOT NULL, tons INT)",
    "CREATE TABLE cargo(id INTEGER PRIMARY KEY, ship INT NOT NULL, port INT, weight INT)",
    "CREATE TABLE berth(port INT, quay INT, ship INT, PRIMARY KEY (port, quay))",
    "CREATE TABLE crew(id INTEGER PRIMARY KEY, rank, state, name, UNIQUE (rank, state, name))",
    "CREATE INDEX ship_name ON ship(name)",
    "CREATE INDEX ship_built ON ship(built)",
    "CREATE INDEX cargo_ship ON cargo(ship)",
    "CREATE INDEX berth_ship ON berth(ship) WHERE ship IS NOT NULL",
    "CREATE VIEW large AS SELECT id, name FROM ship WHERE tons > 1000",
    "CREATE VIEW loads AS SELECT ship, sum(weight) AS weight FROM cargo GROUP BY ship",
    "INSERT INTO cargo SELECT value, value, value, 1 FROM generate_series(1, 2000)",
    "INSERT INTO berth SELECT id % 2, id, nullif(id, 9) FROM cargo",
    "INSERT INTO crew SELECT id, 'mate', id % 2, id FROM cargo",
];

fn rewritten(connection: &mut Connection, sql: &str) -> String {
    let facts = SchemaFacts::read(connection).unwrap();
    let sql = inspect(sql, &facts, &Limits::default()).unwrap().sql;
    let mut read = |sql: &str, values: &[Value], each: &mut dyn FnMut(Vec<Value>) -> bool| {
        connection.query_all(sql, values)?.into_iter().all(each);
        Ok(())
    };
    let plan = Plan::of(&sql, &[], &facts, &|_| None, &mut read).unwrap();
    plan.sql.map_or(sql, |it| it.to_string())
}

/// What `of` says about the statement as it is written, and as it is rewritten.
fn both<T>(sql: &str, of: impl Fn(&mut Connection, &str) -> T) -> (T, T) {
    let bed = Bed::new();
    let mut connection = bed.plain();
    run_all(&mut connection, &SCHEMA);
    let faster = rewritten(&mut connection, sql);
    (of(&mut connection, sql), of(&mut connection, &faster))
}

fn listed(connection: &mut Connection, sql: &str, column: usize) -> String {
    let text = |row: &Vec<Value>| row[column].as_text().unwrap().to_owned();
    rows(connection, sql)
        .iter()
        .map(text)
        .collect::<Vec<_>>()
        .join("; ")
}

/// Only the plan of the rewritten statement has this step.
#[track_caller]
fn gains(sql: &str, step: &str) {
    let (written, faster) = both(sql, |c, sql| {
        listed(c, &format!("EXPLAIN QUERY PLAN {sql}"), 3)
    });
    assert!(
        !written.contains(step),
        "the engine needs no help: {written}"
    );
    assert!(faster.contains(step), "{faster}");
}

/// Each statement gives the same rows when it is rewritten. Returns its instructions as written and as rewritten.
fn costs(statements: &[String]) -> Vec<(u64, u64)> {
    let bed = Bed::new();
    let mut connection = bed.plain();
    run_all(&mut connection, &SCHEMA);
    run_all(
        &mut connection,
        &[
            "UPDATE cargo SET port = NULL WHERE id IN (3, 4)",
            "CREATE INDEX cargo_port ON cargo(port)",
        ],
    );
    let cost = |sql: &String| {
        let faster = rewritten(&mut connection, sql);
        let [written, faster] = [sql, &faster].map(|sql| {
            let mut found: Vec<String> = rows(&mut connection, sql)
                .iter()
                .map(|row| format!("{row:?}"))
                .collect();
            found.sort();
            (found, connection.instructions_of(sql).unwrap())
        });
        assert_eq!(written.0, faster.0, "{sql}");
        (written.1, faster.1)
    };
    statements.iter().map(cost).collect()
}

/// With each ending, the statement reads a large part of a table unless it is rewritten.
#[track_caller]
fn looks_up(start: &str, endings: &[&str]) {
    let statements: Vec<String> = endings.iter().map(|end| format!("{start} {end}")).collect();
    for (sql, (written, faster)) in statements.iter().zip(costs(&statements)) {
        assert!(
            written > 2000 && faster < 1000,
            "{written}, {faster}: {sql}"
        );
    }
}

#[test]
fn a_value_that_is_not_in_a_subquery_is_compared_with_all_its_rows() {
    let instructions =
        |connection: &mut Connection, sql: &str| connection.instructions_of(sql).unwrap();
    let listed: Vec<String> = (1..=500).map(|n| (-n).to_string()).collect();
    for test in [
        "port IN (SELECT -ship FROM cargo WHERE id <= 500)".to_owned(),
        "port NOT IN (SELECT -ship FROM cargo WHERE id <= 500)".to_owned(),
        "(port, weight) NOT IN (SELECT -ship, id FROM cargo WHERE id <= 500)".to_owned(),
        format!("port IN ({})", listed.join(", ")),
        format!("port NOT IN ({})", listed.join(", ")),
    ] {
        let (written, faster) = both(
            &format!("SELECT count(*) FROM cargo WHERE {test}"),
            instructions,
        );
        assert!(written > 2000 * 500, "{written}: {test}");
        assert!(faster < 2000 * 60, "{faster}: {test}");
    }
}

#[test]
fn a_list_of_row_values_uses_no_index() {
    gains(
        "SELECT ship FROM berth WHERE (port, quay) IN (VALUES (1, 2), (3, 4))",
        "(port=?",
    );
    gains(
        "SELECT * FROM cargo WHERE (ship, port) IN (VALUES (1, 2), (3, 4))",
        "(ship=?",
    );
}

#[test]
fn two_equalities_on_an_index_are_preferred_to_a_list_of_row_ids() {
    gains(
        "SELECT * FROM crew WHERE id IN (5, 6, 7) AND rank = 'mate' AND state = ?",
        "(rowid=?)",
    );
}

#[test]
fn a_view_is_read_whole() {
    gains("SELECT * FROM large WHERE id = 7", "(rowid=?)");
    gains(
        "WITH s AS (SELECT * FROM ship) SELECT name FROM s WHERE id = ?",
        "(rowid=?)",
    );
    gains(
        "SELECT * FROM berth LEFT JOIN large ON large.id = berth.ship",
        "(rowid=?)",
    );
}

#[test]
fn no_condition_goes_into_groups_or_a_union() {
    gains("SELECT * FROM loads WHERE ship = 7", "cargo_ship (ship=?)");
    let union = "SELECT ship FROM cargo UNION ALL SELECT id FROM ship";
    gains(
        &format!("SELECT * FROM ({union}) WHERE ship IN (7, 8)"),
        "cargo_ship (ship=?)",
    );
}

#[test]
fn a_union_is_sorted_whole_for_one_page() {
    let page = "SELECT ship FROM cargo UNION ALL SELECT id FROM cargo ORDER BY 1 DESC LIMIT 3";
    let (written, faster) = both(page, |connection, sql| {
        connection.instructions_of(sql).unwrap()
    });
    assert!(written > 4000 && faster < 400, "{written}, {faster}");
}

#[test]
fn a_maximum_inside_an_expression_scans_the_table() {
    let next = "SELECT coalesce(max(id), 0) + 1, min(ship) FROM cargo";
    let (written, faster) = both(next, |connection, sql| {
        connection.instructions_of(sql).unwrap()
    });
    assert!(written > 2000 && faster < 400, "{written}, {faster}");
}

#[test]
fn a_keyset_gives_no_range() {
    for after in ["(built, id) < (?, ?)", "built < ? OR built = ? AND id < ?"] {
        gains(
            &format!("SELECT * FROM ship WHERE {after} ORDER BY built DESC, id DESC LIMIT 9"),
            "(built<=?)",
        );
    }
}

#[test]
fn an_index_on_the_first_term_of_an_order_is_not_used() {
    gains(
        "SELECT * FROM ship ORDER BY built DESC, tons LIMIT 9",
        "(built>=?)",
    );
}

#[test]
fn a_prefix_gives_no_range() {
    gains(
        "SELECT tons FROM ship WHERE name LIKE 'Mary%'",
        "(name>=? AND name<=?)",
    );
}

#[test]
fn a_join_does_not_start_at_an_indexed_range() {
    gains(
        "SELECT sum(weight) FROM ship JOIN cargo ON cargo.ship = ship.id WHERE built >= ?",
        "(built>=?)",
    );
}

#[test]
fn a_correlated_aggregate_groups_the_whole_table() {
    let heavy = "SELECT c.id FROM ship s JOIN cargo c ON c.ship = s.id \
        WHERE s.tons = 3 AND c.weight > (SELECT avg(weight) FROM cargo WHERE ship = s.id)";
    gains(heavy, "CORRELATED SCALAR SUBQUERY");
}

#[test]
fn the_rewrites_can_be_turned_off() {
    let sql = "SELECT * FROM large WHERE id = 7";
    let bed = Bed::new();
    let mut connection = bed.plain();
    run_all(&mut connection, &SCHEMA);
    let facts = SchemaFacts::read(&mut connection).unwrap();
    let limits = Limits {
        query_rewrites: false,
        ..Limits::default()
    };
    let text = inspect(sql, &facts, &limits).unwrap().sql;
    assert_eq!(text, sql);
}

#[test]
fn a_glob_with_a_prefix_and_an_equality_of_rows_are_scans() {
    gains("SELECT * FROM ship WHERE built GLOB '19*'", "(built>");
    gains(
        "SELECT * FROM berth WHERE (port, quay) = (?, ?)",
        "(port=? AND quay=?)",
    );
}

#[test]
fn the_range_of_a_glob_holds_all_its_matches() {
    let fill = "INSERT OR IGNORE INTO ship(id, built) VALUES (1, 'a'), (2, 'ab'), (3, 'Ab'), (4, 'b'), (5, 'a''b'), \
                (6, 'é1'), (7, 19), (8, 'a&'), (9, 'a' || char(1114111, 1114111))";
    for pattern in [
        "a*",
        "a",
        "a''*",
        "é?",
        "1*",
        "a&*",
        "a[b&]",
        "*b",
        "a\u{10FFFF}*",
    ] {
        let sql = format!("SELECT id FROM ship WHERE built GLOB '{pattern}' ORDER BY +id");
        let (written, faster) = both(&sql, |c, sql| {
            run_all(c, &[fill]);
            rows(c, sql)
        });
        assert!(
            !written.is_empty() && written == faster,
            "{pattern}: {faster:?}"
        );
    }
}

#[test]
fn a_bound_pattern_gets_a_range_unless_a_better_plan_may_exist() {
    gains("SELECT * FROM ship WHERE built GLOB ?", "(built>");
    gains("SELECT * FROM ship WHERE name LIKE ?", "(name>");
    for rest in ["AND id > ?", "ORDER BY id LIMIT 1"] {
        let sql = format!("SELECT * FROM ship WHERE built GLOB ? {rest}");
        let (_, text) = both(&sql, |_, sql| sql.to_owned());
        assert!(!text.contains("glob_start"), "{text}");
    }
}

#[test]
fn the_range_of_a_bound_pattern_holds_all_its_matches() {
    let values = "VALUES ('a'), ('ab'), ('Ab'), ('b'), ('é1'), (19), (1.5), (''), (NULL), ('a*'), ('A%'), ('*b'), \
                  ('%b'), ('é?'), ('a_'), ('a[a-c]'), ('a' || char(0, 98)), (char(1114111)), (x'6162'), (x'612a')";
    for test in ["built GLOB ?", "name LIKE ?", "name GLOB ?", "built LIKE ?"] {
        let sql = format!("SELECT id FROM ship WHERE {test} ORDER BY +id");
        let (written, faster) = both(&sql, |c, sql| {
            run_all(c, &["DELETE FROM ship"]);
            let (values, mut found) = (rows(c, values), Vec::new());
            // The blobs come last, because a stored one widens every range.
            for value in &values {
                let insert = "INSERT OR IGNORE INTO ship(name, built) VALUES (?1, ?1)";
                c.query_all(insert, value).unwrap();
                found.extend(values.iter().map(|it| c.query_all(sql, it).unwrap()));
            }
            found
        });
        assert!(written.iter().any(|it| it.len() > 1), "{test}");
        assert_eq!(written, faster, "{test}");
    }
}

#[test]
fn a_column_in_brackets_uses_no_index() {
    looks_up(
        "SELECT c.id FROM cargo c",
        &[
            "WHERE (id) = ('5')",
            "WHERE (c.ship) IN (SELECT port FROM cargo WHERE id < 6)",
            "LEFT JOIN cargo d ON (d.ship) = (c.id) WHERE c.id = 5",
        ],
    );
}

#[test]
fn a_comparison_does_not_select_an_index_without_nulls() {
    looks_up(
        "SELECT * FROM berth WHERE",
        &["ship = 7", "ship IN (8, 9, NULL)"],
    );
    gains("DELETE FROM berth WHERE ship = ?", "berth_ship (ship=?)");
}

#[test]
fn a_subquery_is_read_whole_to_test_one_value() {
    looks_up(
        "SELECT * FROM cargo WHERE id = '3' AND id",
        &[
            "IN (SELECT ship FROM cargo)",
            "NOT IN (SELECT ship FROM cargo)",
            "NOT IN (SELECT port FROM cargo)",
        ],
    );
}

#[test]
fn a_list_is_not_searched_in_the_second_column_of_a_key() {
    looks_up(
        "SELECT * FROM berth WHERE",
        &[
            "port = 1 AND quay IN (5, '7', 5, 6, NULL)",
            "port = 1 AND quay IN (SELECT ship FROM cargo WHERE id < 6)",
            "port = 1 AND quay = 5 OR port = 1 AND quay = 7",
            "(port, quay) IN ((1, 5), (0, 6), (0, 7))",
            "(port, quay) IN (SELECT weight, port FROM cargo WHERE id < 6)",
        ],
    );
    for key in ["port = ? AND quay IN (?, ?)", "(port, quay) = (?, ?)"] {
        gains(
            &format!("DELETE FROM berth WHERE {key}"),
            "(port=? AND quay=?)",
        );
    }
}

#[test]
fn each_column_of_a_primary_key_is_taken_for_unique() {
    let bed = Bed::new();
    let mut connection = bed.plain();
    run_all(&mut connection, &SCHEMA);
    run_all(
        &mut connection,
        &["CREATE INDEX berth_port ON berth(port, ship)"],
    );
    let sql = "EXPLAIN QUERY PLAN SELECT * FROM berth WHERE port = 1 AND quay = 7";
    let faster = rewritten(&mut connection, sql);
    assert!(listed(&mut connection, sql, 3).contains("berth_port (port=?)"));
    assert!(listed(&mut connection, &faster, 3).contains("(port=? AND quay=?)"));
}

#[test]
fn an_index_of_a_call_serves_only_if_it_spells_the_column_as_the_table_does() {
    let bed = Bed::new();
    let mut connection = bed.plain();
    run_all(
        &mut connection,
        &["CREATE TABLE t(Mail)", "CREATE INDEX i ON t(lower(mail))"],
    );
    let sql = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE lower(mail) = 'a'";
    assert_eq!(listed(&mut connection, sql, 3), "SCAN t");
    run_all(&mut connection, &["CREATE INDEX j ON t(lower(Mail))"]);
    let plan = listed(&mut connection, &format!("{sql} AND 1"), 3);
    assert!(plan.starts_with("SEARCH"), "{plan}");
}

#[test]
fn a_page_behind_a_row_value_begins_at_the_first_row_of_its_first_column() {
    looks_up(
        "SELECT * FROM berth WHERE",
        &[
            "(port, quay) > (0, 1900) ORDER BY port, quay LIMIT 3",
            "(port, quay) <= (1, 101) ORDER BY port DESC, quay DESC LIMIT 2 OFFSET 1",
            "port > 0 OR port = 0 AND quay > 1996 ORDER BY port, quay LIMIT 4",
        ],
    );
}

#[test]
fn a_join_by_row_values_or_by_between_is_not_searched() {
    looks_up(
        "SELECT * FROM cargo c LEFT JOIN berth b ON",
        &[
            "(b.port, b.quay) = (c.weight, c.id) WHERE c.id = 7",
            "b.port = c.weight AND b.quay BETWEEN 5 AND 9 WHERE c.id = 7",
        ],
    );
}

#[test]
fn a_maximum_behind_an_equality_reads_its_whole_group() {
    looks_up(
        "SELECT",
        &["coalesce(max(quay), 0) + 1 FROM berth WHERE port = 1"],
    );
}

#[test]
fn a_page_by_a_column_with_nulls_sorts_all_rows() {
    looks_up(
        "SELECT * FROM cargo",
        &[
            "ORDER BY port NULLS LAST LIMIT 3",
            "ORDER BY port DESC NULLS FIRST LIMIT 3",
            "ORDER BY port, ship LIMIT 3",
            "ORDER BY port DESC, ship LIMIT 2 OFFSET 1",
            "WHERE port IS NOT NULL ORDER BY port DESC, ship LIMIT 3",
        ],
    );
    costs(&["SELECT * FROM cargo ORDER BY port DESC, ship LIMIT 3 OFFSET 1996".into()]);
}

#[test]
fn a_page_in_an_order_that_no_index_gives_sorts_all_rows() {
    let bed = Bed::new();
    let mut connection = bed.plain();
    run_all(&mut connection, &SCHEMA);
    // Many rows are equal by these keys, and must keep their order from page to page.
    for sql in [
        "SELECT * FROM cargo ORDER BY port % 7 LIMIT 9",
        "SELECT * FROM cargo ORDER BY port % 7 DESC LIMIT 9 OFFSET 280",
        "SELECT id, nullif(port % 9, 4) AS n FROM cargo ORDER BY n DESC NULLS FIRST LIMIT 9",
        "SELECT id FROM cargo ORDER BY char(65 + port % 2 * 32) COLLATE NOCASE, -port / 9 LIMIT 9",
        "SELECT * FROM cargo c LEFT JOIN ship s ON s.id = c.ship ORDER BY c.port / 3 DESC LIMIT 9",
    ] {
        let faster = rewritten(&mut connection, sql);
        let [written, faster] = [sql, &faster].map(|sql| {
            let sorted = listed(&mut connection, &format!("EXPLAIN {sql}"), 1);
            let (scan, _) = sorted.split_once("; Next").unwrap();
            (rows(&mut connection, sql), scan.contains("SorterInsert"))
        });
        assert_eq!(written.0, faster.0, "{sql}");
        assert!(written.1 && !faster.1, "{sql}");
    }
}

#[test]
fn no_condition_goes_into_the_partitions_of_a_window() {
    let start = "SELECT * FROM (SELECT ship, count(*) OVER (PARTITION BY ship) AS n";
    looks_up(start, &["FROM cargo) WHERE ship = 7"]);
    costs(&[format!(
        "{start}, count(*) OVER (PARTITION BY weight) AS m FROM cargo) WHERE ship = 7"
    )]);
}
