//! What is refused, why, and what to do instead.
//!
//! One row for each reason: the word that metrics and clients see, and the texts of which
//! both the error message and `docs/sql.md` are made. The words are stable; texts may
//! improve.

use crate::error::Error;

/// A row of the table of refusals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Refusal {
    /// The stable word, as in the label of `statements_refused_total`.
    pub reason: &'static str,
    /// The statement forms it is about.
    pub what: &'static str,
    /// Why they are refused.
    pub why: &'static str,
    /// What to do instead.
    pub instead: &'static str,
}

impl Refusal {
    /// The error, with the name or the number that it is about, which may be empty.
    pub fn refuse(&self, subject: &str) -> Error {
        Error::refused(self.reason, self.message(subject))
    }

    /// The sentence that a client reads.
    pub(crate) fn message(&self, subject: &str) -> String {
        let prefix = if subject.is_empty() {
            String::new()
        } else {
            format!("{subject}: ")
        };
        format!("{prefix}{}; {}", self.why, self.instead)
    }
}

/// All refusals, in the order of the documentation.
pub fn all() -> &'static [Refusal] {
    ALL
}

pub(crate) const UPDATE_OR_REPLACE: Refusal = Refusal {
    reason: "update_or_replace",
    what: "an UPDATE that resolves conflicts by REPLACE, also an inherited one, and changes a unique index on an \
              expression or fires a BEFORE trigger that updates the same table",
    why: "the rows that this UPDATE would replace cannot be captured, so replicas would keep them",
    instead: "delete the rows in the way first, or use INSERT ... ON CONFLICT DO UPDATE",
};

pub(crate) const ON_CONFLICT_REPLACE: Refusal = Refusal {
    reason: "on_conflict_replace",
    what: "in a table with a key declared ON CONFLICT REPLACE: an upsert with a target or DO UPDATE, if there is a \
              second key; an upsert with a target, if there is any other index; \
              SET DEFAULT of a unique column; ON UPDATE CASCADE that collides with another row",
    why: "beside a key declared ON CONFLICT REPLACE, the engine resolves this conflict differently from SQLite",
    instead: "use an UPDATE and an INSERT, or declare the key without ON CONFLICT REPLACE",
};

pub(crate) const REPLACED_NULL: Refusal = Refusal {
    reason: "replaced_null",
    what: "a plain INSERT that repeats the id of a row and its key with NULL, if both are declared ON CONFLICT REPLACE",
    why: "the row would be missing from the index of a key that is declared ON CONFLICT REPLACE and holds NULL",
    instead: "use INSERT OR REPLACE",
};

pub(crate) const REPLACE_CYCLE: Refusal = Refusal {
    reason: "replace_cycle",
    what: "REPLACE in a table whose ON DELETE actions, or the triggers that they fire, insert into that table or assign \
              one of its unique columns; otherwise, a REPLACE at the moment that they delete the updated row, change its \
              indexed columns, or give a key of the new row to another one",
    why: "the ON DELETE actions of a replaced row could store a key twice or change the row that replaces it, which would \
          damage an index",
    instead: "delete the rows in the way first and write without REPLACE, or use INSERT ... ON CONFLICT DO UPDATE",
};

pub(crate) const CONFLICT_CLAUSE: Refusal = Refusal {
    reason: "conflict_clause",
    what: "a row that violates a key declared ON CONFLICT IGNORE, in an upsert that is in a trigger or leaves out a \
              further key; under OR REPLACE, a row that violates a key which an upsert does not target; \
              NULL for a column declared NOT NULL ON CONFLICT, in [some updates](#kinds-of-tables-and-triggers); \
              FAIL in a write to a table with a FULLTEXT index or in a REPLACE into one with several indexes, if a \
              foreign key action can raise it",
    why: "the engine does not apply the constraint's ON CONFLICT clause in this statement",
    instead: "end an upsert with ON CONFLICT DO NOTHING or DO UPDATE; write UPDATE OR REPLACE, OR IGNORE, OR FAIL or OR ROLLBACK; \
              in a foreign key action, use ABORT",
};

