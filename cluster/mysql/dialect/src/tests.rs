//! Statements of MySQL in, SQLite's text out; then the same on a real engine.

use tidegate_mysql_schema::testing::{MOMENT, context};
use tidegate_sql::value::Value;

use super::*;

const TABLES: [&str; 3] = [
    "CREATE TABLE posts (
        id bigint(20) unsigned NOT NULL auto_increment,
        title varchar(20) NOT NULL default '',
        body longtext NOT NULL,
        state enum('draft','live') NOT NULL DEFAULT 'draft',
        price decimal(8,2) DEFAULT NULL,
        views int unsigned NOT NULL DEFAULT 0,
        day date DEFAULT NULL,
        made datetime NOT NULL DEFAULT '0000-00-00 00:00:00',
        seen timestamp NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,
        PRIMARY KEY  (id),
        KEY title (title(10)),
        KEY state (state, views)
    ) DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_520_ci",
    "CREATE TABLE meta (
        id bigint(20) unsigned NOT NULL auto_increment,
        post_id bigint(20) unsigned NOT NULL default '0',
        name varchar(255) default NULL,
        value longtext,
        PRIMARY KEY  (id),
        UNIQUE KEY one (post_id, name(191))
    ) COMMENT='of posts'",
    "CREATE TABLE codes (code varchar(10) COLLATE utf8mb4_bin PRIMARY KEY, doc json, raw varbinary(16))",
];

fn steps(sql: &str) -> Vec<Step> {
    let definitions = Definitions::of(&TABLES);
    match plan(sql, &context(&definitions)) {
        Plan::Run(steps) => steps,
        other => panic!("{sql}: {other:?}"),
    }
}

fn sql(sql: &str) -> String {
    let steps = steps(sql);
    steps
        .into_iter()
        .map(|step| step.sql)
        .collect::<Vec<_>>()
        .join("; ")
}

fn refused(sql: &str) -> u16 {
    let definitions = Definitions::of(&TABLES);
    match plan(sql, &context(&definitions)) {
        Plan::Refuse(refusal) => refusal.number,
        other => panic!("{sql}: {other:?}"),
    }
}

#[test]
fn a_table_is_told_back_as_it_was_made() {
    let definitions = Definitions::of(&TABLES);
    for table in definitions.tables() {
        let text = table.show(None);
        let again = Definitions::of(&[&text]);
        assert_eq!(again.table(&table.name), Some(table), "{text}");
    }
    let posts = definitions.table("posts").unwrap().show(Some(5));
    for line in [
        "  `id` bigint(20) unsigned NOT NULL AUTO_INCREMENT,",
        "  `state` enum('draft','live') NOT NULL DEFAULT 'draft',",
        "  `body` longtext NOT NULL,",
        "  `seen` timestamp NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,",
        "  KEY `title` (`title`(10)),",
        ") ENGINE=InnoDB AUTO_INCREMENT=5 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci",
    ] {
        assert!(posts.contains(line), "{line} in {posts}");
    }
}

#[test]
fn a_select_names_its_columns_and_says_their_types() {
    let steps =
        steps("SELECT id, price, COUNT( 1 ), title t FROM posts WHERE title = ? LIMIT 2, 3");
    let [step] = steps.as_slice() else {
        panic!("one step")
    };
    assert_eq!(
        step.sql,
        "SELECT \"posts\".\"id\" AS \"id\", \"posts\".\"price\" AS \"price\", count(1) AS \"COUNT( 1 )\", \
         \"posts\".\"title\" AS \"t\" FROM \"posts\" AS \"posts\" WHERE \"posts\".\"title\" = ?1 LIMIT 3 OFFSET 2"
    );
    let Answers::Rows(columns) = &step.answers else {
        panic!("rows")
    };
    let said: Vec<_> = columns
        .iter()
        .map(|c| (c.name.as_str(), c.kind.wire, c.kind.decimals))
        .collect();
    assert_eq!(
        said,
        [
            ("id", wire::LONGLONG, 0),
            ("price", wire::DECIMAL, 2),
            ("COUNT( 1 )", wire::LONGLONG, 0),
            ("t", wire::VAR_STRING, 0)
        ]
    );
}

#[test]
fn two_sides_of_other_types_meet_as_in_mysql() {
    let condition = |text: &str| {
        let all = sql(&format!("SELECT 1 FROM posts p JOIN codes c WHERE {text}"));
        all.split_once(" WHERE ").unwrap().1.replace('"', "")
    };
    assert_eq!(condition("p.title < 5"), "mysql_number(p.title) < 5");
    assert_eq!(condition("p.id = ?"), "p.id = ?1");
    assert_eq!(condition("p.day = ?"), "p.day = ?1");
    assert_eq!(
        condition("p.title = p.body"),
        "(p.title = p.body AND CAST(lower(p.title) AS BLOB) = CAST(lower(p.body) AS BLOB))"
    );
    assert_eq!(
        condition("LOWER(p.title) = ?"),
        "mysql_lower(p.title) COLLATE NOCASE = ?1"
    );
    assert_eq!(condition("c.code = ?"), "c.code = ?1");
    assert_eq!(condition("c.code = p.title"), "c.code = p.title");
    assert_eq!(
        condition("BINARY p.title = ?"),
        "p.title COLLATE BINARY = ?1"
    );
    assert_eq!(
        condition("p.title LIKE ?"),
        "(p.title >= ?1 AND p.title < ?2 AND mysql_like(lower(p.title), lower(?3), '\\'))"
    );
    assert_eq!(
        condition("p.id IN (1, 2) AND (p.views || p.id)"),
        "p.id IN (1, 2) AND (p.views OR p.id)"
    );
    assert_eq!(
        condition("p.day + INTERVAL 1 MONTH > NOW()"),
        "(mysql_add(p.day, 1, 'MONTH') || ' 00:00:00') > ?1"
    );
}

