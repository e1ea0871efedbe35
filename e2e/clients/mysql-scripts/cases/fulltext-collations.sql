-- The words of a FULLTEXT key compare by the collation of its columns.
CREATE TABLE w0 (id INT PRIMARY KEY, a TEXT COLLATE utf8mb4_unicode_ci, FULLTEXT (a))
=> ok
INSERT INTO w0 VALUES (1, 'hello Café'), (2, 'CAFE noir'), (3, 'café crème'), (4, 'Straße Bär'), (5, 'bar_42 bar')
=> 5 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('cafe')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('CAFÉ')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('strasse')
=> '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('bar')
=> '4,5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('bar_42')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('crem*' IN BOOLEAN MODE)
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w0 WHERE MATCH (a) AGAINST ('+café -creme' IN BOOLEAN MODE)
=> '1,2'
CREATE TABLE w1 (id INT PRIMARY KEY, a TEXT COLLATE utf8mb4_general_ci, FULLTEXT (a))
=> ok
INSERT INTO w1 VALUES (1, 'hello Café'), (2, 'CAFE noir'), (3, 'café crème'), (4, 'Straße Bär'), (5, 'bar_42 bar')
=> 5 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('cafe')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('CAFÉ')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('strasse')
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('bar')
=> '4,5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('bar_42')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('crem*' IN BOOLEAN MODE)
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w1 WHERE MATCH (a) AGAINST ('+café -creme' IN BOOLEAN MODE)
=> '1,2'
CREATE TABLE w2 (id INT PRIMARY KEY, a TEXT COLLATE latin1_swedish_ci, FULLTEXT (a))
=> ok
INSERT INTO w2 VALUES (1, 'hello Café'), (2, 'CAFE noir'), (3, 'café crème'), (4, 'Straße Bär'), (5, 'bar_42 bar')
=> 5 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('cafe')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('CAFÉ')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('strasse')
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('bar')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('bar_42')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('crem*' IN BOOLEAN MODE)
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w2 WHERE MATCH (a) AGAINST ('+café -creme' IN BOOLEAN MODE)
=> '1,2'
CREATE TABLE w3 (id INT PRIMARY KEY, a TEXT COLLATE utf8mb4_swedish_ci, FULLTEXT (a))
=> ok
INSERT INTO w3 VALUES (1, 'hello Café'), (2, 'CAFE noir'), (3, 'café crème'), (4, 'Straße Bär'), (5, 'bar_42 bar')
=> 5 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('cafe')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('CAFÉ')
=> '1,2,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('strasse')
=> '4'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('bar')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('bar_42')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('crem*' IN BOOLEAN MODE)
=> '3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w3 WHERE MATCH (a) AGAINST ('+café -creme' IN BOOLEAN MODE)
=> '1,2'
CREATE TABLE w4 (id INT PRIMARY KEY, a TEXT COLLATE utf8mb4_uca1400_as_ci, FULLTEXT (a))
=> ok
INSERT INTO w4 VALUES (1, 'hello Café'), (2, 'CAFE noir'), (3, 'café crème'), (4, 'Straße Bär'), (5, 'bar_42 bar')
=> 5 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('cafe')
=> '2'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('CAFÉ')
=> '1,3'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('strasse')
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('bar')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('bar_42')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('crem*' IN BOOLEAN MODE)
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w4 WHERE MATCH (a) AGAINST ('+café -creme' IN BOOLEAN MODE)
=> '1,3'
CREATE TABLE w5 (id INT PRIMARY KEY, a TEXT COLLATE utf8mb4_bin, FULLTEXT (a))
=> ok
INSERT INTO w5 VALUES (1, 'hello Café'), (2, 'CAFE noir'), (3, 'café crème'), (4, 'Straße Bär'), (5, 'bar_42 bar')
=> 5 affected
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('cafe')
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('CAFÉ')
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('strasse')
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('bar')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('bar_42')
=> '5'
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('crem*' IN BOOLEAN MODE)
=> NULL
SELECT GROUP_CONCAT(id ORDER BY id) FROM w5 WHERE MATCH (a) AGAINST ('+café -creme' IN BOOLEAN MODE)
=> '3'
INSERT INTO w0 VALUES (6, 'Ёлка ΆΛΦΑ')
=> 1 affected
SELECT id FROM w0 WHERE MATCH (a) AGAINST ('+елк* +αλφα' IN BOOLEAN MODE)
=> '6'
UPDATE w0 SET a = 'thé vért' WHERE id = 1
=> 1 affected
SELECT id, MATCH (a) AGAINST ('cafe vert') > 0 FROM w0 ORDER BY id
=> '1' | '1'
=> '2' | '1'
=> '3' | '1'
=> '4' | '0'
=> '5' | '0'
=> '6' | '0'
SELECT id FROM w0 WHERE MATCH (a) AGAINST ('"cafe creme"' IN BOOLEAN MODE)
=> '3'
ALTER TABLE w5 MODIFY a TEXT COLLATE utf8mb4_unicode_ci
=> ok
SELECT id FROM w5 WHERE MATCH (a) AGAINST ('creme')
=> '3'

-- A search in natural language gives the best rows first.
SELECT id FROM w0 WHERE MATCH (a) AGAINST ('cafe creme')
=> '3'
=> '2'
SELECT id AS a FROM w0 WHERE id > 0 AND MATCH (a) AGAINST ('cafe creme') LIMIT 1
=> '3'
SELECT id FROM w0 WHERE MATCH (a) AGAINST ('cafe creme') LIMIT 1 FOR UPDATE
=> '3'
SELECT id FROM w0 WHERE MATCH (a) AGAINST ('cafe creme') ORDER BY id
=> '2'
=> '3'
SELECT COUNT(*) FROM w0 WHERE MATCH (a) AGAINST ('cafe creme')
=> '2'
