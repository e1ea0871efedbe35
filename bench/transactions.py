#!/usr/bin/env python3
"""Measures interactive transactions beside MariaDB, and prints Markdown tables. All parts take about five minutes.

Needs TIDEGATE_BIN, PyMySQL, and Debian's mariadb-server and sysbench. Each server syncs a commit before it
acknowledges it, and keeps its data under TMPDIR, which should be on a disk. Every client is a process.
"""

import argparse
import itertools
import multiprocessing
import random
import re
import resource
import statistics
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from harness.hrana import Hrana
from harness.mysql import MySql, mariadb
from harness.ports import HOST
from harness.servers import CONCURRENT, PATIENT, Server, pair, single_node
from harness.sessions import Session, SqlError
from harness.usage import cpu_seconds, memory_mib, peak_mib

Run = Callable[[str], list[tuple[int, ...]]]
Transaction = Callable[[Run], None]
THINK_SECONDS = 0.002
CLIENTS = 16


@dataclass
class Client:
    transaction: Transaction
    think_seconds: float = THINK_SECONDS


@dataclass
class Result:
    rate: float = 0
    latencies: list[float] = field(default_factory=list)
    errors: Counter[int | str] = field(default_factory=Counter)

    def p99(self) -> str:
        return f"{1000 * sorted(self.latencies)[int(0.99 * len(self.latencies))]:,.0f}" if self.latencies else ""

    def error_counts(self) -> str:
        return ", ".join(f"{count} × {code}" for code, count in self.errors.most_common()) or "0"


def run_client(port: int, client: Client, start: float, seconds: float) -> Result:
    random.seed()
    result = Result()
    with MySql(port) as session:

        def run(sql: str) -> list[tuple[int, ...]]:
            rows = session.run(sql)
            if client.think_seconds and sql not in ("COMMIT", "ROLLBACK"):
                time.sleep(client.think_seconds)
            return rows

        time.sleep(max(0, start - time.monotonic()))
        while (began := time.monotonic()) < start + seconds:
            try:
                client.transaction(run)
            except SqlError as error:
                result.errors[error.code] += 1
                session.run("ROLLBACK")
                continue
            if (ended := time.monotonic()) <= start + seconds:
                result.latencies.append(ended - began)
    return result


def measure(server: Server, clients: Sequence[Client], seconds: float, uncounted: Sequence[Client] = ()) -> Result:
    everyone, start = [*clients, *uncounted], time.monotonic() + 0.3
    with ProcessPoolExecutor(len(everyone), multiprocessing.get_context("fork")) as processes:
        results = list(processes.map(partial(run_client, server.mysql_port, start=start, seconds=seconds), everyone))
    latencies = [latency for result in results[: len(clients)] for latency in result.latencies]
    return Result(len(latencies) / seconds, latencies, sum((result.errors for result in results), Counter()))


def table(title: str, *columns: str) -> None:
    print(f"\n### {title}\n")
    row(*columns)
    print("|---" + "|--:" * (len(columns) - 1) + "|")


def row(*cells: object) -> None:
    print("|", " | ".join(f"{cell:,.0f}" if isinstance(cell, float) else str(cell) for cell in cells), "|", flush=True)


def insert(session: Session, name: str, rows: Iterable[tuple[object, ...]]) -> None:
    session.run(f"INSERT INTO {name} VALUES " + ", ".join(map(str, rows)))


def targets(prepare: Callable[[Server], None], serial: bool = True) -> Iterator[tuple[str, Server]]:
    """One server at a time, with its tables. Only the last has a replica."""
    with mariadb() as server:
        prepare(server)
        yield "MariaDB", server
    for name, arguments in [("Serial", ("--transactions=serial",))] * serial + [("Concurrent", ())]:
        with single_node(*arguments) as node:
            prepare(node)
            yield name, node
    with pair() as (primary, replica):
        prepare(primary)
        primary.converge()
        yield "Concurrent, through a replica", replica
        primary.converge()


def create_accounts(server: Server) -> None:
    with MySql(server.mysql_port) as session:
        session.run("CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)")
        session.run("CREATE TABLE entry (id INT AUTO_INCREMENT PRIMARY KEY, account INT NOT NULL, amount INT NOT NULL)")
        insert(session, "account", ((account, 0) for account in range(2000)))


