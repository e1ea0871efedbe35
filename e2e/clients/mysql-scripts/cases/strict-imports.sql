-- Strict writes that MariaDB accepts. Where MySQL 8 refuses one, Tidegate does too.
CREATE TABLE staged (id INT PRIMARY KEY, s VARCHAR(20), n VARCHAR(9))
=> ok
INSERT INTO staged VALUES (1, 'Hello you', ''), (2, '12 kg', '4.50')
=> 2 affected
CREATE TABLE kept (id INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(40))
=> ok
INSERT INTO kept (v) VALUES (CAST('hello' AS CHAR(2)))
=> 1 affected, id 1
=! error 1292
INSERT INTO kept (v) SELECT CONCAT_WS('|', CAST(n AS DECIMAL(8,2)), LEFT(s, n), IF(s, 1, 0), DATE '2024-01-01' + INTERVAL n DAY, YEAR(FROM_UNIXTIME(n))) FROM staged
=> 2 affected, id 2
=! error 1292
SELECT v FROM kept ORDER BY id
=> 'he'
=> '0.00||0|2024-01-01|1970'
=> '4.50|12 k|1|2024-01-05|1970'
=! no rows
UPDATE staged SET s = CAST(s AS CHAR(4))
=> 2 affected
=! error 1292
SELECT s FROM staged ORDER BY id
=> 'Hell'
=> '12 k'
=! 'Hello you'
=! '12 kg'

-- Both servers reject these.
UPDATE staged SET s = LEFT(s, n)
=> error 1292
UPDATE staged SET s = CAST(12345 AS CHAR(2))
=> error 1292
UPDATE staged SET s = CAST(STR_TO_DATE(s, '%Y-%m-%d') AS CHAR(10))
=> error 1411
INSERT INTO kept (v) SELECT CAST(n AS SIGNED) FROM staged
=> error 1292
INSERT INTO kept (v) SELECT DATE(s) + INTERVAL n DAY FROM staged
=> error 1292
INSERT INTO kept (id) SELECT s FROM staged
=> error 1366
