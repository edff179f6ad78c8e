"""Choose how to run PostgreSQL, which does not start as root.

`initdb` also fails for a user ID without a passwd entry, which the first option solves too.

1. Use a user namespace in which PostgreSQL sees itself as `nobody` while root still owns its files.
This creates no user, changes no ownership and works inside root's private home directory.
2. Otherwise, run as the real `nobody` user, with the data and a copy of the binaries under
/var/tmp, because the checkout may be in a directory that only root can access.
3. Otherwise, raise an error.
"""

import hashlib
import os
import pwd
import shutil
import subprocess
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from devkit.launcher.binaries import find_postgres_binary
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import get_socket_directory

NOBODY_UID = 65534
_NAMESPACE_PREFIX = (
    "unshare",
    "--user",
    f"--map-user={NOBODY_UID}",
    f"--map-group={NOBODY_UID}",
    "--",
)
_NOBODY_PREFIX = (
    "setpriv",
    f"--reuid={NOBODY_UID}",
    f"--regid={NOBODY_UID}",
    "--clear-groups",
    "--",
)
_SHARED_DIRECTORY = Path("/var/tmp")  # noqa: S108 -- the owner of each directory in it is checked


@dataclass(frozen=True)
class PostgresIdentity:
    """The operating system user that PostgreSQL runs as."""

    prefix: tuple[str, ...]
    """The arguments to prepend to a PostgreSQL command."""

    is_nobody: bool = False
    """Whether the data directory must be owned by and accessible to the `nobody` user."""

    def command(self, program: str) -> list[str]:
        """Return the command line that starts a PostgreSQL program as this user."""
        path = find_postgres_binary(program)
        if self.is_nobody:
            package = path.parents[2]
            path = _copy_programs(package) / path.relative_to(package.parent)
        return [*self.prefix, str(path)]

    def data_directory(self, home: Path) -> Path:
        """Return the data directory for the installation at ``home``."""
        return (_get_shared_home(home) if self.is_nobody else home) / "postgres"

    def socket_directory(self, home: Path) -> Path:
        """Return the socket directory for the installation at ``home``."""
        return _get_shared_home(home) / "run" if self.is_nobody else get_socket_directory(home)

    def create(self, directory: Path) -> None:
        """Create ``directory`` so that only the PostgreSQL user can access it.

        Raises:
            StartupError: the directory belongs to another user.
        """
        owner_uid = NOBODY_UID if self.is_nobody else os.geteuid()
        if not directory.exists():
            directory.mkdir(mode=0o700, parents=True)
            os.chown(directory, owner_uid, -1)
        if directory.is_symlink() or directory.stat().st_uid != owner_uid:
            raise StartupError(f"{directory} belongs to another user. Remove it, then start again.")
        directory.chmod(0o700)


def _get_shared_home(home: Path) -> Path:
    """Return a substitute for ``home`` that the `nobody` user can access."""
    digest = hashlib.sha256(os.fsencode(home)).hexdigest()[:12]
    return _SHARED_DIRECTORY / f"gatehouse-{digest}"


@cache
def _copy_programs(package: Path) -> Path:
    """Copy PostgreSQL to a directory that every user can read, once per build, and return it.

    Raises:
        StartupError: the directory exists and belongs to another user.
    """
    build = hashlib.sha256(find_postgres_binary("postgres").read_bytes()).hexdigest()[:12]
    copy = _SHARED_DIRECTORY / f"gatehouse-postgres-{build}"
    if not copy.exists():
        with tempfile.TemporaryDirectory(dir=_SHARED_DIRECTORY) as temporary:
            staged = Path(temporary) / "copy"
            # The programs load their libraries from a sibling of the package.
            for directory in (package, *package.parent.glob(f"{package.name}.libs")):
                shutil.copytree(directory, staged / directory.name)
            for path in (staged, *staged.rglob("*")):
                path.chmod(0o755)
            with suppress(OSError):  # another process finished first
                staged.rename(copy)
    if copy.is_symlink() or copy.stat().st_uid != os.geteuid():
        raise StartupError(f"{copy} belongs to another user. Remove it, then start again.")
    return copy


def _can_run_with(prefix: tuple[str, ...]) -> bool:
    """Check that PostgreSQL starts with this prefix. Unlike `postgres`, `initdb` needs bundled libraries."""
    if shutil.which(prefix[0]) is None:
        return False
    command = [
        *PostgresIdentity(prefix, is_nobody=prefix == _NOBODY_PREFIX).command("initdb"),
        "--version",
    ]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def _has_passwd_entry() -> bool:
    """Return whether the current user has a passwd entry, which `initdb` needs. Containers may lack one."""
    try:
        pwd.getpwuid(os.geteuid())
    except KeyError:
        return False
    return True


@cache
def postgres_identity() -> PostgresIdentity:
    """Return the first identity under which PostgreSQL can run on this machine.

    Raises:
        StartupError: the current user is root or has no passwd entry, and no workaround is
            available.
    """
    is_root = os.geteuid() == 0
    if not is_root and _has_passwd_entry():
        return PostgresIdentity(())
    if _can_run_with(_NAMESPACE_PREFIX):
        return PostgresIdentity(_NAMESPACE_PREFIX)
    if is_root and _can_run_with(_NOBODY_PREFIX):
        return PostgresIdentity(_NOBODY_PREFIX, is_nobody=True)
    user_description = (
        "as root" if is_root else f"as user ID {os.geteuid()}, which has no passwd entry"
    )
    raise StartupError(
        f"PostgreSQL cannot run {user_description}, and this machine allows neither a user "
        "namespace nor switching to the user nobody. Run Gatehouse as another user, or set "
        "DATABASE_URL."
    )
