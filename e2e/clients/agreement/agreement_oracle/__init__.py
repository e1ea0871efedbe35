"""One statement, asked in ways that must agree."""
