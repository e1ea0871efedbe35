-- Arguments of other types than a function expects. Each `=!` is MySQL 8's answer, another error number, a released one, or a refusal.
CREATE TABLE t (w DECIMAL(38,10), d DOUBLE, e ENUM('b','10'), y YEAR, f BIT(8), j JSON, b VARBINARY(9), u BIGINT UNSIGNED,
  g VARCHAR(9) COLLATE utf8mb4_general_ci, c VARCHAR(9) COLLATE utf8mb4_unicode_ci, v TEXT)
=> ok
INSERT INTO t VALUES (1e21, 1e20, '10', 1999, 65, '"a"', x'ff01', 9223372036854775808, 'a', 'B', '')
=> 1 affected
UPDATE t SET v = LEFT('abc', w)
=> error 1916
=! error 1292
UPDATE t SET v = LEFT('abc', d)
=> error 1916
=! error 1292
UPDATE t SET v = d | NULL
=> error 1916
=! error 1292
INSERT INTO t (v) SELECT BIT_OR(d) FROM t
=> error 1916
=! error 1292
SELECT ROUND(e, 2), LEAST(f, f), COERCIBILITY(f), LEAST(-9223372036854775808, 1e15) FROM t
=> '2' | '65' | '2' | '-9.223372036854776e18'
SELECT GREATEST('100:', f) FROM t
=> '100'
=! 'A'
SELECT (y, 1) > (12, 1), 12 BETWEEN 0 AND y, 99 IN (y, 5), CASE y WHEN 99 THEN 1 END FROM t
=> '1' | '1' | '0' | NULL
SELECT u BETWEEN 0e0 AND 9223372036854775807 - 0 * LENGTH(g) FROM t
=> '0'
=! '1'
SELECT SUM(x) FROM (SELECT ALL y / 0.07 AS x FROM t, (SELECT 1 UNION SELECT 2 UNION SELECT 3) n) q
=> '85671.4286'
UPDATE t SET v = -1 / 99999999999999.9
=> 1 affected
SELECT v FROM t
=> '-0.000000000'
=! '0'
SELECT FORMAT('12', 31)
=> '12.0000000000000000000000000000000'
=! '12.000000000000002000000000000000'
SELECT FIND_IN_SET('è', 'e'), FIND_IN_SET('è', 'e,x')
=> '0' | '1'
SELECT INET6_NTOA('soon')
=> NULL
=! error 1235
SELECT REGEXP_SUBSTR(NULL, 'a', 0)
=> error 1582
=! error 3686
UPDATE t SET v = y IN ('7 up', d)
=> error 1292
UPDATE t SET v = w IN (9223372036854775807, '7 up')
=> error 1292
-- JSON
SELECT JSON_REPLACE(4, '$[last]', 2)
=> '4'
SELECT JSON_EXTRACT(e, '$[last]') FROM t
=> NULL
SELECT JSON_CONTAINS('[1]', 1), JSON_CONTAINS('{"a": [1]}', 1, '$.a'), JSON_CONTAINS('{}', 1, '$.a'), JSON_TYPE(1)
=> '1' | '1' | '0' | 'INTEGER'
SELECT JSON_KEYS('{}', '$[last]'), 'H' BETWEEN ' ' AND j, JSON_EXTRACT('true', '$') < '{}' FROM t
=> NULL | '0' | '1'
=! NULL | '0' | '0'
SELECT CAST(e AS JSON), CAST('[1e2, 4.50]' AS JSON) FROM t
=> error 1064
=! '"10"' | '[100.0, 4.5]'
SELECT JSON_ARRAY_APPEND('1', '$[last]', TIME '08:15:00'), JSON_SET('{}', '$.a', b) FROM t
=> NULL | '{"a": "ÿ\u0001"}'
=! '[1, "08:15:00.000000"]' | '{"a": "base64:type15:/wE="}'
SELECT JSON_ARRAYAGG(b) FROM t
=> x'5B22FF5C7530303031225D'
=! error 1235
UPDATE t SET v = JSON_VALUE(NULL, '$**')
=> error 4042
=! error 3143
UPDATE t SET v = JSON_EXTRACT('1', '$**', NULL)
=> error 4042
=! error 3141
UPDATE t SET v = JSON_EXTRACT(j, '$') >= y
=> error 1292
=! 1 affected
UPDATE t SET v = JSON_VALUE('9', '$' RETURNING DECIMAL(4,1))
=> error 1064
=! 1 affected
SELECT v FROM t
=> '-0.000000000'
=! '9'
UPDATE t SET v = NULLIF(w, '')
=> error 1292
SELECT j = 0, CAST(CAST(2.5 AS JSON) AS SIGNED), JSON_ARRAY(f, 1e0) FROM t
=> error 1064
=! '0' | '3' | '["base64:type16:QQ==", 1.0]'
-- Collations
-- Released programs may compare columns of two collations.
SELECT g = c, g IN (c, 'x'), CONCAT(g, c) = 'aB' FROM t
=> error 1267
=! '0' | '0' | '1'
SELECT g = c COLLATE utf8mb4_bin, GREATEST(g, c), COERCIBILITY(CONCAT(g, c)), COLLATION(IFNULL(g, c)) FROM t
=> '0' | 'a' | '1' | 'utf8mb4_bin'
SELECT HEX(CONCAT('a' COLLATE utf8mb4_bin, b)) FROM t
=> '613F01'
SELECT CONVERT(g USING ascii) < 'ß' FROM t
=> error 1267
-- Character sets
UPDATE t SET b = CHAR(50089 USING ascii)
=> 1 affected
=! error 1235
SELECT CONVERT('日本语é€😀' USING gbk), CONVERT('日本语é' USING big5), CONVERT('한é' USING euckr), CONVERT('éЖ' USING cp850)
=> '日本语é??' | '日本??' | '한?' | 'é?'
SELECT HEX(CONVERT('日ｱé' USING ujis)), HEX(CONVERT('日①' USING sjis)), HEX(CONVERT('日①' USING cp932)), CONVERT(x'C8D541' USING gb2312)
=> 'C6FC8EB18FABB1' | '93FA3F' | '93FA8740' | '日A'
SELECT g FROM t ORDER BY CONVERT(CONCAT(g, '日') USING gbk)
=> 'a'
=! error 1235
