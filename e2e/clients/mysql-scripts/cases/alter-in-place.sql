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
