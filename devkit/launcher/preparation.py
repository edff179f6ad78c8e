"""What is done before the portal's processes start (schema, static files) and after (the demo).

Each step leaves a digest of what it was done for, so that a warm start does nothing twice.
"""

import hashlib
import subprocess
import sys
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from devkit.launcher.errors import CannotStart
from devkit.launcher.layout import ROOT, Layout

MANAGE = [sys.executable, "-m", "portal.manage"]
DEMO_ACCOUNT = "ci-payments"
_WITHOUT_WAITING = {"CARRY_OUT_STEADY_SECONDS": "0", "CARRY_OUT_PATIENCE_SECONDS": "2"}
"""The demo's deployments are weeks old when somebody sees them: whether their pods stay ready is known."""
_PACKAGES = (
    "assurance", "audit", "catalog", "deployments", "integrations", "models_registry", "portal", "releases",
    "devkit",
)  # fmt: skip


def digest_of(paths: Iterable[Path], *more: str) -> str:
    """Return a digest of the names, sizes and times of ``paths``, and of the words ``more``."""
    digest = hashlib.sha256("\n".join(more).encode())
    for path in sorted(paths):
        about = path.stat()
        digest.update(f"{path} {about.st_size} {about.st_mtime_ns}\n".encode())
    return digest.hexdigest()


def once(stamp: Path, wanted: str, work: Callable[[], None]) -> bool:
    """Do ``work`` unless ``stamp`` says that it was done for ``wanted``; say whether it was."""
    if stamp.is_file() and stamp.read_text() == wanted:
        return False
    work()
    stamp.write_text(wanted)
    return True


def migrations() -> list[Path]:
    """Return every file that can change the schema."""
    sources = _locks()
    for package in _PACKAGES:
        # Apps lie in apps: each of `integrations` has tables of its own.
        sources += (ROOT / package).rglob("migrations/*.py")
        sources += (ROOT / package).glob("sql/*.sql")
        # `migrate` also makes the permissions that the models declare.
        sources += (ROOT / package).glob("models/**/*.py")
        sources += (ROOT / package).rglob("models.py")
        sources += (ROOT / package).glob("permissions.py")
    return sources


def static_files() -> list[Path]:
    """Return every file that ends up under /static/."""
    installed = ROOT / "portal" / "static"
    files = (installed if installed.is_dir() else ROOT / "static").rglob("*")
    return _locks() + [path for path in files if path.is_file()]


def _locks() -> list[Path]:
    """Return what names the packages besides; an installed portal has none."""
    return list(ROOT.glob("requirements/devkit.lock"))


def manage(environment: Mapping[str, str], *arguments: str, role: str = "app") -> None:
    """Run a management command; what it writes is shown when it fails.

    Raises:
        CannotStart: it failed.
    """
    done = subprocess.run(
        [*MANAGE, *arguments],
        env={**environment, "GATEHOUSE_DB_ROLE": role},
        cwd=ROOT,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise CannotStart(
            f"`manage.py {' '.join(arguments)}` failed:\n{done.stdout[-2000:]}{done.stderr[-4000:]}"
        )


def has_command(name: str) -> bool:
    """Say whether the portal has the management command ``name``."""
    return any(
        (ROOT / package / "management/commands" / f"{name}.py").is_file() for package in _PACKAGES
    )


def load_demo(layout: Layout, environment: Mapping[str, str]) -> None:
    """Load the demo. Its progress goes to the terminal; what it prints at the end is kept.

    Raises:
        CannotStart: it failed; the next start tries again.
    """
    done = subprocess.run(
        [*MANAGE, "load_demo"],
        env={**_WITHOUT_WAITING, **environment},
        cwd=ROOT,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    if done.returncode:
        raise CannotStart("The demo could not be loaded (its words are above).")
    layout.demo_loaded.write_text(done.stdout, encoding="utf-8")


def demo_token(layout: Layout, environment: Mapping[str, str]) -> str | None:
    """Return the demo's API token: issued once, then kept in a file of this user (0600)."""
    path = layout.demo_token
    if path.is_file():
        return path.read_text(encoding="utf-8").strip()
    done = subprocess.run(
        [*MANAGE, "issue_token", DEMO_ACCOUNT],
        env=dict(environment),
        cwd=ROOT,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        check=False,
    )
    words = done.stdout.split()
    if done.returncode or not words:
        return None
    path.touch(mode=0o600)
    path.write_text(words[-1], encoding="utf-8")

    return words[-1]
