-- LAST_INSERT_ID(x).
CREATE TABLE c (k VARCHAR(9) PRIMARY KEY, n INT NOT NULL)
=> ok
INSERT INTO c VALUES ('a', 10), ('b', 20)
=> 2 affected
UPDATE c SET n = LAST_INSERT_ID(n + 1) WHERE k = 'a'
=> 1 affected, id 11
SELECT LAST_INSERT_ID()
=> '11'
UPDATE c SET n = LAST_INSERT_ID(n) + 5 WHERE k = 'b'
=> 1 affected, id 20
UPDATE c SET n = LAST_INSERT_ID(n) WHERE k = 'a'
=> 0 affected, id 11
UPDATE c SET n = LAST_INSERT_ID(n + 1) WHERE k = 'none'
=> 0 affected
SELECT LAST_INSERT_ID()
=> '11'
UPDATE c SET n = LAST_INSERT_ID(n + 1) ORDER BY n DESC LIMIT 1
=> 1 affected, id 26
INSERT INTO c VALUES ('c', LAST_INSERT_ID(1)) ON DUPLICATE KEY UPDATE n = LAST_INSERT_ID(n + 1)
=> 1 affected, id 1
INSERT INTO c VALUES ('c', LAST_INSERT_ID(1)) ON DUPLICATE KEY UPDATE n = LAST_INSERT_ID(n + 1)
=> 2 affected, id 2
SELECT LAST_INSERT_ID()
=> '2'
SELECT * FROM c ORDER BY k
=> 'a' | '11'
=> 'b' | '26'
=> 'c' | '2'
SELECT LAST_INSERT_ID(7), 1
=> '7' | '1'
SELECT LAST_INSERT_ID()
=> '7'
DO LAST_INSERT_ID('12')
=> ok
SELECT LAST_INSERT_ID()
=> '12'
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(9) UNIQUE, hits INT DEFAULT 0, at TIMESTAMP DEFAULT '2020-01-01' ON UPDATE CURRENT_TIMESTAMP)
=> ok
INSERT INTO t (s) VALUES ('a'), ('b')
=> 2 affected, id 1
INSERT INTO t (s) VALUES ('c') ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)
=> 1 affected, id 3
INSERT INTO t (s) VALUES ('B') ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)
=> 0 affected, id 2
SELECT LAST_INSERT_ID()
=> '2'
INSERT INTO t (s) VALUES ('c') ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id), hits = 0
=> 0 affected, id 3
INSERT INTO t (s) VALUES ('a') ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id), hits = hits + 1
=> 2 affected, id 1
SELECT id, hits, at > '2021-01-01' FROM t ORDER BY id
=> '1' | '1' | '1'
=> '2' | '0' | '0'
=> '3' | '0' | '0'
[found] connect found_rows
=> ok
[found] INSERT INTO t (s) VALUES ('b') ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)
=> 1 affected, id 2
[found] SELECT LAST_INSERT_ID()
=> '2'
SELECT LAST_INSERT_ID(n) FROM c WHERE k = 'a'
=> '11'
=! error 1235
UPDATE c SET n = IF(n < 0, LAST_INSERT_ID(n), n)
=> 0 affected
=! error 1235
-- In concurrent transactions the steps before a write are locking reads.
SET tidegate_transactions = 'concurrent'
=> error 1193
=! ok
UPDATE c SET n = LAST_INSERT_ID(n + 1) WHERE k = 'a'
=> 1 affected, id 12
CREATE TABLE u (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(9) UNIQUE)
=> ok
INSERT IGNORE INTO u (s) SELECT k FROM c ORDER BY k
=> 3 affected, id 1
