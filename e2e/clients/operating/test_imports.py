"""What `.import` has loaded is exported with the same values, or the file was refused and nothing was stored."""

import csv
import io
import re
import subprocess
import unittest
from collections import Counter
from decimal import Decimal, InvalidOperation
from random import Random

from harness.servers import single_node
from harness.sizes import count, repeat, seeds, sized

WORDS = ("Ada", "Müller", 'a "b"', "x,y", "p;q", "two\nlines", "=1+1", "€", "日本", "O'Neil", "NULL", "inf", "1.2.3")
# Each draws a value of one kind of column. Only the first three are plain enough to have to load.
KINDS = {
    "words": lambda it: it.choice(WORDS[:10]),
    "integers": lambda it: str(it.randint(-999, 10**6)),
    "prices": lambda it: f"{it.randint(0, 99999) / 100:.2f}",
    "doubles": lambda it: repr(it.random() * 10 ** it.randint(-9, 20)),
    "codes": lambda it: f"{it.randint(10, 99)}E{it.choice(['', '-', '+'])}{it.randint(1, 9)}",
    "versions": lambda it: f"1.{it.choice([1, 10, 2, 20])}",
    "zip codes": lambda it: f"{it.randint(0, 20000):05}",
    "long numbers": lambda it: it.choice([str(2**53 + it.randint(1, 9)), str(10**22 + 7), "0.5", f"0.{it.getrandbits(70)}"]),
    "thousands": lambda it: f"{it.randint(1, 99)}.{it.randint(0, 99):02}0",
    "anything": lambda it: it.choice(WORDS),
}
PLAIN = list(KINDS)[:3]
NUMERIC = {"integers": "INT", "prices": "DECIMAL(9, 2)"}
# These are the separator, line end, encoding and quoting of spreadsheets and of Windows.
SAVINGS = (
    (",", "\n", "utf-8", csv.QUOTE_MINIMAL),
    (",", "\r\n", "utf-8-sig", csv.QUOTE_MINIMAL),
    (";", "\r\n", "utf-8-sig", csv.QUOTE_MINIMAL),
    (";", "\r\n", "cp1252", csv.QUOTE_MINIMAL),
    ("\t", "\r\n", "utf-16", csv.QUOTE_MINIMAL),
    (",", "\r\n", "utf-16", csv.QUOTE_ALL),
    (",", "\r", "utf-8", csv.QUOTE_ALL),
)


def is_same_number(written, shown):
    try:
        return Decimal(written) == Decimal(shown)
    except InvalidOperation:
        return False


class Imports(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(single_node())

    def shell(self, command, *flags):
        words = [self.node.command[0], "sql", self.node.url, *flags, "-c", command]
        ran = subprocess.run(words, capture_output=True, check=False, timeout=60)
        return ran.returncode, ran.stdout.decode(), ran.stderr.decode()

    def check_column(self, kind, declared, separator, written, shown):
        if written == shown:
            return
        self.assertTrue(all(map(is_same_number, written, shown)), (written, shown))
        if kind in ("codes", "zip codes"):
            # A column of doubles shows 10115 as 10115.0.
            self.assertEqual(written, [it.removesuffix(".0") for it in shown])
        if declared in ("", "STRING"):
            # Nobody has said that these are numbers, so no spelling that could carry a meaning may be lost.
            self.assertEqual(len(set(written)), len(set(shown)), (written, shown))
        if kind == "thousands":
            self.assertFalse(separator != "," or declared == "INT", (written, shown))

    def compare(self, seed):
        random, table = Random(seed), f"t{seed}"
        kinds = random.choices(PLAIN if random.random() < 0.4 else list(KINDS), k=random.randint(2, 4))
        names = [f"c{it}" for it in "abcd"[: len(kinds)]]
        rows = [[KINDS[kind](random) for kind in kinds] for _ in range(random.randint(1, 6))]
        types = [""] * len(kinds)
        if random.random() < 0.5:
            others = ("TEXT", "INT", "REAL", "NUMERIC", "STRING")
            types = [NUMERIC.get(it, "TEXT") if it in PLAIN else random.choice(others) for it in kinds]
            self.shell(f"CREATE TABLE {table} ({', '.join(map(' '.join, zip(names, types, strict=True)))})")
        separator, newline, encoding, quoting = random.choice(SAVINGS)
        if encoding == "cp1252":
            rows = [[it.replace("日本", "ß") for it in row] for row in rows]
        has_commas = separator == ";" and set(kinds) <= set(PLAIN) and random.random() < 0.5
        saved = [[it.replace(".", ",") if has_commas else it for it in row] for row in rows]
        file = self.node.directory / f"{table}.csv"
        with file.open("w", encoding=encoding, newline="") as out:
            csv.writer(out, delimiter=separator, lineterminator=newline, quoting=quoting).writerows([names, *saved])
        flags = " --encoding windows-1252" * (encoding == "cp1252") + " --decimal ," * has_commas
        code, _, said = self.shell(f".import {file} {table}{flags}")
        _, exported, _ = self.shell(f"SELECT * FROM {table} ORDER BY rowid", "--mode=csv")
        shown = [it for it in csv.reader(io.StringIO(exported, newline="")) if it != names]
        if code:
            self.assertFalse(set(kinds) <= set(PLAIN), said)
            self.assertRegex(said, re.escape(f"{file}:") + r"\d+: (?s:.*)--[a-z]+")
            self.assertEqual(shown, [])
            return "refused"
        self.assertEqual(len(shown), len(rows))
        for at, (kind, declared) in enumerate(zip(kinds, types, strict=True)):
            self.check_column(kind, declared, separator, [it[at] for it in rows], [it[at] for it in shown])
        return "compared"

    def test_rows_that_the_table_ignores_are_counted(self):
        self.shell("CREATE TABLE once (k UNIQUE ON CONFLICT IGNORE)")
        file = self.node.directory / "once.csv"
        file.write_text("k\na\na\nb\n")
        code, out, said = self.shell(f".import {file} once")
        self.assertEqual(code, 0, said)
        self.assertIn("1 of the rows added nothing", out + said)

    def test_a_code_becomes_a_number_only_if_an_option_says_so(self):
        self.shell("CREATE TABLE months (n INT)")
        file = self.node.directory / "months.csv"
        file.write_text("n\n07\n")
        code, _, said = self.shell(f".import {file} months")
        self.assertEqual((code, "--numbers" in said), (1, True), said)
        self.assertEqual(self.shell(f".import {file} months --numbers")[0], 0)
        self.assertEqual(self.shell("SELECT n FROM months", "--mode=csv")[1].split(), ["n", "7"])

    def test_a_file_is_stored_as_it_is_written_or_refused(self):
        outcomes = Counter()
        for seed in seeds(1, sized(40, 300, 3000)):
            with self.subTest(repeat(seed)):
                outcomes[self.compare(seed)] += 1
        print(dict(outcomes))
        for name, number in outcomes.items():
            count(name, number)
        self.assertGreater(outcomes["compared"], 2 * outcomes["refused"])
