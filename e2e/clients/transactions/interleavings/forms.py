"""The tables and the forms of statements, in both dialects.

In a form, $i and $j are ids, $u is a unique number, $a and $b are parts of a key, $n is a value, $w is a text key,
$t is a term of a document, and $s is the session.
"""

from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import NamedTuple

from .script import Key, Mode, Role, Statement, Table

READ, LOCK, WRITE, SCHEMA = Role.READ, Role.LOCK, Role.WRITE, Role.SCHEMA
TERMS = ("ebb", "flow", "tide")
TOTAL = ("CREATE TABLE total (id INT PRIMARY KEY, v INT)", "INSERT INTO total VALUES (1, 0)")


class Keyed(NamedTuple):
    """A table with a column v, and the parts from which its statements are made."""

    name: str
    # The columns that are compared. The first ones are `identity`.
    columns: str
    values: str
    identity: str
    # Conditions on each of its keys, for the row in `values`.
    keys: tuple[str, ...]
    target: str
    # Changes a key, and the row that the new value names.
    move: str
    moved: Key
    parent: tuple[Key, ...] = ()


def probe(table: str, condition: str) -> Key:
    """The check for a duplicate."""
    return Key(table, condition, is_exclusive=False, is_kept=False)


PARENT = Key("parent", "id = $j", is_exclusive=False)
KEYED = (
    Keyed("item", "id, u, v", "$i, $u, $n", "id = {0}", ("id = $i", "u = $u"), "u", "u = $j", probe("item", "u = $j")),
    Keyed(
        "tag", "name, v", "'$w', $n", "name = '{0}'", ("name = '$w'",), "name", "name = 'b'", probe("tag", "name = 'b'")
    ),
    Keyed(
        "pair",
        "a, b, v",
        "$a, $b, $n",
        "a = {0} AND b = {1}",
        ("a = $a AND b = $b",),
        "a, b",
        "b = 2",
        probe("pair", "a = $a AND b = 2"),
    ),
    Keyed("counter", "k, v", "'$w', $n", "k = '{0}'", ("k = '$w'",), "k", "k = 'b'", probe("counter", "k = 'b'")),
    Keyed("parent", "id, v", "$i, $n", "id = {0}", ("id = $i",), "id", "id = $j", probe("parent", "id = $j")),
    Keyed("child", "id, p, v", "$i, $j, $n", "id = {0}", ("id = $i",), "id", "p = $j", PARENT, (PARENT,)),
)


