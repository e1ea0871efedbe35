-- Functions, comparisons and sorting of binary strings work on bytes.
CREATE TABLE t (id INT PRIMARY KEY, b BLOB, v VARBINARY(8), s VARCHAR(20), KEY (v))
=> ok
INSERT INTO t VALUES (1, '', x'01FF', 'Ab'), (2, x'FF00', x'02', 'ab'), (3, 'é', 'a', 'é'),
  (4, 'Ab', x'C3', 'B'), (5, NULL, 'é', NULL), (6, x'C3', x'FF', '')
=> 6 affected
UPDATE t SET b = CONCAT(b, 0xFF) WHERE id = 1
=> 1 affected
UPDATE t SET b = CONCAT(b, '%{A9}') WHERE id = 6
=> 1 affected
SELECT id, b FROM t WHERE b = 'é' OR b = x'FF' ORDER BY id
=> '1' | x'FF'
=> '3' | 'é'
=> '6' | 'é'
SELECT CONCAT(b, v, id), CONCAT_WS(x'FE', b, NULL, v), CONCAT(b), CONCAT('%{FF}', 'a') FROM t ORDER BY id
=> x'FF01FF31' | x'FFFE01FF' | x'FF' | x'FF61'
=> x'FF000232' | x'FF00FE02' | x'FF00' | x'FF61'
=> 'éa3' | x'C3A9FE61' | 'é' | x'FF61'
=> x'4162C334' | x'4162FEC3' | 'Ab' | x'FF61'
=> NULL | 'é' | NULL | x'FF61'
=> x'C3A9FF36' | x'C3A9FEFF' | 'é' | x'FF61'
SELECT LEFT(b, 1), RIGHT(b, 1), MID(b, 2, 1), SUBSTRING(b, -1), REVERSE(b), REPEAT(b, 2) FROM t ORDER BY id
=> x'FF' | x'FF' | '' | x'FF' | x'FF' | x'FFFF'
=> x'FF' | x'00' | x'00' | x'00' | x'00FF' | x'FF00FF00'
=> x'C3' | x'A9' | x'A9' | x'A9' | x'A9C3' | 'éé'
=> 'A' | 'b' | 'b' | 'b' | 'bA' | 'AbAb'
=> NULL | NULL | NULL | NULL | NULL | NULL
=> x'C3' | x'A9' | x'A9' | x'A9' | x'A9C3' | 'éé'
SELECT REPLACE(b, x'FF', 'x'), REPLACE(b, x'00', x'FE'), REPLACE(b, x'C3', ''), REPLACE(b, 'a', 'z') FROM t ORDER BY id
=> 'x' | x'FF' | x'FF' | x'FF'
=> x'7800' | x'FFFE' | x'FF00' | x'FF00'
=> 'é' | 'é' | x'A9' | 'é'
=> 'Ab' | 'Ab' | 'Ab' | 'Ab'
=> NULL | NULL | NULL | NULL
=> 'é' | 'é' | x'A9' | 'é'
SELECT LPAD(b, 3, x'FE'), RPAD(b, 1, 'x'), INSERT(b, 2, 1, x'80'), TRIM(LEADING UNHEX('C3') FROM b), RTRIM(b) FROM t ORDER BY id
=> x'FEFEFF' | x'FF' | x'FF' | x'FF' | x'FF'
=> x'FEFF00' | x'FF' | x'FF80' | x'FF00' | x'FF00'
=> x'FEC3A9' | x'C3' | 'À' | x'A9' | 'é'
=> x'FE4162' | 'A' | x'4180' | 'Ab' | 'Ab'
=> NULL | NULL | NULL | NULL | NULL
=> x'FEC3A9' | x'C3' | 'À' | x'A9' | 'é'
SELECT UPPER(b), LOWER(b), QUOTE(b), SUBSTRING_INDEX(b, x'A9', 1), ELT(2, 'a', b), IFNULL(b, 7) FROM t ORDER BY id
=> x'FF' | x'FF' | x'27FF27' | x'FF' | x'FF' | x'FF'
=> x'FF00' | x'FF00' | x'27FF5C3027' | x'FF00' | x'FF00' | x'FF00'
=> 'é' | 'é' | ''é'' | x'C3' | 'é' | 'é'
=> 'Ab' | 'Ab' | ''Ab'' | 'Ab' | 'Ab' | 'Ab'
=> NULL | NULL | 'NULL' | NULL | NULL | '7'
=> 'é' | 'é' | ''é'' | x'C3' | 'é' | 'é'
SELECT CHAR_LENGTH(b), LENGTH(b), LOCATE(x'A9', b), INSTR(b, 'a'), STRCMP(b, v), FIELD(b, 'ab', x'FE', x'FF', 'Ab'),
  FIND_IN_SET(b, x'FE2CFF') FROM t ORDER BY id
