-- Paths, exact numbers and the order of documents. Where a line differs on purpose, it has MySQL 8's answer.
CREATE TABLE t (id INT PRIMARY KEY, doc JSON, price DECIMAL(6,2), wide DECIMAL(30,4), big BIGINT UNSIGNED, r DOUBLE)
=> ok
INSERT INTO t VALUES (1, '{"n": 10, "s": "12"}', 2.5, 12345678901234567890.1234, 18446744073709551615, 0.1e0 + 0.2e0),
  (2, '{"n": 9, "s": true}', 3, -1, 7, 0.5), (3, '{"n": 9.5}', NULL, NULL, NULL, NULL)
=> 3 affected
SELECT JSON_EXTRACT('[4, 5, 6]', '$[1 to last]'), JSON_EXTRACT('{"p": {"q": 1}, "r": [{"q": 2}]}', '$**.q')
=> '[5, 6]' | '[1, 2]'
SELECT JSON_ARRAY(price, wide, big, price * 3, id = 1, wide IS NULL) FROM t ORDER BY id
=> '[2.50, 12345678901234567890.1234, 18446744073709551615, 7.50, true, false]'
=> '[3.00, -1.0000, 7, 9.00, false, false]'
=> '[null, null, null, null, false, true]'
SELECT JSON_EXTRACT(JSON_ARRAYAGG(wide), '$[0]'), JSON_EXTRACT(JSON_ARRAYAGG(r), '$[0]'),
  JSON_EXTRACT(JSON_OBJECTAGG(id, big), '$."1"') FROM t GROUP BY id ORDER BY id
=> '12345678901234567890.1234' | '0.30000000000000004' | '18446744073709551615'
=> '-1.0000' | '0.5' | NULL
=> 'null' | 'null' | NULL
SELECT JSON_CONTAINS('[9007199254740993]', '9007199254740992')
=> '1'
=! '0'
SELECT JSON_EXTRACT(doc, '$.s') + 1 FROM t ORDER BY id
=> '13'
=> '2'
=> NULL
SELECT id FROM t WHERE JSON_EXTRACT(doc, '$.n') > 9 ORDER BY id
=> '1'
=> '3'
SELECT id FROM t ORDER BY JSON_EXTRACT(doc, '$.n')
=> '1'
=> '2'
=> '3'
=! '2'
=! '3'
=! '1'
SELECT id, 9 MEMBER OF (doc->'$.*'), JSON_VALUE(doc, '$.s' RETURNING SIGNED DEFAULT -1 ON EMPTY) FROM t ORDER BY id
=> error 1064
=! '1' | '0' | '12'
=! '2' | '1' | '1'
=! '3' | '0' | '-1'
SELECT JSON_SET('7', '$[1]', 8), JSON_SET('[7]', '$.k', 8), JSON_SET('{"k": 1}', '$[0].k', 8), JSON_SET('{}', NULL, 8)
=> '[7, 8]' | '[7]' | '{"k": 8}' | NULL
SELECT JSON_SEARCH('["pear", {"k": "peach"}]', 'all', 'pea%'), JSON_ARRAY_INSERT('[4, 6]', '$[1]', 5), JSON_DEPTH('[[4]]')
=> '["$[0]", "$[1].k"]' | '[4, 5, 6]' | '3'
SELECT JSON_MERGE_PRESERVE('{"k": 4}', '{"k": [5]}'), JSON_OVERLAPS('[4, 5]', '[5.0]'), JSON_VALUE('{"k": "v"}', '$.k')
=> '{"k": [4, 5]}' | '1' | 'v'
UPDATE t SET doc = JSON_SET(doc, '$.w', wide) WHERE id = 1
=> 1 affected
UPDATE t SET wide = JSON_EXTRACT(doc, '$.w'), price = JSON_EXTRACT(doc, '$.s') * 2 WHERE id = 1
=> 1 affected
SELECT doc, wide, price FROM t WHERE id = 1
=> '{"n": 10, "s": "12", "w": 12345678901234567890.1234}' | '12345678901234567890.1234' | '24.00'
UPDATE t SET doc = JSON_SET(doc, '$[*]', 0)
=> error 4044
=! error 3149
SELECT GROUP_CONCAT(id ORDER BY JSON_EXTRACT(doc, '$.n') DESC), COUNT(DISTINCT id, doc) FROM t WHERE id > 1
=> '3,2' | '2'
