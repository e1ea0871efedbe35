"""The comparison finds differences that are planted in a node's rows, and accepts only what a query leaves open."""

import unittest

from answers import connect, expect, judge
from harness.mysql import MYSQL8, MySql8
from harness.servers import single_node

TABLE = "CREATE TABLE port (id INT PRIMARY KEY, name VARCHAR(20), depth DECIMAL(4,1))"
ROWS = "INSERT INTO port VALUES (1, 'oslo', 9), (2, 'Kiel', 7), (3, 'kiel', 7), (4, 'Århus', 8), (5, 'KIEL', 7)"
# Port 1 moves from the last place to the first. No query here selects the name, so only its order can show that.
RENAME = "UPDATE port SET name = 'aalborg' WHERE id = 1"


@unittest.skipUnless(MYSQL8.exists(), "MySQL 8.4 is not installed")
class Planted(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = cls.enterClassContext(MySql8())
        server.admit_app()
        cls.reference = cls.enterClassContext(connect(server.mysql_port, (TABLE, ROWS)))
        cls.node = cls.enterClassContext(connect(cls.enterClassContext(single_node()).mysql_port))

    def verdict(self, sql, *planted):
        self.node.script("DROP TABLE IF EXISTS port", TABLE, ROWS, *planted)
        return judge(self.node, expect(self.reference, sql))

    def assert_found(self, sql, planted, reason):
        self.assertIn(self.verdict(sql)[0], ("compared", "excused"), sql)
        verdict, given = self.verdict(sql, planted)
        self.assertEqual(verdict, "failed", sql)
        self.assertIn(reason, given)

    def test_a_wrong_order_fails(self):
        for sql in (
            "SELECT id FROM port ORDER BY name",
            "SELECT id /* ORDER BY id */, 'x, FROM (' FROM port GROUP BY id ORDER BY MIN(name) DESC, id LIMIT 9",
            "SELECT id, name > '' AS named FROM port ORDER BY named, 2, CONCAT(name, ',') -- LIMIT 1\n",
        ):
            self.assert_found(sql, RENAME, "The order differs")

    def test_a_row_from_outside_the_limit_fails(self):
        for limit in "2", "1, 2", "1 OFFSET 4":
            self.assert_found(f"SELECT id FROM port ORDER BY name LIMIT {limit}", RENAME, "The rows differ")

    def test_a_missing_repeated_or_changed_row_fails(self):
        self.assert_found("SELECT id FROM port", "DELETE FROM port WHERE id = 3", "4 rows instead of 5")
        self.assert_found("SELECT depth FROM port", "UPDATE port SET depth = 8 WHERE id = 3", "The rows differ")
        self.assert_found("SELECT depth FROM port", "ALTER TABLE port MODIFY depth DECIMAL(4,2)", "The rows differ")
        self.assert_found("SELECT id FROM port LIMIT 2", "UPDATE port SET id = id + 10", "The rows differ")

    def test_a_wrong_total_fails(self):
        sql = "SELECT SQL_CALC_FOUND_ROWS id FROM port ORDER BY id LIMIT 1"
        self.assert_found(sql, "DELETE FROM port WHERE id = 3", "FOUND_ROWS()")

    def test_a_refusal_fails_even_if_the_read_is_not_repeatable(self):
        sql = "SELECT id FROM port ORDER BY RAND()"
        self.assertEqual(self.verdict(sql)[0], "skipped")
        self.assertEqual(self.verdict(sql, "DROP TABLE port")[0], "failed")

    def test_rows_that_the_collation_ties_may_stand_in_any_order(self):
        for limit, verdicts in ("", {"compared"}), ("LIMIT 2", {"compared", "excused"}):
            sql = f"SELECT id FROM port ORDER BY name {limit}"
            favoured = (f"UPDATE port SET name = 'Bergen' WHERE id = {tied}" for tied in (2, 3, 5))
            self.assertEqual({self.verdict(sql, planted)[0] for planted in favoured}, verdicts)

    def test_a_union_is_ranked_as_a_whole(self):
        sql = "SELECT depth FROM port UNION ALL SELECT id FROM port ORDER BY depth DESC LIMIT 1, 3"
        ties = expect(self.reference, sql).ties
        self.assertEqual([(tie.places, len(tie.rows)) for tie in ties], [(1, 1), (2, 3)])


if __name__ == "__main__":
    unittest.main()
