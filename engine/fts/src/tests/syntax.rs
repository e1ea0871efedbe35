//! Declarations, settings and the query parser.

use rusqlite::Connection;
use tidegate_testing::sizes::{first_seed, sized};

use super::generate::Random;
use super::table::Table;
use crate::{Declaration, Error, Query, Rank, Result, Search, Setting, Settings};

fn rowids(table: &mut Table, query: Query) -> Result<Vec<i64>> {
    let mut search = Search::new(table.declaration.clone(), query, table)?;
    std::iter::from_fn(|| search.next(table).transpose()).collect()
}

fn sample() -> Table {
    let table = Table::create(&["a", "b"]);
    let rows = "('a b', 'x'), ('x', 'b a'), ('near 2', 'é x'), ('b x a', 'a'), (NULL, '2')";
    table
        .db
        .execute_batch(&format!("INSERT INTO f VALUES {rows}"))
        .unwrap();
    table
}

#[test]
fn arbitrary_text_is_accepted_or_rejected_as_in_sqlite() {
    #[rustfmt::skip]
    let pieces = [
        "a", "b", "x", "2", "é", " ", " ", " ", " a ", " b ", " AND ", " OR ", " NOT ", "NEAR(", "(", ")", ")", "{",
        "}", ":", "a:", ",", "+", "*", "-", "^", "\"", "\"\"", "\"a b\"", ".", "\t", "\0",
    ];
    let (mut table, mut random, mut accepted) = (sample(), Random(first_seed(3)), 0);
    let texts: u64 = sized(1_000, 10_000, 500_000);
    for _ in 0..texts {
        let text: String = (0..random.below(9)).map(|_| random.pick(&pieces)).collect();
        let (left, column) = random.pick(&[("f", None), ("f", None), ("b", Some(1))]);
        let expected: rusqlite::Result<Vec<i64>> = {
            let mut statement = table
                .db
                .prepare_cached(&format!("SELECT rowid FROM f WHERE {left} MATCH ?"))
                .unwrap();
            statement
                .query_map([&text], |row| row.get(0))
                .unwrap()
                .collect()
        };
        let found = Query::parse(&table.declaration, &text, column)
            .and_then(|query| rowids(&mut table, query));
        accepted += u64::from(found.is_ok());
        assert_eq!(found.ok(), expected.ok(), "{left} MATCH {text:?}");
    }
    assert!(accepted > texts / 20, "{accepted}");
}

#[test]
fn common_mistakes_get_sqlites_messages() {
    let table = sample();
    for text in [
        "",
        "a AND",
        "a.b",
        "it's",
        "\"a",
        "c: a",
        "e-mail",
        "a (b)",
        "NEAR(a b, x)",
        "(a) b",
        "*a",
        "a, b",
    ] {
        let expected = table
            .db
            .query_row("SELECT 1 FROM f(?)", [text], |_| Ok(()))
            .unwrap_err();
        assert_eq!(
            Query::parse(&table.declaration, text, None)
                .unwrap_err()
                .to_string(),
            expected.to_string()
        );
    }
}

#[test]
fn queries_work_up_to_their_limits_and_are_rejected_beyond() {
    let mut table = sample();
    let declaration = table.declaration.clone();
    let parse = |text: &str| Query::parse(&declaration, text, None);
    let nested = |depth| {
        format!(
            "{}x{}",
            "q OR x AND x NOT (".repeat(depth),
            ")".repeat(depth)
        )
    };
    assert_eq!(
        rowids(&mut table, parse(&nested(100)).unwrap()).unwrap(),
        [1, 2, 3, 4]
    );
    assert_eq!(
        rowids(&mut table, parse(&"a ".repeat(1000)).unwrap()).unwrap(),
        [1, 2, 4]
    );
    for text in [
        nested(101),
        "(".repeat(100_000),
        "a ".repeat(1001),
        "\"\" OR ".repeat(1001),
        " ".repeat(2 << 20),
    ] {
        assert!(matches!(parse(&text), Err(Error::Limit(_))));
    }
    let half = parse(&"a ".repeat(501)).unwrap();
    assert!(matches!(half.clone().and(half), Err(Error::Limit(_))));
    assert_eq!(
        rowids(
            &mut table,
            parse("a").unwrap().and(parse("a:x").unwrap()).unwrap()
        )
        .unwrap(),
        [2, 4]
    );
}

#[test]
fn declarations_are_accepted_or_rejected_as_in_sqlite() {
    let arguments = "b|[b c] unindexed|\"b\"\"\" 'UNINDEXED'|b TEXT|b NOT NULL|A|f|rank|rowid|prefix=2|prefix = '1, 2 3'|\
        prefix=''|prefix='1,'|prefix=0|prefix=1000|prefix=x|pre=2|content=|content=''|content=t|content_rowid='id'|\
        'content'=t|columnsize=0|columnsize=2|detail=col|detail=NONE|detail=x|other=1|contentless_delete=0|locale=2|\
        tokenize=porter|tokenize='porter porter ascii'|tokenize=icu|tokenize='ascii x'|tokenize='ascii x y'|\
        tokenize=\"unicode61 tokenchars '-'\"|tokenize='unicode61 tokenchars -'|tokenize='unicode61 separators \"a\"'|\
        tokenize='unicode61 remove_diacritics 3'|tokenize=\"unicode61 categories 'L* Xx'\"|tokenize=''|\
        tokenize='trigram case_sensitive 1 remove_diacritics 1'|tokenize=ascii;tokenize=ascii|content=t;content=u";
    for argument in arguments.split('|') {
        let arguments: Vec<_> = std::iter::once("a").chain(argument.split(';')).collect();
        let sql = format!(
            "CREATE VIRTUAL TABLE f USING fts5({})",
            arguments.join(", ")
        );
        let expected = Connection::open_in_memory().unwrap().execute_batch(&sql);
        assert_eq!(
            Declaration::parse("f", &arguments).is_ok(),
            expected.is_ok(),
            "{argument}: {expected:?}"
        );
    }
}

#[test]
fn options_that_change_the_format_are_rejected_by_name() {
    for option in [
        "contentless_delete",
        "contentless_unindexed",
        "locale",
        "tokendata",
    ] {
        let error =
            Declaration::parse("f", &["a", "content=''", &format!("{option}=1")]).unwrap_err();
        assert!(matches!(error, Error::Unsupported(message) if message.contains(option)));
    }
    for (key, value) in [("secure-delete", 1), ("version", 5)] {
        assert!(matches!(
            Settings::default().set(key, Setting::Integer(value)),
            Err(Error::Unsupported(_))
        ));
    }
}

#[test]
fn settings_are_validated_as_in_sqlite() {
    let table = sample();
    for key in [
        "pgsz",
        "hashsize",
        "automerge",
        "usermerge",
        "crisismerge",
        "rank",
        "other",
    ] {
        for value in [
            "-1",
            "0",
            "1",
            "16",
            "17",
            "32",
            "65",
            "65537",
            "x",
            "bm25()",
            "bm25(1, 'a''b' ,NULL)",
            "bm25(a)",
        ] {
            let expected = table
                .db
                .execute("INSERT INTO f(f, rank) VALUES (?, ?)", [key, value]);
            assert_eq!(
                Settings::default().set(key, Setting::Text(value)).is_ok(),
                expected.is_ok(),
                "{key} {value}"
            );
        }
    }
    assert_eq!(
        Rank::parse(" BM25( 10.0, -2,'3' , null)")
            .unwrap()
            .weights()
            .unwrap(),
        [10.0, -2.0, 3.0, 0.0]
    );
    assert!(Rank::parse("other()").unwrap().weights().is_err());
}