def catalog(mode: Mode, random: Random) -> tuple[Table, ...]:
    """The tables, each in one of its variants."""
    pick = random.choice
    if mode.is_mysql:
        generated = "id INT AUTO_INCREMENT PRIMARY KEY"
        text = "VARCHAR(9) COLLATE utf8mb4_" + pick(["bin", "general_ci", "unicode_ci"])
        number, suffix = "INT", ""
    else:
        generated = "id INTEGER PRIMARY KEY" + pick(["", "", " AUTOINCREMENT"])
        text = "TEXT" + pick(["", " COLLATE NOCASE"])
        number, suffix = pick(["INTEGER", "INT"]), pick(["", "", " WITHOUT ROWID"])
    action = pick(["", "ON DELETE CASCADE", "ON DELETE SET NULL", "ON DELETE CASCADE ON UPDATE CASCADE"])
    definitions = {
        "item": (f"({generated}, u INT UNIQUE, v INT)", "(1, 1, 0), (2, 2, 0), (3, 3, 1)"),
        "tag": (f"(name {text} PRIMARY KEY, v INT){suffix}", "('a', 0), ('e', 1)"),
        "pair": (f"(a INT, b INT, v INT, PRIMARY KEY (a, b)){suffix}", "(1, 1, 0), (2, 1, 1)"),
        "counter": (f"({generated}, k {text} UNIQUE, v INT)", "('a', 0), ('e', 1)"),
        "parent": (f"(id {number} PRIMARY KEY, v INT)", "(1, 0), (2, 0), (3, 1)"),
        "child": (
            f"(id {number} PRIMARY KEY, p INT, v INT, FOREIGN KEY (p) REFERENCES parent (id) {action})",
            "(1, 1, 0), (2, 2, 1)",
        ),
    }
    log = pick([f"{generated}, v INT", f"{generated}, v INT, w INT AS (v * 2)", "v INT"])
    request = "u CHAR(36)" if mode.is_mysql else "id INTEGER PRIMARY KEY AUTOINCREMENT, u"
    tables = [
        Table("log", (f"CREATE TABLE log ({log})",), ("SELECT v FROM log ORDER BY v",)),
        Table("request", (f"CREATE TABLE request ({request})",), ("SELECT count(DISTINCT u) FROM request",)),
        Table("bulk", ("CREATE TABLE bulk (v INT)",), ("SELECT count(*) FROM bulk",)),
        Table("other", (), ("SELECT count(*) FROM other",)),
        Table("audit", (f"CREATE TABLE audit ({generated}, v INT)",), ("SELECT v FROM audit ORDER BY v",)),
        Table("total", TOTAL, ("SELECT v FROM total",)),
    ]
    for keyed in KEYED:
        name, columns = keyed.name, keyed.columns
        definition, rows = definitions[name]
        setup = [f"CREATE TABLE {name} {definition}", f"INSERT INTO {name} ({columns}) VALUES {rows}"]
        needs = {"parent": ["child"], "child": ["parent"]}.get(name, [])
        if not mode.is_mysql and random.random() < 0.25:
            event, row = pick([("INSERT", "new"), ("UPDATE", "new"), ("DELETE", "old")])
            body = pick([f"INSERT INTO log (v) VALUES ({row}.v)", f"UPDATE log SET v = v + 1 WHERE v = {row}.v"])
            setup.append(f"CREATE TRIGGER {name}_logged AFTER {event} ON {name} BEGIN {body}; END")
            needs.append("log")
        if mode.is_mysql and random.random() < 0.25:
            setup += mysql_triggers(name, random)
            needs += ["audit", "total"]
        tables.append(Table(name, tuple(setup), (f"SELECT {columns} FROM {name} ORDER BY 1, 2",), tuple(needs)))
        tables.append(Table(f"{name}_2", (), (f"SELECT {columns} FROM {name}_2 ORDER BY 1, 2",), (name,)))
    return tuple(tables if mode.is_mysql else tables + search_tables(random))


def mysql_triggers(table: str, random: Random) -> Iterator[str]:
    for event, row in random.sample([("INSERT", "NEW"), ("UPDATE", "NEW"), ("DELETE", "OLD")], random.randint(1, 3)):
        time = random.choice(["BEFORE", "AFTER"])
        bodies = [f"INSERT INTO audit (v) VALUES ({row}.v)", f"UPDATE total SET v = v + 1 + {row}.v WHERE id = 1"]
        if (time, row) == ("BEFORE", "NEW"):
            bodies.append("SET NEW.v = (NEW.v + 1) % 3")
        yield f"CREATE TRIGGER {table}_{event.lower()} {time} {event} ON {table} FOR EACH ROW {random.choice(bodies)}"


def search_tables(random: Random) -> list[Table]:
    def matches(table: str) -> tuple[str, ...]:
        return tuple(f"SELECT rowid FROM {table}('{term}') ORDER BY 1" for term in TERMS)

    external = [
        "CREATE VIRTUAL TABLE ext USING fts5(body, note UNINDEXED, content=doc, content_rowid=id)",
        "INSERT INTO ext (ext) VALUES ('rebuild')",
    ]
    if random.random() < 0.5:
        add = "INSERT INTO ext (rowid, body) VALUES (new.id, new.body)"
        remove = "INSERT INTO ext (ext, rowid, body) VALUES ('delete', old.id, old.body)"
        external += [
            f"CREATE TRIGGER doc_added AFTER INSERT ON doc BEGIN {add}; END",
            f"CREATE TRIGGER doc_changed AFTER UPDATE OF body ON doc BEGIN {remove}; {add}; END",
        ]
    documents = (
        "CREATE TABLE doc (id INTEGER PRIMARY KEY, body, note)",
        "INSERT INTO doc VALUES (1, 'ebb tide', 0), (2, 'flow tide', 0)",
    )
    own = ("CREATE VIRTUAL TABLE ft USING fts5(body)", "INSERT INTO ft (rowid, body) VALUES (1, 'ebb tide')")
    counted = "INSERT INTO log (v) SELECT count(*) FROM ft WHERE ft MATCH new.term"
    asked = ("CREATE TABLE ask (term)", f"CREATE TRIGGER asked AFTER INSERT ON ask BEGIN {counted}; END")
    return [
        Table("doc", documents, ("SELECT * FROM doc ORDER BY id",), ("ext",)),
        Table("ext", tuple(external), matches("ext"), ("doc",)),
        Table("ft", own, ("SELECT rowid, body FROM ft ORDER BY 1", *matches("ft"))),
        Table("ask", asked, ("SELECT term FROM ask ORDER BY 1",), ("ft", "log")),
    ]


