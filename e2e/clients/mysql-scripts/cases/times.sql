-- Dates and datetimes compare as instants, whatever the type and the digits of either side.
CREATE TABLE t (id INT PRIMARY KEY, d DATE, a DATETIME, m DATETIME(3), u DATETIME(6), s VARCHAR(30), n BIGINT,
  KEY (d), KEY (m))
=> ok
INSERT INTO t VALUES
  (1, '2024-06-01', '2024-06-01 00:00:00', '2024-06-01 00:00:00', '2024-06-01 00:00:00', '2024-6-1', 20240601),
  (2, '2024-06-01', '2024-06-01 12:00:00', '2024-06-01 12:00:00.123', '2024-06-01 12:00:00.123', '2024-06-01 12:00:00.123',
    20240601120000),
  (3, '2024-02-29', '2024-02-29 23:59:59', '2024-02-29 23:59:59.5', '2024-02-29 23:59:59.500001', '', 0),
  (4, NULL, NULL, NULL, NULL, NULL, NULL)
=> 4 affected
SELECT id FROM t WHERE m = '2024-06-01 12:00:00.123'
=> '2'
SELECT id FROM t WHERE m IN ('2024-06-01 12:00:00.123000', '2024-02-29 23:59:59.5', 20240601) ORDER BY id
=> '1'
=> '2'
=> '3'
SELECT m < '2024-06-01 12:00:00.1231', m >= '2024-06-01 12:00:00.1231', m BETWEEN '2024-06-01' AND '2024-06-01 12:00:00.123',
  m = 20240601120000.123, m <=> '2024-06-01' FROM t ORDER BY id
=> '1' | '0' | '1' | '0' | '1'
=> '1' | '0' | '1' | '1' | '0'
=> '1' | '0' | '0' | '0' | '0'
=> NULL | NULL | NULL | NULL | '0'
SELECT a > 20250101, a = 20240601, a < 240601120001, d = 20240601000000, d BETWEEN 20240301 AND 20240601, a > 0 FROM t ORDER BY id
=> '0' | '1' | '1' | '1' | '1' | '1'
=> '0' | '0' | '1' | '1' | '1' | '1'
=> '0' | '0' | '1' | '0' | '0' | '1'
=> NULL | NULL | NULL | NULL | NULL | NULL
SELECT d = a, d = m, d < u, a = m, a = u, m = u, u > m, a <= m FROM t ORDER BY id
=> '1' | '1' | '0' | '1' | '1' | '1' | '0' | '1'
=> '0' | '0' | '1' | '0' | '0' | '1' | '0' | '1'
=> '0' | '0' | '1' | '0' | '0' | '0' | '1' | '1'
=> NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL
SELECT d = s, s = a, m = s, u >= s, d = n, a = n, n < m FROM t ORDER BY id
=> '1' | '1' | '1' | '1' | '1' | '1' | '0'
=> '0' | '0' | '1' | '1' | '0' | '1' | '1'
=> '0' | '0' | '0' | '1' | '0' | '0' | '1'
=> NULL | NULL | NULL | NULL | NULL | NULL | NULL
SELECT id FROM t WHERE d >= DATE_SUB('2024-06-02 00:00:00', INTERVAL 1 DAY) ORDER BY id
=> '1'
=> '2'
SELECT d = a + INTERVAL 0 DAY, m = u + INTERVAL 0 DAY, m + INTERVAL 1 DAY = '2024-06-02 12:00:00.123', DATE(m) = a,
  COALESCE(d, m) = a, d = STR_TO_DATE('1.6.2024 0', '%d.%m.%Y %H') FROM t ORDER BY id
=> '1' | '1' | '0' | '1' | '1' | '1'
=> '0' | '1' | '1' | '0' | '0' | '1'
=> '0' | '0' | '0' | '0' | '0' | '0'
=> NULL | NULL | NULL | NULL | NULL | NULL
SELECT d = DATE '2024-6-1', m = TIMESTAMP '2024-06-01 12:00:00.1230', a = TIMESTAMP '2024-06-01 00:00:00.0' FROM t ORDER BY id
=> '1' | '0' | '1'
=> '1' | '1' | '0'
=> '0' | '0' | '0'
=> NULL | NULL | NULL
SELECT CASE m WHEN d THEN 'd' WHEN u THEN 'u' ELSE '-' END, NULLIF(m, a), IF(id = 1, d, m), GREATEST(a, m), LEAST(a, '2024-3-1')
  FROM t ORDER BY id
