-- Views, CREATE TABLE … SELECT, and the database's collation.
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(5) NOT NULL DEFAULT 'x', p DECIMAL(6,2), k ENUM('low', 'high'), d DATE, b VARCHAR(5) COLLATE utf8mb4_bin)
=> ok
INSERT INTO t VALUES (1, 'a', 1.5, 'high', '2024-01-31', 'q'), (2, 'B', 2, 'low', NULL, 'Q')
=> 2 affected, id 2
CREATE VIEW v AS SELECT * FROM t WHERE s <> 'it''s \\ -- no'
=> ok
CREATE OR REPLACE ALGORITHM = MERGE DEFINER = CURRENT_USER SQL SECURITY INVOKER VIEW w (name, twice) AS SELECT UPPER(s), p * 2 FROM v
=> ok
CREATE VIEW sums AS SELECT COUNT(*), SUM( p ) AS total FROM t
=> ok
SELECT * FROM w ORDER BY name
=> 'A' | '3.00'
=> 'B' | '4.00'
SELECT `COUNT(*)`, sums.total FROM sums
=> '2' | '3.50'
SELECT id FROM v ORDER BY k
=> '2'
=> '1'
SELECT id FROM v WHERE s = 'b' AND b = 'Q'
=> '2'
SELECT id FROM v WHERE b = 'q' AND d > '2024-1-5' AND k = 2
=> '1'
SELECT t.id, (SELECT twice FROM w WHERE name = t.s) FROM t JOIN v x USING (id) ORDER BY 1
=> '1' | '3.00'
=> '2' | '4.00'
ALTER TABLE t ADD n INT FIRST
=> ok
SELECT * FROM v ORDER BY id
=> '1' | 'a' | '1.50' | 'high' | '2024-01-31' | 'q'
=> '2' | 'B' | '2.00' | 'low' | NULL | 'Q'
UPDATE t SET n = (SELECT total FROM sums) WHERE id IN (SELECT id FROM v WHERE p < 2)
=> 1 affected
SHOW FULL TABLES
=> 'sums' | 'VIEW'
=> 't' | 'BASE TABLE'
=> 'v' | 'VIEW'
=> 'w' | 'VIEW'
SELECT table_name FROM information_schema.views WHERE table_schema = DATABASE() ORDER BY 1
=> 'sums'
=> 'v'
=> 'w'
SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 'v' ORDER BY ordinal_position
=> 'id' | 'int'
=> 's' | 'varchar'
=> 'p' | 'decimal'
=> 'k' | 'enum'
=> 'd' | 'date'
=> 'b' | 'varchar'
[dump] SET tidegate_transactions = 'concurrent'
=> error 1193
=! ok
[dump] LOCK TABLES v READ, t READ
=> ok
[dump] UNLOCK TABLES
=> ok
CREATE TEMPORARY TABLE t (id INT)
=> ok
SELECT COUNT(*) FROM v
=> '2'
DROP TEMPORARY TABLE t
=> ok
CREATE VIEW v AS SELECT 1
=> error 1050
CREATE VIEW IF NOT EXISTS v AS SELECT 1
=> ok
CREATE TABLE v (id INT)
=> error 1050
CREATE OR REPLACE VIEW t AS SELECT 1
=> error 1347
RENAME TABLE t TO v
=> error 1050
CREATE VIEW x (a, b) AS SELECT 1
=> error 1353
CREATE VIEW x AS SELECT 1 AS a, 2 AS a
=> error 1060
CREATE VIEW x AS SELECT * FROM missing
=> error 1146
DELETE FROM v WHERE id = 9
=> 0 affected
=! error 1235
ALTER VIEW sums AS SELECT MAX(n) AS most FROM t
=> ok
SELECT * FROM sums
=> '4'
ALTER TABLE t DROP COLUMN n
=> ok
SELECT * FROM sums
=> error 1356
DROP VIEW sums, w
=> ok
DROP VIEW IF EXISTS w
=> ok
SELECT * FROM w
=> error 1146
CREATE VIEW w AS SELECT id FROM v
=> ok
CREATE OR REPLACE VIEW v AS SELECT id FROM w
=> error 1146
=! ok
SELECT * FROM v
=> '1' | 'a' | '1.50' | 'high' | '2024-01-31' | 'q'
=> '2' | 'B' | '2.00' | 'low' | NULL | 'Q'
=! error 3170
DROP VIEW v, w
=> ok

