-- Arithmetic on an UNSIGNED value is unsigned.
CREATE TABLE t (id INT PRIMARY KEY, u INT UNSIGNED, big BIGINT UNSIGNED, s VARCHAR(9), b BIT(16), flag BIT, c CHAR(5) DEFAULT 'x ')
=> ok
INSERT INTO t VALUES (1, 0, 0, 'abc', 12594, 1, 'ab  '), (2, 5, 18446744073709551615, '7', 2, 0, DEFAULT)
=> 2 affected
SELECT u - 1 FROM t
=> error 1690
SELECT big - 1 FROM t
=> error 1690
SELECT -1 * u FROM t
=> error 1690
SELECT u + 1 - 2 FROM t
=> error 1690
SELECT MAX(u) - 10 FROM t
=> error 1690
SELECT id FROM t WHERE flag - 1 < 0
=> error 1690
SELECT u - 1, big - 1, u DIV 2, u % -3 FROM t WHERE u > 0
=> '4' | '18446744073709551614' | '2' | '2'
SELECT -u, u - 1.0, u - '1', IFNULL(u, 0) - 9, CAST(u AS SIGNED) - 9, IF(u > 0, u - 1, 0) FROM t ORDER BY id
=> '0' | '-1.0' | '-1' | '-9' | '-9' | '0'
=> '-5' | '4.0' | '4' | '-4' | '-4' | '4'
SET sql_mode = ''
=> ok
UPDATE t SET u = u - 1
=> error 1690
UPDATE t SET u = u - 1 WHERE u > 0
=> 1 affected
SET sql_mode = 'NO_UNSIGNED_SUBTRACTION'
=> ok
SELECT u - 1 FROM t ORDER BY id
=> '-1'
=> '3'

-- In a strict write, a string that stands for a number has to be one.
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
UPDATE t SET u = s + 1
=> error 1292
UPDATE t SET u = 9 WHERE s = 0
=> error 1292
UPDATE t SET u = 9 WHERE s
=> error 1292
UPDATE t SET u = 9 WHERE id = '1 or 2'
=> error 1292
-- MySQL 8 refuses this one.
UPDATE t SET u = 9 WHERE big = '1x'
=> 0 affected
=! error 1292
UPDATE t SET u = CAST(s AS SIGNED)
=> error 1292
INSERT INTO t (id) SELECT id + 2 FROM t WHERE s = 0
=> error 1292
UPDATE t SET u = s + '1 ' WHERE id = '2' OR id = ''
=> 1 affected
UPDATE IGNORE t SET u = s + 1 WHERE id = 1
=> 1 affected
SELECT id, u, s + 1 FROM t WHERE s = 0 OR s = 7 ORDER BY id
=> '1' | '1' | '1'
=> '2' | '8' | '8'
-- MySQL 8 refuses this too.
DELETE FROM t WHERE s = 1
=> 0 affected
=! error 1292

-- A BIT is its bytes where a string is wanted.
SELECT CONCAT(b), LENGTH(b), HEX(b), BIN(b), CAST(b AS CHAR), b LIKE '12', LPAD(b, 3, '0'), ORD(flag), b = '2', b + 0 FROM t ORDER BY id
=> '12' | '2' | '3132' | '11000100110010' | '12' | '1' | '012' | '1' | '0' | '12594'
=> x'0002' | '2' | '2' | '10' | x'0002' | '0' | x'300002' | '0' | '1' | '2'
SELECT GROUP_CONCAT(flag), CONCAT(b'110001') FROM t WHERE id = 1
=> x'01' | '1'

-- A CHAR drops trailing spaces.
INSERT INTO t (id, c) SELECT 3, CONCAT(s, '  ') FROM t WHERE id = 2
=> 1 affected
INSERT INTO t (id, s) VALUES (4, 'y ')
=> 1 affected
ALTER TABLE t MODIFY s CHAR(9)
=> ok
SELECT s, c FROM t ORDER BY id
=> 'abc' | 'ab'
=> '7' | 'x'
=> NULL | '7'
=> 'y' | 'x'

-- A variable keeps the scale of a DECIMAL.
SET @price = 1.50, @debt = -0.10
=> ok
SELECT @price, CONCAT('$', @price), 'x', @debt FROM t WHERE id < @price
=> '1.50' | '$1.50' | 'x' | '-0.10'

-- Where an integer is wanted, a string ends at its point and half of a double goes to the even neighbour.
CREATE TABLE mixed (s VARCHAR(9), f DOUBLE, d DECIMAL(5, 2), day DATE, at TIME)
=> ok
INSERT INTO mixed VALUES ('3.7', 2.5, 19.99, '2024-01-31', '10:30:00')
=> 1 affected
SELECT -s, 2 & d, LEFT('abcdef', s), SUBSTRING('abcdef', f), REPEAT('a', f), RPAD('a', s, '-') FROM mixed
=> '-3.7' | '0' | 'abc' | 'bcdef' | 'aa' | 'a--'
SELECT day + INTERVAL s DAY, day - INTERVAL f DAY, day + INTERVAL d DAY FROM mixed
=> '2024-02-03' | '2024-01-29' | '2024-02-20'
SELECT TIMEDIFF(day, day - INTERVAL 1 DAY), TIME_FORMAT(TIMEDIFF('01:30', at), '%H:%i') FROM mixed
=> '24:00:00' | '-09:00'
SELECT SUBTIME(at, '11:00:00'), SUBTIME('2024-01-31 08:00:00', at), SUBTIME(at, NULL) FROM mixed
=> '-00:30:00' | '2024-01-30 21:30:00' | NULL
