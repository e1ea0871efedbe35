//! Forms and values that few programs have.

use tidegate_engine::{Params, Value};

use super::{SHOP, Twins};

#[test]
fn the_row_id_is_a_target_of_upserts() {
    let mut twins = Twins::with(SHOP);
    twins.same(
        "CREATE TRIGGER g AFTER INSERT ON log BEGIN INSERT INTO t(id) VALUES (2) ON CONFLICT (oid) DO UPDATE SET a = a + 1; END
         INSERT INTO log(rowid, x) VALUES (1, 1), (1, 2), (2, 3) ON CONFLICT (rowid) DO UPDATE SET y = excluded.x
         INSERT INTO log(rowid, x) VALUES (1, 4) ON CONFLICT ([rowid]) DO NOTHING
         INSERT INTO t(rowid, a) VALUES (1, 8) ON CONFLICT (_rowid_) DO UPDATE SET a = excluded.a RETURNING *
         SELECT *, last_insert_rowid() FROM log, t",
    );
    twins.fail_with(
        "row_id_target",
        "INSERT INTO u(rowid, k) VALUES (9, 1) ON CONFLICT (rowid) DO NOTHING",
    );
}

#[test]
fn a_text_may_begin_with_a_byte_order_mark() {
    Twins::with("\u{feff}CREATE TABLE t(a); INSERT INTO t VALUES (1)").same(
        "\u{feff}SELECT * FROM t\n\u{feff}BEGIN\n\u{feff}PRAGMA defer_foreign_keys = ON\nPRAGMA defer_foreign_keys\nCOMMIT",
    );
}

#[test]
fn sequences_are_inserted_from_a_query() {
    Twins::with("CREATE TABLE e(id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE Next(id INTEGER PRIMARY KEY AUTOINCREMENT)").same(
        "INSERT INTO sqlite_sequence(name, seq) SELECT 'e', 5 WHERE NOT EXISTS (SELECT 1 FROM sqlite_sequence WHERE name = 'e')
         SELECT changes()
         INSERT INTO sqlite_sequence SELECT 'e', 9 WHERE NOT EXISTS (SELECT 1 FROM sqlite_sequence WHERE name = 'e')
         INSERT INTO sqlite_sequence(seq, name) SELECT seq + 10, 'Next' FROM sqlite_sequence
         INSERT INTO e VALUES (NULL) RETURNING id
         INSERT INTO next VALUES (NULL) RETURNING id
         SELECT * FROM sqlite_sequence",
    );
}

#[test]
fn brackets_are_part_of_the_name_of_a_type() {
    Twins::with("CREATE TABLE a(k INTEGER[] PRIMARY KEY, i INT[] NOT NULL, t TEXT[][], gone)")
        .same(
            "ALTER TABLE a ADD COLUMN r REAL[]
         ALTER TABLE a DROP COLUMN gone
         ALTER TABLE a RENAME COLUMN i TO n
         INSERT INTO a VALUES ('[1]', '2', 3, 4)
         SELECT * FROM a
         PRAGMA table_info(a)
         SELECT sql FROM sqlite_schema
         !CREATE TABLE s(a INT[]) STRICT",
        );
}

#[test]
fn the_check_of_a_key_that_does_not_fit_its_parent_fails() {
    Twins::with("CREATE TABLE p(k PRIMARY KEY); CREATE TABLE c(x REFERENCES p(id)); CREATE TABLE d(x REFERENCES p)").same(
        "!PRAGMA foreign_key_check\n!SELECT * FROM pragma_foreign_key_check\nPRAGMA foreign_key_check(d)",
    );
}

