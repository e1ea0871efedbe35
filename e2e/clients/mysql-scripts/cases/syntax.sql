-- Forms of syntax, variables and functions that applications send.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(20), n INT)
=> ok
INSERT INTO t VALUES (1, 'a', 10), (2, 'b', 20), (3, 'C', NULL)
=> 3 affected
CREATE TABLE b (s VARCHAR(9) BINARY UNIQUE, a VARCHAR(9) CHARACTER SET ascii BINARY NOT NULL DEFAULT '', c CHAR(2) CHARSET utf8mb4)
=> ok
INSERT INTO b VALUES ('x', 'y', 'z'), ('X', 'Y', 'Z')
=> 2 affected
SELECT SUM(s = 'x'), SUM(a = 'y'), SUM(c = 'z') FROM b
=> '1' | '1' | '2'
ALTER TABLE b MODIFY c CHAR(2) BINARY
=> ok
SELECT SUM(c = 'z') FROM b
=> '1'
SELECT column_name, collation_name FROM information_schema.columns WHERE table_name = 'b' ORDER BY ordinal_position
=> 's' | 'utf8mb4_bin'
=> 'a' | 'ascii_bin'
=> 'c' | 'utf8mb4_bin'
SELECT x.s FROM (t x) ORDER BY id
=> 'a'
=> 'b'
=> 'C'
SELECT x.id, y.id, z.s FROM (t x, t y) LEFT JOIN t z ON z.id = x.id + y.id WHERE x.id < y.id ORDER BY 1, 2
=> '1' | '2' | 'C'
=> '1' | '3' | NULL
=> '2' | '3' | NULL
SELECT count(*) FROM (SELECT 1 FROM t LOCK IN SHARE MODE) x
=> '3'
SELECT count(*) FROM (SELECT 1 FROM t WHERE id > 1 FOR UPDATE) x
=> '2'
SELECT CAST(s AS CHAR CHARACTER SET utf8), CAST(n AS CHAR(1) CHARSET utf8mb4) FROM t ORDER BY id
=> 'a' | '1'
=> 'b' | '2'
=> 'C' | NULL
SELECT CAST('ж' AS CHAR CHARACTER SET latin1)
=> '?'
SELECT information_schema.tables.table_name FROM information_schema.tables WHERE table_schema = DATABASE() ORDER BY 1
=> 'b'
=> 't'
SELECT count(*) FROM information_schema.table_privileges JOIN information_schema.column_privileges USING (grantee)
=> '0'
SELECT routine_name, security_type FROM information_schema.routines WHERE routine_schema = DATABASE()
=> no rows
SELECT event_name, event_type FROM information_schema.events
=> no rows

-- SERIAL
CREATE TABLE e (id SERIAL, s TEXT)
=> ok
INSERT INTO e (s) VALUES ('a'), ('b')
=> 2 affected, id 1
INSERT INTO e VALUES (2, 'c')
=> error 1062
INSERT INTO e VALUES (-1, 'c')
=> error 1264
DELETE e.* FROM e JOIN t ON t.id = e.id WHERE t.n = 10
=> 1 affected
SELECT table_rows, data_length, auto_increment FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'e'
=> '1' | '16384' | '3'

-- Rows, ANY and ALL
SELECT id, (n, s) > (10, 'a'), (n, s) >= (10, 'A'), (s, n) < ('c', 5), (id, n) <= (2, 20), (id, n) <> (3, 1) FROM t ORDER BY id
=> '1' | '0' | '1' | '1' | '1' | '1'
=> '2' | '1' | '1' | '1' | '1' | '1'
=> '3' | NULL | NULL | NULL | '0' | NULL
SELECT (1, 2) < (1, 2, 3)
=> error 1241
SELECT id, n > ALL (SELECT n FROM t WHERE id = 1), n >= ALL (SELECT n FROM t), n < ALL (SELECT n FROM t WHERE 0), n <= ALL (SELECT n FROM t WHERE id < 3) FROM t ORDER BY id
=> '1' | '0' | '0' | '1' | '1'
=> '2' | '1' | NULL | '1' | '0'
=> '3' | NULL | NULL | '1' | NULL
SELECT id, n > ANY (SELECT n FROM t), n >= SOME (SELECT n FROM t WHERE id = 2), n < ANY (SELECT n FROM t WHERE 0), n <= ANY (SELECT n FROM t WHERE id = 1) FROM t ORDER BY id
=> '1' | NULL | '0' | '0' | '1'
=> '2' | '1' | '1' | '0' | '0'
=> '3' | NULL | NULL | '0' | NULL
SELECT id, n = ALL (SELECT n FROM t WHERE id = 1), n = ALL (SELECT n FROM t WHERE id <> 2), n <> ANY (SELECT n FROM t WHERE id < 3), n <> ANY (SELECT 10) FROM t ORDER BY id
=> '1' | '1' | NULL | '1' | '0'
=> '2' | '0' | '0' | '1' | '1'
=> '3' | NULL | NULL | NULL | NULL
SELECT s FROM t WHERE s >= ALL (SELECT s FROM t)
=> 'C'
SELECT id FROM t WHERE n > ALL (SELECT o.n FROM t o WHERE o.id < t.id) AND id > 0 ORDER BY id
=> '1'
=> '2'
SELECT id FROM t GROUP BY id HAVING SUM(n) >= ALL (SELECT SUM(n) FROM t WHERE n > 0 GROUP BY id)
=> '2'
SELECT 9 > ALL (SELECT CAST(n AS CHAR) FROM t WHERE id = 1), DATE '2024-02-01' > ANY (SELECT '2024-1-5')
=> '0' | '1'
SELECT 1 > ALL (SELECT id, n FROM t)
=> error 1241

