"""Install the hashed lock files into ``.venv``: ``python3 requirements/install.py devkit|dev``.

Uses only the standard library, because it runs before anything is installed. pip installs uv, and
uv installs the lock file. If uv fails (on an unusual platform, or with a package index that only
pip is configured for), pip installs everything, more slowly. A stamp file in ``.venv`` stores a
digest of the lock files, so repeated runs are instant and changes are detected regardless of file
times.
"""

from __future__ import annotations

import fcntl
import hashlib
import importlib.metadata
import os
import subprocess
import sys
import time
import venv
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parent
VENV = CHECKOUT / ".venv"
PYTHON = VENV / "bin" / "python"
STAMP = VENV / ".ready"
LOCK_FILE = CHECKOUT / ".gatehouse" / "install.lock"
MAX_SILENCE_SECONDS = 8
printed_at = [time.monotonic()]


def print_status(message: str) -> None:
    """Print a progress message."""
    print(f"gatehouse: {message}", flush=True)
    printed_at[0] = time.monotonic()


def compute_stamp(level: str) -> str:
    """Return the stamp for ``level``: a digest of the lock files, Python version and path."""
    digest = hashlib.sha256()
    for part in (HERE / "bootstrap.lock", HERE / f"{level}.lock"):
        digest.update(part.read_bytes())
    # A virtual environment is tied to its path and Python version.
    digest.update(f"{VENV} {sys.version_info[:2]}".encode())
    return f"{level} {digest.hexdigest()}"


def is_ready(level: str) -> bool:
    """Return whether ``level`` is already installed. ``dev`` includes ``devkit``."""
    if not (STAMP.is_file() and PYTHON.exists()):
        return False
    stamp = STAMP.read_text().strip()
    return stamp in (
        {compute_stamp("devkit"), compute_stamp("dev")}
        if level == "devkit"
        else {compute_stamp(level)}
    )


def choose_level(level: str) -> str:
    """Return the level to install. An environment that has ``dev`` keeps it when a lock file changes."""
    had_dev = STAMP.is_file() and STAMP.read_text().startswith("dev ")
    return "dev" if had_dev else level


def run_installer(command: list[str], **variables: str) -> subprocess.CompletedProcess[str]:
    """Run ``command`` and capture its output, saying from time to time that it still runs."""
    with ThreadPoolExecutor() as pool:
        result = pool.submit(
            subprocess.run, command, capture_output=True, text=True, env=os.environ | variables
        )
        while not wait([result], timeout=0.5).done:
            if time.monotonic() - printed_at[0] > MAX_SILENCE_SECONDS:
                print_status("still installing …")
        return result.result()


def has_usable_pip() -> bool:
    """Return whether this Python's pip has ``--python``. Installing another takes five seconds."""
    try:
        return int(importlib.metadata.version("pip").partition(".")[0]) >= 23  # noqa: PLR2004 -- a version
    except importlib.metadata.PackageNotFoundError:
        return False


def install_with_pip(*arguments: str) -> None:
    """Run ``pip install`` for the environment. Its output is shown only if it fails."""
    if has_usable_pip():
        command = [sys.executable, "-m", "pip", "--python", str(PYTHON)]
    else:
        run_installer([str(PYTHON), "-m", "ensurepip"])
        command = [str(PYTHON), "-m", "pip"]
    command += ["--disable-pip-version-check", "-q", "install"]
    command += ["--require-hashes", "--no-deps", "--only-binary", ":all:", *arguments]
    result = run_installer(command)
    if result.returncode:
        sys.stderr.write(result.stderr)
        raise SystemExit(
            "gatehouse: pip could not install the packages (see the error above). Check that the "
            "package index is reachable, then run:  make"
        )


def install_with_uv(lock: Path, *options: str) -> bool:
    """Install ``lock`` with uv and return whether it succeeded."""
    executable = VENV / "bin" / "uv"
    command = [str(executable), "pip", "sync", "-q", "--require-hashes"]
    command += ["--only-binary", ":all:", "--python", str(PYTHON), *options, str(lock)]
    # Only the tests import most of the installed modules. Otherwise, compiling on first use is faster.
    if lock.stem == "dev":
        command.append("--compile-bytecode")
    if not os.access(Path.home(), os.W_OK):
        command.append("--no-cache")  # uv fails if it cannot write its cache
    return run_installer(command, UV_PYTHON_DOWNLOADS="never", UV_LINK_MODE="copy").returncode == 0


def start_compiling_sources() -> subprocess.Popen[bytes]:
    """Compile Gatehouse's modules while the packages download, so that the first start need not."""
    packages = [str(path.parent) for path in CHECKOUT.glob("*/apps.py")]
    packages += [str(CHECKOUT / name) for name in ("common", "report_formats")]
    command = [sys.executable, "-m", "compileall", "-qq", *packages]
    return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def create_environment() -> None:
    """Recreate ``.venv`` if it is missing, broken, moved or built for another Python version."""
    marker = VENV / ".made-by"
    signature = f"{VENV} {sys.version_info[:2]}"
    if PYTHON.exists() and marker.is_file() and marker.read_text() == signature:
        return
    print_status(f"creating {VENV.name} with Python {sys.version.split()[0]} …")
    try:
        venv.EnvBuilder(clear=VENV.exists(), symlinks=True).create(VENV)
    except OSError as error:
        raise SystemExit(
            f"gatehouse: {sys.executable} cannot create a virtual environment ({error}). On Debian "
            "and Ubuntu:  apt-get install python3-venv"
        ) from error
    marker.write_text(signature)


def install(level: str) -> None:
    """Install the packages for ``level`` into ``.venv``."""
    started_at = time.monotonic()
    lock = HERE / f"{level}.lock"
    create_environment()
    STAMP.unlink(missing_ok=True)
    count = lock.read_text().count("==")
    print_status(f"installing {count} packages of requirements/{lock.name} …")
    compiler = start_compiling_sources()
    install_with_pip("-r", str(HERE / "bootstrap.lock"))
    # Try uv's bundled CA certificates first, then the system's.
    if not (install_with_uv(lock) or install_with_uv(lock, "--system-certs")):
        print_status(
            "uv could not install the packages; falling back to pip, which takes about a minute …"
        )
        install_with_pip("-r", str(lock))
    compiler.terminate()  # the remaining modules are compiled on first use
    compiler.wait()
    STAMP.write_text(compute_stamp(level) + "\n")
    print_status(f"packages installed in {time.monotonic() - started_at:.0f} s.")


def main() -> None:
    """Install the level given on the command line."""
    run(sys.argv[1])


def run(level: str) -> None:
    """Install a level if needed, holding a lock to prevent concurrent installs."""
    if is_ready(level):
        return
    LOCK_FILE.parent.mkdir(mode=0o700, exist_ok=True)
    with LOCK_FILE.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not is_ready(level):
            install(choose_level(level))


if __name__ == "__main__":
    main()
