-- The cases of workarounds.rs, with one statement on each line. The rows of the last are compared, in any order.

-- ## Spellings
CREATE VIEW v AS SELECT 1 AS a;
SELECT main.v.a FROM v;

-- ## ReturnedSubqueries
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
INSERT INTO t VALUES (1, 9) ON CONFLICT DO UPDATE SET v = 2 RETURNING (SELECT k);
-- refused: upsert_returning

-- ## ExcludedTypes
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1);
INSERT INTO t VALUES (1, 9) ON CONFLICT DO UPDATE SET v = excluded.k = '1' RETURNING v;
-- SQLite 3.55 answers as: SELECT 1

-- ## RaisingConditions
CREATE TABLE t (a);
CREATE TRIGGER g BEFORE INSERT ON t WHEN new.a = 2 AND RAISE(IGNORE) BEGIN SELECT 1; END;
INSERT INTO t VALUES (1), (2);
SELECT * FROM t;

-- ## StoredListings
CREATE TABLE t (a varchar(10));
CREATE VIEW v AS SELECT type FROM pragma_table_info('t');
SELECT * FROM v;

-- ## JsonValues
SELECT json_group_array(value) FROM (SELECT value FROM json_each('[[1], "a"]'));

-- ## TriggerUpserts
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
CREATE TABLE signal (n);
CREATE TRIGGER g AFTER INSERT ON signal BEGIN INSERT INTO t VALUES (1, 9) ON CONFLICT DO UPDATE SET v = (SELECT 7); END;
INSERT INTO signal VALUES (1);
SELECT * FROM t;

-- ## TriggerKeyOrder
CREATE TABLE slot (pos INT PRIMARY KEY, item) WITHOUT ROWID;
INSERT INTO slot VALUES (3, 'c'), (2, 'b'), (1, 'a');
CREATE TABLE signal (n);
CREATE TRIGGER g AFTER INSERT ON signal BEGIN UPDATE OR REPLACE slot SET pos = pos - 1; END;
INSERT INTO signal VALUES (1);
SELECT * FROM slot;
-- refused: key_order

-- ## ColumnNames
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
SELECT v FROM (SELECT DISTINCT(v) FROM t);

-- ## ViewColumnNames
CREATE VIEW v AS SELECT count(*);
SELECT v."count(*)" FROM v;

-- ## KeyOrder
CREATE TABLE slot (pos INT PRIMARY KEY, item) WITHOUT ROWID;
INSERT INTO slot VALUES (3, 'c'), (2, 'b'), (1, 'a');
SELECT item FROM slot LIMIT 1;

-- ## OwnWrites
CREATE TABLE t (id INTEGER PRIMARY KEY, place);
INSERT INTO t VALUES (1, 1), (2, 3), (3, 2);
UPDATE t SET place = (SELECT n * 10 FROM (SELECT id, row_number() OVER (ORDER BY place) AS n FROM t) s WHERE s.id = t.id);
SELECT * FROM t;

-- ## UpsertSubqueries
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
INSERT INTO t VALUES (1, 9) ON CONFLICT DO UPDATE SET v = (SELECT 7) RETURNING v;

-- ## VolatileTables
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
WITH c AS MATERIALIZED (SELECT random() r, (SELECT v FROM t x WHERE x.k = t.k) FROM t) SELECT count(*) FROM c x, c y WHERE x.r = y.r;

-- ## LentTables
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
WITH r AS (SELECT 1 AS a) SELECT t.k FROM t JOIN t u ON (SELECT * FROM r);

-- ## EnclosedTerms
SELECT 1 AS a UNION SELECT 2 ORDER BY (a) DESC LIMIT 1;

-- ## CompoundLimits
SELECT 1 UNION SELECT 2 LIMIT (SELECT 1);

-- ## UncountedArms
SELECT count(*) UNION ALL SELECT 2 LIMIT 1;

-- ## CompoundCollations
CREATE TABLE t (id INTEGER PRIMARY KEY, s COLLATE NOCASE);
INSERT INTO t VALUES (1, 'a'), (2, 'B');
SELECT id, row_number() OVER () FROM t UNION ALL SELECT s, 1 FROM t ORDER BY 1 LIMIT 3;

-- ## TableFunctionRowIds
CREATE TABLE a (id INTEGER PRIMARY KEY, tags);
CREATE TABLE b (a, name);
INSERT INTO a VALUES (1, '[1,2]'), (2, '[3]'), (3, '[]');
INSERT INTO b VALUES (1, NULL), (2, 'x');
SELECT j.rowid IS NULL, name FROM json_each('[1,2]') j JOIN a ON a.id = value JOIN b ON b.a = a.id;