=> 'd' | NULL | '2024-06-01 00:00:00.000' | '2024-06-01 00:00:00.000' | '2024-03-01 00:00:00'
=> 'u' | '2024-06-01 12:00:00.123' | '2024-06-01 12:00:00.123' | '2024-06-01 12:00:00.123' | '2024-03-01 00:00:00'
=> '-' | '2024-02-29 23:59:59.500' | '2024-02-29 23:59:59.500' | '2024-02-29 23:59:59.500' | '2024-02-29 23:59:59'
=> '-' | NULL | NULL | NULL | NULL
SELECT x.id, y.id FROM t x JOIN t y ON x.m = y.u ORDER BY 1, 2
=> '1' | '1'
=> '2' | '2'
SELECT x.id, y.id FROM t x JOIN (SELECT id, MAX(u) AS last FROM t GROUP BY id) y ON x.d = y.last ORDER BY 1, 2
=> '1' | '1'
=> '2' | '1'
SELECT id, m IN (SELECT u FROM t WHERE id < 4), u IN (SELECT d FROM t WHERE id < 4) FROM t ORDER BY id
=> '1' | '1' | '1'
=> '2' | '1' | '0'
=> '3' | '0' | '0'
=> '4' | NULL | NULL
SELECT id FROM t WHERE (d, m) IN (SELECT d, MAX(m) FROM t GROUP BY d) ORDER BY id
=> '2'
=> '3'
SELECT d FROM t UNION SELECT m FROM t ORDER BY 1
=> NULL
=> '2024-02-29 00:00:00.000'
=> '2024-02-29 23:59:59.500'
=> '2024-06-01 00:00:00.000'
=> '2024-06-01 12:00:00.123'
-- Every month has 31 days in a comparison, and what is no date counts as the zero date.
SELECT d <= '2024-02-31', a > CONCAT('2024-02-', 31), a > '', a < 'x' FROM t ORDER BY id
=> '0' | '1' | '1' | '0'
=> '0' | '1' | '1' | '0'
=> '1' | '0' | '1' | '0'
=> NULL | NULL | NULL | NULL
UPDATE t SET n = 1 WHERE a < 'x'
=> error 1292
UPDATE t SET n = 1 WHERE m > 'x'
=> error 1292
UPDATE t SET n = 1 WHERE a BETWEEN 'x' AND '2030-01-01'
=> error 1292
UPDATE t SET n = 1 WHERE id = 9 AND a > 'x'
=> 0 affected
=! error 1292
UPDATE t SET n = n + 1 WHERE id = 1 AND ('all' = 'all' OR a < 'all')
=> 1 affected
=! error 1292
UPDATE t SET n = n + 1 WHERE m BETWEEN '2024-06-01' AND '2024-06-02' AND NOT (a > '2024-06-01')
=> 1 affected
UPDATE t SET n = n + 1 WHERE ('' = '' OR a < '')
=> 3 affected
DELETE FROM t WHERE id < 4 AND (a = '' OR a IS NULL)
=> 0 affected
=! error 1292
DELETE FROM t WHERE a < '2020-06'
=> 0 affected
=! error 1292
DELETE FROM t WHERE a < 1600000000
=> 0 affected
=! error 1292
DELETE FROM t WHERE a > 20250101
=> 0 affected
DELETE FROM t WHERE m < '2024-02-29 23:59:59.5'
=> 0 affected
-- A computed value is stored with the digits of its column.
UPDATE t SET m = m + INTERVAL 1 DAY, a = IF(id = 1, d, a)
=> 3 affected
SELECT id, m, a, m + INTERVAL 1 MICROSECOND, a + INTERVAL 1.5 SECOND FROM t ORDER BY id
=> '1' | '2024-06-02 00:00:00.000' | '2024-06-01 00:00:00' | '2024-06-02 00:00:00.000001' | '2024-06-01 00:00:01.5'
=> '2' | '2024-06-02 12:00:00.123' | '2024-06-01 12:00:00' | '2024-06-02 12:00:00.123001' | '2024-06-01 12:00:01.5'
=> '3' | '2024-03-01 23:59:59.500' | '2024-02-29 23:59:59' | '2024-03-01 23:59:59.500001' | '2024-03-01 00:00:00.5'
=> '4' | NULL | NULL | NULL | NULL
DELETE FROM t WHERE m IN ('2024-06-02 12:00:00.123', '2024-06-02')
=> 2 affected
SELECT id FROM t ORDER BY id
=> '3'
=> '4'

-- What a date function makes of a string has all its digits as a number.
SELECT 3 & 20010101 + INTERVAL 2 DAY, ('2001-01-01' + INTERVAL 2 DAY) + 0, DATE_ADD('2001-01-01', INTERVAL 1 HOUR) + 0
=> '3' | '20010103' | '20010101010000'
SELECT DATE_ADD('2001-01-01', INTERVAL 1 DAY) > 20010101, DATE_SUB('2001-01-02', INTERVAL 1 DAY) = 20010101
=> '1' | '1'
SELECT ADDTIME('01:00:00', '00:30:00') + 0, STR_TO_DATE('3.2.2001', '%d.%m.%Y') + 0, CAST('2001-01-01' + INTERVAL 1 DAY AS UNSIGNED)
=> '13000' | '20010203' | '2001'
CREATE TABLE day_numbers (s VARCHAR(20), n INT)
=> ok
INSERT INTO day_numbers VALUES ('2024-06-01', '2024-06-01' + INTERVAL 1 DAY)
=> error 1265
INSERT INTO day_numbers VALUES ('2024-06-01', STR_TO_DATE('3.2.2001', '%d.%m.%Y'))
=> 1 affected
DELETE FROM day_numbers WHERE s + INTERVAL 1 DAY < 20240101
=> 0 affected
SELECT * FROM day_numbers
=> '2024-06-01' | '20010203'
SELECT 1 + INTERVAL 2 DAY, 20010101103000 + INTERVAL 2 DAY
=> NULL | '2001-01-03 10:30:00'
SELECT CAST(SUBTIME('01:00:00', '02:00:00') AS DECIMAL(10, 2)), SUBTIME('01:00:00', '02:00:00') < 0
=> '-10000.00' | '1'
-- A TIME below one hour is true.
SELECT IF(TIME '00:00:01', 1, 0), NOT TIME '00:30:00', IF(TIME '00:00:00', 1, 0) FROM DUAL WHERE TIME '00:00:01'
=> '1' | '0' | '0'
