-- These cases have the form of those of constraints.py, and include MariaDB's collations.

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (s <> t), UNIQUE KEY k (s(3))) COLLATE utf8mb4_nopad_bin
=> ok
UPDATE IGNORE c SET u = 1 WHERE id = 11
=> 0 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ABC2', 'ábc', x'000103', 7, 3, 9223372036854775807, -1.5), (11, 'жук', 'ábc', 'é2', NULL, 3, 0, 1234567890123456.01)
=> 2 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ab', NULL, x'00', 4294967295, 3, 9223372036854775807, 1234567890123456.02), (1, 'ЖУКИ', 'e', 'é2', 7, 18446744073709551614, 9223372036854775807, 0)
=> 2 affected
UPDATE IGNORE c SET s = 'É' WHERE id = 0
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'abc1', '', NULL, 7, 18446744073709551615, 5, -1.5)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, ' ', 'ЖУКИ', x'ff00', 0, 0, -9223372036854775808, 0)
=> 1 affected
ALTER TABLE c ADD x INT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'жук', 'É', NULL, 7, 18446744073709551614, 1, 0)
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'ABC2', 'жук', 'é2', NULL, 3, 9223372036854775807, -1234567890123456.01)
=> 3 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'É', 'жук', x'000102', 4294967295, 18446744073709551615, 0, -1.5) ON DUPLICATE KEY UPDATE s = ' '
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, ' ', 'ab x', 'é2', 7, 18446744073709551615, 1, 0) ON DUPLICATE KEY UPDATE w = 3
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ábc', 'ABC2', x'000103', 0, 0, -9223372036854775808, -1.5), (5, 'e ', 'e ', x'0001', 7, 3, NULL, -1234567890123456.01)
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ЖУКИ', ' ', 'é1', 0, 18446744073709551614, -9223372036854775808, 1234567890123456.02), (9, ' ', 'É', 'é1', 7, 18446744073709551615, 5, 0)
=> 0 affected
ALTER TABLE c MODIFY u BIGINT
=> ok
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'É', '', x'00', 0, 18446744073709551614, -9223372036854775808, 0)
=> 2 affected
UPDATE IGNORE c SET w = 9223372036854775808 WHERE id = 0
=> 1 affected
UPDATE c SET d = 1234567890123456.02 WHERE id = 3
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'é', 'e ', x'0001', NULL, 18446744073709551615, 5, -1234567890123456.01), (1, 'жук', ' ', x'00', 0, 9223372036854775808, NULL, 1234567890123456.01)
=> 1 affected
UPDATE c SET u = 1 WHERE id = 2
=> 1 affected
UPDATE c SET d = -1234567890123456.01 WHERE id = 2
=> 0 affected
SELECT * FROM c ORDER BY id
=> '0' | 'É' | '' | x'00' | '0' | '9223372036854775808' | '-9223372036854775808' | '0.00' | 'É' | NULL
=> '1' | 'ЖУКИ' | 'e' | 'é2' | '7' | '18446744073709551614' | '9223372036854775807' | '0.00' | 'eЖУКИ' | NULL
=> '2' | 'ABC2' | 'жук' | 'é2' | '1' | '3' | '9223372036854775807' | '-1234567890123456.01' | 'жукABC2' | NULL
=> '3' | 'abc1' | '' | NULL | '7' | '18446744073709551615' | '5' | '1234567890123456.02' | 'abc1' | NULL
=> '4' | 'é' | 'e ' | x'0001' | NULL | '18446744073709551615' | '5' | '-1234567890123456.01' | 'e é' | NULL
=> '6' | 'ab' | NULL | x'00' | '4294967295' | '3' | '9223372036854775807' | '1234567890123456.02' | NULL | NULL
=> '7' | ' ' | 'ab x' | 'é2' | '7' | '18446744073709551615' | '1' | '0.00' | 'ab x ' | NULL
=> '10' | 'ábc' | 'ABC2' | x'000103' | '0' | '0' | '-9223372036854775808' | '-1.50' | 'ABC2ábc' | NULL
=> '11' | 'жук' | 'ábc' | 'é2' | NULL | '3' | '0' | '1234567890123456.01' | 'ábcжук' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (t BETWEEN 'a' AND 'É'), UNIQUE KEY k (s(2), u)) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'e', 'ab', x'000102', 1, 9223372036854775808, NULL, 1234567890123456.01), (8, 'e ', 'ábc', NULL, 1, 3, 0, 1234567890123456.02)
=> 1 affected
UPDATE IGNORE c SET t = 'жук' WHERE id = 10
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'e', 'É', 'é2', 1, 18446744073709551615, 9223372036854775807, 0)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ab x', 'жук', x'0001', 4294967295, 3, NULL, 1234567890123456.02) ON DUPLICATE KEY UPDATE d = -1234567890123456.01
=> error 4025
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'é', 'ábc', NULL, NULL, 0, -9223372036854775808, -1234567890123456.01), (4, 'ab', 'ЖУКИ', x'ff00', 4294967295, 3, 5, 1234567890123456.01)
=> 1 affected
UPDATE c SET u = 0 WHERE id = 1
=> 0 affected
ALTER TABLE c ADD x INT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'жук', 'ABC2', 'é1', 7, 18446744073709551615, 1, 1234567890123456.01) ON DUPLICATE KEY UPDATE s = ' '
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'жук', 'e', NULL, NULL, 18446744073709551615, -2, 1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ЖУКИ', 'abc1', x'ff00', 1, 0, NULL, -1234567890123456.01)
=> 1 affected
UPDATE c SET n = 5 WHERE id = 11
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'жук', '', x'000102', 7, 18446744073709551615, 0, 1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e ', 'abc1', x'000103', 7, 3, -9223372036854775808, -1.5), (7, 'ab', 'жук', x'000102', NULL, 9223372036854775808, 1, -1234567890123456.01)
=> error 4025
ALTER TABLE c FORCE
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'жук', 'ab x', x'ff00', 0, 0, -2, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'é', 'ABC2', NULL, 4294967295, 3, -2, -1.5)
=> 1 affected
UPDATE IGNORE c SET d = 1234567890123456.02 WHERE id = 0
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'É', 'ЖУКИ', x'0001', 4294967295, 0, -2, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'жук', 'ábc', x'00', 7, 18446744073709551615, 1, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'ABC2', 'é1', 0, 9223372036854775808, -9223372036854775808, -1.5)
=> 1 affected
SELECT * FROM c ORDER BY id
=> '0' | 'é' | 'ábc' | NULL | NULL | '0' | '-9223372036854775808' | '1234567890123456.02' | 'ábcé' | NULL
=> '1' | 'ábc' | 'ABC2' | 'é1' | '0' | '9223372036854775808' | '-9223372036854775808' | '-1.50' | 'ABC2ábc' | NULL
=> '3' | 'жук' | 'ab x' | x'FF00' | '0' | '0' | '-2' | '1234567890123456.02' | 'ab xжук' | NULL
=> '4' | 'жук' | 'e' | NULL | NULL | '18446744073709551615' | '-2' | '1234567890123456.01' | 'eжук' | NULL
=> '6' | 'é' | 'ABC2' | NULL | '4294967295' | '3' | '-2' | '-1.50' | 'ABC2é' | NULL
=> '7' | 'жук' | 'ABC2' | 'é1' | '7' | '18446744073709551615' | '1' | '1234567890123456.01' | 'ABC2жук' | NULL
=> '9' | 'e' | 'ab' | x'000102' | '1' | '9223372036854775808' | NULL | '1234567890123456.01' | 'abe' | NULL
=> '10' | 'ЖУКИ' | 'abc1' | x'FF00' | '1' | '0' | NULL | '-1234567890123456.01' | 'abc1ЖУКИ' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (s(2), u)) COLLATE utf8mb4_nopad_bin
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'abc1', NULL, x'000103', NULL, 18446744073709551615, -2, 1234567890123456.01) ON DUPLICATE KEY UPDATE d = 1234567890123456.01
=> 1 affected
UPDATE c SET w = 9223372036854775808 WHERE id = 10
=> 0 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (9, ' ', 'ABC2', x'ff00', 4294967295, 18446744073709551614, 0, 1234567890123456.02), (4, 'ЖУКИ', 'é', 'é1', 7, 9223372036854775808, 1, 1234567890123456.01)
=> 2 affected
UPDATE IGNORE c SET w = 9223372036854775808 WHERE id = 9
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ЖУКИ', NULL, x'000103', 1, 18446744073709551615, NULL, 1234567890123456.02)
=> error 1062
UPDATE IGNORE c SET d = 1234567890123456.01 WHERE id = 9
=> 1 affected
ALTER TABLE c ADD CONSTRAINT ck CHECK (d < 1234567890123456.02)
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ab x', 'ab', x'ff00', NULL, 18446744073709551614, 5, -1234567890123456.01)
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'É', 'ab x', x'00', 0, 0, NULL, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ЖУКИ', 'É', 'é2', 7, 18446744073709551615, 0, 1234567890123456.02)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ЖУКИ', ' ', 'é2', 1, 0, -9223372036854775808, 1234567890123456.02)
=> error 4025
UPDATE IGNORE c SET u = 0 WHERE id = 4
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ЖУКИ', 'ábc', x'000103', NULL, 9223372036854775808, NULL, 1234567890123456.02), (0, 'ЖУКИ', 'жук', 'é1', 7, 0, 5, 1234567890123456.02)
=> error 4025
ALTER TABLE c FORCE
=> ok
UPDATE c SET u = 1 WHERE id = 9
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'жук', 'ab', NULL, NULL, 3, -9223372036854775808, -1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, ' ', 'é', x'000103', NULL, 18446744073709551615, 9223372036854775807, 1234567890123456.01) ON DUPLICATE KEY UPDATE w = 3
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'e ', 'e', x'0001', 7, 3, 9223372036854775807, -1234567890123456.01), (5, ' ', ' ', x'0001', 7, 9223372036854775808, -2, 1234567890123456.01)
=> error 1062
UPDATE IGNORE c SET s = 'ab x' WHERE id = 9
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'é', 'abc1', x'ff00', NULL, 0, 0, -1234567890123456.01)
=> 1 affected
SELECT * FROM c ORDER BY id
=> '1' | 'abc1' | NULL | x'000103' | NULL | '18446744073709551615' | '-2' | '1234567890123456.01' | NULL
=> '2' | 'жук' | 'ab' | NULL | NULL | '3' | '-9223372036854775808' | '-1234567890123456.01' | 'abжук'
=> '3' | 'é' | 'abc1' | x'FF00' | NULL | '0' | '0' | '-1234567890123456.01' | 'abc1é'
=> '4' | 'ЖУКИ' | 'é' | 'é1' | '0' | '9223372036854775808' | '1' | '1234567890123456.01' | 'éЖУКИ'
=> '6' | 'É' | 'ab x' | x'00' | '0' | '0' | NULL | '0.00' | 'ab xÉ'
=> '8' | 'ab x' | 'ab' | x'FF00' | NULL | '18446744073709551614' | '5' | '-1234567890123456.01' | 'abab x'
=> '9' | 'ab x' | 'ABC2' | x'FF00' | '1' | '9223372036854775808' | '0' | '1234567890123456.01' | 'ABC2ab x'
=> '10' | ' ' | 'é' | x'000103' | NULL | '18446744073709551615' | '9223372036854775807' | '1234567890123456.01' | 'é '
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (s(2), u)) COLLATE utf8mb4_unicode_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ЖУКИ', NULL, 'é1', 7, 9223372036854775808, -2, -1.5)
=> 1 affected
UPDATE c SET d = 1234567890123456.02 WHERE id = 7
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'é', 'ЖУКИ', x'000103', 0, 18446744073709551615, 0, -1.5), (9, 'abc1', 'abc1', 'é2', 7, 9223372036854775808, NULL, 1234567890123456.01)
=> 2 affected
UPDATE c SET d = -1.5 WHERE id = 8
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ABC2', 'жук', NULL, 7, 18446744073709551614, 9223372036854775807, -1.5)
=> error 1062
UPDATE IGNORE c SET u = 4294967295 WHERE id = 4
=> 0 affected
ALTER TABLE c ADD CONSTRAINT ck CHECK (w + 1 > 1)
=> error 1690
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ab', '', x'000103', 4294967295, 3, NULL, 0), (1, 'ab', 'ab x', x'00', 4294967295, 0, 5, 0)
=> 1 affected
UPDATE c SET s = 'ábc' WHERE id = 2
=> 0 affected
UPDATE IGNORE c SET t = 'É' WHERE id = 5
=> 0 affected
UPDATE IGNORE c SET w = 3 WHERE id = 6
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e', 'É', x'000103', 4294967295, 9223372036854775808, 9223372036854775807, -1.5)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'É', 'ab', x'00', 0, 9223372036854775808, -2, -1.5)
=> error 1062
ALTER TABLE c MODIFY u BIGINT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'жук', '', x'0001', 1, 18446744073709551615, 1, 1234567890123456.02)
=> 1 affected
UPDATE c SET t = 'ábc' WHERE id = 5
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'e ', '', NULL, 0, 18446744073709551615, -2, -1.5)
=> error 1062
UPDATE c SET w = 18446744073709551614 WHERE id = 4
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, '', 'ab x', 'é1', NULL, 0, 1, 0) ON DUPLICATE KEY UPDATE b = 'é1'
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'É', 'ab', 'é1', 0, 0, NULL, -1.5), (1, 'e', 'É', x'ff00', 1, 3, -9223372036854775808, 1234567890123456.01)
=> 1 affected
SELECT * FROM c ORDER BY id
=> '1' | 'e' | 'É' | x'FF00' | '1' | '3' | '-9223372036854775808' | '1234567890123456.01' | 'Ée'
=> '4' | 'жук' | '' | x'0001' | '1' | '18446744073709551614' | '1' | '1234567890123456.02' | 'жук'
=> '6' | 'ab' | '' | x'000103' | '4294967295' | '3' | NULL | '0.00' | 'ab'
=> '7' | 'ЖУКИ' | NULL | 'é1' | '7' | '9223372036854775808' | '-2' | '1234567890123456.02' | NULL
=> '8' | '' | 'ab x' | 'é1' | NULL | '0' | '1' | '0.00' | 'ab x'
=> '9' | 'abc1' | 'abc1' | 'é2' | '7' | '9223372036854775808' | NULL | '1234567890123456.01' | 'abc1abc1'
=> '11' | 'é' | 'ЖУКИ' | x'000103' | '0' | '18446744073709551615' | '0' | '-1.50' | 'ЖУКИé'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (g(2)), CONSTRAINT ck CHECK (s <> '')) COLLATE utf8mb4_general_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ábc', 'e', x'00', 4294967295, 9223372036854775808, NULL, 0)
=> 1 affected
UPDATE IGNORE c SET w = 18446744073709551615 WHERE id = 5
=> 0 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ábc', 'é', x'000103', 4294967295, 9223372036854775808, -2, 1234567890123456.02), (10, 'ab', 'É', 'é2', NULL, 18446744073709551614, 0, 0)
=> 0 affected
UPDATE IGNORE c SET s = ' ' WHERE id = 10
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ábc', 'É', x'ff00', 7, 0, 5, 0)
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'e ', 'e ', x'ff00', NULL, 0, -2, 0)
=> 1 affected
ALTER TABLE c ADD x INT
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ábc', 'ABC2', x'0001', 1, 18446744073709551614, -2, -1234567890123456.01), (9, 'e', 'жук', x'ff00', 7, 0, 9223372036854775807, 1234567890123456.01)
=> 2 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'e', '', 'é1', 4294967295, 18446744073709551615, 0, -1234567890123456.01)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, '', ' ', x'000102', 1, 9223372036854775808, -9223372036854775808, 0), (0, 'ab x', '', 'é2', 0, 0, -9223372036854775808, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'É', 'ab', x'ff00', 1, 3, -2, 1234567890123456.02), (3, 'ábc', 'жук', NULL, 0, 9223372036854775808, 0, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ЖУКИ', ' ', x'00', 7, 3, -9223372036854775808, 1234567890123456.02)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (1, ' ', 'ЖУКИ', x'000103', 7, 9223372036854775808, 5, 1234567890123456.02), (7, 'ЖУКИ', NULL, 'é2', 4294967295, 0, 1, -1.5)
=> 1 affected
ALTER TABLE c MODIFY u BIGINT
=> ok
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ab x', ' ', x'000103', 0, 18446744073709551614, 0, -1234567890123456.01)
=> 2 affected
UPDATE IGNORE c SET w = 3 WHERE id = 2
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'e', 'ab x', 'é1', 0, 3, 1, -1234567890123456.01)
=> error 1062
UPDATE IGNORE c SET b = x'000103' WHERE id = 5
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ábc', 'ЖУКИ', 'é2', 4294967295, 18446744073709551615, 5, 1234567890123456.02)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (5, ' ', 'ab', x'000103', 1, 0, 1, -1.5), (0, '', NULL, 'é1', 4294967295, 18446744073709551615, 0, -1.5)
=> 0 affected
SELECT * FROM c ORDER BY id
=> '4' | 'ábc' | 'e' | x'00' | '4294967295' | '9223372036854775808' | NULL | '0.00' | 'eábc' | NULL
=> '6' | 'ábc' | 'ABC2' | x'0001' | '1' | '18446744073709551614' | '-2' | '-1234567890123456.01' | 'ABC2ábc' | NULL
=> '7' | 'ЖУКИ' | NULL | 'é2' | '4294967295' | '0' | '1' | '-1.50' | NULL | NULL
=> '9' | 'ab x' | ' ' | x'000103' | '0' | '18446744073709551614' | '0' | '-1234567890123456.01' | ' ab x' | NULL
=> '10' | 'e' | '' | 'é1' | '4294967295' | '18446744073709551615' | '0' | '-1234567890123456.01' | 'e' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (s IN ('e', 'abc', 'жук', 'ab')), UNIQUE KEY k (g(2))) COLLATE utf8mb4_general_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'É', ' ', 'é1', 0, 3, 0, -1.5), (4, 'É', NULL, x'ff00', 4294967295, 18446744073709551614, -9223372036854775808, 1234567890123456.01)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'жук', 'ab', NULL, NULL, 9223372036854775808, 5, 1234567890123456.01), (2, 'e ', 'e', 'é1', 0, 18446744073709551614, 0, -1234567890123456.01)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'é', ' ', x'0001', 0, 18446744073709551615, 5, 1234567890123456.02)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ABC2', 'é', x'ff00', 0, 18446744073709551614, NULL, 1234567890123456.01), (9, 'ABC2', 'ABC2', x'00', NULL, 3, 5, 0)
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'é', 'abc1', NULL, 0, 9223372036854775808, 0, -1.5)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ab x', 'e', x'00', 7, 0, 1, 1234567890123456.02)
=> error 4025
ALTER TABLE c ADD x INT
=> ok
UPDATE IGNORE c SET w = 18446744073709551614 WHERE id = 0
=> 0 affected
UPDATE c SET t = 'ABC2' WHERE id = 4
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'é', 'ЖУКИ', x'000103', 4294967295, 3, -9223372036854775808, 0) ON DUPLICATE KEY UPDATE t = 'ab'
=> 1 affected
UPDATE IGNORE c SET b = x'ff00' WHERE id = 8
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'ábc', 'é', x'000103', 0, 9223372036854775808, 5, 0)
=> error 1062
UPDATE c SET s = 'abc1' WHERE id = 5
=> 0 affected
ALTER TABLE c MODIFY s VARCHAR(12) NOT NULL
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e ', 'ábc', x'ff00', 1, 3, -2, -1.5)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ABC2', 'ab', NULL, 0, 0, -2, -1234567890123456.01), (9, 'e', 'é', 'é1', 1, 9223372036854775808, 9223372036854775807, 1234567890123456.01)
=> error 4025
UPDATE c SET n = NULL WHERE id = 3
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'abc1', 'e ', x'000103', 1, 0, -2, -1.5) ON DUPLICATE KEY UPDATE d = 1234567890123456.02
=> error 4025
UPDATE c SET t = NULL WHERE id = 8
=> 1 affected
UPDATE c SET t = 'e' WHERE id = 6
=> 0 affected
SELECT * FROM c ORDER BY id
=> '1' | 'É' | ' ' | 'é1' | '0' | '3' | '0' | '-1.50' | ' É' | NULL
=> '2' | 'e ' | 'e' | 'é1' | '0' | '18446744073709551614' | '0' | '-1234567890123456.01' | 'ee ' | NULL
=> '3' | 'é' | 'ЖУКИ' | x'000103' | '4294967295' | '3' | NULL | '0.00' | 'ЖУКИé' | NULL
=> '4' | 'É' | NULL | x'FF00' | '4294967295' | '18446744073709551614' | '-9223372036854775808' | '1234567890123456.01' | NULL | NULL
=> '8' | 'é' | NULL | x'FF00' | '0' | '9223372036854775808' | '0' | '-1.50' | NULL | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, UNIQUE KEY (id), CONSTRAINT ck CHECK (w - u >= 0)) COLLATE utf8mb4_unicode_nopad_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ab x', 'ab', x'0001', 0, 18446744073709551615, 1, -1.5), (4, 'ABC2', 'ab', x'00', NULL, 18446744073709551614, 5, 1234567890123456.01)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ABC2', 'ábc', x'00', 7, 18446744073709551615, -2, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'e ', 'É', x'ff00', NULL, 9223372036854775808, -2, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, '', 'ab x', x'ff00', NULL, 0, 5, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'ábc', x'ff00', 1, 3, 5, -1.5)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ABC2', 'abc1', 'é2', 0, 3, -2, 0), (6, 'abc1', 'e ', 'é1', NULL, 3, -2, -1.5)
=> error 1062
ALTER TABLE c ADD PRIMARY KEY (s(3))
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'жук', 'ábc', 'é2', 0, 18446744073709551614, 9223372036854775807, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ab x', ' ', x'ff00', NULL, 18446744073709551614, -2, -1234567890123456.01) ON DUPLICATE KEY UPDATE t = NULL
=> 2 affected
UPDATE c SET d = -1.5 WHERE id = 3
=> 0 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'É', 'e', x'0001', 4294967295, 18446744073709551614, -9223372036854775808, 1234567890123456.02), (6, 'ЖУКИ', '', 'é2', NULL, 0, -2, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, '', 'e ', x'00', 0, 0, NULL, 0), (4, 'e ', 'É', x'0001', NULL, 18446744073709551614, 5, 1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'é', 'É', x'ff00', NULL, 9223372036854775808, 9223372036854775807, 1234567890123456.01)
=> error 1062
ALTER TABLE c FORCE
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'é', 'e', x'00', 4294967295, 3, 1, 0), (1, ' ', NULL, x'000103', 0, 18446744073709551615, 1, -1234567890123456.01)
=> error 1690
UPDATE c SET s = 'ab' WHERE id = 3
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'é', 'ab x', x'0001', 1, 0, -2, -1.5)
=> error 1690
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ábc', 'É', x'000103', 4294967295, 0, 5, 1234567890123456.01), (4, 'ábc', 'abc1', 'é2', NULL, 18446744073709551615, 5, 1234567890123456.02)
=> error 1690
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, '', NULL, 'é1', 1, 3, 0, 1234567890123456.02), (6, 'жук', NULL, NULL, NULL, 0, NULL, 0)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'abc1', 'É', x'00', NULL, 9223372036854775808, -2, -1234567890123456.01)
=> error 1062
SELECT * FROM c ORDER BY id
=> '1' | 'e ' | 'É' | x'FF00' | NULL | '9223372036854775808' | '-2' | '0.00' | 'Ée '
=> '4' | 'ABC2' | 'ab' | x'00' | NULL | '18446744073709551614' | '5' | '1234567890123456.01' | 'abABC2'
=> '6' | 'ЖУКИ' | '' | 'é2' | NULL | '0' | '-2' | '0.00' | 'ЖУКИ'
=> '7' | 'ABC2' | NULL | x'00' | '7' | '18446744073709551615' | '-2' | '1234567890123456.02' | NULL
=> '11' | 'ab x' | 'ab' | x'0001' | '0' | '18446744073709551615' | '1' | '-1.50' | 'abab x'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (s(1), g), CONSTRAINT ck CHECK (d <> 1234567890123456.01)) COLLATE utf8mb4_unicode_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'abc1', NULL, x'000103', 0, 3, 0, -1234567890123456.01)
=> 1 affected
UPDATE c SET t = 'ab x' WHERE id = 7
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'abc1', 'ab x', x'ff00', 4294967295, 3, 1, 1234567890123456.02)
=> 1 affected
UPDATE c SET u = 7 WHERE id = 9
=> 0 affected
UPDATE IGNORE c SET t = NULL WHERE id = 6
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ab', NULL, 'é2', 4294967295, 18446744073709551614, 5, 1234567890123456.02)
=> 1 affected
ALTER TABLE c ADD x INT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ábc', 'abc1', x'ff00', 1, 9223372036854775808, 5, -1234567890123456.01)
=> 1 affected
UPDATE c SET t = 'e' WHERE id = 11
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'abc1', 'É', x'0001', 1, 18446744073709551614, 5, 1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ab x', ' ', x'000103', 4294967295, 3, 0, -1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'é', 'abc1', NULL, NULL, 18446744073709551615, 0, 1234567890123456.02)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ABC2', 'abc1', x'ff00', 7, 18446744073709551615, 1, 0), (0, 'ab x', 'жук', 'é2', 0, 9223372036854775808, 0, 0)
=> 0 affected
ALTER TABLE c MODIFY u BIGINT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'e ', 'жук', 'é2', 0, 18446744073709551615, NULL, 1234567890123456.02)
=> 1 affected
UPDATE IGNORE c SET d = 1234567890123456.01 WHERE id = 9
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ab', 'ab', 'é2', 7, 18446744073709551614, 1, 0), (11, 'É', 'e', x'ff00', 4294967295, 9223372036854775808, -9223372036854775808, 1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, ' ', NULL, x'0001', 0, 18446744073709551615, 9223372036854775807, 0)
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ЖУКИ', 'ЖУКИ', x'000102', 7, 18446744073709551615, NULL, 0)
=> 2 affected
UPDATE IGNORE c SET u = 4294967295 WHERE id = 11
=> 0 affected
SELECT * FROM c ORDER BY id
=> '0' | 'ab' | NULL | 'é2' | '4294967295' | '18446744073709551614' | '5' | '1234567890123456.02' | NULL | NULL
=> '1' | ' ' | NULL | x'0001' | '0' | '18446744073709551615' | '9223372036854775807' | '0.00' | NULL | NULL
=> '2' | 'abc1' | 'ab x' | x'FF00' | '4294967295' | '3' | '1' | '1234567890123456.02' | 'ab xabc1' | NULL
=> '6' | 'ábc' | 'abc1' | x'FF00' | '1' | '9223372036854775808' | '5' | '-1234567890123456.01' | 'abc1ábc' | NULL
=> '8' | 'ЖУКИ' | 'ЖУКИ' | x'000102' | '7' | '18446744073709551615' | NULL | '0.00' | 'ЖУКИЖУКИ' | NULL
=> '10' | 'abc1' | NULL | x'000103' | '0' | '3' | '0' | '-1234567890123456.01' | NULL | NULL
=> '11' | 'ab x' | ' ' | x'000103' | '4294967295' | '3' | '0' | '-1234567890123456.01' | ' ab x' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (COALESCE(t, s) <> 'жук')) COLLATE utf8mb4_unicode_ci
=> ok
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ab', 'ABC2', x'0001', 7, 0, 5, 1234567890123456.01)
=> 1 affected
UPDATE IGNORE c SET s = 'é' WHERE id = 10
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ЖУКИ', 'e', x'000103', 7, 3, -9223372036854775808, 1234567890123456.02) ON DUPLICATE KEY UPDATE s = 'e '
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ЖУКИ', 'e ', x'0001', 4294967295, 3, 5, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'жук', 'ab', x'000103', 4294967295, 18446744073709551614, 1, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'e ', 'é', x'ff00', 0, 9223372036854775808, 5, -1234567890123456.01)
=> 1 affected
ALTER TABLE c ADD UNIQUE KEY k (s(1))
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, '', 'ábc', x'ff00', 0, 18446744073709551614, NULL, 0)
=> 1 affected
UPDATE c SET n = 1 WHERE id = 4
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ABC2', 'ab', x'000103', NULL, 18446744073709551615, 9223372036854775807, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'e', 'ab', x'ff00', 4294967295, 18446744073709551614, 0, 0) ON DUPLICATE KEY UPDATE s = 'É'
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'e', 'ab', x'000103', 0, 3, NULL, -1234567890123456.01) ON DUPLICATE KEY UPDATE b = x'0001'
=> 0 affected
UPDATE IGNORE c SET t = 'e' WHERE id = 3
=> 0 affected
ALTER TABLE c MODIFY s VARCHAR(12) NOT NULL
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'ábc', 'ab x', x'00', 0, 3, 0, -1.5)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'É', NULL, 'é1', 4294967295, 9223372036854775808, 5, -1.5), (4, 'ЖУКИ', NULL, x'ff00', 4294967295, 18446744073709551615, -2, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'É', 'e ', x'00', NULL, 18446744073709551614, NULL, 1234567890123456.02) ON DUPLICATE KEY UPDATE u = 7
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'abc1', 'ab', x'000103', 0, 3, NULL, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'é', 'ЖУКИ', x'000102', 0, 9223372036854775808, 5, 0)
=> 1 affected
UPDATE c SET t = 'ЖУКИ' WHERE id = 2
=> 1 affected
SELECT * FROM c ORDER BY id
=> '0' | 'ЖУКИ' | 'e' | x'000103' | '7' | '3' | '-9223372036854775808' | '1234567890123456.02' | 'eЖУКИ'
=> '1' | 'e' | 'ab' | x'FF00' | '4294967295' | '18446744073709551614' | '0' | '0.00' | 'abe'
=> '2' | 'жук' | 'ЖУКИ' | x'000103' | '4294967295' | '18446744073709551614' | '1' | '0.00' | 'ЖУКИжук'
=> '3' | 'ábc' | 'ab x' | x'00' | '0' | '3' | '0' | '-1.50' | 'ab xábc'
=> '4' | 'ЖУКИ' | 'e ' | x'0001' | '4294967295' | '3' | '1' | '1234567890123456.02' | 'e ЖУКИ'
=> '5' | '' | 'ábc' | x'FF00' | '0' | '18446744073709551614' | NULL | '0.00' | 'ábc'
=> '6' | 'ab' | 'ABC2' | x'0001' | '7' | '0' | '5' | '1234567890123456.01' | 'ABC2ab'
=> '8' | 'e ' | 'é' | x'FF00' | '0' | '9223372036854775808' | '5' | '-1234567890123456.01' | 'ée '
=> '9' | 'ABC2' | 'ab' | x'000103' | NULL | '18446744073709551615' | '9223372036854775807' | '0.00' | 'abABC2'
=> '10' | 'é' | 'ЖУКИ' | x'000102' | '0' | '9223372036854775808' | '5' | '0.00' | 'ЖУКИé'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (n, t(3)), CONSTRAINT ck CHECK (s IN ('e', 'abc', 'жук', 'ab'))) COLLATE utf8mb4_nopad_bin
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'жук', 'ábc', x'000103', 1, 18446744073709551615, 5, 0), (10, 'ab', 'e', x'00', 0, 9223372036854775808, NULL, -1234567890123456.01)
=> 2 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ABC2', 'ab', 'é1', 7, 3, 1, -1.5), (1, 'ab x', ' ', x'000103', 4294967295, 18446744073709551615, -2, 1234567890123456.01)
=> 0 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'é', 'ab x', x'00', 7, 9223372036854775808, 5, -1.5), (2, 'ábc', '', 'é2', 1, 0, 5, 1234567890123456.02)
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ab x', 'ab', 'é2', 4294967295, 3, 5, 0) ON DUPLICATE KEY UPDATE b = 'é2'
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, ' ', ' ', 'é2', 4294967295, 9223372036854775808, -2, 0), (6, 'é', 'ABC2', x'000103', 1, 3, -2, -1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, ' ', 'ЖУКИ', x'00', 0, 18446744073709551615, 0, 0) ON DUPLICATE KEY UPDATE d = -1.5
=> error 4025
ALTER TABLE c ADD x INT
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e ', '', x'ff00', 1, 18446744073709551615, 0, 1234567890123456.01), (11, 'e ', 'e ', x'000103', 0, 0, -9223372036854775808, -1.5)
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ЖУКИ', 'ab', x'ff00', 0, 3, NULL, 0)
=> error 4025
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'ЖУКИ', 'ABC2', x'000102', 7, 0, 5, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'жук', NULL, x'00', 0, 18446744073709551614, 9223372036854775807, 1234567890123456.02), (6, 'É', 'ab x', x'000102', 4294967295, 18446744073709551614, NULL, 1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ABC2', '', x'00', 0, 18446744073709551615, 1, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'é', 'é', 'é1', NULL, 18446744073709551615, 1, 0)
=> error 4025
ALTER TABLE c MODIFY s VARCHAR(12) NOT NULL
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'e ', 'abc1', 'é1', NULL, 9223372036854775808, 1, -1234567890123456.01) ON DUPLICATE KEY UPDATE n = 9223372036854775807
=> error 4025
UPDATE IGNORE c SET n = 9223372036854775807 WHERE id = 10
=> 1 affected
UPDATE IGNORE c SET b = 'é2' WHERE id = 1
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'abc1', 'e', x'000103', 0, 3, 5, -1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ABC2', '', 'é1', 7, 9223372036854775808, 9223372036854775807, 1234567890123456.02), (6, 'ABC2', 'É', x'0001', NULL, 0, 9223372036854775807, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'É', NULL, NULL, 4294967295, 18446744073709551615, 5, -1234567890123456.01) ON DUPLICATE KEY UPDATE b = x'000103'
=> error 4025
SELECT * FROM c ORDER BY id
=> '9' | 'жук' | 'ábc' | x'000103' | '1' | '18446744073709551615' | '5' | '0.00' | 'ábcжук' | NULL
=> '10' | 'ab' | 'e' | x'00' | '0' | '9223372036854775808' | '9223372036854775807' | '-1234567890123456.01' | 'eab' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (b < 'é2')) COLLATE utf8mb4_unicode_nopad_ci
=> ok
UPDATE IGNORE c SET u = 7 WHERE id = 6
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'É', 'É', NULL, 1, 0, 9223372036854775807, 1234567890123456.02) ON DUPLICATE KEY UPDATE w = 18446744073709551614
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (7, ' ', ' ', 'é1', 4294967295, 9223372036854775808, 5, -1.5), (10, 'abc1', 'abc1', x'000103', 1, 0, -9223372036854775808, -1.5)
=> 1 affected
UPDATE c SET w = 18446744073709551614 WHERE id = 1
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ЖУКИ', 'ABC2', x'00', 7, 9223372036854775808, 5, -1.5)
=> 1 affected
UPDATE c SET b = x'00' WHERE id = 0
=> 0 affected
ALTER TABLE c ADD UNIQUE KEY k (t(1), b(1))
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ABC2', NULL, 'é1', 1, 0, -2, 1234567890123456.02)
=> 1 affected
UPDATE IGNORE c SET u = 7 WHERE id = 2
=> 0 affected
UPDATE IGNORE c SET d = -1234567890123456.01 WHERE id = 10
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ab x', 'abc1', NULL, 7, 18446744073709551614, -2, -1.5)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e ', 'e', x'0001', NULL, 18446744073709551614, 9223372036854775807, 0), (0, '', 'ab x', x'0001', 0, 3, 5, 1234567890123456.01)
=> error 1062
UPDATE c SET d = -1.5 WHERE id = 8
=> 0 affected
ALTER TABLE c MODIFY s VARCHAR(12) NOT NULL
=> ok
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'É', 'ab x', x'ff00', 1, 18446744073709551614, -9223372036854775808, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'e', 'ЖУКИ', x'000102', 1, 18446744073709551615, 5, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ábc', ' ', x'000103', 4294967295, 18446744073709551614, 9223372036854775807, 0)
=> error 1062
UPDATE c SET u = 1 WHERE id = 5
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'É', 'e', x'0001', 4294967295, 3, 0, 0)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'жук', ' ', x'00', 7, 3, 9223372036854775807, -1234567890123456.01) ON DUPLICATE KEY UPDATE t = 'ЖУКИ'
=> error 1062
SELECT * FROM c ORDER BY id
=> '3' | 'e' | 'ЖУКИ' | x'000102' | '1' | '18446744073709551615' | '5' | '1234567890123456.02' | 'ЖУКИe'
=> '4' | 'ЖУКИ' | 'ABC2' | x'00' | '7' | '9223372036854775808' | '5' | '-1.50' | 'ABC2ЖУКИ'
=> '6' | 'ABC2' | NULL | 'é1' | '1' | '0' | '-2' | '1234567890123456.02' | NULL
=> '7' | ' ' | ' ' | 'é1' | '4294967295' | '9223372036854775808' | '5' | '-1.50' | '  '
=> '10' | 'É' | 'e' | x'0001' | '4294967295' | '3' | '0' | '0.00' | 'eÉ'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (n, t(3))) COLLATE utf8mb4_nopad_bin
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'e ', 'жук', 'é1', 7, 0, NULL, 0), (4, 'É', '', NULL, 7, 0, 1, 1234567890123456.01)
=> 2 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'abc1', 'É', x'000103', 7, 3, 9223372036854775807, 0)
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'abc1', '', NULL, NULL, 18446744073709551614, NULL, -1234567890123456.01)
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (8, '', 'e', x'00', 1, 9223372036854775808, 9223372036854775807, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'e', x'00', 0, 3, 5, -1234567890123456.01) ON DUPLICATE KEY UPDATE u = NULL
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e ', 'e ', 'é2', 1, 3, 9223372036854775807, 1234567890123456.02)
=> 1 affected
ALTER TABLE c ADD CONSTRAINT ck CHECK (u + n <> 1)
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e', 'é', 'é1', 0, 18446744073709551615, 5, -1234567890123456.01), (0, 'ab x', 'ABC2', 'é1', 0, 9223372036854775808, 1, 1234567890123456.02)
=> 0 affected
UPDATE c SET d = 0 WHERE id = 1
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ABC2', 'É', x'00', 4294967295, 0, -2, 0), (5, 'abc1', 'ЖУКИ', x'ff00', 1, 9223372036854775808, NULL, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ab', NULL, x'ff00', 0, 9223372036854775808, 0, 0)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'ABC2', NULL, x'000102', 7, 9223372036854775808, -2, -1.5) ON DUPLICATE KEY UPDATE b = x'000102'
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'e', 'é', x'0001', 7, 18446744073709551614, 1, 1234567890123456.02) ON DUPLICATE KEY UPDATE w = 18446744073709551614
=> 1 affected
ALTER TABLE c MODIFY u BIGINT
=> error 1690
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ábc', 'é', x'000102', 0, 18446744073709551615, 9223372036854775807, -1234567890123456.01), (6, 'ab x', 'abc1', x'0001', 4294967295, 18446744073709551614, 0, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ab', 'e', NULL, NULL, 18446744073709551614, 1, 0) ON DUPLICATE KEY UPDATE u = NULL
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'abc1', 'ábc', 'é2', 0, 18446744073709551614, -9223372036854775808, 0), (3, 'ábc', 'ABC2', 'é2', 7, 3, 0, -1234567890123456.01)
=> error 1690
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, '', NULL, x'000103', 4294967295, 18446744073709551615, 1, 1234567890123456.01) ON DUPLICATE KEY UPDATE n = NULL
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ABC2', 'ab', 'é1', 7, 0, 9223372036854775807, 0)
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'жук', 'e', NULL, 0, 3, -2, 1234567890123456.02)
=> error 1690
SELECT * FROM c ORDER BY id
=> '0' | 'abc1' | 'É' | x'000103' | '7' | '3' | '9223372036854775807' | '0.00' | 'Éabc1'
=> '1' | 'ábc' | 'e' | x'00' | '0' | '3' | '5' | '0.00' | 'eábc'
=> '2' | 'abc1' | '' | NULL | NULL | '18446744073709551614' | NULL | '-1234567890123456.01' | 'abc1'
=> '3' | 'ABC2' | NULL | x'000102' | '7' | '9223372036854775808' | NULL | '-1.50' | NULL
=> '4' | 'É' | '' | NULL | '7' | '0' | '1' | '1234567890123456.01' | 'É'
=> '5' | 'e' | 'é' | x'0001' | '7' | '18446744073709551614' | '1' | '1234567890123456.02' | 'ée'
=> '6' | 'ab x' | 'abc1' | x'0001' | '4294967295' | '18446744073709551614' | '0' | '1234567890123456.02' | 'abc1ab x'
=> '7' | 'e ' | 'e ' | 'é2' | '1' | '3' | '9223372036854775807' | '1234567890123456.02' | 'e e '
=> '8' | '' | 'e' | x'00' | NULL | '9223372036854775808' | '9223372036854775807' | '0.00' | 'e'
=> '11' | 'e ' | 'жук' | 'é1' | '7' | '0' | NULL | '0.00' | 'жукe '
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (s(1))) COLLATE utf8mb4_unicode_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'abc1', 'ab x', x'ff00', 1, 18446744073709551614, 1, 0)
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'é', 'ab x', x'00', 0, 0, NULL, 1234567890123456.02), (2, '', 'abc1', x'000102', 1, 18446744073709551614, 0, 0)
=> 1 affected
UPDATE c SET w = 18446744073709551615 WHERE id = 3
=> 0 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'e ', 'e', x'00', 0, 0, 0, -1.5), (2, 'e ', 'жук', x'0001', 7, 3, 0, -1.5)
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ab', 'ab', x'0001', 1, 3, -9223372036854775808, -1.5), (11, 'É', 'ábc', 'é1', 0, 0, 5, -1234567890123456.01)
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (3, ' ', 'abc1', x'0001', 4294967295, 3, 5, -1.5)
=> 1 affected
ALTER TABLE c ADD CONSTRAINT ck CHECK (COALESCE(t, s) <> 'жук')
=> ok
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (9, '', 'ab x', 'é2', 7, 9223372036854775808, NULL, 0)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, ' ', 'e ', x'000103', 7, 9223372036854775808, -2, 0) ON DUPLICATE KEY UPDATE b = x'000102'
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ab x', ' ', x'000103', 1, 18446744073709551614, 1, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ABC2', 'abc1', x'00', 4294967295, 0, 5, 0)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, ' ', 'ЖУКИ', x'000103', 4294967295, 0, 5, 1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'abc1', 'ЖУКИ', x'ff00', 0, 18446744073709551614, 1, -1.5)
=> error 1062
ALTER TABLE c MODIFY s VARCHAR(12) NOT NULL
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, ' ', 'é', x'ff00', 7, 3, NULL, -1234567890123456.01)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'É', 'жук', x'ff00', 1, 18446744073709551614, 5, -1234567890123456.01), (4, 'ab', 'ABC2', x'0001', 4294967295, 3, 9223372036854775807, -1.5)
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ab', 'ЖУКИ', x'0001', 0, 0, 0, -1.5) ON DUPLICATE KEY UPDATE s = 'ábc'
=> 2 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ab', 'É', x'0001', NULL, 0, NULL, -1234567890123456.01), (6, '', 'e', 'é1', 4294967295, 18446744073709551615, NULL, 0)
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'abc1', 'ABC2', x'0001', 4294967295, 9223372036854775808, NULL, 0)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ábc', NULL, x'ff00', NULL, 0, -2, 1234567890123456.02), (7, 'ab x', 'ab x', NULL, 1, 3, 0, 1234567890123456.02)
=> 0 affected
SELECT * FROM c ORDER BY id
=> '2' | 'ábc' | 'ab x' | x'FF00' | '1' | '18446744073709551614' | '1' | '0.00' | 'ab xábc'
=> '4' | 'é' | 'ab x' | x'000102' | '0' | '0' | NULL | '1234567890123456.02' | 'ab xé'
=> '9' | '' | 'ab x' | 'é2' | '7' | '9223372036854775808' | NULL | '0.00' | 'ab x'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (CASE s WHEN 'e' THEN u > 0 ELSE 1 END), UNIQUE KEY k (t(1), b(1))) COLLATE utf8mb4_nopad_bin
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, '', 'é', x'000103', 1, 18446744073709551615, 9223372036854775807, 1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'жук', 'ab x', 'é1', 7, 18446744073709551614, 0, -1.5) ON DUPLICATE KEY UPDATE b = x'ff00'
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'abc1', 'ab', 'é2', 0, 3, 5, 0), (5, 'e', 'ab', x'000102', 1, 18446744073709551615, NULL, -1.5)
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e', 'ЖУКИ', x'ff00', 7, 9223372036854775808, 1, -1.5), (11, 'жук', 'É', x'000103', 7, 18446744073709551614, 1, -1.5)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, '', 'é', x'000103', NULL, 3, 1, 0) ON DUPLICATE KEY UPDATE w = 18446744073709551615
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ab', NULL, NULL, 7, 0, 1, 1234567890123456.01)
=> error 1062
ALTER TABLE c ADD x INT
=> ok
UPDATE c SET u = 7 WHERE id = 2
=> 0 affected
UPDATE IGNORE c SET s = 'ab' WHERE id = 11
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ab x', 'ABC2', x'000103', 0, 3, NULL, 1234567890123456.02), (2, 'ЖУКИ', '', 'é1', 0, 18446744073709551615, 1, -1.5)
=> 2 affected
UPDATE IGNORE c SET u = 1 WHERE id = 11
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'e', 'É', x'000103', 7, 18446744073709551614, 5, -1.5)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (2, '', 'жук', NULL, 4294967295, 9223372036854775808, 0, 1234567890123456.01), (10, ' ', 'é', x'ff00', 7, 18446744073709551615, 1, 1234567890123456.01)
=> 0 affected
ALTER TABLE c MODIFY u BIGINT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'ABC2', 'e', x'00', 4294967295, 18446744073709551614, -2, 1234567890123456.01)
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ABC2', 'é', x'00', 0, 0, 1, 1234567890123456.02)
=> 3 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e', 'É', 'é1', 7, 18446744073709551615, 5, 1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ábc', 'É', 'é1', 7, 18446744073709551614, -2, 0) ON DUPLICATE KEY UPDATE n = 9223372036854775807
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, ' ', '', NULL, NULL, 18446744073709551615, 5, -1.5)
=> error 1062
UPDATE c SET u = 1 WHERE id = 4
=> 0 affected
SELECT * FROM c ORDER BY id
=> '2' | 'ЖУКИ' | '' | 'é1' | '0' | '18446744073709551615' | '1' | '-1.50' | 'ЖУКИ' | NULL
=> '5' | 'ABC2' | 'é' | x'00' | '0' | '0' | '1' | '1234567890123456.02' | 'éABC2' | NULL
=> '7' | 'e' | 'ЖУКИ' | x'FF00' | '7' | '9223372036854775808' | '1' | '-1.50' | 'ЖУКИe' | NULL
=> '9' | 'жук' | 'ab x' | 'é1' | '7' | '18446744073709551614' | '0' | '-1.50' | 'ab xжук' | NULL
=> '10' | 'ab x' | 'ABC2' | x'000103' | '0' | '3' | '9223372036854775807' | '1234567890123456.02' | 'ABC2ab x' | NULL
=> '11' | 'ab' | 'É' | x'000103' | '1' | '18446744073709551614' | '1' | '-1.50' | 'Éab' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), UNIQUE KEY k (s(3)), CONSTRAINT ck CHECK (LENGTH(s) < 5)) COLLATE utf8mb4_unicode_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ab x', 'ab', 'é1', 1, 18446744073709551615, NULL, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'e ', 'ábc', x'000102', 4294967295, 18446744073709551615, 9223372036854775807, 0), (5, 'ABC2', 'ab x', x'00', 4294967295, 3, 1, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e ', '', x'00', 4294967295, 18446744073709551615, 1, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'É', 'e ', x'00', 0, 3, -2, -1.5)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'abc1', 'ab x', x'ff00', NULL, 3, -9223372036854775808, 0), (8, 'ЖУКИ', 'ábc', 'é2', 7, 18446744073709551614, 5, 1234567890123456.02)
=> error 4025
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (3, ' ', 'é', x'000102', 4294967295, 18446744073709551614, 9223372036854775807, -1.5), (10, 'жук', 'ab x', x'0001', 4294967295, 18446744073709551614, 0, 0)
=> 1 affected
ALTER TABLE c ADD x INT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'é', 'ab', x'ff00', 1, 18446744073709551615, 5, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'ab', 'ábc', x'00', 0, 0, NULL, -1234567890123456.01)
=> error 1062
UPDATE c SET w = 18446744073709551614 WHERE id = 8
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'жук', 'ab', x'ff00', 4294967295, 9223372036854775808, NULL, -1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'abc1', 'é', x'000103', 4294967295, 18446744073709551615, 5, 0) ON DUPLICATE KEY UPDATE s = 'ab'
=> error 1062
UPDATE c SET d = 0 WHERE id = 9
=> 0 affected
ALTER TABLE c FORCE
=> ok
UPDATE IGNORE c SET d = -1.5 WHERE id = 6
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, ' ', 'ABC2', x'000102', 0, 9223372036854775808, 5, 1234567890123456.02), (3, 'ábc', ' ', NULL, 1, 0, NULL, 0)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ab', 'ABC2', x'0001', 4294967295, 9223372036854775808, 1, -1234567890123456.01), (6, '', ' ', 'é1', 0, 18446744073709551614, 9223372036854775807, 1234567890123456.02)
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ab x', 'e', 'é2', 0, 9223372036854775808, 1, 1234567890123456.02) ON DUPLICATE KEY UPDATE n = 9223372036854775807
=> 2 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (4, '', 'ЖУКИ', x'00', 4294967295, 18446744073709551614, -2, -1234567890123456.01)
=> 3 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'e ', 'É', x'00', 4294967295, 0, -2, -1234567890123456.01)
=> 1 affected
SELECT * FROM c ORDER BY id
=> '4' | '' | 'ЖУКИ' | x'00' | '4294967295' | '18446744073709551614' | '-2' | '-1234567890123456.01' | 'ЖУКИ' | NULL
=> '6' | 'ab x' | 'ab' | 'é1' | '1' | '18446744073709551615' | '9223372036854775807' | '-1.50' | 'abab x' | NULL
=> '8' | 'e ' | 'É' | x'00' | '4294967295' | '0' | '-2' | '-1234567890123456.01' | 'Ée ' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, UNIQUE KEY (id), CONSTRAINT ck CHECK (s IN ('e', 'abc', 'жук', 'ab'))) COLLATE utf8mb4_nopad_bin
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'abc1', 'é', x'000102', NULL, 0, 1, -1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ЖУКИ', NULL, x'000102', NULL, 9223372036854775808, 9223372036854775807, -1.5), (1, 'жук', NULL, 'é1', 1, 18446744073709551615, 5, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ABC2', 'ABC2', x'00', 1, 18446744073709551615, 1, 1234567890123456.02)
=> error 4025
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, ' ', 'e ', x'ff00', 0, 18446744073709551615, 0, -1234567890123456.01), (1, 'é', 'e ', x'0001', NULL, 3, 1, -1.5)
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'É', NULL, 1, 9223372036854775808, 9223372036854775807, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'é', 'ab', 'é2', 7, 3, NULL, 1234567890123456.01)
=> error 4025
ALTER TABLE c ADD PRIMARY KEY (s(1))
=> ok
UPDATE c SET s = 'é' WHERE id = 8
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ab x', 'e', 'é2', NULL, 3, 0, 1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ábc', 'é', x'00', 7, 18446744073709551614, -9223372036854775808, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ab x', 'abc1', x'00', 1, 18446744073709551615, 0, 1234567890123456.01), (9, 'é', 'ЖУКИ', NULL, NULL, 3, 1, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ábc', 'ABC2', NULL, 0, 18446744073709551615, -2, 0) ON DUPLICATE KEY UPDATE n = -2
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, ' ', 'e', NULL, NULL, 18446744073709551614, -9223372036854775808, 0) ON DUPLICATE KEY UPDATE u = 4294967295
=> error 4025
ALTER TABLE c FORCE
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'e', 'abc1', x'0001', 0, 3, NULL, 1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'É', 'ab', x'00', NULL, 3, -2, 1234567890123456.01) ON DUPLICATE KEY UPDATE b = NULL
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'e ', 'e', x'ff00', 7, 18446744073709551615, 1, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ЖУКИ', 'é', x'0001', 4294967295, 3, 0, -1234567890123456.01), (10, 'ab x', NULL, x'000103', 1, 18446744073709551615, 9223372036854775807, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, ' ', 'e', x'000102', 1, 3, NULL, -1234567890123456.01)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'abc1', 'É', 'é1', 0, 18446744073709551614, 0, 1234567890123456.02), (7, 'ABC2', 'e ', x'000102', 4294967295, 0, 9223372036854775807, -1234567890123456.01)
=> error 4025
SELECT * FROM c ORDER BY id
=> '1' | 'e' | 'abc1' | x'0001' | '0' | '3' | NULL | '1234567890123456.01' | 'abc1e'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (b < 'é2')) COLLATE utf8mb4_general_ci
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'ABC2', 'жук', x'00', 1, 0, 5, -1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'жук', '', 'é2', NULL, 9223372036854775808, 1, 1234567890123456.01) ON DUPLICATE KEY UPDATE t = 'e '
=> error 4025
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ábc', 'жук', NULL, 1, 18446744073709551615, 5, 1234567890123456.02), (0, 'ЖУКИ', 'ábc', 'é2', 7, 18446744073709551615, -9223372036854775808, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'e ', 'жук', NULL, 1, 9223372036854775808, 1, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ABC2', 'жук', 'é2', 7, 18446744073709551614, 1, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, ' ', 'ab x', x'000102', 1, 18446744073709551614, -2, -1.5)
=> 1 affected
ALTER TABLE c ADD UNIQUE KEY k (g(2))
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ab x', '', 'é2', NULL, 0, 5, 0)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'É', '', x'ff00', NULL, 0, 0, 0), (5, 'e ', ' ', NULL, 7, 0, -9223372036854775808, -1234567890123456.01)
=> error 4025
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e', NULL, 'é2', 4294967295, 18446744073709551614, -2, 1234567890123456.02)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'É', '', x'ff00', 4294967295, 18446744073709551614, 0, 1234567890123456.01), (11, ' ', 'жук', x'00', 7, 18446744073709551614, 9223372036854775807, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'ab x', ' ', x'000103', 0, 3, 9223372036854775807, -1.5)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'é', 'ab x', 'é1', 4294967295, 9223372036854775808, -2, -1234567890123456.01)
=> error 1062
ALTER TABLE c MODIFY u BIGINT
=> ok
UPDATE IGNORE c SET w = 0 WHERE id = 4
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ЖУКИ', NULL, 'é1', 7, 18446744073709551614, 1, 0)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'e', 'ЖУКИ', NULL, 7, 18446744073709551615, -2, 1234567890123456.01), (0, 'ab', 'жук', x'000102', 0, 9223372036854775808, -9223372036854775808, -1234567890123456.01)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'é', 'é', x'000102', NULL, 18446744073709551615, 1, -1.5)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'e', 'é', x'ff00', NULL, 0, NULL, -1234567890123456.01), (2, '', 'ab', x'0001', 4294967295, 3, NULL, 1234567890123456.01)
=> error 4025
UPDATE c SET b = NULL WHERE id = 9
=> 0 affected
SELECT * FROM c ORDER BY id
=> '0' | 'ab' | 'жук' | x'000102' | '0' | '9223372036854775808' | '-9223372036854775808' | '-1234567890123456.01' | 'жукab'
=> '3' | 'ab x' | ' ' | x'000103' | '0' | '3' | '9223372036854775807' | '-1.50' | ' ab x'
=> '4' | 'ábc' | 'жук' | NULL | '1' | '0' | '5' | '1234567890123456.02' | 'жукábc'
=> '6' | 'ABC2' | 'жук' | x'00' | '1' | '0' | '5' | '-1234567890123456.01' | 'жукABC2'
=> '8' | ' ' | 'ab x' | x'000102' | '1' | '18446744073709551614' | '-2' | '-1.50' | 'ab x '
=> '9' | 'e ' | 'жук' | NULL | '1' | '9223372036854775808' | '1' | '0.00' | 'жукe '
=> '11' | 'e' | 'ЖУКИ' | NULL | '7' | '18446744073709551615' | '-2' | '1234567890123456.01' | 'ЖУКИe'
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (d <> 1234567890123456.01), UNIQUE KEY k (g(2))) COLLATE utf8mb4_nopad_bin
=> ok
UPDATE c SET n = -9223372036854775808 WHERE id = 9
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'e ', NULL, x'000102', 7, 18446744073709551614, 1, -1.5)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'É', '', 'é2', 7, 18446744073709551614, 9223372036854775807, -1.5) ON DUPLICATE KEY UPDATE s = 'é'
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, ' ', 'ábc', NULL, NULL, 18446744073709551615, 9223372036854775807, 0)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, ' ', 'abc1', x'ff00', 1, 0, 0, 0)
=> error 1062
UPDATE c SET t = 'ЖУКИ' WHERE id = 10
=> 0 affected
ALTER TABLE c ADD x INT
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, '', ' ', NULL, 0, 18446744073709551614, -2, -1234567890123456.01), (2, 'e', 'ábc', x'0001', 4294967295, 18446744073709551615, -2, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ab', 'ábc', x'00', 7, 9223372036854775808, 5, 1234567890123456.01) ON DUPLICATE KEY UPDATE d = -1234567890123456.01
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'abc1', 'e', x'00', 7, 18446744073709551614, -9223372036854775808, -1.5)
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'жук', 'e ', x'00', 7, 18446744073709551614, NULL, -1.5), (8, 'abc1', NULL, x'0001', 7, 18446744073709551615, 1, 0)
=> 1 affected
UPDATE IGNORE c SET t = '' WHERE id = 9
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (10, 'ab x', 'ab x', NULL, 0, 0, NULL, -1234567890123456.01), (2, 'é', '', x'00', NULL, 18446744073709551615, 9223372036854775807, -1.5)
=> 2 affected
ALTER TABLE c FORCE
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ab x', 'é', x'000102', 7, 0, -9223372036854775808, -1.5)
=> error 1062
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ab x', '', x'ff00', 0, 18446744073709551615, 9223372036854775807, -1234567890123456.01), (8, 'ab', 'жук', x'ff00', 1, 18446744073709551615, 0, 1234567890123456.01)
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ab x', 'ab', 'é2', 0, 0, -9223372036854775808, 0)
=> 3 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ab x', 'É', x'000102', 0, 0, 9223372036854775807, 0)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'é', NULL, 1, 18446744073709551614, 0, 0) ON DUPLICATE KEY UPDATE b = x'0001'
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'e', 'é', 'é2', NULL, 3, -2, -1.5)
=> 1 affected
SELECT * FROM c ORDER BY id
=> '0' | 'abc1' | 'e' | x'00' | '7' | '18446744073709551614' | '-9223372036854775808' | '-1.50' | 'eabc1' | NULL
=> '1' | 'e ' | NULL | x'0001' | '7' | '18446744073709551614' | '1' | '-1.50' | NULL | NULL
=> '2' | 'é' | '' | x'00' | NULL | '18446744073709551615' | '9223372036854775807' | '-1.50' | 'é' | NULL
=> '3' | 'e' | 'é' | 'é2' | NULL | '3' | '-2' | '-1.50' | 'ée' | NULL
=> '5' | ' ' | 'ábc' | NULL | NULL | '18446744073709551615' | '9223372036854775807' | '0.00' | 'ábc ' | NULL
=> '7' | 'É' | '' | 'é2' | '7' | '18446744073709551614' | '9223372036854775807' | '-1.50' | 'É' | NULL
=> '8' | 'ab x' | 'ab' | 'é2' | '0' | '0' | '-9223372036854775808' | '0.00' | 'abab x' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, UNIQUE KEY (id), PRIMARY KEY (s(2))) COLLATE utf8mb4_nopad_bin
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'ábc', 'e ', x'000102', 0, 9223372036854775808, 0, 1234567890123456.01)
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (3, 'e ', 'é', NULL, 0, 0, -2, 1234567890123456.01), (3, 'жук', 'e', x'0001', 7, 3, 5, 1234567890123456.02)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, ' ', '', NULL, 7, 18446744073709551615, 0, 1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, '', 'ABC2', NULL, 0, 18446744073709551615, -2, 0) ON DUPLICATE KEY UPDATE b = x'ff00'
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, '', 'é', 'é2', 1, 18446744073709551614, 5, 0)
=> error 1062
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (7, ' ', 'e', 'é1', 4294967295, 18446744073709551615, -2, 1234567890123456.02)
=> 2 affected
ALTER TABLE c ADD CONSTRAINT ck CHECK (s <> t)
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (4, 'ab x', 'é', x'000102', 7, 0, 1, 0) ON DUPLICATE KEY UPDATE d = 0
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e ', 'ЖУКИ', x'00', 0, 3, NULL, 1234567890123456.02)
=> 2 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'жук', x'000103', 4294967295, 9223372036854775808, 1, 1234567890123456.02), (1, 'e', 'ЖУКИ', 'é2', NULL, 3, 0, -1.5)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'жук', 'жук', x'0001', 1, 18446744073709551615, 9223372036854775807, 1234567890123456.02), (4, '', 'ab x', x'0001', 7, 18446744073709551614, 9223372036854775807, -1.5)
=> error 4025
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'ábc', ' ', x'000102', 7, 0, -2, 0)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'e', 'e', 'é1', 1, 18446744073709551615, -9223372036854775808, 1234567890123456.02), (2, 'e ', 'ab', x'000103', 1, 18446744073709551614, 0, 1234567890123456.01)
=> error 4025
ALTER TABLE c FORCE
=> ok
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (6, 'e', '', x'0001', 0, 0, NULL, -1234567890123456.01) ON DUPLICATE KEY UPDATE u = 1
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'e', ' ', x'ff00', 1, 0, 0, 1234567890123456.01), (3, 'e ', 'e ', x'000102', 0, 0, 9223372036854775807, -1.5)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ABC2', 'e ', x'ff00', 7, 18446744073709551615, -9223372036854775808, -1234567890123456.01), (2, 'e', '', x'00', 1, 3, NULL, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (2, 'e ', 'é', 'é1', 1, 9223372036854775808, 0, 1234567890123456.02) ON DUPLICATE KEY UPDATE s = 'é'
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'e ', 'ab x', NULL, 7, 0, 1, 1234567890123456.02)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (11, 'abc1', NULL, x'00', 1, 18446744073709551615, 5, 1234567890123456.02) ON DUPLICATE KEY UPDATE w = 9223372036854775808
=> 1 affected
SELECT * FROM c ORDER BY id
=> '1' | 'e' | 'ЖУКИ' | 'é2' | '1' | '3' | '0' | '-1.50' | 'ЖУКИe'
=> '2' | 'ábc' | 'e ' | x'000102' | '0' | '9223372036854775808' | '0' | '1234567890123456.01' | 'e ábc'
=> '4' | '' | 'ABC2' | NULL | '0' | '18446744073709551615' | '-2' | '0.00' | 'ABC2'
=> '6' | 'é' | 'ЖУКИ' | x'00' | '0' | '3' | NULL | '1234567890123456.02' | 'ЖУКИé'
=> '7' | ' ' | 'e' | 'é1' | '4294967295' | '18446744073709551615' | '-2' | '1234567890123456.02' | 'e '
=> '11' | 'abc1' | NULL | x'00' | '1' | '18446744073709551615' | '5' | '1234567890123456.02' | NULL
DROP TABLE c
=> ok

CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED, w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED, PRIMARY KEY (id), CONSTRAINT ck CHECK (CHAR_LENGTH(t) <> 3), UNIQUE KEY k (s(2), u)) COLLATE utf8mb4_unicode_nopad_ci
=> ok
UPDATE c SET t = 'abc1' WHERE id = 1
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'É', 'é', x'000103', 4294967295, 18446744073709551615, -9223372036854775808, -1234567890123456.01)
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (5, 'ábc', 'ab x', x'00', 1, 0, NULL, 1234567890123456.02), (1, 'e', 'É', x'00', 4294967295, 9223372036854775808, 5, -1234567890123456.01)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, '', 'É', x'000103', 1, 3, 5, -1.5), (5, 'abc1', 'ЖУКИ', NULL, 0, 9223372036854775808, -9223372036854775808, 1234567890123456.02)
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'abc1', ' ', x'000103', 0, 9223372036854775808, 5, 1234567890123456.01) ON DUPLICATE KEY UPDATE w = 3
=> 2 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'жук', 'ABC2', 'é1', 4294967295, 0, -2, 1234567890123456.01), (3, ' ', 'e', 'é1', 4294967295, 18446744073709551615, 5, -1234567890123456.01)
=> 2 affected
ALTER TABLE c ADD x INT
=> ok
UPDATE c SET u = 1 WHERE id = 8
=> 1 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (9, 'e ', 'e', x'000103', 4294967295, 9223372036854775808, -2, -1234567890123456.01)
=> 1 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (7, 'ábc', NULL, 'é2', 1, 3, NULL, 0)
=> 1 affected
UPDATE c SET u = 7 WHERE id = 5
=> 1 affected
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (0, 'e ', 'ЖУКИ', x'0001', 7, 0, -2, -1234567890123456.01), (5, 'e ', '', x'000102', 1, 18446744073709551615, 0, 1234567890123456.02)
=> 0 affected
UPDATE c SET n = 5 WHERE id = 6
=> 0 affected
ALTER TABLE c MODIFY u BIGINT
=> ok
INSERT IGNORE INTO c (id, s, t, b, u, w, n, d) VALUES (1, '', 'жук', x'ff00', 7, 0, -2, 1234567890123456.01), (3, 'e', 'ab', x'000103', NULL, 9223372036854775808, NULL, -1234567890123456.01)
=> 0 affected
REPLACE INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ábc', 'ab x', x'ff00', 1, 3, 5, -1234567890123456.01)
=> 3 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, 'ab x', NULL, x'0001', 1, 0, 9223372036854775807, 1234567890123456.01), (2, 'abc1', 'abc1', x'00', 0, 18446744073709551615, -9223372036854775808, -1.5)
=> error 1062
UPDATE c SET w = 9223372036854775808 WHERE id = 2
=> 0 affected
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (8, 'ЖУКИ', 'ab', x'000102', 1, 9223372036854775808, 9223372036854775807, -1.5)
=> error 1062
INSERT INTO c (id, s, t, b, u, w, n, d) VALUES (1, '', 'É', NULL, 0, 0, 9223372036854775807, 1234567890123456.01)
=> error 1062
SELECT * FROM c ORDER BY id
=> '0' | 'жук' | 'ABC2' | 'é1' | '4294967295' | '0' | '-2' | '1234567890123456.01' | 'ABC2жук' | NULL
=> '1' | 'ábc' | 'ab x' | x'FF00' | '1' | '3' | '5' | '-1234567890123456.01' | 'ab xábc' | NULL
=> '3' | ' ' | 'e' | 'é1' | '4294967295' | '18446744073709551615' | '5' | '-1234567890123456.01' | 'e ' | NULL
=> '5' | 'abc1' | 'ЖУКИ' | NULL | '7' | '3' | '-9223372036854775808' | '1234567890123456.02' | 'ЖУКИabc1' | NULL
=> '8' | 'É' | 'é' | x'000103' | '1' | '18446744073709551615' | '-9223372036854775808' | '-1234567890123456.01' | 'éÉ' | NULL
=> '9' | 'e ' | 'e' | x'000103' | '4294967295' | '9223372036854775808' | '-2' | '-1234567890123456.01' | 'ee ' | NULL
DROP TABLE c
=> ok
