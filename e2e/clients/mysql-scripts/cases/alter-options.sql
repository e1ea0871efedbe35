-- Options stand anywhere among the clauses of an ALTER TABLE, and each clause has its effect.
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(5))
=> ok
ALTER TABLE t ENGINE=InnoDB, ADD COLUMN z INT
=> ok
ALTER TABLE t CONVERT TO CHARACTER SET utf8mb4, ADD UNIQUE KEY u (a)
=> ok
INSERT INTO t VALUES (1, 'a', 1)
=> 1 affected
INSERT INTO t VALUES (2, 'a', 1)
=> error 1062
ALTER TABLE t ROW_FORMAT=DYNAMIC COMMENT 'two words', DROP KEY u, ADD (b INT DEFAULT 2, c INT), FORCE, ALGORITHM=COPY
=> ok
INSERT INTO t (id, a) VALUES (2, 'a')
=> 1 affected
SELECT * FROM t ORDER BY id
=> '1' | 'a' | '1' | '2' | NULL
=> '2' | 'a' | NULL | '2' | NULL
SELECT table_comment FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 't'
=> 'two words'
ALTER TABLE t DEFAULT CHARSET=utf8mb4, ADD KEY k (z), ENGINE InnoDB
=> ok
ALTER TABLE t DISABLE KEYS, RENAME INDEX k TO l, DROP COLUMN c
=> ok
ALTER TABLE t DROP INDEX l
=> ok
ALTER TABLE t ENABLE KEYS, RENAME s
=> ok
SELECT * FROM s ORDER BY id
=> '1' | 'a' | '1' | '2'
=> '2' | 'a' | NULL | '2'
CREATE TABLE n (id INT AUTO_INCREMENT PRIMARY KEY)
=> ok
ALTER TABLE n ENGINE=InnoDB AUTO_INCREMENT=70
=> ok
INSERT INTO n VALUES ()
=> 1 affected, id 70

-- What dumps and WordPress send.
LOCK TABLES s WRITE
=> ok
/*!40000 ALTER TABLE `s` DISABLE KEYS */
=> ok
INSERT INTO s (id) VALUES (3)
=> 1 affected
/*!40000 ALTER TABLE `s` ENABLE KEYS */
=> ok
UNLOCK TABLES
=> ok
ALTER TABLE s CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_520_ci
=> ok
SELECT COUNT(*) FROM s WHERE a = 'A'
=> '2'

-- Nothing is passed over.
ALTER TABLE missing ENGINE=InnoDB
=> error 1146
ALTER TABLE missing DISABLE KEYS
=> error 1146
ALTER TABLE s ENGINE=InnoDB nonsense
=> error 1064
ALTER TABLE s ENGINE=InnoDB, DROP COLUMN missing
=> error 1091
ALTER TABLE s COLLATE nonsense
=> error 1273
CHECK TABLE missing, s QUICK
=> 'tidegate.missing' | 'check' | 'Error' | 'Table 'tidegate.missing' doesn't exist'
=> 'tidegate.missing' | 'check' | 'status' | 'Operation failed'
=> 'tidegate.s' | 'check' | 'status' | 'OK'
ALTER DATABASE CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci
=> ok
ALTER DATABASE tidegate DEFAULT COLLATE = utf8mb4_bin
=> ok
ALTER DATABASE tidegate DEFAULT CHARACTER SET = utf8mb4
=> ok

-- Rows that get ids begin at the statement's number.
ALTER TABLE s DROP PRIMARY KEY, ADD n INT AUTO_INCREMENT PRIMARY KEY, AUTO_INCREMENT=50
=> ok
SELECT MIN(n), MAX(n) FROM s
=> '50' | '52'
