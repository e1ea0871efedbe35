-- The catalogue has only the rows of the tables that a query names, where that changes no result.
CREATE TABLE one (a INT AUTO_INCREMENT PRIMARY KEY)
=> ok
CREATE TABLE Two (b INT, CONSTRAINT up FOREIGN KEY (b) REFERENCES one (a))
=> ok
CREATE VIEW seen AS SELECT a AS c FROM one
=> ok
INSERT INTO one VALUES (1), (2), (3)
=> 3 affected, id 3
SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'one'
=> 'a'
SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'Two'
=> 'b'
SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name IN ('seen', 'one', 'none', 'one') ORDER BY 1
=> 'a'
=> 'c'
SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND (table_name = 'one' OR column_name = 'b') ORDER BY 1
=> 'a'
=> 'b'
SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name NOT IN ('one') ORDER BY 1
=> 'b'
=> 'c'
SELECT y.column_name FROM information_schema.columns x JOIN information_schema.columns y USING (table_schema)
  WHERE table_schema = DATABASE() AND 'one' = x.table_name ORDER BY 1
=> 'a'
=> 'b'
=> 'c'
SELECT c.column_name, s.index_name FROM information_schema.columns c LEFT JOIN information_schema.statistics s
  ON s.table_name = c.table_name AND c.table_name = 'one' WHERE c.table_schema = DATABASE() ORDER BY 1
=> 'a' | 'PRIMARY'
=> 'b' | NULL
=> 'c' | NULL
SELECT c.column_name, s.index_name FROM information_schema.statistics s RIGHT JOIN information_schema.columns c
  ON s.table_name = c.table_name AND c.table_name = 'one' WHERE c.table_schema = DATABASE() ORDER BY 1
=> 'a' | 'PRIMARY'
=> 'b' | NULL
=> 'c' | NULL
SELECT c.column_name FROM information_schema.key_column_usage k JOIN information_schema.columns c
  ON c.table_name = k.referenced_table_name WHERE k.table_name = 'Two'
=> 'a'
SELECT s.index_name FROM information_schema.columns c, information_schema.statistics s
  WHERE c.table_name = s.table_name AND s.table_name = 'Two'
=> 'up'
SHOW TABLES LIKE 'T_o'
=> 'Two'
SHOW TABLES LIKE '%n'
=> 'seen'

-- Sizes are measured wherever they are read.
SELECT table_rows, auto_increment FROM information_schema.tables WHERE table_name = 'one'
=> '3' | '4'
SELECT table_rows FROM information_schema.tables WHERE table_name = 'none'
=> no rows
SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() ORDER BY table_rows DESC
=> 'one'
=> 'Two'
=> 'seen'
SELECT SUM(table_rows) FROM (SELECT * FROM information_schema.tables) t WHERE table_schema = DATABASE()
=> '3'
SELECT (SELECT t.table_rows) FROM information_schema.tables t WHERE table_name = 'one'
=> '3'
CREATE VIEW sizes AS SELECT table_rows AS n FROM information_schema.tables WHERE table_name = 'one'
=> ok
INSERT INTO Two SELECT n FROM sizes
=> 1 affected
CREATE TEMPORARY TABLE kept SELECT n FROM sizes
=> ok
SELECT * FROM Two, kept
=> '3' | '3'
SET @n = (SELECT n FROM sizes)
=> ok
SELECT @n
=> '3'
