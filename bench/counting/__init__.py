"""The nodes, loads and record of bench/instructions.py."""
