-- A table without rows is not copied, with the same outcome.
CREATE TABLE p (id INT PRIMARY KEY)
=> ok
CREATE TABLE Child (id INT AUTO_INCREMENT PRIMARY KEY, p INT, s VARCHAR(9), UNIQUE KEY s (s), FULLTEXT KEY words (s))
=> ok
CREATE TABLE g (c INT, FOREIGN KEY (c) REFERENCES Child (id))
=> ok
[main] connect info
=> ok
ALTER TABLE Child ADD CONSTRAINT k FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE
=> ok
=> Records: 0  Duplicates: 0  Warnings: 0
[main] connect
=> ok
INSERT INTO p VALUES (1)
=> 1 affected
INSERT INTO Child (p, s) VALUES (1, 'apple')
=> 1 affected, id 1
SELECT id FROM Child WHERE MATCH (s) AGAINST ('apple' IN BOOLEAN MODE)
=> '1'
UPDATE Child SET p = 2
=> error 1452
INSERT INTO g VALUES (2)
=> error 1452
DELETE FROM p
=> 1 affected
-- An emptied one keeps its next id.
ALTER TABLE Child DROP FOREIGN KEY k
=> ok
INSERT INTO Child (p, s) VALUES (5, 'a')
=> 1 affected, id 2
INSERT INTO Child (p, s) VALUES (5, 'Á')
=> error 1062
DROP TABLE g, Child
=> ok
CREATE TABLE later (id INT AUTO_INCREMENT PRIMARY KEY, p INT) AUTO_INCREMENT = 40
=> ok
ALTER TABLE later ADD FOREIGN KEY (p) REFERENCES p (id)
=> ok
INSERT INTO p VALUES (1)
=> 1 affected
INSERT INTO later (p) VALUES (1)
=> 1 affected, id 40
DELETE FROM p
=> error 1451
-- A statement whose last step fails leaves nothing of the first.
CREATE TABLE d (s VARCHAR(9))
=> ok
INSERT INTO d VALUES ('a'), ('á')
=> 2 affected
ALTER TABLE d ADD n INT, ADD UNIQUE KEY u (s)
=> error 1062
INSERT INTO d VALUES ('a')
=> 1 affected
CREATE UNIQUE INDEX u ON d (s)
=> error 1062
CREATE INDEX u ON d (s)
=> ok
SELECT count(*) FROM d WHERE s = 'a'
=> '3'
