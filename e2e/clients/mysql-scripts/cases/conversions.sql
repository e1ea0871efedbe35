-- Written by conversions.py.
SET sql_mode = '', time_zone = '+00:00'
=> ok
CREATE TABLE s (id INT PRIMARY KEY, c0 TINYINT, c1 INT, c2 INT UNSIGNED, c3 BIGINT, c4 DECIMAL(12,3), c5 FLOAT, c6 DOUBLE, c7 BIT(16), c8 YEAR, c9 CHAR(30), c10 VARCHAR(30), c11 TEXT, c12 VARBINARY(30), c13 ENUM('b','a','7'), c14 SET('b','a','7'), c15 DATE, c16 TIME, c17 TIME(3), c18 DATETIME, c19 DATETIME(3), c20 TIMESTAMP NULL)
=> ok
CREATE TABLE d LIKE s
=> ok
INSERT INTO s VALUES (1, 7, 2, 0, 2024, 2.5, 2.5, 2.5, 2, 2024, 'b', 'B', '', 'b', 'b', 'b', '2024-03-05', '10:11:12', '10:11:12.25', '2024-03-05 10:11:12', '2024-03-05 10:11:12.25', '2024-03-05 10:11:12'), (2, 24, 20240305, 101112, 20240305101112, 101112.25, 0.1, 20240305, 12594, 1999, '2024-03-05', '2024-03-05 10:11:12.25', '10:11:12', '20240305', 'a', 'b,a', '1999-12-31', '00:00:07', '00:00:02', '2024-03-05', '2024-03-05', '2024-03-05'), (3, -128, -101112, 4000000000, -9007199254740993, -0.004, -1e10, -1.25e-3, 0, 0, '2.5', '7 up', '-24', '2', '7', '7', '2024-02-29', '-101:00:00', '23:59:59.125', '1999-12-31 23:59:59', '1999-12-31 00:00:07', '1999-12-31 23:59:59')
=> 3 affected
INSERT INTO s (id) VALUES (4)
=> 1 affected

-- store lax: -1 to FLOAT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c5) VALUES (1, -1)
=> 1 affected
SELECT c5 FROM d
=> '-1'
DELETE FROM d
=> 1 affected

-- store strict: 20240305101112.25 to INT UNSIGNED
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c2) VALUES (1, 20240305101112.25)
=> error 1264
SELECT c2 FROM d
=> no rows
DELETE FROM d
=> 0 affected

-- alter: DATETIME to VARCHAR(30)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATETIME)
=> ok
INSERT INTO a SELECT id, c18 FROM s
=> 4 affected
ALTER TABLE a MODIFY v VARCHAR(30)
=> ok
SELECT v FROM a ORDER BY id
=> '2024-03-05 10:11:12'
=> '2024-03-05 00:00:00'
=> '1999-12-31 23:59:59'
=> NULL
DROP TABLE a
=> ok

-- store strict: DATE '2024-03-05' to DECIMAL(12,3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c4) VALUES (1, DATE '2024-03-05')
=> 1 affected
SELECT c4 FROM d
=> '20240305.000'
DELETE FROM d
=> 1 affected

-- store lax: 2.5 to TIMESTAMP NULL
SET sql_mode = ''
=> ok
INSERT INTO d (id, c20) VALUES (1, 2.5)
=> 1 affected
SELECT c20 FROM d
=> '0000-00-00 00:00:00'
DELETE FROM d
=> 1 affected

-- store lax: 'b' to DATETIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c18) VALUES (1, 'b')
=> 1 affected
SELECT c18 FROM d
=> '0000-00-00 00:00:00'
DELETE FROM d
=> 1 affected

-- default: 2.5e0 to DATETIME(3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATETIME(3) DEFAULT 2.5e0)
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- store lax: '2.5' to DATE
SET sql_mode = ''
=> ok
INSERT INTO d (id, c15) VALUES (1, '2.5')
=> 1 affected
SELECT c15 FROM d
=> '0000-00-00'
DELETE FROM d
=> 1 affected

-- store strict: 20240305 to YEAR
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c8) VALUES (1, 20240305)
=> error 1264
SELECT c8 FROM d
=> no rows
DELETE FROM d
=> 0 affected

-- store strict: TIMESTAMP '2024-03-05 10:11:12' to BIGINT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c3) VALUES (1, TIMESTAMP '2024-03-05 10:11:12')
=> 1 affected
SELECT c3 FROM d
=> '20240305101112'
DELETE FROM d
=> 1 affected

-- choose: SET('b','a','7') to TIMESTAMP NULL
SELECT CONCAT(IF(id < 3, c14, c20)) FROM s ORDER BY id
=> 'b'
=> 'b,a'
=> '1999-12-31 23:59:59'
=> NULL

-- alter: YEAR to INT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v YEAR)
=> ok
INSERT INTO a SELECT id, c8 FROM s
=> 4 affected
ALTER TABLE a MODIFY v INT
=> ok
SELECT v FROM a ORDER BY id
=> '2024'
=> '1999'
=> '0'
=> NULL
DROP TABLE a
=> ok

-- compare: TEXT to TIME
SELECT GROUP_CONCAT(a.c11 = b.c16, a.c11 < b.c16 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,00'
=> '10,00,00'
=> '01,01,00'
=> NULL

-- alter: BIGINT to DATETIME
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v BIGINT)
=> ok
INSERT INTO a SELECT id, c3 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DATETIME
=> ok
SELECT v FROM a ORDER BY id
=> '0000-00-00 00:00:00'
=> '2024-03-05 10:11:12'
=> '0000-00-00 00:00:00'
=> NULL
DROP TABLE a
=> ok

-- in: BIGINT to TINYINT
SELECT c3 IN (SELECT c0 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- compare: 24 to DATETIME
SELECT c18 = 24, c18 < 24 FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- in: TINYINT to TEXT
SELECT c0 IN (SELECT c11 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- store lax: SET('b','a','7') to CHAR(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c9) SELECT id, c14 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c14 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c14 FROM s WHERE id = 3
=> 1 affected
SELECT c9 FROM d ORDER BY id
=> 'b'
=> 'b,a'
=> '7'
DELETE FROM d
=> 3 affected

-- alter: TEXT to DECIMAL(12,3)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TEXT)
=> ok
INSERT INTO a SELECT id, c11 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DECIMAL(12,3)
=> ok
SELECT v FROM a ORDER BY id
=> '0.000'
=> '10.000'
=> '-24.000'
=> NULL
DROP TABLE a
=> ok

-- alter: BIT(16) to ENUM('b','a','7')
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v BIT(16))
=> ok
INSERT INTO a SELECT id, c7 FROM s
=> 4 affected
ALTER TABLE a MODIFY v ENUM('b','a','7')
=> ok
SELECT v FROM a ORDER BY id
=> 'a'
=> ''
=> ''
=> NULL
DROP TABLE a
=> ok

-- store strict: VARBINARY(30) to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c1) SELECT id, c12 FROM s WHERE id = 1
=> error 1366
INSERT INTO d (id, c1) SELECT id, c12 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c1) SELECT id, c12 FROM s WHERE id = 3
=> 1 affected
SELECT c1 FROM d ORDER BY id
=> '20240305'
=> '2'
DELETE FROM d
=> 2 affected

-- compare: TIMESTAMP '2024-03-05 10:11:12' to TINYINT
SELECT c0 = TIMESTAMP '2024-03-05 10:11:12', c0 < TIMESTAMP '2024-03-05 10:11:12' FROM s ORDER BY id
=> '0' | '1'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- compare: DECIMAL(12,3) to INT
SELECT GROUP_CONCAT(a.c4 = b.c1, a.c4 < b.c1 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,00'
=> '00,01,00'
=> '01,01,00'
=> NULL

-- cast: '' to TIME
SET sql_mode = ''
=> ok
SELECT CAST('' AS TIME) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- alter: SET('b','a','7') to TINYINT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v SET('b','a','7'))
=> ok
INSERT INTO a SELECT id, c14 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TINYINT
=> ok
SELECT v FROM a ORDER BY id
=> '1'
=> '3'
=> '4'
=> NULL
DROP TABLE a
=> ok

-- default: '2024-3-5 10:11:12.25' to DATE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATE DEFAULT '2024-3-5 10:11:12.25')
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '2024-03-05'
DROP TABLE IF EXISTS a
=> ok

-- compare: '10:11:12' to YEAR
SELECT c8 = '10:11:12', c8 < '10:11:12' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- store strict: 20240305 to TIME(3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c17) VALUES (1, 20240305)
=> 1 affected
=! error 1292
SELECT c17 FROM d
=> '00:00:00.000'
=! no rows
DELETE FROM d
=> 1 affected
=! 0 affected

-- alter: CHAR(30) to INT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v CHAR(30))
=> ok
INSERT INTO a SELECT id, c9 FROM s
=> 4 affected
ALTER TABLE a MODIFY v INT
=> ok
SELECT v FROM a ORDER BY id
=> '0'
=> '2024'
=> '2'
=> NULL
=! '0'
=! '2024'
=! '3'
=! NULL
DROP TABLE a
=> ok

