-- FLOAT and DOUBLE keep to the digits and the sign that they declare.
CREATE TABLE t (n INT, a DOUBLE(8, 2), b FLOAT(7, 2), c DOUBLE UNSIGNED, d FLOAT(53), e BIT(7))
=> ok
INSERT INTO t VALUES (1, 1.004, 1.004, 0, 1234567.89, 7.5e0), (2, '1.004', 0.125, 1.5, '0.1', 7.5), (3, NULL, NULL, NULL, NULL, NULL)
=> 3 affected
SELECT n, a, b, c, d, e + 0 FROM t ORDER BY n
=> '1' | '1.00' | '1.00' | '0' | '1234567.89' | '7'
=> '2' | '1.00' | '0.12' | '1.5' | '0.1' | '8'
=> '3' | NULL | NULL | NULL | NULL | NULL
SELECT SUM(a) FROM t
=> '2.00'
UPDATE t SET a = a * 1.333 WHERE n = 1
=> 1 affected
SELECT n FROM t WHERE a = 1.33
=> '1'
INSERT INTO t (a) VALUES (1000000)
=> error 1264
INSERT INTO t (b) VALUES ('-99999.996')
=> error 1264
INSERT INTO t (c) VALUES (-0.1)
=> error 1264
INSERT INTO t (a) VALUES ('1x')
=> error 1265
SET sql_mode = ''
=> ok
INSERT INTO t VALUES (4, 1e9, -1e9, -1, 0, -2e0)
=> 1 affected
SELECT a, b, c, e + 0 FROM t WHERE n = 4
=> '999999.99' | '-99999.99' | '0' | '127'
CREATE TABLE spelled (a DOUBLE PRECISION(6,2), b REAL(5,1))
=> ok
INSERT INTO spelled VALUES (1.239, 1.29)
=> 1 affected
SELECT * FROM spelled
=> '1.24' | '1.3'