def book(account: int, run: Run) -> None:
    run("BEGIN")
    run(f"SELECT balance FROM account WHERE id = {account}")
    run(f"INSERT INTO entry (account, amount) VALUES ({account}, 3)")
    run(f"INSERT INTO entry (account, amount) VALUES ({account}, -2)")
    run(f"UPDATE account SET balance = balance + 1 WHERE id = {account}")
    run(f"SELECT balance FROM account WHERE id = {account}")
    run("COMMIT")


def check_zero(server: Server, conditions: dict[str, str]) -> None:
    """Each query counts violations of its condition."""
    with MySql(server.mysql_port) as session:
        for name, sql in conditions.items():
            if violations := session.value(sql):
                sys.exit(f"{server.name} is inconsistent: {name}: {violations}")


def check_accounts(server: Server) -> None:
    difference = "SELECT (SELECT SUM(balance) FROM account) - (SELECT COALESCE(SUM(amount), 0) FROM entry)"
    check_zero(server, {"balances are the sum of the entries": difference})


def compare(title: str, clients: list[Client], options: argparse.Namespace) -> None:
    table(title, "Server", "Transactions/s", "× MariaDB", "p99, ms", "Errors")
    rates = []
    for name, server in targets(create_accounts):
        result = measure(server, clients, options.seconds)
        rates.append(result.rate)
        check_accounts(server)
        row(name, result.rate, f"{result.rate / rates[0]:.2f}", result.p99(), result.error_counts())


def own_rows(options: argparse.Namespace) -> None:
    clients = [Client(partial(book, account)) for account in range(CLIENTS)]
    compare(f"{CLIENTS} clients on separate rows, 2 ms between statements", clients, options)


def hot_row(options: argparse.Namespace) -> None:
    compare(f"{CLIENTS} clients on one row, 2 ms between statements", [Client(partial(book, 0))] * CLIENTS, options)


