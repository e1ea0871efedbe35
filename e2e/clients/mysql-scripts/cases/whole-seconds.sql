-- A quotient of the seconds of a computed string, in the parts of a query that carry no open scale.
CREATE TABLE t (n INT)
=> ok
INSERT INTO t VALUES (1), (2)
=> 2 affected
CREATE TABLE r (id INT, i INT, s TEXT)
=> ok
INSERT INTO r SELECT 1, MAX(UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 4), MIN(n * UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 4) FROM t
=> 1 affected
INSERT INTO r SELECT DISTINCT 2, UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 4, SIGN(n) * UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 5 FROM t
=> 1 affected
INSERT INTO r SELECT 3, q, q FROM (SELECT UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 4 AS q) AS d
=> 1 affected
INSERT INTO r SELECT 4, 0, UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 4 UNION SELECT 5, 0, 1
=> 2 affected
SELECT * FROM r ORDER BY id
=> '1' | '3' | '2.500000000'
=> '2' | '3' | '2.0000'
=> '3' | '3' | '2.5000'
=> '4' | '0' | '2.5000'
=> '5' | '0' | '1.0000'
