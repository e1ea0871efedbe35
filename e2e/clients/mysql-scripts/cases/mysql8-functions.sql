-- Functions and conversions for which MariaDB has another answer than MySQL.
CREATE TABLE t (id INT PRIMARY KEY, d DATE, s VARCHAR(30), z VARCHAR(30), tm TIME, f DOUBLE, e DECIMAL(8,2), n BIGINT, ip VARBINARY(16), KEY (d), KEY (ip))
=> ok
INSERT INTO t VALUES (1, '2024-03-05', '2024-03-05 10:11:12', '0000-00-00', '09:00:00', 2, -2.5, 0, INET6_ATON('::1'))
=> 1 affected

-- Beside a DATE that is read once, a string keeps its time of day.
DELETE FROM t WHERE s <= (SELECT DATE '2024-03-05' FROM (SELECT 1) one)
=> 0 affected
SELECT id FROM t, (SELECT DATE '2024-03-05' AS day) x WHERE s > day
=> '1'

SELECT YEAR(z), MONTH(z), DAY(z), QUARTER(z), DATE_FORMAT(z, '%Y'), YEAR('2024-00-10'), YEAR(0), YEAR(s) FROM t
=> NULL | NULL | NULL | NULL | NULL | '2024' | '0' | '2024'
SELECT UNIX_TIMESTAMP('0000-00-00'), UNIX_TIMESTAMP('2024-00-10'), UNIX_TIMESTAMP(z) = 0, UNIX_TIMESTAMP(NULL) FROM t
=> '0' | '0' | '1' | NULL
DELETE FROM t WHERE YEAR(z) < 2000
=> error 1292
SELECT FROM_UNIXTIME('12'), FROM_UNIXTIME(f), FROM_UNIXTIME(12), FROM_UNIXTIME(e + 5) FROM t
=> '1970-01-01 00:00:12.000000' | '1970-01-01 00:00:02.000000' | '1970-01-01 00:00:12' | '1970-01-01 00:00:02.50'
SELECT TIME(tm + INTERVAL 1 DAY), tm + INTERVAL 1 WEEK > NOW(), tm + INTERVAL 30 HOUR FROM t
=> '09:00:00' | '1' | '39:00:00'
SELECT HOUR(20240601), CAST(20240601 AS TIME), TIME(20240601101112)
=> NULL | NULL | '10:11:12'
UPDATE t SET tm = 20240601
=> error 1292
UPDATE t SET n = SEC_TO_TIME(1.5)
=> 1 affected
SELECT n FROM t
=> '2'

SELECT JSON_ARRAY(f, 1e15), JSON_OBJECT('a', f), JSON_SET('{}', '$.a', f * NULL), JSON_VALID(45), JSON_VALID('45') FROM t
=> '[2.0, 1e15]' | '{"a": 2.0}' | '{"a": null}' | '0' | '1'
SELECT JSON_ARRAYAGG(f), JSON_OBJECTAGG(id, f) FROM t
=> '[2.0]' | '{"1": 2.0}'
SELECT CAST(e AS UNSIGNED), CAST(-f AS UNSIGNED), CAST(-0.4 AS UNSIGNED), CAST(-e AS UNSIGNED) FROM t
=> '18446744073709551613' | '18446744073709551614' | '0' | '3'
SELECT LPAD('ab', 5, ''), LPAD('ab', 1, ''), RPAD(s, 30, ''), LPAD(NULL, 5, ''), LPAD('ab', -1, '') FROM t
=> '' | 'a' | '' | NULL | NULL

-- A strict write fails at an argument that its function cannot read.
UPDATE t SET ip = INET6_ATON('unknown')
=> error 1411
UPDATE t SET n = CONV('zz', 16, 10)
=> error 1292
UPDATE t SET n = CONV('00', 16, 10), ip = INET6_ATON(NULL)
=> 1 affected
UPDATE t SET e = '7 up'
=> error 1366
UPDATE t SET f = 'up'
=> error 1265

-- A key on an expression counts trailing spaces if the collation does.
CREATE TABLE k (id INT PRIMARY KEY, s VARCHAR(9), UNIQUE ((LEFT(s, 2)))) COLLATE utf8mb4_0900_bin
=> ok
INSERT INTO k VALUES (1, 'f ')
=> 1 affected
REPLACE INTO k VALUES (2, 'f')
=> 1 affected
SELECT id FROM k ORDER BY id
=> '1'
=> '2'

-- Without strict mode, a write still refuses a computed constant that is no date.
SET sql_mode = ''
=> ok
DELETE FROM t WHERE d > CONCAT('x')
=> error 1525
=! error 1292
UPDATE t SET n = 7 WHERE d > CONCAT('2024-', '01-01') OR d = CONCAT(NULL)
=> 1 affected

-- A child that only the collation joins to its parent is refused, and one without a parent is error 1452.
CREATE TABLE p (name VARCHAR(9) PRIMARY KEY)
=> ok
CREATE TABLE c (name VARCHAR(9), FOREIGN KEY (name) REFERENCES p (name))
=> ok
INSERT INTO p VALUES ('Émile')
=> 1 affected
INSERT INTO c VALUES ('ÉMILE')
=> 1 affected
INSERT INTO c VALUES ('Emil')
=> error 1452
INSERT INTO c VALUES ('émile')
=> 1 affected
=! error 1235

-- Bit operations on binary strings work on their bytes.
CREATE TABLE b (a VARBINARY(16), m VARBINARY(16), s BINARY(2))
=> ok
INSERT INTO b VALUES (INET6_ATON('10.1.2.3'), INET6_ATON('255.255.0.0'), '12'), (INET6_ATON('97.98.99.100'), x'ffff0000', NULL)
=> 2 affected
SELECT a & m, a | x'000000ff', a ^ m, ~m, a >> 4, a << 9, a >> 40, a << -1, a & NULL, BIT_COUNT(m), BIT_COUNT(s), s & 4 FROM b
=> x'0A010000' | x'0A0102FF' | x'F5FE0203' | x'0000FFFF' | x'00A01020' | x'02040600' | x'00000000' | x'00000000' | NULL | '16' | '6' | '4'
=> x'61620000' | x'616263FF' | x'9E9D6364' | x'0000FFFF' | x'06162636' | x'C4C6C800' | x'00000000' | x'00000000' | NULL | '16' | NULL | NULL
SELECT x'0f' & x'03', BIT_COUNT(UNHEX('ff') ^ UNHEX('0f')), a & _binary'1234', INET6_NTOA(a & m) FROM b
=> '3' | '4' | x'00000200' | '10.1.0.0'
=> '3' | '4' | '!"#$' | '97.98.0.0'
SELECT HEX(a) FROM b WHERE a & m = INET6_ATON('10.1.9.9') & m
=> '0A010203'
SELECT HEX(a) FROM b WHERE a & m = x'61620000'
=> '61626364'
SELECT HEX(a) FROM b WHERE a | m = a | m AND ~~a IN (SELECT a FROM b) ORDER BY a ^ m
=> '61626364'
=> '0A010203'
SELECT a & s FROM b
=> error 3513
UPDATE b SET a = a & m
=> 2 affected
SELECT HEX(a) FROM b WHERE a IN (x'61620000', x'0a010000')
=> '0A010000'
=> '61620000'
SELECT BIT_OR(a) FROM b
=> x'6B630000'
=! error 1235
