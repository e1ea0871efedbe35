-- A strict write does not compute the rows of a subquery that its WHERE rejects.
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(20), p DECIMAL(6,2))
=> ok
CREATE TABLE o (v TEXT)
=> ok
INSERT INTO t VALUES (1, '2020-01-01', 2.5), (2, 'soon', 3)
=> 2 affected
INSERT INTO o SELECT d FROM (SELECT DISTINCT id,DATE(s) d FROM t) x WHERE id=1
=> 1 affected
INSERT INTO o SELECT id FROM (SELECT DISTINCT id,DATE(s) d FROM t) x
=> error 1292
INSERT INTO o SELECT d FROM (SELECT id,DATE(s) d FROM t UNION SELECT 3,NULL) x WHERE id=1
=> 1 affected
INSERT INTO o SELECT d FROM (SELECT id,DATE(s) d FROM t UNION ALL SELECT 3,NULL) x WHERE id=1
=> 1 affected
INSERT INTO o SELECT id FROM (SELECT id,DATE(s) d FROM t UNION ALL SELECT 3,NULL) x
=> error 1292
INSERT INTO o SELECT d FROM (SELECT id,MAX(DATE(s)) d FROM t GROUP BY id) x WHERE id=1
=> 1 affected
INSERT INTO o SELECT d FROM (SELECT id,DATE(MAX(s)) d FROM t GROUP BY id) x WHERE id=1
=> 1 affected
INSERT INTO o SELECT id FROM (SELECT id,MAX(DATE(s)) d FROM t GROUP BY id) x
=> error 1292
INSERT INTO o SELECT DISTINCT DATE(s) FROM t ORDER BY 1 DESC LIMIT 1
=> error 1292
SET @n=0
=> ok
INSERT INTO o SELECT CONCAT(@n:=@n+1,d) FROM (SELECT id,DATE(s) d FROM t) x WHERE id=1
=> 1 affected
CREATE VIEW days AS SELECT DISTINCT id, DATE(s) AS d FROM t
=> ok
INSERT INTO o SELECT d FROM days WHERE id < 2
=> 1 affected
INSERT INTO o SELECT d FROM t JOIN days ON days.id = t.id WHERE days.id = 1 AND t.s <> 'x'
=> 1 affected
INSERT INTO o SELECT d FROM days WHERE id = 2
=> error 1292
-- A condition stays outside of a LIMIT, a window and an outer join.
INSERT INTO o SELECT d FROM (SELECT DISTINCT id, DATE(s) d FROM t ORDER BY id DESC LIMIT 1) x WHERE id = 1
=> error 1292
INSERT INTO o SELECT n FROM (SELECT id, COUNT(DATE(s)) OVER () n FROM t) x WHERE id = 1
=> error 1292
INSERT INTO o SELECT t.id FROM t LEFT JOIN days ON days.id = t.id WHERE days.id IS NULL
=> error 1292
SELECT v FROM o
=> '2020-01-01'
=> '2020-01-01'
=> '2020-01-01'
=> '2020-01-01'
=> '2020-01-01'
=> '12020-01-01'
=> '2020-01-01'
=> '2020-01-01'
UPDATE o, days SET v = CONCAT(d, '!') WHERE id = 1
=> 8 affected
