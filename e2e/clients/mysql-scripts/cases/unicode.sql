-- Case and accents do not count, in any script, with and without an index.
SET collation_connection = @@collation_database
=> ok
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(20), k VARCHAR(20), u VARCHAR(20), KEY (k), UNIQUE KEY u (u))
=> ok
INSERT INTO t VALUES (1, 'Москва', 'Москва', 'Москва'), (2, 'МОСКВА', 'МОСКВА', 'Київ'), (3, 'école', 'école', 'école'),
  (4, 'Ecole', 'Ecole', 'Straße'), (5, 'Äpfel', 'Äpfel', 'Äpfel'), (6, 'Zebra', 'Zebra', 'Zebra'),
  (7, 'Birne', 'Birne', '_b'), (8, NULL, NULL, NULL), (9, '', '', '🍣')
=> 9 affected
SELECT id FROM t WHERE a = 'москва' AND k = 'москва' ORDER BY id
=> '1'
=> '2'
SELECT id FROM t WHERE u = 'STRASSE' OR u = 'ecole' ORDER BY id
=> '3'
=> '4'
SELECT id FROM t WHERE k <> 'ÉCOLE' AND k > 'apfel' AND k <= 'zebra' ORDER BY id
=> '6'
=> '7'
SELECT id FROM t WHERE k BETWEEN 'b' AND 'éz' ORDER BY id
=> '3'
=> '4'
=> '7'
SELECT id, k IN ('ecole', 'apfel'), k NOT IN ('ecole', NULL), k <=> 'ZEBRA', k IN ('zébra') FROM t ORDER BY id
=> '1' | '0' | NULL | '0' | '0'
=> '2' | '0' | NULL | '0' | '0'
=> '3' | '1' | '0' | '0' | '0'
=> '4' | '1' | '0' | '0' | '0'
=> '5' | '1' | NULL | '0' | '0'
=> '6' | '0' | NULL | '1' | '1'
=> '7' | '0' | NULL | '0' | '0'
=> '8' | NULL | NULL | '0' | NULL
=> '9' | '0' | NULL | '0' | '0'
SELECT id FROM t WHERE k IN ('ecole', 'apfel', 'москва') ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
=> '5'
SELECT id FROM t WHERE k IN ('0','1','2','3','4','5','6','7','8','9','0','1','2','3','4','5','6','7','8','9','0','1','2','3','4','5','6','7','8','9','0','1','écolé','ECOLE') ORDER BY id
=> '3'
=> '4'
SELECT id FROM t WHERE NOT k IN ('0','1','2','3','4','5','6','7','8','9','0','1','2','3','4','5','6','7','8','9','0','1','2','3','4','5','6','7','8','9','0','1','écolé') ORDER BY id
=> '1'
=> '2'
=> '5'
=> '6'
=> '7'
=> '9'
SELECT id FROM t WHERE k IN (SELECT UPPER(u) FROM t WHERE id < 4) ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
SELECT id FROM t WHERE a NOT IN (SELECT u FROM t WHERE id < 4) ORDER BY id
=> '5'
=> '6'
=> '7'
=> '9'
SELECT id FROM t WHERE (k, 1) IN (SELECT u, 1 FROM t WHERE id < 4) ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
SELECT id FROM t WHERE k > ALL (SELECT u FROM t WHERE id IN (3, 5)) ORDER BY id
=> '1'
=> '2'
=> '6'
SELECT id FROM t WHERE a LIKE '%оСк%' OR a LIKE 'ec_le' OR a LIKE 'a%' ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
=> '5'
SELECT id FROM t WHERE a LIKE BINARY 'é%' OR a COLLATE utf8mb4_bin = 'москва' OR BINARY k = 'Ecole' ORDER BY id
=> '3'
=> '4'
SELECT u FROM t ORDER BY u
=> NULL
=> '_b'
=> '🍣'
=> 'Äpfel'
=> 'école'
=> 'Straße'
=> 'Zebra'
=> 'Київ'
=> 'Москва'
SELECT id FROM t ORDER BY a DESC, id
=> '1'
=> '2'
=> '6'
=> '3'
=> '4'
=> '7'
=> '5'
=> '9'
=> '8'
SELECT * FROM t ORDER BY k, id LIMIT 4
=> '8' | NULL | NULL | NULL
=> '9' | '' | '' | '🍣'
=> '5' | 'Äpfel' | 'Äpfel' | 'Äpfel'
=> '7' | 'Birne' | 'Birne' | '_b'
SELECT MIN(id), COUNT(*) FROM t GROUP BY k ORDER BY k
=> '8' | '1'
=> '9' | '1'
=> '5' | '1'
=> '7' | '1'
=> '3' | '2'
=> '6' | '1'
=> '1' | '2'
SELECT LOWER(a), COUNT(*) FROM t WHERE id <> 4 GROUP BY a HAVING COUNT(*) > 1
=> 'москва' | '2'
SELECT DISTINCT a FROM t ORDER BY a
=> NULL
=> ''
=> 'Äpfel'
=> 'Birne'
=> 'école'
=> 'Zebra'
=> 'Москва'
SELECT DISTINCT MIN(a) FROM t GROUP BY id ORDER BY id DESC LIMIT 4, 1
=> 'Äpfel'
SELECT COUNT(*) FROM (SELECT DISTINCT a, 1 FROM t) AS d
=> '7'
SELECT COUNT(DISTINCT a), COUNT(DISTINCT a, k), MIN(u), MAX(u), MAX(NULLIF(a, 'москва')) FROM t
=> '6' | '6' | '_b' | 'Москва' | 'Zebra'
SELECT GROUP_CONCAT(DISTINCT a ORDER BY a), GROUP_CONCAT(u ORDER BY u DESC) FROM t WHERE id IN (1, 3, 5, 6)
=> 'Äpfel,école,Zebra,Москва' | 'Москва,Zebra,école,Äpfel'
SELECT CHAR_LENGTH(GROUP_CONCAT(DISTINCT a)) FROM t WHERE id <= 4
=> '12'
SELECT a FROM t WHERE id IN (1, 3) UNION SELECT k FROM t WHERE id IN (2, 4, 5) ORDER BY a LIMIT 5
=> 'Äpfel'
=> 'école'
=> 'Москва'
SELECT a FROM t WHERE id IN (1, 3) UNION SELECT 'ECOLE' UNION ALL SELECT 'ecole'
=> 'Москва'
=> 'école'
=> 'ecole'
SELECT a FROM t WHERE id IN (1, 3) EXCEPT SELECT 'ECOLE'
=> 'Москва'
SELECT a FROM t WHERE id IN (1, 3) INTERSECT SELECT 'ECOLE'
=> 'école'
SELECT x.id, y.id FROM t AS x JOIN t AS y ON x.a = y.u ORDER BY 1
=> '1' | '1'
=> '2' | '1'
=> '3' | '3'
=> '4' | '3'
=> '5' | '5'
=> '6' | '6'
SELECT x.id, y.id FROM t AS x LEFT JOIN t AS y ON x.a = y.a AND y.id > x.id ORDER BY 1
=> '1' | '2'
=> '2' | NULL
=> '3' | '4'
=> '4' | NULL
=> '5' | NULL
=> '6' | NULL
=> '7' | NULL
=> '8' | NULL
=> '9' | NULL
SELECT t.id, d.n FROM t JOIN (SELECT a, COUNT(*) AS n FROM t GROUP BY a) AS d USING (a) ORDER BY 1
=> '1' | '2'
=> '2' | '2'
=> '3' | '2'
=> '4' | '2'
=> '5' | '1'
=> '6' | '1'
=> '7' | '1'
=> '9' | '1'
SELECT id, RANK() OVER (ORDER BY a), COUNT(*) OVER (PARTITION BY k) FROM t ORDER BY id
=> '1' | '8' | '2'
=> '2' | '8' | '2'
=> '3' | '5' | '2'
=> '4' | '5' | '2'
=> '5' | '3' | '1'
=> '6' | '7' | '1'
=> '7' | '4' | '1'
=> '8' | '1' | '1'
=> '9' | '2' | '1'
SELECT GREATEST(a, 'f'), STRCMP(a, 'ECOLE'), FIELD(a, 'x', 'ECOLE'), CASE a WHEN 'ECOLE' THEN 1 END,
  CONCAT(a, 's') = 'ECOLES', COALESCE(a, '') = 'ECOLE', SUBSTRING(a, 1, 2) = 'EC' FROM t WHERE id = 3
