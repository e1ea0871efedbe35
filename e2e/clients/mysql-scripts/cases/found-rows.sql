-- The counts for a client with CLIENT_FOUND_ROWS, in a concurrent transaction.
connect info found_rows
=> ok
SET tidegate_transactions = 'concurrent'
=> error 1193
=! ok
SET autocommit = 0
=> ok
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, u INT UNIQUE, n TINYINT NOT NULL DEFAULT 0, v VARCHAR(3))
=> ok
CREATE TABLE s (id INT PRIMARY KEY, w VARCHAR(9) NOT NULL, d DECIMAL(4,1), e ENUM('a'), h CHAR(2), y DATE, KEY (w))
=> ok
CREATE TABLE g (a INT PRIMARY KEY, b INT AS (a + a) STORED, k VARCHAR(5) UNIQUE, CHECK (a < 100))
=> ok
INSERT INTO t (u, n) VALUES (10, 1), (20, 2), (30, 3), (40, 3)
=> 4 affected, id 1
=> Records: 4  Duplicates: 0  Warnings: 0
INSERT INTO s (id, w) VALUES (1, '1'), (2, '2'), (3, 'three'), (9, '2')
=> 4 affected
=> Records: 4  Duplicates: 0  Warnings: 0
UPDATE t SET n = 3 WHERE id = 3
=> 1 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id < 4
=> 3 affected
=> Rows matched: 3  Changed: 2  Warnings: 0
UPDATE t SET n = n
=> 4 affected
=> Rows matched: 4  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id = 1 OR u = 40
=> 2 affected
=> Rows matched: 2  Changed: 1  Warnings: 0
UPDATE t SET n = 2 WHERE u + 0 > 20
=> 2 affected
=> Rows matched: 2  Changed: 0  Warnings: 0
UPDATE t SET n = 2 ORDER BY u DESC LIMIT 2
=> 2 affected
=> Rows matched: 2  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id IN (SELECT id FROM s)
=> 3 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id + 1 IN (SELECT id FROM s)
=> 2 affected
=> Rows matched: 2  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE id NOT IN (SELECT id FROM s)
=> 1 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE EXISTS (SELECT 1 FROM s WHERE s.id = t.id)
=> 3 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE NOT EXISTS (SELECT 1 FROM s WHERE s.id = t.id)
=> 1 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
UPDATE t SET n = 2 WHERE (SELECT COUNT(*) FROM s WHERE s.id = t.id) = 1
=> 3 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
UPDATE t SET n = (SELECT COUNT(*) + 1 FROM s WHERE s.id = t.id) WHERE u > 10
=> 3 affected
=> Rows matched: 3  Changed: 1  Warnings: 0
UPDATE t JOIN s ON s.id = t.id SET n = s.id
=> 3 affected
=> Rows matched: 3  Changed: 2  Warnings: 0
UPDATE t, s SET n = 2 WHERE s.id > t.id + 6
=> 2 affected
=> Rows matched: 2  Changed: 1  Warnings: 0
UPDATE t SET u = u + 10 ORDER BY u DESC
=> 4 affected
=> Rows matched: 4  Changed: 4  Warnings: 0
UPDATE t SET n = (@k := 2) WHERE id < 4
=> 3 affected
=> Rows matched: 3  Changed: 1  Warnings: 0
-- It warns, as in MySQL 8.
UPDATE IGNORE t SET u = 20 WHERE id < 4
=> 3 affected
=> Rows matched: 3  Changed: 0  Warnings: 0
=! 3 affected
=! Rows matched: 3  Changed: 0  Warnings: 2
=! 2 raised: Warning 1062, Warning 1062
UPDATE s SET d = w + 0 WHERE EXISTS (SELECT 1 FROM t WHERE t.id = s.id AND t.u < 40)
=> 2 affected
=> Rows matched: 2  Changed: 2  Warnings: 0
UPDATE s SET d = w + 0
=> error 1292
UPDATE t SET n = IF(id > 0, 2, 1 / 0)
=> 4 affected
=> Rows matched: 4  Changed: 1  Warnings: 0
REPLACE INTO t (id, u) VALUES (5, 61)
=> 1 affected, id 5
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
=> 1 affected
=> Rows matched: 1  Changed: 0  Warnings: 0
INSERT INTO t (id, n) SELECT id, id > 2 FROM s ON DUPLICATE KEY UPDATE n = VALUES(n)
=> 6 affected
=> Records: 4  Duplicates: 2  Warnings: 0
INSERT INTO t (id) SELECT id FROM s ON DUPLICATE KEY UPDATE n = n
=> 4 affected
=> Records: 4  Duplicates: 0  Warnings: 0
INSERT INTO t (id, n) SELECT id, ROW_NUMBER() OVER (ORDER BY id) FROM s ON DUPLICATE KEY UPDATE n = VALUES(n)
=> 8 affected
=> Records: 4  Duplicates: 4  Warnings: 0
INSERT INTO t (id, n) VALUES (1, 1), (2, 9), (12, 1) ON DUPLICATE KEY UPDATE n = VALUES(n)
=> 4 affected, id 12
=> Records: 3  Duplicates: 2  Warnings: 0
COMMIT
=> ok
