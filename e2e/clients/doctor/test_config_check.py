"""`tidegate config check --strict` refuses what `tidegate serve` refuses. The chart's hook relies on that."""

import os
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness.ports import HOST

DAEMON = os.environ["TIDEGATE_BIN"]
CHECK = "config check t.toml"


class ConfigCheck(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "junk").write_text("junk")

    def configure(self, settings: dict[str, str]) -> None:
        usual = {"node.id": "n1", "node.data_dir": "data"} | {f"listen.{it}": f"{HOST}:0" for it in ("client", "peer", "health")}
        (self.directory / "t.toml").write_text("".join(f"{key} = '{it}'\n" for key, it in (usual | settings).items()))

    def exits(self, code: int, command: str, **variables: str) -> str:
        words, environment = [DAEMON, *command.split()], os.environ | variables
        ran = subprocess.run(words, cwd=self.directory, env=environment, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran.stderr

    def test_it_refuses_what_a_node_refuses(self) -> None:
        for settings, words, lenient in (
            ({"log.level": "tidegate=loud"}, "log.level", 1),
            ({"auth.tokens_file": "missing"}, "missing", 0),
            ({"auth.jwt_key_file": "junk"}, "junk", 0),
            ({"tls.client_cert": "junk", "tls.client_key": "junk"}, "TLS for clients", 0),
            ({f"tls.peer_{it}": "junk" for it in ("cert", "key", "ca")}, "TLS between nodes", 0),
            ({"listen.mysql_socket": "missing/socket"}, "listen.mysql_socket", 0),
        ):
            with self.subTest(words):
                self.configure(settings)
                self.assertIn(words, self.exits(3, "serve --config t.toml"))
                self.assertIn(words, self.exits(1, CHECK))
                self.exits(lenient, CHECK, TIDEGATE_CHECK_STRICT="false")

    def test_a_pending_file_excuses_no_other(self) -> None:
        later = {"tls.client_cert": "later/cert", "tls.client_key": "key"}
        for more, code in (({}, 0), ({"auth.tokens_file": "key2"}, 1), ({"auth.jwt_key_file": "junk"}, 1)):
            self.configure(later | more)
            self.assertIn("warning: tls.client_key", self.exits(code, f"{CHECK} --strict", TIDEGATE_CHECK_PENDING="later,key"))

    def test_a_port_may_be_in_use_but_not_given_twice(self) -> None:
        address = f"{HOST}:{self.enterContext(socket.create_server((HOST, 0))).getsockname()[1]}"
        self.configure({"listen.client": address})
        self.exits(0, f"{CHECK} --strict")
        self.assertFalse((self.directory / "data").exists())
        self.configure({"listen.client": address, "listen.mysql": address})
        self.assertIn("same port", self.exits(1, f"{CHECK} --strict"))