-- cast: INT to BINARY
SET sql_mode = ''
=> ok
SELECT CAST(c1 AS BINARY) FROM s ORDER BY id
=> '2'
=> '20240305'
=> '-101112'
=> NULL

-- compare: FLOAT to CHAR(30)
SELECT GROUP_CONCAT(a.c5 = b.c9, a.c5 < b.c9 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,10'
=> '00,01,01'
=> '01,01,01'
=> NULL

-- alter: TEXT to DATETIME
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TEXT)
=> ok
INSERT INTO a SELECT id, c11 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DATETIME
=> ok
SELECT v FROM a ORDER BY id
=> '0000-00-00 00:00:00'
=> '2010-11-12 00:00:00'
=> '0000-00-00 00:00:00'
=> NULL
DROP TABLE a
=> ok

-- store strict: 20240305101112.25 to TIMESTAMP NULL
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c20) VALUES (1, 20240305101112.25)
=> 1 affected
SELECT c20 FROM d
=> '2024-03-05 10:11:12'
DELETE FROM d
=> 1 affected

-- cast: BIGINT to DATETIME(2)
SET sql_mode = ''
=> ok
SELECT CAST(c3 AS DATETIME(2)) FROM s ORDER BY id
=> NULL
=> '2024-03-05 10:11:12.00'
=> NULL
=> NULL

-- store strict: TIMESTAMP NULL to CHAR(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c9) SELECT id, c20 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c20 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c20 FROM s WHERE id = 3
=> 1 affected
SELECT c9 FROM d ORDER BY id
=> '2024-03-05 10:11:12'
=> '2024-03-05 00:00:00'
=> '1999-12-31 23:59:59'
DELETE FROM d
=> 3 affected

-- alter: SET('b','a','7') to SET('b','a','7')
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v SET('b','a','7'))
=> ok
INSERT INTO a SELECT id, c14 FROM s
=> 4 affected
ALTER TABLE a MODIFY v SET('b','a','7')
=> ok
SELECT v FROM a ORDER BY id
=> 'b'
=> 'b,a'
=> '7'
=> NULL
DROP TABLE a
=> ok

-- store strict: TIME(3) to CHAR(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c9) SELECT id, c17 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c17 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c17 FROM s WHERE id = 3
=> 1 affected
SELECT c9 FROM d ORDER BY id
=> '10:11:12.250'
=> '00:00:02.000'
=> '23:59:59.125'
DELETE FROM d
=> 3 affected

-- compare: INT to CHAR(30)
SELECT GROUP_CONCAT(a.c1 = b.c9, a.c1 < b.c9 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,01'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- store lax: YEAR to DATETIME(3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c19) SELECT id, c8 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c8 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c8 FROM s WHERE id = 3
=> 1 affected
SELECT c19 FROM d ORDER BY id
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.000'
DELETE FROM d
=> 3 affected

-- store lax: TINYINT to VARBINARY(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c12) SELECT id, c0 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c0 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c0 FROM s WHERE id = 3
=> 1 affected
SELECT c12 FROM d ORDER BY id
=> '7'
=> '24'
=> '-128'
DELETE FROM d
=> 3 affected

-- store lax: '10:11:12' to TINYINT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c0) VALUES (1, '10:11:12')
=> 1 affected
SELECT c0 FROM d
=> '10'
DELETE FROM d
=> 1 affected

-- store lax: SET('b','a','7') to TIME(3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c17) SELECT id, c14 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c17) SELECT id, c14 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c17) SELECT id, c14 FROM s WHERE id = 3
=> 1 affected
SELECT c17 FROM d ORDER BY id
=> '00:00:00.000'
=> '00:00:00.000'
=> '00:00:07.000'
DELETE FROM d
=> 3 affected

-- cast: '' to DATETIME(2)
SET sql_mode = ''
=> ok
SELECT CAST('' AS DATETIME(2)) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- store lax: YEAR to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) SELECT id, c8 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c8 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c8 FROM s WHERE id = 3
=> 1 affected
SELECT c4 FROM d ORDER BY id
=> '2024.000'
=> '1999.000'
=> '0.000'
DELETE FROM d
=> 3 affected

-- store strict: 2.5 to BIT(16)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c7) VALUES (1, 2.5)
=> 1 affected
SELECT c7 FROM d
=> x'0003'
DELETE FROM d
=> 1 affected

-- in: TEXT to VARBINARY(30)
SELECT c11 IN (SELECT c12 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- compare: BIGINT to FLOAT
SELECT GROUP_CONCAT(a.c3 = b.c5, a.c3 < b.c5 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- default: '2.5' to ENUM('b','a','7')
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v ENUM('b','a','7') DEFAULT '2.5')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- store lax: '2024-3-5 10:11:12.25' to TIMESTAMP NULL
SET sql_mode = ''
=> ok
INSERT INTO d (id, c20) VALUES (1, '2024-3-5 10:11:12.25')
=> 1 affected
SELECT c20 FROM d
=> '2024-03-05 10:11:12'
DELETE FROM d
=> 1 affected

-- cast: INT UNSIGNED to DECIMAL(18,1)
SET sql_mode = ''
=> ok
SELECT CAST(c2 AS DECIMAL(18,1)) FROM s ORDER BY id
=> '0.0'
=> '101112.0'
=> '4000000000.0'
=> NULL

-- store lax: '2.5' to BIT(16)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c7) VALUES (1, '2.5')
=> 1 affected
SELECT c7 FROM d
=> x'FFFF'
DELETE FROM d
=> 1 affected

-- store lax: -1 to VARBINARY(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c12) VALUES (1, -1)
=> 1 affected
SELECT c12 FROM d
=> '-1'
DELETE FROM d
=> 1 affected

-- store lax: 0x32 to TEXT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c11) VALUES (1, 0x32)
=> 1 affected
SELECT c11 FROM d
=> '2'
DELETE FROM d
=> 1 affected

-- store lax: '2.5' to TIMESTAMP NULL
SET sql_mode = ''
=> ok
INSERT INTO d (id, c20) VALUES (1, '2.5')
=> 1 affected
SELECT c20 FROM d
=> '0000-00-00 00:00:00'
DELETE FROM d
=> 1 affected

-- cast: 24 to SIGNED
SET sql_mode = ''
=> ok
SELECT CAST(24 AS SIGNED) FROM s ORDER BY id
=> '24'
=> '24'
=> '24'
=> '24'

-- alter: DATE to TIME
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATE)
=> ok
INSERT INTO a SELECT id, c15 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TIME
=> ok
SELECT v FROM a ORDER BY id
=> '00:00:00'
=> '00:00:00'
=> '00:00:00'
=> NULL
DROP TABLE a
=> ok

-- alter: DATETIME to INT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATETIME)
=> ok
INSERT INTO a SELECT id, c18 FROM s
=> 4 affected
ALTER TABLE a MODIFY v INT
=> ok
SELECT v FROM a ORDER BY id
=> '2147483647'
=> '2147483647'
=> '2147483647'
=> NULL
DROP TABLE a
=> ok

-- alter: INT UNSIGNED to TIMESTAMP NULL
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v INT UNSIGNED)
=> ok
INSERT INTO a SELECT id, c2 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TIMESTAMP NULL
=> ok
SELECT v FROM a ORDER BY id
=> '0000-00-00 00:00:00'
=> '2010-11-12 00:00:00'
=> '0000-00-00 00:00:00'
=> NULL
DROP TABLE a
=> ok

-- compare: TIMESTAMP '2024-03-05 10:11:12' to CHAR(30)
SELECT c9 = TIMESTAMP '2024-03-05 10:11:12', c9 < TIMESTAMP '2024-03-05 10:11:12' FROM s ORDER BY id
=> '0' | '1'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- store lax: '2024-03-05' to TIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c16) VALUES (1, '2024-03-05')
=> 1 affected
SELECT c16 FROM d
=> '00:20:24'
DELETE FROM d
=> 1 affected

-- in: VARBINARY(30) to TIME(3)
SELECT c12 IN (SELECT c17 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '1'
=> NULL

-- store lax: DOUBLE to BIT(16)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c7) SELECT id, c6 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c6 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c6 FROM s WHERE id = 3
=> 1 affected
SELECT c7 FROM d ORDER BY id
=> x'0002'
=> x'FFFF'
=> x'0000'
DELETE FROM d
=> 3 affected

-- in: VARBINARY(30) to DATE
SELECT c12 IN (SELECT c15 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '1'
=> '0'
=> NULL

-- cast: VARCHAR(30) to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(c10 AS DATETIME) FROM s ORDER BY id
=> NULL
=> '2024-03-05 10:11:12'
=> NULL
=> NULL

-- store lax: 20240305 to DATE
SET sql_mode = ''
=> ok
INSERT INTO d (id, c15) VALUES (1, 20240305)
=> 1 affected
SELECT c15 FROM d
=> '2024-03-05'
DELETE FROM d
=> 1 affected

-- store strict: 101112 to BIGINT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c3) VALUES (1, 101112)
=> 1 affected
SELECT c3 FROM d
=> '101112'
DELETE FROM d
=> 1 affected