#[test]
fn a_parent_that_stays_dropped_fails_the_commit_with_the_way_around() {
    let mut twins = Twins::with(
        "CREATE TABLE p(k PRIMARY KEY); CREATE TABLE c(x REFERENCES p ON DELETE CASCADE);
         INSERT INTO p VALUES (1); INSERT INTO c VALUES (1); BEGIN; PRAGMA defer_foreign_keys = ON; DROP TABLE p",
    );
    twins.fail_with("delete the rows of p", "COMMIT");
    twins.ask("ROLLBACK", Params::default()).ok();
    twins.sqlite.execute_batch("ROLLBACK").unwrap();
    twins.run("BEGIN; PRAGMA defer_foreign_keys = ON; DELETE FROM p; DROP TABLE p; COMMIT");
    twins.same("SELECT * FROM c");
}

#[test]
fn an_fts5_table_takes_the_last_row_id_for_one_row() {
    for options in ["", ", content = ''"] {
        let mut twins = Twins::with(&format!(
            "CREATE VIRTUAL TABLE f USING fts5(a{options}); {SHOP}"
        ));
        let several = "INSERT INTO f SELECT last_insert_rowid() FROM t\nINSERT INTO f VALUES (1), (last_insert_rowid())";
        twins.fail_with("running_row_id", several);
        twins.run("BEGIN");
        twins.fail_with("running_row_id", several);
        twins.same(
            "INSERT INTO f(rowid, a) SELECT last_insert_rowid(), s FROM t WHERE id = 2
             INSERT INTO f VALUES (last_insert_rowid()), ('b')
             COMMIT
             SELECT rowid, a FROM f",
        );
    }
}

#[test]
fn the_actions_of_a_table_on_itself_are_not_rows_of_the_statement() {
    for write in [
        "DELETE FROM n WHERE id IN (1, 5)",
        "UPDATE n SET id = id + 10 WHERE id IN (1, 2, 5)",
    ] {
        let note = "INSERT INTO log VALUES (changes(), total_changes())";
        Twins::with(&format!(
            "CREATE TABLE n(id INTEGER PRIMARY KEY, up INT REFERENCES n ON DELETE CASCADE ON UPDATE CASCADE);
             INSERT INTO n VALUES (1, NULL), (2, 1), (3, 2), (4, 1), (5, NULL), (6, 5); CREATE TABLE log(a, b); CREATE TABLE go(a);
             CREATE TRIGGER g AFTER INSERT ON go BEGIN {write}; {note}; END;
             CREATE TRIGGER d AFTER DELETE ON n BEGIN {note}; END; CREATE TRIGGER u AFTER UPDATE ON n BEGIN {note}; END"
        ))
        .same("INSERT INTO go VALUES (1)\nSELECT *, total_changes() FROM log ORDER BY rowid");
    }
}

#[test]
fn a_trigger_reads_any_operand_of_an_arrow() {
    Twins::with("CREATE TABLE log(a, b); CREATE VIEW v AS SELECT a FROM log").same(
        "CREATE TRIGGER g INSTEAD OF INSERT ON v BEGIN INSERT INTO log SELECT '[7,8]' ->> iif(random() NOTNULL, new.a, 0), '[7,8]' -> (SELECT new.a); END
         INSERT INTO v VALUES ('[1]'), (4294967295), (0), ('$[4294967295]')
         SELECT * FROM log",
    );
}

#[test]
fn a_huge_integer_is_infinite_as_numeric() {
    Twins::with("CREATE TABLE t(s); INSERT INTO t VALUES (printf('%.400c', '7')), ('1.0'), (1.0), (NULL), ('x')").same(
        "SELECT CAST(s AS NUMERIC), CAST('-' || s AS DECIMAL), CAST(s AS NUMERIC) = '1' FROM t
         SELECT CAST(s AS NUMERIC) > 1, count(*) FROM t GROUP BY CAST(s AS NUMERIC)",
    );
}

/// SQLite itself counts that day twice.
#[test]
fn the_end_of_a_month_is_the_start_of_the_next() {
    let mut twins = Twins::with(
        "CREATE TABLE t(a, b); CREATE VIEW v AS SELECT timediff('2000-03-01', a), b FROM t",
    );
    twins.same(
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET b = timediff('2000-03-01', a); END
         INSERT INTO t(a) VALUES ('2000-01-31 24:00')",
    );
    let month = Value::from("+0000-01-00 00:00:00.000");
    assert_eq!(
        twins
            .ask("SELECT * FROM v", Params::default())
            .unwrap()
            .rows,
        [[month.clone(), month]]
    );
}

