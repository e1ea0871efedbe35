-- A quoted name of digits is a column, never a position or a number. Matomo names its metrics so.
CREATE TABLE m (id INT PRIMARY KEY, `1` INT, `20` DECIMAL(6,3))
=> ok
INSERT INTO m VALUES (1, 2, 1.255), (2, 1, 3.125), (3, 1, 2.555)
=> 3 affected
SELECT id FROM m ORDER BY `1`, `20`
=> '3'
=> '2'
=> '1'
SELECT id FROM m ORDER BY -`1`, 1
=> '1'
=> '2'
=> '3'
SELECT id, id * -1 AS `7` FROM m ORDER BY `7`
=> '3' | '-3'
=> '2' | '-2'
=> '1' | '-1'
SELECT COUNT(*), SUM(`20`) AS `2` FROM m GROUP BY `1` ORDER BY `2` DESC
=> '2' | '5.680'
=> '1' | '1.255'
SELECT id, `1` FROM m UNION SELECT 0, 9 ORDER BY `1`, 1
=> '2' | '1'
=> '3' | '1'
=> '1' | '2'
=> '0' | '9'
SELECT GROUP_CONCAT(id ORDER BY `1`, `20`) FROM m
=> '3,2,1'
SELECT ROUND(1.255, `1`) + 0e0 FROM m ORDER BY id
=> '1.26'
=> '1.3'
=> '1.3'
SELECT id FROM m ORDER BY `2`
=> error 1054