-- in: ENUM('b','a','7') to DATETIME
SELECT c13 IN (SELECT c18 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- cast: YEAR to DECIMAL(18,1)
SET sql_mode = ''
=> ok
SELECT CAST(c8 AS DECIMAL(18,1)) FROM s ORDER BY id
=> '2024.0'
=> '1999.0'
=> '0.0'
=> NULL

-- store lax: DATETIME(3) to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) SELECT id, c19 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c19 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c19 FROM s WHERE id = 3
=> 1 affected
SELECT c4 FROM d ORDER BY id
=> '999999999.999'
=> '999999999.999'
=> '999999999.999'
DELETE FROM d
=> 3 affected

-- compare: '' to DOUBLE
SELECT c6 = '', c6 < '' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '1'
=> NULL | NULL

-- cast: 2.5e0 to CHAR
SET sql_mode = ''
=> ok
SELECT CAST(2.5e0 AS CHAR) FROM s ORDER BY id
=> '2.5'
=> '2.5'
=> '2.5'
=> '2.5'

-- store lax: DATE to TIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c16) SELECT id, c15 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c16) SELECT id, c15 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c16) SELECT id, c15 FROM s WHERE id = 3
=> 1 affected
SELECT c16 FROM d ORDER BY id
=> '00:00:00'
=> '00:00:00'
=> '00:00:00'
DELETE FROM d
=> 3 affected

-- compare: TIME(3) to DATE
SELECT GROUP_CONCAT(a.c17 = b.c15, a.c17 < b.c15 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '00,00,00'
=> NULL

-- alter: TIME to TIMESTAMP NULL
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TIME)
=> ok
INSERT INTO a SELECT id, c16 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TIMESTAMP NULL
=> ok
SELECT CAST(v AS TIME(3)) FROM a ORDER BY id
=> '10:11:12.000'
=> '00:00:07.000'
=> '19:00:00.000'
=> NULL
DROP TABLE a
=> ok

-- alter: VARCHAR(30) to INT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v VARCHAR(30))
=> ok
INSERT INTO a SELECT id, c10 FROM s
=> 4 affected
ALTER TABLE a MODIFY v INT
=> ok
SELECT v FROM a ORDER BY id
=> '0'
=> '2024'
=> '7'
=> NULL
DROP TABLE a
=> ok

-- default: -1 to DATETIME(3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATETIME(3) DEFAULT -1)
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- default: '2024-03-05' to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v INT DEFAULT '2024-03-05')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- compare: '2' to VARBINARY(30)
SELECT c12 = '2', c12 < '2' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '1' | '0'
=> NULL | NULL

-- in: TIME to TIME
SELECT c16 IN (SELECT c16 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '1'
=> '1'
=> NULL

-- compare: BIGINT to BIT(16)
SELECT GROUP_CONCAT(a.c3 = b.c7, a.c3 < b.c7 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,00'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- store lax: TINYINT to BIT(16)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c7) SELECT id, c0 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c0 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c0 FROM s WHERE id = 3
=> 1 affected
SELECT c7 FROM d ORDER BY id
=> x'0007'
=> x'0018'
=> x'FFFF'
DELETE FROM d
=> 3 affected

-- store lax: TIMESTAMP '2024-03-05 10:11:12' to TIMESTAMP NULL
SET sql_mode = ''
=> ok
INSERT INTO d (id, c20) VALUES (1, TIMESTAMP '2024-03-05 10:11:12')
=> 1 affected
SELECT c20 FROM d
=> '2024-03-05 10:11:12'
DELETE FROM d
=> 1 affected

-- in: VARBINARY(30) to CHAR(30)
SELECT c12 IN (SELECT c9 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '0'
=> '0'
=> NULL

-- alter: DATETIME(3) to TINYINT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATETIME(3))
=> ok
INSERT INTO a SELECT id, c19 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TINYINT
=> ok
SELECT v FROM a ORDER BY id
=> '127'
=> '127'
=> '127'
=> NULL
DROP TABLE a
=> ok

-- alter: YEAR to YEAR
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v YEAR)
=> ok
INSERT INTO a SELECT id, c8 FROM s
=> 4 affected
ALTER TABLE a MODIFY v YEAR
=> ok
SELECT v FROM a ORDER BY id
=> '2024'
=> '1999'
=> '0000'
=> NULL
DROP TABLE a
=> ok

-- cast: TIME(3) to TIME
SET sql_mode = ''
=> ok
SELECT CAST(c17 AS TIME) FROM s ORDER BY id
=> '10:11:12'
=> '00:00:02'
=> '23:59:59'
=> NULL

-- cast: DOUBLE to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(c6 AS DATETIME) FROM s ORDER BY id
=> NULL
=> '2024-03-05 00:00:00'
=> NULL
=> NULL

-- in: DATETIME(3) to CHAR(30)
SELECT c19 IN (SELECT c9 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '1'
=> '0'
=> NULL

-- compare: '2024-3-5 10:11:12.25' to TIME
SELECT c16 = '2024-3-5 10:11:12.25', c16 < '2024-3-5 10:11:12.25' FROM s ORDER BY id
=> '0' | '1'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- cast: VARCHAR(30) to DOUBLE
SET sql_mode = ''
=> ok
SELECT CAST(c10 AS DOUBLE) FROM s ORDER BY id
=> '0'
=> '2024'
=> '7'
=> NULL

-- choose: VARBINARY(30) to SET('b','a','7')
SELECT CONCAT(IF(id < 3, c12, c14)) FROM s ORDER BY id
=> 'b'
=> '20240305'
=> '7'
=> NULL

-- compare: TRUE to SET('b','a','7')
SELECT c14 = TRUE, c14 < TRUE FROM s ORDER BY id
=> '1' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- alter: BIT(16) to DATETIME(3)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v BIT(16))
=> ok
INSERT INTO a SELECT id, c7 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DATETIME(3)
=> ok
SELECT v FROM a ORDER BY id
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.000'
=> NULL
DROP TABLE a
=> ok

-- store lax: DECIMAL(12,3) to TEXT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c11) SELECT id, c4 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c4 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c4 FROM s WHERE id = 3
=> 1 affected
SELECT c11 FROM d ORDER BY id
=> '2.500'
=> '101112.250'
=> '-0.004'
DELETE FROM d
=> 3 affected

-- cast: DECIMAL(12,3) to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(c4 AS DATETIME) FROM s ORDER BY id
=> NULL
=> '2010-11-12 00:00:00'
=> NULL
=> NULL

-- compare: CHAR(30) to TINYINT
SELECT GROUP_CONCAT(a.c9 = b.c0, a.c9 < b.c0 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,00'
=> '00,00,00'
=> '01,01,00'
=> NULL

-- choose: INT to TIME
SELECT CONCAT(IF(id < 3, c1, c16)) FROM s ORDER BY id
=> '2'
=> '20240305'
=> '-101:00:00'
=> NULL

-- cast: TINYINT to DOUBLE
SET sql_mode = ''
=> ok
SELECT CAST(c0 AS DOUBLE) FROM s ORDER BY id
=> '7'
=> '24'
=> '-128'
=> NULL

-- compare: DATE to FLOAT
SELECT GROUP_CONCAT(a.c15 = b.c5, a.c15 < b.c5 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '00,00,00'
=> NULL

-- cast: VARCHAR(30) to CHAR
SET sql_mode = ''
=> ok
SELECT CAST(c10 AS CHAR) FROM s ORDER BY id
=> 'B'
=> '2024-03-05 10:11:12.25'
=> '7 up'
=> NULL

-- in: TIME(3) to YEAR
SELECT c17 IN (SELECT c8 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- store lax: '' to TIME(3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c17) VALUES (1, '')
=> 1 affected
SELECT c17 FROM d
=> '00:00:00.000'
DELETE FROM d
=> 1 affected

-- store strict: DATE to INT UNSIGNED
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c2) SELECT id, c15 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c2) SELECT id, c15 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c2) SELECT id, c15 FROM s WHERE id = 3
=> 1 affected
SELECT c2 FROM d ORDER BY id
=> '20240305'
=> '19991231'
=> '20240229'
DELETE FROM d
=> 3 affected

-- in: DECIMAL(12,3) to TIMESTAMP NULL
SELECT c4 IN (SELECT c20 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- store lax: YEAR to DATE
SET sql_mode = ''
=> ok
INSERT INTO d (id, c15) SELECT id, c8 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c15) SELECT id, c8 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c15) SELECT id, c8 FROM s WHERE id = 3
=> 1 affected
SELECT c15 FROM d ORDER BY id
=> '0000-00-00'
=> '0000-00-00'
=> '0000-00-00'
DELETE FROM d
=> 3 affected

-- cast: DATE to DATETIME(2)
SET sql_mode = ''
=> ok
SELECT CAST(c15 AS DATETIME(2)) FROM s ORDER BY id
=> '2024-03-05 00:00:00.00'
=> '1999-12-31 00:00:00.00'
=> '2024-02-29 00:00:00.00'
=> NULL

