"""Fixtures shared with other test packages."""

from tests.audit.conftest import event_names  # noqa: F401 -- fixture
