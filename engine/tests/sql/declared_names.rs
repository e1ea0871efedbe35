//! Names with capitals, as programs and their tools use them: whatever they ask, change or drop, a node
//! answers like SQLite, and a replica like its primary.

use crate::inspected::Bench;

/// As migration tools write it: names in quotes, in every case, and all that hangs on a table.
const SCHEMA: &str = r#"
    CREATE TABLE "User" ("id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, "eMail" TEXT NOT NULL UNIQUE)
    CREATE TABLE "Post" ("id" INTEGER PRIMARY KEY AUTOINCREMENT, "title" TEXT, "authorId" INTEGER, CONSTRAINT "Post_authorId_fkey" FOREIGN KEY ("authorId") REFERENCES "User" ("id") ON DELETE CASCADE)
    CREATE TABLE [Odd "Name] (`Key` TEXT PRIMARY KEY, Parent REFERENCES "User")
    CREATE TABLE lower (a, b)
    CREATE UNIQUE INDEX "Post_title_key" ON "Post" ("title", "authorId")
    CREATE INDEX "byAuthor" ON "Post" ("authorId") WHERE "title" IS NOT NULL
    CREATE VIEW "PostsByUser" AS SELECT "eMail", count(*) AS "postCount" FROM "User" JOIN "Post" ON "Post"."authorId" = "User"."id" GROUP BY 1
    CREATE TRIGGER "postTouched" AFTER UPDATE ON "Post" BEGIN UPDATE "User" SET "eMail" = "eMail" || '.' WHERE "User"."id" = new."authorId"; END
    INSERT INTO "User" ("eMail") VALUES ('a@b'), ('c@d')
    INSERT INTO "Post" ("title", "authorId") VALUES ('one', 1), ('two', 2), ('three', 2)
    DELETE FROM "Post" WHERE "Post"."title" = 'three'
"#;

#[tokio::test]
async fn what_is_asked_of_the_schema_is_answered_as_by_sqlite_on_every_node() {
    let mut bench = Bench::new().await;
    bench.alike("").await;
    bench.alike(SCHEMA).await;
    // The row id of the schema table, its name as an alias, and joins that leave rows out.
    for query in [
        "SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 'sqlite_sequence' ORDER BY rowid",
        "SELECT sqlite_master.name FROM main.sqlite_master WHERE sqlite_master.name = 'Post'",
        "SELECT count(*) FROM sqlite_master WHERE name = 'post'",
        // Rows are made for the first name alone, and for the second all of them.
        "SELECT type, name, sql FROM sqlite_master WHERE tbl_name = 'post' COLLATE NOCASE ORDER BY name",
        "SELECT tbl_name FROM sqlite_master WHERE name = 'sqlite_autoindex_User_1'",
        "SELECT (SELECT sql FROM sqlite_master WHERE name = column1) FROM (VALUES ('Post'), ('User'), (NULL), ('Post'))",
        "SELECT m.name FROM lower LEFT JOIN sqlite_master AS m ON m.type = 'view'",
        "SELECT u.\"id\", m.name FROM \"User\" u LEFT JOIN sqlite_master m ON m.name = 'Post' AND u.\"id\" = 2",
        "SELECT name FROM (SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master) \
         WHERE name = 'Post' AND type IN ('table', 'view')",
        "SELECT count(*) FROM sqlite_master a JOIN sqlite_master b ON b.tbl_name = a.name",
        "SELECT EXISTS (SELECT 1 FROM pragma_table_list WHERE name = 'PostsByUser')",
        "SELECT (SELECT max(seq) FROM sqlite_sequence WHERE name = 'Post')",
        "SELECT name FROM pragma_table_info('post') ORDER BY cid",
        "PRAGMA table_list(\"Post\")",
        "PRAGMA main.index_info('BYAUTHOR')",
        "PRAGMA index_list(absent)",
    ] {
        bench.same(query).await;
    }
    bench
        .run("CREATE TABLE \"CopyOf\" AS SELECT name, sql FROM sqlite_master WHERE name = 'lower'")
        .await;
    bench.same("SELECT name FROM \"CopyOf\"").await;
    bench.alike("").await;
}

#[tokio::test]
async fn rows_are_changed_in_the_words_of_query_builders() {
    let mut bench = Bench::new().await;
    bench.alike(SCHEMA).await;
    for statement in [
        // Drizzle, Prisma, Rails and Django name the table before each column.
        r#"update "Post" set "title" = 'x' where "Post"."id" = 1"#,
        r#"update "Post" set "title" = 'y' where "Post"."id" in (select "Post"."id" from "Post" where "Post"."title" = 'x')"#,
        r#"UPDATE `main`.`Post` SET `title` = 'z' WHERE (`main`.`Post`.`id` = 1 AND 1=1) RETURNING `id` AS `id`, `title` AS `title`"#,
        r#"UPDATE "Post" AS "P" SET "title" = upper("P"."title") FROM "User" AS "U" WHERE "P"."authorId" = "U"."id" AND "U"."id" = 2"#,
        r#"UPDATE "Post" SET "title" = "User"."eMail" FROM "User" WHERE "Post"."authorId" = "User"."id" AND EXISTS (SELECT 1 FROM "Post" "Q" WHERE "Q"."id" = "Post"."id")"#,
        r#"UPDATE "Post" SET "title" = (SELECT "User"."eMail" FROM "User" WHERE "User"."id" = "Post"."authorId")"#,
        r#"insert into "User" ("id", "eMail") values (1, 'q') on conflict ("id") do update set "eMail" = excluded."eMail" || "User"."eMail" where "User"."id" = 1 returning "User"."id", "eMail""#,
        r#"INSERT INTO "User" AS "U" ("eMail") VALUES ('c@d.') ON CONFLICT ("eMail") DO UPDATE SET "eMail" = "U"."eMail" || '!'"#,
        r#"INSERT OR IGNORE INTO "Post" ("title", "authorId") SELECT "User"."eMail", "User"."id" FROM "User""#,
        r#"DELETE FROM "Post" WHERE "Post"."id" IN (SELECT "U0"."id" FROM "Post" "U0" WHERE "U0"."authorId" = 2) AND "Post"."title" <> 'w' RETURNING "Post"."id""#,
        r#"DELETE FROM "Post" AS "P" WHERE NOT EXISTS (SELECT 1 FROM "User" WHERE "User"."id" = "P"."authorId")"#,
        r#"WITH "Old" AS (SELECT "User"."id" FROM "User" WHERE "User"."id" > 1) DELETE FROM "User" WHERE "User"."id" IN (SELECT "id" FROM "Old")"#,
        r#"UPDATE sqlite_sequence SET seq = 40 WHERE name = 'Post'"#,
        r#"INSERT INTO "Post" ("title") VALUES ('after 40')"#,
        r#"DELETE FROM sqlite_sequence WHERE name IN ('User')"#,
        r#"INSERT INTO sqlite_sequence (name, seq) VALUES ('User', 70)"#,
        r#"INSERT INTO "User" ("eMail") VALUES ('after 70')"#,
    ] {
        bench.same(statement).await;
        for table in ["User", "Post"] {
            bench
                .same(&format!("SELECT * FROM \"{table}\" ORDER BY \"id\""))
                .await;
        }
    }
    bench.alike("").await;
}

#[tokio::test]
async fn a_violated_constraint_names_its_columns_as_sqlite_does() {
    let mut bench = Bench::new().await;
    bench.alike(SCHEMA).await;
    for statement in [
        r#"INSERT INTO "User" ("eMail") VALUES ('a@b')"#,
        r#"INSERT INTO "User" ("eMail") VALUES (NULL)"#,
        r#"INSERT INTO "Post" ("id") VALUES (1)"#,
        r#"INSERT INTO "Post" ("title", "authorId") VALUES ('one', 1)"#,
    ] {
        bench.fails_alike(statement).await;
    }
}

#[tokio::test]
async fn migrations_rebuild_rename_and_drop_what_has_capitals() {
    let mut bench = Bench::new().await;
    bench.alike(SCHEMA).await;
    // Prisma and Django; Drizzle with its own quotes.
    let rebuild = |new: &str, quote: char| {
        r#"
        PRAGMA foreign_keys=OFF
        BEGIN
        CREATE TABLE "NEW" ("id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, "headLine" TEXT, "authorId" INTEGER, CONSTRAINT "Post_authorId_fkey" FOREIGN KEY ("authorId") REFERENCES "User" ("id") ON DELETE SET NULL ON UPDATE CASCADE)
        INSERT INTO "NEW" ("id", "headLine", "authorId") SELECT "id", "OLD", "authorId" FROM "Post"
        DROP TABLE "Post"
        ALTER TABLE "NEW" RENAME TO "Post"
        CREATE UNIQUE INDEX "Post_headLine_key" ON "Post"("headLine")
        COMMIT
        PRAGMA foreign_keys=ON
        INSERT INTO "Post" ("headLine") VALUES ('TEXT OF IT')
        "#
        .replace("NEW", new)
        .replace('"', &quote.to_string())
    };
    bench.run("DROP VIEW \"PostsByUser\"").await;
    let first = rebuild("new_Post", '"')
        .replace("OLD", "title")
        .replace("TEXT OF IT", "a");
    bench.alike(&first).await;
    let second = rebuild("__new_Post", '`')
        .replace("OLD", "headLine")
        .replace("TEXT OF IT", "b");
    bench.alike(&second).await;
    for step in [
        r#"ALTER TABLE "Post" RENAME COLUMN "headLine" TO "subTitle""#,
        r#"ALTER TABLE "Post" ADD COLUMN "publishedAt" DATETIME"#,
        r#"CREATE TRIGGER "onPost" AFTER INSERT ON "Post" WHEN new."authorId" IS NOT NULL BEGIN UPDATE "Post" SET "publishedAt" = 5 WHERE "Post"."id" = new."id"; END"#,
        r#"INSERT INTO "Post" ("subTitle", "authorId") VALUES ('c', 1)"#,
        r#"DROP TRIGGER "onPost""#,
        r#"ALTER TABLE "Post" DROP COLUMN "publishedAt""#,
        r#"ALTER TABLE "User" RENAME TO "Account""#,
        r#"ALTER TABLE "Account" ADD COLUMN "fullName" TEXT"#,
        r#"INSERT INTO "Account" ("eMail") VALUES ('e@f')"#,
        r#"DROP INDEX "Post_headLine_key""#,
        r#"DROP TABLE IF EXISTS "Odd ""Name""#,
        r#"CREATE TABLE "post tags" ("Post" INTEGER, "TagName")"#,
        r#"DROP TRIGGER IF EXISTS "onPost""#,
        r#"DROP TABLE "Post""#,
        r#"CREATE TABLE post ("Id" INTEGER PRIMARY KEY)"#,
    ] {
        bench.alike(step).await;
    }
}

#[tokio::test]
async fn names_outlive_a_restart_a_snapshot_and_a_promotion() {
    let mut bench = Bench::new().await;
    bench.alike(SCHEMA).await;
    // The engine folds the name in the text, so that only the row beside knows it.
    bench
        .alike("ALTER TABLE \"User\" ADD COLUMN \"fullName\" TEXT")
        .await;
    bench.restart();
    bench
        .alike("ALTER TABLE \"Post\" RENAME TO \"Article\"")
        .await;
    bench.replace_replica();
    bench
        .alike("INSERT INTO \"Article\" (\"title\") VALUES ('four')")
        .await;
    bench.promote_replica();
    bench.alike("DROP TRIGGER \"postTouched\"").await;
}

#[tokio::test]
async fn a_directory_of_an_older_version_gets_the_names_from_its_texts() {
    let mut bench = Bench::new().await;
    bench.alike(SCHEMA).await;
    bench
        .run("ALTER TABLE \"Post\" ADD COLUMN \"views\" INTEGER")
        .await;
    bench.forget_names();
    bench.restart();
    bench.alike("").await;
}
