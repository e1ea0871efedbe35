-- Valid forms that the parser lacks: each is run, or refused with 1235.
CREATE TABLE t(id INT PRIMARY KEY, s VARCHAR(9))
=> ok
INSERT INTO t VALUES (1, ' ab '), (2, 'cd')
=> 2 affected
SELECT MID(s, 2, 1), TRIM(BOTH FROM s), TRIM(LEADING FROM s), TRIM(TRAILING FROM s) FROM t ORDER BY id
=> 'a' | 'ab' | 'ab ' | ' ab'
=> 'd' | 'cd' | 'cd' | 'cd'
SELECT CAST('7' AS SIGNED INT), CAST('8' AS UNSIGNED INT), CHAR(65, 66 USING utf8mb4)
=> '7' | '8' | 'AB'
SELECT id FROM t WHERE id IN ((SELECT 1) UNION (SELECT 3))
=> '1'
SELECT ((SELECT 1) UNION (SELECT 1))
=> '1'
SELECT COUNT(*) FROM t a, (t b, t c)
=> '8'
SELECT COUNT(*) FROM ((t a, t b), t c) WHERE a.id IN (1, 5)
=> '4'
UPDATE t SET s := 'ef' WHERE id = 2
=> 1 affected
SELECT x.m FROM t, (SELECT 5 AS m) x WHERE id = 1
=> '5'
SELECT HEX(INET6_ATON('::1')), HEX(INET6_ATON('10.0.0.1')), INET6_ATON('x'), INET6_ATON(NULL)
=> '00000000000000000000000000000001' | '0A000001' | NULL | NULL
SELECT INET6_NTOA(INET6_ATON('2001:DB8:0:0:0:0:0:1')), INET6_NTOA(INET6_ATON('::ffff:1.2.3.4')), INET6_NTOA(x'0A000001'), INET6_NTOA(x'00')
=> '2001:db8::1' | '::ffff:1.2.3.4' | '10.0.0.1' | NULL
SELECT id FROM t WHERE s SOUNDS LIKE 'ef'
=> '2'
SELECT INTERVAL(5, 1, 10)
=> '1'
SELECT GET_FORMAT(DATE, 'ISO')
=> '%Y-%m-%d'
SELECT COUNT(*) FROM { OJ t a LEFT JOIN t b ON a.id = b.id }
=> '2'
=! error 1235
SIGNAL SQLSTATE '01000'
=> ok
SELECT id FROM t WHERE
=> error 1064
SELECT (1))
=> error 1064
SELECT GROUP_CONCAT(id ORDER BY id SEPARATOR '-' LIMIT 1) FROM t
=> '1'

-- The semicolons of a body do not make it several statements.
CREATE PROCEDURE p(IN a INT) BEGIN DECLARE b INT; SELECT a INTO b; END
=> ok
DROP PROCEDURE IF EXISTS p
=> ok
CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW BEGIN SET NEW.s := 'x'; SET @n := 1; END
=> ok
CREATE FUNCTION f() RETURNS INT READS SQL DATA BEGIN RETURN (SELECT @n := 1); END
=> ok
DROP FUNCTION IF EXISTS f
=> ok
BEGIN NOT ATOMIC DO 1; END
=> ok
=! error 1235
[several] connect multi_statements
=> ok
[several] CREATE PROCEDURE q() BEGIN SELECT 1 INTO @a; DELETE FROM t; END
=> ok
DROP PROCEDURE IF EXISTS q
=> ok
SELECT COUNT(*) FROM t; SELECT 2
=> error 1064
SELECT COUNT(*) FROM t
=> '2'

CREATE TABLE counted (id INT PRIMARY KEY, n INT)
=> ok
INSERT INTO counted VALUES (1, 1) ON DUPLICATE KEY UPDATE n = (SELECT 2)
=> 1 affected
SELECT CAST('a' AS CHAR(2) BINARY)
=> 'a'
SELECT GROUP_CONCAT(n LIMIT 1, 1) FROM (SELECT 1 AS n) AS one
=> ''
