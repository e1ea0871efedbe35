-- These cases have the form of those of collations.py, and include MariaDB's collations.

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t CHAR(9), e ENUM('f', 'é', 'ef', 'жук'), KEY (s, t), KEY (e)) COLLATE utf8mb4_bin
=> ok
UPDATE w SET s = 'É ' WHERE id = 4
=> 0 affected
INSERT INTO w (id, s, t, e) VALUES (6, 'f ', 'e ', 3) ON DUPLICATE KEY UPDATE t = 'f'
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (12, 'f', '', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (8, '', 'é', 3) ON DUPLICATE KEY UPDATE t = 'ЖУК '
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (6, 'e  ', 'ef', 3)
=> 2 affected
REPLACE INTO w (id, s, t, e) VALUES (5, 'e f', 'ЖУК ', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (8, '', 'e  ', 3)
=> error 1062
REPLACE INTO w (id, s, t, e) VALUES (8, 'e f', 'E', 3)
=> 2 affected
REPLACE INTO w (id, s, t, e) VALUES (6, '', 'É ', 2)
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (8, 'e f', 'ef', 3)
=> error 1062
REPLACE INTO w (id, s, t, e) VALUES (12, ' ', 'f ', 2)
=> 2 affected
REPLACE INTO w (id, s, t, e) VALUES (8, ' ', 'f ', 1)
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (4, 'f', 'e  ', 2) ON DUPLICATE KEY UPDATE t = 'e_'
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (0, 'f ', 'e ', 2) ON DUPLICATE KEY UPDATE t = 'é'
=> 1 affected
SELECT id, s, t, e FROM w ORDER BY id
=> '0' | 'f ' | 'e' | 'é'
=> '4' | 'f' | 'e' | 'é'
=> '5' | 'e f' | 'ЖУК' | 'é'
=> '6' | '' | 'É' | 'é'
=> '8' | ' ' | 'f' | 'f'
=> '12' | ' ' | 'f' | 'é'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e NOT IN ('', 'f')
=> '0,4,5,6,12'
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = t
=> '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t > e
=> '5'
SELECT COUNT(*) FROM w JOIN w v ON w.e = v.s
=> '2'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE NULLIF(s, 'ef') IS NULL
=> NULL
WITH RECURSIVE r (k) AS (SELECT s FROM w WHERE id < 4 UNION SELECT s FROM w, r WHERE t = k) SELECT SUM(1) FROM r
=> '2'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t IN ('жук', 'é')
=> NULL
SELECT MIN(id), COUNT(*) FROM w GROUP BY s ORDER BY 1
=> '0' | '2'
=> '5' | '1'
=> '6' | '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e LIKE 'жук'
=> NULL
SELECT id FROM w WHERE s = (SELECT MIN(s) FROM w /*M! USE INDEX () */) ORDER BY id
=> '6'
=> '8'
=> '12'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CONCAT(s, ' ') = 'E'
=> NULL
SELECT id FROM w ORDER BY s, id
=> '6'
=> '8'
=> '12'
=> '5'
=> '0'
=> '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s LIKE 'e'
=> NULL
SELECT COUNT(DISTINCT s), COUNT(DISTINCT s, t), COUNT(DISTINCT CONCAT(t, s)) FROM w
=> '3' | '4' | '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e <> s
=> '0,4,5,6,8,12'
SELECT id, RANK() OVER (ORDER BY s), COUNT(*) OVER (PARTITION BY s) FROM w ORDER BY id
=> '0' | '5' | '2'
=> '4' | '5' | '2'
=> '5' | '4' | '1'
=> '6' | '1' | '3'
=> '8' | '1' | '3'
=> '12' | '1' | '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = 'e ' COLLATE utf8mb4_bin
=> NULL
SELECT COUNT(*) FROM w JOIN w v ON w.s = v.s
=> '14'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s >= t
=> '0,4'
SELECT id FROM w ORDER BY s DESC, id LIMIT 1, 2
=> '4'
=> '5'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE RESTRICT ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO p VALUES (1, 'e', 2), (2, 'e f', 4), (3, '', 1), (4, 'e', 5), (5, '', 4), (6, 'e ', 5), (7, 'e_', 2)
=> 4 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE RESTRICT) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO c VALUES (1, 'E'), (2, 'e '), (3, ''), (4, 'жук'), (5, 'é'), (6, 'É '), (7, 'e f')
=> 7 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE RESTRICT ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO g VALUES (1, 'жук'), (2, 'f'), (3, 'e_'), (4, 'E'), (5, 'ef'), (6, 'e_'), (7, 'ef')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 4 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 7 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
REPLACE INTO p VALUES (1, 'жук', 1) /* or refused */
=> 2 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2e f,3,7e_' | '3,7e f' | NULL
ROLLBACK
=> ok
BEGIN
=> ok
INSERT INTO g VALUES (9, 'e  ') /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e,2e f,3,7e_' | '2e ,3,7e f' | '9e  '
ROLLBACK
=> ok
BEGIN
=> ok
INSERT INTO p VALUES (2, ' ', 1) ON DUPLICATE KEY UPDATE k = VALUES(k) /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e,2e f,3,7e_' | '2e ,3,7e f' | NULL
ROLLBACK
=> ok
BEGIN
=> ok
REPLACE INTO top VALUES (1) /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e,2e f,3,7e_' | '2e ,3,7e f' | NULL
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = 'f' WHERE id = 5 /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e,2e f,3,7e_' | '2e ,3,7e f' | NULL
ROLLBACK
=> ok
BEGIN
=> ok
REPLACE INTO p VALUES (5, 'жук', 1) /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e,2e f,3,5жук,7e_' | '2e ,3,7e f' | NULL
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t VARCHAR(9), e ENUM('f', 'e', 'G'), KEY (s, t)) COLLATE utf8mb4_bin
=> ok
UPDATE w SET s = 'ef' WHERE id = 3
=> 0 affected
INSERT INTO w (id, s, t, e) VALUES (6, 'f ', 'é', 2) ON DUPLICATE KEY UPDATE t = 'e  '
=> 1 affected
UPDATE w SET s = 'ЖУК ' WHERE id = 5
=> 0 affected
UPDATE w SET s = 'E' WHERE id = 5
=> 0 affected
UPDATE w SET s = 'é' WHERE id = 3
=> 0 affected
INSERT INTO w (id, s, t, e) VALUES (6, 'ef', ' ', 3) ON DUPLICATE KEY UPDATE t = 'É '
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (10, 'e ', 'é', 3) ON DUPLICATE KEY UPDATE t = 'ЖУК '
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (8, 'é', 'e  ', 1)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (11, 'e  ', 'f ', 2)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (9, 'É ', 'é', 3)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (10, 'é', 'ef', 1)
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (13, 'ef', 'f', 2) ON DUPLICATE KEY UPDATE t = 'f'
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (8, 'e_', ' ', 1)
=> error 1062
UPDATE w SET s = 'e_' WHERE id = 4
=> 0 affected
SELECT id, s, t, e FROM w ORDER BY id
=> '6' | 'f ' | 'É ' | 'e'
=> '8' | 'é' | 'e  ' | 'f'
=> '9' | 'É ' | 'é' | 'G'
=> '10' | 'é' | 'ef' | 'f'
=> '11' | 'e  ' | 'f ' | 'e'
=> '13' | 'ef' | 'f' | 'e'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e <= s
=> '6,8,9,10,11,13'
SELECT id FROM w WHERE e = (SELECT MAX(e) FROM w /*M! USE INDEX () */) ORDER BY id
=> '8'
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e IN ('e', 'e_')
=> '6,11,13'
SELECT COUNT(*) FROM (SELECT 'e f' EXCEPT SELECT s FROM w) d
=> '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = 'E' COLLATE utf8mb4_bin
=> NULL
SELECT COUNT(*) FROM w JOIN w v ON w.e > v.t
=> '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE LEAST(s, 'É ') = s
=> '6,9,11,13'
SELECT GROUP_CONCAT(id ORDER BY s, id) FROM w
=> '11,13,6,9,8,10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE NULLIF(s, 'f') IS NULL
=> '6'
SELECT id, RANK() OVER (ORDER BY s), COUNT(*) OVER (PARTITION BY s) FROM w ORDER BY id
=> '6' | '3' | '1'
=> '8' | '5' | '2'
=> '9' | '4' | '1'
=> '10' | '5' | '2'
=> '11' | '1' | '1'
=> '13' | '2' | '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = BINARY 'e '
=> NULL
SELECT id FROM w WHERE t IN (SELECT t FROM w WHERE id < 5) ORDER BY id
=> no rows
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE LEAST(s, 'f ') = s
=> '6,11,13'
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = t
=> '7'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = BINARY 'É '
=> '9'
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = e
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(t, 'e  ') < 0
=> NULL
SELECT MIN(id), COUNT(*) FROM w GROUP BY s ORDER BY 1
=> '6' | '1'
=> '8' | '2'
=> '9' | '1'
=> '11' | '1'
=> '13' | '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE NULLIF(t, 'f') IS NULL
=> '11,13'
SELECT MIN(id), COUNT(*) FROM w GROUP BY s ORDER BY 1
=> '6' | '1'
=> '8' | '2'
=> '9' | '1'
=> '11' | '1'
=> '13' | '1'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO p VALUES (1, 'e ', 1), (2, 'f ', 1), (3, 'e f', 5), (4, 'e ', 5), (5, 'E', 3), (6, 'e ', 2), (7, 'e f', 5)
=> 4 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE SET NULL ON UPDATE RESTRICT) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO c VALUES (1, 'e  '), (2, 'f'), (3, 'E'), (4, 'e_'), (5, 'e_'), (6, 'e '), (7, ' ')
=> 5 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE CASCADE ON UPDATE RESTRICT) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO g VALUES (1, 'e  '), (2, 'ЖУК '), (3, 'ЖУК '), (4, 'e f'), (5, 'e '), (6, 'é'), (7, 'e')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 2 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 4 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
INSERT INTO p VALUES (2, 'жук', 1) ON DUPLICATE KEY UPDATE k = VALUES(k) /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e ,2f ,3e f,5E' | '1e  ,2f,3E' | '1e  ,5e ,7e'
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = 'e' WHERE id = 1 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e ,2f ,3e f,5E' | '1e  ,2f,3E' | '1e,5e ,7e'
ROLLBACK
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'É ') /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e ,2f ,3e f,5E' | '1e  ,2f,3E' | '1e  ,5e ,7e'
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = 'e f' WHERE id = 2 /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e ,2f ,3e f,5E' | '1e  ,2f,3E' | '1e  ,5e ,7e'
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM p WHERE k = 'f ' /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e ,3e f,5E' | '1e  ,3E' | '1e  ,5e ,7e'
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = 'e  ' WHERE id = 2 /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e ,2f ,3e f,5E' | '1e  ,2f,3E' | '1e  ,5e ,7e'
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t VARCHAR(9), e ENUM('f', 'é', 'ef', 'жук'), KEY (s, t)) COLLATE utf8mb4_unicode_ci
=> ok
UPDATE w SET s = 'ЖУК ' WHERE id = 2
=> 0 affected
UPDATE w SET s = 'f' WHERE id = 2
=> 0 affected
INSERT INTO w (id, s, t, e) VALUES (2, 'e', 'e', 2) ON DUPLICATE KEY UPDATE t = 'жук'
=> 1 affected
UPDATE w SET s = 'e_' WHERE id = 2
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (5, 'f', 'é', 3)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (12, 'f ', 'e f', 1)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (6, 'e f', 'f', 1)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (4, 'жук', 'É ', 3)
=> 1 affected
UPDATE w SET s = 'e' WHERE id = 4
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (11, 'жук', 'e  ', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (0, 'e', 'e  ', 1) ON DUPLICATE KEY UPDATE t = 'ЖУК '
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (9, 'e ', 'e ', 1)
=> 1 affected
UPDATE w SET s = 'é' WHERE id = 1
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (5, 'ef', 'e', 3)
=> 2 affected
SELECT id, s, t, e FROM w ORDER BY id
=> '0' | 'e' | 'e  ' | 'f'
=> '2' | 'e_' | 'e' | 'é'
=> '4' | 'e' | 'É ' | 'ef'
=> '5' | 'ef' | 'e' | 'ef'
=> '6' | 'e f' | 'f' | 'f'
=> '9' | 'e ' | 'e ' | 'f'
=> '11' | 'жук' | 'e  ' | 'é'
=> '12' | 'f ' | 'e f' | 'f'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s BETWEEN 'e ' AND 'e  '
=> '0,4,9'
SELECT GROUP_CONCAT(id ORDER BY s DESC, id) FROM w
=> '11,12,5,2,6,0,4,9'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s BETWEEN 'f ' AND 'e'
=> NULL
SELECT COUNT(DISTINCT s), COUNT(DISTINCT s, t), COUNT(DISTINCT CONCAT(t, s)) FROM w
=> '6' | '6' | '7'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE (s, t) <=> ('e_', 'É ')
=> '2'
SELECT COUNT(*) FROM (SELECT 'é' EXCEPT SELECT s FROM w) d
=> '0'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE (s, t) = ('жук', 'f')
=> NULL
SELECT COUNT(*) FROM w JOIN w v ON w.e <> v.e
=> '40'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(s, '') < 0
=> NULL
SELECT COUNT(*) FROM (SELECT ' ' UNION SELECT s FROM w) d
=> '7'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = BINARY 'ef'
=> '5'
SELECT id, RANK() OVER (ORDER BY s), COUNT(*) OVER (PARTITION BY s) FROM w ORDER BY id
=> '0' | '1' | '3'
=> '2' | '5' | '1'
=> '4' | '1' | '3'
=> '5' | '6' | '1'
=> '6' | '4' | '1'
=> '9' | '1' | '3'
=> '11' | '8' | '1'
=> '12' | '7' | '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE 'e_' >= s
=> '0,2,4,6,9'
SELECT COUNT(*) FROM (SELECT s FROM w INTERSECT SELECT e FROM w) d
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t = 'жук' COLLATE utf8mb4_bin
=> NULL
SELECT id FROM w ORDER BY t DESC, id LIMIT 1, 2
=> '12'
=> '0'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s IN ('e  ', 'f')
=> '0,4,9,12'
SELECT COUNT(*) FROM (SELECT s FROM w UNION SELECT s FROM w) d
=> '6'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e BETWEEN 'ЖУК ' AND 'e f'
=> NULL
SELECT id FROM w ORDER BY s DESC, id LIMIT 1, 2
=> '12'
=> '5'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE CASCADE ON UPDATE SET NULL) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO p VALUES (1, '', 2), (2, 'É ', 1), (3, 'ef', 1), (4, 'e_', 5), (5, 'e_', 4), (6, 'f ', 5), (7, 'e_', 1)
=> 5 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO c VALUES (1, ''), (2, ' '), (3, 'f'), (4, 'e '), (5, 'ef'), (6, 'e'), (7, 'e  ')
=> 4 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE CASCADE ON UPDATE RESTRICT) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO g VALUES (1, 'e '), (2, 'ЖУК '), (3, ''), (4, 'ef'), (5, 'É '), (6, 'e '), (7, '')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 1 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 4 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
DELETE FROM p WHERE k = '' /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '2É ,3ef,4e_,6f ' | '3f,5ef' | '4ef'
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM top WHERE id = 3 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1,2É ,3ef,4e_,6f ' | '1,3f,5ef' | '3,4ef,7'
ROLLBACK
=> ok
BEGIN
=> ok
INSERT INTO p VALUES (3, ' ', 1) ON DUPLICATE KEY UPDATE k = VALUES(k) /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1,2É ,3ef,4e_,6f ' | '1,3f,5ef' | '3,4ef,7'
ROLLBACK
=> ok
BEGIN
=> ok
REPLACE INTO p VALUES (4, 'e f', 1) /* or refused */
=> 2 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1,2É ,3ef,4e f,6f ' | '1,3f,5ef' | '3,4ef,7'
ROLLBACK
=> ok
BEGIN
=> ok
INSERT INTO g VALUES (9, '') /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1,2É ,3ef,4e_,6f ' | '1,3f,5ef' | '3,4ef,7,9'
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM c WHERE id = 3 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1,2É ,3ef,4e_,6f ' | '1,5ef' | '3,4ef,7'
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t CHAR(9), e ENUM('ef', 'e_', 'E'), UNIQUE (t, s(2)), KEY (e)) COLLATE utf8mb4_general_ci
=> ok
INSERT INTO w (id, s, t, e) VALUES (10, 'e', 'e_', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (0, 'ЖУК ', 'жук', 2) ON DUPLICATE KEY UPDATE t = 'e f'
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (3, 'e ', 'жук', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (1, ' ', 'e', 2)
=> 1 affected
UPDATE w SET s = 'жук' WHERE id = 5
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (12, 'e', 'e', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (3, 'e ', 'e_', 2)
=> error 1062
UPDATE w SET s = 'e f' WHERE id = 4
=> 0 affected
INSERT INTO w (id, s, t, e) VALUES (10, 'E', 'ЖУК ', 3) ON DUPLICATE KEY UPDATE t = 'ef'
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (6, 'e', 'ЖУК ', 1) ON DUPLICATE KEY UPDATE t = ''
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (12, 'e_', 'e  ', 3) ON DUPLICATE KEY UPDATE t = 'e'
=> 0 affected
UPDATE w SET s = 'ef' WHERE id = 2
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (0, 'É ', 'e', 3)
=> 3 affected
UPDATE w SET s = 'ef' WHERE id = 2
=> 0 affected
SELECT id, s, t, e FROM w ORDER BY id
=> '0' | 'É ' | 'e' | 'E'
=> '1' | ' ' | 'e' | 'e_'
=> '3' | 'e ' | '' | 'e_'
=> '10' | 'e' | 'ef' | 'e_'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(t, 'e') < 0
=> '3'
SELECT GROUP_CONCAT(id ORDER BY s, id) FROM w
=> '1,0,3,10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CASE s WHEN 'É ' THEN 1 END
=> '0,3,10'
SELECT id FROM w ORDER BY s DESC, id LIMIT 1, 2
=> '3'
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE LEAST(s, 'e f') = s
=> '0,1,3,10'
SELECT id FROM w ORDER BY s DESC, id LIMIT 1, 2
=> '3'
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s IN (' ', 'e f')
=> '1'
SELECT COUNT(*) FROM w JOIN w v ON w.t < v.t
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e <= t
=> '0'
SELECT COUNT(*) FROM (SELECT DISTINCT t FROM w) d
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CASE s WHEN 'e f' THEN 1 END
=> NULL
SELECT id FROM w ORDER BY s DESC, id LIMIT 1, 2
=> '3'
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CASE t WHEN 'f' THEN 1 END
=> NULL
SELECT MIN(id), COUNT(*) FROM w GROUP BY s ORDER BY 1
=> '0' | '3'
=> '1' | '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e = 'e f' COLLATE utf8mb4_bin
=> NULL
SELECT id FROM w WHERE s = (SELECT MIN(s) FROM w /*M! USE INDEX () */) ORDER BY id
=> '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = 'ef' COLLATE utf8mb4_nopad_bin
=> NULL
SELECT id FROM w ORDER BY t, id
=> '3'
=> '0'
=> '1'
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = BINARY ' '
=> '1'
SELECT MIN(id), COUNT(*) FROM w GROUP BY t ORDER BY 1
=> '0' | '2'
=> '3' | '1'
=> '10' | '1'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE RESTRICT ON UPDATE RESTRICT) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO p VALUES (1, 'ef', 2), (2, 'É ', 1), (3, 'f', 4), (4, 'e ', 3), (5, 'жук', 3), (6, 'e', 4), (7, 'e', 4)
=> 4 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE SET NULL) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO c VALUES (1, 'жук'), (2, 'E'), (3, 'E'), (4, 'e  '), (5, 'жук'), (6, 'E'), (7, ' ')
=> 3 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO g VALUES (1, ''), (2, 'e  '), (3, 'É '), (4, 'e '), (5, 'ЖУК '), (6, 'ЖУК '), (7, 'e  ')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 1 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 1 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'ef') /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1ef,2É ,3f,5жук' | '1жук,2E' | '2e  ,3É ,4e ,5ЖУК ,6ЖУК ,7e  '
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM top WHERE id = 5 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1ef,2É ,3f,5жук' | '1жук,2E' | '2e  ,3É ,4e ,5ЖУК ,6ЖУК ,7e  '
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM p WHERE k = 'e f' /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1ef,2É ,3f,5жук' | '1жук,2E' | '2e  ,3É ,4e ,5ЖУК ,6ЖУК ,7e  '
ROLLBACK
=> ok
BEGIN
=> ok
REPLACE INTO p VALUES (3, '', 1) /* or refused */
=> 2 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1ef,2É ,3,5жук' | '1жук,2E' | '2e  ,3É ,4e ,5ЖУК ,6ЖУК ,7e  '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = '' WHERE id = 3 /* or refused */
=> error 1452
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1ef,2É ,3f,5жук' | '1жук,2E' | '2e  ,3É ,4e ,5ЖУК ,6ЖУК ,7e  '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = ' ' WHERE id = 2 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1ef,2 ,3f,5жук' | '1жук' | '5ЖУК ,6ЖУК '
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t VARCHAR(9), e ENUM('ef', 'e_', 'E'), CHECK (s NOT IN ('', 'f'))) COLLATE utf8mb4_unicode_nopad_ci
=> ok
UPDATE w SET s = 'e  ' WHERE id = 2
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (1, 'жук', 'É ', 1)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (13, 'ef', ' ', 1)
=> 1 affected
UPDATE w SET s = 'жук' WHERE id = 3
=> 0 affected
INSERT INTO w (id, s, t, e) VALUES (10, 'ef', 'é', 3) ON DUPLICATE KEY UPDATE t = 'É '
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (12, 'e_', 'f', 1)
=> 1 affected
UPDATE w SET s = 'f' WHERE id = 2
=> 0 affected
UPDATE w SET s = 'ef' WHERE id = 1
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (10, 'e  ', 'E', 2)
=> error 1062
REPLACE INTO w (id, s, t, e) VALUES (11, 'ef', 'e ', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (3, 'É ', 'e  ', 1)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (3, 'e f', 'ЖУК ', 2)
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (1, 'ЖУК ', 'e  ', 1)
=> error 1062
INSERT INTO w (id, s, t, e) VALUES (3, 'É ', 'f', 1)
=> error 1062
SELECT id, s, t, e FROM w ORDER BY id
=> '1' | 'ef' | 'É ' | 'ef'
=> '3' | 'e f' | 'ЖУК ' | 'e_'
=> '10' | 'ef' | 'é' | 'E'
=> '11' | 'ef' | 'e ' | 'e_'
=> '12' | 'e_' | 'f' | 'ef'
=> '13' | 'ef' | ' ' | 'ef'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t LIKE 'e  '
=> NULL
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = s
=> '0'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s IN ('e ', '')
=> NULL
SELECT id FROM w WHERE s = (SELECT MAX(s) FROM w /*M! USE INDEX () */) ORDER BY id
=> '1'
=> '10'
=> '11'
=> '13'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE LEAST(s, 'e f') = s
=> '3'
SELECT id, RANK() OVER (ORDER BY s), COUNT(*) OVER (PARTITION BY s) FROM w ORDER BY id
=> '1' | '3' | '4'
=> '3' | '1' | '1'
=> '10' | '3' | '4'
=> '11' | '3' | '4'
=> '12' | '2' | '1'
=> '13' | '3' | '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE LEAST(s, '') = s
=> NULL
WITH RECURSIVE r (k) AS (SELECT s FROM w WHERE id < 4 UNION SELECT s FROM w, r WHERE t = k) SELECT SUM(1) FROM r
=> '2'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e LIKE 'e %'
=> NULL
SELECT COUNT(DISTINCT e), COUNT(DISTINCT s, t), COUNT(DISTINCT CONCAT(t, s)) FROM w
=> '3' | '5' | '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s LIKE 'ef%'
=> '1,10,11,13'
SELECT GROUP_CONCAT(id ORDER BY s DESC, id) FROM w
=> '1,10,11,13,12,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s LIKE 'é'
=> NULL
SELECT id FROM w ORDER BY s DESC, id
=> '1'
=> '10'
=> '11'
=> '13'
=> '12'
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE 'e  ' <=> t
=> NULL
SELECT id FROM w WHERE e IN (SELECT s FROM w WHERE id < 5) ORDER BY id
=> '1'
=> '12'
=> '13'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = s
=> '1,3,10,11,12,13'
SELECT id FROM w WHERE e = (SELECT MIN(e) FROM w /*M! USE INDEX () */) ORDER BY id
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CONCAT(s, ' ') <= ''
=> NULL
SELECT COUNT(*) FROM (SELECT s FROM w UNION SELECT s FROM w) d
=> '3'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO p VALUES (1, 'жук', 4), (2, 'ef', 4), (3, ' ', 4), (4, 'e  ', 5), (5, 'f ', 1), (6, 'f ', 1), (7, 'é', 4)
=> 5 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO c VALUES (1, 'É '), (2, 'ЖУК '), (3, 'f'), (4, 'ef'), (5, 'e f'), (6, 'E'), (7, 'É ')
=> 5 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE SET NULL ON UPDATE RESTRICT) COLLATE utf8mb4_general_ci
=> ok
INSERT IGNORE INTO g VALUES (1, ''), (2, 'f'), (3, ' '), (4, 'f '), (5, 'E'), (6, 'жук'), (7, 'e')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 1 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 2 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'f ') /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2ef,3 ,4e  ,5f ' | '1É ,2ЖУК ,3f,4ef' | '2f,4f ,5E,6жук,7e,9f '
ROLLBACK
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'ЖУК ') /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2ef,3 ,4e  ,5f ' | '1É ,2ЖУК ,3f,4ef' | '2f,4f ,5E,6жук,7e,9ЖУК '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = 'f' WHERE id = 3 /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2ef,3 ,4e  ,5f ' | '1É ,2ЖУК ,3f,4ef' | '2f,4f ,5E,6жук,7e'
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM p WHERE k = 'É ' /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2ef,3 ,5f ' | '2ЖУК ,3f,4ef' | '2f,4f ,6жук'
ROLLBACK
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'e_') /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2ef,3 ,4e  ,5f ' | '1É ,2ЖУК ,3f,4ef' | '2f,4f ,5E,6жук,7e'
ROLLBACK
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'жук') /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2ef,3 ,4e  ,5f ' | '1É ,2ЖУК ,3f,4ef' | '2f,4f ,5E,6жук,7e,9жук'
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t VARCHAR(9), e ENUM('f', 'e', 'G'), CHECK (s <> 'e')) COLLATE utf8mb4_bin
=> ok
INSERT INTO w (id, s, t, e) VALUES (12, 'e_', '', 3)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (1, 'e_', 'e_', 2)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (3, ' ', 'E', 3)
=> 1 affected
UPDATE w SET s = 'E' WHERE id = 3
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (13, 'e f', 'E', 1) ON DUPLICATE KEY UPDATE t = 'f'
=> 1 affected
UPDATE w SET s = 'f ' WHERE id = 1
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (5, 'e_', 'É ', 3)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (13, 'f ', 'e', 1) ON DUPLICATE KEY UPDATE t = 'ef'
=> 2 affected
REPLACE INTO w (id, s, t, e) VALUES (0, 'e_', 'ЖУК ', 2)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (12, 'E', 'e_', 2) ON DUPLICATE KEY UPDATE t = 'ef'
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (1, 'f ', 'ЖУК ', 3)
=> error 1062
INSERT INTO w (id, s, t, e) VALUES (1, 'ef', 'f ', 2)
=> error 1062
REPLACE INTO w (id, s, t, e) VALUES (11, 'ef', 'e ', 3)
=> 1 affected
UPDATE w SET s = 'e ' WHERE id = 3
=> error 4025
SELECT id, s, t, e FROM w ORDER BY id
=> '0' | 'e_' | 'ЖУК ' | 'e'
=> '1' | 'f ' | 'e_' | 'e'
=> '3' | 'E' | 'E' | 'G'
=> '5' | 'e_' | 'É ' | 'G'
=> '11' | 'ef' | 'e ' | 'G'
=> '12' | 'e_' | 'ef' | 'G'
=> '13' | 'e f' | 'ef' | 'f'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE NULLIF(s, 'E') IS NULL
=> '3'
SELECT COUNT(*) FROM (SELECT DISTINCT t FROM w) d
=> '6'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE (s, t) < ('', ' ')
=> NULL
SELECT id FROM w WHERE s IN (SELECT t FROM w WHERE id < 5) ORDER BY id
=> '0'
=> '3'
=> '5'
=> '12'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE 'E' < e
=> '0,1,3,5,11,12,13'
SELECT id FROM w ORDER BY s, id
=> '3'
=> '13'
=> '0'
=> '5'
=> '12'
=> '11'
=> '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CASE s WHEN 'ef' THEN 1 END
=> '11'
SELECT id FROM w WHERE s >= ALL (SELECT t FROM w WHERE id < 4) ORDER BY id
=> no rows
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e BETWEEN 'ef' AND 'e  '
=> NULL
SELECT id FROM w WHERE s = (SELECT MAX(s) FROM w /*M! USE INDEX () */) ORDER BY id
=> '1'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CONCAT(s, ' ') > 'e'
=> '0,1,5,11,12,13'
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = s
=> '13'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(t, 'e f') < 0
=> '3,11'
WITH RECURSIVE r (k) AS (SELECT s FROM w WHERE id < 4 UNION SELECT s FROM w, r WHERE t = k) SELECT SUM(1) FROM r
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CONCAT(s, ' ') <> 'e'
=> '0,1,3,5,11,12,13'
SELECT COUNT(*) FROM (SELECT DISTINCT s FROM w) d
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t LIKE 'e  %'
=> NULL
SELECT COUNT(*) FROM (SELECT DISTINCT s FROM w) d
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CASE e WHEN 'f ' THEN 1 END
=> '13'
SELECT COUNT(*) FROM (SELECT DISTINCT s FROM w) d
=> '5'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE SET NULL ON UPDATE RESTRICT) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO p VALUES (1, 'é', 5), (2, 'é', 5), (3, '', 1), (4, 'ef', 2), (5, 'e', 2), (6, 'f', 5), (7, 'ef', 5)
=> 5 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO c VALUES (1, 'É '), (2, 'É '), (3, 'e f'), (4, 'жук'), (5, ''), (6, 'e_'), (7, 'e f')
=> 5 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE CASCADE ON UPDATE SET NULL) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO g VALUES (1, ''), (2, 'e'), (3, 'E'), (4, 'E'), (5, ''), (6, 'e'), (7, 'жук')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 4 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 5 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
DELETE FROM top WHERE id = 2 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1é,3,4ef,5e,6f' | '5' | '1,5'
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM top WHERE id = 4 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1é,3,4ef,5e,6f' | '5' | '1,5'
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = 'e ' WHERE id = 4 /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1é,3,4ef,5e,6f' | '5' | '1,5'
ROLLBACK
=> ok
BEGIN
=> ok
REPLACE INTO p VALUES (5, 'f', 1) /* or refused */
=> 3 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1é,3,4ef,5f' | '5' | '1,5'
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = CONCAT(k, 'x') WHERE id < 1 ORDER BY id /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1é,3,4ef,5e,6f' | '5' | '1,5'
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = 'e ' WHERE id = 1 /* or refused */
=> error 1062
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1é,3,4ef,5e,6f' | '5' | '1,5'
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t CHAR(9), e ENUM('f', 'é', 'ef', 'жук'), x INT, KEY (e)) COLLATE utf8mb4_bin
=> ok
INSERT INTO w (id, s, t, e) VALUES (4, 'e', 'é', 1) ON DUPLICATE KEY UPDATE t = 'e_'
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (0, 'f', 'жук', 3) ON DUPLICATE KEY UPDATE t = 'e '
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (2, 'f', 'é', 1)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (2, ' ', ' ', 1) ON DUPLICATE KEY UPDATE t = 'E'
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (1, 'жук', 'e', 3)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (5, 'é', 'жук', 3) ON DUPLICATE KEY UPDATE t = 'E'
=> 1 affected
UPDATE w SET s = 'E' WHERE id = 1
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (9, 'жук', 'ef', 1)
=> 1 affected
UPDATE w SET s = 'é' WHERE id = 5
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (3, 'É ', ' ', 1)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (8, 'e ', 'f', 3) ON DUPLICATE KEY UPDATE t = 'e '
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (11, 'e', 'жук', 1)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (4, 'ЖУК ', 'é', 2)
=> error 1062
UPDATE w SET s = 'e  ' WHERE id = 1
=> 1 affected
SELECT id, s, t, e FROM w ORDER BY id
=> '0' | 'f' | 'жук' | 'ef'
=> '1' | 'e  ' | 'e' | 'ef'
=> '2' | 'f' | 'E' | 'f'
=> '3' | 'É ' | '' | 'f'
=> '4' | 'e' | 'é' | 'f'
=> '5' | 'é' | 'жук' | 'ef'
=> '8' | 'e ' | 'f' | 'ef'
=> '9' | 'жук' | 'ef' | 'f'
=> '11' | 'e' | 'жук' | 'f'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s <> 'e '
=> '0,2,3,5,9'
SELECT id, RANK() OVER (ORDER BY s), COUNT(*) OVER (PARTITION BY s) FROM w ORDER BY id
=> '0' | '5' | '2'
=> '1' | '1' | '4'
=> '2' | '5' | '2'
=> '3' | '7' | '1'
=> '4' | '1' | '4'
=> '5' | '8' | '1'
=> '8' | '1' | '4'
=> '9' | '9' | '1'
=> '11' | '1' | '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(e, 'e ') < 0
=> NULL
WITH RECURSIVE r (k) AS (SELECT s FROM w WHERE id < 4 UNION SELECT s FROM w, r WHERE t = k) SELECT SUM(1) FROM r
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(s, 'é') < 0
=> '0,1,2,3,4,8,11'
WITH RECURSIVE r (k) AS (SELECT s FROM w WHERE id < 4 UNION SELECT s FROM w, r WHERE t = k) SELECT SUM(1) FROM r
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE STRCMP(t, 'é') < 0
=> '1,2,3,8,9'
SELECT id FROM w WHERE e = (SELECT MAX(e) FROM w /*M! USE INDEX () */) ORDER BY id
=> '2'
=> '3'
=> '4'
=> '9'
=> '11'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = BINARY 'e f'
=> NULL
SELECT COUNT(*) FROM (SELECT 'жук' UNION SELECT s FROM w) d
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE (s, t) > ('f ', 'f ')
=> '0,3,5,9'
SELECT id FROM w WHERE t IN (SELECT e FROM w WHERE id < 5) ORDER BY id
=> '8'
=> '9'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE NULLIF(t, ' ') IS NULL
=> '3'
SELECT COUNT(*) FROM (SELECT DISTINCT t FROM w) d
=> '7'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE 'e' <=> t
=> '1'
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = e
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e = 'f '
=> '2,3,4,9,11'
SELECT MIN(id), COUNT(*) FROM w GROUP BY e ORDER BY 1
=> '0' | '4'
=> '2' | '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE 'ЖУК ' = s
=> NULL
SELECT COUNT(*) FROM (SELECT s FROM w EXCEPT SELECT e FROM w) d
=> '4'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE RESTRICT ON UPDATE RESTRICT) COLLATE utf8mb4_nopad_bin
=> ok
INSERT IGNORE INTO p VALUES (1, 'жук', 5), (2, 'e  ', 2), (3, 'e f', 5), (4, 'e_', 5), (5, 'e_', 2), (6, 'f ', 5), (7, 'e_', 5)
=> 5 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE SET NULL) COLLATE utf8mb4_nopad_bin
=> ok
INSERT IGNORE INTO c VALUES (1, 'e  '), (2, 'жук'), (3, 'жук'), (4, 'f '), (5, 'e  '), (6, 'ЖУК '), (7, 'ef')
=> 5 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE RESTRICT ON UPDATE SET NULL) COLLATE utf8mb4_nopad_bin
=> ok
INSERT IGNORE INTO g VALUES (1, 'e f'), (2, 'É '), (3, 'e'), (4, 'É '), (5, 'é'), (6, 'e'), (7, 'f ')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 2 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 6 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
REPLACE INTO p VALUES (3, 'e', 1) /* or refused */
=> 2 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2e  ,3e,4e_,6f ' | '1e  ,2жук,4f ' | '7f '
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM p WHERE k = 'e ' /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2e  ,3e f,4e_,6f ' | '1e  ,2жук,4f ' | '7f '
ROLLBACK
=> ok
BEGIN
=> ok
INSERT INTO p VALUES (5, 'ef', 1) ON DUPLICATE KEY UPDATE k = VALUES(k) /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2e  ,3e f,4e_,5ef,6f ' | '1e  ,2жук,4f ' | '7f '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = 'ЖУК ' WHERE id = 3 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2e  ,3ЖУК ,4e_,6f ' | '1e  ,2жук,4f ' | '7f '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE p SET k = CONCAT(k, 'x') WHERE id < 4 ORDER BY id /* or refused */
=> 3 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жукx,2e  x,3e fx,4e_,6f ' | '4f ' | '7f '
ROLLBACK
=> ok
BEGIN
=> ok
REPLACE INTO top VALUES (2) /* or refused */
=> error 1451
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1жук,2e  ,3e f,4e_,6f ' | '1e  ,2жук,4f ' | '7f '
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok

CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t CHAR(9), e ENUM('f', 'é', 'ef', 'жук'), UNIQUE (s), KEY (e)) COLLATE utf8mb4_bin
=> ok
REPLACE INTO w (id, s, t, e) VALUES (7, 'жук', 'é', 3)
=> 1 affected
UPDATE w SET s = 'жук' WHERE id = 1
=> 0 affected
UPDATE w SET s = 'f ' WHERE id = 5
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (8, '', 'e ', 1)
=> 1 affected
INSERT INTO w (id, s, t, e) VALUES (10, 'É ', 'ЖУК ', 2)
=> 1 affected
UPDATE w SET s = 'e f' WHERE id = 1
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (6, 'f ', '', 2)
=> 1 affected
UPDATE w SET s = 'É ' WHERE id = 2
=> 0 affected
UPDATE w SET s = 'ef' WHERE id = 4
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (9, 'f ', ' ', 1)
=> 2 affected
UPDATE w SET s = 'E' WHERE id = 4
=> 0 affected
REPLACE INTO w (id, s, t, e) VALUES (13, 'e', 'e ', 3)
=> 1 affected
REPLACE INTO w (id, s, t, e) VALUES (0, 'жук', 'e', 2)
=> 2 affected
INSERT INTO w (id, s, t, e) VALUES (13, '', 'ef', 2)
=> error 1062
SELECT id, s, t, e FROM w ORDER BY id
=> '0' | 'жук' | 'e' | 'é'
=> '8' | '' | 'e' | 'f'
=> '9' | 'f ' | '' | 'f'
=> '10' | 'É ' | 'ЖУК' | 'é'
=> '13' | 'e' | 'e' | 'ef'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t = 'жук' COLLATE utf8mb4_bin
=> NULL
SELECT COUNT(*) FROM (SELECT DISTINCT s FROM w) d
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE t IN ('é', 'ЖУК ')
=> '10'
SELECT id FROM w WHERE t = (SELECT MAX(t) FROM w /*M! USE INDEX () */) ORDER BY id
=> '10'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = 'é' COLLATE utf8mb4_nopad_bin
=> NULL
SELECT id FROM w WHERE s IN (SELECT s FROM w WHERE id < 5) ORDER BY id
=> '0'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s <=> e
=> '9'
SELECT id FROM w ORDER BY s, id LIMIT 1, 2
=> '13'
=> '9'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s = 'é' COLLATE utf8mb4_nopad_bin
=> NULL
SELECT COUNT(*) FROM w JOIN w v ON w.e <= v.t
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE ' ' <= s
=> '0,8,9,10,13'
SELECT id FROM w ORDER BY e, id
=> '8'
=> '9'
=> '0'
=> '10'
=> '13'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE CASE s WHEN 'e_' THEN 1 END
=> NULL
SELECT COUNT(*) FROM w JOIN w v ON w.s >= v.s
=> '15'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE LEAST(s, '') = s
=> '8'
SELECT id FROM w WHERE s = (SELECT MAX(s) FROM w /*M! USE INDEX () */) ORDER BY id
=> '0'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE e >= t
=> '0,8,9,13'
SELECT id FROM w WHERE s = (SELECT MIN(s) FROM w /*M! USE INDEX () */) ORDER BY id
=> '8'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w /*M! USE INDEX () */ WHERE s IN ('e ', 'e')
=> '13'
SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = e
=> '2'
DROP TABLE w
=> ok

