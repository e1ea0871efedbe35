-- WITH ROLLUP, and the direction of GROUP BY.
CREATE TABLE t (id INT PRIMARY KEY, g INT NOT NULL, s VARCHAR(9), d DECIMAL(6,2), at DATETIME, e ENUM('z', 'a'))
=> ok
INSERT INTO t VALUES (1, 1, 'ä', 0.1, '2024-01-01', 'a'), (2, 1, 'ä', 0.2, '2024-02-01', 'z'), (3, 2, 'B', 4, '2025-01-01', 'a'),
  (4, 3, NULL, NULL, NULL, 'a'), (5, 3, 'c', 3, '2025-01-02', 'z')
=> 5 affected
SELECT g, s, COUNT(*), SUM(d), AVG(d), g + 1 FROM t GROUP BY g, s WITH ROLLUP
=> '1' | 'ä' | '2' | '0.30' | '0.150000' | '2'
=> '1' | NULL | '2' | '0.30' | '0.150000' | '2'
=> '2' | 'B' | '1' | '4.00' | '4.000000' | '3'
=> '2' | NULL | '1' | '4.00' | '4.000000' | '3'
=> '3' | NULL | '1' | NULL | NULL | '4'
=> '3' | 'c' | '1' | '3.00' | '3.000000' | '4'
=> '3' | NULL | '2' | '3.00' | '3.000000' | '4'
=> NULL | NULL | '5' | '7.30' | '1.825000' | NULL
SELECT COALESCE(g, 'all'), SUM(g), COUNT(DISTINCT e), MAX(s) FROM t GROUP BY g DESC WITH ROLLUP
=> '3' | '6' | '2' | 'c'
=> '2' | '2' | '1' | 'B'
=> '1' | '2' | '2' | 'ä'
=> 'all' | '10' | '2' | 'c'
SELECT s, e FROM t GROUP BY 1, 2 WITH ROLLUP
=> NULL | 'a'
=> NULL | NULL
=> 'ä' | 'z'
=> 'ä' | 'a'
=> 'ä' | NULL
=> 'B' | 'a'
=> 'B' | NULL
=> 'c' | 'z'
=> 'c' | NULL
=> NULL | NULL
SELECT DATE_FORMAT(at, '%Y') AS y, MONTH(at), SUM(d) FROM t WHERE at IS NOT NULL GROUP BY y, MONTH(at) WITH ROLLUP
=> '2024' | '1' | '0.10'
=> '2024' | '2' | '0.20'
=> '2024' | NULL | '0.30'
=> '2025' | '1' | '7.00'
=> '2025' | NULL | '7.00'
=> NULL | NULL | '7.30'
-- As in MySQL 8, HAVING sees the NULL of the total.
SELECT g + 1 AS h, SUM(id) AS total FROM t GROUP BY h WITH ROLLUP HAVING h IS NULL OR total = 3
=> '2' | '3'
=> '3' | '3'
=! '2' | '3'
=! '3' | '3'
=! NULL | '15'
SELECT g, GROUP_CONCAT(id ORDER BY id DESC) FROM t GROUP BY g WITH ROLLUP LIMIT 2, 5
=> '3' | '5,4'
=> NULL | '5,4,3,2,1'
SELECT g, COUNT(*) FROM t WHERE id > 9 GROUP BY g WITH ROLLUP
=> no rows
SELECT * FROM (SELECT g, COUNT(*) AS n FROM t GROUP BY g WITH ROLLUP) x WHERE n > 1 ORDER BY n, g
=> '1' | '2'
=> '3' | '2'
=> NULL | '5'
SELECT e, COUNT(*) FROM t GROUP BY e WITH ROLLUP UNION ALL SELECT 'end', 0 ORDER BY 2
=> 'end' | '0'
=> 'z' | '2'
=> 'a' | '3'
=> NULL | '5'
-- MySQL 8 has these.
SELECT g, s, GROUPING(s), GROUPING(g, s) FROM t WHERE g = 3 GROUP BY g, s WITH ROLLUP ORDER BY 4 DESC, s
=> error 1221
=! NULL | NULL | '1' | '3'
=! '3' | NULL | '1' | '1'
=! '3' | NULL | '0' | '0'
=! '3' | 'c' | '0' | '0'
SELECT COUNT(*) FROM t GROUP BY g % 2 WITH ROLLUP
=> '1'
=> '4'
=> '5'
=! error 1235

SELECT g, e, COUNT(*) FROM t GROUP BY g DESC, e ASC
=> '3' | 'z' | '1'
=> '3' | 'a' | '1'
=> '2' | 'a' | '1'
=> '1' | 'z' | '1'
=> '1' | 'a' | '1'
SELECT g % 2, COUNT(*) FROM t GROUP BY g % 2 DESC HAVING COUNT(*) > 0
=> '1' | '4'
=> '0' | '1'
SELECT g FROM t GROUP BY g DESC ORDER BY g
=> '1'
=> '2'
=> '3'
SELECT (SELECT s FROM t GROUP BY s DESC LIMIT 1)
=> 'c'
SELECT g FROM t GROUP BY g DESC UNION SELECT 0 ORDER BY g
=> '0'
=> '1'
=> '2'
=> '3'
