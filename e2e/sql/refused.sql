-- Statement forms that do not pass the statement gate, each with its reason.
--
-- The format is that of must.sql, with
--   -- expect: refused REASON     the next statement is refused with this word
-- Every reason of the gate stands here at least once (but `statement`, which is what a
-- statement kind gets that the parser learns one day, `older_member`, which takes an older replica,
-- and `recursive_trigger` and `legacy_rename`, which take a Hrana stream). Nothing that is refused
-- may leave a trace: the databases are compared after each form too.

-- # Rows that would be evicted uncaptured

-- setup
CREATE TABLE ref(id INTEGER PRIMARY KEY, u UNIQUE, v);
INSERT INTO ref VALUES (1, 'a', 1), (2, 'b', 2);
CREATE TABLE ref_other(id INTEGER PRIMARY KEY, x);

-- ## UPDATE OR REPLACE of a unique index on an expression, also inherited by a trigger
CREATE TABLE ref_folded(name);
CREATE UNIQUE INDEX ref_folded_name ON ref_folded(lower(name));
CREATE TABLE ref_fires(id INTEGER PRIMARY KEY, v);
CREATE TRIGGER ref_fires_ai AFTER INSERT ON ref_fires BEGIN UPDATE ref_folded SET name = new.v; END;
-- expect: refused update_or_replace
UPDATE OR REPLACE ref_folded SET name = 'a';
-- expect: refused update_or_replace
REPLACE INTO ref_fires VALUES (1, 1);

-- ## an upsert with a target beside a second key, where one is declared ON CONFLICT REPLACE
CREATE TABLE ref_two(id INTEGER PRIMARY KEY, u UNIQUE ON CONFLICT REPLACE);
-- expect: refused on_conflict_replace
INSERT INTO ref_two VALUES (1, 1) ON CONFLICT (id) DO NOTHING;

-- ## a row that meets a conflict clause which the engine does not apply
CREATE TABLE ref_clause(id INTEGER PRIMARY KEY, a UNIQUE, b UNIQUE ON CONFLICT IGNORE, c NOT NULL ON CONFLICT REPLACE DEFAULT 0, g AS (c));
CREATE VIEW ref_clause_view AS SELECT id, c FROM ref_clause;
CREATE TRIGGER ref_clause_update INSTEAD OF UPDATE ON ref_clause_view BEGIN UPDATE ref_clause SET c = new.c; END;
INSERT INTO ref_clause VALUES (1, 1, 1, 1) ON CONFLICT (id) DO NOTHING;
-- expect: refused conflict_clause
INSERT INTO ref_clause VALUES (2, 2, 2, 2), (3, 3, 1, 3) ON CONFLICT (id) DO NOTHING;
-- expect: refused conflict_clause
UPDATE ref_clause_view SET c = NULL;
UPDATE OR REPLACE ref_clause_view SET c = NULL;
CREATE TABLE ref_both(id INTEGER PRIMARY KEY, a UNIQUE);
INSERT INTO ref_both VALUES (1, 'a');
-- expect: refused conflict_clause
INSERT OR REPLACE INTO ref_both VALUES (9, 'a') ON CONFLICT(id) DO UPDATE SET a = 'z';

-- # Names that are not the client's

-- ## internal tables: reading, writing, making, dropping
-- expect: refused internal_table
SELECT * FROM turso_cdc;
-- expect: refused internal_table
DELETE FROM turso_cdc;
-- expect: refused internal_table
UPDATE "TURSO_CDC" SET id = 1;
-- expect: refused internal_table
INSERT INTO _tidegate_ddl VALUES (1, 'x');
-- expect: refused internal_table
DROP TABLE _tidegate_meta;
-- expect: refused internal_table
CREATE TABLE _tidegate_mine(x);
-- expect: refused internal_table
CREATE VIEW int_v AS SELECT * FROM _tidegate_history;
-- expect: refused internal_table
CREATE TRIGGER int_t AFTER INSERT ON turso_cdc BEGIN SELECT 1; END;
-- expect: refused internal_table
SELECT (SELECT max(change_id) FROM turso_cdc);
-- expect: refused internal_table
WITH x AS (SELECT * FROM __turso_internal_types) SELECT * FROM x;

-- ## writing to the schema table
-- expect: refused schema_table_write
DELETE FROM sqlite_schema;
-- expect: refused schema_table_write
UPDATE sqlite_master SET sql = '';

-- ## the schema table in a view or trigger
-- expect: refused schema_table_in_schema
CREATE VIEW int_names AS SELECT name FROM sqlite_schema;

