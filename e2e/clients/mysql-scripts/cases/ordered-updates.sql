-- UPDATE … ORDER BY changes a unique key row by row.
CREATE TABLE t(id INT AUTO_INCREMENT PRIMARY KEY, place INT UNIQUE, s VARCHAR(9) UNIQUE, note TEXT, FULLTEXT(note))
=> ok
INSERT INTO t VALUES (1, 1, 'a', 'harbour'), (2, 2, 'b', 'lighthouse'), (3, 3, 'c', 'quay')
=> 3 affected, id 3
UPDATE t SET place = place + 1 ORDER BY place DESC
=> 3 affected
UPDATE t SET place = place + 1 ORDER BY place
=> error 1062
UPDATE t AS x SET x.place = x.place - 1, note = CONCAT(note, ' wall') WHERE place > 0 ORDER BY x.place LIMIT 2
=> 2 affected
UPDATE t SET id = id + 1 WHERE id > 1 ORDER BY id DESC
=> 2 affected
UPDATE t SET place = place + 0 ORDER BY place
=> 0 affected
UPDATE t SET note = 'pier' WHERE id = 4 ORDER BY s = 'c', id + 5
=> 1 affected
UPDATE t SET note = 'x' ORDER BY missing
=> error 1054
SELECT * FROM t ORDER BY id
=> '1' | '1' | 'a' | 'harbour wall'
=> '3' | '2' | 'b' | 'lighthouse wall'
=> '4' | '4' | 'c' | 'pier'
SELECT id FROM t WHERE MATCH(note) AGAINST('wall') ORDER BY id
=> '1'
=> '3'
SELECT LAST_INSERT_ID()
=> '0'
[found] connect found_rows
=> ok
[found] UPDATE t SET place = place + 0 ORDER BY place
=> 3 affected
BEGIN
=> ok
UPDATE t SET place = place + 1 ORDER BY place DESC
=> 3 affected
SELECT place FROM t ORDER BY id
=> '2'
=> '3'
=> '5'
ROLLBACK
=> ok
CREATE TABLE child(id INT, FOREIGN KEY (id) REFERENCES t(id) ON UPDATE CASCADE)
=> ok
INSERT INTO child VALUES (3), (4)
=> 2 affected
UPDATE t SET id = id + 1 ORDER BY id DESC
=> 3 affected
SELECT id FROM child ORDER BY id
=> '4'
=> '5'
CREATE TABLE pair(list INT, place INT, s CHAR(1), PRIMARY KEY (list, place))
=> ok
INSERT INTO pair VALUES (1, 1, 'a'), (1, 2, 'b'), (2, 1, 'c')
=> 3 affected
UPDATE pair SET place = place + 1 WHERE list = 1 ORDER BY place DESC
=> 2 affected
SELECT * FROM pair ORDER BY s
=> '1' | '2' | 'a'
=> '1' | '3' | 'b'
=> '2' | '1' | 'c'

-- The update of an INSERT … SELECT can name a column of the SELECT.
CREATE TABLE total(k INT PRIMARY KEY, n INT)
=> ok
INSERT INTO total VALUES (1, 10)
=> 1 affected
INSERT INTO total SELECT list, place FROM pair WHERE s <> 'b' ON DUPLICATE KEY UPDATE n = n + pair.place
=> 3 affected
INSERT INTO total SELECT * FROM (SELECT 2 AS a, 5 AS b) AS fresh ON DUPLICATE KEY UPDATE n = n * b
=> 2 affected
SELECT * FROM total ORDER BY k
=> '1' | '12'
=> '2' | '5'
INSERT INTO total SELECT list, 0 FROM pair WHERE s = 'c' ON DUPLICATE KEY UPDATE n = pair.place
=> 2 affected
=! error 1235
