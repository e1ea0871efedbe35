"""The language of stored programs, CALL and PREPARE."""

import time
from collections.abc import Callable
from typing import Any

import pymysql
from harness.mysql import MySql
from harness.ports import HOST
from harness.sessions import SqlError
from harness.waiting import DEADLINE_SECONDS
from moving import Compared, OnPair, outcome, reference
from pymysql.constants import CLIENT, COMMAND

# Each body ends with a query or an error, after which the servers agree on the count of a CALL.
BODIES = (
    """DECLARE i, n INT DEFAULT 0;
    a: LOOP SET i = i + 1; IF i = 2 THEN ITERATE a; ELSEIF i > 4 THEN LEAVE a; END IF; SET n = n * 10 + i; END LOOP a;
    WHILE i > 0 DO SET i = i - 2; END WHILE; REPEAT SET n = n + 1; UNTIL n % 5 = 0 END REPEAT; SELECT i, n""",
    """DECLARE v CHAR(1) DEFAULT 'B'; CASE v WHEN 'a' THEN SELECT 1; WHEN 'b' THEN SELECT 2; END CASE;
    IF CASE WHEN v = 'x' THEN 0 ELSE 1 END THEN SELECT IF(1, 'END;', 0); END IF; CASE WHEN 0 THEN DO 1; END CASE""",
    """DECLARE done INT DEFAULT FALSE; DECLARE x DECIMAL(6, 1); DECLARE d DATE;
    DECLARE c CURSOR FOR SELECT price, day FROM t ORDER BY id; DECLARE CONTINUE HANDLER FOR NOT FOUND SET done = TRUE;
    OPEN c; l: LOOP FETCH c INTO x, d; IF done THEN LEAVE l; END IF; SELECT x, d + 0; END LOOP; CLOSE c; CLOSE c""",
    """DECLARE id, t, day INT DEFAULT 7; DECLARE n INT DEFAULT 1; START TRANSACTION;
    INSERT INTO t (id, price) VALUES (id, day); UPDATE t SET id = id + 1 WHERE t.id = id;
    SELECT t.id day, EXTRACT(day FROM DATE '2020-01-01' + INTERVAL day day) FROM t ORDER BY t.id DESC LIMIT n;
    ROLLBACK; SIGNAL SQLSTATE '45000'""",
    """DECLARE EXIT HANDLER FOR 1062 SELECT 'outer';
    BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION SELECT 'any';
    DECLARE CONTINUE HANDLER FOR SQLSTATE '23000' BEGIN
    GET DIAGNOSTICS CONDITION 1 @n = MYSQL_ERRNO, @s = RETURNED_SQLSTATE; SELECT @n, @s; RESIGNAL; END;
    IF (SELECT 1 FROM missing) THEN SELECT 'then'; ELSE SELECT 'else'; END IF;
    INSERT INTO t (id) VALUES (1); END; SELECT 'not reached'""",
    "DECLARE v TINYINT DEFAULT 127; BEGIN DECLARE v TEXT DEFAULT 'in'; SELECT v; END; SET v = v + 1",
    "DECLARE v INT DEFAULT 5; SELECT id INTO v FROM t WHERE 0; SET @a = v, v = @a + 1; SELECT v; SELECT id FROM t INTO v",
    "DECLARE c CONDITION FOR SQLSTATE '45ABC'; SIGNAL c SET MYSQL_ERRNO = 30001, MESSAGE_TEXT = 'no'",
    "SET @q = 'SELECT price FROM t WHERE id = ?', @i = 2; PREPARE s FROM @q; EXECUTE s USING @i; DROP PREPARE s",
    "CALL p()",
    "LEAVE nowhere",
    "DECLARE a, a INT",
    "RETURN 1",
    "SELECT 1 INTO nothing",
    """DECLARE v INT; IF GET_LOCK('l', 0) THEN SET v = RELEASE_LOCK('l'); END IF;
    PREPARE s FROM 'DO 0'; EXECUTE s; SELECT v""",
    "SELEC 1",
    "IF 1 + THEN DO 1; END IF",
    "UPDATE t SET WHERE id = 1",
    "IF 0 THEN SELECT ST_Area(NULL); FLUSH LOGS; END IF; SELECT 1",
    "PREPARE s FROM 'SELECT 1 +'",
)


