-- UNION and DISTINCT return rows in the order in which they find them.
CREATE TABLE p (id INT PRIMARY KEY, price INT, s VARCHAR(9))
=> ok
INSERT INTO p VALUES (1, 30, 'm'), (2, 10, 'z'), (3, 30, 'a'), (4, 20, 'Z')
=> 4 affected
SELECT price FROM p WHERE id = 1 UNION SELECT 0 LIMIT 1
=> '30'
SELECT price FROM p UNION SELECT 0.5 UNION SELECT 10 UNION ALL SELECT 10
=> '30.0'
=> '10.0'
=> '20.0'
=> '0.5'
=> '10.0'
SELECT * FROM (SELECT price FROM p UNION SELECT 0) x LIMIT 2
=> '30'
=> '10'
SELECT (SELECT price FROM p WHERE id = o.id + 2 UNION SELECT 0 LIMIT 1) FROM p o ORDER BY id
=> '30'
=> '20'
=> '0'
=> '0'
SELECT DISTINCT s FROM p
=> 'm'
=> 'z'
=> 'a'
SELECT DISTINCT s, price FROM p LIMIT 1, 2
=> 'z' | '10'
=> 'a' | '30'
SELECT DISTINCT s FROM p UNION ALL SELECT 'b'
=> 'm'
=> 'z'
=> 'a'
=> 'b'
SELECT DISTINCT s FROM (SELECT s FROM p ORDER BY id DESC LIMIT 10) x
=> 'Z'
=> 'a'
=> 'm'
DELETE FROM p WHERE id IN (SELECT * FROM (SELECT 3 UNION SELECT 1 LIMIT 1) x)
=> 1 affected
SELECT id FROM p
=> '1'
=> '2'
=> '4'

-- The LIMIT of a compound holds for each row of the query around it.
INSERT INTO p VALUES (5, 30, 'n'), (6, 30, 'o'), (7, 30, 'p')
=> 3 affected
DELETE FROM p WHERE NOT EXISTS (SELECT 1 FROM (SELECT 30 AS c UNION ALL SELECT 9 LIMIT 2) x WHERE c = p.price)
=> 2 affected
DELETE FROM p WHERE NOT EXISTS (SELECT 1 FROM (SELECT 30 AS c UNION SELECT 9 ORDER BY 1 LIMIT 2) x WHERE c = p.price)
=> 0 affected
SELECT id FROM p
=> '1'
=> '5'
=> '6'
=> '7'
