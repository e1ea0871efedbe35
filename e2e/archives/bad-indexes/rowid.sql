CREATE TABLE u (id INTEGER PRIMARY KEY, a, b); CREATE UNIQUE INDEX Good1 ON u (b); CREATE INDEX good2 ON u (a); INSERT INTO u VALUES (1, '2020-01-01', 1), (2, 'now', 2)
-- backup base
CREATE INDEX by_rowid ON u (a) WHERE rowid > 1
UPDATE u SET b = 3 WHERE id = 2
