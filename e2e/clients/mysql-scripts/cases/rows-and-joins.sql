-- Rows, subqueries with UNION, and the columns of joins.
CREATE TABLE p (id INT PRIMARY KEY, name VARCHAR(9), code VARCHAR(9))
=> ok
CREATE TABLE s (n INT PRIMARY KEY, id INT, kind VARCHAR(9))
=> ok
CREATE TABLE k (weight INT, kind VARCHAR(9))
=> ok
INSERT INTO p VALUES (1, 'Oslo', '10'), (2, 'Riga', '20x'), (3, NULL, NULL)
=> 3 affected
INSERT INTO s VALUES (10, 1, 'tug'), (20, 1, 'ferry'), (30, 2, 'tug'), (40, 9, NULL)
=> 4 affected
INSERT INTO k VALUES (5, 'TUG'), (7, 'barge')
=> 2 affected

SELECT ROW(1, 'a') = ROW(1, 'A'), (1, NULL) = (2, 2), (1, NULL) = (1, 2), (1, NULL) <=> (1, NULL), ROW(1, 2) <> (1, 3)
=> '1' | '0' | NULL | '1' | '1'
SELECT id, (SELECT n, kind FROM s WHERE s.id = p.id ORDER BY n LIMIT 1) = (10, 'TUG') FROM p ORDER BY id
=> '1' | '1'
=> '2' | '0'
=> '3' | NULL
SELECT id FROM p WHERE (id, name) > (SELECT id, name FROM p WHERE id = 1) ORDER BY id
=> '2'
=> '3'
SELECT id, (id, code) IN (SELECT id, n FROM s), (id, code) NOT IN (SELECT id, n FROM s) FROM p ORDER BY id
=> '1' | '1' | '0'
=> '2' | '0' | '1'
=> '3' | '0' | '1'
SELECT n, (n, id, kind, 1) NOT IN (SELECT n, id, kind, 1 FROM s WHERE n > 10) FROM s ORDER BY n
=> '10' | '1'
=> '20' | '0'
=> '30' | '0'
=> '40' | NULL
SELECT id FROM p WHERE ROW(id, name) IN (ROW(1, 'oslo'), (2, 'x'))
=> '1'
SELECT (1, 2) = (SELECT 1, 2, 3)
=> error 1241
SELECT ROW(1, 2)
=> error 1241

SELECT id, (SELECT n FROM s WHERE s.id = p.id UNION SELECT 25 ORDER BY 1 DESC LIMIT 1) FROM p ORDER BY id
=> '1' | '25'
=> '2' | '30'
=> '3' | '25'
SELECT id FROM p WHERE EXISTS (SELECT 1 FROM s WHERE s.id = p.id AND n > 20 UNION SELECT 1 FROM k WHERE weight = p.id + 2) ORDER BY id
=> '2'
=> '3'
SELECT id FROM p WHERE id > ALL (SELECT 1 UNION SELECT 2)
=> '3'
SELECT 'first' UNION SELECT 'FIRST'
=> 'first'
SELECT id AS x FROM p UNION SELECT n FROM s ORDER BY x % 3, -x
=> '30'
=> '3'
=> '40'
=> '10'
=> '1'
=> '20'
=> '2'
SELECT 1.50 AS x UNION SELECT '1.50' UNION SELECT 'a' ORDER BY x
=> '1.50'
=> 'a'
SELECT id + 1 AS next, (SELECT MAX(n) FROM s WHERE s.id = next) FROM p ORDER BY id
=> '2' | '30'
=> '3' | NULL
=> '4' | NULL

SELECT * FROM p NATURAL JOIN s NATURAL JOIN k ORDER BY n
=> 'tug' | '1' | 'Oslo' | '10' | '10' | '5'
=> 'tug' | '2' | 'Riga' | '20x' | '30' | '5'
SELECT * FROM p RIGHT JOIN s USING (id) ORDER BY n
=> '1' | '10' | 'tug' | 'Oslo' | '10'
=> '1' | '20' | 'ferry' | 'Oslo' | '10'
=> '2' | '30' | 'tug' | 'Riga' | '20x'
=> '9' | '40' | NULL | NULL | NULL
SELECT * FROM p JOIN (s JOIN k USING (kind)) USING (id) ORDER BY n
=> '1' | 'Oslo' | '10' | 'tug' | '10' | '5'
=> '2' | 'Riga' | '20x' | 'tug' | '30' | '5'
SELECT p.id, n, weight FROM p JOIN (s LEFT JOIN k USING (kind)) ON s.id = p.id ORDER BY n
=> '1' | '10' | '5'
=> '1' | '20' | NULL
=> '2' | '30' | '5'
SELECT p.id, n FROM p JOIN (s JOIN k ON weight = 7 OR weight = 5) ON s.id = p.id AND weight = 5 ORDER BY n
=> '1' | '10'
=> '1' | '20'
=> '2' | '30'
SELECT weight, p.id, n FROM k, p RIGHT JOIN s ON s.id = p.id WHERE n > 20 ORDER BY weight, n
=> '5' | '2' | '30'
=> '5' | NULL | '40'
=> '7' | '2' | '30'
=> '7' | NULL | '40'
SELECT p.id, COUNT(*) FROM p JOIN s ON s.id = p.id GROUP BY id ORDER BY 1
=> '1' | '2'
=> '2' | '1'

SELECT n, weight FROM k JOIN p JOIN s USING (kind) WHERE p.id = 1 ORDER BY n
=> '10' | '5'
=> '30' | '5'

-- Names that look like SQL are names.
CREATE TABLE odd (id INT PRIMARY KEY, `random(` INT, `x) OVER (` INT)
=> ok
INSERT INTO odd VALUES (1, 1, 1), (2, 2, 2)
=> 2 affected
SELECT id FROM odd WHERE `random(` >= ALL (SELECT `random(` FROM odd)
=> '2'
UPDATE odd SET `x) OVER (` = (SELECT SUM(o.`x) OVER (`) FROM odd o WHERE o.id <= odd.id + 1)
=> 2 affected
SELECT * FROM odd ORDER BY id
=> '1' | '1' | '3'
=> '2' | '2' | '3'

-- MariaDB has no LATERAL.
SELECT id, x.total, x.list FROM p LEFT JOIN LATERAL (SELECT SUM(n) AS total, COALESCE(JSON_ARRAYAGG(JSON_ARRAY(n)), JSON_ARRAY()) AS list FROM s WHERE s.id = p.id) x ON TRUE ORDER BY id
=> error 1064
=! '1' | '30' | '[[10], [20]]'
=! '2' | '30' | '[[30]]'
=! '3' | NULL | '[]'
SELECT n, x.* FROM s LEFT JOIN LATERAL (SELECT JSON_ARRAY(name) AS port FROM (SELECT * FROM p WHERE p.id = s.id LIMIT 1) q) x ON TRUE WHERE n > 10 ORDER BY n
=> error 1064
=! '20' | '["Oslo"]'
=! '30' | '["Riga"]'
=! '40' | NULL
SELECT id FROM p LEFT JOIN LATERAL (SELECT n FROM s WHERE s.id = p.id) x ON TRUE
=> error 1064
=! error 1235
