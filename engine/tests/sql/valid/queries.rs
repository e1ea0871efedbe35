//! Forms of expressions and subqueries, in statements, views and triggers.

use super::{SHOP, Twins};

#[test]
fn a_compound_is_a_value_and_stands_behind_exists() {
    Twins::with(SHOP).same(
        "SELECT EXISTS (SELECT 1 UNION SELECT 2), (SELECT 1 UNION ALL SELECT 2), (VALUES (3) EXCEPT SELECT 3)
         SELECT id, (SELECT v FROM u WHERE k = t.id UNION ALL SELECT a FROM t z WHERE z.id = t.id - 1) FROM t
         SELECT id, (SELECT v FROM u WHERE k = id UNION SELECT a ORDER BY 1 DESC LIMIT 1 OFFSET 1) FROM t
         SELECT id FROM t WHERE NOT EXISTS (SELECT k FROM u INTERSECT SELECT a)
         SELECT id FROM t WHERE EXISTS (SELECT k, k FROM u WHERE k = 1 EXCEPT SELECT a, a)
         SELECT a, (SELECT count(*) FROM u WHERE k = a UNION SELECT 9) FROM t GROUP BY a
         SELECT id FROM t ORDER BY (SELECT -id UNION SELECT (SELECT 8 UNION SELECT 9))
         SELECT id, k FROM t LEFT JOIN u ON k = (SELECT a UNION SELECT 7)
         SELECT (1, 2) = (SELECT 3, 4 UNION SELECT 1, 2)
         SELECT (SELECT a FROM t UNION ALL SELECT 5) = '1', (SELECT 1 UNION ALL SELECT a FROM t) = '1'
         SELECT (SELECT CAST(a AS TEXT) FROM t UNION ALL SELECT NULL) = 1, (SELECT s FROM t UNION ALL SELECT w FROM u) = 1
         WITH c AS (SELECT k FROM u) SELECT (SELECT k FROM c WHERE k = id UNION SELECT k + 1 FROM c) FROM t
         SELECT (WITH c AS (SELECT k FROM u) SELECT k FROM c WHERE k = id UNION SELECT k + 1 FROM c) FROM t
         !SELECT (SELECT 1, 2 UNION SELECT 3, 4)
         UPDATE t SET (a, b) = (SELECT id, 2 UNION SELECT 2, 1) WHERE EXISTS (SELECT id EXCEPT SELECT 1) RETURNING *
         CREATE VIEW v AS SELECT id, (SELECT v FROM u WHERE k = id UNION ALL SELECT 0) AS x FROM t
         CREATE VIEW vv AS SELECT * FROM v WHERE EXISTS (SELECT x EXCEPT SELECT 5)
         SELECT * FROM vv
         CREATE TRIGGER g AFTER INSERT ON one WHEN EXISTS (SELECT new.n INTERSECT SELECT k FROM u) BEGIN INSERT INTO log VALUES ((SELECT new.n UNION SELECT 3), (SELECT sum(x) FROM vv)); END
         INSERT INTO one VALUES (1), (4), (7)
         SELECT * FROM log
         SELECT sql FROM sqlite_schema WHERE name IN ('v', 'g')",
    );
}

#[test]
fn a_table_stands_behind_in() {
    Twins::with(SHOP).same(
        "SELECT id, id IN one, a NOT IN main.one, s IN one, (id, 5, '1') IN u FROM t
         WITH c AS (SELECT k FROM u) SELECT id FROM t JOIN one ON id IN c WHERE n NOT IN c
         !SELECT 1 IN u
         !CREATE TABLE checked(a CHECK (a IN one))
         CREATE VIEW v AS SELECT id FROM t WHERE id IN one
         CREATE TRIGGER g AFTER INSERT ON u WHEN new.k IN v BEGIN INSERT INTO log VALUES (new.k, new.v IN one); END
         INSERT INTO u VALUES (3, 2, ''), (4, 2, '')
         SELECT * FROM log, v
         DELETE FROM t WHERE id IN v RETURNING id",
    );
}

