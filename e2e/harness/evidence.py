"""The data and logs of a test outlast its failure."""

import os
import tempfile
from contextlib import AbstractContextManager, nullcontext


def scratch_directory(name: str = "tmp") -> AbstractContextManager[str]:
    """Creates a temporary directory. Under the runner it stays, because the runner keeps the files of a failed part."""
    if os.environ.get("TIDEGATE_TEST_OUTPUT"):
        return nullcontext(tempfile.mkdtemp(prefix=f"{name}-"))
    return tempfile.TemporaryDirectory(prefix=f"{name}-")