class Language(Compared):
    def test_a_caller_handles_only_the_warnings_of_the_last_statement(self) -> None:
        """These are the answers of MySQL 8.4."""
        self.ours.run("CREATE PROCEDURE caller() BEGIN DECLARE EXIT HANDLER FOR NOT FOUND SET @h = 1; CALL callee(0); END")
        for last in "", "SET v = 1;", "SET @u = 1;", "IF v THEN DO 0; END IF;", "DO 0;":
            self.ours.script(
                f"CREATE OR REPLACE PROCEDURE callee(v INT) BEGIN SELECT 1 INTO v FROM DUAL WHERE 0; {last} END",
                "SET @h = 0",
                "CALL caller()",
            )
            self.assertEqual(self.ours.value("SELECT @h"), int(not last), last)

    def test_bodies(self) -> None:
        self.same(
            "CREATE TABLE t (id INT PRIMARY KEY, price DECIMAL(6, 2), day DATE)",
            "INSERT INTO t VALUES (1, 1.25, '2020-02-03'), (2, 3, NULL)",
        )
        for body in BODIES:
            with self.subTest(body):
                self.same(
                    "DROP PROCEDURE IF EXISTS p",
                    f"CREATE PROCEDURE p() BEGIN {body}; END",
                    "CALL p",
                )

    def test_parameters_through_a_replica(self) -> None:
        self.same(
            "CREATE PROCEDURE twice(a DECIMAL(5, 2), INOUT b TEXT, OUT c INT) SET b = CONCAT(b, a), c = a * 2",
            "SET @b = 'x', @a = 4",
            "CALL twice(1.5, @b, @c)",
            "PREPARE s FROM 'CALL twice(?, ?, ?)'",
            "EXECUTE s USING @a, @b, @d",
            "SELECT @b, @c, @d",
            "EXECUTE s",
            "DEALLOCATE PREPARE s",
            "EXECUTE s",
            "CALL twice(1, 2, 3)",
            "CALL twice()",
            on=self.through_replica,
        )

    def test_columns_into_variables_of_other_types(self) -> None:
        self.same(
            "CREATE TABLE kinds (b BIT(8), f FLOAT, e ENUM('0', '1'))",
            "INSERT INTO kinds VALUES (49, 1.1, '1')",
            """CREATE PROCEDURE k() BEGIN DECLARE n INT; DECLARE d DOUBLE; DECLARE s TEXT; DECLARE c BIT(8);
            SELECT b, b, f, e INTO n, c, d, s FROM kinds; SET @k = CONCAT_WS(' ', n, c + 0, d, s); END""",
            "CREATE PROCEDURE e(n INT) SELECT e INTO n FROM kinds",
        )
        self.ours.run("CALL k")
        self.assertEqual(self.ours.value("SELECT @k"), "49 49 1.100000023841858 1")
        self.refused("CALL e(0)")

    def test_the_binary_protocol_returns_out_parameters(self) -> None:
        self.same(
            "CREATE FUNCTION more(x INT) RETURNS INT RETURN x + 1",
            "CREATE PROCEDURE outs(INOUT a INT, OUT b TEXT) SET a = more(a), b = 'ebb'",
        )
        for port in reference().mysql_port, self.replica.mysql_port:
            # PyMySQL has no public way to prepare a statement.
            raw: Any = pymysql.connect(
                host=HOST,
                port=port,
                user="app",
                password="secret",
                database="tidegate",
                client_flag=CLIENT.PS_MULTI_RESULTS,
                read_timeout=DEADLINE_SECONDS,
                ssl_disabled=True,
            )
            self.primary.converge()
            with raw:
                raw._execute_command(COMMAND.COM_STMT_PREPARE, "CALL outs(?, ?)")
                prepared, *_ = (raw._read_packet().get_all_data() for _ in range(4))
                # The parameters are the INT 4 and NULL.
                values = bytes.fromhex("00 01000000 02 01 0300 0600 04000000")
                raw._execute_command(COMMAND.COM_STMT_EXECUTE, prepared[1:5] + values)
                *_, end_of_columns, row, _, done = (raw._read_packet().get_all_data() for _ in range(7))
            self.assertEqual((end_of_columns[4] & 0x10, row, done[0]), (0x10, b"\0\0\5\0\0\0\3ebb", 0))

    def test_what_triggers_must_not_hold(self) -> None:
        self.same("CREATE TABLE g (v INT)")
        for body in (
            "SELECT 1",
            "COMMIT",
            "EXECUTE s",
            "SET NEW.v = 1",
            "DO OLD.v",
            "DO NEW.w",
        ):
            self.same(f"CREATE TRIGGER g AFTER INSERT ON g FOR EACH ROW {body}")

    def test_one_query_creates_calls_and_drops(self) -> None:
        sql = """/*!50003 CREATE*/ /*!50003 PROCEDURE m(Size INT) BEGIN -- END;
            SELECT Size, Size + 1; END */; CALL m(2); DROP PROCEDURE m"""
        port, flags = self.primary.mysql_port, CLIENT.MULTI_STATEMENTS
        with pymysql.connect(
            host=HOST, port=port, user="app", client_flag=flags, ssl_disabled=True
        ) as connection:
            cursor = connection.cursor()
            cursor.execute(sql)
            cursor.nextset()
            self.assertEqual([it[0] for it in cursor.description], ["Size", "Size + 1"])
            self.assertEqual(cursor.fetchall(), ((2, 3),))
            self.assertEqual([cursor.nextset() for _ in range(3)], [True, True, None])


