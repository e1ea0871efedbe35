-- Conversions that need more than two types, or a function. conversions.sql has the pairs.
SET sql_mode = ''
=> ok
CREATE TABLE t (id INT PRIMARY KEY, d DATE NOT NULL, at TIME, fine TIME(3), y YEAR NOT NULL, n INT, KEY (at), KEY (fine))
=> ok
INSERT INTO t (id, d, at, fine, n) VALUES (1, '2024-03-05', '10:11:12', '10:11:12.25', 3), (2, 0, '101:00:00', '00:00:07', -1)
=> 2 affected
SELECT id, y FROM t ORDER BY id
=> '1' | '0000'
=> '2' | '0000'
SELECT id FROM t WHERE d IS NULL
=> '2'
SELECT id FROM t WHERE at = '10:11:12' AND at = 101112 AND fine = '10:11:12.250'
=> '1'
SELECT id FROM t WHERE '4 5:00' = at AND fine = 7
=> '2'
SELECT a.id FROM t a JOIN t b ON a.at = b.fine OR a.fine = b.fine ORDER BY a.id
=> '1'
=> '2'
SELECT id FROM t WHERE 'x' BETWEEN '-5' AND n ORDER BY id
=> '1'
SELECT id FROM t WHERE '2024-04-01' BETWEEN d AND '24-5-1' ORDER BY id
=> '1'
=> '2'
SELECT 'B' BETWEEN 'a' AND 'c' COLLATE utf8mb4_bin, 'B' IN ('a' COLLATE utf8mb4_bin, 'b')
=> '0' | '0'
SELECT CAST(d AS DECIMAL(12,1)), CAST(fine AS DECIMAL(12,3)), DATE_FORMAT(at, '%H:%i') FROM t WHERE id = 1
=> '20240305.0' | '101112.250' | '10:11'
SELECT CAST(1000 AS DOUBLE(5,2)), CAST(20240305101112.123456 AS DATETIME(6)), CAST('10:11:12.25' AS TIME)
=> '999.99' | '2024-03-05 10:11:12.123456' | '10:11:12'
SELECT STR_TO_DATE('5.3.2024', '%d.%m.%Y') = '2024/03/05 00:00:00', STR_TO_DATE('9.30', '%H.%i') < '10:00'
=> '1' | '1'
SELECT STR_TO_DATE('2024-03-05', '%Y-%m-%d %H:%i')
=> '2024-03-05 00:00:00'
SELECT '2024-03-05' + INTERVAL '1.5' SECOND_MICROSECOND
=> '2024-03-05 00:00:01.500000'
SELECT SUBSTRING_INDEX('aaa1', 'aa', -1), ROUND(4000111000111000155, -1), TRUNCATE(-4000111000111000155, -1)
=> 'a1' | '4000111000111000160' | '-4000111000111000150'
SELECT GROUP_CONCAT(DISTINCT n) FROM t
=> '-1,3'
CREATE TABLE e (p ENUM('low', 'high'))
=> ok
INSERT INTO e VALUES ('high'), ('low')
=> 2 affected
SELECT p, p + 0 FROM (SELECT p FROM e) x ORDER BY p
=> 'low' | '1'
=> 'high' | '2'
