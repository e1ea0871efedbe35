//! Writes `docs/sql.md` from the suite's own files and the gate's tables.

use std::fmt::Write;

use tidegate_engine::statement_gate;

use crate::script::{Expect, Section};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/sql.md");

const HEAD: &str = "\
# Supported SQL

<!-- Written by the conformance suite: UPDATE_DOCS=1 bash e2e/test -E 'binary(conformance)' -->

Tidegate runs SQLite's SQL as implemented by the Turso engine. Replicas receive the resulting rows
rather than the statements, so `random()` and `datetime('now')` are safe, and triggers and foreign key
actions run once, on the primary.

A statement that cannot be replicated correctly is [rejected](#rejected-statements) before it runs, with
`TIDEGATE_REFUSED` and the reason. To test a script, run `tidegate check schema.sql`. Where the engine
would return another result than SQLite, as for bare columns beside `max()`, Tidegate rewrites the
statement (EXPLAIN shows how) or rejects it.

## Differences from SQLite

### Left open by SQLite

- A subquery, view or WITH table that is a UNION, EXCEPT or INTERSECT can have another affinity for a column in each
  SELECT. SQLite [leaves open](https://www.sqlite.org/datatype3.html#column_affinity_for_compound_views) which one applies,
  and its answer depends on the plan. Comparisons with such a column may differ, and an integer among reals stays 1
  rather than 1.0. CAST the column to one type in each SELECT. The same holds for a CAST or a COLLATE in only some rows of
  `(a, b) IN (…)`.
- A real becomes text with 15 significant digits, as in SQLite 3.51. SQLite 3.55 uses up to 17.
- A number in JSON becomes the nearest real. For rare numbers, such as `2.06996666666667e204`, SQLite is off by one bit.
  Literals and CAST follow SQLite, so such a number differs from its literal; compare it with a parameter. Likewise, a real
  in JSON has the nearest 15 digits, where SQLite can be off in the last one.
- A word in double quotes that names no column is an [error](clients.md#strict-quotes), as in libSQL, and not a string.
- A parameter without a value is an error, as in Hrana's specification, and not NULL.
- The name of a result column without AS is SQLite's but in rare cases: a string in double quotes, TRUE in a subquery, a
  comment at the end of RETURNING, and `rowid` beside a window function. If a query writes a column in another letter case
  than its table does, the result can have either spelling. A compound with a subquery in its LIMIT numbers columns of
  the same name.
- A sum that has a real is an approximation. It can differ after the 15th digit of its largest term, which shows if large terms cancel.
- An array index beyond 32 bits finds nothing in JSON. SQLite 3.51 takes its low bits.
- A statement that fails and is undone adds nothing to `total_changes()`, and may leave `last_insert_rowid()` unchanged.
  SQLite's manual counts only completed statements and successful inserts; its results depend on how far the statement came.
- In `INSERT ... SELECT`, `last_insert_rowid()` has one value for all rows in conditions, in subqueries and beside ORDER BY.
  In SQLite that depends on the plan.
- Whether the SELECT of an INSERT sees what the statement's own foreign key actions change depends on the plan.
- Damaged JSONB can give another result than in SQLite, or fail with `malformed JSON`.
- Text is always UTF-8. Other bytes become U+FFFD when a blob is used as text.
- Functions can differ for text with NUL, for dates outside the years 0 to 9999, for `floor` that does not follow a shift,
  after the 15th digit of an integer beyond 64 bits that is cast to NUMERIC, and in the bytes of equal JSONB from an aggregate.
- Where SQLite contradicts its manual, the manual counts: modifiers treat a time without a date as one on 2000-01-01, and at
  24:00 the day of the year is that of the printed date, and `timediff` counts no day twice. A table's row in
  `sqlite_sequence` also counts the rows that FAIL keeps, and is not created by a trigger that does not fire.
- SQLite promises that a value counts as JSON only if it comes directly from a JSON function or `->`. Here it no longer does
  after CAST AS TEXT. The `value` of `json_each` still does behind a subquery, view or WITH table that only filters and
  joins. Behind one that sorts, groups, limits or is a compound, SQLite's answer depends on the plan; pass it to `json()`.
- The columns of `excluded` compare with the affinity and collation of their table, as in SQLite 3.55. In SQLite 3.53 they have none.

### Refused

Besides the [rejected statements](#rejected-statements), these cases end in an error:

- The LIMIT of a recursive WITH table cannot have a subquery.
- `printf` fails for a number with more than 1,000 decimals or 1,000,000 characters.
- `sum` fails if its integers overflow before a real that is stored as text. Use `total`.
- `unistr` fails for a surrogate or a number beyond U+10FFFF, which UTF-8 cannot hold.
- A call of an unknown function, or of one of SQLite's with a wrong number of arguments, fails when its view, trigger or
  table is created.
- A write of one of these rare values fails with `the schema cannot compute` if an index has the expression, unless the table
  had such a row when the index was created ([why](adr/0320-rare-values-in-stored-expressions.md)). So does ADD COLUMN with a
  CHECK that meets one.
  - An arrow that meets JSON5's escape for a vertical tab or a line break, a hexadecimal number beyond 63 bits, an
    unpaired surrogate, or a label with NUL. Use `json_extract`.
  - An arrow with a computed operand that contains or follows another such arrow, if the operand is `'[1]'`, `1.0` or an index
    beyond 31 bits. Use `json_extract`.
  - `CAST` to NUMERIC of an integer of more than 308 digits. Cast it to REAL.
  - `timediff` from 24:00 after the 28th of a month. Pass that time to `julianday()`.
  - Months added to a time that has a zone and no date, such as `00:00+02:00`. Store the date too.
- An index or a row is refused if [other nodes could not reproduce it](#stored-expressions).
- An UPDATE that searches a partial index by an expression also computes it for rows that leave the index, which can fail with
  `malformed JSON`. Find the rows by another key, or add `NOT INDEXED`.
- An upsert or INSERT OR IGNORE into a STRICT table fails for a value of the wrong type, also in a row whose id exists.
  SQLite may skip that test. The error undoes the whole statement, also under OR FAIL.
- DROP COLUMN can fail with `error in trigger` if a trigger has a WITH table that is named like a real table. Give the WITH
  table another name.
- Deleting an orphan fails with `datatype mismatch` if its deferred foreign key refers to a row id and holds no integer. Update
  that column first.
- DO UPDATE checks NOT NULL and CHECK before its BEFORE UPDATE triggers, so it fails also for a row that they would skip.
- A file with a column of a type such as `INT[]`, or with a key of type `\"INTEGER\"` in quotes, cannot be imported; load its dump
  instead. `restore --file` may write the former as `INT ARRAY`.
- Under OR IGNORE, a failed constraint or a datatype mismatch in a trigger that another trigger fires has the code
  `SQLITE_CONSTRAINT`, and its message names only the trigger. So it is with a row that `conflict_clause` refuses there. If a
  trigger starts a foreign key action that fails, the error is that of the foreign key.

### Protecting rows

- While `PRAGMA defer_foreign_keys` is on, dropping a table does not delete rows of other tables, so that a parent can be
  rebuilt ([why](adr/0301-two-differences-stay-as-released.md)).
  COMMIT fails if they are left as orphans. To apply ON DELETE actions, delete the parent's rows first.
- A few errors roll back the whole transaction, where SQLite undoes only the statement. Examples are an integer overflow in
  `abs` or `sum`, and the error of a function after a change that the engine cannot undo alone. The message says so, and
  every later statement fails until ROLLBACK, so that the rest of the transaction cannot commit by itself.

### Required by stored schemas

The rows and indexes of existing databases depend on these, and on the way that
[generated columns and WITHOUT ROWID tables](#kinds-of-tables-and-triggers) are stored.

- A key of type `INTEGER(11)` is the row id, so it takes only integers and numbers its rows. A file with one cannot be imported.
- `||` of two blobs gives a blob, which keeps their bytes ([why](adr/0301-two-differences-stay-as-released.md)).
  Cast it to TEXT for SQLite's result.
- In a view that an earlier version created, the name of a column without an alias can have added spaces, such as
  `count (*)`, until the view is created again.

### Extensions

SQLite fails for these statements, and Tidegate runs them.

- `median` and the percentiles also accept numbers that are stored as text. Any other text is an error.
- `BEGIN CONCURRENT` means `BEGIN IMMEDIATE`. `BEGIN READONLY` rejects writes.
- ADD COLUMN with REFERENCES can have a default other than NULL, if that parent exists.
- DROP TABLE treats RESTRICT as NO ACTION, so it can drop a table whose rows refer to each other.
- `PRAGMA foreign_key_check` also lists the orphans of a key whose parent columns are not unique. SQLite reports a mismatch.

### Kinds of tables and triggers

- **Generated columns.** A STORED column is computed when it is read, like a VIRTUAL one
  ([why](adr/0227-generated-columns-are-virtual.md)). The catalog and dumps say
  STORED, and `restore --file` writes VIRTUAL. ADD COLUMN fails if the new column cannot be computed for a row. Declare
  generated columns last: otherwise `DELETE ... RETURNING` is restricted. In a BEFORE trigger, NEW has the computed
  value, where SQLite may show NULL or a value computed from the row id -1. A string in double quotes stays a string when
  a column of that name is added.
- **WITHOUT ROWID** tables are [stored with row ids](adr/0228-without-rowid-tables-have-row-ids.md), which `_rowid_`
  shows, and `restore --file` writes them so. In a subquery, qualify that name if an outer table has a row id. A scan of that table alone is in key order, and so is an UPDATE or
  DELETE, unless it can follow an index that it searches.
  Joins, correlated subqueries, equal values of another index, foreign key actions, and an UPDATE or DELETE in a
  trigger may take the order of insertion; as in SQLite, only ORDER BY guarantees one. A trigger's UPDATE of a unique
  column is in key order, except with a conflict clause, FROM or a subquery in SET, or on a table with generated columns,
  ON UPDATE actions, a BEFORE INSERT trigger or an UPDATE trigger that writes to it. It is then rejected if the order decides
  a conflict between two of its rows. SQLite leaves the order of an UPDATE open, and it is that of insertion in two more
  cases: in a trigger, if the condition or the new key has RAISE, `random()` or the like; and if one comparison, JSON call
  or subquery in SET combines correlated and uncorrelated subqueries.
- **ON CONFLICT REPLACE** and REPLACE in or beside triggers work as in SQLite. Upserts are restricted if
  the table has such a key and another index. REPLACE is rejected if the ON DELETE actions of a replaced row lead back to an
  insert into its table, or to an update of a unique column there. If they lead back in another way, as in a tree, it is
  rejected only for [rows that would damage an index](adr/0438-replace-cycles-are-guarded.md), such as a child that replaces its parent.
- **ON CONFLICT IGNORE.** If an upsert is in a trigger, or can violate a further key that it does not target, it is
  rejected when a row violates the key with this clause. End it with `ON CONFLICT DO NOTHING`.
- **NOT NULL ON CONFLICT.** An UPDATE is rejected when it sets such a column to NULL and the table has a BEFORE UPDATE
  trigger. So it is if the table has generated columns or a key that replaces, unless the clause is REPLACE and the
  UPDATE is not in a trigger. `UPDATE OR REPLACE` and `UPDATE OR IGNORE` always work.
- **INSTEAD OF triggers.** RENAME COLUMN fails if such a trigger mentions the old name, and the trigger or any view
  names the table. In a database with FTS5 tables, any rename of a name that it mentions fails. Drop the trigger first.
- **TEMP tables** and their indexes last as long as their Hrana stream, which [expires when idle](http.md), and at most
  a day. A stream has up to 256. They are [replicated](adr/0229-views-and-temp-tables-use-ordinary-tables.md), so they
  need a writable primary and the role `schema`. AUTOINCREMENT counters of TEMP tables cannot be read.

### Stored expressions

Each node computes indexes and generated columns for itself, so they may depend only on the stored row
([why](adr/0436-a-primary-commits-only-what-its-copies-can-reproduce.md)). These statements fail:

| Statement | Error | Instead |
|---|---|---|
| A write, CREATE INDEX or ADD COLUMN that gives a date function there the time `now`, `subsec` or `subsecond`, or the modifier `localtime` or `utc` | `non-deterministic use` | Store the time itself, such as `datetime('now')` |
| A partial index whose condition has `CURRENT_TIMESTAMP`, `CURRENT_DATE` or `CURRENT_TIME` | `non-deterministic functions prohibited` | Compare with a fixed time |
| A partial index whose condition has `rowid`, `oid` or `_rowid_`, which SQLite allows | `replicas could not apply` | Name the INTEGER PRIMARY KEY |
| ADD COLUMN of a generated column to a STRICT table, if a row gives it a value of another type | `cannot store` | Use CAST, or the type ANY |
| A write of a JSON function's result to a column that an index passes as a value to `json_array`, `json_quote` or the like. The same holds for a generated column on which an index, NOT NULL or STRICT depends | `the schema cannot compute` | Append `\\|\\| ''` to the result, or use `json(column)` in the expression |

A DEFAULT or a CHECK may read the clock, because only the primary evaluates it.

A database of 0.4.0 or earlier may already have such an index or row. It opens, and the writes above fail, as does any update
that keeps such a time in its row. To repair it:

1. Drop the index, before you change or delete the row. `tidegate scrub` names an index that does not match its table. If a
   replica has stalled, the DROP INDEX takes effect even if it reports `TIDEGATE_INDETERMINATE`.
2. Run `tidegate scrub` on each node that reports damage, and [repair any stalled replica](repair.md#a-stalled-replica).
3. Correct the rows, and create the index again in a form that is allowed.
4. Run `tidegate backup base`, so that a restore need not apply the former writes.

The index of a UNIQUE constraint cannot be dropped, so copy the corrected rows into a new table. Drop a generated column in which
`PRAGMA integrity_check` finds a value of another type.

### ALTER COLUMN

As in libSQL, `ALTER TABLE t ALTER COLUMN c TO c TEXT NOT NULL DEFAULT 'x'` replaces the whole definition of a column. It can
change the type, the default, the collation, NOT NULL, CHECK and REFERENCES. Indexes, triggers and the rows of other tables stay.

- The statement rebuilds the table. This needs a transaction of about three times the table's size, and replicates every row.
  It does not work on a TEMP table, or on one that a MySQL client has defined.
- libSQL leaves existing rows as they are. Here their values take the new type, so that `'007'` becomes 7 in an INTEGER column.
  If a row would violate NOT NULL, CHECK or a unique key, or lose its parent, the statement fails and changes nothing.
- As in libSQL, existing rows are not checked against a new REFERENCES clause. `PRAGMA foreign_key_check` lists the orphans.

### Subqueries in DO UPDATE

SET and WHERE of an upsert can have subqueries, which may read the conflicting row and `excluded`. They run once for each
conflict. These forms are rejected:

- In an upsert of several rows, an uncorrelated subquery on a table that the statement changes, if it stands behind IN
  or is compared with a value of another type.
- A subquery on a WITH table of the statement that calls `random()` or the like.
- In a trigger, at CREATE TRIGGER: an upsert of several rows or with several ON CONFLICT clauses, one that sets a unique
  column, and one into a table that has a BEFORE INSERT trigger or whose UPDATE triggers delete from it. Its target must be
  a key of plain columns. The row must give a repeatable value to these and to each column that is read from `excluded`.

### Vector search

- `CREATE INDEX i ON t (libsql_vector_idx(column))` and `vector_top_k('i', vector, k)` work as in libSQL, but the search
  is exact: it scans the table ([why](adr/0216-vector-search-is-exact.md)). Its time grows with rows times dimensions,
  which [limits the size of a table](search.md#vector-search).
- `metric=cosine` and `metric=l2` are honored. Options that tune libSQL's graph have no effect. There are no 16-bit
  vectors.
- Writing a vector of another type or length is an error, which may roll back the whole transaction.
- The vector and `k` cannot be columns of another table in the same FROM clause. If a statement names the `rowid` of
  `vector_top_k`, `*` includes that column.
- The index is named by a string literal. `vector_top_k` cannot stand in a view, a trigger or CREATE TABLE AS.
- An import drops libSQL's shadow tables. A dump has the index; a file from `restore --file` does not.

### Settings and maintenance

- PRAGMAs that only tune storage, such as `synchronous` and `journal_mode`, accept any value and have no effect.
  Reading one returns the node's value. Durability is set by `sql.synchronous` and `ack`.
- VACUUM, ANALYZE and `PRAGMA wal_checkpoint` succeed and do nothing
  ([why](adr/0180-vacuum-and-analyze-do-nothing.md)). [`tidegate compact`](compaction.md) shrinks the file.
- `PRAGMA data_version` is the node's position in the log. It also changes with the session's own commits.
  TinyBase polls it to load automatically. Such a load overwrites the edits made while it runs, and a network makes that
  likely: do not combine `startAutoLoad` with frequent edits of the same store.
- An imported file keeps the statistics of its last ANALYZE. They are never updated, and can slow the joins that the engine plans alone.
  `SELECT * FROM sqlite_stat1` shows them, and `DROP TABLE sqlite_stat1` removes them from all nodes.
- PRAGMAs that change results, such as `ignore_check_constraints`, accept only their default. A Hrana stream can switch
  `recursive_triggers` on; statements whose result that could change are then rejected.
- A Hrana stream can switch `case_sensitive_like` on. It applies to statements and the views that they read, and LIKE
  then uses no index. A statement that reaches LIKE in a trigger or in a table's definition is rejected.
- A Hrana stream can switch `legacy_alter_table` on. If foreign keys are off, renaming a table that a key refers to then
  copies the table, and replicates every row.

### Foreign keys

- Foreign keys are enforced unless the session or the configuration disables them. As in SQLite, NO ACTION
  is checked at the end of the statement, and a deferred key at COMMIT. But DROP TABLE fails immediately if
  it orphans a row under a deferred key.
- DROP TABLE [fails](transactions.md#dropping-a-table) where SQLite would apply ON DELETE actions to a table that survives, unless
  the connection has said `PRAGMA foreign_keys = ON`. Even then, a transaction that
  [rebuilds a parent table](transactions.md#rebuilding-a-table) keeps the children or fails at COMMIT.
- A statement or COMMIT that makes an orphan can fail even if it removes as many old orphans. SQLite accepts it.
- A statement that FAIL stops with an orphan is undone. In a transaction, SQLite can report the violation and keep the orphan.
- Give a child column a numeric type if its parent is numeric. Otherwise it can hold the key as text, such as `'1'`.
  Deleting a parent then scans the child table, as in SQLite, and REPLACE and DROP TABLE fail with a foreign key
  violation where SQLite would apply the ON DELETE action to such a row.
- The check of deferred keys at COMMIT has its own timeout: `sql.statement_timeout`, or `sql.write_timeout`
  outside a transaction. On timeout, the transaction is rolled back with `SQLITE_INTERRUPT`.
  If the transaction also creates, alters or drops a table of such a key, the check can read the whole child table.
- A rename fails and changes nothing if a view or trigger would no longer compile afterwards. SQLite follows
  the new name into more kinds of subqueries. Drop the object, rename, and create the object again.
- RENAME TO builds each partial index again whose condition names the table.
- NOT NULL directly after a REFERENCES clause is stored as `NOT DEFERRABLE NOT NULL`. A file with such a
  column cannot be imported; load its dump instead.
- DROP COLUMN of a column with REFERENCES rebuilds the table, at the cost of ALTER COLUMN. As in SQLite, it fails if the key
  is a `FOREIGN KEY (…)` table constraint. Version 0.1.0 rewrote keys into that form at ADD COLUMN and DROP COLUMN.

## Supported statements

The conformance suite runs each supported form in autocommit and in an interactive transaction, and replicates
it to a second database. It then compares rows with their rowids and storage classes, the schema, triggers,
sequences and header values.
";

/// Fails when the page is stale; writes it when asked.
pub fn check(must: &[Section], refused: &[Section], lacks: &[Section]) {
    let page = page(must, refused, lacks).expect("writing to a string does not fail");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(PAGE, page).expect("docs/sql.md is written");
        return;
    }
    let present = std::fs::read_to_string(PAGE).unwrap_or_default();
    assert!(
        present == page,
        "docs/sql.md is stale: UPDATE_DOCS=1 bash e2e/test -E 'binary(conformance)'"
    );
}

fn page(
    must: &[Section],
    refused: &[Section],
    lacks: &[Section],
) -> Result<String, std::fmt::Error> {
    let mut page = HEAD.to_owned();
    let count = |sections: &[Section]| -> usize {
        sections
            .iter()
            .map(|section| section.counted().count())
            .sum()
    };
    writeln!(
        page,
        "\n[`e2e/sql/must.sql`](../e2e/sql/must.sql) lists the {} forms.",
        count(must)
    )?;
    page.push_str("\n## Rejected statements\n\n");
    writeln!(
        page,
        "The error names one of the reasons below, and explains why the statement cannot run.\n\
         [`e2e/sql/refused.sql`](../e2e/sql/refused.sql) has examples of {} forms.",
        count(refused)
    )?;
    writeln!(page, "\n{}", statement_gate::reference().trim_end())?;
    page.push_str("\n## Not implemented by the engine\n\nThese return an error.\n\n");
    for section in lacks {
        for form in section.counted() {
            let examples: Vec<String> = form
                .statements
                .iter()
                .filter(|statement| statement.expect != Expect::Success)
                .map(|statement| code(&statement.sql))
                .collect();
            let name = form.name.as_deref().unwrap_or_default();
            writeln!(page, "- {name}: {}", examples.join(", "))?;
        }
    }
    Ok(page)
}

fn code(sql: &str) -> String {
    let line = sql.trim_end_matches(';').replace('\n', " ");
    let mut short: String = line.chars().take(90).collect();
    if short.len() < line.len() {
        short.push('…');
    }
    format!("`{short}`")
}
