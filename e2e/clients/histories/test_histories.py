"""A few fixed seeds. `test explore` runs new ones."""

import unittest
from contextlib import ExitStack

from devices import Stage
from history import History, check_cases
from plans import Planner

# On version 0.3.0 these find a PRAGMA that reaches another session, an upsert that deletes children, and a pull that puts
# a value into another column. A change of plans.py gives them other histories.
SEEDS = (12, 45, 102)


class Histories(unittest.TestCase):
    def test_no_history_loses_a_row_or_changes_another_session(self):
        stage = Stage(self.enterContext(ExitStack()))
        for seed in SEEDS:
            with self.subTest(seed=seed):
                history = History(stage, Planner(seed).plan())
                if history.fault:
                    self.fail(f"Seed {seed}\n{history}")
                check_cases(history.cases)