pub(crate) const RECURSIVE_TRIGGER: Refusal = Refusal {
    reason: "recursive_trigger",
    what: "with `PRAGMA recursive_triggers` on: a write that reaches a trigger which can fire itself, or a REPLACE \
              in a table with a DELETE trigger",
    why: "with recursive_triggers on, SQLite would fire this trigger in cases where the engine does not",
    instead: "switch the setting off, or use INSERT ... ON CONFLICT DO UPDATE in place of REPLACE",
};

pub(crate) const LEGACY_RENAME: Refusal = Refusal {
    reason: "legacy_rename",
    what: "with `PRAGMA legacy_alter_table` on: renaming an FTS5 table, or a table with a FULLTEXT index",
    why: "with legacy_alter_table on, SQLite would keep the old name in places where the engine writes the new one",
    instead: "switch the setting off, or create a table with the new name and copy the rows",
};

pub(crate) const INTERNAL_TABLE: Refusal = Refusal {
    reason: "internal_table",
    what: "names that begin with `_tidegate_`, `turso_cdc` or `__turso_`, wherever a table, \
              index, view or trigger is named",
    why: "these objects are Tidegate's or the engine's own",
    instead: "choose another name",
};

pub(crate) const OTHER_SCHEMA: Refusal = Refusal {
    reason: "other_schema",
    what: "a schema name other than main, as in temp.t or aux.t",
    why: "a statement uses only its own database, whose schema is called main",
    instead: "leave the schema name out",
};

/// The refusal of a TEMP object.
pub const TEMP: Refusal = Refusal {
    reason: "temp",
    what: "TEMP views and triggers, and triggers on a TEMP table",
    why: "a TEMP object of this kind lives in one connection, and connections are shared here",
    instead: "make and drop an ordinary one, or use WITH for a single statement",
};

pub(crate) const ATTACH: Refusal = Refusal {
    reason: "attach",
    what: "ATTACH and DETACH",
    why: "ATTACH is not supported, because a statement uses only its own database",
    instead: "load the other file's dump into this database, or make the file a named database with \
                 `tidegate db import`",
};

pub(crate) const VACUUM: Refusal = Refusal {
    reason: "vacuum",
    what: "VACUUM INTO",
    why: "VACUUM INTO would write a file on the server",
    instead: "for a copy, use `tidegate backup` and `tidegate restore --file`, or `.dump` of `tidegate sql`",
};

pub(crate) const ANALYZE: Refusal = Refusal {
    reason: "analyze",
    what: "writing to sqlite_stat1, the statistics of an imported file",
    why: "changes to statistics are not replicated, so nodes would plan differently",
    instead: "remove them from all nodes with DROP TABLE sqlite_stat1",
};

pub(crate) const WITHOUT_ROWID: Refusal = Refusal {
    reason: "without_rowid",
    what: "a write that inserts into a WITHOUT ROWID table and fires a trigger that calls last_insert_rowid(), \
              changes() or total_changes()",
    why: "inside a trigger, an insert into this table would change last_insert_rowid()",
    instead: "read the id with a subquery, or declare the table without WITHOUT ROWID",
};

pub(crate) const GENERATED_COLUMN: Refusal = Refusal {
    reason: "generated_column",
    what: "a generated column in a foreign key, or as its parent key",
    why: "the engine does not enforce a foreign key on a generated column",
    instead: "use an ordinary column with a CHECK that compares it with the expression",
};

pub(crate) const GENERATED_ORDER: Refusal = Refusal {
    reason: "generated_order",
    what: "where a generated column stands before an ordinary one: DELETE ... RETURNING of the columns from there on, \
              and an upsert that changes one of them which has an ON UPDATE action",
    why: "the engine would read another column in its place, because a generated column stands before an ordinary one",
    instead: "declare generated columns last, or use a SELECT and a DELETE or UPDATE in one transaction",
};

pub(crate) const GENERATED_FROM_KEY: Refusal = Refusal {
    reason: "generated_from_key",
    what: "an UPDATE of the INTEGER PRIMARY KEY that fires a trigger, where a column is generated from that key",
    why: "this trigger would see generated columns that were computed from the old key",
    instead: "delete the row and insert it with the new key",
};

