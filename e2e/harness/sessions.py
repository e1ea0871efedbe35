"""One interface to a MySQL connection and to a Hrana stream."""

from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Self

Rows = list[tuple[Any, ...]]
LOCK_WAIT_TIMEOUT = 1205
DEADLOCK = 1213


class SqlError(Exception):
    def __init__(self, code: int | str, message: str, statement: object = None) -> None:
        super().__init__(code, message if statement is None else f"{message} in {statement!s:.200}")
        self.code, self.message = code, message

    def is_conflict(self) -> bool:
        """The transaction was rolled back in favor of another, and can be retried."""
        return self.code in (DEADLOCK, "SQLITE_BUSY_SNAPSHOT", "TIDEGATE_DEADLOCK")


class Session:
    def __init__(self) -> None:
        self.thread = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def run(self, sql: str) -> Rows:
        raise NotImplementedError

    def close(self) -> None:
        self.thread.shutdown(wait=False, cancel_futures=True)

    def script(self, *statements: str) -> None:
        for sql in statements:
            self.run(sql)

    def value(self, sql: str) -> Any:
        ((value,),) = self.run(sql)
        return value

    def start(self, sql: str) -> Future[Rows]:
        """Sends a statement that may have to wait for a lock."""
        return self.thread.submit(self.run, sql)
