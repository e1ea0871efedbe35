-- Generated columns follow each kind of write.
CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) NOT NULL DEFAULT 'none', price DECIMAL(8,2),
  count INT DEFAULT 1, doc JSON,
  total DECIMAL(10,2) GENERATED ALWAYS AS (price * count) STORED,
  tax DECIMAL(10,2) AS (total / 3) PERSISTENT,
  slug VARCHAR(20) AS (LOWER(REPLACE(name, ' ', '-'))) VIRTUAL COMMENT 'for links',
  color VARCHAR(9) AS (JSON_UNQUOTE(JSON_EXTRACT(doc, '$.color'))),
  UNIQUE KEY (slug), KEY (color))
=> ok
INSERT INTO item (name, price, doc) VALUES ('Große Tasse', 2.505, '{"color": "red"}'), ('Pot', NULL, NULL)
=> 2 affected, id 1
INSERT INTO item VALUES (NULL, 'Jug', 1, 3, NULL, DEFAULT, NULL, DEFAULT, DEFAULT)
=> 1 affected, id 3
INSERT INTO item () VALUES ()
=> 1 affected, id 4
SELECT * FROM item ORDER BY id
=> '1' | 'Große Tasse' | '2.51' | '1' | '{"color": "red"}' | '2.51' | '0.84' | 'große-tasse' | 'red'
=> '2' | 'Pot' | NULL | '1' | NULL | NULL | NULL | 'pot' | NULL
=> '3' | 'Jug' | '1.00' | '3' | NULL | '3.00' | '1.00' | 'jug' | NULL
=> '4' | 'none' | NULL | '1' | NULL | NULL | NULL | 'none' | NULL
UPDATE item SET count = count + 1, price = count WHERE id < 3
=> 2 affected
UPDATE item SET doc = '{"color": "Blue"}', total = DEFAULT WHERE id = 3
=> 1 affected
UPDATE item SET price = price
=> 0 affected
UPDATE item a JOIN item b ON b.id = a.id + 1 SET a.count = b.count * 10 WHERE a.id = 2
=> 1 affected
INSERT INTO item (name, count) VALUES ('POT', 7) ON DUPLICATE KEY UPDATE count = VALUES(count)
=> 2 affected, id 2
REPLACE INTO item (id, name, price) VALUES (10, 'NONE', 9)
=> 2 affected, id 10
INSERT INTO item (id, name, price) SELECT id + 20, CONCAT(name, ' 2'), total FROM item WHERE id = 1
=> 1 affected, id 21
SELECT * FROM item ORDER BY id
=> '1' | 'Große Tasse' | '2.00' | '2' | '{"color": "red"}' | '4.00' | '1.33' | 'große-tasse' | 'red'
=> '2' | 'Pot' | '2.00' | '7' | NULL | '14.00' | '4.67' | 'pot' | NULL
=> '3' | 'Jug' | '1.00' | '3' | '{"color": "Blue"}' | '3.00' | '1.00' | 'jug' | 'Blue'
=> '10' | 'NONE' | '9.00' | '1' | NULL | '9.00' | '3.00' | 'none' | NULL
=> '21' | 'Große Tasse 2' | '4.00' | '1' | NULL | '4.00' | '1.33' | 'große-tasse-2' | NULL
SELECT id FROM item WHERE color = 'blue'
=> '3'
INSERT INTO item (name) VALUES ('jug')
=> error 1062
UPDATE item SET name = 'pot' WHERE id = 1
=> error 1062
UPDATE item SET doc = '{"color": "much too long"}' WHERE id = 2
=> error 1406
INSERT INTO item (name, total) VALUES ('x', 1)
=> error 1906
=! error 3105
UPDATE item SET total = 1
=> error 1906
=! error 3105
SELECT column_name, extra FROM information_schema.columns
  WHERE table_schema = DATABASE() AND table_name = 'item' AND generation_expression <> '' ORDER BY ordinal_position
=> 'total' | 'STORED GENERATED'
=> 'tax' | 'STORED GENERATED'
=> 'slug' | 'VIRTUAL GENERATED'
=> 'color' | 'VIRTUAL GENERATED'

-- MariaDB's dumps have their values, and turn strict mode off.
[dump] SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'
=> ok
[dump] INSERT INTO item VALUES (30, 'Cup', 1, 2, NULL, 99, 99, 'wrong', 'wrong')
=> 1 affected, id 30
SELECT * FROM item WHERE id = 30
=> '30' | 'Cup' | '1.00' | '2' | NULL | '2.00' | '0.67' | 'cup' | NULL

