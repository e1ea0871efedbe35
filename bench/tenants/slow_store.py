"""This store serves a directory as a read-only S3 bucket, and delays every answer."""

import threading
import time
from bisect import bisect_left
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

PAGE = 1000


class Store(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, directory: Path, delay: float) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.delay = delay
        self.files = {str(it.relative_to(directory)): it for it in directory.rglob("*") if it.is_file()}
        self.keys = sorted(self.files)
        self.requests: list[str] = []

    def entry(self, key: str) -> str:
        if key not in self.files:
            return f"<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>"
        stat = self.files[key].stat()
        written = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(stat.st_mtime))
        return f"<Contents><Key>{key}</Key><Size>{stat.st_size}</Size><LastModified>{written}</LastModified></Contents>"

    def listing(self, query: dict[str, str]) -> bytes:
        prefix = query.get("prefix", "")
        keys = self.keys[bisect_left(self.keys, prefix) : bisect_left(self.keys, prefix + "\x7f")]
        if query.get("delimiter"):
            keys = sorted({key[: key.find("/", len(prefix)) + 1 or None] for key in keys})
        after = query.get("continuation-token") or query.get("start-after", "")
        keys = [key for key in keys if key > after]
        page = keys[: min(PAGE, int(query.get("max-keys", PAGE)))]
        end = "<IsTruncated>false</IsTruncated>"
        if page != keys:
            end = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{page[-1]}</NextContinuationToken>"
        return f"<ListBucketResult>{''.join(map(self.entry, page))}{end}</ListBucketResult>".encode()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Store

    def log_message(self, *_: object, **__: object) -> None:
        pass

    def do_GET(self) -> None:
        self.server.requests.append(self.path)
        time.sleep(self.server.delay)
        url = urlsplit(self.path)
        key = unquote(url.path)[1:].partition("/")[2]
        if not key:
            status, body = 200, self.server.listing(dict(parse_qsl(url.query)))
        elif file := self.server.files.get(key):
            status, body = 200, file.read_bytes()
        else:
            status, body = 404, b"<Error><Code>NoSuchKey</Code></Error>"
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    def do_HEAD(self) -> None:
        self.do_GET()


@contextmanager
def slow_store(directory: Path, delay: float) -> Iterator[Store]:
    with Store(directory, delay) as store:
        threading.Thread(target=store.serve_forever, daemon=True).start()
        try:
            yield store
        finally:
            store.shutdown()