-- store strict: CHAR(30) to YEAR
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c8) SELECT id, c9 FROM s WHERE id = 1
=> error 1366
INSERT INTO d (id, c8) SELECT id, c9 FROM s WHERE id = 2
=> error 1265
INSERT INTO d (id, c8) SELECT id, c9 FROM s WHERE id = 3
=> 1 affected
SELECT c8 FROM d ORDER BY id
=> '2003'
DELETE FROM d
=> 1 affected

-- cast: DATETIME to SIGNED
SET sql_mode = ''
=> ok
SELECT CAST(c18 AS SIGNED) FROM s ORDER BY id
=> '20240305101112'
=> '20240305000000'
=> '19991231235959'
=> NULL

-- alter: VARCHAR(30) to TIME(3)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v VARCHAR(30))
=> ok
INSERT INTO a SELECT id, c10 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TIME(3)
=> ok
SELECT v FROM a ORDER BY id
=> '00:00:00.000'
=> '10:11:12.250'
=> '00:00:07.000'
=> NULL
DROP TABLE a
=> ok

-- choose: VARCHAR(30) to TIMESTAMP NULL
SELECT CONCAT(IF(id < 3, c10, c20)) FROM s ORDER BY id
=> 'B'
=> '2024-03-05 10:11:12.25'
=> '1999-12-31 23:59:59'
=> NULL

-- compare: '2024-03-05' to SET('b','a','7')
SELECT c14 = '2024-03-05', c14 < '2024-03-05' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- store lax: DATE to SET('b','a','7')
SET sql_mode = ''
=> ok
INSERT INTO d (id, c14) SELECT id, c15 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c14) SELECT id, c15 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c14) SELECT id, c15 FROM s WHERE id = 3
=> 1 affected
SELECT c14 FROM d ORDER BY id
=> ''
=> ''
=> ''
DELETE FROM d
=> 3 affected

-- in: INT UNSIGNED to TINYINT
SELECT c2 IN (SELECT c0 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- cast: YEAR to TIME
SET sql_mode = ''
=> ok
SELECT CAST(c8 AS TIME) FROM s ORDER BY id
=> '00:00:00'
=> '00:00:00'
=> '00:00:00'
=> NULL
=! '00:20:24'
=! NULL
=! '00:00:00'
=! NULL

-- cast: 2 to TIME
SET sql_mode = ''
=> ok
SELECT CAST(2 AS TIME) FROM s ORDER BY id
=> '00:00:02'
=> '00:00:02'
=> '00:00:02'
=> '00:00:02'

-- store lax: 'b' to ENUM('b','a','7')
SET sql_mode = ''
=> ok
INSERT INTO d (id, c13) VALUES (1, 'b')
=> 1 affected
SELECT c13 FROM d
=> 'b'
DELETE FROM d
=> 1 affected

-- in: DOUBLE to DATETIME(3)
SELECT c6 IN (SELECT c19 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '1'
=> '0'
=> NULL

-- in: YEAR to INT
SELECT c8 IN (SELECT c1 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- store lax: DATE to CHAR(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c9) SELECT id, c15 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c15 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c15 FROM s WHERE id = 3
=> 1 affected
SELECT c9 FROM d ORDER BY id
=> '2024-03-05'
=> '1999-12-31'
=> '2024-02-29'
DELETE FROM d
=> 3 affected

-- store lax: VARBINARY(30) to BIT(16)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c7) SELECT id, c12 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c12 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c12 FROM s WHERE id = 3
=> 1 affected
SELECT c7 FROM d ORDER BY id
=> x'0062'
=> x'FFFF'
=> x'0032'
DELETE FROM d
=> 3 affected

-- cast: 2.5 to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(2.5 AS DATETIME) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- store strict: TIME(3) to BIT(16)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c7) SELECT id, c17 FROM s WHERE id = 1
=> error 1406
INSERT INTO d (id, c7) SELECT id, c17 FROM s WHERE id = 2
=> error 1406
INSERT INTO d (id, c7) SELECT id, c17 FROM s WHERE id = 3
=> error 1406
SELECT c7 FROM d ORDER BY id
=> no rows
DELETE FROM d
=> 0 affected

-- default: '7 up' to BIGINT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v BIGINT DEFAULT '7 up')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- cast: TRUE to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(TRUE AS DATETIME) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- in: DATETIME(3) to VARCHAR(30)
SELECT c19 IN (SELECT c10 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '0'
=> '0'
=> NULL

-- store strict: DATE to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c1) SELECT id, c15 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c1) SELECT id, c15 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c1) SELECT id, c15 FROM s WHERE id = 3
=> 1 affected
SELECT c1 FROM d ORDER BY id
=> '20240305'
=> '19991231'
=> '20240229'
DELETE FROM d
=> 3 affected

-- compare: INT to BIGINT
SELECT GROUP_CONCAT(a.c1 = b.c3, a.c1 < b.c3 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,00'
=> '00,01,00'
=> '01,01,00'
=> NULL

-- choose: DATETIME(3) to BIGINT
SELECT CONCAT(IF(id < 3, c19, c3)) FROM s ORDER BY id
=> '2024-03-05 10:11:12.250'
=> '2024-03-05 00:00:00.000'
=> '-9007199254740993'
=> NULL

-- store lax: 2.5e0 to TINYINT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c0) VALUES (1, 2.5e0)
=> 1 affected
SELECT c0 FROM d
=> '2'
DELETE FROM d
=> 1 affected

-- store lax: '10:11:12' to DATETIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c18) VALUES (1, '10:11:12')
=> 1 affected
SELECT c18 FROM d
=> '2010-11-12 00:00:00'
DELETE FROM d
=> 1 affected

-- store strict: 20240305 to TINYINT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c0) VALUES (1, 20240305)
=> error 1264
SELECT c0 FROM d
=> no rows
DELETE FROM d
=> 0 affected

-- store lax: 20240305 to TEXT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c11) VALUES (1, 20240305)
=> 1 affected
SELECT c11 FROM d
=> '20240305'
DELETE FROM d
=> 1 affected

-- compare: VARCHAR(30) to VARCHAR(30)
SELECT GROUP_CONCAT(a.c10 = b.c10, a.c10 < b.c10 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '10,00,00'
=> '01,10,01'
=> '01,00,10'
=> NULL

-- store lax: BIGINT to TEXT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c11) SELECT id, c3 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c3 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c3 FROM s WHERE id = 3
=> 1 affected
SELECT c11 FROM d ORDER BY id
=> '2024'
=> '20240305101112'
=> '-9007199254740993'
DELETE FROM d
=> 3 affected

-- compare: -1 to DECIMAL(12,3)
SELECT c4 = -1, c4 < -1 FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- default: 24 to BIT(16)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v BIT(16) DEFAULT 24)
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> x'0018'
DROP TABLE IF EXISTS a
=> ok

-- in: ENUM('b','a','7') to SET('b','a','7')
SELECT c13 IN (SELECT c14 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '0'
=> '1'
=> NULL

-- store strict: INT to VARBINARY(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c12) SELECT id, c1 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c1 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c1 FROM s WHERE id = 3
=> 1 affected
SELECT c12 FROM d ORDER BY id
=> '2'
=> '20240305'
=> '-101112'
DELETE FROM d
=> 3 affected

-- store lax: TIMESTAMP '2024-03-05 10:11:12' to INT UNSIGNED
SET sql_mode = ''
=> ok
INSERT INTO d (id, c2) VALUES (1, TIMESTAMP '2024-03-05 10:11:12')
=> 1 affected
SELECT c2 FROM d
=> '4294967295'
DELETE FROM d
=> 1 affected

-- store lax: DATE '2024-03-05' to DOUBLE
SET sql_mode = ''
=> ok
INSERT INTO d (id, c6) VALUES (1, DATE '2024-03-05')
=> 1 affected
SELECT c6 FROM d
=> '20240305'
DELETE FROM d
=> 1 affected

-- store lax: 24 to DOUBLE
SET sql_mode = ''
=> ok
INSERT INTO d (id, c6) VALUES (1, 24)
=> 1 affected
SELECT c6 FROM d
=> '24'
DELETE FROM d
=> 1 affected

-- compare: DATETIME(3) to VARCHAR(30)
SELECT GROUP_CONCAT(a.c19 = b.c10, a.c19 < b.c10 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,10,00'
=> '00,01,00'
=> '00,01,00'
=> NULL

-- cast: TIMESTAMP '2024-03-05 10:11:12' to CHAR(3)
SET sql_mode = ''
=> ok
SELECT CAST(TIMESTAMP '2024-03-05 10:11:12' AS CHAR(3)) FROM s ORDER BY id
=> '202'
=> '202'
=> '202'
=> '202'

-- compare: TINYINT to BIT(16)
SELECT GROUP_CONCAT(a.c0 = b.c7, a.c0 < b.c7 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,00'
=> '00,01,00'
=> '01,01,01'
=> NULL

-- store strict: VARCHAR(30) to TEXT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c11) SELECT id, c10 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c10 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c10 FROM s WHERE id = 3
=> 1 affected
SELECT c11 FROM d ORDER BY id
=> 'B'
=> '2024-03-05 10:11:12.25'
=> '7 up'
DELETE FROM d
=> 3 affected

-- in: YEAR to VARBINARY(30)
SELECT c8 IN (SELECT c12 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '1'
=> NULL

-- store lax: TINYINT to DATETIME(3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c19) SELECT id, c0 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c0 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c0 FROM s WHERE id = 3
=> 1 affected
SELECT c19 FROM d ORDER BY id
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.000'
DELETE FROM d
=> 3 affected

-- store strict: SET('b','a','7') to ENUM('b','a','7')
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c13) SELECT id, c14 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c13) SELECT id, c14 FROM s WHERE id = 2
=> error 1265
INSERT INTO d (id, c13) SELECT id, c14 FROM s WHERE id = 3
=> 1 affected
SELECT c13 FROM d ORDER BY id
=> 'b'
=> '7'
DELETE FROM d
=> 2 affected

-- default: 2.5e0 to TIMESTAMP NULL
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TIMESTAMP NULL DEFAULT 2.5e0)
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- compare: '' to DATETIME(3)
SELECT c19 = '', c19 < '' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- default: 'b' to DECIMAL(12,3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DECIMAL(12,3) DEFAULT 'b')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- in: INT to INT
SELECT c1 IN (SELECT c1 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '1'
=> '1'
=> NULL

-- compare: TIMESTAMP '2024-03-05 10:11:12' to VARBINARY(30)
SELECT c12 = TIMESTAMP '2024-03-05 10:11:12', c12 < TIMESTAMP '2024-03-05 10:11:12' FROM s ORDER BY id
=> '0' | '1'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- alter: FLOAT to TIME
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v FLOAT)
=> ok
INSERT INTO a SELECT id, c5 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TIME
=> ok
SELECT v FROM a ORDER BY id
=> '00:00:02'
=> '00:00:00'
=> '-838:59:59'
=> NULL
=! '00:00:03'
=! '00:00:00'
=! '-838:59:59'
=! NULL
DROP TABLE a
=> ok

