"""A few seeds of program_oracle.py."""

import moving
from program_oracle import Comparison


class GeneratedPrograms(moving.Compared):
    def test_generated_programs_answer_as_on_mariadb(self) -> None:
        for seed, node in enumerate([self.primary, self.replica]):
            comparison = Comparison(node.mysql_port, moving.reference().mysql_port)
            if found := comparison.of_seed(seed):
                self.fail(f"seed {seed}\n{comparison.shrunk(found)}")
            self.assertGreater(comparison.counts["success"], comparison.counts.total() / 2)
            self.primary.converge()
