-- Warnings, and the counts in the reply to a write.
connect info
=> ok
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, u INT UNIQUE, n TINYINT NOT NULL DEFAULT 0, v VARCHAR(3))
=> ok
CREATE TABLE s (id INT PRIMARY KEY, w VARCHAR(9) NOT NULL, d DECIMAL(4,1), e ENUM('a'), h CHAR(2), y DATE, KEY (w))
=> ok
CREATE TABLE c (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES s (id) ON DELETE CASCADE)
=> ok
CREATE TABLE g (a INT PRIMARY KEY, b INT AS (a + a) STORED, k VARCHAR(5) UNIQUE, CHECK (a < 100))
=> ok
CREATE TABLE IF NOT EXISTS t (a INT)
=> ok
=> 1 raised: Note 1050
DROP TABLE IF EXISTS absent
=> ok
=> 1 raised: Note 1051
DROP PROCEDURE IF EXISTS absent
=> ok
=> 1 raised: Note 1305
ALTER TABLE t ADD COLUMN IF NOT EXISTS u INT, DROP COLUMN IF EXISTS z
=> ok
=> Records: 0  Duplicates: 0  Warnings: 2
=> 2 raised: Note 1060, Note 1091
INSERT INTO t (u, n) VALUES (10, 1), (20, 2), (30, 3), (40, 3)
=> 4 affected, id 1
=> Records: 4  Duplicates: 0  Warnings: 0
INSERT INTO s (id, w) VALUES (1, '1'), (2, '2'), (3, 'three'), (9, '2')
=> 4 affected
=> Records: 4  Duplicates: 0  Warnings: 0
UPDATE t SET n = 3 WHERE id = 3
=> 0 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id < 4
=> 2 affected
=> Rows matched: 3  Changed: 2  Warnings: 0
UPDATE t SET n = 2 WHERE id = 99
=> 0 affected
=> Rows matched: 0  Changed: 0  Warnings: 0
UPDATE t SET n = n
=> 0 affected
=> Rows matched: 4  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id = 1 OR u = 40
=> 1 affected
=> Rows matched: 2  Changed: 1  Warnings: 0
UPDATE t SET n = 2 WHERE u + 0 > 20
=> 0 affected
=> Rows matched: 2  Changed: 0  Warnings: 0
UPDATE t SET n = 2 ORDER BY u DESC LIMIT 2
=> 0 affected
=> Rows matched: 2  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id IN (SELECT id FROM s)
=> 0 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id + 1 IN (SELECT id FROM s)
=> 0 affected
=> Rows matched: 2  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id NOT IN (SELECT id FROM s)
=> 0 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE EXISTS (SELECT 1 FROM s WHERE s.id = t.id)
=> 0 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE NOT EXISTS (SELECT 1 FROM s WHERE s.id = t.id)
=> 0 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE (SELECT COUNT(*) FROM s WHERE s.id = t.id) = 1
=> 0 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
UPDATE t SET n = (SELECT COUNT(*) + 1 FROM s WHERE s.id = t.id) WHERE u > 10
=> 1 affected
=> Rows matched: 3  Changed: 1  Warnings: 0
UPDATE t JOIN s ON s.id = t.id SET n = s.id
=> 2 affected
=> Rows matched: 3  Changed: 2  Warnings: 0
UPDATE t, s SET n = 2 WHERE s.id > t.id + 6
=> 1 affected
=> Rows matched: 2  Changed: 1  Warnings: 0
UPDATE t SET u = u + 10 ORDER BY u DESC
=> 4 affected
=> Rows matched: 4  Changed: 4  Warnings: 0
UPDATE t SET n = (@k := 2) WHERE id < 4
=> 1 affected
=> Rows matched: 3  Changed: 1  Warnings: 0
-- It warns, as in MySQL 8.
UPDATE IGNORE t SET u = 20 WHERE id < 4
=> 0 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
=! 0 affected
=! Rows matched: 3  Changed: 0  Warnings: 2
=! 2 raised: Warning 1062, Warning 1062
UPDATE s SET d = w + 0 WHERE EXISTS (SELECT 1 FROM t WHERE t.id = s.id AND t.u < 40)
=> 2 affected
=> Rows matched: 2  Changed: 2  Warnings: 0
UPDATE s SET d = w + 0
=> error 1292
UPDATE t SET n = 1000 WHERE id = 99
=> 0 affected
=> Rows matched: 0  Changed: 0  Warnings: 0
UPDATE t SET v = 'too long' WHERE id = 99
=> 0 affected
=> Rows matched: 0  Changed: 0  Warnings: 0
UPDATE t SET n = 1 / 0 WHERE id = 99
=> 0 affected
=> Rows matched: 0  Changed: 0  Warnings: 0
UPDATE t SET v = CONCAT('too', ' long') WHERE id = 99
=> 0 affected
=> Rows matched: 0  Changed: 0  Warnings: 0
UPDATE t SET n = IF(id > 0, 2, 1 / 0)
=> 1 affected
=> Rows matched: 4  Changed: 1  Warnings: 0
UPDATE t SET n = 1000
=> error 1264
UPDATE t SET v = 'too long'
=> error 1406
SELECT @@error_count, @@warning_count
=> '1' | '1'
INSERT INTO t (u) SELECT 1 / 0 FROM s WHERE id = 99
=> 0 affected
=> Records: 0  Duplicates: 0  Warnings: 0
INSERT INTO t (u, v) SELECT 1, 'too long' FROM s WHERE id = 99
=> 0 affected
=> Records: 0  Duplicates: 0  Warnings: 0
INSERT INTO t (id, u) VALUES (5, IF(1, 60, 1 / 0)) ON DUPLICATE KEY UPDATE v = 'too long'
=> 1 affected, id 5
REPLACE INTO t (id, u) VALUES (5, 61)
=> 2 affected, id 5
REPLACE INTO t (id, u) VALUES (5, 50), (6, 70)
=> 4 affected, id 6
=> Records: 2  Duplicates: 2  Warnings: 0
REPLACE INTO t (id, u) SELECT id, id FROM s ORDER BY id
=> 7 affected, id 9
=> Records: 4  Duplicates: 3  Warnings: 0
INSERT IGNORE INTO t (id, u) VALUES (1, 1)
=> 0 affected
=> 1 raised: Warning 1062
INSERT IGNORE INTO t (id, u) VALUES (1, 1), (10, 2), (11, 11)
=> 1 affected, id 11
=> Records: 3  Duplicates: 2  Warnings: 2
=> 2 raised: Warning 1062, Warning 1062
-- The engine does not tell why it skips a row.
INSERT IGNORE INTO c SELECT id, id FROM t
=> 4 affected
=> Records: 7  Duplicates: 3  Warnings: 3
=> 3 raised: Warning 1452, Warning 1452, Warning 1452
=! 4 affected
=! Records: 7  Duplicates: 3  Warnings: 3
=! 3 raised: Warning 1062, Warning 1062, Warning 1062
INSERT IGNORE INTO c SELECT t.id, s.id FROM t JOIN s ON s.id = t.id
=> 0 affected
=> Records: 4  Duplicates: 4  Warnings: 4
=> 4 raised: Warning 1062, Warning 1062, Warning 1062, Warning 1062
REPLACE INTO s (id, w) VALUES (1, 'one')
=> 2 affected
INSERT INTO g (a, k) SELECT id, w FROM s WHERE id < 3
=> 2 affected
=> Records: 2  Duplicates: 0  Warnings: 0
INSERT IGNORE INTO g (a, k) SELECT id, w FROM s ORDER BY id
=> 1 affected
=> Records: 4  Duplicates: 3  Warnings: 3
=> 3 raised: Warning 1062, Warning 1062, Warning 1062
REPLACE INTO g (a, k) VALUES (7, 'ONE')
=> 2 affected
UPDATE g SET a = 7 WHERE k = 'one'
=> 0 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
INSERT INTO t (id, n) SELECT id, id > 2 FROM s ON DUPLICATE KEY UPDATE n = VALUES(n)
=> 4 affected
=> Records: 4  Duplicates: 2  Warnings: 0
INSERT INTO t (id) SELECT id FROM s ON DUPLICATE KEY UPDATE n = n
=> 0 affected
=> Records: 4  Duplicates: 0  Warnings: 0
INSERT INTO t (id, n) SELECT id, ROW_NUMBER() OVER (ORDER BY id) FROM s ON DUPLICATE KEY UPDATE n = VALUES(n)
=> 8 affected
=> Records: 4  Duplicates: 4  Warnings: 0
INSERT INTO t (id, n) VALUES (1, 1), (2, 9), (12, 1) ON DUPLICATE KEY UPDATE n = VALUES(n)
=> 3 affected, id 12
=> Records: 3  Duplicates: 1  Warnings: 0
INSERT IGNORE INTO t (id) VALUES (1), (2) ON DUPLICATE KEY UPDATE n = 1000
=> 4 affected, id 2
=> Records: 2  Duplicates: 0  Warnings: 2
=> 2 raised: Warning 1264, Warning 1264
INSERT IGNORE INTO t (id) VALUES (13) ON DUPLICATE KEY UPDATE n = 1000
=> 1 affected, id 13
UPDATE t SET n = LAST_INSERT_ID(id) WHERE id < 4 ORDER BY u DESC
=> 2 affected, id 1
=> Rows matched: 3  Changed: 2  Warnings: 0
INSERT INTO t (u) VALUES (3), (2) ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)
=> 0 affected, id 2
=> Records: 2  Duplicates: 0  Warnings: 0
INSERT INTO c VALUES (LAST_INSERT_ID(20), 1), (LAST_INSERT_ID(21), 1)
=> 2 affected, id 21
=> Records: 2  Duplicates: 0  Warnings: 0
SELECT SQL_CALC_FOUND_ROWS id FROM s WHERE id = 1 UNION ALL SELECT id FROM s LIMIT 1
=> '1'
SELECT FOUND_ROWS()
=> '5'
(SELECT SQL_CALC_FOUND_ROWS id FROM s ORDER BY id LIMIT 1)
=> '1'
SELECT FOUND_ROWS()
=> '4'
SELECT id FROM s ORDER BY id LIMIT 2, 1
=> '3'
SELECT FOUND_ROWS()
=> '3'
SELECT DISTINCT w FROM s WHERE w <> 'x' LIMIT 1 OFFSET 20
=> no rows
SELECT FOUND_ROWS() + 0
=> '3'
SELECT id / 0 FROM s
=> NULL
=> NULL
=> NULL
=> NULL
=> 4 raised: Warning 1365, Warning 1365, Warning 1365, Warning 1365
SHOW COUNT(*) WARNINGS
=> '4'
SHOW ERRORS
=> no rows
SELECT id / 0 FROM s WHERE id = 1 FOR UPDATE
=> NULL
=> 1 raised: Warning 1365
SELECT id FROM s WHERE id = 1
=> '1'
SHOW WARNINGS
=> no rows
SET @k = 1 / 0
=> ok
=> 1 raised: Warning 1365
SELECT id INTO @k FROM s WHERE id = 99
=> ok
=> 1 raised: Warning 1329
CREATE TABLE x SELECT w + 0 AS a FROM s
=> error 1292
INSERT INTO s (id, w, d, h) VALUES (20, 'a           ', 1.25, 'a    ')
=> 1 affected
=> 2 raised: Note 1265, Note 1265
SET group_concat_max_len = 4
=> ok
SELECT GROUP_CONCAT(id ORDER BY id) FROM s
=> '1,2,'
=> 1 raised: Warning 1260
INSERT INTO s (id, w) SELECT 30, GROUP_CONCAT(id) FROM s
=> error 1260
SET sql_mode = ''
=> ok
INSERT INTO t (id, n, v) VALUES (101, 1, 'a'), (102, '300', 'b'), (103, 300, 'long'), (104, NULL, 'c')
=> 4 affected, id 104
=> Records: 4  Duplicates: 0  Warnings: 4
=> 4 raised: Warning 1048, Warning 1264, Warning 1264, Warning 1265
INSERT INTO t (id, n) VALUES (105, '1x'), (106, 'x'), (107, 100 + 100)
=> 3 affected, id 107
=> Records: 3  Duplicates: 0  Warnings: 3
=> 3 raised: Warning 1264, Warning 1265, Warning 1366
INSERT INTO s (id, e, y) VALUES (40, 'b', 'soon')
=> 1 affected
=> 3 raised: Warning 1265, Warning 1265, Warning 1364
UPDATE t SET v = 'long' WHERE id > 102
=> 4 affected
=> Rows matched: 5  Changed: 4  Warnings: 5
=> 5 raised: Warning 1265, Warning 1265, Warning 1265, Warning 1265, Warning 1265
UPDATE t SET n = id * 2 WHERE id > 102
=> 3 affected
=> Rows matched: 5  Changed: 3  Warnings: 5
=> 5 raised: Warning 1264, Warning 1264, Warning 1264, Warning 1264, Warning 1264
UPDATE t SET n = NULL WHERE id > 105
=> 2 affected
=> Rows matched: 2  Changed: 2  Warnings: 2
=> 2 raised: Warning 1048, Warning 1048
UPDATE t SET n = u WHERE id > 104
=> 1 affected
=> Rows matched: 3  Changed: 1  Warnings: 3
=> 3 raised: Warning 1048, Warning 1048, Warning 1048
UPDATE t SET n = 1000 WHERE id = 99
=> 0 affected
=> Rows matched: 0  Changed: 0  Warnings: 0
INSERT INTO t (id, v) SELECT id + 200, w FROM s WHERE id < 9 ORDER BY id
=> 3 affected, id 203
=> Records: 3  Duplicates: 0  Warnings: 1
=> 1 raised: Warning 1265
CREATE TABLE x SELECT w + 0 AS a FROM s WHERE id < 9
=> ok
=> Records: 3  Duplicates: 0  Warnings: 2
=> 2 raised: Warning 1292, Warning 1292
ALTER TABLE t MODIFY v VARCHAR(2)
=> ok
=> Records: 19  Duplicates: 0  Warnings: 7
=> 7 raised: Warning 1265, Warning 1265, Warning 1265, Warning 1265, Warning 1265, Warning 1265, Warning 1265
SET sql_notes = 0
=> ok
DROP TABLE IF EXISTS absent
=> ok
SET max_error_count = 1
=> ok
UPDATE t SET v = 'long' WHERE id > 200
=> 3 affected
=> Rows matched: 3  Changed: 3  Warnings: 3
=> 3 raised: Warning 1265
SELECT @@warning_count
=> '3'
SET sql_select_limit = 1
=> ok
SHOW TABLES
=> 'c'
