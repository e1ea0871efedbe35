"""`db migrate` sends a node of 0.4.0 only what that release applies rightly: migrate_on_released.py RELEASED_DAEMON."""

import sys
import unittest

from harness.evidence import scratch_directory
from harness.servers import single_node
from migrating import BOOKS, MigrationCase, dbmate
from tenancy import Cluster

ADD = "INSERT INTO book (author) VALUES (1);"


class OlderNode(MigrationCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(cls.enterClassContext(scratch_directory()), tokens=False, archive=False)
        cls.cluster.enable([cls.enterClassContext(single_node(program=sys.argv[1]))])

    def test_what_needs_the_later_checks_waits_for_the_upgrade(self) -> None:
        self.begin()
        first, second = {"1_a.sql": dbmate(BOOKS)}, {"2_b.sql": dbmate(ADD)}
        self.migrate(first | second)
        for files in (
            second | {"3_c.sql": dbmate("REPLACE INTO author VALUES (1, 'b');")},
            second | {"3_c.sql": f"{ADD}\n-- Down\nDELETE FROM book;"},
            {"2_renamed.sql": dbmate(f"-- edited\n{ADD}")},
        ):
            self.assertIn("finish the upgrade", self.migrate(first | files, code=1))
        self.migrate(second | {"3_c.sql": dbmate(ADD)})
        self.assertEqual(self.books(), 4)


unittest.main(argv=sys.argv[:1])
