-- The workarounds in engine/src, each with the signs of the engine's fault. A case has a name, a sentence, and:
--
--   in: FILE[#ITEM] ...   The code that works around the fault. Another case may need it too.
--   fact: TEST            A test of this binary that passes while the engine has the fault.
--   gate: NAME ...        The workarounds of the gate that the code serves. They have their own cases.
--   bare                  Tidegate does not run the statements, because a session cannot show the workaround with them.
--   file: SQL             SQLite prepares the file with this. It implies "bare".
--
-- Every other line is a statement, which must have the same outcome on SQLite, through Tidegate and on the bare engine.
-- An outcome is the rows, "done", "error: ...", "panic" or "ends the process". A statement that begins with
-- /* other */ runs on a second connection. A comment behind a statement can say:
--
--   engine: OUTCOME       The bare engine is wrong here, and its outcome begins like this.
--   right: OUTCOME        This takes the place of SQLite's outcome.

-- # Functions

-- ## InverseHyperbolics
-- The engine loses digits near -1.
-- in: adapter/corrected.rs#atanh
SELECT round(atanh(-0.9999999999999999), 3); -- engine: -18.368 -- right: -18.715

-- ## CharacterCodes
-- The engine drops the high bits of a code.
-- in: adapter/corrected.rs#CHAR
SELECT unicode(char(4294967361)); -- engine: 65
SELECT unicode(chr(4294967361)); -- engine: 65 -- right: 65533

-- ## SeparatedBlobs
-- The engine takes a blob for NULL.
-- in: adapter/corrected.rs#CONCAT_WS
SELECT concat_ws('-', 'a', x'62'); -- engine: 'a'

-- ## TextAsCount
-- The engine reads a count in a text otherwise than CAST does.
-- in: adapter/corrected.rs#ZEROBLOB adapter/corrected.rs#RANDOMBLOB adapter/corrected.rs#round
SELECT length(zeroblob('2.0')); -- engine: 0
SELECT length(randomblob(' 2')); -- engine: 1
SELECT round(1.26, '1e2'); -- engine: 1.26

-- ## Printf
-- The engine pads by bytes, stops at a padded percent sign, and reduces large widths.
-- in: adapter/printf.rs adapter/corrected.rs#PRINTF
SELECT printf('%3c', 'é'); -- engine: ' é'
SELECT format('a%5%b'); -- engine: 'a'
SELECT length(printf('%1000001s', 'a')); -- engine: 1000000

-- ## JsonFunctions
-- The engine loses appended values, and misreads rare strings and numbers. The crate engine/json replaces its functions.
-- in: adapter/json.rs#resolve
SELECT json_insert('[1]', '$[#]', 2, '$[#]', 3); -- engine: '[1,
SELECT json('"\v"'); -- engine: '"\u0009"'
SELECT json_extract('[0xffffffffffffffff]', '$[0]'); -- engine: -1

-- ## JsonTables
-- The engine leaves escapes in keys.
-- in: adapter/json_tables.rs
SELECT key FROM json_each('{"\u0061":1}'); -- engine: '\u0061'
SELECT key FROM json_tree('{"\u0061":1}'); -- engine: NULL; '\u0061'

-- ## HeldFunctions
-- Indexes of earlier releases hold the engine's wrong results. If the engine stops giving them, the upgrade from those
-- releases needs another way (ADR 300).
-- in: adapter/held.rs adapter/dependent.rs adapter/resolution.rs#is_corrected migrate/corrections.rs
CREATE TABLE t (a);
CREATE UNIQUE INDEX i ON t (concat_ws('-', a));
INSERT INTO t VALUES (x'61'), (x'62'); -- engine: error: UNIQUE constraint failed: t.concat_ws ('-', a)

-- ## Percentiles
-- The engine skips values that are no numbers, and accepts any fraction.
-- in: adapter/percentiles.rs
SELECT median('a'); -- engine: NULL -- right: error
SELECT percentile(1, 101); -- engine: NULL -- right: error
SELECT percentile_cont('a', 0.5); -- engine: NULL -- right: error
SELECT percentile_disc('a', 0.5); -- engine: NULL -- right: error

-- ## DistantDates
-- The engine panics behind a C interface when the fields of a time leave its calendar.
-- in: adapter/moments.rs#of_fields
SELECT make_date(2024, 1, 2147483647), time_date(2024, 1, 2147483647), make_timestamp(2024, 1, 2147483647, 0, 0, 0); -- engine: ends the process -- right: NULL, NULL, NULL

-- ## AddedNanoseconds
-- The engine panics behind a C interface when a duration takes a time out of its calendar.
-- in: adapter/moments.rs#add_nanoseconds
SELECT time_add(time_date(262142, 12, 31), 1 << 62); -- engine: ends the process -- right: error

-- ## AddedDays
-- The engine panics behind a C interface when days take a time out of its calendar.
-- in: adapter/moments.rs#add_date
SELECT time_add_date(time_unix(0), 0, 0, 2147483647); -- engine: ends the process -- right: error

-- ## CompileOptions
-- The engine lacks two functions.
-- in: adapter/functions.rs#has_option adapter/functions.rs#nth_option
SELECT sqlite_compileoption_used('none'); -- engine: error: no such function: sqlite_compileoption_used
SELECT sqlite_compileoption_get(1000); -- engine: error: no such function: sqlite_compileoption_get

-- ## ExactLike
-- The engine ignores case_sensitive_like.
-- in: adapter/like_patterns.rs
-- bare
PRAGMA case_sensitive_like = ON;
SELECT 'a' LIKE 'A'; -- engine: 1

-- ## FunctionsOfRewrites
-- The gate's rewrites call these functions.
-- in: adapter/functions.rs adapter/json.rs#add_to
-- gate: Latest Comparisons BareTimes HugeIntegers Percentiles ArrowOperands ArrowDocuments
-- fact: a_prefix_gives_no_range

-- ## JoinedBlobs
-- The engine loses bytes when it joins a text and a blob.
-- in: adapter/join.rs
-- gate: JoinedBlobs

-- ## InnerQueries
-- The engine rejects a subquery in DO UPDATE.
-- in: adapter/inner_queries.rs
-- gate: UpsertSubqueries

-- # Stored expressions

-- ## LoadedForms
-- The engine computes CHECKs and generated columns wrongly for rare values. MySQL's rules also use this code (ADR 310).
-- in: adapter/loaded.rs adapter/altered.rs
CREATE TABLE t (a, b AS (a ->> 0));
INSERT INTO t VALUES ('[0xffffffffffffffff]');
SELECT b FROM t; -- engine: -1
ALTER TABLE t ADD COLUMN c AS (a ->> 0);
SELECT c FROM t; -- engine: -1

-- ## MendedForms
-- The engine computes defaults, triggers and their views wrongly for rare values.
-- in: adapter/mended.rs
CREATE TABLE t (a, b DEFAULT (date('00:00+02:00', '+4 months')));
CREATE VIEW v AS SELECT a ->> 0 AS n FROM t;
CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET a = (SELECT n FROM v); END;
INSERT INTO t (a) VALUES ('[0xffffffffffffffff]');
SELECT a FROM t; -- engine: -1
SELECT b FROM t; -- engine: '2000-04-30'

-- ## ExactIndexes
-- The engine computes index entries wrongly for rare values.
-- in: schema/exact_indexes.rs adapter/mended.rs#guarded
CREATE TABLE t (a);
INSERT INTO t VALUES ('[0xffffffffffffffff]');
CREATE INDEX i ON t (a ->> 0);
SELECT a ->> 0 FROM t ORDER BY 1; -- engine: -1

-- ## StoredRewrites
-- Triggers and tables of imports and of earlier releases lack the gate's rewrites.
-- in: migrate/triggers.rs migrate/corrections/tables.rs
-- gate: ArrowOperands TriggerRows

-- ## PartialKeys
-- The engine computes the key of a row that is outside a partial index.
-- in: adapter/partial_keys.rs adapter/instructions.rs#access_paths
CREATE TABLE t (a);
CREATE INDEX i ON t (json_extract(a, '$.k')) WHERE json_valid(a);
INSERT INTO t VALUES ('{}');
UPDATE t SET a = 'no JSON'; -- engine: error: malformed JSON

-- ## RowIdConditions
-- The engine fails the writes of a table whose partial index names the row id.
-- in: migrate/corrections/duplicates.rs#other_rows
-- bare
CREATE TABLE t (a);
CREATE UNIQUE INDEX i ON t (a) WHERE rowid NOT IN (7);
INSERT INTO t VALUES (1); -- engine: error: no such column: rowid

-- ## UnknownNamesInUpserts
-- The engine takes an unknown name in DO UPDATE for a string.
-- in: threads/quoted_strings.rs#unknown_column
CREATE TABLE t (id INTEGER PRIMARY KEY, n);
INSERT INTO t VALUES (1, 500);
INSERT INTO t VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = hits + 1; -- engine: done
SELECT n FROM t; -- engine: 1

-- ## GeneratedKeys
-- The engine cannot rebuild a UNIQUE constraint on a generated column.
-- in: adapter/reindex.rs
CREATE TABLE t (a, b AS (a + 1) UNIQUE);
INSERT INTO t VALUES (1);
REINDEX t; -- engine: panic

-- ## GeneratedUpdates
-- Without a BEFORE UPDATE trigger, the engine checks NOT NULL too early and skips actions beside generated columns.
-- in: adapter/watch.rs#generated
CREATE TABLE t (g AS (a + b) NOT NULL, a, b NOT NULL);
INSERT INTO t VALUES (1, 1);
UPDATE t SET a = 2; -- engine: error: NOT NULL constraint failed: t.g
CREATE TABLE p (g AS (z + 1), k INT PRIMARY KEY, z);
CREATE TABLE c (k INT REFERENCES p (k) ON UPDATE CASCADE);
INSERT INTO p (k, z) VALUES (1, 7);
INSERT INTO c VALUES (1);
UPDATE p SET k = 2;
SELECT k FROM c; -- engine: 1

-- # Writes and triggers

-- ## IgnoredErrors
-- Under OR IGNORE, the engine drops the error of a trigger.
-- in: adapter/trigger_errors.rs#calls_programs
CREATE TABLE a (v);
CREATE TABLE b (id INTEGER PRIMARY KEY);
CREATE TRIGGER g AFTER INSERT ON a BEGIN INSERT INTO b VALUES (new.v); END;
INSERT OR IGNORE INTO a VALUES ('x'); -- engine: done

-- ## IgnoredNestedErrors
-- Under OR IGNORE, a trigger drops the errors of those that it fires.
-- in: adapter/traced.rs#escorts adapter/trace.rs#dropped_error
-- fact: or_ignore_drops_the_error_of_a_trigger

-- ## Counts
-- The engine counts buffered rows as changed.
-- in: threads/counts.rs adapter/trace.rs adapter/traced.rs#tallies
-- fact: rows_set_aside_for_a_window_function_are_counted_as_changed

-- ## ClausesOfUpserts
-- The engine applies OR ROLLBACK and OR FAIL to the errors of DO UPDATE.
-- in: adapter/traced.rs#Rollback threads/counts.rs#applied_clause threads/write.rs#is_settled
CREATE TABLE t (k UNIQUE, v UNIQUE);
INSERT INTO t VALUES (1, 1), (2, 2);
BEGIN;
INSERT OR ROLLBACK INTO t VALUES (1, 9) ON CONFLICT (k) DO UPDATE SET v = 2;
COMMIT; -- engine: error: Transaction error: cannot commit - no transaction is active
INSERT OR FAIL INTO t VALUES (3, 3), (1, 9) ON CONFLICT (k) DO UPDATE SET v = 2;
SELECT count(*) FROM t; -- engine: 3

-- ## ActionTriggers
-- The engine does not pass OR ABORT on to the triggers that an action fires.
-- in: adapter/traced.rs#has_twin
CREATE TABLE p (id INTEGER PRIMARY KEY);
CREATE TABLE c (p INT REFERENCES p ON UPDATE CASCADE);
CREATE TABLE u (a UNIQUE);
CREATE TRIGGER g AFTER UPDATE ON c BEGIN INSERT OR IGNORE INTO u VALUES (1), (1); END;
INSERT INTO p VALUES (1);
INSERT INTO c VALUES (1);
UPDATE p SET id = 2; -- engine: done

-- ## UncheckedRows
-- The engine converts a row of a STRICT table only after its BEFORE triggers.
-- in: adapter/mended.rs#type_checks
CREATE TABLE t (a INT) STRICT;
CREATE TABLE seen (a);
CREATE TRIGGER g BEFORE INSERT ON t BEGIN INSERT INTO seen VALUES (new.a); END;
INSERT INTO t VALUES ('1');
SELECT a FROM seen; -- engine: '1'

-- ## JoinedUpserts
-- A trigger's upsert that the gate has divided must act as one statement.
-- in: adapter/trace.rs#kept
-- gate: TriggerUpserts

-- ## KeyedWrites
-- The engine changes a WITHOUT ROWID table in the order of insertion.
-- in: adapter/keyed_writes.rs threads/key_order.rs
-- gate: RowByRow

-- ## MissingJournal
-- The engine keeps no statement journal for a write of one row, although RETURNING can fail.
-- in: adapter/undo.rs#prepare adapter/undo.rs#is_incomplete
CREATE TABLE t (a);
BEGIN;
INSERT INTO t VALUES ('ab') RETURNING 'x' LIKE 'x' ESCAPE a;
SELECT count(*) FROM t; -- engine: 1

-- ## InterruptedWrites
-- The engine cannot undo an interrupted write of one row.
-- in: adapter/undo.rs#lacks_undo adapter.rs#take_half_written
-- fact: an_interrupted_write_of_one_row_keeps_its_transaction_from_committing

-- ## EndedTransactions
-- The engine ends the transaction at errors other than those of constraints.
-- in: adapter/translate.rs#OWN_CODE log/view.rs threads/group.rs
-- fact: some_errors_roll_the_whole_transaction_back_even_from_a_select

-- ## KeptStatementsInSnapshots
-- The engine compiles an outdated statement for the newest schema, and not for that of its snapshot.
-- in: adapter/trigger_errors.rs#snapshot_under
CREATE TABLE t (a);
SELECT a FROM t;
/* other */ CREATE TABLE u (a);
BEGIN;
SELECT count(*) FROM t;
/* other */ CREATE TABLE v (a);
SELECT a FROM t; -- engine: error: Database schema changed

-- ## EarlySnapshots
-- The engine takes a snapshot at SAVEPOINT.
-- in: threads/transaction.rs
CREATE TABLE t (a);
SAVEPOINT s;
/* other */ INSERT INTO t VALUES (1);
SELECT count(*) FROM t; -- engine: 0

-- # Foreign keys

-- ## CountedViolations
-- The engine's count of violations errs in both directions.
-- in: threads/keys.rs threads/keys/orphans.rs adapter/uncounted.rs
-- fact: a_violation_that_the_statement_removes_is_still_counted
-- fact: the_children_of_a_replaced_parent_cancel_other_violations
-- fact: or_fail_keeps_orphans_before_its_error

-- ## DeferredViolations
-- The engine miscounts the children of a deferred key.
-- in: threads/keys/deferred.rs
-- fact: a_deferred_key_counts_one_violation_for_all_children_in_an_index

-- ## HaltedInserts
-- The engine rejects an orphan before a trigger can insert its parent.
-- in: adapter/keys.rs#with_deferred_keys
CREATE TABLE p (id INTEGER PRIMARY KEY);
CREATE TABLE c (p INT REFERENCES p);
CREATE TRIGGER g AFTER INSERT ON c BEGIN INSERT INTO p VALUES (new.p); END;
INSERT INTO c VALUES (1); -- engine: error: FOREIGN KEY constraint failed

-- ## SkippedActions
-- Under OR IGNORE, the engine drops the error of an action that a trigger starts.
-- in: threads/keys.rs#may_skip_actions
CREATE TABLE p (id INTEGER PRIMARY KEY);
CREATE TABLE c (p INT CHECK (p < 2) REFERENCES p ON UPDATE CASCADE);
CREATE TABLE t (a);
CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE p SET id = 2; END;
INSERT INTO p VALUES (1);
INSERT INTO c VALUES (1);
INSERT OR IGNORE INTO t VALUES (1); -- engine: done

-- ## DeferredByPragma
-- The engine ignores defer_foreign_keys.
-- in: threads/rebuilds.rs adapter/keys.rs#with_actions_only
CREATE TABLE t (id INTEGER PRIMARY KEY, p INT REFERENCES t);
BEGIN;
PRAGMA defer_foreign_keys = ON;
INSERT INTO t VALUES (1, 2); -- engine: error: FOREIGN KEY constraint failed

-- ## ReorderedKeys
-- The engine finds a parent key only in the order of its index.
-- in: adapter/keys.rs#reordered
CREATE TABLE p (a, b, UNIQUE (a, b));
INSERT INTO p VALUES (1, 2);
CREATE TABLE c (b, a, FOREIGN KEY (b, a) REFERENCES p (b, a));
INSERT INTO c VALUES (2, 1); -- engine: error: foreign key mismatch - "c" referencing "p"

-- ## TextChildren
-- The engine misses a child that holds its key as text.
-- in: adapter/text_children.rs threads/keys.rs#may_miss_children
CREATE TABLE p (id INTEGER PRIMARY KEY);
CREATE TABLE c (p REFERENCES p ON DELETE CASCADE);
INSERT INTO p VALUES (1);
INSERT INTO c VALUES ('1');
DELETE FROM p;
SELECT count(*) FROM c; -- engine: 1

-- ## RepeatedPrograms
-- The engine compiles an action or a trigger once for each way that leads to it.
-- in: adapter/compiling.rs adapter/compile_cost.rs adapter/stepped_cascades.rs adapter/doomed_rows.rs
-- fact: an_action_and_a_trigger_are_compiled_once_for_each_way_to_them

-- ## AddedKeys
-- The engine does not check the default of a new column against its parent.
-- in: threads/keys/added.rs
CREATE TABLE t (id INTEGER PRIMARY KEY);
INSERT INTO t VALUES (1);
ALTER TABLE t ADD COLUMN p INT DEFAULT 7 REFERENCES t; -- engine: done

-- ## DroppedKeys
-- The engine does not drop a key with its column.
-- in: threads/drop_column.rs
-- fact: a_column_with_a_key_is_not_dropped_or_leaves_its_key_behind

-- # Schema statements

-- ## AddedColumns
-- The engine reads every row for a new NOT NULL column.
-- in: adapter/added_columns.rs
-- fact: a_new_not_null_column_is_checked_in_a_loop_over_all_rows

-- ## AddedDefaults
-- The engine does not convert the default that stands for a missing value.
-- in: migrate/short_rows.rs
CREATE TABLE t (a);
INSERT INTO t VALUES (1);
ALTER TABLE t ADD COLUMN b DECIMAL DEFAULT 0.0;
SELECT b FROM t; -- engine: 0.0

-- ## AutomaticIndexes
-- The engine renames the indexes of another table whose name begins alike.
-- in: schema/automatic_indexes.rs adapter.rs#rename_schema_row
CREATE TABLE a (k);
CREATE TABLE a_x (k UNIQUE);
ALTER TABLE a RENAME TO b;
SELECT name FROM sqlite_schema WHERE type = 'index'; -- engine: 'sqlite_autoindex_b_x_1'

-- ## TriggerNames
-- The engine renames a trigger that has the name of its table.
-- in: schema/trigger_names.rs adapter.rs#rename_schema_row
CREATE TABLE a (k);
CREATE TRIGGER a AFTER INSERT ON a BEGIN SELECT 1; END;
ALTER TABLE a RENAME TO b;
SELECT name FROM sqlite_schema WHERE type = 'trigger'; -- engine: 'b'

-- ## QualifiedIndexes
-- The engine does not follow a rename into the condition of an index.
-- in: schema/qualified_indexes.rs
CREATE TABLE a (k);
CREATE INDEX i ON a (k) WHERE a.k > 0;
ALTER TABLE a RENAME TO b;
INSERT INTO b VALUES (1);
UPDATE b SET k = 2; -- engine: error: no such table: a

-- ## RenamesBesideWith
-- The engine takes a WITH table in a trigger for a missing table.
-- in: threads/dependents.rs
CREATE TABLE t (a);
CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT (WITH w AS (SELECT 1 AS n) SELECT n FROM w); END;
ALTER TABLE t RENAME COLUMN a TO b; -- engine: error: error in trigger g: no such table: w

-- ## RenamesInViews
-- The engine does not follow a rename into a view that also reads the table under an alias, or names its schema.
-- in: threads/dependents.rs
CREATE TABLE t (a);
CREATE VIEW v AS SELECT t.a FROM t, t AS o;
ALTER TABLE t RENAME COLUMN a TO b;
SELECT * FROM v; -- engine: error: no such column: t.a
CREATE TABLE s (a);
CREATE VIEW w AS SELECT main.s.a FROM s;
DROP VIEW v;
ALTER TABLE s RENAME TO u;
SELECT * FROM w; -- engine: error: no such column: main.s.a

-- ## CheckedColumns
-- The engine drops a column that the CHECK of another column reads.
-- in: threads/dependents.rs
CREATE TABLE t (a, b CHECK (b > a));
ALTER TABLE t DROP COLUMN a; -- engine: done

-- ## FunctionColumnsInTriggers
-- The engine does not know the columns of a table function when it checks triggers.
-- in: search/schema.rs#DropColumn
-- bare
CREATE TABLE t (a, b);
CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT value FROM json_each(new.a); END;
ALTER TABLE t DROP COLUMN b; -- engine: error: error in trigger g: no such column: value

-- ## LegacyRenames
-- The engine ignores legacy_alter_table.
-- in: threads/legacy_rename.rs
-- bare
CREATE TABLE t (a);
CREATE VIEW v AS SELECT a FROM t;
PRAGMA legacy_alter_table = ON;
ALTER TABLE t RENAME TO u;
SELECT * FROM v; -- engine: done

-- ## DeclaredNames
-- The engine stores names in lower case.
-- in: schema/declared.rs schema/listings.rs snapshot/restored/plain.rs
CREATE TABLE Big (a);
SELECT name FROM sqlite_schema; -- engine: 'big'

-- ## DeclaredTexts
-- The engine stores its own print of a statement.
-- in: schema/texts.rs checks/catalogue.rs
CREATE TABLE t(a  int);
SELECT sql FROM sqlite_schema; -- engine: 'CREATE TABLE t (a int)'

-- ## DeclaredColumns
-- The engine reports its own print of types and defaults.
-- in: schema/table_info.rs
CREATE TABLE t (a DECIMAL(5,  2) DEFAULT (1+2));
SELECT type, dflt_value FROM pragma_table_info('t'); -- engine: 'DECIMAL', '(1 + 2)'

-- ## ResultTypes
-- The engine reports a type without its size, and an affinity behind a view.
-- in: adapter/result_types.rs
-- fact: a_result_column_loses_its_declared_type

-- ## DroppedStatistics
-- The engine plans by statistics whose table was dropped.
-- in: adapter/listing.rs#forget_statistics
-- fact: statistics_outlast_their_table

-- ## InsteadOfTriggers
-- The engine lacks INSTEAD OF triggers. Stored databases depend on the substitute (ADR 229).
-- in: threads/view_tables.rs snapshot/adopt/convert.rs
CREATE VIEW v AS SELECT 1 AS a;
CREATE TRIGGER g INSTEAD OF INSERT ON v BEGIN SELECT 1; END; -- engine: error: INSTEAD OF triggers are not supported yet

-- ## OtherTables
-- The engine lacks three kinds of tables. Stored databases depend on the substitutes (ADR 220, 227, 228).
-- in: search.rs snapshot/adopt/convert.rs sqlite_file/mod.rs
CREATE VIRTUAL TABLE f USING fts5 (a); -- engine: error: no such module: fts5
CREATE TABLE s (a, b AS (a) STORED); -- engine: error: Stored generated columns are not supported
CREATE TABLE w (a PRIMARY KEY) WITHOUT ROWID; -- engine: error: WITHOUT ROWID tables are an experimental feature

-- # Capture

-- ## Evictions
-- The engine does not log a row that an UPDATE evicts.
-- in: threads/evictions.rs adapter/watch.rs#collisions adapter/colliding.rs
-- fact: an_update_that_evicts_another_row_does_not_log_the_eviction
-- fact: an_evicting_update_in_a_trigger_does_not_log_the_eviction

-- ## ReplaceCycles
-- The engine goes on with an UPDATE whose row the actions of an evicted row have deleted.
-- in: adapter/cycle_guard.rs adapter/cycle_triggers.rs
-- bare
CREATE TABLE t (id INTEGER PRIMARY KEY, a UNIQUE, p INT REFERENCES t ON DELETE CASCADE);
INSERT INTO t VALUES (1, 1, NULL), (2, 2, 1), (3, 3, NULL);
UPDATE OR REPLACE t SET a = 1 WHERE id = 2;
SELECT id FROM t WHERE a > 0; -- engine: 2

-- ## CopiedTables
-- The engine does not log the rows of CREATE TABLE AS.
-- in: log/logged.rs#create_empty
-- fact: create_table_as_logs_its_schema_row_but_no_data

-- ## UnloggedChanges
-- The engine does not log renames, views, triggers, sequences and header values.
-- in: log/logged.rs batch/finals.rs
-- fact: renaming_a_table_or_column_logs_nothing
-- fact: views_and_triggers_log_nothing
-- fact: an_ignored_insert_moves_the_sequence_without_a_log_row
-- fact: header_values_are_not_logged

-- ## AlteredColumns
-- The engine does not log the rows that ALTER COLUMN changes.
-- in: threads/alter_column.rs
-- bare
CREATE TABLE t (a TEXT);
INSERT INTO t VALUES ('1');
PRAGMA capture_data_changes_conn('id');
ALTER TABLE t ALTER COLUMN a TO b INTEGER; -- right: done
SELECT b FROM t; -- right: 1
SELECT count(*) FROM turso_cdc WHERE table_name = 't'; -- engine: 0 -- right: 1

-- ## LogCounter
-- The engine's log has a counter that only inserts by hand move.
-- in: adapter/log_rows.rs
-- fact: the_log_has_a_sequence_of_its_own_once_a_row_is_inserted_by_hand

-- ## NewestLogRow
-- The engine numbers an emptied log from the start.
-- in: log/trim.rs
-- fact: ids_restart_when_the_whole_log_is_deleted

-- # Memory, time and files

-- ## SpilledPages
-- The engine's COMMIT reads back and writes again all pages that have left the cache.
-- in: adapter/spilled.rs adapter/cache_loan.rs batch/cache_budget.rs bulk.rs
-- fact: a_commit_logs_again_what_did_not_fit_into_the_cache

-- ## JournalInMemory
-- The engine holds a copy of each page that a statement changes.
-- in: adapter/spilled.rs#without_journal adapter/statements.rs#drop_journal adapter/journal.rs
-- fact: the_statement_journal_is_held_in_memory

-- ## LogIndexInMemory
-- The engine holds an entry in memory for each page in the write-ahead log.
-- in: bulk.rs
-- fact: the_index_of_the_log_is_held_in_memory

-- ## UnlimitedMemory
-- The engine has no limit on the memory of a statement.
-- in: adapter/sized.rs adapter/supervised.rs supervision.rs
-- bare
PRAGMA hard_heap_limit; -- engine: done

-- ## OldIntervals
-- A statement that has run before calls a new progress handler too late.
-- in: adapter/supervised.rs#supervise_parameters adapter/keys.rs#ignoring_counted_violations adapter/keyed_writes.rs#ignores_violations
-- fact: a_statement_that_has_run_keeps_its_old_progress_interval

-- ## TimeInTriggers
-- The engine's time limit does not stop a trigger.
-- in: supervision.rs
-- fact: the_time_limit_does_not_reach_into_a_trigger

-- ## PreparedPragmas
-- The engine applies a PRAGMA while it compiles it.
-- in: threads/describing.rs adapter/spilled.rs#resize_cache
-- fact: a_pragma_acts_when_it_is_prepared

-- ## Checkpoints
-- The engine's checkpoints delay commits, and do not bound the log.
-- in: threads/checkpoint.rs
-- fact: automatic_checkpoints_run_inside_commits_at_a_thousand_frames
-- fact: passive_checkpoints_alone_do_not_bound_the_log

-- ## FailedSyncs
-- The engine goes on after a failed fsync, which its checkpoint PRAGMA reports as "busy".
-- in: adapter.rs#checkpoint_truncate threads/commit.rs
-- fact: the_engine_goes_on_serving_after_a_failed_fsync
-- fact: a_checkpoint_whose_fsync_failed_says_busy_and_the_next_one_cuts_the_log

-- ## LostLocks
-- The engine loses its lock when the process closes another descriptor of the file.
-- in: store.rs#LOCK adapter/data_file.rs#OwnHandle
-- fact: closing_any_descriptor_of_the_file_in_this_process_drops_the_engines_lock

-- ## ChecksOfOneTable
-- The engine's integrity check ignores the name of a table.
-- in: checks/integrity.rs search/pragmas.rs
-- bare
PRAGMA integrity_check(missing); -- engine: 'ok'

-- ## DeletedBytes
-- The engine cannot overwrite what it deletes.
-- in: sqlite_file/scrub.rs
-- bare
PRAGMA secure_delete = ON; -- engine: done

-- ## CounterTables
-- The engine keeps a table of its own beside each AUTOINCREMENT table.
-- in: sqlite_file/rewrite.rs schema/rows.rs
CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT);
SELECT count(*) FROM sqlite_schema; -- engine: 3

