-- Texts of one length that differ only behind a NUL, in sets and in columns with an index.
CREATE TABLE t (id INT PRIMARY KEY, k VARCHAR(20), KEY (k))
=> ok
INSERT INTO t VALUES (1, 'a\0c'), (2, 'a\0b'), (3, 'A\0B'), (4, 'a'), (5, NULL)
=> 5 affected
SELECT id FROM t ORDER BY k, id
=> '5'
=> '4'
=> '2'
=> '3'
=> '1'
SELECT COUNT(*), MIN(id) FROM t GROUP BY k ORDER BY 2
=> '1' | '1'
=> '2' | '2'
=> '1' | '4'
=> '1' | '5'
SELECT COUNT(*) FROM (SELECT DISTINCT k FROM t) x
=> '4'
SELECT id FROM t WHERE k IN (SELECT k FROM t WHERE id = 1)
=> '1'
SELECT id FROM t WHERE k NOT IN (SELECT k FROM t WHERE id = 1) ORDER BY id
=> '2'
=> '3'
=> '4'
SELECT id FROM t WHERE (k, 1) IN (SELECT k, id FROM t)
=> '1'
SELECT a.id FROM t a, t b WHERE b.id = 1 AND a.k IN (b.k, 'z')
=> '1'
SELECT k FROM t WHERE id = 1 UNION SELECT k FROM t WHERE id = 2 UNION SELECT 'A' UNION SELECT 'a' ORDER BY 1
=> 'A'
=> x'610062'
=> x'610063'
SELECT 'a\0b' AS x UNION SELECT 'a\0c' UNION ALL SELECT 'a\0b' ORDER BY x DESC
=> x'610063'
=> x'610062'
=> x'610062'
SELECT k FROM t WHERE id < 3 EXCEPT SELECT k FROM t WHERE id = 3
=> x'610063'
SELECT k FROM t WHERE id = 1 INTERSECT SELECT k FROM t WHERE id = 2
=> no rows
-- A unique key cannot hold both. No statement replaces, changes or skips the one for the other.
CREATE TABLE u (k VARCHAR(20), g INT DEFAULT 1, n INT, UNIQUE (k, g))
=> ok
INSERT INTO u VALUES ('a\0b', 1, 1)
=> 1 affected
REPLACE INTO u VALUES ('A\0B', 1, 2), ('a\0c', 2, 2), ('b\0c', 1, 2)
=> 4 affected
INSERT INTO u (k, n) VALUES ('a\0b', 3) ON DUPLICATE KEY UPDATE n = 3
=> 2 affected
SELECT * FROM u ORDER BY g, k
=> x'410042' | '1' | '3'
=> x'620063' | '1' | '2'
=> x'610063' | '2' | '2'
REPLACE INTO u (k, n) VALUES ('a\0c', 4)
=> 1 affected
=! error 1235
INSERT INTO u VALUES ('a\0d', 1, 5) ON DUPLICATE KEY UPDATE n = 5
=> 1 affected
=! error 1235
INSERT IGNORE INTO u VALUES ('c\0a', 1, 6), ('c\0b', 1, 6)
=> 2 affected
=! error 1235
INSERT IGNORE INTO u SELECT k, 7, id FROM t
=> 4 affected
=! error 1235
INSERT IGNORE INTO u SELECT k, 8, id FROM t WHERE id > 1
=> 3 affected
INSERT INTO u VALUES ('a\0e', 1, 7)
=> 1 affected
=! error 1062
SELECT n FROM u WHERE k = 'a\0b' AND g = 1
=> '3'
