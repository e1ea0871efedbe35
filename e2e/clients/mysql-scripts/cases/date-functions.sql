-- A strict write fails where a function cannot read a date.
SET sql_mode = 'STRICT_TRANS_TABLES,NO_ZERO_DATE,NO_ZERO_IN_DATE', time_zone = '+00:00'
=> ok
CREATE TABLE t (s VARCHAR(30), d DATE, n BIGINT, c TIME(3), KEY (d), KEY (c))
=> ok
INSERT INTO t VALUES ('soon', '2020-01-02', 7, '838:59:59')
=> 1 affected
UPDATE t SET d = STR_TO_DATE(s, '%Y-%m-%d')
=> error 1411
INSERT INTO t (d) VALUES (STR_TO_DATE('2024', '%Y'))
=> error 1411
UPDATE t SET d = DATE(s)
=> error 1292
UPDATE t SET d = CAST(s AS DATE)
=> error 1292
UPDATE t SET d = s + INTERVAL 1 DAY
=> error 1292
UPDATE t SET d = d + INTERVAL 9000 YEAR
=> error 1441
UPDATE t SET n = YEAR(s)
=> error 1292
UPDATE t SET n = DATEDIFF(s, d)
=> error 1292
UPDATE t SET n = UNIX_TIMESTAMP(s)
=> error 1292
UPDATE t SET c = TIME(s)
=> error 1292
UPDATE t SET s = DATE_FORMAT(s, '%Y')
=> error 1292
SELECT * FROM t
=> 'soon' | '2020-01-02' | '7' | '838:59:59.000'

-- Not where the call is not reached.
UPDATE t SET d = STR_TO_DATE('never', '%Y-%m-%d') WHERE n = 0
=> 0 affected
UPDATE t SET d = IF(n = 7, d, DATE('never'))
=> 0 affected
UPDATE t SET d = IF('' = '', d, STR_TO_DATE('', '%Y-%m-%d'))
=> 0 affected
UPDATE t SET d = COALESCE(d, DATE(s))
=> 0 affected
UPDATE t SET d = DATE(s) WHERE s LIKE '2%'
=> 0 affected
UPDATE t SET n = 8 WHERE s LIKE '2%' AND YEAR(s) = 2020
=> 0 affected
SELECT YEAR('soon')
=> NULL
SHOW WARNINGS
=> 'Warning' | '1292' | 'Incorrect datetime value: 'soon''

-- STR_TO_DATE reads weeks and skips characters. Its type follows its format.
SELECT STR_TO_DATE('2024-10 Friday', '%X-%V %W'), STR_TO_DATE('2024 10 5', '%Y %u %w'), STR_TO_DATE('2020 53 Sun', '%x %v %a')
=> '2024-03-15' | '2024-03-08' | '2021-01-03'
SELECT STR_TO_DATE('2024--03.08', '%Y%.%m%.%d'), STR_TO_DATE('no7 24 60', '%@%# %Y %j'), STR_TO_DATE('13:00 PM', '%h:%i %p')
=> '2024-03-08' | '2024-02-29' | NULL
SELECT n FROM t WHERE d = STR_TO_DATE('02.01.2020', GET_FORMAT(DATE, 'EUR'))
=> '7'
SELECT STR_TO_DATE('9:30', '%k:%i') < '10:0', STR_TO_DATE('3/4/21', '%d/%m/%y') = '2021-4-3'
=> '1' | '1'
CREATE TABLE made SELECT STR_TO_DATE('3/4/21', '%d/%m/%y') d, STR_TO_DATE('9:30', '%k:%i') c, TIME('1:2:3.45') f,
  ADDTIME(TIMESTAMP '2021-04-03 00:00:00', '1:0:0.5') m, UNIX_TIMESTAMP('2021-04-03 00:00:00.25') u
=> ok
SELECT data_type, datetime_precision FROM information_schema.columns WHERE table_name = 'made' ORDER BY ordinal_position
=> 'date' | NULL
=> 'time' | '0'
=> 'time' | '2'
=> 'datetime' | '1'
=> 'decimal' | NULL
SELECT * FROM made
=> '2021-04-03' | '09:30:00' | '01:02:03.45' | '2021-04-03 01:00:00.5' | '1617408000.25'