#[test]
fn the_zone_of_a_time_alone_is_applied_before_months_are_added() {
    Twins::with(
        "CREATE TABLE t(a, m, b DEFAULT (date('00:00+02:00', '4 months')), c); CREATE VIEW v AS SELECT date(a, m) FROM t;
         CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET c = datetime(a, m, '+2 months'); END",
    )
    .same(
        "INSERT INTO t(a, m) SELECT * FROM (VALUES ('00:00+02:00'), ('23:00-02:00'), ('2023-02-31'), (2460000), (NULL)), \
           (VALUES ('+4 months'), ('start of month'), ('auto'), ('-1.5 years'), (NULL))
         SELECT * FROM t
         SELECT * FROM v
         SELECT date((SELECT a), (SELECT '+4 months')), date(a, (4 + random() * 0) || ' months') FROM t
         SELECT date(min(a), min(m)), date(a, '4 months') FROM t GROUP BY date(a, '4 months')
         CREATE TABLE u AS SELECT date(a, m) FROM t
         INSERT INTO u SELECT date(a, m) FROM t RETURNING date('00:00+02:00', '4 months')
         SELECT * FROM u",
    );
}

#[test]
fn the_schema_may_have_a_computed_escape() {
    let like = "a LIKE 'x!%' ESCAPE e";
    Twins::with(&format!(
        "CREATE TABLE t(a, e, g AS ({like}), CHECK (({like}) IS g)); INSERT INTO t VALUES ('x%', '!'), ('x%', '#')"
    ))
    .same(&format!(
        "CREATE INDEX i ON t({like})
         CREATE UNIQUE INDEX j ON t(a) WHERE {like}
         CREATE INDEX k ON t(g)
         INSERT INTO t VALUES ('x!y', '#'), ('x%', '!') ON CONFLICT (a) WHERE {like} DO NOTHING
         UPDATE t SET a = a || 'z' WHERE e = '#'
         SELECT * FROM t WHERE {like}
         SELECT sql FROM sqlite_schema
         PRAGMA integrity_check"
    ));
}

#[test]
fn the_default_of_an_added_foreign_key_needs_its_parent() {
    let mut twins = Twins::with(
        "PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(a); INSERT INTO t VALUES (1)",
    );
    let add = "ALTER TABLE t ADD r INT NOT NULL DEFAULT 1 REFERENCES p";
    for step in ["BEGIN", "COMMIT"] {
        twins.run(step);
        twins.fail_with("FOREIGN KEY", add);
        twins.same("SELECT * FROM t");
    }
    twins.same("ALTER TABLE t ADD n DEFAULT NULL REFERENCES missing\nINSERT INTO p VALUES (1)");
    twins.ask(add, Params::default()).unwrap();
}

#[test]
fn old_and_new_rows_have_the_signed_default_of_an_added_column() {
    let least = "-9223372036854775808";
    for (kind, options) in [
        ("INT NOT NULL", ""),
        ("", ""),
        ("TEXT", ""),
        ("REAL", "STRICT"),
        ("ANY", "STRICT"),
    ] {
        let defaults = [least, "-'5'", "(-(' -1.5e'))", "-'x'", "(- -'7x')"];
        let added = (defaults.iter().zip(0..))
            .map(|(it, n)| format!("ALTER TABLE t ADD c{n} {kind} DEFAULT {it};"));
        let added = String::from_iter(added);
        Twins::with(&format!(
            "CREATE TABLE t (a INT) {options}; INSERT INTO t VALUES (1); {added} INSERT INTO t (a) VALUES (2)"
        ))
        .same("SELECT typeof(c0), typeof(c1), * FROM t\nUPDATE t SET a = a + 1 RETURNING *");
    }
}
