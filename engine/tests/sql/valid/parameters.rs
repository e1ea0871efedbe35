//! Every form of parameter: numbers, names, values and column names, also where the statement is rewritten.

use tidegate_engine::ErrorCode;
use tidegate_engine::testing::Copies;
use tidegate_engine::{Params, Value};
use tidegate_testing::sizes::{seeds, sized};

use super::{SHOP, Twins};
use crate::rng::Rng;

const FORMS: [&str; 26] = [
    "?",
    "?",
    "?",
    "?1",
    "?2",
    "?02",
    "?5",
    "?11",
    ":a",
    ":A",
    "@a",
    "$a",
    "#a",
    ":1",
    ":2",
    "@1",
    "$1",
    ":1a",
    ":$",
    ":é",
    "@日本",
    "$a::b(c)",
    ":1::b(';)",
    ":::a",
    "#::a(:1)",
    ":_",
];

/// Each `%` becomes a parameter.
const STATEMENTS: [&str; 16] = [
    "SELECT %, %, %",
    "SELECT % + 1, -%, ':1 ?' || % AS [:2 ?] /* :3 ? */, (%)",
    "SELECT * FROM (SELECT %, 1 + %) WHERE % > 0",
    "SELECT id, % FROM t ORDER BY id LIMIT %, %",
    "SELECT changes() * 0, id + % FROM t ORDER BY id LIMIT %, %",
    "SELECT max(id + %), s, % FROM t WHERE id < % + 1",
    "SELECT id FROM t WHERE (a, id) NOT IN (SELECT k, % FROM u WHERE v > %) AND id <> %",
    "SELECT id FROM t RIGHT JOIN u ON k = a + % AND EXISTS (SELECT % FROM one WHERE n = k) WHERE v > %",
    "SELECT a + % AS x, count(*) FROM t GROUP BY x HAVING (SELECT count(*) FROM u WHERE k > x) < % ORDER BY 1",
    "WITH unread AS (SELECT %), c AS (SELECT % AS x) SELECT p.x, q.x, % FROM c p, c q",
    "SELECT %, rowid FROM f WHERE rowid < % AND f MATCH 'w' || % AND % > 0",
    "SELECT name, % FROM sqlite_schema WHERE length(name) = % AND name <> %",
    "SELECT (SELECT % UNION SELECT % ORDER BY 1 DESC), EXISTS (SELECT % EXCEPT SELECT %)",
    "INSERT INTO log VALUES (%, %), (%, %) RETURNING x, y, %",
    "UPDATE u SET v = (SELECT sum(z.k) + % FROM u z WHERE z.k < u.k) WHERE k > % RETURNING v, %",
    "INSERT INTO u VALUES (%, %, 'n') ON CONFLICT DO UPDATE SET v = % WHERE v <> % RETURNING k, v",
];

