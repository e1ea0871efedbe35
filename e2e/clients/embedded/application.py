"""The same as application.js, for a Python module: application.py MODULE DESCRIPTOR"""

import importlib
import json
import os
import sys
from typing import Any

LIBRARY = importlib.import_module(sys.argv[1])
IS_LIBSQL = sys.argv[1] == "libsql"


class Connection:
    def __init__(self, path: str, url: str, token: str, options: dict[str, Any]) -> None:
        options["sync_url" if IS_LIBSQL else "remote_url"] = url
        if token:
            options["auth_token"] = token
        self.db = LIBRARY.connect(path, **options)

    def read(self, sql: str) -> Any:
        return self.db.execute(sql).fetchall()

    def write(self, *statements: str) -> None:
        for sql in statements:
            self.db.execute(sql)
        self.db.commit()

    def pull(self) -> Any:
        return self.db.sync() if IS_LIBSQL else self.db.pull()

    def push(self) -> None:
        if not IS_LIBSQL:
            self.db.push()

    def close(self) -> None:
        self.db.close()
        del self.db


def main() -> None:
    replicas: dict[str, Connection] = {}
    answers = os.fdopen(int(sys.argv[2]), "w")
    for line in sys.stdin:
        path, method, *rest = json.loads(line)
        answer = {}
        try:
            if method == "open":
                replicas[path] = Connection(path, *rest)
            else:
                answer["value"] = getattr(replicas[path], method)(*rest)
        except Exception as error:  # noqa: BLE001 (the caller judges it)
            answer["error"] = str(error)
        print(json.dumps(answer), file=answers, flush=True)


if __name__ == "__main__":
    main()
