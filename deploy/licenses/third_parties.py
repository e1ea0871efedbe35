"""Finds the work of others in the binary, the image and the manual, with its license texts."""

import html
import json
import os
import platform
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[2]
RUSTC = os.environ.get("RUSTC", "rustc")
DEBIAN_LICENSES = Path("/usr/share/common-licenses")
LICENSE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice)(?!.*\.(rs|py|sh)$)", re.IGNORECASE)
# SQLCipher is not compiled, and Zstandard is used under its BSD license instead of the GPL.
UNUSED_FILES = {"sqlcipher/LICENSE", "zstd/COPYING"}
# The manifests of these crates name a file instead of a license.
UNDECLARED = {"cfg_block": "Apache-2.0"}
# For each crate that compiles another project's C code: the project, its license, a header and the version in that.
BUNDLED = {
    "aws-lc-sys": ("AWS-LC", None, "aws-lc/include/openssl/base.h", r'AWSLC_VERSION_NUMBER_STRING "(.+)"'),
    "libsqlite3-sys": ("SQLite", "blessing", "sqlite3/sqlite3.h", r'SQLITE_VERSION +"(.+)"'),
    "zstd-sys": ("Zstandard", "BSD-3-Clause", "zstd/lib/zstd.h", r"ZSTD_VERSION_(?:MAJOR|MINOR|RELEASE) +(\d+)"),
}
BOOK_SCRIPTS = {"clipboard": "MIT", "elasticlunr": "MIT", "highlight": "BSD-3-Clause", "mark": "MIT"}

# A path names a file of the build machine, which may lack it.
Text = str | Path


@dataclass
class Component:
    name: str
    version: str
    license: str
    source: str
    texts: list[Text]
    purl: str = ""


def in_binary(machine: str) -> Iterator[Component]:
    gcc = "gcc" if machine == platform.machine() else f"{machine}-linux-gnu-gcc"
    libc, libgcc = (Path(output(gcc, f"-print-file-name={name}.a")) for name in ("libc", "libgcc_eh"))
    yield from_system("glibc", "LGPL-2.1-or-later", libc, "LGPL-2.1")
    yield from_system("libgcc", "GPL-3.0-or-later WITH GCC-exception-3.1", libgcc, "GPL-3")
    texts: list[Text] = [rust_notice(), DEBIAN_LICENSES / "Apache-2.0"]
    version = output(RUSTC, "--version").split()[1]
    yield Component("Rust standard library", version, "MIT OR Apache-2.0", "https://github.com/rust-lang/rust", texts)
    for package in linked_crates(f"{machine}-unknown-linux-gnu"):
        yield from in_crate(package)


def in_image(machine: str) -> Iterator[Component]:
    yield from in_binary(machine)
    yield from_system("Mozilla CA certificates", "MPL-2.0", Path("/usr/share/ca-certificates/mozilla"), "MPL-2.0")


def in_manual(book: Path) -> Iterator[Component]:
    source = "https://github.com/rust-lang/mdBook"
    yield Component("mdBook's theme", "", "MPL-2.0", source, [DEBIAN_LICENSES / "MPL-2.0"])
    for name, terms in BOOK_SCRIPTS.items():
        (script,) = book.glob(f"{name}*.js")
        banner = read(script).partition("*/")[0] + "*/"
        yield Component(f"{name}.js", "", terms, source, [banner, mit("its authors") if terms == "MIT" else bsd()])
    icons = re.findall(r"Font Awesome Free .*?(?= -->)", read(book / "index.html"))[0]
    link = "https://creativecommons.org/licenses/by/4.0/"
    yield Component("Font Awesome's icons", "", "CC-BY-4.0", source, [f"{icons}\n{link}"])
    for name, terms in (("Open Sans", "Apache-2.0"), ("Source Code Pro", "OFL-1.1")):
        yield Component(name, "", terms, source, [book / f"fonts/{name.upper().replace(' ', '-')}-LICENSE.txt"])


def read(path: Path) -> str:
    text = path.read_text("utf-8", errors="replace")
    if path.name == "COPYRIGHT-library.html":
        return re.sub(r"\n\s*\n", "\n\n", html.unescape(re.sub(r"<[^>]*>", "", text)))
    return text


def output(*command: str) -> str:
    return subprocess.check_output(command, cwd=ROOT, encoding="utf-8").strip()