-- ## writing to sqlite_sequence in a form that could reach its own row
-- expect: refused sequence_table_write
UPDATE sqlite_sequence SET name = 'x';

-- ## other schemas
-- expect: refused other_schema
SELECT * FROM temp.t;
-- expect: refused other_schema
CREATE TABLE aux.t(x);

-- # Other databases and files

-- ## TEMP views and triggers
-- expect: refused temp
CREATE TEMPORARY VIEW tmp AS SELECT 1;
-- expect: refused temp
CREATE TEMP TRIGGER tmp AFTER INSERT ON tmp BEGIN SELECT 1; END;

-- ## ATTACH and DETACH
-- expect: refused attach
ATTACH 'other.db' AS other;
-- expect: refused attach
ATTACH DATABASE ':memory:' AS other;
-- expect: refused attach
DETACH other;

-- ## VACUUM INTO
-- expect: refused vacuum
VACUUM INTO '/tmp/copy.db';

-- ## load_extension
-- expect: refused function
SELECT load_extension('evil.so');

-- # Statements that would change nodes differently

-- setup
CREATE TABLE dif(id INTEGER PRIMARY KEY, a, b);

-- ## writing statistics
-- expect: refused analyze
DELETE FROM sqlite_stat1;

-- ## functions that write or belong to a connection
-- expect: refused function
SELECT nextval('s');
-- expect: refused function
SELECT setval('s', 5);
-- expect: refused function
CREATE VIEW dif_v AS SELECT nextval('s');
-- expect: refused function
INSERT INTO dif(a) VALUES (nextval('s'));

-- ## median as a window function
-- expect: refused aggregate_window
SELECT median(a) OVER () FROM dif;

-- ## a subquery as the argument of a window function
-- expect: refused window_subquery
SELECT sum((SELECT 1)) OVER () FROM dif;

-- ## session functions in the schema
-- expect: refused session_value_in_schema
CREATE TABLE dif_bad(x DEFAULT (last_insert_rowid()));
-- expect: refused session_value_in_schema
CREATE VIEW dif_bad AS SELECT changes();

-- ## ALTER COLUMN that renames
-- expect: refused alter_column
ALTER TABLE dif ALTER COLUMN a TO c TEXT;

-- ## EXPLAIN of schema statements
-- expect: refused explain_schema
EXPLAIN CREATE TABLE dif_x(a);
-- expect: refused explain_schema
EXPLAIN ALTER TABLE dif ADD COLUMN c;

-- ## settings of the server
-- expect: refused pragma_setting
PRAGMA journal_mode = 'mvcc';
-- expect: refused pragma_setting
PRAGMA locking_mode = EXCLUSIVE;
-- expect: refused pragma_setting
PRAGMA secure_delete = ON;
-- expect: refused pragma_setting
PRAGMA capture_data_changes_conn('off');
-- expect: refused pragma_setting
PRAGMA unstable_capture_data_changes_conn('off');
-- expect: refused pragma_setting
PRAGMA query_only = 1;

-- ## settings that change what statements mean
-- expect: refused pragma_semantics
PRAGMA ignore_check_constraints = 1;
-- expect: refused pragma_semantics
PRAGMA writable_schema = 1;
-- expect: refused pragma_semantics
PRAGMA case_sensitive_like = ON;

-- ## unknown PRAGMAs
-- expect: refused pragma_unknown
PRAGMA no_such_setting = 1;
-- expect: refused pragma_unknown
PRAGMA forein_keys = ON;

-- # What the engine's own format cannot replicate

-- ## last_insert_rowid() in a trigger, beside an insert into a WITHOUT ROWID table
CREATE TABLE fmt_key(a PRIMARY KEY, b) WITHOUT ROWID;
CREATE TRIGGER fmt_key_ai AFTER INSERT ON fmt_key BEGIN UPDATE fmt_key SET b = last_insert_rowid(); END;
-- expect: refused without_rowid
INSERT INTO fmt_key VALUES (1, 1);

-- ## foreign keys on generated columns
CREATE TABLE fmt_gen(a, b AS (a + 1) UNIQUE, c UNIQUE);
-- expect: refused generated_column
CREATE TABLE fmt(a REFERENCES fmt_gen(b));
-- expect: refused generated_column
CREATE TABLE fmt(a, b AS (a + 1) STORED REFERENCES fmt_gen(c));

-- ## a trigger on the update of a key from which a column is generated
CREATE TABLE fmt_id(id INTEGER PRIMARY KEY, next AS (id + 1));
CREATE TRIGGER fmt_id_au AFTER UPDATE ON fmt_id BEGIN SELECT new.next; END;
-- expect: refused generated_from_key
UPDATE fmt_id SET id = 2;

