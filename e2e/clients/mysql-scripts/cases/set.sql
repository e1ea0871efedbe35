-- The value of a user variable is an expression.
SET @b = TRUE, @c = false, @h = 0x41, @n = NULL, @e = 1e3, @m = -5, @s = 'TRUE'
=> ok
SELECT IF(@b, 'yes', 'no'), @b, @c, @h, @n, @e, @m, @s
=> 'yes' | '1' | '0' | 'A' | NULL | '1000' | '-5' | 'TRUE'
SET @x = word
=> error 1054
SET @x = `word`
=> error 1054
SET @x = ON
=> error 1064
SET @x = DEFAULT
=> error 1064
SET @x = 1 2
=> error 1064
SET @x = 1 word
=> error 1064
SET @x = 1 WHERE 0
=> error 1064
SET @x = 1, @y = 2,
=> error 1064
SET @d = CURRENT_DATE, @u = DATABASE(), @big = 18446744073709551615
=> ok
SELECT @d = CURDATE(), @u, @big
=> '1' | 'tidegate' | '18446744073709551615'
-- A decimal number compares as a number, and keeps its digits.
SET @low = 9.50, @high = 10.50, @half = 2.5
=> ok
SELECT @low, @high
=> '9.50' | '10.50'
SELECT @low < @high
=> '1'
CREATE TABLE t (a INT, s VARCHAR(20), d DECIMAL(30, 20))
=> ok
INSERT INTO t VALUES (@half, @low, @high)
=> 1 affected
SET @minus = -@half, @label = CONCAT('$', @low)
=> ok
UPDATE t SET a = a -@minus, s = CONCAT(s, '?', @label)
=> 1 affected
SELECT * FROM t
=> '6' | '9.50?$9.50' | '10.50000000000000000000'
SET @long = 0.12345678901234567891
=> ok
SELECT @long
=> '0.12345678901234567891'
INSERT INTO t (d) VALUES (@long)
=> 1 affected
-- All values are computed first, and an error sets none of them.
SET @p = 1, @q = 2
=> ok
SET @p = @q, @q = @p
=> ok
SELECT @p, @q
=> '2' | '1'
SET @p = 5, time_zone = '+01:00', autocommit = 'perhaps'
=> error 1231
SELECT @p, @@time_zone
=> '2' | 'SYSTEM'
SET @p = (SELECT a FROM t ORDER BY a DESC LIMIT 1)
=> ok
SELECT @p
=> '6'
-- A word is still a value for a system variable.
SET sql_mode = TRADITIONAL, sql_notes = OFF, unique_checks = FALSE
=> ok
SELECT @@sql_notes, @@unique_checks
=> '0' | '0'
SET NAMES utf8mb4 and more
=> error 1064
SET NAMES utf8mb4 COLLATE
=> error 1064
SET NAMES utf8mb4 COLLATE utf8mb4_bin, @p = 7
=> ok
SELECT @p
=> '7'
