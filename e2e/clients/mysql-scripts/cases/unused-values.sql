-- A strict write fails for an unreadable value only if it uses it.
CREATE TABLE q (id INT PRIMARY KEY, d DATETIME, s VARCHAR(20), n INT, ty VARCHAR(9))
=> ok
INSERT INTO q VALUES (1, '2024-01-01', '2024-01-05', 1, 'date'), (2, '2024-01-01', '', 0, 'text')
=> 2 affected
CREATE VIEW qv AS SELECT id, s, DATE(s) v, n * 1.50 p, UPPER(ty) u FROM q
=> ok
CREATE TABLE o (id INT, d DATE, b BLOB)
=> ok
-- Rows and columns that nothing reads.
INSERT INTO o SELECT id, v, p FROM qv WHERE s <> '' AND u = 'Date'
=> 1 affected
INSERT INTO o (id) SELECT id FROM qv
=> 2 affected
DELETE FROM o WHERE id IN (SELECT id FROM qv WHERE id = 2)
=> 1 affected
UPDATE q a JOIN (SELECT id, DATE(s) v FROM q) b USING (id) SET a.d = b.v WHERE a.id = 1
=> 1 affected
INSERT INTO o SELECT id, DATE(s), n / 3 FROM q ORDER BY n DESC LIMIT 1
=> 1 affected
INSERT INTO o SELECT id, v, u FROM (SELECT * FROM qv) a WHERE id = 1
=> 1 affected
INSERT INTO o (id, d) WITH w AS (SELECT id, DATE(s) v FROM q) SELECT * FROM w WHERE id = 1
=> 1 affected
INSERT INTO o (id, d) SELECT id, IF(s = '', NULL, v) FROM qv
=> 2 affected
INSERT INTO o (id, d) SELECT COUNT(*), v FROM qv WHERE s <> '' GROUP BY v
=> 1 affected
INSERT INTO o (id, d) VALUES (7, (SELECT DATE(s) FROM q ORDER BY n DESC LIMIT 1))
=> 1 affected
UPDATE o SET d = (SELECT v FROM qv WHERE qv.id = o.id) WHERE id = 1
=> 1 affected
UPDATE o SET b = (SELECT DATE(s) FROM q WHERE q.id < o.id ORDER BY n DESC LIMIT 1) WHERE id = 7
=> 1 affected
DELETE o FROM o JOIN qv USING (id) WHERE s = ''
=> 1 affected
CREATE TABLE made AS SELECT id, v FROM qv WHERE s <> ''
=> ok
SELECT * FROM made
=> '1' | '2024-01-05'
-- No substitute is stored.
UPDATE q SET d = STR_TO_DATE(ty, '%Y-%m-%d')
=> error 1411
UPDATE q SET d = DATE(s) WHERE DATE(s) IS NULL
=> error 1292
INSERT INTO o (d) SELECT DATE(s) FROM q
=> error 1292
INSERT INTO o (b) SELECT v FROM qv
=> error 1292
INSERT INTO o (b) SELECT * FROM (SELECT IFNULL(v, 'none') FROM qv) a
=> error 1292
INSERT INTO o (b) SELECT MAX(v) FROM qv
=> error 1292
INSERT INTO o (b) SELECT DISTINCT v FROM qv
=> error 1292
INSERT INTO o (b) SELECT v FROM q LEFT JOIN (q r JOIN qv ON qv.id = r.id) ON r.id = q.id
=> error 1292
INSERT INTO o (b) SELECT v FROM q RIGHT JOIN qv USING (id)
=> error 1292
INSERT INTO o (b) WITH w AS (SELECT DATE(s) v FROM q) SELECT * FROM w
=> error 1292
INSERT INTO o (b) SELECT DATE(s) FROM q ORDER BY n LIMIT 1
=> error 1292
INSERT INTO o (b) SELECT DATE(s) v FROM q ORDER BY v LIMIT 1
=> error 1292
INSERT INTO o (b) VALUES ((SELECT DATE(s) FROM q ORDER BY n LIMIT 1))
=> error 1292
UPDATE o JOIN qv ON qv.id = 2 SET b = v
=> error 1292
UPDATE o SET b = (SELECT v FROM qv WHERE id = 2)
=> error 1292
CREATE TABLE unmade AS SELECT v FROM qv
=> error 1292
SHOW TABLES LIKE 'unmade'
=> no rows
SELECT * FROM o ORDER BY id, d, b
=> '1' | '2024-01-05' | NULL
=> '1' | '2024-01-05' | NULL
=> '1' | '2024-01-05' | NULL
=> '1' | '2024-01-05' | NULL
=> '1' | '2024-01-05' | '0.333333333'
=> '1' | '2024-01-05' | '1.50'
=> '1' | '2024-01-05' | 'DATE'
=> '7' | '2024-01-05' | '2024-01-05'
-- Terms behind a guard. The transaction keeps each change once.
BEGIN
=> ok
UPDATE q SET n = (s <> '' AND DATE(s) < NOW())
=> 0 affected
UPDATE q SET n = n + 1 WHERE '' = '' OR DATE(d) = DATE('')
=> 2 affected
UPDATE q SET n = n + 1 WHERE id = 99 AND d > DATE('')
=> 0 affected
UPDATE q SET n = n + 1 WHERE ty = (SELECT 'date' FROM o LIMIT 1) AND DATE(s) > '2020-01-01'
=> 1 affected
COMMIT
=> ok
-- A stored zero date.
SET sql_mode = 'STRICT_TRANS_TABLES'
=> ok
UPDATE q SET d = '0000-00-00' WHERE id = 2
=> 1 affected
UPDATE q SET n = n + 1 WHERE DATEDIFF(NOW(), d) > 30
=> 1 affected
DELETE FROM q WHERE d + INTERVAL 100 YEAR < NOW()
=> 0 affected
SELECT * FROM q ORDER BY id
=> '1' | '2024-01-05 00:00:00' | '2024-01-05' | '4' | 'date'
=> '2' | '0000-00-00 00:00:00' | '' | '1' | 'text'
-- A document beside a number is a number.
CREATE TABLE j (id INT PRIMARY KEY, u BIGINT UNSIGNED UNIQUE, j JSON)
=> ok
INSERT INTO j VALUES (1, 1, '["1"]'), (2, 2, '["500"]'), (3, 3, '[2]'), (4, 4, '[null]'), (5, 5, '[2.6]')
=> 5 affected
SELECT id FROM j WHERE JSON_EXTRACT(j, '$[0]') > 100
=> '2'
=! '1'
=! '2'
SELECT a.id, b.id FROM j a JOIN j b ON b.id = JSON_EXTRACT(a.j, '$[0]') ORDER BY 1
=> '3' | '2'
SELECT a.id, b.id FROM j a JOIN j b ON b.u = JSON_EXTRACT(a.j, '$[0]') ORDER BY 1
=> '3' | '2'
DELETE FROM j WHERE JSON_EXTRACT(j, '$[0]') BETWEEN 100 AND 1000
=> 1 affected
=! error 3156
DELETE FROM j WHERE u < JSON_EXTRACT(j, '$[0]')
=> 0 affected
=! 2 affected
