-- CHECK. Its error numbers and generated names are MySQL 8's.
CREATE TABLE c (id INT PRIMARY KEY, n INT CHECK (n >= 0), s VARCHAR(9), k ENUM('a', 'b') DEFAULT 'a', a DATE, b DATE, p DECIMAL(6,2),
  CONSTRAINT known CHECK (s IN ('new', 'it''s') OR CHAR_LENGTH(s) > 5), CONSTRAINT ordered CHECK (c.a <= b AND a > '2020-1-1'),
  CONSTRAINT `pri ce` CHECK (p BETWEEN 0.01 AND 99.99))
=> ok
INSERT INTO c (id, n, s, a, b, p) VALUES (1, 0, 'NEW', '2020-01-02', '2020-01-02', 0.01), (2, NULL, 'it''s', NULL, NULL, 99.99)
=> 2 affected
INSERT INTO c (id, n) VALUES (3, -1)
=> error 4025
=! error 3819
INSERT INTO c (id, s) VALUES (3, 'äöüäö')
=> error 4025
=! error 3819
INSERT INTO c (id, a) VALUES (3, '2020-01-01')
=> error 4025
=! error 3819
INSERT INTO c (id, p) VALUES (3, 0.004)
=> error 4025
=! error 3819
UPDATE c SET b = '2020-01-01'
=> error 4025
=! error 3819
INSERT INTO c (id) VALUES (1) ON DUPLICATE KEY UPDATE n = -1
=> error 4025
=! error 3819
REPLACE INTO c (id, n) VALUES (1, -1)
=> error 4025
=! error 3819
INSERT IGNORE INTO c (id, n) VALUES (3, -1), (4, 4)
=> 1 affected
UPDATE IGNORE c SET n = n - 1
=> 1 affected
SELECT id, n, s FROM c ORDER BY id
=> '1' | '0' | 'NEW'
=> '2' | NULL | 'it's'
=> '4' | '3' | NULL
-- The rest of the definition holds, also after a copy.
ALTER TABLE c MODIFY id BIGINT, ADD m INT NOT NULL DEFAULT 1 CHECK (m > 0)
=> ok
INSERT INTO c (id, k) VALUES (5, 'z')
=> error 1265
INSERT INTO c (id, m) VALUES (5, 0)
=> error 4025
=! error 3819
INSERT INTO c (id, n) VALUES (5, -1)
=> error 4025
=! error 3819
ALTER TABLE c ADD CONSTRAINT small CHECK (n < 3)
=> error 4025
=! error 3819
ALTER TABLE c ADD CONSTRAINT small CHECK (n < 4)
=> ok
ALTER TABLE c ADD CONSTRAINT small CHECK (n < 9)
=> error 1826
=! error 3822
ALTER TABLE c DROP CONSTRAINT known
=> ok
ALTER TABLE c DROP CONSTRAINT known
=> error 1091
UPDATE c SET s = 'x'
=> 3 affected
ALTER TABLE c DROP COLUMN b
=> error 1054
=! error 3959
ALTER TABLE c DROP COLUMN m, DROP COLUMN p
=> ok
RENAME TABLE c TO d
=> ok
SELECT constraint_name FROM information_schema.table_constraints WHERE table_name = 'd' AND constraint_type = 'CHECK' ORDER BY 1
=> 'n'
=> 'ordered'
=> 'small'
=! 'c_chk_1'
=! 'ordered'
=! 'small'
CREATE TABLE e LIKE d
=> ok
INSERT INTO e (id, n) VALUES (1, 4)
=> error 4025
=! error 3819
CREATE TABLE f (n INT, CHECK (x > 0))
=> error 1054
CREATE TABLE f (n INT AUTO_INCREMENT PRIMARY KEY CHECK (n > 0))
=> error 1901
=! error 3818
-- C SQLite could not run these.
CREATE TABLE g (s TEXT CHECK (s REGEXP '^a'))
=> ok
CREATE TABLE h (s TEXT CHECK (s > 0))
=> ok
CREATE TABLE i (d DATE CHECK (d < NOW()))
=> error 1901
=! error 1235
-- DROP CHECK drops no other constraint. MariaDB lacks the form.
CREATE TABLE z (a INT, CONSTRAINT k UNIQUE (a))
=> ok
ALTER TABLE z DROP CHECK k
=> error 1064
=! error 3821
INSERT INTO z VALUES (1), (1)
=> error 1062
