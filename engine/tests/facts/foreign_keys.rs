//! How the engine enforces foreign keys.

use tidegate_engine::ErrorCode;
use tidegate_engine::adapter::Connection;

use crate::bed::{Bed, fails, integers, run, run_all, texts};

fn enforcing(bed: &Bed, schema: &[&str]) -> Connection {
    let mut connection = bed.capturing();
    run(&mut connection, "PRAGMA foreign_keys = ON");
    run_all(&mut connection, schema);
    connection
}

#[test]
fn a_violation_that_the_statement_removes_is_still_counted() {
    let bed = Bed::new();
    let schema = [
        "CREATE TABLE d(id INTEGER PRIMARY KEY, up REFERENCES d)",
        "INSERT INTO d VALUES (1, NULL), (2, 1)",
    ];
    let mut connection = enforcing(&bed, &schema);
    for sql in ["DELETE FROM d", "DROP TABLE d"] {
        assert_eq!(fails(&mut connection, sql).code(), ErrorCode::ForeignKey);
    }
}

#[test]
fn keys_switched_off_in_a_running_statement_keep_their_actions_and_lose_their_count() {
    let bed = Bed::new();
    let schema = [
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p ON DELETE CASCADE)",
        "CREATE TABLE orphan(c REFERENCES c)",
        "CREATE TABLE restricting(p REFERENCES p ON DELETE RESTRICT)",
        "INSERT INTO p VALUES (1), (2), (3)",
        "INSERT INTO c VALUES (1, 1), (3, 3)",
        "INSERT INTO orphan VALUES (1), (3)",
        "INSERT INTO restricting VALUES (2)",
        "BEGIN IMMEDIATE",
    ];
    let mut connection = enforcing(&bed, &schema);
    connection.ignoring_counted_violations(|connection| {
        run(connection, "DELETE FROM p WHERE id = 1");
        let restricted = fails(connection, "DELETE FROM p WHERE id = 2");
        assert_eq!(restricted.code(), ErrorCode::ForeignKey);
    });
    assert_eq!(integers(&mut connection, "SELECT id FROM c"), [3]);
    let afterwards = fails(&mut connection, "DELETE FROM p WHERE id = 3");
    assert_eq!(afterwards.code(), ErrorCode::ForeignKey);
}

#[test]
fn a_child_that_holds_its_key_as_text_is_missed() {
    let bed = Bed::new();
    let statements = [
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE cascading(p REFERENCES p ON DELETE CASCADE)",
        "CREATE TABLE indexed_child(p TEXT UNIQUE REFERENCES p)",
        "INSERT INTO p VALUES (1)",
        "INSERT INTO cascading VALUES ('1')",
        "INSERT INTO indexed_child VALUES ('01')",
        "DELETE FROM p",
    ];
    let mut connection = enforcing(&bed, &statements);
    assert_eq!(texts(&mut connection, "SELECT p FROM cascading"), ["1"]);
}

#[test]
fn a_deferred_key_counts_one_violation_for_all_children_in_an_index() {
    let bed = Bed::new();
    let statements = [
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p DEFERRABLE INITIALLY DEFERRED)",
        "CREATE INDEX c_p ON c(p)",
        "INSERT INTO p VALUES (1)",
        "INSERT INTO c VALUES (1, 1), (2, 1)",
        "BEGIN IMMEDIATE",
        "DELETE FROM p",
        "DELETE FROM c WHERE id = 1",
        "COMMIT",
    ];
    let mut connection = enforcing(&bed, &statements);
    assert_eq!(integers(&mut connection, "SELECT p FROM c"), [1]);
}

#[test]
fn the_children_of_a_replaced_parent_cancel_other_violations() {
    let bed = Bed::new();
    let statements = [
        "CREATE TABLE q(id INTEGER PRIMARY KEY)",
        "CREATE TABLE p(id INTEGER PRIMARY KEY, q REFERENCES q)",
        "CREATE TABLE c(p REFERENCES p)",
        "CREATE INDEX c_p ON c(p)",
        "INSERT INTO p VALUES (4, NULL)",
        "INSERT INTO c VALUES (4), (4)",
        "REPLACE INTO p VALUES (4, 9), (5, NULL)",
    ];
    let mut connection = enforcing(&bed, &statements);
    assert_eq!(integers(&mut connection, "SELECT sum(q) FROM p"), [9]);
}

#[test]
fn or_fail_keeps_orphans_before_its_error() {
    let bed = Bed::new();
    let schema = [
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p)",
        "BEGIN IMMEDIATE",
    ];
    let mut connection = enforcing(&bed, &schema);
    fails(
        &mut connection,
        "INSERT OR FAIL INTO c VALUES (1, 7), (1, 8)",
    );
    assert_eq!(integers(&mut connection, "SELECT p FROM c"), [7]);
}

#[test]
fn a_column_with_a_key_is_not_dropped_or_leaves_its_key_behind() {
    let bed = Bed::new();
    let schema = [
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(a, small REFERENCES p, Capital REFERENCES p)",
    ];
    let mut connection = enforcing(&bed, &schema);
    let refused = fails(&mut connection, "ALTER TABLE c DROP COLUMN small");
    assert!(refused.to_string().contains("in foreign key definition"));
    run(&mut connection, "ALTER TABLE c DROP COLUMN Capital");
    let text = texts(
        &mut connection,
        "SELECT sql FROM sqlite_schema WHERE name = 'c'",
    );
    assert!(text[0].contains("FOREIGN KEY (Capital)"), "{text:?}");
    let insert = "INSERT INTO c VALUES (1, NULL)";
    assert!(
        fails(&mut connection, insert)
            .to_string()
            .contains("mismatch")
    );
}

#[test]
fn a_parent_key_is_found_only_in_the_order_of_its_index() {
    let bed = Bed::new();
    let schema = [
        "CREATE TABLE p(a, b, PRIMARY KEY (a, b))",
        "CREATE TABLE c(x, y, FOREIGN KEY (y, x) REFERENCES p(b, a))",
        "INSERT INTO p VALUES (1, 2)",
    ];
    let mut connection = enforcing(&bed, &schema);
    let insert = "INSERT INTO c VALUES (1, 2)";
    let inserted = connection.with_regular_keys(|connection| connection.execute(insert, &[]));
    assert_eq!(inserted.unwrap(), 1);
    connection.clear_statements();
    assert!(
        fails(&mut connection, insert)
            .to_string()
            .contains("mismatch")
    );
    // Nor does it protect the children then.
    run(&mut connection, "UPDATE p SET a = 5");
}

#[test]
fn not_null_is_not_parsed_right_behind_a_reference() {
    let bed = Bed::new();
    let mut connection = bed.plain();
    let error = fails(&mut connection, "CREATE TABLE c(p REFERENCES p NOT NULL)");
    assert!(error.to_string().contains("syntax error"), "{error}");
}
