-- The places of a quotient under each plan for groups and DISTINCT.
CREATE TABLE t (id INT PRIMARY KEY, k INT, j INT, n INT, m INT, w DECIMAL(38,10), KEY (k))
=> ok
INSERT INTO t VALUES (1, 1, 1, 1, 32, 1e21), (2, 1, 1, 1, -1, 1), (3, 1, 1, 2, 0, 1)
=> 3 affected
CREATE TABLE r (id INT, a TEXT, b TEXT, c TEXT)
=> ok
-- Groups in a table
INSERT INTO r SELECT 1, j / 3, 2 / 3, j / 3 + COUNT(*) FROM t GROUP BY j
=> 1 affected
INSERT INTO r SELECT 2, SUM(n / 7), AVG(n / 7), MAX(n / 3) FROM t GROUP BY j
=> 1 affected
INSERT INTO r SELECT 3, SUM(n) / 3, AVG(n), SUM(m / 32) FROM t GROUP BY j
=> 1 affected
SELECT SUM(j / 3) FROM t GROUP BY j HAVING SUM(j / 3) < 1
=> '0.9999'
-- Groups in order
INSERT INTO r SELECT 4, SUM(n / 7), AVG(n / 7), MAX(n / 3) FROM t GROUP BY k
=> 1 affected
INSERT INTO r SELECT 5, SUM(n / 7), AVG(n / 7), MAX(n / 3) FROM t WHERE j = 1 GROUP BY j
=> 1 affected
INSERT INTO r SELECT 6, SUM(n / 7), AVG(n), COUNT(DISTINCT n) FROM t GROUP BY j
=> 1 affected
INSERT INTO r SELECT 7, SUM(n / 7), AVG(n), MAX(n / 3) FROM t GROUP BY j WITH ROLLUP
=> 2 affected
INSERT INTO r SELECT 8, SUM(n / 7), AVG(n) * 3, SUM(n) / 3 FROM t GROUP BY k ORDER BY COUNT(*)
=> 1 affected
-- DISTINCT
INSERT INTO r SELECT DISTINCT 9, j / 3, 2 / 3, 'a' FROM t
=> 1 affected
INSERT INTO r SELECT DISTINCT 10, n / 3, 10 / 5, NULL FROM t WHERE id = 1
=> 1 affected
INSERT INTO r SELECT DISTINCT 11, n / 3, id, NULL FROM t
=> 3 affected
INSERT INTO r SELECT DISTINCT 12, SUM(n / 7), AVG(n), NULL FROM t
=> 1 affected
INSERT INTO r SELECT DISTINCT 13, SUM(n) / 3, AVG(n), NULL FROM t GROUP BY j
=> 1 affected
INSERT INTO r SELECT DISTINCT 14, SUM(n) / 3, AVG(n), j FROM t GROUP BY j
=> 1 affected
-- Subqueries in FROM
INSERT INTO r SELECT 15, q, q * 2, q > 0.3 FROM (SELECT n / 4 AS q FROM t) AS x
=> 3 affected
INSERT INTO r SELECT 16, SUM(q), MAX(q), AVG(q) FROM (SELECT j, n / 7 AS q FROM t) AS x GROUP BY j
=> 1 affected
INSERT INTO r SELECT 17, n, q = 0.5, NULL FROM (SELECT n, n / 4 AS q FROM t) AS x JOIN (SELECT 0.5 AS q) AS y USING (q)
=> 1 affected
SELECT * FROM r ORDER BY id, a, b
=> '1' | '0.3333' | '0.666666666' | '3.3333'
=> '2' | '0.5715' | '0.190500000' | '0.6667'
=> '3' | '1.333333333' | '1.333333333' | '0.9688'
=> '4' | '0.571428569' | '0.190476189666666666' | '0.666666666'
=> '5' | '0.571428569' | '0.190476189666666666' | '0.666666666'
=> '6' | '0.571428569' | '1.333333333' | '2'
=> '7' | '0.571428569' | '1.333333333' | '0.666666666'
=> '7' | '0.571428569' | '1.333333333' | '0.666666666'
=> '8' | '0.5714' | '3.9999' | '1.333333333'
=> '9' | '0.3333' | '0.666666666' | 'a'
=> '10' | '0.333333333' | '2.000000000' | NULL
=> '11' | '0.333333333' | '1' | NULL
=> '11' | '0.333333333' | '2' | NULL
=> '11' | '0.666666666' | '3' | NULL
=> '12' | '0.571428569' | '1.333333333' | NULL
=> '13' | '1.3333' | '1.333333333' | NULL
=> '14' | '1.333333333' | '1.333333333' | '1'
=> '15' | '0.250000000' | '0.500000000' | '0'
=> '15' | '0.250000000' | '0.500000000' | '0'
=> '15' | '0.500000000' | '1.000000000' | '1'
=> '16' | '0.5715' | '0.2857' | '0.190500000'
=> '17' | '2' | '1' | NULL
UPDATE r SET a = (SELECT MAX(q) FROM (SELECT (id - 1) / 100000 AS q FROM t) AS x) + 0e0 WHERE id = 1
=> 1 affected
SELECT a FROM r WHERE id = 1
=> '0'
-- A table holds 65 digits.
UPDATE r SET a = (SELECT AVG(w * w) OVER (PARTITION BY id) FROM t ORDER BY id LIMIT 2, 1)
=> error 1264
-- A read rounds its aggregates as a write does.
CREATE TABLE thirds (id INT PRIMARY KEY, n INT)
=> ok
INSERT INTO thirds VALUES (1, 1), (2, 2)
=> 2 affected
SELECT MAX(n / 3) * 3, MIN(n / 3) * 3, SUM(n / 3) * 3 FROM thirds GROUP BY n ORDER BY n
=> '0.9999' | '0.9999' | '0.9999'
=> '2.0001' | '2.0001' | '2.0001'
SELECT MAX(n / 3) * 3, SUM(n / 3) * 3 FROM thirds GROUP BY id ORDER BY MIN(n)
=> '0.9999' | '0.9999'
=> '2.0001' | '2.0001'
SELECT MAX(n / 3) * 3, SUM(n / 3) * 3 FROM thirds GROUP BY id ORDER BY id
=> '1.0000' | '1.0000'
=> '2.0000' | '2.0000'
