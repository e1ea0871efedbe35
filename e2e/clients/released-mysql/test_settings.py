"""The settings of named databases that release 0.5.0 stored still hold: test_settings.py SCRATCH"""

import sys
from pathlib import Path

from harness.servers import Node

SCRATCH = Path(sys.argv[1])
ADMIN = (SCRATCH / "admin.token").read_text().strip()

for default in "true", "false":
    flags = f"--tokens-file={SCRATCH / 'tokens'}", f"--strict-quotes={default}"
    with Node("n1", *flags, data=SCRATCH / "customers-killed/n1") as node:
        node.wait_ready()
        for name, is_strict in ("active", False), ("frozen", True):
            reply = node.call(f"/db/{name}/v1/execute", {"stmt": {"sql": 'SELECT "word" FROM t'}}, token=ADMIN)
            assert ("no such column" in str(reply.body)) == is_strict and (reply.status != 200) == is_strict, reply
        node.stop()
print("named databases keep their settings")
