-- A new default is for new rows, also where the old ones are older than their column.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(9) DEFAULT 'a', u INT, UNIQUE KEY one (u), KEY two (s))
=> ok
INSERT INTO t (id, u) VALUES (1, 1)
=> 1 affected
ALTER TABLE t ADD n INT NOT NULL DEFAULT 5, ADD at DATETIME DEFAULT '2020-01-01'
=> ok
ALTER TABLE t ALTER n SET DEFAULT -6, ALTER s SET DEFAULT 'it''s', ALTER at DROP DEFAULT
=> ok
INSERT INTO t (id) VALUES (2)
=> 1 affected
ALTER TABLE t CHANGE n m BIGINT NOT NULL DEFAULT 7
=> ok
INSERT INTO t (id) SELECT 3 UNION SELECT 4
=> 2 affected
ALTER TABLE t ALTER m DROP DEFAULT
=> ok
INSERT INTO t (id) VALUES (5)
=> error 1364
INSERT IGNORE INTO t (id) VALUES (5)
=> 1 affected
SELECT * FROM t ORDER BY id
=> '1' | 'a' | '1' | '5' | '2020-01-01 00:00:00'
=> '2' | 'it's' | NULL | '-6' | NULL
=> '3' | 'it's' | NULL | '7' | NULL
=> '4' | 'it's' | NULL | '7' | NULL
=> '5' | 'it's' | NULL | '0' | NULL
ALTER TABLE t DROP at
=> ok
ALTER TABLE t FORCE
=> ok
INSERT INTO t (id, m) VALUES (6, 1)
=> 1 affected
SELECT * FROM t ORDER BY id
=> '1' | 'a' | '1' | '5'
=> '2' | 'it's' | NULL | '-6'
=> '3' | 'it's' | NULL | '7'
=> '4' | 'it's' | NULL | '7'
=> '5' | 'it's' | NULL | '0'
=> '6' | 'it's' | NULL | '1'

-- Renamed keys and tables keep their indexes, and a new table may take the names.
ALTER TABLE t RENAME INDEX one TO three
=> ok
ALTER TABLE t RENAME INDEX two TO one
=> ok
RENAME TABLE t TO old
=> ok
CREATE TABLE t (id INT PRIMARY KEY, u INT, UNIQUE KEY one (u), UNIQUE KEY two (id, u))
=> ok
INSERT INTO t VALUES (1, 1)
=> 1 affected
ALTER TABLE old DROP KEY one
=> ok
INSERT INTO old (id, u, m) VALUES (7, 1, 1)
=> error 1062
INSERT INTO t VALUES (2, 1)
=> error 1062
RENAME TABLE t TO x, old TO t, x TO old
=> ok
ALTER TABLE t DROP KEY three, ADD KEY two (m)
=> ok
INSERT INTO t (id, u, m) VALUES (7, 1, 1)
=> 1 affected
INSERT INTO old VALUES (2, 1)
=> error 1062
SELECT table_name, index_name, column_name, non_unique FROM information_schema.statistics
  WHERE table_schema = DATABASE() AND index_name <> 'PRIMARY' ORDER BY table_name, index_name, seq_in_index
=> 'old' | 'one' | 'u' | '0'
=> 'old' | 'two' | 'id' | '0'
=> 'old' | 'two' | 'u' | '0'
=> 't' | 'two' | 'm' | '1'

-- The clauses of one statement apply at once.
CREATE TABLE s (id INT PRIMARY KEY, a INT DEFAULT 1, b VARCHAR(9) DEFAULT 'b', c INT, UNIQUE KEY k (c))
=> ok
INSERT INTO s VALUES (1, 10, 'x', 5)
=> 1 affected
ALTER TABLE s RENAME COLUMN a TO b, RENAME COLUMN b TO a
=> ok
INSERT INTO s (id) VALUES (2)
=> 1 affected
SELECT id, a, b FROM s ORDER BY id
=> '1' | 'x' | '10'
=> '2' | 'b' | '1'
ALTER TABLE s ADD KEY k (d), ADD b INT DEFAULT 3, CHANGE b d DOUBLE, DROP KEY k
=> ok
SELECT id, b, d FROM s ORDER BY id
=> '1' | '3' | '10'
=> '2' | '3' | '1'
ALTER TABLE s CHANGE d c INT, DROP c, ADD UNIQUE u (c)
=> ok
SELECT * FROM s ORDER BY id
=> '1' | '10' | 'x' | '3'
=> '2' | '1' | 'b' | '3'
ALTER TABLE s ADD c INT, DROP c
=> ok
UPDATE s SET c = 1
=> error 1062
CREATE TABLE one (a INT)
=> ok
INSERT INTO one VALUES (1), (2)
=> 2 affected
ALTER TABLE one DROP a
=> error 1090
ALTER TABLE one DROP a, ADD b INT DEFAULT 4
=> ok
SELECT * FROM one
=> '4'
=> '4'
