"""A migrated PostgreSQL, kept for the next test session of the same migrations.

Running all migrations takes longer than most files of tests. What they made is copied to
``.gatehouse/test-postgres/`` under a digest of everything that decides it; a session that finds its digest
there begins with a copy.
"""

import hashlib
import os
import shutil
from pathlib import Path

from devkit.launcher.postgres import PostgresServer

CHECKOUT = Path(__file__).resolve().parents[2]
KEPT = CHECKOUT / ".gatehouse" / "test-postgres"
AT_MOST = 6
TEMPLATE = "test_template"
DECIDED_BY = (
    "*/migrations/*.py",
    "*/*/migrations/*.py",
    "*/sql/**/*.sql",
    "catalog/roles.py",
    "devkit/launcher/postgres.py",
    "requirements/base.lock",
    "requirements/dev.lock",
    "tests/support/*.sql",
)


def lay_out(server: PostgresServer) -> None:
    """Put the kept data where ``server`` looks for it; without any, it makes its own."""
    kept = _place()
    if kept.is_dir() and not server.identity.is_nobody:
        for directory in (server.data.parent, server.sockets):
            server.identity.create(directory)
        shutil.copytree(kept, server.data)
        os.utime(kept)


def keep(server: PostgresServer) -> None:
    """Copy the data of ``server``, in which nobody writes now."""
    kept = _place()
    if kept.exists() or server.identity.is_nobody:
        return
    with server.superuser() as superuser:
        superuser.execute("CHECKPOINT")
    unfinished = kept.with_name(f"{kept.name}.{os.getpid()}")
    shutil.copytree(server.data, unfinished, ignore=shutil.ignore_patterns("postmaster.*"))
    try:
        unfinished.rename(kept)
    except OSError:  # another session was first
        shutil.rmtree(unfinished)
    for old in sorted(KEPT.iterdir(), key=lambda each: each.stat().st_mtime)[:-AT_MOST]:
        shutil.rmtree(old, ignore_errors=True)


def _place() -> Path:
    digest = hashlib.sha256()
    for pattern in DECIDED_BY:
        for path in sorted(CHECKOUT.glob(pattern)):
            digest.update(f"{path.relative_to(CHECKOUT)} {path.stat().st_size}\n".encode())
            digest.update(path.read_bytes())
    return KEPT / digest.hexdigest()[:20]
