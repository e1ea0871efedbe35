-- CREATE TEMPORARY TABLE commits nothing. A rollback takes the table's rows, and leaves the table.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(9))
=> ok
INSERT INTO t VALUES (1, 'a')
=> 1 affected
BEGIN
=> ok
INSERT INTO t VALUES (2, 'b')
=> 1 affected
CREATE TEMPORARY TABLE copied AS SELECT * FROM t
=> ok
SELECT * FROM copied ORDER BY id
=> '1' | 'a'
=> '2' | 'b'
[b] SELECT count(*) FROM t
=> '1'
ROLLBACK
=> ok
SELECT count(*) FROM t
=> '1'
-- MySQL 8 takes back the rows of the SELECT too.
SELECT count(*) FROM copied
=> '2'
=! '0'
INSERT INTO copied VALUES (3, 'c')
=> 1 affected
[b] SELECT * FROM copied
=> error 1146
-- Savepoints, and a table that hides another.
BEGIN
=> ok
SELECT count(*) FROM t
=> '1'
SAVEPOINT p
=> ok
CREATE TEMPORARY TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, e ENUM('x', 'y'), s VARCHAR(9) UNIQUE) AUTO_INCREMENT = 7
=> ok
INSERT INTO t VALUES (1, 'x', 'a')
=> 1 affected, id 1
ROLLBACK TO p
=> ok
INSERT INTO t (e, s) VALUES (2, 'a')
=> 1 affected, id 7
INSERT INTO t VALUES (1, 'x', 'Á')
=> error 1062
COMMIT
=> ok
SELECT * FROM t
=> '7' | 'y' | 'a'
DROP TEMPORARY TABLE t
=> ok
-- One that fails leaves nothing, and the transaction goes on.
BEGIN
=> ok
INSERT INTO t VALUES (4, 'a')
=> 1 affected
CREATE TEMPORARY TABLE failed (UNIQUE (s)) SELECT s FROM t
=> error 1062
SELECT * FROM failed
=> error 1146
CREATE TEMPORARY TABLE brief (n INT)
=> ok
DROP TEMPORARY TABLE brief
=> ok
CREATE TEMPORARY TABLE brief (m INT)
=> ok
ROLLBACK AND CHAIN
=> ok
SELECT m FROM brief
=> no rows
SELECT count(*) FROM t
=> '1'
COMMIT
=> ok
-- A migration without autocommit.
SET autocommit = 0
=> ok
SELECT count(*) FROM t
=> '1'
CREATE TEMPORARY TABLE t_old AS SELECT * FROM t
=> ok
DROP TABLE t
=> ok
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(9), n INT)
=> ok
INSERT INTO t (id, s) SELECT id, s FROM t_old
=> 1 affected
DROP TABLE t_old
=> ok
COMMIT
=> ok
[b] SELECT * FROM t
=> '1' | 'a' | NULL
