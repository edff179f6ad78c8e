"""Run a renderer with limits, and without the worker's files, environment or network."""

import errno
import mmap
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Final

import structlog

from deployments.rendering.manifests import RenderError
from deployments.target_errors import TransientError

MEBIBYTE: Final = 1024 * 1024
_POLL_SECONDS: Final = 0.01
_CONFINE: Final = (sys.executable, "-I", "-S", str(Path(__file__).with_name("confine.py")))

_WAIT_FACTOR: Final = 3
"""A run may wait for this many times its CPU time."""
_EXHAUSTED: Final = {errno.ENOSPC, errno.EDQUOT, errno.EMFILE, errno.ENFILE, errno.ENOMEM}

log = structlog.get_logger(__name__)

_heartbeat: ContextVar[Callable[[], None]] = ContextVar("render_heartbeat", default=lambda: None)


class RenderInterrupted(TransientError):
    """The worker was too busy to finish. That says nothing about the input."""


@dataclass(frozen=True)
class Limits:
    """The resources of one run."""

    seconds: int = 20
    """CPU time, which other work on the host does not use up."""
    memory_bytes: int = 768 * MEBIBYTE
    output_bytes: int = 16 * MEBIBYTE


DEFAULT_LIMITS: Final = Limits()


def find_renderer(name: str) -> str | None:
    """Return the real path of ``helm`` or ``kustomize``, or None if it is not installed."""
    path = shutil.which(name)
    return os.path.realpath(path) if path else None


@cache
def get_isolation() -> tuple[str, ...]:
    """Return the kernel features that confine renderers on this host: ``landlock`` and ``seccomp``."""
    probe = subprocess.run(_CONFINE, capture_output=True, text=True, check=False, env={})  # noqa: S603 -- fixed arguments
    features = tuple(probe.stdout.split())
    if missing := sorted({"landlock", "seccomp"} - set(features)):
        log.warning("render_isolation_incomplete", missing=missing)
    return features


@contextmanager
def use_heartbeat(heartbeat: Callable[[], None]) -> Iterator[None]:
    """Call the function many times a second while a renderer runs. It may raise to stop the renderer."""
    token = _heartbeat.set(heartbeat)
    try:
        yield
    finally:
        _heartbeat.reset(token)


def run_renderer(
    name: str,
    arguments: Sequence[str],
    files: Mapping[str, bytes],
    limits: Limits = DEFAULT_LIMITS,
    *,
    port: int = 0,
    environment: Mapping[str, str] = {},
) -> bytes:
    """Run the program in a temporary directory that contains only ``files``, and return its output.

    Args:
        port: the only TCP port that it may connect to. By default, it has no network.

    Raises:
        RenderError: it is not installed, failed or exceeded a limit. The message can quote the files.
        RenderInterrupted: it timed out or was killed, or the worker's disk is full.
    """
    program = find_renderer(name)
    if program is None:
        raise RenderError(
            f"{name} is not installed on the worker. Install it on the worker's PATH."
        )
    get_isolation()  # logs what is missing, once
    bounds = map(str, (limits.memory_bytes, limits.output_bytes, limits.seconds, port))
    with (
        tempfile.TemporaryDirectory(prefix="gatehouse-render-") as directory,
        tempfile.TemporaryFile() as output,
        tempfile.TemporaryFile() as errors,
    ):
        _write_files(Path(directory), files)
        with subprocess.Popen(  # noqa: S603 -- no shell; callers validate the arguments
            [*_CONFINE, *bounds, program, *arguments],
            cwd=directory,
            env={**_build_environment(limits), **environment},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
        ) as process:
            try:
                status = _wait(name, process, limits)
            finally:
                process.kill()
        output.seek(0)
        errors.seek(0)
        rendered = output.read()
        if len(rendered) >= limits.output_bytes:  # Helm does not report a failed write
            raise RenderError(
                f"The output of {name} exceeds the limit of {limits.output_bytes // MEBIBYTE} MiB."
            )
        if status:
            message = errors.read(MEBIBYTE).decode(errors="replace")
            message = message.replace(os.path.realpath(directory), ".")
            raise RenderError(_describe_failure(name, status, message, limits))
        return rendered


