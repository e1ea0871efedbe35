-- A DECIMAL user variable keeps its own digits.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(20), p DECIMAL(6,2))
=> ok
CREATE TABLE o (v TEXT)
=> ok
INSERT INTO t VALUES (1, '2020-01-01', 2.5), (2, 'soon', 3)
=> 2 affected
SET @a=1.50,@b=1/4,@c=COALESCE(1.5,1.500),@d=(SELECT p FROM t WHERE id=1),@e=2.0*3.00,@f=(SELECT AVG(p) FROM t),@g=(SELECT p/2 FROM t WHERE id=1)
=> ok
SELECT @a,@b,@c,@d,@e,@f,@g
=> '1.50' | '0.250000000' | '1.5' | '2.50' | '6.000' | '2.750000000' | '1.250000000'
SELECT p,p/2,IF(id,p,1.000),p*p INTO @a,@b,@c,@d FROM t WHERE id=1
=> ok
SELECT @a,@b,@c,@d
=> '2.50' | '1.250000000' | '2.50' | '6.2500'
SELECT @a:=p,@b:=p/2,@c:=IF(id,p,1.000),@d:=p*p FROM t WHERE id=1
=> '2.50' | '1.250000000' | '2.50' | '6.2500'
SELECT @a,@b,@c,@d
=> '2.50' | '1.250000000' | '2.50' | '6.2500'
SET @a=0
=> ok
SELECT @a:=@a+p FROM t
=> '2.50'
=> '5.50'
SELECT @a
=> '5.50'
SET @a=0.000
=> ok
SELECT @a:=@a+p FROM t
=> '2.500'
=> '5.500'
SELECT @a
=> '5.500'
SET @a=1.0
=> ok
SELECT @a:=@a*p FROM t
=> '2.500'
=> '7.50000'
SELECT @a
=> '7.50000'
SET @a=1.50
=> ok
DELETE FROM o
=> 0 affected
INSERT INTO o VALUES(@a),(@a+1),(CONCAT(@a)),(@a/3),(COALESCE(@a,1)),(ROUND(@a,4)),(@a*@a)
=> 7 affected
SELECT * FROM o
=> '1.50'
=> '2.50'
=> '1.50'
=> '0.500000000'
=> '1.50'
=> '1.5000'
=> '2.2500'
SET @a=1.0
=> ok
DELETE FROM o
=> 7 affected
INSERT INTO o SELECT @a:=@a*p FROM t
=> 2 affected
SELECT * FROM o
=> '2.500'
=> '7.50000'
SELECT @a
=> '7.50000'
SET @a=0
=> ok
DELETE FROM o
=> 2 affected
INSERT INTO o SELECT @a:=@a+p FROM t
=> 2 affected
SELECT * FROM o
=> '2.50'
=> '5.50'
SELECT @a
=> '5.50'
DELETE FROM o
=> 2 affected
INSERT INTO o VALUES(@a:=1/4),(@a),(@a:=1.50),(@a)
=> 4 affected
SELECT * FROM o
=> '0.250000000'
=> '0.250000000'
=> '1.50'
=> '1.50'
SET @a=1.500
=> ok
SELECT @a:=p FROM t WHERE id=9
=> no rows
SELECT @a
=> '1.500'
SET @a = 1.50, @b = -0.5, @n = 0.0
=> ok
SELECT LEFT(@a + 1, 32), CONCAT(@b), ROUND(@a / 7, 6), @a > 1, id FROM t WHERE p > @a ORDER BY p * @b
=> '2.500000000000000000000000000000' | '-0.5' | '0.214286' | '1' | '2'
=> '2.500000000000000000000000000000' | '-0.5' | '0.214286' | '1' | '1'
UPDATE t SET s = (@n := @n + p), p = p * @a ORDER BY id
=> 2 affected
SELECT s, p, @n FROM t
=> '2.50' | '3.75' | '5.50'
=> '5.50' | '4.50' | '5.50'
SELECT @n = p, @n := p FROM t
=> '0' | '3.75'
=> '0' | '4.50'
