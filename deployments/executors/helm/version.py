"""The version of the worker's Helm."""

import re
from functools import lru_cache
from pathlib import Path
from typing import Final

from deployments.executors.port import PermanentError
from deployments.rendering.sandbox import find_renderer, run_renderer

_FIRST_SUPPORTED: Final = 4
"""Helm 3 renders the preview, but rejects the upgrade's ``--server-side``."""


def require_supported_helm() -> str:
    """Return Helm's version.

    Raises:
        PermanentError: it is too old.
        RenderError: it is not installed.
    """
    program = find_renderer("helm")
    version = _read_version(program, Path(program).stat().st_mtime if program else 0)
    if (major := re.match(r"\d+", version)) and int(major[0]) < _FIRST_SUPPORTED:
        raise PermanentError(
            f"The worker has Helm {version}, and Helm targets need Helm {_FIRST_SUPPORTED} or later. "
            "Install it on the worker's PATH, or use the Gatehouse image."
        )
    return version


@lru_cache(maxsize=1)
def _read_version(_program: str | None, _modified_at: float) -> str:
    """The arguments are the cache key, so that a replaced program is noticed."""
    output = run_renderer("helm", ["version", "--template={{.Version}}"], {})
    return output.decode(errors="replace").strip().removeprefix("v")[:40]
