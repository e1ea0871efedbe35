//! Queries whose answer from the engine alone depends on where they stand.

use super::{SHOP, Twins};

const LIMITED: &str = "SELECT id FROM t WHERE id < 3 UNION SELECT id FROM t WHERE id > 2 LIMIT 1
    SELECT id FROM t EXCEPT SELECT 1 LIMIT 1
    SELECT id FROM t UNION SELECT n FROM one LIMIT -1 OFFSET 2
    SELECT 3 UNION SELECT 2 UNION ALL SELECT 1 LIMIT 1
    SELECT s FROM t UNION SELECT w FROM u LIMIT 1 OFFSET 1
    WITH c AS (SELECT id FROM t) SELECT id FROM c EXCEPT SELECT 1 UNION ALL SELECT id FROM c LIMIT 1
    SELECT count(*) FROM t UNION ALL SELECT id FROM t LIMIT 1
    SELECT 1 UNION ALL SELECT count(*) FROM t LIMIT 2 OFFSET 2
    VALUES (3), (1) UNION ALL SELECT 2 LIMIT 1 OFFSET 1";

#[test]
fn the_limit_of_a_compound_holds_in_queries_writes_views_and_triggers() {
    let mut twins = Twins::with(SHOP);
    for query in LIMITED.lines() {
        twins.same(&format!(
            "{query}
            SELECT * FROM ({query})
            SELECT id FROM t WHERE id NOT IN ({query})
            CREATE VIEW chosen AS SELECT id FROM t WHERE id IN ({query})
            SELECT * FROM chosen
            CREATE TRIGGER sweeps AFTER INSERT ON log BEGIN DELETE FROM t WHERE id IN ({query}); END"
        ));
        for write in [
            &format!("DELETE FROM t WHERE id IN ({query})"),
            &format!("UPDATE t SET a = 9 WHERE id IN ({query})"),
            &format!("INSERT INTO t (a) {query}"),
            "DELETE FROM t WHERE id IN chosen",
            "INSERT INTO log VALUES (1, 1)",
        ] {
            twins.same(&format!("BEGIN\n{write}\nSELECT * FROM t\nROLLBACK"));
        }
        twins.run("DROP TRIGGER sweeps; DROP VIEW chosen");
    }
}

#[test]
fn a_limited_compound_keeps_its_names_types_and_outer_columns() {
    Twins::with(SHOP).same(
        "SELECT 0, 0, count(*) FROM t UNION ALL SELECT 1, 2, 3 LIMIT 1
        SELECT (a), t.s, max(id), a COLLATE NOCASE FROM t UNION ALL SELECT 1, 2, 3, 4 LIMIT 1
        SELECT '2' IN (SELECT 'x' UNION SELECT n FROM one LIMIT 1), 'a' IN (SELECT 'z' UNION SELECT s FROM t LIMIT 2)
        SELECT '2' IN (SELECT 'x' UNION SELECT id FROM t LIMIT (SELECT 3))
        SELECT (1, 1) IN (SELECT 1, 2 UNION SELECT 1, 1 LIMIT 1), (1, 2) IN (SELECT 1, 2 UNION SELECT 1, 1 LIMIT 1)
        SELECT id FROM t WHERE 2 IN (SELECT t.id UNION SELECT 2 LIMIT 1)
        SELECT id FROM t WHERE 2 IN (SELECT t.id UNION SELECT 3 UNION ALL SELECT 2 LIMIT 2)
        SELECT id FROM t WHERE 2 IN (VALUES (t.id) UNION ALL SELECT 2 LIMIT 1)
        SELECT (SELECT max(n) FROM one WHERE n > id UNION ALL SELECT 0 LIMIT 1) FROM t
        WITH RECURSIVE c(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM c LIMIT 3) SELECT n FROM c
        WITH RECURSIVE c(n) AS (SELECT count(*) FROM t UNION ALL SELECT n + 1 FROM c LIMIT 3) SELECT n FROM c
        CREATE TRIGGER copies AFTER INSERT ON one BEGIN INSERT INTO log VALUES (new.n, 1) UNION ALL SELECT (k), count(*) FROM u UNION ALL SELECT 2, 2 LIMIT 1; END
        INSERT INTO one VALUES (5)
        SELECT * FROM log",
    );
}

