"""Exec the embedded PostgreSQL server, unless another server is using its data directory."""

import fcntl
import os
import time
from typing import NoReturn

from devkit.launcher.environment import embedded_postgres
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import InstallationPaths

_LOCK_TIMEOUT_SECONDS = 20.0


def _lock_data(layout: InstallationPaths) -> None:
    """Acquire a lock that all server processes inherit and hold until the last one exits.

    PostgreSQL's own check of postmaster.pid cannot see into another user namespace, and two servers
    on the same files would corrupt them.

    Raises:
        StartupError: another server is still running.
    """
    handle = os.open(layout.home / "postgres.lock", os.O_RDWR | os.O_CREAT, 0o600)
    os.set_inheritable(handle, True)  # noqa: FBT003 -- positional only
    deadline = time.monotonic() + _LOCK_TIMEOUT_SECONDS
    while True:
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            if time.monotonic() > deadline:
                raise StartupError(
                    "Another PostgreSQL server is still using this data directory."
                ) from error
            time.sleep(0.1)
        else:
            return


def serve_postgres(layout: InstallationPaths) -> NoReturn:
    """Replace this process with the server.

    Raises:
        StartupError: another server is using the same data directory and does not exit.
    """
    server = embedded_postgres(layout)
    _lock_data(layout)
    server.clear_stale_lock()
    command = server.command()
    os.execvp(command[0], command)  # noqa: S606 -- no shell is needed