-- ## ReadTwice
CREATE TABLE sale (id INTEGER PRIMARY KEY, total);
INSERT INTO sale VALUES (1, 5), (2, 6), (3, 7), (4, 2);
CREATE VIEW v AS WITH s AS (SELECT id, total FROM sale), ranked AS (SELECT x.id, (SELECT count(*) FROM s WHERE total > x.total) FROM (SELECT * FROM s) x) SELECT * FROM ranked;
SELECT * FROM v;

-- ## JsonSubqueries
CREATE TABLE t (k, v);
INSERT INTO t VALUES (1, 1), (1, 3), (2, 5);
SELECT json_object('a', (SELECT json_group_array(v) FROM t x WHERE x.k = t.k)) FROM t GROUP BY k;

-- ## GroupedSubqueries
CREATE TABLE person (id INTEGER PRIMARY KEY, name);
INSERT INTO person VALUES (1, 'a'), (2, 'b'), (3, 'c');
CREATE TABLE visit (id INTEGER PRIMARY KEY, person, room);
INSERT INTO visit VALUES (1, 1, 'x'), (2, 2, 'y'), (3, 1, 'z');
SELECT count(*) FROM visit GROUP BY person HAVING (SELECT name FROM person p WHERE p.id = visit.person) = 'b';

-- ## RightJoins
CREATE TABLE c (id INTEGER PRIMARY KEY, t);
CREATE TABLE p (c, t);
CREATE TABLE g (x);
INSERT INTO c VALUES (1, 'ann'), (6, 'bob');
INSERT INTO p VALUES (6, NULL);
INSERT INTO g VALUES ('z');
SELECT c.t, g.x FROM p RIGHT JOIN c ON p.c = c.id LEFT JOIN g ON EXISTS (SELECT 1 FROM g l WHERE p.c);

-- ## Views
CREATE VIEW v AS SELECT (SELECT 1 UNION SELECT 2) AS a;
SELECT * FROM v;

-- ## TableFunctions
CREATE VIRTUAL TABLE f USING fts5(w);
INSERT INTO f VALUES ('a'), ('a');
-- so far through a session
CREATE TABLE a (x INTEGER PRIMARY KEY, y);
CREATE TABLE b (x, y);
INSERT INTO a VALUES (1, 2), (2, 1), (3, 1);
INSERT INTO b SELECT * FROM a;
SELECT b.y, a.x FROM f('a') j JOIN a ON a.x = j.rowid JOIN b ON b.x = a.y;

-- ## InTables
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
SELECT (1, 1) IN t;

-- ## RowValues
SELECT CASE (1, 2) WHEN (1, 2) THEN 'y' END;

-- ## RowSubqueries
SELECT ('1', 2) = (SELECT CAST(1 AS INTEGER), 2);

-- ## CompoundValues
SELECT (SELECT 1 UNION SELECT 2);

-- ## LimitsBehindIn
SELECT 2 IN (SELECT 1 UNION SELECT 2 LIMIT 1);

-- ## RepeatedAggregates
CREATE TABLE t (a);
INSERT INTO t VALUES (1), (2);
SELECT a FROM t WHERE a = (SELECT max(a) * 2 - MAX(a) FROM t);

-- ## TriggerRows
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
CREATE TABLE signal (n);
CREATE TRIGGER g AFTER INSERT ON signal BEGIN UPDATE t SET v = new.rowid = '1'; END;
INSERT INTO signal VALUES (1);
SELECT * FROM t;

-- ## Comparisons
CREATE TABLE n (id INTEGER PRIMARY KEY, parent TEXT);
INSERT INTO n VALUES (1, NULL), (2, '1'), (3, '02');
WITH RECURSIVE w (i) AS (SELECT id FROM n WHERE id = 1 UNION ALL SELECT n.id FROM n JOIN w ON n.parent = w.i) SELECT i FROM w;

-- ## SubqueriesBesideIn
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
SELECT (SELECT k) IN (SELECT '1'), '1' IN (SELECT (SELECT k) FROM t) FROM t;

-- ## ExceptBesideIn
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
CREATE TABLE words (w TEXT);
INSERT INTO words VALUES ('1');
SELECT k IN (SELECT w FROM words EXCEPT SELECT NULL) FROM t;

-- ## Pairs
CREATE TABLE a (x, y);
INSERT INTO a VALUES (NULL, 'z'), (NULL, 'q'), ('b', 'q'), (NULL, 'z');
SELECT rowid, (x, y) NOT IN (SELECT 'b', 'q') FROM a;

-- ## MirroredEquality
CREATE TABLE t (n, folded TEXT COLLATE NOCASE, exact TEXT);
INSERT INTO t VALUES (5, 'a', 'A');
SELECT n FROM t WHERE (exact = folded AND n = 1) OR (folded = exact AND n = 5);

