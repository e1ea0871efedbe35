"""What the client suites and the benchmarks share. Only `harness.mysql` needs a package beyond the standard library."""
