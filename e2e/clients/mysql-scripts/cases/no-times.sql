-- A strict write does not take what is no date or time for zero. MariaDB's DELETE does; MySQL 8's does not.
CREATE TABLE t (id INT PRIMARY KEY, at DATETIME, d DATE, tm TIME, s VARCHAR(20), n INT, KEY (at))
=> ok
CREATE TABLE u (id INT)
=> ok
INSERT INTO t VALUES (1, '2024-01-01 10:00:00', '2024-01-01', '10:00:00', 'x', 0)
=> 1 affected
SELECT id FROM t WHERE at > 'x' AND tm > 'x' AND d > s
=> '1'
=! no rows
UPDATE t SET n = 1 WHERE at > s
=> error 1292
UPDATE t SET n = 1 WHERE at > CONCAT('x', 'y')
=> error 1292
UPDATE t SET n = 1 WHERE at > 5
=> error 1292
UPDATE t SET n = 1 WHERE tm > 'x'
=> error 1292
UPDATE t SET n = 1 WHERE tm <> '10:99'
=> error 1292
UPDATE t SET n = 1 WHERE at > 0 AND tm > '9:00' AND d >= 20240101
=> 1 affected
UPDATE IGNORE t SET n = 2 WHERE at > 'x'
=> 1 affected
=! error 1525
INSERT INTO u SELECT id FROM t WHERE at > 'x'
=> error 1292
INSERT INTO u SELECT id FROM t WHERE tm BETWEEN 'x' AND '11:00'
=> error 1292
INSERT IGNORE INTO u SELECT id FROM t WHERE at > 'x'
=> 1 affected
=! error 1525
DELETE FROM t WHERE at = 'x'
=> 0 affected
=! error 1292
BEGIN
=> ok
DELETE FROM t WHERE at > 'x'
=> 1 affected
=! error 1292
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM t WHERE d BETWEEN s AND '2030-01-01'
=> 1 affected
=! error 1292
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM t WHERE 'x' < tm
=> 1 affected
=! error 1292
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM t WHERE at > ''
=> 1 affected
=! error 1292
ROLLBACK
=> ok
SET sql_mode = ''
=> ok
UPDATE t SET n = 3 WHERE at > 'x'
=> 1 affected
=! error 1525
DELETE FROM t WHERE at > 'x'
=> 1 affected
=! error 1525
-- An empty text is no date either.
SET sql_mode = DEFAULT
=> ok
CREATE TABLE dated (id INT PRIMARY KEY, at DATETIME)
=> ok
INSERT INTO dated VALUES (1, '2024-06-01 12:00:00'), (2, NULL), (3, '1970-01-01 00:00:00')
=> 3 affected
DELETE FROM dated WHERE at < ''
=> 0 affected
=! error 1292
DELETE FROM dated WHERE at > ''
=> 2 affected
=! error 1292
SELECT id FROM dated
=> '2'
=! '1'
=! '2'
=! '3'