def forms(mode: Mode) -> list[Statement]:
    found = list(unkeyed_forms(mode))
    for keyed in KEYED:
        found += [*common_forms(keyed, mode), *schema_forms(keyed, mode)]
        found += mysql_forms(keyed, mode) if mode.is_mysql else sqlite_forms(keyed)
    return found if mode.is_mysql else [*found, *search_forms()]


def common_forms(table: Keyed, mode: Mode) -> Iterator[Statement]:
    name, columns = table.name, table.columns
    yield Statement("read", READ, f"SELECT {columns} FROM {name} ORDER BY 1, 2")
    yield Statement("read", READ, f"SELECT count(*), max(v) FROM {name} WHERE v >= $n")
    if name != "counter":
        yield Statement("read", READ, f"SELECT * FROM {name} ORDER BY 1, 2")
    for key in table.keys:
        named = (Key(name, key, is_exclusive=True),)
        yield Statement("read", READ, f"SELECT v FROM {name} WHERE {key}")
        yield Statement("update", WRITE, f"UPDATE {name} SET v = v + 1 WHERE {key}", named)
        yield Statement("update", WRITE, f"UPDATE {name} SET v = $n WHERE {key}", named)
        yield Statement("guarded update", WRITE, f"UPDATE {name} SET v = v + 1 WHERE {key} AND v = $n", named)
        yield Statement("no-op update", WRITE, f"UPDATE {name} SET v = v WHERE {key}", named)
        yield Statement("key update", WRITE, f"UPDATE {name} SET {table.move} WHERE {key}", (*named, table.moved))
        yield Statement("delete", WRITE, f"DELETE FROM {name} WHERE {key}", named)
    yield Statement("scan", WRITE, f"UPDATE {name} SET v = v + 1 WHERE v = $n")
    yield Statement("scan", WRITE, f"DELETE FROM {name} WHERE v = $n")
    yield Statement("subquery", WRITE, f"DELETE FROM {name} WHERE v NOT IN (SELECT v FROM log) AND {table.keys[0]}")
    yield Statement("insert select", WRITE, f"INSERT INTO log (v) SELECT v FROM {name} WHERE v >= $n")
    probes = (*(probe(name, key) for key in table.keys), *table.parent)
    yield Statement("insert", WRITE, f"INSERT INTO {name} ({columns}) VALUES ({table.values})", probes)
    # The node counts a replaced row once.
    sql = f"REPLACE INTO {name} ({columns}) VALUES ({table.values})"
    # Unlike InnoDB, it replaces a row that a foreign key without an action references.
    if name != "parent" or not mode.is_mysql:
        yield Statement("replace", WRITE, sql, probes, is_counted=False)


def sqlite_forms(table: Keyed) -> Iterator[Statement]:
    name = table.name
    into = f"INTO {name} ({table.columns}) VALUES ({table.values})"
    yield Statement("ignore", WRITE, f"INSERT OR IGNORE {into}")
    yield Statement("ignore", WRITE, f"INSERT {into} ON CONFLICT DO NOTHING")
    yield Statement("ignore", WRITE, f"UPDATE OR IGNORE {name} SET {table.move} WHERE {table.keys[0]}")
    yield Statement("replace", WRITE, f"UPDATE OR REPLACE {name} SET {table.move} WHERE {table.keys[0]}")
    yield Statement("upsert", WRITE, f"INSERT {into} ON CONFLICT ({table.target}) DO UPDATE SET v = v + 1 RETURNING v")
    if len(table.keys) == 1:
        yield Statement("upsert", WRITE, f"INSERT {into} ON CONFLICT DO UPDATE SET v = excluded.v WHERE excluded.v > v")