def linked_crates(target: str) -> list[dict[str, Any]]:
    """Omits Tidegate's own crates, and those that only tests, macros and build scripts use."""
    tree = output("cargo", "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", f"--target={target}")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    metadata = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={target}"))
    return [it for it in metadata["packages"] if it["source"] and (it["name"], f"v{it['version']}") in linked]


def in_crate(package: dict[str, Any]) -> Iterator[Component]:
    name, version, directory = package["name"], package["version"], Path(package["manifest_path"]).parent
    declared = package["license"] or UNDECLARED.get(name)
    if not declared:
        raise SystemExit(f"{name} declares no license: read its files, and add it to UNDECLARED in {__file__}")
    terms = re.sub(r" */ *", " OR ", declared)
    texts: list[Text] = [
        path
        for path in sorted(directory.rglob("*"))
        if LICENSE_FILE.match(path.name) and path.is_file() and str(path.relative_to(directory)) not in UNUSED_FILES
    ]
    texts = texts or [standard_text(name, terms, package["authors"])]
    source = f"https://crates.io/crates/{name}/{version}"
    yield Component(name, version, terms, source, texts, f"pkg:cargo/{name}@{quote(version)}")
    if name in BUNDLED:
        project, own_terms, header, pattern = BUNDLED[name]
        own_version = ".".join(re.findall(f"#define {pattern}", read(directory / header)))
        if not own_version:
            raise SystemExit(f"{directory / header} names no version: correct BUNDLED in {__file__}")
        if own_terms == "blessing":
            texts = [f"{project} is in the public domain."]
        yield Component(project, own_version, own_terms or terms, source, texts)
    if name == "tikv-jemalloc-sys":
        own_version = re.split("[+-]", version)[1]
        yield Component("jemalloc", own_version, "BSD-2-Clause", source, [directory / "jemalloc/COPYING"])
    if name == "turso_core" and (directory / "skiplist").exists():
        yield Component("crossbeam-skiplist", "", "MIT", source, [mit("The Crossbeam Project Developers")])


def standard_text(name: str, terms: str, authors: list[str]) -> Text:
    """Stands in for the license file of a crate that was published without one."""
    choices = terms.split(" OR ")
    if "AND" not in terms and "MIT" in choices:
        return mit(", ".join(authors) or f"the authors of {name}")
    if "AND" not in terms and "Apache-2.0" in choices:
        return DEBIAN_LICENSES / "Apache-2.0"
    raise SystemExit(f"{name} has no license file: add the text of {terms} to standard_text in {__file__}")


def mit(holders: str) -> str:
    ours = read(ROOT / "LICENSE")
    return f"MIT License\n\nCopyright (c) {holders}\n\n{ours[ours.index('Permission is') :]}"


def bsd() -> str:
    text = read(DEBIAN_LICENSES / "BSD").partition("\n\n")[2]
    return text.replace("University", "copyright holder").replace("REGENTS", "COPYRIGHT HOLDERS")


def from_system(name: str, terms: str, file: Path, common_license: str) -> Component:
    """Asks dpkg which package brought the file. A package for cross-compiling names its source in Built-Using."""
    try:
        package = output("dpkg-query", "--search", str(file.resolve())).partition(": ")[0]
        fields = "--showformat=${Built-Using}, ${source:Package} (= ${source:Version})"
        sources = re.findall(r"(\S+) \(= (\S+)\)", output("dpkg-query", "--show", fields, package))
        origin, version = next((it for it in sources if re.fullmatch(r"glibc|gcc-\d+", it[0])), sources[-1])
        source = f"`apt-get source {origin}={version}` on {platform.freedesktop_os_release()['PRETTY_NAME']}"
    except (FileNotFoundError, subprocess.CalledProcessError):
        package, version, source = name, "", "the distribution of the build machine"
    notice = Path("/usr/share/doc", package.partition(":")[0], "copyright")
    return Component(name, version, terms, source, [notice, DEBIAN_LICENSES / common_license])


def rust_notice() -> Path:
    """Debian's Rust has the notice of its package instead of the one that rustup installs."""
    documents = Path(output(RUSTC, "--print", "sysroot"), "share/doc")
    return max(documents.glob("libstd-rust*-dev/copyright"), default=documents / "rust/COPYRIGHT-library.html")