-- Functions
SELECT SOUNDEX('harbour'), SOUNDEX('Quadratically'), SOUNDEX('Tymczak'), SOUNDEX('Pfister'), SOUNDEX(' a1'), SOUNDEX('42'), SOUNDEX(NULL), SOUNDEX('ölhafen'), SOUNDEX('Море')
=> 'H616' | 'Q36324' | 'T520' | 'P236' | 'A000' | '' | NULL | 'ö415' | 'М000'
-- MariaDB lacks this one.
SELECT REGEXP_LIKE('a', 'A', 'c'), REGEXP_LIKE('a', 'A', 'ci'), REGEXP_LIKE('a\nb', '^b', 'm'), REGEXP_LIKE('a\nb', 'a.b', ''), REGEXP_LIKE('a\nb', 'a.b', 'n'), REGEXP_LIKE('a', 'a', NULL)
=> error 1305
=! '0' | '1' | '1' | '0' | '1' | NULL
SELECT REGEXP_LIKE('a', 'a', 'q')
=> error 1305
=! error 1210
CREATE TABLE texts (id INT PRIMARY KEY, body TEXT)
=> ok
CREATE FULLTEXT INDEX words ON texts (body)
=> ok
INSERT INTO texts VALUES (1, 'harbour pilot'), (2, 'harbour harbour wall'), (3, 'pilot boat'), (4, 'open sea'), (5, NULL), (6, 'harbour')
=> 6 affected
SELECT id, ROUND(MATCH(body) AGAINST('harbour boat'), 5) FROM texts ORDER BY id
=> '1' | '0.09062'
=> '2' | '0.18124'
=> '3' | '0.60552'
=> '4' | '0.00000'
=> '5' | '0.00000'
=> '6' | '0.09062'
=! '1' | '0.09062'
=! '2' | '0.18124'
=! '3' | '0.60552'
=! '4' | '0'
=! '5' | '0'
=! '6' | '0.09062'
SELECT id FROM texts x WHERE MATCH(body) AGAINST('+harbour wall' IN BOOLEAN MODE) > 0 ORDER BY MATCH(x.body) AGAINST('+harbour wall' IN BOOLEAN MODE) DESC, id
=> '2'
=> '1'
=> '6'
SELECT MATCH(body) AGAINST('>harbour' IN BOOLEAN MODE) > 1 FROM texts WHERE id = 1
=> '1'

-- Variables
SET lc_messages = 'en_US', sql_select_limit = 2
=> ok
SELECT id FROM t ORDER BY id
=> '1'
=> '2'
SELECT id FROM t ORDER BY id LIMIT 3
=> '1'
=> '2'
=> '3'
SELECT id FROM (SELECT id FROM t LIMIT 3) x UNION SELECT 0 ORDER BY 1
=> '0'
=> '1'
SELECT id FROM t ORDER BY id DESC FOR UPDATE
=> '3'
=> '2'
SELECT count(*) FROM (SELECT id FROM t) x
=> '3'
SET sql_select_limit = DEFAULT
=> ok
SELECT id FROM t ORDER BY id
=> '1'
=> '2'
=> '3'
SELECT @@server_id, @@innodb_autoinc_lock_mode, @@max_heap_table_size
=> '1' | '1' | '16777216'
SHOW VARIABLES WHERE variable_name IN ('autocommit', 'foreign_key_checks')
=> 'autocommit' | 'ON'
=> 'foreign_key_checks' | 'ON'
SET foreign_key_checks = 0
=> ok
SHOW VARIABLES WHERE variable_name IN ('autocommit', 'foreign_key_checks')
=> 'autocommit' | 'ON'
=> 'foreign_key_checks' | 'OFF'
SET foreign_key_checks = 1
=> ok
-- MariaDB's user lacks the privilege.
SET @@SESSION.SQL_LOG_BIN = 0
=> error 1227
=! ok
SET @@GLOBAL.GTID_PURGED = /*!80000 '+'*/ '3E11FA47-71CA-11E1-9E33-C80AA9429562:1-5'
=> error 1193
=! ok