#[test]
fn an_aggregate_in_a_subquery_belongs_to_the_query_whose_columns_it_reads() {
    Twins::with(SHOP).same(
        "SELECT (SELECT max(u.v) + count(*) FROM one) FROM u
        SELECT (SELECT sum(v) + sum(n) FROM one) FROM u WHERE k > 9
        SELECT (SELECT (SELECT sum(v)) FROM one) FROM u
        SELECT (SELECT sum((SELECT v)) FROM one) FROM u
        SELECT (SELECT count(*) FILTER (WHERE v > 5) FROM one) FROM u
        SELECT 18 IN (SELECT sum(v) UNION SELECT 1) FROM u
        SELECT k, (SELECT max(v)) FROM u
        SELECT (SELECT sum(v * n) + count(*) FROM one) FROM u
        SELECT (SELECT sum(u.v * p.cid) FROM pragma_table_info('t') p) FROM u
        SELECT (SELECT n AS v FROM one GROUP BY n HAVING max(v) > 2) FROM u
        CREATE VIEW summed AS SELECT (SELECT sum(v) + count(*) FROM one) AS total FROM u
        SELECT id, total FROM summed, t WHERE total > 10
        CREATE TRIGGER sums AFTER INSERT ON t BEGIN INSERT INTO log SELECT (SELECT sum(v) + count(*) FROM one), (SELECT sum(new.a) FROM one) FROM u; END
        INSERT INTO t (a) VALUES (4)
        SELECT * FROM log",
    );
}

#[test]
fn parentheses_and_the_name_of_the_schema_change_no_answer() {
    Twins::with(SHOP).same(
        "SELECT * FROM (SELECT a, row_number() OVER (PARTITION BY (a) ORDER BY id) AS n FROM t)
        CREATE VIEW ranked AS SELECT t.a, rank() OVER (ORDER BY (t.a)) AS n FROM (t)
        SELECT *, main.ranked.n FROM ranked
        SELECT id, ((a, id)) NOT IN (SELECT 1, 2) FROM t
        SELECT id FROM t UNION SELECT 0 ORDER BY (1) DESC
        CREATE VIEW joined AS SELECT x.n FROM one LEFT JOIN one AS x ON x.n = one.n
        SELECT * FROM (SELECT n, max(v) FROM joined JOIN u GROUP BY (1))
        SELECT * FROM (SELECT k AS own, max(v), w FROM u GROUP BY (own) ORDER BY (2) DESC, (1) LIMIT 1)
        SELECT (SELECT main.t.id FROM (SELECT 9 AS id) AS t) FROM t
        WITH c AS MATERIALIZED (SELECT random() AS r, (SELECT count(*) FROM u WHERE k = main.t.id) AS n FROM t) SELECT c.n FROM c JOIN c AS d USING (r)
        CREATE TRIGGER counts AFTER INSERT ON one BEGIN INSERT INTO log (x) SELECT \"count(*)\" FROM (SELECT count(*) FROM t); END
        INSERT INTO one VALUES (1)
        SELECT * FROM log",
    );
}

#[test]
fn a_subquery_beside_a_row_value_keeps_its_affinities_and_collations() {
    Twins::with(SHOP).same(
        "SELECT ('a', '2') = (SELECT s, id FROM t WHERE id = 2), (SELECT s, id FROM t WHERE id = 2) = ('a', 2)
        SELECT ('a', '2') = (SELECT s, id FROM t WHERE 0), (NULL, NULL) IS (SELECT s, id FROM t WHERE 0)
        SELECT (SELECT id, s FROM t ORDER BY id) = (SELECT s, id FROM t ORDER BY id)
        SELECT id, (SELECT 'a', n FROM one ORDER BY n) = (s, '2') FROM t
        SELECT k FROM u WHERE (w, 1) = (SELECT b, 1 FROM t WHERE id < k ORDER BY id DESC)
        CREATE TRIGGER sweeps AFTER INSERT ON log BEGIN DELETE FROM t WHERE (b, new.x) = (SELECT n, n FROM one ORDER BY n); END
        INSERT INTO log (x) VALUES ('2')
        SELECT * FROM t",
    );
}

