"""An oracle of cost. It finds the statements whose work grows with a table on a node, and not in SQLite or MariaDB."""
