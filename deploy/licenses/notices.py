#!/usr/bin/env python3
"""Prints the third-party notices of the binary, the image or the manual, or the binary's CycloneDX bill of materials.

The facts come from this checkout and this machine's toolchain, so the binary must have been built with both.
"""

import argparse
import json
import platform
import sys
from collections.abc import Iterable
from pathlib import Path

from third_parties import Component, Text, in_binary, in_image, in_manual, output, read

HEAD = """\
Third-party notices

Tidegate is under the MIT license. This file lists the work of others that comes with it, and then the license texts.
"""
RELINKING = """
The binary is linked statically with the GNU C Library (glibc), which is covered by the GNU Lesser General Public
License, version 2.1 or later. You may modify the binary, and reverse engineer it to debug your modifications.
To link Tidegate with a modified glibc:

1. Get the source of glibc as listed below. Change it, build it, and install it with its libc.a, as in a container.
2. Unpack tidegate-VERSION-source.tar.gz of the same release, or check out the commit that `tidegate --version` names.
3. Run `cargo build --locked --release` there. It links the libc.a that the C compiler finds.

Whoever passes the binary on must make both sources available with it, as section 6 of that license says.
"""


def notices(components: Iterable[Component], is_strict: bool) -> str:
    """Gives each distinct text once, with a number by which the components refer to it."""
    numbers: dict[str, int] = {}
    entries = []
    for it in components:
        own = {numbers.setdefault(loaded(text, is_strict), len(numbers) + 1) for text in it.texts}
        title, references = f"{it.name} {it.version}".strip(), ", ".join(map(str, sorted(own)))
        entries.append(f"{title}\n  License: {it.license}\n  Source: {it.source}\n  Texts: {references}")
    return "\n\n".join(entries + [f"{f' Text {number} ':=^80}\n\n{text}" for text, number in numbers.items()])


def loaded(text: Text, is_strict: bool) -> str:
    if isinstance(text, str):
        return text.strip()
    if text.exists():
        return read(text).strip()
    print(f"the notices lack {text}: build what you hand out on Debian, with rustup's Rust", file=sys.stderr)
    if is_strict:
        sys.exit(1)
    return f"The build machine did not have {text.name}. See https://spdx.org/licenses/ for the license."


def bill_of_materials(machine: str) -> str:
    version = output("cargo", "pkgid", "--locked", "tidegate").rpartition("@")[2]
    facts = {"commit": output("git", "rev-parse", "HEAD"), "machine": machine}
    product = {
        "type": "application",
        "name": "tidegate",
        "version": version,
        "licenses": [{"expression": "MIT"}],
        "properties": [{"name": f"tidegate:{name}", "value": value} for name, value in facts.items()],
    }
    components = []
    for it in in_binary(machine):
        fields = {"name": it.name, "version": it.version, "purl": it.purl, "licenses": [{"expression": it.license}]}
        components.append({"type": "library", **{key: value for key, value in fields.items() if value}})
    head = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1}
    return json.dumps({**head, "metadata": {"component": product}, "components": components}, indent=2)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("subject", choices=["binary", "image", "manual", "bom"])
    parser.add_argument("--machine", choices=["x86_64", "aarch64"], default=platform.machine())
    parser.add_argument("--book", type=Path, default=Path(), help="the directory that docs/build has written")
    parser.add_argument("--strict", action="store_true", help="fail if this machine lacks a text, instead of warning")
    args = parser.parse_args()
    if args.subject == "bom":
        print(bill_of_materials(args.machine))
    elif args.subject == "manual":
        print(HEAD, notices(in_manual(args.book), args.strict), sep="\n")
    else:
        find = in_image if args.subject == "image" else in_binary
        print(HEAD + RELINKING, notices(find(args.machine), args.strict), sep="\n")


if __name__ == "__main__":
    main()
