-- A DECIMAL keeps the scale of its value, not of its type, until a column stores it.
CREATE TABLE t (z DECIMAL(9,2), a DECIMAL(9,2), n DECIMAL(9,3), w DECIMAL(20,10))
=> ok
INSERT INTO t VALUES (0, 1.5, -1.5, 1), (0, 1.5, -1.5, 1), (0, 2, -2, 0)
=> 3 affected
CREATE TABLE r (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(99), w DECIMAL(20,10))
=> ok
INSERT INTO r (s) VALUES ((SELECT a + n FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT z - z FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT z + z FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT z * a FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT z * n FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT z / a FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT z % a FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT -(z + z) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT ABS(n / 7) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT NULLIF(a / 7, 1) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT LEAST(a, 1.5000) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT GREATEST(a, 2) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT GREATEST(a, w) + 0.1 FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT COALESCE(a, n) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT IF(a > 0, TRUNCATE(a, 0), w) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT CASE WHEN a THEN 1 ELSE n END FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT CONCAT(a - a) FROM t WHERE w = 1 LIMIT 1)),
  ((SELECT CONCAT(COALESCE(a, n)) FROM t WHERE w = 1 LIMIT 1))
=> 18 affected, id 1
INSERT INTO r (s, w) VALUES ((SELECT AVG(a) FROM t), (SELECT AVG(COALESCE(a, w)) FROM t))
=> 1 affected, id 19
INSERT INTO r (s, w) SELECT AVG(w), AVG(a) FROM t
=> 1 affected, id 20
INSERT INTO r (s, w) SELECT a / 7, a / 7 FROM t WHERE w = 0
=> 1 affected, id 21
-- As in MySQL 8, a product of zero has no scale.
SELECT s FROM r WHERE id = 4
=> '0.0000'
=! '0'
SELECT s, w FROM r WHERE id <> 4 ORDER BY id
=> '0' | NULL
=> '0' | NULL
=> '0.00' | NULL
=> '0' | NULL
=> '0' | NULL
=> '0' | NULL
=> '0.00' | NULL
=> '0.214285714' | NULL
=> '0.214285714' | NULL
=> '1.50' | NULL
=> '2' | NULL
=> '1.60' | NULL
=> '1.50' | NULL
=> '1' | NULL
=> '1' | NULL
=> '0.00' | NULL
=> '1.500' | NULL
=> '1.666666666' | '1.6666666660'
=> '0.666666666666666666' | '1.6666666660'
=> '0.285714285' | '0.2857142850'
UPDATE r SET s = COALESCE(0.132, w), w = w - w WHERE w IS NOT NULL
=> 3 affected
SELECT DISTINCT s, w FROM r WHERE w IS NOT NULL
=> '0.132' | '0.0000000000'
