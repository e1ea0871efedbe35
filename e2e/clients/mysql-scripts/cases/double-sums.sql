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
