"""The projects, loopback server and secret files of the isolation tests."""

from tests.isolation.conftest import lena, lending, secrets, server

__all__ = ["lena", "lending", "secrets", "server"]
