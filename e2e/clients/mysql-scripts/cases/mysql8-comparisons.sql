-- A document compares by its type, and a column normalizes its numbers.
CREATE TABLE j (id INT PRIMARY KEY, j JSON, x TEXT)
=> ok
INSERT INTO j (id, j) VALUES (1, '{"n":5,"p":1.50,"s":"5","t":true,"z":null,"e":1e2,"a":[1],"u":18446744073709551615,"w":"Ab"}')
=> 1 affected
SELECT j FROM j
=> '{"a": [1], "e": 100.0, "n": 5, "p": 1.5, "s": "5", "t": true, "u": 18446744073709551615, "w": "Ab", "z": null}'
SELECT j->'$.n'='5', j->'$.s'='5', j->'$.s'=5, j->'$.n'=5.0, j->'$.t'=true, j->'$.t'=1, j->'$.t'='true', j->'$.z'='null', j->'$.a'='[1]', j->'$.w'='ab', j->'$.w'='Ab ' FROM j
=> '0' | '1' | '0' | '1' | '1' | '0' | '0' | '0' | '0' | '0' | '0'
SELECT j->'$.n'>'4', j->'$.s'>7, j->'$.t'>100, j->'$.z'<-5, j->'$.a'>'z', j->'$.w'<'aa', j->'$.n'<>'5', j->'$.n'<=>'5', j->'$.no'<=>NULL, j->'$.z'=0, j->'$.n'=(1=1) FROM j
=> '0' | '1' | '1' | '1' | '1' | '1' | '1' | '0' | '1' | '0' | '0'
SELECT j->'$.n' IN ('5','6'), j->'$.s' IN ('5','6'), j->'$.s' IN (5,6), j->'$.n' IN (5,6), j->'$.s' IN ('5'), j->'$.n' IN ('5'), j->'$.w' IN ('Ab','x'),j->'$.w' IN ('ab','x'), j->'$.t' IN (true,7), j->'$.n' IN ('5',5) FROM j
=> '0' | '1' | '0' | '1' | '1' | '0' | '1' | '0' | '1' | '1'
SELECT j->'$.n' BETWEEN '4' AND '6', j->'$.s' BETWEEN 4 AND 6, j->'$.w' BETWEEN 'A' AND 'B', CASE j->'$.n' WHEN '5' THEN 1 ELSE 0 END, CASE j->'$.w' WHEN 'Ab' THEN 1 ELSE 0 END,CASE j->'$.s' WHEN 5 THEN 1 ELSE 0 END, NULLIF(j->'$.n','5'), NULLIF(j->'$.z','null'), NULLIF(j->'$.w','Ab') FROM j
=> '1' | '1' | '0' | '1' | '0' | '1' | '5' | 'null' | NULL
SELECT j->'$.n' IN (SELECT '5'), j->'$.w' IN (SELECT 'Ab' FROM j), '5' IN (SELECT j->'$.n' FROM j), 5 IN (SELECT j->'$.s' FROM j) FROM j
=> '0' | '1' | '0' | '0'
DELETE FROM j WHERE j->'$.s' = 5 OR j->'$.n' = '5'
=> 0 affected
-- A collation that counts case sorts by the alphabet.
CREATE TABLE c (id INT PRIMARY KEY, s VARCHAR(9) COLLATE utf8mb4_0900_as_cs, KEY (s))
=> ok
INSERT INTO c VALUES (1, 'apple'), (2, 'Mango'), (3, 'Apple'), (4, 'zebra'), (5, 'école'), (6, NULL)
=> 6 affected
SELECT s FROM c ORDER BY s
=> NULL
=> 'apple'
=> 'Apple'
=> 'école'
=> 'Mango'
=> 'zebra'
SELECT s FROM c WHERE s > 'b' ORDER BY s DESC LIMIT 2
=> 'zebra'
=> 'Mango'
SELECT MIN(s), MAX(s), SUM(s BETWEEN 'a' AND 'f'), SUM(s = 'apple') FROM c
=> 'apple' | 'zebra' | '3' | '1'
SELECT MAX(s) FROM c
=> 'zebra'
SELECT LEAST(s, 'b'), GREATEST(s, 'B') FROM c ORDER BY id
=> 'apple' | 'B'
=> 'b' | 'Mango'
=> 'Apple' | 'B'
=> 'b' | 'zebra'
=> 'b' | 'école'
=> NULL | NULL
DELETE FROM c WHERE s < 'b'
=> 2 affected
-- A rounded double has no trailing zeros.
SELECT ROUND(1.5e0, 3), TRUNCATE(1.5e0, 3), ROUND('1.5', 3), ROUND(1e20), CONCAT(ROUND(2e0, 2))
=> '1.5' | '1.5' | '1.5' | '1e20' | '2'
-- Each WHEN reads a document as the type of its own value, which SQLAlchemy relies on.
SELECT CASE JSON_EXTRACT(v, '$') WHEN 'null' THEN NULL WHEN true THEN true ELSE false END
  FROM (SELECT 1 n, 'false' v UNION SELECT 2, 'true' UNION SELECT 3, 'null') x ORDER BY n
