"""The same as driver.js, for a Python module: driver.py MODULE DESCRIPTOR"""

import importlib
import json
import os
import sys
from contextlib import suppress
from typing import Any

LIBRARY = importlib.import_module(sys.argv[1])
IS_LIBSQL = sys.argv[1] == "libsql"


class Connection:
    def __init__(self, path: str, url: str, has_file: bool) -> None:
        options = {"sync_url" if IS_LIBSQL else "remote_url": url} if has_file else {}
        self.db = LIBRARY.connect(path if has_file else url, isolation_level=None, **options)

    def read(self, queries: list[str]) -> Any:
        return [self.db.execute(sql).fetchall() for sql in queries]

    def calls(self, statements: list[str]) -> None:
        try:
            for sql in statements:
                self.db.execute(sql)
        except Exception:
            with suppress(Exception):  # The error may have ended the transaction.
                self.db.execute("ROLLBACK")
            raise

    def transaction(self, statements: list[str]) -> None:
        self.calls(["BEGIN", *statements, "COMMIT"])

    def script(self, statements: list[str]) -> None:
        self.db.cursor().executescript("\n".join(f"{sql.rstrip(';')};" for sql in statements))

    def pull(self) -> Any:
        return self.db.sync() if IS_LIBSQL else self.db.pull()

    def push(self) -> None:
        self.db.push()


def main() -> None:
    connections: dict[str, Connection] = {}
    answers = os.fdopen(int(sys.argv[2]), "w")
    for line in sys.stdin:
        path, method, *rest = json.loads(line)
        answer = {}
        try:
            if method == "open":
                connections[path] = Connection(path, *rest)
            elif method == "close":
                connections.pop(path).db.close()
            else:
                answer["value"] = getattr(connections[path], method)(*rest)
        except Exception as error:  # noqa: BLE001 (the caller judges it)
            answer["error"] = str(error)
        print(json.dumps(answer), file=answers, flush=True)


if __name__ == "__main__":
    main()
