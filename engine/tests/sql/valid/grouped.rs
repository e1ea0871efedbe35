//! An expression has the value of its own row or group, whichever index finds the rows.

use super::Twins;

const TABLES: &str = r#"
    CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT, n INT, doc TEXT, g INT);
    INSERT INTO t VALUES (1,'B',1,'{"k":"x","o":[1]}',1),(2,'a',3,'{"k":"y","o":[2]}',1),(3,'C',5,'{"k":"x","o":[3]}',2),(4,NULL,7,'{"k":"z"}',2);
    CREATE TABLE u(id INTEGER PRIMARY KEY, a TEXT, x INT);
    INSERT INTO u VALUES (1,'c',1),(2,'a',2),(3,'q',9),(4,'b',3);
    CREATE VIEW codes AS SELECT id, lower(a) AS code FROM t WHERE lower(a) > '' GROUP BY id;"#;

const INDEXES: &str = "
    CREATE INDEX i1 ON t(lower(a));
    CREATE INDEX i2 ON t(n/2);
    CREATE INDEX i3 ON t(json_extract(doc,'$.k'));
    CREATE INDEX i4 ON t(coalesce(a,'none'));
    CREATE INDEX i5 ON t(n > 2);
    CREATE INDEX i6 ON t(doc->>'k');
    CREATE INDEX i7 ON t(n + 1);
    CREATE INDEX i8 ON t(n > g);
    CREATE INDEX i9 ON t(n BETWEEN g AND 3);
    CREATE INDEX i10 ON t(n IN ('1', 5));
    CREATE INDEX i11 ON t(a IS NULL);
    CREATE INDEX i12 ON t(CAST(n AS TEXT));
    CREATE INDEX i13 ON t(CASE g WHEN '1' THEN 'x' END);";

#[test]
fn an_indexed_expression_has_the_value_of_its_own_row() {
    let mut twins = Twins::with(TABLES);
    twins.run(INDEXES);
    twins.same(
        "
        SELECT json_extract(doc,'$.k'), count(*) FROM t GROUP BY json_extract(doc,'$.k')
        SELECT json_extract(doc,'$.k'), count(*) FROM t GROUP BY 1 ORDER BY 1
        SELECT json_extract(doc,'$.k') k, count(*) FROM t WHERE json_extract(doc,'$.k') > '' GROUP BY k HAVING k = 'x'
        SELECT doc->>'k', count(*) FROM t GROUP BY 1 ORDER BY 1
        SELECT lower(a) || count(*) FROM t WHERE lower(a) = 'b'
        SELECT coalesce(a,'none'), count(*) FROM t WHERE coalesce(a,'none') = 'zz'
        SELECT n > 2, count(*) FROM t WHERE (n > 2) = 1 GROUP BY id
        SELECT u.id, lower(t.a) FROM u LEFT JOIN t ON lower(t.a) = u.a GROUP BY u.id
        SELECT u.id, lower(t.a), coalesce(t.a,'none') FROM u RIGHT JOIN t ON lower(t.a) = u.a
        SELECT u.id, lower(t.a), coalesce(t.a,'none') FROM u FULL JOIN t ON lower(t.a) = u.a
        SELECT u.id, coalesce(t.a,'none') FROM u FULL JOIN t ON coalesce(t.a,'none') = u.a
        SELECT u.id, coalesce(t.a,'none') FROM t FULL JOIN u ON t.id = u.x WHERE coalesce(t.a,'none') > 'A'
        SELECT u.id, lower(t.a) FROM t JOIN u ON u.x = t.n WHERE lower(t.a) > 'a'
        SELECT u.id, lower(t.a) FROM t CROSS JOIN u ON u.x = t.n WHERE lower(t.a) IN ('a','b')
        SELECT u.id, lower(t.a) FROM t LEFT JOIN u ON u.x = t.n WHERE lower(t.a) >= 'a'
        SELECT u.id, lower(t.a) FROM t INDEXED BY i1 JOIN u ON u.x = t.n
        SELECT DISTINCT lower(a), g FROM t WHERE lower(a) > '' ORDER BY g, 1
        SELECT id, lower(a) FROM t WHERE lower(a) = 'a' OR n/2 = 2
        SELECT id, lower(a) IN (SELECT a FROM u WHERE x > 1) FROM t WHERE lower(a) > '' GROUP BY id
        SELECT id, (SELECT x FROM u WHERE u.a = lower(t.a)) FROM t WHERE lower(a) > '' GROUP BY id
        SELECT id FROM t WHERE lower(a) > '' AND EXISTS (SELECT 1 FROM u WHERE u.a = lower(t.a) AND x > 1)
        SELECT id FROM t WHERE lower(a) > '' GROUP BY id HAVING lower(a) = 'a'
        SELECT id FROM t WHERE lower(a) > '' GROUP BY id ORDER BY lower(a) DESC
        SELECT a AS x FROM t WHERE lower(a) > '' GROUP BY id HAVING lower(x) = 'c'
        SELECT id, rank() OVER (ORDER BY lower(a)) FROM t WHERE lower(a) > '' GROUP BY id ORDER BY id
        SELECT lower(a), count(*) FROM t GROUP BY lower(a) ORDER BY lower(a)
        SELECT lower(a), max(n) FROM t WHERE lower(a) > '' GROUP BY g
        SELECT id, 1 + n FROM t WHERE n + 1 > 0 GROUP BY id
        SELECT id, n > g FROM t WHERE (n > g) >= 0 GROUP BY id
        SELECT id, n BETWEEN g AND 3 FROM t WHERE (n BETWEEN g AND 3) >= 0 GROUP BY id
        SELECT id, n IN ('1', 5) FROM t WHERE (n IN ('1', 5)) >= 0 GROUP BY id
        SELECT id, a IS NULL FROM t WHERE (a IS NULL) >= 0 GROUP BY id
        SELECT id, CAST(n AS TEXT) = 3 FROM t WHERE CAST(n AS TEXT) > '' GROUP BY id
        SELECT id, CASE g WHEN '1' THEN 'x' END FROM t WHERE CASE g WHEN '1' THEN 'x' END > '' GROUP BY id
        SELECT * FROM codes",
    );
}

