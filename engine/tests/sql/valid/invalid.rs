//! A statement that SQLite refuses is refused here too, whatever a rewrite would make of it.

use super::Twins;

const TABLES: &str = "
    CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT, n INT, g INT);
    INSERT INTO t VALUES (1,'B',1,1),(2,'a',3,1),(3,'C',5,2),(4,NULL,7,2);
    CREATE TABLE u(id INTEGER PRIMARY KEY, a TEXT, x INT);
    INSERT INTO u VALUES (1,'c',1),(2,'a',2),(3,'q',9),(4,'b',3);
    CREATE VIEW v AS SELECT id, a FROM t;";

#[test]
fn a_forgotten_group_by_deletes_no_row() {
    let mut twins = Twins::with(TABLES);
    let delete = "DELETE FROM t WHERE id NOT IN (SELECT id FROM t ORDER BY max(n) DESC LIMIT 10)";
    twins.fail_with(
        "misuse of aggregate function max(): the query has no GROUP BY",
        delete,
    );
    twins.same(
        "CREATE VIEW latest AS SELECT id FROM t ORDER BY max(n) DESC LIMIT 10
        !DELETE FROM t WHERE id NOT IN (SELECT id FROM latest)
        !CREATE TABLE kept AS SELECT id FROM t ORDER BY max(n)
        SELECT * FROM t",
    );
}

