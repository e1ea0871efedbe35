-- A subquery reads the columns of its own group.
CREATE TABLE t (id INT PRIMARY KEY, g INT)
=> ok
CREATE TABLE s (g INT)
=> ok
INSERT INTO t VALUES (1, 1), (2, 2), (3, 2), (4, 3)
=> 4 affected
INSERT INTO s VALUES (1), (2)
=> 2 affected
SELECT COUNT(*) FROM t GROUP BY g HAVING (SELECT g FROM s WHERE s.g = t.g) > 0 ORDER BY 1
=> '1'
=> '2'
SELECT SUM(id) FROM t GROUP BY g HAVING NOT EXISTS (SELECT 1 FROM s WHERE s.g = t.g)
=> '4'
SELECT g, COUNT(*) AS n FROM t GROUP BY g HAVING g IN (SELECT g FROM s) AND n > 1
=> '2' | '2'
SELECT SUM(id) FROM t GROUP BY g ORDER BY (SELECT COUNT(*) FROM s WHERE s.g < t.g) DESC
=> '4'
=> '5'
=> '1'
INSERT INTO s SELECT SUM(id) + 10 FROM t GROUP BY g HAVING EXISTS (SELECT 1 FROM t AS o WHERE o.g = t.g + 1)
=> 2 affected
SELECT g FROM s ORDER BY g
=> '1'
=> '2'
=> '11'
=> '15'

-- An aggregate of an outer query's columns belongs to that query, unless it stands in its WHERE.
SELECT (SELECT SUM(t.id)) FROM t
=> '10'
SELECT (SELECT COUNT(t.id) FROM s LIMIT 1) FROM t WHERE id > 9
=> '0'
SELECT g, (SELECT MAX(t.id) FROM s LIMIT 1) FROM t GROUP BY g
=> '1' | '1'
=> '2' | '3'
=> '3' | '4'
SELECT t.*, (SELECT COUNT(*) FROM s WHERE s.g < MAX(t.id)) FROM t WHERE g <> 2 GROUP BY g DESC
=> '4' | '3' | '2'
=> '1' | '1' | '0'
SELECT g FROM t GROUP BY g HAVING EXISTS (SELECT 1 FROM s WHERE s.g = SUM(t.id) + 10)
=> '1'
=> '2'
SELECT g FROM t GROUP BY g ORDER BY (SELECT MIN(s.g) FROM s WHERE s.g > COUNT(t.id)) DESC, g
=> '2'
=> '1'
=> '3'
SELECT g, (SELECT SUM(s.g + t.g) FROM s), (SELECT MAX(s.g) + MAX(t.id) FROM s) FROM t GROUP BY g
=> '1' | '33' | '16'
=> '2' | '37' | '18'
=> '3' | '41' | '19'
SELECT id FROM t WHERE id * 2 < (SELECT SUM(t.g) FROM s) ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
=! error 1235
SELECT id FROM t WHERE SUM(id) > 1
=> error 1111
SELECT SUM(MAX(id)) FROM t
=> error 1111
SELECT SUM(id) AS total FROM t GROUP BY total
=> error 1056