pub(crate) const MYSQL_COLUMN: Refusal = Refusal {
    reason: "mysql_column",
    what: "a write that leaves out a generated column of a MySQL client, or a trigger's INSERT that leaves out a column whose default such a client has changed",
    why: "the engine does not know the value that the column must get",
    instead: "give the column its value, or write through the MySQL listener",
};

pub(crate) const MYSQL_DUTY: Refusal = Refusal {
    reason: "mysql_only",
    what: "a statement that would skip or detach a trigger of a MySQL client, or change its stored programs",
    why: "only the MySQL listener runs them, and only for the tables that its own statements write",
    instead: "send the statement through the MySQL listener; replace an SQLite trigger that writes the table with a MySQL trigger",
};

pub(crate) const OLDER_MEMBER: Refusal = Refusal {
    reason: "older_member",
    what: "a form that the previous release would misread, while a member may run that release",
    why: "the member runs a version without this feature, or has not answered since this node started",
    instead: "upgrade and start it, or remove it from the cluster",
};

pub(crate) const VIRTUAL_TABLE: Refusal = Refusal {
    reason: "virtual_table",
    what: "CREATE VIRTUAL TABLE with another module than FTS5, and some options of FTS5",
    why: "what a virtual table stores is not captured",
    instead: "keep the data in ordinary tables",
};

pub(crate) const SHADOW_TABLE: Refusal = Refusal {
    reason: "shadow_table",
    what: "changing a shadow table of an FTS5 table, such as `name_data`",
    why: "it is a shadow table, which must agree with the other parts of its FTS5 table",
    instead: "write to, rename or drop the FTS5 table itself",
};

pub(crate) const MATERIALIZED_VIEW: Refusal = Refusal {
    reason: "materialized_view",
    what: "CREATE MATERIALIZED VIEW",
    why: "it is an experimental feature of the engine and its rows are not captured",
    instead: "use a view, or a table kept up to date by triggers",
};

pub(crate) const CUSTOM_TYPE: Refusal = Refusal {
    reason: "custom_type",
    what: "CREATE TYPE, CREATE DOMAIN and array values",
    why: "they are an experimental feature of the engine",
    instead: "use the five SQLite types, and JSON for lists",
};

pub(crate) const SEQUENCE: Refusal = Refusal {
    reason: "sequence",
    what: "CREATE SEQUENCE, DROP SEQUENCE",
    why: "a sequence object moves without being captured",
    instead: "use INTEGER PRIMARY KEY AUTOINCREMENT",
};

pub(crate) const INDEX_METHOD: Refusal = Refusal {
    reason: "index_method",
    what: "CREATE INDEX ... USING and index parameters",
    why: "index modules are an experimental feature of the engine",
    instead: "use an ordinary index",
};

pub(crate) const VECTOR_SEARCH: Refusal = Refusal {
    reason: "vector_search",
    what: "vector_top_k without a vector index, with the index's name as a parameter, or in a schema statement",
    why: "it takes the name of an existing vector index as a string literal, a vector and a count, and cannot stand \
             in a schema statement",
    instead: "create the index with libsql_vector_idx, or use ORDER BY vector_distance_cos(...) LIMIT",
};

pub(crate) const INSTEAD_OF_TRIGGER: Refusal = Refusal {
    reason: "instead_of_trigger",
    what: "in a write to a view: RETURNING, several columns set from one subquery, a WITH table of the view's name",
    why: "this is not supported in a write to a view",
    instead: "write to the tables behind the view, or use a separate SELECT",
};

pub(crate) const ROWID_SHADOWED: Refusal = Refusal {
    reason: "rowid_shadowed",
    what: "a table with columns named `rowid`, `oid` and `_rowid_` and no INTEGER PRIMARY KEY",
    why: "no name is left for the rowid, by which rows are replicated",
    instead: "rename one of the three columns",
};

pub(crate) const OPTIMIZE_INDEX: Refusal = Refusal {
    reason: "optimize_index",
    what: "OPTIMIZE INDEX",
    why: "it belongs to index modules, which are an experimental feature of the engine",
    instead: "leave it out",
};