def run_sysbench(server: Server, *arguments: str) -> str:
    login = [f"--mysql-host={HOST}", f"--mysql-port={server.mysql_port}", "--mysql-user=app", "--mysql-password=secret"]
    command = ["sysbench", *login, "--mysql-db=tidegate", "--table-size=20000", "--rand-type=uniform", *arguments]
    ran = subprocess.run(command, capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        sys.exit(f"sysbench {' '.join(arguments)} failed on {server.name}:\n{ran.stdout[-1000:]}{ran.stderr}")
    return ran.stdout


def sysbench(options: argparse.Namespace) -> None:
    def prepare(server: Server) -> None:
        run_sysbench(server, "oltp_read_write", "prepare")

    def cell(server: Server, workload: str, threads: int) -> str:
        seconds = max(1, round(options.seconds * 0.8))
        report = run_sysbench(server, f"--threads={threads}", f"--time={seconds}", workload, "run")
        (rate,) = re.findall(r"transactions: +\d+ +\(([\d.]+)", report)
        (retries,) = re.findall(r"ignored errors: +(\d+)", report)
        return f"{float(rate):,.0f}" + (f" ({retries})" if int(retries) else "")

    runs = list(itertools.product(["oltp_read_only", "oltp_read_write"], [1, 8, 32]))
    columns = (f"`{workload}`, {threads}" for workload, threads in runs)
    table("sysbench on 20,000 rows, by threads: transactions/s (retries)", "Server", *columns)
    for name, server in targets(prepare, serial=False):
        row(name, *(cell(server, workload, threads) for workload, threads in runs))


WAREHOUSES, DISTRICTS, CUSTOMERS, ITEMS = 4, 10, 30, 1000
ORDER_TABLES = [
    "warehouse (id INT PRIMARY KEY, paid INT)",
    "district (id INT PRIMARY KEY, warehouse INT, paid INT, next_order INT)",
    "customer (id INT PRIMARY KEY, balance INT)",
    "stock (id INT PRIMARY KEY, price INT, quantity INT, sold INT)",
    "payment (id INT AUTO_INCREMENT PRIMARY KEY, district INT, amount INT)",
    (
        "purchase (district INT, number INT, customer INT, items INT, delivered INT, "
        "PRIMARY KEY (district, number), KEY by_customer (customer, number))"
    ),
    "pending (district INT, number INT, PRIMARY KEY (district, number))",
    "line (district INT, number INT, stock INT, quantity INT, amount INT, PRIMARY KEY (district, number, stock))",
]
ORDER_CONDITIONS = {
    "a warehouse was paid what its districts were": "SELECT COUNT(*) FROM warehouse w "
    "WHERE paid <> (SELECT SUM(paid) FROM district WHERE warehouse = w.id)",
    "a district was paid its payments": "SELECT COUNT(*) FROM district d "
    "WHERE paid <> (SELECT COALESCE(SUM(amount), 0) FROM payment WHERE district = d.id)",
    "orders are numbered without gaps": "SELECT COUNT(*) FROM district d "
    "WHERE next_order <> (SELECT COUNT(*) FROM purchase WHERE district = d.id) "
    "OR next_order <= (SELECT MAX(number) FROM purchase WHERE district = d.id)",
    "orders are delivered in order": "SELECT COUNT(*) FROM "
    "(SELECT 1 FROM pending GROUP BY district HAVING MAX(number) - MIN(number) + 1 <> COUNT(*)) gaps",
    "an order is pending or delivered": "SELECT COUNT(*) FROM purchase p "
    "WHERE delivered = (SELECT COUNT(*) FROM pending WHERE district = p.district AND number = p.number)",
    "an order has all its lines": "SELECT COUNT(*) FROM purchase p "
    "WHERE items <> (SELECT COUNT(*) FROM line WHERE district = p.district AND number = p.number)",
    "stock was sold as ordered": "SELECT (SELECT SUM(sold) FROM stock) - (SELECT COALESCE(SUM(quantity), 0) FROM line)",
    "customers owe deliveries less payments": "SELECT (SELECT SUM(balance) FROM customer) "
    "+ (SELECT COALESCE(SUM(amount), 0) FROM payment) - (SELECT COALESCE(SUM(amount), 0) FROM line l "
    "JOIN purchase p ON p.district = l.district AND p.number = l.number WHERE delivered = 1)",
}


def create_order_tables(server: Server) -> None:
    districts = range(WAREHOUSES * DISTRICTS)
    with MySql(server.mysql_port) as session:
        session.script(*(f"CREATE TABLE {definition}" for definition in ORDER_TABLES))
        insert(session, "warehouse", ((warehouse, 0) for warehouse in range(WAREHOUSES)))
        insert(session, "district", ((district, district // DISTRICTS, 0, 0) for district in districts))
        insert(session, "customer", ((customer, 0) for customer in range(len(districts) * CUSTOMERS)))
        insert(session, "stock", ((stock, 1 + stock % 97, 50, 0) for stock in range(WAREHOUSES * ITEMS)))


def new_order(run: Run, district: int, customer: int) -> None:
    items = sorted(random.sample(range(ITEMS), random.randint(5, 15)))
    run(f"SELECT balance FROM customer WHERE id = {customer}")
    ((number,),) = run(f"SELECT next_order FROM district WHERE id = {district} FOR UPDATE")
    run(f"UPDATE district SET next_order = {number + 1} WHERE id = {district}")
    run(f"INSERT INTO purchase VALUES ({district}, {number}, {customer}, {len(items)}, 0)")
    run(f"INSERT INTO pending VALUES ({district}, {number})")
    for item in items:
        stock, quantity = district // DISTRICTS * ITEMS + item, random.randint(1, 10)
        ((price, left, sold),) = run(f"SELECT price, quantity, sold FROM stock WHERE id = {stock} FOR UPDATE")
        run(f"UPDATE stock SET quantity = {(left - quantity) % 100}, sold = {sold + quantity} WHERE id = {stock}")
        run(f"INSERT INTO line VALUES ({district}, {number}, {stock}, {quantity}, {price * quantity})")


def payment(run: Run, district: int, customer: int) -> None:
    amount = random.randint(1, 5000)
    run(f"UPDATE warehouse SET paid = paid + {amount} WHERE id = {district // DISTRICTS}")
    run(f"UPDATE district SET paid = paid + {amount} WHERE id = {district}")
    ((balance,),) = run(f"SELECT balance FROM customer WHERE id = {customer} FOR UPDATE")
    run(f"UPDATE customer SET balance = {balance - amount} WHERE id = {customer}")
    run(f"INSERT INTO payment (district, amount) VALUES ({district}, {amount})")


def order_status(run: Run, district: int, customer: int) -> None:
    for (number,) in run(f"SELECT number FROM purchase WHERE customer = {customer} ORDER BY number DESC LIMIT 1"):
        run(f"SELECT stock, quantity, amount FROM line WHERE district = {district} AND number = {number}")


def delivery(run: Run, district: int, _customer: int) -> None:
    first = district - district % DISTRICTS
    for served in range(first, first + DISTRICTS):
        oldest = f"SELECT number FROM pending WHERE district = {served} ORDER BY number LIMIT 1 FOR UPDATE"
        for (number,) in run(oldest):
            order = f"district = {served} AND number = {number}"
            run(f"DELETE FROM pending WHERE {order}")
            ((customer,),) = run(f"SELECT customer FROM purchase WHERE {order} FOR UPDATE")
            run(f"UPDATE purchase SET delivered = 1 WHERE {order}")
            amount = sum(amount for (amount,) in run(f"SELECT amount FROM line WHERE {order} FOR UPDATE"))
            run(f"UPDATE customer SET balance = balance + {amount} WHERE id = {customer}")


def stock_level(run: Run, district: int, _customer: int) -> None:
    ((number,),) = run(f"SELECT next_order FROM district WHERE id = {district}")
    recent = f"district = {district} AND number >= {number - 20}"
    run(f"SELECT COUNT(DISTINCT s.id) FROM line JOIN stock s ON s.id = stock WHERE {recent} AND s.quantity < 15")


def order_mix(warehouse: int, run: Run) -> None:
    (work,) = random.choices([new_order, payment, order_status, delivery, stock_level], [45, 43, 4, 4, 4])
    district = warehouse * DISTRICTS + random.randrange(DISTRICTS)
    run("BEGIN")
    work(run, district, district * CUSTOMERS + random.randrange(CUSTOMERS))
    run("ROLLBACK" if work is new_order and random.random() < 0.01 else "COMMIT")


def orders(options: argparse.Namespace) -> None:
    title = f"Order entry in the manner of TPC-C: {CLIENTS} clients, {WAREHOUSES} warehouses, 2 ms between statements"
    table(title, "Server", "Transactions/s", "p99, ms", "Errors", "Consistency conditions met")
    clients = [Client(partial(order_mix, client % WAREHOUSES)) for client in range(CLIENTS)]
    for name, server in targets(create_order_tables):
        result = measure(server, clients, options.seconds)
        check_zero(server, ORDER_CONDITIONS)
        row(name, result.rate, result.p99(), result.error_counts(), len(ORDER_CONDITIONS))


@contextmanager
def idle_transaction(server: Server) -> Iterator[None]:
    with MySql(server.mysql_port) as session:
        session.script("BEGIN", "UPDATE account SET balance = balance + 1 WHERE id = 99")
        session.run("INSERT INTO entry (account, amount) VALUES (99, 1)")
        yield
        session.run("COMMIT")


def slow_clients(options: argparse.Namespace) -> None:
    title = "8 clients on separate rows beside a slow one; medians of 3 alternating rounds"
    table(title, "Server", "Transactions/s", "Beside an idle transaction", "Beside a client 40 ms away", "Errors")
    clients = [Client(partial(book, account)) for account in range(8)]
    seconds = options.seconds / 3
    for name, server in targets(create_accounts, serial=False):
        alone, idle, distant = [], [], []
        for _ in range(3):
            alone.append(measure(server, clients, seconds))
            with idle_transaction(server):
                idle.append(measure(server, clients, seconds))
            distant.append(measure(server, clients, seconds, [Client(partial(book, 99), think_seconds=0.04)]))
        check_accounts(server)
        rate, *others = (statistics.median(result.rate for result in results) for results in (alone, idle, distant))
        errors = Result(errors=sum((result.errors for result in alone + idle + distant), Counter()))
        row(name, rate, *(f"{other / rate:.0%}" for other in others), errors.error_counts())


def interleaved(options: argparse.Namespace) -> None:
    """Two sessions update rows of their own. The server's CPU time is compared, because the client's is the same."""
    table("CPU µs of the server for an UPDATE", "UPDATEs in each", "Consecutive", "Interleaved", "Ratio")
    with single_node() as node, MySql(node.mysql_port) as first, MySql(node.mysql_port) as second:
        create_accounts(node)
        for length in 20, 80:
            scripts = [
                [(session, sql) for sql in ("BEGIN", *updates(start, length), "COMMIT")]
                for session, start in ((first, 0), (second, 1000))
            ]
            orders = [scripts[0] + scripts[1], [step for pair in zip(*scripts, strict=True) for step in pair]]
            times: list[list[float]] = [[], []]
            for _ in range(3):
                for steps, samples in zip(orders, times, strict=True):
                    before, end, count = cpu_seconds(node.process.pid), time.monotonic() + options.seconds / 3, 0
                    while time.monotonic() < end:
                        for session, sql in steps:
                            session.run(sql)
                        count += 2 * length
                    samples.append(1e6 * (cpu_seconds(node.process.pid) - before) / count)
            consecutive, by_turns = map(statistics.median, times)
            row(length, consecutive, by_turns, f"{by_turns / consecutive:.2f}")


def updates(first: int, count: int) -> list[str]:
    return [f"UPDATE account SET balance = balance + 1 WHERE id = {first + 11 * at}" for at in range(count)]


def open_transactions(options: argparse.Namespace) -> None:
    count = 1000
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    table(f"{count:,} open transactions of 3 writes each, with `--memory 256MiB`", "Measure", "Value")
    limits = ["--memory=256MiB", f"--mysql-connections-max={2 * count}"]
    with single_node(*PATIENT, *limits) as node, ExitStack() as stack:
        create_accounts(node)
        writers = [Client(partial(book, count + account)) for account in range(8)]
        row("Transactions/s of 8 other clients, before", measure(node, writers, options.seconds / 2).rate)
        sessions = [stack.enter_context(MySql(node.mysql_port)) for _ in range(count)]
        row("Resident MiB, connected", memory_mib(node.process.pid))
        for account, session in enumerate(sessions):
            session.script("BEGIN", f"SELECT balance FROM account WHERE id = {account}")
            session.script(*(f"INSERT INTO entry (account, amount) VALUES ({account}, {n})" for n in (3, -2)))
            session.run(f"UPDATE account SET balance = balance + 1 WHERE id = {account}")
        row("Resident MiB, all open", memory_mib(node.process.pid))
        row("Transactions/s of 8 other clients, meanwhile", measure(node, writers, options.seconds / 2).rate)
        for session in sessions:
            session.run("COMMIT")
        check_accounts(node)
        row("Committed", f"{sessions[0].value(f'SELECT SUM(balance) FROM account WHERE id < {count}'):,}")
        row("Resident MiB, peak", peak_mib(node.process.pid))


def alone(options: argparse.Namespace) -> None:
    if not options.baseline:
        print("\nThe part `alone` needs --baseline.")
        return

    def one(sql: str) -> Callable[[Run], object]:
        return lambda run: run(sql)

    def over_hrana(run: Run) -> None:
        book(1, lambda sql: run("BEGIN IMMEDIATE" if sql == "BEGIN" else sql))

    select, update = "SELECT balance FROM account WHERE id = 1", "UPDATE account SET balance = balance + 1 WHERE id = 1"
    cases: dict[str, Callable[[Run], object]] = {
        "MySQL, SELECT": one(select),
        "MySQL, UPDATE": one(update),
        "MySQL, INSERT": one("INSERT INTO entry (account, amount) VALUES (1, 1)"),
        "MySQL, transaction": partial(book, 1),
        "Hrana, SELECT": one(select),
        "Hrana, UPDATE": one(update),
        "Hrana, transaction": over_hrana,
    }
    table("One client, alternating between the servers: median latency", "Work", "Baseline, µs", "Serial", "Concurrent")
    with (
        single_node("--transactions=serial", program=options.baseline) as old,
        single_node("--transactions=serial") as serial,
        single_node(*CONCURRENT) as concurrent,
    ):
        nodes = [old, serial, concurrent]
        for node in nodes:
            create_accounts(node)
        for name, work in cases.items():
            with ExitStack() as stack:
                sessions = [MySql(n.mysql_port) if name.startswith("MySQL") else Hrana(n.client_port) for n in nodes]
                baseline, *others = median_latencies([stack.enter_context(s) for s in sessions], work, options.seconds)
            row(name, 1e6 * baseline, *(f"{other / baseline - 1:+.1%}" for other in others))


def median_latencies(sessions: Sequence[Session], work: Callable[[Run], object], seconds: float) -> list[float]:
    latencies: list[list[float]] = [[] for _ in sessions]
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for index in random.sample(range(len(sessions)), len(sessions)):
            for _ in range(10):
                began = time.perf_counter()
                work(sessions[index].run)
                latencies[index].append(time.perf_counter() - began)
    return [statistics.median(samples) for samples in latencies]


def main() -> None:
    parts = {
        part.__name__: part
        for part in (own_rows, hot_row, sysbench, orders, slow_clients, interleaved, open_transactions, alone)
    }
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(parts)}; default: all")
    parser.add_argument("--seconds", type=float, default=5, help="length of one measurement (default: 5)")
    parser.add_argument("--baseline", metavar="PATH", help="another tidegate binary, for the part `alone`")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"unknown part: {', '.join(sorted(unknown))}")
    for name in options.parts or parts:
        parts[name](options)


if __name__ == "__main__":
    main()