-- ## writes that leave out a generated column of a MySQL client
CREATE TABLE fmt_my(a, b, CONSTRAINT mysql_generated_1 CHECK (1 OR 0 IN (b, a)));
-- expect: refused mysql_column
INSERT INTO fmt_my(a) VALUES (1);
-- expect: refused mysql_column
UPDATE fmt_my SET a = 2;

-- ## columns behind a generated one, in DELETE ... RETURNING and as the parent key of an upsert
CREATE TABLE fmt_child(c REFERENCES fmt_gen(c) ON UPDATE CASCADE);
-- expect: refused generated_order
DELETE FROM fmt_gen RETURNING c;
-- expect: refused generated_order
INSERT INTO fmt_gen VALUES (1, 1) ON CONFLICT DO UPDATE SET c = 2;

-- ## virtual tables
-- expect: refused virtual_table
CREATE VIRTUAL TABLE fmt USING fts4(body);
-- expect: refused virtual_table
CREATE VIRTUAL TABLE fmt USING fts5(body, content = '', contentless_delete = 1);
-- expect: refused virtual_table
CREATE VIRTUAL TABLE fmt USING rtree(id, a, b);

-- ## materialised views
-- expect: refused materialized_view
CREATE MATERIALIZED VIEW fmt AS SELECT 1;

-- ## types of one's own
-- expect: refused custom_type
CREATE TYPE fmt BASE integer ENCODE value DECODE value;

-- ## sequence objects
-- expect: refused sequence
CREATE SEQUENCE fmt;

-- ## index modules
CREATE TABLE fmt_i(a, b);
-- expect: refused index_method
CREATE INDEX fmt_x ON fmt_i USING fts (a);
-- expect: refused optimize_index
OPTIMIZE INDEX;

-- ## vector_top_k in a view
-- expect: refused vector_search
CREATE VIEW fmt_near AS SELECT id FROM vector_top_k('i', '[1]', 1);

-- ## RETURNING in a write to a view
CREATE VIEW fmt_view AS SELECT a FROM fmt_i;
CREATE TRIGGER fmt_t INSTEAD OF INSERT ON fmt_view BEGIN INSERT INTO fmt_i(a) VALUES (new.a); END;
-- expect: refused instead_of_trigger
INSERT INTO fmt_view VALUES (1) RETURNING a;

-- ## a table that hides its row id
-- expect: refused rowid_shadowed
CREATE TABLE fmt(rowid, oid, _rowid_);

-- ## table-valued functions outside the list
-- expect: refused table_function
SELECT * FROM pragma_wal_checkpoint;

-- ## brackets that may be a subscript
-- expect: refused brackets
SELECT a['x'] FROM fmt_i;

-- # Limits

-- ## nesting
-- expect: refused nesting
SELECT {5000*(}1{5000*)};

-- ## long compounds
-- expect: refused compound_terms
SELECT 1{5000* UNION ALL SELECT 1};

-- ## many SELECTs
-- expect: refused selects
SELECT {1000*(SELECT 1) + }1;

