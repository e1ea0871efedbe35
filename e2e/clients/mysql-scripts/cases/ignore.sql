-- IGNORE skips the rows that a key refuses, and makes values fit.
CREATE TABLE p (id INT PRIMARY KEY)
=> ok
CREATE TABLE c (id INT PRIMARY KEY AUTO_INCREMENT, p INT, k INT UNIQUE, s VARCHAR(2) NOT NULL DEFAULT '',
  FOREIGN KEY (p) REFERENCES p (id))
=> ok
INSERT INTO p VALUES (1), (2)
=> 2 affected
INSERT IGNORE INTO c (p, k) VALUES (1, 1)
=> 1 affected, id 1
INSERT IGNORE INTO c VALUES (10, 9, 2, '')
=> 0 affected
INSERT IGNORE INTO c VALUES (11, 9, 2, ''), (12, '2', 3, ''), (13, NULL, 4, '')
=> 2 affected, id 13
INSERT IGNORE INTO c SELECT id + 20, id + 1, id + 20, '' FROM p
=> 1 affected, id 22
=! 1 affected, id 21
INSERT INTO c (p) VALUES (9)
=> error 1452
UPDATE IGNORE c SET k = 3 WHERE id = 1
=> 0 affected
UPDATE LOW_PRIORITY IGNORE c SET k = 50, s = 'long' WHERE id IN (12, 13)
=> 1 affected
UPDATE IGNORE c JOIN p ON p.id = c.p SET c.s = NULL WHERE c.id = 12
=> 1 affected
SELECT * FROM c ORDER BY id
=> '1' | '1' | '1' | ''
=> '12' | '2' | '50' | ''
=> '13' | NULL | '4' | ''
=> '21' | '2' | '21' | ''
DELETE LOW_PRIORITY QUICK FROM c WHERE id = 1
=> 1 affected
DELETE IGNORE FROM c WHERE 1 / (id - 12) = 1
=> 1 affected
DELETE LOW_PRIORITY QUICK IGNORE c.* FROM c LEFT JOIN p ON p.id = c.id - 20 WHERE p.id = 1
=> 1 affected
DELETE IGNORE FROM p
=> 1 affected
DELETE IGNORE p FROM p JOIN c ON c.p = p.id
=> 0 affected
-- A table that is missing cannot be locked.
LOCK TABLES c WRITE, nothing READ
=> error 1146
LOCK TABLES `tidegate`.`c` WRITE, p AS q READ
=> ok
UNLOCK TABLES
=> ok
