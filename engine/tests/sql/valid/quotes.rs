//! Words in double quotes, beside a SQLite that takes none of them as a string.

use rusqlite::config::DbConfig;
use tidegate_engine::testing::Copies;
use tidegate_engine::{Params, Value};
use tidegate_testing::sizes::{seeds, sized};

use super::{SHOP, Twins};
use crate::rng::Rng;

/// The definitions that a release with other defaults, an import or a dump has left. `due` is a string in each.
const STORED: &str = r#"
    CREATE VIEW plain AS SELECT id, s, s = "due" AS due FROM t;
    CREATE VIEW written_out AS SELECT id, s, coalesce(s, "due") AS due FROM t RIGHT JOIN u ON k = a
        WHERE (a, id) NOT IN (SELECT n, n FROM one);
    CREATE TABLE job(id INTEGER PRIMARY KEY, s CHECK (s <> "due"), due_at, g AS (s || "due"));
    CREATE INDEX waiting ON job (id) WHERE s <> "due";
    CREATE TRIGGER noted AFTER INSERT ON job WHEN new.s <> "due" BEGIN
        INSERT INTO log VALUES (new.id, "due");
        INSERT INTO u VALUES (1, 1, 'n') ON CONFLICT DO UPDATE SET w = "due" || (SELECT "due" FROM one);
    END;"#;

/// Each is a column somewhere, but for the last.
const WORDS: [&str; 6] = ["id", "S", "s", "k", "due", "ni`ck"];

/// Each `%` becomes a word.
const STATEMENTS: [&str; 27] = [
    "SELECT %, length(%) FROM t",
    "SELECT id FROM t WHERE % IS NOT NULL ORDER BY %, id",
    "SELECT count(*) FROM t GROUP BY %",
    "SELECT id FROM t JOIN u ON % = v - 4",
    "SELECT id FROM t RIGHT JOIN u ON k = a WHERE % IS NOT NULL",
    "SELECT % FROM (SELECT id FROM t)",
    "SELECT % UNION SELECT % FROM t",
    "SELECT id, (SELECT % FROM u WHERE k = 1) FROM t",
    "SELECT id AS due FROM t WHERE % > 1",
    "SELECT count(%) OVER () FROM t",
    "WITH t AS (SELECT k FROM u) SELECT % FROM t",
    "SELECT value FROM t, json_each(json_array(%))",
    "SELECT %, changes() * 0 FROM t",
    "SELECT % FROM plain",
    "SELECT %, % FROM written_out",
    "SELECT count(*) FROM written_out WHERE % IN (SELECT % FROM plain)",
    "SELECT count(*) FROM f WHERE f MATCH 'w1' AND % IS NULL",
    "INSERT INTO log VALUES (%, (SELECT 1 FROM t))",
    "INSERT INTO log SELECT %, % FROM t RETURNING x, y",
    "INSERT INTO job (s) SELECT 'x' FROM t WHERE % IS NOT NULL",
    "INSERT INTO job (s) VALUES ('x') RETURNING %",
    "INSERT INTO t (id) VALUES (1) ON CONFLICT (\"id\") DO UPDATE SET b = % RETURNING b",
    "INSERT INTO t (id) VALUES (1) ON CONFLICT DO UPDATE SET b = (SELECT % FROM u WHERE k = 1) RETURNING b",
    "UPDATE t SET b = % WHERE % IS NOT NULL RETURNING b",
    "UPDATE t SET b = % FROM u WHERE k = id RETURNING %",
    "DELETE FROM t WHERE % IS NOT NULL RETURNING id",
    "CREATE TABLE made AS SELECT % FROM t",
];

