-- What is sought in an index gives the rows of a scan.
CREATE TABLE t (id INT PRIMARY KEY, g VARCHAR(9) COLLATE utf8mb4_general_ci, u VARCHAR(9) COLLATE utf8mb4_unicode_ci,
  b VARCHAR(9) COLLATE utf8mb4_bin, v VARBINARY(20), at TIME(1), e ENUM('low', 'mid', 'High'),
  KEY (g), KEY (u), KEY (b), KEY (v), KEY (at), KEY (e))
=> ok
INSERT INTO t (id, g, at, e) VALUES (1, 'École', '09:00', 'High'), (2, 'ecu', '100:00', 'low'), (3, 'e_ ', '-01:00', NULL),
  (4, 'Мир', '10:30:00.5', 'mid'), (5, 'ed', '23:00', 'low'), (6, NULL, NULL, 'High')
=> 6 affected
UPDATE t SET u = g, b = g, v = g
=> 5 affected
SELECT id FROM t WHERE g LIKE 'ec%' ORDER BY id
=> '1'
=> '2'
SELECT id FROM t WHERE u LIKE 'éC%' ORDER BY id
=> '1'
=> '2'
SELECT id FROM t WHERE u LIKE 'ми%' ORDER BY id
=> '4'
SELECT id FROM t WHERE b LIKE 'e_%' ORDER BY id
=> '2'
=> '3'
=> '5'
SELECT id FROM t WHERE v LIKE 'Éc%' ORDER BY id
=> '1'
SELECT id FROM t WHERE g LIKE 'e\_ %' ORDER BY id
=> '3'
SELECT id FROM t WHERE u LIKE 'e!_%' ESCAPE '!' ORDER BY id
=> '3'
SELECT id FROM t WHERE g LIKE '%c%' ORDER BY id
=> '1'
=> '2'
SELECT id, g LIKE 'ED', NOT u LIKE 'e%' FROM t ORDER BY id
=> '1' | '0' | '0'
=> '2' | '0' | '0'
=> '3' | '0' | '0'
=> '4' | '0' | '1'
=> '5' | '1' | '0'
=> '6' | NULL | NULL
SELECT id FROM t WHERE at < '11:00' ORDER BY id
=> '1'
=> '3'
=> '4'
SELECT id FROM t WHERE at <= '200:00' ORDER BY id
=> '1'
=> '2'
=> '3'
=> '4'
=> '5'
SELECT id FROM t WHERE '-00:30' > at ORDER BY id
=> '3'
SELECT id FROM t WHERE at BETWEEN '09:00' AND '10:30:00.5' ORDER BY id
=> '1'
=> '4'
SELECT id FROM t WHERE at BETWEEN '20:00' AND '101:00' ORDER BY id
=> '2'
=> '5'
SELECT id FROM t WHERE at BETWEEN '-02:00' AND 93000 ORDER BY id
=> '1'
=> '3'
SELECT id FROM t ORDER BY e, id DESC LIMIT 4
=> '3'
=> '5'
=> '2'
=> '4'
SELECT id FROM t ORDER BY e DESC, id LIMIT 1, 2
=> '6'
=> '4'
SELECT MAX(g) FROM t
=> 'Мир'
SELECT MIN(u) FROM t WHERE id > 1
=> 'e_ '
SELECT MIN(v) FROM t WHERE id > 9
=> NULL
SELECT g FROM t WHERE g > 'ecu' ORDER BY g DESC LIMIT 2
=> 'Мир'
=> 'e_ '
SELECT id FROM t WHERE g LIKE CONCAT('ec', '%') ORDER BY id
=> '1'
=> '2'
SELECT id FROM t WHERE b LIKE CONCAT('e\\', '_%') ORDER BY id
=> '3'
SELECT id FROM t WHERE NOT (g LIKE CONCAT('ec', NULL)) ORDER BY id
=> no rows
SELECT id FROM t WHERE v LIKE CONCAT('', '%u') ORDER BY id
=> '2'
CREATE VIEW prefixed AS SELECT id FROM t WHERE u LIKE 'É%'
=> ok
SELECT id FROM prefixed ORDER BY id
=> '1'
=> '2'
=> '3'
=> '5'
SELECT id, e = 1, e = 0, e = 4, e = 2.4, e = NULL FROM t ORDER BY id
=> '1' | '0' | '0' | '0' | '0' | NULL
=> '2' | '1' | '0' | '0' | '0' | NULL
=> '3' | NULL | NULL | NULL | NULL | NULL
=> '4' | '0' | '0' | '0' | '0' | NULL
=> '5' | '1' | '0' | '0' | '0' | NULL
=> '6' | '0' | '0' | '0' | '0' | NULL
SELECT id FROM t WHERE e = 3 ORDER BY id
=> '1'
=> '6'
SELECT id FROM t WHERE at IN ('9:00', '10:30:00.5', '23:00:00.04', NULL) ORDER BY id
=> '1'
=> '4'
SELECT id FROM t WHERE at IN (90000, 1000000) ORDER BY id
=> '1'
=> '2'
SELECT id, at <=> '09:00', at <=> NULL, at IN ('-01:00', NULL) FROM t ORDER BY id
=> '1' | '1' | '0' | NULL
=> '2' | '0' | '0' | NULL
=> '3' | '0' | '0' | '1'
=> '4' | '0' | '0' | NULL
=> '5' | '0' | '0' | NULL
=> '6' | '0' | '1' | NULL
