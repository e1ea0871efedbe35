"""Upserts that store sums, in the forms that FreeRADIUS and Slurm use."""

from moving import Compared

TOTALS = "SELECT * FROM totals ORDER BY meter"


class SummedUpserts(Compared):
    def setUp(self) -> None:
        super().setUp()
        self.same(
            "DROP TABLE IF EXISTS readings, totals",
            "CREATE TABLE readings (meter INT, amount BIGINT)",
            "CREATE TABLE totals (meter INT PRIMARY KEY, total BIGINT UNSIGNED, peak BIGINT)",
            "INSERT INTO readings VALUES (1, 2), (1, 3), (2, 9007199254740993), (3, NULL), (4, 8)",
            "INSERT INTO totals VALUES (1, 100, 0), (2, 2, 0), (3, 1, 0)",
        )

    def test_the_update_reads_a_sum_of_integers(self) -> None:
        upsert = (
            "INSERT INTO totals (meter, total) SELECT * FROM (SELECT meter, {} AS used FROM readings GROUP BY meter) g"
            " ON DUPLICATE KEY UPDATE total = totals.total + g.used, peak = g.used - 50"
        )
        self.same(upsert.format("SUM(amount)"), TOTALS)
        self.refused(upsert.format("AVG(amount)"))

    def test_variables_carry_each_group_to_the_update(self) -> None:
        upsert = (
            "INSERT INTO totals SELECT meter, @sum := SUM(amount), @top := MAX(amount) FROM readings"
            " WHERE meter > 0 GROUP BY meter ON DUPLICATE KEY UPDATE total = @sum, peak = "
        )
        self.same(upsert + "@top", TOTALS, "SELECT @sum = 8, @top = 8")
        self.same(
            "SET sql_mode = ''",
            "UPDATE readings SET amount = amount + 1",
            upsert + "@top",
            TOTALS,
        )
        self.refused(upsert + "@sum")
        self.refused(upsert + "@top + 1")

    def test_variables_are_refused_if_the_written_table_is_read(self) -> None:
        self.refused(
            "INSERT INTO totals SELECT meter, @sum := SUM(peak), 0 FROM totals GROUP BY meter"
            " ON DUPLICATE KEY UPDATE total = @sum"
        )