#[test]
fn an_indexed_expression_among_the_results_of_a_join_has_its_value() {
    let schema = "CREATE TABLE a(n INT, s TEXT); CREATE TABLE b(id INT, code TEXT, n INT, s TEXT);
        CREATE INDEX trimmed ON b(trim(s), n DESC);
        INSERT INTO a VALUES (-1, 'fr'); INSERT INTO b VALUES (32, 'x', -1, 'de');";
    Twins::with(schema).same("SELECT trim(b.s) FROM b JOIN a ON b.n = a.n");
}

#[test]
fn a_delete_removes_the_rows_that_having_has_chosen() {
    let mut twins = Twins::with(TABLES);
    twins.run(INDEXES);
    twins.same(
        "DELETE FROM u WHERE id IN (SELECT u.id FROM u LEFT JOIN t ON lower(t.a) = u.a GROUP BY u.id HAVING lower(t.a) = 'a')
        SELECT * FROM u",
    );
}

#[test]
fn a_trigger_stays_right_beside_an_index_that_is_created_after_it() {
    let mut twins = Twins::with(TABLES);
    twins.run(
        "CREATE TABLE log(id, code); CREATE TABLE signal(n); CREATE TABLE invite(email TEXT, n);
        INSERT INTO invite VALUES ('a', 7), ('c', 8);
        CREATE TRIGGER own AFTER INSERT ON signal WHEN new.n = 1 BEGIN
            INSERT INTO log SELECT id, lower(a) FROM t WHERE lower(a) > '' GROUP BY id; END;
        CREATE TRIGGER viewed AFTER INSERT ON signal WHEN new.n = 2 BEGIN INSERT INTO log SELECT * FROM codes; END;
        CREATE TRIGGER joined AFTER INSERT ON signal WHEN new.n = 3 BEGIN
            INSERT INTO log SELECT invite.n, t.id FROM t JOIN invite ON invite.email = lower(t.a); END;",
    );
    twins.run(INDEXES);
    for signal in 1..=3 {
        twins.same(&format!(
            "INSERT INTO signal VALUES ({signal})\nSELECT * FROM log\nDELETE FROM log"
        ));
    }
}

