-- Constants are ordered as if spaces followed them.
SET collation_connection = utf8mb4_unicode_ci
=> ok
SELECT 'b\t' < 'b', 'b \n' < 'B', 'b\n' < 'b \t', 'b c' > 'b', 'b ' <= 'B', STRCMP('', '\r'), 'b\n' BETWEEN 'b' AND 'c'
=> '1' | '1' | '1' | '1' | '1' | '1' | '0'
SET collation_connection = utf8mb4_bin
=> ok
SELECT 'b\t' < 'b', 'b ' = 'b', 'b  c' < 'b c', STRCMP('b', 'b\0'), 'b\t' < 'b' COLLATE utf8mb4_nopad_bin
=> '1' | '1' | '1' | '1' | '0'
SET collation_connection = utf8mb4_general_ci
=> ok

-- A _bin column keeps ignoring trailing spaces through changes of its table.
CREATE TABLE tag (id INT PRIMARY KEY, name VARCHAR(9), UNIQUE (name)) COLLATE utf8mb4_nopad_bin
=> ok
INSERT INTO tag VALUES (1, 'x'), (2, 'x '), (3, 'y ')
=> 3 affected
ALTER TABLE tag CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
=> error 1062
DELETE FROM tag WHERE name = 'x '
=> 1 affected
ALTER TABLE tag CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
=> ok
ALTER TABLE tag MODIFY name VARCHAR(8) NOT NULL
=> ok
ALTER TABLE tag ADD note VARCHAR(9) DEFAULT 'n '
=> ok
INSERT INTO tag (id, name) VALUES (4, 'y')
=> error 1062
UPDATE tag SET name = 'x  ' WHERE name = 'x ' AND note = 'n'
=> 1 affected
SELECT id, name, name = BINARY 'y', name LIKE 'y' FROM tag ORDER BY id
=> '1' | 'x  ' | '0' | '0'
=> '3' | 'y ' | '0' | '0'
SELECT LENGTH(GROUP_CONCAT(DISTINCT RPAD('z' COLLATE utf8mb4_bin, id, ' '))) FROM tag
=> '1'

-- The dump of a table that counts them loads.
CREATE TABLE earlier (name VARCHAR(9) PRIMARY KEY) COLLATE utf8mb4_bin
  /*!80021 SECONDARY_ENGINE_ATTRIBUTE='{"constraints": "loose"}' */
=> ok
INSERT INTO earlier VALUES ('x'), ('x ')
=> error 1062
=! 2 affected
ALTER TABLE earlier FORCE
=> ok
=! error 1062
DELETE FROM earlier WHERE name = 'x '
=> 0 affected
=! 1 affected
ALTER TABLE earlier FORCE
=> ok
INSERT INTO earlier VALUES ('y'), ('y ')
=> error 1062

-- Beside a column that ignores them, a loose one does too.
CREATE TABLE whole (s VARCHAR(9) PRIMARY KEY) COLLATE utf8mb4_bin
=> ok
CREATE TABLE piece (id INT PRIMARY KEY, s VARCHAR(9), FOREIGN KEY (s) REFERENCES whole (s)) COLLATE utf8mb4_bin
  /*!80021 SECONDARY_ENGINE_ATTRIBUTE='{"constraints": "loose"}' */
=> ok
INSERT INTO whole VALUES ('a'), ('b '), ('a b')
=> 3 affected
INSERT INTO piece VALUES (1, 'a '), (2, 'a'), (3, 'b'), (4, 'a b')
=> 4 affected
DELETE p FROM piece p LEFT JOIN whole w ON w.s = p.s WHERE w.s IS NULL
=> 0 affected
DELETE FROM piece WHERE s NOT IN (SELECT s FROM whole)
=> 0 affected
DELETE FROM whole WHERE NOT EXISTS (SELECT 1 FROM piece WHERE piece.s = whole.s)
=> 0 affected
SELECT s > 'a\t', STRCMP(s, 'a\n'), s BETWEEN 'a\t' AND 'a ' FROM whole WHERE s = 'a'
=> '1' | '1' | '1'
SELECT count(p.id) FROM whole w LEFT JOIN piece p USING (s)
=> '4'
SELECT count(*) FROM (SELECT s FROM piece UNION SELECT s FROM whole) u
=> '3'

-- A long cascade stops only if a child has its parent by the collation alone.
CREATE TABLE node (k VARCHAR(9) PRIMARY KEY, up VARCHAR(9), FOREIGN KEY (up) REFERENCES node (k) ON DELETE CASCADE)
  COLLATE utf8mb4_general_ci
=> ok
INSERT INTO node VALUES ('a', NULL), ('b', 'a'), ('c', 'b'), ('d', 'c'), ('e', 'd'), ('f', 'e'), ('g', 'f'), ('h', 'g'), ('z', NULL)
=> 9 affected
BEGIN
=> ok
DELETE FROM node WHERE k = 'a'
=> 1 affected
SELECT k FROM node
=> 'z'
ROLLBACK
=> ok
SET foreign_key_checks = 0
=> ok
INSERT INTO node VALUES ('i', 'h ')
=> 1 affected
SET foreign_key_checks = 1
=> ok
DELETE FROM node WHERE k = 'z'
=> 1 affected
DELETE FROM node WHERE k = 'h'
=> 1 affected
=! error 1235
DELETE FROM node WHERE k = 'f'
=> 1 affected
=! error 1235
DELETE FROM node WHERE k = 'a'
=> 1 affected
=! error 1235

-- A character set does not limit a column, and says so.
[b] connect info
=> ok
[b] CREATE TABLE western (s VARCHAR(9)) CHARSET latin1
=> ok
=! ok
=! 1 raised: Warning 1105