-- # Files that SQLite wrote

-- ## ImportedNames
-- The engine misses the schema row of a name with a capital letter.
-- in: schema/spelling.rs schema/spelling/plan.rs
-- file: CREATE TABLE Big (a);
ALTER TABLE Big RENAME TO b;
SELECT name FROM sqlite_schema; -- engine: 'Big'

-- ## ImportedStrings
-- In an index, the engine takes a string in double quotes for a column.
-- in: snapshot/adopt/strings.rs
-- file: CREATE TABLE t (a); CREATE INDEX i ON t (a) WHERE a <> "x";
INSERT INTO t VALUES (1); -- engine: error: no such column: x

-- ## ImportedText
-- The engine cannot read text that is not UTF-8.
-- in: snapshot/adopt/bad_text.rs snapshot/adopt/contents.rs
-- fact: text_that_is_not_utf8_cannot_be_read_in_any_way

-- ## AutoVacuum
-- The engine only reads a file in this mode.
-- in: snapshot/adopt/original.rs#auto_vacuum
-- file: PRAGMA auto_vacuum = FULL; VACUUM; CREATE TABLE t (a);
INSERT INTO t VALUES (1); -- engine: error: attempt to write a readonly database

-- ## StaleHeaders
-- The engine believes a field of the header that the format calls invalid.
-- in: sqlite_file/facts.rs
-- fact: a_page_count_that_the_header_marks_as_invalid_is_believed

-- ## VectorIndexes
-- The engine lacks libSQL's vector indexes.
-- in: snapshot/adopt/vectors.rs
CREATE TABLE t (v F32_BLOB(2));
CREATE INDEX i ON t (libsql_vector_idx(v)); -- engine: error: Error: invalid expression in CREATE INDEX: libsql_vector_idx (v) -- right: done
