-- Invalid statements that a translation could make valid. Tidegate answers with MySQL's numbers.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(9))
=> ok
INSERT INTO t VALUES (1, 'b'), (2, 'a'), (3, 'A')
=> 3 affected
SELECT COUNT(*) FROM t GROUP BY 0
=> error 1054
SELECT s, COUNT(*) FROM t GROUP BY 3
=> error 1054
SELECT id FROM t ORDER BY id COLLATE absent
=> error 1273
WITH c (a, b) AS (SELECT id FROM t) SELECT a FROM c
=> error 4002
=! error 1353
SELECT id FROM t WHERE id IN (SELECT id FROM t ORDER BY SUBSTR(id))
=> error 1064
UPDATE t JOIN t AS u ON u.id = t.id SET t.s = MAX(u.id) OVER ()
=> error 4015
=! error 3593
SELECT (SELECT SUM(id) FROM t AS u WHERE u.id = t.id) FROM t ORDER BY MAX(RANK() OVER ())
=> error 4018
=! error 3593
SELECT id FROM t UNION SELECT 1 ORDER BY ROW_NUMBER() OVER ()
=> error 3028
=! error 3593
SELECT * FROM t ORDER BY id
=> '1' | 'b'
=> '2' | 'a'
=> '3' | 'A'
SELECT id FROM t WHERE id IN (SELECT id FROM t ORDER BY id, 2)
=> error 1054
-- That number is a position in a valid statement too.
SELECT id FROM t WHERE (1, id) IN (SELECT 1 AS one, id FROM t GROUP BY one, 2) ORDER BY id
=> '1'
=> '2'
=> '3'
-- A write has no results that a position could name.
DELETE FROM t ORDER BY 2 LIMIT 1
=> error 1054
UPDATE t SET s = 'x' ORDER BY 1 DESC, id LIMIT 1
=> error 1054
-- A string is no position.
SELECT id FROM t ORDER BY '2', '1' DESC, id
=> '1'
=> '2'
=> '3'