CREATE TABLE copy AS SELECT * FROM t
=> ok
INSERT INTO copy (k) VALUES ('low')
=> 1 affected
INSERT INTO copy (s) VALUES ('too long')
=> error 1406
INSERT INTO copy (s) VALUES (NULL)
=> error 1048
SELECT * FROM copy ORDER BY id
=> '0' | 'x' | NULL | 'low' | NULL | NULL
=> '1' | 'a' | '1.50' | 'high' | '2024-01-31' | 'q'
=> '2' | 'B' | '2.00' | 'low' | NULL | 'Q'
SELECT id FROM copy WHERE b = 'q'
=> '1'
CREATE TABLE made (no INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(9), UNIQUE (half)) SELECT p / 2 AS half, s, CONCAT(s, '!'), d + INTERVAL 1 DAY AS next FROM t ORDER BY id
=> ok
SELECT * FROM made ORDER BY no
=> '1' | '0.750000' | 'a' | 'a!' | '2024-02-01'
=> '2' | '1.000000' | 'B' | 'B!' | NULL
SELECT `CONCAT(s, '!')` FROM made WHERE next > '2024-1-31'
=> 'a!'
CREATE TABLE outer_side (SELECT t.id, o.s FROM t LEFT JOIN t o ON o.id = t.id + 1)
=> ok
SELECT * FROM outer_side ORDER BY id
=> '1' | 'B'
=> '2' | NULL
CREATE TABLE failed (UNIQUE (one)) SELECT 1 AS one FROM t
=> error 1062
SELECT * FROM failed
=> error 1146
CREATE TABLE twice SELECT id, id FROM t
=> error 1060
CREATE TABLE IF NOT EXISTS copy SELECT * FROM t
=> ok
SELECT COUNT(*) FROM copy
=> '3'

-- These change no row.
ALTER TABLE t MODIFY k ENUM('low', 'high', 'top'), ALTER s SET DEFAULT 'x'
=> ok
INSERT INTO t (k) VALUES ('top')
=> 1 affected, id 3
SELECT id, s, k + 0 FROM t ORDER BY k
=> '2' | 'B' | '1'
=> '1' | 'a' | '2'
=> '3' | 'x' | '3'

ALTER DATABASE COLLATE utf8mb4_bin
=> ok
CREATE TABLE u (s VARCHAR(9) UNIQUE)
=> ok
INSERT INTO u VALUES ('b'), ('B')
=> 2 affected
SELECT @@collation_database, default_collation_name FROM information_schema.schemata WHERE schema_name = DATABASE()
=> 'utf8mb4_bin' | 'utf8mb4_bin'
CREATE TABLE own (s VARCHAR(9) UNIQUE) CHARSET utf8mb4
=> ok
INSERT INTO own VALUES ('b'), ('B')
=> error 1062
ALTER DATABASE CHARACTER SET utf8mb4
=> ok
CREATE TABLE again (s VARCHAR(9) UNIQUE)
=> ok
INSERT INTO again VALUES ('b'), ('B')
=> error 1062

-- A view does not see columns that are added later.
CREATE TABLE a (id INT, n INT)
=> ok
CREATE TABLE b (k INT)
=> ok
INSERT INTO a VALUES (1, 5), (2, 4)
=> 2 affected
INSERT INTO b VALUES (1)
=> 1 affected
CREATE VIEW starred AS SELECT *, n + 1 AS m FROM a ORDER BY 2 LIMIT 1
=> ok
CREATE VIEW correlated AS SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE k = id)
=> ok
ALTER TABLE a ADD m INT DEFAULT 77 FIRST
=> ok
ALTER TABLE b ADD id INT
=> ok
SELECT * FROM starred
=> '2' | '4' | '5'
SELECT * FROM correlated
=> '1'

CREATE TABLE numbered (no INT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 40 SELECT n FROM a
=> ok
SELECT LAST_INSERT_ID()
=> '40'
CREATE TABLE zero SELECT 1 / 0 AS q
=> error 1365
CREATE TABLE fractions SELECT SEC_TO_TIME(1.5) AS t
=> ok
SELECT MICROSECOND(t) FROM fractions
=> '500000'

-- A subquery of the updated table reads the rows as they were.
CREATE TABLE running (id INT PRIMARY KEY, n INT, s VARCHAR(9))
=> ok
INSERT INTO running VALUES (1, 4, 'a'), (2, 4, 'b'), (3, 4, 'c')
=> 3 affected
CREATE VIEW seen AS SELECT id, n FROM running
=> ok
UPDATE running SET n = (SELECT SUM(n) FROM seen WHERE seen.id <= running.id)
=> 2 affected
UPDATE running r SET n = n + (SELECT SUM(x.n) FROM running x WHERE x.id < r.id), s = CONCAT(s, '!') WHERE id > 1
=> 2 affected
SELECT * FROM running ORDER BY id
=> '1' | '4' | 'a'
=> '2' | '12' | 'b!'
=> '3' | '24' | 'c!'

-- The catalogue follows the tables and views that a view reads.
CREATE VIEW inner_one AS SELECT 1 AS s
=> ok
CREATE VIEW outer_one AS SELECT s FROM inner_one
=> ok
CREATE OR REPLACE VIEW inner_one AS SELECT CAST(s AS DATE) AS s FROM running
=> ok
CREATE VIEW direct AS SELECT s FROM running
=> ok
ALTER TABLE running MODIFY s VARCHAR(20)
=> ok
SELECT column_type FROM information_schema.columns WHERE table_schema = 'tidegate' AND table_name IN ('direct', 'outer_one')
  ORDER BY 1
=> 'date'
=> 'varchar(20)'
SHOW COLUMNS FROM direct
=> 's' | 'varchar(20)' | 'YES' | '' | NULL | ''
SHOW COLUMNS FROM outer_one
=> 's' | 'date' | 'YES' | '' | NULL | ''
