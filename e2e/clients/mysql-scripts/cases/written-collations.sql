-- Writes order a text that goes on with a tab before its beginning, and keys tell the Turkish I from i.
CREATE TABLE t (id INT PRIMARY KEY, g INT DEFAULT 1, s VARCHAR(9), n INT DEFAULT 0, KEY (s)) COLLATE utf8mb4_bin
=> ok
INSERT INTO t (id, s) VALUES (1, 'a'), (2, 'a\t'), (3, 'a \n'), (4, 'a b'), (5, 'b'), (6, 'c'), (7, 'c\t')
=> 7 affected
UPDATE t SET n = n + 1 WHERE s < 'a'
=> 2 affected
UPDATE t SET n = n + 2 WHERE s > 'a\t'
=> 6 affected
UPDATE t SET n = n + 4 WHERE s BETWEEN 'a\n' AND 'c'
=> 6 affected
UPDATE t SET n = n + 8 WHERE s >= (SELECT 'c')
=> 1 affected
UPDATE t SET n = n + 16 WHERE g = 1 ORDER BY s LIMIT 1
=> 1 affected
UPDATE t SET n = n + 32 WHERE g = 1 ORDER BY s DESC LIMIT 1
=> 1 affected
UPDATE t SET n = n + 64 WHERE g = 1 AND s > 'a0' ORDER BY s LIMIT 1
=> 1 affected
SELECT GROUP_CONCAT(n ORDER BY id) FROM t
=> '6,17,7,6,70,46,6'
CREATE TABLE r (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT)
=> ok
INSERT INTO r (v) SELECT MIN(s) FROM t
=> 1 affected, id 1
INSERT INTO r (v) SELECT MAX(s) FROM t
=> 1 affected, id 2
INSERT INTO r (v) SELECT MIN(s) FROM t WHERE id IN (4, 5)
=> 1 affected, id 3
INSERT INTO r (v) SELECT GROUP_CONCAT(id ORDER BY s) FROM t
=> 1 affected, id 4
INSERT INTO r (v) SELECT id FROM t ORDER BY s LIMIT 1, 1
=> 1 affected, id 5
INSERT INTO r (v) SELECT LEAST(s, 'a') FROM t WHERE id = 2
=> 1 affected, id 6
INSERT INTO r (v) SELECT RANK() OVER (ORDER BY s) FROM t ORDER BY id LIMIT 1
=> 1 affected, id 7
SELECT GROUP_CONCAT(HEX(v) ORDER BY id) FROM r
=> '6109,63,612062,322C332C312C342C352C372C36,33,6109,33'
DELETE FROM t ORDER BY s LIMIT 2
=> 2 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM t
=> '1,4,5,6,7'
ALTER TABLE t ADD CHECK (s >= 'a')
=> ok
INSERT IGNORE INTO t (id, s) VALUES (8, 'a\t'), (9, 'a ')
=> 1 affected
DROP TABLE t, r
=> ok
CREATE TABLE t (id INT PRIMARY KEY, g INT DEFAULT 1, s VARCHAR(9), n INT DEFAULT 0, KEY (g, s)) COLLATE utf8mb4_general_ci
=> ok
INSERT INTO t (id, s) VALUES (1, 'a'), (2, 'a\t'), (3, 'a \n'), (4, 'a b'), (5, 'b'), (6, 'c'), (7, 'c\t')
=> 7 affected
UPDATE t SET n = n + 1 WHERE s < 'a'
=> 2 affected
UPDATE t SET n = n + 2 WHERE s > 'a\t'
=> 6 affected
UPDATE t SET n = n + 4 WHERE s BETWEEN 'a\n' AND 'c'
=> 6 affected
UPDATE t SET n = n + 8 WHERE s >= (SELECT 'c')
=> 1 affected
UPDATE t SET n = n + 16 WHERE g = 1 ORDER BY s LIMIT 1
=> 1 affected
UPDATE t SET n = n + 32 WHERE g = 1 ORDER BY s DESC LIMIT 1
=> 1 affected
UPDATE t SET n = n + 64 WHERE g = 1 AND s > 'a0' ORDER BY s LIMIT 1
=> 1 affected
SELECT GROUP_CONCAT(n ORDER BY id) FROM t
=> '6,17,7,6,70,46,6'
CREATE TABLE r (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT)
=> ok
INSERT INTO r (v) SELECT MIN(s) FROM t
=> 1 affected, id 1
INSERT INTO r (v) SELECT MAX(s) FROM t
=> 1 affected, id 2
INSERT INTO r (v) SELECT MIN(s) FROM t WHERE id IN (4, 5)
=> 1 affected, id 3
INSERT INTO r (v) SELECT GROUP_CONCAT(id ORDER BY s) FROM t
=> 1 affected, id 4
INSERT INTO r (v) SELECT id FROM t ORDER BY s LIMIT 1, 1
=> 1 affected, id 5
INSERT INTO r (v) SELECT LEAST(s, 'a') FROM t WHERE id = 2
=> 1 affected, id 6
INSERT INTO r (v) SELECT RANK() OVER (ORDER BY s) FROM t ORDER BY id LIMIT 1
=> 1 affected, id 7
SELECT GROUP_CONCAT(HEX(v) ORDER BY id) FROM r
=> '6109,63,612062,322C332C312C342C352C372C36,33,6109,33'
DELETE FROM t ORDER BY s LIMIT 2
=> 2 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM t
=> '1,4,5,6,7'
ALTER TABLE t ADD CHECK (s >= 'a')
=> ok
INSERT IGNORE INTO t (id, s) VALUES (8, 'a\t'), (9, 'a ')
=> 1 affected
DROP TABLE t, r
=> ok
CREATE TABLE t (id INT PRIMARY KEY, g INT DEFAULT 1, s VARCHAR(9), n INT DEFAULT 0, KEY (s)) COLLATE utf8mb4_unicode_ci
=> ok
INSERT INTO t (id, s) VALUES (1, 'a'), (2, 'a\t'), (3, 'a \n'), (4, 'a b'), (5, 'b'), (6, 'c'), (7, 'c\t')
=> 7 affected
UPDATE t SET n = n + 1 WHERE s < 'a'
=> 2 affected
UPDATE t SET n = n + 2 WHERE s > 'a\t'
=> 6 affected
UPDATE t SET n = n + 4 WHERE s BETWEEN 'a\n' AND 'c'
=> 6 affected
UPDATE t SET n = n + 8 WHERE s >= (SELECT 'c')
=> 1 affected
UPDATE t SET n = n + 16 WHERE g = 1 ORDER BY s LIMIT 1
=> 1 affected
UPDATE t SET n = n + 32 WHERE g = 1 ORDER BY s DESC LIMIT 1
=> 1 affected
UPDATE t SET n = n + 64 WHERE g = 1 AND s > 'a0' ORDER BY s LIMIT 1
=> 1 affected
SELECT GROUP_CONCAT(n ORDER BY id) FROM t
=> '6,17,7,6,70,46,6'
CREATE TABLE r (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT)
=> ok
INSERT INTO r (v) SELECT MIN(s) FROM t
=> 1 affected, id 1
INSERT INTO r (v) SELECT MAX(s) FROM t
=> 1 affected, id 2
INSERT INTO r (v) SELECT MIN(s) FROM t WHERE id IN (4, 5)
=> 1 affected, id 3
INSERT INTO r (v) SELECT GROUP_CONCAT(id ORDER BY s) FROM t
=> 1 affected, id 4
INSERT INTO r (v) SELECT id FROM t ORDER BY s LIMIT 1, 1
=> 1 affected, id 5
INSERT INTO r (v) SELECT LEAST(s, 'a') FROM t WHERE id = 2
=> 1 affected, id 6
INSERT INTO r (v) SELECT RANK() OVER (ORDER BY s) FROM t ORDER BY id LIMIT 1
=> 1 affected, id 7
SELECT GROUP_CONCAT(HEX(v) ORDER BY id) FROM r
=> '6109,63,612062,322C332C312C342C352C372C36,33,6109,33'
DELETE FROM t ORDER BY s LIMIT 2
=> 2 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM t
=> '1,4,5,6,7'
ALTER TABLE t ADD CHECK (s >= 'a')
=> ok
INSERT IGNORE INTO t (id, s) VALUES (8, 'a\t'), (9, 'a ')
=> 1 affected
DROP TABLE t, r
=> ok
CREATE TABLE p (s VARCHAR(9) PRIMARY KEY, n INT) COLLATE utf8mb4_turkish_ci
=> ok
INSERT INTO p VALUES ('i', 1), ('I', 2), ('ki', 3), ('li', 4), ('mi', 5)
=> 5 affected
INSERT INTO p VALUES ('Ki', 0)
=> error 1062
INSERT INTO p VALUES ('ı', 0), ('KI', 6) ON DUPLICATE KEY UPDATE n = n + 10
=> 3 affected
REPLACE INTO p VALUES ('LI', 7), ('Li', 8)
=> 3 affected
INSERT IGNORE INTO p VALUES ('MI', 9), ('Mİ', 0)
=> 1 affected
ALTER TABLE p MODIFY s VARCHAR(8)
=> ok
SELECT GROUP_CONCAT(s, n ORDER BY s) FROM p
=> 'I12,i1,KI6,ki3,LI7,Li8,MI9,mi5'
CREATE TABLE c (s VARCHAR(8), FOREIGN KEY (s) REFERENCES p (s) ON DELETE CASCADE) COLLATE utf8mb4_turkish_ci
=> ok
INSERT INTO c VALUES ('i'), ('I')
=> 2 affected
DELETE FROM p WHERE s = 'İ'
=> 1 affected
SELECT s FROM c
=> 'I'
