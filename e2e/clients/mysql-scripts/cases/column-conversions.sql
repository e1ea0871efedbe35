-- A column converts differently in INSERT … SELECT and in ALTER TABLE.
CREATE TABLE s (f FLOAT, y YEAR, b BIT(16), flag CHAR(3), day DATE, debt DECIMAL(6,3), t TIME)
=> ok
INSERT INTO s VALUES (0.1, 0, 12594, '1', '2024-03-05', -0.004, 7)
=> 1 affected
CREATE TABLE d (long_one VARCHAR(30), short_one VARCHAR(8), body TEXT, y YEAR, u INT UNSIGNED)
=> ok
INSERT INTO d (long_one, short_one, body) SELECT f, f, f FROM s
=> 1 affected
INSERT INTO d (long_one, short_one, body) SELECT y, y, y FROM s
=> 1 affected
INSERT INTO d (long_one, short_one, body) SELECT b, b, b FROM s
=> 1 affected
INSERT INTO d (long_one, short_one) VALUES (1e0 / 3, 1e0 / 3)
=> 1 affected
SELECT long_one, short_one, body FROM d
=> '0.10000000149011612' | '0.1' | '0.1'
=> '0' | '0' | '0000'
=> '12594' | '12594' | '12'
=> '0.3333333333333333' | '0.333333' | NULL
SELECT CAST(b AS CHAR), CAST(b AS TIME), IF(f > 0, b, 'x') FROM s
=> '12' | '00:00:12' | '12'
INSERT INTO d (u) SELECT debt FROM s
=> error 1264
INSERT INTO d (y) SELECT debt FROM s
=> error 1264
INSERT INTO d (y) SELECT day FROM s
=> error 1292
=! error 1264
SELECT y < t FROM s
=> '1'
=! error 1235
SELECT b < t FROM s
=> '0'
=! error 1235
ALTER TABLE s MODIFY f VARCHAR(30), MODIFY y VARCHAR(4), MODIFY flag BIT, MODIFY t BIT(8)
=> ok
SELECT f, y, flag + 0, t + 0 FROM s
=> '0.1' | '0000' | '1' | '7'

-- Defaults.
CREATE TABLE e (e ENUM('b', 'a') DEFAULT 2)
=> error 1067
CREATE TABLE e (e SET('b', 'a') DEFAULT 0x32)
=> error 1067
CREATE TABLE e (id INT, n INT DEFAULT 2.5e0, s VARCHAR(9) DEFAULT 2.5e0, e ENUM('1', '0') DEFAULT '1', raw ENUM('a', 'a ') CHARACTER SET binary)
=> ok
INSERT INTO e (id, raw) VALUES (1, 'a ')
=> 1 affected
SELECT * FROM e
=> '1' | '2' | '2.5' | '1' | 'a '
