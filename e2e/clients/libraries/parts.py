"""The command of each part. It runs in the library's sources, and writes a report in JUnit's format."""

import json
import shutil
from pathlib import Path

from harness.ports import HOST

ADAPTERS = Path(__file__).resolve().with_name("adapters")
PYTHON = str(ADAPTERS.with_name(".venv") / "bin/python")
DJANGO = {
    "django-queries": "aggregation aggregation_regress annotations dates datetimes lookup ordering queries",
    "django-expressions": "db_functions expressions expressions_case expressions_window model_fields timezones",
    "django-writes": "backends basic bulk_create delete get_or_create select_for_update transactions update",
    "django-schema": "constraints indexes inspectdb introspection schema",
    "django-migrations": "migrations.test_operations",
}
SQLALCHEMY = {
    "sqlalchemy-dialects": "-p one_database test/dialect/test_suite.py",
    "sqlalchemy-mysql": "test/dialect/mysql",
}
PARTS = [*DJANGO, *SQLALCHEMY, "doctrine", "pymysql", "sequel"]


def command(part: str, sources: Path, port: int, report: Path) -> list[str]:
    """Tests that would connect to another address than the server's are left out."""
    pytest = [PYTHON, "-m", "pytest", "-p", "no:cacheprovider", "--tb=native", "--maxfail=0", f"--junitxml={report}"]
    if part in DJANGO:
        options = ["--settings=django_settings", "--parallel=1", "--noinput"]
        return [PYTHON, "tests/runtests.py", *options, *DJANGO[part].split()]
    if part in SQLALCHEMY:
        url = f"mysql+pymysql://root@{HOST}:{port}/test?charset=utf8mb4"
        return [*pytest, f"--dburi={url}", *SQLALCHEMY[part].split()]
    if part == "doctrine":
        options = ["--no-configuration", "--do-not-cache-result", f"--bootstrap={ADAPTERS}/doctrine.php"]
        options += [f"--log-junit={report}", "--filter=/^(?!.*::(testInvalidHost|testConnectionException))/"]
        return ["phpunit", *options, "tests/Functional"]
    if part == "sequel":
        return ["ruby", f"{ADAPTERS}/sequel.rb", "--seed=1"]
    # PyMySQL's tests read their servers from a file beside them, so they run in a copy.
    package = shutil.copytree(sources / "pymysql", report.with_name("pymysql"))
    server = {"host": HOST, "port": port, "user": "root", "passwd": ""}
    first = server | {"database": "test", "use_unicode": True, "local_infile": True}
    (package / "tests/databases.json").write_text(json.dumps([first, server | {"database": "test_schema"}]))
    return [*pytest, f"--rootdir={package}", "-k", "not (issue_17 or issue_34 or ssl_connect)", str(package)]
