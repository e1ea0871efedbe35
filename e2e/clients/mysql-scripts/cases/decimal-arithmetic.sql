-- A computed DECIMAL is stored with MariaDB's digits, or refused.
CREATE TABLE t (id INT PRIMARY KEY, d DECIMAL(36, 18), p DECIMAL(10, 2), w DECIMAL(20, 10), n BIGINT, s VARCHAR(60))
=> ok
INSERT INTO t VALUES (1, 100, 0.30, 0, 0, ''), (2, 0.1, 19.99, 0, 0, ''), (3, -99.9, 1.15, 0, 0, '')
=> 3 affected
SELECT d - 99.9, p % 0.10, FLOOR(p / 0.10), p DIV 0.10 FROM t ORDER BY id
=> '0.100000000000000000' | '0.00' | '3' | '3'
=> '-99.800000000000000000' | '0.09' | '199' | '199'
=> '-199.800000000000000000' | '0.05' | '11' | '11'
UPDATE t SET d = d - 99.9, w = p / 3, n = p / 0.02, s = p / 7 WHERE id = 1
=> 1 affected
UPDATE t SET d = -(d * 3) + IF(id = 2, p * 0.1, 0), w = ROUND(1 / 7, 6), p = p * 1.075 WHERE id = 2
=> 1 affected
SELECT * FROM t ORDER BY id
=> '1' | '0.100000000000000000' | '0.30' | '0.1000000000' | '15' | '0.042857142'
=> '2' | '1.699000000000000000' | '21.49' | '0.1428570000' | '0' | ''
=> '3' | '-99.900000000000000000' | '1.15' | '0.0000000000' | '0' | ''
=! '1' | '0.100000000000000000' | '0.30' | '0.1000000000' | '15' | '0.042857142'
=! '2' | '1.699000000000000000' | '21.49' | '0.1429000000' | '0' | ''
=! '3' | '-99.900000000000000000' | '1.15' | '0.0000000000' | '0' | ''
INSERT INTO t (id, d, w) SELECT 4, SUM(d), AVG(p) FROM t
=> 1 affected
SELECT d, w FROM t WHERE id = 4
=> '-98.101000000000000000' | '7.6466666660'
UPDATE t SET p = d + 0.004999999999999999999 WHERE id = 1
=> 1 affected
UPDATE t SET p = p / 0 WHERE id = 1
=> error 1365
SELECT p FROM t WHERE id = 1
=> '0.10'
DELETE FROM t WHERE p % 0.05 = 0
=> 2 affected
UPDATE t SET d = d + 0.000000000000000001 WHERE id = 4
=> 1 affected
UPDATE t SET d = GREATEST(d + 0.000000000000000001, 0) WHERE id = 2
=> 1 affected
INSERT INTO t (id, d) SELECT 5, 100 + 0.000000000000000001
=> 1 affected
-- Declared digits decide what a FLOAT or a DOUBLE equals.
CREATE TABLE f (a FLOAT(7, 2), b DOUBLE(9, 3), c FLOAT, KEY (a))
=> ok
INSERT INTO f VALUES (19.99, 19.99, 19.99), (NULL, NULL, NULL)
=> 2 affected
SELECT a = 19.99, a <> 19.99, a < 19.99, a <= 19.99, a > 19.99, a >= 19.99, 19.99 <=> a, a = b, a = 19.991, c = 19.99 FROM f
=> '1' | '0' | '0' | '1' | '0' | '1' | '1' | '1' | '0' | '0'
=> NULL | NULL | NULL | NULL | NULL | NULL | '0' | NULL | NULL | NULL
DELETE FROM f WHERE a = 19.99
=> 1 affected
-- Casts to integers, and bit operators. The table has a name that the translation once used itself.
CREATE TABLE s (n BIGINT, x DOUBLE, k VARCHAR(9))
=> ok
INSERT INTO s VALUES (-7, 2.5, '19.99')
=> 1 affected
SELECT CAST(k AS UNSIGNED), CAST('1e2' AS SIGNED), CAST(' -2.5' AS SIGNED), CAST(x AS SIGNED), CAST(2.5 AS SIGNED) FROM s
=> '19' | '1' | '-2' | '2' | '3'
INSERT INTO s (n) SELECT (n | 8) & 255 FROM s
=> 1 affected
UPDATE s SET n = n | 8
=> error 1264

-- A query shows all digits that were computed.
CREATE TABLE rates (amount DECIMAL(12, 2), rate DECIMAL(12, 8))
=> ok
INSERT INTO rates VALUES (1234567890.12, 1.23456789), (9999999999.99, 1234.56789012), (NULL, 1)
=> 3 affected
SELECT amount * rate AS converted, amount / rate, amount + rate FROM rates ORDER BY converted DESC
=> '12345678901187.6543210988' | '8100000.072915' | '10000001234.55789012'
=> '1524157875.1672002468' | '1000000000.097200' | '1234567891.35456789'
=> NULL | NULL | NULL
SELECT 0.9888889889 * 1.011111411911, 123456789.12 * 123456789.12
=> '0.9998769417899202067879' | '15241578779820150.3744'
SELECT amount * rate INTO @converted FROM rates WHERE rate > 2
=> ok
SELECT @converted
=> '12345678901187.6543210988'