-- ## many tables in WITH
-- expect: refused with_tables
WITH {1..500: c# AS (VALUES (1))} SELECT 1;

-- ## many ON CONFLICT clauses
-- expect: refused upsert_clauses
INSERT INTO ref VALUES (1, 1, 1) {10000*ON CONFLICT (id) DO NOTHING };

-- ## many columns
-- expect: refused columns
CREATE TABLE lim({1..10100: c#});

-- ## views that multiply
-- expect: refused expansion
WITH c0 AS (SELECT 1 FROM ref), {1..30: c# AS (SELECT 1 FROM c@ a, c@ b)} SELECT * FROM c30;

-- ## expressions that multiply
-- expect: refused copies
SELECT 1 FROM ref WHERE ((((((((((((((((id BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5) BETWEEN 0 AND 5);

-- # What the engine would answer wrongly

-- ## columns beside max() in a trigger
CREATE TABLE wr(a, b, c, d);
-- expect: refused column_beside_max
CREATE TRIGGER wr_t AFTER INSERT ON wr BEGIN INSERT INTO wr(a) SELECT b FROM (SELECT max(a), b FROM wr); END;

-- ## four columns that are not in a list
-- expect: refused row_value_in
SELECT 1 FROM wr WHERE (a, b, c, d) NOT IN (SELECT * FROM wr);

-- ## a subquery in ON behind a FULL JOIN
-- expect: refused right_join_condition
SELECT 1 FROM wr x FULL JOIN wr y ON x.a = y.a LEFT JOIN wr z ON EXISTS (SELECT 1 FROM wr WHERE a = x.b);

-- ## a subquery in the RETURNING of an upsert
-- expect: refused upsert_returning
INSERT INTO wr(a) VALUES (1) ON CONFLICT DO UPDATE SET b = 2 RETURNING (SELECT 7);

-- ## a subquery in a trigger's upsert of several rows
-- expect: refused upsert_subquery
CREATE TRIGGER wr_u AFTER DELETE ON wr BEGIN INSERT INTO wr(a) VALUES (1), (2) ON CONFLICT DO UPDATE SET b = (SELECT 7); END;

-- ## random() in a row value behind CASE
-- expect: refused evaluated_twice
SELECT CASE (random(), 1) WHEN (1, 1) THEN 1 WHEN (2, 1) THEN 2 END;

-- ## the hidden row id as a target beside a unique key
CREATE TABLE wr_hidden(v UNIQUE);
-- expect: refused row_id_target
INSERT INTO wr_hidden(rowid, v) VALUES (1, 0) ON CONFLICT (rowid) DO NOTHING;

-- ## last_insert_rowid() in the second row of an upsert with OR FAIL
CREATE TABLE wr_ids(id INTEGER PRIMARY KEY, v);
-- expect: refused running_row_id
INSERT OR FAIL INTO wr_ids VALUES (1, 0), (2, last_insert_rowid()) ON CONFLICT DO UPDATE SET v = 0;

-- setup
CREATE TABLE wr_slot(pos INT PRIMARY KEY) WITHOUT ROWID;
INSERT INTO wr_slot VALUES (3), (2), (1);
CREATE TRIGGER wr_gap AFTER DELETE ON wr_slot BEGIN UPDATE OR REPLACE wr_slot SET pos = pos - 1 WHERE pos > old.pos; END;

-- ## a trigger's UPDATE that depends on the order of a WITHOUT ROWID table
-- expect: refused key_order
DELETE FROM wr_slot WHERE pos = 1;

-- ## a REPLACE whose ON DELETE action can store the key again
CREATE TABLE wr_chain(id INTEGER PRIMARY KEY, prior UNIQUE DEFAULT 1 REFERENCES wr_chain ON DELETE SET DEFAULT);
-- expect: refused replace_cycle
REPLACE INTO wr_chain VALUES (1, 1);

-- ## a row that would be missing from the index of a replacing key
CREATE TABLE wr_null(id INTEGER PRIMARY KEY ON CONFLICT REPLACE, a UNIQUE ON CONFLICT REPLACE);
INSERT INTO wr_null VALUES (1, NULL);
-- expect: refused replaced_null
INSERT INTO wr_null VALUES (1, NULL);

-- ## an upsert under OR IGNORE
-- expect: refused ignore_upsert
INSERT OR IGNORE INTO wr(a) VALUES (1) ON CONFLICT DO UPDATE SET b = 2;

-- ## types of a recursive table in a trigger
CREATE TABLE wr_n(id INTEGER PRIMARY KEY, parent TEXT);
-- expect: refused recursive_type
CREATE TRIGGER wr_r AFTER INSERT ON wr BEGIN DELETE FROM wr WHERE a IN (WITH RECURSIVE w(i) AS (SELECT id FROM wr_n UNION SELECT n.id FROM wr_n n JOIN w ON n.parent = w.i) SELECT i FROM w); END;

-- ## USING with a column beside max() and one of another type
CREATE TABLE wr_plain(id);
CREATE TABLE wr_text(id TEXT);
-- expect: refused using_type
SELECT 1 FROM (SELECT id, max(1) FROM (SELECT 1) JOIN wr_plain) JOIN wr_text USING (id);

-- ## a WITH table named like one behind a view
CREATE VIEW wr_v AS SELECT max(a) AS a, b FROM wr;
-- expect: refused view_beside_with
WITH wr AS (SELECT 1) SELECT * FROM wr_v;

-- ## a column of excluded beside random() of another type
CREATE TABLE wr_up(k INT PRIMARY KEY, v);
-- expect: refused excluded_type
INSERT INTO wr_up VALUES (1, 1) ON CONFLICT DO UPDATE SET v = hex(random()) BETWEEN excluded.k AND 2;

-- ## RAISE as an operand in WHEN
-- expect: refused raise_in_when
CREATE TRIGGER wr_when BEFORE INSERT ON wr WHEN new.a OR RAISE(IGNORE) BEGIN SELECT 1; END;
