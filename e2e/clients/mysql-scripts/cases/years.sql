-- YEAR gives one or two digits their century, where they are stored and where they are compared.
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, y YEAR, d YEAR DEFAULT 24, KEY (y))
=> ok
INSERT INTO t (y) VALUES (0), ('0'), ('00'), ('0000'), (1), (69), (70), (99), ('24'), (1901), (2155), (24.5), (0.4),
  (69.5e0), (20 + 4), ('2024'), (NULL)
=> 17 affected, id 1
SELECT y, y + 0, CONCAT(y), d FROM t ORDER BY id
=> '0000' | '0' | '0000' | '2024'
=> '2000' | '2000' | '2000' | '2024'
=> '2000' | '2000' | '2000' | '2024'
=> '0000' | '0' | '0000' | '2024'
=> '2001' | '2001' | '2001' | '2024'
=> '2069' | '2069' | '2069' | '2024'
=> '1970' | '1970' | '1970' | '2024'
=> '1999' | '1999' | '1999' | '2024'
=> '2024' | '2024' | '2024' | '2024'
=> '1901' | '1901' | '1901' | '2024'
=> '2155' | '2155' | '2155' | '2024'
=> '2025' | '2025' | '2025' | '2024'
=> '0000' | '0' | '0000' | '2024'
=> '2069' | '2069' | '2069' | '2024'
=> '2024' | '2024' | '2024' | '2024'
=> '2024' | '2024' | '2024' | '2024'
=> NULL | NULL | NULL | '2024'
INSERT INTO t (y) VALUES (100)
=> error 1264
INSERT INTO t (y) VALUES (1900)
=> error 1264
INSERT INTO t (y) VALUES (2156)
=> error 1264
INSERT INTO t (y) VALUES (-1)
=> error 1264
SELECT SUM(y = 24), SUM(y = '24'), SUM(y = 2024), SUM(y = 0), SUM(y = '0'), SUM(y = '0000'), SUM(y = 20 + 4) FROM t
=> '3' | '3' | '3' | '3' | '2' | '3' | '3'
SELECT SUM(y > 69), SUM(y > 100), SUM(y < 1000), SUM(y IN (24, 70)), SUM(y BETWEEN 20 AND 30), SUM(24 = y) FROM t
=> '1' | '13' | '3' | '4' | '4' | '3'
SELECT SUM(y = id), SUM(y + 0 = 24) FROM t
=> '0' | '0'
SELECT COUNT(*) FROM (SELECT y FROM t) x WHERE y = 24
=> '3'
SELECT COUNT(*) FROM t WHERE y = DATE '2024-06-01'
=> '3'
=! error 1235
UPDATE t SET y = id WHERE id = 11
=> 1 affected
SET sql_mode = ''
=> ok
INSERT INTO t (y) VALUES (100), (2156), ('x'), ('24x')
=> 4 affected, id 18
SELECT y FROM t WHERE id = 11 OR id > 17 ORDER BY id
=> '2011'
=> '0000'
=> '0000'
=> '0000'
=> '2024'
CREATE TABLE n (y INT, s YEAR(2), z INT(5) ZEROFILL)
=> ok
INSERT INTO n VALUES (24, 24, 7), (85, 2005, NULL)
=> 2 affected
ALTER TABLE n MODIFY y YEAR
=> ok
SELECT y, s, CONCAT(z) FROM n ORDER BY y
=> '1985' | '05' | NULL
=> '2024' | '24' | '00007'
-- A YEAR(2) keeps its century only for another YEAR.
CREATE TABLE brief (s YEAR(2), y YEAR, n INT, v VARCHAR(9), x TEXT)
=> ok
INSERT INTO brief (s) VALUES (1950), (2005)
=> 2 affected
UPDATE brief SET y = s, n = s, v = s, x = CONCAT(s)
=> 2 affected
SELECT y, n, v, x, s + 1, ABS(s), HEX(s), CAST(s AS SIGNED), JSON_ARRAY(s + 0), s = y, s = n, s = 5 FROM brief ORDER BY y
=> '1950' | '50' | '50' | '50' | '51' | '50' | '32' | '50' | '[50]' | '1' | '1' | '0'
=> '2005' | '5' | '5' | '05' | '6' | '5' | '5' | '5' | '[5]' | '1' | '1' | '1'
SELECT SUM(s) FROM brief
=> '55'
ALTER TABLE brief MODIFY s INT
=> ok
SELECT s FROM brief ORDER BY y
=> '50'
=> '5'
CREATE TABLE tiny (n TINYINT UNSIGNED)
=> ok
INSERT INTO tiny VALUES (24)
=> 1 affected
ALTER TABLE tiny MODIFY n YEAR
=> ok
SELECT n FROM tiny
=> '2024'
-- The zero of a YEAR(2) is 2000.
CREATE TABLE turn (id INT PRIMARY KEY, s YEAR(2) DEFAULT 0, y YEAR, KEY (s))
=> ok
INSERT INTO turn VALUES (1, 0, 2000), (2, 70, 1970), (3, 2000, 2000), (4, 60, 2060), (5, NULL, NULL), (6, DEFAULT, 1999)
=> 6 affected
SELECT MIN(s), MAX(s), COUNT(DISTINCT s) FROM turn
=> '70' | '60' | '3'
SELECT id, s, s = y, s > y, s <=> y, s = 0, s = 2000, s IS NULL FROM turn ORDER BY s, id
=> '5' | NULL | NULL | NULL | '1' | NULL | NULL | '1'
=> '2' | '70' | '1' | '0' | '1' | '0' | '0' | '0'
=> '1' | '00' | '1' | '0' | '1' | '1' | '1' | '0'
=> '3' | '00' | '1' | '0' | '1' | '1' | '1' | '0'
=> '6' | '00' | '0' | '1' | '0' | '1' | '1' | '0'
=> '4' | '60' | '1' | '0' | '1' | '0' | '0' | '0'
SELECT s, COUNT(*) FROM turn GROUP BY s ORDER BY s
=> NULL | '1'
=> '70' | '1'
=> '00' | '3'
=> '60' | '1'
SELECT COUNT(*) FROM turn a JOIN turn b USING (s)
=> '11'
SELECT id FROM turn WHERE s IN (SELECT s FROM turn WHERE id = 3) ORDER BY id
=> '1'
=> '3'
=> '6'
SELECT COALESCE(s) + 0, CAST(COALESCE(s) AS DATE), IF(id > 2, s, NULL) = y FROM turn ORDER BY id
=> '0' | '2000-00-00' | NULL
=> '70' | '1970-00-00' | NULL
=> '0' | '2000-00-00' | '1'
=> '60' | '2060-00-00' | '1'
=> NULL | NULL | NULL
=> '0' | '2000-00-00' | '0'
UPDATE turn SET s = s
=> 0 affected
UPDATE turn SET y = s
=> 1 affected
SELECT y FROM turn ORDER BY id
=> '2000'
=> '1970'
=> '2000'
=> '2060'
=> NULL
=> '2000'
SELECT id FROM turn WHERE s ORDER BY id
=> '2'
=> '4'
SELECT id FROM turn WHERE (s, id) IN (SELECT s, id FROM turn) ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
=> '6'
SELECT s FROM turn UNION SELECT 1 ORDER BY 1
=> NULL
=> '0'
=> '1'
=> '60'
=> '70'
SELECT s INTO @year FROM turn WHERE id = 2
=> ok
SELECT @year
=> '70'
CREATE TABLE keyed (s YEAR(2) PRIMARY KEY)
=> ok
INSERT INTO keyed VALUES (0)
=> 1 affected
INSERT INTO keyed SELECT s FROM turn WHERE id = 1
=> error 1062
INSERT INTO keyed SELECT MAX(s) FROM turn WHERE id < 3
=> error 1062
ALTER TABLE keyed MODIFY s YEAR
=> ok
SELECT s FROM keyed
=> '2000'
SELECT MAX(IF(id, s, NULL)) FROM turn
=> '60'
SELECT s FROM turn UNION SELECT y FROM turn ORDER BY 1
=> NULL
=> '1970'
=> '2000'
=> '2060'
-- A key and a UNION take 0 for 2000. The invalid year is another.
CREATE TABLE once (s YEAR(2) DEFAULT 0 PRIMARY KEY, n INT)
=> ok
INSERT INTO once VALUES (2000, 0), (70, 1)
=> 2 affected
INSERT INTO once VALUES (0, 2)
=> error 1062
INSERT INTO once (n) VALUES (2)
=> error 1062
INSERT INTO once SELECT n, 2 FROM once WHERE n = 0
=> error 1062
REPLACE INTO once VALUES (0, 3)
=> 2 affected
INSERT INTO once VALUES ('0000', 4)
=> 1 affected
SELECT s FROM turn UNION SELECT s FROM turn ORDER BY 1
=> NULL
=> '70'
=> '00'
=> '60'
SELECT n, id FROM once JOIN turn USING (s) ORDER BY id
=> '3' | '1'
=> '1' | '2'
=> '3' | '3'
=> '3' | '6'
SELECT n, s = ALL (SELECT 1970), s = IF(RAND() < 2, s, NULL) FROM once ORDER BY s
=> '4' | '0' | '0'
=> '1' | '1' | '1'
=> '3' | '0' | '1'
ALTER TABLE once MODIFY s YEAR
=> ok
SELECT s, n FROM once ORDER BY s
=> '0000' | '4'
=> '1970' | '1'
=> '2000' | '3'
