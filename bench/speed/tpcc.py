"""The tables, initial rows and consistency conditions of TPC-C, written from its specification, revision 5.11.

The transactions are in tpcc.lua. The clients do not pause and the tables may be smaller than specified, so the figures
are not comparable with published TPC-C results.
"""

import itertools
import random
import re
import string
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from harness.mysql import MySql
from harness.servers import Server
from harness.sessions import DEADLOCK, LOCK_WAIT_TIMEOUT
from harness.usage import cpu_seconds
from transactions import check_zero, run_sysbench

Row = tuple[object, ...]

DISTRICTS = 10
INSERT_ROWS = 500
SYLLABLES = ("BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING")
LOADED_AT = "2020-01-01 00:00:00"
ADDRESS = "{0}_street_1 VARCHAR(20), {0}_street_2 VARCHAR(20), {0}_city VARCHAR(20), {0}_state CHAR(2), {0}_zip CHAR(9)"
# These are the tables of clause 1.3, with an index for each of the two searches that no primary key serves.
TABLES = {
    "warehouse": f"""w_id INT, w_name VARCHAR(10), {ADDRESS.format("w")}, w_tax DECIMAL(4, 4), w_ytd DECIMAL(12, 2),
        PRIMARY KEY (w_id)""",
    "district": f"""d_id INT, d_w_id INT, d_name VARCHAR(10), {ADDRESS.format("d")}, d_tax DECIMAL(4, 4),
        d_ytd DECIMAL(12, 2), d_next_o_id INT, PRIMARY KEY (d_w_id, d_id)""",
    "customer": f"""c_id INT, c_d_id INT, c_w_id INT, c_first VARCHAR(16), c_middle CHAR(2), c_last VARCHAR(16),
        {ADDRESS.format("c")}, c_phone CHAR(16), c_since DATETIME, c_credit CHAR(2), c_credit_lim DECIMAL(12, 2),
        c_discount DECIMAL(4, 4), c_balance DECIMAL(12, 2), c_ytd_payment DECIMAL(12, 2), c_payment_cnt INT,
        c_delivery_cnt INT, c_data VARCHAR(500), PRIMARY KEY (c_w_id, c_d_id, c_id),
        KEY by_name (c_w_id, c_d_id, c_last, c_first)""",
    "history": """h_c_id INT, h_c_d_id INT, h_c_w_id INT, h_d_id INT, h_w_id INT, h_date DATETIME,
        h_amount DECIMAL(6, 2), h_data VARCHAR(24)""",
    "new_order": "no_o_id INT, no_d_id INT, no_w_id INT, PRIMARY KEY (no_w_id, no_d_id, no_o_id)",
    "orders": """o_id INT, o_d_id INT, o_w_id INT, o_c_id INT, o_entry_d DATETIME, o_carrier_id INT, o_ol_cnt INT,
        o_all_local INT, PRIMARY KEY (o_w_id, o_d_id, o_id), KEY by_customer (o_w_id, o_d_id, o_c_id, o_id)""",
    "order_line": """ol_o_id INT, ol_d_id INT, ol_w_id INT, ol_number INT, ol_i_id INT, ol_supply_w_id INT,
        ol_delivery_d DATETIME, ol_quantity INT, ol_amount DECIMAL(6, 2), ol_dist_info CHAR(24),
        PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number)""",
    "item": "i_id INT, i_im_id INT, i_name VARCHAR(24), i_price DECIMAL(5, 2), i_data VARCHAR(50), PRIMARY KEY (i_id)",
    "stock": f"""s_i_id INT, s_w_id INT, s_quantity INT,
        {", ".join(f"s_dist_{district:02} CHAR(24)" for district in range(1, DISTRICTS + 1))},
        s_ytd INT, s_order_cnt INT, s_remote_cnt INT, s_data VARCHAR(50), PRIMARY KEY (s_w_id, s_i_id)""",
}

ORDERS = "orders WHERE o_w_id = d_w_id AND o_d_id = d_id"
NEW_ORDERS = "new_order WHERE no_w_id = d_w_id AND no_d_id = d_id"
IS_ITS_LINE = "ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id"
DELIVERED = f"""SELECT o_w_id, o_d_id, o_c_id, -ol_amount FROM orders JOIN order_line ON {IS_ITS_LINE}
    WHERE ol_delivery_d IS NOT NULL"""