class Loops(OnPair):
    def define(self, name: str, body: str) -> None:
        self.ours.run(
            f"CREATE PROCEDURE {name}() BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0; {body}; END"
        )

    def wait(self, has_happened: Callable[[], object]) -> None:
        end = time.monotonic() + DEADLINE_SECONDS
        while not has_happened():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.02)


class Endless(Loops):
    arguments = ("--statement-timeout=1h",)

    def test_kill_and_a_disconnect_end_a_loop(self) -> None:
        # This loop never waits for the engine, so nothing but its turns lets the node look at the socket.
        self.define("busy", "DO GET_LOCK('busy', 0); LOOP SET @a = 1; END LOOP")
        holder = "SELECT IS_USED_LOCK('busy')"
        with MySql(self.primary.mysql_port) as caller:
            call = caller.start("CALL busy")
            self.wait(lambda: self.ours.value(holder))
            self.ours.run(f"KILL QUERY {self.ours.value(holder)}")
            with self.assertRaises(SqlError) as caught:
                call.result()
            self.assertEqual(caught.exception.code, 1317)
        self.wait(lambda: not self.ours.value(holder))
        impatient = pymysql.connect(
            host=HOST,
            port=self.primary.mysql_port,
            user="app",
            read_timeout=1,
            ssl_disabled=True,
        )
        with self.assertRaisesRegex(pymysql.OperationalError, "2013"):
            impatient.cursor().execute("CALL busy")
        self.wait(lambda: not self.ours.value(holder))


class Limits(Loops):
    arguments = ("--statement-timeout=2s",)

    def test_a_loop_without_statements_times_out(self) -> None:
        self.define("spin", "LOOP BEGIN END; END LOOP")
        self.refused("CALL spin", 3024)

    def test_depth(self) -> None:
        self.define("d0", "BEGIN " * 62 + "SELECT 1" + "; END" * 62)
        for depth in range(1, 17):
            self.define(f"d{depth}", f"CALL d{depth - 1}")
        self.assertEqual(outcome(self.ours, "CALL d15"), ([[(1,)], 0], ""))
        self.refused("CALL d16")
        self.refused("CREATE PROCEDURE deep() " + "BEGIN " * 64 + "DO 1" + "; END" * 64)
