"""An application's schema, and the statements that leave the paths of a plain table with whole numbers."""

import random
from collections.abc import Callable

from harness.hrana import Client
from harness.mysql import MySql

from .callgrind import ON_A_READER, Load

COUNTERS = 300
CUSTOMERS = 2000
INDEXES = 8
UPDATED_ROWS = 200
INSERTED_ROWS = 200


def install(mysql: MySql) -> None:
    for number in range(COUNTERS):
        mysql.run(f"CREATE TABLE module_{number} (id BIGINT AUTO_INCREMENT PRIMARY KEY, setting VARCHAR(40))")
    # A table has a counter only after its first row. Those of the tables below thus come last in the engine's search.
    mysql.script("BEGIN", *(f"INSERT INTO module_{number} (setting) VALUES ('on')" for number in range(COUNTERS)), "COMMIT")
    key = "id BIGINT AUTO_INCREMENT PRIMARY KEY"
    attributes = ", ".join(f"a{number} INT, KEY (a{number})" for number in range(INDEXES))
    mysql.script(
        f"CREATE TABLE customers ({key}, email VARCHAR(100) NOT NULL UNIQUE, name VARCHAR(60), region INT,"
        " balance DECIMAL(12,2), points INT NOT NULL, KEY (region))",
        f"CREATE TABLE products ({key}, stock INT NOT NULL, {attributes})",
        f"CREATE TABLE orders ({key}, code VARCHAR(40) NOT NULL UNIQUE, placed DATETIME, note VARCHAR(60),"
        " total DECIMAL(10,2), coupon INT)",
        f"CREATE TABLE visits ({key}, page VARCHAR(60), referrer VARCHAR(200))",
    )
    customers = ", ".join(
        f"('{email(number)}', 'Customer {number}', {number % 50}, {number}.75, 0)" for number in range(CUSTOMERS)
    )
    values = ", ".join(f"id * {37 + 2 * number} % 1999" for number in range(INDEXES))
    mysql.script(
        f"INSERT INTO customers (email, name, region, balance, points) VALUES {customers}",
        f"INSERT INTO products SELECT id, 100, {values} FROM customers",
    )


def alone(mysql: MySql, hrana: Client) -> list[Load]:
    """These loads count the threads that run a statement, on a node that has no replica."""

    def texts(name: str, text: Callable[[int], str]) -> Load:
        return Load(name, lambda number: mysql.run(text(1000 + number)), requests=3, warming=20)

    update = "UPDATE customers SET"
    by_email = f"SELECT name, balance FROM customers WHERE email = '{{}}' {ON_A_READER}"
    counting = f"SELECT count(*) FROM customers WHERE id = ? {ON_A_READER}"
    as_json = "SELECT json_group_array(json_array(id, name, balance)) FROM customers WHERE region + 1 = ?"
    return [
        texts("UPDATE by a new amount", lambda it: f"{update} points = points + {it} WHERE id = 7"),
        texts("UPDATE by a new fraction", lambda it: f"{update} balance = balance + {it}.25 WHERE id = 7"),
        Load(
            "INSERT of mixed rows, each row",
            lambda it: mysql.run(mixed_rows(it)),
            windows=3,
            warming=1,
            rows=INSERTED_ROWS,
        ),
        Load("read by a text key", lambda it: mysql.run(by_email.format(email(it % 20))), requests=10),
        Load("count(*) by a key", lambda it: hrana.run(counting, it % 20 + 1), requests=10),
        visit(hrana)._replace(requests=3),
        Load("scan that builds JSON, each row", lambda it: hrana.run(as_json, it + 1), rows=CUSTOMERS),
    ]


def replicated(mysql: MySql, hrana: Client) -> list[Load]:
    """These loads count the primary's source and the replica's apply. No UPDATE changes an indexed column."""
    many = f"UPDATE customers SET points = points + 1 WHERE id <= {UPDATED_ROWS}"
    one = "UPDATE products SET stock = stock + 1 WHERE id = {}"
    return [
        visit(hrana),
        Load("UPDATE beside eight indexes", lambda it: mysql.run(one.format(1000 + it))),
        Load("UPDATE beside a text key, each row", lambda _: mysql.run(many), windows=4, warming=1, rows=UPDATED_ROWS),
    ]


def light_reads(mysql: MySql, hrana: Client) -> list[Load]:
    """These reads should run on the thread that serves their socket. Over MySQL, that needs a cached plan."""

    def where(name: str, condition: Callable[[int], str]) -> Load:
        return Load(name, lambda it: mysql.run(f"SELECT name FROM customers WHERE {condition(1000 + it % 900)}"))

    return [
        where("read by a key", lambda it: f"id = {it}"),
        where("read below a new fraction", lambda it: f"id = 7 AND balance < {it}.25"),
        where("read between new bounds", lambda it: f"id BETWEEN {it} AND {it + 2}"),
        where("read by a text key", lambda it: f"email = '{email(it)}'"),
        Load("count(*) by a key", lambda it: hrana.run("SELECT count(*) FROM customers WHERE id = ?", it % 20 + 1)),
    ]


def visit(hrana: Client) -> Load:
    insert = "INSERT INTO visits (page, referrer) VALUES (?, NULL)"
    return Load(f"INSERT beside {COUNTERS} counters", lambda it: hrana.run(insert, f"/pages/{1000 + it}"))


def email(number: int) -> str:
    return f"customer{number:04}@example.org"


def mixed_rows(number: int) -> str:
    """Each statement has its NULLs in other places."""
    choose = random.Random(number).choice
    rows = (
        f"('order-{number:04}-{row:04}', '2025-03-01 12:00:00', {choose(['NULL', repr('gift')])},"
        f" {row * 7}.{row % 100:02}, {choose(['NULL', str(row)])})"
        for row in range(INSERTED_ROWS)
    )
    return f"INSERT INTO orders (code, placed, note, total, coupon) VALUES {', '.join(rows)}"
