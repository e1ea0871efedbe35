"""Has a released daemon store our rows, and packs its files as COMMIT.tar.xz beside this script.

Usage: e2e/harness/python e2e/released/write.py COMMIT DAEMON. README.md describes the archive.
"""

import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, chdir
from pathlib import Path
from typing import Any

from harness.hrana import CLOSE, Client, execute, responses
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import Node
from harness.shards import shards
from harness.waiting import wait_for
from rows import MYSQL, QUERIES, SQLITE, WRONG_INDEXES

RELEASES = ["19a7c31", "fcfe799", "7e62d81", "9c83ae1", "8d0c20c", "5aa5f91"]
TABLE = "CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)"


def tidegate(*words: str) -> str:
    return subprocess.check_output([os.environ["TIDEGATE_BIN"], *words], text=True)


def answer(node: Node, protocol: str, sql: str) -> Any:
    if protocol == "hrana":
        with Client(node.client_port) as client:
            return [list(row) for row in client.run(sql)]
    with MySql(node.mysql_port) as session:
        return session.run(sql)


def answered_queries(node: Node, release: int) -> Iterator[tuple[str, str, str]]:
    with MySql(node.mysql_port) as session:
        for _, protocol, sql in (query for query in QUERIES if query[0] <= release):
            if protocol == "hrana":
                yield protocol, sql, repr(answer(node, protocol, sql))
            else:
                session.cursor.execute(sql)
                yield protocol, sql, repr(session.cursor.fetchall())


def start(stack: ExitStack, release: int, nodes: list[Node]) -> list[Node]:
    for node in nodes:
        node.command = [word for word in node.command if release > 1 or not word.startswith("--mysql-addr")]
        stack.enter_context(node)
    for node in nodes:
        node.wait_ready()
    return nodes


def start_pair(stack: ExitStack, release: int, *flags: str) -> list[Node]:
    primary = Node("n1", *flags)
    return start(stack, release, [primary, Node("n2", f"--primary={primary.peer_url}", *flags)])


def keep(folder: str, nodes: Iterable[Node]) -> None:
    for node in nodes:
        shutil.copytree(node.data, Path(folder, node.name), ignore=shutil.ignore_patterns("*.sock", "LOCK"))


def restore_when_archived(value: str, *source: str) -> int:
    """Waits until a restored file holds the value, and returns the exit code of that restore."""

    def restore() -> subprocess.CompletedProcess[bytes] | None:
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "restored.db")
            words = [os.environ["TIDEGATE_BIN"], "restore", *source, f"--file={file}"]
            ran = subprocess.run(words, capture_output=True, check=False)
            return ran if file.exists() and value.encode() in file.read_bytes() else None

    return wait_for("the archive", restore, pause=1).returncode


def write_proven_row(primary: Node) -> bool:
    """The uploader computes digests for only some states. Tells whether the state with a new row has them."""
    value = secrets.token_hex(8)
    answer(primary, "hrana", f"INSERT INTO note (body) VALUES ('{value}')")
    return restore_when_archived(value, "archive", "--backup-key-file=backup.key") == 0


def write_pairs(stack: ExitStack, release: int) -> None:
    flags = []
    if release >= 2:
        Path("backup.key").write_text(secrets.token_hex(32))
        flags = [f"--backup-to={Path('archive').resolve()}", "--backup-key-file=backup.key", "--backup-every=1s"]
    primary, replica = nodes = start_pair(stack, release, *flags)
    for protocol, statements in ("hrana", SQLITE), ("mysql", MYSQL):
        for since, sql in statements:
            if since <= release:
                # Only the second release takes both spellings of the name in one unique key.
                answer(primary, protocol, sql if release == 2 else sql.replace("МОСКВА", "Тверь"))
    if release >= 2:
        wait_for("a proven archive", lambda: write_proven_row(primary), pause=3)
    primary.converge()
    Path("expected.sql").write_text(tidegate("sql", primary.url, "-c", ".dump"))
    if release >= 2:
        items = answer(primary, "mysql", "SELECT * FROM item ORDER BY id")
        Path("expected-mysql.txt").write_text("".join(f"{row!r}\n" for row in items))
        tidegate("backup", primary.url, "--to", "copy")
    if release >= 3:
        Path("expected-queries.json").write_text(json.dumps(list(answered_queries(primary, release))))
    # The files of a frozen process are those that a kill would leave.
    with primary.frozen(), replica.frozen():
        keep("pair-killed", nodes)
    replica.stop()
    primary.stop()
    keep("pair-stopped", nodes)


def write_trio(stack: ExitStack, release: int) -> None:
    roles = {"n1": "data", "n2": "data", "n3": "witness"}
    nodes = [Node(name, "--mode=managed", "--ack=1", f"--role={role}") for name, role in roles.items()]
    for node in nodes:
        node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in nodes if peer is not node]
    start(stack, release, nodes)
    for sql in TABLE, "INSERT INTO t (v) VALUES ('one'), ('two')":
        answer(nodes[0], "hrana", sql)
    if release >= 6:
        wait_for("the voters' floor", lambda: all((node.data / "control/floor").exists() for node in nodes))
    for node in nodes:
        node.stop()
    keep("trio-stopped", nodes)
    Path("ports.json").write_text(json.dumps([ports_of(node)[:3] for node in nodes]))


