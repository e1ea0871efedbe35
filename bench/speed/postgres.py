"""Debian's PostgreSQL with a synchronous standby, under the rows and keys of `tidegate-bench`."""

import itertools
import os
import shutil
import statistics
import subprocess
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from harness.ports import HOST, reserve_port
from harness.waiting import wait_for

# PostgreSQL refuses to run as root.
USER = "postgres" if os.geteuid() == 0 else None
BODY = "0123456789abcdef" * 7
COLUMNS = "name text NOT NULL, score float8 NOT NULL, body text NOT NULL"
TABLES = f"""
    CREATE TABLE bench_rows (id bigserial PRIMARY KEY, run int NOT NULL, {COLUMNS});
    CREATE TABLE bench_items (id bigint PRIMARY KEY, {COLUMNS});
    INSERT INTO bench_items SELECT i, 'item-' || i, i + 0.5, '{BODY}' FROM generate_series(0, 9999) i
"""
SCRIPTS = {
    "insert": r"""
        \set number :number + 1
        \set id (:run << 48) | (:client_id << 36) | :number
        INSERT INTO bench_rows VALUES (:id, :run, :name, :number, :body)
    """,
    "append": r"""
        \set number :number + 1
        INSERT INTO bench_rows VALUES (DEFAULT, :run, :name, :number, :body)
    """,
    "read": r"""
        \set id random(0, 9999)
        SELECT id, name, score, body FROM bench_items WHERE id = :id \gset
    """,
}


class Postgres:
    """Both servers run until the stack closes.

    `wrapper` gives the words that precede a server's command, and `route` the port at which the standby finds the primary.
    """

    def __init__(
        self,
        stack: ExitStack,
        wrapper: Callable[[str], Sequence[str]] = lambda _: (),
        route: Callable[[int], int] = lambda port: port,
    ) -> None:
        installed = sorted(Path("/usr/lib/postgresql").glob("*/bin"))
        if not installed:
            raise RuntimeError("Debian's package postgresql is not installed")
        self.programs = installed[-1]
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.wrapper = wrapper
        if USER:
            shutil.chown(self.directory, USER)
        self.runs = itertools.count(1)
        self.call("initdb", "--auth=trust", "primary")
        self.primary = self.start(stack, "primary")
        self.ask(TABLES)
        self.call("pg_basebackup", "-h", HOST, f"--port={route(self.primary)}", "--checkpoint=fast", "-R", "-D", "standby")
        self.standby = self.start(stack, "standby")
        self.ask("ALTER SYSTEM SET synchronous_standby_names = '*'")
        self.ask("SELECT pg_reload_conf()")
        wait_for("a synchronous standby", lambda: self.ask("SELECT sync_state FROM pg_stat_replication") == "sync")

    def call(self, program: str, *arguments: str, prefix: Sequence[str] = ()) -> str:
        command = [*prefix, str(self.programs / program), *arguments]
        ran = subprocess.run(command, cwd=self.directory, user=USER, capture_output=True, text=True, check=False)
        if ran.returncode != 0:
            raise RuntimeError(f"{program} failed:\n{ran.stdout}{ran.stderr}")
        return ran.stdout.strip()

    def start(self, stack: ExitStack, name: str) -> int:
        port = reserve_port(stack)
        options = f"-h {HOST} -p {port} -k {self.directory}"
        self.call("pg_ctl", "-D", name, "-l", f"{name}.log", "-o", options, "start", prefix=self.wrapper(name))
        stack.callback(self.call, "pg_ctl", "-D", name, "--mode=immediate", "stop")
        return port

    def ask(self, sql: str) -> str:
        return self.call("psql", "-h", HOST, f"--port={self.primary}", "-XqAt", "-c", sql, "postgres")

    def rate(self, shape: str, clients: int, seconds: int, warmup: float) -> float:
        """Reads go to the standby. The rate is taken from pgbench's log, because its own includes the warm-up."""
        run = next(self.runs)
        self.ask(f"SELECT setval('bench_rows_id_seq', {run << 48})")
        (self.directory / "script").write_text(SCRIPTS[shape])
        server = ["-h", HOST, f"--port={self.standby if shape == 'read' else self.primary}"]
        load = [f"--client={clients}", f"--jobs={os.cpu_count()}", f"--time={seconds}", "--protocol=prepared"]
        values = [f"-Drun={run}", "-Dnumber=0", "-Dname=item-100", f"-Dbody={BODY}"]
        self.call("pgbench", *server, *load, *values, "--no-vacuum", "--file=script", "--log", "postgres")
        ends = []
        for log in self.directory.glob("pgbench_log.*"):
            ends += [int(line[4]) + int(line[5]) / 1e6 for line in map(str.split, log.read_text().splitlines())]
            log.unlink()
        if not ends or (start := min(ends) + warmup) >= max(ends):
            raise RuntimeError("pgbench ended within its warm-up; give it more --seconds")
        return sum(end > start for end in ends) / (max(ends) - start)

    def lag_ms(self) -> float:
        lags = []
        for _ in range(11):
            self.ask("UPDATE bench_items SET score = score + 1 WHERE id = 0")
            lags.append(self.ask("SELECT 1000 * extract(epoch FROM replay_lag - flush_lag) FROM pg_stat_replication"))
        return statistics.median(float(lag) for lag in lags if lag)