-- store lax: TEXT to SET('b','a','7')
SET sql_mode = ''
=> ok
INSERT INTO d (id, c14) SELECT id, c11 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c14) SELECT id, c11 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c14) SELECT id, c11 FROM s WHERE id = 3
=> 1 affected
SELECT c14 FROM d ORDER BY id
=> ''
=> ''
=> ''
DELETE FROM d
=> 3 affected

-- compare: -1 to TIME(3)
SELECT c17 = -1, c17 < -1 FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- default: 0x32 to BIT(16)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v BIT(16) DEFAULT 0x32)
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> x'0032'
DROP TABLE IF EXISTS a
=> ok

-- compare: 101112 to VARCHAR(30)
SELECT c10 = 101112, c10 < 101112 FROM s ORDER BY id
=> '0' | '1'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- store lax: TIMESTAMP NULL to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) SELECT id, c20 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c20 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c20 FROM s WHERE id = 3
=> 1 affected
SELECT c4 FROM d ORDER BY id
=> '999999999.999'
=> '999999999.999'
=> '999999999.999'
DELETE FROM d
=> 3 affected

-- in: TIME to VARCHAR(30)
SELECT c16 IN (SELECT c10 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '1'
=> '0'
=> NULL

-- cast: 2 to DECIMAL(18,1)
SET sql_mode = ''
=> ok
SELECT CAST(2 AS DECIMAL(18,1)) FROM s ORDER BY id
=> '2.0'
=> '2.0'
=> '2.0'
=> '2.0'

-- store lax: -1 to YEAR
SET sql_mode = ''
=> ok
INSERT INTO d (id, c8) VALUES (1, -1)
=> 1 affected
SELECT c8 FROM d
=> '0000'
DELETE FROM d
=> 1 affected

-- compare: INT UNSIGNED to DATETIME
SELECT GROUP_CONCAT(a.c2 = b.c18, a.c2 < b.c18 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,01'
=> '01,01,00'
=> '01,01,01'
=> NULL

-- compare: '2024-3-5 10:11:12.25' to TINYINT
SELECT c0 = '2024-3-5 10:11:12.25', c0 < '2024-3-5 10:11:12.25' FROM s ORDER BY id
=> '0' | '1'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL

-- compare: VARCHAR(30) to CHAR(30)
SELECT GROUP_CONCAT(a.c10 = b.c9, a.c10 < b.c9 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '10,00,00'
=> '01,00,00'
=> '01,00,00'
=> NULL

-- compare: 'b' to TINYINT
SELECT c0 = 'b', c0 < 'b' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '1'
=> NULL | NULL

-- store strict: -1 to TIME
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c16) VALUES (1, -1)
=> 1 affected
SELECT c16 FROM d
=> '-00:00:01'
DELETE FROM d
=> 1 affected

-- in: DECIMAL(12,3) to DOUBLE
SELECT c4 IN (SELECT c6 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '0'
=> '0'
=> NULL

-- in: TIMESTAMP NULL to INT
SELECT c20 IN (SELECT c1 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '1'
=> '0'
=> NULL

-- default: 20240305 to DOUBLE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DOUBLE DEFAULT 20240305)
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '20240305'
DROP TABLE IF EXISTS a
=> ok

-- store lax: 24 to DATETIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c18) VALUES (1, 24)
=> 1 affected
SELECT c18 FROM d
=> '0000-00-00 00:00:00'
DELETE FROM d
=> 1 affected

-- cast: 'b' to SIGNED
SET sql_mode = ''
=> ok
SELECT CAST('b' AS SIGNED) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> '0'

-- default: '2' to TIME(3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TIME(3) DEFAULT '2')
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '00:00:02.000'
DROP TABLE IF EXISTS a
=> ok

-- cast: DATETIME to TIME(2)
SET sql_mode = ''
=> ok
SELECT CAST(c18 AS TIME(2)) FROM s ORDER BY id
=> '10:11:12.00'
=> '00:00:00.00'
=> '23:59:59.00'
=> NULL

-- store strict: BIGINT to CHAR(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c9) SELECT id, c3 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c3 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c3 FROM s WHERE id = 3
=> 1 affected
SELECT c9 FROM d ORDER BY id
=> '2024'
=> '20240305101112'
=> '-9007199254740993'
DELETE FROM d
=> 3 affected

-- cast: '2' to DOUBLE
SET sql_mode = ''
=> ok
SELECT CAST('2' AS DOUBLE) FROM s ORDER BY id
=> '2'
=> '2'
=> '2'
=> '2'

-- store strict: '2.5' to DATETIME
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c18) VALUES (1, '2.5')
=> error 1292
SELECT c18 FROM d
=> no rows
DELETE FROM d
=> 0 affected

-- compare: BIT(16) to CHAR(30)
SELECT GROUP_CONCAT(a.c7 = b.c9, a.c7 < b.c9 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,01'
=> '00,00,00'
=> '10,01,01'
=> NULL

-- cast: TEXT to CHAR(3)
SET sql_mode = ''
=> ok
SELECT CAST(c11 AS CHAR(3)) FROM s ORDER BY id
=> ''
=> '10:'
=> '-24'
=> NULL

-- store lax: VARBINARY(30) to INT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c1) SELECT id, c12 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c1) SELECT id, c12 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c1) SELECT id, c12 FROM s WHERE id = 3
=> 1 affected
SELECT c1 FROM d ORDER BY id
=> '0'
=> '20240305'
=> '2'
DELETE FROM d
=> 3 affected

-- in: DATETIME to TIME
SELECT c18 IN (SELECT c16 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- choose: ENUM('b','a','7') to ENUM('b','a','7')
SELECT CONCAT(IF(id < 3, c13, c13)) FROM s ORDER BY id
=> 'b'
=> 'a'
=> '7'
=> NULL

-- compare: '2' to TIME(3)
SELECT c17 = '2', c17 < '2' FROM s ORDER BY id
=> '0' | '0'
=> '1' | '0'
=> '0' | '0'
=> NULL | NULL

-- in: DATETIME(3) to INT UNSIGNED
SELECT c19 IN (SELECT c2 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- store strict: SET('b','a','7') to VARBINARY(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c12) SELECT id, c14 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c14 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c14 FROM s WHERE id = 3
=> 1 affected
SELECT c12 FROM d ORDER BY id
=> 'b'
=> 'b,a'
=> '7'
DELETE FROM d
=> 3 affected

-- in: VARCHAR(30) to FLOAT
SELECT c10 IN (SELECT c5 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- default: 2.5e0 to YEAR
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v YEAR DEFAULT 2.5e0)
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '2002'
DROP TABLE IF EXISTS a
=> ok

-- store strict: INT UNSIGNED to INT UNSIGNED
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c2) SELECT id, c2 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c2) SELECT id, c2 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c2) SELECT id, c2 FROM s WHERE id = 3
=> 1 affected
SELECT c2 FROM d ORDER BY id
=> '0'
=> '101112'
=> '4000000000'
DELETE FROM d
=> 3 affected

-- store lax: 2.5e0 to VARBINARY(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c12) VALUES (1, 2.5e0)
=> 1 affected
SELECT c12 FROM d
=> '2.5'
DELETE FROM d
=> 1 affected

