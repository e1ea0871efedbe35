-- A scalar subquery with several rows is an error, where its value is needed.
CREATE TABLE p (id INT PRIMARY KEY, name VARCHAR(9), n INT)
=> ok
CREATE TABLE c (id INT PRIMARY KEY, p INT, name VARCHAR(9), price DECIMAL(30,2), raw VARBINARY(4), KEY (p))
=> ok
INSERT INTO p VALUES (1, 'one', 0), (2, 'two', 0), (3, 'none', 0)
=> 3 affected
INSERT INTO c VALUES (1, 1, 'ONE', 12345678901234567890.25, x'FF00'), (2, 2, 'a', 1, ''), (3, 2, 'a', 2, NULL)
=> 3 affected
SELECT (SELECT id FROM c)
=> error 1242
SELECT (SELECT NULLIF(id, id) FROM c)
=> error 1242
SELECT (SELECT 1 UNION SELECT 2)
=> error 1242
SELECT (SELECT 1 UNION SELECT 1), (SELECT DISTINCT name FROM c WHERE p = 2), (SELECT id FROM c ORDER BY id DESC LIMIT 1)
=> '1' | 'a' | '3'
SELECT (SELECT id FROM c LIMIT 2)
=> error 1242
SELECT (SELECT id FROM c ORDER BY id LIMIT 2, 5), (SELECT id FROM c WHERE id > 9)
=> '3' | NULL
SELECT (SELECT COUNT(*) FROM c GROUP BY p)
=> error 1242
SELECT (SELECT COUNT(*) OVER () FROM c)
=> error 1242
SELECT id FROM p WHERE (id, name) = (SELECT p, name FROM c)
=> error 1242
SELECT id FROM p WHERE (id, name) = (SELECT p, name FROM c WHERE p = 1)
=> '1'
SELECT id, (SELECT name FROM c WHERE c.p = p.id) FROM p
=> error 1242
SELECT id, (SELECT price FROM c WHERE c.p = p.id), (SELECT raw FROM c WHERE c.p = p.id) FROM p WHERE name <> 'two' ORDER BY id
=> '1' | '12345678901234567890.25' | x'FF00'
=> '3' | NULL | NULL
SELECT id, IF(id = 2, 'many', (SELECT name FROM c WHERE c.p = p.id)) FROM p ORDER BY id
=> '1' | 'ONE'
=> '2' | 'many'
=> '3' | NULL
SELECT (SELECT id FROM c) FROM p WHERE id > 9
=> no rows
SELECT id FROM p WHERE id <> 2 ORDER BY (SELECT id FROM c WHERE c.p = p.id)
=> '3'
=> '1'
SELECT p FROM c GROUP BY p HAVING (SELECT name FROM p WHERE p.id = c.p) = 'two'
=> '2'
SELECT id, (SELECT (SELECT name FROM p o WHERE o.id = c.p AND o.id = p.id) FROM c WHERE c.id = p.id) FROM p ORDER BY id
=> '1' | 'one'
=> '2' | 'two'
=> '3' | NULL
UPDATE p SET n = (SELECT id FROM c WHERE c.p = p.id)
=> error 1242
DELETE FROM p WHERE id = (SELECT p FROM c)
=> error 1242
INSERT INTO p VALUES (4, (SELECT name FROM c), 0)
=> error 1242
SET @x = (SELECT id FROM c)
=> error 1242
UPDATE p SET n = (SELECT id FROM c WHERE c.p = p.id) WHERE name <> 'two'
=> 2 affected
INSERT INTO p VALUES (2, '', 0) ON DUPLICATE KEY UPDATE n = (SELECT c.p FROM c WHERE c.id = p.id)
=> 2 affected
UPDATE p SET n = 2 WHERE id = 2 AND n = 0
=> 0 affected
SELECT * FROM p ORDER BY id
=> '1' | 'one' | '1'
=> '2' | 'two' | '2'
=> '3' | 'none' | NULL
