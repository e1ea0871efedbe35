-- Constants keep their bytes and their type.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(20), b VARBINARY(20), j JSON)
=> ok
INSERT INTO t (id, b) VALUES (1, _binary x'FF00'), (2, _binary 0xFF01), (3, _binary b'1000001'), (4, 0x00112233445566778899)
=> 4 affected
UPDATE t SET b = _binary X'FF00FF00FF00FF00FF00' WHERE b = _binary '%{FF01}'
=> 1 affected
SELECT id, b FROM t ORDER BY id
=> '1' | x'FF00'
=> '2' | x'FF00FF00FF00FF00FF00'
=> '3' | 'A'
=> '4' | x'00112233445566778899'
SELECT id FROM t WHERE b IN (x'00112233445566778899', 0xFF00) ORDER BY id
=> '1'
=> '4'
SELECT 0x41 'b', x'41' 'b', 0b11 + 0, 'a' 'b' /* c */ "d", N'e' 'f'
=> 'A' | 'A' | '3' | 'abd' | 'ef'
SELECT TRIM(LEADING x'41' FROM 'AAb'), _utf8mb4 x'C3A9', _latin1 0xE980, _latin1'%{FC}', _ascii'a'
=> 'b' | 'é' | 'é€' | 'ü' | 'a'
SELECT _utf8mb4 x'FF'
=> error 1300
SELECT _cp1251 0xE9
=> 'й'
=! error 1235
SELECT _other 'alias', 0xg FROM (SELECT 1 AS _other, 2 AS 0xg) x
=> '1' | '2'
SET @a = '%{FF}\'', @b = _latin1'%{FC}', @c = N'a\\'
=> ok
SELECT @a, @b, @c
=> x'FF27' | 'ü' | 'a\'

-- Escapes mean the same in strings that stay in their statement.
CREATE TABLE d (a VARCHAR(9) DEFAULT '\a\f\%', b VARCHAR(9) DEFAULT "it's" COMMENT "x", n INT)
=> ok
INSERT INTO d (n) VALUES (1)
=> 1 affected
SELECT * FROM d
=> 'af\%' | 'it's' | '1'

-- Taking a comment out makes no other one.
SELECT 3 --/**/1
=> '4'
SELECT 1 /*!99999 + 1 /* inner */ + 1 */, 1 /*!40101 + 1 /* inner */ + 1 */
=> '1' | '3'

-- Bytes that are not UTF-8 are never stored as text.
SET sql_mode = ''
=> ok
INSERT INTO t (id, s) VALUES (5, '%{FC}')
=> 1 affected
=! error 1366
UPDATE t SET s = CONCAT('gr', 0xFC, 'n') WHERE id = 1
=> 1 affected
=! error 1366
INSERT INTO t (id, s, b) VALUES (6, '%{C3BC}', '%{FC}')
=> 1 affected
SELECT s, b FROM t WHERE id = 6
=> 'ü' | x'FC'
-- Bits are bytes in a string column, and a hexadecimal number is never cut to 63 bits.
CREATE TABLE bits (s VARCHAR(9), b VARBINARY(9), i INT, t BIT(8), u BIGINT UNSIGNED)
=> ok
INSERT INTO bits VALUES (b'1000001', 0b1111111100000001, b'101', b'11', 0x7FFFFFFFFFFFFFFF)
=> 1 affected
SELECT s, b, i, t = b'11', u, b'1000001', b'11' + 1 FROM bits
=> 'A' | x'FF01' | '5' | '1' | '9223372036854775807' | 'A' | '4'
INSERT INTO bits (u) VALUES (0xFFFFFFFFFFFFFFFF)
=> 1 affected
