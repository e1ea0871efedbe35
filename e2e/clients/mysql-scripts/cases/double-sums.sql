-- A sum of doubles is rounded after each term.
CREATE TABLE t (id INT PRIMARY KEY, k INT, d DOUBLE, s VARCHAR(9))
=> ok
INSERT INTO t VALUES (1, 1, 0.1, '0.1'), (2, 1, 0.2, '0.2'), (3, 1, 0.3, '0.3'), (4, 2, NULL, NULL), (5, 3, 2, '2'), (6, 3, 2, '2.0')
=> 6 affected
SELECT k, SUM(d), AVG(d), SUM(s), AVG(s) FROM t GROUP BY k WITH ROLLUP
=> '1' | '0.6000000000000001' | '0.20000000000000004' | '0.6000000000000001' | '0.20000000000000004'
=> '2' | NULL | NULL | NULL | NULL
=> '3' | '4' | '2' | '4' | '2'
=> NULL | '4.6' | '0.9199999999999999' | '4.6' | '0.9199999999999999'
SELECT SUM(DISTINCT s), AVG(DISTINCT d), SUM(NULL) FROM t WHERE k > 1
=> '2' | '2' | NULL
SELECT SUM(d), AVG(d) FROM t WHERE k > 3
=> NULL | NULL
SELECT k, SUM(SUM(d)) OVER (ORDER BY k) FROM t WHERE k > 1 GROUP BY k ORDER BY k
=> '2' | NULL
=> '3' | '4'
CREATE TABLE totals (k INT, total DOUBLE)
=> ok
INSERT INTO totals SELECT k, SUM(d) FROM t GROUP BY k
=> 3 affected
SELECT total, total = (SELECT SUM(d) FROM t WHERE t.k = totals.k) FROM totals ORDER BY k
=> '0.6000000000000001' | '1'
=> NULL | NULL
=> '4' | '1'
-- So is a window's in a write.
CREATE TABLE running (id INT, x DOUBLE, y VARCHAR(40))
=> ok
CREATE VIEW sums AS SELECT id, SUM(d) OVER (ORDER BY id) x, AVG(s) OVER (PARTITION BY k) y FROM t
=> ok
INSERT INTO running SELECT * FROM sums
=> 6 affected
INSERT INTO running SELECT id + 10, SUM(d) OVER (ORDER BY id ROWS 2 PRECEDING), SUM(d) OVER (ORDER BY k) y FROM t WHERE k = 1 ORDER BY y LIMIT 3
=> 3 affected
INSERT INTO running SELECT id + 20, SUM(0.1e0) OVER (ORDER BY id), SUM(d) OVER (PARTITION BY (SELECT u.k FROM t u WHERE u.id = t.id)) FROM t
=> 6 affected
INSERT INTO running SELECT id + 30, SUM(c) OVER (ORDER BY id), NULL FROM (SELECT id, 0.1e0 c FROM t) u
=> 6 affected
UPDATE running SET y = (SELECT SUM(d) OVER () FROM t WHERE t.id <= running.id - 30 LIMIT 1) WHERE id > 30
=> 6 affected
SELECT * FROM running ORDER BY id
=> '1' | '0.1' | '0.20000000000000004'
=> '2' | '0.30000000000000004' | '0.20000000000000004'
=> '3' | '0.6000000000000001' | '0.20000000000000004'
=> '4' | '0.6000000000000001' | NULL
=> '5' | '2.6' | '2'
=> '6' | '4.6' | '2'
=> '11' | '0.1' | '0.6000000000000001'
=> '12' | '0.30000000000000004' | '0.6000000000000001'
=> '13' | '0.6000000000000001' | '0.6000000000000001'
=> '21' | '0.1' | '0.6000000000000001'
=> '22' | '0.2' | '0.6000000000000001'
=> '23' | '0.30000000000000004' | '0.6000000000000001'
=> '24' | '0.4' | NULL
=> '25' | '0.5' | '4'
=> '26' | '0.6' | '4'
=> '31' | '0.1' | '0.1'
=> '32' | '0.2' | '0.30000000000000004'
=> '33' | '0.30000000000000004' | '0.6000000000000001'
=> '34' | '0.4' | '0.6000000000000001'
=> '35' | '0.5' | '2.6'
=> '36' | '0.6' | '4.6'
DROP VIEW sums
=> ok
INSERT INTO running (id, y) SELECT id + 40, SUM(v) OVER (PARTITION BY k) - AVG(v) OVER (ORDER BY id) y
  FROM (SELECT id, k, IF(id = 4, 'x', s) + 0 v FROM t) u WHERE id <> 4 ORDER BY y LIMIT 9
=> 5 affected
SELECT id, y FROM running WHERE id > 40 ORDER BY id
=> '41' | '0.5000000000000001'
=> '42' | '0.45000000000000007'
=> '43' | '0.4'
=> '45' | '3.35'
=> '46' | '3.08'
