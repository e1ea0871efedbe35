//! RAISE in the WHEN clause of a trigger, and the catalogue in views and triggers.

use super::Twins;

#[test]
fn raise_in_a_when_clause_acts_as_it_does_in_the_body() {
    for (time, action) in ["BEFORE", "AFTER"].into_iter().flat_map(|time| {
        ["IGNORE", "ABORT, 'no'", "FAIL, 'no'", "ROLLBACK, 'no'"].map(|action| (time, action))
    }) {
        let mut twins = Twins::with("CREATE TABLE t (a); CREATE TABLE log (a)");
        for when in [
            "RAISE(#)",
            "CASE new.a WHEN 2 THEN RAISE(#) WHEN 1 THEN 0 ELSE 1 END",
            "new.a = 2 AND RAISE(#)",
            "(iif(new.a IN (SELECT a + 1 FROM log), RAISE(#), 1))",
        ] {
            let when = when.replace('#', action);
            twins.same(&format!(
                "CREATE TRIGGER g {time} INSERT ON t WHEN {when} BEGIN INSERT INTO log VALUES (new.a); END
                 BEGIN
                 INSERT INTO log VALUES (-5)
                 INSERT INTO t VALUES (1), (2), (3)
                 INSERT INTO t VALUES (NULL)
                 SELECT 't', a FROM t UNION ALL SELECT 'log', a FROM log
                 SELECT sql FROM sqlite_schema WHERE name = 'g'
                 ROLLBACK"
            ));
            twins.same("DROP TRIGGER g");
        }
    }
    Twins::with("CREATE TABLE t (a)").fail_with(
        "raise_in_when",
        "CREATE TRIGGER g BEFORE INSERT ON t WHEN new.a OR RAISE(IGNORE) BEGIN SELECT 1; END
         CREATE TRIGGER g BEFORE INSERT ON t WHEN (SELECT RAISE(IGNORE) FROM t) BEGIN SELECT 1; END
         CREATE TRIGGER g BEFORE INSERT ON t WHEN random() > 0 AND RAISE(IGNORE) BEGIN SELECT 1; END",
    );
}

#[test]
fn views_and_triggers_read_the_catalogue_as_it_was_declared() {
    let mut twins = Twins::with(
        "CREATE TABLE Item (Id INTEGER, Name varchar(10) DEFAULT (1+2), price decimal(10, 2) DEFAULT -1, PRIMARY KEY (Id)) WITHOUT ROWID;
         CREATE TABLE signal (n); CREATE TABLE log (name, type, value)",
    );
    twins.same(
        "CREATE VIEW fields AS SELECT name, type, dflt_value FROM pragma_table_info('Item')
         CREATE VIEW outer_fields (a, b, c) AS SELECT * FROM fields
         CREATE VIEW tables AS SELECT l.name, pragma_table_info.type FROM pragma_table_list l, pragma_table_info(l.name) WHERE l.type = 'table' AND l.name NOT LIKE 'sqlite%'
         SELECT * FROM fields
         SELECT * FROM outer_fields
         SELECT * FROM tables
         CREATE TRIGGER g AFTER INSERT ON signal BEGIN INSERT INTO log SELECT name, type, dflt_value FROM pragma_table_info(new.n); END
         CREATE TRIGGER h AFTER DELETE ON signal BEGIN INSERT INTO log SELECT * FROM outer_fields; END
         INSERT INTO signal VALUES ('Item')
         SELECT * FROM log
         DELETE FROM signal
         SELECT * FROM log",
    );
}

#[test]
fn a_trigger_never_reads_the_definition_of_a_view_that_was_replaced() {
    let mut twins = Twins::with(
        "CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 1); CREATE TABLE s (n); CREATE TABLE log (x);
         CREATE VIEW copied AS SELECT (a, b) BETWEEN (0, 0) AND (5, 5) AS b FROM t;
         CREATE VIEW named AS SELECT b FROM t;
         CREATE TRIGGER g AFTER INSERT ON s BEGIN INSERT INTO log SELECT b FROM copied UNION ALL SELECT b FROM named; END",
    );
    twins.fail_with("Drop the trigger first", "DROP VIEW copied");
    twins.same(
        "DROP VIEW named
         CREATE VIEW named AS SELECT 99 AS b
         INSERT INTO s VALUES (1)
         SELECT * FROM log
         DROP TRIGGER g
         DROP VIEW copied",
    );
}