#[test]
fn what_sqlite_refuses_is_refused() {
    Twins::with(TABLES).same(
        "
        !SELECT id FROM t ORDER BY max(n)
        !SELECT id FROM t ORDER BY sum(n)
        !SELECT id FROM t ORDER BY count(*)
        !SELECT id FROM t ORDER BY row_number() OVER (ORDER BY max(n))
        !SELECT id FROM t ORDER BY row_number() OVER (ORDER BY sum(n))
        !SELECT id FROM t ORDER BY (SELECT max(t.n))
        !SELECT id FROM t ORDER BY (SELECT sum(t.n) FROM u)
        !SELECT id FROM t HAVING max(n) > 1
        !SELECT id FROM t HAVING n > 1
        !SELECT 1 FROM t HAVING count(*) > 1
        !SELECT id FROM t WHERE max(n) > 1
        !SELECT id, max(n) m FROM t WHERE m > 1
        !SELECT id, max(n) m FROM t GROUP BY m
        !SELECT id, max(n) m FROM t GROUP BY 2
        !SELECT id, max(max(n)) FROM t
        !SELECT id, max(n) m FROM t ORDER BY sum(m)
        !SELECT id, max(n) m FROM t GROUP BY g HAVING sum(m) > 0
        !SELECT id, max(n), rank() OVER (ORDER BY g) r FROM t GROUP BY g HAVING r > 0
        !SELECT id, max(n) FROM t GROUP BY g HAVING rank() OVER (ORDER BY g) > 0
        !SELECT id, max(rank() OVER ()) FROM t
        !SELECT id, max(n) FROM t JOIN u ON max(x) > 1
        !SELECT t.id, max(n) FROM t JOIN u ON max(x) > 1
        !SELECT id FROM t WHERE (SELECT max(t.n)) > 1
        !SELECT id FROM t WHERE (SELECT max(t.n) FROM u) > 1
        !SELECT id FROM t WHERE id IN (SELECT max(n) FROM u)
        !SELECT g FROM t GROUP BY g HAVING EXISTS (SELECT 1 FROM u WHERE x = max(t.n))
        !SELECT id FROM t LIMIT max(1)
        !SELECT id FROM t LIMIT id
        !SELECT id FROM t LIMIT (SELECT t.id)
        !UPDATE u SET x = max(x) WHERE 0
        !UPDATE u SET x = (SELECT max(u.x)) WHERE 0
        !UPDATE u SET x = rank() OVER () WHERE 0
        !DELETE FROM u WHERE 0 RETURNING count(*)
        !DELETE FROM u WHERE 0 AND count(*)
        !DELETE FROM u WHERE 1 = 2 AND nope
        !INSERT INTO u VALUES (9, 'x', count(*))
        !INSERT INTO u VALUES (1, 'x', 1) ON CONFLICT DO UPDATE SET x = max(x)
        !SELECT id FROM (SELECT id, nope FROM t)
        !SELECT id FROM (SELECT id, nope FROM t) WHERE id = 1
        !SELECT id FROM (SELECT id FROM t ORDER BY nope) WHERE id = 1
        !SELECT id FROM (SELECT id FROM t ORDER BY 3) WHERE id = 1
        !SELECT n FROM (SELECT id FROM t) WHERE id = 1
        !SELECT n FROM v WHERE id = 1
        !SELECT t.a FROM v WHERE id = 1
        !SELECT id FROM (SELECT id, abs(1,2) FROM t) WHERE id = 1
        !SELECT id FROM (SELECT id, a COLLATE nope AS b FROM t) WHERE id = 1 ORDER BY b
        !SELECT id FROM v, u WHERE v.id = 1
        !SELECT a, max(n) FROM t, u
        !SELECT t.id FROM t, u ORDER BY a
        !SELECT t.id FROM t, u GROUP BY a
        !SELECT t.id FROM t, u GROUP BY t.id HAVING a > ''
        !SELECT t.id FROM t, u GROUP BY t.id HAVING (SELECT a) > ''
        !SELECT t.a FROM t, u WHERE a = 'a'
        !SELECT t.a FROM t, u ORDER BY a
        !SELECT t.a FROM t, u GROUP BY a
        !SELECT t.a FROM t, u ORDER BY lower(a)
        !SELECT t.id FROM t LEFT JOIN u ON u.id = t.nope
        !SELECT t.id FROM t LEFT JOIN u ON u.id = t.n AND nope
        !SELECT id FROM t, t
        !SELECT t.id FROM t, t
        !SELECT * FROM t, t
        !SELECT 1 FROM t WHERE EXISTS (SELECT nope FROM u)
        !SELECT 1 FROM t WHERE EXISTS (SELECT 1 FROM u ORDER BY nope)
        !SELECT 1 FROM t WHERE id IN (SELECT id, x FROM u)
        !SELECT 1 FROM t WHERE id = 1 AND id IN (SELECT id, x FROM u)
        !SELECT 1 FROM t WHERE id IN (SELECT id FROM u ORDER BY nope)
        !SELECT (SELECT id, x FROM u)
        !SELECT (SELECT id, x FROM u UNION SELECT 1, 2)
        !SELECT id FROM t UNION SELECT id, x FROM u
        !SELECT id FROM t UNION SELECT id FROM u ORDER BY x
        !SELECT id FROM t UNION SELECT id FROM u ORDER BY x LIMIT (SELECT 1)
        !SELECT id FROM t UNION ALL SELECT id FROM u ORDER BY 2 LIMIT 1
        !SELECT id, max(n) FROM t GROUP BY 5
        !SELECT id, max(n) FROM t GROUP BY 0
        !SELECT id, max(n) FROM t GROUP BY g ORDER BY 3
        !SELECT id, max(n) FROM t GROUP BY g ORDER BY -1
        !SELECT g, (SELECT 1) FROM t GROUP BY g ORDER BY 2, 3
        !SELECT max(n) + 1 FROM t ORDER BY nope
        !SELECT max(id) + 1 FROM t ORDER BY nope
        !SELECT max(id), min(id) FROM t ORDER BY 7
        !SELECT count(*) FROM t ORDER BY nope
        !WITH c(a,b) AS (SELECT id FROM t) SELECT a FROM c WHERE a = 1
        !WITH c(a) AS (SELECT id, n FROM t) SELECT a FROM c WHERE a = 1
        !WITH c AS (SELECT 1), c AS (SELECT 2) SELECT * FROM c
        !WITH RECURSIVE c(a) AS (SELECT 1 UNION ALL SELECT max(a)+1 FROM c WHERE a < 0) SELECT * FROM c LIMIT 3
        !SELECT id FROM t WHERE (id, n) = (1, 2, 3)
        !SELECT id FROM t WHERE (id, n) < (1, 2, 3)
        !SELECT id FROM t WHERE (id, n) BETWEEN (1, 2, 3) AND (4, 5)
        !SELECT id FROM t WHERE (id, n) NOT IN (SELECT id FROM u)
        !SELECT id FROM t WHERE (id, n) IN (1, 2)
        !SELECT CASE (id, n) WHEN 1 THEN 2 END FROM t
        !SELECT id FROM t WHERE id IN u
        !SELECT id FROM t WHERE 1 OR nope
        !SELECT abs(n) OVER () FROM t
        !SELECT abs(n) FILTER (WHERE 1) FROM t
        !SELECT abs(n ORDER BY id) FROM t
        !SELECT rank() FROM t
        !SELECT abs(*) FROM t
        !SELECT sum(*) FROM t
        !SELECT count(DISTINCT n) OVER () FROM t
        !SELECT group_concat(DISTINCT a, ',') FROM t
        !SELECT rank() FILTER (WHERE 1) OVER () FROM t
        !SELECT sum(n) OVER w FROM t
        !SELECT sum(n) FILTER (WHERE sum(n) > 0) FROM t
        !SELECT sum(rank() OVER ()) OVER () FROM t
        !SELECT rank() OVER (ORDER BY rank() OVER ()) FROM t
        !SELECT id FROM t WHERE rank() OVER () = 1
        !SELECT rank() OVER () r FROM t WHERE r = 1
        !SELECT rank() OVER () r FROM t GROUP BY r
        !SELECT rank() OVER () r FROM t GROUP BY 1
        !SELECT id FROM t ORDER BY a COLLATE nope
        !SELECT id FROM t WHERE a = 'x' COLLATE nope
        !SELECT id FROM t JOIN u USING (n)
        !SELECT t.id FROM t NATURAL JOIN u ON 1
        !SELECT t.id FROM t LEFT JOIN u ON w.id = 1 JOIN u w
        !SELECT z.* FROM t
        !SELECT *
        !SELECT raise(ABORT, 'x') WHERE 0
        !SELECT coalesce(1), 2
        !SELECT substr('a')
        !SELECT lower('a','b')
        !SELECT round(1,2,3)
        !SELECT date(), likelihood(1, 2)
        !SELECT trim('a','b','c')
        !SELECT replace('a','b')
        !SELECT max()
        !SELECT random(1)
        !SELECT changes(1)
        !SELECT id FROM t INDEXED BY nope
        !SELECT id FROM v INDEXED BY nope WHERE id = 1
        !SELECT rowid FROM v WHERE id = 1
        !SELECT rowid FROM t, u
        !SELECT * FROM t, (SELECT t.id) s
        !SELECT * FROM t, (SELECT x FROM u WHERE x = t.id) s WHERE t.id = 1
        !SELECT (SELECT sum(x) FROM u WHERE x = t.n) FROM t ORDER BY max(rank() OVER ())
        !SELECT id FROM t WHERE 0 AND substr(a)
        !SELECT id FROM t ORDER BY id, a COLLATE absent
        !SELECT id FROM t ORDER BY count(*) OVER (PARTITION BY (SELECT 1, 2))
        !SELECT count(*) FROM t ORDER BY count(*) FILTER (WHERE (SELECT 1 FROM absent))
        !SELECT max(count(*)) OVER () FROM t HAVING 1
        !SELECT id FROM t WHERE ((SELECT count(*), 1 FROM u), n) > (2, 1)
        !UPDATE u SET nope = 1 WHERE 0
        !UPDATE u SET (a, x) = (1) WHERE 0
        !UPDATE u SET (a, x) = (SELECT 1) WHERE 0
        !UPDATE u SET x = id FROM t WHERE 0
        !UPDATE u SET x = 1 FROM u WHERE 0
        !UPDATE u AS z SET x = u.x WHERE 0
        !UPDATE u SET x = 1 FROM t WHERE 0 RETURNING n
        !INSERT INTO u(a) SELECT 1, 2 WHERE 0
        !INSERT INTO u(a) VALUES (1), (1, 2)
        !INSERT INTO u(a) VALUES (x)
        !INSERT INTO u(id) VALUES (1) ON CONFLICT (x) DO NOTHING
        !INSERT INTO u(id) VALUES (1) ON CONFLICT (id) DO UPDATE SET x = excluded.nope
        SELECT * FROM u",
    );
}

