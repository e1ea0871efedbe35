-- Aggregates of spread, of bits and of JSON; named windows; RAND with a seed.
CREATE TABLE t(id INT PRIMARY KEY, g INT, n INT, d DOUBLE, s VARCHAR(9), u BIGINT UNSIGNED)
=> ok
INSERT INTO t VALUES (1, 1, 2, 0.5, 'a', 1), (2, 1, 4, 1.5, 'b', 18446744073709551615), (3, 2, 7, -2.25, 'c', 6), (4, 3, NULL, NULL, 'd', NULL)
=> 4 affected
SELECT g, ROUND(VARIANCE(n), 2), ROUND(VAR_POP(n), 2), ROUND(VAR_SAMP(n), 2), ROUND(STD(n), 2), ROUND(STDDEV_POP(n), 2), ROUND(STDDEV_SAMP(n), 2)
  FROM t GROUP BY g ORDER BY g
=> '1' | '1.00' | '1.00' | '2.00' | '1.00' | '1.00' | '1.41'
=> '2' | '0.00' | '0.00' | NULL | '0.00' | '0.00' | NULL
=> '3' | NULL | NULL | NULL | NULL | NULL | NULL
=! '1' | '1' | '1' | '2' | '1' | '1' | '1.41'
=! '2' | '0' | '0' | NULL | '0' | '0' | NULL
=! '3' | NULL | NULL | NULL | NULL | NULL | NULL
SELECT ROUND(VARIANCE(d), 6), ROUND(STDDEV(d), 6), VARIANCE(s) FROM t
=> '2.513889' | '1.585525' | '0'
SELECT VARIANCE(n), STDDEV(n), BIT_AND(n), BIT_OR(n), BIT_XOR(n), JSON_ARRAYAGG(n), JSON_OBJECTAGG(s, n) FROM t WHERE id > 9
=> NULL | NULL | '18446744073709551615' | '0' | '0' | NULL | NULL
SELECT g, BIT_AND(n), BIT_OR(n), BIT_XOR(n), BIT_OR(u), BIT_XOR(u), BIT_OR(-n) FROM t GROUP BY g ORDER BY g
=> '1' | '0' | '6' | '6' | '18446744073709551615' | '18446744073709551614' | '18446744073709551614'
=> '2' | '7' | '7' | '7' | '6' | '6' | '18446744073709551609'
=> '3' | '18446744073709551615' | '0' | '0' | '0' | '0' | '0'
SELECT g FROM t GROUP BY g HAVING BIT_OR(n) > 6 OR VARIANCE(n) > 0 ORDER BY g
=> '1'
=> '2'
SELECT g FROM t GROUP BY g ORDER BY BIT_OR(u), g
=> '3'
=> '2'
=> '1'
SELECT g FROM t GROUP BY g HAVING BIT_AND(u) > 5 ORDER BY g
=> '2'
=> '3'
SELECT JSON_EXTRACT(JSON_OBJECTAGG(s, n), '$.c'), JSON_LENGTH(JSON_OBJECTAGG(s, n)), JSON_LENGTH(JSON_ARRAYAGG(s)) FROM t
=> '7' | '4' | '4'
SELECT id, BIT_OR(n) OVER (ORDER BY id), ROUND(VAR_POP(n) OVER (PARTITION BY g), 2) FROM t ORDER BY id
=> '1' | '2' | '1.00'
=> '2' | '6' | '1.00'
=> '3' | '7' | '0.00'
=> '4' | '7' | NULL
=! '1' | '2' | '1'
=! '2' | '6' | '1'
=! '3' | '7' | '0'
=! '4' | '7' | NULL

SELECT id, SUM(n) OVER w, ROW_NUMBER() OVER (w ORDER BY id DESC) FROM t WINDOW w AS (PARTITION BY g) ORDER BY id
=> '1' | '6' | '2'
=> '2' | '6' | '1'
=> '3' | '7' | '1'
=> '4' | NULL | '1'
SELECT id, COUNT(*) OVER b FROM t WINDOW a AS (PARTITION BY g), b AS (a ORDER BY id) ORDER BY id
=> '1' | '1'
=> '2' | '2'
=> '3' | '1'
=> '4' | '1'
SELECT id FROM t WINDOW w AS (ORDER BY id DESC) ORDER BY RANK() OVER w
=> '4'
=> '3'
=> '2'
=> '1'
SELECT SUM(n) OVER v FROM t WINDOW w AS ()
=> error 4009
=! error 3579
SELECT SUM(n) OVER (w ORDER BY n) FROM t WINDOW w AS (ORDER BY id)
=> error 4012
=! error 3583

SELECT RAND(7), RAND(0), RAND(7) = RAND(7)
=> '0.9065021936842261' | '0.15522042769493574' | '1'
SELECT id, RAND(3), RAND(id) FROM t ORDER BY id
=> '1' | '0.9057697559760601' | '0.40540353712197724'
=> '2' | '0.37307905813034536' | '0.6555866465490187'
=> '3' | '0.14808605345719125' | '0.9057697559760601'
=> '4' | '0.6211931236285653' | '0.15595286540310166'
SELECT id FROM t ORDER BY RAND(42)
=> '2'
=> '4'
=> '1'
=> '3'
SELECT id FROM t ORDER BY RAND(42) LIMIT 2 OFFSET 1
=> '4'
=> '1'
SELECT id FROM t WHERE RAND(3) < 0.5
=> '2'
=> '3'
=! error 1235
