//! `PRAGMA case_sensitive_like`, by the option that a Hrana stream gives its statements.

use tidegate_engine::{Params, Result, ResultSet, StatementOptions};

use super::Twins;

const WORDS: &str = "
    CREATE TABLE w(s TEXT COLLATE NOCASE CHECK (s LIKE '%')); CREATE INDEX ws ON w(s); CREATE TABLE log(s);
    INSERT INTO w VALUES ('ab'), ('Ab'), ('a%'), ('A_'), ('a*'), ('a?'), ('[a]b'), ('a['), ('é'), ('_'), ('%'), ('%%'), ('a!'),
        ('a!%'), ('!!'), ('!'), (''), (NULL), (12), ('%B'), ('a'), ('%!');
    CREATE VIEW small(x) AS SELECT s FROM w WHERE s LIKE 'a%'; CREATE VIEW above AS SELECT * FROM small;";

fn ask_with_case(twins: &mut Twins, sql: &str) -> Result<ResultSet> {
    let mut options = StatementOptions::default();
    options.plan.switches.case_sensitive_like = true;
    let asked = (twins.session).execute_with(sql, &options, Params::default(), true);
    twins.runtime.block_on(asked)
}

#[test]
fn like_tells_the_cases_apart() {
    let mut twins = Twins::with(WORDS);
    twins
        .sqlite
        .execute_batch("PRAGMA case_sensitive_like = true")
        .unwrap();
    let statements = "SELECT a.s LIKE b.s, a.s NOT LIKE b.s ESCAPE '!', like(b.s, a.s, '%'), like(b.s, a.s) FROM w a, w b ORDER BY a.rowid, b.rowid
        SELECT count(*) FROM w WHERE s LIKE 'A%'
        SELECT count(*), 'A_' IN small FROM above
        WITH small AS (SELECT 1) SELECT * FROM small
        CREATE TABLE kept AS SELECT s FROM w WHERE s LIKE '%b'
        INSERT INTO log SELECT * FROM above
        UPDATE w SET s = 'x' WHERE s LIKE 'A%'
        DELETE FROM kept WHERE s LIKE 'a_' RETURNING s LIKE 'A%'";
    for sql in statements.lines() {
        let ours = ask_with_case(&mut twins, sql).expect(sql);
        let names = Vec::from_iter(ours.columns.into_iter().map(|it| it.name));
        assert_eq!(
            Ok((names, ours.rows)),
            twins.ask_sqlite(sql, &[]).unwrap(),
            "{sql}"
        );
    }
    twins
        .sqlite
        .execute_batch("PRAGMA case_sensitive_like = false")
        .unwrap();
    twins.same("SELECT s, s LIKE 'A%' FROM w\nSELECT * FROM kept\nSELECT * FROM log");
}

#[test]
fn a_like_that_would_ignore_the_setting_is_refused() {
    let mut twins = Twins::with(&format!(
        "{WORDS} CREATE TABLE c(s CHECK (s LIKE 'a%')); CREATE TABLE g(s, is_a AS (s LIKE 'a%'));
         CREATE TRIGGER copy AFTER DELETE ON w BEGIN INSERT INTO log SELECT * FROM above; END"
    ));
    for sql in [
        "INSERT INTO c VALUES ('A')",
        "SELECT * FROM g",
        "DELETE FROM w",
    ] {
        let error = ask_with_case(&mut twins, sql).expect_err(sql);
        assert!(error.to_string().contains("use GLOB"), "{sql}: {error}");
    }
}