#[test]
fn a_check_tests_the_new_value_of_an_expression_by_whose_index_the_row_was_found() {
    let schema = "CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT CHECK (lower(a) <> 'x'), n INT, CHECK (n * 2 < 20));
        CREATE UNIQUE INDEX folded ON t(lower(a));
        CREATE INDEX doubled ON t(2 * n);
        CREATE TABLE signal(a);
        CREATE TRIGGER g AFTER INSERT ON signal BEGIN UPDATE t SET a = new.a WHERE lower(a) = 'c'; END;
        INSERT INTO t VALUES (1, 'B', 1), (2, 'a', 3), (3, 'C', 5);";
    Twins::with(schema).same(
        "UPDATE t SET a = 'X' WHERE lower(a) = 'b'
        UPDATE t SET a = 'X' WHERE lower(a) > 'b'
        UPDATE t SET n = 10 WHERE 2 * n = 6
        INSERT INTO signal VALUES ('X')
        UPDATE t SET a = 'Y', n = 9 WHERE lower(a) = 'b' RETURNING lower(a)
        SELECT * FROM t
        PRAGMA integrity_check",
    );
}

#[test]
fn a_position_in_group_by_counts_the_columns_of_a_star() {
    Twins::with(TABLES).same(
        "SELECT *, max(n) FROM t GROUP BY 4
        SELECT *, g, max(n) FROM t GROUP BY 2
        SELECT g, id, max(n) FROM t GROUP BY 1 COLLATE NOCASE
        SELECT g, id, max(n) FROM t GROUP BY +1
        SELECT g AS h, id, max(n) FROM t GROUP BY h + 1",
    );
}

#[test]
fn an_equality_is_not_taken_for_its_mirror_image_with_another_collation() {
    let schema = "CREATE TABLE w(id INTEGER PRIMARY KEY, s TEXT COLLATE NOCASE, b TEXT);
        CREATE INDEX alike ON w(s = b);
        INSERT INTO w VALUES (1, 'a', 'A'), (2, 'b', 'b'), (3, 'c', 'D'), (4, NULL, 'e');";
    Twins::with(schema).same(
        "SELECT id FROM w WHERE (b = s) = 1
        SELECT id, b = s, s <> b FROM w WHERE (s = b) >= 0
        SELECT b = s, count(*) FROM w NOT INDEXED GROUP BY s = b, id
        SELECT x.id FROM w x, w y WHERE (x.b = y.s AND y.id = 2) OR (y.s = x.b AND y.id = 1)",
    );
}

#[test]
fn an_index_with_one_expression_inside_another_covers_no_query_that_reads_the_column() {
    Twins::with(
        "CREATE TABLE t (a TEXT, n); INSERT INTO t VALUES ('A', 1), (NULL, 2);
         CREATE INDEX known ON t (lower(a)) WHERE lower(a) IS NOT NULL;
         CREATE TABLE u (a TEXT); INSERT INTO u VALUES ('Bb');
         CREATE INDEX sized ON u (lower(a), length(lower(a)));
         CREATE VIEW v AS SELECT a FROM t WHERE lower(a) IS NOT NULL",
    )
    .same(
        "SELECT a FROM t WHERE lower(a) IS NOT NULL
         SELECT * FROM v
         SELECT length(lower(a)), a FROM u
         SELECT t.n, length(lower(u.a)), u.a FROM t LEFT JOIN u ON lower(u.a) = 'bb' AND n = 1",
    );
}

#[test]
fn an_indexed_expression_keeps_its_value_beside_not_exists() {
    Twins::with(
        "CREATE TABLE t (m INT, s TEXT); CREATE INDEX folded ON t (lower(s)); INSERT INTO t VALUES (NULL, 'Abc'), (1, 'B');
         CREATE TABLE u (n INT); INSERT INTO u VALUES (1); CREATE TABLE log (x);
         CREATE TRIGGER g AFTER INSERT ON u BEGIN
             INSERT INTO log SELECT lower(s) FROM t WHERE NOT EXISTS (SELECT 1 FROM u WHERE n = m) ORDER BY 1;
         END",
    )
    .same(
        "SELECT lower(s) FROM t WHERE NOT EXISTS (SELECT 1 FROM u WHERE n = m) ORDER BY 1
         INSERT INTO u VALUES (2)
         SELECT * FROM log",
    );
}