#[test]
fn row_values_stand_behind_case_and_before_between() {
    let mut twins = Twins::with(SHOP);
    twins.same(
        "SELECT CASE (a, s) WHEN ('1', 1) THEN 'one' WHEN (SELECT 2, 'a') THEN 'two' ELSE 'none' END FROM t
         SELECT CASE (SELECT k, v FROM u WHERE k = id) WHEN (1, 5) THEN 1 WHEN (2, NULL) THEN 2 END FROM t
         SELECT id, (a, s) BETWEEN (1, 'x') AND (2, 'a'), (id, a) NOT BETWEEN (2, 0) AND (3, 1) FROM t
         !SELECT CASE (1, 2) WHEN 1 THEN 1 END
         CREATE VIEW v AS SELECT CASE (id, a) WHEN (2, 2) THEN 'y' END AS c FROM t
         CREATE TRIGGER g AFTER INSERT ON one BEGIN INSERT INTO log SELECT c, CASE (new.n, c) WHEN (1, 'y') THEN 1 END FROM v; END
         INSERT INTO one VALUES (1)
         SELECT * FROM log",
    );
    twins.fail_with(
        "evaluated_twice",
        "CREATE VIEW w AS SELECT CASE (random(), 1) WHEN (1, 1) THEN 1 WHEN (2, 1) THEN 2 END",
    );
}

#[test]
fn a_limit_reads_with_tables() {
    Twins::with(SHOP).same(
        "WITH n AS (SELECT 1 c) SELECT id FROM t ORDER BY id LIMIT (SELECT c FROM n) OFFSET (SELECT c + 1 FROM n)
         WITH n AS (SELECT 2 c), m AS (SELECT id FROM t LIMIT (SELECT c FROM n)) SELECT k FROM u LIMIT (SELECT max(id) FROM m)
         WITH n AS (SELECT 1 c) SELECT * FROM (WITH m AS (SELECT c + 1 d FROM n) SELECT id FROM t LIMIT (SELECT d FROM m))
         WITH n AS (SELECT 1 c) SELECT * FROM (WITH n AS (SELECT 2 c) SELECT id FROM t LIMIT (SELECT c FROM n))
         WITH one AS (SELECT 1 n) SELECT id FROM t LIMIT (SELECT n FROM one)
         WITH n AS (SELECT 2 c) SELECT id FROM t UNION SELECT k FROM u ORDER BY 1 DESC LIMIT (SELECT c FROM n)
         WITH n AS (SELECT '[4]' c) SELECT value FROM json_each((SELECT c FROM n))
         WITH n AS (SELECT 1 c) DELETE FROM u WHERE k IN (SELECT k FROM u ORDER BY k LIMIT (SELECT c FROM n)) RETURNING k
         CREATE VIEW v AS WITH n AS (SELECT 2 c) SELECT id FROM t LIMIT (SELECT c FROM n)
         CREATE TRIGGER g AFTER INSERT ON one BEGIN INSERT INTO log WITH m AS (SELECT new.n c) SELECT id, 0 FROM v LIMIT (SELECT c FROM m); END
         INSERT INTO one VALUES (1), (3)
         SELECT * FROM log",
    );
}