/// The forms of ALTER COLUMN that are not supported.
pub const ALTER_COLUMN: Refusal = Refusal {
    reason: "alter_column",
    what: "ALTER COLUMN that changes more than the type, the default, the collation, NOT NULL, CHECK or REFERENCES",
    why: "a column keeps its name, and whether it is PRIMARY KEY, the row id, AUTOINCREMENT, UNIQUE or generated",
    instead: "repeat those parts of the definition; to change them, use RENAME COLUMN or CREATE UNIQUE INDEX, or rebuild the table",
};

pub(crate) const FUNCTION: Refusal = Refusal {
    reason: "function",
    what: "functions that write, load code or show the connection behind a session: \
              load_extension, nextval, setval, currval and the engine's internal ones",
    why: "this function reads or changes state that is not replicated",
    instead: "leave it out",
};

pub(crate) const AGGREGATE_WINDOW: Refusal = Refusal {
    reason: "aggregate_window",
    what: "median, stddev and the percentiles with OVER",
    why: "the engine cannot run this aggregate as a window function",
    instead: "compute it in a subquery",
};

pub(crate) const WINDOW_SUBQUERY: Refusal = Refusal {
    reason: "window_subquery",
    what: "A subquery other than EXISTS in an argument of a window function",
    why: "the engine cannot run a subquery in an argument of a window function",
    instead: "select the argument in a subquery of FROM, and pass that column",
};

pub(crate) const TABLE_FUNCTION: Refusal = Refusal {
    reason: "table_function",
    what: "table-valued functions outside the list below",
    why: "this table-valued function reads or changes state that is not replicated",
    instead: "leave it out",
};

pub(crate) const SESSION_VALUE_IN_SCHEMA: Refusal = Refusal {
    reason: "session_value_in_schema",
    what: "last_insert_rowid(), changes() and total_changes() in a view, DEFAULT, CHECK \
              or index",
    why: "they answer for the session that asks, and what is stored in the schema is \
             run for all sessions",
    instead: "put the function into the statement itself",
};

pub(crate) const SCHEMA_TABLE_IN_SCHEMA: Refusal = Refusal {
    reason: "schema_table_in_schema",
    what: "sqlite_schema and sqlite_sequence in a view or trigger",
    why: "they also hold objects that are Tidegate's own, which are filtered out only \
             in statements",
    instead: "read the table in a statement",
};

pub(crate) const SCHEMA_TABLE_WRITE: Refusal = Refusal {
    reason: "schema_table_write",
    what: "changing sqlite_schema other than by CREATE, ALTER and DROP",
    why: "the schema is changed by CREATE, ALTER and DROP, which are replicated",
    instead: "use those",
};

pub(crate) const SEQUENCE_TABLE_WRITE: Refusal = Refusal {
    reason: "sequence_table_write",
    what: "writing to sqlite_sequence in other forms than UPDATE of seq, DELETE, and \
              INSERT of name and seq",
    why: "the table also holds a row that is Tidegate's own",
    instead: "use one of those forms",
};

pub(crate) const PRAGMA_UNKNOWN: Refusal = Refusal {
    reason: "pragma_unknown",
    what: "PRAGMAs that are not in the lists below",
    why: "this PRAGMA is unknown to the engine, which would silently do nothing",
    instead: "leave it out",
};

pub(crate) const PRAGMA_SETTING: Refusal = Refusal {
    reason: "pragma_setting",
    what: "PRAGMAs that change how the server runs: locking_mode, secure_delete, \
             query_only and others",
    why: "this is a setting of the server, not of a session",
    instead: "leave it out; the configuration of the server decides",
};

pub(crate) const PRAGMA_SEMANTICS: Refusal = Refusal {
    reason: "pragma_semantics",
    what: "PRAGMAs that change what statements mean: ignore_check_constraints, \
              reverse_unordered_selects and others",
    why: "the engine does not know this setting or cannot replicate what it changes",
    instead: "leave it out",
};

