-- A unique key on a prefix, through changes of its table.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(9), n INT, UNIQUE KEY k (s(3)))
=> ok
INSERT INTO t VALUES (1, 'abc1', 0), (2, 'a\0b', 0), (3, 'a\0cd', 0)
=> 3 affected
INSERT INTO t VALUES (4, 'ÁBC2', 0)
=> error 1062
ALTER TABLE t RENAME KEY k TO j, RENAME COLUMN s TO z
=> ok
RENAME TABLE t TO u
=> ok
CREATE TABLE t LIKE u
=> ok
INSERT INTO t VALUES (1, 'abc1', 0), (2, 'abc2', 0)
=> error 1062
ALTER TABLE u ADD UNIQUE KEY a (id, n), MODIFY n TINYINT
=> ok
INSERT INTO u VALUES (4, 'abc2', 0) ON DUPLICATE KEY UPDATE n = 7
=> 2 affected
SELECT id, n FROM u WHERE z = 'abc1'
=> '1' | '7'
ALTER TABLE u DROP KEY j, ADD UNIQUE KEY j (z(4))
=> ok
INSERT INTO u VALUES (4, 'abc2', 0)
=> 1 affected
INSERT INTO u VALUES (5, 'abc22', 0)
=> error 1062
CREATE UNIQUE INDEX short ON u (z(2))
=> error 1062
DROP INDEX j ON u
=> ok
INSERT INTO u VALUES (5, 'abc22', 0)
=> 1 affected
CHECK TABLE t, u
=> 'tidegate.t' | 'check' | 'status' | 'OK'
=> 'tidegate.u' | 'check' | 'status' | 'OK'
CREATE TEMPORARY TABLE m (s TEXT, PRIMARY KEY (s(2)))
=> ok
INSERT INTO m VALUES ('ab1'), ('ab2')
=> error 1062
-- A prefix that is the whole value grows with its column.
CREATE TABLE w (s VARCHAR(2), UNIQUE KEY (s(2)))
=> ok
ALTER TABLE w MODIFY s VARCHAR(5)
=> ok
INSERT INTO w VALUES ('ab1'), ('ab2')
=> 2 affected

-- The index that a foreign key made.
CREATE TABLE p (id INT PRIMARY KEY, n INT, KEY (n))
=> ok
CREATE TABLE c (p INT, q INT, CONSTRAINT k FOREIGN KEY (p) REFERENCES p (id), FOREIGN KEY (q) REFERENCES p (id))
=> ok
DROP INDEX k ON c
=> error 1553
CREATE INDEX k ON c (p)
=> ok
CREATE INDEX k ON c (p)
=> error 1061
CREATE INDEX other ON c (q, p)
=> ok
CREATE INDEX second ON c (p)
=> ok
SELECT DISTINCT index_name FROM information_schema.statistics WHERE table_name = 'c' ORDER BY 1
=> 'k'
=> 'other'
=> 'second'
DROP INDEX k ON c
=> ok
DROP INDEX other ON c
=> error 1553
ALTER TABLE c DROP KEY other, ADD KEY third (q)
=> ok
ALTER TABLE c DROP FOREIGN KEY k, DROP KEY second
=> ok
CREATE TABLE many (n INT, FOREIGN KEY (n) REFERENCES p (n))
=> ok
INSERT INTO p VALUES (1, 1)
=> 1 affected
INSERT INTO many VALUES (1)
=> 1 affected
=! error 1235