#[test]
fn all_readers_of_a_with_table_see_the_same_random_values() {
    let mut twins = Twins::with(SHOP);
    twins.same(
        "WITH c AS MATERIALIZED (SELECT random() r, (SELECT count(*) FROM t x WHERE x.a = t.a) n FROM t) SELECT x.r = y.r, x.n FROM c x, c y
         WITH c(i, r, v) AS (SELECT id, random() o, (SELECT v FROM u WHERE k = z.rowid) FROM t z ORDER BY o LIMIT 3) SELECT x.i, y.v FROM c x JOIN c y USING (r) ORDER BY 1
         WITH c AS MATERIALIZED (SELECT *, random() r FROM t WHERE EXISTS (SELECT 1 FROM u WHERE k = id OR v = id)) SELECT id FROM c WHERE r IN (SELECT r FROM c)
         WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3), c AS MATERIALIZED (SELECT i, random() r FROM n) SELECT x.i FROM c x JOIN c y USING (r)
         WITH b AS MATERIALIZED (SELECT id, random() r FROM t), c AS (SELECT r, (SELECT v FROM u WHERE k = id) v FROM b) SELECT x.v FROM c x JOIN c y USING (r)
         WITH c AS MATERIALIZED (SELECT random() r, n FROM t JOIN one ON n = a WHERE a IN (SELECT k FROM u)) SELECT x.n FROM c x JOIN c y USING (r)",
    );
    twins.fail_with(
        "evaluated_twice",
        "WITH c AS MATERIALIZED (SELECT random(), (SELECT v FROM u WHERE k = id) FROM t, one) SELECT * FROM c x, c y",
    );
}

#[test]
fn columns_without_an_alias_are_named_as_in_sqlite() {
    Twins::with(SHOP).same(
        "CREATE VIEW v AS SELECT count(*), a+1, (a), s collate binary, 'x', max( id ) FROM t
         CREATE VIEW w AS SELECT * FROM (SELECT sum(k) FROM u)
         SELECT * FROM v, w
         SELECT name FROM pragma_table_info('v')
         SELECT a, s FROM (SELECT DISTINCT(a), t.s COLLATE BINARY FROM t ORDER BY s)
         WITH c AS (SELECT (k) FROM u) SELECT * FROM c
         CREATE TABLE copy AS SELECT (k), count(*) FROM u
         SELECT * FROM copy
         ALTER TABLE t RENAME COLUMN id TO number
         SELECT sql FROM sqlite_schema WHERE type = 'view'",
    );
}

#[test]
fn a_compound_sorts_by_the_first_select_that_has_a_collation() {
    Twins::with(SHOP).same(
        "INSERT INTO t (s) VALUES ('a2'), ('C')
         CREATE VIEW v AS SELECT id, id + 1 AS next FROM t
         SELECT id FROM t UNION ALL SELECT s FROM t ORDER BY 1
         SELECT rowid AS r FROM u UNION SELECT s FROM t ORDER BY 1 LIMIT 6
         SELECT id FROM t UNION ALL SELECT s FROM t ORDER BY 1 LIMIT 8
         SELECT id FROM v UNION ALL SELECT s FROM t ORDER BY 1
         SELECT next FROM v UNION SELECT s FROM t ORDER BY 1
         WITH c AS (SELECT id FROM t) SELECT id FROM c UNION SELECT s FROM t ORDER BY 1 DESC LIMIT 2
         SELECT id, max(a) FROM t UNION ALL SELECT s, 1 FROM t ORDER BY 1
         SELECT t.id FROM t JOIN u ON k = id GROUP BY t.id UNION SELECT s FROM t ORDER BY 1
         SELECT id, row_number() OVER () FROM t UNION ALL SELECT s, 1 FROM t ORDER BY 1",
    );
}

#[test]
fn the_row_id_of_a_trigger_converts_a_text_wherever_they_meet() {
    Twins::with(SHOP).same(
        "CREATE TRIGGER g0 AFTER DELETE ON t BEGIN INSERT INTO log SELECT 0, k FROM u WHERE (w, 1) = (old.id, 1); END
         CREATE TRIGGER g1 AFTER DELETE ON t BEGIN INSERT INTO log SELECT 1, k FROM u WHERE (old.id, 1) IN (SELECT w, 1); END
         CREATE TRIGGER g2 AFTER DELETE ON t BEGIN INSERT INTO log SELECT 2, k FROM u WHERE CASE w WHEN old.id THEN 1 END; END
         CREATE TRIGGER g3 AFTER DELETE ON t BEGIN INSERT INTO log SELECT 3, k FROM u WHERE w IN (SELECT old.id); END
         CREATE TRIGGER g4 AFTER DELETE ON t BEGIN INSERT INTO log SELECT 4, k FROM u WHERE w = (SELECT old.id); END
         CREATE TRIGGER g5 AFTER DELETE ON t BEGIN INSERT INTO log SELECT 5, k FROM u WHERE EXISTS (SELECT 1 FROM (SELECT old.id) x WHERE x.id = w); END
         UPDATE u SET w = '0' || w
         DELETE FROM t
         SELECT * FROM log",
    );
}