pub(crate) const EXPLAIN_SCHEMA: Refusal = Refusal {
    reason: "explain_schema",
    what: "EXPLAIN of anything but SELECT, INSERT, UPDATE and DELETE",
    why: "the engine may run what it should only explain",
    instead: "explain the query itself",
};

pub(crate) const BRACKETS: Refusal = Refusal {
    reason: "brackets",
    what: "square brackets that could be a subscript as well as a quoted name",
    why: "after a value [ begins a subscript, and arrays are an experimental feature of \
             the engine",
    instead: "quote names with double quotes",
};

pub(crate) const NESTING: Refusal = Refusal {
    reason: "nesting",
    what: "parentheses and subqueries nested too deep",
    why: "the statement is nested too deep",
    instead: "use WITH, or several statements",
};

pub(crate) const COMPOUND_TERMS: Refusal = Refusal {
    reason: "compound_terms",
    what: "too many terms of UNION, EXCEPT and INTERSECT",
    why: "the compound SELECT has too many terms",
    instead: "use VALUES with many rows, or several statements",
};

pub(crate) const SELECTS: Refusal = Refusal {
    reason: "selects",
    what: "too many SELECTs in one statement",
    why: "the statement holds too many SELECTs",
    instead: "use several statements",
};

pub(crate) const WITH_TABLES: Refusal = Refusal {
    reason: "with_tables",
    what: "too many tables in WITH",
    why: "the statement names too many tables in WITH",
    instead: "use several statements",
};

pub(crate) const UPSERT_CLAUSES: Refusal = Refusal {
    reason: "upsert_clauses",
    what: "too many ON CONFLICT clauses in one INSERT",
    why: "the INSERT has too many ON CONFLICT clauses",
    instead: "leave the conflict target out of the last one",
};

pub(crate) const COLUMNS: Refusal = Refusal {
    reason: "columns",
    what: "too many columns in a CREATE statement",
    why: "the statement names too many columns",
    instead: "split the table",
};

pub(crate) const EXPANSION: Refusal = Refusal {
    reason: "expansion",
    what: "views and WITH tables that multiply: too many table reads after they are put \
              into the statement",
    why: "with its views and WITH tables written out, the statement reads too many \
             tables",
    instead: "store an intermediate result in a table",
};

pub(crate) const COPIES: Refusal = Refusal {
    reason: "copies",
    what: "expressions that multiply: BETWEEN, row values before IN, or result columns named by alias \
              or number, nested so that their copies exceed 20,000 expressions and four times the statement",
    why: "with its repeated operands and aliases written out, the statement is too large",
    instead: "compute the inner expression as a column of a subquery in FROM",
};

pub(crate) const COLUMN_BESIDE_MAX: Refusal = Refusal {
    reason: "column_beside_max",
    what: "in a trigger, or with a collation of the engine's own: columns beside max() or min() that \
              are not grouped by",
    why: "the engine would take the column from another row than the one that has the maximum",
    instead: "use a subquery with ORDER BY and LIMIT 1",
};

pub(crate) const ROW_VALUE_IN: Refusal = Refusal {
    reason: "row_value_in",
    what: "(a, b, c, d) NOT IN (SELECT ...) with four columns or more, or with a very long SELECT",
    why: "the engine answers it wrongly where one of the columns is NULL",
    instead: "use NOT EXISTS with a condition for each column",
};

pub(crate) const RIGHT_JOIN_CONDITION: Refusal = Refusal {
    reason: "right_join_condition",
    what: "beside a FULL JOIN, or a RIGHT JOIN with USING: a subquery in the ON of a later join, one \
              in WHERE that joins tables itself, or a correlated one among the results of GROUP BY; beside the \
              latter also an OR in a nested subquery in WHERE",
    why: "the engine evaluates the subquery wrongly for rows without a partner",
    instead: "put the RIGHT or FULL JOIN into a subquery in FROM, or use LEFT JOIN",
};

pub(crate) const UPSERT_RETURNING: Refusal = Refusal {
    reason: "upsert_returning",
    what: "a subquery in the RETURNING of INSERT ... ON CONFLICT DO UPDATE",
    why: "the engine does not run a subquery in RETURNING for a row that an upsert updates",
    instead: "return the key, and read the rest with a SELECT in the same transaction",
};

