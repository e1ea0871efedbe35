-- Members match by the column's collation, in writes and in comparisons.
CREATE TABLE m (id INT PRIMARY KEY, e ENUM('thé', 'café'), b ENUM('x', 'X', 'y') COLLATE utf8mb4_bin,
  s SET('über', 'né'), KEY (e), KEY (b)) COLLATE utf8mb4_general_ci
=> ok
INSERT INTO m VALUES (1, 'CAFE', 'X', 'NE,uber'), (2, 'THÉ ', 'x ', 'né '), (3, ' 2', 'y', '')
=> 3 affected
INSERT INTO m (id, b) VALUES (4, 'Y')
=> error 1265
INSERT INTO m (id, s) VALUES (4, 'né,')
=> error 1265
INSERT IGNORE INTO m (id, e) VALUES (4, 'milk')
=> 1 affected
SELECT id, e, e + 0, e = 0, b, b + 0, s, s + 0 FROM m ORDER BY id
=> '1' | 'café' | '2' | '0' | 'X' | '2' | 'über,né' | '3'
=> '2' | 'thé' | '1' | '0' | 'x' | '1' | 'né' | '2'
=> '3' | 'café' | '2' | '0' | 'y' | '3' | '' | '0'
=> '4' | '' | '0' | '1' | NULL | NULL | NULL | NULL
SELECT id FROM m WHERE e = 0
=> '4'
SELECT id FROM m WHERE e = 'Cafe ' ORDER BY id
=> '1'
=> '3'
SELECT id FROM m WHERE e NOT IN ('the', '') ORDER BY id
=> '1'
=> '3'
SELECT id FROM m WHERE e BETWEEN 'cafe' AND 'caff' ORDER BY id
=> '1'
=> '3'
SELECT id FROM m WHERE b = 'X ' AND 'UBER,NE' = s
=> '1'
SELECT STRCMP(e, 'CAFE'), e LIKE '%E', FIND_IN_SET('NE', s), FIELD(e, 'the', 'cafe'), e = BINARY 'cafe' FROM m ORDER BY id
=> '0' | '1' | '2' | '2' | '0'
=> '1' | '1' | '1' | '1' | '0'
=> '0' | '1' | '0' | '2' | '0'
=> '-1' | '0' | NULL | '0' | '0'
SELECT l.id, r.id FROM m l JOIN m r ON l.e = r.e AND l.id < r.id
=> '1' | '3'
UPDATE m SET e = CONCAT('T', 'HE') WHERE id = 3
=> 1 affected
SELECT e FROM m WHERE id = 3
=> 'thé'
-- An empty member cannot be told from the invalid value.
CREATE TABLE z (e ENUM('on', ''), s SET('', 'a'))
=> ok
INSERT INTO z VALUES ('', '')
=> 1 affected
SELECT e + 0, s + 0 FROM z
=> '2' | '0'
INSERT IGNORE INTO z (e) VALUES ('off')
=> 1 affected
=! error 1235
INSERT INTO z (s) VALUES (1)
=> 1 affected
=! error 1235
-- The lowest coercibility decides, also behind functions.
CREATE TABLE c (l VARCHAR(9) CHARSET latin1, b VARCHAR(9) COLLATE utf8mb4_bin, r VARCHAR(9) CHARSET cp1251)
=> ok
INSERT INTO c VALUES ('Ã©', 'é ', 'да')
=> 1 affected
SELECT COLLATION(UPPER(l)), CHARSET(r), COLLATION(IFNULL(b, 'x')), COERCIBILITY(CONCAT(l, 1)), CHARSET(_latin2'x') FROM c
=> 'latin1_swedish_ci' | 'cp1251' | 'utf8mb4_bin' | '2' | 'latin2'
SELECT b = 'é', b IN ('é', 'x'), b = 'É', b = LOWER('E' COLLATE utf8mb4_general_ci), HEX(b) = 'c3a920' FROM c
=> '1' | '1' | '0' | '1' | '1'
SELECT CONVERT(CAST(l AS BINARY) USING utf8mb4), HEX(LEFT(l, 1)), HEX(r), CAST(r AS CHAR(1) CHARSET latin1) FROM c
=> 'é' | 'C3' | 'E4E0' | '?'
SELECT CONVERT(x'41ff' USING utf8mb4), CONVERT('a😀' USING utf8mb3), HEX(CONVERT('é' USING utf16))
=> 'A?' | 'a?' | '00E9'
UPDATE c SET b = CONVERT(x'ff' USING utf8mb4)
=> error 1300
SELECT UPPER('Maße'), LOCATE('è', 'thé'), LOCATE('e', 'thé'), 'é' REGEXP 'e', 'é\n' REGEXP '^[[:alpha:]]$'
=> 'MAßE' | '3' | '0' | '0' | '1'
SELECT 'oo' REGEXP '(o)\\1'
=> '1'
=! error 1235
SELECT FIND_IN_SET('né', s), GREATEST('a', 'A'), LEAST('a', 'A'), CONV('', 10, 2) FROM m WHERE id = 2
=> '2' | 'a' | 'a' | NULL