#[test]
fn match_reaches_through_views_subqueries_and_with_tables() {
    let mut twins = Twins::with(SHOP);
    twins.same(
        "CREATE VIRTUAL TABLE f USING fts5(a, b)
         INSERT INTO f VALUES ('red fox', 'a'), ('blue', 'red'), ('red red', 'b')
         CREATE VIEW v AS SELECT f.f, rowid AS id, rank, * FROM f
         CREATE VIEW w(i, text, whole) AS SELECT v.id, v.a, f FROM v JOIN t ON t.id = v.id
         SELECT r FROM (SELECT rowid r, a FROM f) WHERE a MATCH 'red'
         SELECT * FROM (SELECT * FROM f WHERE b MATCH 'b') WHERE a MATCH 'r' || 'ed'
         WITH c(x, y) AS (SELECT * FROM f) SELECT c.x, d.x FROM c, c d WHERE c.y MATCH 'red' AND d.x MATCH 'fox'
         SELECT id, highlight(f, 0, '[', ']'), round(bm25(f), 9) FROM v WHERE f MATCH 'red' ORDER BY rank
         SELECT id FROM v WHERE f = 'blue'
         SELECT id, a FROM v
         SELECT i FROM w WHERE text MATCH 'red' AND i > 1
         SELECT i, snippet(whole, 0, '[', ']', '', 2) FROM w WHERE whole MATCH 'red'
         SELECT k, id FROM u LEFT JOIN v ON id = k AND v.a MATCH 'red'
         SELECT k, r FROM u JOIN (SELECT rowid r, b FROM f) ON b MATCH u.w
         SELECT r FROM (SELECT rowid r, a FROM f UNION ALL SELECT rowid, b FROM f) WHERE a MATCH 'red'
         CREATE VIEW reds AS SELECT id FROM v WHERE a MATCH 'red'
         CREATE TRIGGER g AFTER INSERT ON u BEGIN INSERT INTO log SELECT id, id IN reds FROM v WHERE f MATCH new.w; END
         INSERT INTO u VALUES (9, 9, 'red')
         SELECT * FROM log",
    );
    twins.fail_with(
        "unable to use function MATCH",
        "CREATE VIEW x AS SELECT * FROM (SELECT a FROM f LIMIT 1) WHERE a MATCH 'red'
         SELECT * FROM f, t WHERE s MATCH 'red'",
    );
}