-- ALTER TABLE
ALTER TABLE item ADD year INT AS (CHAR_LENGTH(slug) + 2000) STORED, ADD KEY (year)
=> ok
ALTER TABLE item RENAME COLUMN count TO n
=> ok
ALTER TABLE item ALTER n SET DEFAULT 5
=> ok
INSERT INTO item (id, name, price) VALUES (31, 'Lid', 2)
=> 1 affected, id 31
ALTER TABLE item MODIFY price DECIMAL(8,0)
=> ok
ALTER TABLE item MODIFY tax DECIMAL(10,2) AS (total / 4) STORED
=> ok
SELECT id, total, tax, year FROM item ORDER BY id
=> '1' | '4.00' | '1.00' | '2011'
=> '2' | '14.00' | '3.50' | '2003'
=> '3' | '3.00' | '0.75' | '2003'
=> '10' | '9.00' | '2.25' | '2004'
=> '21' | '4.00' | '1.00' | '2013'
=> '30' | '2.00' | '0.50' | '2003'
=> '31' | '10.00' | '2.50' | '2003'
ALTER TABLE item DROP price
=> error 1054
=! error 3108
ALTER TABLE item MODIFY n INT AS (1) VIRTUAL
=> error 1907
=! error 3106
ALTER TABLE item MODIFY total DECIMAL(10,2)
=> ok
ALTER TABLE item DROP price, DROP color, DROP doc
=> ok
UPDATE item SET total = 8 WHERE id = 31
=> 1 affected
CREATE TABLE similar LIKE item
=> ok
INSERT INTO similar (name, total) VALUES ('A B', 4)
=> 1 affected, id 1
CREATE TABLE plain AS SELECT id, slug FROM item
=> ok
UPDATE plain SET slug = 'own'
=> 7 affected
SELECT * FROM item WHERE id = 31 UNION ALL SELECT * FROM similar
=> '31' | 'Lid' | '5' | '8.00' | '2.00' | 'lid' | '2003'
=> '1' | 'A B' | '5' | '4.00' | '1.00' | 'a-b' | '2003'

-- An input that ON UPDATE changes, a word that is a column and a type, and a key on a value that may be NULL.
CREATE TABLE log (n INT, at DATETIME DEFAULT '2001-01-01' ON UPDATE CURRENT_TIMESTAMP, gone DATETIME,
  date DATE AS (CAST(at AS DATE)) STORED, live INT AS (IF(gone IS NULL, n, NULL)) STORED UNIQUE)
=> ok
INSERT INTO log (n) VALUES (1)
=> 1 affected
INSERT INTO log (n) VALUES (1)
=> error 1062
UPDATE log SET gone = '2002-02-02'
=> 1 affected
INSERT IGNORE INTO log (n) VALUES (1), (1)
=> 1 affected
SELECT n, live, date = DATE(at), date > '2001-01-01' FROM log ORDER BY live
=> '1' | NULL | '1' | '1'
=> '1' | '1' | '1' | '0'

-- A unique key that moves with its input.
CREATE TABLE place (id INT PRIMARY KEY, n INT, twice INT AS (n * 2) STORED UNIQUE)
=> ok
INSERT INTO place (id, n) VALUES (1, 1), (2, 2)
=> 2 affected
UPDATE place SET n = n + 1 ORDER BY n DESC
=> 2 affected
SELECT twice FROM place ORDER BY id
=> '4'
=> '6'

-- A random input is drawn once.
CREATE TABLE drawn (u CHAR(36), same CHAR(36) AS (u) STORED)
=> ok
INSERT INTO drawn (u) VALUES (UUID()), (UUID())
=> 2 affected
INSERT INTO drawn (u) SELECT UUID() FROM item
=> 7 affected
SELECT COUNT(DISTINCT u), SUM(u = same) FROM drawn
=> '9' | '9'
UPDATE drawn SET u = UUID()
=> 9 affected
SELECT COUNT(DISTINCT u), SUM(u = same) FROM drawn
=> '9' | '9'

-- What is no function of the row
CREATE TABLE bad (a INT, b DOUBLE AS (RAND()) STORED)
=> error 1901
=! error 3102
CREATE TABLE bad (a INT, b DATETIME AS (NOW()) STORED)
=> error 1901
=! error 3102
CREATE TABLE bad (a INT, b INT AS ((SELECT 1)) STORED)
=> error 1901
=! error 3102
CREATE TABLE bad (a INT, b INT AS (SUM(a)) STORED)
=> error 1901
=! error 1111
CREATE TABLE bad (a INT AUTO_INCREMENT PRIMARY KEY, b INT AS (a) STORED)
=> error 1901
=! error 3109
CREATE TABLE bad (a INT, b INT AS (b) STORED)
=> error 4029
=! error 3107
CREATE TABLE bad (a INT, b INT AS (c) STORED)
=> error 1054
CREATE TABLE bad (a INT, b INT AS (a) STORED, FOREIGN KEY (a) REFERENCES item (id) ON DELETE SET NULL)
=> error 1901
=! error 1235
CREATE TABLE copied (a VARCHAR(9), b VARCHAR(9) DEFAULT (a))
=> ok