def mysql_forms(table: Keyed, mode: Mode) -> Iterator[Statement]:
    name, columns = table.name, table.columns
    into = f"INTO {name} ({columns}) VALUES ({table.values})"
    probes = (*(probe(name, key) for key in table.keys), *table.parent)
    yield Statement("ignore", WRITE, f"INSERT IGNORE {into}", probes)
    # Of two duplicates, an upsert updates only the first. It checks no parent for a row that it updates.
    named = (Key(name, table.keys[0], is_exclusive=True), *probes[1 : len(table.keys)])
    for change in "v = v + 1", "v = VALUES(v)", "v = v":
        yield Statement("upsert", WRITE, f"INSERT {into} ON DUPLICATE KEY UPDATE {change}", named)
    select = f"SELECT {columns} FROM {name}"
    for feature, clause in (
        ("for update", "FOR UPDATE"),
        ("share", "LOCK IN SHARE MODE"),
        ("nowait", "FOR UPDATE NOWAIT"),
    ):
        grants = (Key(name, table.identity, feature != "share"),)
        for key in table.keys:
            named = (Key(name, key, feature != "share"),)
            yield Statement(feature, LOCK, f"{select} WHERE {key} {clause}", named, grants)
        yield Statement(feature, LOCK, f"{select} WHERE v <= $n ORDER BY 1, 2 {clause}", grants=grants)
    sql = f"INSERT INTO log (v) SELECT v FROM {name} WHERE {table.keys[0]} FOR UPDATE"
    yield Statement("locking write", WRITE, sql, (Key(name, table.keys[0], is_exclusive=True),))
    sql = f"SET @seen = (SELECT v FROM {name} WHERE {table.keys[0]})"
    yield Statement("set", LOCK, sql, (Key(name, table.keys[0], is_exclusive=False),), is_counted=False)
    yield Statement("locked aggregate", LOCK, f"SELECT count(*), max(v) FROM {name} FOR UPDATE")
    grants = (Key(name, table.identity, is_exclusive=True),)
    sql = f"{select} WHERE {table.keys[0]} AND UUID() IS NOT NULL FOR UPDATE"
    yield Statement("pin", LOCK, sql, grants=grants, pins=True)
    if table.identity == "id = {0}":
        sql = f"{select} WHERE v <= $n ORDER BY id LIMIT $a FOR UPDATE SKIP LOCKED"
        mirror = f"{select} FORCE INDEX (PRIMARY) WHERE v <= $n AND id IN ({{ids}}) ORDER BY id FOR UPDATE"
        yield Statement("skip locked", LOCK, sql, grants=grants, mirror=mirror if mode.is_concurrent else None)


def schema_forms(table: Keyed, mode: Mode) -> Iterator[Statement]:
    name = table.name
    changes = [
        f"ALTER TABLE {name} ADD COLUMN w INT DEFAULT 7",
        f"CREATE INDEX {name}_v ON {name} (v)",
        f"DROP INDEX {name}_v ON {name}" if mode.is_mysql else f"DROP INDEX {name}_v",
    ]
    if name not in ("parent", "child"):
        changes += [f"ALTER TABLE {name} RENAME TO {name}_2", f"ALTER TABLE {name}_2 RENAME TO {name}"]
        if mode.is_mysql:
            changes += [f"RENAME TABLE {name} TO {name}_2, {name}_2 TO {name}", f"TRUNCATE TABLE {name}"]
    if mode.is_mysql:
        changes += [f"ALTER TABLE {name} MODIFY v SMALLINT", f"ALTER TABLE {name} ADD CHECK (v < 99)"]
    for sql in changes:
        yield Statement("own schema", SCHEMA, sql, pins=True)