=> '1' | '1' | '0' | '0' | '1' | '3' | '2'
=> '2' | '2' | '0' | '0' | '1' | '0' | '0'
=> '2' | '2' | '2' | '0' | '1' | '0' | '0'
=> '2' | '2' | '0' | '0' | '-1' | '4' | '0'
=> NULL | NULL | NULL | NULL | NULL | '0' | NULL
=> '2' | '2' | '2' | '0' | '-1' | '0' | '0'
SELECT b LIKE '_', b LIKE '__', b LIKE 'a%', b LIKE x'FE25', b LIKE x'FF25', b REGEXP '^..$', b REGEXP '^a' FROM t ORDER BY id
=> '1' | '0' | '0' | '0' | '1' | '0' | '0'
=> '0' | '1' | '0' | '0' | '1' | '1' | '0'
=> '0' | '1' | '0' | '0' | '0' | '1' | '0'
=> '0' | '1' | '0' | '0' | '0' | '1' | '0'
=> NULL | NULL | NULL | NULL | NULL | NULL | NULL
=> '0' | '1' | '0' | '0' | '0' | '1' | '0'
SELECT CHAR(255), CHAR(256), CHAR(195, 169), CHAR(id + 200, NULL, 0), CAST(v AS BINARY(3)) FROM t WHERE id = 2
=> x'FF' | x'0100' | 'é' | x'CA00' | x'020000'
SELECT LEFT(BINARY s, 1), CHAR_LENGTH(BINARY s), UPPER(BINARY s), CONVERT(s USING binary) = 'AB', BINARY id FROM t ORDER BY id
=> 'A' | '2' | 'Ab' | '0' | '1'
=> 'a' | '2' | 'ab' | '0' | '2'
=> x'C3' | '2' | 'é' | '0' | '3'
=> 'B' | '1' | 'B' | '0' | '4'
=> NULL | NULL | NULL | NULL | '5'
=> '' | '0' | '' | '0' | '6'
SELECT GREATEST(v, b), LEAST(v, x'80') FROM t ORDER BY id
=> x'FF' | x'01FF'
=> x'FF00' | x'02'
=> 'é' | 'a'
=> x'C3' | x'80'
=> NULL | x'80'
=> x'FF' | x'80'
SELECT GROUP_CONCAT(v ORDER BY v), GROUP_CONCAT(DISTINCT b ORDER BY b DESC SEPARATOR '|'), MIN(v), MAX(b) FROM t
=> x'01FF2C022C612CC32CC3A92CFF' | x'FF007CFF7CC3A97C4162' | x'01FF' | x'FF00'
SELECT GROUP_CONCAT(b), COUNT(DISTINCT b, v) FROM t WHERE id = 2
=> x'FF00' | '1'
SELECT JSON_ARRAY(b) IS NULL FROM t WHERE id = 2
=> '0'
=! error 1235
-- Text with a line break or a constant in it stays text.
SELECT UPPER(CONCAT(s, CHAR(10))), REPLACE(s, CHAR(98), 'é') = 'Aé', s = UNHEX('6162') FROM t WHERE id = 1
=> x'41420A' | '1' | '1'
-- Bytes that are UTF-8 sort among those that are not.
SELECT v FROM t ORDER BY v
=> x'01FF'
=> x'02'
=> 'a'
=> x'C3'
=> 'é'
=> x'FF'
SELECT v FROM t UNION SELECT b FROM t ORDER BY v DESC
=> x'FF00'
=> x'FF'
=> 'é'
=> x'C3'
=> 'a'
=> 'Ab'
=> x'02'
=> x'01FF'
=> NULL
SELECT id, ROW_NUMBER() OVER (ORDER BY v), MAX(v) OVER (ORDER BY id) FROM t ORDER BY id
=> '1' | '1' | x'01FF'
=> '2' | '2' | x'02'
=> '3' | '3' | 'a'
=> '4' | '4' | x'C3'
=> '5' | '5' | 'é'
=> '6' | '6' | x'FF'
SELECT id FROM t WHERE v < x'02' ORDER BY id
=> '1'
SELECT id FROM t WHERE v <= x'C3' ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
SELECT id FROM t WHERE v > 'a' ORDER BY id
=> '4'
=> '5'
=> '6'
SELECT id FROM t WHERE v >= x'C3' ORDER BY id
=> '4'
=> '5'
=> '6'
SELECT id FROM t WHERE 'a' > v ORDER BY id
=> '1'
=> '2'
SELECT id FROM t WHERE v BETWEEN x'01FF' AND 'é' ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
=> '5'
SELECT id, v > b, v NOT BETWEEN 'a' AND b, b BETWEEN x'80' AND 'é', v < NULL FROM t ORDER BY id
=> '1' | '0' | '1' | '0' | NULL
=> '2' | '0' | '1' | '0' | NULL
=> '3' | '0' | '0' | '1' | NULL
=> '4' | '1' | '1' | '0' | NULL
=> '5' | NULL | NULL | NULL | NULL
=> '6' | '1' | '1' | '1' | NULL
DELETE FROM t WHERE v > x'02'
=> 4 affected
SELECT id FROM t ORDER BY id
=> '1'
=> '2'

-- A hexadecimal literal of more than 8 bytes is out of range for a number. GROUP_CONCAT sorts a BIT as a number.
CREATE TABLE long_hex (n BIGINT UNSIGNED, m BIGINT, b BLOB, w BIT(12))
=> ok
INSERT INTO long_hex (n) VALUES (0x313233343536373839)
=> error 1264
INSERT IGNORE INTO long_hex VALUES (0xfffffffffffffffff, 0x10000000000000000, 0xfffffffffffffffff, 300), (1, 1, '', 65)
=> 2 affected
SELECT n, m, b FROM long_hex ORDER BY n
=> '1' | '1' | ''
=> '18446744073709551615' | '9223372036854775807' | x'0FFFFFFFFFFFFFFFFF'
SELECT GROUP_CONCAT(DISTINCT w), GROUP_CONCAT(w ORDER BY n DESC) FROM long_hex
=> '65,300' | '300,65'