#[test]
fn a_write_that_joins_reads_an_indexed_expression_of_its_own_row() {
    const UPDATE: &str = "UPDATE t SET id = t.id + 10 FROM wanted AS w JOIN t AS o ON lower(o.code) = w.code WHERE t.code <> 'x'";
    Twins::with(&format!(
        "CREATE TABLE wanted (id INT, code TEXT, PRIMARY KEY (id, code)); INSERT INTO wanted VALUES (5, 'it');
         CREATE TABLE t (id INT, code TEXT); INSERT INTO t VALUES (1, 'Abc'), (8, 'it');
         CREATE TABLE signal (n); CREATE TRIGGER g AFTER INSERT ON signal BEGIN {UPDATE}; END;
         CREATE UNIQUE INDEX folded ON t (lower(code))"
    ))
    .same(&format!(
        "{UPDATE}
         INSERT INTO signal VALUES (1)
         SELECT * FROM t
         DELETE FROM t WHERE NOT EXISTS (SELECT 1 FROM wanted WHERE wanted.id = t.id) RETURNING lower(code)"
    ));
}

#[test]
fn a_subquery_of_a_group_sees_the_nulls_of_a_right_join_or_is_refused() {
    let mut twins = Twins::with(
        "CREATE TABLE a (id INT); INSERT INTO a VALUES (5); CREATE TABLE b (id INT); INSERT INTO b VALUES (3)",
    );
    twins.same(
        "SELECT b.id, (SELECT o.id FROM a AS o WHERE o.id <> b.id) FROM b RIGHT JOIN a ON a.id = b.id GROUP BY 1
         SELECT b.id, sum(EXISTS (SELECT 1 FROM a AS o WHERE o.id <> b.id)) FROM b FULL JOIN a ON a.id = b.id GROUP BY 1",
    );
    twins.fail_with(
        "rows without a partner",
        "SELECT b.id, EXISTS (SELECT 1 FROM a AS o WHERE o.id <> b.id) FROM b FULL JOIN a ON a.id = b.id GROUP BY 1",
    );
}

#[test]
fn a_window_function_takes_a_long_list() {
    let list = Vec::from_iter((0..40).map(|it| (it * 3).to_string())).join(", ");
    Twins::with(TABLES).same(&format!(
        "SELECT id, max(CASE WHEN n IN ({list}) THEN a END) OVER () FROM t
         SELECT id, sum(n NOT IN ({list})) OVER (ORDER BY id) FROM t
         SELECT id, count(*) FILTER (WHERE n IN ({list})) OVER (PARTITION BY n IN ({list})) FROM t
         SELECT id, n IN ({list}), rank() OVER (ORDER BY id) FROM t"
    ));
}

#[test]
fn a_subquery_before_in_reads_a_with_table() {
    Twins::with(TABLES).same(
        "WITH w AS (SELECT id FROM t) SELECT a FROM u WHERE (SELECT count(*) FROM w) IN (SELECT id FROM t)
         WITH w AS (SELECT id FROM t) SELECT a, 1 + (SELECT max(id) FROM w WHERE id < u.x) NOT IN (SELECT n FROM t) FROM u
         WITH w AS (SELECT id FROM t), v AS (SELECT (SELECT min(id) FROM w) IN (SELECT n FROM t) AS f) SELECT f FROM v
         WITH w AS (SELECT id FROM t) SELECT a FROM w JOIN u ON u.id = (SELECT 2 WHERE (SELECT min(id) FROM w) IN (SELECT n FROM t))
         WITH w AS (SELECT random() AS r) SELECT (SELECT r FROM w) IN (SELECT r FROM w)
         WITH w AS MATERIALIZED (SELECT id FROM t ORDER BY random() LIMIT 1) SELECT count(*) FROM w WHERE (SELECT id FROM w) IN (SELECT id FROM t)
         WITH w AS (SELECT id FROM t) DELETE FROM u WHERE (SELECT max(id) FROM w WHERE id < u.x) IN (SELECT id FROM t) RETURNING id",
    );
}