/// A definition, and a statement at which SQLite resolves its words.
const DEFINITIONS: [(&str, &str); 11] = [
    ("CREATE VIEW v AS SELECT % AS x FROM t", "SELECT * FROM v"),
    (
        "CREATE VIEW v AS SELECT % AS x FROM written_out",
        "SELECT * FROM v",
    ),
    (
        "CREATE TABLE made (id, s CHECK (% <> 1))",
        "SELECT * FROM made",
    ),
    ("CREATE TABLE made (id, s, g AS (%))", "SELECT * FROM made"),
    (
        "ALTER TABLE t ADD c CHECK (% IS NOT 9)",
        "SELECT % AS x FROM t",
    ),
    ("CREATE INDEX i ON t (a) WHERE % > 1", "SELECT * FROM t"),
    (
        "CREATE TRIGGER g AFTER DELETE ON one BEGIN UPDATE t SET b = % WHERE id = old.n; END",
        FIRE,
    ),
    (
        "CREATE TRIGGER g AFTER DELETE ON one BEGIN SELECT 1; DELETE FROM t WHERE % = old.n; END",
        FIRE,
    ),
    (
        "CREATE TRIGGER g AFTER DELETE ON one WHEN old.n IN (SELECT % FROM plain) BEGIN SELECT 1; END",
        FIRE,
    ),
    (
        "CREATE TRIGGER g AFTER DELETE ON one BEGIN SELECT RAISE(ABORT, 'no') FROM t WHERE % = 9; END",
        FIRE,
    ),
    (
        "CREATE TRIGGER g AFTER DELETE ON one BEGIN INSERT INTO t (id) VALUES (old.n) ON CONFLICT DO UPDATE SET b = %; END",
        FIRE,
    ),
];
const FIRE: &str = "DELETE FROM one";

/// SQLite gets the stored definitions with the single quotes that they mean.
fn with_stored_strings() -> Twins {
    let mut twins = Twins::with(SHOP);
    twins.run("CREATE VIRTUAL TABLE f USING fts5(body); INSERT INTO f VALUES ('w1 w2')");
    for config in [
        DbConfig::SQLITE_DBCONFIG_DQS_DML,
        DbConfig::SQLITE_DBCONFIG_DQS_DDL,
    ] {
        twins.sqlite.set_db_config(config, false).unwrap();
    }
    twins
        .sqlite
        .execute_batch(&STORED.replace('"', "'"))
        .unwrap();
    let script = format!("BEGIN; PRAGMA tidegate_strict_definitions = OFF; {STORED} COMMIT");
    twins
        .runtime
        .block_on(twins.session.execute_script(&script))
        .unwrap();
    twins
}

fn filled(form: &str, rng: &mut Rng) -> String {
    let mut parts = form.split('%');
    let first = parts.next().unwrap().to_owned();
    parts.fold(first, |sql, part| {
        format!("{sql}\"{}\"{part}", rng.pick(&WORDS))
    })
}

#[test]
fn a_generated_word_in_double_quotes_is_a_column_or_an_error() {
    let mut twins = with_stored_strings();
    let dir = tempfile::tempdir().unwrap();
    let mut copies = Copies::of(twins.engine.store(), dir.path()).unwrap();
    for seed in seeds(0, sized(150, 600, 5_000)) {
        let mut rng = Rng::new(seed);
        let sql = filled(rng.pick(&STATEMENTS), &mut rng);
        twins.run("BEGIN");
        if let Some(difference) = twins.difference(&sql, Params::default(), &[]) {
            panic!("seed {seed}: {difference}");
        }
        twins.same("SELECT * FROM log\nSELECT * FROM u");
        twins.run("ROLLBACK");
    }
    copies.check(twins.engine.store()).unwrap();
}

#[test]
fn a_generated_definition_is_refused_if_sqlite_could_not_use_it() {
    let mut twins = with_stored_strings();
    for seed in seeds(0, sized(60, 250, 1_000)) {
        let (form, usage) = Rng::new(seed).pick(&DEFINITIONS);
        // Both get the same words.
        let [sql, usage] = [form, usage].map(|it| filled(it, &mut Rng::new(!seed)));
        twins.run("BEGIN");
        let is_usable =
            twins.sqlite.execute_batch(&sql).is_ok() && twins.sqlite.prepare(&usage).is_ok();
        match twins.ask(&sql, Params::default()) {
            Ok(_) if is_usable => twins.same(&format!("{usage}\nSELECT * FROM t")),
            Err(error) if !is_usable && error.to_string().contains("sql.strict_quotes") => {}
            outcome => panic!("seed {seed}: {sql}: {outcome:?}"),
        }
        twins.run("ROLLBACK");
    }
}

#[test]
fn stored_strings_keep_their_meaning_through_alter_table() {
    let mut twins = with_stored_strings();
    twins.same(
        "ALTER TABLE t ADD c
         ALTER TABLE t RENAME b TO d
         ALTER TABLE job RENAME TO task
         INSERT INTO task (s) VALUES ('x') RETURNING g
         !INSERT INTO task (s) VALUES ('due')
         SELECT * FROM plain, written_out, log, u",
    );
    twins.fail_with(
        "would become a column",
        "ALTER TABLE t ADD due
         ALTER TABLE t RENAME d TO due
         ALTER TABLE u ADD due
         ALTER TABLE task ADD due",
    );
    twins.same(
        "SELECT * FROM t, u, plain
         DROP TRIGGER noted
         ALTER TABLE t DROP c
         ALTER TABLE task RENAME due_at TO due
         INSERT INTO task (s) VALUES ('y') RETURNING g
         !INSERT INTO task (s) VALUES ('due')",
    );
}

