-- Values of other types as dates and times, and the reverse.
CREATE TABLE t (id INT PRIMARY KEY, d DATE, m DATETIME(6), c TIME(6), b BIT(8), y YEAR, e ENUM('10'), s VARCHAR(40), n BIGINT, j JSON)
=> ok
INSERT INTO t VALUES (1, '2024-02-29', '2020-02-29 23:59:59.5', '23:59:59.999999', 49, 2024, '10', 'soon', 0, '{"d": "2024-02-29", "n": 20240229}')
=> 1 affected
-- Only a year of two digits gets a century. Surplus digits are dropped, unless letters stand between them.
SELECT DATE('1-2-3'), DATE('01-2-3'), TIMESTAMP('1010101010101'), TIMESTAMP('10101010101010101010101'), DATE('20010DB8'), DATE('240601x')
=> '0001-02-03' | '2001-02-03' | '2010-10-10 10:10:10' | '1010-10-10 10:10:10' | NULL | '2024-06-01'
SELECT TIME('10101010101010101010101'), TIME(18446743111110271977), TIME(18446744073709551615), TIMESTAMP(20240601123045.123456)
=> '10:10:10' | NULL | '838:59:59' | '2024-06-01 12:30:45.123456'
SELECT TIME(b), ADDTIME(m, b), d + INTERVAL b MINUTE_SECOND, TIME_TO_SEC(e), ADDTIME(1e0, '1:1:1') FROM t
=> '00:00:01' | '2020-03-01 00:00:00.500000' | '2024-02-29 00:00:01' | '10' | '01:01:02'
SELECT MAKETIME(3, 0, -0.000000001), SEC_TO_TIME(-0.000000001), m + INTERVAL 0.0000009 SECOND, FROM_DAYS(c) FROM t
=> NULL | '-00:00:00.000000' | '2020-02-29 23:59:59.500000' | '0646-01-13'
SELECT c | 0, BIT_COUNT(c), 1 << TIME '00:00:01.5', INET_NTOA(c) FROM t
=> '235960' | '10' | '2' | '0.3.153.183'
-- A computed constant has the digits that it is written with, and one shape serves constants with any digits.
SELECT TIME(CONCAT('10', '.50')), TIMESTAMP('2020-01-01', CONCAT('10', '.0')), TIMEDIFF(CONCAT('10', '.5'), '1.25'), CONCAT(UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')))
=> '00:00:10.50' | '2020-01-01 00:00:10.0' | '00:00:09.25' | '10.50'
SELECT UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')), UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')), UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) + 1
=> '10.50' | '10' | '11'
=! '10.5' | '10' | '11'
SELECT GREATEST(TIMESTAMP '2020-01-01 00:00:00', CONCAT('2024-01-01 1:1:1', '.50'))
=> '2024-01-01 01:01:01.50'
SELECT TIME('1:2:3.45'), STR_TO_DATE('10', '%H')
=> '01:02:03.45' | '10:00:00'
SELECT TIME('1:2:3'), STR_TO_DATE('2024 60', '%Y %j')
=> '01:02:03' | '2024-02-29'
SELECT TIME('1:2:3.4'), STR_TO_DATE('10', '%H')
=> '01:02:03.4' | '10:00:00'
UPDATE t SET s = TIME(CONCAT('10', '.50')), n = COALESCE(m), m = 20240601123045.123456
=> 1 affected
SELECT s, n, m FROM t
=> '00:00:10.50' | '20200229235959' | '2024-06-01 12:30:45.123456'
=! '00:00:10.50' | '20200301000000' | '2024-06-01 12:30:45.123456'
UPDATE t SET s = UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50'))
=> 1 affected
SELECT s FROM t
=> '10.500000'
-- Comparisons.
SELECT JSON_EXTRACT(j, '$.d') = d, JSON_UNQUOTE(JSON_EXTRACT(j, '$.d')) = d, DATE(JSON_EXTRACT(j, '$.n')) FROM t
=> '0' | '1' | '2024-02-29'
SELECT (y, 0) < (24, 1), y = 24, '1:00:00' BETWEEN '0:30:00' AND c, '10:00:00' BETWEEN '9:00:00' AND c FROM t
=> '0' | '1' | '1' | '1'
UPDATE t SET n = y = '2024-06-10', s = 'soon'
=> 1 affected
UPDATE t SET n = c IN (s, c)
=> error 1292
UPDATE t SET n = d IN ('x', TIME '01:01:01')
=> error 1292
UPDATE t SET n = c < 99
=> error 1292
UPDATE t SET n = d < ''
=> error 1292
UPDATE t SET n = d < '2024-06-01 later'
=> error 1292
UPDATE t SET n = NULLIF(c, '')
=> error 1292
=! 1 affected
UPDATE t SET n = s BETWEEN d AND d
=> error 1292
UPDATE t SET n = c = j
=> error 1292
UPDATE t SET m = m - INTERVAL '' SECOND
=> error 1292
SELECT LEAST(d, y) FROM t
=> '2024-00-00'
=! error 1235
SET sql_mode = 'NO_ZERO_DATE'
=> ok
SELECT UNIX_TIMESTAMP('0000-00-00')
=> NULL
=! '0'
-- As in MySQL 8, a document that is no date is stored as NULL.
SET sql_mode = ''
=> ok
UPDATE t SET d = JSON_ARRAY(1)
=> 1 affected
SELECT d IS NULL FROM t
=> '0'
=! '1'
UPDATE t SET d = j, n = JSON_SET(j, '$', c), m = JSON_OBJECT(x'61', 1), c = CAST(9007199254740993999 AS DECIMAL(30))
=> 1 affected
SELECT d, n, m, c FROM t
=> '0000-00-00' | '0' | '0000-00-00 00:00:00.000000' | '838:59:59.999999'
SELECT TIMESTAMP('10:11:12.5'), GREATEST(TIMESTAMP '2020-01-01 00:00:00', e), GREATEST(TIMESTAMP '2020-01-01 00:00:00', x'6162') FROM t
=> '2010-11-12 05:00:00' | '2020-01-01 00:00:00' | '2020-01-01 00:00:00'
UPDATE t SET d = NULLIF(j, 'a'), n = 1
=> 1 affected
SELECT d FROM t
=> '0000-00-00'

-- A numeric column reads the date of a JSON_VALUE as text.
SET sql_mode = 'STRICT_TRANS_TABLES'
=> ok
CREATE TABLE returned (n BIGINT)
=> ok
INSERT INTO returned VALUES (JSON_VALUE('"2024-02-29"', '$' RETURNING DATE))
=> error 1064
=! error 1265
-- Fractions that a value out of range does not get.
CREATE TABLE beyond (m DATETIME(6), t TIME(6), e ENUM('10'))
=> ok
INSERT IGNORE INTO beyond VALUES ('202401011010101.9', '20242024-02-29', '10')
=> 1 affected
SELECT m, MICROSECOND(t), ADDTIME(e, '900:00:00') FROM beyond
=> '2024-01-01 10:10:10.000000' | '0' | '838:59:59'
