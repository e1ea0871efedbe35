-- The names of select items, in results and where another query reads them.
connect names
=> ok
CREATE TABLE t (id INT PRIMARY KEY, a INT, bad INT, s VARCHAR(9))
=> ok
INSERT INTO t VALUES (1, 5, 1, 'z'), (2, 6, 0, 'b'), (3, 7, 0, 'c')
=> 3 affected
SELECT DISTINCT(a), +id, (+(t.S)), a*id, (a+1), a /* c */ + 1, -a FROM t WHERE bad
=> ["a", "id", "S", "a*id", "(a+1)", "a /* c */ + 1", "-a"]
=> '5' | '1' | 'z' | '5' | '6' | '6' | '-5'
SELECT 'q' AS q, 'r', ('x'), +'y', 'a' 'b', ' x ', _utf8mb4'u', (1.50), (-1), (null), (@v), date '2020-01-01'
=> ["q", "r", "x", "y", "ab", "x ", "u", "1.50", "(-1)", "NULL", "(@v)", "date '2020-01-01'"]
=> 'q' | 'r' | 'x' | 'y' | 'ab' | ' x ' | 'u' | '1.50' | '-1' | NULL | NULL | '2020-01-01'
SELECT t.*, a+1, t.*, s = 'z' FROM t WHERE bad
=> ["id", "a", "bad", "s", "a+1", "id", "a", "bad", "s", "s = 'z'"]
=> '1' | '5' | '1' | 'z' | '6' | '1' | '5' | '1' | 'z' | '1'
WITH w AS (SELECT 'w' AS v) (SELECT CONCAT(v,"x"), 'y' FROM w) UNION SELECT 1, 2
=> ["CONCAT(v,\"x\")", "y"]
=> 'wx' | 'y'
=> '1' | '2'
SELECT id FROM t NATURAL JOIN (SELECT DISTINCT(a) FROM t WHERE bad) x
=> ["id"]
=> '1'
SELECT a*id FROM t ORDER BY `a*id` DESC
=> ["a*id"]
=> '21'
=> '12'
=> '5'
SELECT bad, COUNT(*) FROM t GROUP BY (1) ORDER BY (2)
=> ["bad", "COUNT(*)"]
=> '1' | '1'
=> '0' | '2'

-- A name can hold a value, and statements that differ only in values share a plan.
SELECT x FROM (SELECT 'x') y
=> ["x"]
=> 'x'
SELECT x FROM (SELECT 'z') y
=> error 1054
SELECT * FROM (SELECT 'x', 'y', '', '"x"', '[x]', '?1', 'true', 'rowid', 'a''b', '_0', '`x`') d
=> ["x", "y", "", "\"x\"", "[x]", "?1", "true", "rowid", "a'b", "_0", "`x`"]
=> 'x' | 'y' | '' | '"x"' | '[x]' | '?1' | 'true' | 'rowid' | 'a'b' | '_0' | '`x`'
SELECT * FROM (SELECT a=5, a=6, CONCAT(s,'x'), CONCAT(s,'y') FROM t WHERE bad) d
=> ["a=5", "a=6", "CONCAT(s,'x')", "CONCAT(s,'y')"]
=> '1' | '0' | 'zx' | 'zy'
SELECT * FROM (SELECT @s := 's') init, (SELECT s FROM t WHERE bad) d WHERE s = 'z'
=> ["@s := 's'", "s"]
=> 's' | 'z'
SET @x = (SELECT x FROM (SELECT 'x') y)
=> ok
SELECT @x
=> ["@x"]
=> 'x'
CREATE TABLE people (name VARCHAR(9), town VARCHAR(9))
=> ok
INSERT INTO people SELECT * FROM (SELECT 'Ann', 'Oslo') n WHERE NOT EXISTS (SELECT 1 FROM people WHERE name = 'Ann')
=> 1 affected
SELECT * FROM people
=> ["name", "town"]
=> 'Ann' | 'Oslo'

-- Every release has accepted equal names in a subquery. Each column has its own values.
SELECT * FROM (SELECT a, id AS a, 'x', 'X' FROM t WHERE bad) d
=> error 1060
=! ["a", "a", "x", "X"]
=! '5' | '1' | 'x' | 'X'
WITH d AS (SELECT a, id AS a FROM t WHERE bad) SELECT * FROM d
=> error 1060
=! ["a", "a"]
=! '5' | '1'

CREATE VIEW v AS SELECT DISTINCT(a), a*id, 'x', '', CONCAT(s,"x") FROM t WHERE bad
=> ok
SELECT * FROM v
=> ["a", "a*id", "x", "Name_exp_4", "CONCAT(s,\"x\")"]
=> '5' | '5' | 'x' | '' | 'zx'
CREATE VIEW starred AS SELECT 'a', t.*, CONCAT(s,"x") FROM t WHERE bad
=> ok
SELECT a, `CONCAT(s,"x")` FROM starred
=> ["a", "CONCAT(s,\"x\")"]
=> '5' | 'zx'
CREATE TABLE c AS SELECT DISTINCT(a), a*id, 'x' FROM t WHERE bad
=> ok
SELECT * FROM c
=> ["a", "a*id", "x"]
=> '5' | '5' | 'x'
UPDATE t SET s = 'new' WHERE a IN (SELECT a FROM (SELECT DISTINCT(a) FROM t WHERE bad) x)
=> 1 affected
DELETE FROM t WHERE a IN (SELECT a FROM (SELECT DISTINCT(a) FROM t WHERE bad) x)
=> 1 affected
SELECT * FROM t
=> ["id", "a", "bad", "s"]
=> '2' | '6' | '0' | 'b'
=> '3' | '7' | '0' | 'c'
