-- The drivers of Python pass the arguments of a procedure in such variables.
SET @`_p_0`=1,@'a b' := 'x'
=> ok
SELECT @_p_0, @`A B`
=> '1' | 'x'

CREATE TABLE t (a NUMERIC(10,0) UNSIGNED, b NATIONAL CHAR(2), c NATIONAL VARCHAR(3), d LONG, e LONG BYTE,
  f VARCHAR(3) CHARACTER SET binary, g CHAR(2) BYTE, h BLOB(70000), i TEXT(20), fixed FIXED(4, 1) UNSIGNED ZEROFILL)
=> ok
SELECT COLUMN_TYPE FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = 't' ORDER BY ORDINAL_POSITION
=> 'decimal(10,0) unsigned'
=> 'char(2)'
=> 'varchar(3)'
=> 'mediumtext'
=> 'mediumblob'
=> 'varbinary(3)'
=> 'binary(2)'
=> 'mediumblob'
=> 'tinytext'
=> 'decimal(4,1) unsigned zerofill'
INSERT INTO t (f, g) VALUES (0xFF, 'a')
=> 1 affected
SELECT f, g FROM t
=> x'FF' | x'6100'
CREATE TABLE s (id SMALLINT SERIAL DEFAULT VALUE, n INT)
=> ok
INSERT INTO s (n) VALUES (5)
=> 1 affected, id 1

-- A table's collation has the name under which it is listed.
CREATE TABLE u (a VARCHAR(3), b VARCHAR(3) COLLATE utf8_bin) DEFAULT CHARACTER SET utf8 COLLATE utf8_unicode_ci
=> ok
SELECT c.CHARACTER_SET_NAME, t.TABLE_COLLATION FROM information_schema.TABLES t
  JOIN information_schema.COLLATION_CHARACTER_SET_APPLICABILITY c ON c.COLLATION_NAME = t.TABLE_COLLATION
  WHERE t.TABLE_SCHEMA = DATABASE() AND t.TABLE_NAME = 'u'
=> 'utf8mb3' | 'utf8mb3_unicode_ci'
SELECT CHARACTER_SET_NAME, COLLATION_NAME FROM information_schema.COLUMNS
  WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = 'u' ORDER BY COLUMN_NAME
=> 'utf8mb3' | 'utf8mb3_unicode_ci'
=> 'utf8mb3' | 'utf8mb3_bin'

[n] connect names
=> ok
[n] SELECT 1 FOR UPDATE
=> ["1"]
=> '1'
SELECT s.n FROM s STRAIGHT_JOIN (s AS a, s AS b) ON a.id = b.id
=> '5'
EXPLAIN (SELECT 1)
=> '1' | 'SIMPLE' | NULL | NULL | NULL | NULL | NULL | NULL | NULL | 'No tables used'
=! '1' | 'PRIMARY' | '(subquery-0)' | NULL | 'ALL' | NULL | NULL | NULL | NULL | NULL | NULL | NULL
=! '2' | 'DERIVED' | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | NULL | 'No tables used'
SELECT STRAIGHT_JOIN (n, 1) = (5, 1) FROM s
=> '1'

-- MySQL has error 1288 for a write to a WITH table.
WITH s AS (SELECT 1 AS id) DELETE FROM s
=> error 1064
=! error 1235

-- A view's list renames the columns of a star by their places.
CREATE VIEW v (n, id) AS SELECT * FROM s
=> ok
CREATE VIEW w (a, b, c, d) AS SELECT * FROM s JOIN v ON v.n = s.id
=> ok
ALTER TABLE s ADD COLUMN first INT FIRST
=> ok
[n] SELECT * FROM v
=> ["n", "id"]
=> '1' | '5'
[n] SELECT * FROM w
=> ["a", "b", "c", "d"]
=> '1' | '5' | '1' | '5'

