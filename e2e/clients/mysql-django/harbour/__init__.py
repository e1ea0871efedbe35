"""A small Django application for test_steps.py."""