#[test]
fn stored_strings_keep_their_meaning_through_a_rebuild() {
    let mut twins = with_stored_strings();
    for (begin, end) in [("SELECT 1", "SELECT 1"), ("BEGIN", "COMMIT")] {
        twins.run(begin);
        twins.run("CREATE TABLE copy AS SELECT * FROM t; DROP TABLE t");
        twins.fail_with(
            "would become a column",
            "CREATE TABLE t AS SELECT *, 1 AS due FROM copy",
        );
        twins.run("CREATE TABLE t AS SELECT * FROM copy; DROP TABLE copy");
        twins.run(end);
        twins.same("SELECT * FROM plain, written_out");
    }
}

#[test]
fn no_schema_statement_turns_a_stored_name_into_a_string() {
    let mut twins = Twins::with(
        r#"CREATE TABLE t (a, b, c, d); INSERT INTO t VALUES (1, 2, 3, 4); CREATE TABLE log (x);
           CREATE VIEW inner_view AS SELECT * FROM t;
           CREATE VIEW direct AS SELECT "b" FROM t;
           CREATE VIEW nested AS SELECT "c" FROM inner_view;
           CREATE TRIGGER g AFTER INSERT ON log BEGIN DELETE FROM t WHERE "d" IS NULL; END"#,
    );
    let check = |twins: &mut Twins| twins.same("SELECT * FROM t, direct, nested");
    for (begin, end) in [("SELECT 1", "SELECT 1"), ("BEGIN", "COMMIT")] {
        twins.run(begin);
        twins.fail_with(
            "column",
            "ALTER TABLE t DROP b\nALTER TABLE t DROP c\nALTER TABLE t DROP d",
        );
        twins.run(end);
        check(&mut twins);
    }
    twins.run("DROP VIEW inner_view");
    twins.fail_with(
        "would become a string",
        "CREATE VIEW inner_view AS SELECT a FROM t",
    );
    twins.run(
        "CREATE VIEW inner_view AS SELECT c FROM t; CREATE TABLE narrow (a, c, d); DROP TABLE t",
    );
    twins.fail_with("would become a string", "CREATE TABLE t (b, c)");
    twins.run("DROP TRIGGER g");
    twins.fail_with("would become a string", "ALTER TABLE narrow RENAME TO t");
    twins.run("CREATE TABLE t (b, c, d); INSERT INTO t VALUES (5, 6, 7)");
    check(&mut twins);
}

#[test]
fn what_is_no_value_or_defines_nothing_may_have_double_quotes() {
    let mut twins = with_stored_strings();
    for sql in [
        r#"CREATE VIEW IF NOT EXISTS plain AS SELECT "due""#,
        r#"CREATE TABLE IF NOT EXISTS job (s CHECK (s <> "due"))"#,
        r#"CREATE TABLE worded (s DEFAULT "word")"#,
        r#"CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT RAISE(ABORT, "keep it"); END"#,
    ] {
        twins.ask(sql, Params::default()).expect(sql);
    }
    let made = twins.ask(
        "INSERT INTO worded DEFAULT VALUES RETURNING s",
        Params::default(),
    );
    assert_eq!(made.unwrap().rows, [[Value::from("word")]]);
    twins.fail_with("keep it", "DELETE FROM t");
}

#[test]
fn the_pragma_exempts_only_the_definitions_of_its_transaction() {
    let mut twins = Twins::with(SHOP);
    let view = r#"CREATE VIEW v AS SELECT "due""#;
    twins.run("BEGIN; PRAGMA tidegate_strict_definitions = OFF");
    twins.fail_with(
        "sql.strict_quotes",
        "DELETE FROM t WHERE \"due\" IS NOT NULL\nCREATE TABLE c AS SELECT \"due\"\nEXPLAIN SELECT \"due\"",
    );
    for next in ["COMMIT", "BEGIN"] {
        twins.run(next);
        twins.fail_with("sql.strict_quotes", view);
    }
}