UNBALANCED = "(SELECT 1 FROM ({}) entries GROUP BY c_w_id, c_d_id, c_id HAVING SUM(amount) <> 0) unbalanced"
# These are the rows that violate the twelve conditions of clause 3.3.2. The operator <=> also notices a missing sum.
VIOLATIONS = (
    "warehouse WHERE NOT (w_ytd <=> (SELECT SUM(d_ytd) FROM district WHERE d_w_id = w_id))",
    f"""district WHERE NOT (d_next_o_id - 1 <=> (SELECT MAX(o_id) FROM {ORDERS}))
        OR d_next_o_id - 1 <> (SELECT MAX(no_o_id) FROM {NEW_ORDERS})""",
    "(SELECT 1 FROM new_order GROUP BY no_w_id, no_d_id HAVING MAX(no_o_id) - MIN(no_o_id) + 1 <> COUNT(*)) gaps",
    f"""district WHERE NOT ((SELECT SUM(o_ol_cnt) FROM {ORDERS})
        <=> (SELECT COUNT(*) FROM order_line WHERE ol_w_id = d_w_id AND ol_d_id = d_id))""",
    """orders WHERE (o_carrier_id IS NULL)
        <> (SELECT COUNT(*) FROM new_order WHERE no_w_id = o_w_id AND no_d_id = o_d_id AND no_o_id = o_id)""",
    f"orders WHERE o_ol_cnt <> (SELECT COUNT(*) FROM order_line WHERE {IS_ITS_LINE})",
    f"orders JOIN order_line ON {IS_ITS_LINE} WHERE (ol_delivery_d IS NULL) <> (o_carrier_id IS NULL)",
    "warehouse WHERE NOT (w_ytd <=> (SELECT SUM(h_amount) FROM history WHERE h_w_id = w_id))",
    "district WHERE NOT (d_ytd <=> (SELECT SUM(h_amount) FROM history WHERE h_w_id = d_w_id AND h_d_id = d_id))",
    UNBALANCED.format(
        f"""SELECT c_w_id, c_d_id, c_id, c_balance AS amount FROM customer UNION ALL {DELIVERED}
        UNION ALL SELECT h_c_w_id, h_c_d_id, h_c_id, h_amount FROM history"""
    ),
    # As specified, the eleventh condition holds only until the first delivery, so the deliveries are added to it.
    f"""district WHERE (SELECT COUNT(*) FROM {ORDERS}) - (SELECT COUNT(*) FROM {NEW_ORDERS})
        <> {{delivered}} + (SELECT SUM(c_delivery_cnt) FROM customer WHERE c_w_id = d_w_id AND c_d_id = d_id)""",
    UNBALANCED.format(
        f"SELECT c_w_id, c_d_id, c_id, c_balance + c_ytd_payment AS amount FROM customer UNION ALL {DELIVERED}"
    ),
)


@dataclass(frozen=True)
class Scale:
    warehouses: int
    # The specified numbers of items, customers and orders are divided by this.
    shrink: int

    @property
    def items(self) -> int:
        return 100_000 // self.shrink

    @property
    def customers(self) -> int:
        """A district has so many customers, and begins with one order and one payment of each."""
        return 3000 // self.shrink

    @property
    def delivered(self) -> int:
        return self.customers * 7 // 10


@dataclass
class Turn:
    transactions: int
    rate: float
    retries: int
    cpu_seconds: float
    # Each shape of statement has its number of calls, and the seconds that the clients waited for them.
    shapes: dict[str, tuple[int, float]]


class Database:
    """The tables on one server, and the commits that it has acknowledged."""

    def __init__(self, server: Server, scale: Scale) -> None:
        self.server, self.scale = server, scale
        self.commits: Counter[str] = Counter()
        with MySql(server.mysql_port) as session:
            session.script(*(f"CREATE TABLE {table} ({columns})" for table, columns in TABLES.items()))
            session.script(*Population(scale).inserts())

    def run(self, clients: int, seconds: int) -> Turn:
        scale, pid = self.scale, self.server.process.pid
        sizes = [f"--warehouses={scale.warehouses}", f"--customers={scale.customers}", f"--items={scale.items}"]
        load = [f"--threads={clients}", f"--time={seconds}", f"--mysql-ignore-errors={DEADLOCK},{LOCK_WAIT_TIMEOUT}"]
        start = cpu_seconds(pid)
        report = run_sysbench(self.server, *sizes, *load, str(Path(__file__).with_suffix(".lua")), "run")
        used = cpu_seconds(pid) - start
        for name, count in re.findall(r"(?m)^commits\t(.*)\t(\d+)$", report):
            self.commits[name] += int(count)
        shapes: dict[str, tuple[int, float]] = {}
        for shape, count, waited in re.findall(r"(?m)^shape\t(.*)\t(\d+)\t(.*)$", report):
            calls, total = shapes.get(shape, (0, 0.0))
            shapes[shape] = calls + int(count), total + float(waited)
        ((count, rate),) = re.findall(r"transactions: +(\d+) +\(([\d.]+)", report)
        (retries,) = re.findall(r"ignored errors: +(\d+)", report)
        return Turn(int(count), float(rate), int(retries), used, shapes)

    def check(self) -> None:
        """Exits if a condition is violated, or if the orders and payments are not those that were acknowledged."""
        conditions = {
            f"condition {number} of TPC-C": f"SELECT COUNT(*) FROM {rows.format(delivered=self.scale.delivered)}"
            for number, rows in enumerate(VIOLATIONS, 1)
        }
        loaded = self.scale.warehouses * DISTRICTS * self.scale.customers
        for name, table in ("New-Order", "orders"), ("Payment", "history"):
            conditions[f"a row for each {name}"] = f"SELECT COUNT(*) - {loaded + self.commits[name]} FROM {table}"
        check_zero(self.server, conditions)


