-- What a column stores for a result of unusual arguments. Each `=!` but error 1235 is the answer of MySQL 8.
CREATE TABLE t (f BIT(8), b VARBINARY(9), x VARBINARY(9), j JSON, n BIGINT, d DECIMAL(9,2), e DOUBLE, m TIME(1))
=> ok
INSERT INTO t VALUES (49, 'é', x'ff01', '7', 5, 0.01, 3e-9, '00:00:01.5')
=> 1 affected
CREATE TABLE r (a TEXT, b TEXT, c TEXT, d TEXT)
=> ok
-- The seconds of a computed string
INSERT INTO r VALUES (UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')) + 1, CONCAT(UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')) * 1.5),
  UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) / 3, SEC_TO_TIME(UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50'))))
=> 1 affected
INSERT INTO r SELECT UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:1', '0')) + d, COALESCE(UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')), 0),
  -UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')), CONCAT(TIME(CONCAT('10', '.50')) + 1) FROM t
=> 1 affected
-- Zeros, bits and documents
INSERT INTO r SELECT 1.5 * (-7 % d), CRC32(f, 'a'), STR_TO_DATE(f, '%H'), JSON_PRETTY(1.10) FROM t
=> 1 affected
INSERT INTO r SELECT JSON_EXTRACT('"5"', '$') = n, IFNULL('a', j) < 'B', COLLATION(IFNULL('a', f)), REPLACE('a', x, NULL) FROM t
=> 1 affected
SELECT * FROM r
=> '11.500000' | '15.750' | '3.333333333' | '00:00:10.50'
=> '10.01' | '10.500000' | '-10.500000' | '11.50'
=> '0' | '3110715001' | '01:00:00' | '1.10'
=> '1' | '0' | 'binary' | 'a'
UPDATE t SET m = IFNULL(j, NULL)
=> 1 affected
SELECT m FROM t
=> '00:00:07.0'
UPDATE t SET n = RPAD(f, 3, ' ')
=> error 1265
UPDATE t SET n = CASE 'a' COLLATE utf8mb4_bin WHEN x THEN 1 END
=> error 1300
UPDATE t SET n = x LIKE 'a' COLLATE utf8mb4_bin
=> error 1300
SELECT JSON_QUOTE(b) FROM t
=> '"Ã©"'
=! error 3144
SELECT JSON_OBJECT(b, 'é') FROM t
=> x'7B22C3A9223A2022E9227D'
=! error 3144
DELETE FROM r
=> 4 affected
INSERT INTO r SELECT e / x'6162', -(''), FROM_UNIXTIME('4294967295'), JSON_ARRAY('é', x'61') FROM t
=> error 1292
=! 1 affected
SELECT * FROM r
=> no rows
=! '1.203369434416366e-13' | '-0' | '2106-02-07 06:28:15.000000' | '["é", "base64:type15:YQ=="]'
INSERT INTO r (a) SELECT s FROM (SELECT UNIX_TIMESTAMP(CONCAT('1970-01-01 00:00:10', '.50')) AS s) AS q
=> 1 affected
=! error 1235
