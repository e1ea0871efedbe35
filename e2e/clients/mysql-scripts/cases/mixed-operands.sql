-- Operands that only MySQL 8 reads as Tidegate does, so the rest follows it too. Each `=!` has its answer.
CREATE TABLE t (u VARCHAR(9) COLLATE utf8mb4_unicode_ci, s VARCHAR(9) COLLATE utf8mb4_general_ci, b VARBINARY(9), e ENUM('x','y','z'), f FLOAT, m TIME(1), r TEXT, o BLOB, i BIT(8))
=> ok
INSERT INTO t VALUES ('one', 'two', x'ff01', 'z', 0.1, '00:00:01.5', NULL, NULL, 1)
=> 1 affected
UPDATE t SET r = REPLACE(u, s, b)
=> error 1270
=! error 3854
UPDATE t SET r = FIELD(u, s, b)
=> error 1270
=! error 3854
UPDATE t SET o = CONCAT_WS(u, s, b)
=> error 1300
UPDATE t SET o = EXPORT_SET(1, u, s, b, 2)
=> error 1300
UPDATE t SET o = CONCAT(u, b)
=> 1 affected
SELECT IF(x'6162', f, 12), ' 4.50' << m, 4.5e0 << m FROM t
=> '12' | '10' | '10'
=! '0.1' | '16' | '16'
UPDATE t SET r = e / -9223372036854775807, o = e % 0.1
=> 1 affected
SELECT r, o FROM t
=> '-0.000000000' | '0.0'
=! '-3.252606517456513e-19' | '0.09999999999999984'
SELECT IF(1, f, i) FROM t
=> '0.10000000149011612'