-- EXPLAIN has MySQL 8's columns.
EXPLAIN SELECT s FROM t WHERE id = 1
=> '1' | 'SIMPLE' | 't' | 'const' | 'PRIMARY' | 'PRIMARY' | '4' | 'const' | '1' | ''
=! '1' | 'SIMPLE' | 't' | NULL | 'ref' | 'PRIMARY' | 'PRIMARY' | '4' | NULL | '1' | NULL | NULL
EXPLAIN DELETE FROM t WHERE n > 0
=> '1' | 'SIMPLE' | 't' | 'ALL' | NULL | NULL | NULL | NULL | '3' | 'Using where'
=! '1' | 'SIMPLE' | 't' | NULL | 'ALL' | NULL | NULL | NULL | NULL | '3' | NULL | NULL
EXPLAIN SELECT x FROM t
=> error 1054
SELECT count(*) FROM t
=> '3'

-- Stored programs are accepted. What is not supported is named, and never a syntax error.
CREATE DEFINER = CURRENT_USER PROCEDURE p(IN a INT) SELECT a
=> ok
CALL p(1)
=> '1'
=> ok
CREATE OR REPLACE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1
=> ok
CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.n = 1
=> ok
CREATE TABLE places (p POINT NOT NULL, SPATIAL KEY (p))
=> ok
DROP PROCEDURE IF EXISTS p
=> ok
DROP FUNCTION IF EXISTS f
=> ok
DROP TRIGGER IF EXISTS g
=> ok
DROP EVENT IF EXISTS v
=> ok
DROP PROCEDURE p
=> error 1305

-- LEFT JOIN of tables in brackets: a link without its target counts as no link.
CREATE TABLE link (t INT, tag INT, KEY (t))
=> ok
CREATE TABLE tag (id INT PRIMARY KEY, name VARCHAR(9))
=> ok
INSERT INTO link VALUES (1, 1), (1, 2), (1, 9), (2, 9), (NULL, 1)
=> 5 affected
INSERT INTO tag VALUES (1, 'x'), (2, 'y')
=> 2 affected
SELECT t.id, link.tag, name FROM t LEFT JOIN (link JOIN tag ON tag.id = link.tag) ON t.id = link.t ORDER BY 1, 2
=> '1' | '1' | 'x'
=> '1' | '2' | 'y'
=> '2' | NULL | NULL
=> '3' | NULL | NULL
SELECT t.id, l.tag, name FROM t LEFT OUTER JOIN (link l, tag) ON (t.id = l.t AND tag.id = l.tag) AND (name = 'y' OR t.id = 3) ORDER BY 1, 2
=> '1' | '2' | 'y'
=> '2' | NULL | NULL
=> '3' | NULL | NULL
SELECT t.id, l.tag, name FROM t LEFT JOIN (link l JOIN tag ON tag.id > 1) ON t.id = tag.id AND l.t = 2 ORDER BY 1, 2
=> '1' | NULL | NULL
=> '2' | '9' | 'y'
=> '3' | NULL | NULL
SELECT t.id, l.tag, name, o.s FROM t LEFT JOIN (link l JOIN tag ON tag.id = l.tag JOIN t o ON o.id = tag.id AND o.n > 10) ON t.id = l.t ORDER BY 1, 2
=> '1' | '2' | 'y' | 'b'
=> '2' | NULL | NULL | NULL
=> '3' | NULL | NULL | NULL
SELECT COUNT(*) FROM t LEFT JOIN (link JOIN tag ON tag.id = link.tag) ON t.id = link.t WHERE tag.id IS NULL
=> '2'
SET sql_select_limit = 2
=> ok
(SELECT id FROM t ORDER BY id LIMIT 3)
=> '1'
=> '2'
=> '3'
