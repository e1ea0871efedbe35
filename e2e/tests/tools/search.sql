-- One statement a line. Tidegate must answer as C SQLite does. A line that begins with ! must fail in both.
-- Parameters are bound by position to 'fox', '[' and 2.
CREATE VIRTUAL TABLE Notes USING fts5(Title, body, id UNINDEXED, tokenize = 'porter unicode61', prefix = '2')
CREATE VIRTUAL TABLE IF NOT EXISTS notes USING fts5(other)
!CREATE VIRTUAL TABLE notes USING fts5(other)
!CREATE VIRTUAL TABLE bad USING fts5(a, tokenize = nobody)
!CREATE VIRTUAL TABLE bad USING fts5(rank)
CREATE TABLE taken_idx (a)
!CREATE VIRTUAL TABLE taken USING fts5(a)
SELECT type, name, tbl_name, rootpage > 0 FROM sqlite_schema WHERE type = 'table' ORDER BY name
SELECT sql FROM sqlite_schema WHERE name = 'Notes'
SELECT name, type, ncol FROM pragma_table_list WHERE name LIKE 'notes%' ORDER BY 1
SELECT * FROM pragma_table_info('notes')
SELECT cid, name, hidden FROM pragma_table_xinfo('NOTES')
INSERT INTO notes VALUES ('Foxes', 'The quick brown fox jumps over the lazy dog', 'a')
INSERT INTO notes (body, title) VALUES ('Dogs are running, and a dog runs', 'Café dogs'), (NULL, 12.5), (x'666f78', 7)
INSERT INTO notes (rowid, title, body, id) VALUES (40, 'fox fox fox', 'A fox and a hound. The hound sleeps.', 'z')
!INSERT INTO notes (rowid, title) VALUES (40, 'twice')
!INSERT INTO notes (rowid, title) VALUES ('x', 'no id')
!INSERT INTO notes (nobody) VALUES (1)
!INSERT INTO notes (rowid, title) VALUES (40, 'x') ON CONFLICT DO NOTHING
INSERT OR IGNORE INTO notes (rowid, title) VALUES (40, 'ignored')
SELECT * FROM notes
SELECT rowid, *, rank FROM notes WHERE rowid > 2
SELECT rowid FROM notes WHERE notes MATCH 'fox'
SELECT rowid FROM notes WHERE notes = 'run'
SELECT rowid, * FROM notes('cafe OR 12')
SELECT rowid FROM main.notes AS n WHERE n.notes MATCH 'fox' AND title MATCH 'fox' ORDER BY rowid DESC
SELECT rowid FROM notes n WHERE (notes MATCH 'do*') AND id = 'a'
SELECT rowid, rank, bm25(notes), bm25(notes, 10, 0.5) FROM notes WHERE notes MATCH 'fox OR dog' ORDER BY rank
SELECT rowid, rank FROM notes WHERE notes MATCH 'fox OR dog' AND rank MATCH 'bm25(0.0, 3.0)' ORDER BY rank LIMIT 2
SELECT rowid, rank FROM notes('fox', 'bm25(5.0)') ORDER BY rank DESC
SELECT title, -bm25(notes) AS rank FROM notes('fox') ORDER BY rank LIMIT 2 OFFSET 1
SELECT highlight(notes, 1, '<', '>'), snippet(notes, -1, '[', ']', '…', 4) FROM notes('hound OR "lazy dog"') ORDER BY rank
SELECT highlight(notes, 0, ?2, ']') FROM notes WHERE notes MATCH ?1 ORDER BY rank LIMIT ?3
SELECT :q AS q, snippet(notes, 1, :open, '', '', :n) AS s FROM notes WHERE notes MATCH :q
SELECT rowid FROM notes WHERE notes MATCH :q AND title <> :open LIMIT :n
SELECT highlight(notes, 1, :q, '') AS h, :open AS o FROM notes('dog') LIMIT :n
SELECT rowid, rank, bm25(notes, 0, 2) AS s, highlight(notes, 1, '[', ']') FROM notes('fox OR dog') ORDER BY s DESC, rowid LIMIT 3 OFFSET 1
SELECT count(*), max(rowid) FROM notes WHERE notes MATCH 'fox'
SELECT id, count(*) FROM notes('fox OR dog') GROUP BY id HAVING count(*) > 0 ORDER BY id
SELECT rowid FROM notes WHERE title MATCH 'cafe' OR body MATCH 'hound' ORDER BY 1
SELECT rowid FROM notes WHERE notes MATCH 'fox' AND rowid = 40
SELECT rowid FROM notes WHERE notes MATCH 'fox' AND rowid IN (1, 2, 40) AND rowid BETWEEN 0 AND 39
SELECT rowid FROM notes WHERE title LIKE '%dog%'
SELECT rowid FROM notes('fox') UNION SELECT rowid FROM notes('dog') ORDER BY rowid
WITH hits AS (SELECT rowid AS r, rank FROM notes('fox')) SELECT * FROM hits ORDER BY rank
WITH notes AS (SELECT 5 AS title) SELECT title FROM notes
SELECT s.rowid, s.title AS t FROM (SELECT rowid, title FROM notes('dog')) AS s ORDER BY 1
!SELECT * FROM notes('"unclosed')
!SELECT * FROM notes WHERE notes MATCH NULL
!SELECT * FROM notes('nobody : x')
!SELECT c0 FROM notes
!SELECT highlight(notes, 0) FROM notes('fox')
-- Joins
CREATE TABLE posts (id INTEGER PRIMARY KEY, title TEXT, body TEXT, author INT, slug TEXT UNIQUE)
CREATE TABLE authors (id INTEGER PRIMARY KEY, name TEXT, c0)
CREATE TABLE wanted (q)
INSERT INTO authors VALUES (1, 'Ann', 'x'), (2, 'Bob', 'y')
INSERT INTO wanted VALUES ('fox'), ('dog'), ('nothing')
CREATE TRIGGER posts_ai AFTER INSERT ON posts BEGIN INSERT INTO p (rowid, title, body) VALUES (new.id, new.title, new.body); END
CREATE VIRTUAL TABLE p USING fts5(title, body, content = 'posts', content_rowid = 'id')
CREATE TRIGGER posts_ad AFTER DELETE ON posts BEGIN INSERT INTO p (p, rowid, title, body) VALUES ('delete', old.id, old.title, old.body); END
CREATE TRIGGER posts_au AFTER UPDATE ON posts BEGIN INSERT INTO p (p, rowid, title, body) VALUES ('delete', old.id, old.title, old.body); INSERT INTO p (rowid, title, body) VALUES (new.id, new.title, new.body); END
INSERT INTO posts (title, body, author) VALUES ('Foxes', 'red fox', 1), ('Dogs', 'a dog and a fox', 2), ('5', 'cat', 2)
SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' ORDER BY name
SELECT posts.*, rank FROM posts JOIN p ON p.rowid = posts.id WHERE p MATCH 'fox' ORDER BY rank
SELECT * FROM p JOIN posts ON p.rowid = id WHERE p MATCH 'fox' ORDER BY id
SELECT id, slug, p.title FROM p JOIN posts ON p.rowid = id ORDER BY id
SELECT name, snippet(p, 1, '[', ']', '', 3) FROM p JOIN posts ON p.rowid = posts.id JOIN authors a ON a.id = author WHERE p MATCH 'fox' ORDER BY bm25(p)
SELECT name, p.title FROM authors a, posts, p WHERE p MATCH 'fox OR cat' AND p.rowid = posts.id AND a.id = author ORDER BY 2
SELECT posts.id, p.title, rank FROM posts LEFT JOIN p ON p.rowid = posts.id AND p MATCH 'dog' ORDER BY 1
WITH o AS (SELECT rowid, slug FROM posts) SELECT o.* FROM o JOIN p ON o.rowid = p.rowid WHERE p MATCH 'fox' ORDER BY p.rank
SELECT q, notes.rowid FROM wanted JOIN notes ON notes MATCH q ORDER BY 1, 2
SELECT q, n.rowid FROM wanted, notes(wanted.q) AS n ORDER BY 1, 2
SELECT q, (SELECT count(*) FROM notes WHERE notes MATCH q) FROM wanted
SELECT q FROM wanted WHERE EXISTS (SELECT 1 FROM p WHERE p MATCH wanted.q) ORDER BY 1
SELECT id FROM posts WHERE id IN (SELECT rowid FROM p WHERE p MATCH (SELECT min(q) FROM wanted))
SELECT id FROM posts WHERE NOT EXISTS (SELECT 1 FROM p WHERE p MATCH 'fox' AND p.rowid = posts.id)
SELECT id, (SELECT rank FROM p WHERE p MATCH 'fox' AND rowid = id) FROM posts
SELECT * FROM notes JOIN posts USING (title)
SELECT c0, name FROM notes JOIN authors ON authors.id = notes.rowid ORDER BY c0
SELECT a.rowid, b.rowid FROM notes('fox') a JOIN p('fox') b ON a.rowid = b.rowid
SELECT rowid FROM p WHERE title = 5
!SELECT title FROM p, posts
CREATE VIEW foxes AS SELECT rowid AS id, title, rank AS score FROM notes WHERE notes MATCH 'fox'
CREATE VIEW best AS SELECT title FROM foxes ORDER BY score LIMIT 1
SELECT * FROM foxes ORDER BY score
SELECT name, best.* FROM best, authors ORDER BY 1
SELECT 'fox fox fox' IN best AS found
CREATE TABLE copied AS SELECT rowid AS r, title FROM notes('dog')
SELECT * FROM copied
UPDATE posts SET slug = 'found' || id WHERE id IN (SELECT rowid FROM p('dog'))
UPDATE authors SET c0 = p.title FROM p WHERE p MATCH 'fox' AND p.rowid = authors.id
SELECT * FROM authors
-- Writes and transactions
UPDATE notes SET body = body || ' and a cat', id = upper(id) WHERE notes MATCH 'fox' AND id IS NOT NULL
UPDATE notes SET rowid = 41 WHERE rowid = 40
!UPDATE notes SET rowid = 41 WHERE rowid = 1
UPDATE notes SET title = name FROM authors WHERE authors.id = notes.rowid AND name = 'Bob'
REPLACE INTO notes (rowid, title) VALUES (3, 'replaced badger')
DELETE FROM notes WHERE rowid = 4
INSERT INTO notes SELECT title, body, 'copy' FROM notes('hound')
SELECT rowid, *, rank FROM notes('cat OR badger OR bob OR 12')
BEGIN
INSERT INTO notes (title) VALUES ('pending otter')
SELECT rowid, rank, highlight(notes, 0, '[', ']') FROM notes('otter')
SAVEPOINT s
DELETE FROM notes WHERE notes MATCH 'otter OR badger'
UPDATE posts SET body = 'otter' WHERE id = 1
SELECT count(*) FROM notes('otter OR badger')
SELECT rowid FROM p('otter')
!SELECT * FROM notes('AND')
INSERT INTO notes (title) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT 'many w' || i FROM n
SELECT count(*) FROM notes('many')
SELECT highlight(notes, 0, '[', ']') FROM notes('many OR w7*') ORDER BY rank, rowid LIMIT 150
ROLLBACK TO s
SELECT rowid FROM notes('otter OR badger OR many')
SELECT rowid FROM p('otter')
DELETE FROM posts WHERE id = 2
!INSERT INTO notes (rowid, title) VALUES (900, 'undone'), (1, 'twice')
COMMIT
SELECT rowid, rank FROM notes('otter OR badger OR undone')
SELECT rowid, rank FROM p('fox')
BEGIN
DELETE FROM notes
SELECT count(*) FROM notes('fox')
ROLLBACK
-- Commands
INSERT INTO notes (notes, rank) VALUES ('rank', 'bm25(10.0, 1.0)')
INSERT INTO notes (notes, rank) VALUES ('automerge', 2)
!INSERT INTO notes (notes, rank) VALUES ('pgsz', -1)
!INSERT INTO notes (notes) VALUES ('nonsense')
!INSERT INTO notes (notes) VALUES ('delete-all')
SELECT * FROM notes_config ORDER BY k
INSERT INTO notes (notes, rank) VALUES ('merge', 16)
INSERT INTO notes (notes) VALUES ('optimize')
INSERT INTO notes (notes) VALUES ('integrity-check')
INSERT INTO notes (notes) VALUES ('rebuild')
SELECT rowid, rank FROM notes('fox') ORDER BY rank
SELECT * FROM notes_docsize
INSERT INTO p (p, rank) VALUES ('integrity-check', 1)
INSERT INTO p (p) VALUES ('delete-all')
SELECT count(*) FROM p('fox')
!INSERT INTO p (p, rank) VALUES ('integrity-check', 1)
INSERT INTO p (p) VALUES ('rebuild')
UPDATE p SET body = 'only in the index' WHERE rowid = 3
DELETE FROM p WHERE p MATCH 'red'
SELECT rowid, body FROM p('index OR red')
INSERT INTO p (p) VALUES ('rebuild')
-- No content
CREATE VIRTUAL TABLE bare USING fts5(a, content = '', tokenize = trigram)
INSERT INTO bare VALUES ('first text'), ('second text')
INSERT INTO bare (rowid, a) VALUES (10, 'third')
BEGIN
INSERT INTO bare (rowid, a) VALUES (11, 'fourth text')
INSERT INTO bare (bare, rowid, a) VALUES ('delete', 1, 'first text')
SELECT rowid, a FROM bare
COMMIT
SELECT rowid, a, rank, highlight(bare, 0, '[', ']') FROM bare('ext')
!DELETE FROM bare WHERE rowid = 2
!UPDATE bare SET a = 'x'
!INSERT INTO bare (bare) VALUES ('rebuild')
DELETE FROM bare WHERE rowid = 99
-- Triggers that write a table with its own content, and that search
CREATE VIRTUAL TABLE names USING fts5(id UNINDEXED, name)
CREATE TRIGGER authors_ai AFTER INSERT ON authors BEGIN INSERT INTO names (rowid, id, name) VALUES (new.id, new.id, new.name); INSERT INTO wanted SELECT count(*) FROM names WHERE names MATCH new.name; END
CREATE TRIGGER authors_au AFTER UPDATE OF name ON authors BEGIN UPDATE names SET name = new.name WHERE id = old.id; END
CREATE TRIGGER authors_ad AFTER DELETE ON authors BEGIN DELETE FROM names WHERE names MATCH old.name AND rowid = old.id; END
INSERT INTO authors (name) VALUES ('Cy'), ('Cy'), ('Di')
SELECT * FROM wanted
REPLACE INTO authors (id, name) VALUES (3, 'Ed')
UPDATE authors SET name = 'Flo' WHERE id = 4
DELETE FROM authors WHERE id = 5
SELECT rowid, * FROM names('cy OR di OR ed OR flo')
-- A rebuild in a trigger indexes the rows of that moment
CREATE TABLE pages (id INTEGER PRIMARY KEY, title TEXT COLLATE NOCASE)
CREATE VIRTUAL TABLE titles USING fts5(title, content = pages, content_rowid = id)
CREATE TRIGGER pages_ai AFTER INSERT ON pages BEGIN INSERT INTO titles(titles) VALUES('rebuild'); END
CREATE TRIGGER pages_ad AFTER DELETE ON pages BEGIN INSERT INTO titles (titles, rowid, title) VALUES ('delete', old.id, old.title); END
BEGIN
INSERT INTO pages (title) VALUES ('Red'), ('red fox'), ('Blue')
DELETE FROM pages WHERE id = 2
UPDATE pages SET title = 'green' WHERE id = 3
SELECT rowid FROM titles('red OR blue')
COMMIT
SELECT rowid, rank FROM titles('red OR blue')
SELECT rowid FROM titles('green OR fox')
-- The content table's collation does not show
SELECT rowid, title = 'RED', title IN ('RED'), 'RED' = title FROM titles ORDER BY title
SELECT t.rowid, t.title = p.title, p.title = t.title FROM titles t, (SELECT upper(title) COLLATE NOCASE AS title FROM pages) p ORDER BY 1, 2, 3
-- Schema changes
!ALTER TABLE names ADD COLUMN more
!CREATE INDEX i ON names (name)
!CREATE TRIGGER t AFTER INSERT ON names BEGIN SELECT 1; END
ALTER TABLE authors RENAME COLUMN name TO called
ALTER TABLE wanted RENAME TO asked
SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' ORDER BY name
DROP TABLE names
CREATE VIRTUAL TABLE names USING fts5(name, id UNINDEXED)
INSERT INTO authors (called) VALUES ('Gus')
SELECT rowid, * FROM names('gus OR flo')
CREATE VIRTUAL TABLE fresh USING fts5(name)
CREATE TRIGGER asked_ai AFTER INSERT ON asked BEGIN INSERT INTO fresh (name) VALUES (new.q); END
BEGIN
INSERT INTO fresh (rowid, name) SELECT id, called FROM authors
ALTER TABLE fresh RENAME TO Later
INSERT INTO asked VALUES ('Hal')
COMMIT
SELECT rowid, * FROM later('hal OR flo')
INSERT INTO later (later) VALUES ('integrity-check')
ALTER TABLE copied DROP COLUMN r
SELECT * FROM best
DROP VIEW best
SELECT name, iif(rootpage, '', sql) FROM sqlite_schema WHERE type = 'table' ORDER BY name
