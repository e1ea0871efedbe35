"""nginx and HAProxy before three nodes, with the configurations of docs/proxies.md."""

import os
import re
import shutil
import socket
from collections.abc import Mapping, Sequence
from typing import Self

from .guides import DOCS
from .ports import HOST, reserve_port
from .servers import Node, Server

PROXIES = ("nginx", "haproxy")
NGINX_FRAME = """daemon off; master_process off; pid pid; error_log stderr; events {}
http { access_log off; %s
%s }"""


class Proxy(Server):
    """Each key of `edits` is a regular expression, whose matches in the manual's text are replaced."""

    def __init__(self, name: str, nodes: Sequence[Node], edits: Mapping[str, str] | None = None) -> None:
        super().__init__(name)
        self.port = reserve_port(self.resources)
        self.url = f"http://{HOST}:{self.port}"
        [text] = re.findall(rf"```{name}\n(.*?)```", (DOCS / "proxies.md").read_text(), re.DOTALL)
        ports = dict(zip("1239", [*(it.client_port for it in nodes), self.port], strict=True))
        text = re.sub(r"10\.0\.0\.(\d):8080", lambda found: f"{HOST}:{ports[found[1]]}", text)
        for pattern, replacement in (edits or {}).items():
            text, count = re.subn(pattern, replacement, text)
            assert count, f"the configuration of {name} lacks {pattern}"
        file = self.directory / "configuration"
        self.command = [shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin") or name]
        if name == "nginx":
            folders = (f"{it}_temp_path {it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            text = NGINX_FRAME % (" ".join(folders), text)
            self.command += ["-e", "stderr", "-p", str(self.directory), "-c", str(file)]
        else:
            self.command += ["-db", "-n", "400", "-f", str(file)]
        file.write_text(text)

    def __enter__(self) -> Self:
        self.start()
        self.wait_ready()
        return self

    def is_ready(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0