def unkeyed_forms(mode: Mode) -> Iterator[Statement]:
    yield Statement("log", READ, "SELECT v FROM log ORDER BY v")
    yield Statement("log", WRITE, "INSERT INTO log (v) VALUES ($n)")
    yield Statement("log", WRITE, "INSERT INTO log (v) VALUES ($n), ($a)")
    yield Statement("insert select", WRITE, "INSERT INTO log (v) SELECT $n")
    generating = Statement("generated id", WRITE, "INSERT INTO item (u, v) VALUES ($u + 2, $n)")
    if mode is Mode.HRANA_SERIAL:
        yield replace(generating, sql=f"{generating.sql} RETURNING id")
    else:
        yield replace(generating, mirror="INSERT INTO item (id, u, v) VALUES ({id}, $u + 2, $n)")
    join = "child c JOIN parent p ON p.id = c.p"
    yield Statement("read", READ, f"SELECT c.id, p.id, c.v, p.v FROM {join} ORDER BY 1")
    for sql in "CREATE TABLE other (v INT)", "DROP TABLE other":
        yield Statement("other schema", SCHEMA, sql, pins=True)
    temporary = "TEMPORARY " if mode.is_mysql else ""
    for sql in "CREATE TEMPORARY TABLE tmp_$s (v INT)", f"DROP {temporary}TABLE tmp_$s":
        yield Statement("temporary", SCHEMA, sql, pins=True)
    numbers = "WITH RECURSIVE n (v) AS (SELECT 0 UNION ALL SELECT v + 1 FROM n WHERE v < 100)"
    yield Statement("large", WRITE, f"INSERT INTO bulk {numbers} SELECT x.v FROM n x, n y", pins=True)
    if not mode.is_mysql:
        yield Statement("pin", READ, "SELECT total_changes() >= 0", pins=True)
        yield Statement(
            "pin", READ, "SELECT count(*) FROM sqlite_sequence WHERE name = 'request' AND seq < 0", pins=True
        )
        yield Statement("random", WRITE, "INSERT INTO request (u) VALUES (hex(randomblob(16)))")
        return
    yield Statement("pin", WRITE, "INSERT INTO request SELECT UUID()", pins=True)
    yield Statement("random", WRITE, "INSERT INTO request VALUES (UUID())")
    child = Key("child", "id = $i", is_exclusive=True)
    grants = (Key("child", "id = {0}", is_exclusive=True), Key("parent", "id = {1}", is_exclusive=True))
    sql = f"SELECT c.id, p.id, c.v, p.v FROM {join} WHERE c.id = $i FOR UPDATE"
    yield Statement("locked join", LOCK, sql, (child,), grants)
    for change in "c.v = p.v + 1", "c.v = c.v":
        yield Statement("joined update", WRITE, f"UPDATE {join} SET {change} WHERE c.id = $i", (child,))
    yield Statement("joined delete", WRITE, f"DELETE c FROM {join} WHERE c.id = $i AND p.v = $n", (child,))


def search_forms() -> Iterator[Statement]:
    for table in "ext", "ft":
        yield Statement("read", READ, f"SELECT rowid FROM {table} WHERE {table} MATCH '$t' ORDER BY 1")
        yield Statement("read", READ, f"SELECT rowid, highlight({table}, 0, '<', '>') FROM {table}('$t') ORDER BY 1")
        yield Statement("match", WRITE, f"INSERT INTO log (v) SELECT rowid FROM {table}('$t')")
        yield Statement("rebuild", WRITE, f"INSERT INTO {table} ({table}) VALUES ('rebuild')", is_counted=False)
    yield Statement("read", READ, "SELECT rowid, note FROM ext('$t') ORDER BY 1")
    yield Statement("match", WRITE, "INSERT INTO ask VALUES ('$t')")
    yield Statement("insert", WRITE, "INSERT INTO doc VALUES ($i, '$t tide', 0)")
    yield Statement("update", WRITE, "UPDATE doc SET body = '$t tide' WHERE id = $i")
    yield Statement("update", WRITE, "UPDATE doc SET note = note + 1 WHERE id = $i")
    yield Statement("insert", WRITE, "INSERT INTO ft (rowid, body) VALUES ($i, '$t tide')")
    yield Statement("update", WRITE, "UPDATE ft SET body = '$t' WHERE rowid = $i")
    yield Statement("delete", WRITE, "DELETE FROM ft WHERE rowid = $i")
