-- What administration tools read first. EXPLAIN has MySQL 8's columns.
-- The recording user lacks the privilege for `binlog_format`.
SET binlog_format = 'STATEMENT', join_buffer_size = 524288, optimizer_search_depth = 0, default_week_format = 0
=> error 1227
=! ok
SELECT @@binlog_format, @@join_buffer_size, @@innodb_rollback_on_timeout, @@innodb_buffer_pool_size > 0, @@datadir <> ''
=> 'MIXED' | '262144' | '0' | '1' | '1'
=! 'STATEMENT' | '524288' | '0' | '1' | '1'
SET default_week_format = 1
=> ok
=! error 1231
SHOW VARIABLES LIKE 'innodb_stats_on_metadata'
=> 'innodb_stats_on_metadata' | 'OFF'
SHOW GLOBAL STATUS WHERE Variable_name = 'Threads_running' AND Value < 1
=> no rows
SELECT CHARACTER_SET_CLIENT, DATABASE_COLLATION FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE()
=> no rows
CREATE TABLE t (id BIGINT AUTO_INCREMENT PRIMARY KEY, n INT, s VARCHAR(10) NOT NULL, d DECIMAL(12,2), KEY (n), KEY sd (s, d))
  CHARSET utf8mb4
=> ok
INSERT INTO t (n, s) VALUES (1, 'a'), (1, 'a'), (2, 'a'), (2, 'b'), (3, 'b'), (3, 'b')
=> 6 affected, id 1
EXPLAIN SELECT n FROM t WHERE n = 1
=> '1' | 'SIMPLE' | 't' | 'ref' | 'n' | 'n' | '5' | 'const' | '2' | 'Using index'
=! '1' | 'SIMPLE' | 't' | NULL | 'ref' | 'n' | 'n' | '5' | NULL | '2' | NULL | 'Using index'
EXPLAIN SELECT d FROM t x WHERE s = 'a' AND d > 1
=> '1' | 'SIMPLE' | 'x' | 'range' | 'sd' | 'sd' | '49' | NULL | '1' | 'Using where; Using index'
=! '1' | 'SIMPLE' | 'x' | NULL | 'range' | 'sd' | 'sd' | '49' | NULL | '1' | NULL | 'Using index'
EXPLAIN SELECT x.s, y.s FROM t x LEFT JOIN t y ON y.id = x.n
=> '1' | 'SIMPLE' | 'x' | 'ALL' | NULL | NULL | NULL | NULL | '6' | ''
=> '1' | 'SIMPLE' | 'y' | 'eq_ref' | 'PRIMARY' | 'PRIMARY' | '8' | 'tidegate.x.n' | '1' | 'Using where'
=! '1' | 'SIMPLE' | 'x' | NULL | 'ALL' | NULL | NULL | NULL | NULL | '6' | NULL | NULL
=! '1' | 'SIMPLE' | 'y' | NULL | 'ref' | 'PRIMARY' | 'PRIMARY' | '8' | NULL | '1' | NULL | NULL
