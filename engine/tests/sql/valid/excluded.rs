//! The columns of `excluded` compare like those of their table.
//!
//! SQLite 3.55 treats them so, and the linked release does not. It is therefore asked with a real table of that name.

use tidegate_engine::{Params, Value};

use super::Twins;

const COLUMNS: &str = "k INTEGER PRIMARY KEY, n INT, r REAL, s TEXT COLLATE NOCASE, w TEXT, b, hit";
const STORED: &str = "1, '1', 1, 'a', 'A', '1', NULL";
const PROPOSED: [&str; 2] = [
    "1, '1', '1', 'A', 1, 1, NULL",
    "1, '-', 2, 1, 'a', '1', NULL",
];
const OWN: [&str; 7] = [
    "excluded.k",
    "excluded.n",
    "excluded.r",
    "excluded.s",
    "excluded.w",
    "excluded.b",
    "+excluded.s",
];
const OTHERS: [&str; 12] = [
    "1",
    "'1'",
    "'a'",
    "lower('1.0')",
    "t.n",
    "t.s",
    "t.w",
    "t.b",
    "excluded.n",
    "excluded.s",
    "excluded.b",
    "'a' COLLATE BINARY",
];
/// `$` is a column of `excluded`, and `#` the other side.
const FORMS: [&str; 11] = [
    "$ = #",
    "# = $",
    "$ < #",
    "$ IS NOT #",
    "$ BETWEEN # AND #",
    "$ IN (#, 7)",
    "CASE $ WHEN # THEN 1 WHEN 7 THEN 2 ELSE 0 END",
    "($, 1) = (#, 1)",
    "($, 1) IN ((# || '', 1), (7, 7))",
    "max($, #)",
    "nullif($, #)",
];
const WITH_SUBQUERIES: [&str; 5] = [
    "(SELECT $ = #)",
    "$ IN (SELECT # LIMIT 1)",
    "(SELECT $) = #",
    "$ IN (SELECT #)",
    "(SELECT v = # FROM (SELECT $ AS v))",
];

#[test]
fn every_comparison_of_an_upsert_converts_and_collates_as_the_table_does() {
    compare(FORMS.iter().chain(&WITH_SUBQUERIES), |twins, upsert| {
        twins.ask(upsert, Params::default()).expect(upsert);
    });
}

#[test]
fn so_does_every_comparison_of_an_upsert_in_a_trigger() {
    compare(
        FORMS.iter().chain(&WITH_SUBQUERIES[..1]),
        |twins, upsert| {
            let trigger = format!("CREATE TRIGGER g AFTER INSERT ON signal BEGIN {upsert}; END");
            for sql in [&trigger, "INSERT INTO signal VALUES (1)"] {
                twins.ask(sql, Params::default()).expect(&trigger);
            }
            let renewed = twins.runtime.block_on(twins.engine.renew_triggers());
            assert_eq!(renewed.unwrap(), [""; 0], "rewritten twice: {upsert}");
            twins.ask("DROP TRIGGER g", Params::default()).unwrap();
        },
    );
}

#[test]
fn a_parameter_is_converted_and_any_has_no_affinity() {
    let mut twins = Twins::with(
        "CREATE TABLE t (k INT PRIMARY KEY, a ANY, v TEXT) STRICT; INSERT INTO t VALUES (1, 1, '');
         CREATE TABLE u (k INT PRIMARY KEY, v); INSERT INTO u VALUES (1, '')",
    );
    for table in ["t (k, a) VALUES (1, 1)", "u (k) VALUES (1)"] {
        let any = if table.starts_with('t') {
            "excluded.a"
        } else {
            "1"
        };
        let sql = format!(
            "INSERT INTO {table} ON CONFLICT DO UPDATE SET v = ({any} = ?1) || (excluded.k = ?1) RETURNING v"
        );
        let found = twins.ask(&sql, Params::positional([Value::from("1")]));
        assert_eq!(found.unwrap().rows, [[Value::from("01")]], "{sql}");
    }
    let sql = "WITH u AS (SELECT 1 AS z) INSERT INTO u VALUES (1, 1) ON CONFLICT DO UPDATE SET v = excluded.k = '1' RETURNING v";
    let found = twins.ask(sql, Params::default());
    assert_eq!(found.unwrap().rows, [[Value::Integer(1)]]);
    twins.fail_with(
        "excluded_type",
        "INSERT INTO u VALUES (1, 1) ON CONFLICT DO UPDATE SET v = hex(random()) BETWEEN excluded.k AND 2",
    );
}

fn compare<'f>(forms: impl Iterator<Item = &'f &'f str>, run: impl Fn(&mut Twins, &str)) {
    let mut twins = Twins::with(&format!(
        "CREATE TABLE t ({COLUMNS}); INSERT INTO t VALUES ({STORED}); CREATE TABLE signal (n)"
    ));
    let (forms, mut differences) = (Vec::from_iter(forms), Vec::new());
    for row in PROPOSED {
        let table = format!(
            "DROP TABLE IF EXISTS e; CREATE TABLE e ({COLUMNS}); INSERT INTO e VALUES ({row})"
        );
        twins.sqlite.execute_batch(&table).unwrap();
        for (form, own) in forms.iter().flat_map(|form| OWN.map(|own| (form, own))) {
            let values = OTHERS.map(|it| form.replace('$', own).replace('#', it));
            let all = format!("json_array({})", values.join(", "));
            let upsert =
                format!("INSERT INTO t VALUES ({row}) ON CONFLICT (k) DO UPDATE SET hit = {all}");
            run(&mut twins, &upsert);
            let ours = twins
                .ask("SELECT hit FROM t", Params::default())
                .unwrap()
                .rows;
            let query = format!("SELECT {all} FROM t, e AS excluded");
            let (_, theirs) = twins.ask_sqlite(&query, &[]).unwrap().unwrap();
            if ours != theirs {
                differences.push(format!(
                    "{form} with {own} of {row}\n  {ours:?}\n  {theirs:?}"
                ));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