-- MyISAM searches without a key, but only in boolean mode.
CREATE TABLE m (name VARCHAR(20)) ENGINE=MyISAM
=> ok
INSERT INTO m VALUES ('blue whale'), ('grey whale'), ('bluest')
=> 3 affected
SELECT name FROM m WHERE MATCH (name) AGAINST ('blue' IN BOOLEAN MODE)
=> 'blue whale'
SELECT name FROM m WHERE MATCH (name) AGAINST ('+whale -grey' IN BOOLEAN MODE)
=> 'blue whale'
SELECT name FROM m WHERE MATCH (name) AGAINST ('blue')
=> error 1191
SELECT a FROM u WHERE MATCH (a) AGAINST ('blue' IN BOOLEAN MODE)
=> error 1191

-- An UPDATE without an order goes by the key that it searches, or by the primary key.
CREATE TABLE o (x INT PRIMARY KEY)
=> ok
INSERT INTO o VALUES (3), (2), (1)
=> 3 affected
UPDATE o SET x = x - 1
=> 3 affected
UPDATE o SET x = x + 1
=> error 1062
UPDATE IGNORE o SET x = x + 1 ORDER BY x DESC
=> 3 affected
SELECT x FROM o ORDER BY x
=> '1'
=> '2'
=> '3'
CREATE TABLE l (id CHAR(1) PRIMARY KEY, list INT, place INT, UNIQUE KEY (list, place))
=> ok
INSERT INTO l VALUES ('a', 1, 4), ('b', 1, 2), ('c', 1, 3), ('d', 2, 1), ('e', 2, 2), ('f', 2, 3), ('g', 3, 1)
=> 7 affected
UPDATE l SET place = place - 1 WHERE list = 1 AND place > 1
=> 3 affected
SELECT GROUP_CONCAT(id, place ORDER BY id) FROM l
=> 'a3,b1,c2,d1,e2,f3,g1'

-- TIME_TO_SEC drops fractions as in MySQL, except where stored rows depend on it.
CREATE TABLE d (t TIME(1), s DECIMAL(5, 1) AS (TIME_TO_SEC(t)) STORED, UNIQUE KEY (s))
=> ok
INSERT INTO d (t) VALUES ('00:00:01.5'), ('-00:00:01.5'), ('00:00:01.7')
=> 3 affected
SELECT TIME_TO_SEC(t), s FROM d ORDER BY t
=> '-1.5' | '-1.5'
=> '1.5' | '1.5'
=> '1.7' | '1.7'
=! '-1' | '-1.5'
=! '1' | '1.5'
=! '1' | '1.7'

-- The update of an upsert reads what its only row has assigned.
CREATE TABLE points (id INT PRIMARY KEY, q INT DEFAULT 0, a INT DEFAULT 2, total DECIMAL(6, 1))
=> ok
INSERT INTO points (id, q, total) VALUES ('2', @q := (SELECT COUNT(*) + 5 FROM s), 100 + 20 * @q)
  ON DUPLICATE KEY UPDATE q = @q, total = 100 + 20 * @q + 40 * a
=> 1 affected
INSERT INTO points (id, q, total) VALUES ('2', @q := (SELECT COUNT(*) FROM s), @half := @q / 2)
  ON DUPLICATE KEY UPDATE q = @q, total = 100 + @half + 40 * a
=> 2 affected
SELECT *, @q FROM points
=> '2' | '1' | '2' | '180.5' | '1'

CREATE TABLE filled (a INT ZEROFILL, b TINYINT UNSIGNED ZEROFILL)
=> ok
INSERT INTO filled VALUES (1, 1)
=> 1 affected
SELECT a, CONCAT(b) FROM filled
=> '0000000001' | '001'

-- The catalogue lists its own tables, and prints floating defaults as numbers.
SHOW FULL TABLES FROM `information_schema` WHERE Tables_in_information_schema = 'VIEWS'
=> 'VIEWS' | 'SYSTEM VIEW'
CREATE TABLE floating (a DOUBLE DEFAULT '0.000000', b DOUBLE DEFAULT -1.50e-3, c FLOAT(6, 2) DEFAULT 1)
=> ok
SHOW COLUMNS FROM floating
=> 'a' | 'double' | 'YES' | '' | '0' | ''
=> 'b' | 'double' | 'YES' | '' | '-0.0015' | ''
=> 'c' | 'float(6,2)' | 'YES' | '' | '1.00' | ''