#[test]
fn a_computed_limit_of_a_compound_holds_in_each_run_of_a_subquery() {
    Twins::with(SHOP).same(
        "SELECT id FROM t WHERE id IN (SELECT t.id UNION ALL SELECT 9 LIMIT 1 + 1)
        SELECT id FROM t WHERE id IN (SELECT t.id UNION SELECT 9 ORDER BY 1 LIMIT 1 + 0)
        SELECT id, (SELECT t.id UNION ALL SELECT 9 LIMIT 1 OFFSET 0 + 1) FROM t
        SELECT id FROM t WHERE EXISTS (SELECT 1 FROM (SELECT t.id AS c UNION ALL SELECT 9 LIMIT 3 OFFSET 0 + 1) WHERE c < 9)
        SELECT (WITH RECURSIVE c(n) AS (SELECT t.id UNION ALL SELECT n + 1 FROM c WHERE n < 9 LIMIT 1 + 1) SELECT sum(n) FROM c) FROM t
        DELETE FROM t WHERE id NOT IN (SELECT t.id UNION ALL SELECT 9 LIMIT 1 + 1)
        DELETE FROM t WHERE NOT EXISTS (SELECT 1 FROM (SELECT t.id AS c UNION ALL SELECT 9 LIMIT 1 + 1) WHERE c = 9)
        SELECT id FROM t",
    );
}

#[test]
fn a_row_value_compares_by_the_types_of_its_subquery_beside_null_and_aggregates() {
    Twins::with("CREATE TABLE m (t TEXT, i INTEGER, n TEXT COLLATE NOCASE)").same(
        "INSERT INTO m VALUES ('1', 2, 'a')
        SELECT (NULL, 1) IN (SELECT 1, i FROM m UNION SELECT 1, t FROM m)
        SELECT (NULL, '2') NOT IN (WITH c AS (SELECT * FROM m) SELECT 1, t FROM c UNION SELECT 1, i FROM c)
        SELECT (NULL, 'A') IN (SELECT 1, t FROM m UNION ALL SELECT 1, n FROM m)
        SELECT (count(*), 'A') = (SELECT t, n FROM m), (SELECT n, i - 1 FROM m) = ('A', max(t)) FROM m
        SELECT (NULL, 'A') IN (SELECT 1, 'a' UNION ALL SELECT i, n FROM m)
        SELECT (count(*), CAST(b AS TEXT)) = (SELECT t, n FROM m), (SELECT t, n FROM m) = (count(*), max(b) COLLATE BINARY) FROM (SELECT 'A' AS b)
        SELECT t FROM m GROUP BY t HAVING (count(*), t) = (SELECT t, i - 1 FROM m)",
    );
}

#[test]
fn rewrites_within_rewrites_keep_the_names_of_tables_and_columns() {
    Twins::with(SHOP).same(
        "SELECT id FROM t WHERE (id, a) NOT IN (WITH part AS (SELECT k FROM u WHERE (k, k) NOT IN (SELECT n, n FROM one)) SELECT k, (SELECT count(*) FROM part) FROM part)
        CREATE VIEW formed AS WITH c AS (SELECT n FROM one) SELECT id, id IN c FROM t
        SELECT (1, 0) IN (SELECT id, \"id IN c\" FROM formed), (1, 1) IN (SELECT id, \"id IN c\" FROM formed)
        CREATE TRIGGER marks AFTER INSERT ON log BEGIN UPDATE t SET b = (id, 0) IN (SELECT id, \"id IN c\" FROM formed); END
        INSERT INTO log (x) VALUES (1)
        SELECT * FROM t",
    );
}

#[test]
fn an_alias_in_having_reads_the_column_that_another_alias_hides() {
    Twins::with("CREATE TABLE o (n, k)").same(
        "INSERT INTO o VALUES (1, 2), (3, 2)
        SELECT n FROM (SELECT count(k) AS n, sum(n) AS total FROM o GROUP BY k HAVING total)
        SELECT n, count(n) FROM (SELECT count(*) AS n FROM o GROUP BY k) HAVING count(n)
        DELETE FROM o WHERE k NOT IN (SELECT n FROM (SELECT k AS n, n + 1 AS next FROM o GROUP BY o.n HAVING next = 2))
        SELECT * FROM o",
    );
}
