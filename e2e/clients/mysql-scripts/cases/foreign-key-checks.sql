-- foreign_key_checks changes inside a transaction, in both kinds of transactions.
CREATE TABLE p (id INT PRIMARY KEY)
=> ok
CREATE TABLE c (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE)
=> ok
BEGIN
=> ok
INSERT INTO p VALUES (1), (2)
=> 2 affected
INSERT INTO c VALUES (1, 1)
=> 1 affected
INSERT INTO c VALUES (2, 2)
=> 1 affected
SET foreign_key_checks = 0
=> ok
INSERT INTO c VALUES (3, 9)
=> 1 affected
DELETE FROM p WHERE id = 1
=> 1 affected
SET foreign_key_checks = 1
=> ok
INSERT INTO c VALUES (4, 9)
=> error 1452
DELETE FROM p WHERE id = 2
=> 1 affected
SET foreign_key_checks = 0
=> ok
COMMIT
=> ok
SELECT * FROM c ORDER BY id
=> '1' | '1'
=> '3' | '9'
INSERT INTO c VALUES (5, 9)
=> 1 affected
BEGIN
=> ok
INSERT INTO c VALUES (6, 9)
=> 1 affected
SET foreign_key_checks = 1
=> ok
INSERT INTO c VALUES (7, 9)
=> error 1452
COMMIT
=> ok
INSERT INTO c VALUES (7, 9)
=> error 1452
-- MariaDB has one kind.
SET tidegate_transactions = 'concurrent'
=> error 1193
=! ok
BEGIN
=> ok
SELECT COUNT(*) FROM c
=> '4'
SET foreign_key_checks = 0
=> ok
INSERT INTO c VALUES (8, 9)
=> 1 affected
-- The transaction is suspended for this write, and replayed after it.
[other] INSERT INTO p VALUES (3)
=> 1 affected
SET foreign_key_checks = 1
=> ok
INSERT INTO c VALUES (9, 9)
=> error 1452
INSERT INTO c VALUES (9, 3)
=> 1 affected
COMMIT
=> ok
SELECT * FROM c ORDER BY id
=> '1' | '1'
=> '3' | '9'
=> '5' | '9'
=> '6' | '9'
=> '8' | '9'
=> '9' | '3'
BEGIN
=> ok
SET foreign_key_checks = 0
=> ok
DROP TABLE p
=> ok
SET foreign_key_checks = 1
=> ok
SELECT COUNT(*) FROM c
=> '6'
