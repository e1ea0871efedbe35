-- Without an action, a foreign key between two InnoDB tables is checked at each row.
CREATE TABLE pa (id INT PRIMARY KEY, name CHAR(3), UNIQUE KEY (name))
=> ok
CREATE TABLE ch (id INT PRIMARY KEY, pa INT, FOREIGN KEY (pa) REFERENCES pa (id))
=> ok
CREATE TABLE note (pa INT, FOREIGN KEY (pa) REFERENCES pa (id) ON DELETE CASCADE ON UPDATE CASCADE)
=> ok
INSERT INTO pa VALUES (1, 'ann'), (2, 'bob'), (3, 'cy')
=> 3 affected
INSERT INTO ch VALUES (1, 2)
=> 1 affected
INSERT INTO note VALUES (2), (3)
=> 2 affected
UPDATE pa SET id = id - 1
=> error 1451
UPDATE pa JOIN (SELECT 1 AS step) AS s SET id = id - step
=> error 1451
REPLACE INTO pa VALUES (2, 'dan')
=> error 1451
REPLACE INTO pa VALUES (7, 'bob'), (2, 'eve')
=> error 1451
INSERT INTO pa VALUES (2, 'x'), (3, 'y') ON DUPLICATE KEY UPDATE id = IF(id = 2, 9, 2)
=> error 1451
SELECT pa.name, (SELECT COUNT(*) FROM note) FROM ch JOIN pa ON pa.id = ch.pa
=> 'bob' | '2'
-- A parent without such a child may go, and one with a child may keep its key.
REPLACE INTO pa VALUES (3, 'cyd')
=> 2 affected
UPDATE pa SET id = 2, name = 'bo' WHERE id = 2
=> 1 affected
INSERT INTO pa VALUES (2, 'b') ON DUPLICATE KEY UPDATE id = VALUES(id), name = VALUES(name)
=> 2 affected
SELECT * FROM note
=> '2'
SET foreign_key_checks = 0
=> ok
REPLACE INTO pa VALUES (2, 'bob')
=> 2 affected
SET foreign_key_checks = 1
=> ok

-- IGNORE skips the rows that would break a foreign key.
[w] connect info
=> ok
UPDATE IGNORE pa SET id = id + 10
=> 2 affected
UPDATE IGNORE ch SET pa = 99
=> 0 affected
[w] INSERT IGNORE INTO ch VALUES (1, 11), (2, 99), (3, 13) ON DUPLICATE KEY UPDATE pa = 98
=> 1 affected
=> Records: 3  Duplicates: 2  Warnings: 2
=> 2 raised: Warning 1452, Warning 1452
DELETE IGNORE FROM pa
=> 1 affected
SELECT * FROM pa ORDER BY id
=> '2' | 'bob'
=> '13' | 'cyd'
SELECT * FROM ch ORDER BY id
=> '1' | '2'
=> '3' | '13'

-- The names of the keys decide whether a cascade removes a child before it can protect its other parent.
CREATE TABLE team (id INT PRIMARY KEY)
=> ok
CREATE TABLE plan (id INT PRIMARY KEY, team INT, CONSTRAINT m FOREIGN KEY (team) REFERENCES team (id) ON DELETE CASCADE)
=> ok
CREATE TABLE early (plan INT, team INT, FOREIGN KEY (plan) REFERENCES plan (id),
  CONSTRAINT a FOREIGN KEY (team) REFERENCES team (id) ON DELETE CASCADE)
=> ok
CREATE TABLE late (plan INT, team INT, FOREIGN KEY (plan) REFERENCES plan (id),
  CONSTRAINT z FOREIGN KEY (team) REFERENCES team (id) ON DELETE CASCADE)
=> ok
INSERT INTO team VALUES (1), (2), (3)
=> 3 affected
INSERT INTO plan VALUES (1, 1), (2, 2), (3, 3)
=> 3 affected
INSERT INTO early VALUES (1, 1)
=> 1 affected
INSERT INTO late VALUES (2, 2), (3, 2)
=> 2 affected
DELETE FROM team WHERE id = 1
=> 1 affected
DELETE FROM team WHERE id = 2
=> error 1451
DELETE FROM late WHERE plan = 2
=> 1 affected
DELETE FROM team
=> 2 affected

-- An earlier cascade frees a parent only from the children that it has removed.
CREATE TABLE person (id INT PRIMARY KEY)
=> ok
CREATE TABLE post (author INT, editor INT, CONSTRAINT p1 FOREIGN KEY (author) REFERENCES person (id) ON DELETE CASCADE,
  CONSTRAINT p2 FOREIGN KEY (editor) REFERENCES person (id))
=> ok
INSERT INTO person VALUES (1), (2), (3), (4), (5)
=> 5 affected
INSERT INTO post VALUES (1, 2), (2, NULL), (3, 3), (5, 4)
=> 4 affected
REPLACE INTO person VALUES (2)
=> error 1451
REPLACE INTO person VALUES (3)
=> 1 affected
=! 2 affected
DELETE FROM person WHERE id >= 4
=> error 1451
DELETE FROM person WHERE id <= 2
=> 2 affected
SELECT * FROM post
=> '5' | '4'

-- The same order holds below a cascade.
CREATE TABLE org (id INT PRIMARY KEY)
=> ok
ALTER TABLE team ADD org INT, ADD FOREIGN KEY (org) REFERENCES org (id) ON DELETE CASCADE
=> ok
INSERT INTO org VALUES (1), (2)
=> 2 affected
INSERT INTO team VALUES (1, 1), (2, 2)
=> 2 affected
INSERT INTO plan VALUES (1, 1), (2, 2)
=> 2 affected
INSERT INTO early VALUES (1, 1)
=> 1 affected
INSERT INTO late VALUES (2, 2)
=> 1 affected
DELETE FROM org WHERE id = 2
=> error 1451
DELETE FROM org WHERE id = 1
=> 1 affected

-- A key that is assigned its own value sets off no cascade.
CREATE TABLE account (id VARCHAR(9) PRIMARY KEY, n INT)
=> ok
CREATE TABLE profile (id VARCHAR(9) PRIMARY KEY, FOREIGN KEY (id) REFERENCES account (id) ON UPDATE CASCADE)
=> ok
CREATE TABLE photo (profile VARCHAR(9), FOREIGN KEY (profile) REFERENCES profile (id))
=> ok
INSERT INTO account VALUES ('a', 0)
=> 1 affected
INSERT INTO profile VALUES ('a')
=> 1 affected
INSERT INTO photo VALUES ('a')
=> 1 affected
UPDATE account SET id = 'a', n = 1
=> 1 affected
UPDATE account SET id = 'b', n = 1
=> error 1451

-- Other storage engines discard their foreign keys, here with a warning.
CREATE TABLE mp (id INT PRIMARY KEY) ENGINE=MyISAM
=> ok
[w] CREATE TABLE mc (p INT, FOREIGN KEY (p) REFERENCES mp (id)) ENGINE=MyISAM
=> ok
=! ok
=! 1 raised: Warning 1105
[w] CREATE TABLE hc (p INT) ENGINE=MEMORY
=> ok
ALTER TABLE hc ADD FOREIGN KEY (p) REFERENCES mp (id)
=> ok
SELECT @@warning_count
=> '0'
=! '1'
INSERT INTO mp VALUES (1)
=> 1 affected
INSERT INTO mc VALUES (1)
=> 1 affected
REPLACE INTO mp VALUES (1)
=> 2 affected
DELETE FROM mp
=> 1 affected
