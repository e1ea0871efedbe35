-- DEFAULT(), random values in writes, and SLEEP.
CREATE TABLE t (id INT PRIMARY KEY, n INT DEFAULT 4, s VARCHAR(9) DEFAULT 'Té', d DECIMAL(25,2) DEFAULT 12345678901234567890.5,
  e ENUM('x','y') DEFAULT 'y', a BIGINT UNSIGNED UNIQUE, b BIGINT UNSIGNED, p VARBINARY(99) DEFAULT 'raw', q BLOB)
=> ok
INSERT INTO t (id, n, a) VALUES (1, DEFAULT(n) + 1, UUID_SHORT()), (2, 0, UUID_SHORT())
=> 2 affected
SELECT n, DEFAULT(n), DEFAULT(t.s) = 'te', DEFAULT(d), DEFAULT(e) + 0, DEFAULT(p), DEFAULT(q) FROM t ORDER BY a
=> '5' | '4' | '1' | '12345678901234567890.50' | '2' | 'raw' | NULL
=> '0' | '4' | '1' | '12345678901234567890.50' | '2' | 'raw' | NULL
SELECT DEFAULT(id) FROM t
=> error 1364
SELECT DEFAULT(missing) FROM t
=> error 1054
INSERT INTO t (id, a) SELECT id + 2, UUID_SHORT() FROM t
=> 2 affected
UPDATE t SET a = UUID_SHORT(), b = a, p = RANDOM_BYTES(40), q = p, n = DEFAULT(n) * 2
=> 4 affected
SELECT COUNT(DISTINCT a), SUM(a = b), COUNT(DISTINCT p), SUM(p = q), SUM(LENGTH(p)), SUM(n) FROM t
=> '4' | '4' | '4' | '4' | '160' | '32'
SELECT COUNT(DISTINCT UUID_SHORT()), COUNT(DISTINCT RANDOM_BYTES(9)) FROM t
=> '4' | '1'
=! '4' | '4'
UPDATE t SET p = AES_ENCRYPT(s, 'a key of more than sixteen bytes'), q = COMPRESS(REPEAT(s, 500))
=> 4 affected
SELECT HEX(p), AES_DECRYPT(p, 'a key of more than sixteen bytes'), LENGTH(q) < 60, MD5(UNCOMPRESS(q)) FROM t WHERE id = 1
=> 'A06CF06A2AFD0D3E5EDD6A44CF95B43B' | 'Té' | '1' | '469031627f5908ffed6b5b138feac2a7'
SELECT SLEEP(0.01), 5
=> '0' | '5'
DO SLEEP(0)
=> ok
SELECT SLEEP(0) FROM t WHERE id = 1
=> '0'
=! error 1235
SET max_statement_time = 0.2
=> ok
SELECT SLEEP(600)
=> error 1969
=! error 3024
SET max_statement_time = 0
=> ok
