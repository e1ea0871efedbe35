-- ONLY_FULL_GROUP_BY is enforced once a client names it. MySQL 8, unlike MariaDB, allows what the groups determine.
CREATE TABLE t (id INT PRIMARY KEY, g INT, v INT)
=> ok
CREATE TABLE o (id INT PRIMARY KEY, name VARCHAR(9))
=> ok
INSERT INTO t VALUES (1, 1, 5), (2, 1, 5)
=> 2 affected
INSERT INTO o VALUES (1, 'a')
=> 1 affected
SELECT g, v FROM t GROUP BY g
=> '1' | '5'
SET sql_mode = CONCAT(@@sql_mode, ',NO_AUTO_VALUE_ON_ZERO')
=> ok
SELECT g, v FROM t GROUP BY g
=> '1' | '5'
SET SESSION sql_mode = 'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES'
=> ok
SELECT g, v FROM t GROUP BY g
=> error 1055
SELECT * FROM t GROUP BY g
=> error 1055
SELECT v, COUNT(*) FROM t
=> error 1140
SELECT g AS x, MAX(v), g + 1 FROM t GROUP BY x
=> '1' | '5' | '2'
SELECT v, COUNT(*) OVER () FROM t
=> '5' | '2'
=> '5' | '2'
SELECT (SELECT MAX(id) FROM o), v FROM t
=> '1' | '5'
=> '1' | '5'
SELECT id, v FROM t WHERE id < 2 GROUP BY id
=> error 1055
=! '1' | '5'
SELECT o.name, COUNT(*) FROM t JOIN o ON o.id = t.g GROUP BY t.g
=> error 1055
=! 'a' | '2'
SELECT v, COUNT(*) FROM t WHERE v = 5
=> error 1140
=! '5' | '2'
SELECT g, v + 0 FROM t GROUP BY g
=> error 1055
SELECT CONCAT(v, 'x'), COUNT(*) FROM t
=> error 1140
SELECT g, SUM(v) + v FROM t GROUP BY g
=> error 1055
SELECT g, (SELECT name FROM o WHERE o.id > v) FROM t GROUP BY g
=> error 1055
SELECT g, (SELECT SUM(v) FROM o) FROM t GROUP BY g
=> '1' | '10'
SELECT CONCAT(v, 'x'), COUNT(*) FROM t GROUP BY CONCAT(v, 'x') ORDER BY CONCAT(v, 'x')
=> '5x' | '2'
SELECT v * 1.5 AS x, COUNT(*) AS n FROM t GROUP BY x HAVING x > 1 ORDER BY x, n, 1
=> '7.5' | '2'
SELECT v + 1, SUM(g) FROM t GROUP BY 1 WITH ROLLUP
=> '6' | '2'
=> NULL | '2'
SELECT MAX(name) FROM o
=> 'a'
SELECT COUNT(*) FROM t ORDER BY v
=> error 1140
=! '2'
SELECT g FROM t GROUP BY g ORDER BY v
=> '1'
=! error 1055
SELECT g, ANY_VALUE(v) AS x FROM t GROUP BY g ORDER BY x
=> error 1305
=! '1' | '5'
SELECT ANY_VALUE(v) FROM t
=> error 1305
=! '5'
=! '5'
SET sql_mode = ''
=> ok
SELECT g, v FROM t GROUP BY g
=> '1' | '5'