=> 'f' | '0' | '2' | '1' | '1' | '1' | '1'

-- A unique key holds one of them.
INSERT INTO t (id, u) VALUES (10, 'МОСКВА')
=> error 1062
UPDATE t SET u = 'ÉCOLE' WHERE id = 1
=> error 1062
UPDATE t SET u = 'ECOLE' WHERE id = 3
=> 1 affected
INSERT IGNORE INTO t (id, u) VALUES (10, 'apfel'), (11, '🍺')
=> 1 affected
INSERT INTO t (id, u) VALUES (12, 'київ') ON DUPLICATE KEY UPDATE a = 'changed'
=> 2 affected
REPLACE INTO t (id, u) VALUES (13, 'zébra')
=> 2 affected
DELETE FROM t WHERE k IN ('ecole', 'москва') AND id > 2
=> 2 affected
SELECT id, a, u FROM t ORDER BY id
=> '1' | 'Москва' | 'Москва'
=> '2' | 'changed' | 'Київ'
=> '5' | 'Äpfel' | 'Äpfel'
=> '7' | 'Birne' | '_b'
=> '8' | NULL | NULL
=> '9' | '' | '🍣'
=> '11' | NULL | '🍺'
=> '13' | NULL | 'zébra'
ALTER TABLE t ADD UNIQUE KEY one (k)
=> error 1062
ALTER TABLE t RENAME COLUMN u TO v
=> ok
ALTER TABLE t DROP COLUMN a
=> ok
RENAME TABLE t TO r
=> ok
INSERT INTO r (id, v) VALUES (14, 'ZEBRA')
=> error 1062
DROP INDEX u ON r
=> ok
INSERT INTO r (id, v) VALUES (14, 'ZEBRA')
=> 1 affected
CREATE TABLE p (a VARCHAR(5), b VARCHAR(5), n INT, PRIMARY KEY (a), UNIQUE KEY (b))
=> ok
INSERT INTO p VALUES ('é', 'x', 0), ('f', 'ÿ', 0)
=> 2 affected
INSERT INTO p VALUES ('E', 'Y', 0) ON DUPLICATE KEY UPDATE n = 1
=> 2 affected
ALTER TABLE p MODIFY n BIGINT NOT NULL DEFAULT 3
=> ok
ALTER TABLE p MODIFY n SMALLINT
=> ok
INSERT INTO p (a) VALUES ('È')
=> error 1062
SELECT * FROM p ORDER BY a
=> 'é' | 'x' | '1'
=> 'f' | 'ÿ' | '0'

