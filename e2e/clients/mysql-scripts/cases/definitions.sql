-- IF EXISTS and IF NOT EXISTS in ALTER TABLE, CREATE INDEX and DROP INDEX.
CREATE TABLE t (id INT PRIMARY KEY, a INT, s TEXT, KEY k (a) USING BTREE KEY_BLOCK_SIZE=8 COMMENT 'c') ENGINE=InnoDB, COMMENT 'x'
=> ok
INSERT INTO t VALUES (1, 10, 'one'), (2, 20, 'two')
=> 2 affected
ALTER TABLE t ADD COLUMN IF NOT EXISTS a TEXT, ADD COLUMN IF NOT EXISTS b INT AFTER id, DROP COLUMN IF EXISTS z
=> ok
ALTER TABLE t MODIFY IF EXISTS z INT, CHANGE COLUMN IF EXISTS b c BIGINT, ALTER COLUMN IF EXISTS z DROP DEFAULT
=> ok
ALTER TABLE t ADD KEY IF NOT EXISTS k (c), ADD UNIQUE INDEX IF NOT EXISTS u (a), DROP KEY IF EXISTS z, DROP FOREIGN KEY IF EXISTS z
=> ok
ALTER TABLE t ADD PRIMARY KEY IF NOT EXISTS (a)
=> ok
ALTER TABLE IF EXISTS missing ADD a INT
=> ok
CREATE INDEX IF NOT EXISTS k ON t (c)
=> ok
CREATE OR REPLACE INDEX k USING BTREE ON t (a, c) COMMENT 'c' ALGORITHM=INPLACE LOCK=NONE
=> ok
DROP INDEX IF EXISTS z ON t
=> ok
SELECT index_name, column_name FROM information_schema.statistics WHERE table_name = 't' ORDER BY 1, 2
=> 'k' | 'a'
=> 'k' | 'c'
=> 'PRIMARY' | 'id'
=> 'u' | 'a'
INSERT INTO t (id, a) VALUES (3, 10)
=> error 1062
ALTER TABLE t RENAME COLUMN c TO C, MODIFY s LONGTEXT
=> ok
ALTER TABLE t ORDER BY a DESC, id
=> ok
SELECT * FROM t ORDER BY id
=> '1' | NULL | '10' | 'one'
=> '2' | NULL | '20' | 'two'
DROP INDEX `PRIMARY` ON t
=> ok
INSERT INTO t (id, a) VALUES (1, 30)
=> 1 affected

-- Words that are left over, or that mean nothing in MySQL.
CREATE TABLE bad (a INT) WITHOUT ROWID
=> error 1064
CREATE TABLE bad (a INT, UNIQUE (a) DEFERRABLE)
=> error 1064
CREATE INDEX bad ON t (a) INCLUDE (s)
=> error 1064
TRUNCATE t, t
=> error 1064
DROP TABLE t PURGE
=> error 1064
SHOW TABLES WHERE 1 garbage
=> error 1064
CREATE TABLE bad (a INT AUTOINCREMENT)
=> error 1064
DESCRIBE t a garbage
=> error 1064
=! error 1235
CHECK TABLE t garbage
=> error 1064
=! error 1235
CREATE TABLE parted (a INT) PARTITION BY HASH (a) PARTITIONS 2
=> ok
=! error 1235
DROP TABLE IF EXISTS parted
=> ok

-- RENAME TABLE sees its earlier renames.
CREATE TABLE n (id INT PRIMARY KEY, a ENUM('x', 'y'), UNIQUE KEY u (a))
=> ok
INSERT INTO n VALUES (7, 'y')
=> 1 affected
RENAME TABLES t TO swap, n TO t, swap TO n
=> ok
SELECT id, a + 0 FROM t
=> '7' | '2'
INSERT INTO t VALUES (8, 'y')
=> error 1062
INSERT INTO n (id, a) VALUES (8, 20)
=> error 1062
RENAME TABLE t TO old, t TO older
=> error 1146
RENAME TABLE t TO old, n TO old
=> error 1050
RENAME TABLE t TO old, n TO t
=> ok
SHOW TABLES
=> 'old'
=> 't'

-- OR REPLACE
CREATE OR REPLACE TABLE old AS SELECT id, a FROM t WHERE a > 10
=> ok
CREATE OR REPLACE TABLE old SELECT * FROM old
=> error 1093
SELECT * FROM old ORDER BY a
=> '2' | '20'
=> '1' | '30'
CREATE OR REPLACE TABLE old (b INT)
=> ok
SELECT COUNT(b) FROM old
=> '0'

-- A temporary copy reads the table that it will hide.
CREATE TEMPORARY TABLE t (KEY (a)) SELECT id, a, a * 2 AS twice FROM t WHERE a < 30
=> ok
SELECT * FROM t ORDER BY a
=> '1' | '10' | '20'
=> '2' | '20' | '40'
CREATE TEMPORARY TABLE t SELECT 1
=> error 1050
CREATE TEMPORARY TABLE c (PRIMARY KEY (id)) SELECT 1 AS id UNION ALL SELECT 1
=> error 1062
CREATE TEMPORARY TABLE c SELECT 5 AS id
=> ok
SELECT * FROM c
=> '5'
DROP TEMPORARY TABLE t, c
=> ok
SELECT COUNT(*) FROM t
=> '3'
DROP TABLES t, old CASCADE
=> ok
