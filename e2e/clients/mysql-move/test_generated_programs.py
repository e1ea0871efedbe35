"""A few seeds of program_oracle.py."""

import moving
from harness.copies import checked_pair
from harness.sizes import repeat, seeds
from program_oracle import Comparison, check_cases


class GeneratedPrograms(moving.Compared):
    def test_generated_programs_answer_as_on_mariadb(self) -> None:
        nodes = self.enterContext(checked_pair())
        for seed in seeds(0, 2):
            node = nodes[seed % 2]
            comparison = Comparison(node.mysql_port, moving.reference().mysql_port)
            if found := comparison.of_seed(seed):
                self.fail(f"{repeat(seed)}\n{comparison.shrunk(found)}")
            self.assertGreater(comparison.counts["success"], comparison.counts.total() / 2)
            check_cases(comparison.cases)
            nodes.check_nodes()