-- Each collation has its own weights.
CREATE TABLE c (g VARCHAR(9) COLLATE utf8mb4_general_ci, u VARCHAR(9) COLLATE utf8mb4_unicode_ci,
  l VARCHAR(9) CHARACTER SET latin1, s VARCHAR(9) COLLATE utf8mb4_swedish_ci, t VARCHAR(9) COLLATE utf8mb4_turkish_ci)
=> ok
INSERT INTO c VALUES ('ß ', 'ß ', 'ü ', 'Å', 'I'), ('_', '_', 'Ä', 'z', 'i'), ('z', 'z', 'z', 'a', 'j')
=> 3 affected
SELECT g = 's', g = 'ss', u = 's', u = 'ss', l = 'y', l = 'a', s = 'a', t = 'ı', t LIKE 'i', g LIKE 's' FROM c
=> '1' | '0' | '0' | '1' | '1' | '0' | '0' | '1' | '0' | '0'
=> '0' | '0' | '0' | '0' | '0' | '0' | '0' | '0' | '1' | '0'
=> '0' | '0' | '0' | '0' | '0' | '0' | '1' | '0' | '0' | '0'
SELECT GROUP_CONCAT(g ORDER BY g), GROUP_CONCAT(u ORDER BY u), GROUP_CONCAT(l ORDER BY l), GROUP_CONCAT(s ORDER BY s) FROM c
=> 'ß ,z,_' | '_,ß ,z' | 'ü ,z,Ä' | 'a,z,Å'
CREATE TABLE b (a VARCHAR(5) COLLATE utf8mb4_bin, UNIQUE (a))
=> ok
INSERT INTO b VALUES ('é'), ('e')
=> 2 affected
ALTER TABLE b CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci
=> error 1062
SELECT COUNT(*) FROM b WHERE a = 'e'
=> '1'

-- Two constants compare by the collation of the connection.
SELECT 'é' = 'E', 'é' LIKE 'E', 'ä' < 'b'
=> '1' | '1' | '1'
SET NAMES utf8mb4 COLLATE utf8mb4_bin
=> ok
SELECT 'é' = 'E', 'e' LIKE 'E', 'ä' < 'b'
=> '0' | '0' | '0'
