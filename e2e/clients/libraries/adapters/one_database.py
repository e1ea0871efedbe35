"""A plugin of pytest that takes the second schema out of SQLAlchemy's suite for dialects.

With it, the fixture of 750 tests fills two databases in one transaction, which Tidegate does not support.
"""

from importlib import import_module


def pytest_collection() -> None:
    # SQLAlchemy's own plugin must be the first to import this module.
    testing = import_module("sqlalchemy.testing")
    requirements = type(testing.requires)
    requirements.schemas = requirements.cross_schema_fk_reflection = property(lambda _: testing.exclusions.closed())