def ports_of(node: Node) -> list[int]:
    return [node.client_port, node.peer_port, node.health_port, node.mysql_port]


def write_credentials(_stack: ExitStack, _release: int) -> None:
    tidegate("certs", "init", "certs", "--cluster=shop", "--node=n1", f"--client-host={HOST}")
    Path("certs/ca.key").unlink()
    Path("reader.token").write_text(tidegate("token", "create", "reader", "--role=read", "--file=tokens"))


def write_wrong_indexes(stack: ExitStack, release: int) -> None:
    primary, replica = nodes = start_pair(stack, release)
    for sql in WRONG_INDEXES:
        answer(primary, "hrana", sql)
    primary.converge()
    replica.stop()
    primary.stop()
    keep("wrong-indexes", nodes)


def write_shards(stack: ExitStack, _release: int) -> None:
    cluster = stack.enter_context(shards(f"--backup-to={Path('shards-archive').resolve()}", "--backup-every=1s"))

    def run(name: str, *statements: str) -> None:
        requests = [*map(execute, statements), CLOSE]
        responses(cluster.primary("s1").call(f"/db/{name}/v3/pipeline", {"requests": requests}), *requests)

    for name in "stays", "moved", "dropped":
        cluster.create(name, "s1")
        run(name, TABLE, f"INSERT INTO t (v) VALUES ('{name}')")
    tidegate("db", "fork", "stays", "forked", "--url", cluster.primary("s1").url)
    cluster.order("databases/drop", name="dropped")
    cluster.move("moved", "s2")
    run("moved", "INSERT INTO t (v) VALUES ('after')")
    restore_when_archived("after", "shards-archive", "--database=moved")
    nodes = [node for members in cluster.nodes.values() for node in members]
    for node in nodes:
        node.kill()
    keep("shards-killed", nodes)
    ports = {shard: list(map(ports_of, members)) for shard, members in cluster.nodes.items()}
    rows = {"stays": ["stays"], "forked": ["stays"], "moved": ["moved", "after"]}
    Path("shards.json").write_text(json.dumps({"ports": ports, "rows": rows}))


def write_customers(stack: ExitStack, release: int) -> None:
    Path("admin.token").touch(0o600)
    Path("admin.token").write_text(tidegate("token", "create", "admin", "--role=admin", "--file=tokens"))
    admin = Path("admin.token").read_text().strip()
    Path("migrations").mkdir()
    Path("migrations/1_t.sql").write_text("CREATE TABLE t (v); INSERT INTO t VALUES ('once');\n")
    (node,) = start(stack, release, [Node("n1", "--tokens-file=tokens")])

    def db(*words: str) -> None:
        tidegate("db", *words, f"--url={node.url}", "--token-file=admin.token")

    db("enable")
    tokens = {}
    for name in "active", "frozen", "revoked":
        tokens[name] = node.call("/admin/v1/databases/signup", {"name": name}, token=admin).body["token"]
        db("migrate", "migrations", f"--database={name}")
    if release >= 6:
        db("set", "active", "--strict-quotes=off")
        db("set", "active", "--size-limit=1GiB")
        db("set", "frozen", "--strict-quotes=on")
    # An orderly stop saves the usage. The orders after it are in the files of a killed node.
    node.stop()
    node.start()
    node.wait_ready()
    db("suspend", "frozen", "--read-only")
    db("token", "revoke", "revoked", "--all")
    Path("usage.json").write_text(json.dumps(node.call("/admin/v1/databases/usage", token=admin).body["databases"]))
    node.kill()
    keep("customers-killed", [node])
    Path("customers.json").write_text(json.dumps(tokens))


def main() -> None:
    if len(sys.argv) != 3 or sys.argv[1] not in RELEASES:
        sys.exit(f"usage: write.py {'|'.join(RELEASES)} DAEMON")
    release = RELEASES.index(sys.argv[1]) + 1
    os.environ["TIDEGATE_BIN"] = str(Path(sys.argv[2]).resolve())
    archive = Path(__file__).resolve().with_name(f"{sys.argv[1]}.tar.xz")
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        for applies, write in [
            (True, write_pairs),
            (True, write_trio),
            (release >= 2, write_credentials),
            (release == 3, write_wrong_indexes),
            (release >= 4, write_shards),
            (release >= 5, write_customers),
        ]:
            if applies:
                with ExitStack() as stack:
                    write(stack, release)
        subprocess.run(["tar", "--create", "--xz", "--numeric-owner", "--sort=name", "--file", archive, "."], check=True)


if __name__ == "__main__":
    main()