CREATE TABLE top (id INT PRIMARY KEY)
=> ok
INSERT INTO top VALUES (1), (2), (3), (4), (5)
=> 5 affected
SET foreign_key_checks = 0
=> ok
CREATE TABLE p (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, up INT, FOREIGN KEY (up) REFERENCES top (id) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO p VALUES (1, 'e_', 2), (2, 'ef', 5), (3, 'e', 2), (4, '', 5), (5, 'e', 2), (6, 'E', 5), (7, 'e f', 3)
=> 6 affected
CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9) UNIQUE, FOREIGN KEY (k) REFERENCES p (k) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO c VALUES (1, 'e f'), (2, 'e  '), (3, ' '), (4, 'жук'), (5, 'ef'), (6, 'e '), (7, 'ef')
=> 5 affected
CREATE TABLE g (id INT PRIMARY KEY, k VARCHAR(9) NULL, FOREIGN KEY (k) REFERENCES c (k) ON DELETE CASCADE ON UPDATE SET NULL) COLLATE utf8mb4_bin
=> ok
INSERT IGNORE INTO g VALUES (1, 'ЖУК '), (2, 'e  '), (3, ''), (4, 'E'), (5, ' '), (6, 'f'), (7, 'жук')
=> 7 affected
DELETE FROM c WHERE k NOT IN (SELECT k FROM p)
=> 1 affected
DELETE FROM g WHERE k NOT IN (SELECT k FROM c)
=> 4 affected
SET foreign_key_checks = 1
=> ok
BEGIN
=> ok
DELETE FROM p WHERE k = 'f' /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e_,2ef,3e,4,6E,7e f' | '1e f,2e  ,3 ,5ef' | '2e  ,3,5 '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = 'жук' WHERE id = 3 /* or refused */
=> error 1452
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e_,2ef,3e,4,6E,7e f' | '1e f,2e  ,3 ,5ef' | '2e  ,3,5 '
ROLLBACK
=> ok
BEGIN
=> ok
INSERT IGNORE INTO g VALUES (9, 'f') /* or refused */
=> 0 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e_,2ef,3e,4,6E,7e f' | '1e f,2e  ,3 ,5ef' | '2e  ,3,5 '
ROLLBACK
=> ok
BEGIN
=> ok
INSERT INTO g VALUES (9, 'E') /* or refused */
=> error 1452
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e_,2ef,3e,4,6E,7e f' | '1e f,2e  ,3 ,5ef' | '2e  ,3,5 '
ROLLBACK
=> ok
BEGIN
=> ok
DELETE FROM c WHERE id = 5 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e_,2ef,3e,4,6E,7e f' | '1e f,2e  ,3 ' | '2e  ,3,5 '
ROLLBACK
=> ok
BEGIN
=> ok
UPDATE g SET k = 'e' WHERE id = 3 /* or refused */
=> 1 affected
SELECT (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM p), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM c), (SELECT GROUP_CONCAT(id, k ORDER BY id) FROM g)
=> '1e_,2ef,3e,4,6E,7e f' | '1e f,2e  ,3 ,5ef' | '2e  ,3e,5 '
ROLLBACK
=> ok
DROP TABLE g, c, p, top
=> ok