#[test]
fn what_only_looks_like_a_mistake_runs() {
    Twins::with(TABLES).same(
        "
        SELECT count(*) FROM t ORDER BY max(n)
        SELECT g FROM t GROUP BY g ORDER BY max(n) DESC
        SELECT sum(count(*)) OVER () FROM t GROUP BY g
        SELECT sum(g) OVER w FROM t GROUP BY g WINDOW w AS (ORDER BY max(n)) ORDER BY 1
        SELECT g, (SELECT count(*) FROM u WHERE x = sum(t.n)) FROM t GROUP BY g
        SELECT max(n), 2 * sum(id) OVER () FROM (SELECT * FROM t) GROUP BY g
        SELECT id FROM t ORDER BY (SELECT count(*) FROM sqlite_schema), id
        SELECT (SELECT max(t.n)) FROM t
        SELECT t.* FROM t, u WHERE u.id = t.id ORDER BY id
        SELECT id, t.a FROM t JOIN u USING (id)
        SELECT n AS m FROM t JOIN u ON x = m WHERE m > 1
        SELECT count(*) AS c FROM t GROUP BY g HAVING (SELECT c) > 1
        SELECT a FROM (SELECT (a) FROM t) s
        SELECT t.rowid, j.key FROM t, json_each('[1]') j WHERE json > ''
        SELECT column2 FROM (VALUES (1, 2)) WHERE true
        WITH unused AS (SELECT 1), c(k) AS (SELECT id FROM t) SELECT k FROM c
        INSERT INTO u AS z SELECT id, a, n FROM t WHERE true ON CONFLICT DO UPDATE SET x = excluded.x + z.x + (SELECT max(n) FROM t)
        UPDATE u SET (a, x) = (SELECT t.a, n FROM t WHERE t.id = u.id) RETURNING id",
    );
}