-- One shape has a plan for each count of digits.
SELECT TIME_TO_SEC('00:00:01'), TIMEDIFF('3:0:0', '1:0:0')
=> '1' | '02:00:00'
SELECT TIME_TO_SEC('00:00:01.5'), TIMEDIFF('3:0:0.250', '1:0:0')
=> '1.5' | '02:00:00.250'
=! '1' | '02:00:00.250'
SELECT SEC_TO_TIME(61.50), FROM_UNIXTIME(86400.1), UNIX_TIMESTAMP('2031-04-03 00:00:00.123457'), LENGTH(CURTIME(2))
=> '00:01:01.50' | '1970-01-02 00:00:00.1' | '1932940800.123457' | '11'
SELECT TIME('2020-01-01' + INTERVAL 1 DAY), ADDTIME('2020-01-01', '1:0:0'), ADDTIME(d, '1:0:0') FROM t
=> '00:00:00' | '01:20:20' | '2020-01-02 01:00:00'
SELECT CAST('0000-00-00' AS DATE), CAST('2024-00-10' AS DATETIME), CAST(9e6 AS TIME(3))
=> NULL | NULL | '838:59:59.999'
SELECT c IN ('900:00:00', '1:0:0'), c IN (9000000, 1), GREATEST(TIME '9:00:00', '10:0:0') FROM t
=> '0' | '0' | '10:00:00'
SELECT d - INTERVAL '-1 2' DAY_HOUR, d + INTERVAL '1.9' DAY, EXTRACT(MINUTE_MICROSECOND FROM '-1:02:03.4') FROM t
=> '2020-01-03 02:00:00' | '2020-01-03' | '-203400000'
SELECT PERIOD_ADD(202411, 3), PERIOD_DIFF(2401, 199912), TO_SECONDS(d), MAKETIME(-30, 1, 2.5), MAKEDATE(24, 60) FROM t
=> '202502' | '289' | '63745142400' | '-30:01:02.5' | '2024-02-29'
UPDATE t SET c = '0000-00-02 01:02:03.5'
=> 1 affected
SELECT MAX(c), MAX(c) + 1 FROM t
=> '49:02:03.500' | '490204.500'

-- A TIMESTAMP's default is declared and shown in the session's zone.
SET time_zone = '+02:00'
=> ok
CREATE TABLE z (id INT, a TIMESTAMP NULL DEFAULT '2024-06-01 12:00:00', b DATETIME DEFAULT TIMESTAMP '2024-06-01 12:00:00')
=> ok
INSERT INTO z (id) VALUES (1)
=> 1 affected
ALTER TABLE z ADD c TIMESTAMP(1) NULL DEFAULT '2024-06-01 01:00:00.5', ALTER a SET DEFAULT '2024-06-01 13:00:00'
=> ok
ALTER TABLE z MODIFY id VARCHAR(9)
=> ok
CREATE TABLE copied SELECT * FROM z
=> ok
INSERT INTO copied (id) VALUES (2)
=> 1 affected
SELECT * FROM copied
=> '1' | '2024-06-01 12:00:00' | '2024-06-01 12:00:00' | '2024-06-01 01:00:00.5'
=> '2' | '2024-06-01 13:00:00' | '2024-06-01 12:00:00' | '2024-06-01 01:00:00.5'
SHOW COLUMNS FROM z LIKE 'a'
=> 'a' | 'timestamp' | 'YES' | '' | '2024-06-01 13:00:00' | ''
SET time_zone = '+00:00'
=> ok
SELECT * FROM copied
=> '1' | '2024-06-01 10:00:00' | '2024-06-01 12:00:00' | '2024-05-31 23:00:00.5'
=> '2' | '2024-06-01 11:00:00' | '2024-06-01 12:00:00' | '2024-05-31 23:00:00.5'
SHOW COLUMNS FROM z LIKE 'a'
=> 'a' | 'timestamp' | 'YES' | '' | '2024-06-01 11:00:00' | ''

-- MySQL 8 moves a time with an offset to the session's zone. MariaDB reads no offsets.
SET time_zone = '+02:00'
=> ok
UPDATE z SET a = '2024-01-01 10:00:00-01:00', b = '2024-01-01 10:00:00-01:00'
=> error 1292
=! 1 affected
SELECT a, b FROM z WHERE a = '2024-01-01 11:00:00+00:00' AND b = '2024-01-01 11:00:00+00:00'
=> no rows
=! '2024-01-01 13:00:00' | '2024-01-01 13:00:00'