-- ## LikeEscapes
CREATE TABLE t (k, v);
INSERT INTO t VALUES (1, 1), (1, 3), (2, 5);
SELECT v LIKE '3%' ESCAPE k FROM t;

-- ## Percentiles
CREATE TABLE t (k, v);
INSERT INTO t VALUES (1, 1), (1, 3), (2, 5);
SELECT k, percentile(v + 1, 50) FROM t GROUP BY k;

-- ## Arguments
SELECT strftime(1e100, 0);

-- ## BareTimes
SELECT date('00:00+02:00', '+4 months');

-- ## HugeIntegers
SELECT CAST(printf('%.400c', '7') AS NUMERIC);

-- ## JoinedBlobs
SELECT hex('a' || x'ff');

-- ## ArrowOperands
CREATE TABLE j (a);
CREATE UNIQUE INDEX second ON j (a ->> '[1]');
INSERT INTO j VALUES ('[7,8]'), ('[6,8]') ON CONFLICT (a ->> '[1]') DO NOTHING;
SELECT a ->> '[1]' FROM j;

-- ## IndexedJson
CREATE TABLE j (a);
CREATE INDEX first ON j (json_extract(a, '$[0]'));
INSERT INTO j VALUES ('[[1]]');
SELECT json_array(json_extract(a, '$[0]')) FROM j WHERE json_extract(a, '$[0]') = '[1]';

-- ## ArrowDocuments
SELECT '["\v"]' -> 0, '[0xffffffffffffffff]' ->> 0;

-- ## AggregatedBlobs
SELECT json_group_array(jsonb('"\v"'));

-- ## TableFunctionColumns
CREATE TABLE budget (id, at);
CREATE TABLE mark (n);
INSERT INTO mark VALUES (1);
INSERT INTO budget VALUES (1, 1);
SELECT key FROM json_each('[3,3,null]') WHERE key >= (SELECT max(id) FROM budget JOIN mark WHERE key = id);

-- ## ManyAggregates
CREATE TABLE t (k, v);
INSERT INTO t VALUES (1, 1), (1, 2), (2, 3);
SELECT (SELECT max(v + 0) FROM t WHERE k = o.k), (SELECT max(v + 1) FROM t WHERE k = o.k), (SELECT max(v + 2) FROM t WHERE k = o.k), (SELECT max(v + 3) FROM t WHERE k = o.k), (SELECT max(v + 4) FROM t WHERE k = o.k), (SELECT max(v + 5) FROM t WHERE k = o.k), (SELECT max(v + 6) FROM t WHERE k = o.k), (SELECT v FROM t WHERE k >= o.k ORDER BY v) FROM t o;

-- ## HiddenAliases
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
SELECT t.k * 2 AS p FROM t JOIN t u ON p > 2;

-- ## Aliases
CREATE TABLE t (k INT PRIMARY KEY, v);
INSERT INTO t VALUES (1, 1), (2, 2);
SELECT -k AS k FROM t ORDER BY k + 0 LIMIT 1;

-- ## UncountedColumns
CREATE TABLE e (a);
CREATE INDEX folded ON e (lower(a));
INSERT INTO e VALUES ('B');
SELECT a AS x FROM e WHERE lower(x) = 'b';

-- ## IndexedExpressions
CREATE TABLE person (id, email TEXT);
CREATE TABLE invite (email TEXT, n);
CREATE INDEX folded ON person (lower(email));
INSERT INTO person VALUES (1, 'Ann@x'), (2, 'bob@x');
INSERT INTO invite VALUES ('ann@x', 1), ('bob@x', 2);
SELECT n FROM person JOIN invite ON invite.email = lower(person.email);

-- ## NoHashJoin
CREATE TABLE a (id INTEGER PRIMARY KEY, n);
CREATE TABLE b (id INTEGER PRIMARY KEY, n, m);
CREATE TABLE c (id INTEGER PRIMARY KEY, v, n);
INSERT INTO a VALUES (1, 1), (2, 2), (3, 2);
INSERT INTO b VALUES (1, 1, 1), (2, 2, 2), (3, 2, 1);
INSERT INTO c VALUES (1, 1, 2), (2, 2, 2);
SELECT b.id, a.id, d.id FROM b JOIN a JOIN b d WHERE a.n = b.m AND d.id = b.n AND a.id = (SELECT max(v) FROM c WHERE v = d.id) AND d.n IN (SELECT n FROM c);

