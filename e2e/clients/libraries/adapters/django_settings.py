"""The settings of Django's suite. It creates and drops the databases `test_default` and `test_other`."""

import os
from pathlib import Path

DATABASES = {
    alias: {
        "ENGINE": "django.db.backends.mysql",
        "HOST": "127.0.0.1",
        "PORT": os.environ["TIDEGATE_MYSQL_PORT"],
        "USER": "root",
        "NAME": "tidegate",
        "TEST": {"NAME": f"test_{alias}"},
    }
    for alias in ("default", "other")
}
SECRET_KEY = "tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False

REPORT = Path(os.environ["TIDEGATE_TEST_REPORT"])
TEST_RUNNER = "xmlrunner.extra.djangotestrunner.XMLTestRunner"
TEST_OUTPUT_DIR = str(REPORT.parent)
TEST_OUTPUT_FILE_NAME = REPORT.name
