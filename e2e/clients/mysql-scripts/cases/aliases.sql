-- A name that is both an alias and a column.
CREATE TABLE t (id INT PRIMARY KEY, g INT, n INT)
=> ok
INSERT INTO t VALUES (1, 1, 1), (2, 1, 9), (3, 2, 4), (4, 3, 2), (5, 3, 3)
=> 5 affected
-- In an aggregate it is the column.
SELECT g, MAX(n) AS n FROM t GROUP BY g ORDER BY MAX(n)
=> '3' | '3'
=> '2' | '4'
=> '1' | '9'
SELECT g, -MAX(n) AS n FROM t GROUP BY g HAVING MAX(n) > 3 ORDER BY SUM(n)
=> '2' | '-4'
=> '1' | '-9'
-- In ORDER BY it is the alias if it stands alone.
SELECT -n AS n FROM t ORDER BY n
=> '-9'
=> '-4'
=> '-3'
=> '-2'
=> '-1'
SELECT -n AS n FROM t ORDER BY (n)
=> '-9'
=> '-4'
=> '-3'
=> '-2'
=> '-1'
SELECT -n AS n FROM t ORDER BY n + 0
=> '-1'
=> '-2'
=> '-3'
=> '-4'
=> '-9'
SELECT -n AS n FROM t ORDER BY ABS(n - 3), id
=> '-3'
=> '-4'
=> '-2'
=> '-1'
=> '-9'
SELECT -n AS m FROM t ORDER BY m + 0
=> '-9'
=> '-4'
=> '-3'
=> '-2'
=> '-1'
SELECT g, SUM(n) AS n FROM t GROUP BY g ORDER BY n + 0
=> '1' | '10'
=> '3' | '5'
=> '2' | '4'
SELECT -n AS n FROM t ORDER BY (SELECT n)
=> '-1'
=> '-2'
=> '-3'
=> '-4'
=> '-9'
-- As in MySQL 8, a window sorts by the column.
SELECT -n AS n, ROW_NUMBER() OVER (ORDER BY n) FROM t ORDER BY ROW_NUMBER() OVER (ORDER BY n)
=> '-9' | '1'
=> '-4' | '2'
=> '-3' | '3'
=> '-2' | '4'
=> '-1' | '5'
=! '-1' | '1'
=! '-2' | '2'
=! '-3' | '3'
=! '-4' | '4'
=! '-9' | '5'
-- In HAVING it is the alias, unless the rows are grouped by the column.
SELECT g, SUM(n) AS n FROM t GROUP BY g HAVING n > 4
=> '1' | '10'
=> '3' | '5'
SELECT -n AS n FROM t HAVING n < -3
=> '-9'
=> '-4'
SELECT -g AS g FROM t GROUP BY g HAVING g > 1
=> '-2'
=> '-3'
SELECT -g AS g FROM t GROUP BY t.g HAVING g > 1
=> '-2'
=> '-3'
SELECT -g AS g FROM t GROUP BY g + 0 HAVING g < -1
=> '-2'
=> '-3'
SELECT g, SUM(n) AS n FROM t GROUP BY g HAVING t.g > 1 AND n > 4
=> '3' | '5'
SELECT g, n + 1 AS m FROM t GROUP BY g HAVING SUM(m) > 5
=> '1' | '2'
=> '3' | '3'
-- In GROUP BY it is the column.
SELECT g % 2 AS g, COUNT(*) FROM t GROUP BY g
=> '1' | '2'
=> '0' | '1'
=> '1' | '2'
SELECT n, 7 AS n FROM (SELECT 3 AS n) d HAVING n = 7
=> '3' | '7'
SELECT n, -n AS n FROM (SELECT 3 AS n UNION SELECT 4) d ORDER BY n
=> '4' | '-4'
=> '3' | '-3'
