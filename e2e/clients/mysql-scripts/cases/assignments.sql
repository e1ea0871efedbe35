-- `:=` in a query and in a write, and SELECT … INTO.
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
UPDATE t SET n = @c WHERE id = 9 AND (@c := n)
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

-- In a write.
CREATE TABLE w (id INT AUTO_INCREMENT PRIMARY KEY, place INT, s VARCHAR(9), d DECIMAL(6,2))
=> ok
INSERT INTO w (place, s, d) VALUES (@p := 5, @s := 'c', @d := 1.25), (@p := @p + 1, CONCAT(@s, 'b'), @d * 2), (@p, 'A', DEFAULT)
=> 3 affected, id 1
INSERT INTO w SET place = @p := @p * 2, s = IF(@p > 99, @s := 'no', 'd')
=> 1 affected, id 4
INSERT IGNORE INTO w (id, place) VALUES (1, @p := @p + 1), (NULL, @p := @p + 1)
=> 1 affected, id 5
SELECT @p, @s, w.place, w.s, w.d FROM w ORDER BY id
=> '14' | 'c' | '5' | 'c' | '1.25'
=> '14' | 'c' | '6' | 'cb' | '2.50'
=> '14' | 'c' | '6' | 'A' | NULL
=> '14' | 'c' | '12' | 'd' | NULL
=> '14' | 'c' | '14' | NULL | NULL
DELETE FROM w WHERE s IS NULL
=> 1 affected
SET @p = 0
=> ok
UPDATE w SET place = @p := @p + 1, d = place / 2 ORDER BY s DESC
=> 4 affected
SELECT @p, w.* FROM w
=> '4' | '1' | '3' | 'c' | '1.50'
=> '4' | '2' | '2' | 'cb' | '1.00'
=> '4' | '3' | '4' | 'A' | '2.00'
=> '4' | '4' | '1' | 'd' | '0.50'
UPDATE w AS x SET x.place = (@p := @p + 10), s = @s := CONCAT(s, @p) WHERE id > 1 ORDER BY id DESC LIMIT 2
=> 2 affected
SELECT @p, @s, w.* FROM w
=> '24' | 'A24' | '1' | '3' | 'c' | '1.50'
=> '24' | 'A24' | '2' | '2' | 'cb' | '1.00'
=> '24' | 'A24' | '3' | '24' | 'A24' | '2.00'
=> '24' | 'A24' | '4' | '14' | 'd14' | '0.50'
-- A row that stays as it is assigns too.
UPDATE w SET place = (@old := place) WHERE id = 1
=> 0 affected
UPDATE w SET place = (@old := 77) WHERE id = 99
=> 0 affected
SELECT @old
=> '3'
UPDATE w SET place = (@old := place) + 1 WHERE id = 2
=> 1 affected
SELECT @old, place FROM w WHERE id = 2
=> '2' | '3'
CREATE TABLE ranks (place INT PRIMARY KEY, s VARCHAR(9))
=> ok
INSERT INTO ranks SELECT @r := @r + 1, s FROM w, (SELECT @r := 0) i ORDER BY w.s
=> 4 affected
BEGIN
=> ok
INSERT INTO ranks SELECT @r := @r + 1, s FROM w WHERE id < 3
=> 2 affected
COMMIT
=> ok
SELECT @r, ranks.* FROM ranks ORDER BY place
=> '6' | '1' | 'A24'
=> '6' | '2' | 'c'
=> '6' | '3' | 'cb'
=> '6' | '4' | 'd14'
=> '6' | '5' | 'c'
=> '6' | '6' | 'cb'
SET @r = 0
=> ok
UPDATE ranks SET place = (@r := @r + 1) + 10 WHERE place > 2 ORDER BY place DESC
=> 4 affected
SELECT @r, ranks.* FROM ranks ORDER BY place
=> '4' | '1' | 'A24'
=> '4' | '2' | 'c'
=> '4' | '11' | 'cb'
=> '4' | '12' | 'c'
=> '4' | '13' | 'd14'
=> '4' | '14' | 'cb'
INSERT INTO ranks VALUES (1, 'x') ON DUPLICATE KEY UPDATE s = (@s := s)
=> 0 affected
=! error 1235
UPDATE w SET place = (@p := RAND() * 0) WHERE id = 99
=> 0 affected
=! error 1235
