"""Runs a command under the system call filter of the systemd unit. A call outside it kills the process.

usage: confined.py [--without=CALL] PROGRAM [ARGUMENT...]

With --without, that call fails instead, and all others are allowed.
"""

import ctypes
import errno
import os
import re
import subprocess
import sys
from pathlib import Path

UNIT = Path(__file__).resolve().parents[3] / "deploy/systemd/tidegate.service"
# From seccomp.h.
KILL_PROCESS = ctypes.c_uint32(0x80000000)
NOT_IMPLEMENTED = ctypes.c_uint32(0x00050000 | errno.ENOSYS)
ALLOW = ctypes.c_uint32(0x7FFF0000)


def calls(names: list[str]) -> set[str]:
    """Expands systemd's groups."""
    found: set[str] = set()
    for name in names:
        if name.startswith("@"):
            listed = subprocess.check_output(["systemd-analyze", "syscall-filter", name], text=True)
            found |= calls(re.findall(r"^ +([@\w-]+)$", listed, re.MULTILINE))
        else:
            found.add(name)
    return found


def allowed() -> set[str]:
    found = calls(["@default"])
    for line in re.findall(r"^SystemCallFilter=(.*)$", UNIT.read_text(), re.MULTILINE):
        named = calls(line.removeprefix("~").split())
        found = found - named if line.startswith("~") else found | named
    return found


def confine(default: ctypes.c_uint32, action: ctypes.c_uint32, names: set[str]) -> None:
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(seccomp.seccomp_init(default))
    for name in names:
        # Calls of other architectures have negative numbers.
        if (number := seccomp.seccomp_syscall_resolve_name(name.encode())) >= 0:
            seccomp.seccomp_rule_add(context, action, number, 0)
    if seccomp.seccomp_load(context) != 0:
        sys.exit("cannot load the filter")


def main() -> None:
    command = sys.argv[1:]
    if command[0].startswith("--without="):
        confine(ALLOW, NOT_IMPLEMENTED, {command.pop(0).removeprefix("--without=")})
    else:
        confine(KILL_PROCESS, ALLOW, allowed())
    os.execvp(command[0], command)


if __name__ == "__main__":
    main()