=> '0'
=> '1'
=> NULL
-- A string that is no time equals none.
CREATE TABLE clock (id INT PRIMARY KEY, t TIME, at DATETIME, price DECIMAL(10, 1))
=> ok
INSERT INTO clock VALUES (1, '00:00:00', '2024-01-02 03:04:05', 1.5)
=> 1 affected
DELETE FROM clock WHERE t = ''
=> 0 affected
SELECT t = 'x', t > '', t < 'x' FROM clock
=> '0' | '1' | '1'
-- ROUND adds no places to a DECIMAL, and a time in a document has six digits.
SELECT ROUND(price, 3), TRUNCATE(price * 2, 2), ROUND(1 / 3, 6), ROUND(price, 0) FROM clock
=> '1.5' | '3.0' | '0.3333' | '2'
SELECT JSON_ARRAY(t, at), JSON_OBJECT('a', at), JSON_SET('{}', '$.a', t), at MEMBER OF (JSON_ARRAY(at)) FROM clock
=> '["00:00:00.000000", "2024-01-02 03:04:05.000000"]' | '{"a": "2024-01-02 03:04:05.000000"}' | '{"a": "00:00:00.000000"}' | '1'
SELECT JSON_ARRAYAGG(at), JSON_OBJECTAGG(id, t) FROM clock
=> '["2024-01-02 03:04:05.000000"]' | '{"1": "00:00:00.000000"}'
-- A pattern that ignores case takes `ß` for `ss`.
SELECT 'Grosse' REGEXP 'Große', 'Große' REGEXP 'GROSSE', 'Große' REGEXP 'gros+e', 'ss' REGEXP '^[ß]$', REGEXP_LIKE('ss', 'ß', 'c')
=> '1' | '1' | '0' | '0' | '0'
-- The catalogue lists its own views, and names its columns in upper case.
[named] connect names
=> ok
[named] SELECT table_name, t.table_type FROM information_schema.tables t WHERE table_schema = 'information_schema' AND LOWER(table_name) = 'check_constraints'
=> ["TABLE_NAME", "TABLE_TYPE"]
=> 'CHECK_CONSTRAINTS' | 'SYSTEM VIEW'
[named] SELECT * FROM (SELECT column_name, table_name AS t FROM information_schema.columns WHERE table_schema = DATABASE()) x WHERE t = 'clock' ORDER BY 1
=> ["COLUMN_NAME", "t"]
=> 'at' | 'clock'
=> 'id' | 'clock'
=> 'price' | 'clock'
=> 't' | 'clock'
[named] SELECT engine FROM information_schema.engines WHERE engine = 'InnoDB'
=> ["engine"]
=> 'InnoDB'
-- A quotient is compared with all its digits.
SELECT 2 / 3 >= 0.6667, 1 / 3 * 3 = 1, id / 3 > 0.3333, id / 4 = 0.25, price / 3 = 0.5, ROUND(price, 2 + 2) FROM clock
=> '0' | '0' | '1' | '1' | '1' | '1.5'
SELECT AVG(n) > 1.3333 FROM (SELECT 1 AS n UNION ALL SELECT 1 UNION ALL SELECT 2) x
=> '1'
-- A number that is no time equals none.
SELECT t = 61, t <=> 999999999.51, t BETWEEN -999999999.5 AND 1, t < 20240305, t = 0 FROM clock
=> '0' | '0' | '1' | '1' | '1'
