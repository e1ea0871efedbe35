"""The runner behind e2e/qualify and the tiers of e2e/test. It uses only Python's own library."""
