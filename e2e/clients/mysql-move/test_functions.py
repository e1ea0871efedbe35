"""Stored functions in queries, and the declared types of their arguments and results."""

from harness.servers import CONCURRENT
from harness.sessions import SqlError
from moving import Compared

TYPES = [
    ("DECIMAL(8,3)", "1.5"),
    ("DECIMAL(30,4)", "12345678901234567890.12345"),
    ("BIGINT UNSIGNED", "18446744073709551614"),
    ("FLOAT", "1.5"),
    ("DATE", "'2024-2-9'"),
    ("DATETIME(3)", "'2024-02-09 10:00:00.5'"),
    ("TIMESTAMP", "'2024-02-09 10:00:00'"),
    ("TIME", "'1:2:3'"),
    ("YEAR", "24"),
    ("ENUM('b','it''s')", "2"),
    ("SET('b','a') CHARACTER SET utf8mb4 COLLATE utf8mb4_bin", "'a,b'"),
    ("BIT(9)", "65"),
    ("BINARY(3)", "'a'"),
    ("VARCHAR(3) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin", "'A'"),
]


class Functions(Compared):
    arguments = CONCURRENT

    def test_values_keep_their_declared_types(self) -> None:
        self.same("SET time_zone = '+03:00'")
        for at, (kind, value) in enumerate(TYPES):
            with self.subTest(kind):
                self.same(
                    f"CREATE FUNCTION same{at}(x {kind}) RETURNS {kind} RETURN x",
                    f"SELECT same{at}({value}), same{at}(NULL), same{at}({value}) = {value}",
                )

    def test_calls_in_each_clause(self) -> None:
        self.same(
            "CREATE TABLE t (id INT PRIMARY KEY)",
            "INSERT INTO t VALUES " + ", ".join(f"({n})" for n in range(40)),
            "CREATE FUNCTION half(x TINYINT) RETURNS INT RETURN x DIV 2",
            "CREATE FUNCTION below(x INT) RETURNS INT RETURN (SELECT COUNT(*) FROM t WHERE id < half(x))",
            "CREATE FUNCTION picky(x INT) RETURNS INT BEGIN WHILE x IS NULL DO SET x = x; END WHILE;"
            " IF x = 5 THEN SIGNAL SQLSTATE '45000'; END IF; RETURN x; END",
            "CREATE VIEW v AS SELECT id, half(id) AS h FROM t",
        )
        self.primary.converge()
        for session in (self.ours, self.through_replica):
            self.same(
                "SELECT id, below(id) FROM t WHERE half(id) > 16 ORDER BY half(id) DESC, id",
                "SELECT half(id), COUNT(*) FROM t WHERE id < 5 GROUP BY half(id) ORDER BY 1",
                "SELECT h FROM v WHERE id = tidegate.half(9)",
                "SELECT picky(half(id)) FROM t WHERE id < 9 ORDER BY id",
                "SELECT id <> 5 AND picky(id) FROM t WHERE id < 9 ORDER BY id",
                "SELECT id FROM t WHERE picky(id) = 2 ORDER BY id LIMIT 1",
                "SELECT SUM(picky(id)) FROM t",
                "SELECT IF(1, 2, half(999))",
                "SELECT half(999)",
                "SELECT half()",
                "SELECT missing(1)",
                "BEGIN",
                "SELECT id FROM t WHERE half(id) = 3 ORDER BY id FOR UPDATE",
                "COMMIT",
                on=session,
            )

    def test_a_constant_call_fails_only_if_a_row_reaches_it(self) -> None:
        body = "BEGIN SIGNAL SQLSTATE '45000'; RETURN x; END"
        self.same(
            "CREATE TABLE few (id INT PRIMARY KEY, u INT UNIQUE, v INT)",
            f"CREATE FUNCTION fails(x INT) RETURNS INT READS SQL DATA {body}",
            f"CREATE FUNCTION surely_fails(x INT) RETURNS INT DETERMINISTIC {body}",
        )
        for change in "BEGIN", "INSERT few VALUES (1, 1, 1), (2, 2, 2)", "COMMIT":
            self.same(
                change,
                "UPDATE few SET v = v WHERE u = fails(4) ORDER BY id DESC LIMIT 2",
                "DELETE FROM few WHERE id = fails(4)",
                "SELECT id FROM few WHERE v = 9 AND u = fails(fails(4))",
                "SELECT fails(4), surely_fails(4) FROM few WHERE v = 9",
                "SELECT fails(4) FROM few a JOIN few b USING (v)",
                "SELECT id FROM few WHERE id = surely_fails(4)",
            )

    def test_effects_happen_once_or_not_at_all(self) -> None:
        self.same(
            "CREATE TABLE log (n INT PRIMARY KEY)",
            "CREATE FUNCTION bump(x DOUBLE) RETURNS INT BEGIN SET @n = @n + 1; RETURN @n; END",
            "CREATE FUNCTION put(x INT) RETURNS INT BEGIN INSERT INTO log VALUES (x); RETURN x; END",
            "SET @n = 0, @z = 0",
            "SELECT bump(1), bump(1), IF(@z < 0, bump(1), 0), @z < 0 AND bump(1), bump(RAND())",
            "SELECT @n",
            "SELECT put(1), put(2)",
            "SELECT put(3), put(1)",
            "SELECT n FROM log ORDER BY n",
        )
        self.refused("SELECT bump(n) FROM log")
        self.same("SELECT @n, bump(@n)", "SET @n = @n + bump(1)", "SELECT @n, put(9), @n")
        for sql in "SELECT bump(1), @n", "SET @a = bump(1) + @n", "SELECT @n := 1, bump(1)":
            self.assertIn("@n", self.refused(sql))

    def test_each_row_passes_a_random_value_of_its_own(self) -> None:
        self.same(
            "CREATE TABLE items (n INT PRIMARY KEY)",
            "INSERT items VALUES " + ", ".join(f"({n})" for n in range(70)),
            "CREATE TABLE marked (mark BINARY(16) PRIMARY KEY, n INT)",
            "CREATE FUNCTION packed(x CHAR(36)) RETURNS BINARY(16) DETERMINISTIC RETURN UNHEX(REPLACE(x, '-', ''))",
            "CREATE FUNCTION echo(x TEXT, n INT) RETURNS TEXT RETURN CONCAT(x, ' ', n)",
        )
        for session in (self.ours, self.through_replica):
            self.same(
                "INSERT marked SELECT packed(UUID()), n FROM items",
                "INSERT marked SELECT packed(UUID()), SUM(n) FROM items GROUP BY n % 3",
                "UPDATE marked SET mark = packed(UUID()) WHERE n < 3",
                "SELECT LENGTH(packed(UUID())), SUM(n) FROM items",
                "SELECT COUNT(DISTINCT echo(RAND(), 1)), COUNT(DISTINCT echo(HEX(RANDOM_BYTES(40)), n)) FROM items",
                "SELECT COUNT(DISTINCT packed(u)) FROM (SELECT UUID() AS u FROM items LIMIT 50) s",
                "SELECT COUNT(DISTINCT echo(UUID(), n)) FROM items WHERE LENGTH(echo('', n)) = 2",
                "BEGIN",
                "DELETE FROM marked WHERE mark = packed(UUID())",
                "INSERT marked SELECT packed(UUID()), n FROM items",
                "COMMIT",
                "SELECT COUNT(*), SUM(n) FROM marked",
                on=session,
            )
        self.assertIn("UUID_SHORT", self.refused("SELECT echo(UUID_SHORT(), n) FROM items"))

    def test_a_new_table_takes_the_results_of_functions(self) -> None:
        self.same(
            "CREATE TABLE prices (id INT PRIMARY KEY, price DECIMAL(6,2))",
            "INSERT prices VALUES (1, 1.5), (2, NULL), (3, 4)",
            "CREATE FUNCTION share(x INT) RETURNS DECIMAL(8,3) RETURN (SELECT price / 8 FROM prices WHERE id = x)",
            "CREATE PROCEDURE stage(k INT) CREATE TEMPORARY TABLE made SELECT k, share(id) FROM prices WHERE id >= k",
        )
        query = "SELECT id, share(id) AS s FROM prices ORDER BY id"
        for session in (self.ours, self.through_replica):
            for begin in "DO 0", "BEGIN":
                for create in (
                    f"CREATE TABLE made {query}",
                    f"CREATE TEMPORARY TABLE made (serial INT AUTO_INCREMENT PRIMARY KEY, KEY (s)) {query}",
                    f"CREATE TABLE made (s DECIMAL(8,3) NOT NULL) {query}",
                    "CREATE TEMPORARY TABLE made (UNIQUE (s)) SELECT share(1) AS s FROM prices",
                    "CALL stage(2)",
                ):
                    with self.subTest(create, begin=begin):
                        self.same("DROP TABLE IF EXISTS made", begin, create, "COMMIT", "SELECT * FROM made", on=session)
            self.same("DROP TABLE IF EXISTS made", on=session)
        self.assertIn("rename", self.refused("CREATE OR REPLACE TABLE prices SELECT share(1) AS s"))
        self.same("SELECT * FROM prices ORDER BY id")
        self.refused(f"CREATE TABLE ruled (CHECK (share(id) > 0)) {query}")

    def test_a_query_has_one_time_and_one_snapshot(self) -> None:
        self.same(
            "CREATE TABLE counter AS SELECT 1 AS n",
            "CREATE FUNCTION clock() RETURNS DATETIME(6) RETURN NOW(6)",
            "CREATE FUNCTION seen() RETURNS INT RETURN (SELECT n FROM counter)",
            "CREATE FUNCTION pause() RETURNS INT RETURN SLEEP(0.5)",
            "SELECT clock() = NOW(6), clock() = clock()",
            "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
            "BEGIN",
        )
        query, count = self.ours.start("SELECT seen(), pause(), seen()"), 1
        while not query.done():
            self.through_replica.run("UPDATE counter SET n = n + 1")
            count += 1
        [(before, _, after)] = query.result()
        self.assertEqual(before, after)
        self.assertEqual(self.ours.value("SELECT seen()"), count)
        self.ours.script("UPDATE counter SET n = 0", "ROLLBACK")
        self.assertEqual(self.ours.value("SELECT seen()"), count)

    def test_a_statement_of_several_queries_is_whole(self) -> None:
        self.same(
            "CREATE TABLE notes (n INT PRIMARY KEY)",
            "CREATE FUNCTION note(x INT) RETURNS INT BEGIN INSERT notes VALUES (x); SET @m = @m + 1; RETURN x; END",
            "CREATE PROCEDURE narrow(a INT, b INT) BEGIN DECLARE x TINYINT; SELECT note(999) INTO x; END",
        )
        for begin in "DO 0", "BEGIN":
            for sql in (
                "SET @a = note(1), @b = note(1)",
                "SET @a = @b, @c = note(1), @b = @a",
                "SET @a = note(1), sql_mode = 'bad'",
                "SET sql_mode = CONCAT('bad', note(1))",
                "SET @a = note(1), autocommit = 1",
                "SELECT note(1) INTO @a, @b",
                "SELECT note(1), note(2) INTO @a, @b",
                "CALL narrow(note(1), note(1))",
                "CALL narrow(note(1), note(2))",
            ):
                with self.subTest(sql, begin=begin):
                    self.same("SET @a = 7, @b = 8", "TRUNCATE notes", begin, sql, "COMMIT")
                    self.same("SELECT @a, @b, SUM(n) FROM notes")

    def test_into_assigns_one_column_after_another(self) -> None:
        self.same("CREATE TABLE single (n INT(4) ZEROFILL)", "INSERT single VALUES (7)")
        function = (
            "CREATE OR REPLACE FUNCTION selected(a INT, b TEXT, z DECIMAL(6,2), v VARCHAR(9)) RETURNS TEXT"
            " BEGIN SET @u = 3; SELECT {}; RETURN CONCAT_WS(' ', a, b, v); END"
        )
        call = "SELECT selected(1, '5', 2, '')"
        for query in (
            "a + 1, a INTO a, b",
            "b, a * 2, (SELECT MAX(a + n) FROM single) INTO a, b, v",
            "@u + 1, @u * 2 INTO @u, b",
            "a + 1, SUM(a) INTO a, b FROM single WHERE n > a",
            "CONCAT(z), z INTO b, v",
            "CONCAT(n), n INTO b, v FROM single",
        ):
            with self.subTest(query):
                self.same(function.format(query), call)
        self.ours.run(function.format("a + 1, a + n INTO a, b FROM single"))
        self.assertIn("earlier column", self.refused(call))
        self.ours.run(function.format("n INTO b FROM single"))
        self.assertIn("ZEROFILL", self.refused(call))
        self.assertIn("ZEROFILL", self.refused("CREATE PROCEDURE padded(z INT(4) ZEROFILL) SET @z = z"))

    def test_a_lost_transaction_stays_lost_after_a_call(self) -> None:
        self.ours.script(
            "CREATE TABLE stale AS SELECT 1 AS n",
            "CREATE FUNCTION peek() RETURNS INT RETURN (SELECT n FROM stale)",
            "START TRANSACTION WITH CONSISTENT SNAPSHOT",
            "SELECT n FROM stale",
        )
        self.through_replica.run("UPDATE stale SET n = 2")
        for sql in "UPDATE stale SET n = 3", "SET @n = peek()", "UPDATE stale SET n = 4":
            self.refused(sql, 1213)

    def test_calls_agree_in_a_transaction_that_has_written(self) -> None:
        self.ours.script(
            "CREATE TABLE accounts (id INT PRIMARY KEY, n INT)",
            "INSERT accounts VALUES (1, 0), (2, 0)",
            "CREATE TABLE marks (n INT)",
            "CREATE FUNCTION balance(x INT) RETURNS INT BEGIN DECLARE i INT DEFAULT 0;"
            " WHILE ABS(i) < 50 DO SET i = i + 1; END WHILE; RETURN (SELECT n FROM accounts WHERE id = x); END",
            "CREATE PROCEDURE transfer(i INT) WHILE i > 0 DO"
            " UPDATE accounts SET n = n + IF(id = 1, 1, -1); SET i = i - 1; END WHILE",
        )
        total = "SELECT SUM(balance(id)) FROM accounts"
        transfers = self.through_replica.start("CALL transfer(30)")
        while not transfers.done():
            self.ours.script("ROLLBACK", "BEGIN", "INSERT marks VALUES (1)")
            try:
                self.assertEqual(self.ours.value(total), 0)
            except SqlError as error:
                self.assertEqual(error.code, 1213)
        transfers.result()
        self.ours.script("ROLLBACK", "BEGIN", "INSERT accounts VALUES (3, 5)")
        self.assertEqual(self.ours.value(total), 5)

    def test_limits(self) -> None:
        self.ours.run("CREATE FUNCTION d0(x LONGTEXT) RETURNS LONGTEXT RETURN x")
        for depth in range(1, 17):
            self.ours.run(f"CREATE FUNCTION d{depth}(x INT) RETURNS INT RETURN d{depth - 1}(x) + 1")
        self.assertEqual(self.ours.value("SELECT d15(0)"), 15)
        self.refused("SELECT d16(0)")
        self.refused("SELECT d0(REPEAT('x', 1 << 20))", 3170)
        self.assertEqual(self.ours.value("SELECT LENGTH(d0(REPEAT('x', 100000)))"), 100000)
        self.ours.run("CREATE FUNCTION wide(x INT) RETURNS LONGTEXT RETURN REPEAT('x', 1000000)")
        eight = " UNION ".join(f"SELECT {n} AS n" for n in range(8))
        self.assertEqual(self.ours.value(f"SELECT COUNT(wide(n)) FROM ({eight}) s"), 8)
        self.refused(f"SELECT COUNT(wide(n)) FROM ({eight} UNION SELECT 8) s", 3170)
        self.same("CREATE FUNCTION again() RETURNS INT RETURN again()", "SELECT again()")

    def test_a_client_cannot_vouch_for_a_value(self) -> None:
        self.ours.run("CREATE TABLE checked (s VARCHAR(2), j JSON, d DATE)")
        for column, kind, code in (
            ("s", "varchar(2)", 1406),
            ("j", "json", 3140),
            ("d", "date", 1292),
        ):
            parts = (column, kind, "", "", "", "", "utf8mb4", "utf8mb4_bin")
            word = "t" + "_".join(part.encode().hex() for part in parts)
            self.refused(
                f"INSERT INTO checked ({column}) VALUES (tidegate_typed({word}, 'wrong'))",
                code,
            )
