-- Texts that differ only behind a NUL, where an index or the engine's collation would decide.
CREATE TABLE t (id INT PRIMARY KEY, g INT, k VARCHAR(20), p VARCHAR(20), b VARBINARY(9), KEY (k), KEY (b, k))
  COLLATE utf8mb4_general_nopad_ci
=> ok
INSERT INTO t VALUES (1, 1, 'a\0c', 'a\0c', 'x'), (2, 1, 'a\0bb', 'a\0bb', 'x'), (3, 2, 'A\0D', 'A\0D', 'x'),
  (4, 2, 'a\0a', 'a\0a', 'x'), (5, 3, NULL, NULL, 'x'), (6, 3, 'b', 'a%{01}', 'y'), (7, 3, 'B', 'a\0%{0102}', 'y')
=> 7 affected
SELECT MIN(k), MAX(k) FROM t WHERE id < 5
=> x'610061' | x'410044'
SELECT MIN(k) FROM t
=> x'610061'
SELECT g, MIN(p), MAX(p) FROM t GROUP BY g ORDER BY g
=> '1' | x'61006262' | x'610063'
=> '2' | x'610061' | x'410044'
=> '3' | x'61000102' | x'6101'
SELECT id, MAX(p) OVER (PARTITION BY g) FROM t ORDER BY id
=> '1' | x'610063'
=> '2' | x'610063'
=> '3' | x'410044'
=> '4' | x'410044'
=> '5' | x'6101'
=> '6' | x'6101'
=> '7' | x'6101'
SELECT id FROM t WHERE k = (SELECT MAX(p) FROM t WHERE id < 5)
=> '3'
SELECT GET_LOCK('once', 0), (SELECT MIN(k) FROM t)
=> '1' | x'610061'
SELECT RELEASE_ALL_LOCKS()
=> '1'
SELECT id FROM t ORDER BY k LIMIT 3
=> '5'
=> '4'
=> '2'
SELECT id FROM t ORDER BY k DESC, id LIMIT 2, 2
=> '3'
=> '1'
SELECT id FROM t ORDER BY b, k LIMIT 3
=> '5'
=> '4'
=> '2'
SELECT a.id, o.id FROM t a LEFT JOIN t o ON o.id = a.id + 5 ORDER BY o.k, a.id LIMIT 7
=> '3' | NULL
=> '4' | NULL
=> '5' | NULL
=> '6' | NULL
=> '7' | NULL
=> '1' | '6'
=> '2' | '7'
SELECT COUNT(*), MIN(id) FROM t GROUP BY k ORDER BY k
=> '1' | '5'
=> '1' | '4'
=> '1' | '2'
=> '1' | '1'
=> '1' | '3'
=> '2' | '6'
SELECT a.id FROM t a, t o WHERE o.id = 1 AND a.k < o.p ORDER BY a.id
=> '2'
=> '4'
SELECT a.id FROM t a, t o WHERE o.id = 1 AND o.k <= a.k ORDER BY a.id
=> '1'
=> '3'
=> '6'
=> '7'
SELECT a.id FROM t a, t o WHERE o.id = 2 AND a.k BETWEEN o.p AND 'a\0c' ORDER BY a.id
=> '1'
=> '2'
WITH RECURSIVE r (s) AS (SELECT p FROM t WHERE id = 1 UNION SELECT p FROM t, r WHERE id = 4) SELECT COUNT(*) FROM r
=> '2'
=! error 1235
WITH RECURSIVE r (s) AS (SELECT k FROM t WHERE id = 6 UNION SELECT k FROM t, r WHERE id = 7) SELECT COUNT(*) FROM r
=> '1'
-- A write that meets one after it has changed rows takes effect once, and its transaction goes on.
BEGIN
=> ok
UPDATE t SET g = g + 10 WHERE id = 7
=> 1 affected
UPDATE t SET g = g + 100, b = (SELECT MIN(p) FROM (SELECT * FROM t) o WHERE o.id = 8 - t.id AND o.id < 6)
=> 7 affected
DELETE FROM t WHERE k IS NOT NULL ORDER BY k LIMIT 2
=> 2 affected
COMMIT
=> ok
SELECT id, g FROM t ORDER BY id
=> '1' | '101'
=> '3' | '102'
=> '5' | '103'
=> '6' | '103'
=> '7' | '113'
-- Foreign keys.
CREATE TABLE parent (k VARCHAR(20) PRIMARY KEY)
=> ok
CREATE TABLE child (id INT PRIMARY KEY, k VARCHAR(20), FOREIGN KEY (k) REFERENCES parent (k) ON DELETE CASCADE)
=> ok
INSERT INTO parent VALUES ('a\0b'), ('c')
=> 2 affected
INSERT INTO child VALUES (1, 'A\0B'), (2, 'c')
=> 2 affected
INSERT INTO child VALUES (3, 'c'), (4, 'a\0c')
=> error 1452
=! error 1235
INSERT INTO child SELECT 5, k FROM t WHERE id = 1
=> error 1452
=! error 1235
INSERT INTO child VALUES (2, 'c') ON DUPLICATE KEY UPDATE k = CONCAT('a', CHAR(0), 'c')
=> error 1452
=! error 1235
UPDATE child SET k = (SELECT k FROM t WHERE id = 3) WHERE id = 2
=> error 1452
=! error 1235
UPDATE parent SET k = 'a\0c' WHERE k = 'a\0b'
=> error 1451
SELECT * FROM child ORDER BY id
=> '1' | x'410042'
=> '2' | 'c'
ALTER TABLE t ADD FOREIGN KEY (k) REFERENCES parent (k)
=> error 1005
=! error 1452
CREATE TABLE loose (k VARCHAR(20))
=> ok
INSERT INTO loose VALUES ('a\0c')
=> 1 affected
ALTER TABLE loose ADD FOREIGN KEY (k) REFERENCES parent (k)
=> error 1452
=! error 1235
DELETE FROM parent WHERE k = 'a\0b'
=> 1 affected
SELECT id FROM child
=> '2'
-- UPDATE IGNORE does not skip a row for a key that it does not duplicate.
CREATE TABLE u (id INT PRIMARY KEY, k VARCHAR(20) UNIQUE, next VARCHAR(20))
=> ok
INSERT INTO u VALUES (1, 'a\0b', NULL), (2, 'b', 'a\0c'), (3, 'c', 'd')
=> 3 affected
UPDATE IGNORE u SET k = next WHERE id = 3
=> 1 affected
UPDATE IGNORE u SET k = next WHERE id = 2
=> 1 affected
=! error 1235