-- choose: INT to BIGINT
SELECT CONCAT(IF(id < 3, c1, c3)) FROM s ORDER BY id
=> '2'
=> '20240305'
=> '-9007199254740993'
=> NULL

-- in: VARCHAR(30) to BIGINT
SELECT c10 IN (SELECT c3 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '1'
=> '0'
=> NULL

-- default: '2024-03-05' to VARBINARY(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v VARBINARY(30) DEFAULT '2024-03-05')
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '2024-03-05'
DROP TABLE IF EXISTS a
=> ok

-- in: ENUM('b','a','7') to VARBINARY(30)
SELECT c13 IN (SELECT c12 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '0'
=> '0'
=> NULL

-- alter: TIMESTAMP NULL to DOUBLE
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TIMESTAMP NULL)
=> ok
INSERT INTO a SELECT id, c20 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DOUBLE
=> ok
SELECT v FROM a ORDER BY id
=> '20240305101112'
=> '20240305000000'
=> '19991231235959'
=> NULL
DROP TABLE a
=> ok

-- store strict: SET('b','a','7') to VARCHAR(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c10) SELECT id, c14 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c10) SELECT id, c14 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c10) SELECT id, c14 FROM s WHERE id = 3
=> 1 affected
SELECT c10 FROM d ORDER BY id
=> 'b'
=> 'b,a'
=> '7'
DELETE FROM d
=> 3 affected

-- store lax: TIME to FLOAT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c5) SELECT id, c16 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c5) SELECT id, c16 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c5) SELECT id, c16 FROM s WHERE id = 3
=> 1 affected
SELECT c5 FROM d ORDER BY id
=> '101112'
=> '7'
=> '-1010000'
DELETE FROM d
=> 3 affected

-- store lax: ENUM('b','a','7') to TINYINT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c0) SELECT id, c13 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c0) SELECT id, c13 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c0) SELECT id, c13 FROM s WHERE id = 3
=> 1 affected
SELECT c0 FROM d ORDER BY id
=> '1'
=> '2'
=> '3'
DELETE FROM d
=> 3 affected

-- store strict: 101112 to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c1) VALUES (1, 101112)
=> 1 affected
SELECT c1 FROM d
=> '101112'
DELETE FROM d
=> 1 affected

-- compare: TIMESTAMP '2024-03-05 10:11:12' to YEAR
SELECT c8 = TIMESTAMP '2024-03-05 10:11:12', c8 < TIMESTAMP '2024-03-05 10:11:12' FROM s ORDER BY id
=> '1' | '0'
=> '0' | '1'
=> '0' | '1'
=> NULL | NULL
=! error 1235

-- store strict: VARCHAR(30) to DATETIME(3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c19) SELECT id, c10 FROM s WHERE id = 1
=> error 1292
INSERT INTO d (id, c19) SELECT id, c10 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c10 FROM s WHERE id = 3
=> error 1292
SELECT c19 FROM d ORDER BY id
=> '2024-03-05 10:11:12.250'
DELETE FROM d
=> 1 affected

-- store lax: DECIMAL(12,3) to BIT(16)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c7) SELECT id, c4 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c4 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c7) SELECT id, c4 FROM s WHERE id = 3
=> 1 affected
SELECT c7 FROM d ORDER BY id
=> x'0003'
=> x'FFFF'
=> x'0000'
DELETE FROM d
=> 3 affected

-- cast: TEXT to DECIMAL(18,1)
SET sql_mode = ''
=> ok
SELECT CAST(c11 AS DECIMAL(18,1)) FROM s ORDER BY id
=> '0.0'
=> '10.0'
=> '-24.0'
=> NULL

-- store strict: 20240305 to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c1) VALUES (1, 20240305)
=> 1 affected
SELECT c1 FROM d
=> '20240305'
DELETE FROM d
=> 1 affected

-- store strict: 'b' to DATE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c15) VALUES (1, 'b')
=> error 1292
SELECT c15 FROM d
=> no rows
DELETE FROM d
=> 0 affected

-- in: VARCHAR(30) to YEAR
SELECT c10 IN (SELECT c8 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '1'
=> '0'
=> NULL

-- compare: TIME(3) to SET('b','a','7')
SELECT GROUP_CONCAT(a.c17 = b.c14, a.c17 < b.c14 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,01'
=> '00,00,00'
=> NULL

-- compare: BIT(16) to DECIMAL(12,3)
SELECT GROUP_CONCAT(a.c7 = b.c4, a.c7 < b.c4 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,00'
=> '00,01,00'
=> '01,01,00'
=> NULL

-- store strict: TIME(3) to YEAR
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c8) SELECT id, c17 FROM s WHERE id = 1
=> error 1292
=! error 1264
INSERT INTO d (id, c8) SELECT id, c17 FROM s WHERE id = 2
=> error 1292
=! 1 affected
INSERT INTO d (id, c8) SELECT id, c17 FROM s WHERE id = 3
=> error 1292
=! error 1264
SELECT c8 > 0 FROM d ORDER BY id
=> no rows
=! '1'
DELETE FROM d
=> 0 affected
=! 1 affected

-- compare: DECIMAL(12,3) to DATETIME
SELECT GROUP_CONCAT(a.c4 = b.c18, a.c4 < b.c18 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,01'
=> '01,01,00'
=> '01,01,01'
=> NULL

-- store strict: INT to YEAR
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c8) SELECT id, c1 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c8) SELECT id, c1 FROM s WHERE id = 2
=> error 1264
INSERT INTO d (id, c8) SELECT id, c1 FROM s WHERE id = 3
=> error 1264
SELECT c8 FROM d ORDER BY id
=> '2002'
DELETE FROM d
=> 1 affected

-- store strict: TIMESTAMP NULL to TIMESTAMP NULL
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c20) SELECT id, c20 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c20) SELECT id, c20 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c20) SELECT id, c20 FROM s WHERE id = 3
=> 1 affected
SELECT c20 FROM d ORDER BY id
=> '2024-03-05 10:11:12'
=> '2024-03-05 00:00:00'
=> '1999-12-31 23:59:59'
DELETE FROM d
=> 3 affected

-- alter: SET('b','a','7') to DECIMAL(12,3)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v SET('b','a','7'))
=> ok
INSERT INTO a SELECT id, c14 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DECIMAL(12,3)
=> ok
SELECT v FROM a ORDER BY id
=> '1.000'
=> '3.000'
=> '4.000'
=> NULL
DROP TABLE a
=> ok

-- choose: TEXT to TIME
SELECT CONCAT(IF(id < 3, c11, c16)) FROM s ORDER BY id
=> ''
=> '10:11:12'
=> '-101:00:00'
=> NULL

-- store lax: VARCHAR(30) to VARBINARY(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c12) SELECT id, c10 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c10 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c10 FROM s WHERE id = 3
=> 1 affected
SELECT c12 FROM d ORDER BY id
=> 'B'
=> '2024-03-05 10:11:12.25'
=> '7 up'
DELETE FROM d
=> 3 affected

-- cast: ENUM('b','a','7') to SIGNED
SET sql_mode = ''
=> ok
SELECT CAST(c13 AS SIGNED) FROM s ORDER BY id
=> '1'
=> '2'
=> '3'
=> NULL

-- store lax: '7 up' to TIMESTAMP NULL
SET sql_mode = ''
=> ok
INSERT INTO d (id, c20) VALUES (1, '7 up')
=> 1 affected
SELECT c20 FROM d
=> '0000-00-00 00:00:00'
DELETE FROM d
=> 1 affected

-- store lax: TRUE to TINYINT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c0) VALUES (1, TRUE)
=> 1 affected
SELECT c0 FROM d
=> '1'
DELETE FROM d
=> 1 affected

-- compare: TIMESTAMP NULL to ENUM('b','a','7')
SELECT GROUP_CONCAT(a.c20 = b.c13, a.c20 < b.c13 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '00,00,00'
=> NULL

-- store lax: '' to TIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c16) VALUES (1, '')
=> 1 affected
SELECT c16 FROM d
=> '00:00:00'
DELETE FROM d
=> 1 affected

-- default: 20240305 to TEXT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TEXT DEFAULT 20240305)
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '20240305'
DROP TABLE IF EXISTS a
=> ok

-- store lax: 'b' to TINYINT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c0) VALUES (1, 'b')
=> 1 affected
SELECT c0 FROM d
=> '0'
DELETE FROM d
=> 1 affected

-- compare: DATETIME(3) to DOUBLE
SELECT GROUP_CONCAT(a.c19 = b.c6, a.c19 < b.c6 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,10,00'
=> '00,01,00'
=> NULL

-- alter: VARCHAR(30) to YEAR
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v VARCHAR(30))
=> ok
INSERT INTO a SELECT id, c10 FROM s
=> 4 affected
ALTER TABLE a MODIFY v YEAR
=> ok
SELECT v FROM a ORDER BY id
=> '0000'
=> '2024'
=> '2007'
=> NULL
DROP TABLE a
=> ok

