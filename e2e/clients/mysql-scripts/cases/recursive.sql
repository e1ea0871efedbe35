-- Recursive WITH tables: parentheses, several recursive parts, types, and equal rows under a collation.
CREATE TABLE edge (a VARCHAR(9), b VARCHAR(9), cost DECIMAL(6,2), at DATETIME)
=> ok
INSERT INTO edge VALUES ('é', 'x', 1.10, '2024-01-01'), ('x', 'É', 2.25, '2024-01-02'), ('x', 'y', 0.01, '2024-01-03')
=> 3 affected
WITH RECURSIVE c AS (SELECT 1 AS n UNION ALL (SELECT n + 1 FROM c WHERE n < 3)) SELECT n FROM c
=> '1'
=> '2'
=> '3'
WITH RECURSIVE c (n) AS (((SELECT 1) UNION ((SELECT n % 2 + 1 FROM c)))) SELECT n FROM c
=> '1'
=> '2'
WITH RECURSIVE c (n) AS ((SELECT 1 LIMIT 1) UNION SELECT n + 1 FROM c WHERE n < 2 UNION SELECT n * 5 FROM c WHERE n < 3)
    SELECT n FROM c ORDER BY n
=> '1'
=> '2'
=> '5'
=> '10'
WITH RECURSIVE c (s) AS (SELECT a FROM edge WHERE b = 'x' UNION SELECT b FROM edge JOIN c ON a = s) SELECT s FROM c
=> 'é'
=> 'x'
=> 'y'
WITH RECURSIVE c (s) AS (SELECT a FROM edge WHERE b = 'x' UNION SELECT b FROM edge JOIN c ON a = s)
    SELECT COUNT(*), (SELECT COUNT(*) FROM c WHERE s = 'E') FROM c JOIN edge ON a = c.s
=> '3' | '1'
WITH RECURSIVE c (d) AS (SELECT DATE '2024-02-28' UNION ALL SELECT d + INTERVAL 1 DAY FROM c WHERE d < '2024-03-01') SELECT d FROM c
=> '2024-02-28'
=> '2024-02-29'
=> '2024-03-01'
WITH RECURSIVE c (d) AS (SELECT '2024-02-28' UNION ALL SELECT d + INTERVAL 1 DAY FROM c WHERE d < '2024-03-01') SELECT d FROM c
=> '2024-02-28'
=> '2024-02-29'
=> '2024-03-01'
WITH RECURSIVE c (d) AS (SELECT MIN(at) FROM edge UNION ALL SELECT d + INTERVAL 12 HOUR FROM c WHERE d < '2024-01-02') SELECT d FROM c
=> '2024-01-01 00:00:00'
=> '2024-01-01 12:00:00'
=> '2024-01-02 00:00:00'
WITH RECURSIVE c (d) AS (SELECT TIME '09:00' UNION ALL SELECT ADDTIME(d, '00:30') FROM c WHERE d < '10:00') SELECT d FROM c
=> '09:00:00'
=> '09:30:00'
=> '10:00:00'
WITH RECURSIVE c (s, total) AS (SELECT b, cost FROM edge WHERE b = 'x' UNION ALL
    SELECT b, total + cost FROM edge JOIN c ON a = s WHERE total < 4) SELECT total FROM c ORDER BY total
=> '1.10'
=> '1.11'
=> '3.35'
=> '4.45'
WITH RECURSIVE c (v) AS (SELECT CAST(100 AS DECIMAL(12,2)) UNION ALL SELECT v * 1.033 FROM c WHERE v < 108) SELECT v FROM c
=> '100.00'
=> '103.30'
=> '106.71'
=> '110.23'
WITH RECURSIVE c (n) AS (SELECT 9 UNION ALL SELECT n / 2 FROM c WHERE n > 1) SELECT n FROM c
=> '9'
=> '5'
=> '3'
=> '2'
=> '1'