pub(crate) const UPSERT_SUBQUERY: Refusal = Refusal {
    reason: "upsert_subquery",
    what: "[some subqueries](#subqueries-in-do-update) in ON CONFLICT DO UPDATE",
    why: "the engine runs no subquery in DO UPDATE, and this upsert has no equivalent without one",
    instead: "compute the value in the inserted row and read it from excluded, or use an UPDATE and an INSERT",
};

pub(crate) const EXCLUDED_TYPE: Refusal = Refusal {
    reason: "excluded_type",
    what: "a column of `excluded` that is compared with random() of another type in BETWEEN, in CASE or in a trigger",
    why: "the engine would compare the two without converting them",
    instead: "CAST both sides to the same type",
};

pub(crate) const RAISE_IN_WHEN: Refusal = Refusal {
    reason: "raise_in_when",
    what: "RAISE in the WHEN clause of a trigger, if it is an operand, stands in a subquery or stands beside random()",
    why: "the engine runs RAISE only in the body of a trigger",
    instead: "begin the body with SELECT RAISE(...) WHERE condition",
};

pub(crate) const EVALUATED_TWICE: Refusal = Refusal {
    reason: "evaluated_twice",
    what: "random() and the like: in a row value behind CASE, in a subquery that is compared with a row value that has an \
           aggregate and other types, or in a WITH table with several readers that is read in a \
           subquery of LIMIT or of an outer join's ON, or has a correlated subquery beside a join, a group or a compound",
    why: "the engine would compute it several times, with different values",
    instead: "store the values in a table first",
};

pub(crate) const RUNNING_ID: Refusal = Refusal {
    reason: "running_row_id",
    what: "last_insert_rowid() in the later rows of an INSERT into an FTS5 table or with a window function, or of some upserts: those with \
           OR FAIL, OR REPLACE or OR ROLLBACK, or that change a row id",
    why: "each row would get the id from before the statement, where SQLite gives it that of the previous row",
    instead: "read last_insert_rowid() first and pass it as a parameter, or insert one row at a time",
};

pub(crate) const ROW_ID_TARGET: Refusal = Refusal {
    reason: "row_id_target",
    what: "ON CONFLICT (rowid) for a table without an INTEGER PRIMARY KEY, if it has a unique key or the upsert is in a trigger",
    why: "the engine cannot take a row id that is no column as the target of this upsert",
    instead: "leave the target out, or declare an INTEGER PRIMARY KEY",
};

pub(crate) const CASE_SENSITIVE_LIKE: Refusal = Refusal {
    reason: "case_sensitive_like",
    what: "with `PRAGMA case_sensitive_like` on: a statement that reaches LIKE in a trigger, a table's definition, a unique \
           index or a view that it writes to, unless the pattern is a literal without letters",
    why: "with case_sensitive_like on, the LIKE in this object would still ignore case",
    instead: "switch the setting off for the statement, or use GLOB in the object",
};

pub(crate) const KEY_ORDER: Refusal = Refusal {
    reason: "key_order",
    what: "in a trigger: [some updates](#kinds-of-tables-and-triggers) of a WITHOUT ROWID table whose rows take each \
           other's unique values",
    why: "the result of this UPDATE in a trigger depends on the order of the rows, and the engine would not take that of the key",
    instead: "move the rows to unused values with one UPDATE, and to their places with a second one",
};

pub(crate) const IGNORE_UPSERT: Refusal = Refusal {
    reason: "ignore_upsert",
    what: "OR IGNORE with ON CONFLICT DO UPDATE, in the same statement or in a trigger that it fires",
    why: "under OR IGNORE the engine skips the update of an upsert",
    instead: "leave OR IGNORE out: end an INSERT with ON CONFLICT DO NOTHING, and let an UPDATE skip rows by its WHERE",
};

pub(crate) const RECURSIVE_TYPE: Refusal = Refusal {
    reason: "recursive_type",
    what: "in a trigger: a column of a recursive WITH table, or a subquery beside IN, compared with \
              another type",
    why: "the engine forgets the types of both",
    instead: "use CAST on the column or the subquery",
};