-- store lax: 20240305 to ENUM('b','a','7')
SET sql_mode = ''
=> ok
INSERT INTO d (id, c13) VALUES (1, 20240305)
=> 1 affected
SELECT c13 FROM d
=> ''
DELETE FROM d
=> 1 affected

-- store strict: 20240305 to FLOAT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c5) VALUES (1, 20240305)
=> 1 affected
SELECT c5 FROM d
=> '20240300'
DELETE FROM d
=> 1 affected

-- compare: FLOAT to SET('b','a','7')
SELECT GROUP_CONCAT(a.c5 = b.c14, a.c5 < b.c14 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,01'
=> '01,01,01'
=> '01,01,01'
=> NULL

-- compare: DATE '2024-03-05' to TIME(3)
SELECT c17 = DATE '2024-03-05', c17 < DATE '2024-03-05' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- default: 0x32 to YEAR
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v YEAR DEFAULT 0x32)
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '2050'
DROP TABLE IF EXISTS a
=> ok

-- store strict: TINYINT to TEXT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c11) SELECT id, c0 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c0 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c0 FROM s WHERE id = 3
=> 1 affected
SELECT c11 FROM d ORDER BY id
=> '7'
=> '24'
=> '-128'
DELETE FROM d
=> 3 affected

-- compare: BIGINT to DECIMAL(12,3)
SELECT GROUP_CONCAT(a.c3 = b.c4, a.c3 < b.c4 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,00'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- default: '2' to DATE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATE DEFAULT '2')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- cast: INT to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(c1 AS DATETIME) FROM s ORDER BY id
=> NULL
=> '2024-03-05 00:00:00'
=> NULL
=> NULL

-- cast: DATE to DATE
SET sql_mode = ''
=> ok
SELECT CAST(c15 AS DATE) FROM s ORDER BY id
=> '2024-03-05'
=> '1999-12-31'
=> '2024-02-29'
=> NULL

-- alter: CHAR(30) to TIMESTAMP NULL
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v CHAR(30))
=> ok
INSERT INTO a SELECT id, c9 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TIMESTAMP NULL
=> ok
SELECT v FROM a ORDER BY id
=> '0000-00-00 00:00:00'
=> '2024-03-05 00:00:00'
=> '0000-00-00 00:00:00'
=> NULL
DROP TABLE a
=> ok

-- cast: TINYINT to DATE
SET sql_mode = ''
=> ok
SELECT CAST(c0 AS DATE) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- store lax: 24 to CHAR(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c9) VALUES (1, 24)
=> 1 affected
SELECT c9 FROM d
=> '24'
DELETE FROM d
=> 1 affected

-- compare: '' to INT UNSIGNED
SELECT c2 = '', c2 < '' FROM s ORDER BY id
=> '1' | '0'
=> '0' | '0'
=> '0' | '0'
=> NULL | NULL

-- store strict: 0x32 to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c1) VALUES (1, 0x32)
=> 1 affected
SELECT c1 FROM d
=> '50'
DELETE FROM d
=> 1 affected

-- store lax: 2 to BIGINT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c3) VALUES (1, 2)
=> 1 affected
SELECT c3 FROM d
=> '2'
DELETE FROM d
=> 1 affected

-- in: TIMESTAMP NULL to FLOAT
SELECT c20 IN (SELECT c5 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- in: INT UNSIGNED to BIT(16)
SELECT c2 IN (SELECT c7 FROM s WHERE id < 4) FROM s ORDER BY id
=> '1'
=> '0'
=> '0'
=> NULL

-- default: '2024-3-5 10:11:12.25' to DOUBLE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DOUBLE DEFAULT '2024-3-5 10:11:12.25')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- cast: DOUBLE to TIME
SET sql_mode = ''
=> ok
SELECT CAST(c6 AS TIME) FROM s ORDER BY id
=> '00:00:02'
=> '00:00:00'
=> '00:00:00'
=> NULL
=! '00:00:03'
=! NULL
=! '00:00:00'
=! NULL

-- store lax: 0x32 to YEAR
SET sql_mode = ''
=> ok
INSERT INTO d (id, c8) VALUES (1, 0x32)
=> 1 affected
SELECT c8 FROM d
=> '2050'
DELETE FROM d
=> 1 affected

-- store lax: INT UNSIGNED to TEXT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c11) SELECT id, c2 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c2 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c11) SELECT id, c2 FROM s WHERE id = 3
=> 1 affected
SELECT c11 FROM d ORDER BY id
=> '0'
=> '101112'
=> '4000000000'
DELETE FROM d
=> 3 affected

-- default: '2' to ENUM('b','a','7')
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v ENUM('b','a','7') DEFAULT '2')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- cast: 2.5e0 to SIGNED
SET sql_mode = ''
=> ok
SELECT CAST(2.5e0 AS SIGNED) FROM s ORDER BY id
=> '2'
=> '2'
=> '2'
=> '2'

-- store strict: ENUM('b','a','7') to DATE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c15) SELECT id, c13 FROM s WHERE id = 1
=> error 1292
INSERT INTO d (id, c15) SELECT id, c13 FROM s WHERE id = 2
=> error 1292
INSERT INTO d (id, c15) SELECT id, c13 FROM s WHERE id = 3
=> error 1292
SELECT c15 FROM d ORDER BY id
=> no rows
DELETE FROM d
=> 0 affected

-- store lax: DECIMAL(12,3) to SET('b','a','7')
SET sql_mode = ''
=> ok
INSERT INTO d (id, c14) SELECT id, c4 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c14) SELECT id, c4 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c14) SELECT id, c4 FROM s WHERE id = 3
=> 1 affected
SELECT c14 FROM d ORDER BY id
=> 'a'
=> ''
=> ''
DELETE FROM d
=> 3 affected

-- compare: BIT(16) to SET('b','a','7')
SELECT GROUP_CONCAT(a.c7 = b.c14, a.c7 < b.c14 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,01'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- store strict: 'b' to DECIMAL(12,3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c4) VALUES (1, 'b')
=> error 1366
SELECT c4 FROM d
=> no rows
DELETE FROM d
=> 0 affected

-- alter: INT UNSIGNED to VARBINARY(30)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v INT UNSIGNED)
=> ok
INSERT INTO a SELECT id, c2 FROM s
=> 4 affected
ALTER TABLE a MODIFY v VARBINARY(30)
=> ok
SELECT v FROM a ORDER BY id
=> '0'
=> '101112'
=> '4000000000'
=> NULL
DROP TABLE a
=> ok

-- store lax: 20240305 to CHAR(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c9) VALUES (1, 20240305)
=> 1 affected
SELECT c9 FROM d
=> '20240305'
DELETE FROM d
=> 1 affected

-- store lax: DATE to TIMESTAMP NULL
SET sql_mode = ''
=> ok
INSERT INTO d (id, c20) SELECT id, c15 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c20) SELECT id, c15 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c20) SELECT id, c15 FROM s WHERE id = 3
=> 1 affected
SELECT c20 FROM d ORDER BY id
=> '2024-03-05 00:00:00'
=> '1999-12-31 00:00:00'
=> '2024-02-29 00:00:00'
DELETE FROM d
=> 3 affected

-- store lax: 20240305 to FLOAT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c5) VALUES (1, 20240305)
=> 1 affected
SELECT c5 FROM d
=> '20240300'
DELETE FROM d
=> 1 affected

-- cast: 0x32 to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(0x32 AS DATETIME) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- store lax: SET('b','a','7') to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) SELECT id, c14 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c14 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c14 FROM s WHERE id = 3
=> 1 affected
SELECT c4 FROM d ORDER BY id
=> '1.000'
=> '3.000'
=> '4.000'
DELETE FROM d
=> 3 affected

-- store lax: VARBINARY(30) to ENUM('b','a','7')
SET sql_mode = ''
=> ok
INSERT INTO d (id, c13) SELECT id, c12 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c13) SELECT id, c12 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c13) SELECT id, c12 FROM s WHERE id = 3
=> 1 affected
SELECT c13 FROM d ORDER BY id
=> 'b'
=> ''
=> 'a'
DELETE FROM d
=> 3 affected

-- default: 20240305101112.25 to INT
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v INT DEFAULT 20240305101112.25)
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- in: TINYINT to TIME(3)
SELECT c0 IN (SELECT c17 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- alter: DECIMAL(12,3) to BIGINT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DECIMAL(12,3))
=> ok
INSERT INTO a SELECT id, c4 FROM s
=> 4 affected
ALTER TABLE a MODIFY v BIGINT
=> ok
SELECT v FROM a ORDER BY id
=> '3'
=> '101112'
=> '0'
=> NULL
DROP TABLE a
=> ok

-- default: '7 up' to DATE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATE DEFAULT '7 up')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- choose: FLOAT to DOUBLE
SELECT CONCAT(IF(id < 3, c5, c6)) FROM s ORDER BY id
=> '2.5'
=> '0.10000000149011612'
=> '-0.00125'
=> NULL

