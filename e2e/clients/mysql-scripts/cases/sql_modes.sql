-- The modes that change how text is read.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(20), n INT)
=> ok
INSERT INTO t VALUES (1, 'a', 10), (2, 'b', 20), (3, 'c', 30)
=> 3 affected
SELECT "s" FROM t WHERE id = 1
=> 's'

-- ANSI_QUOTES, also for a text whose plan is cached.
SET sql_mode = 'ANSI_QUOTES'
=> ok
SELECT "s" FROM t WHERE id = 1
=> 'a'
SELECT "t"."s", "n" + 1 AS "a ""b"" \" FROM "t" WHERE "id" = 1 ORDER BY "a ""b"" \"
=> 'a' | '11'
DELETE FROM t WHERE "s" > 'b'
=> 1 affected
UPDATE t SET s = "s", n = "n" + 1
=> 2 affected
SELECT * FROM t ORDER BY id
=> '1' | 'a' | '11'
=> '2' | 'b' | '21'
SELECT "nothing" FROM t
=> error 1054
CREATE TABLE "q" ("a`b" INT, "it's" VARCHAR(9) DEFAULT '"`', KEY "k" ("a`b"))
=> ok
INSERT INTO "q" ("a`b") VALUES (1)
=> 1 affected
ALTER TABLE "q" ADD "c" INT DEFAULT 3
=> ok
SELECT `a``b`, "it's", "c" FROM q
=> '1' | '"`' | '3'
SET @v = (SELECT "n" FROM "t" WHERE "id" = 1)
=> ok
SELECT @"v"
=> '11'
BEGIN
=> ok
SAVEPOINT "a b"
=> ok
ROLLBACK TO `a b`
=> ok
COMMIT
=> ok
DROP TABLE "q"
=> ok

-- Combination modes are spelled out, so that a part can be taken away.
SET sql_mode = 'ansi,ANSI'
=> ok
SELECT @@sql_mode
=> 'REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE,ANSI'
SELECT "s" || 'x' FROM t WHERE "s" <> 'a'
=> 'bx'
CREATE TABLE r (a REAL, `real` INT)
=> ok
SET sql_mode = 'TRADITIONAL'
=> ok
SELECT @@sql_mode
=> 'STRICT_TRANS_TABLES,STRICT_ALL_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,TRADITIONAL,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION'
=! 'STRICT_TRANS_TABLES,STRICT_ALL_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,TRADITIONAL,NO_ENGINE_SUBSTITUTION'
ALTER TABLE r ADD b REAL
=> ok
SELECT column_name, data_type FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'r' ORDER BY 1
=> 'a' | 'float'
=> 'b' | 'double'
=> 'real' | 'int'
SELECT s || 1, 0 || 0 = 1 FROM t WHERE id = 1
=> '1' | '0'

-- NO_BACKSLASH_ESCAPES, in strings that are values and in those that stay in their statement.
SET sql_mode = 'NO_BACKSLASH_ESCAPES'
=> ok
SELECT TRIM(' ' FROM 'a\') AS x, TRIM(' ' FROM ') AS x, 6*7 AS y -- ') AS y
=> 'a\' | ') AS x, 6*7 AS y --'
SELECT GROUP_CONCAT(s ORDER BY id SEPARATOR '\') AS 'x\', ', 6*7 -- ' FROM t
=> 'a\b' | ', 6*7 -- '
SELECT 'a%' LIKE 'a\%' ESCAPE '\', "b\"
=> '1' | 'b\'
CREATE TABLE p (a VARCHAR(20) DEFAULT 'C:\temp', e ENUM('x\', 'y\n') DEFAULT 'x\', n INT)
=> ok
INSERT INTO p (n) VALUES (1)
=> 1 affected
INSERT INTO p (e, n) VALUES ('y\n', 2)
=> 1 affected
SET @a = 'C:\', @b = 'x\\y', @c = CONCAT('\', 'n')
=> ok
SELECT @a, @b, @c
=> 'C:\' | 'x\\y' | '\n'
SET sql_mode = '', @a = 'x\n'
=> ok
SELECT @a
=> 'x\n'
SELECT * FROM p ORDER BY n
=> 'C:\temp' | 'x\' | '1'
=> 'C:\temp' | 'y\n' | '2'

-- HIGH_NOT_PRECEDENCE.
SELECT NOT 1 BETWEEN -5 AND 5, NOT 1 + 1
=> '0' | '0'
SET sql_mode = 'HIGH_NOT_PRECEDENCE'
=> ok
SELECT NOT 1 BETWEEN -5 AND 5, NOT 1 + 1, NOT NOT 2, NOT NULL IS NULL, NOT EXISTS (SELECT 1)
=> '1' | '1' | '1' | '1' | '0'
SELECT 1 NOT IN (2), 1 IS NOT NULL, 'a' NOT LIKE 'b', 1 NOT BETWEEN 2 AND 3, 'a' NOT REGEXP 'b'
=> '1' | '1' | '1' | '1' | '1'
CREATE TABLE IF NOT EXISTS h (d DATE NOT NULL)
=> ok

-- A date that its month does not have cannot be stored here, and must not become the zero date.
SET sql_mode = 'ALLOW_INVALID_DATES'
=> ok
INSERT INTO h VALUES ('2024-02-29')
=> 1 affected
INSERT INTO h VALUES ('2023-02-29')
=> 1 affected
=! error 1235

-- A mode holds from the next statement of a text on.
[m] connect multi_statements
=> ok
[m] SELECT "s" FROM t WHERE id = 1; SET sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'; SELECT "s", '\' FROM t WHERE id = 1
=> 's'
=> ok
=> 'a' | '\'

-- Modes that MySQL 8 does not have, or that are not honoured here, are refused.
[r] SET sql_mode = 'ORACLE'
=> ok
=! error 1231
[r] SET sql_mode = 'MSSQL'
=> ok
=! error 1231
[r] SET sql_mode = 'POSTGRESQL'
=> ok
=! error 1231
[r] SET sql_mode = 'DB2'
=> ok
=! error 1231
[r] SET sql_mode = 'MAXDB'
=> ok
=! error 1231
[r] SET sql_mode = 'MYSQL323'
=> ok
=! error 1231
[r] SET sql_mode = 'MYSQL40'
=> ok
=! error 1231
[r] SET sql_mode = 'EMPTY_STRING_IS_NULL'
=> ok
=! error 1231
[r] SET sql_mode = 'SIMULTANEOUS_ASSIGNMENT'
=> ok
=! error 1231
[r] SET sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'
=> ok
=! error 1231
[r] SET sql_mode = 'TIME_ROUND_FRACTIONAL'
=> ok
=! error 1231
[r] SET sql_mode = 'NO_TABLE_OPTIONS'
=> ok
=! error 1231