#[test]
fn a_name_means_the_innermost_with_table() {
    Twins::with(SHOP).same(
        "WITH c AS (SELECT 1 x) SELECT (WITH C AS (SELECT 2 x) SELECT (SELECT c.x FROM c)), x FROM c
         WITH c AS (WITH d AS (SELECT 1 x) SELECT x FROM d), d AS (SELECT * FROM c) SELECT * FROM d
         WITH c AS (SELECT 1 x) SELECT (WITH c AS (SELECT 2 x), \"c~1\" AS (SELECT 3) SELECT 2 IN c)
         WITH c AS (SELECT 7 i) SELECT (WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 3) SELECT (SELECT sum(i) FROM c))
         WITH c AS (SELECT n FROM one) SELECT (WITH one AS (SELECT 9 n) SELECT (SELECT sum(n) FROM c))
         WITH c AS (SELECT n FROM one) SELECT (WITH one AS (SELECT n + 1 n FROM c) SELECT (SELECT sum(n) FROM one))
         WITH c AS (SELECT (WITH c AS (SELECT 1 x) SELECT (SELECT x FROM c)) x) SELECT (SELECT x FROM c)
         SELECT ('1', 1) = (SELECT k, w FROM u WHERE ('1', 1) = (SELECT k, w FROM u))
         !WITH c AS (SELECT 1) SELECT (WITH c AS (SELECT 2), c AS (SELECT 3) SELECT * FROM c)
         CREATE VIEW v AS WITH c AS (SELECT (WITH c AS (SELECT 1 x) SELECT (SELECT x FROM c)) + 1 x) SELECT (SELECT x FROM c) y
         SELECT * FROM v
         CREATE TRIGGER g AFTER INSERT ON one BEGIN INSERT INTO log WITH c AS (SELECT 1 x) SELECT (WITH c AS (SELECT 2 x) SELECT (SELECT x FROM c)), y FROM v; END
         INSERT INTO one VALUES (1)
         SELECT * FROM log
         WITH c AS (SELECT 1 x) DELETE FROM u WHERE k IN (WITH c AS (SELECT 2 x) SELECT id FROM t WHERE id IN (SELECT x FROM c))
         SELECT * FROM u",
    );
}

#[test]
fn a_view_with_nested_with_tables_of_one_name_lists_its_columns() {
    let read = "SELECT x FROM (SELECT 1) LEFT JOIN (SELECT * FROM c LIMIT 1)";
    Twins::with(SHOP).same(&format!(
        "CREATE VIEW v AS WITH c(x) AS (SELECT id FROM t WHERE (WITH c(x) AS (SELECT 1) {read})) {read}
         SELECT name FROM pragma_table_info('v')
         ALTER TABLE t DROP b
         SELECT * FROM v"
    ));
}

#[test]
fn a_row_value_with_a_null_is_converted_by_the_last_select_and_keeps_its_own_collations() {
    let mut twins = Twins::with(SHOP);
    for member in ["k", "+k", "w", "w || ''", "w COLLATE NOCASE"] {
        for first in [
            "",
            "SELECT 1, 1, 9 UNION ALL",
            "SELECT 1, 1, s FROM t UNION",
        ] {
            for last in ["s", "b", "a COLLATE NOCASE"] {
                twins.same(&format!(
                    "SELECT k, (NULL, 1, {member}) IN ({first} SELECT 1, 1, {last} FROM t) FROM u"
                ));
            }
        }
    }
}

#[test]
fn the_copies_of_a_last_select_count_towards_the_limit_of_a_row_value() {
    let long = "x".repeat(200_000);
    let query = |last| {
        format!(
            "SELECT (NULL, 1) IN (SELECT 1, a FROM t UNION ALL SELECT 1, {last} FROM u WHERE w <> '{long}') AS found"
        )
    };
    let mut twins = Twins::with(SHOP);
    twins.same(&query("k"));
    twins.fail_with("row_value_in", &query("w"));
}

#[test]
fn a_random_subquery_beside_a_row_value_with_an_aggregate_is_refused() {
    let mut twins = Twins::with(SHOP);
    twins.same("SELECT (count(*), 7) = (SELECT w, v FROM u ORDER BY k DESC) FROM one");
    twins.fail_with(
        "evaluated_twice",
        "SELECT (count(*), 7) = (SELECT w, v FROM u ORDER BY random()) FROM one",
    );
}

#[test]
fn order_by_prefers_an_alias_to_an_earlier_column_of_that_name() {
    Twins::with(SHOP).same(
        "SELECT k FROM (SELECT (k), -v k FROM u ORDER BY k LIMIT 1)
         SELECT k FROM (SELECT k COLLATE NOCASE, -v k FROM u ORDER BY (k) COLLATE NOCASE LIMIT 1)
         SELECT k FROM (SELECT (k), sum(-v) OVER (PARTITION BY k) k FROM u, one ORDER BY k LIMIT 1)
         SELECT k, max(-v) k FROM u GROUP BY v ORDER BY k LIMIT 1",
    );
}
