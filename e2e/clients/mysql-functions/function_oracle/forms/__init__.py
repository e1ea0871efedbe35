"""The calls that the oracle makes, by family."""
