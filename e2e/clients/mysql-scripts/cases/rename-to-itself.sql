-- A table gets its own name, or that name with other capitals.
CREATE TABLE note (id INT PRIMARY KEY AUTO_INCREMENT, title VARCHAR(20), UNIQUE KEY (title))
=> ok
INSERT INTO note (title) VALUES ('one')
=> 1 affected, id 1
RENAME TABLE note TO note
=> error 1050
ALTER TABLE note RENAME TO note
=> ok
ALTER TABLE note ADD pages INT, RENAME TO note
=> ok
RENAME TABLE note TO Note
=> ok
SHOW TABLES
=> 'Note'
INSERT INTO Note (title) VALUES ('two')
=> 1 affected, id 2
INSERT INTO Note (title) VALUES ('ONE')
=> error 1062
SELECT * FROM Note ORDER BY id
=> '1' | 'one' | NULL
=> '2' | 'two' | NULL
