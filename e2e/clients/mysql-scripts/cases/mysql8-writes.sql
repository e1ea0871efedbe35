-- MyISAM and MEMORY discard their foreign keys.
CREATE TABLE p (id INT PRIMARY KEY)
=> ok
INSERT INTO p VALUES (1), (2), (3)
=> 3 affected
CREATE TABLE m (p INT, CONSTRAINT up FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE) ENGINE = MyISAM
=> ok
SET default_storage_engine = MEMORY
=> ok
CREATE TABLE h (p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE SET NULL)
=> ok
SET default_storage_engine = InnoDB
=> ok
CREATE TABLE i (p INT, FOREIGN KEY (p) REFERENCES p (id))
=> ok
INSERT INTO m VALUES (1), (9)
=> 2 affected
INSERT INTO h VALUES (1), (9)
=> 2 affected
DELETE FROM p WHERE id = 1
=> 1 affected
SELECT * FROM m UNION ALL SELECT * FROM h
=> '1'
=> '9'
=> '1'
=> '9'
ALTER TABLE m DROP FOREIGN KEY up
=> ok
ALTER TABLE i ENGINE = MyISAM
=> error 3776
ALTER TABLE p ENGINE = MyISAM
=> error 3776
-- A string that is no date or number fails a strict write.
CREATE TABLE t (id INT PRIMARY KEY, d DATE, price DECIMAL(6,2), n INT)
=> ok
INSERT INTO t VALUES (1, '2024-01-05', 0, 0), (2, '2024-02-05', 1, 0)
=> 2 affected
DELETE FROM t WHERE d >= ''
=> error 1292
DELETE FROM t WHERE price = ''
=> error 1292
UPDATE t SET n = 1 WHERE price = '1.00'
=> 1 affected
-- A guard spares a parameter.
PREPARE optional FROM 'UPDATE t SET n = n + 1 WHERE ? = '''' OR d >= ?'
=> ok
SET @none = '', @bad = 'x', @day = '2024-02-01'
=> ok
EXECUTE optional USING @none, @none
=> ok
EXECUTE optional USING @day, @day
=> ok
SELECT id, n FROM t ORDER BY id
=> '1' | '1'
=> '2' | '3'
-- Without strict mode, a constant that is no date fails too.
SET sql_mode = ''
=> ok
DELETE FROM t WHERE d > 'x'
=> error 1525
-- A function of a stored zero date gives NULL.
UPDATE t SET d = '0000-00-00' WHERE id = 1
=> 1 affected
SET sql_mode = DEFAULT
=> ok
UPDATE t SET n = DATEDIFF('2024-03-01', d)
=> 2 affected
SELECT id, n FROM t ORDER BY id
=> '1' | NULL
=> '2' | '25'
-- The result of assignments to a joined table depends on MySQL's plan.
UPDATE p STRAIGHT_JOIN t USING (id) SET t.n = t.price, t.price = t.n
=> 1 affected
=! error 1235
