-- A value is stored by its name, so one that has the name of another is refused.
CREATE TABLE t (e ENUM('a', 'b'), s SET('', 'q'))
=> ok
INSERT INTO t VALUES ('b', 'q'), (NULL, '')
=> 2 affected
ALTER TABLE t MODIFY e ENUM('a', 'b', '')
=> ok
SELECT e + 0, s + 0 FROM t ORDER BY 1
=> NULL | '0'
=> '2' | '2'
INSERT INTO t (s) VALUES (',q')
=> 1 affected
=! error 1235
CREATE TABLE invalid (e ENUM('a', 'b'))
=> ok
INSERT IGNORE INTO invalid VALUES ('c')
=> 1 affected
ALTER TABLE invalid MODIFY e ENUM('a', 'b', '')
=> ok
=! error 1235
SELECT e + 0 FROM invalid
=> '0'