class Population:
    """The rows of clause 4.3.3.1. Every server gets the same ones."""

    def __init__(self, scale: Scale) -> None:
        self.scale, self.random = scale, random.Random(1)
        self.letters = "".join(self.random.choices(string.ascii_letters + string.digits, k=100_000))

    def inserts(self) -> Iterator[str]:
        """The statements have the form of a dump's: many rows each, in the order of the primary key."""
        waiting: dict[str, list[str]] = {table: [] for table in TABLES}
        warehouses = map(self.warehouse, range(1, self.scale.warehouses + 1))
        for table, row in itertools.chain(self.items(), *warehouses):
            waiting[table].append(f"({','.join(map(literal, row))})")
            if len(waiting[table]) == INSERT_ROWS:
                yield f"INSERT INTO {table} VALUES {','.join(waiting[table])}"
                waiting[table].clear()
        yield from (f"INSERT INTO {table} VALUES {','.join(rows)}" for table, rows in waiting.items() if rows)

    def items(self) -> Iterator[tuple[str, Row]]:
        for item in range(1, self.scale.items + 1):
            price = self.decimal(100, 10_000, 2)
            yield "item", (item, self.random.randint(1, 10_000), self.text(14, 24), price, self.description())

    def warehouse(self, warehouse: int) -> Iterator[tuple[str, Row]]:
        paid = 10 * self.scale.customers
        yield "warehouse", (warehouse, self.text(6, 10), *self.address(), self.decimal(0, 2000, 4), DISTRICTS * paid)
        for item in range(1, self.scale.items + 1):
            notes = (self.text(24, 24) for _ in range(DISTRICTS))
            yield "stock", (item, warehouse, self.random.randint(10, 100), *notes, 0, 0, 0, self.description())
        for district in range(1, DISTRICTS + 1):
            details = self.text(6, 10), *self.address(), self.decimal(0, 2000, 4)
            yield "district", (district, warehouse, *details, paid, self.scale.customers + 1)
            yield from self.customers(district, warehouse)
            yield from self.orders(district, warehouse)

    def customers(self, district: int, warehouse: int) -> Iterator[tuple[str, Row]]:
        names = self.scale.customers // 3
        for customer in range(1, self.scale.customers + 1):
            skewed = ((self.random.randint(0, 255) | self.random.randrange(names)) + 157) % names
            last = "".join(SYLLABLES[int(digit)] for digit in f"{customer - 1 if customer <= names else skewed:03}")
            person = self.text(8, 16), "OE", last, *self.address(), f"{self.random.randrange(10**16):016}", LOADED_AT
            credit = "BC" if self.random.random() < 0.1 else "GC", 50_000, self.decimal(0, 5000, 4)
            yield "customer", (customer, district, warehouse, *person, *credit, -10, 10, 1, 0, self.text(300, 500))
            yield "history", (customer, district, warehouse, district, warehouse, LOADED_AT, 10, self.text(12, 24))

    def orders(self, district: int, warehouse: int) -> Iterator[tuple[str, Row]]:
        customers = self.random.sample(range(1, self.scale.customers + 1), self.scale.customers)
        for order, customer in enumerate(customers, 1):
            key, lines, is_new = (order, district, warehouse), self.random.randint(5, 15), order > self.scale.delivered
            yield "orders", (*key, customer, LOADED_AT, None if is_new else self.random.randint(1, 10), lines, 1)
            if is_new:
                yield "new_order", key
            for line in range(1, lines + 1):
                item = self.random.randint(1, self.scale.items)
                delivery, amount = (None, self.decimal(1, 999_999, 2)) if is_new else (LOADED_AT, 0.0)
                yield "order_line", (*key, line, item, warehouse, delivery, 5, amount, self.text(24, 24))

    def text(self, least: int, most: int) -> str:
        start = self.random.randrange(len(self.letters) - most)
        return self.letters[start : start + self.random.randint(least, most)]

    def decimal(self, least: int, most: int, places: int) -> float:
        return self.random.randint(least, most) / 10.0**places

    def description(self) -> str:
        text = self.text(26, 50)
        start = self.random.randint(0, len(text) - 8)
        return f"{text[:start]}ORIGINAL{text[start + 8 :]}" if self.random.random() < 0.1 else text

    def address(self) -> Row:
        return *(self.text(10, 20) for _ in range(3)), self.text(2, 2), f"{self.random.randrange(10_000):04}11111"


def literal(value: object) -> str:
    return "NULL" if value is None else repr(value)