def _wait(name: str, process: subprocess.Popen[bytes], limits: Limits) -> int:
    """Return the exit status. Raise RenderError if the process exceeds its memory or CPU limit.

    RLIMIT_DATA alone lets one allocation of any size through: Go maps memory over address space that it
    has reserved, and Linux does not count the replaced pages (may_expand_vm in mm/vma.c).
    """
    timeout = limits.seconds * _WAIT_FACTOR
    deadline = time.monotonic() + timeout
    while not (result := os.wait4(process.pid, os.WNOHANG))[0]:
        if time.monotonic() > deadline:
            raise RenderInterrupted(
                f"{name} did not finish within {timeout} seconds. The worker or the cluster is slow."
            )
        if _read_memory_use(process.pid) > limits.memory_bytes:
            raise RenderError(_describe_memory_limit(name, limits))
        _heartbeat.get()()
        time.sleep(_POLL_SECONDS)
    _, status, usage = result
    process.returncode = os.waitstatus_to_exitcode(status)
    if -process.returncode not in {signal.SIGKILL, signal.SIGXCPU, signal.SIGTERM, signal.SIGINT}:
        return process.returncode
    # The kernel enforces the limit with a coarser clock than the one that it reports.
    if usage.ru_utime + usage.ru_stime > limits.seconds * 0.9:
        raise RenderError(f"{name} exceeded the limit of {limits.seconds} seconds of CPU time.")
    raise RenderInterrupted(f"{name} was killed. The worker may be short of memory.")


def _read_memory_use(pid: int) -> int:
    """Return the resident bytes that no file backs, or 0 on a system without /proc."""
    try:
        _, resident, shared, *_ = map(int, Path(f"/proc/{pid}/statm").read_bytes().split())
    except OSError:
        return 0
    return (resident - shared) * mmap.PAGESIZE


def _build_environment(limits: Limits) -> dict[str, str]:
    # With no PATH, Kustomize cannot find Git. With no HOME, neither finds plugins or credentials.
    return {
        "HOME": "/nonexistent",
        "PATH": "/nonexistent",
        "KUBECONFIG": os.devnull,
        "HELM_NO_PLUGINS": "1",
        "GOMAXPROCS": "2",
        "GOMEMLIMIT": str(limits.memory_bytes // 2),
        "GOTRACEBACK": "none",
    }


def is_safe_path(path: str) -> bool:
    """Return whether the path is relative and stays inside its directory."""
    return "\x00" not in path and not {"", ".", ".."} & set(path.split("/"))


def _write_files(directory: Path, files: Mapping[str, bytes]) -> None:
    for name, content in files.items():
        if not is_safe_path(name):
            raise RenderError(f"The file name {name[:200]!r} is not a plain relative path.")
        try:
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            (directory / name).write_bytes(content)
        except (OSError, UnicodeError) as error:
            if isinstance(error, OSError) and error.errno in _EXHAUSTED:
                raise RenderInterrupted(f"The worker cannot render: {error.strerror}.") from None
            raise RenderError(
                f"Cannot write {name[:200]!r} for rendering ({type(error).__name__})."
            ) from None


def _describe_failure(name: str, status: int, message: str, limits: Limits) -> str:
    if any(text in message for text in ("out of memory", "cannot allocate memory")):
        return _describe_memory_limit(name, limits)
    message = message.partition("Use --debug flag")[0].strip().removeprefix("Error: ")
    return f"{name} failed: {message or f'exit status {status}'}"


def _describe_memory_limit(name: str, limits: Limits) -> str:
    return f"{name} exceeded the memory limit of {limits.memory_bytes // MEBIBYTE} MiB."
