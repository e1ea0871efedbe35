"""Two schemas with their rows, and statements in the manner of object mappers. `{n}` is the size of the largest tables.

The rewrites for speed were written for shapes like those of the first schema. The statements of the second were written
afterwards, from what its pages would show, and no rule was changed for them.
"""

from dataclasses import dataclass


@dataclass
class Schema:
    name: str
    script: str
    shapes: dict[str, str]


def series(count: str) -> str:
    return f"WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {count})"


def scattered(step: int, count: str) -> str:
    """An id from 1 to count that has nothing to do with the order of the rows."""
    return f"1 + i * i % 1000003 * {step} % ({count})"


MOMENT = "datetime(1600000000 + i * (100000000 / {n}), 'unixepoch')"
IDS = ", ".join(str(7 * i) for i in range(1, 1001))
PAIRS = ", ".join(f"({3 * i}, {i % 4})" for i in range(1, 101))

FREIGHT = Schema(
    "freight",
    f"""
    CREATE TABLE client(id INTEGER PRIMARY KEY, name TEXT NOT NULL COLLATE NOCASE, region INT, blocked INT NOT NULL);
    CREATE TABLE parcel(id INTEGER PRIMARY KEY, client INT NOT NULL, grams INT, fee INT, sent TEXT NOT NULL, note TEXT);
    CREATE TABLE scan(id INTEGER PRIMARY KEY, parcel INT NOT NULL, depot INT, courier INT, seen TEXT NOT NULL);
    CREATE TABLE rate(client INT NOT NULL, zone INT NOT NULL, cents INT, PRIMARY KEY (client, zone));
    {series("{n} / 10")} INSERT INTO client SELECT i, printf('%c%c %d', char(97 + i % 26), char(97 + i % 23), i),
        i % 40, i % 19 = 0 FROM s;
    {series("{n}")} INSERT INTO parcel SELECT i, {scattered(7, "{n} / 11")}, {scattered(3, "9000")},
        {scattered(5, "700")}, {MOMENT}, printf('%.*c', i % 60, 'x') FROM s;
    {series("{n}")} INSERT INTO scan SELECT i, (i + 2) / 3, i % 90, {scattered(11, "{n} / 10")}, {MOMENT} FROM s;
    {series("{n} / 3")} INSERT INTO rate SELECT i / 4, i % 4, i % 500 FROM s;
    CREATE INDEX client_name ON client(name);
    CREATE INDEX parcel_client ON parcel(client);
    CREATE INDEX parcel_sent ON parcel(sent);
    CREATE INDEX scan_parcel ON scan(parcel);
    CREATE INDEX scan_seen ON scan(seen);
    CREATE VIEW heavy AS SELECT id, client, grams, sent FROM parcel WHERE grams > 500;
    CREATE VIEW billed AS SELECT client, count(*) AS parcels, sum(fee) AS fees FROM parcel GROUP BY client;
    """,
    {
        "IN a subquery": "SELECT count(*) FROM scan WHERE courier IN (SELECT id FROM client WHERE blocked)",
        "NOT IN a subquery": "SELECT count(*) FROM client WHERE id NOT IN (SELECT client FROM parcel WHERE fee < 70)",
        "IN 1,000 values": f"SELECT count(*) FROM scan WHERE courier IN ({IDS})",
        "IN 100 pairs": f"SELECT * FROM rate WHERE (client, zone) IN (VALUES {PAIRS})",
        "view by key": "SELECT * FROM heavy WHERE id = 777",
        "view in a join": "SELECT h.grams, c.name FROM client c JOIN heavy h ON h.client = c.id WHERE c.id = 78",
        "one group of a view": "SELECT * FROM billed WHERE client = 78",
        "keyset by row value": "SELECT * FROM parcel WHERE (sent, id) < ('2022-01-01', 9) "
        "ORDER BY sent DESC, id DESC LIMIT 20",
        "keyset by OR": "SELECT * FROM parcel WHERE sent < '2022-01-01' OR sent = '2022-01-01' AND id < 9 "
        "ORDER BY sent DESC, id DESC LIMIT 20",
        "page by two columns": "SELECT * FROM parcel ORDER BY sent DESC, fee LIMIT 20",
        "page without an index": "SELECT * FROM parcel ORDER BY grams DESC, id LIMIT 20",
        "page of a union": "SELECT sent, id FROM parcel UNION ALL SELECT seen, id FROM scan "
        "ORDER BY 1 DESC, 2 LIMIT 20",
        "next id": "SELECT coalesce(max(id), 0) + 1 FROM scan",
        "prefix": "SELECT id FROM client WHERE name LIKE 'ka 1%'",
        "join from a range": "SELECT count(*), sum(depot) FROM parcel p JOIN scan s ON s.parcel = p.id "
        "WHERE p.sent < '2020-09-15'",
        "above its average": "SELECT count(*) FROM client c JOIN parcel p ON p.client = c.id WHERE c.region = 3 AND "
        "c.blocked AND p.fee > (SELECT avg(fee) FROM parcel WHERE client = c.id)",
        "sum by month": "SELECT substr(sent, 1, 7), sum(fee) FROM parcel GROUP BY 1",
    },
)

