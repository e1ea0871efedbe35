-- A numeric default is rounded like any stored number, or refused.
CREATE TABLE v (n INT, a DECIMAL(65, 30) DEFAULT 19.99, b DECIMAL(6, 2) DEFAULT 1.005, c INT DEFAULT 2.5)
=> ok
INSERT INTO v (n) VALUES (1)
=> 1 affected
SELECT * FROM v WHERE b = 1.01
=> '1' | '19.990000000000000000000000000000' | '1.01' | '3'
-- A default that cannot be stored exactly refuses the rows that would take it, and not the table.
CREATE TABLE w (n INT, a BIGINT UNSIGNED DEFAULT 18446744073709551615, b DECIMAL(20, 2) NOT NULL DEFAULT '999999999999999999.99')
=> ok
INSERT INTO w VALUES (1, 2, 3)
=> 1 affected
INSERT INTO w (n, a, b) VALUES (2, n, 4)
=> 1 affected
ALTER TABLE w MODIFY n BIGINT NOT NULL
=> ok
SELECT * FROM w ORDER BY n
=> '1' | '2' | '3.00'
=> '2' | '2' | '4.00'
SELECT column_default FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'w' AND column_name = 'a'
=> '18446744073709551615'
INSERT INTO w (n, b) VALUES (3, 1)
=> 1 affected
INSERT IGNORE INTO w (n, a) VALUES (4, 1)
=> 1 affected
INSERT INTO w VALUES (5, DEFAULT, 1)
=> 1 affected
UPDATE w SET b = DEFAULT WHERE n = 1
=> 1 affected
ALTER TABLE w ADD c DECIMAL(20, 10) DEFAULT 7000000001.0000000007
=> ok
CREATE TABLE x (n INT)
=> ok
ALTER TABLE x ADD c DECIMAL(20, 10) DEFAULT 7000000001.0000000007
=> ok
CREATE TABLE y (a BIGINT UNSIGNED DEFAULT -1)
=> error 1067
