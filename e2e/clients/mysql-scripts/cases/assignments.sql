-- `:=` in a query, and SELECT … INTO.
CREATE TABLE t (id INT PRIMARY KEY, g VARCHAR(9), n INT)
=> ok
INSERT INTO t VALUES (1, 'a', 30), (2, 'b', 10), (3, 'a', 20), (4, 'b', 40)
=> 4 affected
SELECT @a := 1, @a + 1, @`B` := 'x'
=> '1' | '2' | 'x'
SELECT @a, @b
=> '1' | 'x'
SELECT @c := @c + 1 FROM t, (SELECT @c := 0) i
=> '1'
=> '2'
=> '3'
=> '4'
SELECT @c
=> '4'
SELECT id, @c := @c + n FROM t WHERE id > 1 ORDER BY n DESC LIMIT 2
=> '4' | '44'
=> '3' | '64'
SELECT @c
=> '64'
SELECT id, @r := @r + 1 AS place FROM (SELECT @r := 0) i JOIN t AS x ORDER BY x.n
=> '2' | '1'
=> '3' | '2'
=> '1' | '3'
=> '4' | '4'
SELECT place FROM (SELECT id, @r := @r + 1 AS place FROM t, (SELECT @r := 0) i ORDER BY n) x WHERE id = 3
=> '2'
SELECT id, @r := IF(@odd = id % 2, @r + 1, 1), @odd := id % 2
  FROM (SELECT * FROM t ORDER BY g, n LIMIT 99) s, (SELECT @r := 0, @odd := -1) i
=> '3' | '1' | '1'
=> '1' | '2' | '1'
=> '2' | '1' | '0'
=> '4' | '2' | '0'
SELECT CASE WHEN counter = 3 THEN 'others' ELSE id END, SUM(n) FROM (
  SELECT id, CASE WHEN @counter = 3 THEN 3 ELSE @counter:=@counter+1 END AS counter, n
  FROM (SELECT @counter:=0) i, (SELECT id, n FROM t ORDER BY n DESC LIMIT 99) s) x GROUP BY counter ORDER BY 2, 1
=> '1' | '30'
=> 'others' | '30'
=> '4' | '40'
SELECT id FROM t ORDER BY IF((@half := n DIV 20) = 1, -1, @half), id
=> '1'
=> '3'
=> '2'
=> '4'
SELECT @most := MAX(n), @least := (SELECT MIN(n) FROM t) FROM t
=> '40' | '10'
SELECT @most := n FROM t WHERE id = 9
=> no rows
SELECT @most, @least
=> '40' | '10'

-- The engine would compute these in another order than MySQL.
SELECT id FROM t, (SELECT @c := 0) i WHERE (@c := @c + 1) <= 0
=> no rows
=! error 1235
SELECT @c := MAX(n) AS m FROM t GROUP BY g ORDER BY g
=> '30'
=> '40'
=! error 1235
UPDATE t SET n = (@c := n) WHERE id = 9
=> 0 affected
=! error 1235

SELECT id, n / 4 INTO @x, @y FROM t WHERE id = 1
=> ok
SELECT @x, @y + 0 = 7.5
=> '1' | '1'
SELECT g FROM t WHERE id = 2 INTO @x
=> ok
SELECT g INTO @x FROM t WHERE id = 9
=> ok
SELECT @x
=> 'b'
SELECT id INTO @z FROM t
=> error 1172
SELECT id, n INTO @z FROM t LIMIT 1
=> error 1222

SET group_concat_max_len = 7
=> ok
SELECT GROUP_CONCAT(n ORDER BY n) FROM t
=> '10,20,3'
SET group_concat_max_len = DEFAULT
=> ok
SELECT GROUP_CONCAT(n ORDER BY n) FROM t
=> '10,20,30,40'