#[test]
fn generated_parameters_are_numbered_named_and_bound_as_in_sqlite() {
    let mut twins = Twins::with(SHOP);
    twins.run(
        "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('w1 w2'), ('w2 w3'), ('w4 w1')",
    );
    let dir = tempfile::tempdir().unwrap();
    let mut copies = Copies::of(twins.engine.store(), dir.path()).unwrap();
    for seed in seeds(0, sized(100, 600, 20_000)) {
        let mut rng = Rng::new(seed);
        let mut parts = rng.pick(&STATEMENTS).split('%');
        let first = parts.next().unwrap().to_owned();
        let sql = parts.fold(first, |sql, part| sql + rng.pick(&FORMS) + part);
        let is_transaction = rng.chance(20);
        if is_transaction {
            twins.run("BEGIN");
        }

        let statement = twins.sqlite.prepare(&sql).unwrap();
        let name = |number| statement.parameter_name(number).map(String::from);
        let names: Vec<_> = (1..=statement.parameter_count()).map(name).collect();
        drop(statement);
        let described = twins.runtime.block_on(twins.session.describe(&sql));
        let described = described.unwrap_or_else(|error| panic!("{sql}: {error}"));
        assert_eq!(described.parameters, names, "{sql}");

        let mut values = Vec::from_iter((1..).take(names.len()).map(Value::Integer));
        rng.shuffle(&mut values);
        // The first ones by position, and by name those behind the last that has none.
        let unnamed = names
            .iter()
            .rposition(Option::is_none)
            .map_or(0, |at| at + 1);
        let split = rng.pick(&[unnamed, names.len()]);
        let named = names.iter().zip(&values).skip(split);
        let params = Params {
            positional: values[..split].to_vec(),
            named: (named.map(|(name, value)| (name.clone().unwrap(), value.clone()))).collect(),
        };
        // The largest number is always that of a parameter in the text, and so is each name.
        let mut fewer = params.clone();
        match fewer.named.len() {
            0 => drop(fewer.positional.pop()),
            count => drop(fewer.named.remove(rng.pick(&[0, count / 2, count - 1]))),
        }
        let error = twins.ask(&sql, fewer).expect_err(&sql).to_string();
        assert!(
            error.contains("no value for parameter"),
            "seed {seed}: {sql}: {error}"
        );
        if let Some(difference) = twins.difference(&sql, params, &values) {
            panic!("seed {seed}, {values:?}: {difference}");
        }
        if is_transaction {
            twins.run("COMMIT");
        }
    }
    copies.check(twins.engine.store()).unwrap();
}

#[test]
fn a_name_may_be_given_without_its_prefix() {
    let mut twins = Twins::with("");
    let named = [("1", 7), ("b", 8), ("é", 9)].map(|(name, n)| (name.into(), Value::Integer(n)));
    let params = Params {
        named: named.into(),
        ..Params::default()
    };
    let values = [8, 7, 9].map(Value::Integer);
    assert_eq!(
        twins.difference("SELECT #b, :1, $é, :1", params, &values),
        None
    );
}

#[test]
fn only_a_number_that_the_text_skips_needs_no_value() {
    let mut twins = Twins::with(SHOP);
    let mut outcome = |sql: &str, names: &[&str]| {
        let params = Params {
            named: Vec::from_iter(names.iter().map(|it| ((*it).to_owned(), Value::Null))),
            ..Params::default()
        };
        twins
            .ask(sql, params)
            .map(drop)
            .map_err(|it| it.to_string())
    };
    assert_eq!(outcome("SELECT ?2, ?5, :a", &["?2", "5", "a"]), Ok(()));
    assert_eq!(
        outcome("EXPLAIN UPDATE t SET a = ? WHERE id = :id", &[]),
        Ok(())
    );
    for (sql, names, missing) in [
        ("SELECT ?3, ?1", &["?3"][..], "?1"),
        ("SELECT ?2, ?, ?5", &["?2", "?5"], "?3"),
        ("SELECT :a, @a", &["a"], "@a"),
        ("WITH unread AS (SELECT :a) SELECT 1", &[], ":a"),
        ("CREATE TABLE made AS SELECT :a", &[], ":a"),
    ] {
        let error = outcome(sql, names).expect_err(sql);
        assert!(
            error.contains(&format!("no value for parameter {missing}:")),
            "{sql}: {error}"
        );
    }
}

#[test]
fn what_is_no_parameter_in_sqlite_is_an_error() {
    let mut twins = Twins::with(SHOP);
    twins.same(
        "!SELECT #1
         !SELECT #
         !SELECT : 1
         !SELECT :1(a b)
         !SELECT :1(a
         !SELECT ?0
         !SELECT ?32767
         !SELECT ?32766, :1
         !SELECT :1 :2
         !CREATE VIEW v AS SELECT :1
         !CREATE TABLE d(a CHECK (a > :1))",
    );
    let surplus = Params::positional([1, 2].map(Value::Integer));
    assert_eq!(
        twins.ask("SELECT :1, :1", surplus).unwrap_err().code(),
        ErrorCode::Range
    );
    let error = twins.ask("SELECT :1 :2", Params::default()).unwrap_err();
    assert!(error.to_string().contains("near \":2\""), "{error}");
}
