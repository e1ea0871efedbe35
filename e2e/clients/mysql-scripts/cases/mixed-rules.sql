-- Calls in which MariaDB and MySQL 8 differ twice. Each `=!` but error 1235 has MySQL 8's answer where it differs.
CREATE TABLE t (f BIT(8), s VARCHAR(30), m TIME(1), w DECIMAL(38,10), d DECIMAL(9,2), g FLOAT, e DOUBLE)
=> ok
INSERT INTO t VALUES (49, '2020-01-02 03:04:05', '00:00:01.5', 1234567890123456789012.0123456789, -2.5, 0.1, 1)
=> 1 affected
CREATE TABLE r (a TEXT, b TEXT, c TEXT)
=> ok
-- Blank strings as numbers
UPDATE t SET e = -('')
=> error 1292
=! error 1235
UPDATE t SET e = ' ' * -1
=> error 1292
=! error 1235
UPDATE t SET e = IF('', m, m)
=> error 1292
UPDATE t SET e = '0' * -1
=> 1 affected
UPDATE t SET e = -'1.5' * d
=> 1 affected
SELECT e FROM t
=> '3.75'
-- Counts
SELECT SUBDATE(s, m), SUBSTRING('abc' FROM m FOR x'02'), MID('abc', m, x'01') FROM t
=> '2020-01-01 03:04:05.000000' | '' | ''
=! '2019-12-31 03:04:05' | 'bc' | 'b'
SELECT '2020-03-04' + INTERVAL 18446744073709551615 MONTH
=> '2020-02-04'
SELECT MAKETIME(900, 1, 2.5)
=> '838:59:59.9'
=! '838:59:59.0'
-- Keys and strings that are binary
SELECT JSON_QUOTE(_binary'a'), JSON_OBJECT(1e0, 2, _binary'a', 'b')
=> '"a"' | '{"1": 2, "a": "b"}'
SELECT JSON_QUOTE(_binary'é')
=> '"Ã©"'
=! error 3144
SELECT JSON_OBJECT(_binary'a', g) FROM t
=> '{"a": 0.1}'
=! error 3144
SELECT JSON_OBJECT(1e100, g) FROM t
=> '{"1e100": 0.1}'
=! error 1235
-- Bits, remainders, and results that fill 81 digits
INSERT INTO r SELECT CONCAT(COALESCE(f)), LENGTH(IFNULL(NULL, f)), d / w = d % d FROM t
=> 1 affected
INSERT INTO r (a, b) SELECT w / w * w, w / (d / w) FROM t
=> 1 affected
INSERT INTO r (a) SELECT MIN(d - d) OVER () FROM t
=> 1 affected
SELECT * FROM r
=> '49' | '2' | '0'
=> '1234567890123456789012.012345678900000000000000000000000000000000000' | '-609663155616521871117043133668592592592592.592592592592592592592592592592592592' | NULL
=> '0.00' | NULL | NULL
SELECT COALESCE(f, f), COALESCE(f, b'0') FROM t
=> '49' | '1'
SELECT w * w FROM t
=> '1524157875323883675048712111269545802192783.22344279857639079420'
=! '1524157875323883675048712111270656913293894.33455290938750190521'
INSERT INTO r (a) SELECT w * w * w FROM t
=> 1 affected
=! error 1235
-- The zeros at the end of a stored DECIMAL
TRUNCATE r
=> ok
INSERT INTO r SELECT GREATEST(0 * d, 0.000), ROUND(d % 0.5, 6), ROUND(d / 7 % 1, 8) FROM t
=> 1 affected
INSERT INTO r (a) SELECT SUM(q) FROM (SELECT d / 128 AS q FROM t) AS quotients
=> 1 affected
SELECT * FROM r
=> '0' | '-0.000000' | '-0.35714286'
=> '-0.019531250' | NULL | NULL
=! '0.000' | '0.00' | '-0.357143'
=! '-0.019531250' | NULL | NULL
UPDATE t SET e = CASE WHEN '' THEN m ELSE m END
=> error 1292
-- A shift beyond 64 bits
UPDATE t SET e = 1e20
=> 1 affected
UPDATE t SET d = 1 << e
=> error 1916
=! error 1292
-- Equality of long numbers
SELECT JSON_OVERLAPS(w, w), JSON_CONTAINS(w, w), FIELD(-1, 2, ~0), FIELD(~1, ~0, ~1), FIELD(5, ~0, 5), ADDDATE(s, ~0) FROM t
=> '1' | '1' | '2' | '2' | '2' | NULL
CREATE TABLE mixed (g VARCHAR(9) COLLATE utf8mb4_general_ci, t VARCHAR(9), m TIME(6))
=> ok
INSERT INTO mixed VALUES ('a ', 'A', '00:00:01.5')
=> 1 affected
SELECT FIELD(g, 'b', t) FROM mixed
=> error 1270
=! '2'
SELECT ADDDATE('2020-01-02 03:04:05.678', m) FROM mixed
=> '2020-01-03 03:04:05.678'
=! '2020-01-04 03:04:05.678000'