-- ## StaleRowIds
CREATE TABLE a (id INTEGER PRIMARY KEY, x INT, p INT, q INT);
CREATE TABLE b (id INTEGER PRIMARY KEY, x INT);
CREATE TABLE t (p INT, q INT, v);
CREATE INDEX of_p ON t (p);
CREATE INDEX of_q ON t (q);
INSERT INTO a VALUES (1, 1, 1, 0), (2, 2, 0, 0), (3, 3, 0, 2), (4, 4, 0, 0);
INSERT INTO b VALUES (1, 1), (2, 2), (3, 3), (4, 4);
INSERT INTO t VALUES (1, 1, 'one'), (2, 2, 'two');
SELECT a.id, t.rowid, t.v FROM a JOIN b ON a.x = b.x LEFT JOIN t ON t.p = a.p OR t.q = a.q;

-- ## LeftJoins
CREATE TABLE ticket (id PRIMARY KEY, team INTEGER, total);
CREATE TABLE team (id INTEGER PRIMARY KEY);
CREATE INDEX of_team ON ticket (team);
INSERT INTO ticket VALUES (5, 1, 2.5), (6, 1, 3);
INSERT INTO team VALUES (1), (2);
SELECT ticket.id, team.id FROM ticket LEFT JOIN team ON ticket.id = 6 WHERE team = 1 AND total <= 10;

-- ## WindowNames
CREATE TABLE person (id INTEGER PRIMARY KEY, name);
INSERT INTO person VALUES (1, 'a'), (2, 'b'), (3, 'c');
CREATE TABLE visit (id INTEGER PRIMARY KEY, person, room);
INSERT INTO visit VALUES (1, 1, 'x'), (2, 2, 'y'), (3, 1, 'z');
SELECT id FROM (SELECT person.id, row_number() OVER (ORDER BY visit.id) FROM person JOIN visit ON visit.person = person.id);

-- ## Latest
CREATE TABLE visit (person, at, room);
INSERT INTO visit VALUES (1, 1, 'a'), (1, 3, 'b'), (1, 2, 'c');
SELECT max(at), room FROM visit GROUP BY person;

-- ## MovedIndexes
CREATE TABLE t (id INTEGER PRIMARY KEY, code TEXT);
CREATE INDEX folded ON t (lower(code));
INSERT INTO t VALUES (1, 'IT'), (2, 'DE'), (3, 'FR');
SELECT id, lower(code) FROM t WHERE lower(code) > '' GROUP BY id, code;

-- ## NestedTerms
CREATE TABLE t (code TEXT);
CREATE INDEX folded ON t (lower(code)) WHERE lower(code) IS NOT NULL;
INSERT INTO t VALUES ('IT'), (NULL);
SELECT code FROM t WHERE lower(code) IS NOT NULL;

-- ## ConstantRanges
CREATE TABLE shop (id INT, is_open INT);
INSERT INTO shop VALUES (1, 1), (2, 0);
SELECT a.id, b.id FROM shop a LEFT JOIN shop b ON b.is_open = (9 BETWEEN 8 AND 17);

-- ## GroupedOrder
CREATE TABLE person (id INTEGER PRIMARY KEY, name);
INSERT INTO person VALUES (1, 'a'), (2, 'b'), (3, 'c');
CREATE TABLE visit (id INTEGER PRIMARY KEY, person, room);
INSERT INTO visit VALUES (1, 1, 'x'), (2, 2, 'y'), (3, 1, 'z');
SELECT name, (SELECT room FROM visit WHERE person = p.id ORDER BY id) AS first FROM person p GROUP BY name ORDER BY first DESC LIMIT 1;

-- ## LentToLimits
WITH n AS (SELECT 1 c) SELECT 5 LIMIT (SELECT c FROM n);

-- ## ReadTwiceCorrelated
CREATE TABLE person (id INTEGER PRIMARY KEY, name);
INSERT INTO person VALUES (1, 'a'), (2, 'b'), (3, 'c');
CREATE TABLE visit (id INTEGER PRIMARY KEY, person, room);
INSERT INTO visit VALUES (1, 1, 'x'), (2, 2, 'y'), (3, 1, 'z');
WITH r AS (SELECT p.id, (SELECT name FROM person WHERE id = w.id) FROM person p JOIN visit v ON p.id = v.person + 0 JOIN visit w), s AS (SELECT r.id, x.n FROM r JOIN (SELECT count(*) AS n FROM r) x) SELECT id FROM r WHERE id IN (SELECT id FROM s);

-- ## RowByRow
CREATE TABLE slot (pos INT PRIMARY KEY, item) WITHOUT ROWID;
INSERT INTO slot VALUES (3, 'c'), (2, 'b'), (1, 'a');
UPDATE OR REPLACE slot SET pos = pos - 1;
SELECT * FROM slot;
