-- A joined UPDATE reads each column from its own table, and counts the rows that it changes.
CREATE TABLE s (id INT PRIMARY KEY, a INT)
=> ok
CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT)
=> ok
INSERT INTO s VALUES (1, 5)
=> 1 affected
INSERT INTO t VALUES (1, 10, 0), (2, 20, 0)
=> 2 affected
UPDATE s JOIN t ON s.id = t.id SET t.a = 100, t.b = s.a
=> 1 affected
UPDATE t x JOIN t y ON y.id = 1 SET x.a = 7, x.b = y.a WHERE x.id = 2
=> 1 affected
UPDATE s JOIN t ON s.id = t.id SET t.a = t.a
=> 0 affected
SELECT * FROM t ORDER BY id
=> '1' | '100' | '5'
=> '2' | '7' | '100'
UPDATE t JOIN (SELECT * FROM (SELECT ROW_NUMBER() OVER (ORDER BY a) r, id k FROM t ORDER BY a) w) q SET a = q.r WHERE id = q.k
=> 2 affected
INSERT INTO s SELECT 1 + ROW_NUMBER() OVER (ORDER BY a), a FROM t
=> 2 affected
DELETE s FROM s JOIN (SELECT 1 + ROW_NUMBER() OVER (ORDER BY a) r FROM t) w ON w.r = s.id
=> 2 affected

-- UUID() and RAND() are new in each row, and one call has one value.
CREATE TABLE u (id INT PRIMARY KEY, a CHAR(36), b CHAR(36), r DOUBLE, q DOUBLE)
=> ok
INSERT INTO u (id, a, b) VALUES (1, UUID(), a), (2, UUID(), a), (3, UUID(), UUID())
=> 3 affected
SELECT COUNT(DISTINCT a), SUM(a = b) FROM u
=> '3' | '2'
UPDATE u SET a = UUID(), b = a, r = RAND(), q = r
=> 3 affected
SELECT COUNT(DISTINCT a), SUM(a = b), COUNT(DISTINCT r), SUM(r = q), SUM(r >= 0 AND r < 1) FROM u
=> '3' | '3' | '3' | '3' | '3'
SELECT COUNT(*) FROM u WHERE a REGEXP '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$'
=> '3'
UPDATE u SET a = (SELECT UUID()), b = REPLACE(UUID(), '-', ''), r = (SELECT RAND() FROM s LIMIT 1)
=> 3 affected
SELECT COUNT(DISTINCT a), COUNT(DISTINCT b), COUNT(DISTINCT r) FROM u
=> '3' | '3' | '3'
UPDATE u JOIN s SET u.a = UUID()
=> 3 affected
INSERT INTO u (id) VALUES (1), (2), (3) ON DUPLICATE KEY UPDATE b = UUID()
=> 6 affected
INSERT INTO u (id, a, b) SELECT id + 3, UUID(), UUID() FROM u
=> 3 affected
SELECT COUNT(DISTINCT a), COUNT(DISTINCT b), SUM(a = b), COUNT(DISTINCT UUID()), UUID() = UUID() FROM u
=> '6' | '6' | '0' | '6' | '0'

-- ORDER BY of a write sorts as that of a SELECT.
CREATE TABLE p (p ENUM('low','mid','high'), c TIME, n INT)
=> ok
INSERT INTO p VALUES ('mid', '100:00:00', 0), ('high', '20:00:00', 0), ('low', '30:00:00', 0)
=> 3 affected
UPDATE p SET n = n + 1 ORDER BY p DESC LIMIT 1
=> 1 affected
UPDATE p SET n = n + 10 ORDER BY c DESC LIMIT 1
=> 1 affected
DELETE FROM p ORDER BY p LIMIT 1
=> 1 affected
SELECT p, n FROM p ORDER BY p
=> 'mid' | '10'
=> 'high' | '1'

-- ON UPDATE stamps the rows that change, unless SET names the column.
CREATE TABLE st (id INT PRIMARY KEY, a INT, stamp DATETIME ON UPDATE CURRENT_TIMESTAMP)
=> ok
INSERT INTO st VALUES (1, 1, '2001-01-01'), (3, 3, '2001-01-01')
=> 2 affected
UPDATE st SET a = 2, stamp = stamp WHERE id = 1
=> 1 affected
INSERT INTO st (id) VALUES (1) ON DUPLICATE KEY UPDATE a = 1, stamp = stamp
=> 2 affected
UPDATE st JOIN s ON s.id = st.id SET st.a = 1
=> 0 affected
[found] connect found_rows
=> ok
[found] UPDATE st SET a = id
=> 2 affected
[found] UPDATE st SET a = a
=> 2 affected
[found] UPDATE st JOIN s ON s.id = st.id SET st.a = 1
=> 1 affected
[found] INSERT INTO st (id) VALUES (1) ON DUPLICATE KEY UPDATE a = 1
=> 1 affected
SELECT id, a, stamp FROM st ORDER BY id
=> '1' | '1' | '2001-01-01 00:00:00'
=> '3' | '3' | '2001-01-01 00:00:00'
[found] UPDATE st SET a = 1
=> 2 affected
SELECT id, stamp > '2002-01-01' FROM st ORDER BY id
=> '1' | '0'
=> '3' | '1'
UPDATE st SET stamp = '2001-01-01'
=> 1 affected
UPDATE st JOIN s ON s.id = st.id SET st.a = 4
=> 1 affected
SELECT id, stamp > '2002-01-01' FROM st ORDER BY id
=> '1' | '1'
=> '3' | '0'
CREATE TABLE running (id INT PRIMARY KEY, a INT);
=> ok
INSERT INTO running VALUES (1, 4), (2, 4), (3, 4), (4, 4);
=> 4 affected
UPDATE running SET a = (SELECT sum(a) FROM running x WHERE x.id <= running.id) ORDER BY id LIMIT 3;
=> 2 affected
SELECT * FROM running ORDER BY id;
=> '1' | '4'
=> '2' | '8'
=> '3' | '12'
=> '4' | '4'
UPDATE running r SET a = (SELECT sum(a) FROM running x WHERE x.id <= r.id) WHERE a > 4 OR id = 4 ORDER BY id;
=> 3 affected
SELECT * FROM running ORDER BY id;
=> '1' | '4'
=> '2' | '12'
=> '3' | '24'
=> '4' | '28'
UPDATE running SET a = (SELECT max(a) FROM running) + a WHERE id < 4 ORDER BY a DESC LIMIT 2;
=> 2 affected
SELECT * FROM running ORDER BY id;
=> '1' | '4'
=> '2' | '40'
=> '3' | '52'
=> '4' | '28'
DROP TABLE running;
=> ok
