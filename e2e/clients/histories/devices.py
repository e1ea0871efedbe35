"""The clients, and the nodes on which each history has a database of its own."""

import itertools
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from embedding import COMMANDS, PYTHON, Application, ClientError
from harness.copies import checked_pair
from harness.hrana import CLOSE, execute, responses, rows_of
from harness.servers import Node, single_node
from harness.sessions import Rows
from states import require

HERE = Path(__file__).resolve().parent
DRIVERS = {
    **{f"npm {name}": ["node", f"{HERE}/driver.js", name] for name in ("@libsql/client", "@tursodatabase/sync")},
    **{f"Python {name}": [PYTHON, f"{HERE}/driver.py", name] for name in ("libsql", "turso.sync")},
}
COMMANDS.update(DRIVERS)


class Kind(NamedTuple):
    """A client and its mode. `writes` and `migrations` name the methods of its driver that can run them."""

    driver: str
    writes: tuple[str, ...]
    migrations: tuple[str, ...]
    has_file: bool = False
    pushes: bool = False


JAVASCRIPT = Kind("npm @libsql/client", ("calls", "transaction", "batch"), ("drizzle", "migrate", "script"))
LIBSQL = Kind("Python libsql", ("calls", "transaction"), ("calls", "script"))
KINDS = {
    "@libsql/client": JAVASCRIPT,
    "@libsql/client+syncUrl": JAVASCRIPT._replace(has_file=True),
    "libsql": LIBSQL,
    "libsql+sync_url": LIBSQL._replace(has_file=True),
    "@tursodatabase/sync": Kind("npm @tursodatabase/sync", LIBSQL.writes, ("calls",), has_file=True, pushes=True),
    "pyturso": Kind("Python turso.sync", LIBSQL.writes, ("calls",), has_file=True, pushes=True),
}


class Device:
    """One connection, and its local file if it has one."""

    def __init__(self, kind: Kind, application: Application, url: str) -> None:
        self.kind, self.application, self.url = kind, application, url
        self.create()

    def create(self) -> None:
        self.path = Path(tempfile.mkdtemp(dir=self.application.directory.name)) / "local.db"
        self.call("open", self.url, self.kind.has_file)
        if self.kind.has_file:
            self.call("pull")

    def reopen(self) -> None:
        self.call("close")
        self.call("open", self.url, self.kind.has_file)

    def reopen_copy(self) -> None:
        """Opens a copy of the files, of which the client has cached nothing, as after a restart of its process."""
        self.call("close")
        self.path = Path(shutil.copytree(self.path.parent, self.path.parent / "copy")) / self.path.name
        self.call("open", self.url, self.kind.has_file)

    def delete(self) -> None:
        self.attempt("close")
        shutil.rmtree(self.path.parent, ignore_errors=True)

    def call(self, *request: object) -> Any:
        try:
            return self.application.call(str(self.path), *request)
        except (BrokenPipeError, TimeoutError):
            # Later histories need a process that answers.
            self.application.kill()
            self.application.start()
            raise

    def attempt(self, *request: object) -> str:
        """Returns the error that the client raised, or an empty string."""
        try:
            self.call(*request)
        except ClientError as error:
            return str(error)
        return ""

    def read(self, *queries: str) -> list[Rows]:
        return [[tuple(row) for row in rows] for rows in self.call("read", queries)]


class Database:
    """A named database, as a session that belongs to no device sees it on the primary."""

    def __init__(self, primary: Node, name: str) -> None:
        self.primary, self.name, self.prefix = primary, name, f"/db/{name}"

    def read(self, *statements: str) -> list[Rows]:
        requests = [execute(sql) for sql in statements]
        reply = self.primary.call(f"{self.prefix}/v3/pipeline", {"requests": [*requests, CLOSE]})
        return [rows_of(response["result"]) for response in responses(reply, *requests)]

    def converge(self) -> None:
        command = [self.primary.command[0], "converge", f"--url={self.primary.url}", f"--database={self.name}"]
        ran = subprocess.run(command, capture_output=True, text=True, check=False)
        require(ran.returncode == 0, "the replica differs", ran.stdout, ran.stderr)


class Stage:
    """The processes that histories share."""

    def __init__(self, resources: ExitStack, has_replica: bool = True) -> None:
        self.applications = {driver: resources.enter_context(Application(driver)) for driver in DRIVERS}
        enter, arguments = resources.enter_context, ("--sync-enabled=true",)
        self.nodes = list(enter(checked_pair(*arguments))) if has_replica else [enter(single_node(*arguments))]
        self.numbers = itertools.count()
        self.order("enable")

    def order(self, action: str, **body: str) -> None:
        reply = self.nodes[0].call(f"/admin/v1/databases/{action}", body)
        assert reply.status == 200, reply

    @contextmanager
    def database(self) -> Iterator[Database]:
        name = f"h{next(self.numbers)}"
        self.order("create", name=name)
        try:
            yield Database(self.nodes[0], name)
        finally:
            self.order("drop", name=name)

    def device(self, client: str, database: Database, node: int) -> Device:
        application = self.applications[KINDS[client].driver]
        return Device(KINDS[client], application, f"{self.nodes[node].url}{database.prefix}/")
