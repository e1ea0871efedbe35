//! The `value` of `json_each` still counts as JSON behind a table that only filters and joins.

use super::Twins;

const DOCS: &str = r#"
    CREATE TABLE d (id INTEGER PRIMARY KEY, doc);
    INSERT INTO d VALUES (1, '[[1], {"a": 2}, "[3]", "null", 4.5, null, true]'), (2, '[{"b": 1}]');
    CREATE VIEW plain AS SELECT d.id AS n, value AS v FROM d, json_each(doc);
    CREATE VIEW named (n, v) AS SELECT * FROM plain;
    CREATE TABLE log (x); CREATE TABLE signal (n);"#;
const ELEMENTS: &str = "SELECT d.id AS n, value AS v FROM d, json_each(doc)";

#[test]
fn every_kind_of_table_passes_json_on_to_every_reader() {
    let mut twins = Twins::with(DOCS);
    let tables = [
        (String::new(), format!("({ELEMENTS})")),
        (
            String::new(),
            format!("(SELECT * FROM ({ELEMENTS}) WHERE n > 0)"),
        ),
        (String::new(), "plain".to_owned()),
        (String::new(), "named".to_owned()),
        (format!("WITH w AS ({ELEMENTS})"), "w".to_owned()),
        (
            format!("WITH w (a, b) AS ({ELEMENTS}), u (n, v) AS (SELECT * FROM w)"),
            "u".to_owned(),
        ),
    ];
    for (with, table) in tables {
        for reader in [
            "json_group_array(v) FROM #",
            "json_group_array(e.v) FROM # e GROUP BY n",
            "json_object('n', n, 'v', coalesce(v, 'none')) FROM #",
            "json_set('{}', '$.a', CASE WHEN n = 1 THEN v END) FROM #",
            "(SELECT json_group_array(v) FROM # WHERE n = o.id + 1) FROM d o",
            "json_array(v, v || '') FROM d JOIN # e ON n = id",
        ] {
            let query = format!("{with} SELECT {}", reader.replace('#', &table));
            twins.same(&format!(
                "{query}
                 CREATE VIEW shown (x) AS {query}
                 SELECT * FROM shown
                 CREATE TRIGGER g AFTER INSERT ON signal BEGIN INSERT INTO log {query}; END
                 INSERT INTO signal VALUES (1)
                 INSERT INTO log {query}
                 SELECT * FROM log"
            ));
            twins.run("DROP TRIGGER g; DROP VIEW shown; DELETE FROM log");
        }
        twins.same(&format!(
            "{with} SELECT *, json_array(v), e.* FROM {table} e
             BEGIN
             {with} UPDATE d SET doc = json_array(v) FROM {table} e WHERE n = id AND n = 2
             SELECT * FROM d
             ROLLBACK"
        ));
    }
}

#[test]
fn a_table_that_sorts_or_removes_duplicates_gives_text() {
    Twins::with(DOCS).same(&format!(
        "SELECT json_group_array(v) FROM ({ELEMENTS} ORDER BY 2)
         SELECT json_array(v) FROM (SELECT DISTINCT v FROM plain)"
    ));
}

#[test]
fn a_column_that_a_join_merges_keeps_the_values_of_both_tables() {
    Twins::with("CREATE TABLE tags (tag TEXT); INSERT INTO tags VALUES ('b'), ('c')").same(
        r#"WITH n AS (SELECT value AS tag FROM json_each('["a", "b"]')) SELECT json_array(tag) FROM n FULL JOIN tags USING (tag)
           WITH n AS (SELECT value FROM json_each('[1, 2]')), m AS (SELECT value FROM json_each('[2.0]')) SELECT json_array(value) FROM n NATURAL JOIN m"#,
    );
}
