"""A share of the generated interleavings."""

import unittest

from harness.copies import checked_pair
from harness.sizes import repeat, seeds, sized
from interleavings.databases import Sqlite, Tidegate
from interleavings.grammar import generate, generate_batches
from interleavings.history import History
from interleavings.promises import broken_promises
from interleavings.script import Mode
from interleavings.serial import has_no_serial_order
from interleavings.shrinking import transcript
from interleavings.stepping import play_alone
from interleavings.trials import NODE, Trials

SEEDS = seeds(0, sized(15, 15, 120))


class Interleavings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.trials = cls.enterClassContext(Trials())

    def check(self, mode):
        self.trials.counts.clear()
        for seed in SEEDS:
            trial = self.trials.run(generate(mode, seed))
            if trial.failure:
                self.fail(f"\n{self.trials.report(trial, seed)}")
        self.assertGreater(self.trials.counts["statements that waited"], 0)
        self.trials.require_compared(mode)

    def test_whole_batches_through_a_replica(self) -> None:
        copies = self.enterContext(checked_pair(*NODE))
        for mode in Mode:
            oracle = self.trials.innodb if mode.is_mysql else Sqlite()
            for seed in SEEDS[::5]:
                history = History(generate_batches(mode, seed))
                play_alone(Tidegate(copies.replica, copies), history)
                failure = next(broken_promises(history), None) or has_no_serial_order(history, oracle)
                self.assertIsNone(failure, f"{mode.value}, {repeat(seed)}\n{transcript(history)}")

    def test_serial_hrana(self):
        self.check(Mode.HRANA_SERIAL)

    def test_concurrent_hrana(self):
        self.check(Mode.HRANA_CONCURRENT)

    def test_serial_mysql(self):
        self.check(Mode.MYSQL_SERIAL)

    def test_concurrent_mysql(self):
        self.check(Mode.MYSQL_CONCURRENT)