-- in: CHAR(30) to FLOAT
SELECT c9 IN (SELECT c5 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '1'
=> NULL

-- compare: YEAR to SET('b','a','7')
SELECT GROUP_CONCAT(a.c8 = b.c14, a.c8 < b.c14 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- default: '' to DECIMAL(12,3)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DECIMAL(12,3) DEFAULT '')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- choose: VARCHAR(30) to BIGINT
SELECT CONCAT(IF(id < 3, c10, c3)) FROM s ORDER BY id
=> 'B'
=> '2024-03-05 10:11:12.25'
=> '-9007199254740993'
=> NULL

-- cast: -1 to DATETIME
SET sql_mode = ''
=> ok
SELECT CAST(-1 AS DATETIME) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- store lax: BIT(16) to CHAR(30)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c9) SELECT id, c7 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c7 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c9) SELECT id, c7 FROM s WHERE id = 3
=> 1 affected
SELECT c9 FROM d ORDER BY id
=> '2'
=> '12594'
=> '0'
DELETE FROM d
=> 3 affected

-- choose: TIME(3) to BIGINT
SELECT CONCAT(IF(id < 3, c17, c3)) FROM s ORDER BY id
=> '10:11:12.250'
=> '00:00:02.000'
=> '-9007199254740993'
=> NULL

-- alter: TINYINT to TEXT
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v TINYINT)
=> ok
INSERT INTO a SELECT id, c0 FROM s
=> 4 affected
ALTER TABLE a MODIFY v TEXT
=> ok
SELECT v FROM a ORDER BY id
=> '7'
=> '24'
=> '-128'
=> NULL
DROP TABLE a
=> ok

-- compare: CHAR(30) to DATE
SELECT GROUP_CONCAT(a.c9 = b.c15, a.c9 < b.c15 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,01'
=> '10,00,00'
=> '01,01,01'
=> NULL

-- compare: VARCHAR(30) to VARBINARY(30)
SELECT GROUP_CONCAT(a.c10 = b.c12, a.c10 < b.c12 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,00,00'
=> '01,01,00'
=> '01,00,00'
=> NULL

-- cast: SET('b','a','7') to DATE
SET sql_mode = ''
=> ok
SELECT CAST(c14 AS DATE) FROM s ORDER BY id
=> NULL
=> NULL
=> NULL
=> NULL

-- compare: '' to DECIMAL(12,3)
SELECT c4 = '', c4 < '' FROM s ORDER BY id
=> '0' | '0'
=> '0' | '0'
=> '0' | '1'
=> NULL | NULL

-- store lax: FLOAT to DATETIME(3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c19) SELECT id, c5 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c5 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c19) SELECT id, c5 FROM s WHERE id = 3
=> 1 affected
SELECT c19 FROM d ORDER BY id
=> '0000-00-00 00:00:00.000'
=> '0000-00-00 00:00:00.100'
=> '0000-00-00 00:00:00.000'
DELETE FROM d
=> 3 affected

-- in: TIME(3) to TEXT
SELECT c17 IN (SELECT c11 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- choose: DATETIME(3) to DECIMAL(12,3)
SELECT CONCAT(IF(id < 3, c19, c4)) FROM s ORDER BY id
=> '2024-03-05 10:11:12.250'
=> '2024-03-05 00:00:00.000'
=> '-0.004'
=> NULL

-- in: TINYINT to INT UNSIGNED
SELECT c0 IN (SELECT c2 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- in: VARCHAR(30) to VARBINARY(30)
SELECT c10 IN (SELECT c12 FROM s WHERE id < 4) FROM s ORDER BY id
=> '0'
=> '0'
=> '0'
=> NULL

-- compare: TIMESTAMP NULL to TINYINT
SELECT GROUP_CONCAT(a.c20 = b.c0, a.c20 < b.c0 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '00,00,00'
=> NULL

-- compare: '2024-03-05' to BIGINT
SELECT c3 = '2024-03-05', c3 < '2024-03-05' FROM s ORDER BY id
=> '1' | '0'
=> '0' | '0'
=> '0' | '1'
=> NULL | NULL

-- compare: TEXT to TIME(3)
SELECT GROUP_CONCAT(a.c11 = b.c17, a.c11 < b.c17 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '01,01,01'
=> '01,00,01'
=> '01,01,01'
=> NULL

-- store lax: '2' to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) VALUES (1, '2')
=> 1 affected
SELECT c4 FROM d
=> '2.000'
DELETE FROM d
=> 1 affected

-- store lax: TRUE to INT
SET sql_mode = ''
=> ok
INSERT INTO d (id, c1) VALUES (1, TRUE)
=> 1 affected
SELECT c1 FROM d
=> '1'
DELETE FROM d
=> 1 affected

-- store lax: 0x32 to BIT(16)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c7) VALUES (1, 0x32)
=> 1 affected
SELECT c7 FROM d
=> x'0032'
DELETE FROM d
=> 1 affected

-- default: '2' to CHAR(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v CHAR(30) DEFAULT '2')
=> ok
INSERT INTO a (id) VALUES (1)
=> 1 affected
SELECT v FROM a
=> '2'
DROP TABLE IF EXISTS a
=> ok

-- store lax: 2.5e0 to DOUBLE
SET sql_mode = ''
=> ok
INSERT INTO d (id, c6) VALUES (1, 2.5e0)
=> 1 affected
SELECT c6 FROM d
=> '2.5'
DELETE FROM d
=> 1 affected

-- store lax: '2.5' to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) VALUES (1, '2.5')
=> 1 affected
SELECT c4 FROM d
=> '2.500'
DELETE FROM d
=> 1 affected

-- store strict: '2024-3-5 10:11:12.25' to CHAR(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c9) VALUES (1, '2024-3-5 10:11:12.25')
=> 1 affected
SELECT c9 FROM d
=> '2024-3-5 10:11:12.25'
DELETE FROM d
=> 1 affected

-- store strict: -1 to DOUBLE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c6) VALUES (1, -1)
=> 1 affected
SELECT c6 FROM d
=> '-1'
DELETE FROM d
=> 1 affected

-- store lax: VARBINARY(30) to DECIMAL(12,3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c4) SELECT id, c12 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c12 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c4) SELECT id, c12 FROM s WHERE id = 3
=> 1 affected
SELECT c4 FROM d ORDER BY id
=> '0.000'
=> '20240305.000'
=> '2.000'
DELETE FROM d
=> 3 affected

-- store lax: BIT(16) to DATETIME
SET sql_mode = ''
=> ok
INSERT INTO d (id, c18) SELECT id, c7 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c18) SELECT id, c7 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c18) SELECT id, c7 FROM s WHERE id = 3
=> 1 affected
SELECT c18 FROM d ORDER BY id
=> '0000-00-00 00:00:00'
=> '0000-00-00 00:00:00'
=> '0000-00-00 00:00:00'
DELETE FROM d
=> 3 affected

-- default: 'b' to DATE
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v DATE DEFAULT 'b')
=> error 1067
INSERT INTO a (id) VALUES (1)
=> error 1146
SELECT v FROM a
=> error 1146
DROP TABLE IF EXISTS a
=> ok

-- cast: BIGINT to TIME(2)
SET sql_mode = ''
=> ok
SELECT CAST(c3 AS TIME(2)) FROM s ORDER BY id
=> '00:20:24.00'
=> '10:11:12.00'
=> NULL
=> NULL

-- store strict: BIT(16) to VARBINARY(30)
SET sql_mode = 'STRICT_ALL_TABLES'
=> ok
INSERT INTO d (id, c12) SELECT id, c7 FROM s WHERE id = 1
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c7 FROM s WHERE id = 2
=> 1 affected
INSERT INTO d (id, c12) SELECT id, c7 FROM s WHERE id = 3
=> 1 affected
SELECT c12 FROM d ORDER BY id
=> '2'
=> '12594'
=> '0'
DELETE FROM d
=> 3 affected

-- compare: TIME to VARCHAR(30)
SELECT GROUP_CONCAT(a.c16 = b.c10, a.c16 < b.c10 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,01,00'
=> '00,01,10'
=> '01,01,01'
=> NULL

-- store lax: '10:11:12' to DATETIME(3)
SET sql_mode = ''
=> ok
INSERT INTO d (id, c19) VALUES (1, '10:11:12')
=> 1 affected
SELECT c19 FROM d
=> '2010-11-12 00:00:00.000'
DELETE FROM d
=> 1 affected

-- compare: BIGINT to ENUM('b','a','7')
SELECT GROUP_CONCAT(a.c3 = b.c13, a.c3 < b.c13 ORDER BY b.id) FROM s a, s b GROUP BY a.id ORDER BY a.id
=> '00,00,00'
=> '00,00,00'
=> '01,01,01'
=> NULL

-- alter: YEAR to DECIMAL(12,3)
SET sql_mode = ''
=> ok
CREATE TABLE a (id INT PRIMARY KEY, v YEAR)
=> ok
INSERT INTO a SELECT id, c8 FROM s
=> 4 affected
ALTER TABLE a MODIFY v DECIMAL(12,3)
=> ok
SELECT v FROM a ORDER BY id
=> '2024.000'
=> '1999.000'
=> '0.000'
=> NULL
DROP TABLE a
=> ok
