-- Calls that MySQL rejects, and that release 0.2.0 answered as MariaDB does.
CREATE TABLE t (n INT, d DECIMAL(4,2), f DOUBLE, b BLOB, j JSON, s TEXT, v TEXT)
=> ok
INSERT INTO t VALUES (7, 1.1, 2.5, '"a"', '{"n": null, "all": [1]}', '', '')
=> 1 affected
SELECT JSON_EXTRACT(n, '$[0]'), JSON_EXTRACT(d, '$'), JSON_EXTRACT(b, '$.a'), JSON_EXTRACT(n, '$[last]') FROM t
=> '7' | '1.10' | NULL | NULL
SELECT JSON_TYPE(f), JSON_TYPE(1e100), JSON_LENGTH(n, '$'), JSON_KEYS(b, '$'), JSON_CONTAINS_PATH(n, 'one', '$') FROM t
=> 'DOUBLE' | 'INTEGER' | '1' | NULL | '1'
SELECT JSON_SET(d, '$.a', 1), JSON_SET(n, '$[last]', 1), JSON_INSERT(n, '$[last]', 1), JSON_REMOVE(b, '$.a') FROM t
=> '1.10' | '1' | '[7, 1]' | '"a"'
SELECT JSON_ARRAY_APPEND(n, '$', TIME '10:00:00'), JSON_ARRAY_APPEND(n, '$.a', 1), JSON_MERGE_PATCH(j, d) FROM t
=> '[7, "10:00:00"]' | NULL | '1.10'
=! '[7, "10:00:00.000000"]' | NULL | '1.10'
SELECT JSON_CONTAINS('7', n, '$'), JSON_CONTAINS(j, n, '$.none'), JSON_SET(_binary'{}', '$.a', _binary'é') FROM t
=> '1' | '0' | '{"a": "é"}'
ALTER TABLE t ADD bits BIT(8) DEFAULT 49
=> ok
UPDATE t SET f = JSON_EXTRACT(bits, '$'), n = JSON_EXTRACT(2.5, '$')
=> 1 affected
SELECT f, n FROM t
=> '1' | '3'
-- A wildcard gives NULL and a warning.
SELECT JSON_KEYS(j, '$.*'), JSON_CONTAINS(j, '1', '$.all[*]'), JSON_LENGTH(n, '$[*]') FROM t
=> NULL | NULL | NULL
SELECT @@warning_count
=> '3'
-- Beside NULL, a document need not be valid.
UPDATE t SET v = COALESCE(JSON_CONTAINS(s, NULL), JSON_EXTRACT(s, NULL), JSON_MERGE_PATCH(s, NULL), JSON_REMOVE(s, NULL))
=> 1 affected
SELECT v FROM t
=> NULL
-- An extracted null or array is no number in a strict write.
UPDATE t SET n = JSON_EXTRACT(j, '$.n') + 1, d = CAST(JSON_EXTRACT(j, '$.all') AS DECIMAL(4,2))
=> 1 affected
=! error 3156
SELECT n, d FROM t
=> '1' | '0.00'
=! '3' | '1.10'
