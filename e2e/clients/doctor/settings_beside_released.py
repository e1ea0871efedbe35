"""Reviews a pair whose replica runs release 0.4.0: settings_beside_released.py RELEASED_DAEMON"""

import sys
import unittest

from reviewing import listed_pair, review


class Mixed(unittest.TestCase):
    def test_a_node_without_digests_neither_fails_nor_passes_the_check(self) -> None:
        with listed_pair(sys.argv[1]) as nodes:
            for node in nodes:
                found = review(node.url, "--skip=backup,copies,tokens,tls,failover,versions")
                self.assertEqual(found.exit_code, 0, found)
                self.assertNotIn("settings", found.body["passed"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