SCHOOL = Schema(
    "school",
    f"""
    CREATE TABLE student(id INTEGER PRIMARY KEY, email TEXT NOT NULL UNIQUE, year INT, left_at TEXT);
    CREATE TABLE course(id INTEGER PRIMARY KEY, title TEXT, teacher_id INT, settings TEXT);
    CREATE TABLE enrolment(student_id INT NOT NULL, course_id INT NOT NULL, PRIMARY KEY (student_id, course_id));
    CREATE TABLE task(id INTEGER PRIMARY KEY, course_id INT NOT NULL, due_at TEXT, points INT);
    CREATE TABLE answer(id INTEGER PRIMARY KEY, task_id INT NOT NULL, student_id INT NOT NULL, state TEXT, grade REAL,
        given_at TEXT);
    {series("{n} / 25")} INSERT INTO student SELECT i, 's' || i || '@example.org', 7 + i % 6,
        iif(i % 15, NULL, '2023-07-01') FROM s;
    {series("{n} / 500")} INSERT INTO course SELECT i, 'course ' || i, i % 70, json_object('public', i % 3) FROM s;
    {series("{n} / 5")} INSERT OR IGNORE INTO enrolment SELECT (i + 4) / 5, {scattered(3, "{n} / 500")} FROM s;
    {series("{n} / 25")} INSERT INTO task SELECT i, 1 + i % ({{n}} / 500), date('2021-01-01', '+' || i % 900 || ' days'),
        5 + i % 20 FROM s;
    {series("{n}")} INSERT INTO answer SELECT i, (i + 24) / 25, {scattered(13, "{n} / 25")},
        iif(i % 12, 'graded', 'waiting'), iif(i % 12, i * 7 % 101 / 10.0, NULL), {MOMENT} FROM s;
    CREATE INDEX enrolment_course ON enrolment(course_id);
    CREATE INDEX task_course ON task(course_id, due_at);
    CREATE INDEX answer_task ON answer(task_id);
    CREATE INDEX answer_student ON answer(student_id);
    CREATE INDEX answer_state ON answer(state);
    CREATE INDEX answer_given ON answer(given_at);
    CREATE VIEW result AS SELECT a.student_id, t.course_id, a.grade * t.points AS score, a.given_at
        FROM answer a JOIN task t ON t.id = a.task_id WHERE a.grade IS NOT NULL;
    """,
    {
        "report card": "SELECT course_id, round(avg(score), 3) FROM result WHERE student_id = 50 GROUP BY course_id",
        "class ranking": "SELECT student_id, rank() OVER (ORDER BY round(sum(score), 3) DESC) FROM result "
        "WHERE course_id = 9 GROUP BY student_id",
        "answers to grade": "SELECT a.id, s.email FROM answer a JOIN task t ON t.id = a.task_id JOIN course c ON "
        "c.id = t.course_id JOIN student s ON s.id = a.student_id WHERE c.teacher_id = 5 AND a.state = 'waiting' "
        "ORDER BY a.given_at LIMIT 25",
        "missing answers": "SELECT t.id FROM enrolment e JOIN task t ON t.course_id = e.course_id "
        "WHERE e.student_id = 50 AND t.id NOT IN (SELECT task_id FROM answer WHERE student_id = 50)",
        "inactive students": "SELECT count(*) FROM student WHERE left_at IS NULL AND id NOT IN "
        "(SELECT student_id FROM answer WHERE given_at > '2023-10-01')",
        "courses with counts": "SELECT c.*, (SELECT count(*) FROM enrolment WHERE course_id = c.id) AS students "
        "FROM course c WHERE settings ->> 'public' = 1 ORDER BY students DESC, id LIMIT 30",
        "latest answer of each": "SELECT count(*) FROM (SELECT row_number() OVER (PARTITION BY student_id ORDER BY "
        "given_at DESC) AS n FROM answer WHERE task_id IN (SELECT id FROM task WHERE course_id = 9)) WHERE n = 1",
        "grade histogram": "SELECT CAST(grade AS INT), count(*) FROM answer GROUP BY 1",
        "classmates": "SELECT DISTINCT s.email FROM enrolment a JOIN enrolment b USING (course_id) JOIN student s "
        "ON s.id = b.student_id WHERE a.student_id = 50",
        "search by address": "SELECT id FROM student WHERE email LIKE '%999%' ORDER BY email LIMIT 10",
        "recent activity": "SELECT * FROM answer ORDER BY given_at DESC, student_id LIMIT 50",
        "count for the pager": "SELECT count(*) FROM (SELECT DISTINCT s.id FROM student s JOIN answer a "
        "ON a.student_id = s.id WHERE a.state = 'waiting' AND s.year = 9) AS subquery",
        "waiting of one student": "SELECT id FROM answer WHERE student_id = 50 AND state = 'waiting'",
        "export of a course": "SELECT a.*, t.due_at FROM task t LEFT JOIN answer a ON a.task_id = t.id "
        "WHERE t.course_id = 9",
    },
)

SCHEMAS = (FREIGHT, SCHOOL)