-- Foreign keys with a collation.
CREATE TABLE word (s VARCHAR(9) PRIMARY KEY)
=> ok
CREATE TABLE held (s VARCHAR(9), FOREIGN KEY (s) REFERENCES word (s))
=> ok
CREATE TABLE led (s VARCHAR(9), FOREIGN KEY (s) REFERENCES word (s) ON UPDATE CASCADE ON DELETE CASCADE)
=> ok
INSERT INTO word VALUES ('a'), ('b'), ('é'), ('ö'), ('x')
=> 5 affected
INSERT INTO held VALUES ('A')
=> 1 affected
INSERT IGNORE INTO led VALUES ('B'), ('none')
=> 1 affected
SET foreign_key_checks = 0
=> ok
INSERT INTO held VALUES ('É')
=> 1 affected
INSERT INTO led VALUES ('Ö')
=> 1 affected
SET foreign_key_checks = 1
=> ok
DELETE FROM word WHERE s = 'é'
=> error 1451
DELETE word FROM word JOIN held USING (s) WHERE word.s = 'é'
=> error 1451
UPDATE word SET s = 'f' WHERE s = 'é'
=> error 1451
UPDATE word SET s = 'A' WHERE s = 'a'
=> error 1451
UPDATE word SET s = 'A' WHERE HEX(s) = '00'
=> 0 affected
UPDATE word SET s = 'X' WHERE s = 'x'
=> 1 affected
UPDATE word SET s = 'c' WHERE s = 'b'
=> 1 affected
DELETE FROM word WHERE CONCAT(s, '') = 'x'
=> 1 affected
INSERT INTO word VALUES ('v'), ('w'), ('y'), ('z')
=> 4 affected
UPDATE word SET s = 'u' WHERE EXISTS (SELECT 1 FROM held WHERE word.s = 'v')
=> 1 affected
UPDATE word JOIN held ON held.s = 'a' SET word.s = 'v' WHERE CONCAT(word.s, '') = 'u'
=> 1 affected
DELETE FROM word WHERE EXISTS (SELECT 1 FROM held WHERE word.s = 'v')
=> 1 affected
DELETE FROM word ORDER BY s DESC LIMIT 1
=> 1 affected
DELETE FROM word WHERE s IN ('w', 'y')
=> 2 affected
SELECT s FROM led ORDER BY s
=> 'c'
=> 'Ö'
UPDATE word SET s = 'C' WHERE s = 'c'
=> 1 affected
=! error 1235
DELETE FROM word WHERE s = 'ö'
=> 1 affected
=! error 1235
INSERT IGNORE INTO held VALUES ('E')
=> 1 affected
=! error 1452

-- Keys on expressions, which only MySQL 8 has.
CREATE TABLE e (id INT, s VARCHAR(9) COLLATE utf8mb4_bin)
=> ok
CREATE UNIQUE INDEX folded ON e ((LOWER(s)), (id % 2) DESC)
=> error 1064
=! ok
ALTER TABLE e ADD n INT
=> ok
INSERT INTO e VALUES (1, 'É', 0), (2, 'é', 0), (3, 'e', 0)
=> 3 affected
SELECT * FROM e ORDER BY id
=> '1' | 'É' | '0'
=> '2' | 'é' | '0'
=> '3' | 'e' | '0'
UPDATE e SET s = 'é' WHERE id = 3
=> 1 affected
=! error 1062
SELECT column_name, expression FROM information_schema.statistics WHERE table_name = 'e' ORDER BY seq_in_index
=> error 1054
=! NULL | 'LOWER(`s`)'
=! NULL | '`id` % 2'
DROP INDEX folded ON e
=> error 1091
=! ok
INSERT INTO e VALUES (5, 'é', 0)
=> 1 affected
ALTER TABLE e DROP s, ORDER BY id DESC
=> ok
SELECT * FROM e
=> '5' | '0'
=> '3' | '0'
=> '2' | '0'
=> '1' | '0'

-- The update of an upsert takes values as its INSERT does.
CREATE TABLE o (id INT PRIMARY KEY, n TINYINT NOT NULL)
=> ok
INSERT INTO o VALUES (1, 1), (2, 2)
=> 2 affected
INSERT IGNORE INTO o VALUES (1, 1) ON DUPLICATE KEY UPDATE n = 300
=> 2 affected
SET sql_mode = ''
=> ok
INSERT INTO o VALUES (1, 1) ON DUPLICATE KEY UPDATE n = NULL
=> error 1048
INSERT INTO o SELECT 1, 1 ON DUPLICATE KEY UPDATE n = NULL
=> error 1048
INSERT INTO o VALUES (2, 1), (3, 3) ON DUPLICATE KEY UPDATE n = NULL
=> 3 affected
SELECT * FROM o ORDER BY id
=> '1' | '127'
=> '2' | '0'
=> '3' | '3'
ALTER TABLE o DROP CONSTRAINT PRIMARY KEY
=> ok
