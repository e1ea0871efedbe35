-- Text to which no column gives a collation is sorted, grouped and merged by that of the connection.
CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(20), t VARCHAR(20) COLLATE utf8mb4_bin, e ENUM('x','élm','Elm2'))
=> ok
INSERT INTO w VALUES (1,'élm','élm','x'),(2,'x','x','élm'),(3,'Elm','Elm','x'),(4,'Z','Z','x'),(5,'elm ','elm ','x')
=> 5 affected
SET NAMES utf8mb4 COLLATE utf8mb4_general_ci
=> ok
CREATE OR REPLACE VIEW d AS SELECT 1 i, 'élm' c UNION ALL SELECT 2, 'x' UNION ALL SELECT 3, 'Elm' UNION ALL SELECT 4, 'Z' UNION ALL SELECT 5, 'elm ' UNION ALL SELECT 6, 'elm'
=> ok
SELECT MAX(c), MIN(c) FROM (SELECT 'élm' c UNION ALL SELECT 'x' UNION ALL SELECT 'Z') d
=> 'Z' | 'élm'
SELECT i FROM d ORDER BY c, i
=> '1'
=> '3'
=> '5'
=> '6'
=> '2'
=> '4'
SELECT MIN(i), COUNT(*) FROM d GROUP BY c ORDER BY 1
=> '1' | '4'
=> '2' | '1'
=> '4' | '1'
SELECT DISTINCT c FROM d
=> 'élm'
=> 'x'
=> 'Z'
SELECT COUNT(DISTINCT c), COUNT(DISTINCT c, 1) FROM d
=> '3' | '3'
SELECT GROUP_CONCAT(i ORDER BY c, i) FROM d
=> '1,3,5,6,2,4'
SELECT GROUP_CONCAT(DISTINCT c) FROM d
=> 'élm,x,Z'
SELECT i, RANK() OVER (ORDER BY c), COUNT(*) OVER (PARTITION BY c), MAX(c) OVER () FROM d ORDER BY i
=> '1' | '1' | '4' | 'Z'
=> '2' | '5' | '1' | 'Z'
=> '3' | '1' | '4' | 'Z'
=> '4' | '6' | '1' | 'Z'
=> '5' | '1' | '4' | 'Z'
=> '6' | '1' | '4' | 'Z'
SELECT i, c='elm', c<'f', c IN ('elm','q'), c BETWEEN 'a' AND 'f', c LIKE 'e%', GREATEST(c,'f'), NULLIF(c,'elm'), CASE c WHEN 'elm' THEN 1 END, FIELD(c,'elm'), STRCMP(c,'elm') FROM d
=> '1' | '1' | '1' | '1' | '1' | '1' | 'f' | NULL | '1' | '1' | '0'
=> '2' | '0' | '0' | '0' | '0' | '0' | 'x' | 'x' | NULL | '0' | '1'
=> '3' | '1' | '1' | '1' | '1' | '1' | 'f' | NULL | '1' | '1' | '0'
=> '4' | '0' | '0' | '0' | '0' | '0' | 'Z' | 'Z' | NULL | '0' | '1'
=> '5' | '1' | '1' | '1' | '1' | '1' | 'f' | NULL | '1' | '1' | '0'
=> '6' | '1' | '1' | '1' | '1' | '1' | 'f' | NULL | '1' | '1' | '0'
SELECT 'ELM' IN (SELECT c FROM d WHERE i=1), 'f' > ALL (SELECT c FROM d WHERE i=1), 'f' > ANY (SELECT c FROM d WHERE i<3), ('elm',1) IN (SELECT c,i FROM d), ('elm',1) = (SELECT c,i FROM d LIMIT 1)
=> '1' | '1' | '1' | '1' | '1'
SELECT id FROM w WHERE s = (SELECT MAX(c) FROM d)
=> '4'
SELECT id FROM w WHERE s IN (SELECT 'ELM' UNION SELECT 'z')
=> '1'
=> '3'
=> '4'
SELECT id FROM w WHERE s IN (SELECT DISTINCT c FROM d WHERE i=1)
=> '1'
=> '3'
SELECT id FROM w WHERE s = (SELECT MAX(c) FROM d WHERE i=1)
=> '1'
=> '3'
SELECT id FROM w WHERE t IN (SELECT 'élm' UNION SELECT 'Elm')
=> '1'
=> '3'
SELECT 'élm' UNION SELECT 'Elm' UNION SELECT 'elm' UNION SELECT 'elm '
=> 'élm'
SELECT 'élm' INTERSECT SELECT 'Elm'
=> 'élm'
SELECT 'élm' EXCEPT SELECT 'Elm'
=> no rows
SELECT 'élm' c UNION ALL SELECT 'x' UNION ALL SELECT 'Z' ORDER BY c
=> 'élm'
=> 'x'
=> 'Z'
SELECT 'élm' c UNION ALL SELECT 'x' UNION ALL SELECT 'Z' ORDER BY CONCAT(c,'')
=> 'élm'
=> 'x'
=> 'Z'
SELECT 'élm' UNION SELECT 'Elm' UNION SELECT t FROM w WHERE id=2
=> 'élm'
=> 'Elm'
=> 'x'
SELECT 'élm' UNION SELECT 'Elm' UNION ALL SELECT t FROM w WHERE id=2
=> 'élm'
=> 'Elm'
=> 'x'
SELECT 'élm' UNION SELECT 'Elm' UNION SELECT s FROM w WHERE id=2
=> 'élm'
=> 'x'
WITH q AS (SELECT * FROM d) SELECT MAX(c), COUNT(DISTINCT c) FROM q
=> 'Z' | '3'
WITH RECURSIVE q(c) AS (SELECT 'élm' UNION SELECT 'Elm' FROM q) SELECT * FROM q
=> 'élm'
WITH RECURSIVE q(c) AS (SELECT s FROM w WHERE id=1 UNION SELECT 'Elm' FROM q) SELECT * FROM q
=> 'élm'
WITH RECURSIVE q(c,n) AS (SELECT 'élm',1 UNION ALL SELECT DISTINCT 'x',n+1 FROM q WHERE n<2) SELECT MAX(c) FROM q
=> 'x'
SELECT MAX(ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm')), COUNT(DISTINCT ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm')) FROM w
=> 'Z' | '3'
SELECT DISTINCT ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm') FROM w
=> 'élm'
=> 'x'
=> 'Z'
SELECT DISTINCT ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm') k FROM w ORDER BY k
=> 'élm'
=> 'x'
=> 'Z'
SELECT id FROM w ORDER BY ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm'), id
=> '1'
=> '3'
=> '5'
=> '2'
=> '4'
SELECT ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm') k, COUNT(*) FROM w GROUP BY k
=> 'élm' | '3'
=> 'x' | '1'
=> 'Z' | '1'
SELECT DISTINCT 'é', id>2 FROM w
=> 'é' | '0'
=> 'é' | '1'
SELECT MAX(CAST(t AS CHAR)), COUNT(DISTINCT CAST(t AS CHAR)), MAX(CONVERT(t USING utf8mb4)) FROM w
=> 'Z' | '3' | 'Z'
SELECT DISTINCT CAST(t AS CHAR) FROM w
=> 'élm'
=> 'x'
=> 'Z'
SELECT MAX(e), MAX(CONCAT(e)) FROM w
=> 'x' | 'x'
SET @a='élm', @b='x', @c='Elm'
=> ok
SELECT MAX(c), COUNT(DISTINCT c) FROM (SELECT @a c UNION ALL SELECT @b UNION ALL SELECT @c) d
=> 'x' | '2'
SELECT COUNT(*) FROM d JOIN (SELECT 'elm' c) e USING (c)
=> '4'
SELECT id, (SELECT COUNT(*) FROM w x WHERE x.s IN (SELECT 'q' UNION SELECT ELT(w.id,'elm','X'))) FROM w
=> '1' | '2'
=> '2' | '1'
=> '3' | '0'
=> '4' | '0'
=> '5' | '0'
SELECT id FROM w WHERE EXISTS (SELECT ELT(w.id,'élm','X') INTERSECT SELECT 'elm')
=> '1'
SELECT id, (SELECT DISTINCT ELT(w.id,'a','b') FROM w x) FROM w
=> '1' | 'a'
=> '2' | 'b'
=> '3' | NULL
=> '4' | NULL
=> '5' | NULL
SELECT c, COUNT(*) FROM d WHERE i IN (1,2,4) GROUP BY c WITH ROLLUP
=> 'élm' | '1'
=> 'x' | '1'
=> 'Z' | '1'
=> NULL | '3'
SELECT DISTINCT DATE_FORMAT('2020-01-01' + INTERVAL id MONTH, '%b') m FROM w ORDER BY id DESC LIMIT 2
=> 'Jun'
=> 'May'
SELECT 1 UNION SELECT '1' UNION SELECT 'a' UNION SELECT NULL UNION SELECT x'61'
=> '1'
=> 'a'
=> NULL
SELECT GROUP_CONCAT(DISTINCT id%2), GROUP_CONCAT(DISTINCT id*5 ORDER BY id DESC), GROUP_CONCAT(DISTINCT e) FROM w
=> '0,1' | '25,20,15,10,5' | 'x,élm'
SELECT id FROM w ORDER BY JSON_UNQUOTE(JSON_EXTRACT(JSON_ARRAY(s),'$[0]')), id
=> '3'
=> '4'
=> '5'
=> '2'
=> '1'
SELECT id FROM w ORDER BY CASE id WHEN 1 THEN 'é' WHEN 2 THEN 'Z' ELSE 'f' END, id
=> '1'
=> '3'
=> '4'
=> '5'
=> '2'
UPDATE w SET e='Elm2' ORDER BY ELT(id, 'élm', 'x', 'Elm', 'Z', 'elm') DESC, id LIMIT 1
=> 1 affected
SELECT id, e FROM w
=> '1' | 'x'
=> '2' | 'élm'
=> '3' | 'x'
=> '4' | 'Elm2'
=> '5' | 'x'
-- The text of a JSON function is binary, unless it meets a column.
CREATE TABLE j (id INT PRIMARY KEY, doc JSON)
=> ok
INSERT INTO j VALUES (1, '["elm"]'), (2, '["Elm"]'), (3, '["élm"]')
=> 3 affected
SELECT COUNT(DISTINCT JSON_UNQUOTE(JSON_EXTRACT(doc, '$[0]'))), MIN(JSON_UNQUOTE(JSON_EXTRACT(doc, '$[0]'))), COUNT(DISTINCT JSON_QUOTE(doc)), COUNT(DISTINCT JSON_PRETTY(doc)) FROM j
=> '3' | 'Elm' | '3' | '3'
SELECT 'elm' = u, u LIKE 'e%', u IN ('elm', 'x'), LOWER(u) = 'elm', IFNULL(u, '') = 'elm', u BETWEEN 'a' AND 'f', u REGEXP '^e' FROM (SELECT JSON_UNQUOTE(JSON_EXTRACT(doc, '$[0]')) u FROM j) x
=> '1' | '1' | '1' | '1' | '1' | '1' | '1'
=> '0' | '0' | '0' | '1' | '0' | '0' | '0'
=> '0' | '0' | '0' | '0' | '0' | '0' | '0'
SELECT COUNT(*) FROM j JOIN w ON s = JSON_UNQUOTE(JSON_EXTRACT(doc, '$[0]'))
=> '6'
DELETE FROM j WHERE JSON_UNQUOTE(JSON_EXTRACT(doc, '$[0]')) = 'elm'
=> 1 affected
-- A binary collation of the connection counts case.
SET NAMES utf8mb4 COLLATE utf8mb4_bin
=> ok
CREATE OR REPLACE VIEW d AS SELECT 1 i, 'élm' c UNION ALL SELECT 2, 'x' UNION ALL SELECT 3, 'Elm' UNION ALL SELECT 4, 'Z' UNION ALL SELECT 5, 'elm ' UNION ALL SELECT 6, 'elm'
=> ok
SELECT MAX(c), MIN(c) FROM (SELECT 'élm' c UNION ALL SELECT 'x' UNION ALL SELECT 'Z') d
=> 'élm' | 'Z'
SELECT MIN(i), COUNT(*) FROM d GROUP BY c ORDER BY 1
=> '1' | '1'
=> '2' | '1'
=> '3' | '1'
=> '4' | '1'
=> '5' | '2'
SELECT DISTINCT c FROM d
=> 'élm'
=> 'x'
=> 'Elm'
=> 'Z'
=> 'elm '
SELECT GROUP_CONCAT(DISTINCT c) FROM d
=> 'Elm,Z,elm ,x,élm'
SELECT i, RANK() OVER (ORDER BY c), COUNT(*) OVER (PARTITION BY c), MAX(c) OVER () FROM d ORDER BY i
=> '1' | '6' | '1' | 'élm'
=> '2' | '5' | '1' | 'élm'
=> '3' | '1' | '1' | 'élm'
=> '4' | '2' | '1' | 'élm'
=> '5' | '3' | '2' | 'élm'
=> '6' | '3' | '2' | 'élm'
SELECT i, c='elm', c<'f', c IN ('elm','q'), c BETWEEN 'a' AND 'f', c LIKE 'e%', GREATEST(c,'f'), NULLIF(c,'elm'), CASE c WHEN 'elm' THEN 1 END, FIELD(c,'elm'), STRCMP(c,'elm') FROM d
=> '1' | '0' | '0' | '0' | '0' | '0' | 'élm' | 'élm' | NULL | '0' | '1'
=> '2' | '0' | '0' | '0' | '0' | '0' | 'x' | 'x' | NULL | '0' | '1'
=> '3' | '0' | '1' | '0' | '0' | '0' | 'f' | 'Elm' | NULL | '0' | '-1'
=> '4' | '0' | '1' | '0' | '0' | '0' | 'f' | 'Z' | NULL | '0' | '-1'
=> '5' | '1' | '1' | '1' | '1' | '1' | 'f' | NULL | '1' | '1' | '0'
=> '6' | '1' | '1' | '1' | '1' | '1' | 'f' | NULL | '1' | '1' | '0'
SELECT id FROM w WHERE s IN (SELECT DISTINCT c FROM d WHERE i=1)
=> '1'
=> '3'
SELECT 'élm' UNION SELECT 'Elm' UNION SELECT 'elm' UNION SELECT 'elm '
=> 'élm'
=> 'Elm'
=> 'elm'
SELECT 'élm' c UNION ALL SELECT 'x' UNION ALL SELECT 'Z' ORDER BY c
=> 'Z'
=> 'x'
=> 'élm'
WITH RECURSIVE q(c) AS (SELECT 'élm' UNION SELECT 'Elm' FROM q) SELECT * FROM q
=> 'élm'
=> 'Elm'
DROP VIEW d
=> ok