#[test]
fn a_thousand_terms_are_no_deeper_than_one() {
    let terms = vec!["id = 1"; 1_000].join(" OR ");
    let text = sql(&format!("SELECT 1 FROM posts WHERE {terms}"));
    assert!(!text.contains("(("), "{}", &text[..200]);
}

#[test]
fn an_update_asks_for_rows_that_change() {
    assert_eq!(
        sql("UPDATE posts SET title = ?, views = 5 WHERE id = 3").replace('"', ""),
        "UPDATE posts SET title = ?1, views = 5, seen = ?2 WHERE posts.id = 3 AND \
         mysql_differs(mysql_row(posts.rowid), (posts.title COLLATE BINARY IS NOT ?1 OR posts.views IS NOT 5), 0)"
    );
}

#[test]
fn an_insert_converts_its_values_before_they_are_bound() {
    let steps = steps("INSERT INTO meta (post_id, name) VALUES (?, ?), (7, 'x')");
    let values: Vec<_> = steps[0]
        .parameters
        .iter()
        .take(2)
        .map(|p| {
            p.value(&["12abc".into(), "y".repeat(300).as_str().into()], &MOMENT)
                .unwrap()
        })
        .collect();
    assert_eq!(values, [Value::Integer(12), "y".repeat(255).into()]);
    assert!(steps[0].answers.has_made_ids(&[]));
}

#[test]
fn what_is_not_known_to_mean_the_same_is_refused_by_name() {
    for (statement, number) in [
        ("SELECT nothing FROM posts", 1054),
        ("SELECT * FROM nothing", 1146),
        ("SELECT * FROM other.posts", 1049),
        ("SELECT id FROM posts, meta", 1052),
        ("SELEC 1", 1064),
        ("DROP TEMPORARY TABLE posts", 1051),
        ("CREATE TABLE posts (id int)", 1050),
        ("DELETE FROM posts WHERE (@a := 1)", 1235),
        ("SELECT MATCH (title) AGAINST ('x') FROM posts", 1191),
        ("SELECT 0 AND GET_LOCK('a', 1)", 1235),
        ("INSERT INTO posts (id, nope) VALUES (1, 2)", 1054),
        ("INSERT INTO posts (id) VALUES (1, 2)", 1136),
        ("DROP TABLE nothing", 1051),
        (
            "CREATE EVENT a ON SCHEDULE EVERY 1 DAY DO DELETE FROM posts",
            1235,
        ),
    ] {
        assert_eq!(refused(statement), number, "{statement}");
    }
}

#[test]
fn show_tells_what_the_definition_says() {
    let definitions = Definitions::of(&TABLES);
    let rows = |sql: &str| match plan(sql, &context(&definitions)) {
        Plan::Rows { rows, .. } => rows,
        other => panic!("{sql}: {other:?}"),
    };
    let tables = rows("SHOW TABLES LIKE 'p%'");
    assert_eq!(tables, [vec![Value::from("posts")]]);
    assert_eq!(rows("SHOW TABLES LIKE 'wp\\_%'"), Vec::<Vec<Value>>::new());
    let described = rows("DESCRIBE posts");
    let id: Vec<Value> = ["id", "bigint(20) unsigned", "NO", "PRI"]
        .map(Value::from)
        .into();
    assert_eq!(described[0][..4], id);
    let keys = rows("SHOW INDEX FROM `posts`");
    assert_eq!(
        (&keys[1][2], &keys[1][7]),
        (&Value::from("title"), &Value::Integer(10))
    );
    assert_eq!(
        rows("SHOW FULL COLUMNS FROM codes")[0][2],
        Value::from("utf8mb4_bin")
    );
}

#[test]
fn a_change_of_the_catalogue_alone_copies_no_row() {
    for (change, copies) in [
        (
            "MODIFY state enum('draft','live','gone') NOT NULL DEFAULT 'draft'",
            false,
        ),
        (
            "MODIFY state enum('live','gone') NOT NULL DEFAULT 'live'",
            true,
        ),
        ("ALTER views DROP DEFAULT", false),
        ("ALTER views SET DEFAULT 1", true),
        ("ALTER body SET DEFAULT ''", true),
    ] {
        let sql = sql(&format!("ALTER TABLE posts {change}"));
        assert_eq!(sql.contains("DROP TABLE"), copies, "{change}");
    }
}

#[test]
fn a_time_with_an_index_is_sought_by_its_bare_column() {
    let definitions = Definitions::of(&["CREATE TABLE t (at time, KEY (at))"]);
    let Plan::Run(steps) = plan("SELECT 1 FROM t WHERE at = ?", &context(&definitions)) else {
        panic!("a query")
    };
    assert!(
        steps[0].sql.contains(r#"("t"."at" = mysql_fit("#),
        "{}",
        steps[0].sql
    );
}
