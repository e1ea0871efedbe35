"""Reviews a pair whose replica runs release 0.3.0: doctor_beside_released.py RELEASED_DAEMON"""

import sys
import unittest

from reviewing import listed_pair, review


class Mixed(unittest.TestCase):
    def test_what_an_earlier_release_does_not_report_never_passes(self) -> None:
        with listed_pair(sys.argv[1]) as nodes:
            for node in nodes:
                found = review(node.url)
                (gap,) = found.of("nodes")
                self.assertEqual((gap["level"], gap["nodes"]), ("unknown", ["n2"]))
                self.assertIn("n2 0.3.0", found.of("versions")[0]["problem"])
                self.assertEqual(found.of("backup")[0]["nodes"], ["n1", "n2"])
                self.assertEqual(found.of("copies")[0]["nodes"], ["n1"])
                self.assertIn("scrub", found.body["incomplete"])
                self.assertEqual(found.body["passed"], {})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
