import os
from pathlib import Path

import pytest

PROGRAMS = Path(__file__).with_name("programs")


def find_python(variable: str, program: str) -> str:
    """Return the interpreter that the variable names, or skip the test."""
    if not os.environ.get(variable):
        pytest.skip(f"Set {variable} to a Python with {program}. See CONTRIBUTING.md.")
    return os.environ[variable]


@pytest.fixture(autouse=True)
def allow_loopback(settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