pub(crate) const USING_TYPE: Refusal = Refusal {
    reason: "using_type",
    what: "USING or NATURAL with a column that stands beside max(), is made by a subquery or belongs to a \
              recursive WITH table, and one of another type",
    why: "the engine forgets the column's type and would join other rows",
    instead: "join with ON",
};

pub(crate) const VIEW_BESIDE_WITH: Refusal = Refusal {
    reason: "view_beside_with",
    what: "a WITH table with the name of a table that a view reads, in a statement that reads the \
              view, where the engine would answer the view wrongly",
    why: "the view has to be written out in this statement, where the name means the WITH table",
    instead: "give the WITH table another name",
};

pub(crate) const STATEMENT: Refusal = Refusal {
    reason: "statement",
    what: "any statement that is not listed as allowed",
    why: "this statement is not known to replicate",
    instead: "see docs/sql.md for what runs",
};

static ALL: &[Refusal] = &[
    UPDATE_OR_REPLACE,
    ON_CONFLICT_REPLACE,
    REPLACED_NULL,
    REPLACE_CYCLE,
    CONFLICT_CLAUSE,
    RECURSIVE_TRIGGER,
    LEGACY_RENAME,
    INTERNAL_TABLE,
    OTHER_SCHEMA,
    TEMP,
    ATTACH,
    VACUUM,
    ANALYZE,
    WITHOUT_ROWID,
    GENERATED_COLUMN,
    GENERATED_ORDER,
    GENERATED_FROM_KEY,
    MYSQL_COLUMN,
    MYSQL_DUTY,
    OLDER_MEMBER,
    VIRTUAL_TABLE,
    SHADOW_TABLE,
    MATERIALIZED_VIEW,
    CUSTOM_TYPE,
    SEQUENCE,
    INDEX_METHOD,
    VECTOR_SEARCH,
    INSTEAD_OF_TRIGGER,
    ROWID_SHADOWED,
    OPTIMIZE_INDEX,
    ALTER_COLUMN,
    FUNCTION,
    AGGREGATE_WINDOW,
    WINDOW_SUBQUERY,
    TABLE_FUNCTION,
    SESSION_VALUE_IN_SCHEMA,
    SCHEMA_TABLE_IN_SCHEMA,
    SCHEMA_TABLE_WRITE,
    SEQUENCE_TABLE_WRITE,
    PRAGMA_UNKNOWN,
    PRAGMA_SETTING,
    PRAGMA_SEMANTICS,
    EXPLAIN_SCHEMA,
    BRACKETS,
    NESTING,
    COMPOUND_TERMS,
    SELECTS,
    WITH_TABLES,
    UPSERT_CLAUSES,
    COLUMNS,
    EXPANSION,
    COPIES,
    COLUMN_BESIDE_MAX,
    ROW_VALUE_IN,
    RIGHT_JOIN_CONDITION,
    UPSERT_RETURNING,
    UPSERT_SUBQUERY,
    EXCLUDED_TYPE,
    RAISE_IN_WHEN,
    EVALUATED_TWICE,
    RUNNING_ID,
    ROW_ID_TARGET,
    CASE_SENSITIVE_LIKE,
    KEY_ORDER,
    IGNORE_UPSERT,
    RECURSIVE_TYPE,
    USING_TYPE,
    VIEW_BESIDE_WITH,
    STATEMENT,
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_refusal_is_listed_once() {
        let defined = include_str!("refusals.rs")
            .lines()
            .filter(|line| line.starts_with("pub") && line.ends_with(" = Refusal {"))
            .count();
        assert_eq!(defined, all().len());
        let words: std::collections::BTreeSet<_> = all().iter().map(|r| r.reason).collect();
        assert_eq!(words.len(), all().len());
    }

    #[test]
    fn a_message_is_one_sentence_that_names_its_subject() {
        let message = TEMP.message("t");
        assert!(message.starts_with("t: a TEMP object"), "{message}");
        assert!(message.contains("; make and drop"), "{message}");
    }
}
